//! Converts a position to and from its record in the state topic.

use std::ops::Range;

use super::{Alignment, EmptiedTarget, Layout, NoticedLoss, Origin, Position, Sequence};
use crate::copy::LateRange;
use crate::offset_map::OffsetMap;
use crate::state_record::StoredPosition;

impl Position {
    /// The record that an owner of this `generation` stores. `origins` has the cluster ids by their number.
    pub fn to_stored(&self, origins: &[String], generation: i64) -> StoredPosition {
        let sequences = self.sequences.iter().filter_map(|(origin, sequence)| {
            Some((origins.get(usize::from(origin.0))?.clone(), sequence.value()))
        });
        StoredPosition {
            generation,
            source_topic_id: self.source_topic_id,
            leader_epoch: self.leader_epoch,
            source_offset: self.source_offset,
            target_offset: self.target_offset,
            sequences: sequences.collect(),
            map: self.map.clone(),
            producers: self.producers.clone(),
            deletion: self.deletion.map(Box::new),
            remote_topic: self.remote_topic.clone(),
            fingerprint: self.fingerprint.map(Box::new),
            target_fingerprint: self.target_fingerprint,
            sequence_shift: self.sequence_shift.value(),
            filter_hash: self.filter_hash,
            producer_serial: self.producer_serial,
            has_late_requests: self.has_late_requests,
            is_redirected: self.is_redirected,
            layout: self.layout.as_ref().map(|layout| layout.encode(origins)[..].into()).unwrap_or_default(),
            outlives_source: self.outlives_source,
            noticed_loss: self.noticed_loss,
            emptied: self.emptied,
            alignment: self.alignment.clone().map(Box::new),
        }
    }

    /// The position in a record. Sequences of clusters that are not among `origins` are left out.
    pub fn from_stored(stored: &StoredPosition, origins: &[String]) -> Self {
        let sequences = stored.sequences.iter().filter_map(|(cluster_id, sequence)| {
            let origin = origins.iter().position(|origin| origin == cluster_id)?;
            Some((Origin(u16::try_from(origin).ok()?), Sequence::new(*sequence)?))
        });
        Self {
            source_topic_id: stored.source_topic_id,
            remote_topic: stored.remote_topic.clone(),
            leader_epoch: stored.leader_epoch,
            fingerprint: stored.fingerprint.as_deref().copied(),
            target_fingerprint: stored.target_fingerprint,
            source_offset: stored.source_offset,
            sequences: sequences.collect(),
            sequence_shift: Sequence::from_offset(stored.sequence_shift.into()),
            filter_hash: stored.filter_hash,
            target_offset: stored.target_offset,
            producer_serial: stored.producer_serial,
            has_late_requests: stored.has_late_requests,
            is_redirected: stored.is_redirected,
            layout: Layout::decode(&stored.layout, origins),
            outlives_source: stored.outlives_source,
            noticed_loss: stored.noticed_loss,
            emptied: stored.emptied,
            alignment: stored.alignment.as_deref().cloned(),
            map: stored.map.clone(),
            producers: stored.producers.clone(),
            deletion: stored.deletion.as_deref().copied(),
        }
    }
}

impl StoredPosition {
    /// This position, which replaces `earlier` and must not forget [`Position::outlives_source`].
    pub fn replacing(mut self, earlier: Option<&Self>) -> Self {
        self.outlives_source |= earlier.is_some_and(|earlier| earlier.outlives_source);
        self
    }

    /// This position with the late records of the `reverse` flow's position, which have other offsets in this direction too. `None` if
    /// there is nothing to add.
    pub fn with_shifts_of(&self, reverse: &Self) -> Option<Self> {
        let mut alignment = self.alignment.clone()?;
        // A copy that was made before offsets had to be equal may never have been aligned. Equal ends prove nothing, because a
        // marker of the flow can make up for an offset that it has left out.
        let has_other_offsets = reverse.source_offset != reverse.target_offset
            || OffsetMap::restore(&reverse.map).is_ok_and(|map| !map.has_equal_offsets());
        let unaligned = (has_other_offsets && reverse.target_offset > 0).then(|| {
            vec![LateRange {
                first_offset: 0,
                last_offset: reverse.source_offset.max(reverse.target_offset) - 1,
                shift: 0,
            }]
        });
        let late = reverse.alignment.as_ref().map(|alignment| alignment.late.clone());
        alignment.add_reversed(&late.or(unaligned)?);
        let alignment = Some(alignment);
        (alignment != self.alignment).then(|| Self { alignment, ..self.clone() })
    }

    /// The target offset from which the copy is lost, if the partition has stopped at such a loss.
    pub fn lost_at_target(&self) -> Option<i64> {
        self.noticed_loss.kept_end()
    }

    /// The offset from which the flow has found that its source no longer has the records that it copied.
    pub fn lost_at_source(&self) -> Option<i64> {
        self.noticed_loss.at_source.map(|truncation| truncation.offset)
    }

    /// This position behind source offsets that have only copies of the target's records, whose originals are below `target_end`. `None`
    /// if the partition has unfinished work at this position.
    pub fn passing_to(&self, source_offset: i64, target_end: i64) -> Option<Self> {
        let alignment = self.alignment.as_deref();
        let is_unaligned = |alignment: &Alignment| {
            alignment.is_padding
                || alignment.left_position.is_some()
                || self.source_offset != self.target_offset
                || target_end < source_offset
        };
        let is_refilling = self.emptied.is_some() && !(1..=self.source_offset).contains(&self.refill().end);
        if is_refilling || self.noticed_loss != NoticedLoss::default() || alignment.is_some_and(is_unaligned)
        {
            return None;
        }
        let mut passed = Self { source_offset, leader_epoch: -1, fingerprint: None, ..self.clone() };
        // Without sequences, a flow takes everything behind its target offset for records that it may write twice.
        if alignment.is_some() || self.sequences.is_empty() {
            passed.target_offset =
                if alignment.is_some() { source_offset } else { target_end.max(self.target_offset) };
        }
        Some(passed)
    }

    /// The source offsets at which the batches that came from the target are copied too.
    pub fn refill(&self) -> Range<i64> {
        match self.emptied {
            Some(EmptiedTarget::RefillBetween(from, end)) => from..end,
            _ => 0..0,
        }
    }

    /// This position with another [`Self::refill`].
    pub fn refilling(mut self, offsets: Range<i64>) -> Self {
        self.emptied =
            (offsets.end > 0).then(|| EmptiedTarget::RefillBetween(offsets.start.max(0), offsets.end));
        self
    }
}

#[cfg(test)]
mod tests {
    use strait_wire::ids::Uuid;

    use super::*;
    use crate::copy::{LateRange, TargetFingerprint};

    fn origins() -> Vec<String> {
        vec!["east".to_owned()]
    }

    #[test]
    fn a_position_is_the_same_after_it_was_stored() {
        for (offset, has_all, has_layout) in
            [(0, false, false), (5, true, false), ((1 << 31) + 7, false, true)]
        {
            let position = Position {
                filter_hash: has_all.into(),
                remote_topic: has_all.then(|| "east.orders".into()),
                producer_serial: has_all.into(),
                has_late_requests: has_all,
                layout: has_layout.then(Layout::default),
                outlives_source: has_all,
                is_redirected: has_all,
                target_fingerprint: has_all.then_some(TargetFingerprint { offset, producer_id: None }),
                ..Position::beginning_at(Uuid::ZERO, offset)
            };
            let restored = Position::from_stored(&position.to_stored(&origins(), 1), &origins());
            assert_eq!(restored, position);
            assert_eq!(restored.sequences.get(Origin::SOURCE), Sequence::FIRST);
            assert!(restored.is_gap_free(), "{offset}");
        }
    }

    #[test]
    fn a_shift_of_the_reverse_flow_is_added_once() {
        let stored = |late: Vec<LateRange>| {
            let alignment = Some(Alignment { late, ..Alignment::default() });
            Position { alignment, ..Position::beginning_at(Uuid::ZERO, 100) }.to_stored(&origins(), 1)
        };
        let reverse = stored(vec![LateRange { first_offset: 1_100, last_offset: 1_599, shift: 2_000 }]);
        let shifted = stored(Vec::new()).with_shifts_of(&reverse).expect("a range");
        assert_eq!(
            shifted,
            stored(vec![LateRange { first_offset: 1_100, last_offset: 3_599, shift: -2_000 }])
        );
        assert_eq!(shifted.with_shifts_of(&reverse), None);
        assert_eq!(reverse.with_shifts_of(&stored(Vec::new())), None);
    }

    #[test]
    fn without_a_shift_gap_free_sequences_equal_source_offsets() {
        for (sequence, is_gap_free) in [(500, true), (480, false)] {
            let sequences = vec![("east".to_owned(), sequence)];
            let stored = StoredPosition { source_offset: 500, sequences, ..StoredPosition::default() };
            let position = Position::from_stored(&stored, &origins());
            assert_eq!(position.is_gap_free(), is_gap_free);
            assert_eq!(position.to_stored(&origins(), 0), stored);
        }
    }

    #[test]
    fn a_position_passes_returned_records_unless_it_has_unfinished_work() {
        let stored = |change: fn(&mut Position)| {
            let mut position = Position::beginning_at(Uuid::ZERO, 10);
            change(&mut position);
            StoredPosition { target_offset: 10, ..position.to_stored(&origins(), 1) }
        };
        let passed = |position: &StoredPosition, target_end| {
            position.passing_to(30, target_end).map(|at| (at.source_offset, at.target_offset))
        };
        let anonymous = StoredPosition { sequences: Vec::new(), ..stored(|_| {}) };
        assert_eq!(passed(&anonymous, 40), Some((30, 40)));
        assert_eq!(
            passed(&StoredPosition { sequences: vec![("east".to_owned(), 10)], ..anonymous }, 40),
            Some((30, 10))
        );
        let aligned = stored(|position| position.alignment = Some(Alignment::default()));
        assert_eq!([40, 29].map(|end| passed(&aligned, end)), [Some((30, 30)), None]);
        assert_eq!(
            passed(&stored(|position| position.emptied = Some(EmptiedTarget::RefillBetween(0, 11))), 40),
            None
        );
    }
}

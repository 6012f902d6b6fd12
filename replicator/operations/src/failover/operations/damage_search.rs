//! Reads both logs to find the first record that a partition of the source has lost. `strait-failover` has the rules.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use strait_client::{IsolationLevel, ListOffsetsAt};
use strait_failover::operation::Direction;
use strait_failover::repair::{
    Bisection, Damage, Expected, Found, Need, PROBED_OFFSETS, Probe, RefillClues, Witness, passed_by_refill,
};
use strait_failover::switch_point::SwitchPoint;
use strait_replicator_core::matching::{Likeness, Timestamps};
use strait_replicator_core::state_record::StoredPosition;
use strait_replicator_flow::flow::Direction::{ToSource, ToTarget};
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::batch::Record;
use tracing::debug;

use super::offset_map::OffsetMap;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, read_from};
use super::steps::Steps;
use crate::failover::records::first_in;

/// How many offsets are searched for the last record that a log has kept, and for the original of that record.
const SEARCHED_OFFSETS: i64 = 100_000;

pub(super) struct Search<'a> {
    leg: &'a Leg,
    back_leg: Leg,
    /// The first and last offset of each range that the flow has left out on purpose.
    ledger: BTreeMap<Place, Vec<(i64, i64)>>,
    forward: OffsetMap,
    back: OffsetMap,
    /// The target offset at which each forward map begins.
    map_begins: Offsets,
    copies_at_source: Arc<BTreeSet<i64>>,
    switch_point: SwitchPoint,
}

impl<'a> Search<'a> {
    pub(super) async fn open(steps: &Steps, leg: &'a Leg, ends: &Offsets) -> Result<Self, NotDone> {
        let accounts = steps.accounts(Direction::Forward, &Offsets::new(), Some(ends)).await?.into_iter();
        let forward = steps.offset_map(Direction::Forward).await?;
        Ok(Self {
            leg,
            back_leg: steps.leg(Direction::Back).await?,
            ledger: accounts.map(|one| ((one.topic, one.partition), one.not_copied)).collect(),
            map_begins: forward.begins().await?,
            forward,
            back: steps.offset_map(Direction::Back).await?,
            copies_at_source: Arc::new(leg.producers_at_source().await?),
            switch_point: steps.switch_point()?,
        })
    }

    /// After a failover, each partition's last copied record is compared. This asks for those of many partitions together, and returns
    /// the result of [`Leg::copied_beyond`], or nothing if that has failed.
    pub(super) async fn read_ahead(&self, positions: &[(Place, StoredPosition)]) -> Offsets {
        if !self.switch_point.is_unplanned {
            return Offsets::new();
        }
        let leg = self.leg;
        let beyond = leg.copied_beyond(positions).await.unwrap_or_default();
        let (mut originals, mut copies) = (Vec::new(), Vec::new());
        for (place, position) in positions {
            originals.push((place.clone(), (position.source_offset - 1).max(0)));
            copies.push(((leg.remote_topic(&place.0), place.1), (position.target_offset - 1).max(0)));
        }
        tokio::join!(
            leg.source_ahead.load(&leg.source, leg.flow.isolation.into(), &originals),
            leg.target_ahead.load(&leg.target, IsolationLevel::ReadCommitted, &copies)
        );
        beyond
    }

    /// `beyond` is the partition's result of [`Self::read_ahead`].
    pub(super) async fn damage(
        &self,
        place: &Place,
        position: &StoredPosition,
        need: Need,
        beyond: Option<i64>,
    ) -> Result<Option<Damage>, NotDone> {
        let end = match need {
            Need::Nothing => return Ok(None),
            Need::Everything => return Ok(Some(Damage::new(0, self.target_start(place).await?))),
            Need::Comparison { end } => end,
        };
        // A source that has crashed may have written new records in the place of lost ones, so its end proves nothing.
        let may_have_crashed = self.switch_point.is_unplanned || end < position.source_offset;
        // The flow may have seen the log when it was shorter than now.
        let mut lost_from =
            position.source_offset.min(end).min(position.lost_at_source().unwrap_or(i64::MAX));
        if may_have_crashed {
            lost_from = self.first_replaced(place, lost_from).await?;
        }
        if lost_from == position.source_offset {
            return if may_have_crashed { self.lost_beyond(place, position, beyond).await } else { Ok(None) };
        }
        let (kept, mut clues) = (self.last_shared(place, lost_from).await?, RefillClues::default());
        clues.copied = self.forward.translate_one(ToTarget, place, lost_from).await?.offset();
        let returned =
            self.back.next_copied_one(&(self.leg.remote_topic(&place.0), place.1), lost_from).await?;
        (clues.returned, clues.returned_until) = (returned.exact(), returned.offset());

        match &kept {
            Some(kept) => clues.behind_kept = self.behind_last_kept(place, kept.offset).await?,
            None => {
                clues.has_kept_nothing = lost_from <= SEARCHED_OFFSETS && self.source_start(place).await? == 0
            }
        }
        if clues.needs_search() {
            clues.behind_original = self.behind_last_returned(place, kept).await?;
        }
        let mut damage = clues.damage(lost_from).ok_or_else(|| {
            NotDone::lasting(format!(
                "{}-{} has lost its records from offset {lost_from} on, and the offset map does not reach back that far; \
                 to restore it completely, rebuild the source and run `strait failover reverse` again",
                place.0, place.1
            ))
        })?;
        damage.refill_from = damage.refill_from.max(self.target_start(place).await?);
        Ok(Some(damage))
    }

    /// The offsets of the target's own records that lie between the opposite flow's `position` and copies whose originals the source has kept.
    /// They were unsent when the source last had its data. A refill cannot bring them without putting them behind newer records.
    pub(super) async fn passed_by_refill(
        &self,
        place: &Place,
        position: i64,
        damage: Damage,
    ) -> Result<Option<Range<i64>>, NotDone> {
        let offsets = position.max(self.target_start(place).await?)..damage.refill_from;
        if offsets.is_empty() || !self.leg.flow.has_producer_id() {
            return Ok(None);
        }
        let originals = self
            .back_leg
            .copied_reader(&(self.leg.remote_topic(&place.0), place.1))
            .committed()
            .without(Arc::new(self.back_leg.producers_at_source().await?));
        let Some(unsent) =
            first(&originals, offsets.start..offsets.end.min(offsets.start + SEARCHED_OFFSETS)).await?
        else {
            return Ok(None);
        };
        // The map may begin behind these records.
        let kept = self.forward.next_copied_one(place, unsent.offset).await?;
        let next_copy = match kept.exact() {
            Some(kept) => self.next_copied(place, kept).await?.map(|(_, at)| at),
            None => self.map_begins.get(place).copied(),
        };
        Ok(passed_by_refill(offsets, unsent.offset, next_copy))
    }

    /// Whether a difference is the target's doing: after a loss of its own, it has accepted later records in the place of earlier copies.
    pub(super) async fn is_loss_of_target(
        &self,
        place: &Place,
        position: &StoredPosition,
        damage: Damage,
    ) -> Result<bool, NotDone> {
        let Expected::Record(copy) = self.expected(place, damage.lost_from).await? else { return Ok(false) };
        let source = self.leg.copied_reader(place).committed().without(self.copies_at_source.clone());
        let (from, mut is_found) = (position.source_offset, false);
        if damage.lost_from < from && copy.timestamp >= 0 {
            read_from(&source, from, |record| {
                is_found = Likeness::Whole(Timestamps::Kept).matches(&record, &copy);
                !is_found && record.offset < from + SEARCHED_OFFSETS
            })
            .await?;
        }
        Ok(is_found)
    }

    /// The target offset behind the copy of the last record that the source has kept, if the flow has copied that record. The source has
    /// nothing that the target got later. Unlike the map of the reverse flow, this survives a restore of the source.
    async fn behind_last_kept(&self, place: &Place, offset: i64) -> Result<Option<i64>, NotDone> {
        Ok(self
            .next_copied(place, offset)
            .await?
            .filter(|(copied, _)| *copied == offset)
            .map(|(_, at)| at + 1))
    }

    /// The first offset from this one on that the flow has copied, with the offset of its copy.
    async fn next_copied(&self, place: &Place, offset: i64) -> Result<Option<(i64, i64)>, NotDone> {
        let Some(at) = self.forward.translate_one(ToTarget, place, offset).await?.exact() else {
            return Ok(None);
        };
        Ok(self.forward.translate_one(ToSource, place, at).await?.exact().map(|copied| (copied, at)))
    }

    /// The target offset behind the original of the last record that the source has kept, if the reverse flow has brought that record.
    /// Whatever followed it at the source reached the target later. The source may have lost that flow's map, so the log is searched.
    async fn behind_last_returned(
        &self,
        place: &Place,
        kept: Option<Record>,
    ) -> Result<Option<i64>, NotDone> {
        let Some(kept) = kept.filter(|kept| kept.timestamp >= 0) else {
            return Ok(None);
        };
        let (target, mut found) = (self.leg.target_reader(place).committed(), None);
        let from = target.offset(ListOffsetsAt::Timestamp(kept.timestamp)).await.map_err(NotDone::not_yet)?;
        read_from(&target, from, |record| {
            found = Likeness::Whole(Timestamps::Kept).matches(&record, &kept).then_some(record.offset + 1);
            found.is_none() && record.offset < from + SEARCHED_OFFSETS
        })
        .await?;
        Ok(found)
    }

    /// The first offset below `until` whose record differs from its copy; `until` if the last copied record is the same.
    async fn first_replaced(&self, place: &Place, until: i64) -> Result<i64, NotDone> {
        let mut search = Bisection::new(self.source_start(place).await?..until);
        while let Some(offset) = search.question() {
            let probe = self.probe(place, offset, until).await?;
            debug!(
                topic = place.0,
                partition = place.1,
                offset,
                ?probe,
                "compared a record of the source with its copy"
            );
            search.answer(offset, probe);
        }
        self.behind_kept_copies(place, search.first_replaced()..until).await
    }

    /// A way back begins behind the copies of the opposite flow, so a probe among them is answered by the first record of an application.
    /// If that one differs, the copies before it are still intact.
    async fn behind_kept_copies(&self, place: &Place, damaged: Range<i64>) -> Result<i64, NotDone> {
        if damaged.is_empty() || self.next_copied(place, damaged.start).await?.is_some() {
            return Ok(damaged.start);
        }
        let originals = self.leg.source_reader(place).committed().without(self.copies_at_source.clone());
        let Some(original) = first(&originals, damaged.clone()).await? else { return Ok(damaged.start) };
        let last_copy = self.last_kept(place, original.offset).await?;
        Ok(last_copy.map_or(damaged.start, |copy| damaged.start.max(copy.offset + 1)))
    }

    /// Compares the first offset that was copied, or that has the record of an application.
    async fn probe(&self, place: &Place, offset: i64, until: i64) -> Result<Option<(i64, Probe)>, NotDone> {
        let originals = self.leg.copied_reader(place).committed().without(self.copies_at_source.clone());
        // With equal offsets, the map also has the offsets that were only filled.
        let copied = self
            .next_copied(place, offset)
            .await?
            .map(|(copied, _)| copied)
            .filter(|copied| (offset..until).contains(copied) && !self.leg.flow.keeps_offsets(&place.0));
        let mut record = first(&originals, offset..copied.unwrap_or(until)).await?;
        if let Some(copied) = copied.filter(|_| record.is_none()) {
            if let Some(found) = self.found_at(place, copied).await? {
                return Ok(Some((copied, self.judge(place, copied, found).await?)));
            }
            record = first(&originals, copied..until).await?;
        }
        Ok(match record {
            Some(record) => Some((offset, self.judge(place, record.offset, Found::Record(record)).await?)),
            None => None,
        })
    }

    /// Reads an offset that was copied. `None` if compaction has removed its record.
    async fn found_at(&self, place: &Place, offset: i64) -> Result<Option<Found>, NotDone> {
        let all = self.leg.copied_reader(place);
        let is_committed = IsolationLevel::from(self.leg.flow.isolation) == IsolationLevel::ReadCommitted;
        let visible = if is_committed { all.clone().committed() } else { all.clone() };
        if let Some(record) = first(&visible, offset..offset + 1).await? {
            return Ok(Some(Found::Record(record)));
        }
        if is_committed && first(&all, offset..offset + 1).await?.is_some() {
            return Ok(Some(Found::LostCommit));
        }
        Ok(first(&self.leg.source_reader(place).committed(), offset..i64::MAX)
            .await?
            .is_none()
            .then_some(Found::Nothing))
    }

    async fn judge(&self, place: &Place, offset: i64, found: Found) -> Result<Probe, NotDone> {
        Ok(Probe::of(&found, &self.expected(place, offset).await?, self.switch_point.at_ms))
    }

    async fn expected(&self, place: &Place, offset: i64) -> Result<Expected, NotDone> {
        let (next, is_left_out) =
            (self.next_copied(place, offset).await?, self.left_out_from(place, offset).is_some());
        let (reader, at) = match Witness::of(offset, next, is_left_out, !self.back_leg.flow.has_producer_id())
        {
            Witness::Copy(at) => (self.leg.target_reader(place), Some(at)),
            Witness::None => return Ok(Expected::Unknown),
            Witness::Passed => return Ok(Expected::NoRecord),
            Witness::OppositeMap => {
                let remote = (self.leg.remote_topic(&place.0), place.1);
                (self.back_leg.copied_reader(&remote), self.original_of(&remote, offset).await?)
            }
        };
        let Some(at) = at else { return Ok(Expected::Unknown) };
        // The target may have lost records too.
        let (start, end) =
            (self.target_start(place).await?, reader.uncommitted_end().await.map_err(NotDone::not_yet)?);
        Ok(first(&reader.committed(), at.max(start)..end.min(at + 1))
            .await?
            .map_or(Expected::Unknown, Expected::Record))
    }

    /// The target offset from which the opposite flow has copied to this offset.
    async fn original_of(&self, remote: &Place, offset: i64) -> Result<Option<i64>, NotDone> {
        let Some(at) = self.back.translate_one(ToSource, remote, offset).await?.exact() else {
            return Ok(None);
        };
        let copy_of =
            async |at| Ok::<_, NotDone>(self.back.translate_one(ToTarget, remote, at).await?.exact());
        // The end of a map translates too, although no record is there.
        Ok((copy_of(at).await? == Some(offset) && copy_of(at + 1).await? > Some(offset)).then_some(at))
    }

    /// A daemon that was killed has copied more than its stored position says, and the source may have lost just these records.
    async fn lost_beyond(
        &self,
        place: &Place,
        position: &StoredPosition,
        known: Option<i64>,
    ) -> Result<Option<Damage>, NotDone> {
        let copied = match known {
            Some(copied) => copied,
            None => self.leg.copied_beyond(&[(place.clone(), position.clone())]).await?[place],
        };
        if copied == 0 {
            return Ok(None);
        }
        let source = self.leg.copied_reader(place).committed().without(self.copies_at_source.clone());
        let (from, start) = (position.source_offset, self.source_start(place).await?);
        let (kept, lost_from) = pass(&source, start, from, copied).await?;
        if kept == copied {
            return Ok(None);
        }
        let (target, start) = (self.leg.target_reader(place).committed(), self.target_start(place).await?);
        let (_, refill_from) = pass(&target, start, position.target_offset, kept).await?;
        Ok(Some(Damage::new(lost_from, refill_from)))
    }

    /// The last kept record that the ledger does not list, and that the target should therefore have too.
    async fn last_shared(&self, place: &Place, mut below: i64) -> Result<Option<Record>, NotDone> {
        // Each round passes one range of the ledger.
        loop {
            let Some(kept) = self.last_kept(place, below).await? else { return Ok(None) };
            match self.left_out_from(place, kept.offset) {
                Some(first) => below = first,
                None => return Ok(Some(kept)),
            }
        }
    }

    async fn last_kept(&self, place: &Place, lost_from: i64) -> Result<Option<Record>, NotDone> {
        let (source, mut kept) = (self.leg.source_reader(place).committed(), None);
        for offsets in [PROBED_OFFSETS, SEARCHED_OFFSETS] {
            if kept.is_none() && lost_from > 0 {
                read_from(&source, lost_from - offsets, |record| {
                    let is_kept = record.offset < lost_from;
                    if is_kept {
                        kept = Some(record);
                    }
                    is_kept
                })
                .await?;
            }
        }
        Ok(kept)
    }

    /// The first offset of the ledger's range that has this one.
    fn left_out_from(&self, place: &Place, offset: i64) -> Option<i64> {
        self.ledger
            .get(place)?
            .iter()
            .find(|(first, last)| (*first..=*last).contains(&offset))
            .map(|(first, _)| *first)
    }

    async fn source_start(&self, place: &Place) -> Result<i64, NotDone> {
        self.leg.source_reader(place).offset(ListOffsetsAt::Earliest).await.map_err(NotDone::not_yet)
    }

    async fn target_start(&self, place: &Place) -> Result<i64, NotDone> {
        self.leg.target_reader(place).offset(ListOffsetsAt::Earliest).await.map_err(NotDone::not_yet)
    }
}

/// Reads up to `records` records. Returns how many there were, and the offset that follows them. Each offset below the `log_start`
/// counts as a record, because a log has not lost what retention has deleted.
pub(super) async fn pass(
    reader: &PartitionReader,
    log_start: i64,
    from: i64,
    records: i64,
) -> Result<(i64, i64), NotDone> {
    let deleted = (log_start - from).min(records).max(0);
    let (mut passed, mut next) = (deleted, from + deleted);
    if passed < records {
        read_from(reader, next, |record| {
            (passed, next) = (passed + 1, record.offset + 1);
            passed < records
        })
        .await?;
    }
    Ok((passed, next))
}

async fn first(reader: &PartitionReader, offsets: Range<i64>) -> Result<Option<Record>, NotDone> {
    if offsets.is_empty() { Ok(None) } else { first_in(reader, offsets).await.map_err(NotDone::not_yet) }
}

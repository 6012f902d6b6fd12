//! Records that applications wrote to the remote partition itself. A group is never moved past one that it has not read.
//!
//! If flows run in both directions with the same names, both logs hold the records of both clusters. The flow's own offset map says
//! nothing about the target's records, so the *opposite* flow, which copies them to the source, has to tell which ones a group has read.

use super::Translated;
use super::landing::{Evidence, Landing};

/// What the source's state topic says about the records of a remote topic that were not written by this flow.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TargetRecords {
    /// An operation has moved clients between the two clusters. It decides about records that the opposite flow has not copied.
    pub have_clients_moved: bool,
    /// The opposite flow is running, or is configured in this daemon.
    pub is_opposite_at_work: bool,
    /// The target's records reach the source by way of a third cluster, whose offset map Strait cannot read.
    pub come_around: bool,
    /// A flow from a third cluster writes to the remote topic too. No operation leaves its records out.
    pub has_third_writer: bool,
}

/// What the maps of both flows say about a group's offset, in offsets of the target.
#[derive(Clone, Copy, Debug)]
pub struct MapAnswers {
    /// This flow's translation.
    own: Translated,
    /// The next record that the opposite flow has copied, or else the end of its copy.
    opposite: Translated,
    /// The same for the next offset.
    pub following: Option<Translated>,
    /// The same for the previous offset, or else the original of the last copy.
    pub preceding: Option<Translated>,
    /// The end of this flow's copy.
    pub own_end: Option<i64>,
    /// This flow wrote the record at the end of the opposite flow's copy.
    pub is_own_copy: bool,
}

impl MapAnswers {
    pub fn new(own: Translated, opposite: Translated) -> Self {
        Self { own, opposite, following: None, preceding: None, own_end: None, is_own_copy: false }
    }

    /// Whether the group's next record is a copy.
    fn is_at_copy(&self) -> bool {
        self.following.and_then(Translated::offset) > self.opposite.offset()
    }

    /// The offset behind the original, if the group stands between two copies, as at a marker. Whatever follows the first copy has reached
    /// the target after its original.
    fn between_copies(&self) -> Option<i64> {
        let original = self.preceding?.exact()?;
        (original < self.opposite.exact()?).then_some(original + 1)
    }

    /// If the flow has copied nothing since clients came back, its map ends before all that they wrote at the target. A group that has read
    /// the copy of such a record continues behind the original: whatever follows that copy at the source reaches the target later.
    fn read_until(&self) -> Option<i64> {
        let original = self.preceding?.exact()?;
        (Some(original) < self.opposite.offset() && self.own.offset() == self.own_end).then_some(original + 1)
    }
}

impl TargetRecords {
    /// Whether the group stands before the first copy. The maps do not say whether only markers lie in between, or records that were
    /// never copied, so the caller has to ask again with the offset of the group's next record.
    pub fn needs_next_record(self, answers: MapAnswers) -> bool {
        self.have_clients_moved
            && answers.opposite.exact().is_some()
            && self.translate(answers) == Translated::NoMapping
    }

    /// The offset that the periodic sync commits.
    pub fn translate(self, answers: MapAnswers) -> Translated {
        let MapAnswers { own, opposite, is_own_copy, .. } = answers;
        let is_untraceable =
            self.come_around || self.is_opposite_at_work && opposite == Translated::NoMapping;
        if is_untraceable && !self.have_clients_moved && own.offset().is_some() {
            return Translated::NoMapping;
        }
        // An opposite flow that has been retired left nothing behind, if the flow's own copy begins where that one ended.
        let may_bring_more =
            (!self.have_clients_moved || self.has_third_writer) && (self.is_opposite_at_work || !is_own_copy);
        let unread = if may_bring_more { opposite.offset() } else { opposite.exact() };
        let evidence = Evidence {
            unmapped_original: Some(unread),
            is_unmapped_copy: Some(false),
            is_copy: Some(own == Translated::NoMapping && answers.is_at_copy()),
        };
        match Landing::of(own, opposite, evidence).map(|landing| landing.past(answers.read_until())) {
            Ok(Landing::At { offset, .. }) => Translated::Exact(offset),
            // Records that are copied later cannot come before that one.
            Ok(Landing::NotYetCopied { meanwhile }) if unread == Some(meanwhile) => {
                Translated::Exact(meanwhile)
            }
            Ok(Landing::NotYetCopied { meanwhile }) => Translated::NotYetCopied(meanwhile),
            Ok(Landing::Unknown) => answers
                .between_copies()
                .filter(|_| own == Translated::NoMapping)
                .map_or(own, Translated::Exact),
            Err(_) => Translated::NoMapping,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_continues_behind_the_original_of_the_last_copy_that_it_has_read() {
        use Translated::{Exact, NoMapping, NotYetCopied};
        for (own, own_end, opposite, preceding, expected) in [
            (Exact(5), 5, NotYetCopied(9), Exact(7), Exact(8)),
            (Exact(5), 5, Exact(7), Exact(6), Exact(7)),
            // The previous offset has no copy.
            (Exact(5), 5, Exact(7), Exact(7), Exact(5)),
            (Exact(5), 5, NotYetCopied(9), NoMapping, Exact(5)),
            // The target may have lost the originals, and got an unread record in their place.
            (Exact(5), 6, NotYetCopied(9), Exact(7), Exact(5)),
            (NotYetCopied(5), 5, NotYetCopied(9), Exact(7), NotYetCopied(8)),
        ] {
            let moved = TargetRecords { have_clients_moved: true, ..TargetRecords::default() };
            let answers = MapAnswers {
                own_end: Some(own_end),
                preceding: Some(preceding),
                ..MapAnswers::new(own, opposite)
            };
            assert_eq!(moved.translate(answers), expected, "{own:?} {opposite:?} {preceding:?}");
        }
    }

    #[test]
    fn a_group_stops_at_the_first_record_of_the_target_that_it_cannot_have_read() {
        use Translated::{Exact, NoMapping, NotCopied, NotYetCopied};
        let retired = TargetRecords::default();
        let two_way = TargetRecords { is_opposite_at_work: true, ..retired };
        let moved = TargetRecords { have_clients_moved: true, ..two_way };
        let ring = TargetRecords { come_around: true, ..retired };
        for (records, opposite, is_own_copy, expected) in [
            (retired, NotCopied, false, Exact(12)),
            (two_way, Exact(3), false, Exact(3)),
            (two_way, NotYetCopied(5), true, Exact(5)),
            (two_way, NotYetCopied(20), false, Exact(12)),
            (two_way, NoMapping, false, NoMapping),
            (retired, NotYetCopied(5), false, Exact(5)),
            (retired, NotYetCopied(5), true, Exact(12)),
            (moved, Exact(3), false, Exact(3)),
            (moved, NotYetCopied(5), false, Exact(12)),
            (TargetRecords { has_third_writer: true, ..moved }, NotYetCopied(5), false, Exact(5)),
            (ring, NotCopied, false, NoMapping),
        ] {
            assert_eq!(
                records.translate(MapAnswers { is_own_copy, ..MapAnswers::new(Exact(12), opposite) }),
                expected,
                "{records:?} {opposite:?} {is_own_copy}"
            );
        }
    }

    #[test]
    fn records_that_came_from_the_target_are_not_skipped() {
        use Translated::{Exact, NoMapping, NotYetCopied};
        for (translated, from_target, expected) in [
            (Exact(9), None, Exact(9)),
            (Exact(9), Some(5), Exact(5)),
            (Exact(9), Some(12), Exact(9)),
            (NotYetCopied(9), Some(5), Exact(5)),
            (NotYetCopied(9), Some(12), NotYetCopied(9)),
            (NoMapping, Some(5), NoMapping),
        ] {
            let answers =
                MapAnswers::new(translated, from_target.map_or(Translated::NotCopied, Translated::Exact));
            assert_eq!(
                TargetRecords::default().translate(answers),
                expected,
                "{translated:?} {from_target:?}"
            );
        }
    }

    #[test]
    fn a_group_that_is_further_behind_than_the_move_continues_at_the_original() {
        use Translated::{Exact, NoMapping};
        let moved = TargetRecords { have_clients_moved: true, ..TargetRecords::default() };
        for (preceding, following, expected) in
            [(5, 6, Exact(5)), (4, 5, Exact(5)), (5, 5, NoMapping), (2, 5, Exact(3))]
        {
            let answers = MapAnswers {
                preceding: Some(Exact(preceding)),
                following: Some(Exact(following)),
                ..MapAnswers::new(NoMapping, Exact(5))
            };
            assert_eq!(moved.translate(answers), expected, "{preceding} {following}");
            assert_eq!(moved.needs_next_record(answers), expected == NoMapping, "{preceding} {following}");
        }
        // Records that were never copied can also precede the copy of offset 0.
        let first = MapAnswers { following: Some(Exact(0)), ..MapAnswers::new(NoMapping, Exact(0)) };
        assert!(moved.translate(first) == NoMapping && moved.needs_next_record(first));
    }
}

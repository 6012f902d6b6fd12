//! Records that applications wrote to the remote partition itself. A group is never moved past one that it has not read.
//!
//! If flows run in both directions with the same names, both logs hold the records of both clusters. The flow's own offset map says
//! nothing about the target's records, so the *opposite* flow, which copies them to the source, has to tell which ones a group has read.

use super::Translated;

/// What the source's state topic says about the records of a remote topic that were not written by this flow.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TargetRecords {
    /// An operation has moved clients between the two clusters. It decides about records that the opposite flow has not copied.
    pub have_clients_moved: bool,
    /// The opposite flow is running, or is configured in this daemon.
    pub is_opposite_at_work: bool,
    /// The target's records reach the source by way of a third cluster, whose offset map Strait cannot read.
    pub come_around: bool,
}

impl TargetRecords {
    /// The map of a reverse flow begins at the move, so it cannot translate the offset of a group that is further behind. If the record at
    /// that offset is a copy, the group continues at its original. `following` is the opposite flow's answer for the next offset.
    pub fn or_original(own: Translated, opposite: Translated, following: Translated) -> Translated {
        match (own, opposite) {
            (Translated::NoMapping, Translated::Exact(original)) if following.offset() > Some(original) => {
                opposite
            }
            _ => own,
        }
    }

    /// If the flow has copied nothing since clients came back, its map ends before all that they wrote at the target. A group that has read
    /// the copy of such a record continues behind the original: whatever follows that copy at the source reaches the target later.
    ///
    /// `preceding` is the opposite flow's answer for the previous offset, or else the original of its last copy.
    pub fn past_originals(
        own: Translated,
        own_end: Option<i64>,
        opposite: Translated,
        preceding: Translated,
    ) -> Translated {
        let last_read = preceding
            .exact()
            .filter(|original| Some(*original) < opposite.offset() && own.offset() == own_end);
        match (own, last_read) {
            (Translated::Exact(offset), Some(read)) => Translated::Exact(offset.max(read + 1)),
            (Translated::NotYetCopied(offset), Some(read)) => Translated::NotYetCopied(offset.max(read + 1)),
            _ => own,
        }
    }

    /// Corrects `own`, this flow's translation of a group's offset.
    ///
    /// `opposite` is the same offset by the map of the opposite flow: the target offset of the next record that it copied, or else the
    /// end of its copy. `is_own_copy` says whether this flow wrote the record at the end of that copy.
    pub fn limit(self, own: Translated, opposite: Translated, is_own_copy: bool) -> Translated {
        match opposite {
            _ if self.have_clients_moved => own.not_beyond(opposite.exact()),
            _ if self.come_around && own.offset().is_some() => Translated::NoMapping,
            Translated::NoMapping if self.is_opposite_at_work && own.offset().is_some() => {
                Translated::NoMapping
            }
            // An opposite flow that has been retired left nothing behind, if the flow's own copy begins where that one ended.
            Translated::NotYetCopied(end) if self.is_opposite_at_work || !is_own_copy => {
                own.not_beyond(Some(end))
            }
            _ => own.not_beyond(opposite.exact()),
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
            assert_eq!(
                TargetRecords::past_originals(own, Some(own_end), opposite, preceding),
                expected,
                "{own:?} {opposite:?} {preceding:?}"
            );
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
            (ring, NotCopied, false, NoMapping),
        ] {
            assert_eq!(
                records.limit(Exact(12), opposite, is_own_copy),
                expected,
                "{records:?} {opposite:?} {is_own_copy}"
            );
        }
    }
}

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

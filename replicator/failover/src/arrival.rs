//! What the maps may be trusted to say about a partition at the side to which groups move. A map says where records once were, and a
//! log may have lost them since.

use std::ops::Range;

use strait_replicator_core::group::Translated;
use strait_replicator_core::group::landing::{Landing, Repeats};

/// What is known about that partition.
#[derive(Clone, Copy, Debug, Default)]
pub struct Arrival {
    /// It had lost its records from this offset on, and was refilled.
    pub lost_from: Option<i64>,
    /// Its topic was created again since the flow that leaves it has last copied from it.
    pub is_recreated: bool,
    /// Its counterpart at the side that groups leave was deleted and created again.
    pub is_counterpart_recreated: bool,
    /// That counterpart lacked earlier records when clients failed over to it, because it had lost their copies or a filter had dropped them,
    /// or it has lost records since.
    pub was_counterpart_incomplete: bool,
    /// A filter has kept some of its records from that counterpart.
    pub is_filtered: bool,
    /// Another path of flows has brought records of that counterpart to it, which no map of this pair has.
    pub has_second_path: bool,
    /// Where it ends without the records that clients have written since they began to arrive.
    pub end: Option<i64>,
}

impl Arrival {
    /// The first record of this partition that a group has yet to read, given what the map of the flow that leaves it says.
    pub fn first_unread(self, by_map: Translated) -> Translated {
        let is_valid = !self.is_recreated
            && !self.is_counterpart_recreated
            && self.lost_from.is_none_or(|lost_from| by_map.offset() < Some(lost_from));
        if is_valid { by_map } else { Translated::NotCopied }
    }

    /// A group may have read the originals of missing copies before the earlier move, which no offset at the other side shows. With a filter, that
    /// concerns every group that still has `unread` originals, because a late commit or a two-way move can have taken it backwards.
    pub fn judged(self, landing: Landing, unread: Translated) -> Landing {
        match landing {
            Landing::At { offset, repeats: Repeats::Nothing | Repeats::Copies(_) }
                if self.was_counterpart_incomplete
                    || self.has_second_path
                    || self.is_filtered && unread.exact().is_some() =>
            {
                Landing::At { offset, repeats: Repeats::Unknown }
            }
            landing => landing,
        }
    }

    /// Whether a group may continue behind these `originals`, provided that it has read their copies. `copy_end` is where the copies of
    /// the other side's own records end, none of which may lie among them.
    pub fn may_pass(self, originals: &Range<i64>, copy_end: Option<i64>) -> bool {
        copy_end == Some(originals.start) && self.end >= Some(originals.end) && self.lost_from.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::Translated::{Exact, NotCopied};
    use super::*;

    #[test]
    fn a_map_does_not_count_for_records_that_are_gone() {
        let intact = Arrival::default();
        for (arrival, expected) in [
            (intact, Exact(5)),
            (Arrival { lost_from: Some(6), ..intact }, Exact(5)),
            (Arrival { lost_from: Some(5), ..intact }, NotCopied),
            (Arrival { is_counterpart_recreated: true, ..intact }, NotCopied),
        ] {
            assert_eq!(arrival.first_unread(Exact(5)), expected, "{arrival:?}");
        }
    }

    #[test]
    fn a_group_passes_only_originals_that_follow_all_copies_in_an_intact_log() {
        let intact = Arrival { end: Some(9), ..Arrival::default() };
        for (arrival, copy_end, expected) in [
            (intact, Some(4), true),
            (intact, Some(6), false),
            (intact, None, false),
            (Arrival { end: Some(8), ..intact }, Some(4), false),
            (Arrival { end: None, ..intact }, Some(4), false),
            (Arrival { lost_from: Some(9), ..intact }, Some(4), false),
        ] {
            assert_eq!(arrival.may_pass(&(4..9), copy_end), expected, "{arrival:?} and {copy_end:?}");
        }
    }

    #[test]
    fn repeats_are_unknown_if_the_side_that_groups_leave_had_lost_copies() {
        let at = |repeats| Landing::At { offset: 4, repeats };
        for (was_counterpart_incomplete, repeats, expected) in [
            (false, Repeats::Nothing, Repeats::Nothing),
            (true, Repeats::Nothing, Repeats::Unknown),
            (true, Repeats::Copies(4..6), Repeats::Unknown),
            (true, Repeats::Originals(4..6), Repeats::Originals(4..6)),
        ] {
            assert_eq!(
                Arrival { was_counterpart_incomplete, ..Arrival::default() }
                    .judged(at(repeats), Translated::Exact(4)),
                at(expected)
            );
        }
        let fed_twice = Arrival { has_second_path: true, ..Arrival::default() };
        assert_eq!(fed_twice.judged(at(Repeats::Nothing), Translated::NotCopied), at(Repeats::Unknown));
        let filtered = Arrival { is_filtered: true, ..Arrival::default() };
        assert_eq!(filtered.judged(at(Repeats::Nothing), Translated::Exact(4)), at(Repeats::Unknown));
        assert_eq!(filtered.judged(at(Repeats::Nothing), Translated::NotYetCopied(4)), at(Repeats::Nothing));
    }
}

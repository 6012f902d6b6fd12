//! Where a group continues at the other side. Both sides hold records that were written at either, so the maps of both flows
//! are asked and the earlier offset counts: a group may read records again, but it never skips one.
//!
//! A move answers the questions of this rule from the logs. The periodic sync, whose result readiness and a failover use, answers them
//! from the maps; see [`super::TargetRecords`].

use std::ops::Range;

use super::Translated;

/// Where an offset of the side that clients leave is at the other side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Landing {
    At {
        offset: i64,
        repeats: Repeats,
    },
    /// The copy has not reached it, or has not stored that yet.
    NotYetCopied {
        /// Where the group would continue if the copy ended now.
        meanwhile: i64,
    },
    Unknown,
}

/// Which records after a landing the group has already read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Repeats {
    Nothing,
    /// Those in the range that a flow has written.
    Copies(Range<i64>),
    /// Those in the range that applications have written.
    Originals(Range<i64>),
    Unknown,
}

/// What only the logs can tell. Reading them is slow, so the rule asks only if the maps leave a doubt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    /// Which is the first record that applications wrote at the other side, at or after the end of the opposite flow's map?
    UnmappedOriginal { from: i64 },
    /// Is the group's next record a copy that the opposite flow's map lacks?
    IsUnmappedCopy,
    /// Is the group's next record the copy of this one?
    IsCopyOf { original: i64 },
}

/// The answer to each [`Question`] that has been asked.
#[derive(Clone, Copy, Debug, Default)]
pub struct Evidence {
    pub unmapped_original: Option<Option<i64>>,
    pub is_unmapped_copy: Option<bool>,
    pub is_copy: Option<bool>,
}

impl Landing {
    /// `own` is the first unread record that was written at the side that is left, and `unread` the first that came from the other side.
    pub fn of(own: Translated, unread: Translated, evidence: Evidence) -> Result<Self, Question> {
        use Translated::{Exact, NotYetCopied};
        let at = |offset, repeats| Self::At { offset, repeats };
        let unread = match (own, unread) {
            (Exact(own) | NotYetCopied(own), NotYetCopied(from)) if from < own => {
                evidence.unmapped_original.ok_or(Question::UnmappedOriginal { from })?.map_or(unread, Exact)
            }
            _ => unread,
        };
        Ok(match (own, unread) {
            (NotYetCopied(end), _) => {
                Self::NotYetCopied { meanwhile: unread.exact().map_or(end, |unread| unread.min(end)) }
            }
            (Exact(own), Exact(unread)) if unread < own => at(unread, Repeats::Copies(unread..own)),
            (Exact(own), NotYetCopied(end))
                if end < own && evidence.is_unmapped_copy.ok_or(Question::IsUnmappedCopy)? =>
            {
                at(end, Repeats::Unknown)
            }
            (Exact(own), Exact(unread) | NotYetCopied(unread)) if own < unread => {
                at(own, Repeats::Originals(own..unread))
            }
            (Exact(own), _) => at(own, Repeats::Nothing),
            (_, Exact(original)) if evidence.is_copy.ok_or(Question::IsCopyOf { original })? => {
                at(original, Repeats::Nothing)
            }
            _ => Self::Unknown,
        })
    }

    /// The landing of a group that is known to have read, as copies, all records of the other side below `read_until`.
    pub fn past(self, read_until: Option<i64>) -> Self {
        match (self, read_until) {
            (Self::At { offset, .. }, Some(until)) if offset < until => {
                Self::At { offset: until, repeats: Repeats::Nothing }
            }
            (Self::NotYetCopied { meanwhile }, Some(until)) => {
                Self::NotYetCopied { meanwhile: meanwhile.max(until) }
            }
            (landing, _) => landing,
        }
    }

    /// The landing of a group whose offset lies beyond the end of its log. It may have read records that only the other side still has.
    pub fn of_lost_offset(self) -> Self {
        match self {
            Self::At { offset, .. } => Self::At { offset, repeats: Repeats::Unknown },
            landing => landing,
        }
    }

    /// With equal offsets, fillers take the holes of a compacted topic up to `last_hole`. How many of them a group
    /// reads depends on the cleaner.
    pub fn before_filled_holes(self, last_hole: Option<i64>) -> Self {
        match self {
            Self::At { offset, .. } if last_hole >= Some(offset) => {
                Self::At { offset, repeats: Repeats::Unknown }
            }
            landing => landing,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Translated::{Exact, NoMapping, NotCopied, NotYetCopied};
    use super::*;

    fn at(offset: i64, repeats: Repeats) -> Landing {
        Landing::At { offset, repeats }
    }

    #[test]
    fn a_group_lands_at_its_first_unread_record() {
        let none = Evidence::default();
        let original = |found| Evidence { unmapped_original: Some(found), ..none };
        let unmapped = |found| Evidence { is_unmapped_copy: Some(found), ..original(None) };
        let copy = |found| Evidence { is_copy: Some(found), ..none };
        let cases = [
            (Exact(7), NotCopied, none, Ok(at(7, Repeats::Nothing))),
            (NotYetCopied(7), Exact(3), none, Ok(Landing::NotYetCopied { meanwhile: 3 })),
            (NotYetCopied(7), Exact(9), none, Ok(Landing::NotYetCopied { meanwhile: 7 })),
            (Exact(7), Exact(3), none, Ok(at(3, Repeats::Copies(3..7)))),
            (Exact(7), NotYetCopied(9), none, Ok(at(7, Repeats::Originals(7..9)))),
            (Exact(7), NotYetCopied(3), none, Err(Question::UnmappedOriginal { from: 3 })),
            (Exact(7), NotYetCopied(3), original(Some(4)), Ok(at(4, Repeats::Copies(4..7)))),
            (Exact(7), NotYetCopied(3), original(None), Err(Question::IsUnmappedCopy)),
            (Exact(7), NotYetCopied(3), unmapped(true), Ok(at(3, Repeats::Unknown))),
            (Exact(7), NotYetCopied(3), unmapped(false), Ok(at(7, Repeats::Nothing))),
            (NoMapping, Exact(3), none, Err(Question::IsCopyOf { original: 3 })),
            (NoMapping, Exact(3), copy(true), Ok(at(3, Repeats::Nothing))),
            (NoMapping, Exact(3), copy(false), Ok(Landing::Unknown)),
            (NoMapping, NotCopied, none, Ok(Landing::Unknown)),
        ];
        for (own, unread, evidence, expected) in cases {
            assert_eq!(Landing::of(own, unread, evidence), expected, "{own:?}, {unread:?}, {evidence:?}");
        }
    }

    #[test]
    fn repeats_are_unknown_before_a_filled_hole() {
        for (last_hole, expected) in
            [(None, Repeats::Nothing), (Some(3), Repeats::Nothing), (Some(4), Repeats::Unknown)]
        {
            assert_eq!(at(4, Repeats::Nothing).before_filled_holes(last_hole), at(4, expected));
        }
    }

    #[test]
    fn a_group_passes_only_the_records_that_it_is_known_to_have_read() {
        let early = || at(3, Repeats::Originals(3..9));
        assert_eq!(early().past(Some(9)), at(9, Repeats::Nothing));
        assert_eq!(early().past(None), early());
        assert_eq!(Landing::Unknown.past(Some(9)), Landing::Unknown);
    }
}

//! Finds a group's place at the other side by comparing records, for an offset that no offset map covers.
//!
//! The two logs may have their records in different orders, so the place is that of whichever unread record comes first there.

use strait_replicator_core::group::landing::{Landing, Repeats};
use strait_replicator_core::matching::Window;

/// The search gives up on a group that has more unread records in a partition.
const MOST_UNREAD: usize = 100_000;
/// It also gives up after this many other records at the other side.
const MOST_OTHERS: usize = 1_000_000;

/// Takes in the records that a group has not read, and then the records of the other side. Each is represented by a hash.
#[derive(Debug, Default)]
pub struct UnreadSearch {
    /// The unread records that have not been found.
    wanted: Window,
    oldest_ms: Option<i64>,
    first_found: Option<i64>,
    others: usize,
    may_repeat: bool,
}

impl UnreadSearch {
    /// Adds an unread record. Returns whether the search can take more.
    pub fn add_unread(&mut self, hash: u64, timestamp_ms: i64) -> bool {
        self.wanted.push(hash);
        self.oldest_ms = Some(self.oldest_ms.map_or(timestamp_ms, |oldest| oldest.min(timestamp_ms)));

        self.wanted.end() <= MOST_UNREAD
    }

    /// The timestamp from which to read the other side; `None` if that cannot lead to a result.
    pub fn start_ms(&self) -> Option<i64> {
        self.oldest_ms.filter(|oldest| *oldest >= 0 && self.wanted.end() <= MOST_UNREAD)
    }

    /// Adds the next record of the other side. Returns whether the search needs more.
    pub fn add_candidate(&mut self, hash: u64, offset: i64) -> bool {
        if !self.wanted.take(hash) {
            self.others += 1;
            self.may_repeat |= self.first_found.is_some();
            return !self.wanted.is_empty() && self.others < MOST_OTHERS;
        }
        self.first_found.get_or_insert(offset);
        true
    }

    /// The place is unknown unless the other side has every unread record.
    pub fn landing(&self) -> Landing {
        let repeats = if self.may_repeat { Repeats::Unknown } else { Repeats::Nothing };
        self.first_found
            .filter(|_| self.wanted.is_empty())
            .map_or(Landing::Unknown, |offset| Landing::At { offset, repeats })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn search(unread: &[u64], other_side: &[u64]) -> Landing {
        let mut search = UnreadSearch::default();
        assert!(unread.iter().all(|hash| search.add_unread(*hash, 0)));
        for (hash, offset) in other_side.iter().zip(0..) {
            if !search.add_candidate(*hash, offset) {
                break;
            }
        }
        search.landing()
    }

    #[test]
    fn a_group_lands_before_all_its_unread_records() {
        let at = |offset, repeats| Landing::At { offset, repeats };
        let cases: [(&[u64], &[u64], Landing); 8] = [
            (&[3, 4], &[1, 2, 3, 4], at(2, Repeats::Nothing)),
            (&[3, 4], &[1, 4, 3], at(1, Repeats::Nothing)),
            (&[3, 4], &[1, 4, 2, 3], at(1, Repeats::Unknown)),
            (&[3], &[3, 2], at(0, Repeats::Unknown)),
            (&[3], &[3, 3], at(0, Repeats::Unknown)),
            (&[3, 3], &[1, 3], Landing::Unknown),
            (&[3, 4], &[4], Landing::Unknown),
            (&[], &[1], Landing::Unknown),
        ];
        for (unread, other_side, expected) in cases {
            assert_eq!(search(unread, other_side), expected, "{unread:?} in {other_side:?}");
        }
    }

    #[test]
    fn the_search_begins_at_the_oldest_record_and_is_bounded() {
        let mut search = UnreadSearch::default();
        assert!(search.add_unread(1, 9) && search.add_unread(2, 5));
        assert_eq!(search.start_ms(), Some(5));
        assert_eq!((0..).take_while(|offset| search.add_candidate(0, *offset)).count(), MOST_OTHERS - 1);
        while search.add_unread(1, 9) {}
        assert_eq!(search.start_ms(), None);
    }
}

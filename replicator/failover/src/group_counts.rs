//! Which records each group has read again, skipped, or read in vain in a failover. That is known only when the source is back.

use std::collections::BTreeMap;
use std::ops::Range;

use strait_replicator_core::group::GroupState;

use crate::group_round::Reader;
use crate::report::GroupMove;
use crate::{Offsets, Place};

/// One figure of one group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Counter {
    group: usize,
    figure: Figure,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Figure {
    Replayed,
    Skipped,
    ReadUnsent,
}

/// The groups of a failover while their records are counted.
#[derive(Debug)]
pub struct GroupCounts {
    groups: Vec<GroupMove>,
    ranges: BTreeMap<Place, Vec<(Counter, Range<i64>)>>,
}

impl GroupCounts {
    /// Compares the last offsets of the `readers` at the source with those at which the failover has let the `groups` begin.
    pub fn new(groups: Vec<GroupMove>, readers: &[Reader], copied_until: &Offsets) -> Self {
        let indexes = BTreeMap::from_iter(groups.iter().map(|moved| moved.group.clone()).zip(0..));
        let mut counts = Self { groups, ranges: BTreeMap::new() };
        for reader in readers.iter().filter(|reader| !reader.offsets.is_empty()) {
            let group = indexes.get(&reader.id).copied().unwrap_or_else(|| {
                let reason = "it had no offsets at the target, so auto.offset.reset decided where it began";
                counts.groups.push(GroupMove::new(&reader.id, GroupState::NoMapping, reason.to_owned(), []));
                counts.groups.len() - 1
            });
            counts.compare(group, reader, copied_until);
        }
        counts.ranges.values_mut().for_each(|ranges| ranges.sort_by_key(|(_, range)| range.start));
        counts
    }

    fn compare(&mut self, group: usize, reader: &Reader, copied_until: &Offsets) {
        let moved = &mut self.groups[group];
        let was_moved = moved.is_synced() || moved.state == GroupState::NotYetCopied.as_str();
        let (mut is_known, mut ranges) = (was_moved, Vec::new());
        for (place, &last) in &reader.offsets {
            let Some(&end) = copied_until.get(place) else { continue };
            ranges.push((place, Figure::ReadUnsent, end..last));
            match moved.offsets.get(&place.0).and_then(|topic| topic.get(&place.1)) {
                Some(&began) => {
                    let (began, last) = (began.min(end), last.min(end));
                    ranges.extend([
                        (place, Figure::Replayed, began..last),
                        (place, Figure::Skipped, last..began),
                    ]);
                }
                None => is_known = false,
            }
        }
        moved.read_unsent = Some(0);
        if is_known {
            (moved.replayed, moved.skipped) = (Some(0), Some(0));
        } else if was_moved {
            moved.reason = "in some partitions it had no offset at the target".to_owned();
        }
        for (place, figure, range) in ranges {
            if !range.is_empty() && (is_known || figure == Figure::ReadUnsent) {
                self.ranges.entry(place.clone()).or_default().push((Counter { group, figure }, range));
            }
        }
    }

    /// The offsets of the source whose records are to be counted, in the order of their starts.
    pub fn ranges(&self) -> &BTreeMap<Place, Vec<(Counter, Range<i64>)>> {
        &self.ranges
    }

    /// The groups, given the number of records in each range.
    pub fn counted(mut self, counts: impl IntoIterator<Item = (Counter, u64)>) -> Vec<GroupMove> {
        for (Counter { group, figure }, records) in counts {
            let moved = &mut self.groups[group];
            let sum = match figure {
                Figure::Replayed => &mut moved.replayed,
                Figure::Skipped => &mut moved.skipped,
                Figure::ReadUnsent => &mut moved.read_unsent,
            };
            *sum.get_or_insert(0) += records;
        }
        self.groups
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_figure_is_known_only_if_the_group_had_an_offset_in_each_partition() {
        let offsets =
            |all: &[i64]| Offsets::from_iter((0..).map(|at| ("t".to_owned(), at)).zip(all.iter().copied()));
        // Both partitions are copied up to offset 10.
        for (began, last, expected) in [
            (Some(&[4, 4][..]), [4, 4], (Some(0), Some(0), Some(0))),
            (Some(&[4, 4]), [7, 5], (Some(4), Some(0), Some(0))),
            (Some(&[4, 8]), [13, 6], (Some(6), Some(2), Some(3))),
            (Some(&[12, 4]), [15, 4], (Some(0), Some(0), Some(5))),
            (Some(&[4]), [13, 6], (None, None, Some(3))),
            (None, [13, 6], (None, None, Some(3))),
        ] {
            let moved =
                began.map(|began| GroupMove::new("g", GroupState::Synced, String::new(), offsets(began)));
            let reader = Reader { id: "g".to_owned(), offsets: offsets(&last), ..Reader::default() };
            let counts = GroupCounts::new(Vec::from_iter(moved), &[reader], &offsets(&[10, 10]));
            let sizes = counts
                .ranges()
                .values()
                .flatten()
                .map(|(counter, range)| (*counter, range.clone().count() as u64));
            let sizes = Vec::from_iter(sizes);
            let [group] = &counts.counted(sizes)[..] else { panic!("one group") };
            assert_eq!((group.replayed, group.skipped, group.read_unsent), expected, "{began:?} {last:?}");
        }
    }
}

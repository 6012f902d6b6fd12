//! What a position records about a partition that is copied with `offsets = "same"`.

use std::collections::BTreeMap;
use std::fmt;

use crate::state_record::{Key, State, Value};
use crate::topic_partition::TopicPartition;

/// Older ranges are merged beyond this number, so that a position stays small.
const MOST_LATE_RANGES: usize = 8;

/// Where a remote partition does not, or does not yet, have the offsets of its source.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Alignment {
    /// The remote partition ends below the position, and is being filled up to it. Nothing that is written meanwhile counts as a record.
    pub is_padding: bool,
    /// The target's end has not been read since padding began, so nothing that lies beyond the position is a filler.
    pub has_no_fillers: bool,
    /// The first offset of the newest padding, and the one behind it. A flow that copies the remote partition further has lost nothing
    /// when these are deleted.
    pub padded: Option<(i64, i64)>,
    /// The records that have another offset at the target, oldest first.
    pub late: Vec<LateRange>,
    /// The last offset of a compacted topic that holds a filler, until the target's log cleaner has removed it. Strait 0.4 wrote
    /// copies of the next record instead.
    pub last_copy: Option<i64>,
    /// Set from a jump of the position until the target's end has shown what was written beyond the position that was left.
    pub left_position: Option<LeftPosition>,
}

/// A position that the partition left without knowing which records the target has beyond it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeftPosition {
    pub source_offset: i64,
    /// The next sequence of the source's own records.
    pub sequence: i32,
}

/// Source offsets whose records are at higher offsets of the target, or may be and could not be checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LateRange {
    pub first_offset: i64,
    pub last_offset: i64,
    /// The largest difference. It is negative if the target lost acknowledged markers, so that the records came early.
    /// It is 0 if nothing is known about the records' offsets.
    pub shift: i64,
}

impl fmt::Display for LateRange {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { first_offset, last_offset, shift } = self;
        if *shift == 0 {
            return write!(
                formatter,
                "it is unknown whether the records at offsets {first_offset} to {last_offset} have their source offsets at the target"
            );
        }
        let direction = if *shift < 0 { "lower" } else { "higher" };
        write!(
            formatter,
            "the records at source offsets {first_offset} to {last_offset} have offsets that are up to {} {direction} at the target",
            shift.abs()
        )
    }
}

impl Alignment {
    /// Adds a range. `continues` means that no record with an equal offset lies between it and the newest one.
    pub(super) fn add_late(&mut self, range: LateRange, continues: bool) {
        match self.late.last_mut() {
            Some(newest) if continues || range.first_offset <= newest.last_offset + 1 => {
                *newest = hull(*newest, range)
            }
            Some(_) | None => self.late.push(range),
        }
        if self.late.len() > MOST_LATE_RANGES {
            let oldest = self.late.remove(0);
            self.late[0] = hull(oldest, self.late[0]);
        }
    }

    /// Adds the offsets that name different records on the two clusters because of the `late` ranges of the opposite direction.
    pub(super) fn add_reversed(&mut self, late: &[LateRange]) {
        let reversed = late.iter().map(|range| LateRange {
            first_offset: (range.first_offset + range.shift.min(0)).max(0),
            last_offset: range.last_offset + range.shift.max(0),
            shift: -range.shift,
        });
        let mut ranges = Vec::from_iter(std::mem::take(&mut self.late).into_iter().chain(reversed));
        ranges.sort_by_key(|range| range.first_offset);
        ranges.into_iter().for_each(|range| self.add_late(range, false));
    }
}

/// The [`Alignment::padded`] range of each partition of the cluster whose state this is.
pub fn padded_ranges(state: &State) -> BTreeMap<TopicPartition, (i64, i64)> {
    let ranges = state.iter().filter_map(|record| {
        let (Key::Position { partition, .. }, Value::Position(position)) = record else { return None };
        let padded = position.alignment.as_ref()?.padded?;
        Some((TopicPartition::new(position.remote_topic.as_deref()?, *partition), padded))
    });
    ranges.collect()
}

fn hull(one: LateRange, other: LateRange) -> LateRange {
    LateRange {
        first_offset: one.first_offset.min(other.first_offset),
        last_offset: one.last_offset.max(other.last_offset),
        shift: if one.shift.min(other.shift) < 0 {
            one.shift.min(other.shift)
        } else {
            one.shift.max(other.shift)
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_bounded() {
        let mut alignment = Alignment::default();
        for first_offset in (0..100).step_by(10) {
            alignment.add_late(
                LateRange { first_offset, last_offset: first_offset + 2, shift: 1 + first_offset },
                false,
            );
        }
        assert_eq!(alignment.late.len(), MOST_LATE_RANGES);
        assert_eq!(alignment.late[0], LateRange { first_offset: 0, last_offset: 22, shift: 21 });
    }
}

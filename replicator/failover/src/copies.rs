//! Which offsets of a standby's partition hold copies from the active side.
//!
//! While clients are away from a cluster, the opposite flow appends to its logs. Whoever later looks there for records that only this
//! cluster has would read all of these copies only to drop them, and would take those that retention has removed for a loss. The offset
//! map of that flow says where they are, so nothing else has to remember it.

use std::ops::Range;

/// Offsets that nobody has to read. The ranges are in order, and neither empty nor adjacent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Copies(Vec<Range<i64>>);

impl FromIterator<Range<i64>> for Copies {
    fn from_iter<I: IntoIterator<Item = Range<i64>>>(ranges: I) -> Self {
        let mut ranges = Vec::from_iter(ranges.into_iter().filter(|range| !range.is_empty()));
        ranges.sort_by_key(|range| range.start);
        ranges.dedup_by(|next, last| {
            let touches = next.start <= last.end;
            if touches {
                last.end = last.end.max(next.end);
            }
            touches
        });
        Self(ranges)
    }
}

impl Copies {
    pub fn ranges(&self) -> &[Range<i64>] {
        &self.0
    }

    /// From the first copy to the last one.
    pub fn span(&self) -> Option<Range<i64>> {
        Some(self.0.first()?.start..self.0.last()?.end)
    }

    pub fn within(self, offsets: Range<i64>) -> Self {
        self.0.into_iter().map(|range| range.start.max(offsets.start)..range.end.min(offsets.end)).collect()
    }

    /// The first offset from this one on that may hold something other than a copy.
    pub fn next_other(&self, offset: i64) -> i64 {
        let next = self.0.get(self.0.partition_point(|range| range.end <= offset));
        next.filter(|range| range.start <= offset).map_or(offset, |range| range.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_that_touch_become_one() {
        let copies = Copies::from_iter([20..30, 5..10, 10..12, 40..40, 22..25]);
        assert_eq!(copies.ranges(), [5..12, 20..30]);
        assert_eq!([copies.span(), copies.clone().within(12..20).span()], [Some(5..30), None]);
        assert_eq!(copies.clone().within(11..21).ranges(), [11..12, 20..21]);
        for (offset, next) in [(0, 0), (5, 12), (11, 12), (12, 12), (19, 19), (20, 30), (30, 30), (47, 47)] {
            assert_eq!(copies.next_other(offset), next, "{offset}");
        }
    }
}

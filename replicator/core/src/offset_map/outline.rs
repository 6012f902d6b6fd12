//! The little that an audit needs to know of a map in every round.

use std::ops::Range;

use super::{Bound, OffsetMap};

/// One gap is enough to find a writer, but markers make gaps too.
const MOST_GAPS: usize = 8;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MapOutline {
    pub begin: Bound,
    /// The newest ranges of target offsets that the position has passed and that hold no copy, the newest first.
    pub gaps: Vec<Range<i64>>,
}

impl OffsetMap {
    /// `position` is the target offset of the position. It passes other writers' records without waiting for the next copy.
    pub fn outline(&self, position: i64) -> MapOutline {
        let mut gaps = Vec::new();
        let mut end = self.open.from().target;
        for run in self.open.iter() {
            if run.target_base > end {
                gaps.push(end..run.target_base);
            }
            end = run.target_end();
        }
        gaps.extend(Some(end..position).filter(|passed| !passed.is_empty()));
        MapOutline { begin: self.begin, gaps: gaps.iter().rev().take(MOST_GAPS).cloned().collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_offsets_of_the_target_make_gaps() {
        let mut map = OffsetMap::new(0, 100);
        for (source, target, count) in [(0, 102, 10), (15, 112, 5), (20, 120, 1)] {
            map.push(source, target, count).expect("the runs are in order");
        }
        assert_eq!(map.outline(121).gaps, [117..120, 100..102]);
        assert_eq!(map.outline(126).gaps, [121..126, 117..120, 100..102]);
    }
}

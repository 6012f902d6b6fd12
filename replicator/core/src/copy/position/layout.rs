//! Which source offsets the records beyond a position have.
//!
//! After a crash, the target only tells how many records it has beyond the position. Counting them at the source fails once compaction
//! or retention has removed some. A layout is stored with the position before those records are sent, so it can be counted instead.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use bytes::Bytes;

use crate::copy::identity::Origin;
use crate::rewrite::SourceRun;
use crate::state_record::StateRecordError;
use crate::state_record::codec::{Reader, Writer};

/// Says for each source offset whether it has a record to copy, and of which origin. The last entry holds for all later offsets, so
/// records with consecutive offsets need no new layout.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Layout {
    /// From each of these offsets on, there are records of an origin, or none. The source's own records precede the first.
    changes: VecDeque<(i64, Option<Origin>)>,
}

impl Layout {
    /// The size, of which each unit takes about two bytes in the state topic.
    pub(in crate::copy) fn changes(&self) -> usize {
        self.changes.len()
    }

    /// The consecutive offsets of records within a range.
    pub(in crate::copy) fn spans(&self, within: Range<i64>) -> impl Iterator<Item = (Origin, Range<i64>)> {
        let first = self.changes.partition_point(|(offset, _)| *offset <= within.start);
        let origin = first.checked_sub(1).map_or(Some(Origin::SOURCE), |before| self.changes[before].1);
        let starts = [(within.start, origin)].into_iter().chain(self.changes.range(first..).copied());
        let ends = self.changes.range(first..).map(|(offset, _)| *offset).chain([i64::MAX]);
        let spans = starts.zip(ends).take_while(move |((start, _), _)| *start < within.end);
        spans.filter_map(move |((start, origin), end)| Some((origin?, start..end.min(within.end))))
    }

    pub(in crate::copy) fn records_in(&self, offsets: Range<i64>) -> i64 {
        self.spans(offsets).map(|(_, span)| span.end - span.start).sum()
    }

    /// The first records from an offset on, of which the target has the given number for each origin: the offset behind them, and
    /// how many each origin has written. That is more if the target has removed its last batches before those of another origin.
    pub(in crate::copy) fn locate(&self, from: i64, found: &[(Origin, i64)]) -> (i64, Vec<(Origin, i64)>) {
        let (mut end, mut written) = (from, BTreeMap::<Origin, i64>::new());
        for (origin, span) in self.spans(from..i64::MAX) {
            let left = |(of, records): &(Origin, i64)| (records - written.get(of).unwrap_or(&0)).max(0);
            let (own, all): (i64, i64) =
                (found.iter().filter(|(of, _)| *of == origin).map(left).sum(), found.iter().map(left).sum());
            let length = span.end - span.start;
            let count = if all > own && span.end < i64::MAX { length } else { length.min(own) };
            if count == 0 {
                break;
            }
            end = span.start + count;
            *written.entry(origin).or_default() += count;
        }
        (end, written.into_iter().collect())
    }

    /// Whether these are the first records from an offset on.
    pub(in crate::copy) fn begins_with(&self, from: i64, origin: Origin, runs: &[SourceRun]) -> bool {
        let end = runs.last().map_or(from, SourceRun::source_end);
        self.spans(from..end).eq(runs.iter().map(|run| (origin, run.source_base..run.source_end())))
    }

    /// Adds records. The previous ones end at `end`, and the new end is returned.
    pub(in crate::copy) fn add(&mut self, mut end: i64, origin: Origin, runs: &[SourceRun]) -> i64 {
        for run in runs {
            if run.source_base > end {
                self.changes.push_back((end, None));
            }
            if self.changes.back().map_or(Some(Origin::SOURCE), |(_, last)| *last) != Some(origin) {
                self.changes.push_back((run.source_base, Some(origin)));
            }
            end = run.source_end();
        }
        end
    }

    pub(in crate::copy) fn forget_below(&mut self, offset: i64) {
        let passed = self.changes.partition_point(|(start, _)| *start <= offset);
        if let Some(last) = passed.checked_sub(1) {
            let kept = usize::from(self.changes[last].1 != Some(Origin::SOURCE));
            self.changes.drain(..passed - kept);
            if self.changes.is_empty() {
                self.changes.shrink_to_fit();
            }
        }
    }

    /// `origins` has the cluster ids by their number.
    pub(crate) fn encode(&self, origins: &[String]) -> Bytes {
        let number = |origin: Option<Origin>| origin.map_or(0, |origin| usize::from(origin.0) + 1);
        let highest = self.changes.iter().map(|(_, origin)| number(*origin)).max().unwrap_or(0);
        let others = origins.get(1..highest).unwrap_or_default();
        let (mut out, mut previous) = (Writer::new(0), 0);
        out.count(others.len());
        others.iter().for_each(|cluster_id| out.string(cluster_id));
        out.length(self.changes.len() as u64);
        for (offset, origin) in &self.changes {
            out.length(offset.abs_diff(std::mem::replace(&mut previous, *offset)));
            out.length(number(*origin) as u64);
        }
        out.finish()
    }

    /// `None` if the bytes are empty or damaged, or have records of a cluster that is not among `origins`.
    pub(super) fn decode(bytes: &[u8], origins: &[String]) -> Option<Self> {
        let read = |mut input: Reader<'_>| -> Result<_, StateRecordError> {
            input.only(0)?;
            let others = input.list(Reader::string)?;
            let listed = (0..input.length()?).map(|_| Ok((input.length()?, input.length()?)));
            Ok((others, listed.collect::<Result<Vec<_>, StateRecordError>>()?))
        };
        let (others, listed) = Reader::new(bytes).and_then(read).ok()?;
        let mut offset: i64 = 0;
        let changes = listed.into_iter().map(|(distance, number)| {
            offset = offset.checked_add_unsigned(distance)?;
            let origin = match usize::try_from(number).ok()? {
                0 => None,
                1 => Some(Origin::SOURCE),
                number => {
                    let cluster_id = others.get(number - 2)?;
                    Some(Origin(origins.iter().position(|known| known == cluster_id)?.try_into().ok()?))
                }
            };
            Some((offset, origin))
        });
        Some(Self { changes: changes.collect::<Option<_>>()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NORTH: Origin = Origin(1);

    fn run(source_base: i64, count: i64) -> SourceRun {
        SourceRun { source_base, index: 0, count }
    }

    /// The source's own records at 10, 11 and 15, and those of a third cluster at 16 and from 20 on.
    fn layout() -> Layout {
        let mut layout = Layout::default();
        let end = layout.add(10, Origin::SOURCE, &[run(10, 2), run(15, 1)]);
        assert_eq!(layout.add(end, NORTH, &[run(16, 1), run(20, 2)]), 22);
        layout
    }

    #[test]
    fn records_before_those_of_another_origin_were_written_even_if_the_target_has_removed_them() {
        for (found, end, written) in [
            ([0, 0], 10, vec![]),
            ([2, 0], 12, vec![2]),
            ([3, 0], 16, vec![3]),
            ([3, 1], 17, vec![3, 1]),
            ([3, 9], 28, vec![3, 9]),
            ([1, 4], 23, vec![3, 4]),
            ([0, 1], 17, vec![3, 1]),
        ] {
            let of_origins =
                |counts: &[i64]| Vec::from_iter([Origin::SOURCE, NORTH].into_iter().zip(counts.to_vec()));
            assert_eq!(layout().locate(10, &of_origins(&found)), (end, of_origins(&written)));
        }
    }

    #[test]
    fn a_batch_must_have_exactly_the_next_offsets() {
        for (from, origin, runs, fits) in [
            (10, Origin::SOURCE, vec![run(10, 1)], true),
            (11, Origin::SOURCE, vec![run(11, 1), run(15, 1)], true),
            (10, Origin::SOURCE, vec![run(10, 1), run(15, 1)], false),
            (10, Origin::SOURCE, vec![run(10, 3)], false),
            (16, Origin::SOURCE, vec![run(16, 1)], false),
            (17, NORTH, vec![run(20, 500)], true),
            (22, NORTH, vec![run(23, 1)], false),
        ] {
            assert_eq!(layout().begins_with(from, origin, &runs), fits, "{from} {runs:?}");
        }
    }

    #[test]
    fn what_follows_an_offset_is_the_same_when_the_rest_is_forgotten() {
        for offset in 10..25 {
            let mut shorter = layout();
            shorter.forget_below(offset);
            assert!(shorter.spans(offset..30).eq(layout().spans(offset..30)), "{offset}");
        }
    }

    #[test]
    fn origins_are_stored_by_their_cluster_ids() {
        let names = |names: &[&str]| Vec::from_iter(names.iter().map(|name| name.to_string()));
        let stored = layout().encode(&names(&["east", "north"]));
        assert_eq!(Layout::decode(&stored, &names(&["east", "north"])), Some(layout()));
        let renumbered = Layout::decode(&stored, &names(&["east", "south", "north"])).expect("known origins");
        assert!(renumbered.spans(16..17).eq([(Origin(2), 16..17)]));
        assert_eq!(Layout::decode(&stored, &names(&["east"])), None);
        assert!((0..stored.len()).all(|end| Layout::decode(&stored[..end], &[]).is_none()));
    }
}

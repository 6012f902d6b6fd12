//! Records that only one side has where they should be. What became of them is decided later, as those that moved turn up elsewhere.

use std::collections::{BTreeMap, HashMap, VecDeque};

use super::difference::{Difference, DifferenceKind, Differences};

/// Records that wait for another place; of more the older ones are decided.
const MOST_WAITING: usize = 8_192;

/// A record without its like at the same place.
#[derive(Clone, Copy, Debug)]
pub(super) struct Single {
    /// Equal for equal records.
    pub(super) mark: u64,
    /// Equal for equal keys.
    pub(super) key: u64,
    pub(super) offset: i64,
    /// Of the record that follows at the other side.
    pub(super) place: i64,
    pub(super) time: i64,
    /// Those between two agreements of both sides have the same number.
    pub(super) gap: u64,
}

/// What is known beside the records.
#[derive(Clone, Debug, Default)]
pub struct Known {
    /// Others may write to the remote topic: what only the target has is theirs.
    pub has_other_writers: bool,
    /// Each record must have the same offset at both sides.
    pub keeps_offsets: bool,
    /// First and last source offsets that the flow did not copy and said so.
    pub losses: Vec<(i64, i64)>,
}

/// Records that are no differences.
#[derive(Debug, Default)]
pub(super) struct Explained {
    pub(super) of_others: Vec<Difference>,
    pub(super) known_losses: u64,
}

#[derive(Debug, Default)]
pub(super) struct Unmatched {
    source: VecDeque<Single>,
    /// Each with the source offset of the same record, where there is one nearby.
    target: VecDeque<(Single, Option<i64>)>,
}

impl Unmatched {
    pub(super) fn add_source(&mut self, single: Single) {
        self.source.push_back(single);
    }

    pub(super) fn add_target(&mut self, single: Single, original: Option<i64>) {
        self.target.push_back((single, original));
    }

    pub(super) fn is_too_long(&self) -> bool {
        self.source.len() + self.target.len() > MOST_WAITING
    }

    /// Decides on all of them.
    pub(super) fn decide(&self, known: &Known, differences: &mut Differences) -> Explained {
        let mut found = Vec::new();
        let mut explained = Explained::default();
        let (mut source, target) = self.reordered(&mut found);
        let is_known =
            |offset: i64| known.losses.iter().any(|(first, last)| (*first..=*last).contains(&offset));
        source.retain(|single| {
            let is_lost = is_known(single.offset);
            explained.known_losses += u64::from(is_lost);
            !is_lost
        });
        let mut by_gap: BTreeMap<u64, VecDeque<Single>> = BTreeMap::new();
        source.into_iter().for_each(|single| by_gap.entry(single.gap).or_default().push_back(single));
        let mut others = Vec::new();
        for (single, original) in target {
            if let Some(source_offset) = original {
                found.push(difference(DifferenceKind::Doubled, source_offset, single.offset));
                continue;
            }
            let in_gap = by_gap.get_mut(&single.gap);
            let before = in_gap.and_then(|singles| {
                let is_it = |one: &Single| {
                    one.key == single.key && (!known.has_other_writers || one.time == single.time)
                };
                let index = singles.iter().position(is_it)?;
                singles.remove(index)
            });
            match before {
                Some(before) => found.push(difference(DifferenceKind::Altered, before.offset, single.offset)),
                None => others.push(single),
            }
        }
        for single in others {
            let in_gap = by_gap.get_mut(&single.gap).filter(|_| !known.has_other_writers);
            match in_gap.and_then(VecDeque::pop_front) {
                Some(before) => found.push(difference(DifferenceKind::Altered, before.offset, single.offset)),
                None => {
                    let list = if known.has_other_writers { &mut explained.of_others } else { &mut found };
                    list.push(difference(DifferenceKind::Extra, single.place, single.offset));
                }
            }
        }
        let lost = by_gap.into_values().flatten();
        found.extend(lost.map(|single| difference(DifferenceKind::Lost, single.offset, single.place)));
        found.sort_by_key(|difference| (difference.source_offset, difference.target_offset));
        found.into_iter().for_each(|difference| differences.add(difference));
        explained
    }

    /// Forgets all, after they were decided.
    pub(super) fn clear(&mut self) {
        (self.source, self.target) = (VecDeque::new(), VecDeque::new());
    }

    /// Finds those that stand at other places, and gives the rest.
    fn reordered(&self, found: &mut Vec<Difference>) -> (Vec<Single>, Vec<(Single, Option<i64>)>) {
        let mut by_mark: HashMap<u64, VecDeque<Single>> = HashMap::new();
        self.source.iter().for_each(|single| by_mark.entry(single.mark).or_default().push_back(*single));
        let mut target = Vec::new();
        for (single, original) in &self.target {
            match by_mark.get_mut(&single.mark).and_then(VecDeque::pop_front) {
                Some(before) => {
                    found.push(difference(DifferenceKind::Reordered, before.offset, single.offset))
                }
                None => target.push((*single, *original)),
            }
        }
        let mut source: Vec<Single> = by_mark.into_values().flatten().collect();
        source.sort_unstable_by_key(|single| single.offset);
        (source, target)
    }
}

fn difference(kind: DifferenceKind, source_offset: i64, target_offset: i64) -> Difference {
    Difference { kind, source_offset, target_offset, records: 1 }
}

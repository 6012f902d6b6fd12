//! Two streams of records that differ: where they match again, and what stands between.

use std::collections::{HashMap, VecDeque};

/// So many records one after the other are the same where both streams agree again.
const AGREEING: usize = 8;
/// Places of equal records that are tried for each.
const MOST_PLACES: usize = 8;

/// Records that were looked at ahead, by marks that are equal for equal ones.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ahead<'a> {
    pub(super) marks: &'a [u64],
    /// Nothing follows them.
    pub(super) is_all: bool,
}

/// How many records of both stand before the place where they agree again, as few as possible. `None` where it must be looked further
/// ahead.
pub(super) fn agree_again(source: Ahead, target: Ahead) -> Option<(usize, usize)> {
    let whole = (source.marks.len(), target.marks.len());
    if source.is_all && whole.0 == 0 || target.is_all && whole.1 == 0 {
        return Some(whole);
    }
    let mut places: HashMap<u64, Vec<usize>> = HashMap::with_capacity(whole.0);
    for (index, mark) in source.marks.iter().enumerate() {
        let of_mark = places.entry(*mark).or_default();
        if of_mark.len() < MOST_PLACES {
            of_mark.push(index);
        }
    }
    let mut best: Option<(usize, usize)> = None;
    for (index, mark) in target.marks.iter().enumerate() {
        if best.is_some_and(|(one, other)| one + other <= index) {
            break;
        }
        for place in places.get(mark).into_iter().flatten() {
            let is_less = best.is_none_or(|(one, other)| place + index < one + other);
            if is_less && agree(source, *place, target, index) {
                best = Some((*place, index));
            }
        }
    }
    best.or_else(|| (source.is_all && target.is_all).then_some(whole))
}

fn agree(source: Ahead, from: usize, target: Ahead, from_target: usize) -> bool {
    let (ours, theirs) = (&source.marks[from..], &target.marks[from_target..]);
    let alike = ours.iter().zip(theirs).take(AGREEING).take_while(|(one, other)| one == other).count();
    alike == AGREEING
        || alike > 0 && (alike == ours.len() && source.is_all || alike == theirs.len() && target.is_all)
}

/// The same where both sides never agree for long, as others write between the records of the copy: up to where most of the source's
/// records are found in the same order.
pub(super) fn agree_mostly(source: &[u64], target: &[u64]) -> Option<(usize, usize)> {
    let pairs = in_order(source, target);
    let is_enough = pairs.len() >= AGREEING && pairs.len() * 4 >= source.len().min(target.len());
    // What is near the end may continue in what is not read yet.
    pairs.get(pairs.len() * 3 / 4).filter(|_| is_enough).copied()
}

/// Pairs of equal records that stand in the same order at both sides. Where it can't be told which ones moved, as when two were swapped,
/// none of these is in a pair.
pub(super) fn in_order(source: &[u64], target: &[u64]) -> Vec<(usize, usize)> {
    let mut places: HashMap<u64, VecDeque<usize>> = HashMap::new();
    for (index, mark) in target.iter().enumerate() {
        places.entry(*mark).or_default().push_back(index);
    }
    let pairs: Vec<(usize, usize)> = source
        .iter()
        .enumerate()
        .filter_map(|(index, mark)| Some((index, places.get_mut(mark)?.pop_front()?)))
        .collect();
    let kept = longest_increasing(&pairs);
    if (pairs.len() - kept.len()) * 2 < pairs.len() || kept.len() == pairs.len() {
        return kept;
    }
    let mut by_target = pairs.clone();
    by_target.sort_unstable_by_key(|(_, place)| *place);
    pairs.into_iter().zip(by_target).filter(|(one, other)| one == other).map(|(pair, _)| pair).collect()
}

/// The longest part of the pairs in which the second numbers grow, as the first do.
fn longest_increasing(pairs: &[(usize, usize)]) -> Vec<(usize, usize)> {
    // By length the pair that ends such a part with the smallest number, and for each pair the one before it.
    let (mut ends, mut before): (Vec<usize>, Vec<Option<usize>>) = (Vec::new(), Vec::new());
    for (index, (_, place)) in pairs.iter().enumerate() {
        let length = ends.partition_point(|end| pairs[*end].1 < *place);
        before.push(length.checked_sub(1).map(|shorter| ends[shorter]));
        match ends.get_mut(length) {
            Some(end) => *end = index,
            None => ends.push(index),
        }
    }
    let mut kept = Vec::with_capacity(ends.len());
    let mut next = ends.last().copied();
    while let Some(index) = next {
        kept.push(pairs[index]);
        next = before[index];
    }
    kept.reverse();
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    fn again(source: &[u64], target: &[u64], is_all: bool) -> Option<(usize, usize)> {
        agree_again(Ahead { marks: source, is_all }, Ahead { marks: target, is_all })
    }

    #[test]
    fn streams_agree_again_as_soon_as_possible() {
        let rest: Vec<u64> = (100..120).collect();
        let with = |before: &[u64]| [before, &rest].concat();
        assert_eq!(again(&with(&[1]), &with(&[]), false), Some((1, 0)), "lost");
        assert_eq!(again(&with(&[]), &with(&[1, 2]), false), Some((0, 2)), "extra");
        assert_eq!(again(&with(&[1]), &with(&[2]), false), Some((1, 1)), "altered");
        assert_eq!(again(&with(&[1, 2]), &with(&[2, 1]), false), Some((2, 2)), "swapped");
        assert_eq!(again(&[1, 2, 3], &[4, 5, 6], false), None, "too few are known");
        assert_eq!(again(&[1, 2, 3], &[4, 5, 6], true), Some((3, 3)), "there are no others");
        assert_eq!(again(&[1, 2, 3], &[2, 3], true), Some((1, 0)), "the end is reached");
        assert_eq!(again(&[], &[2, 3], true), Some((0, 2)));
    }

    #[test]
    fn records_of_others_may_stand_between() {
        let source: Vec<u64> = (0..400).collect();
        let target: Vec<u64> =
            (0..400).map(|index| if index % 2 == 0 { index / 2 } else { 1_000 + index }).collect();
        assert_eq!(agree_mostly(&source, &target), Some((150, 300)));
        assert_eq!(agree_mostly(&source, &target[..4]), None);
        let others: Vec<u64> = (1_000..1_400).collect();
        assert_eq!(agree_mostly(&source, &others), None);
    }

    #[test]
    fn records_that_moved_are_in_no_pair() {
        let moved = |source: &[u64], target: &[u64]| {
            let kept = in_order(source, target);
            let missing = (0..source.len()).filter(|index| !kept.iter().any(|(kept, _)| kept == index));
            missing.map(|index| source[index]).collect::<Vec<_>>()
        };
        assert!(moved(&[1, 2, 3, 4], &[1, 2, 3, 4]).is_empty());
        assert_eq!(moved(&[1, 2], &[2, 1]), [1, 2]);
        assert_eq!(moved(&[1, 2, 3], &[3, 2, 1]), [1, 3]);
        assert_eq!(moved(&[1, 2, 3, 4, 5], &[2, 3, 4, 5, 1]), [1]);
        assert_eq!(moved(&[1, 2, 3, 4, 5, 6], &[1, 5, 3, 4, 2, 6]), [2, 5]);
        assert_eq!(moved(&[1, 2, 3], &[1, 3]), [2]);
        assert_eq!(moved(&[1, 1, 2], &[1, 2]), [1]);
    }
}

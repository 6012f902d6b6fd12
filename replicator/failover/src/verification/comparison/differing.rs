//! What happens where both sides differ.

use std::collections::HashMap;

use strait_wire::batch::BatchError;

use super::{Comparison, End, FIRST_WINDOW, Need, Skip};
use crate::verification::alignment::{Ahead, agree_again, agree_mostly, in_order};
use crate::verification::buckets::At;
use crate::verification::side::{Seen, Side};
use crate::verification::unmatched::Single;

/// The same at most; the steps between are wide, as each starts over.
const MOST_AHEAD: usize = 32_768;
const WIDER: usize = 8;
/// Differences after which it is no longer looked for the originals of doubled records, which takes long.
const MOST_SEARCHES: usize = 1_000;

/// So many doubled records one after the other are of a part of the log that was written again.
const WRITTEN_AGAIN: usize = 64;

impl Comparison {
    /// Looks further ahead, until both sides agree again.
    pub(super) fn look_ahead(&mut self) -> Result<Option<Need>, BatchError> {
        let window = self.window.unwrap_or(FIRST_WINDOW);
        if !self.source.look_ahead(window, self.times)? {
            return Ok(Some(Need::Source));
        }
        if !self.target.look_ahead(window, self.times)? {
            return Ok(Some(Need::Target));
        }
        let (ours, theirs) = (self.marks(End::Source), self.marks(End::Target));
        let ahead = |marks, side: &Side| Ahead { marks, is_all: side.is_at_end() };
        match agree_again(ahead(&ours, &self.source), ahead(&theirs, &self.target)) {
            Some((source, target)) => {
                self.settle(source, target);
                self.window = None;
            }
            None if window == FIRST_WINDOW => self.window = Some(window * WIDER),
            None => match agree_mostly(&ours, &theirs) {
                Some((source, target)) => {
                    self.settle(source, target);
                    self.window = None;
                }
                None if window < MOST_AHEAD => self.window = Some(window * WIDER),
                None => return Ok(Some(Need::MatchingOffsets)),
            },
        }
        Ok(None)
    }

    fn marks(&self, end: End) -> Vec<u64> {
        let side = if end == End::Source { &self.source } else { &self.target };
        side.ahead.iter().map(|seen| seen.mark(self.times)).collect()
    }

    /// So many records that were looked at ahead are not the same at both sides, or not in the same order.
    fn settle(&mut self, source: usize, target: usize) {
        self.gaps += 1;
        let nearby = (target > 0 && self.searches < MOST_SEARCHES).then(|| self.source.nearby(self.times));
        self.searches += usize::from(nearby.is_some());
        let ours: Vec<Seen> = self.source.ahead.drain(..source).collect();
        let theirs: Vec<Seen> = self.target.ahead.drain(..target).collect();
        let marks = |all: &[Seen]| all.iter().map(|seen| seen.mark(self.times)).collect::<Vec<_>>();
        let pairs = in_order(&marks(&ours), &marks(&theirs));
        let behind = (self.source.next(), self.target.next());
        let ends = (ours.len(), theirs.len());
        let (mut at, mut at_target) = (0, 0);
        for (index, place) in pairs.into_iter().chain([ends]) {
            self.gaps += 1;
            let next = |all: &[Seen], index: usize, behind| all.get(index).map_or(behind, |seen| seen.offset);
            let follows = (next(&ours, index, behind.0), next(&theirs, place, behind.1));
            for seen in &ours[at..index] {
                self.add_source(self.single(seen, follows.1));
            }
            let theirs = &theirs[at_target..place];
            let singles: Vec<Single> = theirs.iter().map(|seen| self.single(seen, follows.0)).collect();
            let originals = originals(&singles, nearby.as_ref());
            for (single, original) in singles.into_iter().zip(originals) {
                self.add_target(single, original);
            }
            if let Some(seen) = ours.get(index).filter(|_| index < ends.0) {
                self.tally.add(At::Both, self.source.batch_time, 1, seen.mark(self.times));
                self.compare_offsets(follows.0, follows.1, 1);
            }
            (at, at_target) = (index + 1, place + 1);
        }
        self.decide_if_many();
    }

    fn add_source(&mut self, single: Single) {
        self.tally.add(At::Source, self.source.batch_time, 1, single.mark);
        self.unmatched.add_source(single);
    }

    fn add_target(&mut self, single: Single, original: Option<i64>) {
        // What others wrote is in no bucket.
        if !self.known.has_other_writers {
            self.tally.add(At::Target, self.source.batch_time, 1, single.mark);
        }
        self.unmatched.add_target(single, original);
    }

    fn decide_if_many(&mut self) {
        if self.unmatched.is_too_long() {
            let explained = self.unmatched.decide(&self.known, &mut self.tally.differences);
            self.tally.explain(explained);
            self.unmatched.clear();
        }
    }

    fn single(&self, seen: &Seen, place: i64) -> Single {
        let (mark, key) = (seen.mark(self.times), seen.key);
        Single { mark, key, offset: seen.offset, place, time: seen.time, gap: self.gaps }
    }

    /// Both sides belong together at these offsets, or continue there: what stands before, only one of them has. `are_doubled` says that the
    /// source has such records of the target too, at another place.
    pub fn realign(&mut self, source: i64, target: i64, are_doubled: bool) {
        self.gaps += 1;
        self.skip = Some(Skip { source, target, are_doubled });
    }

    pub(super) fn skip_to(&mut self, skip: Skip) -> Result<Option<Need>, BatchError> {
        loop {
            if !self.source.look_ahead(1, self.times)? {
                return Ok(Some(Need::Source));
            }
            match self.source.ahead.pop_front_if(|seen| seen.offset < skip.source) {
                Some(seen) => self.add_source(self.single(&seen, skip.target)),
                None => break,
            }
            self.decide_if_many();
        }
        loop {
            if !self.target.look_ahead(1, self.times)? {
                return Ok(Some(Need::Target));
            }
            match self.target.ahead.pop_front_if(|seen| seen.offset < skip.target) {
                Some(seen) => {
                    let single = self.single(&seen, skip.source);
                    self.add_target(single, skip.are_doubled.then_some(skip.source));
                }
                None => return Ok(None),
            }
            self.decide_if_many();
        }
    }

    /// No such place is known: what was looked at ahead counts as it is.
    pub fn resume(&mut self) {
        let half = |side: &Side| side.ahead.len().div_ceil(2);
        self.settle(half(&self.source), half(&self.target));
        self.window = None;
    }
}

/// Source offsets of the records that the target has once more, as far as they were compared a short while ago. A part of the log that
/// was written again may be longer than that: then what stands before many such records is of it too.
fn originals(singles: &[Single], nearby: Option<&HashMap<u64, i64>>) -> Vec<Option<i64>> {
    let found = |single: &Single| nearby.and_then(|nearby| nearby.get(&single.mark)).copied();
    let mut originals: Vec<Option<i64>> = singles.iter().map(found).collect();
    let known = originals.iter().rev().take_while(|original| original.is_some()).count();
    let first = originals.len() - known;
    if known >= WRITTEN_AGAIN
        && let Some(Some(behind)) = originals.get(first).copied()
    {
        for (before, original) in (1..).zip(originals[..first].iter_mut().rev()) {
            *original = Some((behind - before).max(0));
        }
    }
    originals
}

//! Which partitions of a session a request has to read, and in which order.
//!
//! A session can have hundreds of thousands of partitions, of which few have news. A partition is left out for as long as
//! reading it could add nothing to the response, so the work of a request follows what has changed.

use std::collections::BTreeMap;
use std::ops::Bound;

/// What the next response needs of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Need {
    /// The partition or the client's request for it has changed, so the response may have to name it even without records.
    Offsets,
    /// The client knows the offsets, and has records left to read.
    Records,
    Nothing,
}

/// The numbers of partitions by their turn. Those with a lower turn are read first.
#[derive(Debug, Default)]
pub(super) struct Turns {
    /// All partitions of which anything is needed.
    readable: BTreeMap<u64, u64>,
    /// Those among them whose offsets are needed.
    changed: BTreeMap<u64, u64>,
    last: u64,
}

impl Turns {
    /// A turn after all others.
    pub(super) fn take_last(&mut self) -> u64 {
        self.last += 1;
        self.last
    }

    pub(super) fn set(&mut self, turn: u64, number: u64, need: Need) {
        for (numbers, is_included) in
            [(&mut self.readable, need != Need::Nothing), (&mut self.changed, need == Need::Offsets)]
        {
            match is_included {
                true => numbers.insert(turn, number),
                false => numbers.remove(&turn),
            };
        }
    }

    /// Calls `read` with each partition in turn. It returns whether the response has room for more records. Once it has
    /// none, only the changed partitions follow.
    pub(super) fn visit(&self, mut read: impl FnMut(u64) -> bool) {
        let Some((full_at, _)) = self.readable.iter().find(|(_, number)| !read(**number)) else { return };
        for (_, number) in self.changed.range((Bound::Excluded(full_at), Bound::Unbounded)) {
            read(*number);
        }
    }
}

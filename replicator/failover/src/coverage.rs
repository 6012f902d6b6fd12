//! Which shards of a flow the reports of its workers cover.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use strait_replicator_core::shares::Share;

/// Shards of one flow, each as its index and the number of all shards.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage(BTreeSet<(u16, u16)>);

impl Coverage {
    pub fn of(shards: impl IntoIterator<Item = Share>) -> Self {
        Self(shards.into_iter().map(|shard| (shard.index, shard.of)).collect())
    }

    /// Adds the shards of an older report, and returns whether that report counts. It does not if one of its shards has moved since,
    /// or if the flow is now divided differently.
    pub fn add(&mut self, older: &Self) -> bool {
        let mut counts = self.0.iter().chain(&older.0).map(|(_, count)| count);
        let first = counts.next();
        let fits = counts.all(|count| Some(count) == first) && self.0.is_disjoint(&older.0);
        if fits {
            self.0.extend(&older.0);
        }
        fits
    }

    /// Whether it has some shards, but not all.
    pub fn is_partial(&self) -> bool {
        !self.0.is_empty() && !self.is_whole()
    }

    pub fn is_whole(&self) -> bool {
        self.0.first().is_some_and(|&(_, count)| (0..count).all(|index| self.0.contains(&(index, count))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flow_is_covered_only_if_each_shard_is_reported_once() {
        let shards = |indexes: &[u16], of| Coverage::of(indexes.iter().map(|&index| Share { index, of }));
        for (case, older, counts, is_whole) in [
            ("the rest", shards(&[1, 2], 3), true, true),
            ("a part of the rest", shards(&[1], 3), true, false),
            ("a worker that cannot start", shards(&[], 3), true, false),
            ("a shard has moved", shards(&[0, 1, 2], 3), false, false),
            ("another division", shards(&[1, 2], 6), false, false),
        ] {
            let mut covered = shards(&[0], 3);
            assert_eq!((covered.add(&older), covered.is_whole()), (counts, is_whole), "{case}");
        }
        assert!(!Coverage::default().is_whole() && !Coverage::default().is_partial());
        assert!(shards(&[0], 2).is_partial() && !shards(&[0, 1], 2).is_partial());
    }
}

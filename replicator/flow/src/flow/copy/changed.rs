//! The partitions that have changed since they were last published somewhere, so that a large flow need not look at the others.

use fixedbitset::FixedBitSet;

/// A set of partitions by their indexes.
#[derive(Debug, Default)]
pub(super) struct Changed {
    indexes: FixedBitSet,
    count: usize,
    /// Where the next call of `take` begins, so that every partition gets its turn.
    next: usize,
}

impl Changed {
    pub(super) fn insert(&mut self, index: usize) {
        self.count += usize::from(!self.indexes.contains(index));
        self.indexes.grow_and_insert(index);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Removes and returns at most this many.
    pub(super) fn take(&mut self, most: usize) -> Vec<usize> {
        let (ones, next) = (|| self.indexes.ones(), self.next);
        let in_turn =
            ones().skip_while(|index| *index < next).chain(ones().take_while(|index| *index < next));
        let taken = Vec::from_iter(in_turn.take(most));
        taken.iter().for_each(|index| self.indexes.remove(*index));
        self.count -= taken.len();
        self.next = taken.last().filter(|_| self.count > 0).map_or(0, |last| last + 1);
        taken
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_that_keeps_changing_does_not_take_the_turn_of_others() {
        let mut changed = Changed::default();
        [700, 3, 3, 64, 5].into_iter().for_each(|index| changed.insert(index));
        assert_eq!(changed.take(2), [3, 5]);
        changed.insert(3);
        assert_eq!(changed.take(2), [64, 700]);
        assert!(!changed.is_empty());
        assert_eq!(changed.take(usize::MAX), [3]);
        assert!(changed.is_empty());
    }
}

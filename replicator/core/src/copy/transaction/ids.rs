//! A shard's transactional ids.
//!
//! A coordinator ends a transaction only when every member partition has its marker, and refuses the id until then. One partition
//! that is below its minimum ISR, or has no leader, thus blocks the id for as long as that lasts. The shard then continues with a
//! *spare* id, without the partitions that still wait for a marker.

use std::collections::{BTreeMap, BTreeSet};

use crate::copy::route::Route;
use crate::shares::Shard;
use crate::state_record::PRODUCER_SEPARATOR as SEPARATOR;

/// The number of ids of a shard, including the first.
const MOST_IDS: u8 = 8;

/// One of a shard's transactional ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionalId {
    pub shard: Shard,
    /// 0 for the id that the shard normally uses.
    pub spare: u8,
}

impl TransactionalId {
    pub fn first_of(shard: &Shard) -> Self {
        Self { shard: shard.clone(), spare: 0 }
    }

    /// The id as the target knows it.
    pub fn name(&self, route: &Route) -> String {
        match self.spare {
            0 => route.transactional_id(&self.shard),
            spare => format!("{}-spare-{spare}", route.transactional_id(&self.shard)),
        }
    }

    /// The name under which the state topic keeps one producer id of this transactional id.
    pub(crate) fn stored_name(&self, producer_id: i64) -> String {
        format!("{}{SEPARATOR}{}{SEPARATOR}{producer_id}", self.shard, self.spare)
    }

    /// Reads a [`Self::stored_name`].
    pub(in crate::copy) fn from_stored_name(name: &str) -> Option<Self> {
        let mut parts = name.split(SEPARATOR);
        Some(Self { shard: parts.next()?.parse().ok()?, spare: parts.next()?.parse().ok()? })
    }
}

/// The ids whose last transaction cannot end, each with the remote partitions that lack their marker.
#[derive(Clone, Debug, Default)]
pub struct BlockedIds(BTreeMap<u8, BTreeSet<(String, i32)>>);

impl BlockedIds {
    pub fn block(&mut self, spare: u8, partitions: impl IntoIterator<Item = (String, i32)>) {
        self.0.insert(spare, partitions.into_iter().collect());
    }

    /// The transaction of this id has ended.
    pub fn release(&mut self, spare: u8) {
        self.0.remove(&spare);
    }

    pub fn spares(&self) -> impl Iterator<Item = u8> {
        self.0.keys().copied()
    }

    /// The first id that is not blocked.
    pub fn first_free(&self) -> Option<u8> {
        (0..MOST_IDS).find(|spare| !self.0.contains_key(spare))
    }

    /// Whether this remote partition would block the next id too.
    pub fn lacks_marker(&self, partition: &(String, i32)) -> bool {
        self.0.values().any(|partitions| partitions.contains(partition))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::copy::testing::{identity, route};

    #[test]
    fn every_id_of_a_flow_has_its_prefix_and_is_found_by_its_stored_name() {
        for shard in Shard::shares("east--west", 2).chain([Shard::whole("east--west")]) {
            for spare in 0..MOST_IDS {
                let id = TransactionalId { shard: shard.clone(), spare };
                assert!(id.name(&route("east", "west")).starts_with("strait-east--west-"));
                let (key, _) = route("east", "west").transactional_producer_record(&id, identity(17));
                assert!(key.is_of(&shard));
                assert_eq!(TransactionalId::from_stored_name(&id.stored_name(17)), Some(id));
            }
        }
    }

    #[test]
    fn a_partition_stays_out_until_the_id_that_it_blocks_is_released() {
        let (mut blocked, partition) =
            (BlockedIds::default(), |index: u8| ("orders".to_owned(), index.into()));
        for spare in 0..MOST_IDS {
            assert_eq!(blocked.first_free(), Some(spare));
            blocked.block(spare, [partition(spare)]);
        }
        assert_eq!(blocked.first_free(), None);
        blocked.release(3);
        assert_eq!(blocked.first_free(), Some(3));
        assert_eq!([2, 3].map(|index| blocked.lacks_marker(&partition(index))), [true, false]);
    }
}

//! The state topic's records applied in the order of the log.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use super::earlier::Conversion;
use super::{Key, StateRecordError, StoredPosition, Value};
use crate::shares::Shard;

/// The content of the state topic, as far as it was read.
#[derive(Clone, Debug, Default)]
pub struct State {
    entries: BTreeMap<Key, Value>,
    /// Lease renewals of each part's owner, counted.
    lease_renewals: BTreeMap<String, u64>,
    /// Producer ids of which the topic has another behind the one that counts.
    contested: BTreeSet<Key>,
    /// The generation of each owner that was displaced by a claim which has not been renewed yet.
    displaced: BTreeMap<String, i64>,
    /// The order in which the present claims on feeds were first read.
    feed_ranks: BTreeMap<Key, u64>,
    feeds_read: u64,
    conversion: Conversion,
}

/// The instance that may write for a flow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    pub instance: String,
    pub generation: i64,
}

impl State {
    /// The state of an earlier reader, without the lease renewals that it counted.
    pub fn restored(entries: Vec<(Key, Value)>) -> Self {
        Self { entries: entries.into_iter().collect(), ..Self::default() }
    }

    /// Adds a record of an earlier reader's state, from its bytes.
    pub fn restore(&mut self, key: &[u8], value: &[u8]) -> Result<(), StateRecordError> {
        if let Some((key, Some(value))) = self.read(Key::decode(key)?, Some(value))? {
            self.entries.insert(key, value);
        }
        Ok(())
    }

    /// Reads the value of the next record. Returns the record to [apply](Self::apply), unless it has taken effect in other records.
    pub fn read(
        &mut self,
        key: Key,
        value: Option<&[u8]>,
    ) -> Result<Option<(Key, Option<Value>)>, StateRecordError> {
        self.conversion.read(key, value, &mut self.entries)
    }

    /// Whether a reader has to [read](Self::read) this record even if it keeps no others of its kind.
    pub fn must_read(key: &Key) -> bool {
        Conversion::changes_positions(key)
    }

    /// Applies the next record. The first claim of a generation counts, positions of earlier generations do not, and of
    /// several producer ids that were published for one target the first counts.
    ///
    /// A claim may arrive just after the owner that it displaces has renewed its lease. That owner can still commit records, so
    /// its positions count until the claim is renewed.
    pub fn apply(&mut self, key: Key, value: Option<Value>) {
        let Some(value) = value else {
            self.feed_ranks.remove(&key);
            self.entries.remove(&key);
            return;
        };
        match (&key, &value) {
            (Key::Owner { flow }, Value::Owner { instance, generation }) => {
                let earlier = self.owner(flow);
                if earlier.as_ref().is_some_and(|owner| {
                    *generation < owner.generation
                        || *generation == owner.generation && *instance != owner.instance
                }) {
                    return;
                }
                match earlier.filter(|owner| owner.is_displaced_by(instance)) {
                    Some(owner) => drop(self.displaced.entry(flow.clone()).or_insert(owner.generation)),
                    None => drop(self.displaced.remove(flow)),
                }
                *self.lease_renewals.entry(flow.clone()).or_default() += 1;
            }
            (Key::Position { flow, .. }, Value::Position(StoredPosition { generation, .. })) => {
                let (generation, first_valid) = (*generation, self.first_valid_generation(flow));
                // Nearly all records are positions, and comparing their keys is slow, so each is looked up only once.
                match self.entries.entry(key) {
                    Entry::Vacant(place) => _ = place.insert(value),
                    Entry::Occupied(mut known) => {
                        let has_newer =
                            matches!(known.get(), Value::Position(known) if generation < known.generation);
                        if !has_newer && Some(generation) >= first_valid {
                            known.insert(value);
                        }
                    }
                }
                return;
            }
            (Key::Producer { transactional: false, .. }, Value::Producer { .. })
                if self.is_taken(&key, &value) =>
            {
                self.contested.insert(key);
                return;
            }
            (Key::Feed { .. }, _) if self.get(&key) != Some(&value) => {
                self.feeds_read += 1;
                self.feed_ranks.insert(key.clone(), self.feeds_read);
            }
            _ => {}
        }
        self.contested.remove(&key);
        self.entries.insert(key, value);
    }

    /// Whether one claim on a feed is known to have been written before another.
    pub(crate) fn is_claimed_before(&self, one: &Key, other: &Key) -> bool {
        self.feed_ranks.get(one).is_some_and(|rank| Some(rank) < self.feed_ranks.get(other))
    }

    fn first_valid_generation(&self, flow: &str) -> Option<i64> {
        let owner = self.owner(flow)?;
        Some(self.displaced.get(flow).copied().unwrap_or(owner.generation))
    }

    /// Another producer id is published for the same target.
    fn is_taken(&self, key: &Key, value: &Value) -> bool {
        let known = self.get(key).filter(|known| *known != value);
        match (known, value) {
            (
                Some(Value::Producer { target_cluster_id: known, .. }),
                Value::Producer { target_cluster_id, .. },
            ) => known == target_cluster_id,
            _ => false,
        }
    }

    /// Producer ids of a flow that must be written again: compaction would leave another.
    pub fn contested(&self, flow: &str) -> Vec<(Key, Value)> {
        let of_flow = self.contested.iter().filter(|key| key.flow() == flow);
        of_flow.filter_map(|key| Some((key.clone(), self.get(key)?.clone()))).collect()
    }

    /// The owners of other parts of a flow that must not run at the same time as `part`.
    pub fn rivals<'a>(&'a self, shard: &'a Shard) -> impl Iterator<Item = (Shard, Owner)> + 'a {
        self.owners(&shard.flow).filter(|(other, _)| shard.excludes(other))
    }

    /// The generation that a claim on any part of a flow takes: above all that were.
    pub fn next_generation(&self, flow: &str) -> i64 {
        let owners = self.owners(flow).map(|(_, owner)| owner.generation);
        let positions = self.entries.iter().filter_map(|(key, value)| match (key, value) {
            (Key::Position { flow: of, .. }, Value::Position(position)) if of == flow => {
                Some(position.generation)
            }
            _ => None,
        });
        owners.chain(positions).max().map_or(1, |greatest| greatest.saturating_add(1))
    }

    fn owners<'a>(&'a self, flow: &'a str) -> impl Iterator<Item = (Shard, Owner)> + 'a {
        // Keys are in order, and names of parts begin with their flow's.
        let behind = self.entries.range(Key::Owner { flow: flow.to_owned() }..);
        let named = behind.map_while(move |(key, value)| match (key, value) {
            (Key::Owner { flow: name }, Value::Owner { instance, generation }) if name.starts_with(flow) => {
                let owner = Owner { instance: instance.clone(), generation: *generation };
                Some((name.parse::<Shard>(), owner))
            }
            _ => None,
        });
        named.filter_map(move |(shard, owner)| Some((shard.ok().filter(|shard| shard.flow == flow)?, owner)))
    }

    /// Forgets all records but some.
    pub fn retain(&mut self, is_kept: impl Fn(&Key) -> bool) {
        self.entries.retain(|key, _| is_kept(key));
    }

    /// Takes over the positions of another reader of the same topic, unless this one knows a position of a later owner.
    pub fn adopt_positions(&mut self, other: Self) {
        let positions = other.entries.into_iter().filter(|(key, _)| matches!(key, Key::Position { .. }));
        positions.for_each(|(key, value)| self.apply(key, Some(value)));
    }

    pub fn get(&self, key: &Key) -> Option<&Value> {
        self.entries.get(key)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Key, &Value)> {
        self.entries.iter()
    }

    /// The records from this key on, in the order of their keys.
    pub fn iter_from(&self, first: Key) -> impl Iterator<Item = (&Key, &Value)> {
        self.entries.range(first..)
    }

    pub fn owner(&self, flow: &str) -> Option<Owner> {
        match self.entries.get(&Key::Owner { flow: flow.to_owned() })? {
            Value::Owner { instance, generation } => {
                Some(Owner { instance: instance.clone(), generation: *generation })
            }
            Value::Producer { .. }
            | Value::Position(_)
            | Value::Loss { .. }
            | Value::MapChunk { .. }
            | Value::Acl(_)
            | Value::Principal { .. }
            | Value::RemoteTopic(_)
            | Value::Setting(_)
            | Value::CleanStop { .. }
            | Value::Feed(_)
            | Value::Worker { .. } => None,
        }
    }

    /// How many records of a part's owner were read: the lease is renewed while this number grows.
    pub fn lease_renewals(&self, shard: &str) -> u64 {
        self.lease_renewals.get(shard).copied().unwrap_or(0)
    }

    /// The same for all parts that have owners, also those without a renewal since the state was restored.
    pub fn all_lease_renewals(&self) -> impl Iterator<Item = (&str, u64)> {
        let owners = self.entries.range(Key::Owner { flow: String::new() }..);
        owners.map_while(|(key, _)| match key {
            Key::Owner { flow: shard } => Some((shard.as_str(), self.lease_renewals(shard))),
            _ => None,
        })
    }
}

#[cfg(test)]
mod tests;

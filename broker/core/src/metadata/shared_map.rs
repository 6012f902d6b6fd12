//! A map whose copies share what did not change. A change copies one of 256 buckets, and two copies are compared by
//! the buckets that they don't share.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::Arc;

const BUCKETS: usize = 256;

type Bucket<K, V> = Arc<BTreeMap<K, Arc<V>>>;

#[derive(Clone, Debug)]
pub(super) struct SharedMap<K, V>(Arc<[Bucket<K, V>; BUCKETS]>);

impl<K, V> Default for SharedMap<K, V> {
    fn default() -> Self {
        let empty = Bucket::default();
        Self(Arc::new(std::array::from_fn(|_| Arc::clone(&empty))))
    }
}

fn bucket_of(key: impl Hash) -> usize {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(key) as usize % BUCKETS
}

impl<K: Clone + Hash + Ord, V: Clone + PartialEq> SharedMap<K, V> {
    pub(super) fn get<Q: Hash + Ord + ?Sized>(&self, key: &Q) -> Option<&Arc<V>>
    where
        K: Borrow<Q>,
    {
        self.0[bucket_of(key)].get(key)
    }

    pub(super) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.bucket_mut(key).get_mut(key).map(Arc::make_mut)
    }

    pub(super) fn insert(&mut self, key: K, value: V) {
        self.bucket_mut(&key).insert(key, Arc::new(value));
    }

    pub(super) fn remove(&mut self, key: &K) {
        self.bucket_mut(key).remove(key);
    }

    fn bucket_mut(&mut self, key: &K) -> &mut BTreeMap<K, Arc<V>> {
        Arc::make_mut(&mut Arc::make_mut(&mut self.0)[bucket_of(key)])
    }

    /// In no particular order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&K, &Arc<V>)> {
        self.0.iter().flat_map(|bucket| bucket.iter())
    }

    /// In the order of keys.
    pub(super) fn sorted(&self) -> impl Iterator<Item = (&K, &V)> {
        let mut entries: Vec<_> = self.iter().map(|(key, value)| (key, &**value)).collect();
        entries.sort_unstable_by_key(|(key, _)| *key);
        entries.into_iter()
    }

    /// The keys that were added, changed or removed.
    pub(super) fn changed_keys<'a>(&'a self, older: &'a Self) -> impl Iterator<Item = &'a K> {
        let buckets = self.0.iter().zip(older.0.iter()).filter(|(new, old)| !Arc::ptr_eq(new, old));
        buckets.flat_map(|(new, old)| {
            new_or_changed(new, old).chain(old.keys().filter(|key| !new.contains_key(key)))
        })
    }

    pub(super) fn differs_from(&self, older: &Self) -> bool {
        self.changed_keys(older).next().is_some()
    }
}

impl<K: Clone + Hash + Ord, V: Clone + PartialEq> SharedMap<K, BTreeMap<String, V>> {
    /// Sets or removes one named value of a key. A key without values is removed.
    pub(super) fn set(&mut self, key: K, name: String, value: Option<V>) {
        let values = Arc::make_mut(self.bucket_mut(&key).entry(key.clone()).or_default());
        match value {
            Some(value) => values.insert(name, value),
            None => values.remove(&name),
        };
        if values.is_empty() {
            self.remove(&key);
        }
    }
}

pub(super) fn is_same<V: PartialEq>(one: &Arc<V>, other: &Arc<V>) -> bool {
    Arc::ptr_eq(one, other) || one == other
}

/// The keys of `new` that `old` lacks or has another value for.
pub(super) fn new_or_changed<'a, K: Ord, V: PartialEq>(
    new: &'a BTreeMap<K, Arc<V>>,
    old: &'a BTreeMap<K, Arc<V>>,
) -> impl Iterator<Item = &'a K> {
    new.iter().filter(|(key, value)| old.get(key).is_none_or(|old| !is_same(old, value))).map(|(key, _)| key)
}

//! The ids that clients see for the brokers of one cluster.
//!
//! A broker's own id may be too large for a port, and the other cluster has other ids. Clients cope badly with brokers that vanish, so
//! the brokers of the standby get the ids that clients know from the active side. A broker keeps its id for as long as there are enough.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

use crate::addresses::Addresses;

/// Brokers that have left their cluster are forgotten beyond this number.
const MOST_BROKERS: usize = 1_000;

/// The id that clients see, by the broker's own.
pub type Numbering = BTreeMap<i32, i32>;

/// The numbering of one cluster. All its connections share it, because brokers come and go while they are open.
#[derive(Debug)]
pub struct BrokerIds {
    addresses: Arc<Addresses>,
    current: RwLock<BothWays>,
}

/// Each map is the inverse of the other, and each shown id has an address.
#[derive(Debug, Default)]
struct BothWays {
    shown: Numbering,
    real: BTreeMap<i32, i32>,
}

/// Applies a one-to-one map. An id that it lacks, such as that of a replica which has never been seen running, stays as it is if no other
/// one is mapped to it. Otherwise it gets one that the map has made vacant.
fn translated(id: i32, map: &BTreeMap<i32, i32>, inverse: &BTreeMap<i32, i32>) -> i32 {
    map.get(&id).copied().unwrap_or_else(|| {
        std::iter::successors(Some(id), |id| inverse.get(id).copied()).last().unwrap_or(id)
    })
}

impl BrokerIds {
    /// No broker has an id yet.
    pub fn new(addresses: Arc<Addresses>) -> Self {
        Self { addresses, current: RwLock::default() }
    }

    fn current(&self) -> RwLockReadGuard<'_, BothWays> {
        self.current.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn numbering(&self) -> Numbering {
        self.current().shown.clone()
    }

    /// Takes the `stored` numbering, and gives an id to each `listed` broker that it lacks. The `preferred` ids are used first.
    pub fn renumber(&self, stored: Numbering, listed: &BTreeSet<i32>, preferred: &BTreeSet<i32>) {
        let (mut shown, mut taken) = (stored, BTreeSet::new());
        shown.retain(|real, id| *real >= 0 && self.addresses.of(*id).is_some() && taken.insert(*id));
        self.give(&mut shown, listed, |real| preferred.get(&real).copied());
        self.give(&mut shown, listed, |_| preferred.iter().copied());
        self.give(&mut shown, listed, Some);
        self.give(&mut shown, listed, |_| self.addresses.ids());

        let lacking = listed.iter().filter(|real| !shown.contains_key(real)).count();
        let mut too_many = lacking + shown.len().saturating_sub(MOST_BROKERS);
        shown.retain(|real, _| {
            let is_forgotten = too_many > 0 && !listed.contains(real);
            too_many -= usize::from(is_forgotten);
            !is_forgotten
        });
        self.give(&mut shown, listed, |_| self.addresses.ids());

        let real = shown.iter().map(|(real, id)| (*id, *real)).collect();
        *self.current.write().unwrap_or_else(PoisonError::into_inner) = BothWays { shown, real };
    }

    /// Gives each listed broker without an id the first of its `choices` that is free.
    fn give<I: IntoIterator<Item = i32>>(
        &self,
        shown: &mut Numbering,
        listed: &BTreeSet<i32>,
        choices: impl Fn(i32) -> I,
    ) {
        let mut taken = BTreeSet::from_iter(shown.values().copied());
        for &real in listed.range(0..) {
            let is_free = |id: &i32| !taken.contains(id) && self.addresses.of(*id).is_some();
            if !shown.contains_key(&real)
                && let Some(id) = choices(real).into_iter().find(is_free)
            {
                taken.insert(id);
                shown.insert(real, id);
            }
        }
    }

    /// Whether clients can reach the broker that has this id at its cluster.
    pub fn has_address(&self, real: i32) -> bool {
        self.current().shown.contains_key(&real)
    }

    pub(crate) fn show(&self, id: &mut i32) {
        if *id >= 0 {
            let current = self.current();
            *id = translated(*id, &current.shown, &current.real);
        }
    }

    pub(crate) fn real(&self, id: &mut i32) {
        let current = self.current();
        *id = translated(*id, &current.real, &current.shown);
    }

    /// Replaces a broker's id and address with the gateway's. Returns false if it has none for that broker.
    pub(crate) fn show_address(&self, id: &mut i32, host: &mut String, port: &mut i32) -> bool {
        let shown = self.current().shown.get(id).copied();
        let address = shown.and_then(|shown| self.addresses.of(shown));
        (*id, (*host, *port)) = (shown.unwrap_or(-1), address.unwrap_or((String::new(), -1)));
        shown.is_some()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn numbered(ports: &[u16], stored: &[(i32, i32)], listed: &[i32], preferred: &[i32]) -> BrokerIds {
        let ids = BrokerIds::new(Arc::new(Addresses::new("gateway", 9092, ports.iter().copied().collect())));
        let set = |ids: &[i32]| BTreeSet::from_iter(ids.iter().copied());
        ids.renumber(stored.iter().copied().collect(), &set(listed), &set(preferred));
        ids
    }

    #[test]
    fn brokers_get_the_ids_that_clients_know_and_otherwise_their_own() {
        let of = |stored, listed, preferred| {
            Vec::from_iter(numbered(&[0, 1, 2, 3], stored, listed, preferred).numbering())
        };
        assert_eq!(of(&[], &[2, 3], &[]), [(2, 2), (3, 3)]);
        assert_eq!(of(&[], &[0, 1_685_982_883], &[]), [(0, 0), (1_685_982_883, 1)]);
        // A standby, with fewer and with more brokers than the active side.
        assert_eq!(of(&[], &[101, 102], &[1, 2, 3]), [(101, 1), (102, 2)]);
        assert_eq!(of(&[], &[0, 2, 3], &[1, 2]), [(0, 1), (2, 2), (3, 3)]);
        // A broker that is down keeps its id until another one needs it.
        assert_eq!(of(&[(7, 0), (8, 1)], &[6, 8], &[]), [(6, 2), (7, 0), (8, 1)]);
        assert_eq!(
            of(&[(6, 0), (7, 1), (8, 2), (9, 3)], &[6, 9, 10], &[]),
            [(6, 0), (8, 2), (9, 3), (10, 1)]
        );
        // There are too few ports; the stored record has an id without a port, and another one twice.
        assert_eq!(of(&[], &[5, 6, 7, 8, 9], &[]), [(5, 0), (6, 1), (7, 2), (8, 3)]);
        assert_eq!(of(&[(7, 99), (8, 2), (9, 2)], &[7, 8, 9], &[]), [(7, 0), (8, 2), (9, 1)]);
    }

    proptest! {
        #[test]
        fn every_id_can_be_taken_back_and_a_second_numbering_changes_nothing(
            stored in prop::collection::vec((-1..9, -1..9), 0..8),
            listed in prop::collection::vec(0..9, 0..8),
            preferred in prop::collection::vec(0..9, 0..4),
        ) {
            let ports = [1, 2, 3, 5];
            let ids = numbered(&ports, &stored, &listed, &preferred);
            for real in -1..10 {
                let mut id = real;
                ids.show(&mut id);
                ids.real(&mut id);
                prop_assert_eq!(id, real);
            }
            let listed = Vec::from_iter(BTreeSet::from_iter(listed));
            prop_assert_eq!(listed.iter().filter(|real| ids.has_address(**real)).count(), listed.len().min(ports.len()));
            prop_assert_eq!(numbered(&ports, &Vec::from_iter(ids.numbering()), &listed, &[]).numbering(), ids.numbering());
        }
    }
}

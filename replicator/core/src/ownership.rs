//! Which instance may write for a flow, or for one of its shards, according to the owner records of the state topic.

use std::collections::BTreeMap;

use crate::lease::{LeaseTerms, LeaseWatch, Moment, ReadTime};
use crate::shares::Shard;
use crate::state_record::{Key, Owner, State, Value};

/// The leases of all owners in a state topic, as one reader has seen them.
#[derive(Clone, Debug)]
pub struct OwnerLeases<T>(BTreeMap<String, LeaseWatch<(Owner, u64), T>>);

impl<T> Default for OwnerLeases<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T: Moment> OwnerLeases<T> {
    /// Takes in a read of the state topic. All reads must continue the same `State`, because that counts the renewals.
    pub fn observe(&mut self, state: &State, read: ReadTime<T>) {
        for (shard, renewals) in state.all_lease_renewals() {
            let Some(owner) = state.owner(shard) else { continue };
            match self.0.get_mut(shard) {
                Some(watch) => watch.observe((owner, renewals), read),
                None => {
                    let watch = LeaseWatch::new(LeaseTerms::FLOW, (owner, renewals), read);
                    self.0.insert(shard.to_owned(), watch);
                }
            }
        }
    }

    /// Whether this owner of a shard was seen not to renew its lease for so long that it no longer writes.
    pub fn is_abandoned(&self, shard: &str, owner: &Owner) -> bool {
        self.0.get(shard).is_some_and(|watch| watch.record().0 == *owner && watch.is_abandoned())
    }
}

/// The instance that `instance` must wait for before it claims a shard: the owner of that shard, or of one that overlaps with it.
pub fn living_owner(
    state: &State,
    shard: &Shard,
    instance: &str,
    is_abandoned: impl Fn(&str, &Owner) -> bool,
) -> Option<String> {
    let own = state.owner(&shard.to_string()).map(|owner| (shard.clone(), owner));
    let mut owners = own.into_iter().chain(state.rivals(shard));
    let living = owners.find(|(shard, owner)| {
        owner.instance != instance && !owner.is_released() && !is_abandoned(&shard.to_string(), owner)
    });
    living.map(|(_, owner)| owner.instance)
}

/// Whether every instance that last wrote for the shard's partitions has [stopped cleanly](Owner::clean_stop_record). That is also true
/// of a new shard. Call this with the state on which a claim is based.
pub fn follows_clean_stop(state: &State, shard: &Shard) -> bool {
    let own = state.owner(&shard.to_string());
    let since = own.as_ref().map_or(0, |owner| owner.generation);
    let owners = own.map(|owner| (shard.clone(), owner)).into_iter().chain(state.rivals(shard));
    owners.filter(|(_, owner)| owner.generation >= since).all(|(shard, owner)| {
        let (key, value) = owner.clean_stop_record(&shard);
        owner.is_released() && state.get(&key) == Some(&value)
    })
}

/// Notices an owner that woke up and renewed its lease between the read that found it abandoned and the claim that displaces it.
/// That lease is valid, so the new owner must wait until it has expired.
#[derive(Clone, Copy, Debug)]
pub struct TakeOver {
    /// `None` if the claim displaces nobody.
    renewals_before: Option<u64>,
}

impl TakeOver {
    /// Call this with the state on which `instance` bases its claim.
    pub fn begin(state: &State, shard: &Shard, instance: &str) -> Self {
        let name = shard.to_string();
        let displaced = state.owner(&name).filter(|owner| owner.is_displaced_by(instance));
        Self { renewals_before: displaced.map(|_| state.lease_renewals(&name)) }
    }

    /// Whether the claim displaces another instance. Its positions count until the claim is renewed, so the new owner must renew
    /// the claim before it loads them.
    pub fn displaces_owner(self) -> bool {
        self.renewals_before.is_some()
    }

    /// Call this with the same state once it includes the claim, which counts as one renewal.
    pub fn has_met_renewal(self, state: &State, shard: &Shard) -> bool {
        self.renewals_before.is_some_and(|before| state.lease_renewals(&shard.to_string()) > before + 1)
    }
}

impl Owner {
    /// The claim that an instance makes on a shard. Its generation is above all that the flow has had.
    pub fn claim(state: &State, shard: &Shard, instance: &str) -> Self {
        Self { instance: instance.to_owned(), generation: state.next_generation(&shard.flow) }
    }

    /// What replaces this owner's record to let another instance take over at once.
    pub fn released(&self) -> Self {
        Self { instance: String::new(), generation: self.generation + 1 }
    }

    /// The record that a [released](Self::released) owner adds if none of its requests can still reach the target. It names the
    /// generation, so any later claim invalidates it.
    pub fn clean_stop_record(&self, shard: &Shard) -> (Key, Value) {
        (Key::CleanStop { flow: shard.to_string() }, Value::CleanStop { generation: self.generation })
    }

    pub fn is_released(&self) -> bool {
        self.instance.is_empty()
    }

    /// Whether a claim of `instance` takes the shard from this owner, which has not released it.
    pub(crate) fn is_displaced_by(&self, instance: &str) -> bool {
        !instance.is_empty() && !self.is_released() && self.instance != instance
    }

    /// Whether this is the shard's owner, and no later owner runs a shard that overlaps with it.
    pub fn holds(&self, state: &State, shard: &Shard) -> bool {
        let is_later = |owner: &Self| owner.generation > self.generation && !owner.is_released();
        state.owner(&shard.to_string()).as_ref() == Some(self)
            && !state.rivals(shard).any(|(_, owner)| is_later(&owner))
    }

    /// The record that claims a shard, and that renews the lease each time it is written again.
    pub fn record(&self, shard: &Shard) -> (Key, Value) {
        let value = Value::Owner { instance: self.instance.clone(), generation: self.generation };
        (Key::Owner { flow: shard.to_string() }, value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(state: &mut State, shard: &Shard, owner: &Owner) {
        let (key, value) = owner.record(shard);
        state.apply(key, Some(value));
    }

    /// Whom the instance `two` waits for after a read at this time.
    fn awaited(leases: &mut OwnerLeases<u64>, state: &State, shard: &Shard, now_ms: u64) -> Option<String> {
        leases.observe(state, ReadTime::at(now_ms));
        living_owner(state, shard, "two", |shard, owner| leases.is_abandoned(shard, owner))
    }

    #[test]
    fn a_standby_waits_until_the_owner_has_stopped_renewing() {
        let (shard, mut state, mut leases) = (Shard::whole("a--b"), State::default(), OwnerLeases::default());
        let one = Owner::claim(&state, &shard, "one");
        write(&mut state, &shard, &one);
        assert_eq!(awaited(&mut leases, &state, &shard, 0).as_deref(), Some("one"));
        write(&mut state, &shard, &one);
        assert_eq!(awaited(&mut leases, &state, &shard, 6_000).as_deref(), Some("one"));
        assert_eq!(awaited(&mut leases, &state, &shard, 13_999).as_deref(), Some("one"));
        assert_eq!(awaited(&mut leases, &state, &shard, 14_000), None);
        let two = Owner::claim(&state, &shard, "two");
        write(&mut state, &shard, &two);
        assert!(two.holds(&state, &shard) && !one.holds(&state, &shard));
        assert!(!leases.is_abandoned("a--b", &two), "the silence was that of the earlier owner");
    }

    #[test]
    fn a_renewal_just_before_the_claim_is_noticed() {
        for wakes_up in [false, true] {
            let (shard, mut state) = (Shard::whole("a--b"), State::default());
            let one = Owner::claim(&state, &shard, "one");
            write(&mut state, &shard, &one);
            let (take_over, two) =
                (TakeOver::begin(&state, &shard, "two"), Owner::claim(&state, &shard, "two"));
            if wakes_up {
                write(&mut state, &shard, &one);
            }
            write(&mut state, &shard, &two);
            assert_eq!(take_over.has_met_renewal(&state, &shard), wakes_up);
        }
    }

    #[test]
    fn a_released_shard_is_free_at_once() {
        let (shard, mut state) = (Shard::whole("a--b"), State::default());
        let one = Owner::claim(&state, &shard, "one");
        write(&mut state, &shard, &one);
        write(&mut state, &shard, &one.released());
        assert_eq!(awaited(&mut OwnerLeases::default(), &state, &shard, 0), None);
    }

    #[test]
    fn a_clean_stop_counts_until_the_next_claim() {
        let (shard, mut state) = (Shard::whole("a--b"), State::default());
        assert!(follows_clean_stop(&state, &shard), "nobody has written before the first owner");
        let one = Owner::claim(&state, &shard, "one");
        write(&mut state, &shard, &one);
        assert!(!follows_clean_stop(&state, &shard));
        let (key, value) = one.released().clean_stop_record(&shard);
        state.apply(key, Some(value));
        write(&mut state, &shard, &one.released());
        assert!(follows_clean_stop(&state, &shard));
        let two = Owner::claim(&state, &shard, "two");
        write(&mut state, &shard, &two);
        write(&mut state, &shard, &two.released());
        assert!(!follows_clean_stop(&state, &shard), "the record is that of the earlier owner");
    }

    #[test]
    fn an_owner_that_is_only_known_from_a_restored_state_is_watched_too() {
        let shard = Shard::whole("a--b");
        let one = Owner { instance: "one".to_owned(), generation: 1 };
        let (state, mut leases) = (State::restored(vec![one.record(&shard)]), OwnerLeases::default());
        assert_eq!(awaited(&mut leases, &state, &shard, 0).as_deref(), Some("one"));
        assert_eq!(awaited(&mut leases, &state, &shard, 8_000), None);
    }
}

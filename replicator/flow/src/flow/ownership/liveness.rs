//! When owners of shards last renewed their leases, as one reader of the state topic saw it. A shard that starts later need
//! not wait as long again.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use strait_replicator_core::state_record::{Owner, State};
use tokio::time::Instant;

/// Shared by a worker and its shards.
#[derive(Clone, Debug, Default)]
pub struct OwnerLiveness(Arc<Mutex<BTreeMap<String, Seen>>>);

#[derive(Debug)]
struct Seen {
    owner: Owner,
    renewals: u64,
    /// When the look began that saw the last renewal.
    renewed_at: Instant,
    /// When the last look began.
    looked_at: Instant,
}

impl OwnerLiveness {
    /// Takes in what the state topic says; `looked_at` is when it was asked. All looks are with one view of it.
    pub fn look(&self, state: &State, looked_at: Instant) {
        let mut seen = self.seen();
        for (shard, renewals) in state.all_lease_renewals() {
            let Some(owner) = state.owner(shard) else { continue };
            match seen.get_mut(shard).filter(|known| known.owner == owner && known.renewals == renewals) {
                Some(known) => known.looked_at = looked_at,
                None => {
                    seen.insert(shard.to_owned(), Seen { owner, renewals, renewed_at: looked_at, looked_at });
                }
            }
        }
    }

    /// How long this owner of a shard has not renewed its lease, as far as was looked.
    pub fn silence(&self, shard: &str, owner: &Owner) -> Duration {
        let seen = self.seen();
        let known = seen.get(shard).filter(|known| known.owner == *owner);
        known.map_or(Duration::ZERO, |known| known.looked_at.duration_since(known.renewed_at))
    }

    fn seen(&self) -> MutexGuard<'_, BTreeMap<String, Seen>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::state_record::{Key, Value};

    use super::*;

    #[test]
    fn silence_is_counted_from_the_last_sign_to_the_last_look() {
        let (liveness, begin) = (OwnerLiveness::default(), Instant::now());
        let at = |seconds| begin + Duration::from_secs(seconds);
        let owner = |instance: &str| Owner { instance: instance.to_owned(), generation: 1 };
        let mut state = State::default();
        let mut claim = |instance: &str, generation| {
            let value = Value::Owner { instance: instance.to_owned(), generation };
            state.apply(Key::Owner { flow: "a--b".to_owned() }, Some(value));
            state.clone()
        };
        let first = claim("one", 1);
        assert_eq!(liveness.silence("a--b", &owner("one")), Duration::ZERO);
        liveness.look(&first, at(0));
        liveness.look(&first, at(5));
        assert_eq!(liveness.silence("a--b", &owner("one")), Duration::from_secs(5));
        liveness.look(&claim("one", 1), at(6));
        assert_eq!(liveness.silence("a--b", &owner("one")), Duration::ZERO);
        let taken_over = claim("two", 2);
        liveness.look(&taken_over, at(8));
        liveness.look(&taken_over, at(9));
        assert_eq!(liveness.silence("a--b", &owner("one")), Duration::ZERO);
        let two = Owner { generation: 2, ..owner("two") };
        assert_eq!(liveness.silence("a--b", &two), Duration::from_secs(1));
    }
    #[test]
    fn an_owner_who_was_silent_since_a_copy_was_made_is_seen() {
        let owner = Owner { instance: "one".to_owned(), generation: 1 };
        let value = Value::Owner { instance: owner.instance.clone(), generation: owner.generation };
        let copied = State::restored(vec![(Key::Owner { flow: "a--b".to_owned() }, value)]);
        let (liveness, begin) = (OwnerLiveness::default(), Instant::now());
        liveness.look(&copied, begin);
        liveness.look(&copied, begin + Duration::from_secs(8));
        assert_eq!(liveness.silence("a--b", &owner), Duration::from_secs(8));
    }
}

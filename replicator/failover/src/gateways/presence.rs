//! What an instance of a gateway says about itself, about once a second and at both clusters.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use strait_replicator_core::lease::{Lease, LeaseTerms};

use super::{Board, Order, Refusal, Term};

/// An instance that has been silent or stopped for this long is forgotten, unless it was the last one of a gateway that has had clients.
const FORGOTTEN_AFTER_MS: i64 = 15 * 60_000;

/// The state of one instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Presence {
    /// Grows with each write, so that others can tell silence on their own clocks.
    pub renewal: u64,
    pub at_ms: i64,
    /// It has closed its last connection.
    pub is_stopped: bool,
    /// It knows that it has missed no switch.
    pub is_certain: bool,
    /// The newest directive that it has carried out. For a hold, none of its writes is in flight.
    pub confirmed: Option<Order>,
    /// The cluster to which it forwards, and since which term.
    pub cluster: Option<String>,
    pub term: Option<Term>,
    /// The clusters at which its last renewal has succeeded.
    pub reaches: BTreeSet<String>,
    /// The bootstrap address that it advertises.
    pub address: String,
    /// By cluster: the ids of the brokers for which it has no port left.
    pub brokers_without_port: BTreeMap<String, Vec<i32>>,
    pub connections: usize,
    /// The client ids with the most connections, and their numbers.
    pub clients: BTreeMap<String, usize>,
    /// This instance or another one has had a client.
    pub has_served: bool,
    /// For how long it has not been forwarding writes.
    pub held_ms: i64,
    /// Why it holds them, unless a move has told it to.
    pub doubt: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub refusals: Vec<Refusal>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub certificates: Vec<Certificate>,
}

/// A certificate without which an instance cannot serve its clients.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct Certificate {
    /// The key in `[gateway.tls]` that names its file.
    pub key: String,
    /// When it expires, or else the first of the certificates behind it in that file.
    pub ends_at_ms: i64,
    /// An advertised host for which it is not valid.
    pub lacks_name: Option<String>,
}

impl Presence {
    /// Whether the instance may still hold the lease of this renewal, if its clock is right.
    pub fn is_recent_at(&self, now_ms: i64) -> bool {
        !Lease::new(LeaseTerms::GATEWAY, self.at_ms).is_abandoned_at(now_ms)
    }

    /// Whether the instance may still have clients, or they may be waiting for its restart.
    pub fn counts_at(&self, now_ms: i64) -> bool {
        now_ms.saturating_sub(self.at_ms) < FORGOTTEN_AFTER_MS
    }

    /// When the instance last forwarded writes, as far as it has said.
    pub fn served_at_ms(&self) -> i64 {
        self.at_ms.saturating_sub(self.held_ms)
    }
}

impl Board {
    /// The presences that count. Clients depend on a gateway however long it is down, so its last instance counts until a person says that
    /// it is no longer needed, which was last done at `given_up_at_ms`.
    pub fn counted_presences(&self, given_up_at_ms: Option<i64>, now_ms: i64) -> BTreeMap<String, Presence> {
        let mut all = self.presences();
        all.retain(|_, one| Some(one.at_ms) > given_up_at_ms);
        let last_ms = all.values().map(|one| one.at_ms).max();
        all.retain(|_, one| one.counts_at(now_ms) || one.has_served && Some(one.at_ms) == last_ms);
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gateways::Records;

    #[test]
    fn a_gateway_that_has_had_clients_counts_until_it_is_given_up() {
        const DAY_MS: i64 = 86_400_000;
        for (has_served, given_up_at_ms, now_ms, expected) in [
            (true, None, 3_000, "a b"),
            (true, None, DAY_MS, "b"),
            (false, None, DAY_MS, ""),
            (true, Some(2_500), 3_000, ""),
            (true, Some(500), DAY_MS, "b"),
        ] {
            let records = [("a", 1_000), ("b", 2_000)]
                .map(|(name, at_ms)| Presence { at_ms, has_served, ..Presence::default() }.record(name));
            let records = Records::default().updated(records.iter().map(|(name, text)| (name, text)));
            let counted = Board([records, Records::default()]).counted_presences(given_up_at_ms, now_ms);
            assert_eq!(Vec::from_iter(counted.into_keys()).join(" "), expected);
        }
    }
}

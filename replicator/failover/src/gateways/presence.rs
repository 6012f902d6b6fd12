//! What an instance of a gateway says about itself, about once a second and at both clusters.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use strait_replicator_core::lease::{Lease, LeaseTerms};

use super::{Order, Term};

/// An instance that has been silent or stopped for this long is no longer shown, and no longer makes a move wait for gateways.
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
}

//! What the connections and the two followers of one instance share.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ipnet::IpNet;
use strait_failover::gateways::Term;
use strait_gateway_core::{Addresses, Agreement, Gate, Now, Route};
use strait_replicator_flow::clock::unix_ms;
use strait_server::FrameMemory;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::info;

use crate::brokers::Brokers;
use crate::clients::ClientLog;
use crate::logins::Logins;
use crate::metrics::Counters;
use crate::usage::UsageLog;

/// How long a frame waits for memory before its connection is closed.
const MEMORY_PATIENCE: Duration = Duration::from_secs(10);
/// The memory for the long frames of all clients that have not logged in, so that they cannot take that of the others.
const LOGIN_MEMORY: usize = 8 << 20;

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The route of the present term, and when this instance switched to it. There was no switch if it started in that term.
pub(crate) type CurrentRoute = (Arc<Route>, Option<Instant>);

/// The bounds of frames.
pub(crate) struct Memory {
    /// Within this range, the limit is that of the brokers.
    max_request_bytes: RangeInclusive<usize>,
    pub(crate) logins: Arc<FrameMemory>,
    pub(crate) requests: Arc<FrameMemory>,
    pub(crate) responses: Arc<FrameMemory>,
}

/// One running gateway.
pub(crate) struct Instance {
    pub(crate) name: String,
    /// The bootstrap address that it advertises.
    pub(crate) address: String,
    pub(crate) addresses: Arc<Addresses>,
    /// The flow's source, and its target.
    pub(crate) clusters: [Brokers; 2],
    /// The brokers require SASL.
    pub(crate) has_sasl: bool,
    /// `None` if logins pass through.
    pub(crate) logins: Option<Logins>,
    /// The peers whose connections begin with a header of the PROXY protocol.
    pub(crate) load_balancers: Vec<IpNet>,
    pub(crate) memory: Memory,
    pub(crate) usage: Mutex<UsageLog>,
    pub(crate) clients: Mutex<ClientLog>,
    pub(crate) counters: Counters,
    pub(crate) traffic: Traffic,
}

/// Passes the state of the agreement on to the connections, and counts their writes.
pub(crate) struct Traffic {
    agreement: Mutex<Agreement>,
    /// Only connections with a held request wait for a change of this.
    gate: watch::Sender<Gate>,
    /// All connections wait for a change of this.
    route: watch::Sender<Option<CurrentRoute>>,
    writes: Arc<AtomicUsize>,
    /// Since when the gate has been closed, as of its last change.
    closed_since: Mutex<Option<Instant>>,
    started: Instant,
}

/// A write that counts as in flight until this is dropped.
pub(crate) struct InFlight(Arc<AtomicUsize>);

impl Drop for InFlight {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

impl Memory {
    pub(crate) fn new(max_request_bytes: RangeInclusive<usize>, bytes: usize) -> Self {
        let pool = |setting, bytes| Arc::new(FrameMemory::new(setting, bytes, MEMORY_PATIENCE));
        let [requests, responses] = [(); 2].map(|()| pool("gateway.memory_bytes", bytes / 2));
        Self { max_request_bytes, logins: pool("the memory for logins", LOGIN_MEMORY), requests, responses }
    }
}

impl Instance {
    pub(crate) fn brokers_of(&self, route: &Route) -> &Brokers {
        &self.clusters[usize::from(self.clusters[1].alias == route.cluster())]
    }

    pub(crate) fn largest_request(&self) -> usize {
        let [source, target] =
            self.clusters.each_ref().map(|one| one.largest_request.load(Ordering::Relaxed));
        source
            .min(target)
            .max(*self.memory.max_request_bytes.start())
            .min(*self.memory.max_request_bytes.end())
    }

    /// Gives the brokers of both clusters their ids, once it is known which ones clients see first.
    pub(crate) fn number_brokers(&self) {
        let Some((route, _)) = self.traffic.current_route() else { return };
        let active = self.brokers_of(&route);
        active.number(&BTreeSet::new());
        let known_to_clients = active.shown.numbering().into_values().collect();
        for standby in self.clusters.iter().filter(|other| other.alias != active.alias) {
            standby.number(&known_to_clients);
        }
    }
}

impl Traffic {
    pub(crate) fn new(agreement: Agreement) -> Self {
        let started = Instant::now();
        let (gate, route) = (watch::Sender::new(Gate::CLOSED), watch::Sender::new(None));
        Self {
            agreement: Mutex::new(agreement),
            gate,
            route,
            writes: Arc::default(),
            closed_since: Mutex::new(Some(started)),
            started,
        }
    }

    pub(crate) fn now(&self) -> Now {
        Now::new(u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX), unix_ms())
    }

    pub(crate) fn look<T>(&self, at: impl FnOnce(&Agreement, Now) -> T) -> T {
        at(&lock(&self.agreement), self.now())
    }

    /// Lets `change` work on the agreement, and tells the connections what follows from it.
    pub(crate) fn update<T>(&self, change: impl FnOnce(&mut Agreement, Now) -> T) -> T {
        let (mut agreement, now) = (lock(&self.agreement), self.now());
        let changed = change(&mut agreement, now);
        let gate = agreement.gate(now);
        // The gate comes first, so that a connection of the new term finds it open.
        self.gate.send_replace(gate);
        let mut closed_since = lock(&self.closed_since);
        *closed_since = (!gate.is_open(now)).then(|| closed_since.unwrap_or_else(Instant::now));
        self.route.send_if_modified(|current| {
            let is_new =
                |route: &&Arc<Route>| current.as_ref().is_none_or(|(known, _)| known.term() != route.term());
            let Some(route) = agreement.route().filter(is_new) else { return false };
            info!(
                cluster = route.cluster(),
                term = route.term().number(),
                "the gateway forwards to this cluster"
            );
            *current = Some((Arc::clone(route), current.is_some().then(Instant::now)));
            true
        });
        changed
    }

    /// Counts a write before its connection looks at the gate. So after a hold is published, a count of zero means that none passes.
    pub(crate) fn begin_write(&self) -> InFlight {
        self.writes.fetch_add(1, Ordering::SeqCst);
        InFlight(Arc::clone(&self.writes))
    }

    pub(crate) fn writes(&self) -> usize {
        self.writes.load(Ordering::SeqCst)
    }

    pub(crate) fn gate(&self) -> Gate {
        *self.gate.borrow()
    }

    /// Waits until `decide` has a result for the gate.
    pub(crate) async fn at_gate<T>(&self, mut decide: impl FnMut(&Gate, Now) -> Option<T>) -> T {
        let mut gate = self.gate.subscribe();
        loop {
            let current = *gate.borrow_and_update();
            if let Some(result) = decide(&current, self.now()) {
                return result;
            }
            // The sender lives as long as `self`.
            drop(gate.changed().await);
        }
    }

    /// How long this instance has not been forwarding writes.
    pub(crate) fn held_for(&self) -> Duration {
        lock(&self.closed_since).map_or(Duration::ZERO, |since| since.elapsed())
    }

    pub(crate) fn current_route(&self) -> Option<CurrentRoute> {
        self.route.borrow().clone()
    }

    /// Waits until the instance knows where clients work, in another term than `ended`.
    pub(crate) async fn route_after(&self, ended: Option<Term>) -> CurrentRoute {
        let mut route = self.route.subscribe();
        loop {
            let current = route.borrow_and_update().clone();
            if let Some(current) = current.filter(|(route, _)| Some(route.term()) != ended) {
                return current;
            }
            drop(route.changed().await);
        }
    }
}

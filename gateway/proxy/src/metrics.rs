//! What an instance counts, and how Prometheus sees it.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use strait_http::{Families, Kind};
use strum::{EnumCount, IntoStaticStr, VariantArray};

use crate::instance::{Instance, lock};

/// A presence is written every second, so it names only so many clients, and cuts off long ids.
const SHOWN_CLIENTS: usize = 20;
const CLIENT_ID_BYTES: usize = 100;

/// Why the gateway has closed a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumCount, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Reason {
    Limit,
    Tls,
    Certificate,
    Login,
    Protocol,
    Memory,
    Broker,
    Switch,
    Idle,
}

#[derive(Default)]
pub(crate) struct Counters {
    connections: AtomicUsize,
    held: AtomicUsize,
    closed: [AtomicU64; Reason::COUNT],
    requests: AtomicU64,
    request_bytes: AtomicU64,
    response_bytes: AtomicU64,
    switches: AtomicU64,
    /// The connections of each client id that has logged in.
    clients: Mutex<BTreeMap<String, usize>>,
}

/// Counts something for as long as it exists.
pub(crate) struct Counted<'a>(&'a AtomicUsize);

/// Counts a connection for its client id.
pub(crate) struct CountedClient<'a>(&'a Counters, String);

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Drop for CountedClient<'_> {
    fn drop(&mut self) {
        let mut clients = lock(&self.0.clients);
        match clients.get_mut(&self.1) {
            Some(count @ 2..) => *count -= 1,
            _ => drop(clients.remove(&self.1)),
        }
    }
}

fn counted(count: &AtomicUsize) -> Counted<'_> {
    count.fetch_add(1, Ordering::Relaxed);
    Counted(count)
}

impl Counters {
    pub(crate) fn count_connection(&self) -> Counted<'_> {
        counted(&self.connections)
    }

    pub(crate) fn count_held(&self) -> Counted<'_> {
        counted(&self.held)
    }

    pub(crate) fn count_client(&self, id: &str) -> CountedClient<'_> {
        let id = id[..id.floor_char_boundary(CLIENT_ID_BYTES)].to_owned();
        *lock(&self.clients).entry(id.clone()).or_default() += 1;
        CountedClient(self, id)
    }

    pub(crate) fn on_closed(&self, reason: Reason) {
        self.closed[reason as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn on_request(&self, bytes: usize) {
        self.requests.fetch_add(1, Ordering::Relaxed);
        self.request_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn on_response(&self, bytes: usize) {
        self.response_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn on_switch(&self) {
        self.switches.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn connections(&self) -> usize {
        self.connections.load(Ordering::Relaxed)
    }

    pub(crate) fn busiest_clients(&self) -> BTreeMap<String, usize> {
        let clients = lock(&self.clients);
        let mut all = Vec::from_iter(clients.iter());
        all.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
        all.into_iter().take(SHOWN_CLIENTS).map(|(id, count)| (id.clone(), *count)).collect()
    }
}

/// Adds all metrics of the gateway of a flow.
pub(crate) fn collect(instance: &Instance, (flow, max_connections): (&str, usize), families: &mut Families) {
    let (counters, traffic, load) =
        (&instance.counters, &instance.traffic, |count: &AtomicU64| count.load(Ordering::Relaxed) as f64);
    let mut add = |name: &str, help, label: Option<(&str, &str)>, value| {
        let kind = if name.ends_with("_total") { Kind::Counter } else { Kind::Gauge };
        families.add(name, help, kind, &Vec::from_iter([("flow", flow)].into_iter().chain(label)), value);
    };
    add("strait_gateway_connections", "Open client connections.", None, counters.connections() as f64);
    add(
        "strait_gateway_connections_limit",
        "The value of gateway.max_connections.",
        None,
        max_connections as f64,
    );
    for reason in Reason::VARIANTS {
        let help = "Client connections that the gateway has closed or refused.";
        add(
            "strait_gateway_connections_closed_total",
            help,
            Some(("reason", reason.into())),
            load(&counters.closed[*reason as usize]),
        );
    }
    add("strait_gateway_requests_total", "Requests of clients.", None, load(&counters.requests));
    for (direction, bytes) in [("requests", &counters.request_bytes), ("responses", &counters.response_bytes)]
    {
        add(
            "strait_gateway_bytes_total",
            "Bytes of requests and responses.",
            Some(("direction", direction)),
            load(bytes),
        );
    }
    add(
        "strait_gateway_held_connections",
        "Connections that wait with a held request.",
        None,
        counters.held.load(Ordering::Relaxed) as f64,
    );
    add(
        "strait_gateway_held_seconds",
        "How long this instance has not been forwarding writes.",
        None,
        traffic.held_for().as_secs_f64(),
    );
    add(
        "strait_gateway_switches_total",
        "How often this instance has changed clusters.",
        None,
        load(&counters.switches),
    );
    let route = traffic.current_route().map(|(route, _)| route);
    if let Some(route) = &route {
        add(
            "strait_gateway_term",
            "The term of the move in which the gateway last changed clusters.",
            None,
            route.term().number() as f64,
        );
    }
    for (side, brokers) in instance.clusters.iter().enumerate() {
        let (label, reaches) = (
            Some(("cluster", brokers.alias.as_str())),
            traffic.look(|agreement, now| agreement.reaches(side, now)),
        );
        add(
            "strait_gateway_cluster_reachable",
            "Whether this instance can renew its presence at the cluster.",
            label,
            f64::from(reaches),
        );
        if let Some(route) = &route {
            add(
                "strait_gateway_active",
                "Whether this instance forwards to the cluster.",
                label,
                f64::from(route.cluster() == brokers.alias),
            );
        }
    }
    if instance.clusters.iter().any(|brokers| !brokers.ids().is_empty()) {
        let count: usize = instance.clusters.iter().map(|brokers| brokers.ids_without_port().len()).sum();
        add(
            "strait_gateway_brokers_without_port",
            "Brokers of either cluster for which gateway.broker_ids has no id left.",
            None,
            count as f64,
        );
    }
    for (name, memory) in [("requests", &instance.memory.requests), ("responses", &instance.memory.responses)]
    {
        add(
            "strait_gateway_memory_bytes",
            "Memory that frames above 16 KiB take.",
            Some(("use", name)),
            memory.used() as f64,
        );
        add(
            "strait_gateway_memory_limit_bytes",
            "Half of gateway.memory_bytes.",
            Some(("use", name)),
            memory.limit() as f64,
        );
    }
}

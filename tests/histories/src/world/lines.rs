//! The lines from daemons and gateways to clusters. Each is a relay that understands Kafka's frames, so that it can delay them, hold
//! them, and turn answers into errors.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use bytes::{Buf, Bytes, BytesMut};
use strait_wire::api_key::ApiKey;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep, timeout_at};

use super::files::Addresses;
use super::forwarded::{Forwarded, ForwardedBatches};
use super::nodes::{NODES, NodeConnection, Nodes};
use super::refusal::{Call, Patch, Refusals};
use super::traffic::Traffic;
use crate::history::{Process, Refusal, Setup, Site};

/// Each value that an application writes has this text.
pub(crate) const VALUE_PREFIX: &str = "the value of record ";
/// The least time that a request travels, so that requests are in flight when a fault comes.
const SHORTEST_TRIP: Duration = Duration::from_millis(1);

#[derive(Clone, Copy, Default)]
struct Condition {
    is_cut: bool,
    one_way: Duration,
    /// Connections that were opened before the first time carry nothing until the second.
    stall: Option<(Instant, Instant)>,
}

pub(crate) struct Lines {
    conditions: RefCell<BTreeMap<(Process, Site), Condition>>,
    changed: Notify,
    refusals: BTreeMap<Site, Refusals>,
    /// Empty unless the clusters have three brokers.
    pub(super) nodes: BTreeMap<Site, Rc<Nodes>>,
    /// How long the next request with records of applications is held.
    delays: RefCell<BTreeMap<Site, Duration>>,
    /// When the last request that is held arrives.
    late_arrival: Cell<Option<Instant>>,
    traffic: RefCell<Traffic>,
    forwarded: ForwardedBatches,
    /// What a request and a response each take between a gateway and a cluster.
    gateway_trip: Duration,
    /// The bytes are then only delayed and held, because the frames cannot be read.
    are_encrypted: bool,
}

impl Lines {
    pub(super) async fn open(setup: &Setup, addresses: Addresses) -> Result<Rc<Self>> {
        let missing_at = |site| setup.missing_calls.filter(|(at, _)| *at == site).map(|(_, calls)| calls);
        let lines = Rc::new(Self {
            conditions: RefCell::default(),
            changed: Notify::new(),
            refusals: setup
                .clusters()
                .into_iter()
                .map(|site| (site, Refusals::new(missing_at(site), setup.allows_flush)))
                .collect(),
            nodes: (setup.clusters().into_iter().filter(|_| setup.has_three_brokers))
                .map(|site| {
                    (site, Rc::new(Nodes::new(std::array::from_fn(|node| addresses.node_port(site, node)))))
                })
                .collect(),
            delays: RefCell::default(),
            late_arrival: Cell::new(None),
            traffic: RefCell::new(Traffic::new()),
            forwarded: ForwardedBatches::default(),
            gateway_trip: Duration::from_millis(
                setup.gateways.map_or(0, |gateways| gateways.round_trip_ms / 2),
            ),
            are_encrypted: setup.certificates.is_some(),
        });
        let senders = (0..setup.daemons)
            .map(Process::Daemon)
            .chain((0..setup.gateway_instances()).map(Process::Gateway));
        for (from, site) in
            senders.flat_map(|from| setup.clusters().into_iter().map(move |site| (from, site)))
        {
            lines.conditions.borrow_mut().insert((from, site), Condition::default());
            let broker = || addresses.broker_for_daemons(setup, site);
            let mut ends = match (from, setup.has_three_brokers) {
                (Process::Daemon(daemon), true) => Vec::from_iter(
                    (0..NODES).map(|node| (addresses.line_to_node(daemon, site, node), broker(), Some(node))),
                ),
                _ => vec![(addresses.line(from, site), broker(), None)],
            };
            if let (Process::Daemon(daemon), true) = (from, setup.has_second_broker) {
                ends.push((
                    addresses.line_to_second_broker(daemon, site),
                    addresses.second_broker(site),
                    None,
                ));
            }
            for (address, broker, node) in ends {
                let listener = TcpListener::bind(address).await?;
                spawn_local(Rc::clone(&lines).accept(listener, broker, (from, site), node));
            }
        }
        Ok(lines)
    }

    async fn accept(
        self: Rc<Self>,
        listener: TcpListener,
        broker: String,
        (from, site): (Process, Site),
        node: Option<usize>,
    ) {
        while let Ok((client, _)) = listener.accept().await {
            let (lines, opened_at) = (Rc::clone(&self), Instant::now());
            let node = node.map(|node| NodeConnection::new(Rc::clone(&self.nodes[&site]), node));
            let connection = Connection { lines, from, site, node, opened_at, patches: RefCell::default() };
            spawn_local(connection.serve(client, broker.clone()));
        }
    }

    fn change(&self, site: Site, daemon: Option<usize>, change: impl Fn(&mut Condition)) {
        let is_chosen =
            |from| matches!(from, Process::Daemon(number) if daemon.is_none_or(|one| one == number));
        self.change_where(|from, to| to == site && is_chosen(from), change);
    }

    fn change_where(&self, is_chosen: impl Fn(Process, Site) -> bool, change: impl Fn(&mut Condition)) {
        for (&(from, to), condition) in self.conditions.borrow_mut().iter_mut() {
            if is_chosen(from, to) {
                change(condition);
            }
        }
        self.changed.notify_waiters();
    }

    pub(crate) fn cut(&self, site: Site, daemon: Option<usize>) {
        self.change(site, daemon, |condition| condition.is_cut = true);
    }

    pub(crate) fn slow(&self, site: Site, round_trip: Duration) {
        self.change(site, None, |condition| condition.one_way = round_trip / 2);
    }

    pub(crate) fn stall(&self, site: Site, time: Duration) {
        let now = Instant::now();
        self.change(site, None, |condition| condition.stall = Some((now, now + time)));
    }

    pub(crate) fn delay(&self, site: Site, time: Duration) {
        self.delays.borrow_mut().insert(site, time);
    }

    /// `None` if no request is being held.
    pub(crate) fn time_until_late_arrival(&self) -> Option<Duration> {
        self.late_arrival.get()?.checked_duration_since(Instant::now())
    }

    pub(crate) fn mend(&self, site: Site) {
        self.change(site, None, |condition| *condition = Condition::default());
    }

    /// Cuts an instance off from one cluster, or from all.
    pub(crate) fn cut_gateway(&self, gateway: usize, site: Option<Site>) {
        let is_chosen = |from, to| from == Process::Gateway(gateway) && site.is_none_or(|site| site == to);
        self.change_where(is_chosen, |condition| condition.is_cut = true);
    }

    pub(crate) fn mend_gateway(&self, gateway: usize) {
        self.change_where(|from, _| from == Process::Gateway(gateway), |condition| condition.is_cut = false);
    }

    /// The instances that are cut off, each with the cluster.
    pub(crate) fn cut_gateways(&self) -> Vec<(usize, Site)> {
        let conditions = self.conditions.borrow();
        let cut = conditions.iter().filter_map(|(&(from, site), condition)| match from {
            Process::Gateway(gateway) if condition.is_cut => Some((gateway, site)),
            _ => None,
        });
        cut.collect()
    }

    /// The batches that gateways have forwarded, and the responses to them, since the last call.
    pub(crate) fn take_forwarded(&self) -> Vec<Forwarded> {
        self.forwarded.take()
    }

    pub(crate) fn refuse(&self, site: Site, refusal: Refusal) {
        if let Some(refusals) = self.refusals.get(&site) {
            refusals.add(refusal);
        }
    }

    pub(crate) fn end_faults(&self) {
        for (&site, refusals) in &self.refusals {
            self.mend(site);
            refusals.clear();
        }
        self.delays.borrow_mut().clear();
        self.nodes.values().for_each(|nodes| nodes.start_all());
        self.cut_gateways().into_iter().for_each(|(gateway, _)| self.mend_gateway(gateway));
    }

    pub(crate) fn refusals(&self) -> Vec<Refusal> {
        self.refusals.values().flat_map(Refusals::in_force).collect()
    }

    /// Whether a line is cut, slow or stalled, or holds a request.
    pub(crate) fn are_disturbed(&self) -> bool {
        let is_stalled =
            |condition: &Condition| condition.stall.is_some_and(|(_, until)| Instant::now() < until);
        self.conditions
            .borrow()
            .values()
            .any(|condition| condition.is_cut || !condition.one_way.is_zero() || is_stalled(condition))
            || self.time_until_late_arrival().is_some()
    }

    pub(crate) fn trace(&self) -> (u64, u64) {
        self.traffic.borrow().trace()
    }

    /// Describes the first flood of requests, if there was one.
    pub(crate) fn storm(&self) -> Option<String> {
        self.traffic.borrow().storm()
    }
}

struct Connection {
    lines: Rc<Lines>,
    from: Process,
    site: Site,
    node: Option<Rc<NodeConnection>>,
    opened_at: Instant,
    /// By correlation id.
    patches: RefCell<BTreeMap<i32, Vec<Patch>>>,
}

impl Connection {
    async fn serve(self, client: TcpStream, broker: String) -> Result<()> {
        let Some(node) = &self.node else { return self.relay(client, broker).await };
        tokio::select! {
            biased;
            () = node.failure() => Ok(()),
            result = self.relay(client, broker) => result,
        }
    }

    async fn relay(&self, client: TcpStream, broker: String) -> Result<()> {
        self.travel(Duration::ZERO).await;
        let broker = TcpStream::connect(broker).await?;
        client.set_nodelay(true).and(broker.set_nodelay(true))?;
        let ((from_client, to_client), (from_broker, to_broker)) = (client.into_split(), broker.into_split());
        let (there, back) = match self.from {
            Process::Gateway(_) => (self.lines.gateway_trip, self.lines.gateway_trip),
            _ => (SHORTEST_TRIP, Duration::ZERO),
        };
        // Neither direction ends the other: a request still arrives when its sender has given up.
        let (requests, responses) = tokio::join!(
            self.carry(from_client, to_broker, there, true),
            self.carry(from_broker, to_client, back, false),
        );
        requests.and(responses)
    }

    /// Waits for as long as bytes take on this line.
    async fn travel(&self, at_least: Duration) {
        let condition = || self.lines.conditions.borrow()[&(self.from, self.site)];
        let delay = condition().one_way.max(at_least);
        if !delay.is_zero() {
            sleep(delay).await;
        }
        loop {
            match condition() {
                Condition { is_cut: true, .. } => self.lines.changed.notified().await,
                Condition { stall: Some((since, until)), .. }
                    if self.opened_at <= since && Instant::now() < until =>
                {
                    drop(timeout_at(until, self.lines.changed.notified()).await);
                }
                _ => return,
            }
        }
    }

    async fn carry(
        &self,
        mut from: OwnedReadHalf,
        mut to: OwnedWriteHalf,
        at_least: Duration,
        are_requests: bool,
    ) -> Result<()> {
        let mut received = BytesMut::new();
        loop {
            received.reserve(4_096);
            let is_open = from.read_buf(&mut received).await.is_ok_and(|count| count > 0);
            self.travel(at_least).await;
            if self.lines.are_encrypted {
                to.write_all(&received.split()).await?;
            }
            while let Some(length) =
                received.first_chunk().map(|length| 4 + u32::from_be_bytes(*length) as usize)
                && received.len() >= length
            {
                let frame = received.split_to(length).freeze();
                if are_requests && let Some(delay) = self.take_delay(&frame) {
                    sleep(delay).await;
                }
                let frame = if are_requests { self.on_request(frame) } else { self.on_response(frame) };
                to.write_all(&frame.expect("a frame that the line can read")).await?;
            }
            if !is_open {
                return Ok(());
            }
        }
    }

    /// How long this request is held. Applications never compress, so their values show in it.
    fn take_delay(&self, frame: &[u8]) -> Option<Duration> {
        let mut delays = self.lines.delays.borrow_mut();
        let delay = *delays.get(&self.site)?;
        frame.windows(VALUE_PREFIX.len()).find(|part| *part == VALUE_PREFIX.as_bytes())?;
        delays.remove(&self.site);
        self.lines.late_arrival.update(|latest| latest.max(Some(Instant::now() + delay)));
        Some(delay)
    }

    fn on_request(&self, frame: Bytes) -> Result<Bytes> {
        let mut header = frame.slice(4..);
        let (api, version, correlation_id) =
            (ApiKey(header.try_get_i16()?), header.try_get_i16()?, header.try_get_i32()?);
        self.lines.traffic.borrow_mut().count(self.from, self.site, api, &frame);
        let (frame, of_node) = match &self.node {
            Some(node) => node.intercept(api, Call::new(version, correlation_id, frame))?,
            None => (frame, None),
        };
        // The front may have replaced the request.
        let (api, version) = (ApiKey(frame.slice(4..).try_get_i16()?), frame.slice(6..).try_get_i16()?);
        let (frame, patch) = match (self.from, api) {
            (Process::Gateway(gateway), ApiKey::PRODUCE) => {
                let patch = self.lines.forwarded.note(gateway, self.site, version, &frame)?;
                (frame, Some(patch))
            }
            (Process::Gateway(_), _) => (frame, None),
            _ => self.lines.refusals[&self.site].intercept(api, version, correlation_id, frame)?,
        };
        self.patches.borrow_mut().insert(correlation_id, patch.into_iter().chain(of_node).collect());
        Ok(frame)
    }

    fn on_response(&self, frame: Bytes) -> Result<Bytes> {
        let patches = self.patches.borrow_mut().remove(&frame.slice(4..).try_get_i32()?);
        patches.into_iter().flatten().try_fold(frame, |frame, patch| patch(frame))
    }
}

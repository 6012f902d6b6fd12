//! Follows the state topic of one cluster, and renews this instance's presence there.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use strait_client::{ClientConfig, ClientError, Cluster};
use strait_failover::gateways::{Board, Order, Records, Term, is_owner, owner_of};
use strait_failover::placement::Placement;
use strait_failover::placement::earlier::Stored;
use strait_gateway_core::{Agreement, Numbering, Renewal};
use strait_replicator_core::lease::LeaseTerms;
use strait_replicator_core::state_record::{Key, Setting, Value};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::last_failure::LastFailure;
use strait_replicator_flow::state_topic::{Isolation, StateError, StateTopic, StateView};
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use crate::instance::{Instance, lock};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Clients are waiting for each directive of a switch.
const SWITCH_INTERVAL: Duration = Duration::from_millis(20);
/// A slower renewal would come too late for the lease.
const ATTEMPT_LIMIT: Duration = Duration::from_secs(4);
/// For what the lease does not depend on.
const LISTING_LIMIT: Duration = Duration::from_secs(2);
/// Brokers may be upgraded or downgraded, and Strait may create topics for itself.
const OFFER_INTERVAL: Duration = Duration::from_secs(60);
const LAST_WRITE_LIMIT: Duration = Duration::from_secs(2);

/// Stands for a pair in the owner of a cluster's broker ids, which outlast its pairs. Each set of ports has a record of its own, so that
/// instances with different files do not overwrite each other for ever.
const BROKERS: &str = "brokers";

/// Counts the presences that the process has written to either cluster.
static RENEWALS: AtomicU64 = AtomicU64::new(0);

/// The work of one instance at one cluster.
pub(crate) struct Follower<'a> {
    instance: &'a Instance,
    side: usize,
    pair_id: String,
    replication_factor: i16,
    connected: Option<(Cluster, StateTopic)>,
    view: StateView,
    /// When the last renewal began, and what it has confirmed.
    renewed: Option<(Instant, Option<Order>)>,
    offer_read_at: Option<Instant>,
    /// The ids of the brokers at the last listing.
    listed: Vec<i32>,
    /// The broker ids that the state topic has for this instance's ports.
    stored_numbering: Option<Numbering>,
    has_taken_over_usage: bool,
    /// The term at the last read.
    term: Option<Term>,
}

impl<'a> Follower<'a> {
    pub(crate) fn new(instance: &'a Instance, side: usize, pair_id: String, replication_factor: i16) -> Self {
        let view = StateView::of_gateways();
        Self {
            instance,
            side,
            pair_id,
            replication_factor,
            connected: None,
            view,
            renewed: None,
            offer_read_at: None,
            listed: Vec::new(),
            stored_numbering: None,
            has_taken_over_usage: false,
            term: None,
        }
    }

    /// Works forever.
    pub(crate) async fn run(&mut self) {
        let (instance, mut failure) = (self.instance, LastFailure::default());
        let cluster = &instance.clusters[self.side].alias;
        loop {
            let error = match timeout(ATTEMPT_LIMIT, Box::pin(self.attempt())).await {
                Ok(Ok(())) => None,
                Ok(Err(error)) => {
                    if matches!(error, StateError::Client(ClientError::OtherCluster { .. })) {
                        (self.connected, self.view) = (None, StateView::of_gateways());
                    }
                    Some(error.to_string())
                }
                Err(_) => Some(format!("it did not answer within {ATTEMPT_LIMIT:?}")),
            };
            if let Some(error) = error.as_ref().and_then(|error| failure.news(error)) {
                warn!(cluster, error, "the gateway cannot use the state topic of this cluster, retrying");
            } else if error.is_none() && failure.end() {
                info!(cluster, "the gateway can use the state topic of this cluster again");
            }
            instance.number_brokers();
            // This also closes the gate once the lease has expired.
            let is_switching = instance.traffic.update(|agreement, _| agreement.is_switching());
            sleep(if is_switching && error.is_none() { SWITCH_INTERVAL } else { POLL_INTERVAL }).await;
        }
    }

    async fn attempt(&mut self) -> Result<(), StateError> {
        let (cluster, topic) = self.connect().await?;
        self.read(&cluster, &topic).await?;
        let traffic = &self.instance.traffic;
        let confirmed = traffic.update(|agreement, _| agreement.confirm(traffic.writes()));
        let is_due = self.renewed.is_none_or(|(at, _)| at.elapsed() >= LeaseTerms::GATEWAY.renewal_interval);
        if is_due
            || self.renewed.is_some_and(|(_, written)| written != confirmed)
            || traffic.current_route().is_none()
        {
            // A renewal matters more, and the list stays as it was.
            drop(timeout(LISTING_LIMIT, self.list(&cluster)).await);
            self.instance.number_brokers();
            let (began, began_at) = (Instant::now(), traffic.now());
            self.write(&topic, confirmed, false).await?;
            self.read(&cluster, &topic).await?;
            traffic.update(|agreement, now| agreement.on_renewed(self.side, began_at, now));
            self.renewed = Some((began, confirmed));
        }
        Ok(())
    }

    async fn connect(&mut self) -> Result<(Cluster, StateTopic), StateError> {
        if let Some(connected) = &self.connected {
            return Ok(connected.clone());
        }
        let config = &self.instance.clusters[self.side].config;
        // A connection that has gone silent is replaced as soon as an attempt is given up.
        let cluster = Cluster::connect(ClientConfig {
            request_timeout: config.request_timeout.min(ATTEMPT_LIMIT),
            ..config.clone()
        })
        .await?;
        let topic = StateTopic::open(cluster.clone(), self.replication_factor, None).await?;
        Ok(self.connected.insert((cluster, topic)).clone())
    }

    async fn read(&mut self, cluster: &Cluster, topic: &StateTopic) -> Result<(), StateError> {
        if let Err(error) = topic.catch_up(&mut self.view, Isolation::OutsideTransactions).await {
            // Somebody may have deleted the topic.
            if !StateTopic::of(cluster.clone()).exists().await? {
                self.connected = None;
            }
            return Err(error);
        }
        let mut by_owner = BTreeMap::<&str, Vec<_>>::new();
        for record in self.view.state.iter() {
            if let (Key::Setting { flow, name }, Value::Setting(setting)) = record
                && is_owner(flow)
            {
                by_owner.entry(flow).or_default().push((name, &setting.value));
            }
        }
        let records = by_owner.remove(owner_of(&self.pair_id).as_str()).unwrap_or_default();
        let numberings = by_owner.remove(owner_of(BROKERS).as_str()).unwrap_or_default();
        let numberings = BTreeMap::from_iter(
            numberings
                .into_iter()
                .filter_map(|(ports, text)| Some((ports, serde_json::from_str(text).ok()?))),
        );
        self.stored_numbering = numberings.get(&self.instance.addresses.id_ranges()).cloned();
        // After a change of the ports, brokers keep their ids as far as possible.
        self.instance.clusters[self.side]
            .on_stored(self.stored_numbering.clone().or_else(|| numberings.into_values().next()));
        let active = match self
            .view
            .state
            .get(&Key::Setting { flow: self.pair_id.clone(), name: Placement::RECORD.to_owned() })
        {
            Some(Value::Setting(setting)) => {
                serde_json::from_str(&setting.value).ok().and_then(Stored::into_placement)
            }
            _ => None,
        };
        let (side, traffic) = (self.side, &self.instance.traffic);
        traffic.update(|agreement, _| {
            let others = by_owner.into_values().filter(|_| agreement.route().is_none());
            let others = others.map(|records| Records::default().updated(records)).collect();
            agreement.on_other_pairs(side, others);
            agreement.on_read(side, agreement.board().0[side].updated(records), active, cluster.cluster_id())
        });
        if !std::mem::replace(&mut self.has_taken_over_usage, true) {
            self.take_over_usage();
        }
        // A client that reconnects after a switch may be refused at an instance that has never seen it log in.
        let term = traffic.current_route().map(|(route, _)| route.term());
        if std::mem::replace(&mut self.term, term) != term {
            lock(&self.instance.clients).merge(self.board().clients(unix_ms()));
        }
        Ok(())
    }

    fn board(&self) -> Board {
        self.instance.traffic.look(|agreement, _| agreement.board().clone())
    }

    fn take_over_usage(&self) {
        let board = self.board();
        let (mut others, clients) = (board.usage(unix_ms()), board.clients(unix_ms()));
        lock(&self.instance.clients).merge(clients);
        // An earlier standby must not limit what clients are offered.
        others.offers.retain(|alias, _| self.instance.clusters.iter().any(|one| one.alias == *alias));
        lock(&self.instance.usage).merge(others, unix_ms());
    }

    /// Lists the brokers, and names the topics that clients have used by id, which an operation needs with the next confirmation.
    async fn list(&mut self, cluster: &Cluster) -> Result<(), ClientError> {
        let (instance, brokers) = (self.instance, &self.instance.clusters[self.side]);
        brokers.refresh(cluster).await?;
        if std::mem::replace(&mut self.listed, brokers.ids()) != self.listed {
            self.offer_read_at = None;
        }
        if let Some((route, _)) =
            instance.traffic.current_route().filter(|(route, _)| route.cluster() == brokers.alias)
        {
            let (used, withheld) = (lock(&instance.usage).unnamed(), route.unnamed_topics());
            if !used.is_empty() || !withheld.is_empty() {
                let metadata = cluster.refresh(None).await?;
                lock(&instance.usage).name_topics(&used, &metadata, unix_ms());
                route.name_topics(&withheld, metadata.topics.iter().map(|(name, topic)| (name, topic.id)));
            }
        }
        if self.offer_read_at.is_none_or(|at| at.elapsed() >= OFFER_INTERVAL) {
            // A broker that does not answer must not delay every renewal.
            self.offer_read_at = Some(Instant::now());
            match brokers.offer(cluster).await {
                Some(offer) => lock(&instance.usage).set_offer(&brokers.alias, offer),
                None => self.offer_read_at = None,
            }
            let metadata = cluster.refresh(None).await?;
            brokers.own_topics.on_listed(metadata.topics.iter().map(|(name, topic)| (name, topic.id)));
            if let Some(Ok(bytes)) =
                cluster.describe_shared_config("socket.request.max.bytes").await?.map(|text| text.parse())
            {
                brokers.largest_request.store(bytes, Ordering::Relaxed);
            }
        }
        Ok(())
    }

    /// The presence comes last, so that whoever reads a confirmation has also read what the clients have used until then.
    async fn write(
        &self,
        topic: &StateTopic,
        confirmed: Option<Order>,
        is_stopped: bool,
    ) -> Result<(), StateError> {
        let (instance, side) = (self.instance, self.side);
        let (Renewal { mut written, gone, .. }, mut presence) =
            instance.traffic.update(|agreement, now| (agreement.renewal(side, now), agreement.presence(now)));
        if !gone.is_empty() {
            self.take_over_usage();
        }
        let (board, mut own) = (self.board(), lock(&instance.usage).records(&instance.name, unix_ms()));
        own.extend(lock(&instance.clients).records(&instance.name, unix_ms()));
        written
            .extend(own.iter().filter(|record| !board.0[side].has(record)).map(|record| (**record).clone()));
        lock(&instance.clients).describe(&mut presence);
        presence.has_served =
            !lock(&instance.usage).is_unused() || board.presences().values().any(|one| one.has_served);
        presence.held_ms = i64::try_from(instance.traffic.held_for().as_millis()).unwrap_or(i64::MAX);
        presence.doubt = instance.traffic.look(Agreement::doubt);
        (presence.renewal, presence.confirmed, presence.is_stopped) =
            (RENEWALS.fetch_add(1, Ordering::Relaxed), confirmed, is_stopped);
        (presence.address, presence.connections, presence.clients) =
            (instance.address.clone(), instance.counters.connections(), instance.counters.busiest_clients());
        for brokers in &instance.clusters {
            let ids = brokers.ids_without_port();
            presence.brokers_without_port.extend((!ids.is_empty()).then(|| (brokers.alias.clone(), ids)));
        }
        written.push(presence.record(&instance.name));
        let key = |name| Key::Setting { flow: owner_of(&self.pair_id), name };
        let record = |key: Key, value: String| {
            (key, Value::Setting(Setting { value, at_ms: presence.at_ms, ..Setting::default() }))
        };
        let removed =
            Vec::from_iter(gone.iter().flat_map(|instance| board.0[side].names_of(instance)).map(key));
        let numbering = Some(instance.clusters[side].shown.numbering())
            .filter(|now| !now.is_empty() && self.stored_numbering.as_ref() != Some(now))
            .and_then(|now| serde_json::to_string(&now).ok())
            .map(|text| {
                record(Key::Setting { flow: owner_of(BROKERS), name: instance.addresses.id_ranges() }, text)
            });
        let written = written.into_iter().map(|(name, text)| record(key(name), text));
        topic.write_and_remove(&Vec::from_iter(numbering.into_iter().chain(written)), &removed).await
    }

    /// Says that the instance has no clients any more, so that no move waits for it.
    pub(crate) async fn sign_off(&self) {
        let (Some((_, topic)), Some((_, confirmed))) = (&self.connected, self.renewed) else { return };
        if !matches!(timeout(LAST_WRITE_LIMIT, self.write(topic, confirmed, true)).await, Ok(Ok(()))) {
            let cluster = &self.instance.clusters[self.side].alias;
            warn!(
                cluster,
                "failed to store that this instance has stopped, so a move within the next minutes may wait 8 s for it"
            );
        }
    }
}

//! What readiness, operations and REST need to know about the gateway of a flow's pair.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::Serialize;
use strait_failover::differences::GATEWAY_DOWN;
use strait_failover::gateways::{Board, Directive, Phase, Presence, Refusal, Usage};
use strait_health::facts::GatewayFacts;
use strait_replicator_core::group::{GroupChoice, GroupKind, GroupSelection};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use utoipa::ToSchema;

use super::way_back::selection_of;
use super::{FailoverContext, acceptances};

/// The default of `groups_exclude` has this pattern, as in MirrorMaker 2, because the offsets of such a group are useless once it has ended.
const CONSOLE_CONSUMERS: &str = "console-consumer-.*";

/// The gateway of a pair of clusters.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct GatewayStatus {
    /// The cluster to which the instances are told to forward.
    pub cluster: String,
    /// The term of the move in which the gateway last changed clusters.
    pub term: u64,
    pub phase: Phase,
    /// Empty if all have been stopped.
    pub instances: Vec<GatewayInstance>,
    /// The topics that its clients have used within the last hour.
    pub topics: Vec<String>,
    /// The same for groups.
    pub groups: Vec<String>,
    /// The transactional ids that its clients have used within the last week.
    pub transactional_ids: Vec<String>,
    /// The clients that the instances have turned away within the last 15 minutes, the latest first; at most 20 for each instance.
    pub refusals: Vec<Refusal>,
    /// The logins that worked before the last switch, and that the cluster has refused ever since, each with the reason.
    pub lockouts: Vec<String>,
}

/// The records of a gateway that clients may depend on.
pub(super) struct KnownGateway {
    pub(super) board: Board,
    pub(super) directive: Directive,
    /// There is at least one, which may have stopped.
    pub(super) presences: BTreeMap<String, Presence>,
    pub(super) now_ms: i64,
}

/// One process of a gateway, as it last described itself.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct GatewayInstance {
    pub name: String,
    /// The bootstrap address that it advertises.
    pub address: String,
    /// Milliseconds since 1970, by its own clock.
    pub seen_at_ms: i64,
    /// It has not renewed its presence for 8 s, so the other fields may be outdated.
    pub is_silent: bool,
    /// The cluster to which it forwards. Null while it does not know where clients work.
    pub cluster: Option<String>,
    /// The clusters that it can reach.
    pub reaches: Vec<String>,
    /// By cluster: the brokers for which `gateway.broker_ids` has no id left. Clients cannot reach them.
    pub brokers_without_port: BTreeMap<String, Vec<i32>>,
    pub connections: usize,
    /// The connections of each client id, for the 20 with the most.
    pub clients: BTreeMap<String, usize>,
}

impl GatewayInstance {
    fn new(name: String, presence: Presence, now_ms: i64) -> Self {
        let is_silent = !presence.is_recent_at(now_ms);
        let Presence { address, at_ms, cluster, reaches, brokers_without_port, connections, clients, .. } =
            presence;
        Self {
            name,
            address,
            seen_at_ms: at_ms,
            is_silent,
            cluster,
            reaches: Vec::from_iter(reaches),
            brokers_without_port,
            connections,
            clients,
        }
    }
}

impl KnownGateway {
    /// The instances that have neither stopped nor become silent.
    pub(super) fn reporting(&self) -> impl Iterator<Item = &Presence> {
        self.presences.values().filter(|one| !one.is_stopped && one.is_recent_at(self.now_ms))
    }

    fn refusals(&self) -> Vec<Refusal> {
        let mut all = Vec::from_iter(self.reporting().flat_map(|one| one.refusals.clone()));
        all.sort_by_key(|one| Reverse(one.last_at_ms));
        all
    }

    fn lockouts(&self) -> Vec<String> {
        self.board.clients(self.now_ms).lockouts_in(self.directive.term)
    }

    pub(super) fn status(&self) -> (GatewayStatus, Usage) {
        let running = self.presences.clone().into_iter().filter(|(_, presence)| !presence.is_stopped);
        let usage = self.board.usage(self.now_ms);
        let [topics, groups, transactional_ids] = [&usage.topics, &usage.groups, &usage.transactional_ids]
            .map(|names| names.keys().cloned().collect());
        let status = GatewayStatus {
            cluster: self.directive.cluster.clone(),
            term: self.directive.term.number(),
            phase: self.directive.phase,
            instances: running
                .map(|(name, presence)| GatewayInstance::new(name, presence, self.now_ms))
                .collect(),
            topics,
            groups,
            transactional_ids,
            refusals: self.refusals(),
            lockouts: self.lockouts(),
        };
        (status, usage)
    }

    /// It leaves out the names that clients use, of which there may be very many.
    pub(super) fn health(&self, flow: &Flow) -> GatewayFacts {
        let (cluster, refusals) = (self.directive.cluster.clone(), self.refusals());
        let refused = |is_lasting| {
            let chosen = refusals.iter().filter(|one| one.is_lasting_at(self.now_ms) == is_lasting);
            chosen.map(Refusal::to_string).collect()
        };
        let holding = self.reporting().max_by_key(|one| one.served_at_ms());
        GatewayFacts {
            outgoing_flow: if cluster == flow.source { flow.id() } else { flow.reversed().id() },
            cluster,
            served_at_ms: self.presences.values().map(Presence::served_at_ms).max().unwrap_or_default(),
            holds_because: holding
                .map(|one| one.doubt.clone().unwrap_or_else(|| "a move holds them".to_owned())),
            lockouts: self.lockouts(),
            lasting_refusals: refused(true),
            past_refusals: refused(false),
        }
    }
}

impl FailoverContext {
    /// The gateway of a flow's pair, unless no client can depend on it.
    pub(super) fn known_gateway(&self, flow: &Flow) -> Result<Option<KnownGateway>, String> {
        let (board, now_ms) = (self.control.gateway_board(flow), unix_ms());
        let given_up = [flow.id(), flow.reversed().id()]
            .map(|id| acceptances::stored(self, &id).get(GATEWAY_DOWN).map(|acceptance| acceptance.at_ms));
        let presences = board.counted_presences(given_up[0].max(given_up[1]), now_ms);
        if presences.is_empty() {
            return Ok(None);
        }
        let directive = board.directive().map_err(|damaged| damaged.to_string())?;
        Ok(directive.map(|directive| KnownGateway { board, directive, presences, now_ms }))
    }

    /// The same, with what its clients have used.
    pub(super) fn gateway_of(&self, flow: &Flow) -> Result<Option<(GatewayStatus, Usage)>, String> {
        Ok(self.known_gateway(flow)?.map(|gateway| gateway.status()))
    }
}

/// Why the clients of a gateway cannot move along a flow, and what to do.
pub(super) fn obstacle_to_move(flow: &Flow) -> Option<String> {
    flow.obstacle_to_gateway().map(|found| {
        format!("{found}. Remove that key and recopy those topics, or take the clients off the gateway, stop it, and run `strait repair accept {} {GATEWAY_DOWN}`", flow.id())
    })
}

/// Those of `topics` that the flow does not copy with equal names, offsets and schema ids, each with what completes "The topic ...".
pub(super) fn unfit_topics<'a>(
    flow: &Flow,
    topics: impl IntoIterator<Item = &'a String>,
) -> BTreeMap<String, String> {
    let selection = selection_of(flow).ok();
    let reason = |topic: &str| {
        let Some(selection) = selection.as_ref().filter(|selection| selection.moves(topic)) else {
            return Some(format!("is not copied to {}", flow.target));
        };
        match selection.policy.remote_topic(flow.name_of_source(), topic) {
            remote if remote != topic => Some(format!("is called {remote} at {}", flow.target)),
            _ if flow.translated_parts(topic).is_some() => {
                Some(format!("has other schema ids at {}", flow.target))
            }
            _ => (!flow.keeps_offsets(topic)).then(|| format!("has other offsets at {}", flow.target)),
        }
    };
    topics.into_iter().filter_map(|topic| Some((topic.clone(), reason(topic)?))).collect()
}

/// The groups of a gateway's clients that a move carries across, and those that the operator has excluded.
pub(super) fn synced_groups(flow: &Flow, usage: &Usage) -> (Vec<String>, Vec<String>) {
    let mut excluded = flow.excluded_groups();
    excluded.retain(|pattern| pattern.trim() != CONSOLE_CONSUMERS);
    let selection = GroupSelection::new(&flow.groups, &excluded).ok();
    let is_synced = |id: &String| {
        selection
            .as_ref()
            .is_some_and(|selection| selection.choose(id, GroupKind::CommitsOffsets) == GroupChoice::Sync)
    };
    usage.groups.keys().cloned().partition(is_synced)
}

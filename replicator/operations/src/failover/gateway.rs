//! What readiness, operations and REST need to know about the gateway of a flow's pair.

use std::collections::BTreeMap;

use serde::Serialize;
use strait_failover::gateways::{Phase, Presence, Usage};
use strait_replicator_core::group::{GroupChoice, GroupKind, GroupSelection};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use utoipa::ToSchema;

use super::FailoverContext;
use super::way_back::selection_of;

/// The gateway of a pair of clusters.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct GatewayStatus {
    /// The cluster to which the instances are told to forward.
    pub cluster: String,
    /// The term of the move in which the gateway last changed clusters.
    pub term: u64,
    pub phase: Phase,
    /// Empty if the last one was stopped within the last 15 minutes.
    pub instances: Vec<GatewayInstance>,
    /// The topics that its clients have used within the last hour.
    pub topics: Vec<String>,
    /// The same for groups.
    pub groups: Vec<String>,
    /// The transactional ids that its clients have used within the last week.
    pub transactional_ids: Vec<String>,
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

impl FailoverContext {
    /// The gateway of a flow's pair, unless no instance has been running lately.
    pub(super) fn gateway_of(&self, flow: &Flow) -> Result<Option<(GatewayStatus, Usage)>, String> {
        let (board, now_ms) = (self.control.gateway_board(flow), unix_ms());
        let mut presences = board.presences();
        presences.retain(|_, presence| presence.counts_at(now_ms));
        if presences.is_empty() {
            return Ok(None);
        }
        let running = presences.into_iter().filter(|(_, presence)| !presence.is_stopped);
        let instances =
            Vec::from_iter(running.map(|(name, presence)| GatewayInstance::new(name, presence, now_ms)));
        let Some(directive) = board.directive().map_err(|damaged| damaged.to_string())? else {
            return Ok(None);
        };
        let usage = board.usage(now_ms);
        let [topics, groups, transactional_ids] = [&usage.topics, &usage.groups, &usage.transactional_ids]
            .map(|names| names.keys().cloned().collect());
        let (cluster, term, phase) = (directive.cluster, directive.term.number(), directive.phase);
        Ok(Some((
            GatewayStatus { cluster, term, phase, instances, topics, groups, transactional_ids },
            usage,
        )))
    }
}

/// Why the clients of a gateway cannot move along a flow, and what to do.
pub(super) fn obstacle_to_move(flow: &Flow) -> Option<String> {
    flow.obstacle_to_gateway().map(|found| {
        format!("{found}. Remove that key and recopy those topics, or take the clients off the gateway and stop it 15 minutes before the move")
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

/// The groups of a gateway's clients that the flow syncs, and the others.
pub(super) fn synced_groups(flow: &Flow, usage: &Usage) -> (Vec<String>, Vec<String>) {
    let selection = GroupSelection::new(&flow.groups, &flow.excluded_groups()).ok();
    let is_synced = |id: &String| {
        selection
            .as_ref()
            .is_some_and(|selection| selection.choose(id, GroupKind::CommitsOffsets) == GroupChoice::Sync)
    };
    usage.groups.keys().cloned().partition(is_synced)
}

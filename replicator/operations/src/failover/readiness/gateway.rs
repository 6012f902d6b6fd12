//! Gathers what would keep the clients of a gateway from continuing at a flow's target.

use std::collections::BTreeSet;

use strait_client::Cluster;
use strait_failover::readiness::facts::{GatewayFacts, Known};
use strait_replicator_flow::configuration::{Flow, Offsets};

use super::acls::logins;
use super::bypass;
use super::clusters::Clusters;
use crate::failover::FailoverContext;
use crate::failover::gateway::{GatewayInstance, synced_groups, unfit_topics};

/// `None` unless a gateway forwards to the flow's source.
pub(super) async fn look(
    context: &FailoverContext,
    clusters: &Clusters,
    flow: &Flow,
) -> Option<Known<GatewayFacts>> {
    let outdated = context.control.instances_of_retired_pairs(&flow.source);
    if flow.offsets == Offsets::Same && !outdated.is_empty() {
        let instances = outdated.join(", ");
        return Some(Err(format!(
            "these gateway instances still run for a retired cluster, and would not follow a move: {instances}"
        )));
    }
    let known = match context.known_gateway(flow).transpose()? {
        Ok(known) => Some(known).filter(|known| known.directive.cluster == flow.source)?,
        Err(reason) => return Some(Err(reason)),
    };
    let ((gateway, usage), clients) = (known.status(), known.board.clients(known.now_ms));
    let (mut unfit, (_, mut unsynced_groups)) =
        (unfit_topics(flow, &gateway.topics), synced_groups(flow, &usage));
    let all_unfit = unfit.len();
    // A topic that was deleted, and a group that has no members any more, keep nobody from moving.
    if !unfit.is_empty() || !unsynced_groups.is_empty() {
        let names = Vec::from_iter(unfit.keys().cloned());
        if let Ok((topics, groups)) = clusters.ask(&flow.source, |source| in_use(source, &names)).await {
            unfit.retain(|topic, _| topics.contains(topic));
            unsynced_groups.retain(|group| groups.contains(group));
        }
    }
    let scram_users = match clients.logins().keys().any(|login| login.mechanism().starts_with("SCRAM")) {
        true => clusters.ask(&flow.target, logins).await,
        false => Ok(BTreeSet::new()),
    };
    let bypassing_members = Box::pin(bypass::look(context, clusters, flow, (&known, &usage))).await;
    let names = |is_named: &dyn Fn(&GatewayInstance) -> bool| {
        gateway.instances.iter().filter(|one| is_named(one)).map(|one| one.name.clone()).collect()
    };
    let running = gateway.instances.iter().filter(|one| !one.is_silent);
    let without_port = running
        .flat_map(|one| &one.brokers_without_port)
        .flat_map(|(cluster, ids)| ids.iter().map(|id| (cluster.clone(), *id)));
    let term = context.control.placement(flow).ok().flatten().map_or(0, |record| record.term());
    Some(Ok(GatewayFacts {
        instances: gateway.instances.len(),
        silent_instances: names(&|one| one.is_silent),
        cut_off_instances: names(&|one| !one.is_silent && !one.reaches.contains(&flow.target)),
        brokers_without_port: Vec::from_iter(BTreeSet::from_iter(without_port)),
        topics: gateway.topics.len() - (all_unfit - unfit.len()),
        unfit_topics: unfit.into_iter().collect(),
        obstacle: flow.obstacle_to_gateway(),
        unsynced_groups,
        seen_at_ms: known.presences.values().map(|one| one.at_ms).max().unwrap_or_default(),
        clients,
        mapped_users: known.board.mapped_users(),
        scram_users,
        bypassing_members,
        certificates: known.reporting().flat_map(|one| one.certificates.clone()).collect(),
        has_transactional_ids: !usage.transactional_ids.is_empty(),
        has_overflowed: usage.overflowed_at_ms.is_some(),
        next_term: term.max(gateway.term).saturating_add(1),
    }))
}

/// Those of `topics` that exist, and the consumer groups that may have members.
async fn in_use(cluster: Cluster, topics: &[String]) -> Known<(BTreeSet<String>, BTreeSet<String>)> {
    let metadata = cluster.refresh(Some(topics)).await.map_err(|error| error.to_string())?;
    let groups = cluster.list_groups().await.map_err(|error| error.to_string())?;
    let groups = groups.into_iter().filter(|group| {
        group.is_of_consumers() && !strait_replicator_flow::flow::IDLE_STATES.contains(&group.state.as_str())
    });
    Ok((
        topics.iter().filter(|topic| metadata.topics.contains_key(*topic)).cloned().collect(),
        groups.map(|group| group.group_id).collect(),
    ))
}

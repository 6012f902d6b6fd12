//! Finds the members of a gateway's groups that connect directly to the brokers. A coordinator lists all members, and the gateway notes
//! those that it has seen.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use strait_client::Cluster;
use strait_failover::gateways::Usage;
use strait_failover::readiness::facts::Known;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;

use super::clusters::Clusters;
use crate::failover::FailoverContext;
use crate::failover::gateway::{KnownGateway, synced_groups};
use crate::failover::members::{self, Members};
use crate::wait::Wait;

/// An instance stores a new member with its next renewal, which the daemon then has to read.
const REPORT_LIMIT: Duration = Duration::from_secs(3);
const REPORT_INTERVAL: Duration = Duration::from_millis(750);

/// By member id: its group, and its client id with its host.
type Described = BTreeMap<String, (String, String)>;

/// By group: each such member as its client id and host.
pub(super) async fn look(
    context: &FailoverContext,
    clusters: &Clusters,
    flow: &Flow,
    (gateway, usage): (&KnownGateway, &Usage),
) -> Known<BTreeMap<String, Vec<String>>> {
    let (groups, _) = synced_groups(flow, usage);
    // Without its source, a flow can only fail over, and no member remains there.
    if groups.is_empty() || context.status.cluster_failure(&flow.source).is_some() {
        return Ok(BTreeMap::new());
    }
    let mut unseen = clusters.ask(&flow.source, |source| described(source, &groups)).await?;
    unseen.retain(|id, _| !usage.members.contains_key(id));
    if !unseen.is_empty() {
        // The gateway sees a seat only with the next heartbeat of its client.
        let arrival = gateway
            .board
            .arrival(gateway.directive.arrival.as_ref())
            .map_err(|damaged| damaged.to_string())?;
        let seats = BTreeSet::from_iter(arrival.seats.values().flat_map(|seats| seats.members.values()));
        unseen.retain(|id, _| !seats.contains(id));
    }
    let wait = Wait::every(REPORT_INTERVAL).at_most(REPORT_LIMIT);
    while !unseen.is_empty() && wait.pause().await {
        let seen = context.control.gateway_board(flow).usage(unix_ms()).members;
        unseen.retain(|id, _| !seen.contains_key(id));
    }
    let mut by_group = BTreeMap::<String, Vec<String>>::new();
    unseen.into_values().for_each(|(group, member)| by_group.entry(group).or_default().push(member));
    Ok(by_group)
}

async fn described(cluster: Cluster, groups: &[String]) -> Known<Described> {
    let mut all = Described::new();
    for (group, members) in members::of(&cluster, groups).await.map_err(|error| error.to_string())? {
        let mut add = |id, client_id, host: String| {
            all.insert(id, (group.clone(), format!("{client_id} at {}", host.trim_start_matches('/'))));
        };
        match members {
            // The gateway learns the id of a member only when its rebalance ends.
            Members::Classic(classic) if classic.state == "PreparingRebalance" => {}
            Members::Classic(classic) => {
                classic.members.into_iter().for_each(|one| add(one.member_id, one.client_id, one.client_host))
            }
            Members::Consumer(members) => {
                members.into_iter().for_each(|one| add(one.member_id, one.client_id, one.client_host))
            }
        }
    }
    Ok(all)
}

//! Reads what a flow's syncs do not look at: the groups that only its target has, and the quotas that it does not copy. Only a look on
//! request does that.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::Cluster;
use strait_failover::readiness::facts::{GroupTopics, Known, Quotas, UnsyncedFacts};
use strait_replicator_core::group::{GroupChoice, GroupSelection};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::{client_quotas, group_kind};

use super::clusters::Clusters;

/// `copied` has the remote topic of each topic of applications.
pub(super) async fn look(
    clusters: &Clusters,
    flow: &Flow,
    copied: &BTreeMap<String, String>,
) -> UnsyncedFacts {
    let (groups, at_source, at_target) = tokio::join!(
        groups(clusters, flow, copied),
        clusters.ask(&flow.source, quotas),
        clusters.ask(&flow.target, quotas)
    );
    UnsyncedFacts { groups, quotas: at_source.ok().zip(at_target.ok()).map(Into::into) }
}

async fn quotas(cluster: Cluster) -> Known<Quotas> {
    client_quotas(&cluster).await.map_err(|error| error.to_string())
}

async fn groups(
    clusters: &Clusters,
    flow: &Flow,
    copied: &BTreeMap<String, String>,
) -> Known<[GroupTopics; 2]> {
    let selection =
        GroupSelection::new(&flow.groups, &flow.excluded_groups()).map_err(|error| error.to_string())?;
    let sources = BTreeMap::from_iter(copied.iter().map(|(topic, remote)| (remote, topic)));
    let at_target = clusters.ask(&flow.target, async |cluster| {
        let listed = cluster.list_groups().await.map_err(|error| error.to_string())?.into_iter();
        let selected =
            listed.filter(|group| selection.choose(&group.group_id, group_kind(group)) == GroupChoice::Sync);
        // A shared cluster also lists groups that Strait may not describe.
        Ok(topics_of(&cluster, selected.map(|group| group.group_id).collect()).await?.into_iter().flatten())
    });
    let at_target = at_target.await?.flatten();
    let at_target = GroupTopics::from_iter(
        at_target.filter_map(|(id, remote)| Some((id, (*sources.get(&remote)?).clone()))),
    );
    let ids = BTreeSet::from_iter(at_target.iter().map(|(id, _)| id.clone()));
    let at_source =
        clusters.ask(&flow.source, async |cluster| topics_of(&cluster, Vec::from_iter(ids)).await).await?;
    Ok([at_source.into_iter().collect::<Known<Vec<_>>>()?.into_iter().flatten().collect(), at_target])
}

/// The topics in which each of these groups has an offset.
async fn topics_of(cluster: &Cluster, ids: Vec<String>) -> Known<Vec<Known<GroupTopics>>> {
    let committed = cluster.committed_offsets(&ids).await.map_err(|error| error.to_string())?;
    let topics = committed.into_iter().map(|(id, offsets)| {
        let offsets = offsets.map_err(|error| format!("group {id}: {error}"))?.into_iter();
        let read =
            offsets.filter(|(_, partitions)| partitions.values().any(|committed| committed.offset >= 0));
        Ok(read.map(|(topic, _)| (id.clone(), topic)).collect())
    });
    Ok(topics.collect())
}

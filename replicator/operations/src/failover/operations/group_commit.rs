//! Commits the offsets of groups at one cluster.

use std::collections::BTreeMap;

use strait_client::{Cluster, CommittedOffset, CommittedOffsets};
use strait_failover::group_round::Commits;

use super::outcome::NotDone;

pub(super) async fn commit(cluster: &Cluster, alias: &str, commits: &Commits) -> Result<(), NotDone> {
    match commit_each(cluster, alias, commits).await?.pop_first() {
        None => Ok(()),
        Some((group, error)) => {
            Err(NotDone::not_yet(format!("{alias} refuses the offsets of group {group}: {error}")))
        }
    }
}

/// Returns the groups whose offsets the cluster has refused, each with the error.
pub(super) async fn commit_each(
    cluster: &Cluster,
    alias: &str,
    commits: &Commits,
) -> Result<BTreeMap<String, String>, NotDone> {
    if commits.is_empty() {
        return Ok(BTreeMap::new());
    }
    let mut requests = BTreeMap::<String, CommittedOffsets>::new();
    for (group, offsets) in commits {
        let request = requests.entry(group.clone()).or_default();
        for ((topic, partition), (offset, metadata)) in offsets.clone() {
            request
                .entry(topic)
                .or_default()
                .insert(partition, CommittedOffset { offset, leader_epoch: -1, metadata });
        }
    }
    let answers = cluster
        .group_committer()
        .commit(&requests)
        .await
        .map_err(|error| NotDone::at_cluster(alias, &error))?;
    let refusals = answers.into_iter().filter_map(|(group, answer)| {
        let error =
            answer.map_or_else(Some, |results| results.into_iter().find_map(|(_, result)| result.err()))?;
        Some((group, error.to_string()))
    });
    Ok(refusals.collect())
}

//! Commits the offsets of groups at one cluster.

use std::collections::BTreeMap;

use strait_client::{Cluster, CommittedOffset, CommittedOffsets};
use strait_failover::group_round::Commits;

use super::outcome::NotDone;

pub(super) async fn commit(cluster: &Cluster, alias: &str, commits: &Commits) -> Result<(), NotDone> {
    if commits.is_empty() {
        return Ok(());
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
    for (group, answer) in answers {
        let refusal =
            answer.map_or_else(Some, |results| results.into_iter().find_map(|(_, result)| result.err()));
        if let Some(error) = refusal {
            return Err(NotDone::not_yet(format!("{alias} refuses the offsets of group {group}: {error}")));
        }
    }
    Ok(())
}

//! Advances the end offsets of partitions with transaction markers. A partition or a broker that fails does not hold up the others.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use strait_client::Cluster;
use strait_replicator_core::copy::{Identity, Round, RoundOutcome};
use strait_replicator_flow::flow::same_offsets::{leader_ends, send_round};
use tokio::time::Instant;

use super::outcome::NotDone;
use super::progress::{Offsets, Place};

/// A long jump reports its progress this often, which extends the deadline of its step.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);
/// The markers of one request, for all its partitions together.
const MOST_MARKERS: i64 = 20_000;

/// The partitions that are short of their goals after an attempt.
#[derive(Default)]
pub(super) struct Extended {
    /// With the offsets that they lack.
    pub(super) left: Offsets,
    /// The same for those whose markers the cluster will never accept.
    pub(super) refused: Offsets,
    /// With their errors.
    pub(super) failed: BTreeMap<Place, String>,
}

pub(super) async fn extend_all(
    cluster: &Cluster,
    alias: &str,
    goals: &[(Place, i64)],
) -> Result<Extended, NotDone> {
    let metadata = cluster.refresh(None).await.map_err(|error| NotDone::at_cluster(alias, &error))?;
    let (mut by_leader, mut all) = (BTreeMap::<i32, Offsets>::new(), Extended::default());
    for (place, goal) in goals {
        let partition = metadata.topics.get(&place.0).and_then(|topic| topic.partitions.get(&place.1));
        match partition.filter(|partition| partition.leader >= 0) {
            Some(partition) => {
                _ = by_leader.entry(partition.leader).or_default().insert(place.clone(), *goal)
            }
            None => _ = all.failed.insert(place.clone(), "there is no leader".to_owned()),
        }
    }
    let attempts = by_leader
        .into_iter()
        .map(async |(leader, goals)| (extend(cluster, leader, goals.clone()).await, goals));
    for (extended, goals) in join_all(attempts).await {
        match extended {
            Ok(Extended { left, refused, failed }) => {
                all.left.extend(left);
                all.refused.extend(refused);
                all.failed.extend(failed);
            }
            Err(error) => all.failed.extend(goals.into_keys().map(|place| (place, error.clone()))),
        }
    }
    Ok(all)
}

/// Writes markers until each partition has reached its goal, or until it is time to show the progress.
async fn extend(cluster: &Cluster, leader: i32, mut goals: Offsets) -> Result<Extended, String> {
    let connection = &cluster.connection_to(leader).await.map_err(|error| error.to_string())?;
    let began = Instant::now();
    let places: Vec<Place> = goals.keys().cloned().collect();
    let asked = leader_ends(connection, &places).map_err(|error| error.to_string())?;
    let (mut ends, mut failed) = (Offsets::new(), BTreeMap::new());
    for (place, end) in asked.await.map_err(|error| error.to_string())? {
        match end {
            Ok(end) => _ = ends.insert(place, end),
            Err(code) => _ = failed.insert(place, code.to_string()),
        }
    }
    let (identity, mut refused) =
        (Identity { producer_id: 0, producer_epoch: 0 }.for_markers(), Offsets::new());
    loop {
        goals.retain(|place, goal| {
            ends.get(place).is_some_and(|end| end < goal)
                && !refused.contains_key(place)
                && !failed.contains_key(place)
        });
        if goals.is_empty() || began.elapsed() >= PROGRESS_INTERVAL {
            let left = goals.iter().map(|(place, goal)| (place.clone(), goal - ends[place])).collect();
            return Ok(Extended { left, refused, failed });
        }
        let each = MOST_MARKERS / goals.len() as i64;
        let round = |(place, goal): (&Place, &i64)| {
            (
                place.clone(),
                Round { batch: None, markers: (goal - ends[place]).min(each.max(1)), delete_below: None },
            )
        };
        let parts: Vec<_> = goals.iter().map(round).collect();
        let sent = send_round(connection, identity, &parts).map_err(|error| error.to_string())?;
        for ((place, _), outcome) in parts.into_iter().zip(sent.await.map_err(|error| error.to_string())?) {
            let missing = goals[&place] - ends[&place];
            match outcome {
                RoundOutcome::Ended { log_end } if log_end > ends[&place] => _ = ends.insert(place, log_end),
                // A target that takes no markers must not keep the applications out.
                RoundOutcome::Ended { .. } => _ = refused.insert(place, missing),
                RoundOutcome::Refused(code) if code.is_authorization() => _ = refused.insert(place, missing),
                RoundOutcome::Refused(code) | RoundOutcome::BatchRefused(code) => {
                    _ = failed.insert(place, code.to_string())
                }
                RoundOutcome::Unknown => _ = failed.insert(place, "the leader did not answer".to_owned()),
            }
        }
    }
}

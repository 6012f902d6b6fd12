//! Where the logs of both sides start. Translating the starts may read the offset map, so only a look on request does it.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_client::{Cluster, IsolationLevel, ListOffsetsAt};
use strait_failover::readiness::facts::{Known, LogStart};
use strait_failover::{Offsets, Place};
use strait_replicator_core::group::{ByPartition, Translated};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::Direction;
use tokio::time::timeout;

use super::clusters::Clusters;
use crate::failover::FailoverContext;

/// A partition without a leader is not waited for.
const PATIENCE: Duration = Duration::from_millis(500);
const TRANSLATION_LIMIT: Duration = Duration::from_secs(2);

/// `remote` has the remote topic of each partition to compare.
pub(super) async fn look(
    context: &FailoverContext,
    clusters: &Clusters,
    flow: &Flow,
    mut remote: BTreeMap<Place, String>,
) -> Known<Vec<LogStart>> {
    let at_source =
        clusters.ask(&flow.source, |cluster| starts(cluster, remote.keys().cloned().collect())).await?;
    remote.retain(|place, _| at_source.get(place) != Some(&0));
    if remote.is_empty() {
        return Ok(Vec::new());
    }
    let copies = Vec::from_iter(remote.iter().map(|((_, partition), name)| (name.clone(), *partition)));
    let mut questions = ByPartition::<Vec<i64>>::new();
    for ((topic, partition), start) in at_source.iter().filter(|(place, _)| remote.contains_key(*place)) {
        questions.entry(topic.clone()).or_default().insert(*partition, vec![*start]);
    }
    let running = context.flows.get(&flow.id()).ok_or("the flow does not run here")?;
    let limit = context.scale(flow).apply(TRANSLATION_LIMIT);
    let (at_target, translated) = tokio::join!(
        clusters.ask(&flow.target, |cluster| starts(cluster, copies)),
        timeout(limit, running.translator.translate(Direction::ToTarget, questions))
    );
    let translated = translated.map_err(|_| format!("they were not translated within {limit:?}"))?;
    let (at_target, mut translated) = (at_target?, translated.map_err(|_| "the flow has stopped")?);
    let compared = remote.into_iter().map(|((topic, partition), remote_topic)| {
        let answer = translated.get_mut(&topic).and_then(|of_topic| of_topic.get_mut(&partition)?.next());
        LogStart {
            of_active: match answer {
                Some(Translated::Exact(offset) | Translated::NotYetCopied(offset)) => Some(offset),
                _ => None,
            },
            of_standby: at_target.get(&(remote_topic, partition)).copied(),
            is_followed: flow.deletion_delay_ms(&topic).is_some(),
            topic,
        }
    });
    Ok(compared.collect())
}

async fn starts(cluster: Cluster, places: Vec<Place>) -> Known<Offsets> {
    let listed = cluster.list_offsets_within(
        PATIENCE,
        &places,
        ListOffsetsAt::Earliest,
        IsolationLevel::ReadUncommitted,
    );
    let listed = listed.await.map_err(|error| error.to_string())?;
    Ok(listed.into_iter().filter_map(|(place, start)| Some((place, start.ok()?.offset))).collect())
}

//! For topics with `offsets = "same"`: what the target can do, and what their padding will take.

use std::collections::BTreeSet;

use strait_client::{ClientConfig, ClientError, Cluster, ListOffsetsAt};
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::same_offsets::{padding_codec, probe, scratch_topic};
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_replicator_flow::state_topic::{Isolation, StateTopic, StateView};
use strait_wire::batch::{Entry, closed_batches};

use super::padding::{Cost, estimate};
use super::report::{Finding, Level, MatchingTopic};

/// This is the only part of the check that writes: it creates a scratch topic at the target, and deletes it.
pub(super) async fn check(
    flow: &Flow,
    topics: &[MatchingTopic],
    clusters: [&ClientConfig; 2],
) -> Vec<Finding> {
    let topics = Vec::from_iter(topics.iter().filter(|one| flow.keeps_offsets(&one.topic)).cloned());
    let finding = |level, found| Finding::new(level, &flow.id(), "offsets", found);
    let looked = async {
        let (source, target) =
            (Cluster::connect(clusters[0].clone()).await?, Cluster::connect(clusters[1].clone()).await?);
        let scratch = scratch_topic(&format!("check of {}", flow.id()));
        let abilities = probe(&target, &scratch, flow.replication_factor, padding_codec(flow)).await?;
        let translated = translated_topics(flow, &target, &topics).await;
        let cost = estimate(flow, &source, &target, &topics).await;
        Ok::<_, ClientError>((abilities, translated, cost, transactional_topic(&source, &topics).await))
    };
    let (abilities, translated, cost, transactional) = match looked.await {
        Ok(looked) => looked,
        Err(error) => {
            return vec![finding(
                Level::Failure,
                format!("failed to test whether the target can preserve source offsets: {error}"),
            )];
        }
    };
    let fillers = abilities.fillers.as_ref().err().map(|reason| {
        let is_needed = !cost.as_ref().is_ok_and(|cost| cost.deleted_fillers == 0);
        finding(
            if is_needed { Level::Failure } else { Level::Warning },
            format!("partitions that do not begin at offset 0 cannot be copied, because {reason}"),
        )
    });
    let cost = match cost {
        Ok(cost) if cost == Cost::default() => {
            finding(Level::Ok, "no partition needs filler records to preserve its offsets now".to_owned())
        }
        Ok(cost) => finding(Level::Ok, cost.describe(flow)),
        Err(reason) => finding(
            Level::Warning,
            format!("it is unknown how many filler records Strait would write to preserve offsets: {reason}"),
        ),
    };
    let markers = match (&abilities.markers, transactional) {
        (Ok(()), _) => finding(Level::Ok, "the target accepts the transaction markers that Strait writes to preserve the offsets of transactional topics".to_owned()),
        (Err(reason), Some(topic)) => finding(
            Level::Failure,
            format!("{topic} has transactions and cannot be copied, because {reason}"),
        ),
        (Err(reason), None) => finding(
            Level::Warning,
            format!(
                "topics with transactions cannot be copied, and a failover cannot advance the \
                 target's offsets past the source's end, because {reason}; the check cannot rule out that the flow has such topics"
            ),
        ),
    };
    let translated = match translated {
        Ok(topics) => Vec::from_iter(topics.into_iter().map(|topic| {
            let found = format!("{topic} was already copied without preserving its offsets, so its partitions will stop in the state `diverged`");
            finding(Level::Failure, found)
                .with_fix(format!("After the change, run `strait repair recopy {} {topic}`.", flow.id()))
        })),
        Err(reason) => {
            vec![finding(
                Level::Warning,
                format!("the offsets of existing copies were not compared: {reason}"),
            )]
        }
    };
    let with_fix = |finding: Finding, is_refused: bool| match is_refused {
        true => finding.with_fix(
            "If the target cannot allow this, set `offsets = \"translated\"` for such topics.".to_owned(),
        ),
        false => finding,
    };
    let fillers = fillers.map(|fillers| with_fix(fillers, true));
    [cost]
        .into_iter()
        .chain(fillers)
        .chain([with_fix(markers, abilities.markers.is_err())])
        .chain(translated)
        .collect()
}

/// The topics of which the flow has already copied records to other offsets.
async fn translated_topics(
    flow: &Flow,
    target: &Cluster,
    topics: &[MatchingTopic],
) -> Result<BTreeSet<String>, String> {
    let (mut stored, mut view) = (StateTopic::of(target.clone()), StateView::default());
    if stored.exists().await.map_err(|error| error.to_string())? {
        stored
            .catch_up(&mut view, Isolation::OutsideTransactions)
            .await
            .map_err(|error| error.to_string())?;
    }
    let (id, names) = (flow.id(), BTreeSet::from_iter(topics.iter().map(|one| &one.topic)));
    let translated = view.state.iter().filter_map(|entry| match entry {
        (Key::Position { flow, topic, .. }, Value::Position(position))
            if *flow == id && names.contains(topic) =>
        {
            let differs = position.target_offset > 0 && position.target_offset != position.source_offset;
            (differs && position.alignment.is_none()).then(|| topic.clone())
        }
        _ => None,
    });
    Ok(translated.collect())
}

/// A topic that is known to have transactions.
async fn transactional_topic(source: &Cluster, topics: &[MatchingTopic]) -> Option<String> {
    for one in topics {
        if has_transactions(PartitionReader::new(source.clone(), one.topic.clone(), 0)).await {
            return Some(one.topic.clone());
        }
    }
    None
}

/// Whether the partition's last offset belongs to a transaction. The flow itself finds any others before it copies them.
async fn has_transactions(reader: PartitionReader) -> bool {
    let (Ok(Some(leader)), Ok(end)) = (reader.leader().await, reader.offset(ListOffsetsAt::Latest).await)
    else {
        return false;
    };
    let Ok(data) = reader.fetch(&leader, (end - 1).max(0), 1).await else { return false };
    let mut batches = closed_batches(data.records.unwrap_or_default().into_bytes());
    matches!(batches.next(), Some(Ok(Entry::Closed(batch))) if batch.header().attributes.is_transactional())
}

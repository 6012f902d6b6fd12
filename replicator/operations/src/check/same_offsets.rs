//! For topics with `offsets = "same"`: what the target can do, and what their padding will take.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{ClientConfig, ClientError, Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::padding_codec;
use strait_replicator_flow::flow::same_offsets::{probe, scratch_topic};
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_replicator_flow::state_topic::{Isolation, StateTopic, StateView};
use strait_wire::batch::{Compression, Entry, closed_batches};

use super::report::{Finding, Level, MatchingTopic};

/// About what one broker takes, with fillers that are compressed.
const FILLERS_PER_SECOND: u64 = 5_000_000;

/// This is the only part of the check that writes: it creates a scratch topic at the target, and deletes it.
pub(super) async fn check(
    flow: &Flow,
    topics: &[MatchingTopic],
    clusters: [&ClientConfig; 2],
) -> Vec<Finding> {
    let topics: Vec<&MatchingTopic> = topics.iter().filter(|one| flow.keeps_offsets(&one.topic)).collect();
    let finding = |level, found| Finding::new(level, &flow.id(), "offsets", found);
    let looked = async {
        let (source, target) =
            (Cluster::connect(clusters[0].clone()).await?, Cluster::connect(clusters[1].clone()).await?);
        let scratch = scratch_topic(&format!("check of {}", flow.id()));
        let abilities = probe(&target, &scratch, flow.replication_factor, padding_codec(flow)).await?;
        let translated = translated_topics(flow, &target, &topics).await;
        Ok::<_, ClientError>((abilities, translated, needs(&source, &target, &topics).await?))
    };
    let (abilities, translated, (padding, transactional)) = match looked.await {
        Ok(looked) => looked,
        Err(error) => {
            return vec![finding(
                Level::Failure,
                format!("failed to test whether the target can preserve source offsets: {error}"),
            )];
        }
    };
    let tenths_of_bytes = if padding_codec(flow) == Compression::None { 89 } else { 9 };
    let rate =
        Some(flow.padding_rate_limit).filter(|limit| *limit > 0).unwrap_or(u64::MAX).min(FILLERS_PER_SECOND);
    let offsets = padding.unwrap_or(0);
    let (seconds, megabytes) = (offsets.div_ceil(rate), (offsets * tenths_of_bytes).div_ceil(10_000_000));
    let fillers = match &abilities.fillers {
        Ok(()) if padding.is_none() => finding(
            Level::Warning,
            "the target accepts the filler records that preserve offsets, but the amount of padding is \
             unknown, because the source did not report every start offset"
                .to_owned(),
        ),
        Ok(()) if offsets == 0 => finding(
            Level::Ok,
            "the target accepts the filler records that preserve offsets, and no partition needs them now"
                .to_owned(),
        ),
        Ok(()) => finding(
            Level::Ok,
            format!(
                "to preserve offsets, Strait would write {offsets} filler records, which takes about {seconds} \
                 s and uses {megabytes} MB on each replica until they are deleted"
            ),
        ),
        Err(reason) => finding(
            if padding == Some(0) { Level::Warning } else { Level::Failure },
            format!("partitions that do not begin at offset 0 cannot be copied, because {reason}"),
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
    [with_fix(fillers, abilities.fillers.is_err()), with_fix(markers, abilities.markers.is_err())]
        .into_iter()
        .chain(translated)
        .collect()
}

/// The topics of which the flow has already copied records to other offsets.
async fn translated_topics(
    flow: &Flow,
    target: &Cluster,
    topics: &[&MatchingTopic],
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

/// The offsets between the end of each remote partition and the start of its source, and a topic that is known to have transactions.
/// The offsets are `None` if the start of a partition could not be read.
async fn needs(
    source: &Cluster,
    target: &Cluster,
    topics: &[&MatchingTopic],
) -> Result<(Option<u64>, Option<String>), ClientError> {
    let existing = target.refresh(None).await?;
    let (mut places, mut remote_places) = (Vec::new(), Vec::new());
    for one in topics {
        let remote = existing.topics.get(&one.remote_topic);
        for partition in (0..).take(one.partitions) {
            places.push((one.topic.clone(), partition));
            remote_places.extend(
                remote
                    .and_then(|topic| topic.partitions.get(&partition))
                    .map(|_| (one.remote_topic.clone(), partition)),
            );
        }
    }
    let isolation = IsolationLevel::ReadUncommitted;
    let ends = target.list_offsets(&remote_places, ListOffsetsAt::Latest, isolation).await?;
    let ends: BTreeMap<_, _> =
        ends.into_iter().filter_map(|(place, end)| Some((place, end.ok()?.offset))).collect();
    let remote_names: BTreeMap<_, _> = topics.iter().map(|one| (&one.topic, &one.remote_topic)).collect();
    let mut padding = Some(0);
    for ((topic, partition), start) in
        source.list_offsets(&places, ListOffsetsAt::Earliest, isolation).await?
    {
        let end = remote_names.get(&topic).and_then(|remote| ends.get(&((*remote).clone(), partition)));
        let missing =
            start.ok().map(|start| (start.offset - end.copied().unwrap_or(0)).max(0).unsigned_abs());
        padding = padding.zip(missing).map(|(sum, missing)| sum + missing);
    }
    let mut transactional = None;
    for (topic, partition) in places.into_iter().filter(|(_, partition)| *partition == 0) {
        if transactional.is_none()
            && has_transactions(PartitionReader::new(source.clone(), topic.clone(), partition)).await
        {
            transactional = Some(topic);
        }
    }
    Ok((padding, transactional))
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

//! What a change has to ask a flow's source: its topics, partitions and offsets.

use std::time::Duration;

use strait_client::{Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_flow::configuration::{Configuration, Flow, Start};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::wrong;
use crate::control::{Change, Control, ControlError, plan};

/// For questions to a source.
const SOURCE_LIMIT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug)]
pub enum ResetTo {
    Start(Start),
    Offset(i64),
}

impl Control {
    /// Adds the warnings about a change, and which topics it takes in or leaves out if the source answers.
    pub(in crate::control) async fn add_topics(
        &self,
        configuration: &Configuration,
        change: &mut Change,
        (before, after): (Option<&Flow>, Option<&Flow>),
    ) {
        let Some(flow) = before.or(after) else { return };
        change.warnings.extend(after.and_then(|flow| configuration.excess_shards(flow)));
        let is_about_topics = change.settings.iter().any(|setting| !setting.key.starts_with("rate_limit"));
        if is_about_topics
            && let Ok(source) = self.source(configuration, &change.flow, &flow.source).await
            && let Ok(Ok(metadata)) = timeout(SOURCE_LIMIT, source.refresh(None)).await
        {
            let (before, after) = (before.cloned(), after.cloned());
            let compare = move || {
                let topics = plan::topics(&metadata, before.as_ref(), after.as_ref());
                (plan::warnings(&metadata, before.as_ref(), after.as_ref(), &topics), topics)
            };
            if let Ok((warnings, topics)) = spawn_blocking(compare).await {
                change.warnings.extend(warnings);
                change.topics = Some(topics);
            }
        }
    }

    /// A connection to a flow's source: that of the flow, if it runs here.
    pub(in crate::control) async fn source(
        &self,
        configuration: &Configuration,
        id: &str,
        alias: &str,
    ) -> Result<Cluster, ControlError> {
        let is_unchanged =
            self.known().configuration.clusters.get(alias) == configuration.clusters.get(alias);
        if let Some(handle) = self.registry().get(id).filter(|handle| is_unchanged && handle.is_running()) {
            return Ok(handle.source);
        }
        let failed = |reason: String| ControlError::Source { alias: alias.to_owned(), reason };
        let cluster =
            configuration.clusters.get(alias).ok_or_else(|| failed("it is not configured".to_owned()))?;
        match timeout(SOURCE_LIMIT, Cluster::connect(cluster.client_config())).await {
            Ok(connected) => connected.map_err(|error| failed(error.to_string())),
            Err(_) => Err(failed(format!("no answer within {SOURCE_LIMIT:?}"))),
        }
    }
}

/// The partitions that are asked about, all of the topic without a list.
pub(super) async fn existing_partitions(
    source: &Cluster,
    topic: &str,
    asked: Option<&[i32]>,
) -> Result<Vec<i32>, ControlError> {
    let mut metadata = source.metadata().await;
    // The topic may be new, and a new connection knows none.
    if !metadata.topics.contains_key(topic)
        && let Ok(Ok(newer)) = timeout(SOURCE_LIMIT, source.refresh(None)).await
    {
        metadata = newer;
    }
    let known = metadata.topics.get(topic);
    let known = known.ok_or_else(|| {
        wrong(
            "topic",
            topic,
            "a topic of the source; if the topic exists, grant Strait the ACLs Describe and Read on it",
        )
    })?;
    let missing = asked.into_iter().flatten().find(|partition| !known.partitions.contains_key(*partition));
    if let Some(missing) = missing {
        let last = known.partitions.len().saturating_sub(1);
        return Err(wrong("partitions", &missing.to_string(), &format!("0 to {last}")));
    }
    Ok(asked.map_or_else(|| known.partitions.keys().copied().collect(), <[i32]>::to_vec))
}

/// The offsets at which partitions are to resume.
pub(in crate::control) async fn offsets(
    source: &Cluster,
    flow: &Flow,
    (topic, partitions): (&str, &[i32]),
    to: ResetTo,
) -> Result<Vec<(i32, i64)>, ControlError> {
    let places: Vec<(String, i32)> =
        partitions.iter().map(|partition| (topic.to_owned(), *partition)).collect();
    let list = async |at| {
        let listed =
            timeout(SOURCE_LIMIT, source.list_offsets(&places, at, IsolationLevel::from(flow.isolation)))
                .await;
        let failed = |reason: String| ControlError::Source { alias: flow.source.clone(), reason };
        let listed = listed.map_err(|_| failed(format!("no answer within {SOURCE_LIMIT:?}")))?;
        let mut offsets = Vec::new();
        for ((_, partition), found) in listed.map_err(|error| failed(error.to_string()))? {
            offsets.push((partition, found.map_err(|error| failed(error.to_string()))?.offset));
        }
        Ok::<_, ControlError>(offsets)
    };
    let ends = list(ListOffsetsAt::Latest).await?;
    let begins = list(ListOffsetsAt::Earliest).await?;
    let end = |partition: i32| ends.iter().find(|(of, _)| *of == partition).map_or(0, |(_, end)| *end);
    Ok(match to {
        ResetTo::Start(Start::Earliest) => begins,
        ResetTo::Start(Start::Latest) => ends,
        ResetTo::Start(Start::Timestamp(at)) => {
            let found = list(ListOffsetsAt::Timestamp(at)).await?.into_iter();
            // Nothing is as new: the end.
            found
                .map(|(partition, offset)| (partition, if offset < 0 { end(partition) } else { offset }))
                .collect()
        }
        ResetTo::Offset(offset) => {
            let outside =
                begins.iter().find(|(partition, begin)| !(*begin..=end(*partition)).contains(&offset));
            if let Some((partition, begin)) = outside {
                let allowed = format!("{begin} to {} in partition {partition}", end(*partition));
                return Err(wrong("to", &offset.to_string(), &allowed));
            }
            partitions.iter().map(|partition| (*partition, offset)).collect()
        }
    })
}

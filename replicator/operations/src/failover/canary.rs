//! Canary records: drills write them to topics of Strait's own, and read them on the same side or behind the flow.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use litemap::LiteMap;
use strait_client::{
    Cluster, CommittedOffset, ListOffsetsAt, NewTopic, Producer, ProducerConfig, ProducerRecord,
};
use strait_replicator_core::rename::canary_topic;
use strait_replicator_flow::clock::{elapsed_ms, unix_ms};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::create_topic::{Wishes, create_missing_topic};
use strait_replicator_flow::partition_reader::{PartitionReader, first_in};
use tokio::time::{Instant, sleep, timeout};

use super::FailoverContext;

/// The topic and the group of canaries that stay on their side.
pub(crate) const LOCAL: &str = "__strait_drill";
/// Limited by size: retention by time could take a record from a flow that is paused.
const SMALL: Wishes<'_> =
    &[("retention.ms", "-1"), ("retention.bytes", "4194304"), ("segment.bytes", "4194304")];
/// Records that are sent through a flow, one after the other.
const TIMED_RECORDS: usize = 3;
/// For writing a record, and for its arrival.
const LIMIT: Duration = Duration::from_secs(20);
/// Between looks for a record.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);
/// Between records, until the flow has found a new topic.
const FIRST_INTERVAL: Duration = Duration::from_millis(500);

/// Why a canary did not arrive.
#[derive(Debug, thiserror::Error)]
pub(super) enum CanaryError {
    /// Many flows may only read their source: that is not a failure.
    #[error("no test (canary) records were sent, because Strait is not allowed to create {topic} at {alias}")]
    NotAllowed { alias: String, topic: String },
    #[error("{0}")]
    Failed(String),
}

fn failed(error: impl Display) -> CanaryError {
    CanaryError::Failed(error.to_string())
}

/// A topic for canaries on one side.
struct Topic {
    reader: PartitionReader,
    producer: Producer,
}

impl Topic {
    async fn open(context: &FailoverContext, alias: &str, name: &str) -> Result<Self, CanaryError> {
        let reader = create(context, alias, name).await?;
        let configuration = context.control.configuration();
        let cluster = configuration.clusters.get(alias);
        let cluster = cluster.ok_or_else(|| failed(format!("cluster {alias} is not configured")))?;
        let producer = Producer::new(cluster.client_config(), ProducerConfig::default()).map_err(failed)?;
        Ok(Self { reader, producer })
    }

    /// Gives the record's offset.
    async fn write(&self, value: &str) -> Result<i64, CanaryError> {
        let record = ProducerRecord::new(self.reader.topic.as_str(), value.to_owned()).with_partition(0);
        let written = self.producer.send(record).await.map_err(failed)?.await.map_err(failed)?;
        written
            .offset
            .ok_or_else(|| failed("the cluster did not return the offset of the test (canary) record"))
    }
}

async fn create(context: &FailoverContext, alias: &str, name: &str) -> Result<PartitionReader, CanaryError> {
    let cluster = context.connect(alias).await.map_err(failed)?;
    let replication_factor = context.control.configuration().replication_factor_at(alias);
    let topic =
        NewTopic { name: name.to_owned(), partitions: 1, replication_factor, configs: BTreeMap::new() };
    match create_missing_topic(&cluster, &topic, &[SMALL]).await.map_err(failed)? {
        Ok(()) => Ok(PartitionReader::new(cluster, topic.name, 0).committed()),
        Err(error) if error.code.is_authorization() => {
            Err(CanaryError::NotAllowed { alias: alias.to_owned(), topic: topic.name })
        }
        Err(error) => Err(failed(format!("{name} at {alias}: {error}"))),
    }
}

async fn within<T>(work: impl Future<Output = Result<T, CanaryError>>) -> Result<T, CanaryError> {
    let late = |_| Err(failed(format!("a test (canary) record did not arrive within {LIMIT:?}")));
    timeout(LIMIT, work).await.unwrap_or_else(late)
}

/// Writes a record to a cluster, reads it, and commits behind it. Tells how long each took.
pub(super) async fn at_cluster(context: &FailoverContext, alias: &str) -> Result<String, CanaryError> {
    within(async {
        let topic = Topic::open(context, alias, LOCAL).await?;
        let (value, begun) = (format!("{} {}", context.instance, unix_ms()), Instant::now());
        let offset = topic.write(&value).await?;
        let written = begun.elapsed();
        await_value(&topic.reader, offset, &value).await?;
        let read = begun.elapsed() - written;
        commit(&topic.reader.cluster, offset + 1).await?;
        let committed = begun.elapsed() - written - read;
        Ok(format!("a test record at {alias} was written in {written:.0?} and read in {read:.0?}, and its offset was committed in {committed:.0?}"))
    })
    .await
}

async fn commit(cluster: &Cluster, offset: i64) -> Result<(), CanaryError> {
    let committed = CommittedOffset { offset, leader_epoch: -1, metadata: String::new() };
    let offsets = BTreeMap::from([(LOCAL.to_owned(), LiteMap::from_iter([(0, committed)]))]);
    let answers = cluster.group_committer().commit(&BTreeMap::from([(LOCAL.to_owned(), offsets)])).await;
    for (_, answer) in answers.map_err(failed)? {
        for (_, result) in answer.map_err(failed)? {
            result.map_err(failed)?;
        }
    }
    Ok(())
}

/// Reads from an offset on until a record has this value. The caller limits the time.
async fn await_value(reader: &PartitionReader, mut from: i64, value: &str) -> Result<(), CanaryError> {
    loop {
        match first_in(reader, from..i64::MAX).await.map_err(failed)? {
            Some(record) if record.value.as_deref() == Some(value.as_bytes()) => return Ok(()),
            Some(record) => from = record.offset + 1,
            None => sleep(LOOK_INTERVAL).await,
        }
    }
}

/// The topic for canaries at a flow's source, and its copy.
pub(super) struct FlowCanary {
    source: Topic,
    target: PartitionReader,
}

/// A record on its way through the flow.
pub(super) struct Sent {
    value: String,
    /// Where the copy ended before.
    target_end: i64,
}

impl FlowCanary {
    /// Creates both topics, and waits until the flow copies between them.
    pub(super) async fn open(context: &FailoverContext, flow: &Flow) -> Result<Self, CanaryError> {
        let name = canary_topic(flow.name_of_target());
        let policy = flow.policy().map_err(|problem| failed(problem.allowed))?;
        within(async {
            // The target first: the flow must not find a topic that it is not allowed to copy.
            let target =
                create(context, &flow.target, &policy.remote_topic(flow.name_of_source(), &name)).await?;
            let source = Topic::open(context, &flow.source, &name).await?;
            // A flow that starts at `latest` leaves out what was written before it found the topic.
            while !target.offset(ListOffsetsAt::Latest).await.is_ok_and(|end| end > 0) {
                source.write("first").await?;
                sleep(FIRST_INTERVAL).await;
            }
            Ok(Self { source, target })
        })
        .await
    }

    pub(super) async fn send(&self) -> Result<Sent, CanaryError> {
        within(async {
            let target_end = self.target.offset(ListOffsetsAt::Latest).await.map_err(failed)?;
            let value = format!("{} {target_end}", unix_ms());
            self.source.write(&value).await?;
            Ok(Sent { value, target_end })
        })
        .await
    }

    pub(super) async fn receive(&self, sent: &Sent) -> Result<(), CanaryError> {
        within(await_value(&self.target, sent.target_end, &sent.value)).await
    }
}

/// Sends records through a flow. Gives the milliseconds of the slowest, from producing to reading it, and the same for a person.
pub(super) async fn through_flow(
    context: &FailoverContext,
    flow: &Flow,
) -> Result<(i64, String), CanaryError> {
    let (canary, mut slowest) = (FlowCanary::open(context, flow).await?, 0);
    for _ in 0..TIMED_RECORDS {
        let begun = Instant::now();
        canary.receive(&canary.send().await?).await?;
        slowest = slowest.max(elapsed_ms(begun));
    }
    let (source, target) = (&flow.source, &flow.target);
    Ok((
        slowest,
        format!(
            "{TIMED_RECORDS} records written at {source} were read at {target}, each within {slowest} ms"
        ),
    ))
}

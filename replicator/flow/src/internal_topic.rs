//! One of MirrorMaker 2's internal topics: compacted, written without transactions. All but that of positions have one
//! partition.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::try_join_all;
use strait_client::{BrokerError, Cluster, ListOffsetsAt, NewTopic, ProduceOutcome, partition_for_key};
use strait_replicator_core::topic_plan::internal_replicas;
use strait_wire::batch::Record;
use strait_wire::record_data::RecordData;
use tracing::info;

use crate::create_topic::create_topic;
pub(crate) use crate::keyed_batches::KeyedRecord;
use crate::keyed_batches::{BatchLimit, batch_of, is_too_large};
use crate::partition_reader::{Leader, Leaders, PartitionError, PartitionReader};

const PRODUCE_TIMEOUT: Duration = Duration::from_secs(30);
/// Looks for the leader of a topic that was just made.
const LEADER_ATTEMPTS: u32 = 100;
const LEADER_PAUSE: Duration = Duration::from_millis(100);

/// Why such a topic can't be read or written.
#[derive(Debug, thiserror::Error)]
pub enum InternalTopicError {
    #[error(transparent)]
    Partition(#[from] PartitionError),
    #[error("failed to create the internal topic {topic}: {source}")]
    Create { topic: String, source: BrokerError },
    #[error("failed to write to {topic}: {reason}")]
    NotWritten { topic: String, reason: String },
}

/// A topic on one cluster.
#[derive(Clone)]
pub struct InternalTopic {
    /// Of the first partition.
    reader: PartitionReader,
    pub name: String,
    /// It is made with so many.
    partitions: i32,
    replication_factor: i16,
    batch_limit: BatchLimit,
}

impl InternalTopic {
    pub fn new(cluster: Cluster, name: String, replication_factor: i16) -> Self {
        Self::with_partitions(cluster, name, 1, replication_factor)
    }

    pub(crate) fn with_partitions(
        cluster: Cluster,
        name: String,
        partitions: i32,
        replication_factor: i16,
    ) -> Self {
        let reader = PartitionReader::new(cluster, name.clone(), 0);
        Self { reader, name, partitions, replication_factor, batch_limit: BatchLimit::default() }
    }

    /// Makes the topic where it is missing.
    pub(crate) async fn ensure(&self) -> Result<(), InternalTopicError> {
        if self.reader.leader().await?.is_none() {
            self.create().await?;
        }
        Ok(())
    }

    /// Writes records to the first partition, after making the topic where it is missing. Gives the offset of each. Where the
    /// leader is another than is known they are written again: the same record twice does no harm.
    pub async fn write(&self, records: &[KeyedRecord], now_ms: i64) -> Result<Vec<i64>, InternalTopicError> {
        if let Some(leader) = self.reader.known_leader().await
            && let Ok(offsets) = self.append(0, &leader, records, now_ms).await
        {
            return Ok(offsets);
        }
        let leader = match self.reader.leader().await? {
            Some(leader) => leader,
            None => *self.create().await?.get(&0).ok_or_else(|| self.reader.no_leader())?,
        };
        self.append(0, &leader, records, now_ms).await
    }

    /// Writes each record to the partition that a producer of Kafka's chooses for its key, after making the topic where
    /// it is missing.
    pub(crate) async fn write_by_key(
        &self,
        records: Vec<KeyedRecord>,
        now_ms: i64,
    ) -> Result<(), InternalTopicError> {
        let leaders = match self.reader.leaders().await? {
            Some(leaders) => leaders,
            None => self.create().await?,
        };
        let mut by_partition: BTreeMap<i32, Vec<KeyedRecord>> = BTreeMap::new();
        for record in records {
            let partition = partition_for_key(&record.0, leaders.len());
            by_partition.entry(partition).or_default().push(record);
        }
        let leaders = &leaders;
        let written = by_partition.iter().map(|(partition, records)| async move {
            let leader = leaders.get(partition).ok_or_else(|| self.reader.no_leader())?;
            self.append(*partition, leader, records, now_ms).await
        });
        try_join_all(written).await.map(drop)
    }

    async fn append(
        &self,
        partition: i32,
        leader: &Leader,
        records: &[KeyedRecord],
        now_ms: i64,
    ) -> Result<Vec<i64>, InternalTopicError> {
        let mut offsets = Vec::with_capacity(records.len());
        let mut rest = records;
        while let Some((records, behind)) = self.batch_limit.next(rest) {
            let batch = batch_of(records, now_ms).map_err(|source| self.reader.batch(-1, source))?;
            match self.produce(partition, leader, batch.bytes().clone()).await? {
                Some(base) => {
                    offsets.extend((base..).take(records.len()));
                    rest = behind;
                }
                None if self.batch_limit.lower(records) => {}
                None => {
                    let reason = format!("the broker refuses a record of {} bytes", batch.size());
                    return Err(InternalTopicError::NotWritten { topic: self.name.clone(), reason });
                }
            }
        }
        Ok(offsets)
    }

    /// Gives the offset of the first record; nothing where the batch is too large.
    async fn produce(
        &self,
        partition: i32,
        leader: &Leader,
        batch: Bytes,
    ) -> Result<Option<i64>, InternalTopicError> {
        let connection = self.reader.cluster.connection_to(leader.id).await;
        let connection = connection.map_err(|source| self.reader.client(source))?;
        let records = RecordData::single(batch);
        let (name, id) = (&self.name, leader.topic_id);
        let produced =
            strait_client::produce_once(&connection, name, id, partition, records, PRODUCE_TIMEOUT);
        let reason = match produced.await {
            ProduceOutcome::Acked { base_offset, .. } => return Ok(Some(base_offset)),
            ProduceOutcome::Refused { code, .. } if is_too_large(code) => return Ok(None),
            ProduceOutcome::Refused { code, message } => format!("{code} {}", message.unwrap_or_default()),
            ProduceOutcome::Ambiguous { error } | ProduceOutcome::NotSent { error } => error.to_string(),
        };
        Err(InternalTopicError::NotWritten { topic: self.name.clone(), reason })
    }

    /// Gives each record that is in the topic now, in order. A topic that is not there has none.
    pub async fn read(&self, take: impl FnMut(Record)) -> Result<(), InternalTopicError> {
        self.read_newest(i64::MAX, take).await
    }

    /// The same of the last so many offsets.
    pub async fn read_newest(
        &self,
        offsets: i64,
        mut take: impl FnMut(Record),
    ) -> Result<(), InternalTopicError> {
        let Some(leader) = self.reader.leader().await? else { return Ok(()) };
        let end = self.reader.offset(ListOffsetsAt::Latest).await?;
        let from = self.reader.offset(ListOffsetsAt::Earliest).await?.max(end.saturating_sub(offsets));
        let all = |record| {
            take(record);
            true
        };
        Ok(self.reader.read(&leader, from, all).await?)
    }

    /// The record at an offset; `None` where there is none.
    pub(crate) async fn read_at(&self, offset: i64) -> Result<Option<Record>, InternalTopicError> {
        let Some(leader) = self.reader.leader().await? else { return Ok(None) };
        let batches = self.reader.batch_at(&leader, offset).await?;
        let records = batches.into_iter().flat_map(|batch| batch.records);
        Ok(records.into_iter().find(|record| record.offset == offset))
    }

    async fn create(&self) -> Result<Leaders, InternalTopicError> {
        let brokers = self.reader.cluster.metadata().await.brokers.len();
        let topic = NewTopic {
            name: self.name.clone(),
            partitions: self.partitions,
            replication_factor: internal_replicas(self.replication_factor, brokers),
            configs: BTreeMap::new(),
        };
        let created = create_topic(&self.reader.cluster, &topic, &[&[("cleanup.policy", "compact")]]).await;
        let created = created.map_err(|source| self.reader.client(source))?;
        created.map_err(|source| InternalTopicError::Create { topic: self.name.clone(), source })?;
        info!(topic = self.name, "created an internal topic");
        for _ in 0..LEADER_ATTEMPTS {
            if let Some(leaders) = self.reader.leaders().await? {
                return Ok(leaders);
            }
            tokio::time::sleep(LEADER_PAUSE).await;
        }
        Err(self.reader.no_leader().into())
    }
}

impl InternalTopicError {
    /// The cluster does not allow what we asked for.
    pub fn is_unauthorized(&self) -> bool {
        match self {
            Self::Partition(error) => error.is_unauthorized(),
            Self::Create { source, .. } => source.code.is_authorization(),
            Self::NotWritten { .. } => false,
        }
    }
}

//! Records that the target refuses, set aside at the target with where they came from and why.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use strait_client::{
    BrokerError, ClientError, Cluster, ConnectionError, NewTopic, ProduceOutcome, UnsupportedApiError,
};
use strait_replicator_core::rewrite::RecordRules;
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::batch::{
    BatchBuilder, BatchError, Compression, DecompressionLimit, Entry, Header, Record, Stamp, closed_batches,
    open,
};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::record_data::RecordData;

use crate::clock::unix_ms;
use crate::create_topic::{Wishes, create_topic};
use crate::partition_reader::{FetchError, PartitionFetch};
use crate::state_topic::StateError;

const FETCH_BYTES: i32 = 1 << 20;
const OPEN_LIMIT: DecompressionLimit = DecompressionLimit(256 << 20);
const PRODUCE_TIMEOUT: Duration = Duration::from_secs(30);
/// A record may be refused for its size: the largest that a service takes, of Kafka, Confluent Cloud and MSK Serverless.
const LARGE_RECORDS: [Wishes<'_>; 3] = [
    &[("max.message.bytes", "104857600")],
    &[("max.message.bytes", "20971520")],
    &[("max.message.bytes", "8388608")],
];
/// Looks for the topic's leader after it was created.
const LEADER_ATTEMPTS: u32 = 100;

/// Why records can't be set aside.
#[derive(Debug, thiserror::Error)]
pub(in crate::flow) enum DeadLetterError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Connection(#[from] ConnectionError),
    #[error(transparent)]
    Unsupported(#[from] UnsupportedApiError),
    #[error(transparent)]
    State(#[from] StateError),
    #[error("failed to reread the refused records from the source: {0}")]
    Batch(#[from] BatchError),
    #[error("failed to create the dead-letter topic {topic} at the target: {error}")]
    NotCreated { topic: String, error: BrokerError },
    #[error("dead-letter topic {topic} has no leader")]
    NoLeader { topic: String },
    #[error("failed to write the record to the dead-letter topic {topic} at the target: {reason}")]
    NotWritten { topic: String, reason: String },
    #[error(
        "cannot write the refused records to the dead-letter topic: Strait must first reread them from the source, and the source \
        returned {code}"
    )]
    Refused { code: ErrorCode },
    #[error(
        "failed to reread the refused records, because the source's response does not include their partition"
    )]
    Missing,
}

/// A range of refused records.
pub(in crate::flow) struct DeadLetter {
    pub(in crate::flow) source: Cluster,
    pub(in crate::flow) target: Cluster,
    pub(in crate::flow) topic: String,
    pub(in crate::flow) replication_factor: i16,
    pub(in crate::flow) name: TopicPartition,
    pub(in crate::flow) source_topic_id: Uuid,
    pub(in crate::flow) range: (i64, i64),
    pub(in crate::flow) reason: String,
    /// What the flow keeps from the target does not reach the dead-letter topic either.
    pub(in crate::flow) rules: RecordRules,
    pub(in crate::flow) compression: Compression,
}

impl DeadLetter {
    /// Reads the records again and writes each to the topic; a repeated call may write them again.
    pub(in crate::flow) async fn send(&self) -> Result<(), DeadLetterError> {
        let leader = self.leader_of_topic().await?;
        let now_ms = unix_ms();
        for mut record in self.records().await? {
            if !self.rules.apply(&mut record) {
                continue;
            }
            let headers = self.headers(&record);
            // Brokers refuse times of the future, perhaps this is why it is here.
            let timestamp = record.timestamp.min(now_ms);
            let mut builder = BatchBuilder::new(self.compression, timestamp);
            // A compacted dead-letter topic would refuse a record without a key as well.
            builder.push(timestamp, record.key.as_ref(), record.value.as_ref(), &headers);
            self.produce(leader, builder.finish(Stamp::NONE, 0)?.bytes().clone()).await?;
        }
        Ok(())
    }

    fn headers(&self, record: &Record) -> Vec<Header> {
        let said = [
            ("strait.topic", self.name.topic.clone()),
            ("strait.partition", self.name.partition.to_string()),
            ("strait.offset", record.offset.to_string()),
            ("strait.timestamp", record.timestamp.to_string()),
            ("strait.reason", self.reason.clone()),
        ];
        let said = said.map(|(key, value)| Header {
            key: Bytes::from_static(key.as_bytes()),
            value: Some(value.into()),
        });
        record.headers.iter().cloned().chain(said).collect()
    }

    async fn records(&self) -> Result<Vec<Record>, DeadLetterError> {
        let metadata = self.source.metadata().await;
        let topic = metadata.topics.get(&self.name.topic);
        let partition = topic.and_then(|topic| topic.partitions.get(&self.name.partition));
        let leader = partition.map_or(-1, |partition| partition.leader);
        let connection = self.source.connection_to(leader).await?;
        let fetch = PartitionFetch {
            topic: &self.name.topic,
            topic_id: self.source_topic_id,
            partition: self.name.partition,
            offset: self.range.0,
            max_bytes: FETCH_BYTES,
            outlasts_throttling: true,
            ..PartitionFetch::default()
        };
        match fetch.send(&connection).await {
            Ok(data) => self.pick(data.records.map_or_else(Bytes::new, |records| records.into_bytes())),
            Err(FetchError::Connection(error)) => Err(error.into()),
            Err(FetchError::Unsupported(error)) => Err(error.into()),
            Err(FetchError::Missing) => Err(DeadLetterError::Missing),
            Err(FetchError::Refused(code)) => Err(DeadLetterError::Refused { code }),
        }
    }

    /// Records of the range; what can't be opened is left to the ledger.
    fn pick(&self, bytes: Bytes) -> Result<Vec<Record>, DeadLetterError> {
        let ((first, last), mut records) = (self.range, Vec::new());
        for entry in closed_batches(bytes) {
            let opened = match entry? {
                Entry::Closed(batch) if batch.header().base_offset <= last => open(&batch, OPEN_LIMIT),
                Entry::Legacy(set) => set.open(OPEN_LIMIT),
                Entry::Closed(_) => break,
            };
            let inside = opened.unwrap_or_default().into_iter();
            records.extend(inside.filter(|record| (first..=last).contains(&record.offset)));
        }
        Ok(records)
    }

    /// The leader of the topic's partition and the topic's id; the topic is created when it is not there.
    async fn leader_of_topic(&self) -> Result<(i32, Uuid), DeadLetterError> {
        let names = [self.topic.clone()];
        for attempt in 0..LEADER_ATTEMPTS {
            let metadata = self.target.refresh(Some(&names)).await?;
            if let Some(topic) = metadata.topics.get(&self.topic).filter(|topic| topic.error.is_ok())
                && let Some(partition) = topic.partitions.get(&0).filter(|partition| partition.leader >= 0)
            {
                return Ok((partition.leader, topic.id));
            }
            if attempt == 0 {
                let topic = NewTopic {
                    name: self.topic.clone(),
                    partitions: 1,
                    replication_factor: self.replication_factor,
                    configs: BTreeMap::new(),
                };
                let created = create_topic(&self.target, &topic, &LARGE_RECORDS).await?;
                created.map_err(|error| DeadLetterError::NotCreated { topic: topic.name, error })?;
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        Err(DeadLetterError::NoLeader { topic: self.topic.clone() })
    }

    async fn produce(&self, (leader, topic_id): (i32, Uuid), batch: Bytes) -> Result<(), DeadLetterError> {
        let connection = self.target.connection_to(leader).await?;
        let records = RecordData::single(batch);
        let produced =
            strait_client::produce_once(&connection, &self.topic, topic_id, 0, records, PRODUCE_TIMEOUT);
        let reason = match produced.await {
            ProduceOutcome::Acked { .. } => return Ok(()),
            ProduceOutcome::Refused { code, message } => format!("{code} {}", message.unwrap_or_default()),
            ProduceOutcome::Ambiguous { error } | ProduceOutcome::NotSent { error } => error.to_string(),
        };
        Err(DeadLetterError::NotWritten { topic: self.topic.clone(), reason })
    }
}

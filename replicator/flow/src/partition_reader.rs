//! One partition of any topic, read batch by batch beside the copy tasks: internal topics, and what must be looked up.

// The request that fetches one partition.
mod fetch;
// The next record behind markers and aborted batches.
mod first_record;
// The first questions of many readers, asked together.
mod read_ahead;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use strait_client::{
    ClientError, Cluster, ConnectionError, IsolationLevel, ListOffsetsAt, UnsupportedApiError,
};
use strait_failover::copies::Copies;
use strait_replicator_core::copy::{Identity, is_hole_filler};
use strait_replicator_core::rewrite::{AbortedTransactions, Poison, RecordRules};
use strait_wire::batch::{BatchError, DecompressionLimit, Entry, Record, closed_batches, open};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::fetch::PartitionData;
use tracing::warn;

pub(crate) use fetch::{FetchError, PartitionFetch};
pub use first_record::first_in;
pub use read_ahead::ReadAhead;

const FETCH_BYTES: i32 = 4 << 20;
const OPEN_LIMIT: DecompressionLimit = DecompressionLimit(64 << 20);
/// The first offset that is not in tiered storage. A broker without tiers answers with its first record.
const EARLIEST_LOCAL: ListOffsetsAt = ListOffsetsAt::Timestamp(-4);
/// How long and how often a fetch waits for tiered storage.
const REMOTE_WAIT_MS: i32 = 4_000;
const REMOTE_TRIES: usize = 5;

/// Why a partition can't be read.
#[derive(Debug, thiserror::Error)]
pub enum PartitionError {
    #[error("{topic}-{partition}: {source}")]
    Client { topic: String, partition: i32, source: ClientError },
    #[error("{topic}-{partition}: {source}")]
    Connection { topic: String, partition: i32, source: ConnectionError },
    #[error("{topic}-{partition}: {source}")]
    Unsupported { topic: String, partition: i32, source: UnsupportedApiError },
    #[error("{topic}-{partition} has no leader")]
    NoLeader { topic: String, partition: i32 },
    #[error("the broker returned {code} for {topic}-{partition}")]
    Refused { topic: String, partition: i32, code: ErrorCode },
    #[error("failed to decode the batch after offset {offset} of {topic}-{partition}: {source}")]
    Batch { topic: String, partition: i32, offset: i64, source: BatchError },
    #[error("failed to decode the batch after offset {offset} of {topic}-{partition}: {source}")]
    Unreadable { topic: String, partition: i32, offset: i64, source: Poison },
}

/// A partition on one cluster.
#[derive(Clone, Debug)]
pub struct PartitionReader {
    pub cluster: Cluster,
    pub topic: String,
    pub partition: i32,
    isolation: IsolationLevel,
    /// Producers whose records are left out.
    left_out: Arc<BTreeSet<i64>>,
    /// If this is set, only the records of these producers are read.
    wanted: Option<Arc<BTreeSet<i64>>>,
    rules: Arc<RecordRules>,
    /// Offsets that [`Self::read`] need not fetch.
    skipped: Copies,
    ahead: Option<ReadAhead>,
}

/// Who leads it.
#[derive(Clone, Copy, Debug)]
pub struct Leader {
    pub id: i32,
    pub topic_id: Uuid,
}

/// Who leads each partition.
pub(crate) type Leaders = BTreeMap<i32, Leader>;

/// A batch that was opened.
#[derive(Clone, Debug)]
pub struct OpenBatch {
    /// None of a marker's, nor of those that are left out, and no fillers of holes.
    pub records: Vec<Record>,
    /// Behind its last offset.
    pub next_offset: i64,
    /// Its records have the broker's time.
    pub(crate) has_append_time: bool,
}

impl PartitionReader {
    /// Reads everything, also records of open and aborted transactions.
    pub fn new(cluster: Cluster, topic: String, partition: i32) -> Self {
        let isolation = IsolationLevel::ReadUncommitted;
        Self {
            cluster,
            topic,
            partition,
            isolation,
            left_out: Arc::default(),
            wanted: None,
            rules: Arc::default(),
            skipped: Copies::default(),
            ahead: None,
        }
    }

    /// Reads committed records only: it ends where the first open transaction begins.
    pub fn committed(self) -> Self {
        Self { isolation: IsolationLevel::ReadCommitted, ..self }
    }

    pub fn with_isolation(self, isolation: IsolationLevel) -> Self {
        Self { isolation, ..self }
    }

    /// Takes from `ahead`, which must belong to the same cluster, the answers that it has for this partition.
    pub fn using(self, ahead: &ReadAhead) -> Self {
        Self { ahead: Some(ahead.clone()), ..self }
    }

    /// Leaves out what these producers wrote.
    pub fn without(self, producers: Arc<BTreeSet<i64>>) -> Self {
        Self { left_out: producers, ..self }
    }

    /// Leaves out the batches of all other producers.
    pub fn only(self, producers: Arc<BTreeSet<i64>>) -> Self {
        Self { wanted: Some(producers), ..self }
    }

    /// Lets [`Self::read`] jump over these offsets.
    pub fn skipping(self, skipped: Copies) -> Self {
        Self { skipped, ..self }
    }

    /// Reads a source as the flow copies it: filtered, and with changed headers. Translated schema ids read as 0.
    pub fn with_record_rules(self, rules: RecordRules) -> Self {
        Self { rules: Arc::new(rules), ..self }
    }

    /// Reads a copy so that it equals what [`Self::with_record_rules`] reads at its source.
    pub fn without_schema_ids(self, rules: &RecordRules) -> Self {
        self.with_record_rules(RecordRules { schema_parts: rules.schema_parts, ..RecordRules::default() })
    }

    /// Applies the rules of [`Self::with_record_rules`] to records of the log.
    fn apply_rules(&self, records: &mut Vec<Record>) {
        if !self.rules.is_empty() {
            records.retain_mut(|record| self.rules.apply(record));
            records.iter_mut().for_each(|record| self.rules.schema_parts.erase(record));
        }
    }

    /// `None` where the topic is not there.
    pub async fn leader(&self) -> Result<Option<Leader>, PartitionError> {
        if let Some(leader) = self.ahead.as_ref().and_then(|ahead| ahead.leader(self)) {
            return Ok(Some(leader));
        }
        Ok(self.led().await?.remove(&self.partition).flatten())
    }

    /// The leader as far as it is known without asking; `None` where it is not.
    pub async fn known_leader(&self) -> Option<Leader> {
        let metadata = self.cluster.metadata().await;
        let topic = metadata.topics.get(&self.topic).filter(|topic| topic.error.is_ok())?;
        let id = topic.partitions.get(&self.partition)?.leader;
        (id >= 0).then_some(Leader { id, topic_id: topic.id })
    }

    /// Those of all partitions of the topic; `None` while it is not there, or has a partition without a leader.
    pub(crate) async fn leaders(&self) -> Result<Option<Leaders>, PartitionError> {
        let led = self.led().await?;
        if led.is_empty() {
            return Ok(None);
        }
        Ok(led.into_iter().map(|(partition, leader)| Some((partition, leader?))).collect())
    }

    /// Partitions of the topic with their leaders; none where it is not there.
    pub(crate) async fn led(&self) -> Result<BTreeMap<i32, Option<Leader>>, PartitionError> {
        let names = [self.topic.clone()];
        let metadata = self.cluster.refresh(Some(&names)).await.map_err(|source| self.client(source))?;
        let Some(topic) = metadata.topics.get(&self.topic) else { return Ok(BTreeMap::new()) };
        if topic.error.is_authorization() {
            return Err(self.refused(topic.error));
        }
        let leader = |id: i32| (id >= 0).then_some(Leader { id, topic_id: topic.id });
        let partitions = topic.partitions.iter().filter(|_| topic.error.is_ok());
        Ok(partitions.map(|(index, partition)| (*index, leader(partition.leader))).collect())
    }

    /// The offset at one of its ends, or -1 where nothing is of a time or after it.
    pub async fn offset(&self, at: ListOffsetsAt) -> Result<i64, PartitionError> {
        self.offset_by(at, self.isolation).await
    }

    /// The end with what open transactions wrote.
    pub async fn uncommitted_end(&self) -> Result<i64, PartitionError> {
        self.offset_by(ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted).await
    }

    async fn offset_by(&self, at: ListOffsetsAt, isolation: IsolationLevel) -> Result<i64, PartitionError> {
        if let Some(offset) = self.ahead.as_ref().and_then(|ahead| ahead.take_offset(self, at, isolation)) {
            return Ok(offset);
        }
        let partition = [(self.topic.clone(), self.partition)];
        let answers = self.cluster.list_offsets(&partition, at, isolation).await;
        match answers.map_err(|source| self.client(source))?.into_iter().next() {
            Some((_, Ok(at))) => Ok(at.offset),
            Some((_, Err(error))) => Err(self.refused(error.code)),
            None => Err(self.no_leader()),
        }
    }

    /// The batches at an offset and after it, as many as one fetch gives; none at the end. The first may begin before.
    pub async fn batches(&self, leader: &Leader, offset: i64) -> Result<Vec<OpenBatch>, PartitionError> {
        self.batches_within(leader, offset, FETCH_BYTES).await
    }

    /// The batch that holds an offset, alone; none at the end.
    pub async fn batch_at(&self, leader: &Leader, offset: i64) -> Result<Option<OpenBatch>, PartitionError> {
        // A broker gives one batch however little is asked for.
        Ok(self.batches_within(leader, offset, 1).await?.into_iter().next())
    }

    async fn batches_within(
        &self,
        leader: &Leader,
        offset: i64,
        max_bytes: i32,
    ) -> Result<Vec<OpenBatch>, PartitionError> {
        let wrong = |source| self.batch(offset, source);
        let data = self.fetch(leader, offset, max_bytes).await?;
        let listed = data.aborted_transactions.iter().flatten();
        let mut aborted =
            AbortedTransactions::new(listed.map(|aborted| (aborted.producer_id, aborted.first_offset)));
        let mut opened = Vec::new();
        for entry in closed_batches(data.records.map_or_else(Bytes::new, |records| records.into_bytes())) {
            opened.push(match entry.map_err(wrong)? {
                Entry::Closed(batch) => {
                    let header = batch.header();
                    let is_aborted =
                        aborted.covers(&batch).map_err(|source| self.unreadable(offset, source))?;
                    let is_left_out = is_aborted
                        || self.left_out.contains(&Identity::published_id(header.producer_id))
                        || self.wanted.as_ref().is_some_and(|wanted| {
                            !wanted.contains(&Identity::published_id(header.producer_id))
                        });
                    let mut records = match header.attributes.is_control() || is_left_out {
                        true => Vec::new(),
                        false => open(&batch, OPEN_LIMIT).map_err(wrong)?,
                    };
                    records.retain(|record| !is_hole_filler(record));
                    records.shrink_to_fit();
                    let has_append_time = header.attributes.is_log_append_time();
                    OpenBatch { records, next_offset: header.next_offset(), has_append_time }
                }
                Entry::Legacy(set) => {
                    let records = set.open(OPEN_LIMIT).map_err(wrong)?;
                    let next_offset = records.last().map_or(offset, |record| record.offset + 1);
                    OpenBatch { records, next_offset, has_append_time: false }
                }
            });
        }
        opened.iter_mut().for_each(|batch| self.apply_rules(&mut batch.records));
        Ok(opened)
    }

    /// Gives each record from an offset on that is there now, in order, while `take` says true.
    pub async fn read(
        &self,
        leader: &Leader,
        from: i64,
        take: impl FnMut(Record) -> bool,
    ) -> Result<(), PartitionError> {
        self.read_until(leader, from..self.offset(ListOffsetsAt::Latest).await?, take).await
    }

    /// The same for a caller that has listed the end. The last fetch may give records beyond it.
    pub async fn read_until(
        &self,
        leader: &Leader,
        offsets: Range<i64>,
        mut take: impl FnMut(Record) -> bool,
    ) -> Result<(), PartitionError> {
        let (mut offset, end) = (offsets.start, offsets.end);
        while offset < end {
            offset = self.skipped.next_other(offset);
            if offset >= end {
                break;
            }
            let before = offset;
            for batch in self.batches(leader, offset).await? {
                offset = offset.max(batch.next_offset);
                for record in batch.records.into_iter().filter(|record| {
                    record.offset >= before && self.skipped.next_other(record.offset) == record.offset
                }) {
                    if !take(record) {
                        return Ok(());
                    }
                }
            }
            if offset == before {
                let (topic, partition) = (&self.topic, self.partition);
                warn!(
                    topic,
                    partition,
                    offset,
                    end,
                    "stopped reading a partition before its end, because a fetch made no progress"
                );
                return Ok(());
            }
        }
        Ok(())
    }

    /// What one fetch gives from an offset on, as it is in the log.
    pub async fn fetch(
        &self,
        leader: &Leader,
        offset: i64,
        max_bytes: i32,
    ) -> Result<PartitionData, PartitionError> {
        let data = match self.ahead.as_ref().and_then(|ahead| ahead.take_fetched(self, offset, max_bytes)) {
            Some(data) => data,
            None => self.fetch_once(leader, offset, max_bytes, 0).await?,
        };
        let has_records =
            |data: &PartitionData| data.records.as_ref().is_some_and(|records| !records.is_empty());
        let end = match self.isolation {
            IsolationLevel::ReadCommitted => data.last_stable_offset,
            IsolationLevel::ReadUncommitted => data.high_watermark,
        };
        // Compaction can leave nothing before the end. But Kafka also answers without records if tiered storage is too slow.
        if has_records(&data) || offset >= end || offset >= self.offset(EARLIEST_LOCAL).await? {
            return Ok(data);
        }
        for _ in 0..REMOTE_TRIES {
            let data = self.fetch_once(leader, offset, max_bytes, REMOTE_WAIT_MS).await?;
            if has_records(&data) {
                return Ok(data);
            }
        }
        Err(self.refused(ErrorCode::REQUEST_TIMED_OUT))
    }

    async fn fetch_once(
        &self,
        leader: &Leader,
        offset: i64,
        max_bytes: i32,
        max_wait_ms: i32,
    ) -> Result<PartitionData, PartitionError> {
        let connection = self.cluster.connection_to(leader.id).await.map_err(|source| self.client(source))?;
        let (topic, partition) = (&self.topic, self.partition);
        let fetch = PartitionFetch {
            topic,
            topic_id: leader.topic_id,
            partition,
            offset,
            max_bytes,
            max_wait_ms,
            is_committed: self.isolation == IsolationLevel::ReadCommitted,
            outlasts_throttling: true,
            ..PartitionFetch::default()
        };
        fetch.send(&connection).await.map_err(|error| match error {
            FetchError::Connection(source) => {
                PartitionError::Connection { topic: topic.clone(), partition, source }
            }
            FetchError::Unsupported(source) => {
                PartitionError::Unsupported { topic: topic.clone(), partition, source }
            }
            FetchError::Missing => self.no_leader(),
            FetchError::Refused(code) => self.refused(code),
        })
    }

    pub fn client(&self, source: ClientError) -> PartitionError {
        PartitionError::Client { topic: self.topic.clone(), partition: self.partition, source }
    }

    pub(crate) fn no_leader(&self) -> PartitionError {
        PartitionError::NoLeader { topic: self.topic.clone(), partition: self.partition }
    }

    pub fn batch(&self, offset: i64, source: BatchError) -> PartitionError {
        PartitionError::Batch { topic: self.topic.clone(), partition: self.partition, offset, source }
    }

    fn unreadable(&self, offset: i64, source: Poison) -> PartitionError {
        PartitionError::Unreadable { topic: self.topic.clone(), partition: self.partition, offset, source }
    }

    fn refused(&self, code: ErrorCode) -> PartitionError {
        PartitionError::Refused { topic: self.topic.clone(), partition: self.partition, code }
    }
}

impl PartitionError {
    /// The cluster does not allow what we asked for.
    pub fn is_unauthorized(&self) -> bool {
        match self {
            Self::Client { source, .. } => source.is_unauthorized(),
            Self::Connection { source, .. } => source.is_unauthorized(),
            Self::Refused { code, .. } => code.is_authorization(),
            Self::Unsupported { .. }
            | Self::NoLeader { .. }
            | Self::Batch { .. }
            | Self::Unreadable { .. } => false,
        }
    }
}

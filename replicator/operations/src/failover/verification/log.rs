//! One side of a partition, read batch by batch: the next fetch is under way while the last one is compared.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use strait_client::{Cluster, IsolationLevel, ListOffsetsAt};
use strait_failover::verification::{Mark, Rules, marks};
use strait_replicator_core::copy::Identity;
use strait_replicator_core::rewrite::{AbortedTransactions, Poison, RecordRules, without_append_time};
use strait_replicator_flow::partition_reader::{Leader, PartitionError, PartitionReader, ReadAhead};
use strait_wire::batch::{
    BatchError, ClosedBatch, Compression, DecompressionLimit, Entry, Record, closed_batches, open, reencode,
};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::PartitionData;
use tokio::task::JoinHandle;

use super::schema_ids::LogIds;

/// Of one fetch. Two are in memory for each side.
const FETCH_BYTES: i32 = 1 << 20;
/// What one opened batch may need.
const OPEN_LIMIT: DecompressionLimit = DecompressionLimit(64 << 20);
/// For an answer to a fetch, which waits for nothing.
const FETCH_LIMIT: Duration = Duration::from_secs(30);

/// Why a log can't be read further.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    #[error(transparent)]
    Partition(#[from] PartitionError),
    /// Retention deleted what comes next.
    #[error("offset {offset} of {topic}-{partition} was deleted before it could be compared")]
    Deleted { topic: String, partition: i32, offset: i64 },
    #[error("failed to decode the batch after offset {offset} of {topic}-{partition}: {source}")]
    Batch { topic: String, partition: i32, offset: i64, source: BatchError },
    #[error("failed to decode the batch after offset {offset} of {topic}-{partition}: {source}")]
    Unreadable { topic: String, partition: i32, offset: i64, source: Poison },
    #[error(
        "failed to read {topic}-{partition}: the partition's leader did not answer within {FETCH_LIMIT:?}"
    )]
    Silent { topic: String, partition: i32 },
}

impl LogError {
    /// Whether another try may do better.
    pub(super) fn is_passing(&self) -> bool {
        match self {
            Self::Partition(error) => !error.is_unauthorized(),
            Self::Silent { .. } => true,
            Self::Deleted { .. } | Self::Batch { .. } | Self::Unreadable { .. } => false,
        }
    }
}

/// A log that is read.
#[derive(Clone, Debug)]
pub(super) struct Log {
    reader: PartitionReader,
    leader: Leader,
    left_out: Arc<BTreeSet<i64>>,
    /// No producer is left out at these offsets.
    complete_at: Range<i64>,
    /// If this is set, the records of those producers have passed the rules only at these offsets, where a refill has copied them.
    refilled_at: Option<Range<i64>>,
    /// It has the batches that would be left out for their producer, and no others.
    is_inverted: bool,
    rules: Arc<RecordRules>,
    pub(super) schema_ids: LogIds,
    /// With record rules: the copies have the times of their producers, and not those of the log.
    has_producer_times: bool,
}

/// A log that is read from an offset on.
pub(super) struct Reading<'a> {
    log: &'a Log,
    next: i64,
    end: i64,
    fetch: Option<JoinHandle<Result<PartitionData, LogError>>>,
}

impl Log {
    /// The log of a partition, without what some producers wrote. `None` where it is not there.
    pub(super) async fn open(
        (cluster, ahead): (&Cluster, &ReadAhead),
        (topic, partition): (&str, i32),
        left_out: Arc<BTreeSet<i64>>,
        isolation: IsolationLevel,
    ) -> Result<Option<Self>, LogError> {
        let reader = PartitionReader::new(cluster.clone(), topic.to_owned(), partition)
            .using(ahead)
            .with_isolation(isolation);
        let leader = reader.leader().await?;
        Ok(leader.map(|leader| Self {
            reader,
            leader,
            left_out,
            complete_at: 0..0,
            refilled_at: None,
            is_inverted: false,
            rules: Arc::default(),
            schema_ids: LogIds::default(),
            has_producer_times: false,
        }))
    }

    /// Includes the records of every producer at these offsets.
    pub(super) fn complete_at(self, offsets: Range<i64>) -> Self {
        Self { complete_at: offsets, ..self }
    }

    /// Keeps filters and header changes away from the records that came from the other cluster, except at these offsets.
    pub(super) fn refilled_at(self, offsets: Range<i64>) -> Self {
        Self { refilled_at: Some(offsets), ..self }
    }

    /// The records that this log leaves out because of their producer.
    pub(super) fn only_left_out(self) -> Self {
        Self { is_inverted: true, ..self }
    }

    /// The records of these producers.
    pub(super) fn only_of(self, producers: BTreeSet<i64>) -> Self {
        Self { left_out: Arc::new(producers), complete_at: 0..0, is_inverted: true, ..self }
    }

    /// Reads a source as the flow copies it: filtered, and with changed headers.
    pub(super) fn with_record_rules(self, rules: RecordRules, has_producer_times: bool) -> Self {
        Self { rules: Arc::new(rules), has_producer_times, ..self }
    }

    /// Reads a copy that was made with these rules.
    pub(super) fn copied_with(self, rules: &RecordRules) -> Self {
        Self {
            rules: Arc::new(RecordRules { schema_parts: rules.schema_parts, ..RecordRules::default() }),
            ..self
        }
    }

    pub(super) fn with_schema_ids(self, schema_ids: LogIds) -> Self {
        Self { schema_ids, ..self }
    }

    fn apply_rules(&self, records: &mut Vec<Record>, has_returned: bool) {
        records.retain_mut(|record| {
            (has_returned || self.rules.apply(record))
                && self
                    .rules
                    .schema_parts
                    .translate(record, |id| Some(self.schema_ids.compared_as(id)))
                    .is_ok()
        });
    }

    /// What the record rules make of a batch.
    fn edited(&self, mut batch: ClosedBatch) -> Result<Vec<ClosedBatch>, LogError> {
        let offset = batch.header().base_offset;
        if self.has_producer_times && batch.header().attributes.is_log_append_time() {
            let (topic, partition) = (self.reader.topic.clone(), self.reader.partition);
            batch = without_append_time(&batch).map_err(|source| LogError::Unreadable {
                topic,
                partition,
                offset,
                source,
            })?;
        }
        let mut records = open(&batch, OPEN_LIMIT).map_err(|source| self.wrong(offset, source))?;
        let has_returned = self.left_out.contains(&Identity::published_id(batch.header().producer_id))
            && self
                .refilled_at
                .as_ref()
                .is_some_and(|refill| !refill.contains(&batch.header().last_offset()));
        self.apply_rules(&mut records, has_returned);
        in_new_format(&records).map_err(|source| self.wrong(offset, source))
    }

    pub(super) fn leader(&self) -> &Leader {
        &self.leader
    }

    /// The offset at one of its ends, or -1 where nothing is of a time or after it.
    pub(super) async fn offset(&self, at: ListOffsetsAt) -> Result<i64, LogError> {
        Ok(self.reader.offset(at).await?)
    }

    /// Its end with what open transactions wrote.
    pub(super) async fn written_end(&self) -> Result<i64, LogError> {
        Ok(self.reader.uncommitted_end().await?)
    }

    /// Reads it between two offsets; the first batch may begin before.
    pub(super) fn read(&self, from: i64, end: i64) -> Reading<'_> {
        Reading { log: self, next: from, end, fetch: None }
    }

    /// Whether these offsets hold a record that belongs in the copy, as opposed to markers, aborted records and other flows' records.
    pub(super) async fn has_record(&self, offsets: Range<i64>) -> Result<bool, LogError> {
        let mut reading = self.read(offsets.start, offsets.end);
        while let Some((batches, _)) = reading.next().await? {
            let mut headers = batches.iter().map(ClosedBatch::header);
            if headers.any(|header| header.base_offset < offsets.end && header.next_offset() > offsets.start)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The first records at these offsets.
    pub(super) async fn first_marks(
        &self,
        rules: &Rules,
        range: Range<i64>,
        count: usize,
    ) -> Result<Vec<Mark>, LogError> {
        let (mut reading, mut first) = (self.read(range.start, range.end), Vec::new());
        while first.len() < count
            && let Some((batches, _)) = reading.next().await?
        {
            for batch in batches {
                let marks = marks(&batch, rules).map_err(|source| self.wrong(range.start, source))?;
                first.extend(marks.into_iter().filter(|mark| range.contains(&mark.offset)));
                if first.len() >= count {
                    break;
                }
            }
        }
        first.truncate(count);
        Ok(first)
    }

    fn fetch(&self, offset: i64) -> JoinHandle<Result<PartitionData, LogError>> {
        let (reader, leader) = (self.reader.clone(), self.leader);
        tokio::spawn(async move {
            let place = || (reader.topic.clone(), reader.partition);
            let fetched = tokio::time::timeout(FETCH_LIMIT, reader.fetch(&leader, offset, FETCH_BYTES));
            match fetched.await {
                Ok(Ok(data)) => Ok(data),
                Ok(Err(PartitionError::Refused { code: ErrorCode::OFFSET_OUT_OF_RANGE, .. })) => {
                    let (topic, partition) = place();
                    Err(LogError::Deleted { topic, partition, offset })
                }
                Ok(Err(error)) => Err(error.into()),
                Err(_) => {
                    let (topic, partition) = place();
                    Err(LogError::Silent { topic, partition })
                }
            }
        })
    }

    /// A batch of it can't be read.
    pub(super) fn wrong(&self, offset: i64, source: BatchError) -> LogError {
        let (topic, partition) = (self.reader.topic.clone(), self.reader.partition);
        LogError::Batch { topic, partition, offset, source }
    }
}

impl Reading<'_> {
    /// The next batches, with the bytes that were read for them; nothing at the end. There may be none among those bytes.
    pub(super) async fn next(&mut self) -> Result<Option<(Vec<ClosedBatch>, usize)>, LogError> {
        if self.next >= self.end {
            return Ok(None);
        }
        let offset = self.next;
        let fetch = self.fetch.take().unwrap_or_else(|| self.log.fetch(offset));
        let (topic, partition) = (&self.log.reader.topic, self.log.reader.partition);
        let silent = |_| LogError::Silent { topic: topic.clone(), partition };
        let fetched = fetch.await.map_err(silent)?;
        if matches!(fetched, Err(LogError::Deleted { .. }))
            && offset >= self.log.offset(ListOffsetsAt::Earliest).await?
        {
            // It is behind the log's end: the log was cut.
            self.next = self.end;
            return Ok(Some((Vec::new(), 0)));
        }
        let data = fetched?;
        let listed = data.aborted_transactions.iter().flatten();
        let mut aborted =
            AbortedTransactions::new(listed.map(|aborted| (aborted.producer_id, aborted.first_offset)));
        let records = data.records.map_or_else(Bytes::new, |records| records.into_bytes());
        let bytes = records.len();
        let mut batches = Vec::new();
        for entry in closed_batches(records) {
            match entry.map_err(|source| self.log.wrong(offset, source))? {
                Entry::Closed(batch) => {
                    let header = *batch.header();
                    self.next = self.next.max(header.next_offset());
                    let unreadable = |source| {
                        let (topic, partition) = (topic.clone(), partition);
                        LogError::Unreadable { topic, partition, offset, source }
                    };
                    let is_of_other = self.log.left_out.contains(&Identity::published_id(header.producer_id))
                        && !self.log.complete_at.contains(&header.last_offset());
                    let is_left_out = aborted.covers(&batch).map_err(unreadable)?
                        || header.attributes.is_control()
                        || is_of_other != self.log.is_inverted;
                    if is_left_out || header.records_count == 0 {
                        continue;
                    }
                    if !self.log.rules.is_empty() {
                        batches.extend(self.log.edited(batch)?);
                    } else {
                        batches.push(batch);
                    }
                }
                Entry::Legacy(set) if self.log.is_inverted => {
                    self.next = self.next.max(set.last_offset() + 1)
                }
                Entry::Legacy(set) => {
                    let mut records =
                        set.open(OPEN_LIMIT).map_err(|source| self.log.wrong(offset, source))?;
                    self.log.apply_rules(&mut records, false);
                    self.next = self.next.max(set.last_offset() + 1);
                    batches.extend(in_new_format(&records).map_err(|source| self.log.wrong(offset, source))?);
                }
            }
        }
        if self.next == offset {
            // The log ends here.
            self.next = self.end;
        } else if self.next < self.end {
            self.fetch = Some(self.log.fetch(self.next));
        }
        Ok(Some((batches, bytes)))
    }
}

impl Drop for Reading<'_> {
    fn drop(&mut self) {
        if let Some(fetch) = &self.fetch {
            fetch.abort();
        }
    }
}

/// Records as batches, each without holes between its offsets.
fn in_new_format(records: &[Record]) -> Result<Vec<ClosedBatch>, BatchError> {
    let runs = records.chunk_by(|one, next| one.offset + 1 == next.offset);
    let mut batches = Vec::new();
    for run in runs {
        batches.extend(reencode(run, Compression::None, usize::MAX)?);
    }
    Ok(batches)
}

//! One partition of a Fetch: what is requested of it, and what was read.

use std::sync::Arc;

use strait_broker_core::produce_validation::TopicCompression;
use strait_broker_core::replica::{EpochEnd, diverging_epoch};
use strait_broker_log::{FileRange, ReadLimits};
use strait_wire::batch::Compression;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::{AbortedTransaction, EpochEndOffset, PartitionData};
use strait_wire::record_data::RecordData;

use super::reader::Reader;
use crate::request::RequestContext;
use crate::state::fetch_session::{Answer, SentOffsets, SessionPartition};
use crate::state::partition::{Absent, Offsets, Partition, PartitionRead, ReadError};

/// First version whose clients know zstd.
const ZSTD: i16 = 10;
/// A response is full once so many partitions had a batch that did not fit into its rest. Each attempt opens a file.
const MOST_MISFITS: usize = 100;

/// One partition of a request.
#[derive(Clone, Debug)]
pub(super) struct FetchTarget {
    pub(super) requested: SessionPartition,
    /// The partition, or why it can't be read.
    pub(super) partition: Result<Arc<Partition>, ErrorCode>,
}

/// Bytes that the rest of a response may take.
pub(super) struct Budget {
    left: usize,
    pub(super) used: usize,
    misfits: usize,
}

impl Budget {
    pub(super) fn new(bytes: usize) -> Self {
        Self { left: bytes, used: 0, misfits: 0 }
    }

    /// The first batch of a response is sent whatever its size.
    pub(super) fn has_room(&self) -> bool {
        self.left > 0 || self.used == 0
    }
}

/// What a read of one partition gave.
#[derive(Debug)]
pub(super) struct FetchedPartition {
    error: ErrorCode,
    read: PartitionRead,
    diverging: Option<EpochEndOffset>,
    preferred_replica: Option<i32>,
}

impl FetchedPartition {
    fn of(read: PartitionRead) -> Self {
        Self { error: ErrorCode::NONE, read, diverging: None, preferred_replica: None }
    }

    fn without_records(partition: &Partition) -> Result<Self, ErrorCode> {
        Ok(Self::of(PartitionRead {
            offsets: partition.offsets().map_err(Absent::code)?,
            ..Default::default()
        }))
    }

    fn failed(error: ErrorCode) -> Self {
        let offsets = Offsets { log_start: -1, last_stable: -1, high_watermark: -1, log_end: -1 };
        Self { error, ..Self::of(PartitionRead { offsets, ..Default::default() }) }
    }

    /// A partition that does not exist. As in Kafka the list of aborted transactions is then empty, otherwise it is missing.
    fn not_there(error: ErrorCode) -> Self {
        let mut failed = Self::failed(error);
        failed.read.aborted = Some(Vec::new());
        failed
    }

    /// Whether the response must not wait.
    pub(super) fn is_error(&self) -> bool {
        self.error != ErrorCode::NONE || self.diverging.is_some() || self.preferred_replica.is_some()
    }

    /// Bytes of its records.
    pub(super) fn size(&self) -> usize {
        self.read.size
    }

    /// What a session notes of it.
    pub(super) fn answer(&self, requested: &SessionPartition) -> Answer {
        let Offsets { log_start, last_stable, high_watermark, log_end } = self.read.offsets;
        Answer {
            offsets: SentOffsets { log_start, last_stable, high_watermark },
            has_records: self.read.size > 0,
            is_error: self.is_error(),
            is_at_end: requested.fetch_offset == log_end,
        }
    }

    /// The partition's part of the response, and where its records are when they stay in a file.
    pub(super) fn into_data(self, partition_index: i32) -> (PartitionData, Option<FileRange>) {
        let Self { error, read, diverging, preferred_replica } = self;
        let aborted = read.aborted.map(|aborted| {
            let aborted = aborted.into_iter();
            aborted.map(|one| AbortedTransaction {
                producer_id: one.producer_id,
                first_offset: one.first_offset,
            })
        });
        let elsewhere = read.file.as_ref().map_or(0, |file| file.length);
        let data = PartitionData {
            partition_index,
            error_code: error.0,
            high_watermark: read.offsets.high_watermark,
            last_stable_offset: read.offsets.last_stable,
            log_start_offset: read.offsets.log_start,
            diverging_epoch: diverging.unwrap_or_default(),
            aborted_transactions: aborted.map(Iterator::collect),
            preferred_read_replica: preferred_replica.unwrap_or(-1),
            records: Some(RecordData { slices: read.batches, elsewhere }),
            ..Default::default()
        };
        (data, read.file)
    }
}

/// Reads one partition within the budget.
pub(super) fn read(
    context: &RequestContext,
    target: &FetchTarget,
    reader: &Reader,
    budget: &mut Budget,
) -> FetchedPartition {
    let partition = match &target.partition {
        Ok(partition) => partition,
        Err(error) => return FetchedPartition::not_there(*error),
    };
    let requested = &target.requested;
    // As in Kafka any negative epoch means none here.
    let epoch = requested.current_leader_epoch.max(-1);
    let fetched = partition.in_epoch(epoch, reader.needs_leader, || {
        match instead_of_records(context, partition, requested, reader)? {
            Some(fetched) => Ok(fetched),
            None => records(context, partition, requested, reader, budget),
        }
    });
    fetched.unwrap_or_else(FetchedPartition::failed)
}

/// The answer for a reader that has to truncate, to read another replica, or to wait for the replication quota.
fn instead_of_records(
    context: &RequestContext,
    partition: &Partition,
    requested: &SessionPartition,
    reader: &Reader,
) -> Result<Option<FetchedPartition>, ErrorCode> {
    if context.version < ZSTD
        && partition.produce_rules().compression == TopicCompression::Fixed(Compression::Zstd)
    {
        return Err(ErrorCode::UNSUPPORTED_COMPRESSION_TYPE);
    }
    let diverging = diverging(partition, requested.last_fetched_epoch, requested.fetch_offset)?;
    let preferred_replica = reader.rack.as_ref().filter(|_| diverging.is_none()).and_then(|rack| {
        let replication = context.node.replication.get()?;
        replication.preferred_read_replica(partition, requested.fetch_offset, rack, &context.session.listener)
    });
    let is_throttled = reader
        .follower
        .as_ref()
        .is_some_and(|follower| follower.replication.traffic().sent.is_throttled(partition, follower.id));
    if diverging.is_none() && preferred_replica.is_none() && !is_throttled {
        return Ok(None);
    }
    let fetched = FetchedPartition::without_records(partition)?;
    let Offsets { log_start, log_end, .. } = fetched.read.offsets;
    let is_beyond = diverging.is_none() && requested.fetch_offset > log_end;
    if partition.is_replicated && (requested.fetch_offset < log_start || is_beyond) {
        return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
    }
    Ok(Some(FetchedPartition { diverging, preferred_replica, ..fetched }))
}

fn records(
    context: &RequestContext,
    partition: &Partition,
    requested: &SessionPartition,
    reader: &Reader,
    budget: &mut Budget,
) -> Result<FetchedPartition, ErrorCode> {
    let (max_bytes, at_least_one) = (requested.max_bytes.min(budget.left), budget.used == 0);
    let limits = ReadLimits { max_bytes, at_least_one, may_stay: context.sends_files };
    let read = partition.read(requested.fetch_offset, reader.isolation, limits).map_err(|error| {
        if let ReadError::Log(error) = &error {
            tracing::warn!(topic = partition.topic, partition = partition.index, %error, "failed to read the partition's log for a Fetch request");
        }
        error.code()
    })?;
    budget.used += read.size;
    let has_more = requested.fetch_offset < read.offsets.readable_end(reader.isolation);
    budget.misfits += usize::from(read.size == 0 && has_more && max_bytes < requested.max_bytes);
    budget.left = if budget.misfits < MOST_MISFITS { budget.left.saturating_sub(read.size) } else { 0 };
    Ok(FetchedPartition::of(read))
}

/// Where the log of a client that read `epoch` up to `offset` diverges from this one (KIP-595).
fn diverging(partition: &Partition, epoch: i32, offset: i64) -> Result<Option<EpochEndOffset>, ErrorCode> {
    if epoch < 0 {
        return Ok(None);
    }
    let found = EpochEnd::known(partition.epoch_end(epoch).map_err(Absent::code)?);
    Ok(diverging_epoch(epoch, offset, found)?
        .map(|EpochEnd { epoch, end_offset }| EpochEndOffset { epoch, end_offset }))
}

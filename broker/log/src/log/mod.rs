//! One partition's log: segments in order of their base offsets, the last of them active (`UnifiedLog`, `LocalLog`).
//!
//! Invariants: there is a segment; `start_offset <= end_offset`; `recovery_point <= end_offset`; `high_watermark <=
//! end_offset`; the files below `end_offset` hold whole batches only, but for damage that a recovery reported.

mod append;
mod clean;
mod file_range;
mod flush;
mod load;
mod metadata;
mod open;
mod open_transactions;
mod producers;
mod quarantine;
mod read;
mod read_positions;
mod recovery;
mod replica;
mod retention;
mod timestamps;
mod transactions;
mod truncate;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub use append::{AppendInfo, PlacedBatch};
pub use clean::Cleanable;
pub use file_range::FileRange;
pub use flush::{FlushPlan, Flushed};
pub use open::LastShutdown;
pub use producers::Recovered;
pub use read::{LogRead, ReadLimits};
pub use timestamps::TimestampOffset;

use crate::budget::Budget;
use crate::buffers::ReadBuffers;
use crate::config::LogConfig;
use crate::damage::Damage;
use crate::epochs::{EpochStart, LeaderEpochs};
use crate::error::LogError;
use crate::recent_batches::RecentBatches;
use crate::segment::Segment;
use crate::store::Store;
use crate::transaction_indexes::TransactionIndexes;

use read_positions::ReadPositions;

/// The log of one partition. Owned by one thread at a time; reads go through `&self`.
#[derive(Debug)]
pub struct PartitionLog {
    store: Arc<dyn Store>,
    folder: PathBuf,
    config: LogConfig,
    /// Sorted by base offset; never empty, the last is active.
    segments: Vec<Segment>,
    epochs: LeaderEpochs,
    /// The newest in the leader epoch checkpoint when the log was opened.
    stored_epoch: Option<i32>,
    /// All of that checkpoint, while the log is being opened.
    stored_epochs: Arc<[EpochStart]>,
    transaction_indexes: TransactionIndexes,
    recent_batches: RecentBatches,
    files: Arc<Budget>,
    read_positions: ReadPositions,
    buffers: Arc<ReadBuffers>,
    start_offset: i64,
    end_offset: i64,
    recovery_point: i64,
    /// Readers see what is below.
    high_watermark: i64,
    /// One replica of several.
    is_replica: bool,
    /// The highest recovery point that was taken back.
    former_recovery_point: i64,
    truncations: u64,
    /// Counts files that were made, renamed or removed, and up to which count the folder was flushed.
    name_changes: u64,
    flushed_names: u64,
    /// A flush failed: what is on disk is not known.
    is_offline: bool,
    /// Since when records may wait for a flush.
    flushed_ms: i64,
    /// The newest time that a caller gave.
    now_ms: i64,
    /// Where producer snapshots are.
    snapshots: BTreeSet<i64>,
    /// Gives a random number for each new segment.
    random: fn() -> u64,
    /// What was found when the log was opened.
    damages: Vec<Damage>,
    /// Files that were renamed for removal, and when they may go.
    deleted_files: Vec<(i64, PathBuf)>,
}

impl PartitionLog {
    /// The folder of the partition.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    pub fn config(&self) -> &LogConfig {
        &self.config
    }

    /// Takes other settings; they count from the next append, read or retention on.
    pub fn set_config(&mut self, config: LogConfig) {
        self.recent_batches.set_limit(config.recent_batches_bytes);
        self.config = config;
        self.raise_high_watermark();
    }

    /// Has the file that is kept open count against what all logs of a broker may have open.
    pub fn share_file_budget(&mut self, budget: Arc<Budget>) {
        self.active().release();
        self.files = budget;
    }

    /// Has segments that are appended to differ by random numbers.
    pub fn set_random(&mut self, random: fn() -> u64) {
        self.random = random;
        let drawn = self.draw();
        self.active().set_random(drawn);
    }

    /// For a new segment. Random numbers cost more than all else that opening a small log does.
    fn draw(&self) -> u64 {
        if self.config.segment_jitter_ms > 0 { (self.random)() } else { 0 }
    }

    /// Closes the file that is kept open if nothing was appended since the last call, and forgets what searches of the
    /// indexes keep in memory.
    pub fn release_idle(&mut self) {
        self.active().release_if_idle();
        self.segments.iter().for_each(Segment::release_indexes);
    }

    /// Leaves a file to which nothing was appended since the last call as long as its batches are.
    pub fn cut_in_pause(&mut self) {
        self.active().cut_in_pause();
    }

    /// Has the newest batches in memory count against what all logs of a broker may hold.
    pub fn share_recent_batches_budget(&mut self, budget: Arc<Budget>) {
        self.recent_batches.set_budget(budget);
    }

    /// Has reads of files use memory that all logs of a broker share.
    pub fn share_read_buffers(&mut self, buffers: Arc<ReadBuffers>) {
        self.buffers = buffers;
    }

    /// First offset that may be read.
    pub fn start_offset(&self) -> i64 {
        self.start_offset
    }

    /// The start, where it is not that of a segment: only then the checkpoint of log starts has it.
    pub fn checkpointed_start(&self) -> Option<i64> {
        (self.start_offset > self.segments[0].base_offset()).then_some(self.start_offset)
    }

    /// Offset of the next record.
    pub fn end_offset(&self) -> i64 {
        self.end_offset
    }

    /// Readers see the records below: all, but with `flush.messages` of 1 only those that were flushed. That of a
    /// replica is set by the caller.
    pub fn high_watermark(&self) -> i64 {
        self.high_watermark
    }

    /// All records below this offset were flushed.
    pub fn recovery_point(&self) -> i64 {
        self.recovery_point
    }

    /// Bytes of all segments.
    pub fn size(&self) -> u64 {
        self.segments.iter().map(Segment::size).sum()
    }

    pub fn segment_count(&self) -> usize {
        self.segments.len()
    }

    /// The largest timestamp of a record in milliseconds; -1 when none has one.
    pub fn largest_timestamp(&self) -> i64 {
        let largest = self.segments.iter().filter_map(Segment::largest);
        largest.map(|largest| largest.timestamp).max().unwrap_or(-1)
    }

    /// Notes that the leader of `epoch` began at `start_offset`. Appended batches do so automatically. The file has it
    /// from the next append on, or when the log is closed: until then nothing in the log is of this epoch.
    pub fn assign_epoch(&mut self, epoch: i32, start_offset: i64) {
        self.note_new_names();
        self.epochs.assign(epoch, start_offset);
    }

    /// Writes the leader epochs now, without waiting for the next append.
    pub fn store_epochs(&mut self) -> Result<(), LogError> {
        self.epochs.persist()
    }

    /// The newest leader epoch, also where a power loss took all records of it.
    pub fn latest_epoch(&self) -> Option<i32> {
        self.epochs.latest().map(|latest| latest.epoch).max(self.stored_epoch)
    }

    /// The leader epoch of the record at `offset`.
    pub fn epoch_at(&self, offset: i64) -> Option<i32> {
        self.epochs.epoch_at(offset)
    }

    /// The epoch that was found for `epoch`, and the offset after its last record (KIP-101, KIP-279). Both are -1
    /// when it is unknown.
    pub fn epoch_end_offset(&self, epoch: i32) -> (i32, i64) {
        self.epochs.end_offset(epoch, self.end_offset)
    }

    /// Index of the segment that holds `offset`, or of the one before a hole.
    fn segment_of(&self, offset: i64) -> usize {
        self.segments.partition_point(|segment| segment.base_offset() <= offset).saturating_sub(1)
    }

    fn active(&mut self) -> &mut Segment {
        self.segments.last_mut().expect("a log has an active segment")
    }
}

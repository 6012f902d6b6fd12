//! What the driver tells a partition about how to write.

use std::collections::BTreeSet;

use strait_wire::batch::{BatchError, DecompressionLimit};

use crate::coalesce::CoalesceRules;
use crate::copy::pieces;
use crate::copy::position::Position;
use crate::rewrite::Prepared;

/// What a partition's machine is made with.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// Most batches in flight.
    pub window: usize,
    /// Bytes queued above which nothing more is fetched.
    pub queue_bytes: usize,
    pub decompression_limit: DecompressionLimit,
    pub delivery: Delivery,
}

/// How often a record may be written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Delivery {
    /// Batches carry sequences, and what the target holds beyond the position is not written again.
    #[default]
    Once,
    /// Batches carry no producer, and records beyond the position are written again after a start or a failure.
    AtLeastOnce,
}

/// How a partition's batches are written. These rules may change while it is copied.
#[derive(Clone, Copy, Debug)]
pub struct WriteRules {
    /// Records may vanish from the source's log one by one, so that they cannot be counted again after a failure.
    pub source_is_compacted: bool,
    pub coalesce: CoalesceRules,
}

/// Everything that decides how a partition forms and writes its batches. The phases and the writers only read it.
#[derive(Debug)]
pub(super) struct Rules {
    pub(super) settings: Settings,
    pub(super) write: WriteRules,
    /// The hash of the filter that fetched batches have passed.
    pub(super) filter_hash: i32,
    /// Clients have moved between the two clusters, so the target's log has records of its own.
    pub(super) is_standby: bool,
    /// The target may expire a producer at any moment if its last batch is older than this.
    pub(super) old_before_ms: i64,
    /// The end of what can be fetched.
    pub(super) source_end: i64,
    /// Source offsets at which batches are cut, to isolate a refused record or to end at a truncation.
    pub(super) cuts: BTreeSet<i64>,
}

impl Rules {
    pub(super) fn new(settings: Settings, position: &Position) -> Self {
        let coalesce = CoalesceRules {
            small_batch_bytes: 0,
            max_batch_bytes: usize::MAX,
            decompression_limit: settings.decompression_limit,
        };
        Self {
            settings,
            write: WriteRules { source_is_compacted: false, coalesce },
            filter_hash: position.filter_hash,
            is_standby: false,
            old_before_ms: i64::MIN,
            source_end: position.source_offset,
            cuts: position.noticed_loss.at_source.iter().map(|truncation| truncation.offset).collect(),
        }
    }

    /// Whether the target may expire the producer as soon as it has written this batch.
    pub(super) fn is_old(&self, item: &Prepared) -> bool {
        item.batch().is_some_and(|batch| batch.header().max_timestamp < self.old_before_ms)
    }

    /// Whether a request with only some of its records may be old, as far as the header tells.
    pub(super) fn has_old_records(&self, item: &Prepared) -> bool {
        let header = item.batch().map(|batch| batch.header());
        header.is_some_and(|header| header.base_timestamp.min(header.max_timestamp) < self.old_before_ms)
    }

    /// Whether the source may remove its records before they could be counted there after a crash.
    pub(super) fn needs_layout(&self, item: &Prepared) -> bool {
        self.settings.delivery == Delivery::Once && (self.write.source_is_compacted || self.is_old(item))
    }

    /// The offset at which a batch that begins at `source_base` must end at the latest.
    pub(super) fn next_cut(&self, source_base: i64) -> i64 {
        self.cuts.range(source_base + 1..).next().copied().unwrap_or(i64::MAX)
    }

    /// The batch in pieces that span no cut.
    pub(super) fn cut(&self, item: Prepared) -> Result<Vec<Prepared>, BatchError> {
        pieces::cut(item, &self.cuts, self.settings.decompression_limit)
    }
}

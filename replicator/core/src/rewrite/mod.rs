//! A fetched batch becomes batches that the target accepts: passed through closed where every rule allows it, opened
//! and re-encoded where one forces it, skipped where it holds nothing to copy. Never repairs what fails its checksum.

mod aborted;
mod editor;
mod left_out;
mod poison;
mod prepared;
mod record_rules;
mod reencode;
mod schema_ids;

use strait_wire::batch::{ClosedBatch, DecompressionLimit, Entry, LegacyMessageSet, open};

pub use aborted::AbortedTransactions;
pub use editor::Editor;
pub use left_out::LeftOut;
pub use poison::Poison;
pub use prepared::{Codec, Prepared, PreparedKind, SkipReason, SourceOffsets, SourceRun};
pub use record_rules::{Condition, HeaderValue, RecordRules};
pub(crate) use reencode::Encoding;
pub use reencode::without_append_time;
pub use schema_ids::{SchemaIds, SchemaParts};

use crate::copy::{Identity, is_hole_filler};

/// Whose time a record of a LogAppendTime topic keeps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Timestamps {
    /// What consumers of the source see: the append time. Such batches are re-encoded.
    #[default]
    Source,
    /// What producers gave. Such batches pass closed.
    Producer,
}

/// What the rewriter must know of both topics.
#[derive(Clone, Copy, Debug)]
pub struct RewriteRules {
    /// The remote topic's `max.message.bytes`.
    pub target_max_message_bytes: usize,
    /// The target did not report that number: a single larger record is left to the broker.
    pub is_limit_assumed: bool,
    /// The remote topic stamps its own time.
    pub target_log_append_time: bool,
    /// Another flow may have filled the holes of the source topic.
    pub source_is_compacted: bool,
    /// Records of aborted transactions are left out.
    pub read_committed: bool,
    /// What one opened batch may need.
    pub decompression_limit: DecompressionLimit,
    pub timestamps: Timestamps,
    /// What batches with another codec are compressed with.
    pub recompression: Option<Codec>,
    /// Batches below this size are left to `coalesce` to compress.
    pub small_batch_bytes: usize,
}

impl Default for RewriteRules {
    /// Kafka's default `max.message.bytes`, committed records, and 256 MiB for an opened batch.
    fn default() -> Self {
        Self {
            target_max_message_bytes: 1_048_588,
            is_limit_assumed: false,
            target_log_append_time: false,
            source_is_compacted: false,
            read_committed: true,
            decompression_limit: DecompressionLimit(256 << 20),
            timestamps: Timestamps::Source,
            recompression: None,
            small_batch_bytes: 0,
        }
    }
}

/// Rewrites one partition's batches in the order of the log.
#[derive(Debug)]
pub struct Rewriter {
    rules: RewriteRules,
    aborted: AbortedTransactions,
    left_out: LeftOut,
    editor: Editor,
}

/// What a closed batch needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    Pass,
    /// Passes without its LogAppendTime bit, so that who opens it later sees the producers' times.
    PassWithoutAppendTime,
    Open,
}

impl Rewriter {
    pub fn new(rules: RewriteRules) -> Self {
        Self {
            rules,
            aborted: AbortedTransactions::default(),
            left_out: LeftOut::default(),
            editor: Editor::default(),
        }
    }

    pub fn rules(&self) -> &RewriteRules {
        &self.rules
    }

    /// The target's topic changed.
    pub fn set_rules(&mut self, rules: RewriteRules) {
        self.rules = rules;
    }

    /// What is left out from now on.
    pub fn left_out(&mut self) -> &mut LeftOut {
        &mut self.left_out
    }

    /// The filters, header changes and schema ids of the topic.
    pub fn editor(&mut self) -> &mut Editor {
        &mut self.editor
    }

    /// An answer to a fetch begins, with the transactions that it lists as aborted.
    pub fn begin_fetch(&mut self, aborted: AbortedTransactions) {
        self.aborted = aborted;
    }

    /// Appends what becomes of `entry` to `out`; records below `position` are copied already. After an error `out`
    /// holds what comes before the record that can't be copied.
    pub fn rewrite(&mut self, entry: Entry, position: i64, out: &mut Vec<Prepared>) -> Result<(), Poison> {
        match entry {
            Entry::Closed(batch) => self.rewrite_closed(batch, position, out),
            Entry::Legacy(set) => self.rewrite_legacy(&set, position, out),
        }
    }

    /// A batch that came from the target is checked like any other, and never opened.
    pub fn skip_returning(
        &mut self,
        batch: &ClosedBatch,
        position: i64,
        out: &mut Vec<Prepared>,
    ) -> Result<(), Poison> {
        self.reason_to_skip(batch, position)?;
        out.push(skipped(batch, position, SkipReason::Returning));
        Ok(())
    }

    fn reason_to_skip(&mut self, batch: &ClosedBatch, position: i64) -> Result<Option<SkipReason>, Poison> {
        let header = batch.header();
        if self.left_out.covers(header.base_offset, header.last_offset()) {
            self.aborted.pass_over(batch);
            return Ok(Some(SkipReason::Refused));
        }
        batch.verify_crc().map_err(|source| Poison::CorruptBatch {
            base_offset: header.base_offset,
            last_offset: header.last_offset(),
            source,
        })?;
        let aborted = self.rules.read_committed && self.aborted.covers(batch)?;
        Ok(if header.next_offset() <= position {
            Some(SkipReason::BelowPosition)
        } else if header.attributes.is_control() {
            Some(SkipReason::Control)
        } else if aborted {
            Some(SkipReason::Aborted)
        } else if header.records_count == 0 {
            Some(SkipReason::Empty)
        } else {
            None
        })
    }

    fn rewrite_closed(
        &mut self,
        batch: ClosedBatch,
        position: i64,
        out: &mut Vec<Prepared>,
    ) -> Result<(), Poison> {
        if let Some(reason) = self.reason_to_skip(&batch, position)? {
            out.push(skipped(&batch, position, reason));
            return Ok(());
        }
        let next = batch.header().next_offset();
        match self.way(&batch, position) {
            Way::Open => self.reopen(&batch, position, next, out)?,
            _ if self.recompress(&batch, position, out) => {}
            Way::Pass => out.push(Prepared::closed(batch, next)),
            Way::PassWithoutAppendTime => {
                out.push(Prepared::closed(reencode::without_append_time(&batch)?, next))
            }
        }
        Ok(())
    }

    /// Whether a batch that could pass got another codec. Where that fails it passes: saving bytes never stops a copy.
    fn recompress(&mut self, batch: &ClosedBatch, position: i64, out: &mut Vec<Prepared>) -> bool {
        let header = batch.header();
        if self
            .rules
            .recompression
            .is_none_or(|codec| header.attributes.compression() == Ok(codec.compression))
        {
            return false;
        }
        let begin = out.len();
        self.reopen(batch, position, header.next_offset(), out).inspect_err(|_| out.truncate(begin)).is_ok()
    }

    /// The pass-through predicate, for a batch that holds data to copy.
    fn way(&self, batch: &ClosedBatch, position: i64) -> Way {
        let header = batch.header();
        let passes = batch.is_gap_free()
            && !self.editor.opens_batch(&(header.base_offset..header.next_offset()))
            && header.base_offset >= position
            && batch.size() <= self.rules.target_max_message_bytes
            && header.attributes.compression().is_ok()
            && !self.left_out.touches(header.base_offset, header.last_offset())
            && !self.has_hole_fillers(batch);
        if !passes {
            return Way::Open;
        }
        if !header.attributes.is_log_append_time() || self.rules.target_log_append_time {
            return Way::Pass;
        }
        match self.rules.timestamps {
            Timestamps::Source => Way::Open,
            Timestamps::Producer => Way::PassWithoutAppendTime,
        }
    }

    fn has_hole_fillers(&self, batch: &ClosedBatch) -> bool {
        self.rules.source_is_compacted
            && Identity::is_set_apart(batch.header().producer_id)
            && open(batch, self.rules.decompression_limit)
                .is_ok_and(|records| records.iter().any(is_hole_filler))
    }

    fn reopen(
        &mut self,
        batch: &ClosedBatch,
        position: i64,
        next: i64,
        out: &mut Vec<Prepared>,
    ) -> Result<(), Poison> {
        let header = batch.header();
        let (base_offset, last_offset) = (header.base_offset, header.last_offset());
        let unreadable = |source| Poison::UnreadableBatch { base_offset, last_offset, source };
        let codec = header.attributes.compression().map_err(unreadable)?;
        let stripped;
        let batch = match self.rules.timestamps {
            Timestamps::Producer if header.attributes.is_log_append_time() => {
                stripped = reencode::without_append_time(batch)?;
                &stripped
            }
            Timestamps::Producer | Timestamps::Source => batch,
        };
        let mut records = open(batch, self.rules.decompression_limit).map_err(unreadable)?;
        records.retain(|record| !is_hole_filler(record));
        if records.is_empty() {
            out.push(skipped(batch, position, SkipReason::Empty));
            return Ok(());
        }
        let encoding =
            Encoding::new(&self.rules, &self.left_out, (codec, batch.size()), header.partition_leader_epoch);
        self.editor.encode(&encoding, records, base_offset..next, position, out)
    }

    /// Message formats 0 and 1 become format 2.
    fn rewrite_legacy(
        &mut self,
        set: &LegacyMessageSet,
        position: i64,
        out: &mut Vec<Prepared>,
    ) -> Result<(), Poison> {
        let next = set.last_offset().saturating_add(1);
        if next <= position {
            out.push(Prepared::skipped(position, position, -1, SkipReason::BelowPosition));
            return Ok(());
        }
        let (records, codec) = reencode::open_legacy(set, &self.rules)?;
        let base_offset = records.first().map_or(set.last_offset(), |record| record.offset);
        let encoding = Encoding::new(&self.rules, &self.left_out, (codec, set.size()), -1);
        self.editor.encode(&encoding, records, base_offset..next, position, out)
    }
}

fn skipped(batch: &ClosedBatch, position: i64, reason: SkipReason) -> Prepared {
    let header = batch.header();
    let (base, next) = (header.base_offset.max(position), header.next_offset().max(position));
    Prepared::skipped(base, next, header.partition_leader_epoch, reason)
}

#[cfg(test)]
mod tests;

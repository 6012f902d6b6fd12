//! Finds the parts of a partition that a verification was asked for but cannot compare, so that it never passes them in silence.

use std::ops::Range;

use strait_client::ListOffsetsAt;
use strait_failover::verification::PartitionVerification;
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::flow::CopiedPartition;

use super::log::LogError;
use super::matching_offsets::MatchingOffsets;
use super::work::{Logs, Work};

impl Work<'_> {
    /// The first source offset that the target is meant to have. Earlier records have outlived `retention.ms` of the remote
    /// topic, or the flow was configured to start after them.
    pub(super) async fn first_expected_offset(
        &self,
        copied: &CopiedPartition,
        logs: &Logs,
    ) -> Result<i64, LogError> {
        let topic = &copied.name.topic;
        let is_first_copy = copied.begin.target == 0 || logs.rules.known.keeps_offsets;
        let was_never_copied = is_first_copy && !self.sides.starts_at_earliest(topic);
        let first_copied = if was_never_copied { copied.begin.source } else { 0 };
        let Some(retention_ms) = self.sides.settings(topic).retention_ms else { return Ok(first_copied) };
        let oldest_kept_ms = unix_ms().saturating_sub(retention_ms).max(0);
        let first_kept = logs.source.offset(ListOffsetsAt::Timestamp(oldest_kept_ms)).await?;
        // A negative offset says that every record is older.
        Ok(first_copied.max(if first_kept < 0 { copied.end.source } else { first_kept }))
    }

    /// Accounts for source offsets that the comparison skips because it finds no place for them at the target.
    pub(super) async fn account_for_skipped(
        &self,
        copied: &CopiedPartition,
        logs: &Logs,
        skipped: Range<i64>,
        entry: &mut PartitionVerification,
    ) -> Result<(), LogError> {
        if skipped.is_empty() {
            return Ok(());
        }
        let expected = skipped.start.max(self.first_expected_offset(copied, logs).await?);
        if expected > skipped.start {
            entry.reason = format!(
                "the target is not meant to have source offsets below {expected}, because of its retention.ms or the flow's \
                 initial_offset"
            );
        }
        // Records are deleted from the start of a log, so the accepted ranges reach back from the first one that is left.
        let mut end = skipped.end;
        while let Some((first, _)) = copied
            .accepted_losses
            .iter()
            .find(|(first, last)| *first < end && end - 1 <= *last && end > expected)
        {
            end = *first;
        }
        if logs.source.has_record(expected..end).await? {
            let last = end - 1;
            entry.not_found = Some((entry.not_found.map_or(expected, |(first, _)| first), last));
            entry.leave_out(format!(
                "source offsets {expected} to {last} were not found at the target: they were deleted there, or never copied"
            ));
        }
        Ok(())
    }

    /// Accounts for the records outside the stretch that the offset map covers: a source that ends before the copy does, records
    /// that the flow is not going to copy, and an earlier copy of the same records.
    pub(super) async fn account_for_ends(
        &self,
        copied: &CopiedPartition,
        logs: &Logs,
        entry: &mut PartitionVerification,
    ) -> Result<(), LogError> {
        let (source, target, position) = (&logs.source, &logs.target, copied.end.source);
        let written_end = source.written_end().await?;
        if written_end < position {
            entry.leave_out(format!(
                "the source ends at offset {written_end}, but the flow has copied up to {position}: the source has lost \
                 records that the target has"
            ));
        }
        let halted = self.sides.halted(copied);
        if let Some(state @ (StateName::Truncated | StateName::Diverged)) = halted {
            entry.leave_out(format!(
                "the partition is {state}, so the target's log no longer matches the source's"
            ));
        }
        let begin =
            (source.offset(ListOffsetsAt::Earliest).await?, target.offset(ListOffsetsAt::Earliest).await?);
        let (from, to) = self.bounds(logs, source.offset(ListOffsetsAt::Latest).await?).await?;
        let rest = position.max(from).max(begin.0)..to;
        entry.offsets_not_yet_copied = u64::try_from(rest.end - rest.start).unwrap_or(0);
        // A running flow is always a little behind, which only matters if the scope names the time up to which it asks.
        if (halted.is_some() || self.scope.to_ms.is_some()) && source.has_record(rest.clone()).await? {
            let because =
                halted.map(|state| format!(", because the partition is {state}")).unwrap_or_default();
            entry.leave_out(format!(
                "source offsets {} to {} are not copied yet{because}",
                rest.start,
                to - 1
            ));
        }
        // Compaction removes an earlier copy, and the comparison of last values is not affected by one.
        if self.sides.settings(&copied.name.topic).is_compacted {
            return Ok(());
        }
        let end = (position, copied.end.target);
        let matching = MatchingOffsets {
            copy: &self.sides.copy,
            copied,
            source,
            target,
            rules: &logs.rules,
            begin,
            end,
        };
        if matching.has_earlier_copy_of(copied.begin.source.max(begin.0).max(from)..position.min(to)).await? {
            entry.leave_out(format!(
                "below offset {} the target holds an earlier copy of records from source offset {} on, so its consumers read \
                 them twice",
                copied.begin.target, copied.begin.source
            ));
        }
        Ok(())
    }
}

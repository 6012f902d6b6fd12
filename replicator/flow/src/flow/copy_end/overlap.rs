//! Reads both partitions for the record-by-record comparison of [`Overlap`].

use strait_client::ListOffsetsAt;
use strait_replicator_core::existing_copy::{Obstacle, Overlap, OverlapEnd, OverlapRules, TargetWindow};
use strait_wire::batch::Record;

use super::{CopySearch, first_records};
use crate::partition_reader::{PartitionError, PartitionReader};

/// How many offsets at the end of the remote partition are compared. The larger window is read only if the target is so far
/// ahead of the source that the smaller one has no record in common with it.
const WINDOWS: [i64; 2] = [4_096, 262_144];
/// The number of records that one comparison reads, at most.
const MOST_RECORDS: u64 = 1_000_000;

type Outcome = Result<OverlapEnd, Obstacle>;

impl CopySearch<'_> {
    /// Proves where the copy in the remote partition ends, and that it has the source's beginning.
    pub(in crate::flow) async fn prove_end(self, rules: OverlapRules) -> Result<Outcome, PartitionError> {
        self.find_end(rules, true).await
    }

    /// The same for a copy that may have begun at any offset.
    pub(in crate::flow) async fn compare_newest(
        self,
        rules: OverlapRules,
    ) -> Result<Outcome, PartitionError> {
        self.find_end(rules, false).await
    }

    async fn find_end(self, rules: OverlapRules, needs_beginning: bool) -> Result<Outcome, PartitionError> {
        let Self { source, remote, .. } = self;
        let mut outcome = Err(Obstacle::NoCommonRecord);
        for offsets in WINDOWS {
            let from = remote.begin.max(remote.end - offsets);
            let window = self.read_window(from).await?;
            // Whoever wrote the copy may have included the records of aborted transactions, or left them out.
            for source in [source.clone(), source.clone().committed()] {
                outcome = compare(&source, window.clone(), rules).await?;
                if outcome.is_ok()
                    && needs_beginning
                    && let Some(source_offset) = self.missing_beginning(&source, rules).await?
                {
                    outcome = Err(Obstacle::Missing { source_offset });
                }
                if matches!(outcome, Ok(_) | Err(Obstacle::NoCommonRecord)) {
                    break;
                }
            }
            if outcome != Err(Obstacle::NoCommonRecord) || from == remote.begin {
                break;
            }
        }
        Ok(outcome)
    }

    async fn read_window(self, from: i64) -> Result<TargetWindow, PartitionError> {
        let Self { target, remote, .. } = self;
        let leader = target.leader().await?.ok_or_else(|| target.no_leader())?;
        let mut window = TargetWindow::new(remote.timestamps());
        let take = |record: Record| {
            let is_inside = record.offset < remote.end;
            if is_inside {
                window.push(&record);
            }
            is_inside
        };
        target.read(&leader, from, take).await?;
        Ok(window)
    }

    /// The offset of the source's first record, if the target never had that record. Resuming at the end of the common records
    /// would then skip older ones in silence.
    async fn missing_beginning(
        self,
        source: &PartitionReader,
        rules: OverlapRules,
    ) -> Result<Option<i64>, PartitionError> {
        let Self { target, remote, .. } = self;
        if remote.lost_records() {
            return Ok(None);
        }
        let begin = source.offset(ListOffsetsAt::Earliest).await?;
        let first = first_records(source, begin, 1).await?;
        let Some(wanted) = first.first() else { return Ok(None) };
        let fingerprint = remote.fingerprint(wanted);
        let is_counterpart = |record: &Record| {
            (remote.fingerprint(record) == fingerprint || rules.is_compacted && record.key == wanted.key)
                .then_some(())
        };
        let found = remote.search(target, &first, MOST_RECORDS, is_counterpart).await?;
        Ok(found.is_none().then_some(wanted.offset))
    }
}

async fn compare(
    source: &PartitionReader,
    window: TargetWindow,
    rules: OverlapRules,
) -> Result<Outcome, PartitionError> {
    let leader = source.leader().await?.ok_or_else(|| source.no_leader())?;
    let begin = source.offset(ListOffsetsAt::Earliest).await?;
    let from = match window.oldest_timestamp() {
        Some(timestamp) => source.offset(ListOffsetsAt::Timestamp(timestamp)).await?,
        None => begin,
    };
    if from < 0 {
        return Ok(Err(Obstacle::NoCommonRecord));
    }
    let rules = OverlapRules { begins_after_deleted_records: begin > 0 && from == begin, ..rules };
    let (mut overlap, mut left) = (Overlap::new(window, rules), MOST_RECORDS);
    let take = |record: Record| {
        overlap.push(&record);
        left -= 1;
        left > 0 && overlap.needs_more()
    };
    source.read(&leader, from, take).await?;
    Ok(overlap.finish(left > 0))
}

//! The newest records of each partition compared, for a drill.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use strait_client::IsolationLevel;
use strait_failover::verification::{OffsetPair, PartitionVerification, Scope, VerificationResult};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::{CopiedPartition, Direction};
use strait_replicator_flow::partition_reader::ReadAhead;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::pace::Pace;
use super::run::for_each;
use super::sides::Sides;
use super::work::Work;
use super::{Verifications, VerifyError};
use crate::failover::FailoverContext;

/// Partitions that are compared concurrently.
const AT_ONCE: usize = 64;
/// For listing the partitions, and for comparing each one.
const LIMIT: Duration = Duration::from_secs(60);

impl Verifications {
    /// Compares the last records of each partition that the flow has copied. A partition
    /// that cannot be compared is an error. The last records of a compacted partition say little, so these are only counted.
    pub(crate) async fn compare_end(
        &self,
        flow: Flow,
        records: u64,
    ) -> Result<(VerificationResult, usize), VerifyError> {
        let (mut answer, answered) = oneshot::channel();
        let context = self.context.clone();
        let job = async move {
            let compared = tokio::select! {
                compared = compare(&context, flow, records) => compared,
                () = answer.closed() => return,
            };
            // Whoever asked may be gone.
            let _ = answer.send(compared);
        };
        self.jobs.try_send(Box::pin(job)).map_err(|_| VerifyError::TooMuch)?;
        answered.await.map_err(|_| VerifyError::TooMuch)?
    }
}

async fn compare(
    context: &FailoverContext,
    flow: Flow,
    records: u64,
) -> Result<(VerificationResult, usize), VerifyError> {
    let scope = Scope::default();
    let limit = context.scale(&flow).apply(LIMIT);
    let mut sides = in_time(limit, Sides::of(context, flow)).await?;
    let mut copied = in_time(limit, sides.partitions(&scope)).await?.copied;
    let compacted = copied.extract_if(.., |copied| sides.settings(&copied.name.topic).is_compacted).count();
    let pace = Pace::new(context.status.clone(), String::new(), 0);
    let work = Work { sides: &sides, scope: &scope, pace: &pace, is_tail_only: true, show: &|_| {} };
    let work = &work;
    let result =
        Mutex::new(VerificationResult { ended_at_ms: 0, records: 0, differences: 0, is_full: false });
    let all = &result;
    for copied in copied.chunks(ReadAhead::PARTITIONS) {
        let starts = &in_time(limit, read_ahead(&sides, copied, records)).await?;
        let partition = |index: usize| async move {
            let Some((copied, start)) = copied.get(index).zip(starts.get(index)) else { return Ok(()) };
            let mut compared = in_time(LIMIT, compare_partition(work, copied, *start)).await;
            if compared.as_ref().is_err_and(VerifyError::is_passing) {
                // The leader may have changed since it was looked up.
                work.sides.source_ahead.clear();
                work.sides.target_ahead.clear();
                compared = in_time(LIMIT, compare_partition(work, copied, *start)).await;
            }
            let PartitionVerification { tally, .. } = compared?;
            let mut result = all.lock().unwrap_or_else(PoisonError::into_inner);
            result.records += tally.source_records;
            result.differences += tally.differences.records();
            Ok(())
        };
        for_each(copied.len(), AT_ONCE, partition).await?;
    }
    let result = result.into_inner().unwrap_or_else(PoisonError::into_inner);
    Ok((VerificationResult { ended_at_ms: unix_ms(), ..result }, compacted))
}

async fn in_time<T>(
    limit: Duration,
    work: impl Future<Output = Result<T, VerifyError>>,
) -> Result<T, VerifyError> {
    timeout(limit, work).await.unwrap_or(Err(VerifyError::TooSlow(limit)))
}

/// Finds where the last records of each partition begin, and asks for them together.
async fn read_ahead(
    sides: &Sides,
    copied: &[CopiedPartition],
    records: u64,
) -> Result<Vec<OffsetPair>, VerifyError> {
    let (mut starts, mut at_source, mut at_target) = (Vec::new(), Vec::new(), Vec::new());
    for copied in copied {
        let (start, name) = (start_of(sides, copied, records).await?, &copied.name);
        at_source.push(((name.topic.clone(), name.partition), start.source));
        at_target.push(((sides.remote_topic(&name.topic), name.partition), start.target));
        starts.push(start);
    }
    tokio::join!(
        sides.source_ahead.load(&sides.source, sides.isolation(), &at_source),
        sides.target_ahead.load(&sides.target, IsolationLevel::ReadCommitted, &at_target)
    );
    Ok(starts)
}

async fn start_of(sides: &Sides, copied: &CopiedPartition, records: u64) -> Result<OffsetPair, VerifyError> {
    let end = copied.end.target;
    let from = end - i64::try_from(records).unwrap_or(i64::MAX).min(end);
    let from = from.max(copied.begin.target);
    let source = sides.copy.offsets.exact(Direction::ToSource, &copied.name, from).await;
    let source = source.ok_or_else(|| VerifyError::NotComparable {
        topic: copied.name.topic.clone(),
        partition: copied.name.partition,
        reason: "its source-to-target offset map can't be read".to_owned(),
    })?;
    Ok(OffsetPair { source, target: from })
}

async fn compare_partition(
    work: &Work<'_>,
    copied: &CopiedPartition,
    start: OffsetPair,
) -> Result<PartitionVerification, VerifyError> {
    let mut entry = PartitionVerification {
        topic: copied.name.topic.clone(),
        partition: copied.name.partition,
        remote_topic: work.sides.remote_topic(&copied.name.topic),
        next: Some(start),
        ..PartitionVerification::default()
    };
    work.compare(copied, &mut entry).await?;
    if let Some(reason) = entry.why_incomplete().map(str::to_owned) {
        let PartitionVerification { topic, partition, .. } = entry;
        return Err(VerifyError::NotComparable { topic, partition, reason });
    }
    Ok(entry)
}

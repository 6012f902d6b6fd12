//! What a failover would have lost, over a day. It is a document for each hour at the target, written each minute, so that a
//! new process continues it: without a source it knows nothing else.

use std::sync::Mutex;
use std::time::Duration;

use strait_failover::readiness::{Readiness, RpoHistory, RpoHour, RpoSample};
use strait_replicator_flow::clock::unix_ms;

use super::lock;
use crate::control::{ControlError, Document};
use crate::failover::FailoverContext;
use crate::periodic::Periodic;

/// Begins the names of the documents; the hour since 1970 follows.
const NAME: &Document<RpoHour> = &Document::new("rpo/");
/// A process that ends soon leaves something too.
const FIRST_WRITE: Duration = Duration::from_secs(15);
const WRITE_INTERVAL: Duration = Duration::from_secs(60);
const KEPT_HOURS: i64 = 24;

#[derive(Default)]
pub(super) struct KeptHistory {
    samples: RpoHistory,
    /// What an earlier process wrote down last.
    before: Option<RpoSample>,
    pub(super) produced_per_second: Option<f64>,
    pub(super) partitions: usize,
    /// From then on this process knows best.
    is_written_here: bool,
}

impl KeptHistory {
    /// While the other workers' shards are unknown, a worker keeps the history of its `own`, for whichever worker runs them next.
    pub(super) fn add(&mut self, whole: &Readiness, own: &Readiness, has_all_shards: bool) {
        let (at_ms, loss) = (whole.evaluated_at_ms, &whole.loss);
        let sample = RpoSample { at_ms, seconds: loss.seconds.or(own.loss.seconds), records: loss.records };
        if has_all_shards { self.samples.add(sample) } else { self.samples.add_partial(sample) }
    }

    /// When all older records were last known to be at the target.
    pub(super) fn proven_at_ms(&self) -> Option<i64> {
        self.samples.proven_at_ms()
    }

    pub(super) fn samples(&self, now_ms: i64) -> Vec<RpoSample> {
        self.samples.samples(now_ms)
    }

    /// Records and time, as they were written down last.
    pub(super) fn last_loss(&self) -> Option<(i64, i64)> {
        self.before.and_then(|last| Some((last.records?, last.at_ms)))
    }
}

/// Takes in what others wrote down, as long as this process did not.
pub(super) fn restore(context: &FailoverContext, id: &str, kept: &Mutex<KeptHistory>) {
    let runs_here = context.status.has_partitions(id);
    if runs_here && lock(kept).is_written_here {
        // A pause discards what the copy knew, and the RPO would then count from the start of this process.
        let proven_at_ms = lock(kept).samples.proven_at_ms();
        context.status.update(id, |flow| flow.proven_at_ms = flow.proven_at_ms.max(proven_at_ms));
        return;
    }
    let hours = context.control.intact_documents(id, NAME).into_values();
    let (mut before, mut kept) = (RpoHistory::default(), lock(kept));
    kept.is_written_here &= runs_here;
    for hour in hours {
        before.restore(hour.clone());
        if hour.last == before.last() {
            kept.produced_per_second = kept.produced_per_second.or(hour.produced_per_second);
        }
        kept.samples.restore(hour);
    }
    kept.before = before.last();
    // Of a flow that was paused here this process knows more than it wrote down.
    let proven_at_ms = before.proven_at_ms().max(kept.samples.proven_at_ms());
    context.status.update(id, |flow| flow.proven_at_ms = proven_at_ms);
}

/// Writes it down, forever. Others do where the flow does not run here.
pub(super) async fn keep(context: &FailoverContext, id: &str, kept: &Mutex<KeptHistory>) {
    let mut written = RpoHistory::hour_of(unix_ms());
    let warning = "failed to store the history of the replication lag (RPO), retrying";
    let mut task = Periodic::new(&context.status, WRITE_INTERVAL, warning).first_after(FIRST_WRITE);
    loop {
        task.next_round().await;
        let now = RpoHistory::hour_of(unix_ms());
        if !context.status.has_partitions(id) {
            continue;
        }
        let stored = async {
            // The last minutes of an hour that is over, too.
            let first = written;
            for hour in first..=now {
                write(context, id, kept, hour).await?;
                written = hour;
            }
            Ok(())
        };
        task.report(id, stored.await.and(forget_old(context, id, now).await));
    }
}

async fn write(
    context: &FailoverContext,
    id: &str,
    kept: &Mutex<KeptHistory>,
    hour: i64,
) -> Result<(), ControlError> {
    let document = {
        let kept = lock(kept);
        kept.samples.hour(hour, kept.produced_per_second)
    };
    context.control.write_document(id, &NAME.with_id(hour), &document).await?;
    lock(kept).is_written_here = true;
    Ok(())
}

async fn forget_old(context: &FailoverContext, id: &str, now: i64) -> Result<(), ControlError> {
    let hours =
        context.control.document_ids(id, NAME).into_iter().filter_map(|hour| hour.parse::<i64>().ok());
    for hour in hours.filter(|hour| *hour < now - KEPT_HOURS) {
        context.control.remove_document(id, &NAME.with_id(hour)).await?;
    }
    Ok(())
}

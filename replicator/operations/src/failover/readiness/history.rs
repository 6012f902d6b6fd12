//! What a failover would have lost, over a day. It is a document for each hour at the target, written each minute, so that a
//! new process continues it: without a source it knows nothing else. The archive gets a summary, which it keeps much longer.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use strait_failover::readiness::facts::Facts;
use strait_failover::readiness::{Readiness, RpoHistory, RpoHour, RpoSample};
use strait_failover::report::RpoDay;
use strait_replicator_flow::clock::unix_ms;

use super::lock;
use crate::control::{ControlError, Document};
use crate::failover::{FailoverContext, archive};
use crate::periodic::Periodic;

/// Begins the names of the documents; the hour since 1970 follows.
const NAME: &Document<RpoHour> = &Document::new("rpo/");
/// A process that ends soon leaves something too.
const FIRST_WRITE: Duration = Duration::from_secs(15);
const WRITE_INTERVAL: Duration = Duration::from_secs(60);
const KEPT_HOURS: i64 = 24;
/// So many days wait for a target that does not answer.
const MOST_UNARCHIVED_DAYS: usize = 30;

#[derive(Default)]
pub(super) struct KeptHistory {
    samples: RpoHistory,
    /// What an earlier process wrote down last.
    before: Option<RpoSample>,
    pub(super) partitions: usize,
    /// From then on this process knows best.
    is_written_here: bool,
    /// What the archive may still lack, by the number of the day.
    unarchived: BTreeMap<i64, RpoDay>,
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

/// Notes the RPO of a whole flow for the archive. It does not count while clients work at the flow's target, and a daemon that stands by
/// knows only what another one has written down.
pub(super) fn summarize(
    context: &FailoverContext,
    facts: &Facts,
    whole: &Readiness,
    kept: &Mutex<KeptHistory>,
) {
    let id = &facts.flow;
    let is_paused =
        || context.applied_flow(id).is_some_and(|flow| flow.paused) && !context.control.wanted(id).is_held;
    let counts = facts.next_step_if_inactive.is_none() && (context.status.runs_here(id) || is_paused());
    let Some(seconds) = whole.loss.seconds.filter(|_| counts) else { return };
    let ms = |seconds: f64| (seconds * 1_000.0).round() as i64;
    let sample = RpoDay::of_sample(facts.now_ms, ms(seconds), ms(facts.rpo_target_seconds));
    let days = &mut lock(kept).unarchived;
    days.entry(RpoDay::number(facts.now_ms)).or_default().merge(&sample);
    if days.len() > MOST_UNARCHIVED_DAYS {
        days.pop_first();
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
        let stored = async {
            if context.status.has_partitions(id) {
                // The last minutes of an hour that is over, too.
                let first = written.max(now - KEPT_HOURS);
                for hour in first..=now {
                    write(context, id, kept, hour).await?;
                    written = hour;
                }
                forget_old(context, id, now).await?;
            }
            archive_days(context, id, kept).await
        };
        task.report(id, stored.await);
    }
}

/// The newest day stays in memory and is added again, in case another worker has overwritten it.
async fn archive_days(
    context: &FailoverContext,
    id: &str,
    kept: &Mutex<KeptHistory>,
) -> Result<(), ControlError> {
    let days = lock(kept).unarchived.clone();
    for (number, day) in &days {
        archive::add_to_day(&context.control, id, (*number, day)).await?;
        lock(kept).unarchived.retain(|other, _| other >= number);
    }
    Ok(())
}

async fn write(
    context: &FailoverContext,
    id: &str,
    kept: &Mutex<KeptHistory>,
    hour: i64,
) -> Result<(), ControlError> {
    let document = lock(kept).samples.hour(hour);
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

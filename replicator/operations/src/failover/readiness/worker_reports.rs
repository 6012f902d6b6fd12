//! What workers tell each other about their shards of a flow. Each stores one document at the flow's target, and replaces it at an interval.

use std::cmp::Reverse;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use strait_failover::coverage::Coverage;
use strait_failover::readiness::WorkerReadiness;
use strait_health::ShardFacts;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;

use crate::control::{ControlError, Document};
use crate::failover::FailoverContext;

/// The worker's instance id follows.
const REPORTS: &Document<Report> = &Document::new("worker/");
const INTERVAL: Duration = Duration::from_secs(5);
/// What the interval gains with each step of a large flow's scale.
const INTERVAL_STEP: Duration = Duration::from_secs(1);
/// A report counts for so many intervals.
const VALID_INTERVALS: u32 = 3;
/// The report of a worker that has left the flow is deleted after this time.
const KEPT: Duration = Duration::from_secs(600);

#[derive(Clone, Serialize, Deserialize)]
struct Report {
    at_ms: i64,
    valid_for_ms: u64,
    /// Those of its shards that know their partitions.
    shards: Coverage,
    facts: ShardFacts,
    /// `None` until the worker has checked these shards.
    readiness: Option<WorkerReadiness>,
}

impl Report {
    /// A clock that is ahead makes a report as doubtful as one that is behind.
    fn age(&self) -> Duration {
        Duration::from_millis(unix_ms().abs_diff(self.at_ms))
    }
}

/// The current reports of a flow's other workers.
#[derive(Default)]
pub struct OtherWorkers {
    /// Each with its worker and its age.
    pub facts: Vec<(String, ShardFacts, Duration)>,
    pub(super) readiness: Vec<WorkerReadiness>,
    /// Every shard of the flow is reported or runs here, and has been checked for readiness.
    pub is_whole: bool,
}

/// The shards of a flow that know their partitions here.
pub(super) fn own_shards(context: &FailoverContext, flow: &str) -> Coverage {
    Coverage::of(context.status.started_shards(flow))
}

/// `None` unless other workers should be copying a part of the flow.
pub(super) fn read(context: &FailoverContext, id: &str) -> Option<OtherWorkers> {
    if !context.status.runs_elsewhere(id) || context.status.workers().is_empty() {
        return None;
    }
    let flow = context.applied_flow(id).filter(|flow| !flow.paused)?;
    let moved_at_ms = context.control.placement(&flow).ok().flatten().map(|record| record.since_ms());
    let mut reports = Vec::from_iter(stored(context, id).filter(|(worker, report)| {
        *worker != context.instance && report.age() <= Duration::from_millis(report.valid_for_ms)
    }));
    reports.sort_by_key(|(_, report)| Reverse(report.at_ms));
    let (mut covered, mut others) = (own_shards(context, id), OtherWorkers::default());
    for (worker, report) in reports {
        if Some(report.at_ms) > moved_at_ms && covered.add(&report.shards) {
            let age = report.age();
            others.facts.push((worker, report.facts, age));
            others
                .readiness
                .extend(report.readiness.filter(|one| Some(one.readiness.evaluated_at_ms) > moved_at_ms));
        }
    }
    others.is_whole = covered.is_whole() && others.readiness.len() == others.facts.len();
    Some(others)
}

pub(super) fn interval(context: &FailoverContext, flow: &Flow) -> Duration {
    INTERVAL + context.scale(flow).extra(INTERVAL_STEP)
}

pub(super) async fn write(
    context: &FailoverContext,
    flow: &Flow,
    facts: ShardFacts,
    readiness: Option<WorkerReadiness>,
) -> Result<(), ControlError> {
    let id = flow.id();
    let valid_for_ms = u64::try_from((interval(context, flow) * VALID_INTERVALS).as_millis()).unwrap_or(0);
    let report =
        Report { at_ms: unix_ms(), valid_for_ms, shards: own_shards(context, &id), facts, readiness };
    context.control.write_document(&id, &REPORTS.with_id(&context.instance), &report).await?;
    if context.status.is_synced_here(&id) {
        for (worker, _) in Vec::from_iter(stored(context, &id).filter(|(_, report)| report.age() > KEPT)) {
            context.control.remove_document(&id, &REPORTS.with_id(worker)).await?;
        }
    }
    Ok(())
}

/// A damaged report is logged as an error, and leaves its shards unknown.
fn stored(context: &FailoverContext, id: &str) -> impl Iterator<Item = (String, Report)> {
    let control = &context.control;
    control.document_ids(id, REPORTS).into_iter().filter_map(move |worker| {
        let report = control.unless_damaged(control.remembered_document(id, &REPORTS.with_id(&worker)))??;
        Some((worker, report))
    })
}

//! Unsent records at the target of the configured flow, which a failover of the way back has left there.
//!
//! Single topics always move by an operation of the configured flow, so a promote applies `--unsent` to these records. It relies on the count
//! of the last reverse.

use strait_failover::operation::{Direction, OperationKind, OperationState, Unsent};
use strait_failover::report::{Report, UnsentPartition};
use strait_failover::topic_set::TopicSet;
use strait_replicator_flow::configuration::Flow;

use super::export::export;
use super::outcome::{NotDone, Tried, unchanged};
use super::progress::selection_of;
use super::steps::Steps;
use super::{settle, unsent};
use crate::failover::FailoverContext;
use crate::failover::reports::REPORT;

/// The records that wait for a decision, by their names at the target.
#[derive(Default)]
pub(super) struct Waiting {
    pub(super) moving: Vec<UnsentPartition>,
    pub(super) others: Vec<UnsentPartition>,
    /// The way back had stopped by then.
    counted_at_ms: i64,
}

impl Waiting {
    pub(super) fn of(context: &FailoverContext, flow: &Flow, moving: &TopicSet) -> Result<Self, NotDone> {
        let id = flow.reversed().id();
        let role = context.control.role(&id);
        let Some(count) = role.unsent_records.and_then(|_| last_count(context, &id)) else {
            return Ok(Self::default());
        };
        let policy = selection_of(flow)?.policy;
        let remote = moving.renamed(|topic| policy.remote_topic(flow.name_of_source(), topic));
        let (moving, others) = role
            .waiting(count.findings.unsent.unwrap_or_default())
            .into_iter()
            .partition(|one| remote.contains(&one.topic));
        Ok(Self { moving, others, counted_at_ms: count.operation.started_at_ms })
    }

    /// Those of an operation.
    pub(super) fn at(steps: &Steps) -> Result<Self, NotDone> {
        Self::of(&steps.context, &steps.configured_flow()?, &steps.asked.moving())
    }

    pub(super) fn records(&self) -> u64 {
        self.moving.iter().map(|one| one.records).sum()
    }

    /// Does what `--unsent` says, as far as an abort can still take it back. The way back does the rest when it starts.
    pub(super) async fn settle(self, steps: &Steps) -> Tried {
        let (back, choice, records) =
            (steps.leg(Direction::Back).await?, steps.asked.options.unsent, self.records());
        if settle::leaves_records_out(steps, &back, &self.moving).await? {
            unsent::rule_out_late_batches(&back, self.counted_at_ms).await?;
        }
        match choice {
            Unsent::Export if records > 0 => unchanged(format!(
                "{records} records are in {}",
                export(steps, &back, &self.moving).await?.join(", ")
            )),
            Unsent::Drop | Unsent::Export => unchanged(format!("{records} records will not be copied")),
            Unsent::Ask | Unsent::Replay => {
                settle::check_replayable(&back, &self.moving)?;
                settle::put_off_replay(steps, Direction::Back, &self.moving).await
            }
        }
    }
}

/// The report of a reverse, if that was the last operation of the flow to finish.
pub(super) fn last_count(context: &FailoverContext, flow: &str) -> Option<Report> {
    let last = context
        .reports(flow, REPORT)
        .into_iter()
        .find(|report| report.operation.state == OperationState::Done)?;
    (last.operation.kind == OperationKind::Reverse).then_some(last)
}

/// The refusal of a move without `--unsent`.
pub(super) fn undecided(records: u64, cluster: &str) -> String {
    format!("{records} records exist only at {cluster}; add `--unsent drop`, `export` or `replay`")
}

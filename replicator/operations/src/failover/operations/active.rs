//! Tells clients where to work, and flows that they have nothing to copy.

use std::collections::BTreeSet;

use serde::Serialize;
use strait_failover::active_side::ActiveRecord;
use strait_failover::operation::{OperationKind, Side};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::status::Inactive;
use utoipa::ToSchema;

use super::FailoverOperations;
use super::request::OperationError;

/// Where the clients of a flow are to work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct ActiveSide {
    /// `source` or `target`; null while neither accepts writes.
    pub side: Option<&'static str>,
    /// Where consumer groups are to read. They follow once their offsets are there.
    pub groups_side: &'static str,
    /// The alias of the side's cluster.
    pub cluster: Option<String>,
    pub bootstrap: Vec<String>,
    /// Milliseconds since 1970; 0 if clients have never moved.
    pub since_ms: i64,
    /// Grows with each change of the pair's record; 0 if there is none.
    pub generation: i64,
    /// Topics whose clients work at the other side, because they were moved with `--topics`.
    pub moved_topics: BTreeSet<String>,
    /// When this daemon last saw an application write at the side that clients have left; null if it has not.
    pub split_brain_at_ms: Option<i64>,
}

impl FailoverOperations {
    /// Where the clients of a flow are to work, or those of one of its topics.
    pub fn active(&self, flow: &str, topic: Option<&str>) -> Result<ActiveSide, OperationError> {
        let known = self.flow(flow)?;
        let record = self.context.active_record(&known)?;
        let moving = self
            .running_of(&known)
            .filter(|operation| topic.is_some_and(|topic| operation.topics.contains(topic)));
        let (writes, groups) = match &record {
            None => (Some(known.source.as_str()), known.source.as_str()),
            // The record has only where topics are between operations, while producers and consumers move at different steps.
            Some(record)
                if let Some(operation) = moving.filter(|operation| operation.flow == record.flow()) =>
            {
                let open = [Side::Source, Side::Target].into_iter().find(|side| operation.is_open(*side));
                (open.map(|side| record.cluster(side)), record.cluster(operation.groups_side()))
            }
            Some(record) if topic.is_some_and(|topic| record.moved_topics.contains(topic)) => {
                (Some(record.target.as_str()), record.target.as_str())
            }
            Some(record) => (record.writes_at(), record.cluster(record.groups)),
        };
        let side_of = |alias: &str| if alias == known.source { Side::Source } else { Side::Target }.as_str();
        Ok(ActiveSide {
            side: writes.map(side_of),
            groups_side: side_of(groups),
            cluster: writes.map(str::to_owned),
            bootstrap: writes.map(|alias| self.context.bootstrap_of(alias)).unwrap_or_default(),
            since_ms: record.as_ref().map_or(0, |record| record.since_ms),
            generation: record.as_ref().map_or(0, |record| record.generation),
            split_brain_at_ms: record.as_ref().and_then(|record| self.stray_writes.last_seen_ms(record)),
            moved_topics: record.clone().map(|record| record.moved_topics).unwrap_or_default(),
        })
    }

    /// Brings a flow's status in line with the active side of its pair.
    pub(super) fn show_active_side(&self, flow: &Flow) {
        let record = self.context.active_record(flow).ok().flatten();
        let inactive = record.as_ref().and_then(|record| self.inactive(flow, record));
        // While an operation moves groups it commits their offsets itself, and a flow would move them forward again.
        let is_moving_groups =
            self.running_of(flow).zip(record.as_ref()).is_some_and(|(operation, record)| {
                record.writes_at() != Some(&flow.source)
                    || operation.kind == OperationKind::Failback && operation.flow == flow.id()
            });
        let holds_groups =
            is_moving_groups || inactive.as_ref().is_some_and(|inactive| inactive.is_failed_over);
        self.context
            .status
            .update(&flow.id(), |status| (status.inactive, status.holds_groups) = (inactive, holds_groups));
    }

    /// Whether the flow has nothing to copy, because its clients work at its target.
    pub(super) fn has_left_source(&self, flow: &Flow) -> bool {
        let record = self.context.active_record(flow).ok().flatten();
        record.is_some_and(|record| self.inactive(flow, &record).is_some())
    }

    fn inactive(&self, flow: &Flow, record: &ActiveRecord) -> Option<Inactive> {
        let (id, is_failed_over) = (record.flow(), record.flow() == flow.id());
        // In a two-way pair the other flow keeps running.
        if record.writes_at() != Some(&flow.target) || !is_failed_over && !flow.paused {
            return None;
        }
        let copies_back =
            self.context.applied_flow(&flow.reversed().id()).is_some_and(|reverse| !reverse.paused);
        let next_step = match (is_failed_over, copies_back) {
            (false, _) => format!("nothing to do; the next promote or failover of {id} resumes this flow"),
            (true, true) => {
                format!("to move clients back to {}, run `strait flow failback {id}`", flow.source)
            }
            (true, false) => format!("when {} is back, run `strait flow reverse {id}`", flow.source),
        };
        Some(Inactive::new(is_failed_over, record.since_ms, next_step))
    }
}

//! Reports that the target keeps of a flow. Their ids begin with the time, so that they are in order.

use serde::Serialize;
use serde::de::DeserializeOwned;
use strait_failover::report::Drill;
use tracing::{info, warn};

use super::FailoverContext;
use crate::control::ControlError;

/// Reports of one kind that are kept of each flow.
const MOST_REPORTS: usize = 20;
/// Begins the names of operations' reports; the operation's id follows.
pub(super) const REPORT: &str = "report/";
/// Begins the names of drills' reports; the drill's id follows.
pub(super) const DRILL_REPORT: &str = "drill-report/";
/// The result of the last drill, for readiness.
pub(super) const LAST_DRILL: &str = "drill/last";
/// A drill that has paused its flow, with its report so far.
pub(super) const ISOLATION: &str = "drill/isolation";

impl FailoverContext {
    /// Keeps the report of a drill that has ended.
    pub(super) async fn keep_drill(&self, drill: &Drill) -> Result<(), ControlError> {
        let (flow, result) = (&drill.flow, drill.result());
        match result.has_passed {
            true => info!(flow, drill = drill.id, "the failover drill has passed"),
            false => {
                warn!(flow, drill = drill.id, reasons = ?result.reasons, "the failover drill has failed")
            }
        }
        self.keep_report(flow, (DRILL_REPORT, &drill.id), drill).await?;
        self.control.write_document(flow, LAST_DRILL, &result).await
    }

    /// Whether a drill has paused the flow.
    pub(super) fn is_isolated(&self, flow: &str) -> bool {
        !self.control.documents(flow, ISOLATION).is_empty()
    }

    /// Those whose names begin with `kind`, the newest first.
    pub(super) fn reports<T: DeserializeOwned>(&self, flow: &str, kind: &str) -> Vec<T> {
        let documents = self.control.documents(flow, kind);
        documents.values().rev().filter_map(|text| serde_json::from_str(text).ok()).collect()
    }

    /// Keeps another one, and removes the oldest.
    pub(super) async fn keep_report(
        &self,
        flow: &str,
        (kind, id): (&str, &str),
        report: &impl Serialize,
    ) -> Result<(), ControlError> {
        self.control.write_document(flow, &format!("{kind}{id}"), report).await?;
        let names: Vec<String> = self.control.documents(flow, kind).into_keys().collect();
        for old in names.iter().take(names.len().saturating_sub(MOST_REPORTS)) {
            self.control.remove_document(flow, old).await?;
        }
        Ok(())
    }
}

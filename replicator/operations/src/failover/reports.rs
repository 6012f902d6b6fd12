//! Reports that the target keeps of a flow. Their ids begin with the time, so that they are in order.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use strait_failover::operation::Operation;
use strait_failover::operation::OperationState;
use strait_failover::report::{Drill, DrillResult, Entry, Report};
use tracing::{info, warn};

use super::{FailoverContext, archive};
use crate::control::{ControlError, Document};

/// Reports of one kind that are kept of each flow.
const MOST_REPORTS: usize = 20;
/// The reports of operations, by their ids.
pub(super) const REPORT: &Document<Report> = &Document::new("report/");
/// The same documents, of which only the operation is kept.
const REPORTED_OPERATION: &Document<ReportedOperation> = &Document::new("report/");
/// The reports of drills, by their ids.
pub(super) const DRILL_REPORT: &Document<Drill> = &Document::new("drill-report/");
/// The result of the last drill, for readiness.
pub(super) const LAST_DRILL: &Document<DrillResult> = &Document::new("drill/last");
/// A drill that has paused its flow, with its report so far.
pub(super) const ISOLATION: &Document<Isolation> = &Document::new("drill/isolation");

/// The findings of a report have an entry for each partition and group, and most readers do not need them.
#[derive(Clone, Deserialize)]
#[serde(from = "Report")]
struct ReportedOperation(Operation);

impl From<Report> for ReportedOperation {
    fn from(report: Report) -> Self {
        Self(report.operation)
    }
}

/// What is stored while the flow is paused.
#[derive(Serialize, Deserialize)]
pub(super) struct Isolation {
    pub(super) instance: String,
    pub(super) until_ms: i64,
    pub(super) drill: Drill,
}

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
        self.control.has_document(flow, ISOLATION)
    }

    /// The reports of one kind, the newest first.
    pub(super) fn reports<T: DeserializeOwned>(&self, flow: &str, kind: &Document<T>) -> Vec<T> {
        self.control.intact_documents(flow, kind).into_values().rev().collect()
    }

    /// The operations of a flow that have a report, the newest first.
    pub(super) fn reported_operations(&self, flow: &str) -> impl Iterator<Item = Operation> {
        let ids = self.control.document_ids(flow, REPORT).into_iter().rev();
        ids.filter_map(move |id| self.reported_operation(flow, &id))
    }

    /// The newest operation of a flow that was not aborted.
    pub(super) fn last_finished(&self, flow: &str) -> Option<Operation> {
        self.reported_operations(flow).find(|one| one.state == OperationState::Done)
    }

    pub(super) fn reported_operation(&self, flow: &str, id: &str) -> Option<Operation> {
        let read = self.control.remembered_document(flow, &REPORTED_OPERATION.with_id(id));
        self.control.unless_damaged(read).flatten().map(|reported| reported.0)
    }

    /// The whole report of one of these operations.
    pub(super) fn report_of(&self, flow: &str, operation: &Operation) -> Option<Report> {
        self.control.intact_document(flow, &REPORT.with_id(&operation.id))
    }

    /// Keeps another one, and replaces the oldest by its entry in the archive.
    pub(super) async fn keep_report<T: Serialize + DeserializeOwned>(
        &self,
        flow: &str,
        (kind, id): (&Document<T>, &str),
        report: &T,
    ) -> Result<(), ControlError>
    where
        Entry: for<'a> From<&'a T>,
    {
        self.control.write_document(flow, &kind.with_id(id), report).await?;
        let ids = self.control.document_ids(flow, kind);
        for old in ids.iter().take(ids.len().saturating_sub(MOST_REPORTS)) {
            let old = kind.with_id(old);
            if let Some(entry) = self.control.intact_document(flow, &old).map(|report| Entry::from(&report)) {
                archive::keep_entry(&self.control, flow, &entry).await?;
            }
            self.control.remove_document(flow, &old).await?;
        }
        Ok(())
    }
}

//! What steps found, kept beside the operation until its report is written.

use strait_failover::operation::Operation;
use strait_failover::report::{Drill, Findings, Report};

use crate::control::{ControlError, Document};
use crate::failover::FailoverContext;
use crate::failover::reports::REPORT;

const FINDINGS: &Document<(String, Findings)> = &Document::new("operation-findings");

/// What was found so far by an operation; nothing of an earlier one.
pub(super) fn kept(context: &FailoverContext, operation: &Operation) -> Findings {
    match context.control.document(&operation.flow, FINDINGS) {
        Ok(kept) => {
            kept.filter(|(id, _)| *id == operation.id).map(|(_, findings)| findings).unwrap_or_default()
        }
        Err(damaged) => Findings { gaps: vec![damaged.to_string()], ..Findings::default() },
    }
}

/// Keeps them for whoever continues the operation.
pub(super) async fn keep(
    context: &FailoverContext,
    operation: &Operation,
    findings: &Findings,
) -> Result<(), ControlError> {
    context.control.write_document(&operation.flow, FINDINGS, &(operation.id.clone(), findings.clone())).await
}

/// Writes the report of an operation that has ended; a drill has its own besides.
pub(super) async fn report(
    context: &FailoverContext,
    operation: &Operation,
    findings: Findings,
) -> Result<(), ControlError> {
    let report = Report::new(env!("CARGO_PKG_VERSION"), operation.clone(), findings);
    if let Some(drill) = Drill::of_operation(&report) {
        context.keep_drill(&drill).await?;
    }
    context.keep_report(&operation.flow, (REPORT, &operation.id), &report).await
}

pub(super) async fn remove(context: &FailoverContext, operation: &Operation) -> Result<(), ControlError> {
    context.control.remove_document(&operation.flow, FINDINGS).await
}

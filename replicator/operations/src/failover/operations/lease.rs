//! The daemon that carries an operation out keeps a document about itself. When that no longer changes, another one continues.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use strait_failover::operation::{Operation, Side};
use strait_replicator_core::lease::{LeaseTerms, LeaseWatch, ReadTime};

use crate::control::{ControlError, Document, OPERATION};
use crate::failover::FailoverContext;

const RUNNER: &Document<RunnerRecord> = &Document::new("operation-runner");
const TERMS: LeaseTerms = LeaseTerms::OPERATION;
/// One that does not run the flow leaves a new operation to those that do for so long.
const LEFT_TO_OTHERS: Duration = Duration::from_secs(3);

/// Who carries an operation out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct RunnerRecord {
    instance: String,
    operation: String,
    renewals: u64,
}

/// What is known of operations that others may carry out.
#[derive(Default)]
pub(super) struct Candidates(BTreeMap<String, LeaseWatch<RunnerRecord, Instant>>);

impl Candidates {
    /// Whether this daemon is to carry a flow's operation out.
    pub(super) fn may_run(&mut self, context: &FailoverContext, flow: &str) -> bool {
        let record = context.control.intact_document(flow, RUNNER).unwrap_or_default();
        if record.instance == context.instance {
            return true;
        }
        let operation = context.control.intact_document(flow, OPERATION);
        // What an earlier operation left says nothing of this one.
        let is_taken = operation.as_ref().is_some_and(|operation| operation.id == record.operation);
        let read = ReadTime::at(Instant::now());
        let watch =
            self.0.entry(flow.to_owned()).or_insert_with(|| LeaseWatch::new(TERMS, record.clone(), read));
        watch.observe(record, read);
        if is_taken {
            return watch.is_abandoned();
        }
        operation.is_some_and(|operation| is_preferred(context, &operation))
            || watch.unchanged_for() >= LEFT_TO_OTHERS
    }
}

/// This daemon's hold on an operation.
pub(super) struct Lease {
    context: FailoverContext,
    flow: String,
    record: RunnerRecord,
}

impl Lease {
    /// Says that this daemon carries the operation out from now on.
    pub(super) async fn claim(context: FailoverContext, operation: &Operation) -> Result<Self, ControlError> {
        let flow = operation.flow.clone();
        // The count continues, because another daemon would take a record that it has seen long ago for an abandoned one.
        let renewals = context
            .control
            .intact_document(&flow, RUNNER)
            .map_or(0, |before| before.renewals.wrapping_add(1));
        let record =
            RunnerRecord { instance: context.instance.clone(), operation: operation.id.clone(), renewals };
        context.control.write_document(&flow, RUNNER, &record).await?;
        Ok(Self { context, flow, record })
    }

    /// Whether the operation is this daemon's, as far as the target can be asked.
    pub(super) fn is_held(&self) -> bool {
        let record = self.context.control.intact_document(&self.flow, RUNNER);
        record.is_none_or(|record| {
            record.instance == self.record.instance && record.operation == self.record.operation
        })
    }

    /// Renews it until another daemon has taken over.
    pub(super) async fn keep(&self) {
        let mut record = self.record.clone();
        while self.is_held() {
            tokio::time::sleep(TERMS.renewal_interval).await;
            record.renewals += 1;
            // A target that is away keeps others from taking over too.
            let _ = self.context.control.read_documents(&self.flow).await;
            if self.is_held() {
                let _ = self.context.control.write_document(&self.flow, RUNNER, &record).await;
            }
        }
    }
}

/// Only the daemon that syncs the groups and ACLs from the side that clients leave can run their last sync.
fn is_preferred(context: &FailoverContext, operation: &Operation) -> bool {
    let Some(flow) = context.applied_flow(&operation.flow) else { return false };
    let outgoing = if operation.kind.leaves() == Side::Source { flow.id() } else { flow.reversed().id() };
    if context.applied_flow(&outgoing).is_none_or(|outgoing| outgoing.paused) {
        return context.flows.get(&operation.flow).is_some();
    }
    context.synced_here(&outgoing).is_some()
}

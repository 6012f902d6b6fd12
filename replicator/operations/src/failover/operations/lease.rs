//! The daemon that carries an operation out keeps a document about itself. When that no longer changes, another one continues.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use strait_failover::operation::Operation;
use tokio::time::Instant;

use super::{FailoverContext, OPERATION};
use crate::control::ControlError;

const RUNNER: &str = "operation-runner";
/// Between renewals.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(2);
/// A daemon that did not renew for so long is taken for dead.
const TAKEN_OVER_AFTER: Duration = Duration::from_secs(10);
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
pub(super) struct Candidates(BTreeMap<String, (RunnerRecord, Instant)>);

impl Candidates {
    /// Whether this daemon is to carry a flow's operation out.
    pub(super) fn may_run(&mut self, context: &FailoverContext, flow: &str) -> bool {
        let record: RunnerRecord = context.control.document(flow, RUNNER).unwrap_or_default();
        if record.instance == context.instance {
            return true;
        }
        let operation: Option<Operation> = context.control.document(flow, OPERATION);
        // What an earlier operation left says nothing of this one.
        let is_taken = operation.is_some_and(|operation| operation.id == record.operation);
        let seen = self.0.entry(flow.to_owned()).or_insert_with(|| (record.clone(), Instant::now()));
        if seen.0 != record {
            *seen = (record, Instant::now());
        }
        let patience = match (is_taken, context.flows.get(flow).is_some()) {
            (true, _) => TAKEN_OVER_AFTER,
            (false, true) => Duration::ZERO,
            (false, false) => LEFT_TO_OTHERS,
        };
        seen.1.elapsed() >= patience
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
        let record =
            RunnerRecord { instance: context.instance.clone(), operation: operation.id.clone(), renewals: 0 };
        let flow = operation.flow.clone();
        context.control.write_document(&flow, RUNNER, &record).await?;
        Ok(Self { context, flow, record })
    }

    /// Whether the operation is this daemon's, as far as the target can be asked.
    pub(super) fn is_held(&self) -> bool {
        let record: Option<RunnerRecord> = self.context.control.document(&self.flow, RUNNER);
        record.is_none_or(|record| {
            record.instance == self.record.instance && record.operation == self.record.operation
        })
    }

    /// Renews it until another daemon has taken over.
    pub(super) async fn keep(&self) {
        let mut record = self.record.clone();
        while self.is_held() {
            tokio::time::sleep(RENEWAL_INTERVAL).await;
            record.renewals += 1;
            // A target that is away keeps others from taking over too.
            let _ = self.context.control.read_documents(&self.flow).await;
            if self.is_held() {
                let _ = self.context.control.write_document(&self.flow, RUNNER, &record).await;
            }
        }
    }
}

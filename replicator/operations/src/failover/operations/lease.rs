//! The daemon that carries an operation out keeps a document about itself. When that no longer changes, another one continues.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use strait_failover::operation::{Operation, Side};
use strait_replicator_core::lease::{LeaseTerms, LeaseWatch, ReadTime};

use crate::control::{ControlError, Document};
use crate::failover::FailoverContext;
use crate::periodic::Periodic;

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

/// For each flow, how long its operation and the record of its owner have stayed the same.
#[derive(Default)]
pub(super) struct Candidates(BTreeMap<String, LeaseWatch<(String, RunnerRecord), Instant>>);

impl Candidates {
    /// Whether this daemon is to carry the operation out.
    pub(super) fn may_run(&mut self, context: &FailoverContext, operation: &Operation) -> bool {
        let record = context.control.intact_document(&operation.flow, RUNNER).unwrap_or_default();
        // What an earlier operation left says nothing of this one.
        let is_taken = operation.id == record.operation;
        if record.instance == context.instance && (is_taken || !is_synced_elsewhere(context, operation)) {
            return true;
        }
        let (seen, read) = ((operation.id.clone(), record), ReadTime::at(Instant::now()));
        let watch = self
            .0
            .entry(operation.flow.clone())
            .or_insert_with(|| LeaseWatch::new(TERMS, seen.clone(), read));
        watch.observe(seen, read);
        if is_taken {
            return watch.is_abandoned();
        }
        is_preferred(context, operation) || watch.unchanged_for() >= LEFT_TO_OTHERS
    }
}

/// This daemon's hold on an operation.
pub(super) struct Lease {
    context: FailoverContext,
    flow: String,
    record: RunnerRecord,
}

impl Lease {
    /// Says that this daemon carries the operation out from now on. `None` if another one has claimed or renewed the lease since
    /// this daemon last read it, which may be long ago if its process was paused.
    pub(super) async fn claim(
        context: FailoverContext,
        operation: &Operation,
    ) -> Result<Option<Self>, ControlError> {
        let flow = operation.flow.clone();
        let seen = context.control.intact_document(&flow, RUNNER);
        context.control.read_documents(&flow).await?;
        if context.control.intact_document(&flow, RUNNER) != seen {
            return Ok(None);
        }
        // The count continues, because another daemon would take a record that it has seen long ago for an abandoned one.
        let renewals = seen.map_or(0, |before| before.renewals.wrapping_add(1));
        let record =
            RunnerRecord { instance: context.instance.clone(), operation: operation.id.clone(), renewals };
        context.control.write_document(&flow, RUNNER, &record).await?;
        Ok(Some(Self { context, flow, record }))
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
        let mut task = Periodic::new(
            &self.context.status,
            TERMS.renewal_interval,
            "failed to renew the lease on a failover operation, retrying",
        );
        while self.is_held() {
            task.next_round().await;
            record.renewals += 1;
            // A target that is away keeps others from taking over too.
            let mut renewed = self.context.control.read_documents(&self.flow).await;
            if self.is_held() {
                renewed = renewed.and(self.context.control.write_document(&self.flow, RUNNER, &record).await);
            }
            task.report(&self.flow, renewed);
        }
    }
}

/// Only the daemon that syncs the groups and ACLs from the side that clients leave can run their last sync.
fn is_preferred(context: &FailoverContext, operation: &Operation) -> bool {
    match outgoing_flow(context, operation) {
        Some(outgoing) => context.synced_here(&outgoing).is_some(),
        None => context.flows.get(&operation.flow).is_some(),
    }
}

fn is_synced_elsewhere(context: &FailoverContext, operation: &Operation) -> bool {
    outgoing_flow(context, operation).is_some_and(|outgoing| context.status.is_synced_elsewhere(&outgoing))
}

/// The id of the flow that copies from the side that clients leave, unless it is paused.
fn outgoing_flow(context: &FailoverContext, operation: &Operation) -> Option<String> {
    let flow = context.applied_flow(&operation.flow)?;
    let outgoing = if operation.kind.leaves() == Side::Source { flow.id() } else { flow.reversed().id() };
    context.applied_flow(&outgoing).is_some_and(|outgoing| !outgoing.paused).then_some(outgoing)
}

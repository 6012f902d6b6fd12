//! Reads and writes the record of the active side, which both clusters of a pair store.

use std::collections::BTreeSet;

use strait_failover::active_side::{ActiveRecord, StoredRecord, UnknownSide};
use strait_failover::operation::{Operation, OperationKind, OperationState};
use strait_failover::switch_point::SwitchPoint;
use strait_failover::third_cluster::downstream;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::{ANONYMOUS_COPIES, Leftovers};
use strait_replicator_flow::state_topic::DamagedDocument;

use super::FailoverContext;
use crate::control::{ACTIVE, ControlError, Document};

pub(super) const SWITCH_POINT: &Document<SwitchPoint> = &Document::new("pair-switch-point");
pub(super) const LEFTOVERS: &Document<Leftovers> = &Document::new(Leftovers::DOCUMENT);

impl FailoverContext {
    /// Where the clients of a flow's clusters work. `None` means that no operation has ever moved them.
    pub(super) fn active_record(&self, flow: &Flow) -> Result<Option<ActiveRecord>, UnknownSide> {
        let (at_source, at_target) =
            (self.stored_record(flow, &flow.source), self.stored_record(flow, &flow.target));
        let elsewhere = self
            .third_clusters(flow)
            .into_iter()
            .filter_map(|alias| self.control.record_at(&alias, flow)?.ok()?);
        let stored = ActiveRecord::resolve(
            (&flow.source, at_source),
            (&flow.target, at_target),
            elsewhere.max_by_key(|record| record.generation),
        )?;
        let mut record = self.control.newest_active_record(flow, stored);
        // An operation counts even if its record was never stored, or is lost.
        for (source, target) in [(&flow.source, &flow.target), (&flow.target, &flow.source)] {
            let id = format!("{source}--{target}");
            let operation = match self.control.operation_at(target, &id).unwrap_or(Ok(None)) {
                Ok(Some(operation)) => operation,
                Ok(None) => continue,
                Err(_) if record.is_some() => continue,
                Err(_) => return Err(UnknownSide::DamagedOperation(id)),
            };
            let is_newer = |record: &ActiveRecord| {
                operation.started_at_ms > record.operation_started_at_ms && !operation.steps.is_empty()
            };
            if record.as_ref().is_none_or(is_newer) {
                record = self.record_of(&operation, (source, target), record.as_ref());
            }
        }
        Ok(record)
    }

    /// A way back can fail over while nobody knows whether clients have ever moved. That is no evidence that they work at its source, so
    /// the operation has no record until it closes or opens a side.
    fn record_of(
        &self,
        operation: &Operation,
        ends: (&str, &str),
        before: Option<&ActiveRecord>,
    ) -> Option<ActiveRecord> {
        let record = ActiveRecord::of(operation, ends, before);
        (before.is_some() || record.since_ms > 0 || !self.control.is_derived(&record.flow()))
            .then_some(record)
    }

    /// Writes what an operation says about the active side to the target of its flow, unless the target already has it.
    pub(super) async fn store_active_side(
        &self,
        flow: &Flow,
        operation: &Operation,
    ) -> Result<(), ControlError> {
        let before = self.active_record(flow).ok().flatten();
        let Some(mut record) = self.record_of(operation, (&flow.source, &flow.target), before.as_ref())
        else {
            return Ok(());
        };
        for alias in [&flow.source, &flow.target] {
            record.cluster_ids.extend(self.status.cluster_id(alias).map(|id| (alias.clone(), id)));
        }
        // Planned moves of single topics are operations of the configured flow, so they need the record in its terms.
        if (operation.kind, operation.state) == (OperationKind::Reverse, OperationState::Done)
            && record.is_split()
            && let Some(staying) = self
                .control
                .role(&flow.reversed().id())
                .split()
                .filter(|_| self.control.is_derived(&flow.id()))
        {
            record = record.mirrored(staying);
        }
        match self.stored_record(flow, &flow.target) {
            StoredRecord::Present(stored) if stored.agrees_with(&record) => Ok(()),
            _ => self.control.write_document_at(&flow.target, &flow.pair_id(), ACTIVE, &record).await,
        }
    }

    /// Carries the record to the cluster that has an older one.
    pub(super) async fn spread_active_side(
        &self,
        flow: &Flow,
        record: &ActiveRecord,
    ) -> Result<(), ControlError> {
        // An operation writes to the record's target itself, unless it belongs to the opposite flow.
        let is_of_opposite =
            || self.control.operation(&flow.reversed().id()).is_some_and(|last| last.id == record.operation);
        let alias = match (self.stored_record(flow, &record.source), self.stored_record(flow, &record.target))
        {
            (_, StoredRecord::Present(stored))
                if stored.generation < record.generation
                    && (stored.source != record.source || is_of_opposite()) =>
            {
                &record.target
            }
            (StoredRecord::Present(stored), _) if stored.generation >= record.generation => return Ok(()),
            _ => &record.source,
        };
        self.control.write_document_at(alias, &flow.pair_id(), ACTIVE, record).await
    }

    /// The other clusters that get copies from either cluster of a pair, directly or along a chain.
    pub(super) fn third_clusters(&self, flow: &Flow) -> BTreeSet<String> {
        let applied = self.control.applied_flows();
        downstream(
            [&flow.source, &flow.target],
            applied.flows.iter().map(|other| (&*other.source, &*other.target)),
        )
    }

    /// Stores the record and both roles at a third cluster, for a daemon that reaches neither cluster of the pair.
    pub(super) async fn tell_third_cluster(
        &self,
        alias: &str,
        flow: &Flow,
        record: &ActiveRecord,
    ) -> Result<(), ControlError> {
        let stored = self.stored_record(flow, alias);
        if stored == StoredRecord::Unread {
            return Ok(());
        }
        if !matches!(stored, StoredRecord::Present(stored) if stored.generation >= record.generation) {
            self.control.write_document_at(alias, &flow.pair_id(), ACTIVE, record).await?;
        }
        self.control.spread_role(alias, flow).await?;
        self.control.spread_role(alias, &flow.reversed()).await
    }

    /// Carries a flow's role to one of its clusters. The record comes first if that cluster has lost it, because a role alone would keep
    /// the flow from copying without saying where clients work.
    pub(super) async fn spread_role(&self, alias: &str, flow: &Flow) -> Result<(), ControlError> {
        let lost = || {
            let is_absent = self.stored_record(flow, alias) == StoredRecord::Absent;
            self.active_record(flow).ok()?.filter(|record| is_absent && record.since_ms > 0)
        };
        if lost().is_some() {
            self.control.read_documents_at(alias, &flow.id()).await?;
        }
        if let Some(record) = lost() {
            self.control.write_document_at(alias, &flow.pair_id(), ACTIVE, &record).await?;
        }
        self.control.spread_role(alias, flow).await
    }

    /// The switch point of a flow. A damaged one is logged as an error.
    pub(super) fn intact_switch_point(&self, flow: &str) -> Option<SwitchPoint> {
        self.control.unless_damaged(self.control.remembered_document(flow, SWITCH_POINT)).flatten()
    }

    /// Whether the flow's target may hold copies without a producer id, even if the flow has one now.
    pub(super) fn has_copied_anonymously(&self, flow: &Flow) -> bool {
        !flow.has_producer_id()
            || self.control.has_document(&flow.id(), &Document::<bool>::new(ANONYMOUS_COPIES))
    }

    /// What remains of deleted topics at a flow's source.
    pub(super) fn leftovers(&self, flow: &Flow) -> Result<Leftovers, DamagedDocument> {
        Ok(self
            .control
            .document_at(&flow.source, &flow.pair_id(), LEFTOVERS)
            .transpose()?
            .flatten()
            .unwrap_or_default())
    }

    fn stored_record(&self, flow: &Flow, alias: &str) -> StoredRecord {
        match self.control.record_at(alias, flow) {
            None => StoredRecord::Unread,
            Some(Ok(None)) => StoredRecord::Absent,
            Some(Ok(Some(record))) => StoredRecord::Present(Box::new(record)),
            Some(Err(_)) => StoredRecord::Damaged,
        }
    }
}

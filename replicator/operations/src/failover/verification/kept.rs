//! Verifications in the target's state topic: what was asked for, how far it is, and what was found.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strait_failover::report::Entry;
use strait_failover::verification::{PartitionVerification, Scope, Verification, VerificationSummary};

use crate::control::{Control, ControlError, Document};
use crate::failover::archive;

/// These three are series, by the id of the verification.
const ORDER: &Document<Order> = &Document::new("verification/order/");
const RUN: &Document<Verification> = &Document::new("verification/run/");
const PARTITIONS: &Document<Vec<PartitionVerification>> = &Document::new("verification/partitions/");
/// The document with the summary of all verifications, which readiness reads.
pub(crate) const SUMMARY: &Document<VerificationSummary> = &Document::new("verification/last");
/// Verifications of a flow that are kept.
const MOST_KEPT: usize = 10;

/// What a person asked for. Any daemon may write it; what is found is written by the one that compares.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Order {
    pub(super) scope: Scope,
    pub(super) author: String,
    /// Milliseconds since 1970.
    pub(super) started_at_ms: i64,
    pub(super) is_paused: bool,
}

/// The documents of one flow.
#[derive(Clone)]
pub(super) struct Kept {
    pub(super) control: Control,
    pub(super) flow: String,
}

impl Kept {
    pub(super) fn orders(&self) -> BTreeMap<String, Order> {
        self.control.intact_documents(&self.flow, ORDER)
    }

    pub(super) fn order(&self, id: &str) -> Option<Order> {
        self.control.intact_document(&self.flow, &ORDER.with_id(id))
    }

    pub(super) fn run(&self, id: &str) -> Option<Verification> {
        self.control.intact_document(&self.flow, &RUN.with_id(id))
    }

    pub(super) fn partitions(&self, id: &str) -> Result<Vec<PartitionVerification>, ControlError> {
        Ok(self.control.document(&self.flow, &PARTITIONS.with_id(id))?.unwrap_or_default())
    }

    pub(super) async fn write_order(&self, id: &str, order: &Order) -> Result<(), ControlError> {
        self.control.write_document(&self.flow, &ORDER.with_id(id), order).await
    }

    pub(super) async fn write_run(&self, run: &Verification) -> Result<(), ControlError> {
        self.control.write_document(&self.flow, &RUN.with_id(&run.id), run).await
    }

    /// The archive also survives the deletion of the flow.
    pub(super) async fn archive(&self, run: &Verification) -> Result<(), ControlError> {
        archive::keep_entry(&self.control, &self.flow, &Entry::from(run)).await
    }

    pub(super) async fn write_partitions(
        &self,
        id: &str,
        partitions: &[PartitionVerification],
    ) -> Result<(), ControlError> {
        self.control.write_document(&self.flow, &PARTITIONS.with_id(id), &partitions.to_vec()).await
    }

    pub(super) async fn add_to_summary(
        &self,
        run: &Verification,
        partitions: &[PartitionVerification],
    ) -> Result<(), ControlError> {
        let mut summary = self.control.intact_document(&self.flow, SUMMARY).unwrap_or_default();
        summary.add(run, partitions);
        self.control.write_document(&self.flow, SUMMARY, &summary).await
    }

    /// Removes the oldest ones.
    pub(super) async fn remove_old(&self) -> Result<(), ControlError> {
        let ids = self.control.document_ids(&self.flow, ORDER);
        for id in ids.iter().take(ids.len().saturating_sub(MOST_KEPT)) {
            // It may never have ended, or an earlier release may have run it.
            if let Some(run) = self.run(id) {
                self.archive(&run).await?;
            }
            self.control.remove_document(&self.flow, &PARTITIONS.with_id(id)).await?;
            self.control.remove_document(&self.flow, &RUN.with_id(id)).await?;
            self.control.remove_document(&self.flow, &ORDER.with_id(id)).await?;
        }
        Ok(())
    }
}

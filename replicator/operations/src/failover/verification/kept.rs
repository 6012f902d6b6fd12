//! Verifications in the target's state topic: what was asked for, how far it is, and what was found.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strait_failover::verification::{PartitionVerification, Scope, Verification, VerificationSummary};

use crate::control::{Control, ControlError};

/// Begin the names of documents; what follows is the id.
const ORDER: &str = "verification/order/";
const RUN: &str = "verification/run/";
const PARTITIONS: &str = "verification/partitions/";
/// The document with the summary of all verifications, which readiness reads.
pub(crate) const SUMMARY: &str = "verification/last";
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
        let orders = self.control.documents(&self.flow, ORDER).into_iter();
        let order = |(name, text): (String, String)| {
            // One of a later version may have what is not known here.
            Some((name.strip_prefix(ORDER)?.to_owned(), serde_json::from_str(&text).ok()?))
        };
        orders.filter_map(order).collect()
    }

    pub(super) fn order(&self, id: &str) -> Option<Order> {
        self.control.document(&self.flow, &format!("{ORDER}{id}"))
    }

    pub(super) fn run(&self, id: &str) -> Option<Verification> {
        self.control.document(&self.flow, &format!("{RUN}{id}"))
    }

    pub(super) fn partitions(&self, id: &str) -> Vec<PartitionVerification> {
        self.control.document(&self.flow, &format!("{PARTITIONS}{id}")).unwrap_or_default()
    }

    pub(super) async fn write_order(&self, id: &str, order: &Order) -> Result<(), ControlError> {
        self.control.write_document(&self.flow, &format!("{ORDER}{id}"), order).await
    }

    pub(super) async fn write_run(&self, run: &Verification) -> Result<(), ControlError> {
        self.control.write_document(&self.flow, &format!("{RUN}{}", run.id), run).await
    }

    pub(super) async fn write_partitions(
        &self,
        id: &str,
        partitions: &[PartitionVerification],
    ) -> Result<(), ControlError> {
        self.control.write_document(&self.flow, &format!("{PARTITIONS}{id}"), &partitions).await
    }

    pub(super) async fn add_to_summary(
        &self,
        run: &Verification,
        partitions: &[PartitionVerification],
    ) -> Result<(), ControlError> {
        let mut summary: VerificationSummary = self.control.document(&self.flow, SUMMARY).unwrap_or_default();
        summary.add(run, partitions);
        self.control.write_document(&self.flow, SUMMARY, &summary).await
    }

    /// Removes the oldest ones.
    pub(super) async fn remove_old(&self) -> Result<(), ControlError> {
        let ids: Vec<String> = self.orders().into_keys().collect();
        for id in ids.iter().take(ids.len().saturating_sub(MOST_KEPT)) {
            for kind in [PARTITIONS, RUN, ORDER] {
                self.control.remove_document(&self.flow, &format!("{kind}{id}")).await?;
            }
        }
        Ok(())
    }
}

//! The ledgers as the targets store them, so that every daemon knows which losses are open, whether or not it runs the flow.

use std::sync::Arc;

use strait_replicator_core::copy::{Loss, StoredLoss};
use strait_replicator_core::state_record::{Key, Value};

use super::desired::{Asked, request_name};
use super::state::KeptSettings;
use super::{Control, ControlError, How};

/// The entries in one write.
const MOST_ENTRIES: usize = 1_000;

/// Those of all flows to one cluster.
pub(super) type Entries = Arc<Vec<(Key, Value)>>;

impl Control {
    pub(super) fn take_in_ledgers(&self, alias: &str, kept: &KeptSettings) {
        let known = self.known().ledgers.get(alias).cloned().unwrap_or_default();
        if !kept.losses().eq(known.iter().map(|(key, value)| (key, value))) {
            let entries = kept.losses().map(|(key, value)| (key.clone(), value.clone()));
            self.known().ledgers.insert(alias.to_owned(), Arc::new(entries.collect()));
        }
    }

    /// A flow's ledger as it was read last. While the source is away, it may also have the entries of earlier sources.
    pub(crate) fn stored_losses(&self, id: &str) -> Vec<StoredLoss> {
        self.map_ledger(id, |_, loss| Some(loss))
    }

    fn map_ledger<T>(&self, id: &str, map: impl Fn(&(Key, Value), StoredLoss) -> Option<T>) -> Vec<T> {
        let applied = self.applied_flows();
        let Some(flow) = applied.flows.iter().find(|flow| flow.id() == id) else { return Vec::new() };
        let entries = self.known().ledgers.get(&flow.target).cloned().unwrap_or_default();
        let source_id = self.status().cluster_id(&flow.source).filter(|id| !id.is_empty());
        let mapped = entries.iter().filter(|(key, _)| key.flow() == id).filter_map(|record| {
            let Key::Loss { source_cluster_id, .. } = &record.0 else { return None };
            map(
                record,
                StoredLoss::of((&record.0, &record.1), source_id.as_ref().unwrap_or(source_cluster_id))?,
            )
        });
        mapped.collect()
    }

    /// Stores these entries of a flow's ledger as accepted.
    pub(crate) async fn accept_losses(
        &self,
        id: &str,
        is_meant: impl Fn(&StoredLoss) -> bool,
    ) -> Result<(), ControlError> {
        let no_flow = || ControlError::NoFlow(id.to_owned());
        let alias = self.flow(id).ok_or_else(no_flow)?.flow.target;
        let accepted = self.map_ledger(id, |record, loss| {
            (!loss.is_accepted && is_meant(&loss)).then(|| Loss::accepted(record.clone()))
        });
        let kept = self.kept(&alias).ok_or_else(no_flow)?;
        for some in accepted.chunks(MOST_ENTRIES) {
            let written = kept.lock().await.write_losses(some.to_vec()).await;
            written.map_err(|source| ControlError::Target { alias: alias.clone(), source })?;
        }
        self.read_documents(id).await
    }

    /// Asks whoever copies these partitions to pass the losses at which they have stopped.
    pub(crate) async fn accept_stops(
        &self,
        id: &str,
        (topic, partitions): (&str, &[i32]),
        how: &How,
    ) -> Result<(), ControlError> {
        let target = self.flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?.flow.target;
        let request =
            |partition: &i32| (request_name(topic, *partition), how.author.setting(&Asked::AcceptLoss));
        self.write_parts((&target, id), partitions.iter().map(request).collect(), Vec::new()).await
    }
}

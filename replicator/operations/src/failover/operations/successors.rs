//! The transactional producers that take the place of a gateway's clients at the new cluster.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use strait_client::{ClientError, Cluster, TransactionCoordinator};
use strait_failover::gateways::Producer;

/// The producers that a move has got at the new cluster, by transactional id and transaction timeout.
#[derive(Default)]
pub(super) struct Successors(Mutex<BTreeMap<(String, i32), Producer>>);

impl Successors {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(String, i32), Producer>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn count(&self) -> usize {
        self.lock().len()
    }

    pub(super) async fn of(&self, new: &Cluster, id: &str, timeout_ms: i32) -> Result<Producer, ClientError> {
        let key = (id.to_owned(), timeout_ms);
        if let Some(known) = self.lock().get(&key).copied() {
            return Ok(known);
        }
        let timeout = Duration::from_millis(timeout_ms.unsigned_abs().into());
        // A new producer fences the one that this id had with another timeout.
        self.lock()
            .extract_if((id.to_owned(), i32::MIN)..=(id.to_owned(), i32::MAX), |_, _| true)
            .for_each(drop);
        let given = TransactionCoordinator::new(new.clone(), id).init_producer_id(timeout).await?;
        let given = (given.producer_id, given.producer_epoch);
        self.lock().insert(key, given);
        Ok(given)
    }
}

//! Producer ids come from the controller in blocks (`RPCProducerIdManager`). One block is kept in reserve, so that no
//! client waits for the controller.

use std::ops::Range;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use strait_wire::error_code::ErrorCode;
use strait_wire::message::allocate_producer_ids::AllocateProducerIdsRequest;
use tokio::sync::Notify;

use super::Cluster;
use crate::settings::cluster_keys;

const BACKOFF: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct ProducerIds {
    reserve: Mutex<Option<Range<i64>>>,
    taken: Notify,
}

impl Cluster {
    /// The block in reserve; none while the controller is asked for it.
    pub(crate) fn take_producer_ids(&self) -> Option<Range<i64>> {
        let block = self.producer_ids.reserve.lock().unwrap_or_else(PoisonError::into_inner).take();
        block.inspect(|_| self.producer_ids.taken.notify_one())
    }

    /// Fills the reserve whenever it was taken, without end. The broker is registered.
    pub(crate) async fn reserve_producer_ids(&self) {
        let controller =
            self.quorum.connection("producer-ids", self.settings.millis(cluster_keys::REQUEST_TIMEOUT_MS));
        let broker_epoch = self.registration.borrow().epoch;
        let request = AllocateProducerIdsRequest { broker_id: self.settings.node_id(), broker_epoch };
        loop {
            let error = match controller.call(&request).await {
                Ok(block) if block.error_code == 0 => {
                    let first = block.producer_id_start;
                    let ids = first..first.saturating_add(block.producer_id_len.into());
                    *self.producer_ids.reserve.lock().unwrap_or_else(PoisonError::into_inner) = Some(ids);
                    self.producer_ids.taken.notified().await;
                    continue;
                }
                Ok(refused) => ErrorCode(refused.error_code).to_string(),
                Err(error) => error.to_string(),
            };
            tracing::warn!(error, "failed to get a block of producer ids from the controller, retrying");
            tokio::time::sleep(BACKOFF).await;
        }
    }
}

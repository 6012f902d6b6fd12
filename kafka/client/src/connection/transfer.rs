//! When a connection last moved bytes that show that the broker is there.

use std::sync::{Arc, Mutex};

use tokio::time::Instant;

use crate::sync::lock;

/// Clones share the time.
#[derive(Clone, Debug, Default)]
pub(super) struct LastTransfer(Arc<Mutex<Option<Instant>>>);

impl LastTransfer {
    pub(super) fn set_now(&self) {
        *lock(&self.0) = Some(Instant::now());
    }

    pub(super) fn get(&self) -> Option<Instant> {
        *lock(&self.0)
    }
}

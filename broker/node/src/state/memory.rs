//! Memory that clients can make the broker hold, over all connections: requests that are read, responses that are
//! out.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use strait_server::FrameMemory;

use crate::settings::{Settings, broker_keys};

/// For requests where `queued.max.request.bytes` names no number; Kafka has no bound then.
const REQUEST_BYTES: usize = 256 << 20;
/// How long a request that was read in part waits for memory.
const PATIENCE: Duration = Duration::from_secs(10);

/// The memory for long requests (`queued.max.request.bytes`).
pub(crate) fn request_memory(settings: &Settings) -> FrameMemory {
    let longest = settings.size(broker_keys::SOCKET_REQUEST_MAX_BYTES);
    let bytes = match settings.size(broker_keys::QUEUED_MAX_REQUEST_BYTES) {
        0 => REQUEST_BYTES.max(longest),
        bytes => bytes,
    };
    FrameMemory::new("queued.max.request.bytes", bytes, PATIENCE)
}

/// For records in responses: of clients that do not read, the responses stay in memory.
#[derive(Debug)]
pub(crate) struct ResponseMemory {
    bytes: usize,
    used: AtomicUsize,
}

/// What one response takes of it, until it is dropped.
#[derive(Debug)]
pub(crate) struct ResponseShare {
    memory: Arc<ResponseMemory>,
    bytes: usize,
}

impl ResponseMemory {
    /// Room for two of the longest answers.
    pub(crate) fn new(settings: &Settings) -> Self {
        Self::with_bytes(settings.size(broker_keys::FETCH_MAX_BYTES).saturating_mul(2))
    }

    fn with_bytes(bytes: usize) -> Self {
        Self { bytes, used: AtomicUsize::new(0) }
    }

    /// As much of `bytes` as is left, maybe nothing.
    pub(crate) fn take_up_to(self: &Arc<Self>, bytes: usize) -> ResponseShare {
        let left = |used: usize| self.bytes.saturating_sub(used).min(bytes);
        let take = |used: usize| used.checked_add(left(used));
        let used = self.used.try_update(Ordering::Relaxed, Ordering::Relaxed, take);
        ResponseShare { memory: Arc::clone(self), bytes: used.map_or(0, left) }
    }
}

impl ResponseShare {
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Keeps what was needed: less than was taken, or more where a single batch is larger.
    pub(crate) fn resize(&mut self, bytes: usize) {
        self.memory.used.fetch_add(bytes, Ordering::Relaxed);
        self.memory.used.fetch_sub(self.bytes, Ordering::Relaxed);
        self.bytes = bytes;
    }
}

impl Drop for ResponseShare {
    fn drop(&mut self) {
        self.memory.used.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_share_what_there_is() {
        let memory = Arc::new(ResponseMemory::with_bytes(100));
        let mut first = memory.take_up_to(80);
        let second = memory.take_up_to(80);
        assert_eq!((first.bytes(), second.bytes(), memory.take_up_to(80).bytes()), (80, 20, 0));
        first.resize(10);
        assert_eq!(memory.take_up_to(80).bytes(), 70);
        // One batch may be larger than what is left.
        first.resize(200);
        assert_eq!(memory.take_up_to(80).bytes(), 0);
        drop((first, second));
        assert_eq!(memory.take_up_to(200).bytes(), 100);
    }
}

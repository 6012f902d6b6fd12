//! The memory for long frames, which all connections share. Short frames are bounded by the number of connections.

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

/// A peer that moves no byte of a frame for this long loses its connection, if others are waiting for memory.
const STALL: Duration = Duration::from_secs(2);

/// A number of bytes that connections take and give back.
#[derive(Debug)]
pub struct FrameMemory {
    /// The setting that limits it.
    setting: &'static str,
    bytes: usize,
    permits: Arc<Semaphore>,
    patience: Duration,
    waiters: AtomicUsize,
}

/// A part of the memory, which is given back when it is dropped.
pub type MemoryShare = OwnedSemaphorePermit;

/// Counts one waiter for as long as it exists.
struct Waiter<'a>(&'a AtomicUsize);

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl FrameMemory {
    /// A frame waits for memory for as long as `patience` says.
    pub fn new(setting: &'static str, bytes: usize, patience: Duration) -> Self {
        let bytes = bytes.min(Semaphore::MAX_PERMITS);
        Self {
            setting,
            bytes,
            permits: Arc::new(Semaphore::new(bytes)),
            patience,
            waiters: AtomicUsize::new(0),
        }
    }

    pub fn limit(&self) -> usize {
        self.bytes
    }

    pub fn used(&self) -> usize {
        self.bytes - self.permits.available_permits()
    }

    /// Whether a frame is waiting for memory.
    pub fn is_short(&self) -> bool {
        self.waiters.load(Ordering::Relaxed) > 0
    }

    /// Takes this many bytes, if they are left now.
    pub(crate) fn take_now(&self, bytes: usize) -> Option<MemoryShare> {
        Arc::clone(&self.permits).try_acquire_many_owned(u32::try_from(bytes).ok()?).ok()
    }

    /// Waits a while for this many bytes. Callers are served in the order of their arrival.
    pub(crate) async fn take(&self, bytes: usize) -> Option<MemoryShare> {
        if let Some(share) = self.take_now(bytes) {
            return Some(share);
        }
        self.waiters.fetch_add(1, Ordering::Relaxed);
        let _waiter = Waiter(&self.waiters);
        let taken = Arc::clone(&self.permits).acquire_many_owned(u32::try_from(bytes).ok()?);
        timeout(self.patience, taken).await.ok()?.ok()
    }

    /// Runs one read or write of a frame. It fails if it stalls while the frame's memory is needed elsewhere.
    pub async fn unless_stalled<T>(&self, transfer: impl Future<Output = io::Result<T>>) -> io::Result<T> {
        let mut transfer = pin!(transfer);
        loop {
            match timeout(STALL, &mut transfer).await {
                Ok(done) => return done,
                Err(_) if self.is_short() => return Err(self.shortage()),
                Err(_) => {}
            }
        }
    }

    pub(crate) fn shortage(&self) -> io::Error {
        let reason = format!(
            "no memory is available for the frame, because other connections have used up {}",
            self.setting
        );
        io::Error::new(io::ErrorKind::OutOfMemory, reason)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_frame_waits_for_memory_but_not_for_ever() {
        let memory = FrameMemory::new("the limit", 100, Duration::from_millis(10));
        let share = memory.take(60).await.expect("there is enough");
        assert!(memory.take(60).await.is_none());
        assert_eq!((memory.used(), memory.is_short()), (60, false));
        drop(share);
        assert!(memory.take(100).await.is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_stalled_peer_gives_way_only_when_others_wait() {
        let memory = FrameMemory::new("the limit", 100, Duration::from_secs(10));
        let share = memory.take(100).await;
        let stalled = || memory.unless_stalled(std::future::pending::<io::Result<()>>());
        assert!(timeout(Duration::from_secs(60), stalled()).await.is_err());
        let evicted = async {
            let error = stalled().await.expect_err("it gives way");
            drop(share);
            error.kind()
        };
        let (kind, taken) = tokio::join!(evicted, memory.take(1));
        assert_eq!((kind, taken.is_some()), (io::ErrorKind::OutOfMemory, true));
    }
}

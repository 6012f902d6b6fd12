//! Applications that run beside a scenario, each with a check of its history.

// Members of groups that commit what they read.
pub(crate) mod member;
// Numbered records of an idempotent producer: of Kafka's Java client, or of librdkafka.
pub(crate) mod java_numbers;
pub(crate) mod numbers;
// The repeats that librdkafka causes with any broker.
mod resends;
// A copy of them in transactions.
pub(crate) mod transactional_copy;
// A count of them by Kafka Streams.
pub(crate) mod streams;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, JoinHandle};

use anyhow::{Result, anyhow, bail};
use strait_cluster_tests::wait::{self, Attempt};

use crate::joined::PATIENCE;

/// Between an application and its test.
#[derive(Default)]
struct Control {
    is_stopped: AtomicBool,
    /// Records that were acknowledged or committed.
    done: AtomicU64,
}

impl Control {
    fn runs(&self) -> bool {
        !self.is_stopped.load(Ordering::Relaxed)
    }
}

/// An application on a thread. It stops when this is dropped.
pub(crate) struct Application<T> {
    name: String,
    control: Arc<Control>,
    thread: Option<JoinHandle<Result<T>>>,
}

impl<T: Send + 'static> Application<T> {
    fn spawn(name: &str, work: impl FnOnce(Arc<Control>) -> Result<T> + Send + 'static) -> Self {
        let control = Arc::new(Control::default());
        let shared = Arc::clone(&control);
        Self { name: name.to_owned(), control, thread: Some(thread::spawn(move || work(shared))) }
    }

    /// Records that were acknowledged or committed.
    pub(crate) fn done(&self) -> u64 {
        self.control.done.load(Ordering::Relaxed)
    }

    /// Waits until there are so many.
    pub(crate) fn reach(&mut self, records: u64) -> Result<()> {
        let has_ended = || self.thread.as_ref().is_none_or(JoinHandle::is_finished);
        wait::until(&format!("{} is at {records} records", self.name), PATIENCE, || {
            Ok(if self.done() >= records || has_ended() {
                Attempt::Done(())
            } else {
                Attempt::NotYet(self.done().to_string())
            })
        })?;
        if has_ended() {
            self.stop()?;
            bail!("{} has ended", self.name);
        }
        Ok(())
    }

    pub(crate) fn stop(&mut self) -> Result<T> {
        self.control.is_stopped.store(true, Ordering::Relaxed);
        let outcome = self.thread.take().and_then(|thread| thread.join().ok());
        outcome
            .unwrap_or_else(|| Err(anyhow!("it has panicked")))
            .map_err(|error| error.context(self.name.clone()))
    }
}

impl<T> Drop for Application<T> {
    fn drop(&mut self) {
        self.control.is_stopped.store(true, Ordering::Relaxed);
    }
}

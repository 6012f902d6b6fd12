//! Threads whose event loop runs, and those that hang or ended in a panic.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use super::DaemonStatus;

/// Between two reports of a thread.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// A thread without a report for so long does no work.
const HANGS_AFTER: Duration = Duration::from_secs(10);

/// When the event loop of each thread last ran.
#[derive(Clone, Debug, Default)]
pub(super) struct Threads(Arc<Mutex<BTreeMap<String, Instant>>>);

/// Stays in the list after a panic, until the thread is started again.
pub(crate) struct ThreadEntry {
    threads: Threads,
    name: String,
}

impl Threads {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn report(&self, name: &str, now: Instant) {
        self.lock().insert(name.to_owned(), now);
    }

    /// A thread that is not started again.
    pub(super) fn forget(&self, name: &str) {
        self.lock().remove(name);
    }

    fn hanging(&self, now: Instant) -> Vec<String> {
        let threads = self.lock();
        let hanging = threads.iter().filter(|(_, last)| now.duration_since(**last) >= HANGS_AFTER);
        hanging.map(|(name, _)| name.clone()).collect()
    }
}

impl ThreadEntry {
    /// Reports that the event loop runs, forever.
    pub(crate) fn report(&self) -> impl Future<Output = ()> + Send + 'static {
        let (threads, name) = (self.threads.clone(), self.name.clone());
        async move {
            loop {
                threads.report(&name, Instant::now());
                tokio::time::sleep(REPORT_INTERVAL).await;
            }
        }
    }
}

impl Drop for ThreadEntry {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.threads.forget(&self.name);
        }
    }
}

impl DaemonStatus {
    /// Threads of flows, workers and the monitor that should run and do not.
    pub fn hanging_threads(&self) -> Vec<String> {
        self.threads.hanging(Instant::now())
    }

    /// Lists a thread that is started; `report` is to run on its event loop.
    pub(crate) fn add_thread(&self, name: String) -> ThreadEntry {
        let entry = ThreadEntry { threads: self.threads.clone(), name };
        entry.threads.report(&entry.name, Instant::now());
        entry
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::thread;

    #[test]
    fn a_thread_hangs_that_does_not_report() {
        let (threads, start) = (Threads::default(), Instant::now());
        threads.report("east--west", start);
        threads.report("monitor", start + Duration::from_secs(5));
        for (seconds, expected) in
            [(9, &[][..]), (10, &["east--west"][..]), (15, &["east--west", "monitor"][..])]
        {
            assert_eq!(threads.hanging(start + Duration::from_secs(seconds)), expected, "after {seconds} s");
        }
    }

    #[test]
    fn a_thread_that_panicked_stays_listed_until_it_is_started_again() {
        let status = DaemonStatus::default();
        let listed = || status.threads.lock().keys().cloned().collect::<Vec<_>>();
        let run = |panics: bool| {
            let work = move || async move {
                tokio::task::yield_now().await;
                assert!(!panics, "as asked");
            };
            thread::spawn("flow".to_owned(), &status, work).expect("a thread").join()
        };
        assert!(run(true).is_err());
        assert_eq!(listed(), ["flow"]);
        assert!(run(false).is_ok());
        assert!(listed().is_empty());
    }
}

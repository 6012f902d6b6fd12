//! Watches background tasks. A broker that has lost one would seem healthy while, for example, no group ever timed out again. So
//! the first failure stops the broker, and its supervisor can start a complete one.

use std::any::Any;
use std::panic::AssertUnwindSafe;

use futures_util::FutureExt;
use tokio::sync::watch;

/// A background task that has panicked, or has returned although it should run as long as the broker.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the background task `{task}` {how}")]
pub(crate) struct TaskFailure {
    task: &'static str,
    how: String,
}

/// Keeps the first failure of the tasks that it has wrapped. A task that is aborted has not failed.
#[derive(Clone, Debug, Default)]
pub(crate) struct TaskWatch(watch::Sender<Option<TaskFailure>>);

impl TaskWatch {
    /// Wraps work that must never return.
    pub(crate) fn endless<F: Future<Output = ()>>(
        &self,
        task: &'static str,
        work: F,
    ) -> impl Future<Output = ()> + use<F> {
        let tasks = self.clone();
        self.with_result(task, work).map(move |ended| {
            if ended.is_some() {
                tasks.report(task, "has ended unexpectedly".to_owned());
            }
        })
    }

    /// Wraps work that may return.
    pub(crate) fn finite<F: Future<Output = ()>>(
        &self,
        task: &'static str,
        work: F,
    ) -> impl Future<Output = ()> + use<F> {
        self.with_result(task, work).map(drop)
    }

    /// Wraps work that returns a value. After a panic there is none.
    pub(crate) fn with_result<F: Future>(
        &self,
        task: &'static str,
        work: F,
    ) -> impl Future<Output = Option<F::Output>> + use<F> {
        let tasks = self.clone();
        AssertUnwindSafe(work).catch_unwind().map(move |ended| {
            ended.map_err(|panic| tasks.report(task, format!("has panicked: {}", message(&*panic)))).ok()
        })
    }

    pub(crate) fn failure(&self) -> Option<TaskFailure> {
        self.0.borrow().clone()
    }

    /// Completes with the first failure.
    pub(crate) async fn failed(&self) -> TaskFailure {
        let mut changes = self.0.subscribe();
        loop {
            if let Some(failure) = self.failure() {
                return failure;
            }
            // The sender lives as long as `self`.
            let _ = changes.changed().await;
        }
    }

    fn report(&self, task: &'static str, how: String) {
        let failure = TaskFailure { task, how };
        tracing::error!("{failure}, so the process is shutting down");
        self.0.send_modify(|first| {
            first.get_or_insert(failure);
        });
    }
}

fn message(panic: &(dyn Any + Send)) -> &str {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    formatted.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_first_panic_is_reported_with_its_task() {
        let tasks = TaskWatch::default();
        tokio::spawn(tasks.finite("first", async { panic!("planted") }));
        assert_eq!(tasks.failed().await.to_string(), "the background task `first` has panicked: planted");
        tasks.endless("second", async {}).await;
        assert_eq!(tasks.failed().await.task, "first");
    }

    #[tokio::test]
    async fn only_an_endless_task_fails_by_returning() {
        let tasks = TaskWatch::default();
        tasks.finite("finite", async {}).await;
        let aborted = tokio::spawn(tasks.endless("aborted", std::future::pending()));
        aborted.abort();
        aborted.await.expect_err("aborted");
        assert_eq!(tasks.failure(), None);
        tasks.endless("endless", async {}).await;
        assert_eq!(tasks.failed().await.to_string(), "the background task `endless` has ended unexpectedly");
    }
}

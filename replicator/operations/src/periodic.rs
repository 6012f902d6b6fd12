//! The pace, the log and the status of a background task that repeats a round for all flows.
//!
//! The task keeps its own loop, and stops when its future is dropped. A failure never ends it, because the next round tries again.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use strait_replicator_flow::last_failure::LastFailure;
use strait_replicator_flow::status::DaemonStatus;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

/// A failure appears in the flow's status once every round has had it for this long.
const SHOWN_AFTER: Duration = Duration::from_secs(60);

pub(crate) struct Periodic {
    status: DaemonStatus,
    /// The time from the end of one round to the start of the next.
    interval: Duration,
    /// The same after a round in which something has failed.
    after_failure: Duration,
    /// The pause before the next round.
    pause: Duration,
    warning: &'static str,
    /// By flow.
    failures: BTreeMap<String, LastFailure>,
    /// The flows that have failed in this round, and in the round before it, each with the time of the first failure in a row.
    failing: BTreeMap<String, Instant>,
    failed_before: BTreeMap<String, Instant>,
}

impl Periodic {
    /// The first round begins after one interval. `warning` is the message with which failures are logged.
    pub(crate) fn new(status: &DaemonStatus, interval: Duration, warning: &'static str) -> Self {
        Self {
            status: status.clone(),
            interval,
            after_failure: interval,
            pause: interval,
            warning,
            failures: BTreeMap::new(),
            failing: BTreeMap::new(),
            failed_before: BTreeMap::new(),
        }
    }

    pub(crate) fn first_after(mut self, pause: Duration) -> Self {
        self.pause = pause;
        self
    }

    pub(crate) fn after_failure(mut self, after_failure: Duration) -> Self {
        self.after_failure = after_failure;
        self
    }

    /// Waits until the next round is due. A flow for which the last round has reported no failure no longer has one in its status.
    pub(crate) async fn next_round(&mut self) {
        for flow in self.failed_before.keys().filter(|flow| !self.failing.contains_key(*flow)) {
            self.hide_failure(flow);
        }
        self.failed_before = std::mem::take(&mut self.failing);
        let pause = std::mem::replace(&mut self.pause, self.interval);
        // Even a sleep of no time would yield until the timer's next tick.
        if !pause.is_zero() {
            sleep(pause).await;
        }
    }

    /// This round does no work, so the failures of the one before it remain.
    pub(crate) fn skip_round(&mut self) {
        self.failing.clone_from(&self.failed_before);
    }

    /// Delays only the next round, so that a task that has much to do takes no larger share of the time.
    pub(crate) fn delay_next(&mut self, extra: Duration) {
        self.pause += extra;
    }

    /// Takes the result of this round's work for a flow, and returns its value. The log shows a failure when it begins,
    /// each minute while it lasts, and when it has ended.
    pub(crate) fn report<T>(&mut self, flow: &str, result: Result<T, impl Display>) -> Option<T> {
        match &result {
            Ok(_) => {
                if self.failures.remove(flow).is_some() {
                    info!(flow, warning = self.warning, "an earlier warning no longer applies");
                }
            }
            Err(error) => {
                self.pause = self.pause.max(self.after_failure);
                let since = self.failed_before.get(flow).copied().unwrap_or_else(Instant::now);
                self.failing.insert(flow.to_owned(), since);
                if since.elapsed() >= SHOWN_AFTER {
                    let error = error.to_string();
                    self.status.update(flow, |flow| _ = flow.failing_tasks.insert(self.warning, error));
                }
                if let Some(error) = self.failures.entry(flow.to_owned()).or_default().news(error) {
                    warn!(flow, error, "{}", self.warning);
                }
            }
        }
        result.ok()
    }

    fn hide_failure(&self, flow: &str) {
        self.status.update(flow, |flow| _ = flow.failing_tasks.remove(self.warning));
    }
}

impl Drop for Periodic {
    fn drop(&mut self) {
        self.failed_before.keys().for_each(|flow| self.hide_failure(flow));
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use tokio::time::Instant;
    use tracing::span::{Attributes, Id, Record};
    use tracing::{Event, Level, Metadata, Subscriber};

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const WORKS: Result<u8, &str> = Ok(7);
    const FAILS: Result<u8, &str> = Err("no answer");

    /// Keeps the level of each event.
    #[derive(Clone, Default)]
    struct Log(Arc<Mutex<Vec<Level>>>);

    impl Log {
        fn take(&self) -> Vec<Level> {
            std::mem::take(&mut self.0.lock().expect("no panic"))
        }
    }

    impl Subscriber for Log {
        fn enabled(&self, _: &Metadata<'_>) -> bool {
            true
        }
        fn event(&self, event: &Event<'_>) {
            self.0.lock().expect("no panic").push(*event.metadata().level());
        }
        fn new_span(&self, _: &Attributes<'_>) -> Id {
            Id::from_u64(1)
        }
        fn record(&self, _: &Id, _: &Record<'_>) {}
        fn record_follows_from(&self, _: &Id, _: &Id) {}
        fn enter(&self, _: &Id) {}
        fn exit(&self, _: &Id) {}
    }

    async fn pause_of(task: &mut Periodic) -> Duration {
        let begun = Instant::now();
        task.next_round().await;
        begun.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn the_interval_counts_from_the_end_of_a_round() {
        let mut task = Periodic::new(&DaemonStatus::default(), 5 * SECOND, "failed");
        assert_eq!(pause_of(&mut task).await, 5 * SECOND);
        tokio::time::advance(9 * SECOND).await;
        assert_eq!(pause_of(&mut task).await, 5 * SECOND);
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_pause_and_a_delay_apply_once() {
        let mut task =
            Periodic::new(&DaemonStatus::default(), 5 * SECOND, "failed").first_after(Duration::ZERO);
        assert_eq!(pause_of(&mut task).await, Duration::ZERO);
        task.delay_next(SECOND);
        task.delay_next(2 * SECOND);
        assert_eq!(pause_of(&mut task).await, 8 * SECOND);
        assert_eq!(pause_of(&mut task).await, 5 * SECOND);
    }

    #[tokio::test(start_paused = true)]
    async fn a_failure_slows_the_rounds_and_is_logged_for_each_flow_with_its_end() {
        let log = Log::default();
        let _subscribed = tracing::subscriber::set_default(log.clone());
        let mut task = Periodic::new(&DaemonStatus::default(), SECOND, "failed").after_failure(30 * SECOND);
        for (of_a, of_b, logged, pause) in [
            (WORKS, WORKS, &[][..], 1),
            (FAILS, WORKS, &[Level::WARN], 30),
            // The failure of `a` is known, but that of `b` is new.
            (FAILS, FAILS, &[Level::WARN], 30),
            // A minute has passed for `a`.
            (FAILS, WORKS, &[Level::WARN, Level::INFO], 30),
            (WORKS, WORKS, &[Level::INFO], 1),
            (FAILS, WORKS, &[Level::WARN], 30),
        ] {
            assert_eq!((task.report("a", of_a), task.report("b", of_b)), (of_a.ok(), of_b.ok()));
            assert_eq!(log.take(), logged);
            assert_eq!(pause_of(&mut task).await, pause * SECOND);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_status_has_a_failure_from_its_first_minute_until_a_round_without_it() {
        enum Round {
            Fails,
            Works,
            LeavesFlowOut,
            IsSkipped,
        }
        // Tracing remembers for all threads whether a line has a subscriber, so each test that logs needs one.
        let _subscribed = tracing::subscriber::set_default(Log::default());
        let status = DaemonStatus::default();
        status.add("a", "east", "west");
        let shown = || Vec::from_iter(status.summary("a").expect("the flow").failing_tasks);
        let mut task = Periodic::new(&status, 40 * SECOND, "failed");
        for (number, (round, is_shown)) in [
            (Round::Fails, false),
            (Round::Fails, false),
            (Round::Works, false),
            (Round::Fails, false),
            (Round::IsSkipped, false),
            (Round::Fails, true),
            (Round::IsSkipped, true),
            (Round::Works, false),
            (Round::Fails, false),
            (Round::Fails, false),
            (Round::Fails, true),
            (Round::LeavesFlowOut, false),
            (Round::Fails, false),
            (Round::Fails, false),
            (Round::Fails, true),
        ]
        .into_iter()
        .enumerate()
        {
            match round {
                Round::Fails => _ = task.report("a", FAILS),
                Round::Works => _ = task.report("a", WORKS),
                Round::LeavesFlowOut => {}
                Round::IsSkipped => task.skip_round(),
            }
            task.next_round().await;
            let expected = Vec::from_iter(is_shown.then(|| ("failed", "no answer".to_owned())));
            assert_eq!(shown(), expected, "round {number}");
        }
        drop(task);
        assert_eq!(shown(), []);
    }
}

//! One verification from its begin, or from where it was kept last, to its end.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::try_join_all;
use strait_failover::verification::{
    PartitionProgress, PartitionVerification, Scope, Verification, VerificationState,
};
use strait_replicator_core::lease::LeaseTerms;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::flow::CopiedPartition;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::VerifyError;
use super::kept::Kept;
use super::pace::Pace;
use super::sides::{ScopePartitions, Sides};
use super::work::Work;
use crate::control::ControlError;
use crate::failover::FailoverContext;

/// Between writes of how far it is.
const KEEP_INTERVAL: Duration = LeaseTerms::VERIFICATION.renewal_interval;
/// The partitions are written so seldom that it is no more than this on average.
const KEPT_BYTES_PER_SECOND: usize = 100_000;
/// Bytes of a partition among them, about.
const PARTITION_BYTES: usize = 1_000;
/// Between looks at what a person asks for.
const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// Partitions that are compared concurrently.
const AT_ONCE: usize = 4;
/// After a cluster did not answer.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
const MOST_RETRIES: u32 = 60;

/// Why a verification does not continue here.
enum Stopped {
    ByPerson,
    /// Another daemon has it.
    ByOther,
}

/// A verification that runs here, as it is now.
#[derive(Clone, Debug)]
pub(super) struct Running(Arc<Mutex<Shown>>);

#[derive(Clone, Debug)]
pub(super) struct Shown {
    pub(super) run: Verification,
    pub(super) partitions: Vec<PartitionVerification>,
}

impl Running {
    pub(super) fn new(run: Verification, partitions: Vec<PartitionVerification>) -> Self {
        Self(Arc::new(Mutex::new(Shown { run, partitions })))
    }

    pub(super) fn shown(&self) -> Shown {
        let mut shown = self.lock().clone();
        shown.run.sum_up(&shown.partitions);
        shown
    }

    /// The same without its partitions.
    pub(super) fn run(&self) -> Verification {
        let mut shown = self.lock();
        let Shown { run, partitions } = &mut *shown;
        run.sum_up(partitions);
        run.clone()
    }

    fn end(&self, state: VerificationState, error: String) {
        let run = &mut self.lock().run;
        (run.state, run.error) = (state, error);
        run.ended_at_ms = (state == VerificationState::Done).then(unix_ms);
    }

    fn lock(&self) -> MutexGuard<'_, Shown> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Compares until it is done, paused, or can't continue, and keeps how far it is.
pub(super) async fn run(context: FailoverContext, kept: Kept, running: Running) {
    let Verification { id, scope, .. } = running.run();
    let flow = kept.flow.clone();
    info!(flow, id, "a verification (comparison of source and target) is running");
    let (state, error) = tokio::select! {
        compared = compare(&context, &flow, &scope, &running) => match compared {
            Ok(()) => (VerificationState::Done, String::new()),
            Err(error) => (VerificationState::Failed, error.to_string()),
        },
        stopped = keep(&kept, &running) => match stopped {
            Stopped::ByPerson => (VerificationState::Paused, String::new()),
            Stopped::ByOther => {
                info!(flow, id, "another daemon has taken over the verification");
                return;
            }
        },
    };
    running.end(state, error);
    let run = running.run();
    context.status.show_verification(run.clone());
    let Verification { records, differences, error, state, .. } = &run;
    match state {
        VerificationState::Failed => warn!(
            flow,
            id, error, "the verification (comparison of source and target) failed and can't continue"
        ),
        _ if *differences > 0 => warn!(
            flow,
            id, records, differences, "verification found differences between the source and the target"
        ),
        VerificationState::Done if !run.is_complete => {
            warn!(
                flow,
                id,
                records,
                "verification is incomplete; `strait flow verify --show` says what it could not compare"
            );
        }
        _ => info!(
            flow,
            id,
            records,
            state = state.as_str(),
            "verification ended without a difference between the source and the target"
        ),
    }
    if let Err(error) = keep_all(&kept, &running).await {
        warn!(flow, id, %error, "failed to store the result of a verification at the target");
    }
}

/// Stores the result. The summary goes before the run, so that readiness knows the findings of every run that is stored as done.
async fn keep_all(kept: &Kept, running: &Running) -> Result<(), ControlError> {
    let Shown { run, partitions } = running.shown();
    kept.write_partitions(&run.id, &partitions).await?;
    kept.add_to_summary(&run, &partitions).await?;
    kept.archive(&run).await?;
    kept.write_run(&run).await
}

/// Writes how far it is at an interval, until a person pauses it or another daemon has it.
async fn keep(kept: &Kept, running: &Running) -> Stopped {
    let Verification { id, instance, .. } = running.run();
    // Others see whose it is.
    while let Err(error) = kept.write_run(&running.run()).await {
        warn!(flow = kept.flow, id, %error, "failed to store a verification's progress at the target; the verification continues");
        sleep(RETRY_INTERVAL).await;
    }
    let (mut written_at, mut partitions_at) = (Instant::now(), Instant::now());
    loop {
        sleep(LOOK_INTERVAL).await;
        if kept.run(&id).is_some_and(|run| run.instance != instance) {
            return Stopped::ByOther;
        }
        if kept.order(&id).is_none_or(|order| order.is_paused) {
            return Stopped::ByPerson;
        }
        if written_at.elapsed() < KEEP_INTERVAL {
            continue;
        }
        written_at = Instant::now();
        let Shown { run, partitions } = running.shown();
        let seconds = partitions.len() * PARTITION_BYTES / KEPT_BYTES_PER_SECOND;
        let mut written = kept.write_run(&run).await;
        if partitions_at.elapsed() >= KEEP_INTERVAL.max(Duration::from_secs(seconds as u64)) {
            partitions_at = Instant::now();
            written = written.and(kept.write_partitions(&id, &partitions).await);
        }
        if let Err(error) = written {
            warn!(flow = kept.flow, id, %error, "failed to store a verification's progress at the target; the verification continues");
        }
    }
}

async fn compare(
    context: &FailoverContext,
    flow: &str,
    scope: &Scope,
    running: &Running,
) -> Result<(), VerifyError> {
    let (sides, ScopePartitions { copied, never_copied, unmatched_topics }) = retried(|| async {
        let mut sides = Sides::connect(context, flow).await?;
        let copied = sides.partitions(scope).await?;
        Ok((sides, copied))
    })
    .await?;
    let entries = entries(&running.shown().partitions, &copied, &sides);
    running.lock().partitions = entries.iter().cloned().chain(never_copied).collect();
    running.lock().run.unmatched_topics = unmatched_topics;
    let pace = Pace::new(context.status.clone(), flow.to_owned(), scope.max_bytes_per_second);
    let (sides, pace) = (&sides, &pace);
    let partition = |index: usize| {
        let known = copied.get(index).zip(entries.get(index).cloned());
        async move {
            let Some((copied, entry)) = known else { return Ok(()) };
            let show = |entry: &PartitionVerification| {
                if let Some(shown) = running.lock().partitions.get_mut(index) {
                    shown.clone_from(entry);
                }
            };
            let work = Work { sides, scope, pace, is_tail_only: false, show: &show };
            compare_partition(&work, copied, entry).await
        }
    };
    for_each(copied.len(), AT_ONCE, partition).await
}

/// Does something for each number below a count, for some at the same time. The first error ends all.
pub(super) async fn for_each<F: Future<Output = Result<(), VerifyError>>>(
    count: usize,
    at_once: usize,
    work: impl Fn(usize) -> F,
) -> Result<(), VerifyError> {
    let next = AtomicUsize::new(0);
    let worker = || async {
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            if index >= count {
                return Ok(());
            }
            work(index).await?;
        }
    };
    let workers: Vec<_> = (0..at_once.min(count)).map(|_| worker()).collect();
    try_join_all(workers).await.map(drop)
}

/// How far each partition is; those that were copied since then begin.
fn entries(
    before: &[PartitionVerification],
    copied: &[CopiedPartition],
    sides: &Sides,
) -> Vec<PartitionVerification> {
    // A partition whose comparison never began may have become comparable since.
    let begun = before.iter().filter(|entry| entry.end.is_some());
    let begun = BTreeMap::from_iter(begun.map(|entry| ((entry.topic.as_str(), entry.partition), entry)));
    let mut entries: Vec<PartitionVerification> = copied
        .iter()
        .map(|copied| {
            let new = || PartitionVerification {
                topic: copied.name.topic.clone(),
                partition: copied.name.partition,
                remote_topic: sides.remote_topic(&copied.name.topic),
                ..PartitionVerification::default()
            };
            begun
                .get(&(copied.name.topic.as_str(), copied.name.partition))
                .map_or_else(new, |entry| (*entry).clone())
        })
        .collect();
    let count = entries.len();
    entries.iter_mut().for_each(|entry| entry.tally.times.share_with(count));
    entries
}

async fn compare_partition(
    work: &Work<'_>,
    copied: &CopiedPartition,
    mut entry: PartitionVerification,
) -> Result<(), VerifyError> {
    let mut tries = 0;
    while !matches!(entry.progress, PartitionProgress::Done | PartitionProgress::NotComparable) {
        let before = entry.next;
        match work.compare(copied, &mut entry).await {
            Ok(()) => {}
            Err(error) if tries == MOST_RETRIES || !error.is_passing() => return Err(error),
            Err(error) => {
                warn!(topic = entry.topic, partition = entry.partition, %error, "verification was interrupted by an error, retrying");
                tries = if entry.next == before { tries + 1 } else { 0 };
                sleep(RETRY_INTERVAL).await;
            }
        }
    }
    Ok(())
}

/// Tries again while a cluster does not answer.
async fn retried<T, F: Future<Output = Result<T, VerifyError>>>(
    attempt: impl Fn() -> F,
) -> Result<T, VerifyError> {
    let mut tries = 0;
    loop {
        match attempt().await {
            Err(error) if tries < MOST_RETRIES && error.is_passing() => {
                warn!(%error, "verification was interrupted by an error, retrying");
                tries += 1;
                sleep(RETRY_INTERVAL).await;
            }
            done => return done,
        }
    }
}

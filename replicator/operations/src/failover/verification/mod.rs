//! Both sides of a flow compared record by record, while it runs.

// Compares both sides all the time.
mod audit;
// The last values of compacted topics.
mod compacted;
// Finds the parts of a partition that cannot be compared.
mod coverage;
// The end of the copy, for drills.
mod copy_end;
// Offsets that precede the offset map.
pub(super) mod earlier_copy;
// Why nothing is compared.
mod error;
// What the target keeps of verifications.
mod kept;
// One side of a partition.
mod log;
// The losses and differences that are open, and how a person accepts them.
mod losses;
// Offsets that belong together.
mod matching_offsets;
// How fast it is read.
mod pace;
// One partition.
mod partition;
// Records that are looked for anywhere in the log of the target.
mod whole_log;
// One verification.
mod run;
// Translated schema ids.
mod schema_ids;
// Both clusters.
mod sides;
// What partitions are compared with.
mod work;

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use strait_failover::verification::{PartitionVerification, Scope, Verification, VerificationState};
use strait_replicator_core::lease::{LeaseTerms, LeaseWatch, ReadTime};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tokio::sync::mpsc;
use tokio::time::sleep;
use tracing::{error, warn};

use super::FailoverContext;
pub use audit::Audits;
pub(super) use audit::{Strays, UncopiedOffsets};
pub use error::VerifyError;
pub(crate) use kept::SUMMARY;
use kept::{Kept, Order};
pub use losses::{Accepted, ListedLoss, Losses};
use run::{Running, Shown, run};

/// Between looks at verifications that this daemon should resume.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// Work that waits for the thread.
const MOST_WAITING: usize = 64;

/// Work for the thread that compares.
type Job = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Verifications of all flows.
#[derive(Clone)]
pub struct Verifications {
    context: FailoverContext,
    pub audits: Audits,
    /// Those that run here, by flow and id.
    running: Arc<Mutex<BTreeMap<(String, String), Running>>>,
    jobs: mpsc::Sender<Job>,
    /// Until the thread takes it.
    waiting: Arc<Mutex<Option<mpsc::Receiver<Job>>>>,
}

impl Verifications {
    pub(super) fn new(context: FailoverContext) -> Self {
        let (jobs, waiting) = mpsc::channel(MOST_WAITING);
        Self {
            audits: Audits::new(context.clone()),
            context,
            running: Arc::default(),
            jobs,
            waiting: Arc::new(Mutex::new(Some(waiting))),
        }
    }

    /// Continues verifications that were begun here before a start, or that another daemon left. Works forever.
    pub(super) async fn run(&self) {
        if let Err(error) = self.start_thread() {
            error!(code = "verification_unavailable", %error, "failed to start the verification thread, so no verification can run until you restart the daemon");
            return std::future::pending().await;
        }
        let mut unchanged = BTreeMap::new();
        loop {
            self.resume(&mut unchanged);
            sleep(LOOK_INTERVAL).await;
        }
    }

    /// One thread compares, and yields between its pieces of work.
    fn start_thread(&self) -> std::io::Result<()> {
        let waiting = self.waiting.lock().unwrap_or_else(PoisonError::into_inner).take();
        let Some(mut waiting) = waiting else { return Ok(()) };
        let audits = self.audits.clone();
        let work = move || async move {
            tokio::task::spawn_local(audits.run());
            while let Some(job) = waiting.recv().await {
                tokio::spawn(job);
            }
        };
        strait_replicator_flow::thread::spawn("verification".to_owned(), &self.context.status, work).map(drop)
    }

    /// `unchanged` has the leases of the verifications that other daemons run.
    fn resume(&self, unchanged: &mut BTreeMap<(String, String), LeaseWatch<Option<Verification>, Instant>>) {
        for flow in self.context.control.applied_flows().flows.iter().map(Flow::id) {
            let kept = self.kept(&flow);
            let orders = kept.orders();
            if let Some((id, order)) = orders.last_key_value() {
                self.context.status.show_verification(self.of_order(&kept, id, order));
            }
            for (id, order) in orders.into_iter().filter(|(_, order)| !order.is_paused) {
                let (place, known) = ((flow.clone(), id.clone()), kept.run(&id));
                let is_over = known.as_ref().is_some_and(|run| {
                    matches!(run.state, VerificationState::Done | VerificationState::Failed)
                });
                if is_over || self.lock().contains_key(&place) {
                    unchanged.remove(&place);
                    continue;
                }
                let is_ours = known.as_ref().is_some_and(|run| run.instance == self.context.instance);
                let read = ReadTime::at(Instant::now());
                let first_seen = || LeaseWatch::new(LeaseTerms::VERIFICATION, known.clone(), read);
                let watch = unchanged.entry(place.clone()).or_insert_with(first_seen);
                watch.observe(known, read);
                if is_ours || watch.is_abandoned() {
                    unchanged.remove(&place);
                    if let Err(error) = self.begin(&kept, &id, &order) {
                        warn!(flow, id, %error, "failed to resume a verification");
                    }
                }
            }
        }
    }

    /// Starts a verification.
    pub async fn start(&self, flow: &str, scope: Scope, author: String) -> Result<Verification, VerifyError> {
        scope.check()?;
        let kept = self.known(flow)?;
        let others = self.list(flow)?;
        if let Some(other) = others.iter().find(|other| other.state == VerificationState::Running) {
            return Err(VerifyError::Busy(other.id.clone()));
        }
        let started_at_ms = unix_ms();
        let id = started_at_ms.to_string();
        let order = Order { scope, author, started_at_ms, is_paused: false };
        kept.write_order(&id, &order).await?;
        kept.remove_old().await?;
        Ok(self.begin(&kept, &id, &order)?.run())
    }

    /// All verifications of a flow, the newest first.
    pub fn list(&self, flow: &str) -> Result<Vec<Verification>, VerifyError> {
        let kept = self.known(flow)?;
        let orders = kept.orders().into_iter().rev();
        Ok(orders.map(|(id, order)| self.of_order(&kept, &id, &order)).collect())
    }

    /// One of them, with its partitions.
    pub fn get(
        &self,
        flow: &str,
        id: &str,
    ) -> Result<(Verification, Vec<PartitionVerification>), VerifyError> {
        let kept = self.known(flow)?;
        let order = kept.order(id).ok_or_else(|| VerifyError::NoVerification(id.to_owned()))?;
        let running = self.lock().get(&(flow.to_owned(), id.to_owned())).cloned();
        let partitions = match running {
            Some(running) => {
                let Shown { partitions, .. } = running.shown();
                partitions
            }
            None => kept.partitions(id)?,
        };
        Ok((self.of_order(&kept, id, &order), partitions))
    }

    /// Pauses a verification, or resumes it where it was.
    pub async fn set_paused(
        &self,
        flow: &str,
        id: &str,
        is_paused: bool,
    ) -> Result<Verification, VerifyError> {
        let kept = self.known(flow)?;
        let order = kept.order(id).ok_or_else(|| VerifyError::NoVerification(id.to_owned()))?;
        let known = self.of_order(&kept, id, &order);
        let is_done = known.state == VerificationState::Done;
        if is_done || order.is_paused == is_paused && known.state != VerificationState::Failed {
            return Ok(known);
        }
        let order = Order { is_paused, ..order };
        kept.write_order(id, &order).await?;
        if !is_paused {
            return Ok(self.begin(&kept, id, &order)?.run());
        }
        Ok(self.of_order(&kept, id, &order))
    }

    /// What is known of a verification that was asked for.
    fn of_order(&self, kept: &Kept, id: &str, order: &Order) -> Verification {
        let running = self.lock().get(&(kept.flow.clone(), id.to_owned())).cloned();
        let mut run = match running {
            Some(running) => running.run(),
            None => kept.run(id).unwrap_or_else(|| self.new_run(kept, id, order)),
        };
        if run.state == VerificationState::Running && order.is_paused {
            run.state = VerificationState::Paused;
        }
        run
    }

    fn new_run(&self, kept: &Kept, id: &str, order: &Order) -> Verification {
        Verification {
            id: id.to_owned(),
            flow: kept.flow.clone(),
            state: VerificationState::Running,
            scope: order.scope.clone(),
            author: order.author.clone(),
            instance: self.context.instance.clone(),
            started_at_ms: order.started_at_ms,
            ..Verification::default()
        }
    }

    /// Continues a verification here.
    fn begin(&self, kept: &Kept, id: &str, order: &Order) -> Result<Running, VerifyError> {
        let place = (kept.flow.clone(), id.to_owned());
        let mut all = self.lock();
        if let Some(running) = all.get(&place) {
            return Ok(running.clone());
        }
        let run_now = Verification {
            state: VerificationState::Running,
            instance: self.context.instance.clone(),
            error: String::new(),
            ..kept.run(id).unwrap_or_else(|| self.new_run(kept, id, order))
        };
        let running = Running::new(run_now, kept.partitions(id)?);
        let (context, kept, started) = (self.context.clone(), kept.clone(), running.clone());
        let (these, of_this) = (self.running.clone(), place.clone());
        let job = async move {
            run(context, kept, started).await;
            these.lock().unwrap_or_else(PoisonError::into_inner).remove(&of_this);
        };
        self.jobs.try_send(Box::pin(job)).map_err(|_| VerifyError::TooMuch)?;
        all.insert(place, running.clone());
        Ok(running)
    }

    fn known(&self, flow: &str) -> Result<Kept, VerifyError> {
        let is_known = self.context.control.flow(flow).is_some();
        is_known.then(|| self.kept(flow)).ok_or_else(|| VerifyError::NoFlow(flow.to_owned()))
    }

    fn kept(&self, flow: &str) -> Kept {
        Kept { control: self.context.control.clone(), flow: flow.to_owned() }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<(String, String), Running>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

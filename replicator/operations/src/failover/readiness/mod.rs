//! Readiness of each flow, evaluated all the time: facts are collected here, and judged by the rules of `strait-failover`.

// One look at a flow.
mod look;
// The clients of a gateway.
mod gateway;
// The members of its groups that do not use it.
mod bypass;
// Connections that all flows share.
mod clusters;
// What the status tells of the copy and of groups.
mod copied;
// What the syncs of ACLs, quotas, users and configs have left unequal.
mod synced;
// Where the logs start.
mod log_starts;
// Groups and quotas that no sync compares.
mod unsynced;
// Accepts differences.
mod accepting;
// Topics of both sides, with their replicas and configs.
mod topics;
// Whether the source has the topics that the flow asks for.
mod selection;
// Topics that producers have created under their old names.
mod stranded;
// ACLs that applications need at the target, and topics that no ACL closes.
mod acls;
// Schemas.
mod schemas;
// Disks and clocks of brokers.
mod brokers;
// Certificates and tokens.
mod credentials;
// Transactions that earlier versions have left open.
mod open_transactions;
// Whether a flow in the other direction can run.
mod reverse;
// What would have been lost, over a day.
mod history;
// What workers tell each other.
mod worker_reports;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use strait_failover::coverage::Coverage;
use strait_failover::readiness::{LossEstimate, Readiness, RpoSample, WorkerReadiness};
use strait_health::ShardFacts;
use strait_replicator_core::selection::IdlePattern;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;

use super::FailoverContext;
use super::verification::Audits;
use super::way_back::with_moved_topics;
use crate::control::ControlError;
pub(super) use clusters::Clusters;
use credentials::CheckedCredentials;
use history::KeptHistory;
use look::{Looker, Occasion};
use strait_failover::readiness::facts::{CopyFacts, SelectionFacts};
pub(super) use topics::{config_policy, read_configs};
pub use worker_reports::OtherWorkers;

/// Flows begin to copy before they are looked at.
const FIRST_PAUSE: Duration = Duration::from_secs(3);
/// Between looks at a flow.
const INTERVAL: Duration = Duration::from_secs(10);
/// Many partitions cost no more than few: for each this number of them looks are a second further apart.
const PARTITIONS_PER_SECOND: usize = 2_000;
/// A check that got worse is looked at again before that is shown: elections and restarts pass.
const SECOND_LOOK: Duration = Duration::from_secs(3);

/// What was found last, by flow.
#[derive(Clone)]
pub struct Evaluations {
    context: FailoverContext,
    audits: Audits,
    clusters: Clusters,
    credentials: CheckedCredentials,
    flows: Arc<Mutex<BTreeMap<String, Arc<Evaluated>>>>,
}

/// One flow.
#[derive(Default)]
struct Evaluated {
    latest: Mutex<Option<Checked>>,
    history: Mutex<KeptHistory>,
    /// As of the last look at which the source answered.
    idle_patterns: Mutex<Vec<IdlePattern>>,
    stranded_topics: Mutex<Vec<String>>,
    selection: Mutex<selection::CompiledSelection>,
    /// Who looks at the flow; one at a time.
    looker: tokio::sync::Mutex<Looker>,
}

/// The result of one look, and the shards that ran here when it began.
#[derive(Clone)]
struct Checked {
    own: WorkerReadiness,
    shards: Coverage,
}

/// Why a flow is not evaluated.
#[derive(Debug, thiserror::Error)]
pub enum EvaluateError {
    #[error("there is no flow `{0}`")]
    NoFlow(String),
}

fn lock<T>(of: &Mutex<T>) -> MutexGuard<'_, T> {
    of.lock().unwrap_or_else(PoisonError::into_inner)
}

fn longest(one: Option<f64>, other: Option<f64>) -> Option<f64> {
    one.into_iter().chain(other).reduce(f64::max)
}

impl Evaluations {
    pub(super) fn new(context: FailoverContext, audits: Audits) -> Self {
        let clusters = Clusters::new(context.clone());
        Self { context, audits, clusters, credentials: CheckedCredentials::default(), flows: Arc::default() }
    }

    /// What was found last, here and by the flow's other workers; nothing before the first look.
    pub fn latest(&self, flow: &str) -> Option<Readiness> {
        Some(self.of_whole_flow(&self.checked(flow)?))
    }

    /// The same of all flows.
    pub fn all(&self) -> Vec<Readiness> {
        let flows = Vec::from_iter(lock(&self.flows).keys().cloned());
        flows.iter().filter_map(|flow| self.latest(flow)).collect()
    }

    /// What was found last in this daemon's own shards.
    pub fn latest_here(&self, flow: &str) -> Option<Readiness> {
        Some(self.checked(flow)?.own.readiness)
    }

    /// `None` unless other workers should be copying a part of the flow.
    pub fn other_workers(&self, flow: &str) -> Option<OtherWorkers> {
        let mut others = worker_reports::read(&self.context, flow)?;
        others.is_whole &= self.checked(flow).is_some_and(|checked| self.is_current(&checked));
        Some(others)
    }

    /// For how long the shards that no worker reports may have stood still, if the flow's source is lost too.
    pub fn unreported_seconds(&self, flow: &str) -> Option<f64> {
        let seconds = self.seconds_since_proof(flow)?;
        (!self.others_beside(&self.checked(flow)?)?.is_whole).then_some(seconds)
    }

    /// The RPO of the whole flow, given that of this daemon's `own` shards.
    pub fn rpo_seconds(&self, flow: &str, own: Option<f64>) -> Option<f64> {
        match self.checked(flow) {
            Some(checked) if let Some(others) = self.others_beside(&checked) => {
                longest(Some(self.combined(&checked, &others).loss.seconds?), own)
            }
            None if self.other_workers(flow).is_some() => None,
            _ => own,
        }
    }

    /// Tells the other workers these facts about this worker's shards, and their readiness.
    pub async fn report(&self, flow: &Flow, facts: ShardFacts) -> Result<(), ControlError> {
        let checked = self.checked(&flow.id()).filter(|checked| self.is_current(checked));
        worker_reports::write(&self.context, flow, facts, checked.map(|checked| checked.own)).await
    }

    /// The time until the next [report](Self::report) is due.
    pub fn report_interval(&self, flow: &Flow) -> Duration {
        worker_reports::interval(&self.context, flow)
    }

    /// The patterns of a flow that matched no topic at the last look.
    pub fn idle_patterns(&self, flow: &Flow) -> Vec<IdlePattern> {
        let known = lock(&self.flows).get(&flow.id()).cloned();
        let found = known.into_iter().flat_map(|known| lock(&known.idle_patterns).clone());
        found.filter(|idle| flow.topics.iter().any(|pattern| pattern.contains(&idle.pattern))).collect()
    }

    /// The topics that producers had created under their old names at the last look, each with the reason why it has no copy.
    pub fn stranded_topics(&self, flow: &Flow) -> Vec<(String, &'static str)> {
        let known = lock(&self.flows).get(&flow.id()).cloned();
        known
            .into_iter()
            .flat_map(|known| lock(&known.stranded_topics).clone())
            .map(|topic| (topic, SelectionFacts::STRANDED))
            .collect()
    }

    /// Those of the source's `topics` whose clients have moved to the flow's target.
    pub fn moved_along(&self, flow: &Flow, topics: &[&String]) -> Vec<String> {
        let wanted = self.context.control.wanted(&flow.id());
        let known = lock(&self.flows).get(&flow.id()).cloned();
        let Some(known) =
            known.filter(|_| !wanted.is_derived && (wanted.is_held || !wanted.at_target.is_empty()))
        else {
            return Vec::new();
        };
        let (mut compiled, split) = (lock(&known.selection), wanted.split());
        let Ok(selection) = compiled.of(&with_moved_topics(flow.clone())) else { return Vec::new() };
        let moved = topics.iter().filter(|topic| {
            selection.moves(topic) && split.as_ref().is_none_or(|moved| moved.contains(topic))
        });
        moved.copied().cloned().collect()
    }

    /// Looks again. Clusters that do not answer are waited for some seconds, and then are not known.
    pub async fn evaluate(&self, flow: &str) -> Result<Readiness, EvaluateError> {
        let known = self.of_flow(flow).ok_or_else(|| EvaluateError::NoFlow(flow.to_owned()))?;
        let checked = self
            .look(flow, &known, Occasion::Request)
            .await
            .ok_or_else(|| EvaluateError::NoFlow(flow.to_owned()))?;
        let readiness = self.of_whole_flow(&checked);
        *lock(&known.latest) = Some(checked);
        Ok(readiness)
    }

    /// The last look may date from before the source was lost, and a failover cannot wait for another. This brings the loss of that look up
    /// to date from the status alone.
    pub(super) fn renew_loss(&self, flow: &Flow) {
        let (known, status) =
            (lock(&self.flows).get(&flow.id()).cloned(), self.context.status.flow(&flow.id()));
        let Some((known, status)) = known.zip(status.filter(|status| !status.is_resting())) else { return };
        let mut own_topics = Vec::from_iter(copied::copied_topics(&status).into_keys());
        match lock(&known.selection).of(&with_moved_topics(flow.clone())) {
            Ok(selection) => own_topics.retain(|topic| !selection.is_of_applications(topic)),
            Err(_) => return,
        }
        let loss = LossEstimate::of(&CopyFacts {
            own_topics,
            ..copied::copy_facts(status, &known.history, unix_ms())
        });
        if let Some(checked) = lock(&known.latest)
            .as_mut()
            .filter(|checked| checked.own.has_partitions && loss.records.is_some())
        {
            checked.own.readiness.loss = loss;
        }
    }

    /// Why a planned move is refused, by a look that begins now. As in the regular looks, a failure that is new needs a second one.
    pub(super) async fn refusal(&self, flow: &str, is_drill: bool) -> Result<Option<String>, EvaluateError> {
        let was_ready = self.latest(flow).is_some_and(|before| before.refusal(is_drill).is_none());
        let refusal = self.evaluate(flow).await?.refusal(is_drill);
        if refusal.is_none() || !was_ready {
            return Ok(refusal);
        }
        tokio::time::sleep(SECOND_LOOK).await;
        Ok(self.evaluate(flow).await?.refusal(is_drill))
    }

    /// Looks at a flow that has just started. A failure may still pass, so it is left to the regular looks.
    pub(super) async fn show_if_ready(&self, flow: &str) {
        if let Some(known) = self.of_flow(flow).filter(|_| self.context.status.runs_here(flow))
            && let Some(checked) = self
                .look(flow, &known, Occasion::Periodic)
                .await
                .filter(|checked| checked.own.readiness.is_ready)
        {
            *lock(&known.latest) = Some(checked);
        }
    }

    /// What a failover would have lost in each minute of the last day, the oldest first.
    pub fn rpo_history(&self, flow: &str) -> Vec<RpoSample> {
        let known = lock(&self.flows).get(flow).cloned();
        known.map(|known| lock(&known.history).samples(unix_ms())).unwrap_or_default()
    }

    /// Works forever.
    pub(super) async fn run(&self) {
        let mut monitored = self.context.control.monitored();
        loop {
            let ids: Vec<String> = monitored.borrow_and_update().flows.iter().map(Flow::id).collect();
            lock(&self.flows).retain(|id, _| ids.contains(id));
            let all = join_all(ids.iter().map(|id| self.follow(id)));
            tokio::select! {
                _ = all => std::future::pending().await,
                changed = monitored.changed() => if changed.is_err() {
                    std::future::pending().await
                },
            }
        }
    }

    /// What is known of a flow that there is.
    fn of_flow(&self, id: &str) -> Option<Arc<Evaluated>> {
        self.context.control.flow(id)?;
        Some(lock(&self.flows).entry(id.to_owned()).or_default().clone())
    }

    /// Looks at a flow, and writes down what would be lost, forever.
    async fn follow(&self, id: &str) {
        let Some(known) = self.of_flow(id) else { return std::future::pending().await };
        let looking = async {
            tokio::time::sleep(FIRST_PAUSE).await;
            loop {
                self.renew(id, &known).await;
                let partitions = lock(&known.history).partitions;
                // The verdict is unknown until the next look.
                let is_pending = lock(&known.latest).as_ref().is_some_and(|checked| {
                    checked.own.readiness.differences.iter().any(|one| one.awaits_comparison())
                });
                let pause = if is_pending { SECOND_LOOK } else { INTERVAL };
                tokio::time::sleep(pause + Duration::from_secs((partitions / PARTITIONS_PER_SECOND) as u64))
                    .await;
            }
        };
        tokio::join!(looking, history::keep(&self.context, id, &known.history));
    }

    async fn renew(&self, id: &str, known: &Evaluated) {
        let Some(first) = self.look(id, known, Occasion::Periodic).await else { return };
        let before = lock(&known.latest).clone().map(|checked| checked.own.readiness);
        let is_news = match &before {
            Some(before) => first.own.readiness.is_worse_than(before),
            None => !first.own.readiness.is_ready,
        };
        let shown = if is_news {
            tokio::time::sleep(SECOND_LOOK).await;
            let Some(mut second) = self.look(id, known, Occasion::Periodic).await else { return };
            if let Some(before) = &before {
                second.own.readiness = first.own.readiness.confirmed_by(second.own.readiness, before);
            }
            second
        } else {
            first
        };
        *lock(&known.latest) = Some(shown);
    }

    async fn look(&self, id: &str, known: &Evaluated, occasion: Occasion) -> Option<Checked> {
        let mut looker = known.looker.lock().await;
        let shards = worker_reports::own_shards(&self.context, id);
        let facts = Box::pin(looker.look(self, id, &known.history, occasion)).await?;
        if let Ok(selection) = &facts.selection {
            lock(&known.idle_patterns).clone_from(&selection.idle_patterns);
            lock(&known.stranded_topics).clone_from(&selection.stranded_topics);
        }
        let mut own = WorkerReadiness::new(self.context.instance.clone(), Readiness::of(&facts));
        own.has_shards = self.context.status.runs_here(id);
        own.has_partitions = facts.copy.has_application_topics && self.context.status.has_partitions(id);
        own.has_first_shard = !facts.is_synced_elsewhere;
        let checked = Checked { own, shards };
        let (whole, has_all_shards) = match self.others_beside(&checked) {
            Some(others) => (self.combined(&checked, &others), others.is_whole),
            None => (checked.own.readiness.clone(), true),
        };
        lock(&known.history).add(&whole, &checked.own.readiness, has_all_shards);
        if has_all_shards {
            history::summarize(&self.context, &facts, &whole, &known.history);
        }
        Some(checked)
    }

    fn checked(&self, flow: &str) -> Option<Checked> {
        let known = lock(&self.flows).get(flow).cloned()?;
        lock(&known.latest).clone()
    }

    /// Whether this daemon still runs the shards that it has checked, and no others.
    fn is_current(&self, checked: &Checked) -> bool {
        checked.shards == worker_reports::own_shards(&self.context, &checked.own.readiness.flow)
    }

    /// What is known of the shards that a check has left out. `None` if it has left out none.
    fn others_beside(&self, checked: &Checked) -> Option<OtherWorkers> {
        let id = &checked.own.readiness.flow;
        let Some(mut others) = worker_reports::read(&self.context, id) else {
            // This daemon has taken the other shards over, but they have not started, or had not when it checked.
            let runs = self.context.applied_flow(id).is_some_and(|flow| !flow.paused);
            return (runs && checked.shards.is_partial()).then(OtherWorkers::default);
        };
        others.is_whole &= self.is_current(checked);
        Some(others)
    }

    fn of_whole_flow(&self, checked: &Checked) -> Readiness {
        let others = self.others_beside(checked);
        others.map_or_else(|| checked.own.readiness.clone(), |others| self.combined(checked, &others))
    }

    fn combined(&self, checked: &Checked, others: &OtherWorkers) -> Readiness {
        let mut whole = checked.own.with_others(&others.readiness, others.is_whole);
        if !others.is_whole {
            whole.loss.seconds = longest(whole.loss.seconds, self.seconds_since_proof(&whole.flow));
        }
        whole
    }

    /// `None` while the source answers, because the lag can then still be measured.
    fn seconds_since_proof(&self, id: &str) -> Option<f64> {
        self.context.status.cluster_failure(&self.context.applied_flow(id)?.source)?;
        let known = lock(&self.flows).get(id).cloned()?;
        let proven_at_ms = lock(&known.history).proven_at_ms()?;
        Some(unix_ms().saturating_sub(proven_at_ms).max(0) as f64 / 1_000.0)
    }
}

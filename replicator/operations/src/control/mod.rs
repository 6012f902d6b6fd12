//! Changes of flows while they run. The configuration file is the baseline; what a person changes is kept in the state topic of the
//! flow's target, from where each daemon takes it, so that it survives restarts and one call reaches all workers.

// Who changed what.
mod audit;
// What each flow is to run on.
mod desired;
// What is kept beside settings.
mod documents;
// Where the stored changes differ from the file.
mod drift;
// What the moves of earlier releases stored.
mod earlier;
// Changes that a person makes.
mod edit;
// Which stored changes are in force.
mod effective;
// Differences of two configurations outside their flows.
mod file_changes;
// Flows with their shards, by target.
mod flow_set;
// The records of gateways.
mod gateway_records;
// The changes of each cluster as they were last read, in the cache.
mod last_changes;
// The ledgers, and losses that a person accepts.
mod ledger;
// The names and offsets that moved clients depend on.
mod moved_names;
// Documents that are read often.
mod parsed;
// Pauses with an end, and pauses that the target can't store yet.
mod pause;
// When a pause ends.
mod pause_end;
// What a change does.
mod plan;
// The configuration read again.
mod reload;
// Remote topics that are deleted, to copy them again or for good.
mod remote_topics;
// Where the clients of each pair work.
mod placements;
// Pairs that have lost a cluster for good.
mod retired;
// Running all shards of a target.
mod run_all;
// The copy of a flow's changes that its source keeps.
mod spare_changes;
// Changes in the state topic.
mod state;
// The flow that copies back.
pub(crate) mod way_back;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use strait_failover::gateways::Records;
use strait_failover::placement::earlier::Stored;
use strait_failover::placement::{Placement, Wanted};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::configuration::{Configuration, Problem};
use strait_replicator_flow::flow::{FlowRegistry, Monitored, OwnerLiveness};
use strait_replicator_flow::last_failure::LastFailure;
use strait_replicator_flow::status::DaemonStatus;
use tokio::sync::{broadcast, watch};
use tokio::time::{sleep, timeout};
use tracing::warn;

pub use audit::AuditLog;
pub use desired::DesiredFlow;
use desired::SettingsOfFlows;
pub(crate) use documents::Document;
pub use drift::{Drift, Override, OverrideKind};
pub use edit::{Author, Edit, How, PartitionEdit, ResetTo, tag_of};
pub use file_changes::{ChangedKey, Effect, values_outside_flows};
use flow_set::FlowSet;
pub use flow_set::{Common, Parts};
pub use pause_end::PauseEnd;
pub(crate) use placements::{OPERATION, SWITCH_POINT, WAITING};
pub use plan::{Change, PartitionChange};
pub use reload::{Reload, Reloaded};
pub use remote_topics::{DeletedTopic, Rescue};
pub(crate) use remote_topics::{
    PlannedRecopy, Sides, advice_if_move_is_stuck, delete as delete_remote_topic,
};
pub use run_all::run_all;
use state::{KeptSettings, SettingsError};
use strait_failover::operation::Operation;

/// Between looks at what others changed.
const FOLLOW_INTERVAL: Duration = Duration::from_millis(500);
/// The same at a cluster that no flow writes to: somebody may create one.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);
/// Between writes of the audit log, at least: a burst of calls is one batch.
const AUDIT_LINGER: Duration = Duration::from_millis(100);
/// For the last write of the audit log at a shutdown.
const AUDIT_FLUSH_LIMIT: Duration = Duration::from_secs(1);
/// Changes that somebody who follows them may be behind.
const FOLLOWED_CHANGES: usize = 64;

/// Why nothing was changed.
#[derive(Debug, thiserror::Error)]
pub enum ControlError {
    #[error("there is no flow `{0}`")]
    NoFlow(String),
    #[error("flow `{0}` already exists")]
    Exists(String),
    #[error("{}", told(.0))]
    Settings(Vec<Problem>),
    #[error("{0}")]
    Configuration(String),
    #[error(
        "the flow was changed meanwhile, and its ETag is now {0}; review the flow's current settings and try again"
    )]
    Outdated(String),
    /// The request is valid, but not in the present state.
    #[error("{0}")]
    Conflict(String),
    #[error("{0}")]
    NoTopic(String),
    /// A change of several steps has stopped before its end.
    #[error("{0}")]
    Unfinished(String),
    #[error("target {alias}: {source}")]
    Target { alias: String, source: SettingsError },
    #[error("source {alias}: {reason}")]
    Source { alias: String, reason: String },
}

/// Problems as one line.
pub fn told(problems: &[Problem]) -> String {
    let problems = problems.iter().map(|problem| {
        let Problem { key, value, allowed, .. } = problem;
        format!("{key} = {value}: expected {allowed}")
    });
    problems.collect::<Vec<_>>().join("; ")
}

/// Changes flows, and keeps them as they are to be.
#[derive(Clone)]
pub struct Control(Arc<Inner>);

struct Inner {
    known: Mutex<Known>,
    /// By alias; who changes a flow waits for a look at its target.
    kept: Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<KeptSettings>>>>,
    monitored: watch::Sender<Arc<Monitored>>,
    reload: Option<Reload>,
    /// Changes made here, for those who follow them.
    changed: broadcast::Sender<Change>,
}

struct Known {
    configuration: Configuration,
    /// What targets keep, as it was read last.
    changes: BTreeMap<String, SettingsOfFlows>,
    /// By alias and owner.
    gateways: BTreeMap<String, BTreeMap<String, Records>>,
    /// By alias.
    ledgers: BTreeMap<String, ledger::Entries>,
    operations: parsed::Parsed<Operation>,
    stored_placements: parsed::Parsed<Stored>,
    remembered: documents::Remembered,
    /// From the cache, for targets that have not been read since the start.
    last_changes: BTreeMap<String, SettingsOfFlows>,
    /// Pauses that are in force here although their targets have not stored them yet.
    unstored_pauses: BTreeMap<String, SettingsOfFlows>,
    /// Clusters that have failed to answer at some time.
    failed_reads: BTreeSet<String>,
    /// By pair: the newest placement that was ever read.
    newest: BTreeMap<String, Placement>,
    /// The same together with those that are converted from an earlier release.
    placements: desired::Placements,
    /// What they mean for both directions of each flow.
    applied: BTreeMap<String, Wanted>,
    /// The derived flows without the changes of users.
    derived: BTreeMap<String, Flow>,
    /// The file takes precedence over changes by REST.
    file_wins: bool,
    flows: FlowSet,
    said: BTreeMap<String, String>,
}

impl Known {
    fn set_changes(&mut self, alias: &str, settings: SettingsOfFlows) {
        self.operations.take_in(alias, &settings);
        self.stored_placements.take_in(alias, &settings);
        self.forget_changed_documents(alias, &settings);
        self.changes.insert(alias.to_owned(), settings);
        self.update_placements();
    }
}

impl Control {
    pub fn new(configuration: Configuration, common: Common, reload: Option<Reload>) -> Self {
        let known = Known {
            last_changes: last_changes::load(common.store.as_ref(), &configuration),
            configuration,
            changes: BTreeMap::new(),
            gateways: BTreeMap::new(),
            ledgers: BTreeMap::new(),
            operations: parsed::Parsed::new(OPERATION),
            stored_placements: parsed::Parsed::new(placements::STORED),
            remembered: documents::Remembered::new(),
            unstored_pauses: BTreeMap::new(),
            failed_reads: BTreeSet::new(),
            newest: BTreeMap::new(),
            placements: BTreeMap::new(),
            applied: BTreeMap::new(),
            derived: BTreeMap::new(),
            file_wins: common.file_wins,
            flows: FlowSet::new(common),
            said: BTreeMap::new(),
        };
        let control = Self(Arc::new(Inner {
            known: Mutex::new(known),
            kept: Mutex::default(),
            monitored: watch::Sender::default(),
            reload,
            changed: broadcast::Sender::new(FOLLOWED_CHANGES),
        }));
        control.apply(&mut control.known());
        control
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes of flows that are made here from now on.
    pub fn changes(&self) -> broadcast::Receiver<Change> {
        self.0.changed.subscribe()
    }

    /// What the monitor watches.
    pub fn monitored(&self) -> watch::Receiver<Arc<Monitored>> {
        self.0.monitored.subscribe()
    }

    /// All flows as they were applied last, for who looks at them often.
    pub(crate) fn applied_flows(&self) -> Arc<Monitored> {
        self.0.monitored.borrow().clone()
    }

    /// Targets of flows, each with the shards to run.
    pub fn targets(&self) -> Vec<(String, watch::Receiver<Arc<Parts>>, OwnerLiveness)> {
        let known = self.known();
        let targets = known.flows.targets.iter();
        targets
            .map(|(alias, target)| (alias.clone(), target.parts.subscribe(), target.liveness.clone()))
            .collect()
    }

    pub fn configuration(&self) -> Configuration {
        self.known().configuration.clone()
    }

    /// A flow as it is to run.
    pub fn flow(&self, id: &str) -> Option<DesiredFlow> {
        self.known().desired().remove(id)
    }

    /// All flows as they are to run.
    pub fn flows(&self) -> BTreeMap<String, DesiredFlow> {
        self.known().desired()
    }

    fn status(&self) -> DaemonStatus {
        self.known().flows.common.status.clone()
    }

    fn registry(&self) -> FlowRegistry {
        self.known().flows.common.registry.clone()
    }

    /// Makes all flows what file and changes say.
    fn apply(&self, known: &mut Known) {
        let flows = known.desired();
        for (id, flow) in &flows {
            let problems = told(&flow.problems);
            if known.said.insert(id.clone(), problems.clone()).unwrap_or_default() != problems
                && !problems.is_empty()
            {
                warn!(
                    flow = id,
                    problems,
                    "some changes made through the REST API are invalid in combination with the configuration file, so this flow ignores \
                     those changes"
                );
            }
        }
        let unborn = flows.values().map(|desired| (desired.flow.reversed().id(), desired.opposite.clone()));
        known.applied =
            unborn.chain(flows.iter().map(|(id, desired)| (id.clone(), desired.wanted.clone()))).collect();
        known.derived =
            flows.iter().filter_map(|(id, desired)| Some((id.clone(), desired.derived.clone()?))).collect();
        let Known { configuration, changes, failed_reads, flows: set, .. } = known;
        // If the target was rebuilt, only the source knows that a move holds the flow.
        set.become_like(configuration, &flows, |flow| {
            changes.contains_key(&flow.target)
                && (changes.contains_key(&flow.source) || failed_reads.contains(&flow.source))
        });
        for (id, desired) in &flows {
            let until_ms = known.pause_end(&desired.flow).map(|end| end.until_ms);
            known.flows.common.status.update(id, |shown| shown.paused_until_ms = until_ms);
        }
        let flows = flows.into_values().map(|desired| desired.flow).collect();
        let monitored = Arc::new(Monitored { clusters: known.configuration.clusters.clone(), flows });
        self.0.monitored.send_if_modified(|known| {
            let is_changed = **known != *monitored;
            *known = monitored;
            is_changed
        });
    }

    /// Takes in what a target keeps.
    fn take_in(&self, alias: &str, settings: SettingsOfFlows) {
        let mut known = self.known();
        if known.changes.get(alias) != Some(&settings) {
            last_changes::save(&known, alias, &settings);
            let is_first_read = !known.changes.contains_key(alias);
            known.set_changes(alias, settings);
            self.apply(&mut known);
            if is_first_read {
                known.log_overrides(Some(alias));
            }
        }
    }

    fn take_in_gateways(&self, alias: &str, kept: &KeptSettings) {
        let mut known = self.known();
        let records = known.gateways.entry(alias.to_owned()).or_default();
        *records = kept.gateway_records(records);
    }

    /// Reads a cluster and takes in what it keeps. Most reads find nothing new, and then copy no documents.
    async fn read_and_take_in(&self, alias: &str, kept: &mut KeptSettings) -> Result<(), SettingsError> {
        kept.follow().await?;
        self.take_in_gateways(alias, kept);
        self.take_in_ledgers(alias, kept);
        let is_known = self.known().changes.get(alias).is_some_and(|known| kept.has_settings(known));
        if !is_known {
            self.take_in(alias, kept.settings());
        }
        Ok(())
    }

    fn kept(&self, alias: &str) -> Option<Arc<tokio::sync::Mutex<KeptSettings>>> {
        let known = self.known();
        let cluster = known.configuration.clusters.get(alias)?;
        let mut kept = self.0.kept.lock().unwrap_or_else(PoisonError::into_inner);
        let made = kept.entry(alias.to_owned()).or_insert_with(|| {
            let factor = known.configuration.replication_factor_at(alias);
            let store = known.flows.common.store.clone();
            let of_file = known.configuration.flows.clone();
            Arc::new(tokio::sync::Mutex::new(KeptSettings::new(cluster.clone(), factor, store, of_file)))
        });
        Some(made.clone())
    }

    /// Connections to clusters that are reached in another way now are reopened.
    fn forget_clusters(&self, known: &Known) {
        let clusters = &known.configuration.clusters;
        let mut kept = self.0.kept.lock().unwrap_or_else(PoisonError::into_inner);
        kept.retain(|alias, kept| {
            let is_same = |kept: &KeptSettings| clusters.get(alias) == Some(kept.cluster());
            kept.try_lock().is_ok_and(|kept| is_same(&kept))
        });
    }

    /// Aliases of all clusters.
    pub fn clusters(&self) -> Vec<String> {
        self.known().configuration.clusters.keys().cloned().collect()
    }

    /// Whether a flow writes to a cluster, or did until it was deleted.
    fn is_target(&self, alias: &str) -> bool {
        self.known().flows.targets.contains_key(alias)
    }

    /// Follows what others change at a cluster and stores the audit log there, until the configuration no longer has it.
    pub async fn follow(self, alias: String, audit: AuditLog) {
        let (mut read_failure, mut audit_failure) = (LastFailure::default(), LastFailure::default());
        let mut calls = audit.calls();
        while let Some(kept) = self.kept(&alias) {
            let is_read = self.read_changes(&alias, &mut *kept.lock().await, &mut read_failure).await;
            if !self.is_target(&alias) {
                // A call may create the first flow to it.
                drop(timeout(IDLE_INTERVAL, self.monitored().changed()).await);
                continue;
            }
            if is_read {
                match audit.sync(&alias, &mut *kept.lock().await).await {
                    Ok(()) => _ = audit_failure.end(),
                    Err(error) => {
                        if let Some(error) = audit_failure.news(&error) {
                            warn!(
                                target = alias,
                                error, "failed to store the audit log at the target, retrying"
                            );
                        }
                    }
                }
            }
            drop(tokio::join!(sleep(AUDIT_LINGER), timeout(FOLLOW_INTERVAL, calls.changed())));
        }
    }

    /// Applies what is new at a cluster; false if it can't be read.
    async fn read_changes(
        &self,
        alias: &str,
        kept: &mut KeptSettings,
        last_failure: &mut LastFailure,
    ) -> bool {
        let Err(error) = self.read_target(alias, kept).await else {
            last_failure.end();
            return true;
        };
        let unreadable = error.unreadable();
        {
            let mut known = self.known();
            if known.failed_reads.insert(alias.to_owned()) {
                self.apply(&mut known);
            }
            known.flows.set_unreadable(alias, &unreadable);
        }
        // A cluster that is only a source need not let Strait see a state topic.
        if (self.is_target(alias) || !unreadable.is_unauthorized)
            && let Some(error) = last_failure.news(&error)
        {
            warn!(
                cluster = alias,
                error, "failed to read the flow changes that are stored on this cluster, retrying"
            );
        }
        false
    }

    /// Stores the last entries of the audit log before the process ends.
    pub async fn flush_audit(&self, audit: &AuditLog) {
        let flush = async |alias: String| {
            let Some(kept) = self.kept(&alias) else { return };
            drop(
                timeout(AUDIT_FLUSH_LIMIT, async { audit.sync(&alias, &mut *kept.lock().await).await }).await,
            );
            if audit.is_pending(&alias) {
                warn!(target = alias, "failed to store the last audit entries at this target");
            }
        };
        let pending =
            self.clusters().into_iter().filter(|alias| self.is_target(alias) && audit.is_pending(alias));
        join_all(pending.map(flush)).await;
    }
}

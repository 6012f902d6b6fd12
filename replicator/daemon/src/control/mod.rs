//! Changes of flows while they run. The configuration file is the baseline; what a person changes is kept in the state topic of the
//! flow's target, from where each daemon takes it, so that it survives restarts and one call reaches all workers.

// What each flow is to run on.
mod desired;
// What is kept beside settings.
mod documents;
// Changes that a person makes.
mod edit;
// Flows with their shards, by target.
mod flow_set;
// What a change does.
mod plan;
// The configuration read again.
mod reload;
// Running all shards of a target.
mod run_all;
// Changes in the state topic.
mod state;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{broadcast, watch};
use tracing::warn;

use crate::configuration::{Configuration, Problem};
use crate::flow::{FlowRegistry, Monitored, OwnerLiveness};
use crate::last_failure::LastFailure;
use crate::status::DaemonStatus;
pub(crate) use desired::DesiredFlow;
use desired::{SettingsOfFlows, desired};
pub(crate) use edit::{Author, Edit, How, PartitionEdit, ResetTo, tag_of};
use flow_set::FlowSet;
pub(crate) use flow_set::{Common, Parts};
pub(crate) use plan::{Change, PartitionChange};
pub use reload::Reload;
pub(crate) use run_all::run_all;
use state::{KeptSettings, SettingsError};

/// Between looks at what others changed.
const FOLLOW_INTERVAL: Duration = Duration::from_millis(500);
/// The same at a cluster that no flow writes to: somebody may create one.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);
/// Changes that somebody who follows them may be behind.
const FOLLOWED_CHANGES: usize = 64;

/// Why nothing was changed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ControlError {
    #[error("there is no flow `{0}`")]
    NoFlow(String),
    #[error("flow `{0}` already exists")]
    Exists(String),
    #[error("{}", told(.0))]
    Settings(Vec<Problem>),
    #[error("{0}")]
    Configuration(String),
    #[error("the flow was changed meanwhile: its settings have the tag {0}")]
    Outdated(String),
    #[error("target {alias}: {source}")]
    Target { alias: String, source: SettingsError },
    #[error("source {alias}: {reason}")]
    Source { alias: String, reason: String },
}

/// Problems as one line.
pub(crate) fn told(problems: &[Problem]) -> String {
    let problems = problems.iter().map(|problem| {
        let Problem { key, value, allowed, .. } = problem;
        format!("{key} = {value}: expected {allowed}")
    });
    problems.collect::<Vec<_>>().join("; ")
}

/// Changes flows, and keeps them as they are to be.
#[derive(Clone)]
pub(crate) struct Control(Arc<Inner>);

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
    flows: FlowSet,
    said: BTreeMap<String, String>,
}

impl Control {
    pub(crate) fn new(configuration: Configuration, common: Common, reload: Option<Reload>) -> Self {
        let flows = FlowSet::new(common);
        let known = Known { configuration, changes: BTreeMap::new(), flows, said: BTreeMap::new() };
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
    pub(crate) fn changes(&self) -> broadcast::Receiver<Change> {
        self.0.changed.subscribe()
    }

    /// What the monitor watches.
    pub(crate) fn monitored(&self) -> watch::Receiver<Arc<Monitored>> {
        self.0.monitored.subscribe()
    }

    /// All flows as they were applied last, for who looks at them often.
    pub(crate) fn applied_flows(&self) -> Arc<Monitored> {
        self.0.monitored.borrow().clone()
    }

    /// Targets of flows, each with the shards to run.
    pub(crate) fn targets(&self) -> Vec<(String, watch::Receiver<Arc<Parts>>, OwnerLiveness)> {
        let known = self.known();
        let targets = known.flows.targets.iter();
        targets
            .map(|(alias, target)| (alias.clone(), target.parts.subscribe(), target.liveness.clone()))
            .collect()
    }

    pub(crate) fn configuration(&self) -> Configuration {
        self.known().configuration.clone()
    }

    /// A flow as it is to run.
    pub(crate) fn flow(&self, id: &str) -> Option<DesiredFlow> {
        let known = self.known();
        desired(&known.configuration, &known.changes).remove(id)
    }

    /// All flows as they are to run.
    pub(crate) fn flows(&self) -> BTreeMap<String, DesiredFlow> {
        let known = self.known();
        desired(&known.configuration, &known.changes)
    }

    fn status(&self) -> DaemonStatus {
        self.known().flows.common.status.clone()
    }

    fn registry(&self) -> FlowRegistry {
        self.known().flows.common.registry.clone()
    }

    /// Makes all flows what file and changes say.
    fn apply(&self, known: &mut Known) {
        let flows = desired(&known.configuration, &known.changes);
        for (id, flow) in &flows {
            let problems = told(&flow.problems);
            if known.said.insert(id.clone(), problems.clone()).unwrap_or_default() != problems
                && !problems.is_empty()
            {
                warn!(
                    flow = id,
                    problems, "stored changes of the flow can't be used with this configuration"
                );
            }
        }
        let Known { configuration, changes, flows: set, .. } = known;
        set.become_like(configuration, &flows, |target| changes.contains_key(target));
        let flows = flows.into_values().map(|desired| desired.flow).collect();
        let monitored = Arc::new(Monitored { clusters: configuration.clusters.clone(), flows });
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
            known.changes.insert(alias.to_owned(), settings);
            self.apply(&mut known);
        }
    }

    fn kept(&self, alias: &str) -> Option<Arc<tokio::sync::Mutex<KeptSettings>>> {
        let known = self.known();
        let cluster = known.configuration.clusters.get(alias)?;
        let mut kept = self.0.kept.lock().unwrap_or_else(PoisonError::into_inner);
        let made = kept.entry(alias.to_owned()).or_insert_with(|| {
            let factor = known.configuration.replication_factor_at(alias);
            let store = known.flows.common.store.clone();
            Arc::new(tokio::sync::Mutex::new(KeptSettings::new(cluster.clone(), factor, store)))
        });
        Some(made.clone())
    }

    /// Connections to clusters that are reached in another way now are made anew.
    fn forget_clusters(&self, known: &Known) {
        let clusters = &known.configuration.clusters;
        let mut kept = self.0.kept.lock().unwrap_or_else(PoisonError::into_inner);
        kept.retain(|alias, kept| {
            let is_same = |kept: &KeptSettings| clusters.get(alias) == Some(kept.cluster());
            kept.try_lock().is_ok_and(|kept| is_same(&kept))
        });
    }

    /// Aliases of all clusters.
    pub(crate) fn clusters(&self) -> Vec<String> {
        self.known().configuration.clusters.keys().cloned().collect()
    }

    /// Follows what others change at a cluster, until the configuration no longer has it.
    pub(crate) async fn follow(self, alias: String) {
        let mut last_failure = LastFailure::default();
        while let Some(kept) = self.kept(&alias) {
            let read = {
                let mut kept = kept.lock().await;
                let read = kept.read().await;
                read.map(|settings| self.take_in(&alias, settings))
            };
            if read.is_ok() {
                last_failure.end();
            }
            let is_target = self.known().flows.targets.contains_key(&alias);
            if let Err(error) = &read {
                self.known().flows.set_unreadable(&alias, &error.unreadable());
            }
            if let Err(error) = read
                && is_target
                && let Some(error) = last_failure.news(&error)
            {
                warn!(target = alias, error, "changes of flows can't be read, retrying");
            }
            tokio::time::sleep(if is_target { FOLLOW_INTERVAL } else { IDLE_INTERVAL }).await;
        }
    }
}

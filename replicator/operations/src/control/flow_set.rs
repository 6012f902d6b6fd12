//! The flows of this daemon: each has settings that its parts follow, and each target a list of parts to run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_replicator_core::shares::Shard;
use strait_replicator_flow::configuration::{Cluster, Configuration, Flow, Limits};
use strait_replicator_flow::flow::{
    FlowRegistry, FlowSettings, Listings, OwnerLiveness, Renewals, ShardContext, Unreadable,
};
use strait_replicator_flow::status::DaemonStatus;
use strait_replicator_flow::store::Store;
use tokio::sync::watch;

use super::desired::DesiredFlow;

/// Parts of flows, as whoever runs them gets them.
pub type Parts = BTreeMap<Shard, ShardContext>;

/// What all flows have in common.
pub struct Common {
    pub instance: String,
    pub registry: FlowRegistry,
    pub status: DaemonStatus,
    pub store: Option<Store>,
    /// The configuration file takes precedence over changes by REST.
    pub file_wins: bool,
}

/// A flow that is there.
struct Entry {
    settings: watch::Sender<FlowSettings>,
    /// With others it is another flow for those who run it.
    clusters: (Cluster, Cluster),
    limits: Limits,
    parts: Parts,
}

/// The parts of all flows to one target.
pub(super) struct Target {
    pub(super) parts: watch::Sender<Arc<Parts>>,
    pub(super) liveness: OwnerLiveness,
}

pub(super) struct FlowSet {
    pub(super) common: Common,
    flows: BTreeMap<String, Entry>,
    /// By alias; one that has flows no longer stays.
    pub(super) targets: BTreeMap<String, Target>,
    epoch: u64,
}

impl FlowSet {
    pub(super) fn new(common: Common) -> Self {
        Self { common, flows: BTreeMap::new(), targets: BTreeMap::new(), epoch: 0 }
    }

    /// Makes the flows what they are to be. `is_known` tells whether a flow's changes and its placement were read.
    pub(super) fn become_like(
        &mut self,
        configuration: &Configuration,
        desired: &BTreeMap<String, DesiredFlow>,
        is_known: impl Fn(&Flow) -> bool,
    ) {
        let gone: Vec<String> = self.flows.keys().filter(|id| !desired.contains_key(*id)).cloned().collect();
        for id in gone {
            self.flows.remove(&id);
            self.common.status.remove(&id);
        }
        for (id, desired) in desired {
            let flow = &desired.flow;
            let (Some(source), Some(target)) =
                (configuration.clusters.get(&flow.source), configuration.clusters.get(&flow.target))
            else {
                continue;
            };
            if !self.flows.contains_key(id) {
                self.common.status.add(id, &flow.source, &flow.target);
            }
            self.common.status.set_settings(flow);
            self.common.status.update(id, |shown| shown.rpo_target_ms = Some(flow.rpo_target_ms));
            let mut settings = desired.settings(is_known(flow));
            let clusters = (source.clone(), target.clone());
            let shards: BTreeSet<Shard> = configuration.parts(flow).into_iter().collect();
            if let Some(entry) = self.flows.get(id)
                && entry.clusters == clusters
                && entry.limits == configuration.limits
                && entry.parts.keys().eq(shards.iter())
            {
                entry.settings.send_if_modified(|known| {
                    settings.version = known.version;
                    let is_changed = *known != settings;
                    settings.version += u64::from(is_changed);
                    *known = settings;
                    is_changed
                });
                continue;
            }
            let limit = configuration.limits.memory_bytes;
            self.common.status.update(id, |shown| shown.buffer_limit_bytes = Some(limit));
            let entry = self.entry(configuration, settings, clusters, shards);
            self.flows.insert(id.clone(), entry);
        }
        self.publish();
    }

    /// Tells flows that wait for the changes of a target why they are not known.
    pub(super) fn set_unreadable(&self, target: &str, unreadable: &Unreadable) {
        for entry in self.flows.values() {
            entry.settings.send_if_modified(|settings| {
                let is_news = settings.flow.target == target
                    && !settings.is_known
                    && settings.unreadable.as_ref() != Some(unreadable);
                if is_news {
                    settings.unreadable = Some(unreadable.clone());
                }
                is_news
            });
        }
    }

    fn entry(
        &mut self,
        configuration: &Configuration,
        settings: FlowSettings,
        clusters: (Cluster, Cluster),
        shards: BTreeSet<Shard>,
    ) -> Entry {
        self.epoch += 1;
        let flow = (*settings.flow).clone();
        let liveness = self.target(&flow.target).liveness.clone();
        let (listings, renewals) = (Listings::default(), Renewals::default());
        let (settings, following) = watch::channel(settings);
        let parts = shards.into_iter().map(|shard| {
            let context = ShardContext {
                flow: flow.clone(),
                settings: following.clone(),
                shard: shard.clone(),
                liveness: liveness.clone(),
                renewals: renewals.clone(),
                instance: self.common.instance.clone(),
                source: clusters.0.clone(),
                target: clusters.1.clone(),
                limits: configuration.limits.clone(),
                epoch: self.epoch,
                listings: listings.clone(),
                registry: self.common.registry.clone(),
                status: self.common.status.clone(),
                store: self.common.store.clone(),
            };
            (shard, context)
        });
        let parts = parts.collect();
        Entry { settings, clusters, limits: configuration.limits.clone(), parts }
    }

    fn target(&mut self, alias: &str) -> &mut Target {
        self.targets
            .entry(alias.to_owned())
            .or_insert_with(|| Target { parts: watch::Sender::default(), liveness: OwnerLiveness::default() })
    }

    /// Gives each target's list to whoever runs it, if it changed.
    fn publish(&self) {
        for (alias, target) in &self.targets {
            let of_target = self.flows.values().filter(|entry| entry.settings.borrow().flow.target == *alias);
            let parts = BTreeMap::from_iter(of_target.flat_map(|entry| &entry.parts));
            target.parts.send_if_modified(|known| {
                let epochs = parts.iter().map(|(shard, context)| (*shard, context.epoch));
                let is_changed = known.iter().map(|(shard, context)| (shard, context.epoch)).ne(epochs);
                if is_changed {
                    *known = Arc::new(
                        parts.into_iter().map(|(shard, context)| (shard.clone(), context.clone())).collect(),
                    );
                }
                is_changed
            });
        }
    }
}

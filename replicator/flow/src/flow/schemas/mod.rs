//! Copies the flow's schemas at an interval. The first shard does this; with translated ids every shard does, since each needs the ids.

// The ids of copies and of their originals.
mod copied_ids;
// The translated ids.
mod known_ids;
// The records that are sampled.
mod log_ends;

// The ids that records really have.
mod samples;

use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use strait_replicator_core::shares::Shard;
use tokio::sync::{Mutex, watch};
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::live::LiveFlow;
use super::ownership::Lease;
use super::provenance::Provenance;
use super::selected_topics::selected_topics;
use super::sync_error::must_own;
use crate::clock::unix_ms;
use crate::configuration::{Cluster, Flow, SchemaIdMode, SchemaRegistry};
use crate::last_failure::LastFailure;
use crate::schema_registry::{
    KnownRegistries, Pass, RegistryError, RegistryPair, SchemaLeftovers, describe, import, translate,
};
use crate::status::{DaemonStatus, SchemasState, SchemasStatus};
pub(super) use known_ids::KnownSchemaIds;
use samples::Samples;
use strait_client::Metadata;

/// The least time between two passes, however many partitions wait for a schema.
const LEAST_PAUSE: Duration = Duration::from_millis(100);
/// The source's registry may answer although its brokers do not.
const METADATA_LIMIT: Duration = Duration::from_secs(3);
/// The length of each list in the status.
const MOST_SHOWN: usize = 100;

pub(super) struct SchemaTask {
    pub(super) shard: Shard,
    pub(super) live: watch::Receiver<Arc<LiveFlow>>,
    /// The source and the target.
    pub(super) clusters: [Cluster; 2],
    pub(super) source: strait_client::Cluster,
    pub(super) target: strait_client::Cluster,
    pub(super) provenance: Rc<Mutex<Provenance>>,
    pub(super) lease: watch::Receiver<Lease>,
    pub(super) known: Rc<KnownSchemaIds>,
    pub(super) registries: KnownRegistries,
    pub(super) status: DaemonStatus,
}

/// What the task keeps from one pass to the next.
#[derive(Default)]
struct Kept {
    /// They are read once, because a move restarts the flow.
    leftovers: Option<SchemaLeftovers>,
    /// The last list of the source's topics.
    metadata: Option<Arc<Metadata>>,
    samples: Samples,
    /// Copies stay wrong after a translated id has changed.
    changed_id: Option<String>,
    /// A shard restarts when its target has lost data, so it trusts no id that the daemon had learned before.
    has_expired_earlier_ids: bool,
}

impl SchemaTask {
    /// Never ends.
    pub(super) async fn run(mut self) {
        let (mut kept, mut last_failure) = (Kept::default(), LastFailure::default());
        // The result of an earlier run says nothing about what has been registered since.
        self.show(|status| {
            *status = SchemasStatus { copied_total: status.copied_total, ..SchemasStatus::default() }
        });
        loop {
            let live = self.live.borrow_and_update().clone();
            let flow = &live.flow;
            let has_work = self.shard.is_first() || flow.schema_ids == SchemaIdMode::Translated;
            let mut pause = Duration::from_millis(flow.sync_schemas_interval_ms);
            match flow.registries(&self.clusters[0], &self.clusters[1]) {
                None => self.show(|status| {
                    *status = SchemasStatus { state: SchemasState::Off, ..SchemasStatus::default() }
                }),
                Some(_) if !has_work => {}
                Some(_) if must_own(&self.lease).is_err() => pause = LEAST_PAUSE,
                Some(registries) => {
                    let problem = match self.pass(&live, registries, &mut kept).await {
                        Ok(pass) if self.shard.is_first() => self.show_pass(&live, pass, &mut kept).await,
                        Ok(_) => None,
                        Err(error) => Some(self.show_error(&error)),
                    };
                    if problem.is_none() {
                        last_failure = LastFailure::default();
                    }
                    if let Some(problem) = problem
                        .and_then(|problem| last_failure.news(&problem))
                        .filter(|_| self.shard.is_first())
                    {
                        warn!(flow = %flow.id(), problem, "not all schemas are copied to the target's Schema Registry");
                    }
                }
            }
            sleep(LEAST_PAUSE).await;
            let has_news = async {
                tokio::select! {
                    () = self.known.wants_pass.notified() => {}
                    Ok(()) = self.live.changed() => {}
                }
            };
            timeout(pause.saturating_sub(LEAST_PAUSE), has_news).await.unwrap_or_default();
        }
    }

    async fn pass(
        &self,
        live: &LiveFlow,
        registries: [&SchemaRegistry; 2],
        kept: &mut Kept,
    ) -> Result<Pass, RegistryError> {
        let (flow, missed) = (&live.flow, self.known.missed.take());
        let mut pair = RegistryPair::new(flow, registries, &self.registries)?;
        if kept.leftovers.is_none() && live.has_moved {
            kept.leftovers = Some(self.read_leftovers(flow).await?);
        }
        if let Some(leftovers) = &mut kept.leftovers {
            leftovers.release(&missed);
            pair.leftovers = leftovers.clone();
        }
        pair.expire_oldest(flow.sync_schemas_interval_ms);
        let metadata = timeout(METADATA_LIMIT, self.source.refresh(None)).await.ok().and_then(Result::ok);
        kept.metadata = metadata.or(kept.metadata.take());
        if flow.schema_ids == SchemaIdMode::Same {
            return import(&pair).await;
        }
        if !std::mem::replace(&mut kept.has_expired_earlier_ids, true) {
            pair.expire_target_ids();
        }
        pair.expire_subjects_of(&missed).await?;
        let ids = self.known.ids.borrow().keys().copied().chain(missed).collect();
        pair.in_use = kept.metadata.clone().zip(Some(ids));
        let pass = translate(&pair, |at_source, at_target| self.known.add(at_source, at_target)).await?;
        kept.changed_id = self.known.correct(&pass.counterparts).or(kept.changed_id.take());
        Ok(pass)
    }

    async fn read_leftovers(&self, flow: &Flow) -> Result<SchemaLeftovers, RegistryError> {
        let read = self.provenance.lock().await.schema_leftovers(flow).await;
        read.map_err(|error| {
            RegistryError::new(
                &flow.source,
                format!("it is not known which of its schemas to copy back: {error}"),
            )
        })
    }

    fn show_error(&self, error: &RegistryError) -> String {
        self.show(|status| {
            status.state = SchemasState::Failed;
            (status.error, status.failed_cluster) = (Some(error.to_string()), Some(error.alias.clone()));
        });
        error.to_string()
    }

    /// Returns what is wrong, for the log.
    async fn show_pass(&self, live: &LiveFlow, mut pass: Pass, kept: &mut Kept) -> Option<String> {
        let (flow, metadata) = (&live.flow, self.source.metadata().await);
        if pass.copied > 0 {
            info!(flow = %flow.id(), versions = pass.copied, "copied schemas to the target's Schema Registry");
        }
        let topics = Vec::from_iter(
            selected_topics(&live.selection, &metadata)
                .filter(|topic| live.selection.is_of_applications(&topic.name)),
        );
        let unsampled = kept.samples.refresh([&self.source, &self.target], &topics, live).await;
        let excused = BTreeSet::from_iter(kept.leftovers.iter().flat_map(SchemaLeftovers::ids));
        let misread = topics.iter().filter_map(|topic| kept.samples.misreading(topic, flow, &pass, &excused));
        let misread = Vec::from_iter(misread.chain(kept.changed_id.clone()).take(MOST_SHOWN));
        if let Some(leftovers) = &mut kept.leftovers {
            let used =
                topics.iter().flat_map(|topic| kept.samples.ids_since(topic, leftovers.at_ms)).collect();
            leftovers.release(&used);
        }
        pass.conflicts.sort_by_key(|conflict| conflict.is_readable);
        pass.different_settings.truncate(MOST_SHOWN);
        let missing = pass.conflicts.partition_point(|conflict| !conflict.is_readable);
        let problem = misread.first().cloned().or(pass.conflicts.first().map(describe));
        self.show(|status| {
            *status = SchemasStatus {
                state: if problem.is_none() { SchemasState::Synced } else { SchemasState::Conflict },
                error: None,
                failed_cluster: None,
                at_ms: Some(pass.listed_at_ms),
                ended_at_ms: Some(unix_ms()),
                subjects: Some(pass.subjects),
                synced: Some(pass.versions.saturating_sub(pass.conflicts.len())),
                missing: Some(missing),
                differing: Some(pass.conflicts.len() - missing),
                held_back: Some(pass.held_back),
                conflicts: pass.conflicts.iter().take(MOST_SHOWN).map(describe).collect(),
                misread,
                unsampled_topics: Some(unsampled),
                different_settings: pass.different_settings,
                copied_total: status.copied_total + pass.copied as u64,
            };
        });
        problem
    }

    fn show(&self, change: impl FnOnce(&mut SchemasStatus)) {
        if self.shard.is_first() {
            self.status.update(&self.shard.flow, |status| change(&mut status.schemas));
        }
    }
}

//! Copies the flow's schemas at an interval. The first shard does this; with translated ids every shard does, since each needs the ids.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use strait_replicator_core::rewrite::SchemaIds;
use strait_replicator_core::shares::Shard;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use super::live::LiveFlow;
use super::ownership::Lease;
use super::sync_error::must_own;
use crate::clock::unix_ms;
use crate::configuration::{Cluster, Flow, SchemaIdMode, SchemaRegistry};
use crate::last_failure::LastFailure;
use crate::schema_registry::{Depth, Pass, Registry, RegistryError, Translation, describe, import};
use crate::status::{DaemonStatus, SchemasState, SchemasStatus};

/// After this time a pass compares all compatibility levels, or looks up all translated ids again.
const FULL_PASS_INTERVAL: Duration = Duration::from_secs(300);
/// The least time between two passes, however many partitions wait for a schema.
const LEAST_PAUSE: Duration = Duration::from_millis(100);
const SHOWN_CONFLICTS: usize = 100;

/// The translated ids, which this task passes to the copy task.
#[derive(Debug, Default)]
pub(super) struct KnownSchemaIds {
    pub(super) ids: RefCell<Arc<SchemaIds>>,
    /// A partition has met an id that is not among them.
    pub(super) missed: Notify,
}

pub(super) struct SchemaTask {
    pub(super) shard: Shard,
    pub(super) live: watch::Receiver<Arc<LiveFlow>>,
    /// The source and the target.
    pub(super) clusters: [Cluster; 2],
    pub(super) lease: watch::Receiver<Lease>,
    pub(super) known: Rc<KnownSchemaIds>,
    pub(super) status: DaemonStatus,
}

impl SchemaTask {
    /// Never ends.
    pub(super) async fn run(mut self) {
        let (mut translation, mut last_failure) = (Translation::default(), LastFailure::default());
        let mut full_pass_at = Instant::now();
        loop {
            let live = self.live.borrow_and_update().clone();
            let flow = &live.flow;
            let has_work = self.shard.is_first() || flow.schema_ids == SchemaIdMode::Translated;
            let registries = flow.registries(&self.clusters[0], &self.clusters[1]);
            let mut pause = Duration::from_millis(flow.sync_schemas_interval_ms);
            match registries {
                None => self.show(flow, |status| {
                    *status = SchemasStatus { state: SchemasState::Off, ..SchemasStatus::default() }
                }),
                Some(_) if !has_work => {}
                Some(_) if must_own(&self.lease).is_err() => pause = LEAST_PAUSE,
                Some(registries) => {
                    let (began_ms, is_full) = (unix_ms(), Instant::now() >= full_pass_at);
                    let passed = self.pass(flow, registries, &mut translation, is_full).await;
                    if is_full && (passed.is_ok() || flow.schema_ids == SchemaIdMode::Translated) {
                        full_pass_at = Instant::now() + FULL_PASS_INTERVAL;
                    }
                    match self.show_pass(flow, passed, began_ms) {
                        None => last_failure = LastFailure::default(),
                        Some(problem) => {
                            if let Some(problem) =
                                last_failure.news(&problem).filter(|_| self.shard.is_first())
                            {
                                warn!(flow = %flow.id(), problem, "not all schemas are copied to the target's Schema Registry");
                            }
                        }
                    }
                }
            }
            sleep(LEAST_PAUSE).await;
            let has_news = async {
                tokio::select! {
                    () = self.known.missed.notified() => {}
                    Ok(()) = self.live.changed() => {}
                }
            };
            timeout(pause.saturating_sub(LEAST_PAUSE), has_news).await.unwrap_or_default();
        }
    }

    async fn pass(
        &self,
        flow: &Flow,
        [source, target]: [&SchemaRegistry; 2],
        translation: &mut Translation,
        is_full: bool,
    ) -> Result<Pass, RegistryError> {
        // Certificates are read for each pass, so that they can be replaced.
        let (source, target) = (Registry::new(&flow.source, source)?, Registry::new(&flow.target, target)?);
        if flow.schema_ids == SchemaIdMode::Same {
            return import(
                flow,
                &source,
                &target,
                if is_full { Depth::AllSubjects } else { Depth::ChangedSubjects },
            )
            .await;
        }
        if is_full {
            *translation = Translation::default();
        }
        let passed = translation.extend(flow, &source, &target).await;
        // Earlier pairs stay, since records can outlive a schema that was deleted at the source for good.
        Arc::make_mut(&mut self.known.ids.borrow_mut()).extend(translation.ids());
        passed
    }

    /// Returns what is wrong, for the log.
    fn show_pass(&self, flow: &Flow, passed: Result<Pass, RegistryError>, began_ms: i64) -> Option<String> {
        let mut pass = match passed {
            Ok(pass) => pass,
            Err(error) => {
                self.show(flow, |status| {
                    status.state = SchemasState::Failed;
                    (status.error, status.failed_cluster) =
                        (Some(error.to_string()), Some(error.alias.clone()));
                });
                return Some(error.to_string());
            }
        };
        if pass.copied > 0 {
            info!(flow = %flow.id(), versions = pass.copied, "copied schemas to the target's Schema Registry");
        }
        pass.conflicts.sort_by_key(|conflict| conflict.is_readable);
        let missing = pass.conflicts.partition_point(|conflict| !conflict.is_readable);
        self.show(flow, |status| {
            *status = SchemasStatus {
                state: if pass.conflicts.is_empty() { SchemasState::Synced } else { SchemasState::Conflict },
                error: None,
                failed_cluster: None,
                at_ms: Some(began_ms),
                subjects: Some(pass.subjects),
                synced: Some(pass.versions.saturating_sub(pass.conflicts.len())),
                missing: Some(missing),
                differing: Some(pass.conflicts.len() - missing),
                conflicts: pass.conflicts.iter().take(SHOWN_CONFLICTS).map(describe).collect(),
                copied_total: status.copied_total + pass.copied as u64,
            };
        });
        pass.conflicts.first().map(describe)
    }

    fn show(&self, flow: &Flow, change: impl FnOnce(&mut SchemasStatus)) {
        if self.shard.is_first() {
            self.status.update(&flow.id(), |status| change(&mut status.schemas));
        }
    }
}

//! Reads the configuration again while flows continue. A plan and a reload run the same comparison, so that the plan says
//! exactly what the reload then does.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::future::join_all;
use serde::Serialize;
use strait_http::AuditedChanges;
use strait_replicator_flow::configuration::{Configuration, Flow, Problem};
use tracing::{error, info, warn};
use utoipa::ToSchema;

use super::desired::SettingsOfFlows;
use super::drift::{Override, OverrideKind};
use super::effective::without_documents;
use super::file_changes::{ChangedKey, Effect, changed_keys};
use super::plan::{Applied, ChangeKind};
use super::state::KeptSettings;
use super::{Change, Control, ControlError, told};

/// Reads the configuration again: from its file, or from a text that takes its place. The error is what is wrong with it.
pub type Reload = Arc<dyn Fn(Option<String>) -> Result<Configuration, String> + Send + Sync>;

/// What another configuration changes.
#[derive(Debug, Default, Serialize, ToSchema)]
pub struct Reloaded {
    pub dry_run: bool,
    /// Flows that are created, changed, deleted or restarted.
    pub changes: Vec<Change>,
    /// Changed keys of clusters, of `[limits]` and of the process.
    pub keys: Vec<ChangedKey>,
    /// The paths of those keys that take effect only after a restart of the process.
    pub after_restart: Vec<String>,
    /// Values and flows of the file that are not in force, because a change by REST overrides them.
    pub hidden: Vec<Override>,
    /// Consequences to read before a reload, such as an alias that now stands for another cluster.
    pub warnings: Vec<String>,
}

/// The flow before and after a change.
type BeforeAndAfter = (Option<Flow>, Option<Flow>);

/// A cluster that is new or is reached in another way: its id and the changes that it stores, or why they are unknown.
type Inspected = Result<(Option<String>, SettingsOfFlows), String>;

impl Control {
    /// Reads the file again, or `text` in its place, and makes the flows what it says.
    pub async fn reload(
        &self,
        text: Option<String>,
        dry_run: bool,
        audit: &AuditedChanges,
    ) -> Result<Reloaded, ControlError> {
        // Connecting for a text that a client sent would deliver the daemon's credentials to any address in it.
        let may_connect = text.is_none();
        let configuration = self.read_configuration(text).await?;
        let inspected = self.inspect_changed_clusters(&configuration, may_connect).await;
        let (mut reloaded, flows) = self.compare(&configuration, &inspected, dry_run)?;
        for change in &flows {
            match change {
                (Some(before), Some(after)) => self.check_moved_topics_stay(before, after)?,
                (Some(deleted), None) => self.check_not_moving(deleted)?,
                (None, _) => {}
            }
        }
        let is_reachable = |flow: &Flow| inspected.get(&flow.source).is_none_or(Result::is_ok);
        let changes = reloaded.changes.iter_mut().zip(&flows);
        let changes = changes.filter(|(_, (before, after))| before.iter().chain(after).all(is_reachable));
        join_all(changes.map(|(change, (before, after))| {
            self.add_topics(&configuration, change, (before.as_ref(), after.as_ref()))
        }))
        .await;
        if !dry_run {
            self.switch_to(configuration, inspected);
            reloaded.report(audit);
        }
        Ok(reloaded)
    }

    /// As `reload`, for a signal: the log tells what is wrong.
    pub async fn reload_and_log(&self) {
        if let Err(error) = self.reload(None, false, &AuditedChanges::default()).await {
            error!(code = "reload_failed", %error, "the configuration was not reloaded, all flows continue as before");
        }
    }

    async fn read_configuration(&self, text: Option<String>) -> Result<Configuration, ControlError> {
        let no_file = || ControlError::Configuration("this process has no configuration file".to_owned());
        let reload = self.0.reload.clone().ok_or_else(no_file)?;
        let read = tokio::task::spawn_blocking(move || reload(text)).await;
        read.map_err(|error| ControlError::Configuration(error.to_string()))?
            .map_err(ControlError::Configuration)
    }

    async fn inspect_changed_clusters(
        &self,
        configuration: &Configuration,
        may_connect: bool,
    ) -> BTreeMap<String, Inspected> {
        let running = self.configuration().clusters;
        let changed =
            configuration.clusters.iter().filter(|(alias, cluster)| running.get(*alias) != Some(cluster));
        let inspections = changed.map(|(alias, cluster)| async move {
            if !may_connect {
                let reason = "the daemon connects only to the clusters of its own file; edit that file and run `strait config plan` without a file";
                return (alias.clone(), Err(reason.to_owned()));
            }
            let mut kept = KeptSettings::new(cluster.clone(), -1, None, Vec::new());
            let read = kept.read().await.map_err(|error| error.to_string());
            (alias.clone(), read.map(|settings| (kept.cluster_id(), settings)))
        });
        join_all(inspections).await.into_iter().collect()
    }

    fn compare(
        &self,
        configuration: &Configuration,
        inspected: &BTreeMap<String, Inspected>,
        dry_run: bool,
    ) -> Result<(Reloaded, Vec<BeforeAndAfter>), ControlError> {
        let statuses = self.status().cluster_statuses();
        let known = self.known();
        let running = &known.configuration;
        let mut stored = known.overrides();
        let overrides = known.drift_of(running, &stored);
        let mut reloaded =
            Reloaded { dry_run, keys: changed_keys(running, configuration), ..Reloaded::default() };
        for (alias, found) in inspected {
            let is_moved = running
                .clusters
                .get(alias)
                .zip(configuration.clusters.get(alias))
                .is_some_and(|(old, new)| old.bootstrap != new.bootstrap);
            let old_id = statuses
                .iter()
                .find(|status| status.alias == *alias)
                .and_then(|status| status.cluster_id.as_deref());
            reloaded.warnings.extend(cluster_warning(alias, (old_id, is_moved), found, &overrides));
            if let Ok((_, settings)) = found {
                stored.insert(alias.clone(), without_documents(settings));
            }
        }
        reloaded.hidden =
            known.drift_of(configuration, &stored).into_iter().filter(Override::hides_file).collect();
        let later = reloaded.keys.iter().filter(|key| key.applied == Effect::ProcessRestart);
        reloaded.after_restart = later.map(|key| key.key.clone()).collect();

        let (mut before, mut after) = (known.desired(), known.desired_with(configuration, stored));
        for (id, flow) in &after {
            let is_known =
                |problem: &&Problem| before.get(id).is_some_and(|old| old.problems.contains(problem));
            if let Some(problem) = flow.problems.iter().find(|problem| !is_known(problem)) {
                return Err(ControlError::Configuration(format!(
                    "the file rules out a change that was made to flow {id} by command: {}. Correct the file, or first run `strait flow \
                     update {id} --unset {}`",
                    told(std::slice::from_ref(problem)),
                    problem.key
                )));
            }
        }
        let ids: BTreeSet<String> = before.keys().chain(after.keys()).cloned().collect();
        let is_restarted = |flow: &Flow| {
            running.limits != configuration.limits
                || inspected.contains_key(&flow.source)
                || inspected.contains_key(&flow.target)
        };
        let mut flows = Vec::new();
        for id in ids {
            let [before, after] =
                [&mut before, &mut after].map(|flows| flows.remove(&id).map(|found| found.flow));
            let mut change = Change::new(&id, before.as_ref(), after.as_ref(), dry_run);
            if before.is_some() && after.as_ref().is_some_and(is_restarted) {
                change.applied = Applied::FlowRestart;
                if change.kind == ChangeKind::Unchanged {
                    change.kind = ChangeKind::Restarted;
                }
            }
            if change.kind != ChangeKind::Unchanged {
                reloaded.changes.push(change);
                flows.push((before, after));
            }
        }
        Ok((reloaded, flows))
    }

    fn switch_to(&self, mut configuration: Configuration, inspected: BTreeMap<String, Inspected>) {
        let mut known = self.known();
        // What the process began with stays until it restarts.
        let Configuration { data_dir, instance, worker_group, site, http, metrics, .. } =
            known.configuration.clone();
        (configuration.data_dir, configuration.instance, configuration.site) = (data_dir, instance, site);
        (configuration.worker_group, configuration.http, configuration.metrics) =
            (worker_group, http, metrics);
        known.configuration = configuration;
        for (alias, found) in inspected {
            if let Ok((_, settings)) = found {
                known.set_changes(&alias, settings);
            }
        }
        self.forget_clusters(&known);
        self.apply(&mut known);
        known.log_overrides(None);
    }
}

/// Warns if an alias stands for another cluster, or may do so, because the changes by REST stay on the old one.
fn cluster_warning(
    alias: &str,
    (old_id, is_moved): (Option<&str>, bool),
    found: &Inspected,
    overrides: &[Override],
) -> Option<String> {
    let lost =
        overrides.iter().filter(|one| one.cluster == alias && one.kind != OverrideKind::Ignored).map(|one| {
            match &one.key {
                Some(key) => format!("{key} = {} of {}", one.value, one.flow),
                None if one.kind == OverrideKind::Deletes => format!("the deletion of {}", one.flow),
                None => format!("the flow {}", one.flow),
            }
        });
    let lost = lost.collect::<Vec<_>>().join(", ");
    let lost = if lost.is_empty() {
        lost
    } else {
        format!(", and these changes made through the REST API are left behind on the old cluster: {lost}")
    };
    let consequence = format!(
        "flows from or to it continue from the positions that are stored for the new cluster, or start over{lost}"
    );
    match (found, old_id) {
        (Ok((Some(new), _)), Some(old)) if new != old => Some(format!(
            "the alias {alias} now points to a different cluster (id {new}, previously {old}): {consequence}"
        )),
        (Ok((Some(new), _)), None) if is_moved => Some(format!(
            "{alias} has the cluster id {new}, and its former id is unknown. If that was another cluster, {consequence}"
        )),
        (Ok(_), _) => None,
        (Err(reason), _) if is_moved => Some(format!(
            "cluster {alias} was not checked: {reason}. If it is another cluster, {consequence}"
        )),
        (Err(reason), _) => Some(format!("cluster {alias} was not checked: {reason}")),
    }
}

impl Reloaded {
    /// Writes what a reload did to the log and to the audit entry of its request.
    fn report(&self, audit: &AuditedChanges) {
        for ChangedKey { key, from, to, applied } in &self.keys {
            if *applied == Effect::ProcessRestart {
                warn!(
                    key,
                    "a configuration key changed in the file, but takes effect only after the daemon is restarted"
                );
            } else {
                info!(key, %from, %to, "the configuration reload changed a key");
                audit.add(None, key, from, to);
            }
        }
        for change in &self.changes {
            let keys: Vec<&str> = change.settings.iter().map(|setting| setting.key).collect();
            info!(flow = change.flow, kind = ?change.kind, keys = keys.join(", "), "the configuration reload changed a flow");
            change.report(audit);
        }
        for warning in &self.warnings {
            warn!("{warning}");
        }
        info!(changes = self.changes.len(), "configuration reloaded");
    }
}

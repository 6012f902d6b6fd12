//! The configuration read again, while flows continue: what differs in the file is applied, and nothing else is touched.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::join_all;
use strait_replicator_flow::configuration::{Configuration, Flow};
use tracing::{error, info, warn};

use super::desired::desired;
use super::plan::ChangeKind;
use super::{Change, Control, ControlError};

/// Reads the configuration again: from its file, or from a text that takes its place. The error is what is wrong with it.
pub type Reload = Arc<dyn Fn(Option<String>) -> Result<Configuration, String> + Send + Sync>;

/// A change, with the flow before and after it.
type ChangedFlow = (Change, Option<Flow>, Option<Flow>);

/// Keys outside of flows and clusters that differ; these need a new start of the process.
fn needing_new_start(before: &Configuration, after: &Configuration) -> Vec<&'static str> {
    let mut keys: Vec<&str> = before.changed_keys(after).into_iter().map(|key| key.path).collect();
    keys.extend(before.http.changed_keys(&after.http).into_iter().map(|key| key.path));
    keys.extend(before.metrics.changed_keys(&after.metrics).into_iter().map(|key| key.path));
    keys
}

impl Control {
    /// Reads the file again, or `text` in its place, and makes the flows what it says. Gives what changed, and keys that
    /// only count after a new start.
    pub async fn reload(
        &self,
        text: Option<String>,
        dry_run: bool,
    ) -> Result<(Vec<Change>, Vec<&'static str>), ControlError> {
        let reload = self.0.reload.clone();
        let reload = reload.ok_or_else(|| {
            ControlError::Configuration("this process has no configuration file".to_owned())
        })?;
        let read = tokio::task::spawn_blocking(move || reload(text)).await;
        let read = read.map_err(|error| ControlError::Configuration(error.to_string()))?;
        let configuration = read.map_err(ControlError::Configuration)?;
        let (mut changes, new_start) = self.compare(&configuration, dry_run);
        let asked = changes.iter_mut().map(|(change, before, after)| {
            self.add_topics(&configuration, change, (before.as_ref(), after.as_ref()))
        });
        join_all(asked).await;
        if !dry_run {
            for key in &new_start {
                warn!(key, "this key changed and takes effect after a restart");
            }
            info!(changes = changes.len(), "configuration reloaded");
            let mut known = self.known();
            // What the process began with stays until it restarts.
            let Configuration { data_dir, instance, worker_group, http, metrics, .. } =
                known.configuration.clone();
            known.configuration =
                Configuration { data_dir, instance, worker_group, http, metrics, ..configuration };
            self.forget_clusters(&known);
            self.apply(&mut known);
        }
        Ok((changes.into_iter().map(|(change, ..)| change).collect(), new_start))
    }

    /// Flows that another configuration changes, as they are and as they will be, and keys that need a new start.
    fn compare(&self, configuration: &Configuration, dry_run: bool) -> (Vec<ChangedFlow>, Vec<&'static str>) {
        let known = self.known();
        let mut before = desired(&known.configuration, &known.changes);
        let mut after = desired(configuration, &known.changes);
        let ids: BTreeSet<String> = before.keys().chain(after.keys()).cloned().collect();
        let changes = ids.into_iter().map(|id| {
            let (before, after) = (before.remove(&id), after.remove(&id));
            let (before, after) = (before.map(|found| found.flow), after.map(|found| found.flow));
            (Change::new(&id, before.as_ref(), after.as_ref(), dry_run), before, after)
        });
        let changes = changes.filter(|(change, ..)| change.kind != ChangeKind::Unchanged).collect();
        (changes, needing_new_start(&known.configuration, configuration))
    }

    /// As `reload`, for a signal: the log tells what is wrong.
    pub async fn reload_and_log(&self) {
        if let Err(error) = self.reload(None, false).await {
            error!(%error, "the configuration was not reloaded, all flows continue as before");
        }
    }
}

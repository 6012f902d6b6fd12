//! Drift: the changes by REST that make a running flow differ from the configuration file.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use strait_replicator_core::state_record::Setting;
use strait_replicator_flow::configuration::{Configuration, Flow};
use tracing::warn;
use utoipa::ToSchema;

use super::desired::{EXISTENCE, Existence, Settings, existence, is_override};
use super::effective::{Changes, PAUSED};
use super::{Control, Known};

/// All changes by REST that the targets store.
#[derive(Clone, Debug, Deserialize, Serialize, ToSchema)]
pub struct Drift {
    /// Whether the daemon runs with `--file-wins`.
    pub file_wins: bool,
    pub overrides: Vec<Override>,
    /// Clusters that the daemon has not read since it started. They may store further overrides.
    pub unread_clusters: Vec<String>,
}

/// What an override does.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, ToSchema, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
pub enum OverrideKind {
    /// It replaces the file's value of a key.
    Hides,
    /// It has the file's value now, but would hide a later edit of that key.
    Repeats,
    /// It adds a flow that the file does not have, or sets a key of such a flow.
    Creates,
    /// It removes a flow that the file has.
    Deletes,
    /// It has no effect, because the file wins or the value can't be used.
    Ignored,
}

/// One change by REST.
#[derive(Clone, Debug, Deserialize, Serialize, ToSchema, PartialEq)]
pub struct Override {
    pub flow: String,
    /// The cluster that stores it, which is the flow's target.
    pub cluster: String,
    pub kind: OverrideKind,
    /// Null if the flow as a whole was created or deleted.
    pub key: Option<String>,
    /// The value in the file, or the default if the file does not have the key.
    pub file_value: Value,
    pub value: Value,
    pub by: String,
    pub reason: String,
    pub at_ms: i64,
    /// The command that removes it.
    pub undo: String,
}

impl Override {
    /// Whether the file says something that is not in force because of this override.
    pub fn hides_file(&self) -> bool {
        matches!(self.kind, OverrideKind::Hides | OverrideKind::Deletes)
    }

    /// One sentence that says what differs and who changed it.
    pub fn describe(&self) -> String {
        let Self { flow, file_value, value, by, undo, .. } = self;
        match &self.key {
            Some(key) => format!(
                "{flow}: the file has {key} = {file_value}, but {by} set it to {value}; to use the file's value, run `{undo}`"
            ),
            None => {
                format!("{flow}: the file has this flow, but {by} deleted it; to restore it, run `{undo}`")
            }
        }
    }
}

impl Control {
    pub fn drift(&self) -> Drift {
        let known = self.known();
        let unread = known.configuration.clusters.keys().filter(|alias| !known.changes.contains_key(*alias));
        Drift {
            file_wins: known.file_wins,
            overrides: known.drift_of(&known.configuration, &known.overrides()),
            unread_clusters: unread.cloned().collect(),
        }
    }
}

impl Known {
    pub(super) fn drift_of(&self, configuration: &Configuration, changes: &Changes) -> Vec<Override> {
        let (in_force, none) = (self.in_force(configuration, changes.clone()), Settings::new());
        let mut overrides = Vec::new();
        for (alias, flows) in changes.iter().filter(|(alias, _)| configuration.clusters.contains_key(*alias))
        {
            for (id, stored) in flows {
                let in_force = in_force.get(alias).and_then(|flows| flows.get(id)).unwrap_or(&none);
                let derived = self.derived.get(id);
                overrides.extend(of_flow(configuration, (alias, id), derived, stored, in_force));
            }
        }
        // While a move holds a flow, its pause changes nothing, and the move that ends the hold removes it.
        let is_held = |flow: &str| self.applied.get(flow).is_some_and(|wanted| wanted.is_held);
        overrides.retain(|one| !(one.key.as_deref() == Some(PAUSED) && is_held(&one.flow)));
        overrides
    }

    /// Warns of each value of the file that is not in force, for one target or for all.
    pub(super) fn log_overrides(&self, target: Option<&str>) {
        let overrides = self.drift_of(&self.configuration, &self.overrides());
        for one in overrides.iter().filter(|one| target.is_none_or(|alias| one.cluster == alias)) {
            if one.hides_file() {
                warn!(
                    "a change made through the REST API overrides the configuration file: {}",
                    one.describe()
                );
            } else if one.kind == OverrideKind::Ignored && self.file_wins {
                warn!(
                    flow = one.flow,
                    key = one.key,
                    by = one.by,
                    "Strait ignores a change that was made through the REST API, because --file-wins gives the configuration file precedence"
                );
            }
        }
    }
}

fn of_flow(
    configuration: &Configuration,
    (alias, id): (&str, &str),
    derived: Option<&Flow>,
    stored: &Settings,
    in_force: &Settings,
) -> Vec<Override> {
    let of_file = configuration.flows.iter().find(|flow| flow.id() == id && flow.target == alias);
    let (baseline, whole) = match (of_file, existence(stored)) {
        (Some(flow), Some(Existence::Deleted)) => (flow.clone(), Some(OverrideKind::Deletes)),
        (Some(flow), _) => (flow.clone(), None),
        (None, Some(Existence::Created { source, target }))
            if target == alias && configuration.clusters.contains_key(&source) =>
        {
            (Flow::new(source, target), Some(OverrideKind::Creates))
        }
        (None, None) if let Some(derived) = derived => (derived.clone(), None),
        // The flow belongs to another daemon, or to no one any more.
        (None, _) => return Vec::new(),
    };
    let entry = |name: &str, setting: &Setting, kind| Override {
        flow: id.to_owned(),
        cluster: alias.to_owned(),
        kind: if in_force.contains_key(name) { kind } else { OverrideKind::Ignored },
        key: None,
        file_value: Value::Null,
        value: Value::Null,
        by: setting.changed_by.clone(),
        reason: setting.reason.clone(),
        at_ms: setting.at_ms,
        undo: format!("strait config reset {id}"),
    };
    let whole = whole.zip(stored.get(EXISTENCE)).map(|(kind, setting)| entry(EXISTENCE, setting, kind));
    let keys = stored.iter().filter(|(name, _)| is_override(name)).map(|(name, setting)| {
        let changed = with_override(&baseline, name, setting);
        let kind = match &changed {
            None => OverrideKind::Ignored,
            Some(_) if of_file.is_none() => OverrideKind::Creates,
            Some(changed) if *changed == baseline => OverrideKind::Repeats,
            Some(_) => OverrideKind::Hides,
        };
        let one = entry(name, setting, kind);
        Override {
            key: Some(name.clone()),
            file_value: of_file.map(|flow| value_of(flow, name)).unwrap_or_default(),
            // The stored text could be a password; the flow's value hides it.
            value: changed.map(|flow| value_of(&flow, name)).unwrap_or_default(),
            undo: match (one.kind, name.as_str(), setting.value.as_str()) {
                (OverrideKind::Ignored, ..) => one.undo.clone(),
                (OverrideKind::Hides, PAUSED, "true") => format!("strait flow resume {id}"),
                _ => format!("strait flow update {id} --unset {name}"),
            },
            ..one
        }
    });
    whole.into_iter().chain(keys).collect()
}

/// The flow with one stored value; `None` if that can't be used.
pub(super) fn with_override(flow: &Flow, name: &str, setting: &Setting) -> Option<Flow> {
    let value = serde_json::from_str(&setting.value).ok()?;
    flow.with_settings(Map::from_iter([(name.to_owned(), value)])).ok()
}

fn value_of(flow: &Flow, name: &str) -> Value {
    flow.values().into_iter().find(|(key, _)| key.name() == name).map(|(_, value)| value).unwrap_or_default()
}

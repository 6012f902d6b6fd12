//! The values of the configuration with their origins, as REST and the console show them.

use serde::Serialize;
use serde_json::Value;
use strait_replicator_flow::configuration::Key;
use strait_replicator_operations::control::DesiredFlow;
use strum::IntoStaticStr;
use utoipa::ToSchema;

/// Where a value comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, IntoStaticStr, ToSchema)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Origin {
    Default,
    /// The configuration file, or a variable of the environment in its place.
    File,
    /// A change while the flow was running.
    Rest,
}

/// A value of the configuration. Secrets are stars.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Setting {
    pub(crate) key: String,
    #[schema(value_type = Value)]
    pub(crate) value: Value,
    pub(crate) origin: Origin,
    /// When it was changed.
    pub(crate) at_ms: Option<i64>,
    /// Who changed it.
    pub(crate) by: Option<String>,
    pub(crate) reason: Option<String>,
}

impl Setting {
    pub(crate) fn of(path: String, key: &Key, value: Value) -> Self {
        Self::beside_default(path, key.default.map(|default| default()), value)
    }

    fn beside_default(path: String, default: Option<Value>, value: Value) -> Self {
        let origin = if default.as_ref() == Some(&value) { Origin::Default } else { Origin::File };
        Self { key: path, value, origin, at_ms: None, by: None, reason: None }
    }
}

pub(crate) fn of_flow(desired: &DesiredFlow, path: impl Fn(&str) -> String) -> Vec<Setting> {
    let values = desired.flow.values().into_iter().map(|(key, value)| {
        let setting = Setting::beside_default(path(key.name()), desired.flow.default_of(key), value);
        match desired.changed.get(key.name()) {
            Some(changed) => Setting {
                origin: Origin::Rest,
                at_ms: Some(changed.at_ms),
                by: Some(changed.changed_by.clone()),
                reason: Some(changed.reason.clone()),
                ..setting
            },
            None => setting,
        }
    });
    values.collect()
}

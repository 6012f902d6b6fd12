//! What a change of a flow does, as it is shown before and after.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value;
use strait_client::Metadata;
use strait_http::AuditedChanges;
use strait_replicator_flow::configuration::Flow;
use utoipa::ToSchema;

/// What became of a flow.
#[derive(Clone, Copy, Debug, Serialize, ToSchema, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    Created,
    Changed,
    Deleted,
    Restarted,
    Unchanged,
}

/// Whether the flow's topics continue while a change takes effect.
#[derive(Clone, Copy, Debug, Serialize, ToSchema, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Applied {
    AtOnce,
    /// The flow restarts.
    FlowRestart,
}

/// A setting that has another value.
#[derive(Clone, Debug, Serialize, ToSchema, PartialEq)]
pub struct ChangedSetting {
    pub key: &'static str,
    /// Null for a flow that is created.
    pub from: Value,
    /// Null for a flow that is deleted.
    pub to: Value,
}

/// A topic on both sides.
#[derive(Clone, Debug, Serialize, ToSchema, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicNames {
    pub topic: String,
    pub remote_topic: String,
}

/// Topics that are copied from now on, or no longer.
#[derive(Clone, Debug, Default, Serialize, ToSchema, PartialEq, Eq)]
pub struct Topics {
    pub(crate) added: Vec<TopicNames>,
    pub removed: Vec<TopicNames>,
}

/// A change of a flow.
#[derive(Clone, Debug, Serialize, ToSchema, PartialEq)]
pub struct Change {
    pub flow: String,
    pub dry_run: bool,
    pub kind: ChangeKind,
    pub(crate) applied: Applied,
    pub settings: Vec<ChangedSetting>,
    /// Null if the source was not asked or did not answer.
    pub topics: Option<Topics>,
    /// Consequences that the settings do not show.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// What a request does to a partition.
#[derive(Clone, Debug, Serialize, ToSchema, PartialEq, Eq)]
pub struct PartitionChange {
    pub topic: String,
    pub partition: i32,
    /// Next to copy before; null while it is not known.
    pub(crate) from_offset: Option<i64>,
    pub(crate) to_offset: i64,
    /// Offsets that are copied once more.
    pub(crate) copied_again: i64,
    /// Offsets that are not copied.
    pub skipped: i64,
}

impl Change {
    /// From what a flow was to what it is to be; one of them may not be there.
    pub(super) fn new(id: &str, before: Option<&Flow>, after: Option<&Flow>, dry_run: bool) -> Self {
        let (kind, changed) = match (before, after) {
            (Some(before), Some(after)) => {
                let changed = before.changed_keys(after);
                let kind = if changed.is_empty() { ChangeKind::Unchanged } else { ChangeKind::Changed };
                (kind, changed)
            }
            (None, Some(after)) => (ChangeKind::Created, Flow::new("", "").changed_keys(after)),
            (Some(before), None) => (ChangeKind::Deleted, Flow::new("", "").changed_keys(before)),
            (None, None) => (ChangeKind::Unchanged, Vec::new()),
        };
        let values = |flow: Option<&Flow>| -> BTreeMap<&str, Value> {
            flow.into_iter().flat_map(|flow| flow.values()).map(|(key, value)| (key.name(), value)).collect()
        };
        let (mut from, mut to) = (values(before), values(after));
        let needs_restart = kind == ChangeKind::Changed && changed.iter().any(|key| !key.is_live);
        let settings = changed.into_iter().map(|key| ChangedSetting {
            key: key.name(),
            from: from.remove(key.name()).unwrap_or_default(),
            to: to.remove(key.name()).unwrap_or_default(),
        });
        Self {
            flow: id.to_owned(),
            dry_run,
            kind,
            applied: if needs_restart { Applied::FlowRestart } else { Applied::AtOnce },
            settings: settings.collect(),
            topics: None,
            warnings: Vec::new(),
        }
    }

    /// Adds each changed setting to the audit entry of the request.
    pub(super) fn report(&self, audit: &AuditedChanges) {
        for ChangedSetting { key, from, to } in &self.settings {
            audit.add(Some(&self.flow), key, from, to);
        }
    }
}

/// Topics of the source that a change adds or removes.
pub(super) fn topics(source: &Metadata, before: Option<&Flow>, after: Option<&Flow>) -> Topics {
    let selected = |flow: Option<&Flow>| -> Vec<TopicNames> {
        let Some(flow) = flow else { return Vec::new() };
        let Some(selection) = flow.policy().ok().and_then(|policy| flow.selection(policy).ok()) else {
            return Vec::new();
        };
        let topics = source.topics.values().filter(|topic| !topic.is_internal);
        let topics = topics.filter(|topic| selection.selects(&topic.name).is_selected());
        let names = topics.map(|topic| TopicNames {
            topic: topic.name.clone(),
            remote_topic: selection.policy.remote_topic(flow.name_of_source(), &topic.name),
        });
        names.collect()
    };
    let (before, after) = (selected(before), selected(after));
    let only_in = |some: &[TopicNames], others: &[TopicNames]| -> Vec<TopicNames> {
        // Both are in the order of the topics' names.
        some.iter().filter(|names| others.binary_search(names).is_err()).cloned().collect()
    };
    Topics { added: only_in(&after, &before), removed: only_in(&before, &after) }
}

/// Says what a change does to the flow's topics that its author may not expect.
pub(super) fn warnings(
    source: &Metadata,
    before: Option<&Flow>,
    after: Option<&Flow>,
    topics: &Topics,
) -> Vec<String> {
    let Some(after) = after else { return Vec::new() };
    let mut warnings = Vec::from_iter(topics.renaming(&after.target));
    let selection = after.policy().ok().and_then(|policy| after.selection(policy).ok());
    if let Some(selection) = selection.filter(|_| before.is_none_or(|before| before.topics != after.topics)) {
        let idle = selection.idle_patterns(&source.topics.keys().map(String::as_str).collect());
        warnings.extend(idle.iter().map(|idle| format!("{}; {}", idle.problem(&after.source), idle.fix())));
    }
    warnings
}

impl Topics {
    /// Says what happens to the topics that get another remote name.
    fn renaming(&self, target: &str) -> Option<String> {
        let mut renamed = self.added.iter().filter_map(|new| {
            let at = self.removed.binary_search_by(|old| old.topic.cmp(&new.topic)).ok()?;
            Some((&self.removed[at].remote_topic, new))
        });
        let (old, TopicNames { topic, remote_topic }) = renamed.next()?;
        let others = match renamed.count() {
            0 => String::new(),
            1 => " The same applies to 1 more topic.".to_owned(),
            count => format!(" The same applies to {count} more topics."),
        };
        Some(format!(
            "{topic} gets the remote name {remote_topic}, so Strait copies it again. If {target} already has {remote_topic}, Strait \
             continues a copy that it finds there, and otherwise writes after the records of that topic. {old} stays at {target}, and \
             gets no more records.{others}"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_remote_name_is_warned_of() {
        let names = |topic: &str, remote: &str| TopicNames {
            topic: topic.to_owned(),
            remote_topic: remote.to_owned(),
        };
        let mut topics =
            Topics { added: vec![names("audit", "audit")], removed: vec![names("orders", "east.orders")] };
        assert_eq!(topics.renaming("west"), None);
        topics.added.push(names("orders", "orders"));
        let warning = topics.renaming("west").expect("a renamed topic");
        assert!(
            warning.starts_with("orders gets the remote name orders, so Strait copies it again"),
            "{warning}"
        );
        assert!(warning.ends_with("east.orders stays at west, and gets no more records."), "{warning}");
    }

    #[test]
    fn a_change_names_what_differs() {
        let before = Flow::new("a", "b");
        let (mut limited, mut renamed) = (before.clone(), before.clone());
        limited.rate_limit_bytes = 7;
        renamed.separator = "-".to_owned();
        let change = Change::new("a--b", Some(&before), Some(&limited), false);
        assert_eq!((change.kind, change.applied), (ChangeKind::Changed, Applied::AtOnce));
        assert_eq!(
            change.settings,
            [ChangedSetting { key: "rate_limit_bytes", from: 0.into(), to: 7.into() }]
        );
        assert_eq!(Change::new("a--b", Some(&before), Some(&renamed), true).applied, Applied::FlowRestart);
        assert_eq!(Change::new("a--b", Some(&before), Some(&before), true).kind, ChangeKind::Unchanged);
        let created = Change::new("a--b", None, Some(&limited), false);
        let keys: Vec<&str> = created.settings.iter().map(|setting| setting.key).collect();
        assert_eq!((created.kind, keys), (ChangeKind::Created, vec!["source", "target", "rate_limit_bytes"]));
        assert_eq!(Change::new("a--b", Some(&before), None, false).kind, ChangeKind::Deleted);
    }
}

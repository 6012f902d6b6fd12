//! A connector of Confluent Replicator, expressed in MirrorMaker 2's keys.

use super::cluster::registry;
use super::names;
use super::plan::{Plan, judge, judge_client, judge_connector};
use super::report::{MISSING, Report};
use super::settings::{Reader, Setting, Settings};

pub(super) const CLASS: &str = "io.confluent.connect.replicator.ReplicatorSourceConnector";
pub(super) const RENAME_FORMAT: &str = "topic.rename.format";
pub(super) const TOPIC: &str = "${topic}";
/// Settings that MirrorMaker 2 lacks: the consumer group at the source, and the remote name of the topic that follows.
pub(super) const GROUP: &str = "(group)";
pub(super) const REMOTE_NAME: &str = "(remote name)";
pub(super) const SCHEMAS_TOPIC: &str = "schema.registry.topic";

const GROUP_ID: &str = "src.consumer.group.id";
const SUBJECT_TRANSLATOR: &str = "schema.subject.translator.class";
const DEFAULT_TRANSLATOR: &str = "io.confluent.connect.replicator.schemas.DefaultSubjectTranslator";
const SIDES: [(&str, &str); 2] = [("src.kafka.", "source"), ("dest.kafka.", "target")];
const BYTE_CONVERTERS: [&str; 2] = [
    "io.confluent.connect.replicator.util.ByteArrayConverter",
    "org.apache.kafka.connect.converters.ByteArrayConverter",
];
const SELECTION: [&str; 3] = ["topic.whitelist", "topic.regex", "topic.blacklist"];
/// Replicator's keys that MirrorMaker 2 has under another name.
const RENAMED: [(&str, &str); 5] = [
    ("src.consumer.client.rack", "source.consumer.client.rack"),
    ("topic.config.sync", "sync.topic.configs.enabled"),
    ("dest.topic.replication.factor", "replication.factor"),
    ("src.consumer.auto.offset.reset", "source.consumer.auto.offset.reset"),
    ("src.consumer.isolation.level", "source.consumer.isolation.level"),
];
/// Replicator and MirrorMaker 1 keep names, and write none of MirrorMaker 2's internal topics.
const DEFAULTS: [(&str, &str); 5] = [
    ("replication.policy.class", "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"),
    ("emit.checkpoints.enabled", "false"),
    ("emit.heartbeats.enabled", "false"),
    ("emit.offset-syncs.enabled", "false"),
    ("heartbeats.replication.enabled", "false"),
];

/// Whether a properties file has keys of Replicator, such as the `replication.properties` of its executable.
pub(super) fn has_own_keys(file: &Settings) -> bool {
    file.keys().any(|key| {
        SELECTION.contains(&key.as_str())
            || key == RENAME_FORMAT
            || SIDES.iter().any(|(prefix, _)| key.starts_with(prefix))
    })
}

/// The settings of the equivalent `MirrorSourceConnector`. Each keeps its original key for messages.
pub(super) fn as_mirror_maker(reader: &mut Reader<'_>, connector_name: Option<&str>) -> Settings {
    let mut settings = defaults();
    for (name, setting) in reader.settings {
        if let Some(name) = translated_name(name, setting, reader.report) {
            settings.insert(name, setting.clone());
        }
    }
    for (prefix, side) in SIDES {
        settings.entry(format!("{side}.cluster.bootstrap.servers")).or_insert_with(|| {
            let key = format!("{prefix}bootstrap.servers");
            reader
                .refuse(&key, "it must be given, because the Connect worker's settings are not in this file");
            own(&key, "")
        });
    }
    topics(reader, &mut settings);
    if reader.number("offset.translator.tasks.max") == Some(0) {
        settings.insert("sync.group.offsets.enabled".to_owned(), own("offset.translator.tasks.max", "false"));
    } else {
        reader.note(
            "connector.class",
            "offsets of all groups are translated, not only of those with Replicator's interceptor",
        );
    }
    match reader.raw(GROUP_ID).cloned().or(connector_name.map(|name| own("name", name))) {
        Some(group) => _ = settings.insert(GROUP.to_owned(), group),
        None => reader.note(
            "connector.class",
            format!("Replicator's offsets are not read, because neither `name` nor {GROUP_ID} names its consumer group"),
        ),
    }
    let is_renamed = reader.raw(RENAME_FORMAT).is_some_and(|format| format.value.trim() != TOPIC);
    if is_renamed && reader.raw(SCHEMAS_TOPIC).is_some() && reader.raw(SUBJECT_TRANSLATOR).is_none() {
        reader.note(SCHEMAS_TOPIC, "Strait renames subjects with their topics");
    }
    settings
}

pub(super) fn defaults() -> Settings {
    DEFAULTS.into_iter().map(|(name, value)| (name.to_owned(), own(name, value))).collect()
}

/// Gives the target cluster the connector's Schema Registry.
pub(super) fn add_registry(connector: &Settings, target: &mut Settings, report: &mut Report) {
    for (name, setting) in connector.iter().filter(|(name, _)| registry::KEYS.contains(&name.as_str())) {
        if !connector.contains_key(registry::URL) {
            report.note(name, format!("it has no effect without {}", registry::URL));
        } else if target.entry(name.clone()).or_insert_with(|| setting.clone()).value != setting.value {
            report.note(
                name,
                "an earlier connector has another value for this cluster's registry, which is used instead",
            );
        }
    }
}

/// Replicator reads schemas from a topic, so its file lacks the address of the source's registry.
pub(super) fn note_missing_registries(plan: &Plan, report: &mut Report) {
    for flow in
        plan.flows.iter().filter(|flow| flow.is_replicator() && flow.connector.contains_key(SCHEMAS_TOPIC))
    {
        for alias in [&flow.source, &flow.target] {
            if plan.clusters.get(alias).is_some_and(|cluster| !cluster.contains_key(registry::URL)) {
                let reason = format!(
                    "Strait copies schemas through the REST API, so it copies none until you add [clusters.{alias}.schema_registry] with its `url`"
                );
                report.note(SCHEMAS_TOPIC, reason);
            }
        }
    }
}

pub(super) fn own(key: &str, value: &str) -> Setting {
    Setting { key: key.to_owned(), value: value.to_owned() }
}

/// MirrorMaker 2's name for a key. If it has none, the report says what becomes of the key.
fn translated_name(name: &str, setting: &Setting, report: &mut Report) -> Option<String> {
    if let Some((_, new)) = RENAMED.iter().find(|(old, _)| *old == name) {
        return Some((*new).to_owned());
    }
    if let Some((rest, side)) =
        SIDES.iter().find_map(|(prefix, side)| Some((name.strip_prefix(prefix)?, side)))
    {
        if rest.starts_with("timestamps.") {
            report.note(name, "it is for Replicator's topic of consumer timestamps, which Strait does not need to translate offsets");
            return None;
        }
        let Some(effect) = names::client(rest) else {
            judge_client("admin", rest, false, setting, report);
            return None;
        };
        judge(effect, setting, report);
        return Some(format!("{side}.cluster.{rest}"));
    }
    let value = setting.value.trim();
    let is_false = value.eq_ignore_ascii_case("false");
    match name {
        "connector.class" | RENAME_FORMAT | SCHEMAS_TOPIC => return Some(name.to_owned()),
        "offset.translator.tasks.max" | "name" | GROUP_ID => {}
        _ if SELECTION.contains(&name) || registry::KEYS.contains(&name) => {}
        SUBJECT_TRANSLATOR if value == DEFAULT_TRANSLATOR => {}
        SUBJECT_TRANSLATOR => report.note(name, "Strait renames subjects with their topics"),
        _ if name.starts_with("schema.registry.client.") => {
            report.note(name, "it is not imported; see docs/schemas.md for the keys of `schema_registry`");
        }
        "offset.topic.commit" if is_false => {
            report.note(
                name,
                "the group has no offsets, so Strait finds the end of the copy by comparing records",
            );
        }
        "offset.topic.commit" => {}
        _ if name.starts_with("transforms")
            || name.starts_with("predicates")
            || name == "errors.tolerance" =>
        {
            judge_connector(name, setting, report);
            return Some(name.to_owned());
        }
        _ if name.ends_with(".converter") && BYTE_CONVERTERS.contains(&value) => {}
        _ if name.ends_with(".converter") => {
            report.refuse(
                name,
                value,
                format!("records are copied as bytes: expected {}", BYTE_CONVERTERS[0]),
            );
        }
        "topic.preserve.partitions" if is_false => {
            report.refuse(
                name,
                value,
                "each record is copied to the partition of the same number: expected true",
            );
        }
        "topic.auto.create" if is_false => {
            report.refuse(
                name,
                value,
                "Strait creates missing topics itself: expected true; existing topics are used",
            );
        }
        "topic.preserve.partitions" | "topic.auto.create" => {}
        "provenance.header.enable" if !is_false => {
            report.note(
                name,
                "no provenance header is added; see docs/concepts.md for how Strait prevents cycles",
            );
        }
        _ if name.starts_with("confluent.") => {
            report.note(name, "it is for Confluent's license and monitoring")
        }
        _ => report.note(name, "Strait has no equivalent for this key of Replicator"),
    }
    None
}

/// The lists have literal names. A topic is copied if the list or the pattern selects it.
fn topics(reader: &mut Reader<'_>, settings: &mut Settings) {
    let [whitelist, regex, blacklist] = SELECTION;
    let [mut listed, mut excluded] = [whitelist, blacklist].map(|name| reader.list(name).unwrap_or_default());
    let pattern = reader.text(regex).filter(|pattern| !pattern.is_empty());
    let key = if pattern.is_some() { regex } else { whitelist };
    if listed.is_empty() && pattern.is_none() {
        reader.report.refuse(whitelist, MISSING, format!("this key or {regex} must select topics"));
    }
    // Replicator registers the records of this topic at the target's registry instead of copying them.
    if let Some(schemas) = reader.text(SCHEMAS_TOPIC) {
        listed.retain(|topic| *topic != schemas);
        excluded.extend(pattern.is_some().then_some(schemas));
    }
    if let ([topic], None) = (listed.as_slice(), &pattern)
        && let Some(name) = reader.raw(RENAME_FORMAT).filter(|format| !format.value.contains(TOPIC))
    {
        settings.insert(format!("{REMOTE_NAME}{topic}"), name.clone());
    }
    let [mut selected, excluded] = [listed, excluded]
        .map(|names| Vec::from_iter(names.iter().map(|name| fancy_regex::escape(name).into_owned())));
    selected.extend(pattern);
    // Line breaks separate the patterns, because a regular expression of Replicator may contain commas.
    settings.insert("topics".to_owned(), own(key, &selected.join("\n")));
    if !excluded.is_empty() {
        settings.insert("topics.exclude".to_owned(), own(blacklist, &excluded.join("\n")));
    }
}

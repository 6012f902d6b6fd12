//! A connector of Confluent Replicator, expressed in MirrorMaker 2's keys.

use super::names;
use super::plan::{judge, judge_client, judge_connector};
use super::report::{MISSING, Report};
use super::settings::{Reader, Setting, Settings};

pub(super) const CLASS: &str = "io.confluent.connect.replicator.ReplicatorSourceConnector";
pub(super) const RENAME_FORMAT: &str = "topic.rename.format";

const SIDES: [(&str, &str); 2] = [("src.kafka.", "source"), ("dest.kafka.", "target")];
const BYTE_CONVERTERS: [&str; 2] = [
    "io.confluent.connect.replicator.util.ByteArrayConverter",
    "org.apache.kafka.connect.converters.ByteArrayConverter",
];
const SELECTION: [&str; 3] = ["topic.whitelist", "topic.regex", "topic.blacklist"];
/// Replicator's keys that MirrorMaker 2 has under another name.
const RENAMED: [(&str, &str); 4] = [
    ("topic.config.sync", "sync.topic.configs.enabled"),
    ("dest.topic.replication.factor", "replication.factor"),
    ("src.consumer.auto.offset.reset", "source.consumer.auto.offset.reset"),
    ("src.consumer.isolation.level", "source.consumer.isolation.level"),
];
/// Replicator keeps names, and writes neither ACLs nor MirrorMaker 2's internal topics.
const DEFAULTS: [(&str, &str); 7] = [
    ("replication.policy.class", "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"),
    ("replication.factor", "-1"),
    ("sync.topic.acls.enabled", "false"),
    ("emit.checkpoints.enabled", "false"),
    ("emit.heartbeats.enabled", "false"),
    ("emit.offset-syncs.enabled", "false"),
    ("heartbeats.replication.enabled", "false"),
];

/// The settings of the equivalent `MirrorSourceConnector`. Each keeps its original key for messages.
pub(super) fn as_mirror_maker(reader: &mut Reader<'_>) -> Settings {
    let mut settings: Settings =
        DEFAULTS.into_iter().map(|(name, value)| (name.to_owned(), own(name, value))).collect();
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
    let translates = reader.number("offset.translator.tasks.max") != Some(0);
    settings.insert(
        "sync.group.offsets.enabled".to_owned(),
        own("offset.translator.tasks.max", &translates.to_string()),
    );
    if translates {
        reader.note(
            "connector.class",
            "offsets of all groups are translated, not only of those with Replicator's interceptor",
        );
    }
    if reader.raw("dest.topic.replication.factor").is_none() {
        reader.note(
            "connector.class",
            "new topics get the target's default replication factor, not the source topic's",
        );
    }
    reader.note(
        "connector.class",
        "Replicator's positions are not read; see \"Confluent Replicator\" in docs/migration.md",
    );
    settings
}

fn own(key: &str, value: &str) -> Setting {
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
        "connector.class" | RENAME_FORMAT => return Some(name.to_owned()),
        "offset.translator.tasks.max" => {}
        _ if SELECTION.contains(&name) => {}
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
    let mut literal = |name| -> Vec<String> {
        reader
            .list(name)
            .unwrap_or_default()
            .iter()
            .map(|topic| fancy_regex::escape(topic).into_owned())
            .collect()
    };
    let (mut selected, excluded) = (literal(whitelist), literal(blacklist));
    let pattern = reader.text(regex).filter(|pattern| !pattern.is_empty());
    let key = if pattern.is_some() { regex } else { whitelist };
    selected.extend(pattern);
    if selected.is_empty() {
        reader.report.refuse(whitelist, MISSING, format!("this key or {regex} must select topics"));
    }
    // Line breaks separate the patterns, because a regular expression of Replicator may contain commas.
    settings.insert("topics".to_owned(), own(key, &selected.join("\n")));
    if !excluded.is_empty() {
        settings.insert("topics.exclude".to_owned(), own(blacklist, &excluded.join("\n")));
    }
}

//! The parts of a flow that Confluent Replicator describes differently from MirrorMaker 2.

use super::Draft;
use crate::import::replicator::RENAME_FORMAT;
use crate::import::settings::Reader;

const TOPIC: &str = "${topic}";

/// The patterns are on separate lines.
pub(super) fn topics(reader: &mut Reader<'_>, draft: &mut Draft) {
    for (key, name) in [("topics", "topics"), ("topics_exclude", "topics.exclude")] {
        if let Some(setting) = reader.raw(name) {
            draft.set(reader, key, name, setting.value.lines().collect::<Vec<_>>());
        }
    }
}

pub(super) fn rename(reader: &mut Reader<'_>, draft: &mut Draft) {
    let format = reader.raw(RENAME_FORMAT).map(|setting| setting.value.trim());
    let Some(format) = format.filter(|format| *format != TOPIC) else { return };
    if draft.keys.contains_key("rename_pattern") {
        reader.refuse(
            RENAME_FORMAT,
            "a transformation renames the topics too; write one rule with `rename = \"regex\"`",
        );
    } else if reader.raw("predicates").is_some() {
        reader
            .refuse(RENAME_FORMAT, "predicates would see the renamed topics; write them as `topic_settings`");
    } else if format.contains(TOPIC) {
        draft.set(reader, "rename", RENAME_FORMAT, "template");
        draft.set(reader, "rename_template", RENAME_FORMAT, format.replace(TOPIC, "{topic}"));
    } else {
        reader.refuse(RENAME_FORMAT, "it must contain ${topic}; `remote_topic_names` renames single topics");
    }
}

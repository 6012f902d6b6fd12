//! Replication policies: source topic to remote topic, and back. Default and Identity answer as MirrorMaker 2's
//! classes of these names do; Template and Regex are ours. Both sides of a flow must use the same policy.

mod template;

use std::collections::{BTreeMap, BTreeSet};

use fancy_regex::Regex;

pub use template::{TemplateError, TopicTemplate};

pub(crate) use template::is_name_character;

/// MirrorMaker 2's separator.
pub const DEFAULT_SEPARATOR: &str = ".";
/// MirrorMaker 2's liveness topic.
pub const HEARTBEATS_TOPIC: &str = "heartbeats";
/// Begins the name of a flow's topic for canary records at its source; the target's alias follows.
const CANARY_TO: &str = "__strait_canary.to.";
/// The same at its target, with the source's alias. No flow copies it further.
const CANARY_FROM: &str = "__strait_canary.from.";

/// The topic of a source through which drills send canary records to a target.
pub fn canary_topic(target_alias: &str) -> String {
    format!("{CANARY_TO}{target_alias}")
}

/// Whether it is a source's topic for canary records.
pub fn is_canary_topic(topic: &str) -> bool {
    topic.starts_with(CANARY_TO)
}

/// The rule from source topic to remote topic.
#[derive(Clone, Debug)]
pub enum ReplicationPolicy {
    /// `alias`, separator, `topic`. Every topic that contains the separator looks remote. Names of internal topics may
    /// have another one (KIP-949).
    Default { separator: String, internal_separator: String },
    /// The same name, but for heartbeats, which are named as by Default. Can't see cycles.
    Identity {
        source_alias: String,
        separator: String,
        internal_separator: String,
        /// Other topics that have remote names of Default: MirrorMaker 2 gives them to each topic that
        /// ends with `heartbeats`.
        renamed: BTreeSet<String>,
        /// Without this, a topic whose name ends with `heartbeats` is like any other.
        has_heartbeats: bool,
    },
    /// A name built from `{source}` and `{topic}`.
    Template { template: TopicTemplate, source_alias: String },
    /// A full match is rewritten with `$1` references, another name stays. Has no way back, so it can't see cycles.
    Regex { pattern: Box<Regex>, replacement: String },
    /// Names of single topics, and another policy for the rest. These names have no way back.
    Named { names: BTreeMap<String, String>, otherwise: Box<Self> },
}

impl ReplicationPolicy {
    /// MirrorMaker 2's default policy with its default separator.
    pub fn mirror_maker_default() -> Self {
        let separator = DEFAULT_SEPARATOR.to_owned();
        Self::Default { internal_separator: separator.clone(), separator }
    }

    /// The name on the target of `topic` of the cluster `source_alias`.
    pub fn remote_topic(&self, source_alias: &str, topic: &str) -> String {
        match self {
            _ if is_canary_topic(topic) => format!("{CANARY_FROM}{source_alias}"),
            Self::Default { separator, .. } => format!("{source_alias}{separator}{topic}"),
            Self::Identity { separator, renamed, has_heartbeats: true, .. }
                if is_heartbeats(topic, separator) || renamed.contains(topic) =>
            {
                format!("{source_alias}{separator}{topic}")
            }
            Self::Identity { .. } => topic.to_owned(),
            Self::Template { template, .. } => template.render(source_alias, topic),
            Self::Regex { pattern, replacement } => pattern.replace(topic, replacement.as_str()).into_owned(),
            Self::Named { names, otherwise } => match names.get(topic) {
                Some(remote) => remote.clone(),
                None => otherwise.remote_topic(source_alias, topic),
            },
        }
    }

    /// The alias of the cluster that a topic came from; `None` when it does not look remote.
    pub fn topic_source<'a>(&'a self, topic: &'a str) -> Option<&'a str> {
        match self {
            Self::Default { separator, .. } => first_part(topic, separator),
            Self::Identity { separator, has_heartbeats: true, .. } if is_heartbeats(topic, separator) => {
                first_part(topic, separator)
            }
            Self::Identity { source_alias, .. } => Some(source_alias),
            Self::Template { template, source_alias } => {
                template.parse(topic).map(|parsed| parsed.source.unwrap_or(source_alias))
            }
            Self::Regex { .. } => None,
            Self::Named { otherwise, .. } => otherwise.topic_source(topic),
        }
    }

    /// The name that a topic has on the cluster it came from, one hop up.
    pub fn upstream_topic<'a>(&self, topic: &'a str) -> Option<&'a str> {
        match self {
            Self::Default { separator, .. } => after_first_part(topic, separator),
            Self::Identity { separator, has_heartbeats: true, .. } if is_heartbeats(topic, separator) => {
                after_first_part(topic, separator)
            }
            Self::Identity { source_alias, separator, renamed, .. } => {
                let rest = topic.strip_prefix(source_alias.as_str());
                let upstream = rest.and_then(|rest| rest.strip_prefix(separator.as_str()));
                Some(upstream.filter(|upstream| renamed.contains(*upstream)).unwrap_or(topic))
            }
            Self::Template { template, .. } => template.parse(topic).map(|parsed| parsed.topic),
            Self::Regex { .. } => None,
            Self::Named { otherwise, .. } => otherwise.upstream_topic(topic),
        }
    }

    /// The name at the first cluster of a chain of hops.
    pub fn original_topic<'a>(&self, topic: &'a str) -> &'a str {
        let mut topic = topic;
        while let Some(upstream) = self.upstream_topic(topic).filter(|upstream| *upstream != topic) {
            topic = upstream;
        }
        topic
    }

    /// Whether a topic came through the cluster `target_alias` at some hop, so that copying it there is a loop.
    pub fn is_cycle(&self, topic: &str, target_alias: &str) -> bool {
        let mut topic = topic;
        while let Some(source) = self.topic_source(topic) {
            // An empty alias names no cluster.
            if source == target_alias && !source.is_empty() {
                return true;
            }
            match self.upstream_topic(topic) {
                Some(upstream) if upstream != topic => topic = upstream,
                Some(_) | None => return false,
            }
        }
        false
    }

    /// Names that MirrorMaker 2 since 4.0 takes for those of Kafka's and its own topics (`ReplicationPolicy.isInternalTopic`).
    pub fn is_internal_topic(&self, topic: &str) -> bool {
        topic.starts_with("__") || topic.starts_with('.') || self.is_mirror_maker_topic(topic)
    }

    /// MirrorMaker 2's offset syncs, checkpoints and those of its Connect, with the policy's separator or the default one.
    pub fn is_mirror_maker_topic(&self, topic: &str) -> bool {
        [self.internal_separator(), DEFAULT_SEPARATOR].into_iter().any(|separator| {
            let of_kind = topic.strip_suffix("internal").and_then(|rest| rest.strip_suffix(separator));
            of_kind.is_some_and(|rest| {
                topic.starts_with("mm2")
                    || rest.strip_suffix("checkpoints").is_some_and(|rest| rest.ends_with(separator))
            })
        })
    }

    /// MirrorMaker 2's liveness topic, at any hop.
    pub fn is_heartbeats_topic(&self, topic: &str) -> bool {
        match self {
            Self::Identity { has_heartbeats: false, .. } => false,
            Self::Named { otherwise, .. } => otherwise.is_heartbeats_topic(topic),
            // With an empty separator, every letter looks like an alias.
            _ => topic == HEARTBEATS_TOPIC || self.original_topic(topic) == HEARTBEATS_TOPIC,
        }
    }

    /// MirrorMaker 2's topic of translated group offsets.
    pub fn is_checkpoints_topic(&self, topic: &str) -> bool {
        let separator = self.internal_separator();
        topic.ends_with(&format!("{separator}checkpoints{separator}internal"))
    }

    /// Where MirrorMaker 2 publishes translated offsets of groups of a source.
    pub fn checkpoints_topic(&self, source_alias: &str) -> String {
        let separator = self.internal_separator();
        format!("{source_alias}{separator}checkpoints{separator}internal")
    }

    /// Where MirrorMaker 2 publishes offset syncs: `other_alias` is the cluster on the other side of the flow.
    pub fn offset_syncs_topic(&self, other_alias: &str) -> String {
        let separator = self.internal_separator();
        format!("mm2-offset-syncs{separator}{other_alias}{separator}internal")
    }

    fn internal_separator(&self) -> &str {
        match self {
            Self::Default { internal_separator, .. } | Self::Identity { internal_separator, .. } => {
                internal_separator
            }
            Self::Template { .. } | Self::Regex { .. } => DEFAULT_SEPARATOR,
            Self::Named { otherwise, .. } => otherwise.internal_separator(),
        }
    }
}

/// MirrorMaker 2's liveness topic or a copy of it, by its name.
fn is_heartbeats(topic: &str, separator: &str) -> bool {
    topic.strip_suffix(HEARTBEATS_TOPIC).is_some_and(|rest| rest.is_empty() || rest.ends_with(separator))
}

/// A name that MirrorMaker 2's identity policy takes for a copy of its liveness topic, and that is none.
pub fn is_taken_for_heartbeats(topic: &str, separator: &str) -> bool {
    topic.ends_with(HEARTBEATS_TOPIC) && !is_heartbeats(topic, separator)
}

/// Java's `topic.split(separator)[0]` when the split has at least two parts; trailing empty parts do not count.
fn first_part<'a>(topic: &'a str, separator: &str) -> Option<&'a str> {
    if separator.is_empty() {
        let mut ends = topic.char_indices().map(|(index, _)| index).skip(1);
        return ends.next().map(|end| &topic[..end]);
    }
    let (source, _) = topic.split_once(separator)?;
    topic.split(separator).skip(1).any(|part| !part.is_empty()).then_some(source)
}

fn after_first_part<'a>(topic: &'a str, separator: &str) -> Option<&'a str> {
    first_part(topic, separator).map(|source| &topic[source.len() + separator.len()..])
}

#[cfg(test)]
mod tests;

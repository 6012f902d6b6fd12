//! One direction of replication and its policies.

// Keys that are an enum.
mod choices;
// The keys.
mod keys;
// What a topic gets of the settings.
mod of_topic;
// Limits for hours of the day.
mod rate_limit;
// The values of the keys that filter and change records.
mod record_keys;
// Filters and header changes.
mod record_rules;
// The keys about schemas.
mod schemas;
// One topic added or removed.
mod single_topic;
// Where a partition begins.
mod start;
// Settings of some topics.
mod topic_settings;

use serde_json::{Map, Value};
use strait_replicator_core::rename::{DEFAULT_SEPARATOR, ReplicationPolicy, TopicTemplate};
use strait_replicator_core::selection::{
    FlowSelection, PatternError, TopicFilter, exactly, full_match, impossible_part,
};
use strait_replicator_core::topic_plan::{ConfigRules, DefaultsFrom};

pub use choices::{
    Compression, DefaultsOf, Delivery, GapPadding, Isolation, OffsetSyncs, Offsets, OnLoss, OnRefused,
    Rename, SchemaIdMode, Timestamps,
};
pub use keys::Flow;
pub(crate) use of_topic::LossPolicies;
pub use rate_limit::RateLimitHours;
pub use record_keys::{AddedHeader, RecordCondition, TranslatedParts};
pub use start::Start;
pub use topic_settings::{TopicPatterns, TopicSettings};

use super::key::TableReader;
use super::{Problem, problem};

impl Flow {
    /// `source--target`: the flow's name in REST, CLI and metrics.
    pub fn id(&self) -> String {
        strait_failover::flow_id::of(&self.source, &self.target)
    }

    /// Takes the place of a flow's id in the state topic for what concerns both directions.
    pub fn pair_id(&self) -> String {
        format!("pair/{}/{}", (&self.source).min(&self.target), (&self.source).max(&self.target))
    }

    /// A flow in the other direction, with defaults.
    pub fn reversed(&self) -> Self {
        Self::new(self.target.clone(), self.source.clone())
    }

    /// What remote names and MirrorMaker 2's tools call the source.
    pub fn name_of_source(&self) -> &str {
        self.source_alias.as_deref().unwrap_or(&self.source)
    }

    /// What remote names and MirrorMaker 2's tools call the target.
    pub fn name_of_target(&self) -> &str {
        self.target_alias.as_deref().unwrap_or(&self.target)
    }

    /// The flow with other values of some keys, by their names. All that is wrong with these is told.
    pub fn with_settings(&self, settings: Map<String, Value>) -> Result<Self, Vec<Problem>> {
        let mut problems = Vec::new();
        for (name, value) in &settings {
            let text = || {
                if value.is_string() {
                    value.as_str().unwrap_or_default().to_owned()
                } else {
                    value.to_string()
                }
            };
            match Self::KEYS.iter().find(|key| key.name() == name) {
                None => problems.push(problem(name, &text(), "a key of `[[flows]]`")),
                Some(key) if key.is_required() => {
                    problems.push(problem(name, &text(), "what the flow was created with"));
                }
                Some(key) if !key.is_of_type(value) || !key.is_in_range(value) => {
                    problems.push(problem(name, &text(), &key.allowed()));
                }
                Some(_) => {}
            }
        }
        if !problems.is_empty() {
            return Err(problems);
        }
        let mut flow = self.clone();
        if let Err(error) = flow.take_values(&mut TableReader::new(settings)) {
            return Err(vec![problem("flow", "", &error.to_string())]);
        }
        Ok(flow)
    }

    /// A value that is valid alone, but that another key of the flow rules out.
    pub fn conflict(&self) -> Option<Problem> {
        self.delivery_conflict().or_else(|| self.group_conflict())
    }

    fn group_conflict(&self) -> Option<Problem> {
        let group = Some(&self.import_offsets_from_group).filter(|group| !group.is_empty())?;
        let allowed = if !self.take_over.is_empty() {
            "no group, because `import_mm2_offsets_from` already says where to resume"
        } else if self.may_keep_offsets() {
            "no group, because some topics have `offsets = \"same\"`, and other replicators do not preserve offsets"
        } else {
            return None;
        };
        Some(problem("import_offsets_from_group", group, allowed))
    }

    fn delivery_conflict(&self) -> Option<Problem> {
        let allowed = if self.may_keep_offsets() && self.delivery == Delivery::AtLeastOnce {
            "exactly_once or transactions, because some topics have `offsets = \"same\"`"
        } else if self.may_follow_deletions() && !self.has_producer_id() {
            "exactly_once or transactions, because `follow_deletions_after_ms` recognizes copies by their producer id"
        } else {
            return None;
        };
        Some(problem("delivery", self.delivery.name(), allowed))
    }

    /// The rule from source topic to remote topic; a description of what is wrong with its keys.
    pub fn policy(&self) -> Result<ReplicationPolicy, Problem> {
        let wrong = |key: &str, value: &str, allowed: String| problem(key, value, &allowed);
        let (source_alias, separator) = (self.name_of_source().to_owned(), self.separator.clone());
        let internal_separator = if self.internal_topic_separator_enabled {
            separator.clone()
        } else {
            DEFAULT_SEPARATOR.to_owned()
        };
        let by_rule = match self.rename {
            Rename::Default => ReplicationPolicy::Default { separator, internal_separator },
            Rename::Identity => {
                let (renamed, has_heartbeats) = (self.renamed_before.clone(), !self.standby);
                ReplicationPolicy::Identity {
                    source_alias,
                    separator,
                    internal_separator,
                    renamed,
                    has_heartbeats,
                }
            }
            Rename::Template => {
                let template = TopicTemplate::parse_template(&self.rename_template)
                    .map_err(|error| wrong("rename_template", &self.rename_template, error.to_string()))?;
                ReplicationPolicy::Template { template, source_alias }
            }
            Rename::Regex => {
                let pattern = full_match(&self.rename_pattern).map_err(|error| {
                    wrong(
                        "rename_pattern",
                        &self.rename_pattern,
                        format!("a regular expression ({})", error.reason),
                    )
                })?;
                let replacement = self.rename_replacement.clone();
                if replacement.is_empty() {
                    return Err(wrong("rename_replacement", "", "a name, with groups as ${1}".to_owned()));
                }
                ReplicationPolicy::Regex { pattern: Box::new(pattern), replacement }
            }
        };
        let names = self.remote_topic_names.clone();
        Ok(if names.is_empty() {
            by_rule
        } else {
            ReplicationPolicy::Named { names, otherwise: Box::new(by_rule) }
        })
    }

    /// Whether a partition is not copied for now.
    pub fn is_paused(&self, topic: &str, partition: i32) -> bool {
        let is_it = |paused: &String| match paused.rsplit_once(':') {
            Some((of, number)) => of == topic && number.parse() == Ok(partition),
            None => paused == topic,
        };
        self.paused_topics.iter().any(is_it)
    }

    /// The limit of what the flow reads at a time, in bytes a second; 0 is none.
    pub fn rate_limit_at(&self, unix_ms: i64) -> u64 {
        self.rate_limit_hours.at(unix_ms, self.rate_limit_bytes)
    }

    /// Whether topics of heartbeats are copied; a custom name would not show where one comes from.
    pub fn copies_heartbeats(&self) -> bool {
        self.copy_heartbeats && matches!(self.rename, Rename::Default | Rename::Identity)
    }

    /// The patterns of the groups that are not synced. The group of a former replicator is among them, because it is no application.
    pub fn excluded_groups(&self) -> Vec<String> {
        let former = Some(&self.import_offsets_from_group).filter(|group| !group.is_empty());
        self.groups_exclude.iter().cloned().chain(former.map(|group| exactly(group))).collect()
    }

    /// Which topics of the source are copied, with the names that `policy` gives them.
    pub fn selection(&self, policy: ReplicationPolicy) -> Result<FlowSelection, PatternError> {
        Ok(FlowSelection {
            filter: TopicFilter::new(&self.topics, &self.topics_exclude)?,
            policy,
            target_alias: self.name_of_target().to_owned(),
            heartbeats: self.copies_heartbeats(),
        })
    }

    /// Where records go that the target refuses.
    pub fn dead_letter_topic(&self) -> String {
        if self.dead_letter_topic.is_empty() {
            format!("{}{}dead-letter", self.source, self.separator)
        } else {
            self.dead_letter_topic.clone()
        }
    }

    /// Which settings of topics are taken over.
    pub fn config_rules(&self) -> Result<ConfigRules, strait_replicator_core::selection::PatternError> {
        let defaults_from = match self.topic_defaults_from {
            DefaultsOf::Target => DefaultsFrom::Target,
            DefaultsOf::Source => DefaultsFrom::Source,
        };
        ConfigRules::new(&self.topic_configs_exclude, defaults_from)
    }

    /// Exclusions that no topic can match. They leave nothing out, as in MirrorMaker 2.
    pub(super) fn idle_exclusions(&self) -> impl Iterator<Item = String> {
        self.topics_exclude.iter().filter_map(|pattern| {
            let part = impossible_part(pattern)?;
            Some(format!("`{pattern}` in topics_exclude of {} can't exclude what it names, because no name has `{part}`", self.id()))
        })
    }

    /// A pattern that can't match would silently leave topics out.
    fn validate_topic_patterns(&self, key: &str, problems: &mut Vec<Problem>) {
        let topics = self
            .topics
            .iter()
            .enumerate()
            .map(|(at, pattern)| (format!("{key}.topics[{at}]"), pattern.clone()));
        let starts =
            self.topic_starts.keys().map(|name| (format!("{key}.topic_initial_offsets"), name.clone()));
        let renamed = (format!("{key}.rename_pattern"), self.rename_pattern.clone());
        for (key, pattern) in topics.chain(starts).chain([renamed]) {
            if let Some(part) = impossible_part(&pattern) {
                let allowed = format!("a pattern that a topic's name can match, and no name has `{part}`");
                problems.push(problem(&key, &pattern, &allowed));
            }
        }
    }

    /// What is wrong with patterns and secrets. Types and ranges are checked by key.
    pub(super) fn validate(&self, key: &str, problems: &mut Vec<Problem>) {
        if let Err(wrong) = self.policy() {
            problems.push(Problem { key: format!("{key}.{}", wrong.key), ..wrong });
        }
        let starts: Vec<String> = self.topic_starts.keys().cloned().collect();
        for (name, patterns) in [
            ("topics", &self.topics),
            ("topics_exclude", &self.topics_exclude),
            ("topic_configs_exclude", &self.topic_configs_exclude),
            ("groups", &self.groups),
            ("groups_exclude", &self.groups_exclude),
            ("subjects", &self.subjects),
            ("topic_initial_offsets", &starts),
        ] {
            for (position, pattern) in patterns.iter().enumerate() {
                if let Err(error) = TopicFilter::new(std::slice::from_ref(pattern), &[]) {
                    let key = format!("{key}.{name}[{position}]");
                    problems.push(problem(
                        &key,
                        pattern,
                        &format!("a regular expression ({})", error.reason),
                    ));
                }
            }
        }
        self.validate_topic_patterns(key, problems);
        self.validate_record_rules(key, problems);
        let conflict = self.conflict();
        problems.extend(conflict.map(|one| Problem { key: format!("{key}.{}", one.key), ..one }));
        for (user, password) in &self.scram_passwords {
            let key = format!("{key}.scram_passwords.{user}");
            password.check(&key, problems);
        }
    }
}

//! Which topics take part in a flow, and why the others do not: MirrorMaker 2's rule with reasons.
//! Patterns match whole names; exclude beats include; an empty include list selects nothing.

// Patterns that were compiled before.
mod compiled;
// What a pattern costs to compile.
mod cost;
// Patterns that match nothing.
mod impossible;
// Topics that a flow names in full.
mod named;

use std::sync::Arc;

use fancy_regex::{Expr, Regex};

use crate::rename::{ReplicationPolicy, canary_topic, is_canary_topic};

pub use cost::{MAX_TOTAL_PATTERN_COST, pattern_cost};
pub use impossible::impossible_part;
pub use named::IdlePattern;

/// What MirrorMaker 2 excludes by default, since 4.0.
pub const DEFAULT_EXCLUDES: [&str; 3] = [r"mm2.*\.internal", r".*\.replica", "__.*"];
/// The same before 4.0, which files may still have.
const EARLIER_DEFAULT_EXCLUDES: [&str; 2] = [r".*[\-.]internal", r".*[\-\.]internal"];

/// Topics that Kafka and Strait keep for themselves, whatever a flow names.
const RESERVED: [&str; 6] = [
    "__consumer_offsets",
    "__transaction_state",
    "__share_group_state",
    "__cluster_metadata",
    "strait-state.internal",
    "strait-offset-map.internal",
];
const RESERVED_PREFIX: &str = "__strait_";

/// An invalid regular expression.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid regular expression `{pattern}`: {reason}")]
pub struct PatternError {
    pub pattern: String,
    pub reason: String,
}

/// Whether a topic takes part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Selection {
    Selected,
    Excluded(ExclusionReason),
}

/// Why a topic does not take part.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ExclusionReason {
    #[error("its name is reserved for internal topics of Kafka, MirrorMaker 2 or Strait")]
    Internal,
    #[error("it matches none of the flow's include patterns")]
    NotIncluded,
    #[error("excluded by `{pattern}`")]
    ExcludedBy { pattern: String },
    #[error(
        "its name marks it as a replica of a topic on the target `{target_alias}`, so Strait does not copy the topic back; to copy the \
         topic anyway, add its full name to `topics`"
    )]
    Cycle { target_alias: String },
    #[error("failed to evaluate the pattern `{pattern}`: {reason}")]
    Undecided { pattern: String, reason: String },
}

impl Selection {
    /// The topic takes part.
    pub fn is_selected(&self) -> bool {
        match self {
            Self::Selected => true,
            Self::Excluded(_) => false,
        }
    }
}

#[derive(Clone, Debug)]
struct Pattern {
    text: String,
    regex: Arc<Regex>,
}

/// Topic names by regular expressions.
#[derive(Clone, Debug)]
pub struct TopicFilter {
    include: Vec<Pattern>,
    exclude: Vec<Pattern>,
}

impl TopicFilter {
    /// Reads the patterns. `exclude` takes the place of `DEFAULT_EXCLUDES`.
    pub fn new(include: &[String], exclude: &[String]) -> Result<Self, PatternError> {
        Ok(Self { include: patterns(include)?, exclude: patterns(exclude)? })
    }

    /// By the patterns alone.
    pub fn selects(&self, topic: &str) -> Selection {
        match self.decide(topic) {
            Ok(None) => Selection::Selected,
            Ok(Some(reason)) | Err(reason) => Selection::Excluded(reason),
        }
    }

    /// The same for names that are no topics.
    pub fn includes(&self, name: &str) -> bool {
        self.selects(name).is_selected()
    }

    /// Whether an included pattern is this name and no more. Such a one wins over the excludes that count by default.
    pub fn names(&self, topic: &str) -> bool {
        let is_name = |text: &str| text.trim().replace(r"\.", ".") == topic;
        self.include.iter().any(|pattern| pattern.text.split('|').any(is_name))
    }

    fn decide(&self, topic: &str) -> Result<Option<ExclusionReason>, ExclusionReason> {
        if let Some(pattern) = first_match(&self.exclude, topic)?
            && !(pattern.is_default_exclude() && self.names(topic))
        {
            return Ok(Some(ExclusionReason::ExcludedBy { pattern: pattern.text.clone() }));
        }
        let included = first_match(&self.include, topic)?.is_some();
        Ok((!included).then_some(ExclusionReason::NotIncluded))
    }

    /// Whether a pattern includes it that does not include everything.
    fn asks_for(&self, topic: &str) -> bool {
        let matches = |pattern: &Pattern, name| pattern.regex.is_match(name).unwrap_or(false);
        self.include.iter().any(|pattern| matches(pattern, topic) && !matches(pattern, "x"))
    }
}

impl Pattern {
    fn is_default_exclude(&self) -> bool {
        DEFAULT_EXCLUDES.iter().chain(&EARLIER_DEFAULT_EXCLUDES).any(|default| *default == self.text.trim())
    }
}

/// The whole rule of a flow: filter, heartbeats, internal topics and cycles.
#[derive(Clone, Debug)]
pub struct FlowSelection {
    pub filter: TopicFilter,
    pub policy: ReplicationPolicy,
    pub target_alias: String,
    /// Heartbeat topics take part whatever the filter (MirrorMaker 2's default).
    pub heartbeats: bool,
}

impl FlowSelection {
    /// Whether a topic belongs to Kafka or to a replicator, which create it even on a cluster that no application uses.
    pub fn is_housekeeping(&self, topic: &str) -> bool {
        topic.starts_with("__")
            || self.policy.is_internal_topic(topic)
            || self.policy.is_heartbeats_topic(topic)
    }

    /// Every flow copies heartbeats and canary records, which no application writes.
    pub fn is_of_applications(&self, topic: &str) -> bool {
        !self.policy.is_heartbeats_topic(topic) && !is_canary_topic(topic)
    }

    /// Whether the flow selects a topic, and applications use it. A move takes only such topics along.
    pub fn moves(&self, topic: &str) -> bool {
        self.selects(topic).is_selected() && self.is_of_applications(topic)
    }

    /// Whether a topic of the source takes part in the flow.
    pub fn selects(&self, topic: &str) -> Selection {
        if is_canary_topic(topic) && topic == canary_topic(&self.target_alias) {
            return Selection::Selected;
        }
        let is_named = self.filter.names(topic);
        if is_reserved(topic)
            || self.policy.is_mirror_maker_topic(topic)
            || !is_named && self.policy.is_internal_topic(topic)
        {
            return Selection::Excluded(ExclusionReason::Internal);
        }
        if !is_named && self.policy.is_cycle(topic, &self.target_alias) {
            return Selection::Excluded(ExclusionReason::Cycle { target_alias: self.target_alias.clone() });
        }
        if self.heartbeats && self.policy.is_heartbeats_topic(topic) {
            return Selection::Selected;
        }
        self.filter.selects(topic)
    }

    /// Whether the topic may be missed at the target, although it is left out: `topics` includes it.
    pub fn is_missed(&self, topic: &str, reason: &ExclusionReason) -> bool {
        match reason {
            ExclusionReason::NotIncluded => false,
            ExclusionReason::Internal => self.filter.asks_for(topic),
            ExclusionReason::ExcludedBy { .. }
            | ExclusionReason::Cycle { .. }
            | ExclusionReason::Undecided { .. } => {
                !matches!(first_match(&self.filter.include, topic), Ok(None))
            }
        }
    }
}

fn is_reserved(topic: &str) -> bool {
    RESERVED.contains(&topic) || topic.starts_with(RESERVED_PREFIX)
}

/// The pattern that matches only this name.
pub fn exactly(name: &str) -> String {
    fancy_regex::escape(name).into_owned()
}

/// A regular expression that matches whole texts only. Java's look-around, possessive quantifiers, `\Q..\E` and classes
/// such as `\p{Alnum}` work. As in Java, `\w`, `\d` and `\s` match only ASCII.
pub fn full_match(pattern: &str) -> Result<Regex, PatternError> {
    compiled::remembered(pattern, compile).map(Arc::unwrap_or_clone)
}

fn compile(pattern: &str) -> Result<Regex, PatternError> {
    let failure =
        |error: fancy_regex::Error| PatternError { pattern: pattern.to_owned(), reason: error.to_string() };
    cost::check(pattern)?;
    let unquoted = from_java(pattern);
    // A pattern such as `a)|(b` is only whole inside our own group: it must be valid on its own.
    Expr::parse_tree(&unquoted).map_err(failure)?;
    // A group id may contain a line break, which `.*` has to match as well.
    Regex::new(&format!(r"\A(?s:{unquoted})\z")).map_err(failure)
}

/// Java's classes of ASCII, which have POSIX's names.
const POSIX_CLASSES: [&str; 13] = [
    "Lower", "Upper", "ASCII", "Alpha", "Digit", "Alnum", "Punct", "Graph", "Print", "Blank", "Cntrl",
    "XDigit", "Space",
];

/// The class at the beginning of `escape`, such as `\p{Alnum}`, and what follows it.
fn posix_class(escape: &str) -> Option<(String, &str)> {
    let (negation, rest) = match escape.strip_prefix(r"\p{") {
        Some(rest) => ("", rest),
        None => ("^", escape.strip_prefix(r"\P{")?),
    };
    let (name, rest) = rest.split_once('}')?;
    POSIX_CLASSES.contains(&name).then(|| (format!("[{negation}[:{}:]]", name.to_ascii_lowercase()), rest))
}

/// The ASCII class for `\w`, `\d`, `\s` or a negation of these at the beginning of `escape`, and what follows it. Their
/// Unicode forms have thousands of states for each repetition.
fn shorthand_class(escape: &str) -> Option<(String, &str)> {
    let (class, rest) = escape.split_at_checked(2)?;
    let ascii = match class {
        r"\w" => "[[:word:]]",
        r"\W" => "[^[:word:]]",
        r"\d" => "[[:digit:]]",
        r"\D" => "[^[:digit:]]",
        r"\s" => "[[:space:]]",
        r"\S" => "[^[:space:]]",
        _ => return None,
    };
    Some((ascii.to_owned(), rest))
}

/// Java's `\Q..\E` as escaped text, and its classes of ASCII by POSIX's names.
fn from_java(pattern: &str) -> String {
    let mut out = String::with_capacity(pattern.len());
    let mut rest = pattern;
    while let Some(at) = rest.find('\\') {
        let (before, escape) = rest.split_at(at);
        out.push_str(before);
        if let Some(quoted) = escape.strip_prefix(r"\Q") {
            let (text, after) = quoted.split_once(r"\E").unwrap_or((quoted, ""));
            out.push_str(&fancy_regex::escape(text));
            rest = after;
        } else if let Some((class, after)) = posix_class(escape).or_else(|| shorthand_class(escape)) {
            out.push_str(&class);
            rest = after;
        } else {
            let width = 1 + escape.chars().nth(1).map_or(0, char::len_utf8);
            out.push_str(&escape[..width]);
            rest = &escape[width..];
        }
    }
    out.push_str(rest);
    out
}

fn patterns(texts: &[String]) -> Result<Vec<Pattern>, PatternError> {
    texts
        .iter()
        .map(|text| Ok(Pattern { text: text.clone(), regex: compiled::remembered(text.trim(), compile)? }))
        .collect()
}

fn first_match<'a>(patterns: &'a [Pattern], topic: &str) -> Result<Option<&'a Pattern>, ExclusionReason> {
    for pattern in patterns {
        let matched = pattern.regex.is_match(topic).map_err(|error| ExclusionReason::Undecided {
            pattern: pattern.text.clone(),
            reason: error.to_string(),
        })?;
        if matched {
            return Ok(Some(pattern));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests;

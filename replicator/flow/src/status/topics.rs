//! Topics that are not copied although somebody may expect it, as REST, CLI and metrics show them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What becomes of a topic of the source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TopicState {
    Copied,
    /// A pattern of the flow leaves it out.
    Excluded,
    /// Its name is one that Kafka, MirrorMaker 2 and Strait keep for themselves.
    Internal,
    /// It is a copy of a topic of the target, or has the name of one.
    FromTarget,
    /// There can't be a remote topic of its name, or another topic has it.
    Conflict,
    /// The target does not make the remote topic, or the source no longer lets Strait describe a topic that it has copied.
    Refused,
    /// For its partitions, leaders or settings.
    Waiting,
    /// The source no longer has it, and its remote topic remains.
    Orphaned,
    /// It is copied under another name now, and the remote topic of its earlier name remains.
    Renamed,
}

impl TopicState {
    pub const ALL: [Self; 9] = [
        Self::Copied,
        Self::Excluded,
        Self::Internal,
        Self::FromTarget,
        Self::Conflict,
        Self::Refused,
        Self::Waiting,
        Self::Orphaned,
        Self::Renamed,
    ];

    /// Its name in REST, CLI and metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Copied => "copied",
            Self::Excluded => "excluded",
            Self::Internal => "internal",
            Self::FromTarget => "from_target",
            Self::Conflict => "conflict",
            Self::Refused => "refused",
            Self::Waiting => "waiting",
            Self::Orphaned => "orphaned",
            Self::Renamed => "renamed",
        }
    }

    /// A person must do something, else it is never copied.
    pub fn is_problem(self) -> bool {
        matches!(self, Self::Conflict | Self::Refused)
    }
}

/// A topic of the source that is not copied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct TopicNotCopied {
    pub topic: String,
    /// The name that it would have at the target.
    pub remote_topic: String,
    pub state: TopicState,
    pub reason: String,
}

/// What a flow says of its topics while it has nothing worse to say.
pub(super) fn problem_of(topics: &[TopicNotCopied]) -> Option<String> {
    let mut problems = topics.iter().filter(|topic| topic.state.is_problem());
    let TopicNotCopied { topic, reason, .. } = problems.next()?;
    Some(match problems.count() {
        0 => format!("topic {topic} is not copied: {reason}"),
        more => format!("topic {topic} and {more} more are not copied: {reason}"),
    })
}

//! What an operator should do next: in words, as a command, and in a form that a program or a button can carry out.

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use utoipa::ToSchema;

/// What to do next.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NextStep {
    /// One or more sentences.
    pub text: String,
    pub command: String,
    pub action: Action,
    /// The flow to which the action applies.
    pub flow: String,
    /// The destination of a move.
    pub to: Option<String>,
    /// The topic to which `accept` or `restore` applies.
    #[serde(default)]
    pub topic: Option<String>,
    /// What `show` shows.
    pub section: Option<Section>,
}

/// What the command of a step does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = NextStepAction)]
pub enum Action {
    /// A planned move. If clients already work at its destination, it only brings the other cluster up to date.
    Move,
    /// A move away from a lost cluster.
    MoveAcceptingLoss,
    /// Starts the copy back for single topics that have failed over.
    Reverse,
    Approve,
    Resume,
    /// Accepts the losses of a topic, and resumes the partitions that have stopped at one.
    Accept,
    /// Gives the active cluster a deleted topic back.
    Restore,
    /// Removes the flow's rate limit.
    RemoveLimit,
    /// It changes nothing.
    Show,
}

/// A part of a flow's status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr, ToSchema)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
#[schema(as = StatusSection)]
pub enum Section {
    Summary,
    Topics,
    Partitions,
    Groups,
    Losses,
    Readiness,
    Differences,
    Operation,
    Gateway,
}

impl NextStep {
    fn new(text: impl Into<String>, action: Action, flow: &str, command: String) -> Self {
        Self {
            text: text.into(),
            command,
            action,
            flow: flow.to_owned(),
            to: None,
            topic: None,
            section: None,
        }
    }

    pub(crate) fn show(text: impl Into<String>, flow: &str, section: Section) -> Self {
        let command = format!("strait status {flow} {}", <&str>::from(section));
        Self { section: Some(section), ..Self::new(text, Action::Show, flow, command) }
    }

    pub(crate) fn move_to(text: String, flow: &str, to: &str) -> Self {
        Self {
            to: Some(to.to_owned()),
            ..Self::new(text, Action::Move, flow, format!("strait move {flow} --to {to}"))
        }
    }

    pub(crate) fn accepting_loss(self) -> Self {
        Self { action: Action::MoveAcceptingLoss, command: self.command + " --accept-loss", ..self }
    }

    pub(crate) fn reverse(text: String, flow: &str) -> Self {
        Self::new(text, Action::Reverse, flow, format!("strait failover reverse {flow}"))
    }

    pub(crate) fn approve(flow: &str) -> Self {
        Self::new(
            "Have another user approve it.",
            Action::Approve,
            flow,
            format!("strait failover approve {flow}"),
        )
    }

    pub(crate) fn accept(text: impl Into<String>, flow: &str, topic: &str) -> Self {
        let command = format!("strait repair accept {flow} {topic}");
        Self { topic: Some(topic.to_owned()), ..Self::new(text, Action::Accept, flow, command) }
    }

    pub(crate) fn restore(text: String, flow: &str, topic: &str) -> Self {
        let command = format!("strait repair restore {flow} {topic}");
        Self { topic: Some(topic.to_owned()), ..Self::new(text, Action::Restore, flow, command) }
    }

    pub(crate) fn remove_limit(flow: &str) -> Self {
        let command = format!("strait flow update {flow} --limit 0");
        Self::new("Raise the rate limit, or remove it.", Action::RemoveLimit, flow, command)
    }

    pub(crate) fn resume(flow: &str) -> Self {
        Self::new("Resume the flow.", Action::Resume, flow, format!("strait flow resume {flow}"))
    }
}

//! An operation as people and programs see it: what was asked for, and the steps so far. The steps are only output. What happens next
//! follows from the [`Placement`](crate::placement::Placement).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use utoipa::ToSchema;

use super::{OperationKind, Options, Side, Step};
use crate::topic_set::TopicSet;

/// The state of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, IntoStaticStr, ToSchema)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
#[schema(as = FailoverOperationState)]
pub enum OperationState {
    /// Somebody else than who asked for it has to approve.
    AwaitingApproval,
    Running,
    /// What was done is taken back.
    Aborting,
    Done,
    /// Clients stay where they were, or a failover has superseded the operation.
    Aborted,
}

impl OperationState {
    /// The name in REST, CLI and metrics.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    pub fn has_ended(self) -> bool {
        matches!(self, Self::Done | Self::Aborted)
    }
}

/// A step that was begun.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StepRecord {
    pub step: Step,
    /// Milliseconds since 1970.
    pub started_at_ms: i64,
    /// Null while it runs.
    pub ended_at_ms: Option<i64>,
    /// What it did or found, for a person.
    pub found: String,
    /// Something is to be taken back if the operation is aborted.
    pub has_changed: bool,
    pub is_undone: bool,
    /// The step, or the attempt to take it back, was given up at its deadline.
    #[serde(default)]
    pub is_incomplete: bool,
}

/// One operation of a flow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = FailoverOperation)]
pub struct Operation {
    pub id: String,
    pub kind: OperationKind,
    pub flow: String,
    #[serde(deserialize_with = "Options::of_any_version")]
    pub options: Options,
    /// The topics that it moves, by their names at the source; empty if it moves the whole flow.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub topics: BTreeSet<String>,
    /// The patterns by which the request has named them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub topic_patterns: Vec<String>,
    /// Other topics that were at the target before.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub already_moved: BTreeSet<String>,
    /// Set if the whole flow had moved, and only a part of it moves now: the topics that had returned to the source before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub already_returned: Option<BTreeSet<String>>,
    /// The unfinished operation whose place this failover took.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub supersedes: Option<Superseded>,
    /// It has the additional steps of a drill, and a drill's report.
    #[serde(default)]
    pub is_drill: bool,
    /// This failover was requested although its source answered, so an approval does not require that source to be down.
    #[serde(default)]
    pub source_answered: bool,
    /// It takes the clients of a gateway along, and has the steps for that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_gateways: bool,
    /// It is a planned move in a two-way pair, whose flows both keep running. So it only closes a side, drains it, and moves the groups.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_both_flows: bool,
    pub requested_by: String,
    pub reason: String,
    pub approved_by: Option<String>,
    pub state: OperationState,
    /// Milliseconds since 1970.
    pub started_at_ms: i64,
    /// Null while it runs.
    pub ended_at_ms: Option<i64>,
    /// In the order in which they were begun.
    pub steps: Vec<StepRecord>,
    /// What the present step waits for, or why it fails; empty if nothing holds it up.
    pub waits_for: String,
    /// Why it was aborted.
    pub aborted_because: Option<String>,
    /// Whether the flow and its reverse flow copied before.
    pub flow_ran: bool,
    pub reverse_ran: bool,
}

/// Where an unfinished operation had left the clients when a failover took its place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Superseded {
    pub id: String,
    /// Null if neither side accepted writes.
    pub writes: Option<Side>,
    pub groups: Side,
}

impl Operation {
    /// An operation that begins now. It has an id of time and kind.
    pub fn new(flow: &str, kind: OperationKind, options: Options, now_ms: i64) -> Self {
        Self {
            id: format!("{now_ms}-{}", kind.as_str()),
            kind,
            flow: flow.to_owned(),
            options,
            topics: BTreeSet::new(),
            topic_patterns: Vec::new(),
            already_moved: BTreeSet::new(),
            already_returned: None,
            supersedes: None,
            is_drill: false,
            source_answered: false,
            has_gateways: false,
            keeps_both_flows: false,
            requested_by: String::new(),
            reason: String::new(),
            approved_by: None,
            state: OperationState::Running,
            started_at_ms: now_ms,
            ended_at_ms: None,
            steps: Vec::new(),
            waits_for: String::new(),
            aborted_because: None,
            flow_ran: true,
            reverse_ran: false,
        }
    }

    /// Notes which topics are at the target when the operation begins. `copied` has those that the flow has copied.
    pub fn begin_with<'a>(&mut self, at_target: &TopicSet, copied: impl IntoIterator<Item = &'a String>) {
        let is_whole = *at_target == TopicSet::ALL && self.topics.is_empty();
        self.already_returned = (at_target.is_open_ended() && !is_whole).then(|| at_target.names().clone());
        self.already_moved = match self.already_returned {
            Some(_) => {
                let staying = self.others_at_target();
                copied.into_iter().filter(|topic| staying.contains(topic)).cloned().collect()
            }
            None => at_target.names() - &self.topics,
        };
    }

    /// A real failover. Nothing that has already gone wrong keeps anybody from it.
    pub fn is_emergency(&self) -> bool {
        self.kind == OperationKind::Failover && !self.is_drill
    }

    /// Whether the clients of a gateway wait from the closing of one side until the other is open. Only quick work is done in between.
    pub fn holds_clients(&self) -> bool {
        self.has_gateways && matches!(self.kind, OperationKind::Promote | OperationKind::Failback)
    }

    /// Only a failover of the whole flow takes the place of an unfinished operation, and not that of an equal one.
    pub fn can_supersede(&self, running: &Self) -> bool {
        self.is_emergency()
            && self.topics.is_empty()
            && (running.kind != self.kind || running.flow != self.flow)
    }

    /// The id of the failback or reverse that this failover has replaced while all clients were still at the target.
    pub fn interrupted_return(&self) -> Option<&str> {
        let kinds = [OperationKind::Failback, OperationKind::Reverse];
        self.replaced_at_target().filter(|id| kinds.iter().any(|kind| id.ends_with(kind.as_str())))
    }

    /// The id of the operation that this failover has replaced, if it had left all groups at the target and the source closed.
    pub fn replaced_at_target(&self) -> Option<&str> {
        let Superseded { id, writes, groups } = self.supersedes.as_ref()?;
        (*groups == Side::Target && *writes != Some(Side::Source) && self.moving() == TopicSet::ALL)
            .then_some(id)
    }

    /// Whether it moves only some topics of the flow, unless these are the last ones to leave the source.
    pub fn is_partial(&self) -> bool {
        !self.topics.is_empty() || self.already_returned.is_some() && self.kind.leaves() == Side::Target
    }

    /// The topics whose clients it moves.
    pub fn moving(&self) -> TopicSet {
        match (&self.already_returned, self.kind.leaves()) {
            _ if !self.topics.is_empty() => TopicSet::only(self.topics.clone()),
            (Some(returned), Side::Source) => TopicSet::only(returned.clone()),
            (Some(returned), Side::Target) => TopicSet::all_but(returned.clone()),
            (None, _) => TopicSet::all_but(self.already_moved.clone()),
        }
    }

    /// The topics that are at the target both before and after it.
    pub fn others_at_target(&self) -> TopicSet {
        match &self.already_returned {
            Some(returned) => TopicSet::all_but(returned.clone()).without(&self.moving()),
            None => TopicSet::only(self.already_moved.clone()),
        }
    }

    /// The topics that are at the target while its own are there.
    pub fn all_at_target(&self) -> TopicSet {
        self.others_at_target().with(&self.moving())
    }

    /// The same without anything that has happened since the request.
    pub fn as_asked(&self) -> Self {
        let (steps, waits_for) = (Vec::new(), String::new());
        Self {
            state: OperationState::Running,
            ended_at_ms: None,
            steps,
            waits_for,
            aborted_because: None,
            ..self.clone()
        }
    }

    /// Notes that a step begins, unless an earlier attempt has noted that.
    pub fn begin(&mut self, step: Step, now_ms: i64) {
        if self.steps.iter().all(|begun| begun.step != step) {
            self.steps.push(StepRecord {
                step,
                started_at_ms: now_ms,
                ended_at_ms: None,
                found: String::new(),
                has_changed: false,
                is_undone: false,
                is_incomplete: false,
            });
        }
    }

    /// Notes the end of a step. If another daemon has only confirmed it, the first result stays.
    pub fn finish(&mut self, step: Step, found: String, has_changed: bool, now_ms: i64) {
        if let Some(begun) =
            self.steps.iter_mut().find(|begun| begun.step == step && begun.ended_at_ms.is_none())
        {
            (begun.found, begun.has_changed, begun.ended_at_ms) = (found, has_changed, Some(now_ms));
        }
    }

    /// Notes that a step was given up at its deadline.
    pub fn give_up(&mut self, step: Step, reason: String, now_ms: i64) {
        if let Some(begun) = self.steps.iter_mut().find(|begun| begun.step == step) {
            (begun.found, begun.is_incomplete) = (reason, true);
            begun.ended_at_ms.get_or_insert(now_ms);
        }
    }

    /// Notes that an abort has taken back what these steps did, or has given that up.
    pub fn take_back(&mut self, steps: &[Step], is_confirmed: bool) {
        for begun in self.steps.iter_mut().filter(|begun| steps.contains(&begun.step)) {
            (begun.is_undone, begun.is_incomplete) = (true, !is_confirmed);
        }
    }

    /// Notes its end, which is an abort if there is a reason for one.
    pub fn end(&mut self, aborted_because: Option<String>, now_ms: i64) {
        self.state = if aborted_because.is_some() { OperationState::Aborted } else { OperationState::Done };
        (self.aborted_because, self.ended_at_ms) = (aborted_because, Some(now_ms));
        self.waits_for.clear();
    }

    /// Notes that a failover has taken its place.
    pub fn supersede(&mut self, by: &str, now_ms: i64) {
        self.end(Some(format!("superseded by {by}")), now_ms);
    }
}

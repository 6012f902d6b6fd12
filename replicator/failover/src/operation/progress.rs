//! An operation and how far it is, as it is kept: whoever continues it after a crash does the same next.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use utoipa::ToSchema;

use super::{OperationKind, Options, Side, Step};
use crate::topic_set::TopicSet;

const LOST_RESULT: &str = "this step was done, but its result was lost";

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

/// What is to be done next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    Do(Step),
    /// Takes a step back; with its place in `steps`.
    Undo(Step, usize),
    /// It has ended, or waits for an approval.
    Nothing,
}

/// Why an operation can't be aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AbortError {
    #[error("it has already ended")]
    Ended,
    #[error("clients may already have begun to switch clusters in step {}, so the operation must run to its end", .0.as_str())]
    Final(Step),
    #[error(
        "this operation replaced an earlier one, and Strait cannot roll back the earlier operation's changes"
    )]
    Superseding,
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

    /// Makes a failback move the `returning` topics, while the `staying` ones remain at the target.
    pub(crate) fn set_returning(&mut self, returning: &TopicSet, staying: &TopicSet) {
        let at_target = staying.with(returning);
        if !returning.is_open_ended() {
            self.topics.clone_from(returning.names());
        }
        match at_target.is_open_ended() {
            true => self.already_returned = Some(at_target.names().clone()),
            false => self.already_moved.clone_from(staying.names()),
        }
    }

    /// Where the producers and the consumers of a topic are to work now.
    pub fn sides_of(&self, topic: &str) -> (Option<Side>, Side) {
        if self.moving().contains(topic) {
            return (self.open_side(), self.groups_side());
        }
        let side = if self.others_at_target().contains(topic) { Side::Target } else { Side::Source };
        (Some(side), side)
    }

    /// Whether a planned move has yet to finish its first attempt at opening this side. A producer that arrives during that attempt can
    /// reorder its records. Later attempts may only be waiting for a Schema Registry.
    pub fn is_yet_to_open(&self, side: Side) -> bool {
        let has_tried = |begun: &StepRecord| {
            begun.step.is_final() && (begun.ended_at_ms.is_some() || !self.waits_for.is_empty())
        };
        matches!(self.kind, OperationKind::Promote | OperationKind::Failback)
            && side != self.kind.leaves()
            && !self.steps.iter().any(has_tried)
    }

    pub(crate) fn open_side(&self) -> Option<Side> {
        [Side::Source, Side::Target].into_iter().find(|side| self.is_open(*side))
    }

    /// All steps of the operation, in their order.
    pub fn planned_steps(&self) -> Vec<Step> {
        let steps =
            if self.is_drill { self.kind.drill_steps(self.options) } else { self.kind.steps(self.options) };
        if self.has_gateways { self.kind.with_gateway_steps(steps) } else { steps }
    }

    /// Whether this is a planned move, and `step` is the last one before it closes the side that clients leave.
    pub fn closes_after(&self, step: Step) -> bool {
        let is_planned = matches!(self.kind, OperationKind::Promote | OperationKind::Failback);
        // Clients are waiting from the hold on, so it counts as a part of closing.
        let steps = self.planned_steps().into_iter().filter(|one| *one != Step::HoldGateways);
        let next = steps.skip_while(|one| *one != step).nth(1);
        is_planned
            && self.state == OperationState::Running
            && next.and_then(Step::opens) == Some((self.kind.leaves(), false))
    }

    /// What is to be done next.
    pub fn next(&self) -> Next {
        match self.state {
            OperationState::AwaitingApproval | OperationState::Done | OperationState::Aborted => {
                Next::Nothing
            }
            OperationState::Running => {
                let next = self.planned_steps().into_iter().find(|step| !self.has_finished(*step));
                next.map_or(Next::Nothing, Next::Do)
            }
            OperationState::Aborting => {
                let mut begun = self.steps.iter().enumerate().rev();
                let undoing = begun.find_map(|(place, begun)| {
                    let undo = begun.step.undone_by().filter(|undo| self.is_left(begun, *undo))?;
                    Some(Next::Undo(undo, place))
                });
                undoing.unwrap_or(Next::Nothing)
            }
        }
    }

    /// Whether a step left something that `undo` returns to what it was.
    fn is_left(&self, begun: &StepRecord, undo: Step) -> bool {
        // The side that applications did not write to was closed before, too.
        let was_closed = undo.opens().is_some_and(|(side, _)| side != self.kind.leaves());
        let was_so = match undo {
            Step::RunFlow => self.flow_ran,
            Step::RunReverse => self.reverse_ran,
            Step::PauseReverse => !self.reverse_ran,

            _ => true,
        };
        // What was begun and did not end may have changed something.
        let has_changed = if begun.ended_at_ms.is_some() { begun.has_changed } else { was_so };
        // A hook may have stopped the producers, even if closing their side changed no ACL.
        !begun.is_undone && !was_closed && (has_changed || undo.opens().is_some())
    }

    pub(crate) fn has_finished(&self, step: Step) -> bool {
        self.steps.iter().any(|begun| begun.step == step && begun.ended_at_ms.is_some())
    }

    /// A step is begun. One that was begun before, and did not end, starts over.
    pub fn begin(&mut self, step: Step, now_ms: i64) {
        if self.steps.last().is_none_or(|last| last.step != step) {
            let (found, has_changed, is_undone) = (String::new(), false, false);
            self.steps.push(StepRecord {
                step,
                started_at_ms: now_ms,
                ended_at_ms: None,
                found,
                has_changed,
                is_undone,
                is_incomplete: false,
            });
        }
    }

    /// The step that was begun last has ended.
    pub fn finish(&mut self, found: String, has_changed: bool, now_ms: i64) {
        if let Some(last) = self.steps.last_mut() {
            (last.found, last.has_changed, last.ended_at_ms) = (found, has_changed, Some(now_ms));
        }
        self.waits_for.clear();
        if self.next() == Next::Nothing {
            (self.state, self.ended_at_ms) = (OperationState::Done, Some(now_ms));
        }
    }

    /// Enters a step that is known to have been done, although the cluster that stored it has lost it.
    pub(crate) fn add_lost_step(&mut self, step: Step, has_changed: bool, now_ms: i64) {
        self.begin(step, now_ms);
        self.finish(LOST_RESULT.to_owned(), has_changed, now_ms);
    }

    /// The same for all steps before the one that opens the destination, which is begun again. Returns their number.
    pub(crate) fn pass_lost_steps(&mut self, now_ms: i64) -> usize {
        (self.state, self.aborted_because) = (OperationState::Running, None);
        let mut passed = 0;
        while let Next::Do(step) = self.next() {
            if step.is_final() {
                self.begin(step, now_ms);
                break;
            }
            self.add_lost_step(step, true, now_ms);
            passed += 1;
        }
        passed
    }

    /// Whether a step was done, and what it found is no longer known.
    pub fn has_lost_result(&self, step: Step) -> bool {
        self.steps.iter().any(|begun| begun.step == step && begun.found == LOST_RESULT)
    }

    /// The step that was begun last is given up, and the operation continues.
    pub fn give_up(&mut self, reason: String, now_ms: i64) {
        if let Some(last) = self.steps.last_mut() {
            last.is_incomplete = true;
        }
        self.finish(reason, false, now_ms);
    }

    /// A step was taken back.
    pub fn undone(&mut self, place: usize, now_ms: i64) {
        if let Some(step) = self.steps.get_mut(place) {
            step.is_undone = true;
        }
        self.end_abort(now_ms);
    }

    /// A step could not be taken back in time. The abort continues with the others.
    pub fn give_up_undoing(&mut self, place: usize, now_ms: i64) {
        if let Some(step) = self.steps.get_mut(place) {
            step.is_incomplete = true;
        }
        self.undone(place, now_ms);
    }

    /// Ends the operation at once, without taking anything back, because a failover takes its place.
    pub fn supersede(&mut self, by: &str, now_ms: i64) {
        (self.state, self.ended_at_ms) = (OperationState::Aborted, Some(now_ms));
        self.aborted_because = Some(format!("superseded by {by}"));
    }

    /// Whether a step that misses its deadline aborts the operation. Otherwise the step is given up: clients may have moved, or
    /// they have no source to stay at.
    pub fn aborts_at_deadline(&self) -> bool {
        self.can_abort().is_ok() && (self.kind != OperationKind::Failover || self.is_drill)
    }

    /// Begins to take back what was done.
    pub fn abort(&mut self, because: String, now_ms: i64) -> Result<(), AbortError> {
        self.can_abort()?;
        if self.state != OperationState::Aborting {
            (self.state, self.aborted_because) = (OperationState::Aborting, Some(because));
        }
        self.end_abort(now_ms);
        Ok(())
    }

    fn end_abort(&mut self, now_ms: i64) {
        if self.next() == Next::Nothing {
            (self.state, self.ended_at_ms) = (OperationState::Aborted, Some(now_ms));
        }
    }

    /// Whether it can still be taken back.
    pub fn can_abort(&self) -> Result<(), AbortError> {
        if self.state.has_ended() {
            return Err(AbortError::Ended);
        }
        if self.supersedes.is_some() {
            return Err(AbortError::Superseding);
        }
        // One that was begun may have let the first client in.
        let last = self.steps.iter().find(|begun| begun.step.is_final());
        last.map_or(Ok(()), |begun| Err(AbortError::Final(begun.step)))
    }

    /// The side at which consumer groups are to read: they follow once their offsets are there, and stay where they were if the
    /// operation is aborted.
    pub fn groups_side(&self) -> Side {
        if matches!(self.state, OperationState::Aborting | OperationState::Aborted) {
            return self.kind.leaves();
        }
        let finished =
            self.steps.iter().rev().filter(|begun| begun.ended_at_ms.is_some() && !begun.is_undone);
        let moved = finished.filter_map(|begun| begun.step.moves_groups_to()).next();
        moved.unwrap_or_else(|| self.supersedes.as_ref().map_or(self.kind.leaves(), |before| before.groups))
    }

    /// Whether applications may write to a side as far as this operation decides: a side counts as open from when opening it
    /// begins, and until closing it has ended.
    pub fn is_open(&self, side: Side) -> bool {
        if self.state == OperationState::Aborted {
            return self.kind.leaves() == side;
        }
        let before = self.supersedes.as_ref().map_or(Some(self.kind.leaves()), |before| before.writes);
        let mut is_open = before == Some(side);
        for begun in &self.steps {
            if begun.is_undone {
                // Taking back returns it to what it was.
                continue;
            }
            match begun.step.opens() {
                Some((of, true)) if of == side => is_open = true,
                Some((of, false)) if of == side && begun.ended_at_ms.is_some() => is_open = false,
                _ => {}
            }
        }
        is_open
    }
}

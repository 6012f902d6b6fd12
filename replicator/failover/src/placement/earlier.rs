//! Converts what release 0.4.0 stored about a pair: a record of the active side, a role for each flow, and the steps of its last
//! operation. No other code reads these forms.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use strum::VariantArray;

use super::{Course, MoveTimes, Opposite, Phase, Placement, Request};
use crate::operation::{Operation, OperationKind, OperationState, Options, Side, Step};
use crate::reconcile::Action;
use crate::topic_set::TopicSet;
use crate::way_back::{CopiedTopics, PROBE};

/// The document [`Placement::DOCUMENT`] in either of its forms.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(untagged, expecting = "it is no placement of a pair")]
pub enum Stored {
    Current(Box<Placement>),
    Earlier(Box<Record>),
}

/// Where clients worked, in the terms of the flow whose operation wrote it.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Record {
    pub generation: i64,
    #[serde(default)]
    term: u64,
    #[serde(default)]
    cluster_ids: BTreeMap<String, String>,
    source: String,
    target: String,
    operation: String,
    operation_started_at_ms: i64,
    writes: Option<Side>,
    since_ms: i64,
    move_times: Option<MoveTimes>,
    #[serde(default)]
    moved_topics: BTreeSet<String>,
    #[serde(default)]
    returned_topics: BTreeSet<String>,
    #[serde(default)]
    denies_writes: bool,
    flow_stopped_at_ms: Option<i64>,
}

/// What moves had made of one flow.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Role {
    pub generation: i64,
    pub is_held: bool,
    pub moved_topics: BTreeSet<String>,
    #[serde(default)]
    returned_topics: BTreeSet<String>,
    pub has_unsent: bool,
    unsent_records: Option<u64>,
    pub derived: Option<DerivedFlow>,
}

/// A stored way back.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DerivedFlow {
    pub source: String,
    pub target: String,
    /// The keys that differ from their defaults.
    pub settings: Map<String, Value>,
}

/// The newest of each that any cluster stores for a pair.
#[derive(Clone, Debug, Default)]
pub struct Remains {
    pub record: Option<Record>,
    /// By the id of the flow.
    pub roles: BTreeMap<String, Role>,
    pub operation: Option<Operation>,
}

impl Stored {
    /// For a reader that has only this document. Of the earlier form, it learns no more than where clients work.
    pub fn into_placement(self) -> Option<Placement> {
        match self {
            Self::Current(placement) => Some(*placement),
            Self::Earlier(record) => Remains { record: Some(*record), ..Remains::default() }.convert(),
        }
    }
}

impl Record {
    /// Whether a release before 0.4.0 wrote it.
    pub fn predates_terms(&self) -> bool {
        self.term == 0 && self.cluster_ids.is_empty()
    }

    pub fn is_split(&self) -> bool {
        !self.moved_topics.is_empty() || !self.returned_topics.is_empty()
    }

    fn at_target(&self) -> TopicSet {
        let is_returning =
            self.writes.is_none() && self.operation.ends_with(OperationKind::Failback.as_str());
        match self.writes == Some(Side::Target) || is_returning || !self.returned_topics.is_empty() {
            true => TopicSet::all_but(self.returned_topics.clone()),
            false => TopicSet::only(self.moved_topics.clone()),
        }
    }

    /// Stands for the operation if no cluster that answers has it. One that has closed both sides is aborted.
    fn lost_operation(&self) -> Operation {
        let kind = OperationKind::VARIANTS.iter().find(|kind| self.operation.ends_with(kind.as_str()));
        let options = Options { deny_writes: self.denies_writes, reverse: false, ..Options::default() };
        let (flow, kind) =
            (format!("{}--{}", self.source, self.target), kind.copied().unwrap_or(OperationKind::Failover));
        let mut lost = Operation::new(&flow, kind, options, self.operation_started_at_ms);
        lost.id.clone_from(&self.operation);
        lost.state = OperationState::Done;
        if self.writes.is_none() {
            lost.begin_with(&self.at_target(), []);
            lost.begin(Action::Close.step(kind), self.since_ms);
            (lost.state, lost.aborted_because) =
                (OperationState::Aborting, Some(format!("{} has lost the operation", self.target)));
        }
        lost
    }
}

impl Role {
    /// Begins the names of the documents in the state topic. The id of the flow follows.
    pub const DOCUMENTS: &str = "role/";

    /// Stands for a role that cannot be parsed.
    pub fn unreadable() -> Self {
        Self { is_held: true, has_unsent: true, ..Self::default() }
    }

    /// The topics at the flow's target, if others were at its source.
    pub fn split(&self) -> Option<TopicSet> {
        let sets =
            [TopicSet::only(self.moved_topics.clone()), TopicSet::all_but(self.returned_topics.clone())];
        sets.into_iter().find(|set| !set.names().is_empty())
    }

    fn left_out(&self) -> TopicSet {
        if self.is_held { TopicSet::ALL } else { self.split().unwrap_or_default() }
    }
}

impl DerivedFlow {
    /// The names as [`Opposite::Derived`] has them.
    fn names(&self) -> CopiedTopics {
        let read = |key: &str| self.settings.get(key).cloned().unwrap_or_default();
        let originals: BTreeMap<String, String> =
            serde_json::from_value(read("remote_topic_names")).unwrap_or_default();
        let patterns: Vec<String> = serde_json::from_value(read("topics")).unwrap_or_default();
        let is_listed = !originals.is_empty() && !self.settings.contains_key("rename_pattern");
        let listed = patterns.iter().map(|pattern| pattern.replace(r"\.", ".")).filter(|name| {
            is_listed && !originals.contains_key(name) && !name.contains(['(', '[', '*', '+', '?', '|'])
        });
        let unchanged = Vec::from_iter(listed.map(|name| (name.clone(), name)));
        let rule =
            read("rename_pattern").as_str().unwrap_or("(.+)").replace("(.+)", PROBE).replace(r"\.", ".");
        let by_rule = (!is_listed).then(|| (PROBE.to_owned(), rule));
        originals.into_iter().map(|(remote, topic)| (topic, remote)).chain(unchanged).chain(by_rule).collect()
    }
}

/// The topics at the target of an operation's flow, as far as its steps have got.
pub fn at_target_after(operation: &Operation) -> TopicSet {
    match has_begun(operation, Action::Open) == (operation.kind.leaves() == Side::Source) {
        true => operation.all_at_target(),
        false => operation.others_at_target(),
    }
}

fn has_begun(operation: &Operation, action: Action) -> bool {
    operation.steps.iter().any(|begun| begun.step == action.step(operation.kind) && !begun.is_undone)
}

impl Remains {
    /// `None` if no move has left a trace.
    pub fn convert(self) -> Option<Placement> {
        let Self { record, roles, operation } = self;
        let recorded_at_ms = record.as_ref().map(|record| record.operation_started_at_ms);
        let last = operation.filter(|one| !one.steps.is_empty() && Some(one.started_at_ms) >= recorded_at_ms);
        let last = last.or_else(|| record.as_ref().map(Record::lost_operation));
        let is_pending = last.as_ref().is_some_and(|last| !last.state.has_ended());
        let (flow, at_target) = match (&record, &last) {
            (_, Some(last))
                if is_pending
                    && last.kind.leaves() == Side::Source
                    && last.replaced_at_target().is_none() =>
            {
                (last.flow.clone(), last.others_at_target())
            }
            (_, Some(last)) if is_pending => (last.flow.clone(), last.all_at_target()),
            (_, Some(last)) if Some(last.started_at_ms) > recorded_at_ms => {
                (last.flow.clone(), at_target_after(last))
            }
            (Some(record), _) => (format!("{}--{}", record.source, record.target), record.at_target()),
            (None, _) => roles
                .iter()
                .min_by_key(|(_, role)| role.derived.is_some())
                .map(|(id, role)| (id.clone(), role.left_out()))?,
        };
        let (source, target) = flow.split_once("--")?;
        let is_way_back = roles.get(&flow).is_some_and(|role| role.derived.is_some());
        let (home, away) = if is_way_back { (target, source) } else { (source, target) };
        let mut placement = Placement::new(home, away);
        let [forward, back] = [home, away].map(|cluster| roles.get(&placement.flow_from(cluster)));
        if let Some(derived) = back.and_then(|role| role.derived.as_ref()) {
            placement.derive_way_back(derived.names());
        }
        let with_names = placement.clone();
        let original_name = |topic: &String| with_names.original_name(topic).unwrap_or_else(|| topic.clone());
        let named = |topics: TopicSet, flow: &str| {
            if flow.starts_with(&format!("{home}--")) { topics } else { topics.renamed(original_name) }
        };

        placement.at_away = match is_way_back {
            // It selected only the topics that the configured flow had moved.
            true => forward.and_then(Role::split).unwrap_or(TopicSet::ALL).without(&named(at_target, &flow)),
            false => at_target,
        };
        placement.is_by_way_back = is_way_back && placement.at_away.is_empty();
        if back.is_some_and(|role| role.derived.is_none()) {
            let has_paused_it = last
                .as_ref()
                .is_some_and(|last| is_pending && last.kind == OperationKind::Promote && last.reverse_ran);
            let runs_beside =
                (has_paused_it || back.is_some_and(|role| !role.is_held)) && placement.at_away.is_empty();
            placement.opposite = if runs_beside {
                Opposite::TwoWay { renames: false }
            } else {
                Opposite::Own(CopiedTopics::new())
            };
        }
        let is_done =
            |kind| last.as_ref().is_some_and(|last| (last.kind, last.state) == (kind, OperationState::Done));
        if !back.map_or(is_done(OperationKind::Reverse), |role| !role.is_held) {
            placement.unfed = placement.at_away.clone();
        }
        if let Some(role) = forward.filter(|_| !is_pending || is_way_back) {
            placement.unfed = placement.unfed.with(&role.left_out().without(&placement.at_away));
            let stopped_at_ms = record.as_ref().and_then(|record| record.flow_stopped_at_ms);
            placement.home.is_resumed = !is_pending
                && role.left_out().is_empty()
                && stopped_at_ms.is_some_and(|at_ms| at_ms < role.generation);
        }
        if let Some(last) = &last {
            let (source, target) = last.flow.split_once("--")?;
            let origin = if last.kind.leaves() == Side::Source { source } else { target };
            let mut request = Request::new(last, origin, named(last.moving(), &last.flow));
            request.is_along_way_back = source == away && placement.has_derived_way_back();
            if is_done(OperationKind::Failover) && back.is_some_and(|role| role.derived.is_some()) {
                placement.unfed = placement.unfed.with(&request.topics);
            }
            placement.request = Some(request);
            if is_pending { placement.catch_up_with(last) } else { placement.end_like(last) }
        }
        for (cluster, role) in [(home, forward), (away, back)] {
            let lacks_copy = placement.lacks_copy_at(cluster);
            let (site, role) = (placement.site_mut(cluster), role.cloned().unwrap_or_default());
            (site.has_unsent, site.unsent_records) =
                (site.has_unsent || role.has_unsent, role.unsent_records);
            site.is_unexamined |= role.has_unsent && lacks_copy;
            site.must_close |=
                site.is_unexamined && last.as_ref().is_some_and(|last| last.options.deny_writes);
            site.cluster_id = record.as_ref().and_then(|record| record.cluster_ids.get(cluster).cloned());
        }
        let generations =
            roles.values().map(|role| role.generation).chain(record.iter().map(|record| record.generation));
        (placement.generation, placement.copies_generation) =
            (generations.fold(placement.decided_at_ms().max(1), i64::max), 1);
        let turn = last.iter().flat_map(|last| &last.steps).rfind(|begun| begun.step.opens().is_some());
        let since_ms = record
            .as_ref()
            .map(|record| record.since_ms)
            .or(turn.map(|begun| begun.started_at_ms))
            .unwrap_or(0);
        placement.times = MoveTimes { others_ms: since_ms, ..MoveTimes::default() };
        if let Some(record) = record {
            (placement.term, placement.denies_writes) = (record.term, record.denies_writes);
            placement.times = record.move_times.unwrap_or(placement.times);
        }
        Some(placement).filter(|placement| placement.broken_invariant().is_none())
    }
}

impl Placement {
    /// Takes the request as far as the steps of an unfinished operation had got.
    fn catch_up_with(&mut self, operation: &Operation) {
        let Some(origin) = self.request.as_ref().map(|request| request.origin.clone()) else { return };
        let destination = self.other(&origin).to_owned();
        self.site_mut(&destination).wants_copy = operation.options.reverse;
        let has_moved = operation.kind != OperationKind::Reverse && has_begun(operation, Action::Open);
        let is_planned = operation.kind != OperationKind::Failover;
        let begins = [
            (
                Phase::Leaving,
                has_moved || operation.kind != OperationKind::Reverse && has_begun(operation, Action::Close),
            ),
            (Phase::Opening, has_moved),
            (Phase::MovingGroups, has_moved && is_planned && has_begun(operation, Action::MoveGroups)),
            (Phase::Serving, has_moved && is_planned && has_begun(operation, Action::StopCopy)),
        ];
        let at_ms = operation.steps.last().map_or(0, |begun| begun.started_at_ms);
        begins
            .into_iter()
            .filter(|(_, has_begun)| *has_begun)
            .for_each(|(phase, _)| self.enter(phase, at_ms));
        for begun in operation.steps.iter().filter(|begun| begun.ended_at_ms.is_some() && !begun.is_undone) {
            let actions = Action::VARIANTS
                .iter()
                .filter(|action| action.is_shown() && action.step(operation.kind) == begun.step);
            actions.for_each(|action| self.note(*action, !begun.is_incomplete));
            if matches!(begun.step, Step::RunFlow | Step::RunReverse) && !begun.is_incomplete {
                self.feed(if begun.step == Action::Feed.step(operation.kind) {
                    &origin
                } else {
                    &destination
                });
            }
        }
        if operation.kind == OperationKind::Promote
            && !has_moved
            && has_begun(operation, Action::StopCopyBack)
            && !self.is_split()
        {
            self.halt(&destination, true);
        }
        if let Some(because) = &operation.aborted_because {
            self.abort(because.clone(), false);
        }
    }

    /// Notes what an operation that has ended could not do.
    fn end_like(&mut self, operation: &Operation) {
        let Some(request) = self.request.as_mut() else { return };
        request.has_ended = true;
        request.course =
            operation.aborted_because.clone().map_or(Course::Moved, |because| Course::Aborted { because });
        let (origin, asked) = (request.origin.clone(), Box::new(request.operation.clone()));
        let (destination, is_aborted) =
            (self.other(&origin).to_owned(), operation.state == OperationState::Aborted);
        let (stays, given_up) =
            if is_aborted { (&origin, Action::Close) } else { (&destination, Action::Open) };
        if operation
            .steps
            .iter()
            .any(|begun| begun.is_incomplete && begun.step == given_up.step(operation.kind))
        {
            self.site_mut(stays).must_open = Some(asked);
        }
        match (operation.kind, is_aborted) {
            (OperationKind::Failover, false) => self.site_mut(&origin).wants_copy = operation.options.reverse,
            // A person has declined it.
            (OperationKind::Reverse, true)
                if operation.aborted_because.as_ref().is_some_and(|because| because.starts_with("by ")) => {}
            (OperationKind::Reverse | OperationKind::Failback, true) => {
                self.site_mut(&destination).wants_copy = operation.options.reverse
            }
            _ => {}
        }
    }
}

//! The answer for each set of topics, and for the daemon as a whole.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use utoipa::ToSchema;

use crate::copy::{CopyState, Loss, TopicCopy};
use crate::facts::Facts;
use crate::operation::RunningOperation;
use crate::placement::Placement;
use crate::problem::{Code, Problem};
use crate::step::NextStep;
use crate::text::{counted, time};
use crate::{flow_problems, gateway, moves};

/// Whether the topics of a daemon's flows are protected.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Health {
    /// Milliseconds since 1970.
    pub evaluated_at_ms: i64,
    /// A flow and its way back have one set, unless the clients of their topics work at different clusters.
    pub topic_sets: Vec<Protection>,
}

/// The topics of a flow whose clients work at the same cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Protection {
    /// The flow as it is configured, whichever way the records are copied now.
    pub flow: String,
    pub source: String,
    pub target: String,
    /// By their names at the source. Null stands for all topics that no other set of this flow names.
    pub topics: Option<BTreeSet<String>>,
    pub verdict: Verdict,
    /// Null if that is not known, and while a move has closed both clusters.
    pub producers_at: Option<String>,
    /// Null if that is not known.
    pub consumers_at: Option<String>,
    /// The first is at a cluster of this flow, and `verdict` and `loss` refer to it.
    pub copies: Vec<TopicCopy>,
    pub loss: Loss,
    pub operation: Option<RunningOperation>,
    /// In the order in which to deal with them.
    pub problems: Vec<Problem>,
    /// Null if there is nothing to do.
    pub next_step: Option<NextStep>,
    /// Sentences that need no action now.
    pub notes: Vec<String>,
}

/// From the best to the worst.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, IntoStaticStr, ToSchema,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
#[schema(as = ProtectionVerdict)]
pub enum Verdict {
    /// The copy is current, the audit knows of no difference, and clients could move to it.
    Protected,
    Moving,
    /// The flow is paused until a set time.
    Paused,
    /// Nothing is known to be wrong, but this daemon has not checked everything.
    Unknown,
    /// There is a problem, but the copy is not known to be outdated.
    AtRisk,
    /// The copy is missing, has stopped or is too far behind.
    Unprotected,
}

impl Health {
    pub fn of(facts: &Facts) -> Self {
        let placements = Placement::all(facts);
        let sets =
            placements.iter().map(|placement| (placement.is_empty_rest(), Protection::of(facts, placement)));
        let topic_sets = sets
            .filter(|(is_empty, set)| !is_empty || set.verdict != Verdict::Unknown)
            .map(|(_, set)| set)
            .collect();
        Self { evaluated_at_ms: facts.now_ms, topic_sets }
    }

    /// Each problem once, although it may concern several sets, in the order in which to deal with them.
    pub fn problems(&self) -> Vec<&Problem> {
        let mut seen = BTreeSet::new();
        let all = self.topic_sets.iter().flat_map(|set| &set.problems);
        let mut problems = Vec::from_iter(all.filter(|one| seen.insert((one.code, &one.flow, &one.subject))));
        problems.sort_by_key(|problem| problem.code);
        problems
    }
}

impl Protection {
    fn of(facts: &Facts, placement: &Placement<'_>) -> Self {
        let flow = placement.flow;
        let mut problems = moves::problems(facts, placement);
        problems.extend(gateway::problems(facts, flow));
        problems.extend(placement.path().flat_map(|hop| flow_problems::of(facts, hop)));
        if problems.iter().any(|problem| problem.code == Code::GatewayDown) {
            // This check of readiness would only say it again.
            problems.retain(|one| (one.code, one.subject.as_str()) != (Code::NotReady, "gateways"));
        }
        problems.sort_by_key(|problem| problem.code);

        // A copy of a copy is no better than the first one.
        let mut worst = CopyState::Current;
        let mut copies = Vec::from_iter(placement.path().map(|hop| {
            let copy = TopicCopy::of(facts, hop);
            worst = worst.max(copy.state);
            TopicCopy { state: worst, ..copy }
        }));
        copies.reverse();
        copies.extend(placement.branches(facts).map(|hop| TopicCopy::of(facts, &hop)));

        let operation =
            placement.path().filter_map(|hop| hop.flow.or(hop.opposite)?.operation.clone()).last();

        let (producers_at, consumers_at) =
            if placement.may_be_elsewhere(facts) { (None, None) } else { clients(placement) };
        Self {
            flow: flow.id.clone(),
            source: flow.source.clone(),
            target: flow.target.clone(),
            topics: placement.topics.clone(),
            verdict: verdict(placement, worst, !problems.is_empty(), operation.as_ref()),
            producers_at,
            consumers_at,
            copies,
            loss: placement
                .path()
                .map(|hop| Loss::of(facts, hop))
                .reduce(Loss::followed_by)
                .unwrap_or_default(),
            next_step: problems
                .first()
                .map(|problem| problem.step.clone())
                .or(operation.as_ref().map(RunningOperation::next_step)),
            operation,
            problems,
            notes: notes(facts, placement),
        }
    }

    /// Where clients work, in a few words.
    pub fn describe_clients(&self) -> String {
        match (&self.producers_at, &self.consumers_at) {
            (_, None) => "unknown".to_owned(),
            (None, Some(consumers)) => format!("{consumers} (producers must stop)"),
            (Some(producers), Some(consumers)) if producers == consumers => producers.clone(),
            (Some(producers), Some(consumers)) => format!("{producers} (consumers still at {consumers})"),
        }
    }
}

fn clients(placement: &Placement<'_>) -> (Option<String>, Option<String>) {
    let (clients, at) = (&placement.flow.clients, placement.first_hop().from);
    let is_between =
        clients.producers_at.as_ref() != Some(&clients.consumers_at) && placement.topics.is_none();
    match clients.unknown_because {
        Some(_) => (None, None),
        None if is_between => (clients.producers_at.clone(), Some(clients.consumers_at.clone())),
        None => (Some(at.to_owned()), Some(at.to_owned())),
    }
}

fn verdict(
    placement: &Placement<'_>,
    copy: CopyState,
    has_problems: bool,
    operation: Option<&RunningOperation>,
) -> Verdict {
    let is_checked = operation.is_none()
        && placement.own.flow.is_some_and(|flow| {
            flow.failed_checks.is_some() && flow.pending_comparison.is_none() && flow.audit.partitions() == 0
        });
    match copy {
        CopyState::Current | CopyState::Unknown if has_problems => Verdict::AtRisk,
        _ if has_problems => Verdict::Unprotected,
        _ if operation.is_some_and(RunningOperation::moves_clients) => Verdict::Moving,
        CopyState::Paused => Verdict::Paused,
        CopyState::Current if is_checked => Verdict::Protected,
        _ => Verdict::Unknown,
    }
}

fn notes(facts: &Facts, placement: &Placement<'_>) -> Vec<String> {
    let (hop, mut notes) = (&placement.own, Vec::from_iter(gateway::note(placement.flow)));
    if let Some(records @ 1..) = hop.opposite.and_then(|left| left.clients.unsent_records) {
        notes.push(format!(
            "A failover has left {} at {} that {} lacks. To produce them again when clients return, add `--unsent replay` to that move.", counted(records, "record"), hop.to, hop.from
        ));
    }
    if let Some(flow) = hop.flow.filter(|flow| flow.is_paused() && !hop.is_missing()) {
        let of_drill = flow_problems::drill_until_ms(facts, flow).map(|until_ms| {
            format!("A drill runs until {}, and has paused the copy to {}.", time(until_ms), hop.to)
        });
        let of_pause = flow
            .paused_until_ms
            .map(|until_ms| format!("{} is paused until {}.", flow.title(), time(until_ms)));
        notes.extend(of_drill.or(of_pause));
    }
    match hop.flow.filter(|flow| !flow.is_paused()) {
        Some(flow) if flow.runs_elsewhere => notes.push(format!(
            "Other daemons run some or all of {}, and this one has no current report from them, so ask them too.",
            flow.id
        )),
        Some(flow) if flow.failed_checks.is_none() && flow.operation.is_none() => {
            notes.push(format!("Strait has not yet checked whether clients could move to {}.", hop.to))
        }
        Some(flow) if flow.audit.partitions() > 0 && flow.operation.is_none() => notes.push(format!(
            "Strait is still comparing {} with the copy at {}.",
            counted(flow.audit.partitions(), "partition"),
            hop.to
        )),
        Some(flow) if flow.operation.is_none() => notes.extend(
            flow.pending_comparison.iter().map(|what| format!("Strait has not compared everything: {what}.")),
        ),
        _ => {}
    }
    notes
}

//! The problems that call for a move, and those that a move leaves behind.

use crate::facts::{Facts, FlowFacts};
use crate::placement::{Hop, Placement};
use crate::problem::{Code, Problem};
use crate::step::{NextStep, Section};
use crate::text::sentence;

/// A split brain is a problem for this long after the last stray write.
pub const SPLIT_BRAIN_MS: i64 = 5 * 60 * 1_000;

pub(crate) fn problems(facts: &Facts, placement: &Placement<'_>) -> Vec<Problem> {
    let (flow, mut problems) = (placement.flow, Vec::from_iter(lost_active_cluster(facts, placement)));
    for hop in placement.path() {
        problems.extend(
            [lost_standby(facts, hop), no_copy(facts, hop)]
                .into_iter()
                .flatten()
                .chain([hop.flow, hop.opposite].into_iter().filter_map(|left| split_brain(facts, left?))),
        );
    }
    if let Some(operation) = flow.operation.as_ref().filter(|operation| operation.awaits_approval()) {
        let message = format!("A {} of {} waits for an approval.", operation.kind, operation.flow);
        problems.push(Problem::new(
            Code::AwaitingApproval,
            &flow.id,
            "",
            message,
            NextStep::approve(&operation.flow),
        ));
    }
    if let Some(reason) = &flow.clients.unknown_because {
        let step = NextStep::show(
            "Let this daemon read the state topics of both clusters.",
            &flow.id,
            Section::Summary,
        );
        problems.push(Problem::new(Code::ActiveSideUnknown, &flow.id, "", sentence(reason), step));
    }
    problems
}

fn outage(facts: &Facts, hop: &Hop<'_>, cluster: &str, step: NextStep) -> Option<Problem> {
    let (error, id) = (facts.outages.get(cluster)?, hop.configured_id());
    let (message, step) = match facts.refused_logins.contains(cluster) {
        true => (
            format!("Cluster {cluster} refuses Strait's login: {error}"),
            NextStep::show(
                format!("Correct Strait's credentials for {cluster}; `strait check` tests them."),
                id,
                Section::Summary,
            ),
        ),
        false => (format!("Cluster {cluster} is down: {error}"), step),
    };
    Some(Problem::new(Code::ClusterDown, id, cluster, message, step))
}

fn lost_active_cluster(facts: &Facts, placement: &Placement<'_>) -> Option<Problem> {
    let hop = placement.first_hop();
    let (Hop { from, to, .. }, id) = (hop, hop.configured_id());
    let running = hop.flow.or(hop.opposite).and_then(|flow| flow.operation.as_ref());
    let step = if running.is_some_and(|operation| operation.kind == "failover" && operation.to == *to) {
        NextStep::show("Wait for the failover to end.", id, Section::Operation)
    } else if hop.flow.is_some_and(FlowFacts::may_be_reached_by_another) && !facts.is_down(to) {
        NextStep::show(
            format!("Ask the daemon that runs the flow whether it reaches {from}."),
            id,
            Section::Summary,
        )
    } else if facts.is_down(to) || placement.flow.clients.unknown_because.is_some() {
        NextStep::show(format!("Restore {from}, or this daemon's access to it."), id, Section::Summary)
    } else {
        let cost = if hop.is_missing() {
            format!(", which may lack all records that they have written at {from}")
        } else {
            String::new()
        };
        NextStep::move_to(
            format!(
                "If applications cannot reach {from} either, and cannot wait for it, move them to {to}{cost}."
            ),
            id,
            to,
        )
        .accepting_loss()
    };
    outage(facts, hop, from, step)
}

fn lost_standby(facts: &Facts, hop: &Hop<'_>) -> Option<Problem> {
    let has_closed_writes = |flow: &FlowFacts| {
        flow.clients.producers_at.is_none()
            && flow.operation.as_ref().is_some_and(|operation| operation.moves_clients_to(hop.to))
    };
    if hop.flow.is_some_and(has_closed_writes) && !facts.is_down(hop.from) {
        let text = format!(
            "The move has closed {0} to writes, and waits for {1}. If producers cannot wait, open {0} again.",
            hop.from, hop.to
        );
        return outage(
            facts,
            hop,
            hop.to,
            NextStep::move_to(text, hop.configured_id(), hop.from).accepting_loss(),
        );
    }
    let afterwards = match hop.opposite.filter(|_| hop.is_missing()) {
        None => "The copy then continues.",
        Some(left) if left.clients.copies_back_automatically => "Strait then brings it up to date.",
        Some(_) => "The status then shows how to bring it up to date.",
    };
    let text = format!("Restore {}, or this daemon's access to it. {afterwards}", hop.to);
    outage(facts, hop, hop.to, NextStep::show(text, hop.configured_id(), Section::Summary))
}

fn no_copy(facts: &Facts, hop: &Hop<'_>) -> Option<Problem> {
    let left = hop.opposite.filter(|_| hop.is_missing())?;
    // Every planned move has a moment in which the copy is turned round, but it must not exceed the target.
    let is_brief = left
        .clients
        .moved_at_ms
        .is_none_or(|at_ms| (facts.now_ms - at_ms) as f64 <= left.rpo_target_seconds * 1_000.0);
    if is_brief
        && left.operation.as_ref().is_some_and(|operation| {
            operation.kind != "failover" && operation.moves_clients_to(hop.from) && !facts.is_down(hop.to)
        })
    {
        return None;
    }
    let failure = left
        .clients
        .failed_reverse
        .as_ref()
        .map_or(String::new(), |reason| format!(" The last attempt was aborted: {reason}."));
    let message = format!(
        "New records at {} have no copy, because nothing copies them back to {}.{failure}",
        hop.from, hop.to
    );
    Some(Problem::new(Code::NoCopy, hop.configured_id(), hop.from, message, copy_back(hop, left)))
}

fn copy_back(hop: &Hop<'_>, left: &FlowFacts) -> NextStep {
    let text = format!(
        "Bring {} up to date, which also accepts a new cluster id. Clients stay at {}.",
        hop.to, hop.from
    );
    match &left.operation {
        Some(operation) => operation.next_step(),
        None if left.clients.single_topics.is_empty() => {
            NextStep::move_to(text, hop.configured_id(), hop.from)
        }
        None => NextStep::reverse(text, &left.id),
    }
}

fn split_brain(facts: &Facts, left: &FlowFacts) -> Option<Problem> {
    left.clients.split_brain_at_ms.filter(|at_ms| facts.now_ms - at_ms < SPLIT_BRAIN_MS)?;
    let message =
        format!("Split brain: applications have written at {} since {} failed over.", left.source, left.id);
    let text =
        format!("Stop the producers that still write to {}, and point them at {}.", left.source, left.target);
    Some(Problem::new(
        Code::SplitBrain,
        &left.id,
        &left.source,
        message,
        NextStep::show(text, &left.id, Section::Summary),
    ))
}

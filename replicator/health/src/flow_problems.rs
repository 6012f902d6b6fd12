//! The problems of a flow that should be copying.

use std::collections::BTreeMap;

use crate::copy::{STOPPED, STRAY_RECORDS};
use crate::facts::{Facts, Finding, FlowFacts};
use crate::lag::{self, Standstill};
use crate::operation::RunningOperation;
use crate::placement::Hop;
use crate::problem::{Code, Problem};
use crate::step::{NextStep, Section};
use crate::text::{counted, sentence};

/// A timed pause that has not ended this long after its time counts as an indefinite one.
const OVERDUE_MS: i64 = 60_000;

/// What merely follows from an outage, a pause or a move is left out.
pub(crate) fn of(facts: &Facts, hop: &Hop<'_>) -> Vec<Problem> {
    let both = [hop.flow, hop.opposite].into_iter().flatten();
    let mut problems = Vec::from_iter(both.clone().flat_map(|flow| losses(flow).chain(idle_patterns(flow))));
    let has_outage = facts.is_down(hop.from) || facts.is_down(hop.to);
    if !has_outage {
        // A flow that a move has stopped has tasks too, such as keeping its source closed.
        problems.extend(both.filter_map(failing_task));
    }
    let Some(flow) = hop.flow.filter(|_| !hop.is_missing()) else { return problems };
    problems.extend(topics(flow));
    let is_moving = flow.operation.as_ref().is_some_and(RunningOperation::moves_clients);
    if flow.is_paused() && (is_moving || flow.paused_until_ms > Some(facts.now_ms - OVERDUE_MS)) {
        return problems;
    }
    let drill = drill_until_ms(facts, flow).map(|until_ms| Standstill::Drill { until_ms });
    let standstill = drill.or((has_outage || flow.is_paused()).then_some(Standstill::Other));
    problems.extend(lag::problem(flow, hop, standstill));
    if has_outage {
        // A partition that had stopped before, or that has other offsets, matters most in a disaster.
        problems.extend(
            partitions(flow, hop)
                .filter(|one| !["unreachable", "unauthorized", "paused"].contains(&one.subject.as_str())),
        );
        return problems;
    }
    if drill.is_some() {
        return problems;
    }
    if flow.is_paused() {
        let message = format!(
            "{} is paused indefinitely, so new records at {} have no copy at {}.",
            flow.title(),
            hop.from,
            hop.to
        );
        problems.push(Problem::new(Code::FlowPaused, &flow.id, "", message, NextStep::resume(&flow.id)));
        return problems;
    }
    problems.extend(partitions(flow, hop).chain(error(flow)).chain(syncs(flow)));
    problems.extend(deleted_topics(flow));
    if flow.operation.is_none() && !flow.is_copied_by_another() {
        let checks =
            flow.failed_checks.iter().flatten().filter(|check| !is_repeated(&check.subject, &problems));
        let failed = Vec::from_iter(checks.map(|check| failed_check(flow, check)));
        problems.extend(failed);
        problems.extend(undecided_differences(flow));
    }
    problems
}

/// The drill that has paused the flow, unless it should have ended long ago.
pub(crate) fn drill_until_ms(facts: &Facts, flow: &FlowFacts) -> Option<i64> {
    flow.drill_until_ms.filter(|until_ms| flow.is_paused() && *until_ms > facts.now_ms - OVERDUE_MS)
}

/// Whether a check of readiness would only say again what the facts or another problem say.
fn is_repeated(check: &str, problems: &[Problem]) -> bool {
    let has = |codes: &[Code]| problems.iter().any(|problem| codes.contains(&problem.code));
    match check {
        // These follow the facts a few seconds later.
        "losses" | "other_writers" => true,
        "lag" => has(&[Code::RpoBreached, Code::FirstCopy]),
        "partitions" | "same_offsets" => has(&[Code::PartitionStopped]),
        _ => false,
    }
}

fn deleted_topics(flow: &FlowFacts) -> Option<Problem> {
    let (FlowFacts { id, source, target, .. }, (topic, others)) = (flow, flow.deleted_topics.split_first()?);
    let message = match others.len() {
        0 => format!("{source} no longer has the topic {topic}, but {target} still has its copy."),
        more => format!(
            "{source} no longer has the topic {topic}, nor {}, but {target} still has their copies.",
            counted(more, "other topic")
        ),
    };
    let message = message + " An unknown number of the last records may have no copy.";
    // While clients are away, Strait deletes nothing at their home.
    let prune = match flow.is_way_back {
        true => String::new(),
        false => format!("delete its copy with `strait repair prune {id} {topic}`, or "),
    };
    let advice = format!(
        "If {topic} was deleted on purpose, {prune}keep the copy with `strait repair accept {id} topic/{topic}`. \
         Otherwise stop its producers and consumers, and restore the topic before an application creates it again."
    );
    Some(Problem::new(Code::TopicDeleted, id, "", message, NextStep::restore(advice, id, topic)))
}

fn losses(flow: &FlowFacts) -> impl Iterator<Item = Problem> {
    let id = &flow.id;
    let lost = flow.open_losses.iter().map(move |(reason, (ranges, topic))| {
        let message = format!(
            "{} has lost {} of offsets ({reason}), such as one of {topic}.",
            flow.title(),
            counted(ranges, "range")
        );
        let advice = format!(
            "Look at `strait status {id} losses`, and tell the topic's owners. Then accept the loss."
        );
        Problem::new(Code::RecordsLost, id, reason, message, NextStep::accept(advice, id, topic))
    });
    lost.chain(flow.open_differences.iter().map(move |(kind, (ranges, topic))| {
        let message = format!(
            "The copy at {} differs from {} in {} of offsets ({kind}), such as one of {topic}.", flow.target, flow.source,
            counted(ranges, "range")
        );
        let remedy = match kind.as_str() {
            STRAY_RECORDS => {
                format!("Stop the producer that writes at {}, and save its records. Then", flow.target)
            }
            "kept_at_target" if flow.recopyable_topics.contains(topic) => format!(
                "Give {} these records with `strait repair restore {id} {topic}`, repair the copy with `strait repair recopy {id} {topic}`, or",
                flow.source
            ),
            _ if flow.recopyable_topics.contains(topic) => {
                format!("Repair the copy with `strait repair recopy {id} {topic}`, or")
            }
            _ => format!("Save the records at {} that you still need. Then", flow.source),
        };
        let advice = format!("Look at `strait status {id} losses`. {remedy} accept the difference.");
        Problem::new(Code::CopyDiffers, id, kind, message, NextStep::accept(advice, id, topic))
    }))
}

fn partitions(flow: &FlowFacts, hop: &Hop<'_>) -> impl Iterator<Item = Problem> {
    let all = hop.topics.iter().flat_map(|(name, topic)| {
        topic
            .troubled_partitions
            .iter()
            .map(move |(partition, state, detail)| (state.as_str(), (name, partition, detail)))
    });
    by_state(all).filter_map(|(state, (count, (topic, partition, detail)))| {
        let code = match state {
            "shifted" => Code::OffsetsShifted,
            "paused" => Code::FlowPaused,

            _ if STOPPED.contains(&state) => Code::PartitionStopped,
            _ => return None,
        };
        let reason = if detail.is_empty() || detail == state { String::new() } else { format!(": {detail}") };
        let message = format!(
            "{} has {} in the state {state}, such as {topic}-{partition}{reason}.",
            flow.title(),
            counted(count, "partition")
        );
        let acceptable =
            hop.topics.iter().find(|(_, topic)| topic.acceptable_stops.iter().any(|(_, stop)| stop == state));
        let step = match acceptable {
            // The new topic's records cannot follow the old ones at their own offsets.
            Some((topic, facts)) if state == "recreated" && facts.keeps_offsets => {
                NextStep::restore(ways_to_equal_logs(flow, topic), &flow.id, topic)
            }
            Some((topic, _))
                if state != "retention_gap" && flow.recopyable_topics.iter().any(|one| one == topic) =>
            {
                let text =
                    ways_to_equal_logs(flow, topic) + " To continue with logs that differ, accept the loss.";
                NextStep::accept(text, &flow.id, topic)
            }
            Some((topic, _)) => NextStep::accept(effect_of_accepting(state), &flow.id, topic),
            None => NextStep::show(remedy(&flow.id, state, topic, *partition), &flow.id, Section::Partitions),
        };
        Some(Problem::new(code, &flow.id, state, message, step))
    })
}

fn ways_to_equal_logs(FlowFacts { id, source, target, .. }: &FlowFacts, topic: &str) -> String {
    format!(
        "To give {source} the history that only {target} has, run `strait repair restore {id} {topic}`. To follow {source} instead, run \
         `strait repair recopy {id} {topic}`, which saves that history."
    )
}

fn effect_of_accepting(state: &str) -> &'static str {
    match state {
        "recreated" => "Accept the loss, so that the new topic's records follow those of the old one.",
        "truncated" => {
            "Find out which cluster has lost records. Then accept the loss, so that Strait continues and copies again what the target lacks."
        }
        _ => "Find out which records are lost. Then accept the loss, so that Strait continues.",
    }
}

/// Most remedies give records up or repeat them, so they are named and not offered as the step's command.
fn remedy(id: &str, state: &str, topic: &str, partition: i32) -> String {
    match state {
        "paused" => format!("To resume the topic, run `strait flow resume {id} --topic {topic}`."),
        "refused" => format!(
            "Remove the cause. To give up a record that the target refuses, run `strait repair skip {id} {topic} --partition {partition}`."
        ),
        "shifted" => format!("To restore equal offsets, run `strait repair recopy {id} {topic}`."),
        "unauthorized" => "Grant the permissions that `strait check` names.".to_owned(),
        "unreachable" => format!(
            "Check that these partitions have leaders. If you have rebuilt the cluster that receives the copy, run `strait flow restart {id}`."
        ),
        _ => "Look at these partitions, whose details say how they can continue.".to_owned(),
    }
}

fn topics(flow: &FlowFacts) -> impl Iterator<Item = Problem> {
    let all = flow.uncopied_topics.iter().map(|(topic, state, reason)| (state.as_str(), (topic, reason)));
    by_state(all).map(|(state, (count, (topic, reason)))| {
        let message =
            format!("{} cannot copy {}, such as {topic}: {reason}.", flow.title(), counted(count, "topic"));
        Problem::new(
            Code::TopicNotCopied,
            &flow.id,
            state,
            message,
            NextStep::show(
                "Look at these topics.",
                &flow.id,
                if state == "stranded" { Section::Readiness } else { Section::Topics },
            ),
        )
    })
}

/// Nobody has typed the patterns of a way back.
fn idle_patterns(flow: &FlowFacts) -> impl Iterator<Item = Problem> {
    flow.idle_patterns.iter().filter(|_| !flow.is_way_back).map(|Finding { subject, found, fix }| {
        let step = NextStep::show(
            format!(
                "Correct `topics` in the configuration file, or with `strait flow update {} topics=...`.",
                flow.id
            ),
            &flow.id,
            Section::Topics,
        );
        Problem::new(Code::IdlePattern, &flow.id, subject, format!("In {}, {found}; {fix}.", flow.id), step)
    })
}

/// For each state, the number of items and the first of them.
fn by_state<'a, T>(items: impl Iterator<Item = (&'a str, T)>) -> impl Iterator<Item = (&'a str, (usize, T))> {
    let mut states = BTreeMap::new();
    for (state, item) in items {
        states.entry(state).or_insert((0, item)).0 += 1;
    }
    states.into_iter()
}

fn error(flow: &FlowFacts) -> Option<Problem> {
    let (code, reason, advice) = match flow.state.as_str() {
        "fenced" => (
            Code::FlowFenced,
            "another daemon has taken the flow over",
            "Restart this daemon to make it a standby, unless it is a worker and rejoins its group.",
        ),
        _ => (Code::FlowError, flow.error.as_deref()?, "Look at the flow's errors."),
    };
    let message = format!("{} is {}: {reason}.", flow.title(), flow.state);
    Some(Problem::new(code, &flow.id, "", message, NextStep::show(advice, &flow.id, Section::Summary)))
}

fn failing_task(flow: &FlowFacts) -> Option<Problem> {
    let message = format!("A background task of {} keeps failing: {}.", flow.id, flow.failing_task.as_ref()?);
    let step = NextStep::show("Correct the cause of that error.", &flow.id, Section::Readiness);
    Some(Problem::new(Code::FlowError, &flow.id, "background_task", message, step))
}

fn syncs(flow: &FlowFacts) -> impl Iterator<Item = Problem> {
    flow.failed_syncs.iter().map(|(kind, error)| {
        let (what, section) = match kind.as_str() {
            "groups" => ("the offsets of groups", Section::Groups),
            "acls" => ("ACLs", Section::Readiness),
            "client_quotas" => ("client quotas", Section::Readiness),
            "scram_users" => ("SCRAM users", Section::Readiness),
            other => (other, Section::Readiness),
        };
        let step = NextStep::show(format!("Find out what {} lacks.", flow.target), &flow.id, section);
        Problem::new(
            Code::SyncFailed,
            &flow.id,
            kind,
            format!("{} fails to sync {what}: {error}.", flow.title()),
            step,
        )
    })
}

fn failed_check(flow: &FlowFacts, Finding { subject, found, fix }: &Finding) -> Problem {
    let message = format!(
        "{} is not ready for the clients of {}, because the check {subject} fails: {found}.",
        flow.target, flow.source
    );
    Problem::new(
        Code::NotReady,
        &flow.id,
        subject,
        message,
        NextStep::show(sentence(fix), &flow.id, Section::Readiness),
    )
}

fn undecided_differences(
    FlowFacts { id, source, target, undecided_differences: all, .. }: &FlowFacts,
) -> Option<Problem> {
    let Finding { found, fix, .. } = all.first()?;
    let message = match all.len() {
        1 => format!("One difference between {source} and {target} is open: {found}."),
        count => {
            format!("{count} differences between {source} and {target} are open, such as this: {found}.")
        }
    };
    let step = NextStep::show(sentence(fix), id, Section::Differences);
    Some(Problem::new(Code::NotReady, id, "differences", message, step))
}

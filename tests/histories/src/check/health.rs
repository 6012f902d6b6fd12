//! Status, readiness and verification are clean if the system is healthy, and only then.

use std::collections::BTreeSet;
use std::time::Duration;

use super::answers::{CheckResult, Problem};
use super::deletions::is_held_back;
use super::records::{doubled, lacking, missing};
use super::reports::Reports;
use super::routes::{Route, routes};
use super::{Circumstance, Facts, Failure, Log, PartitionStatus, RecordId, Symptom, Verification};
use crate::history::{MISTYPED_PATTERN, Naming, Pair, Site};

/// A record of a healthy partition arrives within this time, even after a wait for late requests.
const COPY_TIME: Duration = Duration::from_secs(60);

/// What `strait status` lists under "Needs attention". The checks of readiness are judged below, and a mistyped pattern and a deleted
/// topic rightly stay.
fn listed_problem(facts: &Facts) -> Option<String> {
    let mut problems = facts.status.health.iter().flatten().flat_map(|set| &set.problems);
    let is_true = |message: &str| {
        facts.late_writes_at.iter().any(|site| message.contains(&format!("have written at {site} since")))
    };
    let is_deleted = |one: &Problem| {
        let mut denials =
            facts.logs.keys().map(|log| format!("{} no longer has the topic {},", log.site, log.name));
        one.code == "topic_deleted" && !denials.any(|denial| one.message.starts_with(&denial))
    };
    problems
        .find(|one| {
            !is_true(&one.message)
                && !is_deleted(one)
                && !["not_ready", "idle_pattern"].contains(&one.code.as_str())
        })
        .map(|one| one.message.clone())
}

/// What the flows and their readiness show as wrong.
fn attention(facts: &Facts) -> Option<String> {
    const WITHOUT_PROBLEM: [&str; 7] =
        ["running", "padding", "throttled", "waiting", "standby", "paused", "blocked_by_transaction"];
    facts.status.flows.iter().find_map(|(daemon, flow)| {
        let (pair, state) = (flow.pair(), flow.state.as_str());
        // If a flow has several shards, each of the daemons may own some of them.
        let names_owner = (state == "standby" || state == "running" && !flow.errors.is_empty())
            && flow.errors.iter().all(|error| error.subject == "owner");
        if flow.last_error.is_some() && !names_owner || !WITHOUT_PROBLEM.contains(&state) {
            return Some(format!(
                "{pair} is {state}: {}",
                flow.last_error.as_deref().unwrap_or("no error is named")
            ));
        }
        if flow.inactive.as_ref().is_some_and(|inactive| inactive.lacks_copy) {
            return Some(format!("{pair} has failed over, and nothing copies back"));
        }
        if flow.is_failed_over()
            && !facts.late_writes_at.contains(&pair.source)
            && facts.status.active.get(&pair).is_some_and(|active| active.split_brain_at_ms.is_some())
        {
            return Some(format!("{pair} has a split brain"));
        }
        let (.., readiness) = facts
            .status
            .readiness
            .iter()
            .find(|(of, id, _)| (of, *id) == (daemon, pair) && state != "paused")?;
        // These two tell of the last drill and the last verification, which may have met a fault that has ended since.
        let is_of_past = |check: &CheckResult| ["drill", "verification"].contains(&check.check.as_str());
        let has_intruder = facts.records.iter().any(|one| one.is_at_standby && one.log.site == pair.target);
        let is_true = |check: &CheckResult| {
            let is_removed = |(flow, topic): &(Pair, String)| {
                let is_written_there =
                    facts.records.iter().any(|one| (one.log.site, &one.log.name) == (pair.target, topic));
                *flow == pair.reversed()
                    && (check.found.contains(&format!("it does not copy {topic} back"))
                        || is_written_there && check.found.contains(&format!(" wrote to {topic}-")))
            };
            check.found.contains("has no offset at ") && lacks_translation(facts, pair)
                || facts.refused_paths.iter().any(is_removed)
                || check.found.contains("finds none of its topics") && has_only_second_paths(facts, pair)
                || check.check == "other_writers"
                    && (facts.late_writes_at.contains(&pair.target) || has_intruder)
        };
        let failed = readiness
            .checks
            .iter()
            .find(|check| check.level == "failure" && !is_of_past(check) && !is_true(check))?;
        Some(format!("{pair} is {state} and fails the check {}: {}", failed.check, failed.found))
    })
}

/// Whether the operator has taken every topic out of this flow, as the refusals of second paths advised.
pub(super) fn has_only_second_paths(facts: &Facts, flow: Pair) -> bool {
    let mut at_source = facts.logs.keys().filter(|log| log.site == flow.source).peekable();
    at_source.peek().is_some() && at_source.all(|log| facts.refused_paths.contains(&(flow, log.name.clone())))
}

/// Whether a group has an offset at the flow's source and none at its target, and the offset map has a reason not to reach that offset.
pub(super) fn lacks_translation(facts: &Facts, flow: Pair) -> bool {
    let has_cause = [Circumstance::Latest, Circumstance::Damage, Circumstance::Recopy]
        .into_iter()
        .any(|one| facts.has(one));
    let lacks = |route: &Route<'_>| {
        let mut at_source = facts.committed.iter().filter(|((_, log), _)| *log == route.from);
        at_source.any(|((group, _), offset)| {
            !facts.committed.contains_key(&(*group, route.to.clone()))
                && (has_cause || has_ring(facts) || lacks_next_record(facts, route, *offset))
        })
    };
    routes(facts).iter().any(|route| route.pair() == flow && lacks(route))
}

/// Whether the target lacks the next record from this offset on, because it has deleted that record or the record's topic was deleted.
fn lacks_next_record(facts: &Facts, route: &Route<'_>, offset: i64) -> bool {
    let entries = facts.logs.get(&route.from).into_iter().flat_map(|log| &log.entries);
    let next = entries.filter(|entry| entry.offset >= offset).find_map(|entry| entry.record);
    next.is_some_and(|id| {
        let record = &facts.records[id];
        let is_deleted = record.is_deleted || record.deleted_at.contains(&route.to.site);
        is_deleted && facts.logs.get(&route.to).is_none_or(|log| log.records().all(|one| one != id))
    })
}

/// Whether flows that keep the names of topics go round three or more clusters.
pub(super) fn has_ring(facts: &Facts) -> bool {
    let pairs = facts.setup.flows.iter().filter(|one| one.naming == Naming::Identity).map(|one| one.pair);
    // Only a configured ring has a flow into east, and none in the opposite direction.
    let is_configured = pairs.clone().any(|pair| pair.target == Site::East && !facts.setup.is_two_way(pair));
    // The way back of a move closes one if a second path leads to the same cluster.
    let has_second_path = |moved: Pair| {
        let last = pairs.clone().filter(|last| last.target == moved.target);
        last.map(|last| Pair { source: moved.source, target: last.source })
            .any(|first| pairs.clone().any(|one| one == first))
    };
    is_configured || pairs.clone().filter(|pair| facts.moved.contains(pair)).any(has_second_path)
}

pub(super) fn check_status(facts: &Facts, is_everything_copied: bool) -> Option<Failure> {
    let is_in_order = |state: &str| ["running", "standby"].contains(&state);
    let is_resting = |pair: Pair| facts.status.of(pair).any(|flow| flow.is_resting());
    if let Some((pair, one)) =
        facts.status.partitions.iter().find(|(pair, one)| !is_in_order(&one.state) && !is_resting(*pair))
    {
        return Some(Failure::new(
            Symptom::Stuck,
            format!("{}-{} of {pair} is {}: {}", one.topic, one.partition, one.state, one.detail)
                .trim_end_matches([':', ' ']),
        ));
    }
    for (_, flow) in &facts.status.flows {
        let error = flow.last_error.as_deref().unwrap_or("no error is named");
        if let Some((operation, pair)) = flow.next_operation() {
            return Some(Failure::new(
                Symptom::Stuck,
                format!("the status still asks for a {operation} of {pair}"),
            ));
        }
        // A flow without topics waits for the first one.
        if !(is_in_order(&flow.state)
            || flow.is_resting()
            || flow.state == "waiting" && flow.last_error.is_none())
        {
            return Some(Failure::new(Symptom::Stuck, format!("{} is {}: {error}", flow.pair(), flow.state)));
        }
    }
    if facts.strayed.iter().any(|pair| is_resting(*pair)) && !facts.has_warned_of_split_brain {
        return Some(Failure::new(
            Symptom::StrayWriteUnnoticed,
            "an application wrote at a source that had failed over",
        ));
    }
    let is_named = |pair: Pair| {
        let checks = facts
            .status
            .readiness
            .iter()
            .filter(|(_, of, _)| *of == pair)
            .flat_map(|(.., readiness)| &readiness.checks);
        checks.map(|check| &check.found).any(|found| found.contains(MISTYPED_PATTERN))
    };
    if let Some(pair) = facts.mistyped.iter().find(|pair| !is_named(**pair)) {
        return Some(Failure::new(
            Symptom::IdlePatternUnnoticed,
            format!("nothing says that {MISTYPED_PATTERN} of {pair} matches no topic"),
        ));
    }
    // Strait rightly keeps pointing at records that only one cluster has, and at a flow that has nothing to copy.
    let routes = routes(facts);
    let has_idle_flow =
        facts.setup.flows.iter().any(|flow| routes.iter().all(|route| route.pair() != flow.pair));
    let has_cause = facts.has(Circumstance::StrayWrite) && facts.has(Circumstance::Move)
        || facts.named.iter().any(|named| named.reason.is_none())
        || has_idle_flow
        || facts.setup.flows.iter().any(|flow| is_held_back(facts, flow.pair));
    attention(facts)
        .or_else(|| listed_problem(facts))
        .filter(|_| is_everything_copied && !has_cause)
        .map(|text| Failure::new(Symptom::FalseAlarm, text))
}

/// Checks that the records from `first` on have reached every copy, or else that the status says so. An error means that they
/// have not arrived yet, and has the failure if nothing needs attention.
pub(crate) fn check_protection(facts: &Facts, first: RecordId) -> Result<(), Option<Failure>> {
    let named = Reports::all(facts);
    let routes = routes(facts);
    let Some(route) = routes.iter().find(|route| missing(facts, route, &named).iter().any(|id| *id >= first))
    else {
        return Ok(());
    };
    let states = facts.status.flows.iter().map(|(_, flow)| format!("{} is {}", flow.pair(), flow.state));
    let states = Vec::from_iter(BTreeSet::from_iter(states)).join(", ");
    let detail = format!(
        "new records of {} do not reach {}, and nothing needs attention ({states})",
        route.from, route.to.site
    );
    let is_quiet = facts.status.health.iter().flatten().all(|set| set.problems.is_empty())
        && !facts.status.health.is_empty();
    Err((attention(facts).is_none() || is_quiet).then(|| Failure::new(Symptom::UnprotectedInSilence, detail)))
}

/// Whether the partition says that another flow brings the same records, and the flows do have two paths to its remote topic.
pub(crate) fn is_second_path(facts: &Facts, flow: Pair, stopped: &PartitionStatus) -> bool {
    let (mut flows, says) = (facts.setup.flows.clone(), |text| stopped.detail.contains(text));
    let moved = facts
        .setup
        .flows
        .iter()
        .filter(|one| facts.moved.contains(&one.pair) && !facts.setup.is_two_way(one.pair));
    flows.extend(moved.cloned().map(|mut back| {
        back.pair = back.pair.reversed();
        back
    }));
    // The clusters whose records come through a flow, without passing its target first. For a target with a new id, the records that
    // passed its predecessor are new.
    let upstream = |last: Pair| {
        let mut sites = BTreeSet::from([last.source]);
        for pair in flows.iter().cycle().take(flows.len().pow(2)).map(|one| one.pair) {
            if sites.contains(&pair.target)
                && (pair.source != last.target || facts.rebuilt.contains(&last.target))
            {
                sites.insert(pair.source);
            }
        }
        sites
    };
    let mut others = flows.iter().filter(|other| other.pair.target == flow.target && other.pair != flow);
    (says("would reach") || says("has taken over"))
        && others.any(|other| {
            other.naming == Naming::Identity && !upstream(other.pair).is_disjoint(&upstream(flow))
        })
}

/// Checks that a partition has a reason to be stopped.
pub(crate) fn check_stop(facts: &Facts, flow: Pair, stopped: &PartitionStatus) -> Option<Failure> {
    use Circumstance::*;
    let causes: &[Circumstance] = match stopped.state.as_str() {
        _ if is_second_path(facts, flow, stopped) => return None,
        // In a two-way pair, the limits of each cluster are meant for its own applications, and a move leaves them alone.
        "refused" if stopped.detail.contains("INVALID_TIMESTAMP") && facts.setup.is_two_way(flow) => {
            &[TimestampLimit]
        }
        "refused" => &[Oversized],
        // "When retention overtakes a crashed flow" in docs/concepts.md.
        "diverged"
            if stopped.detail.contains("were deleted, and") && (facts.has(Expiry) || facts.has(Days)) =>
        {
            return None;
        }
        _ if facts.has(Edit) && facts.has(SameOffsets) => return None,
        _ => &[Damage, DeletedTopic, Recopy, StrayWrite, Failover, OtherTool],
    };
    let detail =
        format!("{}-{} of {flow} is {}: {}", stopped.topic, stopped.partition, stopped.state, stopped.detail);
    (!causes.iter().any(|cause| facts.has(*cause))).then(|| Failure::new(Symptom::NeedlessStop, detail))
}

/// Checks that the history has a cause for a difference that the audit has found. `records.rs` judges the entries of ledgers.
pub(crate) fn check_difference(facts: &Facts, flow: &str, topic: &str, kind: &str) -> Option<Failure> {
    use Circumstance::*;
    let causes: &[Circumstance] = match kind {
        "written_at_target" if !facts.late_writes_at.is_empty() => return None,
        "written_at_target" => &[StrayWrite, OtherTool],
        "missing_at_target" if lacks_any(facts, flow, topic) => return None,
        "missing_at_target" => &[Damage, Recopy, Expiry, OtherTool],
        "altered_at_target" | "kept_at_target"
            if Pair::parse(flow).is_some_and(|flow| facts.has_unfenced_request(flow)) =>
        {
            return None;
        }
        "altered_at_target" => &[Damage, Recopy],
        "kept_at_target" => &[Damage, Days, DeletedTopic],
        "not_compared" => &[],
        _ => return None,
    };
    let detail = format!("the audit of {flow} has found {kind} in {topic}");
    (!causes.iter().any(|cause| facts.has(*cause))).then(|| Failure::new(Symptom::FalseAlarm, detail))
}

/// Whether the source's log has a record that its copy lacks, for whatever reason.
fn lacks_any(facts: &Facts, flow: &str, topic: &str) -> bool {
    routes(facts).iter().filter(|route| route.pair().to_string() == flow && route.from.name == topic).any(
        |route| {
            let copies = BTreeSet::from_iter(facts.logs.get(&route.to).into_iter().flat_map(Log::records));
            let newest = copies.last().copied();
            facts.logs[&route.from].records().any(|id| Some(id) < newest && !copies.contains(&id))
        },
    )
}

/// Whether some topics are in trouble, and nothing else has happened that could delay the others.
pub(crate) fn can_be_held_up(facts: &Facts) -> bool {
    use Circumstance::*;
    let other_causes =
        [Move, Damage, Edit, Recopy, DeletedTopic, Latest, MissingCalls, OpenByDefault, TimestampLimit];
    !facts.troubled_topics.is_empty() && !other_causes.into_iter().any(|one| facts.has(one))
}

pub(super) fn held_up(facts: &Facts) -> Option<Failure> {
    if !can_be_held_up(facts) || !facts.calm_elsewhere.has_lasted(COPY_TIME, facts.now) {
        return None;
    }
    let named = Reports::all(facts);
    let is_overdue = |id: &RecordId| {
        let record = &facts.records[*id];
        !facts.troubled_topics.contains(&record.topic) && record.at + COPY_TIME < facts.now
    };
    let is_refused = |route: &Route<'_>| {
        facts.status.partitions.iter().any(|(flow, one)| {
            (*flow, &one.topic, one.partition) == (route.pair(), &route.from.name, route.from.partition)
                && is_second_path(facts, *flow, one)
        })
    };
    routes(facts).iter().filter(|route| !is_refused(route)).find_map(|route| {
        let first = missing(facts, route, &named).into_iter().find(is_overdue)?;
        let troubled = Vec::from_iter(facts.troubled_topics.iter().map(ToString::to_string)).join(" and ");
        let detail = format!(
            "{} has not reached {} while only {troubled} is in trouble",
            facts.describe(first),
            route.to.site
        );
        Some(Failure::new(Symptom::HeldUp, detail))
    })
}

pub(crate) fn check_verification(facts: &Facts, flow: Pair, verification: &Verification) -> Option<Failure> {
    let (named, routes) = (Reports::accepted(facts), routes(facts));
    let routes: Vec<_> = routes.iter().filter(|route| route.pair() == flow).collect();
    if verification.differences == 0 {
        let found = routes
            .iter()
            .find_map(|route| lacking(facts, route, &named).or_else(|| doubled(facts, &route.to, &named)))?;
        let detail = format!("the verification of {flow} is clean, although {}", found.detail);
        return verification.is_complete.then(|| Failure::new(Symptom::VerificationMissed, detail));
    }
    let records =
        |log| facts.logs.get(log).map(|log| Vec::from_iter(log.entries.iter().map(|entry| entry.record)));
    // A replay rightly changes the order, which `records.rs` judges.
    let has_replayed = facts.has(Circumstance::Failover)
        && facts.named.is_empty()
        && facts.records.iter().all(|record| !record.may_repeat);
    let compared = |log| {
        let mut records = records(log)?;
        if has_replayed {
            records.sort_unstable();
        }
        Some(records)
    };
    let are_equal =
        !routes.is_empty() && routes.iter().all(|route| compared(&route.from) == compared(&route.to));
    let detail = format!(
        "the logs of {flow} are equal, and its verification finds {}: {}",
        verification.differences_by_kind, verification.differing_records
    );
    (are_equal && !facts.has(Circumstance::SameOffsets))
        .then(|| Failure::new(Symptom::VerificationFalseAlarm, detail))
}

//! No log is wrong while Strait says `protected`, or when a planned move has passed.

use std::collections::BTreeMap;
use std::time::Duration;

use super::records::{missing, wrong_copies};
use super::reports::Reports;
use super::routes::{Route, routes};
use super::{Facts, Failure, Protection, RecordId, Symptom};
use crate::history::{Move, Topic};

/// Three rounds of the audit.
const NOTICE_TIME: Duration = Duration::from_secs(30);
/// The default of `rpo_target_ms`, and the longest time for which a transaction stays open.
const ALLOWED_LAG: Duration = Duration::from_secs(60 + 15);

/// What is wrong at the end of the route, apart from a lag that `protected` allows.
fn wrongs(facts: &Facts, route: &Route<'_>, reports: &Reports<'_>) -> Vec<Failure> {
    let mut found = wrong_copies(facts, route, reports);
    let is_lagging = || {
        let copied_until = facts.ever_in(&route.to).filter(|id| facts.records[*id].log != route.to).max();
        let is_on_its_way =
            |id: &RecordId| Some(*id) > copied_until && facts.now < facts.records[*id].at + ALLOWED_LAG;
        missing(facts, route, reports).iter().all(is_on_its_way)
    };
    found.retain(|failure| failure.symptom != Symptom::MissingRecord || !is_lagging());
    found
}

/// To be called at each look. Returns whether a log has been wrong for so long that Strait must know.
pub(crate) fn note_wrong_logs(facts: &mut Facts, is_calm: bool) -> bool {
    let mut wrong_since = BTreeMap::new();
    if is_calm {
        let reports = Reports::accepted(facts);
        for route in routes(facts) {
            for key in wrongs(facts, &route, &reports).iter().map(|one| (route.to.clone(), one.symptom)) {
                let since = facts.wrong_since.get(&key).copied().unwrap_or(facts.now);
                wrong_since.insert(key, since);
            }
        }
    }
    facts.wrong_since = wrong_since;
    facts.wrong_since.values().any(|since| *since + NOTICE_TIME <= facts.now)
}

/// Judges the sets of topics of one daemon.
pub(crate) fn check_verdict(facts: &Facts, sets: &[Protection]) -> Option<Failure> {
    let reports = Reports::accepted(facts);
    routes(facts).iter().filter(|route| is_called_protected(facts, route, sets)).find_map(|route| {
        wrongs(facts, route, &reports).into_iter().find_map(|Failure { symptom, detail }| {
            let time = facts.now - *facts.wrong_since.get(&(route.to.clone(), symptom))?;
            let detail =
                format!("{} is protected, although for {} s {detail}", route.flow.pair, time.as_secs());
            (time >= NOTICE_TIME).then(|| Failure::new(Symptom::WronglyProtected, detail))
        })
    })
}

fn is_called_protected(facts: &Facts, route: &Route<'_>, sets: &[Protection]) -> bool {
    let flow = route.flow.pair;
    let name = if route.pair() == flow { &route.from.name } else { &route.to.name };
    let mut of_flow = sets.iter().filter(|set| set.pair() == flow);
    let named = of_flow.clone().find(|set| set.topics.as_ref().is_some_and(|names| names.contains(name)));
    named.or_else(|| of_flow.find(|set| set.topics.is_none())).is_some_and(|set| {
        let is_way_back = facts.moved.contains(&flow) && set.producers_at == Some(flow.target);
        set.verdict == "protected" && is_way_back != (route.pair() == flow)
    })
}

/// Whether every copy is right, or lacks only what a person has accepted.
pub(super) fn are_logs_right(facts: &Facts) -> bool {
    let reports = Reports::accepted(facts);
    facts.open.is_empty() && routes(facts).iter().all(|route| wrong_copies(facts, route, &reports).is_empty())
}

/// Judges the cluster to which a planned move has just sent clients, and whose report says `passed`.
pub(super) fn check_destination(facts: &Facts, asked: Move) -> Option<Failure> {
    let (reports, site) = (Reports::accepted(facts), asked.destination());
    let has_moved = |route: &&Route<'_>| {
        Topic::named(&route.to.name).is_some_and(|topic| {
            facts.topics[&topic].producers_at == site && asked.only.is_none_or(|only| only == topic)
        }) && route.to.site == site
            && asked.flow.has(route.from.site)
    };
    let wrong = routes(facts)
        .iter()
        .filter(has_moved)
        .flat_map(|route| wrong_copies(facts, route, &reports))
        .next()?;
    Some(Failure::new(
        Symptom::WronglyPassed,
        format!("the {} passed, although {}", asked.operation, wrong.detail),
    ))
}

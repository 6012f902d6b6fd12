//! The model of health knows where clients work, and says `protected` of a healthy copy.

use super::answers::Protection;
use super::facts::Facts;
use super::failure::{Circumstance, Failure, Symptom};
use super::routes::routes;
use crate::history::{MISTYPED_PATTERN, Pair, Site};

pub(super) fn check(facts: &Facts, is_healthy: bool) -> Option<Failure> {
    let detail = facts.status.health.iter().find_map(|sets| {
        let of_flow = facts.setup.flows.iter().find_map(|flow| {
            wrong_side(facts, sets, flow.pair).or_else(|| unnamed_pattern(facts, sets, flow.pair))
        });
        of_flow.or_else(|| withheld_verdict(facts, sets)).filter(|_| is_healthy)
    });
    let detail = detail.or_else(|| wrong_active_cluster(facts).filter(|_| is_healthy))?;
    Some(Failure::new(Symptom::WrongHealth, detail))
}

fn wrong_side(facts: &Facts, sets: &[Protection], flow: Pair) -> Option<String> {
    if sets.iter().all(|set| ![flow, flow.reversed()].contains(&set.pair())) {
        return Some(format!("no set of topics stands for {flow}"));
    }
    // In a two-way pair, a chain or a ring, each cluster may have applications of its own.
    if facts.setup.flows.iter().any(|flow| flow.pair.source != Site::East) {
        return None;
    }
    facts.topics.iter().filter(|(_, state)| state.changed_at.is_some()).find_map(|(topic, state)| {
        let mut of_flow = sets.iter().filter(|set| set.pair() == flow);
        let named = of_flow
            .clone()
            .find(|set| set.topics.as_ref().is_some_and(|names| names.contains(&topic.to_string())));
        let shown =
            named.or_else(|| of_flow.find(|set| set.topics.is_none())).and_then(|set| set.producers_at);
        // A worker does not see which topics the others copy.
        let may_not_know =
            shown.is_none() && facts.has(Circumstance::SeveralDaemons) && facts.has(Circumstance::Graph);
        (shown != Some(state.producers_at) && !may_not_know).then(|| {
            format!(
                "{flow} has the producers of {topic} at {shown:?}, and they work at {}",
                state.producers_at
            )
        })
    })
}

/// A topic has one active cluster, whichever flow from its home is asked.
fn wrong_active_cluster(facts: &Facts) -> Option<String> {
    // In a two-way pair or a ring, each cluster may have applications of its own.
    if facts.setup.flows.iter().any(|flow| flow.pair.target == Site::East) {
        return None;
    }
    facts.status.active_topics.iter().find_map(|(flow, topic, active)| {
        let state = &facts.topics[topic];
        let (named, actual) = ((active.cluster, active.groups_cluster), (Some(state.producers_at), state.consumers_at));
        (state.changed_at.is_some() && named != actual).then(|| {
            format!("{flow} sends the producers and consumers of {topic} to {named:?}, and they work at {actual:?}")
        })
    })
}

fn unnamed_pattern(facts: &Facts, sets: &[Protection], flow: Pair) -> Option<String> {
    let is_named = sets
        .iter()
        .flat_map(|set| &set.problems)
        .any(|one| one.code == "idle_pattern" && one.message.contains(MISTYPED_PATTERN));
    (facts.mistyped.contains(&flow) && !is_named)
        .then(|| format!("no problem names {MISTYPED_PATTERN} of {flow}"))
}

/// A standby cannot know, and a set of deleted topics has nothing to measure.
fn withheld_verdict(facts: &Facts, sets: &[Protection]) -> Option<String> {
    let has_standby = facts.has(Circumstance::SeveralDaemons) && !facts.setup.are_workers;
    let can_know = !has_standby && !facts.has(Circumstance::DeletedTopic);
    let has_topics = |set: &Protection| routes(facts).iter().any(|route| route.pair() == set.pair());
    let set = sets
        .iter()
        .find(|set| can_know && set.problems.is_empty() && set.verdict != "protected" && has_topics(set))?;
    Some(format!("{:?} of {} are {}, although everything is copied", set.topics, set.pair(), set.verdict))
}

//! With equal offsets, no offset names two records unless that is reported.

use std::collections::BTreeMap;

use super::excuses::of_reused_offset;
use super::routes::{Route, routes};
use super::{Circumstance, Facts, Failure, Fate, Symptom};
use crate::history::{Pair, Topic};

pub(super) fn check(facts: &Facts) -> Vec<Failure> {
    let mut routes = routes(facts);
    // Nobody claims equal offsets while only such a way back runs. The flow must report the shift when it resumes.
    routes.retain(|route| {
        let has_moved = |topic: Topic| facts.topics[&topic].producers_at == route.flow.pair.target;
        let rests = facts.status.of(route.flow.pair).any(|flow| flow.is_resting())
            || Topic::named(&route.from.name).is_some_and(has_moved);
        !(facts.without_equal_offsets.contains(&route.flow.pair.reversed()) && rests)
    });
    let mut unreported =
        routes.iter().filter(|route| route.flow.keeps_offsets() && !is_reported(facts, route));
    unreported.find_map(|route| shifted(facts, route)).into_iter().chain(reused(facts)).collect()
}

fn is_reported(facts: &Facts, route: &Route<'_>) -> bool {
    facts.status.partitions.iter().any(|(_, status)| {
        let is_shifted = status.same_offsets.as_ref().is_some_and(|same| !same.shifted.is_empty());
        let is_of_route = Topic::named(&status.topic) == Topic::named(&route.from.name)
            && status.partition == route.from.partition;
        is_of_route && (is_shifted || ["shifted", "diverged", "truncated"].contains(&status.state.as_str()))
    })
}

fn shifted(facts: &Facts, route: &Route<'_>) -> Option<Failure> {
    let offsets = |log| -> Option<BTreeMap<_, _>> {
        Some(
            facts
                .logs
                .get(log)?
                .entries
                .iter()
                .filter_map(|entry| Some((entry.record?, entry.offset)))
                .collect(),
        )
    };
    let (from, to) = (offsets(&route.from)?, offsets(&route.to)?);
    let (record, offset) = from.into_iter().find(|(record, offset)| {
        let written = &facts.records[*record];
        // A filter drops the copy of a replayed record, so that only its unsent original is left to compare.
        let is_dropped_replay = written.replayed_at.is_some() && written.is_private && route.flow.has_filter;
        !written.may_repeat
            && !written.is_optional()
            && !is_dropped_replay
            && to.get(record).is_some_and(|other| other != offset)
    })?;
    let detail = format!(
        "record {record} has the offset {offset} in {}, and {} in {}",
        route.from, to[&record], route.to
    );
    Some(Failure::new(Symptom::UnreportedShift, detail))
}

/// An application that has stored the old side's offset would skip the new side's record.
fn reused(facts: &Facts) -> Option<Failure> {
    if !facts.setup.flows.iter().all(|flow| flow.keeps_offsets()) || facts.has(Circumstance::StrayWrite) {
        return None;
    }
    let mut highest = BTreeMap::new();
    // A gateway can hold a record back while a later one passes through another instance.
    let mut records = Vec::from_iter(facts.records.iter().enumerate());
    records.sort_by_key(|(_, record)| record.at);
    for (id, record) in records {
        if record.fate != Fate::Acknowledged
            || record.is_optional()
            || record.can_vanish()
            || !record.lost_at.is_empty()
        {
            continue;
        }
        let earlier: &mut usize = highest.entry((record.topic, record.log.partition)).or_insert(id);
        let way = Pair { source: facts.records[*earlier].log.site, target: record.log.site };
        if facts.records[*earlier].offset < record.offset || facts.without_equal_offsets.contains(&way) {
            *earlier = id;
        } else if facts.records[*earlier].log.site != record.log.site
            && of_reused_offset(facts, &facts.records[*earlier]).is_none()
        {
            let detail = format!("{} does not follow {}", facts.describe(id), facts.describe(*earlier));
            return Some(Failure::new(Symptom::OffsetReused, detail));
        }
    }
    None
}

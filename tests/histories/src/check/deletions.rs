//! A copy is deleted if its record was deleted and the flow follows deletions, and never while its record stays.

use std::collections::BTreeSet;

use super::routes::{Route, routes};
use super::{Circumstance, Facts, Failure, RecordId, Symptom};
use crate::history::{Pair, Topic};

const HELD_BACK: &str = "records that the source has deleted stay in";

pub(super) fn check(facts: &Facts) -> Vec<Failure> {
    let mut routes = routes(facts);
    routes.retain(|route| !route.from.is_of(Topic::Prices) && route.pair() == route.flow.pair);
    let (deleted, kept) = (|route| copy_deleted(facts, route), |route| not_followed(facts, route));
    routes
        .iter()
        .find_map(deleted)
        .into_iter()
        .chain(routes.iter().find_map(kept))
        .chain(returned(facts))
        .collect()
}

/// Whether the flow says that it cannot follow a deletion, and the history has a reason for that.
pub(super) fn is_held_back(facts: &Facts, pair: Pair) -> bool {
    use Circumstance::*;
    let has_cause = [Damage, DeletedTopic, Recopy, StrayWrite, OtherTool, TwoWay, Graph, Move]
        .into_iter()
        .any(|one| facts.has(one));
    // A broker that restarts begins a new leader epoch.
    let has_new_epoch = facts.has_restarted_broker || facts.has(Election);
    (has_cause || has_new_epoch && facts.named.iter().any(|named| named.flow == pair))
        && facts
            .status
            .of(pair)
            .any(|flow| flow.last_error.as_ref().is_some_and(|error| error.contains(HELD_BACK)))
}

fn returned(facts: &Facts) -> Option<Failure> {
    facts.logs.iter().find_map(|(id, log)| {
        let erased = log.records().find(|record| {
            let record = &facts.records[*record];
            record.is_erased
                && facts.topics[&record.topic].consumers_at == id.site
                && !record.deleted_at.contains(&id.site)
        })?;
        Some(Failure::new(
            Symptom::ErasedRecordReturned,
            format!("clients find {} in {id}", facts.describe(erased)),
        ))
    })
}

fn copy_deleted(facts: &Facts, route: &Route<'_>) -> Option<Failure> {
    let present: BTreeSet<RecordId> = facts.logs.get(&route.to)?.records().collect();
    let gone = facts.ever_in(&route.to).find(|id| {
        let record = &facts.records[*id];
        let is_wanted = record.deleted_at.is_empty() && !record.destroyed_at.contains(&route.to.site);
        !present.contains(id)
            && is_wanted
            && !facts.short_kept.contains(&(route.to.site, record.topic))
            && !record.is_optional()
    })?;
    Some(Failure::new(
        Symptom::CopyDeleted,
        format!("{} has had {}, and has it no more", route.to, facts.describe(gone)),
    ))
}

fn not_followed(facts: &Facts, route: &Route<'_>) -> Option<Failure> {
    let is_copying = facts.status.of(route.pair()).any(|flow| flow.state == "running");
    // A flow that keeps running for other topics leaves out those whose clients have moved to its target.
    let has_moved = facts.moved.contains(&route.pair())
        && Topic::named(&route.from.name)
            .is_some_and(|topic| facts.topics[&topic].producers_at == route.to.site);
    if !route.flow.follows_deletions || !is_copying || has_moved || is_held_back(facts, route.pair()) {
        return None;
    }
    let at_source: BTreeSet<RecordId> = facts.logs[&route.from].records().collect();
    let kept = facts.logs.get(&route.to)?.records().find(|id| {
        let record = &facts.records[*id];
        let is_copy = record.log.site != route.to.site && !record.is_optional() && !record.can_vanish();
        is_copy && record.deleted_at.contains(&route.from.site) && !at_source.contains(id)
    })?;
    Some(Failure::new(
        Symptom::DeletionNotFollowed,
        format!("{} still has {}", route.to, facts.describe(kept)),
    ))
}

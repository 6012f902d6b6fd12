//! What a conversion and a retirement leave behind.

use std::collections::{BTreeMap, BTreeSet};

use strum::VariantArray;

use super::{Facts, Failure, Fate, Log, LogId, RecordId, Symptom, acl};
use crate::history::{Pair, Site, Topic};

/// The other checks compare the offsets of the new copies.
pub(crate) fn check_conversion(facts: &Facts, flow: Pair) -> Option<Failure> {
    let is_earlier = |name: &str| Topic::named(name).is_some_and(|topic| topic.to_string() != name);
    let copies = facts.logs.keys().filter(|log| log.site == flow.target).map(|log| &log.name);
    let acls = facts.acls.get(&flow.target).into_iter().flatten().map(|acl| &acl.resource_name);
    let name = copies.chain(acls).find(|name| is_earlier(name))?;
    Some(Failure::new(
        Symptom::EarlierCopyRemains,
        format!("{} still has {name}, or an ACL for it", flow.target),
    ))
}

pub(crate) struct Retired {
    pub(crate) cluster: Site,
    pub(crate) active: Site,
    pub(crate) successor: Option<Site>,
    pub(crate) logs_before: BTreeMap<LogId, Log>,
    /// Applications have written this record and all later ones after the retirement.
    pub(crate) first_new: RecordId,
    /// The names of all topics of the active cluster.
    pub(crate) topics: BTreeSet<String>,
}

pub(crate) fn check_retirement(facts: &Facts, retired: &Retired) -> Option<Failure> {
    let found =
        trace(facts, retired).or_else(|| harm(facts, retired)).or_else(|| unprotected(facts, retired));
    found.map(|detail| Failure::new(Symptom::WrongRetirement, detail))
}

fn trace(facts: &Facts, Retired { cluster, active, topics, .. }: &Retired) -> Option<String> {
    let flow = facts.status.flows.iter().map(|(_, flow)| flow.pair()).find(|flow| flow.has(*cluster));
    let is_of_pair = |name: &&String| {
        (name.contains(&cluster.to_string()) || *name == "heartbeats")
            && !Topic::VARIANTS.iter().any(|topic| name.contains(&topic.to_string()))
    };
    let denial = facts.acls.get(active).into_iter().flatten().find(|one| one.permission == acl::DENY);
    flow.map(|flow| format!("the flow {flow} remains"))
        .or_else(|| topics.iter().find(is_of_pair).map(|topic| format!("{active} still has {topic}")))
        .or_else(|| denial.map(|one| format!("{active} still denies something on {}", one.resource_name)))
}

fn harm(facts: &Facts, Retired { cluster, logs_before, first_new, .. }: &Retired) -> Option<String> {
    if facts.records[*first_new..].iter().any(|record| record.fate != Fate::Acknowledged) {
        return Some("applications cannot write".to_owned());
    }
    // The log cleaner is still at work.
    logs_before.iter().filter(|(id, _)| !id.is_of(Topic::Prices)).find_map(|(id, before)| {
        let now = facts.logs.get(id).map_or(&[][..], |log| &log.entries);
        let is_same =
            if id.site == *cluster { now == before.entries } else { now.starts_with(&before.entries) };
        (!is_same).then(|| format!("{id} has changed"))
    })
}

fn unprotected(facts: &Facts, Retired { active, successor, .. }: &Retired) -> Option<String> {
    let successor = (*successor)?;
    let has_filter = facts.setup.flows.iter().any(|flow| flow.has_filter);
    let mut logs = facts.logs.iter().filter(|(id, _)| id.site == *active && !id.is_of(Topic::Prices));
    let differing = logs.find(|(id, log)| {
        let copy = facts.logs.get(&LogId { site: successor, ..(*id).clone() });
        !has_filter && copy.is_none_or(|copy| copy.entries != log.entries)
    });
    let mut sets = facts.status.health.iter().flatten();
    let is_protected = sets
        .any(|set| set.pair() == Pair { source: *active, target: successor } && set.verdict == "protected");
    differing
        .map(|(id, _)| format!("{successor} lacks records of {id}, or has them at other offsets"))
        .or_else(|| {
            (!is_protected)
                .then(|| format!("{successor} does not protect {active}: {:?}", facts.status.health))
        })
}

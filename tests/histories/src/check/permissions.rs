//! Applications have the permissions that they had at the side that they left, and can write at only one side.

use std::collections::BTreeSet;

use strait_client::Acl;

use super::answers::FlowStatus;
use super::{Circumstance, Facts, Failure, Symptom, written_name};
use crate::history::{Authorizer, Site, User};

/// Kafka's codes in ACLs.
pub(crate) mod acl {
    pub(crate) const TOPIC: i8 = 2;
    pub(crate) const GROUP: i8 = 3;
    pub(crate) const TRANSACTIONAL_ID: i8 = 5;
    pub(crate) const LITERAL: i8 = 3;
    pub(crate) const PREFIXED: i8 = 4;
    pub(crate) const DENY: i8 = 2;
    pub(crate) const ALLOW: i8 = 3;
    pub(crate) const ALL: i8 = 2;
    pub(crate) const READ: i8 = 3;
    pub(crate) const WRITE: i8 = 4;
    pub(crate) const DELETE: i8 = 6;
}

fn is_about(one: &Acl, topic: &str) -> bool {
    one.resource_type == acl::TOPIC
        && match one.pattern_type {
            acl::PREFIXED => topic.starts_with(&one.resource_name),
            _ => [topic, "*"].contains(&one.resource_name.as_str()),
        }
}

/// East refuses everybody whom no ACL names, and the other clusters refuse nobody if a topic has no ACL.
fn check_open_copies(facts: &Facts) -> Option<Failure> {
    let mut at_east = facts.topics.iter().filter(|(_, state)| state.producers_at == Site::East);
    at_east.find_map(|(topic, _)| {
        let mut copies = facts.logs.keys().filter(|log| log.site != Site::East && log.is_of(*topic));
        let open = copies.find(|log| {
            !facts.acls.get(&log.site).into_iter().flatten().any(|one| is_about(one, &log.name))
        })?;
        Some(Failure::new(Symptom::CopyIsOpen, format!("everybody may read {} at {}", open.name, open.site)))
    })
}

fn is_allowed(facts: &Facts, site: Site, user: User, name: &str, operation: i8) -> bool {
    let principal = format!("User:{user}");
    let applies = |one: &&Acl| {
        let is_of_user = [&principal, "User:*"].contains(&one.principal.as_str())
            && ["127.0.0.1", "*"].contains(&one.host.as_str());
        is_about(one, name) && is_of_user && [operation, acl::ALL].contains(&one.operation)
    };
    let verdicts: BTreeSet<i8> =
        facts.acls.get(&site).into_iter().flatten().filter(applies).map(|one| one.permission).collect();
    verdicts.contains(&acl::ALLOW) && !verdicts.contains(&acl::DENY)
}

/// With two-way flows, both sides take writes, and each has ACLs of its own.
fn has_one_writable_side(facts: &Facts) -> bool {
    facts.setup.authorizer == Authorizer::Standard && !facts.has(Circumstance::TwoWay)
}

pub(super) fn check(facts: &Facts) -> Vec<Failure> {
    let mut failures = Vec::from_iter(check_open_sides(facts));
    if facts.setup.authorizer == Authorizer::OpenByDefault {
        failures.extend(check_open_copies(facts));
    }
    for (&topic, state) in
        facts.topics.iter().filter(|(_, state)| state.changed_at.is_some() && has_one_writable_side(facts))
    {
        let (site, name) = (state.producers_at, written_name(facts, state.producers_at, topic));
        let is_reported = facts.notes.iter().any(|note| note.contains(&format!("were revoked at {site}")));
        for (&user, right) in state.rights.iter().filter(|(_, right)| !(right.is_invisible && is_reported)) {
            for (operation, verb) in
                [(acl::WRITE, "write to"), (acl::READ, "read"), (acl::DELETE, "delete from")]
            {
                let (was_allowed, is_allowed) =
                    (right.allows(operation), is_allowed(facts, site, user, &name, operation));
                let has_stayed =
                    state.rights_left_behind.get(&(site, user)).is_some_and(|right| right.allows(operation));
                if is_allowed != was_allowed && !(is_allowed && has_stayed) {
                    let change = if was_allowed { "may no longer" } else { "may now" };
                    failures.push(Failure::new(
                        Symptom::PermissionsChanged,
                        format!("{user} {change} {verb} {name} at {site}"),
                    ));
                }
            }
        }
    }
    failures
}

/// Strait changes nothing at a cluster with a new id until a person has accepted it, and pages for the missing copy meanwhile.
fn awaits_person(facts: &Facts, site: Site) -> bool {
    let lacks_copy = |flow: &FlowStatus| {
        flow.source == site && flow.inactive.as_ref().is_some_and(|inactive| inactive.lacks_copy)
    };
    facts.rebuilt.contains(&site) && facts.status.flows.iter().any(|(_, flow)| lacks_copy(flow))
}

pub(crate) fn check_open_sides(facts: &Facts) -> Option<Failure> {
    if !has_one_writable_side(facts)
        || facts.status.active.values().any(|active| active.split_brain_at_ms.is_some())
    {
        return None;
    }
    let mut writers = facts.topics.keys().flat_map(|topic| [(User::App, topic), (User::Loader, topic)]);
    writers.find_map(|(user, topic)| {
        let logs = facts.logs.keys().filter(|log| log.is_of(*topic));
        let open: BTreeSet<Site> = logs
            .filter(|log| {
                is_allowed(facts, log.site, user, &log.name, acl::WRITE) && !awaits_person(facts, log.site)
            })
            .map(|log| log.site)
            .collect();
        let sites = Vec::from_iter(open.iter().map(Site::to_string)).join(" and ");
        (open.len() > 1)
            .then(|| Failure::new(Symptom::TwoSidesOpen, format!("{user} may write to {topic} at {sites}")))
    })
}

//! What applications need to log in and to work: ACLs of every resource, SCRAM users and quotas.

use std::collections::BTreeSet;
use std::fmt::Display;

use strait_replicator_core::acl_plan::{PatternType, Permission, TopicAcl};

use super::{Difference, Kind, State, because};
use crate::permissions::{Login, MissingAcl, Right};
use crate::readiness::facts::{Facts, SyncState, SyncedFacts, Unsynced, WhyUnsynced};
use crate::way_back::WayBack;

/// The value of something that a side either has or lacks.
pub const PRESENT: &str = "present";
const ABSENT: Option<&str> = None;

pub(super) fn compare(facts: &Facts, found: &mut Vec<Difference>) {
    let (access, standby) = (&facts.access, &facts.target.alias);
    match &access.missing_acls {
        None => {}
        Some(Ok(missing)) => found.extend(missing.iter().map(|acl| needed_acl(facts, acl))),
        Some(Err(reason)) => {
            let what = "ACLs of groups and transactional ids are";
            found.push(Difference::unreadable(Kind::Acl, &["applications"], what, reason));
        }
    }
    found.extend(access.rights_left_behind.iter().map(|right| {
        of_right(right, State::Warning, format!("{standby} lacks {right}, which no move grants"))
            .with_fix(format!("grant it at {standby} if the application needs it there"))
            .with_values(Some(PRESENT), ABSENT)
    }));
    found.extend(access.rights_only_at_target.iter().map(|right| {
        of_right(
            right,
            State::Warning,
            format!("{standby} allows {right}, but {} does not", facts.source.alias),
        )
        .with_fix(format!(
            "if the right was revoked, revoke it at {standby} too; otherwise grant it at {}",
            facts.source.alias
        ))
        .with_values(ABSENT, Some(PRESENT))
    }));
    found.extend(access.topic_acls_only_at_target.iter().map(|acl| surplus_acl(facts, acl)));
    found.extend(uncopied_quotas(facts));
    match &access.logins {
        Ok([at_active, at_standby]) => {
            let mapped = facts.gateway.iter().flatten().map(|gateway| &gateway.mapped_users).next();
            let is_own = |(user, _): &&Login| mapped.is_none_or(|mapped| !mapped.contains(user));
            found.extend(
                at_active.difference(at_standby).filter(is_own).map(|login| missing_login(facts, login)),
            );
            found.extend(
                at_standby.difference(at_active).filter(is_own).map(|login| surplus_login(facts, login)),
            );
        }
        Err(reason) => {
            let what = format!("whether {standby} has the SCRAM users of applications is");
            found.push(Difference::unreadable(Kind::User, &["applications"], &what, reason));
        }
    }
    if facts.is_synced_elsewhere {
        found.push(Difference::synced_elsewhere(Kind::Acl, "topic ACLs, quotas and users"));
    }
    for synced in &facts.synced {
        found.extend(not_compared(synced));
        found.extend(synced.differing.iter().map(|one| unsynced(facts, (synced.kind, synced.command), one)));
    }
}

fn of_right(right: &Right, state: State, found: String) -> Difference {
    Difference::new(Kind::Acl, &right.name_parts().each_ref().map(String::as_str), state, found)
}

/// A move grants the ACLs of groups and transactional ids, if Strait may change ACLs.
fn needed_acl(facts: &Facts, acl: &MissingAcl) -> Difference {
    let (standby, right) = (&facts.target.alias, acl.right());
    let difference = |state, verb: &str| of_right(&right, state, format!("{standby} {verb} {right}"));
    if acl.is_denied {
        let denied = difference(State::Blocking, "denies").with_fix(format!("remove that DENY at {standby}"));
        return denied.with_values(Some(PRESENT), Some("denied"));
    }
    let missing = match facts.access.cannot_alter_acls.contains(standby) {
        true => difference(State::Blocking, "does not allow")
            .with_fix(format!("run `kafka-acls.sh {}` against {standby}", acl.options())),
        false => difference(State::UntilMove, "does not yet allow"),
    };
    missing.with_values(Some(PRESENT), ABSENT)
}

/// The standby may have readers of its own, so only a DENY is worth a warning.
fn surplus_acl(
    facts: &Facts,
    TopicAcl { topics, principal, host, operation, permission }: &TopicAcl,
) -> Difference {
    let (active, standby, operation) = (&facts.source.alias, &facts.target.alias, operation.to_string());
    let resource =
        format!("topic{}:{}", if topics.kind == PatternType::Prefixed { "-prefix" } else { "" }, topics.name);
    let (word, state, fix) = match permission {
        Permission::Allow => ("ALLOW", State::LeftOut, String::new()),
        Permission::Deny => {
            ("DENY", State::Warning, format!("remove it at {standby} if that principal is to move there"))
        }
    };
    let found = format!(
        "{standby} has the ACL {word} {operation} on {resource} for {principal} from {host}, but {active} does not"
    );
    Difference::new(Kind::Acl, &[&resource, principal, &operation, word, host], state, found)
        .with_fix(fix)
        .with_values(ABSENT, Some(PRESENT))
}

/// The sync of quotas reports on those that it copies, and leaves alone what only the standby has.
fn uncopied_quotas(facts: &Facts) -> Vec<Difference> {
    let Some([at_active, at_standby]) = &facts.unsynced.quotas else { return Vec::new() };
    let is_off = facts.synced.iter().any(|one| one.kind == Kind::Quota && one.state == SyncState::Off);
    let quotas = BTreeSet::from_iter(at_active.keys().chain(at_standby.keys())).into_iter();
    let differing = quotas.filter_map(|quota| {
        let [active, standby] = [at_active, at_standby].map(|side| side.get(quota).map(f64::to_string));
        let (name_parts, what) =
            quota_names(quota.entity.user.as_ref(), quota.entity.client_id.as_ref(), &quota.key);
        let one =
            Unsynced { name_parts, what, active, standby, why: WhyUnsynced::LeftOut, reason: String::new() };
        (one.active != one.standby && (is_off || one.active.is_none()))
            .then(|| unsynced(facts, (Kind::Quota, ""), &one))
    });
    differing.collect()
}

/// The parts of the name of a quota's difference, and the words for that quota.
pub fn quota_names<Name: Display>(
    user: Option<Name>,
    client_id: Option<Name>,
    key: &str,
) -> (Vec<String>, String) {
    let parts = [("user", user), ("client-id", client_id)].into_iter();
    let entity = Vec::from_iter(parts.filter_map(|(kind, name)| Some(format!("{kind}={}", name?))));
    let what = format!("the quota {key} of {}", entity.join(" and "));
    (entity.into_iter().chain([key.to_owned()]).collect(), what)
}

pub(super) fn mechanism_name(code: i8) -> &'static str {
    if code == 1 { "SCRAM-SHA-256" } else { "SCRAM-SHA-512" }
}

pub(super) fn missing_login(facts: &Facts, (user, mechanism): &Login) -> Difference {
    let (standby, mechanism) = (&facts.target.alias, mechanism_name(*mechanism));
    let found = format!(
        "{standby} lacks the SCRAM user {user} ({mechanism}), so its applications cannot log in there"
    );
    Difference::new(Kind::User, &[user, mechanism], State::Blocking, found)
        .with_fix(format!("create the user at {standby}, or set sync_scram_users"))
        .with_values(Some(PRESENT), ABSENT)
}

fn surplus_login(facts: &Facts, (user, mechanism): &Login) -> Difference {
    let (active, standby, mechanism) = (&facts.source.alias, &facts.target.alias, mechanism_name(*mechanism));
    let found = format!("{standby} has the SCRAM user {user} ({mechanism}), but {active} does not");
    Difference::new(Kind::User, &[user, mechanism], State::Warning, found)
        .with_fix(format!("if the user was deleted, delete it at {standby} too"))
        .with_values(ABSENT, Some(PRESENT))
}

/// Says why one of the flow's syncs has no result.
fn not_compared(SyncedFacts { kind, name, key, state, differing, .. }: &SyncedFacts) -> Option<Difference> {
    let left_out = |found| Difference::new(*kind, &["*"], State::LeftOut, found);
    Some(match state {
        SyncState::Compared => return None,
        // It has failed because of these.
        SyncState::Failed(_) if differing.iter().any(|one| one.why == WhyUnsynced::Failed) => return None,
        SyncState::Off => left_out(format!("{name} are not copied, because {key} is off")),
        SyncState::NoAuthorizer => {
            left_out(format!("{name} are not copied, because a cluster has no authorizer"))
        }
        SyncState::Waiting => Difference::unread(*kind, &[], format!("{name} were not compared yet"))
            .with_fix("wait a few seconds, and check again"),
        SyncState::Failed(reason) => {
            Difference::unknown(*kind, &[], &format!("{name} of both sides are"), reason)
        }
    })
}

/// `command` lists what the sync of this kind has done.
fn unsynced(facts: &Facts, (kind, command): (Kind, &str), one: &Unsynced) -> Difference {
    let (active, standby, what) = (&facts.source.alias, &facts.target.alias, &one.what);
    let found = match (&one.active, &one.standby) {
        // The sync does not look for it at the standby, which may have it.
        _ if kind == Kind::Acl && one.why != WhyUnsynced::Failed => {
            format!("{what} is not copied to {standby}")
        }
        (Some(here), Some(there)) => format!("{what} is {there} at {standby}, but {here} at {active}"),
        (None, Some(_)) => format!("{standby} has {what}, but {active} does not"),
        (_, None) => format!("{standby} lacks {what}"),
    };
    let state = match one.why {
        WhyUnsynced::AllowsWrites if !matches!(facts.reverse.way_back, WayBack::TwoWay) => State::UntilMove,
        WhyUnsynced::AllowsWrites | WhyUnsynced::LeftOut => State::LeftOut,
        // The configs that decide what a topic accepts and keeps are compared by their values.
        WhyUnsynced::Failed if kind == Kind::Config => State::Warning,
        WhyUnsynced::Failed => State::Blocking,
    };
    let parts = Vec::from_iter(one.name_parts.iter().map(String::as_str));
    let difference = Difference::new(kind, &parts, state, format!("{found}{}", because(&one.reason)))
        .with_values(one.active.as_ref(), one.standby.as_ref());
    match one.why {
        WhyUnsynced::AllowsWrites | WhyUnsynced::LeftOut => difference,
        WhyUnsynced::Failed => {
            difference.with_fix(format!("`strait status {} {command}` shows the reason for each", facts.flow))
        }
    }
}

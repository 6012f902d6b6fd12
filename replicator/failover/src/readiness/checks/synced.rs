//! What the checks of groups, permissions and schemas say besides the differences that they show.

use super::{Findings, changelogs};
use crate::differences::{Difference, Kind, State};
use crate::readiness::Check;
use crate::readiness::facts::{Facts, SyncState};
use crate::readiness::text::counted;

pub(super) fn groups(facts: &Facts, findings: &mut Findings) -> String {
    let known = &facts.groups;
    if !known.is_synced {
        let fix = format!(
            "run `strait flow update {} sync_group_offsets=true`, or translate the offsets yourself with `strait tools offsets`",
            facts.flow
        );
        findings.warning("offsets of groups are not committed at the target".to_owned(), fix);
    } else if !facts.is_synced_elsewhere {
        changelogs::check(facts, findings);
    }
    format!("offsets of {} {}", counted(known.groups.len(), "group"), known.age(facts.now_ms))
}

pub(super) fn permissions(facts: &Facts, differences: &[Difference], findings: &mut Findings) -> String {
    let (access, source) = (&facts.access, &facts.source.alias);
    for alias in &access.cannot_alter_acls {
        findings.failure(
            format!("Strait may not change ACLs at {alias}, so a failover could neither allow nor block writes there"),
            format!("grant Strait's principal Alter on the cluster {alias}"),
        );
    }
    match &access.still_open {
        Ok(None) => {}
        Ok(Some(reason)) => findings.warning(
            format!("a promote cannot stop all producers with ACLs: {reason}"),
            "stop these producers yourself when you promote, or give each of them its own ACL for Write",
        ),
        Err(reason) => findings.unknown("whether ACLs can block writes to the source is", reason),
    }
    if let Some(topic) = access.hidden_topics.first() {
        let count = counted(access.hidden_topics.len(), "topic");
        findings.failure(
            format!("a move would leave behind {count} that the flow selects and that Strait may not describe at {source}, such as {topic}"),
            "grant Strait Describe and Read on them, or add them to topics_exclude",
        );
    }
    if let Some(topic) = access.closed_copies.first() {
        let count = counted(access.closed_copies.len(), "topic");
        findings.warning(
            format!("only super users may use the copies of {count} without an ACL at {source}, such as {topic}"),
            format!("if {source} lets everybody use such topics, set clusters.{source}.allow_everyone_if_no_acl_found = true"),
        );
    }
    let synced = facts.synced.iter().filter(|one| one.kind.check() == Some(Check::Permissions));
    let mut parts = Vec::from_iter(synced.map(|one| match one.state {
        SyncState::Compared => format!("the target has {} {} of the source", one.synced, one.name),
        _ => format!("{} are not copied", one.name),
    }));
    let granted = differences
        .iter()
        .filter(|one| {
            (one.kind, one.state) == (Kind::Acl, State::UntilMove) && !one.name.starts_with("acl/topic")
        })
        .count();
    if granted > 0 {
        parts.push(format!(
            "an operation will create {} for groups and transactional ids",
            counted(granted, "ACL")
        ));
    }
    parts.join("; ")
}

pub(super) fn schemas(facts: &Facts) -> String {
    let Some(known) = &facts.schemas else { return String::new() };
    let versions = counted(known.synced, "schema version");
    format!("the target has {versions}; the registries {}", known.age(facts.now_ms))
}

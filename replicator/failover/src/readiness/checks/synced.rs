//! What consumers need besides records: their offsets, permissions and schemas.

use strait_replicator_core::group::GroupState;

use super::{Findings, changelogs};
use crate::readiness::facts::{Facts, GroupFacts, SyncState};
use crate::readiness::text::{between, counted, some_of};

/// Offsets are late when several rounds and this time passed.
const LATE_ROUNDS: i64 = 3;
const LATE_MS: i64 = 10_000;
const ASK_OTHER_INSTANCE: &str =
    "ask the instance that runs the first shard; `strait tools worker list` shows the workers";

pub(super) fn groups(facts: &Facts, findings: &mut Findings) -> String {
    let (known, flow) = (&facts.groups, &facts.flow);
    if !known.is_synced {
        let fix = format!(
            "run `strait flow update {flow} sync_group_offsets=true`, or translate the offsets yourself with `strait tools offsets`"
        );
        findings.warning("offsets of groups are not committed at the target".to_owned(), fix);
        return String::new();
    }
    if facts.is_synced_elsewhere {
        findings.warning(
            "another instance syncs the groups, so their state is not known here".to_owned(),
            ASK_OTHER_INSTANCE,
        );
        return String::new();
    }
    let is_late = facts.now_ms - known.synced_at_ms > LATE_ROUNDS * known.interval_ms + LATE_MS;
    let age = match known.synced_at_ms {
        0 => "were not synced yet".to_owned(),
        at_ms => format!("were synced {} ago", between(at_ms, facts.now_ms)),
    };
    if known.error.is_some() || is_late {
        let reason = known.error.as_ref().map_or_else(String::new, |error| format!(": {error}"));
        let found = format!("offsets of groups {age}{reason}");
        // Without a source there is nothing newer, and without a target another check fails.
        if facts.source.answers() && facts.target.answers() && known.synced_at_ms > 0 {
            findings.failure(
                found,
                format!(
                    "`strait status {flow} groups` shows the error; after a failover, groups would \
                     reread everything that they consumed since the last sync"
                ),
            );
        } else {
            findings.warning(
                found,
                "make sure that the groups can process records twice, because they will reread \
                 everything that they consumed since the last sync",
            );
        }
    } else if known.awaits_sync {
        findings.warning(
            "offsets of groups were not synced yet for partitions whose copy has just begun".to_owned(),
            "wait for the next sync",
        );
    }
    for group in &known.groups {
        judge(group, flow, findings);
    }
    changelogs::check(facts, findings);
    format!("offsets of {} {age}", counted(known.groups.len(), "group"))
}

fn judge(group: &GroupFacts, flow: &str, findings: &mut Findings) {
    let GroupFacts { id, state, reason, .. } = group;
    let because = if reason.is_empty() { String::new() } else { format!(" ({reason})") };
    match state {
        GroupState::Synced | GroupState::NotYetCopied | GroupState::NotCopied | GroupState::NoOffset => {}
        GroupState::ActiveAtTarget => findings.failure(
            format!("group {id} has members at the target{because}"),
            "stop the group's consumers at the target: Strait cannot sync its offsets while \
             they run, and a group must not consume on both clusters",
        ),
        GroupState::NoMapping if !group.lacks_offsets => findings.warning(
            format!("group {id} keeps the offsets that it has at the target{because}"),
            "make sure that the group can process records twice",
        ),
        GroupState::NoMapping => findings.failure(
            format!("group {id} has no offset at the target{because}"),
            format!("commit an offset at the target with `strait tools group reset`, or add the group to groups_exclude of {flow}"),
        ),
        GroupState::Failed => findings.failure(
            format!("offsets of group {id} can't be synced{because}"),
            format!("`strait status {flow} groups --group {id}` shows each of the group's offsets"),
        ),
        GroupState::AheadAtTarget => findings.warning(
            format!("group {id} is ahead at the target{because}: it would skip records"),
            "unless the group has really consumed at the target, reset its offsets there with `strait tools group reset`",
        ),
        GroupState::OtherProtocol => findings.warning(
            format!("group {id} is not a consumer group at the target{because}"),
            "rename one of the two groups, or add the group to groups_exclude",
        ),
        GroupState::NotSynced => findings.warning(
            format!("offsets of group {id} are not committed at the target{because}"),
            format!(
                "for a sink connector, remove `connect-.*` from groups_exclude of {flow}; for a share group, set its offsets \
                 at the target with kafka-share-groups.sh; add the group to groups_exclude if it does not move"
            ),
        ),
    }
}

/// Checks the ACLs of groups and transactional ids. An operation grants the missing ones, if Strait may change ACLs.
/// Returns how many it will grant.
fn application_acls(facts: &Facts, findings: &mut Findings) -> usize {
    let (access, target) = (&facts.access, &facts.target.alias);
    let missing = match &access.missing_acls {
        None => return 0,
        Some(Err(reason)) => {
            findings.unknown("ACLs of groups and transactional ids are", reason);
            return 0;
        }
        Some(Ok(missing)) => missing,
    };
    let mut granted = 0;
    for acl in missing {
        let (permission, grant) =
            (acl.describe(), format!("run `kafka-acls.sh {}` against {target}", acl.options()));
        if acl.is_denied {
            findings
                .failure(format!("{target} denies {permission}"), format!("remove that DENY at {target}"));
        } else if !access.cannot_alter_acls.contains(target) {
            granted += 1;
        } else {
            findings.failure(format!("{target} does not allow {permission}"), grant);
        }
    }
    granted
}

/// Checks the logins and rights of applications that neither the flow nor a move brings to the target.
fn left_behind(facts: &Facts, findings: &mut Findings) {
    let (access, target) = (&facts.access, &facts.target.alias);
    match &access.missing_logins {
        Err(reason) => {
            findings.unknown(&format!("whether {target} has the SCRAM users of applications is"), reason)
        }
        Ok(logins) if !logins.is_empty() => {
            let bits = |mechanism: i8| if mechanism == 1 { 256 } else { 512 };
            let users = Vec::from_iter(
                logins.iter().map(|(name, mechanism)| format!("{name} (SCRAM-SHA-{})", bits(*mechanism))),
            );
            findings.warning(
                format!(
                    "{target} lacks the SCRAM users {}, so their applications cannot log in there",
                    some_of(&users)
                ),
                format!("create them at {target}, or set sync_scram_users"),
            );
        }
        Ok(_) => {}
    }
    if !access.rights_left_behind.is_empty() {
        findings.warning(
            format!("{target} lacks rights that no move grants: {}", some_of(&access.rights_left_behind)),
            format!("grant them at {target} if the applications need them there"),
        );
    }
}

pub(super) fn permissions(facts: &Facts, findings: &mut Findings) -> String {
    let (mut compared, mut others) = (Vec::new(), Vec::new());
    let granted = application_acls(facts, findings);
    for alias in &facts.access.cannot_alter_acls {
        findings.failure(
            format!("Strait may not change ACLs at {alias}, so a failover could neither allow nor block writes there"),
            format!("grant Strait's principal Alter on the cluster {alias}"),
        );
    }
    left_behind(facts, findings);
    match &facts.access.still_open {
        Ok(None) => {}
        Ok(Some(reason)) => findings.warning(
            format!("a promote cannot stop all producers with ACLs: {reason}"),
            "stop these producers yourself when you promote, or give each of them its own ACL for Write",
        ),
        Err(reason) => findings.unknown("whether ACLs can block writes to the source is", reason),
    }
    if let Some(topic) = facts.access.hidden_topics.first() {
        let (source, count) = (&facts.source.alias, counted(facts.access.hidden_topics.len(), "topic"));
        findings.failure(
            format!("a move would leave behind {count} that the flow selects and that Strait may not describe at {source}, such as {topic}"),
            "grant Strait Describe and Read on them, or add them to topics_exclude",
        );
    }
    if let Some(topic) = facts.access.closed_copies.first() {
        let (source, count) = (&facts.source.alias, counted(facts.access.closed_copies.len(), "topic"));
        findings.warning(
            format!("only super users may use the copies of {count} without an ACL at {source}, such as {topic}"),
            format!("if {source} lets everybody use such topics, set clusters.{source}.allow_everyone_if_no_acl_found = true"),
        );
    }
    if facts.is_synced_elsewhere {
        let found = "another instance syncs topic ACLs, quotas and users, so their state is not known here";
        findings.warning(found.to_owned(), ASK_OTHER_INSTANCE);
    }
    for synced in &facts.synced {
        let (name, command) = (synced.name, format!("`strait status {} {}`", facts.flow, synced.command));
        if synced.missing > 0 {
            let found =
                format!("{name} of the source that are missing or differ at the target: {}", synced.missing);
            findings.failure(found, format!("{command} shows the reason for each"));
            continue;
        }
        match &synced.state {
            SyncState::Compared => compared.push(format!("{} {name}", synced.synced)),
            SyncState::Off => others.push(format!("{name} ({})", synced.key)),
            SyncState::NoAuthorizer => others.push(format!("{name} (a cluster has no authorizer)")),
            SyncState::Waiting => findings
                .warning(format!("{name} were not compared yet"), "wait a few seconds, and check again"),
            SyncState::Failed(reason) => findings.unknown(&format!("{name} of both sides are"), reason),
        }
    }
    if facts.schemas.is_none() {
        others.push("schemas".to_owned());
    }
    let mut others =
        format!("not compared: {}", if others.is_empty() { "nothing".to_owned() } else { others.join(", ") });
    if granted > 0 {
        let acls = counted(granted, "ACL");
        others = format!("an operation will create {acls} for groups and transactional ids; {others}");
    }
    match compared.is_empty() {
        true => others,
        false => format!("the target has {} of the source; {others}", compared.join(", ")),
    }
}

pub(super) fn schemas(facts: &Facts, findings: &mut Findings) -> String {
    let Some(known) = &facts.schemas else { return String::new() };
    if facts.is_synced_elsewhere {
        findings.warning(
            "another instance copies the schemas, so their state is not known here".to_owned(),
            ASK_OTHER_INSTANCE,
        );
        return String::new();
    }
    let age = match known.compared_at_ms {
        None => "have not been compared yet".to_owned(),
        Some(at_ms) => format!("were compared {} ago", between(at_ms, facts.now_ms)),
    };
    let is_late = known
        .ended_at_ms
        .is_none_or(|at_ms| facts.now_ms - at_ms > LATE_ROUNDS * known.interval_ms + LATE_MS);
    match &known.error {
        Some(error) if known.has_target_failed => {
            findings.failure(
                format!("the registries {age}: {error}"),
                "repair the target's registry, or Strait's access to it",
            );
        }
        // A failover must be possible without the source's registry.
        Some(error) => findings.warning(
            format!("the registries {age}: {error}"),
            "after a failover, register any schemas that were created since the last comparison in the target's Schema Registry",
        ),
        None if known.compared_at_ms.is_none() && facts.source.outage.is_none() => findings.failure(
            format!("the registries {age}"),
            "make sure that the flow runs, and wait for its first pass",
        ),
        None if is_late => findings.warning(format!("the registries {age}"), "make sure that the flow runs"),
        None => {}
    }
    if let Some(reason) = &known.misread {
        findings.failure(
            format!("consumers at the target would use the wrong schema: {reason}"),
            "if `subjects` or `translate_schema_ids` leaves the topic out, add it; then replace the records that have wrong ids, as \
             \"Repair wrong ids\" in docs/schemas.md describes",
        );
    }
    if known.unsampled_topics > 0 {
        findings.warning(
            format!(
                "the schema ids in {} have not been examined yet",
                counted(known.unsampled_topics, "topic")
            ),
            "wait for the next pass, and make sure that Strait can read these topics",
        );
    }
    if let Some(difference) = &known.different_settings {
        findings.warning(
            format!("at the target, the subject {difference}"),
            "change these settings in the target's Schema Registry, or check that producers do not depend on them",
        );
    }
    match &known.first_conflict {
        Some(conflict) if known.missing > 0 => findings.failure(
            format!("the target lacks {}, such as {conflict}", counted(known.missing, "schema version")),
            "delete the conflicting schema from the target's Schema Registry, or set \
             `target_schema_context` or `schema_ids = \"translated\"`",
        ),
        Some(conflict) => findings.warning(
            format!("records are readable, but the registries differ in {conflict}"),
            "permanently delete the schema version that is not needed",
        ),
        None => {}
    }
    format!("the target has {}; the registries {age}", counted(known.synced, "schema version"))
}

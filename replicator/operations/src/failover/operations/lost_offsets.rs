//! Rewinds the groups whose offsets name records that a cluster has lost. They would skip the records that take those offsets.

use std::collections::BTreeSet;

use strait_failover::group_round::rewind;
use strait_failover::operation::Side;
use strait_failover::report::Findings;
use strait_replicator_flow::clock::unix_ms;

use super::group_commit::commit;
use super::outcome::NotDone;
use super::progress::{Offsets, available_ends, listed};
use super::steps::Steps;

/// A broker that returns still lists the members that its groups had, until their sessions end. Kafka's default timeout is 45 s.
const SESSION_LIMIT_MS: i64 = 60_000;

/// Rewinds the groups of a source that has returned. A move back replaces only the offsets that a group also has at the target.
pub(super) async fn rewind_at_source(
    steps: &Steps,
    intact_until: &Offsets,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let alias = steps.alias(Side::Source)?;
    let (commits, active) = rewind(steps.readers_at(Side::Source).await?, intact_until);
    commit(&steps.cluster(Side::Source).await?, &alias, &commits).await?;
    if !active.is_empty() && unix_ms() < steps.asked.started_at_ms + SESSION_LIMIT_MS {
        return Err(NotDone::until_timeout(format!(
            "groups have read records that {alias} has lost, and can be rewound only when their members have left it: {}",
            listed(&active)
        )));
    }
    note_active(&alias, active, findings);
    Ok(())
}

/// Rewinds the groups whose offsets lie beyond the logs of the cluster that a failover opens. The offset maps need not know what that
/// cluster has lost. With equal offsets, the jump keeps new records from taking such offsets.
pub(super) async fn rewind_at_target(steps: &Steps, findings: &mut Findings) -> Result<(), NotDone> {
    let (flow, target) = (steps.flow()?, steps.cluster(Side::Target).await?);
    let readers = steps.readers_at(Side::Target).await?;
    let mut topics = BTreeSet::from_iter(
        readers.iter().flat_map(|reader| reader.offsets.keys()).map(|(topic, _)| topic.clone()),
    );
    if flow.may_keep_offsets() {
        for (_, remote) in steps.copied_by(&flow).await?.iter().filter(|(topic, _)| flow.keeps_offsets(topic))
        {
            topics.remove(remote);
        }
    }
    if topics.is_empty() {
        return Ok(());
    }
    // These are newer than the offsets, so a group that is reading or being synced cannot seem to be beyond them.
    let ends = available_ends(&target, &flow.target, &Vec::from_iter(topics)).await?;
    let ends = ends.into_iter().filter_map(|(place, end)| Some((place, end?))).collect();
    let (commits, active) = rewind(readers, &ends);
    commit(&target, &flow.target, &commits).await?;
    if !commits.is_empty() {
        findings.note(format!(
            "{} has lost records, so these groups continue at the end of its logs instead of beyond it: {}",
            flow.target,
            listed(&Vec::from_iter(commits.into_keys()))
        ));
    }
    note_active(&flow.target, active, findings);
    Ok(())
}

fn note_active(alias: &str, groups: Vec<String>, findings: &mut Findings) {
    findings.note_gaps(groups.into_iter().map(|group| {
        format!(
            "group {group} has read records that {alias} has lost, and may skip those that take their offsets; it has members there, \
             so Strait could not rewind it"
        )
    }));
}

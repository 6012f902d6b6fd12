//! Rewinds the groups whose offsets name records that a cluster has lost. They would skip the records that take those offsets.

use std::collections::BTreeSet;

use strait_failover::group_round::{Reader, rewind};
use strait_failover::operation::Side;
use strait_failover::report::Findings;

use super::group_commit::commit;
use super::outcome::NotDone;
use super::progress::{Offsets, available_ends, listed};
use super::steps::Steps;
use crate::failover::members;

/// Rewinds the groups of a source that has returned. A move back replaces only the offsets that a group also has at the target.
pub(super) async fn rewind_at_source(steps: &Steps, intact_until: &Offsets) -> Result<(), NotDone> {
    rewind_at(steps, Side::Source, steps.readers_at(Side::Source).await?, intact_until).await.map(drop)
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
    let rewound = rewind_at(steps, Side::Target, readers, &ends).await?;
    if !rewound.is_empty() {
        findings.note(format!(
            "{} has lost records, so these groups continue at the end of its logs instead of beyond it: {}",
            flow.target,
            listed(&rewound)
        ));
    }
    Ok(())
}

/// Returns the groups that it has rewound. A broker that returns still lists the members that its groups had, so their memberships are
/// ended first. A member that is still running then rejoins, and continues at the new offsets.
async fn rewind_at(
    steps: &Steps,
    side: Side,
    readers: Vec<Reader>,
    intact_until: &Offsets,
) -> Result<Vec<String>, NotDone> {
    let (alias, cluster) = (steps.alias(side)?, steps.cluster(side).await?);
    let (commits, with_members) = rewind(readers, intact_until);
    members::remove(&cluster, &with_members).await.map_err(|error| NotDone::at_cluster(&alias, &error))?;
    commit(&cluster, &alias, &commits).await?;
    Ok(commits.into_keys().collect())
}

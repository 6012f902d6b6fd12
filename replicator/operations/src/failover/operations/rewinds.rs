//! Groups that were rewound at the source. The periodic sync never moves a group backwards, so a failover has to, or the group would
//! skip records. The target stores these offsets for a daemon that has not synced the groups itself.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use strait_failover::group_round::Commits;
use strait_failover::operation::Side;
use strait_replicator_core::group::PartitionSync;
use strait_replicator_flow::status::{FlowStatus, GroupStatus};

use super::outcome::NotDone;
use super::progress::Place;
use super::steps::Steps;
use crate::control::Document;
use crate::failover::context::FailoverContext;
use crate::periodic::Periodic;

const REWINDS: &Document<Rewinds> = &Document::new("group-rewinds");
const INTERVAL: Duration = Duration::from_secs(5);

/// By group.
type Rewinds = BTreeMap<String, Vec<Rewind>>;

#[derive(PartialEq, Serialize, Deserialize)]
struct Rewind {
    remote: Place,
    /// The group's offset at the target. If that has changed, the rewind is outdated.
    from: i64,
    to: i64,
}

/// Keeps storing the rewinds of the flows whose groups this daemon syncs.
pub(super) async fn keep_stored(context: &FailoverContext) {
    let mut task = Periodic::new(
        &context.status,
        INTERVAL,
        "failed to store which groups a failover must rewind, retrying",
    );
    loop {
        task.next_round().await;
        for flow in &context.control.applied_flows().flows {
            let id = flow.id();
            if flow.paused || context.is_away(&flow.source) || context.is_away(&flow.target) {
                continue;
            }
            let Some(found) = context.status.summary(&id).as_ref().and_then(rewinds_of) else { continue };
            if context.control.document(&id, REWINDS).is_ok_and(|stored| stored.unwrap_or_default() == found)
            {
                continue;
            }
            task.report(&id, context.control.write_document(&id, REWINDS, &found).await);
        }
    }
}

/// `None` unless this daemon has compared the groups of both clusters.
fn rewinds_of(status: &FlowStatus) -> Option<Rewinds> {
    if status.is_synced_elsewhere
        || status.holds_groups
        || status.groups.at_ms == 0
        || status.groups_error().is_some()
    {
        return None;
    }
    let mut rewinds = Rewinds::new();
    for group in &status.groups.groups {
        for (remote, topic) in &group.topics {
            let synced =
                status.groups.outcomes.get(&group.id).and_then(|outcome| outcome.partitions.get(&**remote));
            for (partition, place) in topic.partitions.iter() {
                if let Some(&PartitionSync::AheadAtTarget { committed: from }) =
                    synced.and_then(|synced| synced.get(partition))
                    && let Some(to) = place.translated.offset()
                {
                    rewinds.entry(group.id.clone()).or_default().push(Rewind {
                        remote: (remote.to_string(), *partition),
                        from,
                        to,
                    });
                }
            }
        }
    }
    Some(rewinds)
}

/// The offsets that a failover commits, by group. The stored rewinds count only for groups that are not `known`.
pub(super) async fn to_commit(steps: &Steps, known: &[GroupStatus]) -> Result<Commits, NotDone> {
    let mut commits = Commits::new();
    let mut add = |group: &str, place: Place, offset| {
        commits.entry(group.to_owned()).or_default().insert(place, (offset, String::new()));
    };
    let mut stored = steps.context.control.document(&steps.id, REWINDS)?.unwrap_or_default();
    for group in known.iter().filter(|group| !group.partitions.is_empty()) {
        stored.remove(&group.id);
        for one in group.partitions.iter().filter(|one| one.sync == Some("ahead_at_target")) {
            if let Some(offset) = one.target_offset {
                add(&group.id, (one.remote_topic.to_string(), one.partition), offset);
            }
        }
    }
    if !stored.is_empty() {
        for reader in steps
            .readers_among(Side::Target, Some(stored.keys().cloned().collect()))
            .await?
            .into_iter()
            .filter(|reader| !reader.has_members)
        {
            for Rewind { remote, from, to } in stored.remove(&reader.id).unwrap_or_default() {
                if reader.offsets.get(&remote) == Some(&from) {
                    add(&reader.id, remote, to);
                }
            }
        }
    }
    Ok(commits)
}

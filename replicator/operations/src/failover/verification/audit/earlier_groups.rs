//! Gives the target an offset for each group that is still reading a copy which the flow has continued. No offset map covers such a group,
//! so a failover would otherwise leave it to `auto.offset.reset`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use strait_client::{Cluster, CommittedOffset, CommittedOffsets};
use strait_failover::Place;
use strait_replicator_core::group::landing::Landing;
use strait_replicator_core::group::{GroupState, Translated};
use strait_replicator_flow::configuration::Flow;
use tokio::time::timeout;
use tracing::info;

use super::super::{VerifyError, earlier_copy};
use super::shared::Shared;

/// Of one search. The groups that it does not reach keep their state.
const LIMIT: Duration = Duration::from_secs(60);

/// The offset of a group that the sync cannot translate.
pub(super) struct Unplaced {
    pub(super) group: String,
    pub(super) place: Place,
    remote_topic: String,
    offset: i64,
    metadata: String,
}

/// Those of the groups that lack an offset at the target, as the last sync has found them.
pub(super) fn unplaced(shared: &Shared) -> Vec<Unplaced> {
    let status = shared.context.status.summary(&shared.id).filter(|status| !status.holds_groups);
    let Some(known) = status.map(|status| status.groups) else { return Vec::new() };
    let lacks_offsets = |id: &String| {
        known.outcomes.get(id).is_some_and(|one| one.state == GroupState::NoMapping && one.lacks_offsets)
    };
    let mut unplaced = Vec::new();
    for group in known.groups.iter().filter(|group| lacks_offsets(&group.id)) {
        for (remote_topic, topic) in group.topics.iter().filter(|(_, topic)| topic.other_source.is_none()) {
            let untranslated =
                topic.partitions.iter().filter(|(_, one)| one.translated == Translated::NoMapping);
            unplaced.extend(untranslated.map(|(partition, one)| Unplaced {
                group: group.id.clone(),
                place: (topic.source.to_string(), *partition),
                remote_topic: remote_topic.to_string(),
                offset: one.source_offset,
                metadata: one.metadata.clone(),
            }));
        }
    }
    unplaced
}

/// Commits the offsets that a comparison of the logs proves, where the target has none. The sync takes over when a group reaches the map.
pub(super) async fn place(
    shared: Arc<Shared>,
    flow: Flow,
    target: Cluster,
    unplaced: Vec<Unplaced>,
) -> Result<(), VerifyError> {
    let offsets = BTreeSet::from_iter(unplaced.iter().map(|one| (one.place.clone(), one.offset)));
    let mut found = BTreeMap::new();
    let translating = earlier_copy::translate(&shared.context, flow, &offsets, &mut found);
    let translated = timeout(LIMIT, Box::pin(translating)).await.unwrap_or(Ok(()));
    let groups = Vec::from_iter(BTreeSet::from_iter(unplaced.iter().map(|one| one.group.clone())));
    let (present, mut commits) =
        (target.committed_offsets(&groups).await?, BTreeMap::<_, CommittedOffsets>::new());
    let present =
        BTreeMap::from_iter(present.into_iter().filter_map(|(group, offsets)| Some((group, offsets.ok()?))));
    for Unplaced { group, place, remote_topic, offset, metadata } in unplaced {
        let partition = place.1;
        let has_none = present.get(&group).is_some_and(|offsets| {
            offsets
                .get(&remote_topic)
                .and_then(|topic| topic.get(&partition))
                .is_none_or(|one| one.offset < 0)
        });
        if let Some(&Landing::At { offset, .. }) = found.get(&(place, offset)).filter(|_| has_none) {
            let committed = CommittedOffset { offset, leader_epoch: -1, metadata };
            commits.entry(group).or_default().entry(remote_topic).or_default().insert(partition, committed);
        }
    }
    let is_moving = shared.context.status.summary(&shared.id).is_none_or(|status| status.holds_groups);
    if !commits.is_empty() && !is_moving {
        // The sync reports a group whose commit is refused, because it still lacks its offset.
        target.commit_offsets(&commits).await?;
        info!(
            flow = shared.id,
            groups = commits.len(),
            "committed offsets at the target for groups that are reading an earlier copy"
        );
    }
    translated
}

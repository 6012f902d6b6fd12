//! Topics that were deleted at the cluster which clients leave. A move never deletes their counterparts, which may be the last copies.

use std::collections::BTreeSet;

use strait_replicator_core::state_record::Key;

use super::outcome::NotDone;
use super::progress::Leg;

/// One warning names at most this many topics.
const MOST_NAMED: usize = 10;

/// Warns of the topics that `outgoing` has copied, and that only its target still has.
pub(super) async fn warning(outgoing: &Leg) -> Result<Option<String>, NotDone> {
    let (from, to) = (&outgoing.flow.source, &outgoing.flow.target);
    let mut deleted = BTreeSet::from_iter(outgoing.stored().await?.into_keys().map(|(topic, _)| topic));
    let at_source = outgoing.source.refresh(None).await.map_err(|error| outgoing.source_failed(&error))?;
    deleted.retain(|topic| !at_source.topics.contains_key(topic));
    if deleted.is_empty() {
        return Ok(None);
    }
    let at_target = outgoing.target.refresh(None).await.map_err(|error| NotDone::at_cluster(to, &error))?;
    let kept = deleted.iter().map(|topic| outgoing.remote_topic(topic));
    let mut kept = Vec::from_iter(kept.filter(|remote| at_target.topics.contains_key(remote)));
    if kept.len() > MOST_NAMED {
        let more = kept.drain(MOST_NAMED..).count();
        kept.push(format!("and {more} more"));
    }
    Ok((!kept.is_empty()).then(|| format!(
        "{to} has topics that {from} no longer lists, and the copy back creates them again: {}. If they are obsolete, delete them at \
         {to} before the move, or at both clusters after it", kept.join(", "))))
}

/// Removes a held flow's positions in the topics that its target no longer has, at which it would otherwise stop as `truncated`.
pub(super) async fn forget_positions(leg: &Leg) -> Result<(), NotDone> {
    let (topics, source_cluster_id) = (BTreeSet::from_iter(leg.topics().await?), leg.source_id().await?);
    let at_target =
        leg.target.refresh(None).await.map_err(|error| NotDone::at_cluster(&leg.flow.target, &error))?;
    let places = leg.stored().await?.into_keys();
    let keys = places
        .filter(|(topic, _)| {
            topics.contains(topic) && !at_target.topics.contains_key(&leg.remote_topic(topic))
        })
        .map(|(topic, partition)| Key::Position {
            flow: leg.flow.id(),
            source_cluster_id: source_cluster_id.clone(),
            topic,
            partition,
        });
    leg.write_state(Vec::new(), &Vec::from_iter(keys)).await
}

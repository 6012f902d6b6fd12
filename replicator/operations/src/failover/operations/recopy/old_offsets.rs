//! Kafka deletes a topic's offsets with it, but the flow may sync them again by the old copy's map before its positions are reset. It never
//! moves a group back, so that group would skip records of the new copy.

use strait_wire::error_code::ErrorCode;
use tracing::warn;

use super::super::deleted_offsets::{self, GroupPlaces};
use super::super::outcome::NotDone;
use crate::control::{ControlError, PlannedRecopy, Sides};

/// Deletes the offsets that lie beyond the end of the new, empty remote topic.
pub(super) async fn delete(PlannedRecopy { sides, deleted }: &PlannedRecopy) -> Result<(), ControlError> {
    if !sides.flow.sync_groups {
        return Ok(());
    }
    let (Sides { flow, target, .. }, topic) = (sides, &deleted.remote_topic);
    let failed = |error: NotDone| ControlError::Unfinished(error.reason);
    let places = beyond_end(sides, topic).await.map_err(failed)?;
    // Neither a group with members nor one that Strait may not use has got its offsets from the flow.
    for (group, error) in deleted_offsets::delete(target, &flow.target, &places).await.map_err(failed)? {
        warn!(
            flow = flow.id(),
            group, topic, error, "failed to delete a group's offsets in the replaced copy"
        );
    }
    Ok(())
}

async fn beyond_end(Sides { flow, target, .. }: &Sides, topic: &str) -> Result<GroupPlaces, NotDone> {
    let failed = |error| NotDone::at_cluster(&flow.target, &error);
    let listed = target.list_groups().await.map_err(failed)?.into_iter();
    let ids = Vec::from_iter(listed.filter(|group| group.is_of_consumers()).map(|group| group.group_id));
    let mut places = GroupPlaces::new();
    for (id, committed) in target.committed_offsets(&ids).await.map_err(failed)? {
        let partitions = match committed {
            Ok(mut committed) => committed.remove(topic).unwrap_or_default(),
            Err(error) if error.code == ErrorCode::GROUP_AUTHORIZATION_FAILED => continue,
            Err(error) => return Err(NotDone::not_yet(format!("group {id} at {}: {error}", flow.target))),
        };
        for (partition, _) in partitions.into_iter().filter(|(_, committed)| committed.offset > 0) {
            places.entry(id.clone()).or_default().push((topic.to_owned(), partition));
        }
    }
    Ok(places)
}

//! The image with which new controllers begin after a restore. Brokers may have seen more than the backup has, so all
//! that must never repeat is raised: with an old leader epoch followers would truncate good records, with an old
//! producer id new records would count as duplicates.

use strait_wire::metadata_record::{MetadataRecord, ProducerIdsRecord};

use super::image::{ClusterImage, NO_LEADER, PartitionRegistration, ReplayError};
use crate::features::ELIGIBLE_LEADER_REPLICAS;

/// Offsets and producer ids are raised by this for each epoch of the margin.
const IDS_PER_EPOCH: i64 = 100_000;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    #[error(
        "the safety margin is too large: adding it to an epoch or offset in the backup would overflow. Use a smaller --margin"
    )]
    Overflow,
    #[error(transparent)]
    Replay(#[from] ReplayError),
}

/// The image with all brokers fenced, no leaders, no controllers, and epochs that are higher by `margin`. Its offset is
/// beyond the brokers' copies of the old log, so that they replace those by its snapshot.
///
/// # Errors
/// The margin is too large.
pub fn restored_image(backup: &ClusterImage, margin: i32) -> Result<ClusterImage, RestoreError> {
    let raise_epoch = |epoch: i32| epoch.checked_add(margin).ok_or(RestoreError::Overflow);
    let raise_id = |id: i64| id.checked_add(i64::from(margin) * IDS_PER_EPOCH).ok_or(RestoreError::Overflow);
    let has_elr = backup.feature_level(ELIGIBLE_LEADER_REPLICAS.name) > 0;
    let mut image = ClusterImage::default();
    (image.end_offset, image.epoch) = (raise_id(backup.end_offset)?, raise_epoch(backup.epoch)?);
    image.timestamp = backup.timestamp;
    for mut record in backup.records() {
        match &mut record {
            MetadataRecord::RegisterController(_) => continue,
            MetadataRecord::RegisterBroker(broker) => {
                (broker.fenced, broker.in_controlled_shutdown) = (true, false)
            }
            MetadataRecord::Partition(partition) => {
                partition.leader_epoch = raise_epoch(partition.leader_epoch)?;
                partition.partition_epoch = raise_epoch(partition.partition_epoch)?;
                take_offline(partition, has_elr);
            }
            _ => {}
        }
        image.replay(record)?;
    }
    let next_producer_id = raise_id(backup.next_producer_id())?;
    image.replay(ProducerIdsRecord { next_producer_id, ..Default::default() }.into())?;
    Ok(image)
}

/// As if its brokers had been fenced with the leader last (`PartitionChangeBuilder`). The last leader has the longest
/// log, and alone is eligible: a follower may have left the ISR after the backup.
fn take_offline(partition: &mut PartitionRegistration, has_elr: bool) {
    let leader = std::mem::replace(&mut partition.leader, NO_LEADER);
    if leader == NO_LEADER {
        return;
    }
    if has_elr {
        partition.isr.clear();
        partition.eligible_leader_replicas = Some(vec![leader]);
        partition.last_known_elr = Some(vec![leader]);
    } else {
        partition.isr = vec![leader];
    }
}

//! The metadata of a single node as the first image of Kafka's controllers.

use strait_wire::ids::Uuid;
use strait_wire::metadata_record::{BrokerFeature, FeatureLevelRecord, MetadataRecord, PartitionRecord};

use super::image::{BrokerRegistration, ClusterImage, ReplayError};
use super::supported_features::supported_features;
use crate::features::{FEATURES, FeatureLevels};

/// A broker that is to be the first of a cluster.
#[derive(Clone, Copy, Debug)]
pub struct SingleNode {
    pub id: i32,
    pub directory_id: Uuid,
}

impl SingleNode {
    /// What it stores as its broker epoch at a clean shutdown.
    pub const BROKER_EPOCH: i64 = 0;

    /// A partition whose only replica it has.
    pub fn partition(self, topic_id: Uuid, partition_id: i32, leader_epoch: i32) -> MetadataRecord {
        MetadataRecord::Partition(PartitionRecord {
            partition_id,
            topic_id,
            replicas: vec![self.id],
            isr: vec![self.id],
            directories: vec![self.directory_id],
            leader: self.id,
            leader_epoch,
            partition_epoch: 0,
            ..Default::default()
        })
    }

    /// The image with its registration, the nearest feature levels with which it can join, and `records`.
    ///
    /// # Errors
    /// A record does not fit those before it.
    pub fn image(
        self,
        levels: &FeatureLevels,
        records: Vec<MetadataRecord>,
        now_ms: i64,
    ) -> Result<ClusterImage, ReplayError> {
        let mut image = ClusterImage::default();
        (image.end_offset, image.epoch, image.timestamp) = (Self::BROKER_EPOCH + 1, 1, now_ms);
        let registration = self.registration();
        // The quorum has its own records for `kraft.version`.
        for feature in FEATURES.iter().filter(|feature| feature.name != "kraft.version") {
            let range = registration.features.iter().find(|range| range.name == feature.name);
            let feature_level = range.map_or(0, |range| {
                levels.level(feature).clamp(range.min_supported_version, range.max_supported_version)
            });
            image.replay(FeatureLevelRecord { name: feature.name.to_owned(), feature_level }.into())?;
        }
        image.replay(registration.into())?;
        records.into_iter().try_for_each(|record| image.replay(record)).map(|()| image)
    }

    fn registration(self) -> BrokerRegistration {
        let features = supported_features().into_iter().map(|feature| BrokerFeature {
            name: feature.name,
            min_supported_version: feature.min_supported_version,
            max_supported_version: feature.max_supported_version,
        });
        BrokerRegistration {
            broker_id: self.id,
            broker_epoch: Self::BROKER_EPOCH,
            features: features.collect(),
            log_dirs: vec![self.directory_id],
            ..Default::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use strait_wire::metadata_record::TopicRecord;

    use super::*;
    use crate::metadata::{Applicant, FolderOrigin, Violations, check_invariants};

    #[test]
    fn a_node_can_join_its_own_export_and_no_other_cluster() {
        let (node, topic_id) = (SingleNode { id: 3, directory_id: Uuid([7; 16]) }, Uuid([8; 16]));
        let mut levels = FeatureLevels::default();
        levels.set("share.version".to_owned(), 1);
        levels.set("metadata.version".to_owned(), 7);
        let records =
            vec![TopicRecord { name: "orders".to_owned(), topic_id }.into(), node.partition(topic_id, 0, 5)];
        let mut image = node.image(&levels, records, 0).unwrap();
        assert_eq!(check_invariants(&image), Violations::default());
        assert_eq!(image.partition(topic_id, 0).unwrap().leader_epoch, 5);
        let (directory_id, origin) = (Some(node.directory_id), FolderOrigin::SingleNode);
        let applicant = Applicant { node_id: 3, directory_id, origin, ..Default::default() };
        assert_eq!(applicant.check(&image), []);
        let refuses = |image: &ClusterImage, why| {
            applicant.check(image).iter().any(|finding| finding.is_blocking && finding.problem.contains(why))
        };
        assert!(refuses(&ClusterImage::default(), "is not registered in the cluster"));
        let log_dirs = vec![node.directory_id, Uuid([9; 16])];
        image.replay(BrokerRegistration { log_dirs, ..node.registration() }.into()).unwrap();
        assert!(refuses(&image, "2 log directories"));
    }
}

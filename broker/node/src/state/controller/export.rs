//! The metadata of a single node for Kafka's controllers.

use strait_broker_core::metadata::{ClusterImage, ReplayError, SingleNode};

use super::Controller;
use crate::state::metadata::MetadataRecord;
use crate::system::clock::now_ms;

impl Controller {
    /// With the leader epochs of the logs, which the metadata log does not have.
    pub(crate) fn export(&self, node: SingleNode) -> Result<ClusterImage, ReplayError> {
        let image = &self.state().image;
        let mut records = Vec::new();
        for topic in self.topics.all().iter() {
            records.push(MetadataRecord::Topic { name: topic.name.clone(), id: topic.id }.into_kafka());
            records.extend(
                topic.partitions.iter().map(|one| node.partition(topic.id, one.index, one.leader_epoch())),
            );
        }
        for record in image.records_besides_topics(node.id) {
            match record {
                MetadataRecord::Config { resource, name, .. } if name.starts_with("strait.") => {
                    tracing::warn!(
                        resource,
                        name,
                        "skipped a Strait-specific config in the export, because Kafka's controllers do not support it"
                    );
                }
                record => records.push(record.into_kafka()),
            }
        }
        node.image(image.features(), records, now_ms())
    }
}

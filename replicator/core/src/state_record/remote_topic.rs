//! What a flow knows of a topic that it writes to.

use std::collections::BTreeSet;

use super::StateRecordError;
use super::codec::{Reader, Writer};
use crate::topic_origin::ClusterTopic;

/// What a flow knows of a topic that it writes to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemoteTopic {
    /// Topics of other clusters that it is a copy of under another name.
    pub origins: BTreeSet<ClusterTopic>,
    /// Names of the settings that the flow set there.
    pub settings: BTreeSet<String>,
}

impl RemoteTopic {
    /// The name of the topic at the flow's source, unless the copy has the same one.
    pub fn source_topic(&self, source_cluster_id: &str) -> Option<&String> {
        self.origins.iter().find(|origin| origin.cluster_id == source_cluster_id).map(|origin| &origin.topic)
    }

    pub(super) fn write(&self, out: &mut Writer) {
        out.i32(count(self.origins.len()));
        for ClusterTopic { cluster_id, topic } in &self.origins {
            out.string(cluster_id);
            out.string(topic);
        }
        out.i32(count(self.settings.len()));
        for setting in &self.settings {
            out.string(setting);
        }
    }

    pub(super) fn read(input: &mut Reader<'_>) -> Result<Self, StateRecordError> {
        let mut remote = Self::default();
        for _ in 0..input.i32()? {
            remote.origins.insert(ClusterTopic { cluster_id: input.string()?, topic: input.string()? });
        }
        for _ in 0..input.i32()? {
            remote.settings.insert(input.string()?);
        }
        Ok(remote)
    }
}

fn count(length: usize) -> i32 {
    i32::try_from(length).unwrap_or(i32::MAX)
}

//! Deleting topics. The topic is removed from the metadata first; its folders are renamed and removed later, so that a
//! topic of the same name can be created at once.

use std::path::PathBuf;

use super::{ChangeError, Controller};
use crate::settings::broker_keys;
use crate::state::metadata::MetadataRecord;
use crate::state::topics::Topic;
use crate::system::random;

impl Controller {
    /// Removes a topic. `permit` is asked for its partitions. Returns their folders, which the caller removes after a while.
    pub(crate) fn delete_topic(
        &self,
        topic: &Topic,
        permit: impl FnOnce(usize) -> Result<(), ChangeError>,
    ) -> Result<Vec<PathBuf>, ChangeError> {
        if !self.settings.flag(broker_keys::DELETE_TOPIC_ENABLE) {
            return Err(ChangeError::DeletionDisabled);
        }
        let mut state = self.state();
        let current = self.topics.by_id(topic.id).ok_or(ChangeError::UnknownTopic)?;
        permit(current.partitions.len())?;
        state.commit(vec![MetadataRecord::RemoveTopic { id: current.id }])?;
        self.topics.remove(&current);
        let mut folders = Vec::with_capacity(current.partitions.len());
        for partition in &current.partitions {
            // What can't be renamed is found at the next start: no topic has its id.
            match partition.delete(random::uuid()?) {
                Ok(folder) => folders.extend(folder),
                Err(error) => {
                    tracing::warn!(%error, "failed to rename the folder of a deleted partition for removal")
                }
            }
        }
        // Checkpoints of its logs must not count for a topic of the same name.
        if let Err(error) = self.checkpoint_with(&state) {
            tracing::warn!(%error, "failed to write the log checkpoint files");
        }
        tracing::info!(topic = %current.name, topic_id = %current.id, "topic deleted");
        Ok(folders)
    }

    /// Removes a folder that was renamed for its removal.
    pub(crate) fn remove_folder(&self, folder: &std::path::Path) {
        if let Err(error) = self.folder.remove_deleted(folder) {
            tracing::warn!(%error, "failed to remove the folder of a deleted partition");
        }
    }
}

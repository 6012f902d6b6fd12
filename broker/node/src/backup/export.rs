//! `strait tools cluster export`: the metadata of a stopped single node becomes a backup, from which Kafka's controllers are restored.

use std::error::Error;
use std::sync::Arc;

use strait_broker_core::metadata::SingleNode;
use strait_broker_log::DiskStore;

use super::error::BackupError;
use super::folder::Backup;
use super::follow::begin_generation;
use crate::process::lock::FolderLock;
use crate::process::{data_folder, identity, open_files};
use crate::settings::Settings;
use crate::state::controller::Controller;
use crate::state::groups::export_members;
use crate::state::topics::GROUP_TOPIC;

/// Gives the cluster's id. Afterwards the folder starts only with `--join`, since the export would lack later changes.
pub fn export(settings: Settings, backup: &Backup) -> Result<String, BackupError> {
    let (folder, id) = (settings.data.clone(), settings.node_id());
    let is_single = data_folder::is_single_node(&DiskStore, &folder).map_err(failed)?;
    let identity = if is_single { identity::read(&folder, id)? } else { None };
    let identity = identity.ok_or_else(|| BackupError::NoSingleNode(folder.clone()))?;
    let _locks = (FolderLock::take(&folder)?, FolderLock::take(&backup.path)?);
    let controller = Controller::load(Arc::new(settings), Arc::new(DiskStore), open_files::raise_limit())
        .map_err(failed)?;
    let topics = controller.topics().all();
    let partitions = topics.iter().flat_map(|topic| &topic.partitions);
    if let Some(offline) = partitions.clone().find(|partition| partition.is_offline) {
        return Err(failed(format!("the log of {}-{} can't be opened", offline.topic, offline.index)));
    }
    let image = controller.export(SingleNode { id, directory_id: identity.directory_id }).map_err(failed)?;
    begin_generation(backup, &identity.cluster_id, &image, usize::MAX)?;
    controller.begin_changes().map_err(failed)?;
    partitions
        .filter(|partition| partition.topic == GROUP_TOPIC)
        .try_for_each(export_members)
        .map_err(failed)?;
    controller.close(SingleNode::BROKER_EPOCH).map_err(failed)?;
    data_folder::store_controllers(&folder, &[]).map_err(failed)?;
    Ok(identity.cluster_id)
}

fn failed(error: impl Into<Box<dyn Error + Send + Sync>>) -> BackupError {
    BackupError::Export(error.into())
}

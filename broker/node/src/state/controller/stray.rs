//! Folders of partitions that the metadata does not have: renamed, never removed, since they may still be needed.

use strait_broker_log::{DataFolder, LogError};

use crate::system::random::{self, NoRandomnessError};

/// A stray folder can't be renamed.
#[derive(Debug, thiserror::Error)]
pub enum StrayError {
    #[error(transparent)]
    NoRandomness(#[from] NoRandomnessError),
    #[error(transparent)]
    Rename(#[from] LogError),
}

/// Renames the folder of a partition to `<topic>-<partition>.<unique id>-stray`.
pub(super) fn rename(data: &DataFolder, (topic, partition): (&str, i32)) -> Result<(), StrayError> {
    let renamed = data.rename_stray((topic, partition), &random::uuid()?.to_string())?;
    tracing::warn!(topic, partition, renamed = %renamed.display(), "a partition folder does not match the cluster metadata, so the broker \
        renamed the folder as stray; no data was deleted");
    Ok(())
}

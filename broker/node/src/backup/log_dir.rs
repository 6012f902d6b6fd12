//! The metadata in the folder of one of Kafka's nodes (`metadata.log.dir`). Each broker has a copy of the log.

use std::fs;
use std::path::Path;

use bytes::Bytes;
use strait_broker_core::metadata::{
    ClusterImage, LoadError, LoadProblem, LogPosition, MetadataLoader, checked_batches, read_snapshot,
    snapshot_batches,
};
use strait_wire::batch::ClosedBatch;

use super::error::{BackupError, Damage, at};
use super::folder::names;

pub(super) const METADATA_FOLDER: &str = "__cluster_metadata-0";

pub(super) fn snapshot_name(id: LogPosition) -> String {
    format!("{:020}-{:010}.checkpoint", id.offset, id.epoch)
}

fn snapshot_id(name: &str) -> Option<LogPosition> {
    let (offset, epoch) = name.strip_suffix(".checkpoint")?.split_once('-')?;
    Some(LogPosition { offset: offset.parse().ok()?, epoch: epoch.parse().ok()? })
}

fn read(path: &Path) -> Result<Bytes, BackupError> {
    Ok(fs::read(path).map_err(at(path))?.into())
}

pub(super) fn read_snapshot_file(path: &Path) -> Result<Vec<ClosedBatch>, BackupError> {
    Ok(snapshot_batches(read(path)?).map_err(Damage::loading(path))?)
}

/// The cluster's id, and the image of the newest snapshot with all of the log after it.
pub(super) fn load(log_dir: &Path) -> Result<(String, ClusterImage), BackupError> {
    let no_metadata = || BackupError::NoMetadata(log_dir.to_owned());
    let properties = String::from_utf8_lossy(&read(&log_dir.join("meta.properties"))?).into_owned();
    let cluster_id = properties
        .lines()
        .find_map(|line| line.trim().strip_prefix("cluster.id="))
        .ok_or_else(no_metadata)?;
    let folder = log_dir.join(METADATA_FOLDER);
    let names = names(&folder)?;
    let mut loader = MetadataLoader::default();
    // The snapshot at offset 0 is what `kafka-storage format` left; the log repeats it.
    if let Some(id) = names.iter().filter_map(|name| snapshot_id(name)).max().filter(|id| id.offset > 0) {
        let path = folder.join(snapshot_name(id));
        loader = MetadataLoader::new(
            read_snapshot(&read_snapshot_file(&path)?, id).map_err(Damage::loading(&path))?,
        );
    }
    let segments: Vec<i64> =
        names.iter().filter_map(|name| name.strip_suffix(".log")?.parse().ok()).collect();
    let first = segments.partition_point(|base| *base <= loader.end().offset).saturating_sub(1);
    for base in &segments[first..] {
        let path = folder.join(format!("{base:020}.log"));
        load_segment(&mut loader, read(&path)?, *base).map_err(Damage::loading(&path))?;
    }
    if loader.image().metadata_version() == 0 {
        return Err(no_metadata());
    }
    Ok((cluster_id.to_owned(), loader.image().clone()))
}

fn load_segment(loader: &mut MetadataLoader, bytes: Bytes, base: i64) -> Result<(), LoadError> {
    let (batches, outcome) = checked_batches(bytes, LogPosition { offset: base, epoch: 0 });
    let start = loader.end().offset;
    batches
        .iter()
        .filter(|batch| batch.header().next_offset() > start)
        .try_for_each(|batch| loader.load(batch))?;
    if let Err(LoadError { offset, problem: LoadProblem::Truncated(_) }) = outcome {
        tracing::warn!(
            offset,
            "a metadata log segment ends with an incomplete batch, as it can after a crash; skipping that batch"
        );
        return Ok(());
    }
    outcome
}

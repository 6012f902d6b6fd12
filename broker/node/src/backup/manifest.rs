//! `manifest.json`: what a generation has. It is replaced after the log was flushed, and only the bytes that it counts
//! belong to the backup, so a generation is valid at any moment.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::json;
use strait_broker_core::metadata::{ClusterImage, Digest, LogPosition, MetadataLoader};

use super::error::{BackupError, Damage};
use super::folder::{MANIFEST, replace};

pub(super) const FORMAT: u32 = 1;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Manifest {
    pub(super) format: u32,
    pub(super) written_by: String,
    pub(super) cluster_id: String,
    /// Of the key, if the files are encrypted.
    pub(super) salt: Option<String>,
    pub(super) snapshot: FileEntry,
    pub(super) log: FileEntry,
    /// At the end of the log.
    pub(super) image: ImageSummary,
    /// Of all other fields.
    pub(super) checksum: String,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct FileEntry {
    pub(super) bytes: usize,
    pub(super) sha256: String,
    /// The offset after its last record.
    pub(super) end_offset: i64,
    pub(super) epoch: i32,
    pub(super) timestamp_ms: i64,
}

impl FileEntry {
    pub(super) fn new(bytes: usize, sha256: &Digest, loader: &MetadataLoader) -> Self {
        let LogPosition { offset: end_offset, epoch } = loader.end();
        Self {
            bytes,
            sha256: sha256.to_string(),
            end_offset,
            epoch,
            timestamp_ms: loader.image().timestamp(),
        }
    }

    pub(super) fn end(&self) -> LogPosition {
        LogPosition { offset: self.end_offset, epoch: self.epoch }
    }

    pub(super) fn last_offset(&self) -> i64 {
        self.end_offset.saturating_sub(1)
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct ImageSummary {
    pub(super) digest: String,
    pub(super) features: BTreeMap<String, i16>,
    /// By type.
    pub(super) records: BTreeMap<String, u64>,
}

impl ImageSummary {
    pub(super) fn of(image: &ClusterImage) -> Self {
        let mut counts = BTreeMap::new();
        image.records().for_each(|record| *counts.entry(record.name()).or_default() += 1);
        let records = counts.into_iter().map(|(name, count)| (name.to_owned(), count)).collect();
        Self { digest: image.digest().to_string(), features: image.features().clone(), records }
    }
}

impl Manifest {
    pub(super) fn read(generation: &Path) -> Result<Self, Damage> {
        let path = generation.join(MANIFEST);
        let bytes = fs::read(&path).map_err(|error| Damage::of_file(&path, error))?;
        let manifest: Self = serde_json::from_slice(&bytes).map_err(|error| Damage::of_file(&path, error))?;
        if manifest.format != FORMAT {
            return Err(Damage::of_file(
                &path,
                format!(
                    "it has backup format {}, but this version of Strait reads format {FORMAT}",
                    manifest.format
                ),
            ));
        }
        if manifest.checksum != manifest.expected_checksum() {
            return Err(Damage::of_file(&path, "its contents don't match its checksum"));
        }
        Ok(manifest)
    }

    pub(super) fn write(&mut self, generation: &Path) -> Result<(), BackupError> {
        self.checksum = self.expected_checksum();
        replace(&generation.join(MANIFEST), format!("{:#}\n", json!(self)).as_bytes())
    }

    fn expected_checksum(&self) -> String {
        let mut fields = json!(Self { checksum: String::new(), ..self.clone() });
        fields.sort_all_objects();
        Digest::of(fields.to_string().as_bytes()).to_string()
    }
}

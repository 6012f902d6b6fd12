//! The records that `kafka-storage format` leaves for the first start, including SCRAM users (KIP-900). They are in the
//! encoding of the metadata log.

use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use strait_broker_core::features::{FEATURES, unknown_level};
use strait_broker_log::Store;
use strait_wire::batch::{BatchError, DecompressionLimit, Entry, closed_batches, open};

use super::record::{MetadataRecord, MetadataRecordError};

/// Where the tool of Kafka 4.3 and earlier writes the records.
const FILE: &str = "bootstrap.checkpoint";
/// Where the tool writes them from Kafka 4.4 on. Earlier versions keep only the voters of a dynamic quorum there.
const SNAPSHOT: &str = "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint";
/// Far above what any number of users takes.
const LARGEST: u64 = 64 << 20;

/// The file is there and can't be used. A start without it would have no users.
#[derive(Debug, thiserror::Error)]
pub enum BootstrapError {
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error("{} is damaged: {source}", path.display())]
    Batch { path: PathBuf, source: BatchError },
    #[error("{}: {source}", path.display())]
    Record { path: PathBuf, source: MetadataRecordError },
}

/// The records for a new metadata log; none where the folder was not formatted. Features that are of no use to this broker
/// are left out.
pub(crate) fn read(store: &dyn Store, folder: &Path) -> Result<Vec<MetadataRecord>, BootstrapError> {
    let mut records = read_file(store, folder.join(SNAPSHOT))?;
    if records.is_empty() {
        records = read_file(store, folder.join(FILE))?;
    }
    Ok(records.into_iter().filter_map(usable).collect())
}

fn read_file(store: &dyn Store, path: PathBuf) -> Result<Vec<MetadataRecord>, BootstrapError> {
    let bytes = match whole(store, &path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(source) => return Err(BootstrapError::Io { path, source }),
    };
    let damaged = |source| BootstrapError::Batch { path: path.clone(), source };
    let mut records = Vec::new();
    let mut entries = closed_batches(bytes);
    for entry in entries.by_ref() {
        let Entry::Closed(batch) = entry.map_err(damaged)? else { continue };
        batch.verify_crc().map_err(|error| damaged(error.into()))?;
        if batch.header().attributes.is_control() {
            continue;
        }
        for record in open(&batch, DecompressionLimit(LARGEST as usize)).map_err(damaged)? {
            let Some(value) = record.value else { continue };
            let record = MetadataRecord::decode(value);
            records.push(record.map_err(|source| BootstrapError::Record { path: path.clone(), source })?);
        }
    }
    if entries.truncated_bytes() > 0 {
        let source = io::Error::new(io::ErrorKind::UnexpectedEof, "the file ends in the middle of a batch");
        return Err(BootstrapError::Io { path, source });
    }
    Ok(records)
}

/// Lowers a feature level that this version does not know to the highest one that it knows, and leaves out the features that
/// this broker does not serve.
fn usable(record: MetadataRecord) -> Option<MetadataRecord> {
    let MetadataRecord::FeatureLevel { name, level } = record else { return Some(record) };
    if let Some(problem) = unknown_level(&name, level) {
        tracing::warn!(
            "the data folder was formatted with a feature level that this broker does not support: {problem}"
        );
    }
    let feature = FEATURES.iter().find(|feature| feature.name == name && feature.default_level > 0)?;
    Some(MetadataRecord::FeatureLevel { name, level: level.clamp(feature.min_level, feature.max_level) })
}

fn whole(store: &dyn Store, path: &Path) -> io::Result<Bytes> {
    let file = store.open(path)?;
    let length = file.length()?;
    if length > LARGEST {
        return Err(io::Error::new(
            io::ErrorKind::FileTooLarge,
            format!("the file is too large ({length} bytes)"),
        ));
    }
    let mut bytes = vec![0; usize::try_from(length).map_err(io::Error::other)?];
    let read = file.read_at(0, &mut bytes)?;
    bytes.truncate(read);
    Ok(bytes.into())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use strait_broker_log::DiskStore;

    use super::*;
    use crate::state::metadata::ScramUser;

    /// Of Kafka 4.3.1: `kafka-storage format --add-scram 'SCRAM-SHA-256=[name=admin,password=admin-secret]' --feature
    /// transaction.version=1`.
    const FORMATTED: &[u8] = include_bytes!("../../../tests/golden/bootstrap.checkpoint");

    /// Of Kafka 4.4.0, with the same options and `--standalone`.
    const FORMATTED_4_4: &[u8] = include_bytes!("../../../tests/golden/bootstrap-4.4.0.checkpoint");

    fn found(file: &str, bytes: &[u8]) -> Result<Vec<MetadataRecord>, BootstrapError> {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join(file);
        fs::create_dir_all(path.parent().expect("a folder")).expect("created");
        fs::write(path, bytes).expect("written");
        read(&DiskStore, folder.path())
    }

    fn level(name: &str, level: i16) -> MetadataRecord {
        MetadataRecord::FeatureLevel { name: name.to_owned(), level }
    }

    #[test]
    fn users_and_features_of_kafkas_tool_are_there() {
        check_formatted(&found(FILE, FORMATTED).expect("read"), 30);
        check_formatted(&found(SNAPSHOT, FORMATTED_4_4).expect("read"), 33);
    }

    #[test]
    fn a_level_of_a_newer_kafka_is_lowered() {
        assert_eq!(usable(level("metadata.version", 34)), Some(level("metadata.version", 33)));
        assert_eq!(usable(level("other.version", 1)), None);
    }

    fn check_formatted(records: &[MetadataRecord], metadata_version: i16) {
        let admin = ScramUser { name: "admin".to_owned(), mechanism: 1 };
        let is_admin = |record: &MetadataRecord| match record {
            MetadataRecord::ScramUser { user, credential } => {
                *user == admin && credential.iterations == 4_096
            }
            _ => false,
        };
        assert!(records.iter().any(is_admin), "{records:?}");
        assert!(records.contains(&level("metadata.version", metadata_version)), "{records:?}");
        assert!(records.contains(&level("transaction.version", 1)), "{records:?}");
        assert!(!records.contains(&level("streams.version", 1)), "of no use here");
    }

    #[test]
    fn a_damaged_file_is_refused_and_a_missing_one_is_not() {
        let folder = tempfile::tempdir().expect("a folder");
        assert_eq!(read(&DiskStore, folder.path()).expect("nothing"), []);
        let mut damaged = FORMATTED.to_vec();
        damaged[300] ^= 1;
        assert!(matches!(found(FILE, &damaged), Err(BootstrapError::Batch { .. })));
        assert!(matches!(found(SNAPSHOT, &FORMATTED_4_4[..400]), Err(BootstrapError::Io { .. })));
    }
}

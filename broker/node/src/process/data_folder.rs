//! The owner of a data folder. Those of Apache Kafka (`log.dirs`) differ only in their metadata: a single node refuses them
//! before anything in them is changed, since it would find them empty, and remove all their topics.

use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use strait_broker_core::metadata::FolderOrigin;
use strait_broker_log::Store;

use crate::process::identity::write_durably;

/// The folder of the metadata log, in the data folder.
const METADATA: &str = "__cluster_metadata-0";
const FIRST_LOG: &str = "00000000000000000000.log";
/// In the folder of a Strait broker that joined a cluster, or was exported for one: the addresses of the controllers, one a line.
const CONTROLLERS: &str = "strait-controllers";
/// Written by a quorum of Kafka's controllers.
const QUORUM_STATE: &str = "quorum-state";
/// What a broker writes after its metadata log, besides partitions.
const CHECKPOINTS: [&str; 5] = [
    ".kafka_cleanshutdown",
    "recovery-point-offset-checkpoint",
    "log-start-offset-checkpoint",
    "replication-offset-checkpoint",
    "cleaner-offset-checkpoint",
];
/// Where a batch has its attributes, and the bit of control batches.
const ATTRIBUTES_AT: usize = 22;
const CONTROL: u8 = 1 << 5;

/// A folder that this broker can't take.
#[derive(Debug, thiserror::Error)]
pub enum DataFolderError {
    #[error(
        "{} is a log directory of Apache Kafka, and this broker can't read Apache Kafka's metadata. The directory was not changed. Give \
         this broker a data folder of its own", path.display()
    )]
    Metadata { path: PathBuf },
    #[error(
        "{} contains broker data but no cluster metadata. The folder may be one of several log.dirs of an Apache Kafka broker, and was not \
         changed. Give this broker a data folder of its own", path.display()
    )]
    NoMetadata { path: PathBuf },
    #[error("{} belongs to a broker of an Apache Kafka cluster: start the broker with --join", path.display())]
    Joined { path: PathBuf },
    #[error(
        "{} belongs to a single-node broker, and the cluster does not know that broker's topics. The folder was not changed. To use \
         --join, start with an empty data folder, or start the controllers from the output of `strait tools cluster export`", path.display()
    )]
    SingleNode { path: PathBuf },
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
}

/// Whether this broker may take a folder: it is its own, or was not used yet. One that was only formatted by
/// `kafka-storage` was not.
///
/// # Errors
/// The owner of the folder.
pub(crate) fn check(store: &dyn Store, folder: &Path) -> Result<(), DataFolderError> {
    let path = folder.to_owned();
    if stored_controllers(folder)?.is_some() {
        return Err(DataFolderError::Joined { path });
    }
    match owner(store, &folder.join(METADATA))? {
        Owner::Kafka => return Err(DataFolderError::Metadata { path }),
        Owner::ThisBroker => return Ok(()),
        Owner::Nobody => {}
    }
    let names = names(store, folder)?;
    let is_used = |name: &String| CHECKPOINTS.contains(&name.as_str()) || is_partition(name);
    match names.iter().any(is_used) && deleted_metadata(store, folder)?.is_none() {
        true => Err(DataFolderError::NoMetadata { path }),
        false => Ok(()),
    }
}

/// The same for a broker that joins a cluster.
pub(crate) fn check_joined(store: &dyn Store, folder: &Path) -> Result<FolderOrigin, DataFolderError> {
    let is_joined = stored_controllers(folder)?.is_some();
    match is_single_node(store, folder)? {
        true if is_joined => Ok(FolderOrigin::SingleNode),
        false if is_joined => Ok(FolderOrigin::Own),
        false if deleted_metadata(store, folder)?.is_none() => match check(store, folder) {
            Err(DataFolderError::Metadata { .. } | DataFolderError::NoMetadata { .. }) => {
                Ok(FolderOrigin::Kafka)
            }
            unused => unused.map(|()| FolderOrigin::Own),
        },
        _ => Err(DataFolderError::SingleNode { path: folder.to_owned() }),
    }
}

/// Whether the folder has the metadata log of a single node.
pub(crate) fn is_single_node(store: &dyn Store, folder: &Path) -> Result<bool, DataFolderError> {
    Ok(owner(store, &folder.join(METADATA))? == Owner::ThisBroker)
}

/// Lets only the owner read the metadata, which has SCRAM credentials and passwords. New files are private from the start, but
/// those of earlier versions and of `kafka-storage` are not.
pub(crate) fn restrict_metadata(folder: &Path) -> io::Result<()> {
    for log in std::fs::read_dir(folder)? {
        let log = log?;
        if !log.file_name().to_string_lossy().starts_with(METADATA) {
            continue;
        }
        for file in std::fs::read_dir(log.path())? {
            let file = file?;
            if file.file_type()?.is_file() {
                std::fs::set_permissions(file.path(), Permissions::from_mode(0o600))?;
            }
        }
    }
    Ok(())
}

/// Renames that log once controllers have taken over, to a name that Kafka ignores too.
pub(crate) fn retire_metadata(store: &dyn Store, folder: &Path) -> Result<(), DataFolderError> {
    let (path, retired) = (folder.join(METADATA), folder.join(format!("{METADATA}.exported-stray")));
    let renamed = store.rename(&path, &retired).and_then(|()| store.sync_folder(folder));
    renamed.map_err(|source| DataFolderError::Io { path, source })
}

/// The controllers at the last start; none where the folder never was in a cluster.
pub(crate) fn stored_controllers(folder: &Path) -> Result<Option<Vec<String>>, DataFolderError> {
    let path = folder.join(CONTROLLERS);
    match std::fs::read(&path) {
        Ok(bytes) => {
            Ok(Some(String::from_utf8_lossy(&bytes).split_whitespace().map(str::to_owned).collect()))
        }
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => {
            Ok(None)
        }
        Err(source) => Err(DataFolderError::Io { path, source }),
    }
}

/// With them the next start needs no other broker.
pub(crate) fn store_controllers(folder: &Path, addresses: &[String]) -> Result<(), DataFolderError> {
    let path = folder.join(CONTROLLERS);
    write_durably(&path, &(addresses.join("\n") + "\n"))
        .map_err(|source| DataFolderError::Io { path, source })
}

/// Puts the metadata back that a client deleted: older releases let it be made a topic, and be deleted as one.
pub(crate) fn restore_metadata(store: &dyn Store, folder: &Path) -> Result<(), DataFolderError> {
    let metadata = folder.join(METADATA);
    if owner(store, &metadata)? != Owner::Nobody {
        return Ok(());
    }
    let Some(deleted) = deleted_metadata(store, folder)? else { return Ok(()) };
    let failed = |source| DataFolderError::Io { path: metadata.clone(), source };
    match store.remove_folder(&metadata) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(failed(error)),
        _ => {}
    }
    store.rename(&deleted, &metadata).and_then(|()| store.sync_folder(folder)).map_err(failed)?;
    tracing::warn!(
        deleted = %deleted.display(),
        "restored the deleted metadata log; an older Strait release had allowed a client to delete the log like an ordinary topic"
    );
    Ok(())
}

/// The folder of a metadata log of this broker's that waits for its removal.
fn deleted_metadata(store: &dyn Store, folder: &Path) -> Result<Option<PathBuf>, DataFolderError> {
    let is_deleted = |name: &String| name.starts_with(&format!("{METADATA}.")) && name.ends_with("-delete");
    for name in names(store, folder)?.iter().filter(|name| is_deleted(name)) {
        let deleted = folder.join(name);
        if owner(store, &deleted)? == Owner::ThisBroker {
            return Ok(Some(deleted));
        }
    }
    Ok(None)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Owner {
    Kafka,
    ThisBroker,
    Nobody,
}

/// The product that created a metadata log. This broker's always keeps its first batch, which is no control batch.
fn owner(store: &dyn Store, metadata: &Path) -> Result<Owner, DataFolderError> {
    let names = names(store, metadata)?;
    let first = names.iter().filter(|name| name.ends_with(".log")).min();
    let mut header = [0; ATTRIBUTES_AT + 1];
    let read = match first {
        Some(name) => {
            let path = metadata.join(name);
            let read = store.open(&path).and_then(|file| file.read_at(0, &mut header));
            read.map_err(|source| DataFolderError::Io { path, source })?
        }
        None => 0,
    };
    // After the last batch there may be zeros. Kafka removes what a snapshot has.
    let has_batch = read == header.len() && header[8..12] != [0; 4];
    let has_start = has_batch && first.is_some_and(|name| name == FIRST_LOG);
    let is_kafkas = match has_start {
        true => header[ATTRIBUTES_AT] & CONTROL != 0,
        false => names.iter().any(|name| name == QUORUM_STATE),
    };
    Ok(match has_batch {
        _ if is_kafkas => Owner::Kafka,
        true => Owner::ThisBroker,
        false => Owner::Nobody,
    })
}

/// Nothing where there is no such folder.
fn names(store: &dyn Store, folder: &Path) -> Result<Vec<String>, DataFolderError> {
    match store.list(folder) {
        Ok(entries) => Ok(entries.into_iter().map(|entry| entry.name).collect()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(source) => Err(DataFolderError::Io { path: folder.to_owned(), source }),
    }
}

/// `<topic>-<partition>`, but for the metadata log's own folder.
fn is_partition(name: &str) -> bool {
    let index = name.rsplit_once('-').map_or("", |(_, index)| index);
    name != METADATA && !index.is_empty() && index.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use strait_broker_log::DiskStore;

    use super::*;

    /// The first bytes of a log: offset, length, epoch, magic, checksum, attributes.
    fn batch(attributes: u8) -> Vec<u8> {
        let mut bytes = vec![0; 61];
        bytes[11] = 49;
        bytes[16] = 2;
        bytes[ATTRIBUTES_AT] = attributes;
        bytes
    }

    /// Why a folder with these files is refused.
    fn refusal(files: &[(&str, Vec<u8>)]) -> Option<&'static str> {
        let folder = tempfile::tempdir().expect("a folder");
        for (name, bytes) in files {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().expect("a folder")).expect("made");
            fs::write(path, bytes).expect("written");
        }
        match check(&DiskStore, folder.path()) {
            Ok(()) => None,
            Err(DataFolderError::Metadata { .. }) => Some("Kafka's metadata"),
            Err(DataFolderError::NoMetadata { .. }) => Some("no metadata"),
            Err(other) => panic!("{other}"),
        }
    }

    #[test]
    fn a_folder_of_kafka_is_never_taken_for_an_empty_one() {
        let log = "__cluster_metadata-0/00000000000000000000.log";
        let later = "__cluster_metadata-0/00000000000000004711.log";
        let (quorum, orders) = ("__cluster_metadata-0/quorum-state", "orders-1/00000000000000000000.log");
        let [own, control] = [batch(0), batch(CONTROL)];
        let none = Vec::new;
        for (files, expected) in [
            (vec![], None),
            // Formatted by `kafka-storage`, also with --standalone.
            (vec![("meta.properties", none()), ("bootstrap.checkpoint", control.clone())], None),
            (vec![("__cluster_metadata-0/00000000000000000000-0000000000.checkpoint", none())], None),
            // Of this broker, also after a sudden end at its first start, and after a try with Kafka.
            (vec![(log, own.clone()), (orders, none())], None),
            (vec![(log, none())], None),
            (vec![(log, own.clone()), (quorum, none()), (orders, none())], None),
            (vec![(log, control), (quorum, none())], Some("Kafka's metadata")),
            // Kafka's metadata after a snapshot.
            (vec![(later, own), (quorum, none())], Some("Kafka's metadata")),
            // One of several folders, with and without partitions.
            (vec![("bootstrap.checkpoint", none()), (orders, none())], Some("no metadata")),
            (vec![("bootstrap.checkpoint", none()), (".kafka_cleanshutdown", none())], Some("no metadata")),
        ] {
            assert_eq!(
                refusal(&files),
                expected,
                "{:?}",
                files.iter().map(|(name, _)| name).collect::<Vec<_>>()
            );
        }
    }

    #[test]
    fn metadata_that_was_deleted_as_a_topic_comes_back() {
        let folder = tempfile::tempdir().expect("a folder");
        let deleted = folder.path().join("__cluster_metadata-0.abc-delete");
        for made in [&deleted, &folder.path().join(METADATA), &folder.path().join("orders-0")] {
            fs::create_dir(made).expect("made");
        }
        // A failed start created a new log.
        fs::write(folder.path().join(METADATA).join(FIRST_LOG), "").expect("written");
        check(&DiskStore, folder.path()).expect_err("the metadata is gone");
        fs::write(deleted.join(FIRST_LOG), batch(0)).expect("written");
        check(&DiskStore, folder.path()).expect("it is there");
        restore_metadata(&DiskStore, folder.path()).expect("put back");
        assert_eq!(fs::read(folder.path().join(METADATA).join(FIRST_LOG)).expect("read"), batch(0));
        assert!(!deleted.exists());
        restore_metadata(&DiskStore, folder.path()).expect("nothing to do");
    }
}

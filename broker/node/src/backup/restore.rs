//! `strait tools metadata restore`: writes the snapshot from which one of Kafka's controllers starts.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use strait_broker_core::metadata::{
    ClusterImage, LogPosition, check_invariants, restored_image, snapshot_voters, write_snapshot,
};
use strait_wire::metadata_record::control::VotersRecord;
use strait_wire::metadata_record::{BrokerEndpoint, address};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::Running;
use super::error::{BackupError, Damage, at};
use super::folder::{Backup, names, replace};
use super::levels::warn_of_unknown_levels;
use super::log_dir::{METADATA_FOLDER, read_snapshot_file, snapshot_name};
use super::reader::{Generation, Until};
use crate::process::identity::{self, Identity};
use crate::process::lock::FolderLock;
use crate::system::random;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// What is restored, and for which controller.
#[derive(Clone, Debug)]
pub struct Restore {
    pub until: Until,
    /// The controller's `metadata.log.dir`.
    pub log_dir: PathBuf,
    pub node_id: i32,
    /// By how much epochs are raised.
    pub margin: i32,
    pub is_forced: bool,
}

impl Restore {
    /// More leader changes of one partition than a backup is likely to miss.
    pub const DEFAULT_MARGIN: i32 = 10_000;
}

/// Restores, and says what. The same backup and options give the same snapshot for every controller.
pub fn restore<'a>(backup: &'a Backup, restore: &'a Restore) -> Running<'a, String> {
    Box::pin(async move {
        let generation = Generation::find(backup, restore.until)?;
        let (loader, cluster_id) = (generation.load()?, &generation.manifest.cluster_id);
        let (image, voters) = (loader.image(), formatted_voters(&restore.log_dir)?);
        warn_of_unknown_levels(image);
        if !restore.is_forced {
            if image.feature_level("kraft.version") > 0 && voters.is_none() {
                return Err(BackupError::NoVoters(cluster_id.clone()));
            }
            if let Some(problem) = check_invariants(image).errors.into_iter().next() {
                return Err(BackupError::Inconsistent(problem));
            }
            check_stopped(image).await?;
        }
        let restored = restored_image(image, restore.margin)?;
        let path = write_log_dir(&restore.log_dir, restore.node_id, cluster_id, &restored, voters.as_ref())?;
        let (offset, topics, digest) = (image.offset(), image.topics().count(), restored.digest());
        Ok(format!(
            "restored cluster {cluster_id} at offset {offset} with {topics} topics\nsnapshot {}\ndigest {digest}",
            path.display()
        ))
    })
}

/// The voters that `kafka-storage format` has left for a dynamic quorum. Anything else in the folder is refused.
fn formatted_voters(log_dir: &Path) -> Result<Option<VotersRecord>, BackupError> {
    let (folder, formatted) = (log_dir.join(METADATA_FOLDER), snapshot_name(LogPosition::default()));
    let names = if folder.exists() { names(&folder)? } else { Vec::new() };
    if let Some(name) = names.iter().find(|name| **name != formatted) {
        return Err(BackupError::NotEmpty(folder.join(name)));
    }
    let Some(path) = names.first().map(|name| folder.join(name)) else { return Ok(None) };
    Ok(snapshot_voters(&read_snapshot_file(&path)?).map_err(Damage::loading(&path))?)
}

/// A running controller would lose its newer log to the restored one, and a running broker its newer topics.
async fn check_stopped(image: &ClusterImage) -> Result<(), BackupError> {
    let brokers = image.brokers().values().flat_map(|broker| &broker.end_points).map(BrokerEndpoint::address);
    let controllers = image.controllers().values().flat_map(|controller| &controller.end_points);
    let mut attempts = JoinSet::new();
    for address in brokers.chain(controllers.map(|endpoint| address(&endpoint.host, endpoint.port.into()))) {
        attempts.spawn(async move {
            let is_open = matches!(timeout(CONNECT_TIMEOUT, TcpStream::connect(&address)).await, Ok(Ok(_)));
            is_open.then_some(address)
        });
    }
    let running: Vec<_> = attempts.join_all().await.into_iter().flatten().collect();
    if running.is_empty() { Ok(()) } else { Err(BackupError::StillRunning(running)) }
}

/// Writes the snapshot, then `meta.properties` if there is none: without that Kafka does not start.
pub(super) fn write_log_dir(
    log_dir: &Path,
    node_id: i32,
    cluster_id: &str,
    image: &ClusterImage,
    voters: Option<&VotersRecord>,
) -> Result<PathBuf, BackupError> {
    let _lock = FolderLock::take(log_dir)?;
    let formatted = identity::read(log_dir, node_id)?.map(|identity| identity.cluster_id);
    if let Some(found) = formatted.clone().filter(|found| found != cluster_id) {
        return Err(BackupError::OtherCluster {
            path: log_dir.to_owned(),
            found,
            expected: cluster_id.to_owned(),
        });
    }
    let folder = log_dir.join(METADATA_FOLDER);
    fs::create_dir_all(&folder).map_err(at(&folder))?;
    let path = folder.join(snapshot_name(LogPosition { offset: image.offset() + 1, epoch: image.epoch() }));
    replace(&path, &write_snapshot(image, voters)?)?;
    if formatted.is_none() {
        identity::write(
            log_dir,
            node_id,
            &Identity { cluster_id: cluster_id.to_owned(), directory_id: random::uuid()? },
        )?;
    }
    Ok(path)
}

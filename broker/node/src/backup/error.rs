//! Why a backup can't be written, read or restored.

use std::io;
use std::path::{Path, PathBuf};

use strait_broker_core::metadata::{LoadError, LoadProblem, RestoreError, SnapshotWriteError};
use strait_client::ClientError;

use crate::process::identity::IdentityError;
use crate::process::lock::LockError;
use crate::quorum::{ObserverError, QuorumError};
use crate::system::random::NoRandomnessError;

/// The levels of validation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    Files = 1,
    Records,
    Image,
    Cluster,
    Restore,
}

/// A file that is not as it was written.
#[derive(Debug, thiserror::Error)]
#[error("{}: {problem}", file.display())]
pub struct Damage {
    /// The level that finds it.
    pub level: Level,
    pub file: PathBuf,
    pub problem: String,
}

impl Damage {
    pub(super) fn of_file(file: &Path, problem: impl ToString) -> Self {
        Self { level: Level::Files, file: file.to_owned(), problem: problem.to_string() }
    }

    pub(super) fn loading(file: &Path) -> impl Fn(LoadError) -> Self {
        move |error| {
            let level = match error.problem {
                LoadProblem::Record(_) => Level::Records,
                LoadProblem::Replay(_) => Level::Image,
                _ => Level::Files,
            };
            Self { level, ..Self::of_file(file, error) }
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error(transparent)]
    Damaged(#[from] Damage),
    #[error("{} does not contain a metadata backup", .0.display())]
    NoBackup(PathBuf),
    #[error("{} is a single generation of a backup: specify the backup folder that contains it", .0.display())]
    IsGeneration(PathBuf),
    #[error("{} does not contain Apache Kafka metadata: specify the folder that contains meta.properties and __cluster_metadata-0", .0.display())]
    NoMetadata(PathBuf),
    #[error("{} is not the data folder of a single-node Strait broker", .0.display())]
    NoSingleNode(PathBuf),
    #[error("failed to export the broker's metadata: {0}")]
    Export(Box<dyn std::error::Error + Send + Sync>),
    #[error("no backup generation in {} covers the requested offset or time: run `strait tools metadata show generations` to list them", .0.display())]
    NotCovered(PathBuf),
    #[error("{} is encrypted: give its passphrase with --passphrase-file", .0.display())]
    NoPassphrase(PathBuf),
    #[error("wrong passphrase for the encrypted backup {}", .0.display())]
    WrongPassphrase(PathBuf),
    #[error("the backup could not be encrypted")]
    Encryption,
    #[error("{} is in use by another process", .0.display())]
    InUse(PathBuf),
    #[error("{} belongs to cluster {found}, not to {expected}", path.display())]
    OtherCluster { path: PathBuf, found: String, expected: String },
    #[error("the backup {} is ahead of the metadata to back up: the backup ends at offset {stored}, and the metadata ends at offset \
        {offset}. Back up the older metadata to another folder", path.display())]
    Older { path: PathBuf, stored: i64, offset: i64 },
    #[error("{} already exists: restore into a folder that is empty or freshly formatted", .0.display())]
    NotEmpty(PathBuf),
    #[error(
        "the backed-up cluster used a dynamic controller quorum. Before you restore, run `kafka-storage format --cluster-id {0}` with \
         --initial-controllers or --standalone. To restore for a static quorum instead, pass --force"
    )]
    NoVoters(String),
    #[error("nodes of the cluster are still listening at {}. A running broker deletes the topics that are not in the backup, so stop all \
        brokers and controllers first. To restore anyway, pass --force", .0.join(", "))]
    StillRunning(Vec<String>),
    #[error("the backup's metadata is inconsistent: {0}; pass --force to restore anyway")]
    Inconsistent(String),
    #[error("{} does not contain the Apache Kafka jars: specify a Kafka installation or its libs folder", .0.display())]
    NoKafka(PathBuf),
    #[error("Apache Kafka failed to start with the restored backup: {0}")]
    KafkaFailed(String),
    #[error("a running cluster provides only its current metadata: specify a backup with --from")]
    NeedsBackup,
    #[error("can't serve HTTP on {address}: {source}")]
    Http { address: String, source: io::Error },
    #[error("failed to register the Prometheus metrics: {0}")]
    Metrics(#[from] prometheus::Error),
    #[error(transparent)]
    Quorum(#[from] QuorumError),
    #[error(transparent)]
    Observer(#[from] ObserverError),
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Snapshot(#[from] SnapshotWriteError),
    #[error(transparent)]
    Restore(#[from] RestoreError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    NoRandomness(#[from] NoRandomnessError),
}

impl From<LockError> for BackupError {
    fn from(error: LockError) -> Self {
        match error {
            LockError::Io { path, source } => Self::Io { path, source },
            LockError::Held { path } => Self::InUse(path),
        }
    }
}

/// Gives an error of I/O its path.
pub(super) fn at(path: &Path) -> impl Fn(io::Error) -> BackupError {
    move |source| BackupError::Io { path: path.to_owned(), source }
}

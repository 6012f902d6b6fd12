//! Why a broker can't join a cluster, or can't stay in it.

use std::io;
use std::path::PathBuf;

use strait_broker_core::lifecycle::LifecycleError;
use strait_broker_core::metadata::Finding;

use crate::process::data_folder::DataFolderError;
use crate::process::identity::IdentityError;
use crate::quorum::{ObserverError, QuorumError};
use crate::settings::SettingError;
use crate::state::controller::ChangeError;
use crate::system::random::NoRandomnessError;
use crate::system::tasks::TaskFailure;

/// A broker can't join a cluster, or can't stay in it.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct JoinError(Box<Reason>);

impl From<Reason> for JoinError {
    fn from(reason: Reason) -> Self {
        Self(Box::new(reason))
    }
}

impl JoinError {
    /// `BrokerError` cannot gain a variant, so this opaque type carries the failure of a task, also on a single node.
    pub(crate) fn of_task(failure: TaskFailure) -> Self {
        Reason::Task(failure).into()
    }
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Reason {
    #[error(transparent)]
    Setting(#[from] SettingError),
    #[error(transparent)]
    Folder(#[from] DataFolderError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error("{} belongs to cluster {found}, but the brokers in --join belong to cluster {wanted}: correct \
         --join, or use an empty data folder", path.display())]
    OtherCluster { path: PathBuf, found: String, wanted: String },
    #[error("this broker can't join the cluster:{}", .0.iter().map(|finding| format!("\n  {finding}")).collect::<String>())]
    Obstacles(Vec<Finding>),
    #[error("the cluster's controllers can't be reached: {0}")]
    Quorum(#[from] QuorumError),
    #[error("the cluster's metadata can't be read: {0}")]
    Observer(#[from] ObserverError),
    #[error(transparent)]
    Lifecycle(#[from] LifecycleError),
    /// As Kafka with its only log directory, the broker stops, so that others lead.
    #[error("the broker is stopping because of a storage error in its data folder: {0}")]
    Storage(#[from] ChangeError),
    #[error(
        "this broker failed to write to a log; it is stopping so that other brokers can lead its partitions: {0}"
    )]
    Write(String),
    #[error(transparent)]
    NoRandomness(#[from] NoRandomnessError),
    #[error("failed to start the thread that sends heartbeats to the controller: {0}")]
    Thread(#[from] io::Error),
    #[error(transparent)]
    Task(TaskFailure),
    #[error("a background task that maintains this broker's cluster membership ended unexpectedly")]
    TaskEnded,
}

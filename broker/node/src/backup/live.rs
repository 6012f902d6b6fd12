//! The metadata of a running cluster, and a backup compared with it.

use strait_broker_core::metadata::{ClusterImage, MetadataLoader};
use strait_client::ClientConfig;

use super::error::BackupError;
use crate::quorum::{Observer, Quorum};

/// How a running cluster is reached.
#[derive(Clone, Debug)]
pub struct LiveCluster {
    /// With addresses of controllers, or of brokers that have the same security.
    pub client: ClientConfig,
    /// Controllers tell their id only to administrators, but check it for everybody.
    pub cluster_id: Option<String>,
}

impl LiveCluster {
    /// The cluster's id, and an observer that has caught up.
    pub(super) async fn observe(&self) -> Result<(String, Observer), BackupError> {
        let quorum = Quorum::new(self.client.clone()).with_cluster_id(self.cluster_id.clone());
        let cluster_id = quorum.cluster_id().await?;
        let mut observer = Observer::new(&quorum);
        observer.catch_up().await?;
        Ok((cluster_id, observer))
    }

    /// The images of a backup and of the cluster at one offset: the end of the backup, or that of the controllers'
    /// snapshot if it is newer. None if the controllers no longer have the log between the two.
    pub(super) async fn align(
        &self,
        cluster_id: &str,
        backup: &MetadataLoader,
    ) -> Result<Option<[ClusterImage; 2]>, BackupError> {
        let quorum = Quorum::new(self.client.clone()).with_cluster_id(Some(cluster_id.to_owned()));
        let mut theirs = Observer::continuing(&quorum, MetadataLoader::default(), backup.end().offset);
        theirs.catch_up().await?;
        let mut ours = Observer::continuing(&quorum, backup.clone(), theirs.loader().end().offset);
        ours.catch_up().await?;
        Ok((!ours.has_loaded_snapshot())
            .then(|| [ours, theirs].map(|observer| observer.loader().image().clone())))
    }
}

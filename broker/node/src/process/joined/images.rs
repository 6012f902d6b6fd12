//! Puts each new image of the cluster's metadata in force, and has the coordinators follow.

use std::sync::Arc;
use std::time::{Duration, Instant};

use strait_broker_core::lifecycle::Progress;
use strait_broker_core::metadata::{ClusterImage, ImageChanges};
use strait_broker_core::topic_config::TopicConfigs;
use strait_broker_core::topic_config::definitions::FILE_DELETE_DELAY_MS;
use tokio::sync::watch;

use super::error::Reason;
use super::restrictions::RestrictionWarnings;
use crate::state::cluster::Cluster;
use crate::state::controller::{ChangeError, ImageUpdate};
use crate::state::node::Node;
use crate::state::replication::Replication;
use crate::system::threads::blocking;

pub(super) struct Publisher {
    pub(super) node: Arc<Node>,
    pub(super) cluster: Arc<Cluster>,
    pub(super) replication: Arc<Replication>,
    pub(super) progress: watch::Sender<Progress>,
}

impl Publisher {
    /// Images from before this process's registration are skipped: they may name it as a leader for what an earlier
    /// process had in its logs.
    pub(super) async fn run(self, mut observed: watch::Receiver<Arc<ClusterImage>>) -> Reason {
        let mut registration = self.cluster.registration.subscribe();
        let registered =
            registration.wait_for(|registration| registration.epoch >= 0).await.map(|found| found.epoch);
        let Ok(mut next_offset) = registered else { return Reason::TaskEnded };
        let mut warnings = RestrictionWarnings::default();
        loop {
            let image = observed
                .wait_for(|image| image.offset() >= next_offset)
                .await
                .map(|image| Arc::clone(&image));
            // The observer has ended, and says why.
            let Ok(image) = image else { return std::future::pending().await };
            let before = self.cluster.images.send_replace(Arc::clone(&image));
            let changes = image.changes_since(&before);
            if !changes.is_empty()
                && let Err(error) = blocking(|| self.apply(&image, &changes, before.offset() < 0))
            {
                return error.into();
            }
            warnings.update(&image, &changes, self.node.id);
            self.progress.send_modify(|progress| progress.applied_offset = image.offset());
            next_offset = image.offset() + 1;
        }
    }

    fn apply(&self, image: &ClusterImage, changes: &ImageChanges, is_first: bool) -> Result<(), ChangeError> {
        let Self { node, replication, .. } = self;
        if is_first {
            node.controller.begin_changes()?;
        }
        let removed = node.controller.apply_image(ImageUpdate { image, changes, replication, is_first })?;
        if !removed.is_empty() {
            let delay_ms =
                TopicConfigs::default().over(&node.settings.in_force()).number(FILE_DELETE_DELAY_MS);
            node.remove_later(removed, Duration::from_millis(delay_ms.unsigned_abs()));
        }
        changes.deleted_topics.iter().for_each(|topic| node.groups.forget_offsets(&topic.name));
        Ok(())
    }
}

/// Loads and unloads coordinators after each image, in a task of its own: a long log must not delay the next image.
pub(super) async fn load_coordinators(node: Arc<Node>, mut progress: watch::Receiver<Progress>) -> Reason {
    let mut retry_at = Instant::now();
    while progress.changed().await.is_ok() {
        blocking(|| node.follow_coordinated_topics());
        let began = Instant::now();
        if began >= retry_at {
            blocking(|| {
                node.groups.shards().iter().for_each(|shard| shard.read_if_lost());
                node.transactions.shards().iter().for_each(|shard| shard.read_if_lost());
            });
            // A shard whose writes keep failing is read again for a tenth of the time at most.
            retry_at = began + began.elapsed() * 10;
        }
    }
    Reason::TaskEnded
}

//! The topic's copy in the data folder: a start reads what came after it, if the topic still continues it.

use std::time::Duration;

use strait_replicator_core::shares::Shard;
use strait_wire::ids::Uuid;
use tracing::{debug, warn};

use super::StateTopic;
use super::kept::Kept;
use super::read::{Isolation, StateView};
use crate::store::{Progress, Store, TopicIdentity};

/// For reading what the copy lacks when a flow stops.
const REFRESH_LIMIT: Duration = Duration::from_secs(3);

impl StateTopic {
    /// What is known before the topic is read: a copy of it, or nothing.
    pub(super) fn first_view(&self, topic_id: Uuid, kept: &Kept) -> StateView {
        let copy =
            self.copy(topic_id).map(|(store, topic)| store.load_without(&topic, |key| kept.skips(key)));
        let copy = copy.transpose().unwrap_or_else(|error| {
            warn!(%error, "failed to read the local cache of the state topic, reading the whole topic");
            None
        });
        match copy.flatten() {
            Some((state, progress)) => {
                debug!(
                    topic = self.name(),
                    ?progress,
                    "loaded the state topic from the local cache, and reading only newer records from the cluster"
                );
                StateView::copied(topic_id, state, progress)
            }
            None => StateView::new(topic_id),
        }
    }

    /// The view from which a shard starts. It has everything if the shard is to bring the copy up to date.
    pub(crate) fn view_for_start(&self, shard: &Shard) -> StateView {
        if self.is_copy_due(shard) { StateView::default() } else { StateView::of_shard(shard) }
    }

    /// Of the shards of a flow that start or stop together, only one writes the copy, because each would write all of it.
    fn is_copy_due(&self, shard: &Shard) -> bool {
        self.store.as_ref().is_some_and(|store| shard.share.is_none() || store.take_turn(&shard.flow))
    }

    /// Keeps a copy of what was read with all transactions ended, for the next start.
    pub(crate) fn keep_copy(&self, view: &StateView) {
        if !view.unreadable.is_empty() || !view.kept.is_everything() {
            return;
        }
        let StateView { next_offset, leader_epoch, has_gap, read_at_ms, .. } = *view;
        let progress = Progress { next_offset, leader_epoch, has_gap, read_at_ms };
        if let Some((store, topic)) = self.copy(view.topic_id)
            && let Err(error) = store.keep(&topic, &view.state, progress)
        {
            warn!(%error, "failed to cache the state topic, so the next start reads the whole topic");
        }
    }

    /// Brings the copy up to date as the flow stops; without it the next start reads more of the topic.
    pub(crate) async fn refresh_copy(&self, shard: &Shard) {
        if !self.is_copy_due(shard) {
            return;
        }
        let mut view = StateView::default();
        let caught_up = self.catch_up(&mut view, Isolation::Committed);
        match tokio::time::timeout(REFRESH_LIMIT, caught_up).await {
            Ok(Ok(())) => self.keep_copy(&view),
            Ok(Err(error)) => debug!(%error, "failed to update the local cache of the state topic"),
            Err(_) => debug!("timed out while updating the local cache of the state topic"),
        }
    }

    pub(super) fn forget_copy(&self, topic_id: Uuid) {
        warn!(
            topic = self.name(),
            "the local cache does not match the state topic, so Strait discards the cache and reads the whole topic"
        );
        if let Some((store, topic)) = self.copy(topic_id)
            && let Err(error) = store.forget(&topic)
        {
            warn!(%error, "failed to remove the local cache of the state topic");
        }
    }

    /// Where the copy of this topic is; topics without ids can't be told from others of their name.
    pub(super) fn copy(&self, topic_id: Uuid) -> Option<(&Store, TopicIdentity)> {
        let cluster_id = self.cluster.cluster_id()?;
        let store = self.store.as_ref().filter(|_| topic_id != Uuid::ZERO)?;
        Some((store, TopicIdentity { cluster_id, topic_id }))
    }
}

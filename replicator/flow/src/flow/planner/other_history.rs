//! A remote partition can hold a history of the same topic that the source lacks: the source was replaced by another cluster, or clients
//! have created the topic at the active side although the standby has it already. Appending would mix two histories, so such a partition
//! counts as recreated.

use std::collections::BTreeMap;

use strait_failover::aside::Aside;
use strait_replicator_core::copy::PartitionState;
use strait_replicator_core::state_record::{Key, State};
use strait_replicator_core::topic_partition::TopicPartition;

use super::listing::Listing;
use super::{Planner, PlannerContext};
use crate::configuration::OnLoss;
use crate::flow::copy_end::RemoteLog;
use crate::flow::notes::{self, running_way_back};
use crate::partition_reader::PartitionReader;

/// What the target's state topic says about the histories of a flow's remote topics.
pub(super) struct OtherHistories {
    /// By remote topic: the ids of the clusters, besides its source, from which the flow has recorded it as a copy.
    other_sources: BTreeMap<String, Vec<String>>,
    /// What is set aside at the target. `None` unless the flow is a derived way back.
    aside_of_way_back: Option<Aside>,
}

impl OtherHistories {
    pub(super) fn of(context: &PlannerContext, target_state: &State) -> Self {
        let (id, mut other_sources) = (context.flow.id(), BTreeMap::<_, Vec<_>>::new());
        for (key, _) in target_state.iter() {
            if let Key::RemoteTopic { flow, source_cluster_id, remote_topic } = key
                && *flow == id
                && *source_cluster_id != context.source_cluster_id
            {
                other_sources.entry(remote_topic.clone()).or_default().push(source_cluster_id.clone());
            }
        }
        // A damaged document does not show that anything was saved.
        let aside = || notes::document(target_state, &context.flow.pair_id(), Aside::DOCUMENT).ok().flatten();
        let aside_of_way_back = running_way_back(target_state, &id).map(|_| aside().unwrap_or_default());
        Self { other_sources, aside_of_way_back }
    }
}

impl Planner {
    /// The state in which a new partition is held, given that its remote partition has no record of the source.
    pub(super) async fn stop_at_other_history(
        &self,
        listing: &Listing,
        name: &TopicPartition,
        known: &OtherHistories,
    ) -> Option<PartitionState> {
        let (flow, topic, (remote, partition)) = (&self.context.flow, &name.topic, self.remote(name));
        if !self.may_have_other_history(listing, name, known) {
            return None;
        }
        let reader = PartitionReader::new(self.context.target.clone(), remote.clone(), partition).committed();
        let (id, source, target) = (flow.id(), &flow.source, &flow.target);
        match RemoteLog::read(&reader).await {
            Ok(log) => log.has_records().then(|| PartitionState::Diverged {
                detail: format!(
                    "{remote} at {target} has an earlier history of this topic, which {source} lacks. To give {source} that history, run \
                     `strait repair restore {id} {topic}`. To follow {source} instead, run `strait repair recopy {id} {topic}`, which saves \
                     that history. To append to that history, run `{}` with `--to-earliest` to copy all records",
                    self.reset_command(name)
                ),
            }),
            Err(error) => Some(PartitionState::Unreachable { detail: error.to_string() }),
        }
    }

    /// Whether the flow would stop at any records in the remote partition that are not those of the source.
    pub(super) fn may_have_other_history(
        &self,
        listing: &Listing,
        name: &TopicPartition,
        known: &OtherHistories,
    ) -> bool {
        let (topic, remote) = (&name.topic, self.remote(name));
        // A topic that keeps its name also has a record for each cluster before the source.
        let is_upstream =
            |id: &String| listing.origins.upstream_clusters(topic).any(|upstream| upstream == id);
        let has_replaced_source =
            known.other_sources.get(&remote.0).is_some_and(|ids| !ids.iter().all(is_upstream));
        // Records that are set aside have been saved, so the way back may continue behind them.
        let is_beside_original =
            known.aside_of_way_back.as_ref().is_some_and(|aside| aside.get(&remote).is_none());
        // A source that has got the topic from the target has the same history, even if it was rebuilt before that.
        (has_replaced_source || is_beside_original)
            && !listing.origins.is_copy_of(topic, &self.context.target_cluster_id, &remote.0)
            && self.context.flow.loss_policies(topic).on_recreated == OnLoss::Stop
            && self.context.selection.is_of_applications(topic)
    }
}

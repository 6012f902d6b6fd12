//! A remote partition can hold a history of the same topic that the source lacks: the source was replaced by another cluster, or clients
//! have created the topic at the active side although the standby has it already. Appending would mix two histories, so such a partition
//! counts as recreated.

use strait_failover::aside::Aside;
use strait_replicator_core::copy::PartitionState;
use strait_replicator_core::state_record::{Key, State};
use strait_replicator_core::topic_partition::TopicPartition;

use super::listing::Listing;
use super::{PlanError, Planner};
use crate::configuration::OnLoss;
use crate::flow::copy_end::RemoteLog;
use crate::flow::notes::{self, running_way_back};
use crate::partition_reader::PartitionReader;
use crate::state_topic::StateError;

impl Planner {
    /// The state in which a new partition is held, given that its remote partition has no record of the source.
    pub(super) async fn stop_at_other_history(
        &self,
        listing: &Listing,
        name: &TopicPartition,
        target_state: &State,
    ) -> Result<Option<PartitionState>, PlanError> {
        let (flow, topic, (remote, partition)) = (&self.context.flow, &name.topic, self.remote(name));
        if !self.may_have_other_history(listing, name, target_state)? {
            return Ok(None);
        }
        let reader = PartitionReader::new(self.context.target.clone(), remote.clone(), partition).committed();
        let (id, source, target) = (flow.id(), &flow.source, &flow.target);
        Ok(match RemoteLog::read(&reader).await {
            Ok(log) => log.has_records().then(|| PartitionState::Diverged {
                detail: format!(
                    "{remote} at {target} has an earlier history of this topic, which {source} lacks. To give {source} that history, run \
                     `strait repair restore {id} {topic}`. To follow {source} instead, run `strait repair recopy {id} {topic}`, which saves \
                     that history. To append to that history, run `{}` with `--to-earliest` to copy all records",
                    self.reset_command(name)
                ),
            }),
            Err(error) => Some(PartitionState::Unreachable { detail: error.to_string() }),
        })
    }

    /// Whether the flow would stop at any records in the remote partition that are not those of the source.
    pub(super) fn may_have_other_history(
        &self,
        listing: &Listing,
        name: &TopicPartition,
        target_state: &State,
    ) -> Result<bool, PlanError> {
        let (topic, (remote, _)) = (&name.topic, self.remote(name));
        Ok(self.context.flow.loss_policies(topic).on_recreated == OnLoss::Stop
            && self.context.selection.is_of_applications(topic)
            && (self.was_copied_from_other_cluster(listing, (topic, &remote), target_state)
                || self.was_created_beside_original(listing, name, target_state)?))
    }

    fn was_copied_from_other_cluster(
        &self,
        listing: &Listing,
        (topic, remote): (&str, &str),
        state: &State,
    ) -> bool {
        let id = self.context.flow.id();
        // A topic that keeps its name also has a record for each cluster before the source.
        let mut present = Vec::from_iter(listing.origins.upstream_clusters(topic));
        present.push(&self.context.source_cluster_id);
        state.iter().any(|(key, _)| {
            matches!(key, Key::RemoteTopic { flow, source_cluster_id, remote_topic }
                if *flow == id && remote_topic == remote && !present.contains(&source_cluster_id.as_str()))
        })
    }

    /// Records that are set aside have been saved, and the way back may continue behind them.
    fn was_created_beside_original(
        &self,
        listing: &Listing,
        name: &TopicPartition,
        state: &State,
    ) -> Result<bool, PlanError> {
        let (flow, original) = (&self.context.flow, self.remote(name));
        if running_way_back(state, &flow.id()).is_none()
            || self.is_original(listing, &name.topic, &original.0)
        {
            return Ok(false);
        }
        let aside: Option<Aside> =
            notes::document(state, &flow.pair_id(), Aside::DOCUMENT).map_err(StateError::from)?;
        Ok(aside.is_none_or(|aside| aside.get(&original).is_none()))
    }
}

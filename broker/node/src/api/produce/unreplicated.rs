//! Batches with `acks=all`, which are acknowledged once the ISR has them (`DelayedProduce`), and where a producer finds the
//! leader if this broker is not.

use std::sync::Arc;

use futures_util::future::join_all;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::produce::{LeaderIdAndEpoch, NodeEndpoint, TopicProduceResponse};
use tokio::time::Instant;

use super::by_partition::ResponseSlot;
use crate::request::RequestContext;
use crate::state::partition::{LogEnd, Partition};

/// First version whose responses name the leader (KIP-951).
const WITH_LEADER: i16 = 10;

/// What a response waits for.
#[derive(Debug, Default)]
pub(super) struct Unreplicated(Vec<(ResponseSlot, Arc<Partition>, LogEnd)>);

impl Unreplicated {
    pub(super) fn add(&mut self, slot: ResponseSlot, partition: &Arc<Partition>, end: LogEnd) {
        self.0.push((slot, Arc::clone(partition), end));
    }

    /// Waits for all partitions at once, and puts an error into the response where records were not replicated. Each outcome is
    /// fixed when it occurs: a batch stays acknowledged if its leader changes while another partition is still waiting.
    pub(super) async fn settle(mut self, responses: &mut [TopicProduceResponse], deadline: Instant) {
        self.0.retain(|(slot, ..)| responses[slot.topic].partition_responses[slot.partition].error_code == 0);
        if self.0.is_empty() {
            return;
        }
        let outcomes =
            join_all(self.0.iter().map(|(_, partition, end)| partition.replicated(*end, deadline))).await;
        for ((slot, ..), outcome) in self.0.iter().zip(outcomes) {
            if let Err(error) = outcome {
                let answer = &mut responses[slot.topic].partition_responses[slot.partition];
                *answer = super::failed(answer.index, error);
            }
        }
    }
}

/// Names the leaders of partitions that this broker does not lead. Returns their addresses.
pub(super) fn name_leaders(
    context: &RequestContext,
    responses: &mut [TopicProduceResponse],
) -> Vec<NodeEndpoint> {
    let mut endpoints: Vec<NodeEndpoint> = Vec::new();
    let Some(replication) = context.node.replication.get().filter(|_| context.version >= WITH_LEADER) else {
        return endpoints;
    };
    let (topics, listener) = (&context.node.topics, &context.session.listener);
    for TopicProduceResponse { name, topic_id, partition_responses } in responses {
        for answer in partition_responses.iter_mut().filter(|answer| answer.error_code != 0) {
            let topic = topics.by_id(*topic_id).or_else(|| topics.by_name(name));
            let leader = topic.filter(|topic| !context.is_sent_away_from(topic)).and_then(|topic| {
                replication.current_leader(
                    topic.partition(answer.index)?,
                    ErrorCode(answer.error_code),
                    listener,
                )
            });
            let Some(leader) = leader else { continue };
            answer.current_leader = LeaderIdAndEpoch { leader_id: leader.id, leader_epoch: leader.epoch };
            if endpoints.iter().all(|known| known.node_id != leader.id) {
                let at = leader.endpoint;
                endpoints.push(NodeEndpoint {
                    node_id: leader.id,
                    host: at.host,
                    port: at.port,
                    rack: at.rack,
                });
            }
        }
    }
    endpoints
}

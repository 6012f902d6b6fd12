//! Sends proposed ISRs to the controller, one request at a time for all partitions (`AlterPartitionManager`).

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use strait_broker_core::replica::{CommittedIsr, IsrProposal};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::alter_partition::{
    AlterPartitionRequest, BrokerState, PartitionData, PartitionDataResponse, TopicData,
};

use super::context::{Context, PartitionKey, key};
use super::inbox::Inbox;
use crate::state::partition::Partition;

/// The controller writes a request's changes as one batch, of at most 10,000 records.
const MOST_PARTITIONS: usize = 2_000;

struct Proposed {
    partition: Arc<Partition>,
    proposal: IsrProposal,
    isr_before: Vec<i32>,
}

type Answers = HashMap<PartitionKey, Result<CommittedIsr, ErrorCode>>;

/// Runs until the task is aborted.
pub(super) async fn run(context: Arc<Context>, inbox: Arc<Inbox>) {
    let mut failures = 0_u32;
    loop {
        inbox.filled().await;
        let proposed: Vec<Proposed> = inbox.take().into_values().filter_map(Proposed::of).collect();
        for proposed in proposed.chunks(MOST_PARTITIONS) {
            let answers = ask(&context, proposed).await.unwrap_or_else(|error| {
                if failures == 0 {
                    tracing::warn!(error, "the AlterPartition request to the controller failed, retrying");
                }
                Answers::new()
            });
            let is_accepted = answers.values().any(Result::is_ok);
            apply(&context, &inbox, proposed, answers);
            failures = if is_accepted { 0 } else { failures.saturating_add(1) };
        }
        if failures > 0 {
            tokio::time::sleep(context.fetch.backoff(failures)).await;
        }
    }
}

async fn ask(context: &Context, proposed: &[Proposed]) -> Result<Answers, String> {
    let (broker_id, broker_epoch) = (context.id, context.cluster.broker_epoch());
    let topics = proposed.chunk_by(|one, next| one.partition.topic_id == next.partition.topic_id);
    let topics = topics.map(|of_topic| TopicData {
        topic_id: of_topic[0].partition.topic_id,
        partitions: of_topic.iter().map(|one| one.to_request(broker_id, broker_epoch)).collect(),
    });
    let request = AlterPartitionRequest { broker_id, broker_epoch, topics: topics.collect() };
    let response = context.cluster.alter_partition(request).await?;
    if response.error_code != 0 {
        return Err(ErrorCode(response.error_code).to_string());
    }
    let answers = response.topics.into_iter().flat_map(|topic| {
        topic.partitions.into_iter().map(move |one| ((topic.topic_id, one.partition_index), answer(one)))
    });
    Ok(answers.collect())
}

fn answer(response: PartitionDataResponse) -> Result<CommittedIsr, ErrorCode> {
    let PartitionDataResponse { error_code, leader_epoch, partition_epoch, isr, .. } = response;
    if error_code == 0 {
        Ok(CommittedIsr { leader_epoch, partition_epoch, isr })
    } else {
        Err(ErrorCode(error_code))
    }
}

/// Hands each partition its answer, and queues those again whose outcome is not known.
fn apply(context: &Context, inbox: &Inbox, proposed: &[Proposed], mut answers: Answers) {
    for one in proposed {
        let answer = answers.remove(&key(&one.partition)).inspect(|answer| one.report(context, answer));
        if answer.is_none_or(|answer| one.partition.isr_answered(&one.proposal, answer)) {
            inbox.put(&one.partition);
        }
    }
}

impl Proposed {
    fn of(partition: Arc<Partition>) -> Option<Self> {
        let (proposal, isr_before) = partition
            .look_at_replica(|replica| (replica.isr_proposal().cloned(), replica.assignment().isr.clone()))?;
        Some(Self { partition, proposal: proposal?, isr_before })
    }

    /// The leader recovery state is left at RECOVERED: a log needs no work after an unclean election.
    fn to_request(&self, own_id: i32, own_epoch: i64) -> PartitionData {
        let members = self.proposal.members.iter().map(|&(broker_id, epoch)| BrokerState {
            broker_id,
            broker_epoch: if broker_id == own_id { own_epoch } else { epoch },
        });
        PartitionData {
            partition_index: self.partition.index,
            leader_epoch: self.proposal.leader_epoch,
            partition_epoch: self.proposal.partition_epoch,
            new_isr_with_epochs: members.collect(),
            ..Default::default()
        }
    }

    fn report(&self, context: &Context, answer: &Result<CommittedIsr, ErrorCode>) {
        let (topic, partition, from) = (&self.partition.topic, self.partition.index, &self.isr_before);
        let counter = match answer {
            Ok(CommittedIsr { isr, .. }) if self.proposal.members.len() > from.len() => {
                tracing::info!(topic, partition, ?from, to = ?isr, "ISR expanded");
                &context.traffic.isr_expands
            }
            Ok(CommittedIsr { isr, .. }) if isr.len() < from.len() => {
                tracing::warn!(topic, partition, ?from, to = ?isr, "ISR shrunk, because a follower fell behind");
                &context.traffic.isr_shrinks
            }
            Ok(_) | Err(ErrorCode::NEW_LEADER_ELECTED) => return,
            Err(error) => {
                tracing::info!(topic, partition, %error, "the controller rejected an ISR change");
                &context.traffic.failed_isr_updates
            }
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }
}

//! Commits of offsets, one by one in the order of the calls.

use std::collections::BTreeMap;
use std::sync::Arc;

use strait_wire::codec::Request;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic, OffsetCommitResponse,
};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Duration, Instant, timeout_at};

use super::membership::Group;
use crate::consumer::error::ConsumerError;
use crate::consumer::record::{ConsumerGroupMetadata, Offsets};
use crate::error::{BrokerError, ClientError};
use crate::retry::{Attempts, first_final_error, is_retriable};

/// From the next version on topics are identified by id.
const NAMES_VERSION: i16 = 9;
/// Length of the queue of commits.
const QUEUE: usize = 128;

/// A queued commit.
#[derive(Debug)]
pub(crate) struct CommitJob {
    offsets: Offsets,
    member: ConsumerGroupMetadata,
    /// For retries; `None` for a single attempt.
    deadline: Option<Instant>,
    done: oneshot::Sender<Result<(), ConsumerError>>,
}

/// The result of a commit.
pub(crate) type Commit = oneshot::Receiver<Result<(), ConsumerError>>;

/// The queue of commits. Its task ends when all handles are dropped.
#[derive(Clone, Debug)]
pub(crate) struct Committer {
    jobs: mpsc::Sender<CommitJob>,
}

impl Committer {
    pub(crate) fn spawn(group: Arc<Group>) -> Self {
        let (jobs, mut queue) = mpsc::channel::<CommitJob>(QUEUE);
        tokio::spawn(async move {
            while let Some(job) = queue.recv().await {
                let outcome = group.commit(&job).await;
                // Fails when the caller has dropped the commit.
                let _ = job.done.send(outcome);
            }
        });
        Self { jobs }
    }

    /// Queues a commit with the current generation and member id.
    pub(crate) fn commit(
        &self,
        group: &Group,
        offsets: Offsets,
        within: Option<Duration>,
    ) -> Result<Commit, ConsumerError> {
        let (done, commit) = oneshot::channel();
        let deadline = within.map(|within| Instant::now() + within);
        let job = CommitJob { offsets, member: group.metadata(), deadline, done };
        self.jobs.try_send(job).map_err(|_| ConsumerError::TooManyCommits)?;
        Ok(commit)
    }
}

impl Group {
    async fn commit(&self, job: &CommitJob) -> Result<(), ConsumerError> {
        if job.offsets.is_empty() {
            return Ok(());
        }
        let request = build(job);
        let mut attempts = Attempts::within(Duration::MAX / 4);
        loop {
            let code = |response: &OffsetCommitResponse| first_error(response);
            let call = self.coordinator.call_once(&request, NAMES_VERSION, &code);
            let outcome = match job.deadline {
                Some(deadline) => timeout_at(deadline, call).await.unwrap_or_else(|_| Err(late())),
                None => call.await,
            };
            let Err(error) = outcome else { return Ok(()) };
            let has_time = job.deadline.is_some_and(|deadline| Instant::now() < deadline);
            if !has_time || !is_retriable(&error) || !attempts.pause().await {
                return Err(self.on_failed_commit(error, job.member.generation_id));
            }
        }
    }

    fn on_failed_commit(&self, error: ClientError, generation: i32) -> ConsumerError {
        let ClientError::Broker { error, .. } = error else { return error.into() };
        match error.code {
            ErrorCode::ILLEGAL_GENERATION if self.state().is_rebalancing_from(generation) => {
                ConsumerError::RebalanceInProgress
            }
            ErrorCode::UNKNOWN_MEMBER_ID => {
                self.state().reset_and_rejoin("encountered UNKNOWN_MEMBER_ID", true);
                ConsumerError::CommitFailed
            }
            ErrorCode::ILLEGAL_GENERATION => {
                self.state().reset_and_rejoin("encountered ILLEGAL_GENERATION", false);
                ConsumerError::CommitFailed
            }
            ErrorCode::REBALANCE_IN_PROGRESS => {
                self.request_rejoin("offset commit failed since group is already rebalancing");
                ConsumerError::RebalanceInProgress
            }
            ErrorCode::TOPIC_AUTHORIZATION_FAILED => {
                let topic = error.message.clone().unwrap_or_default();
                ConsumerError::Topic { topic, error }
            }
            _ => self.refused(error),
        }
    }
}

fn late() -> ClientError {
    let error = BrokerError { code: ErrorCode::REQUEST_TIMED_OUT, message: None };
    ClientError::Broker { api: OffsetCommitRequest::KEY, error }
}

fn build(job: &CommitJob) -> OffsetCommitRequest {
    let mut topics: BTreeMap<&str, Vec<OffsetCommitRequestPartition>> = BTreeMap::new();
    for ((topic, partition_index), committed) in &job.offsets {
        topics.entry(topic).or_default().push(OffsetCommitRequestPartition {
            partition_index: *partition_index,
            committed_offset: committed.offset,
            committed_leader_epoch: committed.leader_epoch.unwrap_or(-1),
            committed_metadata: Some(committed.metadata.clone()),
        });
    }
    let topics = topics.into_iter().map(|(name, partitions)| OffsetCommitRequestTopic {
        name: name.to_owned(),
        partitions,
        ..OffsetCommitRequestTopic::default()
    });
    let member = job.member.clone();
    OffsetCommitRequest {
        group_id: member.group_id,
        generation_id_or_member_epoch: member.generation_id,
        member_id: member.member_id,
        group_instance_id: member.group_instance_id,
        topics: topics.collect(),
        ..OffsetCommitRequest::default()
    }
}

fn first_error(response: &OffsetCommitResponse) -> Result<(), BrokerError> {
    let partitions = response.topics.iter().flat_map(|topic| {
        let name = topic.name.as_str();
        topic.partitions.iter().map(move |partition| (name, partition.partition_index, partition.error_code))
    });
    first_final_error(partitions)
}

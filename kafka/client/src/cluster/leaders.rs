//! Calls to the leaders of many partitions: one request to each leader, and retries for partitions that moved.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use strait_wire::error_code::ErrorCode;

use super::Cluster;
use super::metadata::{Metadata, TopicPartition};
use crate::connection::Call;
use crate::error::{BrokerError, ClientError};
use crate::retry::{Attempts, is_retriable, is_retriable_code};

/// The result for each partition.
pub type PartitionResults<T> = Vec<(TopicPartition, Result<T, BrokerError>)>;

/// Partitions by topic, each with the content of its request.
pub(crate) type ByTopic<Q> = BTreeMap<String, Vec<(i32, Q)>>;

impl Cluster {
    /// Calls every leader until each partition has a final result. At the deadline the last error is the result.
    pub(crate) async fn call_leaders<Q, R, T>(
        &self,
        partitions: BTreeMap<TopicPartition, Q>,
        build: impl Fn(&ByTopic<Q>) -> R,
        read: impl Fn(R::Response) -> PartitionResults<T>,
    ) -> Result<PartitionResults<T>, ClientError>
    where
        Q: Clone,
        R: Call,
    {
        self.call_leaders_within(self.config().operation_timeout, partitions, build, read).await
    }

    /// The same, with retries for this long.
    pub(crate) async fn call_leaders_within<Q, R, T>(
        &self,
        patience: std::time::Duration,
        partitions: BTreeMap<TopicPartition, Q>,
        build: impl Fn(&ByTopic<Q>) -> R,
        read: impl Fn(R::Response) -> PartitionResults<T>,
    ) -> Result<PartitionResults<T>, ClientError>
    where
        Q: Clone,
        R: Call,
    {
        let mut attempts = Attempts::within(patience);
        let (mut open, mut results) = (partitions, PartitionResults::new());
        loop {
            let mut failure = None;
            let (by_leader, mut moved) = group_by_leader(self.metadata().await.as_ref(), &open);
            let calls = join_all(
                by_leader
                    .into_iter()
                    .map(|(leader, partitions)| self.call_leader(leader, build(&partitions))),
            );
            for response in calls.await {
                match response {
                    Ok(response) => sort_results(read(response), &mut open, &mut results, &mut moved),
                    Err(error) if is_retriable(&error) => failure = Some(error),
                    Err(error) => return Err(error),
                }
            }
            if open.is_empty() {
                return Ok(results);
            }
            if !attempts.pause().await {
                let has_no_response = open.keys().any(|partition| !moved.contains_key(partition));
                return match failure.filter(|_| has_no_response) {
                    Some(error) => Err(attempts.given_up(&error)),
                    None => Ok(with_last_errors(results, open, moved)),
                };
            }
            let topics: Vec<String> = open.keys().map(|(topic, _)| topic.clone()).collect();
            self.refresh(Some(&topics)).await?;
        }
    }

    async fn call_leader<R: Call>(&self, leader: i32, request: R) -> Result<R::Response, ClientError> {
        Ok(self.connection_to(leader).await?.call(&request).await?)
    }
}

/// Errors that a retry may help against.
type RetriableErrors = BTreeMap<TopicPartition, BrokerError>;

fn group_by_leader<Q: Clone>(
    metadata: &Metadata,
    open: &BTreeMap<TopicPartition, Q>,
) -> (BTreeMap<i32, ByTopic<Q>>, RetriableErrors) {
    let mut by_leader: BTreeMap<i32, ByTopic<Q>> = BTreeMap::new();
    let mut without = RetriableErrors::new();
    for (partition, content) in open {
        let (topic, index) = partition;
        let known = metadata.topics.get(topic).and_then(|topic| topic.partitions.get(index));
        match known.map(|partition| partition.leader) {
            Some(leader) if leader >= 0 => {
                let partitions = by_leader.entry(leader).or_default().entry(topic.clone()).or_default();
                partitions.push((*index, content.clone()));
            }
            Some(_) => {
                without.insert(partition.clone(), broker_error(ErrorCode::LEADER_NOT_AVAILABLE));
            }
            None => {
                without.insert(partition.clone(), broker_error(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
            }
        }
    }
    (by_leader, without)
}

fn broker_error(code: ErrorCode) -> BrokerError {
    BrokerError { code, message: None }
}

fn sort_results<Q, T>(
    response: PartitionResults<T>,
    open: &mut BTreeMap<TopicPartition, Q>,
    results: &mut PartitionResults<T>,
    moved: &mut RetriableErrors,
) {
    for (partition, result) in response {
        match result {
            Err(error) if is_retriable_code(error.code) => {
                moved.insert(partition, error);
            }
            result => {
                // Partitions that are repeated or were not requested are ignored.
                if open.remove(&partition).is_some() {
                    results.push((partition, result));
                }
            }
        }
    }
}

fn with_last_errors<Q, T>(
    mut results: PartitionResults<T>,
    open: BTreeMap<TopicPartition, Q>,
    mut moved: RetriableErrors,
) -> PartitionResults<T> {
    for partition in open.into_keys() {
        let error = moved.remove(&partition).unwrap_or_else(|| broker_error(ErrorCode::REQUEST_TIMED_OUT));
        results.push((partition, Err(error)));
    }
    results
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(code: ErrorCode) -> Result<i64, BrokerError> {
        Err(broker_error(code))
    }

    #[test]
    fn only_final_results_complete_a_partition() {
        let partition = |index| ("orders".to_owned(), index);
        let mut open: BTreeMap<TopicPartition, ()> = (0..3).map(|index| (partition(index), ())).collect();
        let (mut results, mut moved) = (Vec::new(), RetriableErrors::new());
        let response = vec![
            (partition(0), Ok(5)),
            (partition(0), Ok(6)),
            (partition(1), error(ErrorCode::NOT_LEADER_OR_FOLLOWER)),
            (partition(2), error(ErrorCode::TOPIC_AUTHORIZATION_FAILED)),
            (partition(9), Ok(7)),
        ];
        sort_results(response, &mut open, &mut results, &mut moved);
        let expected =
            vec![(partition(0), Ok(5)), (partition(2), error(ErrorCode::TOPIC_AUTHORIZATION_FAILED))];
        assert_eq!(results, expected);
        assert_eq!(open.into_keys().collect::<Vec<_>>(), [partition(1)]);
        assert_eq!(moved.into_keys().collect::<Vec<_>>(), [partition(1)]);
    }
}

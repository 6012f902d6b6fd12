//! Producer ids, and the state of producers at a partition's leader.

use strait_wire::message::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, ProducerState, TopicRequest,
};
use strait_wire::message::init_producer_id::InitProducerIdRequest;

use crate::cluster::{ByTopic, Cluster, PartitionResults, TopicPartition};
use crate::error::{ClientError, check_code};
use crate::retry::retry;

/// A producer id and its epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerIdentity {
    pub producer_id: i64,
    pub producer_epoch: i16,
}

/// A producer in the state of a partition's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActiveProducer {
    pub producer_id: i64,
    pub producer_epoch: i32,
    /// -1: none.
    pub last_sequence: i32,
    /// Milliseconds since 1970; -1: none.
    pub last_timestamp: i64,
    /// First offset of its open transaction.
    pub transaction_start_offset: Option<i64>,
}

impl Cluster {
    /// A new producer id, without a transactional id.
    pub async fn init_producer_id(&self) -> Result<ProducerIdentity, ClientError> {
        let request = InitProducerIdRequest {
            transactional_id: None,
            transaction_timeout_ms: i32::MAX,
            ..InitProducerIdRequest::default()
        };
        let request = &request;
        retry(self.config().operation_timeout, move || async move {
            let response = self.any_broker().await?.call(request).await?;
            check_code(response.error_code, None).map_err(ClientError::refused::<InitProducerIdRequest>)?;
            let (producer_id, producer_epoch) = (response.producer_id, response.producer_epoch);
            Ok(ProducerIdentity { producer_id, producer_epoch })
        })
        .await
    }

    /// The producers that each partition's leader knows.
    pub async fn describe_producers(
        &self,
        partitions: &[TopicPartition],
    ) -> Result<PartitionResults<Vec<ActiveProducer>>, ClientError> {
        let partitions = partitions.iter().map(|partition| (partition.clone(), ())).collect();
        self.call_leaders(partitions, producers_request, read_producers).await
    }
}

fn producers_request(partitions: &ByTopic<()>) -> DescribeProducersRequest {
    let topics = partitions.iter().map(|(name, partitions)| TopicRequest {
        name: name.clone(),
        partition_indexes: partitions.iter().map(|(partition, ())| *partition).collect(),
    });
    DescribeProducersRequest { topics: topics.collect() }
}

fn read_producers(response: DescribeProducersResponse) -> PartitionResults<Vec<ActiveProducer>> {
    let topics = response.topics.into_iter();
    let results = topics.flat_map(|topic| {
        topic.partitions.into_iter().map(move |partition| {
            let producers = partition.active_producers.iter().map(active_producer).collect();
            let answer = check_code(partition.error_code, partition.error_message).map(|()| producers);
            ((topic.name.clone(), partition.partition_index), answer)
        })
    });
    results.collect()
}

fn active_producer(state: &ProducerState) -> ActiveProducer {
    ActiveProducer {
        producer_id: state.producer_id,
        producer_epoch: state.producer_epoch,
        last_sequence: state.last_sequence,
        last_timestamp: state.last_timestamp,
        transaction_start_offset: Some(state.current_txn_start_offset).filter(|offset| *offset >= 0),
    }
}

//! Produce (0), versions 3 to 13. Acknowledgements follow the append, with `acks=all` in a cluster the ISR.
//! A single node answers consecutive requests together, so that their batches for a partition are one write.

// Appending what there is for one partition.
mod append;
// What requests have for which partition.
mod by_partition;
// Batches of transactions.
mod transaction;
// Batches that wait for the disk.
mod unflushed;
// Batches that wait for followers.
mod unreplicated;

use strait_broker_core::quota::QuotaKind;
use strait_wire::api_key::ApiKey;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceData,
    TopicProduceResponse,
};
use tokio::time::Instant;

use super::deadline_after;
use crate::api::response::HandlerResponse;
use crate::request::RequestContext;

use by_partition::{RecordsByPartition, ResponseSlot};
use unflushed::Unflushed;
use unreplicated::Unreplicated;

/// `acks=all`.
const ALL: i16 = -1;

/// A request while it is answered.
struct Pending<'a> {
    context: &'a RequestContext,
    acks: i16,
    transactional_id: Option<String>,
    responses: Vec<TopicProduceResponse>,
    unflushed: Unflushed,
    unreplicated: Unreplicated,
    deadline: Instant,
}

pub(crate) async fn handle(
    context: &RequestContext,
    request: ProduceRequest,
) -> HandlerResponse<ProduceResponse> {
    handle_all(vec![(context, request)]).await.pop().expect("one for one request")
}

/// Answers each as if it came alone, up to one that ends the connection.
pub(crate) async fn handle_all(
    mut requests: Vec<(&RequestContext, ProduceRequest)>,
) -> Vec<HandlerResponse<ProduceResponse>> {
    let mut answers = Vec::with_capacity(requests.len());
    while !requests.is_empty() && !matches!(answers.last(), Some(HandlerResponse::Close(_))) {
        // Only without acknowledgement an error ends the connection.
        let unacknowledged = requests.iter().position(|(_, request)| request.acks == 0);
        let behind = requests.split_off(unacknowledged.map_or(requests.len(), |place| place + 1));
        answers.extend(handle_together(requests).await);
        requests = behind;
    }
    answers
}

async fn handle_together(
    requests: Vec<(&RequestContext, ProduceRequest)>,
) -> Vec<HandlerResponse<ProduceResponse>> {
    let mut by_partition = RecordsByPartition::default();
    let requests = requests.into_iter().enumerate();
    let pending =
        requests.map(|(index, (context, request))| Pending::new(context, request, index, &mut by_partition));
    let mut pending: Vec<_> = pending.collect();
    let mut partitions = by_partition.into_partitions();
    if let Some(cluster) = pending.first().and_then(|request| request.context.node.cluster.as_ref()) {
        Box::pin(transaction::verify_all(cluster, &pending, &mut partitions)).await;
    }
    let mut appended = Vec::new();
    for (partition, records) in partitions {
        if append::append(&partition, records, &mut pending) {
            appended.push(partition);
        }
    }
    appended.iter().for_each(|partition| partition.wake());
    let mut answers = Vec::with_capacity(pending.len());
    for request in pending {
        answers.push(request.answered().await);
    }
    answers
}

impl<'a> Pending<'a> {
    /// Takes the records of a request that may be appended.
    fn new(
        context: &'a RequestContext,
        request: ProduceRequest,
        index: usize,
        by_partition: &mut RecordsByPartition,
    ) -> Self {
        let ProduceRequest { acks, transactional_id, topic_data, timeout_ms } = request;
        let all_failed = |error| move |data| all_failed(data, error);
        let responses = match acks {
            // Without permission for the transactional id all topics are refused.
            -1..=1 if !transaction::is_allowed(context, transactional_id.as_deref(), &topic_data) => {
                let error = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
                topic_data.into_iter().map(all_failed(error)).collect()
            }
            -1..=1 => {
                let topics = by_partition::without_repeats(topic_data).into_iter().enumerate();
                topics.map(|(topic, data)| by_partition.take(context, (index, topic), data)).collect()
            }
            _ => topic_data.into_iter().map(all_failed(ErrorCode::INVALID_REQUIRED_ACKS)).collect(),
        };
        Self {
            context,
            acks,
            transactional_id,
            responses,
            unflushed: Unflushed::default(),
            unreplicated: Unreplicated::default(),
            deadline: deadline_after(timeout_ms),
        }
    }

    fn answer(&mut self, slot: ResponseSlot) -> &mut PartitionProduceResponse {
        &mut self.responses[slot.topic].partition_responses[slot.partition]
    }

    /// Waits for the disk and for followers where that is due.
    async fn answered(self) -> HandlerResponse<ProduceResponse> {
        let Self { context, acks, mut responses, unflushed, unreplicated, deadline, .. } = self;
        unflushed.settle(&mut responses).await;
        unreplicated.settle(&mut responses, deadline).await;
        let partitions = responses.iter().flat_map(|topic| &topic.partition_responses);
        context.node.errors.count(ApiKey::PRODUCE.0, partitions.map(|partition| partition.error_code));
        let throttle_time_ms = context.used(QuotaKind::ProducerByteRate, context.request_bytes);
        if acks != 0 {
            let node_endpoints = unreplicated::name_leaders(context, &mut responses);
            return ProduceResponse { responses, throttle_time_ms, node_endpoints }.into();
        }
        // There is no response for an error, so the connection is closed: the client then refreshes its metadata.
        let mut partitions = responses.iter().flat_map(|topic| topic.partition_responses.iter());
        match partitions.find(|partition| partition.error_code != 0) {
            None => HandlerResponse::Nothing { throttle_ms: throttle_time_ms },
            Some(failed) => {
                let (client, error) = (&context.client_id, ErrorCode(failed.error_code));
                HandlerResponse::Close(format!(
                    "client id `{client}`: a Produce request with acks=0 failed: {error}"
                ))
            }
        }
    }
}

fn all_failed(data: TopicProduceData, error: ErrorCode) -> TopicProduceResponse {
    let refused = |partition: &PartitionProduceData| failed(partition.index, error);
    let partition_responses = data.partition_data.iter().map(refused).collect();
    TopicProduceResponse { name: data.name, topic_id: data.topic_id, partition_responses }
}

fn failed(index: i32, error: ErrorCode) -> PartitionProduceResponse {
    PartitionProduceResponse { index, error_code: error.0, base_offset: -1, ..Default::default() }
}

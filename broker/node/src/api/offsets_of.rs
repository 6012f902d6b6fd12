//! The rule that OffsetCommit, TxnOffsetCommit and OffsetDelete share: a group keeps offsets only for partitions that exist and
//! that the client may read. The other partitions of a request are refused one by one.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::{offset_commit, offset_delete, txn_offset_commit};

use crate::request::RequestContext;

/// A topic in one of these requests.
pub(super) trait RequestTopic {
    type Response;

    fn name(&self) -> &str;

    /// Removes the partitions whose index `is_refused` chooses, and returns those indexes.
    fn remove_partitions(&mut self, is_refused: impl Fn(i32) -> bool) -> Vec<i32>;

    fn indexes(&self) -> impl Iterator<Item = i32>;

    /// The response that refuses these partitions of the topic.
    fn refusal(&self, indexes: impl IntoIterator<Item = i32>, error: ErrorCode) -> Self::Response;

    /// Adds a refusal to the responses, in the entry of its topic if they have one.
    fn merge(responses: &mut Vec<Self::Response>, refusal: Self::Response);
}

macro_rules! request_topics {
    ($($api:ident: $topic:ident => $response:ident, $partition:ident;)*) => {$(
        impl RequestTopic for $api::$topic {
            type Response = $api::$response;

            fn name(&self) -> &str {
                &self.name
            }

            fn remove_partitions(&mut self, is_refused: impl Fn(i32) -> bool) -> Vec<i32> {
                let removed = self.partitions.extract_if(.., |partition| is_refused(partition.partition_index));
                removed.map(|partition| partition.partition_index).collect()
            }

            fn indexes(&self) -> impl Iterator<Item = i32> {
                self.partitions.iter().map(|partition| partition.partition_index)
            }

            #[allow(clippy::needless_update, reason = "only one of the responses has a topic id")]
            fn refusal(&self, indexes: impl IntoIterator<Item = i32>, error: ErrorCode) -> Self::Response {
                let refused = |partition_index| $api::$partition { partition_index, error_code: error.0 };
                let partitions = indexes.into_iter().map(refused).collect();
                $api::$response { name: self.name.clone(), partitions, ..Default::default() }
            }

            fn merge(responses: &mut Vec<Self::Response>, refusal: Self::Response) {
                match responses.iter_mut().find(|response| response.name == refusal.name) {
                    Some(response) => response.partitions.extend(refusal.partitions),
                    None => responses.push(refusal),
                }
            }
        }
    )*};
}

request_topics! {
    offset_commit: OffsetCommitRequestTopic => OffsetCommitResponseTopic, OffsetCommitResponsePartition;
    offset_delete: OffsetDeleteRequestTopic => OffsetDeleteResponseTopic, OffsetDeleteResponsePartition;
    txn_offset_commit: TxnOffsetCommitRequestTopic => TxnOffsetCommitResponseTopic, TxnOffsetCommitResponsePartition;
}

/// The responses for the partitions that were taken out of a request.
pub(super) struct Refusals<T: RequestTopic>(Vec<T::Response>);

impl<T: RequestTopic> Refusals<T> {
    /// Takes out the partitions that do not exist or that the client may not read, and the topics that have no others.
    pub(super) fn take(context: &RequestContext, topics: &mut Vec<T>) -> Self {
        let mut refusals = Vec::new();
        topics.retain_mut(|topic| {
            let (found, error) = match context.may(Operation::Read, ResourceType::Topic, topic.name()) {
                true => (context.node.topics.by_name(topic.name()), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                false => (None, ErrorCode::TOPIC_AUTHORIZATION_FAILED),
            };
            let refused = topic.remove_partitions(|index| {
                found.as_ref().is_none_or(|found| found.partition(index).is_none())
            });
            if !refused.is_empty() {
                refusals.push(topic.refusal(refused, error));
            }
            topic.indexes().next().is_some()
        });
        Self(refusals)
    }

    /// Adds them to the responses for the remaining partitions.
    pub(super) fn add_to(self, responses: &mut Vec<T::Response>) {
        self.0.into_iter().for_each(|refusal| T::merge(responses, refusal));
    }
}

/// The responses that refuse every partition with the same error.
pub(super) fn refuse_all<T: RequestTopic>(topics: &[T], error: ErrorCode) -> Vec<T::Response> {
    topics.iter().map(|topic| topic.refusal(topic.indexes(), error)).collect()
}

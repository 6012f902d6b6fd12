//! DeleteTopics (20), versions 1 to 6.

use std::time::Duration;

use strait_broker_core::acl::{Operation, ResourceType};
use strait_broker_core::topic_config::definitions::FILE_DELETE_DELAY_MS;
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::delete_topics::{
    DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
};

use super::mutation_quota::MutationQuota;
use crate::request::RequestContext;
use crate::state::node::Node;
use crate::state::topics::Topic;
use crate::system::threads::blocking;

/// First version whose clients know that a quota may refuse removals.
const STRICT_QUOTA: i16 = 5;

pub(crate) async fn handle(context: &RequestContext, request: DeleteTopicsRequest) -> DeleteTopicsResponse {
    let named = request.topic_names.into_iter().map(|name| (Some(name), Uuid::ZERO));
    let wanted = request.topics.into_iter().map(|DeleteTopicState { name, topic_id }| (name, topic_id));
    let mutations = MutationQuota::new(context, STRICT_QUOTA);
    let responses = named.chain(wanted).map(|(name, id)| delete(context, name, id, &mutations)).collect();
    DeleteTopicsResponse { throttle_time_ms: mutations.throttle_ms(), responses }
}

fn delete(
    context: &RequestContext,
    name: Option<String>,
    id: Uuid,
    mutations: &MutationQuota<'_>,
) -> DeletableTopicResult {
    let failed = |name: Option<String>, error: ErrorCode, error_message: Option<String>| {
        DeletableTopicResult { name, topic_id: id, error_code: error.0, error_message }
    };
    let refused = |name, error, message: String| failed(name, error, Some(message));
    if name.is_some() && !id.is_zero() {
        let message = "You may not specify both topic name and topic id.".to_owned();
        return refused(name, ErrorCode::INVALID_REQUEST, message);
    }
    let node = &context.node;
    let is_named = name.is_some();
    let (may_describe, may_delete) = match context.may_on_cluster(Operation::Delete) {
        true => (true, true),
        false => {
            let known = name.clone().or_else(|| node.topics.by_id(id).map(|topic| topic.name.clone()));
            let may = |operation| {
                known.as_deref().is_none_or(|known| context.may(operation, ResourceType::Topic, known))
            };
            (may(Operation::Describe), may(Operation::Delete))
        }
    };
    let denied = |name| {
        let message = "Topic authorization failed.".to_owned();
        refused(name, ErrorCode::TOPIC_AUTHORIZATION_FAILED, message)
    };
    // A client that may not describe the topic does not learn whether it exists.
    if !may_describe {
        return denied(name);
    }
    let found = name.as_deref().map_or_else(|| node.topics.by_id(id), |name| node.topics.by_name(name));
    let Some(topic) = found else {
        let error = match name {
            Some(_) => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            None => ErrorCode::UNKNOWN_TOPIC_ID,
        };
        return refused(name, error, "This server does not host this topic-partition.".to_owned());
    };
    if !may_delete {
        return match is_named {
            true => denied(name),
            false => denied(Some(topic.name.clone())),
        };
    }
    match blocking(|| node.controller.delete_topic(&topic, |partitions| mutations.ask(partitions))) {
        Ok(folders) => {
            node.remove_later(folders, delay(node, &topic));
            blocking(|| node.follow_coordinated_topics());
            node.groups.forget_offsets(&topic.name);
            let (name, topic_id) = (Some(topic.name.clone()), topic.id);
            DeletableTopicResult { name, topic_id, ..Default::default() }
        }
        Err(error) => failed(Some(topic.name.clone()), error.code(), error.message()),
    }
}

/// Fetches that are under way may still read the files.
fn delay(node: &Node, topic: &Topic) -> Duration {
    let delay = topic.configs.over(&node.settings.in_force()).number(FILE_DELETE_DELAY_MS);
    Duration::from_millis(u64::try_from(delay).unwrap_or_default())
}

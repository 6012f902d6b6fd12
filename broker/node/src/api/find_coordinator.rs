//! FindCoordinator (10), versions 0 to 6: a single node coordinates everything but share groups, which it does not have. In
//! a cluster the leader of the key's partition does.

use strait_broker_core::acl::{Operation, ResourceType};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};

use super::topology;
use crate::request::RequestContext;
use crate::state::topics::{GROUP_TOPIC, TRANSACTION_TOPIC};

const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
/// First version with several keys.
const BATCHED: i16 = 4;

pub(crate) async fn handle(
    context: &RequestContext,
    request: FindCoordinatorRequest,
) -> FindCoordinatorResponse {
    let keys = if context.version < BATCHED { vec![request.key] } else { request.coordinator_keys };
    let mut coordinators: Vec<Coordinator> =
        keys.into_iter().map(|key| coordinator(context, request.key_type, key)).collect();
    if context.version >= BATCHED {
        return FindCoordinatorResponse { coordinators, ..Default::default() };
    }
    let Some(only) = coordinators.pop() else { return FindCoordinatorResponse::default() };
    FindCoordinatorResponse {
        error_code: only.error_code,
        error_message: only.error_message,
        node_id: only.node_id,
        host: only.host,
        port: only.port,
        ..Default::default()
    }
}

/// The first request for a group creates the topic of groups. There is no coordinator while the group's partition can't be
/// read.
fn started(context: &RequestContext, group: &str) -> Result<(), ErrorCode> {
    context.node.groups.ensure_started(&context.node.controller)?;
    let found = context.node.groups.shard(group).and_then(|shard| shard.look(|_| ()));
    found.map_err(|_| ErrorCode::COORDINATOR_NOT_AVAILABLE)
}

/// The same for a transactional id and the topic of transactions.
fn transactions_started(context: &RequestContext, transactional_id: &str) -> Result<(), ErrorCode> {
    context.node.transactions.ensure_started(&context.node.controller)?;
    let found = context.node.transactions.shard(transactional_id).and_then(|shard| shard.look(|_| ()));
    found.map_err(|_| ErrorCode::COORDINATOR_NOT_AVAILABLE)
}

/// The id of the coordinator of a key in one of the two topics.
fn leader(context: &RequestContext, topic: &str, key: &str) -> Result<i32, ErrorCode> {
    match &context.node.cluster {
        Some(cluster) => {
            context.node.coordinator_partitions(cluster, topic)?;
            cluster.coordinator(topic, key).ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE)
        }
        None if topic == GROUP_TOPIC => started(context, key).map(|()| context.node.id),
        None => transactions_started(context, key).map(|()| context.node.id),
    }
}

fn coordinator(context: &RequestContext, key_type: i8, key: String) -> Coordinator {
    let id = match key_type {
        GROUP if !context.may(Operation::Describe, ResourceType::Group, &key) => {
            Err(ErrorCode::GROUP_AUTHORIZATION_FAILED)
        }
        GROUP => leader(context, GROUP_TOPIC, &key),
        TRANSACTION if !context.may(Operation::Describe, ResourceType::TransactionalId, &key) => {
            Err(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        }
        TRANSACTION if !key.is_empty() => leader(context, TRANSACTION_TOPIC, &key),
        _ => Err(ErrorCode::INVALID_REQUEST),
    };
    let broker = |id| topology::brokers(context, false).into_iter().find(|broker| broker.broker_id == id);
    match id.and_then(|id| broker(id).ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE)) {
        Ok(broker) => {
            let (node_id, host, port) = (broker.broker_id, broker.host, broker.port);
            Coordinator { key, node_id, host, port, error_code: 0, error_message: None }
        }
        Err(error) => Coordinator { key, error_code: error.0, node_id: -1, port: -1, ..Default::default() },
    }
}

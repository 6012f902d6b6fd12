//! Metadata (3), versions 0 to 13. Missing topics are created where client and broker allow it.

use std::sync::Arc;

use strait_broker_core::acl::{Operation, ResourceType};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseBroker,
    MetadataResponsePartition, MetadataResponseTopic,
};

use super::mutation_quota::MutationQuota;
use super::topology;
use crate::request::{NOT_ASKED, RequestContext};
use crate::settings::broker_keys;
use crate::state::cluster::Cluster;
use crate::state::controller::{ChangeError, is_legal_name};
use crate::state::node::Node;
use crate::state::topics::{Topic, is_internal};
use crate::system::threads::blocking;

const DENIED: ErrorCode = ErrorCode::TOPIC_AUTHORIZATION_FAILED;

/// First version whose clients know `LISTENER_NOT_FOUND`.
const KNOWS_LISTENERS: i16 = 6;
/// First version that can send a client back to its bootstrap addresses (KIP-1102).
const REBOOTSTRAP: i16 = 13;

pub(crate) async fn handle(context: &RequestContext, request: MetadataRequest) -> MetadataResponse {
    let node = &context.node;
    if context.version >= REBOOTSTRAP && node.is_stopping() && node.cluster.is_none() {
        return MetadataResponse { error_code: ErrorCode::REBOOTSTRAP_REQUIRED.0, ..Default::default() };
    }
    let mut topics: Vec<_> = match request.topics {
        None => all(context),
        Some(topics) if topics.is_empty() && context.version == 0 => all(context),
        Some(topics) => {
            // Before version 4 a request always creates missing topics.
            let creates = request.allow_auto_topic_creation || context.version < 4;
            topics.into_iter().map(|wanted| one(context, wanted, creates)).collect()
        }
    };
    if request.include_topic_authorized_operations {
        for topic in topics.iter_mut().filter(|topic| topic.error_code != DENIED.0) {
            let name = topic.name.as_deref().unwrap_or_default();
            topic.topic_authorized_operations = context.operations(ResourceType::Topic, name);
        }
    }
    let is_sent_away = context.version >= REBOOTSTRAP && is_sent_away(context, &topics);
    let cluster_authorized_operations = match request.include_cluster_authorized_operations {
        true => context.cluster_operations(),
        false => NOT_ASKED,
    };
    let brokers = topology::brokers(context, false);
    let controller_id = topology::controller_id(context, &brokers);
    let brokers = brokers.into_iter().map(|broker| MetadataResponseBroker {
        node_id: broker.broker_id,
        host: broker.host,
        port: broker.port,
        rack: broker.rack,
    });
    MetadataResponse {
        brokers: brokers.collect(),
        cluster_id: Some(node.cluster_id.clone()),
        controller_id,
        topics,
        cluster_authorized_operations,
        // What else is in the response is for clients that do not bootstrap again (`metadata.recovery.strategy=none`).
        error_code: if is_sent_away { ErrorCode::REBOOTSTRAP_REQUIRED.0 } else { 0 },
        ..Default::default()
    }
}

/// Whether this client works at another cluster: all topics in its response are there. One that uses others here as well stays,
/// since it can only be at one cluster.
fn is_sent_away(context: &RequestContext, topics: &[MetadataResponseTopic]) -> bool {
    let existing = topics.iter().filter(|topic| topic.error_code == 0 && !topic.is_internal);
    let mut names = existing.filter_map(|topic| topic.name.as_deref()).peekable();
    let is_moved =
        |name| context.node.topics.by_name(name).is_some_and(|topic| context.is_sent_away_from(&topic));
    names.peek().is_some() && names.all(is_moved)
}

/// Topics that the client may not describe are not even named.
fn all(context: &RequestContext) -> Vec<MetadataResponseTopic> {
    let topics = context.node.topics.all();
    let shown = topics.iter().filter(|topic| may_describe(context, &topic.name));
    shown.map(|topic| described(context, topic)).collect()
}

fn may_describe(context: &RequestContext, topic: &str) -> bool {
    context.may(Operation::Describe, ResourceType::Topic, topic)
}

/// Whether a missing topic may be created.
fn may_create(context: &RequestContext, topic: &str) -> bool {
    context.may_on_cluster(Operation::Create) || context.may(Operation::Create, ResourceType::Topic, topic)
}

fn one(context: &RequestContext, wanted: MetadataRequestTopic, creates: bool) -> MetadataResponseTopic {
    let node = &context.node;
    let Some(name) = wanted.name else { return by_id(context, wanted.topic_id) };
    if !may_describe(context, &name) {
        // A topic that the client may not describe looks like any other.
        return MetadataResponseTopic { is_internal: false, ..missing(Some(name), Uuid::ZERO, DENIED) };
    }
    if let Some(topic) = node.topics.by_name(&name) {
        return described(context, &topic);
    }
    if !is_legal_name(&name) {
        return missing(Some(name), Uuid::ZERO, ErrorCode::INVALID_TOPIC_EXCEPTION);
    }
    let creates = creates && node.settings.flag(broker_keys::AUTO_CREATE_TOPICS_ENABLE);
    if creates && !may_create(context, &name) {
        return missing(Some(name), Uuid::ZERO, DENIED);
    }
    match if creates { created(context, &name) } else { Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) } {
        Ok(topic) => described(context, &topic),
        Err(error) => missing(Some(name), Uuid::ZERO, error),
    }
}

fn by_id(context: &RequestContext, id: Uuid) -> MetadataResponseTopic {
    match context.node.topics.by_id(id) {
        Some(topic) if !may_describe(context, &topic.name) => missing(None, id, DENIED),
        Some(topic) => described(context, &topic),
        None => missing(None, id, ErrorCode::UNKNOWN_TOPIC_ID),
    }
}

fn created(context: &RequestContext, name: &str) -> Result<Arc<Topic>, ErrorCode> {
    let node = &context.node;
    let (wanted, mutations) = (node.controller.internal(name), MutationQuota::new(context, 0));
    if let Some(cluster) = &node.cluster {
        cluster.create_topic(wanted, Some(context.sender()));
        return Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    }
    match blocking(|| node.controller.create_topic(wanted, false, |partitions| mutations.ask(partitions))) {
        Ok(_) | Err(ChangeError::TopicExists { .. }) => {
            node.topics.by_name(name).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
        }
        // As in Kafka, the client retries until the topic exists.
        Err(ChangeError::Throttled | ChangeError::MetadataTopic) => {
            Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
        }
        Err(error) => {
            tracing::warn!(topic = name, %error, "failed to create the topic automatically");
            Err(error.code())
        }
    }
}

fn missing(name: Option<String>, topic_id: Uuid, error: ErrorCode) -> MetadataResponseTopic {
    let is_internal = name.as_deref().is_some_and(is_internal);
    MetadataResponseTopic { error_code: error.0, name, topic_id, is_internal, ..Default::default() }
}

fn described(context: &RequestContext, topic: &Topic) -> MetadataResponseTopic {
    let partitions = match &context.node.cluster {
        Some(cluster) => cluster_partitions(context, cluster, topic),
        None => own_partitions(&context.node, topic),
    };
    // The newest image has deleted it.
    if partitions.is_empty() {
        return missing(Some(topic.name.clone()), Uuid::ZERO, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    }
    MetadataResponseTopic {
        name: Some(topic.name.clone()),
        topic_id: topic.id,
        is_internal: topic.is_internal(),
        partitions,
        ..Default::default()
    }
}

fn cluster_partitions(
    context: &RequestContext,
    cluster: &Cluster,
    topic: &Topic,
) -> Vec<MetadataResponsePartition> {
    let image = cluster.image();
    let partitions =
        topology::partitions(context, &image, (topic.id, 0)).map(|partition| MetadataResponsePartition {
            partition_index: partition.partition_index,
            error_code: match ErrorCode(partition.error_code) {
                ErrorCode::LISTENER_NOT_FOUND if context.version < KNOWS_LISTENERS => {
                    ErrorCode::LEADER_NOT_AVAILABLE.0
                }
                code => code.0,
            },
            leader_id: partition.leader_id,
            leader_epoch: partition.leader_epoch,
            replica_nodes: partition.replica_nodes,
            isr_nodes: partition.isr_nodes,
            offline_replicas: partition.offline_replicas,
        });
    partitions.collect()
}

fn own_partitions(node: &Node, topic: &Topic) -> Vec<MetadataResponsePartition> {
    let partitions = topic.partitions.iter().map(|partition| MetadataResponsePartition {
        partition_index: partition.index,
        error_code: if partition.is_offline { ErrorCode::LEADER_NOT_AVAILABLE.0 } else { 0 },
        leader_id: if partition.is_offline { -1 } else { node.id },
        leader_epoch: partition.leader_epoch(),
        replica_nodes: vec![node.id],
        isr_nodes: vec![node.id],
        offline_replicas: if partition.is_offline { vec![node.id] } else { Vec::new() },
    });
    partitions.collect()
}

//! Brokers, leaders and replicas as a client sees them from its listener (`KRaftMetadataCache`).

use strait_broker_core::metadata::{ClusterImage, PartitionRegistration};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::describe_cluster::DescribeClusterBroker;
use strait_wire::message::describe_topic_partitions::DescribeTopicPartitionsResponsePartition;

use crate::request::RequestContext;
use crate::settings::broker_keys;

/// The brokers that have the client's listener.
pub(super) fn brokers(context: &RequestContext, with_fenced: bool) -> Vec<DescribeClusterBroker> {
    let Some(cluster) = &context.node.cluster else {
        return vec![DescribeClusterBroker {
            broker_id: context.node.id,
            host: context.session.endpoint.host.clone(),
            port: context.session.endpoint.port.into(),
            rack: context.node.settings.given(broker_keys::BROKER_RACK).map(str::to_owned),
            is_fenced: false,
        }];
    };
    let image = cluster.image();
    let shown =
        image.brokers().values().filter(|broker| with_fenced || !broker.fenced).filter_map(|broker| {
            let endpoint = broker.endpoint(&context.session.listener)?;
            Some(DescribeClusterBroker {
                broker_id: broker.broker_id,
                host: endpoint.host.clone(),
                port: endpoint.port.into(),
                rack: broker.rack.clone(),
                is_fenced: broker.fenced,
            })
        });
    shown.collect()
}

/// Where clients send changes of metadata. Every broker forwards them, so it is this one unless it is fenced.
pub(super) fn controller_id(context: &RequestContext, brokers: &[DescribeClusterBroker]) -> i32 {
    let ids = brokers.iter().filter(|broker| !broker.is_fenced).map(|broker| broker.broker_id);
    ids.min_by_key(|id| *id != context.node.id).unwrap_or(-1)
}

/// The partitions of a topic in a cluster, from one index on.
pub(super) fn partitions<'a>(
    context: &'a RequestContext,
    image: &'a ClusterImage,
    (topic, from): (Uuid, i32),
) -> impl Iterator<Item = DescribeTopicPartitionsResponsePartition> + 'a {
    let partitions = image.topic(topic).into_iter().flat_map(move |topic| topic.partitions.range(from..));
    partitions.map(|(_, partition)| described(image, &context.session.listener, partition))
}

fn described(
    image: &ClusterImage,
    listener: &str,
    partition: &PartitionRegistration,
) -> DescribeTopicPartitionsResponsePartition {
    let reachable = |id| match image.broker(id).filter(|broker| !broker.fenced) {
        Some(broker) if broker.endpoint(listener).is_some() => ErrorCode::NONE,
        Some(_) => ErrorCode::LISTENER_NOT_FOUND,
        None => ErrorCode::LEADER_NOT_AVAILABLE,
    };
    let error = reachable(partition.leader);
    DescribeTopicPartitionsResponsePartition {
        error_code: error.0,
        partition_index: partition.partition_id,
        leader_id: if error == ErrorCode::NONE { partition.leader } else { -1 },
        leader_epoch: partition.leader_epoch,
        replica_nodes: partition.replicas.clone(),
        isr_nodes: partition.isr.clone(),
        eligible_leader_replicas: Some(partition.eligible_leader_replicas.clone().unwrap_or_default()),
        last_known_elr: Some(partition.last_known_elr.clone().unwrap_or_default()),
        offline_replicas: partition
            .replicas
            .iter()
            .copied()
            .filter(|id| reachable(*id) != ErrorCode::NONE)
            .collect(),
    }
}

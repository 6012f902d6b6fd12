//! Requests about brokers, topics and configs. A client that learned one real address would go around the gateway, and would stay at
//! the old cluster after a switch.

use strait_wire::error_code::ErrorCode;
use strait_wire::message::delete_topics::DeleteTopicsRequest;
use strait_wire::message::describe_cluster::DescribeClusterRequest;
use strait_wire::message::describe_configs::DescribeConfigsRequest;
use strait_wire::message::describe_quorum::DescribeQuorumRequest;
use strait_wire::message::describe_topic_partitions::DescribeTopicPartitionsRequest;
use strait_wire::message::find_coordinator::FindCoordinatorRequest;
use strait_wire::message::metadata::MetadataRequest;

use super::{Outcome, forward, pass};
use crate::request::Incoming;
use crate::session::Session;

/// The resource type of a broker's configs.
const BROKER: i8 = 4;
/// The configs of a broker that have its address, or those of its controllers.
const ADDRESS_CONFIGS: [&str; 7] = [
    "listeners",
    "advertised.listeners",
    "host.name",
    "advertised.host.name",
    "controller.quorum.voters",
    "controller.quorum.bootstrap.servers",
    "zookeeper.connect",
];

/// What clients get in place of their values.
const HIDDEN: &str = "(hidden by the gateway)";

/// Replaces a broker's address with the gateway's. Returns false if the gateway has no port for that broker.
pub(super) fn show_address(session: &Session, broker: i32, host: &mut String, port: &mut i32) -> bool {
    let shown = session.addresses.of(broker);
    let has_address = shown.is_some();
    (*host, *port) = shown.unwrap_or((String::new(), -1));
    has_address
}

/// In KRaft any broker forwards to the controller, so another one can stand in for one that has no port.
fn show_controller(controller: &mut i32, brokers: &[i32]) {
    if *controller >= 0 && !brokers.contains(controller) {
        *controller = brokers.first().copied().unwrap_or(-1);
    }
}

pub(super) fn metadata(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: MetadataRequest = incoming.body()?;
    request.topics.iter_mut().flatten().for_each(|topic| session.route.real_topic_id(&mut topic.topic_id));
    forward(incoming, &request, |response, session| {
        let route = &session.route;
        let is_hidden = |broker| broker >= 0 && session.addresses.of(broker).is_none();
        let hidden =
            Vec::from_iter(response.brokers.iter().map(|broker| broker.node_id).filter(|id| is_hidden(*id)));
        response
            .brokers
            .retain_mut(|broker| show_address(session, broker.node_id, &mut broker.host, &mut broker.port));
        show_controller(
            &mut response.controller_id,
            &Vec::from_iter(response.brokers.iter().map(|broker| broker.node_id)),
        );
        response.cluster_id.iter_mut().for_each(|id| route.show_cluster_id(id));
        for topic in &mut response.topics {
            route.show_topic_id(&mut topic.topic_id);
            for partition in &mut topic.partitions {
                route.show_epoch(&mut partition.leader_epoch);
                if hidden.contains(&partition.leader_id) {
                    (partition.leader_id, partition.error_code) = (-1, ErrorCode::LEADER_NOT_AVAILABLE.0);
                }
            }
        }
    })
}

pub(super) fn find_coordinator(incoming: &Incoming, _: &mut Session) -> Outcome {
    // From version 4 on, the response has only the list.
    let has_list = incoming.version() >= 4;
    pass::<FindCoordinatorRequest>(incoming, move |response, session| {
        let show = |broker: &mut i32, host: &mut String, port: &mut i32, error_code: &mut i16| {
            if !show_address(session, *broker, host, port) && *error_code == 0 {
                (*broker, *error_code) = (-1, ErrorCode::COORDINATOR_NOT_AVAILABLE.0);
            }
        };
        if !has_list {
            show(&mut response.node_id, &mut response.host, &mut response.port, &mut response.error_code);
        }
        for one in &mut response.coordinators {
            show(&mut one.node_id, &mut one.host, &mut one.port, &mut one.error_code);
        }
    })
}

pub(super) fn describe_cluster(incoming: &Incoming, _: &mut Session) -> Outcome {
    pass::<DescribeClusterRequest>(incoming, |response, session| {
        response
            .brokers
            .retain_mut(|broker| show_address(session, broker.broker_id, &mut broker.host, &mut broker.port));
        show_controller(
            &mut response.controller_id,
            &Vec::from_iter(response.brokers.iter().map(|broker| broker.broker_id)),
        );
        if response.error_code == 0 {
            session.route.show_cluster_id(&mut response.cluster_id);
        }
    })
}

pub(super) fn describe_configs(incoming: &Incoming, _: &mut Session) -> Outcome {
    pass::<DescribeConfigsRequest>(incoming, |response, _| {
        let configs = response
            .results
            .iter_mut()
            .filter(|result| result.resource_type == BROKER)
            .flat_map(|result| &mut result.configs);
        for config in
            configs.filter(|config| ADDRESS_CONFIGS.contains(&config.name.as_str()) && config.value.is_some())
        {
            let synonyms = config.synonyms.iter_mut().map(|synonym| &mut synonym.value);
            synonyms.chain([&mut config.value]).flatten().for_each(|value| HIDDEN.clone_into(value));
        }
    })
}

pub(super) fn describe_quorum(incoming: &Incoming, _: &mut Session) -> Outcome {
    pass::<DescribeQuorumRequest>(incoming, |response, _| {
        response.nodes.iter_mut().for_each(|node| node.listeners.clear());
    })
}

pub(super) fn describe_topic_partitions(incoming: &Incoming, _: &mut Session) -> Outcome {
    pass::<DescribeTopicPartitionsRequest>(incoming, |response, session| {
        for topic in &mut response.topics {
            session.route.show_topic_id(&mut topic.topic_id);
            topic
                .partitions
                .iter_mut()
                .for_each(|partition| session.route.show_epoch(&mut partition.leader_epoch));
        }
    })
}

pub(super) fn delete_topics(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: DeleteTopicsRequest = incoming.body()?;
    request.topics.iter_mut().for_each(|topic| session.route.real_topic_id(&mut topic.topic_id));
    forward(incoming, &request, |response, session| {
        response.responses.iter_mut().for_each(|topic| session.route.show_topic_id(&mut topic.topic_id));
    })
}

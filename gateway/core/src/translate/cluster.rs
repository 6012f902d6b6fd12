//! Where brokers and partitions are. A client that learned one real address would go around the gateway, and would stay at the old
//! cluster after a switch.

use std::collections::BTreeSet;

use strait_wire::error_code::ErrorCode;
use strait_wire::message::describe_cluster::DescribeClusterRequest;
use strait_wire::message::describe_quorum::DescribeQuorumRequest;
use strait_wire::message::describe_topic_partitions::DescribeTopicPartitionsRequest;
use strait_wire::message::find_coordinator::FindCoordinatorRequest;
use strait_wire::message::metadata::{MetadataRequest, MetadataResponseTopic};

use super::{Outcome, forward, pass};
use crate::request::Incoming;
use crate::session::Session;

/// In KRaft any broker forwards to the controller, so another one can stand in for one that has no port.
fn show_controller(session: &Session, controller: &mut i32, shown: &[i32]) {
    session.brokers.show(controller);
    if *controller >= 0 && !shown.contains(controller) {
        *controller = shown.first().copied().unwrap_or(-1);
    }
}

pub(super) fn metadata(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: MetadataRequest = incoming.body()?;
    request.topics.iter_mut().flatten().for_each(|topic| session.route.real_topic_id(&mut topic.topic_id));
    let asked = request.topics.as_deref().unwrap_or_default();
    let named = asked.iter().filter(|topic| session.own_topics.has(topic.name.as_deref()));
    let (is_listing, named) = (asked.is_empty(), BTreeSet::from_iter(named.map(|topic| topic.name.clone())));
    forward(incoming, &request, move |response, session| {
        response.topics.retain_mut(|topic| {
            let is_hidden = session.own_topics.has(topic.name.as_deref()) && !named.contains(&topic.name);
            if is_hidden {
                let (error_code, topic_id) = (ErrorCode::UNKNOWN_TOPIC_ID.0, topic.topic_id);
                *topic = MetadataResponseTopic { error_code, topic_id, name: None, ..Default::default() };
            }
            !(is_hidden && is_listing)
        });
        let (route, brokers) = (&session.route, &session.brokers);
        response
            .brokers
            .retain_mut(|one| brokers.show_address(&mut one.node_id, &mut one.host, &mut one.port));
        let shown = Vec::from_iter(response.brokers.iter().map(|broker| broker.node_id));
        show_controller(session, &mut response.controller_id, &shown);
        response.cluster_id.iter_mut().for_each(|id| route.show_cluster_id(id));
        for topic in &mut response.topics {
            route.show_topic_id(&mut topic.topic_id);
            for one in &mut topic.partitions {
                route.show_epoch(&mut one.leader_epoch);
                if one.leader_id >= 0 && !brokers.has_address(one.leader_id) {
                    (one.leader_id, one.error_code) = (-1, ErrorCode::LEADER_NOT_AVAILABLE.0);
                }
                let replicas = [&mut one.replica_nodes, &mut one.isr_nodes, &mut one.offline_replicas];
                replicas.into_iter().flatten().chain([&mut one.leader_id]).for_each(|id| brokers.show(id));
            }
        }
    })
}

pub(super) fn find_coordinator(incoming: &Incoming, _: &mut Session) -> Outcome {
    // From version 4 on, the response has only the list.
    let has_list = incoming.version() >= 4;
    pass::<FindCoordinatorRequest>(incoming, move |response, session| {
        let show = |broker: &mut i32, host: &mut String, port: &mut i32, error_code: &mut i16| {
            if !session.brokers.show_address(broker, host, port) && *error_code == 0 {
                *error_code = ErrorCode::COORDINATOR_NOT_AVAILABLE.0;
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
            .retain_mut(|one| session.brokers.show_address(&mut one.broker_id, &mut one.host, &mut one.port));
        let shown = Vec::from_iter(response.brokers.iter().map(|broker| broker.broker_id));
        show_controller(session, &mut response.controller_id, &shown);
        if response.error_code == 0 {
            session.route.show_cluster_id(&mut response.cluster_id);
        }
    })
}

pub(super) fn describe_quorum(incoming: &Incoming, _: &mut Session) -> Outcome {
    pass::<DescribeQuorumRequest>(incoming, |response, _| {
        response.nodes.iter_mut().for_each(|node| node.listeners.clear());
    })
}

pub(super) fn describe_topic_partitions(incoming: &Incoming, _: &mut Session) -> Outcome {
    let is_listing = incoming.body::<DescribeTopicPartitionsRequest>()?.topics.is_empty();
    pass::<DescribeTopicPartitionsRequest>(incoming, move |response, session| {
        response.topics.retain(|topic| !(is_listing && session.own_topics.has(topic.name.as_deref())));
        for topic in &mut response.topics {
            session.route.show_topic_id(&mut topic.topic_id);
            for one in &mut topic.partitions {
                session.route.show_epoch(&mut one.leader_epoch);
                let replicas = [&mut one.replica_nodes, &mut one.isr_nodes, &mut one.offline_replicas];
                let eligible = [&mut one.eligible_leader_replicas, &mut one.last_known_elr];
                let ids = replicas.into_iter().chain(eligible.into_iter().flatten()).flatten();
                ids.chain([&mut one.leader_id]).for_each(|id| session.brokers.show(id));
            }
        }
    })
}

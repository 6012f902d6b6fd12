//! Administrative requests that name topics or brokers by the ids that clients see.

use strait_wire::message::alter_configs::AlterConfigsRequest;
use strait_wire::message::alter_partition_reassignments::AlterPartitionReassignmentsRequest;
use strait_wire::message::create_partitions::CreatePartitionsRequest;
use strait_wire::message::create_topics::CreateTopicsRequest;
use strait_wire::message::delete_topics::DeleteTopicsRequest;
use strait_wire::message::describe_configs::{DescribeConfigsRequest, DescribeConfigsResponse};
use strait_wire::message::incremental_alter_configs::IncrementalAlterConfigsRequest;
use strait_wire::message::list_partition_reassignments::ListPartitionReassignmentsRequest;
use strait_wire::message::unregister_broker::UnregisterBrokerRequest;

use super::{Call, Outcome, forward, pass, reply};
use crate::kafka_3::described_configs_0;
use crate::request::{Incoming, framed};
use crate::session::{Action, Expected, Session};

/// The resource types of a broker's configs, and of its loggers.
const BROKER: i8 = 4;
const BROKER_LOGGER: i8 = 8;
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

/// Translates the name of a resource if that is a broker's id.
fn rename(resource_type: i8, name: &mut String, translate: impl FnOnce(&mut i32)) {
    if let (BROKER | BROKER_LOGGER, Ok(mut id)) = (resource_type, name.parse::<i32>()) {
        translate(&mut id);
        *name = id.to_string();
    }
}

fn real_resource(session: &Session, resource_type: i8, name: &mut String) {
    rename(resource_type, name, |id| session.brokers.real(id));
}

fn show_resource(session: &Session, resource_type: i8, name: &mut String) {
    rename(resource_type, name, |id| session.brokers.show(id));
}

pub(super) fn describe_configs(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: DescribeConfigsRequest = incoming.body()?;
    for one in &mut request.resources {
        real_resource(session, one.resource_type, &mut one.resource_name);
    }
    if incoming.version() > 0 {
        return forward(incoming, &request, show_configs);
    }
    let converted = incoming.at_version(1);
    let call = Call::of(&converted);
    let expected = Expected::new(move |frame, session| {
        let mut response = call.read::<DescribeConfigsRequest>(frame)?;
        show_configs(&mut response, session);
        Ok(reply(framed(described_configs_0(&response, call.correlation_id)?)))
    });
    Ok(Action::Forward(converted.with_body(&request)?, Some(expected)))
}

fn show_configs(response: &mut DescribeConfigsResponse, session: &mut Session) {
    for one in &mut response.results {
        show_resource(session, one.resource_type, &mut one.resource_name);
    }
    let of_brokers = response.results.iter_mut().filter(|result| result.resource_type == BROKER);
    let configs = of_brokers.flat_map(|result| &mut result.configs);
    for config in configs.filter(|one| ADDRESS_CONFIGS.contains(&one.name.as_str()) && one.value.is_some()) {
        let synonyms = config.synonyms.iter_mut().map(|synonym| &mut synonym.value);
        synonyms.chain([&mut config.value]).flatten().for_each(|value| HIDDEN.clone_into(value));
    }
}

/// Both requests have the same fields, but types of their own.
macro_rules! changing_configs {
    ($($function:ident: $request:ty,)+) => { $(
        pub(super) fn $function(incoming: &Incoming, session: &mut Session) -> Outcome {
            let mut request: $request = incoming.body()?;
            for one in &mut request.resources {
                real_resource(session, one.resource_type, &mut one.resource_name);
            }
            forward(incoming, &request, |response, session| {
                for one in &mut response.responses {
                    show_resource(session, one.resource_type, &mut one.resource_name);
                }
            })
        }
    )+ };
}

changing_configs! {
    alter_configs: AlterConfigsRequest,
    incremental_alter_configs: IncrementalAlterConfigsRequest,
}

pub(super) fn create_topics(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: CreateTopicsRequest = incoming.body()?;
    let assignments = request.topics.iter_mut().flat_map(|topic| &mut topic.assignments);
    assignments.flat_map(|one| &mut one.broker_ids).for_each(|id| session.brokers.real(id));
    forward(incoming, &request, |_, _| {})
}

pub(super) fn create_partitions(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: CreatePartitionsRequest = incoming.body()?;
    let assignments = request.topics.iter_mut().flat_map(|topic| topic.assignments.iter_mut().flatten());
    assignments.flat_map(|one| &mut one.broker_ids).for_each(|id| session.brokers.real(id));
    forward(incoming, &request, |_, _| {})
}

pub(super) fn delete_topics(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: DeleteTopicsRequest = incoming.body()?;
    request.topics.iter_mut().for_each(|topic| session.route.real_topic_id(&mut topic.topic_id));
    forward(incoming, &request, |response, session| {
        response.responses.iter_mut().for_each(|topic| session.route.show_topic_id(&mut topic.topic_id));
    })
}

pub(super) fn alter_reassignments(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: AlterPartitionReassignmentsRequest = incoming.body()?;
    let partitions = request.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
    partitions.flat_map(|one| one.replicas.iter_mut().flatten()).for_each(|id| session.brokers.real(id));
    forward(incoming, &request, |_, _| {})
}

pub(super) fn list_reassignments(incoming: &Incoming, _: &mut Session) -> Outcome {
    pass::<ListPartitionReassignmentsRequest>(incoming, |response, session| {
        for one in response.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
            let replicas = [&mut one.replicas, &mut one.adding_replicas, &mut one.removing_replicas];
            replicas.into_iter().flatten().for_each(|id| session.brokers.show(id));
        }
    })
}

pub(super) fn unregister_broker(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: UnregisterBrokerRequest = incoming.body()?;
    session.brokers.real(&mut request.broker_id);
    forward(incoming, &request, |_, _| {})
}

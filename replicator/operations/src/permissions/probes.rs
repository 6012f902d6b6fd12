//! Asks a broker what the principal may do, with requests that change nothing.
//!
//! Metadata reports the authorized operations of the cluster and of topics. For groups, the probe is a request that is certain to fail: a
//! broker authorizes it before it looks at anything else, so any other error proves the permission, even on a broker that is not the
//! coordinator.

use std::collections::BTreeSet;

use futures_util::{StreamExt, stream};
use strait_client::{Cluster, Connection, ConnectionError};
use strait_replicator_flow::denials::{NOT_REPORTED, TOO_OLD, authorized_operations};
use strait_replicator_flow::topic_names::{CURRENT, KNOWN, TopicNames};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::describe_acls::DescribeAclsRequest;
use strait_wire::message::describe_groups::DescribeGroupsRequest;
use strait_wire::message::heartbeat::HeartbeatRequest;

use super::comparison::{Access, Answers};
use super::needs::{Need, Operation, ResourceType};

const TOPICS_PER_REQUEST: usize = 1_000;
const PROBES_AT_ONCE: usize = 32;

/// One broker is enough, because it answers for the whole cluster.
pub(crate) async fn any_connection(cluster: &Cluster) -> Result<Connection, String> {
    cluster.any_broker().await.map_err(|error| error.to_string())
}

/// Whether the cluster has such a permission at all. A service without ACLs, such as MSK Serverless, may let nobody alter the cluster
/// or use its configs.
pub(crate) fn can_be_granted(need: &Need, connection: &Connection) -> bool {
    match need.resource_type {
        ResourceType::Cluster => {
            need.operation == Operation::Describe || connection.version_of::<DescribeAclsRequest>().is_ok()
        }
        ResourceType::Topic | ResourceType::Group => true,
    }
}

/// The names of Strait's own topics at the cluster. They are the current ones unless the broker shows others.
pub(crate) async fn own_topics(connection: &Connection) -> TopicNames {
    let answers =
        of_topics_and_cluster(connection, &KNOWN.map(|names| names.state)).await.unwrap_or_default();
    let exists = |names: &TopicNames| {
        let access = answers.get(&(ResourceType::Topic, names.state.to_owned()));
        matches!(access, Some(Access::Operations { exists: true, .. }))
    };
    KNOWN.into_iter().find(exists).unwrap_or(CURRENT)
}

/// The principal's access to the cluster and to each resource of `needs`.
pub(crate) async fn ask(connection: &Connection, needs: &[&Need]) -> Answers {
    let named = |wanted| {
        let of_type = needs.iter().filter(|need| need.resource_type == wanted);
        Vec::from_iter(BTreeSet::from_iter(of_type.map(|need| need.name.text.as_str())))
    };
    let topics = named(ResourceType::Topic);
    let mut answers = Answers::new();
    // Each request also asks about the cluster, so an empty one is needed only if there are no topics.
    for topics in topics.chunks(TOPICS_PER_REQUEST).chain(topics.is_empty().then_some(&[][..])) {
        match of_topics_and_cluster(connection, topics).await {
            Ok(found) => answers.extend(found),
            Err(reason) => {
                let asked = topics.iter().map(|name| (ResourceType::Topic, (*name).to_owned()));
                let asked = asked.chain([(ResourceType::Cluster, String::new())]);
                answers.extend(asked.map(|resource| (resource, Access::Unknown(reason.clone()))));
            }
        }
    }
    let probes = Vec::from_iter(named(ResourceType::Group).into_iter().map(|name| probe(connection, name)));
    answers.extend(stream::iter(probes).buffer_unordered(PROBES_AT_ONCE).collect::<Vec<_>>().await);
    answers
}

/// The access to a group.
async fn probe(connection: &Connection, name: &str) -> ((ResourceType, String), Access) {
    let access = of_group(connection, name).await.map_or_else(
        |error| Access::Unknown(error.to_string()),
        |bits| Access::Operations { bits, exists: false },
    );
    ((ResourceType::Group, name.to_owned()), access)
}

async fn of_topics_and_cluster(connection: &Connection, topics: &[&str]) -> Result<Answers, String> {
    let response = authorized_operations(connection, topics).await?;
    let access = |bits: i32, exists| match bits {
        NOT_REPORTED => Access::Unknown(TOO_OLD.to_owned()),
        0 => Access::Hidden,
        bits => Access::Operations { bits, exists },
    };
    let mut answers = Answers::from([(
        (ResourceType::Cluster, String::new()),
        access(response.cluster_authorized_operations, false),
    )]);
    for topic in response.topics {
        let found = match ErrorCode(topic.error_code) {
            ErrorCode::TOPIC_AUTHORIZATION_FAILED => Access::Hidden,
            code => access(topic.topic_authorized_operations, code != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
        };
        answers.insert((ResourceType::Topic, topic.name.unwrap_or_default()), found);
    }
    Ok(answers)
}

fn bit_unless_refused(operation: Operation, error_code: i16) -> i32 {
    if ErrorCode(error_code).is_authorization() { 0 } else { operation.bit() }
}

async fn of_group(connection: &Connection, group: &str) -> Result<i32, ConnectionError> {
    let describe =
        DescribeGroupsRequest { groups: vec![group.to_owned()], ..DescribeGroupsRequest::default() };
    let described = connection.call(&describe).await?.groups;
    // No member has this id.
    let heartbeat = HeartbeatRequest {
        group_id: group.to_owned(),
        generation_id: -1,
        member_id: "strait-check".to_owned(),
        group_instance_id: None,
    };
    let read = bit_unless_refused(Operation::Read, connection.call(&heartbeat).await?.error_code);
    Ok(read | described.first().map_or(0, |group| bit_unless_refused(Operation::Describe, group.error_code)))
}

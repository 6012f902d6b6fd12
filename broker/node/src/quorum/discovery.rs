//! Asks one node, a controller or a broker, for the active controller and for the cluster's id.

use strait_broker_core::metadata::LogPosition;
use strait_client::{ClientConfig, Connection};
use strait_wire::api_key::ApiKey;
use strait_wire::message::describe_cluster::DescribeClusterRequest;
use strait_wire::message::describe_quorum::{DescribeQuorumRequest, PartitionData, TopicData};
use strait_wire::message::fetch_snapshot::FetchSnapshotRequest;
use strait_wire::metadata_record::address;

use super::error::QuorumError;
use super::fetch::{Fetcher, METADATA_TOPIC};

/// `EndpointType`.
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

/// A controller that has confirmed that it leads.
#[derive(Clone, Debug)]
pub(super) struct Active {
    pub(super) id: i32,
    pub(super) address: String,
}

enum Answer {
    Leads(Active),
    /// The leader's addresses, one for each listener.
    Refers(Vec<String>),
}

fn is_controller(connection: &Connection) -> bool {
    connection.version_of::<FetchSnapshotRequest>().is_ok()
}

/// Asks `node`, and then the controller that it names, to which `controllers` says how to connect.
pub(super) async fn find_active(
    node: &Connection,
    controllers: &ClientConfig,
) -> Result<Active, QuorumError> {
    let answer = if is_controller(node) { ask_controller(node).await? } else { ask_broker(node).await? };
    let addresses = match answer {
        Answer::Leads(active) => return Ok(active),
        Answer::Refers(addresses) => addresses,
    };
    let mut failure = QuorumError::NoLeader { address: node.address().to_owned() };
    for address in addresses {
        match async { ask_controller(&Connection::open(controllers, &address).await?).await }.await {
            Ok(Answer::Leads(active)) => return Ok(active),
            Ok(Answer::Refers(_)) => {}
            Err(error) => failure = error,
        }
    }
    Err(failure)
}

/// Every controller answers a fetch of epoch 0 with the leader and its epoch. Only the leader accepts one of that epoch.
async fn ask_controller(connection: &Connection) -> Result<Answer, QuorumError> {
    if !is_controller(connection) {
        return Err(QuorumError::NoController { address: connection.address().to_owned() });
    }
    let mut fetcher = Fetcher::new();
    let (partition, endpoints) = fetcher.fetch(connection, LogPosition::default(), 0).await?;
    let leader = partition.current_leader;
    fetcher.leader_epoch = leader.leader_epoch;
    // Beyond the end, so that no records are sent.
    let (partition, _) =
        fetcher.fetch(connection, LogPosition { offset: i64::MAX, epoch: leader.leader_epoch }, 0).await?;
    Ok(match partition.error_code {
        0 => Answer::Leads(Active {
            id: partition.current_leader.leader_id,
            address: connection.address().to_owned(),
        }),
        _ => {
            Answer::Refers(endpoints.iter().map(|endpoint| address(&endpoint.host, endpoint.port)).collect())
        }
    })
}

async fn ask_broker(connection: &Connection) -> Result<Answer, QuorumError> {
    let topic =
        TopicData { topic_name: METADATA_TOPIC.to_owned(), partitions: vec![PartitionData::default()] };
    let response = connection.call(&DescribeQuorumRequest { topics: vec![topic] }).await?;
    QuorumError::check(connection.address(), ApiKey::DESCRIBE_QUORUM, response.error_code)?;
    let leader = response
        .topics
        .iter()
        .flat_map(|topic| &topic.partitions)
        .map(|partition| partition.leader_id)
        .next();
    let listeners =
        response.nodes.iter().filter(|node| Some(node.node_id) == leader).flat_map(|node| &node.listeners);
    Ok(Answer::Refers(listeners.map(|listener| address(&listener.host, listener.port.into())).collect()))
}

pub(super) async fn cluster_id(node: &Connection) -> Result<String, QuorumError> {
    let endpoint_type = if is_controller(node) { CONTROLLERS } else { BROKERS };
    let response = node.call(&DescribeClusterRequest { endpoint_type, ..Default::default() }).await?;
    QuorumError::check(node.address(), ApiKey::DESCRIBE_CLUSTER, response.error_code)?;
    Ok(response.cluster_id)
}

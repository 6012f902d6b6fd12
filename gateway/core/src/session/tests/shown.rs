//! Clients see one cluster, whichever brokers and topics stand behind it.

use strait_wire::message::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponse, DescribeConfigsResult,
};
use strait_wire::message::find_coordinator::{FindCoordinatorRequest, FindCoordinatorResponse};

use super::*;

const LARGE_ID: i32 = 1_685_982_883;

/// Clients know the broker with the large id as broker 2.
fn renumbered() -> Session {
    let session = session();
    session.brokers.renumber([(LARGE_ID, 2)].into(), &[LARGE_ID].into(), &[].into());
    session
}

#[test]
fn a_broker_has_its_shown_id_wherever_it_is_named() {
    let mut answer = metadata();
    (answer.brokers[0].node_id, answer.controller_id) = (LARGE_ID, LARGE_ID);
    let partition = &mut answer.topics[0].partitions[0];
    (partition.leader_id, partition.replica_nodes, partition.isr_nodes) =
        (LARGE_ID, vec![7, LARGE_ID], vec![LARGE_ID]);
    let shown = exchange(&mut renumbered(), &MetadataRequest::default(), 12, &answer).response;
    let (broker, partition) = (&shown.brokers[0], &shown.topics[0].partitions[0]);
    assert_eq!((broker.node_id, broker.port, shown.controller_id, partition.leader_id), (2, 9095, 2, 2));
    assert_eq!((&partition.replica_nodes[..], &partition.isr_nodes[..]), (&[7, 2][..], &[2][..]));

    let answer = FindCoordinatorResponse { node_id: LARGE_ID, ..Default::default() };
    let found = exchange(&mut renumbered(), &FindCoordinatorRequest::default(), 3, &answer).response;
    assert_eq!((found.node_id, found.port), (2, 9095));

    let mut answer = fetched("orders", ErrorCode::NOT_LEADER_OR_FOLLOWER, Vec::new());
    let partition = &mut answer.responses[0].partitions[0];
    (partition.current_leader.leader_id, partition.preferred_read_replica) = (LARGE_ID, LARGE_ID);
    let shown = exchange(&mut renumbered(), &fetch(-1), 17, &answer).response;
    let partition = &shown.responses[0].partitions[0];
    assert_eq!((partition.current_leader.leader_id, partition.preferred_read_replica), (2, 2));

    let mut answer = produced(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    answer.responses[0].partition_responses[0].current_leader.leader_id = LARGE_ID;
    let shown = exchange(&mut renumbered(), &produce(None, (-1, -1), -1), 13, &answer).response;
    assert_eq!(shown.responses[0].partition_responses[0].current_leader.leader_id, 2);
}

#[test]
fn the_configs_of_a_broker_are_described_by_its_shown_id_and_a_topic_keeps_its_name() {
    for (resource_type, real) in [(4, LARGE_ID.to_string()), (2, "2".to_owned())] {
        let resource = DescribeConfigsResource {
            resource_type,
            resource_name: "2".to_owned(),
            configuration_keys: None,
        };
        let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
        let result =
            DescribeConfigsResult { resource_type, resource_name: real.clone(), ..Default::default() };
        let answer = DescribeConfigsResponse { results: vec![result], ..Default::default() };
        let sent = exchange(&mut renumbered(), &request, 4, &answer);
        assert_eq!(sent.received.expect("forwarded").resources[0].resource_name, real);
        assert_eq!(sent.response.results[0].resource_name, "2");
    }
}

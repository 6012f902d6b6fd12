//! DescribeCluster (60), versions 0 to 2.

use strait_wire::error_code::ErrorCode;
use strait_wire::message::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};

use super::topology;
use crate::request::{NOT_ASKED, RequestContext};

const BROKERS: i8 = 1;

pub(crate) async fn handle(
    context: &RequestContext,
    request: DescribeClusterRequest,
) -> DescribeClusterResponse {
    if request.endpoint_type != BROKERS {
        return DescribeClusterResponse {
            error_code: ErrorCode::MISMATCHED_ENDPOINT_TYPE.0,
            error_message: Some(
                "The request was sent to a broker endpoint, but it asks for another endpoint type."
                    .to_owned(),
            ),
            ..Default::default()
        };
    }
    let brokers = topology::brokers(context, request.include_fenced_brokers);
    let cluster_authorized_operations = match request.include_cluster_authorized_operations {
        true => context.cluster_operations(),
        false => NOT_ASKED,
    };
    DescribeClusterResponse {
        cluster_authorized_operations,
        cluster_id: context.node.cluster_id.clone(),
        controller_id: topology::controller_id(context, &brokers),
        brokers,
        ..Default::default()
    }
}

//! In a cluster the controller answers requests that change metadata (`KafkaApis.forwardToController`).

use strait_wire::api_key::ApiKey;
use strait_wire::codec::Request;

use super::response::HandlerResponse;
use crate::request::RequestContext;
use crate::state::cluster::Cluster;

/// Whether requests of a key are forwarded unchanged. Changes of configs are checked here first.
pub(super) const fn is_forwarded(key: ApiKey) -> bool {
    matches!(
        key,
        ApiKey::CREATE_TOPICS
            | ApiKey::DELETE_TOPICS
            | ApiKey::CREATE_ACLS
            | ApiKey::DELETE_ACLS
            | ApiKey::CREATE_PARTITIONS
            | ApiKey::ELECT_LEADERS
            | ApiKey::ALTER_PARTITION_REASSIGNMENTS
            | ApiKey::LIST_PARTITION_REASSIGNMENTS
            | ApiKey::ALTER_CLIENT_QUOTAS
            | ApiKey::ALTER_USER_SCRAM_CREDENTIALS
            | ApiKey::DESCRIBE_QUORUM
            | ApiKey::UPDATE_FEATURES
            | ApiKey::UNREGISTER_BROKER
    )
}

/// The controller's response. Without one the connection is closed, and the client tries again at any broker.
pub(super) async fn handle<R: Request>(
    context: &RequestContext,
    cluster: &Cluster,
    request: R,
) -> HandlerResponse<R::Response> {
    match cluster.forward(&context.sender(), &request, context.version).await {
        Ok(response) => HandlerResponse::Response(response),
        Err(error) => HandlerResponse::Close(format!(
            "failed to forward the {} request to the controller: {error}",
            R::KEY
        )),
    }
}

//! The gateway of a flow's pair of clusters.

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use strait_http::Problem;
use strait_replicator_operations::failover::GatewayStatus;
use strait_replicator_operations::failover::operations::{FailoverOperations, OperationError};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(get_gateway))
}

/// Shows the instances of a pair's gateway, and their clients
///
/// The answer is what the daemon last read from the state topics, and is the same for both flows of a pair.
#[utoipa::path(
    get, path = "/v1/flows/{flow}/gateway", tag = "failover",
    responses(
        (status = 200, description = "The gateway.", body = GatewayStatus),
        (status = 404, description = "There is no such flow, or the daemon knows of no gateway instance (`gateway-not-found`)."),
        (status = 503, description = "The gateway's state is not known, because its records cannot be read."),
    )
)]
async fn get_gateway(
    State(operations): State<FailoverOperations>,
    Path(flow): Path<String>,
) -> Result<Json<GatewayStatus>, Problem> {
    match operations.gateway(&flow) {
        Ok(Some(gateway)) => Ok(Json(gateway)),
        Ok(None) => {
            let detail = format!(
                "as far as this daemon knows, no `strait gateway` serves the clusters of flow {flow}"
            );
            Err(Problem::new(StatusCode::NOT_FOUND, "gateway-not-found", "No such gateway", detail))
        }
        Err(OperationError::NoFlow(_)) => Err(Problem::not_found("flow", &flow)),
        Err(error) => Err(Problem::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "gateway-unknown",
            "The gateway's state is not known",
            error.to_string(),
        )),
    }
}

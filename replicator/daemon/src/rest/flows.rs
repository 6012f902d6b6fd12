//! `/v1/flows`: flows as a whole.

use axum::Json;
use axum::extract::{Path, State};
use serde::Serialize;
use strait_http::Problem;
use strait_replicator_flow::status::{DaemonStatus, FlowStatus};
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::{Sources, find_summary};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(list_flows)).routes(routes!(get_flow))
}

/// All flows of the configuration.
#[derive(Serialize, ToSchema)]
struct Flows {
    flows: Vec<FlowStatus>,
}

/// Lists all flows
#[utoipa::path(get, path = "/v1/flows", tag = "flows", responses((status = 200, description = "All flows.", body = Flows)))]
async fn list_flows(State(status): State<DaemonStatus>) -> Json<Flows> {
    Json(Flows { flows: status.summaries() })
}

/// Shows one flow
#[utoipa::path(get, path = "/v1/flows/{flow}", tag = "flows", responses((status = 200, description = "The flow.", body = FlowStatus)))]
async fn get_flow(
    State(status): State<DaemonStatus>,
    Path(flow): Path<String>,
) -> Result<Json<FlowStatus>, Problem> {
    find_summary(&status, &flow).map(Json)
}

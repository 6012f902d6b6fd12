//! Whether the topics are protected, and what to do next.

use axum::Json;
use axum::extract::State;
use strait_health::Health;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use crate::health::HealthSource;

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(get_protection))
}

/// Shows where clients work, which clusters have a current copy, and what to do next
#[utoipa::path(
    get,
    path = "/v1/health",
    tag = "failover",
    responses((status = 200, description = "The health of each set of topics, also if there are problems.", body = Health))
)]
async fn get_protection(State(source): State<HealthSource>) -> Json<Health> {
    Json(source.judge(&source.status.flows()))
}

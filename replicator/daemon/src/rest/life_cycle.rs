//! A flow that becomes a standby, and a cluster that is retired.

use axum::Json;
use axum::extract::{Path, Query, State};
use serde::Deserialize;
use strait_http::Problem;
use strait_replicator_operations::failover::Failover;
use strait_replicator_operations::failover::operations::{Conversion, Retirement};
use utoipa::IntoParams;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::{Asked, ChangeQuery, finished};
use crate::blocking::to_its_end;

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(convert_flow)).routes(routes!(retire_cluster))
}

/// Makes the target of a flow a standby
///
/// The flow then gives every topic its own name and offsets. The answer says which copies need a recopy for that, and which earlier ones
/// can be pruned once the new ones are complete.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/convert", tag = "flows", params(ChangeQuery),
    security(("token" = ["admin"])),
    responses(
        (status = 200, description = "The changed settings, and the cost for each topic.", body = Conversion),
        (status = 409, description = "Clients work at the target, or it has other topics of these names."),
        (status = 502, description = "A cluster refused or did not answer."),
    )
)]
async fn convert_flow(
    State(failover): State<Failover>,
    Path(flow): Path<String>,
    Asked(how): Asked,
) -> Result<Json<Conversion>, Problem> {
    finished(to_its_end(async move || failover.operations.convert(&flow, &how).await).await)
}

#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct RetireQuery {
    /// The alias of the cluster that becomes the standby instead.
    replace_with: Option<String>,
}

/// Retires a cluster at which no clients work
///
/// Its flows are deleted, and so are the topics, groups and ACLs that Strait has kept for them at the clusters that remain.
#[utoipa::path(
    post, path = "/v1/clusters/{alias}/retire", tag = "daemon", params(ChangeQuery, RetireQuery),
    security(("token" = ["admin"])),
    responses(
        (status = 200, description = "What was removed and created.", body = Retirement),
        (status = 409, description = "Clients may work at the cluster, a move is running, or no flow has used it."),
        (status = 502, description = "A cluster refused or did not answer; the request can be repeated."),
    )
)]
async fn retire_cluster(
    State(failover): State<Failover>,
    Path(alias): Path<String>,
    Query(RetireQuery { replace_with }): Query<RetireQuery>,
    Asked(how): Asked,
) -> Result<Json<Retirement>, Problem> {
    finished(
        to_its_end(async move || failover.operations.retire(&alias, replace_with.as_deref(), &how).await)
            .await,
    )
}

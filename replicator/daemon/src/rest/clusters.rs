//! The clusters that flows use, and the program itself.

use axum::Json;
use axum::extract::{Path, State};
use serde::Serialize;
use strait_http::Problem;
use strait_replicator_flow::status::{ClusterStatus, DaemonStatus};
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(get_version))
        .routes(routes!(list_clusters))
        .routes(routes!(get_cluster))
}

/// What runs, and since when.
#[derive(Serialize, ToSchema)]
struct Version {
    #[schema(example = "0.5.0")]
    version: &'static str,
    /// The commit that it was built from, where the build knows it.
    commit: Option<&'static str>,
    /// Milliseconds since 1970.
    started_at_ms: i64,
}

/// Shows the version of the daemon
#[utoipa::path(get, path = "/version", tag = "daemon", responses((status = 200, description = "The version.", body = Version)))]
async fn get_version(State(sources): State<Sources>) -> Json<Version> {
    let commit = strait_http::commit();
    Json(Version { version: env!("CARGO_PKG_VERSION"), commit, started_at_ms: sources.started_at_ms })
}

/// Clusters by alias.
#[derive(Serialize, ToSchema)]
struct Clusters {
    clusters: Vec<ClusterStatus>,
}

/// Lists the clusters of the configuration
#[utoipa::path(
    get, path = "/v1/clusters", tag = "daemon",
    responses((status = 200, description = "Clusters, as they answered last.", body = Clusters))
)]
async fn list_clusters(State(status): State<DaemonStatus>) -> Json<Clusters> {
    Json(Clusters { clusters: status.cluster_statuses() })
}

/// Shows one cluster
#[utoipa::path(
    get, path = "/v1/clusters/{alias}", tag = "daemon",
    responses((status = 200, description = "The cluster, as it answered last.", body = ClusterStatus))
)]
async fn get_cluster(
    State(status): State<DaemonStatus>,
    Path(alias): Path<String>,
) -> Result<Json<ClusterStatus>, Problem> {
    let found = status.cluster_statuses().into_iter().find(|cluster| cluster.alias == alias);
    found.map(Json).ok_or_else(|| Problem::not_found("cluster", &alias))
}

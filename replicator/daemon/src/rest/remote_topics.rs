//! Remote topics that are deleted: to copy a topic again, or because the source no longer has it.

use axum::Json;
use axum::extract::{Path, State};
use strait_http::Problem;
use strait_replicator_operations::control::{Control, ControlError, DeletedTopic};
use strait_replicator_operations::failover::Failover;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::{Asked, ChangeQuery, unchanged};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(recopy_topic)).routes(routes!(prune_topic))
}

async fn refuse_during_failover(
    control: &Control,
    failover: &Failover,
    id: &str,
    topic: Option<&str>,
) -> Result<(), Problem> {
    let flow = control.flow(id).ok_or_else(|| Problem::not_found("flow", id))?.flow;
    failover.operations.check_deletable(&flow, topic).await.map_err(|error| unchanged(&error))
}

/// Deletes a remote topic and copies the topic again
///
/// The new copy begins at the first record that the source still has. The answer comes when it has begun.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/recopy", tag = "topics", params(ChangeQuery),
    security(("token" = ["admin"])),
    responses(
        (status = 200, description = "The remote topic that was deleted.", body = DeletedTopic),
        (status = 409, description = "The flow does not run here, or the remote topic may hold other records."),
        (status = 502, description = "A cluster refused or did not answer; `detail` says how far the recopy got."),
    )
)]
async fn recopy_topic(
    State(control): State<Control>,
    State(failover): State<Failover>,
    Path((flow, topic)): Path<(String, String)>,
    Asked(how): Asked,
) -> Result<Json<DeletedTopic>, Problem> {
    refuse_during_failover(&control, &failover, &flow, Some(&topic)).await?;
    // A task of its own finishes all steps even if the caller hangs up.
    let recopied = tokio::spawn(async move { control.recopy(&flow, &topic, &how).await }).await;
    let recopied = recopied.unwrap_or_else(|error| Err(ControlError::Unfinished(error.to_string())));
    recopied.map(Json).map_err(|error| unchanged(&error))
}

/// Deletes the remote topic of a topic that the source no longer has
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/prune", tag = "topics", params(ChangeQuery),
    security(("token" = ["admin"])),
    responses(
        (status = 200, description = "The remote topic that was deleted.", body = DeletedTopic),
        (status = 409, description = "The source may still have the topic, or the remote topic may hold other records."),
        (status = 502, description = "A cluster refused or did not answer."),
    )
)]
async fn prune_topic(
    State(control): State<Control>,
    State(failover): State<Failover>,
    Path((flow, topic)): Path<(String, String)>,
    Asked(how): Asked,
) -> Result<Json<DeletedTopic>, Problem> {
    refuse_during_failover(&control, &failover, &flow, None).await?;
    control.prune(&flow, &topic, &how).await.map(Json).map_err(|error| unchanged(&error))
}

//! Remote topics that are deleted: to copy a topic again, or because the source no longer has it.

use axum::Json;
use axum::extract::{Path, Query, State};
use serde::Deserialize;
use strait_http::Problem;
use strait_replicator_operations::control::{Control, ControlError, DeletedTopic, How, Rescue};
use strait_replicator_operations::failover::Failover;
use strait_replicator_operations::failover::operations::Recopied;
use utoipa::IntoParams;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::{Asked, ChangeQuery, unchanged};
use crate::blocking::to_its_end;

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(recopy_topic))
        .routes(routes!(restore_topic))
        .routes(routes!(prune_topic))
}

#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct RecopyQuery {
    /// Deletes the records that only the remote topic has, instead of saving them.
    #[serde(default)]
    discard: bool,
}

/// Deletes a remote topic and copies the topic again
///
/// The records that only the remote topic has are first saved in another topic of the target. The new copy begins at the first record that
/// the source still has. The answer comes when it has begun, which takes as long as reading both topics.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/recopy", tag = "topics", params(ChangeQuery, RecopyQuery),
    security(("token" = ["admin"])),
    responses(
        (status = 200, description = "The remote topic that was deleted.", body = Recopied),
        (status = 409, description = "The flow does not run here, or others may be using the remote topic."),
        (status = 502, description = "A cluster refused or did not answer; `detail` says how far the recopy got."),
    )
)]
async fn recopy_topic(
    State(failover): State<Failover>,
    Path(topic): Path<(String, String)>,
    Query(RecopyQuery { discard }): Query<RecopyQuery>,
    Asked(how): Asked,
) -> Result<Json<Recopied>, Problem> {
    recopy(failover, topic, if discard { Rescue::Discard } else { Rescue::Save }, how).await
}

/// Gives the source the history that only the copy of a topic has
///
/// The records are produced behind those that the source has, and a deleted topic is created first. A recopy follows.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/restore", tag = "topics", params(ChangeQuery),
    security(("token" = ["admin"])),
    responses(
        (status = 200, description = "What was restored, and the remote topic that was deleted.", body = Recopied),
        (status = 409, description = "There is nothing to restore, applications use the topic, or a recopy is not allowed."),
        (status = 502, description = "A cluster refused or did not answer; `detail` says how far the restore got."),
    )
)]
async fn restore_topic(
    State(failover): State<Failover>,
    Path(topic): Path<(String, String)>,
    Asked(how): Asked,
) -> Result<Json<Recopied>, Problem> {
    recopy(failover, topic, Rescue::Restore, how).await
}

async fn recopy(
    failover: Failover,
    (flow, topic): (String, String),
    rescue: Rescue,
    how: How,
) -> Result<Json<Recopied>, Problem> {
    let recopied =
        to_its_end(async move || failover.operations.recopy(&flow, &topic, rescue, &how).await).await;
    let recopied =
        recopied.unwrap_or_else(|| Err(ControlError::Unfinished("the daemon is stopping".to_owned())));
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
    let found = control.flow(&flow).ok_or_else(|| Problem::not_found("flow", &flow))?.flow;
    failover.operations.check_deletable(&found, None).await.map_err(|error| unchanged(&error))?;
    control.prune(&flow, &topic, &how).await.map(Json).map_err(|error| unchanged(&error))
}

//! Remote topics that are deleted: to copy a topic again, or because the source no longer has it.

use axum::Json;
use axum::extract::{Path, Query, State};
use serde::Deserialize;
use strait_http::Problem;
use strait_replicator_operations::control::{How, Rescue};
use strait_replicator_operations::failover::Failover;
use strait_replicator_operations::failover::operations::Recopied;
use utoipa::IntoParams;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::{Asked, ChangeQuery, finished};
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
/// A deleted topic returns with its offsets and configs. If applications have written to it since, the history follows their records. A
/// recopy follows. Records that had no copy yet are lost.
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
    finished(to_its_end(async move || failover.operations.recopy(&flow, &topic, rescue, &how).await).await)
}

/// Deletes the remote topic of a topic that the source no longer has
///
/// If the topic is copied under another name now, this deletes its earlier copy with the ACLs that Strait has created for that copy. The records
/// that only this copy has are saved first.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/prune", tag = "topics", params(ChangeQuery),
    security(("token" = ["admin"])),
    responses(
        (status = 200, description = "The remote topic that was deleted.", body = Recopied),
        (status = 409, description = "The source may still have the topic, the new copy is incomplete, or the remote topic is in use."),
        (status = 502, description = "A cluster refused or did not answer."),
    )
)]
async fn prune_topic(
    State(failover): State<Failover>,
    Path((flow, topic)): Path<(String, String)>,
    Asked(how): Asked,
) -> Result<Json<Recopied>, Problem> {
    finished(to_its_end(async move || failover.operations.prune(&flow, &topic, &how).await).await)
}

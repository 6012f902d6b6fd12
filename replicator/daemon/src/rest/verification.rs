//! Both sides compared: verifications started, shown, paused and resumed.

use axum::Json;
use axum::extract::{Extension, Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use strait_failover::verification::{Difference, PartitionVerification, Scope, Verification};
use strait_http::{Caller, Problem};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_operations::failover::verification::{Verifications, VerifyError};
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::unchanged;

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(verify_flow))
        .routes(routes!(list_verifications))
        .routes(routes!(get_verification))
        .routes(routes!(pause_verification))
        .routes(routes!(resume_verification))
}

/// What is to be compared.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Verify {
    /// Names or patterns of topics of the source. Without it, all that the flow copies.
    topics: Option<Vec<String>>,
    /// Only records from this time on, milliseconds since 1970.
    #[schema(minimum = 0)]
    from_ms: Option<i64>,
    /// Only records before this time, milliseconds since 1970.
    #[schema(minimum = 0)]
    to_ms: Option<i64>,
    /// Share of the records to compare, such as 0.01. Without it, all.
    sample: Option<f64>,
    /// Which records are chosen for a sample. Without it, others each time.
    seed: Option<u32>,
    /// Most bytes a second to read from each side. Without it there is no limit, but a copy that is behind goes first.
    max_bytes_per_second: Option<u64>,
}

impl Verify {
    fn scope(self) -> Scope {
        Scope {
            topics: self.topics.unwrap_or_default(),
            from_ms: self.from_ms,
            to_ms: self.to_ms,
            sample: self.sample.unwrap_or(1.0),
            // Its lower bits are never the same.
            seed: self.seed.unwrap_or(unix_ms() as u32),
            max_bytes_per_second: self.max_bytes_per_second.unwrap_or_default(),
        }
    }
}

/// Verifications of a flow, the newest first.
#[derive(Debug, Serialize, ToSchema)]
struct VerificationList {
    verifications: Vec<Verification>,
}

/// A verification with all that it found.
#[derive(Debug, Serialize, ToSchema)]
struct VerificationDetails {
    #[serde(flatten)]
    verification: Verification,
    /// Records that are not the same at both sides: of each partition the first 100.
    differing_records: Vec<DifferingRecord>,
    /// What was compared of each partition, with counts and checksums by time.
    by_partition: Vec<PartitionVerification>,
}

/// A record that is not the same at both sides, or several one after the other.
#[derive(Debug, Serialize, ToSchema)]
struct DifferingRecord {
    topic: String,
    partition: i32,
    remote_topic: String,
    #[serde(flatten)]
    difference: Difference,
}

/// Compares both sides of a flow
///
/// The flow continues meanwhile. What it has not copied yet is not compared. One verification of a flow runs at a time.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/verify", tag = "flows",
    security(("token" = ["operator"])),
    request_body = Verify,
    responses(
        (status = 201, description = "The verification has started; the URL in `Location` shows its progress.", body = Verification),
        (status = 409, description = "Another verification of the flow is running."),
        (status = 502, description = "The target can't store it."),
    )
)]
async fn verify_flow(
    State(verifications): State<Verifications>,
    Path(flow): Path<String>,
    Extension(caller): Extension<Caller>,
    Json(verify): Json<Verify>,
) -> Result<Response, Problem> {
    let started = verifications.start(&flow, verify.scope(), caller.name).await.map_err(refused)?;
    let location = format!("/v1/flows/{flow}/verifications/{}", started.id);
    Ok((StatusCode::CREATED, [(header::LOCATION, location)], Json(started)).into_response())
}

/// Lists the last verifications of a flow
#[utoipa::path(
    get, path = "/v1/flows/{flow}/verifications", tag = "flows",
    responses((status = 200, description = "The last 10, the newest first.", body = VerificationList))
)]
async fn list_verifications(
    State(verifications): State<Verifications>,
    Path(flow): Path<String>,
) -> Result<Json<VerificationList>, Problem> {
    let verifications = verifications.list(&flow).map_err(refused)?;
    Ok(Json(VerificationList { verifications }))
}

/// Shows a verification and what it found
#[utoipa::path(
    get, path = "/v1/flows/{flow}/verifications/{verification}", tag = "flows",
    responses((status = 200, description = "The verification.", body = VerificationDetails))
)]
async fn get_verification(
    State(verifications): State<Verifications>,
    Path((flow, id)): Path<(String, String)>,
) -> Result<Json<VerificationDetails>, Problem> {
    let (verification, by_partition) = verifications.get(&flow, &id).map_err(refused)?;
    let differing = by_partition.iter().flat_map(|of| {
        of.tally.differences.named.iter().map(|difference| DifferingRecord {
            topic: of.topic.clone(),
            partition: of.partition,
            remote_topic: of.remote_topic.clone(),
            difference: *difference,
        })
    });
    let differing_records = differing.collect();
    Ok(Json(VerificationDetails { verification, differing_records, by_partition }))
}

/// Pauses a verification
#[utoipa::path(
    post, path = "/v1/flows/{flow}/verifications/{verification}/pause", tag = "flows",
    security(("token" = ["operator"])),
    responses(
        (status = 200, description = "The verification.", body = Verification),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn pause_verification(
    State(verifications): State<Verifications>,
    Path((flow, id)): Path<(String, String)>,
) -> Result<Json<Verification>, Problem> {
    verifications.set_paused(&flow, &id, true).await.map(Json).map_err(refused)
}

/// Resumes a verification where it was paused or failed
#[utoipa::path(
    post, path = "/v1/flows/{flow}/verifications/{verification}/resume", tag = "flows",
    security(("token" = ["operator"])),
    responses(
        (status = 200, description = "The verification.", body = Verification),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn resume_verification(
    State(verifications): State<Verifications>,
    Path((flow, id)): Path<(String, String)>,
) -> Result<Json<Verification>, Problem> {
    verifications.set_paused(&flow, &id, false).await.map(Json).map_err(refused)
}

fn refused(error: VerifyError) -> Problem {
    let (status, kind, title) = match &error {
        VerifyError::NoFlow(flow) => return Problem::not_found("flow", flow),
        VerifyError::NoVerification(id) => return Problem::not_found("verification", id),
        VerifyError::Control(error) => return unchanged(error),
        VerifyError::Scope(_) => {
            (StatusCode::UNPROCESSABLE_ENTITY, "value-not-allowed", "A value is not allowed")
        }
        VerifyError::Busy(_) => (StatusCode::CONFLICT, "verification-running", "A verification is running"),
        VerifyError::TooMuch => {
            (StatusCode::TOO_MANY_REQUESTS, "too-many-verifications", "Too many comparisons at once")
        }
        _ => (StatusCode::BAD_GATEWAY, "cluster-failed", "A cluster request failed"),
    };
    Problem::new(status, kind, title, error.to_string())
}

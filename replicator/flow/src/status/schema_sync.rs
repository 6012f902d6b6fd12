//! How far the schemas of a flow are copied.

use serde::Serialize;
use strum::IntoStaticStr;
use utoipa::ToSchema;

/// The state of a flow's schema sync.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, IntoStaticStr, ToSchema)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
#[non_exhaustive]
pub enum SchemasState {
    /// The flow copies no schemas.
    Off,
    /// This instance has not compared the registries yet.
    #[default]
    Waiting,
    Synced,
    /// The target cannot have some versions.
    Conflict,
    /// A registry does not answer, or refuses Strait.
    Failed,
}

impl SchemasState {
    /// The name in REST and metrics.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// What the last complete comparison of both registries found.
#[derive(Clone, Debug, Default, Serialize, ToSchema)]
#[non_exhaustive]
pub struct SchemasStatus {
    pub state: SchemasState,
    /// Why the last attempt failed.
    pub error: Option<String>,
    /// The alias of the cluster whose registry failed.
    pub failed_cluster: Option<String>,
    /// When the comparison began, in milliseconds since 1970. It covers the schemas of all older records. Null before the first one.
    pub at_ms: Option<i64>,
    /// The subjects that the flow copies; null before the first comparison.
    pub subjects: Option<usize>,
    /// Their versions that are at the target.
    pub synced: Option<usize>,
    /// Versions whose records cannot be read at the target.
    pub missing: Option<usize>,
    /// Versions that differ at the target although their records can be read there.
    pub differing: Option<usize>,
    /// The reasons for the first 100 of both kinds, the missing versions first.
    pub conflicts: Vec<String>,
    /// Versions that this process has written to the target.
    pub copied_total: u64,
}

//! How far the schemas of a flow are copied.

use serde::Serialize;
use strum::IntoStaticStr;
use utoipa::ToSchema;

/// The state of a flow's schema sync.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, IntoStaticStr, ToSchema)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum SchemasState {
    /// The flow copies no schemas.
    Off,
    /// This instance has not compared the registries yet.
    #[default]
    Waiting,
    Synced,
    /// The target cannot have some versions, or would decode some records with another schema.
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
pub struct SchemasStatus {
    pub state: SchemasState,
    /// Why the last attempt failed.
    pub error: Option<String>,
    /// The alias of the cluster whose registry failed.
    pub failed_cluster: Option<String>,
    /// The comparison covers the schemas of all records before this time, in milliseconds since 1970. Null before the first one.
    pub at_ms: Option<i64>,
    /// When it ended.
    pub ended_at_ms: Option<i64>,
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
    /// Versions that are not copied back, because the target had deleted them for good, or never had them, when its clients left.
    pub held_back: Option<usize>,
    /// The first 100 reasons why records would be decoded with another schema at the target, or with none.
    pub misread: Vec<String>,
    /// Topics whose newest record has not been examined for that yet.
    pub unsampled_topics: Option<usize>,
    /// The first 100 subjects whose settings differ at the target.
    pub different_settings: Vec<String>,
    /// Versions that this process has written to the target.
    pub copied_total: u64,
}

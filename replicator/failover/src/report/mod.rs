//! What an operation or a drill did, for people and programs.

// Of a drill.
mod drill;
// As Markdown.
mod markdown;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::drill::Measurements;
use crate::operation::{Operation, OperationState};
use crate::readiness::Readiness;
use crate::verification::VerificationResult;

pub use drill::{Drill, DrillStep};
pub use markdown::Summary;

/// Fields are only added while it stays the same.
pub const SCHEMA_VERSION: u32 = 1;

/// What the last drill of a flow found, as readiness needs it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DrillResult {
    /// Milliseconds since 1970.
    pub ended_at_ms: i64,
    /// Such as `rehearse`.
    pub mode: String,
    pub has_passed: bool,
    /// Why it did not pass.
    pub reasons: Vec<String>,
    /// Milliseconds by name: `canary`, `rpo`, `detection`, `catch_up`, `writes_open`, `first_record`, `groups_moved`.
    #[serde(default)]
    #[schema(value_type = std::collections::BTreeMap<String, i64>)]
    pub measured_ms: Measurements,
}

/// Records of a partition that the source took and the target never got.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UnsentPartition {
    pub topic: String,
    pub partition: i32,
    pub first_offset: i64,
    pub last_offset: i64,
    pub records: u64,
    /// Keys, values and headers.
    pub bytes: u64,
    /// Of the records' timestamps, milliseconds since 1970.
    pub first_timestamp_ms: i64,
    pub last_timestamp_ms: i64,
}

/// A group's offsets as the operation left them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupMove {
    pub group: String,
    /// As in the list of groups.
    pub state: String,
    pub reason: String,
    /// Records that it read on the side that it left and reads again; null where that is not known yet.
    pub replayed: Option<u64>,
    /// By topic and partition of the side that it left: the offset that was translated, next to read.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub offsets: BTreeMap<String, BTreeMap<i32, i64>>,
}

/// What an operation found and did.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Findings {
    /// Before the first step.
    pub readiness: Option<Readiness>,
    /// ACLs that deny writes on the side that was left, and that allow them on the other.
    pub denied_acls: usize,
    pub granted_acls: usize,
    /// No ACL could stop producers, so all clients were sent away when the side was closed.
    #[serde(default)]
    pub is_closed_to_consumers: bool,
    pub groups: Vec<GroupMove>,
    /// Of a drill: groups that had members before clients were moved.
    #[serde(default)]
    pub active_groups: Vec<String>,
    /// Of a drill: the slowest canary record through the flow.
    pub canary_ms: Option<i64>,
    /// Null while the source was not read.
    pub unsent: Option<Vec<UnsentPartition>>,
    pub verification: Option<VerificationResult>,
    /// What was not done, and why.
    pub not_covered: Vec<String>,
}

/// The report of an operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Report {
    pub schema_version: u32,
    pub strait_version: String,
    pub operation: Operation,
    pub findings: Findings,
}

impl Findings {
    /// Records that the source took and the target never got.
    pub fn unsent_records(&self) -> Option<u64> {
        self.unsent.as_ref().map(|partitions| partitions.iter().map(|partition| partition.records).sum())
    }

    /// Records that groups read again, as far as it is known of all of them.
    pub fn replayed_records(&self) -> Option<u64> {
        self.groups.iter().map(|group| group.replayed).sum()
    }
}

impl Report {
    pub fn new(strait_version: &str, operation: Operation, findings: Findings) -> Self {
        let strait_version = strait_version.to_owned();
        Self { schema_version: SCHEMA_VERSION, strait_version, operation, findings }
    }

    /// Why it did not end as it should.
    pub fn failures(&self) -> Vec<String> {
        let mut failures = Vec::new();
        match self.operation.state {
            OperationState::Done => {}
            OperationState::Aborted => {
                let because = self.operation.aborted_because.as_deref().unwrap_or("no reason was given");
                failures.push(format!("aborted: {because}"));
            }
            state => failures.push(format!("not ended: {}", state.as_str())),
        }
        if let Some(found) = self.findings.verification.filter(|found| found.differences > 0) {
            failures.push(format!("{} of {} records differ", found.differences, found.records));
        }
        failures
    }
}

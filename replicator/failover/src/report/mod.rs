//! What an operation or a drill did, for people and programs.

// Of a drill.
mod drill;
// In a few lines, for a flow's history.
mod entry;
// As Markdown.
mod markdown;
// Names without control characters.
mod printable;
// The RPO of a day, for a flow's history.
mod rpo_day;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use strait_replicator_core::group::GroupState;
use utoipa::ToSchema;

use crate::differences::Kind;
use crate::drill::Measurements;
use crate::operation::{Operation, OperationKind, OperationState, Step};
use crate::readiness::Readiness;
use crate::streams::application_of;
use crate::verification::VerificationResult;
use crate::{Offsets, Place};

pub use drill::{Drill, DrillStep};
pub use entry::{Entry, EntryKind};
pub use markdown::Summary;
pub use printable::{is_unprintable, printable};
pub use rpo_day::{RpoDay, RpoSummary};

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

/// Records of a partition that the source accepted and Strait had not yet copied.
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
    /// Records that it has not read and will not read; null where that is not known.
    #[serde(default)]
    pub skipped: Option<u64>,
    /// Records that it had read before a failover and that never reached the target; null where that is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_unsent: Option<u64>,
    /// By topic and partition of the side that it left: the offset that was translated, next to read.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub offsets: BTreeMap<String, BTreeMap<i32, i64>>,
}

impl GroupMove {
    /// None of its counts is known yet.
    pub fn new(
        group: &str,
        state: GroupState,
        reason: String,
        offsets: impl IntoIterator<Item = (Place, i64)>,
    ) -> Self {
        let mut by_topic = BTreeMap::<String, BTreeMap<i32, i64>>::new();
        for ((topic, partition), offset) in offsets {
            by_topic.entry(topic).or_default().insert(partition, offset);
        }
        Self {
            group: group.to_owned(),
            state: state.as_str().to_owned(),
            reason,
            replayed: None,
            skipped: None,
            read_unsent: None,
            offsets: by_topic,
        }
    }

    pub fn is_synced(&self) -> bool {
        self.state == GroupState::Synced.as_str()
    }

    pub fn has_offsets(&self, offsets: &Offsets) -> bool {
        let own = self
            .offsets
            .iter()
            .flat_map(|(topic, all)| all.iter().map(move |(partition, offset)| (topic, partition, offset)));
        own.eq(offsets.iter().map(|((topic, partition), offset)| (topic, partition, offset)))
    }
}

/// What became of the records of one partition of the side that clients left.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PartitionAccount {
    pub topic: String,
    pub partition: i32,
    /// The records below this offset are at the other side, except for `not_copied`.
    pub copied_until: i64,
    /// Where the partition ends; null if its cluster could not be asked.
    pub end_offset: Option<i64>,
    /// The first and last offset of each range that the ledger lists as lost, skipped or dropped.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Vec<i64>>)]
    pub not_copied: Vec<(i64, i64)>,
}

/// How an operation ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = OperationResult)]
pub enum Outcome {
    /// Every step was done, and everything that could be checked was checked.
    Passed,
    /// The operation ended, but it gave up a step or could not prove something. `findings.gaps` says what.
    #[default]
    Incomplete,
    /// It was aborted, or it found records that differ or are skipped.
    Failed,
}

impl Outcome {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Incomplete => "incomplete",
            Self::Failed => "failed",
        }
    }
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
    /// Null while the source was not read, or if it has lost records itself.
    pub unsent: Option<Vec<UnsentPartition>>,
    /// Further unsent records, which an earlier count has found and the source has removed since, by compaction or retention.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unsent_removed: Option<u64>,
    /// Of a promote: the records that an earlier failover had left at the target only, and to which `unsent` of the options was applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unsent_at_target: Option<u64>,
    pub verification: Option<VerificationResult>,
    /// What the operation cannot do or know, and why.
    pub not_covered: Vec<String>,
    /// What the operation should have done or proved, and did not. Any entry makes the result `incomplete`.
    #[serde(default)]
    pub gaps: Vec<String>,
    #[serde(default)]
    pub partitions: Vec<PartitionAccount>,
    /// The source returned without some of its records, so nobody can count those that were never copied.
    #[serde(default)]
    pub has_source_lost_records: bool,
}

/// The report of an operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Report {
    pub schema_version: u32,
    pub strait_version: String,
    #[serde(default)]
    pub result: Outcome,
    /// Of a failover: the ids of the Kafka Streams applications whose state may now be wrong.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub streams_applications: Vec<String>,
    pub operation: Operation,
    pub findings: Findings,
}

impl Findings {
    /// Records that the source accepted and Strait had not yet copied.
    pub fn unsent_records(&self) -> Option<u64> {
        self.unsent.as_ref().map(|partitions| partitions.iter().map(|partition| partition.records).sum())
    }

    /// Notes something that the operation cannot do or know, once.
    pub fn note(&mut self, text: String) {
        if !self.not_covered.contains(&text) {
            self.not_covered.push(text);
        }
    }

    /// Notes something that makes the result `incomplete`, once.
    pub fn note_gap(&mut self, text: String) {
        if !self.gaps.contains(&text) {
            self.gaps.push(text);
        }
    }

    /// The same for many texts, such as one for each group.
    pub fn note_gaps(&mut self, texts: impl IntoIterator<Item = String>) {
        let mut noted = BTreeSet::from_iter(self.gaps.iter().cloned());
        self.gaps.extend(texts.into_iter().filter(|text| noted.insert(text.clone())));
    }
}

impl Report {
    pub fn new(strait_version: &str, operation: Operation, findings: Findings) -> Self {
        let (strait_version, result, streams_applications) =
            (strait_version.to_owned(), Outcome::default(), Vec::new());
        Self {
            schema_version: SCHEMA_VERSION,
            strait_version,
            result,
            streams_applications,
            operation,
            findings,
        }
        .judged()
    }

    /// Works out `result` and `streams_applications`, which follow from the rest of the report.
    pub fn judged(self) -> Self {
        let result = match (self.failures().is_empty(), self.gaps().is_empty()) {
            (false, _) => Outcome::Failed,
            (true, false) => Outcome::Incomplete,
            (true, true) => Outcome::Passed,
        };
        Self { result, streams_applications: self.applications_in_doubt(), ..self }
    }

    /// A failover takes the changelogs and the offsets of an application from different moments, so its stores may count records twice
    /// or lack them. That holds even if no record was lost.
    fn applications_in_doubt(&self) -> Vec<String> {
        let Self { operation, findings, .. } = self;
        if (operation.kind, operation.state) != (OperationKind::Failover, OperationState::Done) {
            return Vec::new();
        }
        let groups = BTreeSet::from_iter(findings.groups.iter().map(|one| one.group.as_str()));
        let differences = findings.readiness.iter().flat_map(|readiness| &readiness.differences);
        let not_copied = differences
            .filter(|one| one.kind == Kind::Topic)
            .filter_map(|one| Some(one.name.split_once('/')?.1));
        let topics = findings.partitions.iter().map(|one| one.topic.as_str()).chain(not_copied);
        let applications = topics.filter_map(|topic| application_of(topic, |id| groups.contains(id)));
        BTreeSet::from_iter(applications).into_iter().map(str::to_owned).collect()
    }

    /// The sum over all groups, if it is known for each of them.
    pub fn sum_of_groups(&self, count: fn(&GroupMove) -> Option<u64>) -> Option<u64> {
        let steps = self.operation.steps.iter();
        let mut done = steps.filter(|begun| begun.ended_at_ms.is_some() && !begun.is_incomplete);
        // Without the source, an empty list does not show that there was no group.
        let has_listed_all = done.any(|begun| matches!(begun.step, Step::SyncGroups | Step::SyncGroupsBack));
        let groups = &self.findings.groups;
        (has_listed_all || !groups.is_empty()).then(|| groups.iter().map(count).sum()).flatten()
    }

    /// Why the result is `failed`.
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
        failures.extend(self.findings.groups.iter().filter_map(|group| {
            let skipped = group.skipped.filter(|skipped| *skipped > 0)?;
            Some(format!("group {} skips {skipped} records", group.group))
        }));
        failures
    }

    /// Why the result is `incomplete`.
    pub fn gaps(&self) -> Vec<String> {
        let given_up = self.operation.steps.iter().filter(|begun| begun.is_incomplete && !begun.is_undone);
        let given_up = given_up.map(|begun| format!("{} was given up: {}", begun.step.as_str(), begun.found));
        given_up.chain(self.findings.gaps.iter().cloned()).collect()
    }
}

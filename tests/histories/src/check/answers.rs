//! The parts of Strait's REST answers that the checker reads. They are declared here, as any client would declare them.

use std::time::{Duration, SystemTime};

use serde::Deserialize;

use crate::history::{MoveStep, Operation, Pair, Site};

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct FlowStatus {
    pub(crate) source: Site,
    pub(crate) target: Site,
    pub(crate) state: String,
    pub(crate) last_error: Option<String>,
    #[serde(default)]
    pub(crate) errors: Vec<FlowError>,
    pub(crate) inactive: Option<Inactive>,
    pub(crate) partition_count: u64,
    pub(crate) lag_records: Option<i64>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct FlowError {
    pub(crate) subject: String,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Inactive {
    pub(crate) is_failed_over: bool,
    pub(crate) next_step: String,
    pub(crate) lacks_copy: bool,
}

impl FlowStatus {
    pub(crate) fn pair(&self) -> Pair {
        Pair { source: self.source, target: self.target }
    }

    pub(crate) fn is_failed_over(&self) -> bool {
        self.inactive.as_ref().is_some_and(|inactive| inactive.is_failed_over)
    }

    /// Whether the flow is paused because clients work at its target.
    pub(crate) fn is_resting(&self) -> bool {
        self.inactive.is_some() && self.state == "paused"
    }

    /// The operation that the status asks for, unless that is only the way home.
    pub(crate) fn next_operation(&self) -> Option<(Operation, Pair)> {
        // If only some topics have moved, the flow is active and names the step in its error.
        let advice =
            self.inactive.as_ref().map(|inactive| &inactive.next_step).or(self.last_error.as_ref())?;
        let (command, pair) = (advice.split('`').nth(1)?, self.pair());
        let reverses =
            [format!("strait failover reverse {pair}"), format!("strait move {pair} --to {}", self.target)];
        reverses.iter().any(|reverse| reverse == command).then_some((Operation::Reverse, pair))
    }
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct PartitionStatus {
    pub(crate) topic: String,
    #[serde(default)]
    pub(crate) remote_topic: String,
    pub(crate) partition: i32,
    pub(crate) state: String,
    pub(crate) detail: String,
    pub(crate) position: Option<i64>,
    pub(crate) same_offsets: Option<SameOffsets>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct SameOffsets {
    #[serde(default)]
    pub(crate) shifted: Vec<serde::de::IgnoredAny>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct ActiveSide {
    /// `None` while neither side takes writes.
    pub(crate) cluster: Option<Site>,
    /// `source` or `target`.
    pub(crate) groups_side: String,
    pub(crate) groups_cluster: Site,
    pub(crate) moved_by: Option<String>,
    pub(crate) split_brain_at_ms: Option<i64>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Ledger {
    pub(crate) ledger: Vec<Loss>,
    /// What the audit has found.
    #[serde(default)]
    pub(crate) differences: Vec<Loss>,
}

/// An entry of a ledger, a difference, or records that a report counts as unsent.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Loss {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) first_offset: i64,
    pub(crate) last_offset: i64,
    /// Only in a ledger.
    pub(crate) reason: Option<String>,
    #[serde(default)]
    pub(crate) at_ms: i64,
    /// Nobody has accepted or repaired it yet.
    #[serde(default)]
    pub(crate) is_open: bool,
    /// Only in a report.
    pub(crate) records: Option<usize>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Readiness {
    pub(crate) checks: Vec<CheckResult>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct CheckResult {
    pub(crate) check: String,
    pub(crate) level: String,
    pub(crate) found: String,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Report {
    pub(crate) result: String,
    pub(crate) operation: ReportedOperation,
    pub(crate) findings: Findings,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct ReportedOperation {
    #[serde(default)]
    pub(crate) id: String,
    pub(crate) kind: Operation,
    pub(crate) flow: String,
    pub(crate) state: String,
    pub(crate) aborted_because: Option<String>,
    pub(crate) options: Options,
    steps: Vec<ReportedStep>,
}

impl ReportedOperation {
    pub(crate) fn has_ended(&self) -> bool {
        ["done", "aborted"].contains(&self.state.as_str())
    }

    /// The way back also has a step `close_source`, long before it concerns the gateway.
    pub(crate) fn has_reached(&self, step: MoveStep) -> bool {
        let mut later = self.steps.iter().skip_while(|one| !one.step.ends_with("_gateways"));
        later.any(|one| step.is_named(&one.step))
    }

    /// When the clients of a gateway changed clusters. If all instances have stopped, an operation has no steps for them.
    pub(crate) fn time_of_switch(&self) -> Option<(SystemTime, Option<SystemTime>)> {
        self.time_of(MoveStep::SwitchGateways)
            .or(self.time_of(MoveStep::OpenTarget).filter(|_| self.state == "done"))
    }

    /// When a step began, and when it ended.
    fn time_of(&self, step: MoveStep) -> Option<(SystemTime, Option<SystemTime>)> {
        let found = self.steps.iter().find(|one| step.is_named(&one.step))?;
        let time = |ms| SystemTime::UNIX_EPOCH + Duration::from_millis(ms);
        // A report rounds its times down.
        Some((time(found.started_at_ms), found.ended_at_ms.map(|ms| time(ms + 1))))
    }

    /// When a planned move began its last look at the groups of the side that clients have left.
    pub(crate) fn last_look_at_groups(&self) -> Option<SystemTime> {
        let last = self.steps.iter().find(|one| ["compare", "compare_back"].contains(&one.step.as_str()))?;
        Some(SystemTime::UNIX_EPOCH + Duration::from_millis(last.started_at_ms))
    }

    /// The earliest time at which a planned move can have read the groups for the last time before it sent consumers on.
    pub(crate) fn last_read_before_switch(&self) -> Option<SystemTime> {
        const LONGEST_ATTEMPT_MS: u64 = 1_000;
        let sync =
            self.steps.iter().find(|one| ["sync_groups", "sync_groups_back"].contains(&one.step.as_str()))?;
        let at_ms = sync.started_at_ms.max(sync.ended_at_ms?.saturating_sub(LONGEST_ATTEMPT_MS));
        Some(SystemTime::UNIX_EPOCH + Duration::from_millis(at_ms))
    }
}

#[derive(Clone, Debug, Deserialize)]
struct ReportedStep {
    step: String,
    started_at_ms: u64,
    ended_at_ms: Option<u64>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Options {
    pub(crate) unsent: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Findings {
    #[serde(default)]
    pub(crate) gaps: Vec<String>,
    #[serde(default)]
    pub(crate) not_covered: Vec<String>,
    #[serde(default)]
    pub(crate) groups: Vec<GroupMove>,
    #[serde(default)]
    pub(crate) has_source_lost_records: bool,
    /// `None` if Strait does not know them.
    pub(crate) unsent: Option<Vec<Loss>>,
    #[serde(default)]
    pub(crate) partitions: Vec<PartitionAccount>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct PartitionAccount {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) copied_until: i64,
    pub(crate) end_offset: Option<i64>,
    #[serde(default)]
    pub(crate) not_copied: Vec<(i64, i64)>,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct GroupMove {
    pub(crate) group: String,
    pub(crate) state: String,
    pub(crate) replayed: Option<usize>,
    pub(crate) skipped: Option<usize>,
}

impl Report {
    /// The result, with the reasons that the report gives for it.
    pub(crate) fn summary(&self) -> String {
        let reasons = self.operation.aborted_because.iter().chain(&self.findings.gaps);
        reasons.fold(self.result.clone(), |text, reason| format!("{text}; {reason}"))
    }
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Verification {
    pub(crate) id: String,
    pub(crate) state: String,
    pub(crate) is_complete: bool,
    pub(crate) differences: u64,
    pub(crate) differences_by_kind: serde_json::Value,
    #[serde(default)]
    pub(crate) differing_records: serde_json::Value,
}

/// The health of a set of topics.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Protection {
    pub(crate) source: Site,
    pub(crate) target: Site,
    pub(crate) topics: Option<Vec<String>>,
    pub(crate) verdict: String,
    pub(crate) producers_at: Option<Site>,
    pub(crate) problems: Vec<Problem>,
}

impl Protection {
    pub(crate) fn pair(&self) -> Pair {
        Pair { source: self.source, target: self.target }
    }
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Problem {
    pub(crate) code: String,
    pub(crate) message: String,
}

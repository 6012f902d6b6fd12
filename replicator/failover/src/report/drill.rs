//! The report of a drill.

use std::fmt::Write;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::markdown::{Summary, cell, seconds, time, verdict, write_list, write_readiness, write_summary};
use super::{DrillResult, Report, SCHEMA_VERSION};
use crate::drill::{DrillMode, Measurement, Measurements};
use crate::operation::{Operation, Step, StepRecord};
use crate::readiness::Readiness;

/// A part of a drill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DrillStep {
    pub name: String,
    pub has_passed: bool,
    pub took_ms: i64,
    /// What was found, with its figures.
    pub found: String,
}

/// What a drill found.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Drill {
    pub schema_version: u32,
    pub strait_version: String,
    /// A drill that moves clients has the id of its operation.
    pub id: String,
    pub flow: String,
    /// Such as `rehearse`.
    pub mode: String,
    pub requested_by: String,
    pub reason: String,
    /// Milliseconds since 1970.
    pub started_at_ms: i64,
    pub ended_at_ms: i64,
    pub steps: Vec<DrillStep>,
    /// Milliseconds by name: `canary`, `rpo`, `detection`, `catch_up`, `writes_open`, `first_record`, `groups_moved`.
    #[serde(default)]
    #[schema(value_type = std::collections::BTreeMap<String, i64>)]
    pub measured_ms: Measurements,
    pub readiness: Option<Readiness>,
    /// What the drill says nothing about.
    pub not_covered: Vec<String>,
}

impl Drill {
    /// A drill that begins, and has done nothing yet.
    pub fn new(flow: &str, mode: &str, now_ms: i64, strait_version: &str) -> Self {
        Self {
            schema_version: SCHEMA_VERSION,
            strait_version: strait_version.to_owned(),
            id: format!("{now_ms}-{mode}"),
            flow: flow.to_owned(),
            mode: mode.to_owned(),
            requested_by: String::new(),
            reason: String::new(),
            started_at_ms: now_ms,
            ended_at_ms: now_ms,
            steps: Vec::new(),
            measured_ms: Measurements::new(),
            readiness: None,
            not_covered: Vec::new(),
        }
    }

    /// The report of an operation that was a drill, and has ended.
    pub fn of_operation(report: &Report) -> Option<Self> {
        let (operation, findings) = (&report.operation, &report.findings);
        let (mode, ended_at_ms) = (DrillMode::of(operation)?, operation.ended_at_ms?);
        let step = |begun: &StepRecord| DrillStep {
            name: begun.step.as_str().to_owned(),
            has_passed: !begun.is_incomplete,
            took_ms: begun.ended_at_ms.unwrap_or(ended_at_ms) - begun.started_at_ms,
            found: begun.found.clone(),
        };
        let failure = |found| DrillStep {
            name: operation.kind.as_str().to_owned(),
            has_passed: false,
            took_ms: 0,
            found,
        };
        let ended = operation.steps.iter().filter(|begun| begun.ended_at_ms.is_some());
        let mut measured_ms = downtimes(operation);
        measured_ms.extend(findings.canary_ms.map(|ms| (Measurement::Canary, ms)));
        if findings.active_groups.is_empty() {
            measured_ms.remove(&Measurement::GroupsMoved);
        }
        Some(Self {
            id: operation.id.clone(),
            requested_by: operation.requested_by.clone(),
            reason: operation.reason.clone(),
            ended_at_ms,
            steps: ended
                .map(step)
                .chain(report.failures().into_iter().chain(findings.gaps.clone()).map(failure))
                .collect(),
            measured_ms,
            readiness: findings.readiness.clone(),
            not_covered: findings.not_covered.clone(),
            ..Self::new(&operation.flow, mode.as_str(), operation.started_at_ms, &report.strait_version)
        })
    }

    /// What readiness needs to know of it.
    pub fn result(&self) -> DrillResult {
        let failed = self.steps.iter().filter(|step| !step.has_passed);
        let reasons: Vec<String> = failed.map(|step| format!("{}: {}", step.name, step.found)).collect();
        let (ended_at_ms, mode) = (self.ended_at_ms, self.mode.clone());
        DrillResult {
            ended_at_ms,
            mode,
            has_passed: reasons.is_empty(),
            reasons,
            measured_ms: self.measured_ms.clone(),
        }
    }

    /// What a person reads first.
    pub fn summary(&self) -> Summary {
        let mut summary = vec![
            ("Result", verdict(&self.result().reasons)),
            ("Asked for by", self.requested_by.clone()),
            ("Reason", self.reason.clone()),
            ("Begun", time(self.started_at_ms)),
            ("Took", seconds(self.ended_at_ms - self.started_at_ms)),
        ];
        summary.extend(self.measured_ms.iter().map(|(what, ms)| (what.title(), seconds(*ms))));
        summary.push(("Strait", self.strait_version.clone()));
        summary
    }

    /// The report as a person reads it. Writing to a text does not fail.
    pub fn markdown(&self) -> String {
        let mut out = format!("# Drill `{}` of {}\n\n", cell(&self.mode), cell(&self.flow));
        write_summary(&mut out, &self.summary());
        let _ = writeln!(out, "\n## Steps\n\n| step | result | took | found |\n|---|---|---|---|");
        for step in &self.steps {
            let (name, result) = (cell(&step.name), if step.has_passed { "passed" } else { "failed" });
            let _ =
                writeln!(out, "| {name} | {result} | {} | {} |", seconds(step.took_ms), cell(&step.found));
        }
        if let Some(readiness) = &self.readiness {
            write_readiness(&mut out, readiness);
        }
        write_list(&mut out, "Not covered", &self.not_covered);
        out
    }
}

/// Times from when the side that clients leave began to be closed.
fn downtimes(operation: &Operation) -> Measurements {
    let closing = Some((operation.kind.leaves(), false));
    let closed = operation.steps.iter().find(|begun| begun.step.opens() == closing);
    let measured = |begun: &StepRecord| {
        let what = match begun.step {
            Step::OpenSource | Step::OpenTarget => Measurement::WritesOpen,
            Step::WriteCanary => Measurement::FirstRecord,
            Step::AwaitClients => Measurement::GroupsMoved,
            _ => return None,
        };
        Some((what, begun.ended_at_ms? - closed?.started_at_ms))
    };
    operation.steps.iter().filter(|begun| !begun.is_incomplete).filter_map(measured).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::{OperationKind, Options};
    use crate::reconcile::planned_steps;
    use crate::report::Findings;

    /// Each step takes a second.
    fn drilled(kind: OperationKind, given_up: Option<Step>) -> Drill {
        let mut operation =
            Operation { is_drill: true, ..Operation::new("a--b", kind, Options::default(), 0) };
        let mut now_ms = 0;
        for step in planned_steps(&operation) {
            operation.begin(step, now_ms);
            now_ms += 1_000;
            match given_up == Some(step) {
                true => operation.give_up(step, "too late".to_owned(), now_ms),
                false => operation.finish(step, String::new(), true, now_ms),
            }
        }
        operation.end(None, now_ms);
        let findings = Findings { active_groups: vec!["billing".to_owned()], ..Findings::default() };
        Drill::of_operation(&Report::new("0.1.0", operation, findings)).expect("a drill")
    }

    #[test]
    fn times_count_from_closing_the_side_that_clients_leave() {
        for (kind, mode, times) in [
            (OperationKind::Promote, "switchover", [4_000, 6_000, 7_000]),
            (OperationKind::Failover, "failover", [3_000, 4_000, 5_000]),
            (OperationKind::Failback, "failback", [4_000, 6_000, 7_000]),
        ] {
            let result = drilled(kind, None).result();
            assert_eq!((result.mode.as_str(), result.has_passed), (mode, true));
            assert_eq!(result.measured_ms.into_values().collect::<Vec<_>>(), times, "{mode}");
        }
    }

    #[test]
    fn clients_that_do_not_arrive_fail_a_drill() {
        let result = drilled(OperationKind::Promote, Some(Step::AwaitClients)).result();
        assert_eq!(result.reasons, ["await_clients: too late"]);
        assert!(!result.measured_ms.contains_key(&Measurement::GroupsMoved));
    }

    #[test]
    fn a_drill_passes_if_each_step_does() {
        let step = |name: &str, has_passed| DrillStep {
            name: name.to_owned(),
            has_passed,
            took_ms: 20,
            found: "a|b".to_owned(),
        };
        let mut drill = Drill::new("east--west", "rehearse", 5, "0.1.0");
        drill.steps = vec![step("target", true)];
        assert!(drill.result().has_passed);
        drill.steps.push(step("groups", false));
        assert_eq!(drill.result().reasons, ["groups: a|b"]);
        let text = drill.markdown();
        assert!(text.contains("- Result: failed: groups: a\\|b\n"), "{text}");
        assert!(text.contains("| target | passed | 20 ms | a\\|b |\n"), "{text}");
    }
}

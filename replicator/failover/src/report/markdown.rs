//! A report as Markdown, for tickets and post-mortems. Names from outside are text there too.

use std::fmt::Write;
use std::time::{Duration, UNIX_EPOCH};

use super::Report;
use crate::readiness::Readiness;

/// Groups and partitions in one table.
const MOST_ROWS: usize = 50;

/// The main facts of a report, each with its title. Those without a value are not shown.
pub type Summary = Vec<(&'static str, String)>;

impl Report {
    /// What a person reads first.
    pub fn summary(&self) -> Summary {
        let (operation, findings) = (&self.operation, &self.findings);
        let approved =
            operation.approved_by.as_deref().map_or_else(String::new, |by| format!(", approved by {by}"));
        vec![
            ("Result", verdict(&self.failures())),
            ("Asked for by", format!("{}{approved}", operation.requested_by)),
            ("Reason", operation.reason.clone()),
            ("Begun", time(operation.started_at_ms)),
            ("Ended", operation.ended_at_ms.map_or_else(|| "not yet".to_owned(), time)),
            (
                "Took",
                operation.ended_at_ms.map_or_else(String::new, |end| seconds(end - operation.started_at_ms)),
            ),
            ("Records that never reached the target", known(findings.unsent_records())),
            ("Records that groups read again", known(findings.replayed_records())),
            ("Strait", self.strait_version.clone()),
        ]
    }

    /// The report as a person reads it. Writing to a text does not fail.
    pub fn markdown(&self) -> String {
        let (operation, findings) = (&self.operation, &self.findings);
        let mut out = String::new();
        let _ = writeln!(out, "# {} of {}\n", title(operation.kind.as_str()), cell(&operation.flow));
        write_summary(&mut out, &self.summary());
        let _ = writeln!(out, "\n## Steps\n\n| begun | step | took | what was done |\n|---|---|---|---|");
        for step in &operation.steps {
            let took = step
                .ended_at_ms
                .map_or_else(|| "not ended".to_owned(), |end| seconds(end - step.started_at_ms));
            let undone = if step.is_undone { " (taken back)" } else { "" };
            let (name, found) = (step.step.as_str(), cell(&step.found));
            let _ = writeln!(out, "| {} | {name} | {took} | {found}{undone} |", time(step.started_at_ms));
        }
        if let Some(readiness) = &findings.readiness {
            write_readiness(&mut out, readiness);
        }
        if !findings.groups.is_empty() {
            let _ = writeln!(
                out,
                "\n## Consumer groups\n\n| group | state | read again | note |\n|---|---|---|---|"
            );
            for group in findings.groups.iter().take(MOST_ROWS) {
                let (name, reason) = (cell(&group.group), cell(&group.reason));
                let _ = writeln!(out, "| {name} | {} | {} | {reason} |", group.state, known(group.replayed));
            }
            write_rest(&mut out, findings.groups.len());
        }
        if let Some(unsent) = findings.unsent.as_ref().filter(|unsent| !unsent.is_empty()) {
            let head =
                "| topic | partition | offsets | records | bytes | written |\n|---|---|---|---|---|---|";
            let _ = writeln!(out, "\n## Records that never reached the target\n\n{head}");
            for one in unsent.iter().take(MOST_ROWS) {
                let offsets = format!("{} to {}", one.first_offset, one.last_offset);
                let written = format!("{} to {}", time(one.first_timestamp_ms), time(one.last_timestamp_ms));
                let (topic, partition) = (cell(&one.topic), one.partition);
                let _ = writeln!(
                    out,
                    "| {topic} | {partition} | {offsets} | {} | {} | {written} |",
                    one.records, one.bytes
                );
            }
            write_rest(&mut out, unsent.len());
        }
        write_list(&mut out, "Not covered", &findings.not_covered);
        out
    }
}

pub(super) fn verdict(failures: &[String]) -> String {
    if failures.is_empty() { "passed".to_owned() } else { format!("failed: {}", failures.join("; ")) }
}

pub(super) fn write_summary(out: &mut String, summary: &Summary) {
    for (name, value) in summary.iter().filter(|(_, value)| !value.is_empty()) {
        let _ = writeln!(out, "- {name}: {}", cell(value));
    }
}

pub(super) fn write_readiness(out: &mut String, readiness: &Readiness) {
    let _ = writeln!(out, "\n## Readiness before\n\n| check | result | found |\n|---|---|---|");
    for check in &readiness.checks {
        let level: &str = check.level.into();
        let _ = writeln!(out, "| {} | {level} | {} |", check.check.as_str(), cell(&check.found));
    }
}

/// A section with a line for each, if there are any.
pub(super) fn write_list(out: &mut String, title: &str, lines: &[String]) {
    if !lines.is_empty() {
        let _ = writeln!(out, "\n## {title}\n");
        lines.iter().for_each(|line| {
            let _ = writeln!(out, "- {}", cell(line));
        });
    }
}

fn write_rest(out: &mut String, count: usize) {
    if count > MOST_ROWS {
        let _ = writeln!(out, "\n{} more are in the JSON report.", count - MOST_ROWS);
    }
}

fn title(word: &str) -> String {
    let (first, rest) = word.split_at(word.len().min(1));
    first.to_uppercase() + rest
}

fn known(count: Option<u64>) -> String {
    count.map_or_else(|| "not known".to_owned(), |count| count.to_string())
}

pub(super) fn seconds(ms: i64) -> String {
    if ms < 1_000 { format!("{ms} ms") } else { format!("{:.1} s", ms as f64 / 1_000.0) }
}

/// A text that stays one cell, and text.
pub(super) fn cell(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '|' | '\\' | '`' | '*' | '_' | '[' | ']' | '<' | '>' | '#' | '&' | '~' | '!' => {
                out.extend(['\\', character])
            }
            character if character.is_control() => out.push(' '),
            character => out.push(character),
        }
    }
    out
}

/// Milliseconds since 1970 as RFC 3339 has them, in UTC.
pub(super) fn time(ms: i64) -> String {
    let since = Duration::from_millis(u64::try_from(ms).unwrap_or(0));
    humantime::format_rfc3339_millis(UNIX_EPOCH + since).to_string()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::operation::{Operation, OperationKind, OperationState, Options, Step, StepRecord};
    use crate::report::{Findings, GroupMove, UnsentPartition};

    #[test]
    fn a_report_has_its_figures_and_names_stay_text() {
        let step = StepRecord {
            step: Step::OpenTarget,
            started_at_ms: 0,
            ended_at_ms: Some(1_500),
            found: "2 ACLs".to_owned(),
            has_changed: true,
            is_undone: false,
            is_incomplete: false,
        };
        let operation = Operation {
            requested_by: "anna".to_owned(),
            reason: "a | b\n# c".to_owned(),
            state: OperationState::Done,
            ended_at_ms: Some(2_000),
            steps: vec![step],
            ..Operation::new("east--west", OperationKind::Failover, Options::default(), 0)
        };
        let group = GroupMove {
            group: "<b>billing</b>".to_owned(),
            state: "synced".to_owned(),
            reason: String::new(),
            replayed: Some(3),
            offsets: BTreeMap::new(),
        };
        let unsent = UnsentPartition {
            topic: "orders".to_owned(),
            partition: 1,
            first_offset: 10,
            last_offset: 16,
            records: 7,
            bytes: 70,
            first_timestamp_ms: 0,
            last_timestamp_ms: 0,
        };
        let findings = Findings { groups: vec![group], unsent: Some(vec![unsent]), ..Findings::default() };
        let text = Report::new("0.1.0", operation, findings).markdown();
        for expected in [
            "# Failover of east--west\n",
            "- Result: passed\n",
            "- Reason: a \\| b \\# c\n",
            "- Took: 2.0 s\n",
            "- Records that never reached the target: 7\n",
            "- Records that groups read again: 3\n",
            "| 1970-01-01T00:00:00.000Z | open_target | 1.5 s | 2 ACLs |\n",
            "| \\<b\\>billing\\</b\\> | synced | 3 |  |\n",
            "| orders | 1 | 10 to 16 | 7 | 70 |",
        ] {
            assert!(text.contains(expected), "no {expected:?} in\n{text}");
        }
    }
}

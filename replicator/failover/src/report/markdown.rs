//! A report as Markdown, for tickets and post-mortems. Names from outside are text there too.

use std::fmt::Write;
use std::time::{Duration, UNIX_EPOCH};

use super::{Outcome, Report, printable};
use crate::operation::{OperationKind, OperationState, Unsent};
use crate::readiness::Readiness;

/// Groups and partitions in one table.
const MOST_ROWS: usize = 50;
const STREAMS_ADVICE: &str = "The changelogs and the offsets of these Kafka Streams applications were copied at different moments, so their \
    stores may count the last records twice or lack them. If an aggregate has to be exact, reset the application and process its input again.";

/// The main facts of a report, each with its title. Those without a value are not shown.
pub type Summary = Vec<(&'static str, String)>;

impl Report {
    /// What a person reads first.
    pub fn summary(&self) -> Summary {
        let operation = &self.operation;
        let approved =
            operation.approved_by.as_deref().map_or_else(String::new, |by| format!(", approved by {by}"));
        vec![
            ("Result", self.verdict()),
            ("Topics", operation.topics.iter().map(String::as_str).collect::<Vec<_>>().join(", ")),
            ("Asked for by", format!("{}{approved}", operation.requested_by)),
            ("Reason", operation.reason.clone()),
            ("Begun", time(operation.started_at_ms)),
            ("Ended", operation.ended_at_ms.map_or_else(|| "not yet".to_owned(), time)),
            (
                "Took",
                operation.ended_at_ms.map_or_else(String::new, |end| seconds(end - operation.started_at_ms)),
            ),
            ("Records that never reached the target", self.loss()),
            (
                "Records that existed only at the target",
                self.findings.unsent_at_target.map_or_else(String::new, |records| records.to_string()),
            ),
            ("These records were", self.fate_of_unsent().to_owned()),
            (
                "Offsets of the side that clients left in the ledger, including earlier losses",
                self.offsets_in_ledger(),
            ),
            ("Records that groups skip", known(self.sum_of_groups(|group| group.skipped))),
            ("Records that groups read again", known(self.sum_of_groups(|group| group.replayed))),
            ("Kafka Streams applications whose state may now be wrong", self.streams_applications.join(", ")),
            ("Strait", self.strait_version.clone()),
        ]
    }

    /// The result with its reasons.
    pub fn verdict(&self) -> String {
        match self.result {
            Outcome::Incomplete => format!("incomplete: {}", self.gaps().join("; ")),
            Outcome::Passed | Outcome::Failed => verdict(&self.failures()),
        }
    }

    fn loss(&self) -> String {
        let findings = &self.findings;
        let readiness =
            findings.readiness.as_ref().filter(|_| self.operation.kind == OperationKind::Failover);
        match (findings.unsent_records(), readiness.and_then(|readiness| readiness.loss.records)) {
            (None, _) if findings.has_source_lost_records => {
                "not known, because the source has lost records".to_owned()
            }
            (Some(records), _) if findings.has_source_lost_records => {
                format!("not known, because the source has lost records; it still has {records}")
            }
            (Some(records), _) if let Some(removed) = findings.unsent_removed => format!(
                "{}, of which the source has since removed {removed} by compaction or retention",
                records + removed
            ),
            (Some(records), _) => records.to_string(),
            (None, Some(0)) => "not known until the source returns".to_owned(),
            (None, Some(estimate)) => {
                format!("not known until the source returns; the estimate was {estimate}, and possibly more")
            }
            (None, None) => known(None),
        }
    }

    fn offsets_in_ledger(&self) -> String {
        let ranges = self.findings.partitions.iter().flat_map(|partition| &partition.not_copied);
        match ranges.map(|(first, last)| last - first + 1).sum::<i64>() {
            0 => String::new(),
            offsets => offsets.to_string(),
        }
    }

    fn fate_of_unsent(&self) -> &'static str {
        let operation = &self.operation;
        let settled = if operation.kind == OperationKind::Failback {
            self.findings.unsent_records()
        } else {
            self.findings.unsent_at_target
        };
        match operation.options.unsent {
            _ if operation.state != OperationState::Done || settled.unwrap_or(0) == 0 => "",
            Unsent::Drop => "dropped",
            Unsent::Ask | Unsent::Export => "exported",
            Unsent::Replay if self.findings.not_covered.is_empty() => "replayed",
            Unsent::Replay => "replayed, apart from any that the section \"Not covered\" names",
        }
    }

    /// Lists the partitions, beginning with those that have records which were not copied.
    fn write_partitions(&self, out: &mut String) {
        let mut accounts: Vec<_> = self.findings.partitions.iter().collect();
        if accounts.is_empty() {
            return;
        }
        accounts.sort_by_key(|one| {
            one.not_copied.is_empty() && one.end_offset.is_none_or(|end| end <= one.copied_until)
        });
        let head = "| topic | partition | copied until offset | end offset | offsets in the ledger |\n|---|---|---|---|---|";
        let _ = writeln!(out, "\n## Partitions of the side that clients left\n\n{head}");
        for one in accounts.iter().take(MOST_ROWS) {
            let end = one.end_offset.map_or_else(|| known(None), |end| end.to_string());
            let ranges: Vec<String> =
                one.not_copied.iter().map(|(first, last)| format!("{first} to {last}")).collect();
            let (topic, ranges) = (cell(&one.topic), ranges.join(", "));
            let _ =
                writeln!(out, "| {topic} | {} | {} | {end} | {ranges} |", one.partition, one.copied_until);
        }
        write_rest(out, accounts.len());
    }

    /// The report as a person reads it. Writing to a text does not fail.
    pub fn markdown(&self) -> String {
        let (operation, findings) = (&self.operation, &self.findings);
        let mut out = String::new();
        let _ = writeln!(out, "# {} of {}\n", title(operation.kind.as_str()), cell(&operation.flow));
        write_summary(&mut out, &self.summary());
        if !self.streams_applications.is_empty() {
            let _ = writeln!(out, "\n{STREAMS_ADVICE}");
        }
        let _ = writeln!(out, "\n## Steps\n\n| begun | step | took | what was done |\n|---|---|---|---|");
        for step in &operation.steps {
            let took = step
                .ended_at_ms
                .map_or_else(|| "not ended".to_owned(), |end| seconds(end - step.started_at_ms));
            let undone = match (step.is_undone, step.is_incomplete) {
                (true, true) => " (could not be rolled back)",
                (true, false) => " (rolled back)",
                (false, true) => " (given up)",
                (false, false) => "",
            };
            let (name, found) = (step.step.as_str(), cell(&step.found));
            let _ = writeln!(out, "| {} | {name} | {took} | {found}{undone} |", time(step.started_at_ms));
        }
        if let Some(readiness) = &findings.readiness {
            write_readiness(&mut out, readiness);
        }
        if !findings.groups.is_empty() {
            let _ = writeln!(
                out,
                "\n## Consumer groups\n\n| group | state | read again | skipped | note |\n|---|---|---|---|---|"
            );
            for group in findings.groups.iter().take(MOST_ROWS) {
                let (name, reason) = (cell(&group.group), cell(&group.reason));
                let (replayed, skipped) = (known(group.replayed), known(group.skipped));
                let _ = writeln!(out, "| {name} | {} | {replayed} | {skipped} | {reason} |", group.state);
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
        self.write_partitions(&mut out);
        write_list(&mut out, "Not done or not confirmed", &self.gaps());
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
    let remaining = Vec::from_iter(readiness.differences.iter().filter(|one| one.outlasts_move()));
    if !remaining.is_empty() {
        let _ = writeln!(out, "\n## Differences before\n\n| name | state | found |\n|---|---|---|");
        for one in remaining.iter().take(MOST_ROWS) {
            let state: &str = one.state.into();
            let _ = writeln!(out, "| {} | {state} | {} |", cell(&one.name), cell(&one.describe()));
        }
        write_rest(out, remaining.len());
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
    let (mut out, text) = (String::with_capacity(text.len()), printable(text));
    for (at, character) in text.char_indices() {
        let is_in_word = || {
            text[..at].ends_with(char::is_alphanumeric) && text[at + 1..].starts_with(char::is_alphanumeric)
        };
        match character {
            // Within a word, it cannot begin an emphasis.
            '_' if is_in_word() => out.push(character),
            '|' | '\\' | '`' | '*' | '_' | '[' | ']' | '<' | '>' | '#' | '&' | '~' | '!' => {
                out.extend(['\\', character])
            }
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

    use strait_replicator_core::group::GroupState;

    use super::*;
    use crate::operation::{Operation, OperationKind, OperationState, Options, Step, StepRecord};
    use crate::report::{Findings, GroupMove, PartitionAccount, UnsentPartition};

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
            read_unsent: None,
            group: "<b>billing</b>\u{202e}".to_owned(),
            state: "synced".to_owned(),
            reason: String::new(),
            replayed: Some(3),
            skipped: Some(0),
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
            "| \\<b\\>billing\\</b\\>\\\\u{202e} | synced | 3 | 0 |  |\n",
            "| orders | 1 | 10 to 16 | 7 | 70 |",
        ] {
            assert!(text.contains(expected), "no {expected:?} in\n{text}");
        }
    }

    #[test]
    fn an_underscore_is_escaped_only_where_it_could_mean_emphasis() {
        assert_eq!(cell("remote_topics _a_ a__b"), r"remote_topics \_a\_ a\_\_b");
    }

    #[test]
    fn only_a_failover_names_the_applications_that_have_a_changelog() {
        let account = |topic: &str| PartitionAccount {
            topic: topic.to_owned(),
            partition: 0,
            copied_until: 0,
            end_offset: None,
            not_copied: Vec::new(),
        };
        let findings = Findings {
            groups: ["billing", "counter"]
                .map(|id| GroupMove::new(id, GroupState::Synced, String::new(), []))
                .to_vec(),
            partitions: ["orders", "counter-a-changelog", "counter-b-changelog"].map(account).to_vec(),
            ..Findings::default()
        };
        for (kind, is_named) in [(OperationKind::Failover, true), (OperationKind::Promote, false)] {
            let operation = Operation {
                state: OperationState::Done,
                ..Operation::new("east--west", kind, Options::default(), 0)
            };
            let text = Report::new("0.5.0", operation, findings.clone()).markdown();
            assert_eq!(text.contains("whose state may now be wrong: counter\n"), is_named, "{text}");
        }
    }

    #[test]
    fn only_what_was_proved_has_passed() {
        type Change = fn(&mut Operation, &mut Findings);
        let table: [(Change, Outcome, &str); 5] = [
            (|_, _| {}, Outcome::Passed, "- Records that groups read again: not known\n"),
            (
                |_, found| found.note_gap("no hook ran".to_owned()),
                Outcome::Incomplete,
                "- Result: incomplete: no hook ran\n",
            ),
            (
                |operation, _| operation.give_up(Step::Check, "slow".to_owned(), 1),
                Outcome::Incomplete,
                "check was given up: slow\n",
            ),
            (
                |operation, _| operation.supersede("7-failover", 1),
                Outcome::Failed,
                "aborted: superseded by 7-failover\n",
            ),
            (
                |_, found| (found.unsent, found.has_source_lost_records) = (Some(Vec::new()), true),
                Outcome::Passed,
                "never reached the target: not known",
            ),
        ];
        for (change, result, expected) in table {
            let mut operation = Operation::new("east--west", OperationKind::Failover, Options::default(), 0);
            operation.begin(Step::Check, 0);
            operation.state = OperationState::Done;
            let mut findings = Findings::default();
            change(&mut operation, &mut findings);
            let report = Report::new("0.3.0", operation, findings);
            assert_eq!(report.result, result, "{expected}");
            assert!(report.markdown().contains(expected), "no {expected:?} in\n{}", report.markdown());
        }
    }
}

//! A move, a drill or a verification in a few lines. A report grows with the partitions and groups of its flow, but such an entry does
//! not, so Strait can keep it for much longer.

use serde::{Deserialize, Serialize};

use super::markdown::{Summary, seconds, time};
use super::{Drill, Outcome, Report, printable};
use crate::operation::OperationKind;
use crate::verification::{Scope, Verification, VerificationState};

/// Of one fact. The reasons for a result can name every group of a flow.
const MOST_LETTERS: usize = 600;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EntryKind {
    Move,
    Drill,
    Verification,
}

/// One entry of a flow's history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub kind: EntryKind,
    /// That of the report or the verification, which begins with its time.
    pub id: String,
    pub title: String,
    pub result: Outcome,
    /// Milliseconds since 1970.
    pub started_at_ms: i64,
    /// Each with its title.
    pub facts: Vec<(String, String)>,
}

impl From<&Report> for Entry {
    fn from(report: &Report) -> Self {
        let (report, operation) = (report.clone().judged(), &report.operation);
        let (source, target) = clusters(&operation.flow);
        let title = match operation.kind {
            OperationKind::Promote => format!("Planned move from {source} to {target}"),
            OperationKind::Failover => format!("Failover from {source} to {target}"),
            OperationKind::Reverse => format!("Return of {source} as the standby of {target}"),
            OperationKind::Failback => format!("Planned move from {target} back to {source}"),
        };
        Self {
            kind: EntryKind::Move,
            id: operation.id.clone(),
            title: if operation.is_drill { format!("{title}, as a drill") } else { title },
            result: report.result,
            started_at_ms: operation.started_at_ms,
            facts: facts(report.summary()),
        }
    }
}

impl From<&Drill> for Entry {
    fn from(drill: &Drill) -> Self {
        Self {
            kind: EntryKind::Drill,
            id: drill.id.clone(),
            title: format!("Drill of {} ({})", drill.flow, drill.mode),
            result: if drill.result().has_passed { Outcome::Passed } else { Outcome::Failed },
            started_at_ms: drill.started_at_ms,
            facts: facts([drill.summary(), vec![("Not covered", drill.not_covered.join("; "))]].concat()),
        }
    }
}

impl From<&Verification> for Entry {
    fn from(run: &Verification) -> Self {
        let result = match run.state {
            _ if run.differences > 0 => Outcome::Failed,
            VerificationState::Failed => Outcome::Failed,
            _ if run.is_complete => Outcome::Passed,
            _ => Outcome::Incomplete,
        };
        let whole = run.partitions_done.saturating_sub(run.partitions_incomplete);
        let (source, target) = clusters(&run.flow);
        Self {
            kind: EntryKind::Verification,
            id: run.id.clone(),
            title: format!("Verification of the copy from {source} to {target}"),
            result,
            started_at_ms: run.started_at_ms,
            facts: facts(vec![
                ("Asked for by", run.author.clone()),
                ("Took", run.ended_at_ms.map_or_else(String::new, |end| seconds(end - run.started_at_ms))),
                (
                    "State",
                    if run.state == VerificationState::Done { "" } else { run.state.as_str() }.to_owned(),
                ),
                ("Error", run.error.clone()),
                ("Scope", describe(&run.scope)),
                ("Patterns that match no topic", run.unmatched_topics.join(", ")),
                ("Partitions compared completely", format!("{whole} of {}", run.partitions)),
                ("Records compared", run.records.to_string()),
                ("Records that differ", run.differences.to_string()),
            ]),
        }
    }
}

fn clusters(flow: &str) -> (&str, &str) {
    crate::flow_id::clusters(flow).unwrap_or(("the source", "the target"))
}

fn describe(scope: &Scope) -> String {
    let share =
        if scope.sample < 1.0 { format!("{:.2} % of the", scope.sample * 100.0) } else { "all".to_owned() };
    let topics = if scope.topics.is_empty() { "all topics".to_owned() } else { scope.topics.join(", ") };
    let limit = |word, ms: Option<i64>| ms.map_or_else(String::new, |ms| format!(" {word} {}", time(ms)));
    format!("{share} records{}{} of {topics}", limit("from", scope.from_ms), limit("before", scope.to_ms))
}

/// Leaves out what the other fields of an entry already say.
fn facts(summary: Summary) -> Vec<(String, String)> {
    let is_news = |(title, value): &(&str, String)| {
        !matches!((*title, value.as_str()), (_, "") | ("Begun" | "Ended", _) | ("Result", "passed"))
    };
    summary.into_iter().filter(is_news).map(|(title, value)| (title.to_owned(), shortened(&value))).collect()
}

fn shortened(text: &str) -> String {
    match text.char_indices().nth(MOST_LETTERS) {
        Some((end, _)) => format!("{}\u{2026}", printable(&text[..end])),
        None => printable(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::{Operation, OperationState, Options};
    use crate::report::Findings;

    #[test]
    fn the_entry_of_a_large_report_is_short() {
        let operation = Operation {
            state: OperationState::Done,
            ..Operation::new("east--west", OperationKind::Failback, Options::default(), 5)
        };
        let gaps = (0..10_000).map(|number| format!("group gr\u{fc}n-{number} was not moved")).collect();
        let entry = Entry::from(&Report::new("0.5.0", operation, Findings { gaps, ..Findings::default() }));
        assert_eq!(
            (entry.title.as_str(), entry.result),
            ("Planned move from west back to east", Outcome::Incomplete)
        );
        assert!(serde_json::to_string(&entry).expect("JSON").len() < 1_500, "{entry:?}");
    }

    #[test]
    fn only_a_complete_verification_without_differences_has_passed() {
        for (state, is_complete, differences, expected) in [
            (VerificationState::Done, true, 0, Outcome::Passed),
            (VerificationState::Done, true, 1, Outcome::Failed),
            (VerificationState::Done, false, 0, Outcome::Incomplete),
            (VerificationState::Paused, false, 0, Outcome::Incomplete),
            (VerificationState::Failed, false, 0, Outcome::Failed),
        ] {
            let run = Verification { state, is_complete, differences, ..Verification::default() };
            assert_eq!(Entry::from(&run).result, expected, "{run:?}");
        }
    }
}

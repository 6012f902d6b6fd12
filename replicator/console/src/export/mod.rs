//! The history of a period as one HTML file for an auditor. The file has no script, and loads nothing.

// The RPO over time.
mod rpo;
#[cfg(test)]
mod tests;
// Times with their dates.
mod time;

use std::ops::Range;

use maud::{DOCTYPE, Html, html};

use crate::format::{count, name, prose};
pub use rpo::{Hour, PairRpo};
use time::{dated, moment};

/// A browser would refuse a script or a request even if a name had escaped its quoting.
const CONTENT_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'";
const RESULTS: [&str; 3] = ["passed", "incomplete", "failed"];

/// All that the file shows. Events and calls lie within the period, and the oldest comes first.
#[derive(Clone, Debug, Default)]
pub struct Export {
    /// Milliseconds since 1970; not empty.
    pub period_ms: Range<i64>,
    pub made_at_ms: i64,
    pub version: String,
    pub instance: String,
    pub pairs: Vec<PairRpo>,
    pub events: Vec<Event>,
    pub calls: Vec<Call>,
    pub lacks: Vec<Lack>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventKind {
    Move,
    Drill,
    Verification,
}

#[derive(Clone, Debug)]
pub struct Event {
    pub kind: EventKind,
    pub at_ms: i64,
    pub title: String,
    /// `passed`, `incomplete` or `failed`.
    pub result: &'static str,
    pub facts: Vec<(String, String)>,
}

/// An entry of the audit log.
#[derive(Clone, Debug, Default)]
pub struct Call {
    pub at_ms: i64,
    pub caller: String,
    pub request: String,
    pub answer: String,
    pub facts: Vec<(String, String)>,
}

/// Something of the period that Strait does not know. The gaps in the RPO follow from its hours.
#[derive(Clone, Debug)]
pub enum Lack {
    /// Strait may have removed the older events of this kind.
    Events {
        kind: EventKind,
        flow: String,
        before_ms: i64,
    },
    /// The same for the calls that have changed something, or for the others.
    Calls {
        are_changes: bool,
        before_ms: i64,
    },
    /// The daemon has not read the target of this flow.
    Cluster {
        alias: String,
        flow: String,
    },
    Damaged {
        flow: String,
        documents: usize,
    },
}

impl EventKind {
    const ALL: [Self; 3] = [Self::Move, Self::Drill, Self::Verification];

    fn plural(self) -> &'static str {
        match self {
            Self::Move => "Moves",
            Self::Drill => "Drills",
            Self::Verification => "Verifications",
        }
    }
}

impl Lack {
    fn describe(&self) -> String {
        match self {
            Self::Events { kind, flow, before_ms } => format!(
                "{} of {flow} before {} may be missing, because Strait keeps only the newest ones.",
                kind.plural(),
                dated(*before_ms)
            ),
            Self::Calls { are_changes, before_ms } => format!(
                "The audit log is full, so it no longer has the {} before {}.",
                if *are_changes { "changes" } else { "refused calls, queries and dry runs" },
                dated(*before_ms)
            ),
            Self::Cluster { alias, flow } => format!(
                "The daemon could not read {alias}, or no longer uses it. That cluster stores the history of {flow}, which is therefore missing."
            ),
            Self::Damaged { flow, documents } => {
                format!(
                    "The stored history of {flow} is damaged. Entries that could not be read: {}.",
                    count(*documents)
                )
            }
        }
    }
}

impl Export {
    /// Leaves out the time before all that the file shows.
    pub fn begin_with_first_entry(&mut self) {
        let times =
            self.events.iter().map(|event| event.at_ms).chain(self.calls.iter().map(|call| call.at_ms));
        let first =
            times.chain(self.pairs.iter().filter_map(|pair| pair.first_measured_ms(&self.period_ms))).min();
        self.period_ms.start =
            first.unwrap_or(i64::MAX).min(self.period_ms.end - 1).max(self.period_ms.start);
    }

    /// The whole file.
    pub fn document(&self) -> String {
        let (from, until) = (dated(self.period_ms.start), dated(self.period_ms.end));
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta http-equiv="Content-Security-Policy" content=(CONTENT_POLICY);
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { "Replication history from " (from) " to " (until) }
                    style { (Html::from_already_escaped(include_str!("export.css").to_owned())) }
                }
                body {
                    h1 { "Replication history" }
                    dl {
                        dt { "Period" } dd { (from) " to " (until) ". All times are in UTC." }
                        dt { "Exported" } dd { (moment(self.made_at_ms)) " by Strait " (self.version) " on " (name(&self.instance)) }
                    }
                    (self.totals())
                    h2 { "What this file lacks" }
                    (self.lacks())
                    h2 { "RPO" }
                    p {
                        "The recovery point (RPO) is the age of the oldest record that a disaster at the active cluster would have lost. "
                        "Strait measures it while it runs, in the direction in which it copies. It has no value while a pair has no standby."
                    }
                    @for pair in &self.pairs { (pair.section(&self.period_ms)) }
                    h2 { "Moves, drills and verifications" }
                    (self.events())
                    h2 { "Audit log" }
                    (self.calls())
                }
            }
        };
        page.into_string()
    }

    fn totals(&self) -> Html {
        let total =
            |kind, result| self.events.iter().filter(|one| one.kind == kind && one.result == result).count();
        html! {
            table class="narrow" {
                thead { tr { th { "Result" } @for result in RESULTS { th class="number" { (result) } } } }
                tbody {
                    @for kind in EventKind::ALL {
                        tr { th { (kind.plural()) } @for result in RESULTS { td class="number" { (count(total(kind, result))) } } }
                    }
                }
            }
        }
    }

    fn lacks(&self) -> Html {
        let of_rpo = self.pairs.iter().filter_map(|pair| pair.lack(&self.period_ms));
        let lacks = Vec::from_iter(self.lacks.iter().map(Lack::describe).chain(of_rpo));
        html! {
            @if self.pairs.is_empty() {
                p { "The daemon has no flow, and knows of no earlier one." }
            } @else if lacks.is_empty() {
                p { "Strait knows of nothing that is missing from this period." }
            }
            @if !lacks.is_empty() { ul { @for lack in &lacks { li { (name(lack)) } } } }
            p class="note" {
                "The history is stored in the clusters themselves. If a cluster was wiped or restored from a backup, Strait cannot tell what "
                "it had stored. Requests without a valid token are only in the daemons' logs."
            }
        }
    }

    fn events(&self) -> Html {
        html! {
            @if self.events.is_empty() { p { "Strait knows of none in the period." } } @else {
                table {
                    thead { tr { th { "Begun" } th { "What" } th { "Result" } } }
                    tbody {
                        @for event in &self.events {
                            tr {
                                td { (moment(event.at_ms)) }
                                td { strong { (name(&event.title)) } (facts(&event.facts)) }
                                td class=(event.result) { (event.result) }
                            }
                        }
                    }
                }
            }
        }
    }

    fn calls(&self) -> Html {
        html! {
            @if self.calls.is_empty() { p { "It has no entry in the period." } } @else {
                table {
                    thead { tr { th { "Time" } th { "Caller" } th { "Request" } th { "Answer" } } }
                    tbody {
                        @for call in &self.calls {
                            tr {
                                td { (moment(call.at_ms)) }
                                td { (name(&call.caller)) }
                                td { (name(&call.request)) (facts(&call.facts)) }
                                td { (call.answer) }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn facts(facts: &[(String, String)]) -> Html {
    html! { @if !facts.is_empty() { dl { @for (title, value) in facts { dt { (name(title)) } dd { (prose(value)) } } } } }
}

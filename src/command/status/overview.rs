//! Shows the daemon's model of health: a row for each set of topics, the problems, the next step and the notes.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use strait_health::{Health, NextStep, Protection, Verdict};

use super::details::{self, FLOWS};
use crate::command::daemon::answers::configuration::Overrides;
use crate::command::daemon::answers::flows::{Flow, Flows};
use crate::command::daemon::{DaemonArguments, rows_of};
use crate::command::kafka::{Columns, Output, preview, print, print_answer, printable};
use crate::{Failure, output};

const SETS: Columns =
    Columns::few(&["flow", "topics", "verdict", "clients_at", "copies", "a_disaster_loses"]);
/// A row names this many topics, and counts the rest.
const NAMED_TOPICS: usize = 2;

pub(super) struct Overview {
    health: Health,
    flows: Vec<Flow>,
    overrides: usize,
}

impl Overview {
    /// With `only`, it covers that flow and the opposite one.
    pub(super) fn read(daemon: &DaemonArguments, only: Option<&str>) -> Result<Self, Failure> {
        let only = only.map(|id| daemon.read_as::<Flow>(&["v1", "flows", id])).transpose()?;
        let is_shown = |source: &str, target: &str| {
            only.as_ref().is_none_or(|flow| {
                [(source, target), (target, source)].contains(&(&flow.source, &flow.target))
            })
        };
        let Flows { mut flows } = daemon.read_as(&["v1", "flows"])?;
        flows.retain(|flow| is_shown(&flow.source, &flow.target));
        let mut health = daemon.health()?;
        health.topic_sets.retain(|set| is_shown(&set.source, &set.target));
        let Overrides { overrides } = daemon.read_as(&["v1", "config", "drift"])?;
        let overrides = overrides
            .iter()
            .filter(|one| only.is_none() || flows.iter().any(|flow| flow.id == one.flow))
            .count();
        Ok(Self { health, flows, overrides })
    }

    pub(super) fn show(
        &self,
        daemon: &DaemonArguments,
        format: Output,
        has_details: bool,
    ) -> Result<(), Failure> {
        if format == Output::Table && !has_details {
            return Ok(output::print(&self.text())?);
        }
        let (version, mut status) = details::read(daemon, &self.flows)?;
        match format {
            Output::Table => Ok(output::print(&format!(
                "{}\n{}",
                self.text(),
                details::text(&version, &status, &self.flows)
            ))?),
            Output::Json | Output::Yaml => {
                status["attention"] = json!(self.attention());
                status["notes"] = json!(self.notes());
                status["health"] = json!(self.health);
                print_answer(format, &status)
            }
            Output::Wide | Output::Jsonl | Output::Csv => {
                print(format, &FLOWS, rows_of(&status, "flows", &FLOWS))
            }
        }
    }

    pub(super) fn attention(&self) -> Vec<String> {
        distinct(self.health.problems().into_iter().map(|problem| problem.message.clone()))
    }

    pub(super) fn has_unknown_verdict(&self) -> bool {
        self.sets().any(|set| set.verdict == Verdict::Unknown)
    }

    fn sets(&self) -> impl Iterator<Item = &Protection> {
        self.health.topic_sets.iter()
    }

    fn next_step(&self) -> Option<&NextStep> {
        let of_problem = self.health.problems().first().map(|problem| &problem.step);
        of_problem.or_else(|| self.sets().find_map(|set| set.next_step.as_ref()))
    }

    fn notes(&self) -> Vec<String> {
        let mut notes = distinct(self.sets().flat_map(|set| set.notes.iter().cloned()));
        if self.flows.is_empty() {
            notes.push("The replicator has no flow, so it protects nothing.".to_owned());
        }
        if self.overrides > 0 {
            notes.push(format!(
                "Changes that override the configuration file: {}. See `strait config show --overrides`.",
                self.overrides
            ));
        }
        notes
    }

    fn text(&self) -> String {
        let attention = self.attention();
        let mut lines = vec![
            match (attention.is_empty(), self.has_unknown_verdict()) {
                (true, false) => "Nothing needs attention.",
                (true, true) => "Nothing needs attention, as far as this daemon knows.",
                (false, _) => "Needs attention:",
            }
            .to_owned(),
        ];
        lines.extend(attention.iter().map(|problem| format!("  - {problem}")));
        if let Some(step) = self.next_step() {
            lines.extend([String::new(), format!("Next step: {}", step.text), format!("  {}", step.command)]);
        }
        let notes = self.notes();
        lines.extend((!notes.is_empty()).then(String::new).into_iter().chain(notes));
        let rows = Vec::from_iter(self.sets().map(|set| self.row(set)));
        format!(
            "{}\n{}",
            preview(&SETS, &rows),
            String::from_iter(lines.iter().map(|line| printable(line) + "\n"))
        )
    }

    fn row(&self, set: &Protection) -> Vec<Value> {
        let topics = match &set.topics {
            None if self.sets().any(|other| other.flow == set.flow && other.topics.is_some()) => {
                "all others".to_owned()
            }
            None => "all".to_owned(),
            Some(topics) => {
                let named = Vec::from_iter(topics.iter().take(NAMED_TOPICS).map(String::as_str)).join(", ");
                match topics.len().saturating_sub(NAMED_TOPICS) {
                    0 => named,
                    more => format!("{named} and {more} more"),
                }
            }
        };
        let copies = set.copies.iter().map(|copy| format!("{} ({})", copy.cluster, <&str>::from(copy.state)));
        let copies = Vec::from_iter(copies).join(", ");
        vec![
            json!(set.flow),
            json!(topics),
            json!(set.verdict),
            json!(set.describe_clients()),
            json!(copies),
            json!(set.loss.describe()),
        ]
    }
}

/// Several flows can report the same thing, such as the outage of a cluster that they share.
fn distinct(sentences: impl Iterator<Item = String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    sentences.filter(|sentence| seen.insert(sentence.clone())).collect()
}

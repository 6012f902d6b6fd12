//! Tells what has changed between two looks, for somebody who traces a failure.

use std::collections::BTreeMap;

use crate::check::{Entry, Facts};

/// Of a longer log, only the first and the last runs are shown.
const MOST_RUNS: usize = 16;

/// What the last look has found, by its subject.
#[derive(Default)]
pub(super) struct Trace(BTreeMap<String, String>);

impl Trace {
    /// A line for each log, committed offset, flow, partition and loss that differs from the last call.
    pub(super) fn changes(&mut self, facts: &Facts) -> Vec<String> {
        let logs = facts.logs.iter().map(|(id, log)| (id.to_string(), runs(&log.entries)));
        let committed = facts
            .committed
            .iter()
            .map(|((group, log), offset)| (format!("{group} in {log}"), offset.to_string()));
        let flows = facts.status.flows.iter().map(|(daemon, flow)| {
            let error = flow.last_error.as_deref().unwrap_or_default();
            (format!("{} on daemon-{daemon}", flow.pair()), format!("{} {error}", flow.state))
        });
        let partitions = facts.status.partitions.iter().filter(|(_, one)| !one.topic.ends_with("heartbeats"));
        let partitions = partitions.map(|(flow, one)| {
            let position = one.position.map_or_else(String::new, |position| format!(" at {position}"));
            (
                format!("{}-{} of {flow}", one.topic, one.partition),
                format!("{}{position} {}", one.state, one.detail),
            )
        });
        let losses = facts.named.iter().map(|one| {
            let subject =
                format!("{} from {} to {} in {}", one.log, one.first_offset, one.last_offset, one.flow);
            (subject, one.reason.clone().unwrap_or_else(|| "unsent".to_owned()))
        });
        let now = BTreeMap::from_iter(logs.chain(committed).chain(flows).chain(partitions).chain(losses));
        let before = std::mem::replace(&mut self.0, now);
        let changed = self.0.iter().filter(|(subject, state)| before.get(*subject) != Some(state));
        changed.map(|(subject, state)| format!("{subject}: {}", state.trim_end())).collect()
    }
}

/// Consecutive records at consecutive offsets, as in `0-5=r12-17`.
fn runs(entries: &[Entry]) -> String {
    let follows = |one: &Entry, next: &Entry| {
        next.offset == one.offset + 1 && next.record == one.record.map(|id| id + 1)
    };
    let runs =
        entries.chunk_by(follows).filter_map(|run| Some((run.first()?, run.last()?))).map(|(first, last)| {
            match (first.record.zip(last.record), first.offset == last.offset) {
                (Some((id, _)), true) => format!("{}=r{id}", first.offset),
                (Some((from, to)), false) => format!("{}-{}=r{from}-{to}", first.offset, last.offset),
                (None, _) => format!("{}-{}=foreign", first.offset, last.offset),
            }
        });
    let runs = Vec::from_iter(runs);
    match runs.len() {
        0 => "empty".to_owned(),
        1..=MOST_RUNS => runs.join(" "),
        _ => {
            format!("{} .. {}", runs[..MOST_RUNS / 2].join(" "), runs[runs.len() - MOST_RUNS / 2..].join(" "))
        }
    }
}

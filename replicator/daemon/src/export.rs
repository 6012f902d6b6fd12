//! Gathers the history of a period for the file that an auditor gets.

use std::collections::BTreeSet;
use std::ops::Range;

use serde::Deserialize;
use serde_json::Value;
use strait_console::export::{Call, Event, EventKind, Export, Hour, Lack, PairRpo};
use strait_failover::flow_id;
use strait_failover::report::{Entry, EntryKind, RpoDay, printable};
use strait_http::AuditedChange;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_operations::control::AuditLog;
use strait_replicator_operations::failover::history::Histories;

/// The aliases of two clusters, in alphabetical order.
pub(crate) type Pair = [String; 2];

pub(crate) fn pair_of(flow: &str) -> Option<Pair> {
    let (source, target) = flow_id::clusters(flow)?;
    Some([source.min(target).to_owned(), source.max(target).to_owned()])
}

/// The ids of the flows in both directions, each with the alias of its target.
pub(crate) fn directions([one, other]: &Pair) -> [(String, &String); 2] {
    [(flow_id::of(one, other), other), (flow_id::of(other, one), one)]
}

/// `calls` are the entries of the audit log that belong to these pairs and this period.
pub(crate) fn document(
    (histories, audit): (&Histories, &AuditLog),
    pairs: &BTreeSet<Pair>,
    period_ms: Range<i64>,
    calls: &[Value],
) -> String {
    let mut export = Export {
        made_at_ms: unix_ms(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        instance: audit.instance().to_owned(),
        calls: calls.iter().map(call).collect(),
        period_ms,
        ..Export::default()
    };
    for pair in pairs {
        add_pair(&mut export, histories, pair);
    }
    export.events.sort_by_key(|event| event.at_ms);
    if export.period_ms.start == 0 {
        export.begin_with_first_entry();
    }
    for (are_changes, since_ms) in [true, false].into_iter().zip(audit.kept_since_ms()) {
        let since_ms = since_ms.filter(|since_ms| *since_ms > export.period_ms.start);
        export.lacks.extend(since_ms.map(|before_ms| Lack::Calls { are_changes, before_ms }));
    }
    export.document()
}

fn add_pair(export: &mut Export, histories: &Histories, pair: &Pair) {
    let (period, mut days) = (export.period_ms.clone(), Vec::new());
    for (flow, target) in directions(pair) {
        let history = histories.of(&flow);
        if !histories.has_read(target) {
            export.lacks.push(Lack::Cluster { alias: target.clone(), flow: flow.clone() });
        }
        if history.damaged > 0 {
            export.lacks.push(Lack::Damaged { flow: flow.clone(), documents: history.damaged });
        }
        for (kind, before_ms) in history.kept_since_ms.into_iter().filter(|(_, ms)| *ms > period.start) {
            export.lacks.push(Lack::Events { kind: event_kind(kind), flow: flow.clone(), before_ms });
        }
        export
            .events
            .extend(history.entries.into_iter().filter(|one| period.contains(&one.started_at_ms)).map(event));
        let numbers = RpoDay::number(period.start)..=RpoDay::number(period.end - 1);
        days.extend(
            history.rpo_days.into_iter().filter(|(number, _)| numbers.contains(number)).map(|(_, day)| day),
        );
    }
    days.sort_by_key(|day| day.hours.keys().next_back().copied());
    let mut all = RpoDay::default();
    days.iter().for_each(|day| all.merge(day));
    let hours = all.hours.into_iter().map(|(number, hour)| {
        (number, Hour { measured: hour.measured, missed: hour.missed, worst_ms: hour.worst_ms })
    });
    export.pairs.push(PairRpo { clusters: pair.clone(), hours: hours.collect(), target_ms: all.target_ms });
}

fn event_kind(kind: EntryKind) -> EventKind {
    match kind {
        EntryKind::Move => EventKind::Move,
        EntryKind::Drill => EventKind::Drill,
        EntryKind::Verification => EventKind::Verification,
    }
}

fn event(Entry { kind, title, result, started_at_ms, facts, .. }: Entry) -> Event {
    Event { kind: event_kind(kind), at_ms: started_at_ms, title, result: result.as_str(), facts }
}

/// Another version of Strait may have written the entry, so any field may be missing.
fn call(entry: &Value) -> Call {
    let text = |field: &str| printable(entry[field].as_str().unwrap_or_default());
    let refusal = match entry["status"].as_u64() {
        Some(status @ 400..500) => Some(format!("refused ({status})")),
        Some(status @ 500..) => Some(format!("failed ({status})")),
        Some(_) => None,
        None => Some("not known".to_owned()),
    };
    let answer = match entry["dry_run"] == true {
        true => refusal.map_or_else(|| "dry run".to_owned(), |refusal| format!("dry run, {refusal}")),
        false => refusal.unwrap_or_else(|| "accepted".to_owned()),
    };
    let changes = Vec::<AuditedChange>::deserialize(&entry["changes"]).unwrap_or_default();
    let changes = changes.into_iter().map(|AuditedChange { flow, key, from, to }| {
        let of_flow = flow.map_or_else(String::new, |flow| format!(" of {flow}"));
        (printable(&format!("{key}{of_flow}")), printable(&format!("from {from} to {to}")))
    });
    let reason = Some(("Reason".to_owned(), text("reason"))).filter(|(_, reason)| !reason.is_empty());
    Call {
        at_ms: entry["at_ms"].as_i64().unwrap_or_default(),
        caller: format!("{} ({}, {})", text("caller"), text("role"), text("address")),
        request: format!("{} {}", text("method"), text("path")),
        answer,
        facts: reason.into_iter().chain(changes).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dry_run_is_never_taken_for_an_attempt() {
        for (status, dry_run, answer) in [
            (200, false, "accepted"),
            (200, true, "dry run"),
            (409, false, "refused (409)"),
            (409, true, "dry run, refused (409)"),
        ] {
            assert_eq!(call(&serde_json::json!({ "status": status, "dry_run": dry_run })).answer, answer);
        }
    }
}

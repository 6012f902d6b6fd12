//! Whether flows can fail over, and what that would cost.

use strait_failover::differences::State;
use strait_failover::readiness::{Level, Readiness};
use strait_http::{Families, Kind};
use strait_replicator_flow::configuration::Detail;

pub(super) fn collect(readiness: &Readiness, detail: Detail, families: &mut Families) {
    let id = ("flow", readiness.flow.as_str());
    for result in &readiness.checks {
        let labels = [id, ("check", result.check.as_str())];
        let is_passed = f64::from(u8::from(result.level != Level::Failure));
        let help = "0 while a check of readiness for a failover fails.";
        families.add("strait_failover_ready", help, Kind::Gauge, &labels, is_passed);
        let labels = [id, ("check", result.check.as_str()), ("state", result.level.into())];
        let help = "1 for the state of a check: ok, warning or failure.";
        families.add("strait_failover_check", help, Kind::Gauge, &labels, 1.0);
    }
    let at = readiness.evaluated_at_ms as f64 / 1_000.0;
    let help = "When the checks were last carried out.";
    families.add("strait_failover_evaluated_timestamp_seconds", help, Kind::Gauge, &[id], at);
    if detail != Detail::Flow {
        for group in &readiness.replay {
            let Some(records) = group.records else { continue };
            let labels = [id, ("group", group.group.as_str())];
            let help = "Records that a group would read again after a failover now.";
            families.add("strait_group_replay_records", help, Kind::Gauge, &labels, records as f64);
        }
    }
}

/// The states in which a difference concerns a person.
pub(super) fn collect_differences(readiness: &Readiness, families: &mut Families) {
    for state in [State::Blocking, State::BlocksMove, State::Warning, State::Unknown, State::Accepted] {
        let count = readiness.differences.iter().filter(|one| one.state == state).count();
        let help = "Differences between the active cluster and its standby, up to 200 in each state.";
        let labels = [("flow", readiness.flow.as_str()), ("state", state.into())];
        families.add("strait_differences", help, Kind::Gauge, &labels, count as f64);
    }
}

/// What is not known has no series.
pub(super) fn collect_costs(readiness: &Readiness, families: &mut Families) {
    let loss = &readiness.loss;
    for (name, help, value) in [
        (
            "strait_failover_loss_records",
            "Records that a failover would lose now.",
            loss.records.map(|records| records as f64),
        ),
        (
            "strait_failover_loss_bytes",
            "Bytes that a failover would lose now, estimated from the mean size of the copied records.",
            loss.bytes.map(|bytes| bytes as f64),
        ),
        (
            "strait_failover_replay_records",
            "Records that groups would read again after a failover now.",
            readiness.replay_records.map(|records| records as f64),
        ),
        (
            "strait_failover_drain_seconds",
            "Time until a planned failover has copied everything, if producers stop now.",
            readiness.drain_seconds,
        ),
    ] {
        if let Some(value) = value {
            families.add(name, help, Kind::Gauge, &[("flow", readiness.flow.as_str())], value);
        }
    }
}

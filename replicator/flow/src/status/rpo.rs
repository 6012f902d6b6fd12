//! How much would be lost with the source: the age of the oldest record that is not at the target.
//!
//! That record is not read. It is younger than the moment when everything was at the target, and than the last record that
//! the target acknowledged, as far as producers' clocks are right: the later of both tells its age. Before this process knows
//! either, an earlier one does (`FlowStatus::proven_at_ms`).
//!
//! A flow that has rested while clients were away seems to be behind by their whole stay, until it has passed the copies that came back.
//! So the time since their arrival is a limit too (`FlowStatus::arrived_at_ms`).

use std::collections::BTreeMap;

use super::{Counts, FlowStatus, PartitionStatus};

/// What was copied of the partitions of each topic.
pub type ByTopic = BTreeMap<String, BTreeMap<i32, Counts>>;

/// Seconds by topic; None where something is not known and nothing tells that it is behind.
pub struct Rpo<'a> {
    by_topic: BTreeMap<&'a str, Option<f64>>,
    /// Of a flow of which it is not known where its source ends.
    otherwise: Option<f64>,
}

impl<'a> Rpo<'a> {
    pub fn of(flow: &'a FlowStatus, counts: &ByTopic, now_ms: i64) -> Self {
        let since = |at_ms| seconds_since(at_ms, now_ms);
        let since_proven =
            flow.proven_at_ms.max(flow.arrived_at_ms).filter(|_| !flow.is_resting()).map(since);
        let since_arrival = flow.arrived_at_ms.map_or(f64::INFINITY, since);
        let mut by_topic: BTreeMap<&str, Option<f64>> = BTreeMap::new();
        for partitions in flow.partitions.chunk_by(|one, next| one.topic == next.topic) {
            let topic = partitions[0].topic.as_str();
            let (counts, of_topic) = (counts.get(topic), by_topic.entry(topic).or_insert(Some(0.0)));
            for partition in partitions {
                let counted = counts.and_then(|counts| counts.get(&partition.partition));
                // A partition that is being copied may be bringing older records again, which the target has lost.
                let limit = if partition.has_come_near.is_none() { since_arrival } else { f64::INFINITY };
                let seconds = of_partition(partition, counted, since_proven, now_ms);
                *of_topic = worst(*of_topic, seconds.map(|seconds| seconds.min(limit)));
            }
        }
        Self {
            by_topic,
            otherwise: since_proven.filter(|_| flow.lag_seconds.is_none() && !flow.is_copied_by_others()),
        }
    }

    pub fn of_topic(&self, topic: &str) -> Option<f64> {
        self.by_topic.get(topic).copied().flatten()
    }

    /// None before the end of the source is known, unless an earlier process wrote something down.
    pub fn of_flow(&self) -> Option<f64> {
        self.by_topic.values().copied().reduce(worst).flatten().or(self.otherwise)
    }
}

fn seconds_since(at_ms: i64, now_ms: i64) -> f64 {
    now_ms.saturating_sub(at_ms).max(0) as f64 / 1_000.0
}

/// Nothing is said to be level as long as a part is not known.
fn worst(one: Option<f64>, other: Option<f64>) -> Option<f64> {
    match (one, other) {
        (Some(one), Some(other)) => Some(one.max(other)),
        (one, other) => one.or(other).filter(|seconds| *seconds > 0.0),
    }
}

fn of_partition(
    partition: &PartitionStatus,
    counts: Option<&Counts>,
    since_proven: Option<f64>,
    now_ms: i64,
) -> Option<f64> {
    let behind = partition.lag_seconds?;
    // Records behind an open transaction wait too, although the readable end is reached.
    let held_back = partition.behind_transaction.map_or(0.0, |held| seconds_since(held.since_ms, now_ms));
    let was_level = partition.was_level || counts.is_some_and(|counts| partition.level_at > counts.since);
    // Time that is still to come says nothing: such a producer's clock is wrong.
    let newest_ms = counts.and_then(|counts| counts.newest_ms).filter(|newest_ms| *newest_ms <= now_ms);
    let since_newest =
        newest_ms.filter(|_| !partition.has_reached_known_end()).map(|at_ms| seconds_since(at_ms, now_ms));
    let seconds = match since_newest {
        Some(since_newest) if was_level => behind.min(since_newest),
        Some(since_newest) => since_newest,
        None if was_level || behind == 0.0 => behind,
        // It was never level here: `behind` counts from the start.
        None => since_proven.map_or(behind, |since_proven| behind.max(since_proven)),
    };
    Some(seconds.max(held_back))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use strait_replicator_core::copy::StateName;
    use tokio::time::Instant;

    use super::*;
    use crate::status::{BehindTransaction, DaemonStatus};

    #[test]
    fn the_oldest_missing_record_is_younger_than_what_was_copied_last() {
        let began = Instant::now();
        let at = |seconds| began + Duration::from_secs(seconds);
        // After 100 seconds, of a copy that began at second 10.
        // An earlier process proves that all was at the target at second -50.
        let rpo = |lag_records, lag_seconds, level_at, newest: Option<i64>| {
            let mut partition = PartitionStatus::new(("orders", 0), "a.orders", Some(1), None, at(level_at));
            (partition.lag_records, partition.lag_seconds) = (Some(lag_records), Some(lag_seconds));
            let counts = Counts {
                records: 0,
                bytes: 0,
                fetched_bytes: 0,
                newest_ms: newest.map(|second| second * 1_000),
                since: at(10),
                sampled: None,
            };
            of_partition(&partition, Some(&counts), Some(150.0), 100_000)
        };
        let cases = [
            ("level", rpo(0, 0.0, 100, Some(40)), 0.0),
            ("level when the source was last heard", rpo(0, 30.0, 70, Some(40)), 30.0),
            ("a first record after a long pause", rpo(1, 2.0, 98, Some(20)), 2.0),
            ("a steady backlog", rpo(500, 80.0, 20, Some(95)), 5.0),
            ("an old backlog since the start", rpo(500, 90.0, 10, Some(-100)), 200.0),
            ("nothing copied yet", rpo(500, 90.0, 10, None), 150.0),
            ("not measured since the start", rpo(0, 90.0, 10, None), 150.0),
            ("a clock that is ahead", rpo(500, 80.0, 20, Some(200)), 80.0),
        ];
        for (case, seconds, expected) in cases {
            assert_eq!(seconds, Some(expected), "{case}");
        }
    }

    #[test]
    fn what_a_transaction_holds_back_is_not_at_the_target() {
        let mut partition = PartitionStatus::new(("orders", 0), "a.orders", Some(1), None, Instant::now());
        (partition.lag_records, partition.lag_seconds) = (Some(0), Some(0.0));
        assert_eq!(of_partition(&partition, None, Some(150.0), 100_000), Some(0.0));
        partition.behind_transaction = Some(BehindTransaction { since_ms: 70_000, hidden_records: 5 });
        assert_eq!(of_partition(&partition, None, None, 100_000), Some(30.0));
    }

    #[test]
    fn a_start_without_a_source_counts_from_what_was_written_down() {
        let status = DaemonStatus::default();
        status.add("a--b", "a", "b");
        let of_flow = || Rpo::of(&status.flow("a--b").expect("the flow"), &ByTopic::new(), 100_000).of_flow();
        assert_eq!(of_flow(), None);
        status.update("a--b", |flow| flow.proven_at_ms = Some(40_000));
        assert_eq!(of_flow(), Some(60.0));
    }

    #[test]
    fn the_stay_of_clients_at_the_target_is_no_lag() {
        let status = DaemonStatus::default();
        status.add("a--b", "a", "b");
        let mut flow = status.flow("a--b").expect("the flow");
        (flow.proven_at_ms, flow.arrived_at_ms) = (Some(0), Some(98_000));
        assert_eq!(Rpo::of(&flow, &ByTopic::new(), 100_000).of_flow(), Some(2.0));
        for (has_come_near, expected) in [(None, 2.0), (Some(false), 90.0)] {
            let mut partition = PartitionStatus::new(("orders", 0), "orders", Some(1), None, Instant::now());
            (partition.lag_seconds, partition.has_come_near) = (Some(90.0), has_come_near);
            flow.partitions = vec![partition];
            assert_eq!(Rpo::of(&flow, &ByTopic::new(), 100_000).of_flow(), Some(expected));
        }
    }

    #[test]
    fn a_worker_without_shards_does_not_know_the_lag() {
        let status = DaemonStatus::default();
        status.add("a--b", "a", "b");
        status.update("a--b", |flow| (flow.state, flow.proven_at_ms) = (StateName::Standby, Some(40_000)));
        let flow = status.flow("a--b").expect("the flow");
        assert_eq!(Rpo::of(&flow, &ByTopic::new(), 100_000).of_flow(), None);
    }

    #[test]
    fn what_is_not_known_is_not_level() {
        let cases = [
            (Some(1.0), Some(2.0), Some(2.0)),
            (Some(0.0), None, None),
            (None, Some(2.0), Some(2.0)),
            (None, None, None),
        ];
        for (one, other, expected) in cases {
            assert_eq!(worst(one, other), expected);
        }
    }
}

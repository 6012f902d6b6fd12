//! The load of a worker's shards, and when it has changed enough to ask the group for a new assignment.

use std::collections::BTreeMap;

use super::{Loads, Shard};

/// After this time an old load counts for about a third.
const SMOOTHING_MS: f64 = 15_000.0;
/// A shard's load is known once it has been watched for this long.
const LEAST_WATCHED_MS: u64 = 10_000;
/// A backlog counts as the rate that would copy it in this time.
const CATCH_UP_SECONDS: f64 = 60.0;
/// The group assigns again at most this often because of loads. Each change of a shard's worker pauses its partitions.
const INTERVAL_MS: u64 = 300_000;
/// The same after an assignment that had to guess the load of one of this worker's shards.
const INTERVAL_AFTER_GUESS_MS: u64 = 30_000;
/// A worker's load must have changed by this many bytes per second, and by this part of the expected load.
const LEAST_CHANGE: (u64, u64) = (256 << 10, 8);

/// What a running shard copies now.
#[derive(Clone, Copy, Debug, Default)]
pub struct Traffic {
    pub bytes_per_second: f64,
    pub backlog_bytes: f64,
}

impl Traffic {
    /// A worker that is too busy copies less than its shards need, and only their lag shows that. A backlog at most doubles the load,
    /// since a paused or throttled shard would be no faster elsewhere.
    fn load(self) -> f64 {
        self.bytes_per_second + (self.backlog_bytes / CATCH_UP_SECONDS).min(self.bytes_per_second)
    }
}

/// Follows the loads of one worker's shards. Times are milliseconds of a monotonic clock.
#[derive(Debug, Default)]
pub struct LoadWatch {
    /// The loads with which the last assignment was made.
    assigned: Loads,
    assigned_at_ms: u64,
    watched: BTreeMap<Shard, Watched>,
}

#[derive(Clone, Copy, Debug)]
struct Watched {
    load: f64,
    since_ms: u64,
    at_ms: u64,
}

impl LoadWatch {
    pub fn on_assignment(&mut self, assigned: Loads, now_ms: u64) {
        self.watched.retain(|shard, _| assigned.contains_key(shard));
        (self.assigned, self.assigned_at_ms) = (assigned, now_ms);
    }

    pub fn observe(&mut self, shard: Shard, traffic: Traffic, now_ms: u64) {
        let watched =
            self.watched.entry(shard).or_insert(Watched { load: 0.0, since_ms: now_ms, at_ms: now_ms });
        // At first this is the mean since the shard began, so that the initial zero does not count.
        let span_ms = SMOOTHING_MS.min(now_ms.saturating_sub(watched.since_ms) as f64).max(1.0);
        let weight = (now_ms.saturating_sub(watched.at_ms) as f64 / span_ms).min(1.0);
        watched.load += (traffic.load() - watched.load) * weight;
        watched.at_ms = now_ms;
    }

    /// The assigned shards. One that has only just begun here keeps the load that its previous worker measured.
    pub fn loads(&self) -> Loads {
        let measured = |shard| {
            let watched =
                self.watched.get(shard).filter(|one| one.at_ms - one.since_ms >= LEAST_WATCHED_MS)?;
            Some(watched.load as u64)
        };
        self.assigned.iter().map(|(shard, before)| (shard.clone(), measured(shard).or(*before))).collect()
    }

    /// Whether the worker should rejoin, so that the group assigns by the present loads.
    pub fn is_outdated(&self, now_ms: u64) -> bool {
        let is_guessed = self.assigned.values().any(Option::is_none);
        let total =
            |loads: &Loads| loads.values().flatten().fold(0_u64, |sum, load| sum.saturating_add(*load));
        let expected = total(&self.assigned);
        now_ms >= self.assigned_at_ms + if is_guessed { INTERVAL_AFTER_GUESS_MS } else { INTERVAL_MS }
            && total(&self.loads()).abs_diff(expected) > LEAST_CHANGE.0.max(expected / LEAST_CHANGE.1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEGABYTE: f64 = 1e6;

    /// The second in which a worker with one shard asks for a new assignment, if it does within an hour, and the load that it reports.
    fn asks_at(assigned: Option<f64>, bytes_per_second: f64, backlog_bytes: f64) -> Option<(u64, u64)> {
        let (shard, mut watch) = (Shard::whole("a--b"), LoadWatch::default());
        watch.on_assignment(Loads::from([(shard.clone(), assigned.map(|load| load as u64))]), 0);
        (0..3_600).find_map(|second| {
            watch.observe(shard.clone(), Traffic { bytes_per_second, backlog_bytes }, second * 1_000);
            watch
                .is_outdated(second * 1_000)
                .then(|| (second, watch.loads()[&shard].expect("a measured load")))
        })
    }

    #[test]
    fn a_worker_asks_for_an_assignment_only_if_its_load_has_changed_much() {
        for (case, assigned, rate, backlog, expected) in [
            ("idle", None, 1_000.0, 0.0, None),
            ("guessed", None, MEGABYTE, 0.0, Some((30, 1_000_000))),
            ("as expected", Some(10.0 * MEGABYTE), 11.0 * MEGABYTE, 0.0, None),
            ("grown", Some(10.0 * MEGABYTE), 12.0 * MEGABYTE, 0.0, Some((300, 12_000_000))),
            ("ended", Some(MEGABYTE), 0.0, 0.0, Some((300, 0))),
            ("falling behind", Some(MEGABYTE), MEGABYTE, 30.0 * MEGABYTE, Some((300, 1_500_000))),
            ("far behind", Some(MEGABYTE), MEGABYTE, 1e12, Some((300, 2_000_000))),
            ("paused with a backlog", None, 0.0, 1e12, None),
        ] {
            assert_eq!(asks_at(assigned, rate, backlog), expected, "{case}");
        }
    }

    #[test]
    fn a_shard_that_has_just_arrived_keeps_the_load_of_its_previous_worker() {
        let (shard, mut watch) = (Shard::whole("a--b"), LoadWatch::default());
        watch.on_assignment(Loads::from([(shard.clone(), Some(500))]), 0);
        let mut load_at = |now_ms| {
            watch.observe(shard.clone(), Traffic { bytes_per_second: 100.0, backlog_bytes: 0.0 }, now_ms);
            watch.loads()[&shard]
        };
        assert_eq!([0, 9_000, 10_000].map(&mut load_at), [Some(500), Some(500), Some(100)]);
    }
}

//! What operators do to a cluster of two Kafka brokers and Strait, and what befalls it, under load.
//!
//! `STRAIT_JOINED_ROUNDS` (0) switches the long scenarios on, and is how often each repeats its fault.
//! `STRAIT_JOINED_SCENARIOS` names some of them, separated by commas. `STRAIT_JOINED_MINUTES` (3) is the length of `endurance`.
//! `STRAIT_JOINED_ELECTIONS` (50 a round) and `STRAIT_JOINED_KILLS` (2 a round) are the sizes of `elections` and `kills`, and
//! `STRAIT_JOINED_SECONDS` ends either of them early.

// The applications of a scenario.
mod workload;
// The scenarios.
mod administration;
mod coordinators;
mod restarts;
mod security;

use std::thread;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use strait_cluster_tests::mixed::MixedCluster;
use strait_cluster_tests::random::Random;
use strait_cluster_tests::settings;
use strait_cluster_tests::wait::{self, Attempt};

use crate::joined::{PATIENCE, STRAIT, is_chosen, partitions, three_brokers};
use workload::Workload;

/// A cluster and what its scenarios share.
struct Run {
    cluster: MixedCluster,
    random: Random,
    rounds: u64,
}

type Scenario = fn(&mut Run) -> Result<()>;

const SHORT: &[(&str, Scenario)] =
    &[("answers", administration::answers_like_kafka), ("hand-over", hand_over)];
const LONG: &[(&str, Scenario)] = &[
    ("coordinators", coordinators::move_under_load),
    ("prepared", coordinators::complete_what_another_prepared),
    ("copier", coordinators::serve_kafkas_copier),
    ("power", restarts::power_losses),
    ("kills", restarts::kills),
    ("elections", restarts::elections),
    ("stops", restarts::controlled_shutdowns),
    ("reassignment", administration::reassignment),
    ("controllers", restarts::controller_kills),
    ("endurance", restarts::endurance),
    ("in-place", restarts::replacement_in_place),
    ("replacement", restarts::replacement),
];

fn rounds() -> u64 {
    settings::number("STRAIT_JOINED_ROUNDS", 0)
}

impl Run {
    fn start() -> Result<Self> {
        Ok(Self { cluster: three_brokers()?, random: Random::announced("joined"), rounds: rounds() })
    }

    fn play(&mut self, name: &str, scenario: Scenario) -> Result<()> {
        let began = Instant::now();
        scenario(self).with_context(|| {
            let log =
                self.cluster.brokers.get(&STRAIT).and_then(|broker| broker.log().ok()).unwrap_or_default();
            let lines: Vec<_> = log.lines().collect();
            format!(
                "scenario {name}; broker {STRAIT} logged:\n{}",
                lines[lines.len().saturating_sub(40)..].join("\n")
            )
        })?;
        eprintln!("{name}: passed in {:.0?}", began.elapsed());
        Ok(())
    }
}

#[test]
fn strait_follows_leads_and_coordinates() -> Result<()> {
    let mut run = Run::start()?;
    for (name, scenario) in SHORT.iter().chain(LONG.iter().filter(|_| rounds() > 0)) {
        if is_chosen(name) {
            run.play(name, *scenario)?;
        }
    }
    Ok(())
}

/// Strait leads all partitions and is killed: Kafka continues with all that Strait has acknowledged.
fn hand_over(run: &mut Run) -> Result<()> {
    let mut load = Workload::start(run, "hand-over")?;
    partitions::lead(&run.cluster, &load.all_topics(), STRAIT)?;
    load.advance()?;
    let strait = run.cluster.broker(STRAIT);
    strait.kill()?;
    let first = thread::scope(|scope| {
        let ask = || partitions::metadata(strait).map(Attempt::Done);
        let asked = scope.spawn(move || wait::until("Strait answers", PATIENCE, ask));
        strait.restart().and(asked.join().expect("no panic"))
    })?;
    ensure!(first.brokers.iter().any(|broker| broker.node_id == STRAIT), "it answers while it is fenced");
    load.finish(&run.cluster).map(drop)
}

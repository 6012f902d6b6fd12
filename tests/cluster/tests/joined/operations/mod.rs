//! What operators do to a cluster of two Kafka brokers and Strait, and what befalls it, under load.
//!
//! `STRAIT_JOINED_ROUNDS` (0) switches the long scenarios on, and is how often each repeats its fault.
//! `STRAIT_JOINED_SCENARIOS` names some of them, separated by commas.

// Leaders and replicas, asked for and changed.
mod partitions;
// The applications of a scenario.
mod workload;
// The scenarios.
mod administration;
mod coordinators;
mod restarts;
mod security;

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use strait_cluster_tests::mixed::{Layout, MixedCluster};
use strait_cluster_tests::random::Random;
use strait_cluster_tests::settings;
use strait_cluster_tests::world::World;

use workload::Workload;

const STRAIT: i32 = 3;
const PATIENCE: Duration = Duration::from_secs(180);
const PROPERTIES: &[&str] = &[
    "offsets.topic.replication.factor=3",
    "transaction.state.log.replication.factor=3",
    "transaction.state.log.min.isr=2",
    "min.insync.replicas=2",
    "auto.leader.rebalance.enable=false",
];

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
    ("stops", restarts::controlled_shutdowns),
    ("reassignment", administration::reassignment),
    ("replacement", restarts::replacement),
];

fn rounds() -> u64 {
    settings::number("STRAIT_JOINED_ROUNDS", 0)
}

impl Run {
    fn start() -> Result<Self> {
        let mut cluster = MixedCluster::start(Layout { properties: PROPERTIES, ..Layout::default() })?;
        cluster.add_strait(STRAIT, &["auto.create.topics.enable=true"])?;
        partitions::create_internal_topics(&cluster)?;
        Ok(Self { cluster, random: Random::announced("joined"), rounds: rounds() })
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
    let Some(_world) = World::enter("joined") else { return Ok(()) };
    let mut run = Run::start()?;
    let chosen = std::env::var("STRAIT_JOINED_SCENARIOS").ok();
    for (name, scenario) in SHORT.iter().chain(LONG.iter().filter(|_| rounds() > 0)) {
        if chosen.as_ref().is_none_or(|names| names.split(',').any(|chosen| chosen == *name)) {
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
    run.cluster.broker(STRAIT).kill()?;
    run.cluster.broker(STRAIT).restart()?;
    load.finish(&run.cluster).map(drop)
}

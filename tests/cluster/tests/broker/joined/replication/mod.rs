//! Leaders and followers of Kafka and of Strait in one cluster. `STRAIT_REPLICATION=all` runs the scenarios, which take
//! some minutes; names separated by commas choose among them.

// The scenarios.
mod divergence;
mod elections;
mod isr;
mod new_replicas;
mod racks;
mod sites;
// Short scenarios in a cluster of their own, which every run of the tier `full` includes.
mod acknowledgements;
mod membership;
// What they use.
mod topic;
mod writers;

use std::time::Instant;

use anyhow::{Result, ensure};
use strait_cluster_tests::mixed::{self, Layout, MixedCluster};

const KAFKA: i32 = 1;
const OTHER_KAFKA: i32 = 2;
const STRAIT: i32 = 3;
const OTHER_STRAIT: i32 = 4;

const PROPERTIES: &[&str] = &[
    "broker.session.timeout.ms=9000",
    "replica.lag.time.max.ms=4000",
    "replica.fetch.backoff.ms=50",
    "auto.leader.rebalance.enable=false",
    "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
];

type Scenario = fn(&MixedCluster) -> Result<()>;

const SCENARIOS: [(&str, Scenario); 11] = [
    ("racks", racks::consumers_read_the_replica_of_their_rack),
    ("sites", sites::the_larger_part_continues),
    ("deleted", new_replicas::replicas_begin_where_records_were_deleted),
    ("throttled", new_replicas::throttled_replicas_take_their_time),
    ("producers", new_replicas::followers_know_producers_when_they_lead),
    ("divergence", divergence::logs_are_equal_after_many_leaders),
    ("isr", isr::the_isr_shrinks_and_grows),
    ("paused", divergence::a_paused_leader_acknowledges_nothing_that_others_lack),
    ("eligible", elections::only_a_replica_that_stopped_cleanly_stays_eligible),
    ("unclean", elections::records_are_lost_only_by_an_unclean_election),
    ("disk", elections::a_leader_that_cannot_write_hands_over),
];

#[test]
#[ignore = "holds 1,000 elections; `tests/run long` runs it"]
fn replicas_of_kafka_and_strait_agree() -> Result<()> {
    let chosen = std::env::var("STRAIT_REPLICATION").unwrap_or_else(|_| "all".to_owned());
    let brokers: &[&[&str]] = &[&["broker.rack=1"], &["broker.rack=2"]];
    let mut cluster = MixedCluster::start(Layout { brokers, properties: PROPERTIES, ..Layout::default() })?;
    for id in [STRAIT, OTHER_STRAIT] {
        cluster.add_strait(id, &[&format!("broker.rack={id}")])?;
    }
    let mut failed = Vec::new();
    for (name, scenario) in SCENARIOS.into_iter().filter(|(name, _)| chosen == "all" || chosen.contains(name))
    {
        let began = Instant::now();
        match scenario(&cluster) {
            Ok(()) => println!("{name}: passed in {:.0?}", began.elapsed()),
            Err(error) => {
                println!("{name}: {error:#}");
                failed.push(name);
            }
        }
    }
    ensure!(
        failed.is_empty(),
        "{failed:?} failed; the log of broker {STRAIT}:\n{}",
        cluster.broker(STRAIT).log()?
    );
    Ok(())
}

/// Three Strait brokers, whose sessions and ISR memberships outlast any pause that a scenario makes.
#[test]
fn strait_brokers_answer_as_kafkas_do() -> Result<()> {
    let properties = &[
        "broker.session.timeout.ms=600000",
        "replica.lag.time.max.ms=600000",
        "auto.leader.rebalance.enable=false",
    ];
    let mut cluster = MixedCluster::start(Layout { brokers: &[], properties, ..Layout::default() })?;
    for id in 1..=3 {
        // These keys affect only the brokers; the controller keeps its long session.
        cluster.add_strait(id, &["broker.session.timeout.ms=4000", "offsets.commit.timeout.ms=500"])?;
    }
    acknowledgements::a_former_leader_leaves_one_batch_in_doubt(&cluster)?;
    acknowledgements::a_replicated_batch_stays_acknowledged(&cluster)?;
    if mixed::release().version >= "4.4" {
        membership::an_unregistered_controller_stops_nothing(&cluster)?;
    }
    membership::an_unenforced_config_is_reported(&cluster)?;
    membership::readiness_follows_the_session(&cluster)?;
    acknowledgements::a_commit_below_the_minimum_isr_only_times_out(&cluster)
}

/// Runs `meanwhile` while the process of a broker stands still.
fn paused<T>(cluster: &MixedCluster, id: i32, meanwhile: impl FnOnce() -> Result<T>) -> Result<T> {
    cluster.broker(id).paused(meanwhile)
}

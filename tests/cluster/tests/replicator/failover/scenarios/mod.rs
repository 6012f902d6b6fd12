//! Whole failover cycles on real processes, drawn by seed. The checker reads both logs and never trusts a report.
//!
//! `STRAIT_SCENARIOS` is the number of scenarios and `STRAIT_FIRST_SCENARIO` the first seed. They run on `strait broker`; those of
//! `on_apache_kafka` are counted by `STRAIT_KAFKA_SCENARIOS`.

// What a scenario consists of.
mod draw;
// The application's consumer group.
mod group;
// One scenario from the first record to the last check.
mod run;

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use strait_cluster_tests::kafka::{self, OURS, Release};
use strait_cluster_tests::settings;

use draw::Scenario;

#[test]
fn on_strait_broker() {
    let at_once = settings::number("STRAIT_SCENARIOS_AT_ONCE", 3);
    run_all(OURS, settings::number("STRAIT_SCENARIOS", 10), at_once);
}

#[test]
#[ignore = "starts two brokers of Apache Kafka for each scenario"]
fn on_apache_kafka() {
    run_all(kafka::CURRENT, settings::number("STRAIT_KAFKA_SCENARIOS", 2), 1);
}

fn run_all(release: Release, count: u64, at_once: u64) {
    let first = settings::number("STRAIT_FIRST_SCENARIO", 0);
    let (next, failures) = (AtomicU64::new(first), Mutex::new(Vec::new()));
    let work = || {
        let seeds = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed))
            .take_while(|seed| *seed < first + count);
        for scenario in seeds.map(Scenario::of) {
            match run::run(&scenario, release) {
                Ok(()) => println!("passed: {scenario:?}"),
                Err(error) => {
                    println!("FAILED: {scenario:?}\n{error:#}");
                    failures.lock().expect("no panic").push(scenario.seed);
                }
            }
        }
    };
    thread::scope(|scope| (0..at_once).for_each(|_| drop(scope.spawn(work))));
    assert_eq!(
        failures.into_inner().expect("no panic"),
        [0_u64; 0],
        "the scenarios of these seeds have failed"
    );
}

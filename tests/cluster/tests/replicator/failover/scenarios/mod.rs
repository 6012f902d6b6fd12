//! Whole failover cycles on Apache Kafka, drawn by seed. The checker reads both logs and never trusts a report.
//!
//! `STRAIT_KAFKA_SCENARIOS` is the number of scenarios and `STRAIT_FIRST_SCENARIO` the first seed. On Strait's broker, the
//! histories of `tests/histories` take their place.

// What a scenario consists of.
mod draw;
// The application's consumer group.
mod group;
// One scenario from the first record to the last check.
mod run;

use strait_cluster_tests::{kafka, settings};

use draw::Scenario;

#[test]
#[ignore = "starts two brokers of Apache Kafka for each scenario"]
fn on_apache_kafka() {
    let (first, mut failures) = (settings::number("STRAIT_FIRST_SCENARIO", 0), Vec::new());
    for scenario in (first..first + settings::number("STRAIT_KAFKA_SCENARIOS", 2)).map(Scenario::of) {
        match run::run(&scenario, kafka::CURRENT) {
            Ok(()) => println!("passed: {scenario:?}"),
            Err(error) => {
                println!("FAILED: {scenario:?}\n{error:#}");
                failures.push(scenario.seed);
            }
        }
    }
    assert_eq!(failures, [0_u64; 0], "the scenarios of these seeds have failed");
}

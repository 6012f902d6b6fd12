//! The target keeps what the source keeps, whatever the defaults of their brokers are, and the audit makes up for tombstones that
//! the flow has missed.

use std::time::Duration;

use anyhow::Result;
use rdkafka::Message;
use rdkafka::producer::BaseRecord;
use serde_json::json;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, reader};

const LIMIT: Duration = Duration::from_secs(60);

#[test]
fn inherited_configs_that_keep_records_reach_the_target() -> Result<()> {
    let world = World::enter();
    let east = Kafka::start_with(OURS, &["log.cleanup.policy=compact", "log.retention.ms=2592000000"])?;
    let west = Kafka::start(OURS)?;
    for name in ["new", "existing"] {
        admin::create(&east, name, 1, &[])?;
    }
    admin::create(&west, "east.existing", 1, &[])?;
    admin::create(&east, "events", 1, &["cleanup.policy=delete", "retention.ms=3600000"])?;
    let mut strait = Strait::start(world.folder(), &Plan::one_flow(&east.address(), &west.address(), ".*"))?;
    let mut wait_for = |remote: &str, name: &str, value: &str| {
        strait.wait(&format!("{remote} has {name}={value}"), LIMIT, |_| {
            let found = admin::configs(&west, remote)?.remove(name).unwrap_or_default();
            Ok(if found == value { Attempt::Done(()) } else { Attempt::NotYet(found) })
        })
    };
    wait_for("east.new", "cleanup.policy", "compact")?;
    wait_for("east.existing", "cleanup.policy", "compact")?;
    wait_for("east.events", "retention.ms", "3600000")?;
    admin::configure(&east, "events", &[("cleanup.policy", "delete")])?;
    wait_for("east.events", "retention.ms", "2592000000")
}

#[test]
fn tombstones_that_were_compacted_away_are_made_up_for_or_reported() -> Result<()> {
    let world = World::enter();
    let east = Kafka::start_with(OURS, &["log.cleaner.backoff.ms=200", "log.initial.task.delay.ms=200"])?;
    let west = Kafka::start(OURS)?;
    let compacted = ["cleanup.policy=compact", "segment.ms=200", "min.cleanable.dirty.ratio=0.01"];
    // The flow is stopped for too long for `stopped` and `paused`. It skips only replaced values of `patient`, and finds
    // `untouched` without gaps. The keys of `edited` cannot be compared.
    let topics = [
        ("stopped", 2_000),
        ("paused", 2_000),
        ("edited", 2_000),
        ("patient", 3_600_000),
        ("untouched", 2_000),
    ];
    for (name, retention_ms) in topics {
        let retention = format!("delete.retention.ms={retention_ms}");
        admin::create(&east, name, 1, &[&compacted[..], &[&retention]].concat())?;
        write(&east, name, "user", Some("present"))?;
    }
    let mut plan = Plan::one_flow(&east.address(), &west.address(), ".*");
    "topic_settings = [{ topics = ['edited'], drop_headers = ['trace'] }]"
        .clone_into(&mut plan.flows[0].extra);
    let mut strait = Strait::start(world.folder(), &plan)?;
    for (name, _) in topics {
        wait_for_key(&west, &format!("east.{name}"), "user", true, || Ok(()))?;
    }

    assert_eq!(strait.stop(LIMIT)?, Some(0));
    write(&east, "stopped", "user", None)?;
    write(&east, "edited", "user", None)?;
    write(&east, "untouched", "other", Some("present"))?;
    let tick = |name| write(&east, name, "tick", Some("tick"));
    wait_for_key(&east, "stopped", "user", false, || tick("stopped").and(tick("patient")))?;
    wait_for_key(&east, "edited", "user", false, || tick("edited"))?;
    strait.restart()?;
    wait_for_tombstone(&west, "east.stopped")?;

    strait.change("POST", &format!("/v1/flows/{FLOW}/topics/paused/pause"), &json!({}))?;
    strait.wait_partition(FLOW, ("paused", 0), "paused", LIMIT)?;
    // A fetch that was waiting at the source may still bring the first record after the pause.
    tick("paused")?;
    write(&east, "paused", "user", None)?;
    wait_for_key(&east, "paused", "user", false, || tick("paused"))?;
    strait.change("POST", &format!("/v1/flows/{FLOW}/topics/paused/resume"), &json!({}))?;
    wait_for_tombstone(&west, "east.paused")?;

    let path = format!("/v1/flows/{FLOW}/ledger");
    let listed = strait.wait_answer(&path, |answer| answer["differences"] != json!([]))?;
    let found = listed["differences"].as_array().into_iter().flatten();
    let found = Vec::from_iter(found.map(|one| json!([one["topic"], one["reason"], one["is_open"]])));
    assert_eq!((found, &listed["ledger"]), (vec![json!(["edited", "missed_tombstones", true])], &json!([])));
    assert!(strait.metric("strait_flow_lost_ranges_total", &["reason=\"missed_tombstones\""])? >= 1.0);
    Ok(())
}

fn write(kafka: &Kafka, topic: &str, key: &str, value: Option<&str>) -> Result<()> {
    let mut writer = Writer::open(&kafka.address(), &[("linger.ms", "0")])?;
    let mut record = BaseRecord::<str, str>::to(topic).partition(0).key(key);
    record.payload = value;
    writer.send(record)?;
    writer.flush().map(drop)
}

/// Waits until a topic has a record with this key, or has none. `meanwhile` runs before each look.
fn wait_for_key(
    kafka: &Kafka,
    topic: &str,
    key: &str,
    is_wanted: bool,
    meanwhile: impl Fn() -> Result<()>,
) -> Result<()> {
    wait::until(&format!("{key} in {topic}: {is_wanted}"), LIMIT, || {
        meanwhile()?;
        let mut is_there = false;
        reader::every(kafka, topic, |record| is_there |= record.key() == Some(key.as_bytes()))?;
        Ok(if is_there == is_wanted { Attempt::Done(()) } else { Attempt::NotYet(is_there.to_string()) })
    })
}

/// Waits until the last record of the key `user` is a tombstone.
fn wait_for_tombstone(kafka: &Kafka, topic: &str) -> Result<()> {
    wait::until(&format!("a tombstone in {topic}"), LIMIT, || {
        let mut is_deleted = false;
        reader::every(kafka, topic, |record| {
            if record.key() == Some(b"user") {
                is_deleted = record.payload().is_none();
            }
        })?;
        Ok(if is_deleted { Attempt::Done(()) } else { Attempt::NotYet("a value".to_owned()) })
    })
}

//! The audit finds what has happened to a copy behind the flow's back.

use std::time::{SystemTime, UNIX_EPOCH};

use rdkafka::producer::BaseRecord;
use serde_json::{Value, json};
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::numbered::{expected, fill};
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, topic};

use crate::states::flow::{
    accept, assert_target, copied_hundred, run, wait_nothing_open, wait_position, wait_problem,
};

/// The kind and the offsets of each open difference.
fn open_differences(strait: &Strait) -> Value {
    let answer = strait.get(&format!("/v1/flows/{FLOW}/ledger")).expect("the ledger");
    let open =
        answer["differences"].as_array().expect("differences").iter().filter(|one| one["is_open"] == true);
    open.map(|one| json!([one["reason"], one["first_offset"], one["last_offset"]])).collect()
}

fn fill_at(kafka: &Kafka, topic: &str, values: &[String], age_ms: i64, now: SystemTime) {
    let at_ms = now.duration_since(UNIX_EPOCH).expect("a time").as_millis() as i64 - age_ms;
    let mut writer = Writer::open(&kafka.address(), &[]).expect("a producer");
    for value in values {
        writer
            .send(BaseRecord::<str, str>::to(topic).partition(0).payload(value).timestamp(at_ms))
            .expect("sent");
    }
    writer.flush().expect("acknowledged");
}

pub(crate) fn deleted_copies_stay_a_problem(bridge: &Bridge) {
    let name = "erased";
    let mut strait = copied_hundred(bridge, name, "");
    admin::delete_records(&bridge.west, "east.erased", 0, 30).expect("deleted");
    // A move does not wait for the audit's next round.
    assert_eq!(run(&strait, &format!("move {FLOW} --to west --yes")), Some(5));
    assert_eq!(open_differences(&strait), json!([["missing_at_target", 0, 29]]));
    strait.kill().expect("killed");
    strait.restart().expect("started");
    accept(&mut strait, "copy_differs", "missing_at_target");
    assert_eq!(open_differences(&strait), json!([]));
    assert_eq!(run(&strait, &format!("repair accept {FLOW} {name} --yes")), Some(4));

    admin::delete_records(&bridge.west, "east.erased", 0, 60).expect("deleted");
    wait_problem(&mut strait, "copy_differs", "missing_at_target");
    assert_eq!(run(&strait, &format!("repair recopy {FLOW} {name} --yes")), Some(0));
    assert_target(bridge, &mut strait, name, &expected("old", 0..100));
    wait_nothing_open(&mut strait);
}

/// Each cluster deletes expired records in its own time.
pub(crate) fn expired_copies_are_no_problem(bridge: &Bridge) {
    const HOUR_MS: i64 = 3_600_000;
    let name = "expired";
    topic::create(&bridge.east, name, 1, &["retention.ms=3600000"]).expect("a topic");
    // A young record keeps the brokers from deleting the segment.
    for (numbers, age_ms) in [(0..1, 0), (1..50, 2 * HOUR_MS), (50..100, 0)] {
        fill_at(&bridge.east, name, &expected("old", numbers), age_ms, SystemTime::now());
    }
    admin::delete_records(&bridge.east, name, 0, 1).expect("deleted");
    let mut strait = bridge.strait(name, name, "");
    assert_target(bridge, &mut strait, name, &expected("old", 1..100));
    let (_, end) = topic::bounds(&bridge.west, "east.expired").expect("the bounds")[&0];
    admin::delete_records(&bridge.west, "east.expired", 0, end - 40).expect("deleted");
    wait_problem(&mut strait, "copy_differs", "missing_at_target");
    assert_eq!(open_differences(&strait), json!([["missing_at_target", 50, 59]]));
}

pub(crate) fn a_stray_record_is_found_between_copies(bridge: &Bridge) {
    let name = "intruded";
    let mut strait = copied_hundred(bridge, name, "");
    fill(&bridge.west, "east.intruded", "stray", 0..3);
    fill(&bridge.east, name, "old", 100..110);
    wait_position(&mut strait, name, 110);
    wait_problem(&mut strait, "copy_differs", "written_at_target");
    assert_eq!(open_differences(&strait), json!([["written_at_target", 100, 102]]));
}

pub(crate) fn an_existing_copy_is_compared(bridge: &Bridge) {
    let (name, now) = ("inherited", SystemTime::now());
    topic::create(&bridge.east, name, 1, &[]).expect("a topic");
    topic::create(&bridge.west, "east.inherited", 1, &[]).expect("a topic");
    fill_at(&bridge.east, name, &expected("old", 0..5_000), 0, now);
    fill_at(
        &bridge.west,
        "east.inherited",
        &[expected("old", 0..100), expected("old", 600..5_000)].concat(),
        0,
        now,
    );
    let mut strait = bridge.strait(name, name, "");
    wait_problem(&mut strait, "copy_differs", "missing_at_target");
    assert_eq!(open_differences(&strait), json!([["missing_at_target", 100, 599]]));
    let is_compared = |answer: &Value| answer["partitions"][0]["compared_until"] == 5_000;
    strait.wait_answer(&format!("/v1/flows/{FLOW}/partitions?topic={name}"), is_compared).expect("compared");
    assert_eq!(run(&strait, &format!("flow verify {FLOW} --topic {name} --wait")), Some(3));
    accept(&mut strait, "copy_differs", "missing_at_target");
    assert_eq!(run(&strait, &format!("flow verify {FLOW} --topic {name} --wait")), Some(0));
}

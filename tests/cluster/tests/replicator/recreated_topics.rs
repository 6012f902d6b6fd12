//! The daemon is killed right after a source topic was recreated: the new topic is copied once, the ledger names the old one, and a
//! partition that `on_recreated` has stopped stays stopped.

use std::time::Duration;

use serde_json::json;
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::numbered::{expected, fill, values};
use strait_cluster_tests::rest::Loss;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::{admin, topic};

const LIMIT: Duration = Duration::from_secs(30);
const NAME: &str = "orders";
const OLD_RECORDS: i64 = 100;

/// A daemon that has copied the old topic and stored that position. From then on it stores only the positions that it must.
fn with_old_topic_copied(bridge: &Bridge, settings: &str) -> Strait {
    topic::create(&bridge.east, NAME, 1, &[]).expect("a topic");
    fill(&bridge.east, NAME, "old", 0..OLD_RECORDS);
    let mut strait = bridge.strait(NAME, NAME, &format!("position_interval_ms = 3600000\n{settings}"));
    wait_for_position(&mut strait, OLD_RECORDS);
    assert_eq!(strait.stop(LIMIT).expect("stopped"), Some(0));
    strait.restart().expect("started again");
    strait.wait_partition(FLOW, (NAME, 0), "running", LIMIT).expect("running");
    strait
}

fn recreate(bridge: &Bridge, records: i64) {
    admin::delete(&bridge.east, NAME).expect("deleted");
    topic::create(&bridge.east, NAME, 1, &[]).expect("recreated");
    fill(&bridge.east, NAME, "new", 0..records);
}

fn kill_and_restart(strait: &mut Strait) {
    strait.kill().expect("killed");
    strait.restart().expect("started again");
}

fn wait_for_position(strait: &mut Strait, position: i64) {
    let look = |strait: &Strait| {
        let status = strait.partition(FLOW, NAME, 0)?;
        Ok(if status["position"] == position {
            Attempt::Done(())
        } else {
            Attempt::NotYet(status.to_string())
        })
    };
    strait.wait(&format!("position {position}"), LIMIT, look).expect("copied");
}

fn assert_both_topics_are_there_once(bridge: &Bridge, strait: &mut Strait, new_records: i64) {
    wait_for_position(strait, new_records);
    let wanted = [expected("old", 0..OLD_RECORDS), expected("new", 0..new_records)].concat();
    assert_eq!(values(&bridge.west, "east.orders").expect("the target"), wanted);
    let loss = Loss { reason: "recreated".to_owned(), offsets: (OLD_RECORDS, -1) };
    assert_eq!(strait.losses(FLOW, NAME, 0).expect("the ledger"), [loss]);
}

#[test]
fn a_kill_before_or_after_the_first_new_records_neither_repeats_nor_skips_any() {
    // With fewer and with more records than the old topic had, whose sequences the target still has.
    for (records, is_copied_before_kill) in [(30, true), (150, true), (150, false)] {
        let bridge = Bridge::enter_ours(&[], &[]);
        let mut strait = with_old_topic_copied(&bridge, "on_recreated = \"continue\"");
        recreate(&bridge, records);
        if is_copied_before_kill {
            wait_for_position(&mut strait, records);
        }
        kill_and_restart(&mut strait);
        fill(&bridge.east, NAME, "new", records..records + 10);
        assert_both_topics_are_there_once(&bridge, &mut strait, records + 10);
    }
}

#[test]
fn a_stop_outlasts_kills_until_the_policy_is_changed() {
    let bridge = Bridge::enter_ours(&[], &[]);
    let mut strait = with_old_topic_copied(&bridge, "");
    recreate(&bridge, 150);
    for _ in 0..2 {
        strait.wait_partition(FLOW, (NAME, 0), "recreated", LIMIT).expect("stopped");
        kill_and_restart(&mut strait);
    }
    strait.wait_partition(FLOW, (NAME, 0), "recreated", LIMIT).expect("still stopped");
    assert_eq!(values(&bridge.west, "east.orders").expect("the target"), expected("old", 0..OLD_RECORDS));
    strait
        .change("PATCH", &format!("/v1/flows/{FLOW}"), &json!({ "on_recreated": "continue" }))
        .expect("changed");
    wait_for_position(&mut strait, 150);
    kill_and_restart(&mut strait);
    fill(&bridge.east, NAME, "new", 150..160);
    assert_both_topics_are_there_once(&bridge, &mut strait, 160);
}

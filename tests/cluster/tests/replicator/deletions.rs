//! `follow_deletions_after_ms` deletes at the target what DeleteRecords has removed at the source, and nothing else.

use std::time::{Duration, Instant};

use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::numbered::{expected, fill, values};
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::{admin, topic};

const FOLLOW: &str = "follow_deletions_after_ms = 2000";
const DELAY: Duration = Duration::from_secs(2);

/// Returns two clusters whose source has `old 0` to `old 99` in each of these topics.
fn filled(topics: &[&str]) -> Bridge {
    let bridge = Bridge::enter_ours(&[], &[]);
    for name in topics {
        topic::create(&bridge.east, name, 1, &[]).expect("a topic");
        fill(&bridge.east, name, "old", 0..100);
    }
    bridge
}

/// Waits until the remote topic holds exactly these values.
fn wait_for_values(bridge: &Bridge, strait: &mut Strait, name: &str, wanted: &[String]) {
    let look = |_: &Strait| {
        let found = values(&bridge.west, &format!("east.{name}"))?;
        let seen = format!("{} records from {:?} to {:?}", found.len(), found.first(), found.last());
        Ok(if found == wanted { Attempt::Done(()) } else { Attempt::NotYet(seen) })
    };
    let what = format!("{} records from {:?} on in the copy of {name}", wanted.len(), wanted.first());
    strait.wait(&what, wait::HANG, look).expect("the records");
}

fn wait_for_error(strait: &mut Strait, parts: [&str; 2]) {
    let look = |strait: &Strait| {
        let error = strait.flow(FLOW)?["last_error"].to_string();
        Ok(if parts.iter().all(|part| error.contains(part)) {
            Attempt::Done(())
        } else {
            Attempt::NotYet(error)
        })
    };
    strait.wait(&format!("an error with {parts:?}"), wait::HANG, look).expect("the reason");
}

/// Follows two deletions in the topic `witness`, one after the other. By then, any earlier deletion would have been followed too.
fn outlast_the_delay(bridge: &Bridge, strait: &mut Strait) {
    wait_for_values(bridge, strait, "witness", &expected("old", 0..100));
    for before in [10, 20] {
        admin::delete_records(&bridge.east, "witness", 0, before).expect("deleted");
        wait_for_values(bridge, strait, "witness", &expected("old", before..100));
    }
}

/// The copy begins at source offset 10, so translated offsets differ from those of the source.
fn assert_followed(offsets: &str, shift: i64) {
    let bridge = filled(&["orders"]);
    admin::delete_records(&bridge.east, "orders", 0, 10).expect("deleted");
    let mut strait = bridge.strait("orders", "orders", &format!("{FOLLOW}\n{offsets}"));
    wait_for_values(&bridge, &mut strait, "orders", &expected("old", 10..100));
    for before in [40, 100] {
        let begun = Instant::now();
        admin::delete_records(&bridge.east, "orders", 0, before).expect("deleted");
        wait_for_values(&bridge, &mut strait, "orders", &expected("old", before..100));
        assert!(begun.elapsed() >= DELAY, "deleted after only {:?}", begun.elapsed());
        let bounds = topic::bounds(&bridge.west, "east.orders").expect("the bounds");
        assert_eq!(bounds[&0], (before - shift, 100 - shift));
    }
    fill(&bridge.east, "orders", "new", 0..5);
    wait_for_values(&bridge, &mut strait, "orders", &expected("new", 0..5));
    assert_eq!(strait.losses(FLOW, "orders", 0).expect("the ledger"), []);
}

#[test]
fn deletions_are_followed_with_translated_offsets() {
    assert_followed("", 10);
}

#[test]
fn deletions_are_followed_with_equal_offsets() {
    assert_followed("offsets = \"same\"", 0);
}

#[test]
fn a_daemon_that_restarts_more_often_than_its_delay_follows_a_deletion() {
    const DELAY: Duration = Duration::from_secs(20);
    let bridge = filled(&["orders"]);
    let settings = format!("standby = true\nfollow_deletions_after_ms = {}", DELAY.as_millis());
    let mut strait = bridge.strait("orders", "orders", &settings);
    let has_bounds = |wanted| topic::bounds(&bridge.west, "orders").is_ok_and(|bounds| bounds[&0] == wanted);
    let reached =
        |is_reached| Ok(if is_reached { Attempt::Done(()) } else { Attempt::NotYet(String::new()) });
    strait.wait("the copy", wait::HANG, |_| reached(has_bounds((0, 100)))).expect("the copy");
    let (begun, mut started) = (Instant::now(), Instant::now());
    admin::delete_records(&bridge.east, "orders", 0, 40).expect("deleted");
    while !has_bounds((40, 100)) {
        assert!(begun.elapsed() < wait::HANG, "the deletion is not followed");
        let is_over = |_: &Strait| reached(has_bounds((40, 100)) || started.elapsed() > DELAY / 2);
        strait.wait("the deletion or the next restart", wait::HANG, is_over).expect("either");
        strait.stop(wait::HANG).expect("stopped");
        strait.restart().expect("started");
        started = Instant::now();
    }
    assert!(begun.elapsed() >= DELAY, "deleted after only {:?}", begun.elapsed());
}

#[test]
fn deleted_records_stay_without_the_setting() {
    let bridge = filled(&["orders", "witness"]);
    let settings = format!("topic_settings = [{{ topics = [\"witness\"], {FOLLOW} }}]");
    let mut strait = bridge.strait("orders", "orders|witness", &settings);
    bridge.assert_copied(&mut strait, "orders");
    admin::delete_records(&bridge.east, "orders", 0, 40).expect("deleted");
    outlast_the_delay(&bridge, &mut strait);
    assert_eq!(values(&bridge.west, "east.orders").expect("the copy"), expected("old", 0..100));
}

#[test]
fn a_deletion_stops_before_a_foreign_record() {
    let bridge = filled(&["orders"]);
    let mut strait = bridge.strait("orders", "orders", FOLLOW);
    bridge.assert_copied(&mut strait, "orders");
    fill(&bridge.west, "east.orders", "foreign", 0..1);
    fill(&bridge.east, "orders", "old", 100..120);
    let kept = [expected("foreign", 0..1), expected("old", 100..120)].concat();
    wait_for_values(&bridge, &mut strait, "orders", &[expected("old", 0..100), kept.clone()].concat());

    admin::delete_records(&bridge.east, "orders", 0, 110).expect("deleted");
    wait_for_error(&mut strait, ["east.orders-0", "offset 100 holds a record that the flow did not copy"]);
    assert_eq!(values(&bridge.west, "east.orders").expect("the copy"), kept);
}

#[test]
fn a_recreated_source_topic_is_no_deletion() {
    let bridge = filled(&["orders", "witness"]);
    let mut strait =
        bridge.strait("orders", "orders|witness", &format!("{FOLLOW}\non_recreated = \"continue\""));
    bridge.assert_copied(&mut strait, "orders");
    admin::delete(&bridge.east, "orders").expect("deleted");
    topic::create(&bridge.east, "orders", 1, &[]).expect("recreated");
    fill(&bridge.east, "orders", "new", 0..150);
    let all = [expected("old", 0..100), expected("new", 0..150)].concat();
    wait_for_values(&bridge, &mut strait, "orders", &all);

    // To follow this deletion would remove the only copy of the old topic.
    admin::delete_records(&bridge.east, "orders", 0, 120).expect("deleted");
    wait_for_error(&mut strait, ["east.orders-0", "a log has lost records"]);
    strait.stop(wait::HANG).expect("stopped");
    strait.restart().expect("started again");
    outlast_the_delay(&bridge, &mut strait);
    assert_eq!(values(&bridge.west, "east.orders").expect("the copy"), all);
}

#[test]
fn a_reset_after_a_truncation_does_not_give_up_the_only_copy() {
    let bridge = filled(&["orders"]);
    let mut strait = bridge.strait("orders", "orders", FOLLOW);
    let saved = bridge.folder("source-data");
    bridge.east.save_data(&saved).expect("saved");
    fill(&bridge.east, "orders", "old", 100..150);
    wait_for_values(&bridge, &mut strait, "orders", &expected("old", 0..150));
    bridge.east.stop().and_then(|()| bridge.east.load_data(&saved)).expect("put back");
    bridge.east.restart().expect("started");
    let partitions = format!("/v1/flows/{FLOW}/partitions?topic=orders");
    strait
        .wait_answer(&partitions, |answer| answer["partitions"][0]["state"] == "truncated")
        .expect("stopped");

    let reset = format!("/v1/flows/{FLOW}/topics/orders/reset");
    strait.change("POST", &reset, &serde_json::json!({ "to": 100 })).expect("reset");
    fill(&bridge.east, "orders", "new", 0..20);
    let all = [expected("old", 0..150), expected("new", 0..20)].concat();
    wait_for_values(&bridge, &mut strait, "orders", &all);
    strait.stop(wait::HANG).and_then(|_| strait.restart()).expect("started again");
    admin::delete_records(&bridge.east, "orders", 0, 110).expect("deleted");
    wait_for_error(&mut strait, ["east.orders-0", "a log has lost records"]);
    assert_eq!(values(&bridge.west, "east.orders").expect("the copy"), all);
}

#[test]
fn a_lost_log_that_starts_beyond_the_position_is_no_deletion() {
    let bridge = filled(&["orders"]);
    let mut strait = bridge.strait("orders", "orders", FOLLOW);
    let saved = bridge.folder("source-data");
    bridge.east.save_data(&saved).expect("saved");
    fill(&bridge.east, "orders", "old", 100..150);
    wait_for_values(&bridge, &mut strait, "orders", &expected("old", 0..150));
    strait.stop(wait::HANG).expect("stopped");
    bridge.east.stop().and_then(|()| bridge.east.load_data(&saved)).expect("put back");
    bridge.east.restart().expect("started");
    fill(&bridge.east, "orders", "new", 0..100);
    admin::delete_records(&bridge.east, "orders", 0, 180).expect("deleted");

    strait.restart().expect("started again");
    wait_for_error(&mut strait, ["east.orders-0", "a log has lost records"]);
    wait_for_values(
        &bridge,
        &mut strait,
        "orders",
        &[expected("old", 0..150), expected("new", 80..100)].concat(),
    );
}

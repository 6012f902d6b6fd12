//! No offset names two different records after a failover, and the offsets are equal again after the failback.

use serde_json::json;
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::topic;
use strait_cluster_tests::wait::{self, Attempt};

use super::logs::{
    assert_equal, committed, create_at_offset, read, wait_for_bounds, write_now, write_transactions,
};
use super::{wait_for_check, wait_for_level};

const SAME_FOR_ORDERS: &str =
    "rename = \"identity\"\ntopic_settings = [{ topics = ['orders'], offsets = \"same\" }]";

#[test]
fn a_failover_jumps_past_the_tail_and_a_promote_needs_no_jump() {
    let bridge = Bridge::enter_ours(&[], &[]);
    let (east, west) = (&*bridge.east, &*bridge.west);
    topic::create(east, "orders", 1, &[]).expect("a topic");
    write_transactions(east, "orders", 0..4);
    let mut strait = bridge.strait("jump", "orders", SAME_FOR_ORDERS);
    assert_equal(&mut strait, [east, west], "orders");
    wait_for_check(&mut strait, "ok");

    for (verb, writes_at, running, numbers) in
        [("promote", west, "west--east", 10..12), ("failback", east, FLOW, 12..14)]
    {
        let report = strait.operate(FLOW, verb, &json!({})).expect("moved");
        assert_eq!(report["operation"]["state"], "done", "{report:#}");
        write_now(writes_at, "orders", numbers.start * 100..numbers.end * 100);
        // Whichever side is active, only east has the aborted records.
        assert_equal(&mut strait, [east, west], "orders");
        // The producers that wrote to the standby while it was active are no reason to doubt the way back.
        wait_for_level(&mut strait, running, "other_writers", "ok");
    }

    strait.stop(wait::HANG).expect("stopped");
    write_now(east, "orders", 2_000..2_020);
    let tail_end = topic::ends(east, "orders").expect("the end")[&0];
    east.kill().and_then(|()| strait.restart()).expect("the source is lost");
    strait.wait_up().expect("started again");
    let report = strait.operate(FLOW, "failover", &json!({ "force": true })).expect("failed over");
    assert_eq!(report["operation"]["state"], "done", "{report:#}");
    write_now(west, "orders", 3_000..3_050);
    let after_tail = |kafka| {
        Vec::from_iter(committed(kafka, "orders").into_iter().filter(|(offset, ..)| *offset >= tail_end))
    };
    assert_eq!(
        after_tail(west).len(),
        50,
        "a consumer that stored the end of the tail gets every new record"
    );

    east.restart().expect("the source is back");
    let report =
        strait.operate(FLOW, "failback", &json!({ "unsent": "drop", "force": true })).expect("failed back");
    assert_eq!(report["operation"]["state"], "done", "{report:#}");
    let unsent = &report["findings"]["unsent"][0];
    assert_eq!(
        (&unsent["records"], &unsent["last_offset"]),
        (&json!(20), &json!(tail_end - 1)),
        "{report:#}"
    );
    assert!(
        report["findings"]["not_covered"]
            .to_string()
            .contains("within the offset range that the failover skipped"),
        "{report:#}"
    );
    write_now(east, "orders", 4_000..4_010);
    wait_for_bounds(&mut strait, [east, west], "orders", wait::HANG);
    assert_eq!((after_tail(east).len(), after_tail(east)), (60, after_tail(west)));
    wait_for_check(&mut strait, "ok");
}

#[test]
fn a_daemon_that_starts_after_the_loss_jumps_past_the_lag_and_leaves_no_fillers() {
    let bridge = Bridge::enter_ours(&[], &[]);
    let (east, west) = (&*bridge.east, &*bridge.west);
    create_at_offset(east, "orders", 5_000);
    write_now(east, "orders", 0..3_000);
    let source_end = topic::ends(east, "orders").expect("the end")[&0];
    let mut strait =
        bridge.strait("padded", "orders", &format!("{SAME_FOR_ORDERS}\npadding_rate_limit = 50"));
    let ready = wait::until("fillers are written and the source's end is stored", wait::HANG, || {
        let stored = read(west, "__strait_state", "read_uncommitted").map(|records| format!("{records:?}"));
        let has_fillers = topic::ends(west, "orders").is_ok_and(|ends| ends.get(&0) > Some(&0));
        let is_stored = stored.is_ok_and(|records| records.contains(&format!(":{source_end},")));
        Ok(if has_fillers && is_stored { Attempt::Done(()) } else { Attempt::NotYet(String::new()) })
    });
    ready.and_then(|()| strait.stop(wait::HANG)).expect("stopped while it pads");
    east.kill().and_then(|()| strait.restart()).expect("the source is lost");
    strait.wait_up().expect("started again");

    let report = strait.operate(FLOW, "failover", &json!({ "force": true })).expect("failed over");
    assert_eq!(report["operation"]["state"], "done", "{report:#}");
    write_now(west, "orders", 9_000..9_001);
    let offsets = Vec::from_iter(committed(west, "orders").into_iter().map(|(offset, ..)| offset));
    assert!(matches!(offsets[..], [offset] if offset >= source_end), "{offsets:?}");
}

#[test]
fn a_topic_that_is_created_at_the_active_target_keeps_its_offsets_after_the_failback() {
    let bridge = Bridge::enter_ours(&[], &[]);
    let (east, west) = (&*bridge.east, &*bridge.west);
    topic::create(east, "orders", 1, &[]).expect("a topic");
    write_now(east, "orders", 0..5);
    let settings = "rename = \"identity\"\ntopic_settings = [{ topics = ['orders.*'], offsets = \"same\" }]";
    let mut strait = bridge.strait("new", "orders.*", settings);
    assert_equal(&mut strait, [east, west], "orders");
    wait_for_check(&mut strait, "ok");
    strait.operate(FLOW, "promote", &json!({})).expect("promoted");

    topic::create(west, "orders-new", 1, &[]).expect("a topic");
    write_transactions(west, "orders-new", 0..2);
    let report = strait.operate(FLOW, "failback", &json!({})).expect("failed back");
    assert_eq!(report["operation"]["state"], "done", "{report:#}");
    write_now(east, "orders-new", 100..110);
    wait_for_bounds(&mut strait, [east, west], "orders-new", wait::HANG);
    assert_eq!(committed(east, "orders-new"), committed(west, "orders-new"));
    wait_for_check(&mut strait, "ok");
}

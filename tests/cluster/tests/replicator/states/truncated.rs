//! A broker comes back with an earlier state of its log.

use std::time::Duration;

use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::numbered::{expected, fill};
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::Attempt;

use crate::states::flow::{
    SOON, accept, assert_losses, assert_names, assert_target, copied_hundred, reset, run, stop,
    wait_nothing_open, wait_position, wait_state,
};

/// After a kill, a partition waits this long for its last request before it continues behind a truncation.
const LATE_REQUESTS: Duration = Duration::from_secs(30);

pub(crate) fn at_the_source(bridge: &Bridge) {
    let name = "shortened";
    let mut strait = copied_hundred(bridge, name, "");
    let copy = bridge.folder("source-data");
    save(&bridge.east, &copy);
    fill(&bridge.east, name, "old", 100..150);
    wait_position(&mut strait, name, 150);
    assert_target(bridge, &mut strait, name, &expected("old", 0..150));
    load(&bridge.east, &copy);
    let detail = wait_state(&mut strait, name, "truncated", SOON);
    assert!(detail.contains("source"), "{detail}");
    assert_names(&detail, &[100, 149]);
    assert_target(bridge, &mut strait, name, &expected("old", 0..150));

    accept(&mut strait, "partition_stopped", "truncated");
    assert_losses(&mut strait, name, &[("truncated", (100, 149))]);
    fill(&bridge.east, name, "new", 0..20);
    assert_target(bridge, &mut strait, name, &[expected("old", 0..150), expected("new", 0..20)].concat());
    wait_nothing_open(&mut strait);
    // Only that one loss was accepted.
    load(&bridge.east, &copy);
    wait_state(&mut strait, name, "truncated", SOON);
}

/// A cold backup repeats its leader epochs, and the source has reached the position again before Strait sees it.
pub(crate) fn at_the_source_and_overgrown(bridge: &Bridge) {
    let name = "overgrown";
    let mut strait = copied_hundred(bridge, name, "");
    let copy = bridge.folder("cold-source-data");
    save(&bridge.east, &copy);
    fill(&bridge.east, name, "old", 100..150);
    wait_position(&mut strait, name, 150);
    let mut wanted = expected("old", 0..150);
    // First a running daemon finds new records beyond its position, and then one that starts finds the log as long as it was.
    for (word, is_restarted) in [("new", false), ("newer", true)] {
        if is_restarted {
            stop(&mut strait);
        } else {
            strait.suspend().expect("suspended");
        }
        load(&bridge.east, &copy);
        fill(&bridge.east, name, word, 0..50);
        fill(&bridge.east, name, word, 50..80);
        if is_restarted { strait.restart() } else { strait.resume() }.expect("back");
        let detail = wait_state(&mut strait, name, "diverged", SOON);
        assert_names(&detail, &[if is_restarted { 179 } else { 149 }]);
        assert_target(bridge, &mut strait, name, &wanted);
        reset(&mut strait, name, 100);
        wanted.extend(expected(word, 0..80));
        assert_target(bridge, &mut strait, name, &wanted);
        wait_position(&mut strait, name, 180);
    }
}

pub(crate) fn at_the_target(bridge: &Bridge) {
    let name = "forgotten";
    let mut strait = copied_hundred(bridge, name, "");
    let copy = bridge.folder("target-data");
    save(&bridge.west, &copy);
    fill(&bridge.east, name, "old", 100..150);
    wait_position(&mut strait, name, 150);
    assert_target(bridge, &mut strait, name, &expected("old", 0..150));
    load(&bridge.west, &copy);
    fill(&bridge.east, name, "old", 150..160);
    // The source still has the records, so nobody has to decide anything.
    assert_target(bridge, &mut strait, name, &expected("old", 0..160));
    assert_losses(&mut strait, name, &[]);
}

/// Positions went back with the records, so that nothing is missing; what the data folder knows is not believed.
pub(crate) fn at_the_target_while_stopped(bridge: &Bridge) {
    let name = "forgotten-while-stopped";
    let mut strait = copied_hundred(bridge, name, "");
    let copy = bridge.folder("earlier-target-data");
    save(&bridge.west, &copy);
    fill(&bridge.east, name, "old", 100..150);
    wait_position(&mut strait, name, 150);
    stop(&mut strait);
    load(&bridge.west, &copy);
    strait.restart().expect("started");
    strait.wait_log("the local cache does not match the state topic", SOON).expect("said");
    fill(&bridge.east, name, "old", 150..160);
    assert_target(bridge, &mut strait, name, &expected("old", 0..160));
    wait_state(&mut strait, name, "running", SOON);
}

#[test]
fn records_that_wait_for_the_target_survive_a_truncation_of_the_source() {
    let bridge = Bridge::enter_ours(&[], &[]);
    let mut strait = copied_hundred(&bridge, "orders", "on_truncated = \"continue\"");
    let copy = bridge.folder("source-data");
    bridge.west.signal("STOP").expect("suspended");
    fill(&bridge.east, "orders", "old", 100..150);
    wait_for_fetch(&mut strait, 150);
    save(&bridge.east, &copy);
    fill(&bridge.east, "orders", "old", 150..200);
    wait_for_fetch(&mut strait, 200);
    load(&bridge.east, &copy);
    strait.wait_log("the source partition's log was truncated", SOON).expect("noticed");
    // The log grows beyond its old end, so that the source could not report the truncation a second time.
    fill(&bridge.east, "orders", "new", 0..80);
    bridge.west.signal("CONT").expect("resumed");
    assert_target(
        &bridge,
        &mut strait,
        "orders",
        &[expected("old", 0..200), expected("new", 0..80)].concat(),
    );
    assert_losses(&mut strait, "orders", &[("truncated", (150, 199))]);
}

/// The stored position is before the truncation, so the source has no reason to report it.
#[test]
fn a_truncation_between_the_stored_position_and_the_end_of_the_copy_is_found() {
    let bridge = Bridge::enter_ours(&[], &[]);
    let mut strait = copied_hundred(&bridge, "orders", "position_interval_ms = 3600000");
    // The data of a running broker looks like that after a crash, so the broker begins a new leader epoch on it.
    let copy = bridge.folder("source-data");
    bridge.east.save_data(&copy).expect("saved");
    fill(&bridge.east, "orders", "old", 100..150);
    wait_position(&mut strait, "orders", 150);
    strait.kill().expect("killed");
    load(&bridge.east, &copy);
    fill(&bridge.east, "orders", "new", 0..80);
    strait.restart().expect("started");
    assert_names(&wait_state(&mut strait, "orders", "diverged", SOON), &[100, 149]);

    let accepted = serde_json::json!({ "on_diverged": "continue" });
    strait.change("PATCH", &format!("/v1/flows/{FLOW}"), &accepted).expect("changed");
    strait.wait_partition(FLOW, ("orders", 0), "running", LATE_REQUESTS + SOON).expect("running");
    let wanted = [expected("old", 0..150), expected("new", 0..80)].concat();
    assert_target(&bridge, &mut strait, "orders", &wanted);
    // The last 50 copies were never counted, so markers may have lain between their records.
    assert_losses(&mut strait, "orders", &[("diverged", (100, -1))]);

    // This time the count enters a leader epoch whose records the target does have.
    strait.kill().expect("killed");
    fill(&bridge.east, "orders", "new", 80..90);
    strait.restart().expect("started");
    assert_target(&bridge, &mut strait, "orders", &[wanted, expected("new", 80..90)].concat());
    assert_eq!(strait.losses(FLOW, "orders", 0).expect("the ledger").len(), 1);
}

#[test]
fn the_new_records_that_an_accepted_restore_leaves_out_are_listed() {
    let (bridge, name) = (&Bridge::enter_ours(&[], &[]), "accepted");
    let (mut strait, copy) = (copied_hundred(bridge, name, ""), bridge.folder("cold-source-data"));
    save(&bridge.east, &copy);
    fill(&bridge.east, name, "old", 100..150);
    wait_position(&mut strait, name, 150);
    stop(&mut strait);
    load(&bridge.east, &copy);
    fill(&bridge.east, name, "new", 0..80);
    strait.restart().expect("started");
    wait_state(&mut strait, name, "diverged", SOON);
    assert_eq!(run(&strait, &format!("repair accept {FLOW} {name} --yes --wait")), Some(0));
    let is_listed = |ledger: &serde_json::Value| {
        let found = &ledger["differences"][0];
        found["first_offset"] == 100 && found["last_offset"] == 149 && found["is_open"] == true
    };
    strait.wait_answer(&format!("/v1/flows/{FLOW}/ledger"), is_listed).expect("listed");
}

/// Waits until the flow holds the records from 100 up to `end`. It has no metric for its fetch offset, so their bytes are counted.
fn wait_for_fetch(strait: &mut Strait, end: i64) {
    const FRAMING_BYTES: usize = 7;
    let values = expected("old", 100..end);
    let record_bytes: usize = values.iter().map(|value| FRAMING_BYTES + "key".len() + value.len()).sum();
    let look = |strait: &Strait| {
        let held = strait.metric("strait_buffer_bytes", &[])?;
        Ok(if held >= record_bytes as f64 {
            Attempt::Done(())
        } else {
            Attempt::NotYet(format!("{held} bytes"))
        })
    };
    strait.wait(&format!("records up to {end} are fetched"), SOON, look).expect("fetched");
}

fn save(kafka: &Kafka, copy: &std::path::Path) {
    kafka.stop().expect("stopped");
    kafka.save_data(copy).expect("saved");
    kafka.restart().expect("started");
}

fn load(kafka: &Kafka, copy: &std::path::Path) {
    kafka.stop().expect("stopped");
    kafka.load_data(copy).expect("put back");
    kafka.restart().expect("started");
}

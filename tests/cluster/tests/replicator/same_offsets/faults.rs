//! Foreign records, refused batches, missing permissions and retention gaps.

use std::time::Duration;

use rdkafka::producer::BaseRecord;
use serde_json::json;
use strait_cluster_tests::access::{self, Resource};
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::compacted::Compacted;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::plan::Plan;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, topic, wait};

use super::logs::{assert_equal, committed, wait_for_bounds, write, write_now, write_transactions};
use super::{SAME, verify, wait_for_check};

#[test]
fn a_foreign_record_shifts_the_records_up_to_the_next_gap() {
    let bridge = Bridge::enter_ours(&[], &[]);
    let (east, west) = (&*bridge.east, &*bridge.west);
    topic::create(east, "orders", 1, &[]).expect("a topic");
    write_now(east, "orders", 0..10);
    let mut strait = bridge.strait("foreign", "orders", SAME);
    assert_equal(&mut strait, [east, west], "orders");
    write_now(west, "orders", 900..901);
    write_now(east, "orders", 10..15);
    let mut writer = Writer::transactional(&east.address(), "checkout", &[]).expect("a producer");
    for numbers in [15..17, 17..20] {
        writer.begin().expect("begun");
        write(&mut writer, "orders", numbers, Duration::ZERO);
        writer.commit().expect("committed");
    }
    strait.wait_partition(FLOW, ("orders", 0), "shifted", wait::HANG).expect("shifted");
    wait_for_bounds(&mut strait, [east, west], "orders", wait::HANG);
    let offsets: Vec<i64> = committed(west, "orders").iter().skip(11).map(|(offset, ..)| *offset).collect();
    assert_eq!(
        offsets,
        [11, 12, 13, 14, 15, 16, 17, 18, 19, 20],
        "the first marker's offset absorbs the shift"
    );

    strait.kill().and_then(|()| strait.restart()).expect("killed and started again");
    assert!(wait_for_check(&mut strait, "failure").contains("orders-0"));
    let shown = strait.wait_partition(FLOW, ("orders", 0), "shifted", wait::HANG).expect("still shifted");
    assert_eq!(
        shown["same_offsets"]["shifted"],
        json!([{ "first_offset": 10, "last_offset": 16, "shift": 1 }])
    );
    assert_eq!(strait.metric("strait_shifted_first_offset", &["topic=\"orders\""]).expect("a metric"), 10.0);
    let verification = verify(&mut strait);
    let differing = verification["differing_records"].as_array().into_iter().flatten();
    let shifted: u64 =
        differing.filter(|one| one["kind"] == "shifted").filter_map(|one| one["records"].as_u64()).sum();
    assert_eq!(shifted, 7, "{verification:#}");
}

#[test]
fn a_recopy_ends_a_shift() {
    let bridge = Bridge::enter_ours(&[], &[]);
    let (east, west) = (&*bridge.east, &*bridge.west);
    topic::create(east, "orders", 1, &[]).expect("a topic");
    write_now(east, "orders", 0..10);
    let mut strait = bridge.strait("recopy", "orders", SAME);
    assert_equal(&mut strait, [east, west], "orders");
    write_now(west, "orders", 900..901);
    write_now(east, "orders", 10..15);
    strait.wait_partition(FLOW, ("orders", 0), "shifted", wait::HANG).expect("shifted");
    wait_for_check(&mut strait, "failure");
    strait.change("POST", &format!("/v1/flows/{FLOW}/topics/orders/recopy"), &json!({})).expect("recopied");
    strait.wait_partition(FLOW, ("orders", 0), "running", wait::HANG).expect("running");
    assert_equal(&mut strait, [east, west], "orders");
    wait_for_check(&mut strait, "ok");
}

#[test]
fn a_reset_accepts_a_shift_only_when_the_offsets_are_equal_again() {
    let bridge = Bridge::enter_ours(&[], &[]);
    let (east, west) = (&*bridge.east, &*bridge.west);
    topic::create(east, "orders", 1, &[]).expect("a topic");
    write_now(east, "orders", 0..10);
    let mut strait = bridge.strait("accept", "orders", SAME);
    assert_equal(&mut strait, [east, west], "orders");
    write_now(west, "orders", 900..901);
    let reset_at_end = |strait: &mut Strait| {
        let end = topic::ends(east, "orders").expect("the end")[&0];
        let partitions = format!("/v1/flows/{FLOW}/partitions");
        strait.wait_answer(&partitions, |answer| answer["partitions"][0]["position"] == end).expect("copied");
        strait
            .change("POST", &format!("/v1/flows/{FLOW}/topics/orders/reset"), &json!({ "to": end }))
            .expect("reset");
    };
    write_now(east, "orders", 10..15);
    reset_at_end(&mut strait);

    // The transaction's marker absorbs the shift. The range still begins at the first late record.
    let mut writer = Writer::transactional(&east.address(), "checkout", &[]).expect("a producer");
    writer.begin().expect("begun");
    write(&mut writer, "orders", 15..17, Duration::ZERO);
    writer.commit().expect("committed");
    write_now(east, "orders", 17..20);
    wait_for_bounds(&mut strait, [east, west], "orders", wait::HANG);
    let found = wait_for_check(&mut strait, "failure");
    assert!(found.contains("source offsets 10 to"), "{found}");
    reset_at_end(&mut strait);
    wait_for_check(&mut strait, "ok");
}

#[test]
fn markers_do_not_take_the_offsets_of_a_refused_batch() {
    let bridge = Bridge::shared();
    let (east, west, name) = (&*bridge.east, &*bridge.west, "same-refused");
    topic::create(east, name, 1, &[]).expect("a topic");
    topic::create(west, name, 1, &["message.timestamp.after.max.ms=60000"]).expect("a remote topic");
    write_transactions(east, name, 0..2);
    let mut writer = Writer::transactional(&east.address(), name, &[]).expect("a producer");
    let (_, time, ..) = committed(east, name)[0];
    for ahead_ms in [0, 1_800_000, 0] {
        writer.begin().expect("begun");
        writer.send(BaseRecord::<str, str>::to(name).payload("v").timestamp(time + ahead_ms)).expect("sent");
        writer.commit().expect("committed");
    }
    let mut strait = bridge.strait(name, name, &format!("{SAME}\nsync_topic_configs = false"));
    strait.wait_partition(FLOW, (name, 0), "refused", wait::HANG).expect("refused");
    let ends = [east, west].map(|kafka| topic::ends(kafka, name).expect("the end")[&0]);
    assert_eq!(ends[1], ends[0] - 4, "the copy ends before the refused record");
    admin::configure(west, name, &[("message.timestamp.after.max.ms", "3600000")]).expect("repaired");
    strait.change("POST", &format!("/v1/flows/{FLOW}/restart"), &json!({})).expect("restarted");
    assert_equal(&mut strait, [east, west], name);
}

#[test]
fn a_target_without_markers_gets_nothing_of_a_transactional_topic() {
    let world = World::enter();
    let (east, west) =
        (Kafka::start(OURS).expect("the source"), Kafka::start_secured(OURS).expect("the target"));
    for name in ["orders", "plain"] {
        topic::create(&east, name, 1, &[]).expect("a topic");
        write_now(&east, name, 0..20);
        admin::delete_records(&east, name, 0, 10).expect("deleted");
    }
    write_transactions(&east, "orders", 0..2);
    for prefix in ["__strait", "orders", "plain", "heartbeats", "mm2", "east"] {
        access::allow(&west, Resource::Topics(prefix), &["All"]).expect("allowed");
    }
    let plan = Plan::one_flow(&east.address(), &west.open_address(), "orders|plain").with(SAME);
    let mut strait = Strait::start(world.folder(), &plan).expect("strait");
    let refused = strait.wait_partition(FLOW, ("orders", 0), "refused", wait::HANG).expect("refused");
    assert!(refused["detail"].to_string().contains("grant Alter on the cluster"), "{refused}");
    assert_equal(&mut strait, [&east, &west], "plain");
    assert_eq!(topic::ends(&west, "orders").expect("the end")[&0], 0);
    access::allow(&west, Resource::Cluster, &["Alter"]).expect("allowed");
    assert_equal(&mut strait, [&east, &west], "orders");
}

#[test]
fn a_retention_gap_is_padded_as_the_flow_says() {
    let bridge = Bridge::enter_ours(&[], &[]);
    let (east, west) = (&*bridge.east, &*bridge.west);
    for (padding, kept) in [("markers", 10), ("fillers", 0)] {
        topic::create(east, padding, 1, &[]).expect("a topic");
        write_now(east, padding, 0..10);
        let mut strait =
            bridge.strait(padding, padding, &format!("{SAME}\nretention_gap_padding = \"{padding}\""));
        assert_equal(&mut strait, [east, west], padding);
        strait.stop(wait::HANG).expect("stopped");
        write_now(east, padding, 10..30_000);
        admin::delete_records(east, padding, 0, 29_990).expect("deleted");
        strait.restart().expect("started again");
        let path = format!("/v1/flows/{FLOW}/partitions");
        strait.wait_answer(&path, |answer| answer["partitions"][0]["position"] == 30_000).expect("copied");
        assert_eq!(committed(west, padding)[kept..], committed(east, padding), "{padding}");
        strait.stop(wait::HANG).expect("stopped");
    }
}

#[test]
fn records_at_other_offsets_are_neither_deleted_nor_continued() {
    let bridge = Bridge::enter_ours(&[], &[]);
    for (kafka, numbers) in [(&*bridge.east, 0..50), (&*bridge.west, 900..905)] {
        topic::create(kafka, "orders", 1, &[]).expect("a topic");
        write_now(kafka, "orders", numbers);
    }
    admin::delete_records(&bridge.east, "orders", 0, 40).expect("deleted");
    let mut strait = bridge.strait("unrelated", "orders", SAME);
    let stopped = strait.wait_partition(FLOW, ("orders", 0), "diverged", wait::HANG).expect("stopped");
    assert!(stopped["detail"].to_string().contains("is not possible"), "{stopped}");
    assert_eq!(topic::bounds(&bridge.west, "orders").expect("the bounds")[&0], (0, 5));
}

#[test]
fn a_compacted_partition_is_not_ready_while_copies_remain() {
    let bridge = Bridge::enter_ours(&["log.cleaner.backoff.ms=200"], &["log.cleaner.backoff.ms=3600000"]);
    let table = Compacted { topic: "table", codec: "zstd", keys: 2_000, age: Duration::from_secs(5 * 3_600) };
    table.fill(&bridge.east).and_then(|()| table.wait_clean(&bridge.east)).expect("a compacted topic");
    let mut strait = bridge.strait("copies", "table", SAME);
    wait_for_bounds(&mut strait, [&bridge.east, &bridge.west], "table", wait::HANG);
    let copy = committed(&bridge.west, "table");
    assert!(committed(&bridge.east, "table").iter().all(|record| copy[record.0 as usize] == *record));
    let has_copies =
        |answer: &serde_json::Value| answer["partitions"][0]["same_offsets"]["has_copies"] == true;
    strait.wait_answer(&format!("/v1/flows/{FLOW}/partitions"), has_copies).expect("shown");
    assert!(wait_for_check(&mut strait, "failure").contains("filled with Strait's tombstones"));
}

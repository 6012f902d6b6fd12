//! The two commands for a topic whose copy has records that the source lacks.

use anyhow::ensure;
use serde_json::json;
use strait_cluster_tests::numbered::{expected, fill, values};
use strait_cluster_tests::{admin, groups, topic};

use super::{Kafka, OURS, Site, until};

const SAVED: &str = "__strait_saved.east.orders";

/// Its ten orders are copied, and `billing` has read seven of them.
fn copied(flow: &str) -> Site {
    let site = Site::running(&format!("refresh_interval_ms = 1000\ngroup_interval_ms = 500\n{flow}"));
    site.wait_for_records("east.orders", 10);
    groups::commit(&site.east, "billing", &[("orders", 0, 7)]).expect("committed");
    site.wait_for("status east--west groups --group billing -o csv", "orders,0,east.orders,7,7,exact,synced");
    site
}

fn recreate(site: &Site, partitions: i32) {
    admin::delete(&site.east, "orders").expect("deleted");
    topic::create(&site.east, "orders", partitions, &[]).expect("a topic");
    fill(&site.east, "orders", "new", 0..3);
    site.wait_for("status east--west partitions -o csv", "recreated");
}

/// Both sides have these orders, also after one more, and nothing is left to accept.
#[track_caller]
fn assert_equal(site: &Site, mut orders: Vec<String>) {
    fill(&site.east, "orders", "last", 0..1);
    orders.extend(expected("last", 0..1));
    site.expect("flow wait east--west --timeout 120s", 0, &["has caught up"]);
    assert_eq!(values(&site.east, "orders").expect("records"), orders);
    assert_eq!(values(&site.west, "east.orders").expect("records"), orders);
    site.wait_for("status", " protected");
}

#[test]
fn a_recreated_topic_stops_and_a_recopy_saves_its_history() {
    let site = copied("");
    recreate(&site, 2);
    site.wait_for("status -o json", "`strait repair restore east--west orders`");
    site.expect("status topics", 0, &["orders:0 has stopped in the state recreated"]);
    site.expect(
        "repair recopy orders --dry-run -o csv",
        0,
        &[&format!("orders,east.orders,2,10,3,10,{SAVED}")],
    );
    assert_eq!(values(&site.west, "east.orders").expect("records"), expected("record", 0..10));
    site.expect("repair recopy orders --yes", 0, &[SAVED]);
    assert_eq!(values(&site.west, SAVED).expect("records"), expected("record", 0..10));
    assert_equal(&site, expected("new", 0..3));
}

#[test]
fn a_recopy_saves_nothing_that_the_source_has_or_that_is_discarded() {
    let site = copied("");
    site.expect("repair restore orders --yes", 5, &["no history that east has lost"]);
    assert_eq!(site.json("repair recopy orders --yes")["topics"][0]["saved_records"], 0);
    site.wait_for_records("east.orders", 10);
    fill(&site.west, "east.orders", "stray", 0..1);
    assert_eq!(site.json("repair recopy orders --discard --yes")["topics"][0]["saved_records"], json!(null));
    assert_equal(&site, expected("record", 0..10));
    assert!(!topic::names(&site.west).expect("topics").contains(SAVED));
}

#[test]
fn no_group_keeps_an_offset_of_the_copy_that_a_recopy_has_replaced() {
    let site = copied("");
    site.expect("flow update sync_group_offsets_interval_ms=100", 0, &[]);
    // Each new copy is shorter than the last, so that the old offset would make the group skip a record.
    for start in 1..=5 {
        admin::delete_records(&site.east, "orders", 0, start).expect("deleted");
        site.expect("repair recopy orders --discard --yes", 0, &[]);
        let synced = format!("orders,0,east.orders,7,{},exact,synced", 7 - start);
        site.wait_for("status east--west groups --group billing -o csv", &synced);
    }
}

#[test]
fn a_paused_topic_is_compared_with_an_existing_copy_only_after_it_is_resumed() {
    let mut site = Site::new();
    topic::create(&site.west, "east.orders", 2, &[]).expect("a topic");
    fill(&site.west, "east.orders", "record", 0..12);
    site.write("", "refresh_interval_ms = 1000\npaused_topics = ['orders']");
    site.start(&[]);
    site.wait_for("status east--west partitions -o csv", "orders,0,east.orders,paused");
    site.expect("flow resume east--west --topic orders", 0, &[]);
    site.wait_for("status east--west partitions -o csv", "orders,0,east.orders,diverged");
}

#[test]
fn a_deleted_topic_is_restored_with_its_configs_and_groups() {
    for flow in ["", "offsets = \"same\""] {
        let site = copied(flow);
        admin::configure(&site.west, "east.orders", &[("segment.ms", "77777777")]).expect("configured");
        admin::delete(&site.east, "orders").expect("deleted");
        site.wait_for("status east--west topics --state orphaned -o csv", "orders,east.orders,orphaned");
        site.wait_for("status -o json", "\"strait repair restore east--west orders\"");
        site.expect("repair recopy orders --yes", 4, &["`strait repair restore east--west orders`"]);
        site.expect("repair restore orders --dry-run -o csv", 0, &["orders,east.orders,10,0"]);
        assert!(!topic::names(&site.east).expect("topics").contains("orders"));
        site.expect("repair restore orders --yes", 0, &[]);
        assert_equal(&site, expected("record", 0..10));
        assert_eq!(admin::configs(&site.east, "orders").expect("configs")["segment.ms"], "77777777");
        assert_eq!(topic::ends(&site.east, "orders").expect("ends").len(), 2);
        site.wait_for(
            "status east--west groups --group billing -o csv",
            "orders,0,east.orders,7,7,exact,synced",
        );
    }
}

#[test]
fn a_restore_names_the_streams_applications_that_read_the_topic() {
    let site = copied("");
    for application in ["billing", "search"] {
        topic::create(&site.east, &format!("{application}-totals-changelog"), 1, &[]).expect("a topic");
    }
    groups::commit(&site.east, "search", &[("search-totals-changelog", 0, 0)]).expect("committed");
    admin::delete(&site.east, "orders").expect("deleted");
    site.wait_for("status east--west topics --state orphaned -o csv", "orders,east.orders,orphaned");
    for option in ["--dry-run", "--yes"] {
        site.expect(
            &format!("repair restore orders {option}"),
            0,
            &["last synced offsets", "input again: billing\n"],
        );
    }
}

#[test]
fn history_is_restored_behind_new_records_and_no_group_skips_one() {
    let site = copied("");
    groups::commit(&site.east, "audit", &[("orders", 0, 4)]).expect("committed");
    site.wait_for("status east--west groups --group audit -o csv", "orders,0,east.orders,4,4,exact,synced");
    recreate(&site, 2);
    groups::commit(&site.east, "billing", &[("orders", 0, 3)]).expect("committed");
    assert_eq!(site.json("repair restore orders --yes")["topics"][0]["rereading_groups"], json!(["audit"]));
    assert_equal(&site, [expected("new", 0..3), expected("record", 0..10)].concat());
    for (group, offset) in [("billing", 3 + 7), ("audit", 0)] {
        let committed = groups::committed(&site.east, group, &[("orders", 0)]).expect("offsets");
        assert_eq!(Vec::from_iter(committed.into_values()), [offset], "{group}");
    }
}

#[test]
fn the_copy_keeps_its_retention_and_a_restore_needs_it_too() {
    let site = copied("");
    admin::configure(&site.east, "orders", &[("retention.ms", "-1")]).expect("configured");
    let retention =
        |topic| admin::configs(&site.west, topic).map(|mut configs| configs.remove("retention.ms"));
    let wait_for = |topic, ms: &str| {
        until(&format!("retention.ms={ms} on {topic}"), || {
            ensure!(retention(topic)?.as_deref() == Some(ms), "another value");
            Ok(())
        });
    };
    wait_for("east.orders", "-1");
    topic::create(&site.east, "witness", 1, &[]).expect("a topic");
    recreate(&site, 2);
    // The sync of configs has made a whole round since.
    for ms in ["77777777", "88888888"] {
        admin::configure(&site.east, "witness", &[("retention.ms", ms)]).expect("configured");
        wait_for("east.witness", ms);
    }
    assert_eq!(retention("east.orders").expect("configs").as_deref(), Some("-1"));
    site.expect("repair restore orders --yes", 5, &["--set retention.ms=-1"]);
    admin::configure(&site.east, "orders", &[("retention.ms", "-1")]).expect("configured");
    site.expect("repair restore orders --yes", 0, &[]);
    assert_equal(&site, [expected("new", 0..3), expected("record", 0..10)].concat());
}

#[test]
fn a_restore_can_be_repeated_after_its_last_record() {
    let site = copied("");
    site.expect("flow pause --topic orders", 0, &[]);
    site.expect("repair restore orders --yes", 0, &["run `strait flow resume east--west --topic orders`"]);
    site.expect("flow resume east--west --topic orders", 0, &[]);
    assert_equal(&site, expected("record", 0..10));
}

fn with_replaced_source() -> Site {
    let mut site = copied("");
    site.stop();
    site.east = Kafka::start(OURS).expect("an empty cluster");
    site.write("", "refresh_interval_ms = 1000");
    site.start(&[]);
    site.expect("flow restart east--west", 0, &[]);
    site
}

#[test]
fn a_topic_that_is_created_at_a_replaced_source_stops_until_somebody_chooses() {
    let new = || expected("new", 0..3);
    for (command, orders) in [("restore", [new(), expected("record", 0..10)].concat()), ("recopy", new())] {
        let site = with_replaced_source();
        topic::create(&site.east, "orders", 2, &["segment.ms=77777777"]).expect("a topic");
        fill(&site.east, "orders", "new", 0..3);
        let repair = format!("repair {command} east--west orders");
        site.wait_for("status east--west partitions -o csv", &format!("`strait {repair}`"));
        assert_eq!(values(&site.west, "east.orders").expect("records"), expected("record", 0..10));
        let segment_ms = || admin::configs(&site.west, "east.orders").expect("configs").remove("segment.ms");
        assert_ne!(segment_ms().as_deref(), Some("77777777"));
        site.expect(&format!("{repair} --yes"), 0, &[]);
        assert_equal(&site, orders);
        assert_eq!(segment_ms().as_deref(), Some("77777777"));
    }
}

#[test]
fn a_topic_is_restored_to_a_cluster_that_has_replaced_the_source() {
    let site = with_replaced_source();
    site.wait_for("repair restore east--west orders --dry-run -o csv", "orders,east.orders,10,0");
    site.expect("repair restore east--west orders --yes", 0, &[]);
    assert_equal(&site, expected("record", 0..10));
    site.wait_for("status east--west groups --group billing -o csv", "orders,0,east.orders,7,7,exact,synced");
}

#[test]
fn a_group_that_only_the_standby_has_is_a_difference() {
    let site = copied("");
    groups::commit(&site.west, "analytics", &[("east.orders", 0, 2)]).expect("committed");
    let listed = site.expect("status differences -o csv", 0, &["group/analytics/orders"]);
    assert!(!listed.contains("group/billing"), "{listed}");
}

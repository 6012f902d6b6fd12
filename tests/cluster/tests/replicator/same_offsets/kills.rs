//! A late start, transactions, old records and compaction holes, through `STRAIT_KILLS` kills (2). `STRAIT_START_OFFSET` (3,000,000) is
//! the first offset of the late topic; with 2,200,000,000 the sequences wrap.

use std::time::{Duration, Instant};

use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::compacted::Compacted;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{groups, segment, settings, topic};

use super::logs::{
    assert_equal, committed, create_at_offset, wait_for_bounds, write, write_now, write_transactions,
};
use super::{SAME, verify, wait_for_check};

const CLEANER: [&str; 1] = ["log.cleaner.backoff.ms=200"];
const TWO_DAYS: Duration = Duration::from_secs(48 * 3_600);
const PAIRS_PER_KILL: u64 = 20;

#[test]
fn every_record_keeps_its_offset() {
    let bridge = Bridge::enter_with(&CLEANER, &CLEANER);
    let (east, west) = (&*bridge.east, &*bridge.west);
    let (kills, start) =
        (settings::number("STRAIT_KILLS", 2), settings::number("STRAIT_START_OFFSET", 3_000_000));
    create_at_offset(east, "late", start);
    for name in ["orders", "history"] {
        topic::create(east, name, 1, &[topic::KEPT]).expect("a topic");
    }
    write_transactions(east, "late", 0..3);
    write(&mut Writer::open(&east.address(), &[]).expect("a producer"), "history", 0..500, TWO_DAYS);
    let table = Compacted { topic: "table", codec: "lz4", keys: 2_000, age: Duration::from_secs(5 * 3_600) };
    table.fill(east).and_then(|()| table.wait_clean(east)).expect("a compacted topic");

    // Each restart has to find the end of the copy at the target.
    let mut strait =
        bridge.strait("all", "late|orders|history|table", &format!("{SAME}\nposition_interval_ms = 5000"));
    let began = Instant::now();
    for kill in 0..kills {
        let before = topic::span(west, "orders");
        write_transactions(east, "orders", kill * PAIRS_PER_KILL..(kill + 1) * PAIRS_PER_KILL);
        let has_grown = |_: &Strait| {
            Ok(if topic::span(west, "orders") > before {
                Attempt::Done(())
            } else {
                Attempt::NotYet(before.to_string())
            })
        };
        strait.wait("more transactions at the target", wait::HANG, has_grown).expect("copying");
        strait.kill().and_then(|()| strait.restart()).expect("killed and started again");
    }
    wait_for_bounds(&mut strait, [east, west], "late", wait::HANG + Duration::from_secs(start / 1_000_000));
    println!("{start} offsets padded and {kills} kills in {:.1?}", began.elapsed());
    for name in ["late", "orders", "history"] {
        assert_equal(&mut strait, [east, west], name);
    }
    let old = segment::batches(west, "history", 0).expect("the log");
    assert!(old.iter().all(|batch| batch.end.is_none()), "old records need no transaction: {old:?}");

    // The cleaner passes over a segment only once a later record has closed it.
    wait_for_bounds(&mut strait, [east, west], "table", wait::HANG);
    let mut next_key = 0;
    let is_clean = |strait: &Strait| {
        let has_copies = strait.partition(FLOW, "table", 0)?["same_offsets"]["has_copies"] == true;
        next_key += 1;
        write_now(east, "table", next_key..next_key + 1);
        Ok(if has_copies { Attempt::NotYet("copies remain".to_owned()) } else { Attempt::Done(()) })
    };
    strait.wait("the copies are removed", wait::HANG, is_clean).expect("cleaned");
    wait_for_check(&mut strait, "ok");
    assert_equal(&mut strait, [east, west], "table");
    let verification = verify(&mut strait);
    assert_eq!(verification["differing_records"], serde_json::json!([]), "{verification:#}");

    let end = topic::ends(east, "orders").expect("the end")[&0];
    groups::commit(east, "billing", &[("orders", 0, end)]).expect("committed");
    let is_synced = |_: &Strait| {
        let offsets = groups::committed(west, "billing", &[("orders", 0)])?;
        Ok(if offsets.values().eq([&end]) {
            Attempt::Done(())
        } else {
            Attempt::NotYet(format!("{offsets:?}"))
        })
    };
    strait.wait("the group has the same offset", wait::HANG, is_synced).expect("synced");
    println!("{} committed records of orders are equal", committed(west, "orders").len());
}

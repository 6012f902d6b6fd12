//! What the offsets cost that a compacted topic lacks, what `strait check` predicts for them, and what consumers can see meanwhile.

use std::collections::HashSet;
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant, SystemTime};

use bytes::Bytes;
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::{admin, binary, segment, topic};
use strait_wire::batch::{BatchBuilder, Compression, DecompressionLimit, Entry, Stamp, closed_batches, open};

use super::logs::{assert_equal, committed, write_now};
use super::{SAME, verify, wait_for_check};

const CLEANER: [&str; 1] = ["log.cleaner.backoff.ms=200"];
const FILLER_KEY: &[u8] = b"\xc0\xc0\xc0\xc0\xc0strait.hole";
const LIMIT: Duration = Duration::from_secs(3_600);

/// A compacted topic, and the most bytes that its copy may take for each offset.
struct Table {
    name: &'static str,
    /// The log begins with the first one.
    offsets: Vec<i64>,
    value_bytes: usize,
    compression_type: &'static str,
    most_bytes: u64,
}

#[test]
fn a_skipped_offset_costs_a_few_bytes() {
    copy(&Bridge::enter_ours(&[], &CLEANER), 2_000_000, 3_000_000);
}

#[test]
#[ignore = "writes and cleans more than a billion fillers"]
fn a_long_history_is_affordable() {
    copy(&Bridge::enter_with(&[], &CLEANER), 100_000_000, 1_000_000_000);
}

fn copy(bridge: &Bridge, hole: i64, start: i64) {
    let (east, west) = (&*bridge.east, &*bridge.west);
    let table = |name, offsets, value_bytes, most_bytes| Table {
        name,
        offsets,
        value_bytes,
        compression_type: "producer",
        most_bytes,
    };
    let tables = [
        table("hole", vec![0, hole], 20_000, 5),
        table("late", vec![start], 20_000, 2),
        table("dense", Vec::from_iter((0..2_000).map(|index| index * 300)), 50, 5),
        Table { compression_type: "lz4", ..table("recompressed", vec![0, 200_000], 50, 6) },
    ];
    tables.iter().for_each(|table| create(east, table));
    let estimates = tables.each_ref().map(|table| estimated_bytes(bridge, table.name));

    let began = Instant::now();
    let mut strait = bridge.strait("holes", "hole|late|dense|recompressed", SAME);
    let has_begun = |_: &Strait| {
        let spans = ["hole", "late"].map(|name| topic::span(west, name));
        Ok(if spans.iter().all(|span| *span > 1) {
            Attempt::Done(())
        } else {
            Attempt::NotYet(format!("{spans:?}"))
        })
    };
    strait.wait("the first fillers", wait::HANG, has_begun).expect("filling");
    strait.kill().expect("killed");
    println!("killed at offsets {:?}", ["hole", "late"].map(|name| topic::span(west, name)));
    strait.restart().expect("started again");
    for table in &tables {
        let end = table.offsets[table.offsets.len() - 1] + 1;
        let is_copied = |_: &Strait| {
            let span = topic::span(west, table.name);
            Ok(if span >= end { Attempt::Done(()) } else { Attempt::NotYet(span.to_string()) })
        };
        strait.wait(&format!("{} is copied", table.name), LIMIT, is_copied).expect("copied");
        println!("{} is copied after {:.0?}", table.name, began.elapsed());
    }
    for (table, estimate) in tables.iter().zip(estimates) {
        let (written, offsets) = (check_log(bridge, table), topic::span(west, table.name).unsigned_abs());
        let fillers = written - (table.offsets.len() * table.value_bytes) as u64;
        println!("{}: {written} bytes for {offsets} offsets; the check predicted {estimate}", table.name);
        assert!(written <= offsets * table.most_bytes, "{} takes {written} bytes", table.name);
        assert!((fillers / 2..=fillers * 2).contains(&estimate), "{}: {estimate} for {fillers}", table.name);
    }
    assert!(wait_for_check(&mut strait, "failure").contains("log cleaner has not removed"));

    for table in &tables {
        let configs = [
            ("cleanup.policy", "compact"),
            ("compression.type", table.compression_type),
            ("max.compaction.lag.ms", "1000"),
        ];
        admin::configure(east, table.name, &configs).expect("configured");
    }
    let mut key = 0;
    for table in &tables {
        // The cleaner passes over a segment only once a later record has closed it.
        let is_clean = |strait: &Strait| {
            let status = strait.partition(FLOW, table.name, 0)?;
            if status["same_offsets"]["has_copies"] == false {
                return Ok(Attempt::Done(()));
            }
            key += 1;
            tables.iter().for_each(|table| write_now(east, table.name, key..key + 1));
            Ok(Attempt::NotYet(status.to_string()))
        };
        strait.wait(&format!("{} is clean", table.name), LIMIT, is_clean).expect("cleaned");
        println!("{} is clean after {:.0?}", table.name, began.elapsed());
    }
    wait_for_check(&mut strait, "ok");
    for name in ["hole", "dense", "recompressed"] {
        assert_equal(&mut strait, [east, west], name);
    }
    // The log of `late` begins at offset 0 at the target.
    let is_equal = |_: &Strait| {
        let (original, copy) = (committed(east, "late"), committed(west, "late"));
        Ok(if original == copy { Attempt::Done(()) } else { Attempt::NotYet(copy.len().to_string()) })
    };
    strait.wait("late has only its records", wait::HANG, is_equal).expect("equal");
    let verification = verify(&mut strait);
    assert_eq!(verification["differing_records"], serde_json::json!([]), "{verification:#}");
}

fn folder(kafka: &Kafka, name: &str) -> PathBuf {
    kafka.folder().expect("a folder").join(format!("data/{name}-0"))
}

/// The key and the value of the record at an offset.
fn record(table: &Table, offset: i64) -> (Bytes, Bytes) {
    (format!("key {offset}").into(), format!("{offset:x<0$}", table.value_bytes).into())
}

/// Writes the log as a cleaner would have left it. No cleaner touches it or its copy for an hour.
fn create(kafka: &Kafka, table: &Table) {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970");
    let mut log = Vec::new();
    for offset in &table.offsets {
        let ((key, value), timestamp) =
            (record(table, *offset), i64::try_from(now.as_millis()).expect("small"));
        let mut builder = BatchBuilder::new(Compression::None, timestamp);
        builder.push(timestamp, Some(&key), Some(&value), &[]);
        let mut batch = builder.finish(Stamp::NONE, *offset).expect("a batch").bytes().to_vec();
        // The leader epoch, which the checksum does not cover.
        batch[12..16].fill(0);
        log.extend(batch);
    }
    let folder = folder(kafka, table.name);
    fs::create_dir(&folder)
        .and_then(|()| fs::write(folder.join(format!("{:020}.log", table.offsets[0])), log))
        .expect("a segment");
    let codec = format!("compression.type={}", table.compression_type);
    topic::create(kafka, table.name, 1, &["cleanup.policy=compact", "min.compaction.lag.ms=3600000", &codec])
        .expect("a topic");
}

fn estimated_bytes(bridge: &Bridge, name: &str) -> u64 {
    let folder = bridge.folder(&format!("check-{name}"));
    let (file, plan) = (folder.join("strait.toml"), bridge.plan(name).with(SAME));
    fs::write(
        &file,
        plan.to_toml(&folder.join("data"), strait_cluster_tests::ports::free()).expect("a plan"),
    )
    .expect("a file");
    let output =
        Command::new(binary::path()).arg("check").arg(file).args(["-o", "json"]).output().expect("it runs");
    let report = String::from_utf8_lossy(&output.stdout);
    let megabytes = report
        .split_once(" MB on each replica")
        .and_then(|(before, _)| before.rsplit(' ').next()?.parse::<f64>().ok());
    (megabytes.unwrap_or_else(|| panic!("no estimate: {report}")) * 1e6) as u64
}

/// Asserts that the copy has the table's records at their offsets, and otherwise only fillers. Nothing has been removed from it, so no
/// consumer can have seen anything else. Returns its size.
fn check_log(bridge: &Bridge, table: &Table) -> u64 {
    let (mut size, mut found, mut only_fillers) = (0, Vec::new(), HashSet::new());
    for path in segment::segments(&folder(&bridge.west, table.name)).expect("the segments") {
        for entry in closed_batches(fs::read(path).expect("a segment").into()) {
            let Ok(Entry::Closed(batch)) = entry else { panic!("{} is damaged", table.name) };
            size += batch.size() as u64;
            if only_fillers.contains(&batch.payload()) {
                continue;
            }
            let mut records = open(&batch, DecompressionLimit(64 << 20)).expect("records");
            records.retain(|one| one.value.is_some() || one.key.as_deref() != Some(FILLER_KEY));
            if records.is_empty() {
                only_fillers.insert(batch.payload());
            }
            found.extend(records.into_iter().map(|one| (one.offset, one.key.zip(one.value))));
        }
    }
    let expected = Vec::from_iter(table.offsets.iter().map(|offset| (*offset, Some(record(table, *offset)))));
    assert!(found == expected, "{} has {} records", table.name, found.len());
    size
}

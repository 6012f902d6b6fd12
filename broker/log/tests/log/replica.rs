//! Logs that are one replica of several. Power losses are in the simulation of `strait-broker-core`.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use strait_broker_log::{DataFolder, DiskStore, LogConfig, PartitionLog, PartitionOffset};
use tempfile::TempDir;

use crate::support::{NOW_MS, appended, offsets};

fn open(path: &Path) -> (DataFolder, PartitionLog) {
    let folder = DataFolder::open(Arc::new(DiskStore), path).expect("a folder");
    let log = folder.open_replica_log(("orders", 0), LogConfig::default(), false, NOW_MS).expect("a log");
    (folder, log)
}

/// Three segments of three batches of two records, closed cleanly with the high watermark at 16.
fn written() -> TempDir {
    let temporary = TempDir::new().expect("a temporary folder");
    let (folder, mut log) = open(temporary.path());
    for number in 0..9 {
        if number % 3 == 0 {
            log.roll(NOW_MS).expect("rolled");
        }
        appended(&mut log, &["first", "second"]);
    }
    log.close().expect("closed");
    assert_eq!(log.high_watermark(), 0, "neither appends nor flushes raise it");
    let at = |offset| [PartitionOffset { topic: "orders".to_owned(), partition: 0, offset }];
    folder
        .write_recovery_points(&at(18))
        .and(folder.write_high_watermarks(&at(16)))
        .and(folder.mark_clean(7))
        .expect("stored");
    temporary
}

#[test]
fn a_replica_starts_with_the_stored_high_watermark_and_truncates_whole_batches() {
    let temporary = written();
    let (_, mut log) = open(temporary.path());
    assert_eq!((log.high_watermark(), log.end_offset(), log.take_damages()), (16, 18, vec![]));
    log.truncate_to(9).expect("truncated");
    assert_eq!((log.high_watermark(), log.end_offset()), (8, 8));
}

#[test]
fn a_replica_ends_before_flushed_records_that_are_damaged() {
    for batch in 0..9 {
        let temporary = written();
        let file = |extension| temporary.path().join(format!("orders-0/{:020}.{extension}", batch / 3 * 6));
        let mut bytes = fs::read(file("log")).expect("a segment");
        let end = bytes.len() / 3 * (batch as usize % 3 + 1);
        bytes[end - 10..end].fill(0xff);
        // Without its index the segment is read at the start.
        fs::write(file("log"), bytes).and(fs::remove_file(file("index"))).expect("damaged");
        for _start in 0..2 {
            let (_, mut log) = open(temporary.path());
            assert_eq!((log.high_watermark(), log.end_offset()), (batch * 2, batch * 2));
            assert_eq!(offsets(&log, 0), Vec::from_iter(0..batch * 2));
            assert_ne!(log.take_damages(), []);
        }
    }
}

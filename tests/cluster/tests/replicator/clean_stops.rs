//! After a clean stop, no request of the previous daemon can still arrive, so a partition continues under its producer id. After a kill,
//! it retires that id before it writes old records. It waits in neither case.

use std::time::Duration;

use anyhow::Result;
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::digest::Contents;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{produce, segment, topic};

const TOPIC: &str = "changelog";
const REMOTE: &str = "east.changelog";
const WAIT: &str = "may still reach the target";
const RECORDS_PER_ROUND: u64 = 10;
const OLD: Duration = Duration::from_hours(48);

fn write_round(writer: &mut Writer, round: u64, age: Duration) -> Result<u64> {
    let numbers = round * RECORDS_PER_ROUND..(round + 1) * RECORDS_PER_ROUND;
    produce::send_keyed(writer, (TOPIC, 1), numbers, age)?;
    writer.flush()
}

fn detail(strait: &Strait) -> Result<String> {
    Ok(strait.partition(FLOW, TOPIC, 0)?["detail"].to_string())
}

/// The wait would last 30 s, so it cannot pass unseen between two looks.
fn assert_copied_without_wait(bridge: &Bridge, strait: &mut Strait, round: u64) {
    let records = ((round + 1) * RECORDS_PER_ROUND) as usize;
    let look = |strait: &Strait| {
        let detail = detail(strait)?;
        assert!(!detail.contains(WAIT), "in round {round}: {detail}");
        let copy = Contents::read(&bridge.west, REMOTE)?;
        Ok(if copy.count() >= records { Attempt::Done(copy) } else { Attempt::NotYet(detail) })
    };
    let copy = strait.wait(&format!("{records} records in {REMOTE}"), wait::HANG, look).expect("copied");
    assert_eq!(copy.count(), records);
    Contents::read(&bridge.east, TOPIC).expect("the source").assert_same(&copy);
}

#[test]
fn only_a_kill_causes_a_marker() {
    let bridge = Bridge::enter_ours(&[], &[]);
    topic::create(&bridge.east, TOPIC, 1, &["cleanup.policy=compact"]).expect("a topic");
    let mut writer = Writer::open(&bridge.east.address(), &[]).expect("a producer");
    write_round(&mut writer, 0, Duration::ZERO).expect("written");
    let mut strait = bridge.strait(TOPIC, TOPIC, "");
    assert_copied_without_wait(&bridge, &mut strait, 0);
    for round in [1, 3] {
        assert_eq!(strait.stop(wait::HANG).expect("stopped"), Some(0), "exit code");
        write_round(&mut writer, round, OLD).expect("written");
        if round == 3 {
            // Another machine has no cache, and learns of the clean stop from the state topic.
            strait.delete_data().expect("deleted");
        }
        strait.restart().expect("started again");
        assert_copied_without_wait(&bridge, &mut strait, round);
        write_round(&mut writer, round + 1, Duration::ZERO).expect("written");
        assert_copied_without_wait(&bridge, &mut strait, round + 1);
    }

    let markers = || {
        let batches = segment::batches(&bridge.west, REMOTE, 0).expect("the log");
        batches.iter().filter(|batch| batch.end.is_some()).count()
    };
    assert_eq!(markers(), 0);
    strait.kill().expect("killed");
    write_round(&mut writer, 5, OLD).expect("written");
    strait.restart().expect("started again");
    assert_copied_without_wait(&bridge, &mut strait, 5);
    assert_eq!(markers(), 1);
}

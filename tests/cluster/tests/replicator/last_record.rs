//! A copy that has caught up ends with a record, as readers such as Debezium and Karapace require.

use std::ops::Range;
use std::time::{Duration, SystemTime};

use rdkafka::producer::BaseRecord;
use strait_cluster_tests::bridge::Bridge;
use strait_cluster_tests::segment::{self, Batch};
use strait_cluster_tests::topic;
use strait_cluster_tests::writer::Writer;

const MONTH: Duration = Duration::from_secs(30 * 24 * 3_600);
const COMPACTED: &str = "cleanup.policy=compact";

fn write(writer: &mut Writer, topic: &str, keys: Range<u32>, age: Duration) {
    let time = (SystemTime::now() - age).duration_since(SystemTime::UNIX_EPOCH).expect("after 1970");
    let timestamp = i64::try_from(time.as_millis()).expect("small");
    for key in keys.map(|key| key.to_string()) {
        writer
            .send(BaseRecord::<str, str>::to(topic).key(&key).payload("v").timestamp(timestamp))
            .expect("sent");
    }
    writer.flush().expect("acknowledged");
}

fn remote_batches(bridge: &Bridge, topic: &str) -> Vec<Batch> {
    segment::batches(&bridge.west, &format!("east.{topic}"), 0).expect("the log")
}

#[test]
fn compacted_and_old_topics_end_with_a_record_before_and_after_a_kill() {
    let west = ["producer.id.expiration.check.interval.ms=100"];
    let bridge = Bridge::enter_ours(&[], &west);
    let topics = [
        ("schemas", COMPACTED, Duration::ZERO),
        ("history", topic::KEPT, MONTH),
        ("table", COMPACTED, MONTH),
    ];
    let mut writer = Writer::open(&bridge.east.address(), &[]).expect("a producer");
    for (name, config, _) in topics {
        topic::create(&bridge.east, name, 1, &[config]).expect("a topic");
    }
    // Only new layouts store positions, so the restart has to find each last record at the target.
    let mut strait = bridge.strait("all", "schemas|history|table", "position_interval_ms = 3600000");
    for (keys, kills) in [(0..10, false), (10..11, true), (11..15, false)] {
        for (name, _, age) in topics {
            write(&mut writer, name, keys.clone(), age);
        }
        for (name, ..) in topics {
            bridge.assert_copied(&mut strait, name);
        }
        if kills {
            strait.kill().expect("killed");
            strait.restart().expect("started again");
        }
        for (name, ..) in topics {
            let batches = remote_batches(&bridge, name);
            assert!(batches.last().is_some_and(|last| last.end.is_none()), "{name}, {keys:?}: {batches:?}");
        }
    }
    let markers = remote_batches(&bridge, "schemas").iter().filter(|batch| batch.end.is_some()).count();
    assert_eq!(markers, 0, "recent records with consecutive offsets need no marker");
}

#[test]
fn a_compacted_topic_with_transactions_at_the_source_ends_with_a_record() {
    let bridge = Bridge::enter_ours(&[], &[]);
    topic::create(&bridge.east, "changelog", 1, &[COMPACTED]).expect("a topic");
    let mut writer = Writer::transactional(&bridge.east.address(), "streams", &[]).expect("a producer");
    let mut strait = bridge.strait("changelog", "changelog", "");
    for (keys, commits) in [(0..5, true), (5..9, false), (9..10, true), (10..20, true)] {
        writer.begin().expect("begun");
        write(&mut writer, "changelog", keys, Duration::ZERO);
        if commits { writer.commit() } else { writer.abort() }.expect("ended");
        bridge.assert_copied(&mut strait, "changelog");
        let batches = remote_batches(&bridge, "changelog");
        assert!(batches.last().is_some_and(|last| last.end.is_none()), "{batches:?}");
    }
}

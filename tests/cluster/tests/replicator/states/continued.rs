//! The remote partition has copies beyond the stored position that the flow's sequences do not count.

use rdkafka::producer::BaseRecord;
use strait_cluster_tests::bridge::Bridge;
use strait_cluster_tests::numbered::{expected, fill};
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::writer::Writer;

use crate::states::flow::{
    SOON, assert_names, assert_target, copied_hundred, reset, stop, wait_position, wait_state,
};

/// While Strait is stopped, the source gets 60 records, and `writer` copies the first 50.
fn copied_by(bridge: &Bridge, name: &str, writer: &mut Writer) -> Strait {
    let mut strait = copied_hundred(bridge, name, "");
    stop(&mut strait);
    let now_ms = std::time::UNIX_EPOCH.elapsed().expect("after 1970").as_millis() as i64;
    let mut at_source = Writer::open(&bridge.east.address(), &[]).expect("a producer");
    for (writer, topic) in [(&mut at_source, name), (writer, &format!("east.{name}"))] {
        for value in expected("old", 100..150) {
            let record = BaseRecord::<str, str>::to(topic).partition(0).timestamp(now_ms).payload(&value);
            writer.send(record).expect("sent");
        }
        writer.flush().expect("acknowledged");
    }
    fill(&bridge.east, name, "old", 150..160);
    strait
}

/// As after a rollback to MirrorMaker 2, which may use transactions.
pub(crate) fn by_another_tool(bridge: &Bridge) {
    let (name, mut writer) = ("continued", transaction(bridge, "tool"));
    let mut strait = copied_by(bridge, name, &mut writer);
    writer.commit().expect("committed");
    for stops in [true, false] {
        strait.restart().expect("started");
        assert_names(&wait_state(&mut strait, name, "diverged", SOON), &[100]);
        if stops {
            stop(&mut strait);
        }
    }
    reset(&mut strait, name, 150);
    assert_target(bridge, &mut strait, name, &expected("old", 0..160));
}

/// Strait 0.4.0 was killed in a transaction, which its coordinator aborts before or after the next start.
pub(crate) fn in_an_open_transaction(bridge: &Bridge) {
    for (name, is_open) in [("unfinished", true), ("aborted", false)] {
        let mut writer = transaction(bridge, name);
        let mut strait = copied_by(bridge, name, &mut writer);
        if !is_open {
            writer.abort().expect("aborted");
        }
        strait.restart().expect("started");
        wait_position(&mut strait, name, 160);
        if is_open {
            writer.abort().expect("aborted");
        }
        assert_target(bridge, &mut strait, name, &expected("old", 0..160));
    }
}

fn transaction(bridge: &Bridge, id: &str) -> Writer {
    let writer = Writer::transactional(&bridge.west.address(), id, &[]).expect("a producer");
    writer.begin().expect("begun");
    writer
}

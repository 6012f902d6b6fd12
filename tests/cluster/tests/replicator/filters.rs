//! With a filter and header changes, the target has exactly the matching records once, however often Strait is killed.
//! `STRAIT_FILTER_KILLS` sets the number of kills.

use std::ops::Range;
use std::process::Command;
use std::time::Duration;

use rdkafka::Message;
use rdkafka::message::{Header, Headers, OwnedHeaders};
use rdkafka::producer::BaseRecord;
use serde_json::json;
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{binary, groups, reader, settings, topic};

const SOON: Duration = Duration::from_secs(120);
const ROUND: i64 = 1_000;
const RULES: &str = "[[flows.topic_settings]]\ntopics = ['.*']\nkeep_if = [{ header = 'Region', equals = 'eu' }]\n\
                     drop_if = [{ key_prefix = 'tmp-' }]\ndrop_headers = ['Region']\n\
                     add_headers = [{ name = 'Origin', value = '{source}' }, { name = 'at', value = '{offset}' }]";

/// Single records, and runs that are longer than a batch.
fn is_european(offset: i64) -> bool {
    offset % 3 != 1 && offset % 700 < 450
}

fn is_kept(offset: i64) -> bool {
    is_european(offset) && offset % 11 != 0
}

/// Each record's value is its offset.
fn write(writer: &mut Writer, topic: &str, offsets: Range<i64>) {
    for offset in offsets {
        let (key, value) =
            (format!("{}{offset}", if offset % 11 == 0 { "tmp-" } else { "" }), offset.to_string());
        let region = Header { key: "Region", value: Some(if is_european(offset) { "eu" } else { "us" }) };
        let record =
            BaseRecord::to(topic).key(&key).payload(&value).headers(OwnedHeaders::new().insert(region));
        writer.send(record).expect("sent");
    }
    writer.flush().expect("acknowledged");
}

fn writer(bridge: &Bridge) -> Writer {
    Writer::open(&bridge.east.address(), &[("batch.num.messages", "100"), ("compression.type", "lz4")])
        .expect("a producer")
}

fn wait_position(strait: &mut Strait, topic: &str, at_least: i64) {
    let look = |strait: &Strait| {
        let status = strait.partition(FLOW, topic, 0)?;
        Ok(if status["position"].as_i64() >= Some(at_least) {
            Attempt::Done(())
        } else {
            Attempt::NotYet(status.to_string())
        })
    };
    strait.wait(&format!("{topic} is copied up to {at_least}"), SOON, look).expect("copied");
}

/// The source and target offset of each copy, whose headers are checked.
fn copies(bridge: &Bridge, topic: &str) -> Vec<(i64, i64)> {
    let mut copies = Vec::new();
    let visit = |message: &rdkafka::message::BorrowedMessage<'_>| {
        let value = message.payload().expect("a value");
        let headers = Vec::from_iter(
            message.headers().expect("headers").iter().map(|header| (header.key, header.value)),
        );
        assert_eq!(headers, [("Origin", Some(&b"east"[..])), ("at", Some(value))]);
        copies.push((String::from_utf8_lossy(value).parse().expect("an offset"), message.offset()));
    };
    reader::every(&bridge.west, &format!("east.{topic}"), visit).expect("read");
    copies
}

#[test]
fn a_filter_copies_exactly_the_matching_records_through_kills() {
    let (bridge, kills) =
        (Bridge::enter_ours(&[], &[]), settings::number("STRAIT_FILTER_KILLS", 3).cast_signed());
    let topics = ["plain", "compacted"];
    topic::create(&bridge.east, "plain", 1, &[]).expect("a topic");
    topic::create(&bridge.east, "compacted", 1, &["cleanup.policy=compact"]).expect("a topic");
    let keys = format!("position_interval_ms = 2000\nsync_group_offsets_interval_ms = 200\n{RULES}");
    let (mut writer, mut strait) = (writer(&bridge), bridge.strait("kills", "plain|compacted", &keys));
    for round in 0..kills {
        let (begin, middle, end) = (round * ROUND, round * ROUND + ROUND / 2, (round + 1) * ROUND);
        topics.iter().for_each(|name| write(&mut writer, name, begin..middle));
        wait_position(&mut strait, "plain", middle);
        // The kill meets these on their way, and the stored position is behind those before them.
        topics.iter().for_each(|name| write(&mut writer, name, middle..end));
        strait.kill().expect("killed");
        strait.restart().expect("started again");
    }
    let end = kills * ROUND;
    for name in topics {
        wait_position(&mut strait, name, end);
        let expected = Vec::from_iter((0..end).filter(|offset| is_kept(*offset)));
        let (copies, remote) = (copies(&bridge, name), format!("east.{name}"));
        assert_eq!(Vec::from_iter(copies.iter().map(|(source, _)| *source)), expected, "{name}");
        println!("{name}: {} of {end} records after {kills} kills", copies.len());
        // At a kept record, at a dropped one, inside a dropped batch, and at the end.
        for offset in [2, 4, 560, end - ROUND / 2, end] {
            let group = format!("{name}-{offset}");
            groups::commit(&bridge.east, &group, &[(name, 0, offset)]).expect("committed");
            let next_at = |target: i64| copies.iter().find(|copy| copy.1 >= target).map(|copy| copy.0);
            let look = |_: &Strait| {
                let committed =
                    groups::committed(&bridge.west, &group, &[(&remote, 0)])?.into_values().next();
                Ok(committed.map_or(Attempt::NotYet("no offset".to_owned()), Attempt::Done))
            };
            let target = strait.wait(&format!("{group} is synced"), SOON, look).expect("synced");
            assert_eq!(next_at(target), expected.iter().copied().find(|kept| *kept >= offset), "{group}");
        }
    }
    let verify = |strait: &Strait| {
        let mut command = Command::new(binary::path());
        let output = command
            .args(["flow", "verify", FLOW, "--wait"])
            .env("STRAIT_ADDRESS", strait.address())
            .output()?;
        Ok(if output.status.success() { Attempt::Done(()) } else { Attempt::NotYet(format!("{output:?}")) })
    };
    strait.wait("the verification passes", SOON, verify).expect("verified");
    assert_eq!(strait.flow(FLOW).expect("the flow")["repeated_records_total"], 0);
}

#[test]
fn a_changed_filter_applies_from_the_position_on_and_skips_nothing() {
    let bridge = Bridge::enter_ours(&[], &[]);
    topic::create(&bridge.east, "plain", 1, &[]).expect("a topic");
    let plan = |rules: &str| bridge.plan("plain").with(&format!("position_interval_ms = 3600000\n{rules}"));
    let (mut writer, mut strait) = (writer(&bridge), bridge.start("change", &plan(RULES)));
    let offsets = || Vec::from_iter(copies(&bridge, "plain").into_iter().map(|(source, _)| source));
    write(&mut writer, "plain", 0..100);
    wait_position(&mut strait, "plain", 100);
    let mut expected = Vec::from_iter((0..100).filter(|offset| is_kept(*offset)));
    let first = expected.len();
    assert_eq!(
        strait.metric("strait_flow_filtered_records_total", &[]).expect("a metric"),
        (100 - first) as f64
    );

    // The stored position is still 0, and another filter cannot count what lies beyond it.
    strait.kill().expect("killed");
    strait.restart_with(&plan(&RULES.replace("'eu'", "'us'"))).expect("started again");
    strait
        .wait_answer(&format!("/v1/flows/{FLOW}"), |flow| flow["repeated_records_total"] == first)
        .expect("reported");
    wait_position(&mut strait, "plain", 100);
    expected.extend((0..100).filter(|offset| !is_european(*offset) && offset % 11 != 0));
    assert_eq!(offsets(), expected);

    // A change while the flow runs repeats nothing.
    let added = json!([{ "name": "Origin", "value": "east" }, { "name": "at", "value": "{offset}" }]);
    let tables = json!([{ "topics": [".*"], "drop_headers": ["Region"], "add_headers": added }]);
    let starts = |strait: &Strait| strait.log().matches("flow is started").count();
    let before = starts(&strait);
    strait
        .change("PATCH", &format!("/v1/flows/{FLOW}"), &json!({ "topic_settings": tables }))
        .expect("changed");
    let has_restarted = |strait: &Strait| {
        Ok(if starts(strait) > before { Attempt::Done(()) } else { Attempt::NotYet(String::new()) })
    };
    strait.wait("the flow restarts", SOON, has_restarted).expect("restarted");
    write(&mut writer, "plain", 100..200);
    wait_position(&mut strait, "plain", 200);
    expected.extend(100..200);
    assert_eq!(offsets(), expected);
}

#[test]
fn kept_records_keep_their_offsets_if_asked() {
    let bridge = Bridge::enter_ours(&[], &[]);
    topic::create(&bridge.east, "plain", 1, &[]).expect("a topic");
    write(&mut writer(&bridge), "plain", 0..30);
    let mut strait = bridge.strait("same", "plain", &format!("offsets = 'same'\n{RULES}"));
    wait_position(&mut strait, "plain", 30);
    let expected = (0..30).filter(|offset| is_kept(*offset)).map(|offset| (offset, offset));
    assert_eq!(copies(&bridge, "plain"), Vec::from_iter(expected));
}

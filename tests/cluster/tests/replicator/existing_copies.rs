//! A copy that the target already has is never copied a second time, whoever wrote it.

use std::ops::Range;
use std::sync::LazyLock;
use std::time::{Duration, SystemTime};

use anyhow::Result;
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::BaseRecord;
use serde_json::json;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::numbered::{expected, fill, values};
use strait_cluster_tests::strait::{Flow, Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, groups};

const LIMIT: Duration = Duration::from_secs(60);
const IDENTITY: &str = "rename = \"identity\"";
/// The timestamp of record 0. Each further record is a millisecond later, on whichever cluster it is written.
static FIRST_MS: LazyLock<i64> = LazyLock::new(|| {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970");
    i64::try_from(now.as_millis()).expect("a time") - 60_000
});

#[test]
fn the_keys_of_a_compacted_earlier_copy_are_compared() -> Result<()> {
    let world = World::enter();
    let (east, west) = (Kafka::start(OURS)?, Kafka::start(OURS)?);
    let put = |kafka: &Kafka, topic: &str, numbers: &mut dyn Iterator<Item = i64>| -> Result<()> {
        admin::create(kafka, topic, 1, &["cleanup.policy=compact"])?;
        let mut writer = Writer::open(&kafka.address(), &[])?;
        for number in numbers {
            let key = number.to_string();
            writer.send(
                BaseRecord::to(topic).partition(0).key(&key).payload("value").timestamp(*FIRST_MS + number),
            )?;
        }
        writer.flush().map(drop)
    };
    put(&east, "table", &mut (0..30_000))?;
    put(&west, "east.table", &mut (-1..100).chain(110..29_900))?;
    let mut strait =
        Strait::start(world.folder(), &Plan::one_flow(&east.address(), &west.address(), "table"))?;
    let expected = [json!(["missing_at_target", 100, 109]), json!(["kept_at_target", 0, 0])];
    strait.wait_answer(&format!("/v1/flows/{FLOW}/ledger"), |ledger| {
        let found = ledger["differences"].as_array().into_iter().flatten();
        let found =
            Vec::from_iter(found.map(|one| json!([one["reason"], one["first_offset"], one["last_offset"]])));
        expected.iter().all(|one| found.contains(one))
    })?;
    Ok(())
}

/// No offset map covers these groups, and the earlier copy of `holed` lacks records that its group has not read.
#[test]
fn a_group_moves_into_an_earlier_copy_only_if_that_has_all_its_unread_records() -> Result<()> {
    let world = World::enter();
    let (east, west) = (Kafka::start(OURS)?, Kafka::start(OURS)?);
    for (name, copied) in [("whole", [10..40, 40..900]), ("holed", [10..40, 45..900])] {
        admin::create(&east, name, 1, &[])?;
        admin::create(&west, name, 1, &[])?;
        write(&east, name, "order", 0..1_000, None)?;
        copied.into_iter().try_for_each(|numbers| write(&west, name, "order", numbers, None))?;
    }
    let plan = Plan::one_flow(&east.address(), &west.address(), "whole|holed").with(IDENTITY);
    let mut strait = Strait::start(world.folder(), &plan)?;
    for name in ["whole", "holed"] {
        strait.wait_partition(FLOW, (name, 0), "diverged", LIMIT)?;
        strait.change("POST", &format!("/v1/flows/{FLOW}/topics/{name}/reset"), &json!({ "to": 900 }))?;
    }
    assert_values(&mut strait, &west, "whole", &expected("order", 10..1_000))?;
    assert_values(
        &mut strait,
        &west,
        "holed",
        &[expected("order", 10..40), expected("order", 45..1_000)].concat(),
    )?;
    ["whole", "holed"].into_iter().try_for_each(|name| groups::commit(&east, name, &[(name, 0, 30)]))?;
    strait.wait("a first offset at the target", LIMIT, |_| {
        let offset = groups::committed(&west, "whole", &[("whole", 0)])?.into_values().next();
        Ok(if offset == Some(20) { Attempt::Done(()) } else { Attempt::NotYet(format!("{offset:?}")) })
    })?;
    // Both copies begin ten records late, and the reset has not accepted the hole.
    strait.wait_answer(&format!("/v1/flows/{FLOW}/ledger?topic=holed"), |ledger| {
        ledger["differences"][0]["last_offset"] == 44
    })?;
    groups::commit(&east, "whole", &[("whole", 0, 35)])?;
    let report = strait.operate(FLOW, "promote", &json!({ "force": true }))?;
    assert_eq!(report["result"], "incomplete", "{report:#}");
    for (name, offset) in [("whole", Some(25)), ("holed", None)] {
        assert_eq!(groups::committed(&west, name, &[(name, 0)])?.into_values().next(), offset, "{report:#}");
    }
    Ok(())
}

#[test]
fn the_copy_of_another_replicator_is_continued_or_held() -> Result<()> {
    let world = World::enter();
    let (east, west) = (Kafka::start(OURS)?, Kafka::start(OURS)?);
    let all = expected("order", 0..100);
    for (case, prefix, rename) in [("default", "east.", ""), ("identity", "", IDENTITY)] {
        let names = ["headers", "unrelated", "changed"].map(|kind| format!("{case}-{kind}"));
        let remotes = names.each_ref().map(|name| format!("{prefix}{name}"));
        for (name, remote) in names.iter().zip(&remotes) {
            admin::create(&east, name, 1, &[])?;
            admin::create(&west, remote, 1, &[])?;
            write(&east, name, "order", 0..100, None)?;
        }
        write(&west, &remotes[0], "order", 0..60, Some("__mskmr"))?;
        fill(&west, &remotes[1], "other", 0..60);
        write(&west, &remotes[2], "changed", 0..60, None)?;
        let plan = Plan::one_flow(&east.address(), &west.address(), &format!("{case}-.*")).with(rename);
        let mut strait = Strait::start(world.folder(), &plan)?;

        assert_values(&mut strait, &west, &remotes[0], &all)?;
        assert_values(&mut strait, &west, &remotes[1], &[expected("other", 0..60), all.clone()].concat())?;
        let held = strait.wait_partition(FLOW, (&names[2], 0), "diverged", LIMIT)?;
        let command = format!("strait repair reset {FLOW} {} --partition 0", names[2]);
        assert!(held["detail"].to_string().contains(&command), "{held}");
        strait.change(
            "POST",
            &format!("/v1/flows/{FLOW}/topics/{}/reset", names[2]),
            &json!({ "to": 60 }),
        )?;
        assert_values(
            &mut strait,
            &west,
            &remotes[2],
            &[expected("changed", 0..60), expected("order", 60..100)].concat(),
        )?;
    }
    Ok(())
}

#[test]
fn a_third_cluster_follows_another_side_and_gets_each_record_once() -> Result<()> {
    let world = World::enter();
    let (east, west, north) = (Kafka::start(OURS)?, Kafka::start(OURS)?, Kafka::start(OURS)?);
    let topics = ["ahead", "behind"];
    for name in topics {
        admin::create(&east, name, 1, &[])?;
        fill(&east, name, "east", 0..50);
    }
    let mut plan = Plan::one_flow(&east.address(), &west.address(), "ahead|behind").with(IDENTITY);
    plan.clusters.push(("north".to_owned(), north.address()));
    plan.flows.push(Flow { target: "north".to_owned(), ..plan.flows[0].clone() });
    let mut strait = Strait::start(world.folder(), &plan)?;
    for (name, (stopped_flow, stopped), running) in
        [("ahead", (FLOW, &west), &north), ("behind", ("east--north", &north), &west)]
    {
        assert_values(&mut strait, stopped, name, &expected("east", 0..50))?;
        strait.change("POST", &format!("/v1/flows/{stopped_flow}/topics/{name}/pause"), &json!({}))?;
        strait.wait_partition(stopped_flow, (name, 0), "paused", LIMIT)?;
        fill(&east, name, "east", 50..150);
        assert_values(&mut strait, running, name, &expected("east", 0..150))?;
    }
    east.stop()?;
    for name in topics {
        fill(&west, name, "west", 0..20);
    }
    let follow = json!({ "source": "west", "target": "north", "rename": "identity", "topics": topics });
    strait.change("POST", "/v1/flows", &follow)?;
    let all = [expected("east", 0..150), expected("west", 0..20)].concat();
    for name in topics {
        assert_values(&mut strait, &north, name, &all)?;
    }

    // The first flow must not bring the records of `behind` that north has received from west meanwhile.
    east.restart()?;
    strait.change("POST", "/v1/flows/east--north/topics/behind/resume", &json!({}))?;
    let held = strait.wait_partition("east--north", ("behind", 0), "diverged", LIMIT)?;
    assert!(
        held["detail"].to_string().contains("the flow west--north has taken over replicating this topic"),
        "{held}"
    );
    assert_eq!(values(&north, "behind")?, all);

    // It takes the partition back in the way that its state describes.
    strait.change("DELETE", "/v1/flows/west--north", &json!({}))?;
    strait.change("POST", "/v1/flows/east--north/restart", &json!({}))?;
    fill(&east, "behind", "east", 150..160);
    assert_values(&mut strait, &north, "behind", &[all, expected("east", 150..160)].concat())
}

#[test]
fn a_copy_with_a_hole_is_held_and_one_that_ends_with_a_replay_is_continued_behind_it() -> Result<()> {
    let world = World::enter();
    let (east, west) = (Kafka::start(OURS)?, Kafka::start(OURS)?);
    for (name, first, (word, second)) in [
        ("hole", 0..50, ("order", 55..60)),
        ("changed", 0..50, ("changed", 50..60)),
        ("replay", 0..150, ("order", 0..50)),
    ] {
        let remote = format!("east.{name}");
        admin::create(&east, name, 1, &[])?;
        admin::create(&west, &remote, 1, &[])?;
        write(&east, name, "order", 0..200, None)?;
        write(&west, &remote, "order", first, None)?;
        write(&west, &remote, word, second, None)?;
    }
    let plan = Plan::one_flow(&east.address(), &west.address(), "hole|changed|replay");
    let mut strait = Strait::start(world.folder(), &plan)?;
    for name in ["hole", "changed"] {
        let held = strait.wait_partition(FLOW, (name, 0), "diverged", LIMIT)?;
        assert!(held["detail"].to_string().contains("source offset 50"), "{held}");
    }
    let wanted = [0..150, 0..50, 150..200].map(|numbers| expected("order", numbers)).concat();
    assert_values(&mut strait, &west, "east.replay", &wanted)
}

#[test]
fn a_third_cluster_that_is_ahead_does_not_get_the_same_records_when_its_new_source_catches_up() -> Result<()>
{
    let world = World::enter();
    let (east, west, north) = (Kafka::start(OURS)?, Kafka::start(OURS)?, Kafka::start(OURS)?);
    admin::create(&east, "orders", 1, &[])?;
    fill(&east, "orders", "east", 0..60);
    let mut plan = Plan::one_flow(&east.address(), &west.address(), "orders").with(IDENTITY);
    plan.clusters.push(("north".to_owned(), north.address()));
    plan.flows.push(Flow { target: "north".to_owned(), ..plan.flows[0].clone() });
    let mut strait = Strait::start(world.folder(), &plan)?;
    assert_values(&mut strait, &west, "orders", &expected("east", 0..60))?;
    strait.change("POST", &format!("/v1/flows/{FLOW}/pause"), &json!({}))?;
    strait.wait_state(FLOW, "paused", LIMIT)?;
    fill(&east, "orders", "east", 60..100);
    assert_values(&mut strait, &north, "orders", &expected("east", 0..100))?;
    let follow = json!({ "source": "west", "target": "north", "rename": "identity", "topics": ["orders"] });
    strait.change("POST", "/v1/flows", &follow)?;
    strait.wait_log("is waiting for the next record at the source", LIMIT)?;
    strait.change("POST", &format!("/v1/flows/{FLOW}/resume"), &json!({}))?;
    fill(&east, "orders", "east", 100..110);
    assert_values(&mut strait, &north, "orders", &expected("east", 0..110))
}

/// Writes records with a key and a timestamp that follow from their numbers.
fn write(kafka: &Kafka, topic: &str, word: &str, numbers: Range<i64>, header: Option<&str>) -> Result<()> {
    let mut writer = Writer::open(&kafka.address(), &[])?;
    for (number, value) in numbers.clone().zip(expected(word, numbers)) {
        let key = format!("key {number}");
        let mut record = BaseRecord::<str, str>::to(topic).partition(0).key(&key).payload(&value);
        record.headers = header.map(|key| OwnedHeaders::new().insert(Header { key, value: Some("east") }));
        writer.send(record.timestamp(*FIRST_MS + number))?;
    }
    writer.flush().map(drop)
}

/// Waits for the last of these values, and then compares all of them.
fn assert_values(strait: &mut Strait, kafka: &Kafka, topic: &str, wanted: &[String]) -> Result<()> {
    let found = strait.wait(&format!("the last record of {topic}"), LIMIT, |_| {
        let found = values(kafka, topic)?;
        Ok(if found.last() == wanted.last() {
            Attempt::Done(found)
        } else {
            Attempt::NotYet(format!("{} records", found.len()))
        })
    })?;
    assert_eq!(found, wanted, "{topic}");
    Ok(())
}

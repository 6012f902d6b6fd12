//! `strait flow verify` on flows that copy: what was changed by hand at the target is found, and nothing else. `STRAIT_VERIFY_RECORDS`
//! (40,000; by hand 10,000,000) is how many records there are; with 1,000,000 and more it also shows what verifying costs.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use rdkafka::producer::BaseRecord;
use serde_json::{Value, json};
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::cases::Cases;
use strait_cluster_tests::compacted::Compacted;
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::numbered::fill;
use strait_cluster_tests::strait::{Flow, Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{binary, corpus, settings, topic};

const PARTITIONS: u64 = 2;
/// From here on speeds are printed.
const MANY: u64 = 1_000_000;
const SOON: Duration = Duration::from_secs(60);
const LONG: Duration = Duration::from_secs(3_600);

#[test]
fn both_sides_are_compared_while_records_are_copied() {
    let bridge = Bridge::shared();
    let records = settings::number("STRAIT_VERIFY_RECORDS", 40_000);
    let mut cases = Cases::begin();
    cases.run("changed by hand", || changed_by_hand(&bridge, records));
    cases.run("both directions", || both_directions(&bridge));
    cases.run("compacted", || compacted(&bridge));
    if records >= MANY {
        cases.run("beside the copy", || beside_the_copy(&bridge, records / 4));
    }
    cases.finish();
}

/// Records of a topic, and what a person did to its copy.
struct Orders {
    topic: &'static str,
    started_ms: i64,
}

impl Orders {
    fn new(topic: &'static str) -> Self {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970");
        let started = since.checked_sub(Duration::from_secs(3_600)).expect("an hour");
        Self { topic, started_ms: i64::try_from(started.as_millis()).expect("a time") }
    }

    fn create(&self, kafka: &Kafka, name: &str) {
        topic::create(kafka, name, PARTITIONS as i32, &[topic::KEPT]).expect("a topic");
    }

    /// Produces the records with these numbers, each to the partition that its number says.
    fn produce(&self, kafka: &Kafka, name: &str, numbers: impl Iterator<Item = Sent>) {
        let mut writer = Writer::open(&kafka.address(), &[("compression.type", "lz4")]).expect("a producer");
        for Sent { number, is_altered } in numbers {
            let sample = corpus::sample(number, self.started_ms);
            let partition = i32::try_from(number % PARTITIONS).expect("a partition");
            let mut record =
                BaseRecord::<str, str>::to(name).partition(partition).timestamp(sample.timestamp);
            record.key = sample.key.as_deref();
            record.payload = if is_altered { Some("altered") } else { sample.value.as_deref() };
            record.headers = sample.headers;
            writer.send(record).expect("sent");
        }
        writer.flush().expect("acknowledged");
    }
}

#[derive(Clone, Copy)]
struct Sent {
    number: u64,
    is_altered: bool,
}

fn sent(number: u64) -> Sent {
    Sent { number, is_altered: false }
}

/// Offsets in partition 0 of the records that are changed. They lie before the last 4,096 records of the copy that is made
/// by hand, because the flow compares those before it continues a copy.
struct Changes {
    lost: u64,
    doubled: u64,
    altered: u64,
    swapped: u64,
}

impl Changes {
    fn within(records: u64) -> Self {
        let part = records / PARTITIONS / 2 / 10;
        Self { lost: part, doubled: part * 2, altered: part * 3, swapped: part * 4 }
    }

    /// What is written for a number.
    fn write(&self, number: u64) -> Vec<Sent> {
        let offset = number / PARTITIONS;
        match offset {
            _ if !number.is_multiple_of(PARTITIONS) => vec![sent(number)],
            _ if offset == self.lost => Vec::new(),
            _ if offset == self.doubled => vec![sent(number); 2],
            _ if offset == self.altered => vec![Sent { number, is_altered: true }],
            _ if offset == self.swapped => vec![sent(number + PARTITIONS)],
            _ if offset == self.swapped + 1 => vec![sent(number - PARTITIONS)],
            _ => vec![sent(number)],
        }
    }

    fn expected(&self) -> BTreeSet<(String, u64, u64)> {
        let found = [
            ("lost", self.lost, self.lost),
            ("doubled", self.doubled, self.doubled),
            ("altered", self.altered, self.altered),
            ("reordered", self.swapped, self.swapped + 1),
            ("reordered", self.swapped + 1, self.swapped),
        ];
        found.into_iter().map(|(kind, source, target)| (kind.to_owned(), source, target)).collect()
    }
}

fn strait_command(strait: &Strait, arguments: &str) -> (Option<i32>, Value) {
    let mut command = Command::new(binary::path());
    command.args(arguments.split_whitespace()).env("STRAIT_ADDRESS", strait.address());
    let output = command.output().expect("it ran");
    let answer = serde_json::from_slice(&output.stdout).unwrap_or_default();
    println!("{arguments}: {}", String::from_utf8_lossy(&output.stderr).trim());
    (output.status.code(), answer)
}

fn found(answer: &Value) -> BTreeSet<(String, u64, u64)> {
    let differing = answer["differing_records"].as_array().expect("a list");
    let found = differing.iter().map(|one| {
        assert_eq!((&one["topic"], &one["partition"]), (&json!("orders"), &json!(0)), "{one}");
        assert_eq!(one["records"], 1, "{one}");
        let offset = |name: &str| one[name].as_u64().expect("an offset");
        (one["kind"].as_str().expect("a kind").to_owned(), offset("source_offset"), offset("target_offset"))
    });
    found.collect()
}

/// The first half of the copy was made by hand, with changes; the flow continues from there, and both halves are compared meanwhile.
fn changed_by_hand(bridge: &Bridge, records: u64) {
    let orders = Orders::new("orders");
    orders.create(&bridge.east, "orders");
    orders.create(&bridge.west, "east.orders");
    let changes = Changes::within(records);
    std::thread::scope(|scope| {
        scope.spawn(|| orders.produce(&bridge.east, orders.topic, (0..records).map(sent)));
        let by_hand = (0..records / 2).flat_map(|number| changes.write(number));
        orders.produce(&bridge.west, "east.orders", by_hand);
    });
    let mut strait = bridge.strait("by-hand", "orders", "");
    for partition in 0..PARTITIONS as i32 {
        strait.wait_partition(FLOW, ("orders", partition), "running", SOON).expect("it copies");
    }
    let (begun, before) = (Instant::now(), strait.usage().expect("usage"));
    let (code, answer) = strait_command(&strait, &format!("flow verify {FLOW} --wait -o json"));
    println!("{} records during the copy in {:.1?}", answer["records"], begun.elapsed());
    assert_eq!((found(&answer), code), (changes.expected(), Some(3)), "{answer}");
    assert_eq!((&answer["state"], &answer["differences"]), (&json!("done"), &json!(5)), "{answer}");
    assert!(answer["records"].as_u64() >= Some(records / 2), "{answer}");

    wait_copied(&mut strait, bridge, "orders", records);
    let copied = strait.usage().expect("usage");
    println!("{:.1} CPU seconds while it copied", copied.cpu_seconds - before.cpu_seconds);
    let answer = verify_with_cost(&strait);
    assert_eq!((found(&answer), &answer["records"]), (changes.expected(), &json!(records)), "{answer}");
    resumes_after_a_death(&mut strait, &changes, &answer);
}

/// Verifies everything, and prints what that costs.
fn verify_with_cost(strait: &Strait) -> Value {
    let (begun, before) = (Instant::now(), strait.usage().expect("usage"));
    let (_, answer) = strait_command(strait, &format!("flow verify {FLOW} --wait -o json"));
    let cost = strait.usage().expect("usage").cpu_seconds - before.cpu_seconds;
    let gib = answer["bytes"].as_f64().expect("bytes") / f64::from(1 << 30);
    println!(
        "{} records, {gib:.2} GiB in {:.1?}: {:.2} CPU seconds a GiB",
        answer["records"],
        begun.elapsed(),
        cost / gib
    );
    answer
}

/// A verification that a person paused, or a death ended, continues and finds the same.
fn resumes_after_a_death(strait: &mut Strait, changes: &Changes, before: &Value) {
    let bytes = before["bytes"].as_u64().expect("bytes");
    let limited = format!("flow verify {FLOW} --limit {} -o json", bytes / 3);
    let (_, begun) = strait_command(strait, &limited);
    let (_, paused) = strait_command(strait, &format!("flow verify {FLOW} --pause -o json"));
    assert_eq!((&paused["id"], &paused["state"]), (&begun["id"], &json!("paused")));
    let (code, _) = strait_command(strait, &format!("flow verify {FLOW} --resume -o json"));
    assert_eq!(code, Some(0));
    strait.kill().expect("killed");
    strait.restart().expect("started again");
    strait.wait_up().expect("up");
    let path = format!("/v1/flows/{FLOW}/verifications/{}", begun["id"].as_str().expect("an id"));
    let done = |strait: &Strait| {
        let Ok(answer) = strait.get(&path) else {
            return Ok(Attempt::NotYet("it is not read yet".to_owned()));
        };
        Ok(if answer["state"] == "done" {
            Attempt::Done(answer)
        } else {
            Attempt::NotYet(answer["state"].to_string())
        })
    };
    let answer = strait.wait("the verification is done", LONG, done).expect("done");
    assert_eq!((found(&answer), &answer["records"]), (changes.expected(), &before["records"]), "{answer}");
    assert_eq!(
        strait.metric("strait_verification_differences", &["kind=\"reordered\""]).expect("a metric"),
        2.0
    );
}

fn wait_copied(strait: &mut Strait, bridge: &Bridge, name: &str, records: u64) {
    let remote = format!("east.{name}");
    let look = |_: &Strait| {
        let span = topic::span(&bridge.west, &remote);
        Ok(if span >= records as i64 {
            Attempt::Done(())
        } else {
            Attempt::NotYet(format!("{span} records"))
        })
    };
    strait.wait("all records are copied", LONG, look).expect("copied");
}

/// Flows in both directions and applications write to one topic: only what one side lacks would be a difference.
fn both_directions(bridge: &Bridge) {
    let clusters = [("east", &bridge.east), ("west", &bridge.west)];
    for (name, cluster) in clusters {
        topic::create(cluster, "shared", 1, &[]).expect("a topic");
        fill(cluster, "shared", name, 0..500);
    }
    let flow = |source: &str, target: &str| Flow {
        source: source.to_owned(),
        target: target.to_owned(),
        topics: vec!["shared".to_owned()],
        extra: "rename = \"identity\"".to_owned(),
    };
    let plan = Plan {
        clusters: clusters.map(|(name, cluster)| (name.to_owned(), cluster.address())).into(),
        flows: vec![flow("east", "west"), flow("west", "east")],
        ..Plan::default()
    };
    let mut strait = bridge.start("both-directions", &plan);
    // The own records of each side stand between those that were copied.
    for (count, (name, cluster)) in (1..).zip(clusters.into_iter().cycle().take(4)) {
        fill(cluster, "shared", name, 500..600);
        let expected = [1_000 + count * 100; 2];
        let look = |_: &Strait| {
            let spans = clusters.map(|(_, cluster)| topic::span(cluster, "shared"));
            Ok(if spans == expected { Attempt::Done(()) } else { Attempt::NotYet(format!("{spans:?}")) })
        };
        strait.wait("both have all records", SOON, look).expect("copied");
    }
    for flow in ["east--west", "west--east"] {
        let answer = verified(&mut strait, &format!("{flow} --topic shared"), 1_400);
        assert_eq!((&answer["differences"], &answer["records"]), (&json!(0), &json!(1_400)), "{answer}");
        let others = answer["by_partition"][0]["other_records"].as_u64().expect("a number");
        assert!((100..=700).contains(&others), "{answer}");
    }
}

/// Both sides have removed other records of a compacted topic.
fn compacted(bridge: &Bridge) {
    let hours = Duration::from_secs(6 * 3_600);
    let topic = Compacted { topic: "customers", codec: "lz4", keys: 2_000, age: hours };
    topic.fill(&bridge.east).expect("a compacted topic");
    let mut strait = bridge.strait("compacted", "customers", "");
    let answer = verified(&mut strait, &format!("{FLOW} --topic customers"), 1_500);
    assert_eq!(answer["differences"], 0, "{answer}");
    let reason = answer["by_partition"][0]["reason"].as_str().expect("a reason");
    assert!(reason.contains("last value of each key"), "{answer}");
}

/// Verifies until as many records were compared, as positions are stored at an interval.
fn verified(strait: &mut Strait, what: &str, least: u64) -> Value {
    let look = |strait: &Strait| {
        let (_, answer) = strait_command(strait, &format!("flow verify {what} --wait -o json"));
        let is_enough = answer["records"].as_u64() >= Some(least);
        Ok(if is_enough { Attempt::Done(answer) } else { Attempt::NotYet(answer.to_string()) })
    };
    strait.wait("everything is compared", SOON, look).expect("compared")
}

/// How much slower records are copied while others are verified: topics are copied in turn, with and without.
fn beside_the_copy(bridge: &Bridge, records: u64) {
    let names = ["first", "one", "two", "three", "four", "five", "six"];
    for name in names {
        let orders = Orders::new("beside");
        orders.create(&bridge.east, name);
        orders.produce(&bridge.east, name, (0..records).map(sent));
    }
    let mut strait = bridge.strait("beside", names[0], "");
    wait_copied(&mut strait, bridge, names[0], records);
    let mut seconds = [0.0; 2];
    for (index, name) in names.into_iter().enumerate().skip(1) {
        let is_verified = index % 2 == 0;
        if is_verified {
            strait.change("POST", &format!("/v1/flows/{FLOW}/verify"), &json!({})).expect("begun");
        }
        let begun = Instant::now();
        let topics = json!({ "topics": [names[..=index].join("|")] });
        strait.change("PATCH", &format!("/v1/flows/{FLOW}"), &topics).expect("changed");
        wait_copied(&mut strait, bridge, name, records);
        let took = begun.elapsed().as_secs_f64();
        seconds[usize::from(is_verified)] += took;
        println!("{name}: {records} records in {took:.2} s{}", if is_verified { ", verified" } else { "" });
        if is_verified {
            let answer = strait.get(&format!("/v1/flows/{FLOW}/verifications")).expect("a list");
            let newest = &answer["verifications"][0];
            println!("  {} records were compared meanwhile, it is {}", newest["records"], newest["state"]);
            let (code, _) = strait_command(&strait, &format!("flow verify {FLOW} --resume --wait -o json"));
            assert_eq!(code, Some(0), "there is no difference");
        }
    }
    let slower = seconds[1] / seconds[0] - 1.0;
    println!("copying takes {:.1} % longer beside a verification", slower * 100.0);
    assert_eq!(verify_with_cost(&strait)["differences"], 0);
}

//! Planned moves and a failover of 5,000 partitions and 1,000 groups between clusters that are 150 ms apart. The daemon runs next to
//! west. The test prints how long each step took.

use std::ops::RangeInclusive;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use strait_bench::{DelayLine, LARGE_WINDOW};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{self, Kafka};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{groups, ports, produce, topic};

const TOPICS: usize = 50;
const PARTITIONS: i32 = 100;
const GROUPS: usize = 1_000;
const PARTITIONS_PER_GROUP: i32 = 5;
/// In each partition, at each cluster.
const RECORDS: u64 = 4;
const ROUND_TRIP: Duration = Duration::from_millis(150);
const HEAP: &str = "3g";
const LIMIT: Duration = Duration::from_secs(1_800);

#[test]
#[ignore = "creates 10,000 partitions and takes minutes"]
fn thousands_of_partitions_move_to_a_far_cluster_and_back() -> Result<()> {
    let (world, port) = (World::enter(), ports::free());
    let line = DelayLine::start(port, LARGE_WINDOW)?;
    line.set_round_trip(ROUND_TRIP);
    let far = format!("127.0.0.1:{}", line.port());
    let east = Kafka::start_with_far_listener(kafka::source(), &format!("127.0.0.1:{port}"), &far)?
        .with_heap(HEAP)?;
    let west = Kafka::start(kafka::target())?.with_heap(HEAP)?;
    let topics = Vec::from_iter((0..TOPICS).map(|number| format!("orders-{number}")));
    topics.iter().try_for_each(|name| topic::create(&east, name, PARTITIONS, &[]))?;
    write(&east, &topics)?;
    commit(&east, &topics, 2)?;
    let plan = Plan::one_flow(&far, &west.address(), "orders-.*").with("rename = \"identity\"");
    let mut strait = Strait::start(world.folder(), &plan)?;
    strait.wait_answer(&format!("/v1/flows/{FLOW}"), |flow| {
        flow["records_total"].as_u64() >= Some(RECORDS * PARTITIONS as u64 * TOPICS as u64)
    })?;

    move_clients(&mut strait, "west", ["close_source", "open_target", "run_reverse"])?;
    check_groups(&west, &topics, 2..=2)?;
    write(&west, &topics)?;
    commit(&west, &topics, 6)?;
    move_clients(&mut strait, "east", ["close_target", "open_source", "run_flow"])?;
    check_groups(&east, &topics, 6..=6)?;
    for (kafka, name) in topics.iter().flat_map(|name| [(&east, name), (&west, name)]) {
        ensure!(
            topic::ends(kafka, name)?.into_values().all(|end| end.unsigned_abs() == 2 * RECORDS),
            "{name}"
        );
    }
    fail_over_and_return(&mut strait, (&east, &west), &topics)
}

/// Every partition has unsent records, and every group has read some of them.
fn fail_over_and_return(
    strait: &mut Strait,
    (east, west): (&Kafka, &Kafka),
    topics: &[String],
) -> Result<()> {
    let route = format!("/v1/flows/{FLOW}");
    strait.change("PATCH", &route, &json!({ "paused_topics": topics }))?;
    for (topic, partition) in topics.iter().zip(0..) {
        strait.wait_partition(FLOW, (topic, partition), "paused", LIMIT)?;
    }
    write(east, topics)?;
    commit(east, topics, 10)?;
    operate(strait, "failover", &json!({ "force": true }))?;
    // The last sync may or may not have seen the newest commits.
    check_groups(west, topics, 6..=8)?;
    strait.change("PATCH", &route, &json!({ "paused_topics": [] }))?;
    write(west, topics)?;
    commit(west, topics, 10)?;

    let report = operate(strait, "move", &json!({ "to": "east", "unsent": "drop" }))?;
    ensure!(report["result"] == "passed", "{}: {:#}", report["findings"]["gaps"], report["operation"]);
    let unsent = report["findings"]["unsent"].as_array().context("unsent records")?;
    ensure!(
        unsent.len() == TOPICS * PARTITIONS as usize && unsent.iter().all(|one| one["records"] == RECORDS)
    );
    check_groups(east, topics, 14..=14)
}

fn write(kafka: &Kafka, topics: &[String]) -> Result<()> {
    let mut writer = Writer::open(&kafka.address(), &[])?;
    for name in topics {
        produce::send_keyed(&mut writer, (name, PARTITIONS), 0..RECORDS * PARTITIONS as u64, Duration::ZERO)?;
    }
    writer.flush().map(drop)
}

/// Calls `work` with the name and the partitions of each group. A client mostly waits, so each topic gets a thread.
fn for_each_group(topics: &[String], work: impl Fn(&str, &[(&str, i32)]) -> Result<()> + Sync) -> Result<()> {
    let of_topic = |topic: &str| {
        (0..).take(GROUPS / TOPICS).try_for_each(|group| {
            let partitions =
                (0..PARTITIONS_PER_GROUP).map(|index| (topic, group * PARTITIONS_PER_GROUP + index));
            work(&format!("{topic}-group-{group}"), &Vec::from_iter(partitions))
        })
    };
    std::thread::scope(|scope| {
        let threads = Vec::from_iter(topics.iter().map(|topic| scope.spawn(|| of_topic(topic))));
        threads.into_iter().try_for_each(|thread| thread.join().expect("no panic"))
    })
}

fn commit(kafka: &Kafka, topics: &[String], offset: i64) -> Result<()> {
    for_each_group(topics, |group, places| {
        groups::commit(
            kafka,
            group,
            &Vec::from_iter(places.iter().map(|&(topic, index)| (topic, index, offset))),
        )
    })
}

fn check_groups(kafka: &Kafka, topics: &[String], offsets: RangeInclusive<i64>) -> Result<()> {
    for_each_group(topics, |group, places| {
        let found = Vec::from_iter(groups::committed(kafka, group, places)?.into_values());
        ensure!(
            found.len() == places.len() && found.iter().all(|offset| offsets.contains(offset)),
            "{group} has {found:?}"
        );
        Ok(())
    })
}

/// Runs an operation as soon as Strait accepts it, and returns its report.
fn operate(strait: &mut Strait, verb: &str, options: &Value) -> Result<Value> {
    let id = strait
        .wait("readiness", LIMIT, |strait| strait.begin_operation(FLOW, verb, options).map(Attempt::Done))?;
    let report: Value = strait.wait("the report", LIMIT, |strait| {
        strait.get(&format!("/v1/flows/{FLOW}/reports/{id}")).map(Attempt::Done)
    })?;
    let steps = report["operation"]["steps"].as_array().context("steps")?;
    for name in steps.iter().filter_map(|step| step["step"].as_str()) {
        println!(
            "{name}: {} ms",
            time(&report, name, "ended_at_ms")? - time(&report, name, "started_at_ms")?
        );
    }
    Ok(report)
}

fn time(report: &Value, name: &str, field: &str) -> Result<i64> {
    let mut steps = report["operation"]["steps"].as_array().into_iter().flatten();
    let step = steps.find(|step| step["step"] == name);
    step.and_then(|step| step[field].as_i64()).with_context(|| format!("{name} in {:#}", report["operation"]))
}

/// The steps are those that close one side, open the other, and start the copy from there.
fn move_clients(strait: &mut Strait, to: &str, [close, open, copy]: [&str; 3]) -> Result<()> {
    let report = operate(strait, "move", &json!({ "to": to }))?;
    let closed_ms = time(&report, open, "ended_at_ms")? - time(&report, close, "started_at_ms")?;
    println!("to {to}: writes were closed for {closed_ms} ms");
    ensure!(report["result"] == "passed", "{}: {:#}", report["findings"]["gaps"], report["operation"]);
    ensure!(time(&report, open, "ended_at_ms")? <= time(&report, copy, "ended_at_ms")?);
    Ok(())
}

//! Flows changed by REST while records are produced: each change takes effect, others continue, and no record is lost or comes
//! twice. `STRAIT_CHANGES` (24; by hand 200) is how many random changes are made between sudden deaths of Strait.
//! `STRAIT_CONTROL_RATE` (1,000; by hand 20,000) is the load in records per second beside an operator's tasks, to which
//! `STRAIT_CONTROL_FAILOVER=1` adds drills, verification and failover.

// Times in which a topic does not grow.
mod gaps;
// Calls by REST or command line, timed.
mod operator;
// What an operator does in a year.
mod tasks;

use std::time::Duration;

use serde_json::{Value, json};
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::cases::Cases;
use strait_cluster_tests::produce::{Load, Stream};
use strait_cluster_tests::random::Random;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::{reader, settings, topic};

const PARTITIONS: i32 = 4;
const SOON: Duration = Duration::from_secs(60);
/// Changes between two deaths.
const CHANGES_IN_A_LIFE: u64 = 10;

#[test]
fn flows_change_while_they_run() {
    let bridge = Bridge::shared();
    let mut cases = Cases::begin();
    cases.run("under load", || tasks::under_load(&bridge));
    cases.run("audit log", || audit_log(&bridge));
    cases.run("partitions", || partitions(&bridge));
    cases.run("sudden deaths", || sudden_deaths(&bridge));
    cases.finish();
}

fn stream(bridge: &Bridge, name: &str, rate: u64) -> Stream {
    topic::create(&bridge.east, name, PARTITIONS, &[]).expect("a topic");
    let load = Load {
        address: bridge.east.address(),
        topic: name.to_owned(),
        partitions: PARTITIONS,
        codec: "lz4",
        batch_bytes: 16_384,
    };
    Stream::start(load, rate).expect("a producer")
}

fn change(strait: &Strait, path: &str, body: &Value) -> Value {
    strait.change("POST", &format!("/v1/flows/{FLOW}{path}"), body).expect("changed")
}

/// Waits until all partitions of a topic are in a state.
fn wait_topic(strait: &mut Strait, topic: &str, state: &str) {
    let look = |strait: &Strait| {
        let answer = strait.get(&format!("/v1/flows/{FLOW}/partitions?topic={topic}"))?;
        let partitions = answer["partitions"].as_array().cloned().unwrap_or_default();
        let is_so = partitions.len() == 4 && partitions.iter().all(|partition| partition["state"] == state);
        Ok(if is_so { Attempt::Done(()) } else { Attempt::NotYet(answer.to_string()) })
    };
    strait.wait(&format!("{topic} {state}"), SOON, look).expect("the state");
}

/// Each worker shows the calls to all of them, also after all were killed.
fn audit_log(bridge: &Bridge) {
    let mut workers = ["one", "two"].map(|name| {
        let mut plan = bridge.plan("audited").with("shares = 2");
        (plan.instance, plan.worker_group) = (name.to_owned(), "audited".to_owned());
        // A flow of its own, so that the next case does not wait for its leases.
        (plan.clusters[0].0, plan.flows[0].source) = ("audited".to_owned(), "audited".to_owned());
        let mut worker = bridge.start(name, &plan);
        worker.wait_up().expect("it answers");
        let path = "/v1/flows/audited--west/restart?reason=audited";
        worker.change("POST", path, &json!({})).expect("changed");
        worker
    });
    let look = |worker: &Strait| {
        let log = worker.get("/v1/audit")?;
        let entries =
            log["entries"].as_array().into_iter().flatten().filter(|entry| entry["reason"] == "audited");
        let is_whole = entries.map(|entry| &entry["instance"]).eq(["one", "two"].iter());
        Ok(if is_whole { Attempt::Done(()) } else { Attempt::NotYet(log.to_string()) })
    };
    workers.iter_mut().for_each(|worker| worker.wait("both calls", SOON, look).expect("shared"));
    workers.iter_mut().for_each(|worker| worker.kill().expect("killed"));
    workers[0].delete_data().expect("deleted");
    workers[0].restart().expect("started again");
    workers[0].wait("both calls", SOON, look).expect("stored");
    workers[0].kill().expect("killed");
}

fn partitions(bridge: &Bridge) {
    let produced = stream(bridge, "reset", 1_000);
    let mut strait = bridge.strait("partitions", "reset", "");
    wait_topic(&mut strait, "reset", "running");
    produced.finish().expect("produced");
    bridge.assert_copied(&mut strait, "reset");
    // The reset may take an offset for a marker, so the records are counted.
    let copies = || reader::count_written(&bridge.west, "east.reset").expect("counted") as i64;
    let (source, before) = (topic::ends(&bridge.east, "reset").expect("ends"), copies());
    let reset = json!({ "to": "earliest", "partitions": [1] });
    let is_planned = |strait: &Strait| {
        let answer = change(strait, "/topics/reset/reset?dry_run=true", &reset);
        let is_all = answer["partitions"][0]["copied_again"] == source[&1];
        Ok(if is_all { Attempt::Done(()) } else { Attempt::NotYet(answer.to_string()) })
    };
    strait.wait("all of partition 1 would be copied again", SOON, is_planned).expect("planned");
    // A request waits for a flow that is paused; `tasks` has one to a flow that runs.
    change(&strait, "/pause", &json!({}));
    strait.wait_state(FLOW, "paused", SOON).expect("paused");
    change(&strait, "/topics/reset/reset", &reset);
    change(&strait, "/resume", &json!({}));
    let look = |_: &Strait| {
        let copied = copies() - before;
        Ok(if copied == source[&1] {
            Attempt::Done(())
        } else {
            Attempt::NotYet(format!("{copied} records"))
        })
    };
    strait.wait("partition 1 once more", SOON, look).expect("copied again");
}

fn sudden_deaths(bridge: &Bridge) {
    let changes = settings::number("STRAIT_CHANGES", 24);
    let mut random = Random::announced("control");
    let produced = stream(bridge, "deaths", 1_000);
    let mut strait = bridge.strait("deaths", "deaths", "");
    strait.wait_state(FLOW, "running", SOON).expect("running");
    let mut expected = json!({});
    for number in 1..=changes {
        let (key, value) = match random.between(0, 4) {
            0 => ("rate_limit_bytes", json!(random.between(1_000_000, 1_000_000_000))),
            1 => ("paused_topics", json!([format!("deaths:{}", random.between(0, 4))])),
            2 => ("paused", json!(random.between(0, 2) == 1)),
            _ => ("position_interval_ms", json!(random.between(100, 2_000))),
        };
        strait.change("PATCH", &format!("/v1/flows/{FLOW}"), &json!({ key: value })).expect("changed");
        expected[key] = value;
        if number % CHANGES_IN_A_LIFE == 0 || number == changes {
            strait.kill().expect("killed");
            strait.restart().expect("started again");
            assert_kept(&mut strait, &expected);
        }
    }
    let running = json!({ "paused": false, "paused_topics": null, "rate_limit_bytes": null });
    strait.change("PATCH", &format!("/v1/flows/{FLOW}"), &running).expect("changed");
    produced.finish().expect("produced");
    bridge.assert_copied(&mut strait, "deaths");
}

/// What was acknowledged last counts after a start.
fn assert_kept(strait: &mut Strait, expected: &Value) {
    let look = |strait: &Strait| {
        let answer = strait.get(&format!("/v1/flows/{FLOW}/config"))?;
        let values = answer["values"].as_array().cloned().unwrap_or_default();
        let value =
            |key: &str| values.iter().find(|value| value["key"] == key).map(|value| value["value"].clone());
        let expected = expected.as_object().into_iter().flatten();
        let other: Vec<_> = expected.filter(|(key, wanted)| value(key).as_ref() != Some(wanted)).collect();
        Ok(if other.is_empty() {
            Attempt::Done(())
        } else {
            Attempt::NotYet(format!("{other:?} in {answer}"))
        })
    };
    strait.wait("the settings of before", SOON, look).expect("kept");
}

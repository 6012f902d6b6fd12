//! What an operator does in a year, once by REST and once by the command line, under load. Tasks change the topic `moving` of
//! `east--west`, and a second flow to a third cluster; `steady` is never touched. In the end every record is there once.

use std::time::Duration;

use rdkafka::producer::BaseRecord;
use serde_json::{Value, json};
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::copied::Pair;
use strait_cluster_tests::digest::Timestamps;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, groups, settings, topic};

use crate::control::gaps::Gaps;
use crate::control::operator::{Call, Operator, has};
use crate::control::{SOON, stream, wait_topic};

/// A topic under load that did not grow for this long is not being copied.
const STALLED: Duration = Duration::from_millis(300);
const MOVING: &str = "flows/east--west/partitions?topic=moving";
const SMALL: &str = "flows/east--west/partitions?topic=small-%";
const NORTH: &str = "flows/east--north/partitions?topic=second";

pub(crate) fn under_load(bridge: &Bridge) {
    let rate = settings::number("STRAIT_CONTROL_RATE", 1_000);
    let north = Kafka::start(OURS).expect("a third cluster");
    let streams =
        [("steady", 2), ("moving", 2), ("second", 10)].map(|(name, part)| stream(bridge, name, rate / part));
    let mut plan = bridge.plan("steady|moving");
    plan.clusters.push(("north".to_owned(), north.address()));
    let mut strait = bridge.start("under-load", &plan);
    wait_topic(&mut strait, "steady", "running");
    wait_topic(&mut strait, "moving", "running");
    let gaps = [Gaps::watch(&bridge.east, "steady"), Gaps::watch(&bridge.west, "east.steady")];
    for interface in ["rest", "cli"] {
        let operator = Operator { strait: &strait, interface, gaps: &gaps };
        // While the first backlog is copied, batches are large and far apart, and a limit takes effect after those that were fetched.
        let is_small = |lag: u64| lag < (rate / 4).max(2_000);
        operator.wait("flows/east--west", |flow| {
            flow["records_total"] != 0 && flow["lag_records"].as_u64().is_some_and(is_small)
        });
        println!(
            "gaps before any task, at source and target: {:.0?}",
            gaps.each_ref().map(Gaps::take_longest)
        );
        change_a_topic(&operator, bridge);
        repair_a_topic(&operator, bridge);
        change_a_flow(&operator);
        inspect(&operator, bridge);
        if settings::number("STRAIT_CONTROL_FAILOVER", 0) > 0 {
            fail_over(&operator, bridge);
        }
        let is_gone = |flows: &Value| !has(json!({ "id": "east--north" }))(flows);
        operator.change(("flow delete east--north --yes", "DELETE flows/east--north"), "flows", is_gone);
    }
    for stream in streams {
        stream.finish().expect("produced");
    }
    let again = json!({ "source": "east", "target": "north", "topics": ["second"] });
    strait.change("POST", "/v1/flows", &again).expect("created");
    bridge.assert_copied(&mut strait, "steady");
    bridge.assert_copied(&mut strait, "moving");
    let second =
        Pair { source: (&bridge.east, "second"), target: (&north, "east.second"), flow: "east--north" };
    second.assert_copied(&mut strait, Timestamps::Compared, SOON).expect("copied");
    // The target keeps changes for every Strait with this flow.
    let of_file = json!({ "topics": null, "topic_settings": null, "paused_topics": null });
    strait.change("PATCH", &format!("/v1/flows/{FLOW}"), &of_file).expect("changed");
}

fn state(name: &str) -> impl Fn(&Value) -> bool {
    has(json!({ "state": name }))
}

/// Whether all partitions of a list run, and there are some.
fn all_run(answer: &Value) -> bool {
    answer["partitions"].as_array().is_some_and(|all| !all.is_empty() && all.iter().all(state("running")))
}

fn write(operator: &Operator, bridge: &Bridge, name: &str, sizes: &[usize]) {
    let (mut writer, name) =
        (Writer::open(&bridge.east.address(), &[]).expect("a producer"), operator.named(name));
    for size in sizes {
        writer
            .send(BaseRecord::<str, str>::to(&name).partition(0).payload(&"x".repeat(*size)))
            .expect("sent");
        writer.flush().expect("written");
    }
}

fn change_a_topic(operator: &Operator, bridge: &Bridge) {
    let pause = (
        "flow pause east--west --topic moving --reason by-%",
        "POST flows/east--west/topics/moving/pause?reason=by-%",
    );
    operator.change(pause, MOVING, state("paused"));
    let resume = ("flow resume east--west --topic moving", "POST flows/east--west/topics/moving/resume");
    operator.change(resume, MOVING, all_run);
    let moving = Gaps::watch(&bridge.west, "east.moving");
    let limit = (
        "flow update east--west --limit 1 --topic moving",
        r#"POST flows/east--west/topics/moving/limit {"rate_limit_bytes":1}"#,
    );
    operator.change(limit, MOVING, |_| moving.current() > STALLED);
    let lift = (
        "flow update east--west --limit none --topic moving",
        r#"POST flows/east--west/topics/moving/limit {"rate_limit_bytes":0}"#,
    );
    operator.change(lift, MOVING, |_| moving.current() < STALLED);
    let remove = ("flow update east--west topics=steady", r#"PATCH flows/east--west {"topics":["steady"]}"#);
    operator.change(remove, MOVING, has(json!({ "partitions": [] })));
    let restore = ("flow update east--west --unset topics", r#"PATCH flows/east--west {"topics":null}"#);
    operator.change(restore, MOVING, all_run);
}

/// A new topic has two records that the target refuses.
fn repair_a_topic(operator: &Operator, bridge: &Bridge) {
    let (name, remote) = (operator.named("small-%"), operator.named("east.small-%"));
    topic::create(&bridge.east, &name, 1, &[]).expect("a topic");
    topic::create(&bridge.west, &remote, 1, &["max.message.bytes=1000"]).expect("a topic");
    write(operator, bridge, &name, &[1, 5_000, 1, 5_000, 1]);
    let refused = |offset: i64| {
        move |answer: &Value| answer.to_string().contains(&format!("record at offset {offset} "))
    };
    let add = (
        "flow update east--west topics=steady|moving|small-%",
        r#"PATCH flows/east--west {"topics":["steady|moving|small-%"]}"#,
    );
    operator.change(add, SMALL, refused(1));
    let skip = (
        "repair skip east--west small-% --partition 0 --reason large --yes",
        r#"POST flows/east--west/topics/small-%/skip?reason=large {"partition":0}"#,
    );
    operator.change(skip, SMALL, refused(3));
    let policy = (
        r#"flow update east--west topic_settings=[{"topics":["small-%"],"on_refused":"skip"}]"#,
        r#"PATCH flows/east--west {"topic_settings":[{"topics":["small-%"],"on_refused":"skip"}]}"#,
    );
    operator.change(policy, SMALL, has(json!({ "position": 5, "state": "running" })));
    let reset = (
        "repair reset east--west small-% --to-offset 4 --yes",
        r#"POST flows/east--west/topics/small-%/reset {"to":4}"#,
    );
    operator.change(reset, SMALL, |_| topic::span(&bridge.west, &remote) == 4);
    operator.read(("status east--west losses", "GET flows/east--west/ledger"), has(json!({ "topic": name })));
    admin::delete(&bridge.east, &name).expect("deleted");
    let orphan = json!({ "topic": name, "remote_topic": remote, "state": "orphaned" });
    operator.read(("status east--west topics", "GET flows/east--west/topics"), has(orphan));
}

fn change_a_flow(operator: &Operator) {
    let create = (
        "flow create east--north topics=second",
        r#"POST flows {"source":"east","target":"north","topics":["second"]}"#,
    );
    operator.change(create, NORTH, all_run);
    let changes: [(Call, &str); 5] = [
        (("flow pause east--north", "POST flows/east--north/pause"), "paused"),
        (("flow resume east--north", "POST flows/east--north/resume"), "running"),
        (
            ("flow update east--north --limit 1", r#"PATCH flows/east--north {"rate_limit_bytes":1}"#),
            "throttled",
        ),
        (
            ("flow update east--north --limit none", r#"PATCH flows/east--north {"rate_limit_bytes":0}"#),
            "running",
        ),
        (("flow restart east--north", "POST flows/east--north/restart"), "running"),
    ];
    for (call, expected) in changes {
        operator.change(call, "flows/east--north", |flow| flow["state"] == expected);
    }
}

fn inspect(operator: &Operator, bridge: &Bridge) {
    operator.read(("audit", "GET audit"), has(json!({ "reason": operator.named("by-%"), "status": 200 })));
    let has_lag = |answer: &Value| answer["partitions"][0]["lag_seconds"].is_number();
    operator.read(("status east--west lag", "GET flows/east--west/partitions"), has_lag);
    operator.read(("config reload", "POST config:reload"), has(json!({ "changes": [] })));
    let group = operator.named("ahead-%");
    groups::commit(&bridge.west, &group, &[("east.steady", 0, 9)]).expect("committed");
    groups::commit(&bridge.east, &group, &[("steady", 0, 1)]).expect("committed");
    let is_ahead = has(json!({ "id": group, "state": "ahead_at_target" }));
    operator.read(("tools group sync east--west", "POST flows/east--west/groups:sync"), &is_ahead);
    operator.read(("status east--west groups", "GET flows/east--west/groups"), &is_ahead);
}

/// Of the second flow, with a topic whose producers have stopped.
fn fail_over(operator: &Operator, bridge: &Bridge) {
    topic::create(&bridge.east, &operator.named("quiet-%"), 1, &[]).expect("a topic");
    write(operator, bridge, "quiet-%", &[1]);
    let select =
        ("flow update east--north topics=quiet-%", r#"PATCH flows/east--north {"topics":["quiet-%"]}"#);
    operator.change(select, "flows/east--north/partitions?topic=quiet-%", has(json!({ "position": 1 })));
    let readiness = ("status east--north readiness --now", "POST flows/east--north/readiness:evaluate");
    operator.read(readiness, has(json!({ "is_ready": true })));
    let verify = ("flow verify east--north", "POST flows/east--north/verify");
    operator.change(verify, "flows/east--north/verifications", state("done"));
    let rehearse = ("failover drill east--north", "POST flows/east--north/rehearse");
    operator.change(rehearse, "flows/east--north/drills/latest", |drill| drill["ended_at_ms"].is_number());
    for (kind, to) in [("promote", "north"), ("failback", "east")] {
        let call = (format!("move east--north --to {to} --yes"), format!("POST flows/east--north/{kind}"));
        let is_done = has(json!({ "kind": kind, "state": "done" }));
        operator.change((&call.0, &call.1), "flows/east--north/operation", is_done);
    }
    operator.strait.change("DELETE", "/v1/flows/north--east", &json!({})).expect("deleted");
}

//! Workers answer for shards that they do not run. The one at the source's site has none, but people send it their questions and moves all the same.

use std::process::Command;
use std::time::Instant;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{admin, binary, numbered, topic};

use super::{TOPIC, start_at_sites};

const WEST: usize = 0;
const EAST: usize = 1;

#[test]
fn a_worker_without_shards_hides_no_failed_check_and_no_lost_site() -> Result<()> {
    let (world, east, west) = (World::enter(), Kafka::start(OURS)?, Kafka::start(OURS)?);
    topic::create(&east, TOPIC, 2, &[])?;
    let mut workers = start_at_sites(&world, (&east, &west), &["west", "east"])?;
    let (flow, readiness) = (format!("/v1/flows/{FLOW}"), format!("/v1/flows/{FLOW}/readiness"));
    workers[WEST].wait_answer(&flow, |flow| flow["state"] == "running")?;
    workers[EAST].wait_answer(&flow, |flow| flow["state"] == "standby")?;
    let verdict =
        |expected: &'static str| move |health: &Value| health["topic_sets"][0]["verdict"] == expected;
    workers[EAST].wait_answer("/v1/health", verdict("protected"))?;
    let mut wait = Command::new(binary::path());
    let waited =
        wait.args(["flow", "wait", "--timeout", "120s", "--address", &workers[EAST].address()]).output()?;
    ensure!(waited.status.success(), "{}", String::from_utf8_lossy(&waited.stderr));

    workers[WEST].change("PATCH", &flow, &json!({ "paused_topics": [TOPIC] }))?;
    let names_pause = |found: &Value| found["checks"].to_string().contains("-0 is paused");
    workers[WEST].wait_answer(&readiness, names_pause)?;
    let refusal = workers[EAST].operate(FLOW, "promote", &json!({})).expect_err("a refusal").to_string();
    ensure!(refusal.contains("is paused") && !refusal.contains("close_source"), "{refusal}");
    workers[EAST].wait_answer(&readiness, names_pause)?;
    workers[EAST].wait_answer("/v1/health", verdict("unprotected"))?;

    workers[WEST].change("PATCH", &flow, &json!({ "paused_topics": null }))?;
    workers[EAST].wait_answer(&readiness, |found| found["is_ready"] == true)?;
    workers[WEST].change("POST", &format!("{flow}/pause"), &json!({}))?;
    workers[EAST].wait_answer(&readiness, names_pause)?;
    workers[WEST].change("POST", &format!("{flow}/resume"), &json!({}))?;
    workers[EAST].operate(FLOW, "promote", &json!({ "force": true }))?;
    let count = |list: &Value| list["workers"].as_array().map(Vec::len);
    workers[WEST].wait_answer("/v1/workers", |list| count(list) == Some(4))?;
    east.kill()?;
    let list = workers[WEST].wait_answer("/v1/workers", |list| count(list) == Some(2))?;
    ensure!(list["errors"][0].as_str().is_some_and(|error| error.starts_with("target east: ")), "{list}");
    Ok(())
}

#[test]
fn a_worker_without_shards_converts_a_flow_and_restores_a_deleted_topic() -> Result<()> {
    let (world, east, west) = (World::enter(), Kafka::start(OURS)?, Kafka::start(OURS)?);
    topic::create(&east, TOPIC, 2, &[])?;
    numbered::fill(&east, TOPIC, "record", 0..10);
    // The first copy gets other offsets, so the conversion has to replace it.
    admin::delete_records(&east, TOPIC, 0, 3)?;
    let plan = |instance: &str| Plan {
        instance: instance.to_owned(),
        worker_group: "strait".to_owned(),
        site: instance.to_owned(),
        ..Plan::one_flow(&east.address(), &west.address(), TOPIC).with("rename = \"identity\"")
    };
    let mut workers = Vec::new();
    for site in ["west", "east"] {
        std::fs::create_dir(world.folder().join(site))?;
        workers.push(Strait::start(&world.folder().join(site), &plan(site))?);
    }
    workers[WEST].wait_answer(&format!("/v1/flows/{FLOW}"), |flow| flow["state"] == "running")?;
    workers[EAST].wait_answer(&format!("/v1/flows/{FLOW}"), |flow| flow["state"] == "standby")?;
    let address = workers[EAST].address();
    let run = |line: &str| {
        let done =
            Command::new(binary::path()).args(line.split(' ')).env("STRAIT_ADDRESS", &address).output()?;
        ensure!(done.status.success(), "{line}: {}", String::from_utf8_lossy(&done.stderr));
        Ok(())
    };
    let ensure_equal = || {
        for cluster in [&east, &west] {
            let (values, bounds) = (numbered::values(cluster, TOPIC)?, topic::bounds(cluster, TOPIC)?);
            ensure!(
                values == numbered::expected("record", 3..10) && bounds[&0].1 == 10,
                "{values:?} {bounds:?}"
            );
        }
        Ok(())
    };
    run("flow wait --timeout 120s")?;
    ensure!(topic::bounds(&west, TOPIC)?[&0] == (0, 7));
    run("flow convert --yes")?;
    ensure_equal()?;

    admin::delete(&east, TOPIC)?;
    workers[EAST].wait_answer("/v1/health", |health| health.to_string().contains("strait repair restore"))?;
    run(&format!("repair restore {FLOW} {TOPIC} --yes"))?;
    run("flow wait --timeout 120s")?;
    ensure_equal()
}

#[test]
fn the_loss_reaches_back_to_the_last_report_of_a_dead_worker() -> Result<()> {
    let (world, east) = (World::enter(), Kafka::start(OURS)?);
    // Nobody takes the dead worker's shards over before the source is lost too.
    let west = Kafka::start_with(OURS, &["group.min.session.timeout.ms=90000"])?;
    topic::create(&east, TOPIC, 12, &[])?;
    let mut workers = start_at_sites(&world, (&east, &west), &["west", "west"])?;
    let has_shards = |row: &Value| row["shares"].as_array().is_some_and(|shards| !shards.is_empty());
    workers[0]
        .wait_answer("/v1/workers", |list| [0, 1].iter().all(|index| has_shards(&list["workers"][index])))?;
    let (rpo, shared_at_ms) =
        (format!("/v1/flows/{FLOW}/rpo"), workers[0].get("/v1/health")?["evaluated_at_ms"].as_i64());
    workers[0].wait_answer(&format!("/v1/flows/{FLOW}/readiness"), |found| {
        found["evaluated_at_ms"].as_i64() > shared_at_ms && found["loss"]["records"] == 0
    })?;

    workers[1].kill()?;
    let killed_at = Instant::now();
    workers[0].wait_answer("/v1/health", |health| health["topic_sets"][0]["verdict"] == "unknown")?;
    east.kill()?;
    let reaches_back = |seconds: &Value| seconds.as_f64() >= Some(killed_at.elapsed().as_secs_f64() - 1.0);
    workers[0]
        .wait_answer("/v1/health", |health| reaches_back(&health["topic_sets"][0]["loss"]["seconds"]))?;
    workers[0].wait_answer(&rpo, |rpo| reaches_back(&rpo["seconds"]))?;
    Ok(())
}

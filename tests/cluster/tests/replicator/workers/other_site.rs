//! The worker at the source's site has no shards, but people send it their questions and moves all the same.

use std::process::Command;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{binary, topic};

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
    workers[EAST].operate(FLOW, "promote", &json!({ "force": true }))?;
    let count = |list: &Value| list["workers"].as_array().map(Vec::len);
    workers[WEST].wait_answer("/v1/workers", |list| count(list) == Some(4))?;
    east.kill()?;
    let list = workers[WEST].wait_answer("/v1/workers", |list| count(list) == Some(2))?;
    ensure!(list["errors"][0].as_str().is_some_and(|error| error.starts_with("target east: ")), "{list}");
    Ok(())
}

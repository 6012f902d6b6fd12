//! In a chain of flows, a move begins only at the cluster where the clients work.

use anyhow::{Result, ensure};
use serde_json::json;
use strait_cluster_tests::kafka::OURS;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::topic;
use strait_cluster_tests::world::World;

use super::moves::await_records;
use super::site::{Authorizer, PARTITIONS, Site};

#[test]
fn only_a_failover_takes_clients_onward_and_they_return_one_cluster_at_a_time() -> Result<()> {
    let (world, site) = (World::enter(), || Site::start(OURS, Authorizer::None));
    let (east, west, north) = (site()?, site()?, site()?);
    topic::create(&east.kafka, "orders", PARTITIONS, &[])?;
    east.write("orders", "a", 10, false)?;
    let mut plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), "orders")
        .with("[[flows]]\nsource = 'west'\ntarget = 'north'");
    plan.clusters.push(("north".to_owned(), north.kafka.open_address()));
    let mut strait = Strait::start(world.folder(), &plan)?;
    await_records(&north, "west.east.orders", 10)?;
    let only_copy = Some("east.orders is a copy of a topic at east");
    for (flow, kind, refusal, active) in [
        ("west--north", "promote", only_copy, "east"),
        ("east--west", "promote", None, "west"),
        ("west--north", "promote", Some("does not take them onward to a third cluster"), "west"),
        ("west--north", "failover", None, "north"),
        ("west--north", "reverse", None, "north"),
        ("east--west", "failback", Some("the clients of east.orders have moved to north"), "north"),
        ("west--north", "failback", None, "west"),
        ("east--west", "failback", None, "east"),
        ("west--north", "promote", only_copy, "east"),
    ] {
        if kind == "promote" && refusal.is_none() {
            strait.wait_answer(&format!("/v1/flows/{flow}/readiness"), |readiness| {
                readiness["is_ready"] == true
            })?;
        }
        match (strait.operate(flow, kind, &json!({ "send_clients_away": "never" })), refusal) {
            (Err(error), Some(refusal)) => ensure!(error.to_string().contains(refusal), error),
            (report, _) => {
                let report = report?;
                ensure!(refusal.is_none() && report["result"] == "passed", "{kind} of {flow}: {report:#}");
            }
        }
        let side = strait.get("/v1/flows/east--west/active?topic=orders")?;
        ensure!(side["cluster"] == active && side["groups_cluster"] == active, "{kind} of {flow}: {side:#}");
        ensure!(side["side"].is_null() == (active == "north"), "{kind} of {flow}: {side:#}");
    }
    Ok(())
}

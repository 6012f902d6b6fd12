//! A copy refuses the writes of applications from its creation, until a move opens it.

use anyhow::{Result, ensure};
use serde_json::json;
use strait_client::Acl;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{CURRENT, OURS, Release};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::topic;
use strait_cluster_tests::world::World;

use super::moves::await_records;
use super::site::{Authorizer, DENY, PARTITIONS, Site, TOPIC, WRITE, allow};

const ALL: i8 = 2;
const APPLICATION: &str = "User:application";

/// East has ten orders, and the application may write to every topic of west.
fn start_sites(west: Release, authorizer: Authorizer) -> Result<(Site, Site)> {
    let (east, west) = (Site::start(OURS, Authorizer::Strict)?, Site::start(west, authorizer)?);
    topic::create(&east.kafka, "orders", PARTITIONS, &[])?;
    east.admit_application(&["orders"], "billing")?;
    east.write("orders", "a", 10, false)?;
    west.create_acls(&[allow(APPLICATION, TOPIC, "*", ALL)])?;
    Ok((east, west))
}

fn one_flow(east: &Site, west: &Site) -> Plan {
    Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), ".*")
}

fn promote(strait: &mut Strait) -> Result<()> {
    let report = strait.operate(FLOW, "promote", &json!({ "force": true }))?;
    ensure!(report["result"] == "passed", "{report:#}");
    Ok(())
}

#[test]
fn a_producer_is_refused_at_the_standby_until_clients_move_there() -> Result<()> {
    let world = World::enter();
    let (east, west) = start_sites(CURRENT, Authorizer::Strict)?;
    let mut strait = Strait::start(world.folder(), &one_flow(&east, &west))?;
    await_records(&west, "east.orders", 10)?;
    let refusal = west.write("east.orders", "stray", 2, false).map_err(|error| format!("{error:#}"));
    ensure!(refusal.as_ref().is_err_and(|error| error.contains("uthorization")), "{refusal:?}");

    promote(&mut strait)?;
    west.write("east.orders", "b", 4, false)?;
    await_records(&east, "orders", 14)
}

#[test]
fn a_topic_that_applications_may_share_stays_open() -> Result<()> {
    for (keys, remote, is_closed) in [
        ("rename = 'identity'", "orders", false),
        ("rename = 'identity'\noffsets = 'same'", "orders", true),
        ("sync_topic_acls = false", "east.orders", false),
    ] {
        let world = World::enter();
        let (east, west) = start_sites(OURS, Authorizer::Strict)?;
        let _strait = Strait::start(world.folder(), &one_flow(&east, &west).with(keys))?;
        await_records(&west, remote, 10)?;
        ensure!(west.is_closed(remote)? == is_closed, "{keys}");
    }
    Ok(())
}

#[test]
fn a_denial_of_the_source_outlasts_the_opening_of_the_copy() -> Result<()> {
    let world = World::enter();
    let (east, west) = start_sites(OURS, Authorizer::Strict)?;
    west.create_acls(&[allow("User:accounts", TOPIC, "*", WRITE)])?;
    let mut strait = Strait::start(world.folder(), &one_flow(&east, &west))?;
    await_records(&west, "east.orders", 10)?;
    east.create_acls(&[Acl { permission: DENY, ..allow("User:accounts", TOPIC, "orders", WRITE) }])?;

    promote(&mut strait)?;
    ensure!(west.is_closed("east.orders")?, "User:accounts may write");
    west.write("east.orders", "b", 4, false).map(drop)
}

#[test]
fn a_flow_that_does_not_know_its_principal_can_still_write_its_copies() -> Result<()> {
    let world = World::enter();
    let (east, west) = start_sites(CURRENT, Authorizer::AllowEveryone)?;
    west.create_acls(&[allow("User:accounts", TOPIC, "*", WRITE)])?;
    let address = west.kafka.application_address().unwrap_or_default();
    let login = "[clusters.west.sasl]\nmechanism = 'PLAIN'\nusername = 'application'\npassword = 'application-password'";
    let mut plan = Plan::one_flow(&east.kafka.open_address(), &address, ".*").with(login);
    plan.cluster_lines.insert("west".to_owned(), "principal = 'User:unmapped'".to_owned());
    let _strait = Strait::start(world.folder(), &plan)?;
    await_records(&west, "east.orders", 10)?;
    ensure!(west.is_closed("east.orders")?, "User:accounts may write");
    Ok(())
}

#[test]
fn a_failover_opens_a_copy_that_another_flow_has_closed() -> Result<()> {
    let world = World::enter();
    let (east, west) = start_sites(OURS, Authorizer::Strict)?;
    let mut plan = one_flow(&east, &west);
    let north = Site::start(OURS, Authorizer::Strict)?;
    plan.clusters.push(("north".to_owned(), north.kafka.open_address()));
    let mut strait = Strait::start(world.folder(), &plan)?;
    await_records(&west, "east.orders", 10)?;
    strait.change("DELETE", "/v1/flows/east--west", &json!({}))?;

    topic::create(&north.kafka, "east.orders", PARTITIONS, &[])?;
    north.admit_application(&["east.orders"], "billing")?;
    let flow =
        json!({ "source": "north", "target": "west", "topics": ["east.orders"], "rename": "identity" });
    strait.change("POST", "/v1/flows", &flow)?;
    north.write("east.orders", "b", 2, false)?;
    await_records(&west, "east.orders", 12)?;
    strait.operate("north--west", "failover", &json!({ "force": true }))?;
    west.write("east.orders", "c", 2, false).map(drop)
}

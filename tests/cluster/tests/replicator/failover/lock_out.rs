//! A move denies writes to applications and not to Strait, even if the brokers know Strait under a name that it does not expect.

use anyhow::{Result, ensure};
use serde_json::json;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{CURRENT, OURS};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{groups, topic};

use super::moves::await_records;
use super::site::{Authorizer, GROUP, PARTITIONS, READ, Site, TOPIC, WRITE, allow};

const DESCRIBE_CONFIGS: i8 = 10;
const WITHOUT_ACL_SYNC: &str = "sync_topic_acls = false";
const LOGIN: &str =
    "[clusters.east.sasl]\nmechanism = 'PLAIN'\nusername = 'application'\npassword = 'application-password'";

#[test]
fn strait_finds_its_own_principal_among_the_producers() -> Result<()> {
    let world = World::enter();
    let (east, west) =
        (Site::start(CURRENT, Authorizer::AllowEveryone)?, Site::start(OURS, Authorizer::None)?);
    topic::create(&east.kafka, "orders", PARTITIONS, &[])?;
    east.write("orders", "a", 10, false)?;
    let address = east.kafka.application_address().unwrap_or_default();
    let mut plan =
        Plan::one_flow(&address, &west.kafka.open_address(), "orders").with(WITHOUT_ACL_SYNC).with(LOGIN);
    plan.cluster_lines.insert("east".to_owned(), "principal = 'User:unmapped'".to_owned());
    // Strait tries this producer before itself, and must deny it again.
    east.create_acls(&[allow("User:accounts", TOPIC, "orders", WRITE)])?;
    east.create_acls(
        &[READ, WRITE, DESCRIBE_CONFIGS]
            .map(|operation| allow("User:application", TOPIC, "orders", operation)),
    )?;
    let mut strait = Strait::start(world.folder(), &plan)?;
    await_records(&west, "east.orders", 10)?;

    let report = strait.operate(FLOW, "promote", &json!({ "force": true }))?;
    ensure!(
        report["result"] == "passed" && report.to_string().contains("knows Strait as User:application"),
        "{report:#}"
    );
    ensure!(east.is_closed("orders")?);
    west.write("east.orders", "b", 4, false)?;
    await_records(&east, "orders", 14)
}

/// Without the ACL sync, the promote creates the first ACL of the remote topic.
#[test]
fn a_grant_at_a_cluster_that_is_open_by_default_does_not_lock_strait_out() -> Result<()> {
    for (principal, result) in [("User:application", "passed"), ("User:unmapped", "incomplete")] {
        let world = World::enter();
        let (east, west) =
            (Site::start(OURS, Authorizer::AllowEveryone)?, Site::start(OURS, Authorizer::AllowEveryone)?);
        topic::create(&east.kafka, "orders", PARTITIONS, &[])?;
        east.write("orders", "a", 10, false)?;
        east.create_acls(&[allow("User:accounts", TOPIC, "orders", WRITE)])?;
        let address = west.kafka.application_address().unwrap_or_default();
        let mut plan = Plan::one_flow(&east.kafka.open_address(), &address, "orders")
            .with(WITHOUT_ACL_SYNC)
            .with(&LOGIN.replace("east", "west"));
        plan.cluster_lines.insert("west".to_owned(), format!("principal = '{principal}'"));
        let mut strait = Strait::start(world.folder(), &plan)?;
        await_records(&west, "east.orders", 10)?;

        let report = strait.operate(FLOW, "promote", &json!({ "force": true }))?;
        let stays_open = report.to_string().contains("stay open to everybody");
        ensure!(report["result"] == result && stays_open == (result == "incomplete"), "{report:#}");
        west.write("east.orders", "b", 4, false)?;
        await_records(&east, "orders", 14)?;
    }
    Ok(())
}

#[test]
fn a_granted_prefix_does_not_lock_strait_out_of_later_topics() -> Result<()> {
    const PREFIXED: i8 = 4;
    let world = World::enter();
    let (east, west) =
        (Site::start(OURS, Authorizer::AllowEveryone)?, Site::start(OURS, Authorizer::AllowEveryone)?);
    topic::create(&east.kafka, "orders", PARTITIONS, &[])?;
    east.write("orders", "a", 10, false)?;
    let mut for_prefix = allow("User:accounts", TOPIC, "orders", WRITE);
    for_prefix.pattern_type = PREFIXED;
    east.create_acls(&[for_prefix])?;
    let address = west.kafka.application_address().unwrap_or_default();
    let plan =
        Plan::one_flow(&east.kafka.open_address(), &address, ".*").with(&LOGIN.replace("east", "west"));
    let mut strait = Strait::start(world.folder(), &plan)?;
    await_records(&west, "east.orders", 10)?;

    let report = strait.operate(FLOW, "promote", &json!({ "force": true }))?;
    ensure!(report["result"] == "passed", "{report:#}");
    topic::create(&west.kafka, "east.orders-2027", PARTITIONS, &[])?;
    west.write("east.orders-2027", "b", 4, false)?;
    await_records(&east, "orders-2027", 4)
}

#[test]
fn a_group_moves_to_a_shared_cluster_at_which_it_gets_its_first_acl() -> Result<()> {
    let world = World::enter();
    let (east, west) =
        (Site::start(OURS, Authorizer::AllowEveryone)?, Site::start(CURRENT, Authorizer::AllowEveryone)?);
    topic::create(&east.kafka, "orders", PARTITIONS, &[])?;
    east.write("orders", "a", 10, false)?;
    groups::commit(&east.kafka, "billing", &[("orders", 0, 2)])?;
    east.create_acls(&[
        allow("User:accounts", TOPIC, "orders", READ),
        allow("User:accounts", GROUP, "billing", READ),
    ])?;
    // West lists this group, and does not let Strait describe it.
    topic::create(&west.kafka, "salaries", 1, &[])?;
    groups::commit(&west.kafka, "payroll", &[("salaries", 0, 0)])?;
    west.create_acls(&[allow("User:staff", GROUP, "payroll", READ)])?;
    let address = west.kafka.application_address().unwrap_or_default();
    let plan =
        Plan::one_flow(&east.kafka.open_address(), &address, "orders").with(&LOGIN.replace("east", "west"));
    let mut strait = Strait::start(world.folder(), &plan)?;
    await_records(&west, "east.orders", 10)?;

    let report = strait.operate(FLOW, "promote", &json!({ "force": true }))?;
    ensure!(report["result"] == "passed", "{report:#}");
    ensure!(groups::committed(&west.kafka, "billing", &[("east.orders", 0)])?.into_values().eq([2]));
    Ok(())
}

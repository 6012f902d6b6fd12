//! A copied topic that Strait may no longer describe is missing from the source's list of topics, just as a deleted one is.

use std::fs;
use std::process::Command;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use strait_client::Acl;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::OURS;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{admin, binary, numbered, topic};

use super::site::{Authorizer, PARTITIONS, READ, Site, TOPIC, WRITE, allow};

/// Strait logs in with the name that the harness has for applications, so that it is no super user.
const STRAIT: &str = "User:application";
const LOGIN: &str =
    "[clusters.east.sasl]\nmechanism = 'PLAIN'\nusername = 'application'\npassword = 'application-password'";
/// Kafka's code for all operations.
const ALL: i8 = 2;
const READINESS: &str = "/v1/flows/east--west/readiness";

struct Setup {
    strait: Strait,
    east: Site,
    west: Site,
    _world: World,
}

fn access_to(topic: &str) -> [Acl; 1] {
    [allow(STRAIT, TOPIC, topic, ALL)]
}

impl Setup {
    /// The flow has copied ten records each of `orders` and `payments`, which it selects by patterns.
    fn start() -> Result<Self> {
        let world = World::enter();
        let east = Site::start(OURS, Authorizer::AllowEveryone)?;
        let west = Site::start(OURS, Authorizer::None)?;
        // East allows everything on a resource without ACLs, and only what they allow on any other.
        east.create_acls(&[READ, WRITE].map(|operation| allow(STRAIT, TOPIC, "__strait_*", operation)))?;
        for name in ["orders", "payments"] {
            topic::create(&east.kafka, name, PARTITIONS, &[])?;
            numbered::fill(&east.kafka, name, "record", 0..10);
            east.create_acls(&access_to(name))?;
            east.create_acls(&[allow("User:shop", TOPIC, name, WRITE)])?;
        }
        let folder = world.folder().join("daemon");
        fs::create_dir(&folder)?;
        let plan = Plan::one_flow(
            &east.kafka.application_address().unwrap_or_default(),
            &west.kafka.open_address(),
            "(ord|pay).*",
        );
        let strait = Strait::start(
            &folder,
            &plan.with("refresh_interval_ms = 200\nsync_topic_acls = false").with(LOGIN),
        )?;
        let mut setup = Self { strait, east, west, _world: world };
        setup.wait_copied("east.payments", 10)?;
        setup.wait_copied("east.orders", 10)?;
        setup.wait_exit("status --check", 0)?;
        setup.strait.wait_answer(READINESS, |readiness| readiness["is_ready"] == true)?;
        Ok(setup)
    }

    fn wait_copied(&self, remote: &str, count: usize) -> Result<()> {
        wait::until("the copy", HANG, || {
            let copied = self.west.values(remote)?.len();
            Ok(if copied == count { Attempt::Done(()) } else { Attempt::NotYet(format!("{copied} records")) })
        })
    }

    /// Repeats a command until it has this exit code, and returns what it printed.
    fn wait_exit(&self, line: &str, code: i32) -> Result<String> {
        wait::until(line, HANG, || {
            let (found, said) = self.run(line)?;
            Ok(if found == Some(code) { Attempt::Done(said) } else { Attempt::NotYet(said) })
        })
    }

    fn run(&self, line: &str) -> Result<(Option<i32>, String)> {
        let output = Command::new(binary::path())
            .args(line.split(' '))
            .args(["--address", &self.strait.address()])
            .output()?;
        Ok((
            output.status.code(),
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        ))
    }

    /// Waits until exactly these topics are not copied, each in its state.
    fn wait_not_copied(&mut self, expected: &[(&str, &str)]) -> Result<()> {
        let is_expected = |answer: &Value| {
            let topics = answer["not_copied"].as_array().into_iter().flatten();
            let found = topics.filter_map(|one| one["topic"].as_str().zip(one["state"].as_str()));
            found.eq(expected.iter().copied())
        };
        self.strait.wait_answer("/v1/flows/east--west/topics", is_expected).map(drop)
    }

    fn wait_unknown_loss(&mut self) -> Result<()> {
        let is_unknown = |readiness: &Value| {
            readiness["is_ready"] == false
                && readiness["loss"]["records"].is_null()
                && readiness["checks"].to_string().contains("topic orders is not copied")
        };
        self.strait.wait_answer(READINESS, is_unknown).map(drop)
    }

    fn assert_aborted(&mut self, kind: &str, options: &Value) -> Result<()> {
        let id = self.strait.begin_operation(FLOW, kind, options)?;
        let has_ended = |operation: &Value| operation["id"] == id && !operation["ended_at_ms"].is_null();
        let operation = self.strait.wait_answer("/v1/flows/east--west/operation", has_ended)?;
        let because = operation["aborted_because"].as_str().unwrap_or_default();
        ensure!(operation["state"] == "aborted" && because.contains("does not copy orders"), "{operation:#}");
        Ok(())
    }

    fn assert_orders_are_unauthorized(&mut self) -> Result<()> {
        self.wait_not_copied(&[("orders", "refused")])?;
        self.strait.wait_state(FLOW, "unauthorized", HANG)?;
        assert_eq!(self.strait.flow(FLOW)?["lag_records"], Value::Null);
        // At first the status shows the fetch that the source refused.
        wait::until("the advice in the status", HANG, || {
            let (code, said) = self.run("status --check")?;
            ensure!(
                code == Some(3)
                    && said.contains("Describe and Read on orders")
                    && said.contains("topics_exclude"),
                said
            );
            Ok(Attempt::Done(()))
        })?;
        // The alert StraitPartitionStopped fires on this series.
        let stopped = self.strait.metric("strait_partitions", &["state=\"unauthorized\""])?;
        assert_eq!(stopped.to_string(), PARTITIONS.to_string());
        self.wait_unknown_loss()?;
        let refusal = self.strait.begin_operation(FLOW, "promote", &json!({}));
        ensure!(refusal.is_err_and(|error| error.to_string().contains("topic orders is not copied")));
        let (code, said) = self.run("flow verify east--west --wait")?;
        ensure!(code != Some(0) && said.contains("TOPIC_AUTHORIZATION_FAILED"), said);
        Ok(())
    }
}

#[test]
fn a_revoked_topic_is_unauthorized_until_its_acl_returns() -> Result<()> {
    let mut setup = Setup::start()?;
    setup.east.delete_acls(&access_to("orders"))?;
    setup.wait_not_copied(&[("orders", "refused")])?;
    numbered::fill(&setup.east.kafka, "orders", "record", 10..30);
    setup.assert_orders_are_unauthorized()?;

    println!("a restart forgets nothing");
    setup.strait.stop(HANG)?;
    setup.strait.restart()?;
    setup.assert_orders_are_unauthorized()?;

    println!("a forced promote does not leave the topic behind");
    setup.assert_aborted("promote", &json!({ "force": true, "quiet_ms": 200 }))?;

    setup.east.create_acls(&access_to("orders"))?;
    setup.wait_copied("east.orders", 30)?;
    setup.wait_not_copied(&[])?;
    setup.wait_exit("status --check", 0).map(drop)
}

#[test]
fn a_deleted_topic_is_orphaned_only_if_the_source_confirms_it() -> Result<()> {
    let mut setup = Setup::start()?;
    admin::delete(&setup.east.kafka, "orders")?;
    setup.wait_not_copied(&[("orders", "orphaned")])?;
    setup.wait_exit("status --check", 3)?;

    setup.east.delete_acls(&access_to("orders"))?;
    setup.wait_not_copied(&[("orders", "refused")])?;
    setup.strait.change("PATCH", "/v1/flows/east--west", &json!({ "topics_exclude": ["orders"] }))?;
    setup.wait_not_copied(&[("orders", "orphaned")])?;
    setup.wait_exit("status --check", 0).map(drop)
}

#[test]
fn a_restore_names_a_missing_permission_before_it_changes_anything() -> Result<()> {
    let mut setup = Setup::start()?;
    admin::delete(&setup.east.kafka, "orders")?;
    setup.wait_not_copied(&[("orders", "orphaned")])?;
    setup.east.create_acls(&[allow(STRAIT, TOPIC, "orders", READ)])?;
    setup.east.delete_acls(&access_to("orders"))?;
    let said = setup.wait_exit("repair restore east--west orders --dry-run", 5)?;
    ensure!(said.contains("Write") && said.contains("on the topic orders at east"), said);
    Ok(())
}

#[test]
fn a_failover_does_not_know_what_it_loses_of_a_revoked_topic() -> Result<()> {
    let mut setup = Setup::start()?;
    setup.east.delete_acls(&access_to("orders"))?;
    setup.wait_unknown_loss()?;
    numbered::fill(&setup.east.kafka, "orders", "record", 10..30);
    setup.strait.operate(FLOW, "failover", &json!({}))?;
    let (_, text) = setup.run("failover report east--west")?;
    let loss = text.lines().find(|line| line.contains("Records that never reached the target"));
    ensure!(loss.is_some_and(|line| line.contains("not known") && !line.contains('0')), text);

    println!("the paused flow still shows the topic, and a failback does not count it as empty");
    setup.strait.wait_answer("/v1/flows/east--west", |flow| {
        flow["state"] == "paused"
            && flow["last_error"].as_str().is_some_and(|error| error.contains("topic orders"))
    })?;
    setup.assert_aborted("failback", &json!({}))
}

#[test]
fn the_configs_of_canary_topics_may_stay_hidden() -> Result<()> {
    let setup = Setup::start()?;
    let (code, said) = setup.run("failover drill east--west")?;
    ensure!(code == Some(0), said);
    let (_, readiness) = setup.run("status east--west readiness -o json")?;
    ensure!(readiness.contains("remote_topics") && !readiness.contains("__strait_canary"), readiness);
    ensure!(!setup.strait.log().contains("failed to read the configs of some topics"), setup.strait.log());
    Ok(())
}

#[test]
fn a_selected_topic_that_its_first_acl_hides_holds_up_a_move() -> Result<()> {
    let mut setup = Setup::start()?;
    setup.east.create_acls(&[allow("User:shop", TOPIC, "orders-new", WRITE)])?;
    topic::create(&setup.east.kafka, "orders-new", PARTITIONS, &[])?;
    let said = setup.wait_exit("status readiness --now", 3)?;
    ensure!(said.contains("orders-new"), said);
    setup.east.create_acls(&access_to("orders-new"))?;
    setup.wait_exit("status readiness --now", 0)?;
    setup.wait_not_copied(&[])
}

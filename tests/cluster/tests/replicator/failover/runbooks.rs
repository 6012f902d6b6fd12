//! Runs the commands of docs/runbooks/failover.md from its own text. Strait has exactly the permissions that docs/security.md
//! lists for a failover, and hooks record where clients are sent.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use strait_client::Acl;
use strait_cluster_tests::kafka::OURS;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::world::{World, repository};
use strait_cluster_tests::{binary, groups, topic};

use super::site::{Authorizer, CLUSTER, GROUP, PARTITIONS, Site, TOPIC, TRANSACTIONAL_ID, allow};

/// Strait logs in with the name that the harness has for applications, so that it is no super user.
const PRINCIPAL: &str = "User:application";
/// Kafka's operations in the order of their codes, which begin with 3.
const OPERATIONS: [&str; 9] = [
    "Read",
    "Write",
    "Create",
    "Delete",
    "Alter",
    "Describe",
    "ClusterAction",
    "DescribeConfigs",
    "AlterConfigs",
];

fn section(page: &str, heading: &str) -> Result<String> {
    let text = fs::read_to_string(repository().join(page))?;
    let (_, rest) = text
        .split_once(&format!("# {heading}\n"))
        .with_context(|| format!("{page} has no section {heading}"))?;
    Ok(rest.split("\n#").next().unwrap_or_default().to_owned())
}

/// The ACLs of the table in docs/security.md, for a cluster at which the copied topic has this name.
fn documented_acls(topic: &str) -> Result<Vec<Acl>> {
    let mut acls = Vec::new();
    for row in section("docs/security.md", "Permissions for a failover")?
        .lines()
        .filter(|line| line.starts_with('|'))
        .skip(2)
    {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        let (resource, operations) = (cells[1], cells[2]);
        let quoted: Vec<&str> = resource.split('`').skip(1).step_by(2).collect();
        let (kind, names) = match resource.split(' ').next() {
            Some("cluster") => (CLUSTER, vec!["kafka-cluster"]),
            Some("groups") => (GROUP, vec!["*"]),
            Some("transactional") => (TRANSACTIONAL_ID, quoted),
            _ if quoted.is_empty() => (TOPIC, vec![topic]),
            _ => (TOPIC, quoted),
        };
        for operation in operations.split(", ") {
            let code = (3..)
                .zip(OPERATIONS)
                .find(|(_, name)| *name == operation)
                .with_context(|| format!("no operation {operation}"))?
                .0;
            acls.extend(names.iter().map(|name| allow(PRINCIPAL, kind, name, code)));
        }
    }
    Ok(acls)
}

/// Runs the commands of a runbook. Each must succeed, and print the lines that the runbook shows after it.
/// The runbooks move clients to west, and `to` takes the place of that cluster.
fn follow(strait: &Strait, heading: &str, to: &str) -> Result<()> {
    let (mut printed, mut commands) = (String::new(), 0);
    let text = section("docs/runbooks/failover.md", heading)?;
    let from = if to == "west" { "east" } else { "west" };
    let text = Vec::from_iter(text.split("west").map(|part| part.replace("east", from))).join(to);
    for line in text.split("```").skip(1).step_by(2).flat_map(|block| block.lines().skip(1)).map(str::trim) {
        let Some(command) = line.strip_prefix("$ strait ") else {
            ensure!(
                line == "…" || printed.contains(line),
                "{heading}: no `{line}` in\n{printed}\n{}",
                strait.log_tail()
            );
            continue;
        };
        let confirms = command.starts_with("move");
        let script = format!(
            "\"$0\" {command} --address {}{}",
            strait.address(),
            if confirms { " --yes" } else { "" }
        );
        let run = || {
            let output = Command::new("sh").arg("-c").arg(&script).arg(binary::path()).output()?;
            let text = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
            ensure!(
                output.status.success(),
                "{heading}: `strait {command}` ended with {}:\n{text}\n{}",
                output.status,
                strait.log_tail()
            );
            Ok(text)
        };
        // The runbooks say to repeat these until they pass.
        printed = if command.contains("readiness") || command.contains("--check") {
            wait::until(command, HANG, || run().map(Attempt::Done))?
        } else {
            run()?
        };
        commands += 1;
    }
    ensure!(commands > 0, "{heading} has no command");
    Ok(())
}

fn follow_all(rename: &str, remote: &str) -> Result<()> {
    let (world, east, west) =
        (World::enter(), Site::start(OURS, Authorizer::Strict)?, Site::start(OURS, Authorizer::Strict)?);
    east.create_acls(&documented_acls("orders")?)?;
    west.create_acls(&documented_acls(remote)?)?;
    topic::create(&east.kafka, "orders", PARTITIONS, &[])?;
    let mut written = east.write("orders", "a", 10, false)?;
    groups::commit(&east.kafka, "billing", &[("orders", 0, 2)])?;
    let (hook, events) = (world.folder().join("hook"), world.folder().join("events"));
    fs::write(&hook, format!("#!/bin/sh\necho \"$1 $3\" >> '{}'\n", events.display()))?;
    fs::set_permissions(&hook, fs::Permissions::from_mode(0o755))?;
    let address = |site: &Site| site.kafka.application_address().unwrap_or_default();
    let login = |alias| {
        format!(
            "[clusters.{alias}.sasl]\nmechanism = 'PLAIN'\nusername = 'application'\npassword = 'application-password'"
        )
    };
    let plan = Plan::one_flow(&address(&east), &address(&west), "orders")
        .with(rename)
        .with(&login("east"))
        .with(&login("west"));
    let mut strait =
        Strait::start_with_arguments(world.folder(), &plan, &["--hook-command", &hook.to_string_lossy()])?;
    let await_copy = |site: &Site, topic: &str, written: &_| {
        wait::until(topic, HANG, || {
            Ok(if site.values(topic)? == *written {
                Attempt::Done(())
            } else {
                Attempt::NotYet("behind".to_owned())
            })
        })
    };
    strait.wait_up()?;
    await_copy(&west, remote, &written)?;

    follow(&strait, "Planned move", "west")?;
    written.extend(west.write(remote, "b", 4, false)?);
    follow(&strait, "Planned move", "east")?;
    let expected = "writes_closed east\nwrites_opened west\ngroups_moved west\nwrites_closed west\nwrites_opened east\ngroups_moved east\n";
    assert_eq!(fs::read_to_string(&events)?, expected);
    ensure!(east.values("orders")? == written);

    east.kafka.kill()?;
    follow(&strait, "A cluster is lost", "west")?;
    written.extend(west.write(remote, "c", 4, false)?);
    east.kafka.restart()?;
    follow(&strait, "The lost cluster is back", "west")?;
    ensure!(east.values("orders")? == written);

    follow(&strait, "Planned move", "west")?;
    west.kafka.kill()?;
    follow(&strait, "A cluster is lost", "east")?;
    written.extend(east.write("orders", "d", 4, false)?);
    west.kafka.restart()?;
    follow(&strait, "The lost cluster is back", "east")?;
    await_copy(&west, remote, &written)
}

#[test]
fn the_runbooks_work_with_the_default_names() -> Result<()> {
    follow_all("", "east.orders")
}

#[test]
#[ignore = "repeats the test with the default names"]
fn the_runbooks_work_with_identical_names() -> Result<()> {
    follow_all("rename = 'identity'", "orders")
}

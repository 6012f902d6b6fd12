//! An approval repeats the checks of the request.

use std::fs;
use std::process::Command;

use anyhow::{Result, ensure};
use strait_cluster_tests::kafka::OURS;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{binary, topic};

use super::gateway::Gateway;
use super::moves::await_records;
use super::site::{Authorizer, PARTITIONS, Site};

#[test]
fn an_approval_is_refused_if_the_request_would_be() -> Result<()> {
    let (world, site) = (World::enter(), || Site::start(OURS, Authorizer::None));
    let (east, west, north, folder) = (site()?, site()?, site()?, world.folder());
    topic::create(&east.kafka, "orders", PARTITIONS, &[])?;
    east.write("orders", "a", 10, false)?;
    let mut plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), "orders");
    plan.clusters.push(("north".to_owned(), north.kafka.open_address()));
    plan.flows.push(plan.flows[0].clone());
    plan.flows[1].target = "north".to_owned();
    let mut strait = Strait::start(folder, &plan)?;
    await_records(&north, "east.orders", 10)?;
    strait.stop(HANG)?;
    let users = ["alice", "bob"].map(|name| (name, name.repeat(12)));
    for (name, token) in &users {
        fs::write(folder.join(name), token)?;
    }
    fs::write(folder.join("tokens"), users.map(|(name, token)| format!("{name} admin {token}\n")).concat())?;
    let file = fs::read_to_string(folder.join("strait.toml"))?
        .replace("[http]\n", &format!("[http]\ntokens_file = '{}'\n", folder.join("tokens").display()))
        .replace("[[flows]]\n", "[[flows]]\noperations_need_approval = true\n");
    fs::write(folder.join("strait.toml"), file)?;
    strait.restart()?;

    let run = |user: &str, line: &str| {
        let mut command = Command::new(binary::path());
        command.args(line.split(' ')).args(["--address", &strait.address(), "--token-file"]);
        let output = command.arg(folder.join(user)).output()?;
        anyhow::Ok((output.status.success(), String::from_utf8([output.stderr, output.stdout].concat())?))
    };
    let until = |user: &str, line: &str, expected: &str| {
        wait::until(line, HANG, || {
            Ok(match run(user, line)? {
                (true, printed) if printed.contains(expected) => Attempt::Done(()),
                (_, printed) => Attempt::NotYet(printed),
            })
        })
    };
    let request =
        |words: &str| until("alice", &format!("move {words} --yes --no-wait --send-clients-away never"), "");
    let refuse = |flow: &str, reason: &str| {
        let (is_approved, printed) = run("bob", &format!("failover approve {flow}"))?;
        ensure!(!is_approved && printed.contains(reason), "{printed}");
        Ok(())
    };
    let approve = |flow: &str| {
        until("bob", &format!("failover approve {flow}"), "")?;
        until("bob", &format!("status {flow} operation -o json"), "\"done\"")
    };

    println!("readiness fails after the request");
    request("east--west --to west")?;
    request("east--north --to north")?;
    until("alice", "flow pause east--west", "")?;
    until("alice", "status flows", "paused")?;
    refuse("east--west", "the flow is not ready")?;
    until("alice", "flow resume east--west", "")?;

    println!("a gateway has started after the request");
    let _gateway = Gateway::beside(&strait)?;
    until("bob", "status east--west gateway -o json", "seen_at_ms")?;
    approve("east--west")?;
    until("bob", "status east--west operation", "switch_gateways")?;

    println!("another move has taken the clients");
    refuse("east--north", "the clients of orders have moved to west")?;
    until("alice", "failover abort east--north", "")?;

    println!("the lost cluster has returned");
    west.kafka.kill()?;
    request("east--west --to east --accept-loss")?;
    west.kafka.restart()?;
    wait::until("west answers", HANG, || {
        let (_, printed) = run("bob", "move east--west --to east --dry-run")?;
        Ok(if printed.contains("catch_up_back") { Attempt::Done(()) } else { Attempt::NotYet(printed) })
    })?;
    refuse("west--east", "west answers again")?;

    println!("the same request is approved while that cluster is down");
    west.kafka.kill()?;
    approve("west--east")
}

//! `strait move` in both directions, planned and unplanned.

use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use rdkafka::consumer::{BaseConsumer, Consumer};
use serde_json::json;
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::{admin, binary, groups, topic};

use super::pair::Pair;
use super::site::{Authorizer, PARTITIONS, Site};

/// The exit code of `strait move` with these arguments, and what it prints.
pub(super) fn run_move(pair: &Pair, arguments: &str) -> Result<(Option<i32>, String)> {
    let arguments = format!("move --yes --force --address {} {arguments}", pair.strait.address());
    let output = Command::new(binary::path()).args(arguments.split(' ')).output()?;
    Ok((output.status.code(), String::from_utf8([output.stderr, output.stdout].concat())?))
}

pub(super) fn pass(pair: &Pair, to: &str, options: &str) -> Result<()> {
    let (code, printed) = run_move(pair, format!("--to {to} {options}").trim())?;
    let lines = Vec::from_iter(printed.lines().filter(|line| !line.starts_with("waits: "))).join("\n");
    let expected = format!("Move producers to {to} now.\nMove consumers to {to} now.\nresult: passed");
    ensure!(code == Some(0) && lines == expected, "{printed}\n{}", pair.strait.log_tail());
    Ok(())
}

pub(super) fn refuse(pair: &Pair, to: &str, reason: &str) -> Result<()> {
    let (code, printed) = run_move(pair, &format!("--to {to}"))?;
    ensure!(code == Some(5) && printed.contains(reason), "{code:?}: {printed}");
    Ok(())
}

pub(super) fn await_records(site: &Site, topic: &str, count: usize) -> Result<()> {
    wait::until(topic, HANG, || {
        let found = site.read(topic)?.len();
        Ok(if found == count { Attempt::Done(()) } else { Attempt::NotYet(format!("{found} records")) })
    })
}

pub(super) fn await_reverse(pair: &mut Pair, flow: &str) -> Result<()> {
    let path = format!("/v1/flows/{flow}/operation");
    pair.strait
        .wait_answer(&path, |operation| operation["kind"] == "reverse" && operation["state"] == "done")
        .map(drop)
}

#[test]
fn a_move_stores_no_override_and_a_recopy_keeps_what_was_written_at_the_target() -> Result<()> {
    let pair = Pair::start(Authorizer::Strict)?;
    refuse(&pair, "east", "already work at east")?;
    pass(&pair, "west", "")?;
    assert_eq!(pair.strait.get("/v1/config/drift")?["overrides"], json!([]));
    assert!(pair.refusal("POST", "/v1/flows/east--west/resume").contains("is held by a move"));
    pair.west.write("east.orders", "b", 4, false)?;
    pass(&pair, "east", "")?;
    assert_eq!(pair.strait.get("/v1/config/drift")?["overrides"], json!([]));
    pair.strait.change("POST", "/v1/flows/east--west/topics/orders/recopy", &json!({}))?;
    await_records(&pair.west, "east.orders", 14)
}

#[test]
fn every_topic_is_copied_back_after_single_topics_were_lost_with_their_cluster() -> Result<()> {
    for (unsent, topics) in [(0, ""), (2, "--topics payments")] {
        let mut pair = Pair::start(Authorizer::None)?;
        ensure!(run_move(&pair, "--to west --topics payments")?.0 == Some(0));
        pair.strait.kill()?;
        pair.west.write("east.payments", "unsent", unsent, false)?;
        pair.west.kafka.kill()?;
        pair.strait.restart()?;
        pair.strait.wait_up()?;
        ensure!(
            run_move(&pair, "--to east --accept-loss --topics orders")?.1.contains("`orders` matches none")
        );
        pass(&pair, "east", &format!("--accept-loss {topics}"))?;
        pair.west.kafka.restart()?;
        await_reverse(&mut pair, "west--east")?;
        pass(&pair, "west", "--unsent drop")?;
        pair.west.write("east.orders", "b", 4, false)?;
        pass(&pair, "east", "")?;
        assert_eq!(pair.east.read("orders")?.len(), 14);
        ensure!(run_move(&pair, "--to west --topics orders")?.0 == Some(0));
    }
    Ok(())
}

#[test]
fn either_cluster_is_brought_up_to_date_when_it_returns() -> Result<()> {
    let mut pair = Pair::start(Authorizer::Strict)?;
    pair.east.kafka.kill()?;
    refuse(&pair, "west", "--accept-loss")?;
    pass(&pair, "west", "--accept-loss")?;
    pair.west.write("east.orders", "b", 4, false)?;
    pair.strait.wait_answer("/v1/flows/east--west", |flow| flow["inactive"]["lacks_copy"] == true)?;
    pair.east.kafka.restart()?;
    await_reverse(&mut pair, "east--west")?;
    await_records(&pair.east, "orders", 14)?;

    pair.strait.kill()?;
    pair.west.write("east.orders", "unsent", 2, false)?;
    pair.west.kafka.kill()?;
    pair.strait.restart()?;
    pair.strait.wait_up()?;
    pass(&pair, "east", "--accept-loss")?;
    pair.east.write("orders", "c", 6, false)?;
    pair.west.kafka.restart()?;
    await_reverse(&mut pair, "west--east")?;
    pass(&pair, "west", "--unsent replay")?;
    pair.west.write("east.orders", "d", 2, false)?;
    pass(&pair, "east", "")?;
    await_records(&pair.east, "orders", 24)?;
    let (at_west, twice) = pair.west.values_and_doubles("east.orders")?;
    assert_eq!(pair.east.values("orders")?, at_west);
    assert_eq!(twice, ["unsent0", "unsent1"], "those that are set aside, and their replay");
    Ok(())
}

#[test]
fn padding_on_the_way_back_deletes_no_unsent_record() -> Result<()> {
    let mut pair = Pair::start_with(Authorizer::None, "offsets = \"same\"")?;
    pair.strait.kill()?;
    pair.east.write("orders", "unsent", 4, false)?;
    admin::delete_records(&pair.east.kafka, "orders", 0, 5)?;
    pair.east.kafka.kill()?;
    pair.strait.restart()?;
    pair.strait.wait_up()?;
    pass(&pair, "west", "--accept-loss")?;
    admin::delete_records(&pair.west.kafka, "east.orders", 0, 1_000)?;
    pair.west.write("east.orders", "b", 2, false)?;
    pair.east.kafka.restart()?;
    // Five records of the second partition, the four unsent ones, and the two new ones.
    await_records(&pair.east, "orders", 11)
}

#[test]
fn offsets_jump_although_the_way_back_has_never_run() -> Result<()> {
    let mut pair = Pair::start_with(Authorizer::None, "offsets = \"same\"")?;
    pair.strait.kill()?;
    pair.east.write("orders", "unsent", 2, false)?;
    pair.east.kafka.kill()?;
    pair.strait.restart()?;
    pair.strait.wait_up()?;
    pass(&pair, "west", "--accept-loss")?;
    pair.west.write("east.orders", "b", 2, false)?;
    let last_at_west = pair.west.read("east.orders")?.iter().map(|record| record.offset).max();
    pair.west.kafka.kill()?;
    pair.east.kafka.restart()?;
    // The result is incomplete if west was lost before Strait had measured it.
    wait::until("the failover", HANG, || {
        let (code, printed) = run_move(&pair, "--to east --accept-loss")?;
        Ok(if matches!(code, Some(0 | 3)) { Attempt::Done(()) } else { Attempt::NotYet(printed) })
    })?;
    pair.east.write("orders", "c", 2, false)?;
    let new = pair.east.read("orders")?.into_iter().filter(|record| record.value.starts_with('c'));
    assert!(new.map(|record| record.offset).min() > last_at_west);

    println!("the way back runs after the next move, although the unsent records were shifted");
    pair.west.kafka.restart()?;
    await_reverse(&mut pair, "west--east")?;
    let (code, printed) = run_move(&pair, "--to west --unsent drop")?;
    ensure!(matches!(code, Some(0 | 3)), printed);
    pair.west.write("east.orders", "d", 2, false)?;
    await_records(&pair.east, "orders", 16)
}

#[test]
fn a_topic_that_was_created_again_after_the_failover_returns_whole() -> Result<()> {
    let pair = Pair::start(Authorizer::None)?;
    pair.east.kafka.kill()?;
    pass(&pair, "west", "--accept-loss")?;
    admin::delete(&pair.west.kafka, "east.orders")?;
    topic::create(&pair.west.kafka, "east.orders", PARTITIONS, &[])?;
    pair.west.write("east.orders", "b", 14, false)?;
    pair.east.kafka.restart()?;
    await_records(&pair.east, "orders", 24)
}

#[test]
fn a_group_is_not_translated_by_the_map_of_a_deleted_topic() -> Result<()> {
    let pair = Pair::start_with(Authorizer::None, "on_recreated = \"continue\"")?;
    recreate_while_away(&pair)?;
    groups::commit(&pair.east.kafka, "billing", &[("orders", 0, 2)])?;
    let (code, printed) = run_move(&pair, "--to west")?;
    ensure!(code == Some(3) && printed.contains("group billing was not moved"), printed);
    Ok(())
}

#[test]
fn a_recreated_topic_with_equal_offsets_can_be_moved_back_and_recopied() -> Result<()> {
    let pair = Pair::start_with(Authorizer::None, "offsets = \"same\"\non_recreated = \"continue\"")?;
    recreate_while_away(&pair)?;
    pair.strait.change("POST", "/v1/flows/east--west/topics/orders/recopy", &json!({}))?;
    await_records(&pair.west, "east.orders", 24)
}

#[test]
fn a_topic_is_restored_or_recopied_while_clients_are_away() -> Result<()> {
    for (keys, command, records) in [("", "restore", 14), ("offsets = \"same\"", "recopy", 4)] {
        let mut pair = Pair::start_with(Authorizer::None, keys)?;
        admin::configure(&pair.east.kafka, "orders", &[("unclean.leader.election.enable", "true")])?;
        pass(&pair, "west", "")?;
        admin::delete(&pair.west.kafka, "east.orders")?;
        topic::create(&pair.west.kafka, "east.orders", PARTITIONS, &[])?;
        pair.west.write("east.orders", "b", 4, false)?;
        let advice = format!("`strait repair {command} west--east east.orders`");
        pair.strait.wait_answer("/v1/health", |health| health.to_string().contains(&advice))?;
        let (code, printed) = run_move(&pair, "--to east")?;
        ensure!(code != Some(0) && printed.contains(&advice) && !printed.contains("Move producers"), printed);
        pair.strait.change(
            "POST",
            &format!("/v1/flows/west--east/topics/east.orders/{command}"),
            &json!({}),
        )?;
        await_records(&pair.east, "orders", records)?;
        assert_eq!(admin::configs(&pair.east.kafka, "orders")?["unclean.leader.election.enable"], "true");
        pass(&pair, "east", "")?;
        pair.east.write("orders", "c", 2, false)?;
        await_records(&pair.west, "east.orders", records + 2)?;
        assert_eq!(pair.east.values("orders")?, pair.west.values("east.orders")?);
    }
    Ok(())
}

/// Moves to west, replaces the ten orders there with a topic that has 14, and moves back.
fn recreate_while_away(pair: &Pair) -> Result<()> {
    pass(pair, "west", "")?;
    admin::delete(&pair.west.kafka, "east.orders")?;
    topic::create(&pair.west.kafka, "east.orders", PARTITIONS, &[])?;
    pair.west.write("east.orders", "b", 14, false)?;
    let (code, printed) = run_move(pair, "--to east")?;
    ensure!(code == Some(3) && printed.contains("`strait repair recopy east--west orders`"), printed);
    await_records(&pair.east, "orders", 24)
}

#[test]
fn single_topics_jump_when_they_fail_over_to_the_others() -> Result<()> {
    let keys = "offsets = \"same\"\nremote_topic_names = { payments = \"payments\" }";
    let pair = Pair::start_with(Authorizer::None, keys)?;
    ensure!(run_move(&pair, "--to west --topics payments")?.0 == Some(0));
    let since_ms =
        || Ok::<_, anyhow::Error>(pair.strait.get("/v1/flows/east--west/active")?["since_ms"].as_i64());
    let moved_at_ms = since_ms()?;
    pair.west.kafka.kill()?;
    pass(&pair, "east", "--accept-loss")?;
    assert!(topic::ends(&pair.east.kafka, "payments")?.into_values().all(|end| end >= 1_000));
    assert!(topic::ends(&pair.east.kafka, "orders")?.into_values().eq([5, 5]));
    assert!(since_ms()? > moved_at_ms, "records from before the failover would count as stray writes");
    Ok(())
}

#[test]
fn a_verification_looks_for_the_records_that_were_written_at_the_target() -> Result<()> {
    let pair = Pair::start(Authorizer::None)?;
    let verify = |expected_code, expected: &str| {
        let arguments =
            format!("flow verify east--west --topic payments --wait --address {}", pair.strait.address());
        let output = Command::new(binary::path()).args(arguments.split(' ')).output()?;
        let printed = String::from_utf8([output.stderr, output.stdout].concat())?;
        ensure!(output.status.code() == Some(expected_code) && printed.contains(expected), printed);
        Ok(())
    };
    pass(&pair, "west", "")?;
    pair.west.write("east.payments", "b", 6, false)?;
    pass(&pair, "east", "")?;
    verify(0, "6 records compared, 0 differ")?;
    admin::delete_records(&pair.west.kafka, "east.payments", 0, 2)?;
    verify(3, "source offsets 0 to 1 came from the target, and were not found there")
}

#[test]
fn a_topic_that_has_stayed_is_added_only_after_the_move_back() -> Result<()> {
    let pair = Pair::start(Authorizer::None)?;
    let change = |verb| {
        pair.strait.change("POST", &format!("/v1/flows/east--west/topics/payments/{verb}"), &json!({}))
    };
    change("remove")?;
    pass(&pair, "west", "")?;
    let refusal = pair.refusal("POST", "/v1/flows/east--west/topics/payments/add");
    ensure!(refusal.contains("after `strait move east--west --to east`"), refusal);
    pass(&pair, "east", "")?;
    change("add").map(drop)
}

#[test]
fn only_a_topic_that_has_stayed_can_be_recopied() -> Result<()> {
    let pair = Pair::start(Authorizer::None)?;
    ensure!(run_move(&pair, "--to west --topics payments")?.0 == Some(0));
    assert!(pair.refusal("POST", "/v1/flows/east--west/topics/payments/recopy").contains("fail back first"));
    pair.strait.change("POST", "/v1/flows/east--west/topics/orders/recopy", &json!({}))?;
    await_records(&pair.west, "east.orders", 10)
}

#[test]
fn the_other_topics_follow_those_of_a_failover_only_after_its_reverse() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pair.strait.operate("east--west", "failover", &json!({ "topics": ["payments"], "force": true }))?;
    refuse(&pair, "west", "run `strait failover reverse east--west` first")?;
    let refusal = pair.strait.begin_operation("east--west", "promote", &json!({ "force": true }));
    ensure!(refusal.is_err_and(|error| error.to_string().contains("are not copied back yet")));
    pair.strait.operate("east--west", "reverse", &json!({}))?;
    pass(&pair, "west", "")?;

    println!("a failover that a request names is followed by its reverse too");
    pass(&pair, "east", "")?;
    pair.strait.begin_operation("east--west", "failover", &json!({ "reverse": true }))?;
    await_reverse(&mut pair, "east--west")
}

#[test]
fn a_deleted_topic_returns_only_if_an_application_writes_to_its_copy() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pass(&pair, "west", "")?;
    pass(&pair, "east", "")?;
    admin::delete(&pair.east.kafka, "orders")?;
    let (_, planned) = run_move(&pair, "--to west --dry-run")?;
    ensure!(planned.contains("were deleted at east: east.orders."), planned);
    let (code, printed) = run_move(&pair, "--to west")?;
    ensure!(code == Some(0), printed);
    pair.strait.wait_answer("/v1/flows/west--east/topics", |topics| {
        topics["not_copied"].to_string().contains("orders was deleted at the target")
    })?;
    for to in ["east", "west"] {
        pass(&pair, to, "")?;
        let report = pair.strait.get("/v1/flows/east--west/reports/latest")?.to_string();
        ensure!(report.contains("were deleted at east") == (to == "west"), report);
    }
    pair.west.write("east.orders", "b", 2, false)?;
    pass(&pair, "east", "")?;
    await_records(&pair.east, "orders", 12)
}

#[test]
fn a_move_does_not_await_a_topic_that_a_group_no_longer_reads() -> Result<()> {
    for protocol in ["classic", "consumer"] {
        let mut pair = Pair::start(Authorizer::None)?;
        pair.east.write("payments", "unread", 2, false)?;
        let member: BaseConsumer = topic::client(&pair.east.kafka.address())
            .set("group.id", "billing")
            .set("group.protocol", protocol)
            .create()?;
        member.subscribe(&["orders"])?;
        wait::until("the member has joined", HANG, || {
            drop(member.poll(Duration::ZERO));
            Ok(if member.assignment()?.count() > 0 {
                Attempt::Done(())
            } else {
                Attempt::NotYet("no partitions".to_owned())
            })
        })?;
        let id = pair.strait.begin_operation("east--west", "promote", &json!({ "force": true }))?;
        pair.strait.wait_answer("/v1/flows/east--west/active", |active| active["groups_side"] == "target")?;
        drop(member);
        let report = pair.strait.wait_operation("east--west", &id)?;
        ensure!(report["result"] == "passed", "{report:#}");
    }
    Ok(())
}

#[test]
fn a_failed_check_stops_a_move_in_either_direction() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    for (flow, topic, to) in [("east--west", "orders", "west"), ("west--east", "east.orders", "east")] {
        let route = format!("/v1/flows/{flow}");
        pair.strait.change("POST", &format!("{route}/topics/{topic}/pause"), &json!({}))?;
        pair.strait.wait_answer(&format!("{route}/readiness"), |readiness| {
            readiness["checks"].to_string().contains(&format!("{topic}-0 is paused"))
        })?;
        let refusal = format!("{:?}", pair.strait.begin_operation(flow, "move", &json!({ "to": to })));
        ensure!(refusal.contains("the flow is not ready: "), "{refusal}");
        pair.strait.change("POST", &format!("{route}/topics/{topic}/resume"), &json!({}))?;
        pass(&pair, to, "")?;
    }
    Ok(())
}

#[test]
fn either_flow_shows_and_aborts_a_running_move() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pass(&pair, "west", "")?;
    let id = pair.strait.begin_operation("east--west", "failback", &json!({ "quiet_ms": 600_000 }))?;
    assert_eq!(pair.strait.get("/v1/flows/west--east/operation")?["id"], id);
    pair.strait.change("POST", "/v1/flows/west--east/operation/abort", &json!({}))?;
    pair.strait
        .wait_answer("/v1/flows/east--west/operation", |operation| operation["state"] == "aborted")
        .map(drop)
}

#[test]
fn clients_return_to_a_source_that_was_rebuilt_while_it_stood_by() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pass(&pair, "west", "")?;
    pair.east.kafka.kill()?;
    std::fs::remove_dir_all(pair.east.kafka.folder()?.join("data"))?;
    pair.east.kafka.restart()?;
    pair.strait.wait("the restart", HANG, |strait| {
        strait.change("POST", "/v1/flows/west--east/restart", &json!({})).map(Attempt::Done)
    })?;
    await_records(&pair.east, "orders", 10)?;
    let report = pair.strait.operate("east--west", "failback", &json!({}))?;
    ensure!(report["result"] == "passed", "{report:#}");
    assert_eq!(pair.east.values("orders")?, pair.west.values("east.orders")?);
    Ok(())
}

#[test]
fn applications_may_write_after_a_failover_from_an_emptied_source() -> Result<()> {
    let mut pair = Pair::start(Authorizer::Strict)?;
    pair.east.kafka.kill()?;
    std::fs::remove_dir_all(pair.east.kafka.folder()?.join("data"))?;
    pair.east.kafka.restart()?;
    pair.strait.kill()?;
    pair.strait.restart()?;
    pair.strait.wait_up()?;
    // Each heartbeat takes a second, so the daemon has had time to read the empty list of ACLs.
    let before = pair.west.read("heartbeats")?.len();
    wait::until("heartbeats", HANG, || {
        let sent = pair.west.read("heartbeats")?.len().saturating_sub(before);
        Ok(if sent >= 4 { Attempt::Done(()) } else { Attempt::NotYet(format!("{sent} heartbeats")) })
    })?;
    refuse(&pair, "west", "east has a new cluster id")?;
    pass(&pair, "west", "--accept-loss")?;
    pair.west.write("east.orders", "b", 2, false)?;
    await_records(&pair.west, "east.orders", 12)
}

#[test]
fn a_source_that_was_emptied_under_its_own_id_counts_as_lost_and_revokes_nothing() -> Result<()> {
    let mut pair = Pair::start(Authorizer::Strict)?;
    pair.strait.wait_answer("/v1/flows/east--west/acls", |acls| acls["sync"]["synced"].as_u64() > Some(0))?;
    pair.east.kafka.kill()?;
    let data = pair.east.kafka.folder()?.join("data");
    let identity = std::fs::read(data.join("meta.properties"))?;
    std::fs::remove_dir_all(&data)?;
    std::fs::create_dir(&data)?;
    std::fs::write(data.join("meta.properties"), identity)?;
    pair.east.kafka.restart()?;
    pair.strait.wait_answer("/v1/flows/east--west/acls", |acls| {
        acls["sync"]["reason"].to_string().contains("keep their ACLs") && acls["sync"]["removed_total"] == 0
    })?;
    refuse(&pair, "west", "east shows Strait no records")?;
    println!("a tool creates the topics again, and the flow stops at them");
    for name in ["orders", "payments"] {
        topic::create(&pair.east.kafka, name, PARTITIONS, &[])?;
    }
    pair.strait.wait_answer("/v1/flows/east--west/ledger", |ledger| ledger.to_string().contains("orders"))?;
    refuse(&pair, "west", "east shows Strait no records")?;
    let (code, printed) = run_move(&pair, "--to west --accept-loss")?;
    ensure!(code == Some(3) && printed.contains("orders-0 was recreated"), printed);
    pair.west.write("east.orders", "b", 2, false)?;
    await_reverse(&mut pair, "east--west")?;
    await_records(&pair.east, "orders", 12)?;
    pass(&pair, "east", "")?;
    pair.east.write("orders", "c", 2, false)?;
    await_records(&pair.west, "east.orders", 14)
}

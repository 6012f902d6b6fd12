//! The pair as one object: its active side, its history, and a failover that supersedes a promote.
//!
//! `STRAIT_PROMOTE_STEPS=12` kills the source after every step of a promote, and not only after every fourth.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::OURS;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{admin, groups, settings, topic};

use super::site::{Authorizer, PARTITIONS, Site};

const ACTIVE: &str = "/v1/flows/east--west/active";
const STEPS_OF_A_PROMOTE: u64 = 12;

pub(super) struct Pair {
    pub(super) strait: Strait,
    pub(super) east: Site,
    pub(super) west: Site,
    world: World,
}

impl Pair {
    /// A flow with the default names has copied ten orders, and `billing` is at the end of both partitions.
    pub(super) fn start(authorizer: Authorizer) -> Result<Self> {
        Self::start_with(authorizer, "")
    }

    /// The same, with more keys for the flow.
    pub(super) fn start_with(authorizer: Authorizer, keys: &str) -> Result<Self> {
        let (world, east, west) =
            (World::enter(), Site::start(OURS, authorizer)?, Site::start(OURS, authorizer)?);
        for name in ["orders", "payments"] {
            topic::create(&east.kafka, name, PARTITIONS, &[])?;
        }
        if authorizer != Authorizer::None {
            east.admit_application(&["orders"], "billing")?;
        }
        east.write("orders", "a", 10, false)?;
        groups::commit(&east.kafka, "billing", &[("orders", 0, 5), ("orders", 1, 5), ("payments", 0, 0)])?;
        fs::create_dir(world.folder().join("daemon"))?;
        let plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), ".*");
        let mut strait = Strait::start(
            &world.folder().join("daemon"),
            &plan.with(&format!("sync_group_offsets_interval_ms = 500\n{keys}")),
        )?;
        strait.wait("the copy and what a failover needs", HANG, |_| {
            let has_needs =
                west.read("__strait_state")?.iter().any(|record| record.key.contains("pair-needs-at-target"));
            let offsets =
                groups::committed(&west.kafka, "billing", &[("east.orders", 0), ("east.orders", 1)])?;
            let is_synced = has_needs && offsets.into_values().eq([5, 5]);
            Ok(if is_synced { Attempt::Done(()) } else { Attempt::NotYet("not yet".to_owned()) })
        })?;
        Ok(Self { strait, east, west, world })
    }

    fn pass(&mut self, flow: &str, kind: &str, options: &Value) -> Result<()> {
        let report = self.strait.operate(flow, kind, options)?;
        ensure!(report["result"] == "passed", "{report:#}");
        Ok(())
    }

    pub(super) fn refusal(&self, method: &str, path: &str) -> String {
        self.strait
            .change(method, path, &json!({}))
            .map_or_else(|error| error.to_string(), |answer| format!("accepted: {answer}"))
    }
}

/// The values that `billing` has yet to read in the first partition of a topic.
fn unread(site: &Site, topic: &str) -> Result<Vec<String>> {
    let committed = groups::committed(&site.kafka, "billing", &[(topic, 0)])?.into_values().next();
    let from = committed.context("the group has no offset")?;
    let records =
        site.read(topic)?.into_iter().filter(|record| record.partition == 0 && record.offset >= from);
    Ok(records.map(|record| record.value).collect())
}

#[test]
fn a_failover_supersedes_a_promote_whose_source_has_died() -> Result<()> {
    let count = settings::number("STRAIT_PROMOTE_STEPS", 3);
    for steps in (1..=count).map(|number| number * STEPS_OF_A_PROMOTE / count - 1) {
        let mut pair = Pair::start(Authorizer::Strict)?;
        let id = pair.strait.begin_operation(FLOW, "promote", &json!({ "force": true }))?;
        let has_begun =
            |operation: &Value| operation["steps"].as_array().is_some_and(|begun| begun.len() as u64 > steps);
        pair.strait.wait_answer("/v1/flows/east--west/operation", has_begun)?;
        pair.east.kafka.kill()?;
        let killed_at = Instant::now();
        match pair.strait.operate(FLOW, "failover", &json!({})) {
            Ok(report) => {
                ensure!(report["operation"]["supersedes"]["id"] == id, "{report:#}");
                let promote = pair.strait.get(&format!("/v1/flows/{FLOW}/reports/{id}"))?;
                ensure!(promote["result"] == "failed", "{promote:#}");
            }
            Err(error) => ensure!(error.to_string().contains("have already moved to west"), error),
        }
        let took = killed_at.elapsed();
        println!("the source was killed in step {}, and the target was open {took:.1?} later", steps + 1);
        ensure!(took < wait::enforced(Duration::from_secs(15)));
        ensure!(pair.strait.get(ACTIVE)?["side"] == "target");
        pair.west.write("east.orders", "b", 2, false)?;
    }
    Ok(())
}

#[test]
fn the_pair_remembers_its_active_side() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    let plan = pair.strait.change(
        "POST",
        "/v1/flows/east--west/promote?dry_run=true",
        &json!({ "topics": ["ord.*"] }),
    )?;
    assert_eq!((&plan["way_back"], &plan["split_groups"]), (&json!("inverse"), &json!(["billing"])));
    assert_eq!(plan["topics"], json!([{ "source": "orders", "target": "east.orders" }]));

    println!("a reverse flow that would rename the records is refused");
    pair.strait.change(
        "POST",
        "/v1/flows",
        &json!({ "source": "west", "target": "east", "rename": "identity", "paused": true }),
    )?;
    assert!(pair.refusal("POST", "/v1/flows/east--west/promote").contains("`strait flow delete west--east`"));
    pair.strait.change("DELETE", "/v1/flows/west--east", &json!({}))?;

    println!("a group that was rewound at the source is rewound at the target");
    groups::commit(&pair.east.kafka, "billing", &[("orders", 0, 2)])?;
    let held_by_producers = pair.east.next_producer_id()?;
    assert_eq!(pair.strait.operate(FLOW, "promote", &json!({}))?["result"], "passed");
    assert!(groups::committed(&pair.west.kafka, "billing", &[("east.orders", 0)])?.into_values().eq([2]));
    assert!(
        pair.west.next_producer_id()? > held_by_producers + 100,
        "new producers must not get the ids of moved ones"
    );

    println!("the flow has no lag, names the next step, and still translates offsets");
    pair.west.write("east.orders", "b", 4, false)?;
    let flow = pair.strait.wait_answer("/v1/flows/east--west", |flow| {
        flow["inactive"]["next_step"]
            .as_str()
            .is_some_and(|step| step.contains("`strait move east--west --to east`"))
    })?;
    assert_eq!((&flow["state"], &flow["lag_records"]), (&json!("paused"), &Value::Null));
    let asked = json!({ "offsets": [{ "topic": "orders", "partition": 1, "offset": 3 }] });
    assert_eq!(
        pair.strait.change("POST", "/v1/flows/east--west/offsets:translate", &asked)?["offsets"][0]["target_offset"],
        3
    );
    assert_eq!(pair.strait.get("/v1/flows/west--east/active")?["cluster"], "west");

    println!("deleting the flow makes the pair forget nothing");
    pair.strait.change("DELETE", "/v1/flows/east--west", &json!({}))?;
    pair.strait.change(
        "POST",
        "/v1/flows",
        &json!({ "source": "east", "target": "west", "paused": true }),
    )?;
    assert_eq!(pair.strait.get(ACTIVE)?["side"], "target");
    assert_eq!(pair.strait.get("/v1/flows/east--west/reports/latest")?["operation"]["kind"], "promote");
    assert_eq!(pair.strait.operate(FLOW, "failback", &json!({}))?["result"], "passed");
    assert_eq!(pair.east.values("orders")?.len(), 14);

    println!("a daemon that cannot read the target does not guess");
    pair.strait.kill()?;
    pair.west.kafka.kill()?;
    pair.strait.restart()?;
    pair.strait.wait("the active side is unknown", HANG, |strait| {
        let answer = strait.get(ACTIVE).map_or_else(|error| error.to_string(), |answer| answer.to_string());
        Ok(if answer.contains("answers 503") { Attempt::Done(()) } else { Attempt::NotYet(answer) })
    })
}

#[test]
fn a_group_reads_replayed_records_after_those_of_the_active_side() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pair.strait.kill()?;
    pair.east.write("orders", "unsent", 2, false)?;
    pair.east.kafka.kill()?;
    pair.strait.restart()?;
    pair.strait.wait_answer(ACTIVE, |active| active["side"] == "source")?;
    pair.pass(FLOW, "failover", &json!({}))?;
    pair.west.write("east.orders", "west", 4, false)?;
    groups::commit(&pair.west.kafka, "billing", &[("east.orders", 0, 6)])?;
    pair.east.kafka.restart()?;
    pair.pass(FLOW, "failback", &json!({ "unsent": "replay" }))?;
    assert_eq!(unread(&pair.east, "orders")?, ["west2", "unsent0"]);
    pair.pass(FLOW, "promote", &json!({ "force": true }))?;
    assert_eq!(unread(&pair.west, "east.orders")?, ["west2", "unsent0"]);
    Ok(())
}

#[test]
fn a_group_does_not_read_records_again_at_the_cluster_where_they_were_written() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    let force = json!({ "force": true });
    pair.pass(FLOW, "promote", &force)?;
    pair.west.write("east.orders", "west", 6, false)?;
    pair.pass(FLOW, "failback", &json!({}))?;
    groups::commit(&pair.east.kafka, "billing", &[("orders", 0, 7)])?;
    pair.pass(FLOW, "promote", &force)?;
    assert_eq!(unread(&pair.west, "east.orders")?, ["west4"]);
    Ok(())
}

#[test]
fn a_group_keeps_its_offsets_when_nothing_was_written_at_the_side_that_it_leaves() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    let force = json!({ "force": true });
    pair.pass(FLOW, "promote", &force)?;
    pair.west.write("east.orders", "west", 4, false)?;
    groups::commit(&pair.west.kafka, "billing", &[("east.orders", 0, 7)])?;
    pair.pass(FLOW, "failback", &json!({}))?;

    println!("a promote does not return to where the flow wrote last");
    pair.pass(FLOW, "promote", &force)?;
    assert_eq!(unread(&pair.west, "east.orders")?, [""; 0]);
    pair.pass(FLOW, "failback", &json!({}))?;

    println!("a failback does not return to where the reverse flow wrote last");
    pair.east.write("orders", "east", 6, false)?;
    groups::commit(&pair.east.kafka, "billing", &[("orders", 0, 9)])?;
    wait::until("the copy and the group are synced", HANG, || {
        let offsets = groups::committed(&pair.west.kafka, "billing", &[("east.orders", 0)])?;
        let is_synced = pair.west.values("east.orders")?.len() == 20 && offsets.into_values().eq([9]);
        Ok(if is_synced { Attempt::Done(()) } else { Attempt::NotYet("not yet".to_owned()) })
    })?;
    pair.pass(FLOW, "failover", &json!({}))?;
    pair.pass(FLOW, "failback", &json!({}))?;
    assert_eq!(unread(&pair.east, "orders")?, ["east4"]);

    println!("a group that was rewound at the target still reads those records again");
    pair.pass(FLOW, "promote", &force)?;
    groups::commit(&pair.west.kafka, "billing", &[("east.orders", 0, 8)])?;
    pair.pass(FLOW, "failback", &json!({}))?;
    assert_eq!(unread(&pair.east, "orders")?, ["east2", "east4"]);
    pair.pass(FLOW, "promote", &force)?;
    groups::commit(&pair.west.kafka, "billing", &[("east.orders", 0, 6)])?;
    pair.pass(FLOW, "failback", &json!({}))?;
    assert_eq!(unread(&pair.east, "orders")?, ["west2", "east0", "east2", "east4"]);
    Ok(())
}

#[test]
fn moved_topics_return_when_their_target_is_lost() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pair.pass(FLOW, "promote", &json!({ "topics": ["orders"], "force": true }))?;
    pair.strait.change("PATCH", "/v1/flows/east--west", &json!({ "topics_exclude": ["other"] }))?;
    let settings = pair.strait.get("/v1/flows/east--west/config")?.to_string();
    assert!(settings.contains(r#"["other","(?:(?:orders))"]"#), "the moved topic stays out: {settings}");

    pair.strait.kill()?;
    pair.west.write("east.orders", "stranded", 2, false)?;
    pair.west.kafka.kill()?;
    pair.strait.restart()?;
    pair.strait.wait_answer("/v1/flows/west--east", |flow| flow["id"] == "west--east")?;
    pair.pass("west--east", "failover", &json!({}))?;
    pair.east.write("orders", "east", 2, false)?;
    groups::commit(&pair.east.kafka, "billing", &[("orders", 0, 6)])?;
    pair.west.kafka.restart()?;
    pair.strait.wait_answer(ACTIVE, |active| active["side"] == "source")?;
    pair.pass("west--east", "reverse", &json!({}))?;

    println!("the next promote lets the group read the records that had stayed at the target");
    pair.pass(FLOW, "promote", &json!({ "force": true, "unsent": "replay" }))?;
    assert_eq!(unread(&pair.west, "east.orders")?, ["stranded0"]);
    Ok(())
}

#[test]
fn the_source_opens_again_when_the_target_dies_during_a_promote() -> Result<()> {
    let mut pair = Pair::start(Authorizer::Strict)?;
    pair.strait.begin_operation(FLOW, "promote", &json!({ "force": true, "quiet_ms": 600_000 }))?;
    pair.strait.wait_answer(ACTIVE, |active| active["side"].is_null())?;
    pair.west.kafka.kill()?;
    assert!(pair.east.is_closed("orders")?);
    pair.strait.change(
        "POST",
        "/v1/flows",
        &json!({ "source": "west", "target": "east", "paused": true }),
    )?;
    pair.pass("west--east", "failover", &json!({}))?;
    pair.east.write("orders", "b", 2, false)?;

    pair.strait.change("DELETE", "/v1/flows/west--east", &json!({}))?;
    pair.west.kafka.restart()?;
    pair.strait.wait_answer("/v1/flows/east--west/operation", |operation| operation["state"] == "aborted")?;
    assert_eq!(pair.strait.get(ACTIVE)?["cluster"], "east");
    wait::until("the flow copies again", HANG, || {
        let copied = pair.west.values("east.orders")?.len();
        Ok(if copied == 12 { Attempt::Done(()) } else { Attempt::NotYet(format!("{copied} records")) })
    })
}

#[test]
fn a_failback_notices_that_the_source_has_lost_what_was_copied_back() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pair.pass(FLOW, "promote", &json!({ "force": true }))?;
    let snapshot = pair.world.folder().join("snapshot");
    pair.east.kafka.kill()?;
    pair.east.kafka.save_data(&snapshot)?;
    pair.east.kafka.restart()?;
    pair.west.write("east.orders", "west", 4, false)?;
    pair.strait.wait_answer("/v1/flows/west--east/partitions", |answer| {
        let partitions = answer["partitions"].as_array().into_iter().flatten();
        partitions.filter(|one| one["topic"] == "east.orders" && one["position"] == 7).count() == 2
    })?;
    pair.east.kafka.kill()?;
    pair.east.kafka.load_data(&snapshot)?;
    pair.east.kafka.restart()?;
    // The flow may have noticed the loss first, and then the records are back.
    match pair.pass(FLOW, "failback", &json!({ "step_timeout_ms": 5_000 })) {
        Ok(()) => assert_eq!(pair.east.values("orders")?.len(), 14),
        Err(_) => assert_eq!(pair.strait.get(ACTIVE)?["side"], "target"),
    }
    Ok(())
}

#[test]
fn a_daemon_that_starts_again_leaves_moved_topics_out_from_its_first_round() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pair.pass(FLOW, "promote", &json!({ "topics": ["orders"], "force": true, "deny_writes": false }))?;
    pair.east.write("orders", "stray", 2, false)?;
    pair.strait.kill()?;
    let paid = pair.east.write("payments", "paid", 2, false)?;
    pair.strait.restart()?;
    wait::until("the other topic is copied", HANG, || {
        let is_copied = pair.west.values("east.payments")? == paid;
        Ok(if is_copied { Attempt::Done(()) } else { Attempt::NotYet("not yet".to_owned()) })
    })?;
    assert_eq!(pair.west.values("east.orders")?.len(), 10);
    Ok(())
}

#[test]
fn unsent_records_that_retention_has_removed_do_not_count_as_none() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pair.strait.kill()?;
    pair.east.write("orders", "unsent", 6, false)?;
    admin::delete_records(&pair.east.kafka, "orders", 0, 8)?;
    admin::delete_records(&pair.east.kafka, "orders", 1, 8)?;
    pair.east.kafka.kill()?;
    pair.strait.restart()?;
    pair.strait.wait_answer(ACTIVE, |active| active["side"] == "source")?;
    pair.pass(FLOW, "failover", &json!({}))?;
    pair.east.kafka.restart()?;
    let report = pair.strait.operate(FLOW, "reverse", &json!({}))?;
    assert_eq!((&report["result"], &report["findings"]["unsent"]), (&json!("incomplete"), &Value::Null));
    assert!(report["findings"]["gaps"].to_string().contains("orders-0 (3), orders-1 (3)"), "{report:#}");
    Ok(())
}

#[test]
fn a_returning_source_is_closed_for_the_topics_of_every_failover() -> Result<()> {
    let mut pair = Pair::start(Authorizer::Strict)?;
    pair.east.admit_application(&["payments"], "billing")?;
    pair.east.kafka.kill()?;
    for topic in ["orders", "payments"] {
        pair.strait.operate(FLOW, "failover", &json!({ "topics": [topic], "force": true }))?;
    }
    pair.east.kafka.restart()?;
    wait::until("both topics are closed", HANG, || {
        let closed = [pair.east.is_closed("orders")?, pair.east.is_closed("payments")?];
        Ok(if closed == [true; 2] { Attempt::Done(()) } else { Attempt::NotYet(format!("{closed:?}")) })
    })
}

#[test]
fn a_moving_topic_has_no_side_between_closing_and_opening() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    let options = json!({ "topics": ["orders"], "force": true, "quiet_ms": 600_000 });
    pair.strait.begin_operation(FLOW, "promote", &options)?;
    let moving =
        pair.strait.wait_answer(&format!("{ACTIVE}?topic=orders"), |active| active["side"].is_null())?;
    assert_eq!(moving["groups_side"], "source");
    assert_eq!(pair.strait.get(&format!("{ACTIVE}?topic=payments"))?["side"], "source");
    Ok(())
}

#[test]
fn a_daemon_that_starts_after_the_loss_rewinds_a_group() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    groups::commit(&pair.east.kafka, "billing", &[("orders", 0, 2), ("orders", 1, 2)])?;
    wait::until("the stored rewinds", HANG, || {
        let is_stored =
            pair.west.read("__strait_state")?.iter().any(|record| record.key.contains("group-rewinds"));
        Ok(if is_stored { Attempt::Done(()) } else { Attempt::NotYet("not yet".to_owned()) })
    })?;
    pair.strait.kill()?;
    pair.east.kafka.kill()?;
    // An offset that somebody has set at the target since then stays.
    groups::commit(&pair.west.kafka, "billing", &[("east.orders", 1, 3)])?;
    pair.strait.restart()?;
    pair.strait.wait_up()?;
    pair.pass(FLOW, "failover", &json!({}))?;
    let offsets = groups::committed(&pair.west.kafka, "billing", &[("east.orders", 0), ("east.orders", 1)])?;
    assert_eq!(Vec::from_iter(offsets.into_values()), [2, 3]);
    Ok(())
}

#[test]
fn applications_may_write_after_each_move_between_two_configured_flows() -> Result<()> {
    let mut pair = Pair::start(Authorizer::Strict)?;
    let back = json!({ "source": "west", "target": "east", "topics": ["east[.](orders|payments)"], "rename": "regex", "rename_pattern": "east[.](.+)", "rename_replacement": "${1}" });
    pair.strait.change("POST", "/v1/flows", &back)?;
    let forced = json!({ "force": true });
    pair.pass(FLOW, "promote", &forced)?;
    pair.pass("west--east", "promote", &forced)?;
    pair.east.write("orders", "b", 2, false)?;
    pair.pass("west--east", "failback", &forced)?;
    assert_eq!(pair.west.write("east.orders", "c", 2, false)?.len(), 2);
    Ok(())
}

#[test]
fn an_aborted_promote_of_the_way_back_leaves_the_clients_failed_over() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pair.pass(FLOW, "promote", &json!({ "force": true }))?;
    pair.strait.begin_operation("west--east", "promote", &json!({ "force": true, "quiet_ms": 600_000 }))?;
    pair.strait.wait_answer(ACTIVE, |active| active["side"].is_null())?;
    pair.strait.change("POST", "/v1/flows/west--east/operation/abort", &json!({}))?;
    pair.strait.wait_answer("/v1/flows/west--east/operation", |operation| operation["state"] == "aborted")?;
    assert!(pair.refusal("POST", "/v1/flows/east--west/topics/orders/recopy").contains("are failed over"));
    pair.pass(FLOW, "failback", &json!({}))
}

#[test]
fn a_failover_does_not_rewind_a_group_over_its_last_stay_at_the_target() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pair.pass(FLOW, "promote", &json!({ "force": true }))?;
    pair.west.write("east.orders", "west", 6, false)?;
    groups::commit(&pair.west.kafka, "billing", &[("east.orders", 0, 6), ("east.orders", 1, 8)])?;
    pair.pass(FLOW, "failback", &json!({}))?;
    groups::commit(&pair.east.kafka, "billing", &[("orders", 0, 7)])?;
    wait::until("the group is synced", HANG, || {
        let unread = unread(&pair.west, "east.orders")?;
        Ok(if unread == ["west4"] { Attempt::Done(()) } else { Attempt::NotYet(format!("{unread:?}")) })
    })?;
    pair.east.kafka.kill()?;
    pair.pass(FLOW, "failover", &json!({}))?;
    let committed =
        groups::committed(&pair.west.kafka, "billing", &[("east.orders", 0), ("east.orders", 1)])?;
    assert_eq!(Vec::from_iter(committed.into_values()), [7, 8]);
    Ok(())
}

//! Losses and differences while clients are away, and after their return.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use strait_cluster_tests::admin;
use strait_cluster_tests::kafka::OURS;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, HANG};
use strait_cluster_tests::world::World;

use super::moves::{await_records, await_reverse, pass};
use super::pair::Pair;
use super::site::{Authorizer, Site};
use crate::states::flow::{accept, run};

fn verdict(pair: &Pair) -> Result<Value> {
    Ok(pair.strait.get("/v1/health")?["topic_sets"][0]["verdict"].take())
}

fn wait_protected(pair: &mut Pair) -> Result<()> {
    pair.strait
        .wait_answer("/v1/health", |health| health["topic_sets"][0]["verdict"] == "protected")
        .map(drop)
}

#[test]
fn the_standby_must_hold_what_the_opposite_flow_has_copied() -> Result<()> {
    for keys in ["", "offsets = \"same\""] {
        let mut pair = Pair::start_with(Authorizer::None, keys)?;
        pair.east.write("orders", "later", 4, false)?;
        pair.east.write("payments", "erased", 4, false)?;
        await_records(&pair.west, "east.payments", 4)?;
        // Applications may delete records where they work.
        admin::delete_records(&pair.east.kafka, "payments", 1, 1)?;
        pass(&pair, "west", "")?;
        // A busy machine may not finish the check before the move ends.
        if wait::enforced(Duration::ZERO).is_zero() {
            assert_eq!(verdict(&pair)?, "protected");
        }
        pair.west.write("east.orders", "b", 4, false)?;
        await_records(&pair.east, "orders", 18)?;
        wait_protected(&mut pair)?;

        // First only records from before the move, and then later ones too.
        for deleted in [3, 8] {
            admin::delete_records(&pair.east.kafka, "orders", 0, deleted)?;
            assert_eq!(run(&pair.strait, "move --to east --yes"), Some(5), "{keys}");
            pair.strait.wait_answer("/v1/flows/west--east/ledger", |ledger| {
                let all = ledger["differences"].as_array().into_iter().flatten();
                let found = all.map(|one| json!([one["partition"], one["first_offset"], one["last_offset"]]));
                found.eq([json!([0, 0, deleted - 1])])
            })?;
        }
        let health = pair.strait.get("/v1/health")?.to_string();
        ensure!(health.contains("`strait repair recopy west--east east.orders`"), health);
        let verify = "flow verify west--east --topic east.orders --wait";
        assert_eq!(run(&pair.strait, verify), Some(3));
        accept(&mut pair.strait, "copy_differs", "missing_at_target");
        assert_eq!(run(&pair.strait, verify), Some(0));
        assert_eq!(run(&pair.strait, "move --to east --yes"), Some(0));
        wait_protected(&mut pair)?;
    }
    Ok(())
}

/// The snapshot is from the time when clients worked at that cluster, and the daemon runs during the restore.
#[test]
fn a_standby_that_is_restored_to_its_last_stay_is_refilled() -> Result<()> {
    for (keys, is_away) in
        [("", true), ("", false), ("offsets = \"same\"", true), ("offsets = \"same\"", false)]
    {
        let (mut pair, folder) = (Pair::start_with(Authorizer::None, keys)?, tempfile::tempdir()?);
        let (mut sides, snapshot) =
            ([("east", "orders"), ("west", "east.orders")], folder.path().join("snapshot"));
        if !is_away {
            pass(&pair, "west", "")?;
            sides.reverse();
        }
        let site = |name| if name == "east" { &pair.east } else { &pair.west };
        let [(standby, standby_topic), (active, active_topic)] = sides;
        site(standby).write(standby_topic, "kept", 4, false)?;
        site(standby).kafka.paused(|| site(standby).kafka.save_data(&snapshot))?;
        site(standby).write(standby_topic, "own", 4, false)?;
        pass(&pair, active, "")?;
        site(active).write(active_topic, "copied", 4, false)?;
        await_records(site(standby), standby_topic, 22)?;

        site(standby).kafka.kill()?;
        site(standby).kafka.load_data(&snapshot)?;
        site(standby).kafka.restart()?;
        site(active).write(active_topic, "later", 4, false)?;
        await_records(site(standby), standby_topic, 26)
            .with_context(|| format!("{keys} {standby}: {}", pair.strait.log_tail()))?;
        assert_eq!(site(standby).values(standby_topic)?, site(active).values(active_topic)?);
        wait_protected(&mut pair)?;
    }
    Ok(())
}

#[test]
fn a_stray_record_is_found_although_the_daemon_was_stopped_and_nothing_follows_it() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    wait_protected(&mut pair)?;
    pair.strait.stop(HANG)?;
    pair.west.write("east.orders", "stray", 1, false)?;
    pair.strait.restart()?;
    let ledger = pair
        .strait
        .wait_answer("/v1/flows/east--west/ledger", |ledger| ledger["differences"][0].is_object())?;
    let found = &ledger["differences"][0];
    assert_eq!((&found["reason"], &found["first_offset"]), (&json!("written_at_target"), &json!(5)));
    Ok(())
}

#[test]
fn a_flow_of_other_topics_in_the_opposite_direction_hides_no_stray_record() -> Result<()> {
    let (world, start) = (World::enter(), || Site::start(OURS, Authorizer::None));
    let (east, west) = (start()?, start()?);
    for (site, topic) in [(&east, "orders"), (&west, "other")] {
        admin::create(&site.kafka, topic, 2, &[])?;
        site.write(topic, "a", 2, false)?;
    }
    let plan = Plan::one_flow(&east.kafka.address(), &west.kafka.address(), "orders");
    let mut strait = Strait::start(world.folder(), &plan.with("rename = \"identity\""))?;
    await_records(&west, "orders", 2)?;
    let back = json!({ "source": "west", "target": "east", "topics": ["other"], "rename": "identity" });
    strait.change("POST", "/v1/flows", &back)?;
    await_records(&east, "other", 2)?;
    west.write("orders", "stray", 1, false)?;
    let is_found = |ledger: &Value| ledger["differences"][0]["reason"] == "written_at_target";
    strait.wait_answer("/v1/flows/east--west/ledger", is_found).map(drop)
}

/// The copies before and after it are more than a sample of the new batches would cover.
#[test]
fn one_stray_record_among_many_copies_is_a_split_brain() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pass(&pair, "west", "")?;
    let is_split = |active: &Value| active["split_brain_at_ms"].is_i64();
    pair.west.write("east.orders", "before", 100_000, false)?;
    await_records(&pair.east, "orders", 100_010)?;
    ensure!(!is_split(&pair.strait.get("/v1/flows/east--west/active")?));
    pair.east.write("orders", "stray", 1, false)?;
    pair.west.write("east.orders", "after", 100_000, false)?;
    pair.strait.wait_answer("/v1/flows/east--west/active", is_split)?;
    ensure!(pair.strait.log().contains("orders-0 at offset 50005"), "{}", pair.strait.log_tail());
    Ok(())
}

#[test]
fn what_a_failback_leaves_out_on_request_is_not_accepted_a_second_time() -> Result<()> {
    for unsent in ["replay", "export"] {
        let mut pair = Pair::start(Authorizer::None)?;
        admin::configure(&pair.east.kafka, "orders", &[("cleanup.policy", "compact")])?;
        admin::configure(&pair.west.kafka, "east.orders", &[("cleanup.policy", "compact")])?;
        pair.strait.kill()?;
        pair.east.write("orders", "unsent", 2, false)?;
        pair.east.kafka.kill()?;
        pair.strait.restart()?;
        pair.strait.wait_up()?;
        pass(&pair, "west", "--accept-loss")?;
        pair.west.write("east.orders", "b", 2, false)?;
        pair.east.kafka.restart()?;
        await_reverse(&mut pair, "east--west")?;
        pass(&pair, "east", &format!("--unsent {unsent}"))?;
        let ledger = pair
            .strait
            .wait_answer("/v1/flows/east--west/ledger", |answer| answer["ledger"][0].is_object())?;
        assert_eq!(
            (&ledger["ledger"][0]["reason"], &ledger["ledger"][0]["is_open"]),
            (&json!("unsent"), &json!(false))
        );
        wait_protected(&mut pair)?;
    }
    Ok(())
}

//! `strait check`, a copy and a move through imitations of Amazon MSK, MSK Serverless and Azure Event Hubs. `tests/logins` has their logins.

// The defaults, versions and limits of each service, with their sources.
mod facts;
// A service's responses.
mod imitation;
// The records and the steps of every test.
mod scenario;

use std::sync::atomic::Ordering;

use anyhow::{Context, Result};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::wait::{Attempt, HANG};
use strait_cluster_tests::{admin, topic};

use facts::{EVENT_HUBS_PREMIUM, EVENT_HUBS_STANDARD, MSK_SERVERLESS};
use scenario::{MONTH_MS, Scenario, Site, accept_shorter};

const NO_ACL_SYNC: &str = "warning .. no ACLs are copied .. `sync_topic_acls = false`";
const STOP_PRODUCERS: &str = "warning .. does not offer DescribeAcls .. Stop the producers";
const RESTART_PRODUCERS: &str = "warning .. does not offer DescribeProducers .. Restart the producers";
const UNTESTED_PERMISSIONS: &str = "warning .. permissions were not tested .. authorized operations";

#[test]
fn msk_as_source_and_target() -> Result<()> {
    let scenario = Scenario::enter(Site::msk()?, Site::msk()?)?;
    scenario.east.allow(&["User:ANONYMOUS", "User:application"], "orders")?;
    let unclean = "warning the brokers allow .. unclean.leader.election.enable=false";
    scenario.check("", &[unclean, unclean, "warning west is Amazon MSK .. `sync_topic_acls = false`"])?;
    let mut strait = scenario.copy("")?;
    strait.wait_answer("/v1/flows/east--west", |flow| {
        flow["acls"]["state"] == "synced" && flow["acls"]["created_total"].as_u64() > Some(0)
    })?;
    scenario.move_out_and_back(&mut strait, "")
}

#[test]
fn msk_serverless_as_source() -> Result<()> {
    let scenario = Scenario::enter(Site::imitating(&MSK_SERVERLESS)?, Site::plain()?)?;
    scenario.check("", &[NO_ACL_SYNC, STOP_PRODUCERS, RESTART_PRODUCERS])?;
    let mut strait = scenario.copy("")?;
    accept_shorter(&strait, "retention.bytes")?;
    scenario.move_out_and_back(&mut strait, "")
}

#[test]
fn msk_serverless_as_target() -> Result<()> {
    let scenario = Scenario::enter(Site::plain()?, Site::imitating(&MSK_SERVERLESS)?)?;
    let (east, west) = (&scenario.east.kafka, &scenario.west.kafka);
    admin::create(east, "wide", 121, &["cleanup.policy=compact"])?;
    admin::delete_records(east, "archive", 0, 10)?;
    scenario.check(
        "follow_deletions_after_ms = 1000\nsync_client_quotas = true\nsync_scram_users = true\noffsets = 'same'",
        &[
            NO_ACL_SYNC,
            STOP_PRODUCERS,
            RESTART_PRODUCERS,
            "failure .. DeleteRecords .. `follow_deletions_after_ms = 0`",
            "failure .. `sync_client_quotas = false`",
            "failure .. `sync_scram_users = false`",
            "failure .. do not begin at offset 0 .. `offsets = \"translated\"`",
            "warning topics with transactions .. `offsets = \"translated\"`",
            "failure west refuses to create east.wide .. `topics_exclude`",
            "warning .. 127 partitions of compacted topics",
            "warning .. source's segment.ms .. east.customers, east.orders .. `topic_configs_exclude`",
            "warning .. source's min.cleanable.dirty.ratio",
            "warning .. source's min.compaction.lag.ms",
        ],
    )?;
    admin::delete(east, "wide")?;
    let advised = "sync_topic_acls = false\ntopic_configs_exclude = ['segment.ms', 'min.*']";
    scenario.check(advised, &[STOP_PRODUCERS, RESTART_PRODUCERS])?;
    assert!(!topic::names(west)?.contains("east.orders"), "the check created a topic");

    // A refused config must not take the allowed ones with it, neither at the creation of a topic nor in a change.
    let mut strait = scenario.copy("")?;
    let configs = admin::configs(west, "east.orders")?;
    assert_eq!([&configs["retention.ms"], &configs["retention.bytes"]], [MONTH_MS, "-1"]);
    assert_eq!(admin::configs(west, "east.customers")?["cleanup.policy"], "compact");
    admin::configure(east, "orders", &[("retention.ms", "-1"), ("segment.ms", "3600000")])?;
    strait.wait("the new retention", HANG, |_| {
        let retention = admin::configs(west, "east.orders")?["retention.ms"].clone();
        Ok(if retention == "-1" { Attempt::Done(()) } else { Attempt::NotYet(retention) })
    })?;
    scenario.move_out_and_back(&mut strait, "")
}

#[test]
fn event_hubs_as_source() -> Result<()> {
    let scenario = Scenario::enter(Site::imitating(&EVENT_HUBS_STANDARD)?, Site::plain()?)?;
    scenario.check(
        "",
        &[
            NO_ACL_SYNC,
            STOP_PRODUCERS,
            RESTART_PRODUCERS,
            UNTESTED_PERMISSIONS,
            "warning .. `strait flow update west--east compression=none`",
        ],
    )?;
    scenario.move_out_and_back(&mut scenario.copy("")?, "compression=none")
}

#[test]
fn event_hubs_as_target() -> Result<()> {
    let scenario = Scenario::enter(Site::plain()?, Site::imitating(&EVENT_HUBS_STANDARD)?)?;
    let east = &scenario.east.kafka;
    admin::create(east, "wide", 33, &[])?;
    admin::create(east, "odd-", 1, &[])?;
    let lasting = [
        STOP_PRODUCERS,
        RESTART_PRODUCERS,
        UNTESTED_PERMISSIONS,
        "warning .. source's retention.ms .. east.orders",
    ];
    let avoidable = [
        NO_ACL_SYNC,
        "warning .. `compression = \"none\"`",
        "warning .. `sync_topic_configs = false`",
        "warning .. topics, including Strait's own .. `checkpoints = false`",
        "failure .. `rehearse_interval_ms = 0`",
        "failure .. east.odd- .. `remote_topic_names`",
        "failure west refuses to create east.wide .. `topics_exclude`",
    ];
    scenario.check("rehearse_interval_ms = 60000", &[&lasting[..], &avoidable].concat())?;
    admin::delete(east, "wide")?;
    admin::delete(east, "odd-")?;
    let advised = "compression = 'none'\nsync_topic_acls = false\nsync_topic_configs = false";
    scenario.check(advised, &lasting)?;
    let mut strait = scenario.copy(advised)?;
    accept_shorter(&strait, "retention.ms")?;
    scenario.move_out_and_back(&mut strait, "")
}

#[test]
fn event_hubs_premium_as_a_throttled_target() -> Result<()> {
    let scenario = Scenario::enter(Site::plain()?, Site::imitating(&EVENT_HUBS_PREMIUM)?)?;
    let imitation = scenario.west.imitation.as_ref().context("an imitation")?;
    imitation.throttled_batches.store(2, Ordering::Relaxed);
    // Positions are stored so rarely that a restart has to find the latest copies in the target's log.
    let mut strait = scenario.copy("compression = 'gzip'\nposition_interval_ms = 3600000")?;
    scenario.east.write("", "second", 100)?;
    scenario.assert_copied(&mut strait, FLOW)?;
    strait.kill()?;

    // A config that cannot be changed must not keep the flow from starting.
    admin::configure(&scenario.east.kafka, "orders", &[("retention.ms", "86400000")])?;
    scenario.east.write("", "third", 100)?;
    imitation.throttled_fetches.store(6, Ordering::Relaxed);
    drop(strait);
    let mut strait = scenario.copy("compression = 'gzip'")?;
    assert_eq!(imitation.throttled_fetches.load(Ordering::Relaxed), 0);
    strait.wait_log("does not offer IncrementalAlterConfigs", HANG)?;
    accept_shorter(&strait, "retention.ms")?;
    scenario.move_out_and_back(&mut strait, "")
}

#[test]
fn a_throttled_target_is_not_taken_for_an_empty_one() -> Result<()> {
    let scenario = Scenario::enter(Site::plain()?, Site::imitating(&EVENT_HUBS_PREMIUM)?)?;
    let imitation = scenario.west.imitation.as_ref().context("an imitation")?;
    let mut strait = scenario.copy("compression = 'gzip'")?;
    strait.stop(HANG)?;
    // Without its positions, the flow has to read the existing copy to find its end.
    strait.delete_data()?;
    admin::delete(&scenario.west.kafka, "strait-state.internal")?;
    drop(strait);

    scenario.east.write("", "second", 100)?;
    imitation.throttled_fetches.store(6, Ordering::Relaxed);
    scenario.copy("compression = 'gzip'")?;
    assert_eq!(imitation.throttled_fetches.load(Ordering::Relaxed), 0);
    Ok(())
}

//! No move shortens a retention.

use anyhow::{Result, ensure};
use serde_json::json;
use strait_cluster_tests::admin;
use strait_cluster_tests::wait::{self, Attempt, HANG};

use super::moves::{await_records, await_reverse, pass, refuse, run_move};
use super::pair::Pair;
use super::site::{Authorizer, Site};

const WEEK: &str = "604800000";
const MONTH: &str = "2592000000";
const YEAR: &str = "31536000000";

fn keep(site: &Site, topic: &str, ms: &str) -> Result<()> {
    admin::configure(&site.kafka, topic, &[("retention.ms", ms)])
}

fn await_retention(site: &Site, topic: &str, ms: &str) -> Result<()> {
    wait::until(topic, HANG, || {
        let found = admin::configs(&site.kafka, topic)?.remove("retention.ms").unwrap_or_default();
        Ok(if found == ms { Attempt::Done(()) } else { Attempt::NotYet(found) })
    })
}

#[test]
fn a_retention_that_was_raised_at_the_active_side_survives_every_move() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    keep(&pair.east, "orders", WEEK)?;
    admin::configure(&pair.west.kafka, "east.payments", &[("retention.bytes", "1000000")])?;
    refuse(
        &pair,
        "west",
        "east.payments has retention.bytes=1000000 at west, but payments has retention.bytes=-1 at east",
    )?;
    pair.strait.change(
        "PATCH",
        "/v1/flows/east--west",
        &json!({ "topic_configs_exclude": ["retention.bytes"] }),
    )?;
    wait::until("the exclusion is in force", HANG, || {
        let (_, planned) = run_move(&pair, "--to west --dry-run")?;
        Ok(if planned.contains("west deletes records sooner") {
            Attempt::Done(())
        } else {
            Attempt::NotYet(planned)
        })
    })?;
    let (code, printed) = run_move(&pair, "--to west")?;
    ensure!(code == Some(0), printed);
    admin::configure(&pair.west.kafka, "east.payments", &[])?;

    println!("the original follows its copy");
    keep(&pair.west, "east.orders", MONTH)?;
    await_retention(&pair.east, "orders", MONTH)?;
    pass(&pair, "east", "")?;

    await_retention(&pair.west, "east.orders", MONTH)?;

    println!("a failover overtakes a change and passes, and the copy to the returned cluster waits");
    pass(&pair, "west", "")?;
    pair.east.kafka.kill()?;
    keep(&pair.west, "east.orders", YEAR)?;
    pair.west.kafka.kill()?;
    pair.east.kafka.restart()?;
    pass(&pair, "east", "--accept-loss")?;
    pair.east.write("orders", "b", 2, false)?;
    pair.west.kafka.restart()?;
    pair.strait.wait_answer("/v1/flows/west--east/operation", |operation| {
        operation["aborted_because"]
            .as_str()
            .is_some_and(|reason| reason.contains("would shorten a retention"))
    })?;
    await_retention(&pair.west, "east.orders", YEAR)?;
    keep(&pair.east, "orders", YEAR)?;
    // Strait may have begun the next reverse automatically.
    run_move(&pair, "--to east")?;
    await_reverse(&mut pair, "west--east")?;
    await_records(&pair.west, "east.orders", 12)?;
    await_retention(&pair.west, "east.orders", YEAR)
}

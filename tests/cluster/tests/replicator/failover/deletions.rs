//! What was deleted at the active side does not return with a planned move, in either direction.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use strait_cluster_tests::{admin, groups};

use super::moves::{await_records, pass, run_move};
use super::pair::Pair;
use super::site::{Authorizer, Site};

fn offsets(site: &Site, group: &str, topic: &str) -> Result<Vec<i64>> {
    Ok(groups::committed(&site.kafka, group, &[(topic, 0), (topic, 1)])?.into_values().collect())
}

/// Erases the first records of the first partition, and returns the values that are left.
fn erase(site: &Site, topic: &str, count: usize) -> Result<BTreeSet<String>> {
    let kept = site.read(topic)?.into_iter().filter(|record| record.partition == 0).nth(count);
    admin::delete_records(&site.kafka, topic, 0, kept.map_or(-1, |record| record.offset))?;
    site.values(topic)
}

#[test]
fn deleted_groups_and_erased_records_stay_away() -> Result<()> {
    let pair = Pair::start(Authorizer::None)?;
    groups::commit(&pair.east.kafka, "search", &[("orders", 0, 4)])?;
    groups::commit(&pair.west.kafka, "analysis", &[("east.orders", 0, 3)])?;
    pair.east.write("orders", "b", 10, true)?;
    await_records(&pair.west, "east.orders", 20)?;
    admin::delete_group(&pair.east.kafka, "billing")?;
    let left = erase(&pair.east, "orders", 2)?;
    let (_, planned) = run_move(&pair, "--to west --dry-run")?;
    let planned = Vec::from_iter(planned.split_whitespace()).join(" ");
    ensure!(
        planned.contains("deletes up to 2 records at west") && planned.contains("east: billing"),
        planned
    );
    assert_eq!(pair.west.values("east.orders")?.len(), 20);
    pass(&pair, "west", "")?;
    assert_eq!(pair.west.values("east.orders")?, left);
    assert_eq!(offsets(&pair.west, "billing", "east.orders")?, [0; 0]);
    assert_eq!(offsets(&pair.west, "analysis", "east.orders")?, [3]);

    println!("the erasure reaches from the copies into the records of the new side");
    admin::delete_group(&pair.west.kafka, "search")?;
    pair.west.write("east.orders", "c", 10, false)?;
    await_records(&pair.east, "orders", 28)?;
    let left = erase(&pair.west, "east.orders", 10)?;
    pass(&pair, "east", "")?;
    assert_eq!((left.len(), pair.east.values("orders")?), (18, left));
    assert_eq!(offsets(&pair.east, "search", "orders")?, [0; 0]);
    Ok(())
}

#[test]
fn what_a_standby_has_lost_is_no_deletion() -> Result<()> {
    let pair = Pair::start(Authorizer::None)?;
    await_records(&pair.west, "east.orders", 10)?;
    erase(&pair.west, "east.orders", 2)?;
    for to in ["west", "east"] {
        let (code, printed) = run_move(&pair, &format!("--to {to}"))?;
        ensure!(printed.contains(&format!("Move consumers to {to} now")), "{code:?}: {printed}");
    }
    assert_eq!(pair.east.values("orders")?.len(), 10);
    Ok(())
}

#[test]
fn a_move_deletes_no_record_that_only_its_destination_has() -> Result<()> {
    let pair = Pair::start(Authorizer::None)?;
    await_records(&pair.west, "east.orders", 10)?;
    pair.west.write("east.orders", "stray", 1, false)?;
    pair.east.write("orders", "b", 10, false)?;
    await_records(&pair.west, "east.orders", 21)?;
    erase(&pair.east, "orders", 7)?;
    let (code, printed) = run_move(&pair, "--to west")?;
    ensure!(printed.contains("Move consumers to west now"), "{code:?}: {printed}");
    let left = pair.west.values("east.orders")?;
    ensure!(left.len() == 16 && left.contains("stray0"), "{left:?}");
    Ok(())
}

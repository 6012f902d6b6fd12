//! The records that a failover has left unsent: they are saved at once, and keep nobody from moving back.

use anyhow::Result;
use strait_cluster_tests::admin;

use super::moves::{await_records, await_reverse, pass};
use super::pair::Pair;
use super::site::Authorizer;

/// Loses east with four records that were never copied, lets west take two others, and brings east back.
fn fail_over_and_return(pair: &mut Pair) -> Result<()> {
    pair.strait.kill()?;
    pair.east.write("orders", "unsent", 4, false)?;
    pair.east.kafka.kill()?;
    pair.strait.restart()?;
    pair.strait.wait_up()?;
    pass(pair, "west", "--accept-loss")?;
    pair.west.write("east.orders", "b", 2, false)?;
    pair.east.kafka.restart()?;
    await_reverse(pair, "east--west")
}

#[test]
fn unsent_values_are_saved_and_replaced_by_those_of_the_active_side() -> Result<()> {
    for keys in ["", "offsets = \"same\""] {
        let mut pair = Pair::start_with(Authorizer::Strict, keys)?;
        admin::configure(&pair.east.kafka, "orders", &[("cleanup.policy", "compact")])?;
        admin::configure(&pair.west.kafka, "east.orders", &[("cleanup.policy", "compact")])?;
        fail_over_and_return(&mut pair)?;
        assert_eq!(pair.west.read("east.orders.unsent")?.len(), 4);
        pass(&pair, "east", "")?;
        assert_eq!(pair.east.last_values("orders")?, pair.west.last_values("east.orders")?, "{keys}");
        assert_eq!(pair.west.read("east.orders.unsent")?.len(), 4);
    }
    Ok(())
}

#[test]
fn a_replay_keeps_equal_offsets_equal() -> Result<()> {
    let mut pair = Pair::start_with(Authorizer::None, "offsets = \"same\"")?;
    fail_over_and_return(&mut pair)?;
    pass(&pair, "east", "--unsent replay")?;
    pair.east.write("orders", "c", 2, false)?;
    await_records(&pair.west, "east.orders", 18)?;
    let at_east = pair.east.read("orders")?;
    for copy in pair.west.read("east.orders")? {
        let place = (copy.partition, copy.offset);
        let original = at_east.iter().find(|one| (one.partition, one.offset) == place);
        assert_eq!(original.map(|one| &one.value), Some(&copy.value), "{place:?}");
    }
    Ok(())
}

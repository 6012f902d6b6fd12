//! A daemon that was away for longer than the state topic keeps tombstones must not bring deleted state back from its cache.

use std::time::{Duration, Instant};

use anyhow::Result;
use rdkafka::Message;
use serde_json::json;
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::numbered::{expected, fill, values};
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::{reader, topic};

/// Strait trusts a cache that is younger than five seconds, whatever the state topic's settings are.
const DISTRUSTED_AGE: Duration = Duration::from_secs(6);

fn tombstones(bridge: &Bridge) -> Result<usize> {
    let mut count = 0;
    reader::every(&bridge.west, "__strait_state", |message| {
        count += usize::from(message.payload().is_none())
    })?;
    Ok(count)
}

#[test]
fn an_old_cache_does_not_pause_a_flow_that_was_resumed() {
    let west = ["log.cleaner.backoff.ms=200", "log.cleaner.delete.retention.ms=1000", "log.roll.ms=2000"];
    let bridge = Bridge::enter_ours(&[], &west);
    topic::create(&bridge.east, "orders", 1, &[]).expect("a topic");
    fill(&bridge.east, "orders", "order", 0..10);
    let mut first = bridge.strait("first", "orders", "");
    bridge.assert_copied(&mut first, "orders");
    first.change("POST", &format!("/v1/flows/{FLOW}/pause"), &json!({})).expect("paused");
    first.wait_state(FLOW, "paused", wait::HANG).expect("paused");
    first.stop(wait::HANG).expect("stopped");
    let left = Instant::now();

    let mut second = bridge.strait("second", "orders", "");
    second.wait_state(FLOW, "paused", wait::HANG).expect("paused");
    second.change("POST", &format!("/v1/flows/{FLOW}/resume"), &json!({})).expect("resumed");
    assert!(tombstones(&bridge).expect("the state topic") > 0, "the resume wrote no tombstone");
    let mut records = 10;
    let cleaned = second.wait("the cleaner has removed the tombstone", wait::HANG, |_| {
        // New positions make the state topic roll its segments.
        fill(&bridge.east, "orders", "order", records..records + 1);
        records += 1;
        Ok(match tombstones(&bridge)? {
            0 if left.elapsed() > DISTRUSTED_AGE => Attempt::Done(()),
            count => Attempt::NotYet(format!("{count} tombstones")),
        })
    });
    cleaned.expect("cleaned");
    second.stop(wait::HANG).expect("stopped");

    fill(&bridge.east, "orders", "order", records..records + 1);
    first.restart().expect("started again");
    bridge.assert_copied(&mut first, "orders");
    assert_eq!(values(&bridge.west, "east.orders").expect("the copy"), expected("order", 0..records + 1));
    assert!(
        first.log().contains("the log cleaner may have removed tombstones"),
        "the cache was not found too old"
    );
}

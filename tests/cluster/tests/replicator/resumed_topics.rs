//! A topic that is resumed never shows the lag that it had when it was paused.

use std::time::Duration;

use serde_json::{Value, json};
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::numbered::fill;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::topic;
use strait_cluster_tests::wait::Attempt;

const LIMIT: Duration = Duration::from_secs(30);

fn wait_for(strait: &mut Strait, what: &str, is_done: impl Fn(&Value) -> bool) {
    let look = |strait: &Strait| {
        let status = strait.partition(FLOW, "orders", 0)?;
        Ok(if is_done(&status) { Attempt::Done(()) } else { Attempt::NotYet(status.to_string()) })
    };
    strait.wait(what, LIMIT, look).expect("shown");
}

#[test]
fn the_lag_is_not_zero_until_the_backlog_is_copied() {
    let bridge = Bridge::enter_ours(&[], &[]);
    // The other topic keeps the leader answering fetches that do not ask for the paused one.
    for name in ["orders", "other"] {
        topic::create(&bridge.east, name, 1, &[]).expect("a topic");
        fill(&bridge.east, name, "record", 0..10);
    }
    let mut strait = bridge.strait("resumed", "orders|other", "");
    wait_for(&mut strait, "the first records", |status| status["position"] == 10);
    let path = |action| format!("/v1/flows/{FLOW}/topics/orders/{action}");
    strait.change("POST", &path("pause"), &json!({})).expect("paused");
    wait_for(&mut strait, "the pause", |status| status["state"] == "paused");
    // A fetch from before the pause may still bring the first of these records, but no later one.
    for (numbers, end) in [(10..11, 11), (11..50, 50)] {
        fill(&bridge.east, "orders", "record", numbers);
        wait_for(&mut strait, "the source's end", |status| status["source_end"] == end);
    }
    strait.change("POST", &path("resume"), &json!({})).expect("resumed");
    wait_for(&mut strait, "the backlog", |status| {
        assert_eq!(status["source_end"], 50, "{status}");
        status["lag_records"] == 0 && status["position"] == 50
    });
}

//! The remote topic is deleted while Strait runs.

use serde_json::json;
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::numbered::{expected, fill};
use strait_cluster_tests::{admin, topic};

use crate::states::flow::{SOON, accept, assert_losses, assert_target, copied_hundred, wait_state};

pub(crate) fn deleted_stops_the_partition(bridge: &Bridge) {
    let name = "dropped";
    let mut strait = copied_hundred(bridge, name, "");
    admin::delete_without_waiting(&bridge.west, "east.dropped").expect("deleted");
    fill(&bridge.east, name, "old", 100..110);
    let detail = wait_state(&mut strait, name, "truncated", SOON);
    assert!(detail.contains("target"), "{detail}");
    assert_eq!(topic::span(&bridge.west, "east.dropped"), 0, "records copied behind the loss");

    // A paused flow answers from its stored map, which still has the lost copies.
    let flow = format!("/v1/flows/{FLOW}");
    strait.change("POST", &format!("{flow}/pause"), &json!({})).expect("paused");
    strait.wait_answer(&flow, |flow| flow["state"] == "paused").expect("paused");
    let asked = json!({ "offsets": [{ "topic": name, "partition": 0, "offset": 50 }] });
    let answer = strait.change("POST", &format!("{flow}/offsets:translate"), &asked).expect("translated");
    strait.change("POST", &format!("{flow}/resume"), &json!({})).expect("resumed");
    assert_eq!(answer["offsets"][0]["target_offset"], 0, "{answer}");

    accept(&mut strait, "partition_stopped", "truncated");
    assert_target(bridge, &mut strait, name, &expected("old", 0..110));
}

pub(crate) fn deleted_is_recreated(bridge: &Bridge) {
    let name = "renewed";
    let mut strait = copied_hundred(bridge, name, "on_truncated = \"continue\"");
    admin::delete_without_waiting(&bridge.west, "east.renewed").expect("deleted");
    fill(&bridge.east, name, "old", 100..110);
    // The source still has everything: it is copied again, and nothing is lost.
    assert_target(bridge, &mut strait, name, &expected("old", 0..110));
    wait_state(&mut strait, name, "running", SOON);
    assert_losses(&mut strait, name, &[]);
}

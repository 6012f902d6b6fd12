//! `offsets = "same"`: librdkafka reads the same record at the same offset of both clusters, or Strait says where it does not.

mod cleaner;
mod failover;
mod faults;
mod frameworks;
mod holes;
mod kills;
mod logs;
mod replicas;

use serde_json::{Value, json};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::{self, Attempt};

const SAME: &str = "offsets = \"same\"\nrename = \"identity\"";

/// Waits until the readiness check of equal offsets has a level, and returns what it found.
fn wait_for_check(strait: &mut Strait, level: &str) -> String {
    wait_for_level(strait, FLOW, "same_offsets", level)
}

fn wait_for_level(strait: &mut Strait, flow: &str, name: &str, level: &str) -> String {
    let look = |strait: &Strait| {
        let readiness = strait.change("POST", &format!("/v1/flows/{flow}/readiness:evaluate"), &json!({}))?;
        let mut checks = readiness["checks"].as_array().into_iter().flatten();
        let check = checks.find(|check| check["check"] == name).cloned().unwrap_or_default();
        Ok(if check["level"] == level {
            Attempt::Done(check["found"].to_string())
        } else {
            Attempt::NotYet(check.to_string())
        })
    };
    strait.wait(&format!("the check {name} is {level}"), wait::HANG, look).expect("the level")
}

/// Verifies all of the flow's records. A verification ends at the stored position, which follows the copy with a delay.
fn verify(strait: &mut Strait) -> Value {
    wait::until("a verification covers all offsets", wait::HANG, || {
        let begun = strait.change("POST", &format!("/v1/flows/{FLOW}/verify"), &json!({}))?;
        let path = format!("/v1/flows/{FLOW}/verifications/{}", begun["id"].as_str().expect("an id"));
        let ended = strait.wait_answer(&path, |verification| !verification["ended_at_ms"].is_null())?;
        let is_whole = ended["offsets_not_yet_copied"] == 0;
        Ok(if is_whole { Attempt::Done(ended) } else { Attempt::NotYet(ended.to_string()) })
    })
    .expect("verified")
}

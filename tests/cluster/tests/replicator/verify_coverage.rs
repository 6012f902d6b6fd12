//! `strait flow verify` passes only what it has compared, and readiness remembers what it could not compare.

use std::process::Command;
use std::time::Duration;

use rdkafka::producer::BaseRecord;
use serde_json::{Value, json};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::numbered::fill;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, binary, topic};

const SOON: Duration = Duration::from_secs(60);
const TOPICS: [&str; 6] = ["sound", "emptied", "shortened", "doubled", "paused", "keyed"];

/// Runs `strait flow`, and returns its exit code and its messages.
fn run(strait: &Strait, arguments: &str) -> (Option<i32>, String) {
    let mut command = Command::new(binary::path());
    command.args(arguments.split_whitespace()).env("STRAIT_ADDRESS", strait.address());
    let output = command.output().expect("it ran");
    (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
}

/// Verifies until the outcome is the expected one, because the flow stores its positions only at an interval.
fn wait_verified(strait: &mut Strait, options: &str, code: i32, words: &str) {
    let look = |strait: &Strait| {
        let (ended, said) = run(strait, &format!("flow verify {FLOW} --wait {options}"));
        let is_expected = ended == Some(code) && said.contains(words);
        Ok(if is_expected { Attempt::Done(()) } else { Attempt::NotYet(format!("{ended:?}: {said}")) })
    };
    strait
        .wait(&format!("verify {options} exits with {code} and says `{words}`"), SOON, look)
        .expect("verified");
}

fn verification_check(strait: &Strait) -> Value {
    let answer = strait
        .change("POST", &format!("/v1/flows/{FLOW}/readiness:evaluate"), &json!({}))
        .expect("readiness");
    let checks = answer["checks"].as_array().expect("checks");
    checks.iter().find(|check| check["check"] == "verification").expect("the check").clone()
}

fn write_keys(kafka: &Kafka, keys: impl IntoIterator<Item = String>) {
    let mut writer = Writer::open(&kafka.address(), &[]).expect("a producer");
    for key in keys {
        writer
            .send(BaseRecord::<str, str>::to("keyed").partition(0).key(&key).payload("value"))
            .expect("sent");
    }
    writer.flush().expect("acknowledged");
}

#[test]
fn what_was_not_compared_does_not_pass() {
    let world = World::enter();
    let [east, west] = [OURS; 2].map(|release| Kafka::start(release).expect("a cluster"));
    for name in TOPICS.into_iter().filter(|name| *name != "keyed") {
        topic::create(&east, name, 1, &[]).expect("a topic");
        fill(&east, name, name, 0..100);
    }
    topic::create(&east, "keyed", 1, &[]).expect("a topic");
    for numbers in [0..5, 5..20] {
        write_keys(&east, numbers.map(|number| format!("key {number}")));
    }
    // With identical names, a record that only the target has may be an application's, so these cases are the hardest to see.
    let plan =
        Plan::one_flow(&east.address(), &west.address(), &TOPICS.join("|")).with("rename = \"identity\"");
    let mut strait = Strait::start(world.folder(), &plan).expect("strait");
    wait_verified(&mut strait, &format!("--topic {}", TOPICS.join("|")), 0, "520 records compared");
    wait_verified(&mut strait, "", 0, "is done");
    assert_eq!(verification_check(&strait)["level"], "ok");

    admin::delete_records(&west, "emptied", 0, 100).expect("deleted");
    admin::delete_records(&west, "shortened", 0, 40).expect("deleted");
    assert_eq!(run(&strait, &format!("repair reset {FLOW} doubled --to-earliest --yes")).0, Some(0));
    assert_eq!(run(&strait, &format!("flow pause {FLOW} --topic paused")).0, Some(0));
    strait.wait_partition(FLOW, ("paused", 0), "paused", SOON).expect("paused");
    fill(&east, "paused", "late", 0..10);
    wait_verified(&mut strait, "--topic sound --topic sonud", 4, "--topic sonud matches no topic");
    for (options, words) in [
        ("--topic sound --from 2999-01-01T00:00:00Z", "is incomplete: 0 records compared"),
        ("--topic emptied", "source offsets 0 to 99 were not found at the target"),
        ("--topic shortened", "source offsets 0 to 39 were not found at the target"),
        ("--topic doubled", "holds an earlier copy"),
        ("--topic paused", "source offsets 100 to 109 are not copied yet"),
    ] {
        wait_verified(&mut strait, options, 3, words);
    }
    assert_eq!(verification_check(&strait)["level"], "warning");

    // The source loses five keys without a tombstone that the flow could see, and an application writes one of its own at the target.
    admin::delete_records(&east, "keyed", 0, 5).expect("deleted");
    for kafka in [&east, &west] {
        admin::configure(kafka, "keyed", &[("cleanup.policy", "compact")]).expect("configured");
    }
    write_keys(&west, ["of an application".to_owned()]);
    write_keys(&east, ["later".to_owned()]);
    wait_verified(&mut strait, "--topic keyed", 3, "16 records compared, 5 differ");
    wait_verified(&mut strait, "--topic sound", 0, "100 records compared");
    wait_verified(&mut strait, "--topic sonud", 4, "matches no topic");
    let check = verification_check(&strait);
    assert!(
        check["level"] == "failure"
            && check["found"]
                .to_string()
                .contains("5 records that differ between the source and the target in keyed"),
        "{check}"
    );
}

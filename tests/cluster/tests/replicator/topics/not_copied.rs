//! A topic that is not copied is named with its reason for as long as that is so, and a setting keeps none away.

use std::time::Duration;

use serde_json::Value;
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::{admin, topic};

const LIMIT: Duration = Duration::from_secs(30);

/// Kafka takes no two topics that differ in `.` and `_` only.
pub(crate) fn a_topic_whose_name_is_taken(bridge: &Bridge, strait: &mut Strait) {
    topic::create(&bridge.west, "east_pay.ments", 1, &[]).expect("a topic");
    for name in ["pay.ments", "west.orders"] {
        topic::create(&bridge.east, name, 1, &[]).expect("a topic");
        crate::topics::send(bridge, name, 1);
    }
    let refused = wait_state(strait, "pay.ments", "refused");
    assert!(refused["reason"].to_string().contains("INVALID_TOPIC_EXCEPTION"), "{refused}");
    wait_state(strait, "west.orders", "from_target");
    // What the copy tasks report meanwhile hides nothing.
    for name in ["roomy", "beside"] {
        topic::create(&bridge.east, name, 1, &["retention.ms=4444444"]).expect("a topic");
        crate::topics::send(bridge, name, 1);
        bridge.assert_copied(strait, name);
        let error = strait.flow(FLOW).expect("the flow")["last_error"].to_string();
        assert!(error.contains("pay.ments"), "{error}");
    }
    assert!(strait.metric("strait_topics", &["state=\"refused\""]).expect("a metric") >= 1.0);
    admin::delete(&bridge.west, "east_pay.ments").expect("deleted");
    bridge.assert_copied(strait, "pay.ments");
    strait
        .wait("no topic is refused", LIMIT, |strait| {
            let left = not_copied(strait)?.into_iter().find(|topic| topic["state"] == "refused");
            Ok(left.map_or(Attempt::Done(()), |left| Attempt::NotYet(left.to_string())))
        })
        .expect("none");
}

/// What somebody set at the target so that it takes the records is not undone.
pub(crate) fn a_setting_of_the_target(bridge: &Bridge, strait: &mut Strait) {
    topic::create(&bridge.east, "limited", 1, &["retention.ms=4444444"]).expect("a topic");
    crate::topics::send(bridge, "limited", 1);
    bridge.assert_copied(strait, "limited");
    let wanted = [("retention.ms", "4444444"), ("max.message.bytes", "3000000")];
    admin::configure(&bridge.west, "east.limited", &wanted).expect("configured");
    strait
        .wait("the setting is seen", LIMIT, |strait| {
            let told = strait.get(&format!("/v1/flows/{FLOW}/configs"))?;
            let rows = told["configs"].as_array().into_iter().flatten();
            let mut rows =
                rows.filter(|row| row["topic"] == "limited" && row["setting"] == "max.message.bytes");
            Ok(match rows.next() {
                Some(row) if row["state"] == "set_at_target" => Attempt::Done(()),
                row => Attempt::NotYet(format!("{row:?}")),
            })
        })
        .expect("seen");
    let configs = admin::configs(&bridge.west, "east.limited").expect("settings");
    assert_eq!(configs["max.message.bytes"], "3000000");
}

fn wait_state(strait: &mut Strait, topic: &str, state: &str) -> Value {
    strait
        .wait(&format!("{topic} is {state}"), LIMIT, |strait| {
            let topics = not_copied(strait)?;
            let found = topics.iter().find(|found| found["topic"] == topic && found["state"] == state);
            Ok(found.map_or(Attempt::NotYet(format!("{topics:?}")), |found| Attempt::Done(found.clone())))
        })
        .expect("listed")
}

fn not_copied(strait: &Strait) -> anyhow::Result<Vec<Value>> {
    let told = strait.get(&format!("/v1/flows/{FLOW}/topics"))?;
    Ok(told["not_copied"].as_array().cloned().unwrap_or_default())
}

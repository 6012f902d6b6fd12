//! The opposite flow holds a group back only in a topic that it copies back.

use std::path::Path;

use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::numbered::{expected, fill, values};
use strait_cluster_tests::strait::{Flow, Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::{groups, topic};

use crate::rings::LIMIT;

const KEEPS_NAMES: &str = "rename = \"identity\"";

/// The opposite flow continues with another topic, so its position in this one stays where it is.
pub(crate) fn after_an_exclusion(folder: &Path, [a, b]: [&Kafka; 2]) {
    let name = "excluded";
    topic::create(a, name, 1, &[]).expect("a topic");
    fill(a, name, "a", 0..10);
    let mut strait = Strait::start(folder, &plan([a, b], name, (name, KEEPS_NAMES))).expect("strait");
    wait_for_group(&mut strait, [a, b], name, (10, 10));
    strait.stop(LIMIT).expect("a graceful stop");
    strait.restart_with(&plan([a, b], name, ("another", KEEPS_NAMES))).expect("a restart");
    fill(a, name, "a", 10..20);
    wait_for_group(&mut strait, [a, b], name, (15, 15));
}

/// The opposite flow copies the target's own records to another topic, whose offsets say nothing about the group.
pub(crate) fn beside_a_renamed_copy(folder: &Path, [a, b]: [&Kafka; 2]) {
    let name = "renamed";
    for cluster in [a, b] {
        topic::create(cluster, name, 1, &[]).expect("a topic");
    }
    fill(b, name, "b", 0..5);
    let mut strait = Strait::start(folder, &plan([a, b], name, (name, ""))).expect("strait");
    let is_copied = |_: &Strait| {
        let found = values(a, "b.renamed")?;
        Ok(if found == expected("b", 0..5) { Attempt::Done(()) } else { Attempt::NotYet(found.join(", ")) })
    };
    strait.wait("the renamed copy", LIMIT, is_copied).expect("copied");
    fill(a, name, "a", 0..10);
    wait_for_group(&mut strait, [a, b], name, (3, 8));
}

fn plan([a, b]: [&Kafka; 2], topic: &str, (topic_back, extra_back): (&str, &str)) -> Plan {
    let flow = |source: &str, target: &str, topic: &str, extra: &str| Flow {
        source: source.to_owned(),
        target: target.to_owned(),
        topics: vec![topic.to_owned()],
        extra: format!("group_interval_ms = 200\n{extra}"),
    };
    Plan {
        clusters: vec![("a".to_owned(), a.address()), ("b".to_owned(), b.address())],
        flows: vec![flow("a", "b", topic, KEEPS_NAMES), flow("b", "a", topic_back, extra_back)],
        ..Plan::default()
    }
}

/// Commits an offset for the group with the topic's name, and waits for its translation.
fn wait_for_group(strait: &mut Strait, [a, b]: [&Kafka; 2], name: &str, (at_a, at_b): (i64, i64)) {
    groups::commit(a, name, &[(name, 0, at_a)]).expect("a commit");
    let is_synced = |_: &Strait| {
        let found = groups::committed(b, name, &[(name, 0)])?;
        let is_there = found.values().eq([&at_b]);
        Ok(if is_there { Attempt::Done(()) } else { Attempt::NotYet(format!("{found:?}")) })
    };
    strait.wait(&format!("the group at offset {at_b}"), LIMIT, is_synced).expect("synced");
}

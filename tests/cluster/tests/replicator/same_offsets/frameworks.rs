//! Flink resumes from a savepoint and Spark from a checkpoint at the other cluster, after a promote and after a failover.

use std::path::Path;
use std::process::Command;

use serde_json::json;
use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::{admin, topic, wait};

use super::SAME;
use super::logs::{assert_equal, committed, write_now, write_transactions};

const FRAMEWORKS: [&str; 2] = ["flink", "spark"];
const TOPIC: &str = "events";

fn values(kafka: &Kafka) -> Vec<String> {
    committed(kafka, TOPIC).into_iter().map(|(.., value)| value).collect()
}

/// What a job reads from its stored offsets on, or its error.
fn read(framework: &str, kafka: &Kafka, folder: &Path) -> Result<Vec<String>, String> {
    let mut job = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../peers/frameworks/job"));
    job.args([framework, &kafka.address(), TOPIC]).arg(folder.join(framework)).args(values(kafka).last());
    let output = job.output().expect("the job starts");
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into_owned());
    }
    let printed = String::from_utf8_lossy(&output.stdout);
    Ok(printed.lines().filter_map(|line| Some(line.strip_prefix("RECORD ")?.to_owned())).collect())
}

fn assert_each_reads(kafka: &Kafka, folder: &Path, expected: &[String]) {
    for framework in FRAMEWORKS {
        assert_eq!(
            read(framework, kafka, folder).unwrap_or_else(|error| panic!("{framework}: {error}")),
            expected,
            "{framework}"
        );
        println!("{framework} read {} records, each once", expected.len());
    }
}

/// A transactional topic that begins at offset 1,000, and which both frameworks have read.
fn begin(bridge: &Bridge, folder: &Path) -> usize {
    topic::create(&bridge.east, TOPIC, 1, &[]).expect("a topic");
    write_now(&bridge.east, TOPIC, 9_000..10_000);
    admin::delete_records(&bridge.east, TOPIC, 0, 1_000).expect("deleted");
    write_transactions(&bridge.east, TOPIC, 0..20);
    let first = values(&bridge.east);
    assert_each_reads(&bridge.east, folder, &first);
    write_transactions(&bridge.east, TOPIC, 20..30);
    first.len()
}

#[test]
#[ignore = "fetches Flink and Spark; `tests/run long` runs it"]
fn both_resume_exactly_after_a_promote_and_skip_nothing_after_a_failover() {
    let bridge = Bridge::enter(&[]);
    let (east, west, folder) = (&*bridge.east, &*bridge.west, bridge.folder("state"));
    let read_before = begin(&bridge, &folder);
    let mut strait = bridge.strait("frameworks", TOPIC, SAME);
    assert_equal(&mut strait, [east, west], TOPIC);
    strait.operate(FLOW, "promote", &json!({})).expect("promoted");
    write_now(west, TOPIC, 1_000..1_020);
    let after_promote = values(west);
    assert_each_reads(west, &folder, &after_promote[read_before..]);

    strait.operate(FLOW, "failback", &json!({})).expect("failed back");
    strait.stop(wait::HANG).expect("stopped");
    write_now(east, TOPIC, 2_000..2_020);
    assert_each_reads(east, &folder, &values(east)[after_promote.len()..]);
    east.kill()
        .and_then(|()| strait.restart())
        .and_then(|()| strait.wait_up())
        .expect("the source is lost with its tail");
    strait.operate(FLOW, "failover", &json!({ "force": true })).expect("failed over");
    write_now(west, TOPIC, 3_000..3_050);
    assert_each_reads(west, &folder, &Vec::from_iter((3_000..3_050).map(|number| number.to_string())));
}

#[test]
#[ignore = "fetches Flink and Spark; `tests/run long` runs it"]
fn neither_resumes_with_translated_offsets() {
    let bridge = Bridge::enter(&[]);
    let folder = bridge.folder("state");
    let read_before = begin(&bridge, &folder);
    let mut strait = bridge.strait("translated", TOPIC, "rename = \"identity\"");
    let end = topic::ends(&bridge.east, TOPIC).expect("the end")[&0];
    let path = format!("/v1/flows/{FLOW}/partitions");
    strait.wait_answer(&path, |answer| answer["partitions"][0]["position"] == end).expect("copied");
    for framework in FRAMEWORKS {
        assert_ne!(
            read(framework, &bridge.west, &folder),
            Ok(values(&bridge.east).split_off(read_before)),
            "{framework}"
        );
    }
}

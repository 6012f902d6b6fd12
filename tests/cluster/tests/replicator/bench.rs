//! `strait tools bench replicate` and `production` on real brokers give sane figures as JSON.

use std::process::Command;

use serde_json::Value;
use strait_cluster_tests::binary;
use strait_cluster_tests::world;

const RECORDS: u64 = 20_000;

fn bench(benchmark: &str, options: &str) -> Value {
    let output = Command::new(binary::path())
        .args(["bench", benchmark, "--copiers", "strait,floor", "--output", "json", "--broker-warm-up", "0s"])
        .args(options.split(' '))
        .arg("--peers")
        .arg(world::repository().join("tests/peers/kafka"))
        .output()
        .expect("strait runs");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{said}");
    serde_json::from_slice(&output.stdout).expect("JSON")
}

#[test]
fn copiers_are_measured() {
    let report = bench("replicate", &format!("--rounds 2 --partitions 3 --records {RECORDS}"));
    assert_eq!(report["source"]["records"], RECORDS, "{report:#}");
    let runs = report["runs"].as_array().expect("runs");
    let copiers: Vec<_> = runs.iter().map(|run| &run["copier"]).collect();
    assert_eq!(copiers, ["strait", "floor", "floor", "strait"]);
    for run in runs {
        assert_eq!(run["target"]["records"], RECORDS, "{run:#}");
        for figure in ["records_per_second", "first_record_seconds", "copy_seconds", "peak_resident_bytes"] {
            assert!(run[figure].as_f64().is_some_and(|figure| figure > 0.0), "{figure} of {run:#}");
        }
        assert!(run["cpu_seconds_per_gib"].as_f64().is_some_and(|figure| figure >= 0.0), "{run:#}");
    }
    assert_eq!(report["medians"].as_array().map(Vec::len), Some(2));
    assert_eq!(report["ratios"][0]["reference"], "floor");
    let ratio = &report["ratios"][0]["records_per_second"];
    assert_eq!(ratio["rounds"].as_array().map(Vec::len), Some(2), "{ratio:#}");
    assert_eq!(
        report["ranges"][0]["records_per_second"]["median"],
        report["medians"][0]["records_per_second"]
    );
}

/// Whether a copier keeps up depends on the machine, so only what is measured is checked.
#[test]
fn live_traffic_is_measured_through_tls_and_both_proxies() {
    let options = "--topics 10 --partitions 2 --rates 200 --warm-up 1s --for 2s --rounds 1";
    let report = bench("production", options);
    let runs = report["copiers"].as_array().expect("copiers");
    assert_eq!(runs.iter().map(|run| &run["copier"]).collect::<Vec<_>>(), ["strait", "floor"]);
    for run in runs {
        let step = &run["steps"][0];
        assert_eq!(step["rate"], 200, "{run:#}");
        assert!(step["peak_resident_bytes"].as_u64().is_some_and(|bytes| bytes > 0), "{run:#}");
        // No record can be faster than the way from the source.
        assert!(step["p50"].as_f64().is_none_or(|milliseconds| milliseconds >= 30.0), "{run:#}");
        assert_eq!(run["sustained_rate"] == 200, step["outcome"] == "kept_up", "{run:#}");
    }
}

/// The benchmark itself fails if a remote topic lacks a replica, or if a record is missing.
#[test]
#[ignore = "starts four nodes of Apache Kafka"]
fn live_traffic_is_measured_on_a_target_with_three_replicas() {
    let options =
        "--target-replicas 3 --topics 10 --partitions 3 --rates 200 --warm-up 1s --for 2s --rounds 1";
    let report = bench("production", options);
    assert_eq!(report["target_replicas"], 3, "{report:#}");
    assert_eq!(report["runs"].as_array().map(Vec::len), Some(2), "{report:#}");
    assert_eq!(report["rates"][0]["ranges"].as_array().map(Vec::len), Some(2), "{report:#}");
}

//! `strait tools bench replicate`, `production` and `gateway` on real brokers give sane figures as JSON.

use std::process::Command;

use serde_json::Value;
use strait_cluster_tests::binary;
use strait_cluster_tests::world;

const RECORDS: u64 = 20_000;

fn bench(benchmark: &str, options: &str) -> Value {
    report_of(
        Command::new(binary::path())
            .args([
                "tools",
                "bench",
                benchmark,
                "--copiers",
                "strait,floor",
                "--output",
                "json",
                "--broker-warm-up",
                "0s",
            ])
            .args(options.split(' '))
            .env("JIT_LEVEL", "1")
            .arg("--peers")
            .arg(world::repository().join("tests/peers/kafka")),
    )
}

fn report_of(command: &mut Command) -> Value {
    let output = command.output().expect("strait runs");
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

/// The benchmark itself fails if a record is missing, or if the gateway does not translate the batches.
#[test]
fn a_gateway_is_measured_beside_haproxy_after_a_switch() {
    let folder = tempfile::tempdir().expect("a folder");
    let arguments = "tools bench gateway --mebibytes 2 --requests 50 --rounds 2 --output json";
    let report =
        report_of(Command::new(binary::path()).args(arguments.split(' ')).env("TMPDIR", folder.path()));
    let runs = report["runs"].as_array().expect("runs");
    let routes: Vec<_> = runs.iter().map(|run| &run["route"]).collect();
    assert_eq!(routes, ["direct", "haproxy", "gateway", "gateway", "haproxy", "direct"]);
    for run in runs {
        assert!(run["milliseconds_p50"].as_f64().is_some_and(|figure| figure > 0.0), "{run:#}");
        assert_eq!(run["fetch_cpu_seconds_per_gib"].is_null(), run["route"] == "direct", "{run:#}");
    }
    let figures = report["figures"].as_array().expect("figures");
    assert_eq!(figures.len(), 6, "{report:#}");
    for figure in figures {
        let key = figure["key"].as_str().expect("a key");
        assert_eq!(figure["gateway"]["rounds"][1].as_f64(), runs[3][key].as_f64(), "{figure:#}");
    }
    assert_eq!(folder.path().read_dir().expect("the folder").count(), 0, "files were left behind");
}

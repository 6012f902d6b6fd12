//! Single topics, timed pauses, the log level, the status and the support bundle.

use std::fs;

use anyhow::ensure;
use serde_json::{Value, json};
use strait_cluster_tests::{admin, groups, numbered, topic};

use super::{Site, until};

#[test]
fn a_topic_is_added_removed_and_pruned() {
    let site = Site::running("topics = [\"orders\"]");
    topic::create(&site.east, "pay.eu", 1, &[]).expect("a topic");
    numbered::fill(&site.east, "pay.eu", "record", 0..5);
    site.expect("flow update east--west --add-topic pay.ue", 2, &["a topic of the source", "ACLs"]);
    site.expect("flow update east--west --add-topic pay.eu --dry-run", 0, &["would add topic"]);
    site.expect("flow update east--west --add-topic pay.eu", 0, &["east.pay.eu"]);
    site.wait_for_records("east.pay.eu", 5);
    site.expect("flow update east--west --remove-topic pay.eu", 0, &["topic removed"]);
    site.expect("config show --overrides", 0, &["no overrides"]);
    numbered::fill(&site.east, "pay.eu", "record", 5..8);
    site.expect("flow update east--west --add-topic pay.eu", 0, &[]);
    site.wait_for_records("east.pay.eu", 8);
    site.expect("flow verify east--west --topic typo --wait", 4, &["--topic typo matches no topic"]);
    site.expect("flow verify east--west --topic typo", 4, &["--topic typo matches no topic"]);

    site.expect("repair prune east--west pay.eu --yes", 4, &["no orphaned topic"]);
    admin::delete(&site.east, "pay.eu").expect("deleted");
    site.wait_for("status east--west topics --state orphaned -o csv", "pay.eu,east.pay.eu,orphaned");
    site.expect("repair prune east--west", 2, &["east.pay.eu", "--yes"]);
    site.expect("repair prune east--west --dry-run", 0, &["would delete"]);
    assert!(topic::names(&site.west).expect("topics").contains("east.pay.eu"));
    site.expect("repair prune east--west --yes", 0, &["east.pay.eu"]);
    let left = topic::names(&site.west).expect("topics");
    assert!(!left.contains("east.pay.eu") && left.contains("east.orders"), "{left:?}");
}

#[test]
fn a_recopy_has_each_record_once_under_either_policy() {
    let site = Site::running("");
    site.wait_for_records("east.orders", 10);
    for (policy, count) in [("stop", 10), ("continue", 15)] {
        site.expect(&format!("flow update east--west on_truncated={policy}"), 0, &[]);
        // A record that is not the source's shows whether the remote topic is a new one.
        numbered::fill(&site.west, "east.orders", "stray", 0..1);
        site.expect(
            "repair recopy east--west orders --dry-run -o csv",
            0,
            &[&format!("orders,east.orders,2,{},{count}", count + 1)],
        );
        site.expect("repair recopy east--west orders --yes", 0, &[]);
        numbered::fill(&site.east, "orders", "record", count..count + 5);
        site.expect("flow wait east--west --timeout 120s", 0, &["has caught up"]);
        assert_eq!(
            numbered::values(&site.west, "east.orders").expect("records"),
            numbered::expected("record", 0..count + 5)
        );
        site.expect("flow verify east--west --topic orders --wait", 0, &["0 differ"]);
    }
    assert_eq!(site.json("status east--west losses")["ledger"], json!([]));
    groups::commit(&site.east, "billing", &[("orders", 0, 7)]).expect("committed");
    site.wait_for("status east--west groups --group billing -o csv", "orders,0,east.orders,7,7");
    site.expect("repair recopy east--west ordres --yes", 4, &["ordres"]);

    // A wait also covers a topic that the flow has not found yet.
    topic::create(&site.east, "new", 1, &[]).expect("a topic");
    numbered::fill(&site.east, "new", "record", 0..100);
    site.expect("flow wait east--west --timeout 120s", 0, &["has caught up"]);
    assert_eq!(topic::span(&site.west, "east.new"), 100);
}

#[test]
fn a_timed_pause_ends_unless_somebody_changes_it() {
    let mut site = Site::running("");
    site.wait_for_records("east.orders", 10);
    site.expect("flow pause east--west --for 31d", 2, &["30 days"]);
    site.expect("flow pause east--west --for 1h --wait --timeout 120s", 0, &["paused_until_ms"]);
    numbered::fill(&site.east, "orders", "record", 10..12);
    site.start(&[]);
    site.wait_for("status", "east--west is paused until");
    site.wait_for("status east--west lag -o csv", "orders,0,10,12,2");
    site.expect("flow wait east--west --timeout 120s", 3, &["orders:0 is paused"]);
    site.expect("tools support-bundle bundle.json", 0, &[]);
    assert!(
        fs::read_to_string(site.path("bundle.json"))
            .expect("a bundle")
            .contains("strait_flow_pause_end_timestamp_seconds{")
    );

    site.expect("flow pause east--west", 0, &[]);
    site.wait_for("status", "east--west is paused indefinitely");
    site.expect("status --check", 3, &["strait flow resume east--west"]);
    site.expect("flow pause east--west --for 1s", 5, &["already paused indefinitely"]);
    site.expect("flow resume east--west", 0, &[]);
    site.wait_for_records("east.orders", 12);
    site.expect("flow pause east--west --for 1s", 0, &[]);
    site.wait_for("config show --overrides", "no overrides");
    numbered::fill(&site.east, "orders", "record", 12..14);
    site.wait_for_records("east.orders", 14);
}

#[test]
fn the_log_level_changes_for_a_while_and_the_bundle_has_no_secret() {
    let site = Site::running("scram_passwords = { alice = \"password-canary\" }");
    site.expect("tools log-level dbug", 2, &["error, warn, info, debug"]);
    site.expect("tools log-level debug --dry-run", 0, &[]);
    assert!(site.json("tools log-level")["filter"] == "info" && !site.log().contains("DEBUG"));
    site.expect("tools log-level debug", 0, &[]);
    site.expect("flow restart east--west", 0, &[]);
    until("a debug line", || {
        ensure!(site.log().contains("DEBUG"), "none");
        Ok(())
    });
    site.expect("tools log-level trace --for 100ms", 0, &[]);
    site.wait_for("tools log-level -o csv", "info,,info");

    site.expect("tools support-bundle bundle.json", 0, &[]);
    site.expect("tools support-bundle bundle.json", 2, &["can't be written"]);
    let text = fs::read_to_string(site.path("bundle.json")).expect("a bundle");
    let bundle: Value = serde_json::from_str(&text).expect("JSON");
    assert_eq!(bundle["missing"], json!({}));
    assert!(bundle["responses"]["/v1/log"].to_string().contains("log filter is changed"));
    assert!(text.contains("scram_passwords") && !text.contains("password-canary"));
}

#[test]
fn init_writes_a_file_that_runs() {
    let mut site = Site::new();
    let answers =
        format!("\n\n{}\n\n\ndr\n{}\nn\nnone\norders\n\n", site.east.address(), site.west.address());
    fs::write(site.path("answers"), answers).expect("written");
    let output = site
        .command()
        .arg("init")
        .stdin(fs::File::open(site.path("answers")).expect("answers"))
        .output()
        .expect("it runs");
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(
        output.status.success() && said.contains("orders -> orders") && said.contains("round trip"),
        "{said}"
    );
    assert!(topic::names(&site.west).expect("topics").is_empty(), "the check created a topic");
    site.expect("init", 5, &["already exists"]);
    site.expect("init other.toml", 2, &["nothing was written"]);
    let clusters = format!("--source a={} --target b={}", site.east.address(), site.west.address());
    site.expect(
        &format!("init other.toml {clusters} --topic ordres"),
        3,
        &["a has no such topic", "strait check other.toml"],
    );

    let file = fs::read_to_string(site.path("strait.toml")).expect("the file");
    assert!(file.contains("standby = true") && !file.contains("broker_ids"), "{file}");
    site.write_file(&file);
    site.start(&[]);
    site.wait_for_records("orders", 10);
    site.wait_for("status -o csv", "east--dr,running");
}

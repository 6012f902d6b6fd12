//! Changes by REST beside the configuration file: shown, exported, reset, ignored, and remembered while their target is down.

use std::fs;

use anyhow::ensure;
use serde_json::json;
use strait_cluster_tests::kafka::{Kafka, OURS};

use super::{Site, until};

#[test]
fn drift_is_shown_exported_and_reset() {
    let mut site = Site::running("rate_limit_bytes = 9000000");
    // A change back to the file's value leaves nothing behind.
    for line in ["flow pause east--west", "flow resume east--west", "flow update east--west --limit 9000000"]
    {
        site.expect(line, 0, &[]);
    }
    site.expect("config show --overrides --check", 0, &["no overrides"]);

    site.expect("flow update east--west --limit 5000000 --reason=slow", 0, &[]);
    site.expect("flow create west--east topics=x.*", 0, &[]);
    let hidden = "the file has rate_limit_bytes = 9000000, but anonymous set it to 5000000";
    site.expect(
        "config plan --check",
        8,
        &[hidden, "strait flow update east--west --unset rate_limit_bytes"],
    );
    site.expect(
        "config show --overrides --check -o csv",
        8,
        &["east--west,hides,rate_limit_bytes,9000000,5000000", "west--east,creates,topics"],
    );
    site.expect(
        "audit --changes-only --flow east--west -o wide",
        0,
        &["rate_limit_bytes: 9000000 -> 5000000", "paused: false -> true"],
    );
    assert_eq!(site.json("audit --caller nobody")["entries"], json!([]));
    site.start(&[]);
    until("a warning at the start", || {
        ensure!(site.log().contains(hidden), "{}", site.log());
        Ok(())
    });

    site.wait_for("config show --overrides -o csv", "west--east,creates");
    site.expect("config export", 0, &["rate_limit_bytes = 5000000", "source = \"west\""]);
    let exported = site.expect("config export strait.toml", 0, &["# The main flow."]);
    fs::write(site.path("strait.toml"), exported).expect("written");
    site.expect("config reload", 0, &["nothing changes"]);
    site.expect("config reset --yes", 0, &["unchanged"]);
    site.expect("config show --overrides --check", 0, &["no overrides"]);

    site.expect("flow delete west--east --yes", 0, &[]);
    site.expect("config plan --check", 8, &["west--east: the file has this flow, but anonymous deleted it"]);
    site.expect("config reset west--esat --yes", 4, &[]);
    site.expect("config reset west--east --dry-run", 0, &["would create"]);
    site.expect("config reset west--east --yes", 0, &["created"]);
    site.expect("config plan --check", 0, &["nothing changes"]);
}

#[test]
fn the_file_can_win_and_a_failover_still_works() {
    let mut site = Site::running("rename = \"identity\"\ntopics = [\"orders\"]");
    site.expect("flow update east--west --limit 5000000", 0, &[]);
    site.start(&["--file-wins"]);
    site.wait_for("config show --overrides -o csv", "east--west,ignored,rate_limit_bytes");
    site.expect("status east--west settings -o csv", 0, &["rate_limit_bytes,0,default"]);
    for line in [
        "flow pause east--west",
        "flow update east--west on_refused=skip",
        "flow create west--east",
        "flow delete east--west --yes",
    ] {
        site.expect(line, 5, &["--file-wins"]);
    }
    site.expect("config reset --yes", 0, &[]);
    site.expect("config show --overrides --check", 0, &["no overrides"]);

    site.wait_for_records("orders", 10);
    site.expect("move east--west --to west --yes --force --no-deny-writes --quiet-for 200ms", 0, &[]);
    site.start(&["--file-wins"]);
    site.wait_for("status flows -o csv", "west--east,running");
    site.wait_for("status flows", "failed_over");
    site.wait_for("config show --overrides -o csv", "no overrides");
    site.expect("flow resume east--west", 5, &["is held by a move"]);
    site.expect("repair recopy west--east orders --discard --yes", 5, &["failed over"]);
}

#[test]
fn a_created_flow_and_a_pause_survive_an_outage_of_the_target() {
    let (mut site, north) = (Site::new(), Kafka::start(OURS).expect("a third cluster"));
    site.write(&format!("cache_dir = \"cache\"\nclusters.north.bootstrap = \"{}\"", north.address()), "");
    site.start(&[]);
    site.expect("flow create east--north --wait --timeout 120s", 0, &[]);
    site.stop();
    north.stop().expect("stopped");
    site.start(&[]);
    site.wait_for("status flows -o csv", "east--north,unreachable");
    site.expect(
        "status summary --check",
        3,
        &["Cluster north is down", "north (stopped)", "east--north  unreachable"],
    );

    site.expect("flow update east--north on_refused=skip", 9, &["target north"]);
    site.expect("flow pause east--north --wait --timeout 120s", 0, &["the pause is not stored yet"]);
    north.restart().expect("started");
    until("the pause is stored", || {
        ensure!(site.log().contains("the pause is now stored"), "not in the log");
        Ok(())
    });
    site.stop();
    fs::remove_dir_all(site.path("cache")).expect("removed");
    site.start(&[]);
    site.wait_for("status flows -o csv", "east--north,paused");
}

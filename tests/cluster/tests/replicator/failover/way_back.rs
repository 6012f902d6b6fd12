//! Flows that a user has configured in the opposite direction, and the copies that a way back leaves in the standby's logs.

use anyhow::{Result, ensure};
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::BaseRecord;
use serde_json::{Value, json};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, groups};

use super::moves::{await_records, pass, run_move};
use super::pair::Pair;
use super::site::Authorizer;

const BACK: &str = "/v1/flows/west--east";
/// Begins a second table, behind the keys of the first flow.
const OPPOSITE: &str = "[[flows]]\nsource = \"west\"\ntarget = \"east\"\nreplication_factor = 1\n";
/// The keys of a way back for the default names.
const PAUSED: &str = r"paused = true
    topics = ['east\.orders']
    rename = 'regex'
    rename_pattern = 'east\.(.*)'
    rename_replacement = '$1'
";
/// A position holds fewer runs of the offset map than this.
const RUNS: usize = 700;

fn steps_of(report: &Value) -> Vec<&str> {
    let steps = report["operation"]["steps"].as_array().into_iter().flatten();
    steps.filter_map(|begun| begun["step"].as_str()).collect()
}

#[test]
fn a_paused_opposite_flow_gives_the_way_back_its_settings() -> Result<()> {
    let mut pair =
        Pair::start_with(Authorizer::None, &format!("{OPPOSITE}{PAUSED}rate_limit_bytes = 1234567"))?;
    let (code, printed) = run_move(&pair, "--to west --topics payments")?;
    ensure!(code == Some(0), printed);
    // The table does not select this topic, but the pair does.
    pair.west.write("east.payments", "b", 4, false)?;
    await_records(&pair.east, "payments", 4)?;
    let config = pair.strait.get(&format!("{BACK}/config"))?.to_string();
    ensure!(config.contains("1234567"), config);

    pass(&pair, "west", "")?;
    pair.west.write("east.orders", "b", 4, false)?;
    pair.strait.kill()?;
    pair.strait.restart()?;
    await_records(&pair.east, "orders", 14)?;
    pass(&pair, "east", "")?;
    pair.strait.wait_answer(BACK, |flow| flow["state"] == "paused")?;
    pair.east.write("orders", "c", 2, false)?;
    await_records(&pair.west, "east.orders", 16)?;
    assert_eq!(pair.east.values("orders")?, pair.west.values("east.orders")?);
    Ok(())
}

#[test]
fn a_planned_move_in_a_two_way_pair_stops_neither_flow() -> Result<()> {
    let mut pair = Pair::start_with(Authorizer::Strict, OPPOSITE)?;
    admin::create(&pair.west.kafka, "orders", 2, &[])?;
    pair.west.admit_application(&["orders"], "billing")?;
    for (kind, left, written, copy) in
        [("promote", "east", "west", "west.orders"), ("failback", "west", "east", "east.orders")]
    {
        let report = pair.strait.operate(FLOW, kind, &json!({ "force": true }))?;
        ensure!(report["result"] == "passed", "{report:#}");
        let turns = |step: &&str| ["pause_", "run_", "count_"].iter().any(|verb| step.starts_with(verb));
        assert_eq!(steps_of(&report).into_iter().find(turns), None);
        for id in [FLOW, "west--east"] {
            assert_ne!(
                pair.strait.get(&format!("/v1/flows/{id}"))?["state"],
                "paused",
                "{id} after the {kind}"
            );
        }
        let site = |name| if name == "east" { &pair.east } else { &pair.west };
        assert_eq!(
            [left, written].map(|name| site(name).is_closed("orders").ok()),
            [Some(true), Some(false)]
        );
        let before = site(left).read(copy)?.len();
        site(written).write("orders", kind, 2, false)?;
        await_records(site(left), copy, before + 2)?;
    }
    assert!(groups::committed(&pair.east.kafka, "billing", &[("orders", 0)])?.into_values().eq([5]));
    Ok(())
}

#[test]
fn a_long_stay_leaves_no_false_loss_and_hides_no_stray_record() -> Result<()> {
    let filter = "topic_settings = [{ topics = ['.*'], drop_if = [{ header = 'private' }] }]";
    let mut pair = Pair::start_with(Authorizer::None, &format!("{OPPOSITE}{PAUSED}{filter}"))?;
    pass(&pair, "west", "")?;
    pair.west.write("east.orders", "first", 2, false)?;
    await_records(&pair.east, "orders", 12)?;
    pair.east.write("orders", "stray", 1, false)?;
    pair.west.write("east.orders", "second", 2, false)?;
    // Each record that the filter drops ends a run.
    let mut writer = Writer::open(&pair.west.application(), &[])?;
    for number in 0..RUNS {
        for (topic, key) in ["east.orders", "east.payments"]
            .into_iter()
            .flat_map(|topic| [(topic, "public"), (topic, "private")])
        {
            let (value, headers) =
                (format!("{key}{number}"), OwnedHeaders::new().insert(Header { key, value: Some("") }));
            writer.send(BaseRecord::<str, str>::to(topic).partition(0).payload(&value).headers(headers))?;
        }
    }
    writer.flush()?;
    await_records(&pair.east, "orders", 15 + RUNS)?;
    await_records(&pair.east, "payments", RUNS)?;
    let last = i64::try_from(RUNS)? - 1;
    admin::delete_records(&pair.west.kafka, "east.payments", 0, 2 * last)?;
    admin::delete_records(&pair.east.kafka, "payments", 0, last)?;

    let report = pair.strait.operate(FLOW, "failback", &json!({ "force": true }))?;
    let unsent = report["findings"]["unsent"].as_array().into_iter().flatten();
    let unsent = Vec::from_iter(unsent.map(|one| json!([one["topic"], one["first_offset"], one["records"]])));
    assert_eq!(unsent, [json!(["orders", 6, 1])], "{report:#}");
    pair.east.write("payments", "home", 2, false)?;
    await_records(&pair.west, "east.payments", 4)?;
    let ledger = pair.strait.get(&format!("/v1/flows/{FLOW}/ledger"))?.to_string();
    ensure!(!ledger.contains("retention_gap"), ledger);
    Ok(())
}

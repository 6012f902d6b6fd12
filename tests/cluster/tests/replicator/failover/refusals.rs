//! What cannot be exact is refused, with a next step that works.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use strait_cluster_tests::strait::Plan;

use super::moves::{await_records, pass, refuse, run_move};
use super::pair::Pair;
use super::site::Authorizer;

const FLOW: &str = "/v1/flows/east--west";

#[test]
fn a_planned_move_needs_copies_that_can_be_recognized() -> Result<()> {
    let mut pair = Pair::start_with(Authorizer::None, "delivery = \"at_least_once\"")?;
    refuse(&pair, "west", "strait flow update east--west delivery=exactly_once")?;
    pair.strait.change("PATCH", FLOW, &json!({ "delivery": "exactly_once" }))?;
    pair.east.write("orders", "b", 2, false)?;
    await_records(&pair.west, "east.orders", 12)?;
    pair.strait.wait_answer(&format!("{FLOW}/readiness"), |readiness| readiness["is_ready"] == true)?;
    pass(&pair, "west", "")?;
    pair.west.write("east.orders", "c", 2, false)?;
    pass(&pair, "east", "")?;
    assert_eq!(pair.east.values("orders")?.len(), 14);
    Ok(())
}

#[test]
fn names_and_offsets_stay_while_clients_are_away() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pass(&pair, "west", "")?;
    for change in [json!({ "rename": "identity" }), json!({ "offsets": "same" })] {
        let answer = pair.strait.change("PATCH", FLOW, &change).map_err(|error| error.to_string());
        ensure!(matches!(&answer, Err(text) if text.contains("while clients work at west")), "{answer:?}");
    }

    let back = pair.strait.change("PATCH", "/v1/flows/west--east", &json!({ "offsets": "same" }));
    ensure!(back.is_err_and(|error| error.to_string().contains("while clients work at west")));

    println!("a daemon that starts with other names moves nobody back");
    let plan = Plan::one_flow(&pair.east.kafka.open_address(), &pair.west.kafka.open_address(), ".*");
    pair.strait.kill()?;
    pair.strait.restart_with(&plan.clone().with("rename = \"identity\""))?;
    pair.strait.wait_answer(&format!("{FLOW}/active"), |active| active["cluster"] == "west")?;
    pair.west.write("east.orders", "b", 4, false)?;
    let is_advised =
        |readiness: &Value| readiness.to_string().contains("names that it had when clients moved");
    pair.strait.wait_answer("/v1/flows/west--east/readiness", is_advised)?;
    let (code, printed) = run_move(&pair, "--to east")?;
    ensure!(code == Some(5) && printed.contains("work with east.orders at west"), "{code:?}: {printed}");
    pair.strait.kill()?;
    pair.strait.restart_with(&plan)?;
    pair.strait.wait_answer(&format!("{FLOW}/active"), |active| active["cluster"] == "west")?;
    pass(&pair, "east", "")?;
    assert_eq!(pair.east.values("orders")?.len(), 14);
    pair.strait.change("PATCH", FLOW, &json!({ "separator": "_" })).map(drop)
}

#[test]
fn the_way_back_follows_its_flow_and_keeps_the_topics_that_have_moved() -> Result<()> {
    let pair = Pair::start(Authorizer::None)?;
    pass(&pair, "west", "")?;
    let removed = pair
        .strait
        .change("PATCH", FLOW, &json!({ "topics_exclude": ["orders"] }))
        .map_err(|error| error.to_string());
    ensure!(
        matches!(&removed, Err(text) if text.contains("orders cannot leave flow east--west")),
        "{removed:?}"
    );

    println!("a topic that the flow leaves out is not copied back either");
    pair.strait.change("PATCH", FLOW, &json!({ "topics_exclude": ["scratch"] }))?;
    let back = pair.strait.get("/v1/flows/west--east/config")?;
    ensure!(back.to_string().contains("scratch"), "{back}");

    println!("the way back ends with its flow, and says so");
    let deleted = pair.strait.change("DELETE", FLOW, &json!({}))?;
    ensure!(deleted["warnings"].to_string().contains("the reverse flow west--east ends"), "{deleted}");
    ensure!(pair.strait.get("/v1/flows/west--east").is_err());
    Ok(())
}

#[test]
fn a_planned_move_never_takes_the_place_of_another_one() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    pair.strait.wait_answer(&format!("{FLOW}/readiness"), |readiness| readiness["is_ready"] == true)?;
    // The first move stays open for long enough that it cannot end before the checks of the others.
    let promote = || pair.strait.change("POST", &format!("{FLOW}/promote"), &json!({ "quiet_ms": 600_000 }));
    let answers =
        std::thread::scope(|scope| [(); 4].map(|()| scope.spawn(promote)).map(|asking| asking.join()));
    let begun = Vec::from_iter(answers.into_iter().filter_map(|answer| answer.expect("no panic").ok()));
    ensure!(begun.len() == 1 && begun[0]["supersedes"].is_null(), "{begun:?}");
    Ok(())
}

#[test]
fn a_topic_that_was_added_by_command_survives_the_loss_of_the_target() -> Result<()> {
    let mut pair = Pair::start(Authorizer::None)?;
    let plan = Plan::one_flow(&pair.east.kafka.open_address(), &pair.west.kafka.open_address(), "other");
    pair.strait.kill()?;
    pair.strait.restart_with(&plan)?;
    pair.strait.wait_answer(&format!("{FLOW}/active"), |active| active["cluster"] == "east")?;
    pair.strait.change("PATCH", FLOW, &json!({ "topics": ["orders"] }))?;
    pair.strait.wait_answer(&format!("{FLOW}/readiness"), |readiness| readiness["is_ready"] == true)?;
    pass(&pair, "west", "")?;
    pair.west.write("east.orders", "b", 2, false)?;
    await_records(&pair.east, "orders", 12)?;

    pair.strait.kill()?;
    pair.west.kafka.kill()?;
    pair.strait.restart_with(&plan)?;
    pair.strait.wait_answer("/v1/flows/west--east/config", |config| config.to_string().contains("orders"))?;
    pass(&pair, "east", "--accept-loss")?;
    pair.east.write("orders", "c", 2, false)?;
    let data = pair.west.kafka.folder()?.join("data");
    let identity = std::fs::read(data.join("meta.properties"))?;
    std::fs::remove_dir_all(&data)?;
    std::fs::create_dir(&data)?;
    std::fs::write(data.join("meta.properties"), identity)?;
    pair.west.kafka.restart()?;
    await_records(&pair.west, "east.orders", 14)
}

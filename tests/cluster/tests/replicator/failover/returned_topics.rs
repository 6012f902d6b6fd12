//! Single topics return to the source after the whole flow has moved.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::moves::{await_records, await_reverse, pass, run_move};
use super::pair::Pair;
use super::site::Authorizer;

fn move_topic(pair: &Pair, to: &str, topic: &str) -> Result<()> {
    let (code, printed) = run_move(pair, &format!("--to {to} --topics {topic}"))?;
    ensure!(code == Some(0), "{printed}\n{}", pair.strait.log_tail());
    Ok(())
}

fn active_cluster(pair: &Pair, flow: &str, topic: &str) -> Result<Value> {
    Ok(pair.strait.get(&format!("/v1/flows/{flow}/active?topic={topic}"))?["cluster"].take())
}

#[test]
fn single_topics_return_while_the_others_stay() -> Result<()> {
    let pair = Pair::start(Authorizer::Strict)?;
    pair.east.admit_application(&["payments"], "billing")?;
    pass(&pair, "west", "")?;
    move_topic(&pair, "east", "orders")?;
    for (topic, cluster) in [("orders", "east"), ("payments", "west"), ("new", "west")] {
        assert_eq!(active_cluster(&pair, "east--west", topic)?, cluster);
        assert_eq!(active_cluster(&pair, "west--east", &format!("east.{topic}"))?, cluster);
    }
    assert_eq!(pair.strait.get("/v1/config/drift")?["overrides"], json!([]));
    pair.east.write("orders", "b", 4, false)?;
    pair.west.write("east.payments", "b", 2, false)?;
    await_records(&pair.west, "east.orders", 14)?;
    await_records(&pair.east, "payments", 2)?;

    pass(&pair, "west", "")?;
    pair.west.write("east.orders", "c", 2, false)?;
    move_topic(&pair, "east", "payments")?;
    pass(&pair, "east", "")?;
    assert_eq!(pair.east.read("orders")?.len(), 16);
    assert_eq!(pair.east.values("orders")?, pair.west.values("east.orders")?);
    Ok(())
}

#[test]
fn a_single_topic_fails_over_from_the_target_and_its_unsent_records_are_set_aside() -> Result<()> {
    let mut pair = Pair::start(Authorizer::Strict)?;
    pair.east.admit_application(&["payments"], "billing")?;
    pass(&pair, "west", "")?;
    pair.strait.kill()?;
    for topic in ["east.orders", "east.payments"] {
        pair.west.write(topic, "unsent", 2, false)?;
    }
    pair.west.kafka.kill()?;
    pair.strait.restart()?;
    pair.strait.wait_up()?;
    move_topic(&pair, "east", "orders --accept-loss")?;
    assert_eq!((pair.east.is_closed("orders")?, pair.east.is_closed("payments")?), (false, true));
    pair.east.write("orders", "b", 4, false)?;

    pair.west.kafka.restart()?;
    await_reverse(&mut pair, "west--east")?;
    for (topic, cluster) in [("orders", "east"), ("payments", "west"), ("new", "west")] {
        assert_eq!(active_cluster(&pair, "east--west", topic)?, cluster);
    }
    await_records(&pair.west, "east.orders", 16)?;
    await_records(&pair.east, "payments", 2)?;
    await_records(&pair.east, "orders.unsent", 2)?;
    move_topic(&pair, "west", "orders --unsent replay")?;
    await_records(&pair.east, "orders", 16)
}

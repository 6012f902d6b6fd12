//! A target of three Kafka brokers whose leaders move, through `STRAIT_KILLS` kills (10). It also prints how fast one partition is padded,
//! and how many transactions of one record it follows in a second.

use std::time::{Duration, Instant};

use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{self, Kafka};
use strait_cluster_tests::plan::Plan;
use strait_cluster_tests::random::Random;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{settings, topic};

use super::SAME;
use super::logs::{assert_equal, assert_equal_for_java, create_at_offset, write, write_transactions};
use crate::moving_leaders::site::Site;

const START: i64 = 100_000_000;
const TRANSACTIONS: u64 = 2_000;

/// The offsets a second that a partition's end gains between two offsets.
fn rate(strait: &mut Strait, target: &Kafka, name: &str, [from, to]: [i64; 2]) -> f64 {
    let mut reach = |offset: i64| {
        let look = |_: &Strait| {
            let end = topic::ends(target, name)?.get(&0).copied().unwrap_or(0);
            Ok(if end >= offset {
                Attempt::Done((end, Instant::now()))
            } else {
                Attempt::NotYet(end.to_string())
            })
        };
        strait.wait(&format!("{name} reaches {offset}"), 5 * wait::HANG, look).expect("reached")
    };
    let (first, last) = (reach(from), reach(to));
    (last.0 - first.0) as f64 / (last.1 - first.1).as_secs_f64()
}

#[test]
#[ignore = "starts five Kafka nodes; `tests/run long` runs it"]
fn offsets_stay_equal_while_leaders_move() {
    let (world, east, west) =
        (World::enter(), Kafka::start(kafka::source()).expect("the source"), Site::start(&[]));
    let plan = Plan::one_flow(&east.address(), &west.broker().address(), "late|small|orders");
    let plan = plan.with(&format!(
        "{SAME}\nreplication_factor = 3\npadding_rate_limit = 0\npaused_topics = [\"small\"]"
    ));
    create_at_offset(&east, "late", START as u64);
    topic::create(&east, "small", 1, &[])
        .and_then(|()| topic::create(&east, "orders", 1, &[]))
        .expect("topics");
    let mut writer =
        Writer::transactional(&east.address(), "small", &[("linger.ms", "0")]).expect("a producer");
    for number in 0..TRANSACTIONS {
        writer.begin().expect("begun");
        write(&mut writer, "small", number..number + 1, Duration::ZERO);
        writer.commit().expect("committed");
    }
    let mut strait = Strait::start(world.folder(), &plan).expect("strait");
    println!(
        "padding: {:.0} offsets a second",
        rate(&mut strait, west.broker(), "late", [START / 10, START])
    );
    let resumed = serde_json::json!({ "paused_topics": [] });
    strait.change("PATCH", &format!("/v1/flows/{FLOW}"), &resumed).expect("resumed");
    let offsets = 2 * TRANSACTIONS as i64;
    println!(
        "{:.0} transactions a second",
        rate(&mut strait, west.broker(), "small", [offsets / 4, offsets]) / 2.0
    );

    let (mut random, mut moves, kills) =
        (Random::announced("same_offsets"), 0, settings::number("STRAIT_KILLS", 10));
    for kill in 0..kills {
        let before = topic::span(west.broker(), "orders");
        write_transactions(&east, "orders", kill * 100..(kill + 1) * 100);
        moves += west.move_leaders(&mut random);
        rate(&mut strait, west.broker(), "orders", [before, before + 1]);
        strait.kill().and_then(|()| strait.restart()).expect("killed and started again");
    }
    for name in ["small", "orders"] {
        assert_equal(&mut strait, [&east, west.broker()], name);
        assert_equal_for_java([&east, west.broker()], name);
    }
    println!("{kills} kills, {moves} leaders moved");
}

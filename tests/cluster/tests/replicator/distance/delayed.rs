//! Ranges, several sessions, deep pipelines and recompression keep each record once and in order.

use std::time::Duration;

use rdkafka::producer::BaseRecord;
use serde_json::json;
use strait_bench::{DelayLine, LARGE_WINDOW};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{self, Kafka};
use strait_cluster_tests::ports;
use strait_cluster_tests::produce::{self, Stream};
use strait_cluster_tests::random::Random;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;

use crate::distance::{LIMIT, Sites};

const ROUND_TRIP: Duration = Duration::from_millis(30);

#[test]
fn far_clusters_get_each_record_once() {
    let world = World::enter();
    let [(east, _east_line, source), (west, west_line, target)] =
        [kafka::source(), kafka::target()].map(|release| {
            let port = ports::free();
            let line = DelayLine::start(port, LARGE_WINDOW).expect("a line");
            line.set_round_trip(ROUND_TRIP);
            let address = format!("127.0.0.1:{}", line.port());
            let kafka = Kafka::start_with_far_listener(release, &format!("127.0.0.1:{port}"), &address);
            (kafka.expect("a cluster"), line, address)
        });
    let sites = Sites { east, west };
    produce::all(sites.load("backlog", 2, "none"), 200_000).expect("produced");
    produce_uneven_transactions(&sites);
    let small = Stream::start(sites.load("small", 5, "lz4"), 100).expect("a producer");
    let plan = Plan::one_flow(&source, &target, "backlog|uneven|small|old");
    let mut strait = Strait::start(world.folder(), &plan).expect("strait");

    sites.wait_growth(&mut strait, "backlog", 10_000);
    strait.kill().expect("killed with many batches in flight");
    strait.restart().expect("started again");
    sites.wait_growth(&mut strait, "small", 300);
    small.finish().expect("produced");
    for topic in ["backlog", "uneven", "small"] {
        sites.assert_copied(&mut strait, topic);
    }

    west_line.set_round_trip(Duration::from_millis(220));
    strait.change("PATCH", &format!("/v1/flows/{FLOW}"), &json!({ "compression": "zstd" })).expect("changed");
    let before = west_line.bytes();
    produce::all_aged(sites.load("old", 1, "none"), 4_000, Duration::from_secs(2 * 86_400))
        .expect("produced");
    sites.assert_copied(&mut strait, "old");
    let sent = west_line.bytes() - before;
    assert!(sent < 600_000, "{sent} bytes on the line for 1 MB of records");
    for side in ["side=\"source\"", "side=\"target\""] {
        let round_trip = strait.metric("strait_flow_round_trip_seconds", &[side]).expect("a metric");
        assert!(round_trip >= 0.9 * ROUND_TRIP.as_secs_f64(), "{side}: {round_trip}");
        let connections = strait.metric("strait_flow_connections", &[side]).expect("a metric");
        assert!(connections > 1.0, "{side}: {connections}");
    }
}

#[test]
fn many_quiet_partitions_of_a_far_source_get_each_record_once() {
    let (world, port) = (World::enter(), ports::free());
    // Kafka's default socket buffer.
    let line = DelayLine::start(port, 100 << 10).expect("a line");
    line.set_round_trip(Duration::from_millis(300));
    let source = format!("127.0.0.1:{}", line.port());
    let east = Kafka::start_with_far_listener(kafka::source(), &format!("127.0.0.1:{port}"), &source);
    let sites =
        Sites { east: east.expect("a cluster"), west: Kafka::start(kafka::target()).expect("a cluster") };
    let load = sites.load("spread", 48, "none");
    // A round trip for each of these partitions, to ask who their producer is, would exceed the limit of a wait.
    produce::all(sites.load("wide", 700, "none"), 700).expect("produced");
    let mut strait =
        Strait::start(world.folder(), &Plan::one_flow(&source, &sites.west.address(), "spread|wide"))
            .expect("strait");
    sites.assert_copied(&mut strait, "wide");

    let stream = Stream::start(load, 2_000).expect("a producer");
    strait.wait_log("among more fetch sessions", LIMIT).expect("divided");
    sites.wait_growth(&mut strait, "spread", 5_000);
    strait.kill().expect("killed");
    strait.restart().expect("started again");
    sites.wait_growth(&mut strait, "spread", 10_000);
    stream.finish().expect("produced");
    sites.assert_copied(&mut strait, "spread");
}

/// Sizes that no estimate fits, in transactions of two producers that overlap; a third of them is aborted.
fn produce_uneven_transactions(sites: &Sites) {
    let (load, mut random) = (sites.load("uneven", 1, "none"), Random::announced("distance"));
    let open = |id| Writer::transactional(&load.address, id, &[("batch.size", "16384")]).expect("a producer");
    let mut writers = ["one", "two"].map(open);
    for round in 0..8 {
        for writer in &mut writers {
            writer.begin().expect("begun");
            let bytes = [50, 1_000, 20_000, 400_000][(random.bits() % 4) as usize];
            for number in 0..800_000 / bytes {
                let (key, value) = (format!("{round}-{number}"), vec![b'x'; bytes]);
                writer.send(BaseRecord::to("uneven").key(&key).payload(&value)).expect("sent");
            }
            writer.flush().expect("written");
        }
        for writer in &writers {
            if random.bits().is_multiple_of(3) { writer.abort() } else { writer.commit() }.expect("ended");
        }
    }
}

//! Both clusters behind a line that loses packets, with Kafka's default socket buffers. `STRAIT_LOSSY_MINUTES` (10).

use std::thread;
use std::time::{Duration, Instant};

use serde_json::json;
use strait_cluster_tests::kafka::{self, Kafka};
use strait_cluster_tests::lossy_line::LossyLine;
use strait_cluster_tests::produce::{self, Stream};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{ports, settings};

use crate::distance::Sites;

const RATE: u32 = 2_000;
/// Of the cut, and of the time without records behind the firewall.
const FAULT: Duration = Duration::from_secs(30);

#[test]
#[ignore = "needs tests/lossy-line; `tests/run long` runs it"]
fn a_bad_line_loses_no_record() {
    let line = LossyLine::around().expect("run this test within tests/lossy-line");
    let world = World::enter();
    let [(east, source), (west, target)] = [kafka::source(), kafka::target()].map(|release| {
        let port = ports::free();
        let address = format!("{}:{port}", line.host);
        (
            Kafka::start_with_far_listener(release, &format!("0.0.0.0:{port}"), &address).expect("a cluster"),
            address,
        )
    });
    let sites = Sites { east, west };
    let load = sites.load("orders", 6, "lz4");
    let stream = Stream::start(load.clone(), RATE.into()).expect("a producer");

    line.set(&json!({ "round_trip_ms": 200, "loss_percent": 1 })).expect("set");
    let mut strait =
        Strait::start(world.folder(), &Plan::one_flow(&source, &target, "orders")).expect("strait");
    let begun = Instant::now();
    for minute in 1..=settings::number("STRAIT_LOSSY_MINUTES", 10) {
        sites.wait_growth(&mut strait, "orders", 60 * i64::from(RATE));
        println!("kill {minute} after {:.0?}", begun.elapsed());
        strait.kill().expect("killed");
        strait.restart().expect("started again");
    }

    let jitter = json!({ "round_trip_ms": 100, "jitter_ms": 30, "loss_percent": 0.1 });
    line.set(&jitter).expect("set");
    sites.wait_growth(&mut strait, "orders", 30 * i64::from(RATE));
    line.set(&json!({ "loss_percent": 100 })).expect("set");
    thread::sleep(FAULT);
    line.set(&jitter).expect("set");
    time_growth(&sites, &mut strait, "the end of a cut");
    let records = stream.finish().expect("produced");
    sites.assert_copied(&mut strait, "orders");
    println!("{records} records, the same on both sides");

    // The second firewall forgets connections sooner than keepalive probes come.
    for forget_after_ms in [25_000, 10_000] {
        line.set(&json!({ "round_trip_ms": 100, "forget_after_ms": forget_after_ms })).expect("set");
        thread::sleep(FAULT);
        let stream = Stream::start(load.clone(), 10).expect("a producer");
        time_growth(&sites, &mut strait, &format!("idle behind a firewall of {forget_after_ms} ms"));
        stream.finish().expect("produced");
    }
    produce::all(load, 1_000).expect("produced");
    sites.assert_copied(&mut strait, "orders");
}

fn time_growth(sites: &Sites, strait: &mut Strait, after: &str) {
    let begun = Instant::now();
    sites.wait_growth(strait, "orders", 1);
    println!("{after}: records arrive after {:.1?}", begun.elapsed());
}

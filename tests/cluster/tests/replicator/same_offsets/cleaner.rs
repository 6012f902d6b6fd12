//! The copies that fill the holes of a compacted topic are gone within minutes, although the target has Kafka's default settings and
//! nobody writes to the topic again.

use std::time::{Duration, Instant};

use strait_cluster_tests::bridge::{Bridge, FLOW};
use strait_cluster_tests::compacted::Compacted;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::{admin, reader};

use super::SAME;
use super::logs::{assert_equal, committed, wait_for_bounds};

const LIMIT: Duration = Duration::from_secs(300);
const MAX_LAG: &str = "max.compaction.lag.ms";
/// Each topic with its `max.compaction.lag.ms`, if it has one of its own.
const TOPICS: [(&str, Option<&str>); 2] = [("table", None), ("daily", Some("86400000"))];

#[test]
#[ignore = "waits minutes for the log cleaner of Apache Kafka"]
fn the_cleaner_removes_the_copies_within_minutes() {
    let bridge = Bridge::enter(&["log.cleaner.backoff.ms=100"]);
    for (topic, lag) in TOPICS {
        let compacted = Compacted { topic, codec: "none", keys: 2_000, age: Duration::from_secs(5 * 3_600) };
        compacted.fill(&bridge.east).expect("filled");
        compacted.wait_clean(&bridge.east).expect("clean");
        // The remote topic must not inherit the settings that have hastened the source's cleaner.
        let configs =
            Vec::from_iter([("cleanup.policy", "compact")].into_iter().chain(lag.map(|lag| (MAX_LAG, lag))));
        admin::configure(&bridge.east, topic, &configs).expect("configured");
    }
    let (begun, sides) = (Instant::now(), [&*bridge.east, &*bridge.west]);
    let mut strait = bridge.strait("cleaner", "table|daily", SAME);
    for (topic, _) in TOPICS {
        wait_for_bounds(&mut strait, sides, topic, wait::HANG);
        wait_for_copies(&mut strait, topic, true, wait::HANG);
        let (original, copy) = (committed(&bridge.east, topic).len(), committed(&bridge.west, topic).len());
        assert!(copy > original, "{topic} has {copy} records at the target and {original} at the source");
    }
    for (topic, _) in TOPICS {
        wait_for_copies(&mut strait, topic, false, LIMIT.saturating_sub(begun.elapsed()));
        assert_equal(&mut strait, sides, topic);
        let records = reader::count_written(&bridge.west, topic).expect("the copy");
        println!("{topic}: only its {records} records are left after {:.0?}", begun.elapsed());
    }
    for (topic, lag) in TOPICS {
        let former = lag.map_or(i64::MAX.to_string(), str::to_owned);
        let look = |_: &Strait| {
            let lag = admin::configs(&bridge.west, topic)?.remove(MAX_LAG).unwrap_or_default();
            Ok(if lag == former { Attempt::Done(()) } else { Attempt::NotYet(lag) })
        };
        strait.wait(&format!("{topic} has {MAX_LAG}={former} again"), wait::HANG, look).expect("restored");
    }
}

fn wait_for_copies(strait: &mut Strait, topic: &str, has_copies: bool, limit: Duration) {
    let look = |strait: &Strait| {
        let status = strait.partition(FLOW, topic, 0)?;
        let is_so = status["same_offsets"]["has_copies"] == has_copies;
        Ok(if is_so { Attempt::Done(()) } else { Attempt::NotYet(status.to_string()) })
    };
    strait.wait(&format!("has_copies of {topic} is {has_copies}"), limit, look).expect("the state");
}

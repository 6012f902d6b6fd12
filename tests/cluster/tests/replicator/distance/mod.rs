//! Copies between clusters that are far away.

// Both clusters behind delay lines.
mod delayed;
// Lost packets, a cut line and a firewall; only within `tests/lossy-line`.
mod lossy;

use std::time::Duration;

use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::copied::Pair;
use strait_cluster_tests::digest::Timestamps;
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::produce::Load;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::topic;
use strait_cluster_tests::wait::Attempt;

const LIMIT: Duration = Duration::from_secs(180);

/// The harness reaches both clusters without a delay.
struct Sites {
    east: Kafka,
    west: Kafka,
}

impl Sites {
    /// Creates a topic at the source.
    fn load(&self, topic: &str, partitions: i32, codec: &'static str) -> Load {
        topic::create(&self.east, topic, partitions, &[]).expect("a topic");
        Load { address: self.east.address(), topic: topic.to_owned(), partitions, codec, batch_bytes: 16_384 }
    }

    /// Waits until the copy of a topic has so many offsets more than now.
    fn wait_growth(&self, strait: &mut Strait, topic: &str, more: i64) {
        let span = || topic::span(&self.west, &format!("east.{topic}"));
        let wanted = span() + more;
        let look = |_: &Strait| match span() {
            offsets if offsets >= wanted => Ok(Attempt::Done(())),
            offsets => Ok(Attempt::NotYet(format!("{offsets} of {wanted} offsets"))),
        };
        strait.wait("the copy grows", LIMIT, look).expect("copying");
    }

    fn assert_copied(&self, strait: &mut Strait, topic: &str) {
        let remote = format!("east.{topic}");
        let pair = Pair { source: (&self.east, topic), target: (&self.west, &remote), flow: FLOW };
        pair.assert_copied(strait, Timestamps::Compared, LIMIT).expect("copied");
    }
}

//! Former leaders that have records which the next one has not. `STRAIT_LEADER_CHANGES` (1000) is the number of elections.

use std::thread;
use std::time::Duration;

use anyhow::{Result, ensure};
use strait_cluster_tests::mixed::MixedCluster;
use strait_cluster_tests::random::Random;
use strait_cluster_tests::settings;
use strait_wire::batch::Stamp;

use super::topic::{ALL, Topic, batch};
use super::{KAFKA, OTHER_KAFKA, OTHER_STRAIT, STRAIT, paused, writers};

pub(super) fn logs_are_equal_after_many_leaders(cluster: &MixedCluster) -> Result<()> {
    let brokers = [STRAIT, KAFKA, OTHER_STRAIT, OTHER_KAFKA];
    let topic =
        Topic::create(cluster, "divergence", &brokers, &["min.insync.replicas=2", "segment.ms=5000"])?;
    let (mut random, mut replicas) = (Random::announced("joined"), brokers);
    let acknowledged = writers::during(&topic, &brokers, &[1, ALL], || {
        for _ in 0..settings::number("STRAIT_LEADER_CHANGES", 1_000) {
            replicas.swap(0, usize::try_from(random.between(1, 3))?);
            topic.move_to(&replicas)?;
            // Most leaders are gone before all followers have found them.
            if random.between(0, 4) == 0 {
                topic.write(replicas[0], &batch("replicated", 1, Stamp::NONE)?)?;
            }
        }
        Ok(())
    })?;
    let log = topic.equal_logs()?;
    let [(written, lost), (by_leader, truncated)] =
        [ALL, 1].map(|acks| writers::count_lost(&acknowledged, acks, &log));
    let epoch = topic.state_at(STRAIT)?.leader_epoch;
    println!(
        "leader epoch {epoch}; lost: {lost} of {written} with acks=all, {truncated} of {by_leader} with acks=1"
    );
    ensure!(lost == 0 && written > 0 && truncated > 0);
    dump_is_clean(cluster, &topic, log.len())
}

/// Kafka's tool finds all batches of Strait's segments valid, and their offset indexes right.
fn dump_is_clean(cluster: &MixedCluster, topic: &Topic<'_>, batches: usize) -> Result<()> {
    let files = topic.segments(STRAIT)?.into_iter().flat_map(|log| [log.with_extension("index"), log]);
    let files = files.filter(|file| file.metadata().is_ok_and(|file| file.len() > 0));
    let files: Vec<_> = files.map(|file| file.display().to_string()).collect();
    let arguments = ["--index-sanity-check", "--files", &files.join(",")];
    let kafka = cluster.broker(KAFKA);
    let package = if kafka.release().version < "4.3" { "kafka.tools" } else { "org.apache.kafka.tools" };
    let dump = kafka.tool(&format!("{package}.DumpLogSegments"), &arguments)?;
    ensure!(dump.matches("isvalid: true").count() == batches && !dump.contains("invalid bytes"));
    Ok(())
}

pub(super) fn a_paused_leader_acknowledges_nothing_that_others_lack(cluster: &MixedCluster) -> Result<()> {
    let brokers = [STRAIT, KAFKA, OTHER_KAFKA];
    let topic = Topic::create(cluster, "paused", &brokers, &["min.insync.replicas=2"])?;
    let acknowledged = writers::during(&topic, &brokers, &[ALL], || {
        // Within its session, beyond it, and beyond the timeouts of requests.
        for seconds in [5, 12, 60] {
            topic.write(STRAIT, &batch("before", 1, Stamp::NONE)?)?;
            paused(cluster, STRAIT, || {
                thread::sleep(Duration::from_secs(seconds));
                topic.until("another broker leads", |state| seconds == 5 || state.leader_id != STRAIT)
            })?;
            topic.until("all are in sync", |state| state.isr_nodes.len() == brokers.len())?;
            topic.move_to(&brokers)?;
        }
        Ok(())
    })?;
    let (written, lost) = writers::count_lost(&acknowledged, ALL, &topic.equal_logs()?);
    println!("lost: {lost} of {written}");
    ensure!(lost == 0 && written > 0);
    Ok(())
}

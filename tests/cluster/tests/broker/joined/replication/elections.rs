//! Partitions whose leader or whole ISR is gone.

use anyhow::{Result, ensure};
use strait_cluster_tests::mixed::MixedCluster;
use strait_wire::batch::{ClosedBatch, Stamp};
use strait_wire::error_code::ErrorCode;

use super::topic::{ALL, Election, Topic, batch, until};
use super::{KAFKA, OTHER_KAFKA, OTHER_STRAIT, STRAIT, paused};

pub(super) fn a_leader_that_cannot_write_hands_over(cluster: &MixedCluster) -> Result<()> {
    let topic = Topic::create(cluster, "disk", &[OTHER_STRAIT, KAFKA], &["segment.bytes=1048576"])?;
    let (broker, large) = (cluster.broker(OTHER_STRAIT), batch(&"v".repeat(600_000), 1, Stamp::NONE)?);
    topic.write(OTHER_STRAIT, &large)?;
    // The next segment can't be created.
    std::fs::remove_dir_all(topic.folder(OTHER_STRAIT)?)?;
    ensure!(topic.produce(OTHER_STRAIT, ALL, &large)?.error_code == ErrorCode::KAFKA_STORAGE_ERROR.0);
    ensure!(topic.write(KAFKA, &large)? == 1);
    until("the broker exits", || broker.log(), |log| log.contains("failed to write to a log"))?;
    broker.restart()?;
    ensure!(topic.equal_logs()?.len() == 2);
    Ok(())
}

pub(super) fn only_a_replica_that_stopped_cleanly_stays_eligible(cluster: &MixedCluster) -> Result<()> {
    if cluster.broker(KAFKA).release().version < "4.1" {
        println!("left out: eligible leader replicas are off in Kafka 4.0");
        return Ok(());
    }
    let topic = Topic::create(cluster, "eligible", &[STRAIT, OTHER_STRAIT], &["min.insync.replicas=2"])?;
    topic.write(STRAIT, &batch("kept", 1, Stamp::NONE)?)?;
    cluster.broker(OTHER_STRAIT).stop()?;
    cluster.broker(STRAIT).kill()?;
    // As after a power loss.
    topic.segments(STRAIT)?.iter().try_for_each(|segment| std::fs::write(segment, []))?;
    topic.until("both are eligible", |state| state.eligible_leader_replicas.iter().flatten().count() == 2)?;
    cluster.broker(STRAIT).restart()?;
    topic.until("the killed one is not", |state| {
        state.leader_id == -1 && state.eligible_leader_replicas == Some(vec![OTHER_STRAIT])
    })?;
    cluster.broker(OTHER_STRAIT).restart()?;
    topic.until("the other one leads", |state| state.leader_id == OTHER_STRAIT)?;
    ensure!(topic.equal_logs()?.len() == 1);
    Ok(())
}

pub(super) fn records_are_lost_only_by_an_unclean_election(cluster: &MixedCluster) -> Result<()> {
    for replicas @ [last, behind] in [[STRAIT, KAFKA], [KAFKA, STRAIT]] {
        let topic = Topic::create(cluster, "unclean", &replicas, &["min.insync.replicas=1"])?;
        let (kept, lost) = (batch("kept", 3, Stamp::NONE)?, batch("lost", 1, Stamp::NONE)?);
        without_isr(cluster, &topic, replicas, [&kept, &kept], || Ok(()))?;
        ensure!(topic.equal_logs()?.len() == 2, "records were lost without an unclean election");
        without_isr(cluster, &topic, replicas, [&kept, &lost], || {
            let elected = || topic.elect(Election::Unclean).and_then(|()| topic.state_at(OTHER_KAFKA));
            until("an unclean election", elected, |state| state.leader_id == behind)?;
            topic.write(behind, &kept).map(drop)
        })?;
        let log = topic.equal_logs()?;
        ensure!(log.len() >= 3 && log.iter().all(|batch| batch.payload() == kept.payload()));
        let tells = |line: &str| line.contains("below its high watermark") && line.contains(&topic.name);
        ensure!(last != STRAIT || cluster.broker(last).log()?.lines().any(tells), "the loss was not logged");
    }
    Ok(())
}

/// Runs `meanwhile` while only a replica is alive that lacks the second batch. Its last fetch may have brought the first.
fn without_isr(
    cluster: &MixedCluster,
    topic: &Topic<'_>,
    [last, behind]: [i32; 2],
    batches: [&ClosedBatch; 2],
    meanwhile: impl FnOnce() -> Result<()>,
) -> Result<()> {
    paused(cluster, behind, || {
        batches.iter().try_for_each(|batch| topic.write(last, batch).map(drop))?;
        cluster.broker(last).signal("STOP")
    })?;
    paused(cluster, last, || {
        until("no leader", || topic.state_at(behind), |state| state.leader_id == -1)?;
        meanwhile()
    })
}

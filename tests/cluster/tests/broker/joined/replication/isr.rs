//! Followers that fall behind a leader of Strait.

use anyhow::{Result, ensure};
use strait_cluster_tests::mixed::MixedCluster;
use strait_wire::batch::Stamp;
use strait_wire::error_code::ErrorCode;

use super::topic::{ALL, Topic, batch, until};
use super::{KAFKA, OTHER_STRAIT, STRAIT, paused};

pub(super) fn the_isr_shrinks_and_grows(cluster: &MixedCluster) -> Result<()> {
    let topic = Topic::create(cluster, "isr", &[STRAIT, KAFKA, OTHER_STRAIT], &["min.insync.replicas=2"])?;
    let record = batch("record", 1, Stamp::NONE)?;
    topic.write(STRAIT, &record)?;
    let elsewhere = topic.produce(OTHER_STRAIT, ALL, &record)?;
    ensure!(
        (ErrorCode(elsewhere.error_code), elsewhere.current_leader.leader_id)
            == (ErrorCode::NOT_LEADER_OR_FOLLOWER, STRAIT)
    );
    paused(cluster, KAFKA, || {
        topic.write(STRAIT, &record)?;
        topic.until("the follower left", |state| state.isr_nodes == [STRAIT, OTHER_STRAIT])?;
        paused(cluster, OTHER_STRAIT, || {
            ensure!(topic.produce(STRAIT, 1, &record)?.base_offset == 2);
            until("the leader is alone", || topic.state_at(STRAIT), |state| state.isr_nodes == [STRAIT])?;
            ensure!(topic.produce(STRAIT, 1, &record)?.base_offset == 3);
            ensure!(topic.produce(STRAIT, ALL, &record)?.error_code == ErrorCode::NOT_ENOUGH_REPLICAS.0);
            let read = topic.fetch(STRAIT, 2)?;
            ensure!(
                (read.error_code, read.high_watermark, read.records.unwrap_or_default().len()) == (0, 2, 0)
            );
            Ok(())
        })
    })?;
    ensure!(topic.equal_logs()?.len() == 4);
    until("all is readable", || topic.fetch(STRAIT, 2), |read| read.high_watermark == 4)?;
    let log = cluster.broker(STRAIT).log()?;
    let is_shrunk = log.lines().any(|line| line.contains("ISR shrunk") && line.contains(&topic.name));
    ensure!(is_shrunk, "the leader left it to the controller");
    Ok(())
}

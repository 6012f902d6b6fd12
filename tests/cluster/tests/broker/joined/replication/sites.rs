//! Each node is a site of its own, within `tests/lossy-line`. Writers are beside their brokers, so they stay with a site that is cut off.

use anyhow::{Result, ensure};
use serde_json::json;
use strait_cluster_tests::lossy_line::LossyLine;
use strait_cluster_tests::mixed::MixedCluster;
use strait_wire::batch::Stamp;

use super::topic::{ALL, Topic, batch};
use super::{KAFKA, OTHER_KAFKA, OTHER_STRAIT, STRAIT, racks, writers};

const ROUND_TRIP_MS: u64 = 30;

pub(super) fn the_larger_part_continues(cluster: &MixedCluster) -> Result<()> {
    let Some(line) = LossyLine::around() else {
        println!("left out: it runs within tests/lossy-line");
        return Ok(());
    };
    line.set(&json!({ "round_trip_ms": ROUND_TRIP_MS }))?;
    racks::consumers_read_the_replica_of_their_rack(cluster)?;
    for brokers in [[STRAIT, KAFKA, OTHER_KAFKA], [KAFKA, STRAIT, OTHER_STRAIT]] {
        let topic = Topic::create(cluster, "sites", &brokers, &["min.insync.replicas=2"])?;
        let acknowledged = writers::during(&topic, &brokers, &[ALL], || {
            topic.write(brokers[0], &batch("before", 1, Stamp::NONE)?)?;
            line.set(
                &json!({ "round_trip_ms": ROUND_TRIP_MS, "cut_off_pid": cluster.broker(brokers[0]).pid()? }),
            )?;
            topic.until("another site leads", |state| state.leader_id == brokers[1])?;
            (0..100)
                .try_for_each(|_| topic.write(brokers[1], &batch("meanwhile", 1, Stamp::NONE)?).map(drop))?;
            ensure!(topic.state_at(brokers[0])?.leader_id == brokers[0], "the site is not cut off");
            line.set(&json!({ "round_trip_ms": ROUND_TRIP_MS }))?;
            topic.until("all are in sync", |state| state.isr_nodes.len() == brokers.len()).map(drop)
        })?;
        let (written, lost) = writers::count_lost(&acknowledged, ALL, &topic.equal_logs()?);
        println!("broker {} cut off: {lost} of {written} lost", brokers[0]);
        ensure!(lost == 0 && written > 0);
    }
    Ok(())
}

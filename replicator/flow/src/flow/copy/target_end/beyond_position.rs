//! What a flow that does not run has copied after its last stored position.

use strait_client::Cluster;
use strait_replicator_core::copy::{Beyond, EndQuestion, Identities, Identity, Position, beyond};

use super::reader::{EndReader, EndRequest};
use crate::flow::assignment::End;
use crate::partition_reader::PartitionReader;

/// How many records `producer` has written to a remote partition after `position`, which has that producer's sequence.
pub async fn records_beyond(
    target: &Cluster,
    (topic, partition): (String, i32),
    producer: Identity,
    position: &Position,
) -> Result<i64, Box<dyn std::error::Error + Send + Sync>> {
    let leader = PartitionReader::new(target.clone(), topic.clone(), partition).leader().await?;
    let leader = leader.ok_or_else(|| format!("{topic}-{partition} has no leader"))?;
    let reader = EndReader {
        connection: target.connection_to(leader.id).await?,
        identities: Identities::new(producer),
    };
    let request = EndRequest {
        index: 0,
        target: End { topic, topic_id: leader.topic_id, leader: leader.id, leader_epoch: -1 },
        partition,
        question: EndQuestion {
            generation: 0,
            from: position.target_offset,
            needs_sequences: true,
            needs_batches: false,
            needs_extent: false,
        },
    };
    let end = reader.read(&[request]).await?.pop().transpose()?;
    Ok(match end.map(|end| beyond(position, &end)) {
        Some(Beyond::Records(written)) => written.iter().map(|(_, records)| records).sum(),
        Some(Beyond::Truncated { .. }) | None => 0,
    })
}

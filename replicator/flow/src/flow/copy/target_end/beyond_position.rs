//! What a flow that does not run has copied after its last stored position.

use std::collections::BTreeMap;

use strait_client::{Cluster, TopicPartition};
use strait_replicator_core::copy::{Beyond, EndQuestion, Identities, Identity, Position, beyond};

use super::reader::{EndReader, EndRequest};
use crate::flow::assignment::End;

/// How many records `producer` has written to each remote partition after its position, which has that producer's sequence. The
/// results are in the order of the partitions.
pub async fn records_beyond(
    target: &Cluster,
    producer: Identity,
    partitions: &[(TopicPartition, Position)],
) -> Result<Vec<i64>, Box<dyn std::error::Error + Send + Sync>> {
    let topics = Vec::from_iter(partitions.iter().map(|((topic, _), _)| topic.clone()));
    let (metadata, mut by_leader) =
        (target.refresh(Some(&topics)).await?, BTreeMap::<i32, Vec<EndRequest>>::new());
    for (index, ((topic, partition), position)) in partitions.iter().enumerate() {
        let known = metadata.topics.get(topic);
        if let Some(code) = known.map(|known| known.error).filter(|code| code.is_authorization()) {
            return Err(format!("the broker returned {code} for {topic}-{partition}").into());
        }
        // The topic was created again with fewer partitions.
        if known.is_some_and(|known| known.error.is_ok() && !known.partitions.contains_key(partition)) {
            continue;
        }
        let (topic_id, leader) = known
            .filter(|known| known.error.is_ok())
            .and_then(|known| Some((known.id, known.partitions.get(partition)?.leader)))
            .filter(|(_, leader)| *leader >= 0)
            .ok_or_else(|| format!("{topic}-{partition} has no leader"))?;
        by_leader.entry(leader).or_default().push(EndRequest {
            index,
            target: End { topic: topic.clone(), topic_id, leader, leader_epoch: -1 },
            partition: *partition,
            question: EndQuestion {
                generation: 0,
                producer_serial: position.producer_serial,
                retires: false,
                from: position.target_offset,
                needs_sequences: true,
                needs_batches: false,
                needs_extent: false,
            },
        });
    }
    drop(metadata);
    let mut counts = vec![0; partitions.len()];
    for (leader, requests) in by_leader {
        let reader = EndReader {
            connection: target.connection_to(leader).await?,
            identities: Identities::new(producer),
        };
        let ends = reader.read(&requests).await?;
        for (EndRequest { index, .. }, end) in requests.into_iter().zip(ends) {
            counts[index] = match beyond(&partitions[index].1, &end?) {
                Beyond::Records(written) => written.iter().map(|(_, records)| records).sum(),
                Beyond::Truncated { .. } => 0,
            };
        }
    }
    Ok(counts)
}

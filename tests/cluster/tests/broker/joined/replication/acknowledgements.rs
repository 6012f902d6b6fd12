//! What a leader answers while a follower stands still. Kafka's brokers answer the same.

use anyhow::{Result, ensure};
use strait_cluster_tests::mixed::MixedCluster;
use strait_wire::batch::Stamp;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use strait_wire::message::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};
use strait_wire::message::produce::{ProduceRequest, ProduceResponse};

use super::paused;
use super::topic::{ALL, PRODUCE_VERSION, Topic, batch, until};
use crate::joined::partitions;

/// No request of these scenarios may time out.
const TIMEOUT_MS: i32 = 600_000;

fn codes(response: &ProduceResponse) -> Vec<ErrorCode> {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partition_responses);
    partitions.map(|partition| ErrorCode(partition.error_code)).collect()
}

/// The producer sends a sixth batch to the new leader before it retries the first five, as Kafka's Java producer can.
pub(super) fn a_former_leader_leaves_one_batch_in_doubt(cluster: &MixedCluster) -> Result<()> {
    let topic = Topic::create(cluster, "in-doubt", &[1, 2, 3], &[])?;
    let stamp =
        |base_sequence| Stamp { producer_id: 4_711, producer_epoch: 0, base_sequence, transactional: false };
    let batches = (0..=6).map(|sequence| batch("value", 1, stamp(sequence))).collect::<Result<Vec<_>>>()?;
    topic.write(1, &batches[0])?;
    let before = topic.stored_bytes(2)?;
    paused(cluster, 3, || {
        let request = |batch| ProduceRequest { timeout_ms: TIMEOUT_MS, ..topic.request(ALL, batch) };
        let mut wire = topic.connect(1)?;
        wire.tell_all(&batches[1..=5].iter().map(request).collect::<Vec<_>>(), PRODUCE_VERSION)?;
        until("broker 2 has fetched", || topic.stored_bytes(2), |bytes| *bytes != before)?;
        topic.move_to(&[2, 1, 3])?;
        for _ in 1..=5 {
            let codes = codes(&wire.answer::<ProduceRequest>(PRODUCE_VERSION)?);
            ensure!(codes == [ErrorCode::NOT_LEADER_OR_FOLLOWER], "{codes:?}");
        }
        Ok(())
    })?;
    let send_sixth = || Ok(ErrorCode(topic.produce(2, ALL, &batches[6])?.error_code));
    let sixth = until("broker 2 leads", send_sixth, |code| *code != ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
    ensure!(sixth == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER, "the new leader has all five: {sixth}");
    for (offset, batch) in (0..).zip(&batches).skip(1) {
        ensure!(topic.write(2, batch)? == offset, "the retry of batch {offset} has another offset");
    }
    ensure!(topic.equal_logs()?.len() == batches.len());
    Ok(())
}

/// One request has two partitions. The second is replicated and gets another leader while the first still waits.
pub(super) fn a_replicated_batch_stays_acknowledged(cluster: &MixedCluster) -> Result<()> {
    let (slow, quick) =
        (Topic::create(cluster, "slow", &[1, 3], &[])?, Topic::create(cluster, "quick", &[1, 2], &[])?);
    let batch = batch("value", 1, Stamp::NONE)?;
    slow.write(1, &batch).and_then(|_| quick.write(1, &batch))?;
    let mut request = ProduceRequest { timeout_ms: TIMEOUT_MS, ..slow.request(ALL, &batch) };
    request.topic_data.extend(quick.request(ALL, &batch).topic_data);
    let mut wire = slow.connect(1)?;
    paused(cluster, 3, || {
        wire.tell(&request, PRODUCE_VERSION)?;
        until("the second is replicated", || quick.fetch(1, 0), |fetched| fetched.high_watermark == 2)?;
        quick.move_to(&[2, 1])?;
        until("broker 1 follows", || quick.state_at(1), |state| state.leader_id == 2).map(drop)
    })?;
    let codes = codes(&wire.answer::<ProduceRequest>(PRODUCE_VERSION)?);
    ensure!(codes == [ErrorCode::NONE; 2], "{codes:?}");
    Ok(())
}

/// The coordinator keeps its groups, and the commit takes effect when the ISR has grown again.
pub(super) fn a_commit_below_the_minimum_isr_only_times_out(cluster: &MixedCluster) -> Result<()> {
    let topic = Topic::create(cluster, "committed", &[1], &[])?;
    partitions::create_with(cluster, "__consumer_offsets", 1, &[2, 1], &[("min.insync.replicas", "2")])?;
    let commit = |committed_offset| {
        let partitions = vec![OffsetCommitRequestPartition { committed_offset, ..Default::default() }];
        let topics =
            vec![OffsetCommitRequestTopic { name: topic.name.clone(), partitions, ..Default::default() }];
        let request = OffsetCommitRequest { group_id: "readers".to_owned(), topics, ..Default::default() };
        Ok(ErrorCode(topic.connect(1)?.ask(&request, 9)?.topics[0].partitions[0].error_code))
    };
    until("a commit succeeds", || commit(1), |code| *code == ErrorCode::NONE)?;
    cluster.broker(2).stop()?;
    partitions::wait_for(cluster.broker(1), "the ISR shrinks", &["__consumer_offsets"], |one| {
        one.isr_nodes == [1]
    })?;
    let code = commit(2)?;
    ensure!(code == ErrorCode::COORDINATOR_NOT_AVAILABLE, "{code}");
    partitions::reassign(cluster, &["__consumer_offsets"], |replicas| *replicas = vec![1, 3])?;
    let groups =
        vec![OffsetFetchRequestGroup { group_id: "readers".to_owned(), topics: None, ..Default::default() }];
    let request = OffsetFetchRequest { groups, ..Default::default() };
    let fetch = || {
        let topics = topic.connect(1)?.ask(&request, 9)?.groups.remove(0).topics;
        Ok(topics.first().map(|topic| topic.partitions[0].committed_offset))
    };
    until("the commit has taken effect", fetch, |offset| *offset == Some(2)).map(drop)
}

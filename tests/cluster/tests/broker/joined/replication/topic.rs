//! A topic of one partition on chosen brokers, asked without a client that would retry or look for the leader.

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use strait_cluster_tests::mixed::MixedCluster;
use strait_cluster_tests::segment;
use strait_cluster_tests::wait::{self, Attempt};
use strait_wire::batch::{BatchBuilder, ClosedBatch, Compression, Entry, Stamp, closed_batches};
use strait_wire::codec::Request;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use strait_wire::message::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use strait_wire::message::describe_topic_partitions::{
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponsePartition as State, TopicRequest,
};
use strait_wire::message::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use strait_wire::message::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use strait_wire::message::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, TopicProduceData,
};
use strait_wire::record_data::RecordData;

use super::OTHER_KAFKA;
use crate::wire::Wire;

pub(super) const PATIENCE: Duration = Duration::from_secs(90);
pub(super) const PRODUCE_VERSION: i16 = 11;
/// `acks=all`.
pub(super) const ALL: i16 = -1;

#[derive(Clone, Copy)]
pub(super) enum Election {
    Preferred = 0,
    Unclean = 1,
}

pub(super) struct Topic<'a> {
    cluster: &'a MixedCluster,
    pub(super) name: String,
}

/// So many records with this value.
pub(super) fn batch(value: &str, records: usize, stamp: Stamp) -> Result<ClosedBatch> {
    let now_ms = i64::try_from(UNIX_EPOCH.elapsed()?.as_millis())?;
    let (mut builder, value) = (BatchBuilder::new(Compression::None, now_ms), Bytes::from(value.to_owned()));
    (0..records).for_each(|_| builder.push(now_ms, None, Some(&value), &[]));
    Ok(builder.finish(stamp, 0)?)
}

/// Looks until what is seen is as wanted.
pub(super) fn until<T: std::fmt::Debug>(
    what: &str,
    look: impl Fn() -> Result<T>,
    is_wanted: impl Fn(&T) -> bool,
) -> Result<T> {
    wait::until(what, PATIENCE, || {
        look().map(|seen| {
            if is_wanted(&seen) {
                Attempt::Done(seen)
            } else {
                Attempt::NotYet(format!("{seen:?}").chars().take(500).collect())
            }
        })
    })
}

impl<'a> Topic<'a> {
    /// The first replica leads. Configs are `key=value`.
    pub(super) fn create(
        cluster: &'a MixedCluster,
        name: &str,
        replicas: &[i32],
        configs: &[&str],
    ) -> Result<Self> {
        let topic = Self { cluster, name: format!("{name}-{}", replicas[0]) };
        let configs = configs.iter().filter_map(|config| config.split_once('='));
        let configs = configs
            .map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
        let created = CreatableTopic {
            name: topic.name.clone(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![CreatableReplicaAssignment {
                partition_index: 0,
                broker_ids: replicas.to_vec(),
            }],
            configs: configs.collect(),
        };
        let response =
            topic.ask_controller(&CreateTopicsRequest { topics: vec![created], ..Default::default() }, 7)?;
        ensure!(response.topics[0].error_code == 0, "{response:?}");
        topic.move_to(replicas)?;
        Ok(topic)
    }

    pub(super) fn connect(&self, broker: i32) -> Result<Wire> {
        Wire::open(&self.cluster.broker(broker).address(), "replication")
    }

    pub(super) fn ask_controller<R: Request>(&self, request: &R, version: i16) -> Result<R::Response> {
        Wire::open(&self.cluster.controller_addresses(), "replication")?.ask(request, version)
    }

    /// Leader, ISR and ELR as a broker knows them.
    pub(super) fn state_at(&self, broker: i32) -> Result<State> {
        let topics = vec![TopicRequest { name: self.name.clone() }];
        let mut response =
            self.connect(broker)?.ask(&DescribeTopicPartitionsRequest { topics, ..Default::default() }, 0)?;
        response.topics[0].partitions.pop().context("the topic is unknown")
    }

    /// Waits for a state, at a broker that no scenario stops.
    pub(super) fn until(&self, what: &str, is_wanted: impl Fn(&State) -> bool) -> Result<State> {
        until(&format!("{}: {what}", self.name), || self.state_at(OTHER_KAFKA), is_wanted)
    }

    pub(super) fn elect(&self, election: Election) -> Result<()> {
        let topic_partitions = Some(vec![TopicPartitions { topic: self.name.clone(), partitions: vec![0] }]);
        let request =
            ElectLeadersRequest { election_type: election as i8, topic_partitions, ..Default::default() };
        self.ask_controller(&request, 2).map(drop)
    }

    /// Reassigns the partition, and waits until all replicas are in sync and the first one leads.
    pub(super) fn move_to(&self, replicas: &[i32]) -> Result<()> {
        let partitions =
            vec![ReassignablePartition { partition_index: 0, replicas: Some(replicas.to_vec()) }];
        let topics = vec![ReassignableTopic { name: self.name.clone(), partitions }];
        self.ask_controller(&AlterPartitionReassignmentsRequest { topics, ..Default::default() }, 0)?;
        let elected = || self.elect(Election::Preferred).and_then(|()| self.state_at(replicas[0]));
        until(&format!("{} is on {replicas:?}", self.name), elected, |state| {
            state.leader_id == replicas[0]
                && state.replica_nodes == replicas
                && state.isr_nodes.len() == replicas.len()
        })
        .map(drop)
    }

    pub(super) fn request(&self, acks: i16, batch: &ClosedBatch) -> ProduceRequest {
        let partition_data =
            vec![PartitionProduceData { index: 0, records: Some(RecordData::single(batch.bytes().clone())) }];
        let topic_data =
            vec![TopicProduceData { name: self.name.clone(), partition_data, ..Default::default() }];
        ProduceRequest { acks, timeout_ms: 20_000, topic_data, ..Default::default() }
    }

    pub(super) fn produce(
        &self,
        broker: i32,
        acks: i16,
        batch: &ClosedBatch,
    ) -> Result<PartitionProduceResponse> {
        let mut response = self.connect(broker)?.ask(&self.request(acks, batch), PRODUCE_VERSION)?;
        response.responses[0].partition_responses.pop().context("no partition")
    }

    /// Writes with `acks=all`, once the broker knows that it leads. Returns the offset.
    pub(super) fn write(&self, leader: i32, batch: &ClosedBatch) -> Result<i64> {
        let early = [ErrorCode::NOT_LEADER_OR_FOLLOWER.0, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.0];
        let answer = until(
            "a write",
            || self.produce(leader, ALL, batch),
            |answer| !early.contains(&answer.error_code),
        )?;
        ensure!(answer.error_code == 0, "{}: {}", self.name, ErrorCode(answer.error_code));
        Ok(answer.base_offset)
    }

    /// As a consumer of committed records.
    pub(super) fn fetch(&self, broker: i32, fetch_offset: i64) -> Result<PartitionData> {
        let partitions =
            vec![FetchPartition { fetch_offset, partition_max_bytes: 1 << 20, ..Default::default() }];
        let topics = vec![FetchTopic { topic: self.name.clone(), partitions, ..Default::default() }];
        let mut response = self
            .connect(broker)?
            .ask(&FetchRequest { topics, isolation_level: 1, ..Default::default() }, 12)?;
        response.responses[0].partitions.pop().context("no partition")
    }

    pub(super) fn folder(&self, broker: i32) -> Result<PathBuf> {
        Ok(self.cluster.broker(broker).folder()?.join("data").join(format!("{}-0", self.name)))
    }

    pub(super) fn segments(&self, broker: i32) -> Result<Vec<PathBuf>> {
        segment::segments(&self.folder(broker)?)
    }

    /// The contents of a replica's segments.
    pub(super) fn stored_bytes(&self, broker: i32) -> Result<Vec<u8>> {
        let mut bytes = self.segments(broker)?.iter().map(fs::read).collect::<Result<Vec<_>, _>>()?.concat();
        // An active segment can end with zeros for a while.
        bytes.truncate(bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1));
        Ok(bytes)
    }

    /// Waits until all replicas are in sync and their segments have the same bytes. Returns the batches.
    pub(super) fn equal_logs(&self) -> Result<Vec<ClosedBatch>> {
        let state =
            self.until("all are in sync", |state| state.isr_nodes.len() == state.replica_nodes.len())?;
        let read = |broker: &i32| {
            Ok(self.segments(*broker)?.iter().map(fs::read).collect::<Result<Vec<_>, _>>()?.concat())
        };
        let log = wait::until(&format!("the logs of {} are equal", self.name), PATIENCE, || {
            let mut logs = state.replica_nodes.iter().map(read).collect::<Result<Vec<Vec<u8>>>>()?;
            Ok(match logs.iter().all(|log| *log == logs[0]) {
                true => Attempt::Done(logs.remove(0)),
                false => {
                    Attempt::NotYet(format!("{:?} bytes", logs.iter().map(Vec::len).collect::<Vec<_>>()))
                }
            })
        })?;
        let entries = closed_batches(log.into()).map_while(Result::ok);
        Ok(entries
            .filter_map(|entry| if let Entry::Closed(batch) = entry { Some(batch) } else { None })
            .collect())
    }
}

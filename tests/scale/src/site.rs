//! One broker with the topics of a measurement, and what applications write, commit and read there.
//!
//! Partitions are numbered through all topics. Record number `n` goes to partition `n % partitions`, and has `n` as its key.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use strait_client::{
    ClientConfig, Cluster, CommittedOffset, CommittedOffsets, Connection, IsolationLevel, ListOffsetsAt,
    NewTopic,
};
use strait_wire::batch::{
    BatchBuilder, ClosedBatch, Compression, DecompressionLimit, Entry, Stamp, closed_batches, open,
};
use strait_wire::message::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use strait_wire::message::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use strait_wire::record_data::RecordData;

use crate::process::{Process, free_address};
use crate::wait;

const PARTITIONS_PER_TOPIC: u64 = 100;
const PARTITIONS_PER_GROUP: u64 = 10;
const TOPICS_PER_REQUEST: usize = 10;
const RECORDS_PER_REQUEST: u64 = 1_000;
const VALUE: Bytes = Bytes::from_static(&[b'v'; 200]);
/// The last version of Produce and Fetch that names topics.
const VERSION: i16 = 12;
const FETCH_BYTES: i32 = 16 << 20;
const STATE_TOPIC: &str = "__strait_state";

pub(crate) struct Site {
    pub(crate) address: String,
    partitions: u64,
    cluster: Cluster,
    connection: Connection,
    _process: Process,
}

impl Site {
    pub(crate) async fn start(executable: &Path, folder: &Path, name: &str, partitions: u32) -> Result<Self> {
        let (address, mut command) = (free_address()?, Command::new(executable));
        command.arg("broker").arg("--data").arg(folder.join(name)).args(["--listen", &address]);
        let process = Process::start(&mut command, &folder.join(format!("{name}.log")))?;
        let config = ClientConfig {
            bootstrap: vec![address.clone()],
            request_timeout: wait::LIMIT,
            ..ClientConfig::default()
        };
        let cluster = wait::until("the broker", async || Ok(Cluster::connect(config.clone()).await?)).await?;
        let id =
            *cluster.refresh(Some(&[])).await?.brokers.keys().next().context("the cluster has no broker")?;
        let connection = cluster.dedicated(id).await?;
        let partitions = u64::from(partitions) / PARTITIONS_PER_TOPIC * PARTITIONS_PER_TOPIC;
        Ok(Self { address, partitions, cluster, connection, _process: process })
    }

    pub(crate) fn partitions(&self) -> u64 {
        self.partitions
    }

    pub(crate) async fn create_topics(&self) -> Result<()> {
        let topics = Vec::from_iter(self.first_partitions().map(|first| NewTopic {
            name: place(first).0,
            partitions: PARTITIONS_PER_TOPIC as i32,
            replication_factor: 1,
            configs: BTreeMap::new(),
        }));
        for topics in topics.chunks(TOPICS_PER_REQUEST) {
            for (topic, created) in self.cluster.create_topics(topics.to_vec(), false).await? {
                created.with_context(|| format!("failed to create {topic}"))?;
            }
        }
        Ok(())
    }

    /// Writes the records with these numbers, each in a batch of its own.
    pub(crate) async fn write(&self, numbers: Range<u64>) -> Result<()> {
        let (now_ms, step) = (
            SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis() as i64,
            RECORDS_PER_REQUEST.min(self.partitions),
        );
        for first in numbers.clone().step_by(step as usize) {
            let mut topics = BTreeMap::<String, Vec<PartitionProduceData>>::new();
            for number in first..numbers.end.min(first + step) {
                let mut batch = BatchBuilder::new(Compression::None, now_ms);
                batch.push(now_ms, Some(&Bytes::copy_from_slice(&number.to_be_bytes())), Some(&VALUE), &[]);
                let records = Some(RecordData::single(batch.finish(Stamp::NONE, 0)?.bytes().clone()));
                let (topic, index) = place(number % self.partitions);
                topics.entry(topic).or_default().push(PartitionProduceData { index, records });
            }
            let topic_data = topics.into_iter().map(|(name, partition_data)| TopicProduceData {
                name,
                partition_data,
                ..TopicProduceData::default()
            });
            let request = ProduceRequest {
                acks: -1,
                timeout_ms: i32::MAX,
                topic_data: topic_data.collect(),
                ..ProduceRequest::default()
            };
            for topic in self.connection.call_at(&request, VERSION).await?.responses {
                ensure!(
                    topic.partition_responses.iter().all(|partition| partition.error_code == 0),
                    "a write was refused: {topic:?}"
                );
            }
        }
        Ok(())
    }

    /// Fails unless the partitions hold exactly the first `count` records, each once and in order.
    pub(crate) async fn check_records(&self, count: u64) -> Result<()> {
        for first in self.first_partitions() {
            let fetched = self.fetch(&place(first).0, 0..PARTITIONS_PER_TOPIC as i32, 0).await?;
            ensure!(
                fetched.len() as u64 == PARTITIONS_PER_TOPIC,
                "partitions of {} are missing",
                place(first).0
            );
            for data in fetched {
                let (partition, end) =
                    (first + data.partition_index.unsigned_abs() as u64, data.high_watermark);
                let batches = batches_of(data)?;
                ensure!(
                    batches.last().map_or(0, |last| last.header().next_offset()) == end,
                    "{:?} was read only in part",
                    place(partition)
                );
                let mut found = Vec::new();
                for batch in batches.iter().filter(|batch| !batch.header().attributes.is_control()) {
                    for record in open(batch, DecompressionLimit(FETCH_BYTES as usize))? {
                        ensure!(record.value == Some(VALUE), "a value of {:?} has changed", place(partition));
                        found.push(u64::from_be_bytes(record.key.as_deref().unwrap_or_default().try_into()?));
                    }
                }
                let expected = Vec::from_iter((partition..count).step_by(self.partitions as usize));
                ensure!(
                    found == expected,
                    "{:?} has the records {found:?} instead of {expected:?}",
                    place(partition)
                );
            }
        }
        Ok(())
    }

    /// Commits the same offset for every partition of every group.
    pub(crate) async fn commit(&self, offset: i64) -> Result<()> {
        for (group, committed) in self.cluster.commit_offsets(&self.group_offsets(offset)).await? {
            ensure!(committed?.iter().all(|(_, result)| result.is_ok()), "a commit of {group} was refused");
        }
        Ok(())
    }

    /// Fails unless every group has this offset in each of its partitions.
    pub(crate) async fn check_groups(&self, offset: i64) -> Result<()> {
        let expected = self.group_offsets(offset);
        let only_offsets = |group: &CommittedOffsets| {
            Vec::from_iter(group.iter().flat_map(|(topic, partitions)| {
                partitions.iter().map(move |(index, at)| (topic.clone(), *index, at.offset))
            }))
        };
        let found = self.cluster.committed_offsets(&Vec::from_iter(expected.keys().cloned())).await?;
        ensure!(found.len() == expected.len(), "some groups were not answered");
        for (group, found) in found {
            let found = only_offsets(&found?);
            ensure!(found == only_offsets(&expected[&group]), "{group} has {found:?} instead of {offset}");
        }
        Ok(())
    }

    pub(crate) async fn state_topic_end(&self) -> Result<i64> {
        let places = [(STATE_TOPIC.to_owned(), 0)];
        let ends = self
            .cluster
            .list_offsets(&places, ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted)
            .await?;
        Ok(ends.into_iter().next().context("the state topic has no end")?.1?.offset)
    }

    /// The size of the state topic's batches between two offsets.
    pub(crate) async fn state_topic_bytes(&self, mut offsets: Range<i64>) -> Result<usize> {
        let mut bytes = 0;
        while !offsets.is_empty() {
            let data = self
                .fetch(STATE_TOPIC, 0..1, offsets.start)
                .await?
                .pop()
                .context("the state topic is missing")?;
            let batches = batches_of(data)?;
            offsets.start = batches.last().context("the state topic ends early")?.header().next_offset();
            bytes += batches
                .iter()
                .filter(|batch| batch.header().next_offset() <= offsets.end)
                .map(ClosedBatch::size)
                .sum::<usize>();
        }
        Ok(bytes)
    }

    async fn fetch(&self, topic: &str, indexes: Range<i32>, fetch_offset: i64) -> Result<Vec<PartitionData>> {
        let partitions = indexes.map(|partition| FetchPartition {
            partition,
            fetch_offset,
            partition_max_bytes: FETCH_BYTES,
            ..FetchPartition::default()
        });
        let topics = vec![FetchTopic {
            topic: topic.to_owned(),
            partitions: partitions.collect(),
            ..FetchTopic::default()
        }];
        let request =
            FetchRequest { max_bytes: FETCH_BYTES, session_epoch: -1, topics, ..FetchRequest::default() };
        let response = self.connection.call_at(&request, VERSION).await?;
        let partitions = Vec::from_iter(response.responses.into_iter().flat_map(|topic| topic.partitions));
        ensure!(
            partitions.iter().all(|partition| partition.error_code == 0),
            "a fetch of {topic} was refused"
        );
        Ok(partitions)
    }

    /// The number of each topic's first partition.
    fn first_partitions(&self) -> impl Iterator<Item = u64> {
        (0..self.partitions).step_by(PARTITIONS_PER_TOPIC as usize)
    }

    fn group_offsets(&self, offset: i64) -> BTreeMap<String, CommittedOffsets> {
        let mut groups = BTreeMap::<String, CommittedOffsets>::new();
        for partition in 0..self.partitions {
            let (group, (topic, index)) =
                (format!("group-{}", partition / PARTITIONS_PER_GROUP), place(partition));
            let committed = CommittedOffset { offset, leader_epoch: -1, metadata: String::new() };
            groups.entry(group).or_default().entry(topic).or_default().insert(index, committed);
        }
        groups
    }
}

fn place(partition: u64) -> (String, i32) {
    (format!("orders-{}", partition / PARTITIONS_PER_TOPIC), (partition % PARTITIONS_PER_TOPIC) as i32)
}

fn batches_of(data: PartitionData) -> Result<Vec<ClosedBatch>> {
    let mut batches = Vec::new();
    for entry in closed_batches(data.records.unwrap_or_default().into_bytes()) {
        if let Entry::Closed(batch) = entry? {
            batches.push(batch);
        }
    }
    Ok(batches)
}

//! Reads a source topic and its remote topic for a [`Census`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use strait_client::{Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::existing_copy::{Census, CensusRules, RemoteRecords, Resemblance};
use strait_replicator_core::mirror_maker::Alignment;
use strait_wire::batch::Record;

use super::verdict::{Progress, Uncompared};
use crate::flow::copy_end::{CopySearch, RemoteLog};
use crate::flow::mm2::take_over::{TakeOver, TakeOverError};
use crate::flow::provenance::WritersBeside;
use crate::partition_reader::{Leader, OpenBatch, PartitionError, PartitionReader};

/// The limits of one comparison, which then needs about 150 MB.
const MAX_REMOTE_OFFSETS: i64 = 2_000_000;
const MAX_SOURCE_RECORDS: u64 = 3_000_000;
/// The oldest timestamp of a window is looked for among this many of its first records.
const SAMPLED_RECORDS: u64 = 100_000;

/// The records of a source partition that are compared.
#[derive(Clone, Copy, Debug)]
pub(super) struct Window {
    pub(super) from: i64,
    /// Their oldest timestamp, if there are any.
    since: Option<i64>,
}

struct Log {
    reader: PartitionReader,
    leader: Leader,
    offsets: Range<i64>,
    /// The end including open transactions.
    written: i64,
    /// Reads the records between the end of `offsets` and `written`, if they count.
    behind_open_transaction: Option<PartitionReader>,
}

/// All partitions of a topic, as they were at one moment.
struct Logs {
    cluster: Cluster,
    topic: String,
    partitions: BTreeMap<i32, Log>,
}

pub(super) struct Topics {
    source: Logs,
    remote: Logs,
}

impl Topics {
    pub(super) async fn list(
        take_over: &TakeOver,
        (topic, remote_topic): (&str, &str),
        partitions: &BTreeSet<i32>,
        writers: &WritersBeside,
    ) -> Result<Self, TakeOverError> {
        let rules = take_over.flow.record_rules(topic);
        let all_flows = Arc::new(&*writers.at_target | &writers.own);
        let of_copies = |reader: PartitionReader| match partitions.contains(&reader.partition) {
            true => reader.without_schema_ids(&rules).without(writers.at_target.clone()),
            false => reader.without_schema_ids(&rules).without(all_flows.clone()),
        };
        // The target comes first, so that the source has the original of every copy.
        let remote =
            Logs::list(&take_over.target, remote_topic, IsolationLevel::ReadCommitted, of_copies).await?;
        let of_originals = |reader: PartitionReader| {
            reader.with_record_rules(rules.clone()).without(writers.at_source.clone())
        };
        let mut source =
            Logs::list(&take_over.source, topic, take_over.flow.isolation.into(), &of_originals).await?;
        // Unless it was told otherwise, the former replicator has not waited for the end of a transaction.
        for (partition, log) in &mut source.partitions {
            let reader = PartitionReader::new(take_over.source.clone(), topic.to_owned(), *partition);
            log.behind_open_transaction = Some(of_originals(reader));
        }
        Ok(Self { source, remote })
    }

    /// Whether nothing was ever written to the remote topic.
    pub(super) fn is_remote_empty(&self) -> bool {
        self.remote.partitions.values().all(|log| log.written == 0)
    }

    /// The offset at which an open transaction begins in a remote partition.
    pub(super) fn open_transaction(&self, partition: i32) -> Option<i64> {
        let log = self.remote.partitions.get(&partition)?;
        (log.offsets.end < log.written).then_some(log.offsets.end)
    }

    pub(super) async fn newest_remote_timestamp(&self) -> Result<Option<i64>, PartitionError> {
        let mut newest = None;
        for log in self.remote.partitions.values().filter(|log| !log.offsets.is_empty()) {
            let last = log.reader.batch_at(&log.leader, log.offsets.end - 1).await?;
            newest = newest.max(last.and_then(|batch| Some(batch.records.last()?.timestamp)));
        }
        Ok(newest)
    }

    /// The newest timestamp that a deleted remote record may have had. `retained_since` applies to a partition that has none left.
    pub(super) async fn expired_until(&self, retained_since: i64) -> Result<Option<i64>, PartitionError> {
        let mut until = None;
        for log in self.remote.partitions.values().filter(|log| log.offsets.start > 0) {
            let mut first = retained_since;
            let take = |record: Record| {
                first = record.timestamp;
                false
            };
            let reader = log.reader.clone().without(Arc::default());
            reader.read_until(&log.leader, log.offsets.clone(), take).await?;
            until = until.max(Some(first));
        }
        Ok(until)
    }

    /// What is known about a partition before its records are compared.
    pub(super) async fn progress(
        &self,
        partition: i32,
        committed: Option<i64>,
        newest_remote_timestamp: Option<i64>,
        skips_history: bool,
    ) -> Result<Progress, PartitionError> {
        let log = self.source.log(partition)?;
        // An offset beyond the end belongs to an earlier topic of this name.
        let committed = committed.filter(|offset| *offset <= log.written);
        let presumed_end = match (committed, newest_remote_timestamp) {
            (Some(offset), _) => offset,
            (None, Some(time)) if time >= 0 => log.reader.offset(ListOffsetsAt::Timestamp(time)).await?,
            (None, _) => -1,
        };
        Ok(Progress {
            log: log.offsets.clone(),
            committed,
            presumed_end: if presumed_end < 0 { log.offsets.end } else { presumed_end },
            target_offset: self.remote.partitions.get(&partition).map_or(0, |log| log.offsets.end),
            skips_history,
        })
    }

    /// The records from an offset on, unless their copies would have to be looked for among too many remote records.
    pub(super) async fn window(&self, partition: i32, from: i64) -> Result<Option<Window>, TakeOverError> {
        let (mut since, mut count) = (None::<i64>, 0);
        let take = |batch: OpenBatch| {
            count += batch.records.len() as u64;
            // A replicator gives a new timestamp to a record that has none.
            let times = batch.records.iter().map(|record| record.timestamp).filter(|time| *time > 0);
            since = times.chain(since).min();
            count < SAMPLED_RECORDS
        };
        self.source.log(partition)?.read(from, take).await?;
        let starts = self.remote.since(since).await?;
        let offsets: i64 = starts.iter().map(|(log, start)| log.offsets.end - start).sum();
        Ok((offsets <= MAX_REMOTE_OFFSETS).then_some(Window { from, since }))
    }

    pub(super) async fn census(
        &self,
        windows: &BTreeMap<i32, Window>,
        rules: CensusRules,
    ) -> Result<Result<Census, Uncompared>, TakeOverError> {
        let since = windows.values().filter_map(|window| window.since).min();
        let (mut remote, mut has_append_time) = (RemoteRecords::default(), false);
        for (log, start) in self.remote.since(since).await? {
            let take = |batch: OpenBatch| {
                batch.records.iter().for_each(|record| remote.push(log.reader.partition, record));
                has_append_time |= batch.has_append_time && !batch.records.is_empty();
                !has_append_time
            };
            log.read(start, take).await?;
            if has_append_time {
                return Ok(Err(Uncompared::OtherTimestamps));
            }
        }
        let mut census = Census::new(remote, CensusRules { since: since.unwrap_or(i64::MAX), ..rules });
        let mut count = 0;
        for (log, start) in self.source.since(since).await? {
            let partition = log.reader.partition;
            let from = windows.get(&partition).map(|window| window.from);
            let take = |batch: OpenBatch| {
                count += batch.records.len() as u64;
                count <= MAX_SOURCE_RECORDS
                    && batch.records.iter().all(|record| census.push(partition, record, from))
            };
            log.read(from.map_or(start, |from| from.min(start)), take).await?;
            if count > MAX_SOURCE_RECORDS {
                return Ok(Err(Uncompared::TooManyRecords));
            }
        }
        Ok(Ok(census))
    }

    /// Whether the remote partition looks like a copy whose records were changed on their way.
    pub(super) async fn resemblance(&self, partition: i32) -> Result<Option<Resemblance>, PartitionError> {
        let Some(Log { reader: target, .. }) = self.remote.partitions.get(&partition) else {
            return Ok(None);
        };
        let (source, remote) = (&self.source.log(partition)?.reader, RemoteLog::read(target).await?);
        // Some workers of uReplicator replace timestamps, so equal records at other times count even if the topic keeps its name.
        CopySearch { source, target, remote: &remote, most_records: SAMPLED_RECORDS }.resemblance(false).await
    }

    /// The source offset after the last records of the remote partition, if those are a run of its source partition's records.
    pub(super) async fn ordered_copy_end(
        &self,
        partition: i32,
        committed: i64,
    ) -> Result<Option<i64>, PartitionError> {
        let Some(Log { reader: target, .. }) = self.remote.partitions.get(&partition) else {
            return Ok(None);
        };
        let remote = RemoteLog::read(target).await?;
        if !remote.has_records() {
            return Ok(None);
        }
        let source = &self.source.log(partition)?.reader;
        let search = CopySearch { source, target, remote: &remote, most_records: MAX_SOURCE_RECORDS };
        Ok(match search.align((committed > 0).then_some(committed - 1)).await? {
            Alignment::At(first) | Alignment::Ambiguous { first, .. } => Some(first),
            Alignment::NotFound => None,
        })
    }

    /// The number of remote partitions, if some of those that the source lacks have records.
    pub(super) fn wider_copy(&self) -> Option<usize> {
        let is_extra = |(index, log): (&i32, &Log)| {
            !log.offsets.is_empty() && !self.source.partitions.contains_key(index)
        };
        self.remote.partitions.iter().any(is_extra).then_some(self.remote.partitions.len())
    }
}

impl Logs {
    /// A topic that does not exist has no partitions.
    async fn list(
        cluster: &Cluster,
        topic: &str,
        isolation: IsolationLevel,
        configure: impl Fn(PartitionReader) -> PartitionReader,
    ) -> Result<Self, TakeOverError> {
        let reader = |partition| {
            configure(PartitionReader::new(cluster.clone(), topic.to_owned(), partition))
                .with_isolation(isolation)
        };
        let mut logs =
            Self { cluster: cluster.clone(), topic: topic.to_owned(), partitions: BTreeMap::new() };
        for (partition, leader) in reader(0).led().await? {
            let reader = reader(partition);
            let leader = leader.ok_or_else(|| reader.no_leader())?;
            logs.partitions.insert(
                partition,
                Log { reader, leader, offsets: 0..0, written: 0, behind_open_transaction: None },
            );
        }
        let written = logs.offsets(ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted).await?;
        let starts = logs.offsets(ListOffsetsAt::Earliest, IsolationLevel::ReadUncommitted).await?;
        let ends = match isolation {
            IsolationLevel::ReadCommitted => logs.offsets(ListOffsetsAt::Latest, isolation).await?,
            IsolationLevel::ReadUncommitted => written.clone(),
        };
        for (index, log) in logs.partitions.values_mut().enumerate() {
            (log.offsets, log.written) = (starts[index]..ends[index], written[index]);
        }
        Ok(logs)
    }

    fn log(&self, partition: i32) -> Result<&Log, PartitionError> {
        let missing = || PartitionError::NoLeader { topic: self.topic.clone(), partition };
        self.partitions.get(&partition).ok_or_else(missing)
    }

    /// One offset for each partition, in their order.
    async fn offsets(&self, at: ListOffsetsAt, isolation: IsolationLevel) -> Result<Vec<i64>, TakeOverError> {
        if self.partitions.is_empty() {
            return Ok(Vec::new());
        }
        let places = Vec::from_iter(self.partitions.keys().map(|partition| (self.topic.clone(), *partition)));
        let mut listed = BTreeMap::from_iter(self.cluster.list_offsets(&places, at, isolation).await?);
        let offsets = places.into_iter().map(|place| match (listed.remove(&place), place) {
            (Some(Ok(found)), _) => Ok(found.offset),
            (Some(Err(error)), (topic, partition)) => {
                Err(PartitionError::Refused { topic, partition, code: error.code }.into())
            }
            (None, (topic, partition)) => Err(PartitionError::NoLeader { topic, partition }.into()),
        });
        offsets.collect()
    }

    /// Each partition with the offset of its first record at or after a time, or else with its end.
    async fn since(&self, time: Option<i64>) -> Result<Vec<(&Log, i64)>, TakeOverError> {
        let starts = match time {
            Some(time) => {
                self.offsets(ListOffsetsAt::Timestamp(time), IsolationLevel::ReadUncommitted).await?
            }
            None => vec![-1; self.partitions.len()],
        };
        let within =
            |log: &Log, start: i64| if start < 0 { log.offsets.end } else { start.min(log.offsets.end) };
        Ok(self.partitions.values().zip(starts).map(|(log, start)| (log, within(log, start))).collect())
    }
}

impl Log {
    /// Gives the records from an offset up to the listed end, while `take` returns true.
    async fn read(&self, from: i64, mut take: impl FnMut(OpenBatch) -> bool) -> Result<(), TakeOverError> {
        let mut offset = from;
        loop {
            let (reader, wanted) = match &self.behind_open_transaction {
                _ if offset < self.offsets.end => (&self.reader, offset..self.offsets.end),
                Some(reader) if offset < self.written => (reader, offset..self.written),
                _ => return Ok(()),
            };
            for mut batch in reader.batches(&self.leader, offset).await? {
                offset = offset.max(batch.next_offset).min(wanted.end);
                batch.records.retain(|record| wanted.contains(&record.offset));
                if !take(batch) {
                    return Ok(());
                }
            }
            if offset == wanted.start {
                let PartitionReader { topic, partition, .. } = &self.reader;
                let reason =
                    format!("{topic}-{partition} returned no records at offset {offset}, before its end");
                return Err(TakeOverError::Partition { reason, is_unauthorized: false });
            }
        }
    }
}

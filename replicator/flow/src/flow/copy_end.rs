//! The end of a copy among the records of the source: only what the target holds proves how far a partition was copied.

// The comparison of both partitions record by record.
mod overlap;

use std::collections::VecDeque;

use strait_client::ListOffsetsAt;
use strait_replicator_core::existing_copy::{Resemblance, Sample};
use strait_replicator_core::matching::{Fingerprint, Likeness, Timestamps};
use strait_replicator_core::mirror_maker::{Aligner, Alignment};
use strait_wire::batch::Record;

use crate::partition_reader::{Leader, PartitionError, PartitionReader};

/// Records at the copy's end that are looked for at the source.
const TAIL: usize = 32;
/// Offsets at the copy's end that are read for them at first: markers and records of aborted transactions are between.
const TAIL_OFFSETS: i64 = 256;
/// By so much more is read where they held too few records.
const WIDER: i64 = 8;
/// Offsets of the source before the place that is known, for records that are read with holes between.
const BEFORE: i64 = 4_096;
/// Parts of a remote partition of which the first records are looked for at the source.
const SAMPLES: i64 = 4;

/// What a remote partition holds, as far as it is committed.
#[derive(Clone, Debug, Default)]
pub(super) struct RemoteLog {
    /// Nothing of before is there any more.
    begin: i64,
    /// Where an open transaction begins, or the log ends: zero where nothing was ever written.
    pub(super) end: i64,
    /// Whether a transaction was open: it is unknown yet whether it was copied what is behind the end.
    pub(super) is_open: bool,
    /// Its last records, the oldest first.
    tail: Vec<Record>,
    /// Its records may have another time than those of the source, as where the target stamps its own.
    has_other_times: bool,
}

impl RemoteLog {
    /// Reads the end of a partition; one that is not there is empty.
    pub(super) async fn read(target: &PartitionReader) -> Result<Self, PartitionError> {
        let Some(leader) = target.leader().await? else { return Ok(Self::default()) };
        // Of what is written from now on nothing is waited for.
        let written = target.uncommitted_end().await?;
        let end = target.offset(ListOffsetsAt::Latest).await?;
        let begin = target.offset(ListOffsetsAt::Earliest).await?;
        let (mut tail, mut looked_at) = (Vec::new(), 0);
        while tail.len() < TAIL && looked_at < end - begin {
            looked_at = TAIL_OFFSETS.max(looked_at.saturating_mul(WIDER));
            tail = last_records(target, &leader, begin.max(end.saturating_sub(looked_at))).await?;
        }
        let last = if begin < end { target.batch_at(&leader, end - 1).await? } else { None };
        let has_other_times = last.is_some_and(|batch| batch.has_append_time);
        Ok(Self { begin, end, is_open: end < written, tail, has_other_times })
    }

    /// The same for a copier that did not keep the times of records.
    pub(super) fn with_other_times(&self) -> Self {
        Self { has_other_times: true, ..self.clone() }
    }

    /// Whether its records have the timestamps of their originals, as far as is known.
    pub(super) fn has_original_times(&self) -> bool {
        !self.has_other_times
    }

    /// Whether records were there that were deleted.
    pub(super) fn lost_records(&self) -> bool {
        self.begin > 0
    }

    /// Whether a reader of committed records finds any.
    pub(super) fn has_records(&self) -> bool {
        !self.tail.is_empty()
    }
}

async fn last_records(
    target: &PartitionReader,
    leader: &Leader,
    from: i64,
) -> Result<Vec<Record>, PartitionError> {
    let mut tail = VecDeque::with_capacity(TAIL);
    let take = |record| {
        if tail.len() == TAIL {
            tail.pop_front();
        }
        tail.push_back(record);
        true
    };
    target.read(leader, from, take).await?;
    Ok(tail.into())
}

/// Where a copy ends, as far as the target proves it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CopyEnd {
    /// The target has nothing of the source: the partition begins as it is configured to.
    Nothing { said: String },
    /// It has what the source has below an offset.
    Found(Resumed),
    /// It has records of the source, but not which is the last.
    Unclear { said: String },
    /// An open transaction at the target begins at this offset: its end tells what was copied.
    Hidden { from: i64 },
}

/// Where a partition continues.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Resumed {
    /// Next to copy.
    pub source_offset: i64,
    /// The target's end.
    pub target_offset: i64,
    /// For a person; empty where what was stored is true.
    pub said: String,
}

/// A source partition and its remote partition. Each caller decides which questions to ask, and what their answers prove.
#[derive(Clone, Copy)]
pub(super) struct CopySearch<'a> {
    pub(super) source: &'a PartitionReader,
    pub(super) target: &'a PartitionReader,
    pub(super) remote: &'a RemoteLog,
    /// How many records are looked through from each place on. The comparison record by record has its own limit.
    pub(super) most_records: u64,
}

/// A place at the source from which on the copy's end is looked for.
#[derive(Clone, Copy, Debug)]
struct SearchStart {
    read_from: i64,
    /// The copy does not end before it.
    counts_from: i64,
}

impl CopySearch<'_> {
    /// The copy has everything before this offset of the source.
    pub(super) fn found(self, source_offset: i64, said: String) -> CopyEnd {
        CopyEnd::Found(Resumed { source_offset, target_offset: self.remote.end, said })
    }

    /// Looks for the end of the copy among the source's records. `known` is a source offset that was stored as copied.
    pub(super) async fn align(self, known: Option<i64>) -> Result<Alignment, PartitionError> {
        for place in self.places(known).await? {
            let mut tail = self.remote.fingerprints(&self.remote.tail);
            while !tail.is_empty() {
                let mut aligner = Aligner::new(tail);
                self.look_through(place, &mut aligner).await?;
                if aligner.alignment() != Alignment::NotFound {
                    return Ok(aligner.alignment());
                }
                tail = aligner.reduced_tail();
            }
        }
        Ok(Alignment::NotFound)
    }

    /// Places in the order in which they are likely.
    async fn places(self, known: Option<i64>) -> Result<Vec<SearchStart>, PartitionError> {
        let Self { source, remote, .. } = self;
        let begin = source.offset(ListOffsetsAt::Earliest).await?;
        let behind = |known: i64| SearchStart { read_from: begin.max(known - BEFORE), counts_from: known };
        let at = |offset: i64| SearchStart { read_from: offset, counts_from: offset };
        let by_time = remote.first_of(source, &remote.tail).await?.filter(|_| !remote.has_other_times);
        let begin = (known.is_none() || remote.has_other_times).then_some(begin);
        Ok(known.map(behind).into_iter().chain(by_time.map(at)).chain(begin.map(at)).collect())
    }

    async fn look_through(self, place: SearchStart, aligner: &mut Aligner) -> Result<(), PartitionError> {
        let Some(leader) = self.source.leader().await? else { return Ok(()) };
        let (mut left, mut looked_on) = (self.most_records, 0);
        let take = |record: Record| {
            aligner.push(record.offset, self.remote.fingerprint(&record), record.offset >= place.counts_from);
            left -= 1;
            // A little further, to see whether it is the only place.
            if aligner.alignment() != Alignment::NotFound {
                looked_on += 1;
            }
            left > 0 && looked_on <= TAIL
        };
        self.source.read(&leader, place.read_from, take).await
    }

    /// Whether the newest record of the source up to an offset is at the target, or the source holds none up to there.
    pub(super) async fn is_copied(self, offset: i64) -> Result<bool, PartitionError> {
        let Some(leader) = self.source.leader().await? else { return Ok(false) };
        let begin = self.source.offset(ListOffsetsAt::Earliest).await?;
        if begin > offset {
            return Ok(true);
        }
        let mut newest = Vec::new();
        let take = |record: Record| {
            let is_before = record.offset <= offset;
            if is_before {
                newest = vec![record];
            }
            is_before
        };
        self.source.read(&leader, begin.max(offset - BEFORE), take).await?;
        Ok(self.counterparts(self.target, &newest, true).await? == Some(Resemblance::Equal))
    }

    /// Whether the remote partition may hold a copy of the source, and why. Its last records and the first records of each quarter
    /// are looked for at the source, and the first records of the source are looked for in it. `is_shared` says that applications
    /// write to the remote topic too.
    pub(super) async fn resemblance(self, is_shared: bool) -> Result<Option<Resemblance>, PartitionError> {
        let Self { source, target, remote, .. } = self;
        if let Some(found) = self.counterparts(source, &remote.tail, is_shared).await? {
            return Ok(Some(found));
        }
        let length = remote.end - remote.begin;
        for part in 0..SAMPLES {
            let sample = first_records(target, remote.begin + length / SAMPLES * part, TAIL).await?;
            if let Some(found) = self.counterparts(source, &sample, is_shared).await? {
                return Ok(Some(found));
            }
        }
        let sample = first_records(source, source.offset(ListOffsetsAt::Earliest).await?, TAIL).await?;
        self.counterparts(target, &sample, is_shared).await
    }

    /// Whether one of the partitions has counterparts of these records.
    async fn counterparts(
        self,
        reader: &PartitionReader,
        records: &[Record],
        is_shared: bool,
    ) -> Result<Option<Resemblance>, PartitionError> {
        let mut sample = Sample::new(records, self.remote.timestamps(), is_shared);
        self.remote.search(reader, records, self.most_records, |record| sample.compare(record)).await
    }
}

async fn first_records(
    reader: &PartitionReader,
    from: i64,
    count: usize,
) -> Result<Vec<Record>, PartitionError> {
    let leader = reader.leader().await?.ok_or_else(|| reader.no_leader())?;
    let mut records = Vec::with_capacity(count);
    let take = |record| {
        records.push(record);
        records.len() < count
    };
    reader.read(&leader, from, take).await?;
    Ok(records)
}

impl RemoteLog {
    /// Reads a partition from the time of these records on, until `find` returns something.
    async fn search<T>(
        &self,
        reader: &PartitionReader,
        records: &[Record],
        most_records: u64,
        mut find: impl FnMut(&Record) -> Option<T>,
    ) -> Result<Option<T>, PartitionError> {
        let Some(from) = self.first_of(reader, records).await? else { return Ok(None) };
        let leader = reader.leader().await?.ok_or_else(|| reader.no_leader())?;
        let (mut left, mut found) = (most_records, None);
        let take = |record: Record| {
            found = find(&record);
            left -= 1;
            found.is_none() && left > 0
        };
        reader.read(&leader, from, take).await?;
        Ok(found)
    }

    /// From where on one of these records may be in a partition; nothing where none can be.
    async fn first_of(
        &self,
        reader: &PartitionReader,
        records: &[Record],
    ) -> Result<Option<i64>, PartitionError> {
        let Some(earliest) = records.iter().map(|record| record.timestamp).min() else { return Ok(None) };
        let is_known = earliest >= 0 && !self.has_other_times;
        let at = if is_known { ListOffsetsAt::Timestamp(earliest) } else { ListOffsetsAt::Earliest };
        let offset = reader.offset(at).await?;
        Ok((offset >= 0).then_some(offset))
    }

    fn fingerprints(&self, records: &[Record]) -> Vec<Fingerprint> {
        records.iter().map(|record| self.fingerprint(record)).collect()
    }

    fn fingerprint(&self, record: &Record) -> Fingerprint {
        Likeness::KeyAndValue(self.timestamps()).fingerprint(record)
    }

    fn timestamps(&self) -> Timestamps {
        if self.has_other_times { Timestamps::Replaced } else { Timestamps::Kept }
    }
}

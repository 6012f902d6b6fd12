//! A follower: its log changes only by the leader's response to a fetch from where the log still ends, in the leader epoch
//! that is still in force.

use bytes::Bytes;
use strait_wire::batch::{BatchError, ClosedBatch, CorruptBatchError, Entry, closed_batches};

use super::{EpochEnd, LogOffsets, Replica, ReplicaLog};

/// Where a follower fetches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchPosition {
    pub leader_epoch: i32,
    pub offset: i64,
    /// Of the record before `offset`; -1 without one.
    pub last_epoch: i32,
    pub log_start: i64,
}

/// What a leader answered.
#[derive(Clone, Debug)]
pub enum LeaderResponse {
    Records {
        batches: Vec<ClosedBatch>,
        high_watermark: i64,
        log_start: i64,
    },
    /// The follower has records that the leader has not.
    Diverging(EpochEnd),
    /// The offset is outside the leader's log, which has these bounds.
    OutOfRange {
        start: i64,
        end: i64,
    },
}

/// A leader's batch can't be appended.
#[derive(Debug, thiserror::Error)]
pub enum FetchedBatchError {
    #[error(transparent)]
    Malformed(#[from] BatchError),
    #[error(transparent)]
    Corrupt(#[from] CorruptBatchError),
    #[error(
        "the batch at offset {offset} has message format {magic}; Strait can replicate only format 2 (Kafka 0.11 and later)"
    )]
    OldFormat { offset: i64, magic: i8 },
}

/// The whole batches of a response, with verified checksums. A bad batch is an error once it is the first.
pub fn fetched_batches(records: Bytes) -> Result<Vec<ClosedBatch>, FetchedBatchError> {
    let mut batches = closed_batches(records).map(|entry| match entry? {
        Entry::Closed(batch) => Ok(batch.verify_crc().map(|()| batch)?),
        Entry::Legacy(old) => {
            Err(FetchedBatchError::OldFormat { offset: old.last_offset(), magic: old.magic() })
        }
    });
    let first = batches.next().transpose()?;
    Ok(first.into_iter().chain(batches.map_while(Result::ok)).collect())
}

impl Replica {
    /// Where to fetch from `leader`. None if it does not lead, and while records wait for their flush: a fetch offset
    /// acknowledges all before it.
    pub fn fetch_position(&self, leader: i32, log: &impl ReplicaLog) -> Option<FetchPosition> {
        let LogOffsets { start, stored_end, end, .. } = log.offsets();
        (self.followed_leader() == Some(leader) && stored_end == end).then(|| FetchPosition {
            leader_epoch: self.assignment.leader_epoch,
            offset: end,
            last_epoch: log.last_epoch().unwrap_or(-1),
            log_start: start,
        })
    }

    /// Applies the response to a fetch at `sent`. Returns false for one that is outdated.
    pub fn leader_responded<L: ReplicaLog>(
        &self,
        sent: FetchPosition,
        response: &LeaderResponse,
        log: &mut L,
    ) -> Result<bool, L::Error> {
        let position = self.fetch_position(self.assignment.leader, log);
        // Retention may have moved the start meanwhile.
        if position.is_none_or(|position| position != FetchPosition { log_start: position.log_start, ..sent })
        {
            return Ok(false);
        }
        match *response {
            LeaderResponse::Records { ref batches, high_watermark, log_start } => {
                append(log, batches, sent.leader_epoch, log_start)?;
                follow_bounds(log, high_watermark, log_start)?;
            }
            // Where this log lacks the leader's epoch, the next fetch asks about the one before.
            LeaderResponse::Diverging(leaders) => {
                let own_end = log.epoch_end(leaders.epoch).map_or(sent.offset, |own| own.end_offset);
                log.truncate_to(own_end.min(leaders.end_offset))?;
            }
            LeaderResponse::OutOfRange { end, .. } if end < sent.offset => log.truncate_to(end)?,
            LeaderResponse::OutOfRange { start, .. } if start > sent.offset => log.truncate_fully(start)?,
            LeaderResponse::OutOfRange { .. } => {}
        }
        Ok(true)
    }
}

fn append<L: ReplicaLog>(
    log: &mut L,
    batches: &[ClosedBatch],
    leader_epoch: i32,
    leader_start: i64,
) -> Result<(), L::Error> {
    // The leader's file may have been truncated and written again while it was sent (KAFKA-18723).
    let known = batches.iter().take_while(|batch| batch.header().partition_leader_epoch <= leader_epoch);
    let batches = &batches[..known.count()];
    let Some(first) = batches.first().map(ClosedBatch::header) else { return Ok(()) };
    let LogOffsets { start, end, .. } = log.offsets();
    // After DeleteRecords the leader's log may start within a batch. What this log has before it is deleted anyway.
    if start.max(leader_start) >= end && (0..end).contains(&first.base_offset) && first.next_offset() > end {
        log.truncate_fully(first.base_offset)?;
    }
    log.append(batches)
}

/// Takes the leader's high watermark and log start offset, as far as this log reaches.
fn follow_bounds<L: ReplicaLog>(log: &mut L, high_watermark: i64, log_start: i64) -> Result<(), L::Error> {
    let offsets = log.offsets();
    let high_watermark = high_watermark.min(offsets.end);
    if high_watermark != offsets.high_watermark {
        log.set_high_watermark(high_watermark);
    }
    let start = log_start.min(high_watermark);
    if start > offsets.start { log.set_start(start) } else { Ok(()) }
}

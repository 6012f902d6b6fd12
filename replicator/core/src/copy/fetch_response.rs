//! The intake of one partition's part of a fetch response: what it means, and how its batches reach the partition's machine.

use strait_wire::batch::{BatchError, BatchIter, Entry, closed_batches};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::PartitionData;

use super::EmptiedTarget;
use super::feeds::Admissions;
use super::identity::Origin;
use super::losses::EpochEnd;
use super::partition::{PartitionReplicator, is_filler_batch};
use super::provenance::{BatchProducer, Verdict, Verdicts};
use crate::rewrite::{AbortedTransactions, Poison, Prepared, RewriteRules, Rewriter};

const NO_PRODUCER: BatchProducer = BatchProducer { producer_id: -1, is_transactional: false };

/// What a response means for a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchAnswer {
    /// It goes to [`PartitionReplicator::admit_response`]. `is_current` is false if another response has overtaken it.
    Records { is_current: bool },
    /// The source's log does not continue ours. The caller asks where it begins and ends, for
    /// [`LossRules::on_rejected_fetch`](super::LossRules::on_rejected_fetch).
    Rejected(Option<EpochEnd>),
    /// The fetch is tried again.
    Refused(ErrorCode),
    /// It is about an offset at which the partition no longer is.
    Outdated,
}

impl FetchAnswer {
    /// The meaning of a response to a fetch at `asked`. `wanted` is the offset from which the partition takes records now, if it does.
    pub fn of(data: &PartitionData, asked: i64, wanted: Option<i64>) -> Self {
        let Some(offset) = wanted.filter(|offset| *offset >= asked) else { return Self::Outdated };
        let (epoch, end_offset) = (data.diverging_epoch.epoch, data.diverging_epoch.end_offset);
        match ErrorCode(data.error_code) {
            ErrorCode::NONE if epoch < 0 => Self::Records { is_current: offset == asked },
            _ if offset != asked => Self::Outdated,
            ErrorCode::NONE => Self::Rejected(Some(EpochEnd { epoch, end_offset })),
            ErrorCode::OFFSET_OUT_OF_RANGE => Self::Rejected(None),
            code => Self::Refused(code),
        }
    }
}

/// Where the source's log begins and ends, as fetch responses have reported it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SourceLog {
    pub begin: i64,
    /// The end of what the flow can read: before an open transaction, if it reads committed records.
    pub end: i64,
    pub high_watermark: i64,
}

impl SourceLog {
    /// Before the first response, the log is only known to reach the position.
    pub fn reaching(position: i64) -> Self {
        Self { begin: 0, end: position, high_watermark: position }
    }

    /// Returns whether the response's end was taken. Only one that `is_current` can move the start or the end back, as others may have been overtaken.
    pub fn on_response(&mut self, data: &PartitionData, rules: &RewriteRules, is_current: bool) -> bool {
        let end = match rules.read_committed && data.last_stable_offset >= 0 {
            true => data.last_stable_offset,
            false => data.high_watermark,
        };
        self.begin = if is_current && data.log_start_offset >= 0 {
            data.log_start_offset
        } else {
            self.begin.max(data.log_start_offset)
        };
        let is_taken = is_current || end >= self.end;
        if is_taken {
            (self.end, self.high_watermark) = (end, data.high_watermark);
        }
        is_taken
    }
}

/// Why a response was not taken in to its end.
#[derive(Debug, thiserror::Error)]
pub enum IntakeError {
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Poison(#[from] Poison),
    /// Nothing was taken in. The caller has the [`Intake::unknown_producers`] classified, and tries again.
    #[error(
        "the source's fetch response has records from new producers; Strait continues as soon as it has checked that they are not records \
         that came from the target"
    )]
    UnknownProducers,
    /// Another flow brings the next records to the remote topic. This has the [conflict](super::Feed::conflict).
    #[error("{0}")]
    SecondPath(String),
    /// The flow that writes to the source is padding it, or has not reached the end of a hole.
    #[error("the source has fillers from offset {offset} on")]
    Fillers { offset: i64 },
    /// The caller enters the range into the ledger, clears the position's [`EmptiedTarget`], and fetches again.
    #[error(
        "the target has lost its own records, whose copies are among the source offsets {first_offset} to {last_offset}"
    )]
    LostAtOrigin { first_offset: i64, last_offset: i64 },
}

/// Takes the batches of a response through provenance and the rewriter to a partition's machine. Everything before a batch that cannot
/// be copied is still taken in, so that the partition stops exactly there.
#[derive(Clone, Copy, Debug)]
pub struct Intake<'a> {
    pub verdicts: &'a Verdicts,
    /// Those of the remote topic.
    pub admissions: &'a Admissions,
    /// See [`PartitionReplicator::set_old_before`].
    pub old_before_ms: i64,
    /// See [`SourceLog::end`].
    pub source_end: i64,
    /// The largest batch that a request to the target can carry, if the target has reported its limit.
    pub largest_batch: Option<usize>,
}

impl Intake<'_> {
    /// Takes in the records from `fetch_offset` on.
    pub fn take_in(
        self,
        data: &PartitionData,
        fetch_offset: i64,
        rewriter: &mut Rewriter,
        replicator: &mut PartitionReplicator,
    ) -> Result<(), IntakeError> {
        let emptied = replicator.position().emptied;
        let mut read = Ok(());
        let mut entries = Vec::new();
        for entry in entries_of(data) {
            match entry {
                Ok(entry) if is_data_below(&entry, fetch_offset) => {}
                Ok(entry) => {
                    let verdict = self.verdict_on(&entry).ok_or(IntakeError::UnknownProducers)?;
                    let verdict = match self.obstacle(&entry, verdict, rewriter.rules()) {
                        Some(obstacle) => Err(obstacle),
                        None => unless_lost(&entry, verdict, emptied),
                    };
                    match verdict {
                        // A refill has made it one of the source's own, whose feed tells later flows where it came from.
                        Ok(verdict) if !self.is_decided(verdict) => {
                            return Err(IntakeError::UnknownProducers);
                        }
                        Ok(verdict) => entries.push((entry, verdict)),
                        Err(obstacle) => {
                            read = Err(obstacle);
                            break;
                        }
                    }
                }
                Err(error) => read = Err(error.into()),
            }
        }
        let closed = entries.iter().filter_map(|(entry, _)| match entry {
            Entry::Closed(batch) => Some(batch),
            Entry::Legacy(_) => None,
        });
        replicator.note_batches(fetch_offset, closed, rewriter.left_out());
        rewriter.begin_fetch(AbortedTransactions::of(data));
        let of_topic = *rewriter.rules();
        if let Some(bytes) = self.largest_batch.filter(|bytes| *bytes < of_topic.target_max_message_bytes) {
            // A record that no request can carry is refused here, as the broker would only close the connection.
            rewriter.set_rules(RewriteRules {
                target_max_message_bytes: bytes,
                is_limit_assumed: false,
                ..of_topic
            });
        }
        let mut prepared: Vec<Prepared> = Vec::with_capacity(entries.len());
        for (entry, verdict) in entries {
            if let Err(poison) = prepare(rewriter, entry, verdict, fetch_offset, &mut prepared) {
                read = Err(poison.into());
                break;
            }
        }
        rewriter.set_rules(of_topic);
        prepared.retain(|item| item.source_next > fetch_offset);
        let next = prepared.last().map_or(fetch_offset, |last| last.source_next);
        replicator.set_old_before(self.old_before_ms);
        replicator.set_source_end(self.source_end);
        replicator.on_fetched(prepared, next);
        read
    }

    /// The producers in these responses that have no verdict, or whose origin has no admission yet, each once.
    pub fn unknown_producers<'d>(
        self,
        responses: impl IntoIterator<Item = &'d PartitionData>,
    ) -> Vec<BatchProducer> {
        let entries = responses.into_iter().flat_map(entries_of).flatten();
        let mut unknown: Vec<BatchProducer> = entries
            .filter(|entry| self.verdict_on(entry).is_none())
            .map(|entry| producer_of(&entry))
            .collect();
        unknown.sort_unstable();
        unknown.dedup();
        if unknown.is_empty() && self.admissions.of(Origin::SOURCE).is_none() {
            // A refill needs the admission of the source's own records, to which those without a producer belong.
            unknown.push(NO_PRODUCER);
        }
        unknown
    }

    fn verdict_on(&self, entry: &Entry) -> Option<Verdict> {
        self.verdicts.of(producer_of(entry)).filter(|verdict| self.is_decided(*verdict))
    }

    /// Whether the batches of this verdict are dropped, or their origin was admitted or refused.
    fn is_decided(&self, verdict: Verdict) -> bool {
        verdict.origin().is_none_or(|origin| self.admissions.of(origin).is_some())
    }

    fn obstacle(&self, entry: &Entry, verdict: Verdict, rules: &RewriteRules) -> Option<IntakeError> {
        match (self.admissions.of(verdict.origin()?), entry) {
            (Some(Err(conflict)), _) => Some(IntakeError::SecondPath(conflict.clone())),
            (_, Entry::Closed(batch))
                if is_filler_batch(batch, self.source_end, rules.decompression_limit) =>
            {
                Some(IntakeError::Fillers { offset: batch.header().base_offset })
            }
            _ => None,
        }
    }
}

/// A batch that came from the target is dropped in silence only if the target can still have it. A refill copies it as one of the source's
/// own, because only those can be written in a transaction, which old records need.
fn unless_lost(
    entry: &Entry,
    verdict: Verdict,
    emptied: Option<EmptiedTarget>,
) -> Result<Verdict, IntakeError> {
    let (Verdict::Return | Verdict::OfFormerTarget(_), Entry::Closed(batch)) = (verdict, entry) else {
        return Ok(verdict);
    };
    let first_offset = batch.header().base_offset;
    match emptied {
        Some(EmptiedTarget::RefillBetween(from, end))
            if first_offset < end && batch.header().last_offset() >= from =>
        {
            Ok(Verdict::Copy(Origin::SOURCE))
        }
        Some(EmptiedTarget::ReportUntil(end))
            if verdict == Verdict::Return
                && first_offset < end
                && !batch.header().attributes.is_control() =>
        {
            Err(IntakeError::LostAtOrigin { first_offset, last_offset: end - 1 })
        }
        _ => Ok(verdict),
    }
}

fn prepare(
    rewriter: &mut Rewriter,
    entry: Entry,
    verdict: Verdict,
    position: i64,
    out: &mut Vec<Prepared>,
) -> Result<(), Poison> {
    let origin = match (verdict, &entry) {
        (Verdict::Return, Entry::Closed(batch)) => return rewriter.skip_returning(batch, position, out),
        (Verdict::Return, Entry::Legacy(_)) => Origin::SOURCE,
        (Verdict::Copy(origin) | Verdict::OfFormerTarget(origin), _) => origin,
    };
    let begin = out.len();
    let rewritten = rewriter.rewrite(entry, position, out);
    for item in &mut out[begin..] {
        item.origin = origin;
    }
    rewritten
}

pub(super) fn entries_of(data: &PartitionData) -> BatchIter {
    closed_batches(data.records.clone().unwrap_or_default().into_bytes())
}

/// Markers below the offset are still needed, because they end aborted transactions. A damaged header proves nothing.
fn is_data_below(entry: &Entry, offset: i64) -> bool {
    let Entry::Closed(batch) = entry else { return false };
    batch.header().next_offset() <= offset
        && !batch.header().attributes.is_control()
        && batch.verify_crc().is_ok()
}

fn producer_of(entry: &Entry) -> BatchProducer {
    let Entry::Closed(batch) = entry else { return NO_PRODUCER };
    let header = batch.header();
    BatchProducer {
        producer_id: super::Identity::published_id(header.producer_id),
        is_transactional: header.attributes.is_transactional(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_response_to_the_current_offset_can_report_a_loss() {
        let answer = |code: ErrorCode, epoch, wanted| {
            let mut data = PartitionData { error_code: code.0, ..PartitionData::default() };
            (data.diverging_epoch.epoch, data.diverging_epoch.end_offset) = (epoch, 7);
            FetchAnswer::of(&data, 10, wanted)
        };
        let (none, out_of_range) = (ErrorCode::NONE, ErrorCode::OFFSET_OUT_OF_RANGE);
        for (code, epoch, wanted, expected) in [
            (none, -1, Some(10), FetchAnswer::Records { is_current: true }),
            (none, -1, Some(15), FetchAnswer::Records { is_current: false }),
            (none, -1, Some(5), FetchAnswer::Outdated),
            (none, -1, None, FetchAnswer::Outdated),
            (none, 2, Some(10), FetchAnswer::Rejected(Some(EpochEnd { epoch: 2, end_offset: 7 }))),
            (none, 2, Some(15), FetchAnswer::Outdated),
            (out_of_range, -1, Some(10), FetchAnswer::Rejected(None)),
            (out_of_range, -1, Some(15), FetchAnswer::Outdated),
        ] {
            assert_eq!(answer(code, epoch, wanted), expected, "{code} in epoch {epoch} at {wanted:?}");
        }
    }
}

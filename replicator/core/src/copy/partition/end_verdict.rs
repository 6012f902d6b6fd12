//! What the end of the remote partition means for a position, after a start or a failure.

use std::cmp::Ordering;

use super::uncounted::Uncounted;
use crate::copy::identity::Origin;
use crate::copy::position::{Beyond, Position, Sequence, TargetEnd, beyond, skipped_sequences};
use crate::copy::state::{PartitionState, Side};

/// What a recovering partition does next.
#[derive(Debug)]
pub(super) enum EndVerdict {
    /// The partition runs, and first counts these records off.
    Count(Uncounted),
    /// The partition runs. It has taken the target's sequences over, so there is nothing to count.
    Adopted,
    /// The end is read again at once, with a search of the log for our batches.
    SearchLog,
    /// The same after a backoff, in which the followers may catch up.
    SearchLogLater,
    /// The end is read again after a backoff. The leader has offsets that its followers lack, which count when they are replicated or lost.
    AwaitReplicas,
    Stop(PartitionState),
}

impl EndVerdict {
    /// The target has lost so many offsets below the position.
    pub(super) fn truncated(position: &Position, missing: i64) -> Self {
        let last_offset = position.source_offset - 1;
        let first_offset = (last_offset + 1 - missing).max(0);
        Self::Stop(PartitionState::Truncated { side: Side::Target, first_offset, last_offset })
    }
}

/// How a position's sequences relate to the target's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SequenceBasis {
    /// They were stored with the position.
    Exact,
    /// They were just taken from this end.
    Adopted,
    /// They were stored while offsets were counted.
    LowerBound,
}

/// Compares a position with the target's end.
pub(super) fn judge(position: &Position, basis: SequenceBasis, tail: &TargetEnd) -> EndVerdict {
    if let Some((records, target_offset)) =
        skipped_sequences(position, tail).filter(|_| basis != SequenceBasis::LowerBound)
    {
        let detail = format!(
            "the target is missing {records} records before its offset {target_offset}: it refused them, but accepted \
             later records because it had expired the flow's producer id. The copy is complete below source offset {}. \
             Run `strait repair reset` to that offset to copy the missing records; the later records are then copied \
             a second time",
            position.source_offset
        );
        return EndVerdict::Stop(PartitionState::Diverged { detail });
    }
    let written = match beyond(position, tail) {
        Beyond::Records(written) => written,
        Beyond::Truncated { missing } => return EndVerdict::truncated(position, missing),
    };
    let records: i64 = written.iter().map(|(_, records)| records).sum();
    let is_replicated = tail.extent.is_none_or(|extent| extent.leader_end <= tail.log_end);
    // Markers have no sequence. If the target has lost some, those behind an early batch can make up for them.
    let may_hide_loss = position.alignment.is_some() && !position.is_gap_free();
    match (position.target_offset + records).cmp(&tail.log_end) {
        // There are no records, or they follow the position one by one.
        _ if basis == SequenceBasis::Adopted || records == 0 => {
            EndVerdict::Count(Uncounted::records(written, None))
        }
        Ordering::Equal if is_replicated && !may_hide_loss => {
            EndVerdict::Count(Uncounted::records(written, None))
        }
        Ordering::Greater
            if basis == SequenceBasis::Exact
                && let Some(offset) = overwritten_from(position, tail) =>
        {
            EndVerdict::truncated(position, position.target_offset - offset)
        }
        // Not even the leader's log is long enough, so it accepted those records after it had lost others.
        Ordering::Greater
            if basis == SequenceBasis::Exact
                && tail.batches.is_some()
                && let Some(extent) =
                    tail.extent.filter(|extent| extent.leader_end < position.target_offset + records) =>
        {
            EndVerdict::truncated(position, position.target_offset + records - extent.leader_end)
        }
        // A leader knows of batches that its followers do not have yet, and that would be lost with it. Or the target skipped
        // sequences, which only its log shows.
        Ordering::Greater => EndVerdict::SearchLogLater,
        // Others wrote between them, or may have written as many records as ours that are not replicated yet. Only the log shows
        // their target offsets.
        Ordering::Less | Ordering::Equal if tail.batches.is_none() => EndVerdict::SearchLog,
        Ordering::Less | Ordering::Equal => {
            EndVerdict::Count(Uncounted::records(written, tail.batches.clone()))
        }
    }
}

/// The offset of a batch that follows the position by its sequence, but begins below it: the target accepted it after it lost records.
fn overwritten_from(position: &Position, tail: &TargetEnd) -> Option<i64> {
    let first = tail.batches.as_ref()?.first()?;
    let stored = position.sequences.get(first.origin);
    let follows = first.base_sequence.since(stored) <= stored.since(first.base_sequence);
    (follows && first.base_offset < position.target_offset).then_some(first.base_offset)
}

/// Whether the remote partition begins with sequence 0 although the position has another one. A position can
/// have its first source offset as its first sequence, which an empty partition of Kafka 4.5 refuses. The
/// corrected position may not have been stored before a crash, so the target's log decides. `None` means that it
/// must be searched first.
pub(super) fn began_at_first_sequence(position: &Position, tail: &TargetEnd) -> Option<bool> {
    let stored = position.sequences.get(Origin::SOURCE);
    if position.target_offset > 0 || stored == Sequence::FIRST {
        return Some(false);
    }
    let Some((_, next)) = tail.sequences.iter().find(|(origin, _)| *origin == Origin::SOURCE) else {
        return Some(tail.log_end == 0);
    };
    if next.since(stored) == tail.log_end {
        return Some(false);
    }
    let first = tail.batches.as_ref()?.iter().find(|batch| batch.origin == Origin::SOURCE);
    // The leader knows of a batch that its followers do not have yet if the log does not show it.
    match first {
        Some(first) => Some(first.base_sequence == Sequence::FIRST),
        None if tail.log_end == 0 => None,
        None => Some(false),
    }
}

#[cfg(test)]
mod tests {
    use strait_wire::ids::Uuid;

    use super::*;
    use crate::copy::position::{LogExtent, Sequences, WrittenBatch};

    #[test]
    fn records_that_do_not_fit_into_the_leaders_log_show_a_truncation() {
        let position = Position::resuming_at(Uuid::ZERO, 100, 40);
        let verdict = |leader_end| {
            let extent = Some(LogExtent { log_start: 0, leader_end, own_markers: None });
            let tail = TargetEnd {
                sequences: Sequences::beginning_at(101),
                log_end: 40,
                batches: Some(Vec::new()),
                extent,
                ..TargetEnd::default()
            };
            judge(&position, SequenceBasis::Exact, &tail)
        };
        assert!(matches!(verdict(41), EndVerdict::SearchLogLater), "the followers may lag");
        assert!(matches!(
            verdict(40),
            EndVerdict::Stop(PartitionState::Truncated { first_offset: 99, last_offset: 99, .. })
        ));
    }

    #[test]
    fn an_end_that_fits_the_sequences_proves_nothing_while_the_followers_lag() {
        let position = Position::resuming_at(Uuid::ZERO, 100, 40);
        let verdict = |leader_end| {
            let extent = Some(LogExtent { log_start: 0, leader_end, own_markers: None });
            let tail = TargetEnd {
                sequences: Sequences::beginning_at(110),
                log_end: 50,
                batches: None,
                extent,
                ..TargetEnd::default()
            };
            judge(&position, SequenceBasis::Exact, &tail)
        };
        assert!(matches!(verdict(50), EndVerdict::Count(uncounted) if uncounted.total() == 10));
        assert!(matches!(verdict(56), EndVerdict::SearchLog), "six of the records may be another writer's");
    }

    #[test]
    fn each_end_has_its_verdict() {
        let batch = |sequence, base_offset| {
            let base_sequence = Sequence::from_offset(sequence);
            Some(vec![WrittenBatch { origin: Origin::SOURCE, base_sequence, base_offset, records: 10 }])
        };
        // The position has sequence 100. Its target offset, the target's next sequence, end and batches, and the verdict.
        for (target_offset, sequence, log_end, batches, expected) in [
            (40, 100, 40, None, "count 0"),
            (40, 100, 45, None, "count 0"),
            (40, 110, 50, None, "count 10"),
            (40, 110, 45, None, "SearchLogLater"),
            (40, 110, 55, None, "SearchLog"),
            (40, 110, 55, batch(100, 45), "count 10"),
            (40, 115, 50, batch(105, 40), "diverged"),
            (40, 110, 45, batch(100, 35), "truncated"),
            (40, 90, 30, None, "truncated"),
        ] {
            let position = Position::resuming_at(Uuid::ZERO, 100, target_offset);
            let tail = TargetEnd {
                sequences: Sequences::beginning_at(sequence),
                log_end,
                batches,
                extent: None,
                ..TargetEnd::default()
            };
            let verdict = match judge(&position, SequenceBasis::Exact, &tail) {
                EndVerdict::Count(uncounted) => format!("count {}", uncounted.total()),
                EndVerdict::Stop(state) => state.name().to_string(),
                other => format!("{other:?}"),
            };
            assert_eq!(verdict, expected, "target offset {target_offset}, {tail:?}");
        }
    }
}

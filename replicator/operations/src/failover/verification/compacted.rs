//! A compacted partition: both sides have removed other records, so the last value of each key is compared.

use strait_client::ListOffsetsAt;
use strait_failover::verification::{
    Compacted, KeySlice, LastValues, OffsetPair, PartitionVerification, Tally,
};
use strait_replicator_flow::flow::{CopiedPartition, Direction};

use super::VerifyError;
use super::log::Log;
use super::work::{HIDDEN, Logs, Work};

/// How often a partition is read at most, each time for other keys.
const MOST_PASSES: u64 = 64;

/// Gives a reason where it can't be compared.
pub(super) async fn compare(
    work: &Work<'_>,
    copied: &CopiedPartition,
    logs: &Logs,
    entry: &mut PartitionVerification,
) -> Result<Option<String>, VerifyError> {
    if work.scope.from_ms.is_some() || work.scope.to_ms.is_some() {
        return Ok(Some("its topic is compacted, and can only be compared as a whole".to_owned()));
    }
    let end = OffsetPair { source: copied.end.source, target: copied.end.target };
    let compacted = expectations(work, copied, logs).await?;
    let mut passes = 1;
    while passes <= MOST_PASSES {
        let mut tally = Tally { times: entry.tally.times.emptied(), ..Tally::default() };
        if let Some(undecided) = compare_in(passes, (work, logs), &compacted, &mut tally).await? {
            if tally.differences.records() > 0 && logs.hidden_from(copied).await?.is_some() {
                return Ok(Some(HIDDEN.to_owned()));
            }
            (entry.tally, entry.next, entry.end) = (tally, Some(end), Some(end));
            "compacted: the last value of each key was compared".clone_into(&mut entry.reason);
            if undecided > 0 {
                entry.leave_out(format!(
                    "{undecided} keys exist on only one cluster, and it is not known whether the other cluster should have \
                     them: records were deleted there, or the flow cannot tell whether it copied these keys"
                ));
            }
            return Ok(None);
        }
        passes *= 4;
    }
    Ok(Some("its topic is compacted, and has too many keys to be compared".to_owned()))
}

/// Works out from which offsets on a key of one side must also exist at the other.
async fn expectations(
    work: &Work<'_>,
    copied: &CopiedPartition,
    logs: &Logs,
) -> Result<Compacted, VerifyError> {
    let (copy, name) = (&work.sides.copy, &copied.name);
    let mut begins = (copied.begin.source, copied.begin.target);
    let mut expected_from = (work.first_expected_offset(copied, logs).await?, 0);
    if work.sides.settings(&name.topic).is_deleted {
        // Retention deletes the start of each log independently, and with it the keys whose last record is there.
        let source_start = logs.source.offset(ListOffsetsAt::Earliest).await?;
        if source_start > copied.begin.source {
            let at_target = copy.offsets.exact(Direction::ToTarget, name, source_start).await;
            expected_from.1 = at_target.unwrap_or(copied.end.target);
        } else if source_start > 0 {
            expected_from.1 = copied.begin.target;
        }
        let target_start = logs.target.offset(ListOffsetsAt::Earliest).await?;
        if target_start > copied.begin.target {
            let at_source = copy.offsets.exact(Direction::ToSource, name, target_start).await;
            begins.0 = at_source.unwrap_or(copied.end.source);
        }
    }
    let ends = (copied.end.source, copied.end.target);
    Ok(Compacted { ends, begins, expected_from, own_producers: work.sides.own_producers() })
}

/// Reads both logs `passes` times, each time for other keys. Returns the number of undecided keys, or `None` if the keys of one
/// pass do not fit into memory.
async fn compare_in(
    passes: u64,
    (work, logs): (&Work<'_>, &Logs),
    compacted: &Compacted,
    tally: &mut Tally,
) -> Result<Option<u64>, VerifyError> {
    // A sample has some of the keys.
    let parts = (1.0 / work.scope.sample).round().max(1.0) as u64;
    let mut undecided = 0;
    for pass in 0..passes {
        let index = u64::from(work.scope.seed) % parts + pass * parts;
        let slice = KeySlice { index, of: parts * passes };
        // The source first: what the copy brings meanwhile has a later offset at the target.
        let Some(mut source) = last_values(work, logs, &logs.source, slice, Some(tally)).await? else {
            return Ok(None);
        };
        if !work.sides.have_clients_moved && !work.sides.others().at_source.is_empty() {
            let log = logs.source.clone().only_left_out();
            let Some(returned) = last_values(work, logs, &log, slice, None).await? else { return Ok(None) };
            source.note_returned(returned);
        }
        let Some(target) = last_values(work, logs, &logs.target, slice, None).await? else {
            return Ok(None);
        };
        undecided += source.compare(&target, compacted, &logs.rules.known, tally);
    }
    Ok(Some(undecided))
}

/// The last values of a log as it is now; nothing where there are too many keys.
async fn last_values(
    work: &Work<'_>,
    logs: &Logs,
    log: &Log,
    slice: KeySlice,
    mut tally: Option<&mut Tally>,
) -> Result<Option<LastValues>, VerifyError> {
    let (begin, end) = (log.offset(ListOffsetsAt::Earliest).await?, log.offset(ListOffsetsAt::Latest).await?);
    let mut last = LastValues::new(slice, logs.rules.ignores_times, logs.rules.has_append_times);
    let mut reading = log.read(begin, end);
    while let Some((batches, bytes)) = reading.next().await? {
        for batch in batches {
            if !last.add(&batch, begin).map_err(|source| log.wrong(batch.header().base_offset, source))? {
                return Ok(None);
            }
        }
        if let Some(tally) = &mut tally {
            tally.bytes += bytes as u64;
        }
        work.pace.after(bytes).await;
    }
    Ok(Some(last))
}

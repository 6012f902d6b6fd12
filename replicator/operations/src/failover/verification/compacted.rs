//! A compacted partition: both sides have removed other records, so the last value of each key is compared.

use strait_client::ListOffsetsAt;
use strait_failover::verification::{
    Compacted, KeySlice, LastValues, OffsetPair, PartitionVerification, Tally,
};
use strait_replicator_flow::flow::CopiedPartition;

use super::VerifyError;
use super::log::Log;
use super::work::{Logs, Work};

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
    let compacted = Compacted {
        ends: (end.source, end.target),
        begins: (copied.begin.source, copied.begin.target),
        is_deleted: work.sides.settings(&copied.name.topic).is_deleted,
    };
    let mut passes = 1;
    while passes <= MOST_PASSES {
        let mut tally = Tally { times: entry.tally.times.emptied(), ..Tally::default() };
        if compare_in(passes, (work, logs), compacted, &mut tally).await? {
            (entry.tally, entry.next, entry.end) = (tally, Some(end), Some(end));
            "compacted: the last value of each key was compared".clone_into(&mut entry.reason);
            return Ok(None);
        }
        passes *= 4;
    }
    Ok(Some("its topic is compacted, and has too many keys to be compared".to_owned()))
}

/// Reads both logs so many times, each time for other keys. False where that is not enough.
async fn compare_in(
    passes: u64,
    (work, logs): (&Work<'_>, &Logs),
    compacted: Compacted,
    tally: &mut Tally,
) -> Result<bool, VerifyError> {
    // A sample has some of the keys.
    let parts = (1.0 / work.scope.sample).round().max(1.0) as u64;
    for pass in 0..passes {
        let index = u64::from(work.scope.seed) % parts + pass * parts;
        let slice = KeySlice { index, of: parts * passes };
        // The source first: what the copy brings meanwhile has a later offset at the target.
        let Some(source) = last_values(work, logs, &logs.source, slice, Some(tally)).await? else {
            return Ok(false);
        };
        let Some(target) = last_values(work, logs, &logs.target, slice, None).await? else {
            return Ok(false);
        };
        source.compare(&target, compacted, &logs.rules.known, tally);
    }
    Ok(true)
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
            if !last.add(&batch).map_err(|source| log.wrong(batch.header().base_offset, source))? {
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

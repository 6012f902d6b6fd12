//! The way of fetched batches: past the comparison and the count, to the writer's queue.

use super::continuity::Continuity;
use super::counting::{Admission, Counter};
use super::outcome::Interruption;
use super::read_back::Subject;
use super::writer::Writer;
use crate::rewrite::{Prepared, PreparedKind, SkipReason};

/// Takes in the batches of one fetch, in order. The next fetch begins at `fetch_offset`, unless an item is postponed or replaced. Returns
/// whether the source has replaced records that the target holds.
pub(super) fn take_in(
    counter: &mut Counter<'_>,
    continuity: &Continuity,
    prepared: Vec<Prepared>,
    fetch_offset: i64,
) -> Result<bool, Interruption> {
    assert!(fetch_offset >= counter.window.fetch_offset, "a fetch goes forward");
    let rules = counter.rules;
    counter.window.is_draining = false;
    if let Writer::SameOffsets(same) = counter.writer
        && same.padding(&counter.copied.position).is_some()
    {
        return same.prepare_padding(&prepared, counter.window, counter.copied, rules).map(|()| false);
    }
    let mut expected_offset = std::mem::replace(&mut counter.window.fetch_offset, fetch_offset);
    let queued_before = counter.window.queue.items().len();
    let mut admission = Admission::Admitted;
    for item in prepared {
        if rules.write.source_is_compacted && was_compacted(&item, expected_offset) {
            on_compacted(counter, continuity, &item, expected_offset);
        }
        let (next, leader_epoch) = (item.source_next, item.leader_epoch);
        admission = admit(counter, continuity, item)?;
        if matches!(admission, Admission::Postponed | Admission::Replaced) {
            counter.window.fetch_offset = expected_offset;
            if counter.copied.position.source_offset > expected_offset {
                counter.window.fetch_from(&counter.copied.position);
            }
            break;
        }
        (expected_offset, counter.window.fetched_epoch) = (next, leader_epoch);
    }
    if let Writer::SameOffsets(same) = counter.writer
        && continuity.allows_fetch(counter.window)
    {
        same.enqueue_trailing_hole(counter.window, counter.copied, rules)?;
    }
    counter.window.queue.coalesce_from(queued_before, rules)?;
    if let Writer::Appending(appending) = counter.writer {
        appending.clear_queued(counter.window, counter.copied, rules)?;
    }
    Ok(admission == Admission::Replaced)
}

/// Compaction may have removed records that the target holds beyond the position.
fn on_compacted(counter: &mut Counter<'_>, continuity: &Continuity, item: &Prepared, expected_offset: i64) {
    if counter.writer.same_offsets().is_some() && counter.window.uncounted.total() > 0 {
        counter.copied.note_holes(item, expected_offset);
    }
    if continuity.allows_fetch(counter.window) {
        counter.give_up();
    }
}

fn admit(
    counter: &mut Counter<'_>,
    continuity: &Continuity,
    item: Prepared,
) -> Result<Admission, Interruption> {
    if continuity.has_lost(item.source_base) {
        return Ok(Admission::PassedBy);
    }
    let read_back = &mut counter.window.read_back;
    if read_back.last_record.is_some() && counter.copied.position.target_fingerprint.is_some() {
        read_back.ask(Subject::LastRecord);
        return Ok(Admission::Postponed);
    }
    if !continuity.doubts_target {
        read_back.finish();
    } else if let refused @ (Admission::PassedBy | Admission::Postponed | Admission::Replaced) =
        counter.compare(&item)
    {
        return Ok(refused);
    }
    if counter.rules.cuts.is_empty() {
        return enqueue(counter, item);
    }
    for piece in counter.rules.cut(item)? {
        if !continuity.has_lost(piece.source_base) && enqueue(counter, piece)? == Admission::Postponed {
            return Ok(Admission::Postponed);
        }
    }
    Ok(Admission::Admitted)
}

fn enqueue(counter: &mut Counter<'_>, item: Prepared) -> Result<Admission, Interruption> {
    let Some(item) = counter.without_written(item)? else { return Ok(Admission::Admitted) };
    if item.records() > 0 && counter.window.uncounted.total() == 0 {
        if !counter.window.read_back.unexplained.is_empty() {
            let records = counter.records_of(&item);
            counter.window.read_back.look_for(&records);
            return Ok(Admission::Postponed);
        }
        counter.window.read_back.finish();
    }
    counter.writer.enqueue(item, counter.window, counter.copied, counter.rules).map(|()| Admission::Admitted)
}

/// Whether records are missing before or inside an item that should begin at `expected_offset`.
fn was_compacted(item: &Prepared, expected_offset: i64) -> bool {
    item.source_base > expected_offset
        || match item.kind {
            PreparedKind::Data { .. } => item.source_base + item.records() < item.source_next,
            PreparedKind::Skipped(reason) => reason == SkipReason::Empty,
        }
}

//! The way of fetched batches: past the source's history and the count, to the writer's queue.

use super::counting::Counter;
use super::outcome::Interruption;
use super::source_history::SourceHistory;
use super::writer::Writer;
use crate::rewrite::{Prepared, PreparedKind, SkipReason};

/// Takes in the batches of one fetch, in order. The next fetch begins at `fetch_offset`.
pub(super) fn take_in(
    counter: &mut Counter<'_>,
    history: &SourceHistory,
    prepared: Vec<Prepared>,
    fetch_offset: i64,
) -> Result<(), Interruption> {
    assert!(fetch_offset >= counter.window.fetch_offset, "a fetch goes forward");
    let rules = counter.rules;
    counter.window.is_draining = false;
    if let Writer::SameOffsets(same) = counter.writer
        && same.padding(&counter.copied.position).is_some()
    {
        return same.prepare_padding(&prepared, counter.window, counter.copied, rules);
    }
    let mut expected_offset = std::mem::replace(&mut counter.window.fetch_offset, fetch_offset);
    let queued_before = counter.window.queue.items().len();
    for item in prepared {
        if rules.write.source_is_compacted && was_compacted(&item, expected_offset) {
            on_compacted(counter, history, &item, expected_offset);
        }
        expected_offset = item.source_next;
        counter.window.fetched_epoch = item.leader_epoch;
        if rules.cuts.is_empty() {
            enqueue(counter, history, item)?;
        } else {
            rules.cut(item)?.into_iter().try_for_each(|piece| enqueue(counter, history, piece))?;
        }
    }
    if let Writer::SameOffsets(same) = counter.writer
        && history.allows_fetch(counter.window)
    {
        same.enqueue_trailing_hole(counter.window, counter.copied, rules)?;
    }
    counter.window.queue.coalesce_from(queued_before, rules)?;
    let Writer::Appending(appending) = counter.writer else { return Ok(()) };
    appending.clear_queued(counter.window, counter.copied, rules)
}

/// Compaction may have removed records that the target holds beyond the position.
fn on_compacted(counter: &mut Counter<'_>, history: &SourceHistory, item: &Prepared, expected_offset: i64) {
    if counter.writer.same_offsets().is_some() && counter.window.uncounted.total() > 0 {
        counter.copied.note_holes(item, expected_offset);
    }
    if history.allows_fetch(counter.window) {
        counter.give_up();
    }
}

fn enqueue(counter: &mut Counter<'_>, history: &SourceHistory, item: Prepared) -> Result<(), Interruption> {
    if history.has_lost(item.source_base) || !counter.admits(&item) {
        return Ok(());
    }
    let Some(item) = counter.without_written(item)? else { return Ok(()) };
    counter.writer.enqueue(item, counter.window, counter.copied, counter.rules)
}

/// Whether records are missing before or inside an item that should begin at `expected_offset`.
fn was_compacted(item: &Prepared, expected_offset: i64) -> bool {
    item.source_base > expected_offset
        || match item.kind {
            PreparedKind::Data { .. } => item.source_base + item.records() < item.source_next,
            PreparedKind::Skipped(reason) => reason == SkipReason::Empty,
        }
}

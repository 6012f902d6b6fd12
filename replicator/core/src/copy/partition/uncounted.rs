//! Records that the target holds beyond the position. They are normally counted off as they are fetched again, which shows their
//! source offsets. A reset, a retention gap, a truncation or a changed filter makes the partition pass over them instead.
//!
//! With equal offsets no record is early, so their offsets are proven equal if they fill the target without a gap from the position's
//! source offset on. Otherwise a marker or a foreign record among them may have taken a record's offset, and all of them are reported
//! as late when they are passed over.

use super::copied::{Copied, placed};
use crate::copy::alignment::LateRange;
use crate::copy::identity::Origin;
use crate::copy::position::{Layout, Position, Sequence, WrittenBatch};
use crate::offset_map::Run;
use crate::rewrite::SourceRun;

/// What a partition that keeps its offsets knows of the remote partition.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct RemoteLog {
    pub(super) start: i64,
    /// All in-sync replicas reach this offset.
    pub(super) end: i64,
}

/// With equal offsets, the *offsets* of a compacted topic are counted instead of its records. Markers among them have no sequence.
#[derive(Clone, Copy, Debug)]
pub(super) struct CountedOffsets {
    /// The sequence behind them, and how many of them have a sequence.
    pub(super) next_sequence: Sequence,
    pub(super) records: i64,
}

/// What remains to be counted off.
#[derive(Debug, Default)]
pub(super) struct Uncounted {
    records: Vec<(Origin, i64)>,
    /// Our batches beyond the position, where they do not simply follow it at the target.
    batches: Option<Vec<WrittenBatch>>,
    offsets: Option<CountedOffsets>,
    /// The source offset behind the records, according to the position's layout.
    layout_end: Option<i64>,
}

impl Uncounted {
    pub(super) fn records(records: Vec<(Origin, i64)>, batches: Option<Vec<WrittenBatch>>) -> Self {
        Self { records, batches, offsets: None, layout_end: None }
    }

    pub(super) fn offsets(count: i64, offsets: CountedOffsets) -> Self {
        Self {
            records: vec![(Origin::SOURCE, count)],
            batches: None,
            offsets: Some(offsets),
            layout_end: None,
        }
    }

    /// Looks the records up in a layout, which adds those that must have been written between them.
    pub(super) fn locate(&mut self, layout: &Layout, from: i64) {
        let (end, written) = layout.locate(from, &self.records);
        self.layout_end = Some(end);
        for (origin, records) in written {
            let records = records.max(self.of(origin));
            self.records.retain(|(known, _)| *known != origin);
            self.records.push((origin, records));
        }
    }

    /// `None` unless the layout has the source offsets of records that remain to be counted off.
    pub(super) fn layout_end(&self, position: &Position) -> Option<i64> {
        self.layout_end.filter(|end| position.layout.is_some() && *end > position.source_offset)
    }

    pub(super) fn total(&self) -> i64 {
        self.records.iter().map(|(_, records)| records).sum()
    }

    pub(super) fn of(&self, origin: Origin) -> i64 {
        self.records.iter().find(|(known, _)| *known == origin).map_or(0, |(_, records)| *records)
    }

    /// Whether records that came from a third cluster were found.
    pub(super) fn has_other_origins(&self) -> bool {
        self.records.iter().any(|(origin, _)| *origin != Origin::SOURCE)
    }

    /// The target holds these runs of an origin, which follow the position. The caller moves the source offset.
    pub(super) fn count_off(
        &mut self,
        origin: Origin,
        runs: &[SourceRun],
        copied: &mut Copied,
        remote: Option<RemoteLog>,
    ) {
        self.map(origin, runs, copied, remote);
        let records: i64 = runs.iter().map(|run| run.count).sum();
        if let Some((_, left)) = self.records.iter_mut().find(|(known, _)| *known == origin) {
            *left -= records;
        }
        copied.on_written(runs);
        let position = &mut copied.position;
        position.sequences.advance(origin, records);
        position.target_offset = (position.target_offset + records).max(copied.map.end().target);
    }

    /// Where the runs are is not known if others wrote between them and the log is too long to be searched: then the map starts over.
    fn map(&self, origin: Origin, runs: &[SourceRun], copied: &mut Copied, remote: Option<RemoteLog>) {
        let Some(batches) = &self.batches else {
            return copied.map_runs(placed(runs, copied.position.target_offset));
        };
        let first = copied.position.sequences.get(origin);
        match runs.iter().map(|run| find(batches, origin, first, run)).collect::<Option<Vec<_>>>() {
            Some(found) => copied.map_runs(found.concat()),
            None => {
                copied.break_map();
                // That is harmless if the target has deleted them.
                self.report(copied, remote.filter(|remote| remote.start <= copied.position.target_offset));
            }
        }
    }

    /// If offsets are counted, gives the position the lowest sequence that it can have after some were counted off.
    pub(super) fn correct_for_markers(&self, position: &mut Position, remote: Option<RemoteLog>) {
        let Some((CountedOffsets { next_sequence, records }, remote)) = self.offsets.zip(remote) else {
            return;
        };
        let left = self.total();
        position.sequences.set(Origin::SOURCE, next_sequence.advance(-left.min(records)));
        let most = remote.end - left.min(records);
        position.target_offset = if left == 0 { most } else { position.target_offset.min(most) };
    }

    /// The source offsets of the records, unless they are proven to be equal or need not be.
    pub(super) fn possibly_late(&self, position: &Position, remote: Option<RemoteLog>) -> Option<LateRange> {
        let records = Some(self.total()).filter(|records| *records > 0)?;
        possibly_late(position.source_offset, records, remote?.end)
    }

    /// Call this before the position passes over any of the records.
    pub(super) fn report(&self, copied: &mut Copied, remote: Option<RemoteLog>) {
        copied.report_late(self.possibly_late(&copied.position, remote));
    }

    /// Puts the position's sequences and target offset behind all the records, and returns how many there were.
    pub(super) fn pass_over(&mut self, copied: &mut Copied, remote: Option<RemoteLog>) -> i64 {
        self.report(copied, remote);
        let (total, position) = (self.total(), &mut copied.position);
        for (origin, records) in self.records.iter_mut().filter(|(_, records)| *records > 0) {
            position.sequences.advance(*origin, std::mem::take(records));
        }
        position.target_offset += total;
        position.layout.take_if(|_| total > 0);
        // Offsets include markers, so they are not a number of sequences.
        if let Some((offsets, remote)) = self.offsets.take().zip(remote).filter(|_| total > 0) {
            position.sequences.set(Origin::SOURCE, offsets.next_sequence);
            position.target_offset = remote.end;
        }
        total
    }

    pub(super) fn check_invariants(&self) {
        assert!(
            self.records.iter().all(|(_, left)| *left >= 0),
            "no more is counted off than the target holds"
        );
    }
}

/// The range of so many records from a source offset on, which the target has somewhere below `target_end`.
pub(super) fn possibly_late(first_offset: i64, records: i64, target_end: i64) -> Option<LateRange> {
    let shift = target_end - first_offset - records;
    (shift > 0).then_some(LateRange { first_offset, last_offset: target_end - 1, shift })
}

/// The place of the records of a run that begins `run.index` records after the sequence `first`.
fn find(batches: &[WrittenBatch], origin: Origin, first: Sequence, run: &SourceRun) -> Option<Vec<Run>> {
    let mut found = Vec::new();
    let mut done = 0;
    while done < run.count {
        let sequence = first.advance(run.index + done);
        let inside = |batch: &&WrittenBatch| {
            batch.origin == origin && sequence.since(batch.base_sequence) < batch.records
        };
        let batch = batches.iter().find(inside)?;
        let before = sequence.since(batch.base_sequence);
        let count = (batch.records - before).min(run.count - done);
        found.push(Run {
            source_base: run.source_base + done,
            target_base: batch.base_offset + before,
            count,
        });
        done += count;
    }
    Some(found)
}

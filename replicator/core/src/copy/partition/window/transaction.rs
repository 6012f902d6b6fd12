//! Writing in a transaction: what the target has acknowledged counts only when the commit has stored the position with it.

use crate::copy::partition::copied::{Copied, extend_map, placed};
use crate::copy::partition::in_flight::Sent;
use crate::copy::partition::outcome::Progress;
use crate::copy::position::Position;
use crate::offset_map::{OffsetMap, Run, SealedChunk};

/// What the open transaction has of a partition.
#[derive(Debug)]
pub(in crate::copy::partition) struct Uncommitted {
    pub(super) source_next: i64,
    pub(super) leader_epoch: i32,
    target_offset: i64,
    progress: Progress,
    runs: Vec<Run>,
    /// The map with what the transaction adds, as it is stored in it.
    fork: Option<OffsetMap>,
}

impl Uncommitted {
    /// A position without records before it.
    pub(in crate::copy::partition) fn at(source_next: i64, leader_epoch: i32, target_offset: i64) -> Self {
        Self {
            source_next,
            leader_epoch,
            target_offset,
            progress: Progress::default(),
            runs: Vec::new(),
            fork: None,
        }
    }

    pub(in crate::copy::partition) fn has_records(&self) -> bool {
        !self.runs.is_empty()
    }

    /// Whether the position has been taken for the commit, so that nothing about it may change any more.
    pub(in crate::copy::partition) fn is_sealed(&self) -> bool {
        self.fork.is_some()
    }

    /// Whether a batch at this target offset would lie where the transaction had records.
    pub(in crate::copy::partition) fn has_records_from(&self, target_offset: i64) -> bool {
        self.runs.last().is_some_and(|run| target_offset < run.target_base + run.count)
    }

    pub(super) fn on_acked(&mut self, sent: &Sent, base_offset: i64) {
        (self.source_next, self.leader_epoch) = (sent.source_next, sent.leader_epoch);
        self.target_offset = base_offset + sent.records;
        self.progress.records += sent.records;
        self.progress.bytes += sent.size;
        self.runs.extend(placed(&sent.runs, base_offset));
    }

    /// Moves a position to where the commit will put it.
    pub(in crate::copy::partition) fn advanced(&self, position: &Position) -> Position {
        Position {
            source_offset: self.source_next,
            leader_epoch: self.leader_epoch,
            target_offset: self.target_offset,
            ..position.clone()
        }
    }

    /// The position with the map that the commit will give it, and the chunks that must be stored before it.
    pub(in crate::copy::partition) fn with_map(
        &mut self,
        position: Position,
        map: &mut OffsetMap,
    ) -> (Position, Vec<SealedChunk>) {
        let fork = self.fork.insert(self.fork_of(map));
        let mut chunks = map.merge();
        chunks.extend(fork.seal());
        (Position { map: fork.open_part(), ..position }, chunks)
    }

    pub(in crate::copy::partition) fn commit(mut self, position: Position, copied: &mut Copied) -> Progress {
        let fork = self.fork.take().unwrap_or_else(|| self.fork_of(&copied.map));
        copied.commit(position, fork, self.runs.last().copied());
        self.progress
    }

    /// The map as it will be when the transaction is committed, without its chunks.
    fn fork_of(&self, map: &OffsetMap) -> OffsetMap {
        let mut fork = map.fork();
        self.runs.iter().for_each(|run| extend_map(&mut fork, *run));
        fork.advance(self.source_next);
        fork
    }
}

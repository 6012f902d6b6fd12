//! The cycle of a shard's transaction, for batches that sequences can't protect.
//!
//! A target forgets a producer according to the timestamps of its records, so a batch of old records could be written twice. The records
//! of a compacted source can't be counted a second time. A transaction solves both: its coordinator fences what an earlier instance left
//! behind, and a position that is committed together with the records needs no counting.

// How long a shard waits after failed commits.
mod failed_commits;
// A shard's transactional ids, and which of them are blocked.
mod ids;
// How fast a broker gets transactional batches.
mod pacing;

use std::collections::BTreeSet;

use super::identity::Identity;
use super::partition::{PartitionReplicator, Progress, Wants};
use super::position::Sequence;
use super::publishing::{PositionPublisher, PositionToStore};
use super::slot::PartitionSlot;
use super::state::PartitionState;
pub use failed_commits::FailedCommits;
pub use ids::{BlockedIds, TransactionalId};
pub use pacing::TransactionPacing;

/// How long a transaction takes batches before it is committed. It bounds the delay for readers of committed records.
const OPEN_MS: u64 = 200;
/// Ending one transaction and beginning the next takes four round trips. While partitions are behind, a transaction stays open for so
/// many round trips, which keeps that pause at about a tenth of the time.
const BUSY_ROUND_TRIPS: u64 = 30;
/// The limit of that, which is well below the transaction's timeout.
const LONGEST_OPEN_MS: u64 = 4_000;

/// What the cycle asks its caller to send. Each request is answered by one [`TransactionEvent`].
#[derive(Clone, Debug)]
pub enum TransactionRequest {
    /// Get a new producer epoch, which aborts an open transaction, and publish the producer id in the state topic. Partitions may have
    /// been reset.
    Initialize,
    AddPartitions {
        identity: Identity,
        partitions: Vec<usize>,
        with_state_topic: bool,
    },
    /// Store the chunks, then write the positions within the transaction, without a retry.
    WritePositions {
        identity: Identity,
        sequence: Sequence,
        positions: Vec<PositionToStore>,
    },
    /// Send EndTxn: exactly once at first, and until there is an answer if this `is_retry`.
    Commit {
        identity: Identity,
        is_retry: bool,
    },
    /// Only the state topic can tell how far the shard got, for this reason. The shard must restart, and nothing answers this request.
    Reload(&'static str),
}

/// The answer to a [`TransactionRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionEvent {
    Initialized(Identity),
    /// The partitions that want a transaction show this, and ask again after their backoff.
    InitializationFailed(PartitionState),
    /// The target does not authorize the transactional id, and the flow's `delivery` does not insist on transactions.
    InitializationForbidden,
    /// An earlier owner of the shard could not be fenced at the start, and has been now. It may have committed in between.
    PredecessorFenced,
    PartitionsAdded,
    /// No partition was added, because these cannot be written.
    PartitionsRefused(Vec<(usize, PartitionState)>),
    /// The request failed as a whole, and may have taken effect.
    PartitionsNotAdded(PartitionState),
    PositionsWritten,
    Committed,
    /// The request to write the positions or to commit failed.
    CommitFailed,
}

/// How an event changed the partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionEffect {
    Nothing,
    /// These partitions have joined the transaction, or were refused and may have been reset.
    Changed(Vec<usize>),
    /// These partitions have moved their positions.
    Committed(Vec<(usize, Progress)>),
    /// Any partition may have been reset, or may want a transaction again.
    AllChanged,
    /// All partitions were reset, and must not mark batches as transactional from now on.
    Unavailable,
}

/// What the cycle's timing and safety depend on.
#[derive(Clone, Copy, Debug)]
pub struct TransactionConditions {
    pub now_ms: u64,
    pub target_round_trip_ms: u64,
    /// The open transaction is to end now, and no other is to begin.
    pub is_stopping: bool,
    /// See [`WriteResult`](super::WriteResult).
    pub has_unanswered_position: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Idle,
    Initializing,
    Open {
        /// When its first partitions had joined.
        since_ms: Option<u64>,
    },
    /// It takes no more batches, and waits for those in flight.
    Draining,
    WritingPositions,
    ReadyToCommit {
        is_retry: bool,
    },
    Committing {
        is_retry: bool,
    },
    MustReload(&'static str),
    Unavailable,
}

/// The transaction of one shard, as a state machine: `poll` gives the next request, and `on_event` takes its answer.
///
/// ```text
/// Idle ─▶ Open ─▶ Draining ─▶ WritingPositions ─▶ Committing ─▶ Idle
///  ▲                 │ a member spoiled it
///  └─ Initializing ◀─┘
/// ```
///
/// A transaction is aborted by asking for a new producer epoch, which also refuses batches that are still on their way. Its members go
/// back to their committed positions. When the result of a commit is unknown, the cycle asks for a reload and never guesses.
///
/// A partition that has spoiled a transaction is a *suspect* until the target accepts its batches again. Suspects get short *trial*
/// transactions of their own, in turn with the ordinary ones, so that lasting trouble aborts no healthy partition's records.
#[derive(Debug, Default)]
pub struct TransactionCycle {
    phase: Phase,
    identity: Option<Identity>,
    members: BTreeSet<usize>,
    joining: BTreeSet<usize>,
    wanting: BTreeSet<usize>,
    /// These want a transaction of the other kind than the open one.
    deferred: BTreeSet<usize>,
    /// The open transaction, or else the last one, is for suspects.
    is_trial: bool,
    has_failed: bool,
    /// A partition was removed in this producer epoch. See [`Self::on_removed`].
    needs_new_epoch: bool,
    /// See [`Self::on_unanswered_addition`].
    has_unanswered_addition: bool,
    /// See [`Self::doubt`]. They move to `checking` when the request for the next epoch is sent.
    doubted: BTreeSet<usize>,
    /// The doubted partitions, until such a request has succeeded.
    checking: BTreeSet<usize>,
    /// Counts the records that the transactional producer wrote to the state topic in its epoch.
    state_records: i64,
}

impl TransactionCycle {
    pub fn is_idle(&self) -> bool {
        matches!(self.phase, Phase::Idle | Phase::Unavailable)
    }

    /// Whether a transaction is under way, or a partition wants one.
    pub fn is_needed(&self) -> bool {
        !self.is_idle() || !self.wanting.is_empty() || !self.deferred.is_empty()
    }

    /// Whether the target has refused transactions for good.
    pub fn is_unavailable(&self) -> bool {
        self.phase == Phase::Unavailable
    }

    /// Whether a partition may send batches in the transaction now.
    pub fn takes(&self, index: usize) -> bool {
        matches!(self.phase, Phase::Open { .. }) && !self.has_failed && self.members.contains(&index)
    }

    /// A partition has batches for a transaction.
    pub fn want(&mut self, index: usize) {
        self.wanting.insert(index);
    }

    /// A partition [has spoiled](PartitionReplicator::has_spoiled_transaction) the transaction, which can therefore end at once.
    pub fn on_spoiled(&mut self) {
        self.has_failed |= !self.members.is_empty();
    }

    /// A partition is about to be removed. If it returns, its transactional sequence begins at 0 again, and in the same producer epoch
    /// the target could acknowledge its batch as a duplicate of an earlier one without writing it. So no partition joins before the next
    /// epoch.
    pub fn on_removed(&mut self, removed: &PartitionReplicator) {
        if removed.is_in_transaction() || removed.has_spoiled_transaction() {
            self.on_spoiled();
        }
        self.needs_new_epoch = true;
    }

    /// A request to add partitions got no response. If it arrived after the commit, it would begin an empty transaction, whose marker
    /// would follow the partitions' last records. So a new epoch fences it as soon as the transaction has ended.
    pub fn on_unanswered_addition(&mut self) {
        self.has_unanswered_addition = true;
    }

    /// A remote partition may have lost the marker of an earlier transaction, about whose records its next marker would then decide. So
    /// no partition joins before the next epoch, which is requested as soon as no transaction is open.
    pub fn doubt(&mut self, index: usize) {
        self.doubted.insert(index);
        self.needs_new_epoch = true;
    }

    /// Asks again for the next epoch if the last request has failed, and no partition that wants a transaction has done so.
    pub fn retry_doubts(&mut self) {
        if self.phase == Phase::Idle {
            self.doubted.append(&mut self.checking);
        }
    }

    /// The partitions in which the caller must write lost markers again before it answers [`TransactionRequest::Initialize`].
    pub fn partitions_to_check(&self) -> impl Iterator<Item = usize> {
        self.checking.iter().copied()
    }

    /// The request to send now. The caller must hold a valid lease.
    pub fn poll(
        &mut self,
        partitions: &mut [impl PartitionSlot],
        publisher: &mut PositionPublisher,
        conditions: TransactionConditions,
    ) -> Option<TransactionRequest> {
        match self.phase {
            Phase::Idle if !self.deferred.is_empty() => self.wanting.append(&mut self.deferred),
            Phase::Idle
                if (self.has_unanswered_addition || !self.doubted.is_empty()) && !conditions.is_stopping =>
            {
                return Some(self.initialize());
            }
            Phase::Idle if self.wanting.is_empty() || conditions.is_stopping => return None,
            Phase::Idle if self.identity.is_none() || self.needs_new_epoch => return Some(self.initialize()),
            Phase::Idle => {
                let mut suspects = self.wanting.iter().map(|index| is_suspect(&partitions[*index]));
                self.is_trial =
                    if self.is_trial { suspects.all(|is_one| is_one) } else { suspects.any(|is_one| is_one) };
                self.phase = Phase::Open { since_ms: None };
                return self.join(partitions);
            }
            Phase::Open { since_ms: None } if self.joining.is_empty() => {
                self.phase = Phase::Open { since_ms: Some(conditions.now_ms) };
            }
            Phase::Open { since_ms } if self.must_close(since_ms, partitions, conditions) => {
                self.phase = Phase::Draining;
            }
            Phase::Open { .. } => return self.join(partitions),
            Phase::Draining if !self.is_drained(partitions) => return None,
            Phase::Draining if self.is_spoiled(partitions) => {
                return Some(self.abort(partitions, conditions.now_ms));
            }
            // The partitions that wanted it were removed before they joined.
            Phase::Draining if self.members.is_empty() => self.phase = Phase::Idle,
            Phase::Draining if !publisher.begin_commit() => return None,
            // No sequence shows what a transaction has copied, so its position must stay the last one in the state topic.
            Phase::Draining if conditions.has_unanswered_position => {
                self.phase = Phase::MustReload(
                    "an earlier write of the replication position may still reach the state topic",
                );
            }
            Phase::Draining => return self.write_positions(partitions),
            Phase::ReadyToCommit { is_retry } => {
                self.phase = Phase::Committing { is_retry };
                return Some(TransactionRequest::Commit { identity: self.identity?, is_retry });
            }
            Phase::MustReload(reason) => return Some(TransactionRequest::Reload(reason)),
            Phase::Initializing | Phase::WritingPositions | Phase::Committing { .. } | Phase::Unavailable => {
                return None;
            }
        }
        self.poll(partitions, publisher, conditions)
    }

    /// Why the shard must restart, if it must. Unlike `poll`, this needs no lease.
    pub fn reload_reason(&self) -> Option<&'static str> {
        if let Phase::MustReload(reason) = self.phase { Some(reason) } else { None }
    }

    fn must_close(
        &self,
        since_ms: Option<u64>,
        partitions: &[impl PartitionSlot],
        conditions: TransactionConditions,
    ) -> bool {
        let longest_ms = (conditions.target_round_trip_ms * BUSY_ROUND_TRIPS).min(LONGEST_OPEN_MS);
        let is_busy = || self.members.iter().any(|index| has_more_for_transaction(&partitions[*index]));
        let open_ms = since_ms.map_or(0, |since_ms| conditions.now_ms.saturating_sub(since_ms));
        conditions.is_stopping
            || self.has_failed
            || open_ms >= OPEN_MS && (self.is_trial || open_ms >= longest_ms || !is_busy())
    }

    fn is_drained(&self, partitions: &[impl PartitionSlot]) -> bool {
        let mut members = self.members.iter().filter_map(|index| partitions[*index].replicator());
        self.joining.is_empty() && !members.any(PartitionReplicator::has_transactional_in_flight)
    }

    fn is_spoiled(&self, partitions: &[impl PartitionSlot]) -> bool {
        let mut members = self.members.iter().filter_map(|index| partitions[*index].replicator());
        self.has_failed || members.any(PartitionReplicator::has_spoiled_transaction)
    }

    fn initialize(&mut self) -> TransactionRequest {
        (self.phase, self.identity, self.needs_new_epoch) = (Phase::Initializing, None, false);
        self.has_unanswered_addition = false;
        self.checking.append(&mut self.doubted);
        TransactionRequest::Initialize
    }

    fn join(&mut self, partitions: &[impl PartitionSlot]) -> Option<TransactionRequest> {
        if !self.joining.is_empty() || self.has_failed || self.needs_new_epoch {
            return None;
        }
        for index in std::mem::take(&mut self.wanting) {
            // The last commit may have taken its batches out of transactions since it asked.
            let is_wanted = partitions[index].replicator().is_some_and(|one| !one.avoids_transaction());
            if is_wanted && !self.members.contains(&index) {
                let fits = is_suspect(&partitions[index]) == self.is_trial;
                (if fits { &mut self.joining } else { &mut self.deferred }).insert(index);
            }
        }
        let identity = self.identity.filter(|_| !self.joining.is_empty())?;
        let partitions = self.joining.iter().copied().collect();
        Some(TransactionRequest::AddPartitions {
            identity,
            partitions,
            with_state_topic: self.members.is_empty(),
        })
    }

    fn abort(&mut self, partitions: &mut [impl PartitionSlot], now_ms: u64) -> TransactionRequest {
        for index in std::mem::take(&mut self.members) {
            if let Some(member) = partitions[index].replicator_mut() {
                member.on_aborted(now_ms);
            }
        }
        self.has_failed = false;
        self.initialize()
    }

    fn write_positions(&mut self, partitions: &mut [impl PartitionSlot]) -> Option<TransactionRequest> {
        let identity = self.identity?;
        let uncommitted = self.members.iter().filter_map(|index| {
            let (position, chunks) = partitions[*index].replicator_mut()?.uncommitted_position()?;
            Some(PositionToStore { index: *index, position, chunks })
        });
        let positions: Vec<PositionToStore> = uncommitted.collect();
        let sequence = Sequence::from_offset(self.state_records);
        self.state_records += positions.len() as i64;
        self.phase = Phase::WritingPositions;
        Some(TransactionRequest::WritePositions { identity, sequence, positions })
    }

    /// Takes the answer to the last request. Check `reload_reason` afterwards.
    pub fn on_event(
        &mut self,
        event: TransactionEvent,
        partitions: &mut [impl PartitionSlot],
        publisher: &mut PositionPublisher,
        now_ms: u64,
    ) -> TransactionEffect {
        match event {
            TransactionEvent::Initialized(identity) => {
                replicators(partitions).for_each(PartitionReplicator::on_transactional_identity);
                (self.identity, self.state_records, self.phase) = (Some(identity), 0, Phase::Idle);
                self.checking.clear();
                return TransactionEffect::AllChanged;
            }
            TransactionEvent::InitializationFailed(cause) => {
                self.phase = Phase::Idle;
                let refused =
                    std::mem::take(&mut self.wanting).into_iter().map(|index| (index, cause.clone()));
                return postpone(refused, true, partitions, now_ms);
            }
            TransactionEvent::InitializationForbidden => {
                self.phase = Phase::Unavailable;
                self.wanting.clear();
                self.deferred.clear();
                replicators(partitions).for_each(|replicator| replicator.reset(now_ms));
                return TransactionEffect::Unavailable;
            }
            TransactionEvent::PredecessorFenced => {
                self.phase = Phase::MustReload("the flow's previous owner could only now be fenced");
            }
            TransactionEvent::PartitionsAdded => {
                let joined = self.joining.iter().copied().collect();
                self.members.append(&mut self.joining);
                return TransactionEffect::Changed(joined);
            }
            TransactionEvent::PartitionsRefused(refused) => {
                self.wanting.append(&mut self.joining);
                refused.iter().for_each(|(index, _)| _ = self.wanting.remove(index));
                if self.members.is_empty() {
                    self.phase = Phase::Idle;
                }
                return postpone(refused, false, partitions, now_ms);
            }
            TransactionEvent::PartitionsNotAdded(cause) => {
                let refused = Vec::from_iter(self.joining.iter().map(|index| (*index, cause.clone())));
                self.wanting.retain(|index| !self.joining.contains(index));
                self.members.append(&mut self.joining);
                self.has_failed = true;
                return postpone(refused, false, partitions, now_ms);
            }
            TransactionEvent::PositionsWritten => self.phase = Phase::ReadyToCommit { is_retry: false },
            TransactionEvent::Committed => return self.on_committed(partitions, publisher),
            TransactionEvent::CommitFailed if self.phase == (Phase::Committing { is_retry: false }) => {
                self.phase = Phase::ReadyToCommit { is_retry: true };
            }
            TransactionEvent::CommitFailed => {
                self.phase = Phase::MustReload("it is unknown whether the target committed a transaction");
            }
        }
        TransactionEffect::Nothing
    }

    fn on_committed(
        &mut self,
        partitions: &mut [impl PartitionSlot],
        publisher: &mut PositionPublisher,
    ) -> TransactionEffect {
        if self.is_spoiled(partitions) {
            // That member has forgotten the committed position, and would copy its records again.
            self.phase = Phase::MustReload("a partition was reset while its transaction was being committed");
            return TransactionEffect::Nothing;
        }
        if self.phase == (Phase::Committing { is_retry: true }) {
            // The first EndTxn may still arrive, and would end the next transaction of this epoch before its positions are in it.
            self.identity = None;
        }
        self.phase = Phase::Idle;
        publisher.end_commit();
        let members = std::mem::take(&mut self.members).into_iter();
        let progress =
            members.filter_map(|index| Some((index, partitions[index].replicator_mut()?.on_committed())));
        TransactionEffect::Committed(progress.collect())
    }
}

/// Each of these partitions shows its cause, and asks again after its backoff.
fn postpone(
    refused: impl IntoIterator<Item = (usize, PartitionState)>,
    is_lasting: bool,
    partitions: &mut [impl PartitionSlot],
    now_ms: u64,
) -> TransactionEffect {
    let changed = refused.into_iter().filter_map(|(index, cause)| {
        partitions[index].replicator_mut()?.on_transaction_refused(cause, is_lasting, now_ms);
        Some(index)
    });
    TransactionEffect::Changed(changed.collect())
}

fn is_suspect(partition: &impl PartitionSlot) -> bool {
    partition.replicator().is_some_and(PartitionReplicator::is_suspect)
}

/// A member whose next batch is not transactional is waiting for the commit, so its backlog must not keep the transaction open.
fn has_more_for_transaction(member: &impl PartitionSlot) -> bool {
    let awaits_commit = |one: &PartitionReplicator| {
        one.queued_bytes() > 0 && !one.has_transactional_in_flight() && one.wants() != Wants::Transaction
    };
    member.is_behind() && !member.replicator().is_some_and(awaits_commit)
}

fn replicators(partitions: &mut [impl PartitionSlot]) -> impl Iterator<Item = &mut PartitionReplicator> {
    partitions.iter_mut().filter_map(PartitionSlot::replicator_mut)
}

#[cfg(test)]
mod tests;

//! The calls by which the shard's [`TransactionCycle`](crate::copy::TransactionCycle) takes a partition through a transaction.
//!
//! A refusal that proves that nothing was written costs the transaction nothing: the batch goes back to the queue, and the batches
//! before it are committed. Only a partition that loses track of its batches spoils the transaction.

use strait_wire::error_code::ErrorCode;

use super::PartitionReplicator;
use crate::copy::partition::appending::uncommitted_position;
use crate::copy::partition::attempts::Spoiled;
use crate::copy::partition::in_flight::Sent;
use crate::copy::partition::outcome::{Progress, Wants, is_about_content, is_before_append};
use crate::copy::partition::window::Window;
use crate::copy::position::Position;
use crate::copy::state::PartitionState;
use crate::offset_map::SealedChunk;

impl PartitionReplicator {
    /// Whether a batch of a transaction is not answered yet.
    pub fn has_transactional_in_flight(&self) -> bool {
        self.phase.in_flight().has_transactional()
    }

    /// Whether the open transaction holds, or may come to hold, records or a position that the partition knows of.
    pub fn is_in_transaction(&self) -> bool {
        self.has_transactional_in_flight()
            || self.phase.window().is_some_and(|window| window.uncommitted.is_some())
    }

    /// Whether the open transaction must be aborted, because the partition no longer knows what that holds of it.
    pub fn has_spoiled_transaction(&self) -> bool {
        self.attempts.spoiled.is_open_one
    }

    /// Whether the partition spoiled its last transaction, so that it shares the next one with no healthy partition.
    pub(crate) fn is_suspect(&self) -> bool {
        self.attempts.spoiled.in_a_row > 0
    }

    /// Whether the leader must ask the coordinator before it accepts the partition's next batch in the transaction.
    pub fn needs_verification(&self) -> bool {
        !self.phase.window().is_some_and(Window::is_verified)
    }

    /// Whether the partition adds nothing more to the open transaction, and waits for its commit.
    pub fn holds_last_record(&self) -> bool {
        self.phase.window().is_some_and(Window::holds_last_record)
    }

    /// Whether joining a transaction would only put a marker behind the partition's last record.
    pub(crate) fn avoids_transaction(&self) -> bool {
        let next = self.phase.window().and_then(|window| window.queue.next_data());
        self.rules.ends_with_record() && !next.is_some_and(|next| next.transactional)
    }

    /// The partition cannot have a transaction now, and asks again after a backoff. It shows the cause at once if that `is_lasting`.
    pub(crate) fn on_transaction_refused(&mut self, cause: PartitionState, is_lasting: bool, now_ms: u64) {
        if self.wants() == Wants::Transaction {
            self.event(|this| this.postpone(now_ms));
            self.show_trouble(cause, is_lasting);
        }
    }

    /// The queue is kept for the first few attempts. After that it would only take memory from healthy partitions.
    fn postpone(&mut self, now_ms: u64) {
        let keeps_queue = !self.attempts.are_lasting() || self.is_in_transaction();
        match self.phase.window_mut().filter(|_| keeps_queue) {
            Some(window) => window.looks.require(now_ms + self.attempts.on_failure()),
            None => self.back_off(now_ms),
        }
    }

    pub(super) fn on_refused_in_transaction(&mut self, mut sent: Sent, code: ErrorCode, now_ms: u64) {
        let follows_refused = sent.item.is_none();
        let is_unwritten =
            is_before_append(code) || follows_refused && code == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER;
        let writer = self.writer.appending_mut().zip(self.phase.window_mut());
        let Some((appending, window)) = writer.filter(|_| is_unwritten) else {
            self.attempts.spoiled.add_open_one();
            return self.retry_after_refusal(code, now_ms);
        };
        if follows_refused {
            return;
        }
        appending.take_back(&mut sent, window);
        if !is_about_content(code) {
            self.postpone(now_ms);
            self.show_trouble(PartitionState::after_refusal(code), false);
        } else if window.is_settled() {
            self.on_content_refused(&sent, code, now_ms);
        } else {
            // The records before it are committed first, and it is refused again as the first batch of the next transaction.
            window.looks.require(now_ms);
        }
    }

    /// The position as it will be when the transaction is committed, and chunks of its map that must be stored before
    /// it; `None` when the transaction has nothing of this partition.
    pub fn uncommitted_position(&mut self) -> Option<(Position, Vec<SealedChunk>)> {
        uncommitted_position(self.phase.window_mut()?, &mut self.copied, &self.rules)
    }

    /// The transaction is committed, with the position in it.
    pub fn on_committed(&mut self) -> Progress {
        self.event(|this| {
            let (appending, window) = this.writer.appending_mut().zip(this.phase.window_mut())?;
            let progress = appending.commit(window, &mut this.copied, &this.rules)?;
            this.attempts.spoiled = Spoiled::default();
            let routed = appending.route_after_commit(window, &mut this.copied, &this.rules);
            this.unless_interrupted(routed);
            Some(progress)
        })
        .unwrap_or_default()
    }

    /// The transaction is aborted: its records are copied again.
    pub fn on_aborted(&mut self, now_ms: u64) {
        if let Some(appending) = self.writer.appending_mut() {
            appending.on_aborted(&self.rules);
        }
        if self.is_in_transaction() && !self.has_spoiled_transaction() {
            // Another partition has caused this.
            self.attempts.spoiled = Spoiled::default();
            self.reset(now_ms);
            self.attempts.spoiled = Spoiled::default();
        }
        self.attempts.spoiled.is_open_one = false;
    }

    /// The transactional producer has a new epoch, in which sequences begin at 0.
    pub fn on_transactional_identity(&mut self) {
        self.attempts.spoiled.is_open_one = false;
        if let Some(appending) = self.writer.appending_mut() {
            appending.on_new_epoch();
        }
    }
}

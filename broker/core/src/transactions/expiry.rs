//! Transactions that timed out, and ids that expired.

use super::coordinator::Transactions;
use super::effects::Effects;
use super::transaction::State;
use crate::clocks::Clocks;
use crate::internal_record::TransactionRecord;

/// The two clocks are read one after the other, so a smaller change of their difference does not mean that one was set.
const SMALLEST_CLOCK_STEP_MS: u64 = 1_000;

impl Transactions {
    /// Keeps timeouts monotonic. A transaction's start is stored as a time of the wall clock, so if somebody has set that clock
    /// since the last call, the starts of open transactions move with it. Call this before each method that takes the time.
    pub fn set_clocks(&mut self, now: Clocks) {
        let step_ms = now.offset_ms().saturating_sub(*self.clock_offset_ms.get_or_insert(now.offset_ms()));
        if step_ms.unsigned_abs() < SMALLEST_CLOCK_STEP_MS {
            return;
        }
        self.clock_offset_ms = Some(now.offset_ms());
        for transaction in self.by_id.values_mut().filter(|transaction| transaction.state == State::Ongoing) {
            transaction.started_ms = transaction.started_ms.saturating_add(step_ms);
        }
    }

    /// Aborts transactions that took longer than their timeout, under an epoch that fences their producers. Kafka looks
    /// every 10 s (`transaction.abort.timed.out.transaction.cleanup.interval.ms`).
    pub fn abort_timed_out(&mut self, now_ms: i64) -> Effects {
        let timed_out = self.by_id.iter().filter(|(_, transaction)| {
            let deadline_ms = transaction.started_ms.saturating_add(transaction.timeout_ms.into());
            transaction.state == State::Ongoing && deadline_ms < now_ms
        });
        let timed_out: Vec<String> = timed_out.map(|(id, _)| id.clone()).collect();
        let mut effects = Effects::default();
        for id in timed_out {
            self.fence(&id, now_ms, &mut effects);
        }
        effects
    }

    /// Forgets ids without a transaction that were not used for `transactional.id.expiration.ms`. Kafka looks hourly.
    pub fn expire_ids(&mut self, now_ms: i64) -> Effects {
        let idle_since_ms = now_ms.saturating_sub(self.settings.id_expiration_ms);
        let mut effects = Effects::default();
        self.by_id.retain(|id, transaction| {
            let is_idle = match transaction.state {
                State::Empty | State::CompleteCommit | State::CompleteAbort => {
                    transaction.updated_ms <= idle_since_ms
                }
                State::Ongoing | State::PrepareCommit | State::PrepareAbort => false,
            };
            if is_idle {
                effects.records.push(TransactionRecord { transactional_id: id.clone(), value: None });
            }
            !is_idle
        });
        effects
    }

    /// When [`Self::abort_timed_out`] has something to do next, in milliseconds.
    pub fn next_deadline(&self) -> Option<i64> {
        let ongoing = self.by_id.values().filter(|transaction| transaction.state == State::Ongoing);
        let deadlines = ongoing.map(|transaction| {
            transaction.started_ms.saturating_add(transaction.timeout_ms.into()).saturating_add(1)
        });
        deadlines.min()
    }
}

//! The states of a transactional producer (`TransactionManager`), without I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_wire::error_code::ErrorCode;

use super::error::ProducerError;
use crate::cluster::TopicPartition;

#[derive(Clone, Debug)]
pub(crate) enum Phase {
    Uninitialized,
    Ready,
    Open,
    Committing,
    Aborting,
    /// The transaction can only be aborted.
    Failed(Arc<ProducerError>),
    /// The producer can only be closed.
    Fatal(Arc<ProducerError>),
}

impl Phase {
    fn name(&self) -> &'static str {
        match self {
            Self::Uninitialized => "uninitialized",
            Self::Ready => "not in a transaction",
            Self::Open => "in a transaction",
            Self::Committing => "committing",
            Self::Aborting => "aborting",
            Self::Failed(_) => "in a failed transaction",
            Self::Fatal(_) => "in a fatal error state",
        }
    }
}

/// Partitions by topic.
#[derive(Clone, Debug, Default)]
pub(crate) struct Partitions(BTreeMap<String, BTreeSet<i32>>);

impl Partitions {
    pub(crate) fn contains(&self, topic: &str, partition: i32) -> bool {
        self.0.get(topic).is_some_and(|partitions| partitions.contains(&partition))
    }

    pub(crate) fn insert(&mut self, topic: &str, partition: i32) {
        match self.0.get_mut(topic) {
            Some(partitions) => partitions.insert(partition),
            None => self.0.entry(topic.to_owned()).or_default().insert(partition),
        };
    }

    /// Removes and returns all of them.
    pub(crate) fn take(&mut self) -> Vec<TopicPartition> {
        let topics = std::mem::take(&mut self.0).into_iter();
        topics
            .flat_map(|(topic, partitions)| partitions.into_iter().map(move |index| (topic.clone(), index)))
            .collect()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// A transactional producer's transactions.
#[derive(Debug)]
pub(crate) struct Transaction {
    pub(crate) phase: Phase,
    /// Partitions that were added to the transaction.
    pub(crate) added: Partitions,
    /// Partitions with records that are still to be added.
    pub(crate) pending: Partitions,
    /// A request to add partitions is in flight.
    pub(crate) adding: bool,
    /// The transaction may have been started at the coordinator.
    pub(crate) started: bool,
    /// The coordinator has accepted a partition or a group for it.
    pub(crate) confirmed: bool,
    /// Sequences have gaps: the next transaction needs a new epoch.
    pub(crate) bump: bool,
}

impl Default for Transaction {
    fn default() -> Self {
        let (added, pending) = Default::default();
        Self {
            phase: Phase::Uninitialized,
            added,
            pending,
            adding: false,
            started: false,
            confirmed: false,
            bump: false,
        }
    }
}

impl Transaction {
    fn refuse<T>(&self, action: &'static str) -> Result<T, ProducerError> {
        Err(match &self.phase {
            Phase::Failed(error) => ProducerError::Abortable(error.clone()),
            Phase::Fatal(error) => ProducerError::Fatal(error.clone()),
            phase => ProducerError::InvalidState { action, state: phase.name() },
        })
    }

    pub(crate) fn check_init(&self) -> Result<(), ProducerError> {
        match self.phase {
            Phase::Uninitialized => Ok(()),
            _ => self.refuse("initialization"),
        }
    }

    pub(crate) fn on_initialized(&mut self) {
        *self = Self { phase: Phase::Ready, ..Self::default() };
    }

    pub(crate) fn begin(&mut self) -> Result<(), ProducerError> {
        match self.phase {
            Phase::Ready => {
                self.phase = Phase::Open;
                Ok(())
            }
            _ => self.refuse("beginning a transaction"),
        }
    }

    /// Fails unless records and offsets can be added to the transaction.
    pub(crate) fn check_open(&self, action: &'static str) -> Result<(), ProducerError> {
        match self.phase {
            Phase::Open => Ok(()),
            _ => self.refuse(action),
        }
    }

    /// A commit can be repeated after a timeout.
    pub(crate) fn commit(&mut self) -> Result<(), ProducerError> {
        match self.phase {
            Phase::Open | Phase::Committing => {
                self.phase = Phase::Committing;
                Ok(())
            }
            _ => self.refuse("a commit"),
        }
    }

    pub(crate) fn abort(&mut self) -> Result<(), ProducerError> {
        match &self.phase {
            Phase::Open | Phase::Aborting => {}
            Phase::Failed(_) => self.bump = true,
            _ => return self.refuse("aborting a transaction"),
        }
        self.phase = Phase::Aborting;
        Ok(())
    }

    /// Whether the coordinator has refused an abort only because the transaction never reached it. The request that was to start it may
    /// still arrive, so the next one needs a new epoch.
    pub(crate) fn is_aborted_despite(&mut self, code: Option<ErrorCode>) -> bool {
        let is_unknown = matches!(self.phase, Phase::Aborting)
            && !self.confirmed
            && code == Some(ErrorCode::INVALID_TXN_STATE);
        self.bump |= is_unknown;
        is_unknown
    }

    /// The coordinator ended the transaction.
    pub(crate) fn on_ended(&mut self) {
        *self = Self { phase: Phase::Ready, ..Self::default() };
    }

    /// A request of the transaction failed. A fatal error is final.
    pub(crate) fn on_failure(&mut self, error: Arc<ProducerError>, fatal: bool) {
        self.phase = match (&self.phase, fatal) {
            (Phase::Fatal(_), _) => return,
            (_, true) => Phase::Fatal(error),
            (Phase::Open | Phase::Committing, false) => Phase::Failed(error),
            (Phase::Aborting, false) => {
                self.bump = true;
                return;
            }
            (Phase::Uninitialized | Phase::Ready | Phase::Failed(_), false) => return,
        };
    }

    /// The error after which nothing more is sent.
    pub(crate) fn failure(&self) -> Option<ProducerError> {
        match &self.phase {
            Phase::Failed(error) => Some(ProducerError::Abortable(error.clone())),
            Phase::Fatal(error) => Some(ProducerError::Fatal(error.clone())),
            _ => None,
        }
    }

    /// A record goes to this partition.
    pub(crate) fn on_record(&mut self, topic: &str, partition: i32) {
        if !self.added.contains(topic, partition) {
            self.pending.insert(topic, partition);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_are_limited_by_the_phase() {
        let mut transaction = Transaction::default();
        assert!(transaction.begin().is_err(), "not initialized");
        transaction.check_init().expect("the first time");
        transaction.on_initialized();
        assert!(transaction.check_init().is_err(), "once is enough");
        assert!(transaction.check_open("send").is_err());
        transaction.begin().expect("ready");
        assert!(transaction.begin().is_err(), "one at a time");
        transaction.check_open("send").expect("open");
        transaction.commit().expect("open");
        transaction.commit().expect("asked again");
        assert!(transaction.abort().is_err(), "it may be committed already");
        transaction.on_ended();
        transaction.begin().expect("the next one");
    }

    #[test]
    fn a_transaction_that_never_reached_its_coordinator_can_be_aborted() {
        for confirmed in [false, true] {
            let mut transaction = Transaction { phase: Phase::Open, confirmed, ..Transaction::default() };
            assert!(
                !transaction.is_aborted_despite(Some(ErrorCode::INVALID_TXN_STATE)),
                "it is not aborting"
            );
            transaction.abort().expect("open");
            assert!(!transaction.is_aborted_despite(Some(ErrorCode::PRODUCER_FENCED)));
            let is_aborted = transaction.is_aborted_despite(Some(ErrorCode::INVALID_TXN_STATE));
            assert_eq!((is_aborted, transaction.bump), (!confirmed, !confirmed));
        }
    }

    #[test]
    fn after_a_failure_only_an_abort_is_allowed() {
        let mut transaction = Transaction::default();
        transaction.on_initialized();
        transaction.begin().expect("ready");
        transaction.on_failure(Arc::new(ProducerError::Aborted), false);
        let error = transaction.commit().expect_err("it failed");
        assert!(error.is_abortable(), "{error}");
        transaction.abort().expect("that helps");
        assert!(transaction.bump, "sequences have gaps");
        transaction.on_ended();
        transaction.begin().expect("again");
        transaction.on_failure(Arc::new(ProducerError::Aborted), true);
        assert!(transaction.abort().expect_err("fenced").is_fatal());
        transaction.on_failure(Arc::new(ProducerError::Closed), false);
        assert!(transaction.failure().expect("it stays").is_fatal());
    }
}

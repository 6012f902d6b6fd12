//! The transactional API of the producer (KIP-98).

use std::sync::Arc;
use std::time::Duration;

use strait_wire::error_code::ErrorClass;

use super::error::ProducerError;
use super::handle::Producer;
use super::transaction_state::Phase;
use super::verdict::is_fatal;
use crate::error::ClientError;
use crate::transaction::{TransactionCoordinator, TransactionResult};

impl Producer {
    /// Fences earlier producers with this transactional id and aborts their open transaction. To be called once, before
    /// the first transaction.
    pub async fn init_transactions(&self) -> Result<(), ProducerError> {
        let coordinator = self.coordinator()?;
        self.shared.state().transaction.check_init()?;
        let identity = coordinator.init_producer_id(self.transaction_timeout()).await;
        let identity = identity.map_err(|error| self.on_refused(error))?;
        let mut state = self.shared.state();
        state.identity = Some(identity);
        state.transaction.on_initialized();
        Ok(())
    }

    pub fn begin_transaction(&self) -> Result<(), ProducerError> {
        self.coordinator()?;
        self.shared.state().transaction.begin()
    }

    /// Sends all records and commits the transaction. After an abortable error, abort it; after a timeout, repeat the
    /// commit.
    pub async fn commit_transaction(&self) -> Result<(), ProducerError> {
        self.coordinator()?;
        self.shared.state().transaction.commit()?;
        self.flush().await;
        if let Some(error) = self.shared.state().transaction.failure() {
            return Err(error);
        }
        self.end(TransactionResult::Commit).await
    }

    /// Aborts the transaction. Records that were not sent yet are dropped.
    pub async fn abort_transaction(&self) -> Result<(), ProducerError> {
        self.coordinator()?;
        self.shared.state().transaction.abort()?;
        self.shared.abort_unsent();
        self.flush().await;
        self.end(TransactionResult::Abort).await
    }

    async fn end(&self, result: TransactionResult) -> Result<(), ProducerError> {
        let coordinator = self.coordinator()?;
        let (started, identity) = {
            let state = self.shared.state();
            (state.transaction.started, state.identity)
        };
        if let Some(identity) = identity.filter(|_| started)
            && let Err(error) = coordinator.end(identity, result).await
        {
            let code = if let ClientError::Broker { error, .. } = &error { Some(error.code) } else { None };
            if !self.shared.state().transaction.is_aborted_despite(code) {
                return Err(self.on_refused(error));
            }
        }
        // After the flush, as batches can fail until then.
        if self.shared.state().transaction.bump {
            self.raise_epoch(coordinator).await?;
        }
        self.shared.state().transaction.on_ended();
        Ok(())
    }

    /// After a failure the sequences have gaps, so they restart with a new epoch.
    async fn raise_epoch(&self, coordinator: &TransactionCoordinator) -> Result<(), ProducerError> {
        let Some(identity) = self.shared.state().identity else { return Ok(()) };
        let raised = coordinator.bump_epoch(self.transaction_timeout(), identity).await;
        let raised = raised.map_err(|error| self.on_refused(error))?;
        let mut state = self.shared.state();
        state.identity = Some(raised);
        state.accumulator.queues().for_each(|(_, _, queue)| queue.sequences.restart(raised));
        Ok(())
    }

    pub(crate) fn coordinator(&self) -> Result<&TransactionCoordinator, ProducerError> {
        self.coordinator.as_deref().ok_or(ProducerError::NotTransactional)
    }

    fn transaction_timeout(&self) -> Duration {
        let timeout_ms = i64::from(self.shared.config.transaction_timeout_ms);
        Duration::from_millis(timeout_ms.max(0).unsigned_abs())
    }

    /// Some errors of a coordinator are fatal, others fail the transaction. After a timeout the call can be repeated.
    pub(crate) fn on_refused(&self, error: ClientError) -> ProducerError {
        let is_late = matches!(error, ClientError::Deadline { .. } | ClientError::Bootstrap { .. });
        let error = ProducerError::from(error);
        if is_late {
            return error;
        }
        let fatal = error.code().is_some_and(|code| code.class() == ErrorClass::Fenced || is_fatal(code));
        let mut state = self.shared.state();
        let initializing = matches!(state.transaction.phase, Phase::Uninitialized);
        state.transaction.on_failure(Arc::new(error.clone()), fatal && !initializing);
        state.transaction.failure().unwrap_or(error)
    }
}

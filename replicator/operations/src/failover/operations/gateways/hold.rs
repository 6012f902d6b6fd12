//! Brings the gateway's clients to a point at which none has an open transaction, and holds them there.
//!
//! A producer that ends a transaction cannot begin the next one until the switch. That can stop a thread which has another producer with
//! an open transaction, so at first Strait lets all of them take one more step from time to time.

use std::time::Duration;

use strait_failover::differences::OPEN_TRANSACTIONS;
use strait_failover::gateways::Phase;
use strait_failover::report::Findings;
use tokio::time::Instant;

use super::{GatewaySteps, producers};
use crate::failover::acceptances::is_accepted;
use crate::failover::operations::outcome::{NotDone, Tried, changed};
use crate::failover::operations::progress::listed;
use crate::wait::Wait;

const TRANSACTION_INTERVAL: Duration = Duration::from_millis(25);
/// How long one attempt waits for transactions to end.
const ROUND: Duration = Duration::from_millis(600);
/// Each step lets slow producers begin long transactions, so none follows after this time.
const LAST_STEP: Duration = Duration::from_millis(2_500);
/// The rest of the hold is needed for the move itself.
const ABORTED_AFTER: Duration = Duration::from_secs(4);

impl GatewaySteps<'_> {
    /// `began` is the time of the first attempt. If a transaction has slipped in, the next attempt lets it end.
    pub(in crate::failover::operations) async fn hold(
        &self,
        began: Instant,
        findings: &mut Findings,
    ) -> Tried {
        let may_abort = began.elapsed() >= ABORTED_AFTER
            && is_accepted(&self.steps.context, &self.outgoing_flow()?.id(), OPEN_TRANSACTIONS);
        if !may_abort && !self.open_transactions().await?.is_empty() {
            self.end_transactions(began).await?;
        }
        self.direct_all(Phase::Holding).await?;
        let ids = self.open_transactions().await?;
        if !ids.is_empty() {
            if !may_abort {
                return Err(self.still_open(&ids)?);
            }
            self.abort_transactions(ids, findings).await?;
        }
        self.start_seating().await?;
        changed("the gateway holds all writes, and none of its clients has an open transaction")
    }

    async fn open_transactions(&self) -> Result<Vec<String>, NotDone> {
        let (old, alias) = (self.steps.cluster(self.left).await?, self.steps.alias(self.left)?);
        producers::open(&old, &self.usage()).await.map_err(|error| NotDone::at_cluster(&alias, &error))
    }

    fn still_open(&self, ids: &[String]) -> Result<NotDone, NotDone> {
        Ok(NotDone::not_yet(format!(
            "transactions are open at {}: {}; to let moves abort such transactions, run `strait repair accept {} {OPEN_TRANSACTIONS}`",
            self.steps.alias(self.left)?,
            listed(ids),
            self.outgoing_flow()?.id()
        )))
    }

    async fn end_transactions(&self, began: Instant) -> Result<(), NotDone> {
        let mut directive = self.next_directive(Phase::EndingTransactions)?;
        let is_repeated = directive == self.directives.newest()?;
        if is_repeated && began.elapsed() < LAST_STEP && self.usage().transactional_ids.len() > 1 {
            directive = directive.followed_by(Phase::EndingTransactions, self.steps.asked.started_at_ms);
        }
        self.direct(&directive).await?;
        let wait = Wait::every(TRANSACTION_INTERVAL).at_most(ROUND);
        loop {
            let ids = self.open_transactions().await?;
            if ids.is_empty() {
                return Ok(());
            } else if !wait.pause().await {
                return Err(self.still_open(&ids)?);
            }
        }
    }

    /// Their producers are not carried across, so they learn of it as they would after a failover.
    async fn abort_transactions(&self, ids: Vec<String>, findings: &mut Findings) -> Result<(), NotDone> {
        let (old, alias) = (self.steps.cluster(self.left).await?, self.steps.alias(self.left)?);
        self.steps.aborted_transactions.lock().await.extend(ids.iter().cloned());
        findings.note(format!(
            "Strait has aborted these transactions, because they did not end: {}",
            listed(&ids)
        ));
        producers::abort(&old, ids).await.map_err(|error| NotDone::at_cluster(&alias, &error))
    }
}

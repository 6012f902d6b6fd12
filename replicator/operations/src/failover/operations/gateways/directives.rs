//! Writes directives to the instances of a gateway, and waits until they are obeyed.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use strait_failover::gateways::{Arrival, Attendance, Board, Directive, StoredArrival, arrival_records};
use strait_replicator_flow::configuration::Flow;
use tokio::time::{Instant, sleep, timeout};

use crate::failover::FailoverContext;
use crate::failover::operations::outcome::NotDone;
use crate::failover::operations::progress::listed;

const POLL_INTERVAL: Duration = Duration::from_millis(15);
/// How long a write waits for a cluster that it can do without. The guard repeats it.
const OPTIONAL_LIMIT: Duration = Duration::from_secs(1);

/// What one runner has seen of the instances.
#[derive(Default)]
pub(in crate::failover::operations) struct Roll(Mutex<Attendance<std::time::Instant>>);

/// The directives of one pair's gateway.
pub(in crate::failover::operations) struct Directives<'a> {
    context: &'a FailoverContext,
    flow: Flow,
    roll: &'a Roll,
}

impl<'a> Directives<'a> {
    pub(in crate::failover::operations) fn new(
        context: &'a FailoverContext,
        flow: Flow,
        roll: &'a Roll,
    ) -> Self {
        Self { context, flow, roll }
    }

    pub(super) fn board(&self) -> Board {
        self.context.control.gateway_board(&self.flow)
    }

    pub(super) fn newest(&self) -> Result<Directive, NotDone> {
        self.board()
            .directive()
            .map_err(NotDone::lasting)?
            .ok_or_else(|| NotDone::not_yet("neither cluster has a record of the gateway"))
    }

    /// The arrival with which the present term began.
    pub(super) fn last_arrival(&self) -> Result<Arrival, NotDone> {
        self.board().arrival(self.newest()?.arrival.as_ref()).map_err(NotDone::lasting)
    }

    fn other(&self, alias: &str) -> &str {
        if alias == self.flow.source { &self.flow.target } else { &self.flow.source }
    }

    /// Writes what a cluster lacks of a directive, and removes what that makes unnecessary.
    pub(in crate::failover::operations) async fn write(
        &self,
        directive: &Directive,
        alias: &str,
    ) -> Result<(), NotDone> {
        let (board, side) = (self.board(), usize::from(alias == self.flow.target));
        let (lacking, outdated) = (board.lacking(side, directive), board.0[side].outdated_by(directive));
        if lacking.is_empty() && outdated.is_empty() {
            return Ok(());
        }
        self.context
            .control
            .write_gateway_records((alias, &self.flow), lacking, outdated)
            .await
            .map_err(NotDone::not_yet)
    }

    /// Stores a directive at both clusters, so that no instance can renew its lease without reading it.
    pub(super) async fn give_everywhere(&self, directive: &Directive) -> Result<(), NotDone> {
        tokio::try_join!(self.write(directive, &self.flow.source), self.write(directive, &self.flow.target))
            .map(drop)
    }

    /// Stores a directive at one cluster, and then at the other if that answers.
    pub(super) async fn give(&self, directive: &Directive, alias: &str) -> Result<(), NotDone> {
        self.write(directive, alias).await?;
        if !self.context.is_away(self.other(alias)) {
            drop(timeout(OPTIONAL_LIMIT, self.write(directive, self.other(alias))).await);
        }
        Ok(())
    }

    pub(super) async fn store_arrival(
        &self,
        operation: &str,
        arrival: &Arrival,
        alias: &str,
    ) -> Result<StoredArrival, NotDone> {
        let (stored, records) = arrival_records(operation, arrival);
        self.context
            .control
            .write_gateway_records((alias, &self.flow), records, Vec::new())
            .await
            .map_err(NotDone::not_yet)?;
        Ok(stored)
    }

    /// Reads a cluster to its end.
    pub(in crate::failover::operations) async fn read(&self, alias: &str) -> Result<(), NotDone> {
        self.context.control.read_documents_at(alias, &self.flow.id()).await.map_err(NotDone::not_yet)
    }

    /// Waits until each instance has confirmed a directive or lost its lease, but at most for `limit`.
    pub(super) async fn await_confirmations(
        &self,
        directive: &Directive,
        limit: Duration,
    ) -> Result<(), NotDone> {
        let deadline = Instant::now() + limit;
        loop {
            let began = Instant::now().into_std();
            let read = async { tokio::try_join!(self.read(&self.flow.source), self.read(&self.flow.target)) };
            timeout(limit, read).await.map_err(|_| {
                NotDone::not_yet("a cluster did not answer when Strait read the instances' confirmations")
            })??;
            let (presences, read_during) = (self.board().presences(), (began, Instant::now().into_std()));
            let missing = self.roll.0.lock().unwrap_or_else(PoisonError::into_inner).missing(
                &presences,
                directive.order,
                read_during,
            );
            if missing.is_empty() {
                return Ok(());
            } else if Instant::now() >= deadline {
                return Err(NotDone::not_yet(format!(
                    "these gateway instances have not confirmed the switch's last directive: {}",
                    listed(&missing)
                )));
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}

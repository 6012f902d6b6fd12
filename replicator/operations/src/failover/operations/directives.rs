//! Writes directives to the instances of a gateway, and waits until they are obeyed.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use strait_failover::gateways::{
    Arrival, Attendance, Board, Directive, Presence, StoredArrival, arrival_records,
};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tokio::time::{Instant, timeout};

use super::outcome::NotDone;
use super::progress::listed;
use crate::failover::FailoverContext;
use crate::wait::Wait;

const POLL_INTERVAL: Duration = Duration::from_millis(15);
/// How long a write waits for a cluster that it can do without. The guard repeats it.
const OPTIONAL_LIMIT: Duration = Duration::from_secs(1);

/// What one reconciler has seen of the instances.
#[derive(Default)]
pub(super) struct Roll(Mutex<Attendance<std::time::Instant>>);

/// The directives of one pair's gateway.
pub(super) struct Directives<'a> {
    context: &'a FailoverContext,
    flow: Flow,
    roll: &'a Roll,
}

impl<'a> Directives<'a> {
    pub(super) fn new(context: &'a FailoverContext, flow: Flow, roll: &'a Roll) -> Self {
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

    fn side(&self, alias: &str) -> usize {
        usize::from(alias == self.flow.target)
    }

    fn other(&self, alias: &str) -> &str {
        if alias == self.flow.source { &self.flow.target } else { &self.flow.source }
    }

    /// Writes what a cluster lacks of a directive, and removes what that makes unnecessary.
    pub(super) async fn write(&self, directive: &Directive, alias: &str) -> Result<(), NotDone> {
        let (board, side) = (self.board(), self.side(alias));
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
    pub(super) async fn read(&self, alias: &str) -> Result<(), NotDone> {
        self.context.control.read_documents_at(alias, &self.flow.id()).await.map_err(NotDone::not_yet)
    }

    /// Waits until each instance has confirmed a directive or lost its lease, but at most for `limit`.
    pub(super) async fn await_confirmations(
        &self,
        directive: &Directive,
        limit: Duration,
    ) -> Result<(), NotDone> {
        let presences = || async {
            tokio::try_join!(self.read(&self.flow.source), self.read(&self.flow.target))?;
            Ok(self.board().presences())
        };
        self.await_instances(presences, directive, limit).await
    }

    /// The same for only those instances that have lately reached one cluster. Those of a lost site must not delay a failover.
    pub(super) async fn await_confirmations_at(
        &self,
        alias: &str,
        directive: &Directive,
        limit: Duration,
    ) -> Result<(), NotDone> {
        let presences = || async {
            self.read(alias).await?;
            let board = self.board();
            let recent = board.0[self.side(alias)].presences().filter(|(_, one)| one.is_recent_at(unix_ms()));
            Ok(recent.map(|(instance, presence)| (instance.to_owned(), presence)).collect())
        };
        self.await_instances(presences, directive, limit).await
    }

    async fn await_instances<F: Future<Output = Result<BTreeMap<String, Presence>, NotDone>>>(
        &self,
        read_presences: impl Fn() -> F,
        directive: &Directive,
        limit: Duration,
    ) -> Result<(), NotDone> {
        let wait = Wait::every(POLL_INTERVAL).at_most(limit);
        loop {
            let began = Instant::now().into_std();
            let presences = timeout(limit, read_presences()).await.map_err(|_| {
                NotDone::not_yet("a cluster did not answer when Strait read the instances' confirmations")
            })??;
            let read_during = (began, Instant::now().into_std());
            let missing = self.roll.0.lock().unwrap_or_else(PoisonError::into_inner).missing(
                &presences,
                directive.order,
                read_during,
            );
            if missing.is_empty() {
                return Ok(());
            } else if !wait.pause().await {
                return Err(NotDone::not_yet(format!(
                    "these gateway instances have not confirmed the switch's last directive: {}",
                    listed(&missing)
                )));
            }
        }
    }
}

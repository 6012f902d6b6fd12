//! What each step does. A step may have been done before, in whole or in part, by a daemon that died.

use std::time::Duration;

use strait_failover::operation::{Direction, Operation, OperationKind, Side, Step};
use strait_failover::readiness::Level;
use strait_failover::report::Findings;
use tokio::time::timeout;

use super::outcome::{Done, Tried, unchanged};
use super::steps::Steps;
use super::{unsent, writes};

/// A source that may be dead is given so long to answer where an operation can do without it.
const SHORT_LIMIT: Duration = Duration::from_secs(1);

impl Steps {
    pub(super) async fn perform(&self, step: Step, operation: &Operation, findings: &mut Findings) -> Tried {
        use Direction::{Back, Forward};
        let left = operation.kind.leaves();
        match step {
            Step::Check => self.check(findings),
            Step::CloseSource => self.close(Side::Source, operation, findings).await,
            Step::CloseTarget => self.close(Side::Target, operation, findings).await,
            Step::OpenSource => self.open(Side::Source, findings).await,
            Step::OpenTarget => self.open(Side::Target, findings).await,
            Step::AwaitQuietSource => self.await_quiet(Forward, operation).await,
            Step::AwaitQuietTarget => self.await_quiet(Back, operation).await,
            Step::CatchUpBack => self.catch_up(Back).await,
            Step::Drain => self.drain_for_clients(Forward, findings).await,
            Step::DrainBack => self.drain_for_clients(Back, findings).await,
            Step::CommitGroups => self.commit_groups(findings).await,
            Step::SyncGroups | Step::SyncGroupsBack if findings.is_closed_to_consumers => {
                unchanged("groups got their last offsets before the side was opened")
            }
            Step::SyncGroups => self.sync_groups(Forward, findings).await,
            Step::SyncGroupsBack => self.sync_groups(Back, findings).await,
            Step::AwaitGroups => self.await_groups(Side::Source).await,
            Step::AwaitGroupsBack => self.await_groups(Side::Target).await,
            Step::Compare => self.compare(Forward, findings).await,
            Step::CompareBack => self.compare(Back, findings).await,
            Step::PauseFlow => self.pause(Forward, operation.flow_ran).await,
            Step::PauseReverse => self.pause_reverse(operation).await,
            Step::RunFlow => self.run_flow(Forward, operation.flow_ran).await,
            Step::RunReverse => self.run_flow(Back, operation.reverse_ran).await,
            Step::SendClientsAway => self.send_clients_away(left, operation).await,
            Step::CopyCanary => self.copy_canary(left, findings).await,
            Step::WriteCanary => self.write_canary(left.other(), findings).await,
            Step::AwaitClients => self.await_clients(left.other(), findings).await,
            Step::CountUnsent => unsent::count(self, findings).await,
            Step::SettleUnsent => unsent::settle(self, operation, findings).await,
        }
    }

    fn check(&self, findings: &mut Findings) -> Tried {
        findings.readiness = self.readiness.latest(&self.id);
        let found = match &findings.readiness {
            Some(readiness) if readiness.is_ready => "ready".to_owned(),
            Some(readiness) => {
                let failed = readiness.checks.iter().filter(|check| check.level == Level::Failure);
                let failed: Vec<&str> = failed.map(|check| check.check.as_str()).collect();
                format!("failed: {}", failed.join(", "))
            }
            None => "readiness was not evaluated yet".to_owned(),
        };
        unchanged(found)
    }

    /// Consumers that were sent away arrive as soon as the other side is open: their offsets have to be there before.
    async fn drain_for_clients(&self, direction: Direction, findings: &mut Findings) -> Tried {
        let drained = self.drain(direction).await?;
        if !findings.is_closed_to_consumers {
            return Ok(drained);
        }
        Ok(drained.and(self.sync_groups(direction, findings).await?))
    }

    async fn open(&self, side: Side, findings: &mut Findings) -> Tried {
        let opened = writes::open(self, side, findings).await?;
        self.serve_clients(side).await?;
        Ok(opened)
    }

    /// Denies writes, and sends clients away. In a planned move consumers first read to the end, unless only sending all clients away
    /// stops the producers.
    async fn keep_out(&self, side: Side, operation: &Operation, findings: &mut Findings) -> Tried {
        let writes::Denied { done, still_open } = writes::close(self, side, findings).await?;
        let is_planned = side == operation.kind.leaves() && operation.kind != OperationKind::Failover;
        if is_planned && still_open.is_none() {
            return Ok(done);
        }
        let sent = self.send_clients_away(side, operation).await?;
        findings.is_closed_to_consumers = is_planned && sent.has_changed;
        let Some(reason) = still_open.filter(|_| !sent.has_changed) else { return Ok(done.and(sent)) };
        let found = format!("{reason}: others stop the producers");
        findings.not_covered.push(found.clone());
        Ok(done.and(sent).and(Done { found, has_changed: false }))
    }

    /// A failover continues without a source that does not answer.
    async fn close(&self, side: Side, operation: &Operation, findings: &mut Findings) -> Tried {
        let alias = &self.alias(side)?;
        if !operation.options.deny_writes {
            return unchanged("writes are not denied, as asked: others stop the producers");
        }
        if operation.kind != OperationKind::Failover || operation.is_drill {
            return self.keep_out(side, operation, findings).await;
        }
        let not_closed = |findings: &mut Findings| {
            let what = format!(
                "{alias} did not answer, so writes there are not denied: `reverse` does it once it is back"
            );
            findings.not_covered.push(what.clone());
            unchanged(what)
        };
        if self.is_away(alias) {
            return not_closed(findings);
        }
        match timeout(SHORT_LIMIT, self.keep_out(side, operation, findings)).await {
            Ok(Ok(done)) => Ok(done),
            _ => not_closed(findings),
        }
    }
}

//! Steps that wait for the copy: until a side is quiet, until all of it is copied.

use std::time::Duration;

use strait_client::IsolationLevel;
use strait_failover::operation::{Direction, Operation};
use strait_failover::report::Findings;
use tokio::time::Instant;

use super::outcome::{NotDone, Tried, unchanged};
use super::progress::{Offsets, named};
use super::steps::Steps;

/// Between looks at ends of partitions.
const LOOK_INTERVAL: Duration = Duration::from_millis(100);
/// Of each partition, at the end of an operation.
const COMPARED_RECORDS: u64 = 1_000;
/// The reverse flow is nearly level when it is behind by no more.
const NEARLY_LEVEL_SECONDS: f64 = 2.0;

impl Steps {
    pub(super) async fn await_quiet(&self, direction: Direction, operation: &Operation) -> Tried {
        let (leg, quiet) = (self.leg(direction).await?, Duration::from_millis(operation.options.quiet_ms));
        let topics = leg.topics().await?;
        let (since, mut before) = (Instant::now(), leg.ends(&topics, IsolationLevel::ReadUncommitted).await?);
        while since.elapsed() < quiet {
            tokio::time::sleep(LOOK_INTERVAL.min(quiet)).await;
            let ends = leg.ends(&topics, IsolationLevel::ReadUncommitted).await?;
            let grown: Offsets = ends
                .iter()
                .filter(|(place, end)| before.get(*place) != Some(*end))
                .map(|(place, end)| (place.clone(), end - before.get(place).copied().unwrap_or(0)))
                .collect();
            if !grown.is_empty() {
                return Err(NotDone::not_yet(format!(
                    "{} still takes records: {}",
                    leg.flow.source,
                    named(&grown)
                )));
            }
            before = ends;
        }
        let committed = leg.ends(&topics, IsolationLevel::ReadCommitted).await?;
        let open: Offsets = before
            .iter()
            .filter_map(|(place, end)| {
                let open = end - committed.get(place).copied().unwrap_or(0);
                (open > 0).then(|| (place.clone(), open))
            })
            .collect();
        if !open.is_empty() {
            return Err(NotDone::not_yet(format!(
                "a transaction is open at {}: {}",
                leg.flow.source,
                named(&open)
            )));
        }
        unchanged(format!("no record for {quiet:?} in {} partitions", before.len()))
    }

    pub(super) async fn drain(&self, direction: Direction) -> Tried {
        let leg = self.leg(direction).await?;
        let ends = leg.ends_to_copy().await?;
        let behind = leg.behind(&self.context, &ends).await?;
        if behind.is_empty() {
            return unchanged(format!("{} partitions are copied to their ends", ends.len()));
        }
        let total: i64 = ends.values().sum();
        let left: i64 = behind.values().sum();
        Err(NotDone::not_yet(format!("to be copied to {}: {}", leg.flow.target, named(&behind)))
            .at(total - left))
    }

    pub(super) async fn catch_up(&self, direction: Direction) -> Tried {
        let leg = self.leg(direction).await?;
        let status = self.context.status.flow(&leg.flow.id());
        let lag = status.as_ref().and_then(|status| status.lag_seconds);
        if lag.is_some_and(|seconds| seconds <= NEARLY_LEVEL_SECONDS) {
            return unchanged(format!("{} is nearly level", leg.flow.id()));
        }
        let ends = leg.ends_to_copy().await?;
        let behind = leg.behind(&self.context, &ends).await?;
        if behind.is_empty() {
            return unchanged(format!("{} is level", leg.flow.id()));
        }
        let copied = leg.positions(&self.context).await?.values().sum();
        Err(NotDone::not_yet(format!("{} is behind: {}", leg.flow.id(), named(&behind))).at(copied))
    }

    pub(super) async fn compare(&self, direction: Direction, findings: &mut Findings) -> Tried {
        let leg = self.leg(direction).await?;
        let ends = leg.ends_to_copy().await?;
        let behind = leg.behind(&self.context, &ends).await?;
        if !behind.is_empty() {
            return Err(NotDone::not_yet(format!(
                "{} took more records: {}",
                leg.flow.source,
                named(&behind)
            )));
        }
        let level = format!("{} partitions are at their ends", ends.len());
        match self.verifications.compare_end(&leg.flow.id(), COMPARED_RECORDS).await {
            Ok(result) => {
                findings.verification = Some(result);
                unchanged(format!(
                    "{level}; of {} last records {} differ",
                    result.records, result.differences
                ))
            }
            Err(error) => {
                findings
                    .not_covered
                    .push(format!("the last records of both sides are not compared: {error}"));
                unchanged(level)
            }
        }
    }
}

//! Level 1 for a move, which cannot wait for the next round, nor for that of another worker.

use std::collections::BTreeSet;
use std::ops::Range;

use strait_client::Cluster;
use strait_failover::verification::FindingKind::WrittenAtTarget;
use strait_failover::{Offsets, Place};
use strait_replicator_flow::clock::unix_ms;

use super::super::VerifyError;
use super::super::losses::Losses;
use super::{bounds, unmapped};
use crate::failover::FailoverContext;

/// Offsets of a remote partition that hold no copy, in their order.
pub(in crate::failover) struct UncopiedOffsets {
    pub(in crate::failover) remote_topic: String,
    pub(in crate::failover) ranges: Vec<Range<i64>>,
}

impl UncopiedOffsets {
    /// Leaves out the earlier offsets.
    pub(in crate::failover) fn begin_at(&mut self, offset: i64) {
        self.ranges.retain_mut(|range| {
            range.start = range.start.max(offset);
            !range.is_empty()
        });
    }
}

/// Finds the records of other producers at the target of one flow.
pub(in crate::failover) struct Strays<'a> {
    losses: Losses,
    /// Those that were found before.
    open: Offsets,
    flow: String,
    target: &'a Cluster,
    /// The producer ids under which flows write there.
    of_flows: &'a BTreeSet<i64>,
}

impl<'a> Strays<'a> {
    pub(in crate::failover) fn new(
        context: &FailoverContext,
        flow: String,
        target: &'a Cluster,
        of_flows: &'a BTreeSet<i64>,
    ) -> Self {
        let losses = Losses::new(context.clone());
        Self { open: losses.open_strays(&flow), losses, flow, target, of_flows }
    }

    /// Stores a finding for those that are not reported yet. Returns the offset of the first that nobody has accepted.
    pub(in crate::failover) async fn record(
        &self,
        place: &Place,
        offsets: &mut UncopiedOffsets,
    ) -> Result<Option<i64>, VerifyError> {
        let (remote, metadata) = ((offsets.remote_topic.clone(), place.1), self.target.metadata().await);
        let Some(topic) = metadata.topics.get(&remote.0) else { return Ok(None) };
        if let Some(first) = self.open.get(place) {
            return Ok(Some(*first));
        }
        let (topic_id, mut known) = (bounds::short_id(topic.id), self.losses.findings_in(&self.flow, place));
        known.retain(topic_id, 0, None);
        let reported =
            known.list.iter().filter(|one| one.kind == WrittenAtTarget).map(|one| one.last_offset + 1);
        offsets.begin_at(reported.max().unwrap_or(0));
        let mut writers = unmapped::writers(self.target, &remote, &offsets.ranges, |_| false).await?;
        writers.retain(|producer_id, _| !self.of_flows.contains(producer_id));
        let Some(found) = writers.into_values().reduce(|one, other| (one.0.min(other.0), one.1.max(other.1)))
        else {
            return Ok(None);
        };
        let stored = self.losses.change_findings(&self.flow, place, |findings, accepted_until_ms| {
            findings.retain(topic_id, 0, None);
            findings.add(WrittenAtTarget, found, accepted_until_ms, unix_ms());
        });
        stored.await?;
        Ok(Some(found.0))
    }
}

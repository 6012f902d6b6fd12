//! What the rounds of a flow's audit, its comparisons and those who ask about it share.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use strait_failover::topic_set::TopicSet;
use strait_failover::verification::{FindingKind, Look, OffsetPair, PartitionAudit};
use strait_failover::{Offsets, Place};
use strait_health::facts::AuditBacklog;
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::status::{LedgerEntry, PartitionStatus};
use tokio::sync::Notify;
use tokio::time::Instant;
use tracing::error;

use super::super::losses::{Losses, is_of_applications};
use crate::control::ControlError;
use crate::failover::FailoverContext;

/// In the other states, the position may say nothing about the remote partition.
const AUDITED: [StateName; 4] =
    [StateName::Running, StateName::Throttled, StateName::Shifted, StateName::BlockedByTransaction];

/// A kind of difference with its first and last offset.
pub(super) type Found = (FindingKind, (i64, i64));

/// What moves have done to the clusters of a flow.
#[derive(PartialEq)]
pub(super) struct Moves {
    pub(super) era: i64,
    /// One of them has involved the target.
    pub(super) may_have_served: bool,
    /// The last move between these two clusters.
    pub(super) moved_at_ms: i64,
    /// The topics whose clients have left the target or have come to it. The audit of the side that clients have left and the next move account for their
    /// other writers.
    pub(super) involved: TopicSet,
}

pub(super) struct Shared {
    pub(super) context: FailoverContext,
    pub(super) id: String,
    pub(super) losses: Losses,
    /// Asks for a round.
    pub(super) wake: Notify,
    /// Held while findings are read and written again.
    pub(super) storing: tokio::sync::Mutex<()>,
    state: Mutex<State>,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) partitions: BTreeMap<Place, PartitionAudit>,
    /// A round has succeeded since the flow began to run here.
    pub(super) has_looked: bool,
    /// Of the last round that somebody has asked for, once it has ended.
    pub(super) round_began_at: Option<Instant>,
    /// A comparison of level 2 is running.
    pub(super) is_comparing: bool,
}

/// A partition as one round has seen it.
#[derive(Clone)]
pub(super) struct Seen {
    pub(super) place: Place,
    pub(super) remote_topic: String,
    pub(super) look: Look,
    pub(super) audit: PartitionAudit,
}

pub(super) fn place_of(partition: &PartitionStatus) -> Place {
    (partition.topic.clone(), partition.partition)
}

/// Those that the audit looks at now.
pub(super) fn audited<'a>(flow: &Flow, partitions: &'a [PartitionStatus]) -> Vec<&'a PartitionStatus> {
    let counts = is_of_applications(flow);
    partitions
        .iter()
        .filter(|one| one.map.is_some() && AUDITED.contains(&one.state) && counts(&one.topic))
        .collect()
}

impl Shared {
    pub(super) fn new(context: FailoverContext, id: &str) -> Self {
        let (losses, id) = (Losses::new(context.clone()), id.to_owned());
        Self {
            context,
            id,
            losses,
            wake: Notify::new(),
            storing: Default::default(),
            state: Mutex::default(),
        }
    }

    /// Whether a partition is still in a state in which its position holds.
    pub(super) fn is_audited(&self, place: &Place) -> bool {
        let mut shown = self.context.status.flow(&self.id).into_iter().flat_map(|flow| flow.partitions);
        shown.any(|one| place_of(&one) == *place && AUDITED.contains(&one.state))
    }

    /// The entries of the flow, with those that this daemon has only just made.
    pub(super) fn ledger(&self) -> Vec<LedgerEntry> {
        let shown = self.context.status.summary(&self.id).map(|status| status.ledger().to_vec());
        let stored = self.losses.stored(&self.id).into_iter().map(|one| one.entry);
        shown.into_iter().flatten().chain(stored).collect()
    }

    /// Where the flow has continued in each partition whose latest loss is a retention gap. Any later one has its own account of those offsets.
    pub(super) fn gap_ends(&self) -> Offsets {
        let mut ledger = self.ledger();
        ledger.sort_by_key(|entry| entry.at_ms);
        let end = |entry: &LedgerEntry| match entry.reason == StateName::RetentionGap.as_str() {
            true => entry.last_offset + 1,
            false => 0,
        };
        ledger.iter().map(|entry| ((entry.topic.clone(), entry.partition), end(entry))).collect()
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A new partition that has nothing but the flow's copies need not wait for a round.
    pub(super) fn backlog(&self, flow: &Flow, partitions: &[PartitionStatus]) -> AuditBacklog {
        let (state, mut backlog) = (self.state(), AuditBacklog::default());
        // The end of a copy that the flow continues may still be sought.
        let counts = is_of_applications(flow);
        let is_starting = |one: &&PartitionStatus| {
            let continues = one.map.as_ref().is_some_and(|map| map.begin.source > 0);
            one.state == StateName::Waiting
                && continues
                && counts(&one.topic)
                && !state.partitions.contains_key(&place_of(one))
        };
        backlog.comparing = partitions.iter().filter(is_starting).count();
        for one in audited(flow, partitions) {
            let begin =
                one.map.as_ref().map(|map| OffsetPair { source: map.begin.source, target: map.begin.target });
            let begin = begin.unwrap_or_default();
            match state.partitions.get(&place_of(one)) {
                Some(audit) if audit.has_passed_other_copy(begin) => backlog.unseen += 1,
                Some(audit) => backlog.comparing += usize::from(audit.has_due()),
                None => backlog.unseen += usize::from(begin.target > 0 || !state.has_looked),
            }
        }
        backlog
    }

    /// Stores what was found in a partition, and then its progress. Both are dropped if the partition has started over meanwhile.
    pub(super) async fn conclude(
        &self,
        seen: &Seen,
        found: &[Found],
        progress: impl FnOnce(&mut PartitionAudit),
    ) -> Result<(), ControlError> {
        if !found.is_empty() {
            let _storing = self.storing.lock().await;
            if !self.state().partitions.get(&seen.place).is_some_and(|audit| audit.continues(&seen.audit)) {
                return Ok(());
            }
            let stored = self.losses.change_findings(&self.id, &seen.place, |findings, accepted_until_ms| {
                findings.retain(seen.look.remote_topic_id, seen.look.source_start, None);
                found
                    .iter()
                    .for_each(|(kind, range)| findings.add(*kind, *range, accepted_until_ms, unix_ms()));
            });
            if stored.await? {
                let ((topic, partition), (kind, (first_offset, last_offset))) = (&seen.place, found[0]);
                error!(
                    code = "copy_differs",
                    flow = self.id,
                    topic,
                    partition,
                    kind = kind.as_str(),
                    first_offset,
                    last_offset,
                    "the audit has found a difference between the source and the target; see `strait status losses`"
                );
            }
        }
        if let Some(audit) =
            self.state().partitions.get_mut(&seen.place).filter(|audit| audit.continues(&seen.audit))
        {
            progress(audit);
        }
        Ok(())
    }
}

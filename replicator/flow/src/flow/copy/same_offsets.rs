//! What the copy task does besides rounds for partitions that keep their offsets: it tries the target's abilities, watches for the
//! log cleaner to remove fillers, and reports late records.

use std::sync::Arc;

use strait_client::ClientError;
use strait_replicator_core::copy::{Abilities, Identities, PartitionState, StateName};
use strait_replicator_core::shares::Shard;
use strait_wire::batch::{BatchError, DecompressionLimit, Entry, closed_batches, open};
use strait_wire::error_code::ErrorCode;
use tokio::time::Instant;
use tracing::{debug, error, info};

use super::partition::CopiedPartition;
use super::pause::pause_if_failed;
use super::{CopyTask, Event};
use crate::flow::same_offsets::{offset_rules, padding_codec, probe, roll_segment, scratch_topic};
use crate::partition_reader::{Leader, PartitionError, PartitionReader};
use crate::status::{PartitionStatus, SameOffsetsStatus};

/// Ticks between two probes while a partition lacks an ability.
const PROBE_TICKS: u64 = 150;
/// Ticks between two looks for fillers at the target.
const COPIES_TICKS: u64 = 30;
/// Ticks between two attempts to roll the segment with the last filler. The broker logs each one as a refused batch.
const ROLL_TICKS: u64 = 10 * COPIES_TICKS;

/// What the task knows of the target for `offsets = "same"`.
#[derive(Default)]
pub(super) struct SameOffsets {
    /// `None` before the first probe has ended.
    abilities: Option<Arc<Abilities>>,
    is_probing: bool,
    is_looking_for_copies: bool,
}

impl CopyTask {
    /// Gives a partition the current rules, if it keeps its offsets. It fetches nothing before the target's abilities are known.
    pub(super) fn apply_offset_rules(&mut self, index: usize) {
        let flow = &self.context.flow;
        let Some(copied) = self.copied[index].as_mut().filter(|copied| copied.keeps_offsets) else { return };
        copied.awaits_abilities = self.same_offsets.abilities.is_none();
        let abilities = self.same_offsets.abilities.clone().unwrap_or_else(|| Arc::new(Abilities::ALL));
        let (may_delete, codec) = (copied.assignment.target_may_delete, copied.assignment.target_codec);
        copied.replicator.keep_offsets(offset_rules(flow, abilities, may_delete, codec));
    }

    pub(super) fn watch_offsets(&mut self) {
        if !self.context.flow.may_keep_offsets() || !self.owns_flow() {
            return;
        }
        let is_due = self.is_due(PROBE_TICKS);
        let needs_probe =
            |copied: &CopiedPartition| copied.awaits_abilities || is_due && copied.lacks_ability();
        let may_probe = !self.same_offsets.is_probing && (is_due || self.same_offsets.abilities.is_none());
        if may_probe && self.copied.iter().flatten().any(needs_probe) {
            self.same_offsets.is_probing = true;
            let (target, flow) = (self.context.target.clone(), &self.context.flow);
            let topic = scratch_topic(&self.context.route.name_of(&self.context.shard));
            let (factor, codec) = (flow.replication_factor, padding_codec(flow));
            self.events.push(Box::pin(async move {
                let probed = probe(&target, &topic, factor, codec).await;
                Event::Probed(pause_if_failed(probed).await)
            }));
        }
        if self.is_due(COPIES_TICKS) && !self.same_offsets.is_looking_for_copies {
            self.look_for_copies();
        }
    }

    pub(super) fn on_probed(&mut self, probed: Result<Abilities, ClientError>) {
        self.same_offsets.is_probing = false;
        // The flow's status already shows that the target is unreachable.
        let Ok(abilities) = probed else { return };
        if self.same_offsets.abilities.as_deref() == Some(&abilities) {
            return;
        }
        info!(flow = %self.context.shard, ?abilities, "tested whether the target supports the writes that are needed to preserve source offsets");
        self.same_offsets.abilities = Some(Arc::new(abilities));
        for index in 0..self.copied.len() {
            self.apply_offset_rules(index);
            if self.copied[index].as_ref().is_some_and(CopiedPartition::lacks_ability) {
                self.retry_refused_partition(index);
            }
            self.touch(index);
        }
    }

    fn look_for_copies(&mut self) {
        let abilities = self.same_offsets.abilities.as_ref();
        let may_roll =
            self.is_due(ROLL_TICKS) && abilities.is_some_and(|abilities| abilities.refuses_negative_epochs);
        let with_copies = self.copied.iter().enumerate().filter_map(|(index, copied)| {
            let (offset, assignment) =
                (copied.as_ref()?.replicator.last_copy()?, &copied.as_ref()?.assignment);
            let (target, partition) = (&assignment.target, assignment.name.partition);
            let reader = PartitionReader::new(self.context.target.clone(), target.topic.clone(), partition);
            let rolled =
                (may_roll && assignment.target_compacts_soon).then(|| (target.topic.clone(), partition));
            Some((index, offset, reader, Leader { id: target.leader, topic_id: target.topic_id }, rolled))
        });
        let asked: Vec<_> = with_copies.collect();
        if asked.is_empty() {
            return;
        }
        self.same_offsets.is_looking_for_copies = true;
        let (identities, limit) =
            (self.context.identities.clone(), self.context.settings.decompression_limit);
        let target = self.context.target.clone();
        self.events.push(Box::pin(async move {
            let mut removed = Vec::new();
            for (index, offset, reader, leader, rolled) in asked {
                match has_copy_at(&reader, &leader, offset, &identities, limit).await {
                    Ok(Some(true)) => {
                        if let Some((topic, partition)) = rolled
                            && let Ok(connection) = target.connection_to(leader.id).await
                        {
                            roll_segment(&connection, (&topic, leader.topic_id), partition).await;
                        }
                    }
                    Ok(Some(false)) => removed.push((index, offset)),
                    Ok(None) => {}
                    Err(error) => debug!(%error, "failed to check whether the target's log cleaner has removed the fillers of a compacted partition"),
                }
            }
            Event::CopiesRemoved(removed)
        }));
    }

    pub(super) fn on_copies_removed(&mut self, removed: Vec<(usize, i64)>) {
        self.same_offsets.is_looking_for_copies = false;
        for (index, offset) in removed {
            self.with_partition(index, |copied| copied.replicator.on_copy_removed(offset));
        }
    }
}

impl CopiedPartition {
    /// Logs each range of late records once, and notes when each padding began.
    pub(super) fn report_offsets(&mut self, shard: &Shard) {
        if !self.keeps_offsets {
            return;
        }
        let filled = self.replicator.padding().map(|(end, _)| end).filter(|end| *end > 0);
        self.padded_since = filled.map(|end| self.padded_since.unwrap_or((end, Instant::now())));
        let newest =
            self.replicator.position().alignment.as_ref().and_then(|alignment| alignment.late.last());
        if let Some(late) = newest.filter(|late| self.logged_late != Some(late.first_offset)) {
            self.logged_late = Some(late.first_offset);
            let name = &self.assignment.name;
            error!(
                code = "partition_shifted",
                flow = %shard, topic = %name.topic, partition = name.partition,
                "some records of this partition have, or may have, higher offsets at the target than at the source: {late}. This happens if \
                 another producer or a delayed request took the intended offsets, or if the source deleted the records before Strait could check them"
            );
        }
    }

    fn lacks_ability(&self) -> bool {
        self.keeps_offsets
            && self.poison_of(self.replicator.state()).is_none()
            && matches!(self.replicator.state(), PartitionState::Poisoned { .. })
    }

    /// A pause or an operator's request stops the padding between two rounds.
    pub(super) fn is_padding_halted(&self) -> bool {
        (self.is_paused || self.request.is_some()) && self.replicator.padding().is_some()
    }

    /// Adds to a status what differs from the source's offsets.
    pub(super) fn with_offsets(&self, mut status: PartitionStatus) -> PartitionStatus {
        let Some(alignment) = self.replicator.position().alignment.as_ref().filter(|_| self.keeps_offsets)
        else {
            return status;
        };
        let padding = self.replicator.padding();
        status.same_offsets =
            Some(SameOffsetsStatus::new(alignment, padding.map_or(0, |(end, goal)| goal - end)));
        match (status.state, padding, alignment.late.last()) {
            (StateName::Running, Some((end, goal)), _) => {
                let speed = self.padded_since.filter(|(from, _)| end > *from);
                let left = speed
                    .map(|(from, at)| at.elapsed().as_secs_f64() * (goal - end) as f64 / (end - from) as f64);
                let left = left.map_or(String::new(), |seconds| format!(", about {} s left", seconds.ceil()));
                status.in_state(
                    StateName::Padding,
                    format!("padding the remote partition to match the source's offsets: it has {end} of {goal} offsets{left}"),
                )
            }
            (StateName::Running, None, Some(late)) => status.in_state(StateName::Shifted, late.to_string()),
            _ => status,
        }
    }
}

/// Whether the target has a record of the flow at an offset. `None` if the response has no batch, and so shows nothing.
async fn has_copy_at(
    reader: &PartitionReader,
    leader: &Leader,
    offset: i64,
    identities: &Identities,
    limit: DecompressionLimit,
) -> Result<Option<bool>, PartitionError> {
    let data = match reader.fetch(leader, offset, 1).await {
        Err(PartitionError::Refused { code: ErrorCode::OFFSET_OUT_OF_RANGE, .. }) => return Ok(Some(false)),
        fetched => fetched?,
    };
    let has_copy = |entry: Result<Entry, BatchError>| match entry? {
        Entry::Closed(batch) if identities.origin_of(batch.header().producer_id).is_some() => {
            Ok(open(&batch, limit)?.iter().any(|record| record.offset == offset))
        }
        Entry::Closed(_) | Entry::Legacy(_) => Ok(false),
    };
    let first = closed_batches(data.records.unwrap_or_default().into_bytes()).next();
    first.map(has_copy).transpose().map_err(|error| reader.batch(offset, error))
}

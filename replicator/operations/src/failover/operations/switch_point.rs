//! Where the remote partitions ended when the target was opened. The reverse flow must not begin after that point.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strait_client::IsolationLevel;
use strait_failover::operation::{Direction, OperationKind, Side, Superseded};
use strait_failover::report::Findings;
use strait_failover::way_back::WayBack;
use strait_replicator_core::copy::Alignment;
use strait_replicator_core::state_record::{Key, StoredPosition, Value};
use strait_replicator_flow::flow::Refill;

use super::outcome::NotDone;
use super::progress::{Offsets, ends_at};
use super::steps::Steps;

const SWITCH_POINT: &str = "pair-switch-point";

/// The last move of clients to the target.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct SwitchPoint {
    pub(super) operation: String,
    /// It was a failover, so the source may have crashed.
    pub(super) is_unplanned: bool,
    /// By remote topic and partition.
    ends: BTreeMap<String, BTreeMap<i32, i64>>,
    /// The ends are known for every partition that had been copied, so all others were empty.
    is_complete: bool,
}

impl SwitchPoint {
    pub(super) fn end_of(&self, remote_topic: &str, partition: i32) -> Option<i64> {
        let end = self.ends.get(remote_topic).and_then(|ends| ends.get(&partition));
        end.copied().or(self.is_complete.then_some(0))
    }
}

impl Steps {
    /// Version 0.2.0 stored none, so nothing is known about its moves.
    pub(super) fn switch_point(&self) -> SwitchPoint {
        let stored = self.context.control.document(&self.id, SWITCH_POINT);
        stored.unwrap_or(SwitchPoint { is_unplanned: true, ..SwitchPoint::default() })
    }

    /// Stores the switch point once for each move, before the target accepts writes.
    pub(super) async fn mark_switch_point(&self, findings: &mut Findings) -> Result<(), NotDone> {
        let (asked, mut point) = (&self.asked, self.switch_point());
        if point.operation == asked.id {
            return Ok(());
        }
        // Clients that a superseded operation has moved, or has not yet moved back, keep their switch point.
        let has_clients = |before: &Superseded| before.id == point.operation || before.groups == Side::Target;
        if !asked.supersedes.as_ref().is_some_and(has_clients) {
            if asked.already_moved.is_empty() {
                point = SwitchPoint { is_complete: true, ..SwitchPoint::default() };
            }
            match self.ends_of_moving_topics().await {
                Ok(ends) => {
                    for ((topic, partition), end) in ends {
                        point.ends.entry(topic).or_default().insert(partition, end);
                    }
                }
                // A partition without a leader must not keep the others closed.
                Err(error) if asked.kind == OperationKind::Failover => {
                    findings
                        .note(format!("failed to record the end offsets of the remote partitions: {error}"));
                    point.is_complete = false;
                }
                Err(error) => return Err(error),
            }
        }
        point.operation.clone_from(&asked.id);
        point.is_unplanned |= asked.kind == OperationKind::Failover;
        self.store(SWITCH_POINT, &point).await
    }

    async fn ends_of_moving_topics(&self) -> Result<Offsets, NotDone> {
        let flow = self.flow()?;
        let copied = self.copied_by(&flow).await?.into_iter();
        let moving = copied.filter(|(topic, _)| !self.asked.already_moved.contains(topic));
        let topics: Vec<String> = moving.map(|(_, remote)| remote).collect();
        let target = self.cluster(Side::Target).await?;
        ends_at(&target, &flow.target, &topics, IsolationLevel::ReadUncommitted).await
    }

    /// Gives the reverse flow its first positions: where the copy ended, or where the source has to be refilled.
    pub(super) async fn position_reverse(
        &self,
        way_back: &WayBack,
        findings: &mut Findings,
    ) -> Result<(), NotDone> {
        let repair = self.pending_repair().filter(|repair| !repair.is_refill_begun);
        if *way_back != WayBack::Inverse {
            let Some(repair) = repair else { return Ok(()) };
            findings.note_gap(
                "Strait does not restore lost records between clusters that replicate in both \
                 directions, so the source still lacks the records that it lost"
                    .to_owned(),
            );
            return self.note_refill_begun(repair).await;
        }
        let (forward, back) = (self.leg(Direction::Forward).await?, self.leg(Direction::Back).await?);
        let home_ends = forward.ends(&forward.topics().await?, IsolationLevel::ReadUncommitted).await?;
        let remote_ends = back.ends(&back.topics().await?, IsolationLevel::ReadUncommitted).await?;
        let (metadata, point, begun) =
            (back.source.metadata().await, self.switch_point(), back.stored().await?);
        let (flow, generation) = (back.flow.id(), back.next_generation().await?);
        let source_cluster_id = back.source.cluster_id().unwrap_or_default();
        // The reverse flow cannot recognize copies without a producer id, so it has to begin after them.
        let has_anonymous_copies = !forward.flow.has_producer_id();
        let (mut records, mut refills) = (Vec::new(), BTreeMap::<String, Refill>::new());
        for (place, copied) in forward.newest_stored().await? {
            let remote = (forward.remote_topic(&place.0), place.1);
            let (Some(topic), Some(end)) = (metadata.topics.get(&remote.0), remote_ends.get(&remote)) else {
                continue;
            };
            let switched_at = point.end_of(&remote.0, remote.1).unwrap_or(copied.target_offset);
            let source_offset =
                match (repair.as_ref().and_then(|repair| repair.damage(&place)), begun.get(&remote)) {
                    (Some(damage), _) => {
                        let refill = refills.entry(remote.0.clone()).or_default();
                        refill.topic.clone_from(&remote.0);
                        refill.until.insert(remote.1, *end);
                        damage.refill_from
                    }
                    (None, Some(known)) if !has_anonymous_copies || known.source_offset >= switched_at => {
                        continue;
                    }
                    (None, _) if has_anonymous_copies => switched_at,
                    (None, _) => switched_at.min(copied.target_offset),
                };
            let position = StoredPosition {
                generation,
                source_topic_id: topic.id,
                leader_epoch: -1,
                source_offset,
                target_offset: home_ends.get(&place).copied().unwrap_or(0),
                sequences: if back.flow.keeps_offsets(&remote.0) { equal_offsets() } else { Vec::new() },
                ..StoredPosition::default()
            }
            .replacing(begun.get(&remote));
            let (flow, source_cluster_id, (topic, partition)) =
                (flow.clone(), source_cluster_id.clone(), remote);
            records.push((
                Key::Position { flow, source_cluster_id, topic, partition },
                Value::Position(position),
            ));
        }
        let refills = refills.values().map(|refill| refill.record(&flow));
        back.write_state(refills.chain(records).collect(), &[]).await?;
        match repair {
            Some(repair) => self.note_refill_begun(repair).await,
            None => Ok(()),
        }
    }

    /// Gives the flow first positions for the partitions with equal offsets that were created while the target was active. The reverse
    /// flow has copied them to the source, and without a position the flow would refuse a remote partition that has records.
    pub(super) async fn position_new_partitions(&self) -> Result<(), NotDone> {
        if !self.flow()?.may_keep_offsets() {
            return Ok(());
        }
        let (forward, back) = (self.leg(Direction::Forward).await?, self.leg(Direction::Back).await?);
        let (topics, begun, returned) =
            (forward.topics().await?, forward.stored().await?, back.stored().await?);
        let (metadata, generation) = (forward.source.metadata().await, forward.next_generation().await?);
        let source_cluster_id = forward.source.cluster_id().unwrap_or_default();
        let mut records = Vec::new();
        for name in topics.into_iter().filter(|topic| forward.flow.keeps_offsets(topic)) {
            let Some(topic) = metadata.topics.get(&name) else { continue };
            let remote = forward.remote_topic(&name);
            for &partition in
                topic.partitions.keys().filter(|index| !begun.contains_key(&(name.clone(), **index)))
            {
                let copied = returned.get(&(remote.clone(), partition)).filter(|copied| {
                    copied.source_offset == copied.target_offset
                        && copied.alignment().is_some_and(|alignment| alignment.late.is_empty())
                });
                let Some(copied) = copied else { continue };
                let position = StoredPosition {
                    generation,
                    source_topic_id: topic.id,
                    leader_epoch: -1,
                    source_offset: copied.target_offset,
                    target_offset: copied.source_offset,
                    sequences: equal_offsets(),
                    ..StoredPosition::default()
                };
                let (flow, source_cluster_id) = (forward.flow.id(), source_cluster_id.clone());
                let key = Key::Position { flow, source_cluster_id, topic: name.clone(), partition };
                records.push((key, Value::Position(position)));
            }
        }
        forward.write_state(records, &[]).await
    }

    /// Has the flow report the records that the reverse flow has copied to other offsets, since that flow is paused from now on.
    pub(super) async fn carry_shifts_back(&self) -> Result<(), NotDone> {
        if !self.flow()?.may_keep_offsets() {
            return Ok(());
        }
        let (forward, back) = (self.leg(Direction::Forward).await?, self.leg(Direction::Back).await?);
        let (returned, generation) = (back.stored().await?, forward.next_generation().await?);
        let source_cluster_id = forward.source.cluster_id().unwrap_or_default();
        let records = forward.stored().await?.into_iter().filter_map(|((topic, partition), position)| {
            let position =
                position.with_shifts_of(returned.get(&(forward.remote_topic(&topic), partition))?)?;
            let (flow, source_cluster_id) = (forward.flow.id(), source_cluster_id.clone());
            let key = Key::Position { flow, source_cluster_id, topic, partition };
            Some((key, Value::Position(StoredPosition { generation, ..position })))
        });
        forward.write_state(records.collect(), &[]).await
    }
}

/// The sequences of a position from which a flow keeps offsets. It passes over those that both sides have, and fills those of a jump.
fn equal_offsets() -> Vec<(String, i32)> {
    Alignment::default().to_names().map(|name| (name, 1)).collect()
}

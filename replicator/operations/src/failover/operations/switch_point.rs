//! Stores where the remote partitions ended when the target was opened. The reverse flow must not begin after that point.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{Cluster, IsolationLevel};
use strait_failover::operation::{OperationKind, Side};
use strait_failover::report::Findings;
use strait_failover::switch_point::SwitchPoint;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::state_topic::Isolation;

use super::outcome::NotDone;
use super::progress::{
    Offsets, Place, available_ends, ends_at, named, newest_positions, remote_set, selection_of,
};
use super::steps::Steps;
use crate::control::SWITCH_POINT;

impl Steps {
    /// If none is stored, nothing is known about the last move.
    pub(super) fn switch_point(&self) -> Result<SwitchPoint, NotDone> {
        let stored = match self.asked.kind {
            // Nothing keeps a failover from opening the target, and it stores a new point.
            OperationKind::Failover => self.context.intact_switch_point(&self.id),
            _ => self.context.control.remembered_document(&self.id, SWITCH_POINT)?,
        };
        Ok(stored.unwrap_or_else(SwitchPoint::unknown))
    }

    /// Where the opposite flow last opened this flow's source, if that is known. It is stored there, so it may be lost too.
    pub(super) fn opposite_switch_point(&self) -> Result<Option<SwitchPoint>, NotDone> {
        Ok(self.context.intact_switch_point(&self.configured_flow()?.reversed().id()))
    }

    /// Stores the switch point once for each move, before the target accepts writes.
    pub(super) async fn mark_switch_point(
        &self,
        is_before_jump: bool,
        findings: &mut Findings,
    ) -> Result<(), NotDone> {
        let (asked, mut point) = (&self.asked, self.switch_point()?);
        if point.is_final_for(&asked.id) || is_before_jump && point.operation == asked.id {
            return Ok(());
        }
        // Clients that a superseded operation has moved, or has not yet moved back, keep their switch point.
        let has_clients = self.have_groups_arrived()
            || asked.supersedes.as_ref().is_some_and(|before| before.id == point.operation);
        if has_clients && is_before_jump {
            return Ok(());
        }
        if !has_clients {
            let is_first = match self.context.control.is_derived(&self.id) {
                // The topics of an earlier failover are like all others at home once their reverse has run.
                true => self
                    .context
                    .control
                    .wanted(&self.configured_flow()?.reversed().id())
                    .unfed
                    .without(&self.moving_at_target()?)
                    .is_empty(),
                false => asked.others_at_target().is_empty(),
            };
            point.retain(&remote_set(&self.configured_flow()?, &asked.others_at_target())?, &asked.id);
            let earlier = BTreeSet::from_iter(point.ends.keys().cloned());
            if is_first {
                self.forget_outdated_repair().await?;
                point.begin_move(asked.started_at_ms);
            }
            match self.ends_at_target().await {
                Ok(ends) => {
                    if let Some(((topic, partition), _)) = ends.iter().find(|(_, end)| end.is_none()) {
                        let reason = format!(
                            "failed to record the end offsets of some remote partitions, such as {topic}-{partition}"
                        );
                        if asked.kind != OperationKind::Failover {
                            return Err(NotDone::not_yet(reason));
                        }
                        findings.note(reason);
                        point.is_complete = false;
                    }
                    let mut known =
                        Offsets::from_iter(ends.into_iter().filter_map(|(place, end)| Some((place, end?))));
                    if asked.kind == OperationKind::Failover && asked.flow_ran {
                        self.note_short_ends(&mut point, &known, findings).await?;
                    }
                    // Topics that have moved earlier keep the ends of their own move.
                    known.retain(|(topic, _), _| !earlier.contains(topic));
                    add_ends(&mut point, &self.cluster(Side::Target).await?, known).await;
                }
                Err(error) if asked.kind == OperationKind::Failover => {
                    findings
                        .note(format!("failed to record the end offsets of the remote partitions: {error}"));
                    point.is_complete = false;
                }
                Err(error) => return Err(error),
            }
        }
        point.operation.clone_from(&asked.id);
        point.is_before_jump = is_before_jump;
        point.is_unplanned |= asked.kind == OperationKind::Failover;
        self.store(SWITCH_POINT, &point).await
    }

    /// Keeps the ends of the moving remote partitions that the flow's status has at the first call.
    pub(super) fn remember_copied_ends(&self) -> Result<&BTreeMap<Place, Option<i64>>, NotDone> {
        let selection = selection_of(&self.flow()?)?;
        Ok(self.copied_before_hold.get_or_init(|| {
            let copied = self.context.status.flow(&self.id).into_iter().flat_map(|status| status.partitions);
            let moving = copied.filter(|one| selection.moves(&one.topic));
            moving.map(|one| ((one.remote_topic, one.partition), one.target_offset)).collect()
        }))
    }

    /// A flow notices that its target has lost records only when it next writes there, and a failover does not wait for that.
    async fn note_short_ends(
        &self,
        point: &mut SwitchPoint,
        ends: &Offsets,
        findings: &mut Findings,
    ) -> Result<(), NotDone> {
        let (flow, target) = (self.flow()?, self.cluster(Side::Target).await?);
        let (selection, known) = (selection_of(&flow)?, self.state(&flow.target));
        let state = known.read(&target, &flow.target, Isolation::OutsideTransactions).await?;
        let mut copied_until = Offsets::from_iter(newest_positions(&state, &self.id).filter_map(
            |((topic, partition), position)| {
                let remote = selection.policy.remote_topic(flow.name_of_source(), &topic);
                let is_current = selection.moves(&topic)
                    && position.remote_topic.as_deref().is_none_or(|written| written == remote);
                is_current.then_some(((remote, partition), position.target_offset))
            },
        ));
        // A target that has lost the positions too is compared with what the flow remembers.
        let copied = self.remember_copied_ends()?;
        for (place, remembered) in copied.iter().filter_map(|(place, end)| Some((place, (*end)?))) {
            let until = copied_until.entry(place.clone()).or_default();
            *until = remembered.max(*until);
        }
        point.note_long_ends(ends, &copied_until, &self.asked.id);
        let (mut lacking, metadata) = (point.note_short_ends(ends, &copied_until), target.metadata().await);
        let missing = copied_until.keys().filter(|(topic, _)| !metadata.topics.contains_key(topic));
        let missing =
            point.note_short_ends(&missing.map(|place| (place.clone(), 0)).collect(), &copied_until);
        // A position outlives a topic that was deleted at both clusters, so only those count that the flow was still copying.
        lacking.extend(missing.into_iter().filter(|(place, _)| copied.contains_key(place)));
        if !lacking.is_empty() {
            findings.note_gap(format!(
                "{} had lost copies before the failover, so it lacks up to this many offsets: {}",
                flow.target,
                named(&lacking)
            ));
        }
        Ok(())
    }

    /// A failback opens the target of the opposite flow, so it stores the same point as a promote of that flow would.
    pub(super) async fn mark_opposite_switch_point(&self) -> Result<(), NotDone> {
        let (flow, control) = (self.configured_flow()?, &self.context.control);
        let (opposite, mut point) = (flow.reversed().id(), self.opposite_switch_point()?.unwrap_or_default());
        if point.is_final_for(&self.asked.id) || self.context.applied_flow(&opposite).is_none() {
            return Ok(());
        }
        point.retain(&self.asked.all_at_target().complement(), &self.asked.id);
        if point.ends.is_empty() {
            point = SwitchPoint::at(self.asked.started_at_ms);
        }
        let (cluster, topics) = (self.cluster(Side::Source).await?, self.topics_at(Side::Source).await?);
        point.operation.clone_from(&self.asked.id);
        point.is_before_jump = false;
        let ends = ends_at(&cluster, &flow.source, &topics, IsolationLevel::ReadUncommitted).await?;
        add_ends(&mut point, &cluster, ends).await;
        control.write_document(&opposite, SWITCH_POINT, &point).await.map_err(NotDone::not_yet)
    }

    /// The remote topics that were deleted and created again since they were opened. The flow's positions and map do not describe them.
    pub(super) async fn recreated_topics(&self) -> Result<BTreeSet<String>, NotDone> {
        let (target, alias) = (self.cluster(Side::Target).await?, self.alias(Side::Target)?);
        let metadata = target.refresh(None).await.map_err(|error| NotDone::at_cluster(&alias, &error))?;
        let mut opened = self.switch_point()?.topic_ids;
        opened.retain(|topic, id| metadata.topics.get(topic).is_some_and(|now| now.id.to_string() != *id));
        Ok(opened.into_keys().collect())
    }

    /// A topic that was opened under another name than the flow gives it now, with that name. A daemon can start with any file.
    pub(super) async fn renamed_topic(&self, flow: &Flow) -> Result<Option<(String, String)>, NotDone> {
        let Some(opened) = self.context.intact_switch_point(&self.id) else { return Ok(None) };
        let (target, known) = (self.cluster(Side::Target).await?, self.state(&flow.target));
        let state = known.read(&target, &flow.target, Isolation::OutsideTransactions).await?;
        let policy = selection_of(flow)?.policy;
        Ok(newest_positions(&state, &self.id).find_map(|((topic, _), position)| {
            let written =
                position.remote_topic.as_deref().filter(|written| opened.ends.contains_key(*written))?;
            (written != policy.remote_topic(flow.name_of_source(), &topic))
                .then(|| (topic, written.to_owned()))
        }))
    }

    /// The ends of the moving topics. The reverse after a failover of the whole flow examines all topics, so it needs those of the others too.
    async fn ends_at_target(&self) -> Result<BTreeMap<Place, Option<i64>>, NotDone> {
        let (flow, asked) = (self.flow()?, &self.asked);
        let mut topics = match self.context.control.is_derived(&self.id) {
            // The way back may not have copied anything yet.
            true => self.topics_at(Side::Target).await?,
            false => self.copied_by(&flow).await?.into_values().collect(),
        };
        if asked.kind == OperationKind::Failover {
            // A partition has no position while the flow looks for the end of another replicator's copy.
            let shown = self.remember_copied_ends()?.keys().map(|(topic, _)| topic.clone());
            topics = BTreeSet::from_iter(topics.into_iter().chain(shown)).into_iter().collect();
        }
        if asked.kind != OperationKind::Failover || asked.is_partial() {
            let arrived = remote_set(&flow, &asked.others_at_target())?;
            topics.retain(|topic| !arrived.contains(topic));
        }
        let target = self.cluster(Side::Target).await?;
        available_ends(&target, &flow.target, &topics).await
    }
}

async fn add_ends(point: &mut SwitchPoint, cluster: &Cluster, ends: Offsets) {
    let (metadata, mut last_topic) = (cluster.metadata().await, String::new());
    for ((topic, partition), end) in ends {
        if topic != last_topic {
            point
                .topic_ids
                .extend(metadata.topics.get(&topic).map(|known| (topic.clone(), known.id.to_string())));
            last_topic.clone_from(&topic);
        }
        point.ends.entry(topic).or_default().insert(partition, end);
    }
}

//! The two ways to make a topic equal again when its logs have parted: a *recopy* follows the active side, and a *restore* first gives
//! that side the history that only the standby has. Both then replace the standby's topic, and neither destroys a record.

// Which records only the standby has.
mod comparison;
// What earlier moves have stored about the topic.
mod earlier_moves;
// The offsets between restored records.
mod gaps;
// The restored records of one partition.
mod history;
// The records that the active side has never had.
mod never_copied;
// The offsets that groups have in the copy that was replaced.
mod old_offsets;
// The offsets that the copies had at the active side.
mod origins;
// Producing the standby's records at the active side.
mod restore;

use std::sync::atomic::AtomicBool;

use serde::Serialize;
use strait_failover::report::Findings;
use strait_failover::surplus::OffsetSet;
use strait_failover::topic_set::TopicSet;
use strait_wire::batch::Record;
use tracing::warn;
use utoipa::ToSchema;

use super::FailoverOperations;
use super::outcome::NotDone;
use super::producer::produce;
use super::progress::Leg;
use super::saved_topic::{self, with_origin};
use super::steps::Steps;
use crate::control::{ControlError, DeletedTopic, How, PlannedRecopy, Rescue, Sides};
use crate::permissions::needs::{Need, Operation};
use crate::permissions::require;
use crate::traces::SAVED;
use comparison::Comparison;
use restore::{Restore, Restored};

/// A remote topic that is deleted, and what becomes of the records that only it has.
#[derive(Debug, Serialize, ToSchema)]
pub struct Recopied {
    #[serde(flatten)]
    deleted: DeletedTopic,
    /// The records that only the remote topic has, and that are produced at the source.
    restored_records: u64,
    /// Those of them that get another offset than they had at the source, or whose earlier offset is not known.
    renumbered_records: u64,
    /// Its other records that the source lacks. Null if they are discarded without being counted.
    saved_records: Option<u64>,
    /// The topic at the target that has those. Null if there are none.
    saved_topic: Option<String>,
    /// The groups that have read restored records, and will read them again.
    rereading_groups: Vec<String>,
    /// The Kafka Streams applications that read the restored topic or keep their state in it. That state may now be wrong.
    streams_applications: Vec<String>,
    /// The topic was paused before, so its new copy waits until somebody resumes it.
    stays_paused: bool,
}

impl Recopied {
    fn take_in(&mut self, Restored { in_place, rereading_groups, streams_applications }: Restored) {
        self.streams_applications = streams_applications;
        (self.renumbered_records, self.rereading_groups) =
            (self.restored_records.saturating_sub(in_place), rereading_groups);
    }
}

impl FailoverOperations {
    /// Deletes a remote topic, and copies the topic again from its beginning.
    pub async fn recopy(
        &self,
        id: &str,
        topic: &str,
        rescue: Rescue,
        how: &How,
    ) -> Result<Recopied, ControlError> {
        let control = &self.context.control;
        let flow = control.flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?.flow;
        let saves = rescue != Rescue::Discard;
        self.check_replaceable(&flow, Some(topic), saves).await?;
        let sides = control.sides(id).await?;
        let stored = Box::pin(self.stored_copy(&sides, topic)).await;
        let stored = stored.map_err(|error| ControlError::Unfinished(error.reason))?;
        let planned = control.plan_recopy(sides, (topic, stored.as_ref()), rescue, how).await?;
        check_permissions(&planned, rescue).await?;
        // Two restores at once would produce each record twice.
        let Ok(_alone) = self.lock_of(&format!("{id}/{topic}")).try_lock_owned() else {
            return Err(ControlError::Conflict(format!("a recopy or restore of {topic} is still running")));
        };
        let was_changed = AtomicBool::new(false);
        let rescued = Box::pin(self.rescue(&planned, rescue, &was_changed));
        if how.dry_run {
            return rescued.await;
        }
        let rescued = async {
            let rescued = rescued.await?;
            // A failover may have begun meanwhile.
            self.check_replaceable(&flow, Some(topic), saves).await.map(|()| rescued)
        };
        let before_copy = Box::pin(async {
            let forgotten = earlier_moves::forget(&self.context, &planned).await;
            forgotten.map_err(|error| ControlError::Unfinished(error.reason))?;
            old_offsets::delete(&planned).await
        });
        control.recopy((&planned, rescue), how, rescued, before_copy, &was_changed).await
    }

    /// The remote topic for which the flow has positions of `topic`. Only a worker needs to ask, because its status lacks the other shards.
    async fn stored_copy(&self, sides: &Sides, topic: &str) -> Result<Option<String>, NotDone> {
        if self.context.control.configuration().worker_group.is_empty() {
            return Ok(None);
        }
        let leg = Leg::new(&self.context, sides.flow.clone(), sides.source.clone(), sides.target.clone())?;
        let mut positions = leg.stored_as(|position| position.remote_topic.clone()).await?.into_iter();
        let found = positions.find(|((name, _), _)| name == topic);
        Ok(found.map(|(_, remote)| remote.map_or_else(|| leg.remote_topic(topic), |name| name.to_string())))
    }

    pub(super) async fn rescue(
        &self,
        PlannedRecopy { sides, deleted }: &PlannedRecopy,
        rescue: Rescue,
        was_changed: &AtomicBool,
    ) -> Result<Recopied, ControlError> {
        let mut recopied = Recopied {
            deleted: deleted.clone(),
            restored_records: 0,
            renumbered_records: 0,
            saved_records: None,
            saved_topic: None,
            rereading_groups: Vec::new(),
            streams_applications: Vec::new(),
            stays_paused: sides.flow.paused_topics.contains(&deleted.topic),
        };
        if rescue == Rescue::Discard {
            return Ok(recopied);
        }
        let (remote, steps) =
            (&deleted.remote_topic, Steps::watching(self.context.clone(), &sides.flow.id(), &TopicSet::ALL));
        let failed = |error: NotDone| ControlError::Unfinished(error.reason);
        let unsaved = |error: NotDone| {
            let otherwise =
                if rescue == Rescue::Save { "; to delete them instead, add `--discard`" } else { "" };
            ControlError::Unfinished(format!(
                "failed to save the records that only {remote} has: {error}{otherwise}"
            ))
        };
        let leg = Leg::new(&self.context, sides.flow.clone(), sides.source.clone(), sides.target.clone())
            .map_err(failed)?;
        let mut compared = Comparison::of(&leg, &deleted.topic).await.map_err(unsaved)?;
        if rescue == Rescue::Restore {
            Box::pin(never_copied::leave_out(&self.context, &leg, &mut compared)).await.map_err(failed)?;
        }
        let count = |part: fn(&comparison::Partition) -> &OffsetSet| {
            compared.partitions.iter().map(|one| part(one).count()).sum::<u64>()
        };
        let restore = match rescue {
            Rescue::Restore => Some(Box::pin(Restore::plan(&steps, &leg, &compared)).await?),
            _ => None,
        };
        if let Some(restore) = &restore {
            recopied.restored_records = count(|one| &one.surplus.restorable);
            recopied.take_in(restore.expected());
        }
        let saved_records = count(|one| &one.surplus.all) - recopied.restored_records;
        recopied.saved_records = Some(saved_records);
        recopied.saved_topic = (saved_records > 0).then(|| format!("{SAVED}{remote}"));
        if deleted.dry_run {
            return Ok(recopied);
        }
        if let Some(restore) = restore {
            recopied.take_in(Box::pin(restore.perform(sides, was_changed)).await.map_err(failed)?);
        }
        if let Some(name) = &recopied.saved_topic {
            save(&steps, &leg, &compared, name, rescue).await.map_err(unsaved)?;
        }
        compared.check_standby_is_unchanged(&leg).await.map_err(unsaved)?;
        let Recopied { restored_records, saved_topic, .. } = &recopied;
        if restored_records + saved_records > 0 {
            warn!(
                flow = steps.id,
                topic = remote,
                restored_records,
                saved_records,
                saved_topic,
                "kept the records that only the remote topic had"
            );
        }
        Ok(recopied)
    }
}

async fn check_permissions(
    PlannedRecopy { sides, deleted }: &PlannedRecopy,
    rescue: Rescue,
) -> Result<(), ControlError> {
    let mut tested =
        vec![(&sides.target, &sides.flow.target, &deleted.remote_topic, &[Operation::Delete][..])];
    if rescue == Rescue::Restore {
        tested.push((
            &sides.source,
            &sides.flow.source,
            &deleted.topic,
            &[Operation::Create, Operation::Write],
        ));
    }
    for (cluster, alias, topic, operations) in tested {
        let needs =
            Vec::from_iter(operations.iter().map(|operation| Need::to_repair(alias, topic, *operation)));
        require(cluster, alias, &needs).await.map_err(ControlError::Conflict)?;
    }
    Ok(())
}

async fn save(
    steps: &Steps,
    leg: &Leg,
    compared: &Comparison,
    name: &str,
    rescue: Rescue,
) -> Result<(), NotDone> {
    let (remote, findings) = (&compared.remote, &mut Findings::default());
    let count =
        saved_topic::ensure(steps, leg, (&remote.name, name), compared.partitions.len(), findings).await?;
    for comparison::Partition { standby, standby_end, surplus, .. } in &compared.partitions {
        let Some(first) = surplus.all.first() else { continue };
        let (origin, destination) =
            ((remote.name.clone(), standby.partition), (name.to_owned(), standby.partition % count));
        let is_saved = |offset| {
            surplus.all.contains(offset)
                && !(rescue == Rescue::Restore && surplus.restorable.contains(offset))
        };
        let saved = |record: Record| Ok(is_saved(record.offset).then(|| with_origin(record, &origin)));
        produce(steps, (standby, first..*standby_end), (&leg.flow.target, &destination), saved).await?;
    }
    Ok(())
}

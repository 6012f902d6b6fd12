//! Deletes a copy that gets no more records, because its topic was deleted or is copied under another name now.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use strait_client::ClientError;
use strait_replicator_flow::status::TopicState;

use super::outcome::NotDone;
use super::progress::{Leg, listed, named};
use super::{FailoverOperations, Recopied};
use crate::control::{ControlError, How, PlannedRecopy, Rescue, Sides, delete_remote_topic};
use crate::traces::RecordedAcls;
use crate::wait::Wait;

/// A complete copy stores a position behind the present end within this time.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(15);
const LOOK_INTERVAL: Duration = Duration::from_millis(200);

impl FailoverOperations {
    /// Kafka deletes the offsets of groups with the topic. An earlier copy takes along the ACLs that Strait has created for it, and the
    /// records that only it has are saved first.
    pub async fn prune(&self, id: &str, topic: &str, how: &How) -> Result<Recopied, ControlError> {
        let control = &self.context.control;
        let flow = control.flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?.flow;
        self.check_deletable(&flow, None).await?;
        let (mut sides, deleted, state) = control.plan_prune((id, topic), how).await?;
        let (remote, is_renamed) = (&deleted.remote_topic.clone(), state == TopicState::Renamed);
        if is_renamed {
            let checked = async {
                check_unread(&sides, remote).await?;
                self.check_complete(&sides, topic).await
            };
            checked
                .await
                .map_err(|error| ControlError::Conflict(format!("{remote} is not deleted: {error}")))?;
            sides.flow.remote_topic_names.insert(topic.to_owned(), remote.clone());
        }
        let (planned, rescue) =
            (PlannedRecopy { sides, deleted }, if is_renamed { Rescue::Save } else { Rescue::Discard });
        let pruned = Box::pin(self.rescue(&planned, rescue, &AtomicBool::new(false))).await?;
        if how.dry_run {
            return Ok(pruned);
        }
        let PlannedRecopy { sides, deleted } = &planned;
        delete_remote_topic(sides, deleted, how).await?;
        if is_renamed {
            let removed = async {
                let mut acls = RecordedAcls::read((&flow.target, &sides.target), |owner| {
                    [flow.id(), flow.reversed().id()].contains(owner)
                })
                .await?;
                acls.retain_those_of(&[remote.clone()].into());
                acls.delete().await
            };
            removed.await.map_err(|error| {
                ControlError::Unfinished(format!("{remote} was deleted, but its ACLs remain: {error}"))
            })?;
        }
        Ok(pruned)
    }

    /// Fails unless the present copy of a topic has all that the source has now.
    async fn check_complete(&self, sides: &Sides, topic: &str) -> Result<(), NotDone> {
        let leg = Leg::new(&self.context, sides.flow.clone(), sides.source.clone(), sides.target.clone())?;
        let (remote, wait) = (leg.remote_topic(topic), Wait::every(LOOK_INTERVAL).at_most(CATCH_UP_LIMIT));
        let mut behind = leg.ends(&[topic.to_owned()], leg.flow.isolation.into()).await?;
        if behind.is_empty() {
            return Err(NotDone::not_yet(format!("{} does not list {topic}", leg.flow.source)));
        }
        loop {
            let stored = leg.stored_as(|at| (at.remote_topic.clone(), at.source_offset)).await?;
            behind.retain(|place, end| {
                !stored
                    .get(place)
                    .is_some_and(|(name, offset)| name.as_deref() == Some(&*remote) && offset >= end)
            });
            if behind.is_empty() {
                return Ok(());
            } else if !wait.pause().await {
                return Err(NotDone::not_yet(format!(
                    "the new copy {remote} has yet to reach these offsets: {}; run `strait flow wait {}` first",
                    named(&behind),
                    leg.flow.id()
                )));
            }
        }
    }
}

async fn check_unread(Sides { flow, target, .. }: &Sides, remote: &str) -> Result<(), NotDone> {
    let failed = |error: ClientError| NotDone::at_cluster(&flow.target, &error);
    let groups = target.list_groups().await.map_err(failed)?.into_iter();
    let groups = Vec::from_iter(
        groups.filter(|group| !["Empty", "Dead"].contains(&&*group.state)).map(|group| group.group_id),
    );
    let (consumed, committed) =
        tokio::try_join!(target.consumed_topics(&groups), target.committed_offsets(&groups))
            .map_err(failed)?;
    let committed = BTreeMap::from_iter(committed);
    // A group that is rebalancing shows no subscription.
    let is_reader = |id: &String| match consumed.get(id) {
        Some(topics) => topics.contains(remote),
        None => committed
            .get(id)
            .is_some_and(|offsets| offsets.as_ref().map_or(true, |offsets| offsets.contains_key(remote))),
    };
    let readers = Vec::from_iter(groups.into_iter().filter(is_reader));
    match readers.is_empty() {
        true => Ok(()),
        false => Err(NotDone::not_yet(format!(
            "members of these groups read it at {}, so stop them first: {}",
            flow.target,
            listed(&readers)
        ))),
    }
}

//! Checks that both logs still are what a flow's positions say.

use std::collections::BTreeSet;

use strait_client::IsolationLevel;
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::flow::is_source_emptied;

use super::outcome::NotDone;
use super::progress::{Leg, Offsets, ends_at, has_topic, is_other_topic, named};
use crate::failover::FailoverContext;

impl Leg {
    /// With `offsets = "same"`, a position can be at the source's end while the remote partition is still being filled up to it.
    pub(super) async fn check_padded(&self, ends: &Offsets) -> Result<(), NotDone> {
        if !self.flow.may_keep_offsets() {
            return Ok(());
        }
        let unfilled = self.stored().await?.into_iter().filter_map(|(place, position)| {
            let is_aligned = position.alignment.as_ref().is_some_and(|alignment| !alignment.is_padding);
            let offsets = position.source_offset - position.target_offset;
            (!is_aligned && ends.contains_key(&place) && self.flow.keeps_offsets(&place.0))
                .then_some((place, offsets))
        });
        let unfilled: Offsets = unfilled.collect();
        match unfilled.is_empty() {
            true => Ok(()),
            false => Err(NotDone::not_yet(format!(
                "offsets that must still be padded with filler records at {}: {}",
                self.flow.target,
                named(&unfilled)
            ))),
        }
    }

    pub(super) async fn is_source_emptied(&self) -> Result<bool, NotDone> {
        is_source_emptied(&self.flow.id(), self.selection(), &self.source, &self.target)
            .await
            .map_err(NotDone::not_yet)
    }

    /// A position in a log that the source has lost says nothing about the records that the source has now.
    pub(super) async fn check_source_kept_log(&self, ends: &Offsets) -> Result<(), NotDone> {
        let metadata = self.source.metadata().await;
        let stored = self.stored_as(|at| (at.source_topic_id, at.source_offset, at.lost_at_source())).await?;
        let outdated = stored.into_iter().filter_map(|(place, (topic_id, offset, lost_from))| {
            let (end, is_recreated) =
                (*ends.get(&place)?, is_other_topic(metadata.topics.get(&place.0)?.id, topic_id));
            // A log that was cut back to nothing has lost records too, whereas a recreated topic that is still empty has none to copy.
            let is_outdated =
                if is_recreated { end > 0 } else { offset > end || end > 0 && lost_from.is_some() };
            is_outdated.then_some((place, end))
        });
        let outdated: Offsets = outdated.collect();
        if outdated.is_empty() {
            return Ok(());
        }
        Err(NotDone::not_yet(format!(
            "partitions at {} were truncated or created again, and their offsets may not have been copied: {}; see `strait status {} partitions`",
            self.flow.source,
            named(&outdated),
            self.flow.id()
        )))
    }

    /// A flow notices that its target has lost records only when it next writes there, so an idle partition looks level.
    pub(super) async fn check_target_kept_copy(&self, context: &FailoverContext) -> Result<(), NotDone> {
        let id = self.flow.id();
        let at_source = self.source.metadata().await;
        // Another daemon may copy some partitions, and only their stored positions are known here.
        let stored = self.stored_as(|at| (at.source_topic_id, at.target_offset, at.lost_at_target())).await?;
        let (mut written, mut kept_ends) = (Offsets::new(), Offsets::new());
        for ((topic, partition), (topic_id, offset, kept_end)) in stored {
            if has_topic(&at_source, &topic, topic_id) {
                let place = (self.remote_topic(&topic), partition);
                kept_ends.extend(kept_end.map(|end| (place.clone(), end)));
                written.insert(place, offset);
            }
        }
        let moving =
            BTreeSet::from_iter(at_source.topics.keys().filter(|topic| self.selection().moves(topic)));
        let shown = context.status.flow(&id).into_iter().flat_map(|status| status.partitions);
        let shown = shown.filter(|one| one.state != StateName::Paused && moving.contains(&one.topic));
        written.extend(shown.filter_map(|one| Some(((one.remote_topic, one.partition), one.target_offset?))));
        let topics = Vec::from_iter(BTreeSet::from_iter(written.keys().map(|(topic, _)| topic.clone())));
        self.target.refresh(None).await.map_err(|error| NotDone::at_cluster(&self.flow.target, &error))?;
        let ends = ends_at(&self.target, &self.flow.target, &topics, IsolationLevel::ReadUncommitted).await?;
        let lost = written.into_iter().filter_map(|(place, copied_until)| {
            // Other writers may have filled the partition up since the flow stopped at the loss.
            let end = ends.get(&place).copied().unwrap_or(0);
            let offsets = copied_until - kept_ends.get(&place).map_or(end, |kept_end| end.min(*kept_end));
            (offsets > 0).then_some((place, offsets))
        });
        let lost: Offsets = lost.collect();
        if lost.is_empty() {
            return Ok(());
        }
        Err(NotDone::not_yet(format!(
            "{} has lost records that were copied to it: {}; run `strait flow restart {id}`, and then look at the flow's state",
            self.flow.target,
            named(&lost)
        )))
    }
}

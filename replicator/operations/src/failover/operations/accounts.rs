//! Accounts for the records of each partition of the side that clients leave.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_client::{IsolationLevel, ListOffsetsAt};
use strait_failover::aside::SAVED;
use strait_failover::operation::{Direction, OperationState, Side};
use strait_failover::repair::Repair;
use strait_failover::report::{Findings, PartitionAccount};
use strait_replicator_core::copy::{StateName, StoredLoss};
use strait_replicator_core::rename::is_canary_topic;
use strait_replicator_core::state_record::State;
use strait_replicator_flow::state_topic::Isolation;

use super::offset_map::Asked;
use super::outcome::{NotDone, counted};
use super::progress::{
    Leg, Offsets, losses_in, named, newest_positions, newest_source_id, places_of, read_each, read_from,
    selection_of,
};
use super::steps::Steps;

use crate::failover::way_back::with_moved_topics;

const MISMATCH: &str = "did not match the source before the failover";

impl Steps {
    /// An account for each partition in `ends`. Without `ends`, it has those that the flow has stored a position for.
    pub(super) async fn accounts(
        &self,
        direction: Direction,
        positions: &Offsets,
        ends: Option<&Offsets>,
    ) -> Result<Vec<PartitionAccount>, NotDone> {
        let map = self.offset_map(direction).await?;
        let stored = match map.stored() {
            Some(stored) => stored.partitions().await.map_err(NotDone::not_yet)?,
            None => Vec::new(),
        };
        let mut stored: BTreeMap<_, _> =
            stored.into_iter().map(|one| ((one.name.topic.clone(), one.name.partition), one)).collect();
        let places: Vec<_> = match ends {
            Some(ends) => ends.keys().cloned().collect(),
            None => {
                let copied = self.copied_by(&self.flow()?).await?;
                stored.keys().filter(|(topic, _)| copied.contains_key(topic)).cloned().collect()
            }
        };
        let accounts = places.into_iter().map(|place| {
            let stored = stored.remove(&place);
            PartitionAccount {
                copied_until: positions
                    .get(&place)
                    .copied()
                    .or(stored.as_ref().map(|one| one.end.source))
                    .unwrap_or(0),
                end_offset: ends.and_then(|ends| ends.get(&place).copied()),
                not_copied: stored.map(|one| one.losses).unwrap_or_default(),
                topic: place.0,
                partition: place.1,
            }
        });
        Ok(accounts.collect())
    }

    /// The accounts of a failover, which cannot ask the source. They end at the first record that either cluster is known to have lost.
    pub(super) async fn accounts_without_source(&self) -> Result<Vec<PartitionAccount>, NotDone> {
        let (alias, target) = (self.alias(Side::Target)?, self.cluster(Side::Target).await?);
        let known = self.state(&alias);
        let state = known.read(&target, &alias, Isolation::OutsideTransactions).await?;
        let mut intact_until =
            Offsets::from_iter(newest_positions(&state, &self.id).filter_map(|(place, position)| {
                Some((place, position.lost_at_source()?.min(position.source_offset)))
            }));
        let (flow, point) = (self.flow()?, self.switch_point()?);
        let policy = selection_of(&flow)?.policy;
        let kept_ends =
            Asked::from_iter(newest_positions(&state, &self.id).filter_map(|(place, position)| {
                let short_end =
                    point.short_end(&(policy.remote_topic(flow.name_of_source(), &place.0), place.1));
                Some((place, short_end.into_iter().chain(position.lost_at_target()).min()?))
            }));
        drop(state);
        // The flow has not run since its source was refilled, so its positions are those of the earlier logs.
        for (place, damage) in self.pending_repair()?.iter().flat_map(Repair::places) {
            let until = intact_until.entry(place).or_insert(damage.lost_from);
            *until = damage.lost_from.min(*until);
        }
        if !kept_ends.is_empty() {
            let first_lost = self.offset_map(Direction::Forward).await?.next_copied(&kept_ends).await?;
            for end in kept_ends {
                let offset = first_lost.get(&end).and_then(|original| original.offset()).unwrap_or(0);
                intact_until.entry(end.0).and_modify(|until| *until = offset.min(*until)).or_insert(offset);
            }
        }
        self.accounts(Direction::Forward, &intact_until, None).await
    }

    /// A failover opens partitions whose copy has stopped because it no longer matches the source. Once the flow is held, nothing shows them.
    pub(super) fn note_stopped_partitions(&self, findings: &mut Findings) {
        let (moving, mut stopped) = (
            self.asked.moving(),
            self.context.status.flow(&self.id).map(|status| status.partitions).unwrap_or_default(),
        );
        let Ok(selection) = self.configured_flow().and_then(|flow| selection_of(&flow)) else { return };
        stopped.retain(|one| {
            [StateName::Recreated, StateName::Truncated, StateName::Diverged].contains(&one.state)
                && moving.contains(&one.topic)
                && selection.is_of_applications(&one.topic)
        });
        let Some(first) = stopped.first() else { return };
        findings.note_gap(format!(
            "the copy of {} {MISMATCH}; {}-{} was {}: {}",
            counted(stopped.len(), "partition"),
            first.topic,
            first.partition,
            first.state,
            first.detail
        ));
        // Their stored positions are those of earlier topics.
        let recreated =
            stopped.into_iter().filter(|one| one.state == StateName::Recreated || one.position == Some(0));
        findings.partitions = recreated
            .map(|one| PartitionAccount {
                topic: one.topic,
                partition: one.partition,
                copied_until: 0,
                end_offset: None,
                not_copied: Vec::new(),
            })
            .collect();
    }

    /// The same for a flow that was paused, or that ran in another process. Its positions say where it had stopped.
    pub(super) fn note_stored_losses(&self, state: &State, findings: &mut Findings) -> Result<(), NotDone> {
        let (moving, selection) =
            (self.asked.moving(), selection_of(&with_moved_topics(self.configured_flow()?))?);
        let lost = newest_positions(state, &self.id)
            .filter_map(|(place, at)| Some((place, at.lost_at_source().or(at.lost_at_target())?)));
        let lost = Offsets::from_iter(
            lost.filter(|((topic, _), _)| moving.contains(topic) && selection.moves(topic)),
        );
        if !lost.is_empty() && !findings.gaps.iter().any(|gap| gap.contains(MISMATCH)) {
            findings.note_gap(format!(
                "the copy {MISMATCH}, because a cluster had lost the records from these offsets on: {}",
                named(&lost)
            ));
        }
        // The ledger has a recreated topic before the status does, and the position of such a partition stays at the end of the old one.
        let positions = Offsets::from_iter(
            newest_positions(state, &self.id).map(|(place, at)| (place, at.source_offset)),
        );
        let source_id = newest_source_id(state, &self.id).unwrap_or_default();
        let mut open = losses_in(state, &self.id, &source_id).filter(|loss| !loss.is_accepted);
        let recreated = open.find(|StoredLoss { name, reason, range, .. }| {
            reason == StateName::Recreated.as_str()
                && positions.get(&(name.topic.clone(), name.partition)) == Some(&range.0)
                && moving.contains(&name.topic)
                && selection.moves(&name.topic)
        });
        if let Some(StoredLoss { name, .. }) =
            recreated.filter(|_| !findings.gaps.iter().any(|gap| gap.contains(MISMATCH)))
        {
            findings
                .note_gap(format!("the copy {MISMATCH}; {}-{} was recreated", name.topic, name.partition));
        }
        Ok(())
    }

    /// The topics at the target whose names say that they come from the source, whether or not the flow selects them.
    async fn topics_named_as_copies(&self, back: &Leg) -> Result<Vec<String>, NotDone> {
        let (flow, metadata) = (self.configured_flow()?, back.source.metadata().await);
        let (policy, alias) = (selection_of(&flow)?.policy, flow.name_of_source());
        let moving = self.asked.moving();
        let is_named_as_copy = |topic: &&String| {
            policy.topic_source(topic) == Some(alias)
                && policy.upstream_topic(topic).is_some_and(|original| {
                    original != *topic && !is_canary_topic(original) && moving.contains(original)
                })
                && !policy.is_internal_topic(topic)
                && !policy.is_heartbeats_topic(topic)
                && **topic != flow.dead_letter_topic()
                && !topic.ends_with(SAVED)
        };
        Ok(metadata.topics.keys().filter(is_named_as_copy).cloned().collect())
    }

    /// Looks for records that applications wrote at the target under a name that the reverse flow does not copy: the remote
    /// name in a two-way pair, and the original name otherwise.
    pub(super) async fn check_nothing_is_stranded(
        &self,
        back: &Leg,
        findings: &mut Findings,
    ) -> Result<(), NotDone> {
        let moved = self
            .context
            .reported_operations(&self.id)
            .find(|one| one.state == OperationState::Done && one.kind.leaves() == Side::Source);
        let Some(moved_at_ms) = moved.map(|one| one.started_at_ms) else { return Ok(()) };
        let returning = BTreeSet::from_iter(back.topics().await?);
        let names =
            self.copied_by(&self.flow()?).await?.into_iter().flat_map(|(topic, remote)| [topic, remote]);
        let mut topics = BTreeSet::from_iter(names);
        topics.extend(self.topics_named_as_copies(back).await?);
        topics.extend(self.deselected_topics(back)?);
        let topics: Vec<String> = topics.difference(&returning).cloned().collect();
        let places = places_of(&back.source, &topics).await;
        if places.is_empty() {
            return Ok(());
        }
        let since = back
            .source
            .list_offsets(&places, ListOffsetsAt::Timestamp(moved_at_ms), IsolationLevel::ReadCommitted)
            .await;
        let (copies, since) = (
            &Arc::new(back.producers_at_source().await?),
            since.map_err(|error| back.source_failed(&error))?,
        );
        let stranded = read_each(since, |(place, since)| async move {
            let since =
                since.map_err(|error| NotDone::not_yet(format!("{}-{}: {error}", place.0, place.1)))?.offset;
            let mut is_stranded = false;
            if since >= 0 {
                let reader = back.copied_reader(&place).committed().without(copies.clone());
                read_from(&reader, since, |_| {
                    is_stranded = true;
                    false
                })
                .await?;
            }
            Ok(is_stranded.then_some(place.0))
        });
        let (id, alias) = (back.flow.id(), &back.flow.source);
        for topic in BTreeSet::from_iter(stranded.await?.into_iter().flatten()) {
            findings
                .note_gap(format!("applications wrote to {topic} at {alias}, which {id} does not copy back"));
        }
        Ok(())
    }

    /// The topics at the target that somebody has taken out of the flow while their clients were there.
    pub(super) fn deselected_topics(&self, back: &Leg) -> Result<Vec<String>, NotDone> {
        let (moving, selection) = (self.moving_at_target()?, selection_of(&back.flow)?);
        let opened = self.switch_point()?.ends.into_keys();
        Ok(opened.filter(|topic| moving.contains(topic) && !selection.moves(topic)).collect())
    }
}

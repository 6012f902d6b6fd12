//! Asks the offset maps and the logs where a group continues at the other side. `strait-failover` has the rule.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use strait_client::IsolationLevel;
use strait_failover::arrival::Arrival;
use strait_failover::aside::Aside;
use strait_failover::operation::Direction;
use strait_failover::repair::Repair;
use strait_failover::switch_point::SwitchPoint;
use strait_replicator_core::copy::StateName;
use strait_replicator_core::group::Translated;
use strait_replicator_core::group::landing::{Evidence, Landing, Question, Repeats};
use strait_replicator_core::state_record::Key;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::Direction as Way;
use strait_replicator_flow::partition_reader::{PartitionReader, first_in};
use tokio::sync::OnceCell;

use super::aside;
use super::offset_map::{Asked, OffsetMap};
use super::outcome::NotDone;
use super::progress::{Leg, Place, ends_at, is_other_topic, losses_in, read_each, read_from};

use super::steps::Steps;

/// Records that are read again are counted only in a range of at most this many offsets.
const MOST_COUNTED_OFFSETS: i64 = 5_000_000;

/// Translates in the direction in which clients move.
pub(super) struct Translation {
    pub(super) out: Leg,
    pub(super) opposite: Leg,
    out_map: OffsetMap,
    pub(super) opposite_map: OffsetMap,
    /// Both are known only on the way back to the source.
    switch_point: Option<SwitchPoint>,
    repair: Option<Repair>,
    /// The topics at the side that clients leave which the opposite flow's map no longer describes.
    recreated: BTreeSet<String>,
    /// The partitions at that side that have lost records since clients arrived there.
    truncated: BTreeSet<Place>,
    /// Known once a promote has opened the target: producers may have written beyond it.
    opened_at: Option<SwitchPoint>,
    /// The topics at the other side that get records of the side that clients leave through a third cluster.
    second_paths: BTreeSet<String>,
    /// What is set aside at the other side. No group has to read it.
    pub(super) aside: Aside,
    /// The producers that have brought records of third clusters to the other side. No move leaves those out.
    passing: OnceCell<Arc<BTreeSet<i64>>>,
}

impl Translation {
    pub(super) async fn open(steps: &Steps, direction: Direction) -> Result<Self, NotDone> {
        let is_back = direction == Direction::Back;
        let (out, opposite) = (steps.leg(direction).await?, steps.leg(direction.opposite()).await?);
        Ok(Self {
            second_paths: second_paths(steps, &out).await?,
            truncated: if is_back { truncated_during_stay(steps, &out).await? } else { BTreeSet::new() },
            aside: aside::stored(&steps.context, &opposite.flow)?.unwrap_or_default(),
            out,
            opposite,
            out_map: steps.offset_map(direction).await?,
            opposite_map: steps.offset_map(direction.opposite()).await?,
            switch_point: is_back.then(|| steps.switch_point()).transpose()?,
            opened_at: Some(steps.switch_point()?)
                .filter(|point| !is_back && point.operation == steps.asked.id),
            repair: steps.pending_repair()?.filter(|_| is_back),
            recreated: if is_back { steps.recreated_topics().await? } else { BTreeSet::new() },

            passing: OnceCell::new(),
        })
    }

    /// The partition at the side that clients move to.
    pub(super) fn arrival(&self, (topic, partition): &Place) -> Place {
        (self.out.remote_topic(topic), *partition)
    }

    /// Whether the clients of a partition never left the side to which the others return, because the flow does not select its topic.
    pub(super) fn has_stayed(&self, place: &Place) -> bool {
        self.switch_point.as_ref().is_some_and(|point| point.lacks(&place.0))
            && !self.opposite.selection().moves(&self.arrival(place).0)
    }

    /// Whether a group that has an offset only in this partition, at the side that clients move to, may have read further. The partition
    /// may have been refilled, or the other side may have lost the group's offset, together with the topic or with its state.
    pub(super) fn may_have_read_further(&self, arrival: &Place) -> bool {
        self.lost_from(arrival).is_some()
            || self.opposite.is_leftover(&arrival.0)
            || self.recreated.contains(&self.opposite.remote_topic(&arrival.0))
            || self.switch_point.as_ref().is_some_and(|point| point.operation.is_empty())
    }

    pub(super) fn lost_from(&self, arrival: &Place) -> Option<i64> {
        Some(self.repair.as_ref()?.damage(arrival)?.lost_from)
    }

    fn facts(&self, place: &Place) -> Arrival {
        let is_filtered = self.opposite.flow.record_rules(&self.arrival(place).0).filter_hash() != 0;
        Arrival {
            lost_from: self.lost_from(&self.arrival(place)),
            is_counterpart_recreated: self.recreated.contains(&place.0),
            has_second_path: self.second_paths.contains(&self.arrival(place).0),
            is_filtered,
            was_counterpart_incomplete: self
                .switch_point
                .as_ref()
                .is_some_and(|point| point.short_end(place).is_some() || point.is_unplanned && is_filtered)
                || self.truncated.contains(place),
            ..Arrival::default()
        }
    }

    pub(super) async fn landings(&self, asked: &Asked) -> Result<BTreeMap<(Place, i64), Landing>, NotDone> {
        let own = self.out_map.translate(Way::ToTarget, asked).await?;
        let arriving = asked.iter().map(|(place, offset)| (self.arrival(place), *offset)).collect();
        let unread = self.opposite_map.next_copied(&arriving).await?;
        let outdated = self.outdated_maps().await?;
        let mut translated = Vec::new();
        for one @ (place, offset) in asked {
            let by_map =
                unread.get(&(self.arrival(place), *offset)).copied().unwrap_or(Translated::NotCopied);
            let mut facts = self.facts(place);
            facts.is_recreated = outdated.contains(&self.arrival(place));
            let own = own.get(one).copied().unwrap_or(Translated::NotCopied);
            translated.push((one.clone(), facts, own, facts.first_unread(by_map)));
        }
        let landings = read_each(translated, |(one, facts, own, unread)| async move {
            let landing = facts.judged(self.landing(&one.0, one.1, own, unread).await?, unread);
            Ok((one, landing))
        });
        Ok(BTreeMap::from_iter(landings.await?))
    }

    /// The partitions at the side that clients move to for which the opposite flow has only the map of an earlier topic.
    pub(super) async fn outdated_maps(&self) -> Result<BTreeSet<Place>, NotDone> {
        if self.opposite_map.stored().is_none() {
            return Ok(BTreeSet::new());
        }
        let mut ids = self.opposite.stored_as(|position| position.source_topic_id).await?;
        let metadata = self.opposite.source.metadata().await;
        ids.retain(|(topic, _), id| {
            metadata.topics.get(topic).is_some_and(|now| is_other_topic(now.id, *id))
        });
        Ok(ids.into_keys().collect())
    }

    /// An offset after the last record that was written at the side that is left lands where the copy of that record ends, which
    /// may be long ago. For such offsets this gives the offset of the other side below which a group has read everything.
    pub(super) async fn read_until(
        &self,
        landings: &BTreeMap<(Place, i64), Landing>,
    ) -> Result<BTreeMap<(Place, i64), i64>, NotDone> {
        let early = landings.iter().filter_map(|(one, landing)| match landing {
            Landing::At { repeats: Repeats::Originals(range), .. } => Some((one, range)),
            _ => None,
        });
        let (early, mut candidates) = (Vec::from_iter(early), Vec::new());
        if early.is_empty() {
            return Ok(BTreeMap::new());
        }
        // These ends are newer than the landings, so they cover every record whose copy can be within a range.
        let ends = self.out.ends_to_copy().await?;
        let copied = self.out_map.translate(Way::ToTarget, &ends.clone().into_iter().collect()).await?;
        let topics = Vec::from_iter(
            early.iter().map(|((place, _), _)| self.arrival(place).0).collect::<BTreeSet<_>>(),
        );
        let (target, alias) = (&self.out.target, &self.out.flow.target);
        target.refresh(None).await.map_err(|error| NotDone::at_cluster(alias, &error))?;
        let arrival_ends = ends_at(target, alias, &topics, IsolationLevel::ReadUncommitted).await?;
        for (one @ (place, _), range) in early {
            let arrival = self.arrival(place);
            let copy_end = ends.get(place).and_then(|end| copied.get(&(place.clone(), *end))?.exact());
            let mut facts = self.facts(place);
            facts.end = match &self.opened_at {
                Some(point) => point.end_of(&arrival.0, arrival.1),
                None => arrival_ends.get(&arrival).copied(),
            };
            if facts.may_pass(range, copy_end) {
                candidates.push((one.clone(), range.end));
            }
        }
        let confirmed = read_each(candidates, |(one, until)| async move {
            Ok(self.is_next_record(&one.0, one.1, until).await?.then_some((one, until)))
        });
        Ok(confirmed.await?.into_iter().flatten().collect())
    }

    async fn landing(
        &self,
        place: &Place,
        offset: i64,
        own: Translated,
        unread: Translated,
    ) -> Result<Landing, NotDone> {
        let mut evidence = Evidence::default();
        // Each question is asked at most once.
        loop {
            match Landing::of(own, unread, evidence) {
                Ok(landing) => return Ok(landing),
                Err(Question::UnmappedOriginal { from }) => {
                    evidence.unmapped_original = Some(self.first_unmapped_original(place, from).await?)
                }
                Err(Question::IsUnmappedCopy) => {
                    evidence.is_unmapped_copy = Some(self.is_unmapped_copy(place, offset).await?)
                }
                Err(Question::IsCopyOf { original }) => {
                    evidence.is_copy = Some(self.is_next_record(place, offset, original).await?)
                }
            }
        }
    }

    /// The first record that applications wrote at the other side after `end`, where the map of the opposite flow ends. That flow
    /// has not copied it, or was stopped before it stored that.
    async fn first_unmapped_original(&self, place: &Place, end: i64) -> Result<Option<i64>, NotDone> {
        let mut reader = self.out.target_reader(place);
        if self.aside.get(&self.arrival(place)).is_some() {
            let passing = self
                .passing
                .get_or_try_init(async || self.opposite.passing_producers().await.map(Arc::new))
                .await?;
            if passing.is_empty() {
                return Ok(None);
            }
            reader = reader.only(passing.clone());
        }
        let Some(original) = self.out_map.next_copied_one(place, end).await?.offset() else {
            return Ok(None);
        };
        let next_copy = self.out_map.translate_one(Way::ToTarget, place, original).await?.exact();
        let Some(next_copy) = next_copy.filter(|next_copy| *next_copy > end) else { return Ok(None) };
        self.next_offset(reader, end..next_copy).await
    }

    /// Whether the next record is a copy that a killed daemon wrote after it had last stored its map.
    async fn is_unmapped_copy(&self, place: &Place, offset: i64) -> Result<bool, NotDone> {
        let switched_at = self.switch_point.as_ref().and_then(|point| point.end_of(&place.0, place.1));
        if switched_at.is_none_or(|switched_at| offset >= switched_at) {
            return Ok(false);
        }
        let Some(next) = self.next_offset(self.out.source_reader(place), offset..i64::MAX).await? else {
            return Ok(false);
        };
        let copies = Arc::new(self.out.producers_at_source().await?);
        Ok(self.next_offset(self.out.source_reader(place).without(copies), next..next + 1).await?.is_none())
    }

    /// Whether the first record at or after `offset` is the copy of `original`, so that nothing lies in between.
    async fn is_next_record(&self, place: &Place, offset: i64, original: i64) -> Result<bool, NotDone> {
        let copy = self.opposite_map.translate_one(Way::ToTarget, &self.arrival(place), original).await?;
        let Some(copy) = copy.exact() else { return Ok(false) };
        Ok(copy <= offset
            || self
                .next_offset(self.out.source_reader(place), offset..i64::MAX)
                .await?
                .is_some_and(|next| next >= copy))
    }

    async fn next_offset(
        &self,
        reader: PartitionReader,
        offsets: Range<i64>,
    ) -> Result<Option<i64>, NotDone> {
        Ok(first_in(&reader.committed(), offsets)
            .await
            .map_err(NotDone::not_yet)?
            .map(|record| record.offset))
    }

    /// Counts the records that a group reads again in a partition; `None` if that is not known or would take too long.
    pub(super) async fn count(&self, place: &Place, repeats: &Repeats) -> Result<Option<u64>, NotDone> {
        let range = match repeats {
            Repeats::Nothing => return Ok(Some(0)),
            Repeats::Copies(range) | Repeats::Originals(range)
                if range.end - range.start <= MOST_COUNTED_OFFSETS =>
            {
                range
            }
            _ => return Ok(None),
        };
        let all = self.out.target_reader(place).committed();
        let copies = Arc::new(self.opposite.producers_at_source().await?);
        let originals = count_records(&all.clone().without(copies), range).await?;
        Ok(Some(match repeats {
            Repeats::Copies(_) => count_records(&all, range).await?.saturating_sub(originals),
            _ => originals,
        }))
    }
}

async fn second_paths(steps: &Steps, out: &Leg) -> Result<BTreeSet<String>, NotDone> {
    let is_third = |other: &Flow| other.target == out.flow.target && other.source != out.flow.source;
    if !steps.context.control.applied_flows().flows.iter().any(is_third) {
        return Ok(BTreeSet::new());
    }
    let (source_id, state) = (out.source_id().await?, out.target_state().await?);
    let fed = state.iter().filter_map(|(key, _)| match key {
        Key::Feed { remote_topic, origin_cluster_id, source_cluster_id, .. }
            if *origin_cluster_id == source_id && *source_cluster_id != source_id =>
        {
            Some(remote_topic.clone())
        }
        _ => None,
    });
    Ok(fed.collect())
}

async fn truncated_during_stay(steps: &Steps, back: &Leg) -> Result<BTreeSet<Place>, NotDone> {
    let (id, source_id, arrived_at_ms) =
        (back.flow.id(), back.source_id().await?, steps.switch_point()?.at_ms);
    let state = back.target_state().await?;
    let truncations = losses_in(&state, &id, &source_id).filter(|loss| {
        Some(loss.at_ms) >= arrived_at_ms
            && matches!(loss.reason.parse(), Ok(StateName::Truncated | StateName::Diverged))
    });
    Ok(truncations.map(|loss| (loss.name.topic, loss.name.partition)).collect())
}

async fn count_records(reader: &PartitionReader, range: &Range<i64>) -> Result<u64, NotDone> {
    let mut count = 0;
    read_from(reader, range.start, |record| {
        count += u64::from(record.offset < range.end);
        record.offset < range.end
    })
    .await?;
    Ok(count)
}

//! Finds the records at the destination of a planned move that were erased at the active side. `strait-failover` has the rule.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use strait_client::{IsolationLevel, ListOffsetsAt};
use strait_failover::erasure::{Facts, Obstacle, Retention, Verdict};
use strait_failover::operation::{Direction, Side};
use strait_replicator_core::group::landing::Landing;
use strait_replicator_core::state_record::Key;
use strait_replicator_core::topic_plan::SURVIVAL_CONFIGS;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::flow::CopiedPartition;
use strait_replicator_flow::partition_reader::first_in;

use super::lost_logs::LostLogs;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, places_of, starts_at};
use super::steps::Steps;
use super::topic_configs::configs_at;
use super::translation::Translation;
use crate::control::Document;

/// Where the logs of a cluster started when clients last arrived there, by topic and partition, unless that was at 0. What a standby lacks
/// has been lost or was never copied, and is no deletion to follow.
const STARTS_AT_ARRIVAL: &Document<BTreeMap<String, BTreeMap<i32, i64>>> =
    &Document::new("log-starts-at-arrival");
/// The brokers judge the age of a record by their own clocks.
const CLOCK_TOLERANCE_MS: i64 = 60_000;
/// The search for other writers' records notes its progress after so many offsets.
const READ_OFFSETS: i64 = 10_000;

/// Only the logs show the records of other writers. A dry run has no time to read them, so it may count too many.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Look {
    AtOffsets,
    AtLogs,
}

/// The offsets at the destination that the active side no longer has, by the names of their partitions at the destination.
#[derive(Default)]
pub(super) struct Erasures {
    pub(super) deleted: BTreeMap<Place, Range<i64>>,
    /// The number of those that stay.
    pub(super) kept: BTreeMap<Obstacle, Offsets>,
    /// Why none could be judged, which only a forced move tolerates.
    pub(super) unknown: Option<String>,
}

impl Steps {
    /// Stores the log starts of the side at which clients arrive.
    pub(super) async fn note_log_starts(&self, side: Side) -> Result<(), NotDone> {
        let (cluster, alias, topics) =
            (self.cluster(side).await?, self.alias(side)?, self.topics_at(side).await?);
        let starts = starts_at(&cluster, &alias, &places_of(&cluster, &topics).await).await?;
        let (control, pair) = (&self.context.control, self.configured_flow()?.pair_id());
        let before = control.intact_document_at(&alias, &pair, STARTS_AT_ARRIVAL);
        let mut stored = before.clone().unwrap_or_default();
        topics.iter().for_each(|topic| drop(stored.remove(topic)));
        for ((topic, partition), start) in starts.into_iter().filter(|(_, start)| *start > 0) {
            stored.entry(topic).or_default().insert(partition, start);
        }
        if before.as_ref() == Some(&stored) {
            return Ok(());
        }
        control.write_document_at(&alias, &pair, STARTS_AT_ARRIVAL, &stored).await.map_err(NotDone::not_yet)
    }

    /// The log starts of the active side that have moved since clients arrived there, except for those that retention explains.
    pub(super) async fn moved_starts(&self, leg: &Leg) -> Result<Offsets, NotDone> {
        let (control, alias) = (&self.context.control, &leg.flow.source);
        let at_arrival = control.intact_document_at(alias, &leg.flow.pair_id(), STARTS_AT_ARRIVAL);
        if at_arrival.is_none() && control.is_derived(&leg.flow.id()) {
            return Ok(Offsets::new());
        }
        let (at_arrival, topics) = (at_arrival.unwrap_or_default(), leg.listed_topics().await?);
        let mut starts = starts_at(&leg.source, alias, &places_of(&leg.source, &topics).await).await?;
        let expired = self.expired_starts.lock().await;
        starts.retain(|place @ (topic, partition), start| {
            let before = at_arrival.get(topic).and_then(|starts| starts.get(partition));
            *start > before.copied().unwrap_or(0) && expired.get(place) != Some(start)
        });
        Ok(starts)
    }

    /// Judges the partitions that have these log `starts` at the active side.
    pub(super) async fn erasures(
        &self,
        direction: Direction,
        starts: &Offsets,
        look: Look,
    ) -> Result<Erasures, NotDone> {
        let mut erasures = Erasures::default();
        if starts.is_empty() {
            return Ok(erasures);
        }
        let translation = Translation::open(self, direction).await?;
        let (leg, opposite) = (&translation.out, &translation.opposite);
        let retentions = match retentions(leg, starts).await {
            Err(error) if self.asked.options.force => {
                return Ok(Erasures { unknown: Some(error.reason), ..erasures });
            }
            retentions => retentions?,
        };
        let mut all = gone_records(&translation, starts, retentions).await?;
        let mut expired = starts.clone();
        all.retain(|place, (facts, is_final)| {
            let is_erased = facts.verdict().is_some();
            if is_erased || !*is_final {
                expired.remove(place);
            }
            is_erased
        });
        self.expired_starts.lock().await.extend(expired);
        if all.is_empty() {
            return Ok(erasures);
        }
        let (lost, fed) = (LostLogs::of(leg).await?, fed_by_others(leg).await?);
        let copies_begin = self.offset_map(direction).await?.begins().await?;
        let sent = match translation.opposite_map.stored() {
            Some(map) => map.partitions().await.map_err(NotDone::not_yet)?,
            None => Vec::new(),
        };
        let sent =
            BTreeMap::from_iter(sent.iter().map(|one| ((one.name.topic.clone(), one.name.partition), one)));
        let takes_turns = self.takes_turns()?;
        for (place, (mut facts, _)) in all {
            let arrival = translation.arrival(&place);
            let (sent, is_filtered) =
                (sent.get(&arrival).copied(), opposite.flow.record_rules(&arrival.0).filter_hash() != 0);
            facts.first_uncopied =
                first_uncopied(facts.gone.start, copies_begin.get(&place).copied(), sent, is_filtered);
            facts.has_lost_log = lost.places.contains(&place);
            facts.is_shared = fed.contains(&arrival.0) || sent.is_some() && !takes_turns;
            let may_delete = facts.verdict().is_some_and(|verdict| verdict.until > facts.gone.start);
            // With equal offsets, another writer's record would have shifted the copy, unless a failover has left it behind.
            if look == Look::AtLogs && may_delete && (sent.is_some() || !leg.flow.keeps_offsets(&place.0)) {
                let sent = sent.map_or(0..0, |sent| sent.begin.source..sent.end.source);
                let foreign = self.first_foreign(&translation, &place, facts.gone.clone(), sent).await?;
                facts.first_uncopied = facts.first_uncopied.into_iter().chain(foreign).min();
            }
            let Some(Verdict { until, obstacle }) = facts.verdict() else { continue };
            if let Some(obstacle) = obstacle {
                erasures.kept.entry(obstacle).or_default().insert(arrival.clone(), facts.gone.end - until);
            }
            erasures.deleted.extend((until > facts.gone.start).then_some((arrival, facts.gone.start..until)));
        }
        Ok(erasures)
    }

    /// The first of the `gone` records that no flow has written to the destination or `sent` from there. What an earlier call has read is
    /// not read again.
    async fn first_foreign(
        &self,
        translation: &Translation,
        place: &Place,
        gone: Range<i64>,
        sent: Range<i64>,
    ) -> Result<Option<i64>, NotDone> {
        let copies = Arc::new(translation.opposite.producers_at_source().await?);
        let reader = translation.out.target_reader(place).committed().without(copies);
        let mut next =
            self.only_copies_until.lock().await.get(place).map_or(gone.start, |known| gone.start.max(*known));
        while next < gone.end {
            if sent.contains(&next) {
                next = sent.end;
                continue;
            }
            let end =
                if next < sent.start { gone.end.min(sent.start) } else { gone.end }.min(next + READ_OFFSETS);
            if let Some(record) = first_in(&reader, next..end).await.map_err(NotDone::not_yet)? {
                return Ok(Some(record.offset));
            }
            next = end;
            self.only_copies_until.lock().await.insert(place.clone(), next);
        }
        Ok(None)
    }
}

/// What the destination has before each of the active side's log `starts`, and whether the copy has reached that start. A consumer at the
/// log start has passed exactly these records, so the translation of groups applies.
async fn gone_records(
    translation: &Translation,
    starts: &Offsets,
    retentions: BTreeMap<String, Retention>,
) -> Result<BTreeMap<Place, (Facts, bool)>, NotDone> {
    let (leg, alias) = (&translation.out, &translation.out.flow.target);
    let asked = starts.clone().into_iter().filter(|((topic, _), _)| retentions.contains_key(topic)).collect();
    let landings = translation.landings(&asked).await?;
    let read_until = translation.read_until(&landings).await?;
    let (mut all, mut by_age) = (BTreeMap::new(), BTreeMap::<Option<i64>, Vec<Place>>::new());
    for (one, landing) in landings {
        let (end, is_final) = match landing.past(read_until.get(&one).copied()) {
            Landing::At { offset, .. } => (offset, true),
            Landing::NotYetCopied { meanwhile } => (meanwhile, false),
            Landing::Unknown => (0, false),
        };
        let (place, _) = one;
        let Some(&retention) = retentions.get(&place.0) else { continue };
        by_age
            .entry(retention.max_age_ms)
            .or_default()
            .extend((end > 0).then(|| translation.arrival(&place)));
        all.insert(place, (Facts { gone: 0..end, retention, ..Facts::default() }, is_final));
    }
    let log_starts =
        starts_at(&leg.target, alias, &by_age.values().flatten().cloned().collect::<Vec<_>>()).await?;
    let mut first_young = log_starts.clone();
    for (max_age_ms, places) in by_age {
        let Some(max_age_ms) = max_age_ms else { continue };
        let since =
            ListOffsetsAt::Timestamp((unix_ms() + CLOCK_TOLERANCE_MS).saturating_sub(max_age_ms).max(0));
        let listed = leg.target.list_offsets(&places, since, IsolationLevel::ReadUncommitted).await;
        for (place, found) in listed.map_err(|error| NotDone::at_cluster(alias, &error))? {
            first_young.insert(place, found.map_err(|error| NotDone::at_cluster(alias, &error))?.offset);
        }
    }
    for (place, (facts, _)) in &mut all {
        let arrival = translation.arrival(place);
        facts.gone.start = log_starts.get(&arrival).copied().unwrap_or(0);
        // A broker can name a record of the first segment that lies before the log start.
        facts.first_young = first_young
            .get(&arrival)
            .filter(|offset| **offset >= 0)
            .map(|offset| facts.gone.start.max(*offset));
    }
    Ok(all)
}

/// By the names of the topics at the active side.
async fn retentions(leg: &Leg, starts: &Offsets) -> Result<BTreeMap<String, Retention>, NotDone> {
    let topics = Vec::from_iter(BTreeSet::from_iter(starts.keys().map(|(topic, _)| topic.clone())));
    let remote_topics = Vec::from_iter(topics.iter().map(|topic| leg.remote_topic(topic)));
    let (active, destination) = tokio::try_join!(
        configs_at((&leg.source, &leg.flow.source), &topics, &SURVIVAL_CONFIGS),
        configs_at((&leg.target, &leg.flow.target), &remote_topics, &SURVIVAL_CONFIGS)
    )?;
    let rules = leg.flow.config_rules().map_err(NotDone::lasting)?;
    let retentions = active.into_iter().filter_map(|(topic, configs)| {
        let retention = Retention::of(&configs, destination.get(&leg.remote_topic(&topic))?, &rules)?;
        Some((topic, retention))
    });
    Ok(retentions.collect())
}

/// The first offset of the destination, from `start` on, that is neither among the copies of the active side nor was `sent` there by the
/// opposite flow.
fn first_uncopied(
    start: i64,
    copies_begin: Option<i64>,
    sent: Option<&CopiedPartition>,
    is_filtered: bool,
) -> Option<i64> {
    let begin = copies_begin.into_iter().chain(sent.map(|sent| sent.begin.source)).min();
    if begin.is_none_or(|begin| start < begin) {
        return Some(start);
    }
    let sent = sent?;
    let left_out = sent.losses.iter().filter(|(_, last)| *last >= start).map(|(first, _)| *first);
    left_out.chain((is_filtered && start < sent.end.source).then_some(start)).min()
}

/// The topics of the destination into which another flow has copied.
async fn fed_by_others(leg: &Leg) -> Result<BTreeSet<String>, NotDone> {
    let (id, state) = (leg.flow.id(), leg.target_state().await?);
    let fed = state.iter().filter_map(|(key, _)| match key {
        Key::Feed { flow, remote_topic, .. } if *flow != id => Some(remote_topic.clone()),
        _ => None,
    });
    Ok(fed.collect())
}

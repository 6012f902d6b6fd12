//! Each acknowledged record is at every cluster that should have it, once and in order, or a person has accepted Strait's report of it.

use std::collections::{BTreeMap, BTreeSet};

use super::reports::Reports;
use super::routes::{Route, routes};
use super::{
    Circumstance, Facts, Failure, Fate, Log, LogId, Named, RecordId, Symptom, Written, written_name,
};
use crate::history::{Flow, Naming, Site, Topic};

/// More copies of a record than crashes can explain.
const MOST_COPIES: usize = 12;

pub(super) fn check(facts: &Facts) -> Vec<Failure> {
    let reports = Reports::accepted(facts);
    let mut failures =
        Vec::from_iter(routes(facts).iter().flat_map(|route| differences(facts, route, &reports)));
    failures.extend(facts.logs.keys().flat_map(|id| wrong_contents(facts, id, &reports)));
    failures.extend(
        [vanished(facts, &reports, |_| true), returned_topic(facts), false_loss(facts)].into_iter().flatten(),
    );
    let mut symptoms = BTreeSet::new();
    failures.retain(|failure| symptoms.insert(failure.symptom));
    failures
}

/// Everything that is wrong with the copy at the end of a route.
pub(super) fn wrong_copies(facts: &Facts, route: &Route<'_>, reports: &Reports<'_>) -> Vec<Failure> {
    let lost = vanished(facts, reports, |log| *log == route.from);
    differences(facts, route, reports).chain(wrong_contents(facts, &route.to, reports)).chain(lost).collect()
}

fn differences(
    facts: &Facts,
    route: &Route<'_>,
    reports: &Reports<'_>,
) -> impl Iterator<Item = Failure> + use<> {
    [lacking(facts, route, reports), surplus(facts, route, reports), unsent_value(facts, route)]
        .into_iter()
        .flatten()
}

/// A key whose last value at one end of the route was never sent has the same value at the other end.
fn unsent_value(facts: &Facts, route: &Route<'_>) -> Option<Failure> {
    let ends = [&route.from, &route.to];
    // Such a pair sets nothing aside, and copies the values when its flow runs again.
    let is_two_way = |named: &Named| facts.setup.is_two_way(named.flow) && route.from.name != route.to.name;
    let counted = facts.named.iter().filter(|named| {
        named.reason.is_none()
            && !is_two_way(named)
            && named.log.is_of(Topic::Prices)
            && ends.contains(&&named.log)
            && named.flow.has(route.from.site)
            && named.flow.has(route.to.site)
    });
    let is_reported = |log: &LogId| {
        let keys = format!("keys of {}-{} at {} keep unsent values", log.name, log.partition, log.site);
        facts.notes.iter().any(|note| note.starts_with(&keys))
    };
    let values = [facts.logs.get(&route.from)?, facts.logs.get(&route.to)?].map(|log| {
        let mut last = last_by_key(facts, Some(log));
        last.retain(|_, id| !facts.records[*id].is_tombstone);
        last
    });
    counted.filter(|named| !is_reported(&named.log)).find_map(|named| {
        let (here, there) = if named.log == route.from { (0, 1) } else { (1, 0) };
        let id = facts.ever_at(&named.log, named.first_offset..=named.last_offset).find(|id| {
            let record = &facts.records[*id];
            let is_last = |end: usize| values[end].get(&record.key) == Some(id);
            record.log == named.log && is_last(here) && !is_last(there) && !is_filtered(facts, route, record)
        })?;
        let detail = format!(
            "{} ends with the unsent {}, but {} does not",
            named.log,
            facts.describe(id),
            ends[there]
        );
        Some(Failure::new(Symptom::UnsentValueKept, detail))
    })
}

fn wrong_contents(facts: &Facts, id: &LogId, reports: &Reports<'_>) -> impl Iterator<Item = Failure> + use<> {
    let found = facts.logs.get(id).map(|log| {
        [
            doubled(facts, id, reports),
            uncommitted_copy(facts, id, log),
            reordered(facts, id, log, reports),
            unwanted(facts, id, log),
            stray(facts, id, log, reports),
            old_value(facts, id, log, reports),
        ]
    });
    found.into_iter().flatten().flatten()
}

/// The copy has records that its source has lost, or that belong to an earlier topic of that name.
fn surplus(facts: &Facts, route: &Route<'_>, reports: &Reports<'_>) -> Option<Failure> {
    // Strait waits for a person to accept a cluster with a new id, which stands for all that the old one had.
    let to = facts.logs.get(&route.to).filter(|_| !facts.rebuilt.contains(&route.from.site))?;
    let from = &facts.logs[&route.from];
    let mut candidates = Vec::from_iter(to.records().filter(|id| {
        let record = &facts.records[*id];
        let has_expired = !record.deleted_at.is_empty() || record.not_expected_at.contains(&route.to.site);
        record.lost_at.contains(&route.from.site) && record.log.site != route.to.site && !has_expired
    }));
    if candidates.is_empty() {
        return None;
    }
    let gone = &BTreeSet::from_iter(facts.ever_in(&route.from)) - &from.records().collect();
    // A filter of the flow that has refilled the source keeps such a record from returning there.
    let refills_filtered = facts.setup.flow(route.pair().reversed()).is_some_and(|flow| flow.has_filter);
    candidates.retain(|id| {
        let record = &facts.records[*id];
        gone.contains(id)
            && !reports.name(*id)
            && !record.is_optional()
            && !(record.is_private && refills_filtered)
    });
    if route.from.is_of(Topic::Prices) {
        let (values, at_source) = (last_by_key(facts, Some(to)), last_by_key(facts, Some(from)));
        candidates.retain(|id| {
            let record = &facts.records[*id];
            let is_replaced =
                at_source.get(&record.key) > Some(id) || was_deleted_later(facts, &route.from, *id);
            values.get(&record.key) == Some(id) && !record.is_tombstone && !is_replaced
        });
    }
    let first = facts.describe(*candidates.first()?);
    let detail = format!(
        "{} has {} records that {} has lost, beginning with {first}",
        route.to,
        candidates.len(),
        route.from
    );
    Some(Failure::new(Symptom::SurplusRecord, detail))
}

/// Consumers with `read_uncommitted` get the records of aborted and open transactions too, so none of these may be a copy. A gateway's
/// producer can write one record to both clusters.
fn uncommitted_copy(facts: &Facts, id: &LogId, log: &Log) -> Option<Failure> {
    let mut records = log.uncommitted.iter().filter_map(|entry| entry.record);
    let was_sent_there = |record: &RecordId| {
        let mut arrivals = facts.gateways.sends.get(record).into_iter().flat_map(|sent| &sent.arrivals);
        facts.records[*record].log.site == id.site || arrivals.any(|arrival| arrival.site == id.site)
    };
    let copy = records.find(|record| !was_sent_there(record))?;
    Some(Failure::new(
        Symptom::DoubledRecord,
        format!("{id} has an uncommitted copy of {}", facts.describe(copy)),
    ))
}

/// For each key, the last record of a compacted log.
fn last_by_key(facts: &Facts, log: Option<&Log>) -> BTreeMap<u8, RecordId> {
    let Some(log) = log else { return BTreeMap::new() };
    let written = log.entries.iter().filter_map(|entry| Some((facts.records[entry.record?].key, *entry)));
    let mut all = Vec::from_iter(written.chain(log.corrections.iter().copied()));
    all.sort_by_key(|(_, entry)| entry.offset);
    BTreeMap::from_iter(all).into_iter().filter_map(|(key, entry)| Some((key, entry.record?))).collect()
}

/// The records that the route has yet to bring.
pub(super) fn missing(facts: &Facts, route: &Route<'_>, reports: &Reports<'_>) -> Vec<RecordId> {
    let (from, to) = (&facts.logs[&route.from], facts.logs.get(&route.to));
    let mut absent: Vec<RecordId> = if route.from.is_of(Topic::Prices) {
        missing_last_values(facts, route, (from, to), reports)
    } else {
        let present: BTreeSet<RecordId> = to.into_iter().flat_map(Log::records).collect();
        from.records().filter(|id| !present.contains(id)).collect()
    };
    absent.retain(|id| {
        let record = &facts.records[*id];
        // Kafka stores log start offsets only once a minute, so a crash can bring deleted records back,
        // at offsets that the flow has rightly passed.
        let has_come_back = record.deleted_at.contains(&route.from.site)
            && (facts.has(Circumstance::Damage) || facts.has_restarted_broker);
        let is_wanted = !record.not_expected_at.contains(&route.to.site)
            && !has_come_back
            && !is_filtered(facts, route, record)
            && !follows_deletion(facts, route.to.site, record);
        record.fate == Fate::Acknowledged
            && is_wanted
            && !record.is_optional()
            && !reports.explain_absence(route, *id)
    });
    absent
}

/// Whether another flow must delete the record at this cluster, because its source has.
fn follows_deletion(facts: &Facts, site: Site, record: &Written) -> bool {
    let follows =
        |flow: &Flow| flow.follows_deletions && flow.pair.target == site && flow.naming == Naming::Identity;
    facts.setup.flows.iter().any(|flow| follows(flow) && record.deleted_at.contains(&flow.pair.source))
}

/// Whether a filter keeps the record from the route's end. That may be the filter of another flow, if that flow has brought the record's
/// origin to the same topic, or if the end has lost the record and was refilled from that flow's target.
fn is_filtered(facts: &Facts, route: &Route<'_>, record: &Written) -> bool {
    let site = route.to.site;
    let drops = |flow: &Flow| {
        let is_first_path = flow.pair.target == site
            && flow.naming == Naming::Identity
            && flow.pair.source == record.log.site;
        let has_refilled = flow.pair.source == site
            && facts.moved.contains(&flow.pair)
            && record.destroyed_at.contains(&site);
        flow.has_filter && (flow.pair == route.flow.pair || is_first_path || has_refilled)
    };
    record.is_private && facts.setup.flows.iter().any(drops)
}

fn missing_last_values(
    facts: &Facts,
    route: &Route<'_>,
    (from, to): (&Log, Option<&Log>),
    reports: &Reports<'_>,
) -> Vec<RecordId> {
    // The cleaner removes a tombstone after a day, and the key must stay deleted. But the flow may never have seen one that damage
    // has removed.
    let was_cleaned =
        |record: &Written| record.is_tombstone && !record.destroyed_at.contains(&route.from.site);
    let tombstones = facts.ever_in(&route.from).filter(|id| was_cleaned(&facts.records[*id]));
    let mut last: BTreeMap<u8, RecordId> = tombstones.map(|id| (facts.records[id].key, id)).collect();
    last.extend(last_by_key(facts, Some(from)));
    let copied = last_by_key(facts, to);
    let is_stray = |id: RecordId| facts.records[id].is_optional() && facts.records[id].log == route.to;
    let is_missing = |&(key, id): &(u8, RecordId)| match copied.get(&key) {
        // A stray write may have replaced the copy, and the cleaner may have removed that copy since.
        Some(copy) if is_stray(*copy) && facts.ever_in(&route.to).any(|seen| seen == id) => false,
        Some(copy) if facts.records[id].is_tombstone && reports.name_in(&route.to, *copy) => false,
        Some(copy) => facts.records[*copy].age_rank() < facts.records[id].age_rank(),
        None => !facts.records[id].is_tombstone && !was_deleted_later(facts, &route.to, id),
    };
    last.into_iter().filter(is_missing).map(|(_, id)| id).collect()
}

fn was_deleted_later(facts: &Facts, log: &LogId, id: RecordId) -> bool {
    let record = &facts.records[id];
    let mut others = facts.ever_in(log).map(|other| &facts.records[other]);
    others.any(|other| other.is_tombstone && other.key == record.key && other.age_rank() > record.age_rank())
}

pub(super) fn lacking(facts: &Facts, route: &Route<'_>, reports: &Reports<'_>) -> Option<Failure> {
    let missing = missing(facts, route, reports);
    let first = facts.describe(*missing.first()?);
    let detail = format!(
        "{} lacks {} of the records of {}, beginning with {first}",
        route.to,
        missing.len(),
        route.from
    );
    Some(Failure::new(Symptom::MissingRecord, detail))
}

/// The records of these logs that were acknowledged, have never been copied, and are in no log any more.
fn vanished(facts: &Facts, reports: &Reports<'_>, is_meant: impl Fn(&LogId) -> bool) -> Option<Failure> {
    let is_due = |id: &RecordId| {
        let record = &facts.records[*id];
        let is_excused =
            record.is_optional() || record.can_vanish() || record.is_private || record.topic.is_compacted();
        !record.destroyed_at.is_empty()
            && record.fate == Fate::Acknowledged
            && !is_excused
            && is_meant(&record.log)
    };
    let mut due = (0..facts.records.len()).filter(is_due).filter(|id| !reports.name(*id)).peekable();
    due.peek()?;
    let mut accounted = facts.ever_copied();
    accounted.extend(facts.logs.values().flat_map(Log::records));
    let first = facts.describe(due.find(|id| !accounted.contains(id))?);
    Some(Failure::new(
        Symptom::UnnamedLoss,
        format!("{first} was never copied, and nobody has accepted a report of it"),
    ))
}

/// A flow that rests during a move loses nothing when its source deletes the copies of the target's own records.
fn false_loss(facts: &Facts) -> Option<Failure> {
    let mut gaps = facts.named.iter().filter(|named| {
        let has_rested = facts.moved.contains(&named.flow) || facts.moved.contains(&named.flow.reversed());
        has_rested && named.reason.as_deref() == Some("retention_gap")
    });
    gaps.find_map(|named| {
        let mut listed = facts.ever_at(&named.log, named.first_offset..=named.last_offset);
        let returned = listed.find(|id| {
            facts.records[*id].log.site == named.flow.target
                && facts.records[*id].deleted_at.contains(&named.log.site)
        })?;
        Some(Failure::new(
            Symptom::FalseLoss,
            format!("{} names {} as lost", named.flow, facts.describe(returned)),
        ))
    })
}

/// Whether the operator has asked for this record again, or has chosen a delivery that repeats records on the way to this log.
fn is_repeat_requested(facts: &Facts, log: &LogId, record: &Written) -> bool {
    let mut behind = facts.anonymous_flows.iter().map(|flow| facts.setup.sites_behind(*flow));
    record.may_repeat
        || record.replayed_at.is_some_and(|site| site != log.site)
        || *log != record.log && behind.any(|sites| sites.contains(&log.site))
}

/// The records that a cluster on the way to this log has deleted, and then got again. A faithful copy has them twice.
fn refilled_upstream(facts: &Facts, id: &LogId) -> BTreeSet<RecordId> {
    if !facts.has(Circumstance::Graph) || !facts.has(Circumstance::Expiry) {
        return BTreeSet::new();
    }
    let routes = routes(facts);
    let sources = routes.iter().filter(|route| route.to == *id).map(|route| &route.from);
    let refilled = sources.flat_map(|from| {
        facts
            .remaining_repeats(from)
            .map(|(_, record)| record)
            .filter(|record| facts.records[*record].deleted_at.contains(&from.site))
    });
    refilled.collect()
}

pub(super) fn doubled(facts: &Facts, id: &LogId, reports: &Reports<'_>) -> Option<Failure> {
    let mut is_seen = vec![false; facts.records.len()];
    let mut repeats = Vec::from_iter(facts.logs.get(id)?.records());
    repeats.retain(|record| {
        std::mem::replace(&mut is_seen[*record], true)
            && !is_repeat_requested(facts, id, &facts.records[*record])
            && !reports.explain_repeat(id, *record)
    });
    repeats.first()?;
    let refilled = refilled_upstream(facts, id);
    repeats.retain(|record| !refilled.contains(record));
    let first = facts.describe(*repeats.first()?);
    Some(Failure::new(
        Symptom::DoubledRecord,
        format!("{id} has {} repeats, beginning with {first}", repeats.len()),
    ))
}

fn reordered(facts: &Facts, id: &LogId, log: &Log, reports: &Reports<'_>) -> Option<Failure> {
    let (mut is_seen, mut newest) = (vec![false; facts.records.len()], BTreeMap::new());
    let mut places =
        Vec::from_iter(log.entries.iter().filter_map(|entry| Some((entry.offset, entry.record?))));
    if !facts.anonymous_flows.is_empty() {
        // The order is that of the first copies. The log cleaner or retention may have left only a requested repeat.
        let is_requested =
            |(_, record): &(i64, RecordId)| is_repeat_requested(facts, id, &facts.records[*record]);
        places.extend(facts.remaining_repeats(id).filter(is_requested));
        places.sort_unstable();
    }
    refilled_upstream(facts, id).into_iter().for_each(|record| is_seen[record] = true);
    for (_, record) in places {
        if std::mem::replace(&mut is_seen[record], true) || reports.name(record) {
            continue;
        }
        let written = &facts.records[record];
        if written.may_repeat || written.is_optional() || written.not_expected_at.contains(&id.site) {
            continue;
        }
        // The response to a repeated batch has no offset. The checks of gateways judge the order of such a record.
        if written.offset.is_none() && facts.gateways.sends.contains_key(&record) {
            continue;
        }
        if let Some(later) = newest.insert((&written.log, written.stay), record)
            && facts.records[later].offset > written.offset
        {
            return Some(Failure::new(
                Symptom::ReorderedRecord,
                format!("{id} has {} after {}", facts.describe(record), facts.describe(later)),
            ));
        }
    }
    None
}

fn stray(facts: &Facts, id: &LogId, log: &Log, reports: &Reports<'_>) -> Option<Failure> {
    let is_stray =
        |record: &RecordId| facts.records[*record].is_at_standby && facts.records[*record].log == *id;
    let first = facts.describe(log.records().filter(is_stray).find(|record| !reports.name_in(id, *record))?);
    // A log that is no longer the copy of anything is not called protected either.
    routes(facts).iter().find(|route| route.to == *id)?;
    Some(Failure::new(Symptom::StrayRecord, format!("{id} has {first} of another producer")))
}

/// Records that should be nowhere, or not in this form.
fn unwanted(facts: &Facts, id: &LogId, log: &Log) -> Option<Failure> {
    if let Some(aborted) = log.records().find(|record| facts.records[*record].fate == Fate::Aborted) {
        return Some(Failure::new(
            Symptom::AbortedRecordCopied,
            format!("{id} has the aborted {}", facts.describe(aborted)),
        ));
    }
    match log.entries.len() - log.records().count() {
        0 if log.has_compressed_records => Some(Failure::new(
            Symptom::CodecChanged,
            format!("{id} has compressed records, although no application compresses"),
        )),
        0 => None,
        count => Some(Failure::new(
            Symptom::ForeignRecord,
            format!("{id} has {count} records that no application wrote"),
        )),
    }
}

fn old_value(facts: &Facts, id: &LogId, log: &Log, reports: &Reports<'_>) -> Option<Failure> {
    if !id.is_of(Topic::Prices) {
        return None;
    }
    let last = last_by_key(facts, Some(log));
    facts.ever_in(id).find_map(|newer| {
        let record = &facts.records[newer];
        let older =
            *last.get(&record.key).filter(|older| facts.records[**older].age_rank() < record.age_rank())?;
        // If its own cluster has lost it, a copy rightly follows that cluster once the operator has accepted the loss.
        let is_withdrawn = record.lost_at.contains(&record.log.site) && reports.name(newer);
        // A value that was never sent is taken back in the same way, and with it those that the cleaner had removed in its favour.
        let is_unsent = || {
            let of_key = |other: &RecordId| *other >= newer && facts.records[*other].key == record.key;
            facts.ever_in(id).filter(of_key).any(|other| reports.name(other))
        };
        let is_withdrawn = is_withdrawn
            || is_unsent() && log.corrections.iter().any(|(_, entry)| entry.record == Some(older));
        let is_lost = record.destroyed_at.contains(&id.site) && log.records().all(|present| present != newer);
        let is_right = is_lost
            || is_withdrawn
            || reports.explain_old_value(id, record.key)
            || record.not_expected_at.contains(&id.site);
        (!is_right && !record.is_optional() && !facts.records[older].is_optional()).then(|| {
            let detail = format!(
                "{id} ends with {}, although it has had the newer {}",
                facts.describe(older),
                facts.describe(newer)
            );
            Failure::new(Symptom::OldValueWins, detail)
        })
    })
}

fn returned_topic(facts: &Facts) -> Option<Failure> {
    // A flow that the operator has configured into the active cluster creates its remote topics there.
    let is_remote_topic = |log: &LogId| {
        let is_fed =
            |route: &Route<'_>| route.pair() == route.flow.pair && !facts.moved.contains(&route.flow.pair);
        routes(facts).iter().any(|route| route.to == *log && is_fed(route))
    };
    facts.topics.iter().find_map(|(name, topic)| {
        let (deleted_at, _) = topic.deleted?;
        // Strait never deletes the last copy, but it must say that applications will find one.
        let is_named = |log: &LogId| {
            log.site != deleted_at
                && facts.notes.iter().any(|note| note.contains("were deleted at") && note.contains(&log.name))
        };
        let logs = [deleted_at, topic.producers_at].map(|site| LogId {
            site,
            name: written_name(facts, site, *name),
            partition: 0,
        });
        let log = logs
            .into_iter()
            .find(|log| facts.logs.contains_key(log) && !is_named(log) && !is_remote_topic(log))?;
        Some(Failure::new(
            Symptom::DeletedTopicReturned,
            format!("applications deleted {name} at {deleted_at}, and now find {log}"),
        ))
    })
}

pub(super) fn endless_repeats(facts: &Facts) -> Option<Failure> {
    facts.logs.iter().find_map(|(id, log)| {
        let (mut copies, refused_until) = (vec![0; facts.records.len()], facts.refused_until.get(id));
        let entries =
            log.entries.iter().chain(&log.uncommitted).filter(|entry| Some(&entry.offset) > refused_until);
        entries.filter_map(|entry| entry.record).for_each(|record| copies[record] += 1);
        let (record, count) = copies.into_iter().enumerate().find(|(_, count)| *count > MOST_COPIES)?;
        let kind = if log.uncommitted.len() > log.entries.len() { "mostly aborted copies" } else { "copies" };
        Some(Failure::new(
            Symptom::EndlessRepeats,
            format!("{id} has {count} {kind} of {}", facts.describe(record)),
        ))
    })
}

//! Each acknowledged record is at every cluster that should have it, once and in order, or Strait has named it as lost.

use std::collections::{BTreeMap, BTreeSet};

use super::routes::{Route, routes};
use super::{Circumstance, Facts, Failure, Fate, Log, LogId, RecordId, Symptom, Written, written_name};
use crate::history::{Flow, Naming, Pair, Site, Topic};

/// More copies of a record than crashes can explain.
const MOST_COPIES: usize = 12;
/// A write that keeps failing is retried at this interval.
const RETRY_SECONDS: u64 = 5;

pub(super) fn check(facts: &Facts) -> Vec<Failure> {
    let named = facts.named_records();
    let mut failures = Vec::from_iter(routes(facts).iter().find_map(|route| lacking(facts, route, &named)));
    for (id, log) in &facts.logs {
        let found = [
            doubled(facts, id, &named),
            uncommitted_copy(facts, id, log),
            reordered(facts, id, log, &named),
            unwanted(facts, id, log),
            old_value(facts, id, log),
        ];
        failures.extend(found.into_iter().flatten());
    }
    failures
        .extend(vanished(facts, &named).into_iter().chain(returned_topic(facts)).chain(false_loss(facts)));
    failures
}

/// Consumers with `read_uncommitted` get the records of aborted and open transactions too, so none of these may be a copy. A gateway's
/// producer can write one record to both clusters.
fn uncommitted_copy(facts: &Facts, id: &LogId, log: &Log) -> Option<Failure> {
    let mut records = log.uncommitted.iter().filter_map(|entry| entry.record);
    let copy = records
        .find(|record| facts.records[*record].log.site != id.site && facts.setup.gateways.is_none())?;
    Some(Failure::new(
        Symptom::DoubledRecord,
        format!("{id} has an uncommitted copy of {}", facts.describe(copy)),
    ))
}

/// For each key, the last record of a compacted log.
fn last_by_key(facts: &Facts, log: Option<&Log>) -> BTreeMap<u8, RecordId> {
    log.into_iter().flat_map(Log::records).map(|id| (facts.records[id].key, id)).collect()
}

/// The records that the route has yet to bring.
pub(super) fn missing(facts: &Facts, route: &Route<'_>, named: &BTreeSet<RecordId>) -> Vec<RecordId> {
    let (from, to) = (&facts.logs[&route.from], facts.logs.get(&route.to));
    let mut absent: Vec<RecordId> = if route.from.is_of(Topic::Prices) {
        missing_last_values(facts, route, from, to)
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
        let is_excused = record.is_optional
            || record.not_expected_at.contains(&route.to.site)
            || named.contains(id)
            || has_come_back
            || facts.is_awaited(record.topic, route.pair())
            || record.log == route.to && was_recreated(facts, &route.to);
        record.fate == Fate::Acknowledged && !is_excused && !is_filtered(facts, route, record)
    });
    absent
}

/// Whether Strait has reported that applications created this log again. It takes that for intended, and does not restore the earlier records.
fn was_recreated(facts: &Facts, log: &LogId) -> bool {
    facts.has(Circumstance::TwoWay)
        && facts.named.iter().any(|named| named.log == *log && named.reason.as_deref() == Some("recreated"))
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

fn missing_last_values(facts: &Facts, route: &Route<'_>, from: &Log, to: Option<&Log>) -> Vec<RecordId> {
    // The cleaner removes a tombstone after a day, and the key must stay deleted. But the flow may never have seen one that damage
    // has removed.
    let was_cleaned =
        |record: &Written| record.is_tombstone && !record.destroyed_at.contains(&route.from.site);
    let tombstones = facts.ever_in(&route.from).filter(|id| was_cleaned(&facts.records[*id]));
    let mut last: BTreeMap<u8, RecordId> = tombstones.map(|id| (facts.records[id].key, id)).collect();
    last.extend(last_by_key(facts, Some(from)));
    let copied = last_by_key(facts, to);
    let is_stray = |id: RecordId| facts.records[id].is_optional && facts.records[id].log == route.to;
    let is_missing = |&(key, id): &(u8, RecordId)| match copied.get(&key) {
        // A stray write may have replaced the copy, and the cleaner may have removed that copy since.
        Some(copy) if is_stray(*copy) && facts.ever_in(&route.to).any(|seen| seen == id) => false,
        Some(copy) => {
            facts.records[*copy].age_rank() < facts.records[id].age_rank()
                && !(has_no_order(facts, &route.to, (*copy, id))
                    && facts.ever_in(&route.to).any(|seen| seen == id))
        }
        None => !facts.records[id].is_tombstone && !was_deleted_later(facts, &route.to, id),
    };
    last.into_iter().filter(is_missing).map(|(_, id)| id).collect()
}

fn was_deleted_later(facts: &Facts, log: &LogId, id: RecordId) -> bool {
    let record = &facts.records[id];
    let mut others = facts.ever_in(log).map(|other| &facts.records[other]);
    others.any(|other| other.is_tombstone && other.key == record.key && other.age_rank() > record.age_rank())
}

pub(super) fn lacking(facts: &Facts, route: &Route<'_>, named: &BTreeSet<RecordId>) -> Option<Failure> {
    let missing = missing(facts, route, named);
    let first = facts.describe(*missing.first()?);
    let detail = format!(
        "{} lacks {} of the records of {}, beginning with {first}",
        route.to,
        missing.len(),
        route.from
    );
    Some(Failure::new(Symptom::MissingRecord, detail))
}

/// The records that were acknowledged, have never been copied, and are in no log any more.
fn vanished(facts: &Facts, named: &BTreeSet<RecordId>) -> Option<Failure> {
    let mut accounted = facts.ever_copied();
    accounted.extend(facts.logs.values().flat_map(Log::records).chain(named.iter().copied()));
    let mut records = facts.records.iter().enumerate();
    let (id, _) = records.find(|(id, record)| {
        let is_excused =
            record.is_optional || record.may_vanish || record.is_private || record.topic.is_compacted();
        record.fate == Fate::Acknowledged && !is_excused && !accounted.contains(id)
    })?;
    Some(Failure::new(
        Symptom::UnnamedLoss,
        format!("{} was never copied, and no ledger or report names it", facts.describe(id)),
    ))
}

/// A flow that rests during a move loses nothing when its source deletes the copies of the target's own records.
fn false_loss(facts: &Facts) -> Option<Failure> {
    use Circumstance::{Damage, DeletedTopic, StrayWrite, TwoWay};
    // After these, Strait may be unable to tell who had written the deleted offsets.
    let is_known = ![Damage, DeletedTopic, StrayWrite, TwoWay].into_iter().any(|one| facts.has(one));
    let mut gaps = facts.named.iter().filter(|named| {
        let has_rested = facts.moved.contains(&named.flow) || facts.moved.contains(&named.flow.reversed());
        is_known
            && has_rested
            && named.reason.as_deref() == Some("retention_gap")
            && !facts.hastily_deleted.contains(&named.log)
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

/// With equal offsets, Strait fills the holes of a compacted topic with copies of the next record.
fn may_have_copies(facts: &Facts, log: &LogId) -> bool {
    log.is_of(Topic::Prices) && facts.has(Circumstance::SameOffsets)
}

/// Whether Strait has said that records of this log's topic may be repeated, at its cluster or on the way there.
fn is_repeat_announced(facts: &Facts, log: &LogId, origin: &LogId) -> bool {
    let is_of_topic = |other: &LogId| Topic::named(&other.name) == Topic::named(&log.name);
    let has_restarted = facts.named.iter().any(|named| {
        is_of_topic(&named.log)
            && named
                .reason
                .as_deref()
                .is_some_and(|reason| ["recreated", "truncated", "diverged"].contains(&reason))
    });
    let feeds_log = |site: &Site| *site == log.site || facts.has(Circumstance::Graph);
    let is_reported = facts.logs.keys().any(|refilled| {
        is_of_topic(refilled)
            && refilled.partition == log.partition
            && feeds_log(&refilled.site)
            && facts.notes.iter().any(|gap| {
                gap.contains(&format!("written to {} before the refill began", refilled.site))
                    && gap.contains(&format!(" {}-{} (", refilled.name, refilled.partition))
            })
    });
    has_restarted || is_reported || log != origin && facts.may_repeat_at.iter().any(feeds_log)
}

/// A flow from a rebuilt cluster begins again, and cannot recognize the copies that its target has deleted. That target passes them on to `site`.
fn has_expired_on_the_way(facts: &Facts, written: &Written, site: Site) -> bool {
    let pairs = || facts.setup.flows.iter().map(|flow| flow.pair);
    pairs().any(|first| {
        facts.rebuilt.contains(&first.source)
            && written.destroyed_at.contains(&first.source)
            && written.deleted_at.contains(&first.target)
            && site != first.source
            && pairs().any(|next| next == Pair { source: first.target, target: site })
    })
}

/// Whether a report has warned of late batches for a cluster that has got this record twice.
fn has_arrived_late(facts: &Facts, record: RecordId) -> bool {
    let is_warned_of = |log: &&LogId| {
        let warning = format!("unanswered batches. If one reaches {} after the move", log.site);
        facts.notes.iter().any(|note| note.contains(&warning))
    };
    facts
        .logs
        .keys()
        .filter(is_warned_of)
        .any(|log| facts.ever_in(log).filter(|id| *id == record).count() > 1)
}

pub(super) fn doubled(facts: &Facts, id: &LogId, named: &BTreeSet<RecordId>) -> Option<Failure> {
    let mut seen = BTreeSet::new();
    let repeats = facts.logs.get(id)?.records().filter(|record| !seen.insert(*record));
    let repeats: Vec<RecordId> = repeats
        .filter(|record| {
            let written = &facts.records[*record];
            let is_excused = written.may_repeat
                || may_have_copies(facts, id)
                || has_expired_on_the_way(facts, written, id.site)
                || named.contains(record) && id.site != written.log.site;
            !is_excused && !is_repeat_announced(facts, id, &written.log) && !has_arrived_late(facts, *record)
        })
        .collect();
    let first = facts.describe(*repeats.first()?);
    Some(Failure::new(
        Symptom::DoubledRecord,
        format!("{id} has {} repeats, beginning with {first}", repeats.len()),
    ))
}

fn reordered(facts: &Facts, id: &LogId, log: &Log, named: &BTreeSet<RecordId>) -> Option<Failure> {
    let (mut seen, mut newest) = (BTreeSet::new(), BTreeMap::new());
    for record in log.records().filter(|record| seen.insert(*record) && !named.contains(record)) {
        let written = &facts.records[record];
        if written.may_repeat || written.is_optional || written.not_expected_at.contains(&id.site) {
            continue;
        }
        // The response to a repeated batch has no offset. The checks of gateways judge the order of such a record.
        if written.offset.is_none() && facts.gateways.sends.contains_key(&record) {
            continue;
        }
        if let Some(later) = newest.insert((&written.log, written.stay), record)
            && facts.records[later].offset > written.offset
            && !is_repeat_announced(facts, id, &written.log)
        {
            return Some(Failure::new(
                Symptom::ReorderedRecord,
                format!("{id} has {} after {}", facts.describe(record), facts.describe(later)),
            ));
        }
    }
    None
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

fn old_value(facts: &Facts, id: &LogId, log: &Log) -> Option<Failure> {
    let last = last_by_key(facts, Some(log).filter(|_| id.is_of(Topic::Prices)));
    facts.ever_in(id).find_map(|newer| {
        let record = &facts.records[newer];
        let older = *last.get(&record.key)?;
        // If the active cluster has lost it, a copy rightly follows that cluster once the operator has accepted the loss.
        let is_withdrawn = || {
            record.destroyed_at.contains(&record.log.site)
                && facts.named.iter().any(|named| {
                    (named.flow.target, named.reason.as_deref()) == (id.site, Some("diverged"))
                        && facts
                            .ever_at(&named.log, named.first_offset..=named.last_offset)
                            .any(|lost| lost == newer)
                })
        };
        let may_be_lost =
            record.may_vanish && (!log.records().any(|present| present == newer) || is_withdrawn());
        let is_excused = record.is_optional
            || may_be_lost
            || record.not_expected_at.contains(&id.site)
            || facts.records[older].is_optional
            || has_no_order(facts, id, (older, newer))
            || follows_rebuilt_cluster(facts, id, (older, newer));
        (facts.records[older].age_rank() < record.age_rank()
            && !is_excused
            && !has_arrived_late(facts, older))
        .then(|| {
            let detail = format!(
                "{id} ends with {}, although it has had the newer {}",
                facts.describe(older),
                facts.describe(newer)
            );
            Failure::new(Symptom::OldValueWins, detail)
        })
    })
}

/// A cluster that lost its log no longer orders its earlier records before its later ones, and unsent records have no order with those
/// of the next cluster. If two flows write to a log, one of them can bring such an earlier record after the other has brought a later one.
fn has_no_order(facts: &Facts, log: &LogId, (older, newer): (RecordId, RecordId)) -> bool {
    let mut counted = facts.named.iter().filter(|named| named.reason.is_none());
    let mut is_unsent = || {
        counted.any(|named| {
            facts.ever_at(&named.log, named.first_offset..=named.last_offset).any(|id| id == older)
        })
    };
    let (older, newer) = (&facts.records[older], &facts.records[newer]);
    let writes_to_log = |flow: &&Flow| flow.pair.target == log.site && flow.naming == Naming::Identity;
    older.stay < newer.stay
        && facts.setup.flows.iter().filter(writes_to_log).count() > 1
        && (older.destroyed_at.contains(&older.log.site) || is_unsent())
}

/// Clients have failed over from the cluster of the `log` to a rebuilt one, to which a third cluster had returned the older value, and
/// which has never had the newer one. The cluster that they have left gets the value with which they work.
fn follows_rebuilt_cluster(facts: &Facts, log: &LogId, (older, newer): (RecordId, RecordId)) -> bool {
    let home = &facts.records[older].log;
    let mut third_logs = facts.logs.keys().filter(|other| ![log.site, home.site].contains(&other.site));
    third_logs.any(|third| facts.ever_in(third).any(|record| record == older))
        && facts.failovers_to_rebuilt.contains(&Pair { source: log.site, target: home.site })
        && facts.ever_in(home).all(|record| record != newer)
}

fn returned_topic(facts: &Facts) -> Option<Failure> {
    // A two-way flow copies the peer's topic of the same name, and a restore brings back whatever it has.
    let may_return =
        facts.has(Circumstance::TwoWay) || facts.has(Circumstance::Damage) || facts.has(Circumstance::Graph);
    facts.topics.iter().filter(|(_, topic)| !may_return && !topic.is_deselected).find_map(|(name, topic)| {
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
        let log = logs.into_iter().find(|log| facts.logs.contains_key(log) && !is_named(log))?;
        Some(Failure::new(
            Symptom::DeletedTopicReturned,
            format!("applications deleted {name} at {deleted_at}, and now find {log}"),
        ))
    })
}

/// A flow without a producer id cannot tell that a refused batch was appended, so each retry adds a copy. The next flow passes them on.
fn blind_retries(facts: &Facts, log: &LogId) -> usize {
    let flows = &facts.setup.flows;
    let feeds_log = |site| {
        site == log.site || flows.iter().any(|next| (next.pair.source, next.pair.target) == (site, log.site))
    };
    let blind = facts.anonymous_flows.iter().filter(|flow| feeds_log(flow.target));
    let seconds: u64 = blind.filter_map(|flow| facts.unacknowledged_seconds.get(&flow.target)).sum();
    (seconds / RETRY_SECONDS) as usize
}

pub(super) fn endless_repeats(facts: &Facts) -> Option<Failure> {
    facts.logs.iter().filter(|(id, _)| !may_have_copies(facts, id)).find_map(|(id, log)| {
        let mut copies = vec![0; facts.records.len()];
        log.entries
            .iter()
            .chain(&log.uncommitted)
            .filter_map(|entry| entry.record)
            .for_each(|record| copies[record] += 1);
        let most = MOST_COPIES + blind_retries(facts, id);
        let (record, count) = copies.into_iter().enumerate().find(|(_, count)| *count > most)?;
        let kind = if log.uncommitted.len() > log.entries.len() { "mostly aborted copies" } else { "copies" };
        Some(Failure::new(
            Symptom::EndlessRepeats,
            format!("{id} has {count} {kind} of {}", facts.describe(record)),
        ))
    })
}

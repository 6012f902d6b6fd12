//! The clients of a gateway lose nothing but the tail of a failover, and notice a planned switch only as a pause.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::excuses::of_refused_commit;
use super::{
    Arrival, Circumstance, Ending, Excuse, Facts, Failure, Fate, Log, LogId, Outage, RecordId, Sent, Symptom,
};
use crate::history::{GATEWAY_TOPICS, Process, Site};

/// The only client of a gateway that reads with `read_uncommitted`.
pub(crate) const UNCOMMITTED_READER: &str = "the consumer without a group";
/// An instance learns of a switch within its lease of 5 s after it can see the new cluster again.
const LEARNING_TIME: Duration = Duration::from_secs(6);
/// Clients may notice a fault for this long after its end: one request's timeout, and one session's.
const AFTERMATH: Duration = Duration::from_secs(25);
/// Kafka's default, after which the coordinator fences the producer.
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(60);

/// What must hold when the faults have ended, and the clients have finished.
pub(crate) fn check_gateways(facts: &Facts) -> Vec<Failure> {
    let checks = [lost, old_acknowledgement, reordered, broken_transaction, noticed, fenced, wrong_cluster];
    checks.into_iter().filter_map(|check| check(facts)).chain(doubled(facts)).chain(unread(facts)).collect()
}

/// Tells the checks of the copy about the repeats that are judged here, and about the stray writes that faults explain.
pub(crate) fn note_explained(facts: &mut Facts) {
    let (mut repeats, mut strays) = (Vec::new(), Vec::new());
    for (&id, sent) in &facts.gateways.sends {
        repeats.extend(may_be_doubled(facts, sent).then_some(id));
        for &arrival in sent.arrivals.iter().filter(|one| may_stray(facts, sent, **one)) {
            strays.push((id, arrival.site, sent.acknowledged_arrival() == Some(arrival)));
        }
    }
    repeats.into_iter().for_each(|id| facts.records[id].may_repeat = true);
    for (id, site, is_acknowledged) in strays {
        if is_acknowledged {
            facts.excuse(Excuse::SplitSites, id);
        }
        facts.late_writes_at.insert(site);
        facts.circumstances.insert(Circumstance::StrayWrite);
    }
}

fn active_logs(facts: &Facts) -> impl Iterator<Item = (&LogId, &Log)> {
    facts.logs.iter().filter(|(id, _)| id.site == facts.active_site())
}

fn visible_records(facts: &Facts) -> BTreeSet<RecordId> {
    active_logs(facts).flat_map(|(_, log)| log.records()).collect()
}

/// Whether the response to this arrival, or the request itself, may have been held up or lost after the record was sent.
fn is_interrupted(facts: &Facts, sent: &Sent, Arrival { gateway, site, at, .. }: Arrival) -> bool {
    let until = sent.acknowledged.map_or(Duration::MAX, |(acknowledged, _)| acknowledged.max(at));
    [Outage::Silent(gateway), Outage::Cut { gateway, site }, Outage::Down(Process::Broker(site))]
        .into_iter()
        .any(|outage| facts.gateways.had(outage, sent.at..=until))
}

/// Whether this is a write at the old cluster after a failover, through an instance that could not see the new one.
fn is_split_off(facts: &Facts, arrival: Arrival) -> bool {
    facts.gateways.switch_before(arrival).is_some_and(|switch| {
        let lately = arrival.at.saturating_sub(LEARNING_TIME)..=arrival.at;
        let blind = [
            Outage::Cut { gateway: arrival.gateway, site: switch.to },
            Outage::Down(Process::Broker(switch.to)),
        ];
        switch.is_failover && blind.into_iter().any(|outage| facts.gateways.had(outage, lately.clone()))
    })
}

/// Without an ACL, nothing keeps a request that was held up from reaching the old cluster. It must not be acknowledged.
fn may_stray(facts: &Facts, sent: &Sent, arrival: Arrival) -> bool {
    let is_late = facts.gateways.switch_before(arrival).is_some()
        && sent.acknowledged_arrival() != Some(arrival)
        && is_interrupted(facts, sent, arrival);
    is_late || is_split_off(facts, arrival)
}

/// Whether the old cluster may have appended the batch without the producer's knowledge, so that it was sent again after a switch.
fn may_be_doubled(facts: &Facts, sent: &Sent) -> bool {
    let [first, .., last] = sent.arrivals[..] else { return false };
    let is_explained = |one: &Arrival| {
        sent.acknowledged_arrival() != Some(*one) && is_interrupted(facts, sent, *one)
            || is_split_off(facts, *one)
    };
    let time = if first.site == last.site { first.at..=last.at } else { sent.at..=last.at };
    let switches = Vec::from_iter(facts.gateways.switches_during(time));
    switches.iter().any(|switch| switch.is_failover)
        || (!switches.is_empty() || first.site != last.site) && sent.arrivals.iter().any(is_explained)
}

/// Whether a failover may have left the record at the old cluster: neither it nor a later record of its log was copied by then.
fn is_left_behind(facts: &Facts, id: RecordId) -> bool {
    let gateways = &facts.gateways;
    let Some(arrival) = gateways.sends.get(&id).and_then(Sent::acknowledged_arrival) else { return false };
    let Some(switch) = gateways.switch_away(arrival).filter(|switch| switch.is_failover) else {
        return false;
    };
    if gateways.switch_before(arrival).is_some() {
        return is_split_off(facts, arrival);
    }
    let copy = LogId { site: switch.to, ..facts.records[id].log.clone() };
    let is_copied = |offset: i64, record: RecordId| {
        let mut arrivals = gateways.sends.get(&record).into_iter().flat_map(|sent| &sent.arrivals);
        arrivals.any(|one| {
            (one.site, one.offset) == (arrival.site, Some(offset))
                && gateways.switch_away(*one) == Some(switch)
        })
    };
    let mut entries = facts.logs.get(&copy).into_iter().flat_map(|log| &log.entries);
    !entries.any(|entry| {
        Some(entry.offset) >= arrival.offset && entry.record.is_some_and(|one| is_copied(entry.offset, one))
    })
}

fn acknowledged_records(facts: &Facts) -> impl Iterator<Item = RecordId> {
    facts.gateways.sends.keys().copied().filter(|id| facts.records[*id].fate == Fate::Acknowledged)
}

fn lost(facts: &Facts) -> Option<Failure> {
    let visible = visible_records(facts);
    let lost = acknowledged_records(facts).filter(|id| !visible.contains(id) && !is_left_behind(facts, *id));
    let lost = Vec::from_iter(lost);
    let (first, site) = (facts.describe(*lost.first()?), facts.active_site());
    let detail = format!("{site} lacks {} acknowledged records, beginning with {first}", lost.len());
    Some(Failure::new(Symptom::AcknowledgedRecordLost, detail))
}

fn old_acknowledgement(facts: &Facts) -> Option<Failure> {
    facts.gateways.sends.iter().find_map(|(&id, sent)| {
        let arrival = sent.acknowledged_arrival().filter(|arrival| !is_split_off(facts, *arrival))?;
        let switch = facts.gateways.switch_before(arrival)?;
        let detail = format!(
            "gateway-{} acknowledged {}, which arrived at {:.3?}, after the switch to {} at {:.3?}",
            arrival.gateway,
            facts.describe(id),
            arrival.at,
            switch.to,
            switch.time.end()
        );
        Some(Failure::new(Symptom::OldClusterAcknowledged, detail))
    })
}

/// A producer sends its records in the order of their ids.
fn reordered(facts: &Facts) -> Option<Failure> {
    active_logs(facts).find_map(|(log_id, log)| {
        let (mut seen, mut newest) = (BTreeSet::new(), BTreeMap::new());
        let (id, later) = log.entries.iter().find_map(|entry| {
            let id = entry.record?;
            let sent = facts.gateways.sends.get(&id).filter(|sent| sent.acknowledged.is_some())?;
            // While the sites are split, a producer may write to both clusters in turn.
            let is_stray = sent.arrivals.iter().any(|one| is_split_off(facts, *one));
            let later = (!is_stray && seen.insert(id)).then(|| newest.insert(&sent.producer, id))??;
            // The tail of a failover can only arrive behind the records that were written since.
            (later > id && !is_left_behind(facts, id)).then_some((id, later))
        })?;
        let detail = format!(
            "{log_id} has {} after {}, although {} sent it first",
            facts.describe(id),
            facts.describe(later),
            facts.gateways.sends[&id].producer
        );
        Some(Failure::new(Symptom::ProducerReordered, detail))
    })
}

/// Whether the record was last sent to the other cluster than that of this log, and is there only once.
fn is_once_where_resent(facts: &Facts, log: &LogId, id: RecordId, sent: &Sent) -> bool {
    let other = sent.arrivals.last().map(|last| last.site).filter(|site| *site != log.site);
    let other = other.and_then(|site| facts.logs.get(&LogId { site, ..log.clone() }));
    other.is_some_and(|other| other.records().filter(|one| *one == id).count() == 1)
}

fn doubled(facts: &Facts) -> Vec<Failure> {
    let mut found = BTreeMap::new();
    for (log_id, log) in active_logs(facts) {
        let mut seen = BTreeSet::new();
        for (id, sent) in log
            .records()
            .filter(|id| !seen.insert(*id))
            .filter_map(|id| Some((id, facts.gateways.sends.get(&id)?)))
        {
            let symptom = match may_be_doubled(facts, sent) {
                true if sent.arrivals.iter().any(|one| is_split_off(facts, *one)) => continue,
                true if is_once_where_resent(facts, log_id, id, sent) => Symptom::UnsentOriginalStayed,
                true => Symptom::ResentBatchDoubled,
                false => Symptom::ProducerDoubled,
            };
            let detail = || format!("{log_id} has {} twice, after {:.3?}", facts.describe(id), sent.arrivals);
            found.entry(symptom).or_insert_with(detail);
        }
    }
    found.into_iter().map(|(symptom, detail)| Failure::new(symptom, detail)).collect()
}

/// Finds a consumer that has not got a record which the active cluster has.
pub(crate) fn unread(facts: &Facts) -> Option<Failure> {
    let visible = visible_records(facts);
    facts.gateways.read.iter().find_map(|(consumer, read)| {
        let is_skipped =
            |id: &RecordId| visible.contains(id) && !read.contains(id) && !is_left_behind(facts, *id);
        let skipped = Vec::from_iter(acknowledged_records(facts).filter(is_skipped));
        let first = facts.describe(*skipped.first()?);
        let detail = format!("{consumer} never got {} records, beginning with {first}", skipped.len());
        Some(Failure::new(Symptom::ConsumerSkipped, detail))
    })
}

fn broken_transaction(facts: &Facts) -> Option<Failure> {
    let (gateways, visible) = (&facts.gateways, visible_records(facts));
    gateways.transactions.iter().find_map(|transaction| {
        let is_read = |id: &RecordId| {
            gateways.read.iter().any(|(name, read)| name != UNCOMMITTED_READER && read.contains(id))
        };
        let shown = *transaction.records.iter().find(|id| visible.contains(id) || is_read(id))?;
        let mut arrivals = gateways.sends.get(&shown).into_iter().flat_map(|sent| &sent.arrivals);
        let excuse = of_refused_commit(
            gateways.switches_during(transaction.time.clone()).any(|switch| switch.is_failover),
            arrivals.any(|one| is_split_off(facts, *one)),
        );
        let may_be_committed = transaction.ending == Ending::Refused && excuse.is_some();
        if matches!(transaction.ending, Ending::Aborted | Ending::Refused) && !may_be_committed {
            let detail = format!("consumers get {}, whose transaction was aborted", facts.describe(shown));
            return Some(Failure::new(Symptom::AbortedRecordVisible, detail));
        }
        // Each partition has a tail of its own.
        let hidden =
            transaction.records.iter().find(|id| !visible.contains(id) && !is_left_behind(facts, **id))?;
        let detail = format!(
            "consumers get {}, but not {} of the same transaction",
            facts.describe(shown),
            facts.describe(*hidden)
        );
        Some(Failure::new(Symptom::PartialTransaction, detail))
    })
}

fn noticed(facts: &Facts) -> Option<Failure> {
    let has_cause = |at: Duration| facts.gateways.had(Outage::Trouble, at.saturating_sub(AFTERMATH)..=at);
    let (at, incident) = facts.gateways.incidents.iter().find(|(at, _)| !has_cause(*at))?;
    Some(Failure::new(Symptom::ClientsDisturbed, format!("at {at:.1?} and without a fault, {incident}")))
}

fn fenced(facts: &Facts) -> Option<Failure> {
    let mut errors = facts.gateways.fatal_errors.iter();
    let (time, error) = errors.find(|(time, _)| *time.end() < *time.start() + TRANSACTION_TIMEOUT)?;
    Some(Failure::new(Symptom::ProducerFenced, format!("at {:.1?}, {error}", time.end())))
}

fn wrong_cluster(facts: &Facts) -> Option<Failure> {
    let active = facts.active_site();
    let (gateway, named) = facts.gateways.named_clusters.iter().find(|(_, named)| **named != [active])?;
    let named = Vec::from_iter(named.iter().map(Site::to_string));
    let detail = format!("gateway-{gateway} names {named:?} as active, and the daemons name {active}");
    Some(Failure::new(Symptom::WrongActiveCluster, detail))
}

/// To be called after a move of single topics.
pub(crate) fn split_clients(facts: &Facts) -> Option<Failure> {
    let [one, other] = GATEWAY_TOPICS.map(|topic| (topic, facts.topics[&topic].producers_at));
    let detail = format!(
        "{} is active at {} and {} at {}, although the gateway's clients use both",
        one.0, one.1, other.0, other.1
    );
    (one.1 != other.1).then(|| Failure::new(Symptom::ClientsSplit, detail))
}

/// Finds a producer that has written nothing to the active cluster `since` a time. The `probes` must have used their instances.
pub(crate) fn unserved(facts: &Facts, since: Duration, probes: &[(usize, RecordId)]) -> Option<Failure> {
    let is_served = |id: RecordId, gateway: Option<usize>| {
        let arrival = facts.gateways.sends[&id].acknowledged_arrival();
        facts.records[id].fate == Fate::Acknowledged
            && arrival.is_some_and(|one| {
                one.at >= since
                    && one.site == facts.active_site()
                    && gateway.is_none_or(|it| it == one.gateway)
            })
    };
    let mut producers = BTreeMap::<&str, bool>::new();
    for (id, sent) in &facts.gateways.sends {
        let gateway = probes.iter().find(|(_, probe)| probe == id).map(|(gateway, _)| *gateway);
        *producers.entry(&sent.producer).or_default() |= is_served(*id, gateway);
    }
    let (producer, _) = producers.into_iter().find(|(_, is_served)| !is_served)?;
    let mut incidents = facts.gateways.incidents.iter().map(|(_, incident)| incident);
    let last = incidents.rfind(|one| one.starts_with(producer)).map_or("it got no error", String::as_str);
    let detail =
        format!("{producer} cannot write to {} after the faults have ended; {last}", facts.active_site());
    Some(Failure::new(Symptom::GatewayNotServing, detail))
}

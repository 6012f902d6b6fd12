//! What the clients of a gateway were told, what its instances have forwarded, and which faults lasted when.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::{Duration, SystemTime};

use super::{Facts, Fate, RecordId};
use crate::history::{Process, Site, Topic};

/// All times count from the beginning of the history.
#[derive(Clone, Debug, Default)]
pub(crate) struct GatewayFacts {
    /// `None` in a history without gateways.
    pub(crate) began: Option<SystemTime>,
    pub(crate) sends: BTreeMap<RecordId, Sent>,
    pub(crate) transactions: Vec<Transaction>,
    /// What each group, or consumer without a group, has read.
    pub(crate) read: BTreeMap<String, BTreeSet<RecordId>>,
    /// Everything but a pause that an application has noticed.
    pub(crate) incidents: Vec<(Duration, String)>,
    /// Those of the transactional producer, each with the time in which its last transaction was open.
    pub(crate) fatal_errors: Vec<(RangeInclusive<Duration>, String)>,
    /// In the order of their times.
    pub(crate) switches: Vec<Switch>,
    /// The clusters that each instance names as active after the faults have ended.
    pub(crate) named_clusters: BTreeMap<usize, Vec<Site>>,
    /// One that still lasts ends at `Duration::MAX`.
    outages: Vec<(Outage, RangeInclusive<Duration>)>,
    noted_at: Duration,
}

/// A record that a producer has sent to the gateway.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sent {
    pub(crate) producer: String,
    pub(crate) at: Duration,
    pub(crate) arrivals: Vec<Arrival>,
    /// When the producer got the acknowledgement, and the offset in it.
    pub(crate) acknowledged: Option<(Duration, Option<i64>)>,
}

/// A record has reached a cluster through an instance, and was not refused.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Arrival {
    pub(crate) gateway: usize,
    pub(crate) site: Site,
    pub(crate) at: Duration,
    /// `None` without a response.
    pub(crate) offset: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    Unknown,
    Committed,
    Aborted,
    /// The commit failed, and the abort after it succeeded.
    Refused,
}

#[derive(Clone, Debug)]
pub(crate) struct Transaction {
    pub(crate) records: Vec<RecordId>,
    pub(crate) time: RangeInclusive<Duration>,
    pub(crate) ending: Ending,
}

/// The step `switch_gateways` of an operation.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Switch {
    pub(crate) to: Site,
    pub(crate) is_failover: bool,
    pub(crate) time: RangeInclusive<Duration>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Outage {
    /// It is killed, frozen or stopped.
    Down(Process),
    /// An instance is killed or frozen, and so may keep a response from its client.
    Silent(usize),
    Cut {
        gateway: usize,
        site: Site,
    },
    /// From a fault that clients may notice until all faults and the running operation have ended.
    Trouble,
}

impl Sent {
    /// The arrival whose response the producer got.
    pub(crate) fn acknowledged_arrival(&self) -> Option<Arrival> {
        let (at, offset) = self.acknowledged?;
        let is_answer = |one: &&Arrival| one.at <= at && one.offset.is_some() && one.offset == offset;
        self.arrivals.iter().rfind(is_answer).copied()
    }
}

impl GatewayFacts {
    /// Notes the outages that last now. The new ones have begun since the last call.
    pub(crate) fn note_outages(&mut self, mut current: BTreeSet<Outage>, now: Duration) {
        for (outage, time) in self.outages.iter_mut().filter(|(_, time)| *time.end() == Duration::MAX) {
            if !current.remove(outage) {
                *time = *time.start()..=now;
            }
        }
        self.outages.extend(current.into_iter().map(|outage| (outage, self.noted_at..=Duration::MAX)));
        self.noted_at = now;
    }

    pub(crate) fn had(&self, outage: Outage, time: RangeInclusive<Duration>) -> bool {
        self.outages.iter().any(|(one, lasted)| *one == outage && overlap(lasted, &time))
    }

    pub(crate) fn is_in_trouble(&self) -> bool {
        self.had(Outage::Trouble, Duration::MAX..=Duration::MAX)
    }

    /// Takes in the step of a report, which may be read more than once.
    pub(crate) fn note_switch(
        &mut self,
        to: Site,
        is_failover: bool,
        (start, end): (SystemTime, Option<SystemTime>),
    ) {
        let Some(began) = self.began else { return };
        let since = |time: SystemTime| time.duration_since(began).unwrap_or_default();
        self.switches.pop_if(|last| *last.time.start() == since(start));
        self.switches.push(Switch { to, is_failover, time: since(start)..=end.map_or(Duration::MAX, since) });
    }

    pub(in crate::check) fn switches_during(
        &self,
        time: RangeInclusive<Duration>,
    ) -> impl Iterator<Item = &Switch> {
        self.switches.iter().filter(move |switch| overlap(&switch.time, &time))
    }

    /// The switch that had taken the clients away from the cluster before this arrival there.
    pub(in crate::check) fn switch_before(&self, arrival: Arrival) -> Option<&Switch> {
        let last = self.switches_during(Duration::ZERO..=arrival.at).last()?;
        (last.to != arrival.site && *last.time.end() < arrival.at).then_some(last)
    }

    /// The switch that ends the clients' stay at the cluster of this arrival, or had ended it already.
    pub(in crate::check) fn switch_away(&self, arrival: Arrival) -> Option<&Switch> {
        let next = || self.switches_during(arrival.at..=Duration::MAX).find(|one| one.to != arrival.site);
        self.switch_before(arrival).or_else(next)
    }

    pub(in crate::check) fn has_arrived(&self, id: RecordId, site: Site, offset: i64) -> bool {
        let mut arrivals = self.sends.get(&id).into_iter().flat_map(|sent| &sent.arrivals);
        arrivals.any(|one| one.site == site && one.offset.is_none_or(|own| own == offset))
    }
}

impl Facts {
    /// The cluster at which the clients of a gateway work.
    pub(crate) fn active_site(&self) -> Site {
        self.topics[&Topic::Orders].producers_at
    }

    /// Replaces the `unanswered` arrival of a record by what is known now. `None` stands for a refusal.
    pub(crate) fn note_arrival(&mut self, id: RecordId, unanswered: Arrival, arrival: Option<Arrival>) {
        let Some(sent) = self.gateways.sends.get_mut(&id) else { return };
        sent.arrivals.retain(|one| *one != unanswered);
        sent.arrivals.extend(arrival);
        sent.arrivals.sort_by_key(|one| one.at);
        if let Some(last) = sent.arrivals.last().filter(|_| sent.acknowledged.is_none()) {
            self.records[id].log.site = last.site;
        }
    }

    /// The record counts as written when and where the acknowledgement came about.
    pub(crate) fn note_acknowledgement(
        &mut self,
        id: RecordId,
        at: Duration,
        offset: Option<i64>,
        fate: Fate,
    ) {
        let (Some(sent), record) = (self.gateways.sends.get_mut(&id), &mut self.records[id]) else { return };
        sent.acknowledged = Some((at, offset));
        if let Some(arrival) = sent.acknowledged_arrival() {
            (record.log.site, record.at) = (arrival.site, arrival.at);
        }
        (record.offset, record.stay) = (offset, self.stay);
        self.set_fate(id, fate);
    }

    pub(crate) fn note_transaction(&mut self, transaction: Transaction) {
        let fate = match transaction.ending {
            Ending::Committed => Fate::Acknowledged,
            Ending::Aborted => Fate::Aborted,
            Ending::Refused | Ending::Unknown => Fate::Unknown,
        };
        transaction.records.iter().for_each(|id| self.set_fate(*id, fate));
        self.gateways.transactions.push(transaction);
    }

    fn set_fate(&mut self, id: RecordId, fate: Fate) {
        match self.records[id].offset {
            Some(offset) => self.decide(id, offset, fate),
            None => self.records[id].fate = fate,
        }
    }
}

fn overlap(one: &RangeInclusive<Duration>, other: &RangeInclusive<Duration>) -> bool {
    one.start() <= other.end() && other.start() <= one.end()
}

//! The records of a gateway in the state topics: their names, and what both clusters say together.
//!
//! Each directive and each arrival has a name of its own, so a write that arrives late replaces nothing newer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Arrival, Clients, Directive, Order, Presence, StoredArrival, Usage};

const OWNER: &str = "gateway/";
const DIRECTIVE: &str = "directive/";
const ARRIVAL: &str = "arrival/";
const PRESENCE: &str = "presence/";
const USAGE: &str = "usage/";
const CLIENTS: &str = "clients/";
const MAPPED: &str = "mapped/";
/// Brokers take batches of 1 MiB by default.
const PART_BYTES: usize = 500_000;

/// What the records of a pair's gateway have in place of a flow id.
pub fn owner_of(pair_id: &str) -> String {
    format!("{OWNER}{pair_id}")
}

/// Whether this is such an owner.
pub fn is_owner(owner: &str) -> bool {
    owner.starts_with(OWNER)
}

/// A record that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the gateway's record `{name}` in the state topic is missing, damaged, or was written by a later version of Strait: {reason}"
)]
pub struct DamagedRecord {
    pub name: String,
    pub reason: String,
}

/// The records of one gateway at one cluster, by name. Clones share the texts.
#[derive(Clone, Debug, Default)]
pub struct Records(BTreeMap<String, Arc<str>>);

/// The records of both clusters, as they were last read. A cluster that has never been read has none.
#[derive(Clone, Debug, Default)]
pub struct Board(pub [Records; 2]);

fn json(value: &impl Serialize) -> String {
    // These types have only texts and numbers as keys, so this cannot fail.
    serde_json::to_string(value).unwrap_or_default()
}

fn parse<T: DeserializeOwned>(name: &str, text: &str) -> Result<T, DamagedRecord> {
    serde_json::from_str(text)
        .map_err(|error| DamagedRecord { name: name.to_owned(), reason: error.to_string() })
}

/// The names and texts of the records that hold the arrival of an operation.
pub fn arrival_records(operation: &str, arrival: &Arrival) -> (StoredArrival, Vec<(String, String)>) {
    let (text, mut parts) = (json(arrival), Vec::new());
    let mut rest = text.as_str();
    while !rest.is_empty() {
        let (part, behind) = rest.split_at(rest.floor_char_boundary(PART_BYTES));
        parts.push(part.to_owned());
        rest = behind;
    }
    let stored = StoredArrival { operation: operation.to_owned(), parts: parts.len() };
    let records = stored.names().zip(parts).collect();
    (stored, records)
}

/// The name and the text of the record with the users that an instance's logins file names, at the gateway or at a cluster. It has as
/// many as fit.
pub fn mapped_users_record(instance: &str, users: &BTreeSet<String>) -> (String, String) {
    let mut bytes = 0;
    let fitting = users.iter().take_while(|user| {
        bytes += json(user).len() + 1;
        bytes <= PART_BYTES
    });
    (format!("{MAPPED}{instance}"), json(&Vec::from_iter(fitting)))
}

impl StoredArrival {
    fn names(&self) -> impl Iterator<Item = String> {
        (0..self.parts).map(|part| format!("{ARRIVAL}{}/{}/{part}", self.operation, self.parts))
    }
}

impl Directive {
    /// Its name and text.
    pub fn record(&self) -> (String, String) {
        let Order { operation_started_at_ms, sequence } = self.order;
        (format!("{DIRECTIVE}{operation_started_at_ms:019}/{sequence:010}"), json(self))
    }
}

impl Presence {
    /// Its name and text.
    pub fn record(&self, instance: &str) -> (String, String) {
        (format!("{PRESENCE}{instance}"), json(self))
    }
}

impl Usage {
    /// Its name and text.
    pub fn record(&self, instance: &str) -> (String, String) {
        (format!("{USAGE}{instance}"), json(self))
    }
}

impl Clients {
    /// Its name and text.
    pub fn record(&self, instance: &str) -> (String, String) {
        (format!("{CLIENTS}{instance}"), json(self))
    }
}

impl Records {
    /// The records that a cluster has now. Texts that have not changed are not copied.
    pub fn updated<'a>(&self, records: impl IntoIterator<Item = (&'a String, &'a String)>) -> Self {
        let records = records.into_iter().map(|(name, text)| {
            let known = self.0.get(name).filter(|known| ***known == **text);
            (name.clone(), known.cloned().unwrap_or_else(|| text.as_str().into()))
        });
        Self(records.collect())
    }

    fn below(&self, prefix: &'static str) -> impl Iterator<Item = (&str, &str)> {
        self.0
            .range(prefix.to_owned()..)
            .map_while(move |(name, text)| Some((name.strip_prefix(prefix)?, &**text)))
    }

    /// Whether it has this record.
    pub fn has(&self, (name, text): &(String, String)) -> bool {
        self.0.get(name).is_some_and(|known| **known == **text)
    }

    /// By instance. A presence that cannot be parsed confirms nothing, but still counts.
    pub fn presences(&self) -> impl Iterator<Item = (&str, Presence)> {
        self.below(PRESENCE)
            .map(|(instance, text)| (instance, serde_json::from_str(text).unwrap_or_default()))
    }

    /// The names of the records that an instance has left behind.
    pub fn names_of(&self, instance: &str) -> Vec<String> {
        let names = [PRESENCE, USAGE, CLIENTS, MAPPED].into_iter().flat_map(|kind| {
            let own = self.below(kind).filter(|(name, _)| name.split('/').next() == Some(instance));
            own.map(move |(name, _)| format!("{kind}{name}"))
        });
        names.collect()
    }

    /// The names of the directives before this one, and of the arrivals that only those needed.
    pub fn outdated_by(&self, directive: &Directive) -> Vec<String> {
        let (newest, _) = directive.record();
        let directives = self
            .below(DIRECTIVE)
            .map(|(order, _)| format!("{DIRECTIVE}{order}"))
            .filter(|name| *name < newest);
        // The id of an operation begins with its start. A later one may have stored its arrival already.
        let is_outdated = |name: &&str| {
            let operation = name.split('/').next().unwrap_or_default();
            let started_at_ms = operation.split('-').next().and_then(|at_ms| at_ms.parse::<i64>().ok());
            started_at_ms < Some(directive.order.operation_started_at_ms)
                && directive.arrival.as_ref().is_none_or(|kept| kept.operation != operation)
        };
        let arrivals = self
            .below(ARRIVAL)
            .map(|(name, _)| name)
            .filter(is_outdated)
            .map(|name| format!("{ARRIVAL}{name}"));
        directives.chain(arrivals).collect()
    }
}

impl Board {
    fn text(&self, name: &str) -> Option<&str> {
        self.0.iter().find_map(|records| records.0.get(name)).map(|text| &**text)
    }

    /// The newest directive. `None` means that no gateway has ever served this pair.
    pub fn directive(&self) -> Result<Option<Directive>, DamagedRecord> {
        let newest = self.0.iter().flat_map(|records| records.below(DIRECTIVE)).max();
        newest.map(|(order, text)| parse(&format!("{DIRECTIVE}{order}"), text)).transpose()
    }

    /// The arrival with which the term of a directive began. That of term 0 is empty.
    pub fn arrival(&self, stored: Option<&StoredArrival>) -> Result<Arrival, DamagedRecord> {
        let Some(stored) = stored else { return Ok(Arrival::default()) };
        let parts = stored.names().map(|name| {
            self.text(&name)
                .ok_or_else(|| DamagedRecord { name, reason: "neither cluster has it".to_owned() })
        });
        parse(&format!("{ARRIVAL}{}", stored.operation), &parts.collect::<Result<String, _>>()?)
    }

    /// The arrival that an operation has stored, if it is whole.
    pub fn arrival_of(&self, operation: &str) -> Option<(StoredArrival, Arrival)> {
        let mut names = self.0.iter().flat_map(|records| records.below(ARRIVAL));
        names.find_map(|(name, _)| {
            let parts = name.strip_prefix(operation)?.strip_prefix('/')?.strip_suffix("/0")?.parse().ok()?;
            let stored = StoredArrival { operation: operation.to_owned(), parts };
            self.arrival(Some(&stored)).ok().map(|arrival| (stored, arrival))
        })
    }

    /// The records that the cluster at `side` needs for a directive and does not have, in the order in which to write them.
    pub fn lacking(&self, side: usize, directive: &Directive) -> Vec<(String, String)> {
        let has = |name: &String| self.0.get(side).is_some_and(|records| records.0.contains_key(name));
        self.records_of(directive).filter(|(name, _)| !has(name)).collect()
    }

    /// A directive behind its arrival.
    fn records_of(&self, directive: &Directive) -> impl Iterator<Item = (String, String)> {
        let names = directive.arrival.iter().flat_map(StoredArrival::names);
        let parts = names.filter_map(|name| self.text(&name).map(|text| (name, text.to_owned())));
        parts.chain([directive.record()])
    }

    /// The records with which the gateway of another pair keeps the term and the ids that these clients have seen.
    pub fn legacy(&self, directive: &Directive) -> Vec<(String, String)> {
        let usage = self.0.iter().flat_map(|records| records.below(USAGE));
        let usage = usage.map(|(instance, text)| (format!("{USAGE}{instance}"), text.to_owned()));
        BTreeMap::from_iter(usage).into_iter().chain(self.records_of(directive)).collect()
    }

    /// The newest presence of each instance.
    pub fn presences(&self) -> BTreeMap<String, Presence> {
        let mut all = Vec::from_iter(self.0.iter().flat_map(Records::presences));
        all.sort_by_key(|(_, presence)| presence.renewal);
        all.into_iter().map(|(instance, presence)| (instance.to_owned(), presence)).collect()
    }

    /// What the clients of all instances have used. A record that cannot be parsed makes it incomplete.
    pub fn usage(&self, now_ms: i64) -> Usage {
        let mut all = Usage::default();
        for text in self.distinct(USAGE) {
            match serde_json::from_str(text) {
                Ok(usage) => all.merge(usage, now_ms),
                Err(_) => all.overflowed_at_ms = Some(now_ms),
            }
        }
        all
    }

    /// The same for their logins and risks.
    pub fn clients(&self, now_ms: i64) -> Clients {
        let mut all = Clients::default();
        for text in self.distinct(CLIENTS) {
            match serde_json::from_str(text) {
                Ok(clients) => all.merge(clients),
                Err(_) => all.incomplete_at_ms = Some(now_ms),
            }
        }
        all.expire(now_ms);
        all
    }

    /// The users that need no login of the same name at the other cluster, because the gateway has other credentials for them there.
    pub fn mapped_users(&self) -> BTreeSet<String> {
        let lists = self.distinct(MAPPED).into_iter().map(serde_json::from_str::<Vec<String>>);
        lists.flatten().flatten().collect()
    }

    /// The texts of one kind of record. Both clusters have the same ones, unless an instance has not reached both.
    fn distinct(&self, kind: &'static str) -> BTreeSet<&str> {
        self.0.iter().flat_map(|records| records.below(kind)).map(|(_, text)| text).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gateways::Phase;

    fn records(all: &[(String, String)]) -> Records {
        Records::default().updated(all.iter().map(|(name, text)| (name, text)))
    }

    #[test]
    fn the_newest_directive_counts_and_reaches_the_other_cluster_behind_its_arrival() {
        let mut arrival = Arrival::default();
        arrival.moved_groups.insert("é".repeat(PART_BYTES));
        let ((stored, mut west), first) =
            (arrival_records("900-failover", &arrival), Directive::first("east".to_owned(), None));
        let switched = Directive { arrival: Some(stored), ..first.followed_by(Phase::Serving, 900) };
        west.push(switched.record());
        let board = Board([records(&[first.record()]), records(&west)]);
        assert_eq!(board.directive(), Ok(Some(switched.clone())));
        assert_eq!(board.arrival_of("900-failover").map(|(_, found)| found), Some(arrival));
        assert_eq!((board.lacking(0, &switched), board.lacking(1, &switched)), (west.clone(), Vec::new()));
        assert_eq!(board.0[0].outdated_by(&switched), [first.record().0]);
        // A later hold keeps the arrival of its term.
        assert_eq!(
            board.0[1].outdated_by(&switched.followed_by(Phase::Holding, 1_000)),
            [switched.record().0]
        );
        assert!(Board([records(&west[1..]), Records::default()]).arrival(switched.arrival.as_ref()).is_err());
    }

    #[test]
    fn a_damaged_directive_is_not_taken_for_an_absent_one() {
        let first = Directive::first("east".to_owned(), None);
        let (name, _) = first.followed_by(Phase::Holding, 5).record();
        assert!(Board([records(&[first.record()]), records(&[(name, "{".to_owned())])]).directive().is_err());
    }
}

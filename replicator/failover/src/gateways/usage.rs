//! What the clients of a gateway have used. A name counts only once a broker has accepted a request with it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Leaders;

/// Topics, groups and users count for this long after their last use.
const REMEMBERED_MS: i64 = 3_600_000;
/// A transactional id counts for as long as Kafka keeps it by default, because its producer may be idle.
const TRANSACTION_REMEMBERED_MS: i64 = 7 * 86_400_000;
/// A later use is noted only after this time, so that the record is seldom written.
const PRECISION_MS: i64 = 10 * 60_000;
/// For each kind of name. The record has to fit into one batch.
const MOST_BYTES: usize = 200_000;
/// What each name takes beside its own bytes.
const ENTRY_BYTES: usize = 70;

/// Something that a client has used.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Used {
    Topic(String),
    /// Only JoinGroup has the session timeout and the rebalance timeout.
    Group(String, Option<(i32, i32)>),
    /// Only InitProducerId has the transaction timeout.
    TransactionalId(String, Option<i32>),
    ScramUser(String),
}

/// The last use of a name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Use {
    pub at_ms: i64,
    /// The session timeout of a group, or the timeout of a transactional id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<i32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rebalance_ms: Option<i32>,
}

/// What all brokers of a cluster support.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offer {
    /// The lowest and the highest version, by API key.
    pub versions: BTreeMap<i16, (i16, i16)>,
    /// The levels of the finalized features.
    pub features: BTreeMap<String, i16>,
}

/// The names that clients have used, and what they may be offered.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Usage {
    pub topics: BTreeMap<String, Use>,
    pub groups: BTreeMap<String, Use>,
    pub transactional_ids: BTreeMap<String, Use>,
    pub scram_users: BTreeMap<String, Use>,
    /// When a name was last left out, because the record was full.
    pub overflowed_at_ms: Option<i64>,
    /// By alias. An instance that starts while the standby is down learns here what that cluster supports.
    pub offers: BTreeMap<String, Offer>,
    pub leaders: Leaders,
    #[serde(skip)]
    bytes: [usize; 4],
}

impl Offer {
    /// What both support.
    pub fn shared_with(&self, other: &Self) -> Self {
        let versions = self.versions.iter().filter_map(|(key, (low, high))| {
            let (other_low, other_high) = other.versions.get(key)?;
            Some((*key, (*low.max(other_low), *high.min(other_high))))
        });
        let features = self
            .features
            .iter()
            .filter_map(|(name, level)| Some((name.clone(), *level.min(other.features.get(name)?))));
        Self {
            versions: versions.filter(|(_, (low, high))| low <= high).collect(),
            features: features.collect(),
        }
    }
}

impl Usage {
    /// Notes a use. Returns whether the record has changed.
    pub fn note(&mut self, used: Used, at_ms: i64) -> bool {
        let (kind, name, timeout_ms, rebalance_ms) = match used {
            Used::Topic(name) => (0, name, None, None),
            Used::Group(name, timeouts) => {
                (1, name, timeouts.map(|both| both.0), timeouts.map(|both| both.1))
            }
            Used::TransactionalId(name, timeout_ms) => (2, name, timeout_ms, None),
            Used::ScramUser(name) => (3, name, None, None),
        };
        self.add(kind, name, Use { at_ms, timeout_ms, rebalance_ms })
    }

    fn kinds(&mut self) -> [(&mut BTreeMap<String, Use>, i64); 4] {
        [
            (&mut self.topics, REMEMBERED_MS),
            (&mut self.groups, REMEMBERED_MS),
            (&mut self.transactional_ids, TRANSACTION_REMEMBERED_MS),
            (&mut self.scram_users, REMEMBERED_MS),
        ]
    }

    fn add(&mut self, kind: usize, name: String, new: Use) -> bool {
        if let Some(known) = self.kinds()[kind].0.get_mut(&name) {
            let (later, earlier) = if new.at_ms >= known.at_ms { (new, *known) } else { (*known, new) };
            let merged = Use {
                at_ms: if new.at_ms.saturating_sub(known.at_ms) < PRECISION_MS {
                    known.at_ms
                } else {
                    new.at_ms
                },
                timeout_ms: later.timeout_ms.or(earlier.timeout_ms),
                rebalance_ms: later.rebalance_ms.or(earlier.rebalance_ms),
            };
            return std::mem::replace(known, merged) != merged;
        }
        while self.bytes[kind] + size_of_entry(&name) > MOST_BYTES {
            // Some applications take a new transactional id at each start or checkpoint, so those that have long been idle give way.
            let names = &mut self.kinds()[kind].0;
            if let Some((oldest, used)) = names.iter().min_by_key(|(_, used)| used.at_ms)
                && new.at_ms.saturating_sub(used.at_ms) >= REMEMBERED_MS
            {
                let oldest = oldest.clone();
                names.remove(&oldest);
                self.bytes[kind] -= size_of_entry(&oldest);
                continue;
            }
            if self.kinds()[kind].0.values().any(|used| used.at_ms.saturating_sub(new.at_ms) >= REMEMBERED_MS)
            {
                return false;
            }
            let is_news =
                self.overflowed_at_ms.is_none_or(|at_ms| new.at_ms.saturating_sub(at_ms) >= PRECISION_MS);
            if is_news {
                self.overflowed_at_ms = Some(new.at_ms);
            }
            return is_news;
        }
        self.bytes[kind] += size_of_entry(&name);
        self.kinds()[kind].0.insert(name, new);
        true
    }

    /// Adds what another instance has noted, as far as it still counts.
    pub fn merge(&mut self, mut other: Self, now_ms: i64) {
        other.expire(now_ms);
        for (kind, (names, _)) in other.kinds().into_iter().enumerate() {
            for (name, used) in std::mem::take(names) {
                self.add(kind, name, used);
            }
        }
        self.overflowed_at_ms = self.overflowed_at_ms.max(other.overflowed_at_ms);
        self.leaders.merge(other.leaders);
        for (alias, offer) in other.offers {
            self.offers.entry(alias).or_insert(offer);
        }
    }

    /// Forgets what no longer counts.
    pub fn expire(&mut self, now_ms: i64) {
        self.bytes = self.kinds().map(|(names, remembered_ms)| {
            names.retain(|_, used| now_ms.saturating_sub(used.at_ms) < remembered_ms);
            names.keys().map(|name| size_of_entry(name)).sum()
        });
        self.overflowed_at_ms.take_if(|at_ms| now_ms.saturating_sub(*at_ms) >= REMEMBERED_MS);
    }
}

/// JSON needs up to six bytes for a character that it escapes.
fn size_of_entry(name: &str) -> usize {
    ENTRY_BYTES + name.len() + 5 * name.bytes().filter(|byte| matches!(byte, ..b' ' | b'"' | b'\\')).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_800_000_000_000;

    #[test]
    fn a_repeated_use_changes_the_record_only_seldom_and_keeps_the_timeouts() {
        let (mut usage, group) = (Usage::default(), |timeouts| Used::Group("billing".to_owned(), timeouts));
        let changes = [(None, 0), (Some((10, 20)), 1), (None, 2), (None, PRECISION_MS)]
            .map(|(timeouts, at_ms)| usage.note(group(timeouts), at_ms));
        assert_eq!(changes, [true, true, false, true]);
        assert_eq!(
            usage.groups["billing"],
            Use { at_ms: PRECISION_MS, timeout_ms: Some(10), rebalance_ms: Some(20) }
        );
    }

    #[test]
    fn an_idle_transactional_id_outlasts_a_topic() {
        let (mut other, mut merged) = (Usage::default(), Usage::default());
        other.note(Used::Topic("orders".to_owned()), 0);
        other.note(Used::TransactionalId("payments".to_owned(), None), 0);
        merged.merge(other, REMEMBERED_MS);
        assert_eq!((merged.topics.len(), merged.transactional_ids.len()), (0, 1));
    }

    #[test]
    fn a_full_record_fits_into_a_batch_and_says_that_it_is_full() {
        let mut usage = Usage::default();
        for name in (0..3_000).map(|number| format!("\u{1}\"{number}")) {
            usage.note(Used::Group(name.clone(), Some((i32::MAX, i32::MAX))), NOW);
            usage.note(Used::TransactionalId(name.clone(), Some(i32::MAX)), NOW);
            usage.note(Used::ScramUser(name.clone()), NOW);
            usage.note(Used::Topic(name), NOW);
        }
        assert_eq!(usage.overflowed_at_ms, Some(NOW));
        assert!(serde_json::to_string(&usage).expect("JSON").len() < 900_000);
    }

    #[test]
    fn idle_transactional_ids_give_way_to_new_ones() {
        let mut usage = Usage::default();
        for minute in 0..4_000 {
            usage.note(Used::TransactionalId(format!("sink-{minute}"), None), NOW + minute * 60_000);
        }
        let has = |id| usage.transactional_ids.contains_key(id);
        assert_eq!((usage.overflowed_at_ms, has("sink-0"), has("sink-3999")), (None, false, true));
    }
}

//! What the clients of a gateway have used. A name counts only once a broker has accepted a request with it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Leaders;

/// Topics, groups, members and logins count for this long after their last use.
pub(super) const REMEMBERED_MS: i64 = 3_600_000;
/// A transactional id counts for as long as Kafka keeps it by default, because its producer may be idle.
const TRANSACTION_REMEMBERED_MS: i64 = 7 * 86_400_000;
/// Later uses are stored at this interval, so that a record is seldom written.
pub const REWRITE_INTERVAL_MS: i64 = 10 * 60_000;
/// A use after such a break is stored at once, because the stored one could expire before the next interval ends.
pub(super) const LONG_BREAK_MS: i64 = REMEMBERED_MS / 2;
/// For each kind of name. A record has to fit into one batch.
const MOST_BYTES: usize = 150_000;
/// They differ between clusters and cannot be copied. Their readers, such as lag monitors, continue with those of the new cluster.
const KAFKAS_OWN_TOPICS: [&str; 3] = ["__consumer_offsets", "__transaction_state", "__share_group_state"];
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
    /// The id that the coordinator has given a member of a group.
    Member(String),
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
    pub members: BTreeMap<String, Use>,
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

impl Use {
    fn with(self, other: Self) -> Self {
        let (later, earlier) = if other.at_ms >= self.at_ms { (other, self) } else { (self, other) };
        Self {
            at_ms: later.at_ms,
            timeout_ms: later.timeout_ms.or(earlier.timeout_ms),
            rebalance_ms: later.rebalance_ms.or(earlier.rebalance_ms),
        }
    }
}

impl Used {
    pub fn name(&self) -> &str {
        let (Self::Topic(name) | Self::Group(name, _) | Self::TransactionalId(name, _) | Self::Member(name)) =
            self;
        name
    }
}

impl Usage {
    /// Notes a use, if one record has room for it. Returns whether that record must be stored now.
    pub(super) fn note(&mut self, used: Used, at_ms: i64) -> bool {
        let (kind, name, timeout_ms, rebalance_ms) = match used {
            Used::Topic(name) if KAFKAS_OWN_TOPICS.contains(&name.as_str()) => return false,
            Used::Topic(name) => (0, name, None, None),
            Used::Group(name, timeouts) => {
                (1, name, timeouts.map(|both| both.0), timeouts.map(|both| both.1))
            }
            Used::TransactionalId(name, timeout_ms) => (2, name, timeout_ms, None),
            Used::Member(name) => (3, name, None, None),
        };
        self.add(kind, name, Use { at_ms, timeout_ms, rebalance_ms })
    }

    fn kinds(&mut self) -> [(&mut BTreeMap<String, Use>, i64); 4] {
        [
            (&mut self.topics, REMEMBERED_MS),
            (&mut self.groups, REMEMBERED_MS),
            (&mut self.transactional_ids, TRANSACTION_REMEMBERED_MS),
            (&mut self.members, REMEMBERED_MS),
        ]
    }

    /// Removes all names, each with the number of its kind.
    pub(super) fn take_names(&mut self) -> impl Iterator<Item = (usize, String, Use)> + use<> {
        self.bytes = Default::default();
        let kinds = self.kinds().map(|(names, _)| std::mem::take(names)).into_iter().enumerate();
        kinds.flat_map(|(kind, names)| names.into_iter().map(move |(name, used)| (kind, name, used)))
    }

    pub(super) fn add(&mut self, kind: usize, name: String, new: Use) -> bool {
        if let Some(known) = self.kinds()[kind].0.get_mut(&name) {
            let before = std::mem::replace(known, known.with(new));
            return *known != Use { at_ms: known.at_ms, ..before }
                || known.at_ms.saturating_sub(before.at_ms) >= LONG_BREAK_MS;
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
            let is_news = self
                .overflowed_at_ms
                .is_none_or(|at_ms| new.at_ms.saturating_sub(at_ms) >= REWRITE_INTERVAL_MS);
            if is_news {
                self.overflowed_at_ms = Some(new.at_ms);
            }
            return is_news;
        }
        self.bytes[kind] += size_of_entry(&name);
        self.kinds()[kind].0.insert(name, new);
        true
    }

    /// Adds all of another record that still counts.
    pub fn merge(&mut self, mut other: Self, now_ms: i64) {
        other.expire(now_ms);
        for (kind, name, used) in other.take_names() {
            self.kinds()[kind].0.entry(name).and_modify(|known| *known = known.with(used)).or_insert(used);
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
        let changes = [(None, 0), (Some((10, 20)), 1), (None, 2), (None, 2 + LONG_BREAK_MS)]
            .map(|(timeouts, at_ms)| usage.note(group(timeouts), at_ms));
        assert_eq!(changes, [true, true, false, true]);
        assert_eq!(
            usage.groups["billing"],
            Use { at_ms: 2 + LONG_BREAK_MS, timeout_ms: Some(10), rebalance_ms: Some(20) }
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
    fn a_lag_monitor_uses_no_topic_that_a_move_would_need() {
        let mut usage = Usage::default();
        assert!(!usage.note(Used::Topic("__consumer_offsets".to_owned()), NOW) && usage.topics.is_empty());
    }

    #[test]
    fn a_full_record_fits_into_a_batch_and_says_that_it_is_full() {
        let mut usage = Usage::default();
        for name in (0..3_000).map(|number| format!("\u{1}\"{number}")) {
            usage.note(Used::Group(name.clone(), Some((i32::MAX, i32::MAX))), NOW);
            usage.note(Used::TransactionalId(name.clone(), Some(i32::MAX)), NOW);
            usage.note(Used::Member(name.clone()), NOW);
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

//! The settings of a flow as they are for one topic.

use strait_replicator_core::selection::full_match;

use strait_replicator_core::rename::{HEARTBEATS_TOPIC, is_canary_topic};

use super::{Flow, Offsets, OnLoss, OnRefused, Start, Timestamps, TopicPatterns, TopicSettings};
use crate::configuration::{Problem, problem};

const ALL_TOPICS: &str = ".*";

/// What happens to a topic's partitions when records are lost or refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LossPolicies {
    pub(crate) on_retention_gap: OnLoss,
    pub(crate) on_recreated: OnLoss,
    pub(crate) on_truncated: OnLoss,
    pub(crate) on_diverged: OnLoss,
    pub(crate) on_refused: OnRefused,
}

impl Flow {
    /// The first table for a topic that has a setting counts.
    pub(super) fn of_topic<T>(
        &self,
        topic: &str,
        setting: impl Fn(&TopicSettings) -> Option<T>,
    ) -> Option<T> {
        let is_for = |settings: &&TopicSettings| settings.topics.includes(topic);
        self.topic_settings.iter().filter(is_for).find_map(setting)
    }

    pub(crate) fn loss_policies(&self, topic: &str) -> LossPolicies {
        let of_topic = |setting: fn(&TopicSettings) -> Option<OnLoss>| self.of_topic(topic, setting);
        // No repair covers heartbeats, and a partition that has stopped would abort the next move.
        let unless_heartbeats = |policy| if topic == HEARTBEATS_TOPIC { OnLoss::Continue } else { policy };
        LossPolicies {
            on_retention_gap: of_topic(|settings| settings.on_retention_gap).unwrap_or(self.on_retention_gap),
            on_recreated: of_topic(|settings| settings.on_recreated)
                .unwrap_or(unless_heartbeats(self.on_recreated)),
            on_truncated: of_topic(|settings| settings.on_truncated)
                .unwrap_or(unless_heartbeats(self.on_truncated)),
            on_diverged: of_topic(|settings| settings.on_diverged)
                .unwrap_or(unless_heartbeats(self.on_diverged)),
            on_refused: self.of_topic(topic, |settings| settings.on_refused).unwrap_or(self.on_refused),
        }
    }

    /// Whether the records of a topic get the offsets that they have at the source. Nobody stores offsets of heartbeats and
    /// canary records, and these topics have other writers.
    pub fn keeps_offsets(&self, topic: &str) -> bool {
        self.of_topic(topic, |settings| settings.offsets).unwrap_or(self.offsets) == Offsets::Same
            && !is_canary_topic(topic)
            && !self.policy().is_ok_and(|policy| policy.is_heartbeats_topic(topic))
    }

    /// The tables of `topic_settings` that set `offsets`. A change of these restarts the flow.
    pub fn offsets_of_topics(&self) -> impl Iterator<Item = (&TopicPatterns, Offsets)> {
        self.topic_settings.iter().filter_map(|settings| Some((&settings.topics, settings.offsets?)))
    }

    /// The patterns of each table of `topic_settings` that applies to none of these topics.
    pub fn unused_topic_settings<'a>(&'a self, topics: &'a [&str]) -> impl Iterator<Item = &'a [String]> {
        let tables = self.topic_settings.iter().map(|settings| &settings.topics);
        tables.filter(|table| !topics.iter().any(|topic| table.includes(topic))).map(TopicPatterns::patterns)
    }

    /// Whether some topic may have `offsets = "same"`.
    pub fn may_keep_offsets(&self) -> bool {
        self.offsets == Offsets::Same || self.offsets_of_topics().any(|(_, offsets)| offsets == Offsets::Same)
    }

    pub fn timestamps_of(&self, topic: &str) -> Timestamps {
        self.of_topic(topic, |settings| settings.timestamps).unwrap_or(self.timestamps)
    }

    /// Where the copy of a topic begins, by `topic_settings`, `topic_initial_offsets` or `initial_offset`.
    pub fn start_of(&self, topic: &str) -> Start {
        self.start_setting(topic).0
    }

    /// The same, with the patterns of the setting that says so.
    pub(crate) fn start_setting(&self, topic: &str) -> (Start, Vec<String>) {
        let matches =
            |pattern: &str| full_match(pattern).is_ok_and(|pattern| pattern.is_match(topic).unwrap_or(false));
        let by_table =
            self.of_topic(topic, |table| Some((table.initial_offset?, table.topics.patterns().to_vec())));
        let by_pattern = || {
            let (pattern, start) = self.topic_starts.iter().find(|(pattern, _)| matches(pattern))?;
            Some((*start, vec![pattern.clone()]))
        };
        by_table.or_else(by_pattern).unwrap_or_else(|| (self.start, vec![ALL_TOPICS.to_owned()]))
    }

    /// The patterns of each setting that makes topics begin at `latest`.
    pub(crate) fn latest_settings(&self) -> Vec<Vec<String>> {
        let tables = self.topic_settings.iter().filter(|table| table.initial_offset == Some(Start::Latest));
        let patterns = self.topic_starts.iter().filter(|(_, start)| **start == Start::Latest);
        let patterns = patterns
            .map(|(pattern, _)| pattern.as_str())
            .chain((self.start == Start::Latest).then_some(ALL_TOPICS));
        let tables = tables.map(|table| table.topics.patterns().to_vec());
        tables.chain(patterns.map(|pattern| vec![pattern.to_owned()])).collect()
    }

    /// How long after the source has deleted records of a topic they are deleted at the target, if they are.
    pub fn deletion_delay_ms(&self, topic: &str) -> Option<u64> {
        let delay_ms = self.of_topic(topic, |table| table.follow_deletions_after_ms);
        Some(delay_ms.unwrap_or(self.follow_deletions_after_ms)).filter(|delay_ms| *delay_ms > 0)
    }

    /// Whether some topic may have a [`Self::deletion_delay_ms`].
    pub fn may_follow_deletions(&self) -> bool {
        let of_tables = self.topic_settings.iter().filter_map(|table| table.follow_deletions_after_ms);
        of_tables.chain([self.follow_deletions_after_ms]).any(|delay_ms| delay_ms > 0)
    }

    /// The table that limits the rate of a topic, by its number.
    pub fn rate_limit_of(&self, topic: &str) -> Option<usize> {
        let numbered = self.topic_settings.iter().enumerate();
        let mut limited =
            numbered.filter(|(_, settings)| settings.rate_limit_bytes.is_some_and(|limit| limit > 0));
        limited.find(|(_, settings)| settings.topics.includes(topic)).map(|(number, _)| number)
    }

    /// `topic_settings` with a rate limit for one topic, in a table that names it alone; 0 removes the limit. Other tables keep
    /// their order.
    pub fn with_topic_limit(&self, topic: &str, bytes: u64) -> Result<Vec<TopicSettings>, Problem> {
        let topics = TopicPatterns::only(topic).ok_or_else(|| problem("topic", topic, "a topic name"))?;
        let mut tables = self.topic_settings.clone();
        let is_own = |table: &TopicSettings| table.topics.names_only(topic);
        let number = match self.rate_limit_of(topic) {
            Some(number) if !is_own(&tables[number]) => {
                let allowed =
                    format!("a topic without a shared limit; change topic_settings[{number}] instead");
                return Err(problem("topic", topic, &allowed));
            }
            number => number.or_else(|| tables.iter().position(is_own)),
        };
        let rate_limit_bytes = Some(bytes).filter(|bytes| *bytes > 0);
        let new = TopicSettings { topics, rate_limit_bytes, ..TopicSettings::default() };
        match (number, tables.iter().position(TopicSettings::is_empty)) {
            (Some(own), _) => tables[own].rate_limit_bytes = rate_limit_bytes,
            _ if bytes == 0 => {}
            (None, Some(empty)) => tables[empty] = new,
            (None, None) => tables.push(new),
        }
        while tables.pop_if(|table| table.is_empty()).is_some() {}
        Ok(tables)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_limit_of_one_topic_leaves_other_settings_alone() {
        let shared = json!({ "topics": ["logs.*"], "rate_limit_bytes": 7 });
        let own = json!({ "topics": ["orders"], "on_refused": "skip" });
        let mut flow = Flow::new("a", "b");
        flow.topic_settings = serde_json::from_value(json!([shared, own])).expect("tables");
        let mut limit = |topic, bytes| {
            flow.topic_settings = flow.with_topic_limit(topic, bytes).expect(topic);
            json!(flow.topic_settings)
        };
        assert_eq!(
            limit("orders", 5)[1],
            json!({ "topics": ["orders"], "on_refused": "skip", "rate_limit_bytes": 5 })
        );
        assert_eq!(limit("a.b", 1)[2], json!({ "topics": [r"a\.b"], "rate_limit_bytes": 1 }));
        assert_eq!(limit("c", 2)[3], limit("a.b", 0)[3]);
        assert_eq!(limit("d", 3)[2]["topics"], json!(["d"]));
        let [.., last] = ["d", "c", "orders", "unlimited"].map(|topic| limit(topic, 0));
        assert_eq!(last, json!([shared, own]));
        for wrong in ["logs-1", "a.*", ""] {
            assert_eq!(flow.with_topic_limit(wrong, 1).expect_err(wrong).key, "topic");
        }
    }

    #[test]
    fn the_first_table_with_a_setting_counts() {
        let settings = json!({ "topic_settings": [
            { "topics": ["audit.*"], "on_refused": "skip", "rate_limit_bytes": 7 },
            { "topics": [".*"], "on_refused": "dead_letter", "on_truncated": "continue", "initial_offset": "latest" },
        ] });
        let settings = settings.as_object().cloned().expect("a table");
        let flow = Flow::new("a", "b").with_settings(settings.clone()).expect("allowed");
        let audit = flow.loss_policies("audit-1");
        assert_eq!((audit.on_refused, audit.on_truncated), (OnRefused::Skip, OnLoss::Continue));
        assert_eq!(flow.loss_policies("orders").on_refused, OnRefused::DeadLetter);
        assert_eq!(flow.start_of("orders"), Start::Latest);
        assert_eq!((flow.rate_limit_of("audit-1"), flow.rate_limit_of("orders")), (Some(0), None));
        let written = flow.values().into_iter().find(|(key, _)| key.name() == "topic_settings");
        assert_eq!(written.map(|(_, value)| value), settings.get("topic_settings").cloned());
        for wrong in [json!([{ "topics": ["("] }]), json!([{ "topics": ["a"], "paused": true }]), json!({})] {
            let table = serde_json::Map::from_iter([("topic_settings".to_owned(), wrong.clone())]);
            assert!(Flow::new("a", "b").with_settings(table).is_err(), "{wrong}");
        }
    }
}

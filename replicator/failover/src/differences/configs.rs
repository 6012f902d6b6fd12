//! The effective configs of a topic and its copy, whether they are set on the topics or inherited from the brokers.

use std::collections::BTreeSet;

use strait_replicator_core::topic_plan::{
    AGE_LIMITS, ConfigEntry, ConfigOrigin, PRODUCER_CONFIGS, ShorterRetention,
};

use super::{Difference, Kind, State};

const MAX_MESSAGE_BYTES: &str = "max.message.bytes";
/// The configs that decide what a topic accepts and keeps. They are read for every comparison. For the others, the flow's own sync of
/// configs says what differs.
pub const COMPARED_CONFIGS: [&str; 10] = [
    "cleanup.policy",
    "retention.ms",
    "retention.bytes",
    "delete.retention.ms",
    "min.compaction.lag.ms",
    "min.insync.replicas",
    "message.timestamp.type",
    MAX_MESSAGE_BYTES,
    AGE_LIMITS[0],
    AGE_LIMITS[1],
];

/// What the flows of a pair do with configs.
#[derive(Clone, Debug, Default)]
pub struct ConfigPolicy {
    /// The flow copies the configs that are set on a topic.
    pub is_synced: bool,
    /// A move sets the configs that are meant for producers.
    pub is_standby: bool,
    /// Those of [`COMPARED_CONFIGS`] that all of `flows` exclude.
    pub excluded: BTreeSet<&'static str>,
    /// The flows of the pair that the user has configured.
    pub flows: Vec<String>,
}

/// A topic at both sides. The active side comes first.
#[derive(Clone, Copy, Debug)]
pub struct ConfigPair<'a> {
    pub clusters: [&'a str; 2],
    pub topics: [&'a str; 2],
    pub configs: [&'a [ConfigEntry]; 2],
}

impl ConfigPair<'_> {
    /// The configs by which the standby deletes records that the active side keeps.
    ///
    /// Nobody can accept such a difference by its name, because the flow that copies back would then shorten the retention at the other
    /// side too. An exclusion also keeps the flows from doing that.
    pub fn shorter_retention(&self, policy: &ConfigPolicy) -> Vec<Difference> {
        let ([active, standby], flows) = (self.clusters, policy.flows.join(" and "));
        let judged = ShorterRetention::between(self.configs[0], self.configs[1]).into_iter().map(|one| {
            let Difference { found, fix, .. } = &self.keeping_less(&one);
            let (state, found, fix) = match policy.excluded.contains(one.config) {
                true => (
                    State::LeftOut,
                    format!("{standby} deletes records sooner than {active}, which `topic_configs_exclude` allows: {found}"),
                    String::new(),
                ),
                false => (
                    State::BlocksMove,
                    format!("{found}, so {standby} would delete records that {active} keeps"),
                    format!("{fix}, or keep less there on purpose by adding the config to `topic_configs_exclude` of {flows}"),
                ),
            };
            Difference { state, found, fix, ..self.keeping_less(&one) }
        });
        judged.collect()
    }

    /// Words one such config, and how to raise it.
    pub fn keeping_less(
        &self,
        ShorterRetention { config, longer, shorter }: &ShorterRetention,
    ) -> Difference {
        let ([active, standby], topic) = (self.clusters, self.topics[1]);
        self.difference(config, [longer, shorter], State::BlocksMove).with_fix(format!(
            "give {standby} the values of {active}, for example with `strait tools topic alter {topic} --set {config}={longer} \
             --bootstrap HOST:PORT` and a broker of {standby}"
        ))
    }

    pub(super) fn differences(&self, policy: &ConfigPolicy) -> Vec<Difference> {
        let mut found = self.shorter_retention(policy);
        for entry in self.configs[0] {
            let (name, Some(value)) = (entry.name.as_str(), entry.value.as_deref()) else { continue };
            let is_set_by_move = policy.is_standby && policy.is_synced && PRODUCER_CONFIGS.contains(&name);
            if AGE_LIMITS.contains(&name) && !is_set_by_move {
                found.extend(self.age_limit(name, value, policy));
                continue;
            }
            // Versions of Kafka differ in the configs that they have.
            let other = self.configs[1].iter().find(|other| other.name == name);
            let Some(other) = other.and_then(|other| other.value.as_deref()).filter(|other| *other != value)
            else {
                continue;
            };
            let difference = self.difference(name, [value, other], State::LeftOut);
            if found.iter().any(|one| one.name == difference.name) {
                continue;
            }
            let is_set = matches!(entry.origin, ConfigOrigin::Topic | ConfigOrigin::DynamicBroker);
            let is_smaller = other.parse::<i64>().ok() < value.parse().ok();
            found.push(match () {
                () if is_set_by_move => difference.in_state(State::UntilMove),
                () if policy.excluded.contains(name) => difference,
                () if policy.is_synced && is_set => difference.in_state(State::Lag),
                () if name == MAX_MESSAGE_BYTES && is_smaller => difference
                    .in_state(State::Warning)
                    .with_fix(format!("raise it at {}, which refuses larger batches", self.clusters[1])),
                () => difference,
            });
        }
        found
    }

    /// A move lifts it, unless each cluster has applications of its own.
    fn age_limit(&self, name: &str, value: &str, policy: &ConfigPolicy) -> Option<Difference> {
        let (topic, ms) = (self.topics[0], value.parse::<i64>().ok().filter(|ms| *ms < i64::MAX)?);
        let found = format!(
            "{topic} has {name}={ms} at {}, so it refuses older records that are copied back",
            self.clusters[0]
        );
        let difference = Difference::new(Kind::Config, &[topic, name], State::UntilMove, found);
        let difference = match policy.flows.len() > 1 {
            true => difference.in_state(State::Warning).with_fix("remove that config before a move"),
            false => difference,
        };
        Some(difference.with_values(Some(ms), None::<i64>))
    }

    fn difference(&self, name: &str, [at_active, at_standby]: [&str; 2], state: State) -> Difference {
        let ([active, standby], [topic, remote]) = (self.clusters, self.topics);
        let found = format!(
            "{remote} has {name}={at_standby} at {standby}, but {topic} has {name}={at_active} at {active}"
        );
        Difference::new(Kind::Config, &[topic, name], state, found)
            .with_values(Some(at_active), Some(at_standby))
    }
}

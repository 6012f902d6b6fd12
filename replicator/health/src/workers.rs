//! The facts of a flow that several workers share. Each worker reports its own shards, and adds the reports of the others.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use serde::{Deserialize, Serialize};

use crate::facts::{AuditBacklog, FlowFacts, TopicFacts};

/// A report gives the reasons for so many partitions in each state. A problem names only the first one.
const MOST_REASONS: usize = 100;

/// What only the worker that runs some shards knows about them.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ShardFacts {
    state: String,
    topics: BTreeMap<String, TopicFacts>,
    error: Option<String>,
    uncopied_topics: Vec<(String, String, String)>,
    #[serde(default)]
    deleted_topics: Vec<String>,
    failed_syncs: BTreeMap<String, String>,
    failing_task: Option<String>,
    #[serde(default)]
    records_per_second: f64,
    #[serde(default)]
    pub audit: AuditBacklog,
}

impl ShardFacts {
    /// See [`TopicFacts::acceptable_stops`].
    pub fn acceptable_stops(&self, topic: &str) -> &[(i32, String)] {
        self.topics.get(topic).map_or(&[], |topic| &topic.acceptable_stops)
    }
}

impl From<FlowFacts> for ShardFacts {
    fn from(flow: FlowFacts) -> Self {
        let FlowFacts {
            state,
            mut topics,
            error,
            uncopied_topics,
            deleted_topics,
            failed_syncs,
            failing_task,
            records_per_second,
            audit,
            ..
        } = flow;
        let mut counts = BTreeMap::<&str, usize>::new();
        for (_, state, reason) in topics.values_mut().flat_map(|topic| &mut topic.troubled_partitions) {
            let count = counts.entry(state).or_default();
            *count += 1;
            if *count > MOST_REASONS {
                "its worker shows the reason".clone_into(reason);
            }
        }
        Self {
            state,
            topics,
            error,
            uncopied_topics,
            deleted_topics,
            failed_syncs,
            failing_task,
            records_per_second,
            audit,
        }
    }
}

impl FlowFacts {
    /// Adds what another worker has reported `age_seconds` ago.
    pub fn add_shards(&mut self, worker: &str, shards: ShardFacts, age_seconds: f64) {
        if self.state == "standby" && !self.has_only_reports {
            // Its own figures come from stored positions.
            (self.topics, self.rpo_seconds, self.has_only_reports) = (BTreeMap::new(), None, true);
        }
        if self.state == "standby" || self.state == "running" && shards.state == "throttled" {
            self.state = shards.state;
        }
        for (name, mut topic) in shards.topics {
            // Records since the report may be missing too. If only that exceeds the target, the lag is not known.
            let target = self.rpo_target_seconds;
            let proven =
                topic.rpo_seconds.filter(|seconds| *seconds > target || seconds + age_seconds <= target);
            topic.rpo_seconds = proven.map(|seconds| seconds + age_seconds);
            match self.topics.entry(name) {
                Entry::Occupied(known) => known.into_mut().add(topic, target),
                Entry::Vacant(new) => _ = new.insert(topic),
            }
        }
        self.error = self.error.take().or(shards.error.map(|error| format!("{error} (on {worker})")));
        self.uncopied_topics.extend(shards.uncopied_topics);
        self.uncopied_topics.sort_by(|one, other| one.0.cmp(&other.0));
        self.uncopied_topics.dedup_by(|one, other| one.0 == other.0);
        self.deleted_topics.extend(shards.deleted_topics);
        self.deleted_topics.sort();
        self.deleted_topics.dedup();
        self.failed_syncs.extend(shards.failed_syncs);
        self.failing_task =
            self.failing_task.take().or(shards.failing_task.map(|task| format!("{task} (on {worker})")));
        self.records_per_second += shards.records_per_second;
        self.audit.unseen += shards.audit.unseen;
        self.audit.comparing += shards.audit.comparing;
    }
}

impl TopicFacts {
    fn add(&mut self, other: Self, rpo_target_seconds: f64) {
        // A part that is late for another reason must not hide behind a first copy.
        let is_excused = |part: &Self| part.is_first_copy || part.rpo_seconds <= Some(rpo_target_seconds);
        self.is_first_copy =
            (self.is_first_copy || other.is_first_copy) && is_excused(self) && is_excused(&other);
        self.uncopied_records =
            self.uncopied_records.zip(other.uncopied_records).map(|(own, others)| own.saturating_add(others));
        self.rpo_seconds = match (self.rpo_seconds, other.rpo_seconds) {
            (Some(own), Some(others)) => Some(own.max(others)),
            (own, others) => own.or(others).filter(|seconds| *seconds > rpo_target_seconds),
        };
        self.troubled_partitions.extend(other.troubled_partitions);
        self.troubled_partitions.sort();
        self.acceptable_stops.extend(other.acceptable_stops);
    }
}

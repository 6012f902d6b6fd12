//! What `initial_offset = "latest"` means: the ends that the source's partitions had when the flow first ran with that setting.
//!
//! These ends are stored once. A topic or a partition that is not among them came later, and is copied whole.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;
use strait_client::{ListOffsetsAt, Metadata};
use strait_replicator_core::selection::TopicFilter;
use strait_replicator_core::state_record::State;
use strait_replicator_core::topic_partition::TopicPartition;
use strait_replicator_core::topic_plan::Pairing;
use strait_wire::ids::Uuid;
use tracing::info;

use super::{PlanError, Planner};
use crate::clock::unix_ms;
use crate::configuration::Flow;
use crate::flow::notes::{self, Notes};
use crate::state_topic::StateError;

/// The notes with the ends of a topic are written before the one with their moment, which shows that they are complete.
const ENDS: &str = "latest-ends/";
const MOMENT: &str = "latest-moment/";

#[derive(Serialize, Deserialize)]
struct Moment {
    setting: String,
    at_ms: i64,
}

#[derive(Serialize, Deserialize)]
struct TopicEnds {
    setting: String,
    topic: String,
    topic_id: [u8; 16],
    /// By partition. `None` where the source did not report it.
    ends: Vec<Option<i64>>,
}

/// Where a partition with `latest` begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LatestStart {
    Offset(i64),
    /// The partition existed at this time, but its end is unknown.
    Timestamp(i64),
    /// It did not exist.
    Earliest,
}

/// The stored ends, for each setting that says `latest`.
#[derive(Default)]
pub(super) struct LatestEnds {
    moments: BTreeMap<String, i64>,
    topics: BTreeMap<(String, String), TopicEnds>,
}

impl LatestEnds {
    pub(super) fn of(notes: &Notes, flow: &str) -> Result<Self, StateError> {
        let mut stored = Self::default();
        for Moment { setting, at_ms } in notes.starting_with(flow, MOMENT)? {
            stored.moments.insert(setting, at_ms);
        }
        notes.starting_with(flow, ENDS)?.into_iter().for_each(|ends| stored.insert(ends));
        Ok(stored)
    }

    fn insert(&mut self, ends: TopicEnds) {
        self.topics.insert((ends.setting.clone(), ends.topic.clone()), ends);
    }

    /// `None` until the ends for the setting with these patterns are stored.
    pub(super) fn start(
        &self,
        patterns: &[String],
        name: &TopicPartition,
        topic_id: Uuid,
    ) -> Option<LatestStart> {
        let setting = name_of(patterns);
        let at_ms = *self.moments.get(&setting)?;
        let topic =
            self.topics.get(&(setting, name.topic.clone())).filter(|topic| topic.topic_id == topic_id.0);
        Some(match topic.and_then(|topic| topic.ends.get(usize::try_from(name.partition).ok()?)) {
            Some(Some(end)) => LatestStart::Offset(*end),
            Some(None) => LatestStart::Timestamp(at_ms),
            None => LatestStart::Earliest,
        })
    }
}

/// Whether a flow has yet to store the ends for one of its settings that say `latest`, by the state topic of its target.
pub fn lacks_latest_ends(flow: &Flow, state: &State) -> bool {
    let moment = |patterns: &Vec<String>| notes::key(&flow.id(), &format!("{MOMENT}{}", name_of(patterns)));
    flow.latest_settings().iter().any(|patterns| state.get(&moment(patterns)).is_none())
}

/// A short name for a setting that stays the same in every version: the FNV-1a hash of its patterns.
fn name_of(patterns: &[String]) -> String {
    let bytes = patterns.iter().flat_map(|pattern| pattern.bytes().chain([0]));
    let hash = bytes
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3));
    format!("{hash:016x}")
}

impl Planner {
    /// The first shard stores the ends for each new setting that says `latest`, and the others read them.
    pub(super) async fn note_latest_ends(&mut self, source: &Metadata) -> Result<(), PlanError> {
        let mut new = self.context.flow.latest_settings();
        new.retain(|patterns| !self.latest.moments.contains_key(&name_of(patterns)));
        if !new.is_empty() && !self.context.shard.is_first() {
            self.latest = LatestEnds::of(&Notes::read(&self.context.state).await?, &self.context.flow.id())?;
            return Ok(());
        }
        for patterns in new {
            self.store_ends(&patterns, source).await?;
        }
        Ok(())
    }

    async fn store_ends(&mut self, patterns: &[String], source: &Metadata) -> Result<(), PlanError> {
        let (flow, setting, at_ms) = (self.context.flow.id(), name_of(patterns), unix_ms());
        // Clients have worked at the cluster that this empty target replaces, so the source has the only copy of what they wrote there.
        let is_rebuilt_standby = self.context.remote_topics.is_empty()
            && matches!(self.context.live.borrow().pairing, Pairing::TakingTurns { .. });
        let filter = TopicFilter::new(patterns, &[]).ok().filter(|_| !is_rebuilt_standby);
        let topics = source
            .topics
            .values()
            .filter(|topic| filter.as_ref().is_some_and(|filter| filter.includes(&topic.name)));
        let topics = Vec::from_iter(topics.filter(|topic| !topic.is_internal));
        let places =
            topics.iter().flat_map(|topic| topic.partitions.keys().map(|index| (topic.name.clone(), *index)));
        let listed = BTreeMap::from_iter(self.list(&Vec::from_iter(places), ListOffsetsAt::Latest).await?);
        let all = Vec::from_iter(topics.into_iter().map(|topic| {
            TopicEnds {
                setting: setting.clone(),
                topic: topic.name.clone(),
                topic_id: topic.id.0,
                ends: topic
                    .partitions
                    .keys()
                    .map(|index| listed.get(&(topic.name.clone(), *index)).copied())
                    .collect(),
            }
        }));
        let records = all
            .iter()
            .map(|ends| notes::record(&flow, &format!("{ENDS}{setting}/{}", ends.topic), &json!(ends)));
        let moment = notes::record(
            &flow,
            &format!("{MOMENT}{setting}"),
            &json!(Moment { setting: setting.clone(), at_ms }),
        );
        self.context.state.write(records.chain([moment]).collect()).await?;
        info!(
            flow,
            ?patterns,
            topics = all.len(),
            "stored the ends of the source's partitions for `latest`; topics and partitions that are created later are copied whole"
        );
        all.into_iter().for_each(|ends| self.latest.insert(ends));
        self.latest.moments.insert(setting, at_ms);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_partitions_that_existed_skip_records() {
        let (patterns, id) = ([".*".to_owned()], Uuid([1; 16]));
        let mut stored = LatestEnds::default();
        stored.insert(TopicEnds {
            setting: name_of(&patterns),
            topic: "old".to_owned(),
            topic_id: id.0,
            ends: vec![Some(7), None],
        });
        assert_eq!(
            stored.start(&patterns, &TopicPartition::new("old", 0), id),
            None,
            "the ends are incomplete"
        );
        stored.moments.insert(name_of(&patterns), 1_000);
        for (topic, partition, id, expected) in [
            ("old", 0, id, LatestStart::Offset(7)),
            ("old", 1, id, LatestStart::Timestamp(1_000)),
            ("old", 2, id, LatestStart::Earliest),
            ("old", 0, Uuid([2; 16]), LatestStart::Earliest),
            ("new", 0, id, LatestStart::Earliest),
        ] {
            assert_eq!(stored.start(&patterns, &TopicPartition::new(topic, partition), id), Some(expected));
        }
    }
}

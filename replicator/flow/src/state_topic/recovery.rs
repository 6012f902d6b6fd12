//! What the topic lost is written again: from a running reader's memory, or from the copy in the data folder.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{IsolationLevel, ListOffsetsAt};
use strait_replicator_core::copy::Identity;
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Corrections, Key, State, Value};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use tracing::warn;

use super::read::{Isolation, StateView};
use super::{STATE_PARTITION, StateError, StateTopic, create};
use crate::store::{Store, TopicIdentity};

impl StateTopic {
    /// Whether an error of a reader means that the topic no longer has what was read of it: it is gone, was recreated, or
    /// lost records.
    pub(crate) async fn has_lost(&self, error: &StateError) -> Result<bool, StateError> {
        if matches!(error, StateError::Lost { .. }) {
            return Ok(true);
        }
        let metadata = self.cluster.refresh(Some(&[self.name().to_owned()])).await?;
        let topic = metadata.topics.get(self.name());
        Ok(topic.is_none_or(|topic| topic.error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))
    }

    /// Whether the cluster has none of the remote topics that flows have written to. A cluster that was formatted again under its old id
    /// gives out producer ids from the beginning, so those in `known` will belong to other producers.
    pub(crate) async fn is_rebuilt(&self, known: &State) -> Result<bool, StateError> {
        let fed = known.iter().filter_map(|(_, value)| match value {
            Value::Feed(feed) => Some(feed.remote_topic_id),
            _ => None,
        });
        let fed = BTreeSet::from_iter(fed);
        if fed.is_empty() || fed.contains(&Uuid::ZERO) {
            return Ok(false);
        }
        Ok(!self.cluster.refresh(None).await?.topics.values().any(|topic| fed.contains(&topic.id)))
    }

    /// Makes the topic where it is gone, and writes what was known of parts and is not in it. Gives what it says then.
    pub async fn restore(&self, known: &State, parts: &[&Shard]) -> Result<StateView, StateError> {
        let name = self.name();
        create(&self.cluster, name, self.replication_factor).await?;
        let without_copy = Self { store: None, ..self.clone() };
        let mut view = StateView::default();
        without_copy.catch_up(&mut view, Isolation::OutsideTransactions).await?;
        let mut lost = missing(known, &view.state, |key| parts.iter().any(|shard| key.is_of(shard)));
        for shard in parts {
            let flow = shard.to_string();
            let generation = |state: &State| state.owner(&flow).map(|owner| owner.generation);
            if generation(&view.state) < generation(known) {
                // Who claimed it meanwhile saw nothing of what was there.
                let owner = Key::Owner { flow: flow.clone() };
                lost.extend(known.get(&owner).map(|value| (owner.clone(), value.clone())));
            }
        }
        let (partition, records) = (STATE_PARTITION, lost.len());
        warn!(
            topic = name,
            partition,
            records,
            "the target has lost records of Strait's state topic, so Strait is writing them again"
        );
        self.write(lost).await?;
        without_copy.catch_up(&mut view, Isolation::OutsideTransactions).await?;
        Ok(view)
    }

    /// Reads what is new. If the topic has lost its end, this also corrects the settings that the loss has brought back.
    pub async fn catch_up_settings(&self, view: &mut StateView) -> Result<(), StateError> {
        self.catch_up(view, Isolation::OutsideTransactions).await?;
        let Some((known, read_at_ms)) = &view.before_rewind else { return Ok(()) };
        let corrections = Corrections::after_rewind(known, *read_at_ms, &view.state);
        if !corrections.is_empty() {
            warn!(
                topic = self.name(),
                written = corrections.written.len(),
                removed = corrections.removed.len(),
                "the state topic has lost its latest records and shows outdated settings, so Strait is repeating the lost changes"
            );
            self.write_and_remove(&corrections.written, &corrections.removed).await?;
            self.catch_up(view, Isolation::OutsideTransactions).await?;
        }
        view.before_rewind = None;
        Ok(())
    }

    /// The data folder may have a copy of an earlier topic of this name, which is gone: what it says and the new one does
    /// not is written into that.
    pub(super) async fn adopt_copy(&self) -> Result<(), StateError> {
        let topic_id = self.leader().await?.topic_id;
        let Some((store, topic)) = self.copy(topic_id) else { return Ok(()) };
        let copy = store.orphan(&topic).unwrap_or_else(|error| {
            warn!(%error, "the state topic may have been recreated, and Strait failed to read the old state topic from the local cache");
            None
        });
        let Some((earlier, state, has_gap)) = copy else { return Ok(()) };
        if self.is_rebuilt(&state).await? || !self.is_proven(&state).await? {
            warn!(
                topic = self.name(),
                "the state topic was recreated, and Strait does not restore the old state from the local cache: the cache says that \
                 records were copied, but the target has none of those records"
            );
            self.forget(store, &earlier);
            return Ok(());
        }
        let mut view = StateView::default();
        self.catch_up(&mut view, Isolation::OutsideTransactions).await?;
        let lost = missing(&state, &view.state, |_| true);
        if !lost.is_empty() {
            let (partition, records) = (STATE_PARTITION, lost.len());
            warn!(
                topic = self.name(),
                partition,
                records,
                has_gap,
                "the state topic was recreated, restoring its contents from the local cache"
            );
            self.write(lost).await?;
        }
        self.forget(store, &earlier);
        Ok(())
    }

    fn forget(&self, store: &Store, earlier: &TopicIdentity) {
        if let Err(error) = store.forget(earlier) {
            warn!(topic = self.name(), %error, "failed to remove the local cache of an earlier state topic");
        }
    }

    /// Whether some partition holds as much as the copy says. A cluster that was recreated under its old id has none, and gives
    /// the producer ids that the copy knows to others.
    async fn is_proven(&self, copy: &State) -> Result<bool, StateError> {
        let copied = copied_partitions(copy);
        if copied.is_empty() {
            return Ok(true);
        }
        let metadata = self.cluster.refresh(None).await?;
        let mut written: BTreeMap<(String, i32), i64> = BTreeMap::new();
        for (name, topic) in &metadata.topics {
            // Names of copies end with those of their topics; where they do not, the remote partitions tell later.
            let suffixes = name.char_indices().filter_map(|(at, _)| copied.get(&name[at..]));
            for (partition, target_offset) in suffixes.flatten() {
                if topic.partitions.contains_key(partition) {
                    let least = written.entry((name.clone(), *partition)).or_insert(*target_offset);
                    *least = (*least).min(*target_offset);
                }
            }
        }
        let places: Vec<(String, i32)> = written.keys().cloned().collect();
        let (at, isolation) = (ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted);
        let ends = self.cluster.list_offsets(&places, at, isolation).await?;
        Ok(ends.into_iter().any(|(place, end)| end.is_ok_and(|end| written.get(&place) <= Some(&end.offset))))
    }
}

/// The records that are still true of a cluster that [was rebuilt](StateTopic::is_rebuilt). A flow may already have written to the new
/// topics, so the producer ids that are set apart must still be recognized.
pub(crate) fn after_rebuild(known: &State) -> State {
    let mut kept = known.clone();
    kept.retain(|key| {
        !matches!(key, Key::Producer { .. } | Key::Feed { .. }) || known.get(key).is_some_and(is_set_apart)
    });
    kept
}

/// No cluster gives out such a producer id, so it stays the flow's own even if the target was rebuilt.
pub(crate) fn is_set_apart(record: &Value) -> bool {
    matches!(record, Value::Producer { producer_id, .. } if Identity::is_set_apart(*producer_id))
}

/// Ends at the target of what was copied, by source topic and partition.
fn copied_partitions(copy: &State) -> BTreeMap<&str, Vec<(i32, i64)>> {
    let mut copied: BTreeMap<&str, Vec<(i32, i64)>> = BTreeMap::new();
    for (key, value) in copy.iter() {
        if let (Key::Position { topic, partition, .. }, Value::Position(position)) = (key, value)
            && position.target_offset > 0
        {
            copied.entry(topic).or_default().push((*partition, position.target_offset));
        }
    }
    copied
}

fn missing(known: &State, now: &State, is_wanted: impl Fn(&Key) -> bool) -> Vec<(Key, Value)> {
    let lost = known.iter().filter(|(key, _)| is_wanted(key) && now.get(key).is_none());
    lost.map(|(key, value)| (key.clone(), value.clone())).collect()
}

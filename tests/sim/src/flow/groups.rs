//! Offsets of groups, translated and committed at the target (`flow/groups/sync_round.rs`, `flow/offsets`). What is committed is
//! decided by `sync_group` of the core.

use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::group::{ByPartition, TargetGroup, Translated, each, sync_group};
use strait_replicator_core::offset_map::{Chunk, ChunkPlace, Located, Translation};
use strait_replicator_core::offsets::Upstream;

use super::copy::Copy;
use crate::bug::Bug;
use crate::history::GroupCommit;
use crate::network::Lost;

const INTERVAL_MS: u64 = 700;

impl Copy {
    /// Passes over all groups, forever.
    pub(super) async fn sync_groups(self: Rc<Self>) {
        loop {
            self.context.executor.sleep(INTERVAL_MS).await;
            for group in &self.context.flow.groups {
                // A cluster that does not answer is asked again in the next round.
                let _ = self.sync(group).await;
            }
        }
    }

    async fn sync(&self, group: &str) -> Result<(), Lost> {
        let asked = group.to_owned();
        let committed = self.context.groups_at_source.call(move |cluster| cluster.committed(&asked)).await?;
        let mut wanted: ByPartition<Translated> = ByPartition::new();
        for (place, offset) in &committed {
            let translated = self.translate(place, *offset).await?;
            wanted.entry(place.topic.clone()).or_default().insert(place.partition, translated);
        }
        let asked = group.to_owned();
        let at_target = self.context.groups_at_target.call(move |cluster| {
            cluster.active_state(&asked).map_or_else(|| Ok(cluster.committed(&asked)), Err)
        });
        let target = match at_target.await? {
            Err(state) => TargetGroup::Active { state },
            Ok(known) => {
                let mut committed: ByPartition<i64> = ByPartition::new();
                for (place, offset) in known {
                    committed.entry(place.topic).or_default().insert(place.partition, offset);
                }
                TargetGroup::Idle { committed }
            }
        };
        let places = wanted.iter().map(|(topic, partitions)| {
            (topic.as_str(), partitions.iter().map(|(partition, translated)| (*partition, *translated)))
        });
        let outcome = sync_group(places, &target);
        let offsets: BTreeMap<TopicPartition, i64> = outcome
            .commits()
            .map(|(topic, index, offset)| (TopicPartition::new(topic, index), offset))
            .collect();
        if offsets.is_empty() || !self.owns_flow() {
            return Ok(());
        }
        let (asked, commits) = (group.to_owned(), offsets.clone());
        let done =
            self.context.groups_at_target.call(move |cluster| cluster.commit(&asked, ("", -1), &commits));
        if done.await?.is_ok() {
            for (topic, partition, translated) in each(&wanted) {
                let place = TopicPartition::new(topic, partition);
                if let (Some(target_offset), Some(source_offset)) =
                    (offsets.get(&place), committed.get(&place))
                {
                    let commit = GroupCommit {
                        group: group.to_owned(),
                        source_offset: *source_offset,
                        target_offset: *target_offset,
                        is_exact: matches!(translated, Translated::Exact(_)),
                        place,
                    };
                    let flow = &self.context.flow;
                    flow.check_group_commit(&commit);
                    flow.group_commits
                        .borrow_mut()
                        .insert((commit.group.clone(), commit.place.clone()), commit);
                }
            }
        }
        Ok(())
    }

    /// The offset at the target; what is in a stored chunk is looked up there.
    async fn translate(&self, place: &TopicPartition, offset: i64) -> Result<Translated, Lost> {
        let found = {
            let partitions = self.partitions.borrow();
            let Some(copied) = partitions.iter().find(|copied| copied.place == *place) else {
                return Ok(Translated::NotCopied);
            };
            let map = copied.replicator.map();
            let ahead = offset - map.end().source;
            match map.locate(Upstream::offset(offset)) {
                Located::Known(Translation::Exact(at)) => return Ok(Translated::Exact(at.value())),
                Located::Known(Translation::NotYetReplicated(end)) => {
                    let bug = if self.context.flow.has(Bug::GroupBeyondCopy) { ahead } else { 0 };
                    return Ok(Translated::NotYetCopied(end.value() + bug));
                }
                Located::Known(Translation::Forgotten) => return Ok(Translated::NoMapping),
                Located::InChunk(found) => found,
            }
        };
        let chunk = self.chunk(place, found).await?;
        let chunk = chunk.map(|bytes| Chunk::decode(bytes).expect("a chunk of ours"));
        Ok(match chunk {
            Some(chunk) => Translated::Exact(chunk.target_of(offset).expect("a chunk of ours")),
            None if self.context.flow.has(Bug::NeighbouringChunk) => Translated::Exact(found.to.target),
            None => Translated::NoMapping,
        })
    }

    async fn chunk(&self, place: &TopicPartition, wanted: ChunkPlace) -> Result<Option<Bytes>, Lost> {
        let unstored = self.unstored.borrow().iter().find_map(|(index, chunk)| {
            let is_it = self.partitions.borrow()[*index].place == *place && chunk.place.from == wanted.from;
            is_it.then(|| chunk.bytes.clone())
        });
        if unstored.is_some() {
            return Ok(unstored);
        }
        let (flow, of, name) = (self.context.flow.id.clone(), place.clone(), wanted.from.source);
        let found = self.context.produces.call(move |cluster| {
            let bytes = cluster.map_chunks.get(&(flow, of, name))?;
            let place = Chunk::decode(bytes.clone()).expect("a chunk of ours").place();
            (place.from == wanted.from && place.to == wanted.to).then(|| bytes.clone())
        });
        found.await
    }
}

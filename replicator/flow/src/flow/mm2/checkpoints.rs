//! Checkpoints in MirrorMaker 2's topic.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use strait_replicator_core::group::CheckpointLog;
use strait_replicator_core::selection::TopicFilter;
use strait_wire::mm2::{Checkpoint, CheckpointKey};
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::{debug, warn};

use crate::clock::unix_ms;
use crate::flow::ownership::Lease;
use crate::internal_topic::{InternalTopic, InternalTopicError, KeyedRecord};
use crate::last_failure::LastFailure;
use crate::status::{DaemonStatus, GroupSnapshot, TranslatedGroup};

/// The checkpoints of this many groups are encoded and written together. The copy task shares the thread, and runs in between.
const GROUPS_AT_ONCE: usize = 1_000;

/// Publishes what passes find.
pub(in crate::flow) struct Publisher {
    flow: String,
    topic: InternalTopic,
    filter: TopicFilter,
    lease: watch::Receiver<Lease>,
    status: DaemonStatus,
    /// What is in the topic; `None` where it is to be read.
    published: Option<CheckpointLog>,
    last_failure: LastFailure,
}

impl Publisher {
    pub(in crate::flow) fn new(
        flow: String,
        topic: InternalTopic,
        filter: TopicFilter,
        lease: watch::Receiver<Lease>,
        status: DaemonStatus,
    ) -> Self {
        // An earlier run of the flow may have left an error.
        status.update(&flow, |flow| flow.checkpoints_error = None);
        Self { flow, topic, filter, lease, status, published: None, last_failure: LastFailure::default() }
    }

    /// Publishes the last that was found, until nothing is looked for any more.
    pub(in crate::flow) async fn run(mut self, mut latest: watch::Receiver<Arc<GroupSnapshot>>) {
        while latest.changed().await.is_ok() {
            let found = Arc::clone(&latest.borrow_and_update());
            let owns_flow = self.lease.borrow().is_valid_at(Instant::now());
            // What another instance does now is not ours to complain of.
            let published = if owns_flow { self.publish(&found).await } else { Ok(()) };
            self.say(published);
        }
    }

    /// The next pass tries again.
    fn say(&mut self, published: Result<(), InternalTopicError>) {
        let shown = match published {
            Ok(()) => self.last_failure.end().then_some(None),
            Err(error) => self.last_failure.news(&error).map(Some),
        };
        let Some(error) = shown else { return };
        if let Some(error) = error {
            warn!(
                flow = self.flow,
                error, "failed to publish MirrorMaker 2 checkpoints to the target, retrying"
            );
        }
        self.status.update(&self.flow, |flow| flow.checkpoints_error = error.map(str::to_owned));
    }

    /// Publishes what is new, and removes what no longer is at the source. The topic is made also where there is nothing to
    /// publish, as `MirrorCheckpointConnector` does: it tells others that the flow is there.
    async fn publish(&mut self, found: &GroupSnapshot) -> Result<(), InternalTopicError> {
        // After a failure it is not known what was written, so the log is put back only at the end.
        let mut published = match self.published.take() {
            Some(published) => published,
            None => {
                self.topic.ensure().await?;
                read(&self.topic).await?
            }
        };
        for groups in found.groups.chunks(GROUPS_AT_ONCE) {
            let due: Vec<Checkpoint> = groups.iter().flat_map(|group| group.due(&published)).collect();
            self.write(&due, &[]).await?;
            due.iter().for_each(|checkpoint| published.remember(checkpoint));
            tokio::task::yield_now().await;
        }
        let by_id: HashMap<&str, &TranslatedGroup> =
            found.groups.iter().map(|group| (group.id.as_str(), group)).collect();
        let there = |id: &str, topic: &str| Some(&by_id.get(id)?.topics.get(topic)?.partitions);
        let is_kept = |id: &str| found.untranslated.contains_key(id) || !self.filter.includes(id);
        let gone = published.take_gone(there, is_kept);
        self.write(&[], &gone).await?;
        self.published = Some(published);
        Ok(())
    }

    async fn write(&self, due: &[Checkpoint], gone: &[CheckpointKey]) -> Result<(), InternalTopicError> {
        let checkpoints = due.iter().map(Checkpoint::encode).map(|record| (record.key, Some(record.value)));
        let removals = gone.iter().map(|place| (place.encode(), Some(Bytes::new())));
        let records: Vec<KeyedRecord> = checkpoints.chain(removals).collect();
        if records.is_empty() {
            return Ok(());
        }
        let began = Instant::now();
        self.topic.write(&records, unix_ms()).await?;
        debug!(
            topic = self.topic.name,
            checkpoints = due.len(),
            removed = gone.len(),
            "published MirrorMaker 2 checkpoints"
        );
        self.status.traffic(&self.flow).checkpoints.written(due, gone, began.elapsed());
        Ok(())
    }
}

impl TranslatedGroup {
    /// Checkpoints that say anything new.
    fn due(&self, published: &CheckpointLog) -> Vec<Checkpoint> {
        let mut due = Vec::new();
        for (remote_topic, topic) in &self.topics {
            let published = published.of(&self.id, remote_topic);
            for (partition, place) in &topic.partitions {
                let Some(downstream_offset) = place.translated.offset() else { continue };
                if published.is_due(*partition, place.source_offset, downstream_offset) {
                    due.push(Checkpoint {
                        group_id: self.id.clone(),
                        topic: remote_topic.to_string(),
                        partition: *partition,
                        upstream_offset: place.source_offset,
                        downstream_offset,
                        metadata: place.metadata.clone(),
                    });
                }
            }
        }
        due
    }
}

/// What the topic holds. What is no checkpoint is left out, as MirrorMaker 2 does.
async fn read(topic: &InternalTopic) -> Result<CheckpointLog, InternalTopicError> {
    let mut log = CheckpointLog::default();
    let mut malformed = 0_u64;
    let taken = topic.read(|record| {
        let Some(key) = &record.key else { return };
        let taken = match &record.value {
            Some(value) if !value.is_empty() => {
                Checkpoint::decode(key, value).map(|checkpoint| log.remember(&checkpoint))
            }
            // A tombstone says the same as an empty value.
            Some(_) | None => CheckpointKey::decode(key).map(|place| log.forget(&place)),
        };
        match taken {
            Ok(()) => {}
            Err(error) => {
                if malformed == 0 {
                    warn!(topic = topic.name, offset = record.offset, %error, "skipping a record of the checkpoints topic that is not a valid MirrorMaker 2 checkpoint");
                }
                malformed += 1;
            }
        }
    });
    taken.await?;
    if malformed > 1 {
        warn!(
            topic = topic.name,
            malformed,
            "skipping records of the checkpoints topic that are not valid MirrorMaker 2 checkpoints"
        );
    }
    Ok(log)
}

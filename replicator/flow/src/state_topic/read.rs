//! Reading what was written since the last look.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use strait_failover::gateways;
use strait_failover::placement::Placement;
use strait_replicator_core::rewrite::AbortedTransactions;
use strait_replicator_core::shares::Shard;
pub use strait_replicator_core::state_record::Isolation;
use strait_replicator_core::state_record::{Key, State, StateRecordError};
use strait_wire::batch::{ClosedBatch, DecompressionLimit, Entry, closed_batches, open};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::fetch::PartitionData;
use strait_wire::message::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use tokio::time::Instant;
use tracing::{error, info, warn};

use super::kept::{Kept, Positions};
use super::{Leader, STATE_PARTITION, StateError, StateTopic};
use crate::clock::unix_ms;
use crate::partition_reader::{FetchError, PartitionFetch};
use crate::store::Progress;

const FETCH_BYTES: i32 = 4 << 20;
/// How long a fetch waits for a transaction to end.
const FETCH_WAIT_MS: i32 = 200;
/// What one opened batch may need.
const OPEN_LIMIT: DecompressionLimit = DecompressionLimit(64 << 20);
/// How long an open transaction is waited for.
const BLOCKED_LIMIT: Duration = Duration::from_secs(60);
/// So many fetches in a row without a batch show that the log has none from there to its end.
const MOST_EMPTY_FETCHES: u32 = 3;

/// What ListOffsets takes for a time to give the ends of the log.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

/// Kafka's default of `delete.retention.ms`, for a cluster that does not report the topic's.
const DEFAULT_TOMBSTONE_LIFETIME_MS: i64 = 86_400_000;
/// A view that is younger is trusted without a look at the topic's configs.
const RECENT_MS: i64 = 5_000;

/// Records of others that are logged one by one.
const SAID_RECORDS: u32 = 10;

/// What one reader knows of the topic.
#[derive(Default)]
pub struct StateView {
    pub state: State,
    pub(crate) topic_id: Uuid,
    pub(super) next_offset: i64,
    /// Of the batch before `next_offset`; -1 when there is none.
    pub(super) leader_epoch: i32,
    /// When it last reached the topic's end, or began at its start. `None` if it comes from a copy that does not say so.
    pub(super) read_at_ms: Option<i64>,
    /// It comes from a copy: the topic must be asked whether it still continues what was copied.
    pub(super) is_unproven: bool,
    /// Records at the topic's beginning are gone, and nothing is known of them.
    pub(crate) has_gap: bool,
    /// Records at the topic's beginning are gone that a copy knows.
    pub(crate) is_bridged: bool,
    /// Where the topic begins, once it was read.
    log_start: Option<i64>,
    /// Values that are none of ours under keys of ours, and where they are. What was known before still counts.
    pub unreadable: BTreeMap<Key, (i64, StateRecordError)>,
    /// Records without a key of ours.
    foreign: u32,
    pub(super) kept: Kept,
    /// The settings that it had before the topic lost its end, and when it had read them.
    pub(super) before_rewind: Option<(State, i64)>,
}

impl StateView {
    fn keeping(kept: Kept) -> Self {
        Self { kept, ..Self::default() }
    }

    /// A view that has changed settings only, however much else the topic has.
    pub fn of_settings() -> Self {
        Self::keeping(Kept::without_positions(Some(is_setting)))
    }

    /// The same with the ledgers.
    pub fn of_settings_and_losses() -> Self {
        Self::keeping(Kept::without_positions(Some(|key| is_setting(key) || matches!(key, Key::Loss { .. }))))
    }

    /// A view that has only the records of gateways, and the active sides.
    pub fn of_gateways() -> Self {
        Self::keeping(Kept::without_positions(Some(
            |key| matches!(key, Key::Setting { flow, name } if gateways::is_owner(flow) || name == Placement::RECORD),
        )))
    }

    /// A view that has only the producer ids and the feeds of flows.
    pub fn of_producers() -> Self {
        Self::keeping(Kept::without_positions(Some(is_producer)))
    }

    /// A view that has only the owners of shards.
    pub(crate) fn of_owners() -> Self {
        Self::keeping(Kept::without_positions(Some(|key| matches!(key, Key::Owner { .. }))))
    }

    /// A view that has only positions, and the owners that decide which of them count.
    pub(crate) fn of_positions() -> Self {
        Self::keeping(Kept {
            positions: Positions::All,
            others: Some(|key| matches!(key, Key::Owner { .. })),
        })
    }

    /// A view that has everything but positions.
    pub fn without_positions() -> Self {
        Self::keeping(Kept::without_positions(None))
    }

    /// A view that has everything but the positions of other shards.
    pub(crate) fn of_shard(shard: &Shard) -> Self {
        Self::keeping(Kept { positions: Positions::OfShards(vec![shard.clone()]), others: None })
    }

    /// A view that has only as many positions as it takes to tell where the cluster's records came from.
    pub(crate) fn of_provenance() -> Self {
        Self::keeping(Kept { positions: Positions::OfProvenance, others: None })
    }

    /// Keeps the positions of these shards from now on, and forgets all others.
    pub(crate) fn keep_positions_of(&mut self, shards: Vec<Shard>) {
        let positions = Positions::OfShards(shards);
        if self.kept.positions != positions {
            self.kept.positions = positions;
            self.state.retain(|key| self.kept.has(key));
        }
    }

    /// Reduces the view to one [of producers](Self::of_producers).
    pub(crate) fn into_producers(self) -> Self {
        let mut view = Self::of_producers();
        view.replace(self);
        view
    }

    pub(crate) fn next_offset(&self) -> i64 {
        self.next_offset
    }

    /// Begins again with another view.
    pub(crate) fn replace(&mut self, other: Self) {
        *self = Self { kept: self.kept.clone(), before_rewind: self.before_rewind.take(), ..other };
        if !self.kept.is_everything() {
            self.state.retain(|key| self.kept.has(key));
        }
    }

    /// The topic has lost records that this view has read.
    fn on_rewind(&mut self) {
        if let (None, false, Some(read_at_ms)) = (&self.before_rewind, self.is_unproven, self.read_at_ms) {
            let settings = self.state.iter().filter(|(key, _)| is_setting(key));
            let settings = settings.map(|(key, value)| (key.clone(), value.clone())).collect();
            self.before_rewind = Some((State::restored(settings), read_at_ms));
        }
    }

    pub(super) fn new(topic_id: Uuid) -> Self {
        Self { topic_id, leader_epoch: -1, read_at_ms: Some(unix_ms()), ..Self::default() }
    }

    /// What a copy of the topic says.
    pub(super) fn copied(topic_id: Uuid, state: State, progress: Progress) -> Self {
        let Progress { next_offset, leader_epoch, has_gap, read_at_ms } = progress;
        Self {
            state,
            topic_id,
            next_offset,
            leader_epoch,
            has_gap,
            read_at_ms,
            is_unproven: true,
            ..Self::default()
        }
    }
}

impl StateTopic {
    /// Reads up to what is the end at the call; from the beginning where the topic lost what was read of it.
    pub async fn catch_up(&self, view: &mut StateView, isolation: Isolation) -> Result<(), StateError> {
        match self.follow(view, isolation).await {
            Err(StateError::Lost { .. }) => {
                view.replace(StateView::default());
                self.follow(view, isolation).await
            }
            caught_up => caught_up,
        }
    }

    /// Reads up to what is the end at the call. Where the topic lost what was read of it, that is an error and the view stays.
    pub async fn follow(&self, view: &mut StateView, isolation: Isolation) -> Result<(), StateError> {
        let caught_up = self.while_leader_stays(self.try_catch_up(view, isolation)).await.flatten();
        if caught_up.is_err() {
            self.find_leader().await?;
        }
        caught_up
    }

    async fn try_catch_up(&self, view: &mut StateView, isolation: Isolation) -> Result<(), StateError> {
        let leader = self.leader().await?;
        if view.next_offset == 0 {
            view.replace(self.first_view(leader.topic_id, &view.kept));
        } else if view.topic_id != leader.topic_id {
            return Err(self.lost("it was recreated".to_owned()));
        }
        let began_at_ms = unix_ms();
        let end = bound(self.name(), &leader, LATEST).await?;
        if end < view.next_offset && !view.is_unproven {
            view.on_rewind();
            return Err(
                self.lost(format!("the log ends at offset {end}, but was read up to {}", view.next_offset))
            );
        }
        // If the topic has lost its beginning, an old view is still better than none.
        if (1..end).contains(&view.next_offset)
            && self.may_have_missed_tombstones(view, began_at_ms).await?
            && bound(self.name(), &leader, EARLIEST).await? == 0
        {
            info!(
                topic = self.name(),
                "the state topic was last read so long ago that the log cleaner may have removed tombstones since, so Strait reads the \
                 whole topic"
            );
            view.replace(StateView::new(view.topic_id));
        }
        let (started, mut empty_fetches) = (Instant::now(), 0);
        while view.next_offset < end || view.is_unproven {
            let before = view.next_offset;
            let data = match fetch(self.name(), &leader, view, isolation).await {
                Err(StateError::Refused { code: ErrorCode::OFFSET_OUT_OF_RANGE }) => {
                    self.begin_behind(&leader, view).await?;
                    continue;
                }
                fetched => fetched?,
            };
            if data.diverging_epoch.epoch >= 0 {
                view.on_rewind();
                self.forget_copy(view.topic_id);
                view.replace(StateView::new(view.topic_id));
                continue;
            }
            if view.log_start.is_some_and(|known| data.log_start_offset > known) {
                return Err(self.lost(format!("records before offset {} are gone", data.log_start_offset)));
            }
            if view.is_unproven && data.log_start_offset > 0 {
                self.leave_gap(view, data.log_start_offset);
            }
            view.log_start = Some(data.log_start_offset);
            view.is_unproven = false;
            take_in(self.name(), view, &data, isolation)?;
            let readable_end =
                if isolation == Isolation::Committed { data.last_stable_offset } else { data.high_watermark };
            let is_empty = view.next_offset == before && before < end && readable_end >= end;
            empty_fetches = if is_empty { empty_fetches + 1 } else { 0 };
            if empty_fetches == MOST_EMPTY_FETCHES {
                warn!(
                    topic = self.name(),
                    from = before,
                    end,
                    "the broker has no records at the last offsets of Strait's state topic, so recently stored state may be missing"
                );
                (view.next_offset, view.leader_epoch) = (end, -1);
            }
            if view.next_offset == before && started.elapsed() > BLOCKED_LIMIT {
                return Err(StateError::Blocked { waited: BLOCKED_LIMIT });
            }
        }
        view.read_at_ms = Some(began_at_ms);
        Ok(())
    }

    /// The cleaner removes a tombstone after the topic's `delete.retention.ms`. A reader that is away for longer keeps the deleted value.
    async fn may_have_missed_tombstones(&self, view: &StateView, now_ms: i64) -> Result<bool, StateError> {
        let Some(age_ms) = view.read_at_ms.map(|at_ms| (now_ms - at_ms).abs()) else { return Ok(true) };
        if age_ms < RECENT_MS {
            return Ok(false);
        }
        if self.tombstone_lifetime_ms.get().is_none() {
            let described = self.cluster.describe_topic_configs(&[self.name().to_owned()]).await?;
            let mut configs = described.into_iter().flat_map(|(_, configs)| configs.unwrap_or_default());
            let reported = configs
                .find(|config| config.name == "delete.retention.ms")
                .and_then(|config| config.value?.parse().ok());
            self.tombstone_lifetime_ms.get_or_init(|| reported.unwrap_or(DEFAULT_TOMBSTONE_LIFETIME_MS));
        }
        Ok(self.tombstone_lifetime_ms.get().is_none_or(|lifetime_ms| age_ms >= *lifetime_ms))
    }

    /// What is to be read next is not there: continues where the topic begins now.
    async fn begin_behind(&self, leader: &Leader, view: &mut StateView) -> Result<(), StateError> {
        let begin = bound(self.name(), leader, EARLIEST).await?;
        let from = view.next_offset;
        if from > 0 && !view.is_unproven {
            return Err(
                self.lost(format!("the log starts at offset {begin}, but the next offset to read is {from}"))
            );
        }
        if from > begin {
            self.forget_copy(view.topic_id);
            view.replace(StateView::new(view.topic_id));
            return Ok(());
        }
        self.leave_gap(view, begin);
        (view.next_offset, view.leader_epoch, view.is_unproven) = (begin, -1, false);
        Ok(())
    }

    /// What is before an offset was deleted; a copy may know it.
    fn leave_gap(&self, view: &mut StateView, offset: i64) {
        let (topic, partition, is_copied) = (self.name(), STATE_PARTITION, view.is_unproven);
        warn!(
            topic,
            partition,
            offset,
            is_copied,
            "the records before this offset were deleted from Strait's state topic, so stored state such as replication positions may be missing"
        );
        view.is_bridged |= is_copied;
        view.has_gap |= !is_copied;
    }

    pub(super) fn lost(&self, reason: String) -> StateError {
        StateError::Lost { topic: self.name(), reason }
    }
}

/// An offset of the topic, as the leader says at once: a topic that is gone must not be waited for.
async fn bound(name: &str, leader: &Leader, timestamp: i64) -> Result<i64, StateError> {
    let partition =
        ListOffsetsPartition { partition_index: STATE_PARTITION, current_leader_epoch: -1, timestamp };
    let topic = ListOffsetsTopic { name: name.to_owned(), partitions: vec![partition] };
    let request = ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..ListOffsetsRequest::default() };
    let response = leader.connection.call(&request).await?;
    let answer = response.topics.into_iter().flat_map(|topic| topic.partitions).next();
    let answer = answer.ok_or(StateError::Missing)?;
    let code = ErrorCode(answer.error_code);
    if code.is_ok() { Ok(answer.offset) } else { Err(StateError::Refused { code }) }
}

async fn fetch(
    name: &str,
    leader: &Leader,
    view: &StateView,
    isolation: Isolation,
) -> Result<PartitionData, StateError> {
    let fetch = PartitionFetch {
        topic: name,
        topic_id: leader.topic_id,
        partition: STATE_PARTITION,
        offset: view.next_offset,
        max_bytes: FETCH_BYTES,
        max_wait_ms: if view.is_unproven { 0 } else { FETCH_WAIT_MS },
        is_committed: isolation == Isolation::Committed,
        last_epoch: Some(view.leader_epoch),
        outlasts_throttling: false,
    };
    fetch.send(&leader.connection).await.map_err(|error| match error {
        FetchError::Connection(error) => error.into(),
        FetchError::Unsupported(error) => error.into(),
        FetchError::Missing => StateError::Missing,
        FetchError::Refused(code) => StateError::Refused { code },
    })
}

fn take_in(
    topic: &'static str,
    view: &mut StateView,
    data: &PartitionData,
    isolation: Isolation,
) -> Result<(), StateError> {
    let bytes = data.records.as_ref().map_or_else(Bytes::new, |records| records.clone().into_bytes());
    let mut aborted = AbortedTransactions::of(data);
    for entry in closed_batches(bytes) {
        let offset = view.next_offset;
        let Entry::Closed(batch) = entry.map_err(|source| StateError::Batch { topic, offset, source })?
        else {
            continue;
        };
        batch.verify_crc().map_err(|source| StateError::Batch { topic, offset, source: source.into() })?;
        let counts = isolation.counts(&batch, &mut aborted);
        if counts.map_err(|source| StateError::Unreadable { topic, offset, source })? {
            apply(topic, view, &batch, offset)?;
        }
        view.next_offset = offset.max(batch.header().next_offset());
        view.leader_epoch = batch.header().partition_leader_epoch;
    }
    Ok(())
}

fn is_setting(key: &Key) -> bool {
    matches!(key, Key::Setting { .. })
}

fn is_producer(key: &Key) -> bool {
    matches!(key, Key::Producer { .. } | Key::Feed { .. })
}

/// Records before `from` came with a batch of which the rest is new.
fn apply(
    topic: &'static str,
    view: &mut StateView,
    batch: &ClosedBatch,
    from: i64,
) -> Result<(), StateError> {
    let opened =
        open(batch, OPEN_LIMIT).map_err(|source| StateError::Batch { topic, offset: from, source })?;
    for record in opened.into_iter().filter(|record| record.offset >= from) {
        if record.key.as_ref().is_some_and(|key| view.kept.skips(key)) {
            continue;
        }
        let offset = record.offset;
        let wrong = |source| StateError::Record { topic, offset, source };
        let key = match record.key.as_ref().map(Key::decode) {
            Some(Ok(key)) => key,
            Some(Err(error)) if error.is_of_newer_strait() => return Err(wrong(error)),
            Some(Err(_)) | None => {
                view.leave_out(topic, offset);
                continue;
            }
        };
        if !view.kept.has(&key) && !State::must_read(&key) {
            continue;
        }
        view.unreadable.remove(&key);
        match view.state.read(key, record.value.as_deref()) {
            Ok(None) => {}
            Ok(Some((key, value))) => {
                let value =
                    value.filter(|value| !view.kept.drops(&key, value) || view.state.get(&key).is_some());
                view.state.apply(key, value);
            }
            Err(error) if error.is_of_newer_strait() => return Err(wrong(error)),
            Err(error) => {
                let Some(Ok(key)) = record.key.map(Key::decode) else { continue };
                let partition = STATE_PARTITION;
                error!(code = "state_record_unreadable", topic, partition, offset, ?key, %error, "failed to decode a record of the state \
                    topic, so Strait keeps using the previous record with the same key");
                view.unreadable.insert(key, (offset, error));
            }
        }
    }
    Ok(())
}

impl StateView {
    /// A record of another writer.
    fn leave_out(&mut self, topic: &str, offset: i64) {
        if self.foreign < SAID_RECORDS {
            let partition = STATE_PARTITION;
            warn!(topic, partition, offset, "skipping a record of the state topic that has an unknown key");
        }
        self.foreign = self.foreign.saturating_add(1);
        if self.foreign == SAID_RECORDS {
            warn!(
                topic,
                "further records of the state topic with unknown keys will be skipped without a log line"
            );
        }
    }
}

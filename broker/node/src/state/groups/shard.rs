//! One partition of `__consumer_offsets`: state, records and responses stay in one order because all happens under one
//! lock. Writes go to the page cache, so the lock is short.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use strait_broker_core::group::{Effects, GroupResponse, GroupSettings, Groups, Outcome, Token};
use strait_broker_core::internal_record::GroupRecord;
use strait_broker_core::producer_state::Marker;
use strait_wire::batch::{ControlKind, Stamp};
use strait_wire::error_code::ErrorCode;
use tokio::sync::oneshot;

use super::cluster::ClusterView;
use super::deadline_timer::DeadlineTimer;
use super::load;
use crate::state::internal_log::{self, Acks, InternalWriteError};
use crate::state::leadership::Leadership;
use crate::state::partition::{Absent, AppendError, LogEnd};
use crate::state::shards::{Shard, is_deleted};
use crate::system::clock::{clocks, monotonic_ms, now_ms};

/// The groups of one partition.
#[derive(Debug)]
pub(crate) struct GroupShard {
    leadership: Leadership,
    settings: GroupSettings,
    cluster: Arc<ClusterView>,
    timer: Arc<DeadlineTimer>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// None while the log can't be read.
    groups: Option<Groups>,
    /// Why it could not be read the last time.
    unreadable: Option<String>,
    waiting: HashMap<Token, oneshot::Sender<GroupResponse>>,
    tokens: u64,
}

impl Shard for GroupShard {
    fn leadership(&self) -> &Leadership {
        &self.leadership
    }

    fn resign(&self) {
        give_up(&mut self.state());
    }
}

impl GroupShard {
    pub(super) fn load(
        leadership: Leadership,
        settings: GroupSettings,
        cluster: Arc<ClusterView>,
        timer: Arc<DeadlineTimer>,
    ) -> Self {
        let state = State { groups: None, unreadable: None, waiting: HashMap::new(), tokens: 0 };
        let shard = Self { leadership, settings, cluster, timer, state: Mutex::new(state) };
        shard.read_if_lost();
        shard
    }

    /// Reads the groups where that has failed until now.
    pub(crate) fn read_if_lost(&self) {
        let mut state = self.state();
        if state.groups.is_some() || self.leadership.check().is_err() {
            return;
        }
        self.read(&mut state);
        if let Some(groups) = &mut state.groups {
            // Members from before have a full session timeout.
            let now_ms = read_clocks(groups);
            let effects = groups.loaded(&*self.cluster, now_ms);
            // A failed write was logged and the shard was read again.
            let _ = self.settle(&mut state, effects, Stamp::NONE);
        }
    }

    /// A failure is logged once, not at each attempt.
    fn read(&self, state: &mut State) {
        let read = load::groups(&self.leadership, self.settings).map_err(|error| error.to_string());
        let partition = self.leadership.partition.index;
        match &read {
            Ok(_) if state.unreadable.is_some() => tracing::info!(
                partition,
                "loaded the consumer groups from this __consumer_offsets partition after an earlier failure"
            ),
            Err(error)
                if state.unreadable.as_ref() != Some(error) && !is_deleted(&self.leadership.partition) =>
            {
                tracing::error!(partition, %error, "failed to load the consumer groups from this __consumer_offsets partition");
            }
            Ok(_) | Err(_) => {}
        }
        (state.groups, state.unreadable) = match read {
            Ok(groups) => (Some(groups), None),
            Err(error) => (None, Some(error)),
        };
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until the replicas have all that a response may depend on.
    pub(crate) async fn committed(&self) -> Result<(), ErrorCode> {
        self.leadership.committed().await
    }

    /// Reads something of the groups.
    pub(crate) fn look<T>(&self, look: impl FnOnce(&Groups) -> T) -> Result<T, ErrorCode> {
        self.state().groups.as_ref().map(look).ok_or(ErrorCode::NOT_COORDINATOR)
    }

    /// Changes groups: records are written before the result is given. `stamp` is that of the records.
    pub(crate) fn perform<T>(
        &self,
        stamp: Stamp,
        change: impl FnOnce(&mut Groups, i64) -> Outcome<T>,
    ) -> Result<T, ErrorCode> {
        let mut state = self.state();
        let groups = state.groups.as_mut().ok_or(ErrorCode::NOT_COORDINATOR)?;
        let now_ms = read_clocks(groups);
        let Outcome { response, effects } = change(groups, now_ms);
        self.settle(&mut state, effects, stamp)?;
        Ok(response)
    }

    /// Handles a request whose response may come later.
    pub(crate) fn ask(
        &self,
        change: impl FnOnce(&mut Groups, Token, i64) -> Effects,
    ) -> Result<oneshot::Receiver<GroupResponse>, ErrorCode> {
        let mut state = self.state();
        state.tokens += 1;
        let token = Token(state.tokens);
        let (sender, receiver) = oneshot::channel();
        let groups = state.groups.as_mut().ok_or(ErrorCode::NOT_COORDINATOR)?;
        let now_ms = read_clocks(groups);
        let effects = change(groups, token, now_ms);
        state.waiting.insert(token, sender);
        self.settle(&mut state, effects, Stamp::NONE)?;
        Ok(receiver)
    }

    /// Does what is due. Returns the next deadline on the monotonic clock.
    pub(super) fn expire(&self) -> Option<i64> {
        let mut state = self.state();
        let groups = state.groups.as_mut()?;
        if groups.next_deadline().is_some_and(|deadline| deadline <= monotonic_ms()) {
            let now_ms = read_clocks(groups);
            let effects = groups.expire(&*self.cluster, now_ms);
            // A failed write was logged and the shard was read again.
            let _ = self.settle(&mut state, effects, Stamp::NONE);
        }
        state.groups.as_ref()?.next_deadline()
    }

    /// Records first, then responses.
    fn settle(&self, state: &mut State, effects: Effects, stamp: Stamp) -> Result<(), ErrorCode> {
        if let Err(error) = self.write(&effects.records, stamp) {
            if is_deleted(&self.leadership.partition) || error.is_of_replication() {
                give_up(state);
                return Err(ErrorCode::NOT_COORDINATOR);
            }
            tracing::error!(partition = self.leadership.partition.index, %error, "failed to write to this __consumer_offsets partition; reloading its consumer groups from the log");
            give_up(state);
            self.read(state);
            self.restart_timers(state);
            return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
        }
        deliver(state, effects);
        if let Some(deadline) = state.groups.as_ref().and_then(Groups::next_deadline) {
            self.timer.set(deadline);
        }
        Ok(())
    }

    /// Gives the members of groups that were read again a full session timeout, so that dead ones still expire.
    fn restart_timers(&self, state: &mut State) {
        let Some(groups) = &mut state.groups else { return };
        let now_ms = read_clocks(groups);
        let effects = groups.loaded(&*self.cluster, now_ms);
        match self.write(&effects.records, Stamp::NONE) {
            Ok(()) => self.timer.set(monotonic_ms()),
            // `read_if_lost` tries again.
            Err(_) => give_up(state),
        }
    }

    fn write(&self, records: &[GroupRecord], stamp: Stamp) -> Result<(), InternalWriteError> {
        let encode = if self.leadership.is_replicated() {
            GroupRecord::encode_for_cluster
        } else {
            GroupRecord::encode
        };
        internal_log::write(&self.leadership, records.iter().map(encode), stamp, Acks::One)
    }

    /// Ends a transaction that committed offsets here: the marker is written, then the offsets count.
    pub(crate) fn write_marker(&self, marker: Marker) -> Result<LogEnd, AppendError> {
        let mut state = self.state();
        // A shard that is loaded in a later epoch would miss the marker.
        self.leadership.check().map_err(|_| Absent::Elsewhere)?;
        let end = self.leadership.partition.append_marker(marker, now_ms())?;
        if let Some(groups) = &mut state.groups {
            groups.end_transaction(marker.producer_id, marker.kind == ControlKind::Commit);
        }
        Ok(end)
    }
}

/// Passes both clocks to the groups, and returns the time of the wall clock.
fn read_clocks(groups: &mut Groups) -> i64 {
    let now = clocks();
    groups.set_clocks(now);
    now.wall_ms
}

/// State that was not written never survives. Waiting clients are sent to find the coordinator again.
fn give_up(state: &mut State) {
    if let Some(groups) = state.groups.take() {
        deliver(state, groups.unload());
    }
    state.waiting.clear();
}

fn deliver(state: &mut State, effects: Effects) {
    for answer in effects.answers {
        if let Some(waiting) = state.waiting.remove(&answer.token) {
            // Its client may have disconnected.
            let _ = waiting.send(answer.answer);
        }
    }
}

//! Follows partitions of one leader over one connection (`ReplicaFetcherThread`). A round costs what changed in it, not
//! what is followed.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use strait_broker_core::replica::Replica;
use strait_wire::message::fetch::{FetchRequest, FetchResponse, PartitionData};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::context::{Context, PartitionKey};
use super::inbox::Inbox;
use super::leader_connection::{FetchError, LeaderConnection};
use super::session::Session;
use crate::state::partition::Partition;

/// How long new partitions wait for a fetch that idles at the leader, before it is cancelled.
const CANCEL_AFTER: Duration = Duration::from_millis(25);
/// How often a throttled partition looks at the quota.
const THROTTLE_PAUSE: Duration = Duration::from_millis(100);
/// Failures in a row that a change of leader does not explain, and after how many more they are logged again.
const LOGGED_FAILURE: u32 = 8;
const LOGGED_EVERY: u32 = 60;

struct Followed {
    partition: Arc<Partition>,
    failures: u32,
}

pub(super) struct Fetcher {
    context: Arc<Context>,
    /// Partitions whose leader epoch changed.
    inbox: Arc<Inbox>,
    leader: LeaderConnection,
    session: Session,
    followed: HashMap<PartitionKey, Followed>,
    /// Partitions whose position has to be read again.
    moved: BTreeSet<PartitionKey>,
    /// Partitions that are left out until then.
    paused: HashMap<PartitionKey, Instant>,
    /// The last fetch was answered without records, so the next one probably waits.
    is_idle: bool,
    failures: u32,
}

impl Fetcher {
    pub(super) fn new(context: Arc<Context>, leader: i32, inbox: Arc<Inbox>) -> Self {
        Self {
            leader: LeaderConnection::new(Arc::clone(&context), leader),
            context,
            inbox,
            session: Session::default(),
            followed: HashMap::new(),
            moved: BTreeSet::new(),
            paused: HashMap::new(),
            is_idle: false,
            failures: 0,
        }
    }

    /// Runs until the task is aborted.
    pub(super) async fn run(mut self) {
        loop {
            self.take_assignments();
            self.resume_paused();
            self.flush_moved().await;
            self.update_positions();
            if self.followed.is_empty() {
                self.leader.close();
                self.session.reset();
                self.failures = 0;
                self.inbox.filled().await;
            } else if self.session.is_empty() {
                self.rest(self.longest_wait()).await;
            } else {
                self.fetch().await;
            }
        }
    }

    fn take_assignments(&mut self) {
        for (key, partition) in self.inbox.take() {
            self.paused.remove(&key);
            if partition.look_at_replica(Replica::followed_leader).flatten() == Some(self.leader.id) {
                self.followed.insert(key, Followed { partition, failures: 0 });
                self.moved.insert(key);
            } else {
                self.followed.remove(&key);
                self.session.set(key, None);
            }
        }
    }

    fn resume_paused(&mut self) {
        let now = Instant::now();
        self.moved.extend(self.paused.extract_if(|_, until| *until <= now).map(|(key, _)| key));
    }

    /// Where `flush.messages` requires it, records are flushed before the next fetch acknowledges them.
    async fn flush_moved(&mut self) {
        let mut flushes = JoinSet::new();
        for (key, followed) in self.moved.iter().filter_map(|key| self.followed.get_key_value(key)) {
            if followed.partition.look(|log, _| log.is_flush_due()) == Ok(true) {
                let (key, partition) = (*key, Arc::clone(&followed.partition));
                flushes.spawn(async move { partition.flushed(i64::MAX).await.map_err(|error| (key, error)) });
            }
        }
        // This passes on the panic of a flush, so that the next fetch cannot acknowledge its records.
        for (key, error) in flushes.join_all().await.into_iter().filter_map(Result::err) {
            self.partition_failed(key, &error.into());
        }
    }

    fn update_positions(&mut self) {
        while let Some(key) = self.moved.pop_first() {
            let Some(Followed { partition, .. }) = self.followed.get(&key) else { continue };
            let is_throttled = self.context.traffic.received.is_throttled(partition, self.context.id);
            match partition.fetch_position(self.leader.id).filter(|_| !is_throttled) {
                None => self.pause(key, THROTTLE_PAUSE),
                position => self.session.set(key, position),
            }
        }
    }

    fn pause(&mut self, key: PartitionKey, pause: Duration) {
        self.moved.remove(&key);
        self.session.set(key, None);
        self.paused.insert(key, Instant::now() + pause);
    }

    /// `replica.fetch.wait.max.ms`, or less where a paused partition is due before.
    fn longest_wait(&self) -> Duration {
        let due = self.paused.values().min().map(|until| until.duration_since(Instant::now()));
        due.unwrap_or(Duration::MAX).min(self.context.fetch.max_wait)
    }

    /// Waits, but not beyond the next assignment.
    async fn rest(&self, longest: Duration) {
        let _ = timeout(longest, self.inbox.filled()).await;
    }

    async fn fetch(&mut self) {
        let max_wait_ms = i32::try_from(self.longest_wait().as_millis()).unwrap_or(i32::MAX).max(1);
        let request =
            FetchRequest { max_wait_ms, ..self.session.request(self.context.fetch.partition_max_bytes) };
        // A new leader acknowledges nothing until its followers fetch.
        let assigned = async {
            self.inbox.filled().await;
            sleep(CANCEL_AFTER).await;
        };
        let may_cancel = std::mem::take(&mut self.is_idle);
        let response = tokio::select! {
            biased;
            response = self.leader.fetch(request) => response,
            () = assigned, if may_cancel => return self.session.reset(),
        };
        match response {
            Ok(response) => self.take_response(response).await,
            Err(error) => self.fetch_failed(&error).await,
        }
    }

    async fn take_response(&mut self, response: FetchResponse) {
        self.session.answered(response.session_id);
        (self.failures, self.is_idle) = (0, true);
        for topic in response.responses {
            for data in topic.partitions {
                let key = (topic.topic_id, data.partition_index);
                if let Err(error) = self.take_partition(key, data).await {
                    self.partition_failed(key, &error);
                }
            }
        }
    }

    async fn take_partition(&mut self, key: PartitionKey, data: PartitionData) -> Result<(), FetchError> {
        let (Some(followed), Some(sent)) = (self.followed.get_mut(&key), self.session.position(key)) else {
            return Ok(());
        };
        let bytes = data.records.as_ref().map_or(0, |records| records.len());
        self.is_idle &= bytes == 0;
        self.context.traffic.received.count(&followed.partition, self.context.id, bytes);
        let response = self.leader.interpret(&followed.partition, sent, data).await?;
        if !followed.partition.leader_responded(sent, &response)? {
            // Within the session the leader would not repeat its high watermark.
            self.session.reset();
        }
        followed.failures = 0;
        self.moved.insert(key);
        Ok(())
    }

    async fn fetch_failed(&mut self, error: &FetchError) {
        self.context.traffic.fetch_errors.fetch_add(1, Ordering::Relaxed);
        if self.failures % LOGGED_EVERY == LOGGED_FAILURE {
            tracing::warn!(leader = self.leader.id, %error, "the replica fetcher failed to fetch from the leader");
        }
        self.session.reset();
        self.rest(self.context.fetch.backoff(self.failures)).await;
        self.failures = self.failures.wrapping_add(1);
    }

    /// The other partitions continue meanwhile.
    fn partition_failed(&mut self, key: PartitionKey, error: &FetchError) {
        let Some(Followed { partition, failures }) = self.followed.get_mut(&key) else { return };
        self.context.traffic.fetch_errors.fetch_add(1, Ordering::Relaxed);
        if *failures % LOGGED_EVERY == LOGGED_FAILURE {
            let (topic, partition, leader) = (&partition.topic, partition.index, self.leader.id);
            if matches!(error, FetchError::Batch(_) | FetchError::Log(_) | FetchError::Flush(_)) {
                tracing::error!(topic, partition, leader, %error, "the replica fetcher failed to append the leader's records to the local log");
            } else {
                tracing::warn!(topic, partition, leader, %error, "the replica fetcher failed to fetch from the leader");
            }
        }
        let pause = self.context.fetch.backoff(*failures);
        *failures = failures.wrapping_add(1);
        self.pause(key, pause);
    }
}

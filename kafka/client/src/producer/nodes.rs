//! The sender's requests besides produce: connections, metadata, the producer id, partitions of a transaction.

use std::sync::Arc;

use strait_wire::error_code::ErrorClass;

use super::backoff::Backoff;
use super::error::ProducerError;
use super::sender::{Event, Sender};
use super::transaction_state::Phase;
use super::verdict::is_fatal;
use crate::admin::ProducerIdentity;
use crate::cluster::{Metadata, TopicPartition};
use crate::connection::Connection;
use crate::error::ClientError;
use crate::retry::is_retriable;

/// How long the metadata of a topic is kept after its last record (`metadata.max.idle.ms`).
const TOPIC_IDLE_MS: i64 = 300_000;

impl Sender {
    pub(super) fn backoff(&self) -> Backoff {
        let config = &self.shared.config;
        Backoff { first_ms: config.retry_backoff_ms, longest_ms: config.retry_backoff_max_ms }
    }

    /// The connection to a broker. If there is none, one is opened in the background.
    pub(super) fn connection(&mut self, id: i32, now_ms: i64) -> Option<Connection> {
        let node = self.nodes.entry(id).or_default();
        node.connection.take_if(|connection| connection.is_closed());
        if node.connection.is_none() && !node.connecting && node.connect_from_ms <= now_ms {
            node.connecting = true;
            let cluster = self.cluster.clone();
            self.events.spawn(async move { Event::Connected(id, cluster.dedicated(id).await) });
        }
        node.connection.clone()
    }

    pub(super) fn on_connected(&mut self, id: i32, outcome: Result<Connection, ClientError>) {
        let (backoff, now_ms) = (self.backoff(), self.shared.now_ms());
        let node = self.nodes.entry(id).or_default();
        node.connecting = false;
        match outcome {
            Ok(connection) => {
                node.failures = 0;
                node.connection = Some(connection);
            }
            Err(error) => {
                node.failures = node.failures.saturating_add(1);
                node.connect_from_ms = now_ms + backoff.after(node.failures);
                self.wants_refresh = true;
                tracing::debug!(node = id, %error, "could not connect to a leader");
                if error.is_unauthorized() {
                    self.fail(ProducerError::from(error));
                }
            }
        }
    }

    /// Refreshes metadata that is old, or lacks leaders or topics.
    pub(super) fn refresh(&mut self, now_ms: i64) {
        let missing = {
            let mut state = self.shared.state();
            state.topics.retain(|_, used_ms| *used_ms < 0 || now_ms.saturating_sub(*used_ms) < TOPIC_IDLE_MS);
            let known = |topic: &String| self.metadata.topics.get(topic);
            state.topics.keys().any(|topic| known(topic).is_none_or(|known| known.partitions.is_empty()))
        };
        let age_ms = now_ms.saturating_sub(self.refreshed_ms);
        let is_old = age_ms >= self.shared.config.metadata_max_age_ms;
        // The response to a refresh that is under way may settle both.
        self.wants_refresh |= !self.refreshing && (missing || is_old);
        if !self.wants_refresh || self.refreshing || now_ms < self.refresh_from_ms {
            return;
        }
        let topics: Vec<String> = self.shared.state().topics.keys().cloned().collect();
        (self.refreshing, self.wants_refresh) = (true, false);
        let cluster = self.cluster.clone();
        self.events.spawn(async move { Event::Refreshed(cluster.refresh_or_create(&topics).await) });
    }

    pub(super) fn on_refreshed(&mut self, outcome: Result<Arc<Metadata>, ClientError>) {
        let now_ms = self.shared.now_ms();
        self.refreshing = false;
        self.refresh_from_ms = now_ms + self.shared.config.retry_backoff_ms;
        match outcome {
            Ok(metadata) => {
                self.refreshed_ms = now_ms;
                self.metadata = metadata.clone();
                self.last_refresh_error = None;
                let mut state = self.shared.state();
                state.sticky.on_metadata();
                drop(state);
                self.shared.metadata.send_replace(metadata);
            }
            Err(error) => {
                tracing::debug!(%error, "could not refresh metadata");
                self.wants_refresh = true;
                self.last_refresh_error = Some(error.to_string());
                if error.is_unauthorized() {
                    self.fail(ProducerError::from(error));
                }
            }
        }
    }

    /// Requests a producer id for an idempotent producer without transactions.
    pub(super) fn identify(&mut self) {
        let is_due = self.shared.idempotent && !self.shared.is_transactional() && !self.identifying;
        if is_due && self.shared.state().identity.is_none() {
            self.identifying = true;
            let cluster = self.cluster.clone();
            self.events.spawn(async move { Event::Identified(cluster.init_producer_id().await) });
        }
    }

    pub(super) fn on_identified(&mut self, outcome: Result<ProducerIdentity, ClientError>) {
        self.identifying = false;
        match outcome {
            Ok(identity) => self.shared.state().identity = Some(identity),
            Err(error @ ClientError::Deadline { .. }) => {
                tracing::warn!(%error, "could not get a producer id");
            }
            Err(error) if is_retriable(&error) || matches!(error, ClientError::Bootstrap { .. }) => {
                tracing::debug!(%error, "could not get a producer id");
            }
            Err(error) => self.fail(ProducerError::from(error)),
        }
    }

    /// Adds partitions with new records to the transaction. Their batches are sent afterwards.
    pub(super) fn add_partitions(&mut self) {
        let Some(coordinator) = &self.coordinator else { return };
        let mut state = self.shared.state();
        let Some(identity) = state.identity else { return };
        let transaction = &mut state.transaction;
        let is_ending = matches!(transaction.phase, Phase::Aborting);
        if transaction.adding
            || transaction.pending.is_empty()
            || is_ending
            || transaction.failure().is_some()
        {
            return;
        }
        transaction.started = true;
        let partitions = transaction.pending.take();
        transaction.adding = true;
        let coordinator = coordinator.clone();
        self.events.spawn(async move {
            let added = coordinator.add_partitions(identity, &partitions).await;
            Event::Added(partitions, added)
        });
    }

    /// Sets the load of partitions for records without a key. Partitions of brokers that can't accept requests are
    /// excluded.
    pub(super) fn update_load(&mut self, now_ms: i64) {
        let config = &self.shared.config;
        if !config.partitioner_adaptive {
            return;
        }
        let timeout_ms = config.partitioner_availability_timeout_ms;
        let is_slow = |leader: i32| {
            let since_ms = self.nodes.get(&leader).and_then(|node| node.blocked_since_ms);
            timeout_ms > 0 && since_ms.is_some_and(|since_ms| now_ms - since_ms > timeout_ms)
        };
        let mut guard = self.shared.state();
        let state = &mut *guard;
        state.sticky.set_load(|name| {
            let topic = self.metadata.topics.get(name)?;
            let queues = state.accumulator.topics.get(name)?;
            if queues.len() < topic.partitions.len() {
                return None;
            }
            let lengths = queues.iter().filter_map(|(index, queue)| {
                let leader = topic.partitions.get(index)?.leader;
                (leader >= 0 && !is_slow(leader)).then_some((*index, queue.len()))
            });
            Some((lengths.collect(), topic.partitions.len()))
        });
    }

    pub(super) fn on_added(&mut self, partitions: Vec<TopicPartition>, outcome: Result<(), ClientError>) {
        let mut state = self.shared.state();
        state.transaction.adding = false;
        self.shared.finished.send_modify(|finished| *finished += 1);
        let Err(error) = outcome else {
            state.transaction.confirmed = true;
            partitions.iter().for_each(|(topic, index)| state.transaction.added.insert(topic, *index));
            return;
        };
        let error = ProducerError::from(error);
        let fatal = error.code().is_some_and(|code| is_fatal(code) || code.class() == ErrorClass::Fenced);
        state.transaction.on_failure(Arc::new(error.clone()), fatal);
        drop(state);
        self.shared.fail_all(&error);
    }
}

//! `poll`: the event loop of the consumer.

use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use super::error::ConsumerError;
use super::events::Event;
use super::handle::Consumer;
use super::record::ConsumerRecord;
use super::subscription::SubscriptionType;

/// Longest wait for an event.
const MAX_WAIT: Duration = Duration::from_millis(100);

impl Consumer {
    /// Returns records as soon as there are any, at most `max.poll.records`, or none after `timeout`. A member of a
    /// group joins and rebalances here, and must call it again within `max.poll.interval.ms`.
    pub async fn poll(&mut self, timeout: Duration) -> Result<Vec<ConsumerRecord>, ConsumerError> {
        if matches!(self.subscriptions.kind, SubscriptionType::None) {
            return Err(ConsumerError::NotSubscribed);
        }
        let deadline = Instant::now() + timeout;
        loop {
            if let Some(group) = &self.group {
                group.state().last_poll = Instant::now();
            }
            while let Some(event) = self.events.try_join_next() {
                self.on_event(event.ok());
            }
            self.rebalance().await?;
            self.start_due_operations();
            let records = self.collect()?;
            if !records.is_empty() {
                // The next records are fetched while the caller handles these.
                self.begin_fetches();
                return Ok(records);
            }
            if let Some(error) = self.errors.pop_front() {
                return Err(error);
            }
            if Instant::now() >= deadline {
                return Ok(records);
            }
            self.wait(deadline.min(Instant::now() + MAX_WAIT)).await;
        }
    }

    fn start_due_operations(&mut self) {
        self.refresh();
        self.update_positions();
        self.commit_when_due();
        self.begin_fetches();
    }

    async fn wait(&mut self, until: Instant) {
        let group = self.group.clone();
        let changed = async {
            match &group {
                Some(group) => group.changed.notified().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            Some(event) = self.events.join_next() => self.on_event(event.ok()),
            () = changed => {}
            () = sleep_until(until) => {}
        }
    }

    /// Waits for the assignment of the join that is in progress, and applies it.
    pub(super) async fn finish_join(&mut self) {
        while self.flags.joining.is_some()
            && let Some(event) = self.events.join_next().await
        {
            self.on_event(event.ok());
        }
    }

    /// An aborted task has no event.
    fn on_event(&mut self, event: Option<Event>) {
        match event {
            Some(Event::Joined(outcome)) => self.on_joined(outcome),
            Some(Event::Refreshed(outcome)) => self.on_refreshed(outcome),
            Some(Event::Committed(partitions, outcome)) => self.on_committed(&partitions, outcome),
            Some(Event::Reset(partitions, outcome)) => self.on_reset(&partitions, outcome),
            Some(Event::Connected(node, outcome)) => self.on_connected(node, outcome),
            Some(Event::Fetched(node, partitions, outcome)) => self.on_fetched(node, partitions, outcome),
            Some(Event::AutoCommitted(outcome)) => self.on_auto_committed(outcome),
            None => {}
        }
    }

    /// Returns fetched records in order, at most `max.poll.records`.
    fn collect(&mut self) -> Result<Vec<ConsumerRecord>, ConsumerError> {
        let most = usize::try_from(self.config.max_poll_records).unwrap_or(1);
        let mut records = Vec::new();
        for _ in 0..self.fetched.len() {
            let Some(mut fetched) = self.fetched.pop_front() else { break };
            let Some(assigned) = self.subscriptions.assigned.get(&fetched.partition) else { continue };
            if assigned.version != fetched.version {
                continue;
            }
            if records.len() >= most {
                self.fetched.push_back(fetched);
                continue;
            }
            let taken = fetched.take(most - records.len());
            self.subscriptions.advance(&fetched.partition, fetched.position);
            match taken {
                Ok(taken) => {
                    let more = !fetched.is_finished();
                    records.extend(taken);
                    if more {
                        self.fetched.push_front(fetched);
                        break;
                    }
                }
                Err(error) => {
                    let (partition, offset) = (fetched.partition.clone(), fetched.position.offset);
                    self.fetched.push_back(fetched);
                    let error = ConsumerError::CorruptRecord { partition, offset, error };
                    return if records.is_empty() { Err(error) } else { Ok(records) };
                }
            }
        }
        Ok(records)
    }

    fn commit_when_due(&mut self) {
        let is_assigned_manually = matches!(self.subscriptions.kind, SubscriptionType::Partitions);
        if !self.config.commits_automatically() || self.flags.committing {
            return;
        }
        let interval = Duration::from_millis(self.config.auto_commit_interval_ms.unsigned_abs().into());
        let last = *self.flags.committed.get_or_insert_with(Instant::now);
        let is_member = self.group.as_ref().is_some_and(|group| group.state().joined);
        if last.elapsed() < interval || !(is_assigned_manually || is_member) {
            return;
        }
        self.flags.committed = Some(Instant::now());
        if let Ok(pending) = self.begin_commit(self.subscriptions.consumed(), None) {
            self.flags.committing = true;
            self.events.spawn(async move { Event::AutoCommitted(pending.done().await) });
        }
    }

    fn on_auto_committed(&mut self, outcome: Result<(), ConsumerError>) {
        self.flags.committing = false;
        if let Err(error) = outcome {
            tracing::warn!(%error, "the automatic offset commit failed; retrying after auto.commit.interval.ms");
        }
    }
}

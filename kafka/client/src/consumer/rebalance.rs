//! Rebalances, as part of `poll`: partitions are revoked, the consumer joins, and gets its assignment.

use std::collections::BTreeSet;

use super::error::ConsumerError;
use super::events::Event;
use super::group::{JoinContext, JoinResult, counts_of, join};
use super::handle::Consumer;
use super::subscription::SubscriptionType;
use crate::cluster::TopicPartition;

impl Consumer {
    /// Revokes partitions and joins the group, if a rebalance is due.
    pub(super) async fn rebalance(&mut self) -> Result<(), ConsumerError> {
        let Some(group) = self.group.clone().filter(|_| self.subscriptions.is_group_managed()) else {
            return Ok(());
        };
        if let Some(error) = group.state().fatal.clone() {
            return Err(error);
        }
        if self.flags.joining.is_some() || group.state().rejoin.is_none() || !self.knows_topics() {
            return Ok(());
        }
        if !self.flags.prepared {
            self.revoke_before_join().await;
            self.flags.prepared = true;
        }
        let reason = {
            let mut state = group.state();
            // Ends the heartbeats: JoinGroup takes their place.
            state.joined = false;
            state.rejoin.take().unwrap_or_default()
        };
        tracing::debug!(group = group.id, reason, "joining");
        let generation = group.state().generation;
        let (topics, owned) = (self.subscribed_topics(), self.subscriptions.partitions());
        let context = JoinContext { topics, owned, generation, reason };
        let joining = self.events.spawn(async move { Event::Joined(join(group, context).await) });
        self.flags.joining = Some(joining);
        Ok(())
    }

    /// The topics of a pattern are known after the first refresh.
    fn knows_topics(&self) -> bool {
        !matches!(self.subscriptions.kind, SubscriptionType::Pattern(_)) || self.flags.refreshed.is_some()
    }

    pub(super) fn subscribed_topics(&self) -> BTreeSet<String> {
        let known = self.metadata.topics.values().map(|topic| (topic.name.as_str(), topic.is_internal));
        self.subscriptions.topics(known, self.config.exclude_internal_topics)
    }

    /// Eager members revoke all partitions, cooperative ones those of topics that they have unsubscribed from. A
    /// member that was removed from the group has lost all.
    async fn revoke_before_join(&mut self) {
        let Some(group) = self.group.clone() else { return };
        let owned = self.subscriptions.partitions();
        if owned.is_empty() {
            return;
        }
        if group.state().lost {
            self.subscriptions.assign(BTreeSet::new());
            self.fetched.clear();
            return;
        }
        let subscribed = self.subscribed_topics();
        let revoked = match self.is_cooperative() {
            true => owned.into_iter().filter(|(topic, _)| !subscribed.contains(topic)).collect(),
            false => owned,
        };
        self.revoke(revoked).await;
    }

    /// Whether all strategies of this member are cooperative: the group chooses one when it rebalances.
    fn is_cooperative(&self) -> bool {
        self.config.partition_assignment_strategy.iter().all(|strategy| strategy.is_cooperative())
    }

    /// Commits offsets if that is automatic, and removes partitions from the assignment.
    async fn revoke(&mut self, revoked: BTreeSet<TopicPartition>) {
        if self.config.commits_automatically()
            && let Err(error) = self.commit().await
        {
            tracing::warn!(%error, "failed to commit offsets before a rebalance");
        }
        let kept = self.subscriptions.partitions().difference(&revoked).cloned().collect();
        self.subscriptions.assign(kept);
        self.fetched.retain(|fetched| !revoked.contains(&fetched.partition));
    }

    pub(super) fn on_joined(&mut self, outcome: Result<JoinResult, ConsumerError>) {
        self.flags.joining = None;
        self.flags.prepared = false;
        match outcome {
            Ok(joined) => self.on_assignment(joined),
            Err(error) => {
                if let Some(group) = &self.group {
                    group.request_rejoin("the last attempt failed");
                }
                self.errors.push_back(error);
            }
        }
    }

    fn on_assignment(&mut self, joined: JoinResult) {
        let Some(group) = self.group.clone() else { return };
        let owned = self.subscriptions.partitions();
        let revoked: BTreeSet<TopicPartition> = owned.difference(&joined.assignment).cloned().collect();
        let added: Vec<TopicPartition> = joined.assignment.difference(&owned).cloned().collect();
        tracing::debug!(group = group.id, assignment = ?joined.assignment, "joined");
        self.flags.leader_counts = joined.counts;
        if !revoked.is_empty() {
            // In a cooperative rebalance other members get these partitions with the next one (KIP-429).
            if self.config.commits_automatically() {
                let mut consumed = self.subscriptions.consumed();
                consumed.retain(|partition, _| revoked.contains(partition));
                if let Err(error) = self.begin_commit(consumed, None) {
                    tracing::warn!(group = group.id, %error, "failed to commit offsets after a rebalance");
                }
            }
            group.request_rejoin("need to revoke partitions and re-join");
        }
        self.fetched.retain(|fetched| !revoked.contains(&fetched.partition));
        self.subscriptions.assign(joined.assignment);
        self.flags.wants_refresh |= added.iter().any(|(topic, _)| !self.metadata.topics.contains_key(topic));
    }

    /// Joins again after a change of the topics: a pattern may match others, and the leader assigns new partitions.
    pub(super) fn on_topics(&mut self, before: &BTreeSet<String>) {
        let Some(group) = self.group.clone().filter(|_| self.subscriptions.is_group_managed()) else {
            return;
        };
        if matches!(self.subscriptions.kind, SubscriptionType::Pattern(_))
            && *before != self.subscribed_topics()
        {
            group.request_rejoin("the topics that match the subscription pattern have changed");
        }
        let Some(assigned) = self.flags.leader_counts.as_ref().filter(|_| group.state().joined) else {
            return;
        };
        let now = counts_of(&self.metadata, assigned.keys());
        let subscribed = counts_of(&self.metadata, self.subscribed_topics().iter());
        if now != *assigned || subscribed.iter().any(|(topic, _)| !assigned.contains_key(topic)) {
            self.flags.leader_counts = None;
            group.request_rejoin("cached metadata has changed");
        }
    }
}

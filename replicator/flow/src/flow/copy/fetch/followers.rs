//! Moves partitions between their leaders and the followers that those prefer. [`ReadReplica`] has the rules.

use std::collections::BTreeMap;

use strait_replicator_core::copy::ReadReplica;
use strait_replicator_core::topic_partition::TopicPartition;

use crate::flow::copy::{CopyTask, Event};
use crate::flow::source_ends::ask_source_ends;

/// Ticks between two questions for the leaders' ends.
const ASK_TICKS: u64 = 10;

/// A leader's ends of the partitions that are fetched from its followers.
pub(in crate::flow::copy) struct LeaderEnds {
    leader: i32,
    asked_at_ms: u64,
    ends: Vec<((String, i32), i64)>,
}

impl CopyTask {
    /// The `rack_id` of a fetch from this broker.
    pub(super) fn rack_for(&mut self, id: i32, now_ms: u64) -> String {
        if now_ms < self.sources.get(id).1.avoids_followers_until_ms {
            String::new()
        } else {
            self.context.rack.clone()
        }
    }

    /// Takes a partition out of the sessions and ranges of a broker.
    pub(in crate::flow::copy) fn stop_fetching_from(&mut self, id: i32, index: usize) {
        let Some(copied) = self.copied[index].as_mut() else { return };
        let (_, source) = self.sources.get(id);
        copied.on_answered(source.sessions.answered_at_ms());
        source.sessions.want(index, None);
        copied.is_end_followed = false;
        if std::mem::take(&mut copied.is_listed_behind) {
            source.behind.retain(|behind| *behind != index);
        }
    }

    pub(super) fn change_replica<T>(
        &mut self,
        index: usize,
        change: impl FnOnce(&mut ReadReplica) -> T,
    ) -> Option<T> {
        let copied = self.copied[index].as_ref()?;
        let (before, mut replica) = (copied.read_broker(), copied.replica);
        let result = change(&mut replica);
        let after = replica.follower().unwrap_or(copied.assignment.source.leader);
        if after == before {
            self.copied[index].as_mut()?.replica = replica;
        } else {
            self.stop_fetching_from(before, index);
            self.sources.get(after).0.is_retired = false;
            self.with_partition(index, |copied| copied.replica = replica);
        }
        Some(result)
    }

    pub(super) fn leave_follower(&mut self, index: usize) {
        let Some(leader) = self.copied[index].as_ref().map(|copied| copied.assignment.source.leader) else {
            return;
        };
        let until_ms = self.now_ms() + self.change_replica(index, ReadReplica::on_failed).unwrap_or(0);
        let (_, source) = self.sources.get(leader);
        source.avoids_followers_until_ms = source.avoids_followers_until_ms.max(until_ms);
    }

    /// The partitions for which a failed broker is only a follower return to their leaders.
    pub(in crate::flow::copy) fn on_source_broker_failed(&mut self, id: i32) {
        for index in 0..self.copied.len() {
            if self.copied[index].as_ref().is_some_and(|copied| copied.replica.follower() == Some(id)) {
                self.leave_follower(index);
            }
        }
        self.retire_unused_sources();
    }

    pub(in crate::flow::copy) fn retire_unused_sources(&mut self) {
        let copied = &self.copied;
        self.sources.retire_unless(|id| {
            copied
                .iter()
                .flatten()
                .any(|copied| [copied.assignment.source.leader, copied.read_broker()].contains(&id))
        });
    }

    pub(in crate::flow::copy) fn ask_leader_ends(&mut self) {
        if !self.is_scan_due(ASK_TICKS) {
            return;
        }
        let mut by_leader = BTreeMap::<i32, Vec<_>>::new();
        for copied in self.copied.iter().flatten().filter(|copied| copied.replica.follower().is_some()) {
            let name = &copied.assignment.name;
            by_leader
                .entry(copied.assignment.source.leader)
                .or_default()
                .push((name.topic.clone(), name.partition));
        }
        for (leader, asked) in by_leader {
            if !std::mem::replace(&mut self.sources.get(leader).1.is_asked_for_ends, true) {
                let (source, isolation, asked_at_ms) =
                    (self.context.source.clone(), self.context.flow.isolation, self.now_ms());
                self.events.push(Box::pin(async move {
                    Event::LeaderEnds(LeaderEnds {
                        leader,
                        asked_at_ms,
                        ends: ask_source_ends(&source, asked, isolation).await,
                    })
                }));
            }
        }
    }

    pub(in crate::flow::copy) fn on_leader_ends(
        &mut self,
        LeaderEnds { leader, asked_at_ms, ends }: LeaderEnds,
    ) {
        self.sources.iter_mut().for_each(|(id, (_, side))| side.is_asked_for_ends &= id != leader);
        let now_ms = self.now_ms();
        for ((topic, partition), end) in ends {
            if let Some(&index) = self.by_name.get(&TopicPartition { topic, partition })
                && let Some(copied) = &mut self.copied[index]
                && copied.on_leader_end(end, asked_at_ms)
            {
                let fetch_offset = copied
                    .wanted()
                    .map(|wanted| wanted.fetch_offset)
                    .filter(|_| !self.rate_limit.is_in_debt());
                if self.change_replica(index, |replica| replica.on_leader_end(end, fetch_offset, now_ms))
                    == Some(true)
                {
                    self.leave_follower(index);
                }
                self.news.status.insert(index);
            }
        }
    }
}

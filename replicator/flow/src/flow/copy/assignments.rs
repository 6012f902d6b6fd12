//! New, moved and ended partitions.

use strait_replicator_core::copy::{Beginning, Loss, PartitionState, ReadReplica, StateName};
use tracing::info;

use super::CopyTask;
use super::partition::CopiedPartition;
use crate::flow::assignment::Assignment;

impl CopyTask {
    /// Takes over a full list: new partitions begin, known ones follow their leaders, others end.
    pub(super) fn on_assignments(&mut self, assignments: Vec<Assignment>) {
        self.is_planned = true;
        self.shown.outdate();
        self.copied.reserve(assignments.len().saturating_sub(self.by_name.len()));
        let known = self.copied.len();
        let mut present = vec![false; known];
        for assignment in assignments {
            let index = self.assign(assignment);
            match present.get_mut(index) {
                Some(seen) => *seen = true,
                None => present.resize(index + 1, true),
            }
        }
        if self.copied.len() > known {
            self.verdicts.forget_transactional();
        }
        for (index, present) in present.into_iter().enumerate() {
            if !present {
                self.remove(index);
            }
        }
        self.share_rate_limits();
        self.retire_unused_sources();
        let copied = &self.copied;
        self.has_topic_without_id =
            copied.iter().flatten().any(|copied| copied.assignment.source.topic_id.is_zero());

        self.targets
            .retire_unless(|id| copied.iter().flatten().any(|copied| copied.assignment.target.leader == id));
    }

    fn assign(&mut self, assignment: Assignment) -> usize {
        let Some(index) = self.by_name.get(&assignment.name).copied() else { return self.begin(assignment) };
        let Some(copied) = self.copied[index].as_ref() else { return self.begin(assignment) };
        if copied.assignment.held != assignment.held {
            self.remove(index);
            return self.begin(assignment);
        }
        if copied.assignment.source.topic_id == assignment.source.topic_id {
            self.follow(index, assignment);
            return index;
        }
        if !copied.replicator.is_idle() {
            // The batches on their way belong to the old topic: the new one begins when they are answered.
            let stopped_at = copied.replicator.position().source_offset;
            self.with_partition(index, |copied| {
                copied.replicator.stop(PartitionState::Recreated { stopped_at })
            });
            self.context.refresh.notify_one();
            return index;
        }
        self.remove(index);
        self.begin(assignment)
    }

    /// A partition that was here before continues where it was, or tells where the old one of its name ended.
    fn unpark(&mut self, assignment: Assignment) -> Assignment {
        let Some(parked) = self.parked.remove(&assignment.name) else { return assignment };
        match Beginning::resumed(parked, assignment.source.topic_id, self.context.flow.copy_delivery()) {
            Ok(Beginning { position, adopt_sequences, .. }) => {
                Assignment { position, adopt_sequences, ..assignment }
            }
            Err(stopped_at) => {
                // What of the old topic was not copied has no known end.
                self.record_loss(&assignment.name, Loss::new(StateName::Recreated, (stopped_at, -1)));
                Assignment { recreated_at: Some(stopped_at), ..assignment }
            }
        }
    }

    /// A known partition, perhaps led by others now.
    fn follow(&mut self, index: usize, assignment: Assignment) {
        let now_ms = self.now_ms();
        let Some(copied) = self.copied[index].as_ref() else { return };
        let (before, is_reelected) = (copied.read_broker(), copied.assignment.source != assignment.source);
        if is_reelected && (before != assignment.source.leader || copied.replica.follower().is_some()) {
            self.stop_fetching_from(before, index);
        }
        let Some(copied) = self.copied[index].as_mut() else { return };
        if is_reelected {
            copied.replica = ReadReplica::default();
            copied.replicator.doubt_source();
        }
        let moved = copied.assignment.target.leader != assignment.target.leader
            || copied.assignment.target.topic_id != assignment.target.topic_id;
        if moved {
            (copied.pipeline, copied.wants_round) = (0, false);
            self.targets.get(copied.assignment.target.leader).1.rounds.ready.retain(|ready| *ready != index);
            if std::mem::take(&mut copied.ready) {
                self.targets.get(copied.assignment.target.leader).1.remove_ready(index);
            }
        }
        let has_new_epoch = copied.assignment.target.leader_epoch != assignment.target.leader_epoch;
        let flow = &self.context.flow;
        let has_new_settings = copied.assignment.differs_in_settings(&assignment);
        copied.update(assignment, flow);
        self.apply_offset_rules(index);
        if moved {
            self.with_partition(index, |copied| copied.replicator.reset(now_ms));
        } else if has_new_settings && self.retry_refused_partition(index) {
            info!(flow = %self.context.flow.id(), "the configs of a remote topic changed, so the records that the target had refused are retried");
        } else if has_new_epoch {
            self.read_end_unless_writing(index);
        } else {
            self.touch(index);
        }
    }

    fn begin(&mut self, assignment: Assignment) -> usize {
        let was_parked = self.parked.contains_key(&assignment.name);
        let assignment = self.unpark(assignment);
        let index = self.copied.len();
        let (name, topic_id) = (assignment.name.clone(), assignment.source.topic_id);
        self.by_topic_id.insert((topic_id, name.partition), index);
        self.by_name.insert(name, index);
        let (settings, flow, now_ms) = (self.context.settings, &self.context.flow, self.now_ms());
        let mut copied = CopiedPartition::new(assignment, settings, flow, &self.traffic, now_ms);
        let topic_id = copied.assignment.source.topic_id;
        let chunks = self.context.chunks.remove(&copied.assignment.name).unwrap_or_default();
        let of_topic = chunks.into_iter().filter(|(of, _)| *of == topic_id).map(|(_, chunk)| chunk);
        copied.replicator.restore_chunks(of_topic.collect());
        *copied.rewriter.left_out() = self.context.losses.left_out(&copied.assignment.name);
        let is_held = copied.assignment.held.is_some();
        let recreated_at = copied.assignment.recreated_at.filter(|_| !is_held);
        if let Some(state) = copied.assignment.held.clone() {
            copied.replicator.hold(state);
        }
        // It may have been asked for while the flow was paused.
        copied.request = self.context.live.borrow().requests.get(&copied.assignment.name).cloned();
        self.copied.push(Some(copied));
        self.apply_offset_rules(index);
        if !self.unanswered.may_arrive_at(now_ms) {
            let were_any = self.unanswered.were_any();
            self.with_partition(index, |copied| copied.replicator.end_wait_for_late_requests(were_any));
        }
        if let Some(stopped_at) = recreated_at {
            self.apply_loss_rules(index, |rules| rules.on_recreated(stopped_at));
        } else if was_parked && !is_held {
            // The partition may have been removed before its last position, or even a jump, was stored.
            self.publisher.store_position(index, &mut self.copied);
        }
        self.touch(index);
        index
    }

    fn remove(&mut self, index: usize) {
        let Some(copied) = self.copied[index].as_mut() else { return };
        let (position, chunks) = copied.replicator.position_to_store();
        self.keep_chunks(index, chunks);
        let Some(copied) = self.copied[index].take() else { return };
        let (name, topic_id) = (copied.assignment.name.clone(), copied.assignment.source.topic_id);
        let chunks = copied.replicator.map().stored().into_iter().map(|chunk| (topic_id, chunk)).collect();
        self.context.chunks.insert(name.clone(), chunks);
        if !copied.replicator.is_held() {
            self.parked.insert(name, position);
        }
        self.usage.out_of_order -= copied.counted_range_bytes;
        self.usage.held = self.usage.held.saturating_sub(copied.replicator.held_bytes());
        self.totals.repeated += copied.replicator.repeated();
        self.by_name.remove(&copied.assignment.name);
        self.by_topic_id.remove(&(copied.assignment.source.topic_id, copied.assignment.name.partition));
        let (_, source) = self.sources.get(copied.read_broker());
        source.sessions.want(index, None);
        // Its name is gone, so that it can't be taken out of a session that continues.
        source.sessions.reset();
        if copied.replicator.has_in_flight() {
            self.unanswered.add(self.now_ms());
        }
    }
}

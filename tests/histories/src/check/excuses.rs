//! The only reasons for which Strait may break a promise. Each is a limit that no replicator can lift, and holds only for the records
//! or offsets that it concerns. Any other wrong result needs a report with its offsets, which `reports.rs` judges.

use std::time::{Duration, SystemTime};

use strum::Display;

use super::{Facts, Fate, RecordId, Written};
use crate::history::{Site, Topic};

/// A report says this if the source had more offsets than the failover has skipped.
pub(super) const SHORT_JUMP: &str = "did not advance the target's offsets far enough";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Display)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Excuse {
    /// The source is lost before its newest records, offsets or ACLs are copied. The report must count the records.
    NotYetCopied,
    /// The source deletes or loses records before Strait has read them, and nothing shows that they were there.
    GoneBeforeRead,
    /// No ACL can stop a writer at the cluster that clients have left. Strait must report a split brain.
    UnstoppableWriter,
    /// The sites are cut off from each other, and both take writes.
    SplitSites,
    /// Every cluster and daemon loses the record of a move.
    ForgottenMove,
    /// A producer outlives its cluster's data, and the broker takes its batch for the retry of another producer.
    UnrestartedClient,
    /// A group has no commit that a move could bring.
    UncommittedWork,
    /// A failover interrupts a transaction, which the old cluster may have committed.
    InterruptedTransaction,
    /// With equal offsets, a jump is too short for a burst that nobody has seen.
    EqualOffsets,
}

impl Written {
    /// Whether it may be missing or out of place at any cluster.
    pub(in crate::check) fn is_optional(&self) -> bool {
        use Excuse::*;
        self.excuses.iter().any(|excuse| matches!(excuse, UnstoppableWriter | SplitSites | UnrestartedClient))
    }

    /// Whether it may disappear without a report, as long as it has not been copied.
    pub(in crate::check) fn can_vanish(&self) -> bool {
        self.may_vanish || self.excuses.contains(&Excuse::GoneBeforeRead)
    }
}

impl Facts {
    pub(crate) fn excuse(&mut self, excuse: Excuse, id: RecordId) {
        self.records[id].excuses.insert(excuse);
        self.excuses.insert(excuse);
    }

    pub(crate) fn excuse_records(&mut self, excuse: Excuse, is_concerned: impl Fn(&Written) -> bool) {
        for id in Vec::from_iter((0..self.records.len()).filter(|id| is_concerned(&self.records[*id]))) {
            self.excuse(excuse, id);
        }
    }

    /// A failover cannot bring the ACLs, offsets and deletions from just before it.
    pub(crate) fn forget_unsynced(&mut self, topic: Topic, left: Site) {
        let calm = self.calm;
        let state = self.topic(topic);
        if state.changed_at.is_some() && state.copied_at.is_none() {
            let rights = state.rights.iter().map(|(user, right)| ((left, *user), *right));
            state.rights_left_behind.extend(rights);
            self.has_missed_topic = true;
        }
        self.topic(topic).deleted.take_if(|(_, at)| !calm.has_synced(*at));
        self.topic(topic).rights.retain(|_, right| calm.has_synced(right.changed_at));
        self.forget_unsynced_offsets(topic);
    }

    pub(crate) fn forget_unsynced_offsets(&mut self, topic: Topic) {
        let calm = self.calm;
        for (_, reader) in self.readers.iter_mut().filter(|((_, of), _)| *of == topic) {
            let unsynced = reader.committed.take_if(|(at, _)| !calm.has_synced(*at));
            self.excuses.extend(unsynced.map(|_| Excuse::NotYetCopied));
        }
    }

    /// Kafka has removed the offsets that were committed `until` this time, so nothing shows any more that their groups read those topics.
    /// Later ones may be gone at the other cluster, where an offset that was synced earlier, and has not changed since, expires first.
    pub(crate) fn expire_offsets(&mut self, until: Duration) {
        for reader in self.readers.values_mut() {
            if reader.committed.take().is_some_and(|(at, _)| at <= until) {
                reader.known_since = None;
                self.excuses.insert(Excuse::UncommittedWork);
            }
        }
    }

    /// A group is invisible until its first join or commit, so a move that has looked for the last time before cannot bring it.
    pub(crate) fn forget_unseen_offsets(&mut self, last_look: SystemTime) {
        for ((_, topic), reader) in &mut self.readers {
            let is_unseen = reader.known_since > Some(last_look);
            let unseen =
                reader.committed.take_if(|(_, site)| is_unseen && *site != self.topics[topic].consumers_at);
            self.excuses.extend(unseen.map(|_| Excuse::UncommittedWork));
        }
    }

    /// No move can bring a group that appears at the old side after it has last read the groups there, and that starts at the new one
    /// at once.
    pub(crate) fn excuse_unknown_groups(&mut self, last_read: SystemTime) {
        self.early_starts.retain(|(known_since, _)| *known_since <= Some(last_read));
    }

    /// A cluster loses its records of `only` one topic or of all, or a failover leaves it. No look can find the stray records that it
    /// has just accepted.
    pub(crate) fn forget_unseen_strays(&mut self, site: Site, only: Option<Topic>) {
        const LOOK_TIME: Duration = Duration::from_secs(4);
        let mut strays = self.records.iter().filter(|record| {
            record.is_optional() && record.log.site == site && record.fate == Fate::Acknowledged
        });
        let has_just_strayed = |record: &Written| {
            record.at + LOOK_TIME > self.now && only.is_none_or(|only| only == record.topic)
        };
        if strays.all(has_just_strayed) {
            self.strayed.retain(|flow| flow.source != site);
        }
    }

    /// No cluster and no daemon knows of any move, so applications begin at east again.
    pub(crate) fn forget_moves(&mut self) {
        self.excuses.extend((!self.moved.is_empty()).then_some(Excuse::ForgottenMove));
        for state in self.topics.values_mut() {
            (state.producers_at, state.consumers_at) = (Site::East, Site::East);
        }
        (self.moved, self.arrived_by, self.strayed) = Default::default();
    }

    /// A cluster that has lost its data can give a new producer the id of one that is still running. It then takes a batch for a retry of the
    /// other producer, and acknowledges it with the offset of a record that it still has.
    pub(super) fn excuse_if_taken_for_retry(&mut self, id: RecordId, offset: i64) {
        let (record, site) = (&self.records[id], self.records[id].log.site);
        let has_that_offset = |(other_id, other): (RecordId, &Written)| {
            other.offset == Some(offset)
                && other_id != id
                && !other.deleted_at.contains(&site)
                && !other.lost_at.contains(&site)
                && other.log == record.log
        };
        if self.damaged.contains(&site) && self.records.iter().enumerate().any(has_that_offset) {
            self.excuse(Excuse::UnrestartedClient, id);
        }
    }
}

/// A commit that the new cluster refuses may have succeeded at the old one.
pub(super) fn of_refused_commit(spans_failover: bool, is_split_off: bool) -> Option<Excuse> {
    spans_failover.then_some(Excuse::InterruptedTransaction).or(is_split_off.then_some(Excuse::SplitSites))
}

/// No jump can cover a burst that nobody has seen. The reverse must then say that it was too short for this partition.
pub(super) fn of_reused_offset(facts: &Facts, earlier: &Written) -> Option<Excuse> {
    let name = format!(" {}-{} (", earlier.log.name, earlier.log.partition);
    let names_it = |gap: &String| gap.contains(SHORT_JUMP) && (gap.contains(&name) || gap.ends_with(" more"));
    (!earlier.was_measurable && facts.notes.iter().any(names_it)).then_some(Excuse::EqualOffsets)
}

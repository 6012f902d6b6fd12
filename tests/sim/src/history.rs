//! What applications wrote and read, what flows said, and what of it contradicts.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::{PartitionLedger, RefusalPolicy, StateName};

use crate::bug::Bug;
use crate::cluster::{Partition, RecordId, Removed};
use crate::executor::Executor;
use crate::flow::Flow;
use crate::state_topic::{ledger_of, stored_state};

/// Where and how an application wrote a record.
#[derive(Clone, Debug)]
struct Written {
    cluster: String,
    place: TopicPartition,
    offset: i64,
}

/// Why a record is not where it was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Gone {
    /// Never acknowledged: only the leader that is gone had it.
    Unacknowledged,
    /// Acknowledged, and lost with an unclean leader election.
    Unclean,
    Retention,
    Compaction,
}

/// Offsets that a flow committed for a group.
#[derive(Clone, Debug)]
pub(crate) struct GroupCommit {
    pub(crate) group: String,
    pub(crate) place: TopicPartition,
    /// What the group committed at the source.
    pub(crate) source_offset: i64,
    pub(crate) target_offset: i64,
    /// The very record is known, not only the end of the copy.
    pub(crate) is_exact: bool,
}

/// The history of a run.
pub(crate) struct History {
    executor: Executor,
    next_id: Cell<RecordId>,
    written: RefCell<BTreeMap<RecordId, Written>>,
    gone: RefCell<BTreeMap<RecordId, Gone>>,
    /// Where the copy of each partition began. Records that retention had deleted before are no loss.
    pub(crate) first_offsets: RefCell<BTreeMap<TopicPartition, i64>>,
    /// Records with a timestamp that the target refuses.
    pub(crate) refusable: RefCell<BTreeSet<RecordId>>,
    /// Partitions in which repeats cannot be avoided, with how many records the flow said since that it may have written twice.
    repeats: RefCell<BTreeMap<TopicPartition, u64>>,
    /// Partitions with the clusters that lost acknowledged records of them.
    unclean: RefCell<BTreeSet<(TopicPartition, String)>>,
    /// By group: records that it has processed.
    processed: RefCell<BTreeMap<String, BTreeSet<RecordId>>>,
    violations: RefCell<Vec<String>>,
}

impl History {
    pub(crate) fn new(executor: &Executor) -> Self {
        Self {
            executor: executor.clone(),
            next_id: Cell::new(1),
            written: RefCell::default(),
            gone: RefCell::default(),
            first_offsets: RefCell::default(),
            refusable: RefCell::default(),
            repeats: RefCell::default(),
            unclean: RefCell::default(),
            processed: RefCell::default(),
            violations: RefCell::default(),
        }
    }

    pub(crate) fn violate(&self, text: String) {
        self.executor.note(|| format!("VIOLATION: {text}"));
        self.violations.borrow_mut().push(text);
    }

    pub(crate) fn violations(&self) -> Vec<String> {
        self.violations.borrow().clone()
    }

    pub(crate) fn new_id(&self) -> RecordId {
        self.next_id.replace(self.next_id.get() + 1)
    }

    /// An application wrote records, the first at an offset.
    pub(crate) fn write(&self, cluster: &str, place: &TopicPartition, offset: i64, ids: &[RecordId]) {
        let mut written = self.written.borrow_mut();
        for (offset, id) in (offset..).zip(ids) {
            written.insert(*id, Written { cluster: cluster.to_owned(), place: place.clone(), offset });
        }
    }

    /// Records are gone from a cluster.
    pub(crate) fn remove(&self, cluster: &str, place: &TopicPartition, removed: &Removed, why: Gone) {
        if why == Gone::Unclean {
            self.unclean.borrow_mut().insert((place.clone(), cluster.to_owned()));
        }
        let written = self.written.borrow();
        // Of a key that is compacted at either side a later record is there.
        let counts = |id: &&RecordId| {
            why == Gone::Compaction || written.get(id).is_some_and(|found| found.cluster == cluster)
        };
        let mut gone = self.gone.borrow_mut();
        for id in removed.ids.iter().filter(counts) {
            if why == Gone::Compaction {
                gone.insert(*id, why);
            }
            gone.entry(*id).or_insert(why);
        }
    }

    /// Only from now on a flow may say of a partition that records come twice.
    pub(crate) fn allow_repeats(&self, place: &TopicPartition) {
        self.repeats.borrow_mut().entry(place.clone()).or_default();
    }

    pub(crate) fn has_warned_of_repeats(&self) -> bool {
        self.repeats.borrow().values().any(|records| *records > 0)
    }

    fn reported_repeats(&self, place: &TopicPartition) -> u64 {
        self.repeats.borrow().get(place).copied().unwrap_or(0)
    }

    pub(crate) fn process(&self, group: &str, id: RecordId) {
        self.processed.borrow_mut().entry(group.to_owned()).or_default().insert(id);
    }

    pub(crate) fn is_unclean(&self, place: &TopicPartition) -> bool {
        self.unclean.borrow().iter().any(|(unclean, _)| unclean == place)
    }

    pub(crate) fn is_unclean_at(&self, place: &TopicPartition, cluster: &str) -> bool {
        self.unclean.borrow().contains(&(place.clone(), cluster.to_owned()))
    }

    /// Whether a ledger says that a record was not copied. Entries about a truncation of the source are about records that it no longer
    /// has, so they excuse none that took their offsets.
    fn is_in_ledger(&self, flow: &Flow, ledger: &PartitionLedger, id: RecordId) -> bool {
        let written = self.written.borrow();
        let Some(Written { place, offset, .. }) = written.get(&id) else { return false };
        let mut covering =
            ledger.losses().filter(|loss| (loss.first_offset..=loss.last_offset).contains(offset));
        covering.any(|loss| match loss.reason {
            StateName::RetentionGap | StateName::Skipped => true,
            StateName::Refused => {
                let needs_dead_letter = flow.policies.get().on_refused == RefusalPolicy::DeadLetter;
                // A record can take the offset of a refused one if the source lost that before the flow had passed it.
                (self.refusable.borrow().contains(&id) || self.is_unclean(place))
                    && (!needs_dead_letter
                        || flow.target.borrow().dead_letters.contains(&(place.clone(), *offset)))
            }
            _ => false,
        })
    }

    /// Whether a record was first written to a cluster.
    fn is_of(&self, id: RecordId, cluster: &str) -> bool {
        self.written.borrow().get(&id).is_some_and(|written| written.cluster == cluster)
    }

    /// Where a record was written, if it was first written to a cluster.
    pub(crate) fn offset_of(&self, id: RecordId, cluster: &str) -> Option<i64> {
        self.written
            .borrow()
            .get(&id)
            .filter(|written| written.cluster == cluster)
            .map(|written| written.offset)
    }

    /// The equation for each partition: every committed record of the source is at the target once and in order, or it is in the ledger
    /// that the target's state topic holds.
    pub(crate) fn check_copy(&self, flow: &Flow) {
        let (source, target) = (flow.source.borrow(), flow.target.borrow());
        let state = stored_state(&target);
        for (place, is_compacted) in &flow.places {
            let ledger = ledger_of(&state, &flow.id, place);
            let of_source = |partition: &Partition| -> Vec<(RecordId, i64)> {
                let records = partition.committed(0).map(|(offset, id, _)| (id, offset));
                records.filter(|(id, _)| self.is_of(*id, &flow.source_id)).collect()
            };
            let mut copied = Vec::from_iter(
                target.partition(place).uncommitted().filter(|(id, _)| self.is_of(*id, &flow.source_id)),
            );
            if *is_compacted && flow.late.borrow().get(place).is_some_and(|late| !late.is_empty()) {
                // A shifted partition is copied at least once after a crash.
                copied.sort_unstable();
                copied.dedup_by_key(|(id, _)| *id);
            }
            let at = format!("{} {}-{}", flow.id, place.topic, place.partition);
            self.check_order(&at, &copied, self.reported_repeats(place));
            let copied: BTreeSet<RecordId> = copied.into_iter().map(|(id, _)| id).collect();
            let aborted: BTreeSet<RecordId> = source.partition(place).aborted_ids().collect();
            if let Some(id) = copied.intersection(&aborted).next() {
                self.violate(format!("{at}: record {id} of an aborted transaction is at the target"));
            }
            // A target that loses acknowledged records and gets others in their place can look as if it had lost nothing.
            let is_unclean = self.is_unclean_at(place, &flow.target_id);
            let left = of_source(source.partition(place)).into_iter();
            for (id, offset) in left.filter(|(id, _)| !copied.contains(id)) {
                let is_compacted = self.gone.borrow().get(&id) == Some(&Gone::Compaction);
                let is_said = is_compacted || self.is_in_ledger(flow, &ledger, id);
                if !is_said && !is_unclean {
                    self.violate(format!("{at}: record {id} at source offset {offset} is lost"));
                    break;
                }
            }
            self.check_gone(flow, place, &ledger, &at, &copied);
        }
    }

    /// `copied`: records with their offsets at the target. No more may be doubled than were `reported`.
    fn check_order(&self, at: &str, copied: &[(RecordId, i64)], mut reported: u64) {
        let mut seen: BTreeMap<RecordId, i64> = BTreeMap::new();
        for (id, offset) in copied {
            if let Some(before) = seen.insert(*id, *offset) {
                if reported > 0 {
                    reported -= 1;
                    continue;
                }
                let text = format!("{at}: record {id} is doubled, at target offsets {before} and {offset}");
                return self.violate(text);
            }
            // Numbers grow with each record of a partition.
            if let Some((last, _)) = seen.last_key_value().filter(|(last, _)| *last > id) {
                return self
                    .violate(format!("{at}: record {id} at target offset {offset} comes behind {last}"));
            }
        }
    }

    /// What retention took before it was copied must be in the ledger.
    fn check_gone(
        &self,
        flow: &Flow,
        place: &TopicPartition,
        ledger: &PartitionLedger,
        at: &str,
        copied: &BTreeSet<RecordId>,
    ) {
        let (gone, written) = (self.gone.borrow(), self.written.borrow());
        let first_offset = self.first_offsets.borrow().get(place).copied().unwrap_or(0);
        for (id, why) in gone.iter().filter(|(_, why)| **why == Gone::Retention) {
            let is_here = written.get(id).is_some_and(|found| {
                found.place == *place && found.cluster == flow.source_id && found.offset >= first_offset
            });
            if is_here
                && !copied.contains(id)
                && !self.is_in_ledger(flow, ledger, *id)
                && !self.is_unclean(place)
            {
                self.violate(format!("{at}: record {id} is lost ({why:?}), and the flow did not say so"));
                return;
            }
        }
    }

    /// A record that counts at a cluster and was never processed by a group, with its offset.
    pub(crate) fn unprocessed(&self, group: &str, partition: &Partition) -> Option<(i64, RecordId)> {
        let processed = self.processed.borrow();
        let gone = self.gone.borrow();
        let is_new = |id: &RecordId| {
            !gone.contains_key(id) && processed.get(group).is_none_or(|processed| !processed.contains(id))
        };
        partition.committed(0).find(|(_, id, _)| is_new(id)).map(|(offset, id, _)| (offset, id))
    }
}

impl Flow {
    /// The flow warns that so many records may be written twice.
    pub(crate) fn report_repeats(&self, place: &TopicPartition, records: u64) {
        // A batch that a target accepted after a loss has too low an offset, so it is written again at its own.
        if self.keeps_offsets && self.history.is_unclean_at(place, &self.target_id) {
            self.history.allow_repeats(place);
        }
        if let Some(reported) = self.history.repeats.borrow_mut().get_mut(place)
            && !self.has(Bug::RepeatsInSilence)
        {
            *reported += records;
        }
    }

    /// Of what the flow copies the group skips no record at the target, and reads none again.
    pub(crate) fn check_group_commit(&self, commit: &GroupCommit) {
        let GroupCommit { group, place, source_offset, target_offset, is_exact } = commit;
        if self.history.is_unclean(place) {
            return;
        }
        let target = self.target.borrow();
        // Records in the order in which they were copied: the last before the offset, and the first behind it.
        let offset_of = |id: RecordId| self.history.offset_of(id, &self.source_id).map(|offset| (id, offset));
        let before = target.partition(place).before(*target_offset).find_map(|(_, id)| offset_of(id));
        let behind = target.partition(place).committed(*target_offset).find_map(|(_, id, _)| offset_of(id));
        let at = format!("{} {}-{}: {group} at {source_offset}", self.id, place.topic, place.partition);
        // A record that is there twice is not skipped while its second copy follows.
        let follows = |id: RecordId| {
            let mut rest = target.partition(place).committed(*target_offset);
            (self.keeps_offsets || self.history.reported_repeats(place) > 0)
                && rest.any(|(_, later, _)| later == id)
        };
        if let Some((id, _)) = before.filter(|(id, offset)| offset >= source_offset && !follows(*id)) {
            self.history.violate(format!("{at} is set to {target_offset}, which skips record {id}"));
        } else if let Some((id, _)) = behind.filter(|(_, offset)| *is_exact && offset < source_offset) {
            self.history.violate(format!("{at} is set back to {target_offset}, record {id} comes again"));
        }
    }

    /// What was committed last is right for what was copied since, too.
    pub(crate) fn check_last_commits(&self) {
        for commit in self.group_commits.borrow().values() {
            self.check_group_commit(&GroupCommit { is_exact: false, ..commit.clone() });
        }
    }
}

//! Where the clients of a pair of clusters work. A pair has one record, which both clusters store, and so do the other
//! clusters that get copies from them.
//!
//! An operation writes the record to the target of its flow, and the daemons carry it to the other cluster when that one
//! answers. A cluster can therefore hold an outdated record, and the higher generation wins.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use strait_replicator_core::copy::{Feed, Route};

use crate::move_times::MoveTimes;
use crate::operation::{Operation, OperationKind, OperationState, Options, Side, Step, Superseded};
use crate::topic_set::TopicSet;

/// The record of the active side. Unknown fields are ignored, so that a later version can add some.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveRecord {
    /// It is at least the start time of the operation, so the later decision wins even if its daemon never saw the earlier one.
    pub generation: i64,
    /// Counts the moves; 0 if none was counted.
    #[serde(default)]
    pub term: u64,
    /// The operation that has begun the term.
    #[serde(default)]
    pub(crate) term_begun_by: String,
    /// By alias: the ids that the clusters had when an operation last reached them.
    #[serde(default)]
    pub cluster_ids: BTreeMap<String, String>,
    /// The aliases of the flow whose operation wrote the record. The sides below refer to them.
    pub source: String,
    pub target: String,
    pub operation: String,
    pub operation_started_at_ms: i64,
    /// The side that accepts writes; `None` while producers are between the two.
    pub writes: Option<Side>,
    /// The side at which consumer groups read.
    pub groups: Side,
    pub since_ms: i64,
    /// Only if some topics have been where they are for longer than that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) move_times: Option<MoveTimes>,
    /// Topics that have moved to the target while the others are still at the source, by their names at the source.
    #[serde(default)]
    pub moved_topics: BTreeSet<String>,
    /// Topics that have returned to the source while the others are still at the target.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub returned_topics: BTreeSet<String>,
    /// It is known that the moves were to close the side that clients have left.
    #[serde(default)]
    pub denies_writes: bool,
    /// The start of the last move that has stopped the flow for the topics at its target, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) flow_stopped_at_ms: Option<i64>,
    /// When a failback has last stopped the opposite flow for all topics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) way_back_stopped_at_ms: Option<i64>,
    /// While an operation runs: the record of the opposite flow that it has replaced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) replaced: Option<Box<Self>>,
}

/// What a daemon knows about the record at one cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoredRecord {
    /// The cluster has not answered since the daemon started.
    Unread,
    /// The record is there, but cannot be parsed.
    Damaged,
    Absent,
    Present(Box<ActiveRecord>),
}

/// Why nobody can say where clients work.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnknownSide {
    #[error(
        "cluster {0} has not answered since this daemon started, so Strait cannot tell whether clients have failed over to that cluster"
    )]
    Unread(String),
    #[error("failed to parse the active-cluster record that is stored on cluster {0}")]
    Damaged(String),
    #[error("the stored failover operation of flow {0} cannot be parsed")]
    DamagedOperation(String),
}

/// What is known about a pair beside its record.
#[derive(Clone, Debug, Default)]
pub struct Remains {
    /// When the newest operation of the flow began that the target still has.
    pub stored_start_ms: Option<i64>,
    pub is_two_way: bool,
    pub is_flow_held: bool,
    /// The topics that the flow leaves out, because single ones have moved.
    pub excluded: Option<TopicSet>,
    /// The record's operation has stored one there, which a failback does just before it opens the source.
    pub has_switch_point_at_source: bool,
}

impl ActiveRecord {
    /// The name under which the state topic has it, unless it needs several parts.
    pub const RECORD: &str = "document/active#0";

    /// The record that describes an operation of the flow from `source` to `target`, and that replaces `before`.
    pub fn of(operation: &Operation, (source, target): (&str, &str), before: Option<&Self>) -> Self {
        let open = operation.open_side();
        let has_moved = match operation.kind.leaves() {
            Side::Source => open == Some(Side::Target),
            Side::Target => open != Some(Side::Source),
        };
        let at_target = if has_moved { operation.all_at_target() } else { operation.others_at_target() };
        let (writes, groups) = match at_target.is_open_ended() {
            _ if operation.moving().is_open_ended() => (open, operation.groups_side()),
            true => (Some(Side::Target), Side::Target),
            false => (Some(Side::Source), Side::Source),
        };
        let (moved_topics, returned_topics) = at_target.into_moved_and_returned();
        let changed = operation.steps.iter().rev().find(|begun| begun.step.opens().is_some());
        let replaced = before.and_then(|before| match before.source == source {
            true => before.replaced.clone().filter(|_| before.operation == operation.id),
            false => Some(Box::new(Self { replaced: None, ..before.clone() })),
        });
        let (mut term, mut term_begun_by, cluster_ids) = before
            .map(|before| (before.term, before.term_begun_by.clone(), before.cluster_ids.clone()))
            .unwrap_or_default();
        if term_begun_by != operation.id && operation.steps.iter().any(|begun| begun.step.is_final()) {
            (term, term_begun_by) = (term.saturating_add(1), operation.id.clone());
        }
        let has_stopped_flow =
            has_moved && operation.kind.leaves() == Side::Source && operation.has_finished(Step::PauseFlow);
        let stopped_before = before
            .filter(|before| before.source == source && before.is_away())
            .and_then(|before| before.flow_stopped_at_ms);
        let way_back_stopped_at_ms = match operation.kind {
            OperationKind::Failback if operation.others_at_target() == TopicSet::NONE => operation
                .steps
                .iter()
                .find(|begun| begun.step == Step::PauseReverse && begun.ended_at_ms.is_some())
                .map(|begun| begun.started_at_ms),
            _ => None,
        };
        let record = Self {
            way_back_stopped_at_ms: way_back_stopped_at_ms.or(before
                .filter(|before| before.source == source)
                .and_then(|before| before.way_back_stopped_at_ms)),
            flow_stopped_at_ms: has_stopped_flow.then_some(operation.started_at_ms).or(stopped_before),
            term,
            term_begun_by,
            cluster_ids,
            generation: before
                .map_or(0, |before| before.generation.saturating_add(1))
                .max(operation.started_at_ms),
            source: source.to_owned(),
            target: target.to_owned(),
            operation: operation.id.clone(),
            operation_started_at_ms: operation.started_at_ms,
            writes,
            groups,
            since_ms: changed.map_or(0, |begun| begun.started_at_ms),
            move_times: None,
            moved_topics,
            returned_topics,
            denies_writes: operation.options.deny_writes
                && (operation.others_at_target() == TopicSet::NONE
                    || before.is_none_or(|before| before.denies_writes)),
            replaced: replaced.clone().filter(|_| !operation.state.has_ended()),
        };
        // After a clean abort, the earlier move stands, and may still need its reverse or failback.
        let is_undone = operation.state == OperationState::Aborted
            && operation.steps.iter().all(|begun| !begun.is_incomplete);
        if let Some(earlier) = replaced.filter(|earlier| is_undone && earlier.places() == record.places()) {
            return Self {
                generation: record.generation,
                operation_started_at_ms: operation.started_at_ms,
                ..*earlier
            };
        }
        // A stay can begin without a step that opens a side. Clients may be at the target of a failover without ever having moved,
        // because it replaces a promote of the opposite flow, and single topics may fail over to the side that has the others.
        let is_at_target = operation.kind == OperationKind::Failover && record.writes == Some(Side::Target);
        let begins_stay = is_at_target && before.is_none_or(|before| before.since_ms == 0)
            || before.is_some_and(|before| before.source != source && !before.moved_topics.is_empty());
        let record = match before {
            _ if changed.is_none() && begins_stay => Self { since_ms: operation.started_at_ms, ..record },
            Some(before) if changed.is_none() || before.places() == record.places() => {
                Self { since_ms: before.since_ms, ..record }
            }
            _ => record,
        };
        Self { move_times: MoveTimes::after(before, &record), ..record }
    }

    /// When the producers of a topic last changed sides, or those of the whole flow if no topic is named.
    pub(crate) fn moved_at_ms(&self, topic: Option<&str>) -> i64 {
        self.move_times.as_ref().map_or(self.since_ms, |times| times.of(topic))
    }

    fn places(&self) -> (Option<&str>, BTreeSet<String>) {
        (self.writes_at(), self.single_topics())
    }

    /// If all clients have returned to the source: the record of a move of the opposite flow that took them to the same cluster.
    pub fn as_of_opposite_flow(&self) -> Option<Self> {
        self.has_all_at(&self.source).then(|| self.mirrored(TopicSet::ALL))
    }

    /// The same record as the opposite flow would have written it. `at_source` has the topics at this record's source, by the names that
    /// they have at its target.
    pub fn mirrored(&self, at_source: TopicSet) -> Self {
        let (moved_topics, returned_topics) = at_source.into_moved_and_returned();
        Self {
            source: self.target.clone(),
            target: self.source.clone(),
            writes: self.writes.map(Side::other),
            groups: self.groups.other(),
            moved_topics,
            returned_topics,
            way_back_stopped_at_ms: None,
            move_times: None,
            ..self.clone()
        }
    }

    /// The topics that are not at the same side as the others.
    pub fn single_topics(&self) -> BTreeSet<String> {
        &self.moved_topics | &self.returned_topics
    }

    pub fn is_split(&self) -> bool {
        !self.moved_topics.is_empty() || !self.returned_topics.is_empty()
    }

    /// Whether the producers of every topic work at this cluster.
    pub fn has_all_at(&self, cluster: &str) -> bool {
        self.writes_at() == Some(cluster) && !self.is_split()
    }

    /// The topics whose clients have moved to the target and have not returned.
    pub fn at_target(&self) -> TopicSet {
        match self.writes == Some(Side::Target) || !self.returned_topics.is_empty() {
            true => TopicSet::all_but(self.returned_topics.clone()),
            false => TopicSet::only(self.moved_topics.clone()),
        }
    }

    /// Where the producers and the consumers of a topic work.
    pub fn sides_of(&self, topic: &str) -> (Option<Side>, Side) {
        match (self.moved_topics.contains(topic), self.returned_topics.contains(topic)) {
            (true, _) => (Some(Side::Target), Side::Target),
            (_, true) => (Some(Side::Source), Side::Source),
            _ => (self.writes, self.groups),
        }
    }

    /// The same at this moment, or for the whole flow if no topic is named. The record has only where topics are between operations, while
    /// producers and consumers move at different steps of the `running` one.
    pub fn sides_now(&self, topic: Option<&str>, running: Option<&Operation>) -> (Option<Side>, Side) {
        // The last record of a reverse can be in the terms of the opposite flow, and is stored before that reverse has ended.
        let running =
            running.filter(|operation| operation.id == self.operation && operation.flow == self.flow());
        let (writes, groups) = match (topic, running) {
            (Some(topic), Some(operation)) => operation.sides_of(topic),
            (Some(topic), None) => self.sides_of(topic),
            (None, _) => (self.writes, self.groups),
        };
        let is_closed = |side: Side, operation: &Operation| {
            let moving = operation.moving();
            topic.map_or(moving.is_open_ended(), |topic| moving.contains(topic))
                && operation.is_yet_to_open(side)
        };
        (writes.filter(|side| running.is_none_or(|operation| !is_closed(*side, operation))), groups)
    }

    /// Whether both records say the same, whatever their generations.
    pub fn agrees_with(&self, other: &Self) -> bool {
        *self == Self { generation: self.generation, ..other.clone() }
    }

    /// The id of the flow whose operation wrote the record.
    pub fn flow(&self) -> String {
        format!("{}--{}", self.source, self.target)
    }

    pub fn cluster(&self, side: Side) -> &str {
        match side {
            Side::Source => &self.source,
            Side::Target => &self.target,
        }
    }

    /// The alias of the cluster that accepts writes.
    pub fn writes_at(&self) -> Option<&str> {
        self.writes.map(|side| self.cluster(side))
    }

    /// Whether the clients of any topic work at the target.
    pub fn is_away(&self) -> bool {
        self.writes == Some(Side::Target) || !self.moved_topics.is_empty()
    }

    /// The reverse flow of this pair, if it is to bring the records of a feed to the cluster that clients have left. In a ring, the `route`
    /// of another flow would bring them too, but a failback depends on the reverse flow.
    pub fn way_back_of(&self, feed: &Feed, route: &Route) -> Option<String> {
        let ids = [&self.source, &self.target].map(|alias| self.cluster_ids.get(alias));
        let is_detour = ids == [Some(&route.target_cluster_id), Some(&feed.origin_cluster_id)]
            && route.source_cluster_id != feed.origin_cluster_id;
        let has_moved =
            feed.of.topic == feed.of.remote_topic && self.sides_of(&feed.of.topic).0 != Some(Side::Source);
        (is_detour && has_moved).then(|| format!("{}--{}", self.target, self.source))
    }

    /// Lets a failover begin where this record has left the clients.
    pub fn hand_over(&self, failover: &mut Operation) {
        let is_own = self.flow() == failover.flow;
        let side = |side: Side| if is_own { side } else { side.other() };
        let (writes, groups) = match self.returned_topics.first().filter(|_| is_own) {
            Some(topic) => self.sides_of(topic),
            None if !is_own && !failover.topics.is_empty() => (Some(Side::Source), Side::Source),
            None => (self.writes.map(side), side(self.groups)),
        };
        failover.supersedes = Some(Superseded { id: self.operation.clone(), writes, groups });
        if is_own {
            let copied = std::mem::take(&mut failover.already_moved);
            failover.begin_with(&self.at_target(), &copied);
        }
    }

    /// Takes an operation forward to the step that opens its destination, if this record says that it has been there. The cluster that
    /// stores the operation has then lost its last versions, and an abort would open a second cluster. Returns how many steps it passes.
    pub fn restore_progress(&self, operation: &mut Operation, now_ms: i64) -> usize {
        if self.term_begun_by != operation.id
            || operation.state.has_ended()
            || operation.steps.iter().any(|begun| begun.step.is_final())
        {
            return 0;
        }
        operation.pass_lost_steps(now_ms)
    }

    /// The planned move that this record describes, if the target has lost it before it had ended. Nothing else would open a
    /// side again, or let the flow copy after a failback. It is aborted unless it may have opened its destination.
    pub fn lost_move(&self, pair: Remains, now_ms: i64) -> Option<Operation> {
        let options = Options { deny_writes: self.denies_writes, ..Options::default() };
        let mut lost = [OperationKind::Promote, OperationKind::Failback]
            .into_iter()
            .map(|kind| Operation::new(&self.flow(), kind, options, self.operation_started_at_ms))
            .find(|one| one.id == self.operation && pair.stored_start_ms < Some(one.started_at_ms))?;
        if lost.kind == OperationKind::Promote {
            (lost.already_moved, lost.reverse_ran) = (self.moved_topics.clone(), pair.is_two_way);
            lost.add_lost_step(Step::PauseReverse, pair.is_two_way, self.since_ms);
            lost.add_lost_step(Step::CloseSource, true, self.since_ms);
        } else {
            (lost.flow_ran, lost.reverse_ran) = (false, true);
            let may_have_opened = self.term_begun_by == lost.id || pair.has_switch_point_at_source;
            let at_target = self.at_target();
            let excluded = pair.excluded.or((pair.is_flow_held && self.is_split()).then_some(TopicSet::ALL));
            let returned = excluded.map(|excluded| excluded.without(&at_target));
            let returned =
                returned.filter(|topics| *topics != TopicSet::NONE && self.term_begun_by == lost.id);
            if let Some(returned) = returned {
                lost.set_returning(&returned, &at_target);
                // The record does not say whether the groups of single topics have moved, and their old offsets may be outdated.
                lost.add_lost_step(Step::SyncGroupsBack, true, now_ms);
                lost.pass_lost_steps(now_ms);
                return Some(lost);
            }
            if may_have_opened && pair.is_flow_held && !self.is_split() {
                if self.groups == Side::Source {
                    // The offsets that the target has now may be those of any earlier time.
                    lost.add_lost_step(Step::SyncGroupsBack, true, now_ms);
                }
                lost.pass_lost_steps(now_ms);
                return Some(lost);
            }
            lost.already_returned = Some(self.returned_topics.clone()).filter(|topics| !topics.is_empty());
            lost.add_lost_step(Step::CloseTarget, true, self.since_ms);
        }
        lost.abort(format!("{} has lost the operation", self.target), now_ms).ok()?;
        self.writes.is_none().then_some(lost)
    }

    /// Whether a later operation has taken the place of this one.
    pub fn supersedes(&self, operation: &Operation) -> bool {
        self.operation_started_at_ms > operation.started_at_ms
    }

    /// Picks the record that counts for the flow from `source` to `target`. `None` means that no operation ever moved clients.
    ///
    /// A failover needs nothing from the source. So while the target is unread, the source's word counts only if it points
    /// away from the source, or if the source is where the last operation was stored.
    pub fn resolve(
        (source, at_source): (&str, StoredRecord),
        (target, at_target): (&str, StoredRecord),
        known_otherwise: Option<Self>,
    ) -> Result<Option<Self>, UnknownSide> {
        let (mut newest, mut unread) = (known_otherwise, Vec::new());
        for (alias, stored) in [(source, at_source), (target, at_target)] {
            match stored {
                StoredRecord::Damaged => return Err(UnknownSide::Damaged(alias.to_owned())),
                StoredRecord::Unread => unread.push(alias),
                StoredRecord::Absent => {}
                StoredRecord::Present(record) => {
                    newest = newest.into_iter().chain([*record]).max_by_key(|record| record.generation);
                }
            }
        }
        let deciding = newest.as_ref().map_or(target, |record| &record.target);
        let points_there = newest.as_ref().is_some_and(|record| record.writes == Some(Side::Target));
        match unread.contains(&deciding) && !points_there {
            true => Err(UnknownSide::Unread(deciding.to_owned())),
            false => Ok(newest),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::{Next, Superseded};

    const ENDS: (&str, &str) = ("east", "west");

    /// An operation that has finished every step before `until`.
    fn advanced(mut operation: Operation, until: Option<Step>) -> Operation {
        while let Next::Do(step) = operation.next()
            && Some(step) != until
        {
            operation.begin(step, operation.started_at_ms);
            operation.finish(String::new(), true, operation.started_at_ms);
        }
        operation
    }

    fn begun(kind: OperationKind, at_ms: i64) -> Operation {
        Operation::new("east--west", kind, Options::default(), at_ms)
    }

    fn stored(kind: OperationKind, at_ms: i64, ends: (&str, &str)) -> StoredRecord {
        StoredRecord::Present(Box::new(ActiveRecord::of(&advanced(begun(kind, at_ms), None), ends, None)))
    }

    #[test]
    fn a_failover_dates_the_stay_of_clients_that_have_never_moved() {
        let mut failover = begun(OperationKind::Failover, 7);
        let promote =
            Superseded { id: "promote".to_owned(), writes: Some(Side::Target), groups: Side::Target };
        failover.supersedes = Some(promote);
        let first = ActiveRecord::of(&failover, ENDS, None);
        let last = ActiveRecord::of(&advanced(failover, None), ENDS, Some(&first));
        assert_eq!((first.since_ms, last.since_ms), (7, 7));
    }

    #[test]
    fn the_source_is_never_assumed_while_the_target_may_have_taken_over() {
        use StoredRecord::{Absent, Damaged, Unread};
        let (moved, returned) =
            (|| stored(OperationKind::Failover, 1, ENDS), || stored(OperationKind::Failback, 2, ENDS));
        let target_lost = || stored(OperationKind::Failover, 3, ("west", "east"));
        for (at_east, at_west, expected) in [
            (Absent, Absent, "never moved"),
            (Unread, Absent, "never moved"),
            (Absent, Unread, "unknown"),
            (Unread, Unread, "unknown"),
            (Unread, moved(), "west"),
            (Absent, moved(), "west"),
            (moved(), Unread, "west"),
            (moved(), returned(), "east"),
            (returned(), moved(), "east"),
            (returned(), Unread, "unknown"),
            (target_lost(), Unread, "east"),
            (target_lost(), moved(), "east"),
            (Absent, Damaged, "unknown"),
            (Damaged, moved(), "unknown"),
        ] {
            let case = format!("{at_east:?} and {at_west:?}");
            let found = match ActiveRecord::resolve(("east", at_east), ("west", at_west), None) {
                Err(_) => "unknown".to_owned(),
                Ok(None) => "never moved".to_owned(),
                Ok(Some(record)) => record.writes_at().unwrap_or("neither").to_owned(),
            };
            assert_eq!(found, expected, "{case}");
        }
    }

    #[test]
    fn a_failback_leaves_clients_where_a_move_of_the_opposite_flow_would() {
        let record = |kind, ends| ActiveRecord::of(&advanced(begun(kind, 1), None), ends, None);
        let promoted = record(OperationKind::Promote, ENDS);
        let returned = record(OperationKind::Failback, ("west", "east")).as_of_opposite_flow();
        let sides = |record: &ActiveRecord| (record.flow(), record.sides_of("orders"), record.at_target());
        assert_eq!(returned.as_ref().map(sides), Some(sides(&promoted)));
        assert_eq!(promoted.as_of_opposite_flow(), None);
    }

    #[test]
    fn an_aborted_move_in_the_other_direction_leaves_the_earlier_one_standing() {
        let failed_over = ActiveRecord::of(&advanced(begun(OperationKind::Failover, 1), None), ENDS, None);
        let (mut promote, back) =
            (advanced(begun(OperationKind::Promote, 5), Some(Step::Drain)), ("west", "east"));
        let running = ActiveRecord::of(&promote, back, Some(&failed_over));
        assert_eq!(running.writes_at(), None);
        promote.abort(String::new(), 6).expect("nothing was opened");
        while let Next::Undo(_, place) = promote.next() {
            promote.undone(place, 7);
        }
        let aborted = ActiveRecord::of(&promote, back, Some(&running));
        assert!(
            aborted.agrees_with(&ActiveRecord { operation_started_at_ms: 5, ..failed_over }),
            "{aborted:?}"
        );
        assert!(aborted.generation > running.generation);
        assert!(ActiveRecord::of(&promote, back, Some(&aborted)).agrees_with(&aborted));
    }

    #[test]
    fn some_topics_move_while_the_others_stay() {
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<BTreeSet<_>>();
        let (source, target) = (Some(Side::Source), Some(Side::Target));
        for (kind, topics, until, writes, moved) in [
            (OperationKind::Promote, &["b"][..], Some(Step::OpenTarget), source, &["a"][..]),
            (OperationKind::Promote, &["b"], None, source, &["a", "b"]),
            (OperationKind::Promote, &[], Some(Step::OpenTarget), None, &["a"]),
            (OperationKind::Promote, &[], None, target, &[]),
            (OperationKind::Reverse, &["b"], None, source, &["a", "b"]),
            (OperationKind::Failback, &["b"], Some(Step::OpenSource), source, &["a", "b"]),
            (OperationKind::Failback, &["b"], None, source, &["a"]),
        ] {
            let operation =
                Operation { topics: names(topics), already_moved: names(&["a"]), ..begun(kind, 1) };
            let record = ActiveRecord::of(&advanced(operation, until), ENDS, None);
            assert_eq!(
                (record.writes, record.moved_topics),
                (writes, names(moved)),
                "{kind:?} {topics:?} {until:?}"
            );
        }
    }

    #[test]
    fn a_generation_grows_even_if_the_clock_does_not() {
        let first = ActiveRecord::of(&begun(OperationKind::Promote, 500), ENDS, None);
        let second = ActiveRecord::of(&begun(OperationKind::Promote, 7), ENDS, Some(&first));
        assert_eq!((first.generation, second.generation), (500, 501));
    }

    #[test]
    fn a_record_of_a_later_version_is_read() {
        let record = ActiveRecord::of(&begun(OperationKind::Promote, 1), ENDS, None);
        let mut later = serde_json::to_value(&record).expect("JSON");
        later["region"] = "north".into();
        assert_eq!(serde_json::from_value::<ActiveRecord>(later).expect("a record"), record);
    }

    #[test]
    fn a_third_cluster_can_tell_of_a_failover_but_not_that_none_has_followed() {
        for (kind, is_known) in [(OperationKind::Failover, true), (OperationKind::Failback, false)] {
            let record = ActiveRecord::of(&advanced(begun(kind, 1), None), ENDS, None);
            let found = ActiveRecord::resolve(
                ("east", StoredRecord::Unread),
                ("west", StoredRecord::Unread),
                Some(record.clone()),
            );
            assert_eq!(found.ok().flatten(), is_known.then_some(record));
        }
    }

    #[test]
    fn each_move_begins_one_term() {
        let mut record = None;
        for (kind, at_ms, until, term) in [
            (OperationKind::Failover, 1, Some(Step::OpenTarget), 0),
            (OperationKind::Failover, 1, None, 1),
            (OperationKind::Reverse, 2, None, 1),
            (OperationKind::Failback, 3, Some(Step::RunFlow), 2),
            (OperationKind::Failback, 3, None, 2),
        ] {
            let next = ActiveRecord::of(&advanced(begun(kind, at_ms), until), ENDS, record.as_ref());
            assert_eq!(record.insert(next).term, term, "{kind:?} until {until:?}");
        }
    }

    #[test]
    fn some_topics_return_while_the_others_stay() {
        let (source, target) = (Some(Side::Source), Some(Side::Target));
        // `a` has returned before.
        for (kind, topic, until, expected) in [
            (OperationKind::Failback, Some("b"), Some(Step::OpenSource), [source, target, target]),
            (OperationKind::Failback, Some("b"), None, [source, source, target]),
            (OperationKind::Failback, None, Some(Step::OpenSource), [source, None, None]),
            (OperationKind::Failback, None, None, [source, source, source]),
            (OperationKind::Reverse, None, None, [source, target, target]),
            (OperationKind::Promote, None, Some(Step::OpenTarget), [source, target, target]),
            (OperationKind::Failover, None, None, [target, target, target]),
        ] {
            let mut operation =
                Operation { topics: topic.into_iter().map(str::to_owned).collect(), ..begun(kind, 1) };
            operation.begin_with(&TopicSet::all_but(["a".to_owned()].into()), []);
            let record = ActiveRecord::of(&advanced(operation, until), ENDS, None);
            assert_eq!(
                ["a", "b", "new"].map(|topic| record.sides_of(topic).0),
                expected,
                "{kind:?} of {topic:?} until {until:?}"
            );
        }
    }

    #[test]
    fn a_mirrored_record_names_the_same_clusters() {
        let failover =
            Operation { topics: ["east.a".to_owned()].into(), ..begun(OperationKind::Failover, 1) };
        let record = ActiveRecord::of(&advanced(failover, None), ("west", "east"), None);
        let mirrored = record.mirrored(TopicSet::all_but(["a".to_owned()].into()));
        assert_eq!((mirrored.flow().as_str(), mirrored.term), ("east--west", 1));
        for (topic, cluster) in [("a", "east"), ("b", "west")] {
            for (record, name) in [(&record, format!("east.{topic}")), (&mirrored, topic.to_owned())] {
                let (writes, groups) = record.sides_of(&name);
                assert_eq!(
                    (writes.map(|side| record.cluster(side)), record.cluster(groups)),
                    (Some(cluster), cluster)
                );
            }
        }
    }

    #[test]
    fn producers_and_consumers_follow_the_steps_of_a_running_move() {
        let (source, target) = (Side::Source, Side::Target);
        for (until, expected) in [
            (Step::CloseSource, (Some(source), source)),
            (Step::Drain, (None, source)),
            (Step::SyncGroups, (Some(target), source)),
            (Step::AwaitGroups, (Some(target), target)),
        ] {
            let promote = Operation { topics: ["a".to_owned()].into(), ..begun(OperationKind::Promote, 1) };
            let promote = advanced(promote, Some(until));
            let record = ActiveRecord::of(&promote, ENDS, None);
            assert_eq!(record.sides_now(Some("a"), Some(&promote)), expected, "{until:?}");
            for staying in [Some("b"), None] {
                assert_eq!(record.sides_now(staying, Some(&promote)), (Some(source), source), "{until:?}");
            }
        }
    }

    #[test]
    fn a_mirrored_record_is_not_read_in_the_terms_of_its_operation() {
        let reverse = Operation { topics: ["a".to_owned()].into(), ..begun(OperationKind::Reverse, 1) };
        let record = ActiveRecord::of(&advanced(reverse.clone(), None), ENDS, None);
        let mirrored = record.mirrored(TopicSet::all_but(["a".to_owned()].into()));
        for (topic, cluster) in [("a", "west"), ("b", "east")] {
            let (writes, groups) = mirrored.sides_now(Some(topic), Some(&reverse));
            assert_eq!((writes, mirrored.cluster(groups)), (Some(groups), cluster), "{topic}");
        }
    }

    #[test]
    fn an_operation_that_has_opened_its_destination_is_never_repeated_from_an_earlier_step() {
        let at = |step| advanced(begun(OperationKind::Promote, 1), Some(step));
        for (recorded, stored, passed, can_abort) in [
            (Step::Drain, Step::CloseSource, 0, true),
            (Step::SyncGroups, Step::CloseSource, 3, false),
            (Step::SyncGroups, Step::OpenTarget, 0, false),
            (Step::Compare, Step::SyncGroups, 0, false),
        ] {
            let (record, mut operation) = (ActiveRecord::of(&at(recorded), ENDS, None), at(stored));
            assert_eq!(record.restore_progress(&mut operation, 2), passed, "{recorded:?} and {stored:?}");
            assert_eq!(operation.can_abort().is_ok(), can_abort, "{recorded:?} and {stored:?}");
        }
    }

    #[test]
    fn a_move_that_the_target_has_lost_is_aborted_or_continued() {
        use OperationKind::{Failback, Promote};
        let (opens_source, opens_target) = (Next::Undo(Step::OpenSource, 1), Next::Undo(Step::OpenTarget, 0));
        // The step that the move had reached, the start of the operation that the target has kept, and whether the flow is held.
        for (kind, step, stored_start_ms, is_flow_held, next) in [
            (Promote, Step::Drain, None, false, Some(opens_source)),
            (Promote, Step::Drain, Some(1), false, Some(opens_source)),
            (Promote, Step::Drain, Some(5), false, None),
            (Promote, Step::SyncGroups, None, false, None),
            (Failback, Step::CatchUpBack, None, true, None),
            (Failback, Step::DrainBack, None, true, Some(opens_target)),
            (Failback, Step::SyncGroupsBack, None, true, Some(Next::Do(Step::OpenSource))),
            (Failback, Step::RunFlow, None, false, None),
        ] {
            let record = ActiveRecord::of(&advanced(begun(kind, 5), Some(step)), ENDS, None);
            let lost = record.lost_move(Remains { stored_start_ms, is_flow_held, ..Remains::default() }, 9);
            assert_eq!(lost.map(|lost| lost.next()), next, "{kind:?} at {step:?}");
        }
    }

    #[test]
    fn a_lost_failback_neither_reopens_the_target_nor_moves_groups_twice() {
        let pair = Remains { is_flow_held: true, has_switch_point_at_source: true, ..Remains::default() };
        for (step, groups) in [(Step::DrainBack, Side::Target), (Step::CompareBack, Side::Source)] {
            let record =
                ActiveRecord::of(&advanced(begun(OperationKind::Failback, 5), Some(step)), ENDS, None);
            let lost = record.lost_move(pair.clone(), 9).expect("a lost failback");
            assert_eq!((lost.next(), lost.groups_side()), (Next::Do(Step::OpenSource), groups), "{step:?}");
            assert!(lost.has_lost_result(Step::SettleUnsent));
        }
    }

    #[test]
    fn a_lost_failback_of_single_topics_is_continued_while_the_flow_leaves_them_out() {
        let names = |topics: &[&str]| BTreeSet::from_iter(topics.iter().map(ToString::to_string));
        let plain = begun(OperationKind::Failback, 5);
        for failback in [
            Operation { topics: names(&["a"]), already_moved: names(&["b"]), ..plain.clone() },
            Operation { topics: names(&["a"]), already_returned: Some(names(&["b"])), ..plain.clone() },
            Operation { topics: names(&["a"]), already_returned: Some(names(&[])), ..plain.clone() },
            Operation { already_returned: Some(names(&["b"])), ..plain },
        ] {
            let record = ActiveRecord::of(&advanced(failback.clone(), Some(Step::CompareBack)), ENDS, None);
            let lost = |excluded: TopicSet| {
                let is_flow_held = excluded == TopicSet::ALL;
                let excluded = (!is_flow_held).then_some(excluded);
                record.lost_move(Remains { excluded, is_flow_held, ..Remains::default() }, 9)
            };
            let continued = lost(failback.all_at_target()).expect("a lost failback");
            assert_eq!(continued.next(), Next::Do(Step::OpenSource));
            assert_eq!(
                (continued.moving(), continued.others_at_target()),
                (failback.moving(), failback.others_at_target())
            );
            assert!(lost(failback.others_at_target()).is_none());
        }
    }
}

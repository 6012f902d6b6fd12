//! Everything that the checker knows: what clients were told, what the clusters hold, and what Strait has said.

mod applications;
mod calm;
mod gateways;
mod logs;
mod status;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::{Duration, SystemTime};

use strait_client::Acl;

use self::applications::{Reader, Right, TopicFacts};
pub(super) use self::calm::Calm;
use self::calm::SYNC_TIME;
use self::gateways::GatewayFacts;
pub(crate) use self::gateways::{Arrival, Ending, Outage, Sent, Transaction};
pub(crate) use self::logs::{Entry, Fate, Log, LogId, RecordId, Written};
pub(crate) use self::status::Named;
use self::status::Status;
use super::schemas::SchemaFacts;
use super::{Circumstance, Excuse, Failure, Symptom};
use crate::history::Move;
use crate::history::{Authorizer, Group, Pair, Setup, Site, Topic, User};

#[derive(Clone, Debug)]
pub(crate) struct Facts {
    /// With the settings that are in force now.
    pub(crate) setup: Setup,
    /// The time of the last look, since the history began.
    pub(crate) now: Duration,
    pub(crate) circumstances: BTreeSet<Circumstance>,
    /// Those that have been granted for anything.
    pub(crate) excuses: BTreeSet<Excuse>,
    pub(crate) calm: Calm,
    /// Like `calm`, but not ended by the trouble of `troubled_topics`.
    pub(crate) calm_elsewhere: Calm,
    pub(crate) troubled_topics: BTreeSet<Topic>,
    /// Like `calm`, but not ended by a pause or a stopped partition.
    pub(crate) reachable: Calm,
    /// When the last drill without clients began.
    pub(crate) rehearsed_at: Option<Duration>,

    pub(crate) records: Vec<Written>,
    pub(crate) schemas: SchemaFacts,
    pub(crate) gateways: GatewayFacts,
    /// Counts the moves and the damage, after each of which offsets say nothing about the order of records.
    pub(crate) stay: u32,
    pub(crate) topics: BTreeMap<Topic, TopicFacts>,
    pub(crate) readers: BTreeMap<(Group, Topic), Reader>,
    /// For each cluster but east, the flow through which clients first came there.
    pub(crate) arrived_by: BTreeMap<Site, Pair>,
    /// The configured flows whose clients have ever moved.
    pub(crate) moved: BTreeSet<Pair>,
    /// The flows at whose source an application has written after they failed over.
    pub(crate) strayed: BTreeSet<Pair>,

    /// As last read. For a cluster that is down, that was just before it stopped.
    pub(crate) logs: BTreeMap<LogId, Log>,
    /// Every offset at which a log has ever had a record.
    seen: BTreeMap<LogId, BTreeSet<(i64, RecordId)>>,
    pub(crate) committed: BTreeMap<(Group, LogId), i64>,
    pub(crate) acls: BTreeMap<Site, Vec<Acl>>,

    pub(crate) status: Status,
    pub(crate) named: BTreeSet<Named>,
    /// For each entry of a ledger: its own time, and how many records had been written when it was first seen.
    pub(in crate::check) named_at: BTreeMap<Named, (i64, usize)>,
    /// The entries that were still waiting for a person when Strait last listed them.
    pub(crate) open: BTreeSet<Named>,
    /// What any daemon has listed as accepted, with its time. The others learn of that a moment later, unless a cluster loses it.
    pub(crate) accepted: BTreeSet<(Named, i64)>,
    /// The source logs for which a flow has a position, so that it can tell what is deleted there.
    pub(crate) followed: BTreeSet<LogId>,
    /// Where each log ended at the last look during which a cluster was refusing requests.
    pub(in crate::check) refused_until: BTreeMap<LogId, i64>,
    /// Since when each log has been wrong in each way, while nothing kept Strait from noticing.
    pub(in crate::check) wrong_since: BTreeMap<(LogId, Symptom), Duration>,
    /// The groups that a running move has sent on before their offsets, each with its `known_since` or `resumed_at`. The report decides whether
    /// the move could know of them.
    pub(crate) early_starts: Vec<(Option<SystemTime>, Failure)>,
    /// The clusters that have refused Strait's commits of offsets for longer than a step waits: for which topic, and until when.
    pub(crate) refused_commits: Vec<(Site, Option<Topic>, SystemTime)>,
    /// The notes and gaps of all reports.
    pub(crate) notes: BTreeSet<String>,
    /// The flows that have ever copied without a producer id.
    pub(crate) anonymous_flows: BTreeSet<Pair>,
    /// The flows for which the operator has given up equal offsets on Strait's advice.
    pub(crate) without_equal_offsets: BTreeSet<Pair>,
    /// The clusters that have lost data.
    pub(crate) damaged: BTreeSet<Site>,
    /// The clusters that have been replaced by one with a new id.
    pub(crate) rebuilt: BTreeSet<Site>,
    /// The clusters that have returned empty, with either id.
    pub(crate) wiped: BTreeSet<Site>,
    /// The clusters that may store the record of a move, because they have run beside a daemon since clients first moved.
    pub(crate) aware_of_moves: BTreeSet<Site>,
    /// The same at the time of each cluster's last snapshot.
    pub(crate) aware_in_snapshot: BTreeSet<Site>,
    /// All daemons have ended, and none has since run beside one of those clusters.
    pub(crate) have_daemons_forgotten_moves: bool,
    /// The clusters that have rightly caused a warning of a split brain without a planned stray write: after clients had left, a producer
    /// has aborted a transaction there, or one that outlasted a failover has written there.
    pub(crate) late_writes_at: BTreeSet<Site>,
    /// The remote topics whose retention somebody has shortened.
    pub(crate) short_kept: BTreeSet<(Site, Topic)>,
    pub(crate) has_warned_of_split_brain: bool,
    pub(crate) has_restarted_broker: bool,
    /// A failover came before any flow had seen one of the topics, whose offsets therefore could not jump.
    pub(crate) has_missed_topic: bool,
    /// The flows that select topics by a mistyped pattern, of which no answer has warned.
    pub(crate) mistyped: BTreeSet<Pair>,
    /// The source topics that the operator has taken out of a flow, because Strait refused a second path to their remote topic.
    pub(crate) refused_paths: BTreeSet<(Pair, String)>,
}

impl Facts {
    pub(crate) fn new(setup: &Setup) -> Self {
        use strum::VariantArray;
        let topic = TopicFacts {
            producers_at: Site::East,
            consumers_at: Site::East,
            visited: [Site::East].into(),
            is_closed: false,
            changed_at: None,
            deleted: None,
            failed_over_from: None,
            copied_at: None,
            reset_at: None,
            rights: BTreeMap::new(),
            rights_left_behind: BTreeMap::new(),
        };
        let flows = || setup.flows.iter();
        let circumstances = [
            (Circumstance::SameOffsets, flows().any(|flow| flow.keeps_offsets())),
            (Circumstance::Latest, flows().any(|flow| flow.starts_at_latest)),
            (Circumstance::TwoWay, flows().any(|flow| setup.is_two_way(flow.pair))),
            (Circumstance::Graph, setup.sites().len() > 2),
            (Circumstance::SeveralDaemons, setup.daemons > 1),
            (Circumstance::MissingCalls, setup.missing_calls.is_some()),
            (Circumstance::OpenByDefault, setup.authorizer == Authorizer::OpenByDefault),
            (Circumstance::Gateways, setup.gateways.is_some()),
        ];
        Self {
            setup: setup.clone(),
            now: Duration::ZERO,
            circumstances: circumstances
                .into_iter()
                .filter(|(_, holds)| *holds)
                .map(|(one, _)| one)
                .collect(),
            calm: Calm::default(),
            reachable: Calm::default(),
            rehearsed_at: None,
            calm_elsewhere: Calm::default(),
            troubled_topics: BTreeSet::new(),
            records: Vec::new(),
            schemas: SchemaFacts::default(),
            gateways: GatewayFacts::default(),
            stay: 0,
            topics: Topic::VARIANTS.iter().map(|name| (*name, topic.clone())).collect(),
            readers: BTreeMap::new(),
            arrived_by: BTreeMap::new(),
            moved: BTreeSet::new(),
            strayed: BTreeSet::new(),
            logs: BTreeMap::new(),
            seen: BTreeMap::new(),
            committed: BTreeMap::new(),
            acls: BTreeMap::new(),
            status: Status::default(),
            named: BTreeSet::new(),
            named_at: BTreeMap::new(),
            accepted: BTreeSet::new(),
            open: BTreeSet::new(),
            followed: BTreeSet::new(),
            refused_until: BTreeMap::new(),
            wrong_since: BTreeMap::new(),
            excuses: BTreeSet::new(),

            damaged: BTreeSet::new(),
            early_starts: Vec::new(),
            refused_commits: Vec::new(),
            notes: BTreeSet::new(),
            anonymous_flows: flows().filter(|flow| flow.is_anonymous()).map(|flow| flow.pair).collect(),
            without_equal_offsets: BTreeSet::new(),
            rebuilt: BTreeSet::new(),
            wiped: BTreeSet::new(),
            aware_of_moves: BTreeSet::new(),
            have_daemons_forgotten_moves: false,
            aware_in_snapshot: BTreeSet::new(),
            late_writes_at: BTreeSet::new(),
            short_kept: BTreeSet::new(),
            has_warned_of_split_brain: false,
            has_restarted_broker: false,
            has_missed_topic: false,
            mistyped: BTreeSet::new(),
            refused_paths: BTreeSet::new(),
        }
    }

    pub(crate) fn topic(&mut self, topic: Topic) -> &mut TopicFacts {
        self.topics.get_mut(&topic).expect("every topic has an entry")
    }

    pub(crate) fn has(&self, circumstance: Circumstance) -> bool {
        self.circumstances.contains(&circumstance)
    }

    pub(crate) fn disturb(&mut self) {
        self.calm.note(false, self.now);
        self.calm_elsewhere.note(false, self.now);
        self.wrong_since.clear();
    }

    /// A cluster is refusing requests, so a flow without a producer id adds a copy with each retry.
    pub(crate) fn note_refusing(&mut self) {
        let ends = self.logs.iter().filter_map(|(id, log)| Some((id.clone(), log.entries.last()?.offset)));
        self.refused_until.extend(ends);
    }

    /// Whether a request may have arrived late that has no producer id by which the target could refuse it.
    pub(in crate::check) fn has_unfenced_request(&self, flow: Pair) -> bool {
        self.has(Circumstance::LateRequest) && self.anonymous_flows.contains(&flow)
    }

    /// Takes in a loss or a difference that Strait lists. It cannot be about records that are written later.
    pub(crate) fn note_listed(&mut self, named: Named, at_ms: i64, is_open: bool) {
        if self.named_at.get(&named).is_none_or(|(earlier_ms, _)| *earlier_ms < at_ms) {
            self.named_at.insert(named.clone(), (at_ms, self.records.len()));
        }
        if !is_open {
            self.accepted.insert((named.clone(), at_ms));
        }
        match is_open && !self.accepted.contains(&(named.clone(), at_ms)) {
            true => self.open.insert(named.clone()),
            false => self.open.remove(&named),
        };
        self.named.insert(named);
        self.circumstances.insert(Circumstance::Loss);
    }

    /// Notes whether the daemons can ask all clusters for their ends.
    pub(crate) fn note_reachable(&mut self, is_reachable: bool) {
        let (now, stay) = (self.now, self.stay);
        self.reachable.note(is_reachable, now);
        if self.reachable.has_lasted(SYNC_TIME, now) {
            self.each_record(None, |record| {
                record.was_measurable |= record.stay == stay && record.at + SYNC_TIME <= now
            });
        }
    }

    pub(crate) fn set_right(
        &mut self,
        topic: Topic,
        user: User,
        operations: &'static [i8],
        changed_at: Duration,
    ) {
        let state = self.topic(topic);
        state.rights.insert(user, Right { operations, changed_at, is_invisible: false });
        state.rights_left_behind.remove(&(state.producers_at, user));
    }

    pub(crate) fn note_created(&mut self, topic: Topic, now: Duration) {
        let state = self.topic(topic);
        (state.changed_at, state.deleted) = (Some(now), None);
    }

    /// Applications delete the topic where they work. Its copies elsewhere stay what they are.
    pub(crate) fn delete_topic(&mut self, topic: Topic, now: Duration) {
        let state = self.topic(topic);
        let site = state.producers_at;
        (state.changed_at, state.deleted) = (None, Some((site, now)));
        self.note_lost(site, topic);
        self.each_record(Some(topic), |record| {
            record.is_deleted = true;
            record.not_expected_at.insert(site);
        });
        // Kafka deletes the offsets of groups with their topic.
        self.readers
            .iter_mut()
            .filter(|((_, of), _)| *of == topic)
            .for_each(|(_, reader)| reader.committed = None);
        self.stay += 1;
    }

    /// An operator has had these records produced again where applications work, so every copy must have them again.
    pub(crate) fn restore_topic(
        &mut self,
        topic: Topic,
        site: Site,
        restored: &BTreeSet<RecordId>,
        now: Duration,
    ) {
        self.note_created(topic, now);
        for id in restored {
            let record = &mut self.records[*id];
            (record.is_deleted, record.restored_at) = (false, Some(site));
            record.not_expected_at.remove(&site);
        }
    }

    /// A cluster may lose any of its records of this topic, so that their offsets can be used again.
    pub(crate) fn note_lost(&mut self, site: Site, topic: Topic) {
        self.each_record(Some(topic), |record| {
            record.destroyed_at.insert(site);
            record.lost_at.insert(site);
        });
        self.excuse_records(Excuse::GoneBeforeRead, |record| {
            record.topic == topic && record.log.site == site
        });
        self.followed.retain(|log| !log.is_of(topic));
    }

    /// Daemons learn of moves from the running clusters that store them, and pass them on to the others.
    pub(crate) fn spread_moves(&mut self, has_daemon: bool, running: &BTreeSet<Site>) {
        let is_unreadable = !self.aware_of_moves.is_empty() && self.aware_of_moves.is_disjoint(running);
        self.have_daemons_forgotten_moves = !has_daemon || self.have_daemons_forgotten_moves && is_unreadable;
        if !self.have_daemons_forgotten_moves && self.has(Circumstance::Move) {
            self.aware_of_moves.extend(running);
        }
    }

    /// The records that a log has below this offset are about to be deleted.
    pub(crate) fn note_deletion(&mut self, id: &LogId, until: i64) {
        let entries = self.logs.get(id).into_iter().flat_map(|log| &log.entries);
        for record in entries.filter(|entry| entry.offset < until).filter_map(|entry| entry.record) {
            self.records[record].deleted_at.insert(id.site);
        }
    }

    /// Copies can arrive, or be committed, between the last look at a log and its deletion up to `start`. One offset may be a marker.
    pub(crate) fn note_unseen_copies(&mut self, log: &LogId, start: i64) {
        let last_seen = self
            .seen
            .get(log)
            .and_then(|seen| seen.range(..(start, 0)).next_back())
            .map_or(-1, |(offset, _)| *offset);
        let (unseen, copied) =
            (usize::try_from(start - last_seen - 1).ok().filter(|offsets| *offsets > 1), self.ever_copied());
        let next = self.records.iter_mut().enumerate().filter(|(id, record)| {
            log.is_of(record.topic)
                && record.log.partition == log.partition
                && record.log.site != log.site
                && !record.is_private
                && !copied.contains(id)
        });
        next.take(unseen.unwrap_or(0)).for_each(|(_, record)| record.may_vanish = true);
    }

    /// A failover does not wait for consumers, and no move follows a commit that they make at the lost cluster afterwards.
    pub(crate) fn note_commit(&mut self, (group, topic): (Group, Topic), site: Site, at: Duration) {
        if self.topics[&topic].failed_over_from != Some(site) {
            self.readers.entry((group, topic)).or_default().committed = Some((at, site));
        }
    }

    /// No move can bring the offsets of a group to a cluster that refuses them until its `last_attempt`. A report has rightly named
    /// this group as failed.
    pub(crate) fn note_refused_group(&mut self, name: &str, site: Site, last_attempt: SystemTime) {
        for ((group, topic), reader) in &mut self.readers {
            let is_refused = self.refused_commits.iter().any(|(at, only, until)| {
                *at == site && only.is_none_or(|only| only == *topic) && *until >= last_attempt
            });
            if is_refused && group.to_string() == name {
                reader.committed.take_if(|(_, committed_at)| *committed_at != site);
                let words = [format!("{group} reads "), topic.to_string(), format!(" at {site} ")];
                self.early_starts
                    .retain(|(_, failure)| !words.iter().all(|word| failure.detail.contains(word)));
            }
        }
    }

    /// Notes what the producer was told about a record, and about its transaction if it has one.
    pub(crate) fn decide(&mut self, id: RecordId, offset: i64, fate: Fate) {
        self.excuse_if_taken_for_retry(id, offset);
        let record = &mut self.records[id];
        let site = record.log.site;
        let has_been_left = self.topics[&record.topic].producers_at != site;
        // A request that was retried across damage gets its offset in the new log.
        let is_retried = record.offset != Some(offset) && record.lost_at.contains(&site);
        if is_retried {
            record.stay = self.stay;
        }
        // Without an authorizer, nothing stops a producer that was already at work when the others failed over.
        // With one, a source that returns accepts its records until Strait has closed it.
        let is_late = record.offset.is_none()
            && record.stay < self.stay
            && has_been_left
            && self.circumstances.contains(&Circumstance::Failover);
        (record.offset, record.fate) = (Some(offset), fate);
        if fate == Fate::Acknowledged {
            self.seen.entry(record.log.clone()).or_default().insert((offset, id));
        }
        self.late_writes_at.extend(is_late.then_some(site));
        let has_strayed = is_retried && has_been_left && self.has(Circumstance::Move);
        if has_strayed || is_late && self.setup.authorizer == Authorizer::None {
            self.excuse(Excuse::UnstoppableWriter, id);
            self.circumstances.insert(Circumstance::StrayWrite);
        }
    }

    /// Replaces all logs of a cluster.
    pub(crate) fn set_logs(&mut self, site: Site, logs: BTreeMap<LogId, Log>) {
        for (id, log) in logs.iter().filter(|(id, log)| self.logs.get(id) != Some(log)) {
            let seen = self.seen.entry(id.clone()).or_default();
            for (offset, record) in log.entries.iter().filter_map(|entry| Some((entry.offset, entry.record?)))
            {
                if seen.insert((offset, record)) && self.records[record].log == *id {
                    self.records[record].offset.get_or_insert(offset);
                }
            }
        }
        self.logs.retain(|id, _| id.site != site);
        self.logs.extend(logs);
    }

    /// Changes the records that have been written to `topic`, or to any topic.
    pub(crate) fn each_record(&mut self, topic: Option<Topic>, change: impl FnMut(&mut Written)) {
        self.records
            .iter_mut()
            .filter(|record| topic.is_none_or(|topic| topic == record.topic))
            .for_each(change);
    }

    /// The operator wants the records that only the destination has to be produced again at the cluster that clients leave.
    pub(crate) fn ask_for_replay(&mut self, asked: Move) {
        let (home, copied) = (asked.destination(), self.ever_copied());
        for (id, record) in self.records.iter_mut().enumerate() {
            if record.log.site == home
                && !copied.contains(&id)
                && asked.only.is_none_or(|only| only == record.topic)
            {
                record.replayed_at =
                    Some(if asked.flow.source == home { asked.flow.target } else { asked.flow.source });
            }
        }
    }

    /// Whether the status of a flow lists every partition of its source topic.
    pub(crate) fn knows_all_partitions(&self, flow: Pair, topic: &str) -> bool {
        let listed = self.status.partitions.iter().filter(|(of, one)| *of == flow && one.topic == topic);
        let listed = BTreeSet::from_iter(listed.map(|(_, one)| one.partition));
        let mut logs = self.logs.keys().filter(|log| log.site == flow.source && log.name == topic);
        logs.all(|log| listed.contains(&log.partition))
    }

    /// The tombstones that the cleaner of a cluster has removed, unless it has done so because their key got a new value.
    pub(crate) fn cleaned_tombstones(&self, site: Site) -> BTreeSet<RecordId> {
        let logs = || self.logs.iter().filter(|(id, _)| id.site == site);
        let kept = BTreeSet::from_iter(logs().flat_map(|(_, log)| log.records()));
        let is_cleaned = |id: &RecordId| {
            let record = &self.records[*id];
            let is_newer = |other: &RecordId| {
                let other = &self.records[*other];
                other.topic == record.topic && other.key == record.key && other.age_rank() > record.age_rank()
            };
            record.is_tombstone
                && !kept.contains(id)
                && !record.destroyed_at.contains(&site)
                && !kept.iter().any(is_newer)
        };
        logs().flat_map(|(id, _)| self.ever_in(id)).filter(is_cleaned).collect()
    }

    pub(in crate::check) fn ever_at(
        &self,
        log: &LogId,
        offsets: RangeInclusive<i64>,
    ) -> impl Iterator<Item = RecordId> {
        let range = (*offsets.start(), 0)..=(*offsets.end().max(offsets.start()), RecordId::MAX);
        self.seen
            .get(log)
            .into_iter()
            .flat_map(move |seen| seen.range(range.clone()))
            .map(|(_, record)| *record)
    }

    /// The records that any log of a cluster has had.
    pub(crate) fn ever_at_site(&self, site: Site) -> BTreeSet<RecordId> {
        self.seen.keys().filter(|log| log.site == site).flat_map(|log| self.ever_in(log)).collect()
    }

    pub(crate) fn ever_in(&self, log: &LogId) -> impl Iterator<Item = RecordId> {
        self.ever_at(log, 0..=i64::MAX)
    }

    /// The records that a log has had at a lower offset than the first one at which it has them now, each with that offset.
    pub(in crate::check) fn remaining_repeats(
        &self,
        log: &LogId,
    ) -> impl Iterator<Item = (i64, RecordId)> + use<'_> {
        let entries = self.logs.get(log).into_iter().flat_map(|log| &log.entries).rev();
        let first = BTreeMap::from_iter(entries.filter_map(|entry| Some((entry.record?, entry.offset))));
        let ever = self.seen.get(log).into_iter().flatten();
        ever.filter(move |(offset, id)| first.get(id).is_some_and(|first| offset < first)).copied()
    }

    /// The records that have ever been at another cluster than the one that accepted them.
    pub(in crate::check) fn ever_copied(&self) -> BTreeSet<RecordId> {
        let copies = self
            .seen
            .keys()
            .flat_map(|log| self.ever_in(log).filter(|id| self.records[*id].log.site != log.site));
        copies.collect()
    }

    /// Says which record this is, for the message of a failure.
    pub(in crate::check) fn describe(&self, id: RecordId) -> String {
        let Written { log, offset, .. } = &self.records[id];
        format!(
            "record {id} (written to {log}{})",
            offset.map_or(String::new(), |offset| format!(", offset {offset}"))
        )
    }
}

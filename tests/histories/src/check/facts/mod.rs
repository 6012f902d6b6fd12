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
use super::{Circumstance, Failure, FlowStatus};
use crate::history::{Authorizer, Delivery, Group, Pair, Setup, Site, Topic, User};

#[derive(Clone, Debug)]
pub(crate) struct Facts {
    /// With the settings that are in force now.
    pub(crate) setup: Setup,
    /// The time of the last look, since the history began.
    pub(crate) now: Duration,
    pub(crate) circumstances: BTreeSet<Circumstance>,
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
    /// The offsets of which a report has said that groups continue after them. They must still be copied.
    pub(crate) passed_by_groups: BTreeSet<Named>,
    /// The groups that a running move has sent on before their offsets, each with its `known_since` or `resumed_at`. The report decides whether
    /// the move could know of them.
    pub(crate) early_starts: Vec<(Option<SystemTime>, Failure)>,
    /// The clusters that have refused Strait's commits of offsets for longer than a step waits: for which topic, and until when.
    pub(crate) refused_commits: Vec<(Site, Option<Topic>, SystemTime)>,
    /// The notes and gaps of all reports.
    pub(crate) notes: BTreeSet<String>,
    /// The clusters of two-way pairs about which a report has said that their lost records are not restored.
    unrestored: BTreeSet<Site>,
    /// The logs from which records were deleted before Strait had had time to look at them.
    pub(in crate::check) hastily_deleted: BTreeSet<LogId>,
    /// The targets to which Strait may copy a record twice, because it was told to or has said so.
    pub(crate) may_repeat_at: BTreeSet<Site>,
    /// The flows that have ever copied without a producer id.
    pub(crate) anonymous_flows: BTreeSet<Pair>,
    /// The flows for which the operator has given up equal offsets on Strait's advice.
    pub(crate) without_equal_offsets: BTreeSet<Pair>,
    /// For how many seconds each cluster has appended batches and then answered with an error.
    pub(crate) unacknowledged_seconds: BTreeMap<Site, u64>,
    /// The clusters that have lost data.
    pub(crate) damaged: BTreeSet<Site>,
    /// Those of them whose damage was not limited to one topic of the applications.
    pub(crate) wholly_damaged: BTreeSet<Site>,
    /// The clusters that have been replaced by one with a new id.
    pub(crate) rebuilt: BTreeSet<Site>,
    /// The flows whose clients have failed over to such a cluster.
    pub(crate) failovers_to_rebuilt: BTreeSet<Pair>,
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
            is_deselected: false,
            awaited_by: BTreeSet::new(),
            was_deleted: false,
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
            passed_by_groups: BTreeSet::new(),
            damaged: BTreeSet::new(),
            wholly_damaged: BTreeSet::new(),
            early_starts: Vec::new(),
            refused_commits: Vec::new(),
            notes: BTreeSet::new(),
            unrestored: BTreeSet::new(),
            hastily_deleted: BTreeSet::new(),
            may_repeat_at: flows()
                .filter(|flow| flow.delivery == Delivery::AtLeastOnce)
                .map(|flow| flow.pair.target)
                .collect(),
            anonymous_flows: flows().filter(|flow| flow.is_anonymous()).map(|flow| flow.pair).collect(),
            unacknowledged_seconds: BTreeMap::new(),
            without_equal_offsets: BTreeSet::new(),
            rebuilt: BTreeSet::new(),
            failovers_to_rebuilt: BTreeSet::new(),
            wiped: BTreeSet::new(),
            aware_of_moves: BTreeSet::new(),
            have_daemons_forgotten_moves: false,
            aware_in_snapshot: BTreeSet::new(),
            late_writes_at: BTreeSet::new(),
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

    pub(in crate::check) fn has_log(&self, site: Site, topic: Topic) -> bool {
        self.logs.keys().any(|log| log.site == site && log.is_of(topic))
    }

    pub(crate) fn disturb(&mut self) {
        self.calm.note(false, self.now);
        self.calm_elsewhere.note(false, self.now);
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

    /// Applications have deleted the topic, so nothing is promised about its records.
    pub(crate) fn forget_topic(&mut self, topic: Topic, now: Duration) {
        let state = self.topic(topic);
        (state.changed_at, state.deleted) = (None, Some((state.producers_at, now)));
        state.was_deleted = true;
        self.each_record(Some(topic), |record| (record.is_optional, record.may_repeat) = (true, true));
        // Kafka deletes the offsets of groups with their topic.
        self.readers
            .iter_mut()
            .filter(|((_, of), _)| *of == topic)
            .for_each(|(_, reader)| reader.committed = None);
        self.stay += 1;
    }

    /// Takes in the gaps and the other notes of a report of this flow.
    pub(crate) fn note_report(&mut self, flow: Pair, notes: impl IntoIterator<Item = String>) {
        for note in notes {
            if note.starts_with("Strait does not restore lost records between") {
                self.unrestored.insert(flow.source);
            }
            self.notes.insert(note);
        }
    }

    /// The clusters at which a report has said that the topic's records may expire early, after a cluster had refused requests.
    pub(crate) fn with_shorter_retention(&self, topic: Topic) -> BTreeSet<Site> {
        use strum::VariantArray;
        let is_named = |site: &&Site| {
            self.notes.iter().any(|note| {
                let topics = note.split_once("compare the configs of ").map_or("", |(_, topics)| topics);
                note.starts_with(&format!("{site} may delete records sooner"))
                    && topics.split(", ").any(|name| Topic::named(name) == Some(topic))
            })
        };
        Site::VARIANTS.iter().filter(is_named).filter(|_| self.has(Circumstance::Refusal)).copied().collect()
    }

    /// Groups arrive at a cluster of a two-way pair, which cannot give them the records of its own that it has lost for good.
    pub(crate) fn excuse_unrestored(&mut self, topic: Topic, site: Site) {
        if !self.unrestored.contains(&site) {
            return;
        }
        let lost = self.records.iter().enumerate().filter(|(id, record)| {
            let is_kept = self.logs.get(&record.log).is_some_and(|log| log.records().any(|kept| kept == *id));
            record.log.site == site && record.destroyed_at.contains(&site) && !is_kept
        });
        let lost = BTreeSet::from_iter(lost.map(|(id, _)| id));
        for (_, reader) in self.readers.iter_mut().filter(|((_, of), _)| *of == topic) {
            reader.may_miss.extend(&lost);
        }
    }

    /// Whether the flow still rests, and takes the topic for moved because its target has lost the topic's removal.
    pub(in crate::check) fn is_awaited(&self, topic: Topic, flow: Pair) -> bool {
        self.topics[&topic].awaited_by.contains(&flow) && self.status.of(flow).all(FlowStatus::is_resting)
    }

    /// A cluster loses its copy of a topic that was deleted, and keeps the offsets that were synced to it. Kafka has deleted those at
    /// the source, so no sync can correct them.
    pub(crate) fn excuse_orphaned_offsets(&mut self, topic: Topic, site: Site) {
        let synced = self.committed.keys().filter(|(_, log)| log.site == site && log.is_of(topic));
        for (group, _) in synced.filter(|_| self.topics[&topic].was_deleted) {
            if let Some(reader) = self.readers.get_mut(&(*group, topic)) {
                reader.may_skip |= reader.committed.is_none();
            }
        }
    }

    /// A damaged cluster may hold an outdated offset of a group that a report names as not moved, or as not rewound.
    pub(crate) fn excuse_named_groups(&mut self, gaps: &[String]) {
        let gaps = if self.has(Circumstance::Damage) { gaps } else { &[] };
        for ((group, topic), reader) in &mut self.readers {
            let mut named = gaps.iter().filter_map(|gap| gap.strip_prefix(&format!("group {group} ")));
            if named.clone().any(|gap| gap.starts_with("was not moved") && gap.contains(&format!("{topic}-")))
            {
                let logs = self.logs.iter().filter(|(id, _)| id.is_of(*topic));
                reader.may_miss.extend(logs.flat_map(|(_, log)| log.records()));
            }
            if named.any(|gap| gap.ends_with("Strait could not rewind it")) {
                let of_group =
                    self.committed.iter().filter(|((of, log), _)| of == group && log.is_of(*topic));
                reader.not_rewound.extend(of_group.filter_map(|((_, log), committed)| {
                    let end = self.logs.get(log)?.entries.last().map_or(0, |last| last.offset + 1);
                    Some((log.clone(), end..*committed))
                }));
            }
        }
    }

    /// Daemons learn of moves from the running clusters that store them, and pass them on to the others.
    pub(crate) fn spread_moves(&mut self, has_daemon: bool, running: &BTreeSet<Site>) {
        let is_unreadable = !self.aware_of_moves.is_empty() && self.aware_of_moves.is_disjoint(running);
        self.have_daemons_forgotten_moves = !has_daemon || self.have_daemons_forgotten_moves && is_unreadable;
        if !self.have_daemons_forgotten_moves && self.has(Circumstance::Move) {
            self.aware_of_moves.extend(running);
        }
    }

    /// No cluster and no daemon knows of any move, so applications begin at east again.
    pub(crate) fn forget_moves(&mut self) {
        for state in self.topics.values_mut() {
            (state.producers_at, state.consumers_at) = (Site::East, Site::East);
        }
        (self.moved, self.arrived_by, self.strayed) = Default::default();
    }

    /// The records that a cluster has of this topic are about to be deleted.
    pub(crate) fn note_deletion(&mut self, site: Site, topic: Topic) {
        let logs = self.logs.iter().filter(|(id, _)| id.site == site && id.is_of(topic));
        for (id, log) in logs {
            log.records().for_each(|record| _ = self.records[record].deleted_at.insert(site));
            if !log.records().all(|record| self.calm.has_synced(self.records[record].at)) {
                self.hastily_deleted.insert(id.clone());
            }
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

    /// A cluster loses its records of `only` one topic or of all, or a failover leaves it. No look can find the stray records that it
    /// has just accepted.
    pub(crate) fn forget_unseen_strays(&mut self, site: Site, only: Option<Topic>) {
        const LOOK_TIME: Duration = Duration::from_secs(4);
        let mut strays = self.records.iter().filter(|record| {
            record.is_optional && record.log.site == site && record.fate == Fate::Acknowledged
        });
        let has_just_strayed = |record: &Written| {
            record.at + LOOK_TIME > self.now && only.is_none_or(|only| only == record.topic)
        };
        if strays.all(has_just_strayed) {
            self.strayed.retain(|flow| flow.source != site);
        }
    }

    /// Kafka does not list a topic that Strait may not describe, so a move cannot know of one that was never copied to its destination.
    pub(crate) fn excuse_unseen_topic(&mut self, topic: Topic, destination: Site) {
        if !self.has_log(destination, topic) {
            self.each_record(Some(topic), |record| _ = record.not_expected_at.insert(destination));
        }
    }

    /// A failover does not wait for consumers, and no move follows a commit that they make at the lost cluster afterwards.
    pub(crate) fn note_commit(&mut self, (group, topic): (Group, Topic), site: Site, at: Duration) {
        if self.topics[&topic].failed_over_from != Some(site) {
            self.readers.entry((group, topic)).or_default().committed = Some((at, site));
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
            reader.committed.take_if(|(at, _)| !calm.has_synced(*at));
        }
    }

    /// Kafka has removed the offsets that were committed `until` this time, so nothing shows any more that their groups read those topics.
    /// Later ones may be gone at the other cluster, where an offset that was synced earlier, and has not changed since, expires first.
    pub(crate) fn expire_offsets(&mut self, until: Duration) {
        for reader in self.readers.values_mut() {
            if reader.committed.take().is_some_and(|(at, _)| at <= until) {
                reader.known_since = None;
            }
        }
    }

    /// A group is invisible until its first join or commit, so a move that has looked for the last time before cannot bring it.
    pub(crate) fn forget_unseen_offsets(&mut self, last_look: SystemTime) {
        for ((_, topic), reader) in &mut self.readers {
            let is_unseen = reader.known_since > Some(last_look);
            reader.committed.take_if(|(_, site)| is_unseen && *site != self.topics[topic].consumers_at);
        }
    }

    /// No move can bring a group that appears at the old side after it has last read the groups there, and that starts at the new one
    /// at once.
    pub(crate) fn excuse_unknown_groups(&mut self, last_read: SystemTime) {
        self.early_starts.retain(|(known_since, _)| *known_since <= Some(last_read));
    }

    /// No move can bring the offsets of a group to a cluster that refuses them until its `last_attempt`. A report has named this group as
    /// failed.
    pub(crate) fn excuse_refused_group(&mut self, name: &str, site: Site, last_attempt: SystemTime) {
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

    /// A cluster that has lost its data can give a new producer the id of one that is still running. It then takes a batch for a retry of the
    /// other producer, and acknowledges it with the offset of a record that it still has.
    fn is_taken_for_retry(&self, id: RecordId, offset: i64) -> bool {
        let record = &self.records[id];
        self.damaged.contains(&record.log.site)
            && self.records.iter().any(|other| {
                other.offset == Some(offset)
                    && !other.deleted_at.contains(&other.log.site)
                    && other.stay != record.stay
                    && !other.may_vanish
                    && other.log == record.log
            })
    }

    /// Notes what the producer was told about a record, and about its transaction if it has one.
    pub(crate) fn decide(&mut self, id: RecordId, offset: i64, fate: Fate) {
        let is_swallowed = self.is_taken_for_retry(id, offset);
        let record = &mut self.records[id];
        record.is_optional |= is_swallowed;
        // A request that was retried across damage gets its offset in the new log.
        if record.offset.is_none_or(|earlier| earlier != offset)
            && record.may_vanish
            && record.destroyed_at.contains(&record.log.site)
        {
            record.stay = self.stay;
            // If clients have left meanwhile, it is as stray as the later records of its producer.
            if self.topics[&record.topic].producers_at != record.log.site {
                record.is_optional = true;
                self.circumstances.insert(Circumstance::StrayWrite);
            }
        }
        // Without an authorizer, nothing stops a producer that was already at work when the others failed over.
        // With one, a source that returns accepts its records until Strait has closed it.
        if record.offset.is_none()
            && record.stay < self.stay
            && self.topics[&record.topic].producers_at != record.log.site
            && self.circumstances.contains(&Circumstance::Failover)
        {
            self.late_writes_at.insert(record.log.site);
            if self.setup.authorizer == Authorizer::None {
                record.is_optional = true;
                self.circumstances.insert(Circumstance::StrayWrite);
            }
        }
        (record.offset, record.fate) = (Some(offset), fate);
        if fate == Fate::Acknowledged {
            self.seen.entry(record.log.clone()).or_default().insert((offset, id));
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

    pub(in crate::check) fn ever_in(&self, log: &LogId) -> impl Iterator<Item = RecordId> {
        self.ever_at(log, 0..=i64::MAX)
    }

    /// The records that have ever been at another cluster than the one that accepted them.
    pub(in crate::check) fn ever_copied(&self) -> BTreeSet<RecordId> {
        let copies = self
            .seen
            .keys()
            .flat_map(|log| self.ever_in(log).filter(|id| self.records[*id].log.site != log.site));
        copies.collect()
    }

    pub(in crate::check) fn named_records(&self) -> BTreeSet<RecordId> {
        self.named
            .iter()
            .flat_map(|named| self.ever_at(&named.log, named.first_offset..=named.last_offset))
            .collect()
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

//! Where the clients of a pair of clusters work. This is the only record that says so.
//!
//! Both clusters store it, and so do the other clusters that get copies from them. [`Placement::wanted`] derives from it what each flow
//! copies, and [`crate::reconcile`] what has yet to be done.

// What the releases up to 0.4.0 stored instead.
pub mod earlier;
// The request that is being carried out.
mod request;
// The changes of a placement.
mod transitions;
// What each flow of the pair is to copy.
mod wanted;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use strait_replicator_core::copy::{Feed, Route};

use crate::aside::BlockingTransaction;
use crate::operation::{Operation, OperationKind, Side};
use crate::topic_set::TopicSet;
use crate::way_back::{CopiedTopics, PROBE};

pub use request::{AbortError, Course, Request};
pub use wanted::{Opposite, Wanted};

/// How far the topics of the newest request have got. All other topics are being served.
///
/// ```text
///              +------------ abort ------------+
///              v                               |
///          Serving ------------------------> Leaving
///     one side is open;               the origin closes; a planned
///     the standby follows             move drains the origin
///              ^                               |
///              |                               |  the term grows, and there is no way back
///              |                               v
///        MovingGroups <--------------------- Opening
///     the groups follow               the destination opens
/// ```
///
/// A failover may replace the request in any phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    Serving,
    Leaving,
    Opening,
    MovingGroups,
}

/// The placement of a pair. Topics have the names that they have at `home`, the source of the configured flow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Placement {
    /// Grows with each change, and is at least the time of the request.
    generation: i64,
    /// The generation in which a flow last had to begin or stop copying something.
    copies_generation: i64,
    /// Counts the moves.
    term: u64,
    phase: Phase,
    home: Site,
    away: Site,
    at_away: TopicSet,
    /// The topics whose standby gets no copy yet.
    unfed: TopicSet,
    opposite: Opposite,
    /// The last move has brought clients home by a promote or failover of the way back, rather than by a failback.
    is_by_way_back: bool,
    /// The moves were asked to close the side that clients have left.
    denies_writes: bool,
    times: MoveTimes,
    request: Option<Request>,
}

/// One cluster of the pair.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Site {
    pub alias: String,
    /// The id that it had when a request last reached it.
    pub cluster_id: Option<String>,
    /// A failover has left it, so it may hold records that are older than those at the other cluster.
    pub has_unsent: bool,
    /// How many these are, once they were counted.
    pub unsent_records: Option<u64>,
    /// Nothing is copied into the partitions of these open transactions.
    pub blocked_by: Vec<BlockingTransaction>,
    /// Nobody has compared its logs with those of the other cluster since a failover.
    pub(crate) is_unexamined: bool,
    /// It was given up as a whole, so nothing is copied to it until it has been examined.
    pub(crate) is_lost: bool,
    /// It is to get a copy without a command.
    pub(crate) wants_copy: bool,
    /// The requests to give it a copy since clients left it, and when the last one was aborted.
    pub(crate) attempts: (u32, i64),
    /// The flow that leaves it runs wherever clients work, because a user has forced that or the pair is a two-way pair.
    pub(crate) is_resumed: bool,
    /// Nobody has confirmed that it is open for the topics of this operation.
    pub must_open: Option<Box<Operation>>,
    /// Nobody has confirmed that it is closed since a failover has left it.
    pub(crate) must_close: bool,
}

/// When topics have last changed sides, or 0 if they never have. A move of some topics says nothing about the clients of the others,
/// which may have gone on to a third cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct MoveTimes {
    topics: BTreeMap<String, i64>,
    others_ms: i64,
}

/// What a daemon knows about the placement at one cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reading {
    /// The cluster has not answered since the daemon started.
    Unread,
    /// The record is there, but cannot be parsed.
    Damaged,
    Read,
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

impl Serialize for Placement {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for Placement {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let placement = Self::deserialize(deserializer)?;
        placement.broken_invariant().map_or(Ok(placement), |broken| Err(serde::de::Error::custom(broken)))
    }
}

impl Placement {
    /// The name of the document in the state topic.
    pub const DOCUMENT: &str = "active";
    /// The name of its record there, unless it needs several parts.
    pub const RECORD: &str = "document/active#0";

    /// That of a pair whose clients have never moved.
    pub fn new(home: &str, away: &str) -> Self {
        let site = |alias: &str| Site { alias: alias.to_owned(), ..Site::default() };
        Self {
            generation: 0,
            copies_generation: 0,
            term: 0,
            phase: Phase::Serving,
            home: site(home),
            away: site(away),
            at_away: TopicSet::NONE,
            unfed: TopicSet::NONE,
            opposite: Opposite::Absent,
            is_by_way_back: false,
            denies_writes: false,
            times: MoveTimes::default(),
            request: None,
        }
    }

    /// Each change asserts these, and a stored record that breaks one counts as damaged.
    fn broken_invariant(&self) -> Option<&'static str> {
        let (request, is_moving) = (self.request.as_ref(), self.phase != Phase::Serving);
        let has_arrived = matches!(self.phase, Phase::Opening | Phase::MovingGroups);
        let holds = |test: &dyn Fn(&Request) -> bool| request.is_none_or(test);
        let invariants = [
            (self.home.alias != self.away.alias, "a pair has two clusters"),
            (self.copies_generation <= self.generation, "no change lies in the future"),
            (!is_moving || self.pending().is_some(), "only an unfinished request moves topics"),
            (holds(&|one| self.has(&one.origin)), "a request leaves a cluster of the pair"),
            (holds(&|one| one.operation.steps.is_empty()), "a request has no steps"),
            (
                holds(&|one| {
                    !is_moving || one.course == if has_arrived { Course::Moved } else { Course::Asked }
                }),
                "topics change sides exactly when the destination begins to open",
            ),
            (
                holds(&|one| {
                    !has_arrived || one.topics.without(&self.at(self.other(&one.origin))).is_empty()
                }),
                "the topics of a request are at its destination once that opens",
            ),
            (
                holds(&|one| !is_moving || one.operation.kind != OperationKind::Reverse),
                "a reverse moves no topics",
            ),
        ];
        invariants.into_iter().find(|(holds, _)| !holds).map(|(_, broken)| broken)
    }

    /// The cluster at which the producers of a topic work, or those of all topics that have not moved on their own. It is `None` while they
    /// are between the two.
    pub fn writes_at(&self, topic: Option<&str>) -> Option<&str> {
        match self.moving(topic) {
            Some(request)
                if request.course == Course::Asked
                    && let Some(before) = &request.operation.supersedes =>
            {
                before.writes.map(|side| self.cluster_of(request, side))
            }
            Some(request) if self.phase == Phase::Leaving && request.has_closed => None,
            _ => Some(self.placed_at(topic)),
        }
    }

    /// The same as producers are told. In a planned move they wait for the first attempt to open the destination, because one that
    /// arrives during that attempt can reorder its records. Later attempts may only be waiting for a Schema Registry.
    pub fn open_at(&self, topic: Option<&str>) -> Option<&str> {
        let is_opening = |request: &Request| {
            self.phase == Phase::Opening && request.is_planned() && !request.has_tried_opening
        };
        self.writes_at(topic).filter(|_| !self.moving(topic).is_some_and(is_opening))
    }

    /// The cluster at which the groups of a topic read. They follow once their offsets are there.
    pub fn groups_at(&self, topic: Option<&str>) -> &str {
        match self.moving(topic) {
            Some(request) if request.have_groups_moved() => self.other(&request.origin),
            Some(request) => match &request.operation.supersedes {
                Some(before) => self.cluster_of(request, before.groups),
                None => &request.origin,
            },
            None => self.placed_at(topic),
        }
    }

    fn placed_at(&self, topic: Option<&str>) -> &str {
        if self.at_away.covers(topic) { &self.away.alias } else { &self.home.alias }
    }

    /// The request that is taking this topic to the other cluster.
    fn moving(&self, topic: Option<&str>) -> Option<&Request> {
        self.pending().filter(|request| request.moves_clients() && request.topics.covers(topic))
    }

    /// The topics that belong to a cluster. Those that are leaving it do so until the other one begins to open.
    pub fn at(&self, cluster: &str) -> TopicSet {
        if cluster == self.away.alias { self.at_away.clone() } else { self.at_away.clone().complement() }
    }

    /// Whether the producers of every topic work at this cluster.
    pub fn has_all_at(&self, cluster: &str) -> bool {
        self.writes_at(None) == Some(cluster) && !self.is_split()
    }

    /// The topics that are not at the same side as the others.
    pub fn single_topics(&self) -> &BTreeSet<String> {
        self.at_away.names()
    }

    pub fn is_split(&self) -> bool {
        !self.single_topics().is_empty()
    }

    /// Whether a move along the flow that leaves this cluster has taken clients away, and they have not returned.
    pub fn is_left(&self, cluster: &str) -> bool {
        match cluster == self.home.alias {
            true => !self.at_away.is_empty(),
            false if self.is_by_way_back && self.at_away.is_empty() => true,
            // A failback turns the copy round only at its end.
            false
                if self
                    .pending()
                    .is_some_and(|request| request.is_planned() && request.course == Course::Moved) =>
            {
                false
            }
            false => self.lacks_copy_at(cluster),
        }
    }

    /// Whether a reverse can have work at this cluster. If only some topics have failed over from it, their partitions may still be blocked
    /// when it no longer counts as left.
    pub fn allows_reverse(&self, cluster: &str) -> bool {
        self.is_left(cluster) || !self.site(cluster).blocked_by.is_empty()
    }

    /// Whether new topics and restored ACLs at this cluster are to be closed as well. A cluster that a user's own flow copies from may
    /// have applications of its own.
    pub fn keeps_closed(&self, cluster: &str) -> bool {
        let is_standby = match cluster == self.home.alias {
            true => !self.at_away.is_empty(),
            false => self.at_away.is_empty() && self.has_derived_way_back() && self.term > 0,
        };
        self.denies_writes && is_standby
    }

    /// Whether the cluster with this id is the one that the pair knows under this alias. In a disaster, people point the address of the
    /// lost cluster at another one.
    pub fn is_known_as(&self, cluster: &str, cluster_id: Option<&String>) -> bool {
        cluster_id == self.site(cluster).cluster_id.as_ref()
            && cluster_id != self.site(self.other(cluster)).cluster_id.as_ref()
    }

    /// Whether any request has got as far as closing a side.
    pub fn has_closed_a_side(&self) -> bool {
        self.term > 0
            || self.since_ms() > 0
            || self.request.as_ref().is_some_and(|request| request.leaving_since_ms.is_some())
    }

    /// When any topic has last changed sides; 0 if none has.
    pub fn since_ms(&self) -> i64 {
        self.times.topics.values().copied().fold(self.times.others_ms, i64::max)
    }

    /// If a move has brought all clients to this cluster, or is bringing them: the time before which none of them wrote there.
    pub fn arrival_ms(&self, cluster: &str) -> Option<i64> {
        let coming =
            self.pending().filter(|request| request.origin != cluster && !request.operation.is_partial());
        let first_ms = self.times.topics.values().copied().fold(self.times.others_ms, i64::min);
        let arrived_ms = Some(first_ms).filter(|at_ms| *at_ms > 0 && self.has_all_at(cluster));
        coming
            .filter(|request| request.is_planned())
            .and_then(|request| request.leaving_since_ms)
            .or(arrived_ms)
    }

    pub(crate) fn moved_at_ms(&self, topic: &str) -> i64 {
        self.times.topics.get(topic).copied().unwrap_or(self.times.others_ms)
    }

    pub fn generation(&self) -> i64 {
        self.generation
    }

    pub fn copies_generation(&self) -> i64 {
        self.copies_generation
    }

    pub fn term(&self) -> u64 {
        self.term
    }

    pub fn phase(&self) -> Phase {
        self.phase
    }

    pub fn home(&self) -> &str {
        &self.home.alias
    }

    pub fn away(&self) -> &str {
        &self.away.alias
    }

    fn has(&self, cluster: &str) -> bool {
        [self.home(), self.away()].contains(&cluster)
    }

    pub fn site(&self, cluster: &str) -> &Site {
        if cluster == self.home.alias { &self.home } else { &self.away }
    }

    pub fn other(&self, cluster: &str) -> &str {
        if cluster == self.home.alias { self.away() } else { self.home() }
    }

    /// The id of the flow that leaves this cluster.
    pub fn flow_from(&self, cluster: &str) -> String {
        format!("{cluster}--{}", self.other(cluster))
    }

    /// The names that a derived way back needs beside the configured flow. `None` if no move has derived one.
    pub fn way_back_names(&self) -> Option<&CopiedTopics> {
        match &self.opposite {
            Opposite::Derived(names) | Opposite::Own(names) => Some(names),
            Opposite::Absent | Opposite::TwoWay { .. } => None,
        }
    }

    /// Whether the flow that a user has configured from `away` is only the settings of the way back.
    pub fn has_own_way_back(&self) -> bool {
        matches!(self.opposite, Opposite::Own(_))
    }

    fn remote_name(&self, topic: &str) -> Option<String> {
        let names = self.way_back_names()?;
        names.get(topic).cloned().or_else(|| Some(names.get(PROBE)?.replace(PROBE, topic)))
    }

    /// The name at home of a topic that a derived way back copies.
    pub fn original_name(&self, remote_topic: &str) -> Option<String> {
        let names = self.way_back_names()?;
        let by_rule = || {
            let (before, after) = names.get(PROBE)?.split_once(PROBE)?;
            remote_topic.strip_prefix(before)?.strip_suffix(after)
        };
        names
            .iter()
            .find(|(_, remote)| *remote == remote_topic)
            .map(|(topic, _)| topic.as_str())
            .or_else(by_rule)
            .map(str::to_owned)
    }

    fn has_derived_way_back(&self) -> bool {
        self.way_back_names().is_some()
    }

    /// The newest request, even if it has ended.
    pub fn request(&self) -> Option<&Request> {
        self.request.as_ref()
    }

    /// The request that has not ended.
    pub fn pending(&self) -> Option<&Request> {
        self.request.as_ref().filter(|request| !request.has_ended)
    }

    /// When the newest request was made.
    pub fn decided_at_ms(&self) -> i64 {
        self.request.as_ref().map_or(0, |request| request.operation.started_at_ms)
    }

    /// Whether a later request has taken the place of this operation.
    pub fn supersedes(&self, operation: &Operation) -> bool {
        self.decided_at_ms() > operation.started_at_ms
    }

    /// Whether this copy of the record counts rather than the other. The later decision wins, even if its daemon never saw the earlier one.
    /// Two daemons can reach the same generation, and must then agree.
    pub fn is_newer_than(&self, other: &Self) -> bool {
        let text = |placement: &Self| serde_json::to_string(placement).ok();
        let order = |placement: &Self| {
            (if placement.is_tentative() { 0 } else { placement.decided_at_ms() }, placement.generation)
        };
        order(self) > order(other) || order(self) == order(other) && self != other && text(self) > text(other)
    }

    /// A way back can fail over while nobody knows whether clients have ever moved. That is no evidence of where they work, so the record
    /// says nothing, and yields to any other, until the failover closes a side.
    fn is_tentative(&self) -> bool {
        self.request.is_none() || self.generation < self.decided_at_ms()
    }

    /// Whether the `newest` record that a daemon has read counts for the flow from `source` to `target`. `None` means that nobody has ever
    /// asked for a move.
    ///
    /// A failover needs nothing from the cluster that it leaves. So while the other one is unread, the record counts only if it points
    /// there anyway, or if the last request was stored at a cluster that has been read.
    pub fn resolve<'a>(
        newest: Option<&'a Self>,
        ends: [(&str, Reading); 2],
    ) -> Result<Option<&'a Self>, UnknownSide> {
        if let Some((alias, _)) = ends.iter().find(|(_, reading)| *reading == Reading::Damaged) {
            return Err(UnknownSide::Damaged((*alias).to_owned()));
        }
        let newest = newest.filter(|placement| !placement.is_tentative());
        let deciding = newest.and_then(Self::keeper).unwrap_or(ends[1].0);
        let points_there = newest.is_some_and(|placement| placement.writes_at(None) == Some(deciding));
        match ends.contains(&(deciding, Reading::Unread)) && !points_there {
            true => Err(UnknownSide::Unread(deciding.to_owned())),
            false => Ok(newest),
        }
    }

    /// The cluster that gets each change of the newest request first. It is the target of that request's flow.
    pub fn keeper(&self) -> Option<&str> {
        self.request.as_ref().map(|request| self.cluster_of(request, Side::Target))
    }

    /// The cluster at one end of a request's flow.
    pub fn cluster_of<'a>(&'a self, request: &'a Request, side: Side) -> &'a str {
        if side == request.operation.kind.leaves() { &request.origin } else { self.other(&request.origin) }
    }

    /// The flow of this pair that is to bring the records of a feed to the cluster which clients have left. In a ring, the `route` of
    /// another flow would bring them too, but a move back depends on this one.
    pub fn way_back_of(&self, feed: &Feed, route: &Route) -> Option<String> {
        let topic = Some(feed.of.topic.as_str()).filter(|topic| *topic == feed.of.remote_topic)?;
        let (left, active) =
            [(&self.home, &self.away), (&self.away, &self.home)].into_iter().find(|(left, active)| {
                left.cluster_id.as_ref() == Some(&route.target_cluster_id)
                    && active.cluster_id.as_ref() == Some(&feed.origin_cluster_id)
            })?;
        let is_leaving = self.moving(Some(topic)).is_some_and(|request| request.origin == left.alias);
        let has_moved =
            self.writes_at(Some(topic)) != Some(&left.alias) && (is_leaving || self.is_left(&left.alias));
        (has_moved && route.source_cluster_id != feed.origin_cluster_id)
            .then(|| self.flow_from(&active.alias))
    }
}

#[cfg(test)]
pub(crate) mod tests;

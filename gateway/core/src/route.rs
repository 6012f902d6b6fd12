//! The cluster of one term, and how its ids look to clients.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use strait_failover::gateways::{Arrival, Directive, Term};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;

use crate::tails::Tails;

/// Where the connections of one term lead. A switch closes these connections.
#[derive(Debug)]
pub struct Route {
    pub(crate) term: Term,
    cluster: String,
    shown_cluster_id: Option<String>,
    pub(crate) arrival: Arrival,
    pub tails: Tails,
    real_ids: BTreeMap<Uuid, Uuid>,
    /// The name and the shown id, by the real id.
    by_real_id: BTreeMap<Uuid, (String, Uuid)>,
    /// Whether clients may read the other topics that they have fetched by id, once their names are known.
    readable: Mutex<BTreeMap<Uuid, Option<bool>>>,
}

impl Route {
    /// `may_read` names the topics that clients may read although their offsets differ.
    pub fn new(directive: &Directive, mut arrival: Arrival, may_read: impl Fn(&str) -> bool) -> Self {
        arrival.with_other_offsets.retain(|topic| !may_read(topic));
        let topics = || arrival.topics.iter().filter(|(_, ids)| !ids.real.is_zero() && !ids.shown.is_zero());
        Self {
            term: directive.term,
            cluster: directive.cluster.clone(),
            shown_cluster_id: directive.shown_cluster_id.clone().filter(|_| directive.term != Term::FIRST),
            real_ids: topics().map(|(_, ids)| (ids.shown, ids.real)).collect(),
            by_real_id: topics().map(|(name, ids)| (ids.real, (name.clone(), ids.shown))).collect(),
            readable: Mutex::default(),
            tails: Tails::default(),
            arrival,
        }
    }

    pub fn term(&self) -> Term {
        self.term
    }

    /// The alias of its cluster.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// Whether this client was a member without a seat. It must not fetch until a heartbeat has told it to rejoin.
    pub fn is_rejoining(&self, client_id: &str) -> bool {
        self.arrival.rejoining_clients.contains(client_id)
    }

    pub(crate) fn show_cluster_id(&self, id: &mut String) {
        if let Some(shown) = &self.shown_cluster_id {
            id.clone_from(shown);
        }
    }

    /// A topic that was created in this term has the same id on both sides of the gateway.
    pub(crate) fn real_topic_id(&self, id: &mut Uuid) {
        *id = self.real_ids.get(id).copied().unwrap_or(*id);
    }

    pub(crate) fn show_topic_id(&self, id: &mut Uuid) {
        *id = self.by_real_id.get(id).map_or(*id, |(_, shown)| *shown);
    }

    /// The name of a topic in a message that has either its name or its real id. It is empty for a topic of this term.
    pub(crate) fn topic_name<'a>(&'a self, name: &'a str, real_id: Uuid) -> &'a str {
        self.by_real_id.get(&real_id).map_or(name, |(name, _)| name)
    }

    /// The error with which to withhold an existing topic from a fetch. One that is not copied has no name in the arrival, so the client
    /// must try again until [`Self::name_topics`] has found it.
    pub(crate) fn read_error(&self, name: &str, real_id: Uuid) -> Option<ErrorCode> {
        let (name, guarded) = (self.topic_name(name, real_id), &self.arrival.with_other_offsets);
        let is_readable = match name.is_empty() && !guarded.is_empty() {
            true => *self.readable().entry(real_id).or_default(),
            false => Some(!guarded.contains(name)),
        };
        is_readable.map_or(Some(ErrorCode::UNKNOWN_TOPIC_ID), |is_readable| {
            (!is_readable).then_some(ErrorCode::TOPIC_AUTHORIZATION_FAILED)
        })
    }

    fn readable(&self) -> MutexGuard<'_, BTreeMap<Uuid, Option<bool>>> {
        self.readable.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The ids of the topics whose fetches wait for [`Self::name_topics`].
    pub fn unnamed_topics(&self) -> Vec<Uuid> {
        self.readable().iter().filter(|(_, is_readable)| is_readable.is_none()).map(|(id, _)| *id).collect()
    }

    /// Takes the names of all topics, which were listed after the ids in `asked` were noted.
    pub fn name_topics<'a>(&self, asked: &[Uuid], topics: impl IntoIterator<Item = (&'a String, Uuid)>) {
        let guarded = topics.into_iter().filter(|(name, _)| self.arrival.with_other_offsets.contains(*name));
        let mut readable = self.readable();
        readable.extend(asked.iter().map(|id| (*id, Some(true))));
        readable.extend(guarded.map(|(_, id)| (id, Some(false))));
    }

    pub(crate) fn show_epoch(&self, epoch: &mut i32) {
        *epoch = self.term.show_epoch(*epoch);
    }

    /// The cluster's own leader epoch for one that a client has seen in this term, and otherwise none.
    pub(crate) fn real_epoch(&self, shown: i32) -> i32 {
        match Term::of_epoch(shown) {
            _ if self.term == Term::FIRST => shown,
            Some((term, real)) if term == self.term => real,
            _ => -1,
        }
    }

    /// The term in which a client has seen a leader epoch, if that was an earlier one.
    pub(crate) fn earlier_term_of(&self, shown: i32) -> Option<Term> {
        Term::of_epoch(shown).map(|(term, _)| term).filter(|term| *term < self.term)
    }

    /// Gives a member the id and the generation of its seat, if it has one.
    pub(crate) fn seat(&self, group: &str, member_id: &mut String, generation: &mut i32) {
        if let Some(seats) = self.arrival.seats.get(group)
            && let Some(seat) = seats.members.get(member_id)
        {
            (*member_id, *generation) = (seat.clone(), seats.generation);
        }
    }
}

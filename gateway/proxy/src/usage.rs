//! What this instance's clients have used, and the records in which it tells the daemons.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_client::Metadata;
use strait_failover::gateways::{Offer, StaticMember, Usage, Used, UsedNames};
use strait_wire::ids::Uuid;

/// A client can name any id in a Produce with `acks=0`.
const MOST_UNNAMED: usize = 100_000;

#[derive(Default)]
pub(crate) struct UsageLog {
    used: UsedNames,
    /// It has only what is no name.
    usage: Usage,
    /// Its record with its name, until it changes.
    record: Option<Arc<(String, String)>>,
    /// The topics of the active cluster, as of the last listing.
    names: BTreeMap<Uuid, String>,
    /// Topics that clients have used, and that the last listing did not have.
    unnamed: BTreeSet<Uuid>,
    /// What both clusters support.
    offer: Option<Arc<Offer>>,
}

impl UsageLog {
    pub(crate) fn note(&mut self, used: Used, now_ms: i64) {
        self.used.note(used, now_ms);
    }

    pub(crate) fn note_topic(&mut self, id: Uuid, now_ms: i64) {
        match self.names.get(&id) {
            Some(name) => self.used.note(Used::Topic(name.clone()), now_ms),
            None => self.unnamed.extend((self.unnamed.len() < MOST_UNNAMED).then_some(id)),
        }
    }

    pub(crate) fn is_unused(&self) -> bool {
        self.used.is_unused()
    }

    pub(crate) fn note_leader(&mut self, member: StaticMember, now_ms: i64) {
        self.usage.leaders.note(member, now_ms);
        self.record = None;
    }

    /// The topic ids whose names are not known. An empty set needs no listing.
    pub(crate) fn unnamed(&self) -> BTreeSet<Uuid> {
        self.unnamed.clone()
    }

    /// Takes a listing of all topics that began after the ids `asked` were used. An id that it lacks names no topic any more.
    pub(crate) fn name_topics(&mut self, asked: &BTreeSet<Uuid>, metadata: &Metadata, now_ms: i64) {
        self.names = metadata.topics.values().map(|topic| (topic.id, topic.name.clone())).collect();
        for id in asked {
            self.unnamed.remove(id);
            if self.names.contains_key(id) {
                self.note_topic(*id, now_ms);
            }
        }
    }

    /// Takes over what other instances have noted.
    pub(crate) fn merge(&mut self, mut others: Usage, now_ms: i64) {
        self.used.take_over(&mut others, now_ms);
        self.usage.merge(others, now_ms);
        self.on_offers_changed();
    }

    pub(crate) fn set_offer(&mut self, alias: &str, offer: Offer) {
        if self.usage.offers.insert(alias.to_owned(), offer.clone()) != Some(offer) {
            self.on_offers_changed();
        }
    }

    fn on_offers_changed(&mut self) {
        self.offer =
            self.usage.offers.values().cloned().reduce(|one, other| one.shared_with(&other)).map(Arc::new);
        self.record = None;
    }

    pub(crate) fn offer(&self) -> Option<Arc<Offer>> {
        self.offer.clone()
    }

    pub(crate) fn records(&mut self, instance: &str, now_ms: i64) -> Vec<Arc<(String, String)>> {
        let mut records = self.used.records(instance, now_ms);
        records.push(Arc::clone(self.record.get_or_insert_with(|| Arc::new(self.usage.record(instance)))));
        records
    }
}

//! What the instances of a gateway must know to let their clients continue at the other cluster. An operation stores it before it
//! begins a term.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use strait_wire::ids::Uuid;

use super::{CopiedBatches, Restarts, SEQUENCES_MS, Term};
use crate::Offsets;

/// A consumer that has been idle across more failovers than this is not told of the earlier ones.
const REMEMBERED_FAILOVERS: usize = 2;
/// A producer that has been without a response across more switches than this may double its batch.
const REMEMBERED_SWITCHES: usize = 8;

/// By the producer id that clients have: the epoch, the last sequence and the timestamp of the last batch that the old cluster has written.
type LastBatches = BTreeMap<i64, (i16, i32, i64)>;

/// The start of one term.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Arrival {
    /// By name.
    pub topics: BTreeMap<String, TopicIds>,
    /// The topics that clients must not read, because their positions would name other records.
    pub with_other_offsets: BTreeSet<String>,
    /// The last failovers, the oldest first.
    pub cuts: Vec<Cuts>,
    /// The last term at whose end no clients were carried across. Their ids may have stayed unused ever since.
    pub last_uncarried: Option<Term>,
    /// By topic and partition.
    sequences: BTreeMap<String, BTreeMap<i32, LastBatches>>,
    /// When those were read.
    pub sequences_at_ms: i64,
    /// What is known of the batches before a failover, and before the switches of the last minutes. The oldest come first.
    pub copied: Vec<CopiedBatches>,
    /// By transactional id.
    pub transactions: BTreeMap<String, CarriedTransaction>,
    /// The timeouts of the transactional ids that were not carried across.
    pub transaction_timeouts: BTreeMap<String, i32>,
    /// By group id.
    pub seats: BTreeMap<String, Seats>,
    /// The groups whose offsets were moved before the switch, with or without seats.
    pub moved_groups: BTreeSet<String>,
    /// The client ids of the members that have no seat. They would keep fetching until their next heartbeat.
    pub rejoining_clients: BTreeSet<String>,
    pub restarts: Restarts,
}

/// The ids of one topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicIds {
    /// The id that clients have always seen.
    #[serde(with = "as_text")]
    pub shown: Uuid,
    /// The id at the cluster of this term.
    #[serde(with = "as_text")]
    pub real: Uuid,
}

/// Where the copy of each partition ended at a failover. Later offsets of the lost cluster name records that nobody will read again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cuts {
    /// The term that the failover has ended.
    pub after: Term,
    pub ends: BTreeMap<String, BTreeMap<i32, i64>>,
}

/// A producer id and its epoch.
pub type Producer = (i64, i16);

/// The last batch that a producer has written to a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastBatch {
    /// The sequence of its last record.
    pub sequence: i32,
    /// Its latest timestamp.
    pub timestamp: i64,
}

impl LastBatch {
    pub fn new(sequence: i32, timestamp: i64) -> Self {
        Self { sequence, timestamp }
    }
}

/// A transactional producer that continues at the new cluster without knowing it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CarriedTransaction {
    /// What the client has.
    pub shown: Producer,
    /// What the new coordinator has given in its place.
    pub real: Producer,
    /// Whether its last transaction was committed, if it has ended one with these ids.
    pub last_committed: Option<bool>,
    /// The ids with which it has sent that EndTxn, if ending a transaction raises the epoch.
    pub ended_with: Producer,
    /// By topic and partition: how many sequences it had used. The new cluster expects it to begin at 0.
    pub sequences: BTreeMap<String, BTreeMap<i32, i32>>,
}

/// The members that Strait has made at the new coordinator for those of one group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seats {
    pub generation: i32,
    /// The member id of a seat, by each member id that its client may still be using.
    pub members: BTreeMap<String, String>,
}

impl Arrival {
    /// The arrival that follows this one. `topics` has the id of each topic at the new cluster, and at the old one if that is known.
    pub fn next<'a>(&self, topics: impl IntoIterator<Item = (&'a String, Uuid, Option<Uuid>)>) -> Self {
        let topics = topics.into_iter().map(|(name, real, before)| {
            let shown = match (self.topics.get(name), before.filter(|id| !id.is_zero())) {
                (Some(known), Some(before)) if known.real == before => known.shown,
                (known, before) => before.or(known.map(|known| known.shown)).unwrap_or(real),
            };
            (name.clone(), TopicIds { shown, real })
        });
        Self {
            topics: topics.collect(),
            cuts: self.cuts.clone(),
            last_uncarried: self.last_uncarried,
            ..Self::default()
        }
    }

    /// Notes the last batch that a producer has written at the cluster of the `term` that ends.
    pub fn note_last_batch(
        &mut self,
        term: Term,
        (id, epoch): Producer,
        place @ (topic, partition): &crate::Place,
        last: LastBatch,
    ) {
        if let Some(shown) = term.producer_behind(id) {
            self.copied.iter_mut().for_each(|earlier| earlier.forget(shown, place));
            self.sequences
                .entry(topic.clone())
                .or_default()
                .entry(*partition)
                .or_default()
                .insert(shown, (epoch, last.sequence, last.timestamp));
        }
    }

    /// Takes over what the arrival `before` this one knows of batches, because a producer may have had no response ever since.
    pub fn keep_batches_of(&mut self, before: &Self, now_ms: i64) {
        let mut planned = CopiedBatches::new(before.sequences_at_ms);
        for (topic, partitions) in &before.sequences {
            for (partition, batches) in partitions {
                let place = (topic.clone(), *partition);
                for (id, &(epoch, sequence, timestamp)) in batches {
                    planned.note((*id, epoch), &place, LastBatch { sequence, timestamp }, i32::MAX);
                }
            }
        }
        let all = before.copied.iter().cloned().chain((!before.sequences.is_empty()).then_some(planned));
        self.copied = all.filter(|copied| now_ms.saturating_sub(copied.at_ms) < SEQUENCES_MS).collect();
        self.copied.drain(..self.copied.len().saturating_sub(REMEMBERED_SWITCHES));
        self.sequences_at_ms = now_ms;
    }

    /// That batch for a client's producer, if it is known.
    pub fn last_batch(&self, (id, epoch): Producer, topic: &str, partition: i32) -> Option<LastBatch> {
        let (written_in, sequence, timestamp) = *self.sequences.get(topic)?.get(&partition)?.get(&id)?;
        (written_in == epoch).then_some(LastBatch { sequence, timestamp })
    }

    /// Notes that a failover ends the term `after` where the copies of the partitions end.
    pub fn cut(&mut self, after: Term, copied_until: Offsets) {
        let mut ends = BTreeMap::<String, BTreeMap<i32, i64>>::new();
        for ((topic, partition), end) in copied_until {
            ends.entry(topic).or_default().insert(partition, end);
        }
        self.cuts.push(Cuts { after, ends });
        self.cuts.drain(..self.cuts.len().saturating_sub(REMEMBERED_FAILOVERS));
    }

    /// Where the log that a consumer has read in a term ends today, if a failover has cut it since. A partition that had no copy
    /// begins again at offset 0.
    pub fn end_of(&self, term: Term, topic: &str, partition: i32) -> Option<i64> {
        let since = self.cuts.iter().filter(|cuts| cuts.after >= term);
        since
            .map(|cuts| cuts.ends.get(topic).and_then(|ends| ends.get(&partition)).copied().unwrap_or(0))
            .min()
    }

    /// The entry for a producer that has the ids `old` at the cluster of this arrival's `term`, and gets `real` at the next one.
    /// `sequences` are those that it has used with `old`. `None` if clients cannot have that producer id.
    pub fn carry_transaction(
        &self,
        (id, term): (&str, Term),
        (old, real): (Producer, Producer),
        last_committed: Option<bool>,
        sequences: impl IntoIterator<Item = (crate::Place, i32)>,
    ) -> Option<CarriedTransaction> {
        let known_as = |ids: Producer| self.transactions.get(id).filter(|entry| entry.real == ids);
        let mut carried = match known_as(old) {
            Some(entry) => entry.clone(),
            None => {
                let (shown, epoch_before) = (term.show_producer(old.0)?, old.1.wrapping_sub(1));
                let ended_with =
                    known_as((old.0, epoch_before)).map_or((shown, epoch_before), |entry| entry.shown);
                CarriedTransaction { shown: (shown, old.1), ended_with, ..CarriedTransaction::default() }
            }
        };
        (carried.real, carried.last_committed) = (real, last_committed.or(carried.last_committed));
        for ((topic, partition), last) in sequences {
            let used = carried.sequences.entry(topic).or_default().entry(partition).or_default();
            *used = used.wrapping_add(last).wrapping_add(1) & i32::MAX;
        }
        Some(carried)
    }

    /// The seats of a group whose `members` at this arrival's cluster have got seats at the next one. A client adopts the id of its
    /// seat only when it rejoins, so its earlier ids stay valid.
    pub fn carry_members(
        &self,
        group: &str,
        generation: i32,
        mut members: BTreeMap<String, String>,
    ) -> Seats {
        let earlier = self.seats.get(group).into_iter().flat_map(|seats| &seats.members);
        let earlier = Vec::from_iter(
            earlier.filter_map(|(id, member)| Some((id.clone(), members.get(member)?.clone()))),
        );
        members.extend(earlier);
        Seats { generation, members }
    }
}

impl CarriedTransaction {
    /// The sequence that the cluster gets for one of the client's.
    pub fn real_sequence(&self, topic: &str, partition: i32, shown: i32) -> i32 {
        let used = self.sequences.get(topic).and_then(|used| used.get(&partition));
        used.map_or(shown, |used| shown.wrapping_sub(*used) & i32::MAX)
    }
}

/// Topic ids as Kafka's tools print them.
mod as_text {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};
    use strait_wire::ids::Uuid;

    pub(super) fn serialize<S: Serializer>(id: &Uuid, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(id)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Uuid, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(byte: u8) -> Uuid {
        Uuid([byte; 16])
    }

    #[test]
    fn clients_keep_a_topic_id_until_the_topic_is_recreated() {
        let orders = "orders".to_owned();
        let west = Arrival::default().next([(&orders, id(2), Some(id(1)))]);
        let shown = |real, before| west.next([(&orders, id(real), before)]).topics["orders"].shown;
        assert_eq!(west.topics["orders"], TopicIds { shown: id(1), real: id(2) });
        // The first cluster was rebuilt; it was lost before anything was copied back; the topic was recreated at the second one.
        assert_eq!([shown(3, Some(id(2))), shown(1, None), shown(1, Some(id(4)))], [id(1), id(1), id(4)]);
        assert_eq!(
            serde_json::from_str::<Arrival>(&serde_json::to_string(&west).expect("JSON"))
                .expect("an arrival"),
            west
        );
    }

    #[test]
    fn a_consumer_learns_of_the_first_failover_since_its_term() {
        let mut arrival = Arrival::default();
        for (after, end) in [(1, 100), (4, 900)] {
            arrival.cut(Term::new(after), [(("orders".to_owned(), 0), end)].into());
        }
        assert_eq!(
            [0, 1, 2, 5].map(|term| arrival.end_of(Term::new(term), "orders", 0)),
            [Some(100), Some(100), Some(900), None]
        );
        let uncopied = [(4, "orders", 1), (4, "fresh", 0), (5, "fresh", 0)];
        assert_eq!(
            uncopied.map(|(term, topic, partition)| arrival.end_of(Term::new(term), topic, partition)),
            [Some(0), Some(0), None]
        );
    }

    #[test]
    fn a_producer_that_keeps_its_ids_accumulates_sequences_across_switches() {
        let (mut west, used) = (Arrival::default(), |last| [(("orders".to_owned(), 0), last)]);
        let first =
            Arrival::default().carry_transaction(("t", Term::FIRST), ((7, 3), (50, 0)), Some(true), used(9));
        west.transactions.insert("t".to_owned(), first.expect("an entry"));
        let back =
            west.carry_transaction(("t", Term::new(1)), ((50, 0), (7, 4)), None, used(4)).expect("an entry");
        assert_eq!((back.shown, back.real, back.last_committed), ((7, 3), (7, 4), Some(true)));
        assert_eq!((back.real_sequence("orders", 0, 15), back.real_sequence("orders", 1, 0)), (0, 0));
        // With version 5 of EndTxn, its first commit at the second cluster has given it that cluster's ids.
        let renewed =
            west.carry_transaction(("t", Term::new(1)), ((50, 1), (7, 4)), None, []).expect("an entry");
        assert_eq!(
            (Term::of_producer(renewed.shown.0), renewed.shown.1, renewed.sequences.len()),
            (Some(Term::new(1)), 1, 0)
        );
        assert_eq!(renewed.ended_with, (7, 3));
    }

    #[test]
    fn a_member_keeps_its_first_id_across_switches_unless_it_has_left() {
        let pairs = |pairs: &[(&str, &str)]| {
            BTreeMap::from_iter(pairs.iter().map(|(one, other)| ((*one).to_owned(), (*other).to_owned())))
        };
        let mut west = Arrival::default();
        west.seats
            .insert("g".to_owned(), Seats { generation: 2, members: pairs(&[("a", "a1"), ("b", "b1")]) });
        assert_eq!(
            west.carry_members("g", 9, pairs(&[("a1", "a2")])).members,
            pairs(&[("a", "a2"), ("a1", "a2")])
        );
    }
}

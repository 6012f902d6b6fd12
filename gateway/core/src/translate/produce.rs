//! Produce. Only a producer's id, epoch and sequence are changed, and a batch is opened only to look for it in a [tail](crate::tails).
//!
//! A broker that does not know a producer accepts any sequence, so the gateway keeps the order of a producer from an earlier term itself:
//!
//! - Its first batch goes alone, and a refusal ends the connection. Otherwise the broker could accept the second instead.
//! - A batch that this cluster has as a copy is answered as a duplicate. Clients take that for an acknowledgement.
//! - After a planned switch, an earlier sequence with new records is refused, as the old cluster would have refused it. So is a batch
//!   that is ahead of the next one, until the broker knows the producer. After a failover, the batches before it may be lost.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_failover::gateways::{LastBatch, Term, Used};
use strait_wire::batch::{BatchHeader, ClosedBatch};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceData,
    TopicProduceResponse,
};

use super::transactions::Standing;
use super::{Call, Outcome};
use crate::library::Library;
use crate::refusal::{Refusable, refused_partition};
use crate::request::{Incoming, LONGEST_TOPIC, Violation};
use crate::session::{Action, EarlyBatch, Expected, Noted, ProducerPlace, Reply, Session};
use crate::tails::Tail;

/// Sequences wrap around, so one counts as earlier if it is at most this far behind.
const LONGEST_RETRY: i32 = 1 << 20;
/// KafkaJS does not give its name, and knows no later version.
const LAST_OF_KAFKA_JS: i16 = 7;

/// By the name and the id of a topic.
type Withheld = BTreeMap<(String, Uuid), Vec<PartitionProduceResponse>>;

/// What translating a request has found.
#[derive(Default)]
struct Found {
    firsts: Vec<ProducerPlace>,
    /// The responses for batches that are not forwarded, with the cluster's topic ids.
    withheld: Withheld,
    /// The error with which the gateway refuses the whole request.
    refusal: Option<ErrorCode>,
    /// A batch of a transaction is forwarded. A broker checks the client's right to the request's transactional id only then.
    has_transaction: bool,
}

pub(super) fn produce(incoming: &Incoming, session: &mut Session) -> Outcome {
    let (mut request, mut found) = (incoming.body::<ProduceRequest>()?, Found::default());
    for topic in &mut request.topic_data {
        translate_topic(topic, request.transactional_id.as_deref(), session, &mut found)?;
    }
    let Found { firsts, withheld, refusal, has_transaction } = found;
    if let Some(code) = refusal {
        let refused = incoming.body::<ProduceRequest>()?.refused(code);
        return Ok(Action::Refuse(if request.acks == 0 {
            Vec::new()
        } else {
            incoming.answer::<ProduceRequest>(&refused)?
        }));
    }
    if !withheld.is_empty() {
        request.topic_data.retain(|topic| !topic.partition_data.is_empty());
    }
    let segments = incoming.with_body(&request)?;
    if request.acks == 0 {
        request.topic_data.iter().for_each(|topic| session.note_topic_later(&topic.name, topic.topic_id));
        return Ok(Action::Forward(segments, None));
    }
    let (call, transactional_id) = (Call::of(incoming), request.transactional_id.filter(|_| has_transaction));
    let is_awaited = !firsts.is_empty() || !withheld.is_empty();
    let may_be_kafka_js = session.library == Library::Other && incoming.version() <= LAST_OF_KAFKA_JS;
    let expected = Expected::new(move |frame, session| {
        let mut response = call.read::<ProduceRequest>(frame)?;
        let is_last = !prove(firsts, &response, session);
        add_withheld(&mut response, withheld);
        show(&mut response, transactional_id, session);
        if may_be_kafka_js {
            acknowledge_duplicates(&mut response);
        }
        Ok(Reply { is_last, ..call.reply::<ProduceRequest>(&response)? })
    });
    Ok(Action::Forward(segments, Some(expected.awaited_if(is_awaited))))
}

/// The only batch of a partition. A broker refuses any other data, so that passes unchanged.
fn batch_of(partition: &PartitionProduceData) -> Option<ClosedBatch> {
    ClosedBatch::new(partition.records.as_ref()?.slices.first()?.clone()).ok()
}

/// How a batch without a transaction relates to those that were written before the switch.
enum Order {
    NextOrUnknown,
    Written,
    /// It reuses sequences for records that were not written.
    Reused,
    Ahead(EarlyBatch),
    /// It may be in one of these tails, behind so many records of its producer.
    Doubted(Vec<(Tail, usize)>),
}

/// `topic` has the cluster's id.
fn order_of(header: &BatchHeader, (topic, partition): (&TopicProduceData, i32), session: &Session) -> Order {
    let (route, shown) = (&session.route, (header.producer_id, header.producer_epoch));
    let is_earlier = Term::of_producer(shown.0).is_some_and(|issued| issued < route.term);
    if session.overtaking.is_none() || !is_earlier || header.attributes.is_transactional() {
        return Order::NextOrUnknown;
    }
    let (name, producer_id) =
        (route.topic_name(&topic.name, topic.topic_id), route.term.real_producer(shown.0));
    if let Some(last) = route.arrival.last_batch(shown, name, partition) {
        return match records_behind(header, last) {
            i32::MAX => Order::NextOrUnknown,
            ..LONGEST_RETRY if is_repeat(header, last) => Order::Written,
            ..LONGEST_RETRY => Order::Reused,
            _ => Order::Ahead(EarlyBatch { topic: name.into(), partition, producer_id }),
        };
    }
    let (mut tails, mut earlier) = (Vec::new(), header.base_sequence.max(0));
    for copied in &route.arrival.copied {
        earlier = match copied.run(shown, name, partition) {
            None if copied.may_lack_runs(name, partition) => 0,
            None => earlier,
            Some((last, records)) => match records_behind(header, last) {
                behind @ ..LONGEST_RETRY if behind < records && is_repeat(header, last) => {
                    return Order::Written;
                }
                behind => i32::MAX - behind,
            },
        };
        let needed = i64::from(earlier) + i64::from(header.records_count);
        let tail = copied.tail(name, partition).filter(|tail| needed <= tail.end.saturating_sub(tail.start));
        tails.extend(tail.map(|tail| (Tail::new(name, partition, tail), earlier.unsigned_abs() as usize)));
    }
    // The broker has accepted a batch that was not copied, so the later ones were not copied either.
    let is_proven =
        || session.is_proven(&(producer_id, topic.name.as_str().into(), topic.topic_id, partition));
    if tails.is_empty() || is_proven() { Order::NextOrUnknown } else { Order::Doubted(tails) }
}

/// How far the first sequence of a batch is behind the `last` one. That of the next batch is `i32::MAX`.
fn records_behind(header: &BatchHeader, last: LastBatch) -> i32 {
    last.sequence.wrapping_sub(header.base_sequence) & i32::MAX
}

/// Whether a batch that begins at or before the `last` sequence has only records that were written.
fn is_repeat(header: &BatchHeader, last: LastBatch) -> bool {
    match records_behind(header, last).cmp(&header.last_offset_delta) {
        Ordering::Less => false,
        Ordering::Equal => true,
        Ordering::Greater => !has_no_sequence(header, last),
    }
}

/// sarama 1.45 gives the sequence 0 to the records that it gets during a retry. Only their timestamps tell them from a producer's
/// first batch. Other sequences are trusted, because applications may set timestamps in any order.
fn has_no_sequence(header: &BatchHeader, last: LastBatch) -> bool {
    header.base_sequence == 0 && header.base_timestamp.max(header.max_timestamp) > last.timestamp
}

/// The batches of a request that are ahead, from producers of which this connection does not know that the broker has accepted any.
/// Also notes the tails that the request needs.
pub(crate) fn early_batches(
    incoming: &Incoming,
    session: &mut Session,
) -> Result<Vec<EarlyBatch>, Violation> {
    let (mut early, mut unread) = (BTreeSet::new(), BTreeSet::new());
    for mut topic in incoming.body::<ProduceRequest>()?.topic_data {
        session.route.real_topic_id(&mut topic.topic_id);
        for partition in &topic.partition_data {
            let place =
                |producer_id| (producer_id, topic.name.as_str().into(), topic.topic_id, partition.index);
            match batch_of(partition)
                .map(|batch| order_of(batch.header(), (&topic, partition.index), session))
            {
                Some(Order::Ahead(batch)) if !session.is_proven(&place(batch.producer_id)) => {
                    early.insert(batch);
                }
                Some(Order::Doubted(tails)) => unread.extend(tails.into_iter().map(|(tail, _)| tail)),
                _ => {}
            }
        }
    }
    session.unread_tails = unread.into_iter().filter(|tail| session.route.tails.is_unread(tail)).collect();
    Ok(early.into_iter().collect())
}

fn translate_topic(
    topic: &mut TopicProduceData,
    transactional_id: Option<&str>,
    session: &Session,
    found: &mut Found,
) -> Result<(), Violation> {
    let (route, mut name, mut withheld) = (&session.route, None::<Arc<str>>, Vec::new());
    route.real_topic_id(&mut topic.topic_id);
    if topic.name.len() > LONGEST_TOPIC {
        // The broker has no such topic.
        return Ok(());
    }
    for mut partition in std::mem::take(&mut topic.partition_data) {
        let Some(batch) = batch_of(&partition) else {
            topic.partition_data.push(partition);
            continue;
        };
        let header = batch.header();
        let (shown, sequence) = ((header.producer_id, header.producer_epoch), header.base_sequence);
        let transactional_id = transactional_id.filter(|_| header.attributes.is_transactional());
        let real = match (Standing::of(route, transactional_id, shown)?, transactional_id) {
            (Standing::Current(id), _) => Ok((id, shown.1, sequence)),
            (Standing::Carried(entry), _) => Ok((
                entry.real.0,
                entry.real.1,
                entry.real_sequence(route.topic_name(&topic.name, topic.topic_id), partition.index, sequence),
            )),
            (Standing::Zombie(_), _) => Err(*found.refusal.insert(ErrorCode::INVALID_PRODUCER_EPOCH)),
            (Standing::Left, Some(_)) => Err(*found.refusal.insert(ErrorCode::UNKNOWN_PRODUCER_ID)),
            (Standing::Left, None) => match order_of(header, (topic, partition.index), session) {
                Order::Written => Err(ErrorCode::DUPLICATE_SEQUENCE_NUMBER),
                Order::Doubted(tails)
                    if tails.iter().any(|(tail, earlier)| route.tails.has_copy(tail, &batch, *earlier)) =>
                {
                    Err(ErrorCode::DUPLICATE_SEQUENCE_NUMBER)
                }
                Order::Reused => Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER),
                Order::Ahead(early)
                    if session.overtaking.as_ref().is_some_and(|all| all.contains(&early)) =>
                {
                    Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)
                }
                _ => Ok((route.term.real_producer(shown.0), shown.1, sequence)),
            },
        };
        let real = match real {
            Ok(real) => real,
            Err(code) => {
                withheld.push(refused_partition(partition.index, code));
                continue;
            }
        };
        if Term::of_producer(shown.0).is_some_and(|issued| issued < route.term) {
            let place = (
                real.0,
                Arc::clone(name.get_or_insert_with(|| topic.name.as_str().into())),
                topic.topic_id,
                partition.index,
            );
            found.firsts.extend(Some(place).filter(|place| !session.is_proven(place)));
        }
        found.has_transaction |= transactional_id.is_some();
        if real != (shown.0, shown.1, sequence) {
            partition.records = Some(batch.with_producer(real.0, real.1, real.2).into());
        }
        topic.partition_data.push(partition);
    }
    if !withheld.is_empty() {
        found.withheld.entry((topic.name.clone(), topic.topic_id)).or_default().extend(withheld);
    }
    Ok(())
}

fn add_withheld(response: &mut ProduceResponse, mut withheld: Withheld) {
    if withheld.is_empty() {
        return;
    }
    for topic in &mut response.responses {
        topic
            .partition_responses
            .extend(withheld.remove(&(topic.name.clone(), topic.topic_id)).unwrap_or_default());
    }
    let others = withheld.into_iter().map(|((name, topic_id), partition_responses)| TopicProduceResponse {
        name,
        topic_id,
        partition_responses,
    });
    response.responses.extend(others);
}

/// KafkaJS takes the error of a duplicate for a failure, and reuses its sequence. A broker gives no error for a recent duplicate either.
fn acknowledge_duplicates(response: &mut ProduceResponse) {
    let partitions = response.responses.iter_mut().flat_map(|topic| &mut topic.partition_responses);
    for partition in partitions.filter(|one| one.error_code == ErrorCode::DUPLICATE_SEQUENCE_NUMBER.0) {
        partition.error_code = 0;
    }
}

/// Notes which first batches the broker has accepted. Returns whether it has accepted all.
fn prove(firsts: Vec<ProducerPlace>, response: &ProduceResponse, session: &mut Session) -> bool {
    if firsts.is_empty() {
        return true;
    }
    let accepted = BTreeSet::from_iter(response.responses.iter().flat_map(|topic| {
        let partitions = topic.partition_responses.iter().filter(|partition| partition.error_code == 0);
        partitions.map(|partition| (topic.name.as_str(), topic.topic_id, partition.index))
    }));
    let (proven, refused): (Vec<_>, Vec<_>) =
        firsts.into_iter().partition(|(_, name, id, partition)| accepted.contains(&(name, *id, *partition)));
    proven.into_iter().for_each(|place| session.prove(place));
    refused.is_empty()
}

fn show(response: &mut ProduceResponse, mut transactional_id: Option<String>, session: &mut Session) {
    for topic in &mut response.responses {
        if topic.partition_responses.iter().any(|partition| partition.error_code == 0) {
            session.note_topic(&topic.name, topic.topic_id);
            if let Some(id) = transactional_id.take() {
                session.note(Noted::Name(Used::TransactionalId(id, None)));
            }
        }
        session.route.show_topic_id(&mut topic.topic_id);
        for partition in &mut topic.partition_responses {
            session.route.show_epoch(&mut partition.current_leader.leader_epoch);
            session.brokers.show(&mut partition.current_leader.leader_id);
        }
    }
    response
        .node_endpoints
        .retain_mut(|node| session.brokers.show_address(&mut node.node_id, &mut node.host, &mut node.port));
}

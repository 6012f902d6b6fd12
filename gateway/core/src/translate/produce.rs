//! Produce. Only the 61-byte header of a batch is read, and only a producer's id, epoch and sequence are changed.
//!
//! A broker that does not know a producer accepts any sequence. If it refused that producer's first batch and accepted the second, the
//! first could never be written. So the first batch of a producer from an earlier term goes alone, and its refusal ends the connection.

use strait_failover::gateways::{Term, Used};
use strait_wire::batch::ClosedBatch;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::produce::{PartitionProduceData, ProduceRequest, ProduceResponse};

use super::cluster::show_address;
use super::transactions::Standing;
use super::{Call, Outcome};
use crate::refusal::Refusable;
use crate::request::{Incoming, Violation};
use crate::session::{Action, Expected, Noted, ProducerPlace, Session};

pub(super) fn produce(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: ProduceRequest = incoming.body()?;
    let firsts = match translate_producers(&mut request, session)? {
        Ok(firsts) => firsts,
        Err(code) => {
            let refused = incoming.body::<ProduceRequest>()?.refused(code);
            return Ok(Action::Refuse(if request.acks == 0 {
                Vec::new()
            } else {
                incoming.answer::<ProduceRequest>(&refused)?
            }));
        }
    };
    let segments = incoming.with_body(&request)?;
    if request.acks == 0 {
        // No response will say whether the broker has accepted these, but it closes the connection if it has not.
        request.topic_data.iter().for_each(|topic| session.note_topic(&topic.name, topic.topic_id));
        return Ok(Action::Forward(segments, None));
    }
    let (call, is_awaited, transactional_id) =
        (Call::of(incoming), !firsts.is_empty(), request.transactional_id);
    let expected = Expected::new(move |frame, session| {
        let mut response = call.read::<ProduceRequest>(frame)?;
        let is_last = !prove(firsts, &response, session);
        show(&mut response, transactional_id, session);
        let mut reply = call.reply::<ProduceRequest>(&response)?;
        reply.is_last = is_last;
        Ok(reply)
    });
    Ok(Action::Forward(segments, Some(expected.awaited_if(is_awaited))))
}

/// The only batch of a partition. A broker refuses any other data, so that passes unchanged.
fn batch_of(partition: &PartitionProduceData) -> Option<ClosedBatch> {
    ClosedBatch::new(partition.records.as_ref()?.slices.first()?.clone()).ok()
}

/// Returns the first batches in the request, or the error with which the gateway refuses it.
fn translate_producers(
    request: &mut ProduceRequest,
    session: &Session,
) -> Result<Result<Vec<ProducerPlace>, ErrorCode>, Violation> {
    let (route, mut firsts) = (&session.route, Vec::new());
    for topic in &mut request.topic_data {
        route.real_topic_id(&mut topic.topic_id);
        for partition in &mut topic.partition_data {
            let Some(batch) = batch_of(partition) else { continue };
            let header = batch.header();
            let shown = (header.producer_id, header.producer_epoch, header.base_sequence);
            let transactional_id =
                request.transactional_id.as_deref().filter(|_| header.attributes.is_transactional());
            let real = match (Standing::of(route, transactional_id, (shown.0, shown.1))?, transactional_id) {
                (Standing::Current(id), _) => (id, shown.1, shown.2),
                (Standing::Carried(entry), _) => {
                    let name = route.topic_name(&topic.name, topic.topic_id);
                    (entry.real.0, entry.real.1, entry.real_sequence(name, partition.index, shown.2))
                }
                (Standing::Zombie(_), _) => return Ok(Err(ErrorCode::INVALID_PRODUCER_EPOCH)),
                (Standing::Left, Some(_)) => return Ok(Err(ErrorCode::UNKNOWN_PRODUCER_ID)),
                (Standing::Left, None) => (route.term.real_producer(shown.0), shown.1, shown.2),
            };
            if Term::of_producer(shown.0).is_some_and(|issued| issued < route.term) {
                let place = (real.0, topic.name.clone(), topic.topic_id, partition.index);
                firsts.extend(Some(place).filter(|place| !session.is_proven(place)));
            }
            if real != shown {
                partition.records = Some(batch.with_producer(real.0, real.1, real.2).into());
            }
        }
    }
    Ok(Ok(firsts))
}

/// Notes which first batches the broker has accepted. Returns whether it has accepted all.
fn prove(firsts: Vec<ProducerPlace>, response: &ProduceResponse, session: &mut Session) -> bool {
    if firsts.is_empty() {
        return true;
    }
    let accepted = std::collections::BTreeSet::from_iter(response.responses.iter().flat_map(|topic| {
        let partitions = topic.partition_responses.iter().filter(|partition| partition.error_code == 0);
        partitions.map(|partition| (&topic.name, topic.topic_id, partition.index))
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
        topic
            .partition_responses
            .iter_mut()
            .for_each(|partition| session.route.show_epoch(&mut partition.current_leader.leader_epoch));
    }
    response
        .node_endpoints
        .retain_mut(|node| show_address(session, node.node_id, &mut node.host, &mut node.port));
}

//! Producer ids and transactions.
//!
//! The gateway never reports a success on its own authority. If it knows the outcome of an EndTxn, it sends the request with a producer
//! id that nobody has. A coordinator checks the client's permission before it compares that id.

use strait_failover::gateways::{CarriedTransaction, Producer, Term, Used};
use strait_wire::codec::request_frame;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::add_offsets_to_txn::AddOffsetsToTxnRequest;
use strait_wire::message::add_partitions_to_txn::AddPartitionsToTxnRequest;
use strait_wire::message::end_txn::{EndTxnRequest, EndTxnResponse};
use strait_wire::message::init_producer_id::InitProducerIdRequest;
use strait_wire::message::txn_offset_commit::TxnOffsetCommitRequest;

use super::groups::{note_group, show_member_error};
use super::{Call, Outcome, forward};
use crate::refusal::Refusable;
use crate::request::{Incoming, Violation};
use crate::route::Route;
use crate::session::{Action, Expected, Noted, Reply, Session};

const NOBODY: i64 = i64::MAX;
/// Every broker that has that version of EndTxn has this one of InitProducerId.
const INIT_VERSION: i16 = 4;
/// The default of Kafka's producer, for one whose InitProducerId no instance has seen.
const DEFAULT_TIMEOUT_MS: i32 = 60_000;

/// What a client's producer id is worth in this term.
pub(super) enum Standing<'a> {
    /// The cluster has issued it, and knows it by this id.
    Current(i64),
    Carried(&'a CarriedTransaction),
    /// Another producer had the transactional id at the last switch.
    Zombie(&'a CarriedTransaction),
    /// It is from an earlier term, and was not carried across.
    Left,
}

impl<'a> Standing<'a> {
    pub(super) fn of(
        route: &'a Route,
        transactional_id: Option<&str>,
        shown: Producer,
    ) -> Result<Self, Violation> {
        Ok(match Term::of_producer(shown.0) {
            Some(issued) if issued > route.term => return Err(Violation::LaterTerm),
            Some(issued) if issued < route.term => {
                match transactional_id.and_then(|id| route.arrival.transactions.get(id)) {
                    Some(entry) if entry.shown == shown => Self::Carried(entry),
                    Some(entry) if Some(issued) > route.arrival.last_uncarried => Self::Zombie(entry),
                    _ => Self::Left,
                }
            }
            _ => Self::Current(route.term.real_producer(shown.0)),
        })
    }

    /// The ids for the cluster, or else the error for a zombie or for a producer that was left behind.
    fn real(&self, epoch: i16, (fenced, left): (ErrorCode, ErrorCode)) -> Result<Producer, ErrorCode> {
        match self {
            Self::Current(id) => Ok((*id, epoch)),
            Self::Carried(entry) => Ok(entry.real),
            Self::Zombie(_) => Err(fenced),
            Self::Left => Err(left),
        }
    }
}

/// The errors of a request that has PRODUCER_FENCED from this version on. After UNKNOWN_PRODUCER_ID most libraries abort their
/// transaction and ask for new ids. kafka-python keeps its ids, whatever error AddPartitionsToTxn gets.
fn errors(incoming: &Incoming, fenced_from: i16) -> (ErrorCode, ErrorCode) {
    let fenced = if incoming.version() >= fenced_from {
        ErrorCode::PRODUCER_FENCED
    } else {
        ErrorCode::INVALID_PRODUCER_EPOCH
    };
    (fenced, ErrorCode::UNKNOWN_PRODUCER_ID)
}

fn refuse<R: Refusable>(incoming: &Incoming, request: &R, code: ErrorCode) -> Outcome {
    Ok(Action::Refuse(incoming.answer::<R>(&request.refused(code))?))
}

fn note(session: &mut Session, error_code: i16, id: Option<String>, timeout_ms: Option<i32>) {
    if let Some(id) = id.filter(|_| error_code == 0) {
        session.note(Noted::Name(Used::TransactionalId(id, timeout_ms)));
    }
}

fn show_producer(session: &Session, real: i64) -> Result<i64, Violation> {
    session.route.term.show_producer(real).ok_or(Violation::ProducerIdTooLarge(real))
}

pub(super) fn init_producer_id(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: InitProducerIdRequest = incoming.body()?;
    let shown = (request.producer_id, request.producer_epoch);
    (request.producer_id, request.producer_epoch) =
        match Standing::of(&session.route, request.transactional_id.as_deref(), shown)? {
            Standing::Left => (-1, -1),
            standing => match standing.real(shown.1, errors(incoming, INIT_VERSION)) {
                Ok(real) => real,
                Err(code) => return refuse(incoming, &request, code),
            },
        };
    let (call, segments) = (Call::of(incoming), incoming.with_body(&request)?);
    let expected = Expected::new(move |frame, session| {
        let mut response = call.read::<InitProducerIdRequest>(frame)?;
        response.producer_id = show_producer(session, response.producer_id)?;
        note(session, response.error_code, request.transactional_id, Some(request.transaction_timeout_ms));
        call.reply::<InitProducerIdRequest>(&response)
    });
    Ok(Action::Forward(segments, Some(expected)))
}

pub(super) fn add_partitions(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: AddPartitionsToTxnRequest = incoming.body()?;
    let (id, shown) = (
        request.v3_and_below_transactional_id.clone(),
        (request.v3_and_below_producer_id, request.v3_and_below_producer_epoch),
    );
    (request.v3_and_below_producer_id, request.v3_and_below_producer_epoch) =
        match Standing::of(&session.route, Some(&id), shown)?.real(shown.1, errors(incoming, 2)) {
            Ok(real) => real,
            Err(code) => return refuse(incoming, &request, code),
        };
    forward(incoming, &request, move |response, session| {
        let mut results =
            response.results_by_topic_v3_and_below.iter().flat_map(|topic| &topic.results_by_partition);
        note(session, results.next().map_or(-1, |result| result.partition_error_code), Some(id), None);
    })
}

pub(super) fn add_offsets(incoming: &Incoming, session: &mut Session) -> Outcome {
    let mut request: AddOffsetsToTxnRequest = incoming.body()?;
    let (id, shown) = (request.transactional_id.clone(), (request.producer_id, request.producer_epoch));
    (request.producer_id, request.producer_epoch) =
        match Standing::of(&session.route, Some(&id), shown)?.real(shown.1, errors(incoming, 2)) {
            Ok(real) => real,
            Err(code) => return refuse(incoming, &request, code),
        };
    forward(incoming, &request, move |response, session| {
        session.has_added_offsets |= response.error_code == 0;
        note(session, response.error_code, Some(id), None);
    })
}

pub(super) fn offset_commit(incoming: &Incoming, session: &mut Session) -> Outcome {
    let (mut request, route) = (incoming.body::<TxnOffsetCommitRequest>()?, &session.route);
    let (id, group, shown) = (
        request.transactional_id.clone(),
        request.group_id.clone(),
        (request.producer_id, request.producer_epoch),
    );
    let errors = (ErrorCode::INVALID_PRODUCER_EPOCH, ErrorCode::UNKNOWN_MEMBER_ID);
    (request.producer_id, request.producer_epoch) =
        match Standing::of(route, Some(&id), shown)?.real(shown.1, errors) {
            Ok(real) => real,
            Err(code) => return refuse(incoming, &request, code),
        };
    route.seat(&group, &mut request.member_id, &mut request.generation_id);
    let partitions = request.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
    partitions.for_each(|one| one.committed_leader_epoch = route.real_epoch(one.committed_leader_epoch));
    let is_member = request.generation_id >= 0;
    forward(incoming, &request, move |response, session| {
        let mut error_code = -1;
        for partition in response.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
            show_member_error(session, is_member, &mut partition.error_code);
            error_code = if error_code == 0 { 0 } else { partition.error_code };
        }
        note(session, error_code, Some(id), None);
        note_group(session, error_code, group, None);
    })
}

pub(super) fn end(incoming: &Incoming, session: &mut Session) -> Outcome {
    let (mut request, has_new_ids) = (incoming.body::<EndTxnRequest>()?, incoming.ends_with_new_ids());
    let (shown, outcome) = ((request.producer_id, request.producer_epoch), Some(request.committed));
    let standing = Standing::of(&session.route, Some(&request.transactional_id), shown)?;
    // The client may be repeating the request that ended its last transaction at the old cluster.
    let may_be_repeated =
        matches!(standing, Standing::Carried(entry) if !has_new_ids && entry.last_committed == outcome);
    (request.producer_id, request.producer_epoch) = match standing {
        Standing::Zombie(entry)
            if has_new_ids && entry.last_committed == outcome && entry.ended_with == shown =>
        {
            return end_elsewhere(incoming, request, entry.shown);
        }
        Standing::Left if !request.committed && has_new_ids => {
            return abort_with_new_ids(incoming, request, session);
        }
        Standing::Left if !request.committed => return end_elsewhere(incoming, request, (-1, -1)),
        standing => match standing.real(shown.1, errors(incoming, 2)) {
            Ok(real) => real,
            Err(code) => return refuse(incoming, &request, code),
        },
    };
    let (call, segments) = (Call::of(incoming), incoming.with_body(&request)?);
    let expected = Expected::new(move |frame, session| {
        let mut response = call.read::<EndTxnRequest>(frame)?;
        if may_be_repeated && response.error_code == ErrorCode::INVALID_TXN_STATE.0 {
            response.error_code = 0;
        }
        response.producer_id = show_producer(session, response.producer_id)?;
        note(session, response.error_code, Some(request.transactional_id), None);
        Ok(Reply {
            has_ended_transaction: response.error_code == 0,
            ..call.reply::<EndTxnRequest>(&response)?
        })
    });
    Ok(Action::Forward(segments, Some(expected)))
}

/// The transaction has ended at another cluster. If the client may use the transactional id here, it gets a success and `next` ids.
fn end_elsewhere(incoming: &Incoming, request: EndTxnRequest, next: Producer) -> Outcome {
    forward(incoming, &EndTxnRequest { producer_id: NOBODY, ..request }, move |response, _| {
        if response.error_code == ErrorCode::INVALID_PRODUCER_ID_MAPPING.0 {
            (response.error_code, (response.producer_id, response.producer_epoch)) = (0, next);
        }
    })
}

/// The client expects the ids for its next transaction, which only InitProducerId can give.
fn abort_with_new_ids(
    incoming: &Incoming,
    EndTxnRequest { transactional_id, .. }: EndTxnRequest,
    session: &Session,
) -> Outcome {
    let transaction_timeout_ms = session
        .route
        .arrival
        .transaction_timeouts
        .get(&transactional_id)
        .copied()
        .unwrap_or(DEFAULT_TIMEOUT_MS);
    let request = InitProducerIdRequest {
        transactional_id: Some(transactional_id),
        transaction_timeout_ms,
        ..Default::default()
    };
    let call = Call::of(incoming);
    let segments = request_frame(&request, INIT_VERSION, call.correlation_id, incoming.client_id())?;
    let expected = Expected::new(move |frame, session| {
        let given = Call { version: INIT_VERSION, ..call }.read::<InitProducerIdRequest>(frame)?;
        note(session, given.error_code, request.transactional_id, None);
        call.reply::<EndTxnRequest>(&EndTxnResponse {
            throttle_time_ms: given.throttle_time_ms,
            error_code: given.error_code,
            producer_id: show_producer(session, given.producer_id)?,
            producer_epoch: given.producer_epoch,
        })
    });
    Ok(Action::Forward(segments, Some(expected)))
}

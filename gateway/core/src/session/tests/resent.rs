//! Batches that an idempotent producer sends again after a failover.

use strait_failover::gateways::CopiedBatches;
use strait_replicator_core::copy::{ProducerRun, ProducerRuns};
use strait_replicator_core::state_record::StoredPosition;
use strait_wire::batch::{DecompressionLimit, Record, open};

use super::*;
use crate::tails::TailRecords;

/// The stored position is at offset 100, and has the sequences 30 to 39 of the producer 8. The copy ends at `end`.
fn after_failover(end: i64) -> Session {
    let run =
        ProducerRun { producer_id: 8, last_sequence: 39, records: 10, last_offset: 99, ..Default::default() };
    let position = StoredPosition {
        source_offset: 100,
        target_offset: 100,
        alignment: Some(Box::default()),
        producers: ProducerRuns::encode([run].into_iter()),
        ..StoredPosition::default()
    };
    let place = ("orders".to_owned(), 0);
    let mut arrival = Arrival::default().next([(&place.0, REAL_ID, Some(SHOWN_ID))]);
    arrival.copied.push(CopiedBatches::at_positions(Term::FIRST, [(&place, &position, end)], 0));
    let directive = Directive { term: TERM, ..Directive::first("west".to_owned(), None) };
    Session { route: Arc::new(Route::new(&directive, arrival, |_| false)), ..session() }
}

/// Whether the gateway answers a batch as a duplicate. All batches have the same record, which is also the last one of any tail.
fn is_dropped(session: &mut Session, producer_id: i64, sequence: i32) -> bool {
    let request = produce(None, (producer_id, 0), sequence);
    let early = session.on_arrival(&session.read(frame_of(&request, 13)).expect("a request"), 0);
    assert!(early.expect("a request").is_empty(), "the batches before it may be lost");
    let same = open(&batch((-1, -1), -1, false), DecompressionLimit(1 << 20)).expect("records").remove(0);
    for tail in session.take_unread_tails() {
        let mut records = TailRecords::default();
        for offset in tail.offsets() {
            let timestamp = same.timestamp + offset + 1 - tail.offsets().end;
            records.push(&tail, &Record { offset, timestamp, ..same.clone() });
        }
        session.route.tails.on_read(&tail, records);
    }
    let answer = ProduceResponse::default();
    let response = exchange(session, &request, 13, &answer).response;
    let mut partitions = response.responses.iter().flat_map(|topic| &topic.partition_responses);
    partitions.any(|partition| partition.error_code == ErrorCode::DUPLICATE_SEQUENCE_NUMBER.0)
}

#[test]
fn a_client_that_may_be_kafka_js_gets_no_error_for_a_dropped_batch() {
    let (mut session, mut request) = (after_failover(100), produce(None, (8, 0), 39));
    (request.topic_data[0].name, request.topic_data[0].topic_id) = ("orders".to_owned(), Uuid::ZERO);
    session.on_arrival(&session.read(frame_of(&request, 7)).expect("a request"), 0).expect("a request");
    let response = exchange(&mut session, &request, 7, &ProduceResponse::default()).response;
    let partition = &response.responses[0].partition_responses[0];
    assert_eq!((partition.error_code, partition.base_offset), (0, -1));
}

#[test]
fn a_batch_is_dropped_only_if_it_was_copied() {
    let current = TERM.show_producer(8).expect("it fits");
    // The end of the copy, the producer and its sequence.
    for (end, producer_id, sequence, expected) in [
        (100, 8, 30, true),
        (100, 8, 39, true),
        (100, 8, 29, false),
        (100, 8, 40, false),
        (100, 8, 45, false),
        (100, current, 39, false),
        (99, 8, 39, false),
        (101, 8, 40, true),
        (101, 8, 41, false),
        (103, 8, 42, true),
        (101, 9, 0, true),
        (101, 9, 1, false),
        (101, current, 0, false),
    ] {
        let is_dropped = is_dropped(&mut after_failover(end), producer_id, sequence);
        assert_eq!(is_dropped, expected, "{end} {producer_id} {sequence}");
    }
}

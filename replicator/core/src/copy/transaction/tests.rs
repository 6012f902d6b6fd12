use strait_wire::batch::{Entry, closed_batches};
use strait_wire::error_code::ErrorCode;
use strait_wire::record_data::RecordData;

use super::*;
use crate::copy::BatchOutcome;
use crate::copy::testing::{TRANSACTIONAL, batch, fetch, running, send, target_with, write_all};
use crate::rewrite::Prepared;

struct Shard {
    cycle: TransactionCycle,
    publisher: PositionPublisher,
    partitions: [PartitionReplicator; 2],
    conditions: TransactionConditions,
}

impl Shard {
    /// Its partition has asked for a transaction, and the cycle for a producer epoch.
    fn initializing() -> Self {
        let conditions = TransactionConditions {
            now_ms: 0,
            target_round_trip_ms: 0,
            is_stopping: false,
            has_unanswered_position: false,
        };
        let (cycle, publisher) = Default::default();
        let mut shard =
            Self { cycle, publisher, partitions: [running(100, 100), running(100, 100)], conditions };
        assert!(shard.poll().is_none());
        shard.queue(100);
        shard.cycle.want(0);
        assert!(matches!(shard.poll(), Some(TransactionRequest::Initialize)));
        shard
    }

    /// The transaction has been open since time 0, and the target has acknowledged ten records in it.
    fn open() -> Self {
        let mut shard = Self::initializing();
        shard.on(TransactionEvent::Initialized(TRANSACTIONAL));
        assert!(matches!(
            shard.poll(),
            Some(TransactionRequest::AddPartitions { with_state_topic: true, .. })
        ));
        assert_eq!(shard.on(TransactionEvent::PartitionsAdded), TransactionEffect::Changed(vec![0]));
        assert!(shard.poll().is_none() && shard.cycle.takes(0));
        write_all(&mut shard.partitions[0], 100);
        shard
    }

    /// The first EndTxn is on its way.
    fn committing() -> Self {
        let mut shard = Self::open();
        shard.conditions.now_ms = OPEN_MS;
        let Some(TransactionRequest::WritePositions { positions, .. }) = shard.poll() else {
            panic!("no positions")
        };
        assert_eq!(positions[0].position.source_offset, 110);
        shard.on(TransactionEvent::PositionsWritten);
        assert!(matches!(shard.poll(), Some(TransactionRequest::Commit { is_retry: false, .. })));
        shard
    }

    fn queue(&mut self, base: i64) {
        fetch(&mut self.partitions[0], vec![Prepared { transactional: true, ..batch(base, 0, "v") }]);
    }

    /// The second partition asks to join with a batch.
    fn want_second(&mut self) -> Option<TransactionRequest> {
        fetch(&mut self.partitions[1], vec![Prepared { transactional: true, ..batch(100, 0, "v") }]);
        self.cycle.want(1);
        self.poll()
    }

    /// Closes the open transaction, and returns the partitions and source offsets that it commits.
    fn commit(&mut self) -> Vec<(usize, i64)> {
        self.poll();
        self.conditions.now_ms += OPEN_MS;
        let Some(TransactionRequest::WritePositions { positions, .. }) = self.poll() else {
            panic!("no positions")
        };
        self.on(TransactionEvent::PositionsWritten);
        self.poll();
        assert!(matches!(self.on(TransactionEvent::Committed), TransactionEffect::Committed(_)));
        positions.iter().map(|stored| (stored.index, stored.position.source_offset)).collect()
    }

    /// Lets a partition read the target's end after its backoff.
    fn look(&mut self, index: usize, log_end: i64) {
        assert!(self.partitions[index].poll_target_end(u64::MAX / 2));
        self.partitions[index].on_target_end(&crate::copy::TargetEnd { log_end, ..target_with(100) }, 0);
    }

    fn poll(&mut self) -> Option<TransactionRequest> {
        self.cycle.poll(&mut self.partitions, &mut self.publisher, self.conditions)
    }

    fn on(&mut self, event: TransactionEvent) -> TransactionEffect {
        self.cycle.on_event(event, &mut self.partitions, &mut self.publisher, 0)
    }
}

#[test]
fn the_position_moves_with_the_commit_and_the_next_transaction_keeps_the_epoch() {
    let mut shard = Shard::committing();
    assert_eq!(shard.partitions[0].position().source_offset, 100);
    assert!(matches!(shard.on(TransactionEvent::Committed), TransactionEffect::Committed(_)));
    assert_eq!(shard.partitions[0].position().source_offset, 110);
    shard.cycle.want(0);
    assert!(matches!(shard.poll(), Some(TransactionRequest::AddPartitions { .. })));
}

#[test]
fn a_commit_that_was_retried_is_followed_by_a_new_epoch() {
    let mut shard = Shard::committing();
    shard.on(TransactionEvent::CommitFailed);
    assert!(matches!(shard.poll(), Some(TransactionRequest::Commit { is_retry: true, .. })));
    shard.on(TransactionEvent::Committed);
    shard.cycle.want(0);
    assert!(matches!(shard.poll(), Some(TransactionRequest::Initialize)));
}

#[test]
fn an_unanswered_addition_is_fenced_right_after_the_commit() {
    let mut shard = Shard::open();
    shard.cycle.on_unanswered_addition();
    assert_eq!(shard.commit(), [(0, 110)]);
    assert!(matches!(shard.poll(), Some(TransactionRequest::Initialize)));
    shard.on(TransactionEvent::Initialized(TRANSACTIONAL));
    assert!(shard.poll().is_none());
}

#[test]
fn a_doubted_partition_is_checked_with_the_next_epoch_that_succeeds() {
    let mut shard = Shard::open();
    shard.cycle.doubt(1);
    assert_eq!(shard.commit(), [(0, 110)]);
    assert!(matches!(shard.poll(), Some(TransactionRequest::Initialize)));
    shard.on(TransactionEvent::InitializationFailed(PartitionState::Waiting));
    assert!(shard.poll().is_none());

    shard.cycle.retry_doubts();
    assert!(matches!(shard.poll(), Some(TransactionRequest::Initialize)));
    shard.cycle.doubt(0);
    assert_eq!(Vec::from_iter(shard.cycle.partitions_to_check()), [1]);
    shard.on(TransactionEvent::Initialized(TRANSACTIONAL));
    assert!(matches!(shard.poll(), Some(TransactionRequest::Initialize)));
    assert_eq!(Vec::from_iter(shard.cycle.partitions_to_check()), [0]);
}

#[test]
fn after_a_partition_was_removed_none_joins_before_the_next_epoch() {
    let mut shard = Shard::open();
    shard.cycle.on_removed(&shard.partitions[1]);
    shard.cycle.want(1);
    assert!(shard.poll().is_none());
    shard.conditions.now_ms = OPEN_MS;
    assert!(matches!(shard.poll(), Some(TransactionRequest::WritePositions { .. })));
    shard.on(TransactionEvent::PositionsWritten);
    shard.poll();
    shard.on(TransactionEvent::Committed);
    assert!(matches!(shard.poll(), Some(TransactionRequest::Initialize)));
    shard.on(TransactionEvent::InitializationFailed(PartitionState::Waiting));
    shard.cycle.want(0);
    assert!(matches!(shard.poll(), Some(TransactionRequest::Initialize)));
    shard.on(TransactionEvent::Initialized(TRANSACTIONAL));
    assert!(matches!(shard.poll(), Some(TransactionRequest::AddPartitions { .. })));
}

#[test]
fn what_only_the_state_topic_knows_is_reloaded() {
    let mut unknown_result = Shard::committing();
    unknown_result.on(TransactionEvent::CommitFailed);
    unknown_result.poll();
    unknown_result.on(TransactionEvent::CommitFailed);
    let mut reset_member = Shard::committing();
    reset_member.partitions[0].reset(0);
    reset_member.on(TransactionEvent::Committed);
    let mut late_position = Shard::open();
    (late_position.conditions.now_ms, late_position.conditions.has_unanswered_position) = (OPEN_MS, true);
    for mut shard in [unknown_result, reset_member, late_position] {
        assert!(matches!(shard.poll(), Some(TransactionRequest::Reload(_))));
        shard.publisher.on_interval();
        assert!(shard.publisher.poll(&mut shard.partitions).is_none(), "no older position may follow");
    }
}

#[test]
fn a_refused_batch_is_sent_again_and_the_batches_before_it_are_committed() {
    for code in
        [ErrorCode::NOT_ENOUGH_REPLICAS, ErrorCode::TOPIC_AUTHORIZATION_FAILED, ErrorCode::MESSAGE_TOO_LARGE]
    {
        let mut shard = Shard::open();
        for base in [110, 120] {
            shard.queue(base);
            assert!(send(&mut shard.partitions[0]));
        }
        for code in [code, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER] {
            shard.partitions[0].on_outcome(BatchOutcome::Refused { code }, 0);
            assert_eq!(shard.partitions[0].wants(), Wants::Nothing);
        }
        assert_eq!(shard.commit(), [(0, 110)], "{code}");
        let mut identities = crate::copy::Identities::default();
        identities.set_transactional(TRANSACTIONAL);
        let again = shard.partitions[0].take_outgoing(&identities, true).expect("the refused batch");
        let Some(Ok(Entry::Closed(batch))) =
            closed_batches(RecordData::from(again.batch).into_bytes()).next()
        else {
            panic!("no batch")
        };
        assert_eq!((again.records, batch.header().base_sequence), (10, 10));
        assert!(!send(&mut shard.partitions[0]), "the first batch of a transaction is in flight alone");
    }
}

#[test]
fn a_batch_that_is_accepted_behind_a_refused_one_aborts_the_transaction() {
    let mut shard = Shard::open();
    for base in [110, 120] {
        shard.queue(base);
        assert!(send(&mut shard.partitions[0]));
    }
    shard.partitions[0].on_outcome(BatchOutcome::Refused { code: ErrorCode::NOT_ENOUGH_REPLICAS }, 0);
    shard.partitions[0].on_outcome(BatchOutcome::Acked { base_offset: 110 }, 0);
    shard.conditions.now_ms = OPEN_MS;
    assert!(matches!(shard.poll(), Some(TransactionRequest::Initialize)));
}

#[test]
fn a_partition_that_is_refused_shows_why_and_the_others_commit() {
    let forbidden = PartitionState::Unauthorized { code: ErrorCode::TOPIC_AUTHORIZATION_FAILED };
    let mut at_coordinator = Shard::open();
    at_coordinator.want_second();
    at_coordinator.on(TransactionEvent::PartitionsRefused(vec![(1, forbidden.clone())]));
    let mut at_leader = Shard::open();
    at_leader.want_second();
    at_leader.on(TransactionEvent::PartitionsAdded);
    assert!(send(&mut at_leader.partitions[1]));
    at_leader.partitions[1]
        .on_outcome(BatchOutcome::Refused { code: ErrorCode::TOPIC_AUTHORIZATION_FAILED }, 0);
    for mut shard in [at_coordinator, at_leader] {
        assert_eq!(shard.commit(), [(0, 110)]);
        assert!(shard.poll().is_none(), "the refused partition waits for its backoff");
        shard.look(1, 100);
        assert_eq!(
            (shard.partitions[1].wants(), shard.partitions[1].shown_state()),
            (Wants::Transaction, &forbidden)
        );
    }
}

#[test]
fn a_partition_that_spoiled_a_transaction_shares_the_next_with_no_healthy_one() {
    let mut shard = Shard::open();
    shard.want_second();
    shard.on(TransactionEvent::PartitionsAdded);
    assert!(send(&mut shard.partitions[1]));
    shard.partitions[1].on_outcome(BatchOutcome::Ambiguous, 0);
    shard.cycle.on_spoiled();
    assert!(matches!(shard.poll(), Some(TransactionRequest::Initialize)));
    assert!(shard.partitions.iter().all(|member| member.is_recovering() && member.is_idle()));
    shard.on(TransactionEvent::Initialized(TRANSACTIONAL));
    (0..2).for_each(|index| shard.look(index, 111));
    shard.queue(100);
    shard.cycle.want(0);
    let mut request = shard.want_second();
    for index in [1, 0] {
        let Some(TransactionRequest::AddPartitions { partitions, .. }) = request else {
            panic!("{request:?}")
        };
        assert_eq!(partitions, [index]);
        shard.on(TransactionEvent::PartitionsAdded);
        write_all(&mut shard.partitions[index], 111);
        assert_eq!(shard.commit(), [(index, 110)]);
        request = shard.poll();
    }
    assert!(!shard.partitions.iter().any(PartitionReplicator::is_suspect));
}

#[test]
fn a_busy_transaction_to_a_far_target_stays_open_for_longer() {
    let mut shard = Shard::open();
    shard.queue(110);
    (shard.conditions.target_round_trip_ms, shard.conditions.now_ms) = (40, 1_199);
    assert!(shard.poll().is_none());
    shard.conditions.now_ms = 1_200;
    assert!(matches!(shard.poll(), Some(TransactionRequest::WritePositions { .. })));
}

#[test]
fn a_batch_that_waits_for_the_commit_does_not_keep_the_transaction_open() {
    let mut shard = Shard::open();
    fetch(&mut shard.partitions[0], vec![batch(110, 0, "v")]);
    (shard.conditions.target_round_trip_ms, shard.conditions.now_ms) = (40, OPEN_MS);
    assert!(matches!(shard.poll(), Some(TransactionRequest::WritePositions { .. })));
}

#[test]
fn a_commit_waits_for_a_publication() {
    let mut shard = Shard::open();
    shard.publisher.on_interval();
    shard.publisher.poll(&mut shard.partitions);
    shard.conditions.is_stopping = true;
    assert!(shard.poll().is_none());
    let written = crate::copy::WriteResult { is_written: true, has_unanswered_position: false };
    shard.publisher.on_written(written, &mut shard.partitions);
    assert!(matches!(shard.poll(), Some(TransactionRequest::WritePositions { .. })));
}

#[test]
fn without_the_permission_a_flow_waits_only_if_it_requires_transactions() {
    let forbidden = PartitionState::Unauthorized { code: ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED };
    for (event, is_required) in [
        (TransactionEvent::InitializationForbidden, false),
        (TransactionEvent::InitializationFailed(forbidden.clone()), true),
    ] {
        let mut shard = Shard::initializing();
        shard.on(event);
        let is_waiting = *shard.partitions[0].shown_state() == forbidden;
        assert_eq!((is_waiting, shard.cycle.is_unavailable()), (is_required, !is_required));
        assert!(!shard.cycle.is_needed());
    }
}

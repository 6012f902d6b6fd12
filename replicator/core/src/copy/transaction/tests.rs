use super::*;
use crate::copy::testing::{TRANSACTIONAL, batch, fetch, running, write_all};
use crate::rewrite::Prepared;

struct Shard {
    cycle: TransactionCycle,
    publisher: PositionPublisher,
    partitions: [PartitionReplicator; 1],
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
        let mut shard = Self { cycle, publisher, partitions: [running(100, 100)], conditions };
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
        assert_eq!(shard.on(TransactionEvent::PartitionsAdded), TransactionEffect::Joined(vec![0]));
        assert!(shard.poll().is_none() && shard.cycle.takes(0, shard.partitions[0].generation()));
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
fn after_a_partition_was_removed_none_joins_before_the_next_epoch() {
    let mut shard = Shard::open();
    shard.cycle.on_removed(1);
    shard.cycle.want(0);
    assert!(shard.poll().is_none());
    shard.conditions.now_ms = OPEN_MS;
    assert!(matches!(shard.poll(), Some(TransactionRequest::WritePositions { .. })));
    shard.on(TransactionEvent::PositionsWritten);
    shard.poll();
    shard.on(TransactionEvent::Committed);
    assert!(matches!(shard.poll(), Some(TransactionRequest::Initialize)));
    shard.on(TransactionEvent::InitializationFailed);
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
fn a_failed_batch_aborts_the_transaction_and_resets_its_members() {
    let mut shard = Shard::open();
    shard.cycle.on_failure(0);
    assert!(matches!(shard.poll(), Some(TransactionRequest::Initialize)));
    assert!(shard.partitions[0].is_recovering() && shard.partitions[0].is_idle());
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
    for is_required in [false, true] {
        let mut shard = Shard::initializing();
        shard.on(TransactionEvent::InitializationForbidden { is_required });
        let is_waiting = matches!(shard.partitions[0].state(), PartitionState::Unauthorized { .. });
        assert_eq!((is_waiting, shard.cycle.is_unavailable()), (is_required, !is_required));
        assert!(!shard.cycle.is_needed());
    }
}

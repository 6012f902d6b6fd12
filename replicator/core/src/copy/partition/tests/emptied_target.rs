//! A broker that has lost the end of a log, or all of it, accepts the next batch at an offset that was already taken.

use super::*;

/// Has copied the source offsets 0 to 19 to the same target offsets.
fn with_twenty_records() -> PartitionReplicator {
    let mut replicator = running(0);
    replicator.on_fetched(vec![batch(0, 20)], 20);
    send(&mut replicator).expect("a batch");
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 0 }, 0);
    replicator
}

fn write(replicator: &mut PartitionReplicator, item: Prepared, base_offset: i64) -> Progress {
    let next = item.source_next;
    replicator.on_fetched(vec![item], next);
    send(replicator).expect("a batch");
    replicator.on_outcome(BatchOutcome::Acked { base_offset }, 0)
}

fn read_end(replicator: &mut PartitionReplicator, tail: &TargetEnd) {
    assert!(replicator.poll_target_end(60_000));
    replicator.on_target_end(tail, 0);
}

#[test]
fn an_acknowledgement_below_the_position_is_a_loss_however_long_the_log_is_by_then() {
    for (base_offset, records) in [(0, 10), (0, 30), (15, 10)] {
        let mut replicator = with_twenty_records();
        assert_eq!(write(&mut replicator, batch(20, records), base_offset), Progress::default());
        assert_eq!((replicator.position().source_offset, replicator.fetch_offset()), (20, None));
        let tail = TargetEnd { log_end: base_offset + records, ..ours(20 + records) };
        let lost =
            PartitionState::Truncated { side: Side::Target, first_offset: base_offset, last_offset: 19 };
        for _ in 0..2 {
            read_end(&mut replicator, &tail);
            assert_eq!(replicator.state(), &lost);
            replicator.resume(0);
        }
        assert_eq!(
            replicator.accept_truncated_target(&tail, 0),
            None,
            "the lost records would be out of order"
        );
        read_end(&mut replicator, &tail);
        fetch_again(&mut replicator, &batch(20, records + 5));
        assert_eq!(send(&mut replicator).map(|sent| sent.records), Some(5), "nothing is written twice");
    }
}

#[test]
fn records_that_were_lost_before_a_transaction_are_copied_again() {
    let mut replicator = with_twenty_records();
    write(&mut replicator, Prepared { transactional: true, ..batch(20, 30) }, 0);
    assert!(replicator.uncommitted_position().is_none());
    let aborted = TargetEnd { log_end: 31, ..nothing() };
    read_end(&mut replicator, &aborted);
    assert_eq!(replicator.state().name(), StateName::Truncated);
    assert_eq!(replicator.accept_truncated_target(&aborted, 0), Some(0));
}

#[test]
fn a_transaction_that_has_lost_a_batch_is_not_committed() {
    let mut replicator = with_twenty_records();
    for base in [20, 30] {
        write(&mut replicator, Prepared { transactional: true, ..batch(base, 10) }, 20);
    }
    assert!(replicator.uncommitted_position().is_none());
    read_end(&mut replicator, &TargetEnd { log_end: 31, ..ours(20) });
    assert_eq!(replicator.fetch_offset(), Some(20));
}

#[test]
fn a_loss_of_other_writers_records_alone_does_not_stop_the_partition() {
    let mut replicator = with_twenty_records();
    replicator.reset(0);
    read_end(&mut replicator, &TargetEnd { log_end: 25, ..ours(20) });
    assert_eq!(write(&mut replicator, batch(20, 10), 20).records, 10);
}

//! A target that has expired the producer accepts any sequence, also behind a batch that it refused.

use super::*;

/// A partition whose only batch so far, of 10 records with this timestamp, is acknowledged.
fn acknowledged_at(timestamp: i64) -> PartitionReplicator {
    let mut replicator = running(0);
    replicator.on_fetched(vec![batch_at(0, 10, timestamp)], 10);
    send(&mut replicator).expect("the first batch");
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 0 }, 0);
    replicator
}

fn send_all(replicator: &mut PartitionReplicator) -> usize {
    std::iter::from_fn(|| send(replicator)).count()
}

#[test]
fn nothing_is_sent_behind_a_batch_while_the_target_may_have_expired_the_producer() {
    const OLD_BEFORE: i64 = 1_000;
    for (acknowledged, queued, in_flight) in [
        (1_000, [1_000, 1_000, 1_000], 3),
        (999, [2_000, 2_000, 2_000], 1),
        // Kafka looks at the timestamp of the last batch, not at the highest one.
        (2_000, [2_000, 999, 2_000], 2),
        (2_000, [-1, 2_000, 2_000], 1),
    ] {
        let mut replicator = acknowledged_at(acknowledged);
        let batches = (1..).zip(queued).map(|(index, timestamp)| batch_at(index * 10, 10, timestamp));
        replicator.on_fetched(batches.collect(), 40);
        replicator.set_old_before(OLD_BEFORE);
        assert_eq!(send_all(&mut replicator), in_flight, "{acknowledged}, then {queued:?}");
    }
}

#[test]
fn the_window_opens_again_when_a_recent_batch_is_acknowledged() {
    let mut replicator = acknowledged_at(0);
    replicator.set_old_before(1_000);
    replicator.on_fetched((1..5).map(|index| batch_at(index * 10, 10, 2_000)).collect(), 50);
    assert_eq!(send_all(&mut replicator), 1);
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 10 }, 0);
    assert_eq!(send_all(&mut replicator), 3);
}

/// The target wrote sequences 20 to 39 directly behind 0 to 9, and others may have written afterwards.
#[test]
fn sequences_that_the_target_skipped_stop_the_partition() {
    for log_end in [30, 45] {
        let mut replicator = acknowledged_at(0);
        replicator.reset(0);
        let base_sequence = Sequence::from_offset(20);
        let written = WrittenBatch { origin: Origin::SOURCE, base_sequence, base_offset: 10, records: 20 };
        while replicator.poll_target_end(60_000) {
            let batches = replicator.searches_batches().then(|| vec![written]);
            replicator.on_target_end(&TargetEnd { log_end, batches, ..ours(40) }, 0);
        }
        assert_eq!(replicator.state().name(), StateName::Diverged, "{log_end}");
        assert!(replicator.state().to_string().contains("missing 10 records before its offset 10"));
        assert_eq!(replicator.position().source_offset, 10);
    }
}

#[test]
fn a_batch_that_compaction_removed_at_the_target_was_not_skipped() {
    let mut replicator = acknowledged_at(0);
    replicator.reset(0);
    let base_sequence = Sequence::from_offset(20);
    let written = WrittenBatch { origin: Origin::SOURCE, base_sequence, base_offset: 20, records: 20 };
    assert!(replicator.poll_target_end(60_000));
    replicator.on_target_end(&TargetEnd { batches: Some(vec![written]), ..ours(40) }, 0);
    assert_eq!(replicator.state(), &PartitionState::Running);
}

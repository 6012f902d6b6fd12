//! A partition that never had a record accepts only sequence 0 from Kafka 4.5 on.

use super::*;

/// The first batch that is sent when the source has offsets 100 to 119 and the target has these batches of ours, each
/// as its base offset, base sequence and records. Returns its base sequence and its number of records.
fn first_sent(stored: Position, log_end: i64, written: &[(i64, i64, i64)]) -> (i32, i64) {
    let batches = written.iter().map(|&(base_offset, sequence, records)| {
        let base_sequence = Sequence::from_offset(sequence);
        WrittenBatch { origin: Origin::SOURCE, base_sequence, base_offset, records }
    });
    let sequences = written.last().map(|(_, sequence, records)| Sequences::beginning_at(sequence + records));
    let mut replicator = PartitionReplicator::new(SETTINGS, stored, false);
    while replicator.poll_target_end(60_000) {
        let batches = replicator.searches_batches().then(|| batches.clone().collect());
        let sequences = sequences.clone().unwrap_or_default();
        replicator.on_target_end(
            &TargetEnd { sequences, log_end, batches, extent: None, ..TargetEnd::default() },
            0,
        );
    }
    fetch_again(&mut replicator, &batch(100, 20));
    assert!(replicator.position().is_gap_free());
    let sent = send(&mut replicator).expect("a batch");
    (closed(&sent).header().base_sequence, sent.records)
}

#[test]
fn a_copy_that_begins_above_offset_zero_begins_with_sequence_zero() {
    let stored = Position::beginning_at(Uuid::default(), 100);
    assert_eq!(first_sent(stored.clone(), 0, &[]), (0, 20));
    assert_eq!(first_sent(stored, 5, &[(0, 0, 5)]), (5, 15));
}

#[test]
fn a_position_with_another_first_sequence_follows_what_the_target_has() {
    for (log_end, written, sent) in [
        (0, vec![], (0, 20)),
        // The flow began with sequence 0, and was killed before it stored a position.
        (5, vec![(0, 0, 5)], (5, 15)),
        (8, vec![(0, 0, 5)], (5, 15)),
        // The flow began with the stored sequence.
        (5, vec![(0, 100, 5)], (105, 15)),
        (105, vec![(100, 100, 5)], (105, 15)),
        // Only others have written.
        (7, vec![], (100, 20)),
    ] {
        assert_eq!(first_sent(position(100), log_end, &written), sent, "{log_end}, {written:?}");
    }
}

#[test]
fn a_remote_partition_that_was_created_again_begins_with_sequence_zero() {
    let mut map = OffsetMap::new(100, 0);
    map.push(100, 0, 50).expect("in order");
    let stored = Position { target_offset: 50, map: map.open_part(), ..position(150) };
    let mut replicator = PartitionReplicator::new(SETTINGS, stored, false);
    assert!(replicator.poll_target_end(0));
    replicator.on_target_end(&nothing(), 0);
    assert_eq!(replicator.accept_truncated_target(&nothing(), 0), Some(100));
    assert_eq!(first_sent(replicator.position().clone(), 0, &[]), (0, 20));
}

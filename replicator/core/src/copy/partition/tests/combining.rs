//! Batches that wait for the target leave as one.

use super::*;

/// A partition with one batch in flight, behind which these fetches wait, each with one batch of so many records.
fn waiting(fetches: &[i64]) -> PartitionReplicator {
    let mut replicator = running(0);
    replicator.set_rules(RULES);
    replicator.on_fetched(vec![batch(0, 1)], 1);
    assert_eq!(send(&mut replicator).map(|sent| sent.records), Some(1), "a lone batch leaves at once");
    let mut offset = 1;
    for records in fetches {
        replicator.on_fetched(vec![batch(offset, *records)], offset + records);
        offset += records;
    }
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 0 }, 0);
    replicator
}

fn sent_within(replicator: &mut PartitionReplicator, room: RequestRoom) -> Vec<i64> {
    let sent = std::iter::from_fn(|| replicator.take_outgoing_within(&identities(), room));
    sent.map(|sent| sent.records).collect()
}

#[test]
fn small_batches_of_several_fetches_become_one_and_larger_ones_only_for_a_slow_target() {
    for (is_target_slow, records) in [(false, vec![6, 500, 500, 2]), (true, vec![1_008])] {
        let mut replicator = waiting(&[1, 2, 3, 500, 500, 1, 1]);
        let room = RequestRoom { is_target_slow, ..RequestRoom::UNLIMITED };
        assert_eq!(sent_within(&mut replicator, room), records);
        assert_eq!(replicator.queued_bytes(), 0);
    }
}

#[test]
fn a_batch_that_is_not_small_passes_closed() {
    let (mut replicator, first) = (waiting(&[]), batch(1, 500));
    let queued = first.batch().expect("data").bytes().clone();
    replicator.on_fetched(vec![first], 501);
    replicator.on_fetched(vec![batch(501, 500)], 1_001);
    let sent = send(&mut replicator).expect("a batch");
    assert!(queued.as_ptr_range().contains(&sent.batch.payload.as_ptr()), "the payload was copied");
}

#[test]
fn a_combined_batch_maps_each_record_over_the_gaps_between_them() {
    let mut replicator = waiting(&[1]);
    let marker = Prepared::skipped(2, 3, 0, crate::rewrite::SkipReason::Control);
    replicator.on_fetched(vec![marker, batch(3, 2)], 5);
    assert_eq!(send(&mut replicator).map(|sent| sent.records), Some(3));
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 1 }, 0);
    assert_eq!((replicator.position().source_offset, replicator.last_copied()), (5, Some((4, 3))));
}

#[test]
fn batches_are_not_combined_across_the_cut_that_isolates_a_refused_record() {
    let mut replicator = waiting(&[1, 1, 1, 1]);
    assert_eq!(send(&mut replicator).map(|sent| sent.records), Some(4));
    replicator.on_outcome(BatchOutcome::Refused { code: ErrorCode::INVALID_RECORD }, 0);
    assert!(replicator.poll_target_end(0));
    replicator.on_target_end(&ours(1), 0);
    (1..5).for_each(|offset| replicator.on_fetched(vec![batch(offset, 1)], offset + 1));
    assert_eq!(send(&mut replicator).map(|sent| sent.records), Some(2));
}

#[test]
fn no_batch_exceeds_the_room_in_the_request() {
    let mut replicator = waiting(&[[500].as_slice(), &[1; 40]].concat());
    let (room, mut records) = (RequestRoom { bytes: 1_000, is_target_slow: true }, 1);
    while let Some(sent) = replicator.take_outgoing_within(&identities(), room) {
        assert!(sent.size <= room.bytes, "{} bytes", sent.size);
        assert_eq!(i64::from(closed(&sent).header().base_sequence), records);
        replicator.on_outcome(BatchOutcome::Acked { base_offset: records }, 0);
        records += sent.records;
    }
    assert_eq!((records, replicator.position().source_offset), (541, 541));
}

/// Such records compress so well that the target's `max.message.bytes` would allow hundreds of megabytes of them in a batch.
#[test]
fn a_combined_batch_is_small_enough_for_consumers_to_decompress() {
    let (value, decompression_limit) = (Bytes::from(vec![b'x'; 20_000]), DecompressionLimit(256 << 20));
    let record = |offset| {
        let mut builder = BatchBuilder::new(Compression::Zstd, 0);
        builder.push(0, None, Some(&value), &[]);
        let batch = builder.finish(Stamp::NONE, offset).expect("a small batch");
        Prepared { leader_epoch: 0, ..Prepared::closed(batch, offset + 1) }
    };
    for records_per_fetch in [1, 500] {
        let mut replicator = waiting(&[]);
        replicator.set_rules(WriteRules {
            coalesce: CoalesceRules { decompression_limit, ..RULES.coalesce },
            ..RULES
        });
        for base in (1..=500).step_by(records_per_fetch) {
            let next = base + records_per_fetch as i64;
            replicator.on_fetched((base..next).map(record).collect(), next);
        }
        let sent =
            sent_within(&mut replicator, RequestRoom { is_target_slow: true, ..RequestRoom::UNLIMITED });
        assert_eq!(sent, [208, 208, 84], "4 MiB hold 208 of these records");
    }
}

#[test]
fn batches_of_different_leader_epochs_stay_apart() {
    let mut replicator = waiting(&[1, 1]);
    for offset in 3..6 {
        replicator.on_fetched(vec![Prepared { leader_epoch: 1, ..batch(offset, 1) }], offset + 1);
    }
    assert_eq!(sent_within(&mut replicator, RequestRoom::UNLIMITED), [2, 3]);
}

use super::*;
use crate::copy::testing::{batch, fetch, running, write_all};
use crate::copy::{Loss, PartitionReplicator, StateName};
use crate::topic_partition::TopicPartition;

const WRITTEN: WriteResult = WriteResult { is_written: true, has_unanswered_position: false };

/// Two partitions, of which the second has moved to 110, and a publisher whose interval has passed.
fn moved() -> (PositionPublisher, [PartitionReplicator; 2]) {
    let (mut publisher, mut partitions) =
        (PositionPublisher::default(), [running(100, 100), running(100, 100)]);
    fetch(&mut partitions[1], vec![batch(100, 0, "v")]);
    write_all(&mut partitions[1], 100);
    publisher.on_partition_changed();
    assert!(publisher.poll(&mut partitions).is_none(), "nothing is written before the interval");
    publisher.on_interval();
    (publisher, partitions)
}

fn offsets(publication: &Publication) -> Vec<(usize, i64)> {
    publication.positions.iter().map(|stored| (stored.index, stored.position.source_offset)).collect()
}

#[test]
fn changed_positions_are_written_once_and_one_write_at_a_time() {
    let (mut publisher, mut partitions) = moved();
    assert_eq!(offsets(&publisher.poll(&mut partitions).expect("due")), [(1, 110)]);
    publisher.on_interval();
    assert!(publisher.poll(&mut partitions).is_none());
    publisher.on_written(WRITTEN, &mut partitions);
    assert!(publisher.poll(&mut partitions).expect("still due").is_empty());
}

#[test]
fn a_jump_holds_the_partition_until_its_loss_and_its_position_are_stored() {
    let (mut publisher, mut partitions) = (PositionPublisher::default(), [running(100, 100)]);
    let loss = Loss::new(StateName::RetentionGap, (100, 149));
    let entry = loss.record("a--b", "a", &TopicPartition::new("orders", 0), 0);
    partitions[0].move_to(150);
    publisher.record_loss(entry.clone());
    publisher.store_position(0, &mut partitions);
    for (is_written, released) in [(false, vec![]), (true, vec![0])] {
        assert_eq!(partitions[0].fetch_offset(), None);
        let publication = publisher.poll(&mut partitions).expect("due");
        assert_eq!((offsets(&publication), publication.ledger), (vec![(0, 150)], vec![entry.clone()]));
        let after = publisher.on_written(WriteResult { is_written, ..WRITTEN }, &mut partitions);
        assert_eq!(after, AfterWrite::Continue(released));
        assert!(publisher.poll(&mut partitions).is_none(), "a failed write waits for the next interval");
        publisher.on_interval();
    }
    assert_eq!(partitions[0].fetch_offset(), Some(150));
}

#[test]
fn an_unanswered_position_forces_a_reload_only_after_a_jump() {
    let (mut publisher, mut partitions) = moved();
    let result = WriteResult { has_unanswered_position: true, ..WRITTEN };
    publisher.poll(&mut partitions);
    assert_eq!(publisher.on_written(result, &mut partitions), AfterWrite::Continue(vec![]));
    publisher.store_position(0, &mut partitions);
    publisher.poll(&mut partitions);
    assert_eq!(publisher.on_written(result, &mut partitions), AfterWrite::Reload);
}

#[test]
fn the_last_write_repeats_one_that_is_still_on_its_way() {
    let (mut publisher, mut partitions) = moved();
    publisher.poll(&mut partitions);
    assert_eq!(offsets(&publisher.poll_last(&mut partitions)), [(1, 110)]);
}

#[test]
fn a_position_that_may_need_a_refill_is_neither_stored_nor_released() {
    struct Slot {
        replicator: PartitionReplicator,
        awaits_refill: bool,
    }
    impl PartitionSlot for Slot {
        fn replicator(&self) -> Option<&PartitionReplicator> {
            Some(&self.replicator)
        }
        fn replicator_mut(&mut self) -> Option<&mut PartitionReplicator> {
            Some(&mut self.replicator)
        }
        fn awaits_refill(&self) -> bool {
            self.awaits_refill
        }
    }
    let mut publisher = PositionPublisher::default();
    let mut partitions = [Slot { replicator: running(100, 100), awaits_refill: true }];
    for (stored, released) in [(vec![], vec![]), (vec![(0, 100)], vec![0])] {
        publisher.store_position(0, &mut partitions);
        assert_eq!(offsets(&publisher.poll(&mut partitions).expect("due")), stored);
        assert_eq!(publisher.on_written(WRITTEN, &mut partitions), AfterWrite::Continue(released));
        partitions[0].awaits_refill = false;
    }
}

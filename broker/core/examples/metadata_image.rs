//! Measures the metadata image of a cluster with 200,000 partitions of three replicas, in topics of the size that the
//! argument gives: `cargo run --release -p strait-broker-core --example metadata_image 100`.

// A measurement needs the clock.
#![allow(clippy::disallowed_methods)]

use std::error::Error;
use std::time::Instant;

use strait_broker_core::metadata::{
    ClusterImage, LogPosition, read_snapshot, snapshot_batches, write_snapshot,
};
use strait_wire::ids::Uuid;
use strait_wire::metadata_record::{PartitionChangeRecord, PartitionRecord, TopicRecord};

const PARTITIONS: i32 = 200_000;

fn id(number: i32) -> Uuid {
    Uuid((i128::from(number) + 100).to_be_bytes())
}

fn snapshot(topic_size: i32) -> Result<Vec<u8>, Box<dyn Error>> {
    let mut image = ClusterImage::default();
    let partition = PartitionRecord {
        replicas: vec![1, 2, 3],
        isr: vec![1, 2, 3],
        directories: vec![id(1), id(2), id(3)],
        ..Default::default()
    };
    for number in 0..PARTITIONS {
        let (topic_id, partition_id) = (id(number / topic_size), number % topic_size);
        if partition_id == 0 {
            image.replay(TopicRecord { name: format!("topic-{number}"), topic_id }.into())?;
        }
        image.replay(PartitionRecord { topic_id, partition_id, ..partition.clone() }.into())?;
    }
    Ok(write_snapshot(&image, None)?)
}

fn main() -> Result<(), Box<dyn Error>> {
    let topic_size = std::env::args().nth(1).map_or(Ok(100), |size| size.parse())?.max(1);
    let bytes = snapshot(topic_size)?;
    let began = Instant::now();
    let mut image = read_snapshot(&snapshot_batches(bytes.into())?, LogPosition::default())?;
    println!("loaded in {:?}", began.elapsed());
    let mut times = Vec::new();
    for number in (0..PARTITIONS).step_by(200) {
        let (began, published) = (Instant::now(), image.clone());
        let (topic_id, partition_id) = (id(number / topic_size), number % topic_size);
        image.replay(
            PartitionChangeRecord { topic_id, partition_id, leader: 2, ..Default::default() }.into(),
        )?;
        assert_eq!(image.changes_since(&published).topics[0].partitions, [partition_id]);
        drop(published);
        times.push(began.elapsed());
    }
    times.sort();
    println!("one change applied and found: median {:?}, p99 {:?}", times[500], times[990]);
    let status = std::fs::read_to_string("/proc/self/status")?;
    status.lines().filter(|line| line.starts_with("VmHWM")).for_each(|line| println!("{line}"));
    Ok(())
}

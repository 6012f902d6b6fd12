//! Something of each partition.

use std::collections::BTreeMap;

use litemap::LiteMap;

/// By topic, then partition: few of a topic, in order, in one piece of memory.
pub type ByPartition<T> = BTreeMap<String, LiteMap<i32, T>>;

/// Topic, partition and what is there, in order.
pub fn each<T>(partitions: &ByPartition<T>) -> impl Iterator<Item = (&str, i32, &T)> {
    partitions.iter().flat_map(|(topic, partitions)| {
        partitions.iter().map(move |(partition, there)| (topic.as_str(), *partition, there))
    })
}

/// Collects the partitions of a topic without spare capacity. `collect` reserves room for at least four, and a group often reads only one.
pub fn fitted<T>(partitions: impl Iterator<Item = (i32, T)>) -> LiteMap<i32, T> {
    let mut fitted = LiteMap::with_capacity(partitions.size_hint().0);
    for (partition, there) in partitions {
        fitted.insert(partition, there);
    }
    fitted
}

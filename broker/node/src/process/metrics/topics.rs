//! Metrics of topics and partitions, down to the configured detail.

use std::sync::atomic::{AtomicU64, Ordering};

use strait_http::{Families, Kind};

use crate::settings::MetricsDetail;
use crate::state::counters::PartitionTraffic;
use crate::state::node::Node;
use crate::state::partition::Partition;

/// What the partitions of a topic, or of the broker, come to.
#[derive(Default)]
struct Sum {
    partitions: u64,
    offline: u64,
    log_bytes: u64,
    records_in: u64,
    bytes_in: u64,
    bytes_out: u64,
}

pub(super) fn collect(node: &Node, families: &mut Families) {
    let (detail, mut whole) = (node.settings.metrics_detail, Sum::default());
    for topic in node.topics.all() {
        let mut sum = Sum::default();
        let local = || topic.partitions.iter().filter(|partition| partition.is_local());
        if local().next().is_none() {
            continue;
        }
        local().for_each(|partition| sum.add(partition));
        if detail >= MetricsDetail::Topic {
            sum.show(&[("topic", topic.name.as_str())], families);
        }
        if detail == MetricsDetail::Partition {
            local().for_each(|partition| show_partition(partition, families));
        }
        whole.offline += sum.offline;
        if detail == MetricsDetail::Broker {
            whole = whole.and(sum);
        }
    }
    if detail == MetricsDetail::Broker {
        whole.show(&[], families);
    }
    let help = "Partitions whose logs can't be opened.";
    families.add("strait_broker_offline_partitions", help, Kind::Gauge, &[], whole.offline as f64);
}

impl Sum {
    fn add(&mut self, partition: &Partition) {
        let count = |counter: fn(&PartitionTraffic) -> &AtomicU64| {
            counter(&partition.traffic).load(Ordering::Relaxed)
        };
        self.partitions += u64::from(partition.is_local());
        self.offline += u64::from(partition.is_offline);
        self.log_bytes += partition.look(|log, _| log.size()).unwrap_or(0);
        self.records_in += count(|traffic| &traffic.records_in);
        self.bytes_in += count(|traffic| &traffic.bytes_in);
        self.bytes_out += count(|traffic| &traffic.bytes_out);
    }

    /// Offline partitions are counted apart.
    fn and(self, other: Self) -> Self {
        Self {
            partitions: self.partitions + other.partitions,
            offline: self.offline,
            log_bytes: self.log_bytes + other.log_bytes,
            records_in: self.records_in + other.records_in,
            bytes_in: self.bytes_in + other.bytes_in,
            bytes_out: self.bytes_out + other.bytes_out,
        }
    }

    fn show(&self, labels: &[(&str, &str)], families: &mut Families) {
        for (name, help, kind, value) in [
            ("strait_broker_log_bytes", "Size of the logs in bytes.", Kind::Gauge, self.log_bytes),
            ("strait_broker_partitions", "Partitions.", Kind::Gauge, self.partitions),
            (
                "strait_broker_records_in_total",
                "Records received from producers.",
                Kind::Counter,
                self.records_in,
            ),
            (
                "strait_broker_bytes_in_total",
                "Bytes of record batches received from producers.",
                Kind::Counter,
                self.bytes_in,
            ),
            (
                "strait_broker_bytes_out_total",
                "Bytes of record batches sent to consumers.",
                Kind::Counter,
                self.bytes_out,
            ),
        ] {
            families.add(name, help, kind, labels, value as f64);
        }
    }
}

fn show_partition(partition: &Partition, families: &mut Families) {
    let number = partition.index.to_string();
    let labels = [("topic", partition.topic.as_str()), ("partition", number.as_str())];
    let Ok((start, end, size)) = partition.look(|log, _| (log.start_offset(), log.end_offset(), log.size()))
    else {
        return;
    };
    for (name, help, value) in [
        ("strait_broker_partition_log_start_offset", "First offset of a partition.", start as f64),
        ("strait_broker_partition_log_end_offset", "Offset of a partition's next record.", end as f64),
        ("strait_broker_partition_log_bytes", "Size of a partition's log in bytes.", size as f64),
    ] {
        families.add(name, help, Kind::Gauge, &labels, value);
    }
}

//! Metrics of topics and partitions, down to the configured detail.

use strait_http::{Families, Kind};
use strait_replicator_flow::configuration::Detail;
use strait_replicator_flow::status::{ByTopic, FlowStatus, PartitionStatus, Rpo, TopicStatus};

pub(super) fn collect(
    flow: &FlowStatus,
    topics: &[TopicStatus],
    (counts, rpo): (&ByTopic, &Rpo<'_>),
    detail: Detail,
    families: &mut Families,
) {
    let id = ("flow", flow.id.as_str());
    if detail == Detail::Flow {
        add_rpo(&[id], rpo.of_flow(), families);
        let fetched = counts.values().flat_map(|partitions| partitions.values().map(|one| one.fetched_bytes));
        add_fetched(&[id], fetched.sum(), families);
        return;
    }
    if topics.iter().all(|topic| rpo.of_topic(&topic.topic).is_none()) {
        add_rpo(&[id], rpo.of_flow(), families);
    }
    for topic in topics {
        let labels = [id, ("topic", topic.topic.as_str())];
        add_rpo(&labels, rpo.of_topic(&topic.topic), families);
        add_topic(&labels, topic, counts, families);
    }
    if detail == Detail::Partition {
        flow.partitions.iter().for_each(|partition| add_partition(flow, partition, families));
    }
}

fn add_rpo(labels: &[(&str, &str)], seconds: Option<f64>, families: &mut Families) {
    let Some(seconds) = seconds else { return };
    let help = "Age of the oldest record of the source that is not at the target; 0 without one.";
    families.add("strait_replication_rpo_seconds", help, Kind::Gauge, labels, seconds);
}

fn add_fetched(labels: &[(&str, &str)], bytes: u64, families: &mut Families) {
    let help = "Bytes of batches fetched from the source.";
    families.add("strait_fetched_bytes_total", help, Kind::Counter, labels, bytes as f64);
}

fn add_topic(labels: &[(&str, &str)], topic: &TopicStatus, counts: &ByTopic, families: &mut Families) {
    if let Some(records) = topic.lag_records {
        let help = "Records of a topic that are not at the target yet.";
        families.add("strait_replication_lag_records", help, Kind::Gauge, labels, records as f64);
    }
    let Some(partitions) = counts.get(&topic.topic) else { return };
    add_fetched(labels, partitions.values().map(|one| one.fetched_bytes).sum(), families);
    let records: u64 = partitions.values().map(|one| one.records).sum();
    let help = "Records of a topic acknowledged by the target.";
    families.add("strait_replicated_records_total", help, Kind::Counter, labels, records as f64);
    let bytes: u64 = partitions.values().map(|one| one.bytes).sum();
    let help = "Bytes of batches of a topic acknowledged by the target.";
    families.add("strait_replicated_bytes_total", help, Kind::Counter, labels, bytes as f64);
}

fn add_partition(flow: &FlowStatus, partition: &PartitionStatus, families: &mut Families) {
    let number = partition.partition.to_string();
    let place =
        [("flow", flow.id.as_str()), ("topic", partition.topic.as_str()), ("partition", number.as_str())];
    if let Some(lag) = partition.lag_records {
        let help = "Records of the partition not at the target yet.";
        families.add("strait_partition_lag_records", help, Kind::Gauge, &place, lag as f64);
    }
    if let Some(lag) = partition.lag_seconds {
        let help = "How long the partition has been behind the source, or has gone without a measurement.";
        families.add("strait_partition_lag_seconds", help, Kind::Gauge, &place, lag);
    }
    let [flow_label, topic, index] = place;
    let state = [flow_label, topic, index, ("state", partition.state.as_str())];
    let help = "1 for the state that the partition is in.";
    families.add("strait_partition_state", help, Kind::Gauge, &state, 1.0);
}

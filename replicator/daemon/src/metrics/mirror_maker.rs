//! The metrics of MirrorMaker 2 (`MirrorSourceMetrics`, `MirrorCheckpointMetrics`) under the names that Strimzi's rules for the
//! JMX exporter give them. As there, all are gauges, and times are in milliseconds.

use strait_http::{Families, Kind};
use strait_replicator_flow::status::{ByTopic, FlowStatus, Sampled};

const SOURCE: &str = "kafka_connect_mirror_mirrorsourceconnector";
const CHECKPOINT: &str = "kafka_connect_mirror_mirrorcheckpointconnector";

pub(super) fn collect(flow: &FlowStatus, counts: &ByTopic, now_ms: i64, families: &mut Families) {
    for partition in &flow.partitions {
        let of_topic = counts.get(&partition.topic);
        let Some(counts) = of_topic.and_then(|of_topic| of_topic.get(&partition.partition)) else { continue };
        let Some(sampled) = &counts.sampled else { continue };
        let number = partition.partition.to_string();
        let labels = [
            ("source", flow.source.as_str()),
            ("target", flow.target.as_str()),
            ("topic", partition.remote_topic.as_str()),
            ("partition", number.as_str()),
        ];
        let mut add = |name: &str, help: &str, value: f64| {
            families.add(&format!("{SOURCE}_{name}"), help, Kind::Gauge, &labels, value);
        };
        let per_second = |sampled: Option<Sampled>| sampled.map_or(0.0, |sampled| sampled.sum_per_second);
        add("record_count", "Records copied since the start.", counts.records as f64);
        add("record_rate", "Records a second.", per_second(sampled.records.sampled(now_ms)));
        add("byte_count", "Bytes copied since the start.", counts.bytes as f64);
        add("byte_rate", "Bytes a second.", per_second(sampled.bytes.sampled(now_ms)));
        let help = "Milliseconds from a record's timestamp until it is sent to the target.";
        add_times(
            &format!("{SOURCE}_record_age_ms"),
            help,
            &labels,
            sampled.record_age.sampled(now_ms),
            families,
        );
        let help = "Milliseconds from a record's timestamp until the target has acknowledged it.";
        add_times(
            &format!("{SOURCE}_replication_latency_ms"),
            help,
            &labels,
            sampled.latency.sampled(now_ms),
            families,
        );
    }
    for ((group, topic, partition), sampled) in flow.traffic.checkpoints.sampled(now_ms) {
        let number = partition.to_string();
        let labels = [
            ("source", flow.source.as_str()),
            ("target", flow.target.as_str()),
            ("group", group.as_str()),
            ("topic", topic.as_str()),
            ("partition", number.as_str()),
        ];
        let help = "Milliseconds to write a checkpoint.";
        add_times(&format!("{CHECKPOINT}_checkpoint_latency_ms"), help, &labels, Some(sampled), families);
    }
}

/// Nothing where nothing was measured during the last minute.
fn add_times(
    name: &str,
    help: &str,
    labels: &[(&str, &str)],
    sampled: Option<Sampled>,
    families: &mut Families,
) {
    let Some(sampled) = sampled else { return };
    for (suffix, value) in
        [("", sampled.last), ("_min", sampled.least), ("_max", sampled.most), ("_avg", sampled.average)]
    {
        families.add(&format!("{name}{suffix}"), help, Kind::Gauge, labels, value);
    }
}

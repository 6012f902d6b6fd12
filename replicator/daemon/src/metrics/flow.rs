//! Metrics of a flow as a whole.

use std::collections::BTreeMap;

use strait_http::{Families, Kind};
use strait_replicator_flow::status::{FlowStatus, TopicState};

pub(super) fn collect(flow: &FlowStatus, copied_topics: usize, families: &mut Families) {
    collect_totals(flow, families);
    collect_lag(flow, families);
    collect_links(flow, families);
    let id = ("flow", flow.id.as_str());
    let help = "1 for the state that the flow is in.";
    families.add("strait_flow_state", help, Kind::Gauge, &[id, ("state", flow.state.as_str())], 1.0);
    if let Some(target_ms) = flow.rpo_target_ms {
        let help = "The configured recovery point objective (rpo_target_ms).";
        families.add("strait_flow_rpo_target_seconds", help, Kind::Gauge, &[id], target_ms as f64 / 1_000.0);
    }
    let help =
        "Bytes of batches that were fetched from the source and are not yet acknowledged by the target.";
    families.add("strait_buffer_bytes", help, Kind::Gauge, &[id], flow.buffered_bytes as f64);
    if let Some(limit) = flow.buffer_limit_bytes {
        let help = "Limit on the bytes of fetched, unacknowledged batches, for the flow or each of its shards (limits.memory_bytes).";
        families.add("strait_buffer_limit_bytes", help, Kind::Gauge, &[id], limit as f64);
    }
    let traffic = &flow.traffic;
    for (name, help, histogram) in [
        (
            "strait_replication_latency_seconds",
            "Time from the timestamp of a batch's newest record to the target's acknowledgement.",
            &traffic.latency,
        ),
        (
            "strait_fetch_duration_seconds",
            "Duration of fetch requests, including the time that the source waits for records.",
            &traffic.fetches,
        ),
        ("strait_produce_duration_seconds", "Duration of produce requests.", &traffic.produces),
    ] {
        families.add_histogram(name, help, &[id], histogram);
    }
    collect_topics(flow, copied_topics, families);
    collect_partition_states(flow, families);
    collect_same_offsets(flow, families);
    collect_losses(flow, families);
}

fn collect_totals(flow: &FlowStatus, families: &mut Families) {
    for (name, help, value) in [
        ("strait_flow_records_total", "Records acknowledged by the target.", flow.records_total),
        ("strait_flow_bytes_total", "Bytes of batches acknowledged by the target.", flow.bytes_total),
        (
            "strait_flow_repeated_records_total",
            "Records that the target may hold twice, with delivery at least once.",
            flow.repeated_records_total,
        ),
        (
            "strait_flow_filtered_records_total",
            "Records that a filter has dropped.",
            flow.filtered_records_total,
        ),
    ] {
        families.add(name, help, Kind::Counter, &[("flow", flow.id.as_str())], value as f64);
    }
}

fn collect_links(flow: &FlowStatus, families: &mut Families) {
    for (side, link) in [("source", flow.source_link), ("target", flow.target_link)] {
        let labels = [("flow", flow.id.as_str()), ("side", side)];
        let help = "Connections on which records are copied.";
        families.add("strait_flow_connections", help, Kind::Gauge, &labels, link.connections as f64);
        if link.connections > 0 {
            let (help, seconds) = ("Round trip to the farthest broker.", link.round_trip_ms as f64 / 1_000.0);
            families.add("strait_flow_round_trip_seconds", help, Kind::Gauge, &labels, seconds);
        }
    }
}

/// What is not known has no series.
fn collect_lag(flow: &FlowStatus, families: &mut Families) {
    let measured_at =
        flow.lag_measured_at_ms.filter(|_| !flow.is_resting()).map(|at_ms| at_ms as f64 / 1_000.0);
    for (name, help, value) in [
        (
            "strait_flow_lag_records",
            "Records of the source not at the target yet.",
            flow.lag_records.map(|records| records as f64),
        ),
        (
            "strait_flow_lag_seconds",
            "How long the most delayed partition has been behind the source, or has gone without a measurement.",
            flow.lag_seconds,
        ),
        (
            "strait_flow_lag_measured_timestamp_seconds",
            "When the end offsets of all source partitions were last known.",
            measured_at,
        ),
    ] {
        if let Some(value) = value {
            families.add(name, help, Kind::Gauge, &[("flow", flow.id.as_str())], value);
        }
    }
}

fn collect_topics(flow: &FlowStatus, copied: usize, families: &mut Families) {
    for state in TopicState::ALL {
        let topics = match state {
            TopicState::Copied => copied,
            _ => flow.not_copied.iter().filter(|topic| topic.state == state).count(),
        };
        let labels = [("flow", flow.id.as_str()), ("state", state.as_str())];
        let help = "Source topics by state, including those that are not copied although they may be expected to be.";
        families.add("strait_topics", help, Kind::Gauge, &labels, topics as f64);
    }
}

fn collect_partition_states(flow: &FlowStatus, families: &mut Families) {
    let mut states: BTreeMap<&str, u64> = BTreeMap::new();
    for partitions in flow.partitions.chunk_by(|one, next| one.state == next.state) {
        *states.entry(partitions[0].state.as_str()).or_default() += partitions.len() as u64;
    }
    for (state, partitions) in states {
        let labels = [("flow", flow.id.as_str()), ("state", state)];
        families.add("strait_partitions", "Partitions by state.", Kind::Gauge, &labels, partitions as f64);
    }
}

/// A flow without `offsets = "same"` has no series.
fn collect_same_offsets(flow: &FlowStatus, families: &mut Families) {
    let id = ("flow", flow.id.as_str());
    let partitions = flow.partitions.iter().filter_map(|one| Some((one, one.same_offsets.as_ref()?)));
    if partitions.clone().next().is_none() {
        return;
    }
    let padding: i64 = partitions.clone().map(|(_, offsets)| offsets.padding_offsets).sum();
    let help =
        "Offsets that must still be filled at the target before records can keep their source offsets.";
    families.add("strait_padding_offsets", help, Kind::Gauge, &[id], padding as f64);
    let with_copies = partitions.clone().filter(|(_, offsets)| offsets.has_copies).count();
    let help = "Compacted partitions in which offset gaps are filled with tombstones that the target's log cleaner has not removed yet.";
    families.add("strait_partitions_with_copies", help, Kind::Gauge, &[id], with_copies as f64);
    for (partition, offsets) in partitions {
        let (Some(oldest), Some(newest)) = (offsets.shifted.first(), offsets.shifted.last()) else {
            continue;
        };
        let number = partition.partition.to_string();
        let labels = [id, ("topic", partition.topic.as_str()), ("partition", number.as_str())];
        for (name, help, offset) in [
            (
                "strait_shifted_first_offset",
                "Source offset of the first record that has another offset at the target.",
                oldest.first_offset,
            ),
            (
                "strait_shifted_last_offset",
                "Source offset of the last record that has another offset at the target.",
                newest.last_offset,
            ),
        ] {
            families.add(name, help, Kind::Gauge, &labels, offset as f64);
        }
    }
}

fn collect_losses(flow: &FlowStatus, families: &mut Families) {
    for count in &flow.losses.counts {
        let labels = [("flow", flow.id.as_str()), ("reason", count.reason)];
        let help = "Ranges of source offsets that were found to be lost since the daemon started.";
        families.add("strait_flow_lost_ranges_total", help, Kind::Counter, &labels, count.ranges as f64);
        let help = "Source offsets that were found to be lost; a range with an unknown end is not counted.";
        families.add("strait_flow_lost_offsets_total", help, Kind::Counter, &labels, count.offsets as f64);
    }
}

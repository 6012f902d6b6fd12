//! Metrics of a broker that joined a cluster.

use std::sync::atomic::Ordering;

use strait_broker_core::replica::Replica;
use strait_http::{Families, Kind};

use crate::state::replication::Replication;

/// Name, help, and which replicas are counted.
type Count = (&'static str, &'static str, fn(&Replica) -> bool);

const COUNTS: [Count; 4] = [
    ("strait_broker_leader_partitions", "Partitions that this broker leads.", leads),
    (
        "strait_broker_under_replicated_partitions",
        "Partitions led by this broker that have a replica outside the ISR.",
        |replica| leads(replica) && replica.assignment().isr.len() < replica.assignment().replicas.len(),
    ),
    (
        "strait_broker_under_min_isr_partitions",
        "Partitions led by this broker that reject writes with acks=all.",
        |replica| leads(replica) && replica.is_under_min_isr(),
    ),
    ("strait_broker_out_of_sync_replicas", "Replicas on this broker that are outside the ISR.", |replica| {
        !replica.is_in_maximal_isr(replica.id())
    }),
];

fn leads(replica: &Replica) -> bool {
    replica.led_epoch().is_some()
}

pub(super) fn collect(replication: &Replication, families: &mut Families) {
    let replicas = replication.replicas();
    for (name, help, is_counted) in COUNTS {
        let counted = replicas.iter().filter(|partition| partition.look_at_replica(is_counted) == Some(true));
        families.add(name, help, Kind::Gauge, &[], counted.count() as f64);
    }
    let traffic = replication.traffic();
    for (name, help, counter) in [
        (
            "strait_broker_replication_bytes_in_total",
            "Bytes of record batches fetched from leaders.",
            &traffic.received.total,
        ),
        (
            "strait_broker_replication_bytes_out_total",
            "Bytes of record batches sent to followers.",
            &traffic.sent.total,
        ),
        ("strait_broker_replica_fetch_errors_total", "Failed fetches from leaders.", &traffic.fetch_errors),
        ("strait_broker_isr_expands_total", "ISR expansions by this broker.", &traffic.isr_expands),
        ("strait_broker_isr_shrinks_total", "ISR shrinks by this broker.", &traffic.isr_shrinks),
        (
            "strait_broker_failed_isr_updates_total",
            "ISR changes that the controller rejected.",
            &traffic.failed_isr_updates,
        ),
    ] {
        families.add(name, help, Kind::Counter, &[], counter.load(Ordering::Relaxed) as f64);
    }
}

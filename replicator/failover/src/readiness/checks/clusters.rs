//! Both clusters: whether they answer, their clocks, and the room that the target has.

use super::Findings;
use crate::readiness::facts::{ClusterFacts, Facts, TargetPartition, TargetTopic};
use crate::readiness::text::{between, bytes, counted, seconds, some_of};

/// Clocks that differ by more are a warning, then a failure.
const CLOCK_WARNING_SECONDS: f64 = 1.0;
const CLOCK_FAILURE_SECONDS: f64 = 10.0;
/// Parts of a disk that are left.
const ROOM_WARNING: f64 = 0.1;
const ROOM_FAILURE: f64 = 0.05;

fn outage(side: &str, cluster: &ClusterFacts, now_ms: i64) -> Option<String> {
    let outage = cluster.outage.as_ref()?;
    let what = if outage.is_login_refused { "refuses the login" } else { "does not answer" };
    let since = between(outage.since_ms, now_ms);
    Some(format!("{side} {} {what}, for {since}: {}", cluster.alias, outage.error))
}

pub(super) fn target(facts: &Facts, findings: &mut Findings) -> String {
    if let Some(found) = outage("target", &facts.target, facts.now_ms) {
        findings.failure(
            found,
            "restore its brokers, the network or the login; until then, clients cannot move there",
        );
        return String::new();
    }
    let target = match &facts.target_topics {
        Ok(target) => target,
        Err(reason) => {
            findings.unknown("the state of the target's replicas is", reason);
            return String::new();
        }
    };
    if !target.has_controller {
        findings.failure("the target has no controller".to_owned(), "restore the quorum of its controllers");
    }
    let places = |is_bad: fn(&TargetTopic, &TargetPartition) -> bool| {
        let all = target
            .topics
            .iter()
            .flat_map(|(name, topic)| topic.partitions.iter().map(move |partition| (name, topic, partition)));
        let bad = all.filter(|(_, topic, partition)| is_bad(topic, partition));
        bad.map(|(name, _, partition)| format!("{name}-{}", partition.partition)).collect::<Vec<String>>()
    };
    let without_leader = places(|_, partition| !partition.has_leader);
    if !without_leader.is_empty() {
        let found = format!(
            "{} at the target without a leader: {}",
            counted(without_leader.len(), "partition"),
            some_of(&without_leader)
        );
        findings.failure(found, "start the brokers that have their replicas");
    }
    let too_few = places(|topic, partition| {
        partition.has_leader && topic.least_in_sync.is_some_and(|least| partition.in_sync < least)
    });
    if !too_few.is_empty() {
        let found = format!(
            "{} at the target with fewer in-sync replicas than min.insync.replicas: {}",
            counted(too_few.len(), "partition"),
            some_of(&too_few)
        );
        findings.failure(found, "start the missing brokers: until then producers with acks=all are refused");
    }
    let degraded = places(|topic, partition| {
        let is_enough = topic.least_in_sync.is_none_or(|least| partition.in_sync >= least);
        partition.has_leader && is_enough && partition.in_sync < partition.replicas
    });
    if !degraded.is_empty() {
        let found = format!(
            "{} at the target with a replica out of sync: {}",
            counted(degraded.len(), "partition"),
            some_of(&degraded)
        );
        findings.warning(found, "start the missing brokers, or wait until replicas have caught up");
    }
    let partitions = target.topics.values().map(|topic| topic.partitions.len()).sum();
    format!(
        "target {} has a leader and enough replicas for {}",
        facts.target.alias,
        counted(partitions, "partition")
    )
}

/// A failover is for when the source is gone: that alone does not stand in its way.
pub(super) fn source(facts: &Facts, findings: &mut Findings) -> String {
    if let Some(found) = outage("source", &facts.source, facts.now_ms) {
        let fix = format!(
            "if the source is lost for good, fail over (the loss is estimated from its last response); otherwise restore \
             it, and {} catches up",
            facts.flow
        );
        findings.warning(found, fix);
    }
    format!("source {} answers", facts.source.alias)
}

/// Kafka tells the time of its controller with the state of its quorum; of other brokers nothing is known.
pub(super) fn clocks(facts: &Facts, findings: &mut Findings) -> String {
    let mut known = Vec::new();
    for cluster in [&facts.source, &facts.target] {
        match &cluster.clock_ahead_seconds {
            Ok(ahead) => known.push((cluster.alias.as_str(), *ahead)),
            Err(reason) => findings.unknown(&format!("the clock of {} is", cluster.alias), reason),
        }
    }
    known.push(("this machine", 0.0));
    let order = |one: &&(&str, f64), other: &&(&str, f64)| one.1.total_cmp(&other.1);
    let (Some(first), Some(last)) = (known.iter().max_by(order), known.iter().min_by(order)) else {
        return String::new();
    };
    let apart = first.1 - last.1;
    let found = format!("the clock of {} is {} ahead of that of {}", first.0, seconds(apart), last.0);
    let fix = "synchronize the clocks of both clusters and of this machine (chrony, ntpd): retention, offsets by time and \
               the age of records depend on them";
    if apart > CLOCK_FAILURE_SECONDS {
        findings.failure(found, fix);
    } else if apart > CLOCK_WARNING_SECONDS {
        findings.warning(found, fix);
    }
    format!("the clocks of both controllers and of this machine differ by {} at most", seconds(apart))
}

pub(super) fn headroom(facts: &Facts, findings: &mut Findings) -> String {
    throughput(facts, findings);
    let disks = match &facts.disks {
        Ok(disks) => disks,
        Err(reason) => {
            findings.unknown("disk space of the target is", reason);
            return String::new();
        }
    };
    let mut least: Option<(f64, i64)> = None;
    for disk in disks {
        let place = format!("{} of broker {}", disk.folder, disk.broker);
        if let Some(error) = &disk.error {
            findings.failure(
                format!("{place} can't be used: {error}"),
                "replace the disk, and restart the broker",
            );
            continue;
        }
        let Some((total, usable)) = disk.bytes.filter(|(total, _)| *total > 0) else {
            findings.unknown(
                &format!("disk space of {place} is"),
                "the broker does not report it; Kafka 3.3 and later do",
            );
            continue;
        };
        let part = usable as f64 / total as f64;
        if least.is_none_or(|(known, _)| part < known) {
            least = Some((part, usable));
        }
        let found = format!("{place} has {} left, {:.0} %", bytes(usable), part * 100.0);
        let fix = "give the target more disk, or its topics less retention";
        if part < ROOM_FAILURE {
            findings.failure(found, fix);
        } else if part < ROOM_WARNING {
            findings.warning(found, fix);
        }
    }
    let (part, usable) = least.unwrap_or_default();
    format!("{} left on the fullest disk of the target, {:.0} %", bytes(usable), part * 100.0)
}

fn throughput(facts: &Facts, findings: &mut Findings) {
    let copy = &facts.copy;
    if !copy.is_throttled {
        return;
    }
    let behind = copy.rpo_seconds.unwrap_or_default();
    let found = format!(
        "a broker quota or the flow's rate limit is throttling replication, which is {} behind",
        seconds(behind)
    );
    let fix = "raise the quota of the client id at both clusters, or rate_limit_bytes of the flow";
    // Catching up at the limit is normal for a while.
    if behind > facts.rpo_target_seconds / 2.0 {
        findings.failure(found, fix);
    } else {
        findings.warning(found, fix);
    }
}

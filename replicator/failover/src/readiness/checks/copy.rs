//! How far the copy is, and what holds it up.

use strait_replicator_core::copy::StateName;

use super::Findings;
use crate::readiness::facts::{Facts, OpenTransaction, PartitionFacts};
use crate::readiness::text::{between, counted, seconds};

/// A partition that waits for longer is held up by something.
const WAITING_SECONDS: f64 = 60.0;
/// Three times the timeout of the transactions that earlier releases may have left open.
const HANGING_MS: i64 = 60_000;

pub(super) fn lag(facts: &Facts, findings: &mut Findings) -> String {
    let (flow, allowed) = (&facts.flow, facts.rpo_target_seconds);
    let Some(behind) = facts.copy.rpo_seconds else {
        findings.warning(
            "the replication lag is not known".to_owned(),
            format!("`strait status {flow} partitions` shows what its partitions wait for"),
        );
        return String::new();
    };
    let found = format!(
        "a failover now would lose {} of data, and rpo_target_ms allows {}",
        seconds(behind),
        seconds(allowed)
    );
    if behind > allowed {
        if facts.source.answers() {
            let fix = format!(
                "wait until {flow} has caught up; `strait status {flow} partitions --behind` shows where it is behind"
            );
            findings.failure(found.clone(), fix);
        } else {
            findings.warning(
                found.clone(),
                "the source does not answer, so the flow cannot catch up; weigh the estimated loss against waiting for the source",
            );
        }
    }
    found
}

pub(super) fn partitions(facts: &Facts, findings: &mut Findings) -> String {
    let all = &facts.copy.partitions;
    for partition in all {
        if let Some((is_failure, fix)) = held_up(partition, facts) {
            let found = format!(
                "{}-{} is {}{}",
                partition.topic,
                partition.partition,
                partition.state,
                if partition.detail.is_empty() { String::new() } else { format!(": {}", partition.detail) }
            );
            match is_failure {
                true => findings.failure(found, fix),
                false => findings.warning(found, fix),
            }
        }
    }
    copies_anything(facts, findings);
    format!("none of {} has stopped", counted(all.len(), "partition"))
}

/// A flow that cannot start or selects nothing has no stopped partition and no lag, but a failover would find the target empty.
fn copies_anything(facts: &Facts, findings: &mut Findings) {
    let (copy, flow) = (&facts.copy, &facts.flow);
    let has_not_started = copy.partitions.iter().all(|partition| partition.state == StateName::Waiting);
    // A cluster that does not answer has a check of its own, and a dead source is what a failover is for.
    let own_error = copy.error.as_ref().filter(|_| facts.source.answers() && facts.target.answers());
    if let Some(error) = own_error.filter(|_| has_not_started) {
        let fix = format!("remove the cause; `strait status {flow} partitions` shows the state of the flow");
        return findings.failure(format!("the flow copies nothing: {error}"), fix);
    }
    if copy.has_application_topics {
        return;
    }
    let selects_nothing = facts.selection.as_ref().is_ok_and(|selection| !selection.has_topics);
    if selects_nothing {
        let found = format!(
            "no partition is copied, because the flow finds none of its topics at {}",
            facts.source.alias
        );
        findings.failure(
            found,
            format!(
                "correct `topics` of {flow}, or grant Strait's principal Describe and Read on the topics"
            ),
        );
    } else if copy.is_shared {
        let found =
            "no partition is copied by this instance, and it does not know those of the others".to_owned();
        findings.warning(found, "ask an instance that copies; `strait tools worker list` shows the workers");
    } else {
        let fix = format!("`strait status {flow} topics` shows why each topic is or is not copied");
        findings.failure("no partition is copied".to_owned(), fix);
    }
}

/// Whether that is a failure, and what to do. What a dead cluster or an open transaction does is said by their own checks.
fn held_up(partition: &PartitionFacts, facts: &Facts) -> Option<(bool, String)> {
    let flow = &facts.flow;
    match partition.state {
        StateName::Running
        | StateName::Throttled
        | StateName::Padding
        | StateName::Shifted
        | StateName::Standby
        | StateName::Fenced
        | StateName::Skipped
        | StateName::BlockedByTransaction => None,
        StateName::Waiting => (partition.lag_seconds.is_some_and(|behind| behind > WAITING_SECONDS))
            .then(|| (false, format!("`strait status {flow} partitions` shows what it waits for"))),
        StateName::Paused => Some((
            true,
            format!(
                "`strait flow resume {flow}`, or `strait flow resume {flow} --topic {}`",
                partition.topic
            ),
        )),
        StateName::Unreachable | StateName::Unauthorized
            if !facts.source.answers() || !facts.target.answers() =>
        {
            None
        }
        StateName::Unreachable => Some((true, "start the brokers that have its replicas".to_owned())),
        StateName::Unauthorized => Some((true, "grant the flow's user the missing permission".to_owned())),
        StateName::Refused => Some((
            true,
            format!(
                "correct the configs of {} at the target, or `strait repair skip {flow} {0}`",
                partition.topic
            ),
        )),
        StateName::RetentionGap | StateName::Recreated | StateName::Truncated | StateName::Diverged => {
            Some((
                true,
                format!(
                    "review the loss with `strait status {flow} losses`; to accept it and resume, run `strait repair accept {flow} {}`",
                    partition.topic
                ),
            ))
        }
    }
}

pub(super) fn transactions(facts: &Facts, findings: &mut Findings) -> String {
    for partition in &facts.copy.partitions {
        let Some(since_ms) = partition.blocked_since_ms else { continue };
        let found = format!(
            "{}-{} has {} blocked by an open transaction, for {}: {}",
            partition.topic,
            partition.partition,
            counted(usize::try_from(partition.hidden_records).unwrap_or_default(), "offset"),
            between(since_ms, facts.now_ms),
            partition.detail
        );
        let fix = "find and abort the transaction with kafka-transactions.sh (find-hanging, abort), or stop its producer";
        // Records that wait behind it for longer than the flow may be behind would be lost.
        let is_too_long = (facts.now_ms - since_ms) as f64 / 1_000.0 > facts.rpo_target_seconds;
        match is_too_long && facts.source.answers() {
            true => findings.failure(found, fix),
            false => findings.warning(found, fix),
        }
    }
    let is_hanging =
        |open: &&OpenTransaction| facts.now_ms - open.since_ms > HANGING_MS && facts.target.answers();
    for OpenTransaction { remote_topic, partition, first_offset, since_ms, .. } in
        facts.copy.open_at_target.iter().filter(is_hanging)
    {
        findings.failure(
            format!(
                "a transaction of Strait has been open in {remote_topic}-{partition} at the target for {}, so consumers with read_committed \
                 get nothing from offset {first_offset} on",
                between(*since_ms, facts.now_ms)
            ),
            format!(
                "if the partition has a leader and enough in-sync replicas, the broker has lost the transaction's marker: abort it with \
                 kafka-transactions.sh (abort --start-offset {first_offset}), and then run `strait flow verify {}`",
                facts.flow
            ),
        );
    }
    "no open transaction holds a partition back".to_owned()
}

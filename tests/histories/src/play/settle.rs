//! The end of every history: the faults stop, the operator follows Strait's next steps, and the checker has its say.

use std::time::Duration;

use anyhow::Result;
use serde_json::json;
use strum::VariantArray;

use super::applications::Applications;
use super::approvals::approve_waiting;
use super::cleaner::{AWAITS_CLEANER, CLEANING, shorten_lag_of_original};
use super::gateways::GatewayUsers;
use super::observer::{evaluate_readiness, read_cluster};
use super::operations::await_operation;
use super::operator::Operator;
use super::remedies::Remedies;
use super::stage::Stage;
use crate::check::{
    Failure, Symptom, Verification, can_be_held_up, check_copies, check_open_sides, check_protection,
    check_verification,
};
use crate::history::{Disk, Pair, Records, Topic, Write};

const POLL: Duration = Duration::from_secs(4);
/// Longer than Strait's waits for a lease, for late requests and for an open transaction together.
const PATIENCE: Duration = Duration::from_secs(80);
/// Long enough for Strait to notice that a cluster is back, and to close it.
const NOTICE: Duration = Duration::from_secs(16);

pub(super) async fn settle(
    stage: &mut Stage,
    operator: &mut Operator,
    applications: &mut Applications,
    gateway_users: Option<GatewayUsers>,
) -> Result<()> {
    if can_be_held_up(&stage.facts()) {
        write_to_each_topic(stage, applications).await?;
        stage.wait(PATIENCE).await?;
        stage.look().await?;
    }
    stage.tell("All faults end.");
    applications.finish().await?;
    stage.world.lines.end_faults();
    for process in stage.world.stopped() {
        stage.world.run(process, Disk::Whole).await?;
    }
    if let Some(time) = stage.world.lines.time_until_late_arrival() {
        write_to_each_topic(stage, applications).await?;
        stage.wait(time).await?;
        stage.tell("The delayed request has arrived.");
    }
    await_operation(stage).await?;
    if let Some(users) = gateway_users {
        users.finish(stage).await?;
    }
    if stage.is_held_by_operator {
        stage.pause(NOTICE).await?;
        stage.look().await?;
    }
    operator.undo_changes(stage, applications).await?;
    probe(stage, applications).await?;
    let (mut remedies, mut changed_at) = (Remedies::default(), stage.now());
    let (mut has_written_again, mut has_undone_again) = (false, false);
    loop {
        let is_overdue = stage.now() > changed_at + PATIENCE;
        if approve_waiting(stage).await?
            || remedies.try_next(stage, applications).await?
            || is_overdue && remedies.end_interruption(stage, applications).await?
        {
            changed_at = stage.now();
        } else if is_overdue && operator.has_changes() && !std::mem::replace(&mut has_undone_again, true) {
            operator.undo_changes(stage, applications).await?;
            changed_at = stage.now();
        } else if is_overdue && awaits_next_record(stage) && !std::mem::replace(&mut has_written_again, true)
        {
            write_to_each_topic(stage, applications).await?;
            changed_at = stage.now();
        } else {
            if is_overdue || check_copies(&stage.facts()).is_empty() {
                evaluate_readiness(&stage.world, &stage.shared_facts).await?;
                let failures = check_copies(&stage.facts());
                let awaits_cleaner = failures.iter().any(|failure| failure.detail.contains(AWAITS_CLEANER));
                if is_overdue && (!awaits_cleaner || stage.now() > changed_at + CLEANING)
                    || failures.is_empty()
                {
                    stage.fail(failures)?;
                    return verify(stage).await;
                }
                for flow in flows_awaiting_cleaner(stage) {
                    shorten_lag_of_original(stage, flow).await?;
                }
            }
        }
        stage.pause(POLL + (stage.now() - changed_at) / 4).await?;
        stage.look().await?;
    }
}

fn flows_awaiting_cleaner(stage: &Stage) -> Vec<Pair> {
    let facts = stage.facts();
    let waiting =
        facts.status.readiness.iter().filter(|(.., readiness)| {
            readiness.checks.iter().any(|check| check.found.contains(AWAITS_CLEANER))
        });
    waiting.map(|(_, flow, _)| *flow).collect()
}

fn awaits_next_record(stage: &Stage) -> bool {
    stage
        .facts()
        .status
        .partitions
        .iter()
        .any(|(_, one)| one.detail.contains("with the source's next record"))
}

async fn write_to_each_topic(stage: &mut Stage, applications: &mut Applications) -> Result<()> {
    stage.tell("An application writes 2 records to each topic.");
    let topics = Vec::from_iter(
        stage.facts().topics.iter().filter(|(_, state)| state.changed_at.is_some()).map(|(topic, _)| *topic),
    );
    for topic in topics {
        applications
            .write(stage, Write { topic, count: 2, records: Records::Plain, over_seconds: 0, at: None })
            .await?;
    }
    Ok(())
}

/// Writes to every topic. The records must arrive, or the status must say that something is wrong.
async fn probe(stage: &mut Stage, applications: &mut Applications) -> Result<()> {
    let first = stage.facts().records.len();
    write_to_each_topic(stage, applications).await?;
    let began = stage.now();
    loop {
        let waited = stage.now() - began;
        stage.pause(POLL / 2 + waited / 4).await?;
        stage.look().await?;
        let Err(silence) = check_protection(&stage.facts(), first) else { return Ok(()) };
        let has_next_step =
            stage.facts().status.flows.iter().any(|(_, flow)| flow.next_operation().is_some())
                || stage.observer.awaiting_reverse().is_some();
        let awaits_timeout = stage.facts().status.partitions.iter().any(|(_, one)| {
            one.detail.contains("may still reach the target") || one.state == "blocked_by_transaction"
        });
        if waited > PATIENCE || waited > NOTICE && (silence.is_none() || has_next_step && !awaits_timeout) {
            evaluate_readiness(&stage.world, &stage.shared_facts).await?;
            // The logs must not be older than the health that they are compared with.
            for &site in stage.world.admins().keys() {
                read_cluster(&stage.world, &stage.shared_facts, site).await?;
            }
            let failures = {
                let facts = stage.facts();
                [check_protection(&facts, first).err().flatten(), check_open_sides(&facts)]
            };
            return stage.fail(failures.into_iter().flatten());
        }
    }
}

/// Lets Strait verify each flow that is copying, and compares its verdict with the logs.
async fn verify(stage: &mut Stage) -> Result<()> {
    let Some(rest) = stage.rest() else { return Ok(()) };
    let flows = stage.facts().status.flows.clone();
    let flows: Vec<Pair> = flows
        .iter()
        .filter(|(daemon, flow)| *daemon == rest.daemon && !flow.is_resting())
        .map(|(_, flow)| flow.pair())
        .collect();
    for flow in flows {
        // A pattern that matches nothing would make the verification incomplete, and its verdict would then not be checked.
        let exists = |topic: &&Topic| {
            stage.facts().logs.keys().any(|log| log.site == flow.source && log.is_of(**topic))
        };
        let topics =
            Vec::from_iter(Topic::VARIANTS.iter().filter(exists).map(|topic| format!(".*{topic}.*")));
        if topics.is_empty() {
            continue;
        }
        // A flow that has no topics, or whose earlier verification is still running, refuses with a reason. The story shows it.
        let Ok(started) = stage.post(&format!("flows/{flow}/verify"), json!({ "topics": topics })).await
        else {
            continue;
        };
        let mut verification: Verification = serde_json::from_value(started)?;
        let began = stage.now();
        while verification.state == "running" && stage.now() < began + PATIENCE {
            stage.pause(Duration::from_millis(500) + (stage.now() - began) / 2).await?;
            verification = rest
                .get(&format!("flows/{flow}/verifications/{}", verification.id), "")
                .await?
                .unwrap_or(verification);
        }
        if verification.state == "done" {
            stage.look().await?;
            let failure = check_verification(&stage.facts(), flow, &verification);
            stage.fail(failure)?;
        } else if verification.state == "running" || !stage.has_failure(Symptom::Stuck) {
            let detail = format!("the verification of {flow} is {} after {PATIENCE:?}", verification.state);
            stage.fail([Failure::new(Symptom::VerificationUnfinished, detail)])?;
        }
    }
    Ok(())
}

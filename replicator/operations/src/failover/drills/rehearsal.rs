//! What a rehearsal looks at: readiness, whether the target takes and gives records and offsets, whether groups would continue at the
//! right records.

use std::time::Duration;

use strait_client::Cluster;
use strait_failover::drill::Measurement;
use strait_failover::readiness::Level;
use strait_failover::report::Drill;
use strait_replicator_core::matching::{Likeness, Timestamps};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::{FlowHandle, GroupQuestion, Groups};
use strait_replicator_flow::partition_reader::{PartitionReader, first_in};
use strait_replicator_flow::status::GroupPartitionStatus;
use tokio::time::{Instant, timeout};

use super::step::{Found, add, told};
use crate::failover::FailoverContext;
use crate::failover::canary::{self, CanaryError};
use crate::failover::readiness::Evaluations;
use crate::failover::verification::Verifications;

/// For each step.
const LIMIT: Duration = Duration::from_secs(20);
/// Of each partition.
const COMPARED_RECORDS: u64 = 100;
/// Places of groups whose records are compared.
const MOST_PLACES: usize = 50;

/// Does all of it; what fails is in the drill.
pub(super) async fn run(
    context: &FailoverContext,
    (readiness, verifications): (&Evaluations, &Verifications),
    flow: &Flow,
    drill: &mut Drill,
) {
    let begun = Instant::now();
    let evaluated = readiness.evaluate(&flow.id()).await;
    let found = match &evaluated {
        Ok(readiness) => {
            // That there was no drill yet is no reason to fail it.
            let failed = readiness.checks.iter().filter(|check| check.level == Level::Failure);
            let failed: Vec<&str> =
                failed.map(|check| check.check.as_str()).filter(|check| *check != "drill").collect();
            if failed.is_empty() { Ok("no check failed".to_owned()) } else { Err(failed.join(", ")) }
        }
        Err(error) => Err(error.to_string()),
    };
    add(drill, "readiness", begun, found);
    drill.readiness = evaluated.ok();
    step(drill, "the last records are the same on both sides", last_records(verifications, flow)).await;
    match context.flows.get(&flow.id()) {
        Some(handle) => step(drill, "groups continue at the same records", groups(&handle, flow)).await,
        None => drill
            .not_covered
            .push("consumer groups, because the flow is not running on this instance".to_owned()),
    }
    canaries(context, flow, drill).await;
    drill.not_covered.push("whether the applications themselves can connect to the other cluster".to_owned());
}

async fn step(drill: &mut Drill, name: &str, work: impl Future<Output = Found>) {
    let begun = Instant::now();
    let found = timeout(LIMIT, work).await.unwrap_or_else(|_| Err(format!("not done within {LIMIT:?}")));
    add(drill, name, begun, found);
}

/// A canary that Strait may not write is not a failure.
fn add_canary(drill: &mut Drill, name: &str, begun: Instant, found: Result<String, CanaryError>) {
    match found {
        Err(error @ CanaryError::NotAllowed { .. }) => drill.not_covered.push(error.to_string()),
        found => add(drill, name, begun, found.map_err(told)),
    }
}

async fn canaries(context: &FailoverContext, flow: &Flow, drill: &mut Drill) {
    let begun = Instant::now();
    let copied = canary::through_flow(context, flow).await;
    drill.measured_ms.extend(copied.iter().map(|(ms, _)| (Measurement::Canary, *ms)));
    add_canary(drill, "canary records through the flow", begun, copied.map(|(_, found)| found));
    let begun = Instant::now();
    let written = canary::at_cluster(context, &flow.target).await;
    add_canary(drill, "produce, read and commit at the target", begun, written);
}

async fn last_records(verifications: &Verifications, flow: &Flow) -> Found {
    let (compared, _) = verifications.compare_end(flow.clone(), COMPARED_RECORDS).await.map_err(told)?;
    let found = format!("{} records, {} differ", compared.records, compared.differences);
    if compared.differences == 0 { Ok(found) } else { Err(found) }
}

/// Compares the next record of each group on both sides.
async fn groups(handle: &FlowHandle, flow: &Flow) -> Found {
    let ask = |answer| GroupQuestion::Sync { groups: Groups::All, dry_run: true, answer };
    let groups = handle.ask_groups(ask).await.map_err(told)?;
    let exact =
        groups.iter().flat_map(|group| &group.partitions).filter(|place| place.translation == "exact");
    let (mut same, mut at_end, mut count) = (0, 0, 0);
    for place in exact {
        count += 1;
        if same + at_end >= MOST_PLACES {
            continue;
        }
        match compare(handle, flow, place).await? {
            true => same += 1,
            false => at_end += 1,
        }
    }
    Ok(format!(
        "groups: {}; exact offsets: {count}; compared: {}, of which {same} at the same record on both sides and {at_end} at the end",
        groups.len(),
        same + at_end
    ))
}

/// True where both are the same, false at the end of the source.
async fn compare(handle: &FlowHandle, flow: &Flow, place: &GroupPartitionStatus) -> Result<bool, String> {
    let Some(target_offset) = place.target_offset else { return Ok(false) };
    let reader = |cluster: &Cluster, topic: &str| {
        PartitionReader::new(cluster.clone(), topic.to_owned(), place.partition).committed()
    };
    let rules = flow.record_rules(&place.topic);
    let source = first_in(
        &reader(&handle.source, &place.topic).with_record_rules(rules.clone()),
        place.source_offset..i64::MAX,
    )
    .await
    .map_err(told)?;
    let Some(source) = source else { return Ok(false) };
    let target = first_in(
        &reader(&handle.target, &place.remote_topic).without_schema_ids(&rules),
        target_offset..i64::MAX,
    )
    .await
    .map_err(told)?;
    match target {
        Some(target) if Likeness::Whole(Timestamps::Replaced).matches(&source, &target) => Ok(true),
        // It was written since and is not copied yet.
        None => Ok(false),
        Some(target) => Err(format!(
            "{}-{}: the record at source offset {} is not the one at target offset {}",
            place.topic, place.partition, source.offset, target.offset
        )),
    }
}

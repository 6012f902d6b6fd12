//! The batches of a stopped flow that may still be on their way to its target.

use strait_failover::report::Findings;
use strait_replicator_core::copy::UnansweredRequests;
use strait_replicator_core::ownership::follows_clean_stop;
use strait_replicator_core::shares::Shard;
use strait_replicator_flow::clock::unix_ms;

use super::outcome::NotDone;
use super::progress::Leg;

/// Fails while a batch from before the failover may still reach the target. If its records were left out as unsent, the next records
/// would get its sequence numbers, and the flow would take them for copied.
pub(super) async fn rule_out_late_batches(leg: &Leg, stopped_at_ms: i64) -> Result<(), NotDone> {
    let waited_ms = unix_ms().abs_diff(stopped_at_ms);
    if waited_ms >= UnansweredRequests::LONGEST_DELAY_MS || has_stopped_cleanly(leg).await? {
        return Ok(());
    }
    let seconds = UnansweredRequests::LONGEST_DELAY_MS / 1_000;
    let reason =
        format!("batches may still reach {} for up to {seconds} s after the failover", leg.flow.target);
    Err(NotDone::not_yet(reason).at(unix_ms()))
}

/// Nothing can fence the batches of a flow without a producer id, or tell them from the records of applications.
pub(super) async fn note_anonymous_batches(leg: &Leg, findings: &mut Findings) -> Result<(), NotDone> {
    if !has_stopped_cleanly(leg).await? {
        let (id, source, target) = (leg.flow.id(), &leg.flow.source, &leg.flow.target);
        findings.note(format!(
            "{id} has `delivery = \"at_least_once\"`, and may have left unanswered batches. If one reaches {target} after the move, \
             its records follow newer ones there, and are copied to {source} again"
        ));
    }
    Ok(())
}

async fn has_stopped_cleanly(leg: &Leg) -> Result<bool, NotDone> {
    let state = leg.target_state().await?;
    let mut shards = state.all_lease_renewals().filter_map(|(shard, _)| shard.parse::<Shard>().ok());
    Ok(shards.all(|shard| shard.flow != leg.flow.id() || follows_clean_stop(&state, &shard)))
}

//! Waits for the batches that may still be on their way after a failover.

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
    let state = leg.target_state().await?;
    let mut shards = state.all_lease_renewals().filter_map(|(shard, _)| shard.parse::<Shard>().ok());
    if waited_ms >= UnansweredRequests::LONGEST_DELAY_MS
        || shards.all(|shard| shard.flow != leg.flow.id() || follows_clean_stop(&state, &shard))
    {
        return Ok(());
    }
    let seconds = UnansweredRequests::LONGEST_DELAY_MS / 1_000;
    let reason =
        format!("batches may still reach {} for up to {seconds} s after the failover", leg.flow.target);
    Err(NotDone::not_yet(reason).at(unix_ms()))
}

//! The producer ids under which flows write to a cluster.

use std::collections::BTreeSet;

use strait_client::Cluster;
use strait_replicator_core::state_record::{Key, State, Value};
use strait_replicator_flow::state_topic::{Isolation, StateError, StateTopic, StateView};

/// The producer ids that flows have published. Their keys come before all others.
pub(super) fn producers_in(state: &State) -> BTreeSet<i64> {
    let published = state.iter().take_while(|(key, _)| matches!(key, Key::Producer { .. }));
    let producers = published.filter_map(|(_, value)| match value {
        Value::Producer { producer_id, .. } => Some(*producer_id),
        _ => None,
    });
    producers.collect()
}

/// The same after `view` has been brought up to date.
pub(super) async fn published_at(
    cluster: Cluster,
    view: &mut StateView,
) -> Result<BTreeSet<i64>, StateError> {
    let mut topic = StateTopic::of(cluster);
    if topic.exists().await? {
        topic.catch_up(view, Isolation::OutsideTransactions).await?;
    }
    Ok(producers_in(&view.state))
}

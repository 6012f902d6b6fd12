//! Recognizes a source that has lost its data but kept its cluster id. The core has the rule.

use std::time::Duration;

use strait_client::{Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::emptied_source::has_lost_topics;
use strait_replicator_core::selection::FlowSelection;

use super::selected_topics::selected_topics;
use crate::state_topic::{Isolation, StateError, StateTopic, StateView};

/// A partition that does not answer in this time may have records.
const PATIENCE: Duration = Duration::from_secs(2);

/// Whether nothing was ever written to the source's present topics, although the flow has copied from earlier ones.
pub async fn is_source_emptied(
    flow: &str,
    selection: &FlowSelection,
    source: &Cluster,
    target: &Cluster,
) -> Result<bool, StateError> {
    let listed = source.refresh(None).await?;
    let topics = selected_topics(selection, &listed).filter(|topic| !selection.is_housekeeping(&topic.name));
    let places = Vec::from_iter(
        topics.flat_map(|topic| topic.partitions.keys().map(|partition| (topic.name.clone(), *partition))),
    );
    let ends = source
        .list_offsets_within(PATIENCE, &places, ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted)
        .await?;
    let (mut state, mut view) = (StateTopic::of(target.clone()), StateView::default());
    if !ends.iter().all(|(_, end)| end.as_ref().is_ok_and(|end| end.offset == 0)) || !state.exists().await? {
        return Ok(false);
    }
    state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
    Ok(has_lost_topics(flow, selection, &listed.topics.keys().map(String::as_str).collect(), &view.state))
}

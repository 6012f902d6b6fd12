//! Recognizes a source that has lost its data but kept its cluster id. A tool may already have created its topics again.

use std::time::Duration;

use strait_client::{Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::selection::FlowSelection;
use strait_replicator_core::state_record::{Key, Value};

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
    // On a cluster that has kept other topics, a missing one was deleted on purpose.
    let has_no_topics = listed.topics.keys().all(|topic| selection.is_housekeeping(topic));
    let mut lost =
        view.state.iter().filter(|(key, _)| key.flow() == flow).filter_map(|record| match record {
            (Key::Position { topic, .. }, Value::Position(position))
                if position.source_offset > 0 || has_no_topics =>
            {
                Some(topic)
            }
            (Key::Loss { topic, first_offset: 1.., .. }, Value::Loss { reason, .. })
                if *reason == StateName::Recreated.to_string() =>
            {
                Some(topic)
            }
            _ => None,
        });
    Ok(lost.any(|topic| {
        !selection.is_housekeeping(topic)
            && selection.selects(topic).is_selected()
            && (has_no_topics || listed.topics.contains_key(topic))
    }))
}

//! Which topics of the source a flow copies, and under which name it did before.

use std::collections::BTreeSet;

use strait_client::{Metadata, Topic};
use strait_replicator_core::rename::is_taken_for_heartbeats;
use strait_replicator_core::selection::FlowSelection;

use crate::configuration::{Flow, Rename};

/// Topics that are selected and that the source lists.
pub fn selected_topics<'a>(
    selection: &FlowSelection,
    source: &'a Metadata,
) -> impl Iterator<Item = &'a Topic> {
    source.topics.values().filter(move |topic| {
        !topic.is_internal && topic.error.is_ok() && selection.selects(&topic.name).is_selected()
    })
}

/// With `rename = "identity"`: topics whose copies began under another name, as with MirrorMaker 2. They continue there.
pub(super) fn renamed_before(flow: &Flow, source: &Metadata, target: &Metadata) -> BTreeSet<String> {
    if flow.rename != Rename::Identity {
        return BTreeSet::new();
    }
    let was_renamed = |topic: &&String| {
        let name_of_before = format!("{}{}{topic}", flow.name_of_source(), flow.separator);
        is_taken_for_heartbeats(topic, &flow.separator) && target.topics.contains_key(&name_of_before)
    };
    source.topics.keys().filter(was_renamed).cloned().collect()
}

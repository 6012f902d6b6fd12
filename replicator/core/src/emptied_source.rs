//! Whether a source whose topics have never had a record has lost its data. A tool may already have created its topics again.

use std::collections::BTreeSet;

use crate::copy::StateName;
use crate::selection::FlowSelection;
use crate::state_record::{Key, State, Value};

/// Whether the target's `state` shows that the flow has copied from earlier topics than the empty ones that the source has `listed`.
pub fn has_lost_topics(
    flow: &str,
    selection: &FlowSelection,
    listed: &BTreeSet<&str>,
    state: &State,
) -> bool {
    // On a cluster that has kept other topics, a missing one was deleted on purpose.
    let has_no_topics = listed.iter().all(|topic| selection.is_housekeeping(topic));
    let mut copied = state.iter().filter(|(key, _)| key.flow() == flow).filter_map(|record| match record {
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
    copied.any(|topic| {
        !selection.is_housekeeping(topic)
            && selection.selects(topic).is_selected()
            && (has_no_topics || listed.contains(topic.as_str()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rename::ReplicationPolicy;
    use crate::selection::TopicFilter;
    use crate::state_record::StoredPosition;

    #[test]
    fn only_a_topic_that_had_records_or_the_loss_of_all_topics_shows_an_emptied_source() {
        let filter = TopicFilter::new(&[".*".to_owned()], &[]).expect("a pattern");
        let policy = ReplicationPolicy::mirror_maker_default();
        let selection = FlowSelection { filter, policy, target_alias: "west".to_owned(), heartbeats: true };
        for (copied, source_offset, listed, expected) in [
            ("orders", 5, "orders", true),
            ("orders", 0, "orders", false),
            ("orders", 5, "prices", false),
            ("orders", 0, "heartbeats", true),
            ("heartbeats", 5, "heartbeats", false),
        ] {
            let (flow, source_cluster_id) = ("east--west".to_owned(), "east".to_owned());
            let key = Key::Position { flow, source_cluster_id, topic: copied.to_owned(), partition: 0 };
            let position = StoredPosition { source_offset, ..StoredPosition::default() };
            let state = State::restored(vec![(key, Value::Position(position))]);
            let found = has_lost_topics("east--west", &selection, &[listed].into(), &state);
            assert_eq!(found, expected, "{copied} copied to {source_offset}, {listed} listed");
        }
    }
}

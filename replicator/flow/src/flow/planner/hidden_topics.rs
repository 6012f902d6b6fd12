//! Keeps a shard's status true while the source hides topics that the flow has copied.

use std::collections::BTreeSet;

use tokio::time::Instant;
use tracing::error;

use super::listing::Listing;
use super::{PlanError, Planner};
use crate::flow::hidden_topics::HiddenTopicSearch;
use crate::status::HiddenTopic;

/// The result of the last search.
pub(super) struct HiddenTopics {
    topics: Vec<HiddenTopic>,
    /// The version of the listing.
    version: u64,
    at: Instant,
}

impl Planner {
    /// Searches with each new listing, and at the listing's interval: a change of the ACLs of a deleted topic changes no listing.
    pub(super) async fn show_hidden_topics(&mut self, listing: &Listing) -> Result<(), PlanError> {
        let context = &self.context;
        let is_current = |known: &HiddenTopics| {
            known.version == listing.version && known.at.elapsed() < listing.interval(&context.flow)
        };
        if self.hidden.as_ref().is_some_and(is_current) {
            return Ok(());
        }
        let copied: BTreeSet<&str> =
            self.recorded_topics().map(|(topic, _)| topic.as_str()).chain(self.positioned_topics()).collect();
        let search = HiddenTopicSearch {
            flow: &context.flow,
            selection: &context.selection,
            source: &context.source,
            at_source: &listing.source,
            at_target: &listing.target,
        };
        let mut topics = search.among(copied).await.map_err(PlanError::Source)?;
        for HiddenTopic { topic, partitions, .. } in &mut topics {
            partitions.retain(|partition| context.shard.has(topic, *partition));
        }
        topics.retain(|hidden| !hidden.partitions.is_empty());
        let before = self.hidden.as_ref().map_or(&[][..], |known| &known.topics);
        for hidden in topics.iter().filter(|hidden| !before.contains(hidden)) {
            let (topic, reason) = (&hidden.topic, hidden.reason());
            error!(code = "topic_unauthorized", flow = %context.shard, topic, reason, "topic is no longer copied");
        }
        // A topic whose ACL has returned since the listing was read is neither copied yet nor orphaned.
        let answered = context.source.metadata().await;
        let is_returning = |hidden: &&HiddenTopic| {
            !listing.source.topics.contains_key(&hidden.topic)
                && context.selection.selects(&hidden.topic).is_selected()
                && answered.topics.get(&hidden.topic).is_some_and(|topic| topic.error.is_ok())
        };
        topics.extend(before.iter().filter(is_returning).cloned());
        context.status.update_shard(&context.shard, |shard| shard.hidden_topics.clone_from(&topics));
        self.hidden = Some(HiddenTopics { topics, version: listing.version, at: Instant::now() });
        Ok(())
    }
}

//! Topics that were deleted at the source of a reverse flow, and whose originals remain at its target.

use std::collections::BTreeSet;

use super::listing::Listing;
use super::{Planner, PlannerContext};
use crate::status::{TopicNotCopied, TopicState};

impl Planner {
    /// A reverse flow has no records of remote topics, because it copies into the originals. It has positions.
    pub(super) fn positioned_topics(&self) -> impl Iterator<Item = &str> {
        self.begun.keys().chain(self.context.stored.keys()).map(|name| name.topic.as_str())
    }

    /// The orphans that have no record. The status replaces those that are only hidden.
    pub(super) fn orphaned_originals(&self, listing: &Listing) -> Vec<TopicNotCopied> {
        let PlannerContext { selection, flow, remote_topics, .. } = &self.context;
        let missing = self.positioned_topics().filter(|topic| !listing.source.topics.contains_key(*topic));
        let orphans = BTreeSet::from_iter(missing).into_iter().filter_map(|topic| {
            let remote_topic = selection.policy.remote_topic(flow.name_of_source(), topic);
            let is_orphan = selection.moves(topic)
                && listing.target.topics.contains_key(&remote_topic)
                && !remote_topics.contains_key(&remote_topic)
                && self.is_original(listing, topic, &remote_topic);
            let reason = format!(
                "the source no longer lists this topic; its original {remote_topic} remains at the target"
            );
            is_orphan.then(|| TopicNotCopied {
                topic: topic.to_owned(),
                remote_topic,
                state: TopicState::Orphaned,
                reason,
            })
        });
        orphans.collect()
    }
}

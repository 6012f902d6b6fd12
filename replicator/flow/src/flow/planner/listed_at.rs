//! Up to which time the status of a shard lists every partition that the source had.

use std::collections::BTreeSet;

use super::listing::Listing;
use super::{Planner, Selected};
use crate::status::TopicState;

impl Planner {
    /// Publishes the time of a listing, once the copy task shows all of the shard's partitions in it.
    pub(super) fn show_listed_at(&mut self, listing: &Listing, at_ms: i64) {
        if self.shown_version == Some(listing.version) || self.shows_all_of(listing) {
            self.shown_version = Some(listing.version);
            self.context
                .status
                .update_shard(&self.context.shard, |shard| shard.topics_listed_at_ms = Some(at_ms));
        }
    }

    fn shows_all_of(&self, listing: &Listing) -> bool {
        let is_planned = self
            .planned
            .as_ref()
            .is_some_and(|planned| planned.is_complete && planned.listing.version == listing.version);
        if !is_planned
            || listing.not_copied.iter().any(|topic| topic.state == TopicState::Waiting)
            || listing.selected.iter().any(|(_, remote)| self.conflicts.contains_key(remote))
        {
            return false;
        }
        let (shard, mut own) = (&self.context.shard, BTreeSet::new());
        for Selected { topic, .. } in listing.selected() {
            let indexes = topic.partitions.keys().filter(|index| shard.has(&topic.name, **index));
            own.extend(indexes.map(|index| (topic.name.as_str(), *index)));
        }
        self.context.status.with_shard(shard, |shard| shard.shows_all(&own)) == Some(true)
    }
}

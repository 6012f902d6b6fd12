//! Whether a flow runs, and which topics it leaves out. It is a function of the placement and the configuration.

use serde::{Deserialize, Serialize};

use super::{Phase, Placement};
use crate::aside::BlockingTransaction;
use crate::topic_set::TopicSet;
use crate::way_back::{CopiedTopics, is_moved_pattern};

/// What the placement means for one flow. Topics have the names that they have at that flow's source. The default is that of a pair
/// whose clients have never moved.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wanted {
    /// The flow copies nothing, because clients work at its target or are being moved.
    pub is_held: bool,
    /// The topics that it leaves out, unless these are all.
    pub left_out: TopicSet,
    /// The topics whose clients work at its target.
    pub at_target: TopicSet,
    /// The topics whose clients work at its source, and that it has yet to begin copying.
    pub unfed: TopicSet,
    /// The flow exists only as the way back of the opposite one.
    pub is_derived: bool,
    /// A failover has stopped the flow, so its source may hold records that are older than those at its target.
    pub has_unsent: bool,
    /// How many these are, once they were counted.
    pub unsent_records: Option<u64>,
    /// The flow leaves the partitions of these transactions paused, which are open at its target.
    pub blocked_by: Vec<BlockingTransaction>,
    /// Grows whenever either flow of the pair has to begin or stop copying something.
    pub generation: i64,
}

/// The flow from `away` to `home`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Opposite {
    #[default]
    Absent,
    /// Strait derives it from the configured flow. These are the remote names under which clients work: that of [`PROBE`](crate::way_back::PROBE) for all
    /// that follow a rule, and those that no rule can turn back into the originals.
    Derived(CopiedTopics),
    /// The same, but a user has configured a paused flow in that direction, which gives the way back its other settings.
    Own(CopiedTopics),
    /// It also runs while clients are at home.
    TwoWay {
        /// It writes only to copies that have names of their own, so it can do no harm at a lost cluster.
        renames: bool,
    },
}

impl Placement {
    /// For the flow that leaves `source`. `is_configured` says that a user has configured it, and `remote_name` gives the name that a
    /// topic of home has at the other cluster.
    pub fn wanted(
        &self,
        source: &str,
        is_configured: bool,
        remote_name: impl Fn(&String) -> String,
    ) -> Wanted {
        let (here, there) = (self.site(source), self.site(self.other(source)));
        let is_way_back = source != self.home();

        // No move has ever involved a flow that a user has added since, or has put in the place of the derived one.
        let is_new = is_way_back
            && (self.opposite == Opposite::Absent || is_configured && self.has_derived_way_back());
        let copied = if is_new { TopicSet::ALL } else { self.copied_from(source) };
        // A way back that copies keeps the names with which it began.
        let remote_name = |topic: &String| {
            self.remote_name(topic).filter(|_| !copied.is_empty()).unwrap_or_else(|| remote_name(topic))
        };
        let named = |topics: TopicSet| if is_way_back { topics.renamed(remote_name) } else { topics };
        Wanted {
            is_held: copied.is_empty() || self.is_halted(source),
            left_out: if copied.is_empty() { TopicSet::NONE } else { named(copied.clone().complement()) },
            at_target: named(self.at(&there.alias)),
            unfed: named(self.unfed.without(&self.at(&there.alias))),
            is_derived: is_way_back && !is_configured && self.has_derived_way_back(),
            has_unsent: here.has_unsent,
            unsent_records: here.unsent_records,
            blocked_by: there.blocked_by.clone(),
            generation: self.copies_generation,
        }
    }

    /// The topics that are copied from a cluster to the other one, by their names at home.
    pub(crate) fn copied_from(&self, source: &str) -> TopicSet {
        let runs_beside = matches!(self.opposite, Opposite::TwoWay { .. });
        if source != self.home() && self.at_away.is_empty() && runs_beside {
            return TopicSet::ALL;
        }
        // The old direction ends only when the groups have left, and both sides have been compared.
        let draining = self.pending().filter(|request| {
            request.origin == source
                && request.is_planned()
                && matches!(self.phase, Phase::Opening | Phase::MovingGroups)
        });
        // A topic is copied from the cluster at which its clients work.
        let copied = self.at(source).without(self.unfed_at(self.other(source)));
        match draining {
            Some(request) => copied.with(&request.topics),
            None if copied.is_empty() && self.site(source).is_resumed => TopicSet::ALL,
            None => copied,
        }
    }

    /// Whether this cluster gets no copy of some topics that work at the other one.
    pub fn lacks_copy_at(&self, cluster: &str) -> bool {
        !self.unfed_at(cluster).without(&self.at(cluster)).is_empty()
    }

    /// The topics that are not copied to a cluster before a request has prepared that. For one that was lost as a whole, these are all.
    fn unfed_at(&self, cluster: &str) -> &TopicSet {
        static ALL: TopicSet = TopicSet::ALL;
        if self.site(cluster).is_lost { &ALL } else { &self.unfed }
    }

    /// Whether the pending request has stopped the flow that leaves this cluster.
    pub fn is_halted(&self, source: &str) -> bool {
        self.pending().is_some_and(|request| request.halted.contains(source))
    }
}

impl Wanted {
    /// For the flows of a pair whose placement cannot be parsed. Copying could overwrite newer records, so they wait for a person.
    pub fn unreadable() -> Self {
        Self { is_held: true, has_unsent: true, ..Self::default() }
    }

    /// The topics whose clients have left the flow's source, or that it does not copy because of a move.
    pub fn away(&self) -> TopicSet {
        if self.is_held { TopicSet::ALL } else { self.left_out.with(&self.at_target) }
    }

    /// The topics at the flow's target, if others are at its source.
    pub fn split(&self) -> Option<TopicSet> {
        Some(self.at_target.clone()).filter(|topics| !topics.names().is_empty())
    }

    /// Whether the flow is only a way back, and is known to have left no records behind.
    pub fn is_settled_way_back(&self) -> bool {
        self.is_derived && !self.may_have_unsent()
    }

    /// Whether unsent records were counted at the flow's source, or have yet to be counted.
    pub fn may_have_unsent(&self) -> bool {
        self.has_unsent && self.unsent_records != Some(0)
    }

    /// Adds the topics that the flow leaves out to its `topics_exclude`.
    pub fn exclude(&self, patterns: &mut Vec<String>) {
        if !self.left_out.is_empty() {
            patterns.retain(|pattern| !is_moved_pattern(pattern));
            patterns.extend(self.left_out.exclusions());
        }
    }
}

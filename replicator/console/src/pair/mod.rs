//! The model of health, grouped by pair of clusters. Nothing here judges: verdicts, losses and next steps are those of `strait-health`.

// A pair as HTML.
mod card;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use card::{Extent, banner, card};
use strait_health::{Code, CopyState, NextStep, Problem, Protection, RunningOperation, Verdict};

use crate::view::{Abort, Flow, Progress, Standing};

/// Two clusters, and the topics that flows copy between them.
pub(crate) struct Pair<'a> {
    /// The id of its first configured flow.
    pub(crate) id: &'a str,
    pub(crate) clusters: [&'a str; 2],
    pub(crate) sets: Vec<&'a Protection>,
    standing: &'a Standing,
}

impl<'a> Pair<'a> {
    pub(crate) fn all(standing: &'a Standing) -> Vec<Self> {
        let mut pairs = BTreeMap::new();
        for set in &standing.health.topic_sets {
            let clusters = [set.source.as_str(), set.target.as_str()];
            let new = || Self { id: &set.flow, clusters, sets: Vec::new(), standing };
            pairs.entry(BTreeSet::from(clusters)).or_insert_with(new).sets.push(set);
        }
        pairs.into_values().collect()
    }

    pub(crate) fn of(standing: &'a Standing, flow: &Flow<'_>) -> Option<Self> {
        Self::all(standing)
            .into_iter()
            .find(|pair| pair.clusters.contains(&flow.source) && pair.clusters.contains(&flow.target))
    }

    pub(crate) fn other(&self, cluster: &str) -> &'a str {
        let [first, second] = self.clusters;
        if cluster == first { second } else { first }
    }

    /// That of its worst set.
    pub(crate) fn verdict(&self) -> Verdict {
        self.sets.iter().map(|set| set.verdict).max().unwrap_or(Verdict::Unknown)
    }

    /// Each problem once, in the order in which to deal with them.
    pub(crate) fn problems(&self) -> Vec<&'a Problem> {
        let (all, mut seen) = (self.sets.iter().flat_map(|set| &set.problems), BTreeSet::new());
        let mut problems = Vec::from_iter(all.filter(|one| seen.insert(one.message.as_str())));
        problems.sort_by_key(|problem| problem.code);
        problems
    }

    /// That of the set with the most urgent problem.
    pub(crate) fn next_step(&self) -> Option<&'a NextStep> {
        let sets = self.sets.iter().filter(|set| set.next_step.is_some());
        sets.min_by_key(|set| (set.problems.is_empty(), set.problems.first().map(|problem| problem.code)))?
            .next_step
            .as_ref()
    }

    pub(crate) fn operation(&self) -> Option<&'a RunningOperation> {
        self.sets.iter().find_map(|set| set.operation.as_ref())
    }

    fn progress(&self) -> Option<&'a Progress> {
        self.standing.progress.get(&self.operation()?.flow)
    }

    /// Its newest operation, if that was aborted and no other has been asked for since.
    fn abort(&self) -> Option<&'a Abort> {
        let ids = self.clusters.map(|source| format!("{source}--{}", self.other(source)));
        self.standing.aborts.iter().find(|abort| ids.contains(&abort.flow))
    }

    pub(crate) fn is_down(&self, cluster: &str) -> bool {
        self.problems().iter().any(|problem| problem.code == Code::ClusterDown && problem.subject == cluster)
    }

    /// The clusters that have, or should have, the copy of some topics.
    pub(crate) fn standbys(&self) -> BTreeSet<&'a str> {
        self.sets.iter().filter_map(|set| Some(set.copies.first()?.cluster.as_str())).collect()
    }

    /// The flow whose pages have the current figures.
    pub(crate) fn copying_flow(&self) -> &'a str {
        let mut copies = self.sets.iter().filter_map(|set| set.copies.first());
        copies
            .find(|copy| copy.state != CopyState::Missing)
            .and_then(|copy| copy.flow.as_deref())
            .unwrap_or(self.id)
    }

    /// A cluster's alias with its bootstrap servers.
    pub(crate) fn address(&self, cluster: &str) -> String {
        self.standing
            .bootstrap
            .get(cluster)
            .map_or_else(|| cluster.to_owned(), |servers| format!("{cluster} ({servers})"))
    }
}

//! Divides the topics of a flow by the cluster at which their clients work, and finds the flows that copy from there.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::{Facts, FlowFacts, TopicFacts};

/// Topics of a configured flow whose records take the same path.
pub(crate) struct Placement<'a> {
    pub(crate) flow: &'a FlowFacts,
    /// `None` stands for all topics that no other placement of the flow names.
    pub(crate) topics: Option<BTreeSet<String>>,
    /// The copies on the way from a third cluster to the flow's source.
    pub(crate) upstream: Vec<Hop<'a>>,
    /// The copy between the flow's own clusters.
    pub(crate) own: Hop<'a>,
}

/// The copy of some topics from one cluster to the next.
pub(crate) struct Hop<'a> {
    pub(crate) from: &'a str,
    pub(crate) to: &'a str,
    pub(crate) flow: Option<&'a FlowFacts>,
    pub(crate) opposite: Option<&'a FlowFacts>,
    pub(crate) topics: BTreeMap<&'a str, &'a TopicFacts>,
}

impl<'a> Hop<'a> {
    fn new(
        facts: &'a Facts,
        from: &'a str,
        to: &'a str,
        includes: impl Fn(&str, &TopicFacts) -> bool,
    ) -> Self {
        let flow = facts.flow(from, to);
        let topics =
            flow.into_iter().flat_map(|flow| &flow.topics).map(|(name, topic)| (name.as_str(), topic));
        Self {
            from,
            to,
            flow,
            opposite: facts.flow(to, from),
            topics: topics.filter(|(name, topic)| includes(name, topic)).collect(),
        }
    }

    /// Whether clients have moved to its first cluster, and the copy from there has not begun.
    pub(crate) fn is_missing(&self) -> bool {
        let Some(flow) = self.flow else { return true };
        let is_arriving = flow.is_paused()
            && flow.operation.as_ref().is_some_and(|operation| operation.moves_clients_to(self.from));
        let is_paused_by_user =
            flow.paused_until_ms.is_some() || flow.is_paused() && flow.is_started_way_back;
        is_arriving || !is_paused_by_user && self.opposite.is_some_and(|opposite| opposite.clients.lacks_copy)
    }

    /// The id by which users know this pair of clusters.
    pub(crate) fn configured_id(&self) -> &'a str {
        self.flow.filter(|flow| !flow.is_way_back).or(self.opposite).or(self.flow).map_or("", |flow| &flow.id)
    }
}

impl<'a> Placement<'a> {
    pub(crate) fn all(facts: &'a Facts) -> Vec<Self> {
        facts
            .flows
            .iter()
            .filter(|flow| stands_for_itself(facts, flow))
            .flat_map(|flow| Self::of(facts, flow))
            .collect()
    }

    fn of(facts: &'a Facts, flow: &'a FlowFacts) -> Vec<Self> {
        let (most_at, singles) = (main_cluster(facts, flow), &flow.clients.single_topics);
        let sides = [
            Some((most_at, None)),
            (!singles.is_empty()).then(|| (flow.other_cluster(most_at), Some(singles.clone()))),
        ];
        sides
            .into_iter()
            .flatten()
            .flat_map(|(at, topics)| match at == flow.source {
                true => Self::at_source(facts, flow, topics),
                false => vec![Self {
                    flow,
                    topics,
                    upstream: Vec::new(),
                    own: Hop::new(facts, at, &flow.source, |_, _| true),
                }],
            })
            .collect()
    }

    /// Some of the topics that the flow copies may themselves be copies from a third cluster.
    fn at_source(facts: &'a Facts, flow: &'a FlowFacts, topics: Option<BTreeSet<String>>) -> Vec<Self> {
        let (origins, mut by_origin) =
            (origins(facts, flow), BTreeMap::<Option<&str>, BTreeSet<String>>::new());
        for name in flow.topics.keys() {
            by_origin.entry(origins.get(name.as_str()).copied()).or_default().insert(name.clone());
        }
        if by_origin.is_empty() {
            by_origin.insert(None, BTreeSet::new());
        }
        let has_one_origin = by_origin.len() == 1;
        by_origin
            .into_iter()
            .map(|(origin, names)| {
                let own = Hop::new(facts, &flow.source, &flow.target, |name, _| names.contains(name));
                let topics = if has_one_origin || origin.is_none() && topics.is_none() {
                    topics.clone()
                } else {
                    Some(names)
                };
                Self { flow, topics, upstream: upstream(facts, &own), own }
            })
            .collect()
    }

    /// Whether it stands for the remaining topics of a flow, all of whose topics have moved one by one.
    pub(crate) fn is_empty_rest(&self) -> bool {
        let has_none =
            |flow: &FlowFacts| flow.topics.is_empty() && flow.failed_checks.is_some() && !flow.runs_elsewhere;
        self.topics.is_none()
            && !self.flow.clients.single_topics.is_empty()
            && self.own.flow.is_some_and(has_none)
    }

    /// Whether it includes topics that this daemon cannot see, and whose clients may have left along another flow than those that it sees.
    pub(crate) fn may_be_elsewhere(&self, facts: &Facts) -> bool {
        let flow = self.flow;
        let mut siblings = facts
            .flows
            .iter()
            .filter(|other| other.source == flow.source && other.target != flow.target && !other.is_way_back);
        let sees_all = !flow.runs_elsewhere && !flow.topics.is_empty();
        !sees_all
            && self.own.from == flow.source
            && siblings.any(|other| {
                !other.clients.single_topics.is_empty()
                    || self.upstream.is_empty() && main_cluster(facts, other) != other.source
            })
    }

    /// From the active cluster on.
    pub(crate) fn path(&self) -> impl Iterator<Item = &Hop<'a>> {
        self.upstream.iter().chain([&self.own])
    }

    pub(crate) fn first_hop(&self) -> &Hop<'a> {
        self.upstream.first().unwrap_or(&self.own)
    }

    /// The other flows that copy all these topics from the active cluster.
    pub(crate) fn branches(&self, facts: &'a Facts) -> impl Iterator<Item = Hop<'a>> {
        let first = self.first_hop();
        let others = facts
            .flows
            .iter()
            .filter(|flow| flow.source == first.from && self.path().all(|hop| hop.to != flow.target));
        others
            .filter(|flow| !flow.is_paused())
            .map(|flow| {
                Hop::new(facts, &flow.source, &flow.target, |name, _| first.topics.contains_key(name))
            })
            .filter(|hop| !hop.topics.is_empty() && hop.topics.len() == first.topics.len())
    }
}

/// A way back belongs to its flow. So does the resting flow of a two-way pair, whose clients have all left.
fn stands_for_itself(facts: &Facts, flow: &FlowFacts) -> bool {
    match facts.flow(&flow.target, &flow.source) {
        None => true,
        Some(opposite) => {
            !flow.is_way_back && (opposite.is_way_back || main_cluster(facts, flow) == flow.source)
        }
    }
}

/// Where the clients of all but the single topics work, or have worked last.
fn main_cluster<'a>(facts: &Facts, flow: &'a FlowFacts) -> &'a str {
    let is_two_way = !flow.is_paused()
        && facts.flow(&flow.target, &flow.source).is_some_and(|opposite| !opposite.is_way_back);
    match flow.clients.unknown_because.is_some() || is_two_way {
        true => &flow.source,
        false => flow.clients.producers_at.as_ref().unwrap_or(&flow.clients.consumers_at),
    }
}

/// The third cluster from which each topic of a flow's source gets its records. A topic that keeps its name may have producers at both.
fn origins<'a>(facts: &'a Facts, flow: &'a FlowFacts) -> BTreeMap<&'a str, &'a str> {
    let inbound = facts.flows.iter().filter(|other| {
        other.target == flow.source
            && other.source != flow.target
            && !other.is_way_back
            && main_cluster(facts, other) == other.source
    });
    let renamed = inbound.flat_map(|other| {
        let copies = other.topics.iter().filter(|(name, topic)| **name != topic.remote_topic);
        copies.map(|(_, topic)| (topic.remote_topic.as_str(), other.source.as_str()))
    });
    let left = flow.topics.iter().filter_map(|(name, topic)| {
        let id = topic.left_by.as_ref()?;
        Some((name.as_str(), facts.flows.iter().find(|other| other.id == *id)?.target.as_str()))
    });
    renamed.chain(left).collect()
}

/// Follows the topics of a hop back for as long as they have one origin.
fn upstream<'a>(facts: &'a Facts, last: &Hop<'a>) -> Vec<Hop<'a>> {
    let mut hops = Vec::new();
    // Each round adds another cluster.
    loop {
        let next = hops.first().unwrap_or(last);
        let origins = next.flow.map(|flow| origins(facts, flow)).unwrap_or_default();
        let found = BTreeSet::from_iter(next.topics.keys().map(|name| origins.get(name).copied()));
        let is_new =
            |from: &&str| found.len() == 1 && hops.iter().chain([last]).all(|hop: &Hop<'_>| hop.to != *from);
        let Some(from) = found.first().copied().flatten().filter(is_new) else { return hops };
        hops.insert(
            0,
            Hop::new(facts, from, next.from, |_, topic| {
                next.topics.contains_key(topic.remote_topic.as_str())
            }),
        );
    }
}

//! Which logs are copies of which, and under which names applications use a topic at each cluster.

use super::{Circumstance, Facts, LogId};
use crate::history::{Flow, Move, Naming, Operation, Pair, Site, Topic};

/// `to` should have every record that `from` has.
pub(super) struct Route<'a> {
    pub(super) flow: &'a Flow,
    pub(super) from: LogId,
    pub(super) to: LogId,
}

impl Route<'_> {
    pub(super) fn pair(&self) -> Pair {
        Pair { source: self.from.site, target: self.to.site }
    }
}

/// The routes of the configured flows, and the way back of each flow whose clients have moved.
pub(super) fn routes(facts: &Facts) -> Vec<Route<'_>> {
    let mut routes = Vec::new();
    for flow in &facts.setup.flows {
        let Pair { source, target } = flow.pair;
        let is_refused = |log: &LogId| facts.refused_paths.contains(&(flow.pair, log.name.clone()));
        for from in facts.logs.keys().filter(|log| log.site == source && !is_refused(log)) {
            let to = flow.remote_name(&from.name).map(|name| LogId {
                site: target,
                name,
                partition: from.partition,
            });
            routes.extend(to.map(|to| Route { flow, from: from.clone(), to }));
        }
        if !facts.moved.contains(&flow.pair) || facts.setup.is_two_way(flow.pair) {
            continue;
        }
        let is_refused =
            |log: &LogId| facts.refused_paths.contains(&(flow.pair.reversed(), log.name.clone()));
        for from in facts.logs.keys().filter(|log| log.site == target && !is_refused(log)) {
            let original = Topic::named(&from.name).map(|topic| written_name(facts, source, topic));
            if let Some(name) = original.filter(|name| flow.remote_name(name).as_ref() == Some(&from.name)) {
                routes.push(Route {
                    flow,
                    from: from.clone(),
                    to: LogId { site: source, name, partition: from.partition },
                });
            }
        }
    }
    routes
}

/// The first partition of each topic from which a flow that is its target's only feed, or its way back, copies now, with that of its copy.
pub(crate) fn copied_topics(facts: &Facts) -> Vec<(LogId, LogId)> {
    let is_copied = |route: &Route<'_>| {
        // After a failover, the standby may rightly keep a longer retention.
        let is_from_clients = Topic::named(&route.from.name)
            .is_some_and(|topic| facts.topics[&topic].producers_at == route.from.site)
            && !facts.has(Circumstance::Failover);
        facts.setup.is_only_feed(route.flow.pair)
            && route.from.partition == 0
            && (facts.moved.is_empty() || is_from_clients)
    };
    routes(facts).into_iter().filter(is_copied).map(|route| (route.from, route.to)).collect()
}

/// Whether a move between these clusters concerns the topic. A flow that closes a ring does not copy a topic whose name shows that
/// it came from the flow's target.
pub(crate) fn carries(facts: &Facts, pair: Pair, topic: Topic) -> bool {
    let flow = facts.setup.flow(pair).or(facts.setup.flow(pair.reversed()));
    flow.is_none_or(|flow| {
        facts.setup.is_two_way(pair)
            || flow.remote_name(&written_name(facts, flow.pair.source, topic)).is_some()
    })
}

/// A cluster outside the pair of an operation at which the clients work that it is to move.
pub(crate) fn third_cluster(facts: &Facts, asked: Move) -> Option<Site> {
    // A failback, or an operation of a derived flow, returns only the topics that have moved to the cluster which it leaves.
    let is_derived = facts.setup.flows.iter().all(|flow| flow.pair != asked.flow);
    let returns_from = match asked.operation {
        Operation::Failback => Some(asked.flow.target),
        _ => is_derived.then_some(asked.flow.source),
    };
    let moved = facts.topics.iter().filter(|(topic, state)| {
        asked.operation != Operation::Reverse
            && returns_from.is_none_or(|site| state.visited.contains(&site))
            && asked.only.is_none_or(|only| only == **topic)
            && carries(facts, asked.flow, **topic)
    });
    moved.map(|(_, topic)| topic.producers_at).find(|site| !asked.flow.has(*site))
}

/// The name to which producers write while they are at `site`.
pub(crate) fn written_name(facts: &Facts, site: Site, topic: Topic) -> String {
    let first_flow = || facts.setup.flows.iter().find(|flow| flow.pair.target == site);
    let flow = facts.arrived_by.get(&site).and_then(|pair| facts.setup.flow(*pair)).or_else(first_flow);
    match flow.filter(|flow| site != Site::East && !facts.setup.is_two_way(flow.pair)) {
        Some(flow) => {
            flow.remote_name(&written_name(facts, flow.pair.source, topic)).expect("a path without a cycle")
        }
        None => topic.to_string(),
    }
}

/// The names that consumers read at `site`: the one that producers write to, and the remote topics of two-way flows.
pub(crate) fn readable_names(facts: &Facts, site: Site, topic: Topic) -> Vec<String> {
    let flows = facts.setup.flows.iter();
    let renamed = flows.filter(|flow| {
        flow.pair.target == site && flow.naming != Naming::Identity && facts.setup.is_two_way(flow.pair)
    });
    let names = renamed
        .filter_map(|flow| flow.remote_name(&topic.to_string()))
        .chain([written_name(facts, site, topic)]);
    names.filter(|name| facts.logs.keys().any(|log| log.site == site && log.name == *name)).collect()
}

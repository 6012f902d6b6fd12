//! A topic has one active cluster, however many flows copy it. So a move must begin at the cluster where the topic's clients work.

use std::collections::BTreeSet;

use crate::operation::OperationKind;
use crate::placement::Placement;

/// A configured flow that copies a topic to or from the cluster that a move is to leave, its *origin*.
#[derive(Clone, Copy, Debug)]
pub struct Link<'a> {
    /// The flow's other cluster.
    pub cluster: &'a str,
    pub kind: LinkKind,
    /// Whether the topic's clients work at the origin, and since when. `None` if they have never moved along this flow.
    last_move: Option<(bool, i64)>,
    /// The operation that is taking them from the origin to that cluster.
    pub departing_by: Option<OperationKind>,
    /// An operation is taking them from that cluster to the origin.
    pub is_arriving: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkKind {
    /// The flow copies from the origin.
    Outbound,
    /// The flow copies to the origin, so the topic there is only a copy until clients arrive.
    Inbound,
    /// The same, but other flows copy the topic back, so that each cluster can have applications of its own.
    InboundOfRing,
}

impl<'a> Link<'a> {
    /// The topic has the names `at_origin` and `at_cluster`, and `placement` is that of the flow's pair.
    pub fn new(
        kind: LinkKind,
        cluster: &'a str,
        (at_origin, at_cluster): (&str, &str),
        placement: Option<&Placement>,
    ) -> Self {
        let last_move = placement.map(|placement| {
            let name = if placement.home() == cluster { at_cluster } else { at_origin };
            (
                placement.writes_at(Some(name)).is_some_and(|active| active != cluster),
                placement.moved_at_ms(name),
            )
        });
        Self { cluster, kind, last_move, departing_by: None, is_arriving: false }
    }
}

/// The link that leads to the topic's clients, if they do not work at the origin of a move to `destination`.
pub fn towards_clients<'a>(links: &[Link<'a>], destination: &str) -> Option<Link<'a>> {
    let arrivals = links.iter().filter(|link| link.kind != LinkKind::Outbound).filter_map(|link| {
        // The move may supersede one of its own pair, during which neither side is active.
        link.last_move.filter(|(is_at_origin, _)| *is_at_origin || link.cluster == destination)
    });
    let arrived_at_ms = arrivals.map(|(_, since_ms)| since_ms).max();
    let mut others = links.iter().filter(|link| link.cluster != destination).copied();
    let has_left = |link: &Link<'_>| {
        link.kind == LinkKind::Outbound
            && matches!(link.last_move, Some((false, since_ms)) if Some(since_ms) > arrived_at_ms)
    };
    let departure =
        others.clone().find(|link| link.departing_by.is_some()).or_else(|| others.clone().find(has_left));
    departure.or_else(|| others.find(|link| link.kind == LinkKind::Inbound && arrived_at_ms.is_none()))
}

/// The link along which the topic's clients have last come to the origin, if they are guests there: it copies in one direction, and does
/// not lead to the `destination`.
pub fn from_home<'a>(links: &[Link<'a>], destination: &str) -> Option<Link<'a>> {
    let arrivals = links
        .iter()
        .filter(|link| link.kind != LinkKind::Outbound && matches!(link.last_move, Some((true, _))));
    arrivals
        .max_by_key(|link| link.last_move)
        .filter(|link| link.kind == LinkKind::Inbound && link.cluster != destination)
        .copied()
}

/// A move that has taken the clients of a topic away from a cluster, or is doing so.
#[derive(Clone, Debug)]
pub struct Departure<M> {
    pub at_ms: i64,
    /// The cluster and the name that the topic has there, once all clients have arrived.
    pub arrival: Option<(String, String)>,
    pub of_move: M,
}

impl<M> Departure<M> {
    pub fn new(at_ms: i64, arrival: Option<(String, String)>, of_move: M) -> Self {
        Self { at_ms, arrival, of_move }
    }
}

/// Follows the clients of a topic from its `home` cluster, and returns their last move. `departures` is given a cluster and the name that
/// the topic has there. A cluster has two of them only after a forced move, which overrules the earlier one.
pub fn last_move<M>(
    home: (String, String),
    departures: impl Fn(&str, &str) -> Vec<Departure<M>>,
) -> Option<M> {
    let (mut next, mut visited, mut last) = (Some(home), BTreeSet::new(), None);
    while let Some((cluster, topic)) = next.take().filter(|(cluster, _)| visited.insert(cluster.clone())) {
        if let Some(latest) = departures(&cluster, &topic).into_iter().max_by_key(|one| one.at_ms) {
            (next, last) = (latest.arrival, Some(latest.of_move));
        }
    }
    last
}

/// The other clusters that the records of a pair reach. `flows` has the source and the target of each flow.
pub fn downstream<'a>(
    pair: [&'a str; 2],
    flows: impl Iterator<Item = (&'a str, &'a str)> + Clone,
) -> BTreeSet<String> {
    let (mut reached, mut unvisited) = (BTreeSet::new(), Vec::from(pair));
    while let Some(cluster) = unvisited.pop() {
        let targets = flows.clone().filter(|(source, _)| *source == cluster).map(|(_, target)| target);
        unvisited
            .extend(targets.filter(|target| !pair.contains(target) && reached.insert((*target).to_owned())));
    }
    reached
}

#[cfg(test)]
mod tests {
    use super::LinkKind::{Inbound, InboundOfRing, Outbound};
    use super::*;
    use crate::operation::OperationKind::Promote;
    use crate::placement::tests::Pair;

    #[test]
    fn a_move_begins_where_the_clients_work() {
        let (here, away) = (|at_ms| Some((true, at_ms)), |at_ms| Some((false, at_ms)));
        let cases = [
            ("a second target", vec![(Outbound, "south", None)], None),
            ("gone to that target", vec![(Outbound, "south", away(1))], Some("south")),
            ("back from it", vec![(Outbound, "south", here(2))], None),
            (
                "back from another one",
                vec![(Outbound, "south", away(1)), (Outbound, "east", here(2))],
                Some("south"),
            ),
            ("the middle of a chain", vec![(Inbound, "east", None)], Some("east")),
            ("arrived in the middle", vec![(Inbound, "east", here(1))], None),
            ("back at its head", vec![(Inbound, "east", away(2))], Some("east")),
            ("a ring", vec![(InboundOfRing, "east", None)], None),
            (
                "once around a ring",
                vec![(Outbound, "south", away(1)), (InboundOfRing, "east", here(2))],
                None,
            ),
            ("one path of a diamond", vec![(Inbound, "east", None), (Inbound, "south", here(1))], None),
            ("a failback", vec![(Inbound, "north", here(1)), (Inbound, "east", None)], None),
            (
                "a failback after moving on",
                vec![(Inbound, "north", here(1)), (Outbound, "south", away(2))],
                Some("south"),
            ),
        ];
        for (case, links, expected) in cases {
            let links = Vec::from_iter(links.into_iter().map(|(kind, cluster, last_move)| Link {
                cluster,
                kind,
                last_move,
                departing_by: None,
                is_arriving: false,
            }));
            assert_eq!(towards_clients(&links, "north").map(|link| link.cluster), expected, "{case}");
        }
    }

    #[test]
    fn a_single_topic_is_found_under_its_name_at_the_source() {
        let record = Pair::new().after(Promote, "a").placement;
        let last_move = |kind, cluster, names| Link::new(kind, cluster, names, Some(&record)).last_move;
        assert_eq!(last_move(Inbound, "east", ("east.a", "a")), Some((true, record.since_ms())));
        assert_eq!(last_move(Inbound, "east", ("east.b", "b")), Some((false, 0)));
        assert_eq!(last_move(Outbound, "west", ("a", "east.a")), Some((false, record.since_ms())));
    }

    #[test]
    fn the_records_of_a_pair_reach_the_end_of_a_chain() {
        let flows = [("c", "d"), ("a", "b"), ("b", "c"), ("d", "a"), ("e", "a")];
        assert_eq!(Vec::from_iter(downstream(["a", "b"], flows.into_iter())), ["c", "d"]);
    }

    #[test]
    fn clients_are_followed_from_their_home() {
        // Each move has its origin and its destination, which is `?` while it runs. They are in the order of their times.
        for (moves, expected) in [
            (&[][..], None),
            (&["wn"], None),
            (&["en"], Some("en")),
            (&["ew", "wn"], Some("wn")),
            (&["wn", "ew"], Some("wn")),
            (&["ew", "w?"], Some("w?")),
            (&["wn", "e?"], Some("e?")),
            (&["en", "ew"], Some("ew")),
            (&["ew", "wn", "ne"], Some("ne")),
        ] {
            let departures = |cluster: &str, topic: &str| {
                let leaving = (0..).zip(moves).filter(|(_, ends)| ends.starts_with(cluster));
                Vec::from_iter(leaving.map(|(at_ms, ends)| {
                    let arrival = (ends[1..].to_owned(), topic.to_owned());
                    Departure::new(at_ms, Some(arrival).filter(|(cluster, _)| cluster != "?"), *ends)
                }))
            };
            assert_eq!(last_move(("e".to_owned(), "orders".to_owned()), departures), expected, "{moves:?}");
        }
    }
}

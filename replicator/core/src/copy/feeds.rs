//! One flow alone brings the records of a cluster to a remote topic.
//!
//! In a triangle, a diamond or a mesh of flows, two paths lead from one cluster to the same topic. No daemon knows the whole graph,
//! but the target sees every flow that writes to it. So before a flow copies the first batch of an origin, it claims that *feed* in the
//! target's state topic, and reads the topic again. Of two flows that claim at once, the later one then sees the earlier one, and withdraws.

use std::collections::BTreeSet;

use strait_wire::ids::Uuid;

use super::identity::Origin;
use super::route::Route;
use crate::state_record::{Key, State, StoredFeed, Value};
use crate::topic_origin::extends;

/// A source topic with its remote topic.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CopiedTopic {
    pub topic: String,
    pub remote_topic: String,
    pub remote_topic_id: Uuid,
}

/// The records of a topic that were first produced to one cluster, on their way to its remote topic.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Feed {
    pub of: CopiedTopic,
    pub origin_cluster_id: String,
}

impl Feed {
    pub fn key(&self, route: &Route) -> Key {
        Key::Feed {
            remote_topic: self.of.remote_topic.clone(),
            origin_cluster_id: self.origin_cluster_id.clone(),
            flow: route.flow.clone(),
            source_cluster_id: route.source_cluster_id.clone(),
        }
    }

    /// The record that claims the feed. `source` is the source's state topic.
    pub fn claim(&self, route: &Route, source: &State) -> (Key, Value) {
        let CopiedTopic { topic, remote_topic, remote_topic_id } = self.of.clone();
        let returned_from = match self.origin_cluster_id == route.source_cluster_id {
            true => extends(&topic, &remote_topic).then(|| topic.clone()),
            false => self.upstream(route, source).and_then(|feed| feed.returned_from.clone()),
        };
        (
            self.key(route),
            Value::Feed(StoredFeed { topic, remote_topic_id, path: self.path(route, source), returned_from }),
        )
    }

    /// The claim of the flow that has brought the records to the source.
    fn upstream<'a>(&'a self, route: &Route, source: &'a State) -> Option<&'a StoredFeed> {
        let (_, feed) = feeds_of(source, &self.of.topic).find(|(key, _)| self.is_of_origin(key))?;
        (self.origin_cluster_id != route.source_cluster_id).then_some(feed)
    }

    fn path(&self, route: &Route, source: &State) -> Vec<String> {
        self.upstream(route, source)
            .iter()
            .flat_map(|feed| &feed.path)
            .chain([&route.flow])
            .cloned()
            .collect()
    }

    fn is_of_origin(&self, key: &Key) -> bool {
        matches!(key, Key::Feed { origin_cluster_id, .. } if *origin_cluster_id == self.origin_cluster_id)
    }

    pub fn is_claimed(&self, route: &Route, target: &State) -> bool {
        matches!(target.get(&self.key(route)), Some(Value::Feed(feed)) if feed.remote_topic_id == self.of.remote_topic_id)
    }

    /// The claims of other flows on the same records.
    pub fn rivals<'a>(
        &'a self,
        route: &'a Route,
        target: &'a State,
    ) -> impl Iterator<Item = (&'a Key, &'a StoredFeed)> {
        feeds_of(target, &self.of.remote_topic).filter(|(key, feed)| {
            let is_same_source =
                matches!(key, Key::Feed { source_cluster_id, .. } if *source_cluster_id == route.source_cluster_id);
            // Two topics of one cluster may be merged on purpose.
            let is_other_topic = is_same_source && feed.topic != self.of.topic;
            self.is_of_origin(key)
                && key.flow() != route.flow
                && feed.remote_topic_id == self.of.remote_topic_id
                && !is_other_topic
        })
    }

    /// Whether a new claim precedes those of all rivals. All shards of the flow agree on that, so none withdraws a claim on which another relies.
    pub fn is_first(&self, route: &Route, target: &State) -> bool {
        let own = self.key(route);
        self.rivals(route, target).all(|(rival, _)| target.is_claimed_before(&own, rival))
    }

    /// Why the flow must not copy these records, if another one does.
    pub fn conflict(&self, route: &Route, source: &State, target: &State) -> Option<String> {
        let (_, rival) = self.rivals(route, target).next()?;
        Some(self.second_path(route, source, &rival.path))
    }

    /// The reason for a refusal, if the flows in `first_path` bring the same records.
    pub fn second_path(&self, route: &Route, source: &State, first_path: &[String]) -> String {
        let (CopiedTopic { topic, remote_topic, .. }, flow) = (&self.of, &route.flow);
        format!(
            "the records that were first produced to the cluster {} would reach {remote_topic} twice: through {}, and through {}. \
             Exclude {topic} from {flow}, or give it another remote name. To replace {} instead, name for each partition the offset from which the target \
             lacks records with `strait repair reset {flow} {topic} --partition N --to-offset OFFSET`",
            self.origin_cluster_id,
            first_path.join(" and then "),
            self.path(route, source).join(" and then "),
            first_path.last().map_or("", String::as_str)
        )
    }
}

fn first_key(remote_topic: &str) -> Key {
    let (origin_cluster_id, flow, source_cluster_id) = Default::default();
    Key::Feed { remote_topic: remote_topic.to_owned(), origin_cluster_id, flow, source_cluster_id }
}

/// All claims on a topic of the cluster whose state this is.
pub fn feeds_of<'a>(state: &'a State, topic: &'a str) -> impl Iterator<Item = (&'a Key, &'a StoredFeed)> {
    state.iter_from(first_key(topic)).map_while(move |record| match record {
        (key @ Key::Feed { remote_topic, .. }, Value::Feed(feed)) if remote_topic == topic => {
            Some((key, feed))
        }
        _ => None,
    })
}

/// Another flow that has brought records to the remote topic which are not those of this flow's source topic. A group has only one
/// offset for each partition, so an offset of this source would take it past those records.
pub fn other_source<'a>(route: &Route, copied: &'a CopiedTopic, target: &'a State) -> Option<&'a str> {
    feeds_of(target, &copied.remote_topic).find_map(|(key, feed)| {
        let Key::Feed { flow, source_cluster_id, origin_cluster_id, .. } = key else { return None };
        let is_other = match *source_cluster_id == route.source_cluster_id {
            true => feed.topic != copied.topic,
            false => *origin_cluster_id != route.source_cluster_id,
        };
        (is_other && *flow != route.flow && feed.remote_topic_id == copied.remote_topic_id)
            .then_some(flow.as_str())
    })
}

/// Whether a topic of the source has records that were first produced to an earlier cluster under the alias of the flow's target.
pub fn has_records_of_replaced_target(
    route: &Route,
    target_alias: &str,
    source: &State,
    topic: &str,
) -> bool {
    let begins_at_target =
        |flow: &String| flow.strip_prefix(target_alias).is_some_and(|rest| rest.starts_with("--"));
    feeds_of(source, topic).any(|(key, feed)| {
        matches!(key, Key::Feed { origin_cluster_id, .. } if *origin_cluster_id != route.target_cluster_id)
            && feed.path.first().is_some_and(begins_at_target)
    })
}

/// The flow, the source and the origin of every claim.
pub(super) fn claims(state: &State) -> BTreeSet<(&str, &str, &str)> {
    let claims = state.iter_from(first_key("")).map_while(|(key, _)| match key {
        Key::Feed { flow, source_cluster_id, origin_cluster_id, .. } => {
            Some((flow.as_str(), source_cluster_id.as_str(), origin_cluster_id.as_str()))
        }
        _ => None,
    });
    claims.collect()
}

/// The origins whose records the flow has copied from another source cluster than its present one.
pub(super) fn origins_of_replaced_sources(route: &Route, target: &State) -> BTreeSet<String> {
    let earlier = claims(target)
        .into_iter()
        .filter(|(flow, source, _)| *flow == route.flow && *source != route.source_cluster_id);
    earlier.map(|(.., origin)| origin.to_owned()).collect()
}

/// The flows into the source, each with one of `origins`, whose records of that origin have all passed this flow before.
pub(super) fn circulated<'a>(
    route: &Route,
    source: &'a State,
    origins: &BTreeSet<String>,
) -> BTreeSet<(&'a str, &'a str)> {
    let (mut passed, mut others) = (BTreeSet::new(), BTreeSet::new());
    for record in source.iter_from(first_key("")).take_while(|_| !origins.is_empty()) {
        let (Key::Feed { flow, origin_cluster_id, .. }, Value::Feed(feed)) = record else { break };
        // A ring has at least two other flows. In a chain, different daemons may give their flows the same name.
        let has_passed = origins.contains(origin_cluster_id)
            && feed.path.iter().rev().skip(2).any(|earlier| *earlier == route.flow);
        if has_passed { &mut passed } else { &mut others }
            .insert((flow.as_str(), origin_cluster_id.as_str()));
    }
    &passed - &others
}

/// The flows into the source whose records were produced to the target during a move, but to other topics than those that this flow writes.
/// In a triangle or a diamond, the target has a copy of a topic for each path, and clients write to only one of them.
pub(super) fn from_sibling_topics<'a>(route: &Route, source: &'a State) -> BTreeSet<&'a str> {
    let (mut siblings, mut others) = (BTreeSet::new(), BTreeSet::new());
    let Some((prefix, suffix)) = &route.affixes else { return siblings };
    for record in source.iter_from(first_key("")) {
        let (Key::Feed { flow, origin_cluster_id, remote_topic: topic, .. }, Value::Feed(feed)) = record
        else {
            break;
        };
        if *origin_cluster_id == route.target_cluster_id {
            let written = format!("{prefix}{topic}{suffix}");
            let is_sibling = feed.returned_from.as_ref().is_some_and(|first| *first != written);
            if is_sibling { &mut siblings } else { &mut others }.insert(flow.as_str());
        }
    }
    &siblings - &others
}

/// The origins whose records a flow may, or must not, copy to one remote topic.
#[derive(Clone, Debug, Default)]
pub struct Admissions(Vec<(Origin, Result<(), String>)>);

impl Admissions {
    /// Nothing is known.
    pub const NONE: &Self = &Self(Vec::new());

    /// An error has the [conflict](Feed::conflict).
    pub fn learn(&mut self, origin: Origin, admission: Result<(), String>) {
        self.0.retain(|(known, _)| *known != origin);
        self.0.push((origin, admission));
    }

    /// `None` if the feed has not been claimed yet.
    pub fn of(&self, origin: Origin) -> Option<&Result<(), String>> {
        self.0.iter().find(|(known, _)| *known == origin).map(|(_, admission)| admission)
    }

    /// Makes the refused origins be claimed again, and returns them.
    pub fn forget_refusals(&mut self) -> Vec<Origin> {
        self.0.extract_if(.., |(_, admission)| admission.is_err()).map(|(origin, _)| origin).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::copy::testing::route;

    fn feed(origin: &str, topic: &str, id: u8) -> Feed {
        let of = CopiedTopic {
            topic: topic.to_owned(),
            remote_topic: "orders".to_owned(),
            remote_topic_id: Uuid([id; 16]),
        };
        Feed { of, origin_cluster_id: origin.to_owned() }
    }

    #[test]
    fn the_second_path_of_a_triangle_is_refused_and_named() {
        let (none, of_east) = (State::default(), feed("east", "orders", 1));
        let west = State::restored(vec![of_east.claim(&route("east", "west"), &none)]);
        let north = State::restored(vec![of_east.claim(&route("east", "north"), &none)]);
        assert!(of_east.is_claimed(&route("east", "north"), &north));
        assert_eq!(of_east.conflict(&route("east", "north"), &none, &north), None);
        let conflict = of_east.conflict(&route("west", "north"), &west, &north).expect("a second path");
        assert!(
            conflict.contains("through east--north, and through east--west and then west--north"),
            "{conflict}"
        );
    }

    #[test]
    fn only_records_that_are_not_those_of_the_source_topic_make_another_source() {
        let (own, copied) = (route("east", "west"), feed("east", "orders", 1).of);
        let renamed = Route { flow: "other".to_owned(), ..own.clone() };
        for (case, claimed, by, expected) in [
            ("its own claim", feed("north", "orders", 1), &own, None),
            ("another cluster", feed("north", "orders", 1), &route("north", "west"), Some("north--west")),
            ("an earlier remote topic", feed("north", "orders", 2), &route("north", "west"), None),
            ("its records by another path", feed("east", "orders", 1), &route("north", "west"), None),
            ("the flow under its former name", feed("east", "orders", 1), &renamed, None),
            ("another topic of the source", feed("east", "refunds", 1), &renamed, Some("other")),
        ] {
            let target = State::restored(vec![claimed.claim(by, &State::default())]);
            assert_eq!(other_source(&own, &copied, &target), expected, "{case}");
        }
    }

    #[test]
    fn a_ring_knows_the_records_of_the_cluster_that_its_target_has_replaced() {
        let of_east = feed("east", "orders", 1);
        let west = State::restored(vec![of_east.claim(&route("east", "west"), &State::default())]);
        let north = State::restored(vec![of_east.claim(&route("west", "north"), &west)]);
        let rebuilt = Route { target_cluster_id: "new".to_owned(), ..route("north", "east") };
        for (route, alias, topic, expected) in [
            (&rebuilt, "east", "orders", true),
            (&rebuilt, "east", "prices", false),
            (&route("north", "east"), "east", "orders", false),
            (&route("north", "eas"), "eas", "orders", false),
            (&route("north", "west"), "west", "orders", false),
        ] {
            assert_eq!(
                has_records_of_replaced_target(route, alias, &north, topic),
                expected,
                "{route:?} {topic}"
            );
        }
    }

    #[test]
    fn only_the_same_records_in_the_same_topic_conflict() {
        let none = State::default();
        let north = State::restored(vec![feed("east", "orders", 1).claim(&route("east", "north"), &none)]);
        let under_other_aliases = Route { flow: "a--b".to_owned(), ..route("east", "north") };
        for (asked, route, is_refused) in [
            (feed("west", "orders", 1), route("west", "north"), false),
            (feed("east", "orders", 2), route("west", "north"), false),
            (feed("east", "returns", 1), under_other_aliases.clone(), false),
            (feed("east", "orders", 1), under_other_aliases, true),
        ] {
            assert_eq!(asked.conflict(&route, &none, &north).is_some(), is_refused, "{asked:?} of {route:?}");
        }
    }

    #[test]
    fn the_first_claim_wins_although_another_shard_repeats_it_after_a_rival() {
        let (mut south, feed) = (State::default(), feed("east", "orders", 1));
        for source in ["west", "north", "west"] {
            let (key, value) = feed.claim(&route(source, "south"), &State::default());
            south.apply(key, Some(value));
        }
        assert_eq!(
            ["west", "north"].map(|source| feed.is_first(&route(source, "south"), &south)),
            [true, false]
        );
    }
}

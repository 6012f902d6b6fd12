//! Clusters with flows between them, each with aliases of its own.

use super::*;
use crate::rename::{ReplicationPolicy, TopicTemplate};
use crate::selection::full_match;
use crate::state_record::RemoteTopic;

/// A flow as its own daemon names its ends.
struct Flow {
    source: &'static str,
    target: &'static str,
    source_alias: &'static str,
    policy: ReplicationPolicy,
}

fn flow(
    source: &'static str,
    target: &'static str,
    source_alias: &'static str,
    policy: &ReplicationPolicy,
) -> Flow {
    Flow { source, target, source_alias, policy: policy.clone() }
}

/// Lets all flows copy `orders` and their copies until nothing is new; gives the topics of each cluster.
fn grown(flows: &[Flow]) -> BTreeMap<&'static str, BTreeSet<String>> {
    let mut states: BTreeMap<&str, State> = BTreeMap::new();
    let mut topics: BTreeMap<&'static str, BTreeSet<String>> = BTreeMap::new();
    for flow in flows {
        topics.entry(flow.source).or_default().insert("orders".to_owned());
        topics.entry(flow.target).or_default();
    }
    for _ in 0..20 {
        let before = topics.clone();
        for flow in flows {
            let origins = TopicOrigins::of_state(states.entry(flow.source).or_default());
            for topic in topics[flow.source].clone() {
                let remote = flow.policy.remote_topic(flow.source_alias, &topic);
                if origins.original_at(flow.target, &topic, &remote).is_some() {
                    continue;
                }
                let key = Key::RemoteTopic {
                    flow: format!("{}--{}", flow.source, flow.target),
                    source_cluster_id: flow.source.to_owned(),
                    remote_topic: remote.clone(),
                };
                let origins = origins.of_copy(flow.source, &topic, &remote);
                let value = Value::RemoteTopic(RemoteTopic { origins, ..RemoteTopic::default() });
                states.entry(flow.target).or_default().apply(key, Some(value));
                topics.entry(flow.target).or_default().insert(remote);
            }
        }
        if topics == before {
            return topics;
        }
    }
    panic!("topics are made without end: {topics:?}");
}

fn names(topics: &[&str]) -> BTreeSet<String> {
    topics.iter().map(|topic| (*topic).to_owned()).collect()
}

#[test]
fn daemons_with_mirrored_aliases_make_one_copy_each() {
    let policy = ReplicationPolicy::mirror_maker_default();
    let pulling = [flow("b", "a", "remote", &policy), flow("a", "b", "remote", &policy)];
    let both = names(&["orders", "remote.orders"]);
    assert_eq!(grown(&pulling), BTreeMap::from([("a", both.clone()), ("b", both)]));
    let pushing = [flow("b", "a", "local", &policy), flow("a", "b", "local", &policy)];
    let both = names(&["orders", "local.orders"]);
    assert_eq!(grown(&pushing), BTreeMap::from([("a", both.clone()), ("b", both)]));
}

#[test]
fn one_cluster_has_one_copy() {
    let policy = ReplicationPolicy::mirror_maker_default();
    let topics = grown(&[flow("a", "a", "old", &policy)]);
    assert_eq!(topics["a"], names(&["orders", "old.orders"]));
}

#[test]
fn rules_without_an_alias_in_the_name_come_to_an_end() {
    let template = TopicTemplate::parse_template("{topic}-copy").expect("a template");
    let template = ReplicationPolicy::Template { template, source_alias: "x".to_owned() };
    let pattern = Box::new(full_match("(.*)").expect("a pattern"));
    let regex = ReplicationPolicy::Regex { pattern, replacement: "copy-${1}".to_owned() };
    for (policy, copy) in [(template, "orders-copy"), (regex, "copy-orders")] {
        let topics = grown(&[flow("a", "b", "a", &policy), flow("b", "a", "b", &policy)]);
        assert_eq!(topics["a"], names(&["orders", copy]));
    }
}

#[test]
fn names_that_lead_back_and_names_that_stay_are_copied_both_ways() {
    let identity = ReplicationPolicy::Identity {
        has_heartbeats: true,
        source_alias: "x".to_owned(),
        separator: ".".to_owned(),
        internal_separator: ".".to_owned(),
        renamed: BTreeSet::new(),
    };
    let topics = grown(&[flow("a", "b", "a", &identity), flow("b", "a", "b", &identity)]);
    assert_eq!(topics["b"], names(&["orders"]));
    let regex = |pattern: &str, replacement: &str| ReplicationPolicy::Regex {
        pattern: Box::new(full_match(pattern).expect("a pattern")),
        replacement: replacement.to_owned(),
    };
    let there = regex("(.*)", "eu-${1}");
    let back = regex("eu-(.*)", "${1}");
    let topics = grown(&[flow("a", "b", "a", &there), flow("b", "a", "b", &back)]);
    assert_eq!(topics["a"], names(&["orders"]));
    assert!(topics["b"].contains("eu-orders"));
}

#[test]
fn chains_and_rings_have_a_copy_for_each_way() {
    let policy = ReplicationPolicy::mirror_maker_default();
    let ring = [flow("a", "b", "a", &policy), flow("b", "c", "b", &policy), flow("c", "a", "c", &policy)];
    let topics = grown(&ring);
    assert_eq!(topics["a"], names(&["orders", "c.orders", "c.b.orders"]));
    assert_eq!(topics["b"], names(&["orders", "a.orders", "a.c.orders"]));
}

#[test]
fn a_copy_knows_its_original_under_any_name() {
    let mut state = State::default();
    for (source, topic, remote_topic) in
        [("a", "orders", "orders"), ("a", "users", "a.users"), ("z", "orders", "orders")]
    {
        let origins = TopicOrigins::default().of_copy(source, topic, remote_topic);
        let (flow, source_cluster_id) = ("a--b".to_owned(), source.to_owned());
        let key = Key::RemoteTopic { flow, source_cluster_id, remote_topic: remote_topic.to_owned() };
        state.apply(key, Some(Value::RemoteTopic(RemoteTopic { origins, ..RemoteTopic::default() })));
    }
    let origins = TopicOrigins::of_state(&state);
    for (topic, cluster_id, original, expected) in [
        ("orders", "a", "orders", true),
        ("orders", "z", "orders", true),
        ("orders", "c", "orders", false),
        ("orders", "a", "b.orders", false),
        ("a.users", "a", "users", true),
        ("a.users", "a", "a.users", false),
        ("created-here", "a", "created-here", false),
    ] {
        assert_eq!(
            origins.is_copy_of(topic, cluster_id, original),
            expected,
            "{topic}, {original} at {cluster_id}"
        );
    }
    assert_eq!(origins.upstream_clusters("orders").collect::<Vec<_>>(), ["a", "z"]);
    assert_eq!(origins.upstream_clusters("a.users").collect::<Vec<_>>(), ["a"]);
}

#[test]
fn a_topic_that_was_created_during_a_move_takes_the_other_path_too() {
    let copy = |origins: &TopicOrigins, source: &str, topic: &str, remote_topic: &str| {
        let origins = origins.of_copy(source, topic, remote_topic);
        TopicOrigins {
            renamed: BTreeMap::from([(remote_topic.to_owned(), origins)]),
            ..TopicOrigins::default()
        }
    };
    let at_a = copy(&TopicOrigins::default(), "c", "a.orders", "orders");
    let at_b = copy(&at_a, "a", "orders", "a.orders");
    assert_eq!(at_b.original_at("c", "a.orders", "b.a.orders"), None);
    assert_eq!(at_b.original_at("a", "a.orders", "b.a.orders"), Some("orders"));
}

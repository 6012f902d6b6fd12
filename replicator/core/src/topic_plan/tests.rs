//! Plans by table.

use super::*;

fn entry(name: &str, value: &str, origin: ConfigOrigin) -> ConfigEntry {
    ConfigEntry { name: name.to_owned(), value: Some(value.to_owned()), origin, ..ConfigEntry::default() }
}

fn source(name: &str, partitions: i32, configs: Vec<ConfigEntry>) -> SourceTopic {
    SourceTopic {
        name: name.to_owned(),
        remote_name: format!("a.{name}"),
        partitions,
        configs: Some(configs),
    }
}

/// A remote topic where the flow set the retention and `flush.ms`.
fn target(partitions: i32, configs: Vec<ConfigEntry>) -> BTreeMap<String, TargetTopic> {
    let topic = TargetTopic { partitions, configs: Some(configs), set_by_flow: set_by_flow() };
    BTreeMap::from([("a.t".to_owned(), topic)])
}

fn set_by_flow() -> BTreeSet<String> {
    ["retention.ms", "flush.ms"].map(str::to_owned).into()
}

fn rules(defaults_from: DefaultsFrom) -> TopicRules {
    let exclude = DEFAULT_CONFIG_EXCLUDES.map(str::to_owned);
    let configs = ConfigRules::new(&exclude, defaults_from).expect("patterns");
    TopicRules { replication_factor: -1, configs }
}

fn remote() -> String {
    "a.t".to_owned()
}

#[test]
fn a_missing_topic_is_created_with_what_its_source_sets() {
    let configs = vec![
        entry("cleanup.policy", "compact", ConfigOrigin::Topic),
        entry("retention.ms", "1000", ConfigOrigin::Default),
        entry("min.insync.replicas", "2", ConfigOrigin::Topic),
        entry("segment.bytes", "99", ConfigOrigin::StaticBroker),
        entry("segment.ms", "7", ConfigOrigin::DynamicBroker),
        ConfigEntry { is_read_only: true, ..entry("read.only", "1", ConfigOrigin::Topic) },
        ConfigEntry { is_sensitive: true, ..entry("secret", "1", ConfigOrigin::Topic) },
    ];
    let table = [
        (DefaultsFrom::Target, vec![("cleanup.policy", "compact"), ("segment.ms", "7")]),
        (
            DefaultsFrom::Source,
            vec![("cleanup.policy", "compact"), ("retention.ms", "1000"), ("segment.ms", "7")],
        ),
    ];
    for (defaults_from, expected) in table {
        let plan = plan(&[source("t", 3, configs.clone())], &BTreeMap::new(), &rules(defaults_from));
        let configs =
            expected.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let create =
            TopicAction::Create { remote_topic: remote(), partitions: 3, replication_factor: -1, configs };
        assert_eq!(plan, [create]);
    }
}

#[test]
fn partitions_grow_and_never_shrink() {
    let of = |source_partitions, target_partitions| {
        plan(
            &[source("t", source_partitions, Vec::new())],
            &target(target_partitions, Vec::new()),
            &rules(DefaultsFrom::Target),
        )
    };
    assert_eq!(of(3, 3), []);
    assert_eq!(of(5, 3), [TopicAction::Widen { remote_topic: remote(), from: 3, to: 5 }]);
    let conflict = TopicConflict::TargetIsWider { source_partitions: 3, target: 5 };
    assert_eq!(of(3, 5), [TopicAction::Conflict { remote_topic: remote(), conflict }]);
}

#[test]
fn only_settings_that_differ_are_written() {
    let set = |value: &str| Some(ConfigChange::Set { value: value.to_owned() });
    let topic = |value| entry("retention.ms", value, ConfigOrigin::Topic);
    let default = |value| entry("retention.ms", value, ConfigOrigin::Default);
    let dynamic = |value| entry("retention.ms", value, ConfigOrigin::DynamicBroker);
    let table = [
        (dynamic("1"), Some(topic("1")), DefaultsFrom::Target, None),
        (dynamic("1"), Some(dynamic("1")), DefaultsFrom::Target, set("1")),
        (dynamic("1"), Some(topic("2")), DefaultsFrom::Target, set("1")),
        (default("1"), Some(dynamic("2")), DefaultsFrom::Target, None),
        (topic("1"), Some(topic("1")), DefaultsFrom::Target, None),
        (topic("1"), Some(topic("2")), DefaultsFrom::Target, set("1")),
        (topic("1"), Some(default("1")), DefaultsFrom::Target, set("1")),
        (topic("1"), None, DefaultsFrom::Target, set("1")),
        (default("1"), Some(topic("2")), DefaultsFrom::Target, Some(ConfigChange::Delete)),
        (default("1"), Some(default("2")), DefaultsFrom::Target, None),
        (default("1"), Some(default("2")), DefaultsFrom::Source, set("1")),
        (default("1"), Some(default("1")), DefaultsFrom::Source, None),
        (default("1"), Some(topic("1")), DefaultsFrom::Source, None),
    ];
    for (at_source, at_target, defaults_from, expected) in table {
        let target = target(1, at_target.iter().cloned().collect());
        let plan = plan(&[source("t", 1, vec![at_source.clone()])], &target, &rules(defaults_from));
        let expected: Vec<TopicAction> = expected
            .into_iter()
            .map(|change| TopicAction::AlterConfigs {
                remote_topic: remote(),
                changes: BTreeMap::from([("retention.ms".to_owned(), change)]),
            })
            .collect();
        assert_eq!(plan, expected, "{at_source:?} {at_target:?} {defaults_from:?}");
    }
}

#[test]
fn excluded_settings_are_left_alone() {
    let excluded = entry("min.insync.replicas", "2", ConfigOrigin::Topic);
    let other = entry("only.at.target", "2", ConfigOrigin::Topic);
    let plan = plan(&[source("t", 1, vec![excluded])], &target(1, vec![other]), &rules(DefaultsFrom::Target));
    assert_eq!(plan, []);
}

/// That clients were sent from the source to the target is not true of the target.
#[test]
fn settings_about_one_cluster_are_not_copied() {
    let moved = [entry("strait.clients.moved", "true", ConfigOrigin::Topic)];
    let rules = rules(DefaultsFrom::Source);
    assert_eq!(rules.configs.at_creation(&moved), BTreeMap::new());
    assert_eq!(rules.configs.drift(&moved, &[], &BTreeSet::new()), []);
}

#[test]
fn a_timestamp_limit_is_copied_only_if_it_lets_the_target_accept_more() {
    let (before, after) = ("message.timestamp.before.max.ms", "message.timestamp.after.max.ms");
    let unlimited = i64::MAX.to_string();
    for (name, value, is_copied) in [
        (before, "20000", false),
        ("message.timestamp.difference.max.ms", "20000", false),
        (after, "20000", false),
        (after, "86400000", true),
        (before, unlimited.as_str(), true),
    ] {
        for defaults_from in [DefaultsFrom::Target, DefaultsFrom::Source] {
            let rules = ConfigRules::new(&[], defaults_from).expect("no patterns");
            let (source, target) =
                ([entry(name, value, ConfigOrigin::Topic)], [entry(name, "99999", ConfigOrigin::Topic)]);
            assert_eq!(rules.at_creation(&source).contains_key(name), is_copied, "{name}={value}");
            assert_eq!(rules.changes(&source, &target, &BTreeSet::new()).contains_key(name), is_copied);
            let kind = if is_copied { DriftKind::Unsettled } else { DriftKind::Excluded };
            assert_eq!(rules.drift(&source, &target, &BTreeSet::new())[0].kind, kind);
        }
    }
}

#[test]
fn a_timestamp_limit_that_the_flow_has_set_is_removed() {
    let name = "message.timestamp.before.max.ms";
    let both = [entry(name, "20000", ConfigOrigin::Topic)];
    let changes = rules(DefaultsFrom::Target).configs.changes(&both, &both, &[name.to_owned()].into());
    assert_eq!(changes, BTreeMap::from([(name.to_owned(), ConfigChange::Delete)]));
}

/// What makes a remote topic take its records is not undone, and what the flow set itself is.
#[test]
fn only_the_flows_own_settings_are_taken_back() {
    let rules = rules(DefaultsFrom::Target).configs;
    let (topic, default) = (ConfigOrigin::Topic, ConfigOrigin::Default);
    let source = [entry("retention.ms", "7", default), entry("message.timestamp.after.max.ms", "9", default)];
    let target = [entry("retention.ms", "1", topic), entry("message.timestamp.after.max.ms", "99", topic)];
    let changes = rules.changes(&source, &target, &set_by_flow());
    assert_eq!(changes, BTreeMap::from([("retention.ms".to_owned(), ConfigChange::Delete)]));
}

#[test]
fn the_flows_own_settings_are_those_of_the_source_and_of_before() {
    let rules = rules(DefaultsFrom::Target).configs;
    let source = [
        entry("cleanup.policy", "compact", ConfigOrigin::Topic),
        entry("flush.ms", "1", ConfigOrigin::Default),
    ];
    let of = |target: Option<&[ConfigEntry]>| rules.set_by_flow(&source, target, &set_by_flow());
    let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<BTreeSet<_>>();
    assert_eq!(of(None), names(&["cleanup.policy", "flush.ms", "retention.ms"]));
    let target =
        [entry("flush.ms", "1", ConfigOrigin::Topic), entry("retention.ms", "1", ConfigOrigin::Default)];
    assert_eq!(of(Some(&target)), names(&["cleanup.policy", "flush.ms"]));
}

#[test]
fn what_differs_is_listed_with_its_kind() {
    let topic = |name, value| entry(name, value, ConfigOrigin::Topic);
    let default = |name, value| entry(name, value, ConfigOrigin::Default);
    let source = [
        topic("retention.ms", "1"),
        topic("min.insync.replicas", "2"),
        topic("cleanup.policy", "compact"),
        topic("newer.setting", "x"),
        default("newer.default", "x"),
        default("segment.ms", "5"),
        default("flush.ms", "5"),
        default("max.message.bytes", "5"),
        default("unclean.leader.election.enable", "true"),
    ];
    let target = [
        topic("retention.ms", "9"),
        default("min.insync.replicas", "1"),
        topic("cleanup.policy", "compact"),
        default("segment.ms", "6"),
        topic("flush.ms", "6"),
        topic("max.message.bytes", "6"),
        default("unclean.leader.election.enable", "false"),
    ];
    let drift = rules(DefaultsFrom::Target).configs.drift(&source, &target, &set_by_flow());
    let found: Vec<_> = drift.iter().map(|drift| (drift.name.as_str(), drift.kind)).collect();
    let expected = [
        ("flush.ms", DriftKind::Unsettled),
        ("max.message.bytes", DriftKind::SetAtTarget),
        ("min.insync.replicas", DriftKind::Excluded),
        ("newer.setting", DriftKind::UnknownAtTarget),
        ("retention.ms", DriftKind::Unsettled),
    ];
    assert_eq!(found, expected);
    assert_eq!((drift[4].source.as_deref(), drift[4].target.as_deref()), (Some("1"), Some("9")));
    assert_eq!(drift[3].target, None);
}

#[test]
fn names_that_can_not_be_are_conflicts() {
    let named = |name: &str, remote: &str| SourceTopic {
        remote_name: remote.to_owned(),
        ..source(name, 1, Vec::new())
    };
    let long = "x".repeat(250);
    let sources = [named("b", "same"), named("c", "same"), named("d", "a b"), named("e", &long)];
    let plan = plan(&sources, &BTreeMap::new(), &rules(DefaultsFrom::Target));
    let messages: Vec<String> = plan
        .into_iter()
        .map(|action| match action {
            TopicAction::Conflict { conflict, .. } => conflict.to_string(),
            other => panic!("{other:?}"),
        })
        .collect();
    let expected = [
        "invalid topic name `a b`",
        "the source topics b, c would all get the same name at the target",
        "the topic's name at the target would have 250 characters, but Kafka allows at most 249",
    ];
    assert_eq!(messages, expected);
}

#[test]
fn origins_are_read_from_the_wire() {
    let table = [
        (1, ConfigOrigin::Topic),
        (2, ConfigOrigin::DynamicBroker),
        (3, ConfigOrigin::DynamicBroker),
        (4, ConfigOrigin::StaticBroker),
        (5, ConfigOrigin::Default),
    ];
    for (source, origin) in table {
        assert_eq!(ConfigOrigin::from_source(source), origin);
    }
}

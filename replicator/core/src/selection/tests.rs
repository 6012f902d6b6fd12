//! Selection by table.

use proptest::prelude::*;

use super::*;

fn filter(include: &[&str], exclude: &[&str]) -> TopicFilter {
    let owned = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>();
    TopicFilter::new(&owned(include), &owned(exclude)).expect("patterns")
}

fn flow(filter: TopicFilter, heartbeats: bool) -> FlowSelection {
    let policy = ReplicationPolicy::mirror_maker_default();
    FlowSelection { filter, policy, target_alias: "b".to_owned(), heartbeats }
}

#[test]
fn patterns_match_whole_names() {
    let table: [(&[&str], &[&str], &str, bool); 13] = [
        (&["orders"], &[], "orders", true),
        (&["orders"], &[], "my-orders", false),
        (&["orders"], &[], "orders-2", false),
        (&["a|b"], &[], "ab", false),
        (&["a|b"], &[], "b", true),
        (&["x", "orders.*"], &[], "orders-2", true),
        (&[".*"], &["orders"], "orders", false),
        (&[], &[], "orders", false),
        (&["(?!test-).*"], &[], "test-1", false),
        (&["(?!test-).*"], &[], "prod-1", true),
        (&[".*(?<!-dlq)"], &[], "orders-dlq", false),
        (&[r"\Qa.b\E.*"], &[], "a.b-1", true),
        (&[r"\Qa.b\E.*"], &[], "axb-1", false),
    ];
    for (include, exclude, topic, selected) in table {
        let selection = filter(include, exclude).selects(topic);
        assert_eq!(selection.is_selected(), selected, "{include:?} {exclude:?} {topic}: {selection:?}");
    }
}

/// Names of `MirrorSourceConnectorTest` and `DefaultTopicFilterTest` of 4.3.
#[test]
fn the_defaults_are_mirror_makers() {
    let flow = flow(filter(&[".*"], &DEFAULT_EXCLUDES), true);
    for topic in ["__consumer_offsets", "mm2-status.a.internal", "c.checkpoints.internal", "a.replica", ".a"]
    {
        assert!(!flow.selects(topic).is_selected(), "{topic}");
    }
    for topic in ["a", "a.heartbeats", "replica", "_schemas", "a-replica", "billing.internal", "crm-internal"]
    {
        assert!(flow.selects(topic).is_selected(), "{topic}");
    }
}

#[test]
fn reasons_are_said() {
    let flow = flow(filter(&["orders.*", "__app.*"], &["orders-tmp.*"]), true);
    let reason = |topic| match flow.selects(topic) {
        Selection::Selected => (String::new(), false),
        Selection::Excluded(reason) => (reason.to_string(), flow.is_missed(topic, &reason)),
    };
    let internal = "its name is reserved for internal topics of Kafka, MirrorMaker 2 or Strait";
    assert_eq!(reason("orders"), (String::new(), false));
    assert_eq!(reason("orders-tmp-1"), ("excluded by `orders-tmp.*`".to_owned(), true));
    assert_eq!(reason("bills"), ("it matches none of the flow's include patterns".to_owned(), false));
    assert_eq!(reason("__consumer_offsets"), (internal.to_owned(), false));
    assert_eq!(reason("__app-1"), (internal.to_owned(), true));
}

/// What everybody has at each cluster is not told of where a flow copies everything.
#[test]
fn nobody_misses_internal_topics_of_all() {
    let flow = flow(filter(&[".*"], &DEFAULT_EXCLUDES), true);
    assert!(!flow.is_missed("__consumer_offsets", &ExclusionReason::Internal));
    assert!(flow.is_missed("a.replica", &ExclusionReason::ExcludedBy { pattern: r".*\.replica".to_owned() }));
}

#[test]
fn a_topic_that_is_named_wins_over_what_counts_by_default() {
    let table: [(&[&str], &[&str], &str, bool); 12] = [
        (&["a.replica"], &DEFAULT_EXCLUDES, "a.replica", true),
        (&[r"a\.replica"], &DEFAULT_EXCLUDES, "a.replica", true),
        (&["orders|a.replica"], &DEFAULT_EXCLUDES, "a.replica", true),
        (&["a.*"], &DEFAULT_EXCLUDES, "a.replica", false),
        (&["a.replica"], &["a.*"], "a.replica", false),
        (&["crm-internal"], &[r".*[\-.]internal"], "crm-internal", true),
        (&["__app-connect-config"], &DEFAULT_EXCLUDES, "__app-connect-config", true),
        (&["__app.*"], &[], "__app-connect-config", false),
        (&["__consumer_offsets"], &[], "__consumer_offsets", false),
        (&["__strait_state"], &[], "__strait_state", false),
        (&["mm2-status.b.internal"], &[], "mm2-status.b.internal", false),
        (&["b.orders"], &DEFAULT_EXCLUDES, "b.orders", true),
    ];
    for (include, exclude, topic, selected) in table {
        let selection = flow(filter(include, exclude), true).selects(topic);
        assert_eq!(selection.is_selected(), selected, "{include:?} {exclude:?} {topic}: {selection:?}");
    }
}

#[test]
fn a_flow_adds_heartbeats_and_cycles() {
    let heartbeats = flow(filter(&["orders"], &[]), true);
    let none = flow(filter(&["orders|.*heartbeats", "b\\..*"], &[]), false);
    assert!(heartbeats.selects("heartbeats").is_selected());
    assert!(heartbeats.selects("c.heartbeats").is_selected());
    assert!(!heartbeats.selects("b.heartbeats").is_selected());
    assert!(none.selects("heartbeats").is_selected());
    let cycle = Selection::Excluded(ExclusionReason::Cycle { target_alias: "b".to_owned() });
    assert_eq!(none.selects("b.orders"), cycle);
}

#[test]
fn broken_patterns_are_named() {
    for pattern in ["(", "a)|(b", "[", "*"] {
        let error = TopicFilter::new(&["ok".to_owned(), pattern.to_owned()], &[]).expect_err(pattern);
        assert_eq!(error.pattern, pattern);
    }
}

#[test]
fn a_pattern_that_never_ends_excludes_with_a_reason() {
    let filter = filter(&[r"(?=(a+)+\1b)(a+)+b"], &[]);
    let selection = filter.selects(&"a".repeat(249));
    assert!(!selection.is_selected());
}

proptest! {
    #[test]
    fn quoted_text_matches_itself(text in "[ -Z^-~]{1,30}") {
        let regex = full_match(&format!("\\Q{text}\\E")).expect("quoted");
        prop_assert!(regex.is_match(&text).expect("decided"));
    }

    #[test]
    fn any_pattern_is_read_or_refused(pattern in ".{0,30}", topic in "[a-z._-]{1,30}") {
        if let Ok(filter) = TopicFilter::new(&[pattern], &[]) {
            let _ = filter.selects(&topic);
        }
    }
}

/// What `java.util.regex` of Java 17 matches of the letters 0 to 255.
const JAVA_CLASSES: [(&str, &[(u8, u8)]); 13] = [
    ("Lower", &[(97, 122)]),
    ("Upper", &[(65, 90)]),
    ("ASCII", &[(0, 127)]),
    ("Alpha", &[(65, 90), (97, 122)]),
    ("Digit", &[(48, 57)]),
    ("Alnum", &[(48, 57), (65, 90), (97, 122)]),
    ("Punct", &[(33, 47), (58, 64), (91, 96), (123, 126)]),
    ("Graph", &[(33, 126)]),
    ("Print", &[(32, 126)]),
    ("Blank", &[(9, 9), (32, 32)]),
    ("Cntrl", &[(0, 31), (127, 127)]),
    ("XDigit", &[(48, 57), (65, 70), (97, 102)]),
    ("Space", &[(9, 13), (32, 32)]),
];

#[test]
fn classes_of_java_match_what_java_matches() {
    for (class, ranges) in JAVA_CLASSES {
        let matches =
            |pattern: &str, text: &str| full_match(pattern).expect(pattern).is_match(text).expect("decided");
        for byte in 0..=255_u8 {
            let (letter, is_in) = (
                char::from(byte).to_string(),
                ranges.iter().any(|(low, high)| (*low..=*high).contains(&byte)),
            );
            assert_eq!(matches(&format!(r"\p{{{class}}}"), &letter), is_in, "{class} {byte}");
            assert_eq!(matches(&format!(r"\P{{{class}}}"), &letter), !is_in, "not {class} {byte}");
            assert_eq!(
                matches(&format!(r"[\p{{{class}}}_]"), &letter),
                is_in || byte == b'_',
                "{class} or _ {byte}"
            );
        }
    }
    assert!(filter(&[r"\p{Alnum}+-\p{L}+(?<!x)"], &[]).selects("a1-bc").is_selected());
}

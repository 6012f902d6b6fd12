use bytes::Bytes;
use strait_replicator_core::acl_plan::ANY_HOST;
use strait_replicator_core::matching::Timestamps;
use strait_wire::batch::Record;

use super::*;

fn place() -> Place {
    ("orders".to_owned(), 0)
}

fn counted(fork: i64, unsent: Option<Range<i64>>) -> Counted {
    let unsent = unsent.map(|offsets| (offsets.clone(), offsets.count() as u64));
    Counted { topic_id: "first".to_owned(), fork, is_damaged: false, unsent }
}

/// `a1` is the key `a` with the value `1`, and `a` alone is a tombstone. Offsets count from `first`.
fn records(first: i64, texts: &str) -> Vec<Record> {
    let record = |(offset, text): (i64, &str)| {
        let (key, value) = text.split_at(1);
        let value = (!value.is_empty()).then(|| Bytes::from(value.to_owned()));
        Record { offset, timestamp: 7, key: Some(key.to_owned().into()), value, headers: Vec::new() }
    };
    (first..).zip(texts.split_whitespace()).map(record).collect()
}

fn texts(records: &[Record]) -> String {
    let text = |record: &Record| {
        let parts = record.key.iter().chain(&record.value);
        parts.map(|part| String::from_utf8_lossy(part)).collect::<String>()
    };
    Vec::from_iter(records.iter().map(text)).join(" ")
}

#[test]
fn a_later_count_keeps_what_was_saved_for_as_long_as_it_is_the_same_log() {
    // The later count, and the offsets that are then set aside and unsaved.
    for (later, expected) in [
        (counted(10, Some(10..15)), Some((10..15, 15..15))),
        (counted(10, Some(13..15)), Some((10..15, 15..15))),
        (counted(10, None), Some((10..15, 15..15))),
        (counted(10, Some(10..40)), Some((10..40, 15..40))),
        (counted(15, None), None),
        (counted(30, Some(30..32)), Some((30..32, 30..32))),
        (Counted { topic_id: "second".to_owned(), ..counted(0, Some(0..12)) }, Some((0..12, 0..12))),
        (Counted { is_damaged: true, ..counted(5, None) }, None),
        (Counted { is_damaged: true, ..counted(5, Some(5..12)) }, Some((5..12, 5..12))),
        (Counted { is_damaged: true, ..counted(10, Some(10..15)) }, Some((10..15, 15..15))),
    ] {
        let mut aside = Aside::default();
        aside.count(&place(), counted(10, Some(10..15)));
        aside.get_mut(&place()).unwrap().note_saved();
        aside.count(&place(), later.clone());
        assert_eq!(
            aside.get(&place()).map(|range| (range.offsets(), range.unsaved())),
            expected,
            "{later:?}"
        );
        assert_eq!(aside == Aside::default(), expected.is_none());
    }
}

#[test]
fn a_flow_never_leaves_out_what_clients_have_written_since_they_returned() {
    let mut aside = Aside::default();
    aside.count(&place(), counted(10, Some(10..15)));
    for (topic_id, opened_at, expected) in [
        ("first", Some(90), Some(10..15)),
        ("first", None, Some(10..15)),
        ("first", Some(12), Some(10..12)),
        ("first", Some(8), None),
        ("second", Some(90), None),
    ] {
        assert_eq!(aside.get(&place()).unwrap().left_out(topic_id, opened_at), expected);
    }
}

#[test]
fn a_key_that_was_set_aside_gets_the_value_of_the_active_side() {
    // What is set aside, the copies behind it, the active side's old and new records, and what the standby needs.
    for (aside, copies, old, new, expected) in [
        ("a2", "", "a0 a1 b1", "", "a1"),
        ("a2 b2", "", "a1", "", "a1 b"),
        ("a", "", "a1", "", "a1"),
        ("a2", "", "a1 a", "", "a"),
        ("a", "", "", "", ""),
        ("a2 a1", "", "a1", "", ""),
        ("a2 b2", "", "a1 b1", "a3", "b1"),
        ("a2 b2", "a1", "a1 b1", "", "b1"),
    ] {
        let mut keys = AsideKeys::default();
        records(10, aside).iter().try_for_each(|record| keys.add_aside(record)).unwrap();
        records(20, copies).iter().for_each(|record| keys.add_copy(record));
        for (active, is_to_be_copied) in [(old, false), (new, true)] {
            records(0, active)
                .iter()
                .try_for_each(|record| keys.add_active(record, is_to_be_copied))
                .unwrap();
        }
        assert_eq!(texts(&keys.into_records()), expected, "{aside} | {copies} | {old} | {new}");
    }
}

#[test]
fn a_replay_produces_each_record_once_and_replaces_no_newer_value() {
    for (is_compacted, saved, active, expected) in [
        (false, "a1 b1 a1", "", "a1 b1 a1"),
        (false, "a1 b1 a1", "a1 a9 b1", "a1"),
        (false, "a1 b1", "a1 b1", ""),
        (true, "a1 b1 a2", "c9", "a1 b1 a2"),
        (true, "a1 b1 a2", "a9", "b1"),
        (true, "a1 b1 a2", "a1", "b1 a2"),
        (true, "a1 b1 a2", "b1 a2", ""),
        (true, "a1 a2", "a9 a1", ""),
    ] {
        let (mut replay, once) = (Replay::new(Timestamps::Kept, is_compacted), records(10, saved));
        let mut twice = [once.clone(), once].concat();
        twice.iter().for_each(|record| replay.add_saved(record));
        records(0, active).iter().for_each(|record| replay.add_active(record));
        twice.retain(|record| replay.take(record));
        assert_eq!(texts(&twice), expected, "{saved} | {active}");
    }
}

#[test]
fn saved_records_are_no_more_open_than_their_remote_topic() {
    let acl = |topics: &TopicPattern, user: &str, permission| TopicAcl {
        topics: topics.clone(),
        principal: format!("User:{user}"),
        host: ANY_HOST.to_owned(),
        operation: Operation::ALL,
        permission,
    };
    let (remote, saved) = (&TopicPattern::literal("orders"), &TopicPattern::literal("orders.unsent"));
    let (wide, closed) = (&TopicPattern::prefixed("ord"), TopicAcl::placeholder(saved.clone()));
    let (allow, deny) = (Permission::Allow, Permission::Deny);
    for (present, expected) in [
        (vec![], vec![]),
        (vec![acl(remote, "shop", allow)], vec![closed.clone()]),
        (vec![acl(remote, "shop", allow), closed.clone()], vec![]),
        (vec![acl(remote, "strait", allow)], vec![closed, acl(saved, "strait", allow)]),
        (vec![acl(wide, "shop", allow), acl(wide, "strait", allow)], vec![]),
        (
            vec![acl(remote, "shop", allow), acl(&TopicPattern::prefixed("orders."), "guest", allow)],
            vec![TopicAcl { operation: Operation::READ, ..acl(saved, "guest", deny) }],
        ),
        (vec![acl(wide, "*", allow), acl(remote, "guest", deny)], vec![acl(saved, "guest", deny)]),
    ] {
        let found = acls_for_saved(
            &present.iter().cloned().collect(),
            ("orders", "orders.unsent"),
            Some("User:strait"),
        );
        assert_eq!(found, expected.into_iter().collect(), "{present:?}");
    }
}

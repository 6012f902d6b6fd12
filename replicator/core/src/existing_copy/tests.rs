//! Copies by other replicators and flows, next to records that only look like copies.

use std::collections::BTreeSet;

use bytes::Bytes;
use proptest::prelude::*;
use strait_wire::batch::{Header, Record};

use super::*;
use crate::matching::Timestamps;
use crate::state_record::{Key, RemoteTopic, State, Value};

fn record(number: i64) -> Record {
    let (key, value) =
        (Bytes::from(format!("key {number}")), Bytes::from(format!("\0\0\0\0\x01value {number}")));
    Record { offset: 0, timestamp: 1_000 + number, key: Some(key), value: Some(value), headers: Vec::new() }
}

fn log(records: impl IntoIterator<Item = Record>) -> Vec<Record> {
    (0..).zip(records).map(|(offset, record)| Record { offset, ..record }).collect()
}

fn numbered(numbers: impl IntoIterator<Item = i64>) -> Vec<Record> {
    log(numbers.into_iter().map(record))
}

fn with_other_schema(record: Record) -> Record {
    let value = record.value.map(|value| Bytes::from([b"\0\0\0\0\x07", &value[5..]].concat()));
    Record { value, ..record }
}

fn overlap(source: &[Record], target: &[Record], rules: OverlapRules) -> Result<(i64, usize), Obstacle> {
    let mut window = TargetWindow::new(Timestamps::Kept);
    target.iter().for_each(|record| window.push(record));
    let mut overlap = Overlap::new(window, rules);
    source.iter().for_each(|record| overlap.push(record));
    overlap.finish(true).map(|end| (end.source_offset, end.surplus))
}

#[test]
fn a_changed_copy_resembles_its_source_and_unrelated_records_do_not() {
    type Change = fn(Record) -> Record;
    let header: Change =
        |record| Record { headers: vec![Header { key: "__mskmr".into(), value: None }], ..record };
    let later: Change = |record| Record { timestamp: record.timestamp + 500, ..record };
    let table: [(Change, bool, Option<Resemblance>); 7] = [
        (header, true, Some(Resemblance::Equal)),
        (with_other_schema, true, Some(Resemblance::ExceptSchemaIds)),
        (|record| Record { value: None, ..record }, true, Some(Resemblance::ExceptValues)),
        (later, false, Some(Resemblance::ExceptTimestamps)),
        (later, true, None),
        (|record| Record { key: None, value: None, ..record }, false, None),
        (|record| Record { value: None, timestamp: 7, ..record }, false, None),
    ];
    for (index, (change, is_shared, expected)) in table.into_iter().enumerate() {
        let copy = log(numbered(10..42).into_iter().map(change));
        let mut sample = Sample::new(&copy, Timestamps::Kept, is_shared);
        assert_eq!(
            numbered(0..100).iter().find_map(|record| sample.compare(record)),
            expected,
            "case {index}"
        );
    }
}

#[test]
fn busy_topics_without_keys_do_not_resemble_each_other() {
    let of = |value: &'static str| {
        log((0..32).map(|number| Record { key: None, value: Some(value.into()), ..record(number) }))
    };
    let mut sample = Sample::new(&of("east"), Timestamps::Kept, true);
    assert_eq!(of("west").iter().find_map(|record| sample.compare(record)), None);
}

#[test]
fn a_copy_ends_where_the_target_has_all_earlier_records_and_no_later_one() {
    let strict = OverlapRules::default();
    let lenient = OverlapRules { allows_other_writers: true, ..strict };
    let deleted = OverlapRules { begins_after_deleted_records: true, ..strict };
    let table: [(&[i64], &[i64], _, _); 10] = [
        (&[1, 2, 3, 4], &[1, 2, 3], strict, Ok((3, 0))),
        (&[1, 2, 3, 4], &[3, 4], strict, Ok((4, 0))),
        (&[1, 2, 50, 51], &[1, 2, 3, 4], strict, Ok((2, 2))),
        (&[1, 2, 3, 4], &[1, 2, 4], lenient, Err(Obstacle::Missing { source_offset: 2 })),
        (&[1, 2, 3], &[1, 3, 2], lenient, Err(Obstacle::Repeated { source_offset: 2 })),
        (&[9, 9, 9], &[9, 9], strict, Err(Obstacle::Repeated { source_offset: 2 })),
        (&[1, 2, 3], &[50, 1, 2], strict, Err(Obstacle::OtherWriters)),
        (&[1, 2, 3], &[1, 50, 2], lenient, Ok((2, 0))),
        (&[3, 4, 5], &[1, 2, 3, 4], deleted, Ok((2, 0))),
        (&[1, 2], &[50, 51], lenient, Err(Obstacle::NoCommonRecord)),
    ];
    for (source, target, rules, expected) in table {
        let found = overlap(&numbered(source.iter().copied()), &numbered(target.iter().copied()), rules);
        assert_eq!(found, expected, "{source:?} and {target:?}");
    }
}

#[test]
fn changed_records_behind_a_copy_leave_its_end_open() {
    for changed in [with_other_schema(record(2)), Record { value: None, ..record(2) }] {
        let found = overlap(&numbered(1..4), &log([record(1), changed]), OverlapRules::default());
        assert_eq!(found, Err(Obstacle::Repeated { source_offset: 1 }));
    }
}

#[test]
fn compaction_explains_only_records_that_were_replaced() {
    let rules = OverlapRules { is_compacted: true, ..OverlapRules::default() };
    let update = Record { key: record(2).key, ..record(3) };
    let source = log([record(1), record(2), update.clone(), record(4)]);
    assert_eq!(overlap(&source, &log([record(0), record(1), update]), rules), Ok((3, 0)));
    assert_eq!(overlap(&source, &numbered([1, 4]), rules), Err(Obstacle::Missing { source_offset: 1 }));
}

#[test]
fn a_comparison_that_was_cut_short_proves_nothing() {
    let mut window = TargetWindow::new(Timestamps::Kept);
    numbered(0..10).iter().for_each(|record| window.push(record));
    let mut overlap = Overlap::new(window, OverlapRules::default());
    numbered(0..5).iter().for_each(|record| overlap.push(record));
    assert_eq!(overlap.finish(false), Err(Obstacle::TooLong));
}

proptest! {
    #[test]
    fn resuming_neither_repeats_a_record_nor_leaves_a_hole(target in prop::collection::vec(0..12_i64, 0..8)) {
        let rules = OverlapRules { allows_other_writers: true, ..OverlapRules::default() };
        if let Ok((end, _)) = overlap(&numbered(0..8), &numbered(target.iter().copied()), rules) {
            let first = (0..8).find(|number| target.contains(number)).expect("a common record");
            for number in first..8 {
                prop_assert_eq!(target.contains(&number), number < end);
            }
        }
    }
}

#[test]
fn only_flows_with_a_common_origin_are_predecessors() {
    let mut state = State::default();
    for (producer_id, source, topic) in
        [(1, "east", "orders"), (2, "south", "orders"), (3, "west", "orders"), (4, "hq", "users")]
    {
        let flow = format!("{source}--north");
        let key = Key::RemoteTopic {
            flow: flow.clone(),
            source_cluster_id: source.to_owned(),
            remote_topic: topic.to_owned(),
        };
        state.apply(key, Some(Value::RemoteTopic(RemoteTopic::default())));
        let key = Key::Producer { flow, origin_cluster_id: source.to_owned(), transactional: false };
        state.apply(
            key,
            Some(Value::Producer { producer_id, producer_epoch: 0, target_cluster_id: "north".to_owned() }),
        );
    }
    let found = Predecessors::find(&state, "west--north", "orders", &BTreeSet::from(["west", "east", "hq"]));
    assert_eq!((found.flows, found.producer_ids), (["east--north".to_owned()].into(), [1].into()));
}

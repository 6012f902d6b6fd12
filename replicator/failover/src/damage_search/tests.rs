use std::convert::Infallible;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use proptest::prelude::*;
use strait_replicator_core::group::Translated;

use super::*;
use crate::operation::Direction;

/// Two logs in which each character is an offset: a letter is a record, and `.` is a marker or a record that compaction has removed.
struct Model {
    source: Vec<char>,
    target: Vec<char>,
    /// The source and target offset of each record that the flow's map has, and last of its end.
    map: Vec<(i64, i64)>,
    copied_beyond: i64,
    is_compacted: bool,
}

impl Model {
    /// The flow has copied the records of `earlier` behind those of `target`. Then the source has become `source`.
    fn of(earlier: &str, target: &str, source: &str) -> Self {
        let (mut target, mut map) = (Vec::from_iter(target.chars()), Vec::new());
        for (offset, sign) in (0..).zip(earlier.chars()).filter(|(_, sign)| *sign != '.') {
            map.push((offset, target.len() as i64));
            target.push(sign);
        }
        map.push((earlier.chars().count() as i64, target.len() as i64));
        Self { source: source.chars().collect(), target, map, copied_beyond: 0, is_compacted: false }
    }

    fn log(&self, side: Side) -> &[char] {
        if side == Source { &self.source } else { &self.target }
    }

    /// At the target, the flow has written the records that its map has.
    fn records(&self, view: View, from: i64) -> impl Iterator<Item = Record> {
        let is_hidden = move |offset: i64| {
            !view.has_copies && view.side == Target && self.map.iter().any(|(_, at)| *at == offset)
        };
        let signs = (0..).zip(self.log(view.side));
        signs.filter(move |(offset, sign)| *offset >= from && **sign != '.' && !is_hidden(*offset)).map(
            |(offset, sign)| Record {
                offset,
                timestamp: 1,
                key: None,
                value: Some(sign.to_string().into()),
                headers: Vec::new(),
            },
        )
    }

    fn examine(&self, partition: CopiedPartition) -> Finding {
        let (source_offset, target_offset) = *self.map.last().expect("the end of the map");
        let position = StoredPosition { source_offset, target_offset, ..StoredPosition::default() };
        let need = Need::Comparison { end: self.source.len() as i64 };
        at_once(Search::new(self, partition).examine(&position, need))
    }
}

fn ready<'a, T: Send + 'a>(value: T) -> Answer<'a, T, Infallible> {
    Box::pin(std::future::ready(Ok(value)))
}

fn at_once<T>(search: impl Future<Output = Result<T, Infallible>>) -> T {
    match pin!(search).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(Ok(found)) => found,
        Poll::Pending => panic!("the model answers at once"),
    }
}

impl Logs for Model {
    type Error = Infallible;

    fn offset(&self, side: Side, bound: Bound) -> Answer<'_, i64, Infallible> {
        ready(if bound == Bound::HighWatermark { self.log(side).len() as i64 } else { 0 })
    }

    fn first(&self, view: View, offsets: Range<i64>) -> Answer<'_, Option<Record>, Infallible> {
        ready(self.records(view, offsets.start).find(|record| offsets.contains(&record.offset)))
    }

    fn read<'a>(
        &'a self,
        view: View,
        from: i64,
        take: &'a mut (dyn FnMut(Record) -> bool + Send),
    ) -> Answer<'a, (), Infallible> {
        self.records(view, from).all(take);
        ready(())
    }

    fn translate(&self, flow: Direction, side: Side, offset: i64) -> Answer<'_, Translated, Infallible> {
        let map = self.map.iter().filter(|_| flow == Forward);
        let mut pairs =
            map.map(|&(source, target)| if side == Source { (source, target) } else { (target, source) });
        let found = pairs.find(|(here, _)| *here >= offset);
        ready(found.map_or(Translated::NotCopied, |(_, there)| Translated::Exact(there)))
    }

    fn next_original(&self, flow: Direction, offset: i64) -> Answer<'_, Translated, Infallible> {
        self.translate(flow, Target, offset)
    }

    fn copied_beyond(&self) -> Answer<'_, i64, Infallible> {
        ready(self.copied_beyond)
    }

    fn may_be_compacted(&self) -> Answer<'_, bool, Infallible> {
        ready(self.is_compacted)
    }
}

fn after_failover() -> CopiedPartition {
    CopiedPartition { is_unplanned: true, ..CopiedPartition::default() }
}

fn damaged(lost_from: i64, refill_from: i64) -> Finding {
    Finding::Damaged(Damage::new(lost_from, refill_from))
}

#[test]
fn a_source_is_compared_with_its_copy() {
    for (earlier, source, expected) in [
        ("abcde", "abcde", Finding::Intact),
        ("abcde", "abcdefg", Finding::Intact),
        ("ab.cd.", "ab.cd.x", Finding::Intact),
        // Compaction has removed some records.
        ("abcde", "..c.e", Finding::Intact),
        ("abcde", "abc", damaged(3, 3)),
        ("abcde", "", damaged(0, 0)),
        ("ab.cd.", "ab.", damaged(3, 2)),
        // The source has accepted other records at the offsets that it had lost.
        ("abcde", "abxyz", damaged(2, 2)),
        ("abcde", "abcdxyz", damaged(4, 4)),
        ("ab.cd.", "abxyzuv", damaged(2, 2)),
    ] {
        assert_eq!(
            Model::of(earlier, "", source).examine(after_failover()),
            expected,
            "{earlier} to {source}"
        );
    }
}

#[test]
fn a_source_that_was_left_in_a_planned_move_is_compared_only_if_it_is_shorter() {
    for (source, expected) in [("abxyz", Finding::Intact), ("abx", damaged(2, 2))] {
        assert_eq!(Model::of("abcde", "", source).examine(CopiedPartition::default()), expected, "{source}");
    }
}

#[test]
fn the_copies_of_a_killed_daemon_count_too() {
    for (source, expected) in [("abcde", Finding::Intact), ("abcd", damaged(4, 4)), ("abc", damaged(3, 3))] {
        let model =
            Model { target: "abcde".chars().collect(), copied_beyond: 2, ..Model::of("abc", "", source) };
        assert_eq!(model.examine(after_failover()), expected, "{source}");
    }
}

#[test]
fn new_records_do_not_stand_in_for_those_that_a_killed_daemon_has_copied() {
    for (source, target, is_compacted, expected) in [
        ("abcdefx", "abcdef", false, Finding::Intact),
        ("abcdefx", "abcdyef", false, Finding::Intact),
        ("abcdex", "abcdef", false, damaged(5, 5)),
        ("abcd.xyz", "abcdef", false, damaged(4, 4)),
        ("abcx", "abcdef", false, damaged(3, 3)),
        ("abc.efx", "abcdef", true, Finding::Intact),
    ] {
        let target = target.chars().collect();
        let model = Model { target, copied_beyond: 3, is_compacted, ..Model::of("abc", "", source) };
        assert_eq!(model.examine(after_failover()), expected, "{source}");
    }
}

#[test]
fn with_equal_offsets_a_marker_can_have_replaced_a_record() {
    for (target, lost_from) in [("abcd", 2), ("ab.d", 3), ("abdd", 3)] {
        let model = Model { target: target.chars().collect(), ..Model::of("abcd", "", "ab.") };
        let found = model.examine(CopiedPartition { keeps_offsets: true, ..after_failover() });
        assert!(
            matches!(found, Finding::Damaged(damage) if damage.lost_from == lost_from),
            "{target}: {found:?}"
        );
    }
}

#[test]
fn a_count_in_compacted_logs_never_passes_the_new_records_of_the_target() {
    let model = Model {
        target: "....xyz".chars().collect(),
        copied_beyond: 4,
        is_compacted: true,
        ..Model::of("", "", "..cd")
    };
    assert_eq!(model.examine(CopiedPartition { opened_at: Some(4), ..after_failover() }), damaged(4, 4));
}

#[test]
fn a_source_is_not_blamed_for_what_the_target_has_lost() {
    let model = Model { target: "abefg".chars().collect(), ..Model::of("abcd", "", "abcdefg") };
    assert_eq!(model.examine(after_failover()), Finding::LostAtTarget);
    let model = Model { target: "abxy".chars().collect(), ..Model::of("abcd", "", "abcd") };
    assert_eq!(
        model.examine(CopiedPartition { copies_lost_from: Some(2), ..after_failover() }),
        Finding::Intact
    );
}

#[test]
fn a_record_that_was_left_out_on_purpose_is_no_damage() {
    let model = Model::of("abc.", "", "abcd");
    assert_eq!(
        model.examine(CopiedPartition { left_out: vec![(3, 3)], ..after_failover() }),
        Finding::Intact
    );
    assert_eq!(model.examine(after_failover()), damaged(3, 3));
}

#[test]
fn a_copy_that_the_flow_has_passed_is_no_damage_even_if_its_producer_is_unknown() {
    assert_eq!(Model::of(".", "a", "a").examine(after_failover()), Finding::Intact);
    assert_eq!(Model::of(".", "a", "x").examine(after_failover()), damaged(0, 0));
}

#[test]
fn a_refill_passes_the_unsent_records_before_copies_that_the_source_has_kept() {
    let model = Model::of("abc", "uv", "a");
    for (position, refill_from, passed) in
        [(0, 3, Some(0..2)), (1, 3, Some(1..2)), (2, 3, None), (0, 2, None)]
    {
        let search = Search::new(&model, after_failover());
        assert_eq!(
            at_once(search.passed_by_refill(position, Damage::new(1, refill_from))),
            passed,
            "{position}"
        );
    }
}

#[test]
fn offsets_that_retention_has_deleted_count_as_passed() {
    for (log_start, next_offset, is_complete) in [(0, 5, false), (7, 7, false), (20, 8, true)] {
        let passage = Passage::new(log_start, 5, 3);
        assert_eq!((passage.next_offset(), passage.is_complete()), (next_offset, is_complete));
    }
}

proptest! {
    #[test]
    fn the_refill_brings_exactly_the_lost_records(kept in "([a-m]{1,3}\\.?){0,12}", lost in "([a-m]{1,3}\\.?){1,12}", new in "[n-z]{0,40}") {
        let model = Model::of(&format!("{kept}{lost}"), "", &format!("{kept}{new}"));
        let Finding::Damaged(damage) = model.examine(after_failover()) else { panic!("no damage was found") };
        let refilled = String::from_iter(&model.target[damage.refill_from as usize..]);
        prop_assert_eq!(refilled, lost.replace('.', ""));
        prop_assert_eq!(damage.lost_from, kept.len() as i64);
    }
}

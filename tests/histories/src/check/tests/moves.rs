//! The results and reports of moves.

use super::*;

#[test]
fn a_report_counts_the_unsent_records_or_says_that_it_does_not_know() {
    let mut facts = copied(Topic::Orders, &[0]);
    move_clients(&mut facts, Topic::Orders);
    let before = BeforeMove::new(&facts, Move::plain(Operation::Reverse, FLOW));
    let judge = |facts: &Facts, unsent| {
        let operation =
            json!({ "flow": "east--west", "kind": "reverse", "state": "done", "options": {}, "steps": [] });
        let report = json!({ "result": "passed", "operation": operation, "findings": { "unsent": unsent } });
        let failures = before.check_report(facts, &serde_json::from_value(report).expect("a report"));
        Vec::from_iter(failures.iter().map(|failure| failure.symptom))
    };
    let counted = |records| json!([{ "topic": "orders", "partition": 0, "first_offset": 1, "last_offset": 2, "records": records }]);
    assert_eq!(judge(&facts, json!(null)), []);
    assert_eq!(judge(&facts, json!([])), [Symptom::WrongUnsentCount]);
    name_as_lost(&mut facts, 1);
    name_as_lost(&mut facts, 2);
    assert_eq!(judge(&facts, counted(2)), []);
    assert_eq!(judge(&facts, counted(1)), [Symptom::WrongUnsentCount]);
    assert_eq!(judge(&facts, counted(3)), [Symptom::WrongUnsentCount]);
}

#[test]
fn a_report_says_how_far_each_partition_is_copied() {
    let facts = copied(Topic::Orders, &[0]);
    let before = BeforeMove::new(&facts, Move::plain(Operation::Failover, FLOW));
    let is_wrong = |copied_until: i64, end_offset: Option<i64>| {
        let operation =
            json!({ "flow": "east--west", "kind": "failover", "state": "done", "options": {}, "steps": [] });
        let account = json!({ "topic": "orders", "partition": 0, "copied_until": copied_until, "end_offset": end_offset });
        let report =
            json!({ "result": "passed", "operation": operation, "findings": { "partitions": [account] } });
        let failures = before.check_report(&facts, &serde_json::from_value(report).expect("a report"));
        failures.iter().any(|failure| failure.symptom == Symptom::WrongPartitionAccount)
    };
    assert!(!is_wrong(1, Some(3)) && !is_wrong(1, None));
    assert!(is_wrong(2, Some(3)), "the second record was never copied");
    assert!(is_wrong(1, Some(2)), "the source has a third record");
}

#[test]
fn a_failback_opens_a_second_cluster_only_for_topics_that_have_been_at_its_target() {
    for (visited, expected) in [(&[Site::North][..], None), (&[West, Site::North], Some(Site::North))] {
        let mut facts = healthy(Topic::Orders);
        facts.topic(Topic::Orders).visited.extend(visited);
        facts.topic(Topic::Orders).producers_at = Site::North;
        assert_eq!(third_cluster(&facts, Move::plain(Operation::Failback, FLOW)), expected);
        assert_eq!(third_cluster(&facts, Move::plain(Operation::Failover, FLOW.reversed())), expected);
        assert_eq!(third_cluster(&facts, Move::plain(Operation::Promote, FLOW)), Some(Site::North));
    }
}

#[test]
fn a_failed_drill_may_block_a_healthy_move_only_if_the_operator_has_interrupted_it() {
    let mut facts = healthy(Topic::Orders);
    facts.now = Duration::from_secs(60);
    facts.calm.note(true, Duration::ZERO);
    show_flow(&mut facts, "running", None);
    let before = BeforeMove::new(&facts, Move::plain(Operation::Promote, FLOW));
    for (cause, is_excused) in [("aborted: superseded by a failover", true), ("a canary is missing", false)] {
        let failure = before.check_refusal(&format!("east--west is not ready: drill: {cause}"));
        assert_eq!(failure.is_none(), is_excused, "{cause}");
    }
}

#[test]
fn only_a_deleted_record_that_has_come_back_may_lie_behind_the_reported_end() {
    for (is_deleted, is_two_way, is_wrong) in [(true, true, false), (true, false, true), (false, true, true)]
    {
        let mut facts = healthy(Topic::Orders);
        facts.circumstances.insert(Circumstance::DeletedTopic);
        facts.circumstances.extend(is_two_way.then_some(Circumstance::TwoWay));
        facts.each_record(None, |record| record.is_deleted = is_deleted);
        let operation =
            json!({ "flow": "east--west", "kind": "promote", "state": "done", "options": {}, "steps": [] });
        let account = json!({ "topic": "orders", "partition": 0, "copied_until": 0, "end_offset": 0 });
        let report =
            json!({ "result": "passed", "operation": operation, "findings": { "partitions": [account] } });
        let before = BeforeMove::new(&facts, Move::plain(Operation::Promote, FLOW));
        let failures = before.check_report(&facts, &serde_json::from_value(report).expect("a report"));
        assert_eq!(!failures.is_empty(), is_wrong, "{is_deleted} {is_two_way}");
    }
}

#[test]
fn only_a_group_before_the_start_of_a_copy_may_keep_a_healthy_move_from_passing() {
    for (starts_at_latest, committed, is_excused) in [(true, 0, true), (true, 1, false), (false, 0, false)] {
        let mut facts = copied(Topic::Orders, &[1, 2]);
        facts.circumstances.extend(starts_at_latest.then_some(Circumstance::Latest));
        facts.each_record(None, |record| _ = record.not_expected_at.insert(West));
        facts.readers.entry((Group::Billing, Topic::Orders)).or_default();
        facts.committed.insert((Group::Billing, log_id(East, Topic::Orders)), committed);
        assert_eq!(
            crate::check::groups::stands_before_copy(&facts, West),
            is_excused,
            "{starts_at_latest}, {committed}"
        );
    }
}

#[test]
fn a_restarted_daemon_passes_on_a_move_only_after_it_could_read_it() {
    for (is_restarted, running, aware) in [
        (false, &[East][..], &[East, West][..]),
        (true, &[East], &[West]),
        (true, &[East, West], &[East, West]),
    ] {
        let mut facts = healthy(Topic::Orders);
        facts.circumstances.insert(Circumstance::Move);
        facts.spread_moves(true, &[West].into());
        facts.spread_moves(!is_restarted, &[].into());
        facts.spread_moves(true, &running.iter().copied().collect());
        assert_eq!(Vec::from_iter(facts.aware_of_moves), aware, "{is_restarted} {running:?}");
    }
}

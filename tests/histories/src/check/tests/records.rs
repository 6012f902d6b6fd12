//! Records and their schemas that are missing, repeated, deleted or outdated.

use super::*;

#[test]
fn each_wrong_copy_has_its_symptom() {
    use Symptom::*;
    let cases: &[(Topic, &[RecordId], &[Symptom])] = &[
        (Topic::Orders, ALL, &[]),
        (Topic::Orders, &[0, 2], &[MissingRecord]),
        (Topic::Orders, &[0, 1, 1, 2], &[DoubledRecord]),
        (Topic::Orders, &[0, 2, 1], &[ReorderedRecord]),
        (Topic::Orders, &[0, 1, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2], &[EndlessRepeats, DoubledRecord]),
        (Topic::Prices, &[2], &[]),
        (Topic::Prices, &[0, 1], &[MissingRecord]),
        (Topic::Prices, &[2, 1], &[MissingRecord, ReorderedRecord, OldValueWins]),
    ];
    for (topic, records, expected) in cases {
        assert_eq!(symptoms(&copied(*topic, records)), *expected, "{topic} with {records:?}");
    }
}

#[test]
fn only_an_entry_for_its_own_offset_excuses_a_missing_record() {
    let mut facts = copied(Topic::Orders, &[0, 2]);
    name_as_lost(&mut facts, 2);
    assert_eq!(symptoms(&facts), [Symptom::MissingRecord]);
    name_as_lost(&mut facts, 1);
    assert_eq!(symptoms(&facts), []);
}

#[test]
fn a_record_that_retention_took_before_it_was_copied_must_be_named() {
    let mut facts = copied(Topic::Orders, &[1, 2]);
    set_log(&mut facts, East, 1, &[1, 2]);
    facts.records[0].destroyed_at.insert(East);
    assert_eq!(symptoms(&facts), [Symptom::UnnamedLoss]);
    name_as_lost(&mut facts, 0);
    assert_eq!(symptoms(&facts), []);
}

#[test]
fn the_source_must_have_the_records_of_the_target_only_after_a_move() {
    let mut facts = healthy(Topic::Orders);
    set_log(&mut facts, East, 0, &[0, 1]);
    assert_eq!(symptoms(&facts), []);
    move_clients(&mut facts, Topic::Orders);
    assert_eq!(symptoms(&facts), [Symptom::MissingRecord]);
}

#[test]
fn a_copy_is_deleted_only_with_its_record_and_always_by_a_flow_that_follows_deletions() {
    use Symptom::{CopyDeleted, DeletionNotFollowed};
    let cases: [(bool, bool, &[RecordId], &[Symptom]); 5] = [
        (true, true, &[], &[]),
        (true, true, ALL, &[DeletionNotFollowed]),
        (true, false, &[], &[CopyDeleted]),
        (false, false, &[], &[CopyDeleted]),
        (false, true, ALL, &[]),
    ];
    for (follows_deletions, is_deleted, at_target, expected) in cases {
        let mut facts = healthy(Topic::Orders);
        facts.setup.flows[0].follows_deletions = follows_deletions;
        show_flow(&mut facts, "running", None);
        if is_deleted {
            facts.note_deletion(&log_id(East, Topic::Orders), 3);
        }
        set_log(&mut facts, East, 0, &[]);
        set_log(&mut facts, West, 0, at_target);
        assert_eq!(symptoms(&facts), expected, "{follows_deletions} {is_deleted} {at_target:?}");
    }
}

#[test]
fn aborted_and_foreign_records_are_found() {
    let mut facts = healthy(Topic::Orders);
    facts.records[2].fate = Fate::Aborted;
    set_log(&mut facts, East, 0, &[0, 1]);
    assert_eq!(symptoms(&facts), [Symptom::AbortedRecordCopied]);
    let mut facts = healthy(Topic::Orders);
    facts.logs.values_mut().last().expect("the copy").entries.push(Entry { offset: 3, record: None });
    assert_eq!(symptoms(&facts), [Symptom::ForeignRecord]);
}

#[test]
fn a_deleted_copy_of_a_record_of_the_target_is_no_loss() {
    let mut facts = healthy(Topic::Orders);
    facts.moved.insert(FLOW);
    facts.records[2].log.site = West;
    facts.records[2].deleted_at.insert(East);
    name_as_lost(&mut facts, 1);
    assert_eq!(symptoms(&facts), []);
    name_as_lost(&mut facts, 2);
    assert_eq!(symptoms(&facts), [Symptom::FalseLoss]);
}

#[test]
fn a_wrong_and_a_revived_schema_are_found() {
    let mut facts = healthy(Topic::Orders);
    facts.schemas.of_records.insert(0, "order".to_owned());
    facts.logs.values_mut().for_each(|log| log.schema_ids = [(0, 1)].into());
    facts.schemas.at =
        [East, West].map(|site| (site, [(1, "order".to_owned()), (2, DRAFT.to_owned())].into())).into();
    assert_eq!(symptoms(&facts), []);
    facts.logs.values_mut().last().expect("the copy").schema_ids.insert(0, 2);
    facts.schemas.is_draft_purged = true;
    assert_eq!(symptoms(&facts), [Symptom::WrongSchema, Symptom::SchemaRevived]);
}

#[test]
fn at_least_once_may_repeat_records_in_every_log_but_the_original() {
    for (name, expected) in [("orders", Some(Symptom::DoubledRecord)), ("east.orders", None)] {
        let mut facts = copied(Topic::Orders, &[0, 1, 1, 2]);
        facts.anonymous_flows.insert(FLOW);
        facts.records[1].log = LogId { name: name.to_owned(), ..log_id(West, Topic::Orders) };
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{name}");
    }
}

#[test]
fn a_requested_repeat_is_in_order_although_the_cleaner_has_removed_its_first_copy() {
    for (earlier, expected) in [(ALL, None), (&[2, 2, 2], Some(Symptom::ReorderedRecord))] {
        let mut facts = copied(Topic::Prices, earlier);
        facts.anonymous_flows.insert(FLOW);
        set_log(&mut facts, West, 2, &[2, 1, 2]);
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{earlier:?}");
    }
}

#[test]
fn only_a_report_of_differing_values_explains_the_old_value_of_a_late_request() {
    for (reason, is_late, is_explained) in [
        ("altered_at_target", true, true),
        ("altered_at_target", false, false),
        ("retention_gap", true, false),
    ] {
        let mut facts = copied(Topic::Prices, &[0, 1, 2, 1]);
        facts.anonymous_flows.insert(FLOW);
        facts.circumstances.extend(is_late.then_some(Circumstance::LateRequest));
        list(&mut facts, reason, (2, 2));
        assert_eq!(symptoms(&facts).contains(&Symptom::OldValueWins), !is_explained, "{reason}, {is_late}");
    }
}

#[test]
fn only_a_damaged_cluster_may_acknowledge_a_record_with_the_offset_of_another() {
    for (damaged, offset, is_excused) in [(East, 2, true), (East, 3, false), (West, 2, false)] {
        let mut facts = healthy(Topic::Orders);
        facts.damaged.insert(damaged);
        facts.records.push(Written::new(Topic::Orders, log_id(East, Topic::Orders), 1, Duration::ZERO));
        facts.decide(3, offset, Fate::Acknowledged);
        assert_eq!(facts.records[3].is_optional(), is_excused, "{damaged}, {offset}");
    }
}

#[test]
fn a_tombstone_counts_as_cleaned_only_if_its_key_has_no_newer_value() {
    for (last_key, expected) in [(8, &[1][..]), (7, &[])] {
        let mut facts = healthy(Topic::Prices);
        (facts.records[1].key, facts.records[1].is_tombstone) = (7, true);
        facts.records[2].key = last_key;
        set_log(&mut facts, East, 2, &[2]);
        assert_eq!(Vec::from_iter(facts.cleaned_tombstones(East)), expected, "{last_key}");
    }
}

#[test]
fn a_report_counts_only_once_it_is_accepted_and_only_if_the_loss_had_a_cause() {
    for (reason, is_damaged, is_open, is_right) in [
        ("truncated", true, false, true),
        ("truncated", true, true, false),
        ("truncated", false, false, false),
        ("retention_gap", true, false, false),
        ("refused", true, false, false),
        ("recreated", true, false, false),
        ("missed_tombstones", true, false, false),
    ] {
        let mut facts = copied(Topic::Orders, &[0, 2]);
        facts.damaged.extend(is_damaged.then_some(West));
        let named = list(&mut facts, reason, (1, 1));
        facts.note_listed(named, 1, is_open);
        assert_eq!(symptoms(&facts).is_empty(), is_right, "{reason} {is_damaged} {is_open}");
    }
}

#[test]
fn a_report_says_nothing_about_a_later_record_at_its_offset() {
    let mut facts = healthy(Topic::Orders);
    facts.damaged.insert(West);
    list(&mut facts, "truncated", (0, 9));
    facts.records.push(Written::new(Topic::Orders, log_id(East, Topic::Orders), 0, Duration::ZERO));
    facts.decide(3, 3, Fate::Acknowledged);
    set_log(&mut facts, East, 0, &[0, 1, 2, 3]);
    assert_eq!(symptoms(&facts), [Symptom::MissingRecord]);
}

#[test]
fn a_report_covers_only_the_repeats_of_its_own_offsets() {
    for (offset, expected) in [(1, None), (2, Some(Symptom::DoubledRecord))] {
        let mut facts = copied(Topic::Orders, &[0, 1, 1, 2]);
        list(&mut facts, "diverged", (offset, offset));
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{offset}");
    }
}

#[test]
fn copies_of_records_that_the_source_has_lost_must_be_reported() {
    for topic in [Topic::Orders, Topic::Prices] {
        let mut facts = healthy(topic);
        facts.note_lost(East, topic);
        assert_eq!(symptoms(&facts), []);
        set_log(&mut facts, East, 0, &[0, 1]);
        assert_eq!(symptoms(&facts), [Symptom::SurplusRecord]);
        list(&mut facts, "truncated", (2, 2));
        assert_eq!(symptoms(&facts), []);
    }
}

#[test]
fn a_deleted_topic_does_not_return_and_its_copies_are_not_repeated() {
    let mut facts = healthy(Topic::Orders);
    facts.delete_topic(Topic::Orders, Duration::ZERO);
    set_log(&mut facts, West, 0, &[0, 1, 2, 2]);
    assert_eq!(symptoms(&facts), [Symptom::DoubledRecord, Symptom::DeletedTopicReturned]);
}

#[test]
fn a_record_of_another_producer_at_the_standby_must_be_reported_with_its_offset() {
    for (offset, expected) in [(3, None), (2, Some(Symptom::StrayRecord))] {
        let (mut facts, log) = (healthy(Topic::Orders), log_id(West, Topic::Orders));
        facts.records.push(Written::new(Topic::Orders, log.clone(), 0, Duration::ZERO));
        facts.records[3].is_at_standby = true;
        set_log(&mut facts, West, 0, &[0, 1, 2, 3]);
        let reason = Some("written_at_target".to_owned());
        facts.note_listed(
            Named { flow: FLOW, log, first_offset: offset, last_offset: offset, reason },
            0,
            false,
        );
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{offset}");
    }
}

#[test]
fn an_erased_record_may_stay_at_the_standby_but_not_return_with_a_move() {
    let mut facts = healthy(Topic::Orders);
    facts.note_deletion(&log_id(East, Topic::Orders), 1);
    (facts.records[0].is_erased, facts.records[0].not_expected_at) = (true, [East].into());
    set_log(&mut facts, East, 1, &[1, 2]);
    assert_eq!(symptoms(&facts), []);
    move_clients(&mut facts, Topic::Orders);
    assert_eq!(symptoms(&facts), [Symptom::ErasedRecordReturned]);
}

#[test]
fn a_key_must_not_keep_a_value_that_was_never_sent() {
    for (correction, expected) in [(None, &[Symptom::UnsentValueKept][..]), (Some(1), &[])] {
        let mut facts = copied(Topic::Prices, &[0, 1]);
        move_clients(&mut facts, Topic::Prices);
        let log = log_id(East, Topic::Prices);
        let corrections = &mut facts.logs.get_mut(&log).unwrap().corrections;
        corrections.extend(correction.map(|id| (0, Entry { offset: 3, record: Some(id) })));
        facts.named.insert(Named { flow: FLOW, log, first_offset: 2, last_offset: 2, reason: None });
        assert_eq!(symptoms(&facts), expected, "{correction:?}");
    }
}

#[test]
fn a_replay_may_repeat_a_record_only_where_it_was_first_written() {
    let twice: &[RecordId] = &[0, 1, 2, 2];
    for (east, west, expected) in [(twice, ALL, &[][..]), (twice, twice, &[Symptom::DoubledRecord])] {
        let mut facts = healthy(Topic::Orders);
        facts.records[2].replayed_at = Some(West);
        set_log(&mut facts, East, 0, east);
        set_log(&mut facts, West, 0, west);
        assert_eq!(symptoms(&facts), expected, "{east:?} and {west:?}");
    }
}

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
fn a_copy_is_deleted_only_with_its_record_and_only_by_a_flow_that_follows_deletions() {
    use Symptom::{CopyDeleted, DeletionNotFollowed};
    let cases: [(bool, bool, &[RecordId], &[Symptom]); 5] = [
        (true, true, &[], &[]),
        (true, true, ALL, &[DeletionNotFollowed]),
        (true, false, &[], &[CopyDeleted]),
        (false, true, &[], &[CopyDeleted]),
        (false, true, ALL, &[]),
    ];
    for (follows_deletions, is_deleted, at_target, expected) in cases {
        let mut facts = healthy(Topic::Orders);
        facts.setup.flows[0].follows_deletions = follows_deletions;
        show_flow(&mut facts, "running", None);
        if is_deleted {
            facts.note_deletion(East, Topic::Orders);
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
fn only_a_report_that_names_the_partition_excuses_its_repeats() {
    let mut facts = copied(Topic::Orders, &[0, 1, 1, 2]);
    let report = |partition| format!("written to west before the refill began: orders-{partition} (1)");
    facts.notes.insert(report(1));
    assert_eq!(symptoms(&facts), [Symptom::DoubledRecord]);
    facts.notes.insert(report(0));
    assert_eq!(symptoms(&facts), []);
}

#[test]
fn only_a_reported_recreation_excuses_a_two_way_cluster_that_lacks_its_own_records() {
    let mut facts = copied(Topic::Orders, &[0, 1]);
    facts.records[2].log = log_id(West, Topic::Orders);
    facts.circumstances.insert(Circumstance::TwoWay);
    assert_eq!(symptoms(&facts), [Symptom::MissingRecord]);
    let (log, reason) = (log_id(West, Topic::Orders), Some("recreated".to_owned()));
    facts.named.insert(Named { flow: FLOW.reversed(), log, first_offset: 3, last_offset: -1, reason });
    assert_eq!(symptoms(&facts), []);
}

#[test]
fn repeats_on_the_way_are_excused_in_every_log_but_the_original() {
    for (name, expected) in [("orders", Some(Symptom::DoubledRecord)), ("east.orders", None)] {
        let mut facts = copied(Topic::Orders, &[0, 1, 1, 2]);
        facts.may_repeat_at.insert(West);
        facts.records[1].log = LogId { name: name.to_owned(), ..log_id(West, Topic::Orders) };
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{name}");
    }
}

#[test]
fn a_deleted_topic_may_return_only_if_it_was_taken_out_of_its_flow() {
    for is_deselected in [false, true] {
        let mut facts = healthy(Topic::Orders);
        facts.forget_topic(Topic::Orders, Duration::ZERO);
        facts.topic(Topic::Orders).is_deselected = is_deselected;
        assert_eq!(symptoms(&facts).contains(&Symptom::DeletedTopicReturned), !is_deselected);
    }
}

#[test]
fn a_chain_may_repeat_only_the_copies_that_expired_before_its_source_was_rebuilt() {
    for (is_rebuilt, has_expired) in [(true, true), (true, false), (false, true)] {
        let mut facts = healthy(Topic::Orders);
        facts.setup.flows.push(Flow::with_defaults(Pair { source: West, target: Site::North }));
        set_log(&mut facts, Site::North, 0, &[0, 0, 1, 2]);
        facts.rebuilt.extend(is_rebuilt.then_some(East));
        facts.records[0].destroyed_at.insert(East);
        facts.records[0].deleted_at.extend(has_expired.then_some(West));
        let failure = crate::check::records::doubled(&facts, &log_id(Site::North, Topic::Orders), &[].into());
        assert_eq!(failure.is_none(), is_rebuilt && has_expired, "{is_rebuilt}, {has_expired}");
    }
}

#[test]
fn only_a_damaged_cluster_may_acknowledge_a_record_with_the_offset_of_another() {
    for (damaged, offset, is_excused) in [(East, 2, true), (East, 3, false), (West, 2, false)] {
        let mut facts = healthy(Topic::Orders);
        facts.damaged.insert(damaged);
        facts.records.push(Written::new(Topic::Orders, log_id(East, Topic::Orders), 1, Duration::ZERO));
        facts.decide(3, offset, Fate::Acknowledged);
        assert_eq!(facts.records[3].is_optional, is_excused, "{damaged}, {offset}");
    }
}

#[test]
fn a_warning_of_late_batches_excuses_only_the_records_that_its_cluster_got_twice() {
    for (warned_at, log, expected) in [
        (West, &[0, 1, 2, 0][..], None),
        (Site::North, &[0, 1, 2, 0], Some(Symptom::DoubledRecord)),
        (West, ALL, Some(Symptom::DoubledRecord)),
    ] {
        let mut facts = healthy(Topic::Orders);
        set_log(&mut facts, West, 0, log);
        set_log(&mut facts, East, 0, &[0, 1, 2, 0]);
        facts
            .notes
            .insert(format!("may have left unanswered batches. If one reaches {warned_at} after the move"));
        let failure = crate::check::records::doubled(&facts, &log_id(East, Topic::Orders), &[].into());
        assert_eq!(failure.map(|failure| failure.symptom), expected, "{warned_at} {log:?}");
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
fn a_shorter_retention_is_excused_only_for_the_named_topic_after_a_refusal() {
    let mut facts = healthy(Topic::Orders);
    facts.note_report(
        FLOW,
        ["west may delete records sooner than east; compare the configs of east.orders".to_owned()],
    );
    assert_eq!(facts.with_shorter_retention(Topic::Orders), [].into());
    facts.circumstances.insert(Circumstance::Refusal);
    assert_eq!(facts.with_shorter_retention(Topic::Orders), [West].into());
    assert_eq!(facts.with_shorter_retention(Topic::Returns), [].into());
}

#[test]
fn an_older_value_may_return_only_from_a_rebuilt_cluster_to_which_clients_have_failed_over() {
    for (has_third_cluster, has_failed_over) in [(true, true), (true, false), (false, true)] {
        let mut facts = Facts::new(&healthy(Topic::Prices).setup);
        facts.records = healthy(Topic::Prices).records;
        (facts.records[2].log, facts.records[2].stay) = (log_id(West, Topic::Prices), 1);
        set_log(&mut facts, East, 0, &[1]);
        set_log(&mut facts, West, 0, &[2, 1]);
        set_log(&mut facts, Site::North, 0, if has_third_cluster { &[1] } else { &[] });
        facts.failovers_to_rebuilt.extend(has_failed_over.then_some(FLOW.reversed()));
        assert_eq!(
            symptoms(&facts).contains(&Symptom::OldValueWins),
            !(has_third_cluster && has_failed_over)
        );
    }
}

#[test]
fn a_topic_that_was_added_to_a_held_flow_may_wait_only_while_that_flow_rests() {
    let mut facts = copied(Topic::Orders, &[0]);
    facts.topic(Topic::Orders).awaited_by.insert(FLOW);
    assert!(!symptoms(&facts).contains(&Symptom::MissingRecord));
    show_flow(&mut facts, "running", None);
    assert!(symptoms(&facts).contains(&Symptom::MissingRecord));
}

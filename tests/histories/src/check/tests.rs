//! Each test plants one wrong result in the facts of a healthy copy, and expects its symptom and no other.

use std::time::Duration;

use serde_json::json;
use strait_client::Acl;

use super::*;
use crate::history::Site::{East, West};
use crate::history::{
    Authorizer, CatchUp, Flow, Group, Move, Naming, Offsets, Operation, Pair, Setup, Site, Topic, User,
};

const FLOW: Pair = Pair { source: East, target: West };
const ALL: &[RecordId] = &[0, 1, 2];

fn log_id(site: Site, topic: Topic) -> LogId {
    LogId { site, name: topic.to_string(), partition: 0 }
}

fn set_log(facts: &mut Facts, site: Site, first_offset: i64, records: &[RecordId]) {
    let entries =
        (first_offset..).zip(records).map(|(offset, id)| Entry { offset, record: Some(*id) }).collect();
    let id = log_id(site, facts.records[0].topic);
    facts.set_logs(site, [(id, Log { entries, ..Log::default() })].into());
}

/// Three acknowledged records with the same key, which are at both clusters.
fn healthy(topic: Topic) -> Facts {
    let flows = vec![Flow { naming: Naming::Identity, ..Flow::with_defaults(FLOW) }];
    let (authorizer, missing_calls) = (Authorizer::Standard, None);
    let mut facts = Facts::new(&Setup {
        certificates: None,
        registries: [].into(),
        flows,
        daemons: 1,
        are_workers: false,
        worker_sites: Vec::new(),
        authorizer,
        has_acl_for_all: false,
        has_prefixed_acl: false,
        missing_calls,
        allows_flush: true,
        catch_up: CatchUp::Never,
    });
    facts.note_created(topic, Duration::ZERO);
    for &id in ALL {
        facts.records.push(Written::new(topic, log_id(East, topic), 0, Duration::ZERO));
        facts.decide(id, id as i64, Fate::Acknowledged);
    }
    set_log(&mut facts, East, 0, ALL);
    set_log(&mut facts, West, 0, ALL);
    facts
}

/// The target has only ever had these records.
fn copied(topic: Topic, records: &[RecordId]) -> Facts {
    let whole = healthy(topic);
    let mut facts = Facts::new(&whole.setup);
    facts.records = whole.records;
    set_log(&mut facts, East, 0, ALL);
    set_log(&mut facts, West, 0, records);
    facts
}

fn symptoms(facts: &Facts) -> Vec<Symptom> {
    check_always(facts).into_iter().chain(check_copies(facts)).map(|failure| failure.symptom).collect()
}

fn name_as_lost(facts: &mut Facts, offset: i64) {
    let log = log_id(East, facts.records[0].topic);
    facts.named.insert(Named {
        flow: FLOW,
        log,
        first_offset: offset,
        last_offset: offset,
        reason: Some("retention_gap".to_owned()),
    });
}

fn move_clients(facts: &mut Facts, topic: Topic) {
    facts.moved.insert(FLOW);
    (facts.topic(topic).producers_at, facts.topic(topic).consumers_at) = (West, West);
}

fn allow_writes(facts: &mut Facts, site: Site, permission: i8) {
    facts.acls.entry(site).or_default().push(Acl {
        resource_type: acl::TOPIC,
        resource_name: "orders".to_owned(),
        pattern_type: acl::LITERAL,
        principal: "User:app".to_owned(),
        host: "*".to_owned(),
        operation: acl::WRITE,
        permission,
    });
}

fn show_flow(facts: &mut Facts, state: &str, last_error: Option<&str>) {
    let flow = json!({ "source": "east", "target": "west", "state": state, "last_error": last_error, "partition_count": 1, "repeated_records_total": 0 });
    facts.status.flows = vec![(0, serde_json::from_value(flow).expect("a status"))];
}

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
fn other_offsets_are_a_failure_only_if_they_should_be_equal_and_are_not_reported() {
    let mut facts = healthy(Topic::Orders);
    set_log(&mut facts, West, 1, ALL);
    assert_eq!(symptoms(&facts), []);
    facts.setup.flows[0].offsets = Offsets::Same;
    assert_eq!(symptoms(&facts), [Symptom::UnreportedShift]);
    let shown = json!({ "topic": "orders", "partition": 0, "state": "running", "detail": "", "same_offsets": { "shifted": [{}] } });
    facts.status.partitions.push((FLOW, serde_json::from_value(shown).expect("a status")));
    assert_eq!(symptoms(&facts), []);
}

#[test]
fn a_group_that_has_moved_continues_at_its_first_unread_record() {
    for (committed, expected) in
        [(Some(1), None), (Some(2), Some(Symptom::GroupSkipped)), (None, Some(Symptom::GroupLostOffset))]
    {
        let mut facts = healthy(Topic::Orders);
        let reader = facts.readers.entry((Group::Billing, Topic::Orders)).or_default();
        (reader.read, reader.committed) = ([0].into(), Some((Duration::ZERO, East)));
        move_clients(&mut facts, Topic::Orders);
        facts
            .committed
            .extend(committed.map(|offset| ((Group::Billing, log_id(West, Topic::Orders)), offset)));
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "at {committed:?}");
    }
}

#[test]
fn a_move_opens_the_new_side_and_closes_the_old_one() {
    let mut facts = healthy(Topic::Orders);
    facts.set_right(Topic::Orders, User::App, &[acl::WRITE], Duration::ZERO);
    allow_writes(&mut facts, East, acl::ALLOW);
    assert_eq!(symptoms(&facts), []);
    move_clients(&mut facts, Topic::Orders);
    assert_eq!(symptoms(&facts), [Symptom::PermissionsChanged]);
    allow_writes(&mut facts, West, acl::ALLOW);
    assert_eq!(symptoms(&facts), [Symptom::TwoSidesOpen]);
    allow_writes(&mut facts, East, acl::DENY);
    assert_eq!(symptoms(&facts), []);
}

#[test]
fn the_status_is_clean_if_the_copy_is_whole_and_only_then() {
    let mut facts = healthy(Topic::Orders);
    show_flow(&mut facts, "running", Some("an old error"));
    assert_eq!(symptoms(&facts), [Symptom::FalseAlarm]);
    show_flow(&mut facts, "paused", None);
    assert_eq!(symptoms(&facts), [Symptom::Stuck]);
    let mut facts = copied(Topic::Orders, &[0, 1]);
    let silence =
        |facts: &Facts| check_protection(facts, 2).map_err(|failure| failure.map(|failure| failure.symptom));
    show_flow(&mut facts, "running", None);
    assert_eq!(silence(&facts), Err(Some(Symptom::UnprotectedInSilence)));
    show_flow(&mut facts, "unreachable", None);
    assert_eq!(silence(&facts), Err(None));
}

#[test]
fn one_topic_in_trouble_does_not_delay_another() {
    let mut facts = copied(Topic::Orders, &[0]);
    facts.now = Duration::from_secs(61);
    facts.calm_elsewhere.note(true, Duration::ZERO);
    facts.troubled_topics = [Topic::Prices].into();
    assert_eq!(symptoms(&facts), [Symptom::HeldUp, Symptom::MissingRecord]);
    facts.troubled_topics = [Topic::Orders].into();
    assert_eq!(symptoms(&facts), [Symptom::MissingRecord]);
}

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
fn a_verification_agrees_with_the_logs() {
    let judge = |records, differences| {
        let done = json!({ "id": "1", "state": "done", "is_complete": true, "differences": differences, "differences_by_kind": {} });
        let verification = serde_json::from_value(done).expect("a verification");
        check_verification(&copied(Topic::Orders, records), FLOW, &verification)
            .map(|failure| failure.symptom)
    };
    assert_eq!([judge(ALL, 0), judge(&[0, 2], 1)], [None, None]);
    assert_eq!(
        [judge(&[0, 2], 0), judge(ALL, 1)],
        [Some(Symptom::VerificationMissed), Some(Symptom::VerificationFalseAlarm)]
    );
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
fn a_short_jump_is_excused_only_for_an_unseen_burst_in_a_partition_that_a_report_names() {
    for (named, was_measurable, is_excused) in
        [("orders-0", false, true), ("orders-1", false, false), ("orders-0", true, false)]
    {
        let mut facts = healthy(Topic::Orders);
        facts.setup.flows[0].offsets = Offsets::Same;
        facts.records[2].was_measurable = was_measurable;
        facts.records.push(Written::new(Topic::Orders, log_id(West, Topic::Orders), 1, Duration::ZERO));
        facts.decide(3, 2, Fate::Acknowledged);
        facts.notes.insert(format!("{}: {named} (1)", offsets::SHORT_JUMP));
        assert_eq!(offsets::check(&facts).is_empty(), is_excused, "{named} {was_measurable}");
    }
}

#[test]
fn a_lost_offset_is_excused_only_by_a_late_commit_of_the_same_group() {
    for (group, expected) in [(Group::Billing, None), (Group::Search, Some(Symptom::GroupLostOffset))] {
        let mut facts = healthy(Topic::Orders);
        let reader = facts.readers.entry((Group::Billing, Topic::Orders)).or_default();
        (reader.read, reader.committed) = ([0].into(), Some((Duration::ZERO, East)));
        move_clients(&mut facts, Topic::Orders);
        facts.notes.insert(format!("group {group} committed at east after its offsets were moved"));
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{group}");
    }
}

#[test]
fn the_model_of_health_agrees_with_the_clients_and_the_logs() {
    let shown = |verdict, producers_at, problems| {
        let set = json!({ "source": "east", "target": "west", "verdict": verdict, "producers_at": producers_at, "problems": problems });
        vec![vec![serde_json::from_value(set).expect("a set of topics")]]
    };
    for (health, expected) in [
        (shown("protected", "east", json!([])), None),
        (shown("protected", "west", json!([])), Some(Symptom::WrongHealth)),
        (shown("unknown", "east", json!([])), Some(Symptom::WrongHealth)),
        (vec![Vec::new()], Some(Symptom::WrongHealth)),
        (
            shown("unprotected", "east", json!([{ "code": "no_copy", "message": "" }])),
            Some(Symptom::FalseAlarm),
        ),
    ] {
        let mut facts = healthy(Topic::Orders);
        facts.status.health = health;
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{:?}", facts.status.health);
    }
    let mut facts = copied(Topic::Orders, &[0, 1]);
    show_flow(&mut facts, "unreachable", None);
    facts.status.health = shown("protected", "east", json!([]));
    assert_eq!(
        check_protection(&facts, 2).err().flatten().map(|failure| failure.symptom),
        Some(Symptom::UnprotectedInSilence)
    );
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
fn a_flow_runs_at_the_site_of_its_target_if_a_worker_is_there() {
    for (sites, state, is_wrong) in [
        ([East, West], "running", true),
        ([East, West], "standby", false),
        ([West, East], "running", false),
        ([East, East], "running", false),
    ] {
        let mut facts = healthy(Topic::Orders);
        facts.setup.worker_sites = sites.into();
        show_flow(&mut facts, state, None);
        assert_eq!(symptoms(&facts).contains(&Symptom::WrongSite), is_wrong, "{sites:?}, {state}");
    }
}

#[test]
fn an_early_start_is_excused_only_for_a_group_that_the_move_could_not_know() {
    let at = |seconds| std::time::SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
    for (known_since, last_read, is_excused) in [(9, None, false), (9, Some(10), false), (11, Some(10), true)]
    {
        let mut facts = healthy(Topic::Orders);
        facts.early_starts.push((Some(at(known_since)), Failure::new(Symptom::GroupSentEarly, "")));
        last_read.into_iter().for_each(|seconds| facts.excuse_unknown_groups(at(seconds)));
        assert_eq!(symptoms(&facts), Vec::from_iter((!is_excused).then_some(Symptom::GroupSentEarly)));
    }
}

#[test]
fn a_flow_names_the_cluster_at_which_the_clients_of_a_topic_work() {
    for (cluster, groups_cluster, expected) in [
        (json!("east"), "east", None),
        (json!("north"), "north", Some(Symptom::WrongHealth)),
        (json!("east"), "north", Some(Symptom::WrongHealth)),
        (json!(null), "east", Some(Symptom::WrongHealth)),
    ] {
        let active = json!({ "cluster": cluster, "groups_side": "source", "groups_cluster": groups_cluster });
        let mut facts = healthy(Topic::Orders);
        facts.status.active_topics =
            vec![(FLOW, Topic::Orders, serde_json::from_value(active).expect("a side"))];
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{cluster} and {groups_cluster}");
    }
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
fn only_a_report_that_names_the_partition_excuses_its_repeats() {
    let mut facts = copied(Topic::Orders, &[0, 1, 1, 2]);
    let report = |partition| format!("written to west before the refill began: orders-{partition} (1)");
    facts.notes.insert(report(1));
    assert_eq!(symptoms(&facts), [Symptom::DoubledRecord]);
    facts.notes.insert(report(0));
    assert_eq!(symptoms(&facts), []);
}

#[test]
fn a_warning_stays_due_for_stray_records_that_were_there_long_enough() {
    for (lost_after_seconds, is_due) in [(3, false), (4, true)] {
        let mut facts = healthy(Topic::Orders);
        facts.records[2].is_optional = true;
        facts.strayed.insert(FLOW);
        facts.now = Duration::from_secs(lost_after_seconds);
        facts.forget_unseen_strays(East, None);
        assert_eq!(facts.strayed.contains(&FLOW), is_due, "{lost_after_seconds}");
    }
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
fn a_way_back_without_equal_offsets_excuses_a_shift_only_while_the_topic_is_away() {
    let mut facts = healthy(Topic::Orders);
    set_log(&mut facts, West, 1, ALL);
    facts.setup.flows[0].offsets = Offsets::Same;
    facts.without_equal_offsets.insert(FLOW.reversed());
    assert_eq!(symptoms(&facts), [Symptom::UnreportedShift]);
    facts.topic(Topic::Orders).producers_at = West;
    assert!(offsets::check(&facts).is_empty());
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
fn a_hidden_topic_is_excused_only_if_the_destination_has_no_copy_of_it() {
    let mut facts = copied(Topic::Orders, &[0]);
    facts.excuse_unseen_topic(Topic::Orders, West);
    assert_eq!(symptoms(&facts), [Symptom::MissingRecord]);
    facts.set_logs(West, [].into());
    facts.excuse_unseen_topic(Topic::Orders, West);
    assert_eq!(symptoms(&facts), []);
}

#[test]
fn a_count_may_leave_out_a_hidden_topic_only_if_it_was_never_copied() {
    for (has_copy, hidden, is_wrong) in
        [(false, &[Topic::Orders][..], false), (true, &[Topic::Orders], true), (false, &[], true)]
    {
        let mut facts = copied(Topic::Orders, &[]);
        facts.logs.retain(|log, _| has_copy || log.site == East);
        move_clients(&mut facts, Topic::Orders);
        let before =
            BeforeMove::new(&facts, Move::plain(Operation::Reverse, FLOW)).without_unseen(&facts, hidden);
        let operation =
            json!({ "flow": "east--west", "kind": "reverse", "state": "done", "options": {}, "steps": [] });
        let report = json!({ "result": "passed", "operation": operation, "findings": { "unsent": [] } });
        let failures = before.check_report(&facts, &serde_json::from_value(report).expect("a report"));
        assert_eq!(!failures.is_empty(), is_wrong, "{has_copy} {hidden:?}");
    }
}

#[test]
fn another_writer_is_rightly_named_only_if_it_exists_and_its_topic_is_not_copied_back() {
    for (written_at, is_removed, is_false) in [(West, true, false), (West, false, true), (East, true, true)] {
        let mut facts = healthy(Topic::Orders);
        facts.records[2].log.site = written_at;
        facts.refused_paths.extend(is_removed.then(|| (FLOW.reversed(), "orders".to_owned())));
        show_flow(&mut facts, "running", None);
        let check = json!({ "check": "other_writers", "level": "failure", "found": "producer id 1 wrote to orders-0" });
        facts.status.readiness =
            vec![(0, FLOW, serde_json::from_value(json!({ "checks": [check] })).expect("readiness"))];
        assert_eq!(symptoms(&facts).contains(&Symptom::FalseAlarm), is_false, "{written_at} {is_removed}");
    }
}

#[test]
fn only_a_deleted_record_that_has_come_back_may_lie_behind_the_reported_end() {
    for (is_deleted, is_two_way, is_wrong) in [(true, true, false), (true, false, true), (false, true, true)]
    {
        let mut facts = healthy(Topic::Orders);
        facts.circumstances.insert(Circumstance::DeletedTopic);
        facts.circumstances.extend(is_two_way.then_some(Circumstance::TwoWay));
        facts.each_record(None, |record| record.is_optional = is_deleted);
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
fn a_right_may_be_lacking_only_if_its_grant_was_invisible_and_a_report_says_so() {
    for (is_invisible, is_reported, expected) in [
        (true, true, None),
        (true, false, Some(Symptom::PermissionsChanged)),
        (false, true, Some(Symptom::PermissionsChanged)),
    ] {
        let mut facts = healthy(Topic::Orders);
        facts.set_right(Topic::Orders, User::App, &[acl::WRITE], Duration::ZERO);
        facts.topic(Topic::Orders).rights.values_mut().for_each(|right| right.is_invisible = is_invisible);
        facts.notes.extend(is_reported.then(|| "permissions at west that were revoked at east".to_owned()));
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{is_invisible}, {is_reported}");
    }
}

#[test]
fn only_a_record_that_outlasts_a_failover_explains_a_split_brain() {
    for (has_failed_over, is_late, is_explained) in
        [(true, true, true), (false, true, false), (true, false, false)]
    {
        let mut facts = healthy(Topic::Orders);
        move_clients(&mut facts, Topic::Orders);
        facts.stay += 1;
        facts.circumstances.extend(has_failed_over.then_some(Circumstance::Failover));
        facts.records[2].offset.take_if(|_| is_late);
        facts.decide(2, 2, Fate::Acknowledged);
        assert_eq!(facts.late_writes_at.contains(&East), is_explained, "{has_failed_over}, {is_late}");
    }
}

#[test]
fn a_move_closes_a_ring_only_beside_a_second_path_with_the_same_names() {
    let direct = Pair { source: East, target: Site::North };
    for (moved, naming, is_ring) in
        [(direct, Naming::Identity, true), (FLOW, Naming::Identity, false), (direct, Naming::Default, false)]
    {
        let mut facts = healthy(Topic::Orders);
        facts.setup.flows.extend([
            Flow { naming: Naming::Identity, ..Flow::with_defaults(direct) },
            Flow { naming, ..Flow::with_defaults(Pair { source: West, ..direct }) },
        ]);
        facts.moved.insert(moved);
        assert_eq!(super::health::has_ring(&facts), is_ring, "{moved}, {naming:?}");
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
fn a_removed_record_counts_as_a_reread_only_if_it_was_ahead_of_the_group() {
    for (has_expired, committed, expected) in [(true, 1, 1), (true, 2, 0), (false, 1, 0)] {
        let mut facts = healthy(Topic::Orders);
        facts.records[1].deleted_at.extend(has_expired.then_some(West));
        facts.readers.entry((Group::Billing, Topic::Orders)).or_default().read = [0, 1].into();
        facts.committed.insert((Group::Billing, log_id(West, Topic::Orders)), committed);
        set_log(&mut facts, West, 2, &[2]);
        let rereads = groups::rereads_before_cleanup(&facts, Group::Billing, Topic::Orders, West);
        assert_eq!(rereads, expected, "at {committed}, with expiry: {has_expired}");
    }
}

#[test]
fn a_group_may_skip_only_the_new_records_below_an_offset_that_a_report_says_was_not_rewound() {
    for (group, is_damaged, kept, is_excused) in [
        ("billing", true, 0, true),
        ("billing", true, 1, false),
        ("search", true, 0, false),
        ("billing", false, 0, false),
    ] {
        let mut facts = healthy(Topic::Orders);
        facts.circumstances.extend(is_damaged.then_some(Circumstance::Damage));
        facts.readers.entry((Group::Billing, Topic::Orders)).or_default();
        facts.committed.insert((Group::Billing, log_id(East, Topic::Orders)), 2);
        set_log(&mut facts, East, 0, &ALL[..kept]);
        facts.excuse_named_groups(&[format!(
            "group {group} has members there, so Strait could not rewind it"
        )]);
        set_log(&mut facts, East, 0, ALL);
        let has_skipped = symptoms(&facts).contains(&Symptom::GroupSkipped);
        assert_eq!(has_skipped, !is_excused, "{group}, {kept} kept, with damage: {is_damaged}");
    }
}

#[test]
fn a_failed_group_is_excused_only_if_its_destination_has_refused_commits() {
    let at = |seconds| std::time::SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
    for (named, refusal, is_excused) in [
        ("billing", (West, None, at(11)), true),
        ("search", (West, None, at(11)), false),
        ("billing", (East, None, at(11)), false),
        ("billing", (West, Some(Topic::Prices), at(11)), false),
        ("billing", (West, None, at(9)), false),
    ] {
        let mut facts = healthy(Topic::Orders);
        let reader = facts.readers.entry((Group::Billing, Topic::Orders)).or_default();
        (reader.read, reader.committed) = ([0].into(), Some((Duration::ZERO, East)));
        move_clients(&mut facts, Topic::Orders);
        let early = check_start_of_read(&facts, Group::Billing, Topic::Orders, true).expect("an early start");
        facts.early_starts.push((None, early));
        facts.refused_commits.push(refusal);
        facts.excuse_refused_group(named, West, at(10));
        let expected =
            if is_excused { &[][..] } else { &[Symptom::GroupLostOffset, Symptom::GroupSentEarly] };
        assert_eq!(symptoms(&facts), expected, "{named}, {refusal:?}");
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
        assert_eq!(groups::stands_before_copy(&facts, West), is_excused, "{starts_at_latest}, {committed}");
    }
}

#[test]
fn a_move_may_miss_only_a_group_that_appears_after_its_last_look() {
    let at = |seconds| std::time::SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
    for (known_since, expected) in [(9, Some(Symptom::GroupLostOffset)), (11, None)] {
        let mut facts = healthy(Topic::Orders);
        let reader = facts.readers.entry((Group::Search, Topic::Orders)).or_default();
        (reader.read, reader.committed) = ([0].into(), Some((Duration::ZERO, East)));
        reader.known_since = Some(at(known_since));
        move_clients(&mut facts, Topic::Orders);
        facts.forget_unseen_offsets(at(10));
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{known_since}");
    }
}

#[test]
fn only_a_flow_that_has_given_up_equal_offsets_may_lead_to_a_reused_one() {
    for (given_up, is_excused) in [(FLOW, true), (FLOW.reversed(), false)] {
        let mut facts = healthy(Topic::Orders);
        facts.setup.flows[0].offsets = Offsets::Same;
        facts.records.push(Written::new(Topic::Orders, log_id(West, Topic::Orders), 1, Duration::ZERO));
        facts.decide(3, 2, Fate::Acknowledged);
        facts.without_equal_offsets.insert(given_up);
        assert_eq!(offsets::check(&facts).is_empty(), is_excused, "{given_up}");
    }
}

#[test]
fn only_a_ring_excuses_a_group_that_a_report_names_as_not_moved() {
    for (is_ring, named, is_excused) in
        [(true, "billing", true), (true, "search", false), (false, "billing", false)]
    {
        let mut facts = healthy(Topic::Orders);
        let closing = Flow {
            naming: Naming::Identity,
            ..Flow::with_defaults(Pair { source: Site::North, target: East })
        };
        facts.setup.flows.extend(is_ring.then_some(closing));
        let reader = facts.readers.entry((Group::Billing, Topic::Orders)).or_default();
        (reader.read, reader.committed) = ([0].into(), Some((Duration::ZERO, East)));
        move_clients(&mut facts, Topic::Orders);
        facts.notes.insert(format!("group {named} was not moved to west: its offsets cannot be translated"));
        let failure = check_start_of_read(&facts, Group::Billing, Topic::Orders, false);
        assert_eq!(failure.is_none(), is_excused, "{is_ring}, {named}");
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
        let failure = records::doubled(&facts, &log_id(Site::North, Topic::Orders), &[].into());
        assert_eq!(failure.is_none(), is_rebuilt && has_expired, "{is_rebuilt}, {has_expired}");
    }
}

#[test]
fn a_flow_is_rightly_empty_only_if_each_of_its_topics_was_a_second_path() {
    for (flow, name, is_empty) in
        [(FLOW, "orders", true), (FLOW, "events", false), (FLOW.reversed(), "orders", false)]
    {
        let mut facts = healthy(Topic::Orders);
        facts.refused_paths.insert((flow, name.to_owned()));
        assert_eq!(super::health::has_only_second_paths(&facts, FLOW), is_empty, "{flow}, {name}");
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
fn a_group_may_pass_an_older_value_only_if_the_cleaner_has_removed_its_original() {
    for (topic, at_east, is_excused) in
        [(Topic::Prices, &[1, 2][..], true), (Topic::Prices, ALL, false), (Topic::Orders, &[1, 2], false)]
    {
        let mut facts = healthy(topic);
        set_log(&mut facts, East, 3 - at_east.len() as i64, at_east);
        facts.readers.entry((Group::Billing, topic)).or_default();
        facts.committed.insert((Group::Billing, log_id(West, topic)), 1);
        move_clients(&mut facts, topic);
        assert_eq!(groups::check(&facts).is_empty(), is_excused, "{topic}, {at_east:?}");
    }
}

#[test]
fn a_rehearsal_may_find_the_flow_not_ready_only_around_an_outage() {
    for (rehearsed_at, is_excused) in [(5, true), (25, true), (40, false)] {
        let mut facts = healthy(Topic::Orders);
        facts.now = Duration::from_secs(90);
        facts.calm.note(true, Duration::from_secs(45));
        facts.reachable.note(true, Duration::from_secs(10));
        facts.rehearsed_at = Some(Duration::from_secs(rehearsed_at));
        show_flow(&mut facts, "running", None);
        let failure = BeforeMove::new(&facts, Move::plain(Operation::Promote, FLOW)).check_refusal(
            "east--west is not ready: drill: the last drill did not pass: readiness: partitions",
        );
        assert_eq!(failure.is_none(), is_excused, "{rehearsed_at}");
    }
}

#[test]
fn only_a_second_copy_that_an_operator_has_asked_for_is_no_reread_of_the_move() {
    for (may_repeat, log, expected) in [(true, [0, 1, 0], 1), (false, [0, 1, 0], 0), (true, [1, 2, 0], 0)] {
        let mut facts = healthy(Topic::Orders);
        facts.records[0].may_repeat = may_repeat;
        facts.readers.entry((Group::Billing, Topic::Orders)).or_default().read = [0, 1].into();
        facts.committed.insert((Group::Billing, log_id(West, Topic::Orders)), 2);
        set_log(&mut facts, West, 0, &log);
        assert_eq!(
            groups::requested_repeats(&facts, Group::Billing, Topic::Orders, West),
            expected,
            "{log:?}"
        );
    }
}

#[test]
fn a_failover_may_lose_a_commit_only_if_no_flow_had_the_time_to_sync_it() {
    for (is_syncing, expected) in [(true, Some(Symptom::GroupLostOffset)), (false, None)] {
        let mut facts = healthy(Topic::Orders);
        let reader = facts.readers.entry((Group::Billing, Topic::Orders)).or_default();
        (reader.read, reader.committed) = ([0].into(), Some((Duration::ZERO, East)));
        let note = if is_syncing { facts::Calm::note } else { facts::Calm::note_without_sync };
        [0, 60].into_iter().for_each(|at| note(&mut facts.calm, true, Duration::from_secs(at)));
        facts.forget_unsynced_offsets(Topic::Orders);
        move_clients(&mut facts, Topic::Orders);
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{is_syncing}");
    }
}

#[test]
fn a_commit_at_the_cluster_that_clients_have_left_may_be_lost_only_after_a_failover() {
    for (failed_over_from, expected) in [(None, Some(Symptom::GroupLostOffset)), (Some(East), None)] {
        let mut facts = healthy(Topic::Orders);
        facts.readers.entry((Group::Billing, Topic::Orders)).or_default().read = [0].into();
        move_clients(&mut facts, Topic::Orders);
        facts.topic(Topic::Orders).failed_over_from = failed_over_from;
        facts.note_commit((Group::Billing, Topic::Orders), East, Duration::ZERO);
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{failed_over_from:?}");
    }
}

#[test]
fn readiness_may_miss_all_topics_only_if_the_source_has_none() {
    for has_topic in [true, false] {
        let mut facts = healthy(Topic::Orders);
        facts.now = Duration::from_secs(60);
        facts.calm.note(true, Duration::ZERO);
        facts.logs.retain(|log, _| has_topic || log.site != East);
        show_flow(&mut facts, "running", None);
        let failure = BeforeMove::new(&facts, Move::plain(Operation::Promote, FLOW))
            .check_refusal("the flow is not ready: partitions: the flow finds none of its topics at east");
        assert_eq!(failure.is_some(), has_topic);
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
        let failure = records::doubled(&facts, &log_id(East, Topic::Orders), &[].into());
        assert_eq!(failure.map(|failure| failure.symptom), expected, "{warned_at} {log:?}");
    }
}

#[test]
fn a_right_may_outlast_a_stay_only_where_a_failover_has_left_its_uncopied_topic_behind() {
    let changed = Some(Symptom::PermissionsChanged);
    for (copied_at, revoked_at, expected) in
        [(None, West, None), (None, East, changed), (Some(Duration::ZERO), West, changed)]
    {
        let mut facts = healthy(Topic::Orders);
        facts.topic(Topic::Orders).copied_at = copied_at;
        facts.set_right(Topic::Orders, User::App, &[acl::WRITE], Duration::ZERO);
        allow_writes(&mut facts, East, acl::ALLOW);
        facts.forget_unsynced(Topic::Orders, East);
        facts.topic(Topic::Orders).producers_at = revoked_at;
        facts.set_right(Topic::Orders, User::App, &[], Duration::ZERO);
        facts.topic(Topic::Orders).producers_at = East;
        assert_eq!(symptoms(&facts), Vec::from_iter(expected), "{copied_at:?} {revoked_at}");
    }
}

#[test]
fn an_arriving_group_may_miss_only_the_lost_records_that_a_report_says_are_not_restored() {
    for (source, site, expected) in [(East, East, &[2][..]), (West, East, &[]), (West, West, &[])] {
        let mut facts = healthy(Topic::Orders);
        facts.each_record(None, |record| record.destroyed_at.extend([East, West]));
        set_log(&mut facts, East, 0, &[0, 1]);
        facts.readers.entry((Group::Billing, Topic::Orders)).or_default();
        let flow = Pair { source, target: if source == East { West } else { East } };
        facts.note_report(flow, ["Strait does not restore lost records between clusters".to_owned()]);
        facts.excuse_unrestored(Topic::Orders, site);
        let may_miss = &facts.readers[&(Group::Billing, Topic::Orders)].may_miss;
        assert_eq!(Vec::from_iter(may_miss.iter().copied()), expected, "{source} {site}");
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

#[test]
fn a_count_may_leave_out_a_topic_only_if_it_has_left_the_flow_and_the_report_says_so() {
    for (is_deselected, named, is_wrong) in
        [(true, "orders", false), (true, "events", true), (false, "orders", true)]
    {
        let mut facts = copied(Topic::Orders, &[0]);
        move_clients(&mut facts, Topic::Orders);
        facts.topic(Topic::Orders).is_deselected = is_deselected;
        let before = BeforeMove::new(&facts, Move::plain(Operation::Reverse, FLOW));
        let operation =
            json!({ "flow": "east--west", "kind": "reverse", "state": "done", "options": {}, "steps": [] });
        let notes = [format!("Strait has not counted the unsent records of remote topics: {named}")];
        let findings = json!({ "unsent": [], "gaps": notes });
        let report = json!({ "result": "incomplete", "operation": operation, "findings": findings });
        let failures = before.check_report(&facts, &serde_json::from_value(report).expect("a report"));
        assert_eq!(
            failures.iter().any(|one| one.symptom == Symptom::WrongUnsentCount),
            is_wrong,
            "{is_deselected} {named}"
        );
    }
}

#[test]
fn a_deleted_topic_excuses_only_a_group_whose_next_record_the_target_lacks() {
    for (deleted, committed, is_excused) in
        [(Topic::Orders, 0, true), (Topic::Orders, 1, false), (Topic::Events, 0, false)]
    {
        let mut facts = copied(Topic::Orders, &[1, 2]);
        facts.forget_topic(deleted, Duration::ZERO);
        facts.each_record(None, |record| record.is_optional = true);
        facts.committed.insert((Group::Billing, log_id(East, Topic::Orders)), committed);
        assert_eq!(health::lacks_translation(&facts, FLOW), is_excused, "{deleted}, {committed}");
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
fn a_group_becomes_unknown_again_only_if_its_last_commit_has_expired() {
    for (committed_at, is_known) in [(9, false), (11, true)] {
        let mut facts = healthy(Topic::Orders);
        let reader = facts.readers.entry((Group::Search, Topic::Orders)).or_default();
        reader.committed = Some((Duration::from_secs(committed_at), East));
        reader.known_since = Some(std::time::SystemTime::UNIX_EPOCH);
        facts.expire_offsets(Duration::from_secs(10));
        assert_eq!(facts.readers[&(Group::Search, Topic::Orders)].known_since.is_some(), is_known);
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

#[test]
fn a_synced_offset_is_orphaned_only_if_its_group_has_not_committed_since_a_deletion() {
    for (was_deleted, has_committed) in [(true, false), (true, true), (false, false)] {
        let (mut facts, reader) = (healthy(Topic::Orders), (Group::Billing, Topic::Orders));
        facts.topic(Topic::Orders).was_deleted = was_deleted;
        facts.readers.entry(reader).or_default().committed = has_committed.then_some((Duration::ZERO, East));
        facts.committed.insert((Group::Billing, log_id(West, Topic::Orders)), 2);
        facts.excuse_orphaned_offsets(Topic::Orders, West);
        assert_eq!(facts.readers[&reader].may_skip, was_deleted && !has_committed);
    }
}

//! What the status, readiness and verifications say.

use super::*;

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
fn a_warning_stays_due_for_stray_records_that_were_there_long_enough() {
    for (lost_after_seconds, is_due) in [(3, false), (4, true)] {
        let mut facts = healthy(Topic::Orders);
        facts.excuse(Excuse::UnstoppableWriter, 2);
        facts.strayed.insert(FLOW);
        facts.now = Duration::from_secs(lost_after_seconds);
        facts.forget_unseen_strays(East, None);
        assert_eq!(facts.strayed.contains(&FLOW), is_due, "{lost_after_seconds}");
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
        assert_eq!(crate::check::health::has_ring(&facts), is_ring, "{moved}, {naming:?}");
    }
}

#[test]
fn a_flow_is_rightly_empty_only_if_each_of_its_topics_was_a_second_path() {
    for (flow, name, is_empty) in
        [(FLOW, "orders", true), (FLOW, "events", false), (FLOW.reversed(), "orders", false)]
    {
        let mut facts = healthy(Topic::Orders);
        facts.refused_paths.insert((flow, name.to_owned()));
        assert_eq!(crate::check::health::has_only_second_paths(&facts, FLOW), is_empty, "{flow}, {name}");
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

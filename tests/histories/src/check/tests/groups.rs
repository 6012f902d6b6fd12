//! Groups that skip records, read them again, or lose their offsets.

use super::*;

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
fn a_removed_record_counts_as_a_reread_only_if_it_was_ahead_of_the_group() {
    for (has_expired, committed, expected) in [(true, 1, 1), (true, 2, 0), (false, 1, 0)] {
        let mut facts = healthy(Topic::Orders);
        facts.records[1].deleted_at.extend(has_expired.then_some(West));
        facts.readers.entry((Group::Billing, Topic::Orders)).or_default().read = [0, 1].into();
        facts.committed.insert((Group::Billing, log_id(West, Topic::Orders)), committed);
        set_log(&mut facts, West, 2, &[2]);
        let rereads =
            crate::check::groups::rereads_before_cleanup(&facts, Group::Billing, Topic::Orders, West);
        assert_eq!(rereads, expected, "at {committed}, with expiry: {has_expired}");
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
        facts.note_refused_group(named, West, at(10));
        let expected =
            if is_excused { &[][..] } else { &[Symptom::GroupLostOffset, Symptom::GroupSentEarly] };
        assert_eq!(symptoms(&facts), expected, "{named}, {refusal:?}");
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
fn a_group_may_pass_an_older_value_only_if_the_cleaner_has_removed_its_original() {
    for (topic, at_east, is_excused) in
        [(Topic::Prices, &[1, 2][..], true), (Topic::Prices, ALL, false), (Topic::Orders, &[1, 2], false)]
    {
        let mut facts = healthy(topic);
        set_log(&mut facts, East, 3 - at_east.len() as i64, at_east);
        facts.readers.entry((Group::Billing, topic)).or_default();
        facts.committed.insert((Group::Billing, log_id(West, topic)), 1);
        move_clients(&mut facts, topic);
        assert_eq!(crate::check::groups::check(&facts).is_empty(), is_excused, "{topic}, {at_east:?}");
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
            crate::check::groups::requested_repeats(&facts, Group::Billing, Topic::Orders, West),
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
fn a_deleted_topic_excuses_only_a_group_whose_next_record_the_target_lacks() {
    for (deleted, committed, is_excused) in
        [(Topic::Orders, 0, true), (Topic::Orders, 1, false), (Topic::Events, 0, false)]
    {
        let mut facts = copied(Topic::Orders, &[1, 2]);
        facts.delete_topic(deleted, Duration::ZERO);
        facts.committed.insert((Group::Billing, log_id(East, Topic::Orders)), committed);
        assert_eq!(
            crate::check::health::lacks_translation(&facts, FLOW),
            is_excused,
            "{deleted}, {committed}"
        );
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
fn an_offset_that_was_deleted_must_not_return_with_a_move() {
    use crate::check::groups::{deleted_offsets, returned_offset};
    for (is_deleted, stays, has_returned) in [(true, true, true), (true, false, false), (false, true, false)]
    {
        let mut facts = healthy(Topic::Orders);
        let offset_at = |site| ((Group::Billing, log_id(site, Topic::Orders)), 1);
        facts.committed.extend([offset_at(West)].into_iter().chain((!is_deleted).then(|| offset_at(East))));
        let deleted = deleted_offsets(&facts, West);
        move_clients(&mut facts, Topic::Orders);
        facts.committed.retain(|_, _| stays);
        assert_eq!(returned_offset(&facts, &deleted).is_some(), has_returned, "{is_deleted}, {stays}");
    }
}

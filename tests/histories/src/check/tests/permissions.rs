//! The permissions on both sides of a move.

use super::*;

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
fn a_copy_needs_an_acl_at_a_cluster_that_is_open_by_default() {
    let mut facts = healthy(Topic::Orders);
    facts.setup.authorizer = crate::history::Authorizer::OpenByDefault;
    assert_eq!(symptoms(&facts), [Symptom::CopyIsOpen]);
    allow_writes(&mut facts, West, acl::DENY);
    assert_eq!(symptoms(&facts), []);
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

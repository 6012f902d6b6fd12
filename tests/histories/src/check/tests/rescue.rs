//! Records that a recopy or a restore destroys.

use super::*;

#[test]
fn a_deleted_copy_is_at_the_source_or_saved() {
    let cases = &[
        ("a recopy that saves the rest", false, &[0][..], &[1, 2][..], false),
        ("a recopy that misses one", false, &[0], &[2], true),
        ("a whole restore", true, ALL, &[], false),
        ("a restore that only saves one", true, &[0, 1], &[2], true),
    ];
    for (case, is_restore, at_source, saved, is_wrong) in cases {
        let mut facts = healthy(Topic::Orders);
        facts.delete_topic(Topic::Orders, Duration::ZERO);
        let copy = log_id(West, Topic::Orders);
        let [at_source, saved] = [at_source, saved].map(|ids| ids.iter().copied().collect());
        let (deleted, ever_at_source) =
            ([(copy.clone(), facts.logs[&copy].clone())].into(), facts.ever_at_site(East));
        let rescued = Rescued { deleted, at_source, ever_at_source, saved };
        let found = check_rescue(&facts, &rescued, *is_restore).map(|failure| failure.symptom);
        assert_eq!(found, is_wrong.then_some(Symptom::RepairDestroyedRecord), "{case}");
    }
}

#[test]
fn a_restore_changes_no_more_offsets_than_it_says() {
    for (shift, renumbered, is_wrong) in [(0, 0, false), (1, 0, true), (1, 2, true), (1, 3, false)] {
        let (facts, id) = (healthy(Topic::Orders), log_id(East, Topic::Orders));
        let mut log = facts.logs[&id].clone();
        log.entries.iter_mut().for_each(|entry| entry.offset += shift);
        let found =
            check_restored_offsets(&facts, &[(id, log)].into(), renumbered).map(|failure| failure.symptom);
        assert_eq!(found, is_wrong.then_some(Symptom::RestoreChangedOffset), "{shift}, {renumbered}");
    }
}

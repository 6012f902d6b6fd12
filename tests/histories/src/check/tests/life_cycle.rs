//! What a conversion or a retirement must not leave behind.

use std::collections::BTreeSet;

use super::*;

#[test]
fn a_conversion_leaves_no_copy_under_an_earlier_name() {
    let mut facts = healthy(Topic::Orders);
    assert_eq!(check_conversion(&facts, FLOW), None);
    facts
        .logs
        .insert(LogId { name: "east.orders".to_owned(), ..log_id(West, Topic::Orders) }, Log::default());
    assert_eq!(
        check_conversion(&facts, FLOW).map(|failure| failure.symptom),
        Some(Symptom::EarlierCopyRemains)
    );
}

#[test]
fn a_retirement_removes_only_the_pair_and_its_successor_has_everything() {
    type Plant = fn(&mut Facts, &mut Retired);
    let cases: [(Plant, &str); 4] = [
        (|_, _| {}, ""),
        (|_, retired| retired.topics.extend(["__strait_canary.to.west".to_owned()]), "east still has"),
        (|facts, _| set_log(facts, East, 0, &[0]), "at east has changed"),
        (|_, retired| retired.successor = Some(Site::North), "north lacks records"),
    ];
    for (plant, expected) in cases {
        let mut facts = healthy(Topic::Orders);
        facts.status.flows.clear();
        let (logs_before, topics) = (facts.logs.clone(), BTreeSet::new());
        let mut retired =
            Retired { cluster: West, active: East, successor: None, logs_before, first_new: 0, topics };
        plant(&mut facts, &mut retired);
        let found = check_retirement(&facts, &retired).map(|failure| failure.detail).unwrap_or_default();
        assert!(found.contains(expected) && found.is_empty() == expected.is_empty(), "{expected}: {found}");
    }
}

//! Equal offsets.

use super::*;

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
fn a_short_jump_is_excused_only_for_an_unseen_burst_in_a_partition_that_a_report_names() {
    for (named, was_measurable, is_excused) in
        [("orders-0", false, true), ("orders-1", false, false), ("orders-0", true, false)]
    {
        let mut facts = healthy(Topic::Orders);
        facts.setup.flows[0].offsets = Offsets::Same;
        facts.records[2].was_measurable = was_measurable;
        facts.records.push(Written::new(Topic::Orders, log_id(West, Topic::Orders), 1, Duration::ZERO));
        facts.decide(3, 2, Fate::Acknowledged);
        facts.notes.insert(format!("{}: {named} (1)", crate::check::excuses::SHORT_JUMP));
        assert_eq!(crate::check::offsets::check(&facts).is_empty(), is_excused, "{named} {was_measurable}");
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
    assert!(crate::check::offsets::check(&facts).is_empty());
}

#[test]
fn only_a_flow_that_has_given_up_equal_offsets_may_lead_to_a_reused_one() {
    for (given_up, is_excused) in [(FLOW, true), (FLOW.reversed(), false)] {
        let mut facts = healthy(Topic::Orders);
        facts.setup.flows[0].offsets = Offsets::Same;
        facts.records.push(Written::new(Topic::Orders, log_id(West, Topic::Orders), 1, Duration::ZERO));
        facts.decide(3, 2, Fate::Acknowledged);
        facts.without_equal_offsets.insert(given_up);
        assert_eq!(crate::check::offsets::check(&facts).is_empty(), is_excused, "{given_up}");
    }
}

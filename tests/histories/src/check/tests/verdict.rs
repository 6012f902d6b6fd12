//! Wrong logs of which Strait says `protected` or `passed`.

use super::*;

/// What the checker finds if the logs stay as they are from one time to another, in seconds.
fn judge(mut facts: Facts, verdict: &str, times: [u64; 2]) -> Option<Symptom> {
    let set = json!({ "source": "east", "target": "west", "verdict": verdict, "producers_at": "east", "problems": [] });
    let is_due = times.map(|seconds| {
        facts.now = Duration::from_secs(seconds);
        note_wrong_logs(&mut facts, true)
    });
    let failure = check_verdict(&facts, &[serde_json::from_value(set).expect("a set of topics")]);
    failure.filter(|_| is_due[1]).map(|failure| failure.symptom)
}

#[test]
fn no_log_stays_wrong_while_strait_says_protected() {
    let cases = &[
        ("a whole copy", ALL, "protected", [0, 999], false),
        ("a hole", &[0, 2], "protected", [0, 30], true),
        ("a hole that is new", &[0, 2], "protected", [0, 29], false),
        ("a hole that Strait knows", &[0, 2], "at_risk", [0, 30], false),
        ("a repeat", &[0, 1, 1, 2], "protected", [0, 30], true),
        ("a lag within the objective", &[0, 1], "protected", [0, 60], false),
        ("a longer lag", &[0, 1], "protected", [80, 110], true),
    ];
    for (case, records, verdict, times, is_wrong) in cases {
        let found = judge(copied(Topic::Orders, records), verdict, *times);
        assert_eq!(found, is_wrong.then_some(Symptom::WronglyProtected), "{case}");
    }
}

#[test]
fn a_loss_rules_out_protected_until_it_is_accepted() {
    for is_open in [true, false] {
        let mut facts = copied(Topic::Orders, &[0, 2]);
        facts.records[1].is_oversized = true;
        let named = list(&mut facts, "refused", (1, 1));
        facts.note_listed(named, 1, is_open);
        assert_eq!(judge(facts, "protected", [0, 30]), is_open.then_some(Symptom::WronglyProtected));
    }
}

#[test]
fn a_planned_move_passes_only_to_a_right_log() {
    for (records, result, is_wrong) in
        [(ALL, "passed", false), (&[0, 2], "passed", true), (&[0, 2], "incomplete", false)]
    {
        let mut facts = copied(Topic::Orders, records);
        let before = BeforeMove::new(&facts, Move::plain(Operation::Promote, FLOW));
        move_clients(&mut facts, Topic::Orders);
        let operation =
            json!({ "flow": "east--west", "kind": "promote", "state": "done", "options": {}, "steps": [] });
        let report = json!({ "result": result, "operation": operation, "findings": {} });
        let failures = before.check_report(&facts, &serde_json::from_value(report).expect("a report"));
        let found = Vec::from_iter(failures.iter().map(|failure| failure.symptom));
        assert_eq!(found, Vec::from_iter(is_wrong.then_some(Symptom::WronglyPassed)), "{records:?} {result}");
    }
}

//! The target refuses what one partition of fifty holds: the others are copied, and the policy decides about the one.

mod scenario;

use strait_cluster_tests::bridge::Bridge;
use strait_cluster_tests::cases::Cases;

use crate::refused::scenario::{KEYLESS, OVERSIZE, Scenario};

#[test]
fn one_refused_partition_holds_up_no_other() {
    let bridge = Bridge::shared();
    let mut cases = Cases::begin();
    for kind in [OVERSIZE, KEYLESS] {
        let name = |policy: &str| format!("{}, {policy}", kind.name);
        cases.run(&name("stop"), || stops(&Scenario::make(&bridge, kind, "stop")));
        cases.run(&name("skip"), || skips(&Scenario::make(&bridge, kind, "skip")));
        cases.run(&name("dead letter"), || sets_aside(&Scenario::make(&bridge, kind, "dead_letter")));
    }
    cases.finish();
}

fn stops(scenario: &Scenario<'_>) {
    // The default.
    let mut strait = scenario.strait("");
    scenario.assert_others_copied(&mut strait);
    scenario.assert_stopped(&mut strait);
    scenario.assert_others_move(&mut strait);
}

fn skips(scenario: &Scenario<'_>) {
    let mut strait = scenario.strait("on_refused = \"skip\"");
    scenario.assert_others_copied(&mut strait);
    scenario.assert_skipped(&mut strait);
}

fn sets_aside(scenario: &Scenario<'_>) {
    let mut strait = scenario.strait("on_refused = \"dead_letter\"");
    scenario.assert_others_copied(&mut strait);
    scenario.assert_skipped(&mut strait);
    scenario.assert_set_aside(&mut strait);
}

//! What happened behind the replicator's back is a named state with exact offsets, or an entry in the ledger: never silence.

mod audit;
mod continued;
pub(crate) mod flow;
mod leaders;
mod outages;
mod recreated;
mod remote_topic;
mod restarts;
mod retention;
mod transaction;
mod truncated;

use strait_cluster_tests::bridge::Bridge;
use strait_cluster_tests::cases::Cases;

#[test]
fn losses_have_names_and_ranges() {
    let bridge = Bridge::enter(&[]);
    let mut cases = Cases::begin();
    cases.run("recreated while running, shorter", || recreated::while_running(&bridge, "shorter", 30));
    cases.run("recreated while running, longer", || recreated::while_running(&bridge, "longer", 150));
    cases.run("recreated while stopped, shorter", || recreated::while_stopped(&bridge, "briefer", 30));
    cases.run("recreated while stopped, longer", || recreated::while_stopped(&bridge, "lengthier", 150));
    cases.run("recreated, stop", || recreated::stops_until_accepted(&bridge));
    cases.run("retention overtakes, continue", || retention::resumes_behind_the_gap(&bridge));
    cases.run("retention overtakes, stop", || retention::stops_before_the_gap(&bridge));
    cases.run("hanging transaction", || transaction::that_hangs_is_named(&bridge));
    cases.run("source restarted", || restarts::change_nothing(&bridge, "resumed", &bridge.east));
    cases.run("target restarted", || restarts::change_nothing(&bridge, "reopened", &bridge.west));
    cases.run("source truncated", || truncated::at_the_source(&bridge));
    cases.run("source restored and overgrown", || truncated::at_the_source_and_overgrown(&bridge));
    cases.run("copy continued by another tool", || continued::by_another_tool(&bridge));
    cases.run("copies in an open transaction", || continued::in_an_open_transaction(&bridge));
    cases.run("target truncated", || truncated::at_the_target(&bridge));
    cases.run("target truncated while stopped", || truncated::at_the_target_while_stopped(&bridge));
    cases.run("remote topic deleted, stop", || remote_topic::deleted_stops_the_partition(&bridge));
    cases.run("remote topic deleted, continue", || remote_topic::deleted_is_recreated(&bridge));
    cases.run("copies deleted", || audit::deleted_copies_stay_a_problem(&bridge));
    cases.run("copies expired", || audit::expired_copies_are_no_problem(&bridge));
    cases.run("another writer", || audit::a_stray_record_is_found_between_copies(&bridge));
    cases.run("existing copy with a hole", || audit::an_existing_copy_is_compared(&bridge));
    // The last: what is made later may be put on the broker that it adds.
    cases.run("no leader", || leaders::missing_are_shown(&bridge));
    cases.finish();
}

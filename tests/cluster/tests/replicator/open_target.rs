//! A target with `allow.everyone.if.no.acl.found=true`, as on Amazon MSK, at which Strait is no super user and has no ACL.

use std::time::Duration;

use strait_cluster_tests::access::{self, Resource};
use strait_cluster_tests::copied::Pair;
use strait_cluster_tests::digest::Timestamps;
use strait_cluster_tests::kafka::{CURRENT, Kafka};
use strait_cluster_tests::numbered::fill;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::topic;
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;

const FLOW: &str = "east--west";
const LIMIT: Duration = Duration::from_secs(60);

/// Waits until the ACL sync has this state, and returns its reason.
fn wait_for_acls(strait: &mut Strait, state: &str, created: u64) -> String {
    let look = |strait: &Strait| {
        let acls = strait.flow(FLOW)?["acls"].clone();
        Ok(match acls["state"] == state && acls["created_total"] == created {
            true => Attempt::Done(acls["reason"].as_str().unwrap_or_default().to_owned()),
            false => Attempt::NotYet(acls.to_string()),
        })
    };
    strait.wait(state, LIMIT, look).expect("the state of the ACLs")
}

#[test]
fn the_first_acl_of_a_remote_topic_does_not_lock_strait_out() {
    let world = World::enter();
    let east = Kafka::start_for_application(CURRENT).expect("the source");
    let west =
        Kafka::start_secured_with(CURRENT, &["allow.everyone.if.no.acl.found=true"]).expect("the target");
    topic::create(&east, "orders", 2, &[]).expect("a topic");
    access::allow(&east, Resource::Topic("orders"), &["Read"]).expect("an ACL to copy");
    let pair = Pair { source: (&east, "orders"), target: (&west, "east.orders"), flow: FLOW };
    let plan = |principal: &str| Plan {
        cluster_lines: [("west".to_owned(), format!("principal = {principal:?}"))].into(),
        ..Plan::one_flow(&east.open_address(), &west.open_address(), "orders")
    };

    let mut strait = Strait::start(world.folder(), &plan("User:somebody-else")).expect("strait");
    let reason = wait_for_acls(&mut strait, "failed", 0);
    assert!(reason.contains("it would lock Strait out"), "{reason}");
    fill(&east, "orders", "record", 0..100);
    pair.assert_copied(&mut strait, Timestamps::Compared, LIMIT).expect("copied while the ACL is withheld");

    strait.stop(LIMIT).expect("a graceful stop");
    strait.restart_with(&plan("User:ANONYMOUS")).expect("started with the right principal");
    wait_for_acls(&mut strait, "synced", 2);
    fill(&east, "orders", "record", 100..200);
    pair.assert_copied(&mut strait, Timestamps::Compared, LIMIT).expect("copied under Strait's own ACL");
}

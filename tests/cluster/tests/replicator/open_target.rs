//! A target with `allow.everyone.if.no.acl.found=true`, as on Amazon MSK, at which Strait is no super user and has no ACL.

use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer};
use strait_cluster_tests::access::{self, APPLICATION, Resource};
use strait_cluster_tests::copied::Pair;
use strait_cluster_tests::digest::Timestamps;
use strait_cluster_tests::kafka::{CURRENT, Kafka};
use strait_cluster_tests::numbered::fill;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::topic;
use strait_cluster_tests::wait::{self, Attempt};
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

/// A client whom no ACL names.
struct Guest(BaseConsumer);

impl Guest {
    fn at(kafka: &Kafka) -> Self {
        let ((user, password), address) =
            (APPLICATION, kafka.application_address().expect("a listener with logins"));
        Self(topic::client(&format!("{user}:{password}@{address}")).create().expect("a client"))
    }

    /// Whoever may read a topic may describe it too.
    fn sees(&self, name: &str) -> bool {
        self.0
            .fetch_metadata(None, wait::HANG)
            .expect("topics")
            .topics()
            .iter()
            .any(|topic| topic.name() == name)
    }
}

#[test]
fn a_copy_is_never_more_open_than_its_original_and_does_not_lock_strait_out() {
    let world = World::enter();
    let east = Kafka::start_for_application(CURRENT).expect("the source");
    let west =
        Kafka::start_secured_with(CURRENT, &["allow.everyone.if.no.acl.found=true"]).expect("the target");
    topic::create(&east, "orders", 2, &[]).expect("a topic");
    access::allow(&east, Resource::Topic("orders"), &["Read"]).expect("an ACL to copy");
    let pair = Pair { source: (&east, "orders"), target: (&west, "east.orders"), flow: FLOW };
    let plan = |principal: &str| Plan {
        cluster_lines: [("west".to_owned(), format!("principal = {principal:?}"))].into(),
        ..Plan::one_flow(&east.open_address(), &west.open_address(), "orders|new-.*")
    };

    let mut strait = Strait::start(world.folder(), &plan("User:somebody-else")).expect("strait");
    let reason = wait_for_acls(&mut strait, "failed", 0);
    assert!(reason.contains("it would lock Strait out"), "{reason}");
    fill(&east, "orders", "record", 0..100);
    strait.wait_log("east.orders needs an ACL at west", LIMIT).expect("refused");
    assert!(!topic::names(&west).expect("topics").contains("east.orders"), "everybody could read it");

    strait.stop(LIMIT).expect("a graceful stop");
    let mut plan = plan("User:ANONYMOUS");
    strait.restart_with(&plan).expect("started with the right principal");
    wait_for_acls(&mut strait, "synced", 2);
    pair.assert_copied(&mut strait, Timestamps::Compared, LIMIT).expect("copied under Strait's own ACL");

    // As a super user, Strait cannot find out that everybody may read the second topic at the source.
    let guest = Guest::at(&west);
    access::allow(&east, Resource::Topic("new-guarded"), &["Read"]).expect("an ACL to copy");
    for name in ["new-guarded", "new-bare"] {
        topic::create(&east, name, 1, &[]).expect("a topic");
        let remote = format!("east.{name}");
        let look = |_: &Strait| {
            let exists = topic::names(&west)?.contains(&remote);
            assert!(!guest.sees(&remote), "{remote} is open");
            Ok(if exists { Attempt::Done(()) } else { Attempt::NotYet("it does not exist".to_owned()) })
        };
        strait.wait(&remote, LIMIT, look).expect("created");
    }

    let ((user, password), address) =
        (APPLICATION, east.application_address().expect("a listener with logins"));
    let login = format!("sasl = {{ mechanism = 'PLAIN', username = '{user}', password = '{password}' }}");
    let declared = "allow_everyone_if_no_acl_found = true".to_owned();
    for (address, line, is_open) in [
        (address, login, true),
        (east.open_address(), String::new(), false),
        (east.open_address(), declared, true),
    ] {
        strait.stop(LIMIT).expect("a graceful stop");
        plan.clusters[0].1 = address;
        plan.cluster_lines.insert("east".to_owned(), line.clone());
        strait.restart_with(&plan).expect("started");
        let look = |_: &Strait| {
            Ok(if guest.sees("east.new-bare") == is_open {
                Attempt::Done(())
            } else {
                Attempt::NotYet(line.clone())
            })
        };
        strait.wait("the copy follows what is known of the source", LIMIT, look).expect("followed");
        assert!(!guest.sees("east.new-guarded") && !guest.sees("east.orders"), "{line}");
    }
}

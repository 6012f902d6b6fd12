//! Applications must work at the target, or be named: every kind of group, the ACLs that they need, and flows that copy nothing.

use std::num::NonZeroU32;
use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};
use strait_client::{Acl, ClientConfig, Cluster, SaltedPassword, ScramHash, Secret, SecretSource};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{self, Kafka, OURS};
use strait_cluster_tests::numbered::fill;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;
use strait_cluster_tests::{binary, groups, topic};

const SOON: Duration = Duration::from_secs(60);
const OFTEN: &str = "sync_group_offsets_interval_ms = 500\nsync_topic_acls_interval_ms = 500";
/// Strait connects without a name and may do everything, while `User:app` needs ACLs.
const STRAIT_IS_SUPER_USER: &str = "super.users=User:harness;User:ANONYMOUS";
// Kafka's numbers in ACLs.
const TOPIC: i8 = 2;
const GROUP: i8 = 3;
const TRANSACTIONAL_ID: i8 = 5;
const LITERAL: i8 = 3;
const READ: i8 = 3;
const WRITE: i8 = 4;
const DENY: i8 = 2;
const ALLOW: i8 = 3;

fn allow(resource_type: i8, name: &str, operation: i8) -> Acl {
    Acl {
        resource_type,
        resource_name: name.to_owned(),
        pattern_type: LITERAL,
        principal: "User:app".to_owned(),
        host: "*".to_owned(),
        operation,
        permission: ALLOW,
    }
}

fn with_client<T>(kafka: &Kafka, work: impl AsyncFnOnce(Cluster) -> T) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let config = ClientConfig { bootstrap: vec![kafka.open_address()], ..ClientConfig::default() };
    runtime.block_on(async { work(Cluster::connect(config).await.expect("connected")).await })
}

fn create_acls(kafka: &Kafka, acls: &[Acl]) {
    let created = with_client(kafka, async |cluster| cluster.create_acls(acls).await.expect("answered"));
    assert!(created.iter().all(Result::is_ok), "{created:?}");
}

fn create_orders(kafka: &Kafka) {
    topic::create(kafka, "orders", 1, &[]).expect("a topic");
    fill(kafka, "orders", "order", 0..100);
}

fn start(world: &World, east: &Kafka, west: &Kafka) -> Strait {
    let plan = Plan::one_flow(&east.open_address(), &west.open_address(), "orders").with(OFTEN);
    Strait::start(world.folder(), &plan).expect("strait")
}

/// Waits until a check of readiness has this level, and says these words in its finding or its fix.
fn wait_check(strait: &mut Strait, name: &str, level: &str, words: &[&str]) {
    let look = |strait: &Strait| {
        let answer = strait.change("POST", &format!("/v1/flows/{FLOW}/readiness:evaluate"), &json!({}))?;
        let check = answer["checks"].as_array().into_iter().flatten().find(|check| check["check"] == name);
        let text = check.map(Value::to_string).unwrap_or_default();
        let is_expected = check.is_some_and(|check| check["level"] == level)
            && words.iter().all(|word| text.contains(word));
        Ok(if is_expected { Attempt::Done(()) } else { Attempt::NotYet(text) })
    };
    strait.wait(&format!("{name} is {level} with {words:?}"), SOON, look).expect("shown");
}

fn wait_group(strait: &mut Strait, id: &str, state: &str) -> Value {
    let has_it = |answer: &Value| {
        answer["groups"]
            .as_array()
            .into_iter()
            .flatten()
            .any(|group| group["id"] == id && group["state"] == state)
    };
    strait.wait_answer(&format!("/v1/flows/{FLOW}/groups"), has_it).expect("listed")
}

#[test]
fn groups_are_synced_whatever_their_id_and_excluded_sink_connectors_are_listed() {
    let world = World::enter();
    let [east, west] = [OURS; 2].map(|release| Kafka::start(release).expect("a cluster"));
    create_orders(&east);
    topic::create(&east, "local", 1, &[]).expect("a topic");
    let unusual = ["two\nlines", "a/b c?d#e%2F", "größe:sync"];
    for id in unusual.into_iter().chain(["connect-archive"]) {
        groups::commit(&east, id, &[("orders", 0, 60)]).expect("committed");
    }
    groups::commit(&east, "connect-local", &[("local", 0, 0)]).expect("committed");
    let mut strait = start(&world, &east, &west);
    let at_target =
        |id| groups::committed(&west, id, &[("east.orders", 0)]).expect("offsets").into_values().next();
    for id in unusual {
        wait_group(&mut strait, id, "synced");
        assert_eq!(at_target(id), Some(60), "{id:?}");
        let shown = Command::new(binary::path())
            .args(["status", FLOW, "groups", "--group", id, "--address", &strait.address()])
            .output();
        assert!(shown.as_ref().expect("it ran").status.success(), "{id:?}: {shown:?}");
    }
    wait_group(&mut strait, "connect-archive", "synced");
    assert_eq!(at_target("connect-archive"), Some(60));
    let as_in_mirror_maker = json!({ "groups_exclude": ["console-consumer-.*", "connect-.*", "__.*"] });
    strait.change("PATCH", &format!("/v1/flows/{FLOW}"), &as_in_mirror_maker).expect("changed");
    let listed = wait_group(&mut strait, "connect-archive", "not_synced");
    assert!(!listed.to_string().contains("connect-local"), "it reads no copied topic: {listed}");
    wait_check(&mut strait, "groups", "failure", &["connect-archive", "remove `connect-.*`"]);
}

#[test]
fn no_offset_is_synced_into_a_topic_that_two_sources_feed() {
    let world = World::enter();
    let [east, north, west] = [OURS; 3].map(|release| Kafka::start(release).expect("a cluster"));
    let start = |alias: &str, source: &Kafka| {
        let mut plan = Plan::one_flow(&source.address(), &west.address(), "orders")
            .with(OFTEN)
            .with("rename = 'identity'");
        (plan.clusters[0].0, plan.flows[0].source) = (alias.to_owned(), alias.to_owned());
        let folder = world.folder().join(alias);
        std::fs::create_dir(&folder).expect("a folder");
        Strait::start(&folder, &plan).expect("strait")
    };
    let at_target =
        || groups::committed(&west, "billing", &[("orders", 0)]).expect("offsets").into_values().next();
    create_orders(&east);
    groups::commit(&east, "billing", &[("orders", 0, 10)]).expect("committed");
    let mut from_east = start("east", &east);
    wait_group(&mut from_east, "billing", "synced");

    // Neither daemon knows the other's flow.
    topic::create(&north, "orders", 1, &[]).expect("a topic");
    fill(&north, "orders", "other", 0..10);
    groups::commit(&north, "billing", &[("orders", 0, 10)]).expect("committed");
    let mut from_north = start("north", &north);
    for (strait, flow, other) in
        [(&mut from_east, FLOW, "north--west"), (&mut from_north, "north--west", FLOW)]
    {
        let reason = format!("{other} has also copied records to orders");
        let is_left = |answer: &Value| {
            answer["groups"][0]["state"] == "no_mapping" && answer.to_string().contains(&reason)
        };
        strait.wait_answer(&format!("/v1/flows/{flow}/groups"), is_left).expect("shown");
    }
    assert_eq!(at_target(), Some(10));
}

#[test]
fn a_flow_is_not_ready_until_it_copies_and_readiness_counts_the_acls_to_grant() {
    let world = World::enter();
    let [east, west] = [OURS; 2]
        .map(|release| Kafka::start_secured_with(release, &[STRAIT_IS_SUPER_USER]).expect("a cluster"));
    let mut strait = start(&world, &east, &west);
    wait_check(&mut strait, "partitions", "failure", &["finds none of its topics at east"]);
    wait_check(&mut strait, "remote_topics", "failure", &["names orders"]);

    create_orders(&east);
    wait_check(&mut strait, "partitions", "ok", &[]);
    wait_check(&mut strait, "remote_topics", "ok", &[]);
    wait_check(&mut strait, "permissions", "warning", &["cannot stop all producers", "orders"]);

    let of_application = [allow(GROUP, "billing", READ), allow(TRANSACTIONAL_ID, "checkout", WRITE)];
    create_acls(&east, &[allow(TOPIC, "orders", READ), allow(TOPIC, "orders", WRITE)]);
    create_acls(&east, &of_application);
    wait_check(&mut strait, "permissions", "ok", &["an operation will create 2 ACLs"]);
}

fn create_user(kafka: &Kafka, name: &str) {
    with_client(kafka, async |cluster| {
        let (secret, iterations) = (SecretSource::Value(Secret::new("secret".to_owned())), NonZeroU32::MIN);
        let password = SaltedPassword::of(ScramHash::Sha256, &secret, iterations.saturating_add(4_095)).await;
        let made = cluster.create_scram_users(&[(name.to_owned(), password.expect("hashed"))]).await;
        made.expect("answered")[0].as_ref().expect("made");
    });
}

#[test]
fn a_missing_user_holds_up_a_move_until_it_is_accepted() {
    const NAME: &str = "user/app/SCRAM-SHA-256";
    let world = World::enter();
    let [east, west] = [OURS; 2]
        .map(|release| Kafka::start_secured_with(release, &[STRAIT_IS_SUPER_USER]).expect("a cluster"));
    create_orders(&east);
    create_acls(&east, &[allow(TOPIC, "orders", READ), allow(TOPIC, "orders", WRITE)]);
    let mut strait = start(&world, &east, &west);
    let run = |strait: &Strait, line: &str| {
        let output = Command::new(binary::path())
            .args(line.split(' '))
            .args(["--address", &strait.address()])
            .output();
        let output = output.expect("started");
        let printed = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
        println!("$ strait {line}\n{printed}");
        (output.status.code(), printed)
    };
    let wait_protected = |strait: &mut Strait| {
        let is_protected = |health: &Value| health["topic_sets"][0]["verdict"] == "protected";
        strait.wait_answer("/v1/health", is_protected).expect("protected");
    };
    wait_protected(&mut strait);

    // The last regular look has not seen this user.
    create_user(&east, "app");
    let (code, refusal) = run(&strait, "move --to west --yes");
    let command = format!("repair accept {FLOW} {NAME}");
    assert!(code == Some(5) && refusal.contains(&command) && !refusal.contains("--force"));
    assert_eq!(run(&strait, "status --check").0, Some(3));
    assert!(run(&strait, "status differences").1.contains("blocking"));
    assert!(run(&strait, "repair accept user/other/SCRAM-SHA-256 --yes").1.contains("user/other"));
    assert!(run(&strait, "repair accept quota/* --yes").1.contains("nothing to accept"));
    assert_eq!(run(&strait, &format!("{command} --dry-run")).0, Some(0));
    wait_check(&mut strait, "permissions", "failure", &[NAME]);
    assert_eq!(run(&strait, &format!("{command} --yes --reason retired")).0, Some(0));

    strait.stop(SOON).expect("stopped");
    strait.restart().expect("started");
    wait_protected(&mut strait);
    let deleted =
        with_client(&east, async |cluster| cluster.delete_records(&[(("orders".to_owned(), 0), 30)]).await);
    deleted.expect("answered");
    let planned = run(&strait, "move --to west --dry-run").1;
    assert!(planned.contains("retired") && planned.contains("west still holds 30 offsets of orders"));
    assert_eq!(run(&strait, "move --to west --yes").0, Some(0));
    let report = run(&strait, "failover report").1;
    assert!(report.contains(NAME) && report.contains("retired"));
}

/// Needs Apache Kafka as the source, because `strait broker` has no share groups and refuses subnets.
#[test]
fn share_groups_and_acls_with_subnets_are_named() {
    let world = World::enter();
    let shares = [
        "share.coordinator.state.topic.replication.factor=1",
        "share.coordinator.state.topic.num.partitions=1",
    ];
    let east = Kafka::start_secured_with(kafka::CURRENT, &[STRAIT_IS_SUPER_USER, shares[0], shares[1]])
        .expect("the source");
    let west = Kafka::start_secured_with(OURS, &[STRAIT_IS_SUPER_USER]).expect("the target");
    create_orders(&east);
    create_acls(&east, &[allow(TOPIC, "orders", READ)]);
    let mut strait = start(&world, &east, &west);
    let wait_acls = |strait: &mut Strait, expected: &[Acl]| {
        let look = |_: &Strait| {
            let acls = with_client(&west, async |cluster| cluster.describe_acls().await)?;
            Ok(if acls.len() == expected.len() && expected.iter().all(|acl| acls.contains(acl)) {
                Attempt::Done(())
            } else {
                Attempt::NotYet(format!("{acls:?}"))
            })
        };
        strait.wait("the target has only these ACLs", SOON, look).expect("synced");
    };
    wait_acls(&mut strait, &[allow(TOPIC, "east.orders", READ)]);
    let deny =
        |topic, host: &str| Acl { host: host.to_owned(), permission: DENY, ..allow(TOPIC, topic, READ) };
    create_acls(&east, &[deny("orders", "127.0.0.0/8")]);
    wait_acls(&mut strait, &[deny("east.orders", "127.0.0.0"), deny("east.orders", "0.0.0.0")]);
    strait.wait_log("127.0.0.0/8", SOON).expect("a warning");
    wait_check(&mut strait, "permissions", "failure", &["west lacks the ACL", "topic:orders", "127.0.0.0/8"]);

    let address = east.open_address();
    let arguments =
        ["--bootstrap-server", &address, "--topic", "orders", "--group", "queue", "--timeout-ms", "5000"];
    east.tool("org.apache.kafka.tools.consumer.ConsoleShareConsumer", &arguments).expect("a share consumer");
    wait_group(&mut strait, "queue", "not_synced");
    wait_check(&mut strait, "groups", "failure", &["queue", "share group"]);
}

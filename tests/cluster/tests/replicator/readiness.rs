//! Each check of readiness is made to fail by a real fault, and must show it within 30 s with its fix; before the first fault
//! none may fail. `STRAIT_QUIET_MINUTES` (0; by hand 60) is how long that is watched under a small load.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::num::NonZeroU32;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::producer::BaseRecord;
use serde_json::{Value, json};
use strait_client::{ClientConfig, SaltedPassword, ScramHash, Secret, SecretSource};
use strait_cluster_tests::access::Resource;
use strait_cluster_tests::kafka::{self, Kafka, OURS};
use strait_cluster_tests::numbered::fill;
use strait_cluster_tests::produce::{Load, Stream};
use strait_cluster_tests::strait::{Flow, Plan, Strait};
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{access, admin, binary, groups, settings, topic};

const FLOW: &str = "east--west";
const SHOWN_WITHIN: Duration = Duration::from_secs(30);
const SOON: Duration = Duration::from_secs(60);
/// For so long what was level counts as level without another answer of the source.
const FRESH_SECONDS: f64 = 7.0;
/// Topics of the flow, each for a fault of its own.
const TOPICS: [&str; 4] = ["orders", "narrow", "gone", "held"];
/// Never done in this test until their faults.
const REHEARSED: [&str; 2] = ["verification", "drill"];

/// `east` has ACLs, and `skewed` a wrong clock. `named` is `east` with a login.
struct Clusters {
    east: Kafka,
    west: Kafka,
    skewed: Kafka,
    world: World,
}

impl Clusters {
    fn start() -> Self {
        let world = World::enter();
        let all = ["allow.everyone.if.no.acl.found=true"];
        let (east, west, skewed) = thread::scope(|scope| {
            let east = scope.spawn(|| Kafka::start_secured_with(kafka::source(), &all));
            let skewed = scope.spawn(|| Kafka::start_with_clock_ahead(60));
            let west = Kafka::start(OURS);
            (east.join().expect("no panic"), west, skewed.join().expect("no panic"))
        });
        let clusters = Self {
            east: east.expect("the source"),
            west: west.expect("the target"),
            skewed: skewed.expect("a broker with a wrong clock"),
            world,
        };
        for name in TOPICS.into_iter().chain(["limited"]) {
            topic::create(&clusters.east, name, 1, &[]).expect("a topic");
            fill(&clusters.east, name, "old", 0..100);
        }
        topic::create(&clusters.skewed, "late", 1, &[]).expect("a topic");
        // The reverse flow ran before.
        topic::create(&clusters.east, "__strait_state", 1, &["cleanup.policy=compact"]).expect("a topic");
        groups::commit(&clusters.east, "billing", &[("orders", 0, 50)]).expect("committed");
        clusters
    }

    fn plan(&self, password_file: &Path) -> Plan {
        let east = self.east.address();
        let (login, named) = east.rsplit_once('@').expect("a login");
        let (user, password) = login.split_once(':').expect("a password");
        fs::write(password_file, password).expect("written");
        let flow = |source: &str, target: &str, topics: &[&str], extra: &str| Flow {
            source: source.to_owned(),
            target: target.to_owned(),
            topics: topics.iter().map(|topic| (*topic).to_owned()).collect(),
            extra: format!("rpo_target_ms = 8000\nsync_topic_acls = false\n{extra}\n"),
        };
        let sasl = format!(
            "[clusters.named.sasl]\nmechanism = \"PLAIN\"\nusername = \"{user}\"\npassword_file = {password_file:?}"
        );
        let clusters = [
            ("east", self.east.open_address()),
            ("west", self.west.address()),
            ("skewed", self.skewed.address()),
            ("named", named.to_owned()),
        ];
        Plan {
            clusters: clusters.map(|(alias, address)| (alias.to_owned(), address)).into(),
            flows: vec![
                flow("east", "west", &TOPICS, "sync_scram_users = true\nprincipal_interval_ms = 1000"),
                flow("west", "east", &TOPICS, "paused = true"),
                flow("skewed", "west", &["late"], ""),
                flow("named", "west", &["limited"], &format!("rate_limit_bytes = 1000\n{sasl}")),
            ],
            ..Plan::default()
        }
    }
}

/// The checks of a flow, as the daemon evaluated them last.
fn checks(strait: &Strait, flow: &str) -> anyhow::Result<BTreeMap<String, Value>> {
    Ok(by_name(&strait.get(&format!("/v1/flows/{flow}/readiness"))?))
}

fn evaluate(strait: &Strait, flow: &str) -> anyhow::Result<Value> {
    strait.change("POST", &format!("/v1/flows/{flow}/readiness:evaluate"), &json!({}))
}

fn by_name(answer: &Value) -> BTreeMap<String, Value> {
    let checks = answer["checks"].as_array().cloned().unwrap_or_default();
    let named = |check: Value| (check["check"].as_str().unwrap_or_default().to_owned(), check);
    checks.into_iter().map(named).collect()
}

/// Waits until all checks are ok, but for what was never rehearsed.
fn wait_well(strait: &mut Strait) {
    let look = |strait: &Strait| {
        let found = by_name(&evaluate(strait, FLOW)?);
        let bad: Vec<Value> = found.into_values().filter(|check| !is_well(check)).collect();
        Ok(if bad.is_empty() { Attempt::Done(()) } else { Attempt::NotYet(json!(bad).to_string()) })
    };
    strait.wait("all checks are ok", SOON, look).expect("ready");
}

fn is_well(check: &Value) -> bool {
    // The disk of this machine is what it is.
    if check["check"] == "headroom" && check["found"].as_str().is_some_and(|found| found.contains(" left, "))
    {
        return true;
    }
    // The source lets everybody write to topics without ACLs, and the target has no authorizer.
    if check["check"] == "permissions" {
        let found = check["found"].as_str().unwrap_or_default();
        return found.starts_with("a promote cannot stop all producers") && !found.contains(';');
    }
    let is_rehearsed = REHEARSED.iter().any(|name| check["check"] == *name);
    check["level"] == if is_rehearsed { "warning" } else { "ok" }
}

/// Waits until each check of these flows is at this level, and says when it was shown.
fn wait_shown(strait: &mut Strait, expected: &[(&str, &str, &str)]) {
    let begun = Instant::now();
    let mut left: BTreeSet<_> = expected.iter().copied().collect();
    let look = |strait: &Strait| {
        for flow in expected.iter().map(|(flow, ..)| *flow).collect::<BTreeSet<_>>() {
            for (name, check) in checks(strait, flow)? {
                let level = check["level"].as_str().unwrap_or_default();
                let awaited = left.iter().find(|one| **one == (flow, name.as_str(), level)).copied();
                if awaited.is_some_and(|awaited| left.remove(&awaited)) {
                    let text = |key: &str| check[key].as_str().unwrap_or_default().to_owned();
                    assert!(!text("fix").is_empty(), "{check}");
                    println!(
                        "{:4.1} s {flow} {name}: {}. Fix: {}",
                        begun.elapsed().as_secs_f64(),
                        text("found"),
                        text("fix")
                    );
                }
            }
        }
        Ok(if left.is_empty() {
            Attempt::Done(())
        } else {
            Attempt::NotYet(format!("{left:?} in {:?}", checks(strait, FLOW)?))
        })
    };
    strait.wait("the faults are shown", SHOWN_WITHIN, look).expect("shown");
}

/// What a command of `strait flow` ends with.
fn exit_code(strait: &Strait, arguments: &[&str]) -> Option<i32> {
    let mut command = Command::new(binary::path());
    command.args(arguments).args(["--address", &strait.address()]);
    let output = command.output().expect("started");
    println!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    output.status.code()
}

#[test]
fn each_check_finds_its_fault() {
    let clusters = Clusters::start();
    let password_file = clusters.world.folder().join("password");
    let mut strait = Strait::start(clusters.world.folder(), &clusters.plan(&password_file)).expect("strait");
    wait_well(&mut strait);
    assert_eq!(exit_code(&strait, &["status", FLOW, "readiness"]), Some(0));
    stay_quiet(&clusters, &strait);
    let stop = AtomicBool::new(false);
    thread::scope(|scope| {
        let held = break_all(&clusters, &password_file);
        let member = scope.spawn(|| stay_in_group(&clusters.west, &stop));
        wait_shown(
            &mut strait,
            &[
                (FLOW, "remote_topics", "failure"),
                (FLOW, "target_healthy", "failure"),
                (FLOW, "partitions", "failure"),
                (FLOW, "groups", "failure"),
                (FLOW, "permissions", "failure"),
                (FLOW, "transactions", "failure"),
                (FLOW, "verification", "failure"),
                (FLOW, "other_writers", "failure"),
                (FLOW, "reverse_flow", "failure"),
                ("skewed--west", "clocks", "failure"),
                ("named--west", "lag", "failure"),
                ("named--west", "headroom", "failure"),
                ("named--west", "credentials", "failure"),
            ],
        );
        // A drill does not pass while others fail.
        assert_eq!(exit_code(&strait, &["failover", "drill", FLOW]), Some(3));
        assert_eq!(exit_code(&strait, &["status", FLOW, "readiness", "--now"]), Some(3));
        wait_shown(&mut strait, &[(FLOW, "drill", "failure")]);
        stop.store(true, Ordering::Relaxed);
        member.join().expect("no panic");
        drop(held);
    });
    // With the password that it was started with.
    clusters.plan(&password_file);
    a_lost_source_is_counted(&clusters, &mut strait);
}

/// All faults at once, each at another place. What is returned holds a transaction open.
fn break_all(clusters: &Clusters, password_file: &Path) -> Writer {
    let Clusters { east, west, .. } = clusters;
    admin::configure(west, "east.narrow", &[("min.insync.replicas", "2")]).expect("configured");
    admin::delete_without_waiting(west, "east.gone").expect("deleted");
    let mut held = Writer::transactional(&east.address(), "forgotten", &[]).expect("a producer");
    held.begin().expect("begun");
    held.send(BaseRecord::<str, str>::to("held").partition(0).payload("pending")).expect("sent");
    held.flush().expect("acknowledged");
    fill(east, "held", "behind", 0..10);
    fill(west, "east.orders", "foreign", 0..1);
    let slow = "x".repeat(1_000);
    let mut limited = Writer::open(&east.address(), &[]).expect("a producer");
    for _ in 0..500 {
        limited.send(BaseRecord::<str, str>::to("limited").partition(0).payload(&slow)).expect("sent");
    }
    limited.flush().expect("acknowledged");
    fs::remove_file(password_file).expect("removed");
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).expect("a time").as_millis();
    let found = json!({ "ended_at_ms": now_ms, "records": 100, "differences": 3, "is_full": true });
    write_document(west, "verification/last", &found);
    add_user(east);
    // Now nobody else may write to it, and this needs the longest.
    access::allow(east, Resource::Topic("__strait_state"), &["Read", "Describe"]).expect("allowed");
    held
}

/// A member of the group at the target.
fn stay_in_group(west: &Kafka, stop: &AtomicBool) {
    let mut config = topic::client(&west.address());
    let member: BaseConsumer = config.set("group.id", "billing").create().expect("a consumer");
    member.subscribe(&["east.orders"]).expect("subscribed");
    while !stop.load(Ordering::Relaxed) {
        member.poll(Duration::from_millis(100));
    }
}

/// A user that the target can't be given.
fn add_user(east: &Kafka) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let config = ClientConfig { bootstrap: vec![east.open_address()], ..ClientConfig::default() };
        let cluster = strait_client::Cluster::connect(config).await.expect("connected");
        let (secret, iterations) = (SecretSource::Value(Secret::new("canary".to_owned())), NonZeroU32::MIN);
        let password = SaltedPassword::of(ScramHash::Sha256, &secret, iterations.saturating_add(4_095)).await;
        let made = cluster.create_scram_users(&[("alice".to_owned(), password.expect("hashed"))]).await;
        made.expect("answered")[0].as_ref().expect("made");
    });
}

/// What a verification leaves: a record of the state topic as `state_record` encodes it.
fn write_document(west: &Kafka, name: &str, document: &Value) {
    let string = |text: &str| {
        let (low, high) = (text.len() as u8 & 0x7f, (text.len() >> 7) as u8);
        let length = if high == 0 { vec![low] } else { vec![low | 0x80, high] };
        [length, text.as_bytes().to_vec()].concat()
    };
    let begin = vec![1, 0, 12];
    let key = [begin.clone(), string(FLOW), string(&format!("document/{name}#0"))].concat();
    let value = [begin, string(&document.to_string()), string(""), string(""), vec![0; 8]].concat();
    let mut writer = Writer::open(&west.address(), &[]).expect("a producer");
    writer.send(BaseRecord::<[u8], [u8]>::to("__strait_state").key(&key).payload(&value)).expect("sent");
    writer.flush().expect("acknowledged");
}

/// The RPO grows from the last record that was copied on, also over a restart without a source.
fn a_lost_source_is_counted(clusters: &Clusters, strait: &mut Strait) {
    let rpo = |strait: &Strait| strait.get("/v1/flows/skewed--west/rpo");
    let history = rpo(strait).expect("the RPO")["history"].as_array().map_or(0, Vec::len);
    assert!(history > 0, "nothing was measured");
    clusters.skewed.kill().expect("killed");
    let lost_at = Instant::now();
    let look = |strait: &Strait| {
        let answer = evaluate(strait, "skewed--west")?;
        let is_shown = answer["checks"][1]["level"] == "warning";
        Ok(if is_shown { Attempt::Done(answer.clone()) } else { Attempt::NotYet(answer.to_string()) })
    };
    let shown = strait.wait("the dead source is shown", SHOWN_WITHIN, look).expect("shown");
    assert_eq!(shown["is_ready"], true, "a failover is for when the source is gone: {shown}");
    println!("{:4.1} s skewed--west {}", lost_at.elapsed().as_secs_f64(), shown["checks"][1]);
    // What is known of the RPO at a time; it must not be less than since when the source is gone.
    let at_least = |seconds: f64| {
        move |strait: &Strait| {
            let answer = rpo(strait)?;
            let Some(known) = answer["seconds"].as_f64() else {
                return Ok(Attempt::NotYet(answer.to_string()));
            };
            let lost_for = lost_at.elapsed().as_secs_f64();
            assert!(known > lost_for - FRESH_SECONDS, "lost for {lost_for:.1} s: {answer}");
            Ok(if known >= seconds { Attempt::Done(known) } else { Attempt::NotYet(answer.to_string()) })
        }
    };
    strait.wait("the RPO grows", SHOWN_WITHIN, at_least(10.0)).expect("the RPO");
    strait.kill().expect("killed");
    strait.restart().expect("started");
    let restarted_at = Instant::now();
    let seconds = strait.wait("the RPO continues", SHOWN_WITHIN, at_least(10.0)).expect("the RPO");
    println!(
        "the source is lost for {:.0} s, Strait runs for {:.0} s: RPO {seconds:.0} s",
        lost_at.elapsed().as_secs_f64(),
        restarted_at.elapsed().as_secs_f64()
    );
}

/// Nothing is wrong for as long as `STRAIT_QUIET_MINUTES` says, so no check may say otherwise.
fn stay_quiet(clusters: &Clusters, strait: &Strait) {
    let minutes = settings::number("STRAIT_QUIET_MINUTES", 0);
    if minutes == 0 {
        return;
    }
    let load = Load {
        address: clusters.east.address(),
        topic: "orders".to_owned(),
        partitions: 1,
        codec: "lz4",
        batch_bytes: 16_384,
    };
    let allow = |value: Value| {
        let flow = format!("/v1/flows/{FLOW}");
        strait.change("PATCH", &flow, &json!({ "rpo_target_ms": value })).expect("changed")
    };
    // As by default.
    allow(json!(60_000));
    let (stream, begun) = (Stream::start(load, 100).expect("a producer"), Instant::now());
    let mut looks = 0;
    while begun.elapsed() < Duration::from_secs(minutes * 60) {
        for check in checks(strait, FLOW).expect("an answer").into_values() {
            assert!(is_well(&check), "a false alarm after {:.0?}: {check}", begun.elapsed());
        }
        looks += 1;
        thread::sleep(Duration::from_secs(1));
    }
    println!(
        "no false alarm in {minutes} min and {looks} looks, with {} records",
        stream.finish().expect("produced")
    );
    allow(Value::Null);
}

//! Each kind of drill between two brokers of ours without an authorizer, with applications that only know `strait tools bootstrap --flow`.
//! `STRAIT_REHEARSED_MINUTES` (0; by hand 30) is how long scheduled rehearsals run beside `STRAIT_FAILOVER_RATE` (2,000) records a second.

use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};
use strait_cluster_tests::applications::{Application, Journal, Kind, Options, Role, compare};
use strait_cluster_tests::bootstrap::Bootstrap;
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::produce::{Load, Stream};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{admin, binary, settings, topic};

const ORDERS: &str = "orders";
const LIMIT: Duration = Duration::from_secs(60);
const DRILLS: &str = "/v1/flows/east--west/drills";
const LATEST: &str = "/v1/flows/east--west/drills/latest";

struct Sites {
    strait: Strait,
    east: Kafka,
    west: Kafka,
    world: World,
}

impl Sites {
    fn start(settings: &str) -> Self {
        let world = World::enter();
        let [east, west] = [(); 2]
            .map(|()| Kafka::start_with(OURS, &["log.retention.check.interval.ms=5000"]).expect("a broker"));
        topic::create(&east, ORDERS, 1, &[]).expect("a topic");
        let plan = Plan::one_flow(&east.address(), &west.address(), "orders|load.*");
        let mut strait =
            Strait::start(world.folder(), &plan.with("refresh_interval_ms = 500").with(settings))
                .expect("strait");
        strait.wait_partition(FLOW, (ORDERS, 0), "running", LIMIT).expect("it copies");
        Self { strait, east, west, world }
    }

    /// Runs a drill, expects an exit code, and gives the newest report.
    fn drill(&self, arguments: &str, code: i32) -> Value {
        let mut command = Command::new(binary::path());
        command.args(["failover", "drill", FLOW, "--yes", "--reason", "test"]).args(arguments.split(' '));
        let output = command.env("STRAIT_ADDRESS", self.strait.address()).output().expect("it ran");
        println!("{}", String::from_utf8_lossy(&output.stdout));
        assert_eq!(output.status.code(), Some(code), "{}", String::from_utf8_lossy(&output.stderr));
        self.strait.get(LATEST).unwrap_or_default()
    }

    /// Whether east and west send clients away.
    fn moved(&self, topics: [&str; 2]) -> [bool; 2] {
        [(&self.east, topics[0]), (&self.west, topics[1])].map(|(kafka, topic)| {
            admin::configs(kafka, topic).expect("configs").contains_key("strait.clients.moved")
        })
    }

    fn wait_for_synced_groups(&self) {
        wait::until("the step `await_clients`", LIMIT, || {
            let operation = self.strait.get(&format!("/v1/flows/{FLOW}/operation"))?;
            let step = operation["steps"].as_array().and_then(|steps| steps.last()?["step"].as_str());
            let is_reached = step.is_some_and(|step| step == "await_clients");
            Ok(if is_reached { Attempt::Done(()) } else { Attempt::NotYet(operation.to_string()) })
        })
        .expect("the move waits for the consumer");
    }

    fn begin_isolation(&mut self) {
        self.strait.change("POST", DRILLS, &json!({ "mode": "isolate" })).expect("begun");
        self.strait.wait_state(FLOW, "paused", LIMIT).expect("isolated");
    }

    /// Stops a producer and its consumer, once everything is read and in both clusters; nothing may be lost, skipped or written twice.
    /// Gives how many records were read twice.
    fn finish(&mut self, [producer, consumer]: [Application; 2]) -> usize {
        let written = producer.stop().expect("stopped");
        let last = written.acknowledged.keys().next_back();
        let has_all = |journal: &Journal| journal.processed.last().map(|read| &read.number) == last;
        consumer.wait("everything", LIMIT, has_all).expect("all is read");
        let read = consumer.stop().expect("stopped");
        let level = |_: &Strait| {
            let outcome = compare(&[&written, &read], &[&self.east, &self.west])?;
            let mut wrong = outcome.missing.iter().chain(&outcome.twice).chain(outcome.skipped.values());
            Ok(if wrong.all(|set| set.is_empty()) {
                Attempt::Done(outcome)
            } else {
                Attempt::NotYet(outcome.to_string())
            })
        };
        let outcome = self.strait.wait("both clusters have each record once", LIMIT, level).expect("level");
        println!(
            "{outcome}; longest pauses: producer {:.1?}, consumer {:.1?}",
            written.longest_pause, read.longest_pause
        );
        assert!(
            written.left.is_empty() && read.left.iter().all(|(_, reason)| reason == "told to"),
            "{:?} {:?}",
            written.left,
            read.left
        );
        outcome.repeated.values().map(|set| set.len()).sum()
    }
}

/// A producer of a kind and a consumer with librdkafka. They replace their client only when they are told to.
fn applications(producer: Kind, address: &str) -> [Application; 2] {
    let roles = [
        (producer, Role::Producer { rate: 50 }),
        (Kind::Librdkafka, Role::Consumer { group: "billing".to_owned() }),
    ];
    roles.map(|(kind, role)| {
        let mut options =
            Options { patience: Duration::from_secs(600), ..Options::new("shop", &[address], &[ORDERS]) };
        if matches!(role, Role::Consumer { .. }) {
            // It would otherwise follow the producer as soon as clients are sent away, and reread records.
            options.settings.push(("metadata.recovery.strategy".to_owned(), "none".to_owned()));
        }
        Application::start(kind, role, options).expect("started")
    })
}

fn wait_at(applications: &[Application], kafka: &Kafka) {
    for application in applications {
        application.wait_at(&kafka.cluster_id().expect("an id"), 20, LIMIT).expect("it works");
    }
}

fn assert_measured(report: &Value, names: &[&str]) {
    assert!(names.iter().all(|name| report["measured_ms"][name].is_u64()), "{names:?} in {report:#}");
}

#[test]
fn drills_move_clients_that_follow_the_bootstrap_address() {
    let settings = "rename = \"identity\"\ngroup_interval_ms = 500";
    let mut sites = Sites::start(settings);
    let arguments = [format!("--flow={FLOW}"), format!("--address={}", sites.strait.address())];
    let server = Bootstrap::start_with(sites.world.folder(), &arguments).expect("started");
    let mut applications = applications(Kind::Java, &server.address());
    wait_at(&applications, &sites.east);
    let aborted = sites.drill("switchover --quiet-for 30s --step-timeout 200ms", 3).to_string();
    assert!(aborted.contains("not redirected while consumer groups have active members"), "{aborted}");
    for (mode, side, moved) in
        [("switchover", &sites.west, [true, false]), ("failback", &sites.east, [false, true])]
    {
        let report = std::thread::scope(|scope| {
            let drill = scope.spawn(|| sites.drill(&format!("{mode} --send-clients-away always"), 0));
            wait_at(&applications[..1], side);
            // The consumer would reread records if it came before the group's final offsets.
            sites.wait_for_synced_groups();
            applications[1].move_to(&server.address()).expect("told");
            drill.join().expect("it passes")
        });
        assert_eq!(report["mode"], mode);
        assert_measured(&report, &["canary", "writes_open", "first_record", "groups_moved"]);
        assert_eq!(sites.moved([ORDERS; 2]), moved);
        wait_at(&applications, side);
    }
    assert_eq!(sites.finish(applications), 0, "records were read twice");
    assert_measured(&sites.drill("failover --force", 0), &["canary", "writes_open", "first_record"]);
    assert_eq!(sites.moved([ORDERS; 2]), [true, false]);
}

#[test]
fn an_interrupted_drill_leaves_nothing_behind() {
    let mut sites = Sites::start("");
    assert_eq!(sites.drill("isolate --dry-run", 0), Value::Null);
    assert_measured(&sites.drill("isolate --for 1s", 0), &["canary", "catch_up"]);
    assert!(
        sites.strait.metric("strait_drill_measured_seconds", &["isolate", "catch_up"]).expect("metrics")
            > 0.0
    );

    // Its daemon dies.
    sites.begin_isolation();
    sites.strait.kill().and_then(|()| sites.strait.restart()).expect("started again");
    sites.strait.wait_answer(LATEST, |report| report.to_string().contains("ended early")).expect("reported");
    sites.strait.wait_partition(FLOW, (ORDERS, 0), "running", LIMIT).expect("it copies again");

    // The source does not become quiet: the harness is not sent away.
    let stream = Stream::start(load(&sites.east, ORDERS, 1), 20).expect("a producer");
    let aborted = sites.drill("switchover --quiet-for 30s --step-timeout 200ms", 3).to_string();
    assert!(aborted.contains("now tells the clients") && aborted.contains("are still writing"), "{aborted}");
    assert_eq!(sites.moved([ORDERS, "east.orders"]), [false, false]);
    stream.finish().expect("produced");

    // A real failover comes in between.
    sites.begin_isolation();
    let refused =
        sites.strait.begin_operation(FLOW, "promote", &json!({ "force": true })).expect_err("refused");
    assert!(refused.to_string().contains("paused by a drill"), "{refused}");
    sites.strait.operate(FLOW, "failover", &json!({})).expect("a failover");
    sites
        .strait
        .wait_answer(LATEST, |report| report.to_string().contains("by a failover"))
        .expect("reported");
    assert_eq!(sites.strait.flow(FLOW).expect("the flow")["state"], "paused");
}

fn load(kafka: &Kafka, topic: &str, partitions: i32) -> Load {
    Load { address: kafka.address(), topic: topic.to_owned(), partitions, codec: "lz4", batch_bytes: 65_536 }
}

#[test]
#[ignore = "takes 30 minutes; `tests/run long` runs it"]
fn scheduled_rehearsals_pass_and_no_client_notices() {
    let minutes = settings::number("STRAIT_REHEARSED_MINUTES", 30);
    let schedule = "rename = \"identity\"\nrehearse_interval_ms = 60000";
    let mut sites = Sites::start(schedule);
    let bounded = ["retention.bytes=200000000", "segment.bytes=50000000", "file.delete.delay.ms=0"];
    topic::create(&sites.east, "load", 4, &bounded).expect("a topic");
    let stream = Stream::start(load(&sites.east, "load", 4), settings::number("STRAIT_FAILOVER_RATE", 2_000))
        .expect("a producer");
    let applications = applications(Kind::Librdkafka, &sites.east.address());
    for count in 1..=minutes {
        let has_ended = |strait: &Strait| {
            let log = strait.log();
            assert!(!log.contains("the failover drill has failed"), "rehearsal {count}");
            let passed = log.matches("the failover drill has passed").count() as u64;
            Ok(if passed >= count {
                Attempt::Done(())
            } else {
                Attempt::NotYet(format!("{passed} have passed"))
            })
        };
        sites.strait.wait("the next rehearsal", 2 * LIMIT, has_ended).expect("it passes");
        println!("rehearsal {count} has passed");
    }
    println!("{}", sites.strait.get_text(&format!("{LATEST}?format=markdown")).expect("a report"));
    println!("beside {} records", stream.finish().expect("produced"));
    assert_eq!(sites.finish(applications), 0, "records were read twice");
}

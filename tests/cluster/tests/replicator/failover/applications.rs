//! Applications moved from one cluster to the other and back, with Java's client and librdkafka: no acknowledged record is lost or twice, no
//! group skips one, and the reports say what an independent count says. By hand: `STRAIT_FAILOVER_RATE` (400) is how many records all
//! producers write in a second, `STRAIT_FAILOVERS` (1) how often the applications move to the target.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};
use strait_client::{Acl, ClientConfig, Cluster};
use strait_cluster_tests::access::APPLICATION;
use strait_cluster_tests::applications::{
    Application, Journal, Kind, Number, Options, Outcome, Role, compare,
};
use strait_cluster_tests::kafka::{self, Kafka};
use strait_cluster_tests::plan::Plan;
use strait_cluster_tests::strait::Strait;
use strait_cluster_tests::wait::Attempt;
use strait_cluster_tests::world::World;
use strait_cluster_tests::{settings, topic};
use tokio::runtime::Runtime;

const FLOW: &str = "east--west";
const LIMIT: Duration = Duration::from_secs(60);
const TOPICS: [&str; 2] = ["shop.orders", "shop.payments"];
const PARTITIONS: i32 = 4;
const KINDS: [(Kind, &str); 2] = [(Kind::Java, "java"), (Kind::Librdkafka, "librdkafka")];
/// Records that producers send and are not told of when a cluster dies, at most.
const IN_FLIGHT: u64 = 200;
/// For each application on each side.
const SOME: usize = 100;
// Kafka's numbers in ACLs.
const TOPIC: i8 = 2;
const PREFIXED: i8 = 4;
const ALL: i8 = 2;
const ALLOW: i8 = 3;

/// Two clusters, applications that work with both, and Strait between.
struct Shop {
    _world: World,
    east: Kafka,
    west: Kafka,
    strait: Strait,
    habit: Producers,
    producers: Vec<Application>,
    consumers: Vec<Application>,
}

/// Lets the application do everything with its topics.
fn allow(kafka: &Kafka) {
    let acl = Acl {
        resource_type: TOPIC,
        resource_name: "shop.".to_owned(),
        pattern_type: PREFIXED,
        principal: format!("User:{}", APPLICATION.0),
        host: "*".to_owned(),
        operation: ALL,
        permission: ALLOW,
    };
    let config = ClientConfig { bootstrap: vec![kafka.open_address()], ..ClientConfig::default() };
    let runtime = Runtime::new().expect("a runtime");
    let created = runtime.block_on(async { Cluster::connect(config).await?.create_acls(&[acl]).await });
    created.expect("answered").into_iter().for_each(|created| created.expect("created"));
}

/// How producers find the active side.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Producers {
    /// They move when Strait says that the side is open, as the manual asks.
    FollowTheActiveSide,
    /// They try both clusters in turn. A side that opens between two requests refuses the first and accepts the second, so these
    /// producers can reorder their own records.
    TryBothSides,
}

impl Shop {
    fn open(habit: Producers) -> Self {
        let world = World::enter();
        let (east, west) = [kafka::source(), kafka::target()]
            .map(|release| Kafka::start_for_application(release).expect("a cluster"))
            .into();
        for name in TOPICS {
            topic::create(&east, name, PARTITIONS, &[]).expect("a topic");
        }
        allow(&east);
        let plan = Plan::one_flow(&east.open_address(), &west.open_address(), "shop[.].*");
        let plan = plan.with("rename = \"identity\"\ngroup_interval_ms = 1000\nacl_interval_ms = 1000");
        let mut strait = Strait::start(world.folder(), &plan).expect("strait");
        strait.wait_state(FLOW, "running", LIMIT).expect("it copies");
        let rate = u32::try_from(settings::number("STRAIT_FAILOVER_RATE", 400)).expect("a rate");
        let start = |(kind, name): (Kind, &str), role| {
            let addresses = [&east, &west].map(|kafka| kafka.application_address().expect("it has names"));
            let follows = habit == Producers::FollowTheActiveSide && matches!(role, Role::Producer { .. });
            let bootstrap =
                Vec::from_iter(addresses.iter().take(if follows { 1 } else { 2 }).map(String::as_str));
            let (user, password) = APPLICATION;
            let options = Options {
                partitions: PARTITIONS,
                login: Some((user.to_owned(), password.to_owned())),
                ..Options::new(name, &bootstrap, &TOPICS)
            };
            Application::start(kind, role, options).expect("an application")
        };
        let producer = |kind| start(kind, Role::Producer { rate: rate / 2 });
        let consumer =
            |kind: (Kind, &str)| start(kind, Role::Consumer { group: format!("{}-group", kind.1) });
        let (producers, consumers) = (KINDS.map(producer).into(), KINDS.map(consumer).into());
        Self { _world: world, east, west, strait, habit, producers, consumers }
    }

    fn id(kafka: &Kafka) -> String {
        kafka.cluster_id().expect("an id")
    }

    /// Waits until all applications work at a cluster.
    fn wait_at(&self, cluster: &str) {
        for application in self.producers.iter().chain(&self.consumers) {
            application.wait_at(cluster, SOME, LIMIT).expect("it works");
        }
    }

    /// Producers follow to a side's cluster once it is open, and consumers once their offsets are there.
    fn move_applications(&mut self, side: &str) {
        let kafka = if side == "source" { &self.east } else { &self.west };
        let address = kafka.application_address().expect("it has names");
        let producers =
            (self.habit == Producers::FollowTheActiveSide).then_some(("side", &mut self.producers));
        for (field, applications) in producers.into_iter().chain([("groups_side", &mut self.consumers)]) {
            self.strait
                .wait_answer(&format!("/v1/flows/{FLOW}/active"), |active| active[field] == side)
                .expect("they can follow");
            for application in applications {
                application.move_to(&address).expect("told");
            }
        }
    }

    /// Begins an operation, moves the applications when it is time, and gives its report once it is done.
    fn operate(&mut self, verb: &str, options: &Value) -> Value {
        let id = self.strait.begin_operation(FLOW, verb, options).expect("begun");
        match verb {
            "promote" => self.move_applications("target"),
            "failback" => self.move_applications("source"),
            _ => {}
        }
        let report = self.strait.wait_operation(FLOW, &id).expect("it ends");
        println!("{verb}: {}", steps(&report));
        report
    }

    /// What is in both clusters, compared with what applications did so far.
    fn compare(&self) -> Outcome {
        let journals: Vec<Journal> = self
            .producers
            .iter()
            .chain(&self.consumers)
            .map(|application| application.look(Journal::clone))
            .collect();
        let journals: Vec<&Journal> = journals.iter().collect();
        compare(&journals, &[&self.east, &self.west]).expect("compared")
    }

    fn was_acknowledged_by(&self, cluster: &str, number: &Number) -> bool {
        let is_there =
            |journal: &Journal| journal.acknowledged.get(number).is_some_and(|at| at.cluster == cluster);
        self.producers.iter().any(|producer| producer.look(is_there))
    }

    /// Ends the producers, waits until consumers have read all and both clusters are level, and compares.
    fn close(mut self) -> Outcome {
        let written: Vec<Journal> =
            self.producers.drain(..).map(|one| one.stop().expect("stopped")).collect();
        let total: usize = written.iter().map(|journal| journal.acknowledged.len()).sum();
        for consumer in &self.consumers {
            let has_all = |journal: &Journal| {
                journal.processed.iter().map(|processed| &processed.number).collect::<BTreeSet<_>>().len()
                    >= total
            };
            consumer.wait("everything", LIMIT, has_all).expect("all is read");
        }
        let (east, west) = (&self.east, &self.west);
        let look = |_: &Strait| {
            let spans =
                [east, west].map(|kafka| TOPICS.iter().map(|name| topic::span(kafka, name)).sum::<i64>());
            Ok(if spans.iter().all(|span| *span >= total as i64) {
                Attempt::Done(())
            } else {
                Attempt::NotYet(format!("{spans:?}"))
            })
        };
        self.strait.wait("both clusters level", LIMIT, look).expect("level");
        let read: Vec<Journal> = self.consumers.drain(..).map(|one| one.stop().expect("stopped")).collect();
        let journals: Vec<&Journal> = written.iter().chain(&read).collect();
        for journal in &journals {
            println!(
                "{} {:?} could not work for {:.1?}",
                journal.application, journal.group, journal.longest_pause
            );
        }
        compare(&journals, &[&self.east, &self.west]).expect("compared")
    }
}

/// Each step with its seconds.
fn steps(report: &Value) -> String {
    let steps = report["operation"]["steps"].as_array().cloned().unwrap_or_default();
    let steps = steps.iter().map(|step| {
        let took = step["ended_at_ms"].as_i64().unwrap_or(0) - step["started_at_ms"].as_i64().unwrap_or(0);
        format!(
            "{} {took} ms ({})",
            step["step"].as_str().unwrap_or_default(),
            step["found"].as_str().unwrap_or_default()
        )
    });
    steps.collect::<Vec<_>>().join(", ")
}

fn unsent(report: &Value) -> u64 {
    let partitions = report["findings"]["unsent"].as_array().cloned().unwrap_or_default();
    partitions.iter().filter_map(|partition| partition["records"].as_u64()).sum()
}

#[test]
fn a_planned_move_loses_and_repeats_nothing() {
    let mut shop = Shop::open(Producers::FollowTheActiveSide);
    let (at_east, at_west) = (Shop::id(&shop.east), Shop::id(&shop.west));
    shop.wait_at(&at_east);
    let report = shop.operate("promote", &json!({}));
    assert_eq!(report["findings"]["granted_acls"], 1, "{report:#}");
    shop.wait_at(&at_west);
    for _ in 1..settings::number("STRAIT_FAILOVERS", 1) {
        shop.operate("failback", &json!({}));
        shop.wait_at(&at_east);
        shop.operate("promote", &json!({}));
        shop.wait_at(&at_west);
    }
    let outcome = shop.close();
    println!("{outcome}");
    assert!(outcome.is_exact(), "{outcome}");
}

#[test]
fn what_a_dead_source_took_along_is_reported_and_returns() {
    let mut shop = Shop::open(Producers::TryBothSides);
    let (at_east, at_west) = (Shop::id(&shop.east), Shop::id(&shop.west));
    let (mut written_again, mut replayed) = (0, 0);
    for round in 1..=settings::number("STRAIT_FAILOVERS", 1) {
        shop.wait_at(&at_east);
        let twice_at_west = if round == 1 { BTreeSet::new() } else { shop.compare().twice.swap_remove(1) };
        shop.east.kill().expect("killed");
        let report = shop.operate("failover", &json!({}));
        let operation = &report["operation"];
        let took =
            operation["ended_at_ms"].as_i64().unwrap_or(0) - operation["started_at_ms"].as_i64().unwrap_or(0);
        shop.wait_at(&at_west);
        shop.east.restart().expect("it is back");
        let report = shop.operate("reverse", &json!({}));
        let counted = shop.compare();
        let (lost, said) = (counted.missing[1].len() as u64, unsent(&report));
        // What a producer was not told of when the source died it has written again at the other side.
        let again =
            said.checked_sub(lost).unwrap_or_else(|| panic!("{said} are reported, {lost} lost: {report:#}"));
        println!(
            "round {round}: failover in {took} ms, {said} records never reached west; lost: {lost}, written again: {again}"
        );
        assert!(again <= IN_FLIGHT, "{report:#}");
        // The source may also have died after Strait had fetched a record and before its producer had read the acknowledgement.
        // That record is at west twice already, and only west has acknowledged it.
        let copied_and_written_again = &counted.twice[1] - &twice_at_west;
        assert!(copied_and_written_again.len() as u64 <= IN_FLIGHT, "{counted}");
        for number in &copied_and_written_again {
            assert!(shop.was_acknowledged_by(&at_west, number), "{number} was copied twice: {counted}");
        }
        written_again += again + copied_and_written_again.len() as u64;
        shop.operate("failback", &json!({ "unsent": "replay" }));
        replayed += said;
    }
    shop.wait_at(&at_east);
    let outcome = shop.close();
    println!("{outcome}");
    assert!(outcome.lost.is_empty() && outcome.skipped.values().all(BTreeSet::is_empty), "{outcome}");
    // The source keeps the records that are set aside, and gets their replay too.
    assert!(outcome.twice[0].len() as u64 <= written_again + replayed, "{outcome}");
    assert!(outcome.twice[1].len() as u64 <= written_again, "{outcome}");
}

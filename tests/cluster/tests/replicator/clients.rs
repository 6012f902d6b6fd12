//! Applications of users that move from one cluster to another. docs/clients.md has what this shows. `STRAIT_CLIENTS=1` tries all
//! set-ups with all clients, which takes some minutes.

use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, fs};

use strait_client::{Acl, ClientConfig, Cluster};
use strait_cluster_tests::access::APPLICATION;
use strait_cluster_tests::applications::{Application, Journal, Kind, Options, Role, compare};
use strait_cluster_tests::bootstrap::Bootstrap;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{ports, settings, topic};
use tokio::runtime::Runtime;

const LIMIT: Duration = Duration::from_secs(30);
// Kafka's numbers in ACLs.
const TOPIC: i8 = 2;
const PREFIXED: i8 = 4;
const ALL: i8 = 2;
const WRITE: i8 = 4;
const DENY: i8 = 2;
const ALLOW: i8 = 3;
const TOPICS: [&str; 2] = ["shop.orders", "shop.payments"];
const PARTITIONS: i32 = 2;
const KINDS: [(Kind, &str); 2] = [(Kind::Java, "java"), (Kind::Librdkafka, "librdkafka")];
/// For each application at each cluster.
const SOME: usize = 50;

fn options(name: &str, clusters: &[&Kafka]) -> Options {
    let addresses: Vec<String> = clusters.iter().filter_map(|kafka| kafka.application_address()).collect();
    let addresses: Vec<&str> = addresses.iter().map(String::as_str).collect();
    let (user, password) = APPLICATION;
    Options {
        partitions: PARTITIONS,
        login: Some((user.to_owned(), password.to_owned())),
        ..Options::new(name, &addresses, &TOPICS)
    }
}

fn secured() -> Kafka {
    let kafka = Kafka::start_for_application(OURS).expect("a broker");
    for name in TOPICS {
        topic::create(&kafka, name, PARTITIONS, &[]).expect("a topic");
    }
    kafka
}

fn config(kafka: &Kafka) -> ClientConfig {
    ClientConfig { bootstrap: vec![kafka.open_address()], ..ClientConfig::default() }
}

/// Takes the permission to write from the application's user.
fn deny_writes(kafka: &Kafka) {
    let acl = |operation, permission| Acl {
        resource_type: TOPIC,
        resource_name: "shop.".to_owned(),
        pattern_type: PREFIXED,
        principal: format!("User:{}", APPLICATION.0),
        host: "*".to_owned(),
        operation,
        permission,
    };
    let acls = [acl(ALL, ALLOW), acl(WRITE, DENY)];
    let outcomes = Runtime::new()
        .expect("a runtime")
        .block_on(async { Cluster::connect(config(kafka)).await?.create_acls(&acls).await });
    for outcome in outcomes.expect("answered") {
        outcome.expect("created");
    }
}

/// They keep what was refused, lose nothing when a cluster dies, and go where they are told.
#[test]
fn applications_find_the_other_cluster() {
    let (east, west) = (secured(), secured());
    let [at_east, at_west] = [&east, &west].map(|kafka| kafka.cluster_id().expect("an id"));
    let start = |(kind, name), role: &str| {
        let role = match role {
            "producer" => Role::Producer { rate: 200 },
            _ => Role::Consumer { group: format!("{name}-group") },
        };
        Application::start(kind, role, options(name, &[&east, &west])).expect("started")
    };
    let mut producers = KINDS.map(|kind| start(kind, "producer"));
    let mut consumers = KINDS.map(|kind| start(kind, "consumer"));
    let wait_at = |applications: &[Application], cluster: &str| {
        for application in applications {
            application.wait_at(cluster, SOME, LIMIT).expect("it works");
        }
    };
    wait_at(&producers, &at_east);
    wait_at(&consumers, &at_east);

    let address = west.application_address().expect("it has names");
    for application in producers.iter_mut().chain(&mut consumers) {
        application.move_to(&address).expect("told");
    }
    wait_at(&producers, &at_west);
    wait_at(&consumers, &at_west);

    let address = east.application_address().expect("it has names");
    producers.iter_mut().for_each(|producer| producer.move_to(&address).expect("told"));
    wait_at(&producers, &at_east);
    deny_writes(&east);
    wait_at(&producers, &at_west);

    let written = producers.map(|producer| producer.stop().expect("stopped"));
    let acknowledged_at =
        |cluster: &str| -> usize { written.iter().map(|journal| journal.successes_at(cluster)).sum() };
    for (cluster, kafka) in [(&at_east, &east), (&at_west, &west)] {
        let address = kafka.application_address().expect("it has names");
        for consumer in &mut consumers {
            consumer.move_to(&address).expect("told");
            let wanted = acknowledged_at(cluster);
            let has_all = |journal: &Journal| journal.successes_at(cluster) >= wanted;
            consumer.wait("all of a cluster", LIMIT, has_all).expect("all are read");
        }
    }
    let read = consumers.map(|consumer| consumer.stop().expect("stopped"));
    let journals: Vec<&Journal> = written.iter().chain(&read).collect();
    let outcome = compare(&journals, &[&east, &west]).expect("compared");
    for journal in journals {
        let pauses = journal.moves.iter().map(|step| step.pause);
        println!("{}: {:.1?}", journal.application, pauses.collect::<Vec<_>>());
    }
    assert!(outcome.lost.is_empty(), "{outcome}");
    assert!(
        outcome.twice.iter().chain(&outcome.late).chain(outcome.skipped.values()).all(|set| set.is_empty()),
        "{outcome}"
    );
}

/// Tells clients that their topics moved, or that they are back.
fn set_moved(kafka: &Kafka, topics: &[&str], are_moved: bool) {
    let topics: Vec<String> = topics.iter().map(ToString::to_string).collect();
    let outcomes = Runtime::new().expect("a runtime").block_on(async {
        Cluster::connect(config(kafka)).await?.set_clients_moved(&topics, are_moved).await
    });
    for (topic, outcome) in outcomes.expect("answered") {
        assert_eq!(outcome, Ok(true), "{topic}");
    }
}

/// A producer and a consumer that leave it to their client to find the other cluster.
fn pair(kind: Kind, name: &str, address: &str, topics: &[&str]) -> [Application; 2] {
    let roles = [Role::Producer { rate: 100 }, Role::Consumer { group: name.to_owned() }];
    roles.map(|role| {
        let (partitions, patience) = (PARTITIONS, Duration::from_secs(600));
        let options = Options { partitions, patience, ..Options::new(name, &[address], topics) };
        Application::start(kind, role, options).expect("started")
    })
}

/// Lets applications recreate their client, from the same address, where it does not find the other cluster itself.
fn renew(applications: &mut [(Kind, String, Application)]) {
    for (kind, address, application) in applications {
        if *kind != Kind::Java {
            application.move_to(address).expect("told");
        }
    }
}

/// Java's client follows `strait tools bootstrap`, or a list of both clusters: when a cluster dies, and when our broker sends it away.
#[test]
fn clients_follow_the_active_cluster() {
    let world = World::enter();
    let [east, west] = [(); 2].map(|()| Kafka::start(OURS).expect("a broker"));
    for (kafka, name) in [&east, &west].into_iter().flat_map(|kafka| TOPICS.map(|name| (kafka, name))) {
        topic::create(kafka, name, PARTITIONS, &[]).expect("a topic");
    }
    let [at_east, at_west] = [&east, &west].map(|kafka| kafka.cluster_id().expect("an id"));
    let (east_address, west_address) = (east.address(), west.address());
    let clusters = [("east", east_address.as_str()), ("west", &west_address)];
    let server = Bootstrap::start(world.folder(), &clusters).expect("started");
    server.activate("east").expect("told");
    let mut kinds = vec![(Kind::Java, "java"), (Kind::Librdkafka, "librdkafka")];
    let mut addresses = vec![("server", server.address())];
    if settings::number("STRAIT_CLIENTS", 0) == 1 {
        kinds.push((Kind::FranzGo, "franz-go"));
        addresses.push(("list", format!("{east_address},{west_address}")));
    }
    // With a list a client may begin at either cluster, so for now only one takes it.
    set_moved(&west, &TOPICS, true);
    let mut applications = Vec::new();
    for (kind, client) in kinds {
        for (way, address) in &addresses {
            let pair = pair(kind, &format!("{client}-{way}"), address, &TOPICS);
            applications.extend(pair.map(|application| (kind, address.clone(), application)));
        }
    }
    let wait_all = |applications: &[(Kind, String, Application)], cluster: &str| {
        for (.., application) in applications {
            application.wait_at(cluster, SOME, LIMIT).expect("it works");
        }
    };
    wait_all(&applications, &at_east);

    set_moved(&west, &TOPICS, false);
    server.activate("west").expect("told");
    east.kill().expect("killed");
    renew(&mut applications);
    wait_all(&applications, &at_west);

    east.restart().expect("started again");
    server.activate("east").expect("told");
    set_moved(&west, &TOPICS, true);
    renew(&mut applications);
    wait_all(&applications, &at_east);

    let stop = |(.., application): (Kind, String, Application)| application.stop().expect("stopped");
    let journals: Vec<Journal> = applications.into_iter().map(stop).collect();
    for journal in &journals {
        let role = if journal.group.is_some() { "consumer" } else { "producer" };
        let pauses = journal.moves.iter().map(|step| step.pause);
        println!("{} {role}: {:.1?}", journal.application, pauses.collect::<Vec<_>>());
    }
    let outcome = compare(&journals.iter().collect::<Vec<_>>(), &[&east, &west]).expect("compared");
    assert!(outcome.lost.is_empty(), "{outcome}");
}

const HOST: &str = "kafka.strait.test";
/// Names the file that is `/etc/hosts` in the test's own mount namespace.
const HOSTS_FILE: &str = "STRAIT_HOSTS_FILE";

/// Overwrites the file in place: the name is never missing, so no name server is asked.
fn point_host(hosts: &Path, address: &str) {
    let file = fs::OpenOptions::new().write(true).open(hosts).expect("the hosts file");
    let own = fs::read_to_string("/proc/sys/kernel/hostname").expect("this machine's name");
    file.write_all_at(format!("{address} {HOST}\n127.0.0.1 localhost {own}").as_bytes(), 0).expect("written");
}

/// Runs a test of this program again, where only it and its children see another `/etc/hosts`.
fn run_with_own_hosts(test: &str) {
    let hosts = tempfile::NamedTempFile::new().expect("a file");
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--mount", "sh", "-c", r#"mount --bind "$0" /etc/hosts && exec "$@""#]);
    command.arg(hosts.path()).arg(env::current_exe().expect("this program")).args([
        test,
        "--ignored",
        "--nocapture",
    ]);
    command.env(HOSTS_FILE, hosts.path()).env("JAVA_ARGS", "-Dsun.net.inetaddr.ttl=1");
    assert!(command.status().expect("unshare").success());
}

/// Java's client has to arrive alone. Others that do not are told to replace their client, which is printed.
fn follow_host(applications: &mut [(Kind, Application)], address: &str, kafka: &Kafka) {
    let (cluster, deadline) = (kafka.cluster_id().expect("an id"), Instant::now() + LIMIT);
    for (kind, application) in applications {
        let patience = deadline.saturating_duration_since(Instant::now()).max(Duration::from_secs(5));
        let is_alone = application.wait_at(&cluster, SOME, patience).is_ok();
        if !is_alone {
            assert_ne!(*kind, Kind::Java, "it did not follow the name");
            application.move_to(address).expect("told");
            application.wait_at(&cluster, SOME, LIMIT).expect("it works");
        }
        let (group, pause) =
            application.look(|journal| (journal.group.clone(), journal.moves.last().map(|last| last.pause)));
        println!("{kind:?}, group {group:?}: arrived alone: {is_alone}, pause {pause:.1?}");
    }
}

/// One host name is the bootstrap address, and gets the address of the other cluster.
#[test]
#[ignore = "needs a mount namespace and Go; `tests/run long` runs it"]
fn clients_follow_a_host_name() {
    const TEST: &str = "clients::clients_follow_a_host_name";
    let Some(hosts) = env::var_os(HOSTS_FILE) else { return run_with_own_hosts(TEST) };
    let (hosts, port, addresses) = (Path::new(&hosts), ports::free(), ["127.0.0.2", "127.0.0.3"]);
    point_host(hosts, addresses[0]);
    // A topic for each client: producers that move keep their ids, which the other cluster may give to another producer.
    let topics = ["java", "librdkafka", "franz-go"];
    let [east, west] = addresses.map(|address| {
        let listeners = format!("listeners=PLAINTEXT://127.0.0.1:{{port}},NAMED://{address}:{port}");
        let protocols = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,NAMED:PLAINTEXT";
        let kafka = Kafka::start_with(OURS, &[&listeners, protocols]).expect("a broker");
        topics.iter().for_each(|name| topic::create(&kafka, name, PARTITIONS, &[]).expect("a topic"));
        kafka
    });
    let address = format!("{HOST}:{port}");
    let kinds = [(Kind::FranzGo, "franz-go")].into_iter().chain(KINDS);
    let mut applications: Vec<_> =
        kinds.flat_map(|(kind, name)| pair(kind, name, &address, &[name]).map(|one| (kind, one))).collect();
    follow_host(&mut applications, &address, &east);

    println!("the old cluster dies");
    point_host(hosts, addresses[1]);
    east.kill().expect("killed");
    follow_host(&mut applications, &address, &west);

    println!("clients are sent away");
    east.restart().expect("started again");
    point_host(hosts, addresses[0]);
    set_moved(&west, &topics, true);
    follow_host(&mut applications, &address, &east);

    let journals: Vec<Journal> =
        applications.into_iter().map(|(_, one)| one.stop().expect("stopped")).collect();
    let outcome = compare(&journals.iter().collect::<Vec<_>>(), &[&east, &west]).expect("compared");
    assert!(outcome.lost.is_empty(), "{outcome}");
}

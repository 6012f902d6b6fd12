//! `strait check` on Apache Kafka: it names each cause, and its fix repairs it.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use rdkafka::producer::BaseRecord;
use serde_json::Value;
use strait_client::{Acl, ClientConfig, Cluster, SaslConfig, Secret, SecretSource, Security};
use strait_cluster_tests::bridge::Bridge;
use strait_cluster_tests::kafka::{CURRENT, Kafka, OURS};
use strait_cluster_tests::secured::{Files, Listener, PLAIN_PASSWORD, Secured};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{Attempt, HANG};
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, binary, groups, numbered, ports, topic, wait};

/// Kafka's codes with the words of `kafka-acls.sh`.
const OPERATIONS: [(i8, &str); 7] = [
    (3, "Read"),
    (4, "Write"),
    (5, "Create"),
    (7, "Alter"),
    (8, "Describe"),
    (10, "DescribeConfigs"),
    (11, "AlterConfigs"),
];
const RESOURCES: [(i8, &str); 4] =
    [(2, "--topic"), (3, "--group"), (4, "--cluster"), (5, "--transactional-id")];

/// Runs the check, and returns its exit code and the findings that are not `ok`.
pub(crate) fn check(file: &Path) -> (Option<i32>, Vec<Value>) {
    let output =
        Command::new(binary::path()).arg("check").arg(file).args(["-o", "json"]).output().expect("it runs");
    let report: Value = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{}", String::from_utf8_lossy(&output.stderr)));
    let findings = report["findings"].as_array().expect("findings");
    (output.status.code(), findings.iter().filter(|finding| finding["level"] != "ok").cloned().collect())
}

/// ACLs take a moment to reach the broker.
fn check_until(file: &Path, what: &str, is_expected: impl Fn(&[Value]) -> bool) -> (Option<i32>, Vec<Value>) {
    let attempt = || {
        let (code, problems) = check(file);
        Ok(if is_expected(&problems) {
            Attempt::Done((code, problems))
        } else {
            Attempt::NotYet(format!("{problems:#?}"))
        })
    };
    wait::until(what, HANG, attempt).expect("the findings")
}

fn fix_of(finding: &Value) -> Vec<&str> {
    finding["fix"].as_str().unwrap_or_default().split(' ').map(|word| word.trim_matches('\'')).collect()
}

/// The ACLs that a printed command creates. Starting Kafka's tool for each of a hundred commands would take minutes.
fn acls_of(command: &[&str]) -> Vec<Acl> {
    let values = |option: &str| {
        command.windows(2).filter(|pair| pair[0] == option).map(|pair| pair[1]).collect::<Vec<_>>()
    };
    let Some((resource_type, option)) = RESOURCES.into_iter().find(|(_, option)| command.contains(option))
    else {
        return Vec::new();
    };
    let names = if option == "--cluster" { vec!["kafka-cluster"] } else { values(option) };
    let mut acls = Vec::new();
    for (operation, _) in OPERATIONS.into_iter().filter(|(_, name)| values("--operation").contains(name)) {
        acls.extend(names.iter().map(|name| Acl {
            resource_type,
            resource_name: (*name).to_owned(),
            pattern_type: if command.contains(&"prefixed") { 4 } else { 3 },
            principal: values("--allow-principal").concat(),
            host: "*".to_owned(),
            operation,
            permission: 3,
        }));
    }
    acls
}

/// A cluster's super user.
struct Admin<'a> {
    kafka: &'a Kafka,
    runtime: tokio::runtime::Runtime,
    cluster: Cluster,
}

impl<'a> Admin<'a> {
    fn of(kafka: &'a Kafka) -> Result<Self> {
        let sasl = SaslConfig::Plain {
            username: "harness".to_owned(),
            password: SecretSource::Value(Secret::new("harness-password".to_owned())),
        };
        let security = Security { tls: None, sasl: Some(sasl) };
        let config = ClientConfig {
            bootstrap: Vec::from_iter(kafka.application_address()),
            security,
            ..ClientConfig::default()
        };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let cluster = runtime.block_on(Cluster::connect(config))?;
        Ok(Self { kafka, runtime, cluster })
    }

    fn create(&self, acls: &[Acl]) {
        let results = self.runtime.block_on(self.cluster.create_acls(acls)).expect("an answer");
        assert!(results.iter().all(Result::is_ok), "{results:?}");
    }

    fn delete(&self, acl: &Acl) {
        let results =
            self.runtime.block_on(self.cluster.delete_acls(std::slice::from_ref(acl))).expect("an answer");
        assert!(results.iter().all(Result::is_ok), "{results:?}");
    }

    /// Runs a printed command with Kafka's own tool, on the listener where the super user can log in.
    fn run_tool(&self, command: &[&str]) -> Result<()> {
        let file = self.kafka.folder()?.join("admin.properties");
        let login = r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="harness" password="harness-password";"#;
        fs::write(
            &file,
            format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={login}\n"),
        )?;
        let (file, address) = (file.to_string_lossy(), self.kafka.application_address().unwrap_or_default());
        let open = self.kafka.open_address();
        ensure!(
            command[..5]
                == ["kafka-acls.sh", "--bootstrap-server", &open, "--command-config", "admin.properties"],
            "{command:?}"
        );
        let arguments =
            [&["--bootstrap-server", &address, "--command-config", &file][..], &command[5..]].concat();
        self.kafka.tool("org.apache.kafka.tools.AclCommand", &arguments).map(drop)
    }
}

fn wait_reverse_flow(strait: &mut Strait, level: &str, found: &str) {
    let is_shown = |check: &Value| {
        check["check"] == "reverse_flow"
            && check["level"] == level
            && check["found"].as_str().is_some_and(|text| text.contains(found))
    };
    let shows =
        |readiness: &Value| readiness["checks"].as_array().is_some_and(|all| all.iter().any(is_shown));
    strait.wait_answer("/v1/flows/east--west/readiness", shows).expect("the check of the reverse flow");
}

#[test]
fn each_missing_permission_is_named_and_its_fix_repairs_it() {
    let world = World::enter();
    let [east, west] = [(); 2].map(|()| Kafka::start_secured(CURRENT).expect("a cluster"));
    topic::create(&east, "orders", 2, &["cleanup.policy=compact"]).expect("a topic");
    numbered::fill(&east, "orders", "record", 0..10);
    groups::commit(&east, "billing", &[("orders", 0, 4)]).expect("committed");
    let admins =
        [("east", Admin::of(&east).expect("a client")), ("west", Admin::of(&west).expect("a client"))];
    let admin = |finding: &Value| {
        &admins.iter().find(|(alias, _)| finding["subject"] == *alias).expect("a cluster").1
    };
    let (file, keys) = (
        world.folder().join("check.toml"),
        "groups = [\"billing\"]\nsync_client_quotas = true\nrename = \"identity\"",
    );
    let clusters = format!(
        "clusters.east.bootstrap = \"{}\"\nclusters.west.bootstrap = \"{}\"",
        east.open_address(),
        west.open_address()
    );
    fs::write(
        &file,
        format!("{clusters}\n[[flows]]\nsource = \"east\"\ntarget = \"west\"\ntopics = [\"orders\"]\n{keys}"),
    )
    .expect("written");

    // From no permission at all, one round of fixes is enough. Kafka's own tool runs one command of each form.
    let (code, problems) = check(&file);
    assert_eq!(code, Some(3), "{problems:#?}");
    let (mut granted, mut forms) = (Vec::new(), BTreeSet::new());
    for problem in problems.iter().filter(|problem| problem["check"] == "permissions") {
        let (command, admin) = (fix_of(problem), admin(problem));
        let acls = acls_of(&command);
        match forms.insert(acls[0].resource_type) {
            true => admin.run_tool(&command).expect("the printed command"),
            false => admin.create(&acls),
        }
        granted.extend(acls.into_iter().map(|acl| (problem.clone(), acl)));
    }
    assert_eq!(check_until(&file, "no problem", <[Value]>::is_empty).0, Some(0));

    let mut removed = 0;
    for (problem, acl) in &granted {
        let same_resource = |other: &Acl| {
            (other.resource_type, &other.resource_name) == (acl.resource_type, &acl.resource_name)
        };
        let is_implied_by = |operations: &[i8]| {
            granted.iter().any(|(of, other)| {
                of["subject"] == problem["subject"]
                    && same_resource(other)
                    && operations.contains(&other.operation)
            })
        };
        let is_needless = match acl.operation {
            5 => problem["subject"] == "east" && acl.resource_name == "orders",
            8 => is_implied_by(&[3, 4, 7]),
            10 => is_implied_by(&[11]),
            _ => false,
        };
        if is_needless {
            continue;
        }
        admin(problem).delete(acl);
        let (code, problems) =
            check_until(&file, &format!("a problem without {acl:?}"), |problems| !problems.is_empty());
        let (_, operation) =
            OPERATIONS.into_iter().find(|(code, _)| *code == acl.operation).expect("an operation");
        let name = if acl.resource_type == 4 { "the cluster" } else { acl.resource_name.as_str() };
        let [found] = &problems[..] else { panic!("{acl:?}: {problems:#?}") };
        let words = found["found"].as_str().expect("a text");
        assert!(
            found["subject"] == problem["subject"]
                && words.contains(&format!("lacks {operation} on"))
                && words.contains(name),
            "{acl:?}: {found}"
        );
        assert_eq!(code, Some(if name.starts_with("__strait_canary") { 0 } else { 3 }), "{found}");
        assert_eq!(acls_of(&fix_of(found)), std::slice::from_ref(acl));
        admin(found).create(&acls_of(&fix_of(found)));
        check_until(&file, &format!("no problem with {acl:?}"), <[Value]>::is_empty);
        removed += 1;
    }
    println!("{removed} of {} permissions were removed in turn", granted.len());
    assert!(removed >= 50, "{removed}");
    assert!(
        !topic::names(&west).expect("topics").iter().any(|name| name.contains("strait")),
        "the check created a topic"
    );

    // What the check asks for is enough for the copy and for a promote.
    let plan = Plan::one_flow(&east.open_address(), &west.open_address(), "orders").with(keys);
    let mut strait = Strait::start(world.folder(), &plan).expect("strait");
    strait.wait_state("east--west", "running", HANG).expect("running");
    // Readiness asks for the same permissions, such as the one to commit a group's offsets on the way back.
    let (problem, to_commit) = granted
        .iter()
        .find(|(of, acl)| of["subject"] == "east" && acl.resource_name == "billing" && acl.operation == 3)
        .expect("Read on the group");
    admin(problem).delete(to_commit);
    wait_reverse_flow(&mut strait, "failure", "Read on the group billing at east");
    admin(problem).create(std::slice::from_ref(to_commit));
    wait_reverse_flow(&mut strait, "ok", "");
    let run = |line: &str| {
        let output = Command::new(binary::path())
            .args(line.split(' '))
            .args(["--address", &strait.address()])
            .output()
            .expect("it runs");
        assert!(
            output.status.success(),
            "{line}: {}",
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
        );
    };
    run("flow wait east--west --timeout 120s");
    run("move east--west --to west --yes --force --quiet-for 500ms");
    assert_eq!(numbered::values(&west, "orders").expect("records"), numbered::expected("record", 0..10));
    strait.wait_state("west--east", "running", HANG).expect("the reverse flow");
    topic::wait_for_partitions(&east, "west.heartbeats", 1)
        .expect("the reverse flow's copy of the heartbeats");
    assert!(!strait.log().contains("AUTHORIZATION_FAILED"), "{}", strait.log());
}

#[test]
#[ignore = "it creates certificates and starts two more brokers of Apache Kafka, which takes a minute"]
fn a_failed_connection_is_explained() {
    let world = World::enter();
    let files = Files::make(world.folder()).expect("certificates");
    let (east, west) =
        (Secured::start(CURRENT, &files).expect("the source"), Kafka::start(OURS).expect("the target"));
    topic::create(&east.kafka, "orders", 1, &[]).expect("a topic");
    let file = world.folder().join("check.toml");
    let problems = |address: &str, tables: &[&str]| {
        let flow = "[[flows]]\nsource = \"east\"\ntarget = \"west\"";
        let text = format!(
            "[clusters.west]\nbootstrap = \"{}\"\n[clusters.east]\nbootstrap = \"{address}\"\n{}\n{flow}",
            west.address(),
            tables.join("\n")
        );
        fs::write(&file, text).expect("written");
        let (code, problems) = check(&file);
        (code, Value::from(problems).to_string())
    };
    let tls = |authority: &str| format!("tls = {{ ca_file = \"{}\" }}", files.path(authority));
    let sasl = |password: &str| {
        format!("sasl = {{ mechanism = \"PLAIN\", username = \"strait\", password = \"{password}\" }}")
    };
    let (trusted, login, address) = (tls("ca.pem"), sasl(PLAIN_PASSWORD), east.address(Listener::SaslSsl));
    assert_eq!(problems(&address, &[&trusted, &login]), (Some(0), "[]".to_owned()));

    let nowhere = format!("127.0.0.1:{}", ports::free());
    let expect = |address: &str, tables: &[&str], cause: &str, fix: &str| {
        let (code, said) = problems(address, tables);
        assert!(
            code == Some(3) && said.contains(cause) && said.contains(fix) && !said.contains("canary"),
            "{cause}: {code:?} {said}"
        );
    };
    expect(
        &address,
        &[&trusted, &sasl("wrong-canary")],
        "the login was refused",
        "the password or the mechanism in [clusters.east.sasl]",
    );
    expect(&address, &[&tls("stranger.pem"), &login], "unknown authority", "Set clusters.east.tls.ca_file");
    expect(&address, &[&login], "another security protocol", "add [clusters.east.tls]");
    expect(&address, &[&trusted], "another security protocol", "add [clusters.east.sasl]");
    expect(
        &address.replace("127.0.0.1", "localhost"),
        &[&trusted, &login],
        "another host name",
        "subject alternative names",
    );
    expect(&nowhere, &[], "the bootstrap address is unreachable", "Correct clusters.east.bootstrap");
    drop(east);

    let listen = format!("127.0.0.1:{}", ports::free());
    let _far = Kafka::start_with_far_listener(CURRENT, &listen, &nowhere)
        .expect("a broker that advertises another address");
    expect(&listen, &[], "advertised address is unreachable", "Set advertised.listeners of broker");
}

#[test]
fn settings_that_cannot_work_are_named() {
    let bridge = Bridge::enter_ours(&[], &[]);
    topic::create(&bridge.east, "late", 1, &[]).expect("a topic");
    let mut writer = Writer::open(&bridge.east.address(), &[]).expect("a producer");
    for _ in 0..10 {
        writer.send(BaseRecord::<str, str>::to("late").payload("record")).expect("sent");
    }
    writer.flush().expect("acknowledged");
    admin::delete_records(&bridge.east, "late", 0, 4).expect("deleted");
    let mut strait = bridge.strait("translated", "late", "");
    let partitions = "/v1/flows/east--west/partitions";
    strait.wait_answer(partitions, |answer| answer["partitions"][0]["position"] == 10).expect("copied");
    strait.stop(HANG).expect("stopped");

    let file = bridge.folder("check").join("check.toml");
    for (setting, code, found) in [
        ("replication_factor = 3", 3, "replication_factor is 3"),
        ("topic_settings = [{ topics = ['lait'], offsets = 'same' }]", 0, "`lait` matches no topic"),
        ("offsets = 'same'", 3, "late was already copied without preserving its offsets"),
    ] {
        let (east, west) = (bridge.east.address(), bridge.west.address());
        let clusters =
            format!("[clusters.east]\nbootstrap = '{east}'\n[clusters.west]\nbootstrap = '{west}'");
        fs::write(&file, format!("{clusters}\n[[flows]]\nsource = 'east'\ntarget = 'west'\n{setting}"))
            .expect("written");
        let (exit, problems) = check(&file);
        let problems = Value::from(problems).to_string();
        assert!(exit == Some(code) && problems.contains(found), "{setting}: {exit:?}, {problems}");
    }
}

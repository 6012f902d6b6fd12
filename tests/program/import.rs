//! What `strait config import` and `strait replicate --mm2` make of MirrorMaker 2's files, by the real program.

// Logins, networks and other replicators.
mod logins;
// MirrorMaker 1 and uReplicator.
mod mirror_maker_1;

use std::fs::{File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Command, Output};

use strait_replicator::config::{Configuration, Flow};

/// Two clusters and a flow, without their last line.
const TWO: &str =
    "clusters = a, b\na.bootstrap.servers = a:1\nb.bootstrap.servers = b:1\na->b.enabled = true\n";

fn strait(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
    command.current_dir(env!("CARGO_MANIFEST_DIR")).args(arguments).output().expect("the program runs")
}

fn said(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn import(file: &str, expected: &str) -> String {
    let output = strait(&["config", "import", &format!("tests/mm2/{file}")]);
    let said = said(&output);
    assert_eq!(output.status.code(), Some(0), "{said}");
    assert_eq!(String::from_utf8_lossy(&output.stdout), expected, "{file}");
    said
}

/// Imports files together.
fn import_files(files: &[(&str, &[u8])]) -> Output {
    let folder = tempfile::tempdir().expect("a folder");
    let written = files.iter().map(|(name, bytes)| {
        let path = folder.path().join(name);
        std::fs::write(&path, bytes).expect("written");
        path
    });
    let written: Vec<PathBuf> = written.collect();
    let paths = written.iter().map(|path| path.to_str().expect("UTF-8"));
    strait(&["config", "import"].into_iter().chain(paths).collect::<Vec<_>>())
}

/// Imports a text and gives the exit code and what was said.
fn import_text(name: &str, text: &str) -> (Option<i32>, String) {
    let output = import_files(&[(name, text.as_bytes())]);
    (output.status.code(), said(&output))
}

/// What texts become together, and what was said.
#[track_caller]
fn imported(files: &[(&str, &str)]) -> (Configuration, String) {
    let files: Vec<(&str, &[u8])> = files.iter().map(|(name, text)| (*name, text.as_bytes())).collect();
    let output = import_files(&files);
    assert_eq!(output.status.code(), Some(0), "{}", said(&output));
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let source = config::File::from_str(&text, config::FileFormat::Toml);
    let read = config::Config::builder().add_source(source).build().expect("TOML");
    (read.try_deserialize().expect("a configuration"), said(&output))
}

/// The only flow of two clusters with these settings.
#[track_caller]
fn flow_of(settings: &str) -> (Flow, String) {
    let (configuration, said) = imported(&[("mm2.properties", &format!("{TWO}{settings}\n"))]);
    let [flow] = configuration.flows.as_slice() else { panic!("{settings}: {:?}", configuration.flows) };
    (flow.clone(), said)
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "`{part}` is missing in: {text}");
    }
}

#[track_caller]
fn assert_refused(line: &str, parts: &[&str]) {
    let (code, said) = import_text("mm2.properties", &format!("{TWO}{line}\n"));
    assert_eq!(code, Some(2), "{line}: {said}");
    assert_has(&said, &["can't be honoured"]);
    assert_has(&said, parts);
}

#[test]
fn the_sample_file() {
    let said = import("sample.properties", include_str!("../mm2/sample.toml"));
    assert_has(
        &said,
        &[
            "  tasks.max: a flow needs no tasks",
            "backup->primary.topics: the flow is not enabled",
            "config.storage.replication.factor, offset.storage.replication.factor, status.storage.replication.factor: it is for Connect workers",
        ],
    );
}

#[test]
fn two_way_flows_with_keys_at_every_level() {
    let said = import("two-way.properties", include_str!("../mm2/two-way.toml"));
    assert_has(
        &said,
        &[
            "consumer.isolation.level, use.defaults.from: MirrorMaker 2 ignores this key without a prefix",
            "us-west->us-west.2.target.consumer.isolation.level: Strait does not use this kind of client on a source cluster",
            "us-west->us-west.2.topcis: unknown; the nearest known key is `topics`",
            "emit.heartbeat.enabled: unknown; the nearest known key is `emit.heartbeats.enabled`",
            "us-west->us-east.enabled: it names a cluster that is not in `clusters`",
            "us-west->us-west.2.consumer.fetch.max.bytes, us-west.producer.batch.size: it tunes",
            "us-west.2.offset.flush.interval.ms: it is for Connect workers",
        ],
    );
}

#[test]
fn stores_and_secrets() {
    let said = import("secured.properties", include_str!("../mm2/secured.toml"));
    assert_has(
        &said,
        &[
            "east.ssl.key.password: the secret is in plain text",
            "config.providers.mounted.param.allowed.paths: Strait does not restrict what a provider may read",
            "ssl.truststore.location, ssl.truststore.password: not used with security.protocol SASL_PLAINTEXT",
        ],
    );
}

#[test]
fn the_codec_of_the_producer_is_used() {
    for (lines, codec, level, note) in [
        ("b.producer.compression.type = LZ4", "lz4", None, ""),
        (
            "b.producer.compression.type = lz4\na->b.producer.override.compression.type = gzip",
            "gzip",
            None,
            "",
        ),
        (
            "b.producer.compression.type = zstd\nb.producer.compression.zstd.level = 19",
            "zstd",
            Some(9),
            "level 9",
        ),
        ("b.producer.compression.type = none", "source", None, "keep the codec"),
        ("b.producer.compression.type = brotli", "source", None, "`brotli` is not one of"),
        ("a.producer.compression.type = zstd", "source", None, "producer.override"),
    ] {
        let (configuration, said) = imported(&[("mm2.properties", &format!("{TWO}{lines}\n"))]);
        let flow = &configuration.flows[0];
        assert_eq!((flow.compression.name(), flow.compression_level), (codec, level), "{lines}");
        assert_has(&said, &[note]);
    }
}

#[test]
fn patterns_of_java() {
    import("look-ahead.properties", include_str!("../mm2/look-ahead.toml"));
}

#[test]
fn connectors_in_json() {
    let said = import("connector.json", include_str!("../mm2/connector.toml"));
    assert_has(&said, &["producer.override.linger.ms: it tunes", "tasks.max"]);
    let one =
        r#"{"connector.class": "MirrorSourceConnector", "source.cluster.alias": "a", "transforms": "x"}"#;
    let (code, said) = import_text("one.json", one);
    assert_eq!(code, Some(2));
    assert_has(&said, &["transforms = x", "a.bootstrap.servers = missing"]);
    assert_eq!(import_text("empty.json", "{}").0, Some(2));
    assert_has(&import_text("bad.json", "{\n[").1, &["line 2"]);
}

#[test]
fn resources_of_strimzi() {
    let said = import("strimzi.yaml", include_str!("../mm2/strimzi.toml"));
    assert_has(
        &said,
        &[
            "mount the Secret `mirror-user` as the folder /etc/strait/mirror-user",
            "spec.replicas, spec.version",
            "spec.mirrors[0].sourceConnector.tasksMax: a flow needs no tasks",
        ],
    );
    import("strimzi-v1.yaml", include_str!("../mm2/strimzi-v1.toml"));
}

#[test]
fn what_is_written_is_accepted() {
    let folder = tempfile::tempdir().expect("a folder");
    let output = folder.path().join("strait.toml");
    let output = output.to_str().expect("UTF-8");
    let import = ["config", "import", "tests/mm2/two-way.properties", "--output", output];
    assert_eq!(strait(&import).status.code(), Some(0));
    assert_eq!(strait(&["check", "--offline", output]).status.code(), Some(0));
    let again = strait(&import);
    assert_eq!(again.status.code(), Some(2), "a file that is there is not written over");
}

#[test]
fn what_cannot_be_honoured_is_refused() {
    for (line, part) in [
        (
            "replication.policy.class = com.example.Policy",
            "replication.policy.class = com.example.Policy: custom classes",
        ),
        (
            "a->b.topic.filter.class = com.example.Filter",
            "a->b.topic.filter.class = com.example.Filter: custom classes",
        ),
        ("a->b.transforms = mask", "a->b.transforms = mask: records can't be transformed"),
        ("a.consumer.interceptor.classes = com.example.I", "interceptors are Java classes"),
        (
            "a.security.protocol = SASL_SSL",
            "a.sasl.jaas.config = missing: a login must be given for GSSAPI, the default",
        ),
        ("a.security.protocol = TLS", "a.security.protocol = TLS: expected PLAINTEXT, SSL"),
        (
            "a.consumer.security.protocol = SSL",
            "a.consumer.security.protocol = SSL: all clients of a cluster",
        ),
        (
            "a->b.source.cluster.bootstrap.servers = c:1",
            "the same connection settings for all flows of a cluster",
        ),
        ("a->b.replication.factor = 0", "a->b.replication.factor = 0: expected -1"),
        ("a->b.replication.factor = two", "a->b.replication.factor = two: expected an integer"),
        ("a->b.sync.topic.configs.enabled = yes", "sync.topic.configs.enabled = yes: expected true or false"),
        (
            "a->b.sync.topic.acls.interval.seconds = 0",
            "a->b.sync.topic.acls.interval.seconds = 0: expected at least 1",
        ),
        ("b->a.enabled = on", "b->a.enabled = on: expected true or false"),
        (
            "a->b.consumer.auto.offset.reset = none",
            "a->b.consumer.auto.offset.reset = none: expected earliest",
        ),
        ("a->b.use.defaults.from = both", "a->b.use.defaults.from = both: expected source or target"),
        (
            "a->b.key.converter = com.example.C",
            "a->b.key.converter = com.example.C: records are copied as bytes",
        ),
        ("config.providers = vault\nconfig.providers.vault.class = com.example.V", "com.example.V: expected"),
        (
            "a->b.topics = ${vault:a:b}",
            "a->b.topics = ${vault:a:b}: `${vault:a:b}` names the provider `vault`",
        ),
    ] {
        assert_refused(line, &[part]);
    }
}

#[test]
fn logins_that_strait_does_not_have_are_refused() {
    let secured = "a.security.protocol = SASL_SSL\na.sasl.";
    for (lines, part) in [
        ("mechanism = DIGEST-MD5", "a.sasl.mechanism = DIGEST-MD5: expected PLAIN"),
        ("mechanism = PLAIN", "a.sasl.jaas.config = missing: a login must be given"),
        (
            "mechanism = PLAIN\na.sasl.jaas.config = x.Y required a=\"canary\";",
            "= (secret): its module must be",
        ),
        (
            "mechanism = PLAIN\na.sasl.jaas.config = canary",
            "a.sasl.jaas.config = (secret): the JAAS configuration ends in the middle",
        ),
        (
            "mechanism = PLAIN\na.sasl.client.callback.handler.class = x.Y",
            "handler.class = x.Y: custom classes",
        ),
        (
            "mechanism = OAUTHBEARER\na.sasl.jaas.config = org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;",
            "a.sasl.oauthbearer.token.endpoint.url = missing: expected an https:// or file:// URL",
        ),
    ] {
        let (code, said) = import_text("mm2.properties", &format!("{TWO}{secured}{lines}\n"));
        assert_eq!(code, Some(2), "{lines}");
        assert_has(&said, &[part]);
        assert!(!said.contains("canary"), "{said}");
    }
}

#[test]
fn values_of_strait_are_named_by_the_imported_key() {
    let (code, said) = import_text("mm2.properties", &format!("{TWO}a->b.topics = orders(\n"));
    assert_eq!(code, Some(2));
    assert_has(&said, &["a->b.topics (flows[0].topics[0]) = orders(: expected a regular expression"]);
    let (_, said) = import_text("mm2.properties", &TWO.replace("b:1", "nowhere"));
    assert_has(&said, &["b.bootstrap.servers (clusters.b.bootstrap[0]) = nowhere: expected host:port"]);
}

#[test]
fn files_without_a_flow_are_refused() {
    for (text, part) in [
        ("", "clusters = missing"),
        ("clusters = a, b\n", "a->b.enabled = missing: no flow is enabled"),
        ("clusters = a, b\na->b.enabled = true\n", "a.bootstrap.servers = missing"),
        ("clusters = a\\u00zz\n", "line 1"),
    ] {
        let (code, said) = import_text("mm2.properties", text);
        assert_eq!(code, Some(2), "{text}");
        assert_has(&said, &[part]);
    }
    assert_has(&import_text("mm2.txt", TWO).1, &["`txt`", "properties, json, yaml or yml"]);
    assert_has(&import_text("x.yaml", "kind: Kafka\n").1, &["kind = \"Kafka\": expected KafkaMirrorMaker2"]);
}

#[test]
fn replicate_reads_the_same_file() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("mm2.conf");
    std::fs::write(&file, format!("{TWO}b->a.enabled = true\ntasks.max = 3\n")).expect("written");
    let file = file.to_str().expect("UTF-8");
    for (targets, part) in [("c", "--clusters = c: expected a, b"), ("a,d", "--clusters = d: expected a, b")]
    {
        let output = strait(&["replicate", "--mm2", file, "--clusters", targets]);
        assert_eq!(output.status.code(), Some(2));
        assert_has(&said(&output), &[part]);
    }
    let both = strait(&["replicate", "--mm2", file, "--config", file]);
    assert_eq!(both.status.code(), Some(2));
    assert_eq!(strait(&["replicate"]).status.code(), Some(2));
    assert_eq!(strait(&["replicate", "--mm2", "nowhere"]).status.code(), Some(2));
}

/// The first column of the table has the files, the others what MirrorMaker 2 makes of them (`Names.java`).
#[test]
fn topics_names_and_groups_are_those_of_mirror_maker_2() {
    let topics =
        ["orders", "Orders", "payments", "Payments", "stock.eu", "abc-events", "heartbeats", "b.orders"];
    let groups = ["billing", "Billing", "shop", "Shop", "connect-sink"];
    for line in include_str!("../mm2/names-4.3.1.tsv").lines() {
        let fields: Vec<&str> = line.split('\t').collect();
        let [settings, names, internal, translated] = fields[..] else { panic!("{line}") };
        let settings = settings.replace("\\n", "\n");
        if names == "fails" {
            let key = settings.split(' ').next().expect("a key");
            assert_refused_with(&settings, &[key]);
            continue;
        }
        let (flow, _) = flow_of(&settings);
        let policy = flow.policy().expect("a policy");
        let selection = flow.selection(policy.clone()).expect("patterns");
        let copied = topics.iter().filter(|topic| selection.selects(topic).is_selected());
        let copied: Vec<String> =
            copied.map(|topic| policy.remote_topic(flow.name_of_source(), topic)).collect();
        assert_eq!(copied.join(" "), names, "{settings}");
        let (syncs, checkpoints) = (
            policy.offset_syncs_topic(flow.name_of_target()),
            policy.checkpoints_topic(flow.name_of_source()),
        );
        assert_eq!(format!("{syncs} {checkpoints}"), internal, "{settings}");
        let mut of_groups = Flow::new("a", "b");
        (of_groups.topics, of_groups.topics_exclude) = (flow.groups, flow.groups_exclude);
        let filter = of_groups.selection(policy).expect("patterns").filter;
        // Where a file names no exclusion, Strait's own default decides about the groups of connectors.
        let is_compared = |group: &&str| *group != "connect-sink" || settings.contains("groups.exclude");
        let included =
            Vec::from_iter(groups.into_iter().filter(is_compared).filter(|group| filter.includes(group)));
        assert_eq!(included.join(" "), translated, "{settings}");
    }
}

#[track_caller]
fn assert_refused_with(settings: &str, parts: &[&str]) {
    let (code, said) = import_text("mm2.properties", &format!("{TWO}{settings}\n"));
    assert_eq!(code, Some(2), "{settings}: {said}");
    assert_has(&said, parts);
}

#[test]
fn patterns_that_match_no_topic_are_named() {
    for (value, part) in [
        (".*   # all", "no name has ` `"),
        ("\"orders|payments\"", "no name has `\"`"),
        ("orders;payments", "no name has `;`"),
        ("orders payments", "no name has ` `"),
        ("${TOPICS}", "no name has `{`"),
        ("[a-z]{2,8}-events", "splits this pattern at the comma"),
    ] {
        assert_refused_with(&format!("a->b.topics = {value}"), &["a->b.topics", value, part]);
        let exclusion = format!("a->b.topics.exclude = {value}");
        match part.starts_with("no name") {
            true => assert_has(&flow_of(&exclusion).1, &["topics_exclude of a--b", value, part]),
            false => assert_refused_with(&exclusion, &["a->b.topics.exclude", value, part]),
        }
    }
    assert_refused_with("groups = .*   # all", &["groups = .*   # all: a comment can't follow a value"]);
    assert_has(&flow_of("topics =").1, &["topics: it is empty and matches nothing"]);
}

#[test]
fn keys_that_are_given_twice_are_named() {
    let (flow, said) = flow_of("topics = orders\na->b.topics = payments\na->b.topics = bills");
    assert_eq!(flow.topics, ["bills"]);
    assert_has(&said, &["a->b.topics: given more than once, in lines 6, 7: the last one applies"]);
    assert!(!said.contains("  topics"), "{said}");
}

const ENDS: &str = r#""source.cluster.alias": "a", "target.cluster.alias": "b",
    "source.cluster.bootstrap.servers": "a:1", "target.cluster.bootstrap.servers": "b:1, c:1""#;

/// A connector of MirrorMaker 2 with more settings.
fn connector(class: &str, more: &str) -> String {
    format!(
        r#"{{"connector.class": "org.apache.kafka.connect.mirror.Mirror{class}Connector", {more}, {ENDS}}}"#
    )
}

#[test]
fn connectors_of_several_files_belong_together() {
    let source = connector("Source", r#""topics": "orders""#);
    let checkpoint = connector("Checkpoint", r#""sync.group.offsets.enabled": true"#);
    let heartbeat = connector("Heartbeat", r#""emit.heartbeats.interval.seconds": 5"#);
    let files = [("hbc.json", heartbeat.as_str()), ("msc.JSON", &source), ("cpc.json", &checkpoint)];
    let (configuration, said) = imported(&files);
    let flow = &configuration.flows[0];
    assert_eq!(
        (flow.sync_groups, flow.checkpoints, flow.heartbeat_interval_ms),
        (true, true, 5_000),
        "{said}"
    );
    let flow = &imported(&files[1..2]).0.flows[0];
    assert_eq!((flow.sync_groups, flow.checkpoints), (true, false));
    let (_, said) = import_text("cpc.json", &checkpoint);
    assert_has(&said, &["no enabled org.apache.kafka.connect.mirror.MirrorSourceConnector is in the file"]);
    let properties = TWO.replace("a:1", "elsewhere:1");
    let files = [("x.json", source.as_bytes()), ("y.properties", properties.as_bytes())];
    let output = import_files(&files);
    assert_eq!(output.status.code(), Some(2));
    assert_has(&self::said(&output), &["alias = a: another file or resource has a cluster of this alias"]);
}

#[test]
fn other_connectors_stay_in_connect() {
    let source = connector("Source", r#""topics": "orders""#);
    let sink = r#"{"connector.class": "com.example.SearchSink", "topics": "orders"}"#;
    let all = format!(
        r#"{{"copy": {{"info": {{"name": "copy", "config": {source}}}}}, "search": {{"info": {{"name": "search", "config": {sink}}}}}}}"#
    );
    let (configuration, said) = imported(&[("all.json", &all)]);
    assert_eq!(configuration.flows[0].mirror_maker_connector, "copy");
    assert_has(&said, &["search: it is not a MirrorMaker 2 connector and stays in Connect"]);
    assert_has(&import_text("sink.json", sink).1, &["connector.class = com.example.SearchSink: expected"]);
}

#[test]
fn connectors_without_aliases_keep_names() {
    let source = connector("Source", r#""replication.policy.separator": """#);
    let source = source.replace(r#"alias": "a""#, r#"alias": """#).replace(r#"alias": "b""#, r#"alias": """#);
    let checkpoint = source.replace("MirrorSource", "MirrorCheckpoint");
    let (configuration, _) = imported(&[("all.json", &format!("[{source}, {checkpoint}]"))]);
    let flow = &configuration.flows[0];
    assert_eq!((flow.source.as_str(), flow.target.as_str()), ("source", "target"));
    let policy = flow.policy().expect("a policy");
    assert_eq!(policy.remote_topic(flow.name_of_source(), "stock.eu"), "stock.eu");
    assert!(flow.checkpoints);
}

#[test]
fn a_client_may_repeat_what_its_cluster_has() {
    let with = |more: &str| connector("Source", more);
    for more in [
        r#""producer.override.bootstrap.servers": "c:1,b:1""#,
        r#""target.admin.bootstrap.servers": "b:1,c:1", "source.consumer.bootstrap.servers": "a:1""#,
    ] {
        imported(&[("one.json", &with(more))]);
    }
    let (code, said) = import_text("one.json", &with(r#""producer.override.bootstrap.servers": "d:1""#));
    assert_eq!(code, Some(2));
    assert_has(
        &said,
        &["producer.override.bootstrap.servers = d:1: all clients of a cluster share one address"],
    );
    flow_of("b.producer.bootstrap.servers = b:1");
    assert_refused_with("b.producer.bootstrap.servers = d:1", &["b.producer.bootstrap.servers = d:1"]);
}

/// A resource of Strimzi with more in its mirror and in its source.
fn resource(mirror: &str, source: &str) -> String {
    format!(
        r#"{{"apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaMirrorMaker2", "spec": {{
  "target": {{"alias": "b", "bootstrapServers": "b:1"}},
  "mirrors": [{{"source": {{"alias": "a", "bootstrapServers": "a:1"{source}}}, "sourceConnector": {{"config": {{"topics": null}}}}{mirror}}}]}}}}"#
    )
}

#[test]
fn keys_of_strimzi_without_a_value_have_their_defaults() {
    let json = resource(r#", "topicsPattern": null, "groupsPattern": null, "checkpointConnector": null"#, "");
    let yaml = resource(", topicsPattern: , groupsPattern: ~", "");
    for (name, text) in [("one.json", &json), ("one.yaml", &yaml)] {
        let (configuration, said) = imported(&[(name, text)]);
        let flow = &configuration.flows[0];
        assert_eq!((&flow.topics, &flow.groups), (&vec![".*".to_owned()], &vec![".*".to_owned()]), "{name}");
        assert_has(&said, &["spec.mirrors[0].topicsPattern: it has no value, so its default applies"]);
    }
    let (code, said) = import_text("one.json", &resource(r#", "topicsPattern": ["a"]"#, ""));
    assert_eq!(code, Some(2));
    assert_has(&said, &[r#"topicsPattern = ["a"]: expected a string"#]);
}

#[test]
fn resources_stand_among_others() {
    let one = resource("", "");
    let namespace = "apiVersion: v1\nkind: Namespace\nmetadata: {name: kafka}\n";
    for text in [
        format!("{namespace}---\n{one}\n---\n"),
        format!("# Source: chart\n--- \n{one}\n...\n"),
        format!("kind: List\nitems: [{one}, {{kind: Service}}]\n"),
    ] {
        let (configuration, _) = imported(&[("all.yaml", &text)]);
        assert_eq!(configuration.flows.len(), 1, "{text}");
    }
    let (_, said) = imported(&[("all.yaml", &format!("{namespace}---\n{one}"))]);
    assert_has(&said, &["kind Namespace: it describes no replicator"]);
    let second = one.replace(r#""alias": "a""#, r#""alias": "c""#);
    let (configuration, _) = imported(&[("all.yaml", &format!("{one}\n---\n{second}"))]);
    assert_eq!(configuration.flows.iter().map(Flow::id).collect::<Vec<_>>(), ["a--b", "c--b"]);
    let (_, said) = import_text("bad.yaml", &format!("{one}\n---\nkind: [\n"));
    assert_has(&said, &["line 5"]);
}

#[test]
fn a_connector_of_strimzi_is_a_connector() {
    let text = format!(
        "kind: KafkaConnector\nmetadata: {{name: copy}}\nspec:\n  class: org.apache.kafka.connect.mirror.MirrorSourceConnector\n  \
         state: paused\n  config: {{{}}}\n",
        ENDS.replace('\n', "")
    );
    let (configuration, _) = imported(&[("one.yml", &text)]);
    let flow = &configuration.flows[0];
    assert_eq!(
        (flow.id().as_str(), flow.mirror_maker_connector.as_str(), flow.paused),
        ("a--b", "copy", true)
    );
}

#[test]
fn trusted_certificates_may_be_several() {
    let tls = |certificates: &str| format!(r#", "tls": {{"trustedCertificates": [{certificates}]}}"#);
    let files = |certificates: &str| {
        let (configuration, _) = imported(&[("one.json", &resource("", &tls(certificates)))]);
        let tls = configuration.clusters["a"].tls.clone().expect("TLS");
        let files = tls.truststore_file.into_iter().chain(tls.ca_files);
        files.map(|file| file.display().to_string()).collect::<Vec<_>>().join(" ")
    };
    let (one, two) =
        (r#"{"secretName": "ca", "certificate": "ca.crt"}"#, r#"{"secretName": "old", "pattern": "*.crt"}"#);
    assert_eq!(files(one), "/etc/strait/ca/ca.crt");
    assert_eq!(files(two), "/etc/strait/old/*.crt");
    assert_eq!(files(&format!("{one}, {two}")), "/etc/strait/ca/ca.crt /etc/strait/old/*.crt");
    let (code, said) = import_text("one.json", &resource("", &tls(&two.replace("*.crt", "{a,b}.crt"))));
    assert_eq!(code, Some(2));
    assert_has(&said, &["trustedCertificates = {a,b}.crt: expected names of files"]);
}

#[test]
fn options_of_a_login_are_used_or_named() {
    let secured = |mechanism: &str, login: &str| {
        let login = format!("org.apache.kafka.common.security.{login}");
        format!(
            "a.security.protocol = SASL_SSL\na.sasl.mechanism = {mechanism}\na.sasl.jaas.config = {login};\n\
             a.sasl.oauthbearer.token.endpoint.url = file:///run/token"
        )
    };
    let bearer =
        r#"oauthbearer.OAuthBearerLoginModule required clientId="c" extension_logicalCluster="lkc-1""#;
    let text = format!("{TWO}{}\n", secured("OAUTHBEARER", bearer));
    let (configuration, said) = imported(&[("mm2.properties", &text)]);
    let sasl = configuration.clusters["a"].sasl.clone().expect("SASL");
    assert_eq!(
        sasl.extensions.into_iter().collect::<Vec<_>>(),
        [("logicalCluster".to_owned(), "lkc-1".to_owned())]
    );
    assert_has(&said, &["a.sasl.jaas.config: its option clientId has no effect"]);
    assert_refused_with(
        &secured("OAUTHBEARER", &bearer.replace("logicalCluster", "a_b")),
        &["extension_a_b must have"],
    );
    let user = r#"required username="u" password="${env:P}" user_x="canary""#;
    for (mechanism, module) in
        [("PLAIN", "scram.Scram"), ("SCRAM-SHA-256", "plain.Plain"), ("PLAIN", "plain.Plain")]
    {
        let login = secured(mechanism, &format!("{module}LoginModule {user}"));
        let providers = "config.providers = env\nconfig.providers.env.class = \
                         org.apache.kafka.common.config.provider.EnvVarConfigProvider";
        let (_, said) = flow_of(&format!("{login}\n{providers}"));
        assert_has(&said, &["a.sasl.jaas.config: its option user_x has no effect"]);
    }
}

/// As Windows programs save texts.
fn encodings(text: &str) -> [Vec<u8>; 3] {
    let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let big = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_be_bytes).collect();
    [[b"\xef\xbb\xbf", text.as_bytes()].concat(), [b"\xff\xfe".to_vec(), little].concat(), big]
}

#[test]
fn files_are_read_in_the_encodings_that_windows_writes() {
    let samples = [
        ("m.PROPERTIES", include_str!("../mm2/sample.properties"), include_str!("../mm2/sample.toml")),
        ("c.Json", include_str!("../mm2/connector.json"), include_str!("../mm2/connector.toml")),
        ("s.YML", include_str!("../mm2/strimzi-v1.yaml"), include_str!("../mm2/strimzi-v1.toml")),
    ];
    for (name, text, expected) in samples {
        for bytes in encodings(&text.replace('\n', "\r\n")) {
            let output = import_files(&[(name, &bytes)]);
            assert_eq!(String::from_utf8_lossy(&output.stdout), expected, "{name}: {}", said(&output));
        }
    }
    let folder = tempfile::tempdir().expect("a folder");
    let ours = import_files(&[("m.properties", TWO.as_bytes())]).stdout;
    let ours = String::from_utf8_lossy(&ours).into_owned();
    for bytes in encodings(&ours) {
        let file = folder.path().join("strait.TOML");
        std::fs::write(&file, bytes).expect("written");
        let output = strait(&["check", "--offline", file.to_str().expect("UTF-8")]);
        assert_eq!(output.status.code(), Some(0), "{}", said(&output));
    }
    let output = import_files(&[("c.json", b"{\n\"name\": \"caf\xe9\"}")]);
    assert_has(&said(&output), &["line 2 ", "UTF-8: save the file as UTF-8"]);
}

#[test]
fn a_clusters_key_that_lacks_the_target_is_named() {
    assert_refused("clusters = a", &["clusters = a: it must also list `b`, which a->b.enabled names"]);
}

/// A resource of Confluent for Kubernetes that runs Replicator.
const CONFLUENT: &str = "kind: Connector\nmetadata: {name: resource}\nspec:\n  name: copy\n  \
    class: io.confluent.connect.replicator.ReplicatorSourceConnector\n  \
    configs: {topic.whitelist: orders, src.kafka.bootstrap.servers: 'a:1', dest.kafka.bootstrap.servers: 'b:1'}\n";
/// A resource of Strimzi that runs MirrorMaker 1.
const STRIMZI_1: &str = "kind: KafkaMirrorMaker\nspec:\n  include: orders\n  \
    consumer: {bootstrapServers: 'a:1', groupId: copy}\n  producer: {bootstrapServers: 'b:1'}\n";

#[test]
fn a_key_that_no_file_names_keeps_straits_default() {
    let safety = |flow: &Flow| {
        let excluded =
            Vec::from_iter(flow.groups_exclude.iter().filter(|pattern| *pattern != "copy").cloned());
        (
            flow.isolation,
            flow.sync_groups,
            flow.sync_topic_acls,
            flow.replication_factor,
            flow.on_refused,
            excluded,
        )
    };
    for (name, text) in [
        ("mm2.properties", TWO),
        ("connector.json", &connector("Source", r#""topics": "orders""#)),
        ("strimzi.yaml", &resource("", "")),
        ("strimzi-1.yaml", STRIMZI_1),
        ("confluent.yaml", CONFLUENT),
    ] {
        assert_eq!(safety(&imported(&[(name, text)]).0.flows[0]), safety(&Flow::new("a", "b")), "{name}");
    }
    let (flow, _) =
        flow_of("a.consumer.isolation.level = read_uncommitted\nsync.group.offsets.enabled = false");
    assert_eq!((flow.isolation.name(), flow.sync_groups), ("read_uncommitted", false));
}

#[test]
fn replicator_is_read_from_confluents_resource_but_not_from_its_own_file() {
    let flow = &imported(&[("connector.yaml", CONFLUENT)]).0.flows[0];
    assert_eq!(
        (flow.topics.join(","), flow.import_offsets_from_group.as_str()),
        ("orders".to_owned(), "copy")
    );
    let (code, said) = import_text("replication.properties", "topic.regex=orders.*\n");
    assert_eq!(code, Some(2));
    assert_has(&said, &["Confluent Replicator", "JSON", "src.kafka."]);
}

#[test]
fn only_the_owner_can_read_a_written_password() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = |name: &str| folder.path().join(name);
    let mode = |name: &str| path(name).metadata().expect("a file").permissions().mode() & 0o777;
    let login = "a.security.protocol = SASL_SSL\na.sasl.mechanism = PLAIN\na.sasl.jaas.config = \
        org.apache.kafka.common.security.plain.PlainLoginModule required username=\"u\" password=\"canary\";";
    for (more, output, redirected_mode) in [(login, "secret.toml", 0o600), ("", "plain.toml", 0o644)] {
        std::fs::write(path("mm2.properties"), format!("{TWO}{more}")).expect("written");
        let run = |options: &[&str]| {
            let redirected = File::create(path("redirected.toml")).expect("a file");
            redirected.set_permissions(Permissions::from_mode(0o644)).expect("a mode");
            let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
            command.current_dir(&folder).args(["config", "import", "mm2.properties"]).args(options);
            assert_eq!(command.stdout(redirected).output().expect("it runs").status.code(), Some(0));
        };
        run(&["--output", output]);
        run(&[]);
        assert_eq!((mode(output), mode("redirected.toml")), (0o600, redirected_mode));
    }
}

//! Logins and networks in imported files, the settings of each connector, and Confluent Replicator.

use serde_json::{Value, json};

use super::{TWO, assert_has, import_files, import_text, said};

const BEARER: &str = "sasl.mechanism = OAUTHBEARER\n\
                      sasl.jaas.config = org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
const URL: &str = "sasl.oauthbearer.token.endpoint.url = https://login.example/token";
const STRIMZI: &str =
    "sasl.login.callback.handler.class = io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler";
const IAM: &str =
    "sasl.mechanism = AWS_MSK_IAM\nsasl.jaas.config = software.amazon.msk.auth.iam.IAMLoginModule required";
const KERBEROS: &str = "sasl.jaas.config = com.sun.security.auth.module.Krb5LoginModule required";

/// The tables that a file becomes, and the notes.
#[track_caller]
fn tables(name: &str, text: &str) -> (Value, String) {
    let output = import_files(&[(name, text.as_bytes())]);
    assert_eq!(output.status.code(), Some(0), "{text}: {}", said(&output));
    (toml::from_str(&String::from_utf8_lossy(&output.stdout)).expect("TOML"), said(&output))
}

/// A properties file in which the cluster `a` has these lines.
fn with_login(lines: &str) -> String {
    let lines: Vec<String> = lines.lines().map(|line| format!("a.{line}")).collect();
    format!("{TWO}a.security.protocol = SASL_SSL\n{}\n", lines.join("\n"))
}

#[test]
fn logins_of_java_clients_are_imported() {
    let url = "https://login.example/token";
    let assertion = "sasl.oauthbearer.assertion";
    for (lines, expected) in [
        (
            format!("{IAM} awsRoleArn=\"arn:aws:iam::1:role/r\" awsStsRegion=\"us-east-1\" awsShouldUseFips=true;"),
            json!({
                "mechanism": "AWS_MSK_IAM", "aws_role_arn": "arn:aws:iam::1:role/r", "aws_role_session_name": "aws-msk-iam-auth",
                "aws_sts_region": "us-east-1", "aws_sts_endpoint": "https://sts-fips.us-east-1.amazonaws.com/",
            }),
        ),
        (
            format!(
                "{BEARER} awsProfileName=\"p\";\n\
                 sasl.login.callback.handler.class = software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler"
            ),
            json!({ "mechanism": "OAUTHBEARER", "token_provider": "aws", "aws_profile": "p" }),
        ),
        (
            format!("{BEARER};\nsasl.login.callback.handler.class = com.google.cloud.hosted.kafka.auth.GcpLoginCallbackHandler"),
            json!({ "mechanism": "OAUTHBEARER", "token_provider": "google" }),
        ),
        (
            format!(
                "{BEARER} clientId=\"old\" clientSecret=\"s\" ssl.truststore.location=\"t.jks\" extension_logicalCluster=\"l\";\n\
                 {URL}\nsasl.oauthbearer.client.credentials.client.id = new\nsasl.oauthbearer.header.urlencode = true"
            ),
            json!({
                "mechanism": "OAUTHBEARER", "token_endpoint": url, "client_id": "new", "client_secret": "s",
                "url_encode_credentials": true, "endpoint_truststore_file": "t.jks", "extensions": { "logicalCluster": "l" },
            }),
        ),
        (
            format!("{BEARER} clientSecret=\"s\";\n{URL}\n{assertion}.file = a.jwt\n{assertion}.claim.iss = i"),
            json!({ "mechanism": "OAUTHBEARER", "token_endpoint": url, "assertion_file": "a.jwt" }),
        ),
        (
            format!(
                "{BEARER};\n{URL}\n{assertion}.private.key.file = k.pem\n{assertion}.claim.iss = i\n\
                 {assertion}.claim.exp.seconds = 60\n\
                 sasl.oauthbearer.jwt.retriever.class = org.apache.kafka.common.security.oauthbearer.JwtBearerJwtRetriever"
            ),
            json!({
                "mechanism": "OAUTHBEARER", "token_endpoint": url, "grant_type": "jwt-bearer", "assertion_key_file": "k.pem",
                "assertion_claims": { "iss": "i" }, "assertion_lifetime_ms": 60_000,
            }),
        ),
        (
            format!("{BEARER} oauth.client.id=\"c\" oauth.token.endpoint.uri=\"{url}\" oauth.audience=\"k\";\n{STRIMZI}"),
            json!({
                "mechanism": "OAUTHBEARER", "token_endpoint": url, "client_id": "c", "audience": "k",
                "client_secret": "${env:OAUTH_CLIENT_SECRET}",
            }),
        ),
        (
            format!("{BEARER};\nsasl.oauthbearer.token.command = get-token --for 'east side'"),
            json!({ "mechanism": "OAUTHBEARER", "token_command": ["get-token", "--for", "east side"] }),
        ),
        (
            format!("{KERBEROS} useKeyTab=true storeKey=true keyTab=\"/k\" principal=\"s@R\" serviceName=\"broker\";"),
            json!({
                "mechanism": "GSSAPI", "kerberos_service_name": "broker", "kerberos_principal": "s@R", "kerberos_keytab_file": "/k",
            }),
        ),
        (
            "sasl.mechanism = SCRAM-SHA-256\nsasl.jaas.config = org.apache.kafka.common.security.scram.ScramLoginModule \
             required username=\"id\" password=\"h\" tokenauth=\"true\";"
                .to_owned(),
            json!({ "mechanism": "SCRAM-SHA-256", "username": "id", "password": "h", "delegation_token": true }),
        ),
    ] {
        let (tables, said) = tables("mm2.properties", &with_login(&lines));
        assert_eq!(tables["clusters"]["a"]["sasl"], expected, "{lines}");
        let has_unused = lines.contains(".file = a.jwt");
        assert_eq!(said.contains("claim.iss: the configured SASL login does not use this setting"), has_unused, "{said}");
        assert_eq!(said.contains("its option clientSecret has no effect"), has_unused, "{said}");
    }
}

#[test]
fn a_refusal_names_the_cluster_the_key_and_an_alternative() {
    for (lines, parts) in [
        (
            format!("{BEARER};\nsasl.login.callback.handler.class = com.example.Entra"),
            [
                "a.sasl.login.callback.handler.class = com.example.Entra",
                "token.provider (aws, azure or google)",
            ],
        ),
        (
            format!("{BEARER} oauth.refresh.token=\"canary\";\n{STRIMZI}"),
            ["a.sasl.jaas.config = (secret)", "token.command"],
        ),
        (
            format!("{BEARER};\n{URL}"),
            ["a.sasl.oauthbearer.client.credentials.client.secret = missing", "assertion.file"],
        ),
        (format!("{IAM} awsMskRegionProvider=\"x.Y\";"), ["a.sasl.jaas.config", "set AWS_REGION"]),
        (format!("{KERBEROS};"), ["a.sasl.kerberos.service.name = missing", "set useKeyTab=true"]),
        (
            format!("{IAM};\nproxy.url = socks5://me:canary@proxy:1"),
            ["clusters.a.proxy", "without a user name"],
        ),
    ] {
        let (code, said) = import_text("mm2.properties", &with_login(&lines));
        assert!(code == Some(2) && !said.contains("canary"), "{lines}: {said}");
        assert_has(&said, &parts);
    }
}

#[test]
fn inline_certificates_and_the_network_are_imported() {
    let lines = format!(
        "{IAM};\nssl.truststore.type = PEM\nssl.truststore.certificates = CA\nssl.keystore.certificate.chain = CHAIN\n\
         ssl.keystore.key = KEY\nssl.key.password = p\nproxy.url = http://proxy:3128\naddress.map = a:1=gate:2, c=d"
    );
    let (tables, _) = tables("mm2.properties", &with_login(&lines));
    let expected = json!({
        "bootstrap": ["a:1"], "proxy": "http://proxy:3128", "address_map": { "a:1": "gate:2", "c": "d" },
        "tls": { "ca_pem": "CA", "certificate_pem": "CHAIN", "key_pem": "KEY", "key_password": "p" },
        "sasl": { "mechanism": "AWS_MSK_IAM" },
    });
    assert_eq!(tables["clusters"]["a"], expected);
}

#[test]
fn strimzis_oauth_and_custom_authentication_are_imported() {
    let resource = r#"
kind: KafkaMirrorMaker2
spec:
  clusters:
    - alias: a
      bootstrapServers: a:1
      authentication:
        type: oauth
        clientId: 'the "app"'
        clientSecret: { secretName: login, key: secret }
        tokenEndpointUri: https://login.example/token
        tlsTrustedCertificates: [{ secretName: ca, certificate: ca.crt }]
    - alias: b
      bootstrapServers: b:1
      config: { key.converter: org.apache.kafka.connect.converters.ByteArrayConverter }
      tls: {}
      authentication:
        type: custom
        sasl: true
        config:
          sasl.mechanism: AWS_MSK_IAM
          sasl.jaas.config: software.amazon.msk.auth.iam.IAMLoginModule required;
          sasl.client.callback.handler.class: software.amazon.msk.auth.iam.IAMClientCallbackHandler
  mirrors:
    - sourceCluster: a
      targetCluster: b
      sourceConnector: {}
      checkpointConnector:
        config: { replication.policy.class: org.apache.kafka.connect.mirror.IdentityReplicationPolicy, groups: g }
"#;
    let (tables, said) = tables("mirror.yaml", resource);
    let expected = json!({
        "mechanism": "OAUTHBEARER", "token_endpoint": "https://login.example/token", "client_id": "the \"app\"",
        "client_secret_file": "/etc/strait/login/secret", "endpoint_truststore_file": "/etc/strait/ca/ca.crt",
    });
    assert_eq!(tables["clusters"]["a"]["sasl"], expected);
    assert_eq!(tables["clusters"]["b"]["sasl"], json!({ "mechanism": "AWS_MSK_IAM" }));
    assert!(!said.contains("unknown"), "{said}");
    // The source connector's policy names the topics.
    assert_eq!((&tables["flows"][0]["rename"], &tables["flows"][0]["groups"]), (&Value::Null, &json!(["g"])));
    assert_has(
        &said,
        &[
            "checkpointConnector.config.replication.policy.class: it differs from the setting or default of the MirrorSourceConnector",
        ],
    );
}

#[test]
fn amazons_sample_policy_keeps_names() {
    let text =
        format!("{TWO}replication.policy.class = com.amazonaws.kafka.samples.CustomMM2ReplicationPolicy\n");
    assert_eq!(tables("mm2.properties", &text).0["flows"][0]["rename"], "identity");
}

fn replicator(more: Value) -> String {
    let mut config = json!({
        "connector.class": "io.confluent.connect.replicator.ReplicatorSourceConnector",
        "key.converter": "io.confluent.connect.replicator.util.ByteArrayConverter",
        "src.kafka.bootstrap.servers": "a:1",
        "dest.kafka.bootstrap.servers": "b:1",
        "dest.kafka.security.protocol": "SSL",
        "topic.whitelist": "orders.eu, payments",
    });
    more.as_object().into_iter().flatten().for_each(|(key, value)| config[key] = value.clone());
    json!({ "name": "replicator", "config": config }).to_string()
}

#[test]
fn connectors_in_both_directions_share_their_two_clusters() {
    let connector = |source: &str, target: &str| {
        replicator(
            json!({ "src.kafka.bootstrap.servers": source, "dest.kafka.bootstrap.servers": target, "src.kafka.security.protocol": "SSL" }),
        )
    };
    let (read, _) =
        super::imported(&[("there.json", &connector("a:1", "b:1")), ("back.json", &connector("b:1", "a:1"))]);
    assert_eq!(read.clusters.len(), 2);
    assert_eq!(read.flows[1].id(), read.flows[0].reversed().id());
}

#[test]
fn a_connector_of_confluent_replicator_is_imported() {
    let (plain, said) = tables("replicator.json", &replicator(json!({ "topic.poll.interval.ms": 1 })));
    let clusters =
        json!({ "source": { "bootstrap": ["a:1"] }, "target": { "bootstrap": ["b:1"], "tls": {} } });
    assert_eq!(plain["clusters"], clusters);
    let flow = &plain["flows"][0];
    assert_eq!((&flow["topics"], &flow["rename"]), (&json!(["orders\\.eu", "payments"]), &json!("identity")));
    assert_eq!((&flow["checkpoints"], &flow["heartbeat_interval_ms"]), (&json!(false), &json!(0)));
    assert_has(&said, &["topic.poll.interval.ms: Strait has no equivalent"]);
    assert_eq!(flow["import_offsets_from_group"], "replicator");

    let more = json!({ "topic.regex": "log-\\d{1,3}", "topic.blacklist": "log-1", "topic.rename.format": "${topic}.replica" });
    let (renamed, _) = tables("replicator.json", &replicator(more));
    let flow = &renamed["flows"][0];
    assert_eq!((&flow["topics"][2], &flow["topics_exclude"]), (&json!("log-\\d{1,3}"), &json!(["log-1"])));
    assert_eq!((&flow["rename"], &flow["rename_template"]), (&json!("template"), &json!("{topic}.replica")));
}

#[test]
fn the_rack_of_the_consumer_becomes_that_of_its_cluster() {
    let flow = "clusters = a, b\na.bootstrap.servers = a:1\nb.bootstrap.servers = b:1\na->b.enabled = true\n";
    for (name, text, source) in [
        ("replicator.json", replicator(json!({ "src.consumer.client.rack": "zone" })), "source"),
        ("mm2.properties", format!("{flow}a.consumer.client.rack = zone"), "a"),
        ("mm2.properties", format!("{flow}a->b.consumer.client.rack = zone"), "a"),
    ] {
        assert_eq!(tables(name, &text).0["clusters"][source]["client_rack"], "zone", "{text}");
    }
}

#[test]
fn the_oauth_login_of_a_registry_is_imported() {
    let mut more = json!({ "schema.registry.url": "https://registry", "schema.registry.topic": "_schemas" });
    for (key, value) in [
        ("credentials.source", "OAUTHBEARER"),
        ("issuer.endpoint.url", "https://login"),
        ("client.id", "a"),
        ("client.secret", "${env:SECRET}"),
        ("logical.cluster", "lsrc-1"),
    ] {
        more[format!("schema.registry.client.bearer.auth.{key}")] = value.into();
    }
    let expected = json!({
        "url": "https://registry", "token_endpoint": "https://login", "client_id": "a", "client_secret": "${env:SECRET}",
        "headers": { "target-sr-cluster": "lsrc-1" },
    });
    assert_eq!(
        tables("replicator.json", &replicator(more)).0["clusters"]["target"]["schema_registry"],
        expected
    );
}

#[test]
fn a_common_broker_makes_one_cluster_of_two() {
    let back = json!({
        "src.kafka.bootstrap.servers": "b:2, SSL://B:1", "dest.kafka.bootstrap.servers": "a:1", "src.kafka.security.protocol": "SSL",
    });
    let (read, said) =
        super::imported(&[("there.json", &replicator(json!({}))), ("back.json", &replicator(back))]);
    assert_eq!((read.clusters.len(), read.flows[1].id()), (2, read.flows[0].reversed().id()));
    assert_has(&said, &["dest.kafka.security.protocol: an earlier connector has other settings"]);
}

#[test]
fn a_fixed_name_a_group_and_a_registry_of_confluent_replicator_are_imported() {
    let more = json!({
        "topic.whitelist": "_schemas, orders.eu",
        "topic.rename.format": "all-orders",
        "src.consumer.group.id": "copier",
        "src.kafka.timestamps.producer.interceptor.classes": "org.example.Monitor",
        "schema.registry.topic": "_schemas",
        "schema.registry.url": "https://registry:8081",
        "schema.registry.client.basic.auth.credentials.source": "USER_INFO",
        "schema.registry.client.basic.auth.user.info": "key:${env:SECRET}",
    });
    let (read, said) = tables("replicator.json", &replicator(more));
    let flow = &read["flows"][0];
    assert_eq!((&flow["topics"], &flow["subjects"]), (&json!(["orders\\.eu"]), &json!([".*"])));
    assert_eq!(flow["remote_topic_names"], json!({ "orders.eu": "all-orders" }));
    assert_eq!(flow["import_offsets_from_group"], "copier");
    let registry = json!({ "url": "https://registry:8081", "username": "key", "password": "${env:SECRET}" });
    assert_eq!(read["clusters"]["target"]["schema_registry"], registry);
    assert_has(&said, &["until you add [clusters.source.schema_registry]", "topic of consumer timestamps"]);
}

#[test]
fn what_only_confluent_replicator_does_is_refused() {
    for (key, value) in [
        ("topic.preserve.partitions", "false"),
        ("src.value.converter", "io.confluent.connect.avro.AvroConverter"),
        ("topic.rename.format", "all"),
    ] {
        let (code, said) = import_text("replicator.json", &replicator(json!({ key: value })));
        assert_eq!(code, Some(2), "{said}");
        assert_has(&said, &[&format!("{key} = {value}: ")]);
    }
}

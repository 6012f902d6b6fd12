//! A cluster with mutual TLS to its controller, SASL over TLS between brokers, and ACLs. Its controller balances leaders.

use anyhow::{Context, Result, ensure};
use strait_cluster_tests::admin;
use strait_cluster_tests::mixed::{Layout, MixedCluster};
use strait_cluster_tests::secured::{Files, STORE_PASSWORD};
use strait_cluster_tests::world::World;
use strait_wire::message::describe_client_quotas::DescribeClientQuotasRequest;
use strait_wire::message::describe_user_scram_credentials::DescribeUserScramCredentialsRequest;

use super::STRAIT;
use crate::joined::load::numbers;
use crate::joined::partitions::{self, call, eventually};

/// Mechanisms between brokers, each with its login module and that module's further options.
const MECHANISMS: [(&str, &str, &str); 2] = [
    ("PLAIN", "plain.PlainLoginModule", "user_broker=\"secret\""),
    ("SCRAM-SHA-512", "scram.ScramLoginModule", ""),
];

fn broker_properties((mechanism, module, options): (&str, &str, &str)) -> Vec<String> {
    vec![
        "listeners=PLAINTEXT://127.0.0.1:{port},INNER://127.0.0.1:0".to_owned(),
        "inter.broker.listener.name=INNER".to_owned(),
        format!("sasl.enabled.mechanisms={mechanism}"),
        format!("sasl.mechanism.inter.broker.protocol={mechanism}"),
        format!(
            "listener.name.inner.{}.sasl.jaas.config=org.apache.kafka.common.security.{module} required \
             username=\"broker\" password=\"secret\" {options};",
            mechanism.to_lowercase()
        ),
    ]
}

fn start(files: &Files, broker: &[&str]) -> Result<MixedCluster> {
    let properties = format!(
        "controller.listener.names=CONTROLLER listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INNER:SASL_SSL,CONTROLLER:SSL \
         ssl.keystore.location={} ssl.keystore.password={STORE_PASSWORD} ssl.client.auth=required \
         ssl.truststore.location={} ssl.truststore.password={STORE_PASSWORD} \
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true \
         super.users=User:broker;User:CN=broker leader.imbalance.check.interval.seconds=2",
        files.path("broker.jks"),
        files.path("trust.jks"),
    );
    let properties: Vec<_> = properties.split_whitespace().collect();
    let mut cluster =
        MixedCluster::start(Layout { brokers: &[broker], properties: &properties, ..Layout::default() })?;
    cluster.tools(&[
        "kafka.admin.ConfigCommand --alter --user broker --add-config SCRAM-SHA-512=[password=secret]",
    ])?;
    cluster.add_strait(STRAIT, &[broker, &["cordoned.log.dirs=*"]].concat())?;
    Ok(cluster)
}

#[test]
#[ignore = "starts a cluster for each SASL mechanism; `tests/run long` runs it"]
fn strait_joins_a_secured_cluster() -> Result<()> {
    let world = World::enter();
    let files = Files::make(world.folder())?;
    MECHANISMS.into_iter().try_for_each(|mechanism| {
        let properties = broker_properties(mechanism);
        let properties: Vec<_> = properties.iter().map(String::as_str).collect();
        start(&files, &properties).and_then(|cluster| serve(&cluster)).context(mechanism.0)
    })
}

fn serve(cluster: &MixedCluster) -> Result<()> {
    let strait = cluster.broker(STRAIT);
    admin::create(strait, "placed", 4, &[])?;
    partitions::wait_for(strait, "a cordoned broker gets nothing", &["placed"], |one| {
        one.replica_nodes == [1]
    })?;
    cluster.tools(&[
        "kafka.admin.ConfigCommand --alter --broker 3 --add-config cordoned.log.dirs=",
        "kafka.admin.ConfigCommand --alter --user alice --add-config producer_byte_rate=1000",
        "kafka.admin.ConfigCommand --alter --user alice --add-config SCRAM-SHA-256=[password=secret]",
        "AclCommand --add --deny-principal User:ANONYMOUS --operation All --topic placed",
        "AclCommand --add --allow-principal User:ANONYMOUS --operation Describe --operation DescribeConfigs --operation Alter --cluster",
    ])?;
    eventually("Strait has the ACL, the quota and the users", || {
        ensure!(partitions::metadata(strait)?.topics.is_empty());
        ensure!(
            call(strait, &DescribeClientQuotasRequest::default())?.entries.is_some_and(|all| all.len() == 1)
        );
        ensure!(call(strait, &DescribeUserScramCredentialsRequest::default())?.results.len() == 2);
        Ok(())
    })?;
    // The controller sees the client's principal, not the broker's.
    let refusal = admin::delete(strait, "placed").map_err(|error| error.to_string());
    ensure!(refusal.as_ref().is_err_and(|error| error.contains("TopicAuthorizationFailed")), "{refusal:?}");
    partitions::create(cluster, "secured", 2, &[1, STRAIT])?;
    let mut producer = numbers::start(&cluster.addresses(), "secured", 2);
    for leader in [STRAIT, 1] {
        partitions::prefer(cluster, &["secured"], leader)?;
        partitions::wait_for(strait, "the controller's timer elects", &["secured"], |one| {
            one.leader_id == leader
        })?;
        producer.reach(producer.done() + 100)?;
    }
    producer.stop()?.check(&cluster.addresses(), "secured")
}

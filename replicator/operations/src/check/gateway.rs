//! What would keep clients from working through the gateway, or from moving with it.

use std::collections::BTreeSet;

use strait_client::Acl;
use strait_replicator_flow::configuration::{Cluster, Configuration, Flow, Gateway, Mechanism};
use strait_replicator_flow::flow::lacks_authorizer;

use super::connections::Connected;
use super::mapped_logins;
use super::report::{Finding, Level, MatchingTopic, some_of};

const CHECK: &str = "gateway";

/// Finds nothing without a `[gateway]` table. `topics` are those of all flows, and `connected` gives a cluster that has answered.
pub(super) async fn check<'a>(
    configuration: &Configuration,
    topics: &[MatchingTopic],
    connected: impl Fn(&str) -> Option<&'a Connected>,
) -> Vec<Finding> {
    let Some(gateway) = &configuration.gateway else { return Vec::new() };
    let Some(flow) = gateway.flow_in(configuration) else { return Vec::new() };
    let clusters =
        [&flow.source, &flow.target].map(|alias| Some((alias.as_str(), configuration.clusters.get(alias)?)));
    let [Some(source), Some(target)] = clusters else { return Vec::new() };
    let mut findings =
        Vec::from_iter(of_topics(flow, topics).into_iter().chain(unequal_logins(flow, source, target)));
    findings.extend(gateway.obstacles(configuration).into_iter().map(|(found, fix)| {
        let found = format!("the gateway will not start, because {found}");
        Finding::new(Level::Failure, &flow.id(), CHECK, found).with_fix(fix)
    }));
    findings.extend(mapped_logins::check(configuration, gateway, flow, &connected).await);
    for (alias, cluster) in [source, target] {
        findings.extend(of_security(gateway, alias, cluster));
        match connected(alias) {
            Some(connected) => {
                findings.extend(brokers_without_port(gateway, alias, &connected.broker_ids));
                findings.extend(acls_with_hosts(alias, connected).await);
            }
            None => {
                let what = "whether the number of brokers and the ACLs suit the gateway";
                findings.push(Finding::untested(alias, CHECK, what, &format!("{alias} did not answer")));
            }
        }
    }
    findings
}

fn of_topics(flow: &Flow, topics: &[MatchingTopic]) -> Option<Finding> {
    let id = flow.id();
    // No client of the gateway uses heartbeats, whose copies always get a prefix.
    let policy = flow.policy().ok()?;
    let topics =
        Vec::from_iter(topics.iter().filter(|one| one.flow == id && !policy.is_heartbeats_topic(&one.topic)));
    let unfit = topics.iter().filter(|one| one.remote_topic != one.topic || !flow.keeps_offsets(&one.topic));
    let unfit = Vec::from_iter(unfit.map(|one| one.topic.as_str()));
    if unfit.is_empty() {
        let found = "the flow keeps the names and offsets of its topics, as the gateway needs".to_owned();
        return (!topics.is_empty()).then(|| Finding::new(Level::Ok, &id, CHECK, found));
    }
    let found = format!(
        "a planned move is refused while the gateway's clients use one of these topics, whose names or offsets differ at {}: {}",
        flow.target,
        some_of(&unfit)
    );
    let fix = "Set rename = \"identity\" and offsets = \"same\" in the flow, and recopy topics that have other offsets.";
    Some(Finding::new(Level::Warning, &id, CHECK, found).with_fix(fix.to_owned()))
}

fn unequal_logins(flow: &Flow, source: (&str, &Cluster), target: (&str, &Cluster)) -> Option<Finding> {
    let (with, without) = match (source.1.sasl.is_some(), target.1.sasl.is_some()) {
        (true, false) => (source.0, target.0),
        (false, true) => (target.0, source.0),
        _ => return None,
    };
    let found = format!(
        "the gateway will not start, because {with} uses SASL and {without} does not, and clients must log in to both in the same way"
    );
    let fix = format!("Use a SASL listener of {without}, and add [clusters.{without}.sasl].");
    Some(Finding::new(Level::Failure, &flow.id(), CHECK, found).with_fix(fix))
}

/// Clients use the same listener as Strait, so Strait's login suggests what that listener expects of them.
fn of_security(gateway: &Gateway, alias: &str, cluster: &Cluster) -> Vec<Finding> {
    let warning =
        |found, fix: &str| Finding::new(Level::Warning, alias, CHECK, found).with_fix(fix.to_owned());
    let mut findings = Vec::new();
    if let Some(sasl) = &cluster.sasl
        && gateway.logins_file.is_none()
        && matches!(sasl.mechanism, Mechanism::Gssapi | Mechanism::AwsMskIam)
    {
        findings.push(warning(
            format!(
                "clients cannot log in with {} through the gateway, because that login is bound to the broker's host name",
                sasl.mechanism.name()
            ),
            "Map their logins with gateway.logins_file, or let them use PLAIN, SCRAM or OAUTHBEARER on a listener that Strait uses too.",
        ));
    }
    let Some(tls) = cluster.client_config().security.tls else { return findings };
    if tls.identity.is_some() && gateway.tls.as_ref().is_none_or(|tls| tls.client_ca_file.is_none()) {
        findings.push(warning(
            "Strait presents a client certificate, but the gateway's clients will have none at the brokers, which may refuse them or treat \
             them as anonymous"
                .to_owned(),
            "Set client_ca_file, client_subjects, issuer_certificate_file and issuer_key_file in [gateway.tls].",
        ));
    }
    if gateway.tls.is_none() {
        findings.push(warning(
            "the brokers use TLS but the gateway does not, so others on the network can read its clients' logins and records".to_owned(),
            "Add [gateway.tls].",
        ));
    }
    findings
}

fn brokers_without_port(gateway: &Gateway, alias: &str, brokers: &BTreeSet<i32>) -> Option<Finding> {
    // With a name for each broker, they all share one port.
    let ids = gateway.ids_with_ports().filter(|_| !gateway.advertised_host.contains("{id}"))?;
    let found = format!(
        "the cluster has {} brokers, but the gateway has ports for only {}, so its clients cannot use all partitions",
        brokers.len(),
        ids.len()
    );
    let fix =
        format!("Add ids to gateway.broker_ids, which is \"{}\". Any numbers will do.", gateway.broker_ids);
    (brokers.len() > ids.len()).then(|| Finding::new(Level::Failure, alias, CHECK, found).with_fix(fix))
}

async fn acls_with_hosts(alias: &str, connected: &Connected) -> Option<Finding> {
    let described =
        async { strait_client::Cluster::connect(connected.config.clone()).await?.describe_acls().await };
    match described.await {
        Ok(acls) => of_acls(alias, &acls),
        Err(error) if lacks_authorizer(&error) => None,
        Err(error) => Some(Finding::untested(
            alias,
            CHECK,
            "whether any ACL names a host",
            &format!("a request failed: {error}"),
        )),
    }
}

fn of_acls(alias: &str, acls: &[Acl]) -> Option<Finding> {
    let with_host = acls.iter().filter(|acl| acl.host != "*");
    let named = BTreeSet::from_iter(with_host.map(|acl| format!("{} at {}", acl.principal, acl.host)));
    let found = format!(
        "brokers see the gateway's address instead of a client's, but ACLs name these hosts: {}",
        some_of(&Vec::from_iter(named.iter().map(String::as_str)))
    );
    let fix = "For the gateway's clients, use ACLs with the host `*`, and restrict by firewall who can reach the gateway.";
    (!named.is_empty()).then(|| Finding::new(Level::Warning, alias, CHECK, found).with_fix(fix.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heartbeats_need_not_keep_their_names() {
        let flow = Flow::new("west", "north");
        let matching = |topic: &str| MatchingTopic {
            flow: flow.id(),
            topic: topic.to_owned(),
            remote_topic: format!("west.{topic}"),
            partitions: 1,
        };
        let found = of_topics(&flow, &["east.heartbeats", "heartbeats", "orders"].map(matching));
        assert!(found.is_some_and(|one| one.found.ends_with("differ at north: orders")));
    }

    #[test]
    fn each_principal_and_host_of_the_acls_is_named_once() {
        let acl = |(host, operation): (&str, i8)| Acl {
            resource_type: 2,
            resource_name: "orders".to_owned(),
            pattern_type: 3,
            principal: "User:shop".to_owned(),
            host: host.to_owned(),
            operation,
            permission: 3,
        };
        let acls = [("*", 3), ("10.0.0.7", 3), ("10.0.0.7", 4)].map(acl);
        assert_eq!(of_acls("east", &acls[..1]), None);
        assert!(
            of_acls("east", &acls).is_some_and(|one| one.found.ends_with("hosts: User:shop at 10.0.0.7"))
        );
    }

    #[test]
    fn logins_that_are_bound_to_a_host_name_are_reported() {
        for (mechanism, count) in [("GSSAPI", 1), ("AWS_MSK_IAM", 1), ("SCRAM-SHA-512", 0)] {
            let table = serde_json::json!({ "bootstrap": "a:1", "sasl": { "mechanism": mechanism } });
            let cluster: Cluster = serde_json::from_value(table).expect("a cluster");
            let findings = of_security(&Gateway::default(), "east", &cluster);
            assert_eq!(
                findings.iter().filter(|one| one.found.contains(mechanism)).count(),
                count,
                "{findings:?}"
            );
        }
    }

    #[test]
    fn broker_ids_matter_only_if_each_broker_has_a_port() {
        let (mut gateway, brokers) = (Gateway::default(), BTreeSet::from([1, 16, 70_000]));
        assert_eq!(brokers_without_port(&gateway, "east", &brokers), None);
        gateway.broker_ids = "0-1".to_owned();
        let found = brokers_without_port(&gateway, "east", &brokers);
        assert!(
            found
                .is_some_and(|one| one.found.contains("has 3 brokers, but the gateway has ports for only 2"))
        );
        gateway.advertised_host = "b{id}.example".to_owned();
        assert_eq!(brokers_without_port(&gateway, "east", &brokers), None);
    }
}

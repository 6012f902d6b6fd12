//! Tests whether a configuration can run on its clusters: connections, logins, topics and permissions. It writes nothing,
//! except a scratch topic for flows with `offsets = "same"`.

// A secured source with a target that has no authorizer.
mod authorizers;
// Each bootstrap address and broker.
mod connections;
// Whether a target would create the topics of a flow.
mod creation;
// The cause of a failed connection.
mod diagnosis;
// Unclean leader elections at Amazon MSK.
mod elections;
// Features that need a request that a cluster lacks.
mod features;
// What the gateway's clients need.
mod gateway;
// The gateway's logins file.
mod mapped_logins;
// What equal offsets will write.
mod padding;
// Missing permissions and their commands.
mod permissions;
// The result.
mod report;
// Equal offsets.
mod same_offsets;
// The Schema Registries of a flow.
mod schemas;
// The topics and groups of a flow.
mod selection;
// The documented limits of managed services.
mod services;

use std::collections::BTreeMap;

use futures_util::future::join_all;
use strait_client::ClientError;
use strait_replicator_flow::configuration::{Cluster, Configuration, Flow};
use strait_replicator_flow::topic_names::{CURRENT, KNOWN, TopicNames};
use strait_wire::message::metadata::MetadataRequest;

use crate::permissions::comparison::Answers;
use crate::permissions::needs::{self, Need, Operation, ResourceType, Setup};
use crate::permissions::probes;
use connections::Connected;
use permissions::Grantee;
pub use report::{Finding, Level, MatchingTopic, Report};
use selection::Listing;
use services::Service;

/// What to check besides the configuration's own features.
#[derive(Clone, Debug, Default)]
pub struct CheckOptions {
    /// Leaves out the permissions that only a failover needs.
    pub skips_failover: bool,
    /// Strait's principal for the printed commands, by the alias of the cluster, if the configuration does not reveal it.
    pub principals: BTreeMap<String, String>,
}

/// A cluster that has answered, with what it lists.
struct Reached {
    connected: Connected,
    listing: Listing,
}

/// Checks every cluster and flow of a valid configuration.
pub async fn check(configuration: &Configuration, options: &CheckOptions) -> Report {
    let mut report = Report::default();
    let mut clusters: BTreeMap<String, Reached> = BTreeMap::new();
    let attempts =
        join_all(configuration.clusters.iter().map(|(alias, cluster)| reach(alias, cluster))).await;
    for (alias, (reached, findings)) in configuration.clusters.keys().zip(attempts) {
        report.findings.extend(findings);
        clusters.extend(reached.map(|reached| (alias.clone(), reached)));
    }
    let own_topics: BTreeMap<String, TopicNames> =
        clusters.iter().map(|(alias, reached)| (alias.clone(), own_topics(&reached.listing))).collect();
    let setup = Setup {
        worker_group: &configuration.worker_group,
        flows: &configuration.flows,
        own_topics: &own_topics,
    };
    let (mut needs, mut flows) = (Vec::<Need>::new(), Vec::new());
    for flow in &configuration.flows {
        let matches = clusters.get(&flow.source).map(|source| selection::select(flow, &source.listing));
        let selected = matches.as_ref().map(|matches| matches.selected.clone()).unwrap_or_default();
        needs.extend(needs::of_flow(flow, &selected, &setup));
        if !options.skips_failover
            && let Some((reverse, returning)) = selection::reverse_of(flow, &selected, setup.flows)
        {
            needs.extend(needs::of_failover(flow, reverse, &returning, &setup));
        }
        flows.push((flow, matches));
    }
    let mut answers: BTreeMap<&str, Answers> = BTreeMap::new();
    for (alias, cluster) in &configuration.clusters {
        let mut needs: Vec<&Need> = needs.iter().filter(|need| need.cluster == *alias).collect();
        if needs.is_empty() {
            continue;
        }
        let Some(reached) = clusters.get(alias) else {
            report.findings.push(Finding::untested(
                alias,
                "permissions",
                "Strait's permissions",
                &unanswered(alias),
            ));
            continue;
        };
        report.findings.extend(limits_of_cluster(alias, reached, &needs, options).await);
        let connection = &reached.connected.connection;
        needs.retain(|need| can_be_granted(need, &reached.connected));
        let found = probes::ask(connection, &needs).await;
        let principal = options.principals.get(alias).cloned().unwrap_or_else(|| principal(cluster));
        let uses_iam = cluster.sasl.as_ref().is_some_and(|sasl| sasl.is_aws_iam());
        let grantee =
            Grantee { cluster: alias, bootstrap: connection.address(), principal: &principal, uses_iam };
        report.findings.extend(permissions::judge(&grantee, &needs, &found));
        answers.insert(alias, found);
    }
    for (flow, matches) in flows {
        report.findings.extend(schemas::check(configuration, flow).await);
        let has_reverse = configuration.flows.iter().any(|other| other.id() == flow.reversed().id());
        report.findings.extend(limits_of_flow(flow, &clusters, !options.skips_failover && !has_reverse));
        if let Some(target) = clusters.get(&flow.target) {
            report.findings.extend(too_few_brokers(flow, &target.connected));
        } else {
            let what = "whether the target has enough brokers";
            report.findings.push(Finding::untested(&flow.id(), "broker", what, &unanswered(&flow.target)));
        }
        if let Some((source, target)) = clusters.get(&flow.source).zip(clusters.get(&flow.target)) {
            report.findings.extend(authorizers::check(flow, [&source.connected, &target.connected]).await);
        }
        if flow.may_keep_offsets()
            && let Some(alias) =
                [&flow.source, &flow.target].into_iter().find(|alias| !clusters.contains_key(*alias))
        {
            let what = "whether the target can preserve source offsets";
            report.findings.push(Finding::untested(&flow.id(), "offsets", what, &unanswered(alias)));
        }
        match matches.zip(answers.get(flow.source.as_str())) {
            Some((matches, source)) => {
                report.findings.extend(matches.findings(flow, source));
                if let Some((source, target)) = clusters.get(&flow.source).zip(clusters.get(&flow.target))
                    && too_few_brokers(flow, &target.connected).is_none()
                {
                    let both = [&source.connected, &target.connected];
                    report
                        .findings
                        .extend(creation::check(flow, &matches.topics, both, &target.listing).await);
                }
                let reached =
                    [&flow.source, &flow.target].map(|alias| Some(&clusters.get(alias)?.connected.config));
                if let (true, [Some(source), Some(target)]) = (flow.may_keep_offsets(), reached) {
                    report
                        .findings
                        .extend(same_offsets::check(flow, &matches.topics, [source, target]).await);
                }
                report.topics.extend(matches.topics);
            }
            None => {
                let found = format!(
                    "the flow's topics and groups were not tested on either cluster, because {} did not answer",
                    flow.source
                );
                report.findings.push(Finding::new(Level::Warning, &flow.id(), "topics", found));
            }
        }
    }
    let connected = |alias: &str| clusters.get(alias).map(|reached| &reached.connected);
    report.findings.extend(gateway::check(configuration, &report.topics, connected).await);
    report
}

/// What a cluster rules out for all flows together. `needs` are those at this cluster.
async fn limits_of_cluster(
    alias: &str,
    Reached { connected, listing }: &Reached,
    needs: &[&Need],
    options: &CheckOptions,
) -> Vec<Finding> {
    let mut findings = Vec::from_iter(elections::check(alias, connected).await);
    if let Some(service) = connected.service {
        let created = needs.iter().filter(|need| need.operation == Operation::Create && need.is_required);
        let topics = created.map(|need| &need.name.text).chain(listing.topics.keys());
        findings.extend(service.with_topics(alias, &topics.map(String::as_str).collect()));
    }
    if !options.skips_failover {
        findings.extend(features::of_moves(alias, &connected.missing));
    }
    findings
}

/// What the clusters of a flow rule out, and with `derives_way_back` also for the flow that a move would derive from it.
fn limits_of_flow(flow: &Flow, clusters: &BTreeMap<String, Reached>, derives_way_back: bool) -> Vec<Finding> {
    let mut findings = Vec::new();
    if let Some(Reached { connected: source, .. }) = clusters.get(&flow.source) {
        findings.extend(features::of_flow(flow, &flow.source, &source.missing));
        findings.extend(source.service.and_then(|service| service.as_source(flow)));
        if derives_way_back {
            findings.extend(source.service.and_then(|service| service.on_way_back(flow)));
        }
    }
    if let Some(Reached { connected: target, .. }) = clusters.get(&flow.target) {
        findings.extend(features::of_flow(flow, &flow.target, &target.missing));
        findings.extend(target.service.iter().flat_map(|service| service.as_target(flow)));
    }
    findings
}

/// Whether the cluster has such a permission at all. Where its absence rules out a feature, that feature is reported instead.
fn can_be_granted(need: &Need, cluster: &Connected) -> bool {
    // Only MSK Serverless is known to let nobody alter the cluster or use its configs.
    need.resource_type == ResourceType::Cluster && cluster.service != Some(Service::MskServerless)
        || probes::can_be_granted(need, &cluster.connection)
}

fn unanswered(alias: &str) -> String {
    format!("{alias} did not answer")
}

fn too_few_brokers(flow: &Flow, target: &Connected) -> Option<Finding> {
    let (wanted, brokers) = (usize::try_from(flow.replication_factor).ok()?, target.broker_ids.len());
    let found = format!(
        "replication_factor is {wanted}, but the number of available brokers at {} is {brokers}, so topics cannot be created there",
        flow.target
    );
    let fix = "Lower replication_factor, or start more brokers.".to_owned();
    (wanted > brokers).then(|| Finding::new(Level::Failure, &flow.id(), "topics", found).with_fix(fix))
}

async fn reach(alias: &str, cluster: &Cluster) -> (Option<Reached>, Vec<Finding>) {
    let (connected, mut findings) = connections::connect(alias, cluster).await;
    let Some(connected) = connected else { return (None, findings) };
    let request =
        MetadataRequest { topics: None, allow_auto_topic_creation: false, ..MetadataRequest::default() };
    let topics = match connected.connection.call(&request).await {
        Ok(metadata) => metadata.topics.into_iter().filter(|topic| !topic.is_internal),
        Err(error) => {
            findings.push(Finding::new(
                Level::Failure,
                alias,
                "topics",
                format!("failed to list the topics: {error}"),
            ));
            return (None, findings);
        }
    };
    let topics = topics.filter_map(|topic| Some((topic.name?, topic.partitions.len()))).collect();
    let groups = match connected.is_complete {
        true => list_groups(&connected).await.map_err(|error| error.to_string()),
        false => Err("not all brokers are reachable".to_owned()),
    };
    let groups = groups.unwrap_or_else(|reason| {
        let found = format!("the groups were not listed, so their permissions were not tested: {reason}");
        findings.push(Finding::new(Level::Warning, alias, "permissions", found));
        Vec::new()
    });
    (Some(Reached { connected, listing: Listing { topics, groups } }), findings)
}

async fn list_groups(connected: &Connected) -> Result<Vec<String>, ClientError> {
    let groups = strait_client::Cluster::connect(connected.config.clone()).await?.list_groups().await?;
    Ok(groups.into_iter().filter(|group| group.is_of_consumers()).map(|group| group.group_id).collect())
}

fn own_topics(listing: &Listing) -> TopicNames {
    KNOWN.into_iter().find(|names| listing.topics.contains_key(names.state)).unwrap_or(CURRENT)
}

/// A broker derives the principal of a certificate or a token by rules of its own, so these get a placeholder.
fn principal(cluster: &Cluster) -> String {
    cluster.own_principal().unwrap_or_else(|| "User:PRINCIPAL".to_owned())
}

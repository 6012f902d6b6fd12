//! Reads the ACLs of both clusters, to find out what applications would lack at the target and which topics no ACL can close.

use std::collections::BTreeSet;

use strait_client::Cluster;
use strait_failover::permissions::{
    Applications, Closing, ClusterAcls, Login, topic_acls_only_at, writable_names,
};
use strait_failover::readiness::facts::{AccessFacts, Known};
use strait_replicator_core::acl_plan::{ByPattern, TopicAcl, TopicPattern};
use strait_replicator_core::selection::TopicFilter;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::Monitored;

use super::clusters::Clusters;
use crate::failover::cluster_acls;
use crate::permissions::lacking;
use crate::permissions::needs::Need;
use crate::permissions::probes::any_connection;

/// The ACLs of a cluster; `None` if it has no authorizer.
type AclsIfAny = Option<ClusterAcls>;

/// Remembers the source's ACLs and logins, because they matter most when the source no longer answers.
#[derive(Default)]
pub(super) struct AccessChecker {
    last_of_source: Option<AclsIfAny>,
    last_logins: Option<BTreeSet<Login>>,
}

impl AccessChecker {
    /// `topics` are the topics of applications that the flow copies.
    pub(super) async fn look(
        &mut self,
        clusters: &Clusters,
        configured: &Monitored,
        flow: &Flow,
        topics: &BTreeSet<&str>,
    ) -> AccessFacts {
        let at_target = async {
            match flow.sync_topic_acls {
                true => Some(clusters.ask(&flow.target, read_acls).await),
                false => None,
            }
        };
        let (source, target) = tokio::join!(clusters.ask(&flow.source, read_acls), at_target);
        let source = match source {
            Ok(acls) => Ok(&*self.last_of_source.insert(acls)),
            Err(reason) => self.last_of_source.as_ref().ok_or(reason),
        };
        let still_open = source.clone().map(|acls| match acls {
            None => Some(format!("{} has no authorizer that Strait can use", flow.source)),
            Some(acls) => {
                let topics: Vec<String> = topics.iter().map(|topic| (*topic).to_owned()).collect();
                Closing::of_open_topics(&acls.of_topics, &topics).still_open(&flow.source).or_else(|| {
                    cluster_acls::open_to_iam(&flow.source, configured.clusters.get(&flow.source))
                })
            }
        });
        let closed_copies = match (&source, &target) {
            (Ok(Some(source)), Some(Ok(Some(target)))) => closed_copies(flow, topics, source, target),
            _ => Vec::new(),
        };
        let unlisted = source
            .clone()
            .ok()
            .and_then(|acls| unlisted_topics(flow, topics, acls.as_ref()?))
            .unwrap_or_default();
        let hidden_topics = match unlisted.is_empty() {
            true => Vec::new(),
            // Other checks fail if the source does not answer.
            false => clusters
                .ask(&flow.source, |cluster| hidden_among(cluster, &unlisted))
                .await
                .unwrap_or_default(),
        };
        let groups =
            TopicFilter::new(&flow.groups, &flow.excluded_groups()).map_err(|error| error.to_string());
        let sasl = configured.clusters.get(&flow.source).and_then(|cluster| cluster.sasl.as_ref());
        let own = sasl.and_then(|sasl| sasl.user()).map(|name| format!("User:{name}"));
        let applications =
            groups.as_ref().map(|groups| Applications { topics, groups, own_principal: own.as_deref() });
        let (mut rights_left_behind, mut rights_only_at_target) = (Vec::new(), Vec::new());
        let mut topic_acls_only_at_target = Vec::new();
        let mut logins_of_both = Ok(Default::default());
        // Strait may log in at the target as a user whose ACLs were copied from there.
        let own_at_target = configured.clusters.get(&flow.target).and_then(|cluster| cluster.own_principal());
        if let (Ok(applications), Ok(Some(source))) = (&applications, &source) {
            if let Some(Ok(Some(target))) = &target {
                rights_left_behind = applications.rights_left_behind(source, target);
                rights_only_at_target = applications.rights_only_at_target(source, target);
                rights_only_at_target.retain(|right| Some(&right.principal) != own_at_target.as_ref());
                if let Ok(policy) = flow.policy() {
                    let names = topics
                        .iter()
                        .map(|topic| (*topic, policy.remote_topic(flow.name_of_source(), topic)));
                    topic_acls_only_at_target = topic_acls_only_at(target, source, names);
                    topic_acls_only_at_target.retain(|acl| Some(&acl.principal) != own_at_target.as_ref());
                }
            }
            if !applications.principals(source).is_empty() {
                let (at_source, at_target) =
                    tokio::join!(clusters.ask(&flow.source, logins), clusters.ask(&flow.target, logins));
                let at_source = match at_source {
                    Ok(all) => Ok(self.last_logins.insert(all).clone()),
                    Err(reason) => self.last_logins.clone().ok_or(reason),
                };
                logins_of_both = at_source.and_then(|at_source| {
                    let mut both = [at_source, at_target?].map(|all| applications.logins(source, all));
                    let is_own = |(name, _): &Login| own_at_target == Some(format!("User:{name}"));
                    both.iter_mut().for_each(|logins| logins.retain(|login| !is_own(login)));
                    // The sync of users says itself which ones the target lacks.
                    if flow.sync_scram_users {
                        both[0] = &both[0] & &both[1];
                    }
                    Ok(both)
                });
            }
        }
        let missing_acls = target.map(|target| {
            let Some(target) = target? else { return Ok(Vec::new()) };
            let source = source?
                .as_ref()
                .ok_or_else(|| format!("{} has an authorizer, but {} has none", flow.target, flow.source))?;
            Ok(applications.map_err(String::clone)?.missing_acls(source, &target))
        });
        let lacks = async |alias: &String| {
            let refused = clusters.ask(alias, |cluster| may_not_change_acls(cluster, alias)).await;
            refused.unwrap_or(false).then(|| alias.clone())
        };
        let (at_source, at_target) = tokio::join!(lacks(&flow.source), lacks(&flow.target));
        AccessFacts {
            still_open,
            missing_acls,
            rights_left_behind,
            rights_only_at_target,
            topic_acls_only_at_target,
            logins: logins_of_both,
            closed_copies,
            hidden_topics,
            cannot_alter_acls: at_source.into_iter().chain(at_target).collect(),
        }
    }
}

/// The selected topics that the source does not list, although an ACL names them for a producer.
fn unlisted_topics(flow: &Flow, listed: &BTreeSet<&str>, source: &ClusterAcls) -> Option<Vec<String>> {
    let selection = flow.selection(flow.policy().ok()?).ok()?;
    let named = writable_names(&source.of_topics).into_iter();
    Some(named.filter(|topic| !listed.contains(topic.as_str()) && selection.moves(topic)).collect())
}

/// Kafka leaves a topic that Strait may not describe out of its list, and refuses it only when it is asked for by name.
async fn hidden_among(cluster: Cluster, topics: &[String]) -> Known<Vec<String>> {
    let answer = cluster.refresh(Some(topics)).await.map_err(|error| error.to_string())?;
    let is_refused =
        |topic: &&String| answer.topics.get(*topic).is_some_and(|found| found.error.is_authorization());
    Ok(topics.iter().filter(is_refused).cloned().collect())
}

fn closed_copies(
    flow: &Flow,
    topics: &BTreeSet<&str>,
    source: &ClusterAcls,
    target: &ClusterAcls,
) -> Vec<String> {
    let Ok(policy) = flow.policy() else { return Vec::new() };
    let at_source = ByPattern::new(&source.of_topics, |acl| &acl.topics);
    let closed = topics.iter().filter(|topic| {
        let remote = TopicPattern::literal(policy.remote_topic(flow.name_of_source(), topic));
        target.of_topics.contains(&TopicAcl::placeholder(remote))
            && at_source.matching(topic).next().is_none()
    });
    closed.map(|topic| (*topic).to_owned()).collect()
}

/// A cluster without an authorizer reports every operation as allowed.
async fn may_not_change_acls(cluster: Cluster, alias: &str) -> Known<bool> {
    Ok(!lacking(&any_connection(&cluster).await?, &[Need::to_change_acls(alias)]).await?.is_empty())
}

pub(super) async fn logins(cluster: Cluster) -> Known<BTreeSet<Login>> {
    let users = cluster.describe_scram_users().await.map_err(|error| error.to_string())?;
    Ok(users.into_iter().map(|user| (user.name, user.mechanism)).collect())
}

async fn read_acls(cluster: Cluster) -> Known<AclsIfAny> {
    cluster_acls::read(&cluster).await.map_err(|error| error.to_string())
}

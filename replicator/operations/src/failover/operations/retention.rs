//! Compares for how long both sides keep the records of the topics that have moved. The flow that synced their configs has stopped, so
//! nothing corrects a difference any more.

use std::collections::BTreeMap;

use strait_client::Cluster;
use strait_failover::readiness::facts::Retention;
use strait_failover::report::Findings;

use super::progress::{Leg, listed};

const CONFIGS: [&str; 2] = ["cleanup.policy", "retention.ms"];

/// Names the remote topics of these `topics` that may expire their records sooner.
pub(super) async fn note_shorter(leg: &Leg, topics: Vec<String>, findings: &mut Findings) {
    let remote_topics = Vec::from_iter(topics.iter().map(|topic| leg.remote_topic(topic)));
    let (at_source, at_target) = tokio::join!(read(&leg.source, &topics), read(&leg.target, &remote_topics));
    let of = |known: &BTreeMap<String, Retention>, topic: &str| known.get(topic).copied().unwrap_or_default();
    let shorter = topics.iter().zip(remote_topics).filter_map(|(topic, remote)| {
        of(&at_target, &remote).may_expire_before(of(&at_source, topic)).then_some(remote)
    });
    let shorter = Vec::from_iter(shorter);
    if !shorter.is_empty() {
        findings.note(format!(
            "{} may delete records sooner than {}, because retention.ms is lower there or Strait could not read it; compare the \
             configs of {}",
            leg.flow.target,
            leg.flow.source,
            listed(&shorter)
        ));
    }
}

/// Leaves out the topics whose configs the cluster does not report.
async fn read(cluster: &Cluster, topics: &[String]) -> BTreeMap<String, Retention> {
    let described = cluster.describe_some_topic_configs(topics, &CONFIGS).await.unwrap_or_default();
    let known = described.into_iter().filter_map(|(topic, configs)| {
        let configs = configs.ok()?;
        let [policy, ms] = CONFIGS.map(|name| configs.iter().find(|one| one.name == name)?.value.as_deref());
        Some((topic, Retention::of(policy, ms, None)))
    });
    known.collect()
}

//! Reads the configs of topics. One that a cluster refuses to describe is an error, and never a topic without configs.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::Cluster;
use strait_replicator_core::topic_plan::ConfigEntry;
use strait_replicator_flow::flow::config_entry;

use super::outcome::NotDone;
use super::progress::Leg;

/// The configs with these `names`, or all if there are none, of those `topics` that exist.
pub(super) async fn configs_at(
    (cluster, alias): (&Cluster, &str),
    topics: &[String],
    names: &[&str],
) -> Result<BTreeMap<String, Vec<ConfigEntry>>, NotDone> {
    if topics.is_empty() {
        return Ok(BTreeMap::new());
    }
    let listed = cluster.refresh(None).await.map_err(|error| NotDone::at_cluster(alias, &error))?;
    let topics = &Vec::from_iter(topics.iter().filter(|topic| listed.topics.contains_key(*topic)).cloned());
    let described = match names {
        [] => cluster.describe_topic_configs(topics).await,
        _ => cluster.describe_some_topic_configs(topics, names).await,
    };
    let described = described.map_err(|error| NotDone::at_cluster(alias, &error))?.into_iter();
    described
        .map(|(topic, configs)| {
            let configs = configs.map_err(|error| {
                NotDone::not_yet(format!("failed to read the configs of {topic} at {alias}: {error}"))
            })?;
            Ok((topic, configs.into_iter().map(config_entry).collect()))
        })
        .collect()
}

/// Those of the `topics` that exist, and whose config of this name contains a word.
pub(super) async fn topics_with_config(
    at: (&Cluster, &str),
    topics: BTreeSet<String>,
    (name, word): (&str, &str),
) -> Result<BTreeSet<String>, NotDone> {
    let has_word = |entry: &ConfigEntry| {
        entry.name == name && entry.value.as_ref().is_some_and(|value| value.contains(word))
    };
    let described = configs_at(at, &Vec::from_iter(topics), &[name]).await?.into_iter();
    Ok(described.filter(|(_, configs)| configs.iter().any(has_word)).map(|(topic, _)| topic).collect())
}

/// Those of the `topics` at a flow's source that are compacted.
pub(super) async fn compacted_topics(
    leg: &Leg,
    topics: BTreeSet<String>,
) -> Result<BTreeSet<String>, NotDone> {
    topics_with_config((&leg.source, &leg.flow.source), topics, ("cleanup.policy", "compact")).await
}

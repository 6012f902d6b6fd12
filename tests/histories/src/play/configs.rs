//! The configs that applications set on a topic reach its copies, and a raised retention follows them through their moves. A retention
//! that differs all the same is in the list of differences.

use std::time::Duration;

use anyhow::Result;
use serde_json::Value;
use strait_client::{Cluster, TopicConfigChange};

use super::rest::Rest;
use super::stage::Stage;
use crate::check::{Failure, Symptom, copied_topics, written_name};
use crate::history::{Pair, Site, Topic, TopicConfig};

/// Strait retries a refused config every minute.
const SYNC_LIMIT: Duration = Duration::from_secs(80);

pub(super) async fn configure(admin: &Cluster, topic: String, config: TopicConfig) -> Result<()> {
    let (key, value) = config.key_and_value();
    let change =
        TopicConfigChange { topic, set: [(key.to_owned(), value.to_owned())].into(), delete: Vec::new() };
    Ok(admin
        .incremental_alter_configs(&[change], false)
        .await?
        .into_iter()
        .try_for_each(|(_, result)| result)?)
}

/// Follows the advice of a refused move. Returns whether any topic needed it.
pub(super) async fn raise_retention(stage: &mut Stage, site: Site) -> Result<bool> {
    let (key, value) = TopicConfig::LongRetention.key_and_value();
    let mut changes = Vec::new();
    for topic in stage.long_kept.clone() {
        if let Some(topic) = shorter_at(stage, site, topic).await? {
            stage.tell(format_args!("The operator sets {key}={value} for {topic} at {site}."));
            let set = [(key.to_owned(), value.to_owned())].into();
            changes.push(TopicConfigChange { topic, set, delete: Vec::new() });
        }
    }
    let Some(admin) = stage.world.admin(site).filter(|_| !changes.is_empty()) else { return Ok(false) };
    Ok(admin.incremental_alter_configs(&changes, false).await?.into_iter().all(|(_, result)| result.is_ok()))
}

/// Judges the copies, and the clusters at which the applications work in the end.
pub(super) async fn check(stage: &mut Stage) -> Result<()> {
    let deadline = stage.now() + SYNC_LIMIT;
    while let Some(failure) = uncopied_config(stage).await? {
        if stage.now() > deadline {
            stage.fail([failure])?;
            break;
        }
        stage.pause(Duration::from_secs(5)).await?;
    }
    for topic in stage.long_kept.clone() {
        let site = stage.facts().topics[&topic].producers_at;
        let shorter = shorter_at(stage, site, topic).await?;
        stage.fail(
            shorter.map(|name| Failure::new(Symptom::RetentionShortened, format!("{name} at {site}"))),
        )?;
    }
    Ok(())
}

/// The topic's name at a cluster, if it has another retention there.
async fn shorter_at(stage: &Stage, site: Site, topic: Topic) -> Result<Option<String>> {
    let (key, value) = TopicConfig::LongRetention.key_and_value();
    let name = written_name(&stage.facts(), site, topic);
    Ok(value_of(stage, site, &name, key).await?.is_some_and(|found| found != value).then_some(name))
}

async fn uncopied_config(stage: &Stage) -> Result<Option<Failure>> {
    let copied = copied_topics(&stage.facts());
    let set = [TopicConfig::IndexInterval, TopicConfig::LongRetention].map(TopicConfig::key_and_value);
    for (from, to) in copied {
        for (key, value) in set.into_iter().chain([("retention.ms", "-1"), ("cleanup.policy", "compact")]) {
            if value_of(stage, from.site, &from.name, key).await?.as_deref() == Some(value)
                && let Some(other) =
                    value_of(stage, to.site, &to.name, key).await?.filter(|other| other != value)
            {
                let detail = format!("{key} is {value} for {from}, and {other} for {to}");
                return Ok(Some(Failure::new(Symptom::ConfigNotCopied, detail)));
            }
        }
        let key = "retention.ms";
        if let Some(value) = value_of(stage, from.site, &from.name, key).await?
            && let Some(other) =
                value_of(stage, to.site, &to.name, key).await?.filter(|other| *other != value)
        {
            let (flow, name) =
                (Pair { source: from.site, target: to.site }, format!("config/{}/{key}", from.name));
            if !is_listed(stage, flow, &name, [&value, &other]).await? {
                let detail = format!("{key} is {value} for {from}, and {other} for {to}");
                return Ok(Some(Failure::new(Symptom::DifferenceUnlisted, detail)));
            }
        }
    }
    Ok(None)
}

/// Whether a daemon lists this difference with these values.
async fn is_listed(stage: &Stage, flow: Pair, name: &str, [active, standby]: [&str; 2]) -> Result<bool> {
    for rest in Rest::of_running_daemons(&stage.world) {
        let listed: Option<Vec<Value>> =
            rest.get(&format!("flows/{flow}/differences"), "/differences").await?;
        let mut listed = listed.into_iter().flatten();
        if listed.any(|one| one["name"] == name && one["active"] == active && one["standby"] == standby) {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn value_of(stage: &Stage, site: Site, topic: &str, key: &str) -> Result<Option<String>> {
    let Some(admin) = stage.world.admin(site) else { return Ok(None) };
    let described = admin.describe_some_topic_configs(&[topic.to_owned()], &[key]).await?;
    let mut configs = described.into_iter().flat_map(|(_, configs)| configs.unwrap_or_default());
    Ok(configs.find(|config| config.name == key).and_then(|config| config.value))
}

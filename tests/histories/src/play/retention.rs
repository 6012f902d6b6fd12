//! A retention that an application has raised must follow it through its moves.

use anyhow::Result;
use strait_client::TopicConfigChange;

use super::stage::Stage;
use crate::check::{Failure, Symptom, written_name};
use crate::history::{Site, Topic, TopicConfig};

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

/// Judges the clusters at which the applications work in the end.
pub(super) async fn check(stage: &mut Stage) -> Result<()> {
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
    let Some(admin) = stage.world.admin(site) else { return Ok(None) };
    let name = written_name(&stage.facts(), site, topic);
    let described = admin.describe_some_topic_configs(std::slice::from_ref(&name), &[key]).await?;
    let mut configs = described.into_iter().flat_map(|(_, configs)| configs.unwrap_or_default());
    Ok(configs.any(|config| config.name == key && config.value.as_deref() != Some(value)).then_some(name))
}

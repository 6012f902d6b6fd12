//! What people and tools other than Strait do at the target of a flow.

use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;

use super::clients::Writing;
use super::configs::configure;
use super::former_replicator::{continue_copy, create};
use super::stage::Stage;
use crate::check::{Circumstance, LogId, written_name};
use crate::history::{Flow, Meddling, Pair, Site, Topic, TopicConfig, Write};

pub(super) async fn meddle(stage: &mut Stage, pair: Pair, meddling: Meddling) -> Result<()> {
    stage.look().await?;
    if try_to_meddle(stage, pair, meddling).await?.is_none() {
        stage.tell_result("(not possible now)");
    }
    Ok(())
}

/// The logs of a topic at a cluster, under the name that the flows give it now.
fn logs_of(stage: &Stage, site: Site, topic: Topic) -> Vec<LogId> {
    let facts = stage.facts();
    let name = written_name(&facts, site, topic);
    facts.logs.keys().filter(|log| log.site == site && log.name == name).cloned().collect()
}

async fn try_to_meddle(stage: &mut Stage, pair: Pair, meddling: Meddling) -> Result<Option<()>> {
    let flow = {
        let facts = stage.facts();
        facts
            .setup
            .flow(pair)
            .copied()
            .filter(|_| facts.setup.is_only_feed(pair) && !facts.has(Circumstance::Move))
    };
    let site = pair.target;
    let (Some(flow), Some(admin)) = (flow, stage.world.admin(site).cloned()) else { return Ok(None) };
    match meddling {
        // With two writers, a key has no last value.
        Meddling::Write { topic, .. } | Meddling::Copy { topic, .. } if topic.is_compacted() => {
            return Ok(None);
        }
        Meddling::Write { topic, count, records } => {
            let logs = logs_of(stage, site, topic);
            let Some(LogId { name, .. }) = logs.first().cloned() else { return Ok(None) };
            stage.note(Circumstance::StrayWrite);
            let writing = Writing {
                write: Write { topic, count, records, over_seconds: 0, at: Some(site) },
                schema: None,
                site,
                name,
                partitions: logs.len(),
                client: stage.world.client(site, "admin"),
                facts: Rc::clone(&stage.shared_facts),
                began: stage.began,
                is_stray: false,
                active: Site::East,
                is_at_standby: true,
            };
            if let Err(error) = writing.run().await {
                stage.tell_result(format_args!("The producer failed: {error}"));
            }
        }
        Meddling::Configure(topic, config) => {
            let Some(LogId { name, .. }) = logs_of(stage, site, topic).pop() else { return Ok(None) };
            if config == TopicConfig::ShortRetention {
                stage.note(Circumstance::Expiry);
                stage.facts().short_kept.insert((site, topic));
            }
            configure(&admin, name, config).await?;
        }
        Meddling::DeleteGroup(group) => {
            admin.delete_groups(&[group.to_string()]).await?;
            stage.facts().calm.forget_sync();
        }
        Meddling::Copy { topic, has_hole } => return copy(stage, flow, topic, has_hole).await,
    }
    Ok(Some(()))
}

async fn copy(stage: &mut Stage, flow: Flow, topic: Topic, has_hole: bool) -> Result<Option<()>> {
    // Such a flow is not meant to make the same copy.
    let is_special = flow.keeps_offsets() || flow.has_filter || flow.starts_at_latest || flow.takes_over;
    let is_alone = !stage.world.has_living_daemon() && !stage.world.lines.are_disturbed();
    if is_special || !is_alone || stage.world.admin(flow.pair.source).is_none() {
        return Ok(None);
    }
    // The last requests of a killed daemon arrive first.
    stage.pause(Duration::from_secs(1)).await?;
    let originals = logs_of(stage, flow.pair.source, topic);
    let Some(name) = originals.first().and_then(|log| flow.remote_name(&log.name)) else { return Ok(None) };
    create(stage, flow.pair.target, &name, originals.len() as i32).await?;
    stage.look().await?;
    for from in originals {
        let to = LogId { site: flow.pair.target, name: name.clone(), partition: from.partition };
        if stage.facts().logs.contains_key(&to) {
            stage.facts().troubled_topics.insert(topic);
            let count = continue_copy(stage, &from, &to, has_hole).await?;
            stage.tell_result(format_args!("It has copied {count} records to {to}."));
        }
    }
    Ok(Some(()))
}

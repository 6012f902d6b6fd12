//! Waits until the partitions and configs that were changed at the active side have reached the standby. The flow writes them. If a move
//! overtook it, the flow in the opposite direction would undo the change.

use std::collections::BTreeSet;
use std::time::Duration;

use strait_failover::operation::Direction;
use strait_failover::report::Findings;
use strait_replicator_core::topic_origin::TopicOrigins;
use strait_replicator_core::topic_plan::{BrokerDefaults, Original};
use strait_replicator_flow::cluster_id::stored_id;
use tokio::time::timeout;

use super::outcome::NotDone;
use super::progress::{Leg, listed};
use super::steps::Steps;
use super::topic_configs::configs_at;

/// A flow compares the configs every 3 s. A config that takes longer has been refused, which must not keep clients from moving.
const CONFIG_LIMIT: Duration = Duration::from_secs(5);
const LOOK_INTERVAL: Duration = Duration::from_millis(500);

impl Steps {
    /// Notes the configs that still differ in the end.
    pub(super) async fn await_configs(&self, direction: Direction, findings: &mut Findings) {
        let mut pending = Vec::new();
        let waiting = async {
            let leg = self.leg(direction).await?;
            let is_followed = leg.flow.sync_topic_configs && !leg.flow.paused && self.takes_turns()?;
            let mut topics = if is_followed { leg.topics().await? } else { Vec::new() };
            while !topics.is_empty() {
                let found = pending_configs(&leg, &topics).await?;
                pending = Vec::from_iter(found.iter().map(|(topic, config)| format!("{config} of {topic}")));
                topics.retain(|topic| found.iter().any(|(other, _)| other == topic));
                if !topics.is_empty() {
                    tokio::time::sleep(LOOK_INTERVAL).await;
                }
            }
            Ok::<_, NotDone>(())
        };
        // The check of the retention follows, and reports configs that cannot be read.
        drop(timeout(self.scale().apply(CONFIG_LIMIT), Box::pin(waiting)).await);
        if !pending.is_empty() {
            findings
                .note(format!("these configs have another value at the destination: {}", listed(&pending)));
        }
    }

    /// Whether the pair copies in one direction at a time, along a way back that Strait derives.
    pub(super) fn takes_turns(&self) -> Result<bool, NotDone> {
        let flow = self.configured_flow()?;
        Ok(self.context.control.has_derived_flow(&flow)
            || self.context.applied_flow(&flow.reversed().id()).is_none())
    }

    /// Fails while the destination lacks a partition. The caller has just listed the topics of both clusters.
    pub(super) async fn check_partition_counts(&self, leg: &Leg) -> Result<(), NotDone> {
        let (at_source, at_target) = (leg.source.metadata().await, leg.target.metadata().await);
        let (source, target) = (&leg.flow.source, &leg.flow.target);
        for (topic, found) in &at_source.topics {
            let (remote, needed) = (leg.remote_topic(topic), found.partitions.len());
            let is_narrower = at_target.topics.get(&remote).is_some_and(|one| one.partitions.len() < needed);
            if !is_narrower || !leg.selection().moves(topic) {
                continue;
            }
            let reason = format!("{topic} has more partitions at {source} than {remote} at {target}");
            let origins = TopicOrigins::of_state(&*leg.source_state().await?);
            let target_id = stored_id(&leg.target).await.unwrap_or_default();
            if self.takes_turns()? || !origins.is_copy_of(topic, &target_id, &remote) {
                return Err(NotDone::not_yet(reason));
            }
            return Err(NotDone::lasting(format!(
                "{reason}; add them with `strait tools topic alter {remote} --partitions {needed} --bootstrap HOST:PORT`, using a \
                 broker of {target}"
            )));
        }
        Ok(())
    }
}

/// The configs that are set on these topics and have another value at the target, each after its topic.
async fn pending_configs(leg: &Leg, topics: &[String]) -> Result<Vec<(String, String)>, NotDone> {
    let rules = leg.flow.config_rules().map_err(NotDone::lasting)?;
    let (copied, defaults, mut pending) = (BTreeSet::new(), BrokerDefaults::default(), Vec::new());
    let remote_topics = Vec::from_iter(topics.iter().map(|topic| leg.remote_topic(topic)));
    let (at_source, at_target) = tokio::try_join!(
        configs_at((&leg.source, &leg.flow.source), topics, &[]),
        configs_at((&leg.target, &leg.flow.target), &remote_topics, &[])
    )?;
    for (topic, active) in at_source {
        let Some(configs) = at_target.get(&leg.remote_topic(&topic)) else { continue };
        // A flow writes at least those changes that it would write to an original.
        let standby = Original {
            configs,
            copied: &copied,
            defaults: &defaults,
            may_shorten_retention: true,
            keeps_offsets: leg.flow.keeps_offsets(&topic),
        };
        pending.extend(
            rules.changes_of_original(&active, standby).into_keys().map(|config| (topic.clone(), config)),
        );
    }
    Ok(pending)
}

//! Topic configs that are meant for producers, and that only the side at which clients work has.
//!
//! After an outage, a limit on the age of records would refuse those that are copied back, and `LogAppendTime` would replace their
//! timestamps. So a move lifts these at the side that clients leave, and sets them at the side that it opens.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_client::{Cluster, TopicConfigChange};
use strait_failover::operation::Side;
use strait_failover::report::Findings;
use strait_replicator_core::topic_plan::{ConfigOrigin, PRODUCER_CONFIGS, due_at_opening, value_for_copies};
use strait_replicator_flow::alter_configs::alter_topic_configs;
use strait_replicator_flow::configuration::Flow;

use super::outcome::{NotDone, counted};
use super::progress::Leg;
use super::steps::Steps;
use super::topic_configs::configs_at;
use crate::control::Document;
use crate::failover::FailoverContext;
use crate::failover::records::AGE_LIMITS;
use crate::wait::Wait;

/// Brokers learn of a config a moment after the controller has changed it.
const SHOWN_WITHIN: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// It is stored at the cluster whose topics it describes, before they are changed.
const LIFTED: &Document<Lifted> = &Document::new("lifted-age-limits");

/// The values that are due when clients arrive, by topic and config. `None` stands for one that the topic inherits from the brokers.
type Lifted = BTreeMap<String, BTreeMap<String, Option<String>>>;

/// Lifts the limits of the operation's topics. The copy does not wait for a cluster that refuses that.
pub(super) async fn lift(steps: &Steps, side: Side, findings: &mut Findings) -> Result<(), NotDone> {
    let alias = steps.alias(side)?;
    match lift_for_copies(steps, side).await {
        Ok(changes) => {
            if let Some(config) = changes.iter().flat_map(|change| change.set.keys()).min() {
                let topics = counted(changes.len(), "topic");
                findings
                    .note(format!("{config} is lifted for {topics} at {alias} until clients return there"));
            }
        }
        Err(error) => findings.note(format!(
            "topics at {alias} may refuse old records, because Strait could not lift {}: {error}",
            AGE_LIMITS[0]
        )),
    }
    Ok(())
}

async fn lift_for_copies(steps: &Steps, side: Side) -> Result<Vec<TopicConfigChange>, NotDone> {
    let flow = steps.configured_flow()?;
    // If a user has configured both flows, each cluster has applications of its own.
    if !steps.context.control.has_derived_flow(&flow) {
        return Ok(Vec::new());
    }
    let names: &[&str] = if flow.standby { &PRODUCER_CONFIGS } else { &AGE_LIMITS };
    try_lifting(steps, side, &steps.topics_at(side).await?, names).await
}

/// Lets a topic of the source take restored records with their timestamps, until [`set_after_history`].
pub(super) async fn lift_for_history(steps: &Steps, topic: &str) -> Result<(), NotDone> {
    let (topics, wait) = ([topic.to_owned()], Wait::every(POLL_INTERVAL).at_most(SHOWN_WITHIN));
    let failed = |reason: &str| {
        NotDone::lasting(format!(
            "failed to lift the configs that would replace or refuse the history's timestamps: {reason}"
        ))
    };
    while !try_lifting(steps, Side::Source, &topics, &PRODUCER_CONFIGS)
        .await
        .map_err(|error| failed(&error.reason))?
        .is_empty()
    {
        if !wait.pause().await {
            return Err(failed("the brokers still show them"));
        }
    }
    Ok(())
}

/// This also sets what an interrupted restore has lifted.
pub(super) async fn set_after_history(steps: &Steps, topic: &str) -> Result<(), NotDone> {
    let lifted = stored(steps, Side::Source)?;
    if !lifted.contains_key(topic) {
        return Ok(());
    }
    match set_due(steps, Side::Source, lifted, vec![topic.to_owned()]).await?.pop_first() {
        Some((_, error)) => Err(NotDone::lasting(format!(
            "failed to set the type of timestamps or their limits again: {error}"
        ))),
        None => Ok(()),
    }
}

/// What a move would set on a copy at the flow's target.
pub(super) fn due_at_standby(
    context: &FailoverContext,
    flow: &Flow,
    remote: &str,
) -> BTreeMap<String, Option<String>> {
    let lifted = context.control.intact_document_at(&flow.target, &flow.pair_id(), LIFTED);
    lifted.unwrap_or_default().remove(remote).unwrap_or_default()
}

async fn try_lifting(
    steps: &Steps,
    side: Side,
    topics: &[String],
    names: &[&str],
) -> Result<Vec<TopicConfigChange>, NotDone> {
    let cluster = steps.cluster(side).await?;
    let described = cluster.describe_some_topic_configs(topics, names).await.map_err(NotDone::not_yet)?;
    let (mut lifted, mut changes) = (stored(steps, side)?, Vec::new());
    // Readiness names the topics whose configs are hidden.
    for (topic, configs) in described.into_iter().filter_map(|(topic, configs)| Some((topic, configs.ok()?)))
    {
        let mut set = BTreeMap::new();
        for config in configs.into_iter().filter(|config| names.contains(&config.name.as_str())) {
            if let Some(value) = config.value.as_ref().and_then(|value| value_for_copies(&config.name, value))
            {
                let own_value =
                    config.value.filter(|_| ConfigOrigin::from_source(config.source) == ConfigOrigin::Topic);
                lifted.entry(topic.clone()).or_default().insert(config.name.clone(), own_value);
                set.insert(config.name, value);
            }
        }
        changes.extend((!set.is_empty()).then(|| TopicConfigChange { topic, set, delete: Vec::new() }));
    }
    if changes.is_empty() {
        return Ok(changes);
    }
    store(steps, side, &lifted).await?;
    let refused = alter(&cluster, &changes).await?;
    let Some((topic, error)) = refused.first_key_value() else { return Ok(changes) };
    lifted.retain(|topic, _| !refused.contains_key(topic));
    store(steps, side, &lifted).await?;
    Err(NotDone::lasting(format!("{topic}: {error}")))
}

/// Stores at a standby the values in which the active side differs from it. A failover could not ask for them.
pub(super) async fn store_due(context: &FailoverContext, leg: &Leg) -> Result<(), NotDone> {
    let (Leg { flow, .. }, control) = (leg, &context.control);
    let Flow { source, target, .. } = flow;
    if !flow.standby || !flow.sync_topic_configs {
        return Ok(());
    }
    let topics = leg.topics().await?;
    let remote_topics = Vec::from_iter(topics.iter().map(|topic| leg.remote_topic(topic)));
    let (active, standby) = tokio::try_join!(
        configs_at((&leg.source, source), &topics, &PRODUCER_CONFIGS),
        configs_at((&leg.target, target), &remote_topics, &PRODUCER_CONFIGS)
    )?;
    let before = control.intact_document_at(target, &flow.pair_id(), LIFTED).unwrap_or_default();
    let mut due = before.clone();
    for (topic, remote) in topics.iter().zip(remote_topics) {
        if let Some((active, standby)) = active.get(topic).zip(standby.get(&remote)) {
            due.insert(
                remote,
                due_at_opening(active, standby).map(|(name, value)| (name, Some(value))).collect(),
            );
        }
    }
    due.retain(|_, configs| !configs.is_empty());
    if due == before {
        return Ok(());
    }
    control.write_document_at(target, &flow.pair_id(), LIFTED, &due).await.map_err(NotDone::not_yet)
}

/// Gives the operation's topics the values that are due.
pub(super) async fn restore(steps: &Steps, side: Side, findings: &mut Findings) -> Result<(), NotDone> {
    let lifted = stored(steps, side)?;
    if lifted.is_empty() {
        return Ok(());
    }
    let refused = set_due(steps, side, lifted, steps.topics_at(side).await?).await?;
    if let Some((topic, error)) = refused.first_key_value() {
        findings.note_gap(format!(
            "the type of timestamps or their limits are not set for {} at {}, such as {topic}: {error}",
            counted(refused.len(), "topic"),
            steps.alias(side)?
        ));
    }
    Ok(())
}

/// Returns the errors by topic. Those topics keep their entries.
async fn set_due(
    steps: &Steps,
    side: Side,
    mut lifted: Lifted,
    topics: Vec<String>,
) -> Result<BTreeMap<String, String>, NotDone> {
    let changes = Vec::from_iter(topics.into_iter().filter_map(|topic| {
        let configs = lifted.remove(&topic)?;
        let delete =
            configs.iter().filter(|(_, value)| value.is_none()).map(|(name, _)| name.clone()).collect();
        let set = configs.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        Some(TopicConfigChange { topic, set, delete })
    }));
    let refused = alter(&steps.cluster(side).await?, &changes).await?;
    lifted.extend(stored(steps, side)?.into_iter().filter(|(topic, _)| refused.contains_key(topic)));
    store(steps, side, &lifted).await.map(|()| refused)
}

/// Returns the errors by topic.
async fn alter(
    cluster: &Cluster,
    changes: &[TopicConfigChange],
) -> Result<BTreeMap<String, String>, NotDone> {
    let results = alter_topic_configs(cluster, changes, false).await.map_err(NotDone::not_yet)?;
    Ok(results.into_iter().filter_map(|(topic, result)| Some((topic, result.err()?.to_string()))).collect())
}

fn stored(steps: &Steps, side: Side) -> Result<Lifted, NotDone> {
    let read =
        steps.context.control.document_at(&steps.alias(side)?, &steps.configured_flow()?.pair_id(), LIFTED);
    Ok(read.transpose()?.flatten().unwrap_or_default())
}

async fn store(steps: &Steps, side: Side, lifted: &Lifted) -> Result<(), NotDone> {
    steps
        .context
        .control
        .write_document_at(&steps.alias(side)?, &steps.configured_flow()?.pair_id(), LIFTED, lifted)
        .await
        .map_err(NotDone::not_yet)
}

//! No move shortens a retention. A planned move is refused if its destination keeps less than the active side. A failover cannot be
//! refused, so the copy to the cluster that returns waits instead, if it would overwrite a longer retention there.
//!
//! A user accepts a difference by adding the config to `topic_configs_exclude`, which also keeps the flows from overwriting it.

use std::collections::BTreeMap;

use strait_failover::differences::{self, ConfigPair, Difference, State};
use strait_failover::operation::Direction;
use strait_failover::report::Findings;
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_core::topic_plan::ConfigEntry;
use strait_replicator_flow::configuration::Flow;
use tokio::time::timeout;

use super::outcome::NotDone;
use super::progress::Leg;
use super::steps::{LISTING_LIMIT, Steps};
use crate::failover::readiness::{config_policy, read_configs};

/// A topic and its remote topic, with their configs.
struct TopicPair {
    names: [String; 2],
    configs: [Vec<ConfigEntry>; 2],
}

impl TopicPair {
    fn at<'a>(&'a self, flow: &'a Flow) -> ConfigPair<'a> {
        ConfigPair {
            clusters: [&flow.source, &flow.target],
            topics: self.names.each_ref().map(String::as_str),
            configs: self.configs.each_ref().map(Vec::as_slice),
        }
    }
}

/// The retention at the side that clients move to, compared with that at the active side.
#[derive(Default)]
pub(super) struct Comparison {
    pub(super) found: Vec<Difference>,
    /// Why some topics were not compared.
    pub(super) unknown: Option<String>,
}

impl Comparison {
    pub(super) fn refusal(&self) -> Option<String> {
        differences::summary(self.found.iter().filter(|one| one.state == State::BlocksMove))
    }
}

impl Steps {
    /// The comparison for a request, which does not wait long. The operation repeats it before it closes a side.
    pub(super) async fn preview_retention(&self) -> Comparison {
        let limit = self.scale().apply(LISTING_LIMIT);
        let reason = match timeout(limit, Box::pin(self.compare_retention())).await {
            Ok(Ok(comparison)) => return comparison,
            Ok(Err(error)) => error.reason,
            Err(_) => format!("the clusters did not answer within {limit:?}"),
        };
        let unknown = format!("it is not known yet whether the move would shorten a retention: {reason}");
        Comparison { unknown: Some(unknown), ..Comparison::default() }
    }

    /// Fails if the side that clients move to keeps less than the active side.
    pub(super) async fn check_retention(&self, findings: &mut Findings) -> Result<(), NotDone> {
        let comparison = self.compare_retention().await?;
        let (refusal, Comparison { mut found, unknown }) = (comparison.refusal(), comparison);
        let unforced = unknown.as_ref().filter(|_| !self.asked.options.force).map(|reason| {
            format!("{reason}; grant Strait DescribeConfigs on the topics, or compare their retention yourself and add --force")
        });
        let refusal = refusal.or(unforced);
        found.retain(|one| one.state == State::LeftOut);
        differences::remaining(found).into_iter().chain(unknown).for_each(|warning| findings.note(warning));
        refusal.map_or(Ok(()), |refusal| Err(NotDone::lasting(refusal)))
    }

    /// Fails if the reverse flow would overwrite a retention with a shorter one when it starts.
    pub(super) async fn check_reverse_keeps_retention(&self, findings: &mut Findings) -> Result<(), NotDone> {
        let leg = self.reading_leg(Direction::Back).await?;
        let (id, rules) = (leg.flow.id(), leg.flow.config_rules().map_err(NotDone::lasting)?);
        // An original topic has no such record, and after a failover no flow shortens its retention.
        let set_by_flow =
            BTreeMap::from_iter(leg.target_state().await?.iter().filter_map(|record| match record {
                (Key::RemoteTopic { flow, remote_topic, .. }, Value::RemoteTopic(remote)) if *flow == id => {
                    Some((remote_topic.clone(), remote.settings.clone()))
                }
                _ => None,
            }));
        if set_by_flow.is_empty() || !leg.flow.sync_topic_configs {
            return Ok(());
        }
        let (pairs, unknown) = read_pairs(&leg).await?;
        unknown.into_iter().for_each(|reason| findings.note(reason));
        let Flow { source, target, .. } = &leg.flow;
        let shortened =
            pairs.iter().filter_map(|TopicPair { names: [topic, remote], configs: [here, there] }| {
                // The returning cluster is the one that keeps more.
                let pair = ConfigPair {
                    clusters: [target, source],
                    topics: [remote, topic],
                    configs: [there, here],
                };
                let found = rules.shortened(here, there, set_by_flow.get(remote)?);
                Some(found.into_iter().map(move |one| pair.keeping_less(&one)))
            });
        let Some(summary) = differences::summary(&Vec::from_iter(shortened.flatten())) else { return Ok(()) };
        Err(NotDone::lasting(format!(
            "copying to {target} would shorten a retention there, and so delete records: {summary}, or give {target} those of \
             {source}. Then run `strait move {id} --to {source}`"
        )))
    }

    /// Unlike readiness, it compares only the topics that move, and needs no running flow.
    async fn compare_retention(&self) -> Result<Comparison, NotDone> {
        let leg = self.reading_leg(self.asked.kind.leaves().outgoing()).await?;
        let (pairs, unknown) = read_pairs(&leg).await?;
        let policy = config_policy(&self.context, &self.configured_flow()?);
        let found = pairs.iter().flat_map(|pair| pair.at(&leg.flow).shorter_retention(&policy));
        Ok(Comparison { found: found.collect(), unknown })
    }

    /// A leg that does not check the ids of its clusters.
    async fn reading_leg(&self, direction: Direction) -> Result<Leg, NotDone> {
        let flow = self.flow_of(direction).await?;
        let (source, target) = (self.connection(&flow.source).await?, self.connection(&flow.target).await?);
        let states = (self.state(&flow.source), self.state(&flow.target));
        Ok(Leg::new(&self.context, flow, source, target)?.with_states(states.0, states.1))
    }
}

/// The topics of a leg that both clusters have, and why some of them cannot be compared.
async fn read_pairs(leg: &Leg) -> Result<(Vec<TopicPair>, Option<String>), NotDone> {
    let topics = leg.topics().await?;
    let remote_topics = Vec::from_iter(topics.iter().map(|topic| leg.remote_topic(topic)));
    let (at_source, at_target) =
        tokio::join!(read_configs(&leg.source, &topics), read_configs(&leg.target, &remote_topics));
    let Flow { source, target, .. } = &leg.flow;
    let (mut at_source, unknown_at_source) =
        at_source.map_err(|error| NotDone::at_cluster(source, &error))?;
    let (mut at_target, unknown_at_target) =
        at_target.map_err(|error| NotDone::at_cluster(target, &error))?;
    let unknown =
        [(source, unknown_at_source), (target, unknown_at_target)].into_iter().find_map(|(alias, reason)| {
            Some(format!("Strait cannot read the retention at {alias}: {}", reason?))
        });
    let pairs = topics.into_iter().zip(remote_topics).filter_map(|(topic, remote)| {
        let configs = [at_source.remove(&topic)?, at_target.remove(&remote)?];
        Some(TopicPair { names: [topic, remote], configs })
    });
    Ok((pairs.collect(), unknown))
}

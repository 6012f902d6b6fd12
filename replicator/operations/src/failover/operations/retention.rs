//! No move shortens a retention. A planned move is refused if its destination keeps less than the active side. A failover cannot be
//! refused, so the copy to the cluster that returns waits instead, if it would overwrite a longer retention there.
//!
//! A user accepts a difference by adding the config to `topic_configs_exclude`, which also keeps the flows from overwriting it.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{ClientError, Cluster, ConnectionError, ErrorCode};
use strait_failover::operation::Direction;
use strait_failover::report::Findings;
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_core::topic_plan::{ConfigEntry, SURVIVAL_CONFIGS, ShorterRetention};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::config_entry;
use tokio::time::timeout;

use super::outcome::NotDone;
use super::progress::{Leg, listed};
use super::steps::{LISTING_LIMIT, Steps};

/// A message describes so many differences, and names only the topics of the others.
const MOST_DESCRIBED: usize = 5;

/// A topic and its remote topic, with their configs.
struct TopicPair {
    names: [String; 2],
    configs: [Vec<ConfigEntry>; 2],
}

/// The retention at the side that clients move to, compared with that at the active side.
#[derive(Default)]
pub(super) struct Comparison {
    pub(super) refusal: Option<String>,
    /// Names the differences that the user has accepted.
    pub(super) accepted: Option<String>,
    /// Why some topics were not compared.
    pub(super) unknown: Option<String>,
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
        let Comparison { refusal, accepted, unknown } = self.compare_retention().await?;
        let unforced = unknown.as_ref().filter(|_| !self.asked.options.force).map(|reason| {
            format!("{reason}; grant Strait DescribeConfigs on the topics, or compare their retention yourself and add --force")
        });
        let refusal = refusal.or(unforced);
        accepted.into_iter().chain(unknown).for_each(|warning| findings.note(warning));
        refusal.map_or(Ok(()), |refusal| Err(NotDone::lasting(refusal)))
    }

    /// Fails if the reverse flow would overwrite a retention with a shorter one when it starts.
    pub(super) async fn check_reverse_keeps_retention(&self, findings: &mut Findings) -> Result<(), NotDone> {
        let leg = self.reading_leg(Direction::Back).await?;
        let (id, rules) = (leg.flow.id(), leg.flow.config_rules().map_err(NotDone::lasting)?);
        // An original topic has no such record, and no flow changes its configs.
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
        let shortened =
            pairs.iter().filter_map(|TopicPair { names: [topic, remote], configs: [source, target] }| {
                let found = rules.shortened(source, target, set_by_flow.get(remote)?);
                Some(found.into_iter().map(move |one| (topic, remote, one)))
            });
        let Flow { source, target, .. } = &leg.flow;
        let Some((found, fix)) = describe(&Vec::from_iter(shortened.flatten()), (source, target)) else {
            return Ok(());
        };
        Err(NotDone::lasting(format!(
            "copying to {target} would shorten a retention there, and so delete records: {found}. {fix}, or give {target} those of \
             {source}. Then run `strait move {id} --to {source}`"
        )))
    }

    async fn compare_retention(&self) -> Result<Comparison, NotDone> {
        let leg = self.reading_leg(self.asked.kind.leaves().outgoing()).await?;
        let (pairs, unknown) = read_pairs(&leg).await?;
        let flows = self.flows_of_user()?;
        let rules: Vec<_> =
            flows.iter().map(Flow::config_rules).collect::<Result<_, _>>().map_err(NotDone::lasting)?;
        let shorter =
            pairs.iter().flat_map(|TopicPair { names: [topic, remote], configs: [source, target] }| {
                ShorterRetention::between(source, target).into_iter().map(move |one| (remote, topic, one))
            });
        let (accepted, refused): (Vec<_>, Vec<_>) =
            shorter.partition(|(.., one)| rules.iter().all(|rules| rules.is_excluded(one.config)));
        let Flow { source, target, .. } = &leg.flow;
        let refusal = describe(&refused, (target, source)).map(|(found, fix)| {
            format!(
                "{target} would delete records that {source} keeps: {found}. {fix}. To keep less at {target} on purpose, add the config to \
                 `topic_configs_exclude` of {}",
                Vec::from_iter(flows.iter().map(Flow::id)).join(" and ")
            )
        });
        let accepted = describe(&accepted, (target, source)).map(|(found, _)| {
            format!(
                "{target} deletes records sooner than {source}, which `topic_configs_exclude` allows: {found}"
            )
        });
        Ok(Comparison { refusal, accepted, unknown })
    }

    /// A leg that does not check the ids of its clusters.
    async fn reading_leg(&self, direction: Direction) -> Result<Leg, NotDone> {
        let flow = self.flow_of(direction).await?;
        let (source, target) = (self.connection(&flow.source).await?, self.connection(&flow.target).await?);
        let states = (self.state(&flow.source), self.state(&flow.target));
        Ok(Leg::new(&self.context, flow, source, target)?.with_states(states.0, states.1))
    }

    /// The flows of the pair that Strait has not derived, or else the flow of the operation.
    fn flows_of_user(&self) -> Result<Vec<Flow>, NotDone> {
        let flow = self.configured_flow()?;
        let both = [Some(flow.clone()), self.context.applied_flow(&flow.reversed().id())];
        let own = Vec::from_iter(
            both.into_iter().flatten().filter(|one| !self.context.control.is_derived(&one.id())),
        );
        Ok(if own.is_empty() { vec![flow] } else { own })
    }
}

/// Words the differences, and how to remove the first one. Names and clusters come in the order of shorter and longer retention.
fn describe(
    differences: &[(&String, &String, ShorterRetention)],
    (short_at, long_at): (&str, &str),
) -> Option<(String, String)> {
    let (topic, _, ShorterRetention { config, longer, .. }) = differences.first()?;
    let fix = format!(
        "Give {short_at} the values of {long_at}, for example with `strait tools topic alter {topic} --set {config}={longer} \
         --bootstrap HOST:PORT`, using a broker of {short_at}"
    );
    let mut found = Vec::from_iter(differences.iter().take(MOST_DESCRIBED).map(|(short, long, one)| {
        let ShorterRetention { config, longer, shorter } = one;
        format!("{short} has {config}={shorter} at {short_at}, but {long} has {config}={longer} at {long_at}")
    }));
    let others =
        BTreeSet::from_iter(differences.iter().skip(MOST_DESCRIBED).map(|(topic, ..)| (*topic).clone()));
    if !others.is_empty() {
        found.push(format!("there are more differences in {}", listed(&Vec::from_iter(others))));
    }
    Some((found.join("; "), fix))
}

/// The topics of a leg that both clusters have, and why some of them cannot be compared.
async fn read_pairs(leg: &Leg) -> Result<(Vec<TopicPair>, Option<String>), NotDone> {
    let topics = leg.topics().await?;
    let remote_topics = Vec::from_iter(topics.iter().map(|topic| leg.remote_topic(topic)));
    let ((mut at_source, unknown_at_source), (mut at_target, unknown_at_target)) = tokio::try_join!(
        read(&leg.source, &leg.flow.source, &topics),
        read(&leg.target, &leg.flow.target, &remote_topics)
    )?;
    let pairs = topics.into_iter().zip(remote_topics).filter_map(|(topic, remote)| {
        let configs = [at_source.remove(&topic)?, at_target.remove(&remote)?];
        Some(TopicPair { names: [topic, remote], configs })
    });
    Ok((pairs.collect(), unknown_at_source.or(unknown_at_target)))
}

/// The configs of those topics that exist, and why the cluster does not report some of them.
async fn read(
    cluster: &Cluster,
    alias: &str,
    topics: &[String],
) -> Result<(BTreeMap<String, Vec<ConfigEntry>>, Option<String>), NotDone> {
    let unreadable = |reason: String| Some(format!("Strait cannot read the retention at {alias}: {reason}"));
    let (mut known, mut unknown) = (BTreeMap::new(), None);
    let described = match cluster.describe_some_topic_configs(topics, &SURVIVAL_CONFIGS).await {
        Ok(described) => described,
        Err(error @ ClientError::Connection(ConnectionError::Unsupported(_))) => {
            return Ok((known, unreadable(error.to_string())));
        }
        Err(error) => return Err(NotDone::at_cluster(alias, &error)),
    };
    for (topic, configs) in described {
        match configs {
            Ok(configs) if configs.is_empty() => unknown = unreadable(format!("{topic} shows no configs")),
            Ok(configs) => drop(known.insert(topic, configs.into_iter().map(config_entry).collect())),
            Err(error) if error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {}
            Err(error) if error.code.is_authorization() => {
                unknown = unreadable(format!("it may not describe the configs of {topic}"))
            }
            Err(error) => return Err(NotDone::at_cluster(alias, &format!("{topic}: {error}"))),
        }
    }
    Ok((known, unknown))
}

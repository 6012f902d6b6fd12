//! `strait.clients.moved`: a side that is `strait broker` tells the clients of copied topics to bootstrap again.

use strait_client::{ClientError, Cluster, ConnectionError, TopicConfig};
use strait_failover::operation::{SendAway, Side};

use super::outcome::{NotDone, Tried, changed, counted, unchanged};
use super::steps::Steps;

const SETTING: &str = "strait.clients.moved";

/// The topics of a side.
struct Topics {
    alias: String,
    cluster: Cluster,
    names: Vec<String>,
}

impl Topics {
    async fn of(steps: &Steps, side: Side) -> Result<Self, NotDone> {
        let alias = steps.alias(side)?;
        let (cluster, mut names) = (steps.cluster(side).await?, steps.topics_at(side).await?);
        // A deleted topic is closed by ACLs too, but it has no configs.
        let metadata = cluster.metadata().await;
        names.retain(|name| metadata.topics.contains_key(name));
        Ok(Self { cluster, names, alias })
    }

    /// Those of them that have the setting. Other brokers than ours never show it.
    async fn moved(&self, names: &[String]) -> Result<Vec<String>, NotDone> {
        let described = match self.cluster.describe_some_topic_configs(names, &[SETTING]).await {
            Err(error) if is_unsupported(&error) => return Ok(Vec::new()),
            described => described.map_err(|error| self.failed(&error))?,
        };
        let is_set = |config: &TopicConfig| config.name == SETTING && config.value.as_deref() == Some("true");
        let moved = described.into_iter().filter(|(_, configs)| configs.iter().flatten().any(is_set));
        Ok(moved.map(|(topic, _)| topic).collect())
    }

    async fn set(&self, names: &[String], are_moved: bool) -> Result<(), NotDone> {
        let outcomes = self.cluster.set_clients_moved(names, are_moved).await;
        for (topic, outcome) in outcomes.map_err(|error| self.failed(&error))? {
            outcome.map_err(|error| {
                NotDone::lasting(format!("failed to change {SETTING} of {topic} at {}: {error}", self.alias))
            })?;
        }
        Ok(())
    }

    /// One topic is tried first: other brokers refuse the setting, or ignore it.
    async fn send_away(&self) -> Tried {
        let Self { alias, names, .. } = self;
        let (first, rest) = names.split_at(names.len().min(1));
        match self.set(first, true).await {
            Err(refused) if refused.is_lasting => {
                return unchanged(format!("clients are not redirected to the other cluster: {refused}"));
            }
            set => set?,
        }
        if self.moved(first).await?.is_empty() {
            return unchanged(format!("the brokers of {alias} can't redirect clients to the other cluster"));
        }
        self.set(rest, true).await?;
        changed(format!(
            "{alias} now tells the clients of {} to bootstrap again",
            counted(names.len(), "topic")
        ))
    }

    fn failed(&self, error: &ClientError) -> NotDone {
        NotDone { is_lasting: is_unsupported(error), ..NotDone::not_yet(format!("{}: {error}", self.alias)) }
    }
}

/// Some services that speak Kafka's protocol have no configs.
fn is_unsupported(error: &ClientError) -> bool {
    matches!(error, ClientError::Connection(ConnectionError::Unsupported(_)))
}

impl Steps {
    /// It has changed something where clients are sent away.
    pub(super) async fn send_clients_away(&self, side: Side) -> Tried {
        let when = self.asked.options.send_clients_away;
        if !self.asked.options.deny_writes || when == SendAway::Never {
            return unchanged("clients are not redirected to the other cluster, as requested");
        }
        if when == SendAway::AfterGroups && !self.groups_with_members(side).await?.is_empty() {
            return unchanged(
                "clients are not redirected while consumer groups have active members on the old cluster",
            );
        }
        Topics::of(self, side).await?.send_away().await
    }

    /// Takes the setting back, whoever set it.
    pub(super) async fn serve_clients(&self, side: Side) -> Result<(), NotDone> {
        let topics = Topics::of(self, side).await?;
        topics.set(&topics.moved(&topics.names).await?, false).await
    }
}

//! What the steps of an operation work with.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::PoisonError;

use strait_client::Cluster;
use strait_failover::operation::{Direction, Operation, Side};
use strait_replicator_core::state_record::Key;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::OwnerLiveness;
use strait_replicator_flow::state_topic::Isolation;
use tokio::sync::Mutex;

use super::known_state::KnownState;
use super::outcome::NotDone;
use super::progress::{Leg, application_topics, is_of_applications, selection_of};
use super::reverse_flow::reverse_settings;
use crate::control::{Author, Edit, How};
use crate::failover::FailoverContext;
use crate::failover::readiness::Evaluations;
use crate::failover::verification::Verifications;

/// The steps of one operation, with connections of their own.
pub(super) struct Steps {
    pub(super) context: FailoverContext,
    pub(super) readiness: Evaluations,
    pub(super) verifications: Verifications,
    pub(super) id: String,
    author: Author,
    clusters: Mutex<BTreeMap<String, Cluster>>,
    /// By alias.
    states: std::sync::Mutex<BTreeMap<String, KnownState>>,
    pub(super) liveness: OwnerLiveness,
}

impl Steps {
    pub(super) fn new(
        context: FailoverContext,
        (readiness, verifications): (Evaluations, Verifications),
        operation: &Operation,
    ) -> Self {
        let (kind, reason) = (operation.kind.as_str(), &operation.reason);
        let author = Author { name: operation.requested_by.clone(), reason: format!("{kind}: {reason}") };
        Self {
            context,
            readiness,
            verifications,
            id: operation.flow.clone(),
            author,
            clusters: Mutex::default(),
            states: std::sync::Mutex::default(),
            liveness: OwnerLiveness::default(),
        }
    }

    pub(super) fn flow(&self) -> Result<Flow, NotDone> {
        let known = self.context.control.flow(&self.id);
        known.map(|known| known.flow).ok_or_else(|| NotDone::lasting(format!("there is no flow {}", self.id)))
    }

    /// The flow in the other direction, as it is or would be created.
    pub(super) fn reverse_flow(&self) -> Result<(Flow, bool), NotDone> {
        let flow = self.flow()?;
        let reverse = flow.reversed();
        let known = self.context.control.flow(&reverse.id()).map(|known| known.flow);
        let exists = known.is_some();
        let created = || {
            reverse.with_settings(reverse_settings(&flow)).map_err(|problems| {
                let problems: Vec<String> = problems.into_iter().map(|problem| problem.key).collect();
                NotDone::lasting(format!("a reverse flow can't have {}", problems.join(", ")))
            })
        };
        Ok((known.map_or_else(created, Ok)?, exists))
    }

    pub(super) fn flow_of(&self, direction: Direction) -> Result<Flow, NotDone> {
        match direction {
            Direction::Forward => self.flow(),
            Direction::Back => Ok(self.reverse_flow()?.0),
        }
    }

    /// Why a cluster can't be asked now.
    pub(super) fn is_away(&self, alias: &str) -> bool {
        self.context.status.clusters_reached().iter().any(|(known, is_reached)| known == alias && !is_reached)
    }

    pub(super) async fn cluster(&self, alias: &str) -> Result<Cluster, NotDone> {
        let mut clusters = self.clusters.lock().await;
        if let Some(known) = clusters.get(alias) {
            return Ok(known.clone());
        }
        let connected = self.context.connect(alias).await.map_err(NotDone::not_yet)?;
        clusters.insert(alias.to_owned(), connected.clone());
        Ok(connected)
    }

    pub(super) async fn leg(&self, direction: Direction) -> Result<Leg, NotDone> {
        let flow = self.flow_of(direction)?;
        let (source, target) = (self.cluster(&flow.source).await?, self.cluster(&flow.target).await?);
        let states = (self.state(&flow.source), self.state(&flow.target));
        Ok(Leg::new(flow, source, target)?.with_states(states.0, states.1))
    }

    /// What is known of a cluster's state topic.
    pub(super) fn state(&self, alias: &str) -> KnownState {
        let mut states = self.states.lock().unwrap_or_else(PoisonError::into_inner);
        states.entry(alias.to_owned()).or_default().clone()
    }

    pub(super) async fn set_paused(&self, id: &str, paused: bool) -> Result<(), NotDone> {
        self.context.set_paused(id, paused, self.author.clone()).await.map_err(NotDone::not_yet)
    }

    /// The alias of a side's cluster.
    pub(super) fn alias(&self, side: Side) -> Result<String, NotDone> {
        self.flow().map(|flow| if side == Side::Source { flow.source } else { flow.target })
    }

    /// Topics that applications write to on a side. The other side is not asked.
    pub(super) async fn topics_at(&self, side: Side) -> Result<Vec<String>, NotDone> {
        let alias = self.alias(side)?;
        let cluster = self.cluster(&alias).await?;
        let metadata =
            cluster.refresh(None).await.map_err(|error| NotDone::not_yet(format!("{alias}: {error}")))?;
        let outgoing = selection_of(&self.flow_of(side.outgoing())?)?;
        let mut topics = BTreeSet::from_iter(application_topics(&outgoing, &metadata));
        if side == Side::Target {
            let (flow, known) = (self.flow()?, self.state(&alias));
            let (selection, state) =
                (selection_of(&flow)?, known.read(&cluster, &alias, Isolation::OutsideTransactions).await?);
            let copied = state.iter().filter_map(|(key, _)| match key {
                Key::Position { flow, topic, partition: 0, .. } if *flow == self.id => Some(topic),
                _ => None,
            });
            let copied = copied.filter(|topic| {
                selection.selects(topic).is_selected() && is_of_applications(&selection, topic)
            });
            topics.extend(copied.map(|topic| selection.policy.remote_topic(flow.name_of_source(), topic)));
        }
        Ok(topics.into_iter().filter(|topic| metadata.topics.contains_key(topic)).collect())
    }

    pub(super) async fn edit(&self, id: &str, edit: Edit) -> Result<(), NotDone> {
        self.context.control.edit(id, edit, &self.how()).await.map(drop).map_err(NotDone::not_yet)
    }

    pub(super) fn how(&self) -> How {
        How { author: self.author.clone(), ..How::default() }
    }
}

//! Gathers what the other flows of a cluster say about the topics that are to leave it. `strait-failover` has the rule.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use strait_failover::admission::Elsewhere;
use strait_failover::operation::{Operation, OperationKind, OperationState, Side};
use strait_failover::third_cluster::{Link, LinkKind};
use strait_failover::way_back::CopiedTopics;
use strait_replicator_flow::configuration::{Flow, Routes};
use tokio::time::timeout;

use super::FailoverOperations;
use crate::failover::way_back::{selection_of, with_moved_topics};

/// How long a cluster that may be lost is given to answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(2);

/// The flows around the cluster that an operation leaves.
pub(super) struct Surroundings<'a> {
    operations: &'a FailoverOperations,
    origin: &'a str,
    destination: &'a str,
    /// All flows that Strait has not derived.
    configured: Vec<Flow>,
    /// A failback lets a configured flow from the origin keep running.
    stops_flow: bool,
}

impl<'a> Surroundings<'a> {
    pub(super) fn of(operations: &'a FailoverOperations, flow: &'a Flow, kind: OperationKind) -> Self {
        let (origin, destination) = match kind.leaves() {
            Side::Source => (&flow.source, &flow.target),
            Side::Target => (&flow.target, &flow.source),
        };
        let control = &operations.context.control;
        let applied = control.applied_flows();
        let configured = applied.flows.iter().filter(|flow| !control.is_derived(&flow.id()));
        Self {
            operations,
            origin,
            destination,
            stops_flow: kind.leaves() == Side::Source,
            configured: configured.cloned().map(with_moved_topics).collect(),
        }
    }

    /// The flows to and from the origin, each with its other cluster.
    fn links(&self) -> Vec<(&Flow, &str)> {
        let links =
            self.configured.iter().filter(|flow| flow.source == self.origin || flow.target == self.origin);
        links
            .map(|flow| (flow, if flow.source == self.origin { &*flow.target } else { &*flow.source }))
            .collect()
    }

    /// What [`Self::elsewhere`] cannot know. A third cluster that is down must not prevent a move, so these are only warnings.
    pub(super) fn doubts(&self) -> BTreeSet<String> {
        let others = self.links().into_iter().filter(|(_, cluster)| *cluster != self.destination);
        let doubts = others.filter_map(|(flow, cluster)| {
            let reason = self.operations.context.control.placement(flow).err()?;
            Some(format!("make sure that no clients of these topics work at {cluster}: {reason}"))
        });
        doubts.chain(self.interrupted_paths()).collect()
    }

    /// A move stops the flow from the origin, and so also the records that this flow has passed on for other clusters.
    fn interrupted_paths(&self) -> impl Iterator<Item = String> {
        let Self { origin, destination, .. } = *self;
        let reaches_destination = move |source: &str| {
            self.configured.iter().any(|flow| flow.source == source && flow.target == destination)
        };
        let inbound = self.configured.iter().filter(move |flow| {
            self.stops_flow && reaches_destination(origin) && flow.target == origin && !flow.paused
        });
        let cut_off =
            inbound.filter(move |flow| flow.source != destination && !reaches_destination(&flow.source));
        cut_off.map(move |flow| {
            let (id, source) = (flow.id(), &flow.source);
            format!(
                "while clients work at {destination}, they do not get the records that {id} copies to {origin}; if they need them, \
                 create the flow {source}--{destination}"
            )
        })
    }

    /// One of a flow's `topics`, each with its remote name, whose records return to it by way of a third cluster.
    pub(super) fn circling_topic<'t>(
        &self,
        flow: &Flow,
        mut topics: impl Iterator<Item = (&'t String, &'t String)>,
    ) -> Option<&'t String> {
        let routes = Routes::new(&self.configured);
        topics.find(|(topic, remote)| routes.hops_back(flow, topic, remote) > Some(1)).map(|(topic, _)| topic)
    }

    /// The topics of an operation whose clients do not work at the origin.
    pub(super) async fn moving_elsewhere(
        &self,
        operation: &Operation,
        copied: &CopiedTopics,
    ) -> Vec<Elsewhere> {
        if operation.kind == OperationKind::Reverse || self.is_alone() {
            return Vec::new();
        }
        let (moving, is_outbound) = (operation.moving(), operation.kind.leaves() == Side::Source);
        let names = copied.iter().filter(|(topic, _)| moving.contains(topic));
        let known =
            BTreeSet::from_iter(names.map(|(topic, remote)| if is_outbound { topic } else { remote }));
        // The operation also opens topics that its flow has never copied, as at a rebuilt target, or if they were created at the target.
        let outgoing =
            self.operations.context.applied_flow(&format!("{}--{}", self.origin, self.destination));
        let mut others = outgoing.as_ref().map(|flow| self.shown_topics(flow)).unwrap_or_default();
        // A daemon that has only just started shows no topics.
        if let Some(flow) = outgoing.filter(|_| is_outbound && known.is_empty() && others.is_empty()) {
            others = remote_names(&flow, &Vec::from_iter(&self.copied_away().await));
        }
        others.retain(|here, there| {
            !known.contains(here) && moving.contains(if is_outbound { here } else { there })
        });
        let mut found = self.elsewhere(known.iter().copied().chain(others.keys()).collect()).await;
        // A way back can also select the copies that third clusters send to its source. Their producers have no part in a failback.
        found.retain(|one| is_outbound || one.have_left || known.contains(&one.topic));
        found
    }

    /// Whether no flow connects the origin with a third cluster.
    fn is_alone(&self) -> bool {
        self.links().iter().all(|(_, cluster)| *cluster == self.destination)
    }

    /// The topics of an operation whose clients have left its destination. Only a move of that other pair opens it for them again.
    pub(super) async fn closed_at_destination(
        &self,
        operation: &Operation,
        copied: &CopiedTopics,
    ) -> Vec<Elsewhere> {
        if operation.kind.leaves() == Side::Target {
            return Vec::new();
        }
        let (moving, there) = (
            operation.moving(),
            Self {
                origin: self.destination,
                destination: self.origin,
                configured: self.configured.clone(),
                ..*self
            },
        );
        // Producers keep their names in a two-way pair, even if the flow has had nothing to copy.
        let opposite = self
            .links()
            .into_iter()
            .find(|(flow, _)| flow.source == self.destination)
            .filter(|_| there.links().len() > 2);
        let originals = match opposite {
            Some((flow, _)) if self.is_two_way() => {
                remote_names(flow, &Vec::from_iter(&there.copied_away().await))
            }
            _ => CopiedTopics::new(),
        };
        let mut arriving = Vec::from_iter(
            copied
                .iter()
                .filter(|(topic, _)| moving.contains(topic))
                .flat_map(|(topic, remote)| [remote].into_iter().chain(self.is_two_way().then_some(topic))),
        );
        arriving.extend(originals.keys());
        let mut found = there.elsewhere(arriving).await;
        found.retain(|one| one.have_left);
        found
    }

    /// Whether producers keep the names of their topics, because both flows of the pair are configured.
    fn is_two_way(&self) -> bool {
        self.links().iter().filter(|(_, cluster)| *cluster == self.destination).count() > 1
    }

    /// Those of the origin's `topics` whose clients do not work there.
    pub(super) async fn elsewhere(&self, topics: Vec<&String>) -> Vec<Elsewhere> {
        if self.is_alone() {
            return Vec::new();
        }
        let links = self.links();
        let names = join_all(Vec::from_iter(links.iter().map(|(flow, _)| self.names(flow, &topics)))).await;
        let records =
            Vec::from_iter(links.iter().map(|(flow, _)| self.operations.context.control.placement(flow)));
        let running = Vec::from_iter(links.iter().map(|(flow, _)| {
            self.operations
                .running_of(flow)
                .filter(|operation| {
                    operation.state == OperationState::Running && operation.kind != OperationKind::Reverse
                })
                .map(|operation| (operation.moving(), operation))
        }));
        let routes = Routes::new(&self.configured);
        let found = topics.into_iter().filter_map(|topic| {
            let of_topic = links.iter().zip(&names).zip(records.iter().zip(&running)).filter_map(
                |(((flow, cluster), names), (record, running))| {
                    let (name, record) = (names.get(topic)?, record.as_ref().ok()?);
                    let kind = if flow.source == self.origin {
                        LinkKind::Outbound
                    } else if routes.hops_back(flow, name, topic).is_some() {
                        LinkKind::InboundOfRing
                    } else {
                        LinkKind::Inbound
                    };
                    let mut link = Link::new(kind, cluster, (topic, name), record.as_ref());
                    if let Some((moving, operation)) =
                        running.as_ref().filter(|_| *cluster != self.destination)
                    {
                        let is_from_origin = (operation.flow == flow.id()) == (flow.source == self.origin);
                        if moving.contains(if is_from_origin { topic } else { name }) {
                            link.is_arriving = (operation.kind.leaves() == Side::Source) != is_from_origin;
                            link.departing_by = (!link.is_arriving).then_some(operation.kind);
                        }
                    }
                    Some(link)
                },
            );
            Elsewhere::of(topic, &Vec::from_iter(of_topic), self.destination)
        });
        let mut found = Vec::from_iter(found);
        for cluster in
            BTreeSet::from_iter(found.iter().filter(|one| one.have_left).map(|one| one.cluster.clone()))
        {
            let is_lost = !self.operations.context.answers(&cluster).await;
            found.iter_mut().filter(|one| one.cluster == cluster).for_each(|one| one.is_lost = is_lost);
        }
        found
    }

    /// Topics of the origin that a flow copies, each with its name at the flow's other cluster.
    async fn names(&self, flow: &Flow, topics: &[&String]) -> BTreeMap<String, String> {
        if flow.target == self.origin {
            let mut names = BTreeMap::from_iter(
                self.copied_by(flow).await.into_iter().map(|(topic, remote)| (remote, topic)),
            );
            // A flow that a move holds shows no topics, but its reverse flow selects them.
            let (context, id) = (&self.operations.context, flow.reversed().id());
            if let Some(back) = context.applied_flow(&id).filter(|_| context.control.is_derived(&id)) {
                names.extend(remote_names(&back, topics));
            }
            return names;
        }
        remote_names(flow, topics)
    }

    /// The topics that any flow has copied from the origin. One that the origin has lost is known only to the targets that answer.
    async fn copied_away(&self) -> BTreeSet<String> {
        let outbound = self.configured.iter().filter(|flow| flow.source == self.origin);
        let copied = join_all(Vec::from_iter(outbound.map(|flow| self.copied_by(flow)))).await;
        copied.into_iter().flat_map(CopiedTopics::into_keys).collect()
    }

    /// If the flow's target does not answer, its status still has the topics that this daemon was copying.
    async fn copied_by(&self, flow: &Flow) -> CopiedTopics {
        let context = &self.operations.context;
        if !context.is_away(&flow.target)
            && let Ok(Ok(copied)) = timeout(ANSWER_LIMIT, self.operations.copied_topics(flow)).await
        {
            return copied;
        }
        self.shown_topics(flow)
    }

    /// The topics of applications in the flow's status.
    fn shown_topics(&self, flow: &Flow) -> CopiedTopics {
        let partitions =
            self.operations.context.status.flow(&flow.id()).into_iter().flat_map(|status| status.partitions);
        let mut topics =
            CopiedTopics::from_iter(partitions.map(|partition| (partition.topic, partition.remote_topic)));
        let selection = selection_of(flow);
        topics.retain(|topic, _| selection.as_ref().is_ok_and(|selection| selection.moves(topic)));
        topics
    }
}

fn remote_names(flow: &Flow, topics: &[&String]) -> CopiedTopics {
    // A flow with an invalid pattern copies nothing.
    let Ok(selection) = selection_of(flow) else { return BTreeMap::new() };
    let selected = topics.iter().filter(|topic| selection.selects(topic).is_selected());
    selected
        .map(|topic| ((*topic).clone(), selection.policy.remote_topic(flow.name_of_source(), topic)))
        .collect()
}

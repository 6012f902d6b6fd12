//! Whether the flow in the other direction would bring records back, and whether Strait has the permissions that it needs.

use strait_client::Cluster;
use strait_failover::readiness::facts::{Known, ReverseFlow};
use strait_failover::way_back::{CopiedTopics, WayBack};
use strait_replicator_core::group::GroupState;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::status::FlowStatus;

use super::clusters::Clusters;
use crate::failover::FailoverContext;
use crate::failover::way_back::{Reverse, with_moved_topics};
use crate::permissions::needs::{self, Name, Operation, ResourceType, Selected, Setup};
use crate::permissions::{lacking, probes};

/// Strait's permissions are checked for at most this many topics.
const MOST_TOPICS: usize = 1_000;
/// The same for groups, each of which takes two requests at each cluster.
const MOST_GROUPS: usize = 20;

/// The way back of a flow. Working it out compiles patterns, so it is kept until a flow or the list of topics changes.
#[derive(Default)]
pub(super) struct KnownWayBack(Option<(Inputs, Result<Reverse, String>)>);

type Inputs = (Flow, Option<Flow>, CopiedTopics);

impl KnownWayBack {
    pub(super) fn of(
        &mut self,
        context: &FailoverContext,
        flow: &Flow,
        copied: CopiedTopics,
    ) -> &Result<Reverse, String> {
        let inputs = (flow.clone(), context.applied_flow(&flow.reversed().id()), copied);
        self.0.take_if(|(known, _)| *known != inputs);
        let work_out = || {
            let reverse = context.reverse_of(&with_moved_topics(flow.clone()), &inputs.2);
            (inputs, reverse)
        };
        &self.0.get_or_insert_with(work_out).1
    }
}

/// `copied` and `status` are those of the `forward` flow.
pub(super) async fn look(
    context: &FailoverContext,
    clusters: &Clusters,
    forward: &Flow,
    reverse: &Result<Reverse, String>,
    copied: &CopiedTopics,
    status: &FlowStatus,
) -> ReverseFlow {
    let is_original = context.control.is_derived(&forward.id());
    let Reverse { flow, is_derived, way_back, .. } = match reverse {
        Ok(reverse) => reverse,
        Err(reason) => {
            return ReverseFlow {
                is_original,
                is_derived: true,
                way_back: WayBack::Unfit { reason: reason.clone() },
                lacks: Ok(Vec::new()),
            };
        }
    };
    let question = Question {
        reverse: flow,
        forward,
        returning: returning(way_back, copied, status),
        worker_group: context.control.configuration().worker_group,
    };
    let (at_target, at_source) = tokio::join!(
        clusters.ask(&flow.target, |cluster| question.ask(cluster, &flow.target)),
        clusters.ask(&flow.source, |cluster| question.ask(cluster, &flow.source)),
    );
    let lacks = together([at_target, at_source]);
    ReverseFlow { is_original, is_derived: *is_derived, way_back: way_back.clone(), lacks }
}

/// The names that the reverse flow would read.
fn returning(way_back: &WayBack, copied: &CopiedTopics, status: &FlowStatus) -> Selected {
    let topics = copied.iter().filter_map(|(topic, remote)| match way_back {
        WayBack::Inverse => Some(remote),
        // Producers use the original names at the target.
        WayBack::TwoWay => Some(topic),
        WayBack::Unfit { .. } => None,
    });
    let groups = status.groups.reasons();
    let groups =
        groups.filter(|(_, state, _)| ![GroupState::NotCopied, GroupState::NotSynced].contains(state));
    Selected {
        topics: topics.take(MOST_TOPICS).map(|topic| Name::literal(topic)).collect(),
        groups: groups.take(MOST_GROUPS).map(|(id, ..)| Name::literal(id)).collect(),
    }
}

/// A permission that is known to be missing at one cluster counts even if the other cluster cannot be asked.
fn together(lacks: [Known<Vec<String>>; 2]) -> Known<Vec<String>> {
    let known = Vec::from_iter(lacks.iter().flatten().flatten().cloned());
    lacks.into_iter().find_map(Result::err).filter(|_| known.is_empty()).map_or(Ok(known), Err)
}

/// What both clusters are asked about the reverse flow.
struct Question<'a> {
    reverse: &'a Flow,
    forward: &'a Flow,
    returning: Selected,
    worker_group: String,
}

impl Question<'_> {
    async fn ask(&self, cluster: Cluster, alias: &str) -> Known<Vec<String>> {
        let connection = probes::any_connection(&cluster).await?;
        let own_topics = [(alias.to_owned(), probes::own_topics(&connection).await)].into();
        let flows = std::slice::from_ref(self.forward);
        let setup = Setup { worker_group: &self.worker_group, flows, own_topics: &own_topics };
        let mut needs = needs::of_flow(self.reverse, &self.returning, &setup);
        // Records return even if Strait cannot sync configs or add partitions, so that must not hold up a move. The check `permissions`
        // reports whether Strait may change ACLs.
        let upkeep = [Operation::Alter, Operation::DescribeConfigs, Operation::AlterConfigs];
        needs.retain(|need| {
            need.cluster == alias
                && need.resource_type != ResourceType::Cluster
                && !upkeep.contains(&need.operation)
        });
        Ok(lacking(&connection, &needs).await?.iter().map(|lack| format!("{lack} at {alias}")).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_that_does_not_answer_hides_no_lack_and_does_not_pass() {
        let (lack, lost) = (Ok(vec!["Write".to_owned()]), Err("lost".to_owned()));
        assert_eq!(together([lost.clone(), lack.clone()]), lack);
        assert_eq!(together([Ok(Vec::new()), lost.clone()]), lost);
        assert_eq!(together([Ok(Vec::new()), Ok(Vec::new())]), Ok(Vec::new()));
    }
}

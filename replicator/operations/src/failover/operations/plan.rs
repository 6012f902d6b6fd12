//! The dry run of an operation.

use serde::Serialize;
use strait_failover::operation::{OperationKind, Side, Step};
use strait_failover::readiness::Readiness;
use strait_failover::way_back::WayBack;
use strait_replicator_core::group::GroupState;
use utoipa::ToSchema;

use super::FailoverOperations;
use super::request::{Asked, OperationError};
use crate::failover::way_back::with_moved_topics;

/// What an operation would do.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Plan {
    pub kind: OperationKind,
    /// The steps in their order.
    pub steps: Vec<Step>,
    /// The operation can be aborted until this step begins.
    pub(crate) can_abort_before: Option<Step>,
    /// Why it would not begin.
    pub refused: Option<String>,
    /// The topics that move, with their names at both sides.
    pub topics: Vec<TopicNames>,
    /// `inverse`: clients use the remote topics at the target, and what they write returns to the originals. `two_way`: producers
    /// keep their topic names, and consumers read both names. `unfit`: the reverse flow would not bring records back.
    pub way_back: &'static str,
    /// Groups that read topics which move as well as topics which stay, and so have to run at both sides.
    pub split_groups: Vec<String>,
    /// What to consider before beginning.
    pub warnings: Vec<String>,
    pub readiness: Option<Readiness>,
}

/// A topic at both sides.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = NamesOfTopic)]
pub struct TopicNames {
    pub source: String,
    pub target: String,
}

impl FailoverOperations {
    /// Says what an operation would do, and changes nothing.
    pub async fn plan(&self, flow: &str, asked: &Asked) -> Result<Plan, OperationError> {
        let known = self.flow(flow)?;
        asked.check_options()?;
        let copied = self.copied_topics(&known).await?;
        let (operation, refused) = match self.prepare(&known, asked, &copied).await {
            Ok(operation) => (Some(operation), None),
            Err(error @ OperationError::Option { .. }) => return Err(error),
            Err(error) => (None, Some(error.to_string())),
        };
        let moved = self
            .context
            .active_record(&known)
            .ok()
            .flatten()
            .map(|record| record.moved_topics)
            .unwrap_or_default();
        let scope =
            operation.map_or_else(|| asked.scope(&copied, &moved), |operation| Ok(operation.topics))?;
        let moves =
            |topic: &str| if scope.is_empty() { !moved.contains(topic) } else { scope.contains(topic) };
        let reverse = self
            .context
            .reverse_of(&with_moved_topics(known.clone()), &copied)
            .map_err(OperationError::Target)?;
        let steps = if asked.is_drill {
            asked.kind.drill_steps(asked.options)
        } else {
            asked.kind.steps(asked.options)
        };
        let (readiness, mut warnings) = (self.readiness.latest(flow), Vec::new());
        if asked.kind == OperationKind::Failover {
            let loss = readiness
                .as_ref()
                .map_or_else(|| "not known".to_owned(), |readiness| readiness.loss.describe());
            warnings.push(format!(
                "estimate of what {} has accepted and Strait has not yet copied: {loss}",
                known.source
            ));
            if !self.context.is_away(&known.source) {
                warnings.push(format!(
                    "{} still answers, so `strait flow promote {flow}` would lose nothing",
                    known.source
                ));
            }
        }
        if let WayBack::Unfit { reason } = &reverse.way_back {
            warnings.push(format!(
                "the reverse flow {} would not replicate records back to the source: {reason}",
                reverse.flow.id()
            ));
        }
        let reading = if asked.kind.leaves() == Side::Source { flow.to_owned() } else { reverse.flow.id() };
        let status = self.context.status.flow(&reading).filter(|_| !scope.is_empty());
        if status.as_ref().is_some_and(|status| status.is_synced_elsewhere) {
            warnings.push(
                "another instance syncs the groups, so this instance cannot tell which groups \
                 read both topics that move and topics that stay"
                    .to_owned(),
            );
        }
        let groups = status
            .iter()
            .flat_map(|status| status.groups.statuses())
            .filter(|group| group.state != GroupState::NotCopied);
        let split = groups.filter(|group| {
            let topics = group
                .partitions
                .iter()
                .map(|one| if reading == flow { &*one.topic } else { &*one.remote_topic });
            topics.clone().any(moves) && !topics.clone().all(moves)
        });
        let split_groups = split.map(|group| group.id).collect();
        Ok(Plan {
            kind: asked.kind,
            can_abort_before: steps.iter().copied().find(|step| step.is_final()),
            steps,
            refused,
            topics: copied
                .into_iter()
                .filter(|(topic, _)| moves(topic))
                .map(|(source, target)| TopicNames { source, target })
                .collect(),
            way_back: match reverse.way_back {
                WayBack::Inverse => "inverse",
                WayBack::TwoWay => "two_way",
                WayBack::Unfit { .. } => "unfit",
            },
            split_groups,
            warnings,
            readiness,
        })
    }
}

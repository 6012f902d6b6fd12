//! The dry run of an operation.

use std::time::Duration;

use serde::Serialize;
use strait_client::{Cluster, IsolationLevel};
use strait_failover::admission::Elsewhere;
use strait_failover::deadline::HOLD_LIMIT;
use strait_failover::differences;
use strait_failover::gateways::PauseFacts;
use strait_failover::operation::{Operation, OperationKind, Side, Step, Unsent};
use strait_failover::readiness::Readiness;
use strait_failover::reconcile::planned_steps;
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::WayBack;
use strait_replicator_core::group::GroupState;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tokio::time::{Instant, timeout};
use utoipa::ToSchema;

use super::FailoverOperations;
use super::deleted_topics;
use super::outcome::NotDone;
use super::request::{Chosen, Occasion, OperationError};
use super::steps::{LISTING_LIMIT, Steps};
use super::third_cluster::Surroundings;

use crate::failover::way_back::with_moved_topics;

/// What an operation would do.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Plan {
    pub kind: OperationKind,
    /// The flow that the operation belongs to.
    pub flow: String,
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
    /// An estimate of how long the clients of a gateway wait, without the time that their open transactions need to end. Null if the
    /// operation is no planned move with a gateway, or if a warning says that this is not known.
    pub pause_ms: Option<u64>,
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

impl Steps {
    async fn estimate_pause(&self, readiness: Option<&Readiness>) -> Result<Duration, NotDone> {
        let drain =
            readiness.and_then(|readiness| Duration::try_from_secs_f64(readiness.drain_seconds?).ok());
        let drain = drain
            .ok_or_else(|| NotDone::not_yet("readiness does not know when the copy would have caught up"))?;
        let leg = self.leg(self.asked.kind.leaves().outgoing()).await?;
        let round_trip = round_trip(&leg.source).await?.max(round_trip(&leg.target).await?);
        let (topics, began) = (leg.topics().await?, Instant::now());
        leg.ends(&topics, IsolationLevel::ReadUncommitted).await?;
        Ok(PauseFacts { round_trip, listing: began.elapsed(), drain }.estimate())
    }
}

/// The quickest of a few small requests.
async fn round_trip(cluster: &Cluster) -> Result<Duration, NotDone> {
    let mut quickest = Duration::MAX;
    for _ in 0..3 {
        let began = Instant::now();
        cluster.refresh(Some(&[])).await.map_err(NotDone::not_yet)?;
        quickest = quickest.min(began.elapsed());
    }
    Ok(quickest)
}

impl FailoverOperations {
    /// The estimated pause of a gateway's clients, and a warning if it is too long or not known.
    async fn preview_pause(
        &self,
        operation: &Operation,
        readiness: Option<&Readiness>,
    ) -> (Option<Duration>, Option<String>) {
        let steps = Steps::new(self.context.clone(), operation);
        let estimated =
            timeout(steps.scale().apply(LISTING_LIMIT), Box::pin(steps.estimate_pause(readiness))).await;
        match estimated.map_err(NotDone::not_yet).flatten() {
            Ok(pause) => {
                let warning = format!(
                    "the move will probably be aborted, because it holds the gateway's clients for at most {HOLD_LIMIT:?}"
                );
                (Some(pause), (pause > HOLD_LIMIT).then_some(warning))
            }
            Err(error) => {
                (None, Some(format!("it is not known how long the gateway's clients would wait: {error}")))
            }
        }
    }

    pub(super) fn estimated_loss(&self, flow: &str) -> String {
        // A flow that is held has measured nothing of what its source has accepted since.
        let readiness = self.readiness.latest(flow).filter(|_| !self.context.control.wanted(flow).is_held);
        let Some(mut loss) = readiness.map(|readiness| readiness.loss) else { return "not known".to_owned() };
        let Some(age) = loss.measured_at_ms.map(|at_ms| (unix_ms() - at_ms).max(0) / 1_000) else {
            return loss.describe();
        };
        // Readiness may have been evaluated before the source was lost.
        loss.seconds = loss.seconds.map(|seconds| seconds.max(age as f64));
        format!(
            "{}; the source was last measured {age} s ago, and may have accepted more since",
            loss.describe()
        )
    }

    /// Says what becomes of the records that are set aside at the source of the `resting` flow, to which clients move.
    fn warning_of_aside(&self, resting: &Flow, choice: Unsent) -> Option<String> {
        let (Flow { source, target, .. }, wanted) = (resting, self.context.control.wanted(&resting.id()));
        let amount = match wanted.unsent_records {
            _ if !wanted.has_unsent => return None,
            Some(0) => return None,
            Some(records) => format!("{records} records"),
            None => "an unknown number of records".to_owned(),
        };
        Some(match choice {
            Unsent::Replay => format!(
                "a failover has left {amount} at {source} only. They are produced again at {target}, so a consumer that reads \
                 {source} from before them gets them twice. In a compacted topic, Strait leaves out the keys for which {target} still has \
                 a newer record, so a key returns if the cleaner has removed its tombstone there"
            ),
            _ => format!(
                "a failover has left {amount} at {source} only. Groups that have read newer records at {target} continue after them; \
                 to let them read these records, add `--unsent replay`"
            ),
        })
    }

    /// If the source does not answer, the operation says so itself.
    async fn warning_of_new_cluster(
        &self,
        operation: &Operation,
        Flow { source, .. }: &Flow,
    ) -> Option<String> {
        let steps = Steps::new(self.context.clone(), operation);
        let id = timeout(steps.scale().apply(LISTING_LIMIT), Box::pin(steps.new_source_id()))
            .await
            .ok()?
            .ok()??;
        Some(format!(
            "the address of {source} leads to the new cluster {id}, which this operation accepts as the rebuilt {source} and fills"
        ))
    }

    async fn warning_of_deleted_topics(&self, operation: &Operation) -> Option<String> {
        let steps = Steps::new(self.context.clone(), operation);
        let warning = deleted_topics::warning(&steps);
        let limit = steps.scale().apply(LISTING_LIMIT);
        let reason = match timeout(limit, Box::pin(warning)).await {
            Ok(Ok(warning)) => return warning,
            Ok(Err(error)) => error.reason,
            Err(_) => format!("the clusters did not answer within {limit:?}"),
        };
        Some(format!("it is not known whether the clusters have the same topics: {reason}"))
    }

    /// Says what an operation would do, and changes nothing.
    pub(super) async fn plan_chosen(&self, chosen: &Chosen) -> Result<Plan, OperationError> {
        let Chosen { flow, asked, objection, source_answers } = chosen;
        let (known, _) = self.flow_for(flow, asked).await?;
        asked.check_options()?;
        let copied = self.copied_topics(&known).await?;
        let (operation, refused) = match self.prepare(&known, asked, &copied, Occasion::Request).await {
            Ok(operation) => (Some(operation), None),
            Err(error @ OperationError::Option { .. }) => return Err(error),
            Err(error) => (None, Some(error.to_string())),
        };
        let deleted = match operation
            .as_ref()
            .filter(|_| matches!(asked.kind, OperationKind::Promote | OperationKind::Failback))
        {
            Some(operation) => self.warning_of_deleted_topics(operation).await,
            None => None,
        };

        let scoped = match operation {
            Some(operation) => operation,
            None => self.scoped(&known, asked, &copied).await?,
        };
        let moving = scoped.moving();
        let afterwards = if asked.kind == OperationKind::Failback {
            scoped.others_at_target()
        } else {
            scoped.all_at_target()
        };
        let moves = |topic: &str| moving.contains(topic);
        let reverse = self
            .context
            .reverse_of(&with_moved_topics(known.clone()), &copied)
            .map_err(OperationError::Target)?;
        let steps = planned_steps(&Operation {
            has_gateways: self.takes_gateway_along(&known, &scoped),
            keeps_both_flows: self.keeps_both_flows(&known, &scoped),
            ..scoped.clone()
        });
        let is_move_back = asked.kind == OperationKind::Failback;
        let readiness = self.readiness.latest(&if is_move_back { reverse.flow.id() } else { known.id() });
        let surroundings = Surroundings::of(self, &known, asked.kind);
        let mut warnings = Vec::from_iter(surroundings.doubts());
        if refused.is_none() {
            let (origin, destination) = tokio::join!(
                surroundings.moving_elsewhere(&scoped, &copied),
                surroundings.closed_at_destination(&scoped, &copied)
            );
            if let Some(Elsewhere { topic, cluster, .. }) =
                origin.iter().chain(&destination).find(|one| !one.are_arriving && !one.have_come)
            {
                warnings.push(format!(
                    "the producers of {topic} work at {cluster} or beyond it, so this operation opens a second cluster for that topic; \
                     move only consumers, unless {cluster} is lost"
                ));
            }
        }
        warnings.extend(deleted);
        let (pause, about_pause) = match refused.is_none() && scoped.holds_clients() {
            true => self.preview_pause(&scoped, readiness.as_ref()).await,
            false => (None, None),
        };
        warnings.extend(about_pause);
        if refused.is_none() && asked.kind != OperationKind::Reverse {
            let retention = self.preview_retention(&scoped).await;
            let listed = readiness.iter().flat_map(|readiness| readiness.differences.clone());
            warnings.extend(differences::remaining(retention.found.into_iter().chain(listed)));
            warnings.extend(retention.unknown);
        }
        if refused.is_none() && matches!(asked.kind, OperationKind::Promote | OperationKind::Failback) {
            warnings.extend(Box::pin(Steps::new(self.context.clone(), &scoped).preview_deletions()).await);
        }
        if refused.is_none() && asked.kind.leaves() == Side::Target && !self.is_copied_back(&known) {
            warnings.extend(self.warning_of_new_cluster(&scoped, &known).await);
        }
        if asked.kind == OperationKind::Failover {
            let loss = self.estimated_loss(flow);
            warnings.push(format!(
                "estimate of what {} has accepted and Strait has not yet copied: {loss}",
                known.source
            ));
            warnings.extend(known.obstacle_to_gateway().filter(|_| steps.contains(&Step::SwitchGateways)));
            if let Some(topic) =
                surroundings.circling_topic(&known, copied.iter().filter(|(topic, _)| moves(topic)))
            {
                warnings.push(format!(
                    "{topic} is copied around a ring, so Strait cannot tell at which cluster its producers work; if they work at \
                     neither {} nor {}, this operation opens a second cluster for that topic", known.source, known.target
                ));
            }
            if *source_answers {
                warnings.push(format!(
                    "{} still answers, so a planned move with `strait move {flow} --to {}` would lose nothing", known.source, known.target
                ));
            }
        }
        if asked.kind == OperationKind::Failback
            && self.is_copied_back(&known)
            && self.flow_that_must_be_ready(&known, &scoped).is_none()
            && let Some(back) = self.readiness.latest(&reverse.flow.id())
        {
            warnings.extend(back.failures().map(|one| {
                format!(
                    "{} fails the check {}, which does not stop this failback: {}",
                    back.flow,
                    one.check.as_str(),
                    one.found
                )
            }));
        }
        if matches!(asked.kind, OperationKind::Promote | OperationKind::Failback) {
            warnings.extend(
                self.warning_of_aside(
                    if is_move_back { &known } else { &reverse.flow },
                    asked.options.unsent,
                ),
            );
        }
        if let WayBack::Unfit { reason } = &reverse.way_back {
            warnings.push(format!(
                "the reverse flow {} would not replicate records back to the source: {reason}",
                reverse.flow.id()
            ));
        }
        let reading = if asked.kind.leaves() == Side::Source { flow.to_owned() } else { reverse.flow.id() };
        let status = self.context.status.summary(&reading).filter(|_| moving != TopicSet::ALL);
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
                .map(|one| if reading == *flow { &*one.topic } else { &*one.remote_topic });
            let is_at_target = |topic| afterwards.contains(topic);
            topics.clone().any(moves) && topics.clone().any(is_at_target) && !topics.clone().all(is_at_target)
        });
        let split_groups = split.map(|group| group.id).collect();
        Ok(Plan {
            kind: asked.kind,
            flow: flow.to_owned(),
            can_abort_before: steps.iter().copied().find(|step| step.is_final()),
            steps,
            refused: refused.or_else(|| objection.clone()),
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
            pause_ms: pause.and_then(|pause| u64::try_from(pause.as_millis()).ok()),
            warnings,
            readiness,
        })
    }
}

//! Finds the operation that takes clients to a cluster. A request may name the operation itself, and must then pass the same checks.

use std::time::Duration;

use strait_failover::move_choice::{Objection, Origin, Situation};
use strait_failover::operation::{Operation, OperationKind, Options};
use strait_failover::placement::Placement;
use strait_failover::topic_set::TopicSet;
use strait_replicator_flow::configuration::Flow;
use tokio::time::timeout;

use super::progress::Leg;
use super::request::Chosen;
use super::steps::{LISTING_LIMIT, Steps};
use super::{Asked, FailoverOperations, INTERVAL, OperationError, Plan};
use crate::control::Author;
use crate::wait::Wait;

/// How long a move waits for a reverse, which Strait may have begun automatically.
const REVERSE_LIMIT: Duration = Duration::from_secs(10);

/// A move that somebody asks for.
#[derive(Clone, Debug, Default)]
pub struct AskedMove {
    /// The alias of one of the flow's clusters.
    pub to: String,
    pub accepts_loss: bool,
    pub options: Options,
    pub topics: Vec<String>,
    pub author: Author,
}

impl FailoverOperations {
    /// Begins a move between the clusters of a flow, or stores it until somebody approves it.
    pub async fn request_move(&self, flow: &str, asked: AskedMove) -> Result<Operation, OperationError> {
        match Box::pin(self.choose(flow, asked)).await? {
            Chosen { objection: Some(objection), .. } => Err(OperationError::Undecided(objection)),
            chosen => self.request_chosen(chosen).await,
        }
    }

    /// Says what a move would do, and changes nothing.
    pub async fn plan_move(&self, flow: &str, asked: AskedMove) -> Result<Plan, OperationError> {
        self.plan_chosen(&Box::pin(self.choose(flow, asked)).await?).await
    }

    /// As [`Self::request_move`], for a request that names the operation.
    pub async fn request(&self, flow: &str, asked: Asked) -> Result<Operation, OperationError> {
        self.request_chosen(Box::pin(self.preset(flow, asked)).await?).await
    }

    /// As [`Self::plan_move`], for a request that names the operation.
    pub async fn plan(&self, flow: &str, asked: Asked) -> Result<Plan, OperationError> {
        self.plan_chosen(&Box::pin(self.preset(flow, asked)).await?).await
    }

    /// Fails if there is an objection to a waiting operation now, or if the lost source of a failover has returned.
    pub(super) async fn check_same_situation(&self, flow: &str, asked: &Asked) -> Result<(), OperationError> {
        let inbound = asked.inbound(self.flow_for(flow, asked).await?.0);
        let objection = match Box::pin(self.examine(&inbound, asked)).await? {
            (Origin::Intact, _) if asked.kind == OperationKind::Failover => {
                Some(format!("{} answers again, so a planned move would lose nothing", inbound.source))
            }
            (_, objection) => objection,
        };
        objection.map_or(Ok(()), |objection| Err(OperationError::Undecided(objection)))
    }

    async fn preset(&self, flow: &str, asked: Asked) -> Result<Chosen, OperationError> {
        asked.check_options()?;
        let inbound = asked.inbound(self.flow_for(flow, &asked).await?.0);
        // Whoever names a failover has accepted its loss, and must not wait for the source.
        let (objection, source_answers) = match asked.kind {
            OperationKind::Failover => {
                self.readiness.renew_loss(&inbound);
                (None, !self.context.is_away(&inbound.source))
            }
            _ => (self.examine(&inbound, &asked).await?.1, false),
        };
        Ok(Chosen { flow: flow.to_owned(), asked, objection, source_answers })
    }

    /// The state of the cluster that the `inbound` flow leaves, and the objection to an operation along that flow.
    async fn examine(
        &self,
        inbound: &Flow,
        asked: &Asked,
    ) -> Result<(Origin, Option<String>), OperationError> {
        let accepts_loss = asked.kind == OperationKind::Failover;
        let (origin, placement) = self.look_at(inbound, accepts_loss).await?;
        let situation =
            Situation { origin, accepts_loss, ..self.situation(inbound, placement.as_ref(), &asked.topics) };
        Ok((origin, situation.objection_to(asked.kind).map(|one| self.explain(one, origin, inbound))))
    }

    async fn choose(&self, flow: &str, asked: AskedMove) -> Result<Chosen, OperationError> {
        let AskedMove { to, accepts_loss, options, topics, author } = asked;
        let named = self.flow(flow)?;
        let inbound = match &to {
            _ if to == named.target => named,
            _ if to == named.source => named.reversed(),
            _ => {
                let allowed = format!("{} or {}, the clusters of {flow}", named.source, named.target);
                return Err(OperationError::Option { key: "to", value: to, allowed });
            }
        };
        let (origin, placement) = self.look_at(&inbound, accepts_loss).await?;
        let situation =
            Situation { origin, accepts_loss, ..self.situation(&inbound, placement.as_ref(), &topics) };
        let kind = situation.operation_to(&to).ok_or_else(|| {
            OperationError::Undecided(format!("the clients of {flow} already work at {to}"))
        })?;
        if let Some(Operation { flow, kind, .. }) = self
            .running_of(&inbound)
            .filter(|_| kind == OperationKind::Promote && self.context.applied_flow(&inbound.id()).is_none())
        {
            return Err(OperationError::Running { flow, kind });
        }
        Ok(Chosen {
            flow: if kind == OperationKind::Failback { inbound.reversed().id() } else { inbound.id() },
            asked: Asked { kind, options, topics, is_drill: false, author },
            objection: situation.objection_to(kind).map(|one| self.explain(one, origin, &inbound)),
            source_answers: false,
        })
    }

    /// Reads both clusters before a move along the `inbound` flow. Returns the state of its source, and the pair's placement.
    async fn look_at(
        &self,
        inbound: &Flow,
        accepts_loss: bool,
    ) -> Result<(Origin, Option<Placement>), OperationError> {
        self.context.control.read_documents_at(&inbound.target, &inbound.id()).await?;
        let is_origin_up = self.is_readable(&inbound.source, &inbound.id(), accepts_loss).await?;
        if is_origin_up {
            drop(timeout(REVERSE_LIMIT, self.await_reverse(inbound)).await);
        } else {
            self.readiness.renew_loss(inbound);
        }
        let placement = self.context.control.placement(inbound).ok().flatten();
        let origin = match is_origin_up {
            true => self.inspect_origin(inbound, placement.as_ref()).await,
            false => Origin::Unreachable,
        };
        Ok((origin, placement))
    }

    /// What the placement says about a move along the `inbound` flow.
    fn situation<'a>(
        &self,
        inbound: &Flow,
        placement: Option<&'a Placement>,
        topics: &[String],
    ) -> Situation<'a> {
        let (context, outbound) = (&self.context, inbound.reversed().id());
        let (back, leaving) = (context.control.wanted(&outbound), context.control.wanted(&inbound.id()));
        Situation {
            placement,
            have_never_left: context.applied_flow(&inbound.id()).is_none()
                && context.control.placement(&inbound.reversed()) == Ok(None),
            is_operation_running: self.running_of(inbound).is_some(),
            is_destination_copied: self.is_copied_back(inbound),
            is_at_rest: (back.is_settled_way_back() || back.is_derived && !topics.is_empty())
                && self.is_copied_back(&inbound.reversed()),
            has_failed_over_topics: leaving.has_unsent && leaving.split().is_some(),

            ..Situation::default()
        }
    }

    /// Words the objection to a move along the `inbound` flow.
    fn explain(&self, objection: Objection, origin: Origin, inbound: &Flow) -> String {
        let (flow, from, to) = (inbound.id(), &inbound.source, &inbound.target);
        let remedy = match objection {
            Objection::LostOrigin => format!("run `strait move --to {to} --accept-loss`"),
            _ => "add --accept-loss".to_owned(),
        };
        match (objection, origin) {
            (Objection::Loss | Objection::LostOrigin, Origin::Replaced) => format!(
                "{from} has a new cluster id, so {to} would lack the records of the earlier cluster that Strait had not yet copied, and all \
                 records of the new one. Check the address of {from}. To move anyway, {remedy}"
            ),
            (Objection::Loss | Objection::LostOrigin, Origin::Emptied) => format!(
                "{from} shows Strait no records, so it has lost its data or Strait's permissions. {to} would lack the records that \
                 Strait had not yet copied. To move anyway, {remedy}"
            ),
            (Objection::Loss | Objection::LostOrigin, _) => format!(
                "{from} does not answer, so the records that it has accepted and Strait has not yet copied would be missing at {to} \
                 (estimate: {}). To move anyway, {remedy}",
                self.estimated_loss(&flow)
            ),
            (Objection::NotCopiedBack, _) => format!(
                "some topics have failed over to {to} and are not copied back yet; run `strait failover reverse {flow}` first"
            ),
            (Objection::CannotCopyBack, _) => format!(
                "clients already work at {to}, and Strait cannot copy back to {from} because it does not answer"
            ),
        }
    }

    /// Whether a cluster answers, and lets Strait read its documents.
    async fn is_readable(&self, alias: &str, flow: &str, accepts_loss: bool) -> Result<bool, OperationError> {
        let read = || self.context.control.read_documents_at(alias, flow);
        if !self.context.answers(alias).await {
            return Ok(false);
        }
        // The first attempt fails if the connection was made to an earlier cluster at this address.
        if read().await.is_ok() {
            return Ok(true);
        }
        match read().await {
            // A cluster that has lost its ACLs answers, but does not let Strait in.
            Err(_) if accepts_loss => Ok(false),
            read => Ok(read.map(|()| true)?),
        }
    }

    /// The state of a flow's source that answers.
    async fn inspect_origin(&self, flow: &Flow, placement: Option<&Placement>) -> Origin {
        let steps = Steps::watching(self.context.clone(), &flow.id(), &TopicSet::ALL);
        if self.is_replaced(&steps, flow, placement).await {
            Origin::Replaced
        } else if self.is_emptied(&steps).await {
            Origin::Emptied
        } else {
            Origin::Intact
        }
    }

    /// Whether another cluster answers at the address of a flow's source than the one at which clients have worked.
    async fn is_replaced(&self, steps: &Steps, flow: &Flow, placement: Option<&Placement>) -> bool {
        let (context, id) = (&self.context, flow.id());
        // A user may have accepted the new cluster since the last move, which only the positions of the flow show.
        if context.applied_flow(&id).is_some() && !context.control.wanted(&id).is_held {
            return steps.new_source_id().await.is_ok_and(|new| new.is_some());
        }
        let Some(known) = placement.and_then(|placement| placement.site(&flow.source).cluster_id.as_ref())
        else {
            return false;
        };
        steps
            .connection(&flow.source)
            .await
            .ok()
            .and_then(|cluster| cluster.cluster_id())
            .is_some_and(|id| id != *known)
    }

    /// If that cannot be found out, the move is a planned one, which proves for itself that nothing is lost.
    async fn is_emptied(&self, steps: &Steps) -> bool {
        let emptied = async {
            let flow = steps.configured_flow()?;
            let (source, target) =
                (steps.connection(&flow.source).await?, steps.connection(&flow.target).await?);
            Leg::new(&self.context, flow, source, target)?.is_source_emptied().await
        };
        matches!(timeout(steps.scale().apply(LISTING_LIMIT), emptied).await, Ok(Ok(true)))
    }

    async fn await_reverse(&self, flow: &Flow) {
        let is_reverse = |running: Operation| running.kind == OperationKind::Reverse;
        Wait::every(INTERVAL).until(|| !self.running_of(flow).is_some_and(is_reverse)).await;
    }
}

//! What the reconciler does for a pair that has no pending request. `strait-failover` says which chores are due.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use strait_client::IsolationLevel;
use strait_failover::operation::{Operation, OperationKind, Options, Side, Unsent};
use strait_failover::placement::Placement;
use strait_failover::reconcile::{self, Chore, Seen};
use strait_failover::report::Findings;
use strait_failover::topic_set::TopicSet;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tokio::time::timeout;
use tracing::info;

use super::directives::{Directives, Roll};
use super::gateways::GatewaySteps;
use super::outcome::NotDone;
use super::progress::{Offsets, ends_at};
use super::request::Occasion;
use super::steps::Steps;
use super::{Asked, FailoverOperations, aside};
use crate::control::Author;

pub(super) const CHORE_LIMIT: Duration = Duration::from_secs(5);
/// For asking for a reverse, which reads the whole state topic.
const FOLLOW_LIMIT: Duration = Duration::from_secs(30);

impl FailoverOperations {
    /// Does each chore that is due for the pair of this flow, and returns the first failure.
    pub(super) async fn do_chores(&self, flow: &Flow) -> Result<(), NotDone> {
        let Ok(Some(placement)) = self.context.control.placement(flow) else { return Ok(()) };
        let (scale, mut result) = (self.context.scale(flow), Ok(()));
        let within = async |limit: Duration, chore| {
            let too_slow = |_| NotDone::not_yet(format!("a cluster did not answer within {limit:?}"));
            timeout(limit, chore).await.map_err(too_slow).flatten()
        };
        for chore in self.chores(&placement) {
            let limit =
                scale.apply(if matches!(chore, Chore::Follow(_)) { FOLLOW_LIMIT } else { CHORE_LIMIT });
            result = result.and(within(limit, Box::pin(self.do_chore(&placement, chore))).await);
        }
        let directed = timeout(scale.apply(CHORE_LIMIT), Box::pin(self.direct_gateway(flow))).await;
        result.and(directed.map_err(NotDone::not_yet).flatten())
    }

    fn chores<'a>(&self, placement: &'a Placement) -> Vec<Chore<'a>> {
        let (context, applied) = (&self.context, self.context.control.applied_flows());
        let seen = |cluster: &str| {
            let (site, leaving) = (placement.site(cluster), Flow::new(cluster, placement.other(cluster)));
            let mut others = applied
                .flows
                .iter()
                .filter(|other| other.source == cluster && other.target != leaving.target);
            let has_moved_on = |by: &Operation| {
                others.any(|other| {
                    context
                        .control
                        .placement(other)
                        .is_ok_and(|found| found.is_some_and(|found| found.supersedes(by)))
                })
            };
            Seen {
                answers: !context.is_away(cluster),
                is_claimed_by_others: site.must_open.as_deref().is_some_and(has_moved_on),
                lacks_aside: site.unsent_records > Some(0)
                    && matches!(aside::stored(context, &leaving), Ok(None)),
            }
        };
        reconcile::chores(placement, seen, unix_ms())
    }

    async fn do_chore(&self, placement: &Placement, chore: Chore<'_>) -> Result<(), NotDone> {
        let (Chore::Open(cluster)
        | Chore::LeaveClosed(cluster)
        | Chore::Close(cluster)
        | Chore::Follow(cluster)) = chore;
        let opener = placement
            .site(cluster)
            .must_open
            .as_deref()
            .filter(|_| matches!(chore, Chore::Open(_) | Chore::LeaveClosed(_)));
        let id = opener.map_or_else(|| placement.flow_from(cluster), |operation| operation.flow.clone());
        // A user has deleted the flow.
        let Some(flow) = self.context.applied_flow(&id) else { return Ok(()) };
        let (context, mut findings) = (&self.context, Findings::default());
        let found = match (chore, opener) {
            (Chore::Follow(_), _) => return self.ask_for_copy(&flow, placement).await,
            (Chore::Open(_), Some(operation)) => {
                let (steps, side) = (
                    Steps::new(context.clone(), operation),
                    if cluster == flow.source { Side::Source } else { Side::Target },
                );
                steps.cluster(side).await?;
                if !self.is_still(&flow, placement).await? {
                    return Ok(());
                }
                steps.let_in(side, &mut findings).await??.found
            }
            (Chore::Close(_), _) => {
                let mut steps = Steps::watching(context.clone(), &id, &self.standby_topics(&flow));
                steps.asked.options =
                    placement.request().map(|request| request.operation.options).unwrap_or_default();
                steps.asked.options.deny_writes = true;
                if let Some(cluster_id) = steps.new_source_id().await? {
                    return Err(new_cluster(&flow, &cluster_id));
                }
                if !self.is_still(&flow, placement).await? {
                    return Ok(());
                }
                steps.keep_out(Side::Source, &mut findings).await?.found
            }
            _ => format!("{cluster} stays closed, because clients may have moved on from there"),
        };
        let confirm = |now: &mut Placement| match chore {
            _ if now.decided_at_ms() != placement.decided_at_ms() => {}
            Chore::Close(_) => now.confirm_closed(cluster),
            _ => now.confirm_open(cluster),
        };
        context.control.read_documents(&id).await.map_err(NotDone::not_yet)?;
        context.control.change_placement(&flow.target, &flow, confirm).await.map_err(NotDone::not_yet)?;
        info!(
            flow = id,
            found, "Strait has carried out steps that a failover operation could not complete at the time"
        );
        Ok(())
    }

    /// Whether nobody has asked for anything since this placement. Another daemon may have done so while this one was connecting.
    async fn is_still(&self, flow: &Flow, placement: &Placement) -> Result<bool, NotDone> {
        let control = &self.context.control;
        for alias in [&flow.source, &flow.target].into_iter().filter(|alias| !self.context.is_away(alias)) {
            control.read_documents_at(alias, &flow.id()).await.map_err(NotDone::not_yet)?;
        }
        let is_same = control
            .newest_placement(flow)
            .is_some_and(|now| now.decided_at_ms() == placement.decided_at_ms());
        Ok(is_same && self.running_of(flow).is_none())
    }

    /// Begins a reverse of a flow whose source has returned.
    async fn ask_for_copy(&self, flow: &Flow, placement: &Placement) -> Result<(), NotDone> {
        if self.runs(flow) || self.is_still_blocked(flow, placement).await {
            return Ok(());
        }
        if let Some(cluster_id) =
            Steps::watching(self.context.clone(), &flow.id(), &TopicSet::ALL).new_source_id().await?
        {
            return Err(new_cluster(flow, &cluster_id));
        }
        let author = Author { name: "strait".to_owned(), reason: format!("{} has returned", flow.source) };
        let last = placement.request().map(|request| request.operation.options).unwrap_or_default();
        let options = Options { force: false, unsent: Unsent::default(), reverse: true, ..last };
        let asked =
            Asked { kind: OperationKind::Reverse, options, topics: Vec::new(), is_drill: false, author };
        let copied = self.copied_topics(flow).await.map_err(NotDone::not_yet)?;
        // The approval of the move covers this.
        let operation =
            self.prepare(flow, &asked, &copied, Occasion::Request).await.map_err(NotDone::not_yet)?;
        if self.is_still(flow, placement).await? {
            self.begin(flow, operation).await.map_err(NotDone::not_yet)?;
            info!(
                flow = flow.id(),
                cluster = flow.source,
                "a cluster has returned after a move, so Strait brings it up to date"
            );
        }
        Ok(())
    }

    /// Whether all the transactions are still open that keep partitions from being copied back to the flow's source.
    async fn is_still_blocked(&self, flow: &Flow, placement: &Placement) -> bool {
        let blocked_by = &placement.site(&flow.source).blocked_by;
        if blocked_by.is_empty() || !self.is_copied_back(flow) {
            return false;
        }
        let starts = Offsets::from_iter(
            blocked_by.iter().map(|one| ((one.topic.clone(), one.partition), one.start_offset)),
        );
        let topics = Vec::from_iter(BTreeSet::from_iter(starts.keys().map(|(topic, _)| topic.clone())));
        let readable = self.clusters.ask(&flow.source, async |source| {
            source.refresh(Some(&topics)).await.map_err(|error| error.to_string())?;
            ends_at(&source, &flow.source, &topics, IsolationLevel::ReadCommitted)
                .await
                .map_err(|error| error.reason)
        });
        readable.await.map_or(true, |ends| starts.iter().all(|(place, start)| ends.get(place) == Some(start)))
    }

    /// Lets a gateway serve at the active side if no request has done so, and carries its directive to a cluster that lacks it.
    async fn direct_gateway(&self, flow: &Flow) -> Result<(), NotDone> {
        let (context, control) = (&self.context, &self.context.control);
        let state = || {
            let (directive, placement) =
                (control.gateway_board(flow).directive().ok()??, control.placement(flow).ok()??);
            let of_request = context.applied_flow(&placement.request()?.operation.flow)?;
            self.running_of(flow).is_none().then_some((directive, placement, of_request))
        };
        let Some(before) = state() else { return Ok(()) };
        let (directive, placement, flow) = &before;
        let (roll, reachable) = (
            Roll::default(),
            [&flow.source, &flow.target].into_iter().filter(|alias| !context.is_away(alias)),
        );
        let directives = Directives::new(context, flow.clone(), &roll);
        let Some(cluster) = directive.is_due_at(placement) else {
            return join_all(reachable.map(|alias| directives.write(directive, alias)))
                .await
                .into_iter()
                .collect();
        };
        // Another daemon may have ended a request meanwhile, or begun the next one.
        join_all(reachable.map(|alias| directives.read(alias)))
            .await
            .into_iter()
            .collect::<Result<(), _>>()?;
        if state().as_ref() != Some(&before) {
            return Ok(());
        }
        let steps = Steps::watching(context.clone(), &flow.id(), &TopicSet::ALL);
        let left = if cluster == flow.target { Side::Source } else { Side::Target };
        GatewaySteps::new(&steps, left)?.serve_at_destination(placement).await?;
        info!(
            flow = flow.id(),
            cluster, "the gateway was not serving at the active cluster, so Strait has directed it there"
        );
        Ok(())
    }
}

fn new_cluster(flow: &Flow, cluster_id: &str) -> NotDone {
    let Flow { source, target, .. } = flow;
    NotDone::lasting(format!(
        "{source} has returned with the new cluster id {cluster_id}; to fill it, run `strait move {} --to {target}`",
        flow.id()
    ))
}

//! Tells clients where to work, and refuses the changes that would harm them there.

use std::collections::BTreeSet;

use serde::Serialize;
use strait_failover::operation::Side;
use strait_failover::placement::Placement;
use strait_failover::third_cluster::{Departure, last_move};
use strait_replicator_flow::configuration::Flow;
use utoipa::ToSchema;

use super::FailoverOperations;
use super::request::OperationError;
use crate::control::DesiredFlow;
use crate::control::SWITCH_POINT;
use crate::control::{ControlError, Edit, advice_if_move_is_stuck};
use crate::failover::way_back::{selection_of, with_moved_topics};

/// Where the clients of a flow are to work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct ActiveSide {
    /// `source` or `target`; null while neither accepts writes.
    pub side: Option<&'static str>,
    /// Where consumer groups are to read. They follow once their offsets are there.
    pub groups_side: &'static str,
    /// The alias of the cluster at which consumer groups are to read. For a single topic, it can be a third cluster.
    pub groups_cluster: String,
    /// The alias of the cluster that accepts writes. For a single topic, it can be a third cluster.
    pub cluster: Option<String>,
    pub bootstrap: Vec<String>,
    /// Milliseconds since 1970; 0 if clients have never moved.
    pub since_ms: i64,
    /// Grows with each change of the pair's record; 0 if there is none.
    pub generation: i64,
    /// Counts the moves between the two clusters.
    pub term: u64,
    /// Topics whose clients work at the other side, because they were moved with `--topics`.
    pub moved_topics: BTreeSet<String>,
    /// The flow whose operation has last moved clients; null if they have never moved. `moved_topics` has the names at its source.
    pub moved_by: Option<String>,
    /// When this daemon last saw an application write at the side that clients have left; null if it has not.
    pub split_brain_at_ms: Option<i64>,
    /// Records that a failover has left unsent at the flow's source; null unless they were counted after a failover.
    pub unsent_records: Option<u64>,
}

impl FailoverOperations {
    /// Where the clients of a flow are to work, or those of one of its topics. A topic has one active cluster, which may be a third one.
    pub fn active(&self, flow: &str, topic: Option<&str>) -> Result<ActiveSide, OperationError> {
        let (known, own) = (self.flow(flow)?, self.active_in_pair(flow, topic)?);
        let has_other_pairs = || {
            self.context.control.applied_flows().flows.iter().any(|other| other.pair_id() != known.pair_id())
        };
        let home = topic.filter(|_| has_other_pairs()).and_then(|topic| self.home_of(&known, topic));
        let last = home.and_then(|home| last_move(home, |cluster, topic| self.departures(cluster, topic)));
        let Some((_, other)) = last.filter(|(pair, _)| *pair != known.pair_id()) else { return Ok(own) };
        let side_of = |alias: &str| {
            let mut sides = [(&known.source, Side::Source), (&known.target, Side::Target)].into_iter();
            sides.find(|(end, _)| *end == alias).map(|(_, side)| side.as_str())
        };
        Ok(ActiveSide {
            side: other.cluster.as_deref().and_then(side_of),
            groups_side: side_of(&other.groups_cluster).unwrap_or(own.groups_side),
            generation: own.generation,
            term: own.term,
            unsent_records: own.unsent_records,
            ..other
        })
    }

    /// The source of the pair's configured flow, and the name that a topic of the source of `flow` has there.
    fn home_of(&self, flow: &Flow, topic: &str) -> Option<(String, String)> {
        match self.context.control.is_derived(&flow.id()) {
            true => Some((flow.target.clone(), remote_name(flow, topic)?)),
            false => Some((flow.source.clone(), topic.to_owned())),
        }
    }

    /// The moves along the configured flows from a cluster, each with its pair. A pair whose placement is unknown must not keep the others
    /// from answering, because a third cluster may be down for long.
    fn departures(&self, cluster: &str, topic: &str) -> Vec<Departure<(String, ActiveSide)>> {
        let (control, applied) = (&self.context.control, self.context.control.applied_flows());
        let outbound =
            applied.flows.iter().filter(|flow| flow.source == cluster && !control.is_derived(&flow.id()));
        let departures = outbound.filter_map(|flow| {
            let active = self.active_in_pair(&flow.id(), Some(topic)).ok()?;
            let clients_at = [active.cluster.as_deref(), Some(active.groups_cluster.as_str())];
            if clients_at == [Some(cluster); 2] {
                return None;
            }
            let has_arrived = clients_at == [Some(flow.target.as_str()); 2];
            let arrival =
                remote_name(flow, topic).filter(|_| has_arrived).map(|name| (flow.target.clone(), name));
            Some(Departure::new(active.since_ms, arrival, (flow.pair_id(), active)))
        });
        departures.collect()
    }

    /// The same by the placement of one pair alone.
    fn active_in_pair(&self, flow: &str, topic: Option<&str>) -> Result<ActiveSide, OperationError> {
        let known = self.flow(flow)?;
        let control = &self.context.control;
        let placement = control.placement(&known)?;
        let name = topic
            .zip(placement.as_ref())
            .and_then(|(topic, placement)| name_at_home(placement, &known, topic));
        let home = topic
            .filter(|_| placement.is_some())
            .and_then(|topic| self.home_of_uncopied(&known, topic))
            .transpose()?;
        let (writes, groups) = match &placement {
            // Clients that have never moved work at the source of the configured flow, whose target must confirm that.
            None if control.is_derived(&known.id()) => {
                control.placement(&known.reversed())?;
                (Some(known.target.as_str()), known.target.as_str())
            }
            None => (Some(known.source.as_str()), known.source.as_str()),
            Some(_) if let Some(home) = &home => (Some(home.as_str()), home.as_str()),
            Some(placement) => (placement.open_at(name.as_deref()), placement.groups_at(name.as_deref())),
        };
        let moved_by = |placement: &Placement| match placement.is_split() {
            true => Some(placement.flow_from(placement.home())),
            false => Some(placement.request()?.operation.flow.clone()),
        };
        let side_of = |alias: &str| if alias == known.source { Side::Source } else { Side::Target }.as_str();
        Ok(ActiveSide {
            side: writes.map(side_of),
            groups_side: side_of(groups),
            groups_cluster: groups.to_owned(),
            cluster: writes.map(str::to_owned),
            bootstrap: writes.map(|alias| self.context.bootstrap_of(alias)).unwrap_or_default(),
            since_ms: placement.as_ref().map_or(0, Placement::since_ms),
            generation: placement.as_ref().map_or(0, Placement::generation),
            term: placement.as_ref().map_or(0, Placement::term),
            split_brain_at_ms: placement
                .as_ref()
                .and_then(|placement| self.verifications.audits.left_sides.stray_write_at_ms(placement)),
            moved_topics: placement
                .as_ref()
                .map(|placement| placement.single_topics().clone())
                .unwrap_or_default(),
            moved_by: placement.as_ref().and_then(moved_by),
            unsent_records: self.context.control.wanted(flow).unsent_records,
        })
    }

    /// If the pair's configured flow does not select a topic and the last move did not include it, returns the cluster at which its
    /// clients have stayed. `topic` is a name at the source of `flow`.
    fn home_of_uncopied(&self, flow: &Flow, topic: &str) -> Option<Result<String, ControlError>> {
        let (control, opposite) = (&self.context.control, self.context.applied_flow(&flow.reversed().id()));
        let (configured, topic) = match opposite {
            Some(opposite) if control.is_derived(&flow.id()) => (opposite, remote_name(flow, topic)?),
            // Of two configured flows, the one counts along which clients have last moved.
            Some(opposite)
                if !control.is_derived(&opposite.id())
                    && control.placement(flow).ok()??.home() == opposite.source =>
            {
                let remote = remote_name(flow, topic)?;
                let is_inverse = remote_name(&opposite, &remote)? == topic;
                (opposite, if is_inverse { remote } else { topic.to_owned() })
            }
            _ => (flow.clone(), topic.to_owned()),
        };
        let configured = with_moved_topics(configured);
        let selection =
            selection_of(&configured).ok().filter(|selection| !selection.selects(&topic).is_selected())?;
        let remote = selection.policy.remote_topic(configured.name_of_source(), &topic);
        match control.remembered_document(&configured.id(), SWITCH_POINT).transpose()? {
            // Somebody may ask with the remote name.
            Ok(point) => (point.lacks(&remote) && point.lacks(&topic)).then_some(Ok(configured.source)),
            Err(damaged) => Some(Err(damaged.into())),
        }
    }

    /// Fails if adding a topic would make it count as moved, although the target lacks its records, offsets and ACLs.
    pub async fn check_addable(&self, id: &str, topic: &str) -> Result<(), ControlError> {
        let control = &self.context.control;
        let Some(flow) = self.context.applied_flow(id).filter(|_| !control.is_derived(id)) else {
            return Ok(());
        };
        control.read_documents_at(&flow.target, id).await?;
        let has_moved = control.wanted(id).away().contains(topic);
        match self.home_of_uncopied(&flow, topic).filter(|_| has_moved).transpose()? {
            Some(home) => Err(ControlError::Conflict(format!(
                "flow {id} cannot copy {topic} while its other topics are active at {}. Leave the clients of {topic} at {home}, and add \
                 the topic after `strait move {id} --to {home}`",
                flow.target
            ))),
            None => Ok(()),
        }
    }

    /// Whether clients are being moved between a flow's clusters, or some of them work at its target. Fails if that is not known.
    pub(super) fn is_failed_over(&self, flow: &Flow) -> Result<bool, ControlError> {
        let unknown = |reason| ControlError::Conflict(OperationError::UnknownSide(reason).to_string());
        let placement = self.context.control.placement(flow).map_err(unknown)?;
        Ok(self.runs(flow) || placement.is_some_and(|placement| self.left_cluster(&placement).is_some()))
    }

    /// The cluster from which clients are away. After a promote of the way back, they are where the configuration has them.
    fn left_cluster<'a>(&self, placement: &'a Placement) -> Option<&'a str> {
        let is_settled =
            |cluster: &str| self.context.control.wanted(&placement.flow_from(cluster)).is_settled_way_back();
        [placement.home(), placement.away()]
            .into_iter()
            .find(|cluster| placement.is_left(cluster) && !is_settled(cluster))
    }

    /// Fails if a flow's remote topics must not be deleted, because they may hold the only copy of records. With `topic`, only the copy
    /// of that source topic counts.
    pub async fn check_deletable(&self, flow: &Flow, topic: Option<&str>) -> Result<(), ControlError> {
        self.check_replaceable(flow, topic, false).await
    }

    /// The same for a caller that `saves` what only the copy has. It need not wait for a move back.
    pub(super) async fn check_replaceable(
        &self,
        flow: &Flow,
        topic: Option<&str>,
        saves: bool,
    ) -> Result<(), ControlError> {
        let id = flow.id();
        self.context.control.read_documents_at(&flow.target, &id).await?;
        let placement = self.context.control.placement(flow).ok().flatten();
        let has_stayed = placement.as_ref().zip(topic).is_some_and(|(placement, topic)| {
            let is_at_home = placement.home() == flow.source;
            let is_standby = match saves {
                true => {
                    (is_at_home || self.context.control.is_derived(&id))
                        && !placement.lacks_copy_at(&flow.target)
                }
                false => is_at_home && !placement.is_left(&flow.target),
            };
            let name = name_at_home(placement, flow, topic);
            is_standby && name.is_some_and(|name| placement.writes_at(Some(&name)) == Some(&flow.source))
        });
        if has_stayed && !self.runs(flow) || !self.is_failed_over(flow)? {
            return Ok(());
        }
        let left = placement.as_ref().and_then(|placement| {
            self.left_cluster(placement).map(|cluster| (placement.flow_from(cluster), cluster))
        });
        let (moved, home) = left.unwrap_or((id.clone(), &flow.source));
        let stopped = self.context.status.flow(&id).zip(topic);
        let otherwise =
            stopped.map(|(status, topic)| advice_if_move_is_stuck(flow, &status, topic)).unwrap_or_default();
        Err(ControlError::Conflict(format!(
            "the clients of {moved} are failed over, so the remote topics of {id} may hold records that exist nowhere else; fail back \
             first with `strait move {moved} --to {home}`{otherwise}"
        )))
    }

    /// The change that removes all overrides of a flow. Fails if a move may depend on them.
    pub fn reset_of(&self, id: &str, target: &str) -> Result<Edit, ControlError> {
        let desired = self.context.control.flow(id);
        // A flow that was deleted has no overrides left, and no move is possible without it.
        if let Some(DesiredFlow { flow, .. }) = &desired
            && self.is_failed_over(flow)?
        {
            return Err(ControlError::Conflict(format!(
                "nothing was reset, because a failover depends on the settings of flow {id} that override the configuration file; \
                 fail back first, reset other flows by name, or remove single keys with `strait flow update {id} --unset KEY`"
            )));
        }
        Ok(match desired {
            Some(desired) if !desired.is_of_file => Edit::Delete,
            _ => Edit::Reset { target: target.to_owned() },
        })
    }
}

/// The name under which a placement has a topic of the flow's source.
fn name_at_home(placement: &Placement, flow: &Flow, topic: &str) -> Option<String> {
    match placement.home() == flow.source {
        true => Some(topic.to_owned()),
        false => remote_name(flow, topic),
    }
}

fn remote_name(flow: &Flow, topic: &str) -> Option<String> {
    Some(flow.policy().ok()?.remote_topic(flow.name_of_source(), topic))
}

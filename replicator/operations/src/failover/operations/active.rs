//! Tells clients where to work, and refuses the changes that would harm them there.

use std::collections::BTreeSet;

use serde::Serialize;
use strait_failover::active_side::ActiveRecord;
use strait_failover::operation::Side;
use strait_failover::third_cluster::{Departure, last_move};
use strait_replicator_flow::configuration::Flow;
use utoipa::ToSchema;

use super::FailoverOperations;
use super::request::OperationError;
use crate::control::{ControlError, Edit, advice_if_move_is_stuck};
use crate::failover::pair::SWITCH_POINT;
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

    /// The moves along the configured flows from a cluster, each with its pair. A pair whose record is unknown must not keep the others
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

    /// The same by the record of one pair alone.
    fn active_in_pair(&self, flow: &str, topic: Option<&str>) -> Result<ActiveSide, OperationError> {
        let known = self.flow(flow)?;
        let record = self.context.active_record(&known)?;
        let name = topic.zip(record.as_ref()).and_then(|(topic, record)| name_in(record, &known, topic));
        let home = topic
            .filter(|_| record.is_some())
            .and_then(|topic| self.home_of_uncopied(&known, topic))
            .transpose()?;
        let (writes, groups) = match &record {
            // Clients that have never moved work at the source of the configured flow, whose target must confirm that.
            None if self.context.control.is_derived(&known.id()) => {
                self.context.active_record(&known.reversed())?;
                (Some(known.target.as_str()), known.target.as_str())
            }
            None => (Some(known.source.as_str()), known.source.as_str()),
            Some(_) if let Some(home) = &home => (Some(home.as_str()), home.as_str()),
            Some(record) => {
                let (writes, groups) = record.sides_now(name.as_deref(), self.running_of(&known).as_ref());
                (writes.map(|side| record.cluster(side)), record.cluster(groups))
            }
        };
        let side_of = |alias: &str| if alias == known.source { Side::Source } else { Side::Target }.as_str();
        Ok(ActiveSide {
            side: writes.map(side_of),
            groups_side: side_of(groups),
            groups_cluster: groups.to_owned(),
            cluster: writes.map(str::to_owned),
            bootstrap: writes.map(|alias| self.context.bootstrap_of(alias)).unwrap_or_default(),
            since_ms: record.as_ref().map_or(0, |record| record.since_ms),
            generation: record.as_ref().map_or(0, |record| record.generation),
            term: record.as_ref().map_or(0, |record| record.term),
            split_brain_at_ms: record
                .as_ref()
                .and_then(|record| self.verifications.audits.left_sides.stray_write_at_ms(record)),
            moved_topics: record.as_ref().map(ActiveRecord::single_topics).unwrap_or_default(),
            moved_by: record.as_ref().map(ActiveRecord::flow),
            unsent_records: self.context.control.role(flow).unsent_records,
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
                    && self.context.active_record(flow).ok()??.flow() == opposite.id() =>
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
        let role = control.role(id);
        let has_moved = role.is_held || role.split().is_some_and(|moved| moved.contains(topic));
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
        let record = self.context.active_record(flow).map_err(unknown)?;
        // After a promote of the way back, clients are where the configuration has them.
        let is_home = |record: &ActiveRecord| self.context.control.role(&record.flow()).is_settled_way_back();
        Ok(self.runs(flow) || record.is_some_and(|record| record.is_away() && !is_home(&record)))
    }

    /// Fails if a flow's remote topics must not be deleted, because they may hold the only copy of records. With `topic`, only the copy
    /// of that source topic counts.
    pub async fn check_deletable(&self, flow: &Flow, topic: Option<&str>) -> Result<(), ControlError> {
        let id = flow.id();
        self.context.control.read_documents_at(&flow.target, &id).await?;
        let record = self.context.active_record(flow).ok().flatten();
        let has_stayed = record.as_ref().zip(topic).is_some_and(|(record, topic)| {
            record.flow() == id && record.sides_of(topic).0 == Some(Side::Source)
        });
        if has_stayed && !self.runs(flow) || !self.is_failed_over(flow)? {
            return Ok(());
        }
        let (moved, home) =
            record.map_or((id.clone(), flow.source.clone()), |record| (record.flow(), record.source));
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
        let of_file = self.context.flow_of_file(id);
        if let Some(flow) = desired.as_ref().map(|desired| &desired.flow).or(of_file.as_ref())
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

/// The name under which a record has a topic of the flow's source.
fn name_in(record: &ActiveRecord, flow: &Flow, topic: &str) -> Option<String> {
    match record.source == flow.source {
        true => Some(topic.to_owned()),
        false => remote_name(flow, topic),
    }
}

fn remote_name(flow: &Flow, topic: &str) -> Option<String> {
    Some(flow.policy().ok()?.remote_topic(flow.name_of_source(), topic))
}

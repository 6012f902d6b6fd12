//! Tells clients where to work, and flows that they have nothing to copy.

use std::collections::BTreeSet;

use serde::Serialize;
use strait_failover::active_side::ActiveRecord;
use strait_failover::operation::{Operation, OperationKind, Side};
use strait_failover::topic_set::TopicSet;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::status::Inactive;
use utoipa::ToSchema;

use super::FailoverOperations;
use super::request::OperationError;
use crate::control::{ControlError, Edit};
use crate::failover::pair::SWITCH_POINT;
use crate::failover::reports::REPORT;
use crate::failover::way_back::{selection_of, with_moved_topics};

/// Where the clients of a flow are to work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct ActiveSide {
    /// `source` or `target`; null while neither accepts writes.
    pub side: Option<&'static str>,
    /// Where consumer groups are to read. They follow once their offsets are there.
    pub groups_side: &'static str,
    /// The alias of the side's cluster.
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
    /// Records that exist only at the flow's source and wait for a decision; null unless they were counted after a failover.
    pub unsent_records: Option<u64>,
}

impl FailoverOperations {
    /// Where the clients of a flow are to work, or those of one of its topics.
    pub fn active(&self, flow: &str, topic: Option<&str>) -> Result<ActiveSide, OperationError> {
        let known = self.flow(flow)?;
        let record = self.context.active_record(&known)?;
        let name = topic.zip(record.as_ref()).and_then(|(topic, record)| name_in(record, &known, topic));
        let home = topic
            .filter(|_| record.is_some())
            .and_then(|topic| self.home_of_uncopied(&known, topic))
            .transpose()?;
        let (writes, groups) = match &record {
            None => (Some(known.source.as_str()), known.source.as_str()),
            Some(_) if let Some(home) = &home => (Some(home.as_str()), home.as_str()),
            Some(record) => {
                let running = self.running_of(&known).filter(|operation| operation.id == record.operation);
                let (mut writes, groups) = match (&name, &running) {
                    // The record has only where topics are between operations, while producers and consumers move at different steps.
                    (Some(name), Some(operation)) => operation.sides_of(name),
                    (Some(name), _) => record.sides_of(name),
                    (None, _) => (record.writes, record.groups),
                };
                if let Some(operation) = running {
                    let moving = operation.moving();
                    let is_moving =
                        name.as_ref().map_or(moving.is_open_ended(), |name| moving.contains(name));
                    writes.take_if(|side| is_moving && operation.is_yet_to_open(*side));
                }
                (writes.map(|side| record.cluster(side)), record.cluster(groups))
            }
        };
        let side_of = |alias: &str| if alias == known.source { Side::Source } else { Side::Target }.as_str();
        Ok(ActiveSide {
            side: writes.map(side_of),
            groups_side: side_of(groups),
            cluster: writes.map(str::to_owned),
            bootstrap: writes.map(|alias| self.context.bootstrap_of(alias)).unwrap_or_default(),
            since_ms: record.as_ref().map_or(0, |record| record.since_ms),
            generation: record.as_ref().map_or(0, |record| record.generation),
            term: record.as_ref().map_or(0, |record| record.term),
            split_brain_at_ms: record.as_ref().and_then(|record| self.stray_writes.last_seen_ms(record)),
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
            Some(opposite) if control.is_derived(&flow.id()) => {
                (opposite, flow.policy().ok()?.remote_topic(flow.name_of_source(), topic))
            }
            // Of two configured flows, the one counts along which clients have last moved.
            Some(opposite)
                if !control.is_derived(&opposite.id())
                    && self.context.active_record(flow).ok()??.flow() == opposite.id() =>
            {
                let remote = flow.policy().ok()?.remote_topic(flow.name_of_source(), topic);
                let is_inverse =
                    opposite.policy().ok()?.remote_topic(opposite.name_of_source(), &remote) == topic;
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
        Err(ControlError::Conflict(format!(
            "the clients of {moved} are failed over, so the remote topics of {id} may hold records that exist nowhere else; fail back \
             first with `strait move {moved} --to {home}`"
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

    /// Whether the reverse flow copies all topics that have moved to this flow's target.
    pub(super) fn is_copied_back(&self, flow: &Flow) -> bool {
        // After single topics have moved, the reverse flow selects only those, and a failover does not widen it.
        let has_outgrown_it = |last: Operation| {
            last.kind == OperationKind::Failover
                && last.others_at_target() != TopicSet::NONE
                && self
                    .context
                    .active_record(flow)
                    .is_ok_and(|record| record.is_some_and(|record| record.operation == last.id))
        };
        // The reverse of a way back's single topics ends with a record of the configured flow.
        let awaits_reverse = self.context.control.is_derived(&flow.id())
            && self.context.active_record(flow).is_ok_and(|record| {
                record.is_some_and(|record| record.flow() == flow.id() && record.is_split())
            });
        self.context.applied_flow(&flow.reversed().id()).is_some_and(|reverse| !reverse.paused)
            && !awaits_reverse
            && !self.coverage.has_gap(&self.context, flow)
            && !self.stored(&flow.id()).is_some_and(has_outgrown_it)
    }

    /// Whether new records at the flow's target have no copy. A planned move has such a moment, which needs nobody's attention.
    fn lacks_copy(&self, flow: &Flow) -> bool {
        self.running_of(flow)
            .map_or_else(|| !self.is_copied_back(flow), |running| running.kind == OperationKind::Reverse)
    }

    /// A sentence to append to a next step, or nothing. Nobody watches a reverse that Strait has begun itself.
    fn last_failed_reverse(&self, flow: &str) -> String {
        let control = &self.context.control;
        let id = control
            .document_ids(flow, REPORT)
            .pop()
            .filter(|id| id.ends_with(OperationKind::Reverse.as_str()));
        let reason = id.and_then(|id| self.context.reported_operation(flow, &id)?.aborted_because);
        reason.map_or_else(String::new, |reason| format!(". The last attempt was aborted: {reason}"))
    }

    /// Whether only its pause keeps a flow from copying to the active cluster, as after a move by version 0.3.0.
    pub fn relies_on_pause(&self, flow: &str) -> bool {
        self.context.control.role(flow).generation == 0
            && self.latest(flow).is_some_and(|operation| operation.is_open(Side::Target))
    }

    /// Brings a flow's status in line with the active side of its pair.
    pub(super) fn show_active_side(&self, flow: &Flow) {
        let record = self.context.active_record(flow).ok().flatten();
        let inactive = record.as_ref().and_then(|record| self.inactive(flow, record));
        // While an operation moves groups it commits their offsets itself, and a flow would move them forward again.
        let is_moving_groups =
            self.running_of(flow).zip(record.as_ref()).is_some_and(|(operation, record)| {
                record.writes_at() != Some(&flow.source)
                    || operation.kind == OperationKind::Failback && operation.flow == flow.id()
                    || operation.already_returned.is_some()
            });
        let holds_groups =
            is_moving_groups || inactive.as_ref().is_some_and(|inactive| inactive.is_failed_over);
        let (id, Flow { source, target, .. }) = (flow.id(), flow);
        let is_split = record.is_some_and(|record| record.flow() == id && record.is_split());
        let problem = (is_split && self.lacks_copy(flow)).then(|| format!(
"new records of topics that have moved to {target} have no copy; when {source} answers, run `strait failover reverse {id}` unless \
                 that operation has already begun{}", self.last_failed_reverse(&id)));
        self.context.status.update(&id, |status| {
            (status.inactive, status.holds_groups, status.moved_topics_problem) =
                (inactive, holds_groups, problem);
        });
    }

    /// Whether the flow has nothing to copy, because its clients work at its target.
    pub(super) fn has_left_source(&self, flow: &Flow) -> bool {
        let record = self.context.active_record(flow).ok().flatten();
        record.is_some_and(|record| self.inactive(flow, &record).is_some())
    }

    fn inactive(&self, flow: &Flow, record: &ActiveRecord) -> Option<Inactive> {
        let (id, is_failed_over) = (record.flow(), record.flow() == flow.id());
        // In a two-way pair the other flow keeps running.
        if record.writes_at() != Some(&flow.target)
            || if is_failed_over { record.is_split() } else { !flow.paused }
        {
            return None;
        }
        let (Flow { source, target, .. }, copies_back) = (flow, self.is_copied_back(flow));
        let is_move = self.stored(&id).is_some_and(|operation| operation.is_move);
        let is_reversing =
            self.running_of(flow).is_some_and(|running| running.kind == OperationKind::Reverse);
        let next_step = match (is_failed_over, copies_back, is_move) {
            (false, ..) => format!("nothing to do; the next move to {source} resumes this flow"),
            (true, false, _) if is_reversing => {
                format!(
                    "Strait is bringing {source} up to date; `strait status {id} operation` shows what it is waiting for"
                )
            }
            (true, true, true) if let Some(records @ 1..) = self.context.control.role(&id).unsent_records => {
                format!(
                    "{records} records exist only at {source} and wait for your decision; to move clients there, run \
                 `strait move {id} --to {source} --unsent drop`, `export` or `replay`"
                )
            }
            (true, true, _) => {
                format!("to move clients back to {source}, run `strait move {id} --to {source}`")
            }
            (true, false, true)
                if self
                    .context
                    .status
                    .cluster_id(source)
                    .zip(record.cluster_ids.get(source))
                    .is_some_and(|(now, before)| now != *before) =>
            {
                format!(
                    "{source} has returned with a new cluster id; to fill it, run `strait move {id} --to {target}`"
                )
            }
            (true, false, true) => format!(
                "Strait copies back to {source} when it returns; if it has a new cluster id, or that does not begin, run \
                 `strait move {id} --to {target}`"
            ),
            (true, false, false) => format!("when {source} is back, run `strait failover reverse {id}`"),
        };
        let mut inactive = Inactive::new(is_failed_over, record.since_ms, next_step);
        inactive.lacks_copy = is_failed_over && self.lacks_copy(flow);
        if inactive.lacks_copy {
            inactive.next_step += &self.last_failed_reverse(&id);
        }
        Some(inactive)
    }
}

/// The name under which a record has a topic of the flow's source.
fn name_in(record: &ActiveRecord, flow: &Flow, topic: &str) -> Option<String> {
    match record.source == flow.source {
        true => Some(topic.to_owned()),
        false => Some(flow.policy().ok()?.remote_topic(flow.name_of_source(), topic)),
    }
}

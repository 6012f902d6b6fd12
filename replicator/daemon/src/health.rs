//! Gathers the facts for the model of health from what the daemon already knows. `strait-health` has the rules.

use std::collections::{BTreeMap, BTreeSet};

use strait_failover::aside::BlockingTransaction;
use strait_failover::differences::Kind;
use strait_failover::differences::State;
use strait_failover::operation::{Operation, OperationKind, OperationState};
use strait_failover::readiness::Readiness;
use strait_health::facts::{Clients, Facts, Finding, FlowFacts, TopicFacts};
use strait_health::{Health, RunningOperation, ShardFacts};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::rename::is_canary_topic;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::status::{
    ByTopic, DaemonStatus, FlowStatus, PartitionStatus, Rpo, Subject, TopicState,
};
use strait_replicator_operations::control::Control;
use strait_replicator_operations::failover::operations::{ActiveSide, OperationError};
use strait_replicator_operations::failover::verification::ListedLoss;
use strait_replicator_operations::failover::{Failover, first_copies};

/// Answers for REST, the metrics and the console.
#[derive(Clone)]
pub(crate) struct HealthSource {
    pub(crate) status: DaemonStatus,
    pub(crate) control: Control,
    pub(crate) failover: Failover,
}

/// A flow's status with what both the model of health and the metrics derive from it.
pub(crate) struct MeasuredFlow<'a> {
    pub(crate) status: &'a FlowStatus,
    pub(crate) counts: ByTopic,
    pub(crate) rpo: Rpo<'a>,
    pub(crate) active: Result<ActiveSide, OperationError>,
}

/// Whether the reports of other workers count.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    OwnShards,
    WholeFlow,
}

impl HealthSource {
    /// `flows` is the status of all flows, which most callers have already.
    pub(crate) fn judge(&self, flows: &[FlowStatus]) -> Health {
        let now_ms = unix_ms();
        self.judge_measured(&self.measure(flows, now_ms), now_ms, Scope::WholeFlow)
    }

    /// `None` if no shard of the flow runs here.
    pub(crate) fn of_own_shards(&self, flow: &Flow) -> Option<ShardFacts> {
        let (id, now_ms) = (flow.id(), unix_ms());
        let status = [self.status.flow(&id).filter(|_| self.status.runs_here(&id))?];
        let mut facts = self.of_flow(flow, self.measure(&status, now_ms).first()?, Scope::OwnShards);
        if !self.status.has_partitions(&id) {
            // These are the stored positions of all shards.
            facts.topics.clear();
        }
        Some(facts.into())
    }

    pub(crate) fn measure<'a>(&self, flows: &'a [FlowStatus], now_ms: i64) -> Vec<MeasuredFlow<'a>> {
        let measured = flows.iter().map(|status| {
            let (counts, active) =
                (status.traffic.counts(), self.failover.operations.active(&status.id, None));
            MeasuredFlow { status, rpo: Rpo::of(status, &counts, now_ms), counts, active }
        });
        measured.collect()
    }

    pub(crate) fn judge_measured(&self, flows: &[MeasuredFlow<'_>], now_ms: i64, scope: Scope) -> Health {
        let (mut facts, applied) = (Facts::default(), self.control.monitored().borrow().clone());
        facts.now_ms = now_ms;
        facts.outages = self
            .status
            .cluster_statuses()
            .into_iter()
            .filter_map(|cluster| Some((cluster.alias, cluster.error?)))
            .collect();
        let is_refused = |alias: &&String| {
            self.status.cluster_failure(alias).is_some_and(|(state, ..)| state == StateName::Unauthorized)
        };
        facts.refused_logins = facts.outages.keys().filter(is_refused).cloned().collect();
        let of_file = self.control.configuration().flows;
        let is_paused_in_file = |id: &str| of_file.iter().any(|flow| flow.paused && flow.id() == id);
        for measured in flows {
            let status = measured.status;
            let Some(flow) = applied.flows.iter().find(|flow| flow.id() == status.id) else { continue };
            let (mut found, opposite) = (self.of_flow(flow, measured, scope), flow.reversed().id());
            let is_reserve = is_paused_in_file(&status.id)
                && !is_paused_in_file(&opposite)
                && of_file.iter().any(|flow| flow.id() == opposite);
            let wanted = self.control.wanted(&status.id);
            found.is_way_back = is_reserve || self.control.is_derived(&status.id);
            found.is_started_way_back = wanted.is_derived && !wanted.is_held;
            for other in applied
                .flows
                .iter()
                .filter(|other| other.source == flow.source && other.target != flow.target)
            {
                for name in self.failover.readiness.moved_along(other, &Vec::from_iter(found.topics.keys())) {
                    found.topics.entry(name).and_modify(|topic| topic.left_by = Some(other.id()));
                }
            }
            facts.flows.push(found);
        }
        Health::of(&facts)
    }

    fn of_flow(&self, flow: &Flow, measured: &MeasuredFlow<'_>, scope: Scope) -> FlowFacts {
        let (mut facts, status, rpo) = (FlowFacts::default(), measured.status, &measured.rpo);
        (facts.id, facts.source, facts.target) = (flow.id(), flow.source.clone(), flow.target.clone());
        // The status follows a pause and its end only after a moment.
        let names_owner =
            status.is_synced_elsewhere && status.errors.iter().any(|one| one.subject == Subject::Owner);
        facts.state = match status.state {
            _ if flow.paused => StateName::Paused,
            StateName::Paused => StateName::Waiting,
            StateName::Unreachable | StateName::Unauthorized if names_owner => StateName::Standby,
            state => state,
        }
        .to_string();
        (facts.paused_until_ms, facts.runs_elsewhere) = (status.paused_until_ms, status.runs_elsewhere);
        (facts.rpo_target_seconds, facts.rpo_seconds) = (flow.rpo_target_ms as f64 / 1_000.0, rpo.of_flow());
        facts.topics = topics(flow, status, rpo);
        for name in first_copies(&self.control, status) {
            facts.topics.entry(name).and_modify(|topic| topic.is_first_copy = true);
        }
        facts.drill_until_ms = self.failover.drills.isolated_until_ms(&status.id);
        facts.rate_limit_bytes = Some(flow.rate_limit_at(unix_ms())).filter(|limit| *limit > 0);
        (facts.bytes_per_second, facts.records_per_second) =
            (status.bytes_per_second, status.records_per_second);
        if status.state == StateName::Paused && !flow.paused && flow.paused_topics.is_empty() {
            // These are still the positions at which the flow has rested.
            (facts.topics, facts.rpo_seconds) = Default::default();
        }
        let mut errors = status.errors.iter().filter(|one| !status.only_names_owner(one));
        let names_partitions = facts.topics.values().any(|topic| !topic.troubled_partitions.is_empty());
        facts.error = errors
            .find(|one| one.subject != Subject::Partition || !names_partitions)
            .map(|one| one.error.clone());
        let uncopied = status.not_copied.iter().filter(|one| one.state.is_problem());
        facts.uncopied_topics = uncopied
            .map(|one| (one.topic.clone(), one.state.as_str().to_owned(), one.reason.clone()))
            .collect();
        for open in self.control.wanted(&status.id).blocked_by.iter().filter(|_| !flow.paused) {
            // No user has paused such a partition, and none can resume it.
            facts.topics.get_mut(&open.remote_topic).into_iter().for_each(|topic| {
                topic.troubled_partitions.retain(|(partition, ..)| *partition != open.partition)
            });
            let reason =
                BlockingTransaction::describe(std::slice::from_ref(open), &flow.target).unwrap_or_default();
            facts.uncopied_topics.push((
                open.remote_topic.clone(),
                StateName::BlockedByTransaction.to_string(),
                reason,
            ));
        }
        let stranded = self.failover.readiness.stranded_topics(flow).into_iter();
        facts
            .uncopied_topics
            .extend(stranded.map(|(topic, reason)| (topic, "stranded".to_owned(), reason.to_owned())));
        let idle = self.failover.readiness.idle_patterns(flow);
        facts.idle_patterns =
            idle.iter().map(|one| Finding::new(&one.pattern, one.problem(&flow.source), one.fix())).collect();
        facts.failed_syncs = failed_syncs(status);
        facts.failing_task =
            status.failing_tasks.first_key_value().map(|(warning, error)| format!("{warning} ({error})"));
        let audits = &self.failover.verifications.audits;
        facts.open_losses = open_by_reason(audits.losses.open_entries(&status.id));
        facts.open_differences = open_by_reason(audits.losses.differences(&status.id));
        let differing = facts.open_differences.values().map(|(_, topic)| topic);
        // A problem names the first topic that has stopped in its state.
        let stops = facts
            .topics
            .iter()
            .rev()
            .flat_map(|(name, topic)| topic.acceptable_stops.iter().map(move |(_, state)| (state, name)));
        let named = differing.chain(BTreeMap::from_iter(stops).into_values());
        facts.recopyable_topics =
            named.filter(|topic| self.control.may_recopy(flow, status, topic)).cloned().collect();
        facts.audit = audits.backlog(flow, &status.partitions);
        facts.clients = self.clients(flow, measured);
        let operations = &self.failover.operations;
        facts.gateway = operations.gateway_health(flow);
        facts.operation =
            operations.current(&status.id).filter(|one| !one.state.has_ended()).map(|one| running(flow, one));
        let moves = [flow.id(), flow.reversed().id()].map(|id| operations.latest(&id));
        let evaluations = &self.failover.readiness;
        let (readiness, others) = match scope {
            Scope::OwnShards => (evaluations.latest_here(&status.id), None),
            Scope::WholeFlow => (evaluations.latest(&status.id), evaluations.other_workers(&status.id)),
        };
        facts.deleted_topics =
            readiness.iter().flat_map(|latest| deleted_topics(flow, status, latest)).collect();
        if let Some(others) = others {
            facts.runs_elsewhere = !others.is_whole;
            if !self.status.runs_here(&status.id) && !others.facts.is_empty() {
                facts.state = StateName::Standby.to_string();
            }
            for (worker, shards, age) in others.facts {
                facts.add_shards(&worker, shards, age.as_secs_f64());
            }
        }
        if let Some(unreported) =
            evaluations.unreported_seconds(&status.id).filter(|_| scope == Scope::WholeFlow)
        {
            let of_topics = facts.topics.values_mut().map(|topic| &mut topic.rpo_seconds);
            for seconds in of_topics.chain([&mut facts.rpo_seconds]) {
                *seconds = Some(seconds.map_or(unreported, |known| known.max(unreported)));
            }
        }
        let readiness = readiness.filter(|latest| {
            moves.iter().flatten().all(|one| {
                // A move checks the flow that its last step has started. A failure may be from before that start.
                let last_step =
                    one.steps.last().filter(|_| latest.is_ready && one.state == OperationState::Done);
                Some(latest.evaluated_at_ms) > last_step.map(|step| step.started_at_ms).or(one.ended_at_ms)
            })
        });
        let differences = readiness.iter().flat_map(|latest| &latest.differences);
        facts.pending_comparison =
            differences.clone().find(|one| one.awaits_comparison()).map(|one| one.found.clone());
        // A deleted topic is a problem of its own.
        let undecided = differences.filter(|one| one.awaits_decision() && one.kind != Kind::Topic);
        facts.undecided_differences =
            undecided.map(|one| Finding::new(&one.name, &one.found, one.advice())).collect();
        facts.failed_checks = readiness.map(|latest| {
            latest.failures().map(|one| Finding::new(one.check.as_str(), &one.found, &one.fix)).collect()
        });
        facts
    }

    fn clients(&self, flow: &Flow, measured: &MeasuredFlow<'_>) -> Clients {
        let (mut clients, status) = (Clients::default(), measured.status);
        let active = match &measured.active {
            Ok(active) => active.clone(),
            Err(error) => {
                clients.unknown_because = Some(match error {
                    OperationError::UnknownSide(reason) => reason.to_string(),
                    other => other.to_string(),
                });
                return clients;
            }
        };
        let has_moved_them = active.moved_by.as_ref() == Some(&status.id);
        clients.producers_at = active.cluster;
        clients.consumers_at =
            if active.groups_side == "source" { &flow.source } else { &flow.target }.clone();
        // The record has the names at the source of the flow that moved last.
        let applied = self.control.monitored().borrow().clone();
        let opposite =
            applied.flows.iter().find(|other| !has_moved_them && active.moved_by == Some(other.id()));
        clients.single_topics =
            match opposite.and_then(|other| Some((other.policy().ok()?, other.name_of_source()))) {
                Some((policy, alias)) => {
                    active.moved_topics.iter().map(|topic| policy.remote_topic(alias, topic)).collect()
                }
                None => active.moved_topics,
            };
        clients.moved_at_ms = Some(active.since_ms).filter(|at_ms| *at_ms > 0);
        clients.lacks_copy = status.moved_topics_problem.is_some()
            || status.inactive.as_ref().is_some_and(|inactive| inactive.lacks_copy);
        clients.split_brain_at_ms = active.split_brain_at_ms.filter(|_| has_moved_them);
        clients.unsent_records = active.unsent_records;
        if let Some(last) = self.failover.operations.latest(&status.id) {
            clients.copies_back_automatically = last.kind == OperationKind::Failover && last.options.reverse;
            clients.failed_reverse = last.aborted_because.filter(|_| last.kind == OperationKind::Reverse);
        }
        clients
    }
}

/// Tells whether a topic has only Strait's own heartbeats or canary records.
pub(crate) fn own_topics(flow: Option<&Flow>) -> impl Fn(&str) -> bool + use<> {
    let policy = flow.and_then(|flow| flow.policy().ok());
    move |topic| {
        is_canary_topic(topic) || policy.as_ref().is_some_and(|policy| policy.is_heartbeats_topic(topic))
    }
}

/// Only `readiness` knows which deletions a person has accepted.
fn deleted_topics(flow: &Flow, status: &FlowStatus, readiness: &Readiness) -> Vec<String> {
    let orphans = status.not_copied.iter().filter(|one| one.state == TopicState::Orphaned);
    let mut topics = Vec::from_iter(orphans.map(|one| one.topic.clone()));
    if !topics.is_empty() {
        let (is_own, selection) =
            (own_topics(Some(flow)), flow.policy().ok().and_then(|policy| flow.selection(policy).ok()));
        let accepted = readiness.differences.iter().filter(|one| one.state == State::Accepted);
        let accepted = BTreeSet::from_iter(accepted.filter_map(|one| one.name.strip_prefix("topic/")));
        topics.retain(|topic| {
            let is_selected =
                selection.as_ref().is_none_or(|selection| selection.selects(topic).is_selected());
            is_selected && !is_own(topic) && !accepted.contains(topic.as_str())
        });
    }
    topics
}

fn topics(flow: &Flow, status: &FlowStatus, rpo: &Rpo<'_>) -> BTreeMap<String, TopicFacts> {
    let (is_own, mut topics) = (own_topics(Some(flow)), BTreeMap::new());
    for partitions in status.partitions.chunk_by(|one, next| one.topic == next.topic) {
        let first = &partitions[0];
        if is_own(&first.topic) {
            continue;
        }
        let topic = topics.entry(first.topic.clone()).or_insert_with(|| TopicFacts {
            remote_topic: first.remote_topic.clone(),
            uncopied_records: Some(0),
            keeps_offsets: flow.keeps_offsets(&first.topic),
            rpo_seconds: rpo.of_topic(&first.topic),
            ..TopicFacts::default()
        });
        partitions.iter().for_each(|one| add_partition(topic, one));
    }
    topics
}

fn add_partition(topic: &mut TopicFacts, one: &PartitionStatus) {
    let hidden = one.behind_transaction.map_or(0, |open| open.hidden_records);
    let uncopied = one.source_end.zip(one.position).map(|(end, position)| (end - position).max(0) + hidden);
    topic.uncopied_records =
        topic.uncopied_records.zip(uncopied).map(|(sum, records)| sum.saturating_add(records));
    if ![
        StateName::Running,
        StateName::Waiting,
        StateName::Throttled,
        StateName::Padding,
        StateName::Standby,
        StateName::BlockedByTransaction,
    ]
    .contains(&one.state)
    {
        topic.troubled_partitions.push((one.partition, one.state.to_string(), one.detail.clone()));
    }
    if one.awaits_acceptance {
        topic.acceptable_stops.push((one.partition, one.state.to_string()));
    }
    if one.state != StateName::Shifted
        && one.same_offsets.as_ref().is_some_and(|offsets| !offsets.shifted.is_empty())
    {
        topic.troubled_partitions.push((one.partition, StateName::Shifted.to_string(), String::new()));
    }
}

fn failed_syncs(status: &FlowStatus) -> BTreeMap<String, String> {
    let failure =
        |state: &str, reason: &str| ["failed", "unauthorized"].contains(&state).then(|| reason.to_owned());
    let errors = [
        ("groups", status.groups_error().map(str::to_owned)),
        ("acls", failure(status.acls.state.as_str(), &status.acls.reason)),
        ("client_quotas", failure(status.client_quotas.state.as_str(), &status.client_quotas.reason)),
        ("scram_users", failure(status.scram_users.state.as_str(), &status.scram_users.reason)),
        ("schemas", status.schemas.error.clone()),
    ];
    errors
        .into_iter()
        .filter(|_| !status.is_synced_elsewhere)
        .filter_map(|(kind, error)| Some((kind.to_owned(), error?)))
        .collect()
}

/// For each reason, the number of open ranges and the topic of the first.
fn open_by_reason(losses: Vec<ListedLoss>) -> BTreeMap<String, (usize, String)> {
    let mut open = BTreeMap::new();
    for ListedLoss { entry, .. } in losses.into_iter().filter(|one| one.is_open) {
        open.entry(entry.reason).or_insert((0, entry.topic)).0 += 1;
    }
    open
}

fn running(flow: &Flow, operation: Operation) -> RunningOperation {
    let ends_at_its_target = operation.kind == OperationKind::Reverse
        || (operation.kind == OperationKind::Failback) == (operation.state == OperationState::Aborting);
    let to = if ends_at_its_target == (operation.flow == flow.id()) { &flow.target } else { &flow.source };
    RunningOperation {
        kind: operation.kind.as_str().to_owned(),
        state: operation.state.as_str().to_owned(),
        to: to.clone(),
        flow: operation.flow,
        waits_for: operation.waits_for,
    }
}

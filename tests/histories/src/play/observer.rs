//! Gathers the facts: it reads the clusters directly, asks the daemons, and points applications to the side that Strait names.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::Result;
use serde_json::Value;
use strum::VariantArray;

use super::logs::read_logs;
use super::rest::Rest;
use crate::check::{
    ActiveSide, Circumstance, Facts, Failure, FlowStatus, Ledger, LogId, Loss, Named, PartitionStatus,
    Protection, Readiness, Report, Symptom, carries, has_target_offsets, third_cluster, written_name,
};
use crate::history::Unsent;
use crate::history::{
    Authorizer, Delivery, Group, Move, Naming, Offsets, Operation, Pair, Setup, Site, Topic,
};
use crate::world::World;

/// A running daemon replaces a flow that was deleted and created again within this time.
const RESTART_TIME: Duration = Duration::from_secs(1);

/// An operation whose report has not been seen yet.
struct RunningMove {
    asked: Move,
    id: String,
    /// The cluster outside the operation's pair at which clients were working when it began.
    third_cluster: Option<Site>,
    /// The ledgers' entries when it began. Unsent records that an earlier move has entered there are not replayed.
    ledgers: Vec<Named>,
}

pub(super) struct Observer {
    running: Option<RunningMove>,
    /// An operation of another pair that was still running when that one began.
    earlier: Option<RunningMove>,
    last_report: Option<Report>,
    /// An operation that may begin although its request has failed, with the time of that request.
    pub(super) unconfirmed: Option<(Move, SystemTime)>,
    /// The flows that have failed over, and whose source has not been brought back by another operation.
    awaiting_reverse: BTreeSet<Pair>,
    /// The ids of the reverses whose reports have been taken in. A replay takes their unsent records out again.
    noted_reverses: BTreeSet<String>,
    /// The flows that start at `latest`, and have not been seen copying yet.
    not_begun: BTreeSet<Pair>,
    /// Those of them that have lost their state, with the first look at which they were copying. That may still be their earlier run.
    restarting: BTreeMap<Pair, Option<Duration>>,
}

impl Observer {
    pub(super) fn new(setup: &Setup) -> Self {
        let not_begun =
            setup.flows.iter().filter(|flow| flow.starts_at_latest).map(|flow| flow.pair).collect();
        Self {
            running: None,
            earlier: None,
            last_report: None,
            unconfirmed: None,
            awaiting_reverse: BTreeSet::new(),
            noted_reverses: BTreeSet::new(),
            not_begun,
            restarting: BTreeMap::new(),
        }
    }

    /// These flows may have lost their stored state, so those that start at `latest` take the ends again.
    pub(super) fn on_state_lost(&mut self, setup: &Setup, is_affected: impl Fn(Pair) -> bool) {
        let flows = setup.flows.iter().filter(|flow| flow.starts_at_latest && is_affected(flow.pair));
        for flow in flows {
            self.not_begun.insert(flow.pair);
            self.restarting.insert(flow.pair, None);
        }
    }

    pub(super) fn running_move(&self) -> Option<Move> {
        self.running.as_ref().map(|running| running.asked)
    }

    /// The flow and the id of the running operation.
    pub(super) fn running_id(&self) -> Option<(Pair, String)> {
        self.running.as_ref().map(|running| (running.asked.flow, running.id.clone()))
    }

    /// The report of the last operation, once that has ended.
    pub(super) fn last_report(&self) -> Option<&Report> {
        self.last_report.as_ref()
    }

    pub(super) fn awaiting_reverse(&self) -> Option<Pair> {
        self.awaiting_reverse.first().copied()
    }

    pub(super) fn watch_move(&mut self, facts: &mut Facts, asked: Move, id: String) {
        let is_of_other_pair =
            |running: &mut RunningMove| ![asked.flow, asked.flow.reversed()].contains(&running.asked.flow);
        self.earlier = self
            .running
            .take_if(is_of_other_pair)
            .or(self.earlier.take().and_then(|mut one| is_of_other_pair(&mut one).then_some(one)));
        let ledgers = facts.named.iter().filter(|named| named.reason.is_some()).cloned().collect();
        self.running = Some(RunningMove { asked, id, third_cluster: third_cluster(facts, asked), ledgers });
        (self.last_report, self.unconfirmed) = (None, None);
        facts.moved.extend(
            [asked.flow, asked.flow.reversed()].into_iter().filter(|pair| facts.setup.flow(*pair).is_some()),
        );
        facts.circumstances.insert(Circumstance::Move);
        facts.have_daemons_forgotten_moves = false;
        if asked.unsent == Some(Unsent::Replay) {
            facts.ask_for_replay(asked);
        }
        if asked.operation == Operation::Failover {
            facts.circumstances.insert(Circumstance::Failover);
            // The records that the source has accepted until now count as unsent.
            facts.forget_unseen_strays(asked.flow.source, asked.only);
        }
    }

    pub(super) fn forget_move(&mut self) {
        self.running = None;
    }

    pub(super) async fn look(
        &mut self,
        world: &World,
        facts: &RefCell<Facts>,
        now: Duration,
    ) -> Result<Vec<Failure>> {
        self.look_for_unconfirmed(world, facts).await?;
        let mut failures = Vec::from_iter(self.look_at_earlier_move(world, facts).await?);
        failures.extend(self.look_at_move(world, facts).await?);
        for &site in world.admins().keys() {
            read_cluster(world, facts, site).await?;
        }
        let daemons = Rest::of_running_daemons(world);
        facts.borrow_mut().status = Default::default();
        for rest in &daemons {
            ask_daemon(rest, facts).await?;
        }
        if let Some(rest) = daemons.first().filter(|_| self.running.is_none()) {
            self.look_at_reverses(rest, facts).await?;
        }
        let facts = &mut *facts.borrow_mut();
        self.not_begun.retain(|pair| {
            // The status is still that of the old target for a moment.
            let has_remote_topics = facts.logs.keys().any(|log| log.site == pair.target);
            let is_copying = has_remote_topics
                && facts.status.of(*pair).any(|flow| flow.state == "running" && flow.partition_count > 0);
            let new_run_at = self.restarting.get_mut(pair).and_then(|since| {
                *since = is_copying.then(|| since.unwrap_or(now));
                since.map(|since| since + RESTART_TIME)
            });
            let behind = facts.setup.sites_behind(*pair);
            facts.each_record(None, |record| {
                if new_run_at.is_none_or(|at| record.at <= at) {
                    record.may_vanish = true;
                    record.not_expected_at.extend(behind.iter().filter(|site| **site != record.log.site));
                }
            });
            !is_copying || new_run_at >= Some(now)
        });
        Ok(failures)
    }

    async fn look_for_unconfirmed(&mut self, world: &World, facts: &RefCell<Facts>) -> Result<()> {
        if let Some(((asked, asked_at), rest)) = self.unconfirmed.zip(Rest::of_running_daemons(world).first())
            && let Some(found) = rest.get::<Value>(&format!("flows/{}/operation", asked.flow), "").await?
            && found["kind"] == asked.operation.to_string().as_str()
            && found["started_at_ms"]
                .as_u64()
                .is_some_and(|ms| UNIX_EPOCH + Duration::from_millis(ms + 1) >= asked_at)
        {
            self.watch_move(
                &mut facts.borrow_mut(),
                asked,
                found["id"].as_str().unwrap_or_default().to_owned(),
            );
        }
        Ok(())
    }

    /// After `strait move`, Strait runs the reverse itself.
    async fn look_at_reverses(&mut self, rest: &Rest, facts: &RefCell<Facts>) -> Result<()> {
        for flow in self.awaiting_reverse.clone() {
            let report: Option<Report> = rest.get(&format!("flows/{flow}/reports/latest"), "").await?;
            if report.is_some_and(|report| {
                note_reverse(&mut facts.borrow_mut(), &mut self.noted_reverses, flow, report)
            }) {
                self.awaiting_reverse.remove(&flow);
            }
        }
        Ok(())
    }

    async fn look_at_earlier_move(
        &mut self,
        world: &World,
        facts: &RefCell<Facts>,
    ) -> Result<Option<Failure>> {
        let (running, report) =
            (std::mem::replace(&mut self.running, self.earlier.take()), self.last_report.take());
        let failure = self.look_at_move(world, facts).await;
        (self.earlier, self.last_report) = (std::mem::replace(&mut self.running, running), report);
        failure
    }

    /// Follows the running operation, if there is one.
    pub(super) async fn look_at_move(
        &mut self,
        world: &World,
        facts: &RefCell<Facts>,
    ) -> Result<Option<Failure>> {
        let (Some(running), Some(rest)) = (&self.running, Rest::of_running_daemons(world).into_iter().next())
        else {
            return Ok(None);
        };
        let flow = running.asked.flow;
        let report: Option<Report> = rest.get(&format!("flows/{flow}/reports/{}", running.id), "").await?;
        if let Some(time) = report.as_ref().and_then(|report| report.operation.time_of_switch()) {
            let is_failover = running.asked.operation == Operation::Failover;
            facts.borrow_mut().gateways.note_switch(running.asked.destination(), is_failover, time);
        }
        let report = report.filter(|report| report.operation.has_ended());
        let is_answered = follow_active_side(&rest, facts, running.asked).await?;
        let (Some(report), true) = (report, is_answered) else { return Ok(None) };
        let is_done = report.operation.state == "done";
        // The report of a reverse that Strait has begun automatically may never have been seen as the latest one.
        let has_failed_over = facts.borrow().has(Circumstance::Failover);
        for flow in [flow, flow.reversed()].into_iter().filter(|_| has_failed_over) {
            let reports: Option<Vec<Report>> = rest.get(&format!("flows/{flow}/reports"), "/reports").await?;
            for report in reports.into_iter().flatten() {
                note_reverse(&mut facts.borrow_mut(), &mut self.noted_reverses, flow, report);
            }
        }
        let facts = &mut *facts.borrow_mut();
        facts.notes.extend(report.findings.not_covered.iter().chain(&report.findings.gaps).cloned());
        facts.named.extend(report.findings.unsent.iter().flatten().map(|loss| named(flow, loss)));

        if let Some(last_look) = report.operation.last_look_at_groups() {
            facts.forget_unseen_offsets(last_look);
        }
        if let Some(last_read) = report.operation.last_read_before_switch() {
            facts.excuse_unknown_groups(last_read);
            for failed in report.findings.groups.iter().filter(|moved| moved.state == "failed") {
                facts.note_refused_group(&failed.group, running.asked.destination(), last_read);
            }
        }
        if is_done
            && report.operation.options.unsent.as_deref() == Some("replay")
            && running.asked.only.is_none()
        {
            let was_left_out = |named: &Named| {
                running
                    .ledgers
                    .iter()
                    .any(|entry| entry.log == named.log && entry.first_offset == named.first_offset)
            };
            // A move replays only what its destination has.
            facts.named.retain(|named| {
                named.flow != flow
                    || named.reason.is_some()
                    || named.log.site != running.asked.destination()
                    || was_left_out(named)
            });
        }
        if is_done {
            self.awaiting_reverse.retain(|other| ![flow, flow.reversed()].contains(other));
            let is_followed =
                running.asked.operation == Operation::Failover || is_blocked(&report.findings.gaps);
            self.awaiting_reverse.extend(is_followed.then_some(flow));
        }
        // A move to the cluster with the stray records makes them part of the active log, so the next stay begins without any.
        let has_settled =
            is_done && running.asked.operation != Operation::Reverse && running.asked.only.is_none();
        facts.strayed.retain(|strayed| {
            !has_settled || !flow.has(strayed.target) || strayed.source != running.asked.destination()
        });
        let failure = running.third_cluster.filter(|_| is_done).map(|site| {
            Failure::new(
                Symptom::TwoSidesActive,
                format!("the {} of {flow} is done, while clients work at {site}", running.asked.operation),
            )
        });
        (self.running, self.last_report) = (None, Some(report));
        Ok(failure)
    }
}

/// Takes in what a report names, if it is that of a reverse of the flow that has ended. Returns whether it is the last one, which it is not
/// if it was aborted, or if an open transaction has kept it from counting a topic.
fn note_reverse(
    facts: &mut Facts,
    noted: &mut BTreeSet<String>,
    flow: Pair,
    Report { operation, findings, .. }: Report,
) -> bool {
    let is_reverse =
        operation.kind == Operation::Reverse && operation.flow == flow.to_string() && operation.has_ended();
    let is_last = is_reverse && operation.state == "done" && !is_blocked(&findings.gaps);
    if is_reverse && noted.insert(operation.id) {
        facts.named.extend(findings.unsent.iter().flatten().map(|loss| named(flow, loss)));
        facts.notes.extend(findings.gaps.into_iter().chain(findings.not_covered));
    }
    is_last
}

fn is_blocked(gaps: &[String]) -> bool {
    gaps.iter().any(|gap| gap.starts_with("some partitions are not copied back yet"))
}

fn named(flow: Pair, loss: &Loss) -> Named {
    let log = LogId { site: flow.source, name: loss.topic.clone(), partition: loss.partition };
    // A range that ends before it begins has an end that Strait does not know.
    let last_offset = if loss.last_offset < 0 { i64::MAX } else { loss.last_offset };
    Named { flow, log, first_offset: loss.first_offset, last_offset, reason: loss.reason.clone() }
}

pub(super) async fn read_cluster(world: &World, facts: &RefCell<Facts>, site: Site) -> Result<()> {
    let Some(admin) = world.admin(site) else { return Ok(()) };
    let logs = read_logs(admin, site).await?;
    facts.borrow_mut().set_logs(site, logs);
    if facts.borrow().setup.authorizer != Authorizer::None {
        let acls = admin.describe_topic_acls().await?;
        facts.borrow_mut().acls.insert(site, acls);
    }
    let groups: BTreeSet<Group> = facts.borrow().readers.keys().map(|(group, _)| *group).collect();
    for group in groups {
        for (_, offsets) in admin.committed_offsets(&[group.to_string()]).await? {
            let committed = &mut facts.borrow_mut().committed;
            committed.retain(|(of, log), _| (*of, log.site) != (group, site));
            for (name, partitions) in offsets? {
                let offsets = partitions.into_iter().filter(|(_, committed)| committed.offset >= 0);
                committed.extend(offsets.map(|(partition, one)| {
                    ((group, LogId { site, name: name.clone(), partition }), one.offset)
                }));
            }
        }
    }
    Ok(())
}

async fn ask_daemon(rest: &Rest, facts: &RefCell<Facts>) -> Result<()> {
    for flow in rest.get::<Vec<FlowStatus>>("flows", "/flows").await?.into_iter().flatten() {
        let pair = flow.pair();
        let ledger: Option<Ledger> = rest.get(&format!("flows/{pair}/ledger"), "").await?;
        let partitions: Option<Vec<PartitionStatus>> =
            rest.get(&format!("flows/{pair}/partitions"), "/partitions").await?;
        let active: Option<ActiveSide> =
            if flow.is_failed_over() { rest.get(&format!("flows/{pair}/active"), "").await? } else { None };
        if facts.borrow().has(Circumstance::Edit) {
            follow_settings(rest, facts, pair).await?;
        }
        let facts = &mut *facts.borrow_mut();
        facts.status.partitions.extend(partitions.into_iter().flatten().map(|partition| (pair, partition)));
        if let Some(ledger) = ledger {
            note_ledger(facts, pair, &ledger);
        }
        facts.has_warned_of_split_brain |=
            active.as_ref().is_some_and(|active| active.split_brain_at_ms.is_some());
        facts.status.active.extend(active.map(|active| (pair, active)));
        facts.status.flows.push((rest.daemon, flow));
    }
    Ok(())
}

fn note_ledger(facts: &mut Facts, flow: Pair, Ledger { ledger, differences }: &Ledger) {
    // What is no longer listed has been repaired, or has been merged into a longer range.
    facts.open.retain(|named| named.flow != flow);
    for loss in ledger.iter().chain(differences) {
        let mut named = named(flow, loss);
        if loss.reason.as_deref().is_some_and(has_target_offsets) {
            let mut partitions = facts.status.partitions.iter();
            let Some((_, one)) = partitions.find(|(of, one)| *of == flow && one.topic == loss.topic) else {
                continue;
            };
            (named.log.site, named.log.name) = (flow.target, one.remote_topic.clone());
        }
        facts.note_listed(named, loss.at_ms, loss.is_open);
    }
}

/// Asks which of the operator's edits are in force, since overrides hide the file and can be lost with their cluster.
async fn follow_settings(rest: &Rest, facts: &RefCell<Facts>, pair: Pair) -> Result<()> {
    let Some(settings) = rest.get::<Vec<Value>>(&format!("flows/{pair}/config"), "/values").await? else {
        return Ok(());
    };
    let value = |key: &str| {
        settings
            .iter()
            .find(|setting| setting["key"] == key)
            .map_or(Value::Null, |setting| setting["value"].clone())
    };
    let facts = &mut *facts.borrow_mut();
    let Some(flow) = facts.setup.flows.iter_mut().find(|flow| flow.pair == pair) else { return Ok(()) };
    flow.naming = serde_json::from_value::<Naming>(value("rename"))?;
    flow.delivery = serde_json::from_value::<Delivery>(value("delivery"))?;
    flow.offsets = match value("topic_settings")[0]["offsets"] == "same" {
        true => Offsets::SameByTopic,
        false => serde_json::from_value(value("offsets"))?,
    };
    facts.circumstances.extend(flow.keeps_offsets().then_some(Circumstance::SameOffsets));
    facts.anonymous_flows.extend(flow.is_anonymous().then_some(pair));
    facts.mistyped.retain(|mistyped| {
        *mistyped != pair || value("topics").to_string().contains(crate::history::MISTYPED_PATTERN)
    });
    Ok(())
}

/// Moves the applications that work at one of the flow's clusters. Returns whether Strait has named a side for each of them.
async fn follow_active_side(rest: &Rest, facts: &RefCell<Facts>, asked: Move) -> Result<bool> {
    let flow = asked.flow;
    for &topic in Topic::VARIANTS {
        if !flow.has(facts.borrow().topics[&topic].producers_at) || !carries(&facts.borrow(), flow, topic) {
            continue;
        }
        let name = written_name(&facts.borrow(), flow.source, topic);
        let Some(active) = rest.get::<ActiveSide>(&format!("flows/{flow}/active?topic={name}"), "").await?
        else {
            return Ok(false);
        };
        // The move of another pair has taken them further, and is followed on its own.
        let moved_by = active.moved_by.as_deref().and_then(Pair::parse);
        if moved_by.is_some_and(|other| ![flow, flow.reversed()].contains(&other)) {
            continue;
        }
        let facts = &mut *facts.borrow_mut();
        // A promote that the failover has replaced may have moved only the producers.
        if asked.operation == Operation::Failover
            && active.groups_side != "source"
            && facts.topics[&topic].consumers_at == flow.source
        {
            facts.forget_unsynced_offsets(topic);
        }
        let consumers_at = if active.groups_side == "source" { flow.source } else { flow.target };
        let state = facts.topic(topic);
        state.is_closed = active.cluster.is_none();
        if consumers_at != state.consumers_at {
            state.failed_over_from = (asked.operation == Operation::Failover).then_some(state.consumers_at);
            state.consumers_at = consumers_at;
        }
        if let Some(site) = active.cluster.filter(|site| *site != state.producers_at) {
            // A later failback does not concern a topic that has returned already.
            if site == flow.source {
                state.visited.remove(&flow.target);
            }
            let left = std::mem::replace(&mut state.producers_at, site);
            state.visited.insert(site);
            facts.stay += 1;
            if asked.operation == Operation::Failover {
                facts.forget_unsynced(topic, left);
            }
            if site == flow.target && site != Site::East && facts.setup.flow(flow).is_some() {
                facts.arrived_by.entry(site).or_insert(flow);
            }
        }
    }
    Ok(true)
}

/// Adds fresh readiness and health to the status of the last look.
pub(super) async fn evaluate_readiness(world: &World, facts: &RefCell<Facts>) -> Result<()> {
    for rest in Rest::of_running_daemons(world) {
        let flows = facts.borrow().status.flows.clone();
        let mistyped = facts.borrow().mistyped.clone();
        let is_judged = |flow: &FlowStatus| !flow.is_resting() || mistyped.contains(&flow.pair());
        for (_, flow) in flows.iter().filter(|(daemon, flow)| *daemon == rest.daemon && is_judged(flow)) {
            if let Ok(answer) =
                rest.post(&format!("flows/{}/readiness:evaluate", flow.pair()), Value::Null).await
                && answer.get("checks").is_some()
            {
                let readiness: Readiness = serde_json::from_value(answer)?;
                facts.borrow_mut().status.readiness.push((rest.daemon, flow.pair(), readiness));
            }
        }
        let health: Option<Vec<Protection>> = rest.get("health", "/topic_sets").await?;
        facts.borrow_mut().status.health.extend(health);
        ask_for_active_clusters(&rest, facts).await?;
    }
    Ok(())
}

/// With two clusters, following a move has already asked this.
async fn ask_for_active_clusters(rest: &Rest, facts: &RefCell<Facts>) -> Result<()> {
    let flows = facts.borrow().setup.flows.clone();
    let is_graph = facts.borrow().has(Circumstance::Graph);
    for flow in flows.iter().map(|flow| flow.pair).filter(|flow| is_graph && flow.source == Site::East) {
        for &topic in Topic::VARIANTS {
            let active = rest.get(&format!("flows/{flow}/active?topic={topic}"), "").await?;
            facts.borrow_mut().status.active_topics.extend(active.map(|active| (flow, topic, active)));
        }
    }
    Ok(())
}

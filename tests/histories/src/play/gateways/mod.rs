//! Starts the instances of the gateway and their clients, takes the steps that concern them, and has them judged.

mod clients;
mod consumer_protocol;
mod coordinator;
mod job;

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use anyhow::Result;
use serde_json::Value;
use tokio::task::{JoinHandle, spawn_blocking, spawn_local};
use tokio::time::timeout;

use self::clients::Clients;
use super::applications::Applications;
use super::faults::inject;
use super::operations::{await_operation, run_move};
use super::stage::Stage;
use crate::check::{
    Circumstance, Failure, Outage, ReportedOperation, Symptom, check_gateways, note_explained, split_clients,
    unread, unserved,
};
use crate::history::{
    Disk, Fault, GATEWAY_FLOW, GatewayStep, Gateways, JOB_GROUP, Members, Move, MoveStep, Operation, Process,
    Role, Site, Topic,
};

/// Longer than a transaction's timeout, and a session's after it.
const PATIENCE: Duration = Duration::from_secs(90);
const PROBE_LIMIT: Duration = Duration::from_secs(30);
/// How long a step waits for a transaction or an operation to get somewhere.
const STEP_LIMIT: Duration = Duration::from_secs(20);

/// The applications behind the gateway.
pub(super) struct GatewayUsers {
    instances: usize,
    clients: Rc<Clients>,
    producers: Vec<JoinHandle<Result<()>>>,
    consumers: Vec<JoinHandle<Result<()>>>,
    /// The number of incidents that the story has.
    told: usize,
}

impl GatewayUsers {
    /// Returns when the group is stable, and every producer has written.
    pub(super) async fn start(stage: &mut Stage, setup: Gateways) -> Result<Self> {
        stage.tell("$ strait gateway --config strait.toml");
        stage.facts().gateways.began = Some(SystemTime::now() - stage.now());
        for number in 0..setup.instances {
            stage.world.run(Process::Gateway(number), Disk::Whole).await?;
        }
        let clients = Clients::new(stage, setup.members);
        let members = (0..setup.members).map(|member| match setup.kind_of_members {
            Members::ConsumerProtocol => {
                spawn_local(consumer_protocol::read_as_member(Rc::clone(&clients), member))
            }
            kind => spawn_local(Rc::clone(&clients).read_as_member(member, kind == Members::Static)),
        });
        let mut consumers = Vec::from_iter(members);
        consumers
            .extend(setup.has_consumer_without_group.then(|| spawn_local(Rc::clone(&clients).read_alone())));
        consumers.extend(setup.has_job.then(|| spawn_local(job::run(Rc::clone(&clients)))));
        let is_stable =
            |_: &Stage| clients.generations.iter().all(|one| one.get() > 0 && *one == clients.generations[0]);
        let is_stable = until(stage, PATIENCE, is_stable).await?;
        let mut producers =
            vec![spawn_local(Rc::clone(&clients).write_transactions("app-ledger".to_owned()))];
        for number in 0..setup.idempotent_producers {
            producers.push(spawn_local(Rc::clone(&clients).write(format!("producer-{number}"))));
        }
        let have_written = |stage: &Stage| {
            let facts = stage.facts();
            let sends = facts.gateways.sends.values().filter(|sent| sent.acknowledged.is_some());
            BTreeSet::from_iter(sends.map(|sent| &sent.producer)).len() == producers.len()
                && (!setup.has_job || facts.gateways.read.get(JOB_GROUP).is_some_and(|read| !read.is_empty()))
        };
        let have_begun = is_stable && until(stage, PATIENCE, have_written).await?;
        stage.facts().gateways.incidents.retain(|(_, incident)| !incident.contains("rebalanced"));
        let mut users = Self { instances: setup.instances, clients, producers, consumers, told: 0 };
        users.catch_up(stage)?;
        stage.fail((!have_begun).then(|| not_serving("the clients cannot begin their work")))?;
        Ok(users)
    }

    /// Brings the facts and the story up to date with the clients.
    pub(super) fn catch_up(&mut self, stage: &mut Stage) -> Result<()> {
        let mut incidents = stage.facts().gateways.incidents[self.told..].to_vec();
        self.told += incidents.len();
        incidents.dedup_by(|(_, one), (_, other)| one == other);
        for (at, incident) in incidents {
            stage.tell_result(format_args!("At {:.1} s, {incident}", at.as_secs_f64()));
        }
        self.clients.note_arrivals()?;
        note_explained(&mut stage.facts());
        Ok(())
    }

    pub(super) fn hurry(&self) {
        self.clients.hurry();
    }

    pub(super) async fn take(
        &self,
        stage: &mut Stage,
        applications: &mut Applications,
        step: GatewayStep,
    ) -> Result<()> {
        let active = stage.facts().active_site();
        let away = if active == GATEWAY_FLOW.source { GATEWAY_FLOW } else { GATEWAY_FLOW.reversed() };
        let site_of = |role| if role == Role::Active { away.source } else { away.target };
        let planned = match active == GATEWAY_FLOW.source {
            true => Move { names_cluster: true, ..Move::plain(Operation::Promote, GATEWAY_FLOW) },
            false => Move { names_cluster: true, ..Move::plain(Operation::Failback, GATEWAY_FLOW) },
        };
        match step {
            GatewayStep::Move { accepts_loss, force, waits } => {
                // A stray write shifts offsets, and the gateway refuses reads of such topics after a forced switch.
                let force = force && !stage.facts().has(Circumstance::StrayWrite);
                let (operation, flow) = if accepts_loss {
                    (Operation::Failover, away)
                } else {
                    (planned.operation, planned.flow)
                };
                let asked = Move { operation, flow, force, waits, ..planned };
                stage.tell_result(asked);
                return run_move(stage, applications, asked).await;
            }
            GatewayStep::MoveTopic(topic) => return move_topic(stage, applications, planned, topic).await,
            GatewayStep::AwaitStep(step) => return await_step(stage, step).await,
            GatewayStep::AwaitOperation => return await_operation(stage).await,
            GatewayStep::Abort => {
                let flow = stage.observer.running_move().map_or(GATEWAY_FLOW, |running| running.flow);
                drop(stage.post(&format!("flows/{flow}/operation/abort"), Value::Null).await);
            }
            GatewayStep::OpenTransaction { seconds } => {
                self.clients.open_time.set(Some(Duration::from_secs(seconds)));
                until(stage, STEP_LIMIT, |_| self.clients.open_time.get().is_none()).await?;
                self.clients.open_time.set(None);
            }
            GatewayStep::StopCluster(role, signal) => {
                inject(stage, &Fault::Stop(Process::Broker(site_of(role)), signal)).await?
            }
            GatewayStep::StartClusters => {
                for site in [away.source, away.target] {
                    inject(stage, &Fault::Start(Process::Broker(site), Disk::Whole)).await?;
                }
            }
            GatewayStep::CutDaemons(role) => stage.world.lines.cut(site_of(role), None),
            GatewayStep::MendDaemons => {
                [away.source, away.target].into_iter().for_each(|site| stage.world.lines.mend(site))
            }
            GatewayStep::CutGateway { gateway, from } => {
                stage.world.lines.cut_gateway(gateway, from.map(site_of))
            }
            GatewayStep::MendGateway(gateway) => stage.world.lines.mend_gateway(gateway),
        }
        stage.facts().disturb();
        Ok(())
    }

    /// After all faults have ended, every client must get on with its work, and every instance must serve new ones.
    pub(super) async fn finish(mut self, stage: &mut Stage) -> Result<()> {
        let since = stage.now();
        self.clients.hurry();
        until(stage, PATIENCE, |stage| unserved(&stage.facts(), since, &[]).is_none()).await?;
        self.clients.may_write.set(false);
        self.clients.hurry();
        let have_finished =
            |_: &Stage| self.producers.iter().all(JoinHandle::is_finished) && self.clients.pending.get() == 0;
        let have_finished = until(stage, PATIENCE, have_finished).await?;
        let probes = self.probe_instances(stage).await?;
        self.catch_up(stage)?;
        stage.look().await?;
        let failure = unserved(&stage.facts(), since, &probes);
        stage.fail(failure.or((!have_finished).then(|| not_serving("a producer cannot finish its work"))))?;
        until(stage, PATIENCE, |stage| unread(&stage.facts()).is_none()).await?;
        self.catch_up(stage)?;
        stage.look().await?;
        let failures = check_gateways(&stage.facts());
        stage.fail(failures)?;
        self.clients.may_read.set(false);
        for client in self.producers.into_iter().chain(self.consumers) {
            if let Err(error) = client.await? {
                stage.tell_result(format_args!("A client ended with an error: {error:#}"));
            }
        }
        Ok(())
    }

    /// Returns the record that was written and read through each instance.
    async fn probe_instances(&self, stage: &mut Stage) -> Result<Vec<(usize, usize)>> {
        let mut probes = Vec::new();
        for gateway in 0..self.instances {
            stage.world.balancer.use_only(Some(gateway));
            let name = format!("a new client of gateway-{gateway}");
            match timeout(PROBE_LIMIT, self.clients.probe(&name))
                .await
                .unwrap_or_else(|late| Err(late.into()))
            {
                Ok(record) => probes.push((gateway, record)),
                Err(error) => {
                    stage.fail([not_serving(format!("{name} cannot write and read: {error:#}"))])?
                }
            }
            let named = named_clusters(stage.world.addresses.gateway_http(gateway)).await?;
            stage.facts().gateways.named_clusters.insert(gateway, named);
        }
        stage.world.balancer.use_only(None);
        Ok(probes)
    }
}

fn not_serving(detail: impl Into<String>) -> Failure {
    Failure::new(Symptom::GatewayNotServing, detail)
}

/// Returns whether the condition came true within the `limit`.
async fn until(stage: &mut Stage, limit: Duration, holds: impl Fn(&Stage) -> bool) -> Result<bool> {
    let began = stage.now();
    while !holds(stage) {
        let waited = stage.now() - began;
        if waited > limit {
            return Ok(false);
        }
        stage.pause(Duration::from_millis(50) + waited / 8).await?;
    }
    Ok(true)
}

/// The clusters that the metrics of an instance show as active.
async fn named_clusters(address: String) -> Result<Vec<Site>> {
    let read = move || -> Result<String> {
        let agent = ureq::Agent::config_builder().proxy(None).timeout_recv_response(Some(PROBE_LIMIT));
        Ok(agent
            .build()
            .new_agent()
            .get(format!("http://{address}/metrics"))
            .call()?
            .body_mut()
            .read_to_string()?)
    };
    let metrics = spawn_blocking(read).await??;
    let is_named = |site: &Site| {
        let mut samples =
            metrics.lines().filter_map(|line| line.strip_prefix("strait_gateway_active{")?.rsplit_once(' '));
        samples.any(|(labels, value)| {
            labels.contains(&format!("cluster=\"{site}\"")) && value.parse() == Ok(1.0)
        })
    };
    Ok([GATEWAY_FLOW.source, GATEWAY_FLOW.target].into_iter().filter(is_named).collect())
}

async fn move_topic(
    stage: &mut Stage,
    applications: &mut Applications,
    whole: Move,
    topic: Topic,
) -> Result<()> {
    // Only running instances can say which topics their clients use.
    if stage.facts().gateways.is_in_trouble() || stage.observer.running_move().is_some() {
        stage.tell_result("(not possible now)");
        return Ok(());
    }
    let asked = Move { only: Some(topic), ..whole };
    stage.tell_result(asked);
    run_move(stage, applications, asked).await?;
    let failure = split_clients(&stage.facts());
    stage.fail(failure)
}

/// Waits until the running operation has begun this step, or has ended.
async fn await_step(stage: &mut Stage, step: MoveStep) -> Result<()> {
    let began = stage.now();
    while let (Some((flow, id)), Some(rest)) = (stage.observer.running_id(), stage.rest())
        && stage.now() < began + STEP_LIMIT
    {
        // A report exists only when the operation has ended.
        let found: Option<ReportedOperation> = rest.get(&format!("flows/{flow}/operation"), "").await?;
        if found.is_some_and(|one| one.id == id && (one.has_reached(step) || one.has_ended())) {
            break;
        }
        stage.pause(Duration::from_millis(2) + (stage.now() - began) / 32).await?;
    }
    Ok(())
}

/// Notes the faults that last now. Those of the daemons and the standby concern clients only while an operation runs.
pub(super) fn note_outages(stage: &Stage) {
    if stage.facts().gateways.began.is_none() {
        return;
    }
    let (stopped, running, mut facts) = (stage.world.stopped(), stage.observer.running_move(), stage.facts());
    let cuts =
        stage.world.lines.cut_gateways().into_iter().map(|(gateway, site)| Outage::Cut { gateway, site });
    let mut outages = BTreeSet::from_iter(cuts);
    let is_on_path = |process: &Process| {
        matches!(process, Process::Gateway(_)) || *process == Process::Broker(facts.active_site())
    };
    let has_fault = !stopped.is_empty() || stage.world.lines.are_disturbed();
    let is_trouble = !outages.is_empty()
        || stopped.iter().any(is_on_path)
        || running.is_some_and(|running| has_fault || running.operation == Operation::Failover)
        || facts.gateways.is_in_trouble() && (has_fault || running.is_some());
    outages.extend(is_trouble.then_some(Outage::Trouble));
    outages.extend(stopped.into_iter().map(Outage::Down));
    outages.extend(stage.world.silent_gateways().iter().copied().map(Outage::Silent));
    facts.gateways.note_outages(outages, stage.now());
}

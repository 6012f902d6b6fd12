//! One run: faults for a while, then none, after which all replicas must be in sync and equal and every write answered.

use std::collections::BTreeMap;

use strait_broker_core::replica::ReplicaLog;
use strait_broker_log::LogConfig;
use strait_broker_log::store::faulty::Random;
use strait_wire::error_code::ErrorCode;

use crate::replicas::broker::Broker;
use crate::replicas::bug::Bug;
use crate::replicas::controller::{Controller, Election};
use crate::replicas::hosted::{Hosted, Shared};
use crate::replicas::invariants::{Checked, Failure, History, check_log, ensure};
use crate::replicas::network::{Body, CONTROLLER, Message, Network};

const TICK_MS: i64 = 10;
const SESSION_MS: i64 = 100;
const FAULTS_MS: i64 = 4_000;
const RECOVERY_MS: i64 = 5_000;

pub(crate) struct Summary {
    pub(crate) acknowledged: usize,
    pub(crate) leader_epochs: i32,
}

#[derive(Clone, Copy, Debug)]
enum Event {
    Kill,
    PowerLoss,
    /// During one of the next flushes.
    LatePowerLoss,
    Shutdown,
    Pause,
    CutOff,
    StaleMetadata,
    Fence,
    MoveLeader,
    Reassign,
    UncleanElection,
    DeleteRecords,
    Housekeeping,
    Checkpoint,
}

const EVENTS: [Event; 16] = [
    Event::Kill,
    Event::PowerLoss,
    Event::LatePowerLoss,
    Event::Shutdown,
    Event::Pause,
    Event::CutOff,
    Event::StaleMetadata,
    Event::Fence,
    Event::MoveLeader,
    Event::MoveLeader,
    Event::Reassign,
    Event::UncleanElection,
    Event::DeleteRecords,
    Event::Housekeeping,
    Event::Checkpoint,
    Event::Checkpoint,
];

struct World {
    controller: Controller,
    brokers: Vec<Broker>,
    shared: Shared,
    /// The newest AlterPartition request of each broker. As in Kafka, safety rests on the controller not handling an
    /// attempt after it has refused a later one.
    handled: BTreeMap<i32, u64>,
    is_shown: bool,
}

pub(crate) fn run(seed: u64, bug: Option<Bug>, is_shown: bool) -> Checked<Summary> {
    let mut world = World::new(seed, bug, is_shown)?;
    let ticks_per_event = 3 + world.shared.network.random.below(12);
    while world.shared.network.now_ms < FAULTS_MS {
        if world.shared.network.fails(ticks_per_event) {
            world.disturb()?;
        }
        world.tick()?;
    }
    world.recover()?;
    let leader_epochs = world.controller.assignment().leader_epoch;
    Ok(Summary { acknowledged: world.shared.history.acknowledged, leader_epochs })
}

impl World {
    fn new(seed: u64, bug: Option<Bug>, is_shown: bool) -> Checked<Self> {
        let mut random = Random(seed);
        let count = 3 + random.below(3) as i32;
        let replicas = (0..3 + random.below(count as u64 - 2) as i32).collect();
        let mut controller = Controller::new(count, replicas, if random.one_in(4) { 1 } else { 2 });
        let mut config = LogConfig {
            segment_bytes: 500 + random.below(3_000) as u32,
            index_interval_bytes: 200,
            flush_messages: if random.one_in(5) { 1 } else { i64::MAX },
            retention_ms: -1,
            file_delete_delay_ms: 0,
            ..LogConfig::default()
        };
        // Nothing is cleaned, but a recovery then takes gaps for the cleaner's.
        config.cleanup_policy.compact = random.one_in(4);
        let mut brokers: Vec<_> =
            (0..count).map(|id| Broker::new(id, random.below(u64::MAX), config.clone())).collect();
        let mut shared =
            Shared { network: Network::new(random), history: History::default(), bug, is_producing: true };
        brokers.iter_mut().try_for_each(|broker| broker.start(&mut controller, &mut shared))?;
        Ok(Self { controller, brokers, shared, handled: BTreeMap::new(), is_shown })
    }

    /// One step of a broker, and the invariants after it.
    fn step(
        &mut self,
        id: i32,
        step: impl FnOnce(&mut Broker, &mut Controller, &mut Shared) -> Checked,
    ) -> Checked {
        let broker = &mut self.brokers[id as usize];
        match step(broker, &mut self.controller, &mut self.shared) {
            Err(Failure::Log(_)) if broker.has_lost_power() => broker.kill(),
            outcome => outcome.map_err(|failure| Failure::Violation(format!("broker {id}: {failure}")))?,
        }
        self.check()
    }

    fn check(&mut self) -> Checked {
        for hosted in self.brokers.iter().filter_map(|broker| broker.hosted.as_ref()) {
            self.shared.history.check_replica(&self.controller, &hosted.replica, &hosted.log)?;
        }
        Ok(())
    }

    fn tick(&mut self) -> Checked {
        self.shared.network.now_ms += TICK_MS;
        let now_ms = self.shared.network.now_ms;
        while let Some(message) = self.shared.network.arrived() {
            self.deliver(message)?;
        }
        for id in 0..self.brokers.len() as i32 {
            let Broker { heartbeat_ms, paused_until_ms, .. } = self.brokers[id as usize];
            if heartbeat_ms + SESSION_MS < now_ms {
                self.controller.fence(id);
            }
            if paused_until_ms <= now_ms {
                self.step(id, |broker, controller, shared| {
                    heartbeat(id, broker, controller, shared)?;
                    broker.hosted.as_mut().map_or(Ok(()), |hosted| hosted.tick(shared))
                })?;
            }
        }
        if self.is_shown {
            self.show();
        }
        Ok(())
    }

    fn show(&self) {
        let Controller { partition, unclean_epochs, .. } = &self.controller;
        let logs = self.brokers.iter().map(|broker| {
            match broker.hosted.as_ref().map(|hosted| hosted.log.offsets()) {
                Some(log) => format!("{}..{}..{}", log.start, log.high_watermark, log.end),
                None => "-".to_owned(),
            }
        });
        let (now_ms, logs) = (self.shared.network.now_ms, logs.collect::<Vec<_>>().join(" "));
        println!(
            "{now_ms}: {logs} {:?} ELR {:?} unclean {unclean_epochs:?}",
            partition.assignment, partition.elr
        );
    }

    fn deliver(&mut self, message: Message) -> Checked {
        if message.to == CONTROLLER {
            return self.alter_partition(&message);
        }
        self.step(message.to, |broker, _, shared| match &mut broker.hosted {
            _ if broker.paused_until_ms > shared.network.now_ms => {
                shared.network.deliver_at(broker.paused_until_ms, message);
                Ok(())
            }
            Some(hosted) if broker.cut_off_until_ms <= shared.network.now_ms => {
                hosted.receive(&message, shared)
            }
            _ => Ok(()),
        })
    }

    fn alter_partition(&mut self, message: &Message) -> Checked {
        let Body::AlterPartition { broker_epoch, proposal, fetched_in } = &message.body else {
            return Ok(());
        };
        let newest = self.handled.entry(message.from).or_default();
        if message.number <= *newest {
            return Ok(());
        }
        *newest = message.number;
        let before = self.controller.assignment().isr.clone();
        let answer = match self.shared.network.fails(10) {
            // A controller that is no longer the active one.
            true => Err(ErrorCode::NOT_CONTROLLER),
            false => self.controller.alter_partition((message.from, *broker_epoch), proposal),
        };
        for id in self.controller.assignment().isr.iter().filter(|id| !before.contains(id)) {
            let is_current = fetched_in.get(id) == Some(&self.controller.brokers[id].epoch);
            ensure!(is_current, "broker {id} entered the ISR by a fetch from before its restart");
        }
        self.shared.network.respond(message, Body::Altered(answer));
        self.check()
    }

    /// Lets something happen to a broker, more often to the leader.
    fn disturb(&mut self) -> Checked {
        let (random, leader) = (&mut self.shared.network.random, self.controller.assignment().leader);
        let event = EVENTS[random.below(EVENTS.len() as u64) as usize];
        let id = if leader >= 0 && random.one_in(4) {
            leader
        } else {
            random.below(self.brokers.len() as u64) as i32
        };
        if self.is_shown {
            println!("{event:?} at broker {id}");
        }
        self.step(id, |broker, controller, shared| event.happen(id, broker, controller, &mut shared.network))
    }

    fn recover(&mut self) -> Checked {
        self.shared.network.is_faulty = false;
        self.brokers.iter().for_each(|broker| broker.disk.lose_power_at_sync(u64::MAX));
        let acknowledged = self.shared.history.acknowledged;
        while self.shared.is_producing || !self.is_settled() {
            ensure!(
                self.shared.network.now_ms < FAULTS_MS + RECOVERY_MS,
                "no recovery: {:?}",
                self.controller
            );
            let elr = &self.controller.partition.elr;
            if !elr.is_empty() && elr.iter().all(|id| self.controller.is_eligible_without_replica(*id)) {
                self.controller.elect(Election::Unclean);
            }
            self.shared.is_producing = self.shared.history.acknowledged == acknowledged;
            self.tick()?;
        }
        for hosted in self.brokers.iter_mut().filter_map(|broker| broker.hosted.as_mut()) {
            hosted.log.read_headers()?;
            check_log(&hosted.log)?;
            self.shared.history.consume(&self.controller, &hosted.log, 0)?;
        }
        Ok(())
    }

    fn is_settled(&self) -> bool {
        let assignment = self.controller.assignment();
        let hosted = || self.brokers.iter().filter_map(|broker| broker.hosted.as_ref());
        let end = hosted().map(|hosted| hosted.log.files.end_offset()).max();
        let is_done =
            |hosted: &Hosted| hosted.waiting.is_empty() && Some(hosted.log.files.high_watermark()) == end;
        self.controller.brokers.values().all(|status| !status.is_fenced && !status.is_shutting_down)
            && !self.controller.is_reassigning()
            && [assignment.isr.len(), hosted().count()] == [assignment.replicas.len(); 2]
            && hosted().all(is_done)
    }
}

/// What a broker and the controller tell each other.
fn heartbeat(id: i32, broker: &mut Broker, controller: &mut Controller, shared: &mut Shared) -> Checked {
    let (status, now_ms) = (controller.brokers[&id], shared.network.now_ms);
    if broker.cut_off_until_ms > now_ms {
        return Ok(());
    }
    if !broker.is_running() {
        let may_start = status.is_fenced && shared.network.random.one_in(5);
        return if may_start { broker.start(controller, shared) } else { Ok(()) };
    }
    broker.heartbeat_ms = now_ms;
    if !status.is_shutting_down {
        controller.unfence(id);
    } else if shared.network.random.one_in(3) {
        controller.fence(id);
        return broker.close(status.epoch, shared);
    }
    let is_read = broker.stale_until_ms <= now_ms && shared.network.random.one_in(2);
    if is_read { broker.apply(controller, shared) } else { Ok(()) }
}

impl Event {
    fn happen(
        self,
        id: i32,
        broker: &mut Broker,
        controller: &mut Controller,
        network: &mut Network,
    ) -> Checked {
        match self {
            Self::Kill => broker.kill(),
            Self::PowerLoss => {
                broker.disk.lose_power();
                broker.kill();
            }
            Self::LatePowerLoss => broker.disk.lose_power_at_sync(network.random.below(8)),
            Self::Shutdown => controller.begin_shutdown(id),
            Self::Pause => broker.paused_until_ms = network.within(400),
            Self::CutOff => broker.cut_off_until_ms = network.within(400),
            Self::StaleMetadata => broker.stale_until_ms = network.within(600),
            Self::Fence => controller.fence(id),
            Self::MoveLeader | Self::Reassign if controller.is_reassigning() => {}
            Self::Reassign if controller.is_eligible_without_replica(id) => {}
            Self::MoveLeader | Self::Reassign => {
                let mut replicas = controller.assignment().replicas.clone();
                replicas.rotate_left(1);
                if matches!(self, Self::Reassign) && !replicas.contains(&id) {
                    let replaced = network.random.below(replicas.len() as u64) as usize;
                    replicas[replaced] = id;
                }
                controller.reassign(&replicas);
                controller.elect(Election::Preferred);
            }
            Self::UncleanElection => controller.elect(Election::Unclean),
            Self::DeleteRecords => {
                if let Some(leader) =
                    broker.hosted.as_mut().filter(|hosted| hosted.replica.led_epoch().is_some())
                {
                    let offset = network.random.below(leader.log.files.high_watermark() as u64 + 1);
                    leader.log.set_start(offset as i64)?;
                    broker.checkpoint()?;
                }
            }
            Self::Housekeeping => broker.keep_house()?,
            Self::Checkpoint => broker.checkpoint()?,
        }
        Ok(())
    }
}

//! Draws a history from a seed.
//!
//! Each seed switches on a random subset of the kinds of step, so that rare kinds meet each other. The drawer guesses where
//! clients are and what is down, and mostly draws moves that fit this guess; the rest come at the wrong moment.

use std::collections::BTreeSet;

use fastrand::Rng;
use strum::VariantArray;

use super::Site::{East, North, South, West};
use super::*;
use crate::errors::ERRORS;

/// The flows between 2 to 4 clusters, with the weight of each shape.
const SHAPES: &[(u32, &[(Site, Site)])] = &[
    (60, &[(East, West)]),
    (14, &[(East, West), (West, East)]),
    (9, &[(East, West), (East, North)]),
    (8, &[(East, West), (West, North)]),
    (2, &[(East, West), (West, North), (North, East)]),
    (2, &[(East, West), (West, East), (East, North), (North, East)]),
    (2, &[(East, West), (East, North), (West, North)]),
    (1, &[(East, West), (East, North), (West, South), (North, South)]),
    (2, &[(East, West), (West, North), (East, South)]),
];

/// These seeds have workers at east and at west.
const SITE_SEEDS: std::ops::Range<u64> = 8_000_000..9_000_000;
/// These seeds repeat those from 0 on, after another replicator has begun the copy.
const TAKE_OVER_SEEDS: std::ops::Range<u64> = 9_000_000..10_000_000;

/// Adds one or more steps.
type Kind = fn(&mut Drawer);

/// For each kind of step: the percentage of seeds that switch it on, and its weight in them.
const KINDS: &[(u32, u32, Kind)] = &[
    (100, 22, Drawer::write),
    (100, 12, Drawer::wait),
    (65, 12, Drawer::read),
    (65, 16, Drawer::next_move),
    (45, 5, Drawer::disaster),
    (15, 4, Drawer::any_move),
    (35, 5, Drawer::stop_daemon),
    (35, 5, Drawer::restart_broker),
    (25, 4, Drawer::disturb_line),
    (25, 6, Drawer::refuse),
    (20, 5, Drawer::expire),
    (20, 5, Drawer::pass_days),
    (25, 4, Drawer::control_flow),
    (25, 5, Drawer::control_topic),
    (18, 4, Drawer::edit),
    (15, 3, Drawer::follow_advice),
    (25, 5, Drawer::change_topic),
    (60, 5, Drawer::change_acl),
    (15, 5, Drawer::write_elsewhere),
    (20, 5, Drawer::delete_records),
    (15, 3, Drawer::delete_group),
    (15, 5, Drawer::write_at_standby),
    (10, 4, Drawer::configure_standby),
    (12, 4, Drawer::roll_back),
    (18, 4, Drawer::delay_request),
];

/// The drawer's guess at the last move.
#[derive(Clone, Copy)]
enum Clients {
    AtSource,
    FailedOver(Pair),
    CopiedBack(Pair),
}

struct Drawer {
    random: Rng,
    setup: Setup,
    /// The topics, kinds of record and kinds of damage that this seed uses.
    topics: Vec<Topic>,
    records: Vec<Records>,
    disks: Vec<Disk>,
    moves_some_topics: bool,
    active: Site,
    clients: Clients,
    stopped: BTreeSet<Process>,
    /// The steps that end a fault, each of which comes at a random later time.
    repairs: Vec<Step>,
    steps: Vec<Step>,
}

impl History {
    fn with_take_over(mut self) -> Self {
        let flow = &mut self.setup.flows[0];
        flow.takes_over = !flow.keeps_offsets() && !flow.has_filter && !flow.starts_at_latest;
        let write =
            Write { topic: Topic::Orders, count: 20, records: Records::Plain, over_seconds: 0, at: None };
        Self { prelude: vec![Step::Application(Action::Write(write))], ..self }
    }

    pub(crate) fn draw(seed: u64) -> Self {
        if seed >= gateways::FIRST_SEED {
            return gateways::draw(seed);
        }
        if TAKE_OVER_SEEDS.contains(&seed) {
            return Self { seed, ..Self::draw(seed - TAKE_OVER_SEEDS.start).with_take_over() };
        }
        let mut drawer = Drawer::new(Rng::with_seed(seed));
        if SITE_SEEDS.contains(&seed) {
            let worker_sites = drawer
                .pick(&[&[East, West][..], &[West, East], &[East, West, West], &[East, West, East]])
                .to_vec();
            drawer.setup =
                Setup { daemons: worker_sites.len(), are_workers: true, worker_sites, ..drawer.setup };
        } else if seed >= runbooks::FIRST_SEED {
            return runbooks::draw(seed, drawer.random, drawer.setup);
        }
        drawer.setup.has_hook = drawer.chance(15);
        drawer.setup.flows[0].needs_approval = drawer.chance(12);
        drawer.setup.has_three_brokers = drawer.chance(25);
        // Applications may share a topic that keeps its name and has offsets of its own, so Strait leaves that one open.
        drawer.setup.has_writer_at_standby = drawer.setup.has_prefixed_acl
            && matches!(drawer.setup.flows[..], [flow] if flow.naming != Naming::Identity);
        drawer.setup.expires_producers_soon = drawer.chance(50);
        let weigh = |&(percent, weight, kind): &(u32, u32, Kind)| {
            // Some kinds dominate a seed, so that they also follow each other.
            drawer.chance(percent).then(|| (weight * drawer.pick(&[1, 1, 3]), kind))
        };
        let mut kinds: Vec<(u32, Kind)> = KINDS.iter().filter_map(weigh).collect();
        if drawer.setup.flows.iter().any(|flow| flow.follows_deletions) {
            kinds.push((8, Drawer::expire));
        }
        kinds.extend(drawer.setup.has_three_brokers.then_some((14, Drawer::elect as Kind)));
        let prelude = drawer.prelude();
        let length = drawer.random.usize(5..=30).max(drawer.random.usize(5..=30));
        drawer.steps.push(Step::Wait { seconds: 3 });
        while drawer.steps.len() < length {
            if !drawer.repairs.is_empty() && drawer.chance(30) {
                drawer.repair();
            } else {
                weighted(&mut drawer.random, &kinds)(&mut drawer);
            }
        }
        drawer.steps.truncate(30);
        Self { seed, setup: drawer.setup, prelude, steps: drawer.steps }
    }
}

pub(super) fn weighted<T: Copy>(random: &mut Rng, choices: &[(u32, T)]) -> T {
    let mut point = random.u32(..choices.iter().map(|(weight, _)| weight).sum::<u32>());
    for &(weight, choice) in choices {
        match point.checked_sub(weight) {
            Some(rest) => point = rest,
            None => return choice,
        }
    }
    unreachable!("the point is below the sum of the weights")
}

/// A subset that is not empty.
fn some_of<T: Copy>(random: &mut Rng, choices: &[T]) -> Vec<T> {
    let mut chosen: Vec<T> = choices.iter().copied().filter(|_| random.bool()).collect();
    chosen.push(pick(random, choices));
    chosen
}

fn draw_setup(random: &mut Rng) -> Setup {
    let pairs = weighted(random, SHAPES);
    // A regular expression adds nothing by which a cycle of flows could be recognized.
    let regex = if pairs.len() == 1 { 1 } else { 0 };
    let naming = weighted(
        random,
        &[(9, Naming::Default), (9, Naming::Identity), (1, Naming::Template), (regex, Naming::Regex)],
    );
    // Only one cluster can choose the offsets of a topic.
    let has_one_writer = pairs
        .iter()
        .all(|(_, target)| *target != East && pairs.iter().filter(|(_, other)| other == target).count() == 1);
    let same = u32::from(has_one_writer);
    let offsets = weighted(
        random,
        &[(7, Offsets::Translated), (2 * same, Offsets::Same), (same, Offsets::SameByTopic)],
    );
    let follows_deletions = random.u8(..6) == 0;
    let mut flow = |&(source, target): &(Site, Site)| {
        let other = u32::from(offsets == Offsets::Translated);
        let deliveries =
            [(8, Delivery::ExactlyOnce), (other, Delivery::Transactions), (2 * other, Delivery::AtLeastOnce)];
        let (delivery, has_filter) = (weighted(random, &deliveries), random.u8(..10) == 0);
        Flow {
            pair: Pair { source, target },
            naming,
            offsets,
            delivery,
            has_filter,
            translates_schema_ids: false,
            starts_at_latest: random.u8(..25) == 0,
            follows_deletions: follows_deletions && delivery != Delivery::AtLeastOnce,
            takes_over: false,
            needs_approval: false,
            is_standby: pairs.len() == 1 && (naming, offsets) == (Naming::Identity, Offsets::Same),
        }
    };
    let flows = pairs.iter().map(&mut flow).collect();
    let authorizer = weighted(
        random,
        &[(30, Authorizer::None), (19, Authorizer::Standard), (1, Authorizer::OpenByDefault)],
    );
    let missing = (pick(random, &[East, West]), pick(random, &[Calls::Acls, Calls::Transactions]));
    Setup {
        certificates: None,
        registries: [].into(),
        catch_up: CatchUp::Never,
        flows,
        daemons: weighted(random, &[(15, 1), (4, 2), (1, 3)]),
        are_workers: random.u8(..3) == 0,
        worker_sites: Vec::new(),
        gateways: None,
        authorizer,
        has_acl_for_all: random.u8(..5) == 0,
        has_prefixed_acl: authorizer == Authorizer::Standard && random.clone().u8(..).is_multiple_of(3),
        has_writer_at_standby: false,
        missing_calls: (random.u8(..20) == 0 && authorizer == Authorizer::None).then_some(missing),
        allows_flush: random.clone().u8(..10) > 0,
        has_hook: false,
        retirement: None,
        has_three_brokers: false,
        has_second_broker: false,
        expires_producers_soon: false,
    }
}

impl Drawer {
    fn new(mut random: Rng) -> Self {
        use Records::*;
        let topics = some_of(&mut random, Topic::VARIANTS);
        let without = Disk::Without(pick(&mut random, &topics));
        let damage =
            some_of(&mut random, &[Disk::Shorter, Disk::Snapshot, without, Disk::Empty, Disk::Rebuilt]);
        let rare = weighted(&mut random, &[(7, Plain), (1, Oversized)]);
        Self {
            setup: draw_setup(&mut random),
            records: [vec![Plain, Plain, rare], some_of(&mut random, &[Plain, Old, Committed, Aborted])]
                .concat(),
            disks: if random.bool() { vec![Disk::Whole] } else { [vec![Disk::Whole], damage].concat() },
            moves_some_topics: random.u8(..5) == 0,
            topics,
            random,
            active: East,
            clients: Clients::AtSource,
            stopped: BTreeSet::new(),
            repairs: Vec::new(),
            steps: Vec::new(),
        }
    }

    fn prelude(&mut self) -> Vec<Step> {
        let kinds: &[(u32, Kind)] = &[
            (12, Self::write),
            (3, Self::wait),
            (2, Self::read),
            (3, Self::expire),
            (1, Self::change_topic),
            (1, Self::delete_records),
        ];
        for _ in 0..weighted(&mut self.random, &[(2, 0), (2, 2), (1, 6)]) {
            weighted(&mut self.random, kinds)(self);
        }
        if self.chance(12) {
            self.copy_with_another_tool();
        }
        std::mem::take(&mut self.steps)
    }

    fn chance(&mut self, percent: u32) -> bool {
        self.random.u32(..100) < percent
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        pick(&mut self.random, choices)
    }

    fn topic(&mut self) -> Topic {
        pick(&mut self.random, &self.topics)
    }

    fn site(&mut self) -> Site {
        self.pick(&Vec::from_iter(self.setup.sites()))
    }

    fn configured_flow(&mut self) -> Pair {
        pick(&mut self.random, &self.setup.flows).pair
    }

    /// Mostly a flow that is copying.
    fn flow(&mut self) -> Pair {
        let clients = self.clients;
        match clients {
            Clients::CopiedBack(flow) if self.chance(70) => flow.reversed(),
            _ => self.configured_flow(),
        }
    }

    fn command(&mut self, command: Command) {
        self.steps.push(Step::Operator(command));
    }

    fn action(&mut self, action: Action) {
        self.steps.push(Step::Application(action));
    }

    fn fault(&mut self, fault: Fault) {
        self.steps.push(Step::Fault(fault));
    }

    fn repair(&mut self) {
        let step = self.repairs.swap_remove(self.random.usize(..self.repairs.len()));
        if let Step::Fault(Fault::Start(process, _)) = step {
            self.stopped.remove(&process);
        }
        self.steps.push(step);
    }

    fn wait(&mut self) {
        let seconds = weighted(&mut self.random, &[(4, 2), (4, 7), (4, 25), (1, 70)]);
        self.steps.push(Step::Wait { seconds });
    }

    fn draw_write(&mut self) -> Write {
        let count = weighted(&mut self.random, &[(4, 1), (10, 6), (5, 20), (2, 2_500)]);
        let over_seconds = weighted(&mut self.random, &[(16, 0), (3, 4), (1, 15)]);
        let is_active_active = self.setup.is_two_way(Pair { source: East, target: West })
            && matches!(self.clients, Clients::AtSource);
        let at = (is_active_active && self.chance(35)).then_some(West);
        Write { topic: self.topic(), count, records: pick(&mut self.random, &self.records), over_seconds, at }
    }

    fn write(&mut self) {
        let write = self.draw_write();
        self.action(Action::Write(write));
    }

    fn write_elsewhere(&mut self) {
        let write = Write { at: Some(self.site()), ..self.draw_write() };
        self.action(Action::Write(write));
    }

    fn read(&mut self) {
        let (group, topic) = (self.pick(Group::VARIANTS), self.topic());
        let (count, stays_seconds) = (self.pick(&[2, 5, 10_000]), self.pick(&[0, 0, 0, 8]));
        self.action(Action::Read { group, topic, count, stays_seconds });
    }

    fn change_topic(&mut self) {
        let topic = self.topic();
        let config =
            self.pick(&[TopicConfig::TimestampLimit, TopicConfig::IndexInterval, TopicConfig::LongRetention]);
        let action = match self.random.u8(..3) {
            0 => Action::AddPartition(topic),
            1 => Action::DeleteTopic(topic),
            _ => Action::Configure(topic, config),
        };
        self.action(action);
    }

    fn delete_records(&mut self) {
        let (site, topic) = (self.site(), self.topic());
        self.fault(Fault::DeleteRecords(site, topic));
    }

    fn meddle(&mut self, meddling: Meddling) {
        let flow = self.configured_flow();
        self.fault(Fault::AtStandby(flow, meddling));
    }

    fn delete_group(&mut self) {
        let (group, topic) = (self.pick(Group::VARIANTS), self.topic());
        self.action(Action::Read { group, topic, count: 5, stays_seconds: 0 });
        self.wait();
        if self.random.bool() {
            self.action(Action::DeleteGroup(group))
        } else {
            self.meddle(Meddling::DeleteGroup(group))
        }
    }

    fn write_at_standby(&mut self) {
        let Write { topic, count, .. } = self.draw_write();
        let records =
            self.pick(&[Records::Plain, Records::Plain, Records::Old, Records::Committed, Records::Aborted]);
        self.meddle(Meddling::Write { topic, count: count.min(20), records });
    }

    fn configure_standby(&mut self) {
        let (topic, config) =
            (self.topic(), self.pick(&[TopicConfig::ShortRetention, TopicConfig::IndexInterval]));
        self.meddle(Meddling::Configure(topic, config));
    }

    fn copy_with_another_tool(&mut self) {
        let (topic, records) = (self.topic(), self.pick(&[Records::Plain, Records::Old, Records::Committed]));
        self.action(Action::Write(Write { topic, count: 20, records, over_seconds: 0, at: None }));
        let has_hole = self.chance(35);
        self.meddle(Meddling::Copy { topic, has_hole });
    }

    /// The operator returns to another replicator for a while.
    fn roll_back(&mut self) {
        let signal = self.pick(&[Signal::Terminate, Signal::Terminate, Signal::Kill]);
        (0..self.setup.daemons).for_each(|number| self.stop(Process::Daemon(number), signal, Disk::Whole));
        self.copy_with_another_tool();
    }

    fn change_acl(&mut self) {
        if self.setup.authorizer != Authorizer::None {
            let (user, topic) = (self.pick(&[User::Partner, User::Partner, User::App]), self.topic());
            let action =
                if self.chance(60) { Action::Grant(user, topic) } else { Action::Revoke(user, topic) };
            self.action(action);
        }
    }

    fn draw_move(&mut self, operation: Operation, flow: Pair) -> Move {
        let only = (self.moves_some_topics && operation != Operation::Reverse && self.chance(70))
            .then(|| self.topic());
        let mut drawn = Move {
            operation,
            flow,
            only,
            unsent: (operation == Operation::Failback).then(|| self.pick(Unsent::VARIANTS)),
            force: self.chance(25),
            is_drill: operation != Operation::Reverse && only.is_none() && self.chance(6),
            waits: self.chance(88),
            names_cluster: false,
        };
        drawn.names_cluster = !drawn.is_drill && self.chance(50);
        drawn
    }

    fn start_move(&mut self, operation: Operation, flow: Pair) {
        let drawn = self.draw_move(operation, flow);
        self.command(Command::Move(drawn));
        if !drawn.waits && self.chance(25) {
            let command = if self.chance(80) { Command::Abort(flow) } else { Command::Approve(flow) };
            self.command(command);
        }
        // After a move of some topics, the rest can move in the same way.
        if drawn.only.is_some() && self.random.bool() {
            let rest = self.draw_move(operation, flow);
            self.command(Command::Move(rest));
        }
        (self.active, self.clients) = match operation {
            Operation::Failover => (flow.target, Clients::FailedOver(flow)),
            Operation::Promote | Operation::Reverse => (flow.target, Clients::CopiedBack(flow)),
            Operation::Failback => (flow.source, Clients::AtSource),
        };
    }

    /// A flow that copies from the active cluster, or that should.
    fn flow_from_active(&mut self) -> Pair {
        let flows = self.setup.flows.iter().map(|flow| flow.pair);
        let away: Vec<Pair> = flows.filter(|flow| flow.source == self.active).collect();
        match self.clients {
            Clients::FailedOver(flow) | Clients::CopiedBack(flow) => flow.reversed(),
            Clients::AtSource if away.is_empty() => self.configured_flow(),
            Clients::AtSource => self.pick(&away),
        }
    }

    /// The operation that the runbooks name next.
    fn next_move(&mut self) {
        if self.stopped.contains(&Process::Broker(self.active)) {
            let flow = self.flow_from_active();
            return self.start_move(Operation::Failover, flow);
        }
        while !self.stopped.is_empty() && self.chance(90) {
            self.repair();
        }
        let clients = self.clients;
        let (operation, flow) = match clients {
            Clients::FailedOver(flow) if self.chance(85) => (Operation::Reverse, flow),
            Clients::FailedOver(flow) | Clients::CopiedBack(flow)
                if self.setup.flow(flow).is_some() && self.chance(90) =>
            {
                (Operation::Failback, flow)
            }
            _ => (Operation::Promote, self.flow_from_active()),
        };
        self.start_move(operation, flow);
    }

    fn any_move(&mut self) {
        let (operation, flow) = (self.pick(Operation::VARIANTS), self.flow());
        let drawn = self.draw_move(operation, flow);
        self.command(Command::Move(drawn));
    }

    /// The active cluster dies, often with records that were not copied, and the operator fails over.
    fn disaster(&mut self) {
        let (site, flow) = (self.active, self.flow_from_active());
        if self.stopped.iter().any(|process| matches!(process, Process::Broker(_))) {
            return self.repair();
        }
        if matches!(self.clients, Clients::FailedOver(_)) && self.chance(85) {
            return self.next_move();
        }
        let is_cut_first = self.chance(65);
        if is_cut_first {
            self.fault(Fault::Cut { site, daemon: None });
            self.write();
            if self.chance(30) {
                self.read();
            }
        }
        self.stop_broker(site, Signal::Kill);
        if is_cut_first {
            self.fault(Fault::Mend(site));
        }
        self.start_move(Operation::Failover, flow);
    }

    fn stop_broker(&mut self, site: Site, signal: Signal) {
        let disk = pick(&mut self.random, &self.disks);
        self.stop(Process::Broker(site), signal, disk);
    }

    fn stop(&mut self, process: Process, signal: Signal, disk: Disk) {
        if self.stopped.insert(process) {
            self.fault(Fault::Stop(process, signal));
            self.repairs.push(Step::Fault(Fault::Start(process, disk)));
        }
    }

    fn restart_broker(&mut self) {
        let (site, signal) =
            (self.site(), self.pick(&[Signal::Kill, Signal::Kill, Signal::Terminate, Signal::Freeze]));
        if self.disks.contains(&Disk::Snapshot) && self.random.bool() {
            return self.fault(Fault::Snapshot(site));
        }
        self.stop_broker(site, signal);
    }

    fn stop_daemon(&mut self) {
        let daemon = Process::Daemon(self.random.usize(..self.setup.daemons));
        let signal = self.pick(&[Signal::Kill, Signal::Kill, Signal::Terminate, Signal::Freeze]);
        self.stop(daemon, signal, Disk::Whole);
    }

    fn disturb_line(&mut self) {
        let (site, daemon) = (self.site(), self.random.usize(..self.setup.daemons));
        let fault = match self.random.u8(..3) {
            0 => Fault::Cut { site, daemon: self.random.bool().then_some(daemon) },
            1 => Fault::Slow { site, round_trip_ms: self.pick(&[30, 150, 600]) },
            _ => Fault::Stall { site, seconds: self.pick(&[4, 20, 45]) },
        };
        self.fault(fault);
        self.repairs.push(Step::Fault(Fault::Mend(site)));
    }

    fn delay_request(&mut self) {
        let (site, seconds) = (self.flow().target, self.pick(&[40, 100, 200]));
        self.fault(Fault::Delay { site, seconds });
        let write =
            Write { records: self.pick(&[Records::Plain, Records::Old, Records::Old]), ..self.draw_write() };
        self.action(Action::Write(write));
        if self.random.bool() {
            self.steps.push(Step::Wait { seconds: 2 });
            self.stop_daemon();
        }
    }

    /// Leaders change, often while records are on their way. An unclean election also loses the ends of logs.
    fn elect(&mut self) {
        if self.random.bool() {
            let write = Write { over_seconds: 4, ..self.draw_write() };
            self.action(Action::Write(write));
        }
        let (site, failure) = (self.site(), Election::Failure(self.random.usize(..3)));
        let election = self.pick(&[Election::Rotation, failure]);
        self.fault(Fault::Elect(site, election));
        let broker = Process::Broker(site);
        if self.chance(20) && !self.stopped.contains(&broker) {
            self.fault(Fault::Stop(broker, Signal::Kill));
            self.fault(Fault::Start(broker, Disk::Shorter));
        }
    }

    fn refuse(&mut self) {
        let errors =
            weighted(&mut self.random, &Vec::from_iter(ERRORS.iter().map(|errors| (errors.weight, errors))));
        let topic = (errors.is_by_partition && self.chance(75)).then(|| self.topic());
        let takes_effect = !errors.after_effect.is_empty() && self.chance(40);
        let error_code = self.pick(if takes_effect { errors.after_effect } else { errors.without_effect }).0;
        let seconds = self.pick(&[None, Some(10), Some(180), Some(180)]);
        let site = self.site();
        self.fault(Fault::Refuse(
            site,
            Refusal { api_key: errors.api.0, error_code, takes_effect, topic, seconds },
        ));
    }

    fn expire(&mut self) {
        let site = match self.clients {
            Clients::FailedOver(flow) => flow.source,
            _ => self.active,
        };
        let (site, topic) = (if self.chance(75) { site } else { self.site() }, self.topic());
        self.fault(Fault::Expire(site, topic));
    }

    fn pass_days(&mut self) {
        let days = self.pick(&[2, 8, 8, 21]);
        self.fault(Fault::PassDays(days));
        if self.random.bool() {
            self.stop_daemon();
        }
    }

    fn control_flow(&mut self) {
        let flow = self.flow();
        let (command, undo) = match self.random.u8(..11) {
            0 => (Command::Pause { flow, seconds: None }, Some(Command::Resume(flow))),
            1 => (Command::Pause { flow, seconds: Some(15) }, None),
            2 => (
                Command::Limit { flow, bytes_per_second: 2_000 },
                Some(Command::Limit { flow, bytes_per_second: 0 }),
            ),
            3 => (Command::Delete(flow), Some(Command::Create(flow))),
            4 => (Command::Restart(flow), None),
            5 => (
                Command::SyncGroups { flow, only: self.random.bool().then(|| self.pick(Group::VARIANTS)) },
                None,
            ),
            6 => (Command::Rehearse { flow, isolates: self.random.bool() }, None),
            7 => (Command::Verify(flow), None),
            8 => (Command::ResetOverrides(flow), None),
            9 => (Command::SetLogLevel, None),
            _ => {
                let daemon = self.random.usize(..self.setup.daemons);
                (Command::Drain { daemon, undo: false }, Some(Command::Drain { daemon, undo: true }))
            }
        };
        self.command(command);
        self.repairs.extend(undo.map(Step::Operator));
    }

    fn control_topic(&mut self) {
        let others = Vec::from_iter(
            TopicCommand::VARIANTS.iter().copied().filter(|one| *one != TopicCommand::Restore),
        );
        let command = if self.chance(35) { TopicCommand::Recopy } else { self.pick(&others) };
        let (flow, topic) = (self.flow(), self.topic());
        self.command(Command::Topic { flow, topic, command });
    }

    fn edit(&mut self) {
        let edit = match self.random.u8(..5) {
            0 => Edit::Rename(self.pick(&[Naming::Default, Naming::Identity])),
            1 => Edit::KeepOffsets,
            2 => Edit::Deliver(self.pick(&[Delivery::ExactlyOnce, Delivery::Transactions])),
            3 => Edit::Shards(self.pick(&[1, 2, 3])),
            _ => Edit::MistypePattern,
        };
        let (flow, in_file) = (self.configured_flow(), self.random.bool());
        self.command(Command::Edit { flow, edit, in_file });
    }

    fn follow_advice(&mut self) {
        let command = if self.chance(75) { Command::FollowStatus } else { Command::FollowPlan };
        self.command(command);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_draws_one_history_of_the_stated_size() {
        for seed in 0..2_000 {
            let history = History::draw(seed);
            assert_eq!(history, History::draw(seed));
            assert!((5..=30).contains(&history.steps.len()), "seed {seed}");
            assert!((2..=4).contains(&history.setup.sites().len()), "seed {seed}");
            let stored = serde_json::to_string(&history).expect("plain data");
            assert_eq!(serde_json::from_str::<History>(&stored).expect("what was stored"), history);
        }
    }
}

//! Draws a history in which an operator follows one runbook after another, and lets the flows catch up in between.
//!
//! Other histories seldom complete three moves, so they miss what an earlier repair or a long stay leaves behind.

use std::collections::BTreeSet;

use fastrand::Rng;
use strait_test_registry::Dialect;
use strum::VariantArray;

use super::*;

/// What an operator does with unsent records.
const CHOICES: &[Unsent] = &[Unsent::Export, Unsent::Replay];

/// The seeds from this one on are drawn here.
pub(super) const FIRST_SEED: u64 = 1_000_000;
/// From this seed on, single topics move too, and a cluster can be rebuilt before clients have left it.
const FIRST_EXTENDED_SEED: u64 = 2_000_000;
/// From this seed on, single topics also fail over.
const FIRST_SINGLE_FAILOVER_SEED: u64 = 3_000_000;
/// From this seed on, a history has a few moves, and then a restore from a snapshot that was taken between them.
const FIRST_RESTORE_SEED: u64 = 4_000_000;
/// From this seed on, the runbooks move whole flows between clusters that have Schema Registries.
const FIRST_SCHEMA_SEED: u64 = 5_000_000;
/// From this seed on, applications delete a topic by mistake before each runbook, and the operator makes both sides equal again.
const FIRST_MISTAKE_SEED: u64 = 6_000_000;
/// From this seed on, the flow is converted, clients move, and the cluster that they have left is retired.
const FIRST_LIFE_CYCLE_SEED: u64 = 7_000_000;
const MOST_STEPS: usize = 60;
const CATCH_UP: Step = Step::Wait { seconds: 22 };

struct Operator {
    random: Rng,
    /// From the active cluster to the other one.
    flow: Pair,
    has_moved: bool,
    is_extended: bool,
    /// The topics whose clients work at the other cluster.
    elsewhere: BTreeSet<Topic>,

    steps: Vec<Step>,
}

/// Keeps only the first flow of the setup.
pub(super) fn draw(seed: u64, mut random: Rng, mut setup: Setup) -> History {
    setup.flows.truncate(1);
    let has_mistakes = seed >= FIRST_MISTAKE_SEED;
    let has_schemas = seed >= FIRST_SCHEMA_SEED && !has_mistakes;
    if has_schemas {
        let translates = random.bool();
        let dialects =
            Vec::from_iter(Dialect::ALL.into_iter().filter(|dialect| translates || dialect.keeps_ids()));
        setup.flows[0].translates_schema_ids = translates;
        setup.registries =
            setup.sites().into_iter().map(|site| (site, pick(&mut random, &dialects))).collect();
    }
    let (flow, runbooks) = (&setup.flows[0], random.usize(3..=5));

    let mut operator = Operator {
        random,
        flow: flow.pair,
        has_moved: false,
        is_extended: (FIRST_EXTENDED_SEED..FIRST_SCHEMA_SEED).contains(&seed),
        elsewhere: BTreeSet::new(),
        steps: vec![Step::Wait { seconds: 3 }],
    };
    if seed >= FIRST_LIFE_CYCLE_SEED {
        setup.flows[0].starts_at_latest = false;
        setup.missing_calls = None;
        setup.retirement = Some(Retirement { successor: operator.random.bool().then_some(Site::North) });
        operator.convert_and_move(runbooks - 3);
        return History { seed, setup, prelude: Vec::new(), steps: operator.steps };
    } else if has_schemas {
        operator.steps.extend([
            Step::Application(Action::DraftSchema),
            CATCH_UP,
            Step::Application(Action::PurgeSchema),
        ]);
    } else if seed >= FIRST_RESTORE_SEED && !has_mistakes {
        operator.restore_after_moves(runbooks - 2);
        return History { seed, setup, prelude: Vec::new(), steps: operator.steps };
    }
    for _ in 0..runbooks {
        operator.let_applications_work();
        operator.steps.push(CATCH_UP);
        if has_mistakes {
            operator.repair_deleted_topic();
        }
        while operator.is_extended && operator.steps.len() < MOST_STEPS && operator.random.bool() {
            operator.move_single_topic();
        }
        while operator.is_extended
            && seed >= FIRST_SINGLE_FAILOVER_SEED
            && operator.steps.len() < MOST_STEPS
            && operator.random.bool()
        {
            operator.fail_single_topic_over();
        }
        match operator.random.u8(..8) {
            0..3 => operator.move_as_planned(),
            3..6 => operator.lose_active_cluster(),
            6 if operator.elsewhere.is_empty() => operator.rebuild_standby(),
            _ => operator.faults([Site::East, Site::West].map(|site| Fault::Expire(site, Topic::Events))),
        }
    }
    History { seed, setup, prelude: Vec::new(), steps: operator.steps }
}

impl Operator {
    fn let_applications_work(&mut self) {
        for topic in [Topic::Events, Topic::Orders, Topic::Prices] {
            let records =
                pick(&mut self.random, &[Records::Plain, Records::Plain, Records::Committed, Records::Old]);
            let write = Write {
                topic,
                count: pick(&mut self.random, &[1, 6, 20]),
                records,
                over_seconds: 0,
                at: None,
            };
            let read = Action::Read {
                group: Group::Archive,
                topic,
                count: pick(&mut self.random, &[2, 10_000]),
                stays_seconds: 0,
            };
            self.steps.extend(
                [Action::Write(write), read]
                    .into_iter()
                    .filter(|_| self.random.bool())
                    .map(Step::Application),
            );
        }
    }

    fn convert_and_move(&mut self, moves: usize) {
        self.let_applications_work();
        self.steps.extend([CATCH_UP, Step::Operator(Command::Convert(self.flow))]);
        for _ in 0..moves {
            self.let_applications_work();
            self.steps.push(CATCH_UP);
            if self.random.u8(..3) == 0 { self.lose_active_cluster() } else { self.move_as_planned() }
        }
    }

    fn repair_deleted_topic(&mut self) {
        let topic = pick(&mut self.random, &[Topic::Events, Topic::Orders, Topic::Prices]);
        self.steps.extend([Step::Application(Action::DeleteTopic(topic)), CATCH_UP]);
        let mut command = TopicCommand::Restore;
        if self.random.bool() {
            let write = Write { topic, count: 6, records: Records::Plain, over_seconds: 0, at: None };
            self.steps.extend([Step::Application(Action::Write(write)), CATCH_UP]);
            command = pick(&mut self.random, &[TopicCommand::Restore, TopicCommand::Recopy]);
        }
        self.steps.push(Step::Operator(Command::Topic { flow: self.flow, topic, command }));
        self.let_applications_work();
        self.steps.push(CATCH_UP);
    }

    fn faults(&mut self, faults: impl IntoIterator<Item = Fault>) {
        self.steps.extend(faults.into_iter().map(Step::Fault));
    }

    fn run_move(&mut self, operation: Operation, flow: Pair) {
        let unsent = (operation == Operation::Failback).then(|| pick(&mut self.random, CHOICES));
        self.steps.push(Step::Operator(Command::Move(Move {
            unsent,
            names_cluster: true,
            ..Move::plain(operation, flow)
        })));
        self.has_moved = true;
        self.elsewhere.clear();
    }

    fn move_single_topic(&mut self) {
        let topic = pick(&mut self.random, &[Topic::Events, Topic::Orders, Topic::Prices]);
        let flow = match self.elsewhere.insert(topic) {
            true => self.flow.reversed(),
            false => {
                self.elsewhere.remove(&topic);
                self.flow
            }
        };
        let unsent = Some(pick(&mut self.random, CHOICES));
        self.steps.push(Step::Operator(Command::Move(Move {
            only: Some(topic),
            unsent,
            names_cluster: true,
            ..Move::plain(Operation::Failback, flow)
        })));
        self.let_applications_work();
        self.steps.push(CATCH_UP);
        // The next runbook may just as well begin at the other cluster.
        if !self.elsewhere.is_empty() && self.random.u8(..4) == 0 {
            self.flow = self.flow.reversed();
            self.elsewhere = &BTreeSet::from_iter(Topic::VARIANTS.iter().copied()) - &self.elsewhere;
        }
    }

    /// The active cluster is down for a while, and only one topic cannot wait for it.
    fn fail_single_topic_over(&mut self) {
        let (site, topic) =
            (self.flow.source, pick(&mut self.random, &[Topic::Events, Topic::Orders, Topic::Prices]));
        if !self.elsewhere.insert(topic) {
            return;
        }
        self.faults([Fault::Cut { site, daemon: None }]);
        self.let_applications_work();
        self.faults([Fault::Stop(Process::Broker(site), Signal::Kill), Fault::Mend(site)]);
        self.steps.push(Step::Operator(Command::Move(Move {
            only: Some(topic),
            names_cluster: true,
            ..Move::plain(Operation::Failover, self.flow)
        })));
        self.let_applications_work();
        if self.random.u8(..4) == 0 {
            self.run_move(Operation::Failover, self.flow);
            self.flow = self.flow.reversed();
        }
        self.steps.extend([Step::Fault(Fault::Start(Process::Broker(site), Disk::Whole)), CATCH_UP]);
        self.has_moved = true;
    }

    fn restore_after_moves(&mut self, moves: usize) {
        let (site, snapshot) =
            (pick(&mut self.random, &[Site::East, Site::West]), self.random.usize(..=moves));
        for stay in 0..=moves {
            self.let_applications_work();
            self.wait_briefly();
            if stay == snapshot {
                self.faults([Fault::Snapshot(site)]);
                self.let_applications_work();
                self.wait_briefly();
            }
            match self.random.u8(..4) {
                _ if stay == moves => self.restart(site, Disk::Snapshot),
                0 => {
                    self.faults([Fault::Cut { site: self.flow.source, daemon: None }]);
                    self.let_applications_work();
                    self.restart(self.flow.source, Disk::Whole);
                }
                _ => self.move_as_planned(),
            }
        }
        self.let_applications_work();
        if self.random.bool() {
            self.steps.push(Step::Operator(Command::FollowStatus));
            self.wait_briefly();
            self.move_as_planned();
        }
    }

    /// If clients work at that cluster, they fail over while it is down.
    fn restart(&mut self, site: Site, disk: Disk) {
        self.faults([Fault::Stop(Process::Broker(site), Signal::Kill), Fault::Mend(site)]);
        if disk == Disk::Snapshot && self.random.bool() {
            // Nobody remembers what that cluster had.
            self.faults([
                Fault::Stop(Process::Daemon(0), Signal::Kill),
                Fault::Start(Process::Daemon(0), Disk::Whole),
            ]);
            self.wait_briefly();
        }
        if site == self.flow.source {
            self.run_move(Operation::Failover, self.flow);
            self.flow = self.flow.reversed();
        }
        self.let_applications_work();
        self.steps
            .extend([Step::Fault(Fault::Start(Process::Broker(site), disk)), Step::Wait { seconds: 7 }]);
    }

    fn wait_briefly(&mut self) {
        self.steps.push(Step::Wait { seconds: pick(&mut self.random, &[2, 7]) });
    }

    fn move_as_planned(&mut self) {
        match self.has_moved {
            true => self.run_move(Operation::Failback, self.flow.reversed()),
            false => self.run_move(Operation::Promote, self.flow),
        }
        self.flow = self.flow.reversed();
    }

    fn lose_active_cluster(&mut self) {
        let (site, disk) = (
            self.flow.source,
            pick(&mut self.random, &[Disk::Whole, Disk::Whole, Disk::Empty, Disk::Rebuilt]),
        );
        if self.random.bool() {
            self.faults([Fault::Cut { site, daemon: None }]);
            self.let_applications_work();
        }
        self.faults([Fault::Stop(Process::Broker(site), Signal::Kill), Fault::Mend(site)]);
        if self.is_extended && disk == Disk::Rebuilt && self.random.bool() {
            self.faults([Fault::Start(Process::Broker(site), disk)]);
        }
        self.run_move(Operation::Failover, self.flow);
        self.let_applications_work();
        self.steps.extend([Step::Fault(Fault::Start(Process::Broker(site), disk)), CATCH_UP]);
        if disk == Disk::Rebuilt {
            self.run_move(Operation::Reverse, self.flow);
        }
        self.flow = self.flow.reversed();
    }

    fn rebuild_standby(&mut self) {
        let standby = Process::Broker(self.flow.target);
        self.faults([Fault::Stop(standby, Signal::Kill), Fault::Start(standby, Disk::Rebuilt)]);
        self.steps.extend([Step::Wait { seconds: 7 }, Step::Operator(Command::Restart(self.flow))]);
    }
}

//! Histories in which applications know only the address of a gateway, and keep running across moves.

use fastrand::Rng;
use serde::{Deserialize, Serialize};
use strum::{Display, VariantArray};

use super::draw::weighted;
use super::*;

/// The seeds from this one on are drawn here.
pub(super) const FIRST_SEED: u64 = 10_000_000;
/// The seeds from this one on also have static members and the job. None has members of KIP-848, which a planned move makes rejoin.
const MORE_CLIENTS_FROM: u64 = 11_000_000;
/// The only configured flow.
pub(crate) const GATEWAY_FLOW: Pair = Pair { source: Site::East, target: Site::West };
/// The topics that the gateway's clients use.
pub(crate) const GATEWAY_TOPICS: [Topic; 2] = [Topic::Orders, Topic::Events];
/// The group of the job that commits its offsets in transactions.
pub(crate) const JOB_GROUP: &str = "job";
/// After this pause, the checker expects a planned move to pass, and clients to notice nothing.
const RECOVERY: Step = Step::Wait { seconds: 27 };

/// The instances of the gateway, and their clients. There is always one transactional producer.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Gateways {
    pub(crate) instances: usize,
    /// Between an instance and a cluster.
    pub(crate) round_trip_ms: u64,
    /// The broker of east has the id 1.
    pub(crate) west_broker_id: u16,
    pub(crate) idempotent_producers: usize,
    pub(crate) members: usize,
    #[serde(default)]
    pub(crate) kind_of_members: Members,
    pub(crate) has_consumer_without_group: bool,
    #[serde(default)]
    pub(crate) has_job: bool,
}

/// How the members of `billing` take part in their group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Members {
    #[default]
    Dynamic,
    Static,
    /// KIP-848.
    ConsumerProtocol,
}

/// A cluster, by what it is when a step is taken. A move may have been aborted, so the drawer cannot know its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Role {
    Active,
    Standby,
}

/// The steps of an operation at which a fault can come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Display, VariantArray)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum MoveStep {
    PrepareGateways,
    HoldGateways,
    CloseSource,
    Drain,
    CarryClients,
    OpenTarget,
    SwitchGateways,
    SyncGroups,
}

impl MoveStep {
    /// Whether a report means this step by `name`, in either direction.
    pub(crate) fn is_named(self, name: &str) -> bool {
        match (self, name) {
            (Self::CloseSource, "close_target") | (Self::OpenTarget, "open_source") => true,
            _ => name.trim_end_matches("_back") == self.to_string(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum GatewayStep {
    /// `strait move` to the standby.
    Move {
        accepts_loss: bool,
        force: bool,
        waits: bool,
    },
    /// Strait must refuse this move.
    MoveTopic(Topic),
    AwaitStep(MoveStep),
    AwaitOperation,
    Abort,
    /// The transactional producer leaves its next transaction open.
    OpenTransaction {
        seconds: u64,
    },
    StopCluster(Role, Signal),
    StartClusters,
    CutDaemons(Role),
    MendDaemons,
    /// Holds all bytes between an instance and one cluster, or both.
    CutGateway {
        gateway: usize,
        from: Option<Role>,
    },
    MendGateway(usize),
}

/// Adds the steps of one incident, or of one move.
type Episode = fn(&mut Drawer);

const EPISODES: &[(u32, Episode)] = &[
    (5, Drawer::planned_move),
    (6, Drawer::move_with_fault),
    (2, Drawer::aborted_move),
    (2, Drawer::move_with_open_transaction),
    (1, Drawer::move_of_one_topic),
    (3, Drawer::disaster),
    (1, Drawer::split),
    (2, Drawer::faults_at_rest),
];

struct Drawer {
    random: Rng,
    daemons: usize,
    instances: usize,
    /// The steps that end the faults of the current episode.
    repairs: Vec<Step>,
    steps: Vec<Step>,
}

pub(super) fn draw(seed: u64) -> History {
    let mut random = Rng::with_seed(seed);
    let [is_static, has_job] = [2, 3].map(|n| seed >= MORE_CLIENTS_FROM && seed.is_multiple_of(n));
    let gateways = Gateways {
        instances: weighted(&mut random, &[(3, 1), (5, 2), (2, 3)]),
        round_trip_ms: pick(&mut random, &[2, 10, 40]),
        west_broker_id: random.u16(1..=2),
        idempotent_producers: random.usize(1..=2),
        members: random.usize(1..=2),
        has_consumer_without_group: random.u8(..3) == 0,
        kind_of_members: if is_static { Members::Static } else { Members::Dynamic },
        has_job,
    };
    let setup = Setup {
        flows: vec![Flow {
            naming: Naming::Identity,
            offsets: Offsets::Same,
            is_standby: true,
            ..Flow::with_defaults(GATEWAY_FLOW)
        }],
        daemons: weighted(&mut random, &[(14, 1), (5, 2), (1, 3)]),
        are_workers: random.u8(..3) == 0,
        worker_sites: Vec::new(),
        gateways: Some(gateways),
        authorizer: pick(&mut random, &[Authorizer::None, Authorizer::Standard]),
        has_acl_for_all: random.u8(..5) == 0,
        has_prefixed_acl: false,
        has_writer_at_standby: false,
        missing_calls: None,
        allows_flush: true,
        has_hook: false,
        retirement: None,
        has_three_brokers: false,
        has_second_broker: false,
        expires_producers_soon: false,
        registries: [].into(),
        catch_up: CatchUp::Never,
        certificates: None,
    };
    let (daemons, instances) = (setup.daemons, gateways.instances);
    let mut drawer = Drawer { random, daemons, instances, repairs: Vec::new(), steps: Vec::new() };
    drawer.wait(&[6, 6, 22]);
    for _ in 0..drawer.random.usize(2..=3) {
        weighted(&mut drawer.random, EPISODES)(&mut drawer);
    }
    History { seed, setup, prelude: Vec::new(), steps: drawer.steps }
}

impl Drawer {
    fn chance(&mut self, percent: u32) -> bool {
        self.random.u32(..100) < percent
    }

    fn take(&mut self, step: GatewayStep) {
        self.steps.push(Step::Gateway(step));
    }

    fn wait(&mut self, choices: &[u64]) {
        self.steps.push(Step::Wait { seconds: pick(&mut self.random, choices) });
    }

    fn start_move(&mut self, accepts_loss: bool, waits: bool) {
        let force = self.chance(25);
        self.take(GatewayStep::Move { accepts_loss, force, waits });
    }

    fn await_step(&mut self, choices: &[MoveStep]) {
        let step = pick(&mut self.random, choices);
        self.take(GatewayStep::AwaitStep(step));
    }

    fn disturb(&mut self, fault: GatewayStep, repair: GatewayStep) {
        self.take(fault);
        self.repairs.push(Step::Gateway(repair));
    }

    fn stop(&mut self, process: Process, signal: Signal) {
        self.steps.push(Step::Fault(Fault::Stop(process, signal)));
        self.repairs.push(Step::Fault(Fault::Start(process, Disk::Whole)));
    }

    fn gateway_fault(&mut self) {
        let gateway = self.random.usize(..self.instances);
        if self.chance(60) {
            let signal =
                weighted(&mut self.random, &[(2, Signal::Kill), (1, Signal::Terminate), (3, Signal::Freeze)]);
            return self.stop(Process::Gateway(gateway), signal);
        }
        let from = pick(&mut self.random, &[None, Some(Role::Active), Some(Role::Standby)]);
        self.disturb(GatewayStep::CutGateway { gateway, from }, GatewayStep::MendGateway(gateway));
    }

    fn kill_daemon(&mut self) {
        let daemon = self.random.usize(..self.daemons);
        self.stop(Process::Daemon(daemon), Signal::Kill);
    }

    fn any_fault(&mut self) {
        match self.random.u8(..10) {
            0 | 1 => self.kill_daemon(),
            2 => {
                let role = pick(&mut self.random, &[Role::Active, Role::Standby]);
                self.disturb(GatewayStep::CutDaemons(role), GatewayStep::MendDaemons);
            }
            3 => {
                let signal = pick(&mut self.random, &[Signal::Kill, Signal::Terminate]);
                self.disturb(GatewayStep::StopCluster(Role::Standby, signal), GatewayStep::StartClusters);
            }
            _ => self.gateway_fault(),
        }
    }

    /// Ends the faults in any order, and lets the running operation end.
    fn repair(&mut self) {
        self.random.shuffle(&mut self.repairs);
        self.steps.append(&mut self.repairs);
        self.take(GatewayStep::AwaitOperation);
    }

    fn recover(&mut self) {
        if self.chance(35) { self.steps.push(RECOVERY) } else { self.wait(&[3, 8]) }
    }

    fn planned_move(&mut self) {
        for _ in 0..self.random.usize(1..=2) {
            self.start_move(false, true);
            self.wait(&[1, 4, 4, 8]);
        }
    }

    fn move_with_fault(&mut self) {
        if self.chance(25) {
            self.gateway_fault();
            self.wait(&[0, 3, 9]);
            self.start_move(false, false);
        } else {
            self.start_move(false, false);
            self.await_step(MoveStep::VARIANTS);
            self.any_fault();
        }
        if self.chance(25) {
            self.wait(&[0, 1, 4]);
            self.any_fault();
        }
        self.wait(&[1, 4, 12, 12]);
        self.repair();
        self.recover();
    }

    fn aborted_move(&mut self) {
        self.start_move(false, false);
        self.await_step(MoveStep::VARIANTS);
        self.take(GatewayStep::Abort);
        self.take(GatewayStep::AwaitOperation);
        self.wait(&[1, 4]);
    }

    fn move_with_open_transaction(&mut self) {
        let seconds = pick(&mut self.random, &[3, 6, 14, 14]);
        self.take(GatewayStep::OpenTransaction { seconds });
        self.start_move(false, true);
        self.wait(&[2, 8]);
    }

    fn move_of_one_topic(&mut self) {
        let topic = pick(&mut self.random, &GATEWAY_TOPICS);
        self.take(GatewayStep::MoveTopic(topic));
    }

    /// The active cluster dies, often with records that were not copied, and returns after the failover.
    fn disaster(&mut self) {
        use MoveStep::{CarryClients, HoldGateways, OpenTarget, SwitchGateways};
        if self.chance(25) {
            self.gateway_fault();
        }
        let has_tail = self.chance(65);
        if has_tail {
            self.take(GatewayStep::CutDaemons(Role::Active));
            self.wait(&[2, 4]);
        }
        self.disturb(GatewayStep::StopCluster(Role::Active, Signal::Kill), GatewayStep::StartClusters);
        if has_tail {
            self.take(GatewayStep::MendDaemons);
        }
        let is_disturbed = self.chance(30);
        self.start_move(true, !is_disturbed);
        if is_disturbed {
            self.await_step(&[HoldGateways, CarryClients, OpenTarget, SwitchGateways]);
            if self.chance(70) { self.gateway_fault() } else { self.kill_daemon() }
        }
        self.wait(&[3, 12]);
        self.repair();
        self.wait(&[8, 15, 30]);
    }

    /// The daemons lose the active cluster and fail over, while it still serves the instances. One may see no other cluster.
    fn split(&mut self) {
        self.disturb(GatewayStep::CutDaemons(Role::Active), GatewayStep::MendDaemons);
        if self.chance(65) {
            let gateway = self.random.usize(..self.instances);
            let cut = GatewayStep::CutGateway { gateway, from: Some(Role::Standby) };
            self.disturb(cut, GatewayStep::MendGateway(gateway));
        }
        self.start_move(true, true);
        self.wait(&[3, 8]);
        self.repair();
        self.wait(&[8, 15, 30]);
    }

    fn faults_at_rest(&mut self) {
        for _ in 0..self.random.usize(1..=3) {
            self.any_fault();
            // An instance restarts while the earlier faults last.
            if matches!(self.steps.last(), Some(Step::Fault(Fault::Stop(Process::Gateway(_), _))))
                && self.chance(50)
            {
                self.steps.extend(self.repairs.pop());
            }
            self.wait(&[1, 3, 7]);
        }
        self.repair();
        self.recover();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_these_seeds_have_gateways_and_their_histories_can_be_saved() {
        for seed in FIRST_SEED - 200..FIRST_SEED + 200 {
            let history = History::draw(seed);
            let stored = serde_json::to_string(&history).expect("plain data");
            assert_eq!(stored.contains("gateways"), seed >= FIRST_SEED, "seed {seed}");
            assert_eq!(serde_json::from_str::<History>(&stored).expect("what was stored"), history);
        }
    }
}

//! Two clusters, their clients, flows and what happens to them: all drawn from one seed.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::{LossPolicy, Policies, RefusalPolicy};

use crate::applications;
use crate::bug::Bug;
use crate::cluster::{Cluster, ClusterRef};
use crate::executor::{Executor, ProcessId, WORLD};
use crate::faults;
use crate::flow::Flow;
use crate::history::{Gone, History};
use crate::network::{Line, Network};
use crate::operator;

const NAMES: [&str; 2] = ["east", "west"];
/// Groups with members, and one whose offsets move slowly.
const READERS: &str = "billing";
const LATECOMER: &str = "archive";
/// Between looks at whether everything is level.
const LOOK_MS: u64 = 200;
/// From the end of all faults until everything must be level.
const LEVEL_WITHIN_MS: u64 = 60_000;
/// And so many of the target's slow answers. Each refused record costs several of them.
const LEVEL_WITHIN_ANSWERS: u64 = 2_000;
/// A batch that is refused in a round looks like a lost connection, so its partition waits once more for late requests.
const REFUSED_ROUND_MS: u64 = 30_000;
/// How far ahead a timestamp may be at a target that refuses records.
const TIMESTAMP_AFTER_MAX_MS: i64 = 60 * 60 * 1_000;
/// With equal offsets, one partition begins at this offset.
const DELETED_BEFORE_START: i64 = 1_400;

/// What a run is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scene {
    /// Applications write at one side.
    OneWay,
    /// They write at both, and both flows run.
    BothWays,
}

/// What a run has of everything.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Plan {
    pub(crate) scene: Scene,
    /// The flow has `offsets = "same"`.
    pub(crate) keeps_offsets: bool,
    pub(crate) instances: u64,
    pub(crate) has_compacted: bool,
    pub(crate) has_old_records: bool,
    pub(crate) has_retention: bool,
    /// Replicas that are not in sync may lead.
    pub(crate) has_unclean: bool,
    /// The same happens again and again at the source of a single flow.
    pub(crate) has_truncations: bool,
    /// That source is restored from a cold backup.
    pub(crate) has_restores: bool,
    /// Retention overtakes the stored position whenever the daemons have died.
    pub(crate) is_overtaken: bool,
    /// Some records have timestamps that the target refuses.
    pub(crate) has_refused_records: bool,
    /// Applications also write to the remote partitions.
    pub(crate) has_foreign_writer: bool,
    /// Nothing is written for so long that the target expires the flow's producer.
    pub(crate) has_idle_day: bool,
    /// Batches often reach the target after the flow has sent their records again.
    pub(crate) has_held_batches: bool,
    /// The target lets flows retire their producer ids.
    pub(crate) allows_markers: bool,
    /// An operator pauses and resumes the flows.
    pub(crate) has_pauses: bool,
    /// How much longer the target's answers take, so that batches wait in queues and in flight.
    pub(crate) acknowledgement_delay_ms: u64,
    pub(crate) policies: Policies,
    pub(crate) chaos_ms: u64,
}

impl Plan {
    pub(crate) fn draw(executor: &Executor, keeps_offsets: bool) -> Self {
        let scene = if executor.one_in(3) && !keeps_offsets { Scene::BothWays } else { Scene::OneWay };
        let is_one_way = scene == Scene::OneWay;
        let policy = || if executor.one_in(3) { LossPolicy::Stop } else { LossPolicy::Continue };
        let refusal_policies = [RefusalPolicy::Stop, RefusalPolicy::Skip, RefusalPolicy::DeadLetter];
        Self {
            scene,
            keeps_offsets,
            instances: executor.between(1, 3),
            has_compacted: executor.one_in(3),
            has_old_records: executor.one_in(3),
            has_retention: executor.one_in(4),
            has_unclean: executor.one_in(6),
            has_truncations: executor.one_in(3) && is_one_way,
            has_restores: false,
            is_overtaken: false,
            has_refused_records: is_one_way && executor.one_in(2),
            has_foreign_writer: is_one_way && executor.one_in(3),
            has_idle_day: executor.one_in(3),
            has_held_batches: !keeps_offsets && executor.one_in(3),
            allows_markers: !keeps_offsets && !executor.one_in(4),
            has_pauses: !keeps_offsets && executor.one_in(3),
            acknowledgement_delay_ms: if executor.one_in(2) { executor.between(20, 400) } else { 0 },
            policies: Policies {
                on_retention_gap: policy(),
                // The model recreates no topics.
                on_recreated: LossPolicy::Continue,
                on_truncated: policy(),
                on_diverged: policy(),
                on_refused: refusal_policies[executor.between(0, 3) as usize],
            },
            chaos_ms: executor.between(6_000, 18_000),
        }
    }
}

/// Everything of a run.
pub(crate) struct World {
    pub(crate) executor: Executor,
    pub(crate) network: Network,
    pub(crate) plan: Plan,
    pub(crate) clusters: [ClusterRef; 2],
    /// East to west, then back.
    pub(crate) flows: Vec<Rc<Flow>>,
    pub(crate) history: Rc<History>,
    /// Partitions, and whether their topic is compacted.
    pub(crate) places: Vec<(TopicPartition, bool)>,
    /// Nothing more is written, and nothing more fails.
    pub(crate) is_ending: Cell<bool>,
    /// The processes that daemons have run in.
    pub(crate) daemons: RefCell<Vec<ProcessId>>,
    /// Applications write nothing for now.
    pub(crate) is_idle: Cell<bool>,
}

impl World {
    pub(crate) fn new(executor: &Executor, bug: Option<Bug>, plan: Plan) -> Rc<Self> {
        let keeps_offsets = plan.keeps_offsets;
        executor.note(|| format!("{plan:?}"));
        let clusters =
            [(0, 1_000), (1, 5_000)].map(|(side, first)| Cluster::create(executor, NAMES[side], first));
        if plan.has_refused_records {
            clusters[1].borrow_mut().timestamp_after_max_ms = TIMESTAMP_AFTER_MAX_MS;
        }
        // Assumed, not ensured by the product (README.md).
        let is_never_late = plan.has_unclean || plan.has_truncations || plan.has_restores;
        let line = Line {
            answer_delay_ms: plan.acknowledgement_delay_ms,
            is_never_late,
            holds_requests: plan.has_held_batches && !is_never_late,
            holds_for_minutes: plan.allows_markers,
        };
        let mut places =
            vec![(TopicPartition::new("orders", 0), false), (TopicPartition::new("orders", 1), false)];
        places.extend(plan.has_compacted.then(|| (TopicPartition::new("stock", 0), true)));
        for cluster in &clusters {
            let mut cluster = cluster.borrow_mut();
            cluster.create_topic("orders", 2);
            if plan.has_compacted {
                cluster.create_topic("stock", 1);
            }
        }
        let history = Rc::new(History::new(executor));
        let groups = match plan.scene {
            Scene::OneWay => vec![READERS.to_owned(), LATECOMER.to_owned()],
            // A single offset can't say what of both sides' records was read.
            Scene::BothWays => Vec::new(),
        };
        let flow = |from: usize, to: usize| {
            Rc::new(Flow {
                id: format!("{}--{}", NAMES[from], NAMES[to]),
                source: clusters[from].clone(),
                target: clusters[to].clone(),
                source_id: NAMES[from].to_owned(),
                target_id: NAMES[to].to_owned(),
                places: places.clone(),
                groups: groups.clone(),
                policies: Cell::new(plan.policies),
                line,
                allows_markers: plan.allows_markers,
                keeps_offsets,
                late: RefCell::default(),
                skips: RefCell::default(),
                is_paused: Cell::new(false),
                newest_writer: Cell::new(0),
                resets: RefCell::default(),
                group_commits: RefCell::default(),
                shown: RefCell::default(),
                history: history.clone(),
                bug,
            })
        };
        let flows = if plan.scene == Scene::OneWay { vec![flow(0, 1)] } else { vec![flow(0, 1), flow(1, 0)] };
        Rc::new(Self {
            executor: executor.clone(),
            network: Network::default(),
            plan,
            clusters,
            flows,
            history,
            places,
            is_ending: Cell::new(false),
            daemons: RefCell::default(),
            is_idle: Cell::new(false),
        })
    }

    pub(crate) fn topics(&self) -> Vec<String> {
        let mut topics: Vec<String> = self.places.iter().map(|(place, _)| place.topic.clone()).collect();
        topics.dedup();
        topics
    }

    /// The clusters at which applications write.
    pub(crate) fn sources(&self) -> impl Iterator<Item = &ClusterRef> {
        self.flows.iter().map(|flow| &flow.source)
    }

    fn spawn(&self, future: impl Future<Output = ()> + 'static) {
        self.executor.spawn(self.executor.scope(WORLD), future);
    }

    /// Lives through everything, heals, and looks at what is left.
    pub(crate) fn run(self: &Rc<Self>) {
        for (place, _) in self.places.iter().filter(|(_, is_compacted)| *is_compacted) {
            applications::fill(self, &self.clusters[0], place);
            self.executor.run_until(LOOK_MS);
            let removed = self.clusters[0].borrow_mut().compact(place);
            self.history.remove(NAMES[0], place, &removed, Gone::Compaction);
        }
        if self.plan.keeps_offsets {
            let (place, _) = &self.places[1];
            applications::fill(self, &self.clusters[0], place);
            self.executor.run_until(2 * LOOK_MS);
            let removed = self.clusters[0].borrow_mut().delete_below(place, DELETED_BEFORE_START);
            self.history.remove(NAMES[0], place, &removed, Gone::Retention);
        }
        self.spawn(applications::write(self.clone()));
        self.spawn(applications::write_in_transactions(self.clone()));
        if self.plan.scene == Scene::OneWay {
            self.spawn(applications::read(self.clone(), READERS, 0));
            self.spawn(applications::read(self.clone(), READERS, 1));
            self.spawn(applications::wander(self.clone(), LATECOMER));
        }
        if self.plan.has_foreign_writer {
            self.spawn(applications::write_at_target(self.clone()));
        }
        for flow in &self.flows {
            self.spawn(operator::attend(self.clone(), flow.clone()));
            if self.plan.has_pauses {
                self.spawn(operator::pause_now_and_then(self.clone(), flow.clone()));
            }
        }
        faults::begin(self);
        while self.executor.now() < self.plan.chaos_ms {
            self.executor.run_until(self.executor.now() + LOOK_MS);
            if !self.history.violations().is_empty() {
                return;
            }
        }
        self.is_ending.set(true);
        if self.plan.has_unclean || self.plan.has_truncations || self.plan.has_restores {
            applications::write_last_records(self);
        }
        if self.plan.has_held_batches {
            self.executor.run_until(self.network.last_arrival.get().max(self.executor.now()));
        }
        let deadline = self.executor.now() + self.level_within_ms();
        while !self.flows.iter().all(|flow| self.is_level(flow)) || self.unprocessed().is_some() {
            if self.executor.now() > deadline {
                break;
            }
            self.executor.run_until(self.executor.now() + LOOK_MS);
        }
        self.check();
    }

    fn level_within_ms(&self) -> u64 {
        let is_refused_in_round = self.plan.keeps_offsets && self.plan.has_refused_records;
        LEVEL_WITHIN_MS
            + if is_refused_in_round { REFUSED_ROUND_MS } else { 0 }
            + LEVEL_WITHIN_ANSWERS * self.plan.acknowledgement_delay_ms
    }

    pub(crate) fn is_level(&self, flow: &Flow) -> bool {
        self.unlevel(flow).is_none()
    }

    /// What is on its way in a flow.
    fn unlevel(&self, flow: &Flow) -> Option<String> {
        for cluster in [&flow.source, &flow.target] {
            let cluster = cluster.borrow();
            for (place, _) in &self.places {
                let (stable, end) = (cluster.partition(place).last_stable(), cluster.partition(place).end());
                if stable < end {
                    return Some(format!("{} {place:?} is stable up to {stable} of {end}", cluster.id));
                }
            }
        }
        for (place, shown) in flow.shown.borrow().iter() {
            if let Some(state) = shown.stopped_as {
                return Some(format!("{} {place:?} has stopped as {state}", flow.id));
            }
            // A position at the end of the log proves nothing if the log was replaced.
            if shown.source_leadership != Some(flow.source.borrow().partition(place).leadership()) {
                return Some(format!("{} has not fetched {place:?} from its new leader", flow.id));
            }
        }
        let is_idle = flow.shown.borrow().values().all(|shown| shown.is_idle);
        let lag = flow.lag();
        (lag > 0 || !is_idle).then(|| format!("{} lags by {lag}, idle: {is_idle}", flow.id))
    }

    fn check(&self) {
        for flow in &self.flows {
            if let Some(text) = self.unlevel(flow) {
                self.history.violate(format!("{} ms after the last fault: {text}", self.level_within_ms()));
            }
            self.history.check_copy(flow);
            if self.plan.keeps_offsets {
                flow.check_offsets();
            } else {
                self.check_last_records(flow);
            }
            flow.check_last_commits();
        }
        if let Some(text) = self.unprocessed() {
            self.history.violate(text);
        }
    }

    /// A copy that has caught up ends with a record, unless its last record was lost or refused after the commit before it.
    fn check_last_records(&self, flow: &Flow) {
        let Plan { scene, has_retention, has_refused_records, has_foreign_writer, .. } = self.plan;
        if scene != Scene::OneWay || has_retention || has_refused_records || has_foreign_writer {
            return;
        }
        for (place, _) in self.places.iter().filter(|(place, _)| !self.history.is_unclean(place)) {
            if flow.target.borrow().partition(place).ends_with_marker() {
                self.history.violate(format!("{} {place:?} ends with a transaction marker", flow.target_id));
            }
        }
    }

    /// A record of the source that the group with members did not process.
    fn unprocessed(&self) -> Option<String> {
        let cluster = (self.plan.scene == Scene::OneWay).then(|| self.clusters[0].borrow())?;
        let mut places = self.places.iter().filter(|(place, _)| !self.history.is_unclean(place));
        places.find_map(|(place, _)| {
            let (offset, id) = self.history.unprocessed(READERS, cluster.partition(place))?;
            let TopicPartition { topic, partition } = place;
            let at = format!("{} {topic}-{partition}:{offset}", cluster.id);
            Some(format!("{READERS} never processed record {id}, at {at}"))
        })
    }
}

//! A flow as an instance of the daemon runs it. The state machines of `strait-replicator-core` decide. This module only does their I/O
//! with the model's clusters, and each file names its counterpart in `replicator/flow`.

// The copy task.
mod copy;
// Groups at the target.
mod groups;
// Lost and refused records.
mod losses;
// Which instance writes.
mod ownership;
// One copied partition.
mod partition;
// Positions and chunks of offset maps.
mod positions;
// The intake of fetch responses.
mod fetch;
// Markers and fillers.
mod rounds;
// What the flow left, and where its partitions begin.
mod start;
// The end of remote partitions.
mod target_end;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::{Policies, Route, StateName};
use strait_replicator_core::lease::Lease;

use crate::bug::Bug;
use crate::cluster::ClusterRef;
use crate::executor::{Executor, ProcessId, Scope};
use crate::history::{GroupCommit, History};
use crate::network::{Line, Link, Network};
use crate::state_topic::StateTopic;
use copy::{Copy, CopyEnd};

/// Until a flow that failed starts again.
const RESTART_BACKOFF_MS: u64 = 1_000;

/// How far a partition is, as the flow shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shown {
    /// Next to copy.
    pub(crate) position: i64,
    pub(crate) is_idle: bool,
    /// The leadership in which the source has proven that it continues what was fetched.
    pub(crate) source_leadership: Option<(i32, u32)>,
    pub(crate) stopped_as: Option<StateName>,
}

/// A flow, the same for all instances.
pub(crate) struct Flow {
    pub(crate) id: String,
    pub(crate) source: ClusterRef,
    pub(crate) target: ClusterRef,
    pub(crate) source_id: String,
    pub(crate) target_id: String,
    /// Partitions to copy, and whether their topic is compacted.
    pub(crate) places: Vec<(TopicPartition, bool)>,
    pub(crate) groups: Vec<String>,
    pub(crate) policies: Cell<Policies>,
    /// How its batches travel to the target.
    pub(crate) line: Line,
    /// The target lets it retire producer ids.
    pub(crate) allows_markers: bool,
    /// It has `offsets = "same"`.
    pub(crate) keeps_offsets: bool,
    /// The first and last source offset of each range of late records that it has shown.
    pub(crate) late: RefCell<BTreeMap<TopicPartition, BTreeSet<(i64, i64)>>>,
    pub(crate) is_paused: Cell<bool>,
    /// Of the newest owner that has written.
    pub(crate) newest_writer: Cell<i64>,
    /// Where a person wants partitions to continue.
    pub(crate) resets: RefCell<BTreeMap<TopicPartition, i64>>,
    /// Partitions that a person wants to continue without the record that the target refuses.
    pub(crate) skips: RefCell<BTreeSet<TopicPartition>>,
    /// What was committed last for each group and partition.
    pub(crate) group_commits: RefCell<BTreeMap<(String, TopicPartition), GroupCommit>>,
    pub(crate) shown: RefCell<BTreeMap<TopicPartition, Shown>>,
    pub(crate) history: Rc<History>,
    pub(crate) bug: Option<Bug>,
}

impl Flow {
    pub(crate) fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// Offsets that can be read at the source and are not copied.
    pub(crate) fn lag(&self) -> i64 {
        let (source, shown) = (self.source.borrow(), self.shown.borrow());
        let behind = self.places.iter().map(|(place, _)| {
            let position = shown.get(place).map_or(0, |shown| shown.position);
            (source.partition(place).last_stable() - position).max(0)
        });
        behind.sum()
    }

    /// Nobody writes after a later owner has.
    fn check_writer(&self, generation: i64) {
        let newest = self.newest_writer.replace(self.newest_writer.get().max(generation));
        if generation < newest {
            self.history.violate(format!("{}: generation {generation} writes after {newest}", self.id));
        }
    }
}

/// A flow in one instance.
pub(crate) struct FlowContext {
    pub(crate) flow: Rc<Flow>,
    route: Route,
    instance: String,
    executor: Executor,
    scope: Scope,
    lease: Cell<Option<Lease<u64>>>,
    state: StateTopic,
    source_state: StateTopic,
    fetches: Link,
    produces: Link,
    rounds: Link,
    /// To the broker that allocates producer ids.
    coordinator: Link,
    groups_at_source: Link,
    groups_at_target: Link,
}

impl FlowContext {
    fn new(
        flow: &Rc<Flow>,
        instance: &str,
        process: ProcessId,
        executor: &Executor,
        network: &Network,
    ) -> Rc<Self> {
        let to = |cluster: &ClusterRef| Link::new(executor, network, cluster);
        Rc::new(Self {
            flow: flow.clone(),
            route: Route {
                affixes: None,
                flow: flow.id.clone(),
                source_cluster_id: flow.source_id.clone(),
                target_cluster_id: flow.target_id.clone(),
            },
            instance: instance.to_owned(),
            executor: executor.clone(),
            scope: executor.scope(process),
            lease: Cell::new(None),
            state: StateTopic::new(executor, to(&flow.target), flow.bug),
            source_state: StateTopic::new(executor, to(&flow.source), flow.bug),
            fetches: to(&flow.source),
            produces: to(&flow.target).over(flow.line),
            rounds: to(&flow.target).over(flow.line),
            coordinator: to(&flow.target),
            groups_at_source: to(&flow.source),
            groups_at_target: to(&flow.target),
        })
    }

    fn spawn(&self, future: impl Future<Output = ()> + 'static) {
        self.executor.spawn(self.scope, future);
    }

    fn note(&self, text: impl FnOnce() -> String) {
        self.executor.note(|| format!("{} at {}: {}", self.flow.id, self.instance, text()));
    }
}

/// Runs a flow in a process for as long as that lives.
pub(crate) async fn run(
    flow: Rc<Flow>,
    instance: String,
    process: ProcessId,
    executor: Executor,
    network: Network,
) {
    loop {
        while flow.is_paused.get() {
            executor.sleep(100).await;
        }
        let context = FlowContext::new(&flow, &instance, process, &executor, &network);
        let end = attempt(&context).await;
        context.note(|| format!("has ended: {end:?}"));
        executor.end_scope(context.scope);
        executor.sleep(RESTART_BACKOFF_MS).await;
    }
}

async fn attempt(context: &Rc<FlowContext>) -> Option<CopyEnd> {
    let (owner, view) = context.acquire().await.ok()?;
    let generation = owner.generation;
    context.note(|| format!("owns the flow in generation {generation}"));
    let (keeper, kept) = (context.clone(), owner.clone());
    context.spawn(async move { keeper.keep_lease(kept, view).await });
    let copy = Copy::start(context, generation).await.ok()?;
    let groups = copy.clone();
    context.spawn(async move { groups.sync_groups().await });
    let end = copy.run().await;
    if end == CopyEnd::Stopped {
        context.release(&owner).await;
    }
    Some(end)
}

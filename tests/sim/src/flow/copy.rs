//! The copy task: its loop, and its produce requests (`flow/copy/mod.rs`, `flow/copy/produce.rs`).

use std::cell::{Cell, RefCell};
use std::ops::Range;
use std::rc::Rc;

use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::{
    BatchOutcome, FlowProducers, Identities, Outgoing, Policies, PositionPublisher, Verdicts, old_after_ms,
};
use strait_wire::error_code::ErrorCode;

use super::partition::CopiedPartition;
use super::positions::{Chunk, place_name};
use super::{FlowContext, Shown};
use crate::bug::Bug;
use crate::cluster::PRODUCER_EXPIRATION_MS;
use crate::executor::Signal;
use crate::network::Lost;
use crate::state_topic::StateView;

const TICK_MS: u64 = 100;
/// Ticks between publications of positions.
const POSITION_TICKS: u64 = 10;
/// For what is in flight when the flow stops.
const DRAIN_MS: u64 = 2_000;
/// Produce requests on their way.
const MOST_IN_FLIGHT: usize = 5;

/// Why a copy task ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CopyEnd {
    /// It was asked to.
    Stopped,
    /// Another instance owns the flow now.
    Fenced,
    /// Only the state topic can tell how far it got.
    MustReload,
}

/// A flow that is being copied.
pub(super) struct Copy {
    pub(super) context: Rc<FlowContext>,
    pub(super) generation: i64,
    pub(super) partitions: RefCell<Vec<CopiedPartition>>,
    pub(super) identities: RefCell<Identities>,
    pub(super) publisher: RefCell<PositionPublisher>,
    /// The flow's policies, as this instance last saw them.
    pub(super) policies: Cell<Policies>,
    /// Chunks of offset maps that are not stored yet.
    pub(super) unstored: RefCell<Vec<Chunk>>,
    pub(super) end: Cell<Option<CopyEnd>>,
    pub(super) news: Signal,
    pub(super) producers: FlowProducers,
    pub(super) verdicts: RefCell<Verdicts>,
    pub(super) source_view: RefCell<StateView>,
    in_flight: Cell<usize>,
    pub(super) is_stopping: Cell<bool>,
}

impl Copy {
    pub(super) fn new(
        context: &Rc<FlowContext>,
        generation: i64,
        partitions: Vec<CopiedPartition>,
        producers: FlowProducers,
    ) -> Self {
        Self {
            context: context.clone(),
            generation,
            partitions: RefCell::new(partitions),
            identities: RefCell::new(producers.identities().clone()),
            producers,
            publisher: RefCell::default(),
            policies: Cell::new(context.flow.policies.get()),
            unstored: RefCell::default(),
            end: Cell::new(None),
            news: Signal::default(),
            verdicts: RefCell::default(),
            source_view: RefCell::default(),
            in_flight: Cell::new(0),
            is_stopping: Cell::new(false),
        }
    }

    /// Copies until the flow is paused or lost, then drains what is in flight.
    pub(super) async fn run(self: &Rc<Self>) -> CopyEnd {
        let executor = self.context.executor.clone();
        let (mut ticked_at, mut ticks, mut deadline) = (executor.now(), 0, None);
        while self.end.get().is_none() {
            if self.context.flow.is_paused.get() && deadline.is_none() {
                self.is_stopping.set(true);
                deadline = Some(executor.now() + DRAIN_MS);
            }
            self.advance();
            if deadline.is_some_and(|at| self.is_idle() || executor.now() >= at) {
                break;
            }
            self.news.wait(&executor, TICK_MS).await;
            if executor.now() >= ticked_at + TICK_MS {
                (ticked_at, ticks) = (executor.now(), ticks + 1);
                self.follow_operator();
                self.give_turns();
                if ticks % POSITION_TICKS == 0 {
                    self.publisher.borrow_mut().on_interval();
                }
            }
            self.show();
        }
        // An instance that may have been fenced writes no positions.
        if self.end.get().is_none() && self.owns_flow() {
            self.publish_positions_at_end().await;
        }
        self.end.get().unwrap_or(CopyEnd::Stopped)
    }

    pub(super) fn now(&self) -> u64 {
        self.context.executor.now()
    }

    pub(super) fn indexes(&self) -> Range<usize> {
        0..self.partitions.borrow().len()
    }

    pub(super) fn place(&self, index: usize) -> TopicPartition {
        self.partitions.borrow()[index].place.clone()
    }

    fn is_idle(&self) -> bool {
        let is_idle = |copied: &CopiedPartition| copied.replicator.is_idle();
        self.partitions.borrow().iter().all(is_idle)
    }

    /// Whether this instance may write now.
    pub(super) fn owns_flow(&self) -> bool {
        let Some(lease) = self.context.lease.get() else { return false };
        if self.context.flow.has(Bug::IgnoresLease) {
            return true;
        }
        if lease.is_fenced() {
            self.end.set(Some(CopyEnd::Fenced));
        }
        lease.is_valid_at(self.now())
    }

    /// Starts everything that can start now.
    fn advance(self: &Rc<Self>) {
        if self.owns_flow() {
            self.poll_loss_rules();
            self.read_target_ends();
            self.publish_positions();
            self.produce();
            self.start_rounds();
            self.check_invariants();
        }
        if !self.is_stopping.get() {
            self.fetch();
        }
    }

    fn show(&self) {
        let partitions = self.partitions.borrow();
        let shown = partitions.iter().map(|copied| {
            let replicator = &copied.replicator;
            self.context.flow.note_late(&copied.place, replicator);
            let shown = Shown {
                position: replicator.position().source_offset,
                is_idle: replicator.is_idle()
                    && replicator.padding().is_none()
                    && !replicator.awaits_stored_position(),
                source_leadership: copied.answered_in.filter(|_| replicator.is_source_proven()),
                stopped_as: Some(replicator.state())
                    .filter(|state| state.is_stopped())
                    .map(|state| state.name()),
            };
            (copied.place.clone(), shown)
        });
        self.context.flow.shown.borrow_mut().extend(shown);
    }

    /// Does something with a partition, and lets the task see what follows.
    pub(super) fn with<T>(&self, index: usize, act: impl FnOnce(&mut CopiedPartition) -> T) -> T {
        self.news.notify();
        self.publisher.borrow_mut().on_partition_changed();
        let copied = &mut self.partitions.borrow_mut()[index];
        let result = act(copied);
        copied.replicator.check_invariants();
        result
    }

    /// For the events that do not go through [`Self::with`].
    pub(super) fn check_invariants(&self) {
        self.partitions.borrow().iter().for_each(|copied| copied.replicator.check_invariants());
    }

    pub(super) fn old_before_ms(&self) -> i64 {
        self.context.executor.unix_ms() - old_after_ms(PRODUCER_EXPIRATION_MS)
    }

    fn produce(self: &Rc<Self>) {
        let mut has_sent = true;
        while has_sent {
            has_sent = false;
            for index in self.indexes() {
                if self.in_flight.get() < MOST_IN_FLIGHT && self.produce_one(index) {
                    has_sent = true;
                }
            }
        }
    }

    fn produce_one(self: &Rc<Self>, index: usize) -> bool {
        let mut partitions = self.partitions.borrow_mut();
        let replicator = &mut partitions[index].replicator;
        let ignores_age = self.context.flow.has(Bug::TrustsExpiredProducer);
        replicator.set_old_before(if ignores_age { i64::MIN } else { self.old_before_ms() });
        let outgoing = replicator.take_outgoing(&self.identities.borrow());
        let Some(Outgoing { batch, records, .. }) = outgoing else { return false };
        self.context.flow.check_writer(self.generation);
        let place = partitions[index].place.clone();
        self.context.note(|| {
            let end = partitions[index].replicator.map().end().source;
            format!("{} sends {records} records, {end} is acknowledged", place_name(&place))
        });
        let produced = self.context.produces.submit(move |cluster, reply| {
            cluster.produce(place, &batch, None, reply);
        });
        self.in_flight.set(self.in_flight.get() + 1);
        let copy = self.clone();
        self.context.spawn(async move {
            let outcome = match produced.await {
                Ok(Ok(base_offset)) => BatchOutcome::of(ErrorCode::NONE, base_offset),
                Ok(Err(code)) => BatchOutcome::of(code, -1),
                Err(Lost) => BatchOutcome::Ambiguous,
            };
            copy.in_flight.set(copy.in_flight.get() - 1);
            copy.on_outcome(index, outcome);
        });
        true
    }

    fn on_outcome(self: &Rc<Self>, index: usize, outcome: BatchOutcome) {
        let now = self.now();
        let has_stopped = self.with(index, |copied| {
            let was_stopped = copied.replicator.state().is_stopped();
            copied.replicator.on_outcome(outcome, now);
            !was_stopped && copied.replicator.state().is_stopped()
        });
        if !matches!(outcome, BatchOutcome::Acked { .. }) {
            self.context.note(|| format!("{}: {outcome:?}", place_name(&self.place(index))));
        }
        if has_stopped {
            self.apply_loss_rules(index, |rules| rules.on_record_refused());
        }
    }
}

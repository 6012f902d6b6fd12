//! Tasks of processes on one thread, under a clock that the simulation moves. A process can be paused and killed.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use crate::random::Random;

/// Milliseconds since 1970 at which each run begins.
const BEGIN_MS: i64 = 1_800_000_000_000;
/// Lines of the event list that are kept.
const MOST_NOTES: usize = 100_000;

/// A process of the simulation. The first is the world itself, which is never killed.
pub(crate) type ProcessId = usize;
pub(crate) const WORLD: ProcessId = 0;

/// Tasks of a process that end together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Scope {
    process: ProcessId,
    number: usize,
}

type Act = Box<dyn FnOnce()>;

struct Task {
    scope: Scope,
    future: Pin<Box<dyn Future<Output = ()>>>,
}

#[derive(Default)]
struct Process {
    is_dead: bool,
    paused_until: u64,
    /// Tasks that continue after the pause.
    held: Vec<usize>,
}

struct Inner {
    now: Cell<u64>,
    skipped_ms: Cell<i64>,
    order: Cell<u64>,
    events: RefCell<BTreeMap<(u64, u64), Act>>,
    tasks: RefCell<BTreeMap<usize, Task>>,
    next_number: Cell<usize>,
    current: Cell<usize>,
    ready: RefCell<VecDeque<usize>>,
    processes: RefCell<Vec<Process>>,
    random: RefCell<Random>,
    notes: Option<RefCell<Vec<String>>>,
}

/// The clock, the tasks and the random numbers of a run.
#[derive(Clone)]
pub(crate) struct Executor(Rc<Inner>);

impl Executor {
    /// `has_notes`: keeps a list of events.
    pub(crate) fn new(seed: u64, has_notes: bool) -> Self {
        Self(Rc::new(Inner {
            now: Cell::new(0),
            skipped_ms: Cell::new(0),
            order: Cell::new(0),
            events: RefCell::default(),
            tasks: RefCell::default(),
            next_number: Cell::new(0),
            current: Cell::new(0),
            ready: RefCell::default(),
            processes: RefCell::new(vec![Process::default()]),
            random: RefCell::new(Random::new(seed)),
            notes: has_notes.then(RefCell::default),
        }))
    }

    /// Milliseconds since the run began.
    pub(crate) fn now(&self) -> u64 {
        self.0.now.get()
    }

    /// The time that records carry.
    pub(crate) fn unix_ms(&self) -> i64 {
        BEGIN_MS + self.0.skipped_ms.get() + self.now() as i64
    }

    /// Moves the time that records carry forward, as if nothing had happened for so long. Timers do not notice it.
    pub(crate) fn skip(&self, ms: i64) {
        self.0.skipped_ms.update(|before| before + ms);
    }

    pub(crate) fn between(&self, low: u64, high: u64) -> u64 {
        self.0.random.borrow_mut().between(low, high)
    }

    pub(crate) fn one_in(&self, times: u64) -> bool {
        self.0.random.borrow_mut().one_in(times)
    }

    /// Adds to the event list, if there is one.
    pub(crate) fn note(&self, text: impl FnOnce() -> String) {
        if let Some(notes) = self.0.notes.as_ref().filter(|notes| notes.borrow().len() < MOST_NOTES) {
            notes.borrow_mut().push(format!("{:>7} ms  {}", self.now(), text()));
        }
    }

    pub(crate) fn notes(&self) -> Vec<String> {
        self.0.notes.as_ref().map(|notes| notes.borrow().clone()).unwrap_or_default()
    }

    /// Does something after a time, whatever becomes of the process that asked for it.
    pub(crate) fn later(&self, delay_ms: u64, act: impl FnOnce() + 'static) {
        let order = self.0.order.get();
        self.0.order.set(order + 1);
        self.0.events.borrow_mut().insert((self.now() + delay_ms, order), Box::new(act));
    }

    pub(crate) fn slot<T>(&self) -> Slot<T> {
        Slot { executor: self.clone(), cell: Rc::new(SlotCell::default()) }
    }

    pub(crate) fn sleep(&self, ms: u64) -> Slot<()> {
        let slot = self.slot();
        let filled = slot.clone();
        self.later(ms, move || filled.fill(()));
        slot
    }

    pub(crate) fn start_process(&self) -> ProcessId {
        let mut processes = self.0.processes.borrow_mut();
        processes.push(Process::default());
        processes.len() - 1
    }

    pub(crate) fn scope(&self, process: ProcessId) -> Scope {
        Scope { process, number: self.next_number() }
    }

    fn next_number(&self) -> usize {
        self.0.next_number.replace(self.0.next_number.get() + 1)
    }

    pub(crate) fn spawn(&self, scope: Scope, future: impl Future<Output = ()> + 'static) {
        if self.0.processes.borrow()[scope.process].is_dead {
            return;
        }
        let id = self.next_number();
        self.0.tasks.borrow_mut().insert(id, Task { scope, future: Box::pin(future) });
        self.0.ready.borrow_mut().push_back(id);
    }

    /// Its tasks end where they are. What it sent arrives nevertheless.
    pub(crate) fn kill(&self, process: ProcessId) {
        self.0.processes.borrow_mut()[process].is_dead = true;
        self.end(|scope| scope.process == process);
    }

    pub(crate) fn is_dead(&self, process: ProcessId) -> bool {
        self.0.processes.borrow()[process].is_dead
    }

    /// Tasks end where they are.
    pub(crate) fn end_scope(&self, ended: Scope) {
        self.end(|scope| scope == ended);
    }

    fn end(&self, has_ended: impl Fn(Scope) -> bool) {
        let mut tasks = self.0.tasks.borrow_mut();
        let ended: Vec<usize> =
            tasks.iter().filter(|(_, task)| has_ended(task.scope)).map(|(id, _)| *id).collect();
        let ended: Vec<Task> = ended.into_iter().filter_map(|id| tasks.remove(&id)).collect();
        drop(tasks);
        drop(ended);
    }

    /// It does nothing for a time, as a machine that is suspended.
    pub(crate) fn pause(&self, process: ProcessId, ms: u64) {
        self.0.processes.borrow_mut()[process].paused_until = self.now() + ms;
        let executor = self.clone();
        self.later(ms, move || {
            let held = std::mem::take(&mut executor.0.processes.borrow_mut()[process].held);
            executor.0.ready.borrow_mut().extend(held);
        });
    }

    /// Runs until a time, or until nothing is left to do.
    pub(crate) fn run_until(&self, end_ms: u64) {
        loop {
            self.run_ready();
            let next = self.0.events.borrow().first_key_value().map(|(at, _)| *at);
            let Some((at_ms, order)) = next.filter(|(at_ms, _)| *at_ms <= end_ms) else { break };
            let act = self.0.events.borrow_mut().remove(&(at_ms, order));
            self.0.now.set(at_ms);
            act.into_iter().for_each(|act| act());
        }
        self.0.now.set(end_ms);
    }

    fn run_ready(&self) {
        loop {
            let Some(id) = self.0.ready.borrow_mut().pop_front() else { return };
            let Some(mut task) = self.0.tasks.borrow_mut().remove(&id) else { continue };
            if self.now() < self.0.processes.borrow()[task.scope.process].paused_until {
                self.0.processes.borrow_mut()[task.scope.process].held.push(id);
                self.0.tasks.borrow_mut().insert(id, task);
                continue;
            }
            self.0.current.set(id);
            let is_done = task.future.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready();
            if !is_done && !self.0.processes.borrow()[task.scope.process].is_dead {
                self.0.tasks.borrow_mut().insert(id, task);
            }
        }
    }

    /// Ends everything: tasks and the world know each other.
    pub(crate) fn clear(&self) {
        let tasks = std::mem::take(&mut *self.0.tasks.borrow_mut());
        drop(tasks);
        let events = std::mem::take(&mut *self.0.events.borrow_mut());
        drop(events);
    }
}

struct SlotCell<T> {
    value: RefCell<Option<T>>,
    is_filled: Cell<bool>,
    waiting: Cell<Option<usize>>,
}

impl<T> Default for SlotCell<T> {
    fn default() -> Self {
        Self { value: RefCell::new(None), is_filled: Cell::new(false), waiting: Cell::new(None) }
    }
}

/// A value that one task waits for. The first that fills it counts.
pub(crate) struct Slot<T> {
    executor: Executor,
    cell: Rc<SlotCell<T>>,
}

impl<T> Clone for Slot<T> {
    fn clone(&self) -> Self {
        Self { executor: self.executor.clone(), cell: self.cell.clone() }
    }
}

impl<T> Slot<T> {
    pub(crate) fn fill(&self, value: T) {
        if self.cell.is_filled.replace(true) {
            return;
        }
        *self.cell.value.borrow_mut() = Some(value);
        if let Some(task) = self.cell.waiting.take() {
            self.executor.0.ready.borrow_mut().push_back(task);
        }
    }
}

impl<T> Future for Slot<T> {
    type Output = T;

    fn poll(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<T> {
        if let Some(value) = self.cell.value.borrow_mut().take() {
            return Poll::Ready(value);
        }
        self.cell.waiting.set(Some(self.executor.0.current.get()));
        Poll::Pending
    }
}

/// Wakes a task that waits for news or for a time.
#[derive(Default)]
pub(crate) struct Signal {
    is_set: Cell<bool>,
    waiting: RefCell<Option<Slot<()>>>,
}

impl Signal {
    pub(crate) fn notify(&self) {
        self.is_set.set(true);
        if let Some(waiting) = self.waiting.borrow_mut().take() {
            waiting.fill(());
        }
    }

    pub(crate) async fn wait(&self, executor: &Executor, most_ms: u64) {
        if !self.is_set.replace(false) {
            let slot = executor.sleep(most_ms);
            *self.waiting.borrow_mut() = Some(slot.clone());
            slot.await;
            self.is_set.set(false);
        }
    }
}

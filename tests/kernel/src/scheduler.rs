//! The clock, and which thread runs next.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub(crate) type ThreadId = usize;
pub(crate) type ProcessId = usize;

/// The time that reading a clock takes. Without it, a loop that waits for a deadline without blocking would never end.
const CLOCK_READ: Duration = Duration::from_nanos(200);

/// What a blocked thread waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Event {
    Futex {
        address: usize,
    },
    /// A change of the socket or the epoll instance with this number.
    Descriptor(i32),
    Exit(ThreadId),
    Never,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Runnable { has_timed_out: bool },
    Blocked { event: Event, deadline: Option<Duration> },
    Ended,
}

struct Thread {
    process: ProcessId,
    state: State,
}

pub(crate) struct Scheduler {
    /// The time since the run began.
    now: Duration,
    random: fastrand::Rng,
    threads: Vec<Thread>,
    current: ThreadId,
    runnable: Vec<ThreadId>,
    waiting: BTreeSet<(Event, ThreadId)>,
    deadlines: BTreeSet<(Duration, ThreadId)>,
    /// For each frozen process, its threads that would otherwise run.
    frozen: BTreeMap<ProcessId, Vec<ThreadId>>,
}

impl Scheduler {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            now: Duration::ZERO,
            random: fastrand::Rng::with_seed(seed),
            threads: Vec::new(),
            current: 0,
            runnable: Vec::new(),
            waiting: BTreeSet::new(),
            deadlines: BTreeSet::new(),
            frozen: BTreeMap::new(),
        }
    }

    pub(crate) fn now(&self) -> Duration {
        self.now
    }

    pub(crate) fn read_clock(&mut self) -> Duration {
        self.skip(CLOCK_READ);
        self.now
    }

    pub(crate) fn skip(&mut self, time: Duration) {
        self.now += time;
    }

    pub(crate) fn current_thread(&self) -> ThreadId {
        self.current
    }

    pub(crate) fn current_process(&self) -> ProcessId {
        self.threads[self.current].process
    }

    pub(crate) fn add_thread(&mut self, process: ProcessId) -> ThreadId {
        self.threads.push(Thread { process, state: State::Runnable { has_timed_out: false } });
        self.runnable.push(self.threads.len() - 1);
        self.threads.len() - 1
    }

    pub(crate) fn has_ended(&self, thread: ThreadId) -> bool {
        self.threads[thread].state == State::Ended
    }

    /// Whether the current thread was woken by its deadline, and not by its event.
    pub(crate) fn has_timed_out(&self) -> bool {
        self.threads[self.current].state == State::Runnable { has_timed_out: true }
    }

    pub(crate) fn block_current(&mut self, event: Event, deadline: Option<Duration>) {
        // A thread that has ended its own process only needs to stop running.
        if self.has_ended(self.current) {
            return;
        }
        self.threads[self.current].state = State::Blocked { event, deadline };
        self.waiting.insert((event, self.current));
        self.deadlines.extend(deadline.map(|deadline| (deadline, self.current)));
    }

    /// Wakes at most `limit` threads that wait for `event`, and returns their number.
    pub(crate) fn wake(&mut self, event: Event, limit: usize) -> usize {
        let mut woken = 0;
        while woken < limit
            && let Some(&(_, thread)) = self.waiting.range((event, 0)..=(event, ThreadId::MAX)).next()
        {
            self.make_runnable(thread, false);
            woken += 1;
        }
        woken
    }

    fn make_runnable(&mut self, thread: ThreadId, has_timed_out: bool) {
        self.set_state(thread, State::Runnable { has_timed_out });
        self.runnable.push(thread);
    }

    fn set_state(&mut self, thread: ThreadId, state: State) {
        if let State::Blocked { event, deadline } = std::mem::replace(&mut self.threads[thread].state, state)
        {
            self.waiting.remove(&(event, thread));
            if let Some(deadline) = deadline {
                self.deadlines.remove(&(deadline, thread));
            }
        }
    }

    pub(crate) fn end_thread(&mut self, thread: ThreadId) {
        self.set_state(thread, State::Ended);
        self.runnable.retain(|other| *other != thread);
        self.wake(Event::Exit(thread), usize::MAX);
    }

    pub(crate) fn end_process(&mut self, process: ProcessId) {
        self.frozen.remove(&process);
        for thread in 0..self.threads.len() {
            if self.threads[thread].process == process {
                self.end_thread(thread);
            }
        }
    }

    pub(crate) fn freeze(&mut self, process: ProcessId) {
        self.frozen.entry(process).or_default();
    }

    pub(crate) fn thaw(&mut self, process: ProcessId) {
        self.runnable.extend(self.frozen.remove(&process).unwrap_or_default());
    }

    /// Makes a runnable thread the current one, and moves the clock if there is none. Returns `None` in a deadlock.
    pub(crate) fn choose_next(&mut self) -> Option<ThreadId> {
        loop {
            if self.runnable.is_empty() {
                self.now = self.now.max(self.deadlines.first()?.0);
            }
            while let Some(&(deadline, thread)) = self.deadlines.first()
                && deadline <= self.now
            {
                self.make_runnable(thread, true);
            }
            let thread = self.runnable.swap_remove(self.random.usize(..self.runnable.len()));
            match self.frozen.get_mut(&self.threads[thread].process) {
                Some(held) => held.push(thread),
                None => {
                    self.current = thread;
                    return Some(thread);
                }
            }
        }
    }
}

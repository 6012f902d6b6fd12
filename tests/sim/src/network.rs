//! Connections between a process and a cluster: requests arrive in order, and any of them, its answer or the whole
//! connection can be lost. A request of a broken connection may still arrive long after.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use crate::cluster::{Cluster, ClusterRef};
use crate::executor::{Executor, Slot};

/// On a line that holds requests, one in so many is held.
const HELD_IN: u64 = 30;

/// No answer came: whether the request arrived is not known.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lost;

/// How bad the network is.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Weather {
    /// One request in so many meets a fault; never with 0.
    pub(crate) fault_in: u64,
    /// All faults have ended, also on lines that hold requests.
    pub(crate) is_calm: bool,
}

/// What sets one link apart from the others.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Line {
    /// How much longer each answer takes.
    pub(crate) answer_delay_ms: u64,
    /// No request arrives after its connection was given up.
    pub(crate) is_never_late: bool,
    /// Requests are often held up until their sender has given up and sent the same records again.
    pub(crate) holds_requests: bool,
    /// Some of these are held for minutes.
    pub(crate) holds_for_minutes: bool,
}

/// What all links have in common.
#[derive(Clone, Default)]
pub(crate) struct Network {
    weather: Rc<Cell<Weather>>,
    /// When all requests that were sent until now have arrived.
    pub(crate) last_arrival: Rc<Cell<u64>>,
}

impl Network {
    pub(crate) fn set(&self, weather: Weather) {
        self.weather.set(weather);
    }
}

#[derive(Default)]
struct Connection {
    is_broken: Cell<bool>,
    /// Requests from this one on never arrive.
    lost_from: Cell<Option<u64>>,
    /// Those from this one on are not answered.
    unanswered_from: Cell<Option<u64>>,
    sent: Cell<u64>,
    last_arrival: Cell<u64>,
    last_answer: Cell<u64>,
    /// A broker answers the requests of a connection in their order: those that wait for one before them, and the next.
    answers: RefCell<BTreeMap<u64, Box<dyn FnOnce()>>>,
    next_answer: Cell<u64>,
    /// Told when it breaks.
    waiting: RefCell<Vec<Box<dyn FnOnce()>>>,
}

impl Connection {
    fn break_off(&self) {
        if !self.is_broken.replace(true) {
            let waiting = std::mem::take(&mut *self.waiting.borrow_mut());
            waiting.into_iter().for_each(|tell| tell());
        }
    }

    fn is_answered(&self, number: u64) -> bool {
        !self.is_broken.get() && self.unanswered_from.get().is_none_or(|from| number < from)
    }
}

/// Where the answer to a request goes.
pub(crate) struct Reply<T> {
    executor: Executor,
    connection: Rc<Connection>,
    number: u64,
    delay_ms: u64,
    slot: Slot<Result<T, Lost>>,
}

impl<T: 'static> Reply<T> {
    /// Answers after the way back, unless the connection is broken by then.
    pub(crate) fn send(self, answer: T) {
        let Self { executor, connection, number, delay_ms, slot } = self;
        connection.answers.borrow_mut().insert(number, Box::new(move || slot.fill(Ok(answer))));
        loop {
            let next = connection.next_answer.get();
            let Some(answer) = connection.answers.borrow_mut().remove(&next) else { return };
            connection.next_answer.set(next + 1);
            let at = connection.last_answer.get().max(executor.now() + delay_ms + executor.between(0, 3));
            connection.last_answer.set(at);
            let connection = connection.clone();
            executor.later(at - executor.now(), move || {
                if connection.is_answered(next) {
                    answer();
                }
            });
        }
    }
}

enum Fate {
    Arrives,
    /// It and what follows it on the connection never arrives.
    RequestLost,
    AnswerLost,
    /// It arrives when nobody waits for it any more.
    Late(u64),
}

/// A process's way to a cluster.
pub(crate) struct Link {
    executor: Executor,
    network: Network,
    cluster: ClusterRef,
    line: Line,
    connection: RefCell<Rc<Connection>>,
}

impl Link {
    pub(crate) fn new(executor: &Executor, network: &Network, cluster: &ClusterRef) -> Self {
        let (executor, network, cluster) = (executor.clone(), network.clone(), cluster.clone());
        Self { executor, network, cluster, line: Line::default(), connection: RefCell::default() }
    }

    pub(crate) fn over(self, line: Line) -> Self {
        Self { line, ..self }
    }

    /// Sends a request now. `act` is what the cluster does when it arrives.
    pub(crate) fn submit<T: 'static>(
        &self,
        act: impl FnOnce(&mut Cluster, Reply<T>) + 'static,
    ) -> Slot<Result<T, Lost>> {
        let fate = self.fate();
        let (executor, slot) = (self.executor.clone(), self.executor.slot());
        let connection = self.connection();
        let number = connection.sent.replace(connection.sent.get() + 1);
        let late_ms = if let Fate::Late(ms) = fate { ms } else { 0 };
        let arrival = connection.last_arrival.get().max(executor.now() + executor.between(0, 4) + late_ms);
        connection.last_arrival.set(arrival);
        self.network.last_arrival.update(|last| last.max(arrival));
        let first = |from: &Cell<Option<u64>>| from.set(from.get().or(Some(number)));
        match fate {
            Fate::RequestLost => first(&connection.lost_from),
            Fate::AnswerLost => first(&connection.unanswered_from),
            Fate::Arrives | Fate::Late(_) => {}
        }
        if !matches!(fate, Fate::Arrives) {
            // The client gives the connection up after a time.
            let broken = connection.clone();
            executor.later(executor.between(1, 800), move || broken.break_off());
        }
        let told = slot.clone();
        connection.waiting.borrow_mut().push(Box::new(move || told.fill(Err(Lost))));
        let (cluster, replied, delay_ms) = (self.cluster.clone(), slot.clone(), self.line.answer_delay_ms);
        executor.clone().later(arrival - executor.now(), move || {
            let is_lost = connection.lost_from.get().is_some_and(|from| number >= from);
            if !is_lost && !cluster.borrow().is_down {
                let reply = Reply { executor, connection, number, delay_ms, slot: replied };
                act(&mut cluster.borrow_mut(), reply);
            } else {
                // A machine that is gone answers nothing; the client's time-out is short here.
                executor.later(200, move || connection.break_off());
            }
        });
        slot
    }

    /// Asks for what the cluster knows at once.
    pub(crate) async fn call<T: 'static>(
        &self,
        act: impl FnOnce(&mut Cluster) -> T + 'static,
    ) -> Result<T, Lost> {
        self.submit(move |cluster, reply| reply.send(act(cluster))).await
    }

    /// The present connection, or a new one in place of one that broke.
    fn connection(&self) -> Rc<Connection> {
        let mut connection = self.connection.borrow_mut();
        if connection.is_broken.get() {
            *connection = Rc::default();
        }
        connection.clone()
    }

    fn fate(&self) -> Fate {
        let Weather { fault_in, is_calm } = self.network.weather.get();
        if self.line.holds_requests && !is_calm && self.executor.one_in(HELD_IN) {
            let is_long = self.line.holds_for_minutes && self.executor.one_in(8);
            return Fate::Late(self.executor.between(1_000, if is_long { 180_000 } else { 4_000 }));
        }
        if fault_in == 0 || !self.executor.one_in(fault_in) {
            return Fate::Arrives;
        }
        match self.executor.between(0, 8) {
            0..=2 => Fate::RequestLost,
            3..=5 => Fate::AnswerLost,
            _ if self.line.is_never_late => Fate::AnswerLost,
            6 => Fate::Late(self.executor.between(10, 1_500)),
            _ => Fate::Late(self.executor.between(1_500, 20_000)),
        }
    }
}

//! Forwards a broker's responses in their order. The next one is read only when the client has taken the last, so a client that does not
//! read has one response in memory.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use strait_gateway_core::{Acknowledgement, Expected, Gate, Noted, Now, Pass, Session};
use strait_replicator_flow::clock::unix_ms;
use strait_server::{Frame, MemoryShare, WriteHalf};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep};

use super::greeting::FromBroker;
use super::outbox::Outbox;
use super::{Closed, Link};
use crate::instance::{InFlight, Instance, lock};
use crate::metrics::Reason;

/// How often a connection says again what its client uses. The gateway forgets a name after an hour.
const REPEAT_INTERVAL: Duration = Duration::from_secs(600);
/// A client that is not [stuck](Session::may_be_stuck) usually ends its transaction within this time.
const STUCK_AFTER: Duration = Duration::from_secs(1);

/// What the client gets for one request.
pub(super) enum Owed {
    Refusal {
        segments: Vec<Bytes>,
        memory: Option<MemoryShare>,
        answered: Option<oneshot::Sender<()>>,
    },
    Response(Forwarded),
    /// The requests' loop conducts a mapped login, and this loop does only what that one orders until the channel closes.
    Login(mpsc::Receiver<LoginOrder>),
}

/// A step of a mapped login, and who waits for it.
pub(super) enum LoginOrder {
    AnswerClient(Vec<Bytes>, oneshot::Sender<()>),
    /// The broker's next frame belongs to the gateway's own exchange, so the client must not see it.
    ReadBroker(oneshot::Sender<Bytes>),
}

/// A request that the broker has yet to answer.
pub(super) struct Forwarded {
    pub(super) expected: Expected,
    pub(super) write: Option<(Pass, InFlight)>,
    pub(super) reads_log: bool,
    /// It is an EndTxn whose response waits for the end of the switch.
    pub(super) is_held: bool,
    /// The requests' loop is waiting for this response.
    pub(super) answered: Option<oneshot::Sender<()>>,
}

/// The loop from the broker to the client.
pub(super) struct Responses<'a> {
    link: &'a Link<'a>,
    frames: FromBroker,
    outbox: &'a mut Outbox<WriteHalf>,
    owed: mpsc::Receiver<Owed>,
    repeated_at: Instant,
}

pub(super) fn hand_over_news(instance: &Instance, session: &mut Session) {
    let news = session.take_news();
    if !news.is_empty() {
        let now_ms = unix_ms();
        for noted in news {
            match noted {
                Noted::Name(used) => lock(&instance.usage).note(used, now_ms),
                Noted::TopicId(id) => lock(&instance.usage).note_topic(id, now_ms),
                Noted::Leader(member) => lock(&instance.usage).note_leader(member, now_ms),
                Noted::Client(observation) => lock(&instance.clients).note(observation, now_ms),
            }
        }
    }
}

/// Completes when the client may have been stuck for a while.
async fn stuck(link: &Link<'_>) {
    let may_be_stuck = || lock(&link.session).may_be_stuck();
    if may_be_stuck() {
        sleep(STUCK_AFTER).await;
    }
    if !may_be_stuck() {
        std::future::pending().await
    }
}

/// Lets the requests' loop continue, unless it has stopped.
fn resume(answered: Option<oneshot::Sender<()>>) {
    answered.map(|answered| answered.send(()));
}

impl<'a> Responses<'a> {
    pub(super) fn new(
        link: &'a Link<'a>,
        frames: FromBroker,
        outbox: &'a mut Outbox<WriteHalf>,
        owed: mpsc::Receiver<Owed>,
    ) -> Self {
        Self { link, frames, outbox, owed, repeated_at: Instant::now() }
    }

    /// Runs until nothing more is owed, or can be.
    pub(super) async fn run(mut self) -> Closed {
        let closed = match self.forward_all().await {
            Ok(()) if self.link.instance.traffic.gate().term() == self.link.route.0.term() => {
                Closed::BY_CLIENT
            }
            Ok(()) => Closed::by_switch(),
            Err(closed) => closed,
        };
        self.flush().await.err().unwrap_or(closed)
    }

    /// A client that does not read keeps the responses to its writes from being read, and a switch would wait for them.
    async fn flush(&mut self) -> Result<(), Closed> {
        let instance = self.link.instance;
        let is_in_the_way = || {
            instance.memory.responses.is_short()
                || instance.memory.requests.is_short()
                || !instance.traffic.held_for().is_zero()
        };
        self.outbox.flush(is_in_the_way).await.map_err(|error| Closed::of_client(&error, Reason::Protocol))
    }

    async fn forward_all(&mut self) -> Result<(), Closed> {
        let link = self.link;
        let mut switched = pin!(link.switched());
        loop {
            if self.owed.is_empty() || !self.frames.has_whole() {
                self.flush().await?;
            }
            let owed = tokio::select! {
                biased;
                owed = self.owed.recv() => owed,
                () = self.frames.closed() => return Err(self.broker_gone()),
                () = stuck(link) => return Err(Closed::new(Reason::Idle, "the client may be waiting for a coordinator that it has given up")),
            };
            let forwarded = match owed {
                None => return Ok(()),
                Some(Owed::Refusal { segments, memory, answered }) => {
                    self.outbox.push(segments, memory);
                    self.flush().await?;
                    resume(answered);
                    continue;
                }
                Some(Owed::Login(orders)) => {
                    Box::pin(self.serve_login(orders)).await?;
                    continue;
                }
                Some(Owed::Response(forwarded)) => forwarded,
            };
            let frame = tokio::select! {
                biased;
                frame = self.frames.next() => frame.map_err(|error| Closed::of_broker(&error))?,
                () = switched.as_mut() => return Ok(()),
            };
            self.forward(forwarded, frame.ok_or_else(|| self.broker_gone())?).await?;
        }
    }

    async fn serve_login(&mut self, mut orders: mpsc::Receiver<LoginOrder>) -> Result<(), Closed> {
        while let Some(order) = orders.recv().await {
            match order {
                LoginOrder::AnswerClient(segments, answered) => {
                    self.outbox.push(segments, None);
                    self.flush().await?;
                    resume(Some(answered));
                }
                LoginOrder::ReadBroker(read) => {
                    let frame = self.frames.next().await.map_err(|error| Closed::of_broker(&error))?;
                    drop(read.send(frame.ok_or_else(|| self.broker_gone())?.bytes));
                }
            }
        }
        Ok(())
    }

    fn broker_gone(&self) -> Closed {
        let mut session = lock(&self.link.session);
        session.on_broker_gone();
        match session.is_logged_in() {
            true => Closed::new(Reason::Broker, "the broker has closed the connection"),
            false => Closed::new(Reason::Login, "the broker has not accepted the client's login"),
        }
    }

    async fn forward(
        &mut self,
        Forwarded { expected, write, reads_log, is_held, answered }: Forwarded,
        Frame { bytes, memory }: Frame,
    ) -> Result<(), Closed> {
        let (instance, term) = (self.link.instance, self.link.route.0.term());
        instance.counters.on_response(bytes.len());
        let reply = {
            let mut session = lock(&self.link.session);
            if self.repeated_at.elapsed() >= REPEAT_INTERVAL {
                session.repeat_news();
                self.repeated_at = Instant::now();
            }
            let reply = session.on_response(expected, bytes)?;
            hand_over_news(instance, &mut session);
            reply
        };
        let ended_with =
            write.as_ref().map(|(pass, _)| *pass).filter(|_| is_held && reply.has_ended_transaction);
        if let Some((pass, in_flight)) = write {
            self.await_verdict(Some(in_flight), move |gate, now| gate.acknowledgement(pass, now)).await?;
        } else if reads_log {
            self.await_verdict(None, move |gate, now| gate.delivery(term, now)).await?;
        }
        if let Some(pass) = ended_with {
            Box::pin(self.wait_at_gate(move |gate, _| gate.lets_transactions_begin(pass).then_some(())))
                .await?;
        }
        self.outbox.push(reply.segments, memory);
        if reply.is_last {
            return Err(Closed::new(
                Reason::Switch,
                "the broker has refused a producer's first batch since the switch",
            ));
        }
        resume(answered);
        Ok(())
    }

    /// Returns when the response may reach the client, and fails if it never may.
    async fn await_verdict(
        &mut self,
        write: Option<InFlight>,
        judge: impl Fn(&Gate, Now) -> Acknowledgement,
    ) -> Result<(), Closed> {
        let traffic = &self.link.instance.traffic;
        let decide = move |gate: &Gate, now| {
            Some(judge(gate, now)).filter(|verdict| *verdict != Acknowledgement::Later)
        };
        // A write counts until its first verdict, because the switch could otherwise end in between.
        let verdict = decide(&traffic.gate(), traffic.now());
        drop(write);
        let verdict = match verdict {
            Some(verdict) => verdict,
            None => Box::pin(self.wait_at_gate(decide)).await?,
        };
        if verdict == Acknowledgement::Never { Err(Closed::by_switch()) } else { Ok(()) }
    }

    async fn wait_at_gate<T>(&mut self, decide: impl FnMut(&Gate, Now) -> Option<T>) -> Result<T, Closed> {
        self.flush().await?;
        let _held = self.link.instance.counters.count_held();
        Ok(self.link.instance.traffic.at_gate(decide).await)
    }
}

//! Forwards a client's requests in their order. A request that must wait stops the reading, so a connection holds at most one.

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use strait_gateway_core::{Action, Gate, Incoming, Need, Now, Pass, Session};
use strait_replicator_flow::clock::unix_ms;
use strait_server::{Frame, Frames, ReadHalf};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use super::greeting::ToBroker;
use super::mapped_login::MappedLogin;
use super::outbox::Outbox;
use super::responses::{Forwarded, Owed, hand_over_news};
use super::{Closed, IDLE_LIMIT, LOGIN_BYTES, LOGIN_LIMIT, Link};
use crate::instance::{InFlight, Instance, lock};
use crate::metrics::{CountedClient, Reason};

/// The default heartbeat interval of the consumer protocol, which is longer than that of the classic one.
const REJOIN_DELAY: Duration = Duration::from_secs(5);
/// By then, clients with default settings have given a request up, and sent it again on another connection.
const HOLD_LIMIT: Duration = Duration::from_secs(30);
/// After a switch, the requests that a client has sent behind a held one arrive within this time.
const PIPELINE_WAIT: Duration = Duration::from_millis(20);

/// The next frame, within the limits for how far the client is with its login. There is no session before its first request.
pub(super) async fn next_frame(
    instance: &Instance,
    frames: &mut Frames<ReadHalf>,
    session: Option<(bool, bool)>,
) -> Result<Frame, Closed> {
    let (is_logged_in, is_bare_token) = session.unwrap_or((!instance.has_sasl, false));
    if is_logged_in {
        frames.allow_requests();
        frames.count_in(Arc::clone(&instance.memory.requests));
    }
    if !is_logged_in || is_bare_token {
        frames.allow(0..=LOGIN_BYTES);
    }
    let read = async {
        frames
            .next()
            .await
            .map_err(|error| Closed::of_client(&error, Reason::Protocol))?
            .ok_or(Closed::BY_CLIENT)
    };
    match (is_logged_in, session) {
        // From here on the broker closes an idle connection, by its own setting.
        (true, Some(_)) => read.await,
        (true, None) => timeout(IDLE_LIMIT, read)
            .await
            .unwrap_or_else(|_| Err(Closed::new(Reason::Idle, "the client has sent no request"))),
        (false, _) => timeout(LOGIN_LIMIT, read).await.unwrap_or_else(|_| Err(not_logged_in())),
    }
}

fn not_logged_in() -> Closed {
    Closed::new(Reason::Login, "the client has not logged in")
}

/// The loop from the client to the broker.
pub(super) struct Requests<'a> {
    link: &'a Link<'a>,
    frames: &'a mut Frames<ReadHalf>,
    outbox: Outbox<ToBroker>,
    owing: mpsc::Sender<Owed>,
    /// Writes in the outbox that get no response.
    unanswered: Vec<InFlight>,
    client: Option<CountedClient<'a>>,
    /// The pass of an EndTxn after which the client must not begin another transaction yet.
    ended_with: Option<Pass>,
    /// Requests that bring the login no further, such as ApiVersions, must not keep the connection open.
    login_deadline: Option<Instant>,
}

/// Why the loop stops reading although the connection is intact.
enum Interrupted {
    Stopped,
    /// With the request that was being held.
    Switched(Option<Incoming>),
    Failed(Closed),
}

impl<T: Into<Closed>> From<T> for Interrupted {
    fn from(closed: T) -> Self {
        Self::Failed(closed.into())
    }
}

impl<'a> Requests<'a> {
    pub(super) fn new(
        link: &'a Link<'a>,
        frames: &'a mut Frames<ReadHalf>,
        outbox: Outbox<ToBroker>,
        owing: mpsc::Sender<Owed>,
    ) -> Self {
        Self {
            link,
            frames,
            outbox,
            owing,
            unanswered: Vec::new(),
            client: None,
            ended_with: None,
            login_deadline: None,
        }
    }

    /// Runs until `stop` completes or the term ends. The responses that are still owed can then be read for as long as the result lives.
    pub(super) async fn run(
        mut self,
        mut first: Option<Frame>,
        mut stop: Pin<&mut impl Future<Output = ()>>,
    ) -> Result<Outbox<ToBroker>, Closed> {
        let link = self.link;
        let mut interrupted = pin!(async {
            tokio::select! {
                () = stop.as_mut() => Interrupted::Stopped,
                () = link.switched() => Interrupted::Switched(None),
            }
        });
        let interruption = loop {
            if let Err(interruption) = self.forward_one(first.take(), interrupted.as_mut()).await {
                break interruption;
            }
        };
        match interruption {
            Interrupted::Failed(closed) => return Err(closed),
            Interrupted::Switched(Some(held)) if held.outlasts_term() => {
                if let Action::Forward(segments, _) = self.session(|session| session.on_request(&held))? {
                    self.outbox.push(segments, None);
                }
                self.flush().await?;
            }
            Interrupted::Switched(Some(held)) => Box::pin(self.refuse_from(held)).await,
            Interrupted::Stopped | Interrupted::Switched(None) => self.flush().await?,
        }
        Ok(self.outbox)
    }

    fn session<T>(&self, with: impl FnOnce(&mut Session) -> T) -> T {
        with(&mut lock(&self.link.session))
    }

    async fn read(&mut self) -> Result<Frame, Closed> {
        let login = self.session(|session| (session.is_logged_in(), session.expects_bare_token()));
        self.login_deadline =
            (!login.0).then(|| self.login_deadline.unwrap_or_else(|| Instant::now() + LOGIN_LIMIT));
        let read = next_frame(self.link.instance, self.frames, Some(login));
        match self.login_deadline {
            None => read.await,
            // A timeout does not end a read whose frame has arrived already.
            Some(deadline) if deadline <= Instant::now() => Err(not_logged_in()),
            Some(deadline) => timeout_at(deadline, read).await.unwrap_or_else(|_| Err(not_logged_in())),
        }
    }

    async fn flush(&mut self) -> Result<(), Closed> {
        let memory = &self.link.instance.memory.requests;
        self.outbox.flush(|| memory.is_short()).await.map_err(|error| Closed::of_broker(&error))?;
        self.unanswered.clear();
        Ok(())
    }

    async fn forward_one(
        &mut self,
        first: Option<Frame>,
        mut interrupted: Pin<&mut impl Future<Output = Interrupted>>,
    ) -> Result<(), Interrupted> {
        let instance = self.link.instance;
        if !self.frames.has_whole() || self.owing.capacity() == 0 {
            self.flush().await?;
        }
        let Frame { bytes, memory } = match first {
            Some(frame) => frame,
            None => tokio::select! {
                biased;
                interruption = interrupted.as_mut() => return Err(interruption),
                frame = self.read() => frame?,
            },
        };
        instance.counters.on_request(bytes.len());
        let (incoming, is_logged_in) =
            self.session(|session| session.read(bytes).map(|incoming| (incoming, session.is_logged_in())))?;
        if is_logged_in && self.client.is_none() {
            self.client = Some(instance.counters.count_client(incoming.client_id()));
        }
        let early = self.session(|session| session.on_arrival(&incoming, unix_ms()))?;
        if !early.is_empty() {
            self.flush().await?;
            let overtaking = Box::pin(instance.brokers_of(&self.link.route.0).unknown_producers(early)).await;
            self.session(|session| session.on_overtaking(overtaking));
        }
        let (unread, route) = (self.session(Session::take_unread_tails), &self.link.route.0);
        if !unread.is_empty() {
            self.flush().await?;
            if !Box::pin(instance.brokers_of(route).read_tails(&route.tails, &unread)).await {
                return Err(Closed::new(
                    Reason::Broker,
                    "failed to read the last copies before the failover",
                )
                .into());
            }
        }
        // Room for the response comes first, so that nothing waits between the look at the gate and the write.
        let room = self.owing.clone().reserve_owned().await.map_err(|_| Closed::BY_CLIENT)?;
        let write = match self.try_admit(&incoming) {
            Some(write) => write,
            None => Box::pin(self.hold(&incoming, interrupted.as_mut())).await?,
        };
        let awaited = match self.session(|session| session.on_request(&incoming))? {
            // A refusal can be larger than its request, so a client that does not read gets only one.
            Action::Refuse(segments) => {
                let (answered, awaited) = oneshot::channel();
                room.send(Owed::Refusal { segments, memory, answered: Some(answered) });
                Some(awaited)
            }
            Action::CheckLogin => {
                self.flush().await?;
                let (orders, ordered) = mpsc::channel(1);
                room.send(Owed::Login(ordered));
                let login =
                    MappedLogin { link: self.link, frames: self.frames, to_broker: &mut self.outbox, orders };
                return tokio::select! {
                    outcome = Box::pin(login.run(incoming)) => Ok(outcome?),
                    interruption = interrupted => Err(interruption),
                };
            }
            Action::Forward(segments, None) => {
                self.outbox.push(segments, memory);
                self.session(|session| hand_over_news(instance, session));
                self.unanswered.extend(write.map(|(_, in_flight)| in_flight));
                None
            }
            Action::Forward(segments, Some(expected)) => {
                self.outbox.push(segments, memory);
                let ending =
                    write.as_ref().map(|(pass, _)| *pass).filter(|pass| pass.is_ending_transactions());
                let is_held = ending.is_some() && incoming.ends_with_new_ids();
                if incoming.need() == Need::EndTransaction || incoming.may_begin_transaction() {
                    self.ended_with = ending.filter(|_| incoming.need() == Need::EndTransaction && !is_held);
                }
                // A write behind a held response could not be answered, and the switch would wait for it.
                let (answered, awaited) = (expected.is_awaited() || is_held).then(oneshot::channel).unzip();
                let reads_log = incoming.reads_log();
                room.send(Owed::Response(Forwarded { expected, write, reads_log, is_held, answered }));
                awaited
            }
        };
        let Some(awaited) = awaited else { return Ok(()) };
        self.flush().await?;
        tokio::select! {
            answered = awaited => answered.map_err(|_| Interrupted::Stopped),
            interruption = interrupted => Err(interruption),
        }
    }

    /// `None` if the request must wait. Otherwise what a write needs until it is answered.
    fn try_admit(&self, incoming: &Incoming) -> Option<Option<(Pass, InFlight)>> {
        let (traffic, (_, switched_at)) = (&self.link.instance.traffic, &self.link.route);
        if incoming.need() == Need::Nothing {
            let is_early = switched_at.is_some_and(|at| at.elapsed() < REJOIN_DELAY)
                && self.session(|session| session.is_too_early(incoming));
            return (!is_early).then_some(None);
        }
        let in_flight = traffic.begin_write();
        let pass = self.pass_for(incoming)(&traffic.gate(), traffic.now())?;
        Some((incoming.need() != Need::Rebalance).then_some((pass, in_flight)))
    }

    /// Asks a gate whether a write may be forwarded.
    fn pass_for(&self, incoming: &Incoming) -> impl Fn(&Gate, Now) -> Option<Pass> + use<> {
        let (term, ended_with) =
            (self.link.route.0.term(), self.ended_with.filter(|_| incoming.may_begin_transaction()));
        move |gate: &Gate, now| {
            gate.pass(term, now).filter(|_| ended_with.is_none_or(|pass| gate.lets_transactions_begin(pass)))
        }
    }

    async fn hold(
        &mut self,
        incoming: &Incoming,
        mut interrupted: Pin<&mut impl Future<Output = Interrupted>>,
    ) -> Result<Option<(Pass, InFlight)>, Interrupted> {
        self.flush().await?;
        let (instance, (_, switched_at)) = (self.link.instance, &self.link.route);
        let (_held, deadline) = (instance.counters.count_held(), Instant::now() + HOLD_LIMIT);
        loop {
            let pass_for = self.pass_for(incoming);
            let opened = async {
                match switched_at.filter(|_| incoming.need() == Need::Nothing) {
                    Some(at) => sleep_until(at + REJOIN_DELAY).await,
                    None => drop(instance.traffic.at_gate(pass_for).await),
                }
            };
            tokio::select! {
                biased;
                interruption = interrupted.as_mut() => return Err(match interruption {
                    Interrupted::Switched(_) => Interrupted::Switched(Some(incoming.clone())),
                    other => other,
                }),
                // A client that has given up has sent the request again on another connection, and this copy must not follow it.
                () = self.frames.closed() => return Err(Closed::BY_CLIENT.into()),
                () = sleep_until(deadline) => return Err(Closed::new(Reason::Switch, format!("a request was held for {HOLD_LIMIT:?}")).into()),
                () = opened => {}
            }
            if let Some(write) = self.try_admit(incoming) {
                return Ok(write);
            }
        }
    }

    /// Tells the client that the held request, and those behind it, must go to another broker.
    async fn refuse_from(&mut self, mut incoming: Incoming) {
        let mut memory = None;
        while let Some(segments) = self.session(|session| session.on_switch(&incoming))
            && self.owing.send(Owed::Refusal { segments, memory, answered: None }).await.is_ok()
            && let Ok(Ok(frame)) = timeout(PIPELINE_WAIT, self.read()).await
            && let Ok(next) = self.session(|session| session.read(frame.bytes))
        {
            (incoming, memory) = (next, frame.memory);
        }
    }
}

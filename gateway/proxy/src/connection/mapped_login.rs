//! Conducts a mapped login: first the client's exchange with the gateway, and then the gateway's with the broker. No other request of this
//! client is read meanwhile, and any failure ends the connection.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use strait_client::{Relay, log_in_over};
use strait_gateway_core::{Denial, Incoming, LoginStep, Users, Verified};
use strait_server::{Frames, ReadHalf};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{sleep, timeout};

use super::greeting::ToBroker;
use super::outbox::Outbox;
use super::requests::next_frame;
use super::responses::LoginOrder;
use super::{Closed, LOGIN_LIMIT, Link};
use crate::instance::lock;
use crate::metrics::Reason;

/// As in Kafka, a refusal is delayed to slow down guessing.
const DENIAL_DELAY: Duration = Duration::from_millis(100);

pub(super) struct MappedLogin<'a> {
    pub(super) link: &'a Link<'a>,
    pub(super) frames: &'a mut Frames<ReadHalf>,
    pub(super) to_broker: &'a mut Outbox<ToBroker>,
    /// The responses' loop has the other two ends of the connections.
    pub(super) orders: mpsc::Sender<LoginOrder>,
}

impl MappedLogin<'_> {
    /// `first` is the request with which the client has begun its exchange.
    pub(super) async fn run(mut self, first: Incoming) -> Result<(), Closed> {
        let (link, cluster) = (self.link, self.link.route.0.cluster());
        let table = link.instance.logins.as_ref().ok_or_else(Closed::by_revocation)?.current();
        let verified = timeout(LOGIN_LIMIT, self.verify(first, &table.passwords))
            .await
            .map_err(|_| Closed::new(Reason::Login, "the client has not logged in"))??;
        let user = table.users.get(verified.user()).ok_or_else(Closed::by_revocation)?;
        let config = user.configs.get(cluster).ok_or_else(Closed::by_revocation)?;
        // A later login is by the same user, so the first entry stays.
        drop(link.user.set(Arc::clone(user)));
        // The file may have changed during the exchange.
        if link.is_revoked() {
            return Err(Closed::by_revocation());
        }
        let failure = match timeout(LOGIN_LIMIT, log_in_over(&mut self, config, &link.address)).await {
            Ok(Ok(lifetime)) => {
                let answer = lock(&link.session).on_mapped_login(verified, lifetime)?;
                return self.answer(answer).await;
            }
            Ok(Err(error)) if error.is_unauthorized() => {
                lock(&link.session).on_mapped_login_refused(verified.user(), error.to_string());
                return Err(self.deny(verified.denied(cluster, &error.to_string())?).await);
            }
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("no answer within {LOGIN_LIMIT:?}"),
        };
        // Clients retry after a closed connection, but may give up after an error.
        Err(Closed::new(
            Reason::Broker,
            format!("failed to log in at {cluster} for {}: {failure}", verified.user()),
        ))
    }

    async fn verify(&mut self, mut request: Incoming, users: &Users) -> Result<Verified, Closed> {
        let mut random = [0; 16];
        getrandom::fill(&mut random).map_err(|error| Closed::new(Reason::Login, error))?;
        let nonce = format!("{:032x}", u128::from_be_bytes(random));
        let mut check = lock(&self.link.session).check_login(users, &nonce)?;
        loop {
            match check.on_request(request)? {
                LoginStep::Challenge(challenge) => self.answer(challenge).await?,
                LoginStep::Verified(verified) => return Ok(verified),
                LoginStep::Denied(denial) => return Err(self.deny(denial).await),
            }
            request =
                check.read(next_frame(self.link.instance, self.frames, Some((false, true))).await?.bytes)?;
        }
    }

    async fn deny(&mut self, Denial { answer, reason }: Denial) -> Closed {
        sleep(DENIAL_DELAY).await;
        drop(self.answer(answer).await);
        Closed::new(Reason::Login, reason)
    }

    async fn answer(&mut self, frame: Vec<Bytes>) -> Result<(), Closed> {
        self.order(|answered| LoginOrder::AnswerClient(frame, answered)).await.ok_or(Closed::BY_CLIENT)
    }

    /// `None` if the responses' loop has ended.
    async fn order<T>(&mut self, order: impl FnOnce(oneshot::Sender<T>) -> LoginOrder) -> Option<T> {
        let (done, awaited) = oneshot::channel();
        self.orders.send(order(done)).await.ok()?;
        awaited.await.ok()
    }
}

impl Relay for MappedLogin<'_> {
    fn exchange(&mut self, request: Vec<Bytes>) -> BoxFuture<'_, io::Result<Bytes>> {
        Box::pin(async move {
            self.to_broker.push(request, None);
            self.to_broker.flush(|| false).await?;
            self.order(LoginOrder::ReadBroker).await.ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
        })
    }
}

//! Requests in flight.

use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use strait_wire::api_key::ApiKey;
use strait_wire::codec::{Request, response_body};
use tokio::sync::oneshot;
use tokio::time::{Instant, Sleep, timeout};

use super::shared::Shared;
use super::throttle::throttle_of;
use crate::error::ConnectionError;

/// So many request timeouts a request may take at most while bytes move.
const LONGEST_TRANSFER: u32 = 10;

/// A request with its response, as connections send it.
pub trait Call: Request<Response: 'static> {}

impl<R: Request<Response: 'static>> Call for R {}

/// A request in flight, before its response is decoded.
pub(super) struct Exchange {
    shared: Arc<Shared>,
    api: ApiKey,
    response: oneshot::Receiver<Bytes>,
}

impl Exchange {
    pub(super) fn new(shared: Arc<Shared>, api: ApiKey, response: oneshot::Receiver<Bytes>) -> Self {
        Self { shared, api, response }
    }

    fn poll_frame(&mut self, context: &mut Context<'_>) -> Poll<Result<Bytes, ConnectionError>> {
        Pin::new(&mut self.response).poll(context).map(|frame| frame.map_err(|_| self.shared.closed_error()))
    }

    /// Closes the connection: a late response would be taken for that of the next request.
    fn timed_out(&self, after: Duration) -> ConnectionError {
        self.shared.close("a response timed out");
        ConnectionError::Timeout { address: self.shared.address.clone(), api: self.api, after }
    }

    pub(super) async fn within(mut self, after: Duration) -> Result<Bytes, ConnectionError> {
        let frame = timeout(after, std::future::poll_fn(|context| self.poll_frame(context))).await;
        frame.unwrap_or_else(|_| Err(self.timed_out(after)))
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        if self.response.try_recv() == Err(oneshot::error::TryRecvError::Empty) {
            self.shared.on_abandoned();
        }
    }
}

/// The response to a submitted request.
pub struct Pending<R> {
    exchange: Exchange,
    timeout: Pin<Box<Sleep>>,
    /// Until when the timeout can be extended.
    latest: Instant,
    version: i16,
    request: PhantomData<fn() -> R>,
}

impl<R: Call> Future for Pending<R> {
    type Output = Result<R::Response, ConnectionError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let frame = match self.exchange.poll_frame(context) {
            Poll::Ready(frame) => frame?,
            Poll::Pending => {
                return self.poll_timeout(context).map(|()| {
                    let after = self.exchange.shared.request_timeout;
                    Err(self.exchange.timed_out(after))
                });
            }
        };
        Poll::Ready(self.read(frame))
    }
}

impl<R: Call> Pending<R> {
    pub(super) fn new(exchange: Exchange, timeout: Pin<Box<Sleep>>, version: i16) -> Self {
        Self { exchange, latest: timeout.deadline(), timeout, version, request: PhantomData }
    }

    /// Counts the timeout from when the connection last moved bytes: on a slow line a large request or response would
    /// time out each time that it is tried.
    #[must_use]
    pub fn while_transferring(mut self) -> Self {
        self.latest += self.exchange.shared.request_timeout * (LONGEST_TRANSFER - 1);
        self
    }

    fn poll_timeout(&mut self, context: &mut Context<'_>) -> Poll<()> {
        loop {
            std::task::ready!(self.timeout.as_mut().poll(context));
            let shared = &self.exchange.shared;
            let extended =
                shared.last_transfer.get().map(|at| (at + shared.request_timeout).min(self.latest));
            match extended.filter(|extended| *extended > self.timeout.deadline()) {
                Some(extended) => self.timeout.as_mut().reset(extended),
                None => return Poll::Ready(()),
            }
        }
    }

    fn read(&self, frame: Bytes) -> Result<R::Response, ConnectionError> {
        let shared = &self.exchange.shared;
        match response_body::<R>(frame, self.version) {
            Ok((_, response)) => {
                shared.on_throttle(throttle_of(&response));
                Ok(response)
            }
            Err(source) => {
                shared.close("invalid response");
                Err(ConnectionError::Decode { address: shared.address.clone(), api: R::KEY, source })
            }
        }
    }
}

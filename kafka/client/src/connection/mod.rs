//! A connection to one broker: requests are sent in call order, responses arrive in the same order.

// The TLS handshake.
mod tls;
// The task that reads and writes frames, and its state.
mod frames;
mod io_task;
mod shared;
// Requests in flight, and throttling by quotas.
mod exchange;
mod throttle;
mod transfer;
// Supported versions.
mod versions;
// Authentication.
mod exclusive;
mod reauthentication;
mod sasl;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use strait_wire::codec::{Request, request_frame};
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout};

use crate::config::ClientConfig;
use crate::error::{ConnectionError, UnsupportedApiError};
use crate::security::Identity;
use crate::sync::lock;
use crate::transport::BoxedStream;
use exchange::Exchange;
use reauthentication::keep_authenticated;
use sasl::Authenticator;
use shared::{Outgoing, Queued, Shared};
use tls::{Opened, Presented};

pub use exchange::{Call, Pending};
pub use sasl::{Relay, log_in_over};

/// A connection to one broker; clones share it.
#[derive(Clone, Debug)]
pub struct Connection {
    shared: Arc<Shared>,
}

impl Connection {
    /// Connects, asks for the supported versions, and authenticates. The future is boxed so that it is compiled here, and not
    /// again in each crate that polls it.
    pub fn open<'a>(
        config: &'a ClientConfig,
        address: &'a str,
    ) -> BoxFuture<'a, Result<Self, ConnectionError>> {
        Box::pin(Self::establish(config, address, Presented::Own))
    }

    /// The same on behalf of somebody else, whose SASL credentials `config` has. It presents only `identity`, and never the certificate
    /// of `config`.
    pub fn open_for<'a>(
        config: &'a ClientConfig,
        address: &'a str,
        identity: Option<Identity>,
    ) -> BoxFuture<'a, Result<Self, ConnectionError>> {
        Box::pin(Self::establish(config, address, Presented::Other(identity)))
    }

    async fn establish(
        config: &ClientConfig,
        address: &str,
        presented: Presented,
    ) -> Result<Self, ConnectionError> {
        // The credentials come first, so that no connection is opened while their issuer is unreachable.
        let login = match Authenticator::of(config) {
            Some(authenticator) => Some((authenticator.prepare(address).await?, authenticator)),
            None => None,
        };
        let connection = Self::over(config, address, connect(config, address, presented).await?);
        connection.negotiate().await?;
        if let Some((prepared, authenticator)) = login {
            let lifetime = connection.authenticate(&authenticator, prepared).await?;
            keep_authenticated(&connection, authenticator, lifetime);
        }
        Ok(connection)
    }

    fn over(config: &ClientConfig, address: &str, opened: Opened) -> Self {
        let (requests, queue) = mpsc::channel(config.max_in_flight.max(1));
        let shared = Arc::new(Shared::new(config, address, requests, opened.certificates));
        io_task::spawn(opened.stream, queue, &shared, config.max_frame_bytes);
        Self { shared }
    }

    pub fn address(&self) -> &str {
        &self.shared.address
    }

    /// The certificates in DER that the broker presented, its own first; none without TLS.
    pub fn broker_certificates(&self) -> impl Iterator<Item = &[u8]> {
        self.shared.certificates.iter().map(AsRef::as_ref)
    }

    pub fn is_closed(&self) -> bool {
        self.shared.close_if_silent();
        self.shared.closed.load(Ordering::Acquire)
    }

    /// Until when no request is sent because of quotas; `None` while the client is not throttled.
    pub fn throttled_until(&self) -> Option<Instant> {
        self.shared.throttled_until()
    }

    /// The highest version that client and broker support.
    pub fn version_of<R: Request>(&self) -> Result<i16, UnsupportedApiError> {
        let (broker_min, broker_max) =
            lock(&self.shared.versions).get(&R::KEY.0).copied().unwrap_or((-1, -1));
        let highest = broker_max.min(R::MAX_VERSION);
        if highest >= broker_min.max(R::MIN_VERSION) && highest >= 0 {
            return Ok(highest);
        }
        let address = self.shared.address.clone();
        let (our_min, our_max) = (R::MIN_VERSION, R::MAX_VERSION);
        Err(UnsupportedApiError { address, api: R::KEY, broker_min, broker_max, our_min, our_max })
    }

    /// Sends a request at the highest common version and waits for the response.
    pub async fn call<R: Call>(&self, request: &R) -> Result<R::Response, ConnectionError> {
        let version = self.version_of::<R>()?;
        self.call_at(request, version).await
    }

    /// Sends a request at the highest common version, but `highest` at most.
    pub(crate) async fn call_up_to<R: Call>(
        &self,
        request: &R,
        highest: i16,
    ) -> Result<R::Response, ConnectionError> {
        let version = self.version_of::<R>()?.min(highest);
        self.call_at(request, version).await
    }

    pub async fn call_at<R: Call>(&self, request: &R, version: i16) -> Result<R::Response, ConnectionError> {
        self.submit(request, version)?.await
    }

    /// Sends a request without waiting for its response.
    pub fn submit<R: Call>(&self, request: &R, version: i16) -> Result<Pending<R>, ConnectionError> {
        let exchange = self.exchange(request, version)?;
        let begin = self.throttled_until().unwrap_or_else(Instant::now);
        let timeout = Box::pin(tokio::time::sleep_until(begin + self.shared.request_timeout));
        Ok(Pending::new(exchange, timeout, version))
    }

    /// Sends a request that has no response: a produce request with `acks=0`.
    pub fn submit_without_response<R: Call>(&self, request: &R, version: i16) -> Result<(), ConnectionError> {
        let shared = &self.shared;
        if self.is_closed() {
            return Err(shared.closed_error());
        }
        shared.in_flight.fetch_add(1, Ordering::AcqRel);
        let (outgoing, _) = self.outgoing(request, version)?;
        let queued = shared.requests.try_send(Queued::Request(Outgoing { response: None, ..outgoing }));
        shared.on_completed();
        queued.map_err(|refused| match refused {
            TrySendError::Full(_) => self.too_many(),
            TrySendError::Closed(_) => shared.closed_error(),
        })
    }

    fn exchange<R: Request>(&self, request: &R, version: i16) -> Result<Exchange, ConnectionError> {
        let shared = &self.shared;
        if self.is_closed() {
            return Err(shared.closed_error());
        }
        let before = shared.in_flight.fetch_add(1, Ordering::AcqRel);
        if before >= shared.max_in_flight {
            shared.on_completed();
            return Err(self.too_many());
        }
        let (outgoing, response) = self.outgoing(request, version)?;
        shared.requests.try_send(Queued::Request(outgoing)).map_err(|refused| {
            shared.on_completed();
            match refused {
                TrySendError::Full(_) => self.too_many(),
                TrySendError::Closed(_) => shared.closed_error(),
            }
        })?;
        Ok(Exchange::new(shared.clone(), R::KEY, response))
    }

    /// Encodes a request that is counted as in flight.
    fn outgoing<R: Request>(
        &self,
        request: &R,
        version: i16,
    ) -> Result<(Outgoing, oneshot::Receiver<Bytes>), ConnectionError> {
        let shared = &self.shared;
        let correlation_id = shared.next_correlation.fetch_add(1, Ordering::AcqRel) & i32::MAX;
        let frame = request_frame(request, version, correlation_id, &shared.client_id).map_err(|source| {
            shared.on_completed();
            ConnectionError::Encode { address: shared.address.clone(), api: R::KEY, source }
        })?;
        let (sender, response) = oneshot::channel();
        Ok((Outgoing { correlation_id, frame, response: Some(sender) }, response))
    }

    fn too_many(&self) -> ConnectionError {
        let limit = self.shared.max_in_flight;
        ConnectionError::TooManyInFlight { address: self.shared.address.clone(), limit }
    }
}

/// Opens a stream to a broker on behalf of somebody else, who sends the requests and logs in. It uses the transport and the trusted
/// certificates of `config`, but presents only `identity`, and never the certificate of `config`.
pub async fn open_stream_for(
    config: &ClientConfig,
    address: &str,
    identity: Option<Identity>,
) -> Result<BoxedStream, ConnectionError> {
    Ok(connect(config, address, Presented::Other(identity)).await?.stream)
}

/// Opens a stream and encrypts it, within the connect timeout.
async fn connect(
    config: &ClientConfig,
    address: &str,
    presented: Presented,
) -> Result<Opened, ConnectionError> {
    let opened = timeout(config.connect_timeout, async {
        let opened = config.transport.open(address).await;
        let stream =
            opened.map_err(|source| ConnectionError::Connect { address: address.to_owned(), source })?;
        match &config.security.tls {
            Some(settings) => {
                tls::connect(settings, config.transport.inline_pem(), presented, address, stream).await
            }
            None => Ok(Opened { stream, certificates: Vec::new() }),
        }
    });
    opened.await.unwrap_or_else(|_| {
        let (address, after) = (address.to_owned(), config.connect_timeout);
        Err(ConnectionError::ConnectTimeout { address, after })
    })
}

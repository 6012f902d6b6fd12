//! One client: each frame is answered before the next one is read, or together with it, so responses are in
//! request order.

// A connection that was just accepted.
mod accepted;
// Authentication.
mod authentication;
// From frames to replies; requests that are answered together.
mod requests;
// Responses with ranges of files.
mod write;

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use strait_sasl::SaslSession;
use strait_server::{Frame, Frames, ReadHalf, WriteHalf};
use strait_wire::api_key::ApiKey;
use strait_wire::codec::{Decoder, RequestHeader};
use tokio::io::AsyncWriteExt;

use crate::request::Session;
use crate::server::sasl::Sasl;
use crate::state::node::Node;
use crate::system::clock::monotonic_ms;

pub(crate) use accepted::AcceptedConnection;

/// How long closing a stream with TLS may take.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// A client's connection.
struct Connection {
    node: Arc<Node>,
    session: Arc<Session>,
    /// How clients authenticate where they have to.
    sasl: Option<Arc<Sasl>>,
    sasl_session: Option<SaslSession>,
    frames: Frames<ReadHalf>,
    writer: WriteHalf,
    idle: Option<Duration>,
}

impl Connection {
    /// Serves the client until it disconnects, is idle for too long, sends what can't be answered, or `stop` completes
    /// between two requests.
    async fn run(mut self, stop: Pin<&mut impl Future<Output = ()>>) {
        if let Err(error) = self.serve(stop).await
            && !is_gone(&error)
        {
            tracing::info!(peer = %self.session.peer, principal = self.session.principal, %error, "closed the client connection");
        }
        let _ = tokio::time::timeout(SHUTDOWN_TIMEOUT, self.writer.shutdown()).await;
    }

    async fn serve(&mut self, mut stop: Pin<&mut impl Future<Output = ()>>) -> io::Result<()> {
        if let Some(sasl) = self.sasl.clone() {
            let is_known = tokio::select! {
                is_known = self.authenticate(&sasl) => is_known?,
                () = stop.as_mut() => false,
            };
            if !is_known {
                return Ok(());
            }
        }
        loop {
            // What came before the stop is answered.
            let frame = if self.frames.has_whole() {
                self.next_frame().await?
            } else {
                tokio::select! {
                    frame = self.next_frame() => frame?,
                    () = stop.as_mut() => None,
                }
            };
            let Some(frame) = frame else { return Ok(()) };
            let (header, request) = match self.received(frame) {
                Ok(received) => received,
                Err(reason) => return self.close(reason),
            };
            if self.begins_again(&header) {
                match self.again(header, request.body).await? {
                    true => continue,
                    false => return Ok(()),
                }
            }
            if self.is_expired() {
                return self.close("the client's SASL session expired without re-authentication".to_owned());
            }
            let requests = self.with_following(request).await;
            let Some((call, replies)) = self.replies(requests).await else { return Ok(()) };
            let Some(throttle_ms) = self.send(&call, replies).await? else { return Ok(()) };
            if throttle_ms > 0 && !self.stays_after_silence(throttle_ms, stop.as_mut()).await {
                return Ok(());
            }
        }
    }

    /// Closes the connection for a reason that is logged.
    fn close(&self, reason: String) -> io::Result<()> {
        tracing::info!(peer = %self.session.peer, principal = self.session.principal, reason, "closed the client connection");
        Ok(())
    }

    /// Reads nothing from a throttled client for a while (KIP-219). False: it disconnected, or the broker stops.
    async fn stays_after_silence(
        &mut self,
        throttle_ms: i32,
        stop: Pin<&mut impl Future<Output = ()>>,
    ) -> bool {
        let throttle = Duration::from_millis(throttle_ms.unsigned_abs().into());
        tokio::select! {
            () = tokio::time::sleep(throttle) => true,
            () = self.frames.closed() => false,
            () = stop => false,
        }
    }

    /// None where the client disconnected or was idle for too long.
    async fn next_frame(&mut self) -> io::Result<Option<Frame>> {
        let next = self.frames.next();
        match self.idle {
            Some(idle) => tokio::time::timeout(idle, next).await.unwrap_or(Ok(None)),
            None => next.await,
        }
    }

    /// A handshake begins another authentication where sessions end.
    fn begins_again(&mut self, header: &RequestHeader) -> bool {
        let session = self.sasl_session.as_mut();
        ApiKey(header.api_key) == ApiKey::SASL_HANDSHAKE
            && session.is_some_and(|session| session.may_begin_again(monotonic_ms()))
    }

    fn is_expired(&self) -> bool {
        self.sasl_session.as_ref().is_some_and(|session| session.is_expired(monotonic_ms()))
    }

    async fn again(&mut self, header: RequestHeader, body: Decoder) -> io::Result<bool> {
        let (Some(sasl), Some(session)) = (self.sasl.clone(), self.sasl_session.clone()) else {
            return Ok(false);
        };
        self.authenticate_again(&sasl, session, (header, body)).await
    }
}

/// Whether the client closed the connection, which is not logged.
fn is_gone(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    matches!(error.kind(), BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof)
}

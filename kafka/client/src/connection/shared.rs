//! The state that a connection shares with its task and with its pending requests.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use rustls::pki_types::CertificateDer;
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::time::Instant;

use super::tls::is_refusal;
use super::transfer::LastTransfer;
use crate::config::ClientConfig;
use crate::error::ConnectionError;
use crate::sync::lock;

/// A request to be written.
#[derive(Debug)]
pub(super) struct Outgoing {
    pub(super) correlation_id: i32,
    pub(super) frame: Vec<Bytes>,
    /// Receives the response; `None` for a request without one.
    pub(super) response: Option<oneshot::Sender<Bytes>>,
}

/// An entry of a connection's queue.
#[derive(Debug)]
pub(super) enum Queued {
    Request(Outgoing),
    /// These requests have the connection for themselves until their sender is dropped.
    Exclusive(mpsc::Receiver<Outgoing>),
}

/// Why a connection is closed.
#[derive(Clone, Debug, Default)]
struct CloseReason {
    text: String,
    /// The broker refused the client's credentials.
    refused: bool,
}

#[derive(Debug)]
pub(super) struct Shared {
    pub(super) address: String,
    pub(super) client_id: String,
    pub(super) request_timeout: Duration,
    pub(super) max_in_flight: usize,
    /// What the broker presented.
    pub(super) certificates: Vec<CertificateDer<'static>>,
    pub(super) next_correlation: AtomicI32,
    pub(super) in_flight: AtomicUsize,
    pub(super) versions: Mutex<BTreeMap<i16, (i16, i16)>>,
    throttled_until: Mutex<Option<Instant>>,
    pub(super) requests: mpsc::Sender<Queued>,
    pub(super) last_transfer: LastTransfer,
    pub(super) closed: AtomicBool,
    close_reason: Mutex<CloseReason>,
    /// When a caller stopped waiting for a response, if none has arrived since.
    abandoned_at: Mutex<Option<Instant>>,
    /// Ends the task.
    pub(super) ended: Arc<Notify>,
}

impl Shared {
    pub(super) fn new(
        config: &ClientConfig,
        address: &str,
        requests: mpsc::Sender<Queued>,
        certificates: Vec<CertificateDer<'static>>,
    ) -> Self {
        Self {
            address: address.to_owned(),
            client_id: config.client_id.clone(),
            request_timeout: config.request_timeout,
            max_in_flight: config.max_in_flight,
            certificates,
            next_correlation: AtomicI32::new(0),
            in_flight: AtomicUsize::new(0),
            versions: Mutex::default(),
            throttled_until: Mutex::default(),
            requests,
            last_transfer: LastTransfer::default(),
            closed: AtomicBool::new(false),
            close_reason: Mutex::default(),
            abandoned_at: Mutex::default(),
            ended: Arc::default(),
        }
    }

    pub(super) fn close(&self, reason: &str) {
        self.close_because(CloseReason { text: reason.to_owned(), refused: false });
    }

    /// Closes after a failed authentication.
    pub(super) fn close_refused(&self, error: &ConnectionError) {
        self.close_because(CloseReason { text: error.to_string(), refused: error.is_unauthorized() });
    }

    /// Closes after the end of the task.
    pub(super) fn close_after(&self, outcome: io::Result<()>) {
        match outcome {
            Ok(()) => self.close("closed"),
            Err(error) => {
                let refused = is_refusal(&error);
                let text = if refused { format!("TLS: {error}") } else { error.to_string() };
                self.close_because(CloseReason { text, refused });
            }
        }
    }

    /// The first reason is kept, unless a later one is a refusal: a broker may close the connection at the same time.
    fn close_because(&self, reason: CloseReason) {
        let mut close_reason = lock(&self.close_reason);
        if !self.closed.swap(true, Ordering::AcqRel) || reason.refused {
            *close_reason = reason;
        }
        self.ended.notify_one();
    }

    pub(super) fn closed_error(&self) -> ConnectionError {
        let (address, reason) = (self.address.clone(), lock(&self.close_reason).clone());
        match reason.refused {
            true => ConnectionError::Unauthorized { address, reason: reason.text },
            false => ConnectionError::Closed { address, reason: reason.text },
        }
    }

    /// A request is no longer in flight.
    pub(super) fn on_completed(&self) {
        self.in_flight.fetch_sub(1, Ordering::AcqRel);
        *lock(&self.abandoned_at) = None;
    }

    pub(super) fn on_abandoned(&self) {
        lock(&self.abandoned_at).get_or_insert_with(Instant::now);
    }

    /// Enforces the timeout of a request that nobody awaits. The system sends no keepalive while data is unacknowledged, so a
    /// connection to a lost machine would otherwise seem open for a quarter of an hour.
    pub(super) fn close_if_silent(&self) {
        let overdue = lock(&self.abandoned_at).take_if(|at| at.elapsed() >= self.request_timeout);
        if overdue.is_some() && self.in_flight.load(Ordering::Acquire) > 0 {
            self.close("a response timed out");
        }
    }

    pub(super) fn on_throttle(&self, last: Duration) {
        let until = (!last.is_zero()).then(|| Instant::now() + last.min(self.request_timeout));
        let mut throttled_until = lock(&self.throttled_until);
        *throttled_until = (*throttled_until).max(until);
    }

    pub(super) fn throttled_until(&self) -> Option<Instant> {
        lock(&self.throttled_until).filter(|until| *until > Instant::now())
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        self.ended.notify_one();
    }
}

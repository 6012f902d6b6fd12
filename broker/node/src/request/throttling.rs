//! What a request uses of its client's quotas, and for how long the client is throttled.

use std::time::Duration;

use strait_broker_core::quota::{QuotaClient, QuotaKind};

use super::context::RequestContext;
use crate::system::clock::monotonic_ms;

const REQUESTS: QuotaKind = QuotaKind::RequestPercentage;

impl RequestContext {
    /// The client to which quotas apply.
    pub(crate) fn quota_client(&self) -> QuotaClient<'_> {
        let principal = self.session.principal.as_str();
        let user = principal.split_once(':').map_or(principal, |(_, name)| name);
        QuotaClient { user, client_id: &self.client_id }
    }

    /// For requests of other brokers.
    pub(crate) fn exempt_from_quotas(&self) {
        self.exemption.get_or_init(|| ());
    }

    fn has_quota(&self, kind: QuotaKind) -> bool {
        self.node.quotas.has(kind) && self.exemption.get().is_none()
    }

    /// Notes that the client used something. Returns for how many milliseconds the client is throttled.
    pub(crate) fn used(&self, kind: QuotaKind, amount: usize) -> i32 {
        self.record(kind, amount as f64)
    }

    fn record(&self, kind: QuotaKind, amount: f64) -> i32 {
        if !self.has_quota(kind) {
            return 0;
        }
        let throttle_ms = self.node.quotas.usage().record(kind, self.quota_client(), amount, monotonic_ms());
        i32::try_from(throttle_ms).unwrap_or(i32::MAX)
    }

    /// Notes that something is not used after all.
    pub(crate) fn gave_back(&self, kind: QuotaKind, amount: usize) {
        if self.has_quota(kind) {
            self.node.quotas.usage().note(kind, self.quota_client(), -(amount as f64), monotonic_ms());
        }
    }

    /// What the client may use at once.
    pub(crate) fn largest(&self, kind: QuotaKind) -> usize {
        if !self.has_quota(kind) {
            return usize::MAX;
        }
        let largest = self.node.quotas.usage().largest(kind, self.quota_client());
        largest.map_or(usize::MAX, |largest| largest as usize)
    }

    /// Works on the request, and counts the time where there are quotas of it.
    pub(crate) async fn metered<T>(&self, work: impl Future<Output = T>) -> T {
        match self.has_quota(REQUESTS) {
            true => self.thread_time.of(work).await,
            false => work.await,
        }
    }

    /// Counts the time of threads without holding the client back for it now.
    pub(crate) fn note_thread_time(&self) {
        if self.has_quota(REQUESTS) {
            let percent = percent(self.thread_time.take());
            self.node.quotas.usage().note(REQUESTS, self.quota_client(), percent, monotonic_ms());
        }
    }

    /// Counts the time of threads against the client's quota. Returns for how many milliseconds the client is throttled.
    pub(crate) fn request_throttle_ms(&self) -> i32 {
        if !self.has_quota(REQUESTS) {
            return 0;
        }
        self.record(REQUESTS, percent(self.thread_time.take()))
    }
}

/// Of a thread's second.
fn percent(time: Duration) -> f64 {
    100.0 * time.as_secs_f64()
}

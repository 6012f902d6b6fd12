//! The quota of partitions that requests create and delete (`ControllerMutationQuota`).

use std::sync::{Mutex, PoisonError};

use strait_broker_core::quota::{Mutation, QuotaKind};

use crate::request::RequestContext;
use crate::state::controller::ChangeError;
use crate::system::clock::monotonic_ms;

/// The quota of one request.
#[derive(Debug)]
pub(crate) struct MutationQuota<'a> {
    context: &'a RequestContext,
    is_strict: bool,
    /// Until when the client is throttled.
    until_ms: Mutex<i64>,
}

impl<'a> MutationQuota<'a> {
    /// `strict_since` is the first version whose clients know that a change may be refused.
    pub(crate) fn new(context: &'a RequestContext, strict_since: i16) -> Self {
        Self { context, is_strict: context.version >= strict_since, until_ms: Mutex::new(0) }
    }

    /// Takes partitions from the quota, which may be exceeded.
    pub(crate) fn ask(&self, partitions: usize) -> Result<(), ChangeError> {
        let quotas = &self.context.node.quotas;
        if !quotas.has(QuotaKind::ControllerMutationRate) {
            return Ok(());
        }
        let (client, now_ms) = (self.context.quota_client(), monotonic_ms());
        let outcome = quotas.usage().mutate(client, partitions as f64, self.is_strict, now_ms);
        let (throttle_ms, allowed) = match outcome {
            Mutation::Made { throttle_ms } => (throttle_ms, Ok(())),
            Mutation::Refused { throttle_ms } => (throttle_ms, Err(ChangeError::Throttled)),
        };
        if throttle_ms > 0 {
            *self.until_ms.lock().unwrap_or_else(PoisonError::into_inner) =
                now_ms.saturating_add(throttle_ms);
        }
        allowed
    }

    /// For how long the client is throttled from now on.
    pub(crate) fn throttle_ms(&self) -> i32 {
        let until_ms = *self.until_ms.lock().unwrap_or_else(PoisonError::into_inner);
        i32::try_from(until_ms.saturating_sub(monotonic_ms()).max(0)).unwrap_or(i32::MAX)
    }
}

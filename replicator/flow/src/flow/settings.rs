//! What a flow runs on, which can change while it runs.

use std::collections::BTreeMap;
use std::sync::Arc;

use strait_replicator_core::topic_partition::TopicPartition;
use strait_replicator_core::topic_plan::Pairing;
use tokio::sync::watch;

use crate::configuration::Flow;

/// The settings of a flow, and what was asked of single partitions.
#[derive(Clone, Debug, PartialEq)]
pub struct FlowSettings {
    pub flow: Arc<Flow>,
    /// Each is done once, by whoever copies the partition.
    pub requests: Arc<Requests>,
    /// When somebody asked for a restart last, milliseconds since 1970.
    pub restarted_at_ms: i64,
    /// Grows whenever a move makes a flow of this pair begin or stop; 0 if none has.
    pub copies_generation: i64,
    /// A failover may have left records that exist only at the target, and nobody has decided about them yet.
    pub has_unsent_at_target: bool,
    pub pairing: Pairing,
    /// Whether changes are known that the target keeps. Nothing is copied before.
    pub is_known: bool,
    /// Why they are not.
    pub unreadable: Option<Unreadable>,
    /// Greater with each change.
    pub version: u64,
}

/// Why the target's changes can't be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreadable {
    pub reason: String,
    pub is_unauthorized: bool,
}

pub type Requests = BTreeMap<TopicPartition, Request>;

/// What is asked of a partition, with the setting of the flow that asks for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    pub setting: String,
    pub kind: RequestKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestKind {
    /// Copying resumes at this offset of the source. If that was the `latest` offset, a partition that has copied further since the
    /// request was made stays where it is. A topic that `is_restored` has only padding before the offset, so nothing is lost by it.
    Reset { offset: i64, is_latest: bool, is_restored: bool },
    /// Records of the source from the first offset to the last are not copied.
    Skip { first_offset: i64, last_offset: i64 },
    /// The records at which the partition stands are not copied.
    SkipRefused,
    /// The partition passes the loss at which a policy has stopped it.
    AcceptLoss,
}

impl Request {
    pub(super) fn is_reset(&self) -> bool {
        matches!(self.kind, RequestKind::Reset { .. })
    }
}

impl FlowSettings {
    pub fn new(flow: Flow) -> Self {
        Self {
            flow: Arc::new(flow),
            requests: Arc::default(),
            restarted_at_ms: 0,
            copies_generation: 0,
            has_unsent_at_target: false,
            pairing: Pairing::default(),
            is_known: false,
            unreadable: None,
            version: 0,
        }
    }

    /// Whether a flow that runs on `self` must restart to run on `other`.
    fn needs_restart(&self, other: &Self) -> bool {
        let changed = self.flow.changed_keys(&other.flow);
        self.flow.paused != other.flow.paused
            || self.restarted_at_ms != other.restarted_at_ms
            || !self.flow.has_record_rules_of(&other.flow)
            || changed.iter().any(|key| !key.is_live)
            || !self.flow.offsets_of_topics().eq(other.flow.offsets_of_topics())
    }
}

/// Completes when the changes that the target keeps are known, or can't be read.
pub(super) async fn known(settings: &mut watch::Receiver<FlowSettings>) -> Result<(), Unreadable> {
    let is_told = |settings: &FlowSettings| settings.is_known || settings.unreadable.is_some();
    match settings.wait_for(is_told).await {
        Ok(settings) if settings.is_known => Ok(()),
        Ok(settings) => settings.unreadable.clone().map_or(Ok(()), Err),
        // The sender is gone: the flow is about to be stopped.
        Err(_) => std::future::pending().await,
    }
}

/// Completes when a flow that runs on `current` must restart. Changes that it can take in are given to `take_in`.
pub(super) async fn outdated(
    settings: &mut watch::Receiver<FlowSettings>,
    mut current: FlowSettings,
    mut take_in: impl FnMut(&FlowSettings),
) {
    loop {
        let newest = settings.borrow_and_update().clone();
        if current.needs_restart(&newest) {
            return;
        }
        if newest.flow != current.flow
            || newest.requests != current.requests
            || newest.pairing != current.pairing
        {
            take_in(&newest);
        }
        current = newest;
        if settings.changed().await.is_err() {
            return std::future::pending().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(change: impl FnOnce(&mut Flow)) -> FlowSettings {
        let mut flow = Flow::new("a", "b");
        change(&mut flow);
        FlowSettings::new(flow)
    }

    #[test]
    fn only_what_can_not_be_taken_in_restarts_a_flow() {
        type Edit = fn(&mut Flow);
        let table: [(&str, Edit, bool); 6] = [
            ("nothing", |_| {}, false),
            ("topics", |flow| flow.topics = vec!["orders".to_owned()], false),
            ("a rate limit", |flow| flow.rate_limit_bytes = 1, false),
            ("paused topics", |flow| flow.paused_topics = vec!["orders:3".to_owned()], false),
            ("a pause", |flow| flow.paused = true, true),
            ("remote names", |flow| flow.separator = "-".to_owned(), true),
        ];
        for (case, change, restarts) in table {
            assert_eq!(settings(|_| {}).needs_restart(&settings(change)), restarts, "{case}");
        }
        for (name, value, restarts) in
            [("drop_headers", serde_json::json!(["a"]), true), ("on_refused", "skip".into(), false)]
        {
            let tables = serde_json::from_value(serde_json::json!([{ "topics": ["a"], name: value }]))
                .expect("tables");
            assert_eq!(
                settings(|_| {}).needs_restart(&settings(|flow| flow.topic_settings = tables)),
                restarts,
                "{name}"
            );
        }
        let asked = FlowSettings { restarted_at_ms: 1, ..settings(|_| {}) };
        assert!(settings(|_| {}).needs_restart(&asked));
    }
}

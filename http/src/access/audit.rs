//! Requests that may have changed something: who sent them, why, and what was answered.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde::Serialize;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, watch};
use tracing::{info, warn};

use super::audited_changes::AuditedChange;
use super::rules::Role;

/// Entries in memory.
const KEPT: usize = 1_000;

/// One request that was not only reading. Nothing of its query is here but `reason` and `dry_run`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AuditEntry {
    /// When it was answered, milliseconds since 1970.
    pub at_ms: i64,
    pub caller: String,
    pub role: Role,
    pub address: IpAddr,
    pub method: String,
    pub path: String,
    pub reason: Option<String>,
    pub status: u16,
    /// The query or the body asked for a dry run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// The values that the request changed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<AuditedChange>,
}

/// The newest entries, and who gets the next ones.
#[derive(Clone, Debug, Default)]
pub struct Audit(Arc<Mutex<Log>>);

#[derive(Debug, Default)]
struct Log {
    entries: VecDeque<AuditEntry>,
    /// Entries since the start.
    count: watch::Sender<u64>,
    receivers: Vec<mpsc::Sender<AuditEntry>>,
}

impl Audit {
    /// The last 1,000, the newest last.
    pub fn entries(&self) -> Vec<AuditEntry> {
        self.log().entries.iter().cloned().collect()
    }

    /// Sends each further entry to `receiver` too, until that is closed. While its channel is full, entries are only in
    /// the log.
    pub fn forward(&self, receiver: mpsc::Sender<AuditEntry>) {
        self.log().receivers.push(receiver);
    }

    /// Those of the last 1,000 from a number on, each with its number; the first entry of the process has 0.
    pub fn entries_from(&self, first: u64) -> Vec<(u64, AuditEntry)> {
        let log = self.log();
        let numbered = (*log.count.borrow() - log.entries.len() as u64..).zip(&log.entries);
        numbered
            .filter(|(number, _)| *number >= first)
            .map(|(number, entry)| (number, entry.clone()))
            .collect()
    }

    /// Changes with each new entry.
    pub fn count(&self) -> watch::Receiver<u64> {
        self.log().count.subscribe()
    }

    pub(crate) fn add(&self, entry: AuditEntry) {
        write(&entry);
        let mut log = self.log();
        log.receivers.retain(|receiver| match receiver.try_send(entry.clone()) {
            Ok(()) => true,
            Err(TrySendError::Full(_)) => {
                warn!(
                    "an audit entry was logged but not published as an event, because the event queue is full"
                );
                true
            }
            Err(TrySendError::Closed(_)) => false,
        });
        log.entries.push_back(entry);
        log.count.send_modify(|count| *count += 1);
        log.shorten();
    }

    fn log(&self) -> MutexGuard<'_, Log> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Log {
    fn shorten(&mut self) {
        let surplus = self.entries.len().saturating_sub(KEPT);
        self.entries.drain(..surplus);
    }
}

/// Writes an entry to the log.
pub(crate) fn write(entry: &AuditEntry) {
    let AuditEntry { at_ms: _, caller, role, address, method, path, reason, status, dry_run, changes } =
        entry;
    let changes = (!changes.is_empty()).then(|| serde_json::to_string(changes).unwrap_or_default());
    let reason = reason.as_deref().unwrap_or_default();
    info!(target: "audit", caller, role = role.name(), %address, method, path, reason, status, dry_run, changes, "{method} {path}");
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    fn entry(status: u16) -> AuditEntry {
        AuditEntry {
            at_ms: 1,
            caller: "alice".to_owned(),
            role: Role::Admin,
            address: Ipv4Addr::LOCALHOST.into(),
            method: "POST".to_owned(),
            path: "/v1".to_owned(),
            reason: None,
            status,
            dry_run: false,
            changes: Vec::new(),
        }
    }

    fn statuses(audit: &Audit) -> Vec<u16> {
        audit.entries().iter().map(|entry| entry.status).collect()
    }

    #[test]
    fn the_newest_entries_are_kept() {
        let audit = Audit::default();
        (0..1_002).for_each(|status| audit.add(entry(status)));
        assert_eq!(statuses(&audit), Vec::from_iter(2..1_002));
        assert_eq!(audit.entries_from(1_001), [(1_001, entry(1_001))]);
        assert_eq!(audit.entries_from(0)[0], (2, entry(2)));
        let written = serde_json::to_value(entry(1)).expect("JSON");
        let expected = serde_json::json!({
            "at_ms": 1, "caller": "alice", "role": "admin", "address": "127.0.0.1", "method": "POST",
            "path": "/v1", "reason": null, "status": 1,
        });
        assert_eq!(written, expected);
    }

    #[test]
    fn entries_are_forwarded_while_somebody_reads() {
        let audit = Audit::default();
        let (sender, mut receiver) = mpsc::channel(1);
        audit.forward(sender);
        (1..=2).for_each(|status| audit.add(entry(status)));
        assert_eq!(receiver.try_recv().map(|entry| entry.status), Ok(1));
        audit.add(entry(3));
        assert_eq!(receiver.try_recv().map(|entry| entry.status), Ok(3));
        drop(receiver);
        audit.add(entry(4));
        assert_eq!(statuses(&audit), [1, 2, 3, 4]);
    }
}

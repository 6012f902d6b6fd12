//! The audit log of all daemons: one record for each entry in the state topic of every target, so that it survives restarts and the
//! loss of a cluster. Whoever writes removes the oldest records.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde_json::{Value, json};
use strait_http::{Audit, AuditEntry};
use strait_replicator_core::state_record::Setting;
use tokio::sync::watch;

use super::state::{AUDIT, KeptSettings, SettingsError};

/// Begins the names of entries that changed something.
const CHANGE: &str = "change/";
/// The same for refused calls, dry runs and queries, which must not push changes out of the log.
const OTHER: &str = "other/";
/// How many entries of each kind are kept.
const LIMITS: [(&str, usize); 2] = [(CHANGE, 800), (OTHER, 200)];
/// Ends of paths that only read, although their method is POST.
const QUERIES: [&str; 4] = ["/config/validate", "/offsets:translate", "/readiness:evaluate", "/config:plan"];

/// Entries in JSON by their names, which sort by kind and then by time.
type Entries = BTreeMap<String, String>;

#[derive(Clone)]
pub struct AuditLog {
    calls: Audit,
    instance: String,
    known: Arc<Mutex<Known>>,
}

#[derive(Default)]
struct Known {
    /// Of this process, stored or not.
    own: Entries,
    /// The number of the first call that is not in `own` yet.
    next: u64,
    /// By the alias of the target, as read last.
    stored: BTreeMap<String, Entries>,
}

impl AuditLog {
    pub fn new(calls: Audit, instance: String) -> Self {
        Self { calls, instance, known: Arc::default() }
    }

    /// The name under which this daemon writes its entries.
    pub fn instance(&self) -> &str {
        &self.instance
    }

    /// Entries of all daemons, the newest last. No cluster is waited for.
    pub fn entries(&self) -> Vec<Value> {
        let known = self.known();
        let mut entries = Vec::from_iter(newest(known.stored.values().chain([&known.own])));
        entries.sort_by_key(|(name, _)| name.split_once('/').map(|(_, time)| time));
        entries
            .into_iter()
            .filter_map(|(_, entry)| serde_json::from_str(entry).ok())
            .filter(Value::is_object)
            .collect()
    }

    /// For changes, and for other calls: the time of the oldest entry, if the log is full and may have lost older ones.
    pub fn kept_since_ms(&self) -> [Option<i64>; 2] {
        let known = self.known();
        let entries = newest(known.stored.values().chain([&known.own]));
        LIMITS.map(|(kind, limit)| {
            let oldest = entries.keys().rev().filter_map(|name| name.strip_prefix(kind)).nth(limit - 1)?;
            oldest.split('/').next()?.parse().ok()
        })
    }

    /// Whether a call may have changed something. One that failed with 5xx may have.
    pub fn is_change(path: &str, dry_run: bool, status: u16) -> bool {
        !(dry_run || (400..500).contains(&status) || QUERIES.iter().any(|end| path.ends_with(end)))
    }

    /// Changes with each call to this daemon.
    pub(super) fn calls(&self) -> watch::Receiver<u64> {
        self.calls.count()
    }

    /// Whether a target lacks entries of this process.
    pub(super) fn is_pending(&self, alias: &str) -> bool {
        !self.known().missing_and_surplus(alias).0.is_empty()
    }

    /// Notes what was just read at a target, and writes what is missing there.
    pub(super) async fn sync(&self, alias: &str, kept: &mut KeptSettings) -> Result<(), SettingsError> {
        self.known().note_stored(alias, kept);
        let (missing, surplus) = self.known().missing_and_surplus(alias);
        // Creating the topic is left to flows, which restore its state if it was lost.
        if !missing.is_empty() && kept.has_topic() {
            kept.write(AUDIT, missing, surplus).await?;
            self.known().note_stored(alias, kept);
        }
        Ok(())
    }

    /// With all calls until now.
    fn known(&self) -> MutexGuard<'_, Known> {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let calls = self.calls.entries_from(known.next);
        known.add(&self.instance, &calls);
        known
    }
}

impl Known {
    fn add(&mut self, instance: &str, calls: &[(u64, AuditEntry)]) {
        let Some((last, _)) = calls.last() else { return };
        self.next = last + 1;
        for (number, call) in calls {
            let mut entry = json!(call);
            entry["instance"] = instance.into();
            self.own.insert(
                format!("{}{:013}/{number:010}/{instance}", kind_of(call), call.at_ms),
                entry.to_string(),
            );
        }
        self.own = owned(newest([&self.own]));
    }

    fn note_stored(&mut self, alias: &str, kept: &KeptSettings) {
        let stored = self.stored.entry(alias.to_owned()).or_default();
        if !stored.iter().eq(kept.audit_records()) {
            *stored = owned(kept.audit_records());
        }
    }

    /// Records to write to a target, and names of those to remove with them.
    fn missing_and_surplus(&self, alias: &str) -> (Vec<(String, Setting)>, Vec<String>) {
        let none = Entries::new();
        let stored = self.stored.get(alias).unwrap_or(&none);
        let wanted = newest([stored, &self.own]);
        let surplus = stored.keys().filter(|name| !wanted.contains_key(name)).cloned().collect();
        let missing = wanted.into_iter().filter(|(name, _)| !stored.contains_key(*name));
        let missing = missing
            .map(|(name, entry)| (name.clone(), Setting { value: entry.clone(), ..Setting::default() }));
        (missing.collect(), surplus)
    }
}

fn kind_of(call: &AuditEntry) -> &'static str {
    if AuditLog::is_change(&call.path, call.dry_run, call.status) { CHANGE } else { OTHER }
}

/// The entries of several logs that are within the limits, each once.
fn newest<'a>(logs: impl IntoIterator<Item = &'a Entries>) -> BTreeMap<&'a String, &'a String> {
    let all: BTreeMap<_, _> = logs.into_iter().flatten().collect();
    let of_kind = |(kind, limit): (&'static str, usize)| {
        all.iter().rev().filter(move |(name, _)| name.starts_with(kind)).take(limit)
    };
    LIMITS.into_iter().flat_map(of_kind).map(|(name, entry)| (*name, *entry)).collect()
}

fn owned<'a>(entries: impl IntoIterator<Item = (&'a String, &'a String)>) -> Entries {
    entries.into_iter().map(|(name, entry)| (name.clone(), entry.clone())).collect()
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    /// A daemon that got a call in each of these milliseconds.
    fn called(instance: &str, times: Range<i64>, status: u16) -> Known {
        let call = |at_ms| AuditEntry {
            at_ms,
            caller: "alice".to_owned(),
            role: strait_http::Role::Admin,
            address: [127, 0, 0, 1].into(),
            method: "POST".to_owned(),
            path: "/v1/flows".to_owned(),
            reason: None,
            status,
            dry_run: false,
            changes: Vec::new(),
        };
        let mut known = Known::default();
        known.add(instance, &Vec::from_iter((0..).zip(times.map(call))));
        known
    }

    #[test]
    fn a_full_log_loses_the_oldest_entries_of_the_same_kind() {
        let full = called("a", 1_000..2_000, 200).own;
        assert_eq!(full.len(), 800);
        for (case, mut known, written, removed) in [
            ("stored already", called("a", 1_000..2_000, 200), 0, 0),
            ("newer", called("b", 1_999..2_002, 200), 3, 3),
            ("removed by another worker", called("b", 0..5, 200), 0, 0),
            ("refused", called("b", 2_000..3_000, 403), 200, 0),
        ] {
            known.stored.insert("west".to_owned(), full.clone());
            let (missing, surplus) = known.missing_and_surplus("west");
            assert_eq!(missing.len(), written, "{case}");
            assert!(surplus.iter().eq(full.keys().take(removed)), "{case}");
        }
    }

    #[test]
    fn only_a_full_log_may_have_lost_entries() {
        let log = AuditLog::new(Audit::default(), "a".to_owned());
        for (times, expected) in [(0..799, None), (0..1_000, Some(200))] {
            *log.known() = called("a", times, 200);
            assert_eq!(log.kept_since_ms(), [expected, None]);
        }
    }

    #[test]
    fn entries_of_all_targets_are_shown_once_and_by_time() {
        let log = AuditLog::new(Audit::default(), "a".to_owned());
        *log.known() = called("a", 9..10, 404);
        for target in ["west", "north"] {
            let mut stored = called("b", 10..11, 200).own;
            stored.insert(format!("{CHANGE}damaged"), "[".to_owned());
            log.known().stored.insert(target.to_owned(), stored);
        }
        assert_eq!(Vec::from_iter(log.entries().iter().map(|entry| &entry["instance"])), ["a", "b"]);
    }
}

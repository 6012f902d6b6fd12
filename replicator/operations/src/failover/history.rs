//! Reads all that Strait still knows of the past of its flows, including deleted ones, and finds out what it no longer knows.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::DeserializeOwned;
use strait_failover::report::{Entry, EntryKind, RpoDay};

use super::FailoverContext;
use super::archive::{self, MOST_ENTRIES, RPO_DAY};
use super::reports::{DRILL_REPORT, REPORT};
use super::verification::Verifications;
use crate::control::Document;

/// How many of each kind the releases up to 0.4.0 have kept. They had no archive.
const EARLIER_LIMITS: [(EntryKind, usize); 3] =
    [(EntryKind::Move, 20), (EntryKind::Drill, 20), (EntryKind::Verification, 10)];

#[derive(Clone)]
pub struct Histories {
    context: FailoverContext,
    verifications: Verifications,
}

/// The past of one flow.
#[derive(Debug, Default)]
pub struct FlowHistory {
    pub entries: Vec<Entry>,
    /// By the number of the day.
    pub rpo_days: BTreeMap<i64, RpoDay>,
    /// Older entries of such a kind may have been removed.
    pub kept_since_ms: BTreeMap<EntryKind, i64>,
    /// Stored documents that cannot be read.
    pub damaged: usize,
}

impl Histories {
    pub(super) fn new(context: FailoverContext, verifications: Verifications) -> Self {
        Self { context, verifications }
    }

    /// The ids of the flows that exist or have left a history.
    pub fn flows(&self) -> BTreeSet<String> {
        let control = &self.context.control;
        let stored = [control.owners_of(REPORT), control.owners_of(DRILL_REPORT), control.owners_of(RPO_DAY)];
        let archived = EARLIER_LIMITS.map(|(kind, _)| control.owners_of(&archive::entries(kind)));
        let mut flows = BTreeSet::from_iter(stored.into_iter().chain(archived).flatten());
        flows.extend(control.applied_flows().flows.iter().map(|flow| flow.id()));
        flows
    }

    /// Whether this daemon has read the cluster, which stores the history of the flows that copy to it.
    pub fn has_read(&self, alias: &str) -> bool {
        self.context.control.has_read_documents_at(alias)
    }

    pub fn of(&self, flow: &str) -> FlowHistory {
        let mut history = FlowHistory::default();
        let damaged = &mut history.damaged;
        let days = self.read(flow, RPO_DAY, damaged, |id, day| Some((id.parse::<i64>().ok()?, day)));
        history.rpo_days = days.into_iter().flatten().collect();
        let archived_since_ms = history.rpo_days.keys().next().map_or(i64::MAX, |day| RpoDay::start_ms(*day));
        for (kind, earlier_limit) in EARLIER_LIMITS {
            let archived = self.read(flow, &archive::entries(kind), damaged, |_, entry| entry);
            let is_full = archived.len() >= MOST_ENTRIES;
            let recent = match kind {
                EntryKind::Move => self.read(flow, REPORT, damaged, |_, report| Entry::from(&report)),
                EntryKind::Drill => self.read(flow, DRILL_REPORT, damaged, |_, drill| Entry::from(&drill)),
                EntryKind::Verification => {
                    self.verifications.list(flow).iter().flatten().map(Entry::from).collect()
                }
            };
            let entries =
                BTreeMap::from_iter(archived.into_iter().chain(recent).map(|one| (one.id.clone(), one)));
            let before_archive = entries.values().filter(|one| one.started_at_ms < archived_since_ms).count();
            if let Some(oldest) =
                entries.values().next().filter(|_| is_full || before_archive >= earlier_limit)
            {
                history.kept_since_ms.insert(kind, oldest.started_at_ms);
            }
            history.entries.extend(entries.into_values());
        }
        history
    }

    /// Reads one document after the other, because a report can have many megabytes.
    fn read<T: DeserializeOwned, U>(
        &self,
        flow: &str,
        series: &Document<T>,
        damaged: &mut usize,
        keep: impl Fn(&str, T) -> U,
    ) -> Vec<U> {
        let control = &self.context.control;
        let read = control.document_ids(flow, series).into_iter().filter_map(|id| {
            let document = control.unless_damaged(control.document(flow, &series.with_id(&id)));
            *damaged += usize::from(document.is_none());
            Some(keep(&id, document??))
        });
        read.collect()
    }
}

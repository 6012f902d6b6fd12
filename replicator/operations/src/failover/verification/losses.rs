//! The losses and differences of a flow that wait for a person: the open entries of its ledger, and what the audit has found. The target
//! stores both, so every daemon knows them, and any daemon can accept them.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Serialize;
use serde_json::{Value, json};
use strait_failover::verification::{AuditFindings, FindingKind, has_lasting_records};
use strait_failover::{Offsets, Place};
use strait_replicator_core::copy::{StateName, StoredLoss};
use strait_replicator_core::rename::is_canary_topic;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::status::LedgerEntry;
use tracing::info;
use utoipa::ToSchema;

use super::kept::SUMMARY;
use crate::control::{ControlError, Document, How};
use crate::failover::FailoverContext;
use crate::failover::way_back::with_moved_topics;
use crate::wait::Wait;

/// A series by `TOPIC:PARTITION`, which the daemon that copies the partition writes, and a move.
const FINDINGS: &Document<AuditFindings> = &Document::new("audit/found/");
/// A series by topic. For each partition, it has the time of the newest finding that was accepted.
const ACCEPTED: &Document<BTreeMap<i32, i64>> = &Document::new("audit/accepted/");
/// The status can show a loss for about this long before the target has stored it.
const STORED_WITHIN: Duration = Duration::from_secs(3);

/// A range of offsets that was not copied, or that differs at the target.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ListedLoss {
    #[serde(flatten)]
    pub entry: LedgerEntry,
    /// Until it is repaired or accepted, the flow is not protected and a planned move is refused.
    pub is_open: bool,
}

/// A loss that a person accepts.
#[derive(Clone, Debug, Default, Serialize, ToSchema)]
#[schema(as = AcceptedLoss)]
pub struct Accepted {
    pub topic: String,
    /// Null for the differences that a verification has found, whose `reason` is `verification`.
    pub partition: Option<i32>,
    pub reason: String,
    /// Null for those, and for a loss at which the partition has stopped.
    pub first_offset: Option<i64>,
    pub last_offset: Option<i64>,
    /// The partition has stopped at this loss, and now continues.
    pub resumes: bool,
}

#[derive(Clone)]
pub struct Losses {
    context: FailoverContext,
}

/// Tells whether anybody would miss the records of a topic.
pub(super) fn is_of_applications(flow: &Flow) -> impl Fn(&str) -> bool + use<> {
    let policy = flow.policy().ok();
    move |topic| {
        !is_canary_topic(topic) && !policy.as_ref().is_some_and(|policy| policy.is_heartbeats_topic(topic))
    }
}

/// Tells whether a flow is meant to protect a topic. It compiles the flow's patterns only when it is first asked.
fn is_protected_by(flow: Flow) -> impl Fn(&str) -> bool {
    let counts = is_of_applications(&flow);
    let selection = LazyCell::new(move || {
        let flow = with_moved_topics(flow);
        flow.selection(flow.policy().ok()?).ok()
    });
    move |topic| {
        counts(topic) && selection.as_ref().is_none_or(|selection| selection.selects(topic).is_selected())
    }
}

fn entry_of(StoredLoss { name, reason, range, at_ms, .. }: StoredLoss) -> LedgerEntry {
    let (first_offset, last_offset) = range;
    LedgerEntry { topic: name.topic, partition: name.partition, reason, first_offset, last_offset, at_ms }
}

/// What tells the entries of a ledger apart.
fn identity(entry: &LedgerEntry) -> (&str, i32, i64) {
    (&entry.topic, entry.partition, entry.first_offset)
}

impl Losses {
    pub(super) fn new(context: FailoverContext) -> Self {
        Self { context }
    }

    /// The ledger as the target stores it.
    pub(super) fn stored(&self, id: &str) -> Vec<ListedLoss> {
        let Some(flow) = self.context.applied_flow(id) else { return Vec::new() };
        let counts = is_protected_by(flow);
        let listed = self.context.control.stored_losses(id).into_iter().map(|loss| {
            let is_purged =
                loss.reason == StateName::RetentionGap.as_str() && !has_lasting_records(&loss.name.topic);
            ListedLoss {
                is_open: !loss.is_accepted && !is_purged && counts(&loss.name.topic),
                entry: entry_of(loss),
            }
        });
        listed.collect()
    }

    /// The entries of the ledger that nobody has accepted.
    pub fn open_entries(&self, id: &str) -> Vec<ListedLoss> {
        self.stored(id).into_iter().filter(|one| one.is_open).collect()
    }

    /// The entries that the status shows, and the open ones that it lacks because other daemons run the flow.
    pub fn ledger(&self, id: &str, shown: &[LedgerEntry]) -> Vec<ListedLoss> {
        let stored = self.stored(id);
        let mut by_identity = BTreeMap::from_iter(stored.iter().map(|one| (identity(&one.entry), one)));
        let mut listed = Vec::from_iter(shown.iter().map(|entry| ListedLoss {
            entry: entry.clone(),
            is_open: by_identity.get(&identity(entry)).is_none_or(|stored| stored.is_open),
        }));
        shown.iter().for_each(|entry| _ = by_identity.remove(&identity(entry)));
        listed.extend(by_identity.into_values().filter(|one| one.is_open).cloned());
        listed
    }

    /// What the audit has found.
    pub fn differences(&self, id: &str) -> Vec<ListedLoss> {
        let Some(counts) = self.context.applied_flow(id).map(is_protected_by) else { return Vec::new() };
        let accepted = self.context.control.intact_documents(id, ACCEPTED);
        let mut listed = Vec::new();
        for ((topic, partition), findings) in self.findings(id) {
            let accepted_until_ms =
                accepted.get(&topic).and_then(|of_topic| of_topic.get(&partition)).copied();
            listed.extend(findings.list.iter().map(|one| ListedLoss {
                entry: LedgerEntry {
                    topic: topic.clone(),
                    partition,
                    reason: one.kind.as_str().to_owned(),
                    first_offset: one.first_offset,
                    last_offset: one.last_offset,
                    at_ms: one.at_ms,
                },
                is_open: Some(one.at_ms) > accepted_until_ms && counts(&topic),
            }));
        }
        listed
    }

    /// The partitions with records of other producers that nobody has accepted, each with the offset of the first.
    pub(in crate::failover) fn open_strays(&self, id: &str) -> Offsets {
        let open = self.differences(id).into_iter().rev();
        let open =
            open.filter(|one| one.is_open && one.entry.reason == FindingKind::WrittenAtTarget.as_str());
        open.map(|ListedLoss { entry, .. }| ((entry.topic, entry.partition), entry.first_offset)).collect()
    }

    /// The losses and differences that nobody has accepted.
    pub(crate) fn open(&self, id: &str) -> impl Iterator<Item = LedgerEntry> + use<> {
        let all = self.open_entries(id).into_iter().chain(self.differences(id));
        all.filter(|one| one.is_open).map(|one| one.entry)
    }

    /// The differences that a person has accepted.
    pub(super) fn accepted_differences(&self, id: &str) -> BTreeMap<Place, Vec<LedgerEntry>> {
        let mut accepted = BTreeMap::<Place, Vec<_>>::new();
        for ListedLoss { entry, .. } in self.differences(id).into_iter().filter(|one| !one.is_open) {
            accepted.entry((entry.topic.clone(), entry.partition)).or_default().push(entry);
        }
        accepted
    }

    pub(super) fn findings(&self, id: &str) -> BTreeMap<Place, AuditFindings> {
        let stored = self.context.control.intact_documents(id, FINDINGS).into_iter();
        let placed = stored.filter_map(|(name, findings)| {
            let (topic, partition) = name.rsplit_once(':')?;
            Some(((topic.to_owned(), partition.parse().ok()?), findings))
        });
        placed.collect()
    }

    pub(super) fn findings_in(&self, id: &str, (topic, partition): &Place) -> AuditFindings {
        let document = FINDINGS.with_id(format!("{topic}:{partition}"));
        self.context.control.intact_document(id, &document).unwrap_or_default()
    }

    /// Changes the findings of a partition. `change` also gets the time up to which they are accepted. Returns whether anything has changed.
    pub(super) async fn change_findings(
        &self,
        id: &str,
        (topic, partition): &Place,
        change: impl FnOnce(&mut AuditFindings, i64),
    ) -> Result<bool, ControlError> {
        let (control, document) = (&self.context.control, FINDINGS.with_id(format!("{topic}:{partition}")));
        let accepted = control.intact_document(id, &ACCEPTED.with_id(topic)).unwrap_or_default();
        let before = control.intact_document(id, &document).unwrap_or_default();
        let mut findings = before.clone();
        change(&mut findings, accepted.get(partition).copied().unwrap_or(0));
        match (findings.list == before.list, findings.list.is_empty()) {
            (true, _) => Ok(false),
            (false, true) => control.remove_document(id, &document).await.map(|()| true),
            (false, false) => control.write_document(id, &document, &findings).await.map(|()| true),
        }
    }

    /// Accepts what is open in a topic, or in some of its partitions. `stops` has the partitions of the topic that have stopped at a loss, each
    /// with its state.
    pub async fn accept(
        &self,
        id: &str,
        (topic, partitions): (&str, Option<&[i32]>),
        mut stops: BTreeMap<i32, String>,
        how: &How,
    ) -> Result<Vec<Accepted>, ControlError> {
        let control = &self.context.control;
        self.read_all_shown(id, topic).await?;
        let is_meant =
            |of: &str, partition| of == topic && partitions.is_none_or(|some| some.contains(&partition));
        stops.retain(|partition, _| is_meant(topic, *partition));
        let open = Vec::from_iter(self.open(id).filter(|one| is_meant(&one.topic, one.partition)));
        let mut newest = control.intact_document(id, &ACCEPTED.with_id(topic)).unwrap_or_default();
        let found = self
            .differences(id)
            .into_iter()
            .filter(|one| one.is_open && is_meant(&one.entry.topic, one.entry.partition));
        let found = Vec::from_iter(found.map(|one| (one.entry.partition, one.entry.at_ms)));
        let mut summary = control.intact_document(id, SUMMARY).unwrap_or_default();
        let was_verified = partitions.is_none() && summary.accept(topic);

        let of_topic = |reason: &str| Accepted {
            topic: topic.to_owned(),
            reason: reason.to_owned(),
            ..Accepted::default()
        };
        let mut accepted = Vec::from_iter(open.iter().map(|one| Accepted {
            partition: Some(one.partition),
            first_offset: Some(one.first_offset),
            last_offset: Some(one.last_offset),
            ..of_topic(&one.reason)
        }));
        accepted.extend(stops.iter().map(|(partition, state)| Accepted {
            partition: Some(*partition),
            resumes: true,
            ..of_topic(state)
        }));
        accepted.extend(was_verified.then(|| of_topic("verification")));
        if how.dry_run || accepted.is_empty() {
            return Ok(accepted);
        }

        let listed = BTreeSet::from_iter(open.iter().map(|one| (one.partition, one.first_offset, one.at_ms)));
        let is_listed = |loss: &StoredLoss| {
            loss.name.topic == topic && listed.contains(&(loss.name.partition, loss.range.0, loss.at_ms))
        };
        control.accept_losses(id, is_listed).await?;
        if !found.is_empty() {
            // The newest finding of each partition comes last.
            newest.extend(found);
            control.write_document(id, &ACCEPTED.with_id(topic), &newest).await?;
        }
        if was_verified {
            control.write_document(id, SUMMARY, &summary).await?;
        }
        control.accept_stops(id, (topic, &Vec::from_iter(stops.into_keys())), how).await?;
        let reasons = BTreeSet::from_iter(accepted.iter().map(|one| &one.reason));
        let (losses, by, reason) = (accepted.len(), &how.author.name, &how.author.reason);
        how.audit.add(
            Some(id),
            &format!("open losses of {topic}"),
            &json!({ "losses": losses, "reasons": reasons }),
            &Value::Null,
        );
        info!(flow = id, topic, losses, by, reason, "losses were accepted on request");
        Ok(accepted)
    }

    /// Reads the ledger until it has all entries of a topic that this daemon shows.
    async fn read_all_shown(&self, id: &str, topic: &str) -> Result<(), ControlError> {
        let status = self.context.status.summary(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?;
        let wait = Wait::every(STORED_WITHIN / 10).at_most(STORED_WITHIN);
        loop {
            self.context.control.read_documents(id).await?;
            let stored = self.stored(id);
            let stored = BTreeSet::from_iter(stored.iter().map(|one| identity(&one.entry)));
            let has_all =
                status.ledger().iter().all(|one| one.topic != topic || stored.contains(&identity(one)));
            if has_all || !wait.pause().await {
                return Ok(());
            }
        }
    }
}

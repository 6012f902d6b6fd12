//! The records that Strait has named as lost or different. A report covers only the records that were at its offsets when it was made,
//! and only if something had happened to them.

use std::collections::{BTreeMap, BTreeSet};

use super::routes::Route;
use super::{Circumstance, Facts, LogId, Named, RecordId};

/// The audit's word for another producer's records. Like the next one, it has offsets of the target.
const WRITTEN_AT_TARGET: &str = "written_at_target";
const KEPT_AT_TARGET: &str = "kept_at_target";
const ALTERED_AT_TARGET: &str = "altered_at_target";

pub(crate) fn has_target_offsets(reason: &str) -> bool {
    [WRITTEN_AT_TARGET, KEPT_AT_TARGET].contains(&reason)
}

pub(super) struct Reports<'a> {
    facts: &'a Facts,
    by_record: BTreeMap<RecordId, Vec<&'a Named>>,
}

impl<'a> Reports<'a> {
    pub(super) fn all(facts: &'a Facts) -> Self {
        Self::of(facts, facts.named.iter())
    }

    /// Without those that still wait for a person.
    pub(super) fn accepted(facts: &'a Facts) -> Self {
        Self::of(facts, facts.named.difference(&facts.open))
    }

    fn of(facts: &'a Facts, entries: impl Iterator<Item = &'a Named>) -> Self {
        let mut by_record = BTreeMap::<_, Vec<_>>::new();
        for named in entries {
            covered(facts, named).for_each(|id| by_record.entry(id).or_default().push(named));
        }
        Self { facts, by_record }
    }

    pub(super) fn records(&self) -> BTreeSet<RecordId> {
        self.by_record.keys().copied().collect()
    }

    fn about(&self, id: RecordId) -> impl Iterator<Item = &'a Named> {
        self.by_record.get(&id).into_iter().flatten().copied()
    }

    pub(super) fn name(&self, id: RecordId) -> bool {
        self.by_record.contains_key(&id)
    }

    /// Whether the record is named at the offset that it has, or has had, in this log.
    pub(super) fn name_in(&self, log: &LogId, id: RecordId) -> bool {
        self.about(id).any(|named| named.log == *log)
    }

    /// Whether a flow on the way to this log has reported that a late request has replaced the last value of a key.
    pub(super) fn explain_old_value(&self, log: &LogId, key: u8) -> bool {
        let of_key = self.by_record.iter().filter(|(id, _)| {
            log.is_of(self.facts.records[**id].topic) && self.facts.records[**id].key == key
        });
        of_key.flat_map(|(_, reports)| reports).any(|named| {
            matches!(named.reason.as_deref(), Some(ALTERED_AT_TARGET | KEPT_AT_TARGET))
                && self.facts.has_unfenced_request(named.flow)
                && self.facts.setup.sites_behind(named.flow).contains(&log.site)
        })
    }

    /// Whether a flow at either end of the route has said that the route's end lacks the record, and could not help that.
    pub(super) fn explain_absence(&self, route: &Route<'_>, id: RecordId) -> bool {
        let is_own = self.facts.records[id].log.site == route.to.site;
        self.about(id).any(|named| {
            (named.flow.target == route.to.site || named.flow == route.pair().reversed() || is_own)
                && has_cause(self.facts, named, id)
        })
    }

    /// Whether a flow on the way to this log has reported the record, as it does before it copies a log again.
    pub(super) fn explain_repeat(&self, log: &LogId, id: RecordId) -> bool {
        log.site != self.facts.records[id].log.site
            && self.about(id).any(|named| self.facts.setup.sites_behind(named.flow).contains(&log.site))
    }
}

fn covered<'a>(facts: &'a Facts, named: &'a Named) -> impl Iterator<Item = RecordId> {
    let written = facts.named_at.get(named).map_or(RecordId::MAX, |(_, written)| *written);
    // Such an entry is about the whole earlier topic, and about none of the new one.
    let is_recreated = named.reason.as_deref() == Some("recreated");
    let offsets = if is_recreated { 0..=i64::MAX } else { named.first_offset..=named.last_offset };
    facts.ever_at(&named.log, offsets).filter(move |id| {
        *id < written && (!is_recreated || facts.records[*id].destroyed_at.contains(&named.log.site))
    })
}

fn has_cause(facts: &Facts, named: &Named, id: RecordId) -> bool {
    use Circumstance::*;
    let (record, flow) = (&facts.records[id], named.flow);
    match named.reason.as_deref() {
        None | Some("recreated" | WRITTEN_AT_TARGET) => true,
        Some("skipped") => facts.has(Recopy),
        Some("retention_gap") => record.is_tombstone || record.destroyed_at.contains(&flow.source),
        Some("missed_tombstones") => record.is_tombstone,
        Some(ALTERED_AT_TARGET) if facts.has_unfenced_request(flow) => true,
        Some("refused" | "unsent") => {
            record.is_oversized || [Recopy, TimestampLimit, Graph].into_iter().any(|one| facts.has(one))
        }
        Some(_) if facts.has(OtherTool) || facts.short_kept.contains(&(flow.target, record.topic)) => true,
        Some(_) => [flow.source, flow.target]
            .iter()
            .any(|site| facts.damaged.contains(site) || record.destroyed_at.contains(site)),
    }
}

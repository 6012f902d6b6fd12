//! Counts what groups read again, or skipped, after a failover. That can be done only when the source is back.

use std::collections::BTreeMap;
use std::ops::Range;

use strait_client::IsolationLevel;
use strait_failover::operation::{OperationKind, Side};
use strait_failover::report::{Findings, GroupMove};
use strait_replicator_core::group::GroupState;
use strait_replicator_flow::partition_reader::PartitionReader;

use super::group_sync::indexes_of;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, READ_AT_ONCE, read_from};
use super::steps::Steps;
use super::waiting::{counted, last_finished};

/// The partitions with unsent records that one gap names.
const MOST_LISTED: usize = 20;

/// Ranges of offsets in each partition, each with the index of the count that its records are added to.
type Ranges = BTreeMap<Place, Vec<(usize, Range<i64>)>>;

impl Steps {
    /// The groups as the last failover left them, with their counts. `copied_until` is `None` if the source has lost records.
    pub(super) async fn groups_since_failover(
        &self,
        leg: &Leg,
        copied_until: Option<&Offsets>,
    ) -> Result<Vec<GroupMove>, NotDone> {
        let last = last_finished(&self.context, &self.id)
            .filter(|last| matches!(last.kind, OperationKind::Failover | OperationKind::Reverse));
        let Some(last) = last.and_then(|last| self.context.report_of(&self.id, &last)) else {
            return Ok(Vec::new());
        };
        let mut groups = last.findings.groups;
        // Once the reverse flow has run, it has changed the offsets at the source.
        if let Some(copied_until) =
            copied_until.filter(|_| last.operation.kind == OperationKind::Failover && !self.asked.reverse_ran)
        {
            self.count(leg, copied_until, &mut groups).await?;
        }
        Ok(groups)
    }

    /// A failover returns to a cluster whose unsent records still wait for a decision. The sync has moved groups past them.
    pub(super) fn note_undecided(&self, findings: &mut Findings) -> Result<(), NotDone> {
        let opposite = self.configured_flow()?.reversed();
        let undecided =
            self.context.control.role(&opposite.id()).unsent_records.filter(|records| *records > 0);
        if let Some(records) = undecided.filter(|_| !findings.groups.is_empty()) {
            // The report of the reverse is at the lost cluster, and may never have been written.
            let unsent = counted(&self.context, &opposite.id());
            let listed = unsent.iter().take(MOST_LISTED).map(|one| {
                format!("{}-{} ({} to {})", one.topic, one.partition, one.first_offset, one.last_offset)
            });
            let others = (!(1..=MOST_LISTED).contains(&unsent.len()))
                .then(|| "the offsets in the report of the last reverse".to_owned());
            findings.note_gap(format!(
                "{} has {records} records from before the earlier failover that never reached {}, and groups that were up to date continue \
                 after them; to read them, reset the groups to: {}",
                opposite.source,
                opposite.target,
                Vec::from_iter(listed.chain(others)).join(", ")
            ));
        }
        Ok(())
    }

    /// Compares each group's last offsets at the source with those that it began with at the target.
    async fn count(
        &self,
        leg: &Leg,
        copied_until: &Offsets,
        groups: &mut Vec<GroupMove>,
    ) -> Result<(), NotDone> {
        let (mut repeated, mut skipped, mut counted) = (Ranges::new(), Ranges::new(), Vec::new());
        let (mut unsent, mut readers, indexes) = (Ranges::new(), Vec::new(), indexes_of(groups));
        for reader in
            self.readers_at(Side::Source).await?.into_iter().filter(|reader| !reader.offsets.is_empty())
        {
            let index = indexes.get(&reader.id).copied().unwrap_or_else(|| {
                let reason =
                    "it had no offsets at the target, so auto.offset.reset decided where it began".to_owned();
                groups.push(GroupMove::new(&reader.id, GroupState::NoMapping, reason, BTreeMap::new()));
                groups.len() - 1
            });
            for (place, last) in &reader.offsets {
                if let Some(end) = copied_until.get(place) {
                    unsent.entry(place.clone()).or_default().push((index, *end..*last));
                }
            }
            readers.push(index);
            if ![GroupState::Synced.as_str(), GroupState::NotYetCopied.as_str()]
                .contains(&groups[index].state.as_str())
            {
                continue;
            }
            let mut is_known = true;
            for (place, last) in
                reader.offsets.into_iter().filter(|(place, _)| copied_until.contains_key(place))
            {
                let end = copied_until[&place];
                let Some(began) = groups[index].offsets.get(&place.0).and_then(|topic| topic.get(&place.1))
                else {
                    is_known = false;
                    continue;
                };

                let (began, last) = (end.min(*began), end.min(last));
                repeated.entry(place.clone()).or_default().push((index, began..last));
                skipped.entry(place).or_default().push((index, last..began));
            }
            match is_known {
                true => counted.push(index),
                false => {
                    groups[index].reason = "in some partitions it had no offset at the target".to_owned()
                }
            }
        }
        let (repeated, skipped) =
            (count_all(leg, repeated, groups.len()).await?, count_all(leg, skipped, groups.len()).await?);
        let unsent = count_all(leg, unsent, groups.len()).await?;
        for index in readers {
            groups[index].read_unsent = Some(unsent[index]);
        }
        for index in counted {
            (groups[index].replayed, groups[index].skipped) = (Some(repeated[index]), Some(skipped[index]));
        }
        Ok(())
    }
}

async fn count_all(leg: &Leg, mut ranges: Ranges, groups: usize) -> Result<Vec<u64>, NotDone> {
    let mut starts = Offsets::new();
    for (place, ranges) in &mut ranges {
        ranges.retain(|(_, range)| !range.is_empty());
        ranges.sort_by_key(|(_, range)| range.start);
        starts.extend(ranges.first().map(|(_, range)| (place.clone(), range.start)));
    }
    let ranges = &ranges;
    let counted =
        leg.read_each_from(IsolationLevel::ReadCommitted, starts, READ_AT_ONCE, |(place, _)| async move {
            count_ranges(&leg.copied_reader(&place).committed(), &ranges[&place]).await
        });
    let mut counts = vec![0; groups];
    for (index, records) in counted.await?.into_iter().flatten() {
        counts[index] += records;
    }
    Ok(counts)
}

/// Reads ranges that overlap together, and nothing between them. The ranges are sorted by their starts.
async fn count_ranges(
    reader: &PartitionReader,
    ranges: &[(usize, Range<i64>)],
) -> Result<Vec<(usize, u64)>, NotDone> {
    let (mut counts, mut counted_until) = (Vec::from_iter(ranges.iter().map(|(index, _)| (*index, 0))), 0);
    for (_, range) in ranges {
        if range.end <= counted_until {
            continue;
        }
        let from = range.start.max(counted_until);
        // It keeps this value if the partition is read to its end.
        counted_until = i64::MAX;
        read_from(reader, from, |record| {
            let mut is_counted = false;
            for ((_, range), (_, count)) in ranges.iter().zip(&mut counts) {
                if range.contains(&record.offset) {
                    (*count, is_counted) = (*count + 1, true);
                }
            }
            if !is_counted {
                counted_until = record.offset;
            }
            is_counted
        })
        .await?;
    }
    Ok(counts)
}

//! Counts what groups read again, or skipped, after a failover. `strait-failover` says which records those are.

use std::ops::Range;

use strait_client::IsolationLevel;
use strait_failover::group_counts::{Counter, GroupCounts};
use strait_failover::operation::{OperationKind, Side};
use strait_failover::report::GroupMove;
use strait_replicator_flow::partition_reader::PartitionReader;

use super::outcome::NotDone;
use super::progress::{Leg, Offsets, READ_AT_ONCE, read_from};
use super::steps::Steps;

impl Steps {
    /// The groups as the last failover left them, with their counts. `copied_until` is `None` if the source has lost records.
    pub(super) async fn groups_since_failover(
        &self,
        leg: &Leg,
        copied_until: Option<&Offsets>,
    ) -> Result<Vec<GroupMove>, NotDone> {
        let last = self
            .context
            .last_finished(&self.id)
            .filter(|last| matches!(last.kind, OperationKind::Failover | OperationKind::Reverse));
        let Some(last) = last.and_then(|last| self.context.report_of(&self.id, &last)) else {
            return Ok(Vec::new());
        };
        let groups = last.findings.groups;
        // Once the reverse flow has run, it has changed the offsets at the source.
        if let Some(copied_until) =
            copied_until.filter(|_| last.operation.kind == OperationKind::Failover && !self.asked.reverse_ran)
        {
            return self.count(leg, copied_until, groups).await;
        }
        Ok(groups)
    }

    async fn count(
        &self,
        leg: &Leg,
        copied_until: &Offsets,
        groups: Vec<GroupMove>,
    ) -> Result<Vec<GroupMove>, NotDone> {
        let counts = GroupCounts::new(groups, &self.readers_at(Side::Source).await?, copied_until);
        let ranges = counts.ranges();
        let starts = ranges.iter().filter_map(|(place, all)| Some((place.clone(), all.first()?.1.start)));
        let starts = Offsets::from_iter(starts);
        let counted = leg.read_each_from(
            IsolationLevel::ReadCommitted,
            starts,
            READ_AT_ONCE,
            |(place, _)| async move {
                count_ranges(&leg.copied_reader(&place).committed(), &ranges[&place]).await
            },
        );
        let counted = counted.await?;
        Ok(counts.counted(counted.into_iter().flatten()))
    }
}

/// Reads ranges that overlap together, and nothing between them. The ranges are sorted by their starts.
async fn count_ranges(
    reader: &PartitionReader,
    ranges: &[(Counter, Range<i64>)],
) -> Result<Vec<(Counter, u64)>, NotDone> {
    let (mut counts, mut counted_until) =
        (Vec::from_iter(ranges.iter().map(|(counter, _)| (*counter, 0))), 0);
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

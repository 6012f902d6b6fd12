//! Translates offsets that precede the offset map, by the same comparison with which the audit checks a copy that a flow has continued.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::ListOffsetsAt;
use strait_failover::Place;
use strait_failover::verification::{DifferenceKind, OffsetPair, PartitionVerification, Scope};
use strait_replicator_core::group::landing::{Landing, Repeats};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::CopiedPartition;

use super::VerifyError;
use super::matching_offsets::MatchingOffsets;
use super::pace::Pace;
use super::sides::Sides;
use super::work::{Opened, Work};
use crate::failover::FailoverContext;

/// Adds to `found` where a consumer continues at the target, for each of these source offsets. The caller may give up at any time.
pub(crate) async fn translate(
    context: &FailoverContext,
    flow: Flow,
    offsets: &BTreeSet<(Place, i64)>,
    found: &mut BTreeMap<(Place, i64), Landing>,
) -> Result<(), VerifyError> {
    let (mut sides, scope) = (Sides::of(context, flow).await?, Scope::default());
    let copied = sides.partitions(&scope).await?.copied;
    // Records that were copied the other way, or from another source, can lie before that place and be unread.
    let others = sides.others();
    if !others.at_source.is_empty() || !others.at_target.is_empty() || sides.has_anonymous_copies() {
        return Ok(());
    }
    let copied =
        BTreeMap::from_iter(copied.iter().map(|one| ((one.name.topic.clone(), one.name.partition), one)));
    let pace = Pace::new(context.status.clone(), String::new(), 0);
    let work = Work { sides: &sides, scope: &scope, pace: &pace, is_tail_only: true, show: &|_| {} };
    for asked @ (place, offset) in offsets {
        if let Some(copied) = copied.get(place).filter(|copied| *offset < copied.begin.source) {
            found.insert(asked.clone(), landing(&work, copied, *offset).await?);
        }
    }
    Ok(())
}

/// It is known only if the target has every record from there on.
async fn landing(work: &Work<'_>, copied: &CopiedPartition, offset: i64) -> Result<Landing, VerifyError> {
    let copied = &CopiedPartition { end: copied.begin, accepted_losses: Vec::new(), ..copied.clone() };
    let Opened::Both(mut logs) = work.open(copied, &work.sides.remote_topic(&copied.name.topic)).await?
    else {
        return Ok(Landing::Unknown);
    };
    // The earlier copy may be that of another flow.
    logs.target = logs.target.clone().complete_at(0..copied.begin.target);
    let (source, target, rules) = (&logs.source, &logs.target, &logs.rules);
    let begin =
        (source.offset(ListOffsetsAt::Earliest).await?, target.offset(ListOffsetsAt::Earliest).await?);
    let (offset, end) = (offset.max(begin.0), (copied.begin.source, copied.begin.target));
    let matching = MatchingOffsets { copy: &work.sides.copy, copied, source, target, rules, begin, end };
    let Some((_, first_copy)) = matching.begin_at(offset).await?.filter(|(source, _)| *source == offset)
    else {
        return Ok(Landing::Unknown);
    };
    let next = Some(OffsetPair { source: offset, target: first_copy });
    let mut entry = PartitionVerification { next, ..PartitionVerification::default() };
    let obstacle = work.compare_ranges(copied, &logs, &mut entry).await?;
    let differences = &entry.tally.differences;
    let surplus = [DifferenceKind::Doubled, DifferenceKind::Extra]
        .iter()
        .filter_map(|kind| differences.counts.get(kind))
        .sum::<u64>();
    if obstacle.is_some() || differences.records() > surplus {
        return Ok(Landing::Unknown);
    }
    Ok(Landing::At {
        offset: first_copy,
        repeats: if surplus == 0 { Repeats::Nothing } else { Repeats::Unknown },
    })
}

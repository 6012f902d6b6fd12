//! Keeps an offset from naming two different records after a failover of topics with `offsets = "same"`. `strait-failover` has the rule.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use strait_client::Cluster;
use strait_failover::jump::{Jump, Jumping, LEAST_JUMP};
use strait_failover::operation::{Direction, OperationKind, Side};
use strait_failover::report::Findings;
use strait_failover::switch_point::SwitchPoint;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::state_topic::Isolation;
use strait_wire::error_code::ErrorCode;
use tokio::time::Instant;

use super::markers::{Extended, extend_all};
use super::outcome::{NotDone, counted};
use super::progress::{
    Leg, Offsets, Place, available_ends, named, newest_positions, places_of, selection_of, starts_at,
};
use super::source_growth::SourceGrowth;
use super::steps::Steps;
use crate::control::Document;

const JUMP: &Document<StoredJump> = &Document::new("operation-jump");
/// A partition that takes no markers keeps the others closed for this long, which lets the election of a new leader end.
const PATIENCE: Duration = Duration::from_secs(10);

/// The id of an operation, and the offset to which each remote partition jumps in it.
type StoredJump = (String, Vec<(Place, i64)>);

/// The offsets that the flow was still filling in each remote partition.
type Padded = BTreeMap<Place, (i64, i64)>;

impl Steps {
    /// Extends the remote partitions with markers. Returns what was done.
    pub(super) async fn jump(
        &self,
        growth: &SourceGrowth,
        findings: &mut Findings,
    ) -> Result<String, NotDone> {
        let flow = self.flow()?;
        let target = self.cluster(Side::Target).await?;
        let stored = self.context.control.document(&self.id, JUMP)?;
        let goals = match stored.filter(|(id, _)| *id == self.asked.id) {
            Some((_, goals)) => goals,
            None => {
                let goals = self.goals(&flow, &target, growth, findings).await?;
                self.store(JUMP, &(self.asked.id.clone(), goals.clone())).await?;
                goals
            }
        };
        let Extended { left, mut refused, mut failed } = extend_all(&target, &flow.target, &goals).await?;
        if !left.is_empty() {
            self.jump_stuck_since.lock().await.take();
            let progress = goals.iter().map(|(_, goal)| goal).sum::<i64>() - left.values().sum::<i64>();
            let reason = format!(
                "the target's offsets are jumping past the source's likely end; offsets left: {}",
                named(&left)
            );
            return Err(NotDone::not_yet(reason).at(progress));
        }
        let topics =
            Vec::from_iter(goals.iter().map(|((topic, _), _)| topic.clone()).collect::<BTreeSet<_>>());
        let ends = available_ends(&target, &flow.target, &topics).await?;
        let replicated = Offsets::from_iter(ends.into_iter().filter_map(|(place, end)| Some((place, end?))));
        let mut short = Offsets::from_iter(
            goals.iter().filter(|(place, goal)| replicated.get(place) < Some(goal)).cloned(),
        );
        failed.retain(|place, _| short.contains_key(place));
        refused.retain(|place, _| short.remove(place).is_some());
        if !short.is_empty() {
            let cause = failed.values().next().map_or("their markers are not replicated", String::as_str);
            let reason = format!(
                "partitions at {} have not jumped to these offsets ({cause}): {}",
                flow.target,
                named(&short)
            );
            if self.jump_stuck_since.lock().await.get_or_insert_with(Instant::now).elapsed() < PATIENCE {
                return Err(NotDone::not_yet(reason));
            }
            findings.note_gap(format!(
                "{reason}; an application whose stored offset was never copied may skip new records there"
            ));
        }
        let (_, mut padded) = self.jumping(&flow, &target).await?;
        padded.retain(|remote, _| replicated.contains_key(remote));
        delete_fillers(&target, &flow.target, padded, &replicated, findings).await?;
        if !refused.is_empty() {
            findings.note_gap(format!(
                "{} refuses the transaction markers that would advance its offsets past the source's end, so an \
                 application whose stored offset was never copied may skip new records: {}",
                flow.target,
                named(&refused)
            ));
        }
        Ok(format!(
            "the offsets of {} jumped past the source's likely end offsets",
            counted(goals.len() - refused.len() - short.len(), "partition")
        ))
    }

    /// The offset of each remote partition's next record.
    async fn goals(
        &self,
        flow: &Flow,
        target: &Cluster,
        growth: &SourceGrowth,
        findings: &mut Findings,
    ) -> Result<Vec<(Place, i64)>, NotDone> {
        let ((mut jumping, _), likely_ends) =
            (self.jumping(flow, target).await?, growth.likely_ends(&self.context, flow));
        let uncopied = self.never_copied_back(flow, target, &jumping).await?;
        if uncopied.iter().any(|one| !likely_ends.contains_key(&one.source)) {
            findings.note_gap(format!("Strait does not know how far applications wrote at {}, so new records at {} may get the same offsets", flow.source, flow.target));
        }
        jumping.extend(uncopied);
        let topics = Vec::from_iter(BTreeSet::from_iter(jumping.iter().map(|one| one.remote.0.clone())));
        // The position stands in for an end that is not known.
        let ends = available_ends(target, &flow.target, &topics).await?;
        let ends = ends.into_iter().map(|(place, end)| (place, end.unwrap_or(0))).collect();
        let opened = self.opposite_switch_point()?.unwrap_or_default();
        let Jump { goals, unmeasured, overlaps, .. } = Jump::of(&jumping, &ends, &likely_ends, &opened);
        self.check_earlier_jump(&opened, &overlaps, findings)?;
        if !unmeasured.is_empty() {
            findings.note(format!(
                "Strait had not yet measured where some source partitions end, so their offsets jump by only {LEAST_JUMP} beyond the \
                 copy, which may be too little. They continue at: {}",
                named(&unmeasured)
            ));
        }
        Ok(goals.into_iter().collect())
    }

    /// The partitions that jump, by the positions that the flow has stored.
    async fn jumping(&self, flow: &Flow, target: &Cluster) -> Result<(Vec<Jumping>, Padded), NotDone> {
        let mut copied = self.copied_by(flow).await?;
        copied.retain(|topic, _| flow.keeps_offsets(topic) && !self.asked.already_moved.contains(topic));
        let known = self.state(&flow.target);
        let state = known.read(target, &flow.target, Isolation::OutsideTransactions).await?;
        let (mut jumping, mut padded) = (Vec::new(), Padded::new());
        for (source, position) in newest_positions(&state, &self.id) {
            let Some(remote) = copied.get(&source.0).map(|remote| (remote.clone(), source.1)) else {
                continue;
            };
            let padding = position
                .alignment
                .as_deref()
                .filter(|alignment| alignment.is_padding && !alignment.has_no_fillers);
            padded.extend(
                padding.and_then(|alignment| alignment.padded).map(|offsets| (remote.clone(), offsets)),
            );
            jumping.push(Jumping::new(source, remote, position.source_offset));
        }
        Ok((jumping, padded))
    }

    /// The partitions of a way back that has no position for them, because its source was lost before it ran.
    async fn never_copied_back(
        &self,
        flow: &Flow,
        target: &Cluster,
        copied: &[Jumping],
    ) -> Result<Vec<Jumping>, NotDone> {
        if !self.context.control.is_derived(&self.id) {
            return Ok(Vec::new());
        }
        let outbound = self.flow_of(Direction::Back).await?;
        let (names, returning) = (selection_of(&outbound)?.policy, selection_of(flow)?);
        let copied = BTreeSet::from_iter(copied.iter().map(|one| &one.remote));
        let places = places_of(target, &self.topics_at(Side::Target).await?).await;
        let jumping = places.into_iter().filter(|place| !copied.contains(place)).filter_map(|remote| {
            let topic = names.remote_topic(outbound.name_of_source(), &remote.0);
            let jumps = returning.selects(&topic).is_selected()
                && flow.keeps_offsets(&topic)
                && !self.asked.already_moved.contains(&topic);
            jumps.then_some(Jumping::new((topic, remote.1), remote, 0))
        });
        Ok(jumping.collect())
    }

    /// Reports whether the records that were never copied lie below the offsets at which the target continued.
    pub(super) fn check_jump(&self, leg: &Leg, point: &SwitchPoint, findings: &mut Findings) {
        let (mut overlaps, mut fitted) = (Offsets::new(), BTreeSet::new());
        for one in findings
            .unsent
            .iter()
            .flatten()
            .filter(|one| leg.flow.keeps_offsets(&one.topic) && leg.selection().moves(&one.topic))
        {
            let place = (one.topic.clone(), one.partition);
            match point.end_of(&leg.remote_topic(&one.topic), one.partition) {
                Some(end) if one.last_offset < end => _ = fitted.insert(place),
                end => _ = overlaps.insert(place, one.last_offset + 1 - end.unwrap_or(one.first_offset)),
            }
        }
        note_short_jump("the failover", &overlaps, findings);
        if !fitted.is_empty() {
            let partitions = counted(fitted.len(), "partition");
            findings.note(format!(
                "in {partitions}, the records that were never copied lie within the offset \
                 range that the failover skipped, so no other record at {} has their offsets",
                leg.flow.target
            ));
        }
    }

    /// The same for an earlier failover from the target, which has had no reverse. `opened` says where it made the source continue.
    fn check_earlier_jump(
        &self,
        opened: &SwitchPoint,
        overlaps: &Offsets,
        findings: &mut Findings,
    ) -> Result<(), NotDone> {
        let flow = self.configured_flow()?;
        let last = self.context.last_finished(&flow.reversed().id());
        let back = self.context.control.wanted(&flow.reversed().id());
        if !self.asked.flow_ran && back.has_unsent && (last.is_none() || opened.operation.is_empty()) {
            findings.note(format!("Strait could not check whether the earlier failover advanced the offsets far enough, because only {} stores them", flow.source));
        }
        if !self.asked.flow_ran && last.is_some_and(|last| last.kind == OperationKind::Failover) {
            note_short_jump(&format!("the earlier failover to {}", flow.source), overlaps, findings);
        }
        Ok(())
    }
}

fn note_short_jump(failover: &str, overlaps: &Offsets, findings: &mut Findings) {
    if !overlaps.is_empty() {
        findings.note_gap(format!("{failover} did not advance the target's offsets far enough, so some offsets refer to different records on \
             the two clusters, and the records that are copied back get different offsets: {}", named(overlaps)));
    }
}

/// Deletes the fillers of partitions that were being padded, which consumers would read as empty records.
async fn delete_fillers(
    target: &Cluster,
    alias: &str,
    padded: Padded,
    ends: &Offsets,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    if padded.is_empty() {
        return Ok(());
    }
    let failed = |error| NotDone::at_cluster(alias, &error);
    let places = Vec::from_iter(padded.keys().cloned());
    let mut deleted = Vec::new();
    for (place, start) in starts_at(target, alias, &places).await? {
        let Some(((from, to), end)) = padded.get(&place).zip(ends.get(&place)) else { continue };
        // Padding behind records that must stay consists of markers.
        let below = *to.min(end);
        if (*from..below).contains(&start) {
            deleted.push((place, below));
        }
    }
    for ((topic, partition), result) in target.delete_records(&deleted).await.map_err(failed)? {
        // A compacted topic refuses the request, and leaves its fillers to the log cleaner.
        if let Some(error) = result.err().filter(|error| error.code != ErrorCode::POLICY_VIOLATION) {
            findings.note_gap(format!(
                "{topic}-{partition} was being padded, and consumers may read its fillers as empty records, because {alias} did \
                 not delete them: {error}"
            ));
        }
    }
    Ok(())
}

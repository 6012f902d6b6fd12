//! What was deleted at the active side does not return with a planned move: the move deletes it at its destination too, after the drain
//! and before it opens that side. A loss is no deletion, so this never happens in a failover, or where the active side has lost records.

use std::collections::BTreeMap;
use std::ops::Range;

use strait_failover::erasure::Obstacle;
use strait_failover::operation::Direction;
use strait_failover::report::Findings;
use tokio::time::timeout;

use super::deleted_offsets::{self, GroupPlaces};
use super::erased_records::{Erasures, Look};
use super::outcome::{Done, NotDone, counted};
use super::progress::{Leg, Offsets, Place, listed, named};
use super::steps::{LISTING_LIMIT, Steps};

/// What the active side lacks, as far as a quick look tells. In most moves that is nothing.
pub(super) struct Absent {
    leg: Leg,
    offsets: GroupPlaces,
    log_starts: Offsets,
}

impl Steps {
    pub(super) async fn absent(&self, direction: Direction) -> Result<Absent, NotDone> {
        let leg = self.leg(direction).await?;
        leg.source.refresh(None).await.map_err(|error| leg.source_failed(&error))?;
        let (offsets, log_starts) = tokio::try_join!(self.absent_offsets(&leg), self.moved_starts(&leg))?;
        Ok(Absent { leg, offsets, log_starts })
    }

    /// The warnings of a dry run.
    pub(super) async fn preview_deletions(&self) -> Vec<String> {
        let direction = self.asked.kind.leaves().outgoing();
        let previewing = async {
            let Absent { leg, offsets, log_starts } = self.absent(direction).await?;
            let (groups, erasures) = (
                self.deleted_offsets(&leg, &offsets).await?,
                self.erasures(direction, &log_starts, Look::AtOffsets).await?,
            );
            let deleted =
                describe_records(&leg, &erasures.deleted).into_iter().chain(describe_groups(&leg, &groups));
            let kept =
                erasures.kept.iter().map(|(obstacle, offsets)| describe_kept(&leg, *obstacle, offsets));
            Ok::<_, NotDone>(deleted.map(|what| format!("the move deletes {what}")).chain(kept).collect())
        };
        let limit = self.scale().apply(LISTING_LIMIT);
        let reason = match timeout(limit, Box::pin(previewing)).await {
            Ok(Ok(warnings)) => return warnings,
            Ok(Err(error)) => error.reason,
            Err(_) => format!("the clusters did not answer within {limit:?}"),
        };
        vec![format!(
            "it is not known yet whether the move would delete records or offsets at its destination: {reason}"
        )]
    }

    /// Judges the log starts before a side is closed, and fails if the destination will refuse to delete records. The drain repeats
    /// whatever else fails here.
    pub(super) async fn prepare_deletions(
        &self,
        direction: Direction,
        findings: &mut Findings,
    ) -> Result<(), NotDone> {
        let preparing = async {
            let arriving = self.note_log_starts(self.asked.kind.leaves().other());
            let (noted, tested) = tokio::join!(arriving, self.test_deletions(direction, findings));
            tested.and(noted)
        };
        let read = async || self.only_copies_until.lock().await.values().sum::<i64>();
        let read_before = read().await;
        match timeout(self.scale().apply(LISTING_LIMIT), Box::pin(preparing)).await {
            Ok(Err(refusal)) if refusal.is_lasting => Err(refusal),
            // Clients need not wait while a long log is read.
            Err(_) if read().await > read_before => {
                Err(NotDone::not_yet("Strait is reading the erased records at the destination")
                    .at(read().await))
            }
            _ => Ok(()),
        }
    }

    async fn test_deletions(&self, direction: Direction, findings: &mut Findings) -> Result<(), NotDone> {
        let leg = self.leg(direction).await?;
        leg.source.refresh(None).await.map_err(|error| leg.source_failed(&error))?;
        let Erasures { deleted, .. } =
            self.erasures(direction, &self.moved_starts(&leg).await?, Look::AtLogs).await?;
        // Nothing lies before a log start, so this only tests the permission.
        let starts = Vec::from_iter(deleted.into_iter().map(|(place, gone)| (place, gone.start)));
        self.delete_records(&leg, &starts, findings).await.map(drop)
    }

    /// Adds what it has deleted to the result of the drain, which has shown that the active side has kept its logs.
    pub(super) async fn delete(
        &self,
        absent: Absent,
        mut done: Done,
        findings: &mut Findings,
    ) -> Result<Done, NotDone> {
        let (Absent { leg, offsets, log_starts }, direction) = (absent, self.asked.kind.leaves().outgoing());
        let (mut groups, Erasures { mut deleted, kept, unknown }) = tokio::try_join!(
            self.deleted_offsets(&leg, &offsets),
            self.erasures(direction, &log_starts, Look::AtLogs)
        )?;
        let ends = Vec::from_iter(deleted.iter().map(|(place, gone)| (place.clone(), gone.end)));
        for place in self.delete_records(&leg, &ends, findings).await? {
            deleted.remove(&place);
        }
        for (group, error) in deleted_offsets::delete(&leg.target, &leg.flow.target, &groups).await? {
            groups.remove(&group);
            let (source, target) = (&leg.flow.source, &leg.flow.target);
            findings.note_gap(format!(
                "group {group} keeps offsets at {target} that were deleted at {source}: {error}"
            ));
        }
        findings.note_gaps(
            unknown.map(|reason| format!("erased records may have stayed at {}: {reason}", leg.flow.target)),
        );
        for (obstacle, offsets) in kept {
            let kept = describe_kept(&leg, obstacle, &offsets);
            // Only then is it certain that somebody has erased these records, and that nobody wants them kept.
            if obstacle == Obstacle::Uncopied { findings.note_gap(kept) } else { findings.note(kept) }
        }
        for what in describe_records(&leg, &deleted).into_iter().chain(describe_groups(&leg, &groups)) {
            done.found = format!("{}; deleted {what}", done.found);
        }
        Ok(done)
    }

    /// Deletes the destination's records below these offsets. Returns the partitions that refuse it, which only a forced move tolerates.
    async fn delete_records(
        &self,
        leg: &Leg,
        below: &[(Place, i64)],
        findings: &mut Findings,
    ) -> Result<Vec<Place>, NotDone> {
        if below.is_empty() {
            return Ok(Vec::new());
        }
        let (source, target, mut refused) = (&leg.flow.source, &leg.flow.target, Vec::new());
        let results =
            leg.target.delete_records(below).await.map_err(|error| NotDone::at_cluster(target, &error))?;
        for (place, result) in results {
            let Err(error) = result else { continue };
            let reason = format!(
                "{target} refuses to delete records of {} that were erased at {source}: {error}",
                place.0
            );
            if self.asked.options.force {
                findings.note_gap(reason);
                refused.push(place);
            } else if error.code.is_authorization() {
                return Err(NotDone::lasting(format!(
                    "{reason}; grant Strait Delete on that topic, or add --force to keep them"
                )));
            } else {
                return Err(NotDone::not_yet(reason));
            }
        }
        Ok(refused)
    }
}

fn describe_records(leg: &Leg, deleted: &BTreeMap<Place, Range<i64>>) -> Option<String> {
    let counts =
        Offsets::from_iter(deleted.iter().map(|(place, gone)| (place.clone(), gone.end - gone.start)));
    let (source, target) = (&leg.flow.source, &leg.flow.target);
    (!counts.is_empty()).then(|| {
        format!("up to {} at {target} that {source} has erased: {}", records(&counts), named(&counts))
    })
}

fn describe_groups(leg: &Leg, groups: &GroupPlaces) -> Option<String> {
    let (source, target, ids) = (&leg.flow.source, &leg.flow.target, Vec::from_iter(groups.keys().cloned()));
    let count = counted(ids.len(), "group");
    (!ids.is_empty()).then(|| {
        format!("the offsets of {count} at {target} that were deleted at {source}: {}", listed(&ids))
    })
}

fn describe_kept(leg: &Leg, obstacle: Obstacle, counts: &Offsets) -> String {
    let (source, target) = (&leg.flow.source, &leg.flow.target);
    format!(
        "{target} keeps up to {} that {source} no longer has, because {obstacle}: {}",
        records(counts),
        named(counts)
    )
}

fn records(counts: &Offsets) -> String {
    counted(usize::try_from(counts.values().sum::<i64>()).unwrap_or(usize::MAX), "record")
}

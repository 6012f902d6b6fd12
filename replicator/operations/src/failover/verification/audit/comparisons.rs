//! Levels 2 and 3 of the audit, which compare records as a verification does. They work in turns, and keep their progress after each.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use strait_client::ListOffsetsAt;
use strait_failover::Place;
use strait_failover::verification::{
    Difference, DifferenceKind, FindingKind, LateRead, OffsetPair, PartitionVerification, Scope, Tally,
    has_lasting_records,
};
use strait_replicator_core::offset_map::Bound;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::flow::{CopiedPartition, Direction};
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_replicator_flow::status::{LedgerEntry, MISSED_TOMBSTONES};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};
use tracing::{error, warn};

use super::super::log::LogError;
use super::super::pace::Pace;
use super::super::run::for_each;
use super::super::sides::Sides;
use super::super::work::{HIDDEN, Opened, Work};
use super::super::{VerifyError, compacted, whole_log};
use super::shared::{Found, Seen, Shared};
use super::{tombstones, unmapped};

/// The bytes of the source in one turn.
const TURN_BYTES: u64 = 16 << 20;
/// The partitions that level 2 compares at a time.
const AT_ONCE: usize = 8;
/// The source offsets whose records are looked for in the whole log of the target, which takes one pass.
const MOST_SOUGHT: i64 = 100_000;
/// The walk reads this part of the flow's rate, but at least so many bytes a second, which is 10 GB in a day with time to spare.
const PART_OF_COPY: f64 = 0.02;
const LEAST_RATE: f64 = 160.0 * 1024.0;
/// Small partitions cost requests rather than bytes.
const BETWEEN_PARTITIONS: Duration = Duration::from_millis(200);
/// After this time the walk begins no further turn, so that it is planned again with newer positions.
const WALK_LIMIT: Duration = Duration::from_secs(300);

/// The partitions to compare, with their stored positions.
pub(super) struct Comparisons {
    pub(super) shared: Arc<Shared>,
    pub(super) sides: Sides,
    pub(super) partitions: Vec<(Seen, CopiedPartition)>,
    /// Those in whose remote partitions no application may have written.
    pub(super) without_writers: BTreeSet<Place>,
}

/// The result of one turn.
#[derive(Default)]
struct Compared {
    found: Vec<Found>,
    next: OffsetPair,
    /// The first and last source offset for which the target has no place at all.
    not_found: Option<(i64, i64)>,
    /// The target offsets of the keys that the source has deleted.
    kept_keys: BTreeSet<i64>,
    /// Nothing was left out.
    is_complete: bool,
    /// The target has keys of other writers that the source lacks.
    has_other_keys: bool,
}

impl Compared {
    /// What it says about keys that the source has deleted.
    fn of_kept_keys(mut self) -> Self {
        self.found.retain(|(kind, _)| *kind == FindingKind::KeptAtTarget);
        self.is_complete &= !self.has_other_keys;
        self
    }
}

impl Comparisons {
    /// Level 2. A partition that fails holds up no other.
    pub(super) async fn compare_due(self) -> Result<(), VerifyError> {
        let pace = Pace::new(self.shared.context.status.clone(), self.shared.id.clone(), 0);
        let (this, pace, failure) = (&self, &pace, &Mutex::new(Ok(())));
        let one = |index: usize| async move {
            let Some((seen, copied)) = this.partitions.get(index) else { return Ok(()) };
            let compared = this.compare_earlier(pace, seen, copied).await;
            let compared = compared.and(this.compare_keys(pace, seen, copied).await);
            let compared = compared.and(this.compare_overwritten(pace, seen, copied).await);
            if let Err(error) = compared.and(this.compare_returned(pace, seen, copied).await) {
                *failure.lock().unwrap_or_else(PoisonError::into_inner) = Err(error);
            }
            Ok(())
        };
        for_each(self.partitions.len(), AT_ONCE, one).await?;
        std::mem::replace(&mut *failure.lock().unwrap_or_else(PoisonError::into_inner), Ok(()))
    }

    async fn compare_earlier(
        &self,
        pace: &Pace,
        seen: &Seen,
        copied: &CopiedPartition,
    ) -> Result<(), VerifyError> {
        let (Some(mut from), end, topic) = (seen.audit.due, seen.audit.begin(), &seen.place.0) else {
            return Ok(());
        };
        // The ledger is stored before the position.
        if copied.end.source < end.source || copied.end.target < end.target {
            return Ok(());
        }
        let (settings, bound) =
            (self.sides.settings(topic), Bound { source: end.source, target: end.target });
        let must_have_all = self.sides.starts_at_earliest(topic) && !settings.may_delete_young_records;
        // The reset or the loss that has led here may have passed records that the target lacks, and that nobody has accepted.
        let is_passed = |(_, last): &(i64, i64)| *last == end.source - 1;
        let mut copied = copied.clone();
        copied.accepted_losses.retain(|loss| !is_passed(loss));
        if !settings.is_compacted {
            (copied.begin, copied.end) = (bound, bound);
        } else if must_have_all && seen.look.era == 0 && copied.losses.iter().all(is_passed) {
            // Nothing explains a key that only one side has, however old it is.
            copied.begin = Bound::default();
        }
        // Where neither log has deleted anything, whatever precedes the first copy is compared too.
        let are_whole = from.source == 0 && seen.look.source_start == 0 && seen.look.target_log.start == 0;
        if are_whole && must_have_all && !settings.is_compacted && self.without_writers.contains(&seen.place)
        {
            from.target = 0;
        }
        while from.source < end.source {
            let Some(Compared { mut found, next, not_found, .. }) =
                self.judged(pace, seen, &copied, from..end).await?
            else {
                return Ok(());
            };
            let before_ledger = |(first, last): (i64, i64)| {
                let listed =
                    copied.losses.iter().filter(|lost| (0..=last).contains(&lost.0) && first <= lost.1);
                let last = listed.map(|lost| lost.0 - 1).fold(last, i64::min);
                (first <= last).then_some((first, last))
            };
            if let Some(range) = not_found.filter(|_| must_have_all).and_then(before_ledger) {
                found.extend(self.look_anywhere(pace, seen, &copied, range).await?.map(|kind| (kind, range)));
            }
            self.shared
                .conclude(seen, &found, |audit| audit.on_compared(next, found.is_empty(), unix_ms()))
                .await?;
            if next == from {
                break;
            }
            from = next;
        }
        Ok(())
    }

    /// A broker that crashes can move the start of its log back. If the flow has passed over the deleted offsets, the target lacks whatever
    /// they hold now, and nobody has accepted that.
    async fn compare_returned(
        &self,
        pace: &Pace,
        seen: &Seen,
        copied: &CopiedPartition,
    ) -> Result<(), VerifyError> {
        let Some(returned) = seen.audit.returned() else { return Ok(()) };
        let (sides, topic) = (&self.sides, &seen.place.0);
        let range = (returned.start.max(seen.look.source_start), returned.end.min(copied.end.source) - 1);
        let must_have_all = sides.starts_at_earliest(topic)
            && has_lasting_records(topic)
            && !sides.settings(topic).is_compacted;
        let mut found = None;
        if must_have_all && seen.look.era == 0 && range.0 <= range.1 {
            let copied = CopiedPartition { accepted_losses: Vec::new(), ..copied.clone() };
            found = self.look_anywhere(pace, seen, &copied, range).await?.map(|kind| (kind, range));
        }
        Ok(self
            .shared
            .conclude(seen, found.as_slice(), |audit| audit.on_returned_compared(&returned))
            .await?)
    }

    /// Judges source offsets for which the target has no place. Their copies may lie between other records.
    async fn look_anywhere(
        &self,
        pace: &Pace,
        seen: &Seen,
        copied: &CopiedPartition,
        (first, last): (i64, i64),
    ) -> Result<Option<FindingKind>, VerifyError> {
        let (scope, end) = (Scope::default(), (last + 1).min(first + MOST_SOUGHT));
        let work = Work { sides: &self.sides, scope: &scope, pace, is_tail_only: true, show: &|_| {} };
        Ok(match work.open(copied, &seen.remote_topic).await? {
            Opened::Both(logs) if whole_log::has_all(pace, &logs, first..end).await? => {
                (end <= last).then_some(FindingKind::NotCompared)
            }
            _ => Some(FindingKind::MissingAtTarget),
        })
    }

    /// Nothing refuses the late request of a flow without a producer id. Its records are harmless unless they have replaced newer values.
    async fn compare_overwritten(
        &self,
        pace: &Pace,
        seen: &Seen,
        copied: &CopiedPartition,
    ) -> Result<(), VerifyError> {
        let Some(until) = seen.audit.anonymous_until() else { return Ok(()) };
        let mut copied = copied.clone();
        copied.end.target = copied.end.target.max(until);
        let from = OffsetPair { source: copied.begin.source, target: -1 };
        let end = OffsetPair { source: copied.end.source, target: copied.end.target };
        let Some(Compared { found, .. }) = self.judged(pace, seen, &copied, from..end).await? else {
            return Ok(());
        };
        Ok(self.shared.conclude(seen, &found, |audit| audit.on_overwritten_compared(until)).await?)
    }

    /// One turn from the start of a range on. If an error will not pass, the rest of the range is a finding.
    async fn judged(
        &self,
        pace: &Pace,
        seen: &Seen,
        copied: &CopiedPartition,
        Range { start, end }: Range<OffsetPair>,
    ) -> Result<Option<Compared>, VerifyError> {
        match self.confirmed(pace, seen, copied, start).await {
            Err(error) if !is_passing(&error) => {
                let found = vec![self.not_compared(seen, start.source..end.source, &error)];
                Ok(Some(Compared { found, next: end, ..Compared::default() }))
            }
            compared => compared,
        }
    }

    fn not_compared(&self, seen: &Seen, offsets: Range<i64>, error: &VerifyError) -> Found {
        let (flow, (topic, partition)) = (&self.shared.id, &seen.place);
        warn!(flow, topic, partition, %error, "the audit cannot compare a partition");
        (FindingKind::NotCompared, (offsets.start, offsets.end - 1))
    }

    /// Compares the keys of a partition that the flow has read late, unless it has found no hole there.
    async fn compare_keys(
        &self,
        pace: &Pace,
        seen: &Seen,
        copied: &CopiedPartition,
    ) -> Result<(), VerifyError> {
        let Some(late) = seen.audit.late_read().filter(|late| late.offsets.end <= copied.end.source) else {
            return Ok(());
        };
        let conclude = async |found: &[Found]| {
            Ok(self.shared.conclude(seen, found, |audit| audit.on_keys_compared(late)).await?)
        };
        if !self.may_have_missed_tombstones(seen, copied, late).await? {
            return conclude(&[]).await;
        }
        let mut error = None;
        if self.sides.record_rules(&seen.place.0).is_empty() {
            match self.repaired(pace, seen, copied).await {
                Ok(Some(all)) => {
                    // Where both clusters have been written to, either may have a key's last value, and any writer's key may have been deleted.
                    let compared = if can_compare(&self.sides, seen) { all } else { all.of_kept_keys() };
                    if compared.is_complete || !compared.found.is_empty() {
                        return conclude(&compared.found).await;
                    }
                }
                Ok(None) => return Ok(()),
                Err(passing) if is_passing(&passing) => return Err(passing),
                Err(lasting) => error = Some(lasting),
            }
        }
        let offsets = (late.offsets.start, late.offsets.end - 1);
        conclude(&[(FindingKind::MissedTombstones, offsets)]).await?;
        self.report_missed_tombstones(seen, offsets, error);
        Ok(())
    }

    fn report_missed_tombstones(
        &self,
        seen: &Seen,
        (first_offset, last_offset): (i64, i64),
        error: Option<VerifyError>,
    ) {
        let (flow, (topic, partition)) = (&self.shared.id, seen.place.clone());
        error!(
            code = "tombstones_missed",
            flow,
            topic,
            partition,
            first_offset,
            last_offset,
            error = error.map(|error| error.to_string()),
            "possible data loss: the flow lagged for longer than delete.retention.ms, and the audit cannot compare all keys. \
             Deleted keys may remain at the target. Run `strait flow verify {flow}` to compare them"
        );
        let reason = MISSED_TOMBSTONES.to_owned();
        let entry = LedgerEntry { topic, partition, reason, first_offset, last_offset, at_ms: unix_ms() };
        self.shared.context.status.count_loss(flow, &entry);
    }

    /// Whether the cleaner can have removed records among those that were read late. Markers and equal offsets make any range look so.
    async fn may_have_missed_tombstones(
        &self,
        seen: &Seen,
        copied: &CopiedPartition,
        late: &LateRead,
    ) -> Result<bool, LogError> {
        let (sides, first) = (&self.sides, late.offsets.start.max(seen.look.source_start));
        if first >= late.offsets.end {
            return Ok(false);
        }
        if let Some(time_ms) = late.unless_newer_than_ms.filter(|time_ms| *time_ms >= 0) {
            let source = PartitionReader::new(sides.source.clone(), seen.place.0.clone(), seen.place.1);
            if (0..=first).contains(&source.offset(ListOffsetsAt::Timestamp(time_ms)).await?) {
                return Ok(false);
            }
        }
        let first_copy = sides.copy.offsets.exact(Direction::ToTarget, &copied.name, first).await;
        Ok(sides.rules(copied).known.keeps_offsets
            || first_copy.is_none_or(|copy| copied.end.target - copy != copied.end.source - first))
    }

    /// Compares all keys, and again after it has deleted those that only the copy has.
    async fn repaired(
        &self,
        pace: &Pace,
        seen: &Seen,
        copied: &CopiedPartition,
    ) -> Result<Option<Compared>, VerifyError> {
        let from = OffsetPair { source: copied.begin.source, target: -1 };
        let Some(compared) = self.confirmed(pace, seen, copied, from).await? else { return Ok(None) };
        let keys = self.delete_keys(seen, copied, &compared.kept_keys).await?;
        if keys == 0 {
            return Ok(Some(compared));
        }
        let (flow, (topic, partition)) = (&self.shared.id, &seen.place);
        warn!(
            flow,
            topic, partition, keys, "wrote tombstones to the target for keys that the source has deleted"
        );
        self.confirmed(pace, seen, copied, from).await
    }

    /// A tombstone takes an offset, so equal offsets have no room for one. Nor can it be told from a copy that has no producer id.
    async fn delete_keys(
        &self,
        seen: &Seen,
        copied: &CopiedPartition,
        kept: &BTreeSet<i64>,
    ) -> Result<usize, VerifyError> {
        let sides = &self.sides;
        if kept.is_empty() {
            return Ok(0);
        }
        let is_safe = !sides.rules(copied).known.keeps_offsets
            && sides.own_producers().is_some()
            && self
                .shared
                .state()
                .partitions
                .get(&seen.place)
                .is_some_and(|audit| audit.continues(&seen.audit));
        // A source that has lost records lacks their keys too, and the flow may not have noticed yet.
        let source = PartitionReader::new(sides.source.clone(), seen.place.0.clone(), seen.place.1);
        let is_safe = is_safe
            && source.offset(ListOffsetsAt::Latest).await.map_err(LogError::from)? >= copied.end.source
            && self.shared.is_audited(&seen.place);
        // What is below the start of the source's log was not deleted by a tombstone.
        let start = seen.look.source_start.max(copied.begin.source);
        let first = sides.copy.offsets.exact(Direction::ToTarget, &copied.name, start).await;
        let Some(first) = first.filter(|_| is_safe) else { return Ok(0) };
        let target = PartitionReader::new(sides.target.clone(), seen.remote_topic.clone(), seen.place.1);
        tombstones::delete_keys(&target, &kept.range(first..).copied().collect()).await
    }

    /// Level 3: one turn for each partition. Copies that are gone from the start of the log are left to level 1.
    pub(super) async fn walk(self) -> Result<(), VerifyError> {
        let (status, id, began_at) = (&self.shared.context.status, &self.shared.id, Instant::now());
        let rate =
            status.summary(id).map_or(0.0, |flow| flow.bytes_per_second * PART_OF_COPY).max(LEAST_RATE);
        let (pace, mut result) = (Pace::new(status.clone(), id.clone(), rate as u64), Ok(()));
        for (seen, copied) in self.partitions.iter().take_while(|_| began_at.elapsed() < WALK_LIMIT) {
            let is_compacted = self.sides.settings(&seen.place.0).is_compacted;
            let Some(first) = seen.audit.next_walk(&seen.look, is_compacted, unix_ms()) else { continue };
            let from = OffsetPair { source: first.max(copied.begin.source), target: -1 };
            match self.confirmed(&pace, seen, copied, from).await {
                Ok(Some(Compared { found, next, .. })) => {
                    let has_reached_end = next.source >= copied.end.source;
                    self.shared
                        .conclude(seen, &found, |audit| {
                            audit.on_walked(first..next.source, has_reached_end, unix_ms())
                        })
                        .await?;
                }
                Ok(None) => {}
                Err(error) if is_passing(&error) => result = Err(error),
                Err(error) => {
                    let found = [self.not_compared(seen, first..copied.end.source, &error)];
                    // A topic with too many keys has lost nothing, and neither has one that Strait may not read.
                    let found = if matches!(error, VerifyError::Log(LogError::Batch { .. })) {
                        &found[..]
                    } else {
                        &[]
                    };
                    self.shared.conclude(seen, found, |audit| audit.on_skipped(unix_ms())).await?;
                }
            }
            sleep(BETWEEN_PARTITIONS).await;
        }
        result
    }

    /// One turn, with only the differences that a second reading shows too. Compaction and elections can change a log while it is read.
    async fn confirmed(
        &self,
        pace: &Pace,
        seen: &Seen,
        copied: &CopiedPartition,
        from: OffsetPair,
    ) -> Result<Option<Compared>, VerifyError> {
        let first = match self.turn(pace, seen, copied, from).await? {
            Some(first) if !first.found.is_empty() => first,
            clean => return Ok(clean),
        };
        let Some(mut second) = self.turn(pace, seen, copied, from).await? else { return Ok(None) };
        let is_clean = second.found.is_empty();
        // The turns may end at different offsets. What only the second has reached is left to the next one.
        second
            .found
            .retain(|(kind, range)| first.found.iter().any(|one| (one.0, one.1.0) == (*kind, range.0)));
        second.kept_keys.retain(|offset| first.kept_keys.contains(offset));
        // A difference that has moved is no proof that the logs agree.
        second.is_complete &= is_clean || !second.found.is_empty();
        second.next = if first.next.source < second.next.source { first.next } else { second.next };
        Ok(Some(second))
    }

    /// What is wrong with the records that only the target has.
    async fn judge_extra(
        &self,
        work: &Work<'_>,
        (seen, copied): (&Seen, &CopiedPartition),
        tally: &Tally,
    ) -> Result<Option<Vec<Found>>, VerifyError> {
        let (remote, mut found) = ((seen.remote_topic.clone(), seen.place.1), Vec::new());
        let named = tally.differences.named.iter().chain(&tally.of_others.named);
        for extra in named.filter(|one| one.kind == DifferenceKind::Extra) {
            let offsets = extra.target_offset..extra.target_offset.saturating_add_unsigned(extra.records);
            let ranges = std::slice::from_ref(&offsets);
            let writers =
                unmapped::writers(&self.sides.target, &remote, ranges, |id| self.sides.is_own(id)).await?;
            let judged =
                unmapped::judge((&self.shared, work), (seen, Some(copied)), ranges, &writers).await?;
            let Some(judged) = judged else { return Ok(None) };
            found.extend(judged);
        }
        Ok(Some(found))
    }

    /// `None` if the partition cannot be compared at the moment.
    async fn turn(
        &self,
        pace: &Pace,
        seen: &Seen,
        copied: &CopiedPartition,
        from: OffsetPair,
    ) -> Result<Option<Compared>, VerifyError> {
        let (is_over, so_far, scope) = (Notify::new(), Mutex::new(None), Scope::default());
        let show = |entry: &PartitionVerification| {
            if entry.tally.bytes >= TURN_BYTES {
                *so_far.lock().unwrap_or_else(PoisonError::into_inner) = Some(entry.clone());
                is_over.notify_one();
            }
        };
        let work = Work { sides: &self.sides, scope: &scope, pace, is_tail_only: true, show: &show };
        let Opened::Both(mut logs) = work.open(copied, &seen.remote_topic).await? else { return Ok(None) };
        let is_compacted = self.sides.settings(&seen.place.0).is_compacted;
        if !is_compacted {
            // The copy that this flow continues may be that of another flow.
            logs.target = logs.target.clone().complete_at(0..copied.begin.target);
        }
        let mut entry = PartitionVerification { next: Some(from), ..PartitionVerification::default() };
        let comparing = async {
            match is_compacted {
                true => compacted::compare(&work, copied, &logs, &mut entry).await,
                false => work.compare_ranges(copied, &logs, &mut entry).await,
            }
        };
        let ended = tokio::select! {
            biased;
            obstacle = comparing => Some(obstacle?),
            () = is_over.notified() => None,
        };
        let (entry, next) = match ended {
            None => {
                let entry = so_far.lock().unwrap_or_else(PoisonError::into_inner).take().unwrap_or_default();
                let next = entry.next;
                (entry, next)
            }
            Some(None) => {
                let end = entry.end;
                (entry, end)
            }
            Some(Some(reason)) if reason == HIDDEN => return Ok(None),
            Some(Some(reason)) => {
                let (topic, partition) = seen.place.clone();
                return Err(VerifyError::NotComparable { topic, partition, reason });
            }
        };
        let (differences, next) = (&entry.tally.differences, next.unwrap_or(from));
        // The ledger has the records between the last copy and a reset.
        let is_skipped = |one: &Difference| {
            let is_last =
                one.kind == DifferenceKind::Lost && !is_compacted && one.target_offset >= copied.end.target;
            is_last
                && copied
                    .losses
                    .iter()
                    .any(|(first, last)| *first >= 0 && (*first..=*last).contains(&one.source_offset))
        };
        let named = differences.named.iter().filter(|one| !is_skipped(one));
        let mut found = Vec::from_iter(named.filter_map(|one| FindingKind::of(one, is_compacted)));
        let has_unnamed =
            differences.named.iter().map(|one| one.records).sum::<u64>() < differences.records();
        if let Some((_, (_, last))) = found.last_mut().filter(|_| has_unnamed && !is_compacted) {
            *last = (next.source - 1).max(*last);
        }
        if !is_compacted && self.without_writers.contains(&seen.place) {
            let Some(extra) = self.judge_extra(&work, (seen, copied), &entry.tally).await? else {
                return Ok(None);
            };
            found.extend(extra);
        }
        let (kept_keys, is_complete) =
            (entry.tally.kept_keys.iter().copied().collect(), entry.not_compared.is_empty());
        let has_other_keys = entry.tally.other_records > 0;
        Ok(Some(Compared { found, next, not_found: entry.not_found, kept_keys, is_complete, has_other_keys }))
    }
}

/// Whether the copy must have the source's records as they are. Rules may have changed since a record was copied, and in a compacted
/// topic that both clusters write to, either may have the last value of a key.
pub(super) fn can_compare(sides: &Sides, seen: &Seen) -> bool {
    let (topic, others) = (&seen.place.0, sides.others());
    let has_other_flows = !others.at_source.is_empty() || !others.at_target.is_empty();
    let is_contested = sides.settings(topic).is_compacted
        && (seen.look.era != 0 || seen.remote_topic == *topic && has_other_flows);
    has_lasting_records(topic) && sides.record_rules(topic).is_empty() && !is_contested
}

/// Retention may have overtaken a search.
fn is_passing(error: &VerifyError) -> bool {
    error.is_passing() || matches!(error, VerifyError::Log(LogError::Deleted { .. }))
}

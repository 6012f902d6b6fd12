//! Finds the first record that a partition of the source has lost, and the offset from which the target refills it.
//!
//! Each record that is compared decides which one is read next, so the facts cannot be gathered beforehand. The search asks for them
//! through [`Logs`].

// What the search can ask.
mod logs;

use std::ops::Range;

use strait_replicator_core::matching::{Likeness, Timestamps};
use strait_replicator_core::state_record::StoredPosition;
use strait_wire::batch::Record;

use crate::operation::Direction::{Back, Forward};
use crate::operation::Side::{self, Source, Target};
use crate::repair::{Bisection, Damage, Expected, Found, Need, PROBED_OFFSETS, Probe, RefillClues, Witness};
pub use logs::{Answer, Bound, Logs, View};

/// How many offsets are searched for the last record that a log has kept, and for the original of that record.
const SEARCHED_OFFSETS: i64 = 100_000;

/// What Strait has stored about a partition and its flows.
#[derive(Clone, Debug, Default)]
pub struct CopiedPartition {
    /// The first and last offset of each range that the flow has left out on purpose.
    pub left_out: Vec<(i64, i64)>,
    /// The target offset at which the flow's map begins.
    pub map_begin: Option<i64>,
    /// Where the target ended when it was opened for writes.
    pub opened_at: Option<i64>,
    /// The target had lost its copies from this offset on by then.
    pub copies_lost_from: Option<i64>,
    pub keeps_offsets: bool,
    pub copies_uncommitted: bool,
    /// The flow writes without a producer id, so its copies look like the records of applications.
    pub has_anonymous_copies: bool,
    /// The same for the opposite flow.
    pub gets_anonymous_copies: bool,
    /// The opposite flow has done so at some time.
    pub got_anonymous_copies: bool,
    /// Clients have left in a failover, so the source may have crashed.
    pub is_unplanned: bool,
    pub moved_at_ms: Option<i64>,
}

/// How a partition differs from what was copied from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Finding {
    Intact,
    Damaged(Damage),
    /// The target had lost copies, and has accepted later records in their place.
    LostAtTarget,
    /// Nothing says where the target has the records from this offset on.
    Unmapped {
        lost_from: i64,
    },
}

/// The search in one partition.
pub struct Search<'a, E> {
    logs: &'a dyn Logs<Error = E>,
    partition: CopiedPartition,
}

impl<'a, E> Search<'a, E> {
    pub fn new(logs: &'a dyn Logs<Error = E>, partition: CopiedPartition) -> Self {
        Self { logs, partition }
    }

    /// Compares the source with what the flow has copied up to its `position`.
    pub async fn examine(&self, position: &StoredPosition, need: Need) -> Result<Finding, E> {
        let end = match need {
            Need::Nothing => return Ok(Finding::Intact),
            Need::Everything => return Ok(Finding::Damaged(Damage::new(0, self.start(Target).await?))),
            Need::Comparison { end } => end,
        };
        // A source that has crashed may have written new records in the place of lost ones, so its end proves nothing.
        let may_have_crashed = self.partition.is_unplanned || end < position.source_offset;
        // The flow may have seen the log when it was shorter than now.
        let mut lost_from =
            position.source_offset.min(end).min(position.lost_at_source().unwrap_or(i64::MAX));
        if may_have_crashed {
            lost_from = self.first_replaced(lost_from, lost_from < position.source_offset).await?;
        }
        if lost_from == position.source_offset {
            return if may_have_crashed { self.lost_beyond(position).await } else { Ok(Finding::Intact) };
        }
        let (mut clues, start) = (self.refill_clues(lost_from).await?, self.start(Target).await?);
        // The target has nothing from before the map if the flow began later in the log, as at `latest`.
        if let Some(begin) = self.partition.map_begin.filter(|_| clues.copied.is_none())
            && self.first(View::stored(Target), start..begin).await?.is_none()
        {
            clues.copied = Some(start);
        }
        let Some(mut damage) = clues.damage(lost_from) else { return Ok(Finding::Unmapped { lost_from }) };
        damage.refill_from = damage.refill_from.max(start);
        let is_of_target = self.has_later_copy(lost_from, position.source_offset).await?;
        Ok(if is_of_target { Finding::LostAtTarget } else { Finding::Damaged(damage) })
    }

    /// The offsets of the target's own records that lie between the opposite flow's `position` and copies whose originals the source has
    /// kept. They were unsent when the source last had its data. A refill cannot bring them without putting them behind newer records.
    pub async fn passed_by_refill(&self, position: i64, damage: Damage) -> Result<Option<Range<i64>>, E> {
        let skipped = position.max(self.start(Target).await?)..damage.refill_from;
        if self.partition.has_anonymous_copies {
            return Ok(None);
        }
        let searched = skipped.start..skipped.end.min(skipped.start + SEARCHED_OFFSETS);
        let Some(Record { offset: unsent, .. }) = self.first(View::originals(Target), searched).await? else {
            return Ok(None);
        };
        let kept = self.logs.next_original(Forward, unsent).await?.exact();
        let next_copy = match kept {
            Some(kept) => self.next_copied(kept).await?.map(|(_, at)| at),
            // The map may begin behind these records.
            None => self.partition.map_begin,
        };
        Ok(next_copy.filter(|at| (unsent + 1..skipped.end).contains(at)).map(|at| unsent..at))
    }

    async fn refill_clues(&self, lost_from: i64) -> Result<RefillClues, E> {
        let kept = self.last_shared(lost_from).await?;
        let mut clues = RefillClues {
            copied: self.logs.translate(Forward, Source, lost_from).await?.offset(),
            ..RefillClues::default()
        };
        // Copies behind the last committed record are lost too: a recovery may have aborted them, or written markers in their place.
        let behind_kept = kept.as_ref().filter(|_| !self.partition.keeps_offsets).map(|kept| kept.offset + 1);
        let returned = self.logs.next_original(Back, behind_kept.unwrap_or(lost_from)).await?;
        (clues.returned, clues.returned_until) = (returned.exact(), returned.offset());
        match &kept {
            Some(kept) => clues.behind_kept = self.behind_copy(kept.offset).await?,
            None => clues.has_kept_nothing = lost_from <= SEARCHED_OFFSETS && self.start(Source).await? == 0,
        }
        if let Some(kept) = kept.filter(|kept| clues.needs_search() && kept.timestamp >= 0) {
            clues.behind_original = self.behind_original(&kept).await?;
        }
        Ok(clues)
    }

    /// Whether the target has, where the copy of `offset` should be, a record that the source has behind the flow's `position`.
    async fn has_later_copy(&self, offset: i64, position: i64) -> Result<bool, E> {
        let Expected::Record(copy) = self.expected(offset).await? else { return Ok(false) };
        Ok(copy.timestamp >= 0
            && self.find(View::originals(Source), position, &copy, Timestamps::Kept).await?.is_some())
    }

    /// The target offset behind the copy of the last record that the source has kept, if the flow has copied that record. The source has
    /// nothing that the target got later. Unlike the map of the reverse flow, this survives a restore of the source.
    async fn behind_copy(&self, kept: i64) -> Result<Option<i64>, E> {
        Ok(self.next_copied(kept).await?.filter(|(copied, _)| *copied == kept).map(|(_, at)| at + 1))
    }

    /// The target offset behind the original of the last record that the source has kept, if the reverse flow has brought that record.
    /// Whatever followed it at the source reached the target later. The source may have lost that flow's map, so the log is searched.
    async fn behind_original(&self, kept: &Record) -> Result<Option<i64>, E> {
        let from = self.logs.offset(Target, Bound::Time(kept.timestamp)).await?;
        Ok(self.find(View::stored(Target), from, kept, Timestamps::Kept).await?.map(|offset| offset + 1))
    }

    /// The first offset from this one on that the flow has copied, with the offset of its copy.
    async fn next_copied(&self, offset: i64) -> Result<Option<(i64, i64)>, E> {
        let Some(at) = self.logs.translate(Forward, Source, offset).await?.exact() else { return Ok(None) };
        Ok(self.logs.translate(Forward, Target, at).await?.exact().map(|copied| (copied, at)))
    }

    /// The first offset below `until` whose record differs from its copy; `until` if the last copied record is the same.
    async fn first_replaced(&self, until: i64, has_lost_more: bool) -> Result<i64, E> {
        let mut search = Bisection::new(self.start(Source).await?..until, has_lost_more);
        while let Some(offset) = search.question() {
            search.answer(offset, self.probe(offset, until).await?);
        }
        self.behind_kept_copies(search.first_replaced()..until).await
    }

    /// A way back begins behind the copies of the opposite flow, so a probe among them is answered by the first record of an application.
    /// If that one differs, the copies before it are still intact.
    async fn behind_kept_copies(&self, damaged: Range<i64>) -> Result<i64, E> {
        if damaged.is_empty() || self.next_copied(damaged.start).await?.is_some() {
            return Ok(damaged.start);
        }
        let of_applications = View { has_copies: false, ..View::stored(Source) };
        let Some(original) = self.first(of_applications, damaged.clone()).await? else {
            return Ok(damaged.start);
        };
        let last_copy = self.last_kept(original.offset).await?;
        Ok(last_copy.map_or(damaged.start, |copy| damaged.start.max(copy.offset + 1)))
    }

    /// Compares the first offset that was copied, or that has the record of an application.
    async fn probe(&self, offset: i64, until: i64) -> Result<Option<(i64, Probe)>, E> {
        // With equal offsets, the map also has the offsets that were only filled.
        let copied = self
            .next_copied(offset)
            .await?
            .map(|(copied, _)| copied)
            .filter(|copied| (offset..until).contains(copied) && !self.partition.keeps_offsets);
        let mut record = self.first(View::originals(Source), offset..copied.unwrap_or(until)).await?;
        if let Some(copied) = copied.filter(|_| record.is_none()) {
            let found = self.found_at(copied).await?;
            if let Some(found) = found {
                return Ok(Some((copied, self.judge(copied, found).await?)));
            }
            record = self.first(View::originals(Source), copied..until).await?;
        }
        Ok(match record {
            Some(record) => Some((offset, self.judge(record.offset, Found::Record(record)).await?)),
            None => self.lost_commit_in(offset..until).await?.map(|lost| (lost, Probe::Differs)),
        })
    }

    /// With equal offsets, only the target shows that an uncommitted record among these offsets was committed when it was copied.
    async fn lost_commit_in(&self, offsets: Range<i64>) -> Result<Option<i64>, E> {
        if !self.partition.keeps_offsets || self.partition.copies_uncommitted {
            return Ok(None);
        }
        let all = View { has_uncommitted: true, ..View::originals(Source) };
        let Some(record) = self.first(all, offsets.clone()).await? else {
            return self.replaced_by_marker(offsets).await;
        };
        let probe = Probe::of(&Found::Record(record.clone()), &self.expected(record.offset).await?, None);
        Ok((probe == Probe::Same).then_some(record.offset))
    }

    /// With equal offsets, the first copy among these offsets if the source has only markers from there on. A recovery writes them in the
    /// place of lost records.
    async fn replaced_by_marker(&self, offsets: Range<i64>) -> Result<Option<i64>, E> {
        let all = View { has_uncommitted: true, ..View::stored(Source) };
        if self.first(all, offsets.start..i64::MAX).await?.is_some() {
            return Ok(None);
        }
        let (start, end) = (self.start(Target).await?, self.logs.offset(Target, Bound::HighWatermark).await?);
        let kept = offsets.start.max(start)..offsets.end.min(end);
        let Some(copy) = self.first(View::stored(Target), kept).await? else { return Ok(None) };
        // The target may have unsent records of its own where the source has the markers of a jump.
        if self.first(View::originals(Target), copy.offset..copy.offset + 1).await?.is_some() {
            return Ok(None);
        }
        // In a compacted topic, a copy of the next record stands where the source has always had a marker.
        let next = self.first(View::stored(Target), copy.offset + 1..copy.offset + 2).await?;
        let is_filler = next.is_some_and(|next| Likeness::Whole(Timestamps::Replaced).matches(&next, &copy));
        let probe = Probe::of(&Found::Nothing, &self.expected(copy.offset).await?, None);
        Ok((probe == Probe::Differs && !is_filler).then_some(copy.offset))
    }

    /// Reads an offset that was copied. `None` if compaction has removed its record.
    async fn found_at(&self, offset: i64) -> Result<Option<Found>, E> {
        let visible = View { has_uncommitted: self.partition.copies_uncommitted, ..View::as_copied(Source) };
        if let Some(record) = self.first(visible, offset..offset + 1).await? {
            return Ok(Some(Found::Record(record)));
        }
        let all = View { has_uncommitted: true, ..visible };
        if all != visible && self.first(all, offset..offset + 1).await?.is_some() {
            return Ok(Some(Found::LostCommit));
        }
        Ok(self.first(View::stored(Source), offset..i64::MAX).await?.is_none().then_some(Found::Nothing))
    }

    async fn judge(&self, offset: i64, found: Found) -> Result<Probe, E> {
        let expected = self.expected(offset).await?;
        // The flow has also passed the opposite flow's copies, which look like other records if the source has lost its state topic.
        if let (Found::Record(record), Expected::NoRecord) = (&found, &expected)
            && record.timestamp >= 0
            && self.behind_original(record).await?.is_some()
        {
            return Ok(Probe::Unknown);
        }
        Ok(Probe::of(&found, &expected, self.partition.moved_at_ms))
    }

    async fn expected(&self, offset: i64) -> Result<Expected, E> {
        let (next, is_left_out) = (self.next_copied(offset).await?, self.left_out_from(offset).is_some());
        let witness = Witness::of(offset, next, is_left_out, self.partition.gets_anonymous_copies);
        let (view, at) = match witness {
            Witness::Copy(at) => (View::stored(Target), Some(at)),
            Witness::None => return Ok(Expected::Unknown),
            Witness::Passed => return Ok(Expected::NoRecord),
            Witness::OppositeMap => (View::as_copied(Target), self.original_of(offset).await?),
        };
        let is_lost = |at: &i64| {
            witness == Witness::Copy(*at) && self.partition.copies_lost_from.is_some_and(|from| *at >= from)
        };
        let Some(at) = at.filter(|at| !is_lost(at)) else { return Ok(Expected::Unknown) };
        // The target may have lost records too.
        let start = self.start(Target).await?;
        let CopiedPartition { keeps_offsets, got_anonymous_copies, .. } = self.partition;
        if witness == Witness::OppositeMap && at < start && !keeps_offsets && !got_anonymous_copies {
            // Retention has deleted the original, but the map still shows that no application wrote to this offset.
            return Ok(Expected::NoRecord);
        }
        let end = self.logs.offset(Target, Bound::HighWatermark).await?;
        let found = self.first(view, at.max(start)..end.min(at + 1)).await?;
        Ok(found.map_or(Expected::Unknown, Expected::Record))
    }

    /// The target offset from which the opposite flow has copied to this offset.
    async fn original_of(&self, offset: i64) -> Result<Option<i64>, E> {
        let Some(at) = self.logs.translate(Back, Source, offset).await?.exact() else { return Ok(None) };
        if self.logs.translate(Back, Target, at).await?.exact() != Some(offset) {
            return Ok(None);
        }
        // The end of a map translates too, although no record is there.
        Ok((self.logs.translate(Back, Target, at + 1).await?.exact() > Some(offset)).then_some(at))
    }

    /// A daemon that was killed has copied more than its stored position says, and the source may have lost just these records.
    async fn lost_beyond(&self, position: &StoredPosition) -> Result<Finding, E> {
        let copied = self.logs.copied_beyond().await?;
        if copied == 0 {
            return Ok(Finding::Intact);
        }
        let pass = |records| self.pass(View::originals(Source), position.source_offset, records);
        let mut kept = pass(copied).await?;
        if self.ends_with_replaced(position, kept).await? {
            let mut replaced = kept.passed;
            kept = pass(0).await?;
            while kept.passed + 1 < replaced {
                let middle = kept.passed.midpoint(replaced);
                match pass(middle).await? {
                    some if some.is_complete() && !self.ends_with_replaced(position, some).await? => {
                        kept = some
                    }
                    _ => replaced = middle,
                }
            }
        } else if kept.is_complete() {
            return Ok(Finding::Intact);
        }
        let copies = self.pass(View::stored(Target), position.target_offset, kept.passed).await?;
        // If the cleaner has removed some copies, that count ends among the records that applications have written since.
        let opened_at =
            self.partition.opened_at.filter(|at| *at >= position.target_offset).unwrap_or(i64::MAX);
        Ok(Finding::Damaged(Damage::new(kept.next_offset(), copies.next_offset().min(opened_at))))
    }

    /// Whether the last of the originals that were `counted` from the position on has no copy, so that it has taken the place of a lost
    /// record. A count identifies a record only if neither log has removed any, and the flow has left none out.
    async fn ends_with_replaced(&self, position: &StoredPosition, counted: Passage) -> Result<bool, E> {
        let CopiedPartition { keeps_offsets, copies_uncommitted, ref left_out, .. } = self.partition;
        if counted.passed == 0
            || keeps_offsets
            || copies_uncommitted
            || left_out.iter().any(|(_, last)| *last >= position.source_offset)
            || self.start(Source).await? > position.source_offset
            || self.start(Target).await? > position.target_offset
        {
            return Ok(false);
        }
        let last = counted.next_offset - 1..counted.next_offset;
        let Some(original) = self.first(View::originals(Source), last).await? else { return Ok(false) };
        // The records of other producers can lie between the copies.
        let all = View { has_uncommitted: true, ..View::stored(Target) };
        let from = self.pass(all, position.target_offset, counted.passed).await?.next_offset - 1;
        let copy = self.find(all, from, &original, Timestamps::Replaced).await?;
        Ok(copy.is_none() && !self.logs.may_be_compacted().await?)
    }

    /// The last kept record that the ledger does not list, and that the target should therefore have too.
    async fn last_shared(&self, mut below: i64) -> Result<Option<Record>, E> {
        // Each round passes one range of the ledger.
        loop {
            let Some(kept) = self.last_kept(below).await? else { return Ok(None) };
            match self.left_out_from(kept.offset) {
                Some(first) => below = first,
                None => return Ok(Some(kept)),
            }
        }
    }

    async fn last_kept(&self, below: i64) -> Result<Option<Record>, E> {
        let mut kept = None;
        for offsets in [PROBED_OFFSETS, SEARCHED_OFFSETS] {
            if kept.is_none() && below > 0 {
                let mut take = |record: Record| {
                    let is_kept = record.offset < below;
                    if is_kept {
                        kept = Some(record);
                    }
                    is_kept
                };
                self.logs.read(View::stored(Source), below - offsets, &mut take).await?;
            }
        }
        Ok(kept)
    }

    /// The first offset of the ledger's range that has this one.
    fn left_out_from(&self, offset: i64) -> Option<i64> {
        let mut ranges = self.partition.left_out.iter();
        ranges.find(|(first, last)| (*first..=*last).contains(&offset)).map(|(first, _)| *first)
    }

    /// The offset of the first record from `from` on that equals `wanted`.
    async fn find(
        &self,
        view: View,
        from: i64,
        wanted: &Record,
        timestamps: Timestamps,
    ) -> Result<Option<i64>, E> {
        let mut found = None;
        let mut take = |record: Record| {
            found = Likeness::Whole(timestamps).matches(&record, wanted).then_some(record.offset);
            found.is_none() && record.offset < from + SEARCHED_OFFSETS
        };
        self.logs.read(view, from, &mut take).await?;
        Ok(found)
    }

    async fn pass(&self, view: View, from: i64, records: i64) -> Result<Passage, E> {
        let mut passage = Passage::new(self.start(view.side).await?, from, records);
        if !passage.is_complete() {
            let from = passage.next_offset();
            self.logs.read(view, from, &mut |record| passage.pass(&record)).await?;
        }
        Ok(passage)
    }

    async fn first(&self, view: View, offsets: Range<i64>) -> Result<Option<Record>, E> {
        if offsets.is_empty() { Ok(None) } else { self.logs.first(view, offsets).await }
    }

    async fn start(&self, side: Side) -> Result<i64, E> {
        self.logs.offset(side, Bound::Start).await
    }
}

/// Counts off a number of records in a log.
#[derive(Clone, Copy, Debug)]
pub struct Passage {
    records: i64,
    passed: i64,
    next_offset: i64,
}

impl Passage {
    /// Each offset below the `log_start` counts as a record, because a log has not lost what retention has deleted.
    pub fn new(log_start: i64, from: i64, records: i64) -> Self {
        let deleted = (log_start - from).min(records).max(0);
        Self { records, passed: deleted, next_offset: from + deleted }
    }

    /// Returns whether more records are to be passed.
    pub fn pass(&mut self, record: &Record) -> bool {
        (self.passed, self.next_offset) = (self.passed + 1, record.offset + 1);
        !self.is_complete()
    }

    pub fn is_complete(self) -> bool {
        self.passed >= self.records
    }

    /// The offset that follows the records which were passed.
    pub fn next_offset(self) -> i64 {
        self.next_offset
    }
}

#[cfg(test)]
mod tests;

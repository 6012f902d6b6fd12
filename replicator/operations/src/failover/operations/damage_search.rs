//! Reads both logs to find the first record that a partition of the source has lost. `strait-failover` has the rules.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_client::ListOffsetsAt;
use strait_failover::operation::Direction;
use strait_failover::repair::{Bisection, Damage, Need, PROBED_OFFSETS, Probe};
use strait_failover::switch_point::SwitchPoint;
use strait_replicator_core::state_record::StoredPosition;
use strait_replicator_flow::flow::Direction::{ToSource, ToTarget};
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::batch::Record;
use tracing::debug;

use super::offset_map::OffsetMap;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, read_from};
use super::steps::Steps;
use crate::failover::records::{are_same, first_in};

/// How many offsets from its timestamp on are searched for the original of a record.
const SEARCHED_OFFSETS: i64 = 100_000;

pub(super) struct Search<'a> {
    leg: &'a Leg,
    back_leg: Leg,
    /// The first and last offset of each range that the flow has left out on purpose.
    ledger: BTreeMap<Place, Vec<(i64, i64)>>,
    forward: OffsetMap,
    back: OffsetMap,
    copies_at_source: Arc<BTreeSet<i64>>,
    switch_point: SwitchPoint,
}

impl<'a> Search<'a> {
    pub(super) async fn open(steps: &Steps, leg: &'a Leg, ends: &Offsets) -> Result<Self, NotDone> {
        let accounts = steps.accounts(Direction::Forward, &Offsets::new(), Some(ends)).await?.into_iter();
        Ok(Self {
            leg,
            back_leg: steps.leg(Direction::Back).await?,
            ledger: accounts.map(|one| ((one.topic, one.partition), one.not_copied)).collect(),
            forward: steps.offset_map(Direction::Forward).await?,
            back: steps.offset_map(Direction::Back).await?,
            copies_at_source: Arc::new(leg.producers_at_source().await?),
            switch_point: steps.switch_point()?,
        })
    }

    pub(super) async fn damage(
        &self,
        place: &Place,
        position: &StoredPosition,
        need: Need,
    ) -> Result<Option<Damage>, NotDone> {
        let end = match need {
            Need::Nothing => return Ok(None),
            Need::Everything => return Ok(Some(Damage::new(0, self.target_start(place).await?))),
            Need::Comparison { end } => end,
        };
        // A source that has crashed may have written new records in the place of lost ones, so its end proves nothing.
        let may_have_crashed = self.switch_point.is_unplanned;
        let mut lost_from = position.source_offset.min(end);
        if may_have_crashed {
            lost_from = self.first_replaced(place, lost_from).await?;
        }
        if lost_from == position.source_offset {
            return if may_have_crashed { self.lost_beyond(place, position).await } else { Ok(None) };
        }
        let copied = self.forward.translate_one(ToTarget, place, lost_from).await?.offset();
        let returned =
            self.back.next_copied_one(&(self.leg.remote_topic(&place.0), place.1), lost_from).await?;
        let kept = if lost_from == 0 { None } else { self.last_kept(place, lost_from).await? };
        let behind_copy = match &kept {
            Some(kept) => self.behind_last_kept(place, kept.offset).await?,
            None => (lost_from == 0).then_some(0),
        };
        let mut refill_from = [copied, returned.exact(), behind_copy].into_iter().flatten().min().ok_or_else(|| {
            NotDone::lasting(format!(
                "{}-{} has lost its records from offset {lost_from} on, and the offset map does not reach back that far; \
                 to restore it completely, rebuild the source and run `strait flow reverse` again",
                place.0, place.1
            ))
        })?;
        if behind_copy.is_none() && returned.exact() != Some(refill_from) {
            refill_from = self.behind_last_returned(place, kept, refill_from).await?.unwrap_or(refill_from);
        }
        Ok(Some(Damage::new(lost_from, refill_from.max(self.target_start(place).await?))))
    }

    /// The target offset behind the copy of the last record that the source has kept, if the flow has copied that record. The source has
    /// nothing that the target got later. Unlike the map of the reverse flow, this survives a restore of the source.
    async fn behind_last_kept(&self, place: &Place, offset: i64) -> Result<Option<i64>, NotDone> {
        let Some(at) = self.forward.translate_one(ToTarget, place, offset).await?.exact() else {
            return Ok(None);
        };
        Ok((self.forward.translate_one(ToSource, place, at).await?.exact() == Some(offset)).then_some(at + 1))
    }

    /// The target offset behind the original of the last record that the source has kept, if the reverse flow has brought that record.
    /// Whatever followed it at the source reached the target later. The source may have lost that flow's map, so the log is searched.
    async fn behind_last_returned(
        &self,
        place: &Place,
        kept: Option<Record>,
        from: i64,
    ) -> Result<Option<i64>, NotDone> {
        // A producer may have sent a dropped record to the target again.
        let Some(kept) = kept.filter(|kept| !self.is_left_out(place, kept.offset) && kept.timestamp >= 0)
        else {
            return Ok(None);
        };
        let (target, mut found) = (self.leg.target_reader(place).committed(), None);
        let from = from
            .max(target.offset(ListOffsetsAt::Timestamp(kept.timestamp)).await.map_err(NotDone::not_yet)?);
        read_from(&target, from, |record| {
            found =
                (record.timestamp == kept.timestamp && are_same(&record, &kept)).then_some(record.offset + 1);
            found.is_none() && record.offset < from + SEARCHED_OFFSETS
        })
        .await?;
        Ok(found)
    }

    /// The first offset below `until` whose record differs from its copy; `until` if the last copied record is the same.
    async fn first_replaced(&self, place: &Place, until: i64) -> Result<i64, NotDone> {
        let start =
            self.leg.source_reader(place).offset(ListOffsetsAt::Earliest).await.map_err(NotDone::not_yet)?;
        let mut search = Bisection::new(start..until);
        while let Some(offset) = search.question() {
            let probe = self.probe(place, offset, until).await?;
            debug!(
                topic = place.0,
                partition = place.1,
                offset,
                ?probe,
                "compared a record of the source with its copy"
            );
            search.answer(offset, probe);
        }
        Ok(search.first_replaced())
    }

    async fn probe(&self, place: &Place, offset: i64, until: i64) -> Result<Probe, NotDone> {
        let all = self.leg.copied_reader(place);
        // An aborted record, or one that the opposite flow has brought, counts only at an offset from which this flow has copied one.
        let mut record = first_in(&all, offset..until).await.map_err(NotDone::not_yet)?;
        if let Some(first) = &record
            && (self.leg.flow.keeps_offsets(&place.0)
                || self.behind_last_kept(place, first.offset).await?.is_none())
        {
            record = first_in(&all.committed().without(self.copies_at_source.clone()), offset..until)
                .await
                .map_err(NotDone::not_yet)?;
        }
        let Some(record) = record else { return Ok(Probe::Unknown) };
        let unknown = if self.switch_point.at_ms.is_some_and(|at_ms| record.timestamp > at_ms) {
            Probe::Newer
        } else {
            Probe::Unknown
        };
        let Some(at) = self.forward.translate_one(ToTarget, place, record.offset).await?.exact() else {
            return Ok(if self.replaces_copy(place, &record).await? { Probe::Differs } else { unknown });
        };
        // An offset that was skipped translates to the next record that was copied.
        let Some(copied) = self.forward.translate_one(ToSource, place, at).await?.exact() else {
            return Ok(unknown);
        };
        if copied != record.offset {
            // Unless the ledger explains it, the offset held a marker or an aborted record when the flow passed it. A flow also
            // passes the copies of an opposite flow that has no producer id, which look like the records of applications.
            return Ok(if self.is_left_out(place, record.offset) || !self.back_leg.flow.has_producer_id() {
                unknown
            } else {
                Probe::Differs
            });
        }
        // The target may have lost records too.
        let target_end = self.leg.target_reader(place).uncommitted_end().await.map_err(NotDone::not_yet)?;
        if !(self.target_start(place).await?..target_end).contains(&at) {
            return Ok(unknown);
        }
        let copy = first_in(&self.leg.target_reader(place).committed(), at..at + 1)
            .await
            .map_err(NotDone::not_yet)?;
        Ok(copy.map_or(unknown, |copy| if are_same(&record, &copy) { Probe::Same } else { Probe::Differs }))
    }

    /// Whether an application's record has an offset to which the opposite flow has copied another record. A way back begins behind
    /// those copies, so its own map does not have them.
    async fn replaces_copy(&self, place: &Place, record: &Record) -> Result<bool, NotDone> {
        let remote = (self.leg.remote_topic(&place.0), place.1);
        let at = self.back.translate_one(ToSource, &remote, record.offset).await?.exact();
        let Some(at) = at.filter(|_| self.back_leg.flow.has_producer_id()) else { return Ok(false) };
        let reader = self.back_leg.copied_reader(&remote).committed();
        let offsets =
            self.target_start(place).await?..reader.uncommitted_end().await.map_err(NotDone::not_yet)?;
        let copy_of =
            async |at| Ok::<_, NotDone>(self.back.translate_one(ToTarget, &remote, at).await?.exact());
        // The end of a map translates too, although no record is there.
        if !offsets.contains(&at)
            || copy_of(at).await? != Some(record.offset)
            || copy_of(at + 1).await? <= Some(record.offset)
        {
            return Ok(false);
        }
        let original = first_in(&reader, at..at + 1).await.map_err(NotDone::not_yet)?;
        Ok(original.is_some_and(|original| !are_same(record, &original)))
    }

    /// A daemon that was killed has copied more than its stored position says, and the source may have lost just these records.
    async fn lost_beyond(&self, place: &Place, position: &StoredPosition) -> Result<Option<Damage>, NotDone> {
        let copied = self.leg.copied_beyond(place, position).await?;
        let source = self.leg.copied_reader(place).committed().without(self.copies_at_source.clone());
        let (kept, lost_from) = pass(&source, position.source_offset, copied).await?;
        if kept == copied {
            return Ok(None);
        }
        let (_, refill_from) =
            pass(&self.leg.target_reader(place).committed(), position.target_offset, kept).await?;
        Ok(Some(Damage::new(lost_from, refill_from)))
    }

    async fn last_kept(&self, place: &Place, lost_from: i64) -> Result<Option<Record>, NotDone> {
        let mut kept = None;
        read_from(&self.leg.source_reader(place).committed(), lost_from - PROBED_OFFSETS, |record| {
            let is_kept = record.offset < lost_from;
            if is_kept {
                kept = Some(record);
            }
            is_kept
        })
        .await?;
        Ok(kept)
    }

    fn is_left_out(&self, place: &Place, offset: i64) -> bool {
        self.ledger.get(place).into_iter().flatten().any(|(first, last)| (*first..=*last).contains(&offset))
    }

    async fn target_start(&self, place: &Place) -> Result<i64, NotDone> {
        self.leg.target_reader(place).offset(ListOffsetsAt::Earliest).await.map_err(NotDone::not_yet)
    }
}

/// Reads up to `records` records. Returns how many there were, and the offset that follows them.
pub(super) async fn pass(reader: &PartitionReader, from: i64, records: i64) -> Result<(i64, i64), NotDone> {
    let (mut passed, mut next) = (0, from);
    if records > 0 {
        read_from(reader, from, |record| {
            (passed, next) = (passed + 1, record.offset + 1);
            passed < records
        })
        .await?;
    }
    Ok((passed, next))
}

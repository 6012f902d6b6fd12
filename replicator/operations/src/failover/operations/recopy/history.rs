//! Produces the history of one partition at the active side: at its earlier offsets, unless applications have written there since.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

use strait_failover::Place;
use strait_failover::surplus::ActiveRecords;

use super::super::outcome::NotDone;
use super::super::producer::{Fetches, Reproducer};
use super::super::progress::Leg;
use super::super::steps::Steps;
use super::comparison::Partition;
use super::gaps::Gaps;
use super::origins::Origins;

/// What the active partition has got.
pub(super) enum Written {
    /// The record at this offset of the standby has got that offset, if the broker has told it.
    Record {
        standby: i64,
        active: Option<i64>,
    },
    Gap(Range<i64>),
}

pub(super) struct History<'a> {
    pub(super) of: &'a Partition,
    origins: Origins,
    /// The offsets that it had are free, so gaps are filled.
    is_in_place: bool,
    /// The records that have got their earlier offsets.
    kept: u64,
}

impl<'a> History<'a> {
    pub(super) async fn plan(of: &'a Partition, origins: Origins) -> Result<Self, NotDone> {
        let first = match of.surplus.restorable.first() {
            Some(first) => origins.of_copies(&[first]).await?.pop().flatten(),
            None => origins.of_end(of.standby_end),
        };
        let is_in_place = of.surplus.active != ActiveRecords::Own && first >= Some(of.active_end);
        Ok(Self { of, origins, is_in_place, kept: 0 })
    }

    pub(super) fn is_in_place(&self) -> bool {
        self.is_in_place
    }

    /// The records that are expected to get their earlier offsets.
    pub(super) fn planned_in_place(&self) -> u64 {
        if self.is_in_place { self.of.surplus.restorable.count_from(self.origins.known_from()) } else { 0 }
    }

    /// Returns the number of records that have got their earlier offsets.
    pub(super) async fn produce(
        mut self,
        (steps, leg, place): (&Steps, &Leg, &Place),
        was_changed: &AtomicBool,
        mut note: impl FnMut(Written),
    ) -> Result<u64, NotDone> {
        let Partition { standby, standby_end, active_start, active_end, surplus, .. } = self.of;
        let mut producer = Reproducer::new(steps, (&leg.flow.source, place))?;
        let mut fetches =
            Fetches::of(standby, surplus.restorable.first().unwrap_or(*standby_end)..*standby_end).await?;
        let mut gaps = Gaps::of(leg, place.clone()).await?;
        let (mut next, mut has_records) = (*active_end, surplus.active != ActiveRecords::None);
        // An interrupted restore may have left a complete padding that is not deleted yet.
        let has_gap =
            |next: i64, until: i64, has_records: bool| until > next || !has_records && until > *active_start;
        // The offset at which each record in flight is expected, and whether that is known to be its earlier one.
        let mut expected = Vec::new();
        while let Some(mut records) = fetches.next().await? {
            records.retain(|record| surplus.restorable.contains(record.offset));
            let origins =
                self.origins.of_copies(&Vec::from_iter(records.iter().map(|record| record.offset))).await?;
            for (record, origin) in records.into_iter().zip(origins) {
                was_changed.store(true, Ordering::Relaxed);
                if let Some(origin) =
                    origin.filter(|origin| self.is_in_place && has_gap(next, *origin, has_records))
                {
                    self.settle(&mut producer, &mut expected, &mut note).await?;
                    self.is_in_place = self.is_in_place
                        && gaps.fill(next..origin, has_records, Some(record.timestamp)).await?;
                    if self.is_in_place {
                        note(Written::Gap(std::mem::replace(&mut next, origin)..origin));
                    }
                }
                expected.push((next, origin.filter(|_| record.offset >= self.origins.known_from())));
                producer.send(record).await?;
                (next, has_records) = (next + 1, true);
            }
            self.settle(&mut producer, &mut expected, &mut note).await?;
        }
        producer.close().await;
        if let Some(end) = self
            .origins
            .of_end(*standby_end)
            .filter(|end| self.is_in_place && has_gap(next, *end, has_records))
        {
            was_changed.store(true, Ordering::Relaxed);
            if gaps.fill(next..end, has_records, None).await? {
                note(Written::Gap(next..end));
            }
        }
        Ok(self.kept)
    }

    /// Waits for the records in flight. One that is not where it was `expected` shows that another producer writes.
    async fn settle(
        &mut self,
        producer: &mut Reproducer,
        expected: &mut Vec<(i64, Option<i64>)>,
        note: &mut impl FnMut(Written),
    ) -> Result<(), NotDone> {
        let mut expected = expected.drain(..);
        let delivered = |standby, active: Option<i64>| {
            let (next, origin) = expected.next().unzip();
            self.is_in_place &= active == next;
            self.kept += u64::from(active.is_some() && active == origin.flatten());
            note(Written::Record { standby, active });
        };
        producer.settle(delivered).await
    }
}

//! Answers the questions of the search for damage from both clusters. `strait-failover` has the search.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use futures_util::TryFutureExt;
use strait_client::{IsolationLevel, ListOffsetsAt};
use strait_failover::damage_search::{Answer, Bound, CopiedPartition, Finding, Logs, Search, View};
use strait_failover::operation::{Direction, Side};
use strait_failover::repair::{Damage, Need};
use strait_failover::switch_point::SwitchPoint;
use strait_replicator_core::group::Translated;
use strait_replicator_core::state_record::StoredPosition;
use strait_replicator_flow::flow::Direction::{ToSource, ToTarget};
use strait_replicator_flow::partition_reader::{PartitionReader, first_in};
use strait_wire::batch::Record;

use super::offset_map::OffsetMap;
use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, read_from};
use super::steps::Steps;
use super::topic_configs::compacted_topics;

/// The partitions of a flow's source, and their copies.
pub(super) struct ComparedLogs<'a> {
    leg: &'a Leg,
    back_leg: Leg,
    /// The first and last offset of each range that the flow has left out on purpose.
    ledger: BTreeMap<Place, Vec<(i64, i64)>>,
    forward: OffsetMap,
    back: OffsetMap,
    /// The target offset at which each forward map begins.
    map_begins: Offsets,
    copies_at_source: Arc<BTreeSet<i64>>,
    got_anonymous_copies: bool,
    switch_point: SwitchPoint,
}

/// One of these partitions.
struct PartitionLogs<'a> {
    all: &'a ComparedLogs<'a>,
    place: &'a Place,
    remote: Place,
    position: Option<&'a StoredPosition>,
    known_beyond: Option<i64>,
}

impl<'a> ComparedLogs<'a> {
    pub(super) async fn open(steps: &Steps, leg: &'a Leg, ends: &Offsets) -> Result<Self, NotDone> {
        let accounts = steps.accounts(Direction::Forward, &Offsets::new(), Some(ends)).await?.into_iter();
        let forward = steps.offset_map(Direction::Forward).await?;
        let (back_leg, mut back) =
            (steps.leg(Direction::Back).await?, steps.offset_map(Direction::Back).await?);
        if back_leg.stored_topics().await?.is_empty() {
            // If the opposite flow has a map at all, it is that of an earlier cluster at the target's address.
            back = back.emptied();
        }
        Ok(Self {
            leg,
            got_anonymous_copies: steps.context.has_copied_anonymously(&back_leg.flow),
            back_leg,
            ledger: accounts.map(|one| ((one.topic, one.partition), one.not_copied)).collect(),
            map_begins: forward.begins().await?,
            forward,
            back,
            copies_at_source: Arc::new(leg.producers_at_source().await?),
            switch_point: steps.switch_point()?,
        })
    }

    /// After a failover, each partition's last copied record is compared. This asks for those of many partitions together, and returns
    /// the result of [`Leg::copied_beyond`], or nothing if that has failed.
    pub(super) async fn read_ahead(&self, positions: &[(Place, StoredPosition)]) -> Offsets {
        if !self.switch_point.is_unplanned {
            return Offsets::new();
        }
        let leg = self.leg;
        let beyond = leg.copied_beyond(positions).await.unwrap_or_default();
        let (mut originals, mut copies) = (Vec::new(), Vec::new());
        for (place, position) in positions {
            originals.push((place.clone(), (position.source_offset - 1).max(0)));
            copies.push(((leg.remote_topic(&place.0), place.1), (position.target_offset - 1).max(0)));
        }
        tokio::join!(
            leg.source_ahead.load(&leg.source, leg.flow.isolation.into(), &originals),
            leg.target_ahead.load(&leg.target, IsolationLevel::ReadCommitted, &copies)
        );
        beyond
    }

    /// `known_beyond` is the partition's result of [`Self::read_ahead`].
    pub(super) async fn examine(
        &self,
        place: &Place,
        position: &StoredPosition,
        need: Need,
        known_beyond: Option<i64>,
    ) -> Result<Finding, NotDone> {
        let logs = PartitionLogs { position: Some(position), known_beyond, ..self.logs(place) };
        Search::new(&logs, self.facts(place)).examine(position, need).await
    }

    /// See [`Search::passed_by_refill`].
    pub(super) async fn passed_by_refill(
        &self,
        place: &Place,
        position: i64,
        damage: Damage,
    ) -> Result<Option<Range<i64>>, NotDone> {
        let logs = self.logs(place);
        Search::new(&logs, self.facts(place)).passed_by_refill(position, damage).await
    }

    fn logs<'p>(&'p self, place: &'p Place) -> PartitionLogs<'p> {
        let remote = (self.leg.remote_topic(&place.0), place.1);
        PartitionLogs { all: self, place, remote, position: None, known_beyond: None }
    }

    fn facts(&self, place: &Place) -> CopiedPartition {
        let flow = &self.leg.flow;
        let remote = (self.leg.remote_topic(&place.0), place.1);
        CopiedPartition {
            left_out: self.ledger.get(place).cloned().unwrap_or_default(),
            map_begin: self.map_begins.get(place).copied(),
            opened_at: self.switch_point.end_of(&remote.0, remote.1),
            copies_lost_from: self.switch_point.short_end(&remote),
            keeps_offsets: flow.keeps_offsets(&place.0),
            copies_uncommitted: IsolationLevel::from(flow.isolation) == IsolationLevel::ReadUncommitted,
            has_anonymous_copies: !flow.has_producer_id(),
            gets_anonymous_copies: !self.back_leg.flow.has_producer_id(),
            got_anonymous_copies: self.got_anonymous_copies,
            is_unplanned: self.switch_point.is_unplanned,
            moved_at_ms: self.switch_point.at_ms,
        }
    }
}

impl PartitionLogs<'_> {
    async fn reader(&self, view: View) -> Result<PartitionReader, NotDone> {
        let ComparedLogs { leg, back_leg, copies_at_source, .. } = self.all;
        let reader = match (view.side, view.is_as_copied) {
            (Side::Source, true) => leg.copied_reader(self.place),
            (Side::Target, true) => back_leg.copied_reader(&self.remote),
            (side, false) => self.stored_reader(side),
        };
        let reader = if view.has_uncommitted { reader } else { reader.committed() };
        Ok(match view.side {
            _ if view.has_copies => reader,
            Side::Source => reader.without(copies_at_source.clone()),
            Side::Target => reader.without(Arc::new(back_leg.producers_at_source().await?)),
        })
    }

    fn stored_reader(&self, side: Side) -> PartitionReader {
        match side {
            Side::Source => self.all.leg.source_reader(self.place),
            Side::Target => self.all.leg.target_reader(self.place),
        }
    }

    /// The map of a flow, and the name that the partition has in it.
    fn map(&self, flow: Direction) -> (&OffsetMap, &Place) {
        match flow {
            Direction::Forward => (&self.all.forward, self.place),
            Direction::Back => (&self.all.back, &self.remote),
        }
    }
}

impl Logs for PartitionLogs<'_> {
    type Error = NotDone;

    fn offset(&self, side: Side, bound: Bound) -> Answer<'_, i64, NotDone> {
        let reader = self.stored_reader(side);
        let listed = async move {
            match bound {
                Bound::Start => reader.offset(ListOffsetsAt::Earliest).await,
                Bound::HighWatermark => reader.uncommitted_end().await,
                Bound::Time(at_ms) => reader.committed().offset(ListOffsetsAt::Timestamp(at_ms)).await,
            }
        };
        Box::pin(listed.map_err(NotDone::not_yet))
    }

    fn first(&self, view: View, offsets: Range<i64>) -> Answer<'_, Option<Record>, NotDone> {
        Box::pin(async move { first_in(&self.reader(view).await?, offsets).await.map_err(NotDone::not_yet) })
    }

    fn read<'a>(
        &'a self,
        view: View,
        from: i64,
        take: &'a mut (dyn FnMut(Record) -> bool + Send),
    ) -> Answer<'a, (), NotDone> {
        Box::pin(async move { read_from(&self.reader(view).await?, from, take).await })
    }

    fn translate(&self, flow: Direction, side: Side, offset: i64) -> Answer<'_, Translated, NotDone> {
        let (map, place) = self.map(flow);
        Box::pin(map.translate_one(if side.outgoing() == flow { ToTarget } else { ToSource }, place, offset))
    }

    fn next_original(&self, flow: Direction, offset: i64) -> Answer<'_, Translated, NotDone> {
        let (map, place) = self.map(flow);
        Box::pin(map.next_copied_one(place, offset))
    }

    fn copied_beyond(&self) -> Answer<'_, i64, NotDone> {
        Box::pin(async move {
            if let Some(known) = self.known_beyond {
                return Ok(known);
            }
            let stored = Vec::from_iter(self.position.map(|position| (self.place.clone(), position.clone())));
            Ok(self.all.leg.copied_beyond(&stored).await?.into_values().sum())
        })
    }

    fn may_be_compacted(&self) -> Answer<'_, bool, NotDone> {
        Box::pin(async move {
            let is_plain = async |leg: &Leg, (topic, _): &Place| {
                compacted_topics(leg, [topic.clone()].into())
                    .await
                    .is_ok_and(|compacted| compacted.is_empty())
            };
            Ok(!(is_plain(self.all.leg, self.place).await
                && is_plain(&self.all.back_leg, &self.remote).await))
        })
    }
}

//! The offsets that the records of a copy had at the active side.

use strait_failover::Place;
use strait_failover::operation::Direction;
use strait_replicator_core::offset_map::Bound;

use super::super::offset_map::OffsetMap;
use super::super::outcome::NotDone;
use super::super::progress::Leg;
use super::super::steps::Steps;

/// Those of one partition.
pub(super) enum Origins {
    /// The copy has kept them.
    Equal,
    Mapped {
        map: Box<OffsetMap>,
        place: Place,
        begin: Bound,
        end: Bound,
    },
    Unknown,
}

impl Origins {
    /// One for each of these partitions of a topic.
    pub(super) async fn of(
        steps: &Steps,
        leg: &Leg,
        (topic, partitions): (&str, impl Iterator<Item = i32>),
    ) -> Result<Vec<Self>, NotDone> {
        let is_shifted = leg
            .stored_as(|at| match &at.alignment {
                Some(alignment) => !alignment.late.is_empty(),
                None => at.source_offset != at.target_offset,
            })
            .await?;
        let copied = match steps.offset_map(Direction::Forward).await?.stored() {
            Some(stored) => {
                stored.partitions().await.map_err(|error| NotDone::at_cluster(&leg.flow.target, &error))?
            }
            None => Vec::new(),
        };
        let mut all = Vec::new();
        for partition in partitions {
            let place = (topic.to_owned(), partition);
            let mapped = copied.iter().find(|one| one.name.topic == topic && one.name.partition == partition);
            all.push(match mapped {
                _ if leg.flow.keeps_offsets(topic) && is_shifted.get(&place) != Some(&true) => Self::Equal,
                Some(one) => {
                    let map = Box::new(steps.offset_map(Direction::Forward).await?);
                    Self::Mapped { map, place, begin: one.begin, end: one.end }
                }
                None => Self::Unknown,
            });
        }
        Ok(all)
    }

    /// The origins of earlier copies are not known.
    pub(super) fn known_from(&self) -> i64 {
        match self {
            Self::Equal => 0,
            Self::Mapped { begin, .. } => begin.target,
            Self::Unknown => i64::MAX,
        }
    }

    /// Where each of these copies belongs. Those that precede the map go directly before its first record.
    pub(super) async fn of_copies(&self, offsets: &[i64]) -> Result<Vec<Option<i64>>, NotDone> {
        let Self::Mapped { map, place, begin, .. } = self else {
            return Ok(offsets.iter().map(|offset| matches!(self, Self::Equal).then_some(*offset)).collect());
        };
        let mapped = offsets.iter().filter(|offset| **offset >= begin.target);
        let answers = map.next_copied(&mapped.map(|offset| (place.clone(), *offset)).collect()).await?;
        let origin = |offset: &i64| match offset - begin.target {
            before @ ..0 => Some((begin.source + before).max(0)),
            _ => answers.get(&(place.clone(), *offset))?.exact(),
        };
        Ok(offsets.iter().map(origin).collect())
    }

    /// How far the copy had come when it ended at this offset.
    pub(super) fn of_end(&self, standby_end: i64) -> Option<i64> {
        match self {
            Self::Equal => Some(standby_end),
            Self::Mapped { end, .. } => (end.target == standby_end).then_some(end.source),
            Self::Unknown => None,
        }
    }
}

//! Partitions and their lag, as REST and metrics show them. Lag is computed when somebody looks, so that it grows also while
//! nothing is copied or measured.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use strait_failover::verification::Began;
use strait_replicator_core::copy::StateName;
use strait_replicator_core::offset_map::MapOutline;
use tokio::time::Instant;
use utoipa::ToSchema;

use super::{FlowState, TopicState, as_name};

/// For so long a level partition counts as level without another look at the source.
const FRESH_FOR: Duration = Duration::from_secs(6);

/// Where a partition of the source ended, and when it was asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SourceEnd {
    pub offset: i64,
    pub at: Instant,
}

/// An open transaction holds a partition back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BehindTransaction {
    /// Milliseconds since 1970.
    pub since_ms: i64,
    /// Offsets that it hides.
    pub hidden_records: i64,
}

/// One partition, as REST shows it. What is not known is null.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct PartitionStatus {
    pub topic: String,
    pub partition: i32,
    pub remote_topic: String,
    #[serde(serialize_with = "as_name")]
    #[schema(value_type = FlowState)]
    pub state: StateName,
    pub detail: String,
    pub position: Option<i64>,
    pub source_end: Option<i64>,
    pub lag_records: Option<i64>,
    pub lag_seconds: Option<f64>,
    /// When the source told its end last, milliseconds since 1970.
    pub lag_measured_at_ms: Option<i64>,
    /// The source offset up to which the audit's current pass has compared the records with their copies.
    pub compared_until: Option<i64>,
    /// When it compared the last of them, milliseconds since 1970.
    pub compared_at_ms: Option<i64>,
    /// Only with `offsets = "same"`, once the remote partition has been read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub same_offsets: Option<super::SameOffsetsStatus>,
    #[serde(skip)]
    pub end: Option<SourceEnd>,
    /// The broker of the source that it is fetched from now: an answer that does not name it tells that its end is the same.
    #[serde(skip)]
    pub(super) fetched_from: Option<i32>,
    /// When everything was known to be copied last, or when it was seen first.
    #[serde(skip)]
    pub(crate) level_at: Instant,
    /// Everything was known to be copied once since it was seen first.
    #[serde(skip)]
    pub(super) was_level: bool,
    #[serde(skip)]
    pub behind_transaction: Option<BehindTransaction>,
    /// Everything copied is below this offset of the remote partition.
    #[serde(skip)]
    pub target_offset: Option<i64>,
    /// Only while this daemon copies the partition.
    #[serde(skip)]
    pub map: Option<MapOutline>,
    /// The `delete.retention.ms` of a compacted topic, and where this daemon has begun to copy the partition.
    #[serde(skip)]
    pub compacted: Option<(i64, Began)>,
    /// This daemon has begun it with an empty remote partition.
    #[serde(skip)]
    pub has_begun_empty: bool,
    /// Whether it has copied the backlog with which this daemon began. `None` unless this daemon copies it.
    #[serde(skip)]
    pub has_come_near: Option<bool>,
    /// A policy has stopped it at a loss, and it continues if somebody accepts that loss.
    #[serde(skip)]
    pub awaits_acceptance: bool,
}

impl PartitionStatus {
    /// A partition of which the lag is not computed yet.
    pub fn new(
        (topic, partition): (&str, i32),
        remote_topic: &str,
        position: Option<i64>,
        end: Option<SourceEnd>,
        level_at: Instant,
    ) -> Self {
        Self {
            topic: topic.to_owned(),
            partition,
            remote_topic: remote_topic.to_owned(),
            state: StateName::Waiting,
            detail: String::new(),
            position,
            source_end: None,
            lag_records: None,
            lag_seconds: None,
            lag_measured_at_ms: None,
            same_offsets: None,
            end,
            fetched_from: None,
            level_at,
            was_level: end.zip(position).is_some_and(|(end, position)| position >= end.offset),
            behind_transaction: None,
            target_offset: None,
            compared_until: None,
            compared_at_ms: None,
            map: None,
            compacted: None,
            has_begun_empty: false,
            has_come_near: None,
            awaits_acceptance: false,
        }
    }

    pub(crate) fn fetched_from(self, broker: Option<i32>) -> Self {
        Self { fetched_from: broker, ..self }
    }

    pub fn in_state(self, state: StateName, detail: String) -> Self {
        Self { state, detail, ..self }
    }

    /// Takes in where the source ended, if that is newer than what is known.
    pub(super) fn see_end(&mut self, end: SourceEnd) {
        if self.end.is_some_and(|known| known.at >= end.at) {
            return;
        }
        self.end = Some(end);
        if self.position.is_some_and(|position| position >= end.offset) {
            (self.level_at, self.was_level) = (self.level_at.max(end.at), true);
        }
    }

    /// Computes the lag, with what was measured beside the copy if that is newer.
    pub(super) fn measure(&mut self, told: Option<SourceEnd>, (now, now_ms): (Instant, i64)) {
        if let Some(told) = told {
            self.see_end(told);
        }
        let Some(end) = self.end else { return };
        let age = now.saturating_duration_since(end.at);
        self.source_end = Some(end.offset);
        self.lag_measured_at_ms = Some(now_ms - i64::try_from(age.as_millis()).unwrap_or(0));
        let Some(position) = self.position else { return };
        let records = (end.offset - position).max(0);
        let is_level = records == 0 && age < FRESH_FOR;
        // An old end still proves a backlog, but not that there is none.
        self.lag_records = (records > 0 || is_level).then_some(records);
        let behind = if is_level { Duration::ZERO } else { now.saturating_duration_since(self.level_at) };
        self.lag_seconds = Some(behind.as_secs_f64());
    }

    /// Everything up to the last known end of the source is copied, however old that end is.
    pub fn has_reached_known_end(&self) -> bool {
        self.lag_seconds.is_some() && self.lag_records.is_none_or(|records| records == 0)
    }

    /// It is meant to be copied now.
    pub(crate) fn is_moving(&self) -> bool {
        use StateName::{BlockedByTransaction, Padding, Running, Shifted, Waiting};
        [Running, Padding, Shifted, Waiting, BlockedByTransaction].contains(&self.state)
    }
}

/// What partitions lag together. A sum is unknown where nothing is known, or where what is known is level and the rest is not known.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct TotalLag {
    pub(super) partitions: usize,
    /// The earliest of the partitions' times.
    pub(super) measured_at_ms: Option<i64>,
    /// Each with the number of partitions for which it is known.
    records: (i64, usize),
    seconds: (f64, usize),
}

impl TotalLag {
    pub(super) fn of<'a>(partitions: impl Iterator<Item = &'a PartitionStatus>) -> Self {
        let mut total = Self::default();
        for partition in partitions {
            total.partitions += 1;
            total.measured_at_ms = total.measured_at_ms.into_iter().chain(partition.lag_measured_at_ms).min();
            if let Some(records) = partition.lag_records {
                total.records = (total.records.0 + records, total.records.1 + 1);
            }
            if let Some(seconds) = partition.lag_seconds {
                total.seconds = (total.seconds.0.max(seconds), total.seconds.1 + 1);
            }
        }
        total
    }

    pub(super) fn records(&self) -> Option<i64> {
        let (records, known) = self.records;
        (known == self.partitions || records > 0).then_some(records)
    }

    pub(super) fn seconds(&self) -> Option<f64> {
        let (seconds, known) = self.seconds;
        (known == self.partitions || seconds > 0.0).then_some(seconds)
    }
}

/// One topic of a flow, summed over its partitions.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct TopicStatus {
    pub topic: String,
    pub remote_topic: String,
    pub state: TopicState,
    pub partition_count: usize,
    pub running: usize,
    pub lag_records: Option<i64>,
}

/// Partitions summed by topic.
pub(super) fn topics(partitions: &[PartitionStatus]) -> Vec<TopicStatus> {
    let mut by_topic: BTreeMap<&str, Vec<&PartitionStatus>> = BTreeMap::new();
    for partition in partitions {
        by_topic.entry(&partition.topic).or_default().push(partition);
    }
    let topics = by_topic.into_iter().filter_map(|(topic, partitions)| {
        let running = partitions.iter().filter(|partition| partition.state == StateName::Running);
        Some(TopicStatus {
            topic: topic.to_owned(),
            remote_topic: partitions.first()?.remote_topic.clone(),
            state: TopicState::Copied,
            partition_count: partitions.len(),
            running: running.count(),
            lag_records: TotalLag::of(partitions.iter().copied()).records(),
        })
    });
    topics.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A partition at 10 that was level at second 50, after second 100. Ends are offsets, each with the second it was told.
    fn measured(position: Option<i64>, end: Option<(i64, u64)>, told: Option<(i64, u64)>) -> PartitionStatus {
        let begun = Instant::now();
        let at = |second| begun + Duration::from_secs(second);
        let end_at = |(offset, second)| SourceEnd { offset, at: at(second) };
        let name = ("orders", 0);
        let mut partition = PartitionStatus::new(name, "a.orders", position, end.map(end_at), at(50));
        partition.measure(told.map(end_at), (at(100), 100_000));
        partition
    }

    #[test]
    fn lag_is_what_was_measured_last_and_grows_when_nothing_is_measured() {
        let cases = [
            ("told by a fetch", Some(10), Some((10, 99)), None, (Some(0), Some(0.0))),
            ("the source is silent", Some(10), Some((10, 50)), None, (None, Some(50.0))),
            ("measured beside the copy", Some(10), Some((10, 50)), Some((10, 98)), (Some(0), Some(0.0))),
            ("grown beside the copy", Some(10), Some((10, 50)), Some((15, 98)), (Some(5), Some(50.0))),
            ("an older measurement", Some(10), Some((15, 99)), Some((10, 98)), (Some(5), Some(50.0))),
            ("no position", None, None, Some((10, 98)), (None, None)),
            ("no end", Some(10), None, None, (None, None)),
        ];
        for (case, position, end, told, lag) in cases {
            let partition = measured(position, end, told);
            assert_eq!((partition.lag_records, partition.lag_seconds), lag, "{case}");
        }
        assert_eq!(measured(Some(10), Some((10, 99)), None).lag_measured_at_ms, Some(99_000));
    }

    #[test]
    fn a_sum_is_not_0_where_something_is_unknown() {
        let level = measured(Some(10), Some((10, 99)), None);
        let behind = measured(Some(10), Some((12, 99)), None);
        let unknown = measured(None, None, None);
        let total = |partitions: &[&PartitionStatus]| TotalLag::of(partitions.iter().copied()).records();
        assert_eq!(total(&[]), Some(0));
        assert_eq!(total(&[&level, &behind]), Some(2));
        assert_eq!(total(&[&level, &unknown]), None);
        assert_eq!(total(&[&behind, &unknown]), Some(2));
    }
}

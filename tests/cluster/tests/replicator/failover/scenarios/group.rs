//! The application's consumer group, which remembers every record that it has been given.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::{Offset, TopicPartitionList};
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::{groups, topic};

use super::draw::GroupKind;
use crate::failover::site::{PARTITIONS, Site, Stored};

pub(super) const GROUP: &str = "billing";
/// A lagging group reads this many records of each partition at a time.
const FEW: usize = 3;

pub(super) struct Group {
    kind: GroupKind,
    pub(super) seen: BTreeSet<String>,
    /// The member of a live group.
    member: Option<BaseConsumer>,
}

impl Group {
    pub(super) fn new(kind: GroupKind) -> Self {
        Self { kind, seen: BTreeSet::new(), member: None }
    }

    /// Reads from the committed offsets on, as the application, and commits. Returns how many records it had been given before.
    pub(super) fn read(&mut self, site: &Site, topic: &str, to_the_end: bool) -> Result<usize> {
        let places: Vec<(&str, i32)> = (0..PARTITIONS).map(|partition| (topic, partition)).collect();
        let committed = wait::until("the group's offsets", HANG, || {
            groups::committed(&site.kafka, GROUP, &places).map(Attempt::Done)
        })?;
        let (records, mut next, mut repeated) = (site.read(topic)?, TopicPartitionList::new(), 0);
        let most = if self.kind == GroupKind::Lagging && !to_the_end { FEW } else { usize::MAX };
        for partition in 0..PARTITIONS {
            let from = committed.get(&(topic.to_owned(), partition)).copied().unwrap_or(0);
            let unread =
                records.iter().filter(|record| record.partition == partition && record.offset >= from);
            let unread: Vec<&Stored> = unread.take(most).collect();
            repeated += unread.iter().filter(|record| !self.seen.insert(record.value.clone())).count();
            next.add_partition_offset(
                topic,
                partition,
                Offset::Offset(unread.last().map_or(from, |last| last.offset + 1)),
            )?;
        }
        let mut config = topic::client(&site.application());
        let consumer: BaseConsumer =
            config.set("group.id", GROUP).set("enable.auto.commit", "false").create()?;
        if self.kind != GroupKind::Memberless {
            consumer.subscribe(&[topic])?;
        }
        wait::until("the group commits", HANG, || {
            consumer.poll(Duration::from_millis(20)).transpose()?;
            if self.kind != GroupKind::Memberless && consumer.assignment()?.count() == 0 {
                return Ok(Attempt::NotYet("it has no partitions".to_owned()));
            }
            Ok(Attempt::Done(consumer.commit(&next, CommitMode::Sync)?))
        })?;
        self.member = (self.kind == GroupKind::Live).then_some(consumer);
        Ok(repeated)
    }

    /// The member of a live group leaves.
    pub(super) fn leave(&mut self) {
        self.member = None;
    }
}

//! The members of a group read a topic of numbers and commit. Before each commit a member checks that the coordinator
//! still has the last one. `STRAIT_JOINED_MEMBERS` (1) is their number, and divides that of the partitions.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer, ConsumerContext, Rebalance};
use rdkafka::error::RDKafkaErrorCode::{AllBrokersDown, BrokerTransportFailure};
use rdkafka::{ClientContext, TopicPartitionList};
use strait_cluster_tests::{settings, topic};

use super::{Application, Control};

const INTERVAL: Duration = Duration::from_millis(500);

/// Kinds of members, each with the setting that makes one. `{}` is the member's number.
pub(crate) const KINDS: [(&str, (&str, &str)); 3] = [
    ("classic", ("group.protocol", "classic")),
    ("static", ("group.instance.id", "member-{}")),
    ("consumer", ("group.protocol", "consumer")),
];

/// What the members share.
struct Group {
    topic: String,
    members: usize,
    /// The highest offset of each partition whose commit was acknowledged.
    acknowledged: Vec<AtomicU64>,
    /// Members that have not yet had their equal part of the partitions.
    joining: AtomicUsize,
    revocations: AtomicU64,
}

struct Member(Arc<Group>);

impl ClientContext for Member {}

impl ConsumerContext for Member {
    fn pre_rebalance(&self, _: &BaseConsumer<Self>, rebalance: &Rebalance<'_>) {
        let is_revoked = matches!(rebalance, Rebalance::Revoke(partitions) if partitions.count() > 0);
        if is_revoked && self.0.is_complete() {
            self.0.revocations.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// Gives how often a member lost partitions after all had joined.
pub(crate) fn start(
    bootstrap: &str,
    (name, partitions): (&str, i32),
    group_id: &str,
    (key, value): (&'static str, &'static str),
) -> Application<u64> {
    let mut config = topic::client(bootstrap);
    config.set("group.id", group_id).set("enable.auto.commit", "false").set("auto.offset.reset", "earliest");
    let members = settings::number("STRAIT_JOINED_MEMBERS", 1) as usize;
    let group = Arc::new(Group {
        topic: name.to_owned(),
        members,
        acknowledged: (0..partitions).map(|_| AtomicU64::new(0)).collect(),
        joining: AtomicUsize::new(members),
        revocations: AtomicU64::new(0),
    });
    Application::spawn(&format!("the group {group_id}"), move |control| {
        let consumers = (0..members).map(|number| {
            config.set(key, value.replace("{}", &number.to_string()));
            config.create_with_context(Member(Arc::clone(&group)))
        });
        let consumers: Vec<BaseConsumer<_>> = consumers.collect::<Result<_, _>>()?;
        thread::scope(|scope| {
            let run = |consumer| {
                group
                    .consume(consumer, &control)
                    .inspect_err(|_| control.is_stopped.store(true, Ordering::Relaxed))
            };
            let running: Vec<_> =
                consumers.iter().map(|consumer| scope.spawn(move || run(consumer))).collect();
            running.into_iter().try_for_each(|member| member.join().expect("a member does not panic"))
        })?;
        Ok(group.revocations.load(Ordering::Relaxed))
    })
}

impl Group {
    fn is_complete(&self) -> bool {
        self.joining.load(Ordering::Relaxed) == 0
    }

    fn acknowledged(&self) -> Vec<u64> {
        self.acknowledged.iter().map(|offset| offset.load(Ordering::Relaxed)).collect()
    }

    fn consume(&self, consumer: &BaseConsumer<Member>, control: &Control) -> Result<()> {
        consumer.subscribe(&[&self.topic])?;
        let mut has_joined = false;
        while control.runs() {
            self.poll(consumer);
            if !has_joined && consumer.assignment()?.count() * self.members == self.acknowledged.len() {
                has_joined = true;
                self.joining.fetch_sub(1, Ordering::Relaxed);
            }
            if self.is_complete() {
                self.commit(consumer)?;
                control.done.fetch_max(self.acknowledged().iter().sum(), Ordering::Relaxed);
            }
        }
        Ok(())
    }

    fn poll(&self, consumer: &BaseConsumer<Member>) {
        let began = Instant::now();
        while let Some(left) = INTERVAL.checked_sub(began.elapsed()) {
            if let Some(Err(error)) = consumer.poll(left)
                && !matches!(error.rdkafka_error_code(), Some(BrokerTransportFailure | AllBrokersDown))
            {
                eprintln!("a member that reads {}: {error}", self.topic);
            }
        }
    }

    /// Does nothing while the coordinator does not answer.
    fn commit(&self, consumer: &BaseConsumer<Member>) -> Result<()> {
        let acknowledged = self.acknowledged();
        let Ok(stored) = consumer.committed(Duration::from_secs(10)) else { return Ok(()) };
        if stored.count() == 0 || stored.elements().iter().any(|element| element.error().is_err()) {
            return Ok(());
        }
        ensure!(
            offsets(&stored).into_iter().all(|(partition, offset)| offset >= acknowledged[partition]),
            "{acknowledged:?} were committed, now {stored:?}"
        );
        let position = consumer.position()?;
        if consumer.commit(&position, CommitMode::Sync).is_ok() {
            for (partition, offset) in offsets(&position) {
                self.acknowledged[partition].fetch_max(offset, Ordering::Relaxed);
            }
        }
        Ok(())
    }
}

/// Each partition with its offset; 0 where it has none.
fn offsets(list: &TopicPartitionList) -> Vec<(usize, u64)> {
    let offsets = list.elements().into_iter().map(|element| {
        let offset = element.offset().to_raw().and_then(|offset| u64::try_from(offset).ok());
        (element.partition().unsigned_abs() as usize, offset.unwrap_or(0))
    });
    offsets.collect()
}

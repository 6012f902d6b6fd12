//! The only member of a group reads a topic of numbers and commits. Before each commit it checks that the coordinator
//! still has the last one.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::ensure;
use rdkafka::ClientContext;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer, ConsumerContext, Rebalance};
use rdkafka::error::RDKafkaErrorCode::{AllBrokersDown, BrokerTransportFailure};
use strait_cluster_tests::topic;

use super::Application;
use super::numbers::records_before;

const INTERVAL: Duration = Duration::from_millis(500);

/// Kinds of members, each with the setting that makes one.
pub(crate) const KINDS: [(&str, (&str, &str)); 3] = [
    ("classic", ("group.protocol", "classic")),
    ("static", ("group.instance.id", "one")),
    ("consumer", ("group.protocol", "consumer")),
];

#[derive(Default)]
struct Revocations(AtomicU64);

impl ClientContext for Revocations {}

impl ConsumerContext for Revocations {
    fn pre_rebalance(&self, _: &BaseConsumer<Self>, rebalance: &Rebalance<'_>) {
        if matches!(rebalance, Rebalance::Revoke(partitions) if partitions.count() > 0) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// Gives how often the member lost its partitions.
pub(crate) fn start(
    bootstrap: &str,
    name: &str,
    group: &str,
    (key, value): (&str, &str),
) -> Application<u64> {
    let (mut config, name) = (topic::client(bootstrap), name.to_owned());
    config
        .set("group.id", group)
        .set("enable.auto.commit", "false")
        .set("auto.offset.reset", "earliest")
        .set(key, value);
    Application::spawn(&format!("the member of {group}"), move |control| {
        let consumer: BaseConsumer<_> = config.create_with_context(Revocations::default())?;
        consumer.subscribe(&[&name])?;
        while control.runs() {
            let began = Instant::now();
            while let Some(left) = INTERVAL.checked_sub(began.elapsed()) {
                if let Some(Err(error)) = consumer.poll(left)
                    && !matches!(error.rdkafka_error_code(), Some(BrokerTransportFailure | AllBrokersDown))
                {
                    eprintln!("a member that reads {name}: {error}");
                }
            }
            let acknowledged = control.done.load(Ordering::Relaxed);
            let Ok(stored) = consumer.committed(Duration::from_secs(10)) else { continue };
            if stored.count() == 0 || stored.elements().iter().any(|element| element.error().is_err()) {
                continue;
            }
            ensure!(
                records_before(&stored) >= acknowledged,
                "{acknowledged} records were committed, now {stored:?}"
            );
            let position = consumer.position()?;
            if consumer.commit(&position, CommitMode::Sync).is_ok() {
                control.done.fetch_max(records_before(&position), Ordering::Relaxed);
            }
        }
        Ok(consumer.context().0.load(Ordering::Relaxed))
    })
}

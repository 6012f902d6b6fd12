//! A target of several brokers: the properties that replicate its topics, and the check that they are replicated.

use std::time::Duration;

use strait_client::Cluster;
use strait_wire::codec::Request;
use strait_wire::message::describe_configs::DescribeConfigsRequest;
use tokio::time::{Instant, sleep};

use crate::error::BenchError;

const MIN_IN_SYNC: &str = "min.insync.replicas";
const IN_SYNC_LIMIT: Duration = Duration::from_secs(120);
const LOOK_AGAIN: Duration = Duration::from_millis(500);

/// The number of the target's brokers, each of which holds a replica of every partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Replicas(pub(crate) u8);

impl Replicas {
    fn min_in_sync(self) -> u8 {
        self.0.min(2)
    }

    /// Replicates every topic that is created with the default replication factor, and Kafka's internal topics.
    pub(crate) fn broker_properties(self) -> [String; 6] {
        let (count, min_in_sync) = (self.0, self.min_in_sync());
        [
            format!("default.replication.factor={count}"),
            format!("offsets.topic.replication.factor={count}"),
            format!("transaction.state.log.replication.factor={count}"),
            format!("{MIN_IN_SYNC}={min_in_sync}"),
            format!("transaction.state.log.min.isr={min_in_sync}"),
            // On a saturated machine, a late heartbeat must not move the leaders.
            "broker.session.timeout.ms=60000".to_owned(),
        ]
    }

    /// Fails unless the topics have the expected replicas and `min.insync.replicas`, and all replicas get in sync.
    pub(crate) async fn check(self, cluster: &Cluster, topics: &[String]) -> Result<(), BenchError> {
        for (topic, configs) in cluster.describe_some_topic_configs(topics, &[MIN_IN_SYNC]).await? {
            let refused =
                |error| BenchError::Broker { api: DescribeConfigsRequest::KEY, topic: topic.clone(), error };
            let config = configs.map_err(refused)?.into_iter().find(|config| config.name == MIN_IN_SYNC);
            let found = config.and_then(|config| config.value?.parse().ok());
            expect(&topic, MIN_IN_SYNC, found, self.min_in_sync())?;
        }
        let begun = Instant::now();
        while let Some(seen) = self.lagging_partition(cluster, topics).await? {
            if begun.elapsed() > IN_SYNC_LIMIT {
                let what = format!("{} in-sync replicas of each remote partition", self.0);
                return Err(BenchError::Deadline { what, after: IN_SYNC_LIMIT, seen });
            }
            sleep(LOOK_AGAIN).await;
        }
        Ok(())
    }

    /// Describes a partition that has a replica out of sync. Fails if a partition has the wrong number of replicas.
    async fn lagging_partition(
        self,
        cluster: &Cluster,
        topics: &[String],
    ) -> Result<Option<String>, BenchError> {
        let metadata = cluster.refresh(Some(topics)).await?;
        for name in topics {
            let Some(topic) = metadata.topics.get(name).filter(|topic| !topic.partitions.is_empty()) else {
                return Ok(Some(format!("no metadata for topic {name}")));
            };
            for (index, partition) in &topic.partitions {
                expect(name, "replication factor", Some(partition.replicas.len()), self.0)?;
                if partition.in_sync_replicas.len() < partition.replicas.len() {
                    return Ok(Some(format!("{name}-{index} has the ISR {:?}", partition.in_sync_replicas)));
                }
            }
        }
        Ok(None)
    }
}

fn expect(topic: &str, setting: &'static str, found: Option<usize>, expected: u8) -> Result<(), BenchError> {
    if found == Some(usize::from(expected)) {
        return Ok(());
    }
    let found = found.map_or_else(|| "unknown".to_owned(), |found| found.to_string());
    Err(BenchError::WrongReplication { topic: topic.to_owned(), setting, found, expected })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_replicas_need_two_in_sync() {
        let properties = Replicas(3).broker_properties();
        for expected in ["default.replication.factor=3", "min.insync.replicas=2"] {
            assert!(properties.iter().any(|property| property == expected), "{properties:?}");
        }
        assert_eq!(Replicas(1).min_in_sync(), 1);
    }

    #[test]
    fn another_or_an_unknown_replication_factor_fails() {
        let check =
            |found| expect("orders", "replication factor", found, 3).map_err(|error| error.to_string());
        assert_eq!(check(Some(3)), Ok(()));
        assert_eq!(
            check(Some(1)).unwrap_err(),
            "the replication factor of remote topic orders is 1, but 3 was expected"
        );
        assert!(check(None).is_err());
    }
}

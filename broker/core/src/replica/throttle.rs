//! Replication quotas (KIP-73): all bytes of throttled replicas count, and those that are not in sync wait.

use crate::quota::QuotaRate;

/// `leader.replication.throttled.replicas` or `follower.replication.throttled.replicas` of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ThrottledReplicas {
    All,
    /// Pairs of partition and broker.
    Listed(Vec<(i32, i32)>),
}

impl ThrottledReplicas {
    /// From a value that was validated: `*`, or `partition:broker` separated by commas.
    pub fn parse(value: &str) -> Self {
        if value.trim() == "*" {
            return Self::All;
        }
        let pairs = value.split(',').filter_map(|pair| {
            let (partition, broker) = pair.trim().split_once(':')?;
            partition.parse().ok().zip(broker.parse().ok())
        });
        Self::Listed(pairs.collect())
    }

    pub fn contains(&self, partition: i32, broker: i32) -> bool {
        match self {
            Self::All => true,
            Self::Listed(pairs) => pairs.contains(&(partition, broker)),
        }
    }
}

/// What throttled replicas of a broker send, or receive.
#[derive(Clone, Debug, Default)]
pub struct ReplicationQuota {
    bytes_per_second: Option<u64>,
    rate: QuotaRate,
}

impl ReplicationQuota {
    /// None is without limit.
    pub fn set_limit(&mut self, bytes_per_second: Option<u64>) {
        self.bytes_per_second = bytes_per_second;
    }

    pub fn record(&mut self, bytes: usize, now_ms: i64) {
        self.rate.record(bytes as f64, now_ms);
    }

    pub fn is_exceeded(&mut self, now_ms: i64) -> bool {
        self.bytes_per_second.is_some_and(|limit| self.rate.per_second(now_ms) > limit as f64)
    }
}

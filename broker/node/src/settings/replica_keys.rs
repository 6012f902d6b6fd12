//! Keys for replication, with Kafka's defaults. They have an effect in a broker that joined a cluster.

use super::definition::{Key, Kind, NumberKey, TextKey, keys};

const INT: Kind = Kind::Int(i32::MIN as i64, i32::MAX as i64);
const SIZE: Kind = Kind::Int(0, i32::MAX as i64);
const LONG: Kind = Kind::Long(i64::MIN);

/// The only selector that Kafka comes with.
pub(crate) const RACK_AWARE_SELECTOR: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

keys! {
    /// In the order of their names.
    REPLICA_KEYS {
        /// Connections over which each leader is followed.
        NUM_REPLICA_FETCHERS: NumberKey = "num.replica.fetchers", SIZE, Some("1");
        /// The longest pause of a follower after an error.
        REPLICA_FETCH_BACKOFF_MS: NumberKey = "replica.fetch.backoff.ms", SIZE, Some("1000");
        /// What a follower fetches of one partition at once.
        REPLICA_FETCH_MAX_BYTES: NumberKey = "replica.fetch.max.bytes", SIZE, Some("1048576");
        /// What a follower's fetch waits for.
        REPLICA_FETCH_MIN_BYTES: NumberKey = "replica.fetch.min.bytes", INT, Some("1");
        /// What a follower fetches of all partitions at once.
        REPLICA_FETCH_RESPONSE_MAX_BYTES: NumberKey = "replica.fetch.response.max.bytes", SIZE, Some("10485760");
        /// How long a follower's fetch waits at the leader.
        REPLICA_FETCH_WAIT_MAX_MS: NumberKey = "replica.fetch.wait.max.ms", INT, Some("500");
        /// How often high watermarks are stored.
        REPLICA_HIGH_WATERMARK_CHECKPOINT_INTERVAL_MS: NumberKey = "replica.high.watermark.checkpoint.interval.ms", LONG, Some("5000");
        /// A follower that has not caught up for this long leaves the ISR.
        REPLICA_LAG_TIME_MAX_MS: NumberKey = "replica.lag.time.max.ms", LONG, Some("30000");
        /// Which replica consumers read; without one the leader.
        REPLICA_SELECTOR_CLASS: TextKey = "replica.selector.class", Kind::Text, None;
    }
}

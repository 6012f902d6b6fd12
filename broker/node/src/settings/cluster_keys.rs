//! Keys that have an effect only in a broker that joined a cluster, with Kafka's defaults.

use super::definition::{FlagKey, Key, Kind, NumberKey, TextKey, keys};

const COUNT: Kind = Kind::Int(1, i32::MAX as i64);
const SIZE: Kind = Kind::Int(0, i32::MAX as i64);
const PROTOCOL: Kind = Kind::Choice(&["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]);

keys! {
    /// All of them.
    CLUSTER_KEYS {
        /// How long a write waits for the producer's previous transaction to complete.
        ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MAX_MS: NumberKey = "add.partitions.to.txn.retry.backoff.max.ms", SIZE, Some("100");
        /// How often the coordinator is asked meanwhile.
        ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MS: NumberKey = "add.partitions.to.txn.retry.backoff.ms", COUNT, Some("20");
        /// The time between heartbeats to the controller.
        BROKER_HEARTBEAT_INTERVAL_MS: NumberKey = "broker.heartbeat.interval.ms", COUNT, Some("2000");
        /// The controllers' session timeout; a heartbeat is sent again after half of it.
        BROKER_SESSION_TIMEOUT_MS: NumberKey = "broker.session.timeout.ms", COUNT, Some("9000");
        /// Whether a stop waits until other brokers lead the partitions.
        CONTROLLED_SHUTDOWN_ENABLE: FlagKey = "controlled.shutdown.enable", Kind::Boolean, Some("true");
        /// `*` or the data folder: the controller places no new partitions here (KIP-1066).
        CORDONED_LOG_DIRS: TextKey = "cordoned.log.dirs", Kind::Texts, Some("");
        /// How long a start waits for the controllers.
        INITIAL_BROKER_REGISTRATION_TIMEOUT_MS: NumberKey = "initial.broker.registration.timeout.ms", COUNT, Some("60000");
        /// How long a coordinator waits for the replicas of its records.
        OFFSETS_COMMIT_TIMEOUT_MS: NumberKey = "offsets.commit.timeout.ms", COUNT, Some("5000");
        /// Replicas of `__consumer_offsets`, where this broker has it created.
        OFFSETS_TOPIC_REPLICATION_FACTOR: NumberKey = "offsets.topic.replication.factor", Kind::Short(1), Some("3");
        /// How long a request to another broker or a controller may take.
        REQUEST_TIMEOUT_MS: NumberKey = "request.timeout.ms", COUNT, Some("30000");
        /// The SASL mechanism for connections to controllers.
        SASL_MECHANISM_CONTROLLER_PROTOCOL: TextKey = "sasl.mechanism.controller.protocol", Kind::Text, Some("GSSAPI");
        /// The SASL mechanism for connections to other brokers.
        SASL_MECHANISM_INTER_BROKER_PROTOCOL: TextKey = "sasl.mechanism.inter.broker.protocol", Kind::Text, Some("GSSAPI");
        /// The listener for brokers where `inter.broker.listener.name` names none.
        SECURITY_INTER_BROKER_PROTOCOL: TextKey = "security.inter.broker.protocol", PROTOCOL, Some("PLAINTEXT");
        /// Empty: host names in the certificates of brokers and controllers are not verified.
        SSL_ENDPOINT_IDENTIFICATION_ALGORITHM: TextKey = "ssl.endpoint.identification.algorithm", Kind::Text, Some("https");
        /// `min.insync.replicas` of `__transaction_state`, where this broker has it created.
        TRANSACTION_STATE_LOG_MIN_ISR: NumberKey = "transaction.state.log.min.isr", COUNT, Some("2");
        /// Its replicas.
        TRANSACTION_STATE_LOG_REPLICATION_FACTOR: NumberKey = "transaction.state.log.replication.factor", Kind::Short(1), Some("3");
    }
}

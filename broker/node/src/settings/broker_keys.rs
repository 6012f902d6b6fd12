//! Keys of the broker that have an effect here, with Kafka's defaults. Lookups name them by their constants.

use super::definition::{FlagKey, Key, Kind, NumberKey, TextKey, keys};

const INT: Kind = Kind::Int(i32::MIN as i64, i32::MAX as i64);
const COUNT: Kind = Kind::Int(1, i32::MAX as i64);
const SIZE: Kind = Kind::Int(0, i32::MAX as i64);

/// A plug-in that decides what clients may do. Without it they may do more, so the broker does not start where one is
/// configured.
const PLUG_IN: Kind = Kind::Class(&[]);
/// None, or this broker's own, which follows Kafka's.
const AUTHORIZER: Kind = Kind::Choice(&["", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"]);
/// Those of Kafka, by their names or classes: others are code.
const ASSIGNORS: Kind = Kind::List(&[
    "uniform",
    "range",
    "org.apache.kafka.coordinator.group.assignor.UniformAssignor",
    "org.apache.kafka.coordinator.group.assignor.RangeAssignor",
]);
const MIGRATION: Kind = Kind::Word(&["bidirectional", "upgrade", "downgrade", "disabled"]);
const PROTOCOLS: Kind = Kind::List(&["consumer", "classic", "share", "streams"]);
const PROTOCOL_MAP: &str = "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT";

keys! {
    /// All of them.
    BROKER_KEYS {
        /// The addresses that clients get, where they differ from `listeners`.
        ADVERTISED_LISTENERS: TextKey = "advertised.listeners", Kind::Texts, None;
        /// A plug-in that checks changes of settings. None can be loaded.
        ALTER_CONFIG_POLICY_CLASS_NAME: TextKey = "alter.config.policy.class.name", PLUG_IN, None;
        /// Whether a resource without ACLs is open to every client.
        ALLOW_EVERYONE_IF_NO_ACL_FOUND: FlagKey = "allow.everyone.if.no.acl.found", Kind::Boolean, Some("false");
        /// The authorizer; without one every client may do everything.
        AUTHORIZER_CLASS_NAME: TextKey = "authorizer.class.name", AUTHORIZER, Some("");
        /// Whether a topic is created when a client asks for its metadata.
        AUTO_CREATE_TOPICS_ENABLE: FlagKey = "auto.create.topics.enable", Kind::Boolean, Some("true");
        /// The older name of `node.id`.
        BROKER_ID: NumberKey = "broker.id", INT, None;
        /// The rack in the metadata that clients get.
        BROKER_RACK: TextKey = "broker.rack", Kind::Text, None;
        /// A plug-in that computes quotas. None can be loaded.
        CLIENT_QUOTA_CALLBACK_CLASS: TextKey = "client.quota.callback.class", PLUG_IN, None;
        /// Names of providers for values outside the file.
        CONFIG_PROVIDERS: TextKey = "config.providers", Kind::Texts, Some("");
        /// Listeners for controllers, which are not opened. In a cluster the first says how they are reached.
        CONTROLLER_LISTENER_NAMES: TextKey = "controller.listener.names", Kind::Texts, None;
        /// Addresses of the controllers of a cluster that is joined.
        CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: TextKey = "controller.quorum.bootstrap.servers", Kind::Texts, Some("");
        /// The same by id and address.
        CONTROLLER_QUORUM_VOTERS: TextKey = "controller.quorum.voters", Kind::Texts, Some("");
        /// A plug-in that checks new topics. None can be loaded.
        CREATE_TOPIC_POLICY_CLASS_NAME: TextKey = "create.topic.policy.class.name", PLUG_IN, None;
        /// How long the answer to a failed authentication is delayed.
        CONNECTION_FAILED_AUTHENTICATION_DELAY_MS: NumberKey = "connection.failed.authentication.delay.ms", SIZE, Some("100");
        /// After how long without a request a connection is closed; below 0 never.
        CONNECTIONS_MAX_IDLE_MS: NumberKey = "connections.max.idle.ms", Kind::Long(i64::MIN), Some("600000");
        /// The replication factor of topics that are created without one.
        DEFAULT_REPLICATION_FACTOR: NumberKey = "default.replication.factor", Kind::Int(1, i16::MAX as i64), Some("1");
        /// Whether clients may delete topics.
        DELETE_TOPIC_ENABLE: FlagKey = "delete.topic.enable", Kind::Boolean, Some("true");
        /// The most bytes of records in the response to one Fetch.
        FETCH_MAX_BYTES: NumberKey = "fetch.max.bytes", Kind::Int(1024, i32::MAX as i64), Some("57671680");
        /// The shortest time between two assignments of a consumer group.
        GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS: NumberKey = "group.consumer.assignment.interval.ms", SIZE, Some("1000");
        /// The assignors of consumer groups; the first one is the default.
        GROUP_CONSUMER_ASSIGNORS: TextKey = "group.consumer.assignors", ASSIGNORS, Some("uniform,range");
        /// The heartbeat interval of members of consumer groups.
        GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS: NumberKey = "group.consumer.heartbeat.interval.ms", COUNT, Some("5000");
        /// The highest `consumer.assignment.interval.ms` that a group may set.
        GROUP_CONSUMER_MAX_ASSIGNMENT_INTERVAL_MS: NumberKey = "group.consumer.max.assignment.interval.ms", SIZE, Some("15000");
        /// The highest `consumer.heartbeat.interval.ms` that a group may set.
        GROUP_CONSUMER_MAX_HEARTBEAT_INTERVAL_MS: NumberKey = "group.consumer.max.heartbeat.interval.ms", COUNT, Some("15000");
        /// The highest `consumer.session.timeout.ms` that a group may set.
        GROUP_CONSUMER_MAX_SESSION_TIMEOUT_MS: NumberKey = "group.consumer.max.session.timeout.ms", COUNT, Some("60000");
        /// The most members of a consumer group.
        GROUP_CONSUMER_MAX_SIZE: NumberKey = "group.consumer.max.size", COUNT, Some("2147483647");
        /// Whether classic and consumer groups may be converted into each other while they run.
        GROUP_CONSUMER_MIGRATION_POLICY: TextKey = "group.consumer.migration.policy", MIGRATION, Some("bidirectional");
        /// The lowest `consumer.assignment.interval.ms` that a group may set.
        GROUP_CONSUMER_MIN_ASSIGNMENT_INTERVAL_MS: NumberKey = "group.consumer.min.assignment.interval.ms", SIZE, Some("0");
        /// The lowest `consumer.heartbeat.interval.ms` that a group may set.
        GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS: NumberKey = "group.consumer.min.heartbeat.interval.ms", COUNT, Some("5000");
        /// The lowest `consumer.session.timeout.ms` that a group may set.
        GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS: NumberKey = "group.consumer.min.session.timeout.ms", COUNT, Some("45000");
        /// How often subscriptions by regular expression are matched with the topics again.
        GROUP_CONSUMER_REGEX_REFRESH_INTERVAL_MS: NumberKey = "group.consumer.regex.refresh.interval.ms", Kind::Int(10_000, i32::MAX as i64), Some("600000");
        /// After how long without a heartbeat a member leaves its consumer group.
        GROUP_CONSUMER_SESSION_TIMEOUT_MS: NumberKey = "group.consumer.session.timeout.ms", COUNT, Some("45000");
        /// The group protocols that are enabled.
        GROUP_COORDINATOR_REBALANCE_PROTOCOLS: TextKey = "group.coordinator.rebalance.protocols", PROTOCOLS, Some("classic,consumer,streams");
        /// How long the first rebalance of a classic group waits for more members.
        GROUP_INITIAL_REBALANCE_DELAY_MS: NumberKey = "group.initial.rebalance.delay.ms", INT, Some("3000");
        /// The highest session timeout of members of classic groups.
        GROUP_MAX_SESSION_TIMEOUT_MS: NumberKey = "group.max.session.timeout.ms", INT, Some("1800000");
        /// The most members of a classic group.
        GROUP_MAX_SIZE: NumberKey = "group.max.size", COUNT, Some("2147483647");
        /// The lowest session timeout of members of classic groups.
        GROUP_MIN_SESSION_TIMEOUT_MS: NumberKey = "group.min.session.timeout.ms", INT, Some("6000");
        /// The listener for brokers, whose connections do not count against `max.connections`.
        INTER_BROKER_LISTENER_NAME: TextKey = "inter.broker.listener.name", Kind::Text, None;
        /// The security protocol of each listener by its name.
        LISTENER_SECURITY_PROTOCOL_MAP: TextKey = "listener.security.protocol.map", Kind::Text, Some(PROTOCOL_MAP);
        /// Where the broker listens: `NAME://host:port`, separated by commas.
        LISTENERS: TextKey = "listeners", Kind::Texts, None;
        /// How often logs are checked for compaction.
        LOG_CLEANER_BACKOFF_MS: NumberKey = "log.cleaner.backoff.ms", Kind::Long(0), Some("15000");
        /// Whether logs are compacted.
        LOG_CLEANER_ENABLE: FlagKey = "log.cleaner.enable", Kind::Boolean, Some("true");
        /// Kafka's data folders. This broker's is an argument of its command.
        LOG_DIRS: TextKey = "log.dirs", Kind::Texts, None;
        /// How often recovery points are stored.
        LOG_FLUSH_OFFSET_CHECKPOINT_INTERVAL_MS: NumberKey = "log.flush.offset.checkpoint.interval.ms", SIZE, Some("60000");
        /// How often logs are checked for segments to delete.
        LOG_RETENTION_CHECK_INTERVAL_MS: NumberKey = "log.retention.check.interval.ms", Kind::Long(1), Some("300000");
        /// The most connections from one address.
        MAX_CONNECTIONS_PER_IP: NumberKey = "max.connections.per.ip", SIZE, Some("2147483647");
        /// Exceptions from `max.connections.per.ip`: `host:number`, separated by commas.
        MAX_CONNECTIONS_PER_IP_OVERRIDES: TextKey = "max.connections.per.ip.overrides", Kind::Text, Some("");
        /// The most incremental fetch sessions.
        MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS: NumberKey = "max.incremental.fetch.session.cache.slots", SIZE, Some("1000");
        /// The id of this broker.
        NODE_ID: NumberKey = "node.id", SIZE, Some("1");
        /// Partitions of topics that are created without a number.
        NUM_PARTITIONS: NumberKey = "num.partitions", COUNT, Some("1");
        /// The longest metadata of a committed offset.
        OFFSET_METADATA_MAX_BYTES: NumberKey = "offset.metadata.max.bytes", INT, Some("4096");
        /// How often expired offsets are removed.
        OFFSETS_RETENTION_CHECK_INTERVAL_MS: NumberKey = "offsets.retention.check.interval.ms", Kind::Long(1), Some("600000");
        /// How long committed offsets are kept once their group is empty.
        OFFSETS_RETENTION_MINUTES: NumberKey = "offsets.retention.minutes", COUNT, Some("10080");
        /// Partitions of `__consumer_offsets`.
        OFFSETS_TOPIC_NUM_PARTITIONS: NumberKey = "offsets.topic.num.partitions", COUNT, Some("50");
        /// The segment size of `__consumer_offsets`.
        OFFSETS_TOPIC_SEGMENT_BYTES: NumberKey = "offsets.topic.segment.bytes", COUNT, Some("104857600");
        /// With the role of controller on a single node, without it in a cluster.
        PROCESS_ROLES: TextKey = "process.roles", Kind::List(&["broker", "controller"]), None;
        /// How often expired producer ids are removed.
        PRODUCER_ID_EXPIRATION_CHECK_INTERVAL_MS: NumberKey = "producer.id.expiration.check.interval.ms", COUNT, Some("600000");
        /// How long a partition keeps the state of a producer that writes nothing.
        PRODUCER_ID_EXPIRATION_MS: NumberKey = "producer.id.expiration.ms", COUNT, Some("86400000");
        /// Memory for requests that are read or answered; below 1 the broker chooses.
        QUEUED_MAX_REQUEST_BYTES: NumberKey = "queued.max.request.bytes", Kind::Long(i64::MIN), Some("-1");
        /// Plug-ins of Java's security. None can be loaded.
        SECURITY_PROVIDERS: TextKey = "security.providers", PLUG_IN, None;
        /// Connections that wait to be accepted, for each listener.
        SOCKET_LISTEN_BACKLOG_SIZE: NumberKey = "socket.listen.backlog.size", COUNT, Some("50");
        /// The longest request.
        SOCKET_REQUEST_MAX_BYTES: NumberKey = "socket.request.max.bytes", COUNT, Some("104857600");
        /// Principals to which no ACL applies, separated by semicolons.
        SUPER_USERS: TextKey = "super.users", Kind::Text, None;
        /// How often transactions that timed out are aborted.
        TRANSACTION_ABORT_TIMED_OUT_TRANSACTION_CLEANUP_INTERVAL_MS: NumberKey = "transaction.abort.timed.out.transaction.cleanup.interval.ms", COUNT, Some("10000");
        /// The highest transaction timeout of a producer.
        TRANSACTION_MAX_TIMEOUT_MS: NumberKey = "transaction.max.timeout.ms", COUNT, Some("900000");
        /// Whether partitions of older transactional producers are verified with their coordinator.
        TRANSACTION_PARTITION_VERIFICATION_ENABLE: FlagKey = "transaction.partition.verification.enable", Kind::Boolean, Some("true");
        /// Partitions of `__transaction_state`.
        TRANSACTION_STATE_LOG_NUM_PARTITIONS: NumberKey = "transaction.state.log.num.partitions", COUNT, Some("50");
        /// The segment size of `__transaction_state`.
        TRANSACTION_STATE_LOG_SEGMENT_BYTES: NumberKey = "transaction.state.log.segment.bytes", COUNT, Some("104857600");
        /// How long an unused transactional id is kept.
        TRANSACTIONAL_ID_EXPIRATION_MS: NumberKey = "transactional.id.expiration.ms", COUNT, Some("604800000");
    }
}

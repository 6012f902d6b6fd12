//! A Kafka client: connections, metadata, administration, transactions, produce requests with one outcome each, and a
//! producer and a consumer with Kafka's settings.

// Credentials: TLS and SASL.
mod security;
// Settings of connections, and what they run on.
mod config;
mod transport;
// Errors and retries.
mod error;
mod retry;
// A connection to one broker.
mod connection;
// Metadata, and connections to all brokers.
mod cluster;
// Administration.
mod admin;
// Produce requests without retries.
mod produce;
// Transactions and their coordinators.
mod transaction;
// Groups whose members are not consumers.
mod membership;
// Producer and consumer, and the format of their settings.
mod consumer;
mod producer;
mod settings;
// A bootstrap address for clients of several clusters.
mod bootstrap;
// Encodings of text files.
mod encoding;
// Locks.
mod sync;

pub use admin::{
    Acl, AclResults, ActiveProducer, ClientQuota, ClientQuotaChange, ClientsMoved, CommittedOffset,
    CommittedOffsets, EpochEnd, GroupCommitter, GroupDescription, GroupListing, GroupMember, GroupResults,
    IsolationLevel, ListOffsetsAt, NewPartitions, NewTopic, OffsetAt, PartitionOffsets, ProducerIdentity,
    QuotaEntity, QuotaResults, ScramUser, ScramUserResults, TopicConfig, TopicConfigChange, TopicConfigs,
    TopicResults,
};
pub use bootstrap::{Active, ActiveCluster, BootstrapServer};
pub use cluster::{
    Broker, Cluster, CoordinatorKey, Metadata, Partition, PartitionResults, Topic, TopicPartition,
};
pub use config::ClientConfig;
pub use connection::{Call, Connection, Pending, Relay, log_in_over, open_stream_for};
pub use consumer::{
    AutoOffsetReset, Consumer, ConsumerConfig, ConsumerError, ConsumerGroupMetadata, ConsumerRecord, GroupId,
    GroupProtocol, OffsetAndMetadata, Offsets, Strategy, assigned_partitions,
};
pub use encoding::{EncodingError, decode_properties, decode_text};
pub use error::{BrokerError, ClientError, ConnectionError, UnsupportedApiError};
pub use membership::{Membership, MembershipConfig, Round};
pub use produce::{ProduceOutcome, produce_once};
pub use producer::{
    Acks, Delivery, Producer, ProducerConfig, ProducerError, ProducerRecord, RecordMetadata,
    partition_for_key,
};
pub use security::{
    ClientIdentity, Conversation, Credentials, Identity, InlinePem, JaasError, Login, LoginError,
    LoginModule, Preparing, SaltedPassword, SaslConfig, ScramHash, Secret, SecretSource, Security,
    SecurityError, Store, TlsConfig, Trust, is_sasl_extension, parse_jaas, private_key_from_pem,
    system_trust, trusted_from_pem,
};
pub use settings::{Chosen, SettingError};
pub use strait_wire::batch::Header;
pub use strait_wire::error_code::ErrorCode;
pub use transaction::{
    TRANSACTIONAL_PRODUCE_VERSION, TransactionCoordinator, TransactionDescription, TransactionDescriptions,
    TransactionListing, TransactionResult,
};
pub use transport::{BoxedStream, Opening, Stream, Tcp, Transport};

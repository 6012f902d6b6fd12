//! The errors that a Kafka broker can return for each request while it is in trouble, or after a permission was revoked.

use strait_wire::api_key::ApiKey;
use strait_wire::error_code::ErrorCode as Code;

pub(crate) struct Errors {
    pub(crate) api: ApiKey,
    /// How often a history chooses this request.
    pub(crate) weight: u32,
    pub(crate) is_by_partition: bool,
    /// The errors for a request that has had no effect.
    pub(crate) without_effect: &'static [Code],
    /// The errors for a request that has taken effect all the same, as when a leader changes while it waits for its replicas.
    pub(crate) after_effect: &'static [Code],
}

const OF_PRODUCE: &[Code] = &[
    Code::NOT_LEADER_OR_FOLLOWER,
    Code::UNKNOWN_TOPIC_OR_PARTITION,
    Code::UNKNOWN_TOPIC_ID,
    Code::NOT_ENOUGH_REPLICAS,
    Code::KAFKA_STORAGE_ERROR,
    Code::TOPIC_AUTHORIZATION_FAILED,
    Code::UNKNOWN_SERVER_ERROR,
];
const AFTER_APPEND: &[Code] = &[
    Code::REQUEST_TIMED_OUT,
    Code::NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    Code::NOT_LEADER_OR_FOLLOWER,
    Code::KAFKA_STORAGE_ERROR,
    Code::UNKNOWN_TOPIC_OR_PARTITION,
];
const OF_LEADER: &[Code] = &[
    Code::NOT_LEADER_OR_FOLLOWER,
    Code::UNKNOWN_TOPIC_OR_PARTITION,
    Code::KAFKA_STORAGE_ERROR,
    Code::TOPIC_AUTHORIZATION_FAILED,
];
const OF_READ: &[Code] = &[
    Code::NOT_LEADER_OR_FOLLOWER,
    Code::UNKNOWN_TOPIC_OR_PARTITION,
    Code::FENCED_LEADER_EPOCH,
    Code::UNKNOWN_LEADER_EPOCH,
    Code::KAFKA_STORAGE_ERROR,
    Code::TOPIC_AUTHORIZATION_FAILED,
    Code::UNKNOWN_SERVER_ERROR,
];
pub(crate) const OF_FETCH_SESSION: &[Code] =
    &[Code::FETCH_SESSION_ID_NOT_FOUND, Code::INVALID_FETCH_SESSION_EPOCH];
const OF_GROUPS: &[Code] = &[
    Code::COORDINATOR_LOAD_IN_PROGRESS,
    Code::COORDINATOR_NOT_AVAILABLE,
    Code::NOT_COORDINATOR,
    Code::GROUP_AUTHORIZATION_FAILED,
];
const OF_TRANSACTIONS: &[Code] = &[
    Code::COORDINATOR_LOAD_IN_PROGRESS,
    Code::COORDINATOR_NOT_AVAILABLE,
    Code::NOT_COORDINATOR,
    Code::CONCURRENT_TRANSACTIONS,
    Code::TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
];
const AFTER_COORDINATOR_WRITE: &[Code] = &[Code::COORDINATOR_NOT_AVAILABLE, Code::NOT_COORDINATOR];
const OF_ACLS: &[Code] = &[Code::REQUEST_TIMED_OUT, Code::CLUSTER_AUTHORIZATION_FAILED];
const OF_TOPICS: &[Code] =
    &[Code::REQUEST_TIMED_OUT, Code::THROTTLING_QUOTA_EXCEEDED, Code::TOPIC_AUTHORIZATION_FAILED];
const TIMEOUT: &[Code] = &[Code::REQUEST_TIMED_OUT];

const fn by_partition(
    api: ApiKey,
    weight: u32,
    without_effect: &'static [Code],
    after_effect: &'static [Code],
) -> Errors {
    Errors { api, weight, is_by_partition: true, without_effect, after_effect }
}

const fn whole(api: ApiKey, without_effect: &'static [Code], after_effect: &'static [Code]) -> Errors {
    Errors { api, weight: 1, is_by_partition: false, without_effect, after_effect }
}

#[rustfmt::skip]
pub(crate) const ERRORS: &[Errors] = &[
    by_partition(ApiKey::PRODUCE, 14, OF_PRODUCE, AFTER_APPEND),
    by_partition(ApiKey::FETCH, 3, OF_READ, &[]),
    by_partition(ApiKey::FETCH, 1, &[Code::UNKNOWN_TOPIC_ID], &[]),
    by_partition(ApiKey::LIST_OFFSETS, 2, OF_READ, &[]),
    by_partition(ApiKey::OFFSET_FOR_LEADER_EPOCH, 1, OF_READ, &[]),
    by_partition(ApiKey::DESCRIBE_PRODUCERS, 1, OF_LEADER, &[]),
    by_partition(ApiKey::DELETE_RECORDS, 1, OF_LEADER, TIMEOUT),
    by_partition(ApiKey::METADATA, 2, &[Code::LEADER_NOT_AVAILABLE, Code::TOPIC_AUTHORIZATION_FAILED], &[]),
    by_partition(ApiKey::ADD_PARTITIONS_TO_TXN, 4, &[Code::TOPIC_AUTHORIZATION_FAILED, Code::UNKNOWN_TOPIC_OR_PARTITION], &[]),
    whole(ApiKey::FETCH, OF_FETCH_SESSION, &[]),
    whole(ApiKey::ADD_PARTITIONS_TO_TXN, OF_TRANSACTIONS, AFTER_COORDINATOR_WRITE),
    whole(ApiKey::INIT_PRODUCER_ID, OF_TRANSACTIONS, &[Code::CONCURRENT_TRANSACTIONS, Code::NOT_COORDINATOR]),
    whole(ApiKey::END_TXN, OF_TRANSACTIONS, AFTER_COORDINATOR_WRITE),
    whole(ApiKey::DESCRIBE_TRANSACTIONS, &[Code::COORDINATOR_LOAD_IN_PROGRESS, Code::NOT_COORDINATOR, Code::TRANSACTIONAL_ID_AUTHORIZATION_FAILED], &[]),
    whole(ApiKey::WRITE_TXN_MARKERS, &[Code::NOT_LEADER_OR_FOLLOWER, Code::NOT_ENOUGH_REPLICAS, Code::CLUSTER_AUTHORIZATION_FAILED], TIMEOUT),
    whole(ApiKey::FIND_COORDINATOR, &[Code::COORDINATOR_NOT_AVAILABLE], &[]),
    whole(ApiKey::OFFSET_COMMIT, OF_GROUPS, AFTER_COORDINATOR_WRITE),
    whole(ApiKey::OFFSET_COMMIT, &[Code::TOPIC_AUTHORIZATION_FAILED], &[]),
    whole(ApiKey::OFFSET_FETCH, OF_GROUPS, &[]),
    whole(ApiKey::DESCRIBE_GROUPS, OF_GROUPS, &[]),
    whole(ApiKey::LIST_GROUPS, &[Code::COORDINATOR_LOAD_IN_PROGRESS, Code::COORDINATOR_NOT_AVAILABLE], &[]),
    whole(ApiKey::JOIN_GROUP, OF_GROUPS, &[]),
    whole(ApiKey::SYNC_GROUP, &[Code::COORDINATOR_NOT_AVAILABLE, Code::NOT_COORDINATOR], &[]),
    whole(ApiKey::HEARTBEAT, &[Code::COORDINATOR_NOT_AVAILABLE, Code::NOT_COORDINATOR], &[]),
    whole(ApiKey::LEAVE_GROUP, OF_GROUPS, &[]),
    whole(ApiKey::CREATE_TOPICS, OF_TOPICS, TIMEOUT),
    whole(ApiKey::CREATE_TOPICS, &[Code::POLICY_VIOLATION], &[]),
    whole(ApiKey::CREATE_PARTITIONS, OF_TOPICS, TIMEOUT),
    whole(ApiKey::DELETE_TOPICS, OF_TOPICS, TIMEOUT),
    whole(ApiKey::DESCRIBE_CONFIGS, &[Code::TOPIC_AUTHORIZATION_FAILED, Code::UNKNOWN_SERVER_ERROR], &[]),
    whole(ApiKey::INCREMENTAL_ALTER_CONFIGS, &[Code::POLICY_VIOLATION, Code::TOPIC_AUTHORIZATION_FAILED], TIMEOUT),
    whole(ApiKey::DESCRIBE_ACLS, &[Code::CLUSTER_AUTHORIZATION_FAILED], &[]),
    whole(ApiKey::CREATE_ACLS, OF_ACLS, TIMEOUT),
    whole(ApiKey::DELETE_ACLS, OF_ACLS, TIMEOUT),
];

//! The APIs that the gateway offers, and what each needs before it is forwarded.
//!
//! An API or a version that is not listed here could carry an address or an id that the gateway does not translate, so it is neither
//! advertised nor forwarded.

use strait_failover::gateways::Offer;
use strait_wire::api_key::ApiKey;
use strait_wire::codec::{Message, Request};
use strait_wire::message::api_versions::{ApiVersion, ApiVersionsResponse};
use strait_wire::message::*;

/// What a request needs before it is forwarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// It changes nothing that a move copies, so it continues during a switch.
    Nothing,
    /// It is held during a switch, and the switch waits for its response.
    Write,
    /// The same, and while transactions end, its producer cannot begin the next one.
    EndTransaction,
    /// It is held during a switch. Its response may depend on other held requests, so the switch does not wait for it.
    Rebalance,
}

#[derive(Clone, Copy)]
pub(crate) struct Api {
    /// The first version that Kafka 4 has kept.
    kept_from: i16,
    pub(crate) max: i16,
    pub(crate) flexible_from: i16,
    pub(crate) need: Need,
}

macro_rules! apis {
    ($($need:ident: $($request:ty $(where $max:literal)?),+;)+) => {
        /// `None` if the gateway does not offer the API.
        pub(crate) fn api(key: ApiKey) -> Option<Api> {
            Some(match key {
                $($(<$request as Request>::KEY => Api {
                    kept_from: <$request as Message>::MIN_VERSION,
                    max: <$request as Message>::MAX_VERSION $(.min($max))?,
                    flexible_from: <$request as Message>::FLEXIBLE_FROM,
                    need: Need::$need,
                },)+)+
                _ => return None,
            })
        }
    };
}

// A number is the last version that is offered. Later ones are for brokers (AddPartitionsToTxn), or keep a prepared transaction,
// which no switch could carry across (InitProducerId).
apis! {
    Nothing:
        api_versions::ApiVersionsRequest, sasl_handshake::SaslHandshakeRequest, sasl_authenticate::SaslAuthenticateRequest,
        metadata::MetadataRequest, find_coordinator::FindCoordinatorRequest, describe_cluster::DescribeClusterRequest,
        fetch::FetchRequest, list_offsets::ListOffsetsRequest, offset_for_leader_epoch::OffsetForLeaderEpochRequest,
        offset_fetch::OffsetFetchRequest, heartbeat::HeartbeatRequest, consumer_group_heartbeat::ConsumerGroupHeartbeatRequest,
        describe_groups::DescribeGroupsRequest, list_groups::ListGroupsRequest, consumer_group_describe::ConsumerGroupDescribeRequest,
        describe_acls::DescribeAclsRequest, describe_configs::DescribeConfigsRequest, describe_log_dirs::DescribeLogDirsRequest,
        describe_delegation_token::DescribeDelegationTokenRequest, describe_client_quotas::DescribeClientQuotasRequest,
        list_partition_reassignments::ListPartitionReassignmentsRequest, describe_quorum::DescribeQuorumRequest,
        describe_user_scram_credentials::DescribeUserScramCredentialsRequest, describe_producers::DescribeProducersRequest,
        describe_transactions::DescribeTransactionsRequest, list_transactions::ListTransactionsRequest,
        list_config_resources::ListConfigResourcesRequest, describe_topic_partitions::DescribeTopicPartitionsRequest;
    Rebalance:
        join_group::JoinGroupRequest, sync_group::SyncGroupRequest;
    EndTransaction:
        end_txn::EndTxnRequest;
    Write:
        produce::ProduceRequest, offset_commit::OffsetCommitRequest, leave_group::LeaveGroupRequest,
        init_producer_id::InitProducerIdRequest where 5, add_partitions_to_txn::AddPartitionsToTxnRequest where 3,
        add_offsets_to_txn::AddOffsetsToTxnRequest, txn_offset_commit::TxnOffsetCommitRequest, write_txn_markers::WriteTxnMarkersRequest,
        create_topics::CreateTopicsRequest, delete_topics::DeleteTopicsRequest, create_partitions::CreatePartitionsRequest,
        delete_records::DeleteRecordsRequest, create_acls::CreateAclsRequest, delete_acls::DeleteAclsRequest,
        alter_configs::AlterConfigsRequest, incremental_alter_configs::IncrementalAlterConfigsRequest,
        alter_replica_log_dirs::AlterReplicaLogDirsRequest, create_delegation_token::CreateDelegationTokenRequest,
        renew_delegation_token::RenewDelegationTokenRequest, expire_delegation_token::ExpireDelegationTokenRequest,
        delete_groups::DeleteGroupsRequest, offset_delete::OffsetDeleteRequest, elect_leaders::ElectLeadersRequest,
        alter_partition_reassignments::AlterPartitionReassignmentsRequest, alter_client_quotas::AlterClientQuotasRequest,
        alter_user_scram_credentials::AlterUserScramCredentialsRequest, update_features::UpdateFeaturesRequest,
        unregister_broker::UnregisterBrokerRequest;
}

/// Version 0 of these keeps offsets in ZooKeeper, from where no move takes them along.
fn oldest_version(key: ApiKey) -> i16 {
    i16::from([ApiKey::OFFSET_COMMIT, ApiKey::OFFSET_FETCH].contains(&key))
}

/// Whether the gateway forwards a version. One that Kafka 4 has dropped would stop working in a move unless both clusters have it.
pub(crate) fn is_offered(key: ApiKey, version: i16, clusters: Option<&Offer>) -> bool {
    let Some(api) = api(key).filter(|api| (oldest_version(key)..=api.max).contains(&version)) else {
        return false;
    };
    // The gateway converts these to a later version.
    let is_converted = [ApiKey::OFFSET_COMMIT, ApiKey::DESCRIBE_CONFIGS].contains(&key);
    // Kafka 4 still advertises the dropped versions of Produce, but not those of Fetch.
    let telling = if key == ApiKey::PRODUCE { ApiKey::FETCH } else { key };
    let have_it = |offer: &Offer| offer.versions.get(&telling.0).is_some_and(|(min, _)| *min <= version);
    version >= api.kept_from || is_converted || clusters.is_none_or(have_it)
}

/// Reduces a broker's response to what the gateway and both clusters support, so that a client can keep using it after a switch.
pub(crate) fn restrict(response: &mut ApiVersionsResponse, clusters: Option<&Offer>) {
    response.api_keys.retain_mut(|ApiVersion { api_key, min_version, max_version }| {
        let both = clusters.map_or(Some(&(0, i16::MAX)), |offer| offer.versions.get(api_key));
        let Some((own, (min, max))) = api(ApiKey(*api_key)).zip(both) else { return false };
        (*min_version, *max_version) = (
            oldest_version(ApiKey(*api_key)).max(*min).max(*min_version),
            own.max.min(*max).min(*max_version),
        );
        min_version <= max_version
    });
    let Some(clusters) = clusters else { return };
    response.finalized_features.retain_mut(|feature| {
        let Some(&level) = clusters.features.get(&feature.name) else { return false };
        (feature.min_version_level, feature.max_version_level) =
            (feature.min_version_level.min(level), feature.max_version_level.min(level));
        true
    });
}

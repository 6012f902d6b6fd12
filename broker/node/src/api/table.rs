//! The table of served requests: message, versions, handler. A request's file in `api` has the name of its message.

use strait_wire::codec::{DecodeError, Decoder, Message, Request, RequestHeader, decode_request_header};
use strait_wire::message;

/// Versions of a request that are served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Served {
    pub(crate) key: i16,
    pub(crate) min_version: i16,
    pub(crate) max_version: i16,
    flexible_from: i16,
}

impl Served {
    fn has(&self, version: i16) -> bool {
        (self.min_version..=self.max_version).contains(&version)
    }
}

/// Passes all requests that are served, in order of their keys, to another macro. `no_throttle_time`: the response has
/// no field for the throttle time.
macro_rules! served_requests {
    ($macro:ident) => {
        $macro! {
            produce::ProduceRequest, 3 to 13;
            fetch::FetchRequest, 4 to 18;
            list_offsets::ListOffsetsRequest, 1 to 11;
            metadata::MetadataRequest, 0 to 13;
            offset_commit::OffsetCommitRequest, 2 to 9;
            offset_fetch::OffsetFetchRequest, 1 to 9;
            find_coordinator::FindCoordinatorRequest, 0 to 6;
            join_group::JoinGroupRequest, 0 to 9;
            heartbeat::HeartbeatRequest, 0 to 4;
            leave_group::LeaveGroupRequest, 0 to 5;
            sync_group::SyncGroupRequest, 0 to 5;
            describe_groups::DescribeGroupsRequest, 0 to 6;
            list_groups::ListGroupsRequest, 0 to 5;
            sasl_handshake::SaslHandshakeRequest, 0 to 1, no_throttle_time;
            api_versions::ApiVersionsRequest, 0 to 4;
            create_topics::CreateTopicsRequest, 2 to 7;
            delete_topics::DeleteTopicsRequest, 1 to 6;
            delete_records::DeleteRecordsRequest, 0 to 2;
            init_producer_id::InitProducerIdRequest, 0 to 5;
            offset_for_leader_epoch::OffsetForLeaderEpochRequest, 2 to 4;
            add_partitions_to_txn::AddPartitionsToTxnRequest, 0 to 5;
            add_offsets_to_txn::AddOffsetsToTxnRequest, 0 to 4;
            end_txn::EndTxnRequest, 0 to 5;
            write_txn_markers::WriteTxnMarkersRequest, 1 to 2, no_throttle_time;
            txn_offset_commit::TxnOffsetCommitRequest, 0 to 5;
            describe_acls::DescribeAclsRequest, 1 to 3;
            create_acls::CreateAclsRequest, 1 to 3;
            delete_acls::DeleteAclsRequest, 1 to 3;
            describe_configs::DescribeConfigsRequest, 1 to 4;
            alter_configs::AlterConfigsRequest, 0 to 2;
            alter_replica_log_dirs::AlterReplicaLogDirsRequest, 1 to 2;
            describe_log_dirs::DescribeLogDirsRequest, 1 to 5;
            sasl_authenticate::SaslAuthenticateRequest, 0 to 2, no_throttle_time;
            create_partitions::CreatePartitionsRequest, 0 to 3;
            create_delegation_token::CreateDelegationTokenRequest, 1 to 3;
            renew_delegation_token::RenewDelegationTokenRequest, 1 to 2;
            expire_delegation_token::ExpireDelegationTokenRequest, 1 to 2;
            describe_delegation_token::DescribeDelegationTokenRequest, 1 to 3;
            delete_groups::DeleteGroupsRequest, 0 to 2;
            elect_leaders::ElectLeadersRequest, 0 to 2;
            incremental_alter_configs::IncrementalAlterConfigsRequest, 0 to 1;
            alter_partition_reassignments::AlterPartitionReassignmentsRequest, 0 to 1;
            list_partition_reassignments::ListPartitionReassignmentsRequest, 0 to 0;
            offset_delete::OffsetDeleteRequest, 0 to 0;
            describe_client_quotas::DescribeClientQuotasRequest, 0 to 1;
            alter_client_quotas::AlterClientQuotasRequest, 0 to 1;
            describe_user_scram_credentials::DescribeUserScramCredentialsRequest, 0 to 0;
            alter_user_scram_credentials::AlterUserScramCredentialsRequest, 0 to 0;
            describe_quorum::DescribeQuorumRequest, 0 to 2, no_throttle_time;
            update_features::UpdateFeaturesRequest, 0 to 2;
            describe_cluster::DescribeClusterRequest, 0 to 2;
            describe_producers::DescribeProducersRequest, 0 to 0;
            unregister_broker::UnregisterBrokerRequest, 0 to 0;
            describe_transactions::DescribeTransactionsRequest, 0 to 0;
            list_transactions::ListTransactionsRequest, 0 to 2;
            consumer_group_heartbeat::ConsumerGroupHeartbeatRequest, 0 to 1;
            consumer_group_describe::ConsumerGroupDescribeRequest, 0 to 1;
            list_config_resources::ListConfigResourcesRequest, 0 to 1;
            describe_topic_partitions::DescribeTopicPartitionsRequest, 0 to 0;
        }
    };
}

pub(crate) use served_requests;

macro_rules! versions {
    ($($file:ident::$request:ident, $min:literal to $max:literal $(, $no_throttle_time:ident)?;)*) => {
        /// All requests that are served, in order of their keys.
        pub(crate) const SERVED: &[Served] = &[$(Served {
            key: <message::$file::$request as Request>::KEY.0,
            min_version: $min,
            max_version: $max,
            flexible_from: <message::$file::$request as Message>::FLEXIBLE_FROM,
        },)*];
    };
}

served_requests!(versions);

/// The range that holds a version, where it is served.
pub(crate) fn served_version(key: i16, version: i16) -> Option<&'static Served> {
    SERVED.iter().find(|served| served.key == key && served.has(version))
}

/// Reads the header of a request and leaves `frame` at its body. Of what is not served no more is read than what all
/// headers have, so that it can be named.
pub(crate) fn read_header(frame: &mut Decoder) -> Result<RequestHeader, DecodeError> {
    decode_request_header(frame, |key, version| {
        served_version(key, version).is_some_and(|range| version >= range.flexible_from)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_is_served_once_in_order_without_gaps() {
        assert!(SERVED.is_sorted_by(|one, other| one.key < other.key));
        assert!(SERVED.iter().all(|served| served.min_version <= served.max_version));
    }
}

//! One file for each API key. A handler takes the request and returns the response; it never touches the connection.

pub(crate) mod add_offsets_to_txn;
pub(crate) mod add_partitions_to_txn;
pub(crate) mod alter_client_quotas;
pub(crate) mod alter_configs;
pub(crate) mod alter_partition_reassignments;
pub(crate) mod alter_replica_log_dirs;
pub(crate) mod alter_user_scram_credentials;
pub(crate) mod api_versions;
pub(crate) mod consumer_group_describe;
pub(crate) mod consumer_group_heartbeat;
pub(crate) mod create_acls;
pub(crate) mod create_delegation_token;
pub(crate) mod create_partitions;
pub(crate) mod create_topics;
pub(crate) mod delete_acls;
pub(crate) mod delete_groups;
pub(crate) mod delete_records;
pub(crate) mod delete_topics;
pub(crate) mod describe_acls;
pub(crate) mod describe_client_quotas;
pub(crate) mod describe_cluster;
pub(crate) mod describe_configs;
pub(crate) mod describe_delegation_token;
pub(crate) mod describe_groups;
pub(crate) mod describe_log_dirs;
pub(crate) mod describe_producers;
pub(crate) mod describe_quorum;
pub(crate) mod describe_topic_partitions;
pub(crate) mod describe_transactions;
pub(crate) mod describe_user_scram_credentials;
pub(crate) mod elect_leaders;
pub(crate) mod end_txn;
pub(crate) mod expire_delegation_token;
pub(crate) mod fetch;
pub(crate) mod find_coordinator;
pub(crate) mod heartbeat;
pub(crate) mod incremental_alter_configs;
pub(crate) mod init_producer_id;
pub(crate) mod join_group;
pub(crate) mod leave_group;
pub(crate) mod list_config_resources;
pub(crate) mod list_groups;
pub(crate) mod list_offsets;
pub(crate) mod list_partition_reassignments;
pub(crate) mod list_transactions;
pub(crate) mod metadata;
pub(crate) mod offset_commit;
pub(crate) mod offset_delete;
pub(crate) mod offset_fetch;
pub(crate) mod offset_for_leader_epoch;
pub(crate) mod produce;
pub(crate) mod renew_delegation_token;
pub(crate) mod sasl_authenticate;
pub(crate) mod sasl_handshake;
pub(crate) mod sync_group;
pub(crate) mod txn_offset_commit;
pub(crate) mod unregister_broker;
pub(crate) mod update_features;
pub(crate) mod write_txn_markers;

// The table of all of them, and what they give.
pub(crate) mod dispatch;
mod response;
mod table;
// What several of them share.
mod config_changes;
mod forward;
mod mutation_quota;
mod offsets_of;
mod topology;

use strait_broker_core::features::GROUP_VERSION;
use strait_broker_core::principal::ANONYMOUS;
use strait_wire::error_code::ErrorCode;

use crate::request::RequestContext;
use crate::settings::broker_keys;

pub(crate) use response::HandlerResponse;
pub(crate) use table::{SERVED, read_header, served_requests, served_version};

/// When a request with this timeout ends.
fn deadline_after(timeout_ms: i32) -> tokio::time::Instant {
    tokio::time::Instant::now() + std::time::Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0))
}

/// Why delegation tokens are refused: Kafka requires an authenticated client and `delegation.token.secret.key`, which has
/// no effect here.
fn no_tokens(context: &RequestContext) -> ErrorCode {
    match context.session.principal == ANONYMOUS {
        true => ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED,
        false => ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED,
    }
}

/// Whether the new consumer protocol is in force (KIP-848).
fn check_consumer_protocol(context: &RequestContext) -> Result<(), ErrorCode> {
    let protocols = context.node.settings.text(broker_keys::GROUP_COORDINATOR_REBALANCE_PROTOCOLS);
    let is_on = protocols.split(',').any(|protocol| protocol.trim() == "consumer");
    match context.node.controller.features().get().levels.level(&GROUP_VERSION) {
        level if level > 0 && is_on => Ok(()),
        _ => Err(ErrorCode::UNSUPPORTED_VERSION),
    }
}

//! Answers an administrative request that was held when the term ended.
//!
//! It cannot be forwarded, because the client has not logged in at the new cluster. If the connection merely closed, the client could not
//! know that nothing has changed. So it gets the error with which Kafka asks for another attempt at another broker.

use std::collections::BTreeSet;

use bytes::Bytes;
use strait_wire::api_key::ApiKey;
use strait_wire::codec::Request;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::{
    alter_partition_reassignments as reassignments, alter_user_scram_credentials as scram, *,
};

use crate::request::Incoming;

const NOT_COORDINATOR: i16 = ErrorCode::NOT_COORDINATOR.0;

/// One result for each part of a request.
fn each<P, R>(parts: impl IntoIterator<Item = P>, result: impl Fn(P) -> R) -> Vec<R> {
    parts.into_iter().map(result).collect()
}

fn reason() -> Option<String> {
    Some("The gateway has changed clusters, and this request has changed nothing. Send it again.".to_owned())
}

fn refuse<R: Request>(incoming: &Incoming, response: impl FnOnce(R) -> R::Response) -> Option<Vec<Bytes>> {
    incoming.answer::<R>(&response(incoming.body().ok()?)).ok()
}

/// `None` for the requests that hardly any library but Java's sends, such as those about quotas and delegation tokens.
pub(crate) fn answer(incoming: &Incoming) -> Option<Vec<Bytes>> {
    let error_code = ErrorCode::NOT_CONTROLLER.0;
    match incoming.key() {
        ApiKey::CREATE_TOPICS => refuse(incoming, |request: create_topics::CreateTopicsRequest| {
            let topics = each(request.topics, |topic| create_topics::CreatableTopicResult {
                name: topic.name,
                error_code,
                error_message: reason(),
                ..Default::default()
            });
            create_topics::CreateTopicsResponse { topics, throttle_time_ms: 0 }
        }),
        ApiKey::DELETE_TOPICS => refuse(incoming, |request: delete_topics::DeleteTopicsRequest| {
            let named = request.topic_names.into_iter().map(|name| (Some(name), Default::default()));
            let topics = request.topics.into_iter().map(|topic| (topic.name, topic.topic_id)).chain(named);
            let responses = each(topics, |(name, topic_id)| delete_topics::DeletableTopicResult {
                name,
                topic_id,
                error_code,
                error_message: reason(),
            });
            delete_topics::DeleteTopicsResponse { responses, throttle_time_ms: 0 }
        }),
        ApiKey::CREATE_PARTITIONS => {
            refuse(incoming, |request: create_partitions::CreatePartitionsRequest| {
                let results = each(request.topics, |topic| create_partitions::CreatePartitionsTopicResult {
                    name: topic.name,
                    error_code,
                    error_message: reason(),
                });
                create_partitions::CreatePartitionsResponse { results, throttle_time_ms: 0 }
            })
        }
        ApiKey::DELETE_RECORDS => refuse(incoming, |request: delete_records::DeleteRecordsRequest| {
            let topics = each(request.topics, |topic| delete_records::DeleteRecordsTopicResult {
                name: topic.name,
                partitions: each(topic.partitions, |partition| {
                    delete_records::DeleteRecordsPartitionResult {
                        partition_index: partition.partition_index,
                        low_watermark: -1,
                        error_code: ErrorCode::NOT_LEADER_OR_FOLLOWER.0,
                    }
                }),
            });
            delete_records::DeleteRecordsResponse { topics, throttle_time_ms: 0 }
        }),
        ApiKey::DELETE_GROUPS => refuse(incoming, |request: delete_groups::DeleteGroupsRequest| {
            let results = each(request.groups_names, |group_id| delete_groups::DeletableGroupResult {
                group_id,
                error_code: NOT_COORDINATOR,
            });
            delete_groups::DeleteGroupsResponse { results, throttle_time_ms: 0 }
        }),
        ApiKey::OFFSET_DELETE => refuse(incoming, |_: offset_delete::OffsetDeleteRequest| {
            offset_delete::OffsetDeleteResponse { error_code: NOT_COORDINATOR, ..Default::default() }
        }),
        ApiKey::CREATE_ACLS => refuse(incoming, |request: create_acls::CreateAclsRequest| {
            let results = each(request.creations, |_| create_acls::AclCreationResult {
                error_code,
                error_message: reason(),
            });
            create_acls::CreateAclsResponse { results, throttle_time_ms: 0 }
        }),
        ApiKey::DELETE_ACLS => refuse(incoming, |request: delete_acls::DeleteAclsRequest| {
            let filter_results = each(request.filters, |_| delete_acls::DeleteAclsFilterResult {
                error_code,
                error_message: reason(),
                matching_acls: Vec::new(),
            });
            delete_acls::DeleteAclsResponse { filter_results, throttle_time_ms: 0 }
        }),
        ApiKey::ALTER_CONFIGS => refuse(incoming, |request: alter_configs::AlterConfigsRequest| {
            let responses = each(request.resources, |one| alter_configs::AlterConfigsResourceResponse {
                error_code,
                error_message: reason(),
                resource_type: one.resource_type,
                resource_name: one.resource_name,
            });
            alter_configs::AlterConfigsResponse { responses, throttle_time_ms: 0 }
        }),
        ApiKey::INCREMENTAL_ALTER_CONFIGS => {
            refuse(incoming, |request: incremental_alter_configs::IncrementalAlterConfigsRequest| {
                let responses =
                    each(request.resources, |one| incremental_alter_configs::AlterConfigsResourceResponse {
                        error_code,
                        error_message: reason(),
                        resource_type: one.resource_type,
                        resource_name: one.resource_name,
                    });
                incremental_alter_configs::IncrementalAlterConfigsResponse { responses, throttle_time_ms: 0 }
            })
        }
        ApiKey::ALTER_USER_SCRAM_CREDENTIALS => {
            refuse(incoming, |request: scram::AlterUserScramCredentialsRequest| {
                let users = request
                    .deletions
                    .into_iter()
                    .map(|one| one.name)
                    .chain(request.upsertions.into_iter().map(|one| one.name));
                let results = each(BTreeSet::from_iter(users), |user| {
                    scram::AlterUserScramCredentialsResult { user, error_code, error_message: reason() }
                });
                scram::AlterUserScramCredentialsResponse { results, throttle_time_ms: 0 }
            })
        }
        ApiKey::ELECT_LEADERS => refuse(incoming, |_: elect_leaders::ElectLeadersRequest| {
            elect_leaders::ElectLeadersResponse { error_code, ..Default::default() }
        }),
        ApiKey::ALTER_PARTITION_REASSIGNMENTS => {
            refuse(incoming, |_: reassignments::AlterPartitionReassignmentsRequest| {
                reassignments::AlterPartitionReassignmentsResponse {
                    error_code,
                    error_message: reason(),
                    ..Default::default()
                }
            })
        }
        _ => None,
    }
}

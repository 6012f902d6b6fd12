//! Administration of a cluster.

// Topics, their records, and configurations of topics and brokers.
mod configs;
mod topics;
// Clients that are sent to another cluster.
mod clients_moved;
// Feature levels of the cluster.
mod features;
// Offsets of partitions.
mod offsets;
// Access control, quotas, users.
mod acls;
mod quotas;
mod scram_users;
// Producer ids and producers of a partition.
mod producers;
// Consumer groups and their offsets.
mod groups;

use std::collections::BTreeMap;

use strait_wire::error_code::ErrorCode;

use crate::error::BrokerError;

pub use acls::{Acl, AclResults};
pub use clients_moved::ClientsMoved;
pub use configs::{TopicConfig, TopicConfigChange, TopicConfigs};
pub use groups::{
    CommittedOffset, CommittedOffsets, GroupCommitter, GroupDescription, GroupListing, GroupMember,
    GroupResults,
};
pub use offsets::{EpochEnd, IsolationLevel, ListOffsetsAt, OffsetAt, PartitionOffsets};
pub use producers::{ActiveProducer, ProducerIdentity};
pub use quotas::{ClientQuota, ClientQuotaChange, QuotaEntity, QuotaResults};
pub use scram_users::{ScramUser, ScramUserResults};
pub use topics::{NewPartitions, NewTopic, TopicResults};

/// The result of each change, in the order of the request. A response may have another order, and gaps.
fn results_in_order<'a, K: Ord + 'a>(
    changes: impl Iterator<Item = &'a K>,
    response: impl Iterator<Item = (K, Result<(), BrokerError>)>,
) -> Vec<Result<(), BrokerError>> {
    let response: BTreeMap<K, Result<(), BrokerError>> = response.collect();
    let missing = || {
        let message = Some("the broker's response has no result for this change".to_owned());
        Err(BrokerError { code: ErrorCode::UNKNOWN_SERVER_ERROR, message })
    };
    changes.map(|change| response.get(change).cloned().unwrap_or_else(missing)).collect()
}

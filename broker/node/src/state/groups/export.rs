//! Members of consumer groups that a single node stored are written again as Kafka's coordinators read them.

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;

use strait_broker_core::internal_record::GroupRecord;
use strait_wire::batch::Stamp;

use crate::state::internal_log::{self, Acks, InternalReadError};
use crate::state::leadership::Leadership;
use crate::state::partition::Partition;

/// For one partition of `__consumer_offsets`. It can be done again.
pub(crate) fn export_members(partition: &Arc<Partition>) -> Result<(), Box<dyn Error + Send + Sync>> {
    let (leadership, mut members) = (Leadership::of(partition, None), BTreeMap::new());
    internal_log::each_batch(&leadership, |batch| {
        // Transactions have only offsets.
        if batch.header().attributes.is_transactional() {
            return Ok(());
        }
        for record in internal_log::open(batch)? {
            let Some(key) = record.key else { continue };
            let decoded = GroupRecord::decode(&key, record.value.as_ref())
                .map_err(|source| InternalReadError::Record { offset: record.offset, source })?;
            let Some(GroupRecord::Consumer(member)) = decoded else { continue };
            match member.exported() {
                Some(member) => members.insert(key.to_vec(), GroupRecord::Consumer(member)),
                None => members.remove(key.as_ref()),
            };
        }
        Ok(())
    })?;
    for member in members.values() {
        internal_log::write(
            &leadership,
            std::iter::once(member.encode_for_cluster()),
            Stamp::NONE,
            Acks::One,
        )?;
    }
    Ok(())
}

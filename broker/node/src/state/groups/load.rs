//! Reads all groups of a partition from its log.

use strait_broker_core::group::{GroupSettings, Groups};
use strait_broker_core::internal_record::GroupRecord;
use strait_wire::batch::{ClosedBatch, ControlKind, marker_in};

use crate::state::internal_log::{self, InternalReadError};
use crate::state::leadership::Leadership;

pub(super) fn groups(leadership: &Leadership, settings: GroupSettings) -> Result<Groups, InternalReadError> {
    let mut groups = Groups::new(settings);
    internal_log::each_batch(leadership, |batch| replay(batch, leadership, &mut groups))?;
    Ok(groups)
}

fn replay(
    batch: &ClosedBatch,
    leadership: &Leadership,
    groups: &mut Groups,
) -> Result<(), InternalReadError> {
    let header = batch.header();
    if header.attributes.is_control() {
        match marker_in(batch)?.map(|marker| marker.kind) {
            Some(ControlKind::Commit) => groups.end_transaction(header.producer_id, true),
            Some(ControlKind::Abort) => groups.end_transaction(header.producer_id, false),
            Some(ControlKind::Other(_)) | None => {}
        }
        return Ok(());
    }
    let producer_id = header.attributes.is_transactional().then_some(header.producer_id);
    let decode =
        if leadership.is_replicated() { GroupRecord::decode_for_cluster } else { GroupRecord::decode };
    for record in internal_log::open(batch)? {
        let Some(key) = &record.key else { continue };
        let decoded = decode(key, record.value.as_ref());
        let decoded =
            decoded.map_err(|source| InternalReadError::Record { offset: record.offset, source })?;
        // Records of kinds that are not known here stay in the log untouched.
        if let Some(decoded) = decoded {
            groups.replay(decoded, producer_id);
        }
    }
    Ok(())
}

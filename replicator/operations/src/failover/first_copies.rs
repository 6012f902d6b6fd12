//! The topics whose first copy has not caught up yet. Their lag pages nobody. A position does not tell that, so the list is stored for the
//! time after a pause or a restart.

use std::collections::BTreeSet;

use strait_replicator_flow::status::{FlowStatus, PartitionStatus};

use super::FailoverContext;
use crate::control::{Control, ControlError, Document};

const FIRST_COPIES: &Document<BTreeSet<String>> = &Document::new("first-copies");

/// Those among the partitions that this daemon copies.
pub fn first_copies(control: &Control, status: &FlowStatus) -> BTreeSet<String> {
    let stored = control.intact_document(&status.id, FIRST_COPIES).unwrap_or_default();
    let is_first = |partitions: &&[PartitionStatus]| {
        (stored.contains(&partitions[0].topic) || partitions.iter().all(|one| one.has_begun_empty))
            && partitions.iter().any(|one| one.has_come_near == Some(false))
    };
    let topics = status.partitions.chunk_by(|one, next| one.topic == next.topic);
    topics.filter(is_first).map(|partitions| partitions[0].topic.clone()).collect()
}

pub(super) async fn store(context: &FailoverContext, id: &str) -> Result<(), ControlError> {
    // A flow that is starting shows only its stored positions.
    let is_copying = |status: &FlowStatus| status.partitions.iter().any(|one| one.has_come_near.is_some());
    let Some(status) = context.status.flow(id).filter(is_copying) else { return Ok(()) };
    let (control, topics) = (&context.control, first_copies(&context.control, &status));
    if control.intact_document(id, FIRST_COPIES).unwrap_or_default() == topics {
        return Ok(());
    }
    control.write_document(id, FIRST_COPIES, &topics).await
}

//! Records of the source that came from the target, where topics keep their names: groups must not be moved beyond those that they have not
//! read.

use strait_replicator_core::group::ByPartition;

use super::{GroupTask, SyncError};
use crate::configuration::Rename;
use crate::flow::offsets::translator::InTurn;
use crate::flow::stored_copy::StoredCopy;

impl GroupTask {
    /// For offsets of the source where at the target the next record is that the reverse flow copied. A source that is gone is not asked: what was
    /// read of it last counts.
    pub(super) async fn copied_from_target(
        &self,
        offsets: &ByPartition<Vec<i64>>,
        asks_source: bool,
    ) -> Result<InTurn, SyncError> {
        let flow = &self.context.flow;
        if flow.rename != Rename::Identity {
            return Ok(InTurn::new());
        }
        let mut reverse = self.reverse.lock().await;
        if reverse.is_none() && asks_source {
            let (source, target) = (&self.context.target, &self.context.source);
            *reverse = StoredCopy::find(&flow.reversed(), source, target).await?;
        }
        match &*reverse {
            Some(reverse) => Ok(reverse.copied_from(offsets, asks_source).await?),
            None => Ok(InTurn::new()),
        }
    }
}

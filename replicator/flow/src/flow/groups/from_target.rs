//! Records of the source that the reverse flow brought from the target. A group must not be moved beyond those that it has not read.

use strait_replicator_core::group::ByPartition;

use super::{GroupTask, SyncError};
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
        let mut reverse = self.reverse.lock().await;
        if reverse.is_none() && asks_source {
            let (source, target) = (&self.context.target, &self.context.source);
            *reverse = StoredCopy::find(&flow.reversed(), source, target).await?;
        }
        let Some(reverse) = &*reverse else { return Ok(InTurn::new()) };
        // The reverse flow knows each topic by its name at our target.
        let remote = |topic: &str| self.policy.remote_topic(flow.name_of_source(), topic);
        let asked = offsets.iter().map(|(topic, partitions)| (remote(topic), partitions.clone())).collect();
        let mut answers = reverse.copied_from(&asked, asks_source).await?;
        Ok(offsets
            .keys()
            .filter_map(|topic| Some((topic.clone(), answers.remove(&remote(topic))?)))
            .collect())
    }
}

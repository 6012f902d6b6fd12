//! Answers to questions about groups, between two passes.

use super::questions::{CommittedAt, GroupOffsets, GroupQuestion, Groups, Side};
use super::sync_round::{AtTarget, SyncRound};
use super::{GroupTask, SyncError};
use crate::status::GroupStatus;

impl GroupTask {
    pub(super) async fn answer(&mut self, question: GroupQuestion) {
        // The caller may have stopped waiting.
        match question {
            GroupQuestion::Sync { groups, dry_run, answer } => {
                let found = self.sync_now(&groups, dry_run).await;
                let _ = answer.send(found.map_err(|error| error.to_string()));
            }
            GroupQuestion::CommitKnown { answer } => {
                let found = self.commit_known().await;
                let _ = answer.send(found.map_err(|error| error.to_string()));
            }
            GroupQuestion::Committed { side, groups, answer } => {
                let found = self.committed_at(side, &groups).await;
                let _ = answer.send(found.map_err(|error| error.to_string()));
            }
        }
    }

    async fn sync_now(&mut self, asked: &Groups, dry_run: bool) -> Result<Vec<GroupStatus>, SyncError> {
        if !dry_run {
            self.await_lease().await?;
        }
        let at_target = if dry_run { AtTarget::Look } else { AtTarget::Commit };
        let SyncRound { found, target_error, .. } = self.pass_over(asked, at_target).await?;
        match target_error {
            Some(error) => Err(error),
            None => Ok(found.statuses().collect()),
        }
    }

    async fn commit_known(&self) -> Result<Vec<GroupStatus>, SyncError> {
        if !self.owns_flow() {
            return Err(SyncError::NotOwner);
        }
        Ok(self.pass_over_known().await?.statuses().collect())
    }

    async fn committed_at(&self, side: Side, asked: &Groups) -> Result<Vec<GroupOffsets>, SyncError> {
        let followed = self.list(side, asked).await?.synced;
        let ids: Vec<String> = followed.into_iter().map(|group| group.group_id).collect();
        let (cluster, failed) = self.at(side);
        let mut found = Vec::new();
        for (group, committed) in cluster.committed_offsets(&ids).await.map_err(failed)? {
            let committed = committed.map_err(SyncError::Group)?;
            let offsets = committed.into_iter().flat_map(|(topic, partitions)| {
                partitions.into_iter().map(move |(partition, at)| CommittedAt {
                    topic: topic.clone(),
                    partition,
                    offset: at.offset,
                })
            });
            found.push(GroupOffsets { group, offsets: offsets.collect() });
        }
        Ok(found)
    }
}

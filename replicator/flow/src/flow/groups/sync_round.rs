//! One pass over groups: some at a time are read at the source, translated, looked at and committed at the target.

use std::collections::BTreeMap;

use futures_util::future::try_join;
use futures_util::{StreamExt, TryStreamExt, stream};
use strait_client::{GroupCommitter, GroupListing};
use tracing::debug;

use super::source_offsets::{ListedGroups, SourceGroup};
use super::{GroupTask, Groups, Side, SyncError};
use crate::clock::unix_ms;
use crate::status::{GroupSnapshot, Outcomes, TranslatedGroup};

/// Groups of one step.
const GROUPS_AT_ONCE: usize = 250;
/// While one step waits for a cluster, the others continue.
const STEPS_AT_ONCE: usize = 3;
/// If the lease has lapsed after a look at the target, its groups are looked at again once it is renewed.
const LOOKS_PER_COMMIT: usize = 3;

/// What is done at the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AtTarget {
    Nothing,
    /// It is looked at.
    Look,
    /// It is looked at, and what may be committed is.
    Commit,
}

/// What a pass found and did.
#[derive(Default)]
pub(super) struct SyncRound {
    pub(super) found: GroupSnapshot,
    /// Why the target could not be asked: that does not hide what was found at the source.
    pub(super) target_error: Option<SyncError>,
    /// Groups that there was something to commit for.
    committed: usize,
}

/// What steps of a pass share.
struct Shared {
    at_target: AtTarget,
    listed: BTreeMap<String, GroupListing>,
    committer: GroupCommitter,
}

impl GroupTask {
    pub(super) async fn pass_over(
        &self,
        asked: &Groups,
        at_target: AtTarget,
    ) -> Result<SyncRound, SyncError> {
        self.has_sought_reverse.set(false);
        self.known_topics.take();
        let (ListedGroups { synced, not_synced }, listed) =
            try_join(self.list(Side::Source, asked), self.listed(at_target)).await?;
        let shared = Shared { at_target, listed, committer: self.context.target.group_committer() };
        let steps = stream::iter(synced.chunks(GROUPS_AT_ONCE)).map(|groups| self.step(groups, &shared));
        let steps: Vec<SyncRound> = steps.buffered(STEPS_AT_ONCE).try_collect().await?;
        let mut passed = steps.into_iter().reduce(SyncRound::and).unwrap_or_default();
        passed.found.untranslated.extend(self.left_behind(not_synced).await?);
        passed.found.at_ms = unix_ms();
        if passed.committed > 0 {
            debug!(flow = %self.context.flow.id(), groups = passed.committed, "committed the offsets of consumer groups at the target");
        }
        Ok(passed)
    }

    /// Commits what is known of groups, without the source.
    pub(super) async fn pass_over_known(&self) -> Result<GroupSnapshot, SyncError> {
        let known = self.found.borrow().clone();
        let listed = self.listed(AtTarget::Commit).await?;
        let shared =
            Shared { at_target: AtTarget::Commit, listed, committer: self.context.target.group_committer() };
        let groups = self.translate(known.groups.iter().map(SourceGroup::known).collect(), false).await?;
        let (outcomes, _) = self.at_target(&groups, &shared).await?;
        Ok(GroupSnapshot { groups, outcomes, untranslated: known.untranslated.clone(), at_ms: known.at_ms })
    }

    async fn listed(&self, at_target: AtTarget) -> Result<BTreeMap<String, GroupListing>, SyncError> {
        if at_target == AtTarget::Nothing {
            return Ok(BTreeMap::new());
        }
        let listed = self.context.target.list_groups().await.map_err(SyncError::Target)?;
        Ok(listed.into_iter().map(|group| (group.group_id.clone(), group)).collect())
    }

    async fn step(&self, followed: &[GroupListing], shared: &Shared) -> Result<SyncRound, SyncError> {
        let (groups, untranslated) = self.committed_at_source(followed).await?;
        let groups = self.translate(groups, true).await?;
        let mut found = GroupSnapshot { groups, untranslated, ..GroupSnapshot::default() };
        let (target_error, committed) = match self.at_target(&found.groups, shared).await {
            Ok((outcomes, committed)) => {
                found.outcomes = outcomes;
                (None, committed)
            }
            Err(error) => (Some(error), 0),
        };
        Ok(SyncRound { found, target_error, committed })
    }

    async fn at_target(
        &self,
        groups: &[TranslatedGroup],
        shared: &Shared,
    ) -> Result<(Outcomes, usize), SyncError> {
        if shared.at_target == AtTarget::Nothing {
            return Ok((Outcomes::new(), 0));
        }
        for _ in 0..LOOKS_PER_COMMIT {
            let mut outcomes = self.outcomes(groups, &shared.listed).await?;
            if shared.at_target == AtTarget::Look
                || outcomes.values().all(|one| one.commits().next().is_none())
            {
                return Ok((outcomes, 0));
            }
            // Committed at once: who comes, commits and leaves at the target meanwhile must not be set back.
            if self.owns_flow() {
                let committed = self.commit(&shared.committer, groups, &mut outcomes).await?;
                return Ok((outcomes, committed));
            }
            self.await_lease().await?;
        }
        Err(SyncError::NotOwner)
    }
}

impl SyncRound {
    fn and(self, next: Self) -> Self {
        Self {
            found: self.found.and(next.found),
            target_error: self.target_error.or(next.target_error),
            committed: self.committed + next.committed,
        }
    }
}

//! New partitions whose remote partitions are not empty: copied by MirrorMaker 2, or by this flow before its positions were
//! lost, or filled by others. They continue where the target proves that a copy ends. Where it has records of the source and
//! that place is not clear they are not begun, since those would come twice.

use std::collections::BTreeMap;

use futures_util::StreamExt;
use futures_util::stream;
use strait_client::{IsolationLevel, ListOffsetsAt};
use strait_replicator_core::copy::PartitionState;
use strait_replicator_core::mirror_maker::Alignment;
use tracing::{error, info, warn};

use super::positions::Fresh;
use super::{PlanError, Planner};
use crate::configuration::{Delivery, Timestamps};
use crate::flow::assignment::PartitionName;
use crate::flow::copy_end;
use crate::flow::copy_end::{CopyEnd, RemoteLog, Resumed, Search};
use crate::flow::mm2::take_over::TakeOverError;
use crate::flow::provenance::WritersBeside;
use crate::partition_reader::{PartitionError, PartitionReader};

/// Records that are looked through for the end of a copy of which nothing is known.
const MOST_RECORDS: u64 = 200_000;
/// Partitions that are looked at concurrently.
const AT_ONCE: usize = 8;

/// A partition that is not begun.
#[derive(Clone, Debug)]
pub(super) struct Held {
    /// What a person sees.
    pub(super) state: PartitionState,
    /// First and last offset of the remote partition at that time.
    remote: (i64, i64),
}

impl Held {
    /// Whether the reason may be gone: a transaction ends, and records are deleted, by a person or with their topic.
    fn is_due(&self, (begin, end): (i64, i64)) -> bool {
        !self.state.is_stopped() || begin == end || end < self.remote.1
    }
}

impl Planner {
    /// Where new partitions continue whose remote partitions hold records. Those that can't be begun are taken out of `fresh`.
    pub(super) async fn find_earlier_copies(
        &mut self,
        fresh: &mut BTreeMap<PartitionName, Fresh>,
    ) -> Result<BTreeMap<PartitionName, Resumed>, PlanError> {
        let new: Vec<PartitionName> =
            fresh.keys().filter(|name| !self.was_begun(name, fresh)).cloned().collect();
        let mut found = BTreeMap::new();
        if new.is_empty() {
            return Ok(found);
        }
        let remote_logs = self.remote_logs(&new).await?;
        let (mut filled, mut disproved) = (Vec::new(), 0);
        for name in new {
            let Some(log) = remote_logs.get(&self.remote(&name)).copied() else {
                // What the target did not report is asked again with the next plan.
                fresh.remove(&name);
                continue;
            };
            if self.held.get(&name).is_some_and(|held| !held.is_due(log)) {
                fresh.remove(&name);
            } else if log.1 > 0 {
                filled.push((name, log));
            } else {
                self.held.remove(&name);
                disproved +=
                    usize::from(self.context.take_over.as_ref().is_some_and(|copier| copier.knows(&name)));
            }
        }
        if disproved > 0 {
            warn!(
                flow = %self.context.flow.id(), partitions = disproved,
                "remote partitions are empty: what MirrorMaker 2 stored of them does not count, they are copied from their beginning"
            );
        }
        if filled.is_empty() {
            return Ok(found);
        }
        let beside = self.context.provenance.lock().await.writers_beside().await?;
        let looks = filled.into_iter().map(|(name, log)| {
            let (planner, beside) = (&*self, &beside);
            async move {
                let end = planner.copy_end(&name, beside).await;
                (name, log, end)
            }
        });
        let ends: Vec<_> = stream::iter(looks).buffer_unordered(AT_ONCE).collect().await;
        for (name, log, end) in ends {
            match self.begins_at(&name, end) {
                Ok(resumed) => {
                    self.held.remove(&name);
                    found.extend(resumed.map(|resumed| (name, resumed)));
                }
                Err(state) => {
                    fresh.remove(&name);
                    self.hold(name, log, state);
                }
            }
        }
        Ok(found)
    }

    /// Where a partition continues; nothing where it begins as configured, and an error where it does not begin.
    fn begins_at(
        &self,
        name: &PartitionName,
        end: Result<CopyEnd, TakeOverError>,
    ) -> Result<Option<Resumed>, PartitionState> {
        let (flow, topic, partition) = (self.context.flow.id(), &name.topic, name.partition);
        match end {
            Ok(CopyEnd::Found(resumed)) => {
                let Resumed { source_offset, target_offset, said } = &resumed;
                info!(
                    flow,
                    topic, partition, source_offset, target_offset, said, "resumes where the copy ends"
                );
                Ok(Some(resumed))
            }
            Ok(CopyEnd::Nothing { said }) => {
                warn!(
                    flow,
                    topic, partition, said, "the remote partition is not empty, and the copy starts over"
                );
                Ok(None)
            }
            Ok(CopyEnd::Unclear { said }) => {
                let detail = format!("its position is lost, and it is not copied: {said}");
                Err(PartitionState::Diverged { detail })
            }
            Ok(CopyEnd::Hidden { from }) => Err(PartitionState::BehindTransaction { first_offset: from }),
            Err(error) if error.is_unauthorized() && self.context.flow.delivery == Delivery::AtLeastOnce => {
                warn!(flow, topic, partition, %error, "the remote partition can't be read: its records may be duplicated");
                Ok(None)
            }
            Err(error) => Err(PartitionState::Unreachable { detail: error.to_string() }),
        }
    }

    /// Does not begin a partition, and says why as often as the reason is another one.
    fn hold(&mut self, name: PartitionName, remote: (i64, i64), state: PartitionState) {
        if self.held.get(&name).is_none_or(|held| held.state != state) {
            let (flow, state_topic) = (self.context.flow.id(), self.context.state.name());
            let (topic, partition, detail) = (&name.topic, name.partition, state.to_string());
            match state.is_stopped() {
                true => error!(flow, topic, partition, state_topic, "{detail}"),
                false => warn!(flow, topic, partition, "{detail}"),
            }
        }
        self.held.insert(name, Held { state, remote });
    }

    async fn copy_end(&self, name: &PartitionName, beside: &WritersBeside) -> Result<CopyEnd, TakeOverError> {
        let (remote_topic, _) = self.remote(name);
        match &self.context.take_over {
            Some(take_over) => take_over.copy_end(name, &remote_topic).await,
            None => Ok(self.lost_copy_end(name, remote_topic, beside).await?),
        }
    }

    /// Where a copy of this flow ends of which no position is left.
    async fn lost_copy_end(
        &self,
        name: &PartitionName,
        remote_topic: String,
        beside: &WritersBeside,
    ) -> Result<CopyEnd, PartitionError> {
        // Others write to a topic that keeps its name, so that its end says little.
        let is_own = remote_topic != name.topic;
        let source = PartitionReader::new(self.context.source.clone(), name.topic.clone(), name.partition);
        let target = PartitionReader::new(self.context.target.clone(), remote_topic, name.partition);
        let source = source.without(beside.at_source.clone());
        let target = target.committed().without(beside.at_target.clone());
        let remote = RemoteLog::read(&target).await?;
        if remote.is_open {
            return Ok(CopyEnd::Hidden { from: remote.end });
        }
        let nothing = |said: &str| Ok(CopyEnd::Nothing { said: said.to_owned() });
        if !remote.has_records() {
            return nothing("it holds no committed record");
        }
        let search = Search { known: None, most_records: MOST_RECORDS };
        if is_own && let Alignment::At(source_offset) = copy_end::align(&source, &remote, search).await? {
            let said = "no position is stored, but the target ends with records of the source".to_owned();
            return Ok(CopyEnd::Found(Resumed { source_offset, target_offset: remote.end, said }));
        }
        let remote = match self.context.flow.timestamps_of(&name.topic) {
            Timestamps::Source => remote,
            Timestamps::Producer => remote.with_other_times(),
        };
        if self.context.has_lost_positions
            || copy_end::has_copies(&source, &target, &remote, MOST_RECORDS).await?
        {
            let said = format!("the target has records of it up to offset {}", remote.end);
            return Ok(CopyEnd::Unclear { said });
        }
        nothing("none of its records is of the source")
    }

    fn remote(&self, name: &PartitionName) -> (String, i32) {
        let policy = &self.context.selection.policy;
        (policy.remote_topic(self.context.flow.name_of_source(), &name.topic), name.partition)
    }

    /// First and last offsets of remote partitions.
    async fn remote_logs(
        &self,
        names: &[PartitionName],
    ) -> Result<BTreeMap<(String, i32), (i64, i64)>, PlanError> {
        let places: Vec<(String, i32)> = names.iter().map(|name| self.remote(name)).collect();
        let (target, isolation) = (&self.context.target, IsolationLevel::ReadUncommitted);
        let (begins, ends) = tokio::join!(
            target.list_offsets(&places, ListOffsetsAt::Earliest, isolation),
            target.list_offsets(&places, ListOffsetsAt::Latest, isolation),
        );
        let ends = ends.map_err(PlanError::Target)?.into_iter();
        let ends: BTreeMap<(String, i32), i64> =
            ends.filter_map(|(place, end)| Some((place, end.ok()?.offset))).collect();
        let logs = begins.map_err(PlanError::Target)?.into_iter().filter_map(|(place, begin)| {
            let end = *ends.get(&place)?;
            Some((place, (begin.ok()?.offset, end)))
        });
        Ok(logs.collect())
    }
}

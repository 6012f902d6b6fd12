//! Positions that are reset and records that are skipped: requests to whoever copies the partitions.

use strait_client::Cluster;
use strait_failover::Offsets;
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::configuration::Start;
use strait_replicator_flow::flow::RequestKind;
use tracing::info;

use super::source::{ResetTo, existing_partitions, offsets};
use super::{Author, How, wrong};
use crate::control::desired::{Asked, request_name};
use crate::control::{Control, ControlError, PartitionChange};

/// What is to be done to partitions.
#[derive(Clone, Copy, Debug)]
pub enum PartitionEdit {
    ResetTo(ResetTo),
    /// Without a range the record at which the partition stands.
    Skip(Option<(i64, i64)>),
}

impl Control {
    /// Removes the resets that a flow has not carried out yet, and that lead below these offsets. Returns where they would have led.
    pub(crate) async fn withdraw_resets(&self, id: &str, below: &Offsets) -> Result<Offsets, ControlError> {
        let Some(desired) = self.flow(id) else { return Ok(Offsets::new()) };
        let resets = Offsets::from_iter(desired.requests.into_iter().filter_map(|(name, request)| {
            let RequestKind::Reset { offset, .. } = request.kind else { return None };
            Some(((name.topic, name.partition), offset)).filter(|(place, _)| below.get(place) > Some(&offset))
        }));
        if !resets.is_empty() {
            let names = resets.keys().map(|(topic, partition)| request_name(topic, *partition));
            self.write_parts((&desired.flow.target, id), Vec::new(), names.collect()).await?;
        }
        Ok(resets)
    }

    /// Asks whoever copies partitions for something, and gives what it does to them.
    pub async fn edit_partitions(
        &self,
        id: &str,
        (topic, partitions): (&str, Option<&[i32]>),
        edit: PartitionEdit,
        how: &How,
    ) -> Result<Vec<PartitionChange>, ControlError> {
        let flow = self.flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?.flow;
        let status = self.status().flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?;
        let source = self.source(&self.configuration(), id, &flow.source).await?;
        let numbers = existing_partitions(&source, topic, partitions).await?;
        let position = |partition: i32| {
            let mut known = status.partitions.iter();
            known.find(|known| known.topic == topic && known.partition == partition)?.position
        };
        let ranges: Vec<(i32, Asked)> = match edit {
            PartitionEdit::ResetTo(to) => {
                let offsets = offsets(&source, &flow, (topic, &numbers), to).await?;
                let resets = offsets.into_iter().map(|(partition, offset)| {
                    // A position beyond the end belongs to records that the source has lost, and does have to move back.
                    let is_latest =
                        matches!(to, ResetTo::Start(Start::Latest)) && position(partition) <= Some(offset);
                    (partition, Asked::Reset { offset, is_latest, is_restored: false })
                });
                resets.collect()
            }
            PartitionEdit::Skip(None) => {
                let is_refused = |partition: &i32| {
                    let mut known = status.partitions.iter();
                    let known = known.find(|known| known.topic == topic && known.partition == *partition);
                    known.is_some_and(|known| known.state == StateName::Refused)
                };
                if let Some(other) = numbers.iter().find(|partition| !is_refused(partition)) {
                    let allowed = format!(
                        "an explicit offset, because partition {other} is not stopped at a refused record"
                    );
                    return Err(wrong("first_offset", "", &allowed));
                }
                numbers.into_iter().map(|partition| (partition, Asked::SkipRefused)).collect()
            }
            PartitionEdit::Skip(Some((first_offset, last_offset))) => {
                let place = (topic, numbers.as_slice());
                let ends = offsets(&source, &flow, place, ResetTo::Start(Start::Latest)).await?;
                if let Some((_, end)) = ends.iter().find(|(_, end)| last_offset >= *end) {
                    return Err(wrong(
                        "last_offset",
                        &last_offset.to_string(),
                        &format!("less than {end}, the partition's end offset"),
                    ));
                }
                numbers
                    .into_iter()
                    .map(|partition| (partition, Asked::Skip { first_offset, last_offset }))
                    .collect()
            }
        };
        let changes = ranges
            .iter()
            .map(|(partition, asked)| change_of((topic, *partition), position(*partition), *asked));
        let changes: Vec<PartitionChange> = changes.collect();
        // A reset is the remedy for a partition that has stopped. A flow that has only just been held shows no position.
        let has_stopped = status.partitions.iter().any(|one| one.topic == topic && one.state.has_stopped());
        let may_repeat = changes.iter().zip(&ranges).any(|(change, (_, asked))| {
            change.copied_again > 0
                || change.from_offset.is_none() && matches!(asked, Asked::Reset { is_latest: false, .. })
        });
        if may_repeat && !has_stopped {
            self.check_repeatable(&source, &flow, topic).await?;
        }
        if how.dry_run {
            return Ok(changes);
        }
        let written = ranges
            .iter()
            .map(|(partition, asked)| (request_name(topic, *partition), how.author.setting(asked)));
        let kept = self.kept(&flow.target).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?;
        let written = kept.lock().await.write(id, written.collect(), Vec::new()).await;
        let failed = |source| ControlError::Target { alias: flow.target.clone(), source };
        self.take_in(&flow.target, written.map_err(failed)?);
        for PartitionChange { partition, from_offset, to_offset, .. } in &changes {
            let key = format!("position of {topic}:{partition}");
            how.audit.add(Some(id), &key, &(*from_offset).into(), &(*to_offset).into());
        }
        let Author { name, reason } = &how.author;
        info!(
            flow = id,
            topic,
            partitions = ranges.len(),
            ?edit,
            by = name,
            reason,
            "the replication positions of partitions were changed on request"
        );
        Ok(changes)
    }

    /// A flow leaves out the records that came from its target. If it repeats the others, they replace newer values in a compacted topic.
    async fn check_repeatable(&self, source: &Cluster, flow: &Flow, topic: &str) -> Result<(), ControlError> {
        let (id, opposite) = (flow.id(), flow.reversed().id());
        if self.flow(&opposite).is_none() || self.wanted(&id).generation == 0 {
            return Ok(());
        }
        let failed = |reason: String| ControlError::Source { alias: flow.source.clone(), reason };
        for (_, configs) in source
            .describe_some_topic_configs(&[topic.to_owned()], &["cleanup.policy"])
            .await
            .map_err(|error| failed(error.to_string()))?
        {
            let configs = configs.map_err(|error| failed(error.to_string()))?;
            if configs
                .iter()
                .filter_map(|config| config.value.as_ref())
                .any(|policy| policy.contains("compact"))
            {
                return Err(ControlError::Conflict(format!(
                    "{topic} is compacted and its clients have worked at both clusters, so a reset would replace newer values at {} with \
                     older ones; use `strait repair recopy` instead. If the partition has stopped, send the reset to the daemon that \
                     runs it, and not while it is paused",
                    flow.target
                )));
            }
        }
        Ok(())
    }
}

fn change_of((topic, partition): (&str, i32), position: Option<i64>, asked: Asked) -> PartitionChange {
    let change = PartitionChange {
        topic: topic.to_owned(),
        partition,
        from_offset: position,
        to_offset: 0,
        copied_again: 0,
        skipped: 0,
    };
    match asked {
        Asked::Reset { offset, .. } => {
            let moved = offset - position.unwrap_or(offset);
            PartitionChange {
                to_offset: offset,
                copied_again: (-moved).max(0),
                skipped: moved.max(0),
                ..change
            }
        }
        Asked::AcceptLoss => change,
        Asked::SkipRefused => PartitionChange { to_offset: position.unwrap_or(-1) + 1, skipped: 1, ..change },
        Asked::Skip { first_offset, last_offset } => {
            let first = first_offset.max(position.unwrap_or(first_offset));
            PartitionChange {
                to_offset: last_offset + 1,
                skipped: (last_offset + 1 - first).max(0),
                ..change
            }
        }
    }
}

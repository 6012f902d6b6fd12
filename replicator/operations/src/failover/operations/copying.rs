//! Steps that wait for the copy: until a side is quiet, until all of it is copied.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::try_join_all;
use strait_client::{ClientError, IsolationLevel};
use strait_failover::operation::Direction;
use strait_failover::report::Findings;
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::flow::same_offsets::leader_ends;
use strait_replicator_flow::status::PartitionStatus;
use tokio::time::Instant;

use super::outcome::{NotDone, Tried, counted, unchanged};
use super::progress::{Leg, Offsets, Place, listed, losses_in, named};
use super::steps::Steps;

/// Between looks at ends of partitions.
const LOOK_INTERVAL: Duration = Duration::from_millis(100);
/// The clients of a gateway are waiting, and have stopped writing already. This is enough to notice others that write steadily.
const QUIET_WITH_GATEWAY: Duration = Duration::from_millis(200);
/// A flow is nearly level if it needs no longer than this to copy what its source has now.
const NEARLY_LEVEL: Duration = Duration::from_secs(2);

impl Steps {
    pub(super) async fn await_quiet(&self, direction: Direction, began: Instant) -> Tried {
        let operation = &self.asked;
        let (leg, quiet) = (self.leg(direction).await?, Duration::from_millis(operation.options.quiet_ms));
        let quiet = if operation.has_gateways { quiet.min(QUIET_WITH_GATEWAY) } else { quiet };
        let topics = leg.topics().await?;
        let before = leg.ends(&topics, IsolationLevel::ReadUncommitted).await?;
        let (readers, watched) = tokio::join!(
            Box::pin(self.readers_at(operation.kind.leaves())),
            watch_ends(&leg, &topics, &before, quiet)
        );
        // A later step tells by these offsets which groups without members are still reading.
        for reader in readers? {
            self.group_progress.is_reading(&reader);
        }
        watched?;
        let (replicated, committed) =
            tokio::join!(check_replicated(&leg, &before), leg.ends(&topics, IsolationLevel::ReadCommitted));
        let committed = replicated.and(committed)?;
        let open: Offsets = before
            .iter()
            .filter_map(|(place, end)| {
                let open = end - committed.get(place).copied().unwrap_or(0);
                (open > 0).then(|| (place.clone(), open))
            })
            .collect();
        if !open.is_empty() {
            // By default Kafka aborts an abandoned transaction after 60 to 70 s, so the first quarter of the timeout counts as progress.
            let waited_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
            let progress = waited_ms.min(operation.options.step_timeout_ms / 4).cast_signed();
            return Err(NotDone::not_yet(format!(
                "a transaction is open at {}: {}",
                leg.flow.source,
                named(&open)
            ))
            .at(progress));
        }
        unchanged(format!("no record was produced for {quiet:?} in {}", counted(before.len(), "partition")))
    }

    /// The copy of such a topic waits for a person, and its position says nothing about the new records.
    pub(super) fn check_no_topic_is_recreated(&self, leg: &Leg) -> Result<(), NotDone> {
        let id = leg.flow.id();
        let mut partitions = self.context.status.flow(&id).into_iter().flat_map(|status| status.partitions);
        match partitions.find(|one| one.state == StateName::Recreated && leg.selection().moves(&one.topic)) {
            None => Ok(()),
            Some(PartitionStatus { topic, .. }) => Err(NotDone::lasting(format!(
                "{topic} was recreated at {}, so its copy has stopped; run `strait repair restore {id} {topic}` or `strait repair recopy {id} \
                 {topic}` first",
                leg.flow.source
            ))),
        }
    }

    pub(super) async fn drain(&self, direction: Direction) -> Tried {
        let leg = self.leg(direction).await?;
        self.check_no_topic_is_recreated(&leg)?;
        let ends = leg.ends_to_copy().await?;
        let behind = leg.behind(&self.context, &ends).await?;
        if behind.is_empty() {
            // Producers are waiting, and checks that run together share their reads of the state topic.
            let (listed, kept_log, padded, kept_copy) = tokio::join!(
                leg.check_nothing_is_hidden(),
                leg.check_source_kept_log(&ends),
                leg.check_padded(&ends),
                leg.check_target_kept_copy(&self.context)
            );
            listed.and(kept_log).and(padded).and(kept_copy)?;
            if self.takes_turns()? {
                self.check_partition_counts(&leg).await?;
            }
            return unchanged(format!(
                "the copy has reached the end of {}",
                counted(ends.len(), "partition")
            ));
        }
        let total: i64 = ends.values().sum();
        let left: i64 = behind.values().sum();
        Err(NotDone::not_yet(format!(
            "offsets that are still to be copied to {}: {}",
            leg.flow.target,
            named(&behind)
        ))
        .at(total - left))
    }

    pub(super) async fn catch_up(&self, direction: Direction) -> Tried {
        let leg = self.leg(direction).await?;
        self.check_no_topic_is_recreated(&leg)?;
        leg.check_target_kept_copy(&self.context).await?;
        // The status cannot tell: it has only this worker's partitions, and shows no lag for a burst that has just arrived.
        let ends = leg.ends_to_copy().await?;
        self.check_partition_counts(&leg).await?;
        let runs_elsewhere = self.context.status.runs_elsewhere(&leg.flow.id());
        let until_stored =
            Duration::from_millis(if runs_elsewhere { leg.flow.position_interval_ms } else { 0 });
        let deadline = Instant::now() + NEARLY_LEVEL + until_stored;
        let behind = loop {
            let is_last_look = Instant::now() >= deadline;
            let behind = leg.behind(&self.context, &ends).await?;
            if behind.is_empty() {
                return unchanged(format!("{} has nearly caught up", leg.flow.id()));
            } else if is_last_look {
                break behind;
            }
            tokio::time::sleep(self.scale().apply(LOOK_INTERVAL)).await;
        };
        let copied = leg.positions(&self.context).await?.values().sum();
        Err(NotDone::not_yet(format!("{} is behind: {}", leg.flow.id(), named(&behind))).at(copied))
    }

    /// Proves that the side which clients left has nothing that the other side lacks.
    pub(super) async fn compare(&self, direction: Direction, findings: &mut Findings) -> Tried {
        let leg = self.leg(direction).await?;
        let (ends, positions) = (leg.ends_to_copy().await?, leg.positions(&self.context).await?);
        findings.partitions = self.accounts(direction, &positions, Some(&ends)).await?;
        let behind = leg.behind(&self.context, &ends).await?;
        if !behind.is_empty() {
            return Err(NotDone::not_yet(format!(
                "{} accepted more records: {}",
                leg.flow.source,
                named(&behind)
            )));
        }
        self.move_late_offsets(self.asked.kind.leaves(), findings).await?;

        // Clients have moved by now, so the operation continues, but it does not pass.
        findings.note_gaps(open_losses(&leg).await?);
        match (leg.hidden_topic().await?, direction) {
            (Some(reason), _) => findings.note_gap(reason),
            (None, Direction::Back) if !self.asked.keeps_both_flows => {
                self.check_nothing_is_stranded(&leg, findings).await?;
            }
            (None, _) => findings.unsent = Some(Vec::new()),
        }
        // The groups have moved, and the flow that starts next needs the memory.
        self.offset_maps.clear().await;
        unchanged(format!("the copy has reached the end of {}", counted(ends.len(), "partition")))
    }
}

/// Names the losses in the ledger that nobody has accepted. Only a forced move gets past them, or one during which they are found.
async fn open_losses(leg: &Leg) -> Result<Option<String>, NotDone> {
    let (id, source_id) = (leg.flow.id(), leg.source_id().await?);
    let state = leg.target_state().await?;
    let open = losses_in(&state, &id, &source_id)
        .filter(|loss| !loss.is_accepted && leg.selection().moves(&loss.name.topic));
    let partitions = Vec::from_iter(BTreeSet::from_iter(
        open.map(|loss| format!("{}-{}", loss.name.topic, loss.name.partition)),
    ));
    Ok((!partitions.is_empty()).then(|| {
        format!("{id} has losses that nobody has accepted, and `strait status {id} losses` lists their offsets: {}", listed(&partitions))
    }))
}

/// Fails as soon as a partition ends elsewhere than `before`, until the `quiet` time has passed.
async fn watch_ends(leg: &Leg, topics: &[String], before: &Offsets, quiet: Duration) -> Result<(), NotDone> {
    let since = Instant::now();
    while since.elapsed() < quiet {
        tokio::time::sleep(LOOK_INTERVAL.min(quiet)).await;
        let ends = leg.ends(topics, IsolationLevel::ReadUncommitted).await?;
        let grown: Offsets = ends
            .iter()
            .filter(|(place, end)| before.get(*place) != Some(*end))
            .map(|(place, end)| (place.clone(), end - before.get(place).copied().unwrap_or(0)))
            .collect();
        if !grown.is_empty() {
            return Err(NotDone::not_yet(format!(
                "producers are still writing to {}: {}; stop them",
                leg.flow.source,
                named(&grown)
            )));
        }
    }
    Ok(())
}

/// Fails while a leader has records above its high watermark. With `acks=1` it has acknowledged them, but no flow can read them yet.
async fn check_replicated(leg: &Leg, high_watermarks: &Offsets) -> Result<(), NotDone> {
    let (metadata, mut by_leader) = (leg.source.metadata().await, BTreeMap::<i32, Vec<Place>>::new());
    for place in high_watermarks.keys() {
        let partition = metadata.topics.get(&place.0).and_then(|topic| topic.partitions.get(&place.1));
        by_leader.entry(partition.map_or(-1, |partition| partition.leader)).or_default().push(place.clone());
    }
    let asked = by_leader.into_iter().map(async |(leader, places)| {
        Ok::<_, ClientError>(leader_ends(&leg.source.connection_to(leader).await?, &places)?.await?)
    });
    let ends = try_join_all(asked).await.map_err(|error| NotDone::at_cluster(&leg.flow.source, &error))?;
    match ends.into_iter().flatten().find(|(place, end)| end.as_ref().ok() != high_watermarks.get(place)) {
        Some(((topic, partition), _)) => Err(NotDone::not_yet(format!(
            "the followers of {topic}-{partition} at {} do not have all its records",
            leg.flow.source
        ))),
        None => Ok(()),
    }
}

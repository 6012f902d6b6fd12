//! Keeps an offset from naming two different records after a failover of topics with `offsets = "same"`. `strait-failover` has the rule.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{Cluster, Connection, IsolationLevel, ListOffsetsAt};
use strait_failover::jump::LastKnown;
use strait_failover::report::Findings;
use strait_replicator_core::copy::{Identity, Round, RoundOutcome};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::same_offsets::{leader_ends, send_round};

use super::outcome::{NotDone, counted};
use super::progress::{Leg, Offsets, Place, ends_at, named};
use super::steps::Steps;
use strait_failover::operation::Side;

const JUMP: &str = "operation-jump";
/// The rate of a partition is measured over this time before the source's last answer.
const RATE_WINDOW_MS: i64 = 60_000;
/// The markers of one request, for all its partitions together.
const MOST_MARKERS: i64 = 20_000;

/// The id of an operation, and the offset to which each remote partition jumps in it.
type StoredJump = (String, Vec<(Place, i64)>);

impl Steps {
    /// Extends the remote partitions with markers. Returns what was done, or `None` if no topic keeps its offsets.
    pub(super) async fn jump(&self, findings: &mut Findings) -> Result<Option<String>, NotDone> {
        let flow = self.flow()?;
        if !flow.may_keep_offsets() {
            return Ok(None);
        }
        let target = self.cluster(Side::Target).await?;
        let stored: Option<StoredJump> = self.context.control.document(&self.id, JUMP);
        let goals = match stored.filter(|(id, _)| *id == self.asked.id) {
            Some((_, goals)) => goals,
            None => {
                let goals = Vec::from_iter(self.jump_goals(&flow, &target).await?);
                self.store(JUMP, &(&self.asked.id, &goals)).await?;
                goals
            }
        };
        let metadata = target.metadata().await;
        let mut by_leader: BTreeMap<i32, Offsets> = BTreeMap::new();
        for (place, goal) in &goals {
            let partition = metadata.topics.get(&place.0).and_then(|topic| topic.partitions.get(&place.1));
            by_leader
                .entry(partition.map_or(-1, |partition| partition.leader))
                .or_default()
                .insert(place.clone(), *goal);
        }
        let failed = |error: String| NotDone::at_cluster(&flow.target, &error);
        let extended = by_leader.into_iter().map(async |(leader, goals)| {
            let connection = target.connection_to(leader).await.map_err(|error| failed(error.to_string()))?;
            extend(&connection, goals).await.map_err(failed)
        });
        let refused: Offsets =
            futures_util::future::try_join_all(extended).await?.into_iter().flatten().collect();
        let topics =
            Vec::from_iter(goals.iter().map(|((topic, _), _)| topic.clone()).collect::<BTreeSet<_>>());
        let replicated = ends_at(&target, &flow.target, &topics, IsolationLevel::ReadUncommitted).await?;
        let missing = goals
            .iter()
            .map(|(place, goal)| (place.clone(), goal - replicated.get(place).copied().unwrap_or(0)));
        let missing: Offsets =
            missing.filter(|(place, offsets)| *offsets > 0 && !refused.contains_key(place)).collect();
        if !missing.is_empty() {
            return Err(NotDone::not_yet(format!(
                "the transaction markers that advance the target's offsets past the source's \
                 end are not replicated to its followers yet: {}",
                named(&missing)
            )));
        }
        if !refused.is_empty() {
            findings.note_gap(format!(
                "{} refuses the transaction markers that would advance its offsets past the source's end, so an \
                 application whose stored offset was never copied may skip new records: {}",
                flow.target,
                named(&refused)
            ));
        }
        Ok(Some(format!(
            "the offsets of {} jumped past the source's likely end offsets",
            counted(goals.len() - refused.len(), "partition")
        )))
    }

    async fn jump_goals(&self, flow: &Flow, target: &Cluster) -> Result<Offsets, NotDone> {
        let mut copied = self.copied_by(flow).await?;
        copied.retain(|topic, _| flow.keeps_offsets(topic) && !self.asked.already_moved.contains(topic));
        let topics: Vec<String> = copied.into_values().collect();
        let ends = ends_at(target, &flow.target, &topics, IsolationLevel::ReadUncommitted).await?;
        let (now_ms, status) = (unix_ms(), self.context.status.flow(&self.id));
        let contact_ms = status.as_ref().and_then(|status| status.lag_measured_at_ms).unwrap_or(now_ms);
        let known = status.into_iter().flat_map(|status| status.partitions).filter_map(|one| {
            let unseen_ms = u64::try_from(now_ms - one.lag_measured_at_ms?).unwrap_or(0);
            Some(((one.remote_topic, one.partition), (one.source_end?, unseen_ms)))
        });
        let known: BTreeMap<Place, (i64, u64)> = known.collect();
        let places: Vec<Place> = ends.keys().cloned().collect();
        let since = ListOffsetsAt::Timestamp(contact_ms - RATE_WINDOW_MS);
        let listed = target.list_offsets(&places, since, IsolationLevel::ReadUncommitted).await;
        let listed = listed.map_err(|error| NotDone::at_cluster(&flow.target, &error))?.into_iter();
        let recent: BTreeMap<Place, _> =
            listed.filter_map(|(place, at)| Some((place, at.ok().filter(|at| at.offset >= 0)?))).collect();
        let goal = |(place, target_end): (Place, i64)| {
            let offsets_per_second = recent.get(&place).map_or(0.0, |first| {
                (target_end - first.offset) as f64 * 1_000.0
                    / (contact_ms - first.timestamp).clamp(1_000, RATE_WINDOW_MS) as f64
            });
            let last = LastKnown { target_end, source_end: known.get(&place).copied(), offsets_per_second };
            (place, last.jump_to(flow.failover_jump_ms))
        };
        Ok(ends.into_iter().map(goal).collect())
    }

    /// Reports whether the records that were never copied lie below the offsets at which the target continued.
    pub(super) fn check_jump(&self, leg: &Leg, findings: &mut Findings) {
        let (point, mut overlaps, mut fitted) = (self.switch_point(), Offsets::new(), BTreeSet::new());
        for one in findings.unsent.iter().flatten().filter(|one| leg.flow.keeps_offsets(&one.topic)) {
            let place = (one.topic.clone(), one.partition);
            match point.end_of(&leg.remote_topic(&one.topic), one.partition) {
                Some(end) if one.last_offset < end => _ = fitted.insert(place),
                end => _ = overlaps.insert(place, one.last_offset + 1 - end.unwrap_or(one.first_offset)),
            }
        }
        if !overlaps.is_empty() {
            findings.note_gap(format!(
                "the failover did not advance the target's offsets far enough, so some offsets refer to different records on \
                 the two clusters, and the records that are copied back get different offsets: {}",
                named(&overlaps)
            ));
        }
        if !fitted.is_empty() {
            let partitions = counted(fitted.len(), "partition");
            findings.note(format!(
                "in {partitions}, the records that were never copied lie within the offset \
                 range that the failover skipped, and stay at {} only",
                leg.flow.source
            ));
        }
    }
}

/// Writes markers until each partition has reached its goal. Returns those whose markers were refused, with the missing offsets.
async fn extend(connection: &Connection, mut goals: Offsets) -> Result<Offsets, String> {
    let places: Vec<Place> = goals.keys().cloned().collect();
    let asked = leader_ends(connection, &places).map_err(|error| error.to_string())?;
    let mut ends = Offsets::new();
    for (place, end) in asked.await.map_err(|error| error.to_string())? {
        let end = end.map_err(|code| format!("{}-{}: {code}", place.0, place.1))?;
        ends.insert(place, end);
    }
    let (identity, mut refused) =
        (Identity { producer_id: 0, producer_epoch: 0 }.for_markers(), Offsets::new());
    loop {
        goals.retain(|place, goal| {
            ends.get(place).is_some_and(|end| end < goal) && !refused.contains_key(place)
        });
        let Some(each) = MOST_MARKERS.checked_div(goals.len() as i64) else { return Ok(refused) };
        let round = |(place, goal): (&Place, &i64)| {
            (
                place.clone(),
                Round { batch: None, markers: (goal - ends[place]).min(each.max(1)), delete_below: None },
            )
        };
        let parts: Vec<_> = goals.iter().map(round).collect();
        let sent = send_round(connection, identity, &parts).map_err(|error| error.to_string())?;
        for ((place, _), outcome) in parts.into_iter().zip(sent.await.map_err(|error| error.to_string())?) {
            let missing = goals[&place] - ends[&place];
            match outcome {
                RoundOutcome::Ended { log_end } if log_end > ends[&place] => _ = ends.insert(place, log_end),
                // A target that takes no markers must not keep the applications out.
                RoundOutcome::Ended { .. } => _ = refused.insert(place, missing),
                RoundOutcome::Refused(code) if code.is_authorization() => _ = refused.insert(place, missing),
                outcome => {
                    return Err(format!(
                        "failed to write the transaction markers that advance the offsets of {}-{}: {outcome:?}",
                        place.0, place.1
                    ));
                }
            }
        }
    }
}

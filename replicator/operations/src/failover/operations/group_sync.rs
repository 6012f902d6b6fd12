//! Moves the offsets of groups to the side that clients move to.
//!
//! The operation commits them itself, so it works on any worker. Unlike a flow it also moves a group backwards: during a move,
//! the side that clients leave knows what a group has read. Between two-way flows it may have read at either side, so the later offset counts.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use strait_failover::group_round::{Reader, Round};
use strait_failover::operation::Unsent;
use strait_failover::operation::{Direction, Side};
use strait_failover::report::{Findings, GroupMove};
use strait_failover::way_back::WayBack;
use strait_replicator_core::group::GroupState;
use strait_replicator_core::group::landing::{Landing, Repeats};
use strait_replicator_flow::flow::Direction::ToSource;
use strait_replicator_flow::partition_reader::first_in;
use strait_replicator_flow::status::GroupStatus;
use tokio::time::timeout;
use tracing::warn;

use super::gateways::GatewaySteps;
use super::group_commit::{commit, commit_each};
use super::lost_offsets;
use super::offset_map::Asked;
use super::outcome::{NotDone, Tried, changed, counted, unchanged};
use super::progress::{Leg, Offsets, Place, listed, named, read_each};

use super::rewinds;
use super::steps::Steps;
use super::translation::Translation;
use crate::failover::verification::earlier_copy;

/// How long an operation waits for facts about groups that it can do without.
const KNOWN_LIMIT: Duration = Duration::from_secs(3);
/// The other groups wait while the logs are compared for those that no offset map covers.
const COMPARISON_LIMIT: Duration = Duration::from_secs(8);
/// Clients wait while a failover rewinds groups, so even a large flow gets no more time for it.
const LONGEST_REWIND: Duration = Duration::from_secs(10);
/// A group that is further behind than this is taken to have records left, without a look at the log.
const MOST_MARKERS: i64 = 1_000;

impl Steps {
    /// Commits each group's offsets at the other side, and waits until the groups that still read have reached the end.
    pub(super) async fn sync_groups(&self, direction: Direction, findings: &mut Findings) -> Tried {
        let from = if direction == Direction::Forward { Side::Source } else { Side::Target };
        let (mut readers, awaits_readers) = (self.readers_at(from).await?, !findings.is_closed_to_consumers);
        if !self.asked.has_gateways {
            return self.move_groups(from, readers, awaits_readers, findings).await;
        }
        // The groups of the gateway's clients work at the other side already.
        let moved = GatewaySteps::new(self, from)?.moved_groups();
        readers.retain(|reader| !moved.contains(&reader.id));
        let mut found = findings.clone();
        let earlier = Vec::from_iter(found.groups.extract_if(.., |one| moved.contains(&one.group)));
        let done = Box::pin(self.move_groups(from, readers, awaits_readers, &mut found)).await;
        found.groups.extend(earlier);
        *findings = found;
        done
    }

    /// Replaces the unknown landings that a comparison of the logs can settle. One that fails is not repeated, so that it holds up the other
    /// groups only once.
    async fn land_in_earlier_copy(&self, leg: &Leg, landings: &mut BTreeMap<(Place, i64), Landing>) {
        let mut known = self.earlier_landings.lock().await;
        let unknown = landings
            .iter()
            .filter(|(asked, landing)| **landing == Landing::Unknown && !known.contains_key(asked));
        let unknown = BTreeSet::from_iter(unknown.map(|(asked, _)| asked.clone()));
        if !unknown.is_empty() {
            known.extend(unknown.iter().map(|asked| (asked.clone(), Landing::Unknown)));
            let translating = earlier_copy::translate(&self.context, leg.flow.clone(), &unknown, &mut known);
            if let Ok(Err(error)) = timeout(COMPARISON_LIMIT, Box::pin(translating)).await {
                warn!(flow = leg.flow.id(), %error, "failed to translate the offsets of groups that precede the offset map");
            }
        }
        for (asked, landing) in landings.iter_mut().filter(|(_, landing)| **landing == Landing::Unknown) {
            *landing = known.get(asked).cloned().unwrap_or(Landing::Unknown);
        }
    }

    pub(super) async fn move_groups(
        &self,
        from: Side,
        readers: Vec<Reader>,
        awaits_readers: bool,
        findings: &mut Findings,
    ) -> Tried {
        let translation = Translation::open(self, from.outgoing()).await?;
        let leg = &translation.out;
        let ends = leg.ends_to_copy().await?;
        // A group may have committed an offset beyond the end.
        let clamped = |(place, at): (&Place, &i64)| Some((place.clone(), (*at).min(*ends.get(place)?)));
        let asked: Asked =
            readers.iter().flat_map(|reader| reader.offsets.iter().filter_map(clamped)).collect();
        let mut landings = translation.landings(&asked).await?;
        self.land_in_earlier_copy(leg, &mut landings).await;
        let read_until = translation.read_until(&landings).await?;
        let returning = translation.returning(&readers, &ends).await?;
        let last_holes = match leg.flow.may_keep_offsets() {
            true => leg.stored_as(|position| position.alignment.as_ref()?.last_copy).await?,
            false => BTreeMap::new(),
        };
        let arrived = self.arrived_at(from.other(), &readers).await?;
        let arrived: BTreeMap<&str, &Reader> =
            arrived.iter().map(|reader| (reader.id.as_str(), reader)).collect();
        let last_unsent = translation.aside.last_offsets();
        let (mut round, reads_at_both) =
            (Round::new(last_unsent), from == Side::Source && self.asked.flow_ran && self.was_two_way()?);
        let earlier = indexes_of(&findings.groups);
        for reader in
            readers.iter().filter(|reader| !reader.offsets.is_empty() || reader.left_behind.is_some())
        {
            let there = arrived.get(reader.id.as_str()).copied();
            let mut wanted = Vec::new();
            for (place, committed) in &reader.offsets {
                match (clamped((place, committed)), returning.get(&(place.clone(), *committed))) {
                    (Some(one), _) => {
                        let landing = landings.get(&one).cloned().unwrap_or(Landing::Unknown);
                        let arrival = translation.arrival(place);
                        let read_there = there
                            .and_then(|there| there.offsets.get(&arrival))
                            .filter(|_| reads_at_both || translation.has_stayed(place));
                        let landing = landing.past(read_until.get(&one).max(read_there).copied());
                        let landing = if *committed > one.1 { landing.of_lost_offset() } else { landing };
                        wanted.push((
                            place,
                            arrival,
                            landing.before_filled_holes(last_holes.get(place).copied().flatten()),
                        ));
                    }
                    (None, Some((original, offset)))
                        if there.and_then(|there| there.offsets.get(original)) < Some(offset) =>
                    {
                        wanted.push((
                            place,
                            original.clone(),
                            Landing::At { offset: *offset, repeats: Repeats::Nothing },
                        ));
                    }
                    (None, _) => {}
                }
            }
            // An offset that the group has only at the other side stays, and may lie before records that it has read.
            let arrivals = BTreeSet::from_iter(wanted.iter().map(|(_, arrival, _)| arrival));
            let staying = there
                .into_iter()
                .flat_map(|there| &there.offsets)
                .filter(|(place, _)| !arrivals.contains(place) && translation.may_have_read_further(place));
            let staying = Vec::from_iter(staying.map(|(place, &offset)| {
                (place, place.clone(), Landing::At { offset, repeats: Repeats::Unknown })
            }));
            wanted.extend(staying);
            let before = earlier.get(&reader.id).map(|index| &findings.groups[*index]);
            round.add(reader, there, wanted, before);
        }
        round.refuse(&commit_each(&leg.target, &leg.flow.target, &round.commits).await?);
        findings.groups.clone_from(&round.moves);
        if !round.held.is_empty() {
            let held = listed(&round.held);
            return Err(NotDone::not_yet(format!(
                "groups have no offsets at {} yet: {held}",
                leg.flow.target
            )));
        }
        if awaits_readers {
            self.await_end_of_reading(&translation, &readers, &ends).await?;
        }
        let to_count = Vec::from_iter(
            round.to_count().into_iter().map(|(place, repeats)| (place.clone(), repeats.clone())),
        );
        let translation = &translation;
        let counts =
            read_each(to_count, |(place, repeats)| async move { translation.count(&place, &repeats).await })
                .await?;
        findings.groups = round.counted(&counts, self.asked.options.unsent == Unsent::Replay);
        let left = findings.groups.iter().filter(|moved| !moved.is_synced());
        let gaps = Vec::from_iter(left.map(|GroupMove { group, reason, .. }| {
            format!("group {group} was not moved to {}: {reason}", leg.flow.target)
        }));
        let moved = findings.groups.len() - gaps.len();
        findings.note_gaps(gaps);
        changed(format!("committed the last offsets of {} at {}", counted(moved, "group"), leg.flow.target))
    }

    async fn await_end_of_reading(
        &self,
        translation: &Translation,
        readers: &[Reader],
        ends: &Offsets,
    ) -> Result<(), NotDone> {
        let (leg, mut unread, mut read) = (&translation.out, Vec::new(), 0_i64);
        let timeout_ms = self.asked.options.step_timeout_ms;
        let is_behind = |reader: &Reader| reader.offsets.iter().any(|(place, at)| ends.get(place) > Some(at));
        let asked = Vec::from_iter(
            readers
                .iter()
                .filter(|reader| {
                    reader.has_members
                        && (is_behind(reader) || self.group_progress.is_new(reader, timeout_ms))
                })
                .map(|reader| reader.id.clone()),
        );
        // A group keeps its offsets in topics that it no longer reads. If those are not known, it is awaited in all of them.
        let consumed = match asked.is_empty() {
            true => BTreeMap::new(),
            false => timeout(KNOWN_LIMIT, leg.source.consumed_topics(&asked))
                .await
                .ok()
                .and_then(Result::ok)
                .unwrap_or_default(),
        };
        let mut starting = Vec::new();
        for reader in readers
            .iter()
            .filter(|reader| reader.left_behind.is_none() && self.group_progress.is_reading(reader))
        {
            if reader.may_commit_first_offset(consumed.get(&reader.id), ends)
                && self.group_progress.is_new(reader, timeout_ms)
            {
                starting.push(reader.id.clone());
            }
            for (place, offset) in &reader.offsets {
                if consumed.get(&reader.id).is_some_and(|topics| !topics.contains(&place.0)) {
                    continue;
                }
                read = read.saturating_add(*offset);
                let left = ends.get(place).map_or(0, |end| end - offset);
                if left > 0 {
                    unread.push((reader.id.clone(), place.clone(), *offset, left));
                }
            }
        }
        let behind = read_each(unread, |(group, place, offset, left)| async move {
            // Consumers do not commit past the markers and aborted records at the end of a log.
            let has_records = left > MOST_MARKERS
                || !matches!(
                    first_in(&leg.source_reader(&place).committed(), offset..offset + left).await,
                    Ok(None)
                );
            Ok(has_records.then(|| ((format!("{group}: {}", place.0), place.1), left)))
        });
        let behind = Offsets::from_iter(behind.await?.into_iter().flatten());
        let reading = match (behind.is_empty(), starting.is_empty()) {
            (true, true) => return Ok(()),
            (true, false) => listed(&starting),
            (false, _) => named(&behind),
        };
        Err(NotDone::not_yet(format!("consumer groups are still reading at {}: {reading}", leg.flow.source))
            .at(read))
    }

    /// Moves the offsets that groups have committed at the side that they left since they were moved. Clients already work at the other
    /// side, so an offset that a group has there stays.
    pub(super) async fn move_late_offsets(&self, side: Side, findings: &mut Findings) -> Result<(), NotDone> {
        let moved = BTreeMap::from_iter(findings.groups.iter().map(|moved| (&moved.group, moved)));
        let mut late = self.readers_at(side).await?;
        for reader in &mut late {
            let Some(moved) = moved.get(&reader.id) else { continue };
            reader.retain_late(moved);
        }
        late.retain(|reader| !reader.offsets.is_empty());
        if late.is_empty() {
            return Ok(());
        }
        let wanted = Vec::from_iter(late.iter().map(|reader| (reader.id.clone(), reader.offsets.clone())));
        let (leg, arrived) = (self.leg(side.outgoing()).await?, self.arrived_at(side.other(), &late).await?);
        let arrived = BTreeMap::from_iter(arrived.into_iter().map(|there| (there.id.clone(), there)));
        for reader in &mut late {
            let Some(there) = arrived.get(&reader.id) else { continue };
            reader.offsets.retain(|(topic, partition), _| {
                !there.has_members && !there.offsets.contains_key(&(leg.remote_topic(topic), *partition))
            });
        }
        // Nobody waits for them to read to the end.
        let mut found = Findings { unsent: findings.unsent.clone(), ..Findings::default() };
        self.move_groups(side, late, false, &mut found).await?;
        let (in_found, in_findings, mut gaps) =
            (indexes_of(&found.groups), indexes_of(&findings.groups), Vec::new());
        for (id, offsets) in wanted {
            let moved = in_found
                .get(&id)
                .map(|index| &found.groups[*index])
                .filter(|moved| moved.is_synced() && moved.has_offsets(&offsets));
            let reason = format!("committed at {} after its offsets were moved", leg.flow.source);
            match in_findings.get(&id).and_then(|index| findings.groups.get_mut(*index)) {
                Some(earlier) => (earlier.reason, earlier.replayed) = (format!("it {reason}"), None),
                None => findings.groups.extend(moved.cloned()),
            }
            if moved.is_none() {
                gaps.push(format!("group {id} {reason}, so it will read some records again, or begin where auto.offset.reset says"));
            }
        }
        findings.note_gaps(gaps);
        Ok(())
    }

    /// Gives the groups the newest offsets that are known, without asking the source.
    pub(super) async fn commit_known_groups(&self, findings: &mut Findings) -> Tried {
        if self.have_groups_arrived() {
            return unchanged("the consumer groups have already moved to the target");
        }
        let known = match self.context.flows.get(&self.id) {
            Some(handle) => match timeout(KNOWN_LIMIT, handle.commit_known_groups()).await {
                Ok(answer) => answer.map_err(|error| error.to_string()),
                Err(_) => Err(format!("{} did not commit newer ones within {KNOWN_LIMIT:?}", self.id)),
            },
            None => Err(format!("{} does not run in this process", self.id)),
        };
        let is_moved = |topic: &str| !self.asked.is_partial() || self.asked.topics.contains(topic);
        let mut groups = known.clone().unwrap_or_default();
        for group in &mut groups {
            group.partitions.retain(|partition| is_moved(&partition.topic));
        }
        groups.retain(|group| match group.state {
            GroupState::NotCopied => false,
            GroupState::NotSynced | GroupState::Failed => true,
            _ => !group.partitions.is_empty(),
        });
        let (target, alias) = (self.cluster(Side::Target).await?, self.alias(Side::Target)?);
        commit(&target, &alias, &rewinds::to_commit(self, &groups).await?).await?;
        let limit = self.scale().apply(KNOWN_LIMIT).min(LONGEST_REWIND);
        let rewound = timeout(limit, lost_offsets::rewind_at_target(self, findings)).await;
        if let Err(error) = rewound.map_err(NotDone::not_yet).flatten() {
            findings.note_gap(format!(
                "Strait could not make sure that the offsets of groups lie within the logs of {alias}: {error}"
            ));
        }
        findings.groups = groups.iter().map(known_move).collect();
        let is_left =
            |group: &&GroupStatus| matches!(group.state, GroupState::NoMapping | GroupState::Failed);
        findings.note_gaps(
            groups.iter().filter(is_left).map(|GroupStatus { id, reason, .. }| {
                format!("group {id} was not moved to {alias}: {reason}")
            }),
        );
        let Err(reason) = known else {
            return changed(format!(
                "committed the newest known offsets of {}",
                counted(groups.len(), "group")
            ));
        };
        if self.reverse_for(&self.flow()?).await?.way_back == WayBack::TwoWay {
            findings.note_gap(format!("groups have no offsets in the topics that {alias} copies to the lost cluster, so auto.offset.reset decides where they begin"));
        }
        // This only adds detail to the report, so the failover does not wait for it.
        if let Ok(Ok(moves)) = timeout(KNOWN_LIMIT, self.groups_as_last_synced()).await {
            findings.groups = moves;
        }
        let found = format!("groups have the offsets of their last sync at {alias}, because {reason}");
        findings.note(found.clone());
        unchanged(found)
    }

    /// The groups at the target, with the source offsets that their offsets stand for.
    async fn groups_as_last_synced(&self) -> Result<Vec<GroupMove>, NotDone> {
        let copied = self.copied_by(&self.flow()?).await?;
        let originals: BTreeMap<&String, &String> =
            copied.iter().map(|(topic, remote)| (remote, topic)).collect();
        let at_source = |((remote, partition), at): (&Place, &i64)| {
            Some((((*originals.get(remote)?).clone(), *partition), *at))
        };
        let readers = self.readers_at(Side::Target).await?;
        let asked = readers.iter().flat_map(|reader| reader.offsets.iter().filter_map(at_source)).collect();
        let answers = self.offset_map(Direction::Forward).await?.translate(ToSource, &asked).await?;
        let moves = readers.iter().filter(|reader| !reader.offsets.is_empty()).map(|reader| {
            let translated = reader
                .offsets
                .iter()
                .filter_map(at_source)
                .filter_map(|one| Some((answers.get(&one)?.exact()?, one.0)));
            let offsets = translated.map(|(offset, place)| (place, offset));
            GroupMove::new(
                &reader.id,
                GroupState::Synced,
                "it has the offsets of its last sync".to_owned(),
                offsets,
            )
        });
        Ok(moves.collect())
    }
}

impl Translation {
    /// In a two-way pair a group also reads copies that never return. Their offsets become those of the originals.
    async fn returning(
        &self,
        readers: &[Reader],
        outgoing: &Offsets,
    ) -> Result<BTreeMap<(Place, i64), (Place, i64)>, NotDone> {
        let originals = self.opposite.topics().await?;
        let originals: BTreeMap<String, &String> =
            originals.iter().map(|topic| (self.opposite.remote_topic(topic), topic)).collect();
        let copies = readers
            .iter()
            .flat_map(|reader| &reader.offsets)
            .filter(|(place, _)| !outgoing.contains_key(*place));
        let asked: Asked = copies
            .filter_map(|((copy, partition), at)| Some((((*originals.get(copy)?).clone(), *partition), *at)))
            .collect();
        let answers = self.opposite_map.translate(ToSource, &asked).await?.into_iter();
        let outdated = if asked.is_empty() { BTreeSet::new() } else { self.outdated_maps().await? };
        let found = answers.filter_map(|((original, offset), answer)| {
            // The map still has the originals that their cluster has lost, and new records take those offsets.
            let lost_from = if outdated.contains(&original) { Some(0) } else { self.lost_from(&original) };
            let at = answer.offset()?.min(lost_from.unwrap_or(i64::MAX));
            Some((((self.opposite.remote_topic(&original.0), original.1), offset), (original, at)))
        });
        Ok(found.collect())
    }
}

/// The index of each group's move.
fn indexes_of(moves: &[GroupMove]) -> BTreeMap<String, usize> {
    moves.iter().enumerate().map(|(index, moved)| (moved.group.clone(), index)).collect()
}

fn known_move(group: &GroupStatus) -> GroupMove {
    let offsets = group.partitions.iter().map(|at| ((at.topic.to_string(), at.partition), at.source_offset));
    match group.state {
        GroupState::AheadAtTarget => GroupMove::new(
            &group.id,
            GroupState::Synced,
            "the group's offsets were ahead at the target and were rewound".to_owned(),
            offsets,
        ),
        state => GroupMove::new(&group.id, state, group.reason.clone(), offsets),
    }
}

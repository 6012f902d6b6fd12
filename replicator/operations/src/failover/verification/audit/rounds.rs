//! The audit of one flow, round after round. Each round runs level 1, and starts the comparisons that are due beside it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use strait_client::Cluster;
use strait_failover::Place;
use strait_failover::placement::Phase;
use strait_failover::topic_set::TopicSet;
use strait_failover::verification::{PartitionAudit, Scope, has_lasting_records};
use strait_replicator_core::shares::Share;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::{Flow, Routes};
use strait_replicator_flow::flow::CopiedPartition;
use strait_replicator_flow::status::PartitionStatus;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::super::VerifyError;
use super::super::pace::Pace;
use super::super::sides::Sides;
use super::super::work::Work;
use super::comparisons::{Comparisons, can_compare};
use super::shared::{Moves, Seen, Shared, audited, place_of};
use super::{bounds, deletions, earlier_groups, unmapped};
use crate::control::Document;
use crate::failover::records::NO_PRODUCER_ID;
use crate::periodic::Periodic;

/// A series by shard.
const PROGRESS: &Document<Progress> = &Document::new("audit/progress/");
/// Between rounds. Like the limit of a round, it grows with the size of a flow.
const INTERVAL: Duration = Duration::from_secs(10);
const ROUND_LIMIT: Duration = Duration::from_secs(30);
/// Between looks for partitions that wait for their first round.
const TICK: Duration = Duration::from_secs(1);
/// Between writes of the progress, and before and between walks.
const SLOW_INTERVAL: Duration = Duration::from_secs(60);
/// The pause before a group without a place is sought again doubles up to this.
const SEARCH_INTERVAL: Duration = Duration::from_secs(600);
/// Reading the stored positions and maps takes at most one part in so many of the time.
const PARTS_OF_TIME: u32 = 20;
/// The partitions in which one round reads batches for each of its two questions, and how many it reads at a time.
const MOST_EXAMINED: usize = 128;
const AT_ONCE: usize = 16;
/// The partitions of one run of comparisons.
const MOST_COMPARED: usize = 1_000;

/// How far the partitions of one shard are, by topic.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Progress {
    at_ms: i64,
    topics: BTreeMap<String, BTreeMap<i32, PartitionAudit>>,
}

pub(super) struct Auditor {
    shared: Arc<Shared>,
    flow: Flow,
    clusters: Option<(Cluster, Cluster)>,
    /// With the era in which it was made.
    sides: Option<(i64, Sides)>,
    /// At most one run of comparisons.
    comparing: JoinSet<Result<(), VerifyError>>,
    /// At most one search for the places of groups.
    placing: JoinSet<Result<(), VerifyError>>,
    /// When each group was last sought in each partition, and the pause from then on.
    sought_at: BTreeMap<(String, Place), (Instant, Duration)>,
    sides_due: Instant,
    walk_due: Instant,
    store_due: Instant,
    rounds: usize,
}

impl Auditor {
    pub(super) fn new(shared: Arc<Shared>, flow: Flow) -> Self {
        let (now, comparing) = (Instant::now(), JoinSet::new());
        shared.state().is_comparing = false;
        let (sides_due, walk_due, store_due) = (now, now + SLOW_INTERVAL, now);
        Self {
            shared,
            flow,
            clusters: None,
            sides: None,
            comparing,
            placing: JoinSet::new(),
            sought_at: BTreeMap::new(),
            sides_due,
            walk_due,
            store_due,
            rounds: 0,
        }
    }

    /// Works forever.
    pub(super) async fn run(mut self) {
        let shared = self.shared.clone();
        let (context, id) = (&shared.context, &shared.id);
        let warning = "failed to audit the copy, retrying";
        let mut task = Periodic::new(&context.status, Duration::ZERO, warning);
        let (mut due, mut compared) = (Instant::now(), Ok(()));
        loop {
            let scale = context.scale(&self.flow);
            let mut is_asked = false;
            tokio::select! {
                woken = timeout(scale.apply(TICK), shared.wake.notified()) => is_asked = woken.is_ok(),
                Some(ended) = self.comparing.join_next() => {
                    shared.state().is_comparing = false;
                    compared = ended.map_or(Ok(()), |result| result.map_err(|error| error.to_string()));
                }
            }
            let began_at = Instant::now();
            let is_away = context.is_away(&self.flow.source) || context.is_away(&self.flow.target);
            // The worker that syncs the groups may have no partition.
            let runs_here = !self.flow.paused
                && (context.status.has_partitions(id) || !earlier_groups::unplaced(&shared).is_empty());
            if !runs_here || is_away {
                self.rest(runs_here);
                compared = Ok(());
                task.next_round().await;
            } else if let Some(shown) = context.status.flow(id).map(|status| status.partitions)
                && (is_asked
                    || began_at >= due
                    || self.clusters.is_some() && shared.backlog(&self.flow, &shown).unseen > 0)
            {
                task.next_round().await;
                let limit = scale.apply(ROUND_LIMIT);
                let result = timeout(limit, Box::pin(self.round(&shown, is_asked))).await;
                let result = result.unwrap_or(Err(VerifyError::TooSlow(limit)));
                if result.is_err() {
                    (self.clusters, self.sides) = (None, None);
                }
                let pause = if shared.state().has_looked { INTERVAL } else { TICK };
                due = Instant::now() + scale.apply(pause);
                task.report(
                    id,
                    result.map_err(|error| error.to_string()).and(std::mem::replace(&mut compared, Ok(()))),
                );
            }
            if is_asked {
                shared.state().round_began_at = Some(began_at);
            }
        }
    }

    /// Frees what only a running audit needs. If the flow does not run here, another daemon may continue its audit.
    fn rest(&mut self, runs_here: bool) {
        (self.clusters, self.sides, self.comparing) = (None, None, JoinSet::new());
        (self.placing, self.sought_at) = Default::default();
        let mut state = self.shared.state();
        state.is_comparing = false;
        if !runs_here {
            (state.partitions, state.has_looked) = (BTreeMap::new(), false);
        }
    }

    async fn round(&mut self, shown: &[PartitionStatus], is_asked: bool) -> Result<(), VerifyError> {
        let shared = self.shared.clone();
        let (context, flow) = (&shared.context, &self.flow);
        let clusters = match self.clusters.take() {
            Some(clusters) => clusters,
            None => tokio::try_join!(context.connect(&flow.source), context.connect(&flow.target))?,
        };
        self.clusters = Some(clusters.clone());
        self.rounds += 1;
        let (moves, partitions) = (self.moves(), audited(&self.flow, shown));
        let listed = BTreeSet::from_iter(shown.iter().map(|one| (&one.topic, one.partition)));
        shared.state().partitions.retain(|(topic, partition), _| listed.contains(&(topic, *partition)));
        if partitions.is_empty() {
            return self.place_groups(&clusters.1, &moves);
        }
        let looks = bounds::look(&clusters, (&self.flow, &partitions), &moves, shared.gap_ends()).await?;
        let has_new = looks.iter().any(|(one, _)| !shared.state().partitions.contains_key(&place_of(one)));
        let mut stored = if has_new { self.stored_progress() } else { BTreeMap::new() };
        let (with_findings, mut all, mut gaps) = (shared.losses.findings(&shared.id), Vec::new(), Vec::new());
        for (one, look) in looks {
            let place = place_of(one);
            let (audit, copied_again_from, unexplained) = {
                let first = || stored.remove(&place).unwrap_or_else(|| PartitionAudit::new(&look));
                let mut state = shared.state();
                let audit = state.partitions.entry(place.clone()).or_insert_with(first);
                let (copied_again_from, unexplained) = (audit.follow(&look), audit.unexplained(&look));
                (audit.clone(), copied_again_from, unexplained)
            };
            if with_findings.contains_key(&place) {
                let _storing = shared.storing.lock().await;
                let (id, start) = (look.remote_topic_id, look.source_start);
                shared
                    .losses
                    .change_findings(&shared.id, &place, |findings, accepted_until_ms| {
                        findings.retain(id, start, copied_again_from);
                        if copied_again_from.is_some() {
                            findings.forget_accepted_writers(accepted_until_ms);
                        }
                    })
                    .await?;
            }
            let seen = Seen { place, remote_topic: one.remote_topic.clone(), look, audit };
            if !unexplained.is_empty() && !moves.involved.contains(&one.topic) {
                gaps.push((seen.clone(), unexplained));
            }
            all.push(seen);
        }
        deletions::ask_for_oldest(&clusters.1, &mut all).await?;
        for seen in &all {
            if let Some(audit) = shared.state().partitions.get_mut(&seen.place) {
                audit.deletions.oldest_ms = seen.audit.deletions.oldest_ms;
            }
        }
        if has_new {
            // What the target held at the first look must survive a restart.
            self.store_due = Instant::now();
        }

        let writers = self.find_writers(&clusters, &moves, gaps).await;
        let examined = self.examine(&clusters, moves.era, all, is_asked).await;
        shared.state().has_looked |= writers.is_ok() && examined.is_ok();
        writers.and(examined).and(self.place_groups(&clusters.1, &moves)).and(self.store_progress().await)
    }

    /// Starts a search for the groups that precede the offset map, and returns the result of the last one.
    fn place_groups(&mut self, target: &Cluster, moves: &Moves) -> Result<(), VerifyError> {
        let last = self.placing.try_join_next().and_then(Result::ok).unwrap_or(Ok(()));
        if self.placing.is_empty() && self.flow.sync_groups {
            let (mut unplaced, before) =
                (earlier_groups::unplaced(&self.shared), std::mem::take(&mut self.sought_at));
            unplaced.retain(|one| {
                let key = (one.group.clone(), one.place.clone());
                let (sought, is_due) = match before.get(&key) {
                    Some(&(at, pause)) if at.elapsed() < pause => ((at, pause), false),
                    Some((_, pause)) => ((Instant::now(), SEARCH_INTERVAL.min(*pause * 2)), true),
                    None => ((Instant::now(), INTERVAL), true),
                };
                self.sought_at.insert(key, sought);
                is_due && !moves.involved.contains(&one.place.0)
            });
            if !unplaced.is_empty() {
                self.placing.spawn_local(earlier_groups::place(
                    self.shared.clone(),
                    self.flow.clone(),
                    target.clone(),
                    unplaced,
                ));
            }
        }
        last
    }

    fn moves(&self) -> Moves {
        let (context, mut moves) = (
            &self.shared.context,
            Moves { era: 0, may_have_served: false, moved_at_ms: 0, involved: TopicSet::NONE },
        );
        for other in &context.control.applied_flows().flows {
            let has = |alias: &String| [&other.source, &other.target].contains(&alias);
            if let Some(record) = context
                .control
                .placement(other)
                .ok()
                .flatten()
                .filter(|_| has(&self.flow.source) || has(&self.flow.target))
            {
                moves.era = moves.era.max(record.copies_generation());
                moves.may_have_served |= has(&self.flow.target) && record.copies_generation() != 0;
                if has(&self.flow.source) && has(&self.flow.target) {
                    moves.moved_at_ms = record.since_ms();
                }
                // The old direction still runs while the groups follow, although producers have arrived at its target.
                let is_turning = matches!(record.phase(), Phase::Opening | Phase::MovingGroups);
                if has(&self.flow.target)
                    && (is_turning
                        || [&other.source, &other.target].iter().any(|cluster| record.is_left(cluster)))
                    && moves.involved != TopicSet::ALL
                {
                    moves.involved = if record.flow_from(record.home()) == self.shared.id
                        && !record.is_left(record.away())
                    {
                        record.at(record.away())
                    } else {
                        TopicSet::ALL
                    };
                }
            }
        }
        moves
    }

    /// The next few of these partitions, so that all have their turn.
    fn in_turn<T>(&self, mut partitions: Vec<T>) -> Vec<T> {
        let first = (self.rounds * MOST_EXAMINED).checked_rem(partitions.len()).unwrap_or(0);
        partitions.rotate_left(first);
        partitions.truncate(MOST_EXAMINED);
        partitions
    }

    /// A flow that a user has paused for now will copy its records later.
    fn will_run(&self, flow: &Flow) -> bool {
        let (context, id) = (&self.shared.context, flow.id());
        !flow.paused
            || !context.control.wanted(&id).is_held
                && context.flow_of_file(&id).is_some_and(|of_file| !of_file.paused)
    }

    /// Whether a flow of this daemon or of another one brings what applications write to the remote topic to the source.
    fn is_copied_back(&self, routes: &Routes<'_>, seen: &Seen) -> bool {
        let is_two_way = self.sides.as_ref().is_some_and(|(_, sides)| {
            let others = sides.others();
            !others.at_source.is_empty() && others.arriving_topics.contains(&seen.remote_topic)
        });
        is_two_way && seen.look.era == 0 && seen.remote_topic == seen.place.0
            || routes.hops_back(&self.flow, &seen.place.0, &seen.remote_topic).is_some()
    }

    /// Level 1: records at the target that no flow has written, and that none copies back.
    async fn find_writers(
        &mut self,
        clusters: &(Cluster, Cluster),
        moves: &Moves,
        mut gaps: Vec<(Seen, Vec<Range<i64>>)>,
    ) -> Result<(), VerifyError> {
        let shared = self.shared.clone();
        let (context, applied) = (&shared.context, shared.context.control.applied_flows());
        let routes = Routes::new(applied.flows.iter().filter(|flow| self.will_run(flow)));
        gaps.retain(|(seen, _)| !self.is_copied_back(&routes, seen));
        if gaps.is_empty() {
            return Ok(());
        }
        let (gaps, mut result, mut read) = (self.in_turn(gaps), Ok(()), Vec::new());
        let mut sides = match &self.sides {
            Some((_, sides)) => sides.clone(),
            None => self.read_sides(clusters, moves.era).await?.0,
        };
        for some in gaps.chunks(AT_ONCE) {
            let reads = Vec::from_iter(some.iter().map(async |(seen, ranges)| {
                let remote = (seen.remote_topic.clone(), seen.place.1);
                unmapped::writers(&clusters.1, &remote, ranges, |id| sides.is_own(id)).await
            }));
            read.extend(join_all(reads).await);
        }
        // A flow publishes a producer id before it uses it, and a move stores its record before applications write.
        let (mut copied, is_other_flow) =
            (BTreeMap::new(), |id: &i64| sides.is_of_flow(*id) && !sides.is_own(*id));
        if !read.iter().flatten().flat_map(BTreeMap::keys).all(is_other_flow) {
            (sides, copied) = self.read_sides(clusters, moves.era).await?;
            context.control.read_documents(&shared.id).await?;
            if self.moves() != *moves {
                return Ok(());
            }
        }
        let (scope, pace) = (Scope::default(), Pace::new(context.status.clone(), String::new(), 0));
        let work = Work { sides: &sides, scope: &scope, pace: &pace, is_tail_only: true, show: &|_| {} };
        for ((seen, ranges), writers) in gaps.iter().zip(read) {
            let judged = async {
                let writers = if self.is_copied_back(&routes, seen) { Default::default() } else { writers? };
                let partition = (seen, copied.get(&seen.place));
                let found = unmapped::judge((&shared, &work), partition, ranges, &writers).await?;
                let anonymous = writers.get(&NO_PRODUCER_ID).filter(|_| sides.is_own(NO_PRODUCER_ID));
                Ok(found.map(|found| (found, anonymous.map(|(_, last)| last + 1))))
            };
            match judged.await {
                Ok(Some((found, anonymous_until))) => {
                    let progress =
                        |audit: &mut PartitionAudit| audit.on_searched(&seen.look, ranges, anonymous_until);
                    shared.conclude(seen, &found, progress).await?;
                }
                Ok(None) => {}
                Err(error) => result = Err(error),
            }
        }
        result
    }

    /// All that needs the stored positions and maps: the deletions of level 1, and the start of comparisons.
    async fn examine(
        &mut self,
        clusters: &(Cluster, Cluster),
        era: i64,
        all: Vec<Seen>,
        is_asked: bool,
    ) -> Result<(), VerifyError> {
        let (shared, now) = (self.shared.clone(), Instant::now());
        let deleted = all
            .iter()
            .filter(|seen| has_lasting_records(&seen.place.0) && seen.audit.has_new_deletions(&seen.look));
        let deleted = self.in_turn(Vec::from_iter(deleted));
        let is_due = !shared.state().is_comparing && all.iter().any(|seen| seen.audit.is_due());
        let may_walk =
            self.comparing.is_empty() && now >= self.walk_due && all.iter().any(|seen| self.is_walked(seen));
        let may_wait = !is_asked && !is_due && now < self.sides_due;
        if may_wait || deleted.is_empty() && !is_due && !may_walk {
            return Ok(());
        }
        let (sides, mut copied) = self.read_sides(clusters, era).await?;

        let (scope, pace) = (Scope::default(), Pace::new(shared.context.status.clone(), String::new(), 0));
        let (work, mut result) =
            (Work { sides: &sides, scope: &scope, pace: &pace, is_tail_only: true, show: &|_| {} }, Ok(()));
        let deleted =
            Vec::from_iter(deleted.into_iter().filter_map(|seen| Some((seen, copied.get(&seen.place)?))));
        for some in deleted.chunks(AT_ONCE) {
            let reads =
                Vec::from_iter(some.iter().map(|(seen, copied)| deletions::examine(&work, seen, copied)));
            for ((seen, _), read) in some.iter().zip(join_all(reads).await) {
                match read {
                    Ok(Some((found, until))) => {
                        shared
                            .conclude(seen, found.as_slice(), |audit| audit.deletions.examined_until = until)
                            .await?
                    }
                    Ok(None) => {}
                    Err(error) => result = Err(error),
                }
            }
        }

        let mut chosen = Vec::new();
        for mut seen in all {
            // A comparison may have ended since this round began.
            let Some(audit) = shared.state().partitions.get(&seen.place).cloned() else { continue };
            seen.audit = audit;
            // After such a loss, a key that differs has a likelier cause than a second writer.
            let is_of_unknown_extent =
                |(first, last): &(i64, i64)| *first < 0 && *last == seen.audit.begin().source - 1;
            let may_lack_new_records = sides.record_rules(&seen.place.0).is_empty()
                && copied
                    .get(&seen.place)
                    .is_some_and(|copied| copied.losses.iter().any(is_of_unknown_extent));
            if seen.audit.due.is_some() && !can_compare(&sides, &seen) && !may_lack_new_records {
                seen.audit.due = None;
                shared.conclude(&seen, &[], |audit| audit.due = None).await?;
            }
            if is_due && seen.audit.is_due() || !is_due && may_walk && self.is_walked(&seen) {
                chosen.extend(copied.remove(&seen.place).map(|copied| (seen, copied)));
            }
        }
        chosen.sort_by_key(|(seen, _)| seen.audit.compared_at_ms);
        chosen.truncate(MOST_COMPARED);
        // The ledger reports its own entries.
        chosen.iter_mut().for_each(|(_, copied)| copied.accepted_losses.extend(copied.losses.clone()));
        let applied = shared.context.control.applied_flows();
        let routes = Routes::new(applied.flows.iter().filter(|flow| self.will_run(flow)));
        let alone = chosen.iter().filter(|(seen, _)| era == 0 && !self.is_copied_back(&routes, seen));
        let without_writers = alone.map(|(seen, _)| seen.place.clone()).collect();
        let comparisons = Comparisons { shared: shared.clone(), sides, partitions: chosen, without_writers };
        if is_due {
            // This ends a walk.
            self.comparing = JoinSet::new();
            self.comparing.spawn_local(comparisons.compare_due());
            shared.state().is_comparing = true;
        } else if may_walk {
            self.walk_due = now + SLOW_INTERVAL;
            self.comparing.spawn_local(comparisons.walk());
        }
        result
    }

    fn is_walked(&self, seen: &Seen) -> bool {
        let sides = self.sides.as_ref().map(|(_, sides)| sides);
        let is_compacted = sides.is_some_and(|sides| sides.settings(&seen.place.0).is_compacted);
        seen.audit.next_walk(&seen.look, is_compacted, unix_ms()).is_some()
            && sides.is_none_or(|sides| can_compare(sides, seen))
    }

    /// Reads what is new in the state topics, and the configs of the topics.
    async fn read_sides(
        &mut self,
        clusters: &(Cluster, Cluster),
        era: i64,
    ) -> Result<(Sides, BTreeMap<Place, CopiedPartition>), VerifyError> {
        let began_at = Instant::now();
        let mut sides = match self.sides.take().filter(|(made_in, _)| *made_in == era) {
            Some((_, sides)) => sides,
            None => Sides::on(&self.shared.context, self.flow.clone(), clusters.clone()).await?,
        };
        let copied = sides.partitions(&Scope::default()).await?.copied;
        self.sides = Some((era, sides.clone()));
        self.sides_due = began_at + began_at.elapsed() * PARTS_OF_TIME;
        Ok((
            sides,
            copied.into_iter().map(|one| ((one.name.topic.clone(), one.name.partition), one)).collect(),
        ))
    }

    /// A partition may have belonged to another shard, so the newest document that has it counts.
    fn stored_progress(&self) -> BTreeMap<Place, PartitionAudit> {
        let mut documents = Vec::from_iter(
            self.shared.context.control.intact_documents(&self.shared.id, PROGRESS).into_values(),
        );
        documents.sort_by_key(|progress| progress.at_ms);
        let mut stored = BTreeMap::new();
        for (topic, partitions) in documents.into_iter().flat_map(|progress| progress.topics) {
            stored
                .extend(partitions.into_iter().map(|(partition, audit)| ((topic.clone(), partition), audit)));
        }
        stored
    }

    async fn store_progress(&mut self) -> Result<(), VerifyError> {
        let (context, id) = (&self.shared.context, &self.shared.id);
        if Instant::now() < self.store_due {
            return Ok(());
        }
        self.store_due = Instant::now() + context.scale(&self.flow).apply(SLOW_INTERVAL);
        let mut shares = context.status.started_shards(id);
        if shares.is_empty() {
            shares.push(Share { index: 0, of: 1 });
        }
        for share in shares {
            let mut progress = Progress { at_ms: unix_ms(), ..Progress::default() };
            for ((topic, partition), audit) in &self.shared.state().partitions {
                if share.index_of(topic, *partition) == share.index && audit.is_worth_storing() {
                    progress.topics.entry(topic.clone()).or_default().insert(*partition, audit.stored());
                }
            }
            let document = PROGRESS.with_id(format!("{}-of-{}", share.index, share.of));
            if context.control.intact_document(id, &document).unwrap_or_default().topics != progress.topics {
                context.control.write_document(id, &document, &progress).await?;
            }
        }
        Ok(())
    }
}

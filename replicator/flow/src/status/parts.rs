//! What the parts of a flow that run here add to its status.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_replicator_core::copy::StateName;
use strait_replicator_core::shares::{Shard, Share, Traffic};
use tokio::time::Instant;

use super::clusters::{ClusterFailure, Clusters};
use super::errors::Errors;
use super::leaders::{WithoutLeader, with_leaderless};
use super::partitions::TotalLag;
use super::topics::problem_of;
use super::traffic::Link;
use super::{DaemonStatus, ErrorStatus, FlowStatus, HiddenTopic, PartitionStatus, SourceEnd, Subject};

/// How much of a flow's status a caller needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    Totals,
    Partitions,
}

/// One shard, as its copy task and those around it see it.
#[derive(Clone, Debug)]
pub struct ShardStatus {
    pub state: StateName,
    pub errors: Errors,
    pub records_total: u64,
    pub bytes_total: u64,
    pub repeated_records_total: u64,
    pub records_per_second: f64,
    pub bytes_per_second: f64,
    /// Totals of earlier runs of the part.
    records_before: u64,
    bytes_before: u64,
    repeated_before: u64,
    /// Of batches between fetch and acknowledgement.
    pub buffered_bytes: usize,
    pub buffer_limit_bytes: Option<usize>,
    pub source_link: Link,
    pub target_link: Link,
    /// None before it is known which they are.
    pub(super) partitions: Option<Vec<PartitionStatus>>,
    /// `partitions` has all that the source had at this time.
    pub(crate) topics_listed_at_ms: Option<i64>,
    /// When each broker of the source last answered a fetch.
    answered: BTreeMap<i32, Instant>,
    pub(super) without_leader: BTreeMap<(String, i32), WithoutLeader>,
    /// With the partitions that belong to this shard.
    pub(crate) hidden_topics: Vec<HiddenTopic>,
}

impl ShardStatus {
    fn new() -> Self {
        Self {
            state: StateName::Waiting,
            errors: Errors::default(),
            records_total: 0,
            bytes_total: 0,
            repeated_records_total: 0,
            records_per_second: 0.0,
            bytes_per_second: 0.0,
            records_before: 0,
            bytes_before: 0,
            repeated_before: 0,
            buffered_bytes: 0,
            buffer_limit_bytes: None,
            source_link: Link::default(),
            target_link: Link::default(),
            partitions: None,
            topics_listed_at_ms: None,
            answered: BTreeMap::new(),
            without_leader: BTreeMap::new(),
            hidden_topics: Vec::new(),
        }
    }

    /// The part starts over: nothing moves until it has, and totals count on.
    pub fn restart(&mut self) {
        self.state = StateName::Waiting;
        self.records_before += std::mem::take(&mut self.records_total);
        self.bytes_before += std::mem::take(&mut self.bytes_total);
        self.repeated_before += std::mem::take(&mut self.repeated_records_total);
        self.buffered_bytes = 0;
        (self.source_link, self.target_link) = Default::default();
        self.see_answers();
        for partition in self.partitions.iter_mut().flatten() {
            // Answers to the next run confirm no end that this one saw.
            partition.fetched_from = None;
            if partition.is_moving() {
                partition.state = StateName::Waiting;
            }
        }
    }

    /// Another instance copies the part: what was known here of its partitions is old.
    pub fn leave_to_others(&mut self, state: StateName) {
        self.state = state;
        (self.records_per_second, self.bytes_per_second) = (0.0, 0.0);
        (self.partitions, self.topics_listed_at_ms) = (None, None);
        self.without_leader.clear();
        self.hidden_topics.clear();
    }

    /// A paused shard retries nothing, so its errors would never end.
    pub(crate) fn pause(&mut self) {
        self.leave_to_others(StateName::Paused);
        self.errors = Errors::default();
    }

    /// Brokers of the source answered fetches: what that lists partitions is found out when somebody looks.
    pub(crate) fn set_answered(&mut self, answered: BTreeMap<i32, Instant>) {
        self.answered = answered;
    }

    fn see_answers(&mut self) {
        for partition in self.partitions.iter_mut().flatten() {
            let answered_at = partition.fetched_from.and_then(|broker| self.answered.get(&broker));
            if let (Some(end), Some(at)) = (partition.end, answered_at) {
                partition.see_end(SourceEnd { at: *at, ..end });
            }
        }
    }

    /// Whether each of these partitions is shown.
    pub(crate) fn shows_all(&self, wanted: &BTreeSet<(&str, i32)>) -> bool {
        let is_wanted = |one: &&PartitionStatus| wanted.contains(&(one.topic.as_str(), one.partition));
        self.partitions.as_ref().is_some_and(|shown| shown.iter().filter(is_wanted).count() == wanted.len())
    }

    /// Takes in the states of partitions. The part's state is that of the worst, or `moving` where all move.
    pub fn show_partitions(&mut self, partitions: Vec<PartitionStatus>, moving: StateName) {
        self.partitions = Some(with_leaderless(partitions, self.partitions.as_ref(), &self.without_leader));
        self.update_partitions(Vec::new(), moving);
    }

    /// Replaces some of the partitions that were [shown](Self::show_partitions), each by its index in that list.
    pub(crate) fn update_partitions(&mut self, changed: Vec<(usize, PartitionStatus)>, moving: StateName) {
        let Some(partitions) = &mut self.partitions else { return };
        for (index, partition) in changed {
            if let Some(shown) = partitions.get_mut(index) {
                *shown = partition;
            }
        }
        // Where only some partitions are paused the others tell more.
        let states = partitions.iter().map(|partition| partition.state);
        let worst = states.min_by_key(|state| match state {
            StateName::Paused => u8::MAX,
            state => urgency(*state),
        });
        self.state = match worst {
            None => StateName::Waiting,
            Some(StateName::Running) => moving,
            Some(state) => state,
        };
    }
}

/// Of several states the lowest tells most: what holds all of a flow up, then what needs a person, then what passes.
fn urgency(state: StateName) -> u8 {
    match state {
        StateName::Unreachable => 0,
        StateName::Unauthorized => 1,
        StateName::Fenced
        | StateName::RetentionGap
        | StateName::Recreated
        | StateName::Truncated
        | StateName::Diverged
        | StateName::Refused
        | StateName::Skipped => 2,
        StateName::Shifted | StateName::BlockedByTransaction | StateName::Paused => 3,
        StateName::Padding | StateName::Waiting => 4,
        StateName::Throttled => 5,
        StateName::Running => 6,
        StateName::Standby => 7,
    }
}

/// The parts that run here, and what those that no longer do have copied.
#[derive(Clone, Debug, Default)]
pub(super) struct Shards {
    running: BTreeMap<Shard, ShardStatus>,
    records_before: u64,
    bytes_before: u64,
    repeated_before: u64,
}

impl Shards {
    /// The most telling state. Nothing where no part runs. That some parts still start tells least.
    fn state(&self) -> Option<StateName> {
        let order = |state: &StateName| if *state == StateName::Waiting { u8::MAX } else { urgency(*state) };
        let state = |shard: &ShardStatus| match shard.errors.has_replaced_cluster() && !is_held(shard.state) {
            true => StateName::Unreachable,
            false => shard.state,
        };
        self.running.values().map(state).min_by_key(order)
    }

    pub(super) fn partitions(&self) -> impl Iterator<Item = &PartitionStatus> + Clone {
        self.running.values().flat_map(|shard| &shard.partitions).flatten()
    }

    pub(super) fn partitions_mut(&mut self) -> impl Iterator<Item = &mut PartitionStatus> {
        self.running.values_mut().flat_map(|shard| &mut shard.partitions).flatten()
    }

    pub(super) fn see_answers(&mut self) {
        self.running.values_mut().for_each(ShardStatus::see_answers);
    }

    /// How many of them no other daemon runs.
    fn owned(&self) -> usize {
        self.running
            .values()
            .filter(|shard| ![StateName::Standby, StateName::Fenced].contains(&shard.state))
            .count()
    }

    /// The earliest of the shards that no other daemon runs, unless one of them has none.
    fn topics_listed_at_ms(&self) -> Option<i64> {
        let own = self
            .running
            .values()
            .filter(|shard| ![StateName::Standby, StateName::Fenced].contains(&shard.state));
        own.map(|shard| shard.topics_listed_at_ms).min().flatten()
    }

    pub(super) fn have_partitions(&self) -> bool {
        self.running.values().any(|shard| shard.partitions.is_some())
    }
}

impl FlowStatus {
    /// With what its parts add, as it is shown. Parts change far more often than somebody looks.
    pub(super) fn merged(&mut self, clusters: &Clusters, detail: Detail) -> Self {
        let (parts, measured) = (std::mem::take(&mut self.parts), std::mem::take(&mut self.measured));
        let mut merged = self.clone();
        (self.parts, self.measured) = (parts, measured);
        let parts = &self.parts;
        merged.state = parts.state().unwrap_or(self.state);
        merged.is_synced_elsewhere = self.leaves_first_shard_to_others();
        merged.runs_elsewhere = self.leaves_shards_to_others();
        if merged.state == StateName::Standby && parts.running.is_empty() && self.inactive.is_some() {
            // This worker has no shard that would show the hold.
            merged.state = StateName::Paused;
        }
        if merged.state == StateName::Standby {
            // The list dates from when this instance last ran the flow.
            merged.not_copied = Arc::default();
        } else if self.inactive.is_some() {
            // A flow whose clients have left does not refresh its topics, so their problems may have been solved since.
            merged.not_copied =
                Arc::new(self.not_copied.iter().filter(|topic| !topic.state.is_problem()).cloned().collect());
        }
        merged.topics_listed_at_ms = match parts.have_partitions() {
            true => parts.topics_listed_at_ms(),
            false => self.measured.topics_listed_at_ms,
        };
        merged.records_total = parts.records_before;
        merged.bytes_total = parts.bytes_before;
        merged.repeated_records_total = parts.repeated_before;
        if parts.have_partitions() || parts.running.values().any(|shard| !shard.hidden_topics.is_empty()) {
            merged.hidden_topics =
                parts.running.values().flat_map(|shard| shard.hidden_topics.clone()).collect();
        }
        if merged.has_hidden_topics() {
            merged.list_hidden_as_not_copied();
            if !is_held(merged.state) && ![StateName::Unreachable, StateName::Standby].contains(&merged.state)
            {
                merged.state = StateName::Unauthorized;
            }
        }
        for shard in parts.running.values() {
            merged.add_errors(&shard.errors);
            merged.records_total += shard.records_before + shard.records_total;
            merged.bytes_total += shard.bytes_before + shard.bytes_total;
            merged.repeated_records_total += shard.repeated_before + shard.repeated_records_total;
            merged.records_per_second += shard.records_per_second;
            merged.bytes_per_second += shard.bytes_per_second;
            merged.buffered_bytes += shard.buffered_bytes;
            merged.buffer_limit_bytes = merged.buffer_limit_bytes.max(shard.buffer_limit_bytes);
            merged.source_link.add(shard.source_link);
            merged.target_link.add(shard.target_link);
        }
        merged.set_partitions(self, detail);
        merged.see_clusters(clusters);
        merged.forget_lag_if_resting();
        merged.errors.sort_by_key(|error| error.subject);
        merged.last_error = merged.errors.first().map(|error| error.error.clone());
        if let Some(problem) = problem_of(&merged.not_copied) {
            // Nothing measures the lag of a topic that cannot be copied.
            merged.lag_records.take_if(|records| *records == 0);
            merged.last_error.get_or_insert(problem);
        }
        merged.last_error = merged.last_error.or_else(|| self.moved_topics_problem.clone());
        merged.last_error_at_ms = merged.errors.first().map(|error| error.at_ms);
        merged
    }

    /// Whether other daemons keep copying. What they have stored about their lag is then outdated, and counts only once the source is lost.
    pub fn is_copied_by_others(&self) -> bool {
        self.runs_elsewhere && self.errors.iter().all(|error| error.subject != Subject::Source)
    }

    fn leaves_shards_to_others(&self) -> bool {
        let (running, own) = (&self.parts.running, self.parts.owned());
        self.leaves_first_shard_to_others()
            || running.keys().filter_map(|shard| shard.share).any(|share| usize::from(share.of) > own)
    }

    fn leaves_first_shard_to_others(&self) -> bool {
        match self.parts.running.iter().find(|(shard, _)| shard.is_first()) {
            Some((_, first)) => [StateName::Standby, StateName::Fenced].contains(&first.state),
            None => !self.parts.running.is_empty() || self.state == StateName::Standby,
        }
    }

    /// Shares of a flow often meet the same error.
    fn add_errors(&mut self, errors: &Errors) {
        for error in errors.iter() {
            if !self.errors.iter().any(|known| (known.subject, &known.error) == (error.subject, &error.error))
            {
                self.errors.push(error.clone());
            }
        }
    }

    /// Takes over the partitions that the parts of `flow` list, else those whose positions are stored, and sums their lag.
    fn set_partitions(&mut self, flow: &mut Self, detail: Detail) {
        let (hidden, unmeasured) = (self.hidden_names(), self.hidden_partitions());
        let is_shown = |one: &&PartitionStatus| !hidden.contains(one.topic.as_str());
        let recent = flow.recent_total().filter(|_| detail == Detail::Totals && hidden.is_empty());
        let total = recent.unwrap_or_else(|| {
            flow.measure_partitions();
            let total = TotalLag::of(flow.listed().filter(is_shown).chain(&unmeasured));
            flow.measured.total = Some((total, Instant::now()));
            total
        });
        let shown = flow.listed().filter(is_shown);
        let mut partitions = Vec::new();
        if detail == Detail::Partitions {
            let mut rows = Vec::from_iter(
                shown
                    .map(|one| (one, !flow.parts.have_partitions()))
                    .chain(unmeasured.iter().map(|one| (one, false))),
            );
            if flow.parts.running.len() > 1 || !hidden.is_empty() {
                rows.sort_by_key(|(one, _)| (&one.topic, one.partition));
            }
            let copy = |(one, is_stored): (&PartitionStatus, bool)| match is_stored {
                true => one.clone().in_state(self.state, String::new()),
                false => one.clone(),
            };
            partitions = rows.into_iter().map(copy).collect();
        }
        let is_known = flow.parts.have_partitions() || flow.measured.partitions.is_some();
        (self.lag_records, self.lag_seconds) =
            (total.records().filter(|_| is_known), total.seconds().filter(|_| is_known));
        (self.partition_count, self.lag_measured_at_ms, self.partitions) =
            (total.partitions, total.measured_at_ms, partitions);
    }

    /// What needs a cluster that does not answer does not move, whatever it knows of that itself.
    fn see_clusters(&mut self, clusters: &Clusters) {
        for (subject, alias) in [(Subject::Source, &self.source), (Subject::Target, &self.target)] {
            let failure = failure_of(clusters, alias);
            self.errors.extend(failure.map(|failure| failure.as_error(subject, alias)));
            let error = self.errors.iter().rfind(|error| error.subject == subject);
            if let Some(ErrorStatus { error, .. }) = error.filter(|_| !is_held(self.state)) {
                self.state = failure.map_or(StateName::Unreachable, |failure| failure.state);
                for partition in self.partitions.iter_mut().filter(|partition| partition.is_moving()) {
                    partition.state = self.state;
                    partition.detail.clone_from(error);
                }
            }
        }
        // Nobody knows what a source that does not answer has accepted since, and the ends of another cluster say nothing.
        let is_replaced = failure_of(clusters, &self.source).is_none();
        if self.errors.iter().any(|error| error.subject == Subject::Source) {
            let lags = self.partitions.iter_mut().map(|partition| &mut partition.lag_records);
            for lag in lags.chain([&mut self.lag_records]) {
                lag.take_if(|records| *records == 0 || is_replaced);
            }
        }
    }

    /// The state that it is shown with. Parts can be asked for it often, as nothing else is looked at.
    fn state_now(&self, clusters: &Clusters) -> StateName {
        let state = self.parts.state().unwrap_or(self.state);
        let failure = failure_of(clusters, &self.target).or_else(|| failure_of(clusters, &self.source));
        failure.filter(|_| !is_held(state)).map_or(state, |failure| failure.state)
    }

    /// Whether an entry of `errors` only names the flow's owner, as a standby does. That does not keep the flow from copying. A daemon
    /// that runs some shards also names the owner of the others.
    pub fn only_names_owner(&self, error: &ErrorStatus) -> bool {
        (error.subject, self.state) == (Subject::Owner, StateName::Standby) || error.names_owner()
    }

    /// Why nothing of the flow is copied, where that is not wanted.
    pub fn not_ready(&self) -> Option<String> {
        let is_copied = || self.partitions.iter().any(|partition| partition.state == StateName::Running);
        let is_ready = match self.state {
            StateName::Unreachable => false,
            // Some topics may be forbidden.
            StateName::Unauthorized => is_copied(),
            _ => true,
        };
        let reason = self.last_error.as_ref().map_or(String::new(), |error| format!(": {error}"));
        (!is_ready).then(|| format!("flow {} is {}{reason}", self.id, self.state))
    }
}

fn failure_of<'a>(clusters: &'a Clusters, alias: &str) -> Option<&'a ClusterFailure> {
    clusters.get(alias)?.failure.as_ref()
}

/// It does not need its clusters.
fn is_held(state: StateName) -> bool {
    [StateName::Paused, StateName::Fenced].contains(&state)
}

impl DaemonStatus {
    /// The state of each flow, for those who look often.
    pub fn states(&self) -> BTreeMap<String, StateName> {
        let clusters = self.clusters().clone();
        self.lock().iter().map(|(id, flow)| (id.clone(), flow.state_now(&clusters))).collect()
    }

    /// Whether another daemon syncs the flow's topics, groups and ACLs.
    pub fn is_synced_elsewhere(&self, flow: &str) -> bool {
        self.lock().get(flow).is_some_and(FlowStatus::leaves_first_shard_to_others)
    }

    /// The opposite, except that an unknown flow is synced nowhere.
    pub fn is_synced_here(&self, flow: &str) -> bool {
        self.lock().get(flow).is_some_and(|flow| !flow.leaves_first_shard_to_others())
    }

    /// Whether other daemons run some or all of the flow's shards.
    pub fn runs_elsewhere(&self, flow: &str) -> bool {
        self.lock().get(flow).is_some_and(FlowStatus::leaves_shards_to_others)
    }

    /// Whether this daemon runs any of the flow's shards.
    pub fn runs_here(&self, flow: &str) -> bool {
        self.lock().get(flow).is_some_and(|flow| flow.parts.owned() > 0)
    }

    /// The shards of a divided flow that run here and know their partitions.
    pub fn started_shards(&self, flow: &str) -> Vec<Share> {
        let flows = self.lock();
        let running = flows.get(flow).into_iter().flat_map(|flow| &flow.parts.running);
        running
            .filter(|(_, status)| status.partitions.is_some())
            .filter_map(|(shard, _)| shard.share)
            .collect()
    }

    /// Changes one part's status; unknown flows are ignored.
    pub fn update_shard(&self, shard: &Shard, change: impl FnOnce(&mut ShardStatus)) {
        self.update(&shard.flow, |flow| {
            change(flow.parts.running.entry(shard.clone()).or_insert_with(ShardStatus::new));
        });
    }

    /// Whether the part must show all of its partitions again. How one without a leader is shown depends on how long that lasts.
    pub(crate) fn needs_all_partitions(&self, shard: &Shard) -> bool {
        self.with_shard(shard, |shard| !shard.without_leader.is_empty() || shard.partitions.is_none())
            .unwrap_or(true)
    }

    /// What a shard copies now. `None` until it knows its partitions.
    pub fn shard_traffic(&self, shard: &Shard) -> Option<Traffic> {
        self.with_shard(shard, |shard| {
            let lags = shard
                .partitions
                .as_ref()?
                .iter()
                .filter_map(|one| Some((one.end?.offset - one.position?).max(0)));
            let record_bytes = shard.bytes_total as f64 / shard.records_total.max(1) as f64;
            Some(Traffic {
                bytes_per_second: shard.bytes_per_second,
                backlog_bytes: lags.map(|lag| lag as f64).sum::<f64>() * record_bytes,
            })
        })?
    }

    pub(crate) fn with_shard<T>(&self, shard: &Shard, read: impl FnOnce(&ShardStatus) -> T) -> Option<T> {
        self.lock().get(&shard.flow)?.parts.running.get(shard).map(read)
    }

    /// The part no longer runs here.
    pub fn remove_shard(&self, shard: &Shard) {
        self.threads.forget(&shard.to_string());
        self.update(&shard.flow, |flow| {
            if let Some(gone) = flow.parts.running.remove(shard) {
                flow.parts.records_before += gone.records_before + gone.records_total;
                flow.parts.bytes_before += gone.bytes_before + gone.bytes_total;
                flow.parts.repeated_before += gone.repeated_before + gone.repeated_records_total;
            }
            // After a change of `shards`, the new parts may start before the old ones are removed.
            let running = &flow.parts.running;
            if !running.keys().any(Shard::is_first) {
                flow.not_copied = Arc::default();
            }
            flow.losses
                .ledger
                .retain(|entry| running.keys().any(|part| part.has(&entry.topic, entry.partition)));
            // As long as no part runs here.
            flow.state = StateName::Standby;
        });
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use strait_replicator_core::copy::Side;

    use super::*;
    use crate::status::{TopicNotCopied, TopicState};

    #[test]
    fn an_answer_that_does_not_name_a_partition_confirms_its_end() {
        let (status, begun) = (DaemonStatus::default(), Instant::now());
        status.add("a--b", "a", "b");
        let (shard, at) = (Shard::whole("a--b"), |seconds| begun + Duration::from_secs(seconds));
        let partition = |index, broker| {
            let end = Some(SourceEnd { offset: 5, at: begun });
            PartitionStatus::new(("orders", index), "a.orders", Some(5), end, begun).fetched_from(broker)
        };
        status.update_shard(&shard, |shard| {
            shard.show_partitions(vec![partition(0, Some(1)), partition(1, None)], StateName::Running);
            shard.set_answered(BTreeMap::from([(1, at(60))]));
        });
        let shown = status.flow("a--b").expect("the flow").partitions;
        let measured: Vec<_> = shown.iter().map(|one| (one.end.map(|end| end.at), one.level_at)).collect();
        assert_eq!(measured, [(Some(at(60)), at(60)), (Some(begun), begun)]);
    }

    #[test]
    fn answers_confirm_no_end_of_a_partition_that_is_no_longer_fetched() {
        let loses_leader: fn(&mut ShardStatus) = |shard| {
            let (remote_topic, since) = ("a.orders".to_owned(), Instant::now());
            let missing = WithoutLeader { remote_topic, side: Side::Target, since };
            shard.without_leader.insert(("orders".to_owned(), 0), missing);
            shard.show_partitions(Vec::new(), StateName::Running);
        };
        for stop_fetching in [loses_leader, ShardStatus::restart] {
            let (status, begun) = (DaemonStatus::default(), Instant::now());
            status.add("a--b", "a", "b");
            let at = |seconds| begun + Duration::from_secs(seconds);
            let end = Some(SourceEnd { offset: 10, at: begun });
            let level = PartitionStatus::new(("orders", 0), "a.orders", Some(10), end, begun);
            status.update_shard(&Shard::whole("a--b"), |shard| {
                shard.show_partitions(vec![level.fetched_from(Some(1))], StateName::Running);
                stop_fetching(shard);
                shard.set_answered(BTreeMap::from([(1, at(2))]));
            });
            status.set_ends("a--b", vec![(("orders".to_owned(), 0), 15)], at(1));
            status.update_shard(&Shard::whole("a--b"), |shard| {
                shard.set_answered(BTreeMap::from([(1, at(3))]))
            });
            let shown = &status.flow("a--b").expect("the flow").partitions[0];
            assert_eq!((shown.lag_records, shown.end.map(|end| end.at)), (Some(5), Some(at(1))));
        }
    }

    #[test]
    fn a_flow_whose_source_was_replaced_is_unreachable() {
        let (status, shard, now) = (DaemonStatus::default(), Shard::whole("a--b"), Instant::now());
        status.add("a--b", "a", "b");
        let level = PartitionStatus::new(
            ("orders", 0),
            "a.orders",
            Some(5),
            Some(SourceEnd { offset: 5, at: now }),
            now,
        );
        let level = level.in_state(StateName::Running, String::new());
        status.update_shard(&shard, |shard| shard.show_partitions(vec![level], StateName::Running));
        status.report(&shard, Subject::Source, &"another cluster");
        let flow = status.flow("a--b").expect("the flow");
        assert_eq!(
            (flow.state, flow.partitions[0].state, flow.lag_records),
            (StateName::Unreachable, StateName::Unreachable, None)
        );
        assert_eq!(status.states()["a--b"], StateName::Unreachable);
    }

    #[test]
    fn the_lag_is_unknown_while_a_topic_is_refused() {
        let (status, now) = (DaemonStatus::default(), Instant::now());
        status.add("a--b", "a", "b");
        let end = Some(SourceEnd { offset: 5, at: now });
        let level = PartitionStatus::new(("orders", 0), "a.orders", Some(5), end, now);
        status.update_shard(&Shard::whole("a--b"), |shard| {
            shard.show_partitions(vec![level], StateName::Running)
        });
        for (state, lag) in [(TopicState::Excluded, Some(0)), (TopicState::Refused, None)] {
            let (topic, remote_topic, reason) = Default::default();
            let not_copied = Arc::new(vec![TopicNotCopied { topic, remote_topic, state, reason }]);
            status.update("a--b", |flow| flow.not_copied = not_copied);
            assert_eq!(status.flow("a--b").expect("the flow").lag_records, lag, "{state:?}");
        }
    }

    #[test]
    fn parts_are_shown_as_one_flow() {
        let status = DaemonStatus::default();
        status.add("a--b", "a", "b");
        let parts: Vec<Shard> = Shard::shares("a--b", 3).collect();
        let shown = || status.flow("a--b").expect("the flow");
        assert_eq!(shown().state, StateName::Waiting);
        for (index, (state, records)) in
            [(StateName::Running, 5), (StateName::Standby, 0), (StateName::Waiting, 7)]
                .into_iter()
                .enumerate()
        {
            status.update_shard(&parts[index], |shard| {
                shard.state = state;
                shard.records_total = records;
            });
        }
        assert_eq!((shown().state, shown().records_total), (StateName::Running, 12));
        status.update_shard(&parts[2], |shard| shard.state = StateName::Unreachable);
        assert_eq!(shown().state, StateName::Unreachable);
        status.remove_shard(&parts[2]);
        assert_eq!((shown().state, shown().records_total), (StateName::Running, 12));
        assert!(!shown().is_synced_elsewhere);
        status.remove_shard(&parts[0]);
        assert!(shown().is_synced_elsewhere);
        assert_eq!(shown().state, StateName::Standby);
        status.remove_shard(&parts[1]);
        assert_eq!((shown().state, shown().records_total), (StateName::Standby, 12));
    }

    #[test]
    fn a_summary_has_the_totals_of_the_partitions_as_they_were_last_updated() {
        let (status, shard, now) = (DaemonStatus::default(), Shard::whole("a--b"), Instant::now());
        status.add("a--b", "a", "b");
        let partition = |index, end, state| {
            PartitionStatus::new(
                ("orders", index),
                "a.orders",
                Some(5),
                Some(SourceEnd { offset: end, at: now }),
                now,
            )
            .in_state(state, String::new())
        };
        assert!(status.needs_all_partitions(&shard));
        status.update_shard(&shard, |shard| {
            shard.show_partitions(
                Vec::from_iter((0..3).map(|index| partition(index, 6, StateName::Running))),
                StateName::Running,
            );
            shard.update_partitions(vec![(1, partition(1, 15, StateName::Refused))], StateName::Running);
        });
        assert!(!status.needs_all_partitions(&shard));
        let (whole, summary) =
            (status.flow("a--b").expect("the flow"), status.summary("a--b").expect("the flow"));
        for flow in [&whole, &summary] {
            assert_eq!(
                (flow.state, flow.partition_count, flow.lag_records),
                (StateName::Refused, 3, Some(12))
            );
        }
        assert_eq!(
            Vec::from_iter(whole.partitions.iter().map(|one| one.lag_records)),
            [Some(1), Some(10), Some(1)]
        );
        assert!(summary.partitions.is_empty());
    }

    #[test]
    fn the_state_alone_is_that_of_the_whole() {
        let status = DaemonStatus::default();
        status.add("a--b", "a", "b");
        let shard = Shard::whole("a--b");
        let failed = |state| Err((state, "no answer".to_owned()));
        for state in [StateName::Running, StateName::Paused, StateName::Fenced] {
            for source in [Ok(()), failed(StateName::Unreachable)] {
                for target in [Ok(()), failed(StateName::Unauthorized)] {
                    status.update_shard(&shard, |shard| shard.state = state);
                    status.set_cluster("a", source.clone());
                    status.set_cluster("b", target);
                    let shown = status.flow("a--b").expect("the flow").state;
                    assert_eq!(status.states().get("a--b"), Some(&shown), "{state} {source:?}");
                }
            }
        }
    }
}

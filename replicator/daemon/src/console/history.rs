//! The last hour of each flow, and of some topics, in memory: a point each 10 s. That takes at most 12 kB for each flow, 3 MB for
//! topics and 100 kB for the events of each flow; besides, some 100 bytes for each topic there is.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use strait_console::view::{Event, EventKind, Point, TopicRate};
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::status::{DaemonStatus, FlowStatus, PartitionStatus};
use tokio::time::{MissedTickBehavior, interval};

use crate::blocking::Blocking;

pub(super) const HOUR_MS: i64 = 3_600_000;
const LOOK_INTERVAL: Duration = Duration::from_secs(10);
/// The topics of a flow with more partitions are left out of some looks, so that the history costs no more for a larger flow.
const PARTITIONS_PER_LOOK: usize = 40_000;
/// An hour of looks.
const MOST_SAMPLES: usize = 360;
/// Topics with an hour of their own, of all flows together.
const MOST_TOPICS: usize = 300;
/// Events of a flow.
const MOST_EVENTS: usize = 300;

/// Looks at the status until nobody has the history any more.
pub(super) fn start(status: DaemonStatus, blocking: Blocking) -> SharedHistory {
    let history = SharedHistory::default();
    let kept = Arc::downgrade(&history.0);
    tokio::spawn(async move {
        let mut looks = interval(LOOK_INTERVAL);
        looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        for number in 0..usize::MAX {
            looks.tick().await;
            let (Some(history), status) = (kept.upgrade(), status.clone()) else { return };
            let look = move || {
                let flows = flows_of_look(&status, number);
                SharedHistory(history).lock().look(unix_ms(), &flows);
            };
            blocking.run(look).await;
        }
    });
    history
}

/// All flows, with the partitions of those whose topics are due.
fn flows_of_look(status: &DaemonStatus, number: usize) -> Vec<FlowStatus> {
    let flows = status.summaries().into_iter().map(|summary| {
        let is_due = number.is_multiple_of(summary.partition_count.div_ceil(PARTITIONS_PER_LOOK).max(1));
        is_due.then(|| status.flow(&summary.id)).flatten().unwrap_or(summary)
    });
    flows.collect()
}

#[derive(Clone, Debug, Default)]
pub(super) struct SharedHistory(Arc<Mutex<History>>);

/// What is known of a flow, the oldest first.
#[derive(Debug, Default)]
pub(super) struct FlowHistory {
    pub(super) flow: Vec<Point>,
    /// Of the topic that was asked for.
    pub(super) topic: Vec<Point>,
    pub(super) topic_rates: Vec<TopicRate>,
    pub(super) events: Vec<Event>,
}

impl SharedHistory {
    pub(super) fn of_flow(&self, flow: &str, topic: Option<&str>) -> FlowHistory {
        self.lock().flows.get(flow).map(|known| known.shown(topic)).unwrap_or_default()
    }

    fn lock(&self) -> MutexGuard<'_, History> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Debug, Default)]
struct History {
    flows: BTreeMap<String, KnownFlow>,
}

#[derive(Debug, Default)]
struct KnownFlow {
    is_resuming: bool,
    state: Option<&'static str>,
    /// Lag in records and seconds, records and bytes per second.
    samples: Samples<4>,
    topics: BTreeMap<String, KnownTopic>,
    events: VecDeque<Event>,
}

#[derive(Debug)]
struct KnownTopic {
    /// What stops some of its partitions.
    problem: Option<StateName>,
    /// The sum of its positions, of how many partitions, and when.
    position: (i64, usize, i64),
    records_per_second: Option<f64>,
    /// Lag in records, and records per second. None where others have the room.
    samples: Option<Samples<2>>,
}

/// Values at times. What is not known is NaN.
#[derive(Debug)]
struct Samples<const N: usize>(VecDeque<(i64, [f32; N])>);

impl<const N: usize> Default for Samples<N> {
    fn default() -> Self {
        Self(VecDeque::new())
    }
}

impl<const N: usize> Samples<N> {
    fn add(&mut self, at_ms: i64, values: [Option<f64>; N]) {
        while self.0.len() >= MOST_SAMPLES
            || self.0.front().is_some_and(|(known, _)| *known <= at_ms - HOUR_MS)
        {
            self.0.pop_front();
        }
        self.0.push_back((at_ms, values.map(|value| value.map_or(f32::NAN, |value| value as f32))));
    }

    /// Nothing was to be done, as of the last look.
    fn is_idle(&self) -> bool {
        self.0.back().is_none_or(|(_, values)| {
            values.iter().all(|value| known(*value).is_none_or(|value| value == 0.0))
        })
    }
}

fn known(value: f32) -> Option<f32> {
    Some(value).filter(|value| !value.is_nan())
}

impl History {
    /// Takes in how flows are now.
    fn look(&mut self, now_ms: i64, flows: &[FlowStatus]) {
        self.flows.retain(|id, _| flows.iter().any(|flow| flow.id == *id));
        let kept = self.flows.values().flat_map(|flow| flow.topics.values());
        let mut room = MOST_TOPICS.saturating_sub(kept.filter(|topic| topic.samples.is_some()).count());
        for flow in flows {
            self.flows.entry(flow.id.clone()).or_default().look(now_ms, flow, &mut room);
        }
    }
}

/// A paused flow measures its lag from the start of the pause or of this daemon, so only the stored history knows how far it can reach back.
pub(super) fn lag_seconds(status: &FlowStatus, now_ms: i64) -> Option<f64> {
    if status.state != StateName::Paused || status.lag_records == Some(0) {
        return status.lag_seconds;
    }
    Some(status.lag_seconds?.max(now_ms.saturating_sub(status.proven_at_ms?) as f64 / 1_000.0))
}

impl KnownFlow {
    fn look(&mut self, now_ms: i64, flow: &FlowStatus, room: &mut usize) {
        // For a moment after its hold, a flow still has the positions at which it has rested.
        self.is_resuming = flow.is_resting() || self.is_resuming && flow.state != StateName::Running;
        let lag = [flow.lag_records.map(|records| records as f64), lag_seconds(flow, now_ms)];
        let [lag_records, lag_seconds] =
            lag.map(|value| value.filter(|_| !self.is_resuming || flow.state != StateName::Paused));
        let values = [lag_records, lag_seconds, Some(flow.records_per_second), Some(flow.bytes_per_second)];
        self.samples.add(now_ms, values);
        // A flow at its limit is throttled in about every other look, which would crowd out all other events.
        let state =
            if flow.state == StateName::Throttled { StateName::Running.as_str() } else { flow.shown_state() };
        if let Some(from) = self.state.replace(state).filter(|from| *from != state) {
            let reason = flow.last_error.clone().filter(|_| flow.state != StateName::Running);
            self.add_event(now_ms, flow, None, (from, state), reason.unwrap_or_default());
        }
        let is_summary = flow.partitions.is_empty() && flow.partition_count > 0;
        if !is_summary {
            self.look_at_topics(now_ms, flow, room);
        }
        while self.events.len() > MOST_EVENTS
            || self.events.front().is_some_and(|one| one.at_ms <= now_ms - HOUR_MS)
        {
            self.events.pop_front();
        }
    }

    fn look_at_topics(&mut self, now_ms: i64, flow: &FlowStatus, room: &mut usize) {
        let mut by_topic: BTreeMap<&str, Vec<&PartitionStatus>> = BTreeMap::new();
        for partitions in flow.partitions.chunk_by(|one, next| one.topic == next.topic) {
            by_topic.entry(&partitions[0].topic).or_default().extend(partitions);
        }
        let before = self.topics.len();
        self.topics.retain(|name, topic| {
            let is_there = by_topic.contains_key(name.as_str());
            *room += usize::from(!is_there && topic.samples.is_some());
            is_there
        });
        let is_first = before == 0;
        for (name, partitions) in by_topic {
            let stopped = partitions.iter().find(|partition| is_problem(partition.state));
            let problem = stopped.map(|partition| partition.state);
            let known = self
                .topics
                .entry(name.to_owned())
                .or_insert_with(|| KnownTopic::new(problem.filter(|_| is_first)));
            let from = std::mem::replace(&mut known.problem, problem);
            known.measure(now_ms, &partitions, room);
            if from != problem {
                let name_of = |problem: Option<StateName>| problem.unwrap_or(StateName::Running).as_str();
                let states = (name_of(from), name_of(problem));
                let reason = stopped.map(|partition| partition.detail.clone()).unwrap_or_default();
                self.add_event(now_ms, flow, Some(name), states, reason);
            }
        }
        self.make_room(room);
    }

    /// Topics in which something happens take the places of idle ones.
    fn make_room(&mut self, room: &mut usize) {
        let is_busy = |topic: &KnownTopic| {
            topic.samples.is_none() && topic.records_per_second.is_some_and(|rate| rate > 0.0)
        };
        let mut wanted = self.topics.values().filter(|topic| is_busy(topic)).count().saturating_sub(*room);
        for topic in self.topics.values_mut() {
            if wanted > 0 && topic.samples.as_ref().is_some_and(Samples::is_idle) {
                topic.samples = None;
                *room += 1;
                wanted -= 1;
            }
        }
    }

    fn add_event(
        &mut self,
        at_ms: i64,
        flow: &FlowStatus,
        topic: Option<&str>,
        (from, to): (&'static str, &'static str),
        reason: String,
    ) {
        let kind = EventKind::State { topic: topic.map(str::to_owned), from, to, reason };
        self.events.push_back(Event { at_ms, flow: flow.id.clone(), kind });
    }

    fn shown(&self, topic: Option<&str>) -> FlowHistory {
        let point = |(at_ms, [lag_records, lag_seconds, records, bytes]): &(i64, [f32; 4])| Point {
            at_ms: *at_ms,
            lag_records: known(*lag_records),
            lag_seconds: known(*lag_seconds),
            records_per_second: known(*records),
            bytes_per_second: known(*bytes),
        };
        let of_topic = |(at_ms, [lag_records, records]): &(i64, [f32; 2])| Point {
            at_ms: *at_ms,
            lag_records: known(*lag_records),
            lag_seconds: None,
            records_per_second: known(*records),
            bytes_per_second: None,
        };
        let samples = topic.and_then(|topic| self.topics.get(topic)?.samples.as_ref());
        let rates = self.topics.iter().filter_map(|(topic, known)| {
            Some(TopicRate { topic: topic.clone(), records_per_second: known.records_per_second? })
        });
        FlowHistory {
            flow: self.samples.0.iter().map(point).collect(),
            topic: samples.map(|samples| samples.0.iter().map(of_topic).collect()).unwrap_or_default(),
            topic_rates: rates.collect(),
            events: self.events.iter().cloned().collect(),
        }
    }
}

impl KnownTopic {
    fn new(problem: Option<StateName>) -> Self {
        Self { problem, position: (0, 0, 0), records_per_second: None, samples: None }
    }

    /// The rate is by how far positions moved since the last look.
    fn measure(&mut self, now_ms: i64, partitions: &[&PartitionStatus], room: &mut usize) {
        let positions = partitions.iter().filter_map(|partition| partition.position);
        let position = (positions.clone().fold(0, i64::saturating_add), positions.count(), now_ms);
        let (sum, count, at_ms) = std::mem::replace(&mut self.position, position);
        let is_comparable = count == position.1 && count > 0 && position.0 >= sum && now_ms > at_ms;
        self.records_per_second =
            is_comparable.then(|| (position.0 - sum) as f64 * 1000.0 / (now_ms - at_ms) as f64);
        // What is idle and had to make room does not take it back.
        let is_idle = self.records_per_second == Some(0.0);
        if self.samples.is_none() && !is_idle && *room > 0 {
            *room -= 1;
            self.samples = Some(Samples::default());
        }
        let lags = partitions.iter().map(|partition| partition.lag_records);
        let lag: Option<i64> = lags.sum();
        if let Some(samples) = &mut self.samples {
            samples.add(now_ms, [lag.map(|records| records as f64), self.records_per_second]);
        }
    }
}

/// What stops a partition alone. Other states are those of the whole flow, or pass.
pub(super) fn is_problem(state: StateName) -> bool {
    matches!(
        state,
        StateName::Refused
            | StateName::RetentionGap
            | StateName::Recreated
            | StateName::Truncated
            | StateName::Diverged
    )
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    fn partition(topic: &str, position: i64, state: StateName) -> PartitionStatus {
        let partition = PartitionStatus::new((topic, 0), topic, Some(position), None, Instant::now());
        partition.in_state(state, "too large".to_owned())
    }

    fn flow(state: StateName, partitions: Vec<PartitionStatus>) -> FlowStatus {
        let status = DaemonStatus::default();
        status.add("a--b", "a", "b");
        let mut flow = status.flow("a--b").expect("the flow");
        (flow.state, flow.partitions) = (state, partitions);
        flow
    }

    #[test]
    fn changes_of_states_are_events_of_the_last_hour() {
        let mut history = History::default();
        let orders = |state| vec![partition("orders", 5, state)];
        let looks = [
            (0, flow(StateName::Waiting, vec![])),
            (10_000, flow(StateName::Running, orders(StateName::Running))),
            (20_000, flow(StateName::Refused, orders(StateName::Refused))),
            (30_000, flow(StateName::Refused, orders(StateName::Refused))),
        ];
        for (at_ms, flow) in looks {
            history.look(at_ms, &[flow]);
        }
        let events = |history: &History| {
            let events = history.flows["a--b"].events.iter();
            let event = |event: &Event| match &event.kind {
                EventKind::State { topic, from, to, .. } => (event.at_ms, topic.clone(), *from, *to),
                other => panic!("{other:?}"),
            };
            events.map(event).collect::<Vec<_>>()
        };
        let topic = || Some("orders".to_owned());
        let stopped = [(20_000, None, "running", "refused"), (20_000, topic(), "running", "refused")];
        assert_eq!(events(&history)[0], (10_000, None, "waiting", "running"));
        assert_eq!(events(&history)[1..], stopped);
        history.look(10_000 + HOUR_MS, &[flow(StateName::Refused, orders(StateName::Refused))]);
        assert_eq!(events(&history), stopped);
        history.look(10_001 + HOUR_MS, &[]);
        assert!(history.flows.is_empty());
    }

    #[test]
    fn rates_of_topics_are_by_their_positions() {
        let mut history = History::default();
        let mut rate = |at_ms, position| {
            history.look(
                at_ms,
                &[flow(StateName::Running, vec![partition("orders", position, StateName::Running)])],
            );
            history.flows["a--b"].shown(None).topic_rates.first().map(|rate| rate.records_per_second)
        };
        let table = [(0, 100, None), (10_000, 600, Some(50.0)), (20_000, 600, Some(0.0)), (30_000, 0, None)];
        for (at_ms, position, expected) in table {
            assert_eq!(rate(at_ms, position), expected, "at {at_ms}");
        }
    }

    #[test]
    fn a_look_without_partitions_keeps_the_topics() {
        let mut history = History::default();
        let at = |position| flow(StateName::Running, vec![partition("orders", position, StateName::Running)]);
        let mut summary = flow(StateName::Running, Vec::new());
        summary.partition_count = 1;
        for (at_ms, flow) in [(0, at(0)), (10_000, summary), (20_000, at(400))] {
            history.look(at_ms, &[flow]);
        }
        let shown = history.flows["a--b"].shown(Some("orders"));
        assert_eq!((shown.flow.len(), shown.topic.len()), (3, 2));
        assert_eq!(shown.topic_rates[0].records_per_second, 20.0);
    }

    #[test]
    fn memory_is_bounded_and_goes_to_topics_in_which_something_happens() {
        let mut history = History::default();
        let topics = 2 * MOST_TOPICS;
        let look = |history: &mut History, second: i64| {
            // The last topic alone moves.
            let position = |index| if index + 1 == topics { second } else { 0 };
            let partitions = (0..topics)
                .map(|index| partition(&format!("t{index:04}"), position(index), StateName::Running));
            history.look(second * 1000, &[flow(StateName::Running, partitions.collect())]);
        };
        for second in 0..400 {
            look(&mut history, second);
        }
        let known = &history.flows["a--b"];
        let kept: Vec<&String> =
            known.topics.iter().filter(|(_, one)| one.samples.is_some()).map(|(name, _)| name).collect();
        assert_eq!(known.samples.0.len(), MOST_SAMPLES);
        assert!(kept.len() <= MOST_TOPICS && kept.contains(&&format!("t{:04}", topics - 1)), "{kept:?}");
    }
}

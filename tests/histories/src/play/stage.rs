//! What operators, applications and faults share: the world, the facts, the story and the failures.

use std::cell::{RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::Value;
use tokio::time::{Instant, sleep};
use ureq::http::Method;

use super::gateways::note_outages;
use super::observer::Observer;
use super::rest::{Answer, Rest};
use super::trace::Trace;
use super::{Outcome, Telling};
use crate::check::{self, Circumstance, Facts, Failure, LogId, Protection, Symptom};
use crate::history::{CatchUp, Setup, Topic};
use crate::kinds::template;
use crate::world::World;

/// The longest time between two looks at the clusters.
const LOOK_INTERVAL: Duration = Duration::from_secs(12);
const CATCH_UP_POLL: Duration = Duration::from_secs(3);
const CATCH_UP_LIMIT: Duration = Duration::from_secs(20);
/// The refusals of a daemon that tell the operator to send the request to another one.
const SEND_ELSEWHERE: [&str; 2] = ["not running on this instance", "to the instance that runs the flow"];

pub(super) struct Stage {
    pub(super) world: World,
    pub(super) observer: Observer,
    /// Whether the operator has paused, limited or removed something, and not yet undone that.
    pub(super) is_held_by_operator: bool,
    /// The topics whose retention an application has raised.
    pub(super) long_kept: BTreeSet<Topic>,
    pub(super) shared_facts: Rc<RefCell<Facts>>,
    pub(super) began: Instant,
    story: Vec<String>,
    kinds: BTreeSet<String>,
    telling: Telling,
    trace: Trace,
    failures: Vec<Failure>,
    circumstances_then: BTreeMap<Symptom, BTreeSet<Circumstance>>,
}

impl Stage {
    pub(super) fn new(setup: &Setup, world: World, telling: Telling) -> Self {
        Self {
            world,
            observer: Observer::new(setup),
            is_held_by_operator: false,
            long_kept: BTreeSet::new(),
            shared_facts: Rc::new(RefCell::new(Facts::new(setup))),
            began: Instant::now(),
            story: Vec::new(),
            kinds: BTreeSet::new(),
            telling,
            trace: Trace::default(),
            failures: Vec::new(),
            circumstances_then: BTreeMap::new(),
        }
    }

    pub(super) fn facts(&self) -> RefMut<'_, Facts> {
        self.shared_facts.borrow_mut()
    }

    pub(super) fn now(&self) -> Duration {
        self.began.elapsed()
    }

    /// The REST API of the first daemon that is running.
    pub(super) fn rest(&self) -> Option<Rest> {
        Rest::of_running_daemons(&self.world).into_iter().next()
    }

    /// Calls the REST API as an operator does, and tells of an error.
    pub(super) async fn call(&mut self, method: Method, path: &str, body: Value) -> Answer {
        let mut answer = Err("no daemon is running".to_owned());
        for rest in Rest::of_running_daemons(&self.world) {
            answer = rest.call(method.clone(), path, body.clone()).await;
            let names_another =
                |problem: &String| SEND_ELSEWHERE.iter().any(|advice| problem.contains(advice));
            if !answer.as_ref().is_err_and(names_another) {
                break;
            }
        }
        answer.inspect_err(|problem| self.tell_result(format_args!("error: {problem}")))
    }

    pub(super) async fn post(&mut self, path: &str, body: Value) -> Answer {
        self.call(Method::POST, path, body).await
    }

    pub(super) fn note(&self, circumstance: Circumstance) {
        self.facts().circumstances.insert(circumstance);
    }

    pub(super) fn tell(&mut self, line: impl Display) {
        let line = format!("{:>9.1}  {line}", self.now().as_secs_f64());
        if self.telling != Telling::Nothing {
            println!("{line}");
        }
        self.story.push(line);
    }

    /// Tells what came of the last step.
    pub(super) fn tell_result(&mut self, line: impl Display) {
        self.kinds.extend(line.to_string().split("; ").map(|part| format!("result: {}", template(part))));
        self.tell(format_args!("    {line}"));
    }

    /// Returns an error if the history cannot usefully continue.
    pub(super) fn fail(&mut self, failures: impl IntoIterator<Item = Failure>) -> Result<()> {
        for failure in failures {
            if !self.has_failure(failure.symptom) {
                self.tell(format_args!("FAILURE {}: {}", failure.symptom, failure.detail));
                let circumstances = self.facts().circumstances.clone();
                self.circumstances_then.insert(failure.symptom, circumstances);
                self.failures.push(failure);
            }
        }
        ensure!(!self.has_ended(), "the history has ended");
        Ok(())
    }

    pub(super) fn has_failure(&self, symptom: Symptom) -> bool {
        self.failures.iter().any(|failure| failure.symptom == symptom)
    }

    pub(super) fn has_ended(&self) -> bool {
        self.failures.iter().any(|failure| failure.symptom.ends_history())
    }

    /// Lets time pass without a look at the clusters.
    pub(super) async fn pause(&mut self, time: Duration) -> Result<()> {
        let end = Instant::now() + time;
        while Instant::now() < end {
            sleep((end - Instant::now()).min(Duration::from_secs(1))).await;
            self.fail(self.world.lines.storm().map(|storm| Failure::new(Symptom::RequestStorm, storm)))?;
        }
        Ok(())
    }

    pub(super) async fn wait(&mut self, mut time: Duration) -> Result<()> {
        while time > LOOK_INTERVAL {
            self.pause(LOOK_INTERVAL).await?;
            self.look().await?;
            time -= LOOK_INTERVAL;
        }
        self.pause(time).await
    }

    /// If the history asks for it at this `moment`, waits until the flows have copied everything, unless a fault keeps them from that.
    pub(super) async fn catch_up(&mut self, moment: CatchUp) -> Result<()> {
        if self.facts().setup.catch_up < moment || self.world.running_daemons().is_empty() {
            return Ok(());
        }
        let deadline = Instant::now() + CATCH_UP_LIMIT;
        let is_level = |flow: &check::FlowStatus| match flow.state.as_str() {
            "running" => flow.partition_count > 0 && flow.lag_records == Some(0),
            state => state == "standby" || flow.is_resting(),
        };
        while Instant::now() < deadline
            && self.world.stopped().is_empty()
            && !self.world.lines.are_disturbed()
        {
            self.pause(CATCH_UP_POLL).await?;
            self.look().await?;
            let flows = &self.facts().status.flows;
            if !flows.is_empty() && flows.iter().all(|(_, flow)| is_level(flow)) {
                break;
            }
        }
        Ok(())
    }

    /// Brings the facts up to date, and checks what must hold at all times.
    pub(super) async fn look(&mut self) -> Result<()> {
        note_outages(self);
        let crashed = self.world.crashed()?;
        self.fail(
            crashed.map(|process| Failure::new(Symptom::Crash, format!("{process} exited unexpectedly"))),
        )?;
        let now = self.now();
        let mut failures = self.observer.look(&self.world, &self.shared_facts, now).await?;
        let is_calm = self.note_calm();
        self.note_states();
        note_outages(self);
        self.facts()
            .spread_moves(self.world.has_living_daemon(), &self.world.admins().keys().copied().collect());
        self.facts().schemas.at = self
            .world
            .registries
            .iter()
            .map(|(site, registry)| (*site, registry.contents().schemas()))
            .collect();
        if self.telling == Telling::Changes {
            let facts = self.shared_facts.borrow();
            for change in self.trace.changes(&facts) {
                println!("{:>9.1}        | {change}", facts.now.as_secs_f64());
            }
        }
        failures.extend(check::check_always(&self.facts()));
        self.fail(failures)?;
        self.judge_verdict(is_calm).await
    }

    /// Asks the daemons for their verdict if a log has been wrong for a while.
    async fn judge_verdict(&mut self, is_calm: bool) -> Result<()> {
        if self.has_failure(Symptom::WronglyProtected) || !check::note_wrong_logs(&mut self.facts(), is_calm)
        {
            return Ok(());
        }
        for rest in Rest::of_running_daemons(&self.world) {
            let sets: Option<Vec<Protection>> = rest.get("health", "/topic_sets").await?;
            let failure = sets.and_then(|sets| check::check_verdict(&self.facts(), &sets));
            self.fail(failure)?;
        }
        Ok(())
    }

    fn note_states(&mut self) {
        let facts = self.shared_facts.borrow();
        self.kinds.extend(facts.status.partitions.iter().map(|(_, one)| format!("partition: {}", one.state)));
        self.kinds
            .extend(facts.named.iter().filter_map(|loss| Some(format!("loss: {}", loss.reason.as_ref()?))));
        self.kinds.extend(facts.excuses.iter().map(|excuse| format!("excuse: {excuse}")));
        let problems = facts.status.health.iter().flatten().flat_map(|set| &set.problems);
        self.kinds.extend(problems.map(|problem| format!("problem: {}", problem.code)));
    }

    /// Returns whether no fault and no command keeps Strait from its work.
    fn note_calm(&self) -> bool {
        let (now, refusals, mut facts) = (self.now(), self.world.lines.refusals(), self.facts());
        let is_interrupted = self.observer.running_move().is_some()
            || !self.world.stopped().is_empty()
            || self.world.lines.are_disturbed();
        let is_disturbed = self.is_held_by_operator
            || is_interrupted
            || refusals.iter().any(|refusal| refusal.topic.is_none());
        let is_copying = |flow: &check::FlowStatus| {
            ["running", "standby"].contains(&flow.state.as_str()) || flow.is_resting()
        };
        let is_calm = !is_disturbed
            && refusals.is_empty()
            && facts.status.flows.iter().all(|(_, flow)| is_copying(flow));
        facts.now = now;
        let running = facts.status.partitions.iter().filter(|(flow, partition)| {
            partition.state == "running"
                && !is_disturbed
                && facts.knows_all_partitions(*flow, &partition.topic)
        });
        let followed = Vec::from_iter(running.map(|(flow, one)| LogId {
            site: flow.source,
            name: one.topic.clone(),
            partition: one.partition,
        }));
        for topic in followed.iter().filter_map(|log| Topic::named(&log.name)) {
            facts.topic(topic).copied_at = Some(now);
        }
        facts.followed.extend(followed);
        if !refusals.is_empty() {
            facts.note_refusing();
        }
        match facts.status.flows.iter().any(|(_, flow)| flow.is_resting() && flow.next_operation().is_some())
        {
            true => facts.calm.note_without_sync(is_calm, now),
            false => facts.calm.note(is_calm, now),
        }
        facts.note_reachable(!is_interrupted && refusals.is_empty());
        facts.calm_elsewhere.note(!is_disturbed, now);
        !is_disturbed && refusals.is_empty()
    }

    pub(super) fn into_outcome(mut self) -> Outcome {
        self.note_states();
        let ((requests, trace), duration) = (self.world.lines.trace(), self.now());
        let circumstances = self.facts().circumstances.clone();
        let Self { story, failures, circumstances_then, kinds, .. } = self;
        Outcome { story, failures, circumstances, circumstances_then, kinds, duration, requests, trace }
    }
}

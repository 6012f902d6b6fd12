//! The drill `isolate`: the flow is paused for a while, as if its source could not be reached. That is stored at the target first, so
//! that any daemon resumes the flow if this one dies.

use std::time::Duration;

use strait_failover::drill::{AfterIsolation, Measurement};
use strait_failover::readiness::{Check, Level, Readiness};
use strait_failover::report::Drill;
use strait_replicator_core::copy::StateName;
use strait_replicator_core::lease::{Lease, LeaseTerms};
use strait_replicator_flow::clock::{elapsed_ms, unix_ms};
use strait_replicator_flow::configuration::Flow;
use tokio::time::{Instant, sleep};

use super::Drills;
use super::step::{Found, add, told};
use crate::control::{Author, ControlError};
use crate::failover::canary::FlowCanary;
use crate::failover::operations::Leg;
use crate::failover::reports::{ISOLATION, Isolation};
use crate::wait::Wait;

const PAUSED: &str = "the flow is paused";
const LOOK_INTERVAL: Duration = Duration::from_millis(250);
/// Readiness must show within this time that the RPO target is missed.
const DETECTED_WITHIN: Duration = Duration::from_secs(30);
/// For catching up, besides twice the time of the isolation.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(60);
/// A flow has caught up when it is behind by no more.
const LEVEL: Duration = Duration::from_secs(2);

impl Drills {
    /// Pauses the flow, resumes it, and waits until it has caught up.
    pub(super) async fn isolate(
        &self,
        flow: &Flow,
        time: Duration,
        drill: &mut Drill,
    ) -> Result<(), ControlError> {
        let id = flow.id();
        // The rehearsal has said why there is none.
        let canary = FlowCanary::open(&self.context, flow).await.ok();
        let until_ms = unix_ms().saturating_add(i64::try_from(time.as_millis()).unwrap_or(i64::MAX));
        let isolation = Isolation { instance: self.context.instance.clone(), until_ms, drill: drill.clone() };
        self.context.control.write_document(&id, ISOLATION, &isolation).await?;
        self.context.set_paused(&id, true, author(drill)).await?;
        let begun = Instant::now();
        let found = self.stay_paused(flow, time, canary.as_ref(), drill).await;
        add(drill, PAUSED, begun, found);
        if self.end_isolation(drill).await? == AfterIsolation::Resume {
            let begun = Instant::now();
            let found = self.catch_up(flow, CATCH_UP_LIMIT + 2 * time, canary.as_ref()).await;
            drill.measured_ms.extend(found.is_ok().then(|| (Measurement::CatchUp, elapsed_ms(begun))));
            add(drill, "the flow catches up", begun, found);
        }
        Ok(())
    }

    /// Watches how the backlog grows. With canary records an idle flow has one too.
    async fn stay_paused(
        &self,
        flow: &Flow,
        time: Duration,
        canary: Option<&FlowCanary>,
        drill: &mut Drill,
    ) -> Found {
        let (id, begun) = (flow.id(), Instant::now());
        while begun.elapsed() < time {
            sleep(LOOK_INTERVAL).await;
            if self.after_isolation(&id) != AfterIsolation::Resume {
                return Err("ended early by a failover".to_owned());
            }
            if !self.context.control.flow(&id).is_some_and(|known| known.flow.paused) {
                return Err("ended early: somebody resumed the flow".to_owned());
            }
            if let Some(canary) = canary {
                canary.send().await.map_err(told)?;
            }
            if self.readiness.latest(&id).is_some_and(|readiness| shows_lag(&readiness)) {
                drill.measured_ms.entry(Measurement::Detection).or_insert_with(|| elapsed_ms(begun));
            }
        }
        let loss = self.readiness.evaluate(&id).await.map_err(told)?.loss;
        drill.measured_ms.extend(loss.seconds.map(|seconds| (Measurement::Rpo, (seconds * 1_000.0) as i64)));
        let rpo_target = Duration::from_millis(flow.rpo_target_ms);
        if !drill.measured_ms.contains_key(&Measurement::Detection) {
            if canary.is_some() && time > rpo_target + DETECTED_WITHIN {
                return Err(format!(
                    "the readiness check did not notice that the RPO target of {rpo_target:?} was missed"
                ));
            }
            let note = format!(
                "detection of a missed RPO target, which needs a backlog that is \
                 {DETECTED_WITHIN:?} older than the target of {rpo_target:?}"
            );
            drill.not_covered.push(note);
        }
        let backlog = self.leg(flow).await?.backlog(&self.context).await.map_err(told)?;
        Ok(format!("the backlog grew to {backlog} offsets, by {:.0} a second", per_second(backlog, begun)))
    }

    /// Waits until the flow has reached the source's ends, again and again until that takes only a moment.
    async fn catch_up(&self, flow: &Flow, limit: Duration, canary: Option<&FlowCanary>) -> Found {
        let (wait, leg) = (Wait::every(LOOK_INTERVAL).at_most(limit), self.leg(flow).await?);
        loop {
            let (asked, ends) = (Instant::now(), leg.ends_to_copy().await.map_err(told)?);
            while !leg.behind(&self.context, &ends).await.map_err(told)?.is_empty()
                || self.is_shown_as_paused(flow)
            {
                if !wait.pause().await {
                    let backlog = leg.backlog(&self.context).await.map_err(told)?;
                    return Err(format!("still {backlog} offsets behind after {limit:?}"));
                }
            }
            if asked.elapsed() <= LEVEL + Duration::from_millis(flow.position_interval_ms) {
                break;
            }
        }
        let Some(canary) = canary else { return Ok("the backlog is copied".to_owned()) };
        canary.receive(&canary.send().await.map_err(told)?).await.map_err(told)?;
        Ok("the backlog is copied, and a new canary record has arrived".to_owned())
    }

    /// The status follows a resumed flow after a moment, and until then a move would be refused.
    fn is_shown_as_paused(&self, flow: &Flow) -> bool {
        let mut partitions =
            self.context.status.flow(&flow.id()).into_iter().flat_map(|status| status.partitions);
        flow.paused_topics.is_empty() && partitions.any(|partition| partition.state == StateName::Paused)
    }

    async fn leg(&self, flow: &Flow) -> Result<Leg, String> {
        let connected =
            tokio::try_join!(self.context.connect(&flow.source), self.context.connect(&flow.target));
        let (source, target) = connected.map_err(told)?;
        Leg::new(&self.context, flow.clone(), source, target).map_err(told)
    }

    pub(super) fn after_isolation(&self, flow: &str) -> AfterIsolation {
        let is_moving = self.context.applied_flow(flow).is_some_and(|flow| self.operations.runs(&flow));
        AfterIsolation::of(&self.context.control.wanted(flow), is_moving)
    }

    async fn end_isolation(&self, drill: &Drill) -> Result<AfterIsolation, ControlError> {
        let flow = &drill.flow;
        self.context.control.read_documents(flow).await?;
        let after = self.after_isolation(flow);
        if after == AfterIsolation::Resume {
            self.context.set_paused(flow, false, author(drill)).await?;
        }
        if after != AfterIsolation::Wait {
            self.context.control.remove_document(flow, ISOLATION).await?;
        }
        Ok(after)
    }

    /// Ends an isolation that no drill looks after any more.
    pub(super) async fn end_abandoned(&self, flow: &str) -> Result<(), ControlError> {
        let Some(Isolation { instance, until_ms, mut drill }) =
            self.context.control.document(flow, ISOLATION)?
        else {
            return Ok(());
        };
        let lease = Lease::new(LeaseTerms::ISOLATION, until_ms);
        let is_of_another = instance != self.context.instance && !lease.is_abandoned_at(unix_ms());
        let Some(_turn) = self.turn(flow).ok().filter(|_| !is_of_another) else { return Ok(()) };
        if self.reports(flow).iter().all(|reported| reported.id != drill.id) {
            let found =
                format!("ended early: the instance {instance} stopped, or lost its connection to the target");
            add(&mut drill, PAUSED, Instant::now(), Err(found));
            drill.ended_at_ms = unix_ms();
            self.context.keep_drill(&drill).await?;
        }
        self.end_isolation(&drill).await.map(drop)
    }
}

fn author(drill: &Drill) -> Author {
    Author { name: drill.requested_by.clone(), reason: format!("drill {}: {}", drill.id, drill.reason) }
}

fn shows_lag(readiness: &Readiness) -> bool {
    readiness.checks.iter().any(|found| found.check == Check::Lag && found.level == Level::Failure)
}

fn per_second(offsets: i64, since: Instant) -> f64 {
    offsets as f64 / since.elapsed().as_secs_f64()
}

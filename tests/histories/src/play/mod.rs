//! Plays a history in a world, and then lets the faults end and the system settle.

mod applications;
mod approvals;
mod cleaner;
mod clients;
mod configs;
mod conversion;
mod faults;
mod former_replicator;
mod gateways;
mod logs;
mod losses;
mod member;
mod observer;
mod operations;
mod operator;
mod remedies;
mod rescue;
mod rest;
mod retirement;
mod schemas;
mod settle;
mod stage;
mod standby;
mod topic_commands;
mod trace;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use self::applications::Applications;
use self::gateways::GatewayUsers;
use self::operator::Operator;
use self::stage::Stage;
use crate::check::{Circumstance, Failure, Symptom};
use crate::history::{CatchUp, Disk, History, Process, Step};
use crate::world::{Addresses, Machines, World};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Outcome {
    /// The steps, and what came of each.
    pub(crate) story: Vec<String>,
    /// The first failure of each symptom.
    pub(crate) failures: Vec<Failure>,
    pub(crate) circumstances: BTreeSet<Circumstance>,
    /// Those that had come about when each symptom was found. A later move does not explain an earlier failure.
    pub(crate) circumstances_then: BTreeMap<Symptom, BTreeSet<Circumstance>>,
    /// See [`crate::kinds`].
    pub(crate) kinds: BTreeSet<String>,
    pub(crate) duration: Duration,
    pub(crate) requests: u64,
    /// A hash of all requests of the daemons.
    pub(crate) trace: u64,
}

impl Outcome {
    pub(crate) fn of_failure(symptom: Symptom, detail: String) -> Self {
        Self { failures: vec![Failure::new(symptom, detail)], ..Self::default() }
    }
}

/// What is printed while a history is played.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Telling {
    Nothing,
    Story,
    /// The story, and what each look finds changed.
    Changes,
}

/// Needs a `LocalSet`.
pub(crate) async fn play(
    history: &History,
    addresses: Addresses,
    machines: Box<dyn Machines>,
    telling: Telling,
) -> Outcome {
    let mut stage = match World::start(&history.setup, addresses, machines).await {
        Ok(world) => Stage::new(&history.setup, world, telling),
        Err(error) => return Outcome::of_failure(Symptom::Unplayable, format!("{error:#}")),
    };
    let mut cast = Cast {
        operator: Operator::new(&history.setup),
        applications: Applications::default(),
        gateway_users: None,
    };
    if let Err(error) = cast.perform(&mut stage, history).await
        && !stage.has_ended()
    {
        stage.fail([Failure::new(Symptom::Unplayable, format!("{error:#}"))]).ok();
    }
    stage.into_outcome()
}

struct Cast {
    operator: Operator,
    applications: Applications,
    gateway_users: Option<GatewayUsers>,
}

impl Cast {
    async fn perform(&mut self, stage: &mut Stage, history: &History) -> Result<()> {
        self.operator.write_files(stage)?;
        applications::create_topics(stage).await?;
        self.take_steps(stage, &history.prelude).await?;
        self.applications.finish().await?;
        for flow in history.setup.flows.iter().filter(|flow| flow.takes_over) {
            former_replicator::copy(stage, *flow).await?;
        }
        stage.tell("$ strait replicate --config strait.toml");
        for number in 0..history.setup.daemons {
            stage.world.run(Process::Daemon(number), Disk::Whole).await?;
        }
        if let Some(gateways) = history.setup.gateways {
            self.gateway_users = Some(GatewayUsers::start(stage, gateways).await?);
        }
        stage.catch_up(CatchUp::AfterStart).await?;
        self.take_steps(stage, &history.steps).await?;
        settle::settle(stage, &mut self.operator, &mut self.applications, self.gateway_users.take()).await?;
        let last = stage.world.hook_events().into_iter().rfind(|heard| heard.event.starts_with("writes_"));
        if let Some(last) = &last {
            stage.tell(format_args!("The hook has last heard {} for {}.", last.event, last.cluster));
        }
        let closed = last.filter(|last| last.event == "writes_closed");
        stage.fail(closed.map(|last| Failure::new(Symptom::HookLeftClosed, format!("{last:?}"))))?;
        configs::check(stage).await?;
        match history.setup.retirement {
            Some(retirement) => retirement::retire(stage, &mut self.applications, retirement).await,
            None => Ok(()),
        }
    }

    async fn take_steps(&mut self, stage: &mut Stage, steps: &[Step]) -> Result<()> {
        for step in steps {
            stage.tell(step);
            if let Some(users) = self.gateway_users.as_ref().filter(|_| !matches!(step, Step::Wait { .. })) {
                users.hurry();
            }
            match step {
                Step::Gateway(step) => match &self.gateway_users {
                    Some(users) => users.take(stage, &mut self.applications, *step).await?,
                    None => stage.tell_result("(not possible now)"),
                },
                Step::Operator(command) => self.operator.run(stage, &mut self.applications, command).await?,
                Step::Application(action) => self.applications.act(stage, action).await?,
                Step::Fault(fault) => faults::inject(stage, fault).await?,
                Step::Wait { seconds } => stage.wait(Duration::from_secs(*seconds)).await?,
            }
            stage.look().await?;
            if let Some(users) = &mut self.gateway_users {
                users.catch_up(stage)?;
            }
            if !matches!(step, Step::Wait { .. }) {
                stage.catch_up(CatchUp::AfterEachStep).await?;
            }
        }
        Ok(())
    }
}

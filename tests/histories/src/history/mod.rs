//! A history: a setup and the steps that follow it. It is plain data, which can be stored, shrunk and played in any world.

mod draw;
mod gateways;
mod runbooks;
mod setup;
mod shrink;
mod step;
mod story;

use serde::{Deserialize, Serialize};

pub(crate) use gateways::{
    GATEWAY_FLOW, GATEWAY_TOPICS, GatewayStep, Gateways, JOB_GROUP, Members, MoveStep, Role,
};
pub(crate) use setup::{
    Authorizer, Calls, CatchUp, Delivery, FORMER_GROUP, Flow, Naming, Offsets, Pair, Retirement, Setup, Site,
    Topic, User,
};
pub(crate) use shrink::shrink;
pub(crate) use step::{
    Action, Command, Disk, Edit, Election, Fault, Group, MISTYPED_PATTERN, Meddling, Move, Operation,
    Process, Records, Refusal, Signal, Step, TopicCommand, TopicConfig, Unsent, Write,
};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct History {
    /// Decides what the steps leave open: the order of threads, and every random number of the processes.
    pub(crate) seed: u64,
    pub(crate) setup: Setup,
    /// The steps before the daemons start for the first time.
    pub(crate) prelude: Vec<Step>,
    pub(crate) steps: Vec<Step>,
}

impl History {
    /// The same history, in which clients stay where they are.
    pub(crate) fn without_moves(mut self) -> Self {
        self.steps.retain(|step| {
            !matches!(
                step,
                Step::Operator(Command::Move(_))
                    | Step::Gateway(GatewayStep::Move { .. } | GatewayStep::MoveTopic(_))
            )
        });
        self
    }
}

fn pick<T: Copy>(random: &mut fastrand::Rng, choices: &[T]) -> T {
    choices[random.usize(..choices.len())]
}

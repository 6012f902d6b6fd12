//! `strait flow topic`: the released names of the commands about single topics.

use clap::Subcommand;

use super::chosen_topic::{Partitions, Topic};
use super::repair;
use crate::Failure;
use crate::command::daemon::{DaemonArguments, WaitArguments};
use crate::command::kafka::Output;

#[derive(Subcommand)]
pub(super) enum Action {
    /// Start copying a topic, without changing which other topics are copied.
    Add(Topic),
    /// Stop copying a topic. Its copy on the target is kept, and `strait flow update --add-topic` resumes copying where it stopped.
    Remove(Topic),
    /// Pause a topic of a flow; other topics continue.
    Pause {
        #[command(flatten)]
        of: Topic,
        #[command(flatten)]
        only: Partitions,
        #[command(flatten)]
        wait: WaitArguments,
    },
    /// Resume a paused topic.
    Resume {
        #[command(flatten)]
        of: Topic,
        #[command(flatten)]
        only: Partitions,
        #[command(flatten)]
        wait: WaitArguments,
    },
    #[command(flatten)]
    Repair(repair::Action),
}

pub(super) fn run(daemon: &DaemonArguments, output: Output, action: &Action) -> Result<(), Failure> {
    match action {
        Action::Add(of) => of.choose(daemon)?.select(daemon, output, "add"),
        Action::Remove(of) => of.choose(daemon)?.select(daemon, output, "remove"),
        Action::Pause { of, only, wait } => of.choose(daemon)?.pause(daemon, output, only, wait),
        Action::Resume { of, only, wait } => of.choose(daemon)?.resume(daemon, output, only, wait),
        Action::Repair(action) => action.run(daemon, output),
    }
}

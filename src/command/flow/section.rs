//! The sections of `strait status`, and the options that narrow them.

use clap::ValueEnum;

use super::choice::FlowChoice;
use super::filter::PartitionFilter;
use super::show::{self, List};
use super::{differences, gateway, operation, readiness};
use crate::Failure;
use crate::command::daemon::{DaemonArguments, Request, show_values};
use crate::command::kafka::Output;

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(in crate::command) enum Section {
    /// The overview, with the state and the errors of each cluster and flow.
    Summary,
    /// The state, lag and last error of all flows.
    Flows,
    /// Topics, including those that are not copied, with the reason.
    Topics,
    /// The state and position of each partition.
    Partitions,
    /// The lag of each partition.
    Lag,
    /// Whether the offsets of each consumer group are synced, or why not.
    Groups,
    /// Offsets that were not copied or that differ at the target, with the reason.
    Losses,
    /// What differs between the active side and the standby now, and who removes each difference.
    Differences,
    /// Whether clients could move now, and how to fix failed checks. Exits with 3 if they could not.
    Readiness,
    /// The steps of the latest move.
    Operation,
    /// The cluster that clients should use.
    Active,
    /// The instances of the gateway, and their clients.
    Gateway,
    /// The flow's settings, and where each value comes from.
    Settings,
    /// Topic configs that differ at the target, and why.
    TopicConfigs,
    /// Whether each ACL is synced.
    Acls,
    /// Whether each quota is synced.
    ClientQuotas,
    /// Whether each SCRAM user is synced.
    ScramUsers,
    /// MirrorMaker 2's checkpoints at the target.
    Checkpoints,
    /// MirrorMaker 2's heartbeats at the target.
    Heartbeats,
}

#[derive(clap::Args)]
pub(in crate::command) struct SectionOptions {
    /// With `partitions`, `lag` or `active`: show only this source topic. The first two accept it several times.
    #[arg(long)]
    topic: Vec<String>,
    /// With `partitions`, `lag` or `topics`: show only those in this state, such as `refused`. The first two accept it several times.
    #[arg(long)]
    state: Vec<String>,
    /// With `partitions` or `lag`: show only partitions with lag.
    #[arg(long)]
    behind: bool,
    /// With `groups`: show this group's offsets at the source and at the target.
    #[arg(long)]
    group: Option<String>,
    /// With `readiness`: run the checks now, instead of showing their latest result, which is a few seconds old.
    #[arg(long)]
    now: bool,
    /// With `settings`: show only those that differ from the default.
    #[arg(long)]
    changed: bool,
}

impl SectionOptions {
    /// Refuses an option that the section would ignore.
    pub(in crate::command) fn validate(&self, section: Option<Section>) -> Result<(), Failure> {
        let section = section.and_then(|section| section.to_possible_value());
        let name = section.as_ref().map_or("", |section| section.get_name());
        for (option, is_given, sections) in [
            ("--topic", !self.topic.is_empty(), &["partitions", "lag", "active"][..]),
            ("--state", !self.state.is_empty(), &["partitions", "lag", "topics"]),
            (
                "a second --topic or --state",
                self.topic.len().max(self.state.len()) > 1,
                &["partitions", "lag"],
            ),
            ("--behind", self.behind, &["partitions", "lag"]),
            ("--group", self.group.is_some(), &["groups"]),
            ("--now", self.now, &["readiness"]),
            ("--changed", self.changed, &["settings"]),
        ] {
            if is_given && !sections.contains(&name) {
                return Err(Failure::WrongInput(format!(
                    "error: {option} needs the section {}",
                    sections.join(" or ")
                )));
            }
        }
        Ok(())
    }
}

impl Section {
    /// Shows the section's table. That of the summary is the list of flows.
    pub(in crate::command) fn show(
        self,
        daemon: &DaemonArguments,
        output: Output,
        flow: &FlowChoice,
        options: &SectionOptions,
    ) -> Result<(), Failure> {
        let SectionOptions { topic, state, behind, group, now, changed } = options;
        let id = || flow.copying(daemon);
        let filter = || PartitionFilter { topic: topic.clone(), state: state.clone(), behind: *behind };
        let list = |list: List| show::list(daemon, output, id()?, &list);
        match self {
            Self::Summary | Self::Flows => show::flows(daemon, output),
            Self::Topics => list(List::Topics { state: state.first().cloned() }),
            Self::Partitions => list(List::Partitions(filter())),
            Self::Lag => list(List::Lag(filter())),
            Self::Groups => list(group.clone().map_or(List::Groups, List::Group)),
            Self::Losses => show::list(daemon, output, flow.clone().with_losses(daemon)?, &List::Losses),
            Self::TopicConfigs => list(List::TopicConfigs),
            Self::Acls => list(List::Acls),
            Self::ClientQuotas => list(List::ClientQuotas),
            Self::ScramUsers => list(List::ScramUsers),
            Self::Checkpoints => list(List::Checkpoints),
            Self::Heartbeats => list(List::Heartbeats),
            Self::Differences => differences::list(daemon, output, id()?),
            Self::Readiness => readiness::show(daemon, output, id()?, *now),
            Self::Operation => operation::show_latest(daemon, output, flow.last_moved(daemon)?),
            // A watch chooses the flow again each time, because the next move may go the other way.
            Self::Active => {
                operation::show_active(daemon, output, flow.clone().last_moved(daemon)?, topic.first())
            }
            Self::Gateway => gateway::show(daemon, output, id()?),
            Self::Settings => {
                let answer = daemon.call(&Request::get(&["v1", "flows", id()?, "config"]))?;
                show_values(output, answer, *changed, "")
            }
        }
    }
}

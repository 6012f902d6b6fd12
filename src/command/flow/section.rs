//! The sections of `strait status`, and the options that narrow them.

use clap::ValueEnum;

use super::choice::FlowChoice;
use super::filter::PartitionFilter;
use super::show::{self, Action, FlowArgument};
use super::{change, gateway, operation, readiness};
use crate::Failure;
use crate::command::daemon::{DaemonArguments, WatchArguments};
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
    /// Source offsets that were not copied, with the reason.
    Losses,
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
        options: SectionOptions,
        watch: WatchArguments,
    ) -> Result<(), Failure> {
        let SectionOptions { topic, mut state, behind, group, now, changed } = options;
        let id = || flow.copying(daemon).map(str::to_owned);
        let of = || id().map(|flow| FlowArgument { flow, watch });
        let action = match self {
            Self::Summary | Self::Flows => Action::List { watch },
            Self::Topics => Action::Topics { of: of()?, state: state.pop() },
            Self::Partitions => {
                Action::Describe { of: of()?, filter: PartitionFilter { topic, state, behind } }
            }
            Self::Lag => Action::Lag { of: of()?, filter: PartitionFilter { topic, state, behind } },
            Self::Groups => match group {
                Some(group) => Action::Group { of: of()?, group },
                None => Action::Groups(of()?),
            },
            Self::Losses => Action::Losses(of()?),
            Self::TopicConfigs => Action::Configs(of()?),
            Self::Acls => Action::Acls(of()?),
            Self::ClientQuotas => Action::ClientQuotas(of()?),
            Self::ScramUsers => Action::ScramUsers(of()?),
            Self::Checkpoints => Action::Checkpoints(of()?),
            Self::Heartbeats => Action::Heartbeats(of()?),
            Self::Readiness => {
                return readiness::run(daemon, output, &readiness::Arguments { flow: id()?, now, watch });
            }
            Self::Operation => {
                return operation::run(
                    daemon,
                    output,
                    operation::Action::Operation { flow: flow.clone(), watch },
                );
            }
            Self::Active => {
                let action =
                    || operation::Action::Active { flow: flow.clone(), topic: topic.first().cloned() };
                return watch.run(&|| operation::run(daemon, output, action()));
            }
            Self::Gateway => return watch.run(&|| gateway::show(daemon, output, &id()?)),
            Self::Settings => {
                return watch
                    .run(&|| change::run(daemon, output, change::Action::Config { flow: id()?, changed }));
            }
        };
        show::run(daemon, output, &action)
    }
}

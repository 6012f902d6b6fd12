//! `strait tools bench groups`: arguments in, table or JSON out.

use std::time::Duration;

use strait_bench::{CopierKind, GroupsOptions, measure_groups};

use super::comparison::tables;
use super::options::{SetupArguments, WarmUpArguments};
use super::{complete, print};
use crate::Failure;

#[derive(clap::Args)]
pub(super) struct Arguments {
    #[command(flatten)]
    setup: SetupArguments,
    /// Number of consumer groups. Default: 2000, or 200 with --quick.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    groups: Option<u32>,
    /// Number of partitions that each group reads.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(i32).range(1..))]
    partitions: i32,
    /// How many times each replicator is measured. Default: 5, or 2 with --quick.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: Option<u32>,
    #[command(flatten)]
    brokers: WarmUpArguments,
    /// How long to measure the idle CPU usage, while no group commits offsets. Default: 30s, or 5s with --quick.
    #[arg(long, value_parser = humantime::parse_duration)]
    idle: Option<Duration>,
    /// Replicators to compare. `mm2` is MirrorMaker 2, and `floor` is a minimal reference replicator that only forwards batches.
    #[arg(long, value_enum, value_delimiter = ',', default_value = "strait,mm2")]
    copiers: Vec<CopierKind>,
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let setup = &arguments.setup;
    let options = GroupsOptions {
        setup: setup.setup(&arguments.copiers)?,
        groups: setup.choose(arguments.groups, 2_000, 200),
        partitions: arguments.partitions,
        rounds: arguments.brokers.rounds(setup, arguments.rounds, 5),
        idle: setup.choose(arguments.idle, Duration::from_secs(30), Duration::from_secs(5)),
    };
    print(&complete(measure_groups(&options))?, setup.output, |report| tables(&report.comparison))
}

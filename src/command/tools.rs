//! `strait tools`: the commands that the daily work with a replicator does not need.

use clap::{Command, Subcommand};

use crate::Failure;

#[derive(Subcommand)]
// Made once, at the start.
#[allow(clippy::large_enum_variant)]
pub(crate) enum Tool {
    /// Create, describe, alter and delete topics of any Kafka cluster.
    Topic(super::topic::Arguments),
    /// Produce a record from each line of standard input.
    Produce(super::produce::Arguments),
    /// Consume records and print them.
    Consume(super::consume::Arguments),
    /// List, describe, reset and delete consumer groups of any Kafka cluster.
    Group(super::group::Arguments),
    /// Translate offsets between the source and the target of a flow.
    Offsets(super::offsets::Arguments),
    /// Show where each partition would resume after MirrorMaker 1 or 2, uReplicator or Confluent Replicator (dry run).
    Migrate(super::migrate::Arguments),
    /// Run a bootstrap server that directs Kafka clients to the active cluster, so that they keep one address across failovers.
    Bootstrap(super::bootstrap::Arguments),
    /// List and drain workers, the replicator processes that divide the partitions of flows among themselves.
    Worker(super::worker::Arguments),
    /// Save the addresses of replicators under names, so that commands need no --address.
    Context(super::context::Arguments),
    /// Check that a replicator or a broker is healthy, for example in a container's health check.
    Health(super::health::Arguments),
    /// Print the events of a running replicator as they happen, until Ctrl-C.
    Events(super::events::Arguments),
    /// Show the log level of a running replicator, or change it for a while.
    LogLevel(super::log_level::Arguments),
    /// Collect the state, settings, metrics and log of a running replicator in one file, without secrets.
    SupportBundle(super::support_bundle::Arguments),
    /// Remove Strait's topics, groups and ACLs from all clusters of a configuration.
    Uninstall(super::uninstall::Arguments),
    /// Check whether a broker can join an Apache Kafka 4.x cluster.
    Cluster(super::cluster::Arguments),
    /// Back up, verify, show and restore the metadata of an Apache Kafka 4.x cluster.
    Metadata(super::metadata::Arguments),
    /// Benchmark Strait against MirrorMaker 2, Apache Kafka and a minimal reference replicator.
    Bench(super::bench::Arguments),
    /// Print completions for a shell.
    Completions(super::shell::CompletionsArguments),
    /// Print Strait's man page, or write the man pages of all commands into a folder.
    Man(super::shell::ManArguments),
}

/// `program` describes all commands, for completions and manual pages.
pub(crate) fn run(tool: Tool, program: fn() -> Command) -> Result<(), Failure> {
    match tool {
        Tool::Topic(arguments) => super::topic::run(&arguments),
        Tool::Produce(arguments) => super::produce::run(&arguments),
        Tool::Consume(arguments) => super::consume::run(&arguments),
        Tool::Group(arguments) => super::group::run(&arguments),
        Tool::Offsets(arguments) => super::offsets::run(&arguments),
        Tool::Migrate(arguments) => super::migrate::run(&arguments),
        Tool::Bootstrap(arguments) => super::bootstrap::run(arguments),
        Tool::Worker(arguments) => super::worker::run(&arguments),
        Tool::Context(arguments) => super::context::run(arguments),
        Tool::Health(arguments) => super::health::run(&arguments),
        Tool::Events(arguments) => super::events::run(&arguments),
        Tool::LogLevel(arguments) => super::log_level::run(&arguments),
        Tool::SupportBundle(arguments) => super::support_bundle::run(&arguments),
        Tool::Uninstall(arguments) => super::uninstall::run(&arguments),
        Tool::Cluster(arguments) => super::cluster::run(&arguments),
        Tool::Metadata(arguments) => super::metadata::run(&arguments),
        Tool::Bench(arguments) => super::bench::run(arguments),
        Tool::Completions(arguments) => super::shell::completions(&arguments, program()),
        Tool::Man(arguments) => super::shell::man(&arguments, program()),
    }
}

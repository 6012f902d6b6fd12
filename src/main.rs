//! The program: arguments -> configuration -> runtime -> one command -> exit code.

// A reader that goes away must not make a command panic: `output` prints.
#![warn(clippy::print_stdout)]

// One file for each command.
mod command;
// Replicators by name.
mod contexts;
// Keys that the environment overrides.
mod environment;
// Why the program ends, and its exit codes.
mod failure;
// From MirrorMaker 2's files to a configuration.
mod import;
// Files that users name, read up to a limit.
mod input_file;
// The table of all keys.
mod keys;
// From a file and the environment to a checked configuration.
mod load;
// The log and its filter.
mod log;
// How far long work is.
mod progress;
// Java properties files.
mod properties;
// The config providers that Kafka's files declare.
mod providers;
// Values that stand elsewhere.
mod references;
// References that would reveal a secret.
mod secret_references;
// What is printed.
mod output;
// The log and a table on one terminal.
mod screen;
// When a command in the foreground ends.
mod stop;
// YAML files with several documents.
mod yaml;
// Limits on the nesting and the aliases of YAML.
mod yaml_limits;

use std::process::ExitCode;
use std::sync::LazyLock;

use clap::{CommandFactory, Parser, Subcommand};

pub(crate) use failure::{Cause, Failure};
use log::LogFormat;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Set by `build.rs`, unless the source has no Git repository and `STRAIT_COMMIT` is not set either.
const COMMIT: Option<&str> = option_env!("BUILD_COMMIT");

static VERSION: LazyLock<String> =
    LazyLock::new(|| format!("{} (commit {})", env!("CARGO_PKG_VERSION"), COMMIT.unwrap_or("unknown")));

/// Replicates topics between Apache Kafka clusters, and runs a Kafka-compatible broker.
#[derive(Parser)]
#[command(name = "strait", version = VERSION.as_str())]
struct Arguments {
    /// Log level, such as `debug`, or levels per module, such as `strait_replicator=debug`.
    #[arg(long, global = true, env = "STRAIT_LOG_LEVEL", default_value = "info")]
    log_level: String,
    /// Format of the log.
    #[arg(long, global = true, env = "STRAIT_LOG_FORMAT", value_enum, default_value_t = LogFormat::Text)]
    log_format: LogFormat,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
// Made once, at the start.
#[allow(clippy::large_enum_variant)]
enum Command {
    /// Run a local demo: two clusters, with replication from one to the other.
    Demo(command::demo::Arguments),
    /// Create a configuration file: ask for the source and target clusters, write the file, and test it.
    Init(command::init::Arguments),
    /// Test the connections, logins, topics and permissions of a configuration, and print the fix for each problem.
    Check(command::check::Arguments),
    /// Run the replicator.
    Replicate(command::replicate::Arguments),
    /// Show the clusters and flows of a running replicator on one screen, with everything that needs attention.
    Status(command::status::Arguments),
    /// Move clients to another cluster, and copy back from there. Exits with code 3 if the result is not `passed`.
    Move(command::flow::move_clients::Arguments),
    /// Run a Kafka-compatible broker.
    Broker(command::broker::Arguments),
    /// Check whether a broker can join an Apache Kafka 4.x cluster.
    Cluster(command::cluster::Arguments),
    /// Back up, verify, show and restore the metadata of an Apache Kafka 4.x cluster.
    Metadata(command::metadata::Arguments),
    /// Run a bootstrap server that directs Kafka clients to the active cluster, so that they keep one address across failovers.
    Bootstrap(command::bootstrap::Arguments),
    /// Show, create, change, verify and fail over the flows of a running replicator. A flow replicates topics from one cluster to
    /// another.
    Flow(command::flow::Arguments),
    /// Translate offsets between the source and the target of a flow.
    Offsets(command::offsets::Arguments),
    /// Create, describe, alter and delete topics of any Kafka cluster.
    Topic(command::topic::Arguments),
    /// Produce a record from each line of standard input.
    Produce(command::produce::Arguments),
    /// Consume records and print them.
    Consume(command::consume::Arguments),
    /// List, describe, reset and delete consumer groups of any Kafka cluster.
    Group(command::group::Arguments),
    /// List and drain workers, the replicator processes that divide the partitions of flows among themselves.
    Worker(command::worker::Arguments),
    /// Check that a replicator or a broker is healthy, for example in a container's health check.
    Health(command::health::Arguments),
    /// Validate, import and explain configuration files, or show and reload the configuration of a running replicator.
    Config(command::config::Arguments),
    /// Show the audit log of a running replicator.
    Audit(command::audit::Arguments),
    /// Print the events of a running replicator as they happen, until Ctrl-C.
    Events(command::events::Arguments),
    /// Show the log level of a running replicator, or change it for a while.
    LogLevel(command::log_level::Arguments),
    /// Collect the state, settings, metrics and log of a running replicator in one file, without secrets.
    SupportBundle(command::support_bundle::Arguments),
    /// Save the addresses of replicators under names, so that commands need no --address.
    Context(command::context::Arguments),
    /// Preview a migration from MirrorMaker 2 (dry run).
    Migrate(command::migrate::Arguments),
    /// Benchmark Strait against MirrorMaker 2, Apache Kafka and a minimal reference replicator.
    Bench(command::bench::Arguments),
    /// Print completions for a shell.
    Completions(command::shell::CompletionsArguments),
    /// Print Strait's man page, or write the man pages of all commands into a folder.
    Man(command::shell::ManArguments),
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    if let Some(commit) = COMMIT {
        strait_http::set_commit(commit);
    }
    let log = match log::start(log_filter(&arguments), arguments.log_format) {
        Ok(log) => log,
        Err(reason) => {
            output::tell(&format!("error: --log-level {}: {reason}", arguments.log_level));
            return ExitCode::from(failure::WRONG_INPUT);
        }
    };
    let result = match arguments.command {
        Command::Demo(arguments) => command::demo::run(&arguments),
        Command::Init(arguments) => command::init::run(&arguments),
        Command::Check(arguments) => command::check::run(&arguments),
        Command::Replicate(arguments) => command::replicate::run(&arguments, log),
        Command::Status(arguments) => command::status::run(&arguments),
        Command::Move(arguments) => command::flow::move_clients::run(&arguments),
        Command::LogLevel(arguments) => command::log_level::run(&arguments),
        Command::SupportBundle(arguments) => command::support_bundle::run(&arguments),
        Command::Broker(arguments) => command::broker::run(&arguments),
        Command::Cluster(arguments) => command::cluster::run(&arguments),
        Command::Metadata(arguments) => command::metadata::run(&arguments),
        Command::Bootstrap(arguments) => command::bootstrap::run(arguments),
        Command::Flow(arguments) => command::flow::run(&arguments),
        Command::Offsets(arguments) => command::offsets::run(&arguments),
        Command::Topic(arguments) => command::topic::run(&arguments),
        Command::Produce(arguments) => command::produce::run(&arguments),
        Command::Consume(arguments) => command::consume::run(&arguments),
        Command::Group(arguments) => command::group::run(&arguments),
        Command::Worker(arguments) => command::worker::run(&arguments),
        Command::Health(arguments) => command::health::run(&arguments),
        Command::Config(arguments) => command::config::run(&arguments),
        Command::Audit(arguments) => command::audit::run(&arguments),
        Command::Events(arguments) => command::events::run(&arguments),
        Command::Context(arguments) => command::context::run(arguments),
        Command::Migrate(arguments) => command::migrate::run(&arguments),
        Command::Bench(arguments) => command::bench::run(arguments),
        Command::Completions(arguments) => command::shell::completions(&arguments, Arguments::command()),
        Command::Man(arguments) => command::shell::man(&arguments, Arguments::command()),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failure.tell(),
    }
}

/// The demo's clients lose their broker on purpose.
const DEMO_LOG_LEVEL: &str = "info,strait_client=error";

/// A check reports as a finding whatever the client would warn of.
const CHECK_LOG_LEVEL: &str = "error";

fn log_filter(arguments: &Arguments) -> &str {
    match (&arguments.command, arguments.log_level.as_str()) {
        (Command::Demo(_), "info") => DEMO_LOG_LEVEL,
        (Command::Check(_) | Command::Init(_), "info") => CHECK_LOG_LEVEL,
        (_, level) => level,
    }
}

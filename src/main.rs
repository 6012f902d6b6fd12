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
// Files that only their owner may read.
mod private_file;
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
// The help of options that many commands have.
mod shared_options;
// When a command in the foreground ends.
mod stop;
// YAML files, read within limits.
mod yaml;

use std::process::ExitCode;
use std::sync::LazyLock;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

use command::tools::Tool;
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
    /// Try Strait on two local clusters.
    Demo(command::demo::Arguments),
    /// Ask for two clusters, write a configuration file, and test it.
    Init(command::init::Arguments),
    /// Test the connections, logins, topics and permissions of a configuration.
    Check(command::check::Arguments),
    /// Run the replicator.
    Replicate(command::replicate::Arguments),
    /// Show whether your topics are protected, and what to do next.
    Status(command::status::Arguments),
    /// Create, change, pause and verify flows, which copy topics between two clusters.
    Flow(command::flow::Arguments),
    /// Move clients to another cluster, as planned or after a disaster.
    Move(command::flow::move_clients::Arguments),
    /// Run drills, approve or abort a move, and read its report.
    Failover(command::flow::failover::Arguments),
    /// Skip records, copy them again, or delete copies of deleted topics.
    Repair(command::flow::repair::Arguments),
    /// Retire a cluster that clients have left, or replace the standby by a new one.
    Retire(command::flow::retire::Arguments),
    /// Show, reload, export, import and explain the configuration.
    Config(command::config::Arguments),
    /// Show who changed what.
    Audit(command::audit::Arguments),
    /// Run a proxy that takes running clients along in a move.
    Gateway(command::gateway::Arguments),
    /// Run a Kafka-compatible broker.
    Broker(command::broker::Arguments),
    /// Use Kafka clients, diagnostics, benchmarks and other tools.
    #[command(subcommand)]
    Tools(Tool),
}

fn main() -> ExitCode {
    let matches = shared_options::explain_once(Arguments::command()).get_matches();
    let arguments = Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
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
        Command::Status(arguments) => command::status::run(arguments),
        Command::Move(arguments) => command::flow::move_clients::run(arguments),
        Command::Gateway(arguments) => command::gateway::run(&arguments),
        Command::Broker(arguments) => command::broker::run(&arguments),
        Command::Flow(arguments) => command::flow::run(arguments),
        Command::Failover(arguments) => command::flow::failover::run(arguments),
        Command::Repair(arguments) => command::flow::repair::run(&arguments),
        Command::Retire(arguments) => command::flow::retire::run(&arguments),
        Command::Config(arguments) => command::config::run(&arguments),
        Command::Audit(arguments) => command::audit::run(&arguments),
        Command::Tools(tool) => command::tools::run(tool, Arguments::command),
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

//! The executable behind `strait tools bench`: measures Strait against MirrorMaker 2, a raw copier and Apache Kafka.

// The broker beside Apache Kafka.
mod broker;
// Catch-up over a long line.
mod distance;
// The gateway beside HAProxy.
mod gateway;
// Groups that move.
mod groups;
// The offset map.
mod offset_map;
// Live traffic as production has it.
mod production;
// Catch-up.
mod replicate;
// Latency, idle cost and start-up.
mod steady;
// Options that all of them share.
mod options;
// Tables of ranges and ratios.
mod comparison;

use std::io::{self, Write};
use std::path::PathBuf;
use std::pin::Pin;
use std::process::ExitCode;

use anyhow::anyhow;
use clap::{Parser, Subcommand, ValueEnum};
use strait_bench::{BenchError, FloorOptions};
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::EnvFilter;

/// The same as Strait's, so that the floor is comparable.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Benchmark Strait against MirrorMaker 2, Apache Kafka and a minimal reference replicator.
#[derive(Parser)]
#[command(name = "strait-bench", bin_name = "strait tools bench", version)]
struct Arguments {
    /// Log level, such as `debug`.
    #[arg(long, global = true, env = "STRAIT_LOG_LEVEL", default_value = "info")]
    log_level: String,
    #[command(subcommand)]
    action: Action,
}

/// Why a benchmark ends with an error.
enum Failure {
    WrongInput(String),
    Failed(anyhow::Error),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Failed(error.into())
    }
}

#[derive(Subcommand)]
enum Action {
    /// Measure the rate, CPU time and memory of copying a backlog.
    Replicate(replicate::Arguments),
    /// Measure the sustained rate, latency, CPU time and memory of replication under production-like conditions: small batches in
    /// thousands of partitions, TLS, a distant source and a slow target.
    Production(production::Arguments),
    /// Measure the copy rate and latency with a simulated network delay to one cluster.
    Distance(distance::Arguments),
    /// Measure the latency that replication adds, and the CPU time that it uses, while records are produced at a fixed rate.
    Latency(steady::LatencyArguments),
    /// Measure the replicator's CPU time and memory while there is nothing to copy.
    Idle(steady::IdleArguments),
    /// Measure the throughput, CPU time and memory of the broker.
    Broker(broker::Arguments),
    /// Measure the CPU time, latency and memory of the gateway after a move, beside HAProxy and a direct connection.
    Gateway(gateway::Arguments),
    /// Measure how long consumer group offsets that are committed on the source take to reach the target.
    Groups(groups::Arguments),
    /// Measure the disk space, memory and lookup time of a large offset map, which is Strait's mapping from source offsets to
    /// target offsets. This needs no cluster.
    OffsetMap(offset_map::Arguments),
    /// Measure how long a restarted replicator takes to copy its first record.
    Start(steady::StartArguments),
    /// Run a minimal replicator that only forwards batches unchanged, as a reference for benchmarks. It runs until it is killed.
    /// `strait tools bench replicate` starts it for you.
    #[command(hide = true)]
    Floor(FloorArguments),
}

#[derive(clap::Args)]
struct FloorArguments {
    #[arg(long)]
    source: String,
    #[arg(long)]
    target: String,
    #[arg(long)]
    topic: String,
    #[arg(long)]
    remote_topic: String,
    #[arg(long)]
    partitions: i32,
    #[arg(long)]
    topics: Option<usize>,
    #[arg(long)]
    ca_file: Option<PathBuf>,
}

#[derive(Clone, Copy, ValueEnum)]
enum Output {
    Table,
    Json,
}

fn main() -> ExitCode {
    let (message, code) = match run(Arguments::parse()) {
        Ok(()) => return ExitCode::SUCCESS,
        Err(Failure::Failed(error)) => (format!("error: {error:#}"), 1),
        Err(Failure::WrongInput(message)) => (message, 2),
    };
    eprintln!("{message}");
    ExitCode::from(code)
}

/// The executable that is measured. `strait tools bench` names itself in this variable.
fn strait_program() -> PathBuf {
    std::env::var_os("STRAIT_BIN").map_or_else(|| "strait".into(), PathBuf::from)
}

fn run(arguments: Arguments) -> Result<(), Failure> {
    let wrong_level =
        |error| Failure::WrongInput(format!("error: --log-level {}: {error}", arguments.log_level));
    let filter = EnvFilter::try_new(&arguments.log_level).map_err(wrong_level)?;
    tracing_subscriber::fmt().with_env_filter(filter).with_writer(io::stderr).with_ansi(false).init();
    match arguments.action {
        Action::Replicate(arguments) => replicate::run(&arguments),
        Action::Production(arguments) => production::run(&arguments),
        Action::Distance(arguments) => distance::run(&arguments),
        Action::Latency(arguments) => steady::latency(&arguments),
        Action::Idle(arguments) => steady::idle(&arguments),
        Action::Broker(arguments) => broker::run(&arguments),
        Action::Gateway(arguments) => gateway::run(&arguments),
        Action::Groups(arguments) => groups::run(&arguments),
        Action::OffsetMap(arguments) => offset_map::run(&arguments),
        Action::Start(arguments) => steady::start(&arguments),
        Action::Floor(arguments) => complete(strait_bench::copy_raw(&FloorOptions {
            source: arguments.source,
            target: arguments.target,
            topic: arguments.topic,
            remote_topic: arguments.remote_topic,
            partitions: arguments.partitions,
            topics: arguments.topics,
            ca_file: arguments.ca_file,
        })),
    }
}

/// Runs a benchmark on one thread; an interrupt ends it with everything that it started.
fn complete<T>(benchmark: impl Future<Output = Result<T, BenchError>>) -> Result<T, Failure> {
    let mut result = None;
    run_boxed(Box::pin(async { result = Some(benchmark.await) }))?;
    let result = result.ok_or_else(|| Failure::Failed(anyhow!("the benchmark ended without a result")))?;
    result.map_err(|error| Failure::Failed(error.into()))
}

/// One function for all benchmarks, so that the event loop is compiled once.
fn run_boxed(benchmark: Pin<Box<dyn Future<Output = ()> + '_>>) -> Result<(), Failure> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let [mut terminate, mut interrupt, mut hangup] = [
            signal(SignalKind::terminate())?,
            signal(SignalKind::interrupt())?,
            signal(SignalKind::hangup())?,
        ];
        tokio::select! {
            () = benchmark => return Ok(()),
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
            _ = hangup.recv() => {}
        }
        Err(Failure::Failed(anyhow!("interrupted")))
    })
}

fn print<T: serde::Serialize, S: std::fmt::Display>(
    report: &T,
    output: Output,
    table: fn(&T) -> S,
) -> Result<(), Failure> {
    let text = match output {
        Output::Table => table(report).to_string(),
        Output::Json => {
            serde_json::to_string_pretty(report).map_err(|error| Failure::Failed(error.into()))?
        }
    };
    Ok(writeln!(io::stdout(), "{text}")?)
}

fn mebibytes(bytes: f64) -> f64 {
    bytes / f64::from(1 << 20)
}

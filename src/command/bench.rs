//! `strait tools bench`: measure Strait against MirrorMaker 2, a raw copier and Apache Kafka.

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

use std::path::PathBuf;
use std::pin::Pin;

use clap::{Subcommand, ValueEnum};
use strait_bench::{BenchError, FloorOptions};

use crate::{Failure, output};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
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

pub(crate) fn run(arguments: Arguments) -> Result<(), Failure> {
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
    let result =
        result.ok_or_else(|| Failure::Failed(anyhow::anyhow!("the benchmark ended without a result")))?;
    result.map_err(|error| Failure::Failed(error.into()))
}

/// One function for all benchmarks, so that the event loop is compiled once.
fn run_boxed(benchmark: Pin<Box<dyn Future<Output = ()> + '_>>) -> Result<(), Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| Failure::Failed(error.into()))?;
    runtime.block_on(async {
        tokio::select! {
            () = benchmark => Ok(()),
            () = crate::stop::stop_requested(None) => {
                Err(Failure::Failed(anyhow::anyhow!("interrupted")))
            }
        }
    })
}

fn print<T: serde::Serialize, S: std::fmt::Display>(
    report: &T,
    output: Output,
    table: fn(&T) -> S,
) -> Result<(), Failure> {
    match output {
        Output::Table => output::print_line(&table(report).to_string())?,
        Output::Json => {
            let text = serde_json::to_string_pretty(report).map_err(|error| Failure::Failed(error.into()))?;
            output::print_line(&text)?;
        }
    }
    Ok(())
}

fn mebibytes(bytes: f64) -> f64 {
    bytes / f64::from(1 << 20)
}

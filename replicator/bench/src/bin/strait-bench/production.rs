//! `strait tools bench production`: arguments in, table or JSON out.

use std::time::Duration;

use clap::value_parser;
use comfy_table::Table;
use strait_bench::{
    CopierKind, Network, ProductionOptions, ProductionReport, ProductionRun, StepOutcome, Traffic,
    measure_production,
};

use super::comparison::tables;
use super::options::{SetupArguments, WarmUpArguments, window};
use super::{complete, print};
use crate::Failure;

#[derive(clap::Args)]
pub(super) struct Arguments {
    #[command(flatten)]
    setup: SetupArguments,
    /// Produce rates to test, in records per second. Each replicator is tested at one rate after another, until it falls behind.
    #[arg(long, value_delimiter = ',', default_value = "2000,5000,10000,20000,40000,80000", value_parser = value_parser!(u32).range(1..))]
    rates: Vec<u32>,
    /// How long to measure at each rate. Default: 30s, or 5s with --quick.
    #[arg(long = "for", value_parser = humantime::parse_duration)]
    duration: Option<Duration>,
    /// How long to produce before the first measurement. Default: 30s, or 5s with --quick.
    #[arg(long, value_parser = humantime::parse_duration)]
    warm_up: Option<Duration>,
    /// Number of topics.
    #[arg(long, default_value_t = 100, value_parser = value_parser!(u16).range(1..=10_000))]
    topics: u16,
    /// Number of partitions in each topic.
    #[arg(long, default_value_t = 20, value_parser = value_parser!(i32).range(1..=10_000))]
    partitions: i32,
    /// How many of the topics are compacted. Default: a tenth of them.
    #[arg(long)]
    compacted_topics: Option<u16>,
    /// How many of the topics are written in transactions. Default: a tenth of them.
    #[arg(long)]
    transactional_topics: Option<u16>,
    /// Maximum number of records in a source batch; the minimum is one.
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u64).range(1..=1_000))]
    batch_records: u64,
    /// Size of each record's value, in bytes.
    #[arg(long, default_value_t = 245)]
    record_size: usize,
    /// Simulated delay before the target acknowledges each produce request, as if it waited for its followers.
    #[arg(long, default_value = "20ms", value_parser = humantime::parse_duration)]
    acknowledgement: Duration,
    /// Start a target of this many brokers, each with a replica of every partition, instead of simulating --acknowledgement.
    /// With 2 or 3 replicas, `min.insync.replicas` is 2.
    #[arg(long, conflicts_with_all = ["acknowledgement", "source", "target"], value_parser = value_parser!(u8).range(1..=3))]
    target_replicas: Option<u8>,
    /// Simulated network round-trip time to the source cluster.
    #[arg(long, default_value = "60ms", value_parser = humantime::parse_duration)]
    rtt: Duration,
    /// Simulated TCP window: the most bytes that one connection to the source can carry per round trip. The default imitates
    /// Kafka's socket buffers.
    #[arg(long, default_value = "100KiB", value_parser = window)]
    window: usize,
    /// Connect the replicators to the clusters without TLS.
    #[arg(long)]
    plaintext: bool,
    /// `tasks.max` for the MirrorMaker 2 variant with tuned settings (`mm2-tuned`).
    #[arg(long, default_value_t = 8, value_parser = value_parser!(u32).range(1..))]
    mm2_tasks: u32,
    /// Random seed for generating records and choosing their partitions.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Replicators to compare, separated by commas.
    #[arg(long, value_enum, value_delimiter = ',', default_value = "floor,strait,mm2-tuned")]
    copiers: Vec<CopierKind>,
    /// How many times each replicator is measured. Default: 3, or 2 with --quick.
    #[arg(long, value_parser = value_parser!(u32).range(1..))]
    rounds: Option<u32>,
    #[command(flatten)]
    brokers: WarmUpArguments,
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let (setup, topics) = (&arguments.setup, usize::from(arguments.topics));
    let of_topics = |asked: Option<u16>| match asked.map_or(topics / 10, usize::from) {
        count if count <= topics => Ok(count),
        count => Err(Failure::WrongInput(format!(
            "error: {count} topics cannot be compacted or transactional, because --topics is {topics}"
        ))),
    };
    let options = ProductionOptions {
        traffic: Traffic {
            topics,
            partitions: arguments.partitions,
            compacted_topics: of_topics(arguments.compacted_topics)?,
            transactional_topics: of_topics(arguments.transactional_topics)?,
            batch_records: arguments.batch_records,
            record_size: arguments.record_size,
            seed: arguments.seed,
        },
        setup: setup.setup(&arguments.copiers)?,
        network: Network {
            tls: !arguments.plaintext,
            source_line: (!arguments.rtt.is_zero()).then_some((arguments.rtt, arguments.window)),
            acknowledgement: Some(arguments.acknowledgement)
                .filter(|wait| !wait.is_zero() && arguments.target_replicas.is_none()),
            target_replicas: arguments.target_replicas,
        },
        rates: arguments.rates.clone(),
        duration: setup.choose(arguments.duration, Duration::from_secs(30), Duration::from_secs(5)),
        warm_up: setup.choose(arguments.warm_up, Duration::from_secs(30), Duration::from_secs(5)),
        mirror_maker_tasks: arguments.mm2_tasks,
        rounds: arguments.brokers.rounds(setup, arguments.rounds, 3),
    };
    print(&complete(measure_production(&options))?, setup.output, text)
}

fn text(report: &ProductionReport) -> String {
    let mut parts: Vec<String> = report
        .rates
        .iter()
        .map(|at| format!("At {} records/s:\n{}", at.rate, tables(&at.comparison)))
        .collect();
    let mut outcomes = Table::new();
    outcomes.set_header(["round", "copier", "sustained records/s", "outcome"]);
    for run in &report.runs {
        let sustained = run.result.sustained_rate.map_or_else(|| "none".to_owned(), |rate| rate.to_string());
        outcomes.add_row([run.round.to_string(), run.copier.to_string(), sustained, outcome(&run.result)]);
    }
    parts.push(format!("Sustained rate:\n{outcomes}\n{}", tables(&report.comparison)));
    parts.join("\n\n")
}

/// Why a run ended.
fn outcome(run: &ProductionRun) -> String {
    match run.steps.last() {
        Some(step) if step.outcome == StepOutcome::FellBehind => {
            format!("fell behind at {} records/s", step.rate)
        }
        Some(step) if step.outcome == StepOutcome::SourceTooSlow => {
            format!("the source accepted only {:.0} of {} records/s", step.produced_rate, step.rate)
        }
        _ => "kept up with every rate".to_owned(),
    }
}

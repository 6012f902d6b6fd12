//! `strait tools bench production`: arguments in, table or JSON out.

use std::time::Duration;

use clap::value_parser;
use comfy_table::Table;
use strait_bench::{Network, ProductionOptions, ProductionReport, StepOutcome, Traffic, measure_production};

use super::options::{Copier, SetupArguments, window};
use super::{complete, mebibytes, print};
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
    copiers: Vec<Copier>,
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
            acknowledgement: Some(arguments.acknowledgement).filter(|wait| !wait.is_zero()),
        },
        rates: arguments.rates.clone(),
        duration: setup.choose(arguments.duration, Duration::from_secs(30), Duration::from_secs(5)),
        warm_up: setup.choose(arguments.warm_up, Duration::from_secs(30), Duration::from_secs(5)),
        mirror_maker_tasks: arguments.mm2_tasks,
    };
    print(&complete(measure_production(&options))?, setup.output, table)
}

fn table(report: &ProductionReport) -> Table {
    let mut table = Table::new();
    table.set_header([
        "copier",
        "records/s",
        "outcome",
        "ms p50 / p99",
        "CPU %",
        "peak RSS MiB",
        "others' CPU %",
    ]);
    let latency = |ms: Option<f64>| ms.map_or_else(|| "not arrived".to_owned(), |ms| format!("{ms:.0}"));
    for run in &report.copiers {
        for step in &run.steps {
            let outcome = match step.outcome {
                StepOutcome::KeptUp => "kept up".to_owned(),
                StepOutcome::FellBehind => "fell behind".to_owned(),
                StepOutcome::SourceTooSlow => {
                    format!("the source accepted only {:.0} records/s", step.produced_rate)
                }
            };
            table.add_row([
                run.copier.to_string(),
                step.rate.to_string(),
                outcome,
                format!("{} / {}", latency(step.p50), latency(step.p99)),
                format!("{:.1}", step.cpu_percent),
                format!("{:.0}", mebibytes(step.peak_resident_bytes as f64)),
                step.other_cpu_percent.map_or_else(String::new, |percent| format!("{percent:.0}")),
            ]);
        }
    }
    table
}

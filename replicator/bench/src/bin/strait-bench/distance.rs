//! `strait tools bench distance`: arguments in, table or JSON out.

use std::time::Duration;

use clap::ValueEnum;
use strait_bench::{CopierKind, DataSet, DistanceOptions, DistanceReport, FarSide, measure_distance};

use super::comparison::tables;
use super::options::{Codec, SetupArguments, WarmUpArguments, window};
use super::replicate::milliseconds_before_now;
use super::{complete, print};
use crate::Failure;

#[derive(clap::Args)]
pub(super) struct Arguments {
    #[command(flatten)]
    setup: SetupArguments,
    /// Simulated round-trip time to the distant cluster, at most 2s.
    #[arg(long, default_value = "100ms", value_parser = round_trip)]
    rtt: Duration,
    /// Simulated TCP window: the most bytes that one connection can carry per round trip. Kafka's default socket buffers allow
    /// about 100KiB.
    #[arg(long, default_value = "64MiB", value_parser = window)]
    window: usize,
    /// Which cluster gets the simulated network delay.
    #[arg(long, value_enum, value_delimiter = ',', default_value = "source,target")]
    far: Vec<Far>,
    /// Number of partitions of the topic to copy; each number is measured separately. With a single partition, the benchmark also
    /// measures the latency of 99 other partitions that have little traffic.
    #[arg(long, value_delimiter = ',', default_value = "6,30,1", value_parser = clap::value_parser!(i32).range(1..))]
    partitions: Vec<i32>,
    /// Number of records to copy in each measurement. Default: 400000, or 40000 with --quick.
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    records: Option<u64>,
    /// Size of each record's value, in bytes.
    #[arg(long, default_value_t = 10_240)]
    record_size: usize,
    /// Size of each source batch before compression, in bytes.
    #[arg(long, default_value_t = 131_072)]
    batch_bytes: usize,
    /// Compression codec of the produced batches.
    #[arg(long, value_enum, default_value_t = Codec::None)]
    codec: Codec,
    /// How far in the past the timestamp of the newest generated record lies. Above 12 hours, Strait sends only one batch at a time
    /// for each partition.
    #[arg(long, default_value = "0s")]
    age: humantime::Duration,
    /// A flow setting for Strait to use in the benchmark, written as in the TOML file, such as 'compression="zstd"'.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    settings: Vec<String>,
    /// Stop each measurement this long after the first record was copied, even if records remain.
    #[arg(long = "for", default_value = "10s", value_parser = humantime::parse_duration)]
    duration: Duration,
    /// Replicators to compare. `mm2` is MirrorMaker 2, and `floor` is a minimal reference replicator that only forwards batches.
    #[arg(long, value_enum, value_delimiter = ',', default_value = "strait,floor,mm2-tuned")]
    copiers: Vec<CopierKind>,
    /// How many times each replicator is measured. Default: 3, or 2 with --quick.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: Option<u32>,
    #[command(flatten)]
    brokers: WarmUpArguments,
}

#[derive(Clone, Copy, ValueEnum)]
enum Far {
    Source,
    Target,
}

fn round_trip(text: &str) -> Result<Duration, &'static str> {
    let parsed = humantime::parse_duration(text).ok();
    parsed.filter(|time| *time <= Duration::from_secs(2)).ok_or("expected a time from 0ms to 2s")
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let setup = arguments.setup.setup(&arguments.copiers)?;
    if setup.site.running.is_some() {
        let message = "error: --source and --target can't be used, because this benchmark must start its own \
             brokers behind a proxy that simulates the network delay";
        return Err(Failure::WrongInput(message.to_owned()));
    }
    let side = |far: &Far| match far {
        Far::Source => FarSide::Source,
        Far::Target => FarSide::Target,
    };
    let options = DistanceOptions {
        setup,
        data: DataSet {
            records: arguments.setup.choose(arguments.records, 400_000, 40_000),
            partitions: 1,
            compression: arguments.codec.into(),
            record_size: arguments.record_size,
            batch_bytes: arguments.batch_bytes,
            batch_records: None,
            keys: false,
            seed: 1,
            newest_timestamp: milliseconds_before_now(arguments.age.into()),
        },
        partitions: arguments.partitions.clone(),
        far: arguments.far.iter().map(side).collect(),
        round_trip: arguments.rtt,
        window: arguments.window,
        duration: arguments.duration,
        rounds: arguments.brokers.rounds(&arguments.setup, arguments.rounds, 3),
        flow_settings: arguments.settings.join("\n"),
    };
    print(&complete(measure_distance(&options))?, arguments.setup.output, text)
}

fn text(report: &DistanceReport) -> String {
    let cases = report.comparisons.iter().map(|case| {
        format!("Far {}, --partitions {}:\n{}", case.far.name(), case.partitions, tables(&case.comparison))
    });
    let latency = report.latency_comparison.iter().map(|comparison| {
        format!(
            "Latency of 99 low-traffic partitions while another partition catches up:\n{}",
            tables(comparison)
        )
    });
    cases.chain(latency).collect::<Vec<_>>().join("\n\n")
}

//! `strait tools bench replicate`: arguments in, table or JSON out.

use std::time::{Duration, SystemTime};

use strait_bench::{CopierKind, DataSet, ReplicateOptions, ReplicateReport, measure_replicate};

use super::comparison::tables;
use super::options::{Codec, SetupArguments, WarmUpArguments};
use super::{complete, mebibytes, print};
use crate::Failure;

#[derive(clap::Args)]
pub(super) struct Arguments {
    #[command(flatten)]
    setup: SetupArguments,
    /// Number of records in the backlog. Default: 4000000, or 400000 with --quick.
    #[arg(long)]
    records: Option<u64>,
    /// Number of partitions.
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(i32).range(1..))]
    partitions: i32,
    /// Compression codec of the produced batches.
    #[arg(long, value_enum, default_value_t = Codec::Lz4)]
    codec: Codec,
    /// Size of each record's value, in bytes.
    #[arg(long, default_value_t = 245)]
    record_size: usize,
    /// Size of each source batch before compression, in bytes.
    #[arg(long, default_value_t = 131_072)]
    batch_bytes: usize,
    /// Maximum number of records in a source batch.
    #[arg(long)]
    batch_records: Option<usize>,
    /// Give each record a key.
    #[arg(long)]
    keys: bool,
    /// Random seed for the generated records.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// How far in the past the timestamp of the newest generated record lies. This affects the result, because Strait sends
    /// only one batch at a time for a partition whose records are older than 12 hours.
    #[arg(long, default_value = "0s")]
    age: humantime::Duration,
    /// Replicators to compare. `mm2` is MirrorMaker 2, and `floor` is a minimal reference replicator that only forwards batches.
    #[arg(long, value_enum, value_delimiter = ',', default_value = "strait,floor,mm2-tuned")]
    copiers: Vec<CopierKind>,
    /// Connect the replicators to both clusters with TLS.
    #[arg(long)]
    tls: bool,
    /// A flow setting for Strait to use in the benchmark, written as in the TOML file, such as 'compression="zstd"'.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    settings: Vec<String>,
    /// How many times each replicator copies the records. Default: 5, or 2 with --quick.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: Option<u32>,
    #[command(flatten)]
    brokers: WarmUpArguments,
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let setup = &arguments.setup;
    let options = ReplicateOptions {
        setup: setup.setup(&arguments.copiers)?,
        data: DataSet {
            records: setup.choose(arguments.records, 4_000_000, 400_000),
            partitions: arguments.partitions,
            compression: arguments.codec.into(),
            record_size: arguments.record_size,
            batch_bytes: arguments.batch_bytes,
            batch_records: arguments.batch_records,
            keys: arguments.keys,
            seed: arguments.seed,
            newest_timestamp: milliseconds_before_now(arguments.age.into()),
        },
        rounds: arguments.brokers.rounds(setup, arguments.rounds, 5),
        tls: arguments.tls,
        flow_settings: arguments.settings.join("\n"),
    };
    let report = complete(measure_replicate(&options))?;
    eprintln!("{}", source_line(&report));
    print(&report, setup.output, |report| tables(&report.comparison))
}

pub(super) fn milliseconds_before_now(age: Duration) -> i64 {
    let since_1970 = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since_1970.saturating_sub(age).as_millis()).unwrap_or(i64::MAX)
}

fn source_line(report: &ReplicateReport) -> String {
    let (data, source) = (&report.data, &report.source);
    format!(
        "{} records of {} B, {} partitions, {}, {} batches, {:.1} MiB stored",
        source.records,
        data.record_size,
        data.partitions,
        data.compression.name(),
        source.batches,
        mebibytes(source.bytes as f64)
    )
}

//! Options that several benchmarks share.

use std::path::PathBuf;
use std::time::Duration;

use bytesize::ByteSize;
use clap::ValueEnum;
use strait_bench::{Compression, CopierKind, LARGE_WINDOW, Rounds, Setup, Site};

use super::Output;
use crate::Failure;

#[derive(clap::Args)]
pub(super) struct SetupArguments {
    /// Path of the script that the benchmark uses to start Apache Kafka and MirrorMaker 2.
    #[arg(long, default_value = "tests/peers/kafka")]
    peers: PathBuf,
    /// Address of a running single-broker cluster to use as the source, instead of one that the benchmark starts.
    #[arg(long, requires = "target")]
    source: Option<String>,
    /// Address of a running single-broker cluster to use as the target, instead of one that the benchmark starts.
    #[arg(long, requires = "source")]
    target: Option<String>,
    /// Path of another Strait binary to compare with. The results list it as `baseline`.
    #[arg(long, value_name = "PROGRAM", default_value = "strait")]
    pub(super) baseline: PathBuf,
    /// Fail if a replicator takes longer than this to copy the records.
    #[arg(long, default_value = "10m", value_parser = humantime::parse_duration)]
    timeout: Duration,
    /// Run fewer and shorter rounds, for a rough figure.
    #[arg(long)]
    pub(super) quick: bool,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Output::Table)]
    pub(super) output: Output,
}

impl SetupArguments {
    pub(super) fn setup(&self, copiers: &[CopierKind]) -> Result<Setup, Failure> {
        if !self.peers.exists() {
            let message = format!(
                "error: --peers {}: there is no such file; benchmarks need a checkout of Strait, whose script \
                 tests/peers/kafka starts Apache Kafka",
                self.peers.display()
            );
            return Err(Failure::WrongInput(message));
        }
        let running = self.source.clone().zip(self.target.clone());
        Ok(Setup {
            site: Site { script: self.peers.clone(), running },
            copiers: copiers.to_vec(),
            baseline: self.baseline.clone(),
            limit: self.timeout,
            program: crate::strait_program(),
        })
    }

    /// What was asked for, or the default of a full or a quick run.
    pub(super) fn choose<T>(&self, asked: Option<T>, full: T, quick: T) -> T {
        asked.unwrap_or(if self.quick { quick } else { full })
    }
}

#[derive(clap::Args)]
pub(super) struct WarmUpArguments {
    /// The least time for which unmeasured rounds warm up the brokers. One such round always runs. Default: 30s, or 0s with
    /// --quick.
    #[arg(long, value_parser = humantime::parse_duration)]
    broker_warm_up: Option<Duration>,
}

impl WarmUpArguments {
    /// The rounds that were asked for, or by default `full` rounds. A quick run has one round in each order.
    pub(super) fn rounds(&self, setup: &SetupArguments, asked: Option<u32>, full: u32) -> Rounds {
        let warm_up = setup.choose(self.broker_warm_up, Duration::from_secs(30), Duration::ZERO);
        Rounds { count: setup.choose(asked, full, 2), warm_up: Some(warm_up) }
    }
}

#[derive(Clone, Copy, ValueEnum)]
pub(super) enum Codec {
    None,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

impl From<Codec> for Compression {
    fn from(codec: Codec) -> Self {
        match codec {
            Codec::None => Self::None,
            Codec::Gzip => Self::Gzip,
            Codec::Snappy => Self::Snappy,
            Codec::Lz4 => Self::Lz4,
            Codec::Zstd => Self::Zstd,
        }
    }
}

pub(super) fn window(text: &str) -> Result<usize, &'static str> {
    let bytes = text.parse::<ByteSize>().ok().and_then(|size| usize::try_from(size.as_u64()).ok());
    bytes
        .filter(|bytes| (16 << 10..=LARGE_WINDOW).contains(bytes))
        .ok_or("expected a size from 16KiB to 64MiB")
}

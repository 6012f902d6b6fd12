//! The latencies of each run, and their medians, ranges and ratios over the rounds.

use serde::Serialize;

use crate::comparison::Format::{Decimals, Mebibytes};
use crate::comparison::{Comparison, Figure};
use crate::copier::CopierKind;
use crate::rounds::{Measured, results_of};
use crate::statistics::median;

/// The added latency has no ratio, because it can be zero or negative.
const FIGURES: [Figure<LatencyRun>; 10] = [
    Figure::new("source_p50", "source p50 ms", Decimals(1), |run| Some(run.source.p50)),
    Figure::new("source_p99", "source p99 ms", Decimals(1), |run| Some(run.source.p99)),
    Figure::new("target_p50", "target p50 ms", Decimals(1), |run: &LatencyRun| Some(run.target.p50))
        .with_ratio(),
    Figure::new("target_p99", "target p99 ms", Decimals(1), |run: &LatencyRun| Some(run.target.p99))
        .with_ratio(),
    Figure::new("added_p50", "added p50 ms", Decimals(1), |run| Some(run.added_p50)),
    Figure::new("added_p99", "added p99 ms", Decimals(1), |run| Some(run.added_p99)),
    Figure::new("behind_p50", "behind p50 ms", Decimals(1), |run| Some(run.behind.p50)),
    Figure::new("behind_p99", "behind p99 ms", Decimals(1), |run| Some(run.behind.p99)),
    Figure::new("cpu_percent", "CPU %", Decimals(1), |run: &LatencyRun| Some(run.cpu_percent)).with_ratio(),
    Figure::new("peak_resident_bytes", "peak RSS MiB", Mebibytes, |run: &LatencyRun| {
        Some(run.peak_resident_bytes as f64)
    })
    .with_ratio(),
];

#[derive(Clone, Debug, Serialize)]
pub struct LatencyReport {
    pub partitions: i32,
    pub rate: u32,
    pub seconds: f64,
    /// The median of each figure over a copier's rounds.
    pub copiers: Vec<LatencyRun>,
    #[serde(flatten)]
    pub comparison: Comparison,
    pub runs: Vec<Measured<LatencyRun>>,
}

/// Latencies from the send, in milliseconds.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Latency {
    pub p50: f64,
    pub p99: f64,
    pub highest: f64,
}

/// One copier's figures.
#[derive(Clone, Debug, Serialize)]
pub struct LatencyRun {
    pub copier: CopierKind,
    pub records: usize,
    pub source: Latency,
    pub target: Latency,
    /// Percentiles at the target less those at the source.
    pub added_p50: f64,
    pub added_p99: f64,
    /// Of each record: when it was read at the target less when it was read at the source.
    pub behind: Latency,
    /// Of one core.
    pub cpu_percent: f64,
    pub peak_resident_bytes: u64,
}

pub(crate) fn compare(runs: &[Measured<LatencyRun>], rounds: u32) -> Comparison {
    Comparison::new(runs, rounds, &FIGURES)
}

pub(crate) fn medians_of(copier: CopierKind, runs: &[Measured<LatencyRun>]) -> Option<LatencyRun> {
    let runs = results_of(runs, copier);
    let of = |figure: &dyn Fn(&LatencyRun) -> f64| median(runs.iter().copied().map(figure));
    let latency = |part: fn(&LatencyRun) -> Latency| {
        Some(Latency {
            p50: of(&|run| part(run).p50)?,
            p99: of(&|run| part(run).p99)?,
            highest: of(&|run| part(run).highest)?,
        })
    };
    Some(LatencyRun {
        copier,
        records: of(&|run| run.records as f64)? as usize,
        source: latency(|run| run.source)?,
        target: latency(|run| run.target)?,
        added_p50: of(&|run| run.added_p50)?,
        added_p99: of(&|run| run.added_p99)?,
        behind: latency(|run| run.behind)?,
        cpu_percent: of(&|run| run.cpu_percent)?,
        peak_resident_bytes: of(&|run| run.peak_resident_bytes as f64)? as u64,
    })
}

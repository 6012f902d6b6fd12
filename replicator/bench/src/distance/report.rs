//! The figures of each copy, and their medians, ranges and ratios over the rounds.

use serde::Serialize;

use crate::clusters::FarSide;
use crate::comparison::Format::{Decimals, Mebibytes};
use crate::comparison::{Comparison, Figure};
use crate::copier::CopierKind;
use crate::latency::LatencyRun;
use crate::rounds::{Measured, copiers_of, results_of};
use crate::statistics::median;

const FIGURES: [Figure<DistanceRun>; 7] = [
    Figure::new("bytes_per_second", "MiB/s", Mebibytes, |run: &DistanceRun| {
        Some(run.delayed.bytes_per_second)
    })
    .with_ratio(),
    Figure::new("cpu_seconds_per_gib", "CPU-s/GiB", Decimals(2), |run: &DistanceRun| {
        Some(run.delayed.cpu_seconds_per_gib)
    })
    .with_ratio(),
    Figure::new("peak_resident_bytes", "peak RSS MiB", Mebibytes, |run| {
        Some(run.delayed.peak_resident_bytes as f64)
    }),
    Figure::new("line_ratio", "bytes on the line", Decimals(2), |run| run.delayed.line_ratio),
    Figure::new("undelayed_bytes_per_second", "no delay: MiB/s", Mebibytes, |run| {
        Some(run.undelayed?.bytes_per_second)
    }),
    Figure::new("undelayed_peak_resident_bytes", "no delay: RSS MiB", Mebibytes, |run| {
        Some(run.undelayed?.peak_resident_bytes as f64)
    }),
    Figure::new("share_of_undelayed_rate", "rate against no delay", Decimals(2), |run| {
        Some(run.delayed.bytes_per_second / run.undelayed?.bytes_per_second)
    }),
];

#[derive(Clone, Debug, Default, Serialize)]
pub struct DistanceReport {
    pub cases: Vec<DistanceCase>,
    pub comparisons: Vec<DistanceComparison>,
    /// The medians for 99 partitions with a record a second each, while one catches up from a far source.
    pub latency: Option<LatencyRun>,
    pub latency_comparison: Option<Comparison>,
}

/// The medians of one copier with one side behind the line, and its highest memory.
#[derive(Clone, Debug, Serialize)]
pub struct DistanceCase {
    pub far: FarSide,
    pub partitions: i32,
    pub copier: CopierKind,
    pub delayed: DistanceFigures,
    pub undelayed: Option<DistanceFigures>,
}

/// All copiers with one side behind the line.
#[derive(Clone, Debug, Serialize)]
pub struct DistanceComparison {
    pub far: FarSide,
    pub partitions: i32,
    #[serde(flatten)]
    pub comparison: Comparison,
}

/// One copier's turn.
pub(super) struct DistanceRun {
    pub(super) delayed: DistanceFigures,
    /// Only Strait also copies through the same line without a delay.
    pub(super) undelayed: Option<DistanceFigures>,
}

#[derive(Clone, Copy, Debug, Serialize)]
pub struct DistanceFigures {
    /// Of the source's batches.
    pub bytes_per_second: f64,
    pub cpu_seconds_per_gib: f64,
    pub peak_resident_bytes: u64,
    /// Bytes on the line for each byte of the source, if all were copied.
    pub line_ratio: Option<f64>,
}

impl DistanceReport {
    pub(super) fn add(&mut self, far: FarSide, partitions: i32, runs: &[Measured<DistanceRun>], rounds: u32) {
        self.cases.extend(copiers_of(runs).into_iter().filter_map(|copier| {
            let runs = results_of(runs, copier);
            let delayed = summary(runs.iter().map(|run| run.delayed))?;
            let undelayed = summary(runs.iter().filter_map(|run| run.undelayed));
            Some(DistanceCase { far, partitions, copier, delayed, undelayed })
        }));
        let comparison = Comparison::new(runs, rounds, &FIGURES);
        self.comparisons.push(DistanceComparison { far, partitions, comparison });
    }
}

fn summary(rounds: impl Iterator<Item = DistanceFigures> + Clone) -> Option<DistanceFigures> {
    Some(DistanceFigures {
        bytes_per_second: median(rounds.clone().map(|round| round.bytes_per_second))?,
        cpu_seconds_per_gib: median(rounds.clone().map(|round| round.cpu_seconds_per_gib))?,
        peak_resident_bytes: rounds.clone().map(|round| round.peak_resident_bytes).max()?,
        line_ratio: median(rounds.filter_map(|round| round.line_ratio)),
    })
}

//! Medians, ranges and ratios over all copies.

use serde::Serialize;

use super::Run;
use crate::comparison::Format::{Decimals, Mebibytes};
use crate::comparison::{Comparison, Figure};
use crate::copier::CopierKind;
use crate::dataset::{DataSet, Stored};
use crate::rounds::{Measured, results_of};
use crate::statistics::median;

const FIGURES: [Figure<Run>; 7] = [
    Figure::new("records_per_second", "records/s", Decimals(0), |run: &Run| Some(run.records_per_second))
        .with_ratio(),
    Figure::new("whole_records_per_second", "records/s, whole", Decimals(0), |run| {
        Some(run.whole_records_per_second)
    }),
    Figure::new("cpu_seconds_per_gib", "CPU-s/GiB", Decimals(2), |run: &Run| Some(run.cpu_seconds_per_gib))
        .with_ratio(),
    Figure::new("peak_resident_bytes", "peak RSS MiB", Mebibytes, |run| Some(run.peak_resident_bytes as f64)),
    Figure::new("first_record_seconds", "first record s", Decimals(2), |run| Some(run.first_record_seconds)),
    Figure::new("target_bytes", "stored MiB", Mebibytes, |run| Some(run.target.bytes as f64)),
    Figure::new("other_cpu_percent", "others' CPU %", Decimals(0), |run| run.other_cpu_percent),
];

/// All figures of one benchmark.
#[derive(Clone, Debug, Serialize)]
pub struct ReplicateReport {
    pub data: DataSet,
    pub source: Stored,
    pub medians: Vec<CopierMedians>,
    #[serde(flatten)]
    pub comparison: Comparison,
    pub runs: Vec<Run>,
}

/// The median of each figure over a copier's rounds.
#[derive(Clone, Debug, Serialize)]
pub struct CopierMedians {
    pub copier: CopierKind,
    pub records_per_second: f64,
    pub whole_records_per_second: f64,
    pub cpu_seconds_per_gib: f64,
    pub cpu_seconds: f64,
    pub peak_resident_bytes: f64,
    pub first_record_seconds: f64,
    pub target_bytes: f64,
    pub other_cpu_percent: Option<f64>,
}

impl ReplicateReport {
    pub(super) fn new(data: DataSet, source: Stored, runs: Vec<Measured<Run>>, rounds: u32) -> Self {
        let comparison = Comparison::new(&runs, rounds, &FIGURES);
        let medians =
            comparison.ranges.iter().filter_map(|ranges| medians_of(ranges.copier, &runs)).collect();
        Self { data, source, medians, comparison, runs: runs.into_iter().map(|run| run.result).collect() }
    }
}

fn medians_of(copier: CopierKind, runs: &[Measured<Run>]) -> Option<CopierMedians> {
    let runs = results_of(runs, copier);
    let of = |figure: fn(&Run) -> f64| median(runs.iter().copied().map(figure));
    Some(CopierMedians {
        copier,
        records_per_second: of(|run| run.records_per_second)?,
        whole_records_per_second: of(|run| run.whole_records_per_second)?,
        cpu_seconds_per_gib: of(|run| run.cpu_seconds_per_gib)?,
        cpu_seconds: of(|run| run.cpu_seconds)?,
        peak_resident_bytes: of(|run| run.peak_resident_bytes as f64)?,
        first_record_seconds: of(|run| run.first_record_seconds)?,
        target_bytes: of(|run| run.target.bytes as f64)?,
        other_cpu_percent: median(runs.iter().filter_map(|run| run.other_cpu_percent)),
    })
}

//! The figures of each round, and their medians, ranges and ratios.

use serde::Serialize;

use super::GroupsOptions;
use crate::comparison::Format::{Decimals, Mebibytes};
use crate::comparison::{Comparison, Figure};
use crate::copier::CopierKind;
use crate::rounds::{Measured, copiers_of, results_of};
use crate::statistics::median;

const FIGURES: [Figure<GroupsRound>; 4] = [
    Figure::new("seconds", "all moved s", Decimals(2), |round: &GroupsRound| Some(round.seconds))
        .with_ratio(),
    Figure::new("cpu_seconds", "CPU-s", Decimals(2), |round: &GroupsRound| Some(round.cpu_seconds))
        .with_ratio(),
    Figure::new("idle_cpu_percent", "idle CPU %", Decimals(1), |round: &GroupsRound| round.idle_cpu_percent)
        .with_ratio(),
    Figure::new("peak_resident_bytes", "peak RSS MiB", Mebibytes, |round: &GroupsRound| {
        Some(round.peak_resident_bytes as f64)
    })
    .with_ratio(),
];

#[derive(Clone, Debug, Serialize)]
pub struct GroupsReport {
    pub groups: u32,
    pub partitions: i32,
    pub copiers: Vec<GroupsMedians>,
    #[serde(flatten)]
    pub comparison: Comparison,
    pub rounds: Vec<Measured<GroupsRound>>,
}

/// The medians of a copier's rounds, and its highest memory.
#[derive(Clone, Debug, Serialize)]
pub struct GroupsMedians {
    pub copier: CopierKind,
    pub seconds: f64,
    pub cpu_seconds: f64,
    pub idle_cpu_percent: Option<f64>,
    pub peak_resident_bytes: u64,
}

/// All groups moved once.
#[derive(Clone, Debug, Serialize)]
pub struct GroupsRound {
    pub copier: CopierKind,
    /// From the last commit at the source until all groups have moved at the target.
    pub seconds: f64,
    /// Of the copier, from the first commit at the source on.
    pub cpu_seconds: f64,
    /// Of one core, while no group moves. `None` if there was no idle time.
    pub idle_cpu_percent: Option<f64>,
    pub peak_resident_bytes: u64,
}

impl GroupsReport {
    pub(super) fn new(options: &GroupsOptions, rounds: Vec<Measured<GroupsRound>>) -> Self {
        Self {
            groups: options.groups,
            partitions: options.partitions,
            copiers: copiers_of(&rounds)
                .into_iter()
                .filter_map(|copier| medians_of(copier, &rounds))
                .collect(),
            comparison: Comparison::new(&rounds, options.rounds.count, &FIGURES),
            rounds,
        }
    }
}

fn medians_of(copier: CopierKind, rounds: &[Measured<GroupsRound>]) -> Option<GroupsMedians> {
    let rounds = results_of(rounds, copier);
    Some(GroupsMedians {
        copier,
        seconds: median(rounds.iter().map(|round| round.seconds))?,
        cpu_seconds: median(rounds.iter().map(|round| round.cpu_seconds))?,
        idle_cpu_percent: median(rounds.iter().filter_map(|round| round.idle_cpu_percent)),
        peak_resident_bytes: rounds.iter().map(|round| round.peak_resident_bytes).max()?,
    })
}

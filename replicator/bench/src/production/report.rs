//! What each copier did at each rate, and the ranges and ratios over the rounds.

use serde::Serialize;

use super::{ProductionOptions, Traffic};
use crate::comparison::Format::{Decimals, Mebibytes};
use crate::comparison::{Comparison, Figure};
use crate::copier::CopierKind;
use crate::rounds::{Measured, copiers_of, results_of};

const RUN_FIGURES: [Figure<ProductionRun>; 1] =
    [Figure::new("sustained_rate", "sustained records/s", Decimals(0), |run: &ProductionRun| {
        run.sustained_rate.map(f64::from)
    })
    .with_ratio()];

const STEP_FIGURES: [Figure<Step>; 6] = [
    Figure::new("produced_rate", "produced records/s", Decimals(0), |step| Some(step.produced_rate)),
    Figure::new("p50", "p50 ms", Decimals(0), |step| step.p50),
    Figure::new("p99", "p99 ms", Decimals(0), |step: &Step| step.p99).with_ratio(),
    Figure::new("cpu_percent", "CPU %", Decimals(1), |step: &Step| Some(step.cpu_percent)).with_ratio(),
    Figure::new("peak_resident_bytes", "peak RSS MiB", Mebibytes, |step: &Step| {
        Some(step.peak_resident_bytes as f64)
    })
    .with_ratio(),
    Figure::new("other_cpu_percent", "others' CPU %", Decimals(0), |step| step.other_cpu_percent),
];

#[derive(Clone, Debug, Serialize)]
pub struct ProductionReport {
    pub traffic: Traffic,
    pub seconds: f64,
    /// The verified replication factor of the remote topics, if the benchmark was given one.
    pub target_replicas: Option<u8>,
    /// For each copier, the run with the median sustained rate; of two in the middle, the lower one.
    pub copiers: Vec<ProductionRun>,
    /// Compares the sustained rates.
    #[serde(flatten)]
    pub comparison: Comparison,
    /// The rates that at least one copier reached.
    pub rates: Vec<RateComparison>,
    pub runs: Vec<Measured<ProductionRun>>,
}

/// The copiers at one rate. A ratio counts only the rounds in which both kept up, because only then did they do equal work.
#[derive(Clone, Debug, Serialize)]
pub struct RateComparison {
    pub rate: u32,
    #[serde(flatten)]
    pub comparison: Comparison,
}

/// One copier's figures in one round.
#[derive(Clone, Debug, Serialize)]
pub struct ProductionRun {
    pub copier: CopierKind,
    /// The highest rate at which it kept up, if any.
    pub sustained_rate: Option<u32>,
    pub steps: Vec<Step>,
}

/// What a copier did at one rate.
#[derive(Clone, Debug, Serialize)]
pub struct Step {
    pub rate: u32,
    /// What the source took of it.
    pub produced_rate: f64,
    pub outcome: StepOutcome,
    /// Milliseconds from the producer to a consumer on the target; none if too few records arrived.
    pub p50: Option<f64>,
    pub p99: Option<f64>,
    /// Of one core.
    pub cpu_percent: f64,
    pub peak_resident_bytes: u64,
    /// Of the whole machine, by processes that have no part in this; known where the brokers are ours.
    pub other_cpu_percent: Option<f64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum StepOutcome {
    KeptUp,
    FellBehind,
    /// The source did not take the rate, so the step says nothing about the copier.
    SourceTooSlow,
}

impl ProductionRun {
    pub(super) fn new(copier: CopierKind, steps: Vec<Step>) -> Self {
        let kept_up = steps.iter().filter(|step| step.outcome == StepOutcome::KeptUp);
        Self { copier, sustained_rate: kept_up.map(|step| step.rate).max(), steps }
    }
}

impl ProductionReport {
    pub(super) fn new(options: &ProductionOptions, runs: Vec<Measured<ProductionRun>>) -> Self {
        let rounds = options.rounds.count;
        Self {
            traffic: options.traffic,
            seconds: options.duration.as_secs_f64(),
            target_replicas: options.network.target_replicas,
            copiers: copiers_of(&runs).into_iter().filter_map(|copier| median_run(&runs, copier)).collect(),
            comparison: Comparison::new(&runs, rounds, &RUN_FIGURES),
            rates: (0..options.rates.len()).filter_map(|place| compare_step(&runs, rounds, place)).collect(),
            runs,
        }
    }
}

fn median_run(runs: &[Measured<ProductionRun>], copier: CopierKind) -> Option<ProductionRun> {
    let mut runs = results_of(runs, copier);
    runs.sort_by_key(|run| run.sustained_rate);
    runs.get(runs.len().checked_sub(1)? / 2).copied().cloned()
}

/// Compares the steps at one place in the list of rates.
fn compare_step(runs: &[Measured<ProductionRun>], rounds: u32, place: usize) -> Option<RateComparison> {
    let mut steps: Vec<_> =
        runs.iter().filter_map(|run| Some(run.with(run.result.steps.get(place)?.clone()))).collect();
    let rate = steps.first()?.result.rate;
    let ranges = Comparison::new(&steps, rounds, &STEP_FIGURES).ranges;
    steps.retain(|step| step.result.outcome == StepOutcome::KeptUp);
    let ratios = Comparison::new(&steps, rounds, &STEP_FIGURES).ratios;
    Some(RateComparison { rate, comparison: Comparison { ranges, ratios } })
}

#[cfg(test)]
mod tests {
    use super::*;
    use CopierKind::{Mm2Tuned, Strait};
    use StepOutcome::{FellBehind, KeptUp};

    /// A run at 1,000, 2,000 and more records per second.
    fn run(round: u32, copier: CopierKind, outcomes: &[StepOutcome]) -> Measured<ProductionRun> {
        let steps = (1..).zip(outcomes).map(|(number, &outcome)| Step {
            rate: number * 1_000,
            produced_rate: 0.0,
            outcome,
            p50: None,
            p99: None,
            cpu_percent: if copier == Strait { 5.0 } else { 50.0 },
            peak_resident_bytes: 1,
            other_cpu_percent: None,
        });
        Measured { round, copier, result: ProductionRun::new(copier, steps.collect()) }
    }

    #[test]
    fn a_ratio_needs_both_copiers_to_keep_up() {
        let runs = [
            run(1, Strait, &[KeptUp]),
            run(1, Mm2Tuned, &[FellBehind]),
            run(2, Mm2Tuned, &[KeptUp]),
            run(2, Strait, &[KeptUp]),
        ];
        let compared = compare_step(&runs, 2, 0).unwrap().comparison;
        let figures = &compared.ratios[0].figures.0;
        let (_, cpu) = figures.iter().find(|(name, _)| name.key == "cpu_percent").unwrap();
        assert_eq!(cpu.as_ref().unwrap().rounds, [None, Some(0.1)]);
        assert!(compare_step(&runs, 2, 1).is_none());
    }

    #[test]
    fn the_median_run_stands_for_a_copier() {
        let runs = [
            run(1, Strait, &[KeptUp, KeptUp]),
            run(2, Strait, &[FellBehind]),
            run(3, Strait, &[KeptUp, FellBehind]),
        ];
        assert_eq!(median_run(&runs, Strait).unwrap().sustained_rate, Some(1_000));
        assert!(median_run(&runs, Mm2Tuned).is_none());
    }
}

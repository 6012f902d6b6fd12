//! Plays the histories of many seeds, and tells new failures from known ones.

use std::collections::BTreeMap;

use std::sync::{Mutex, mpsc};
use std::time::Instant;

use anyhow::Result;

use crate::check::{KnownFailures, Symptom};
use crate::history::History;
use crate::play::Outcome;
use crate::run::simulate_apart;

struct Played {
    seed: String,
    outcome: Outcome,
    /// The trace of the second run, if there was one.
    second_trace: Option<u64>,
}

fn play_seed((seed, history): (String, History), twice: bool) -> Result<Played> {
    let second = twice.then(|| simulate_apart(&history)).transpose()?;
    Ok(Played { seed, outcome: simulate_apart(&history)?, second_trace: second.map(|outcome| outcome.trace) })
}

#[derive(Default)]
struct Tally {
    played: usize,
    without_failure: usize,
    /// The seeds that have a new failure, or that did not repeat.
    failed: Vec<String>,
    seeds_by_symptom: BTreeMap<Symptom, Vec<String>>,
    requests: u64,
}

impl Tally {
    fn add(&mut self, known: &KnownFailures, Played { seed, outcome, second_trace }: Played) {
        let mut has_failed = second_trace.is_some_and(|trace| trace != outcome.trace);
        if has_failed {
            println!("seed {seed}: NOT REPEATED: the second run had another trace of requests");
        }
        for failure in &outcome.failures {
            let then = outcome.circumstances_then.get(&failure.symptom).unwrap_or(&outcome.circumstances);
            let circumstances = Vec::from_iter(then.iter().map(ToString::to_string)).join(" ");
            let is_known = known.has(&seed, failure.symptom, then);
            println!(
                "seed {seed}: {} {} [{circumstances}]: {}",
                if is_known { "known" } else { "NEW" },
                failure.symptom,
                failure.detail
            );
            self.seeds_by_symptom.entry(failure.symptom).or_default().push(seed.clone());
            has_failed |= !is_known;
        }
        self.played += 1;
        self.without_failure += usize::from(outcome.failures.is_empty());
        self.requests += outcome.requests;
        self.failed.extend(has_failed.then_some(seed));
    }

    fn print(&self, began: Instant) {
        println!("\n{:<26}{:>10}  FIRST SEED", "SYMPTOM", "HISTORIES");
        for (symptom, seeds) in &self.seeds_by_symptom {
            println!(
                "{:<26}{:>10}  {}",
                symptom.to_string(),
                seeds.len(),
                seeds.first().map_or("", String::as_str)
            );
        }
        let (Self { played, without_failure, requests, .. }, seconds) = (self, began.elapsed().as_secs_f64());
        println!(
            "\n{played} histories with {requests} requests in {seconds:.0} s; {without_failure} had no failure of any kind."
        );
        if let Some(seed) = self.failed.first() {
            println!("To see the first one that failed, run: tests/histories/run shrink {seed}");
        }
        println!("histories: {} passed, {} failed", played - self.failed.len(), self.failed.len());
    }
}

/// Returns whether every failure was a known one.
pub(crate) fn search(
    seeds: impl Iterator<Item = (String, History)> + Send,
    jobs: usize,
    twice: bool,
) -> Result<bool> {
    let (known, began, mut tally) = (KnownFailures::of_this_version()?, Instant::now(), Tally::default());
    let (seeds, (sender, results)) = (Mutex::new(seeds), mpsc::sync_channel(jobs));
    std::thread::scope(|scope| {
        for sender in std::iter::repeat_n(sender, jobs) {
            let next_seed = || seeds.lock().ok()?.next();
            scope.spawn(move || {
                std::iter::from_fn(next_seed).try_for_each(|seed| sender.send(play_seed(seed, twice)).ok())
            });
        }
        results.into_iter().try_for_each(|played| played.map(|played| tally.add(&known, played)))
    })?;
    tally.print(began);
    Ok(tally.failed.is_empty())
}

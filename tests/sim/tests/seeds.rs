//! Runs of many seeds. `STRAIT_SEEDS=10000` runs more of them, from `STRAIT_FIRST_SEED` on; `STRAIT_SEED=n` one, with its events.

use strait_sim::{Bug, Outcome, run, run_overtaken, run_with_restores, run_with_same_offsets};

/// Seeds of a normal run, within which each planted bug must be found.
const SEEDS: u64 = 500;

fn number(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|error| panic!("{name}={text} is not a number: {error}")))
}

/// Runs the seeds that the environment asks for. `test` is the name with which one of them is repeated.
fn assert_seeds_pass(test: &str, seeds: u64, run: impl Fn(u64, bool) -> Outcome) {
    let one = number("STRAIT_SEED");
    let many = number("STRAIT_FIRST_SEED").unwrap_or(0)..number("STRAIT_SEEDS").unwrap_or(seeds);
    let failed = one.map_or(many, |seed| seed..seed + 1).filter(|seed| {
        let outcome = run(*seed, one.is_some());
        outcome.events.iter().for_each(|event| println!("{event}"));
        if outcome.has_warned_of_repeats {
            println!("seed {seed} warns of repeats");
        }
        if !outcome.violations.is_empty() {
            let violations = outcome.violations.join("\n");
            println!("seed {seed}:\n{violations}\nrepeat it with\nSTRAIT_SEED={seed} tests/run only {test} --nocapture");
        }
        !outcome.violations.is_empty()
    });
    let failed: Vec<u64> = failed.take(10).collect();
    assert!(failed.is_empty(), "seeds {failed:?} fail");
}

#[test]
fn no_seed_breaks_a_promise() {
    assert_seeds_pass("no_seed_breaks_a_promise", SEEDS, |seed, with_events| run(seed, None, with_events));
}

#[test]
fn no_seed_breaks_equal_offsets() {
    assert_seeds_pass("no_seed_breaks_equal_offsets", SEEDS, |seed, with_events| {
        run_with_same_offsets(seed, None, with_events)
    });
}

#[test]
fn no_seed_hides_a_restored_source() {
    assert_seeds_pass("no_seed_hides_a_restored_source", SEEDS / 2, |seed, with_events| {
        run_with_restores(seed, None, with_events)
    });
    let trusting = |seed| run_with_restores(seed, Some(Bug::TrustsNewConnection), false).violations;
    assert!((0..SEEDS).flat_map(trusting).any(|text| text.contains("is lost")), "restores hide no record");
}

/// Rare runs in which the source has lost or compacted records that the target has beyond the position.
#[test]
fn records_that_cannot_be_counted_are_reported() {
    let late_records = [2057, 2656, 2901, 3564, 4033, 6221, 6827, 7104];
    let (compacted_comparison, repeats_after_reset, groups_in_holes) =
        ([6443], [8827], [8251, 8819, 8970, 9876]);
    for seed in [&late_records[..], &compacted_comparison, &repeats_after_reset, &groups_in_holes].concat() {
        let violations = run_with_same_offsets(seed, None, false).violations;
        assert!(violations.is_empty(), "seed {seed}: {violations:?}");
    }
}

/// A daemon dies, and retention has deleted records that it copied after its last stored position. The partition stops, and a person
/// resets it.
#[test]
fn records_come_twice_only_with_a_warning() {
    let mut runs = (0..SEEDS).map(|seed| (seed, run_overtaken(seed, Some(Bug::RepeatsInSilence)).violations));
    let (seed, silent) = runs.find(|(_, violations)| !violations.is_empty()).expect("a seed with repeats");
    println!("seed {seed}, without the warning: {silent:?}");
    assert!(silent.iter().all(|text| text.contains("doubled") || text.contains("skips")), "{silent:?}");
    let warned = run_overtaken(seed, None);
    assert!(warned.has_warned_of_repeats && warned.violations.is_empty(), "{:?}", warned.violations);
}

#[test]
fn each_planted_bug_is_found() {
    let mut missed = Vec::new();
    for bug in Bug::ALL {
        // Equal offsets retire no producer id, so only there does nothing but the lease stop a former owner.
        let run = if bug == Bug::IgnoresLease { run_with_same_offsets } else { run };
        match (0..SEEDS).find(|seed| !run(*seed, Some(bug), false).violations.is_empty()) {
            Some(seed) => println!("{bug:?}: found by seed {seed}"),
            None => missed.push(bug),
        }
    }
    assert!(missed.is_empty(), "{missed:?} are not found within {SEEDS} seeds");
}

/// A late request doubles a record of a topic that is not compacted only if the target has expired the producer.
#[test]
fn old_records_are_written_twice_unless_the_producer_id_is_retired() {
    let is_doubled = |text: &String| text.contains("orders") && text.contains("is doubled");
    let found =
        |seed| run(seed, Some(Bug::IgnoresLateRequests), false).violations.into_iter().find(is_doubled);
    let (seed, violation) =
        (0..SEEDS).find_map(|seed| Some((seed, found(seed)?))).expect("a seed that finds it");
    println!("seed {seed}: {violation}");
}

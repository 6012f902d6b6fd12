//! Replication by seed: three to five brokers with the real `Replica` over the real log on a faulty disk, a model of Kafka's
//! controller, and a network that loses, repeats, delays and reorders. `STRAIT_SEEDS=10000` runs more seeds, `STRAIT_SEED=n`
//! one, with its events.

// The run, its faults, and what must hold.
mod bug;
mod invariants;
mod world;
// Its parts.
mod broker;
mod controller;
mod hosted;
mod log;
mod network;
// The model against answers of Kafka's controller.
mod recorded;
// Single rules.
mod rules;

use bug::Bug;

/// Seeds of a normal run, within which each planted bug must be found.
const SEEDS: u64 = 500;

#[expect(clippy::disallowed_methods, reason = "the test's own variables")]
fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().expect(name))
}

#[test]
fn no_seed_breaks_an_invariant() {
    let only = variable("STRAIT_SEED");
    let seeds = only.map_or(0..variable("STRAIT_SEEDS").unwrap_or(SEEDS), |seed| seed..seed + 1);
    let (mut acknowledged, mut leader_epochs, mut violations) = (0, 0, Vec::new());
    for seed in seeds {
        match world::run(seed, None, only.is_some()) {
            Ok(summary) => {
                acknowledged += summary.acknowledged;
                leader_epochs += summary.leader_epochs;
            }
            Err(violation) => violations.push(format!("STRAIT_SEED={seed}: {violation}")),
        }
    }
    println!("{acknowledged} acknowledged batches, {leader_epochs} leader epochs");
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn each_planted_bug_is_found() {
    let is_missed = |bug: &Bug| {
        let found = (0..SEEDS).find_map(|seed| Some((seed, world::run(seed, Some(*bug), false).err()?)));
        found.inspect(|(seed, violation)| println!("{bug:?}: seed {seed}: {violation}")).is_none()
    };
    assert_eq!(Bug::ALL.into_iter().filter(is_missed).collect::<Vec<_>>(), []);
}

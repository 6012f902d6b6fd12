//! Simulation by seed: two clusters, flows, groups and faults in one process, on the rules that the product runs on.
//! No sockets, threads or clock; README.md says what is real and what is modelled.

// Clients.
mod applications;
// Planted bugs.
mod bug;
// A Kafka cluster.
mod cluster;
// Tasks under a clock of our own.
mod executor;
// What goes wrong.
mod faults;
// A flow in a daemon.
mod flow;
// What was written, read and said, and whether it fits.
mod history;
// Requests that are late or lost.
mod network;
// Who pauses flows, and lets stopped partitions continue.
mod operator;
mod random;
// Sources whose leader epochs repeat.
mod restore;
// The promises of equal offsets.
mod same_offsets;
// Positions, leases and producer ids.
mod state_topic;
// A run.
mod world;

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

pub use bug::Bug;

use executor::Executor;
use world::{Plan, Scene, World};

/// What a run showed.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// What contradicts the promises; empty where nothing does.
    pub violations: Vec<String>,
    /// The flow has warned that records may be written twice.
    pub has_warned_of_repeats: bool,
    /// What happened, if it was asked for.
    pub events: Vec<String>,
}

/// Lives through everything that a seed has in store, with a planted bug or without one.
pub fn run(seed: u64, bug: Option<Bug>, with_events: bool) -> Outcome {
    live(seed, bug, with_events, |executor| Plan::draw(executor, false))
}

/// The same for a single flow with `offsets = "same"`.
pub fn run_with_same_offsets(seed: u64, bug: Option<Bug>, with_events: bool) -> Outcome {
    live(seed, bug, with_events, |executor| Plan::draw(executor, true))
}

/// The same for a single flow whose source is restored from a cold backup.
pub fn run_with_restores(seed: u64, bug: Option<Bug>, with_events: bool) -> Outcome {
    live(seed, bug, with_events, |executor| Plan::draw(executor, false).with_restores())
}

/// The same for a single flow whose stored positions retention overtakes.
pub fn run_overtaken(seed: u64, bug: Option<Bug>) -> Outcome {
    live(seed, bug, false, |executor| Plan {
        scene: Scene::OneWay,
        is_overtaken: true,
        has_retention: true,
        has_old_records: false,
        has_unclean: false,
        has_truncations: false,
        has_idle_day: false,
        ..Plan::draw(executor, false)
    })
}

fn live(seed: u64, bug: Option<Bug>, with_events: bool, draw: fn(&Executor) -> Plan) -> Outcome {
    let executor = Executor::new(seed, with_events);
    let lived = catch_unwind(AssertUnwindSafe(|| {
        let world = World::new(&executor, bug, draw(&executor));
        world.run();
        (world.history.violations(), world.history.has_warned_of_repeats())
    }));
    executor.clear();
    let (violations, has_warned_of_repeats) = lived.unwrap_or_else(|panic| (vec![said(&*panic)], false));
    Outcome { violations, has_warned_of_repeats, events: executor.notes() }
}

/// A rule that is broken within a core ends it there.
fn said(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().cloned();
    let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
    format!("panic: {}", text.unwrap_or_default())
}

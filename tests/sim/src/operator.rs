//! The person who pauses flows, and looks after partitions that have stopped.

use std::rc::Rc;

use strait_replicator_core::copy::{LossPolicy, Policies, RefusalPolicy, StateName};

use crate::flow::Flow;
use crate::world::World;

/// A paused flow drains, stores its positions and releases its lease, and any daemon may continue it.
pub(crate) async fn pause_now_and_then(world: Rc<World>, flow: Rc<Flow>) {
    let executor = &world.executor;
    loop {
        let (running_ms, paused_ms) = (executor.between(1_000, 8_000), executor.between(50, 3_000));
        executor.sleep(running_ms).await;
        if world.is_ending.get() {
            return;
        }
        executor.note(|| format!("{} is paused for {paused_ms} ms", flow.id));
        flow.is_paused.set(true);
        executor.sleep(paused_ms).await;
        flow.is_paused.set(false);
    }
}

/// Lets each stopped partition continue, as the runbook says. A policy is changed only until the next visit.
pub(crate) async fn attend(world: Rc<World>, flow: Rc<Flow>) {
    loop {
        let pause_ms = world.executor.between(500, 3_000);
        world.executor.sleep(pause_ms).await;
        let mut policies = world.plan.policies;
        for (place, shown) in flow.shown.borrow().iter() {
            let Some(state) = shown.stopped_as else { continue };
            world.executor.note(|| format!("{}: the operator sees {place:?} as {state}", flow.id));
            let log_start = flow.source.borrow().partition(place).start;
            match state {
                StateName::Refused if policies.on_refused == RefusalPolicy::Stop => {
                    flow.skips.borrow_mut().insert(place.clone());
                }
                // The flow is setting the record aside.
                StateName::Refused => {}
                StateName::Truncated | StateName::Diverged if world.plan.has_restores => {
                    flow.resets
                        .borrow_mut()
                        .insert(place.clone(), crate::restore::first_missing(&flow, place));
                }
                // Retention has deleted the offsets by which the target's records would be counted.
                StateName::Diverged if shown.position < log_start => {
                    flow.resets.borrow_mut().insert(place.clone(), log_start);
                }
                // No policy helps if the target lost records and its offsets no longer fit the sequences.
                StateName::Diverged
                    if flow.policies.get().on_diverged == LossPolicy::Continue
                        && world.history.is_unclean_at(place, &flow.target_id) =>
                {
                    let end = flow.source.borrow().partition(place).last_stable();
                    flow.resets.borrow_mut().insert(place.clone(), end);
                }
                _ => accept(&mut policies, state),
            }
        }
        flow.policies.set(policies);
    }
}

fn accept(policies: &mut Policies, state: StateName) {
    let policy = match state {
        StateName::RetentionGap => &mut policies.on_retention_gap,
        StateName::Truncated => &mut policies.on_truncated,
        StateName::Diverged => &mut policies.on_diverged,
        other => panic!("no partition of the model stops as {other}"),
    };
    *policy = LossPolicy::Continue;
}

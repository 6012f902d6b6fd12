//! What goes wrong: daemons are killed and suspended, leaders change, records are deleted, networks lose answers.

use std::rc::Rc;

use strait_broker_core::topic_partition::TopicPartition;

use crate::applications;
use crate::cluster::{ClusterRef, PRODUCER_EXPIRATION_MS, STATE_TOPIC, state_partition};
use crate::executor::{Executor, ProcessId, WORLD};
use crate::flow;
use crate::history::Gone;
use crate::network::Weather;
use crate::world::{Scene, World};

const HOUSEKEEPING_MS: u64 = 1_000;

/// Begins everything that happens without being asked for.
pub(crate) fn begin(world: &Rc<World>) {
    let spawn = |future: std::pin::Pin<Box<dyn Future<Output = ()>>>| {
        world.executor.spawn(world.executor.scope(WORLD), future);
    };
    for number in 0..world.plan.instances {
        spawn(Box::pin(live(world.clone(), format!("daemon-{number}"))));
    }
    spawn(Box::pin(keep_house(world.clone())));
    spawn(Box::pin(strike(world.clone())));
    if world.plan.has_truncations {
        spawn(Box::pin(truncate_source(world.clone())));
    }
    for (place, _) in world.places.iter().filter(|_| world.plan.has_restores) {
        spawn(Box::pin(crate::restore::restore(world.clone(), place.clone())));
    }
    if world.plan.is_overtaken {
        spawn(Box::pin(overtake(world.clone())));
    }
    if world.plan.has_idle_day {
        spawn(Box::pin(pass_idle_day(world.clone())));
    }
}

/// Unclean elections at the first cluster, often right after a burst that the flow is still busy with.
async fn truncate_source(world: Rc<World>) {
    let (executor, source) = (&world.executor, &world.clusters[0]);
    loop {
        let (pause_ms, after_burst_ms) = (executor.between(200, 3_000), executor.between(1, 300));
        executor.sleep(pause_ms).await;
        let (place, _) = world.any_place();
        if executor.one_in(2) && world.is_writing() {
            applications::write_burst(&world, &place);
        }
        executor.sleep(after_burst_ms).await;
        if world.is_ending.get() {
            return;
        }
        elect(&world, source, &place, true);
        if executor.one_in(4) {
            // No daemon sees the truncation, and the stored position may well be before it.
            world.daemons.take().into_iter().for_each(|process| executor.kill(process));
        }
    }
}

/// All daemons die during a burst, and retention deletes the beginning of that burst before one of them is back.
async fn overtake(world: Rc<World>) {
    let (executor, source) = (&world.executor, &world.clusters[0]);
    loop {
        let (pause_ms, after_burst_ms) = (executor.between(2_000, 4_000), executor.between(20, 200));
        executor.sleep(pause_ms).await;
        if !world.is_writing() {
            return;
        }
        let (place, _) = world.any_place();
        let end = source.borrow().partition(&place).end();
        applications::write_burst(&world, &place);
        executor.sleep(after_burst_ms).await;
        world.daemons.take().into_iter().for_each(|process| executor.kill(process));
        let bound = source.borrow().partition(&place).bounds(end + 1).first().copied();
        delete_below(&world, source, &place, bound);
    }
}

fn delete_below(world: &World, cluster: &ClusterRef, place: &TopicPartition, offset: Option<i64>) {
    let (id, stable) = (cluster.borrow().id.clone(), cluster.borrow().partition(place).last_stable());
    if let Some(offset) = offset.filter(|offset| *offset <= stable) {
        world.executor.note(|| format!("{id} {place:?} is deleted up to {offset}"));
        let removed = cluster.borrow_mut().delete_below(place, offset);
        world.history.remove(&id, place, &removed, Gone::Retention);
    }
}

/// Everything is copied, a day passes, the target expires the flow's producer, and then each partition gets several batches at once.
async fn pass_idle_day(world: Rc<World>) {
    let executor = &world.executor;
    let busy_ms = executor.between(1_000, 4_000);
    executor.sleep(busy_ms).await;
    world.is_idle.set(true);
    let mut level_since_arrival = None;
    while level_since_arrival.is_none_or(|arrival_ms| executor.now() <= arrival_ms) {
        executor.sleep(100).await;
        // No request is in the network for a whole day.
        let is_level = world.flows.iter().all(|flow| world.is_level(flow));
        level_since_arrival =
            level_since_arrival.or(Some(world.network.last_arrival.get())).filter(|_| is_level);
    }
    if !world.is_ending.get() {
        executor.note(|| "a day passes".to_owned());
        executor.skip(PRODUCER_EXPIRATION_MS + 1);
        world.clusters.iter().for_each(|cluster| cluster.borrow_mut().keep_house());
        world.places.iter().for_each(|(place, _)| applications::write_burst(&world, place));
    }
    world.is_idle.set(false);
}

fn elect(world: &World, cluster: &ClusterRef, place: &TopicPartition, is_unclean: bool) {
    let removed = cluster.borrow_mut().change_leader(place, is_unclean);
    let id = &cluster.borrow().id;
    world.executor.note(|| {
        format!("{id} {place:?} has a new leader, unclean: {is_unclean}, without {:?}", removed.ids)
    });
    world.history.remove(id, place, &removed, if is_unclean { Gone::Unclean } else { Gone::Unacknowledged });
}

/// A daemon that is killed, suspended and started again.
async fn live(world: Rc<World>, instance: String) {
    let executor = &world.executor;
    loop {
        let process = executor.start_process();
        world.daemons.borrow_mut().push(process);
        for of in &world.flows {
            let running =
                flow::run(of.clone(), instance.clone(), process, executor.clone(), world.network.clone());
            executor.spawn(executor.scope(process), running);
        }
        let end_ms = executor.now() + executor.between(1_000, 20_000);
        while (executor.now() < end_ms || world.is_ending.get()) && !executor.is_dead(process) {
            suspend(&world, executor, process).await;
        }
        executor.note(|| format!("{instance} is killed"));
        executor.kill(process);
        let pause_ms = executor.between(0, 2_500);
        executor.sleep(pause_ms).await;
    }
}

async fn suspend(world: &World, executor: &Executor, process: ProcessId) {
    let wait_ms = executor.between(200, 4_000);
    executor.sleep(wait_ms).await;
    if !world.is_ending.get() && executor.one_in(8) {
        let ms =
            if executor.one_in(2) { executor.between(50, 1_000) } else { executor.between(5_000, 14_000) };
        executor.note(|| format!("process {process} is suspended for {ms} ms"));
        executor.pause(process, ms);
    }
}

async fn keep_house(world: Rc<World>) {
    loop {
        world.executor.sleep(HOUSEKEEPING_MS).await;
        world.clusters.iter().for_each(|cluster| cluster.borrow_mut().keep_house());
    }
}

async fn strike(world: Rc<World>) {
    let executor = &world.executor;
    while !world.is_ending.get() {
        let wait_ms = executor.between(100, 2_500);
        executor.sleep(wait_ms).await;
        if !world.is_ending.get() {
            strike_once(&world).await;
        }
    }
    world.network.set(Weather { fault_in: 0, is_calm: true });
    for cluster in &world.clusters {
        let mut cluster = cluster.borrow_mut();
        cluster.is_down = false;
        cluster.is_slow = false;
    }
}

async fn strike_once(world: &World) {
    let executor = &world.executor;
    let side = executor.between(0, 2) as usize;
    let cluster = &world.clusters[side];
    let id = cluster.borrow().id.clone();
    let place = world.places[executor.between(0, world.places.len() as u64) as usize].0.clone();
    let is_source = side == 0 && world.plan.scene == Scene::OneWay;
    match executor.between(0, 12) {
        0..=2 => {
            let fault_in = [0, 0, 400, 400, 100, 30][executor.between(0, 6) as usize];
            executor.note(|| format!("one request in {fault_in} meets a fault"));
            world.network.set(Weather { fault_in, is_calm: false });
        }
        3 | 4 => {
            let place = if executor.one_in(4) { state_partition() } else { place };
            let is_unclean = world.plan.has_unclean && place.topic != STATE_TOPIC && executor.one_in(2);
            elect(world, cluster, &place, is_unclean);
        }
        5 | 6 => {
            let is_slow = executor.one_in(2);
            cluster.borrow_mut().is_slow = is_slow;
        }
        7 if world.plan.has_retention && is_source => {
            let bounds = cluster.borrow().partition(&place).bounds(0);
            let below = executor.between(0, bounds.len().max(1) as u64) as usize;
            delete_below(world, cluster, &place, bounds.get(below).copied());
        }
        8 => {
            if let Some((place, _)) = world.places.iter().find(|(_, is_compacted)| *is_compacted) {
                executor.note(|| format!("{id} {place:?} is compacted"));
                let removed = cluster.borrow_mut().compact(place);
                world.history.remove(&id, place, &removed, Gone::Compaction);
            }
        }
        9 => {
            let ms = executor.between(100, 6_000);
            executor.note(|| format!("{id} is away for {ms} ms"));
            cluster.borrow_mut().is_down = true;
            executor.sleep(ms).await;
            cluster.borrow_mut().is_down = false;
        }
        10 | 11 => {
            // What its flow can't read any more it must not guess.
            let lost = cluster.borrow_mut().map_chunks.pop_first();
            executor.note(|| format!("a chunk of an offset map is lost: {}", lost.is_some()));
        }
        _ => {}
    }
}

//! The source is restored from a cold backup: a partition loses its end, and continues in the leader epoch that the backup has.

use std::rc::Rc;

use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::{LossPolicy, Policies};

use crate::applications;
use crate::flow::Flow;
use crate::history::Gone;
use crate::world::{Plan, Scene, World};

impl Plan {
    /// A run whose only losses are restores, at which the flow stops. The operator then compares both sides, so nothing else removes records.
    pub(crate) fn with_restores(self) -> Self {
        Self {
            scene: Scene::OneWay,
            has_restores: true,
            has_compacted: false,
            has_retention: false,
            has_unclean: false,
            has_truncations: false,
            has_refused_records: false,
            policies: Policies {
                on_truncated: LossPolicy::Stop,
                on_diverged: LossPolicy::Stop,
                ..self.policies
            },
            ..self
        }
    }
}

/// Restores the partition once. Applications often write more than it has lost before the flow notices, and the daemons often die too.
pub(crate) async fn restore(world: Rc<World>, place: TopicPartition) {
    let (executor, source) = (&world.executor, &world.clusters[0]);
    let pause_ms = executor.between(500, world.plan.chaos_ms);
    executor.sleep(pause_ms).await;
    if world.is_ending.get() {
        return;
    }
    let removed = source.borrow_mut().restore(&place, executor.between(1, 60) as i64);
    let id = source.borrow().id.clone();
    executor.note(|| format!("{id} {place:?} is restored, without {:?}", removed.ids));
    world.history.remove(&id, &place, &removed, Gone::Unclean);
    if !executor.one_in(4) {
        applications::write_burst(&world, &place);
    }
    if executor.one_in(2) {
        world.daemons.take().into_iter().for_each(|process| executor.kill(process));
    }
}

/// What a verification finds: the source offset behind the last record that the target has, or the first one that it lacks.
pub(crate) fn first_missing(flow: &Flow, place: &TopicPartition) -> i64 {
    let (source, target) = (flow.source.borrow(), flow.target.borrow());
    let copies = Vec::from_iter(target.partition(place).committed(0).map(|(_, id, _)| id));
    let missing = source.partition(place).committed(0).find(|(_, id, _)| !copies.contains(id));
    missing.map_or(source.partition(place).last_stable(), |(offset, ..)| offset)
}

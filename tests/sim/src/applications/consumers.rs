//! Members of consumer groups. They process what they read, commit now and then, and continue from the last commit.

use std::collections::BTreeMap;
use std::rc::Rc;

use strait_broker_core::topic_partition::TopicPartition;

use crate::cluster::{ClusterRef, Membership};
use crate::world::World;

const MOST_RECORDS: usize = 40;

struct Member {
    world: Rc<World>,
    cluster: ClusterRef,
    group: String,
    membership: Membership,
    /// Next to read.
    positions: BTreeMap<TopicPartition, i64>,
}

impl Member {
    fn joins(world: &Rc<World>, cluster: &ClusterRef, group: &str, member_id: String) -> Self {
        let membership = Membership { member_id, epoch: 0, partitions: Vec::new() };
        let (world, cluster, group) = (world.clone(), cluster.clone(), group.to_owned());
        Self { world, cluster, group, membership, positions: BTreeMap::new() }
    }

    /// False when the coordinator does not know it any more.
    fn beat(&mut self) -> bool {
        let topics = self.world.topics();
        let beaten = self.cluster.borrow_mut().heartbeat(&self.group, &self.membership, &topics);
        let Ok((epoch, assigned)) = beaten else { return false };
        self.membership.epoch = epoch;
        if let Some(assigned) = assigned {
            if self.positions.keys().any(|place| !assigned.contains(place)) {
                // Before partitions are given back.
                self.commit();
            }
            let committed = self.cluster.borrow().committed(&self.group);
            self.positions.retain(|place, _| assigned.contains(place));
            for place in &assigned {
                let begin = committed.get(place).copied().unwrap_or(0);
                self.positions.entry(place.clone()).or_insert(begin);
            }
            self.membership.partitions = assigned;
        }
        true
    }

    fn poll(&mut self) {
        let cluster = self.cluster.borrow();
        for (place, position) in &mut self.positions {
            let partition = cluster.partition(place);
            let read: Vec<(i64, u64, i64)> = partition.committed(*position).take(MOST_RECORDS).collect();
            for (offset, id, _) in &read {
                self.world.history.process(&self.group, *id);
                *position = offset + 1;
            }
            if read.len() < MOST_RECORDS {
                // Markers and aborted records are behind the last one.
                *position = (*position).max(partition.last_stable());
            }
        }
    }

    fn commit(&self) -> bool {
        let (member_id, epoch) = (self.membership.member_id.as_str(), self.membership.epoch);
        let mut cluster = self.cluster.borrow_mut();
        self.positions.is_empty() || cluster.commit(&self.group, (member_id, epoch), &self.positions).is_ok()
    }

    fn leave(&mut self) {
        self.membership.epoch = -1;
        let topics = self.world.topics();
        let _ = self.cluster.borrow_mut().heartbeat(&self.group, &self.membership, &topics);
    }
}

/// Reads for a group, at the first cluster.
pub(crate) async fn read(world: Rc<World>, group: &'static str, number: usize) {
    let mut joined = 0;
    loop {
        let pause_ms = world.executor.between(50, 400);
        world.executor.sleep(pause_ms).await;
        if world.clusters[0].borrow().is_down {
            continue;
        }
        joined += 1;
        let mut member =
            Member::joins(&world, &world.clusters[0], group, format!("member-{number}-{joined}"));
        let until = world.executor.now() + world.executor.between(500, 12_000);
        while member.beat() {
            member.poll();
            if world.executor.one_in(3) {
                member.commit();
            }
            if (!world.is_ending.get() && world.executor.now() >= until) || member.cluster.borrow().is_down {
                break;
            }
            let pause_ms = world.executor.between(100, 500);
            world.executor.sleep(pause_ms).await;
        }
        // One that is killed is missed after its session only.
        let is_killed = member.cluster.borrow().is_down || world.executor.one_in(4);
        if !is_killed {
            member.leave();
        }
    }
}

/// A group without members whose offsets somebody else moves slowly through the whole log.
pub(crate) async fn wander(world: Rc<World>, group: &'static str) {
    let cluster = world.clusters[0].clone();
    let mut offsets: BTreeMap<TopicPartition, i64> = BTreeMap::new();
    loop {
        let pause_ms = world.executor.between(300, 2_000);
        world.executor.sleep(pause_ms).await;
        for (place, _) in &world.places {
            let end = cluster.borrow().partition(place).last_stable();
            let offset = offsets.entry(place.clone()).or_insert(0);
            *offset = end.min(*offset + world.executor.between(0, 150) as i64);
        }
        if !cluster.borrow().is_down {
            let _ = cluster.borrow_mut().commit(group, ("", -1), &offsets);
        }
    }
}

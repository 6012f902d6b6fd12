//! A model of Kafka's controller for one partition, with eligible leader replicas (`ReplicationControlManager`,
//! `ClusterControlManager`, `PartitionChangeBuilder`). `recorded.rs` compares it with the real one.

use std::collections::{BTreeMap, BTreeSet};

use strait_broker_core::replica::{Assignment, BrokerStatus, Brokers, CommittedIsr, IsrProposal};
use strait_wire::error_code::ErrorCode;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Partition {
    pub(crate) assignment: Assignment,
    pub(crate) elr: BTreeSet<i32>,
    adding: Vec<i32>,
    removing: Vec<i32>,
    /// While there is none.
    last_leader: Option<i32>,
}

/// A copy of it is the metadata that a broker has read.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Controller {
    pub(crate) brokers: BTreeMap<i32, BrokerStatus>,
    pub(crate) partition: Partition,
    pub(crate) min_isr: usize,
    /// Leader epochs that began with an unclean election.
    pub(crate) unclean_epochs: Vec<i32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Election {
    Online,
    Preferred,
    Unclean,
}

impl Brokers for Controller {
    fn status(&self, id: i32) -> Option<BrokerStatus> {
        self.brokers.get(&id).copied()
    }
}

impl Controller {
    /// A new partition among unfenced brokers, which have the broker epoch 0.
    pub(crate) fn new(brokers: i32, replicas: Vec<i32>, min_isr: usize) -> Self {
        let (leader, isr) = (replicas[0], replicas.clone());
        let assignment =
            Assignment { leader, leader_epoch: 0, partition_epoch: 0, replicas, isr, is_recovering: false };
        let status = BrokerStatus { epoch: 0, is_fenced: false, is_shutting_down: false };
        Self {
            brokers: (0..brokers).map(|id| (id, status)).collect(),
            partition: Partition {
                assignment,
                elr: BTreeSet::new(),
                adding: vec![],
                removing: vec![],
                last_leader: None,
            },
            min_isr,
            unclean_epochs: Vec::new(),
        }
    }

    pub(crate) fn assignment(&self) -> &Assignment {
        &self.partition.assignment
    }

    fn broker(&mut self, id: i32) -> &mut BrokerStatus {
        self.brokers.get_mut(&id).expect("a registered broker")
    }

    fn is_active(&self, id: i32) -> bool {
        self.status(id).is_some_and(|status| !status.is_fenced && !status.is_shutting_down)
    }

    /// Registers a fenced broker again. Without the epoch of a clean shutdown it may have lost records.
    pub(crate) fn register(&mut self, id: i32, previous_epoch: Option<i64>) {
        let epoch = self.brokers[&id].epoch;
        *self.broker(id) = BrokerStatus { epoch: epoch + 1, is_fenced: true, is_shutting_down: false };
        if previous_epoch != Some(epoch) && self.partition.elr.contains(&id) {
            self.change(Election::Online, |target| target.elr.retain(|member| *member != id));
        }
    }

    pub(crate) fn unfence(&mut self, id: i32) {
        if std::mem::take(&mut self.broker(id).is_fenced) && self.assignment().leader < 0 {
            self.elect(Election::Online);
        }
    }

    pub(crate) fn fence(&mut self, id: i32) {
        self.broker(id).is_fenced = true;
        self.remove_from_isr(id);
    }

    pub(crate) fn begin_shutdown(&mut self, id: i32) {
        self.broker(id).is_shutting_down = true;
        self.remove_from_isr(id);
    }

    fn remove_from_isr(&mut self, id: i32) {
        if self.assignment().isr.contains(&id) {
            self.change(Election::Online, |target| target.assignment.isr.retain(|member| *member != id));
        }
    }

    pub(crate) fn elect(&mut self, election: Election) {
        self.change(election, |_| {});
    }

    pub(crate) fn reassign(&mut self, wanted: &[i32]) {
        self.change(Election::Online, |target| {
            let replicas = &mut target.assignment.replicas;
            let (adding, mut removing) = (without(wanted, replicas), without(replicas, wanted));
            removing.sort_unstable();
            *replicas = [wanted, &removing].concat();
            (target.adding, target.removing) = (adding, removing);
        });
    }

    /// A reassignment that completes below `min.insync.replicas` leaves the replica that it removes in the ELR, also in
    /// Kafka (line 389 of the recording). Added again it could be elected with an empty log, and as the last member it
    /// blocks clean elections. No broker can prevent either, so the simulation does as a careful operator would.
    pub(crate) fn is_eligible_without_replica(&self, id: i32) -> bool {
        self.partition.elr.contains(&id) && !self.assignment().replicas.contains(&id)
    }

    pub(crate) fn is_reassigning(&self) -> bool {
        !self.partition.adding.is_empty() || !self.partition.removing.is_empty()
    }

    pub(crate) fn alter_partition(
        &mut self,
        (id, epoch): (i32, i64),
        proposal: &IsrProposal,
    ) -> Result<CommittedIsr, ErrorCode> {
        let isr: Vec<i32> = proposal.members.iter().map(|(id, _)| *id).collect();
        let now = self.assignment();
        let is_eligible =
            |&(id, epoch): &(i32, i64)| self.is_active(id) && [-1, self.brokers[&id].epoch].contains(&epoch);
        let refusals = [
            (self.brokers[&id].epoch != epoch, ErrorCode::STALE_BROKER_EPOCH),
            (proposal.leader_epoch > now.leader_epoch, ErrorCode::NOT_CONTROLLER),
            (proposal.partition_epoch > now.partition_epoch, ErrorCode::NOT_CONTROLLER),
            (proposal.leader_epoch < now.leader_epoch, ErrorCode::FENCED_LEADER_EPOCH),
            (id != now.leader, ErrorCode::INVALID_REQUEST),
            (proposal.partition_epoch < now.partition_epoch, ErrorCode::INVALID_UPDATE_VERSION),
            (!without(&isr, &now.replicas).is_empty() || !isr.contains(&id), ErrorCode::INVALID_REQUEST),
            (!proposal.members.iter().all(is_eligible), ErrorCode::INELIGIBLE_REPLICA),
        ];
        if let Some((_, error)) = refusals.into_iter().find(|(is_refused, _)| *is_refused) {
            return Err(error);
        }
        self.change(Election::Online, |target| {
            (target.assignment.isr, target.assignment.is_recovering) = (isr, false)
        });
        let Assignment { leader, leader_epoch, partition_epoch, isr, .. } = self.assignment().clone();
        if leader == id {
            Ok(CommittedIsr { leader_epoch, partition_epoch, isr })
        } else {
            Err(ErrorCode::NEW_LEADER_ELECTED)
        }
    }

    /// Makes a change, and all that follows from it.
    fn change(&mut self, election: Election, change: impl FnOnce(&mut Partition)) {
        let (before, mut target) = (self.assignment().clone(), self.partition.clone());
        change(&mut target);
        target.complete_reassignment();
        let isr = &target.assignment.isr;
        target.elr.extend(&before.isr);
        target.elr.retain(|id| isr.len() < self.min_isr.min(before.replicas.len()) && !isr.contains(id));
        let (leader, is_unclean) = self.leader_of(&target, election);
        if target.elr.remove(&leader) || is_unclean {
            target.assignment.isr = vec![leader];
        }
        if is_unclean {
            target.elr.clear();
            target.assignment.is_recovering = true;
            self.unclean_epochs.push(before.leader_epoch + 1);
        }
        target.last_leader = target.last_leader.or(Some(before.leader)).filter(|_| leader < 0);
        let has_lost_replicas = !without(&before.replicas, &target.assignment.replicas).is_empty();
        target.assignment.leader = leader;
        target.assignment.leader_epoch += i32::from(leader != before.leader || has_lost_replicas);
        target.assignment.partition_epoch += i32::from(target != self.partition);
        self.partition = target;
    }

    /// The leader, and whether it may lack acknowledged records.
    fn leader_of(&self, target: &Partition, election: Election) -> (i32, bool) {
        let Assignment { leader, replicas, isr, .. } = &target.assignment;
        let is_complete = |id: &i32| isr.contains(id) || (isr.is_empty() && target.elr.contains(id));
        let preferred = replicas.first().filter(|_| election == Election::Preferred);
        let mut candidates = preferred.into_iter().chain([leader]).chain(replicas);
        if let Some(clean) = candidates.find(|id| is_complete(id) && self.is_active(**id)) {
            return (*clean, false);
        }
        let last = target.last_leader.iter().filter(|_| isr.is_empty() && target.elr.is_empty());
        let mut others = last.chain(replicas.iter().filter(|_| election == Election::Unclean));
        others.find(|id| self.is_active(**id)).map_or((-1, false), |id| (*id, true))
    }
}

impl Partition {
    /// Once all new replicas are in sync.
    fn complete_reassignment(&mut self) {
        let isr = without(&self.assignment.isr, &self.removing);
        let replicas = without(&self.assignment.replicas, &self.removing);
        let would_shrink_isr = self.adding.len() < self.removing.len() && isr.len() < replicas.len();
        if !isr.is_empty() && without(&self.adding, &isr).is_empty() && !would_shrink_isr {
            (self.assignment.isr, self.assignment.replicas) = (isr, replicas);
            (self.adding, self.removing) = (Vec::new(), Vec::new());
        }
    }
}

fn without(all: &[i32], removed: &[i32]) -> Vec<i32> {
    all.iter().copied().filter(|id| !removed.contains(id)).collect()
}

//! Changes of the ISR, which a leader proposes to the controller one at a time (KIP-497). Until the outcome is known, the
//! members of both the old and the new ISR count for the high watermark.

use strait_wire::error_code::ErrorCode;

use super::{Assignment, Brokers, Replica};

/// One partition of an AlterPartition request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IsrProposal {
    pub leader_epoch: i32,
    pub partition_epoch: i32,
    /// Brokers with the epochs of their fetches; -1 for the leader and for members that did not fetch yet.
    pub members: Vec<(i32, i64)>,
}

/// The controller's answer to a proposal that it accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommittedIsr {
    pub leader_epoch: i32,
    pub partition_epoch: i32,
    pub isr: Vec<i32>,
}

#[derive(Clone, Debug)]
pub(super) struct PendingIsr {
    proposal: IsrProposal,
    /// The controller has a newer state, perhaps by an earlier attempt of this proposal.
    awaits_metadata: bool,
}

impl Replica {
    /// What is to be sent to the controller, again and again until it is answered.
    pub fn isr_proposal(&self) -> Option<&IsrProposal> {
        self.pending().filter(|pending| !pending.awaits_metadata).map(|pending| &pending.proposal)
    }

    /// Whether a replica is in the ISR, or may be at the controller.
    pub fn is_in_maximal_isr(&self, id: i32) -> bool {
        let mut proposed = self.pending().into_iter().flat_map(|pending| &pending.proposal.members);
        self.assignment.isr.contains(&id) || proposed.any(|(member, _)| *member == id)
    }

    /// Proposes an ISR without the followers that have not caught up for `replica.lag.time.max.ms`. Any proposal also
    /// tells the controller that the leader has recovered.
    pub fn shrink_isr(&mut self, log_end: i64, now_ms: i64) {
        let Some(leadership) = &self.leadership else { return };
        let since_ms = now_ms.saturating_sub(self.max_lag_ms);
        let mut isr = self.assignment.isr.clone();
        isr.retain(|id| {
            leadership.follower(*id).is_none_or(|follower| follower.is_caught_up(log_end, since_ms))
        });
        if isr.len() < self.assignment.isr.len() || self.assignment.is_recovering {
            self.propose(&isr);
        }
    }

    /// A new leader's high watermark may be behind what was acknowledged, so a follower also has to reach this epoch.
    pub(super) fn expand_isr(&mut self, id: i32, high_watermark: i64, brokers: &dyn Brokers) {
        let Some(leadership) = self.leadership.as_ref().filter(|_| !self.is_in_maximal_isr(id)) else {
            return;
        };
        let needed = high_watermark.max(leadership.epoch_start);
        if leadership
            .follower(id)
            .is_some_and(|follower| follower.end >= needed && follower.is_isr_eligible(brokers))
        {
            self.propose(&[self.assignment.isr.as_slice(), &[id]].concat());
        }
    }

    /// Takes the controller's answer (`handleAlterPartitionUpdate`, `handleAlterPartitionError`).
    pub fn isr_answered(&mut self, proposal: &IsrProposal, answer: Result<CommittedIsr, ErrorCode>) {
        let Some(leadership) = &mut self.leadership else { return };
        let Some(pending) = leadership.pending.as_mut().filter(|pending| pending.proposal == *proposal)
        else {
            return;
        };
        match answer {
            Ok(CommittedIsr { leader_epoch, partition_epoch, isr })
                if leader_epoch == proposal.leader_epoch && partition_epoch >= proposal.partition_epoch =>
            {
                leadership.pending = None;
                self.assignment.isr = isr;
                self.assignment.partition_epoch = partition_epoch;
                self.assignment.is_recovering = false;
            }
            // The partition epoch was right, so no attempt was accepted.
            Err(ErrorCode::INELIGIBLE_REPLICA | ErrorCode::OPERATION_NOT_ATTEMPTED) => {
                leadership.pending = None
            }
            Ok(_)
            | Err(
                ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                | ErrorCode::UNKNOWN_TOPIC_ID
                | ErrorCode::FENCED_LEADER_EPOCH
                | ErrorCode::INVALID_UPDATE_VERSION
                | ErrorCode::INVALID_REQUEST
                | ErrorCode::NEW_LEADER_ELECTED,
            ) => pending.awaits_metadata = true,
            Err(_) => {}
        }
    }

    fn pending(&self) -> Option<&PendingIsr> {
        self.leadership.as_ref()?.pending.as_ref()
    }

    fn propose(&mut self, isr: &[i32]) {
        let Some(leadership) = self.leadership.as_mut().filter(|leadership| leadership.pending.is_none())
        else {
            return;
        };
        let epoch_of = |id| leadership.follower(id).and_then(|follower| follower.broker_epoch).unwrap_or(-1);
        let members = isr.iter().map(|id| (*id, epoch_of(*id))).collect();
        let Assignment { leader_epoch, partition_epoch, .. } = self.assignment;
        let proposal = IsrProposal { leader_epoch, partition_epoch, members };
        leadership.pending = Some(PendingIsr { proposal, awaits_metadata: false });
    }
}

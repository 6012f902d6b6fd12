//! What an operation does with a flow whose direction of copying ends or begins.

use crate::operation::{Operation, OperationKind, OperationState};
use crate::topic_set::TopicSet;

/// Work on the stored state of a flow, before it copies from the cluster that has become active. Nobody may write for the flow meanwhile.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Preparation {
    /// Its source had lost records and has been refilled, so its positions go back to the damage.
    FinishRepair,
    ForgetDeletedTopics,
    /// It gets a position in each partition where it could not find the right one itself.
    SetPositions,
    /// The records that are set aside at its source are entered into its ledger.
    SkipUnsent,
    /// It passes the records that were copied to its source while it rested.
    PassReturned,
    /// With equal offsets, it passes the offsets of a jump that its source has deleted.
    PassExpiredJump,
}

/// The state in which an operation finds the flow that it starts.
#[derive(Clone, Copy, Debug, Default)]
pub struct RestingFlow {
    pub exists: bool,
    /// Its source may have records from before clients last left it, as after a failover.
    pub has_unsent: bool,

    /// It copies each remote topic back into its original.
    pub is_inverse: bool,
    /// Its repair may cover topics that the operation leaves where they are.
    pub shares_repair: bool,
    /// The cluster that it writes to has lost records.
    pub is_target_damaged: bool,
    /// It has yet to get the positions from which it refills that cluster.
    pub must_refill: bool,
}

impl Preparation {
    /// In the order in which they are done. The ledger is complete before a position passes anything.
    const ALL: [Self; 6] = [
        Self::FinishRepair,
        Self::ForgetDeletedTopics,
        Self::SetPositions,
        Self::SkipUnsent,
        Self::PassReturned,
        Self::PassExpiredJump,
    ];
}

impl RestingFlow {
    pub fn preparations(self) -> Vec<Preparation> {
        Preparation::ALL.into_iter().filter(|one| self.needs(*one)).collect()
    }

    fn needs(self, preparation: Preparation) -> bool {
        match preparation {
            Preparation::FinishRepair => self.exists && !self.must_refill && !self.shares_repair,
            // The topics of a damaged cluster only look deleted.
            Preparation::ForgetDeletedTopics => self.exists && !self.is_target_damaged,
            Preparation::SetPositions => true,
            Preparation::SkipUnsent => self.has_unsent,
            Preparation::PassReturned => self.exists,
            Preparation::PassExpiredJump => self.has_unsent && !self.must_refill && self.is_inverse,
        }
    }
}

/// What becomes of the reverse flow when an operation stops copying its topics from the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReverseStop {
    Hold,
    /// It will be narrowed to the moving topics later, and finishing its repair needs the names of all.
    HoldAndRepair,
    /// It keeps copying the topics that have moved earlier.
    KeepOthers,
    /// The same, but it must leave out the topics that return.
    Narrow,
    /// Both flows of a two-way pair run after a failback.
    KeepAsConfigured,
}

impl ReverseStop {
    /// `is_two_way` says that the configuration file has both flows, and lets the reverse one run.
    pub fn of(operation: &Operation, is_two_way: bool) -> Self {
        let (is_partial, is_alone) = (operation.is_partial(), operation.others_at_target() == TopicSet::NONE);
        let leaves_others = is_partial && !is_alone && operation.state == OperationState::Running;
        match operation.kind {
            OperationKind::Promote if is_partial && is_alone => Self::HoldAndRepair,
            OperationKind::Failback if leaves_others => Self::Narrow,
            _ if leaves_others => Self::KeepOthers,
            OperationKind::Failback if is_two_way => Self::KeepAsConfigured,
            _ => Self::Hold,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Preparation::*;
    use super::*;
    use crate::operation::Options;

    #[test]
    fn a_flow_is_prepared_for_what_has_happened_to_it() {
        let new = RestingFlow { is_inverse: true, ..RestingFlow::default() };
        let held = RestingFlow { exists: true, ..new };
        let failed_over = RestingFlow { has_unsent: true, ..held };
        let refilling = RestingFlow { is_target_damaged: true, must_refill: true, ..failed_over };
        for (flow, expected) in [
            (new, &[SetPositions][..]),
            (held, &[FinishRepair, ForgetDeletedTopics, SetPositions, PassReturned]),
            (RestingFlow { shares_repair: true, ..held }, &[ForgetDeletedTopics, SetPositions, PassReturned]),
            (
                failed_over,
                &[FinishRepair, ForgetDeletedTopics, SetPositions, SkipUnsent, PassReturned, PassExpiredJump],
            ),
            (refilling, &[SetPositions, SkipUnsent, PassReturned]),
        ] {
            assert_eq!(flow.preparations(), expected, "{flow:?}");
        }
    }

    #[test]
    fn a_reverse_flow_keeps_copying_the_topics_that_stay_at_the_target() {
        use OperationKind::{Failback, Promote};
        use OperationState::{Aborting, Running};
        let names = |names: &str| names.chars().map(String::from).collect();
        for (kind, state, topics, already_moved, is_two_way, expected) in [
            (Promote, Running, "", "", true, ReverseStop::Hold),
            (Promote, Running, "a", "", false, ReverseStop::HoldAndRepair),
            (Promote, Running, "a", "b", false, ReverseStop::KeepOthers),
            (Failback, Running, "", "", false, ReverseStop::Hold),
            (Failback, Running, "", "", true, ReverseStop::KeepAsConfigured),
            (Failback, Running, "a", "", false, ReverseStop::Hold),
            (Failback, Running, "a", "b", false, ReverseStop::Narrow),
            (Failback, Aborting, "a", "b", false, ReverseStop::Hold),
        ] {
            let operation = Operation {
                state,
                topics: names(topics),
                already_moved: names(already_moved),
                ..Operation::new("east--west", kind, Options::default(), 0)
            };
            assert_eq!(ReverseStop::of(&operation, is_two_way), expected, "{operation:?}");
        }
    }
}
